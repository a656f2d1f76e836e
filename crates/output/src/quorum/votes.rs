//! The table of who acknowledges commits and who votes.

use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::{Cell, Document};
use patrolint_answer::quorum::words;
use patrolint_decision::quorum::QuorumReport;
use patrolint_decision::quorum::seats::{Role, Seat};
use patrolint_decision::quorum::situation::Mode;
use patrolint_evidence::lag::Lag;

use crate::quorum::names::named;

/// With more members than this, those that are alike share a row.
const MAXIMUM_LISTED: usize = 8;

/// What a commit needs, and what a candidate needs.
pub(crate) fn titles(report: &QuorumReport<'_>) -> [String; 2] {
    let (commits, names) = (&report.commits, report.commits.names.len());
    let commit = match (report.situation.mode, commits.needed) {
        (Mode::Asynchronous, _) | (_, 0) => "commits need no standby".to_owned(),
        (Mode::Quorum, needed) if !commits.any_standby && commits.least < needed => {
            format!("commits need {} or {needed} of {names}", commits.least)
        }
        (Mode::Quorum, needed) if !commits.any_standby => format!("commits need {needed} of {names}"),
        (_, 1) => "commits need 1 standby".to_owned(),
        (_, needed) => format!("commits need {needed} standbys"),
    };
    let race = report.votes_needed.map(|needed| format!("promotion needs {} from others", words::votes(needed)));
    [commit, race.unwrap_or_else(|| "leader race".to_owned())]
}

/// Adds a row for each member.
pub(crate) fn add_table(report: &QuorumReport<'_>, seats: &[Seat<'_>], out: &mut Document<'_>) {
    let situation = &report.situation;
    let row = |(name, seat): &(String, &Seat<'_>)| {
        let rounding = report.seen.lag_rounding_bytes();
        let lag = seat.lag_bytes.map_or_else(|| "–".to_owned(), |lag| words::lag(&Lag::of(lag, rounding).to_string()));
        let paint = |counts: bool, text: String| match counts {
            true => Cell::new(text),
            false if seat.role == Role::Leader => Tone::Faint.of(text),
            false => Tone::Open.of(text),
        };
        let is_plain = situation.mode == Mode::Asynchronous;
        [
            Cell::new(name),
            Cell::new(words::role(seat.role)),
            paint(seat.commit.counts || is_plain, words::in_commits(&seat.commit.because)),
            paint(seat.election.counts, words::in_elections(&seat.election.because)),
            Cell::new(lag),
        ]
    };
    let [commit, race] = titles(report);
    out.gap();
    out.table(["member", "role", commit.as_str(), race.as_str(), "lag"], grouped(seats).iter().map(row));
    for seat in seats {
        let servers = situation.world.dcs_servers.on_host_of(seat.name);
        if !servers.is_empty() {
            out.paragraph(2, 4, format!("The host of {} also runs the DCS server {}.", seat.name, servers.join(", ")));
        }
    }
}

/// One seat for all members that are alike, if there are many, with all their names.
pub(crate) fn grouped<'a, 'b>(seats: &'b [Seat<'a>]) -> Vec<(String, &'b Seat<'a>)> {
    if seats.len() <= MAXIMUM_LISTED {
        return seats.iter().map(|seat| (seat.name.to_owned(), seat)).collect();
    }
    let is_alike = |one: &Seat<'_>, other: &Seat<'_>| {
        one.role == other.role
            && one.commit.because == other.commit.because
            && (one.election.counts, &one.election.because) == (other.election.counts, &other.election.because)
            && one.lag_bytes == other.lag_bytes
    };
    let mut groups: Vec<(&Seat<'_>, Vec<String>)> = Vec::new();
    for seat in seats {
        match groups.iter_mut().find(|(first, _)| is_alike(first, seat)) {
            Some((_, names)) => names.push(seat.name.to_owned()),
            None => groups.push((seat, vec![seat.name.to_owned()])),
        }
    }
    groups.into_iter().map(|(seat, names)| (named(&names, ", "), seat)).collect()
}
