//! A `check` report for people: findings with the lines they are about, then what was and was not looked at.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::hash::Hash;

use crate::evidence::{ClusterSnapshot, Dcs, DcsKind, LocalConfiguration, ReadFrom, RestAnswer};
use crate::input::source_map::SourceId;
use crate::parse::edit::Fix;
use crate::parse::forms::content::ViewKind;
use crate::report::check::Report;
use crate::report::check::known_bugs::KnownBugs;
use crate::report::check::list::is_file;
use crate::report::document::{Block, Cell, Document, Role};
use crate::report::palette::Tone;
use crate::report::terminal::{Detail, counted, listed};
use crate::rules::facts::how_to_fetch;
use crate::rules::finding::{Confidence, Finding, Label, Severity};
use crate::rules::suppression::By;

/// So many further places of a finding are listed.
const MAX_PLACES: usize = 10;
/// So many facts, and so many names of one fact, are listed of those that are missing.
const MAX_NAMES: usize = 5;

/// The report for people.
///
/// Findings with the same content for several nodes are shown once, with the other places named.
pub fn document<'a>(report: &'a Report<'_>, detail: Detail) -> Document<'a> {
    let mut out = Document::of_lines();
    let shown = report.findings.iter().filter(|finding| finding.latent_in.is_none()).collect();
    for group in grouped(shown) {
        out.push(Block::Finding(group[0].severity, finding(report, detail, &group)));
    }
    for bugs in KnownBugs::of(report) {
        bugs.write(detail, &mut out);
    }
    if detail == Detail::Full {
        write_inputs(report, &mut out);
    }
    if detail != Detail::Brief {
        write_summary(report, detail, &mut out);
    }
    out
}

/// Findings that differ by nothing but their places and addresses, in order of first appearance.
fn grouped(findings: Vec<&Finding>) -> Vec<Vec<&Finding>> {
    let mut groups: Vec<Vec<&Finding>> = Vec::new();
    let mut known: HashMap<Statement<'_>, usize> = HashMap::new();
    for finding in findings {
        // What has no place cannot be found elsewhere.
        let place = match finding.labels.is_empty() {
            true => groups.len(),
            false => *known.entry(Statement::of(finding)).or_insert(groups.len()),
        };
        match groups.get_mut(place) {
            Some(group) => group.push(finding),
            None => groups.push(vec![finding]),
        }
    }
    groups
}

/// The content of a finding, without its places.
#[derive(PartialEq, Eq, Hash)]
struct Statement<'a> {
    code: &'a str,
    severity: Severity,
    confidence: Confidence,
    message: String,
    labels: Vec<String>,
    notes: &'a [String],
    help: Option<String>,
    caused_by: Option<&'a str>,
}

impl<'a> Statement<'a> {
    fn of(finding: &'a Finding) -> Self {
        Self {
            code: &finding.code,
            severity: finding.severity,
            confidence: finding.confidence,
            message: without_addresses(&finding.message),
            labels: finding.labels.iter().map(|label| without_addresses(&label.text)).collect(),
            notes: &finding.notes,
            help: finding.help.as_deref().map(without_addresses),
            caused_by: finding.caused_by.as_ref().map(|cause| cause.code.as_str()),
        }
    }
}

/// A text without its IP addresses and its hosts with ports. The same mistake in the files of several nodes differs only in these.
fn without_addresses(text: &str) -> String {
    let is_address = |word: &str| {
        let word = word.trim_end_matches([',', ':', ';']);
        word.split('/').next().is_some_and(|host| host.parse::<core::net::IpAddr>().is_ok())
            || word.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok())
    };
    text.split(' ').filter(|word| !is_address(word)).collect::<Vec<_>>().join(" ")
}

/// Codes in parentheses; of many known bugs their number.
fn listed_codes(codes: &[&str], detail: Detail) -> String {
    const MAX_CODES: usize = 60;
    let (bugs, mut listed): (Vec<&str>, Vec<&str>) = codes.iter().partition(|code| code.starts_with("PTB"));
    if MAX_CODES < listed.len() && detail != Detail::Full {
        return format!("({} rules; -v lists them)", codes.len());
    }
    let counted = counted(bugs.len(), "known bug");
    match bugs.len() {
        0..=2 => listed.extend(bugs),
        _ => listed.push(&counted),
    }
    format!("({})", listed.join(", "))
}

fn finding<'a>(report: &'a Report<'_>, detail: Detail, group: &[&'a Finding]) -> Document<'a> {
    let (finding, mut out) = (group[0], Document::of_lines());
    out.titles = (2, 6);
    let kind = Tone::Severity(finding.severity).of(format!("{}[{}]", finding.severity.name(), finding.code));
    out.line(
        Role::Heading,
        0,
        [kind, Cell::new(" "), Tone::Bold.of(&finding.slug), Cell::new(": ")],
        Some(4),
        &finding.message,
    );
    let most = if detail == Detail::Full { usize::MAX } else { MAX_PLACES };
    let sources = by_source(&finding.labels);
    for (source, labels) in sources.iter().take(most) {
        out.push(Block::Excerpt(report.snapshot.sources.get(*source), labels.clone()));
    }
    if let Some(more @ 1..) = sources.len().checked_sub(most) {
        out.paragraph(2, 2, format!("and {} (--verbose shows them)", counted(more, "more file")));
    }
    if 1 < group.len() {
        let others = &group[1..];
        let mut places: Vec<_> = others.iter().take(most).filter_map(|other| place(report, other)).collect();
        if most < others.len() {
            places.push(format!("and {} more places (--verbose lists them)", others.len() - most));
        }
        out.field("also:", places.join("\n"));
    }
    for note in &finding.notes {
        out.paragraph(2, 2, note);
    }
    if let Some(cause) = &finding.caused_by {
        out.paragraph(2, 2, format!("This follows from {}.", cause.code));
    }
    match finding.confidence {
        Confidence::High => {}
        Confidence::Medium => out.paragraph(2, 2, "Likely, not certain."),
        Confidence::Low => out.paragraph(2, 2, "This may be intended."),
    }
    if let Some(help) = &finding.help {
        out.field("help:", help);
    }
    out.field("more:", format!("patrolint explain {}", finding.code));
    out.gap();
    out
}

/// The labels of each source, sources in order of first appearance.
fn by_source(labels: &[Label]) -> Vec<(SourceId, Vec<&Label>)> {
    grouped_by(labels, |label| (label.span.source, label))
}

/// `patroni.yml:41:3`
fn place(report: &Report<'_>, finding: &Finding) -> Option<String> {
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
    let configurations: HashSet<&str> =
        lines.iter().filter_map(|line| Some(line.split_once(": configuration")?.0)).collect();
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
    write_list("Allowed:", &allowed.collect::<Vec<_>>(), out)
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
        "" => parts.push("no REST answers".to_owned()),
        names => parts.push(format!("REST answers of {names}")),
    }
    if !silent.is_empty() {
        parts.push(format!("no answer from {}", listed(&names(silent))));
    }
    parts.join(", ")
}

fn write_summary(report: &Report<'_>, detail: Detail, out: &mut Document<'_>) {
    let found: Vec<_> = [Severity::Error, Severity::Warning, Severity::Note]
        .into_iter()
        .map(|severity| (severity, report.count_shown(severity)))
        .filter(|(_, count)| 0 < *count)
        .flat_map(|(severity, count)| [Cell::new(", "), Tone::Severity(severity).of(counted(count, severity.name()))])
        .skip(1)
        .collect();
    if report.snapshot.has_nothing() {
        let files = counted(report.snapshot.skipped.len(), "file");
        let text = format!("Nothing was checked: {files}, with no Patroni configuration, DCS dump or REST answer.");
        return out.paragraph(0, 0, text);
    }
    if report.snapshot.has_no_facts() {
        return out.paragraph(0, 0, "Nothing was checked.");
    }
    let found = if found.is_empty() { vec![Tone::Bold.of("Nothing found")] } else { found };
    let known = report.suppressed.iter().filter(|suppressed| suppressed.by == By::Baseline).count();
    let allowed = match (report.suppressed.len() - known, known) {
        (0, 0) => String::new(),
        (allowed, 0) => format!(" ({allowed} more allowed)"),
        (0, known) => format!(" ({known} more known before)"),
        (allowed, known) => format!(" ({allowed} more allowed, {known} known before)"),
    };
    let mut summary = format!(" in {}{allowed}; {} checked", inputs(report), counted(report.checked, "rule"));
    if 0 < report.not_applicable {
        summary.push_str(&format!(", {} not applicable", report.not_applicable));
    }
    if report.unknown.is_empty() {
        summary.push('.');
    } else {
        summary.push_str(&format!(", {} could not be judged:", report.unknown.len()));
    }
    out.line(Role::Verdict, 0, "", Some(0), [found, vec![Cell::new(summary)]].concat());
    for (missing, codes) in grouped_by(&report.unknown, |rule| (listed(&folded(&rule.missing)), rule.code.as_str())) {
        let codes = Tone::Faint.of(listed_codes(&codes, detail));
        let line = [Cell::new(missing + " "), codes];
        out.paragraph(2, 4, line);
    }
    let missing = report.unknown.iter().flat_map(|rule| &rule.missing);
    let commands: Vec<&str> = missing
        .filter_map(|missing| how_to_fetch(missing, report.snapshot))
        .collect::<BTreeSet<_>>()
        .into_iter()
        .collect();
    if !commands.is_empty() {
        out.paragraph(0, 2, format!("To judge more, add the output of: {}", commands.join("; ")));
    }
    if !report.snapshot.pins.is_empty() {
        let pins: Vec<String> = report.snapshot.pins.iter().take(MAX_NAMES).map(ToString::to_string).collect();
        let more = report.snapshot.pins.len() - pins.len();
        let pins: Vec<String> = pins.into_iter().chain((0 < more).then(|| format!("{more} more"))).collect();
        out.paragraph(0, 2, format!("Checked for the pinned {}.", listed(&pins)));
    }
    for assumed in report.snapshot.clusters.iter().flat_map(|cluster| &cluster.assumed) {
        out.paragraph(0, 0, format!("Assumed, as given: {assumed}"));
    }
    write_fixable(report, out);
    match (report.snapshot.skipped.len(), detail) {
        (0, _) | (_, Detail::Full) => {}
        (1, _) => out.paragraph(0, 0, "1 other file was not used; -v lists it."),
        (count, _) => out.paragraph(0, 0, format!("{count} other files were not used; -v lists them.")),
    }
}

/// How many findings `--fix` removes; keys of the DCS and REST answers are no files.
fn write_fixable(report: &Report<'_>, out: &mut Document<'_>) {
    let is_in_file =
        |finding: &Finding| finding.span().is_some_and(|span| is_file(&report.snapshot.sources.get(span.source).name));
    let fixes: Vec<&Fix> = report
        .findings
        .iter()
        .filter(|finding| is_in_file(finding))
        .filter_map(|finding| finding.fix.as_ref())
        .collect();
    let safe = fixes.iter().filter(|fix| fix.is_safe).count();
    let text = match (safe, fixes.len() - safe) {
        (0, 0) => return,
        (safe, 0) => format!("{safe} can be fixed with --fix."),
        (0, more) => format!("{more} can be fixed with --fix --unsafe-fixes."),
        (safe, more) => format!("{safe} can be fixed with --fix, {more} more with --unsafe-fixes."),
    };
    out.paragraph(0, 0, text)
}

/// `3 configuration files, 1 DCS snapshot and 2 REST answers`
fn inputs(report: &Report<'_>) -> String {
    let snapshot = report.snapshot;
    let rest = snapshot.clusters.iter().flat_map(|cluster| cluster.rest.values());
    let (answered, silent): (Vec<_>, Vec<_>) = rest.partition(|answer| matches!(answer, RestAnswer::Answered { .. }));
    // Several nodes may share a file.
    let files = snapshot.configurations.iter().filter_map(LocalConfiguration::files).flatten();
    let files: HashSet<SourceId> = files.map(|file| file.source).collect();
    let environments = snapshot.configurations.iter().filter_map(|configuration| configuration.environment.as_ref());
    let environments = environments.filter(|environment| environment.is_whole());
    let read_from = |from: ReadFrom| {
        let is_read = |dcs: &Dcs| dcs.read_from.contains(&from);
        snapshot.clusters.iter().filter(|cluster| cluster.dcs.as_ref().is_some_and(is_read)).count()
    };
    let counts = [
        (files.len(), "configuration file"),
        (environments.count(), "environment file"),
        (snapshot.access_files.len(), "client authentication file"),
        (snapshot.containers.len(), "deployment file"),
        (read_from(ReadFrom::Dump), "DCS snapshot"),
        (read_from(ReadFrom::View(ViewKind::Config)) + snapshot.drafts.len(), "dynamic configuration"),
        (read_from(ReadFrom::View(ViewKind::Cluster)), "GET /cluster answer"),
        (read_from(ReadFrom::View(ViewKind::List)), "patronictl table"),
        (read_from(ReadFrom::View(ViewKind::History)), "GET /history answer"),
        (read_from(ReadFrom::View(ViewKind::Log)), "log of Patroni"),
        (answered.len(), "REST answer"),
        (silent.len(), "unanswered REST request"),
        (snapshot.clusters.iter().map(|cluster| cluster.sightings.len()).sum(), "observation"),
    ];
    let counts: Vec<_> =
        counts.into_iter().filter(|(count, _)| 0 < *count).map(|(count, noun)| counted(count, noun)).collect();
    if counts.is_empty() { "no input".to_owned() } else { listed(&counts) }
}

/// Facts that differ only in what they are of, put together; of many, some.
fn folded(facts: &[String]) -> Vec<String> {
    let shortened = |items: Vec<&str>| match items.len().checked_sub(MAX_NAMES) {
        None | Some(0) => items.join(", "),
        Some(more) => format!("{} and {more} more", items[..MAX_NAMES].join(", ")),
    };
    let parts = |fact: &String| {
        fact.rsplit_once(" of ").map_or((fact.clone(), None), |(what, of)| (what.to_owned(), Some(of.to_owned())))
    };
    let mut facts: Vec<String> = grouped_by(facts, parts)
        .into_iter()
        .map(|(what, of)| match of.iter().flatten().map(String::as_str).collect::<Vec<_>>() {
            of if of.is_empty() => what,
            of => format!("{what} of {}", shortened(of)),
        })
        .collect();
    if let Some(more @ 1..) = facts.len().checked_sub(MAX_NAMES) {
        facts.truncate(MAX_NAMES);
        facts.push(format!("{more} more"));
    }
    facts
}

/// The values of each key, keys in order of first appearance.
pub(super) fn grouped_by<T, K: Clone + Eq + Hash, V>(
    items: impl IntoIterator<Item = T>,
    key_and_value: impl Fn(T) -> (K, V),
) -> Vec<(K, Vec<V>)> {
    let mut groups: Vec<(K, Vec<V>)> = Vec::new();
    let mut known: HashMap<K, usize> = HashMap::new();
    for (key, value) in items.into_iter().map(key_and_value) {
        let place = *known.entry(key.clone()).or_insert(groups.len());
        match groups.get_mut(place) {
            Some((_, values)) => values.push(value),
            None => groups.push((key, vec![value])),
        }
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::evidence::{LocalConfiguration, Skipped, Snapshot};
    use crate::input::source_map::SourceMap;
    use crate::parse::tree::Span;
    use crate::report::document::text;
    use crate::report::terminal::Look;
    use crate::rules::Judgement;
    use crate::rules::finding::{Cause, Outcome};
    use crate::rules::suppression::Suppressed;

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

    fn finding(severity: Severity, code: &str, slug: &str, message: &str) -> Finding {
        Finding {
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
            latent_in: None,
        }
    }

    fn label(snapshot: &Snapshot, name: &str, needle: &str, text: &str) -> Label {
        let (id, source) = snapshot.sources.iter().find(|(_, source)| source.name == name).expect("a source");
        let start = source.text.find(needle).expect("the needle");
        Label { span: Span::new(id, start, start + needle.len()), text: text.to_owned() }
    }

    fn judgements(snapshot: &Snapshot) -> Vec<Judgement> {
        let misplaced = |node: &str| Finding {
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
        let unknown_name = Finding {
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
        let paused = Finding {
            confidence: Confidence::Low,
            ..finding(Severity::Note, "PTL410", "cluster-paused", "automatic failover is off: the cluster is paused")
        };
        let outcome = |code: &str, outcome| (code.to_owned().into(), "slug".to_owned().into(), outcome);
        let unknown = |fact: &str| Outcome::Unknown { missing: vec![fact.to_owned()] };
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
            finding: Finding {
                labels: vec![label(&snapshot, "pg1/patroni.yml", "scope", "")],
                ..finding(Severity::Note, "PTL120", "scope-is-short", "demo is a short name")
            },
            reason: "a demonstration".to_owned(),
            by: By::Settings { owner: Some("the team".to_owned()), until: Some("2027-03-31".to_owned()) },
        };
        let report = Report::new(&snapshot, judgements(&snapshot), vec![allowed]);
        let mut out = Vec::new();
        text::write(&document(&report, detail), look, &mut out).expect("writing to memory");
        String::from_utf8(out).expect("UTF-8")
    }

    #[test]
    fn tells_findings_and_what_was_looked_at() {
        insta::assert_snapshot!(rendered(Look::new(false, Some(80)), Detail::Usual), @r#"
            error[PTL107] key-in-wrong-section: synchronous_mode has no effect here
               ╭─[pg1/patroni.yml:3:3]
             2 │ postgresql:
             3 │   synchronous_mode: quorum
               ·   ────────┬───────
               ·           ╰── Patroni reads this key from the dynamic configuration only
               ╰────
              also: pg2/patroni.yml:3:3
              The cluster runs asynchronously: /config in the DCS has no synchronous_mode.
              help: patronictl edit-config -s synchronous_mode=quorum
              more: patrolint explain PTL107

            warning[PTL303] sync-names-unknown-member: /sync names pg9, which is not a
                member
               ╭─[dcs:/service/demo/sync:1:33]
             1 │ {"leader":"pg1","sync_standby":"pg2,pg9","quorum":1}
               ·                                 ───┬───
               ·                                    ╰── pg9 has no member key
               ╰────
              This follows from PTL107.
              Likely, not certain.
              more: patrolint explain PTL303

            note[PTL410] cluster-paused: automatic failover is off: the cluster is paused
              This may be intended.
              more: patrolint explain PTL410

            2 errors, 1 warning, 1 note in 2 configuration files (1 more allowed); 3 rules
            checked, 1 not applicable, 3 could not be judged:
              no REST answers of pg3 (PTL412, PTL413)
              the PostgreSQL version (PTL414)
            1 other file was not used; -v lists it.
            "#);
    }

    #[test]
    fn details_change_what_surrounds_the_findings() {
        let quiet = rendered(Look::new(false, None), Detail::Brief);
        let usual = rendered(Look::new(false, None), Detail::Usual);
        let verbose = rendered(Look::new(false, None), Detail::Full);
        assert!(usual.starts_with(&quiet) && verbose.starts_with(&quiet));
        insta::assert_snapshot!(&verbose[quiet.len()..], @r#"
            Read:
              pg1/patroni.yml: configuration of node pg1
              pg2/patroni.yml: configuration of node pg2

            Not used:
              a log: logs/pg1.log

            Allowed:
              pg1/patroni.yml:1:1: PTL120 scope-is-short: a demonstration (owner: the team, until 2027-03-31)

            2 errors, 1 warning, 1 note in 2 configuration files (1 more allowed); 3 rules checked, 1 not applicable, 3 could not be judged:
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
        text::write(&document(&report, Detail::Usual), Look::new(false, None), &mut out).expect("writing to memory");
        assert_eq!(String::from_utf8_lossy(&out), "Nothing found in 2 configuration files; 1 rule checked.\n");
    }
}
