//! Maintenance as ordered steps, each tried in the simulation on the state that the steps before it leave.
//!
//! A goal and simulations of the cluster in; steps, or an obstacle with the smallest change that removes it, out. Absent: commands and sentences.

pub mod action;
pub mod condition;
pub mod goal;
pub(crate) mod hazards;
pub mod json;
mod judgement;
pub(crate) mod obstacle;
pub mod outcome;
pub mod report;
pub(crate) mod rows;
pub mod step;
pub mod text;
pub(crate) mod titles;
pub mod words;

use std::ops::RangeInclusive;

use patrolint_decision::dcs_loss::has_majority;
use patrolint_decision::simulation::Simulation;
use patrolint_evidence::cluster_identity::{ClusterIdentity, IdentityFact};
use patrolint_evidence::procedure_facts::ProcedureFacts;
use patrolint_evidence::start_state::StartState;
use patrolint_model::problem::VoidedGuarantee;

use crate::maintenance::rehearsal::{Flaws, Rehearsal};
use crate::plan::action::{Action, LOST_KEYS, Verb};
use crate::plan::condition::{Aspect, Condition};
use crate::plan::goal::Goal;
use crate::plan::step::{FindingHarm, Mishap, Obstacle, Step};
use crate::rebuild::Rebuild;

/// Every step is tried in the courses of the seeds below this: usual, fastest, slowest, and random ones.
pub(crate) const COURSES: u64 = 12;

/// So many changes are combined at most to remove an obstacle.
const MAXIMUM_CHANGES: usize = 3;

/// So many combinations of changes, times the number of nodes, are tried.
const MAXIMUM_EFFORT: usize = 120;

/// How to reach a goal.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The goal.
    pub(crate) goal: Goal,
    /// Why there is no safe order; `None`: go.
    pub obstacle: Option<Obstacle>,
    /// What has to hold before the first step.
    pub(crate) before: Vec<Condition>,
    /// The steps to the goal; with an obstacle, the smallest change after which there is a safe order, if one was found.
    pub steps: Vec<Step>,
    /// The members that a goal for all members does not reach, because they are down.
    pub(crate) left_out: Vec<String>,
    /// What the steps are made of, if it is a restore or a major upgrade.
    pub(crate) rebuild: Option<Rebuild>,
}

impl Plan {
    pub(crate) fn without_steps(goal: Goal, obstacle: Option<Obstacle>) -> Self {
        Self { goal, obstacle, before: Vec::new(), steps: Vec::new(), left_out: Vec::new(), rebuild: None }
    }

    /// The plan of a restore or a major upgrade that nothing blocks.
    pub(crate) fn of_rebuild(goal: Goal, rebuild: Rebuild, has_operator: bool) -> Self {
        if let Some(name) = rebuild.order.iter().find(|name| is_odd_name(name)) {
            return Self::without_steps(goal, Some(Obstacle::UnusableName(name.clone())));
        }
        let steps = if has_operator { vec![Step::of(Verb::UseOperator.on(""))] } else { rebuild.steps() };
        Self { before: rebuild.before(), steps, rebuild: Some(rebuild), ..Self::without_steps(goal, None) }
    }

    /// Plans on at least one simulation of the cluster.
    pub(crate) fn of(
        goal: &Goal,
        courses: Vec<Simulation>,
        voided: &[VoidedGuarantee],
        flaws: Flaws,
        facts: ProcedureFacts,
        needs_margins: bool,
    ) -> Self {
        // A rescue takes whichever member is left.
        let mut start = Rehearsal::new(courses, if goal.is_rescue() { &[] } else { voided });
        (start.flaws, start.facts) = (flaws.into(), facts.into());
        let refused = |obstacle, steps| Self { steps, ..Self::without_steps(goal.clone(), Some(obstacle)) };
        if let Some(name) = unusable_name(start.usual(), goal) {
            return refused(Obstacle::UnusableName(name), Vec::new());
        }
        if let Err(obstacle) = start.need_suitable_cluster(goal) {
            return refused(obstacle, Vec::new());
        }
        let servers = start.usual().dcs_servers();
        // After a power failure, the cluster should not wait for the last server of the DCS.
        let can_start = goal.begins_stopped() && start.facts.is_dcs_reachable;
        if servers.refuses_writes
            || !has_majority(servers, |_| false)
            || servers.has_error && !can_start && (!goal.is_rescue() || start.usual().cluster().members.is_empty())
        {
            return refused(Obstacle::FailingDcs, vec![Step::of(Verb::RepairDcs.on(""))]);
        }
        if start.facts.is_dcs_empty && !goal.begins_stopped() {
            return refused(Obstacle::EmptyDcs, vec![Step::of(Verb::RepairDcs.with("", LOST_KEYS))]);
        }
        let at_present = start.state.clone();
        // What Patroni is about to finish is a part of the state that the first step waits for.
        if !goal.is_rescue() && start.take(Verb::Wait.on("")).is_ok() {
            start.steps.clear();
        }
        if goal.begins_stopped() {
            start.expect_stopped_members();
        }
        let down = start.usual().nodes().iter().filter(|node| goal.skips(node));
        let left_out = down.map(|node| node.name.clone()).collect();
        let mut tried = start.clone();
        let mut obstacle = tried.pursue(goal).err();
        if let Some(breakage) = start.breakage(goal).filter(|_| obstacle.is_none()) {
            return refused(breakage, Vec::new());
        }
        if let (Goal::Resume, [Step { action, loses: Some(why), .. }]) = (goal, tried.steps.as_slice()) {
            obstacle = Some(Obstacle::Fails { action: Box::new(action.clone()), mishap: Mishap::Loses(*why) });
        }
        let steps = match obstacle {
            None => tried.steps,
            Some(_) if goal.has_given_steps() || goal.begins_stopped() || *goal == Goal::Resume => Vec::new(),
            Some(Obstacle::Trouble | Obstacle::SharedHost { .. }) => Vec::new(),
            Some(ref obstacle) if obstacle.is_about_versions() => Vec::new(),
            Some(ref obstacle) => smallest_change(&start, goal, obstacle),
        };
        let waits_first = steps.first().is_some_and(|first| first.action.verb == Verb::Wait);
        let mut before = if waits_first { Vec::new() } else { start.state.clone() };
        // Only in the simulation does a failed member come back by itself. The work that repairs or replaces one must not wait for that.
        let is_failed =
            |name: &String| goal.members().contains(name) && !at_present.contains(&Aspect::State.is(name, "up"));
        if matches!(goal, Goal::Add(_)) || steps.first().is_some_and(|first| is_failed(&first.action.subject)) {
            before.retain(|it| *it != Aspect::State.is(&it.member, "up") || at_present.contains(it));
        }
        start.is_rescue = goal.is_rescue() || obstacle.is_some();
        start.has_margins = needs_margins || start.is_rescue;
        let again = steps.into_iter().try_for_each(|step| start.take(step.action));
        Self { before, steps: start.steps, left_out, ..Self::without_steps(goal.clone(), obstacle.or(again.err())) }
    }
}

/// Whether a command would take a name for an option or for several.
fn is_odd_name(name: &str) -> bool {
    const LONGEST: usize = 253;
    let is_plain = name.chars().all(|letter| letter.is_alphanumeric() || "._-:@+".contains(letter));
    !is_plain || name.starts_with('-') || !(1..=LONGEST).contains(&name.len()) || name == "none"
}

/// Such a name, or a new one that a member has.
fn unusable_name(simulation: &Simulation, goal: &Goal) -> Option<String> {
    let is_taken =
        |name: &&String| simulation.cluster().members.iter().any(|member| member.name.eq_ignore_ascii_case(name));
    let new = if let Goal::Add(name) | Goal::Rename(_, name) = goal { Some(name) } else { None };
    simulation
        .nodes()
        .iter()
        .map(|node| &node.name)
        .chain(new)
        .find(|name| is_odd_name(name))
        .or(new.filter(is_taken))
        .cloned()
}

/// The fewest changes, none of which loses a commit, after which the goal can be reached.
fn smallest_change(start: &Rehearsal, goal: &Goal, obstacle: &Obstacle) -> Vec<Step> {
    let is_lost = |action: &Action| matches!(goal, Goal::Recover(lost) if lost.contains(&action.subject));
    let is_useless = |action: &Action| is_lost(action) || action.verb == Verb::Add && !can_new_member_help(obstacle);
    let remedies: Vec<Action> = start.remedies().into_iter().filter(|action| !is_useless(action)).collect();
    let mut tries = 0..MAXIMUM_EFFORT / start.usual().nodes().len().max(1);
    let mut states = vec![(start.clone(), 0)];
    for _ in 0..MAXIMUM_CHANGES {
        for (state, first) in std::mem::take(&mut states) {
            for ((index, remedy), _) in remedies.iter().enumerate().skip(first).zip(&mut tries) {
                let mut changed = state.clone();
                changed.is_rescue = true;
                let is_harmless = |step: &Step| step.loses.is_none() || goal.is_rescue();
                if changed.take(remedy.clone()).is_ok() && changed.steps.iter().all(is_harmless) {
                    if changed.clone().pursue(goal).is_ok() {
                        return changed.steps;
                    }
                    states.push((changed, index + 1));
                }
            }
        }
    }
    Vec::new()
}

/// Nothing is known of a new member, so it would only seem to be free of what is held against the others.
fn can_new_member_help(obstacle: &Obstacle) -> bool {
    match obstacle {
        Obstacle::Finding { harm, .. } => {
            matches!(harm, FindingHarm::CommitsBlock(_) | FindingHarm::NoCopy(_) | FindingHarm::Broken)
        }
        Obstacle::Absent(_) | Obstacle::LatePassword(_) | Obstacle::KillMode(_) | Obstacle::NoRewindRole => false,
        _ => true,
    }
}

/// A plan as it was written down.
#[derive(Clone, Debug)]
pub struct Recorded {
    /// The cluster that it is for.
    pub(crate) scope: String,
    /// What tells that cluster from others of the same name. It is empty in older plans.
    pub(crate) identity: ClusterIdentity,
    /// The options with which patrolint has read it. Older plans do not have them.
    pub way_in: Option<String>,
    /// What it is to do, in words.
    pub(crate) goal: String,
    /// The cluster at the time when it was made. Older plans do not have that.
    pub start: Option<StartState>,
    /// See [`Goal::is_rescue`].
    pub(crate) is_rescue: bool,
    /// See `Plan::before`.
    pub before: Vec<Condition>,
    /// Each action, with all that holds after it.
    pub(crate) steps: Vec<(Action, Vec<Condition>)>,
    /// See [`Plan::rebuild`].
    pub(crate) rebuild: Option<Rebuild>,
}

/// Where a cluster stands in a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Progress {
    /// How many steps the plan has.
    pub(crate) total: usize,
    /// How many of them are done; if something differs, after how many the cluster would be most like it is.
    pub done: usize,
    /// The later steps after which it would look the same.
    pub(crate) alike: Vec<usize>,
    /// What differs from that state, each with the value instead.
    pub(crate) differences: Vec<(Condition, String)>,
}

impl Recorded {
    /// What is left to do. Nothing is, if the cluster has left the plan.
    pub(crate) fn rest(&self, progress: &Progress) -> Goal {
        let steps = if progress.differences.is_empty() { &self.steps[progress.done..] } else { &[] };
        let actions: Vec<Action> = steps.iter().map(|(action, _)| action.clone()).collect();
        match actions.as_slice() {
            // A reinit deletes data, so the saved one has to pass the checks of a new one.
            [Action { verb: Verb::Reinit, subject, .. }] if !self.is_rescue => Goal::Reinit(subject.clone()),
            _ => Goal::Continue { actions, is_rescue: self.is_rescue },
        }
    }

    /// Whether the logs can show how long its clients were down. The downtime of a stopped cluster has not ended, and
    /// pg_upgrade starts servers that look in the logs like the cluster's return.
    pub fn has_measurable_downtime(&self) -> bool {
        !self.leaves_cluster_stopped() && self.rebuild.as_ref().is_none_or(|rebuild| rebuild.restore().is_some())
    }

    /// Whether its last step stops the whole cluster.
    pub(crate) fn leaves_cluster_stopped(&self) -> bool {
        self.steps.last().is_some_and(|(action, _)| action.verb == Verb::Stop && action.is_of_whole_cluster())
    }

    /// The facts of the cluster's identity that none of the steps that may have begun has changed.
    pub(crate) fn lasting_identity(&self, progress: &Progress) -> Vec<IdentityFact> {
        let latest = progress.alike.last().copied().unwrap_or(progress.done);
        // A cluster between two states of the plan can be in any step.
        let begun = if progress.differences.is_empty() { latest + 1 } else { self.steps.len() };
        let mut facts = self.identity.facts();
        facts.retain(|fact| !self.steps.iter().take(begun).any(|(action, _)| action.changes(fact)));
        facts
    }

    /// How many steps the reboots show to be done. Nothing else tells a rebooted member from one that a switchover has restarted.
    pub(crate) fn done_by_reboots(&self, booted_at: impl Fn(&str) -> Option<i64>) -> usize {
        let began = self.start.as_ref().and_then(|start| start.time);
        let reboots = self.steps.iter().zip(1..).filter(|((action, _), _)| action.verb == Verb::Reboot);
        let done = reboots.take_while(|((action, _), _)| began.is_some() && began < booted_at(&action.subject));
        done.last().map_or(0, |(_, number)| number)
    }

    /// Compares the cluster with the state after each step. `possible` says how many of them can be done.
    pub(crate) fn progress(&self, simulation: &Simulation, possible: RangeInclusive<usize>) -> Progress {
        let states: Vec<&Vec<Condition>> =
            [&self.before].into_iter().chain(self.steps.iter().map(|(_, after)| after)).collect();
        // An unknown time of start speaks neither for a step nor against it.
        let differs =
            |(it, found): &(Condition, String)| it.aspect != Aspect::StartedAfter || found.parse::<i64>().is_ok();
        let unmet = |step: usize| {
            states[step].iter().filter_map(|it| Some((it.clone(), it.unmet(simulation)?))).filter(differs)
        };
        let total = self.steps.len();
        // Of states that fit, a later one counts only if it shows more than the earlier one does.
        let fewest = possible.clone().map(|step| unmet(step).count()).min().unwrap_or(0);
        let fitting: Vec<usize> = possible.filter(|step| unmet(*step).count() == fewest).collect();
        let shows_more = |later: usize, earlier: usize| {
            states[later]
                .iter()
                .any(|it| it.aspect != Aspect::Dcs && !states[earlier].contains(it) && it.unmet(simulation).is_none())
        };
        let done = fitting
            .iter()
            .copied()
            .reduce(|done, later| if shows_more(later, done) { later } else { done })
            .unwrap_or(total);
        Progress {
            total,
            done,
            alike: fitting.into_iter().filter(|step| done < *step).collect(),
            differences: unmet(done).collect(),
        }
    }
}
