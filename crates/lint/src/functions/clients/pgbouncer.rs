//! Which databases of PgBouncer lead to fixed members.

use serde::Deserialize;
use serde_json::{Value, json};

use patrolint_evidence::tools::{POOLER_PORT, is_loopback};
use patrolint_formats::forms::pgbouncer::Database;

use crate::facts::Subject;
use crate::facts::missing::MissingFact;
use crate::functions::Hits;
use crate::functions::clients::{MemberAddress, Purpose, fact, item};

#[derive(Deserialize)]
struct Configuration {
    databases: Vec<Database>,
    listen_addresses: Vec<String>,
    listen_port: u16,
    #[serde(default)]
    discovered: bool,
    #[serde(default)]
    is_partial: bool,
    file: String,
}

/// Each database that is not named for reads and leads to members, as `item`: `name`, `file`, `line`, `members`, and `is_local`, which
/// says whether PgBouncer runs on that member, and is none if nothing shows where it runs.
pub(crate) fn databases(subject: &Subject<'_>) -> Hits {
    let (configuration, members): (Configuration, _) = (fact(subject, "tool")?, MemberAddress::all(subject)?);
    let tools: Vec<Value> = fact(subject, "tools")?;
    let (mut hits, mut are_all_local) = (Vec::new(), true);
    for database in configuration.databases.iter().filter(|it| Purpose::of_name(&it.name) != Purpose::Reads) {
        let is_target = |member: &&MemberAddress| {
            [member.port, POOLER_PORT].contains(&database.port) && database.hosts.iter().any(|host| member.is_on(host))
        };
        let targets: Vec<&MemberAddress> = members.iter().filter(is_target).collect();
        let is_local = match targets.as_slice() {
            [] => continue,
            [member] if is_behind_haproxy(&configuration, member, &tools) => Some(true),
            [member] => runs_on(subject, &configuration, member, &members),
            _ => Some(false),
        };
        let names: Vec<&str> = targets.iter().map(|member| member.name.as_str()).collect();
        let (name, file, line) = (&database.name, database.file.as_ref().unwrap_or(&configuration.file), database.line);
        hits.push(item(&json!({"name": name, "file": file, "line": line, "members": names, "is_local": is_local})));
        are_all_local &= is_local == Some(true);
    }
    if configuration.is_partial && are_all_local {
        return Err(vec![MissingFact::other(format!("a file that {} includes was not read", configuration.file))]);
    }
    Ok(hits)
}

/// Whether an HAProxy in the input routes to this PgBouncer's port on the member's host.
fn is_behind_haproxy(configuration: &Configuration, member: &MemberAddress, tools: &[Value]) -> bool {
    let proxies = tools.iter().filter(|tool| tool["kind"] == "haproxy");
    let addresses = proxies.filter_map(|tool| tool["addresses"].as_array()).flatten().filter_map(Value::as_str);
    let mut addresses = addresses.filter_map(|address| address.rsplit_once(':'));
    addresses.any(|(host, port)| member.is_on(host) && port.parse() == Ok(configuration.listen_port))
}

fn runs_on(
    subject: &Subject<'_>,
    configuration: &Configuration,
    member: &MemberAddress,
    members: &[MemberAddress],
) -> Option<bool> {
    // Where members share a host, running there says nothing about which of them PgBouncer belongs to.
    if members.iter().any(|other| other.name != member.name && other.is_on(&member.host)) {
        return None;
    }
    let listens_on = |member: &MemberAddress| {
        configuration.listen_addresses.iter().any(|address| !is_loopback(address) && member.is_on(address))
    };
    let probed_hosts = subject.scene.cluster.map(|cluster| &cluster.probes.hosts);
    match probed_hosts.filter(|hosts| configuration.discovered && !hosts.is_empty()) {
        Some(hosts) => Some(hosts.contains_key(&member.name)),
        None if listens_on(member) => Some(true),
        None => members.iter().any(listens_on).then_some(false),
    }
}
