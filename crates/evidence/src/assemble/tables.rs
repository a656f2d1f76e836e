//! What tables and other programs show of a cluster: members, standbys, servers, releases and times.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::dcs_server::DcsServer;
use patrolint_formats::forms::content::{ReleasesOf, Standby, ViewKind};
use patrolint_model::bounds::MAX_OBSERVATIONS;
use patrolint_model::disclosure;
use patrolint_model::disclosure::Origin;
use patrolint_model::typed_time::recorded_seconds;
use patrolint_model::unknown::{Unknown, UnknownKind};

use crate::assemble::{Assembly, DEFAULT_NAMESPACE, conflicts, server_merge};
use crate::snapshot::inferred_releases::mentioned_releases;
use crate::snapshot::member_list::MemberList;
use crate::snapshot::views;
use crate::snapshot::{ClusterSnapshot, Dcs, Extent, ReadFrom, Snapshot};

impl Assembly {
    pub(super) fn add_views(&mut self) {
        for (file, view) in std::mem::take(&mut self.views) {
            let mut clusters = match &view.scope {
                Some(scope) => self.of_scope(scope, &file),
                None => self.nearest(&file),
            };
            if view.group.is_some() {
                clusters.retain(|index| self.snapshot.clusters[*index].group == view.group);
            }
            if view.kind == ViewKind::Cluster && !self.unreachable.is_empty() && view.member_names().next().is_none() {
                self.skip(file, "it lists no member, because the DCS could not be read");
                continue;
            }
            // A member of Citus shows its own group without the number.
            if let Some(cluster) = view.member_names().find_map(|name| self.with_member(&clusters, name)) {
                clusters = vec![cluster];
            }
            if self.snapshot.clusters.is_empty() && view.kind != ViewKind::History {
                clusters = vec![self.add_cluster((DEFAULT_NAMESPACE.to_owned(), String::new(), None), None)];
                self.place(&file, clusters[0]);
            }
            let is_configuration = view.kind == ViewKind::Config;
            let cluster = match clusters.as_slice() {
                [cluster] => Some(*cluster),
                _ if is_configuration => None,
                _ if view.kind == ViewKind::History => {
                    self.skip(file, "it does not name its cluster");
                    continue;
                }
                _ => {
                    self.cannot_place(file);
                    continue;
                }
            };
            let source = self.snapshot.sources.add(file.as_str(), view.body.text.as_str());
            let mut tree = view.body.tree;
            tree.rebase(source);
            let origin = if view.kind == ViewKind::Config { Origin::Dynamic } else { Origin::Patroni };
            self.snapshot.sources.show(source, disclosure::show(&view.body.text, Some(&mut tree), origin));
            let shown = views::keys(view.kind, source, &tree, &view.body.text);
            let known = cluster.map(|cluster| &mut self.snapshot.clusters[cluster]);
            let differs = |dcs: &Dcs| dcs.keys.get("config").is_some_and(|key| key.json.as_deref() != Some(&tree));
            let is_draft = match &known {
                None => true,
                Some(cluster) => is_configuration && cluster.dcs.as_ref().is_some_and(differs),
            };
            let of_views = || Dcs { extent: Extent::Only(BTreeSet::new()), ..Dcs::default() };
            if is_draft {
                let mut dcs = of_views();
                dcs.take_view(view.kind, shown);
                let (namespace, scope) =
                    known.map(|cluster| (cluster.namespace.clone(), cluster.scope.clone())).unwrap_or_default();
                self.snapshot.drafts.push(ClusterSnapshot {
                    namespace,
                    scope,
                    dcs: Some(dcs),
                    ..ClusterSnapshot::default()
                });
                continue;
            }
            let Some(known) = known else { continue };
            let dcs = known.dcs.get_or_insert_with(of_views);
            // The answers in a capture are of one moment, and its dump is the more direct source.
            let is_undated = view.kind == ViewKind::List || view.kind == ViewKind::Cluster && self.captures.is_empty();
            if is_undated && let Some(failure) = conflicts::hidden_failure(&dcs.keys, &shown.keys) {
                let reason = format!("it shows {failure}, unlike another input; pass only the newer one");
                known.gaps.push(Unknown::new(file, UnknownKind::Conflict, reason));
                continue;
            }
            let reason = match dcs.read_from.contains(&ReadFrom::View(view.kind)) {
                true => Some("another member shows the same"),
                false => (!dcs.take_view(view.kind, shown)).then_some("the dump of the DCS shows the same"),
            };
            if reason.is_none() && matches!(view.kind, ViewKind::List | ViewKind::Cluster) {
                let (name, line) = self.snapshot.sources.file_of(&file);
                known.member_list.get_or_insert_with(|| MemberList::of(&tree, (name.to_owned(), line)));
            }
            match (reason, cluster) {
                (Some(reason), _) => self.skip(file, reason),
                (None, Some(cluster)) => self.place(&file, cluster),
                (None, None) => {}
            }
        }
    }

    /// Adds what PostgreSQL shows of standbys: on the primary of all, on a standby of itself.
    pub(super) fn add_standbys(&mut self) {
        let mut by_cluster: BTreeMap<Option<usize>, (Vec<String>, Vec<Standby>)> = BTreeMap::new();
        for (file, standbys) in std::mem::take(&mut self.standbys) {
            let cluster = Some(self.nearest(&file)).filter(|nearest| nearest.len() == 1).map(|nearest| nearest[0]);
            // The list of a replica is empty, too, so only the name of the file shows that the leader has lost its standbys.
            let is_of_leader = |index: usize| {
                self.member_by_file(&[index], &file)
                    .is_some_and(|it| self.snapshot.clusters[index].leader() == Some(&it))
            };
            if standbys.is_empty() && !cluster.is_some_and(is_of_leader) {
                self.skip(file, "it is a result without rows");
                continue;
            }
            let (files, all) = by_cluster.entry(cluster).or_default();
            files.push(file);
            all.extend(standbys);
        }
        for (cluster, (files, standbys)) in by_cluster {
            if let Some(known) = cluster.map(|index| &mut self.snapshot.clusters[index])
                && let Some(member) = conflicts::missing_standby(known, &standbys)
            {
                let reason =
                    format!("it does not show {member} as streaming, unlike another input; pass only the newer one");
                known.gaps.push(Unknown::new(files.join(", "), UnknownKind::Conflict, reason));
            } else if !cluster.is_some_and(|cluster| self.snapshot.clusters[cluster].take_standbys(&standbys)) {
                for file in files {
                    self.skip(file, "it does not list every replica of a cluster whose positions are open");
                }
            }
        }
    }

    pub(super) fn add_observations(&mut self) {
        for (file, observations) in std::mem::take(&mut self.observations) {
            let known = self.snapshot.clusters.len();
            let cluster = match self.nearest(&file).as_slice() {
                [] => self.add_cluster((DEFAULT_NAMESPACE.to_owned(), String::new(), None), None),
                [only] => *only,
                _ => {
                    self.cannot_place(file);
                    continue;
                }
            };
            let Snapshot { clusters, sources, .. } = &mut self.snapshot;
            let (mut is_used, mut left_out) = (false, 0);
            for observation in observations {
                match clusters[cluster].sightings.len() < MAX_OBSERVATIONS {
                    true => is_used |= clusters[cluster].observe(&file, observation, sources),
                    false => left_out += 1,
                }
            }
            if 0 < left_out {
                self.exceeds(
                    &file,
                    format!(
                        "the last {left_out} rows and answers are not used: {MAX_OBSERVATIONS} are kept for a cluster"
                    ),
                );
            } else if !is_used {
                self.snapshot.clusters.truncate(known);
                self.scopes.values_mut().for_each(|clusters| clusters.retain(|cluster| *cluster < known));
                self.skip(file, "it adds nothing to what is known of a member");
            }
        }
    }

    fn add_servers(&mut self) {
        let mut by_cluster: BTreeMap<usize, Vec<Vec<DcsServer>>> = BTreeMap::new();
        // A fault of the DCS is reported even if no input shows keys. A capture without keys has its own report of the outage.
        let mut servers = self.servers.iter().flat_map(|(_, servers)| servers);
        // That report cannot tell an outage from a blocked path, but a server that answers and names its own fault can.
        let states_fault = |server: &DcsServer| server.error.is_some() && server.version.is_some();
        let must_report =
            if self.unreachable.is_empty() { servers.any(server_merge::has_fault) } else { servers.any(states_fault) };
        if must_report && self.snapshot.clusters.is_empty() {
            self.add_cluster((DEFAULT_NAMESPACE.to_owned(), String::new(), None), None);
        }
        for (file, servers) in std::mem::take(&mut self.servers) {
            if self.is_out_of_reach(&file, &servers) {
                continue;
            }
            for cluster in self.nearest(&file) {
                by_cluster.entry(cluster).or_default().push(servers.clone());
            }
        }
        for (cluster, files) in by_cluster {
            let servers = server_merge::merge(files);
            let dcs = &mut self.snapshot.clusters[cluster].dcs;
            if must_report && servers.iter().any(server_merge::has_fault) {
                dcs.get_or_insert_with(|| Dcs { extent: Extent::Only(BTreeSet::new()), ..Dcs::default() });
            }
            if let Some(dcs) = dcs {
                dcs.servers = servers;
            }
        }
    }

    /// Whether these are the servers in a capture that got neither keys nor a word from any of them. A firewall has the same effect as
    /// an outage, so only the members can show one.
    fn is_out_of_reach(&self, file: &str, servers: &[DcsServer]) -> bool {
        let is_beside =
            |(other, _): &(String, String)| other.strip_suffix("UNREACHABLE.txt") == file.strip_suffix("servers.json");
        file.ends_with("servers.json")
            && self.unreachable.iter().any(is_beside)
            && servers.iter().all(|server| server.error.is_some() && server.version.is_none())
    }

    /// Notes for which clusters a command could not read the DCS.
    pub(super) fn mark_unreachable(&mut self) {
        for (file, reason) in self.unreachable.clone() {
            for cluster in self.nearest(&file) {
                let is_dump = |dcs: &Dcs| dcs.read_from.contains(&ReadFrom::Dump);
                if !self.snapshot.clusters[cluster].dcs.as_ref().is_some_and(is_dump) {
                    self.snapshot.clusters[cluster].dcs_unreachable.get_or_insert_with(|| reason.clone());
                }
            }
        }
    }

    pub(super) fn add_servers_and_versions(&mut self) {
        self.add_servers();
        for (file, version, releases) in std::mem::take(&mut self.patronictl_versions) {
            for cluster in self.nearest(&file) {
                self.snapshot.clusters[cluster].patronictl_version.get_or_insert_with(|| version.clone());
                for (member, releases) in &releases {
                    self.snapshot.clusters[cluster].releases.entry(member.clone()).or_insert_with(|| releases.clone());
                }
            }
        }
        for (file, ReleasesOf { scope, members }) in std::mem::take(&mut self.releases) {
            let clusters = scope.map_or_else(|| self.nearest(&file), |scope| self.of_scope(&scope, &file));
            for (cluster, (member, releases)) in clusters.iter().flat_map(|it| members.iter().map(move |of| (*it, of)))
            {
                self.snapshot.clusters[cluster].releases.entry(member.clone()).or_insert_with(|| releases.clone());
            }
        }
        self.mark_unreachable();
        // Patroni can neither take nor renew the leader key there, so these keys are no state to predict from.
        for cluster in
            self.snapshot.clusters.iter_mut().filter(|it| it.dcs.as_ref().is_some_and(|dcs| dcs.is_unconfirmed))
        {
            cluster.dcs_unreachable.get_or_insert_with(|| "no majority of its servers confirmed the keys".to_owned());
        }
    }

    /// A sentence does not say which cluster it is about, so it counts only if there is no other one.
    pub(super) fn infer_releases(&mut self) {
        let Snapshot { clusters, mentioned_releases: mentioned, .. } = &mut self.snapshot;
        if clusters.len() < 2 {
            *mentioned = mentioned_releases(&self.mentions);
        }
        clusters.iter_mut().for_each(|cluster| cluster.infer_releases(mentioned));
    }

    /// When each cluster was read: from the description of the capture, else when a member last saw the DCS or as the
    /// keys' times of expiry show, whatever is later.
    pub(super) fn add_times(&mut self) {
        for (file, capture) in std::mem::take(&mut self.captures) {
            let Some(started) = capture.started.as_deref().and_then(recorded_seconds) else {
                continue;
            };
            for cluster in self.of_scope(&capture.scope, &file) {
                self.snapshot.clusters[cluster].taken_at.get_or_insert(started);
                self.snapshot.clusters[cluster].is_read_at_once = true;
                self.snapshot.clusters[cluster].is_read_through_members |= capture.is_read_through_members;
            }
        }
        for (index, cluster) in self.snapshot.clusters.iter_mut().enumerate() {
            let read_at = self.read_at.get(&index).copied();
            let latest = cluster.last_seen().into_iter().chain(read_at).reduce(f64::max).or(cluster.probes.read_at());
            cluster.taken_at = cluster.taken_at.or(latest);
        }
    }
}
