//! Runs the clients that are connected to the leader through the `pg_hba.conf` of a candidate.
//!
//! Source: PostgreSQL, `check_hba` in hba.c, 15.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::json;

use patrolint_model::network;

use crate::facts::Subject;
use crate::facts::missing::MissingFact;
use crate::functions::Hit;
use crate::functions::Hits;
use crate::functions::clients::{MemberAddress, fact, item};

/// `probe.sql` reads no more clients, lines or roles.
const MAX_ROWS: usize = 2000;

#[derive(Deserialize)]
struct Server {
    name: String,
    #[serde(default)]
    clients: Vec<Client>,
    access: Access,
}

#[derive(Deserialize)]
struct Access {
    lines: Vec<HbaLine>,
    #[serde(default)]
    md5_roles: Vec<String>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
struct Client {
    user: String,
    database: String,
    /// `None` for a Unix socket.
    address: Option<String>,
    tls: bool,
    groups: Vec<String>,
    is_idle_psql: bool,
    may_connect: Option<bool>,
    is_expired: bool,
}

#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
struct HbaLine {
    file: String,
    line: usize,
    #[serde(rename = "type")]
    kind: String,
    databases: Vec<String>,
    users: Vec<String>,
    address: Option<String>,
    netmask: Option<String>,
    /// If `address` is a host name: the addresses that it matches on the member's host.
    resolved: Option<Vec<String>>,
    method: String,
    needs_certificate: bool,
}

/// A host name that was not resolved, or a regular expression, may match.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Match {
    No,
    Maybe,
    Yes,
}

/// Why a client does not get in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
enum Refusal {
    /// The files differ in a line that may or may not apply.
    Unknown,
    OtherMethod,
    Rejected,
    /// The member has the leader's line, but its host resolves the name in it to other addresses.
    HostName,
    Expired,
    Role,
}

/// Each client that is not known to get in as `item`, with its `refusal`, the candidate's `line` and the leader's `former` one.
/// Of the clients that differ only in their address, the first stands for all.
pub(crate) fn refused(subject: &Subject<'_>) -> Hits {
    let (leader, candidate): (Server, Server) = (fact(subject, "primary")?, fact(subject, "sql")?);
    let members = MemberAddress::all(subject).unwrap_or_default();
    let addresses = |name: &str| members.iter().find(|it| it.name == name).map_or(&[][..], |it| &it.addresses);
    let tried_from_here = tried_from(subject, &candidate.name, &members);
    let (mut hits, mut seen) = (Vec::new(), BTreeSet::new());
    let cluster = subject.scene.cluster;
    let as_replica = cluster.and_then(|cluster| cluster.probes.sql.get(&candidate.name)?.sections.get("access"));
    let as_replica = as_replica.and_then(|access| Access::deserialize(access).ok());
    for client in &leader.clients {
        let former = leader.access.lines_for(client);
        let is_direct = cluster.zip(client.address.as_ref()).is_some_and(|(cluster, it)| cluster.is_direct_client(it));
        // A client without a proxy also tries the member while it is a replica, which can have lines of its own.
        let present = as_replica.as_ref().filter(|access| is_direct && access.refusal(client, &former).is_some());
        let access = present.unwrap_or(&candidate.access);
        let lines = access.lines_for(client);
        let Some(mut refusal) = access.refusal(client, &former) else { continue };
        // A pooler on the leader's host has its counterpart on the candidate's, whereas a proxy or an application stays where it is.
        let is_on_leader = client.address.as_ref().is_some_and(|it| addresses(&leader.name).contains(it));
        let mut moved =
            addresses(&candidate.name).iter().map(|it| Client { address: Some(it.clone()), ..client.clone() });
        if is_on_leader && moved.any(|moved| access.refusal(&moved, &former).is_none()) {
            refusal = Refusal::Unknown;
        }
        let Client { user, database, address, is_idle_psql, .. } = client;
        if seen.insert((user, database, is_idle_psql, is_direct, refusal, former.last().map(|it| it.line))) {
            hits.push(item(&json!({
                "name": format!("{user}@{database}"), "user": user, "database": database, "address": address,
                "is_idle_psql": is_idle_psql, "is_direct": is_direct, "tried_from_here": tried_from_here, "refusal": refusal, "line": lines.last(),
                "former": former.iter().find(|it| it.method != "reject"),
            })));
        }
    }
    if [leader.clients.len(), leader.access.lines.len(), candidate.access.lines.len()].contains(&MAX_ROWS) {
        hits.push(Hit {
            left_out: Some(MissingFact::other(format!(
                "only {MAX_ROWS} clients and lines of pg_hba.conf are compared"
            ))),
            ..Hit::default()
        });
    }
    Ok(hits)
}

/// Each role that is connected to this server without a known proxy as `item`, with its `address`. Left out are those that are connected
/// to a replica, too, as monitoring is, and those that `--client-dsn` shows to look for the leader.
pub(crate) fn direct(subject: &Subject<'_>) -> Hits {
    let (leader, Some(cluster)) = (fact::<Server>(subject, "sql")?, subject.scene.cluster) else {
        return Ok(Vec::new());
    };
    let replicas = cluster.probes.sql.iter().filter(|(name, _)| **name != leader.name);
    let elsewhere = replicas.filter_map(|(_, probe)| probe.sections.get("clients")?.as_array()).flatten();
    let seeking = cluster.probes.tools_of("dsn").filter(|dsn| dsn["seeks_primary"] == true);
    let mut known = BTreeSet::from_iter(elsewhere.chain(seeking).filter_map(|it| it["user"].as_str()));
    let is_direct = |client: &&Client| {
        !client.is_idle_psql && client.address.as_ref().is_some_and(|it| cluster.is_direct_client(it))
    };
    let unknown = leader.clients.iter().filter(is_direct).filter(|client| known.insert(&client.user));
    Ok(unknown.map(|client| item(&json!({"name": client.user, "address": client.address}))).collect())
}

/// The candidates that a client with a list of hosts may try after this member, and the member itself. `--client-dsn` can show the order.
fn tried_from<'m>(subject: &Subject<'_>, member: &str, members: &'m [MemberAddress]) -> Vec<&'m str> {
    let lists =
        subject.scene.cluster.iter().flat_map(|it| it.probes.tools_of("dsn")).filter(|it| it["seeks_primary"] == true);
    let order = Vec::from_iter(lists.filter_map(|it| it["attempts"].as_array()).flatten().map(|it| &it["member"]));
    let earlier = &order[..order.iter().position(|name| *name == member).unwrap_or(0)];
    let candidates = members.iter().filter(|it| it.is_candidate).map(|it| it.name.as_str());
    candidates.filter(|name| earlier.iter().all(|other| *other != name)).collect()
}

impl Access {
    /// The lines that may apply to a client, up to the first that surely does.
    fn lines_for(&self, client: &Client) -> Vec<&HbaLine> {
        let end =
            self.lines.iter().position(|line| line.matches(client) == Match::Yes).map_or(self.lines.len(), |at| at + 1);
        self.lines[..end].iter().filter(|line| line.matches(client) != Match::No).collect()
    }

    /// `former` are the lines that may apply on the leader.
    fn refusal(&self, client: &Client, former: &[&HbaLine]) -> Option<Refusal> {
        let lines = self.lines_for(client);
        let passed = Vec::from_iter(former.iter().filter(|line| line.method != "reject"));
        let can_pass =
            |line: &&HbaLine| line.method != "reject" && passed.iter().all(|it| self.is_as_easy(line, it, client));
        let is_sure = lines.last().is_some_and(|line| line.matches(client) == Match::Yes);
        if client.may_connect == Some(false) {
            Some(Refusal::Role)
        } else if lines.iter().all(|line| line.method == "reject") {
            let has_same_name =
                |own: &HbaLine| own.resolved.is_some() && passed.iter().any(|it| it.rule() == own.rule());
            Some(if lines.is_empty() && self.lines.iter().any(has_same_name) {
                Refusal::HostName
            } else {
                Refusal::Rejected
            })
        } else if client.is_expired && lines.iter().all(|line| line.asks_for_password()) {
            Some(Refusal::Expired)
        } else if lines.iter().map(|it| it.rule()).eq(former.iter().map(|it| it.rule()))
            || is_sure && lines.iter().all(can_pass)
        {
            None
        } else if lines.len() == 1 && passed.len() == 1 && is_sure {
            Some(Refusal::OtherMethod)
        } else {
            Some(Refusal::Unknown)
        }
    }

    /// Whether a client that has passed `former` has all that `line` asks for.
    fn is_as_easy(&self, line: &HbaLine, former: &HbaLine, client: &Client) -> bool {
        let lacks_scram = line.method == "scram-sha-256" && self.md5_roles.contains(&client.user);
        let has_password = line.asks_for_password() && former.asks_for_password() && !lacks_scram;
        (line.method == "trust" || line.method == former.method || has_password)
            && (former.needs_certificate || !line.needs_certificate)
    }
}

impl HbaLine {
    /// The line without its place.
    fn rule(&self) -> impl PartialEq {
        (&self.kind, &self.databases, &self.users, &self.address, &self.netmask, &self.method, self.needs_certificate)
    }

    fn asks_for_password(&self) -> bool {
        matches!(self.method.as_str(), "md5" | "password" | "scram-sha-256")
    }

    fn matches(&self, client: &Client) -> Match {
        let sure = |matches| if matches { Match::Yes } else { Match::No };
        let by_kind = match (self.kind.as_str(), &client.address) {
            (kind, None) => sure(kind == "local"),
            ("host", _) => Match::Yes,
            ("hostssl", _) => sure(client.tls),
            ("hostnossl", _) => sure(!client.tls),
            (kind @ ("hostgssenc" | "hostnogssenc"), _) if client.tls => sure(kind == "hostnogssenc"),
            ("local", _) => Match::No,
            _ => Match::Maybe,
        };
        let by_address = match (&client.address, self.address.as_deref(), &self.netmask) {
            (None, ..) | (_, Some("all"), _) => Match::Yes,
            (Some(own), Some(address), Some(mask)) => sure(network::contains(address, mask, own)),
            (Some(own), ..) => self.resolved.as_ref().map_or(Match::Maybe, |addresses| sure(addresses.contains(own))),
        };
        let by_name = |name: &str, own: &str| {
            if name.starts_with('/') { Match::Maybe } else { sure(name == "all" || name == own) }
        };
        let by_database = self.databases.iter().map(|name| match name.as_str() {
            "sameuser" => sure(client.database == client.user),
            "samerole" | "samegroup" => sure(client.groups.contains(&client.database)),
            "replication" => Match::No,
            name => by_name(name, &client.database),
        });
        let by_user = self.users.iter().map(|name| match name.strip_prefix('+') {
            Some(group) => sure(client.groups.iter().any(|own| own == group)),
            None => by_name(name, &client.user),
        });
        by_kind.min(by_address).min(by_database.max().min(by_user.max()).unwrap_or(Match::No))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_name_matches_only_the_addresses_that_the_member_finds_for_it() {
        let client = Client { address: Some("10.0.0.7".to_owned()), ..Client::default() };
        let resolving_to = |addresses: &[&str]| {
            let mut access = access("host all all app.example.org md5");
            access.lines[0].resolved = Some(addresses.iter().map(|it| (*it).to_owned()).collect());
            access
        };
        let leader = resolving_to(&["10.0.0.7"]);
        let former = leader.lines_for(&client);
        assert_eq!(resolving_to(&["10.0.0.7"]).refusal(&client, &former), None);
        assert_eq!(resolving_to(&[]).refusal(&client, &former), Some(Refusal::HostName));
    }

    /// Reads lines such as `host all app fd00::/8 md5`, separated by semicolons.
    fn access(text: &str) -> Access {
        let line = |text: &str| {
            let words = Vec::from_iter(text.split_whitespace().map(str::to_owned));
            let [kind, database, user, address, method] = words.try_into().expect("five words");
            let mut parts = address.split('/').map(str::to_owned);
            let (address, netmask) = (parts.next(), parts.next());
            HbaLine {
                kind,
                databases: vec![database],
                users: vec![user],
                address,
                netmask,
                method,
                ..HbaLine::default()
            }
        };
        Access { lines: text.split(';').map(line).collect(), md5_roles: vec!["app".to_owned()] }
    }

    #[test]
    fn the_first_line_that_matches_decides() {
        let client = Client {
            user: "app".to_owned(),
            database: "shop".to_owned(),
            address: Some("fd00::7".to_owned()),
            groups: vec!["app".to_owned(), "staff".to_owned()],
            ..Client::default()
        };
        let any = "host all all all md5";
        for (leader, candidate, refusal) in [
            (any, "host shop +staff fd00::/8 password; host all all all reject", None),
            (any, "host all all 0.0.0.0/0 md5", Some(Refusal::Rejected)),
            (any, "hostssl all all all md5; host sameuser all all md5", Some(Refusal::Rejected)),
            (any, "host all +staff fd00::/64 reject; host all all all md5", Some(Refusal::Rejected)),
            (any, "host all all all scram-sha-256", Some(Refusal::OtherMethod)),
            ("host all all all trust", any, Some(Refusal::OtherMethod)),
            (any, "host all all .example.org md5", Some(Refusal::Unknown)),
            ("host all all .example.org md5", "host all all .example.org md5", None),
        ] {
            assert_eq!(access(candidate).refusal(&client, &access(leader).lines_for(&client)), refusal, "{candidate}");
        }
    }
}
