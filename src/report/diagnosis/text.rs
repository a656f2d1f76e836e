//! A diagnosis for people: what happened, why, what to do, what proves it.

use std::collections::HashMap;
use std::io::{self, Write};

use crate::diagnosis::{Evidence, Incident, Outcome};
use crate::evidence::log::sign::Sign;
use crate::report::diagnosis::Report;
use crate::report::terminal::{Detail, Look, counted, printable};
use crate::report::words::diagnosis as words;
use crate::report::words::prediction::affected;

/// The width of files and pipes.
const DEFAULT_WIDTH: usize = 110;

/// So wide are the titles at the left.
const TITLE_WIDTH: usize = 11;

/// So many lines prove an incident in the usual report.
const USUAL_PROOFS: usize = 5;

/// So much of a log line is shown, in characters: its beginning, and its end, where the reason often stands.
const MAX_BEGINNING: usize = 100;
const MAX_END: usize = 60;

/// Writes a diagnosis as text.
///
/// # Errors
///
/// The writer fails.
pub fn write(report: &Report, look: Look, detail: Detail, out: &mut impl Write) -> io::Result<()> {
    let diagnosis = &report.diagnosis;
    let look = Look { width: Some(look.width.unwrap_or(DEFAULT_WIDTH)), ..look };
    report.assumed.iter().try_for_each(|fact| writeln!(out, "Assumed, as given: {}", printable(fact)))?;
    let mut text = Text { report, look, detail, out };
    let mut incidents = diagnosis.incidents.as_slice();
    let mut is_first = true;
    while let Some(incident) = incidents.first() {
        // Whoever is refused tries again.
        let same = match detail {
            Detail::Full => 1,
            _ => incidents.iter().take_while(|other| words::is_same(incident, other)).count(),
        };
        let is_short = detail == Detail::Brief || text.is_short(incident);
        if !is_first && !is_short {
            writeln!(text.out)?;
        }
        text.incident(&incidents[..same])?;
        let is_last = incidents.len() == same;
        incidents = &incidents[same..];
        if !is_short && !is_last && incidents.first().is_some_and(|next| text.is_short(next)) {
            writeln!(text.out)?;
        }
        is_first = false;
    }
    if detail == Detail::Brief && !is_first {
        return Ok(());
    }
    if !is_first {
        writeln!(text.out)?;
    }
    text.summary()?;
    if report.has_timeline { text.timeline() } else { Ok(()) }
}

struct Text<'a, W> {
    report: &'a Report,
    look: Look,
    detail: Detail,
    out: &'a mut W,
}

impl<W: Write> Text<'_, W> {
    /// Whether the headline of an incident holds all that matters: it was requested, and done.
    fn is_short(&self, incident: &Incident) -> bool {
        self.detail != Detail::Full
            && incident.outcome == Outcome::Accepted
            && incident.causes.is_empty()
            && incident.open.is_empty()
    }

    /// Writes the first of some equal incidents.
    fn incident(&mut self, same: &[Incident]) -> io::Result<()> {
        let [incident, others @ ..] = same else { return Ok(()) };
        self.headline(incident, others)?;
        if self.detail == Detail::Brief || self.is_short(incident) {
            return Ok(());
        }
        let scope = self.report.diagnosis.scope.as_deref();
        self.section("Cause", &words::causes(incident))?;
        if let Some((bug, rule)) = self.report.bug_of(incident) {
            let (code, slug, fixed_in, reference) = (&rule.code, &rule.slug, bug.fixed_in, &rule.reference);
            let text = format!("{code} {slug}: {}, fixed in {fixed_in} ({reference})", affected(bug));
            self.section("Known bug", &[text])?;
        }
        self.section("What to do", &words::ways_out(incident, scope))?;
        self.section("To prevent", &words::prevention(incident))?;
        let mut checks: Vec<String> = incident.open.iter().map(|open| words::check(&open.check, scope)).collect();
        checks.dedup();
        let open: Vec<String> = incident.open.iter().map(words::possible).collect();
        self.section("Open", &open)?;
        self.section("To find out", &checks)?;
        let count = if self.detail == Detail::Full { incident.evidence.len() } else { USUAL_PROOFS };
        // What decides comes last.
        let shown = &incident.evidence[incident.evidence.len().saturating_sub(count)..];
        let lines: Vec<String> = shown.iter().map(|line| self.quoted(line)).collect();
        self.section("Proof", &lines)
    }

    /// `2026-11-23 02:59:11  REFUSED  switchover pg1 → pg2, by the leader: 503 "Switchover failed"`
    fn headline(&mut self, incident: &Incident, others: &[Incident]) -> io::Result<()> {
        let palette = self.look.palette;
        let word = words::outcome(incident);
        let word = match incident.outcome {
            Outcome::Accepted => palette.good(word),
            Outcome::Refused | Outcome::Failed => palette.bad(word),
            Outcome::Unknown => palette.open(word),
        };
        let time = incident.time.map(|time| format!("{time}  ")).unwrap_or_default();
        let gate = incident.gate.map(|gate| format!(", {}", words::gate(gate))).unwrap_or_default();
        let status = incident.http_status.map(|status| format!("{status} ")).unwrap_or_default();
        let answer = incident.answer.as_ref().map(|answer| format!(": {status}\"{answer}\"")).unwrap_or_default();
        let count = (!others.is_empty()).then(|| format!("{} times", others.len() + 1));
        let until = others.last().map_or(incident.until, |last| last.time);
        let until = until.map(|until| format!("until {until}"));
        let until = until.filter(|until| incident.time.is_none_or(|time| !until.ends_with(&time.to_string())));
        let lasted: Vec<String> = count.into_iter().chain(until).collect();
        let lasted = if lasted.is_empty() { String::new() } else { format!(" ({})", lasted.join(" ")) };
        let text = format!("{}{gate}{answer}{lasted}", words::subject(incident));
        write!(self.out, "{}", self.look.wrap(&format!("{time}{word}  "), "  ", &printable(&text)))
    }

    /// `pg1.log:17: Member pg2 exceeds maximum replication lag`, with the node if the file is not named after it.
    fn quoted(&self, Evidence { place, node, text, .. }: &Evidence) -> String {
        let file = &self.report.diagnosis.material.files[place.file];
        let node = node.as_ref().filter(|node| !file.contains(node.as_str()));
        let node = node.map(|node| format!("{node}: ")).unwrap_or_default();
        format!("{file}:{}: {node}{}", place.line, cut(text))
    }

    /// Writes texts behind a title, several as a list.
    fn section(&mut self, title: &str, texts: &[String]) -> io::Result<()> {
        let mark = if 1 < texts.len() { "- " } else { "" };
        let indent = " ".repeat(TITLE_WIDTH + 4 + mark.len());
        for (index, text) in texts.iter().enumerate() {
            let title = if index == 0 { title } else { "" };
            let head = format!("  {}{}  {mark}", self.look.palette.bold(title), " ".repeat(TITLE_WIDTH - title.len()));
            write!(self.out, "{}", self.look.wrap(&head, &indent, &printable(text)))?;
        }
        Ok(())
    }

    /// How much was found; errors only if nothing else explains them.
    fn summary(&mut self) -> io::Result<()> {
        let diagnosis = &self.report.diagnosis;
        let material = &diagnosis.material;
        let leader = diagnosis.leader.as_ref().map(|leader| format!(" The last leader seen is {leader}."));
        let found = match diagnosis.incidents.len() {
            0 => {
                let files = counted(material.files.len(), "file");
                format!("No incident found in {files}. patrolint check judges the state that they show.")
            }
            count => format!("{}.", counted(count, "incident")),
        };
        let dropped = match material.dropped {
            0 => String::new(),
            dropped => format!(" {dropped} older lines were left out."),
        };
        let text = format!("{found}{}{dropped}", leader.unwrap_or_default());
        write!(self.out, "{}", self.look.wrap("", "", &printable(&text)))?;
        if self.detail != Detail::Full && self.report.has_failure() {
            return Ok(());
        }
        for error in &material.errors {
            let (file, line) = (&material.files[error.place.file], error.place.line);
            let text = format!("{file}:{line}: {} ({})", cut(&error.text), counted(error.count, "time"));
            write!(self.out, "\n{}", self.look.wrap("logged: ", "  ", &printable(&text)))?;
            write!(self.out, "{}", self.look.wrap("  ", "  ", error.meaning))?;
        }
        Ok(())
    }

    /// Every line that counts, of all nodes, a day below its date.
    fn timeline(&mut self) -> io::Result<()> {
        let entries = &self.report.diagnosis.material.entries;
        let width = entries.iter().filter_map(|entry| entry.node.as_ref()).map(|node| node.chars().count()).max();
        let width = width.unwrap_or(0);
        let mut today = String::new();
        // A node that has nothing else to report repeats who leads.
        let mut quiet: HashMap<(Option<&str>, Sign), &str> = HashMap::new();
        for entry in entries {
            let node = entry.node.as_deref();
            if entry.sign.is_quiet() && quiet.insert((node, entry.sign), &entry.text) == Some(&entry.text) {
                continue;
            }
            let time = entry.time.map(|time| time.to_string()).unwrap_or_default();
            let (day, clock) = time.rsplit_once(' ').unwrap_or_default();
            if !day.is_empty() && day != today {
                writeln!(self.out, "\n{}", self.look.palette.bold(day))?;
                day.clone_into(&mut today);
            }
            let head = format!("{clock:8}  {:width$}  ", printable(node.unwrap_or_default()));
            let indent = " ".repeat(12 + width);
            write!(self.out, "{}", self.look.wrap(&head, &indent, &printable(&cut(&entry.text))))?;
        }
        Ok(())
    }
}

/// A line without its middle, if it is long.
fn cut(text: &str) -> String {
    let count = text.chars().count();
    if count <= MAX_BEGINNING + MAX_END {
        return text.to_owned();
    }
    let start: String = text.chars().take(MAX_BEGINNING).collect();
    let end: String = text.chars().skip(count - MAX_END).collect();
    format!("{start} … {end}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lines_keep_beginning_and_end() {
        assert_eq!(cut("Request failed"), "Request failed");
        let text = cut(&format!("Request {}: refused é", "é".repeat(300)));
        assert!(text.starts_with("Request é") && text.ends_with("é: refused é"), "{text}");
        assert_eq!(text.chars().count(), MAX_BEGINNING + MAX_END + 3);
    }
}
