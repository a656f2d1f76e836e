//! The same question for every release: what an upgrade changes.

use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::world::World;
use patrolint_model::behaviour::{Row, TABLE};
use patrolint_model::version::{KNOWN_RELEASES, PatroniVersion};

use crate::prediction::evaluation::evaluate;
use crate::prediction::outcome::{Evaluation, Outcome};
use crate::prediction::question::Question;

/// Releases that answer alike.
#[derive(Clone, Debug)]
pub struct ReleaseGroup {
    /// The releases, oldest first.
    pub releases: Vec<PatroniVersion>,
    /// What they lead to.
    pub outcome: Outcome,
    /// What happens with the newest of them.
    pub evaluation: Evaluation,
}

/// A step between two neighbouring releases at which the answer changes.
#[derive(Clone, Debug)]
pub struct ReleaseChange {
    /// The last release with the earlier answer.
    pub before: PatroniVersion,
    /// The first one with the later answer.
    pub after: PatroniVersion,
    /// The behaviours that changed there and decide: each of them alone brings the earlier answer back, or, if none does,
    /// all that changed.
    pub behaviours: Vec<&'static Row>,
}

/// Answers `question` as if all nodes and patronictl were of each known release.
pub fn across_releases(
    snapshot: &ClusterSnapshot,
    question: &Question,
    given: Given,
) -> (Vec<ReleaseGroup>, Vec<ReleaseChange>) {
    let mut groups: Vec<ReleaseGroup> = Vec::new();
    let mut changes = Vec::new();
    let mut earlier: Option<(PatroniVersion, Outcome)> = None;
    let mut world = World::collect(snapshot, given);
    for release in KNOWN_RELEASES {
        world.suppose_release(*release, |_, _| true);
        world.suppose_patronictl(*release);
        let evaluation = evaluate(&world, question);
        let outcome = evaluation.outcome();
        if let Some((before, known)) = earlier.filter(|(_, known)| *known != outcome) {
            let behaviours = deciding(&world, question, before, *release, &known);
            changes.push(ReleaseChange { before, after: *release, behaviours });
        }
        earlier = Some((*release, outcome.clone()));
        match groups.iter_mut().find(|group| group.outcome == outcome) {
            Some(group) => {
                group.releases.push(*release);
                group.evaluation = evaluation;
            }
            None => groups.push(ReleaseGroup { releases: vec![*release], outcome, evaluation }),
        }
    }
    (groups, changes)
}

/// The behaviours that changed from `before` to `after` and decide, tried one by one on the facts of `after`.
fn deciding(
    world: &World,
    question: &Question,
    before: PatroniVersion,
    after: PatroniVersion,
    earlier_outcome: &Outcome,
) -> Vec<&'static Row> {
    let changed: Vec<&Row> = TABLE.iter().filter(|row| row.holds_in(before) != row.holds_in(after)).collect();
    let restores = |row: &Row| {
        let mut supposed = world.clone();
        supposed.flip(row.behaviour);
        evaluate(&supposed, question).outcome() == *earlier_outcome
    };
    let deciding: Vec<&Row> = changed.iter().copied().filter(|row| restores(row)).collect();
    if deciding.is_empty() { changed } else { deciding }
}
