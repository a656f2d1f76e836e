//! What an answer rests on: the inputs that were understood, those that were not, and the layers of the system that they show.

mod withdrawal;

use std::collections::BTreeSet;

use patrolint_formats::forms::content::ViewKind;
use patrolint_formats::forms::problem::{DocumentError, Problem};
use patrolint_model::probe::ProbeLayer;
use patrolint_model::unknown::{About, Unknown, UnknownKind};
use patrolint_model::version::PatroniVersion;

pub use crate::coverage::withdrawal::Withdrawal;
use crate::premises::Premise;
use crate::snapshot::Incomplete;
use crate::snapshot::input_assumptions::InputAssumption;
use crate::snapshot::node::Given;
use crate::snapshot::{ClusterSnapshot, ReadFrom, RestAnswer, Snapshot};
use crate::unknown_release;

/// What was checked, and what was not. An answer with a gap is never an all-clear.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Coverage {
    /// The number of files, and parts of files, that are used.
    pub inputs_used: usize,
    /// The number of those that do not matter: files of other programs, and copies.
    pub inputs_ignored: usize,
    /// The inputs that matter and were not understood, or only in part. Only a [`Withdrawal`] removes one.
    gaps: Vec<Unknown>,
    /// Every layer, with how much of it the inputs show.
    pub layers: Vec<LayerCoverage>,
    /// Whether the DCS has a server that neither told its health nor was seen to be down.
    pub lacks_dcs_health: bool,
    /// Whether a diagnosis has read lines of PostgreSQL. They do not count for its layer.
    pub has_postgres_log: bool,
    /// What was taken for granted to complete the input.
    pub assumptions: Vec<InputAssumption>,
    /// Code and slug of each rule that was evaluated on a probe and found nothing.
    pub passed: Vec<(String, String)>,
    /// The probes and their rules that gave no result. They take the verdict away only with `--strict`.
    pub skipped: Vec<Unknown>,
    /// Whether the present was observed, so that what the logs leave open has no bearing.
    is_of_present: bool,
}

/// A part of the system that can make a cluster fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantNames)]
#[strum(serialize_all = "snake_case")]
pub enum Layer {
    /// The nodes' own configuration of Patroni.
    Configuration,
    /// The state of the cluster in the DCS, from a dump or from what a member or patronictl shows of it.
    Dcs,
    /// The members' answers to `GET /patroni`.
    RestApi,
    /// The running PostgreSQL servers.
    Postgresql,
    /// Disks, memory and services of the machines.
    Hosts,
    /// Load balancers, connection poolers and virtual addresses.
    ClientPath,
}

/// How much of a layer the inputs show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LayerCoverage {
    /// Which layer.
    pub layer: Layer,
    /// How many nodes were checked; for the DCS, how many clusters.
    pub checked: usize,
    /// How many are known to exist.
    pub known: usize,
}

impl Coverage {
    /// The inputs that matter and were not understood, or only in part.
    pub fn gaps(&self) -> &[Unknown] {
        &self.gaps
    }

    /// Whether everything that matters was understood.
    pub fn is_complete(&self) -> bool {
        self.gaps.is_empty()
    }

    /// The coverage of an answer that rests on these inputs and premises.
    pub fn of(snapshot: &Snapshot, premises: &[Premise]) -> Self {
        let clusters = || snapshot.clusters.iter();
        let mut gaps: Vec<Unknown> = snapshot.problems.iter().map(gap_of_problem).collect();
        gaps.extend(clusters().filter_map(gap_of_dcs));
        gaps.extend(clusters().filter_map(gap_of_silence));
        let failed = BTreeSet::from_iter(gaps[..snapshot.problems.len()].iter().map(|it| it.subject.to_string()));
        let is_of_present = !snapshot.clusters.is_empty() && clusters().all(|it| it.is_present_observed);
        let others = clusters().flat_map(|cluster| &cluster.gaps).chain(&snapshot.gaps);
        let others =
            others.filter(|it| !(is_of_present && it.is_of_past() || failed.contains(&it.subject.to_string())));
        gaps.extend(others.cloned());
        let given = Given { patroni: snapshot.given_release, ..Given::default() };
        gaps.extend(unknown_release::of_unknown_files(snapshot, given));
        for cluster in clusters() {
            gaps.extend(unknown_release::of_unknown_parts(snapshot, cluster, given));
            gaps.extend(premises.iter().flat_map(|premise| cluster.unknowns_about(premise, given)));
        }
        let incomplete = clusters().flat_map(|cluster| &cluster.probes.incomplete);
        gaps.extend(incomplete.map(|probe| Unknown::new(&probe.file, UnknownKind::Broken, &probe.reason)));
        gaps.extend(clusters().flat_map(|cluster| cluster.probes.tools_of("unread")).map(|facts| {
            let text = |field: &str| facts[field].as_str().unwrap_or("unknown");
            let host = facts["host_of"].as_str().map(|member| About::Host(member.to_owned()));
            Unknown::new(host.unwrap_or_else(|| text("what").into()), UnknownKind::NotChecked, text("reason"))
        }));
        let probed = |layer| clusters().map(|cluster| cluster.probes.count_whole(layer)).sum();
        let members: usize = clusters().map(|cluster| cluster.member_names().len()).sum();
        let answers = clusters().flat_map(|cluster| cluster.rest.values());
        let answered = answers.filter(|answer| matches!(answer, RestAnswer::Answered { .. })).count();
        let stores = clusters().filter_map(|cluster| cluster.dcs.as_ref());
        let with_state = stores.filter(|dcs| dcs.settles_state() && !dcs.lacks_leader_object());
        let parsed = snapshot.configurations.iter().filter(|file| file.document.is_some());
        let nodes: BTreeSet<_> = parsed.map(|file| (file.source, &file.node)).collect();
        let has_client_path = |cluster: &&ClusterSnapshot| {
            let mut files =
                ["haproxy", "pgbouncer", "vip_manager"].into_iter().flat_map(|kind| cluster.probes.tools_of(kind));
            cluster.client_path().any(|(_, is_compared)| is_compared) && !files.any(|facts| facts["is_partial"] == true)
        };
        let layer = |layer, checked: usize, known: usize| LayerCoverage { layer, checked, known: known.max(checked) };
        let layers = vec![
            layer(Layer::Configuration, nodes.len(), members),
            layer(Layer::Dcs, with_state.count(), snapshot.clusters.len()),
            layer(Layer::RestApi, answered, members),
            layer(Layer::Postgresql, probed(ProbeLayer::Sql), members),
            layer(Layer::Hosts, probed(ProbeLayer::Host), members),
            layer(Layer::ClientPath, clusters().filter(has_client_path).count(), snapshot.clusters.len()),
        ];
        let mut servers = clusters().filter_map(|cluster| cluster.dcs.as_ref()).flat_map(|dcs| &dcs.servers);
        let lacks_dcs_health = servers.any(|server| server.not_checked.is_some() && server.error.is_none());
        let mut assumptions = InputAssumption::of_snapshot(snapshot);
        assumptions.extend(snapshot.settings_notes.iter().cloned().map(InputAssumption::SettingsVersion));
        assumptions.extend(InputAssumption::of_unseen_files(snapshot));
        let can_be_clear = gaps.is_empty() && !clusters().flat_map(|it| &it.logged).any(|it| it.is_error);
        assumptions.extend(InputAssumption::of_unknown_releases(snapshot));
        assumptions.extend(snapshot.skipped_lines.clone().filter(|_| can_be_clear));
        Self {
            inputs_used: snapshot.read.len(),
            inputs_ignored: snapshot.skipped.len(),
            gaps,
            layers,
            lacks_dcs_health,
            has_postgres_log: false,
            assumptions,
            passed: Vec::new(),
            skipped: Vec::new(),
            is_of_present,
        }
    }

    /// Adds what predictions on the only cluster take for granted, beyond what rules do.
    pub fn cover_predictions(&mut self, snapshot: &Snapshot) {
        if let [cluster] = snapshot.clusters.as_slice() {
            self.assumptions.retain(|it| {
                matches!(
                    it,
                    InputAssumption::HarmlessLines { .. }
                        | InputAssumption::HarmlessFiles { .. }
                        | InputAssumption::UnknownRelease(_)
                        | InputAssumption::SettingsVersion(_)
                )
            });
            let others = InputAssumption::of_predictions(cluster).into_iter().chain(InputAssumption::of_logs(snapshot));
            self.assumptions.splice(..0, others);
        }
    }

    /// A diagnosis tries every setting that the input lacks. It rests on the table only if it explains a refusal from it.
    pub fn cover_diagnosis(&mut self, snapshot: &Snapshot, explains_refusal: bool) {
        self.cover_predictions(snapshot);
        let has_defaults = self.assumptions.contains(&InputAssumption::DefaultSettings);
        self.assumptions.retain(|assumption| match assumption {
            InputAssumption::UnknownMajor(_) | InputAssumption::SettingsVersion(_) => true,
            // A diagnosis names skipped lines in its account of the logs.
            InputAssumption::DefaultSettings | InputAssumption::HarmlessLines { .. } => false,
            InputAssumption::SteadyQuorum(_) => explains_refusal && !has_defaults,
            InputAssumption::Releases(_) => explains_refusal,
            InputAssumption::OneCluster(_)
            | InputAssumption::HarmlessFiles { .. }
            | InputAssumption::UnknownRelease(_) => true,
        });
    }

    /// Adds the releases that an answer rests on, as far as patrolint does not know them.
    pub fn add_releases(&mut self, releases: impl IntoIterator<Item = PatroniVersion>) {
        for release in releases.into_iter().filter(|release| !release.is_known()) {
            if !self.assumptions.contains(&InputAssumption::UnknownRelease(release)) {
                self.assumptions.push(InputAssumption::UnknownRelease(release));
            }
        }
    }

    /// Adds the unknowns that bear on the answer, and that it does not have yet.
    pub fn add_gaps(&mut self, gaps: impl IntoIterator<Item = Unknown>) {
        let key = |it: &Unknown| (it.subject.to_string(), it.reason.clone());
        let known = BTreeSet::from_iter(self.gaps.iter().map(key));
        let bears = |it: &Unknown| !(self.is_of_present && it.is_of_past());
        self.gaps.extend(gaps.into_iter().filter(|it| bears(it) && !known.contains(&key(it))));
    }

    /// For `--strict`: lets what was skipped take the verdict away. The rules are named only if every server was read.
    pub fn insist(&mut self, cluster: &ClusterSnapshot) {
        let unread = Vec::from_iter(cluster.unread_probes().into_iter().chain(cluster.unprobed_members()));
        self.add_gaps(if unread.is_empty() { self.skipped.clone() } else { unread });
    }

    /// Whether there is a gap of this kind.
    pub fn has(&self, kind: UnknownKind) -> bool {
        self.gaps.iter().any(|gap| gap.kind == kind)
    }
}

impl Layer {
    /// Its name in JSON and in metrics.
    pub fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }
}

fn gap_of_problem(error: &DocumentError) -> Unknown {
    let kind = match error.problem {
        Problem::NotEvaluated(_) | Problem::NotRendered(_) | Problem::Withheld(_) => UnknownKind::NotEvaluated,
        Problem::CutShort(_) => UnknownKind::CutShort,
        Problem::Unexplained(_) => UnknownKind::Unexplained,
        _ if error.is_bound() => UnknownKind::LimitReached,
        _ => UnknownKind::Broken,
    };
    Unknown::new(&error.name, kind, error.problem.to_string())
}

/// The gap if members were asked and none answered. Their keys outlive them by up to `ttl`.
fn gap_of_silence(cluster: &ClusterSnapshot) -> Option<Unknown> {
    let is_silent = |answer: &RestAnswer| matches!(answer, RestAnswer::Unreachable { .. });
    let is_gap = !cluster.rest.is_empty() && cluster.rest.values().all(is_silent) && cluster.assumed.is_empty();
    let has_all = cluster.member_names().into_iter().all(|name| cluster.rest.contains_key(name));
    (is_gap && has_all).then(|| {
        Unknown::new(format!("the members of {}", cluster.name()), UnknownKind::NoAnswer, "none of them answered")
    })
}

/// The gap if the DCS did not answer, or if its dump is incomplete.
fn gap_of_dcs(cluster: &ClusterSnapshot) -> Option<Unknown> {
    let input = || format!("the DCS of {}", cluster.name());
    let is_supposed = cluster.assumed.iter().any(|assumed| assumed.stops_dcs());
    if let Some(reason) = cluster.dcs_unreachable.as_ref().filter(|_| !is_supposed) {
        return Some(Unknown::new(input(), UnknownKind::NoAnswer, format!("it could not be read ({})", reason.trim())));
    }
    // A log never lists all keys, and the answers name each fact that it lacks.
    let dcs = cluster.dcs.as_ref().filter(|dcs| !dcs.read_from.contains(&ReadFrom::View(ViewKind::Log)))?;
    // Who passes `/config` alone wants the configuration checked, and the layers show that the state was not.
    let reason =
        dcs.incomplete.as_ref().filter(|reason| **reason != Incomplete::OneKey || !dcs.keys.contains_key("config"))?;
    Some(Unknown::new(input(), UnknownKind::CutShort, format!("the dump is incomplete ({reason})")))
}
