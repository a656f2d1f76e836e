//! Cuts a Go template into text and actions, and actions into words.
//!
//! Source: Go, the package `text/template`.

use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::Span;

/// How deep blocks and parentheses may be nested.
const MAX_DEPTH: usize = 32;

/// A part of a template.
pub(super) enum Part<'t> {
    Text(Span),
    Action(Action<'t>),
    /// The branches of `if`, `with`, `range` or `define`, each with the action that begins it.
    Block(Vec<(Action<'t>, Vec<Part<'t>>)>),
}

/// What stands between `{{` and `}}`.
pub(super) struct Action<'t> {
    pub words: Vec<&'t str>,
    pub span: Span,
}

/// The parts of a template; `None`: it is malformed.
pub(super) fn parse(file: SourceId, text: &str) -> Option<Vec<Part<'_>>> {
    let mut parts = Vec::new();
    // For each open block: the parts before it, its finished branches, and the head of the present one.
    let mut open = Vec::new();
    let mut at = 0;
    while let Some(start) = text[at..].find("{{").map(|offset| at + offset) {
        let trims = text[start + 2..].strip_prefix('-').is_some_and(|rest| rest.starts_with(char::is_whitespace));
        let end_of_text = if trims { at + text[at..start].trim_end().len() } else { start };
        parts.push(Part::Text(Span::new(file, at, end_of_text)));
        let (words, rest) = words(&text[start + 2 + usize::from(trims)..])?;
        let action =
            Action { words, span: Span::new(file, start, text.len() - rest.trim_start_matches('-').len() + 2) };
        at = text.len() - rest.strip_prefix("-}}").map_or_else(|| rest.len() - 2, |rest| rest.trim_start().len());
        match action.words.first().copied() {
            None => {}
            Some("block" | "define" | "if" | "range" | "with") => {
                (open.len() < MAX_DEPTH).then_some(())?;
                open.push((std::mem::take(&mut parts), Vec::new(), action));
            }
            Some("else") => {
                let (_, branches, head) = open.last_mut()?;
                branches.push((std::mem::replace(head, action), std::mem::take(&mut parts)));
            }
            Some("end") => {
                let (before, mut branches, head) = open.pop()?;
                branches.push((head, std::mem::replace(&mut parts, before)));
                parts.push(Part::Block(branches));
            }
            Some(_) => parts.push(Part::Action(action)),
        }
    }
    parts.push(Part::Text(Span::new(file, at, text.len())));
    open.is_empty().then_some(parts)
}

/// The words of the action that a text begins with, and the rest from its `}}` or `-}}` on.
fn words(mut rest: &str) -> Option<(Vec<&str>, &str)> {
    const MAX_WORDS: usize = 1000;
    let (mut words, mut depth) = (Vec::new(), 0usize);
    while words.len() < MAX_WORDS && depth < MAX_DEPTH {
        rest = rest.trim_start();
        if rest.starts_with("}}") || rest.starts_with("-}}") {
            return Some((words, rest));
        }
        if let Some(comment) = rest.strip_prefix("/*") {
            rest = comment.split_once("*/")?.1;
            continue;
        }
        let length = match rest.chars().next()? {
            '`' => rest[1..].find('`')? + 2,
            '"' => string_length(rest)?,
            '(' | ')' | '|' | ',' | '=' | '}' => 1,
            ':' if rest.starts_with(":=") => 2,
            first => {
                let is_end = |letter: char| letter.is_whitespace() || "()|,:=}\"".contains(letter);
                first.len_utf8() + rest[first.len_utf8()..].find(is_end)?
            }
        };
        let (word, after) = rest.split_at(length);
        depth = (depth + usize::from(word == "(")).saturating_sub(usize::from(word == ")"));
        words.push(word);
        rest = after;
    }
    None
}

fn string_length(text: &str) -> Option<usize> {
    let mut is_escaped = false;
    let is_end = |letter: char| {
        let is_end = letter == '"' && !is_escaped;
        is_escaped = letter == '\\' && !is_escaped;
        is_end
    };
    Some(text[1..].find(is_end)? + 2)
}

/// Cuts words at a separator that stands outside of parentheses; without one, into arguments.
pub(super) fn split<'w, 't>(words: &'w [&'t str], separator: Option<&str>) -> Vec<&'w [&'t str]> {
    let (mut groups, mut start, mut depth) = (Vec::new(), 0, 0usize);
    for (index, word) in words.iter().enumerate() {
        depth = (depth + usize::from(*word == "(")).saturating_sub(usize::from(*word == ")"));
        if depth == 0 && separator.is_none_or(|separator| separator == *word) {
            groups.push(&words[start..index + usize::from(separator.is_none())]);
            start = index + 1;
        }
    }
    groups.extend((start < words.len()).then(|| &words[start..]));
    groups
}
