//! The probes of a cluster: which member each is about, and what follows from them.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use patrolint_model::cluster::slot_name_from_member_name;
use patrolint_model::probe::{FailedLogin, Probe, ProbeLayer, REPLICA_LOGINS};
use patrolint_model::typed_time::recorded_seconds;

use crate::snapshot::ClusterSnapshot;
use crate::tools;

/// Samples that are closer together give no usable rate.
const SHORTEST_INTERVAL_SECONDS: f64 = 0.2;

/// The default of `wal_receiver_status_interval`.
const USUAL_REPORT_SECONDS: f64 = 10.0;

/// The kinds of tool probes that show how clients reach the cluster.
const CLIENT_PATH: [&str; 4] = ["dsn", "haproxy", "pgbouncer", "vip_manager"];

/// What was read from PostgreSQL, the hosts and other programs.
#[derive(Clone, Debug, Default)]
pub struct Probes {
    /// The servers that answered, by member.
    pub sql: BTreeMap<String, Probe>,
    /// Why a server was not read, by member.
    pub unreached: BTreeMap<String, FailedLogin>,
    /// The hosts, by member.
    pub hosts: BTreeMap<String, Probe>,
    /// Other programs, each with the name of its file.
    pub tools: Vec<(String, Probe)>,
    /// The files that do not hold a whole probe. What is intact in them is used.
    pub incomplete: Vec<IncompleteProbe>,
}

/// A file that lacks part of a member's probe, or all of it.
#[derive(Clone, Debug)]
pub struct IncompleteProbe {
    /// The name of the file.
    pub file: String,
    /// What it is about.
    pub(crate) layer: ProbeLayer,
    /// The member, if the file gave a probe for one.
    pub(crate) member: Option<String>,
    /// What is missing or damaged, and what to do.
    pub(crate) reason: String,
}

/// How fast a server moves through the WAL, measured between two samples.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Rates {
    /// WAL that a primary writes, or that a standby receives.
    pub wal_bytes_per_second: f64,
    /// WAL that a standby replays.
    pub replay_bytes_per_second: Option<f64>,
}

/// Where a member's PostgreSQL or REST API is, as its key publishes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// The scheme of its URL.
    pub scheme: String,
    /// A name or an IP address, without brackets.
    pub host: String,
    /// The TCP port.
    pub port: u16,
}

impl Probes {
    /// Whether nothing was read or tried.
    pub fn is_empty(&self) -> bool {
        self.sql.is_empty() && self.unreached.is_empty() && self.hosts.is_empty() && self.tools.is_empty()
    }

    /// How many probes there are.
    pub(crate) fn len(&self) -> usize {
        self.sql.len() + self.hosts.len() + self.tools.len()
    }

    /// How many servers or hosts have a whole probe.
    pub(crate) fn count_whole(&self, layer: ProbeLayer) -> usize {
        let incomplete = self.incomplete.iter().filter(|probe| probe.layer == layer);
        let incomplete: BTreeSet<_> = incomplete.filter_map(|probe| probe.member.as_ref()).collect();
        let probes = if layer == ProbeLayer::Sql { &self.sql } else { &self.hosts };
        probes.keys().filter(|member| !incomplete.contains(member)).count()
    }

    /// Adds a probe of a member. Of two the later one counts, and an answer counts before a failure.
    pub fn add(&mut self, member: String, mut probe: Probe) {
        let known = match (probe.layer, &probe.failed_login) {
            (ProbeLayer::Tool, _) => return self.tools.push((member, probe)),
            (ProbeLayer::Sql, Some(login)) => {
                if !self.sql.contains_key(&member) {
                    self.unreached.insert(member, login.clone());
                }
                return;
            }
            (ProbeLayer::Sql, None) => {
                self.unreached.remove(&member);
                use_servers_read_only(&mut probe);
                &mut self.sql
            }
            (ProbeLayer::Host, _) => &mut self.hosts,
        };
        if known.get(&member).is_none_or(|known| read_at(known) <= read_at(&probe)) {
            known.insert(member, probe);
        }
    }

    /// When the latest probe was read, in seconds since 1970.
    pub fn read_at(&self) -> Option<f64> {
        self.sql.values().chain(self.hosts.values()).filter_map(read_at).reduce(f64::max)
    }

    /// The facts of each program of this kind.
    pub fn tools_of(&self, kind: &str) -> impl Iterator<Item = &Value> {
        self.tools.iter().filter_map(move |(_, probe)| probe.sections.get(kind))
    }

    /// The result of the replication login that one member has tried at another, with its own credentials and from its own host.
    pub fn replication_login(&self, from: &str, at: &str) -> Option<&str> {
        let own = self.tools_of(REPLICA_LOGINS).filter(|facts| facts["member"] == from);
        let mut results = own.filter_map(|facts| facts["results"][at].as_str());
        results.next().or_else(|| {
            let probe = self.sql.get(at).filter(|probe| probe.field("logins", "from_member") == from)?;
            probe.field("logins", "replication")["result"].as_str()
        })
    }

    /// The rates of a member, if it was sampled twice.
    pub fn rates(&self, member: &str) -> Option<Rates> {
        let [first, .., last] = self.sql.get(member)?.sections.get("sample")?.as_array()?.as_slice() else {
            return None;
        };
        let grown = |field: &str| Some(last[field].as_f64()? - first[field].as_f64()?);
        let seconds = grown("at").filter(|seconds| SHORTEST_INTERVAL_SECONDS <= *seconds)?;
        let rate = |field| grown(field).map(|bytes| bytes.max(0.0) / seconds);
        Some(Rates { wal_bytes_per_second: rate("written")?, replay_bytes_per_second: rate("replayed") })
    }

    /// The WAL that a standby has received and not replayed, at the last sample.
    pub fn replay_backlog_bytes(&self, member: &str) -> Option<f64> {
        let last = self.sql.get(member)?.sections.get("sample")?.as_array()?.last()?;
        Some((last["written"].as_f64()? - last["replayed"].as_f64()?).max(0.0))
    }

    /// The rows of `senders` for the standbys of this server that have missed more than two of their reports.
    pub fn silent_standbys(&self, upstream: &str) -> Vec<&Value> {
        let Some(own) = self.sql.get(upstream) else { return Vec::new() };
        let is_overdue = |sender: &Value| {
            let standby = self.sql.get(sender["name"].as_str()?)?;
            let interval = standby.field("settings", "wal_receiver_status_interval")["setting"].as_str();
            let interval = interval.map_or(Some(USUAL_REPORT_SECONDS), |text| text.parse().ok())?;
            // A report has the time of the standby's clock.
            let behind = (read_at(own)? - read_at(standby)?).max(0.0);
            let limit = 2.0 * interval + USUAL_REPORT_SECONDS;
            Some(0.0 < interval && limit < sender["silent_seconds"].as_f64()? - behind)
        };
        let senders = own.sections.get("senders").and_then(Value::as_array).into_iter().flatten();
        senders
            .filter(|it| it["state"] == "streaming" && it["is_logical"] == false && is_overdue(it) == Some(true))
            .collect()
    }

    /// The longest time that a proxy takes to notice a new leader.
    pub fn proxy_delay_seconds(&self) -> Option<f64> {
        self.tools_of("haproxy").filter_map(|facts| facts["detection_seconds"].as_f64()).reduce(f64::max)
    }
}

/// A setting of the reader's own role hides the server's `default_transaction_read_only`. Only the files show what clients get then.
fn use_servers_read_only(probe: &mut Probe) {
    const NAME: &str = "default_transaction_read_only";
    let source =
        probe.field("server", "read_only_source").as_str().or(probe.field("settings", NAME)["source"].as_str());
    let is_hidden = matches!(source, Some("user" | "database user" | "client"));
    let is_on = probe.field("file_settings", NAME)["setting"] == "on";
    let is_hidden = is_hidden || source == Some("database") && is_on;
    if let Some(server) = probe.sections.get_mut("server").filter(|server| is_hidden && server.is_object()) {
        (server["read_only"], server["read_only_source"]) =
            (is_on.into(), is_on.then_some("configuration file").into());
    }
}

fn read_at(probe: &Probe) -> Option<f64> {
    probe.field("server", "now").as_f64().or_else(|| probe.field("system", "now").as_f64())
}

impl Endpoint {
    /// Reads `conn_url` or `api_url`.
    pub fn of_url(url: &str, default_port: u16) -> Option<Self> {
        let (scheme, rest) = url.split_once("://")?;
        let authority = rest.split(['/', '?', '#']).next()?;
        let address = authority.rsplit('@').next()?;
        let (host, port) = match address.rsplit_once(':').filter(|(_, port)| !port.ends_with(']')) {
            Some((host, port)) => (host, port.parse().ok()?),
            None => (address, default_port),
        };
        let host = host.trim_matches(['[', ']']);
        (!host.is_empty()).then(|| Self { scheme: scheme.to_owned(), host: host.to_owned(), port })
    }
}

impl ClusterSnapshot {
    /// Where a member's PostgreSQL is.
    pub fn postgres_endpoint(&self, member: &str) -> Option<Endpoint> {
        Endpoint::of_url(self.member_url(member, "conn_url")?, 5432)
    }

    /// Where a member's REST API is.
    pub fn api_endpoint(&self, member: &str) -> Option<Endpoint> {
        Endpoint::of_url(self.member_url(member, "api_url")?, 8008)
    }

    fn member_url(&self, member: &str, field: &str) -> Option<&str> {
        self.dcs.as_ref()?.keys.get(&format!("members/{member}"))?.json.as_ref()?.get(field)?.as_str()
    }

    /// The member that the output of the SQL script is from, by what the server says of itself.
    pub(crate) fn member_of_probe(&self, probe: &Probe) -> Option<&str> {
        let text = |field: &str| probe.field("server", field).as_str();
        let is_primary = probe.field("server", "in_recovery") == false;
        let only = |fits: &dyn Fn(&str) -> bool| {
            let mut found = self.member_names().into_iter().filter(|name| fits(name));
            found.next().filter(|_| found.next().is_none())
        };
        let started_then = |name: &str| {
            let both = self.started_at(name).zip(probe.field("server", "started_at").as_f64());
            both.is_some_and(|(one, two)| (one - two).abs() < 0.002)
        };
        let listens_there = |name: &str| {
            self.postgres_endpoint(name).is_some_and(|it| {
                text("address") == Some(&it.host) && probe.field("server", "port").as_u64() == Some(it.port.into())
            })
        };
        only(&started_then)
            .or_else(|| only(&|name| !is_primary && text("application_name") == Some(name)))
            .or_else(|| only(&|name| !is_primary && text("slot_name") == Some(&slot_name_from_member_name(name))))
            .or_else(|| only(&listens_there))
    }

    /// When a member's PostgreSQL started, in seconds since 1970. It tells the servers of a cluster apart.
    pub fn started_at(&self, member: &str) -> Option<f64> {
        let by_sql = self.probes.sql.get(member).and_then(|probe| probe.field("server", "started_at").as_f64());
        by_sql.or_else(|| recorded_seconds(self.rest.get(member)?.own(member)?.get("postmaster_start_time")?.as_str()?))
    }

    /// Whether the file of another program names this cluster or one of its members.
    pub fn is_named_by(&self, tool: &Probe) -> bool {
        let endpoints = self.member_names().into_iter().filter_map(|name| self.postgres_endpoint(name));
        let addresses: Vec<(String, u16)> = endpoints.map(|it| (it.host, it.port)).collect();
        tools::is_about(tool, &self.scope, &addresses)
    }

    /// The inputs on the client path, each with whether it could be compared with the members.
    pub(crate) fn client_path(&self) -> impl Iterator<Item = (&str, bool)> {
        self.probes.tools.iter().filter_map(|(file, probe)| {
            let (_, facts) = probe.sections.iter().find(|(kind, _)| CLIENT_PATH.contains(&kind.as_str()))?;
            let is_compared = facts["refusal"].is_string()
                || facts["error_kind"] != "login" && (self.is_named_by(probe) || self.is_behind(facts));
            Some((facts["file"].as_str().unwrap_or(file), is_compared))
        })
    }

    /// Whether a client of the leader at this address comes without the proxy or pooler that `--client-dsn` leads through.
    /// It has to find the next leader by itself, and may try any member. Without `--client-dsn` that is unknown.
    pub fn is_direct_client(&self, address: &str) -> bool {
        let is_of_member = |name: &str| self.postgres_endpoint(name).is_some_and(|it| it.host == address);
        let is_its_proxy = |facts: &Value| {
            let mut addresses = facts["resolved"].as_array().into_iter().flatten().chain([&facts["seen_as"]]);
            facts["seeks_primary"] != true && addresses.any(|own| own == address)
        };
        self.probes.tools_of("dsn").any(|facts| facts.get("seen_as").is_some())
            && !self.probes.tools_of("dsn").any(is_its_proxy)
            && !tools::is_loopback(address)
            && !self.member_names().into_iter().any(is_of_member)
    }

    /// Whether SQL shows that a write fails, on the leader or at the clients' address. A client that cannot log in cannot write.
    pub fn refuses_writes(&self) -> bool {
        let leader = self.leader().and_then(|leader| self.probes.sql.get(leader)?.sections.get("server"));
        let refuses = |facts: &Value| {
            facts["in_recovery"] == true
                || facts["read_only"] == true
                || facts["is_foreign"] == true
                || facts["error_kind"].is_string()
        };
        leader.into_iter().chain(self.probes.tools_of("dsn")).any(refuses)
    }

    /// The leader, or without keys of the DCS the server that is not in recovery.
    pub fn leader_or_primary(&self) -> Option<&str> {
        if self.dcs.as_ref().is_some_and(|dcs| dcs.settles_state()) {
            return self.leader();
        }
        let mut primaries = self.probes.sql.iter().filter(|(_, probe)| probe.field("server", "in_recovery") == false);
        primaries.next().map(|(name, _)| name.as_str())
    }
}
