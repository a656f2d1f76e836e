//! Who counts: whether each member acknowledges commits, votes and can be promoted, and whether a switchover would be refused.

use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::{Cell, Document};
use patrolint_answer::phrase::any_of;
use patrolint_answer::prediction;
use patrolint_answer::prediction::consequence;
use patrolint_answer::quorum::words;
use patrolint_decision::prediction::{Prediction, Question, Verdict};
use patrolint_decision::quorum::QuorumReport;
use patrolint_decision::quorum::seats::{InCommits, InElections, Seat};
use patrolint_decision::quorum::situation::Mode;
use patrolint_evidence::world::WorldNode;
use patrolint_lint::check::grouping::grouped_by;
use patrolint_lint::known_bug::BugRule;

use crate::quorum::votes::grouped;

/// A switchover is predicted for so many candidates.
pub(crate) const MAXIMUM_CANDIDATES: usize = 8;

/// Adds a row for each member, and a sentence for each "no" that is not obvious.
pub(crate) fn add_table(report: &QuorumReport<'_>, seats: &[Seat<'_>], out: &mut Document<'_>) {
    let seats = grouped(seats);
    let answer = |is_so: bool| if is_so { Cell::new("yes") } else { Tone::Open.of("no") };
    let row = |(name, seat): &(String, &Seat<'_>)| {
        if report.situation.leader == Some(seat.name) {
            return [Cell::new(format!("{name} (leader)")), Cell::new("-"), Cell::new("-"), Cell::new("-")];
        }
        let is_synchronous = report.situation.mode != Mode::Asynchronous;
        let promotion = match is_catching_up(report, seat) {
            true => Tone::Open.of("not until it has caught up"),
            false => answer(seat.may_win),
        };
        [
            Cell::new(name),
            if is_synchronous { answer(seat.commit.counts) } else { Cell::new("no (asynchronous)") },
            if report.votes_needed.is_some() { answer(seat.votes) } else { Cell::new("-") },
            promotion,
        ]
    };
    out.gap();
    out.table(["member", "acknowledges commits", "votes", "can be promoted"], seats.iter().map(row));
    let replicas = seats.iter().filter(|(_, seat)| report.situation.leader != Some(seat.name));
    let reasons: Vec<String> = replicas.flat_map(|(name, seat)| why_not(report, name, seat)).collect();
    if !reasons.is_empty() {
        out.gap();
        out.fields("Why not", &reasons);
    }
}

fn is_catching_up(report: &QuorumReport<'_>, seat: &Seat<'_>) -> bool {
    let (world, name) = (report.situation.world, seat.name);
    let has_other_obstacle = matches!(seat.election.because, InElections::NotSync | InElections::Paused);
    let is_allowed = |node: &WorldNode| node.advances() && !node.local.tags.nofailover();
    world.leader().is_some()
        && world.is_lagging(name)
        && world.nodes.get(name).is_some_and(is_allowed)
        && !has_other_obstacle
}

fn why_not(report: &QuorumReport<'_>, name: &str, seat: &Seat<'_>) -> Vec<String> {
    let mut reasons = Vec::new();
    let is_obvious =
        matches!(seat.commit.because, InCommits::NotAwaited | InCommits::MadeElsewhere | InCommits::Stranger);
    if !seat.commit.counts && !is_obvious {
        reasons.push(format!("{name} {}.", words::in_commits(&seat.commit.because)));
    }
    if !seat.may_win || report.votes_needed.is_some() && !seat.votes {
        reasons.push(format!("{name} {}.", words::in_elections(&seat.election.because)));
    }
    reasons
}

/// Whether Patroni would accept a manual switchover, without a candidate and to each one.
pub(crate) fn switchover(report: &QuorumReport<'_>, seats: &[Seat<'_>]) -> Vec<String> {
    let mut predictions = report.switchovers(MAXIMUM_CANDIDATES);
    let has_winner = seats.iter().any(|seat| seat.may_win);
    let Some(unnamed) = predictions.next().map(|any| result(&any, has_winner)) else { return Vec::new() };
    let mut results = Vec::new();
    for prediction in predictions {
        let Question::Change { request, .. } = &prediction.question else { continue };
        let candidate = request.candidate().unwrap_or_default().to_owned();
        let is_explained = seats.iter().any(|seat| seat.name == candidate && !seat.may_win);
        results.push((result(&prediction, !is_explained), candidate));
    }
    let groups = grouped_by(results, |result| result);
    if let [(result, names)] = groups.as_slice()
        && *result == unnamed
        && names.len() + 1 == report.situation.world.nodes.len()
    {
        return vec![format!("With or without a candidate, it {result}.")];
    }
    let named = groups.iter().map(|(result, names)| format!("To {}, it {result}.", any_of(names)));
    named.chain([format!("Without a candidate, it {unnamed}.")]).collect()
}

/// What happens to a request, as a predicate. A reason that the table already gives is left out.
fn result(prediction: &Prediction, with_reason: bool) -> String {
    let bug = prediction.known_bug.as_ref().and_then(|bug| Some((bug, BugRule::on(bug)?.code)));
    match (prediction.verdict, bug) {
        (Verdict::Accepted, _) => match prediction.objection() {
            Some(finding) => format!("would be accepted, but it is not safe ({})", finding.code),
            None => "would be accepted".to_owned(),
        },
        (verdict, Some((bug, code))) => {
            let (releases, fixed_in) = (prediction::words::ranges(&bug.releases), bug.fixed_in);
            let why = if verdict == Verdict::Refused { "because of a bug in" } else { "if the leader runs" };
            format!("would be refused {why} Patroni {releases} ({code}, fixed in {fixed_in})")
        }
        (Verdict::Refused, None) => match consequence::reasons(prediction).first().filter(|_| with_reason) {
            Some(reason) => format!("would be refused. {}", reason.trim_end_matches('.')),
            None => "would be refused".to_owned(),
        },
        (Verdict::Depends, None) => {
            let missing =
                prediction.depends_on.first().map(|dependency| prediction::words::missing(&dependency.missing));
            format!("depends on {}", missing.unwrap_or_default())
        }
    }
}
