//! The findings that bear on a plan.

use std::collections::{BTreeMap, HashSet};

use patrolint_evidence::member_files::MemberFile;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::{ClusterSnapshot, Snapshot};
use patrolint_evidence::wal_retention::WalRetention;
use patrolint_lint::check;
use patrolint_lint::pages::registry::{Registry, Rule};
use patrolint_lint::settings::Settings;
use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::{Problem, VoidedGuarantee};
use patrolint_model::severity::Severity;
use patrolint_model::traits::Trait;

use crate::maintenance::estimates::TimeAway;
use crate::plan::action::Verb;
use crate::plan::step::Step;
use crate::plan::{Plan, words};

/// The rule whose page explains how long WAL is kept.
const WAL_RETENTION: (&str, &str) = ("PTL451", "no-wal-kept-for-absent-replica");

/// The rule whose page explains what operators overwrite.
const OPERATOR: (&str, &str) = ("PTL572", "operator-overrides-setting");

/// A reboot or an upgrade usually takes no longer.
const USUAL_ABSENCE_SECONDS: f64 = 300.0;

/// Each finding with the number of steps after which it appears, and the time limits by the index of their step.
pub(crate) fn of(
    plan: &Plan,
    now: &check::Report<'_>,
    registry: &Registry,
    given: Given,
    settings: &Settings,
) -> (Vec<(usize, Problem)>, BTreeMap<usize, String>) {
    let judge = |snapshot: &Snapshot| check::judged(snapshot, registry, given, settings).findings;
    let counts = |finding: &Problem| Severity::Warning <= finding.severity && finding.caused_by.is_none();
    let snapshot = now.snapshot;
    let mut known: Vec<String> = now.findings.iter().filter(|it| counts(it)).map(|it| it.code.clone()).collect();
    let mut hazards: Vec<(usize, Problem)> = Vec::new();
    let stops_postgres = plan.obstacle.is_some()
        || plan.steps.iter().any(|Step { action, .. }| {
            action.starts_postgres()
                || matches!(action.verb, Verb::Stop | Verb::Reinit | Verb::Failover | Verb::PromoteCluster)
        });
    let mut named = HashSet::new();
    for finding in now.findings.iter().filter(|it| counts(it)) {
        let is_named = |(_, named): &(usize, Problem)| named.code == finding.code;
        let is_wanted = match finding.voided().iter().any(|it| bears_on(it, plan))
            || stops_postgres && registry.find(&finding.code).is_some_and(Rule::reads_probes)
            || finding.has(Trait::MissingMember)
        {
            // The same mistake in the files of several members would be printed as equal lines.
            true => named.insert((&finding.code, &finding.message)),
            false => finding.severity == Severity::Error && !hazards.iter().any(is_named),
        };
        hazards.extend(is_wanted.then(|| (0, finding.clone())));
    }
    let operator = snapshot.clusters.first().and_then(ClusterSnapshot::operator);
    if operator.is_some_and(|operator| plan.steps.iter().any(|step| step.action.is_undone_by(operator))) {
        let message = "the operator would revert a change made with patronictl, so this plan changes its resource";
        hazards.push((0, finding(OPERATOR, Severity::Warning, message.to_owned(), None)));
    }
    let mut upgraded = snapshot.clone();
    let mut time_limits = BTreeMap::new();
    for (index, Step { action, .. }) in plan.steps.iter().enumerate() {
        let release =
            (action.verb == Verb::UpgradePatroni).then(|| format!("{}.release={}", action.subject, action.value));
        if release.and_then(|fact| fact.parse().ok()).is_some_and(|fact| upgraded.assume(0, &fact).is_ok()) {
            let mut files = MemberFile::all(snapshot, &snapshot.clusters[0], given);
            let has_sites = action.value.parse().is_ok_and(|release| Behaviours::of(release).has(Behaviour::Sites));
            files.retain(|file| has_sites && file.member == Some(&action.subject));
            upgraded.clusters[0] = upgraded.clusters[0].with_configured_sites(&files);
            for finding in judge(&upgraded).into_iter().filter(counts) {
                if !known.contains(&finding.code) {
                    known.push(finding.code.clone());
                    hazards.push((index + 1, finding));
                }
            }
        }
        if action.ends_absence()
            && let Some((limit, warning)) = time_away(snapshot, &action.subject, given)
        {
            time_limits.insert(index, limit);
            hazards.extend(warning.map(|it| (0, it)));
        }
    }
    (hazards, time_limits)
}

/// A doubt about a restart matters where a step restarts the member.
fn bears_on(voided: &VoidedGuarantee, plan: &Plan) -> bool {
    let restarts =
        |Step { action, .. }: &Step| action.starts_postgres() && voided.denies(Guarantee::Restart, &action.subject);
    voided.guarantee != Guarantee::Restart
        || voided.is_error
        || plan.obstacle.is_some()
        || plan.steps.iter().any(restarts)
}

/// How long a member can stay away, and a warning if the measured time is shorter than such work takes.
fn time_away(snapshot: &Snapshot, member: &str, given: Given) -> Option<(String, Option<Problem>)> {
    let cluster = snapshot.clusters.first()?;
    let retention = WalRetention::of(snapshot, cluster, member, given)?;
    let time = cluster.leader().and_then(|leader| TimeAway::of(&cluster.probes, leader, retention));
    let measured = time.and_then(|time| words::measured_time_away(member, time));
    let is_short = time.is_some_and(|time| {
        let limits = time.kept_seconds.filter(|_| !retention.restores).into_iter().chain(time.disk_seconds);
        limits.fold(f64::INFINITY, f64::min) < USUAL_ABSENCE_SECONDS
    });
    let help = "wait for a quieter time, or check the free disk space and raise the setting shown under \"Time limit\"";
    let warning = measured
        .clone()
        .filter(|_| is_short)
        .map(|message| finding(WAL_RETENTION, Severity::Warning, message, Some(help)));
    let sentences: Vec<String> = [words::time_away(member, retention)].into_iter().chain(measured).collect();
    Some((sentences.join(". "), warning))
}

fn finding((code, slug): (&str, &str), severity: Severity, message: String, help: Option<&str>) -> Problem {
    Problem {
        code: code.to_owned(),
        slug: slug.to_owned(),
        severity,
        message,
        help: help.map(str::to_owned),
        ..Problem::default()
    }
}
