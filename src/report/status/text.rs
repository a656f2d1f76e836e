//! The status for people.

use crate::evidence::overview::{Known, Topic};
use crate::input::source_map::one_line;
use crate::report::coverage::add_to_document;
use crate::report::document::{Cell, Document};
use crate::report::monitoring::State;
use crate::report::palette::Tone;
use crate::report::status::{Status, fact, words};
use crate::report::terminal::{Detail, counted, size};
use crate::rules::finding::Severity;

/// So many findings are printed without `--verbose`.
const LISTED_FINDINGS: usize = 5;

/// The width of the titles.
const TITLE_WIDTH: usize = 16;

/// The verdict, the members, the predictions, the problems, and what was checked.
pub fn document(status: &Status, detail: Detail) -> Document<'static> {
    let (mut out, state) = (Document::default(), status.state());
    let tone = match state {
        State::Ok => Tone::Good,
        State::Warning | State::Unknown => Tone::Open,
        State::Critical => Tone::Bad,
    };
    out.verdict(tone.of(words::verdict(state)), &one_line(&words::summary(status)));
    out.titles = (2, TITLE_WIDTH);
    if detail != Detail::Brief {
        if !status.overview.members.is_empty() {
            out.gap();
            let rows = status.overview.members.iter().map(|(name, facts)| row(status, name, facts));
            out.table(["member", "host", "role", "state", "lag", "Patroni", "PostgreSQL"], rows);
        }
        out.gap();
        add_predictions(status, &mut out);
        add_findings(status, detail, &mut out);
    }
    let mut last = "";
    for (title, text) in status.readiness.rows(detail) {
        out.field(if std::mem::replace(&mut last, title) == title { "" } else { title }, text);
    }
    if detail != Detail::Brief {
        out.gap();
    }
    add_to_document(&status.coverage, 2, detail, &mut out);
    out
}

fn row(status: &Status, name: &str, facts: &[Known]) -> [Cell; 7] {
    let shown = |value: Option<&str>| value.map_or_else(|| Tone::Open.of("?"), Cell::new);
    let lag = match fact(facts, Topic::Lag).map(|lag| lag.parse().map_or_else(|_| lag.to_owned(), size)) {
        _ if status.overview.leader.as_deref() == Some(name) => Cell::new("-"),
        lag => shown(lag.as_deref()),
    };
    [
        Cell::new(name),
        shown(status.hosts.get(name).map(String::as_str)),
        shown(fact(facts, Topic::Role)),
        shown(fact(facts, Topic::State)),
        lag,
        shown(fact(facts, Topic::Patroni)),
        shown(status.postgresql(name, facts)),
    ]
}

fn add_predictions(status: &Status, out: &mut Document<'_>) {
    let Some(leader) = &status.overview.leader else {
        return out.field("Failover", &*one_line(&words::crash(status)));
    };
    let title = Some(format!("If {} crashes", one_line(leader))).filter(|title| title.len() < TITLE_WIDTH);
    out.field(title.as_deref().unwrap_or("If leader fails"), &*one_line(&words::crash(status)));
    out.field("Switchover", &*one_line(&words::switchover(status)));
}

fn add_findings(status: &Status, detail: Detail, out: &mut Document<'_>) {
    let listed = if detail == Detail::Full { usize::MAX } else { LISTED_FINDINGS };
    for (index, finding) in status.findings.iter().enumerate().take(listed) {
        let title = if finding.severity == Severity::Error { "Error" } else { "Warning" };
        out.field(title, &*one_line(&format!("{} ({})", finding.message, finding.code)));
        if let Some(help) = finding.help.as_ref().filter(|_| index == 0 || detail == Detail::Full) {
            out.field(if index == 0 { "Fix first" } else { "Fix" }, &*one_line(help));
        }
    }
    if let Some(more @ 1..) = status.findings.len().checked_sub(listed) {
        out.field("", format!("-v lists {}, and the fix of each.", counted(more, "more problem")));
    }
    if 0 < status.other_warnings {
        out.field("Configuration", format!("{}; run patrolint check.", counted(status.other_warnings, "warning")));
    }
}
