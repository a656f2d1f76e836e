//! Compares a candidate's firewall with the leader's, for the connections that clients make today.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::{Value, json};

use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::snapshot::probes::Endpoint;
use patrolint_model::network;

use crate::facts::Subject;
use crate::functions::Hits;
use crate::functions::clients::{fact, item};

#[derive(Deserialize)]
struct Host {
    name: String,
    is_leader: bool,
    firewall: Option<Vec<Rule>>,
}

#[derive(Deserialize)]
struct Rule {
    admits: bool,
    first: u16,
    last: u16,
    source: String,
    length: u8,
}

/// Each connection that fares worse in the candidate's rules as `item`, with its `source`, its `port`, and its `member` if it is a replica.
/// It `is_refused` if the first rule for it refuses. Otherwise no rule is for it, so that the policy decides.
pub(crate) fn differences(subject: &Subject<'_>) -> Hits {
    let (candidate, hosts): (Host, Vec<Host>) = (fact(subject, "host")?, fact(subject, "hosts")?);
    let leader = hosts.iter().find(|host| host.is_leader && host.firewall.is_some());
    let Some((cluster, leader)) = subject.scene.cluster.zip(leader) else { return Ok(Vec::new()) };
    let is_filtered = candidate.firewall.as_ref().is_some_and(|rules| !rules.is_empty());
    let worse = connections(cluster, &leader.name, &candidate.name).into_iter().filter_map(|(source, port)| {
        let is_refused = match (leader.admits(&source, port), candidate.admits(&source, port)) {
            (None | Some(true), Some(false)) => true,
            (Some(true), None) if is_filtered => false,
            _ => return None,
        };
        let member = cluster.member_names().into_iter().find(|name| cluster.postgres_endpoint(name).is_some_and(|it| it.host == source));
        let member = member.filter(|_| cluster.postgres_endpoint(&candidate.name).is_some_and(|it| it.port == port));
        Some(item(
            &json!({"name": format!("{source}:{port}"), "source": source, "port": port, "member": member, "is_refused": is_refused}),
        ))
    });
    Ok(worse.collect())
}

/// The sources and ports of the connections that would move to the candidate: of clients, of replicas, and of the proxy.
fn connections(cluster: &ClusterSnapshot, leader: &str, candidate: &str) -> BTreeSet<(String, u16)> {
    let Some(own) = cluster.postgres_endpoint(candidate) else { return BTreeSet::new() };
    let sections = ["clients", "senders"]
        .into_iter()
        .filter_map(|name| cluster.probes.sql.get(leader)?.sections.get(name)?.as_array());
    let sessions = sections.flatten().filter(|it| it["is_idle_psql"] != true);
    let mut all = BTreeSet::from_iter(sessions.filter_map(|it| Some((it["address"].as_str()?.to_owned(), own.port))));
    all.extend(cluster.postgres_endpoint(leader).map(|it| (it.host, own.port)));
    let endpoint = |facts: &Value| Endpoint::of_url(&format!("postgres://{}", facts["address"].as_str()?), own.port);
    for dsn in cluster.probes.tools_of("dsn") {
        let routes = dsn["attempts"]
            .as_array()
            .into_iter()
            .flatten()
            .filter(|it| it["member"] == candidate && it["backend"].is_string());
        let proxies = || dsn["resolved"].as_array().into_iter().flatten().filter_map(Value::as_str);
        all.extend(
            routes.filter_map(endpoint).flat_map(|route| proxies().map(move |proxy| (proxy.to_owned(), route.port))),
        );
    }
    all.retain(|(source, _)| *source != own.host && network::is_shared_address(source));
    all
}

impl Host {
    /// The verdict of the first rule for this connection.
    fn admits(&self, source: &str, port: u16) -> Option<bool> {
        let mut rules = self.firewall.iter().flatten().filter(|rule| (rule.first..=rule.last).contains(&port));
        let applies = |rule: &&Rule| match rule.source.as_str() {
            "all" => true,
            "unknown" => rule.admits,
            address => network::contains(address, &rule.length.to_string(), source),
        };
        rules.find(applies).map(|rule| rule.admits)
    }
}
