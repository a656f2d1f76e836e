//! A `check` report for people: the result, the findings with the lines they are about, then what was and was not checked.

use std::collections::HashSet;

use patrolint_answer::coverage::words::layers;
use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::document::{Block, Cell, Document, Role};
use patrolint_answer::phrase::{counted, listed};
use patrolint_evidence::snapshot::{ClusterSnapshot, RestAnswer};
use patrolint_formats::dump::DcsKind;
use patrolint_model::problem::{Label, Problem};
use patrolint_model::severity::{Confidence, Severity};
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::Span;

use crate::check::grouping::{FindingGroup, distinct, grouped, grouped_by};
use crate::check::help::add_help;
use crate::check::known_bugs::KnownBugs;
use crate::check::summary::Placement;
use crate::check::{Report, digest, notes, summary};
use crate::findings::omission::OmissionReason;
use crate::findings::suppression::By;

/// So many further places of a finding are listed.
const MAX_PLACES: usize = 10;
/// A healthy answer has 15 rows. The headline, the title of the notes and two blank lines take four.
const ROWS_OF_NOTES_AND_SUMMARY: usize = 11;

/// The report for people.
///
/// Findings with the same content for several nodes are shown and counted once.
pub fn document<'a>(placement: Placement, report: &'a Report<'_>, detail: Detail) -> Document<'a> {
    let mut out = Document::of_lines();
    let groups = grouped(report.findings.iter().filter(|finding| finding.latent_in.is_none()), report.snapshot);
    let shows_notes = report.shows_notes || detail == Detail::Full;
    let is_digest = !shows_notes && digest::is_needed(report, &groups);
    let mut closing = Vec::new();
    if detail != Detail::Brief {
        summary::add_headline(report, &groups, placement, &mut out);
        out.gap();
        closing = match is_digest {
            true => summary::closing_of_digest(report, &groups),
            false => summary::closing_lines(report, &groups, detail),
        };
    }
    let least_in_full = if is_digest { Severity::Error } else { Severity::Warning };
    let (full, compact): (Vec<_>, Vec<_>) =
        groups.iter().partition(|group| shows_notes || least_in_full <= group.first().severity);
    for group in &full {
        out.push(Block::Finding(group.first().severity, finding(report, detail, group)));
    }
    let is_listed = |bugs: &KnownBugs<'_>| shows_notes || !full.is_empty() && bugs.serious().next().is_some();
    let (listed_bugs, compact_bugs): (Vec<_>, Vec<_>) = KnownBugs::of(report).into_iter().partition(is_listed);
    for bugs in listed_bugs {
        bugs.write(if shows_notes { Detail::Full } else { detail }, &mut out);
    }
    let taken: usize = closing.iter().chain([&layers(&report.coverage())]).map(|line| notes::rows(0, 2, line)).sum();
    let room = ROWS_OF_NOTES_AND_SUMMARY.saturating_sub(if full.is_empty() { taken } else { 0 });
    if is_digest {
        digest::add(report, &compact, &mut out);
    }
    notes::add(if is_digest { &[] } else { &compact }, &compact_bugs, room, &mut out);
    if detail == Detail::Full {
        write_inputs(report, &mut out);
    }
    for line in closing {
        let indent = line.len() - line.trim_start().len();
        out.paragraph(indent, indent + 2, line.trim_start());
    }
    out
}

fn finding<'a>(report: &'a Report<'_>, detail: Detail, group: &FindingGroup<'a>) -> Document<'a> {
    let (finding, mut out) = (group.first(), Document::of_lines());
    out.titles = (2, 6);
    let kind = Tone::Severity(finding.severity).of(format!("{}[{}]", finding.severity.name(), finding.code));
    let lead = [kind, Cell::new(" "), Tone::Bold.of(&finding.slug), Cell::new(": ")];
    out.line(Role::Heading, 0, lead, Some(4), &group.message);
    add_locations(report, detail, group, &mut out);
    let helps = group.help.iter().flat_map(|help| help.lines()).map(str::to_owned).collect();
    for (index, help) in shortened(helps, detail).iter().enumerate() {
        add_help(&mut out, if index == 0 { "help:" } else { "" }, help);
    }
    for (index, note) in shortened(group.notes.clone(), detail).into_iter().enumerate() {
        out.field(if index == 0 { "note:" } else { "" }, note);
    }
    if let Some(cause) = &finding.caused_by {
        out.paragraph(2, 2, format!("This is a consequence of {}.", cause.code));
    }
    match finding.confidence {
        Confidence::High => {}
        Confidence::Medium => out.paragraph(2, 2, "Confidence: medium. This may not apply to an unusual setup."),
        Confidence::Low => out.paragraph(2, 2, "Confidence: low. Ignore this if it is intended."),
    }
    out.field("more:", format!("patrolint explain {}", finding.code));
    out.gap();
    out
}

/// The excerpts of the first finding, and where the others are.
fn add_locations<'a>(report: &'a Report<'_>, detail: Detail, group: &FindingGroup<'a>, out: &mut Document<'a>) {
    let sources = &report.snapshot.sources;
    let raw_name = |id: SourceId| if detail == Detail::Full { None } else { name_of_raw_data(report, id) };
    let most = if detail == Detail::Full { usize::MAX } else { MAX_PLACES };
    let mut files = by_source(&group.first().labels);
    files.retain(|(source, _)| raw_name(*source).is_none());
    for (source, labels) in files.iter().take(most) {
        out.push(Block::Excerpt(sources.get(*source), labels.clone()));
    }
    if let Some(more @ 1..) = files.len().checked_sub(most) {
        out.paragraph(2, 2, format!("and {} (-v shows them)", counted(more, "more file")));
    }
    let own = &group.first().labels;
    let is_elsewhere = |span: Span| raw_name(span.source).is_none() && own.iter().all(|label| label.span != span);
    let others = group.findings[1..].iter().filter(|other| other.span().is_some_and(is_elsewhere));
    let places = shortened(distinct(others.filter_map(|other| place(report, other))), detail);
    out.fields("also:", &[shortened(group.similar.clone(), detail), places].concat());
    let keys = group.findings.iter().flat_map(|finding| &finding.labels).filter_map(|label| {
        let name = raw_name(label.span.source)?;
        Some(if label.text.is_empty() { name } else { format!("{name} ({})", label.text) })
    });
    out.fields("from:", &shortened(distinct(keys), detail));
}

/// What to call a text that Patroni wrote and nobody edits. `None` for a user's file, and for the YAML of `patronictl show-config`.
fn name_of_raw_data(report: &Report<'_>, id: SourceId) -> Option<String> {
    let source = report.snapshot.sources.get(id);
    if let Some(request) = source.name.strip_prefix("rest:") {
        return Some(format!("REST response of {}", request.trim_end_matches("/patroni")));
    }
    let is_json = source.text.trim_start().starts_with(['{', '[']);
    if let Some(key) = source.name.strip_prefix("dcs:") {
        return (is_json || !source.has_lines).then(|| format!("DCS key {key}"));
    }
    // A saved GET /cluster or `patronictl list -f json`.
    (is_json && ["\"members\":", "\"Member\":"].iter().any(|key| source.text.contains(key)))
        .then(|| source.name.clone())
}

fn shortened(mut lines: Vec<String>, detail: Detail) -> Vec<String> {
    if detail != Detail::Full && MAX_PLACES < lines.len() {
        let more = lines.split_off(MAX_PLACES).len();
        lines.push(format!("and {more} more (-v lists them)"));
    }
    lines
}

/// The labels of each source, sources in order of first appearance.
fn by_source(labels: &[Label]) -> Vec<(SourceId, Vec<&Label>)> {
    grouped_by(labels, |label| (label.span.source, label))
}

/// `patroni.yml:41:3`
fn place(report: &Report<'_>, finding: &Problem) -> Option<String> {
    let span = finding.labels.first()?.span;
    let source = report.snapshot.sources.get(span.source);
    let position = source.position(span.start);
    Some(format!("{}:{}:{}", source.name, position.line, position.column))
}

fn write_inputs(report: &Report<'_>, out: &mut Document<'_>) {
    let mut lines = Vec::new();
    for cluster in &report.snapshot.clusters {
        lines.push(format!("cluster {}: {}", cluster_name(cluster), cluster_contents(cluster)));
    }
    for configuration in &report.snapshot.configurations {
        let name = |source| &report.snapshot.sources.get(source).name;
        let node = configuration.node.as_ref().map_or_else(String::new, |node| format!(" of node {node}"));
        let files = configuration.files().into_iter().flatten();
        lines.extend(files.map(|file| format!("{}: configuration{node}", name(file.source))));
        let environment = configuration.environment.as_ref();
        lines.extend(environment.map(|environment| format!("{}: environment{node}", name(environment.source()))));
    }
    lines.dedup();
    // Configurations are listed by node.
    let files = report.snapshot.configurations.iter().filter_map(|configuration| configuration.files()).flatten();
    let configurations: HashSet<&str> =
        files.map(|file| report.snapshot.sources.get(file.source).name.as_str()).collect();
    let origins = report.snapshot.origin_files.iter();
    let origins: HashSet<&str> = origins.map(|source| report.snapshot.sources.get(*source).name.as_str()).collect();
    let is_listed = |name: &str| configurations.contains(name) && !origins.contains(name);
    let read = report.snapshot.read.iter().filter(|file| !is_listed(&file.name));
    let read = grouped_by(read, |file| (file.form.clone().into_owned(), file.name.as_str()));
    let read: Vec<String> = read.into_iter().map(|(form, names)| format!("{form}: {}", names.join(", "))).collect();
    lines.extend(read);
    write_list("Read:", &lines, out);
    let skipped = grouped_by(&report.snapshot.skipped, |skipped| (skipped.reason.clone(), skipped.name.as_str()));
    let skipped = skipped.into_iter().map(|(reason, names)| format!("{reason}: {}", names.join(", ")));
    write_list("Not used:", &skipped.collect::<Vec<_>>(), out);
    let allowed = report.suppressed.iter().map(|suppressed| {
        let finding = &suppressed.finding;
        let place = place(report, finding).map_or_else(String::new, |place| format!("{place}: "));
        let details = match &suppressed.by {
            By::Settings { owner, until } => {
                let owner = owner.iter().map(|owner| format!("owner: {owner}"));
                owner.chain(until.iter().map(|until| format!("until {until}"))).collect::<Vec<_>>().join(", ")
            }
            By::Comment | By::Baseline => String::new(),
        };
        let details = if details.is_empty() { details } else { format!(" ({details})") };
        format!("{place}{} {}: {}{details}", finding.code, finding.slug, suppressed.reason)
    });
    write_list("Suppressed:", &allowed.collect::<Vec<_>>(), out);
    let omitted = report.omitted.iter().map(|omitted| {
        let Problem { code, slug, .. } = &omitted.finding;
        let place = place(report, &omitted.finding).map_or_else(String::new, |place| format!("{place}: "));
        let reason = match omitted.reason {
            OmissionReason::OnlyBeforeMaintenance => {
                format!("it matters only before maintenance; --select {code} shows it")
            }
            OmissionReason::Usual => format!("most correct repositories get this note; --select {code} shows it"),
            OmissionReason::Overridden => "every node overrides this dynamic value".to_owned(),
        };
        format!("{place}{code} {slug}: {reason}")
    });
    write_list("Not reported:", &distinct(omitted), out)
}

/// A heading and its lines; nothing if there are none.
fn write_list(heading: &str, lines: &[String], out: &mut Document<'_>) {
    if lines.is_empty() {
        return;
    }
    out.heading(0, heading);
    for line in lines {
        out.paragraph(2, 4, line);
    }
    out.gap()
}

/// `demo (/service/demo)`
fn cluster_name(cluster: &ClusterSnapshot) -> String {
    let group = cluster.group.map_or_else(String::new, |group| format!("/{group}"));
    format!("{0} (/{1}/{0}{group})", cluster.name(), cluster.namespace)
}

fn cluster_contents(cluster: &ClusterSnapshot) -> String {
    let mut parts = Vec::new();
    if let Some(dcs) = &cluster.dcs {
        let kind = match dcs.kind {
            DcsKind::Etcd3 => "etcd (API v3)",
            DcsKind::Etcd2 => "etcd (API v2)",
            DcsKind::ZooKeeper => "ZooKeeper",
            DcsKind::Consul => "Consul",
            DcsKind::Kubernetes => "Kubernetes",
            DcsKind::Unknown => "a DCS",
        };
        let revision = dcs.revision.map_or_else(String::new, |revision| format!(" at revision {revision}"));
        parts.push(format!("{} of {kind}{revision}", counted(dcs.keys.len(), "key")));
    } else {
        parts.push("no DCS keys".to_owned());
    }
    let (answered, silent): (Vec<_>, Vec<_>) =
        cluster.rest.iter().partition(|(_, answer)| matches!(answer, RestAnswer::Answered { .. }));
    let names = |members: Vec<(&String, &RestAnswer)>| -> Vec<String> {
        members.into_iter().map(|(name, _)| name.clone()).collect()
    };
    match listed(&names(answered)).as_str() {
        "" => parts.push("no REST responses".to_owned()),
        names => parts.push(format!("REST responses from {names}")),
    }
    if !silent.is_empty() {
        parts.push(format!("no response from {}", listed(&names(silent))));
    }
    parts.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::facts::missing::MissingFact;
    use crate::findings::suppression::Suppressed;
    use crate::findings::{Judgement, Outcome};
    use patrolint_answer::document::terminal::Look;
    use patrolint_answer::document::text;
    use patrolint_evidence::snapshot::{LocalConfiguration, Skipped, Snapshot};
    use patrolint_model::problem::Cause;
    use patrolint_model::source_map::SourceMap;

    const CONFIGURATION: &str = "scope: demo\npostgresql:\n  synchronous_mode: quorum\n";
    const SYNC: &str = "{\"leader\":\"pg1\",\"sync_standby\":\"pg2,pg9\",\"quorum\":1}";

    /// Two nodes with the same mistake and a `/sync` key.
    fn snapshot() -> Snapshot {
        let mut sources = SourceMap::default();
        let configurations = ["pg1", "pg2"].map(|node| {
            let source = sources.add_harmless(&format!("{node}/patroni.yml"), CONFIGURATION);
            let (node, scope) = (Some(node.to_owned()), Some("demo".to_owned()));
            LocalConfiguration { node, scope, ..LocalConfiguration::of_file(source, None, None) }
        });
        sources.add_harmless("dcs:/service/demo/sync", SYNC);
        let skipped = vec![Skipped { name: "logs/pg1.log".to_owned(), reason: "a log".to_owned() }];
        Snapshot { sources, configurations: configurations.into(), skipped, ..Snapshot::default() }
    }

    fn finding(severity: Severity, code: &str, slug: &str, message: &str) -> Problem {
        Problem {
            code: code.to_owned(),
            slug: slug.to_owned(),
            severity,
            confidence: Confidence::High,
            message: message.to_owned(),
            labels: Vec::new(),
            notes: Vec::new(),
            help: None,
            fix: None,
            caused_by: None,
            ..Problem::default()
        }
    }

    fn label(snapshot: &Snapshot, name: &str, needle: &str, text: &str) -> Label {
        let (id, source) = snapshot.sources.iter().find(|(_, source)| source.name == name).expect("a source");
        let start = source.text.find(needle).expect("the needle");
        Label { span: Span::new(id, start, start + needle.len()), text: text.to_owned() }
    }

    fn judgements(snapshot: &Snapshot) -> Vec<Judgement> {
        let misplaced = |node: &str| Problem {
            labels: vec![label(
                snapshot,
                &format!("{node}/patroni.yml"),
                "synchronous_mode",
                "Patroni reads this key from the dynamic configuration only",
            )],
            notes: vec!["The cluster runs asynchronously: /config in the DCS has no synchronous_mode.".to_owned()],
            help: Some("patronictl edit-config -s synchronous_mode=quorum".to_owned()),
            ..finding(Severity::Error, "PTL107", "key-in-wrong-section", "synchronous_mode has no effect here")
        };
        let unknown_name = Problem {
            confidence: Confidence::Medium,
            labels: vec![label(snapshot, "dcs:/service/demo/sync", "pg2,pg9", "pg9 has no member key")],
            caused_by: Some(Cause { code: "PTL107".to_owned(), span: None }),
            ..finding(
                Severity::Warning,
                "PTL303",
                "sync-names-unknown-member",
                "/sync names pg9, which is not a member",
            )
        };
        let paused = Problem {
            confidence: Confidence::Low,
            ..finding(Severity::Note, "PTL410", "cluster-paused", "automatic failover is off: the cluster is paused")
        };
        let outcome = |code: &str, outcome| (code.to_owned().into(), "slug".to_owned().into(), outcome);
        let unknown = |fact: &str| Outcome::Unknown { missing: vec![MissingFact::other(fact)] };
        vec![
            outcome("PTL107", Outcome::Checked(vec![misplaced("pg1"), misplaced("pg2")])),
            outcome("PTL303", Outcome::Checked(vec![unknown_name])),
            outcome("PTL410", Outcome::Checked(vec![paused])),
            outcome("PTL412", unknown("no REST answers of pg3")),
            outcome("PTL413", unknown("no REST answers of pg3")),
            outcome("PTL414", unknown("the PostgreSQL version")),
            outcome("PTL415", Outcome::NotApplicable),
        ]
    }

    fn rendered(look: Look, detail: Detail) -> String {
        let snapshot = snapshot();
        let allowed = Suppressed {
            finding: Problem {
                labels: vec![label(&snapshot, "pg1/patroni.yml", "scope", "")],
                ..finding(Severity::Note, "PTL120", "scope-is-short", "demo is a short name")
            },
            reason: "a demonstration".to_owned(),
            by: By::Settings { owner: Some("the team".to_owned()), until: Some("2027-03-31".to_owned()) },
        };
        let report = Report::new(&snapshot, judgements(&snapshot), vec![allowed]);
        let mut out = Vec::new();
        text::write(&document(Placement::Alone, &report, detail), look, &mut out).expect("writing to memory");
        String::from_utf8(out).expect("UTF-8")
    }

    #[test]
    fn tells_findings_and_what_was_looked_at() {
        insta::assert_snapshot!(rendered(Look::new(false, Some(80)), Detail::Usual), @r#"
            Found 1 error, 1 warning and 1 note in 2 configuration files.

            error[PTL107] key-in-wrong-section: synchronous_mode has no effect here
               ╭─[pg1/patroni.yml:3:3]
             2 │ postgresql:
             3 │   synchronous_mode: quorum
               ·   ────────┬───────
               ·           ╰── Patroni reads this key from the dynamic configuration only
               ╰────
              also: pg2/patroni.yml:3:3
              help: patronictl edit-config -s synchronous_mode=quorum
              note: The cluster runs asynchronously: /config in the DCS has no
                    synchronous_mode.
              more: patrolint explain PTL107

            warning[PTL303] sync-names-unknown-member: /sync names pg9, which is not a
                member
              from: DCS key /service/demo/sync (pg9 has no member key)
              This is a consequence of PTL107.
              Confidence: medium. This may not apply to an unusual setup.
              more: patrolint explain PTL303

            Optional (-v shows these notes in full)
              PTL410  automatic failover is off: the cluster is paused

            Ran 3 rules. 1 other file was not used; -v lists it. 1 finding is suppressed.
            Skipped 3 rules because input is missing; -v lists what they need.
            "#);
    }

    #[test]
    fn details_change_what_surrounds_the_findings() {
        let quiet = rendered(Look::new(false, None), Detail::Brief);
        let usual = rendered(Look::new(false, None), Detail::Usual);
        let verbose = rendered(Look::new(false, None), Detail::Full);
        assert!(quiet.starts_with("error[") && usual.contains(&quiet));
        insta::assert_snapshot!(&verbose[verbose.find("Read:").expect("the inputs")..], @r#"
            Read:
              pg1/patroni.yml: configuration of node pg1
              pg2/patroni.yml: configuration of node pg2

            Not used:
              a log: logs/pg1.log

            Suppressed:
              pg1/patroni.yml:1:1: PTL120 scope-is-short: a demonstration (owner: the team, until 2027-03-31)

            Ran 3 rules. 1 rule did not apply. 1 finding is suppressed.
            Skipped 3 rules because input is missing:
              no REST answers of pg3 (PTL412, PTL413)
              the PostgreSQL version (PTL414)
            "#);
    }

    #[test]
    fn colors_change_nothing_else() {
        let colored = rendered(Look::new(true, Some(80)), Detail::Full);
        let plain = rendered(Look::new(false, Some(80)), Detail::Full);
        let escape = regex::Regex::new("\u{1b}\\[[0-9;]*m").expect("a pattern");
        assert!(colored.contains('\u{1b}') && !plain.contains('\u{1b}'));
        assert_eq!(escape.replace_all(&colored, ""), plain);
    }

    #[test]
    fn nothing_found_is_said() {
        let snapshot = Snapshot { skipped: Vec::new(), ..snapshot() };
        let report = Report::new(
            &snapshot,
            vec![("PTL1".to_owned().into(), "one".to_owned().into(), Outcome::Checked(Vec::new()))],
            Vec::new(),
        );
        let mut out = Vec::new();
        text::write(&document(Placement::Alone, &report, Detail::Usual), Look::new(false, None), &mut out)
            .expect("writing to memory");
        assert_eq!(
            String::from_utf8_lossy(&out),
            "OK  No problems found in 2 configuration files, for pg1 and pg2.\n\nRan 1 rule.\n"
        );
    }
}
