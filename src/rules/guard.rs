//! Checks every advised action against all problems of its cluster, so that no advice does what another finding forbids.

use std::collections::HashMap;

use crate::diagnosis::chain::Advice;
use crate::evidence::{ClusterSnapshot, Snapshot};
use crate::model::action::{ActionKind, AdvisedAction};
use crate::model::command::actions_in;
use crate::model::guarantee::{Guarantee, VoidedGuarantee};
use crate::rules::problem::DescribedProblem;
use crate::words::coverage::lost_guarantee;

/// The guarantees that do not hold in one cluster.
pub(crate) struct Guard<'a> {
    cluster: &'a ClusterSnapshot,
    voided: Vec<VoidedGuarantee>,
}

impl<'a> Guard<'a> {
    pub(crate) fn new(cluster: &'a ClusterSnapshot, voided: impl IntoIterator<Item = VoidedGuarantee>) -> Self {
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
    fn check_finding(&self, DescribedProblem { problem, finding }: &mut DescribedProblem) {
        let is_other = |it: &VoidedGuarantee| it.code != finding.code;
        let command = self.objection(&problem.commands, is_other);
        let Some((kind, voided)) = command.or_else(|| self.objection(&problem.instructions, is_other)) else { return };
        // Two problems that forbid the same action must both be fixed, so neither may lose its help.
        let is_obstacle = self.voided.iter().any(|it| !is_other(it) && it.guarantee == voided.guarantee);
        let (verb, code, reason) = (verb(kind), &voided.code, lost_guarantee(voided));
        if command.is_some() && !is_obstacle {
            finding.notes.retain(|note| self.actions(note).is_empty());
            finding.help = Some(format!("do not {verb} yet, because {reason}; fix {code} first"));
        } else if let Some(help) = &mut finding.help {
            *help = format!("before you {verb}, fix {code}, or {reason}; {help}");
        }
    }

    /// Adds a condition to the fix of an incident. A failed process is no obstacle, because it is what the fix repairs.
    pub(crate) fn check_fix(&self, advice: &mut Advice) {
        let Some(command) = advice.run.as_ref().filter(|_| !self.voided.is_empty()) else { return };
        if let Some((kind, voided)) = self.objection(&self.actions(command), |it| !it.is_transient) {
            let (verb, code, reason) = (verb(kind), &voided.code, lost_guarantee(voided));
            advice.text =
                format!("Before you {verb}, fix {code}, or {reason}. Run patrolint check to see how. {}", advice.text);
        }
    }

    fn actions(&self, advice: &str) -> Vec<AdvisedAction> {
        actions_in(advice, self.cluster.name(), &|name| self.cluster.has_member(name))
    }

    fn objection(
        &self,
        actions: &[AdvisedAction],
        counts: impl Fn(&VoidedGuarantee) -> bool,
    ) -> Option<(ActionKind, &VoidedGuarantee)> {
        actions.iter().find_map(|AdvisedAction { kind, members }| {
            let mut needed = self.voided.iter().filter(|it| kind.needs().contains(&it.guarantee) && counts(it));
            // What keeps one member from starting is usually in a configuration that the others share.
            let concerns = |it: &&VoidedGuarantee| {
                it.guarantee == Guarantee::Restart
                    || members.is_empty()
                    || members.iter().any(|name| it.denies(it.guarantee, name))
            };
            Some((*kind, needed.find(concerns)?))
        })
    }
}

/// Checks the advice against the problems of its cluster, and writes its commands for that cluster.
pub(super) fn guard_advice<'a>(snapshot: &Snapshot, problems: impl Iterator<Item = &'a mut DescribedProblem>) {
    let mut by_cluster: HashMap<_, Vec<_>> = HashMap::new();
    problems.for_each(|it| by_cluster.entry(it.problem.cluster.clone()).or_default().push(it));
    // A file that cannot be parsed names no cluster.
    let mut unplaced = by_cluster.remove(&None).filter(|_| snapshot.clusters.len() == 1);
    for cluster in &snapshot.clusters {
        let own = by_cluster
            .remove(&Some((cluster.namespace.clone(), cluster.scope.clone(), cluster.group)))
            .unwrap_or_default();
        let others = unplaced.take().unwrap_or_default();
        let guard = Guard::new(cluster, own.iter().chain(&others).flat_map(|it| it.problem.voided(it)));
        for described in own {
            guard.check_finding(described);
            let (target, finding) =
                (snapshot.command_target(cluster, described.problem.member.as_deref()), &mut described.finding);
            if target.configuration.is_some()
                || target.group.is_some()
                || target.unit.is_some()
                || target.kubernetes.is_some()
            {
                finding.help.iter_mut().chain(&mut finding.notes).for_each(|text| *text = target.render(text));
            }
        }
    }
}

fn verb(kind: ActionKind) -> &'static str {
    match kind {
        ActionKind::Restart => "restart",
        ActionKind::Stop => "stop it",
        ActionKind::Switchover => "switch over",
        ActionKind::Reinit => "reinitialize",
    }
}
