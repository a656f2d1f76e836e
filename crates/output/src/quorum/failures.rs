//! The tables of what each failure would do, and of how many failures are tolerated.

use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::document::{Cell, Document};
use patrolint_answer::phrase::listed;
use patrolint_answer::quorum::words;
use patrolint_decision::quorum::QuorumReport;
use patrolint_decision::quorum::contest::Nodes;
use patrolint_decision::quorum::margins::{Alike, Margins, Property, Writes, collapse};
use patrolint_decision::quorum::situation::Mode;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::VoidedGuarantee;

use crate::quorum::names::{set_text, winners_text};

/// So many kinds of failures are shown without `--verbose`.
const HEALTHY_ROWS: usize = 4;
const UNHEALTHY_ROWS: usize = 8;

/// With longer names rows wrap at 80 columns, so the harmless failures make room.
const UNWRAPPED_NAME_COLUMNS: usize = 24;

/// Adds a row for each kind of failure, and for each site.
pub(crate) fn add_table(report: &QuorumReport<'_>, is_healthy: bool, detail: Detail, out: &mut Document<'_>) {
    let Some(margins) = &report.margins else { return };
    // During an outage, further failures change nothing.
    if detail != Detail::Full && margins.outcome(0).writes == Writes::Stop {
        return;
    }
    let mut kinds = kinds(report, margins);
    if detail != Detail::Full {
        // Single failures and outages are the last to be left out.
        kinds.sort_by_key(|(_, set)| set.count_ones() > 1 && margins.outcome(*set).writes != Writes::Stop);
        kinds.truncate(if is_healthy { HEALTHY_ROWS } else { UNHEALTHY_ROWS });
        if is_healthy && kinds.iter().any(|(alike, _)| set_text(margins, alike).len() > UNWRAPPED_NAME_COLUMNS) {
            kinds.retain(|(_, set)| margins.outcome(*set).writes != Writes::GoOn);
        }
    }
    let members = kinds.iter().map(|(alike, set)| {
        let name = match *set {
            0 => "nothing else".to_owned(),
            set if set == margins.leader() => format!("{} (leader)", set_text(margins, alike)),
            _ => set_text(margins, alike),
        };
        [Cell::new(name), result(report, margins, *set, alike.count)]
    });
    let sites = report.sites.iter().map(|site| {
        let name = format!("site {} ({})", site.name, listed(&site.members));
        [Cell::new(name), result(report, margins, site.lost(margins), 1)]
    });
    let rows: Vec<[Cell; 2]> = members.chain(sites).collect();
    if !rows.is_empty() {
        out.gap();
        out.table(["if this fails", if detail == Detail::Full { "then" } else { "then (-v shows more)" }], rows);
    }
}

/// Each kind of failure with one set that stands for it, the smallest first.
fn kinds(report: &QuorumReport<'_>, margins: &Margins<'_>) -> Vec<(Alike, Nodes)> {
    let mut sets: Vec<Nodes> = (0..margins.names().len()).map(|index| 1 << index).collect();
    if report.situation.leader == report.situation.world.dead_leader() {
        sets.retain(|set| *set != margins.leader());
        sets.insert(0, 0);
    }
    for property in Property::ALL {
        sets.extend(margins.minimal_breaking(property));
    }
    sets.extend(margins.minimal_waiting());
    let mut seen = std::collections::HashSet::new();
    sets.retain(|set| *set != margins.contest.all() && seen.insert(*set));
    let mut groups: Vec<(Alike, Nodes)> = Vec::new();
    let kind = |set: &Nodes| {
        let outcome = margins.outcome(*set);
        let (is_won, is_kept) = (outcome.winners != 0, outcome.may_lack_commit == 0);
        let code = objection(report, margins, *set).map(|it| it.code.as_str());
        (set.count_ones(), code, outcome.is_race, outcome.has_dcs, is_won, is_kept, outcome.writes)
    };
    while let Some(first) = sets.first() {
        let wanted = kind(first);
        let (of_kind, others): (Vec<Nodes>, Vec<Nodes>) = sets.iter().partition(|set| kind(set) == wanted);
        let mut position = 0;
        for alike in collapse(margins.names().len(), &of_kind) {
            let representative = of_kind[position];
            position += alike.count;
            groups.push((alike, representative));
        }
        sets = others;
    }
    let is_leader = |set: Nodes| set == margins.leader() && set != 0;
    groups.sort_by_key(|(_, set)| (set.count_ones(), !is_leader(*set)));
    groups
}

/// What happens if these members fail; the set stands for `alike` sets, each with its own winners.
pub(crate) fn result(report: &QuorumReport<'_>, margins: &Margins<'_>, failed: Nodes, alike: usize) -> Cell {
    let (outcome, config) = (margins.outcome(failed), report.situation.config);
    if !outcome.holds(Property::Failover) {
        return Tone::Bad.of(match margins.contest.missing_votes(failed) {
            _ if !outcome.has_dcs => "outage: the DCS has no majority".to_owned(),
            Some((votes, needed)) => format!("outage: too few votes to promote a replica ({votes} of {needed})"),
            None => "outage: no replica is promoted".to_owned(),
        });
    }
    let seconds = outcome.writes.seconds(config).unwrap_or(0);
    if !outcome.is_race {
        return match (outcome.writes, objection(report, margins, failed)) {
            (Writes::Stop, _) => Tone::Bad.of("outage: commits block until a standby is back"),
            (_, Some(finding)) => Tone::Bad.of(format!("commits can block ({})", finding.code)),
            (Writes::GoOn, _) => Cell::new("writes continue"),
            (Writes::Elsewhere, _) => Cell::new("the standby leader stays"),
            _ => Cell::new(format!("commits block for up to {seconds} s")),
        };
    }
    let winners = if alike == 1 { winners_text(margins, failed) } else { "another replica".to_owned() };
    if let Some(finding) = objection(report, margins, failed) {
        return Tone::Bad.of(format!("a failover to {winners} is not safe ({})", finding.code));
    }
    let promoted = format!("{winners} is promoted; downtime up to about {seconds} s");
    match outcome.writes {
        Writes::Stop => {
            Tone::Bad.of(format!("outage: {winners} is promoted, but commits block until a standby is back"))
        }
        Writes::Elsewhere => Cell::new(format!("{winners} becomes the standby leader")),
        // With asynchronous replication that is true of every failover, and the report says so once.
        _ if outcome.may_lack_commit != 0 && report.situation.mode != Mode::Asynchronous => {
            Tone::Open.of(format!("{promoted}; data loss is possible"))
        }
        _ => Cell::new(promoted),
    }
}

/// The finding by which this failure ends worse than the votes suggest.
fn objection<'a>(report: &'a QuorumReport<'_>, margins: &Margins<'_>, failed: Nodes) -> Option<&'a VoidedGuarantee> {
    let outcome = margins.outcome(failed);
    if outcome.is_race {
        return report.warnings().find(|it| it.denies_failover_to(&margins.names_of(outcome.winners)));
    }
    report.warnings().find(|it| margins.names_of(failed).iter().any(|name| it.denies(Guarantee::Absence, name)))
}

/// Adds how many failures each guarantee tolerates, and the smallest ones that break it.
pub(crate) fn add_tolerances(report: &QuorumReport<'_>, out: &mut Document<'_>) {
    let (Some(margins), Some(tolerance)) = (&report.margins, report.tolerance()) else { return };
    let members = margins.names().len();
    let row = |property: Property| {
        let tolerated = tolerance.of_property(property);
        let steady = report.steady.map(|steady| steady.of_property(property));
        let broken = collapse(members, &margins.minimal_breaking(property));
        let broken: Vec<String> = broken.iter().map(|alike| set_text(margins, alike)).collect();
        let shown = match broken.len() {
            _ if margins.is_denied(&report.situation, property) => "one member (see the warning)".to_owned(),
            0 => "nothing".to_owned(),
            1..=4 => broken.join("; "),
            more => format!("{}; and {} more", broken[..4].join("; "), more - 4),
        };
        let paint = match tolerated {
            None | Some(0) => Tone::Bad,
            _ => Tone::Good,
        };
        let mut text = words::tolerated(tolerated, members);
        if let Some(steady) = steady.filter(|steady| *steady != tolerated) {
            text.push_str(&format!("; {} once /sync is updated", words::tolerated(steady, members)));
        }
        [Cell::new(words::property(property)), paint.of(text), Cell::new(shown)]
    };
    let rows: Vec<[Cell; 3]> = match report.situation.config.standby_cluster {
        true => vec![row(Property::Failover)],
        false => Property::ALL.map(row).to_vec(),
    };
    out.gap();
    out.table(["guarantee", "failures tolerated", "breaks if this fails"], rows);
    if let Some(text) = words::with_hosts_up(margins) {
        out.paragraph(2, 2, &text)
    }
}
