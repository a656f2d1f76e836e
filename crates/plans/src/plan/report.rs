//! A plan with all that its writers need, and the sentences that they share.

use std::collections::BTreeMap;

use patrolint_answer::claims::Claims;
use patrolint_answer::phrase::listed;
use patrolint_answer::prediction::simulation::{durations, seconds};
use patrolint_answer::prediction::words::{assumption, how_to_tell, missing};
use patrolint_decision::prediction::open::{Assumption, Dependency};
use patrolint_decision::prediction::seen::Seen;
use patrolint_decision::quorum::sites::SiteLosses;
use patrolint_evidence::cluster_identity::ClusterIdentity;
use patrolint_evidence::coverage::Coverage;
use patrolint_evidence::start_state::StartState;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;

use crate::plan::outcome::Outcome;
use crate::plan::step::{Step, Writes};
use crate::plan::{Plan, Progress, words};
use crate::release::changes::ReleaseChanges;
use crate::script::command::Commands;
use crate::script::deployment::Deployment;

/// The title of the document.
pub const TITLE: &str = "Maintenance plan";

/// What `patrolint plan` reports.
#[derive(Clone, Debug)]
pub struct Report {
    /// The steps, or the obstacle.
    pub plan: Plan,
    /// The cluster.
    pub(crate) scope: String,
    /// Its Citus group.
    pub(crate) group: Option<u32>,
    /// What tells it from other clusters of that name.
    pub(crate) identity: ClusterIdentity,
    /// Where the work stands, if the plan is the rest of another one.
    pub progress: Option<Progress>,
    /// Findings that the simulation does not cover, each with the number of steps after which it appears.
    pub(crate) hazards: Vec<(usize, Problem)>,
    /// How long the member of a step can stay away, by the index of the step.
    pub(crate) time_limits: BTreeMap<usize, String>,
    /// Facts that are missing, and without which the plan is a guess.
    pub(crate) depends_on: Vec<Dependency>,
    /// What was taken for granted.
    pub(crate) assumptions: Vec<Assumption>,
    /// What was looked at.
    pub(crate) seen: Seen,
    /// The cluster before the first step.
    pub(crate) start: StartState,
    /// What came of a saved plan, once all of its steps are done.
    pub outcome: Option<Outcome>,
    /// What the release changes for this cluster, if the plan installs one.
    pub(crate) release_changes: Option<ReleaseChanges>,
    /// What the loss of each site would do before the first step.
    pub(crate) sites: SiteLosses,
    /// What the commands need to know.
    pub deployment: Deployment,
    /// What its switchover, restore or major upgrade rests on.
    pub claims: Claims,
    /// What was checked, and what the plan relies on without knowing it.
    pub coverage: Coverage,
}

impl Report {
    /// The sentences behind the verdict word.
    pub(super) fn headline(&self) -> String {
        if let Some(outcome) = self.finished() {
            return outcome.headline();
        }
        let task = words::task(&self.plan, &self.scope);
        let answer = match self.objection() {
            _ if self.lacks_fact() => {
                format!("A fact is missing, so it is not known whether you can safely {task}.")
            }
            Some(objection) => format!("You cannot safely {task}, because {}.", objection.cause),
            None if self.plan.steps.is_empty() => format!("Nothing needs to be done to {task}."),
            None => format!("You can {task}{}", self.cost()),
        };
        match self.plan.left_out.as_slice() {
            [] => answer,
            names => format!("{answer} The plan skips members that are down: {}.", listed(names)),
        }
    }

    /// The headline if a test of one of its claims has failed to give a result.
    pub fn untested_headline(&self) -> String {
        format!(
            "A test gave no result, so it is not known whether you can safely {}.",
            words::task(&self.plan, &self.scope)
        )
    }

    /// The headline with the blocker and the remedy, where nothing else is printed.
    pub(crate) fn summary(&self) -> String {
        let blockers = || {
            self.claims
                .problems(Severity::Error)
                .map(|(_, it)| format!("Blocker: {}.", it.message.trim_end_matches('.')))
        };
        let rest = self.objection().into_iter().flat_map(|it| blockers().chain(it.details).chain([it.remedy]));
        [self.headline()].into_iter().chain(rest).collect::<Vec<_>>().join(" ")
    }

    /// The end of the headline of a go: the number of steps, the downtime and any data loss.
    fn cost(&self) -> String {
        if let Some(rebuild) = &self.plan.rebuild {
            return self.cost_of_rebuild(rebuild);
        }
        let steps = &self.plan.steps;
        let count = if steps.len() > 1 { format!(" in {} steps", steps.len()) } else { String::new() };
        let pauses = steps
            .iter()
            .filter_map(|step| if let Writes::Pause(gap) = step.writes { Some(seconds(gap)) } else { None });
        let returns = steps.iter().position(|step| matches!(step.writes, Writes::Return(_)));
        let stops_cluster = steps.last().is_some_and(Step::stops_cluster);
        let downtime = match (returns, pauses.clone().count(), pauses.max()) {
            (None, ..) if stops_cluster => ", without a failover".to_owned(),
            (Some(step), ..) => format!(". Writes resume after step {}", self.number(step)),
            (_, 1, Some(most)) => format!(", with up to {most} s of downtime"),
            (_, times, Some(most)) => format!(". Writes stop {times} times, for up to {most} s each"),
            (.., None) => match steps.last().map_or(Writes::GoOn, |last| last.writes) {
                Writes::GoOn => ", with no downtime".to_owned(),
                Writes::Stopped => ". Writes are still down afterwards".to_owned(),
                writes => format!(". {}", words::downtime(writes)),
            },
        };
        let loses = steps.iter().position(|step| step.loses.is_some());
        let loses = loses.map(|step| format!(" Step {} can cause DATA LOSS.", self.number(step))).unwrap_or_default();
        format!("{count}{downtime}.{loses}")
    }

    /// The number of the step of this index.
    pub(crate) fn number(&self, index: usize) -> usize {
        self.progress.as_ref().map_or(0, |progress| progress.done) + index + 1
    }

    /// The commands for people, which rely on `site.yml` where they can.
    pub(super) fn commands<'a>(&'a self, deployment: &'a Deployment) -> Commands<'a> {
        Commands { rebuild: self.plan.rebuild.as_ref(), ..Commands::new(&self.scope, self.group, deployment) }
    }

    /// The commands for a saved plan. They spell out the way to the cluster, because they can run later and on another host.
    pub(super) fn saved_commands(&self) -> Commands<'_> {
        Commands { relies_on_site: false, ..self.commands(&self.deployment) }
    }

    /// The same for a script, which has the path of the configuration in a variable.
    pub(crate) fn script_commands(&self) -> Commands<'_> {
        let has_path = self.deployment.way_in.configuration_path().is_some();
        let option = if has_path { r#"-c "$config""# } else { r#"${config:+-c "$config"}"# };
        Commands { configuration_option: Some(option.to_owned()), ..self.saved_commands() }
    }

    pub(super) fn hazards_after(&self, steps: usize, severities: &'static [Severity]) -> impl Iterator<Item = String> {
        let found = self.hazards.iter().filter(move |(after, it)| *after == steps && severities.contains(&it.severity));
        found.map(|(_, finding)| format!("{} {}", finding.code, finding.message))
    }

    /// How long the member of the step with this index can stay away.
    pub(super) fn time_away(&self, index: usize) -> Option<&str> {
        self.time_limits.get(&index).map(String::as_str)
    }

    pub(crate) fn unknown(&self) -> impl Iterator<Item = String> {
        let facts = self.depends_on.iter().map(|it| (missing(&it.missing), how_to_tell(&it.missing)));
        facts.chain(self.missing_facts()).map(|(fact, lookup)| format!("{fact}; to find out: {lookup}"))
    }

    pub(super) fn assumed(&self) -> impl Iterator<Item = String> {
        self.assumptions
            .iter()
            .map(assumption)
            .chain((!self.plan.steps.is_empty() && self.plan.rebuild.is_none()).then(durations))
    }
}
