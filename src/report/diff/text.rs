//! What a configuration change does, for people: what it takes first, then every change, then what to do.

use unicode_width::UnicodeWidthStr;

use crate::decision::change::cluster::Standing;
use crate::decision::change::consequences::Consequence;
use crate::decision::change::transition::{State, Transition};
use crate::decision::change::{Change, Effect};
use crate::decision::quorum::margins::Property;
use crate::parse::python;
use crate::parse::tree::Value;
use crate::report::configuration::scalar::scalar;
use crate::report::diff::{Report, Row, grouped, places};
use crate::report::document::{Cell, Document, Role};
use crate::report::palette::Tone;
use crate::report::terminal::{Detail, counted, printable};
use crate::report::words;
use crate::report::words::change::{consequence, effect, event, meanwhile, not_followed, posture, reason, remark};
use crate::report::words::quorum::{property, stuck, tolerated};
use crate::rules::finding::{Finding, Severity};

/// A value is cut after so many characters.
const MAXIMUM_VALUE: usize = 60;
/// Settings with longer names do not line up.
const MAXIMUM_NAME: usize = 44;
/// So many places of a change are named.
const MAXIMUM_PLACES: usize = 4;
/// Of a list, so many items that come or go are shown.
const MAXIMUM_ITEMS: usize = 6;

/// The report for people.
pub fn document(report: &Report<'_>, detail: Detail) -> Document<'static> {
    let mut text = Text { report, rows: report.rows(), is_full: detail == Detail::Full, out: Document::default() };
    text.headline();
    if detail == Detail::Brief {
        return text.out;
    }
    text.refusals();
    text.changes();
    text.transition();
    text.findings();
    text.out.steps("What to do", report.worded_steps());
    text.remarks();
    text.out
}

struct Text<'a, 'b> {
    report: &'b Report<'a>,
    rows: Vec<Row<'b>>,
    /// Whether lists are printed to their end.
    is_full: bool,
    out: Document<'static>,
}

impl Text<'_, '_> {
    fn headline(&mut self) {
        let refused: Vec<&str> = self.refused().map(|(name, ..)| name).collect();
        let (word, text) = match (refused.is_empty(), self.rows.len()) {
            (false, _) => (Tone::Bad.of("REFUSED"), format!("Patroni does not accept it on {}", refused.join(", "))),
            (true, 0) if self.report.is_uncompared() => (Tone::Open.of("NOT COMPARED"), "see the remarks".to_owned()),
            (true, 0) => (Tone::Good.of("NOTHING CHANGES"), String::new()),
            (true, count) => {
                let restarts =
                    |row: &Row<'_>| matches!(row.change.effect, Effect::RestartPatroni | Effect::RestartPostgresql(_));
                let is_restarting = self.rows.iter().any(restarts);
                let consequences = self.report.cluster.consequences();
                let paint = match consequences.first().map(Consequence::is_loss) {
                    Some(true) => Tone::Bad,
                    _ if is_restarting => Tone::Open,
                    _ => Tone::Good,
                };
                // The table below shows what is gained beside the first one.
                let is_shown = |(index, it): &(usize, &Consequence)| {
                    *index == 0 || it.is_loss() || !matches!(it, Consequence::Margin { .. })
                };
                let shown = consequences.iter().filter(|it| !it.is_detail()).enumerate().filter(is_shown);
                let (slight, grave): (Vec<_>, Vec<_>) =
                    shown.partition(|(_, it)| matches!(it, Consequence::FailoverDelay { .. }) && is_restarting);
                let worded = |(_, it): (usize, &Consequence)| consequence(it);
                let grave = grave.into_iter().map(worded).chain([self.summary()]);
                let texts = grave.chain(slight.into_iter().map(worded));
                (paint.of(counted(count, "change").to_uppercase()), texts.collect::<Vec<_>>().join("; "))
            }
        };
        let findings = &self.report.findings;
        let mut more = Vec::new();
        match grouped(&findings.appeared, &self.report.after.snapshot.sources).len() {
            0 => {}
            1 => more.push("1 finding appears".to_owned()),
            count => more.push(format!("{count} findings appear")),
        }
        match grouped(&findings.vanished, &self.report.before.sources).len() {
            0 => {}
            1 => more.push("1 finding disappears".to_owned()),
            count => more.push(format!("{count} findings disappear")),
        }
        let parts: Vec<String> = [text].into_iter().filter(|text| !text.is_empty()).chain(more).collect();
        self.out.verdict(word, &parts.join("; "));
        let cluster = &self.report.cluster;
        let scope = cluster.scope.as_deref().filter(|scope| !scope.is_empty());
        let scope = scope.map(|scope| format!("Cluster {scope}: ")).unwrap_or_default();
        let leader = cluster.leader.as_ref().map(|leader| format!("leader {leader}, ")).unwrap_or_default();
        let [before, after] = &self.report.names;
        self.out.paragraph(2, 4, format!("{scope}{leader}{}; {before} → {after}", self.versions()))
    }

    /// `2 live, 1 with a restart of PostgreSQL on pg1, pg2`
    fn summary(&self) -> String {
        // What it takes, and whether the nodes are named.
        let kind = |effect: &Effect| match effect {
            Effect::RestartPatroni => ("with a restart of Patroni", true),
            Effect::RestartPostgresql(_) => ("with a restart of PostgreSQL", true),
            Effect::Standbys(_) => ("that Patroni carries out on standbys", false),
            Effect::Reload => ("with a reload", true),
            Effect::Live => ("live", false),
            Effect::Bootstrap => ("only for new clusters or replicas", false),
            Effect::Nothing(_) => ("without effect", false),
        };
        let mut kinds: Vec<(&str, bool)> = self.rows.iter().map(|row| kind(&row.change.effect)).collect();
        kinds.dedup();
        let parts = kinds.into_iter().map(|(text, names_nodes)| {
            let rows: Vec<&Row<'_>> = self.rows.iter().filter(|row| kind(&row.change.effect).0 == text).collect();
            let all = self.report.cluster.nodes.iter().map(|node| node.name.as_str());
            let nodes: Vec<&str> = all.filter(|name| rows.iter().any(|row| row.nodes.contains(name))).collect();
            let on = if names_nodes { format!(" on {}", nodes.join(", ")) } else { String::new() };
            format!("{} {text}{on}", rows.len())
        });
        parts.collect::<Vec<_>>().join("; ")
    }

    fn versions(&self) -> String {
        let nodes = &self.report.cluster.nodes;
        let distinct = |of: &dyn Fn(usize) -> String| {
            let mut all: Vec<String> = (0..nodes.len()).map(of).collect();
            all.sort();
            all.dedup();
            all.join(" and ")
        };
        let patroni = distinct(&|index| {
            let assumed = if nodes[index].is_version_told { "" } else { " (assumed)" };
            format!("{}{assumed}", words::release(nodes[index].version))
        });
        let postgres = distinct(&|index| {
            nodes[index].postgres.map_or_else(|| "of unknown version".to_owned(), |version| version.to_string())
        });
        format!("Patroni {patroni}, PostgreSQL {postgres}")
    }

    fn refused(&self) -> impl Iterator<Item = (&str, String)> {
        self.report.cluster.nodes.iter().filter_map(|node| match &node.standing {
            Standing::Refused(raised) => {
                Some((node.name.as_str(), format!("{raised}; a reload keeps the old configuration, a start fails")))
            }
            Standing::Rejected(raised) => Some((
                node.name.as_str(),
                format!("{raised}; it keeps the old dynamic configuration, and after a restart uses defaults"),
            )),
            _ => None,
        })
    }

    fn refusals(&mut self) {
        let mut reasons: Vec<(Vec<String>, String)> = Vec::new();
        for (name, why) in self.refused() {
            match reasons.iter_mut().find(|(_, known)| *known == why) {
                Some((names, _)) => names.push(name.to_owned()),
                None => reasons.push((vec![name.to_owned()], why)),
            }
        }
        for (names, why) in reasons {
            self.out.paragraph(2, 4, format!("{}: {why}", names.join(", ")));
        }
    }

    fn changes(&mut self) {
        let sources = &self.report.after.snapshot.sources;
        let all = self.report.cluster.nodes.iter().filter(|node| node.is_compared()).count();
        let head = |row: &Row<'_>| {
            let what = match row.change.effect {
                Effect::Nothing(_) => "no effect".to_owned(),
                _ => effect(row.change, sources),
            };
            let nodes = match row.nodes.len() {
                count if count == all && 4 < all => format!("all {all} nodes"),
                _ => row.nodes.join(", "),
            };
            (what, nodes)
        };
        let mut groups: Vec<((String, String), Vec<_>)> = Vec::new();
        let width = self.rows.iter().map(|row| row.change.path.join(".").width()).max().unwrap_or(0);
        for row in &self.rows {
            let name = printable(&row.change.path.join(".")).into_owned();
            let padding = " ".repeat(width.min(MAXIMUM_NAME).saturating_sub(name.width()));
            let mut places = places(row, self.report);
            let most = if self.is_full { places.len() } else { MAXIMUM_PLACES };
            let more = places.len().saturating_sub(most);
            places.truncate(most);
            if 0 < more {
                places.push(format!("{more} more"));
            }
            let why = match &row.change.effect {
                Effect::Nothing(why) => Some(reason(why, sources)),
                _ => None,
            };
            let place = Some(places.join(", ")).filter(|place| !place.is_empty());
            // Only a hidden part differs.
            let reads_alike = match (&row.change.before, &row.change.after) {
                (Some(before), Some(after)) => scalar(before) == scalar(after),
                _ => false,
            };
            let other = reads_alike.then(|| "another one".to_owned());
            let notes: Vec<String> = [other, place, why, row.change.remark.as_ref().map(|it| remark(it, sources))]
                .into_iter()
                .flatten()
                .collect();
            let mut text = values(row.change, if self.is_full { usize::MAX } else { MAXIMUM_ITEMS });
            if !notes.is_empty() {
                // Behind a list they would seem to be about its last item.
                text.push_str(if matches!(row.change.after, Some(Value::Sequence(_))) { "\n" } else { " " });
                text.push_str(&format!("({})", notes.join("; ")));
            }
            let line = ([Tone::Code.of(name), Cell::new(padding + "  ")], text);
            let head = head(row);
            match groups.iter_mut().find(|(known, _)| *known == head) {
                Some((_, lines)) => lines.push(line),
                None => groups.push((head, vec![line])),
            }
        }
        for ((what, nodes), lines) in groups {
            self.out.gap();
            self.out.line(Role::Heading, 2, [Tone::Bold.of(what), Cell::new(" ")], Some(4), format!("({nodes})"));
            for (name, text) in lines {
                self.out.line(Role::Paragraph, 4, name, Some(6 + width.min(MAXIMUM_NAME)), text);
            }
        }
    }

    fn transition(&mut self) {
        let consequences = self.report.cluster.consequences();
        let details: Vec<String> = consequences.iter().filter(|it| it.is_detail()).map(consequence).collect();
        if let [first, others @ ..] = details.as_slice() {
            // Margins of commits and writes mean nothing in a standby cluster.
            self.out.gap();
            self.out.field("Demotion", first);
            return others.iter().for_each(|text| self.out.field("", text));
        }
        match self.report.transition() {
            None => {}
            Some(Err(missing)) => {
                self.out.gap();
                let text = format!(
                    "unknown whether commits and failover are weaker on the way: {}; pass a dump (etcdctl get --prefix /service/ -w json)",
                    not_followed(missing)
                );
                self.out.field("Replication", &text)
            }
            Some(Ok(transition)) => self.margins(transition),
        }
    }

    fn margins(&mut self, transition: &Transition) {
        let members = transition.members;
        self.out.gap();
        let (before, after) = (posture(&transition.before), posture(&transition.after));
        match before == after {
            true => self.out.field("Replication", format!("{before}, as before")),
            false => self.out.field("Replication", format!("{before} → {after}")),
        }
        if let (Some(before), Some(after)) = (transition.before.tolerance, transition.after.tolerance) {
            let row = |of: Property| {
                let (before, after) = (before.of_property(of), after.of_property(of));
                let paint = if after < before { Tone::Bad } else { Tone::Good };
                [Cell::new(property(of)), Cell::new(tolerated(before, members)), paint.of(tolerated(after, members))]
            };
            let rows = Property::ALL.map(row);
            let titles = ["survive the loss of", "now", "in the end"];
            self.out.table(titles, rows);
        } else {
            self.out.field("", "too many members: no set of losses was evaluated");
        }
        if let Some(why) = &transition.stuck {
            self.out.field("On the way", [Tone::Bad.of("STUCK: "), Cell::new(stuck(why))]);
        }
        let shown: &[State] = if transition.states.len() < 2 { &[] } else { &transition.states };
        for (position, state) in shown.iter().enumerate() {
            let title = if position == 0 && transition.stuck.is_none() { "On the way" } else { "" };
            let when = match state.in_loop {
                0 => "at once".to_owned(),
                number => format!("loop {number}"),
            };
            let text = format!("{when}: {}{}", event(&state.event), meanwhile(state, members));
            match state.weaker.is_empty() {
                true => self.out.field(title, &text),
                false => self.out.field(title, [Tone::Bad.of("WEAKER "), Cell::new(text)]),
            }
        }
        if !shown.is_empty() {
            let text = format!("the leader's loop runs every {} s (loop_wait)", transition.loop_wait_seconds);
            self.out.field("", &text);
        }
    }

    fn findings(&mut self) {
        let findings = &self.report.findings;
        if findings.appeared.is_empty() && findings.vanished.is_empty() {
            return;
        }
        self.out.gap();
        let (before, after) = (&self.report.before.sources, &self.report.after.snapshot.sources);
        for (sign, list, sources) in [("appears ", &findings.appeared, after), ("vanishes", &findings.vanished, before)]
        {
            for (finding, places) in grouped(list, sources) {
                self.finding(sign, finding, &places);
            }
        }
        match findings.remaining {
            0 => {}
            count => {
                let text = format!("{} as before (patrolint check shows them)", counted(count, "finding"));
                self.out.paragraph(2, 4, &text)
            }
        }
    }

    fn finding(&mut self, sign: &str, finding: &Finding, places: &[String]) {
        let kind = format!("{}[{}]", finding.severity.name(), finding.code);
        let severity = if sign.starts_with('a') { finding.severity } else { Severity::Note };
        let first = [
            Cell::new(format!("{sign}  ")),
            Tone::Severity(severity).of(kind),
            Cell::new(format!(" {}: ", finding.slug)),
        ];
        let places = if places.is_empty() { String::new() } else { format!(" ({})", places.join(", ")) };
        self.out.line(Role::Paragraph, 2, first, Some(12), format!("{}{places}", finding.message))
    }

    fn remarks(&mut self) {
        let remarks = self.report.remarks();
        if remarks.is_empty() {
            return;
        }
        self.out.gap();
        self.out.fields("Remarks", &remarks);
    }
}

/// `30 → 20`; of lists what comes and what goes.
fn values(change: &Change, most: usize) -> String {
    if let (Some(Value::Sequence(before)), Some(Value::Sequence(after))) = (&change.before, &change.after) {
        let lacking = |one: &[crate::parse::tree::Node], other: &[crate::parse::tree::Node]| -> Vec<String> {
            one.iter().filter(|item| !other.contains(item)).map(|item| cut(&scalar(&item.value))).collect()
        };
        let signed = |sign: &'static str, items: Vec<String>| {
            let more = items.len().saturating_sub(most);
            let shown = items.into_iter().take(most).map(move |item| format!("{sign} {item}"));
            shown.chain((0 < more).then(|| format!("{sign} {more} more"))).collect::<Vec<_>>()
        };
        let mut lines = signed("−", lacking(before, after));
        lines.extend(signed("+", lacking(after, before)));
        if lines.is_empty() {
            lines.push("the same items in another order or number".to_owned());
        }
        return lines.join("\n");
    }
    let shown = |value: &Option<Value>, is_default: bool| match value {
        None => "not set".to_owned(),
        Some(value) if is_default && python::str(value).is_empty() => "not set".to_owned(),
        Some(value) => format!("{}{}", cut(&scalar(value)), if is_default { " (default)" } else { "" }),
    };
    let (before, after) =
        (shown(&change.before, change.is_from_default()), shown(&change.after, change.is_to_default()));
    format!("{before} → {after}")
}

fn cut(text: &str) -> String {
    match text.char_indices().nth(MAXIMUM_VALUE) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
