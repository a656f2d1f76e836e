//! A loaded input with its rules, and the questions that need nothing else: findings, predictions and the quorum.

mod sites;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock, OnceLock};

use miette::Diagnostic;
use thiserror::Error;

use patrolint_decision::prediction::trace::Trace;
use patrolint_decision::prediction::{Prediction, Question};
use patrolint_decision::quorum::QuorumReport;
use patrolint_decision::simulation::{MAXIMUM_NODES, Simulation, Unfit};
use patrolint_decision::{prediction, quorum};
use patrolint_evidence::assumed::Assumed;
use patrolint_evidence::coverage::Coverage;
use patrolint_evidence::node_configuration::nodes;
use patrolint_evidence::overview::Overview;
use patrolint_evidence::premises::Premise;
use patrolint_evidence::procedure_facts::postgres_versions;
use patrolint_evidence::snapshot::input_assumptions::InputAssumption;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::overlay::OverlayError;
use patrolint_evidence::snapshot::{ClusterSnapshot, Snapshot};
use patrolint_evidence::upkeep::Upkeep;
use patrolint_evidence::world::World;
use patrolint_formats::input::files::InputError;
use patrolint_formats::input::{RawFile, files};
use patrolint_logs::material::Material;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::postgresql::server::Server;
use patrolint_model::problem::VoidedGuarantee;
use patrolint_model::source_map::one_line;
use patrolint_model::syntax::shell::quoted;

use crate::pages::registry::Registry;
use crate::settings::Settings;
use crate::{check, configuration, findings};

/// Makes a simulation of a cluster.
type SimulationStart = fn(&World, &BTreeMap<String, Upkeep>, u64) -> Result<Simulation, Unfit>;

/// A file to look at: a configuration, a dump of the DCS, an answer of the REST API, a table, an archive's member.
///
/// What it is shows in its content; its name appears in every place that an answer points at.
#[derive(Clone, Debug)]
pub struct File(#[doc(hidden)] pub RawFile);

impl File {
    /// Reads files, directories with everything below them, archives, and standard input (`-`). What cannot be read is
    /// among the answers' problems.
    ///
    /// # Errors
    ///
    /// The caller's: there is more than is read in one run, or `-` is given twice.
    pub fn read(paths: &[String]) -> Result<Vec<Self>, InputError> {
        Ok(files::read(paths)?.into_iter().map(Self).collect())
    }

    /// A file of this name with this content.
    pub fn new(name: impl Into<String>, content: impl Into<Vec<u8>>) -> Self {
        Self(RawFile { name: name.into(), bytes: content.into(), named: true, unread: None })
    }
}

/// What to look at, and as what.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The cluster to look at, if the files hold several.
    pub scope: Option<String>,
    /// The Citus group to look at, if the files hold several.
    pub group: Option<u32>,
    /// Facts that outrank those of the files.
    pub given: Given,
}

/// Why there is no answer.
#[derive(Clone, Debug, PartialEq, Eq, Error, Diagnostic)]
#[non_exhaustive]
pub enum AnalysisError {
    /// Nothing in the files is of Patroni.
    #[error("no Patroni configuration, DCS dump or REST response found")]
    Nothing {
        /// What the files are instead, or what is expected.
        #[help]
        help: String,
    },
    /// The files hold no such cluster, group or node.
    #[error("no {what} {asked} in the input")]
    Unknown {
        /// What there is none of: `cluster`, `Citus group`, `member`.
        what: &'static str,
        /// The name that was asked for.
        asked: String,
        /// The names that there are, the most alike first.
        known: Vec<String>,
        /// The first of them, in a sentence.
        #[help]
        help: String,
    },
    /// The cluster has the name of the one in a plan, but is another one, such as a clone.
    #[error("this is not the cluster {scope} that the plan was made for: {difference}")]
    #[diagnostic(help("select the planned cluster, or make a new plan for this one"))]
    OtherCluster {
        /// The name of both.
        scope: String,
        /// A fact in which they differ, in words.
        difference: String,
    },
    /// The question is about a cluster, and the files hold none.
    #[error("the state of the cluster is needed, but the input has no DCS dump or REST response")]
    #[diagnostic(help("to use files, pass a capture or the output of:\n  etcdctl get --prefix /service/ -w json"))]
    NoCluster,
    /// The question is about one cluster, and the files hold several.
    #[error("the input contains {} clusters", .scopes.len())]
    SeveralClusters {
        /// Their scopes, with the Citus group where there is one.
        scopes: Vec<String>,
        /// By what to select one.
        by: Selector,
        /// The same in a sentence.
        #[help]
        help: String,
    },
    /// The quorum is stored in the DCS, of which there is no key.
    #[error("the state of cluster {scope} is needed, but the input has none of its member keys")]
    NoKeys {
        /// The cluster.
        scope: String,
        /// How to get them.
        #[help]
        help: String,
    },
    /// The files lack a fact without which this question has no answer.
    #[error("undetermined, because the input lacks: {fact}")]
    Undetermined {
        /// The fact, in words.
        fact: String,
        /// How to get it.
        #[help]
        help: String,
    },
    /// Patroni fails on the keys of this cluster.
    #[error("cluster {scope}: Patroni itself cannot load these keys: {raised}")]
    Unloadable {
        /// The cluster.
        scope: String,
        /// The exception.
        raised: String,
    },
    /// The cluster is too large to be simulated.
    #[error("a simulation is limited to {MAXIMUM_NODES} members and a few thousand settings in /config")]
    TooLarge,
    /// A second input, or an assumed setting, cannot be laid over the first input.
    #[error("{reason}")]
    Overlay {
        /// Why.
        reason: String,
        /// What to do.
        #[help]
        help: Option<String>,
    },
    /// An argument cannot be read.
    #[error("cannot read {argument}: {reason}")]
    Invalid {
        /// The argument.
        argument: String,
        /// What is expected instead.
        reason: String,
    },
}

impl AnalysisError {
    #[doc(hidden)]
    pub fn overlay(error: impl Into<OverlayError>) -> Self {
        let error = error.into();
        Self::Overlay { reason: error.to_string(), help: error.help().map(|help| help.to_string()) }
    }

    #[doc(hidden)]
    pub fn no_keys(cluster: &ClusterSnapshot) -> Self {
        const LEAD: &str = "to use files, pass a capture or the output of:\n  ";
        let scope = cluster.name().to_owned();
        if cluster.is_dcs_empty() {
            let help = "the DCS answers, but has no keys of this cluster; patrolint status says what to do".to_owned();
            return Self::NoKeys { help, scope };
        }
        if cluster.dcs.as_ref().is_some_and(|dcs| dcs.kind == patrolint_formats::dump::DcsKind::Kubernetes) {
            let help = format!("{LEAD}kubectl -n {} get endpoints,configmaps,pods -o json", quoted(&cluster.namespace));
            return Self::NoKeys { help, scope };
        }
        let prefix = quoted(&format!("/{}/{scope}/", cluster.namespace));
        Self::NoKeys { help: format!("{LEAD}etcdctl get --prefix {prefix} -w json"), scope }
    }

    /// Refuses the name of a member that the cluster does not have.
    #[doc(hidden)]
    pub fn need_member(cluster: &ClusterSnapshot, name: &str) -> Result<(), Self> {
        let known = cluster.member_names();
        match known.contains(name) {
            true => Ok(()),
            false => Err(Self::unknown("member", name, known.into_iter().map(str::to_owned))),
        }
    }

    /// There is nothing of this name, but there is `known`.
    #[doc(hidden)]
    pub fn unknown(what: &'static str, asked: &str, known: impl Iterator<Item = String>) -> Self {
        /// So many names are in the sentence.
        const MAXIMUM_LISTED: usize = 10;
        let asked = one_line(asked);
        let mut known: Vec<String> = known.map(|name| one_line(&name).into_owned()).collect();
        known.sort_by_cached_key(|name| strsim::damerau_levenshtein(&name.to_lowercase(), &asked.to_lowercase()));
        let listed = known[..known.len().min(MAXIMUM_LISTED)].join(", ");
        let help = match known.len().saturating_sub(MAXIMUM_LISTED) {
            0 if known.is_empty() => "it contains none".to_owned(),
            0 => format!("it contains {listed}"),
            more => format!("it contains {listed} and {more} more"),
        };
        Self::Unknown { what, asked: asked.into_owned(), known, help }
    }
}

/// What tells clusters apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantNames)]
#[strum(serialize_all = "lowercase")]
#[non_exhaustive]
pub enum Selector {
    /// [`Options::scope`]
    Scope,
    /// [`Options::group`]
    Group,
}

impl Selector {
    /// Its name, also that of the option of the program.
    pub fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }
}

/// A loaded input, with what its answers share. `patrolint::Analysis` is its public face, and documents the errors.
pub struct Analysis {
    /// What was put together from the files. It never changes, so the fields below that are derived from it cannot go stale.
    snapshot: Snapshot,
    /// The facts that the user has given, which outrank those of the files.
    pub given: Given,
    /// The rules, once one is needed.
    registry: OnceLock<Arc<Registry>>,
    /// The only cluster as decisions see it, once a question needed it.
    world: OnceLock<World>,
    /// What the user decided about rules and findings.
    pub settings: Settings,
    /// The codes of the rules whose findings the user accepts, so that they block nothing.
    pub accepted: Vec<String>,
    /// Whether a safe plan needs to know which further failures each step tolerates.
    pub needs_margins: bool,
    /// The guarantees that findings void, once a question needed them.
    voided: OnceLock<Vec<VoidedGuarantee>>,
    /// The only cluster with those guarantees, if there are any.
    judged_cluster: OnceLock<ClusterSnapshot>,
}

/// What a snapshot is judged by.
#[derive(Clone)]
pub struct Criteria {
    /// See [`Analysis::given`].
    pub given: Given,
    /// The rules.
    pub registry: Arc<Registry>,
    settings: Settings,
    accepted: Vec<String>,
}

impl Criteria {
    /// The findings in a snapshot that is still being loaded.
    pub fn check<'a>(&'a self, snapshot: &'a Snapshot) -> check::Report<'a> {
        check::judged(snapshot, &self.registry, self.given, &self.settings)
    }

    /// The analysis of a snapshot that is complete.
    pub fn analyse(self, snapshot: Snapshot) -> Analysis {
        let Self { given, registry, settings, accepted } = self;
        Analysis::new(snapshot, given).with_rules(registry).with_settings(settings).accepting(accepted)
    }
}

impl Analysis {
    /// Lets facts hold that the files leave open, or show otherwise.
    pub fn assuming(mut self, facts: &[Assumed]) -> Result<Self, AnalysisError> {
        assume(&mut self.snapshot, facts)?;
        Ok(Self { world: OnceLock::new(), voided: OnceLock::new(), judged_cluster: OnceLock::new(), ..self })
    }

    /// An analysis that has not looked at the logs yet.
    pub fn new(snapshot: Snapshot, given: Given) -> Self {
        Self {
            snapshot,
            given,
            registry: OnceLock::new(),
            world: OnceLock::new(),
            settings: Settings::default(),
            accepted: Vec::new(),
            needs_margins: true,
            voided: OnceLock::new(),
            judged_cluster: OnceLock::new(),
        }
    }

    /// Ends this analysis, so that a last stage of loading can add to its snapshot.
    pub fn into_parts(self) -> (Snapshot, Criteria) {
        let registry = Arc::clone(self.shared_registry());
        let Self { snapshot, given, settings, accepted, .. } = self;
        (snapshot, Criteria { given, registry, settings, accepted })
    }

    /// Judges by these rules.
    pub fn with_rules(self, registry: impl Into<Arc<Registry>>) -> Self {
        Self { registry: registry.into().into(), ..self }
    }

    /// Lets the findings of these rules block nothing.
    pub fn accepting(self, accepted: Vec<String>) -> Self {
        Self { accepted, ..self }
    }

    /// Without margins, a plan for many members takes a fraction of the time.
    pub fn with_margins(self, needs_margins: bool) -> Self {
        Self { needs_margins, ..self }
    }

    /// Judges by what the user decided.
    pub fn with_settings(self, settings: Settings) -> Self {
        Self { settings, ..self }
    }

    /// Judges everything by every rule: what is wrong, where, and what could not be judged for want of a fact.
    pub fn check(&self) -> check::Report<'_> {
        check::judged(&self.snapshot, self.registry(), self.given, &self.settings)
    }

    /// The guarantees that the findings void, the gravest first. Predictions, margins and plans take them into account.
    pub fn voided(&self) -> &[VoidedGuarantee] {
        self.voided.get_or_init(|| {
            let input = findings::Input { snapshot: &self.snapshot, given: self.given, settings: &self.settings };
            let mut voided = findings::voided(self.registry(), input);
            // Accepting a risk of data loss does not make it go away.
            voided.retain(|it| it.guarantee == Guarantee::NoDataLoss || !self.accepted.contains(&it.code));
            voided
        })
    }

    /// What the files show, and which of them were not understood. No answer is an all-clear unless this is complete.
    pub fn coverage(&self) -> Coverage {
        Coverage::of(&self.snapshot, &[Premise::NoIncident])
    }

    /// An assumption for each major of PostgreSQL that a member runs, and that patrolint does not know.
    pub fn unknown_majors(&self) -> impl Iterator<Item = InputAssumption> {
        let of_clusters = self.snapshot.clusters.iter();
        let versions = of_clusters.flat_map(|it| postgres_versions(&self.snapshot, it, self.given).into_values());
        let unknown = versions.filter(|it| Server::of_version(*it).has_unknown_major());
        BTreeSet::from_iter(unknown.map(|it| it.major())).into_iter().map(InputAssumption::UnknownMajor)
    }

    /// The same for several, by the rules of the first one, in less time than one after another.
    pub fn check_each(all: &[Self]) -> Vec<check::Report<'_>> {
        use crate::findings::{Input, check_each};
        let Some(registry) = all.first().map(Self::registry) else { return Vec::new() };
        let inputs: Vec<_> =
            all.iter().map(|it| Input { snapshot: &it.snapshot, given: it.given, settings: &it.settings }).collect();
        let verdicts = check_each(registry, &inputs);
        all.iter().zip(verdicts).map(|(it, verdict)| check::Report::of(&it.snapshot, registry, verdict)).collect()
    }

    /// Predicts what Patroni would do.
    pub fn predict(&self, question: &Question) -> Result<Prediction, AnalysisError> {
        let cluster = self.cluster()?;
        question.nodes().iter().try_for_each(|node| AnalysisError::need_member(cluster, node))?;
        Ok(prediction::predict(cluster, question, self.given))
    }

    /// Tells who counts for commits and for elections, and which losses the cluster survives.
    pub fn quorum(&self) -> Result<QuorumReport<'_>, AnalysisError> {
        let cluster = self.cluster()?;
        let scope = cluster.name();
        if !cluster.dcs.iter().flat_map(|dcs| dcs.keys.keys()).any(|key| key.starts_with("members/")) {
            return Err(AnalysisError::no_keys(cluster));
        }
        let world = self.world(cluster);
        let mut report = quorum::report(cluster, world)
            .map_err(|raised| AnalysisError::Unloadable { scope: scope.to_owned(), raised: raised.to_string() })?;
        // In a simulation Patroni succeeds in starting PostgreSQL, so a broken member would count as healthy.
        let has_broken_member = world.nodes.values().any(|node| node.serves_api && !node.local.running);
        if report.missing.is_empty() && 2 < world.nodes.len() && !has_broken_member {
            report.succession = self.simulation(0, &[]).ok().and_then(Simulation::succession);
        }
        Ok(report)
    }

    /// Simulates one possible course of an event or a request; the seed decides durations, and who comes first.
    pub fn trace(&self, question: &Question, seed: u64) -> Result<Trace, AnalysisError> {
        Ok(Trace::of(self.simulation(seed, &[])?, question, seed))
    }

    /// The cluster, ready to be simulated; `absent` are members of which no input need show anything.
    pub fn simulation(&self, seed: u64, absent: &[&str]) -> Result<Simulation, AnalysisError> {
        self.simulation_by(Simulation::of, seed, absent)
    }

    /// The same if every member key may have expired. `/config` stays and shows that the input is complete, unless all keys are gone.
    pub fn stopped_simulation(&self, seed: u64, absent: &[&str]) -> Result<Simulation, AnalysisError> {
        let cluster = self.cluster()?;
        let is_whole =
            cluster.is_dcs_empty() || cluster.dcs.as_ref().is_some_and(|dcs| dcs.keys.contains_key("config"));
        self.simulation_by(if is_whole { Simulation::of_stopped } else { Simulation::of }, seed, absent)
    }

    /// `cluster` is the result of [`Analysis::cluster`].
    pub fn world(&self, cluster: &ClusterSnapshot) -> &World {
        self.world.get_or_init(|| World::collect(cluster, self.given))
    }

    /// Whether a simulation has found a member key or an answer of a member.
    pub fn has_members(&self) -> bool {
        self.world.get().is_some_and(|world| !world.nodes.is_empty())
    }

    /// The cluster, made ready for a simulation by `start`. `absent` are members of which no input need show anything.
    pub fn simulation_by(
        &self,
        start: SimulationStart,
        seed: u64,
        absent: &[&str],
    ) -> Result<Simulation, AnalysisError> {
        let cluster = self.cluster()?;
        let world = self.world(cluster);
        let mut upkeep = Upkeep::of_members(cluster, &self.snapshot.configurations);
        absent.iter().for_each(|name| _ = upkeep.entry((*name).to_owned()).or_default());
        start(world, &upkeep, seed).map_err(|unfit| match unfit {
            Unfit::NoMembers => AnalysisError::no_keys(cluster),
            Unfit::TooLarge => AnalysisError::TooLarge,
            Unfit::Unloadable(raised) => {
                AnalysisError::Unloadable { scope: cluster.name().to_owned(), raised: raised.to_string() }
            }
        })
    }

    /// Shows the configuration that each node's Patroni uses, and where each value comes from.
    pub fn show(&self) -> configuration::Report<'_> {
        configuration::shown(nodes(&self.snapshot, self.given), None, &self.snapshot.sources)
    }

    /// Shows each cluster at a glance: of every fact the statement that counts, and those that do not.
    pub fn overview(&self) -> Vec<Overview> {
        let snapshot = &self.snapshot;
        snapshot.clusters.iter().map(|cluster| Overview::of(cluster, &snapshot.sources, self.given)).collect()
    }

    /// The versions for a file by itself: those that the user gave, or else those of the settings.
    pub(crate) fn given(&self) -> Given {
        let (given, of_settings) = (self.given, self.snapshot.settings_versions);
        Given {
            patroni: given.patroni.or(of_settings.patroni),
            postgres: given.postgres.or(of_settings.postgres),
            ..given
        }
    }

    /// The rules by which it judges.
    pub fn registry(&self) -> &Registry {
        self.shared_registry()
    }

    fn shared_registry(&self) -> &Arc<Registry> {
        static BUILT_IN: LazyLock<Arc<Registry>> = LazyLock::new(|| Registry::builtin().into());
        self.registry.get_or_init(|| Arc::clone(&BUILT_IN))
    }

    /// What the user decided about rules and findings.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// What was put together.
    pub fn snapshot(&self) -> &Snapshot {
        &self.snapshot
    }

    /// The cluster that a question is about, with the guarantees that findings void.
    pub fn cluster(&self) -> Result<&ClusterSnapshot, AnalysisError> {
        let cluster = only_cluster(&self.snapshot)?;
        Ok(match self.voided() {
            [] => cluster,
            voided => {
                self.judged_cluster.get_or_init(|| ClusterSnapshot { voided: voided.to_vec(), ..cluster.clone() })
            }
        })
    }

    /// Makes the printed commands use this configuration, which is a word of the shell.
    pub fn with_live_configuration(mut self, path: Option<String>, context: Option<String>) -> Self {
        self.snapshot.set_live_access(path.as_deref(), context.as_deref());
        self
    }

    /// Judges by the same rules as `other`.
    pub fn with_rules_of(self, other: &Self) -> Self {
        Self { registry: other.registry.clone(), ..self }
    }

    /// Takes the voided guarantees from the result of [`Analysis::check`], so that the rules need not run again.
    pub fn keep_voided(&self, findings: &check::Report<'_>) {
        self.voided.get_or_init(|| findings.voided.clone());
    }
}

/// See [`Analysis::assuming`].
pub fn assume(snapshot: &mut Snapshot, facts: &[Assumed]) -> Result<(), AnalysisError> {
    if let ([cluster], [_, ..]) = (snapshot.clusters.as_mut_slice(), facts)
        && (cluster.logs.is_some() || !snapshot.other_lines.is_empty())
    {
        let logs = cluster.logs.take();
        snapshot.before_assumptions.get_or_insert_with(|| Box::new(cluster.clone()));
        cluster.logs = logs;
    }
    for fact in facts {
        let cluster = only_cluster(snapshot)?;
        fact.members().iter().try_for_each(|name| AnalysisError::need_member(cluster, name))?;
        snapshot.assume(0, fact).map_err(AnalysisError::overlay)?;
    }
    Ok(())
}

fn only_cluster(snapshot: &Snapshot) -> Result<&ClusterSnapshot, AnalysisError> {
    match snapshot.clusters.as_slice() {
        [cluster] => Ok(cluster),
        [] => Err(AnalysisError::NoCluster),
        [first, others @ ..] => {
            let is_one_scope = others.iter().all(|other| other.scope == first.scope);
            let by = if is_one_scope { Selector::Group } else { Selector::Scope };
            let scopes = snapshot.clusters.iter().map(|cluster| match cluster.group {
                Some(group) => format!("{} (group {group})", cluster.scope),
                None => cluster.scope.clone(),
            });
            let scopes: Vec<String> = scopes.collect();
            let help = format!("select one by its {}: {}", by.name(), crate::expression::joined(&scopes, ", "));
            Err(AnalysisError::SeveralClusters { scopes, by, help })
        }
    }
}

impl Options {
    /// Keeps the selected cluster.
    ///
    /// # Errors
    ///
    /// The caller's: there is none of this name or number.
    #[doc(hidden)]
    pub fn select(&self, snapshot: &mut Snapshot) -> Result<(), AnalysisError> {
        if let Some(scope) = &self.scope {
            select_scope(snapshot, scope)?;
        }
        if let Some(group) = self.group {
            let groups: Vec<u32> = snapshot.clusters.iter().filter_map(|cluster| cluster.group).collect();
            snapshot.clusters.retain(|cluster| cluster.group == Some(group));
            snapshot.configurations.retain(|configuration| configuration.fits_group(Some(group)));
            if snapshot.clusters.is_empty() {
                let groups = groups.iter().map(u32::to_string);
                return Err(AnalysisError::unknown("Citus group", &group.to_string(), groups));
            }
        }
        Ok(())
    }
}

/// Drops what belongs to another cluster; a configuration that names none stays.
fn select_scope(snapshot: &mut Snapshot, scope: &str) -> Result<(), AnalysisError> {
    let scope_of = |logs: &Material| logs.answers.values().find_map(|answer| answer.scope()).map(str::to_owned);
    let of_logs = Vec::from_iter(snapshot.logs.iter().filter_map(scope_of));
    let has_unnamed_logs = of_logs.len() < snapshot.logs.len();
    // Logs that name no cluster may be the wanted ones.
    snapshot.logs.retain(|logs| scope_of(logs).is_none_or(|own| own == scope));
    let of_clusters = snapshot.clusters.iter().map(|cluster| cluster.scope.clone());
    let of_clusters = of_clusters.chain(of_logs.into_iter().filter(|it| !has_unnamed_logs || it == scope));
    if of_clusters.clone().all(|known| known.is_empty()) && snapshot.configurations.is_empty() {
        // A dynamic configuration by itself does not name its cluster.
        return Ok(());
    }
    let of_configurations = snapshot.configurations.iter().filter_map(|configuration| configuration.scope.clone());
    let scopes: BTreeSet<String> = of_clusters.chain(of_configurations).collect();
    if !scopes.contains(scope) {
        return Err(AnalysisError::unknown("cluster", scope, scopes.into_iter()));
    }
    snapshot.clusters.retain(|cluster| cluster.scope == scope || cluster.scope.is_empty());
    snapshot.drafts.retain(|draft| draft.scope == scope || draft.scope.is_empty());
    snapshot.configurations.retain(|configuration| configuration.scope.as_ref().is_none_or(|own| own == scope));
    Ok(())
}

impl std::fmt::Debug for Analysis {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("Analysis").field("given", &self.given).finish_non_exhaustive()
    }
}
