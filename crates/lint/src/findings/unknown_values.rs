//! Drops conclusions that rest on a value that another program fills in, and keeps stand-ins out of the findings that remain.
//!
//! Rules see letters in place of such a value, or the default that Patroni uses for a value that it cannot read. They are not
//! written with that in mind, so it is handled here, for all of them.

use std::ops::Range;

use patrolint_model::problem::Problem;
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::tree::{Entry, Node, Span, Value};

use crate::facts::Subject;
use crate::pages::registry::Rule;

/// So many keys are searched for unknown values.
const MAX_KEYS: usize = 10_000;
/// So many letters are taken for a stand-in. Hardly any mark is shorter, and no word has them.
const MIN_LETTERS: usize = 3;
const MASK: &str = "***";

/// Removes the findings that depend on an unknown value, and makes the others readable.
pub(crate) fn settle(findings: &mut Vec<Problem>, rule: &Rule, subject: &Subject<'_>) {
    findings.iter_mut().flat_map(texts).for_each(name_hidden_keys);
    let settings = Settings::of(subject);
    if !settings.has_stand_ins {
        return;
    }
    let inputs = inputs_of(rule);
    findings.retain(|finding| {
        !quotes_unknown_value(finding, settings.sources)
            && !inputs.iter().any(|expression| settings.has_unknown_in(expression, finding))
    });
    for text in findings.iter_mut().flat_map(texts) {
        for letters in stand_ins(text).into_iter().rev() {
            text.replace_range(letters, "…");
        }
    }
}

/// The expressions with which a page reads settings. Its sentences are none of them, whichever settings they name.
///
/// `at` needs no entry, because a finding that points at an unknown value is dropped anyway.
fn inputs_of(rule: &Rule) -> Vec<String> {
    let page = rule.page();
    // Other conditions of `applies` only excuse rare setups, such as a trial on one machine.
    let mode = page.applies.iter().filter(|it| it.contains("effective.") || it.contains("dynamic."));
    let conditions = page.when.iter().chain(&page.items).chain(mode).map(ToString::to_string);
    // A message that prints a setting would print the default in place of an unknown value.
    conditions.chain(rule.compiled().names_in_template(&page.message)).collect()
}

fn texts(finding: &mut Problem) -> impl Iterator<Item = &mut String> {
    let Problem { message, notes, help, labels, .. } = finding;
    [message].into_iter().chain(notes).chain(help).chain(labels.iter_mut().map(|label| &mut label.text))
}

/// A masked key is `***` and its number in the tree, which means nothing to a reader.
fn name_hidden_keys(text: &mut String) {
    let mut from = 0;
    while let Some(start) = text[from..].find(MASK).map(|start| from + start) {
        let end = start + text[start..].bytes().take_while(|byte| *byte == b'*').count();
        let digits = text[end..].bytes().take_while(u8::is_ascii_digit).count();
        from = end;
        if 0 < digits {
            text.replace_range(start..end + digits, "(hidden name)");
            from = start;
        }
    }
}

/// The runs of letters that stand in for a mark.
fn stand_ins(text: &str) -> Vec<Range<usize>> {
    let mut end = 0;
    let runs = text.as_bytes().chunk_by(|one, two| one == two).filter_map(|run| {
        end += run.len();
        (run[0] == b'x' && MIN_LETTERS <= run.len()).then_some(end - run.len()..end)
    });
    runs.collect()
}

/// Whether the message quotes a stand-in, plain or masked, that is on the line of one of the labels.
fn quotes_unknown_value(finding: &Problem, sources: &SourceMap) -> bool {
    let has_mark = |span: Span| {
        let source = sources.get(span.source);
        source
            .line(source.line_of(span.start))
            .is_some_and(|(start, line)| source.is_filled_in(start, start + line.len()))
    };
    (finding.message.contains(MASK) || !stand_ins(&finding.message).is_empty())
        && finding.labels.iter().any(|label| has_mark(label.span))
}

/// The scalar settings of a subject.
struct Settings<'a> {
    sources: &'a SourceMap,
    /// Those with an unknown value, each with its path.
    unknown: Vec<(Vec<&'a str>, &'a Entry)>,
    has_stand_ins: bool,
    keys_left: usize,
}

impl<'a> Settings<'a> {
    fn of(subject: &Subject<'a>) -> Self {
        let sources = &subject.scene.snapshot.sources;
        let mut settings = Self { sources, unknown: Vec::new(), has_stand_ins: false, keys_left: MAX_KEYS };
        let files = match subject.configuration {
            Some(_) => subject.configuration.as_slice(),
            None if subject.member.is_none() => subject.scene.configurations.as_slice(),
            None => &[],
        };
        // The dynamic configuration of a running cluster outranks `bootstrap.dcs`.
        let has_stored = subject.scene.dynamic().is_some() && subject.configuration.is_none();
        let documents = files.iter().filter(|_| !has_stored).filter_map(|file| file.document.as_ref());
        for node in documents.chain(subject.dynamic.map(|dynamic| dynamic.node)) {
            settings.collect(node, &mut Vec::new());
        }
        settings
    }

    fn collect(&mut self, node: &'a Node, path: &mut Vec<&'a str>) {
        let Some(mapping) = node.as_mapping() else { return };
        for entry in mapping.effective().take(self.keys_left) {
            let Some(name) = entry.key.as_str() else { continue };
            self.keys_left = self.keys_left.saturating_sub(1);
            path.push(name);
            let Span { source, start, end } = entry.value.span;
            match entry.value.value {
                Value::Mapping(_) => self.collect(&entry.value, path),
                _ if !self.sources.get(source).is_filled_in(start, end) => {}
                Value::Sequence(_) => self.has_stand_ins = true,
                _ => {
                    self.has_stand_ins = true;
                    self.unknown.push((path.clone(), entry));
                }
            }
            path.pop();
        }
    }

    /// Whether an expression names a setting whose value is unknown.
    fn has_unknown_in(&self, expression: &str, finding: &Problem) -> bool {
        let words = expression.split(|letter: char| !letter.is_ascii_alphanumeric() && !matches!(letter, '_' | '.'));
        words.filter_map(setting_named).any(|named| {
            let mut meant = self.unknown.iter().filter(|(path, _)| path.ends_with(&named)).peekable();
            // A finding about the key itself, such as that it is misspelt, holds for every value.
            let is_about_key = |entry: &Entry| finding.labels.iter().any(|label| label.span == entry.key.span);
            meant.peek().is_some() && !meant.any(|(_, entry)| is_about_key(entry)) && !self.is_at(finding, &named)
        })
    }

    /// Whether a finding points at a known setting of this name: `connect_address` exists in two sections.
    fn is_at(&self, finding: &Problem, named: &[&str]) -> bool {
        let [name] = named else { return false };
        finding.span().is_some_and(|span| {
            let source = self.sources.get(span.source);
            let line = source.line(source.line_of(span.start)).map_or("", |(_, line)| line);
            line.trim_start().strip_prefix(name).is_some_and(|rest| rest.starts_with(':'))
        })
    }
}

/// The end of the path that a word names. Plain words, such as `name` and `listen`, are also names of other facts.
fn setting_named(word: &str) -> Option<Vec<&str>> {
    const ROOTS: [&str; 4] = ["configuration.document.", "dynamic.", "effective.", "requested."];
    let word = word.trim_matches('.');
    let path = match ROOTS.iter().find_map(|root| word.strip_prefix(root)).unwrap_or(word) {
        "is_synchronous" | "quorum_commit_mode" => "synchronous_mode",
        path => path,
    };
    (word.contains(['_', '.']) || word == "ttl").then(|| path.split('.').collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hidden_key_has_no_number() {
        let mut text = "no parameter ***12; the password is ***".to_owned();
        name_hidden_keys(&mut text);
        assert_eq!(text, "no parameter (hidden name); the password is ***");
    }

    #[test]
    fn only_names_of_settings_count() {
        assert_eq!(setting_named("effective.ttl"), Some(vec!["ttl"]));
        assert_eq!(setting_named("restapi.listen."), Some(vec!["restapi", "listen"]));
        assert_eq!(setting_named("name."), None);
    }
}
