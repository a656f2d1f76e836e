//! Which problems bear on a plan: those whose end it relies on, although none of its steps repairs them.
//!
//! In the simulation every start and every copy succeeds, so it cannot tell whether a member that has failed comes back.

use std::collections::BTreeSet;

use patrolint_evidence::member_states::MemberState;
use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::world::World;
use patrolint_model::cluster::PostgresState;
use patrolint_model::command::Command;
use patrolint_model::condition::HealthQuestion;
use patrolint_model::problem::Problem;
use patrolint_model::traits::Trait;
use patrolint_model::unknown::Unknown;

use crate::plan::Plan;
use crate::plan::action::{Action, Verb};
use crate::plan::condition::Aspect;
use crate::plan::goal::Goal;
use crate::plan::step::Step;

/// A plan, and the cluster that it begins with.
pub(crate) struct Reliance<'a> {
    pub plan: &'a Plan,
    pub cluster: &'a ClusterSnapshot,
    /// The findings that the user has not accepted.
    pub problems: Vec<&'a Problem>,
}

impl Reliance<'_> {
    /// Each of these takes the GO away.
    pub(crate) fn unknowns(&self, world: &World) -> Vec<Unknown> {
        // An incident that the state does not show counts against every plan already.
        let is_open = self.plan.obstacle.is_none() && self.cluster.ongoing_incidents.is_empty();
        let of_failures = if is_open { self.of_failures() } else { Vec::new() };
        of_failures.into_iter().chain(self.of_former_leader(world).map(Unknown::of_state)).collect()
    }

    fn of_failures(&self) -> Vec<Unknown> {
        let logged = self.cluster.logged.iter().filter(|it| it.is_error);
        let (repaired, open): (Vec<_>, Vec<_>) = logged.partition(|it| self.repairs(it));
        if let Some(incident) = open.into_iter().find(|it| self.needs_end_of(it)) {
            return vec![self.cluster.unknown_end(incident)];
        }
        let states = self.cluster.member_states();
        let reasons = self.cluster.member_names().into_iter().filter_map(|name| {
            let own = &states.get(name).cloned().unwrap_or_default();
            let is_repaired = repaired.iter().any(|incident| incident.subject.iter().any(|it| it == name));
            self.of_state(name, own).or_else(|| self.of_findings(name, own).filter(|_| !is_repaired))
        });
        reasons.chain(self.of_promotion()).map(Unknown::of_state).collect()
    }

    fn actions(&self) -> impl Iterator<Item = &Action> {
        self.plan.steps.iter().map(|step| &step.action)
    }

    /// Whether a step does what the fix of an incident does, such as `patronictl reinit`, or decides a failed leader race.
    fn repairs(&self, incident: &Problem) -> bool {
        self.actions().any(|action| {
            // A command that names no member is meant for the members that have failed.
            let is_same_member = |command: &Command| match command.members.as_slice() {
                [] => action.subject.is_empty() || concerns(incident, &action.subject),
                members => members.iter().any(|it| it == action.candidate().unwrap_or(&action.subject)),
            };
            match action.verb {
                Verb::Resume | Verb::Failover if incident.denies == Some(HealthQuestion::Primary) => {
                    !incident.subject.contains(&action.subject)
                }
                verb => incident.commands().any(|it| it.verb == verb.name() && is_same_member(it)),
            }
        })
    }

    fn needs_end_of(&self, incident: &Problem) -> bool {
        let is_concerned = |action: &Action| {
            let starts = action.starts_postgres() || action.verb == Verb::Reinit;
            action.verb == Verb::Add || starts && concerns(incident, &action.subject)
        };
        match &self.plan.goal {
            Goal::Recover(lost) => incident.subject.is_empty() || incident.subject.iter().any(|it| !lost.contains(it)),
            _ => self.plan.steps.is_empty() || self.actions().any(is_concerned),
        }
    }

    /// The reason if findings show that a member does not work, and the plan needs it to.
    fn of_findings(&self, name: &str, own: &MemberState) -> Option<String> {
        let failures = self.problems.iter().filter(|it| it.is_transient && it.member.as_deref() == Some(name));
        let options = BTreeSet::from_iter(failures.map(|it| format!("--accept {}", it.code)));
        let risk = self.risk_through(name, own).filter(|_| !options.is_empty())?;
        Some(format!(
            "it does not show why {name} is out of service, so {risk}; find the cause in its logs, then repair it or pass {}",
            Vec::from_iter(options).join(" ")
        ))
    }

    /// How the plan can fail if this member does not come back.
    fn risk_through(&self, name: &str, own: &MemberState) -> Option<&'static str> {
        let Plan { goal, steps, before, .. } = self.plan;
        let should_stream = self.cluster.leader() != Some(name) && own.streams() != Some(true);
        let is_out = own.state.is_some() && (!own.is_running() || should_stream);
        // A recovery, a procedure or the rest of a plan can start a member that was stopped on purpose.
        let may_be_stopped = matches!(goal, Goal::Recover(_) | Goal::Continue { .. }) || goal.is_procedure();
        let has_failed =
            if may_be_stopped { own.state.as_ref().is_some_and(PostgresState::has_failed) } else { is_out };
        let is_started = self.actions().any(|it| it.subject == name && it.starts_postgres());
        let is_awaited = !steps.is_empty() && before.contains(&Aspect::State.is(name, "up")) && !goal.begins_stopped();
        // The loss of the leader explains why the others do not stream.
        let leader = Aspect::Leader.is("", self.cluster.leader().unwrap_or_default());
        let keeps_leader =
            steps.iter().flat_map(|step| &step.after).all(|it| it.aspect != Aspect::Leader || *it == leader);
        match goal {
            Goal::Reinit(copied) if copied == name => Some("a new copy may not help"),
            _ if is_started && has_failed => Some("another start may not help"),
            // A new member shares the configuration and the leader.
            Goal::Add(_) if is_out => Some("a new member may fail in the same way"),
            // An earlier step can have started it.
            Goal::Continue { .. } => None,
            _ if is_awaited && is_out => Some("the first step may wait for it forever"),
            _ if self.is_left_alone(name) && (steps.is_empty() || is_out && keeps_leader) => {
                Some("waiting may not help")
            }
            _ => None,
        }
    }

    /// The reason if a member is in a state that the plan cannot end, whatever the user accepts.
    ///
    /// Source: patroni/ha.py, `Ha.restart`, which runs one long action at a time, 4.0.5.
    fn of_state(&self, name: &str, own: &MemberState) -> Option<String> {
        let first = self.actions().find(|it| it.subject == name).map(|it| it.verb);
        Some(match own.state.as_ref()? {
            PostgresState::CreatingReplica if first == Some(Verb::Restart) => {
                format!("{name} is copying its data, and Patroni refuses a restart meanwhile; wait until it runs")
            }
            _ if own.is_running() || !self.is_left_alone(name) => return None,
            // A stopped Patroni leaves the same key behind as a failed start.
            state if state.is_down() || state.has_failed() => {
                format!("{name} is down, and may not start by itself; check that its Patroni runs, and add its logs")
            }
            state => {
                format!("it does not show whether {name} gets beyond the state '{state}'; if that lasts, add its logs")
            }
        })
    }

    /// Whether a recovery does nothing for a member, and waits for it or has no step at all. A member catches up only while it streams.
    fn is_left_alone(&self, member: &str) -> bool {
        let Plan { goal: Goal::Recover(lost), steps, .. } = self.plan else { return false };
        let is_aid = |it: &Action| it.subject == member && it.verb != Verb::CatchUp || it.verb == Verb::Resume;
        let is_expected = steps.iter().any(|step| step.after.contains(&Aspect::State.is(member, "up")));
        (is_expected || steps.is_empty()) && !lost.iter().any(|it| it == member) && !self.actions().any(is_aid)
    }

    /// The reason if a recovery only waits for a promotion. Patroni takes a free leader key in its next loop, unless something prevents it.
    fn of_promotion(&self) -> Option<String> {
        let Step { after, .. } = self.plan.steps.first().filter(|step| step.action.verb == Verb::Wait)?;
        let is_awaited = after.iter().any(|it| it.aspect == Aspect::Leader && it.values != "none");
        (matches!(self.plan.goal, Goal::Recover(_)) && self.cluster.leader().is_none() && is_awaited).then(|| {
            "it does not show why no member has been promoted yet; if that lasts, add the logs of the replicas"
                .to_owned()
        })
    }

    /// The reason if a step starts Patroni on a former leader whose PostgreSQL may have gone on as a primary.
    fn of_former_leader(&self, world: &World) -> Option<String> {
        let records = self.cluster.member_records(world);
        let name =
            self.plan.started_members().find(|it| records.get(it).is_some_and(|it| it.may_be_second_primary()))?;
        let code = &self.problems.iter().find(|it| it.has(Trait::MissingMember) && it.is_transient)?.code;
        Some(format!(
            "it does not show that PostgreSQL on the former leader {name} has stopped, and a start of Patroni discards the commits that only it \
             has; stop it and copy its data directory, then pass --accept {code}"
        ))
    }
}

/// An incident that names no member concerns all.
fn concerns(incident: &Problem, member: &str) -> bool {
    incident.subject.is_empty() || incident.subject.iter().any(|it| it == member)
}
