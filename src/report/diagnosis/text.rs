//! A diagnosis for people: what is going on, its root cause and impact, what to do, and what proves it.

use crate::diagnosis::chain::{Advice, ChainLink, Explanation, LinkStrength};
use crate::diagnosis::{Evidence, Incident, Outcome, Possible};
use crate::evidence::coverage::GapKind;
use crate::report::diagnosis::quotation::cut;
use crate::report::diagnosis::{Report, is_decided, is_success, key_changes, timeline};
use crate::report::document::{Cell, Document, Role};
use crate::report::palette::Tone;
use crate::report::terminal::{Detail, counted};
use crate::report::words::diagnosis as words;
use crate::report::words::prediction::affected;

/// So wide are the titles at the left.
const TITLE_WIDTH: usize = 11;

/// The usual report has so many lines that prove an incident, successes, unexplained errors and findings.
const USUAL_LINES: usize = 5;

type Explained<'r> = (&'r Incident, &'r Explanation);

/// The diagnosis for people.
pub fn document(report: &Report, detail: Detail) -> Document<'static> {
    let mut text = Text { report, detail, out: Document::default() };
    report.assumed.iter().for_each(|fact| text.out.paragraph(0, 2, format!("Assumed, as given: {fact}")));
    let (successes, mut failures): (Vec<Explained<'_>>, Vec<Explained<'_>>) =
        report.explained().partition(|(incident, explanation)| is_success(incident, explanation));
    // What is still going on comes first, and of that what has a known cause.
    failures.sort_by_key(|failure| (!failure.1.is_ongoing, failure.1.is_ongoing && !is_decided(*failure)));
    // Whoever is refused tries again.
    let is_same = |one: &Explained<'_>, other: &Explained<'_>| detail != Detail::Full && words::is_same(*one, *other);
    for same in failures.chunk_by(is_same) {
        text.incident(same);
    }
    let folded = if detail == Detail::Full { 0 } else { successes.len().saturating_sub(USUAL_LINES) };
    if 0 < folded {
        text.out.paragraph(0, 2, format!("{folded} earlier changes of the leader succeeded. -v lists them."));
    }
    successes[folded..].chunk_by(is_same).for_each(|same| text.incident(same));
    let has_incidents = !report.diagnosis.incidents.is_empty();
    if detail == Detail::Brief && has_incidents {
        return text.out;
    }
    if successes.last().is_some_and(|last| text.is_short(*last)) {
        text.out.gap();
    }
    if !report.has_timeline {
        key_changes::add(&mut text.out, report);
    }
    text.beside_incidents();
    text.what_to_fetch();
    text.summary();
    timeline::add_clock_notes(&mut text.out, report);
    if report.has_timeline {
        timeline::add_events(&mut text.out, &report.diagnosis.material, detail);
        key_changes::add(&mut text.out, report);
    }
    text.out
}

struct Text<'a> {
    report: &'a Report,
    detail: Detail,
    out: Document<'static>,
}

impl Text<'_> {
    /// Whether the headline of an incident holds all that matters: it was requested, and done.
    fn is_short(&self, (incident, explanation): Explained<'_>) -> bool {
        self.detail != Detail::Full
            && is_success(incident, explanation)
            && incident.causes.is_empty()
            && incident.open.is_empty()
    }

    /// Writes the first of some equal incidents.
    fn incident(&mut self, same: &[Explained<'_>]) {
        let [first @ (incident, explanation), others @ ..] = same else { return };
        self.headline(*first, others);
        if self.detail == Detail::Brief || self.is_short(*first) {
            return;
        }
        if words::is_race_first(incident) {
            self.section("Cause", &words::causes(incident, explanation));
            let links = explanation.chain.iter().map(|link| format!("{} ({})", link.message, link.code));
            self.section("Before that", &Vec::from_iter(links));
        } else {
            self.chain(explanation);
            self.section("Cause", &words::causes(incident, explanation));
        }
        if let Some((bug, rule)) = self.report.bug_of(incident) {
            let (code, slug, fixed_in, reference) = (&rule.code, &rule.slug, bug.fixed_in, &rule.reference);
            self.section(
                "Known bug",
                &[format!("{code} {slug}: {}, fixed in {fixed_in} ({reference})", affected(bug))],
            );
        }
        self.section("Impact", &explanation.impact);
        let ways = words::ways_out(incident, explanation, self.report.diagnosis.scope.as_deref(), self.report.group);
        let (ways, fixes) = (ways.into_iter().map(Advice::from), explanation.fixes.iter().cloned());
        let fixes =
            if words::is_race_first(incident) { ways.chain(fixes).collect() } else { fixes.chain(ways).collect() };
        self.advice("What to do", fixes);
        let prevention = words::prevention(incident).into_iter().map(Advice::from);
        self.advice("To prevent", explanation.prevention.iter().cloned().chain(prevention).collect());
        self.open(incident, explanation);
        self.proof(incident, explanation);
        self.out.gap();
    }

    /// `2026-11-23 02:59:11  REFUSED  switchover pg1 → pg2, by the leader: 503 "Switchover failed"`
    fn headline(&mut self, (incident, explanation): Explained<'_>, others: &[Explained<'_>]) {
        let tone = match incident.outcome {
            _ if is_success(incident, explanation) => Tone::Good,
            Outcome::Unknown if !explanation.is_ongoing => Tone::Open,
            _ => Tone::Bad,
        };
        let time = incident.time.map(|time| format!("{time}  ")).unwrap_or_default();
        let gate = incident.gate.map(|gate| format!(", {}", words::gate(gate))).unwrap_or_default();
        let status = incident.http_status.map(|status| format!("{status} ")).unwrap_or_default();
        let answer = incident.answer.as_ref().map(|answer| format!(": {status}\"{answer}\"")).unwrap_or_default();
        let count = (!others.is_empty()).then(|| format!("{} times", others.len() + 1));
        let until = others.last().map_or(incident.until, |(last, _)| last.time).map(|until| until.to_string());
        let until = until.filter(|until| incident.time.is_none_or(|time| *until != time.to_string()));
        let until =
            until.map(|until| format!("{} {until}", if explanation.is_ongoing { "last seen" } else { "until" }));
        let lasted: Vec<String> = count.into_iter().chain(until).collect();
        let lasted = if lasted.is_empty() { String::new() } else { format!(" ({})", lasted.join(" ")) };
        let text = format!("{}{gate}{answer}{lasted}", words::subject(incident, explanation));
        let word = tone.of(words::outcome(incident, explanation));
        self.out.line(Role::Verdict, 0, [Cell::new(time), word, Cell::new("  ")], Some(2), text);
    }

    fn chain(&mut self, explanation: &Explanation) {
        let sentence = |link: &ChainLink| match link.strength {
            LinkStrength::Likely if explanation.has_root_cause() => format!("{} ({}, likely)", link.message, link.code),
            _ => format!("{} ({})", link.message, link.code),
        };
        let is_cause = |link: &&ChainLink| link.strength == LinkStrength::Root && !link.is_symptom;
        let (causes, effects): (Vec<&ChainLink>, Vec<&ChainLink>) = explanation.chain.iter().partition(is_cause);
        self.section("Root cause", &Vec::from_iter(causes.iter().copied().map(sentence)));
        self.section(
            if causes.is_empty() { "Symptom" } else { "Led to" },
            &Vec::from_iter(effects.into_iter().map(sentence)),
        );
    }

    /// Each command stands on a line of its own, so that it can be copied.
    fn advice(&mut self, title: &str, all: Vec<Advice>) {
        for (index, Advice { text, run }) in all.iter().enumerate() {
            let indent = self.item(if index == 0 { title } else { "" }, 1 < all.len(), text);
            run.iter().for_each(|run| self.out.line(Role::Command, indent, "", None, Tone::Code.of(run)));
        }
    }

    /// What remains possible, and one block of commands that decides it.
    fn open(&mut self, incident: &Incident, explanation: &Explanation) {
        let is_listed = |cause: &Possible| {
            !explanation.commands.is_empty() && matches!(cause, Possible::Origin | Possible::LeaderLost)
        };
        let open: Vec<_> = incident.open.iter().filter(|open| !is_listed(&open.cause)).collect();
        self.section(
            "Could be",
            &Vec::from_iter(explanation.candidates.iter().map(|it| format!("{} ({})", it.title, it.code))),
        );
        self.section("Open", &Vec::from_iter(open.iter().map(|open| words::possible(open))));
        let mut checks: Vec<String> =
            open.iter().map(|open| words::check(&open.check, self.report.diagnosis.scope.as_deref())).collect();
        checks.dedup();
        if !explanation.commands.is_empty() {
            let member =
                explanation.chain.first().and_then(|link| link.member.as_deref()).map(|member| format!(" on {member}"));
            checks.push(format!(
                "The input does not show the cause. Run this{}, and diagnose the output:",
                member.unwrap_or_default()
            ));
        }
        self.section("To find out", &checks);
        explanation
            .commands
            .iter()
            .for_each(|command| self.out.line(Role::Command, TITLE_WIDTH + 4, "", None, Tone::Code.of(command)));
    }

    fn proof(&mut self, incident: &Incident, explanation: &Explanation) {
        let is_of_chain = |line: &Evidence| explanation.chain.iter().any(|link| link.evidence.as_ref() == Some(line));
        let others = incident.evidence.iter().filter(|line| !is_of_chain(line)).count();
        let room = if self.detail == Detail::Full {
            others
        } else {
            USUAL_LINES.saturating_sub(explanation.chain.len()).max(1)
        };
        // Of the lines beside the chain, what decides comes last.
        let mut skipped = 0..others.saturating_sub(room);
        let shown = incident.evidence.iter().filter(|line| is_of_chain(line) || skipped.next().is_none());
        let lines: Vec<String> = shown.map(|line| self.quoted(line, !explanation.chain.is_empty())).collect();
        self.section("Proof", &lines);
    }

    /// `pg1.log:17: Member pg2 exceeds maximum replication lag`, with the node if the file is not named after it.
    fn quoted(&self, Evidence { place, node, text, time }: &Evidence, has_time: bool) -> String {
        let file = &self.report.diagnosis.material.files[place.file];
        let node = node
            .as_ref()
            .filter(|node| !file.contains(node.as_str()))
            .map(|node| format!("{node}: "))
            .unwrap_or_default();
        let time = time
            .filter(|_| has_time)
            .map(|time| format!("{} ", time.to_string().rsplit(' ').next().unwrap_or_default()));
        format!("{}{file}:{}: {node}{}", time.unwrap_or_default(), place.line, cut(text))
    }

    /// Writes texts behind a title, several as a list.
    fn section(&mut self, title: &str, texts: &[String]) {
        for (index, text) in texts.iter().enumerate() {
            self.item(if index == 0 { title } else { "" }, 1 < texts.len(), text);
        }
    }

    /// Returns the column at which the text stands.
    fn item(&mut self, title: &str, is_in_list: bool, text: &str) -> usize {
        let mark = if is_in_list { "- " } else { "" };
        let head = [Tone::Bold.of(title), Cell::new(" ".repeat(TITLE_WIDTH + 2 - title.len()) + mark)];
        let column = TITLE_WIDTH + 4 + mark.len();
        self.out.line(Role::Field, 2, head, Some(column), text);
        column
    }

    /// The mistakes in settings, and the errors that nothing explains.
    fn beside_incidents(&mut self) {
        let (report, most) = (self.report, if self.detail == Detail::Full { usize::MAX } else { USUAL_LINES });
        for (index, finding) in report.findings.iter().take(most).enumerate() {
            if index == 0 {
                self.out.heading(0, "Mistakes in the configuration (patrolint check shows all)");
            }
            let help = finding.help.as_ref().map(|help| format!(". To correct it, {help}")).unwrap_or_default();
            self.out.line(Role::Field, 2, "- ", Some(4), format!("{} ({}){help}", finding.message, finding.code));
        }
        if !report.findings.is_empty() {
            self.out.gap();
        }
        let mut errors: Vec<_> = report.unexplained().collect();
        let mut seen = std::collections::HashSet::new();
        errors.retain(|error| most == usize::MAX || seen.insert((error.place.file, error.id.unwrap_or(&error.text))));
        errors.sort_by_key(|error| std::cmp::Reverse(error.level));
        for (index, error) in errors.iter().take(most).enumerate() {
            if index == 0 {
                self.out.heading(0, "Errors that no cause explains");
            }
            let exception = error
                .exceptions
                .last()
                .filter(|it| **it != error.text)
                .map(|it| format!(" ({it})"))
                .unwrap_or_default();
            let line = Evidence {
                place: error.place,
                time: error.time,
                node: error.writer().map(str::to_owned),
                text: format!("{}{exception}", error.text),
            };
            let count = if 1 < error.count { format!(" [{} times]", error.count) } else { String::new() };
            self.out.line(Role::Field, 2, "- ", Some(4), format!("{}{count}", self.quoted(&line, true)));
            error.meaning.iter().for_each(|meaning| self.out.paragraph(4, 4, meaning.replace("{}", "…")));
        }
        if most < errors.len() {
            self.out.paragraph(2, 2, format!("-v lists {} more.", errors.len() - most));
        }
        if !errors.is_empty() {
            self.out.gap();
        }
    }

    /// The commands for an input in which something is wrong that no page knows.
    fn what_to_fetch(&mut self) {
        let is_open = self.report.coverage.gaps.iter().any(|gap| gap.kind == GapKind::Unexplained);
        if !is_open || self.report.has_failure() {
            return;
        }
        self.out.heading(0, "To find out more, run this on each member, and diagnose the output");
        let log = match self.report.diagnosis.material.is_from_kubernetes {
            true => "kubectl logs POD --tail 500",
            false => "journalctl -u patroni -n 500 --no-pager",
        };
        let of_postgresql = "tail -n 200 \"$(ls -t DATA_DIR/log/* | head -n 1)\"";
        for command in ["patronictl list", "patronictl show-config", log, of_postgresql] {
            self.out.line(Role::Command, 2, "", None, Tone::Code.of(command));
        }
        self.out.gap();
    }

    /// How much was found.
    fn summary(&mut self) {
        let diagnosis = &self.report.diagnosis;
        let leader = diagnosis.leader.as_ref().map(|leader| format!(" The last leader seen is {leader}."));
        let found = match diagnosis.incidents.len() {
            0 if !self.report.coverage.is_complete() => "What was understood shows no incident.".to_owned(),
            0 => {
                let files = counted(diagnosis.material.files.len(), "file");
                format!("No incident found in {files}. patrolint check judges the state that they show.")
            }
            count => format!("{}.", counted(count, "incident")),
        };
        self.out.paragraph(0, 0, format!("{found}{}", leader.unwrap_or_default()));
    }
}
