//! What a configuration change does, for people: what it takes first, then every change, then what to do.

use unicode_width::UnicodeWidthStr;

use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::terminal::{Detail, printable};
use patrolint_answer::document::{Cell, Document, Role};
use patrolint_answer::phrase::counted;
use patrolint_answer::quorum::words::{property, stuck, tolerated};
use patrolint_answer::scalar::scalar;
use patrolint_decision::change::cluster::NotFollowed;
use patrolint_decision::change::transition::{State, Transition};
use patrolint_decision::change::{Change, Effect, Remark};
use patrolint_decision::quorum::margins::Property;
use patrolint_evidence::snapshot::checkout::ClusterName;
use patrolint_lint::check::grouping::grouped_by;
use patrolint_lint::check::help::{add_help, add_notes};
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Value;

use crate::diff::words::{consequence, effect, event, meanwhile, not_followed, posture, reason, remark};
use crate::diff::{Report, Row, grouped, places, summary};

/// A value is cut after so many characters.
const MAXIMUM_VALUE: usize = 60;
/// Settings with longer names do not line up.
const MAXIMUM_NAME: usize = 44;
/// So many places of a change are named.
const MAXIMUM_PLACES: usize = 4;
/// Of a list, so many items that come or go are shown.
const MAXIMUM_ITEMS: usize = 6;
/// A change that more clusters share is shown once.
const MAXIMUM_CLUSTERS: usize = 2;
/// Of the steps for several clusters, so many are shown.
const MAXIMUM_STEPS: usize = 7;
/// So many changed facts of one member are shown.
const MAXIMUM_STATE_CHANGES: usize = 12;

/// The report for people.
pub fn document(report: &Report<'_>, detail: Detail) -> Document<'static> {
    let (clusters, rows) = report.rows_by_cluster().into_iter().unzip();
    let mut text = Text { report, rows, clusters, is_full: detail == Detail::Full, out: Document::default() };
    text.out.titles = (2, 13);
    summary::add(report, &text.rows, detail, &mut text.out);
    if detail == Detail::Brief || detail == Detail::Usual && report.is_unrelated() {
        return text.out;
    }
    let leads_with_findings = report.after.is_checkout && report.reaches(Severity::Warning);
    if leads_with_findings {
        text.findings();
    }
    text.changes();
    text.state_changes();
    text.other_files();
    text.transition();
    if !leads_with_findings {
        text.findings();
    }
    text.steps();
    text.remarks();
    text.out
}

struct Text<'a, 'b> {
    report: &'b Report<'a>,
    rows: Vec<Row<'b>>,
    /// The cluster of each row, if there are several.
    clusters: Vec<Option<&'b ClusterName>>,
    /// Whether lists are printed to their end.
    is_full: bool,
    out: Document<'static>,
}

impl Text<'_, '_> {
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
            format!("{}{assumed}", nodes[index].version)
        });
        let postgres = distinct(&|index| {
            nodes[index].postgres.map_or_else(|| "of unknown version".to_owned(), |version| version.to_string())
        });
        format!("Patroni {patroni}, PostgreSQL {postgres}")
    }

    fn changes(&mut self) {
        let sources = &self.report.after.snapshot.sources;
        let all = self.report.cluster.nodes.iter().filter(|node| node.is_compared()).count();
        let head = |row: &Row<'_>, cluster: Option<&ClusterName>| {
            let what = match row.change.effect {
                Effect::Nothing(_) => match self.report.release_that_may_read(row.change) {
                    Some(release) => format!("Has no effect in Patroni {}", release.judged_as()),
                    None => "Has no effect".to_owned(),
                },
                _ => effect(row.change, sources),
            };
            let nodes = match row.nodes.len() {
                count if count == all && 4 < all => format!("all {all} nodes"),
                _ => row.nodes.join(", "),
            };
            (what, cluster.map_or_else(|| nodes.clone(), |cluster| format!("{cluster}: {nodes}")))
        };
        let mut lines = Vec::new();
        let widths = self.rows.iter().map(|row| row.change.path.join(".").width());
        let width = widths.filter(|width| *width <= MAXIMUM_NAME).max().unwrap_or(0);
        let mut has_bootstrap_remark = false;
        for (row, cluster) in self.rows.iter().zip(&self.clusters) {
            let name = printable(&row.change.path.join(".")).into_owned();
            let mut places = places(row, self.report);
            let most = if self.is_full { places.len() } else { MAXIMUM_PLACES };
            let more = places.len().saturating_sub(most);
            places.truncate(most);
            if 0 < more {
                places.push(format!("{more} more"));
            }
            let why = match &row.change.effect {
                Effect::Nothing(why) if self.report.release_that_may_read(row.change).is_none() => {
                    Some(reason(why, sources))
                }
                _ => None,
            };
            let place = Some(places.join(", ")).filter(|place| !place.is_empty());
            // Only a hidden part differs.
            let reads_alike = match (&row.change.before, &row.change.after) {
                (Some(before), Some(after)) => scalar(before) == scalar(after),
                _ => false,
            };
            let verb = if row.change.is_masked_by_capture() { "may differ" } else { "differs" };
            let other = reads_alike.then(|| format!("the hidden value {verb}"));
            // What holds for all of `bootstrap.dcs` is said at its first row.
            let is_new =
                |it: &&Remark| **it != Remark::DynamicStays || !std::mem::replace(&mut has_bootstrap_remark, true);
            let notes: Vec<String> =
                [other, place, why, row.change.remark.as_ref().filter(is_new).map(|it| remark(it, sources))]
                    .into_iter()
                    .flatten()
                    .collect();
            let mut text = values(row.change, if self.is_full { usize::MAX } else { MAXIMUM_ITEMS });
            if !notes.is_empty() {
                // Behind a list they would seem to be about its last item.
                text.push_str(if matches!(row.change.after, Some(Value::Sequence(_))) { "\n" } else { " " });
                text.push_str(&format!("({})", notes.join("; ")));
            }
            lines.push((head(row, *cluster), name, text));
        }
        // One edit of a template changes every cluster in the same way.
        let lines = grouped_by(lines, |((what, nodes), name, text)| ((what, name, text), nodes));
        let lines = lines.into_iter().flat_map(|((what, name, text), mut heads)| {
            if !self.is_full && self.report.has_several_clusters() && MAXIMUM_CLUSTERS < heads.len() {
                heads = vec![format!("{}; {}", heads[0], counted(heads.len() - 1, "more cluster"))];
            }
            heads.into_iter().map(move |nodes| ((what.clone(), nodes), (name.clone(), text.clone())))
        });
        for ((what, nodes), lines) in grouped_by(lines, |line| line) {
            self.out.gap();
            self.out.line(Role::Heading, 2, [Tone::Bold.of(what), Cell::new(" ")], Some(4), format!("({nodes})"));
            for (name, text) in lines {
                let padding = " ".repeat(width.saturating_sub(name.width()));
                let indent = if name.width() <= width { 6 + width } else { 6 };
                let name = [Tone::Code.of(name), Cell::new(padding + "  ")];
                self.out.line(Role::Paragraph, 4, name, Some(indent), text);
            }
        }
    }

    fn other_files(&mut self) {
        let files = self.report.other_files();
        if files.is_empty() {
            return;
        }
        self.out.gap();
        self.out.heading(2, "Other changed files, whose effect is not fully known");
        let most = if self.is_full { files.len() } else { MAXIMUM_ITEMS };
        let more = (most < files.len()).then(|| format!("and {} more, which -v shows", files.len() - most));
        for line in files.iter().take(most).map(|file| printable(file).into_owned()).chain(more) {
            self.out.line(Role::Paragraph, 4, "", Some(4), line);
        }
    }

    fn state_changes(&mut self) {
        let verb = if self.report.after.is_checkout { "Changes" } else { "Has changed" };
        for changes in self.report.state_changes.chunk_by(|one, next| one.place == next.place) {
            let place = Some(changes[0].place.as_str()).filter(|it| !it.is_empty()).unwrap_or("the DCS");
            self.out.gap();
            self.out.heading(2, &format!("{verb} ({})", printable(place)));
            let most = if self.is_full { changes.len() } else { MAXIMUM_STATE_CHANGES };
            for change in changes.iter().take(most) {
                let [before, after] = [&change.before, &change.after].map(|value| value.as_deref().unwrap_or("none"));
                let name = [Tone::Code.of(printable(&change.key)), Cell::new("  ")];
                self.out.line(
                    Role::Paragraph,
                    4,
                    name,
                    Some(6),
                    printable(&format!("{before} → {after}")).into_owned(),
                );
            }
            if most < changes.len() {
                self.out.line(
                    Role::Paragraph,
                    4,
                    "",
                    Some(4),
                    format!("and {} more, which -v shows", changes.len() - most),
                );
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
                self.out.field(
                    "Not checked",
                    format!("The effect on fault tolerance is unknown, because {}.", not_followed(missing)),
                );
                if matches!(missing, NotFollowed::NoMembers) {
                    self.out.field("", "Add a DCS dump to the first input. For etcd:");
                    self.out.command("", "etcdctl get --prefix /service/ -w json");
                }
            }
            // The consequences sum up an ordinary transition.
            Some(Ok(it)) if !self.is_full && it.stuck.is_none() && it.after.tolerance.is_some() => {}
            Some(Ok(transition)) => self.margins(transition),
        }
    }

    fn margins(&mut self, transition: &Transition) {
        let members = transition.members;
        self.out.gap();
        let (before, after) = (posture(&transition.before), posture(&transition.after));
        match before == after {
            true => self.out.field("Replication", format!("{before} (unchanged)")),
            false => self.out.field("Replication", format!("{before} → {after}")),
        }
        if let (Some(before), Some(after)) = (transition.before.tolerance, transition.after.tolerance) {
            let row = |of: Property| {
                let (before, after) = (before.of_property(of), after.of_property(of));
                let paint = if after < before { Tone::Bad } else { Tone::Good };
                [Cell::new(property(of)), Cell::new(tolerated(before, members)), paint.of(tolerated(after, members))]
            };
            let rows = Property::ALL.map(row);
            let titles = ["failures tolerated", "before", "after"];
            self.out.table(titles, rows);
        } else {
            self.out.field("", "Fault tolerance was not checked, because the cluster has too many members.");
        }
        if let Some(why) = &transition.stuck {
            self.out.field("Transition", Tone::Bad.of(stuck(why)));
        }
        let shown: &[State] = if transition.states.len() < 2 { &[] } else { &transition.states };
        for (position, state) in shown.iter().enumerate() {
            let title = if position == 0 && transition.stuck.is_none() { "Transition" } else { "" };
            let when = match state.in_loop {
                0 => "First".to_owned(),
                number => format!("In HA loop {number}"),
            };
            let text = format!("{when}, {}.{}", event(&state.event), meanwhile(state, members));
            match state.weaker.is_empty() {
                true => self.out.field(title, &text),
                false => self.out.field(title, Tone::Bad.of(text)),
            }
        }
        if !shown.is_empty() {
            let text = format!("The HA loop runs every {} s (loop_wait).", transition.loop_wait_seconds);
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
        for (finding, places) in grouped(&findings.appeared, after) {
            self.finding(&format!("New {}", finding.severity.name()), finding, &places);
            if let Some(help) = finding.help.as_ref().filter(|_| finding.severity >= Severity::Warning) {
                add_help(&mut self.out, "Fix", help);
                add_notes(&mut self.out, &finding.notes);
            }
        }
        for (finding, places) in grouped(&findings.vanished, before) {
            self.finding("Resolved", finding, if self.is_full { &places } else { &[] });
        }
        if findings.remaining > 0 {
            self.out
                .field("Unchanged", format!("{}; see patrolint check.", counted(findings.remaining, "other finding")));
        }
    }

    fn finding(&mut self, title: &str, finding: &Problem, places: &[String]) {
        let rule = if self.is_full { format!("{} {}", finding.code, finding.slug) } else { finding.code.clone() };
        let places = match places {
            [] => String::new(),
            [first, _, ..] if !self.is_full => format!(", {first} and {} more", places.len() - 1),
            _ => format!(", {}", places.join(", ")),
        };
        self.out.field(title, format!("{} ({rule}{places}).", finding.message));
    }

    fn steps(&mut self) {
        let report = self.report;
        let first = if report.is_refused() {
            Some("Do not apply this change. Correct the configuration, then run diff again.")
        } else if report.is_uncompared() {
            Some(
                "Pass the old and the new configuration of the same node. Run patrolint check on each to see whether it loads.",
            )
        } else if report.is_no_go() || report.after.has_state {
            None
        } else if report.reaches(Severity::Error) {
            Some("Fix the new errors before you apply this change. Then run diff again.")
        } else {
            report
                .reaches(Severity::Warning)
                .then_some("Fix the new warnings before you apply this change. Then run diff again.")
        };
        let mut advice = Vec::from_iter(first.map(str::to_owned));
        let mut steps = if report.is_refused() { Vec::new() } else { report.worded_steps() };
        if report.is_no_go() {
            advice.extend(steps.drain(..).map(|(text, _)| text));
        }
        if !self.is_full && report.has_several_clusters() && MAXIMUM_STEPS < steps.len() {
            let more = steps.split_off(MAXIMUM_STEPS).len();
            steps.push((format!("Go on with {}, which -v shows.", counted(more, "more step")), None));
        }
        if !advice.is_empty() {
            self.out.gap();
            self.out.fields("What to do", &advice);
        }
        self.out.steps(if first.is_some() { "How to apply it anyway" } else { "How to apply it" }, steps);
    }

    fn remarks(&mut self) {
        let cluster = &self.report.cluster;
        let scope = cluster
            .scope
            .as_deref()
            .filter(|scope| !scope.is_empty() && !self.report.has_several_clusters())
            .map(|scope| format!("cluster {scope}"));
        let leader = cluster.leader.as_ref().map(|leader| format!("leader {leader}"));
        let versions = (!cluster.nodes.is_empty()).then(|| self.versions());
        let facts: Vec<String> = scope.into_iter().chain(leader).chain(versions).collect();
        self.out.gap();
        self.out.fields("Note", &self.report.remarks());
        if !facts.is_empty() {
            self.out.field("Based on", facts.join(", "));
        }
        if self.is_full {
            self.out.field("Compared", self.report.names.join(" → "));
        }
    }
}

/// `30 → 20`; of lists what comes and what goes.
fn values(change: &Change, most: usize) -> String {
    if let (Some(Value::Sequence(before)), Some(Value::Sequence(after))) = (&change.before, &change.after) {
        let lacking = |one: &[patrolint_model::syntax::tree::Node],
                       other: &[patrolint_model::syntax::tree::Node]|
         -> Vec<String> {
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
            lines.push("the same items, reordered or repeated".to_owned());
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
