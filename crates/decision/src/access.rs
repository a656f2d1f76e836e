//! Whether PostgreSQL lets a connection in: the first line of `pg_hba` that matches decides, and without one it is refused.
//!
//! Source: src/backend/libpq/hba.c, `check_hba`, `check_db` and `check_role`, PostgreSQL 10 to 18.

use core::net::IpAddr;

use patrolint_model::postgresql::hba::{Addresses, Connection, Method, Rule};
use patrolint_model::syntax::hba::Value;

/// A connection that somebody wants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Request<'a> {
    /// The role; `None`: it is not known.
    pub role: Option<&'a str>,
    /// What for.
    pub target: Target<'a>,
    /// From where.
    pub origin: Origin,
    /// Whether it uses TLS; `None`: client and server agree on that.
    pub is_tls: Option<bool>,
}

/// What a connection is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target<'a> {
    /// Physical replication.
    Replication,
    /// A database.
    Database(&'a str),
}

/// Where a connection comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// A Unix socket.
    Socket,
    /// This address.
    Address(IpAddr),
    /// Another machine, whose address is not known.
    AnotherHost,
}

/// What PostgreSQL does with a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// A line accepts it, if the client proves who it is.
    Accepted,
    /// That depends on names, networks, groups or TLS.
    Depends,
    /// This line rejects it.
    Rejected(usize),
    /// No line accepts it. One that may match may reject it.
    Refused,
}

/// Decides by the lines in their order.
pub fn access(rules: &[Rule], request: Request<'_>) -> Access {
    let (mut may_be_accepted, mut may_be_rejected) = (false, false);
    for (index, rule) in rules.iter().enumerate() {
        match matches(rule, request) {
            Some(false) => {}
            None if rule.method == Method::Reject => may_be_rejected = true,
            None => may_be_accepted = true,
            Some(true) if rule.method != Method::Reject && may_be_rejected => return Access::Depends,
            Some(true) if rule.method != Method::Reject => return Access::Accepted,
            Some(true) if may_be_accepted => return Access::Depends,
            Some(true) => return Access::Rejected(index),
        }
    }
    if may_be_accepted { Access::Depends } else { Access::Refused }
}

/// Whether a line matches a connection; `None`: that depends on what is not known.
fn matches(rule: &Rule, request: Request<'_>) -> Option<bool> {
    all([
        matches_connection(rule.connection, request),
        matches_address(&rule.addresses, request.origin),
        any(rule.databases.iter().map(|database| matches_database(database, request))),
        any(rule.roles.iter().map(|role| matches_role(role, request.role))),
    ])
}

fn matches_connection(connection: Connection, request: Request<'_>) -> Option<bool> {
    match connection {
        Connection::Local => Some(request.origin == Origin::Socket),
        _ if request.origin == Origin::Socket => Some(false),
        Connection::Host => Some(true),
        Connection::HostSsl => request.is_tls,
        Connection::HostNoSsl => request.is_tls.map(|is_tls| !is_tls),
        Connection::HostGssEnc | Connection::HostNoGssEnc => None,
    }
}

fn matches_address(addresses: &Addresses, origin: Origin) -> Option<bool> {
    match origin {
        Origin::Socket => Some(true),
        Origin::Address(client) => addresses.contain(client),
        Origin::AnotherHost if addresses.are_local() => Some(false),
        Origin::AnotherHost => (*addresses == Addresses::All).then_some(true),
    }
}

fn matches_database(name: &Value, request: Request<'_>) -> Option<bool> {
    if name.file().is_some() {
        return None;
    }
    let Target::Database(database) = request.target else { return Some(name.is_keyword("replication")) };
    match name.text.as_str() {
        _ if name.is_quoted => Some(name.text == database),
        "all" => Some(true),
        "replication" => Some(false),
        "sameuser" => request.role.map(|role| role == database),
        "samerole" | "samegroup" => None,
        text if text.starts_with('/') => None,
        text => Some(text == database),
    }
}

fn matches_role(name: &Value, role: Option<&str>) -> Option<bool> {
    match name.text.as_str() {
        "all" if !name.is_quoted => Some(true),
        text if text.starts_with('/') || !name.is_quoted && text.starts_with(['+', '@']) => None,
        text => role.map(|role| role == text),
    }
}

fn all(conditions: [Option<bool>; 4]) -> Option<bool> {
    match conditions.contains(&Some(false)) {
        true => Some(false),
        false => (!conditions.contains(&None)).then_some(true),
    }
}

fn any(conditions: impl Iterator<Item = Option<bool>>) -> Option<bool> {
    let conditions: Vec<Option<bool>> = conditions.collect();
    match conditions.contains(&Some(true)) {
        true => Some(true),
        false => (!conditions.contains(&None)).then_some(false),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use patrolint_model::postgresql::hba;
    use patrolint_model::postgresql::hba::Record;
    use patrolint_model::syntax::hba::lines;

    #[track_caller]
    fn check(text: &str, target: Target<'_>, client: &str, expected: Access) {
        let rules: Vec<Rule> = lines(text, hba::dialect(16))
            .iter()
            .map(|line| match hba::read(line, 16) {
                Ok(Record::Rule(rule)) => rule,
                other => panic!("{other:?}"),
            })
            .collect();
        let origin = match client {
            "" => Origin::Socket,
            "?" => Origin::AnotherHost,
            client => Origin::Address(client.parse().expect("an address")),
        };
        let request = Request { role: Some("replicator"), target, origin, is_tls: None };
        assert_eq!(access(&rules, request), expected, "{text} {client}");
    }

    #[test]
    fn the_first_line_that_matches_decides() {
        let text = "host all all 10.0.0.2/32 reject\nhost all all 10.0.0.0/8 md5";
        check(text, Target::Database("postgres"), "10.0.0.2", Access::Rejected(0));
        check(text, Target::Database("postgres"), "10.0.0.3", Access::Accepted);
        check(text, Target::Database("postgres"), "192.0.2.1", Access::Refused);
        check(text, Target::Database("postgres"), "", Access::Refused);
    }

    #[test]
    fn all_databases_do_not_include_replication() {
        check("host all all all md5", Target::Replication, "10.0.0.2", Access::Refused);
        check("host \"replication\" all all md5", Target::Replication, "10.0.0.2", Access::Refused);
        check("host all,replication all all md5", Target::Replication, "10.0.0.2", Access::Accepted);
        check("host replication all 127.0.0.1/32 md5", Target::Replication, "?", Access::Refused);
        check("host replication all 10.0.0.0/8 md5", Target::Replication, "?", Access::Depends);
    }

    #[test]
    fn what_is_not_known_is_left_open() {
        for line in ["host all +admins all md5", "hostssl all all all md5", "host samerole all samenet md5"] {
            check(line, Target::Database("postgres"), "10.0.0.2", Access::Depends);
            let then_rejected = format!("{line}\nhost all all all reject");
            check(&then_rejected, Target::Database("postgres"), "10.0.0.2", Access::Depends);
            let then_accepted = format!("{}\nhost all all all md5", line.replace("md5", "reject"));
            check(&then_accepted, Target::Database("postgres"), "10.0.0.2", Access::Depends);
        }
        check("host all other db1 md5", Target::Database("postgres"), "10.0.0.2", Access::Refused);
    }
}
