//! The bug of Patroni that decides a question.

use patrolint_evidence::world::World;
use patrolint_model::behaviour::{Behaviour, Behaviours, Row, TABLE};
use patrolint_model::version::{KNOWN_RELEASES, PatroniVersion};

use crate::prediction::Prediction;
use crate::prediction::evaluation::evaluate;
use crate::prediction::gate::Gate;
use crate::prediction::open::Value;
use crate::prediction::outcome::{Evaluation, Outcome};
use crate::prediction::question::Question;

/// Where the first record of a WAL segment begins, bytes: after the segment's long page header.
///
/// Source: src/include/access/xlog_internal.h, `SizeOfXLogLongPHD`, PostgreSQL 10 to 18.
const FIRST_RECORD: i128 = 40;
/// The size of a WAL segment unless initdb sets another one, bytes.
const SEGMENT: i128 = 16 << 20;

/// A bug of Patroni without which the request would go through, or a member would take over.
#[derive(Clone, Debug)]
pub struct KnownBug {
    /// What the releases do that fix it.
    pub fix: &'static Row,
    /// The releases that have the bug.
    pub releases: Vec<PatroniVersion>,
    /// The first release without it.
    pub fixed_in: PatroniVersion,
}

impl KnownBug {
    /// A leader that counts votes but does not exempt a named candidate from the quorum: in quorum mode it refuses each one.
    pub fn of_named_candidates() -> Option<Self> {
        Self::fixed_by(Behaviour::NamedCandidateSkipsQuorum, Self::refuses_named_candidates)
    }

    fn fixed_by(behaviour: Behaviour, has_bug: impl Fn(PatroniVersion) -> bool) -> Option<Self> {
        let fix = TABLE.iter().find(|row| row.behaviour == behaviour)?;
        let fixed_in = *KNOWN_RELEASES.iter().find(|version| fix.holds_in(**version))?;
        let releases = KNOWN_RELEASES.iter().copied().filter(|version| has_bug(*version)).collect();
        Some(Self { fix, releases, fixed_in })
    }

    /// Whether a leader of this release has that bug.
    pub fn refuses_named_candidates(version: PatroniVersion) -> bool {
        let behaviours = Behaviours::of(version);
        behaviours.has(Behaviour::LeaderCountsVotes) && !behaviours.has(Behaviour::NamedCandidateSkipsQuorum)
    }

    /// The bug that would refuse a request if the leader ran one of the releases that remain possible.
    pub(crate) fn in_possible_release(prediction: &Prediction) -> Option<Self> {
        let rows = prediction.depends_on.iter().flat_map(|dependency| &dependency.outcomes);
        let refusing = rows.filter(|(_, outcomes)| matches!(outcomes[..], [Outcome::Refused(Gate::Leader, _)]));
        let mut releases = refusing.flat_map(|(values, _)| values).flat_map(|value| match value {
            Value::Releases(releases) => releases.as_slice(),
            _ => &[],
        });
        let has_bug = |release: &PatroniVersion| Self::refuses_named_candidates(*release);
        let is_only_reason = releases.next().is_some_and(has_bug) && releases.all(has_bug);
        Self::of_named_candidates().filter(|_| is_only_reason)
    }

    /// The bug that refuses, if one does.
    pub(super) fn find(world: &World, question: &Question, evaluation: &Evaluation) -> Option<Self> {
        Self::of_candidate(world, question, evaluation).or_else(|| Self::of_position(world, question, evaluation))
    }

    /// A primary that stopped cleanly with `archive_mode`, and stored the first position of a segment that no replica received.
    fn of_position(world: &World, question: &Question, evaluation: &Evaluation) -> Option<Self> {
        let reading = world.read_by_leader();
        let position = reading.cluster().ok()?.last_lsn;
        let is_after_switch = reading.config().archives && position % SEGMENT == FIRST_RECORD;
        let has_bug = |version| !Behaviours::of(version).has(Behaviour::SwitchIsNoLag);
        if evaluation.accepted || world.leader().is_some() || !is_after_switch || !has_bug(world.leader_version()) {
            return None;
        }
        let mut fixed = world.clone();
        fixed.suppose_less_lag(SEGMENT);
        evaluate(&fixed, question).accepted.then(|| Self::fixed_by(Behaviour::SwitchIsNoLag, has_bug))?
    }

    /// A leader that refuses the named candidate, and would accept it with the fix.
    pub(super) fn of_candidate(world: &World, question: &Question, evaluation: &Evaluation) -> Option<Self> {
        if evaluation.gate != Some(Gate::Leader) || !Self::refuses_named_candidates(world.leader_version()) {
            return None;
        }
        let bug = Self::of_named_candidates()?;
        let leader = world.leader()?;
        let mut fixed = world.clone();
        fixed.suppose_release(bug.fixed_in, |name, _| name == leader);
        evaluate(&fixed, question).accepted.then_some(bug)
    }
}
