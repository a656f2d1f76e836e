//! A change is two assessments: one of the input as it is, and one with the change applied. The planner supplies the restarts.

use patrolint_answer::claims::writers::unread_server;
use patrolint_decision::change::cluster::{ClusterChanges, cluster_changes};
use patrolint_decision::change::operator::OperatorAction;
use patrolint_decision::change::steps::steps;
use patrolint_decision::change::untested::untested_setting;
use patrolint_decision::change::{Effect, observed, servers};
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::overlay::Overlaid;
use patrolint_evidence::snapshot::{ClusterSnapshot, Snapshot};
use patrolint_lint::analysis::{Analysis, AnalysisError};
use patrolint_lint::findings::check_and_count;
use patrolint_lint::findings::comparison::compare;
use patrolint_lint::settings::Settings;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::VoidedGuarantee;
use patrolint_model::unknown::{Unknown, UnknownKind};

use crate::diff::Report;
use crate::diff::deployment::other_changes;
use crate::diff::rollout::Rollout;
use crate::plan;
use crate::plan::action::{Action, Verb};
use crate::plan::goal::Goal;
use crate::planner::plan_maintenance;
use crate::script::deployment::Deployment;

/// Makes the analysis of a changed snapshot in the way that the unchanged one was made.
pub type SnapshotLoader = fn(Snapshot, Given) -> Analysis;

/// `names` is what the user calls the two sides, and `edit` the arguments of `patronictl edit-config`, if they are known.
///
/// The first side is checked with the settings of its analysis, and the second one with `settings`.
pub fn compared<'a>(
    analysis: &'a Analysis,
    names: [String; 2],
    (mut after, settings): (Overlaid, &Settings),
    edit: Option<String>,
    load: SnapshotLoader,
) -> Report<'a> {
    let (before, registry) = (analysis.snapshot(), analysis.registry());
    let cluster = cluster_changes(before, &after, analysis.given);
    cluster.settle(&mut after);
    let (mut rollout, mut state_changes) = (Rollout { edit, ..Rollout::default() }, Vec::new());
    let mut edits = Vec::new();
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
            let changed = load(after.snapshot.clone(), analysis.given).with_rules_of(analysis);
            rollout.blockers = changed.voided().iter().filter(|it| would_lose(analysis, it)).cloned().collect();
            plan_restarts(&changed, &after.snapshot.clusters[index], &cluster, &mut rollout);
        }
        None if after.is_checkout => (state_changes, edits) = other_changes(before, &after).into_iter().unzip(),
        None => {}
    }
    let [old, new] = [(before, analysis.settings()), (&after.snapshot, settings)]
        .map(|(snapshot, settings)| check_and_count(registry, snapshot, analysis.given, settings).0);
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
        edits,
        changed_files: None,
    }
}

/// Whether the cluster has this guarantee now, and cannot work without it. Less fault tolerance is the user's choice.
fn would_lose(analysis: &Analysis, lost: &VoidedGuarantee) -> bool {
    let is_vital = match lost.guarantee {
        Guarantee::Restart | Guarantee::PatroniStart => lost.is_error,
        Guarantee::Writes | Guarantee::Candidate => true,
        _ => false,
    };
    is_vital
        && !analysis
            .voided()
            .iter()
            .any(|it| (it.guarantee, &it.code, &it.member) == (lost.guarantee, &lost.code, &lost.member))
}

fn plan_restarts(analysis: &Analysis, cluster: &ClusterSnapshot, changes: &ClusterChanges, rollout: &mut Rollout) {
    rollout.deployment = Some(Deployment::of(analysis.snapshot(), cluster));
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
    rollout.gaps.extend(unread.map(|(name, login)| gap(format!("PostgreSQL on {name}"), unread_server(login))));
    let planned = if of_patroni.is_empty() {
        plan_maintenance(analysis, &Goal::Restart(members))
    } else {
        plan_service_restarts(analysis, members)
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
fn plan_service_restarts(analysis: &Analysis, members: Vec<String>) -> Result<plan::report::Report, AnalysisError> {
    let reboot = plan_maintenance(analysis, &Goal::Reboot(members))?;
    if reboot.plan.obstacle.is_some() {
        return Ok(reboot);
    }
    let start =
        |action: Action| if action.verb == Verb::Reboot { Action { verb: Verb::Start, ..action } } else { action };
    let actions = reboot.plan.steps.into_iter().map(|step| start(step.action)).collect();
    plan_maintenance(analysis, &Goal::Continue { actions, is_rescue: false })
}

/// Tells what changes when `newer` takes the place of what it is about: a node's file, the dynamic configuration, the cluster.
pub fn diff_of<'a>(
    analysis: &'a Analysis,
    newer: &Analysis,
    load: SnapshotLoader,
) -> Result<Report<'a>, AnalysisError> {
    let names = ["the first input", "the second input"].map(str::to_owned);
    let after = analysis.snapshot().overlaid(newer.snapshot()).map_err(AnalysisError::overlay)?;
    Ok(compared(analysis, names, (after, analysis.settings()), None, load))
}
