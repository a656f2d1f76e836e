//! Finds out what another release of Patroni changes for this cluster, and adds that to the plan that installs it.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_decision::prediction::Verdict;
use patrolint_evidence::member_files::MemberFile;
use patrolint_evidence::procedure_facts::postgres_versions;
use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::unknown_release;
use patrolint_evidence::upkeep::Upkeep;
use patrolint_evidence::world::World;
use patrolint_lint::analysis::{Analysis, AnalysisError};
use patrolint_lint::breaking_changes::UpgradeFacts;
use patrolint_lint::check;
use patrolint_lint::pages::page::Consequence;
use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::config::schema::Document;
use patrolint_model::config::spot::Spot;
use patrolint_model::version::PatroniVersion;

use crate::plan;
use crate::plan::Plan;
use crate::plan::step::Obstacle;
use crate::release::changes::{KnownBug, ReleaseChanges};
use crate::release::effects::{ChangedAnswer, changed_answers};

/// Completes the report on a plan that installs `target`. A breaking change that would stop the cluster refuses the plan.
pub(crate) fn add_release_changes(
    analysis: &Analysis,
    mut report: plan::report::Report,
    target: PatroniVersion,
) -> Result<plan::report::Report, AnalysisError> {
    let cluster = analysis.cluster()?;
    let releases = Vec::from_iter(analysis.world(cluster).nodes.values().map(|node| node.version()));
    if releases.iter().all(|release| *release == target) {
        return Ok(report);
    }
    report.coverage.add_gaps(unknown_release::of_unknown_target(target));
    // Without the present release or the settings, one side of the comparison would be a guess.
    if report.verdict() == Verdict::Depends {
        return Ok(report);
    }
    let changes = release_changes(analysis, cluster, &releases, target);
    let blocker = changes.breaking.iter().find_map(|change| Some((change.blocker?, change.action)));
    if let Some((cause, remedy)) = blocker
        && report.plan.obstacle.is_none()
    {
        report.plan = Plan::without_steps(report.plan.goal.clone(), Some(Obstacle::BreakingChange { cause, remedy }));
    }
    report.release_changes = Some(changes);
    Ok(report)
}

fn release_changes(
    analysis: &Analysis,
    cluster: &ClusterSnapshot,
    releases: &[PatroniVersion],
    target: PatroniVersion,
) -> ReleaseChanges {
    let files = MemberFile::all(analysis.snapshot(), cluster, analysis.given);
    let config = analysis.world(cluster).read_by_leader().config();
    let facts = UpgradeFacts {
        cluster,
        files: &files,
        releases,
        postgres_major: postgres_versions(analysis.snapshot(), cluster, analysis.given)
            .into_values()
            .map(|it| it.major())
            .max(),
        is_strict: config.synchronous_mode && config.synchronous_mode_strict,
        is_standby_cluster: config.standby_cluster,
    };
    let (breaking, unsettled) = facts.breaking_changes(target);
    let present_bugs = known_bugs(analysis, analysis.given);
    let later_bugs = known_bugs(analysis, Given { patroni: Some(target), ..analysis.given });
    let (newly_read, no_longer_read) = changed_keys(&facts, target);
    ReleaseChanges {
        from: BTreeSet::from_iter(releases.iter().copied()),
        target,
        answers: answers_with(analysis, cluster, &files, target),
        newly_read,
        no_longer_read,
        fixed_bugs: only_in(&present_bugs, &later_bugs),
        new_bugs: only_in(&later_bugs, &present_bugs),
        breaking,
        unsettled,
    }
}

/// The answers that differ once all members and patronictl run `target`.
fn answers_with(
    analysis: &Analysis,
    cluster: &ClusterSnapshot,
    files: &[MemberFile<'_>],
    target: PatroniVersion,
) -> Vec<ChangedAnswer> {
    let before = analysis.world(cluster);
    let mut after = if Behaviours::of(target).has(Behaviour::Sites) {
        World::collect(&cluster.with_configured_sites(files), analysis.given)
    } else {
        before.clone()
    };
    after.suppose_release(target, |_, _| true);
    after.suppose_patronictl(target);
    changed_answers(before, after, &Upkeep::of_members(cluster, &analysis.snapshot().configurations))
}

/// The known bugs whose conditions hold in this input. Those that take effect now come first, then the most harmful ones.
fn known_bugs(analysis: &Analysis, given: Given) -> Vec<KnownBug> {
    let mut bugs = BTreeMap::new();
    for finding in check::judged(analysis.snapshot(), analysis.registry(), given, &analysis.settings).findings {
        let Some(rule) = analysis.registry().find(&finding.code).filter(|rule| rule.page().affects.is_some()) else {
            continue;
        };
        let (is_latent, worst) = (finding.latent_in.is_some(), rule.page().worst);
        let is_serious = !is_latent || worst != Consequence::Other;
        let bug = KnownBug { code: finding.code.clone(), title: rule.title().to_owned(), is_serious };
        bugs.entry(finding.code).or_insert(((is_latent, worst as u8), bug));
    }
    let mut ranked = Vec::from_iter(bugs.into_values());
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, bug)| bug).collect()
}

fn only_in(bugs: &[KnownBug], others: &[KnownBug]) -> Vec<KnownBug> {
    bugs.iter().filter(|bug| others.iter().all(|other| other.code != bug.code)).cloned().collect()
}

/// The keys in the configuration that `target` begins to read, and those that it no longer reads.
fn changed_keys(facts: &UpgradeFacts<'_>, target: PatroniVersion) -> (Vec<String>, Vec<String>) {
    // Every member reads `/config`.
    let dynamic = facts.cluster.written_config().map(|root| (root, Document::Dynamic, facts.releases));
    let local = facts.files.iter().map(|file| (file.document, Document::Local, std::slice::from_ref(&file.release)));
    let (mut newly_read, mut no_longer_read) = (BTreeSet::new(), BTreeSet::new());
    for (root, document, readers) in dynamic.into_iter().chain(local) {
        for spot in Spot::all(root, document, "") {
            let Some(key) = spot.key else { continue };
            let is_read = key.is_in(target);
            if readers.iter().any(|reader| key.is_in(*reader) != is_read) {
                let changed = if is_read { &mut newly_read } else { &mut no_longer_read };
                changed.insert(spot.shown());
            }
        }
    }
    (outermost(&newly_read), outermost(&no_longer_read))
}

/// A section stands for the keys in it.
fn outermost(paths: &BTreeSet<String>) -> Vec<String> {
    let is_in_other = |path: &str| path.match_indices(['.', '[']).any(|(end, _)| paths.contains(&path[..end]));
    paths.iter().filter(|path| !is_in_other(path)).cloned().collect()
}
