//! Votes and margins as pictures.

use patrolint_answer::document::Cell;
use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::picture::{MAX_MEMBERS, Picture, Shape};
use patrolint_answer::quorum::words;
use patrolint_decision::quorum::QuorumReport;
use patrolint_decision::quorum::margins::Property;
use patrolint_decision::quorum::seats::{Role, Seat};

/// Who counts for commits and for elections, below these titles.
pub(crate) fn votes(report: &QuorumReport<'_>, [commit, election]: [String; 2], seats: &[Seat<'_>]) -> Picture {
    let row = |counts: fn(&Seat<'_>) -> bool| {
        let state = |seat: &Seat<'_>| match counts(seat) {
            _ if seat.role == Role::Leader => Cell::new("leader"),
            true => Tone::Good.of("counts"),
            false => Tone::Open.of("does not count"),
        };
        seats.iter().take(MAX_MEMBERS).map(|seat| [Cell::new(seat.name), state(seat)]).collect()
    };
    let rows = vec![(commit, row(|seat| seat.commit.counts)), (election, row(|seat| seat.election.counts))];
    picture(report, if MAX_MEMBERS < seats.len() { "Votes of the first members" } else { "Votes" }, rows)
}

/// What holds after each number of losses.
pub(crate) fn margins(report: &QuorumReport<'_>) -> Option<Picture> {
    let (members, tolerance) = (report.margins.as_ref()?.names().len(), report.tolerance()?);
    let row = |property| {
        let state = |lost| match Some(lost) <= tolerance.of_property(property) {
            true if property == Property::Commits && !report.commits.behind().is_empty() => Tone::Open.of("see PTL335"),
            true => Tone::Good.of("holds"),
            false => Tone::Bad.of(if lost == 0 { "broken now" } else { "at risk" }),
        };
        let tiles = (0..members).map(|lost| [Cell::new(format!("{lost} down")), state(lost)]);
        (words::property(property).to_owned(), tiles.collect())
    };
    let applies = |property: &Property| !report.situation.config.standby_cluster || *property == Property::Failover;
    Some(picture(report, "Fault tolerance", Property::ALL.into_iter().filter(applies).map(row).collect()))
}

fn picture(report: &QuorumReport<'_>, title: &str, rows: Vec<(String, Vec<[Cell; 2]>)>) -> Picture {
    let doubt = if report.missing.is_empty() { "" } else { " (uncertain, because a fact is missing)" };
    Picture { title: format!("{title}{doubt}"), shape: Shape::Rows(rows) }
}
