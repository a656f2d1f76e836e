//! Which cluster and which member each probe belongs to.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::forms::problem::Problem;
use patrolint_formats::path::directory;
use patrolint_model::bounds::MAX_PROBES;
use patrolint_model::cluster::PostgresState;
use patrolint_model::probe::{FailedLogin, LoginFailure};
use patrolint_model::probe::{Probe, ProbeLayer};

use crate::assemble::{Assembly, DEFAULT_NAMESPACE};
use crate::probe_validation;
use crate::snapshot::ClusterSnapshot;
use crate::snapshot::probes::{IncompleteProbe, Probes};
use crate::tools::{POOLER_PORT, is_same_host};

/// Why the file of another program is not used.
pub(super) const NEEDS_STATE: &str = "it is checked only together with the state of a cluster; add --online or a dump";

impl Assembly {
    pub(super) fn add_probes(&mut self) {
        let (tools, of_members): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.probes).into_iter().partition(|(_, probe)| probe.layer == ProbeLayer::Tool);
        let files: BTreeMap<_, _> = of_members.iter().map(|(file, probe)| (file.clone(), probe.layer)).collect();
        of_members.into_iter().for_each(|(file, probe)| self.add_member_probe(&file, probe));
        self.add_lost_probes(&files);
        tools.into_iter().for_each(|(file, probe)| self.add_tool_probe(file, probe));
        for cluster in &mut self.snapshot.clusters {
            cluster.probes.resolve_hba_names();
            cluster.mark_waiting_poolers();
        }
        let mut crowded = Vec::new();
        for cluster in self.snapshot.clusters.iter_mut().filter(|cluster| MAX_PROBES < cluster.probes.len()) {
            cluster.probes = Probes::default();
            crowded.push(format!("the probes of {}", cluster.name()));
        }
        let reason = format!("there are more than {MAX_PROBES}, so none is used");
        crowded.iter().for_each(|name| self.exceeds(name, reason.clone()));
    }

    /// The known scope that PostgreSQL shows as this `cluster_name`; otherwise the name itself.
    fn scope_of_cluster_name(&self, name: &str) -> String {
        if self.scopes.contains_key(name) {
            return name.to_owned();
        }
        let known = self.scopes.keys().filter(|scope| as_cluster_name(scope).iter().any(|shown| shown == name)).min();
        known.map_or(name, String::as_str).to_owned()
    }

    fn add_member_probe(&mut self, file: &str, mut probe: Probe) {
        let malformed = probe_validation::remove_malformed(&mut probe);
        // Patroni sets cluster_name to the scope.
        let scope = probe.scope.as_deref().or_else(|| probe.field("server", "cluster_name").as_str());
        let scope = scope.filter(|scope| !scope.is_empty()).map(|name| self.scope_of_cluster_name(name));
        let captured = self.scope_of_capture(file, 2).map(str::to_owned);
        let is_foreign = scope.is_some() && captured.is_some() && scope != captured;
        if is_foreign {
            return self.problem(file, "it is from a server of another cluster; check the address of that member");
        }
        let scope = scope.as_deref();
        let mut clusters = scope.map(|scope| self.of_scope(scope, file)).unwrap_or_default();
        if clusters.is_empty() {
            clusters = self.nearest(file);
            clusters.retain(|index| scope.is_none() || self.snapshot.clusters[*index].scope.is_empty());
        }
        if clusters.is_empty() {
            let id = (DEFAULT_NAMESPACE.to_owned(), scope.unwrap_or_default().to_owned(), None);
            clusters.push(self.add_cluster(id, None));
        }
        let name = probe.member.clone().or_else(|| self.member_of_probe(&clusters, file, &probe));
        let found = name.and_then(|name| Some((self.with_member(&clusters, &name)?, name)));
        let (index, member) = found.map_or((clusters[0], None), |(index, name)| (index, Some(name)));
        let cluster = &mut self.snapshot.clusters[index];
        // A server without a name, at the address of a member whose own one is down, has taken its port.
        let state = member.as_deref().and_then(|name| PostgresState::of(cluster.own_answer(name)?));
        let is_unnamed = captured.is_some() && probe.field("server", "cluster_name") == "";
        if let Some(name) =
            member.as_ref().filter(|_| is_unnamed && state.is_some_and(|it| it != PostgresState::Running))
        {
            cluster
                .probes
                .unreached
                .insert(name.clone(), FailedLogin::new(LoginFailure::Other, "another server answers at its address"));
            return;
        }
        let is_of_leader = member.is_some() && cluster.leader() == member.as_deref();
        match probe_validation::defect(&probe, &malformed, is_of_leader) {
            Some(reason) => {
                let (file, layer, member) = (file.to_owned(), probe.layer, member.clone());
                cluster.probes.incomplete.push(IncompleteProbe { file, layer, member, reason });
            }
            None if member.is_none() => {
                return self.problem(file, "it does not show which member it is from; run psql with -v member=NAME");
            }
            None => {}
        }
        if let Some(member) = member {
            cluster.probes.add(member.clone(), probe);
            if cluster.has_outdated_sql(&member) {
                cluster.probes.sql.remove(&member);
                cluster.probes.incomplete.retain(|it| it.file != file || it.member.as_ref() != Some(&member));
                self.skip(
                    file.to_owned(),
                    format!("{member} has restarted or changed its role since it was collected"),
                );
            }
        }
    }

    /// Reports the files that should hold a probe and hold none, as when psql could not connect. `files` do hold one.
    fn add_lost_probes(&mut self, files: &BTreeMap<String, ProbeLayer>) {
        let siblings: BTreeMap<_, _> = files.iter().map(|(file, layer)| (folder_and_extension(file), *layer)).collect();
        let empty = Problem::Empty.to_string();
        let skipped = self.snapshot.skipped.iter().map(|file| (&file.name, file.reason == empty));
        let read = self.snapshot.read.iter().map(|file| (&file.name, false));
        let lost: Vec<_> = (skipped.chain(read))
            .filter(|(file, _)| !files.contains_key(*file))
            .filter_map(|(file, is_empty)| {
                let sibling = siblings.get(&folder_and_extension(file)).copied();
                self.lost_probe(file, is_empty, sibling)
            })
            .collect();
        let names: BTreeSet<_> = lost.iter().map(|(_, probe)| &probe.file).collect();
        self.snapshot.skipped.retain(|file| !names.contains(&file.name));
        for (index, probe) in lost {
            self.snapshot.clusters[index].probes.incomplete.push(probe);
        }
    }

    /// The probe that a file should hold, and its cluster. `sibling` is the layer of a probe beside it with the same extension.
    fn lost_probe(&self, file: &str, is_empty: bool, sibling: Option<ProbeLayer>) -> Option<(usize, IncompleteProbe)> {
        let (folder, extension) = folder_and_extension(file);
        let by_name = match folder.rsplit('/').next() {
            _ if file.ends_with(".sql.txt") => Some(ProbeLayer::Sql),
            Some("sql") if file.ends_with(".jsonl") => Some(ProbeLayer::Sql),
            Some("host") if file.ends_with(".jsonl") => Some(ProbeLayer::Host),
            Some("sql") if is_empty && extension == "txt" => Some(ProbeLayer::Sql),
            _ => None,
        };
        let layer = by_name.or(sibling.filter(|_| is_empty))?;
        let own_name = file.rsplit('/').next()?;
        let is_lost = |index: &usize| {
            let cluster = &self.snapshot.clusters[*index];
            let probes = if layer == ProbeLayer::Sql { &cluster.probes.sql } else { &cluster.probes.hosts };
            // A file with other content counts only under the name of a member, because it may be about anything.
            let is_meant = |name: &str| is_empty || own_name.strip_prefix(name).is_some_and(|it| it.starts_with('.'));
            cluster.member_names().into_iter().any(|name| !probes.contains_key(name) && is_meant(name))
        };
        let index = self.nearest(file).into_iter().find(is_lost)?;
        let state = if is_empty { "it is empty" } else { "it contains no line of a probe" };
        let reason = format!("{state}; {}", probe_validation::advice(layer));
        Some((index, IncompleteProbe { file: file.to_owned(), layer, member: None, reason }))
    }

    /// By what the server says of itself, then by the name of the file. Without a list of members any name will do.
    fn member_of_probe(&self, clusters: &[usize], file: &str, probe: &Probe) -> Option<String> {
        let all = || clusters.iter().map(|index| &self.snapshot.clusters[*index]);
        if let Some(name) = all().find_map(|cluster| cluster.member_of_probe(probe)) {
            return Some(name.to_owned());
        }
        let (known, by_file) = (self.known_members(clusters), self.member_by_file(clusters, file));
        let is_primary = probe.field("server", "in_recovery") == false;
        if known.is_empty() {
            let own = probe.field("server", "application_name").as_str().filter(|_| !is_primary);
            return own.map(str::to_owned).or(by_file);
        }
        let leader = || all().find_map(|cluster| cluster.leader()).filter(|_| is_primary && clusters.len() == 1);
        by_file.filter(|name| known.contains(name.as_str())).or_else(|| leader().map(str::to_owned))
    }

    fn add_tool_probe(&mut self, file: String, mut probe: Probe) {
        let mut clusters = self.nearest(&file);
        if let [index] = clusters[..] {
            self.snapshot.clusters[index].takes_client_writes |=
                ["in_recovery", "read_only"].iter().all(|flag| probe.field("dsn", flag) == false);
        }
        clusters.retain(|index| self.snapshot.clusters[*index].dcs.as_ref().is_some_and(|dcs| dcs.settles_state()));
        if clusters.is_empty() {
            if self.named.contains(&file) {
                return self.problem(&file, NEEDS_STATE);
            }
            self.foreign += 1;
            return self.skip(file, NEEDS_STATE);
        }
        // A file that nobody named, or that lies beside several clusters, can be about something else.
        let is_discovered = probe.sections.values().any(|facts| facts["discovered"] == true);
        if is_discovered || 1 < clusters.len() {
            clusters.retain(|index| self.snapshot.clusters[*index].is_named_by(&probe));
        }
        if clusters.is_empty() {
            return self.skip(file, "it names no member of a cluster in the input");
        }
        for index in clusters {
            let cluster = &mut self.snapshot.clusters[index];
            name_answering_member(cluster, &mut probe);
            cluster.probes.add(file.clone(), probe.clone());
        }
    }
}

/// The directory of a file, and what follows the first dot of its name.
fn folder_and_extension(file: &str) -> (&str, &str) {
    let name = file.rsplit('/').next().unwrap_or(file);
    (directory(file), name.split_once('.').map_or("", |(_, extension)| extension))
}

/// Adds to the answer at the clients' address which member gave it. A server is known by the time of its start.
fn name_answering_member(cluster: &ClusterSnapshot, probe: &mut Probe) {
    let Some(facts) = probe.sections.get_mut("dsn").and_then(|facts| facts.as_object_mut()) else { return };
    for attempt in
        facts.get_mut("attempts").and_then(|it| it.as_array_mut()).into_iter().flatten().filter(|it| it.is_object())
    {
        attempt["reached"] = attempt["started_at"].as_f64().and_then(|time| member_started_at(cluster, time)).into();
        attempt["member"] = member_of_attempt(cluster, attempt).into();
    }
    // Clients that look for a primary pass over a replica, so what counts for them is the attempt at the leader.
    let is_writable = ["in_recovery", "read_only"].iter().all(|flag| facts.get(*flag) == Some(&false.into()));
    let attempts = facts.get("attempts").and_then(|it| it.as_array()).into_iter().flatten();
    let mut at_leader =
        attempts.filter(|it| it["backend"].is_null() && cluster.leader().is_some_and(|name| it["member"] == name));
    let at_leader = at_leader.next().and_then(|it| it.as_object().cloned());
    if let Some(attempt) = at_leader.filter(|_| !is_writable && facts.get("seeks_primary") == Some(&true.into())) {
        const OF_ONE_SERVER: [&str; 7] =
            ["in_recovery", "read_only", "started_at", "error", "error_kind", "failure", "is_listening"];
        facts.retain(|name, _| !OF_ONE_SERVER.contains(&name.as_str()));
        facts.extend(attempt);
    }
    let Some(started_at) = facts.get("started_at").and_then(|time| time.as_f64()) else { return };
    let names = cluster.member_names();
    let member = member_started_at(cluster, started_at);
    let is_foreign = member.is_none() && names.iter().all(|name| cluster.started_at(name).is_some());
    facts.insert("member".to_owned(), member.into());
    facts.insert("is_foreign".to_owned(), is_foreign.into());
}

fn member_started_at(cluster: &ClusterSnapshot, time: f64) -> Option<&str> {
    cluster.member_names().into_iter().find(|name| cluster.started_at(name).is_some_and(|it| (it - time).abs() < 0.002))
}

/// The member that a login was meant for: by its address, by its host, or by the name of the proxy's server.
fn member_of_attempt<'c>(cluster: &'c ClusterSnapshot, attempt: &serde_json::Value) -> Option<&'c str> {
    let (host, port) = attempt["address"].as_str()?.rsplit_once(':')?;
    let (names, port) = (cluster.member_names(), port.parse::<u16>().ok()?);
    let endpoints = names.iter().filter_map(|name| Some((*name, cluster.postgres_endpoint(name)?)));
    let on_host =
        Vec::from_iter(endpoints.filter(|(name, it)| is_same_host(&it.host, host) || is_same_host(name, host)));
    // Any other port in the clients' own address can be that of a proxy on the member's host.
    let is_pooler = on_host.len() == 1 && (attempt["backend"].is_string() || port == POOLER_PORT);
    let by_address = on_host.iter().find(|(_, it)| is_pooler || it.port == port).map(|(name, _)| *name);
    by_address.or_else(|| names.into_iter().find(|name| attempt["server"] == *name))
}

/// How PostgreSQL shows a `cluster_name`. It keeps 63 bytes, and replaces those that are not printable ASCII: up to 15 with a question
/// mark, and since 16 with an escape.
///
/// Source: PostgreSQL, `check_cluster_name`, 15 and 17.
fn as_cluster_name(scope: &str) -> [String; 2] {
    let cleaned = |replaced: fn(u8) -> String| {
        let shown = |byte: u8| if (32..127).contains(&byte) { char::from(byte).to_string() } else { replaced(byte) };
        scope.bytes().take(63).map(shown).collect()
    };
    [cleaned(|_| "?".to_owned()), cleaned(|byte| format!("\\x{byte:02x}"))]
}
