//! Probes as the expressions of rule pages see them.

use std::collections::{BTreeMap, BTreeSet};

use minijinja::Value;
use serde_json::{Map, Value as Json, json};

use patrolint_decision::change::promotion::MemberRoles;
use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_model::network::is_shared_address;
use patrolint_model::probe::Probe;

/// The names that exist in a cluster with probes.
pub(crate) const NAMES: [&str; 9] = ["host", "hosts", "node", "nodes", "now", "primary", "servers", "sql", "tools"];

/// The probes of one cluster.
#[derive(Default)]
pub(super) struct ProbeFacts {
    pub sql: BTreeMap<String, Value>,
    /// The members with settings for roles, as they would be as the leader.
    pub promoted: BTreeMap<String, Value>,
    pub hosts: BTreeMap<String, Value>,
    pub tools: Vec<Value>,
    nodes: BTreeMap<String, Value>,
    /// What every subject sees.
    pub shared: Vec<(&'static str, Value)>,
}

impl ProbeFacts {
    /// `members` are the members as expressions see them, and `now` is a time that the user gave.
    pub(super) fn of(
        cluster: &ClusterSnapshot,
        members: &BTreeMap<String, Value>,
        roles: &BTreeMap<String, MemberRoles>,
        now: Option<f64>,
    ) -> Self {
        let probes = &cluster.probes;
        let leader = cluster.leader_or_primary();
        let attribute =
            |name: &str, field: &str| members.get(name)?.get_attr(field).ok().filter(|it| !it.is_undefined());
        let role = |name: &str| {
            let nofailover = attribute(name, "nofailover").is_some_and(|it| it.is_true());
            let is_leader = leader == Some(name);
            json!({"name": name, "is_leader": is_leader, "is_candidate": !is_leader && !nofailover})
        };
        let of_host =
            |name: &String, probe: &Probe| (name.clone(), object([Json::Object(probe.sections.clone()), role(name)]));
        let of_server = |name: &String, probe: &Probe, of_role: Json| {
            let facts = [Json::Object(probe.sections.clone()), role(name), derived(cluster, name, probe), of_role];
            (name.clone(), object(facts))
        };
        let sql: BTreeMap<_, _> =
            probes.sql.iter().map(|(name, probe)| of_server(name, probe, role_facts(roles.get(name)))).collect();
        let promoted = roles.iter().map(|(name, member)| {
            let mut facts = role_facts(Some(member));
            facts["hba_key"] = member.effective.list_key(member.effective.leader_role(), "pg_hba").into();
            of_server(name, &member.promoted, facts)
        });
        let promoted: BTreeMap<_, _> = promoted.collect();
        let hosts: BTreeMap<_, _> = probes.hosts.iter().map(|(name, probe)| of_host(name, probe)).collect();
        let node = |name: &String| {
            let version = attribute(name, "version").map(|version| version.to_string());
            Some((name.clone(), object([role(name), addresses(cluster, name)?, json!({"version": version})])))
        };
        let nodes: BTreeMap<_, _> = members.keys().filter_map(node).collect();
        let tools: Vec<Value> = probes.tools.iter().filter_map(|(file, probe)| tool(file, probe)).collect();
        let mut shared = vec![
            ("servers", sql.values().cloned().collect()),
            ("hosts", hosts.values().cloned().collect()),
            ("nodes", nodes.values().cloned().collect()),
            ("tools", tools.iter().cloned().collect()),
        ];
        shared.extend(leader.and_then(|name| sql.get(name)).map(|primary| ("primary", primary.clone())));
        shared.extend(now.or(probes.read_at()).or(cluster.taken_at).map(|now| ("now", Value::from(now))));
        Self { sql, promoted, hosts, tools, nodes, shared }
    }

    /// What is known of one member.
    pub(super) fn of_member(&self, name: &str) -> impl Iterator<Item = (&'static str, Value)> {
        let all = [("sql", &self.sql), ("host", &self.hosts), ("node", &self.nodes)];
        all.into_iter().filter_map(move |(key, values)| Some((key, values.get(name)?.clone())))
    }
}

/// What the settings for roles mean for a member in its present role.
fn role_facts(member: Option<&MemberRoles>) -> Json {
    json!({
        "hba_key": member.map_or("pg_hba", |member| member.effective.list_key(member.role, "pg_hba")),
        "role_parameters": member.map(MemberRoles::role_parameters).unwrap_or_default(),
        "promotion_replaces_hba": member.is_some_and(|member| member.replaces_hba),
    })
}

fn derived(cluster: &ClusterSnapshot, name: &str, probe: &Probe) -> Json {
    let mut facts = json!({
        "stuck_writes": cluster.probes.stuck_writes(name),
        "silent_standbys": cluster.probes.silent_standbys(name),
        "failed_queries": failed_queries(probe),
    });
    if let Some(in_recovery) = probe.field("server", "in_recovery").as_bool() {
        facts["is_primary"] = (!in_recovery).into();
    }
    if let Some(rates) = cluster.probes.rates(name) {
        facts["rates"] = json!({
            "wal_bytes_per_second": rates.wal_bytes_per_second as i64,
            "replay_bytes_per_second": rates.replay_bytes_per_second.map(|rate| rate as i64),
        });
    }
    facts
}

/// The sections that the server has answered with an error of its own, by its SQLSTATE.
fn failed_queries(probe: &Probe) -> Vec<Json> {
    let mut by_state = BTreeMap::<&str, Vec<&str>>::new();
    for (section, state) in &probe.sqlstates {
        by_state.entry(state).or_default().push(section);
    }
    by_state.into_iter().map(|(state, sections)| json!({"name": state, "sections": sections})).collect()
}

fn addresses(cluster: &ClusterSnapshot, name: &str) -> Option<Json> {
    let (postgres, api) = (cluster.postgres_endpoint(name)?, cluster.api_endpoint(name));
    let mut all = BTreeSet::from([postgres.host.as_str()]);
    // A session through the loopback interface shows an address that means another host everywhere else.
    let seen = cluster.probes.sql.get(name).and_then(|probe| probe.field("server", "address").as_str());
    all.extend(seen.filter(|address| is_shared_address(address)));
    Some(json!({
        "host": postgres.host,
        "port": postgres.port,
        "api_scheme": api.as_ref().map(|it| &it.scheme),
        "api_host": api.as_ref().map(|it| &it.host),
        "api_port": api.as_ref().map(|it| it.port),
        "addresses": all,
    }))
}

fn tool(file: &str, probe: &Probe) -> Option<Value> {
    let (kind, facts) = probe.sections.iter().next()?;
    // The facts of a file that was found on a host name that file.
    Some(object([json!({"file": file}), facts.clone(), json!({"kind": kind})]))
}

/// The fields of all objects among these; later ones win.
fn object<const N: usize>(parts: [Json; N]) -> Value {
    let objects =
        parts.into_iter().filter_map(|part| if let Json::Object(fields) = part { Some(fields) } else { None });
    value(&Json::Object(objects.flatten().collect::<Map<_, _>>()))
}

pub(crate) fn value(json: &Json) -> Value {
    match json {
        Json::Null => Value::from(()),
        Json::Bool(truth) => Value::from(*truth),
        Json::Number(number) => match (number.as_i64(), number.as_u64()) {
            (Some(signed), _) => Value::from(signed),
            (_, Some(unsigned)) => Value::from(unsigned),
            _ => Value::from(number.as_f64()),
        },
        Json::String(text) => Value::from(text.as_str()),
        Json::Array(items) => items.iter().map(value).collect(),
        Json::Object(fields) => Value::from_pairs(fields.iter().map(|(name, field)| (name.as_str(), value(field)))),
    }
}
