//! Applies the settings for the leader's role to what was read from a replica, so that the rules see it as it would be after
//! its promotion.
//!
//! The sections keep the form that `probe.sql` gives them.
//!
//! Source: patroni/\_\_main\_\_.py, `Patroni._run_cycle`, 5.0.0, which reloads PostgreSQL when the role has changed.

use core::net::{IpAddr, Ipv4Addr};
use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use patrolint_evidence::node_configuration::NodeConfiguration;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::{ClusterSnapshot, LocalConfiguration, Snapshot};
use patrolint_model::behaviour::Behaviours;
use patrolint_model::config::effective::{Effective, Setting, dynamic_alone};
use patrolint_model::config::role::ServerRole;
use patrolint_model::postgresql::hba;
use patrolint_model::postgresql::hba::{Addresses, Connection, Method, Record, Rule};
use patrolint_model::probe::Probe;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Value};

use crate::change::servers::{Assignment, hba_lines, major, replace, replace_hba};
use crate::change::{Change, Configured, Effect, changes_in_roles};

/// A member whose PostgreSQL was read, and that has settings for roles.
pub struct MemberRoles {
    /// Its configuration.
    pub effective: Effective,
    /// Its present role.
    pub role: ServerRole,
    /// Its server as the leader. That of the leader is as it was read.
    pub promoted: Probe,
    /// Whether Patroni writes another `pg_hba.conf` after its promotion.
    pub replaces_hba: bool,
}

/// The members of a cluster that have settings for roles. `files` are the configurations of its nodes.
pub fn members_with_roles(
    snapshot: &Snapshot,
    cluster: &ClusterSnapshot,
    files: &[&LocalConfiguration],
    given: Given,
) -> BTreeMap<String, MemberRoles> {
    let dynamic = cluster.written_config();
    if !files.iter().filter_map(|file| file.document.as_ref()).chain(dynamic).any(mentions_a_role) {
        return BTreeMap::new();
    }
    let node = |name: &str| match files.iter().find(|file| file.node.as_deref() == Some(name)) {
        Some(file) => NodeConfiguration::new(snapshot, file, given),
        None => NodeConfiguration::of_member(cluster, name, given),
    };
    let leader_name = cluster.leader_or_primary();
    let leader = leader_name.and_then(|name| Some((configuration(&node(name)), cluster.probes.sql.get(name)?)));
    let mut members = BTreeMap::new();
    for (name, probe) in &cluster.probes.sql {
        let node = node(name);
        let effective = configuration(&node);
        if !effective.has_role_settings {
            continue;
        }
        let role = if leader_name == Some(name.as_str()) { effective.leader_role() } else { ServerRole::Replica };
        let configured = Configured { effective: &effective, version: node.version, postgres: node.server() };
        let changes = changes_in_roles((&configured, role), (&configured, effective.leader_role()));
        let mut promoted = probe.clone();
        for change in changes.iter().filter(|change| change.effect < Effect::Bootstrap) {
            set_parameter(&mut promoted, change, &configured, leader.as_ref());
        }
        let new_list = changes.iter().find(|change| change.path == ["postgresql", "pg_hba"]);
        let replaces_hba = new_list.is_some_and(|change| set_hba(&mut promoted, change.after.as_ref(), &effective));
        members.insert(name.clone(), MemberRoles { effective, role, promoted, replaces_hba });
    }
    members
}

fn mentions_a_role(document: &Node) -> bool {
    let mut keys = ServerRole::ALL.into_iter().flat_map(ServerRole::keys);
    keys.any(|(_, key)| document.at(&["postgresql", key]).is_some())
}

/// What the node uses, or else what the dynamic configuration alone decides.
fn configuration(node: &NodeConfiguration<'_>) -> Effective {
    node.effective().unwrap_or_else(|_| dynamic_alone(node.dynamic, node.version, Behaviours::of(node.version)))
}

fn set_parameter(server: &mut Probe, change: &Change, node: &Configured<'_>, leader: Option<&(Effective, &Probe)>) {
    let Some(assignment) = Assignment::of(change, node.postgres) else { return };
    let is_altered = |probe: &Probe| probe.field("file_settings", assignment.name)["file"] == "postgresql.auto.conf";
    if is_altered(server) {
        return;
    }
    // A promotion restarts nothing, so such a parameter keeps its running value, which is what the rules have to compare.
    if assignment.needs_restart {
        return;
    }
    assignment.write(server, false);
    // A leader with the same setting shows how PostgreSQL prints the value, and what its default is.
    let Some((of_leader, probe)) = leader else { return };
    let leaders_value = of_leader.parameter(of_leader.leader_role(), assignment.name).map(Setting::value);
    if leaders_value == change.after && !is_altered(probe) {
        for section in ["settings", "file_settings"] {
            let entry = Some(probe.field(section, assignment.name)).filter(|entry| !entry.is_null());
            replace(server, section, assignment.name, entry.cloned());
        }
    }
}

/// Returns whether Patroni writes the list. It leaves the file alone if the list is empty, or if `hba_file` names another one.
fn set_hba(server: &mut Probe, list: Option<&Value>, effective: &Effective) -> bool {
    let role = effective.leader_role();
    let lines = hba_lines(list, major(server));
    if lines.is_empty() || effective.parameter(role, "hba_file").is_some() {
        return false;
    }
    let file = format!("postgresql.{}", effective.list_key(role, "pg_hba"));
    // What cannot be worked out is unknown, and not as it is on the replica.
    replace(server, "access", "lines", None);
    replace_hba(server, list, &file);
    if server.field("access", "lines").is_null() {
        server.sections.remove("access");
    }
    let rows = lines.iter().enumerate().map(|(index, line)| match hba::read(line, major(server)) {
        Ok(Record::Rule(rule)) => Some(rule_rows(server, &rule, &file, index + 1)),
        Ok(Record::Include) | Err(_) => None,
    });
    let rows = rows.collect::<Option<Vec<_>>>().map(|rows| Json::from(rows.concat()));
    replace(server, "hba", "rules", rows);
    true
}

/// The rows of `hba.rules` for one line. What cannot be decided matches if the line admits, and not if it rejects.
fn rule_rows(server: &Probe, rule: &Rule, file: &str, line: usize) -> Vec<Json> {
    let admits = rule.method != Method::Reject;
    let has_tls = server.field("settings", "ssl")["setting"] == "on";
    let can_match = match rule.connection {
        Connection::Local => false,
        Connection::Host | Connection::HostNoGssEnc => true,
        Connection::HostSsl => has_tls,
        Connection::HostNoSsl => admits || !has_tls,
        Connection::HostGssEnc => admits,
    };
    let Some((network, first, last)) = ipv4_range(&rule.addresses, admits).filter(|_| can_match) else {
        return Vec::new();
    };
    let is_for = |purpose: &str, user: &str| {
        let name = server.field("roles", purpose)["name"].as_str();
        user == "all" || Some(user) == name || (admits && (name.is_none() || user.starts_with(['/', '+'])))
    };
    let own_database = server.field("roles", "rewind")["database"].as_str();
    let mut rows = Vec::new();
    for database in rule.databases.iter().map(|database| database.text.as_str()) {
        let may_be_any = admits && (database.starts_with('/') || database.starts_with("same"));
        let is_of_rewind = matches!(database, "all" | "postgres") || Some(database) == own_database || may_be_any;
        for user in rule.roles.iter().map(|user| user.text.as_str()) {
            rows.push(json!({
                "file": file, "line": line, "database": database, "user": user, "network": network, "admits": admits,
                "first": first.octets(), "last": last.octets(),
                "for_replication": database == "replication" && is_for("replication", user),
                "for_rewind": is_of_rewind && is_for("rewind", user),
            }));
        }
    }
    rows
}

/// The addresses as text, with the first and the last of them; `None` if they do not count for IPv4.
fn ipv4_range(addresses: &Addresses, admits: bool) -> Option<(String, Ipv4Addr, Ipv4Addr)> {
    let name = match addresses {
        Addresses::Network { address: IpAddr::V4(address), mask: IpAddr::V4(mask) } => {
            let network = format!("{address}/{}", mask.to_bits().leading_ones());
            return Some((network, *address & *mask, *address | !*mask));
        }
        Addresses::All => "all",
        Addresses::SameHost if admits => "samehost",
        Addresses::SameNet if admits => "samenet",
        Addresses::Name(name) if admits => name.as_str(),
        _ => return None,
    };
    Some((name.to_owned(), Ipv4Addr::UNSPECIFIED, Ipv4Addr::BROADCAST))
}

impl MemberRoles {
    /// The names of the parameters that its present role sets, in lower case.
    pub fn role_parameters(&self) -> Vec<String> {
        self.effective.role_parameters(self.role).map(|(name, _)| python::str(name).to_lowercase()).collect()
    }
}
