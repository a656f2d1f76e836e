//! Inventories in INI format.
//!
//! Source: ansible/plugins/inventory/ini.py, ansible-core 2.19.

use std::collections::HashMap;
use std::ops::Range;

use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Entry, Node, Span, Style, Value};

use crate::ansible::inventory::{Inventory, UNGROUPED, literal};

/// A line that is neither empty nor a comment.
pub(super) enum InventoryLine<'a> {
    Section(&'a str, SectionKind),
    Host {
        pattern: String,
        place: Span,
        variables: Vec<Entry>,
    },
    Variable(Box<Entry>),
    Child(&'a str),
    /// Ansible refuses the file because of this line.
    Invalid,
}

/// What the lines of a section define.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum SectionKind {
    Hosts,
    Children,
    Variables,
}

/// A word of a host's line without its quotes, and where it is written.
struct Word {
    text: String,
    range: Range<usize>,
}

/// Adds the hosts and groups of a file.
pub(super) fn read(inventory: &mut Inventory, file: &str, text: &str) {
    let mut current = Some(UNGROUPED);
    // A child joins its parents when it is declared, which decides the order of their hosts.
    let mut pending_parents: HashMap<&str, Vec<usize>> = HashMap::new();
    for line in lines(text) {
        match (line, current) {
            (InventoryLine::Section(name, kind), _) => {
                current = inventory.add_group(name);
                if let Some(child) = current
                    && kind != SectionKind::Variables
                {
                    for parent in pending_parents.remove(name).unwrap_or_default() {
                        inventory.add_child(parent, child);
                    }
                }
            }
            (InventoryLine::Host { pattern, place, variables }, Some(group)) => {
                inventory.add_hosts(file, group, (&pattern, place), &variables);
            }
            (InventoryLine::Variable(entry), Some(group)) => inventory.add_group_variable(file, group, &entry),
            (InventoryLine::Child(name), Some(parent)) => match inventory.group_indexes.get(name) {
                Some(child) => inventory.add_child(parent, *child),
                None => pending_parents.entry(name).or_default().push(parent),
            },
            _ => {}
        }
    }
}

/// Parses the lines one by one.
pub(super) fn lines(text: &str) -> impl Iterator<Item = InventoryLine<'_>> {
    // `None` after a malformed header, whose lines must not go to the section before it.
    let mut section = Some(SectionKind::Hosts);
    let mut next_start = 0;
    text.split_inclusive(['\n', '\r']).filter_map(move |written| {
        next_start += written.len();
        let line = written.trim_start_matches('\u{feff}').trim_start();
        let (start, line) = (next_start - line.len(), line.trim_end());
        if line.is_empty() || line.starts_with(['#', ';']) {
            return None;
        }
        if let Some((name, kind)) = header(line) {
            section = Some(kind);
            return Some(InventoryLine::Section(name, kind));
        }
        if line.starts_with('[') && line.ends_with(']') {
            section = None;
        }
        let parsed = section.and_then(|section| match section {
            SectionKind::Hosts => host(line, start),
            SectionKind::Children => group_name(without_comment(line)).map(InventoryLine::Child),
            SectionKind::Variables => variable(line, start).map(|entry| InventoryLine::Variable(Box::new(entry))),
        });
        Some(parsed.unwrap_or(InventoryLine::Invalid))
    })
}

fn header(line: &str) -> Option<(&str, SectionKind)> {
    let title = without_comment(line).strip_prefix('[')?.strip_suffix(']')?;
    let (name, kind) = match title.split_once(':') {
        None => (title, SectionKind::Hosts),
        Some((name, "hosts")) => (name, SectionKind::Hosts),
        Some((name, "children")) => (name, SectionKind::Children),
        Some((name, "vars")) => (name, SectionKind::Variables),
        Some(_) => return None,
    };
    Some((group_name(name)?, kind))
}

fn without_comment(line: &str) -> &str {
    line.split_once('#').map_or(line, |(before, _)| before.trim_end())
}

fn group_name(text: &str) -> Option<&str> {
    let is_forbidden = |character: char| character.is_whitespace() || matches!(character, ':' | ']');
    (!text.is_empty() && !text.contains(is_forbidden)).then_some(text)
}

/// `name = value` in a `:vars` section. Quotes and comments are left to Python, so `a = b # c` is the string `b # c`.
fn variable(line: &str, start: usize) -> Option<Entry> {
    let (name, value) = line.split_once('=')?;
    let (name, value) = (name.trim_end(), value.trim_start());
    let value_start = start + line.len() - value.len();
    let mut value = literal::parse(value);
    value.shift(value_start);
    Some(Entry { key: key(name, start..start + name.len()), value, merged: false })
}

/// `host name=value ...`. The shell's quotes are removed before Python reads a value, so `port="5432"` is a number.
fn host(line: &str, start: usize) -> Option<InventoryLine<'static>> {
    let mut words = words(line)?.into_iter();
    let first = words.next()?;
    let mut variables = Vec::new();
    for word in words {
        let (name, text) = word.text.split_once('=').filter(|(name, _)| !name.is_empty())?;
        let equals = word.range.start + line[word.range.clone()].find('=')?;
        let mut value = literal::parse(text);
        if line[equals + 1..word.range.end] == *text {
            value.shift(start + equals + 1);
        } else {
            value.place(span(start + equals + 1..start + word.range.end));
            if matches!(value.value, Value::String(_)) {
                value.style = Style::Quoted;
            }
        }
        variables.push(Entry { key: key(name, start + word.range.start..start + equals), value, merged: false });
    }
    let place = span(start + first.range.start..start + first.range.end);
    Some(InventoryLine::Host { pattern: first.text, place, variables })
}

/// Splits a line as Python's `shlex.split(line, comments=True)` does. Returns `None` if a quote is not closed.
fn words(line: &str) -> Option<Vec<Word>> {
    let mut words = Vec::new();
    let mut word: Option<Word> = None;
    let mut quote = None;
    let mut characters = line.char_indices();
    while let Some((at, character)) = characters.next() {
        match (quote, character) {
            (None, '#') => break,
            (None, ' ' | '\t') => {
                words.extend(word.take());
                continue;
            }
            _ => {}
        }
        let word = word.get_or_insert_with(|| Word { text: String::new(), range: at..at });
        match (quote, character) {
            (None, '\'' | '"') => quote = Some(character),
            (Some(open), _) if open == character => quote = None,
            (None | Some('"'), '\\') => {
                let (_, escaped) = characters.next()?;
                if quote.is_some() && !matches!(escaped, '"' | '\\') {
                    word.text.push('\\');
                }
                word.text.push(escaped);
            }
            _ => word.text.push(character),
        }
        word.range.end = characters.offset();
    }
    words.extend(word);
    quote.is_none().then_some(words)
}

fn key(name: &str, range: Range<usize>) -> Node {
    Node { value: Value::String(name.into()), span: span(range), style: Style::Plain }
}

fn span(range: Range<usize>) -> Span {
    Span::new(SourceId(0), range.start, range.end)
}
