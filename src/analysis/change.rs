//! A change is two assessments: one of the input as it is, and one with the change applied. The planner supplies the restarts.

use crate::analysis::Analysis;
use crate::decision::change::cluster::{ClusterChanges, cluster_changes};
use crate::decision::change::operator::OperatorAction;
use crate::decision::change::steps::steps;
use crate::decision::change::untested::untested_setting;
use crate::decision::change::{Effect, observed, servers};
use crate::decision::plan::action::{Action, Verb};
use crate::decision::plan::goal::Goal;
use crate::evidence::{ClusterSnapshot, Overlaid};
use crate::model::guarantee::Guarantee;
use crate::model::problem::VoidedGuarantee;
use crate::model::unknown::{Unknown, UnknownKind};
use crate::report::diff::Report;
use crate::report::diff::deployment::other_changes;
use crate::report::diff::rollout::Rollout;
use crate::report::plan::{self, deployment::Deployment};
use crate::rules::check;
use crate::rules::comparison::compare;

impl Analysis {
    /// `names` is what the user calls the two sides, and `edit` the arguments of `patronictl edit-config`, if they are known.
    pub(crate) fn compared(&self, names: [String; 2], mut after: Overlaid, edit: Option<String>) -> Report<'_> {
        let (before, registry) = (&self.snapshot, self.registry());
        let cluster = cluster_changes(before, &after, self.given);
        cluster.settle(&mut after);
        let (mut rollout, mut state_changes) = (Rollout { edit, ..Rollout::default() }, Vec::new());
        match cluster.state {
            // The second capture shows the result itself.
            Some(index) if after.has_state => {
                state_changes = observed::state_changes(&before.clusters[index], &after.snapshot.clusters[index])
            }
            Some(index) => {
                for node in &cluster.nodes {
                    let untested = |change| untested_setting(change, &before.clusters[index], node);
                    rollout.untested.extend(node.changes_of_server().iter().filter_map(untested));
                    for parameter in servers::apply(&mut after.snapshot.clusters[index], node) {
                        rollout.overridden.entry(parameter).or_default().push(node.name.clone());
                    }
                }
                let changed = Self { registry: self.registry.clone(), ..Self::on(after.snapshot.clone(), self.given) };
                rollout.blockers = changed.voided().iter().filter(|it| self.would_lose(it)).cloned().collect();
                changed.plan_restarts(&after.snapshot.clusters[index], &cluster, &mut rollout);
            }
            None if after.is_checkout => state_changes = other_changes(before, &after),
            None => {}
        }
        let [old, new] = [before, &after.snapshot].map(|snapshot| check(registry, snapshot, self.given));
        let findings = compare((before, &old), (&after.snapshot, &new));
        Report {
            steps: steps(&cluster),
            names,
            before,
            after,
            cluster,
            findings,
            rollout,
            state_changes,
            changed_files: None,
        }
    }

    /// Whether the cluster has this guarantee now, and cannot work without it. Less fault tolerance is the user's choice.
    fn would_lose(&self, lost: &VoidedGuarantee) -> bool {
        let is_vital = match lost.guarantee {
            Guarantee::Restart | Guarantee::PatroniStart => lost.is_error,
            Guarantee::Writes | Guarantee::Candidate => true,
            _ => false,
        };
        is_vital
            && !self
                .voided()
                .iter()
                .any(|it| (it.guarantee, &it.code, &it.member) == (lost.guarantee, &lost.code, &lost.member))
    }

    fn plan_restarts(&self, cluster: &ClusterSnapshot, changes: &ClusterChanges, rollout: &mut Rollout) {
        rollout.deployment = Some(Deployment::of(&self.snapshot, cluster));
        rollout.pending = cluster.expected_restarts.keys().filter(|name| cluster.has_member(name)).cloned().collect();
        let nodes = changes.nodes.iter().filter(|node| cluster.has_member(&node.name));
        let of_patroni = nodes.filter(|node| {
            node.operator_action() == Some(OperatorAction::ReplacesPods)
                || node.changes.iter().any(|it| it.effect == Effect::RestartPatroni)
        });
        let of_patroni = Vec::from_iter(of_patroni.map(|node| node.name.clone()));
        let members = [of_patroni.clone(), rollout.pending.clone()].concat();
        if members.is_empty() {
            return;
        }
        let gap = |what: String, why: String| Unknown::new(what, UnknownKind::NotChecked, why);
        let unread = cluster.probes.unreached.iter().filter(|(name, _)| members.contains(name));
        rollout.gaps.extend(unread.map(|(name, why)| {
            gap(format!("PostgreSQL on {name}"), format!("{why}. To check only Patroni, use --no-sql"))
        }));
        let planned = if of_patroni.is_empty() {
            self.plan(&Goal::Restart(members))
        } else {
            self.plan_service_restarts(members)
        };
        match planned {
            Ok(plan) => {
                rollout.gaps.extend(plan.unknown().map(|fact| gap("the restarts".to_owned(), fact)));
                rollout.gaps.extend(plan.claims.gaps());
                rollout.plan = Some(plan);
            }
            Err(error) => rollout.gaps.push(gap("the restarts".to_owned(), error.to_string())),
        }
    }

    /// A rolling reboot, with a start of Patroni in place of each reboot.
    fn plan_service_restarts(&self, members: Vec<String>) -> Result<plan::Report, super::AnalysisError> {
        let reboot = self.plan(&Goal::Reboot(members))?;
        if reboot.plan.obstacle.is_some() {
            return Ok(reboot);
        }
        let start =
            |action: Action| if action.verb == Verb::Reboot { Action { verb: Verb::Start, ..action } } else { action };
        let actions = reboot.plan.steps.into_iter().map(|step| start(step.action)).collect();
        self.plan(&Goal::Continue { actions, is_rescue: false })
    }
}
