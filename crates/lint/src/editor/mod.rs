//! What an editor shows for a text that is being typed, in the forms of the Language Server Protocol.
//!
//! A text and its analysis in, JSON out. Absent: the connection, and any file. Nothing that goes out holds a secret of the text.

mod cursor;
mod vocabulary;

use serde_json::{Value, json};

use patrolint_answer::document::terminal::Look;
use patrolint_model::config::schema;
use patrolint_model::config::schema::Document;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::syntax::tree::Span;

use crate::analysis::Analysis;
use crate::configuration;
use crate::editor::cursor::Cursor;
use crate::editor::vocabulary::Place;

/// Line and column, from 0; columns in units of UTF-16.
pub type Position = (usize, usize);

/// A text with what was found in it.
pub struct Buffer {
    name: String,
    /// They hold secrets, so a buffer has no `Debug`.
    lines: Vec<String>,
    analysis: Analysis,
    findings: Vec<Problem>,
}

impl Buffer {
    /// Judges a text; `analysis` is that of a file of this name with this text.
    pub fn new(name: &str, text: &str, analysis: Analysis) -> Self {
        let is_here = |span: Span| analysis.snapshot().sources.get(span.source).name == name;
        let mut findings = analysis.check().findings;
        findings.retain(|finding| finding.latent_in.is_none() && finding.span().is_none_or(is_here));
        let lines = text.split('\n').map(|line| line.trim_end_matches('\r').to_owned()).collect();
        Self { name: name.to_owned(), lines, analysis, findings }
    }

    /// `Diagnostic[]`
    pub fn diagnostics(&self) -> Vec<Value> {
        let problems = self.analysis.snapshot().problems.iter().map(|it| problem(&it.problem.to_string()));
        problems.chain(self.findings.iter().map(|finding| self.diagnostic(finding))).collect()
    }

    /// `Hover`: what the key or word means, and which value Patroni uses.
    pub fn hover(&self, at: Position) -> Option<Value> {
        let cursor = self.cursor(at)?;
        let place = self.place(&cursor);
        let mut text = place.describe(&cursor)?;
        if let Some(effective) = place.setting(&cursor).and_then(|key| self.effective(&key)) {
            text += &format!("\n\nIn effect, by this file alone:\n\n```yaml\n{effective}```");
        }
        Some(json!({"contents": {"kind": "markdown", "value": text}}))
    }

    /// `CompletionItem[]`
    pub fn completions(&self, at: Position) -> Option<Value> {
        let cursor = self.cursor(at)?;
        let range = range([(at.0, at.1.saturating_sub(cursor.typed.encode_utf16().count())), at]);
        let items = self.place(&cursor).proposals(&cursor, self.analysis.given()).into_iter().map(|it| {
            const PROPERTY: u8 = 10;
            const ENUM_MEMBER: u8 = 20;
            let colon = if it.is_key && !cursor.is_closed { ": " } else { "" };
            json!({
                "label": it.name,
                "kind": if it.is_key { PROPERTY } else { ENUM_MEMBER },
                "documentation": {"kind": "markdown", "value": it.description},
                "textEdit": {"range": range, "newText": format!("{}{colon}", it.name)},
            })
        });
        Some(items.collect())
    }

    /// `CodeAction[]` for these lines. A fix that would copy a secret is left to `check --fix`.
    pub fn fixes(&self, uri: &str, first: usize, last: usize) -> Value {
        let sources = &self.analysis.snapshot().sources;
        let action = |finding: &Problem| {
            let fix = finding.fix.as_ref()?;
            let edits = fix
                .edits
                .iter()
                .map(|it| Some(json!({"range": range(self.ends(it.span)), "newText": it.text(sources)?})));
            let doubt = if fix.is_safe { "" } else { " (check the result)" };
            Some(json!({
                "title": format!("{}: {}{doubt}", finding.code, finding.help.as_ref().unwrap_or(&finding.slug)),
                "kind": "quickfix",
                "isPreferred": fix.is_safe,
                "diagnostics": [self.diagnostic(finding)],
                "edit": {"changes": {uri: edits.collect::<Option<Vec<_>>>()?}},
            }))
        };
        self.on_lines(first, last).filter_map(action).collect()
    }

    /// Code and page of the rule whose code stands here, and of those that have a finding on this line.
    pub fn pages(&self, at: Position) -> Vec<(&str, &str)> {
        let found = self.on_lines(at.0, at.0).map(|finding| finding.code.as_str());
        let rules = self
            .cursor(at)
            .map(|it| it.word)
            .into_iter()
            .chain(found)
            .filter_map(|code| self.analysis.registry().find(code));
        let mut pages: Vec<_> = rules.map(|rule| (rule.code(), rule.markdown())).collect();
        pages.dedup();
        pages
    }

    fn diagnostic(&self, finding: &Problem) -> Value {
        let help = finding.help.as_ref().map(|help| format!("help: {help}"));
        let lines: Vec<&str> =
            [&finding.message].into_iter().chain(&finding.notes).chain(&help).map(String::as_str).collect();
        let severity = match finding.severity {
            Severity::Error => 1,
            Severity::Warning => 2,
            Severity::Note => 3,
        };
        json!({"range": range(self.marked(finding)), "severity": severity, "code": finding.code, "source": "patrolint", "message": lines.join("\n")})
    }

    fn on_lines(&self, first: usize, last: usize) -> impl Iterator<Item = &Problem> {
        self.findings.iter().filter(move |finding| (first..=last).contains(&self.marked(finding)[0].0))
    }

    /// Of a whole section the first line is marked.
    fn marked(&self, finding: &Problem) -> [Position; 2] {
        let [start, end] = finding.span().map(|span| self.ends(span)).unwrap_or_default();
        [start, end.min(self.position(start.0, usize::MAX))]
    }

    fn ends(&self, span: Span) -> [Position; 2] {
        let source = self.analysis.snapshot().sources.get(span.source);
        [span.start, span.end.max(span.start)]
            .map(|offset| source.position(offset))
            .map(|it| self.position(it.line - 1, it.column - 1))
    }

    fn position(&self, line: usize, characters: usize) -> Position {
        (line, self.lines.get(line).map_or(0, |text| text.chars().take(characters).map(char::len_utf16).sum()))
    }

    fn cursor(&self, (line, column): Position) -> Option<Cursor<'_>> {
        let (text, mut units) = (self.lines.get(line)?, 0);
        let behind = text.char_indices().find(|(_, letter)| {
            units += letter.len_utf16();
            column < units
        });
        Some(Cursor::at(&self.lines[..line], text, behind.map_or(text.len(), |(offset, _)| offset)))
    }

    fn place<'c>(&self, cursor: &'c Cursor<'c>) -> Place<'c> {
        if self.name.rsplit('/').next().is_some_and(|name| name.starts_with("pg_hba")) {
            return Place::Access;
        }
        // The keys at the top decide, for a text that is being typed does not parse.
        let keys =
            || self.lines.iter().filter_map(|line| line.strip_prefix("  \"").unwrap_or(line).split_once([':', '"']));
        let count = |document| keys().filter(|(key, _)| schema::find(document, &[key]).is_some()).count();
        Place::of(
            &cursor.path,
            if count(Document::Local) < count(Document::Dynamic) { Document::Dynamic } else { Document::Local },
        )
    }

    /// As `show config --key` prints it.
    fn effective(&self, key: &str) -> Option<String> {
        let (mut report, mut text) = (configuration::Report { key: Some(key), ..self.analysis.show() }, Vec::new());
        report.nodes.retain(|node| node.effective.is_ok());
        configuration::yaml::write(&report, Look::new(false, None), &mut text).ok()?;
        String::from_utf8(text).ok().filter(|text| !text.is_empty())
    }
}

/// A `Diagnostic` on the whole text.
pub fn problem(message: &str) -> Value {
    json!({"range": range([(0, 0); 2]), "severity": 1, "source": "patrolint", "message": message})
}

/// A `Range`.
pub fn range(ends: [Position; 2]) -> Value {
    let [start, end] = ends.map(|(line, character)| json!({"line": line, "character": character}));
    json!({"start": start, "end": end})
}
