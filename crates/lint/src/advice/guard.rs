//! Checks every advised action against all problems of its cluster, so that no advice does what another finding forbids.

use std::collections::HashMap;

use patrolint_answer::coverage::words::lost_guarantee;
use patrolint_evidence::snapshot::{ClusterSnapshot, Snapshot};
use patrolint_model::action::ActionKind;
use patrolint_model::command::{Command, CommandLine};
use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::{Problem, VoidedGuarantee};

/// The guarantees that do not hold in one cluster.
pub struct Guard<'a> {
    /// The cluster that the advice is for.
    pub cluster: &'a ClusterSnapshot,
    voided: Vec<VoidedGuarantee>,
}

impl<'a> Guard<'a> {
    /// Keeps those of the voided guarantees that forbid an action.
    pub fn new(cluster: &'a ClusterSnapshot, voided: impl IntoIterator<Item = VoidedGuarantee>) -> Self {
        let forbids = |it: &VoidedGuarantee| match it.guarantee {
            // A warning means only that the member may not start.
            Guarantee::Restart => it.is_error,
            Guarantee::Candidate => it.member.is_none() || it.member.as_deref() != cluster.leader(),
            Guarantee::Absence | Guarantee::Copy | Guarantee::Shutdown => true,
            _ => false,
        };
        Self { cluster, voided: voided.into_iter().filter(forbids).collect() }
    }

    /// Withholds a forbidden command, and puts a condition before other advice that would do the same.
    fn check_finding(&self, finding: &mut Problem) {
        let is_other = |it: &VoidedGuarantee| it.code != finding.code;
        let command = self.objection_to(finding.commands(), is_other);
        let instruction = || self.objection_to_instructions(&finding.instructions, is_other);
        let Some((kind, voided)) = command.or_else(instruction) else { return };
        // Two problems that forbid the same action must both be fixed, so neither may lose its help.
        let is_obstacle = self.voided.iter().any(|it| !is_other(it) && it.guarantee == voided.guarantee);
        let (verb, code, reason) = (verb(kind), &voided.code, lost_guarantee(voided));
        if command.is_some() && !is_obstacle {
            let acts = |line: &&CommandLine| line.commands().any(|command| command.action().is_some());
            let withheld = Vec::from_iter(finding.command_lines.iter().filter(acts));
            finding.notes.retain(|note| !withheld.iter().any(|line| note.contains(&line[..])));
            finding.help = Some(format!("do not {verb} yet, because {reason}; fix {code} first"));
        } else if let Some(help) = &mut finding.help {
            *help = format!("before you {verb}, fix {code}, or {reason}; {help}");
        }
    }

    /// The first of the commands that a voided guarantee forbids. Only the guarantees for which `counts` holds are looked at.
    pub fn objection_to<'c>(
        &self,
        mut commands: impl Iterator<Item = &'c Command>,
        counts: impl Fn(&VoidedGuarantee) -> bool,
    ) -> Option<(ActionKind, &VoidedGuarantee)> {
        commands.find_map(|command| self.objection(command.action()?, &command.members, &counts))
    }

    /// The first action that is asked for in words, and that a voided guarantee forbids.
    pub fn objection_to_instructions(
        &self,
        instructions: &[ActionKind],
        counts: impl Fn(&VoidedGuarantee) -> bool,
    ) -> Option<(ActionKind, &VoidedGuarantee)> {
        instructions.iter().find_map(|kind| self.objection(*kind, &[], &counts))
    }

    /// Without members, any member can be concerned.
    fn objection(
        &self,
        kind: ActionKind,
        members: &[String],
        counts: impl Fn(&VoidedGuarantee) -> bool,
    ) -> Option<(ActionKind, &VoidedGuarantee)> {
        let mut needed = self.voided.iter().filter(|it| kind.needs().contains(&it.guarantee) && counts(it));
        // What keeps one member from starting is usually in a configuration that the others share.
        let concerns = |it: &&VoidedGuarantee| {
            it.guarantee == Guarantee::Restart
                || members.is_empty()
                || members.iter().any(|name| it.denies(it.guarantee, name))
        };
        Some((kind, needed.find(concerns)?))
    }
}

/// Checks the advice against the problems of its cluster.
pub(crate) fn guard_advice<'a>(snapshot: &Snapshot, problems: impl Iterator<Item = &'a mut Problem>) {
    let mut by_cluster: HashMap<_, Vec<_>> = HashMap::new();
    problems.for_each(|it| by_cluster.entry(it.cluster.clone()).or_default().push(it));
    // A file that cannot be parsed names no cluster.
    let mut unplaced = by_cluster.remove(&None).filter(|_| snapshot.clusters.len() == 1);
    for cluster in &snapshot.clusters {
        let own = by_cluster
            .remove(&Some((cluster.namespace.clone(), cluster.scope.clone(), cluster.group)))
            .unwrap_or_default();
        let others = unplaced.take().unwrap_or_default();
        let guard = Guard::new(cluster, own.iter().chain(&others).flat_map(|it| it.voided()));
        own.into_iter().for_each(|problem| guard.check_finding(problem));
    }
}

/// The action as it follows "before you" and "do not".
pub fn verb(kind: ActionKind) -> &'static str {
    match kind {
        ActionKind::Restart => "restart",
        ActionKind::Stop => "stop it",
        ActionKind::Switchover => "switch over",
        ActionKind::Failover => "fail over",
        ActionKind::Reinit => "reinitialize",
    }
}
