//! Finds the scalars in files of variables that a rendered text was made of.
//!
//! Template engines do not keep track of values through filters and loops. So a rendered value is matched with the scalars that
//! have the same text, and the names around them decide between these.

use std::ops::Range;
use std::sync::{Arc, OnceLock};

use patrolint_model::secrets::is_secret_key;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Style, Value};

use crate::Place;
use crate::rendering::{PartKind, RenderedPart};

/// Of so many scalars with the same text the best one is chosen.
const MAX_RIVALS: usize = 200;

/// A key or a value in a file of variables.
pub(crate) struct Scalar {
    /// Its value as a template prints it.
    pub text: String,
    /// Where it stands, without quotes.
    pub place: Place,
    /// The keys above it, the nearest first. In an item of a list the other values of the item come before these.
    pub names: Arc<[String]>,
    /// Whether one of these names is that of a secret.
    pub is_secret: bool,
    /// The text by which it is found.
    normalised: String,
}

/// The scalars of one value.
#[derive(Default)]
pub(crate) struct Scalars {
    all: Vec<Arc<Scalar>>,
    /// The same, sorted by their normalised texts. Most values are never traced.
    by_text: OnceLock<Vec<Arc<Scalar>>>,
}

/// The scalars that a text may be made of. Of those that fit equally well, the earlier one wins.
pub(crate) struct Tracer<'a>(pub &'a [Arc<Scalars>]);

impl Scalar {
    pub fn new(text: String, place: Place, names: Arc<[String]>, is_secret: bool) -> Arc<Self> {
        Arc::new(Self { normalised: normalised(&text), text, place, names, is_secret })
    }

    /// A scalar of a file, with its [`Scalar::names`].
    pub fn of_node(file: &str, node: &Node, names: Arc<[String]>) -> Arc<Self> {
        let quote = usize::from(node.style == Style::Quoted && node.span.start + 2 < node.span.end);
        let place = Place { file: file.to_owned(), start: node.span.start + quote, end: node.span.end - quote };
        let is_secret = names.iter().any(|name| is_secret_key(name));
        Self::new(python::exposed(&node.value), place, names, is_secret)
    }

    /// The part of a rendered text that it became.
    pub fn part(&self, range: Range<usize>) -> RenderedPart {
        let kind = if self.is_secret { PartKind::Secret } else { PartKind::Value };
        RenderedPart { range, place: self.place.clone(), kind }
    }
}

impl Scalars {
    pub fn shared(all: Vec<Arc<Scalar>>) -> Arc<Self> {
        Arc::new(Self { all, by_text: OnceLock::new() })
    }

    pub fn all(&self) -> &[Arc<Scalar>] {
        &self.all
    }

    /// Those with a normalised text, in their order.
    fn with_text<'a>(&'a self, text: &str) -> &'a [Arc<Scalar>] {
        let sorted = self.by_text.get_or_init(|| {
            let mut sorted = self.all.clone();
            sorted.sort_by(|one, other| one.normalised.cmp(&other.normalised));
            sorted
        });
        let rest = &sorted[sorted.partition_point(|scalar| scalar.normalised.as_str() < text)..];
        &rest[..rest.partition_point(|scalar| scalar.normalised == text)]
    }
}

/// Visits the keys and values below a node, each with its [`Scalar::names`].
pub(crate) fn walk(node: &Node, names: &Arc<[String]>, is_item: bool, visit: &mut dyn FnMut(&Node, Arc<[String]>)) {
    const MAX_FIELDS: usize = 8;
    match &node.value {
        Value::Sequence(items) => items.iter().for_each(|item| walk(item, names, true, visit)),
        Value::Mapping(mapping) => {
            // In `{option: work_mem, value: 4MB}`, a value is the name of the other one.
            let is_record = is_item && mapping.entries.len() <= MAX_FIELDS;
            for entry in mapping.effective() {
                let others = mapping.entries.iter().filter(|other| is_record && !std::ptr::eq(*other, entry));
                let fields = others.filter_map(|other| other.value.as_str().map(str::to_owned));
                let below = fields.chain([python::exposed(&entry.key.value)]).chain(names.iter().cloned());
                visit(&entry.key, Arc::clone(names));
                walk(&entry.value, &below.collect(), false, visit);
            }
        }
        _ => visit(node, Arc::clone(names)),
    }
}

impl<'a> Tracer<'a> {
    /// The origins of a range of a YAML or JSON text: of all of it, or else of the keys and values in it.
    pub fn trace(&self, text: &str, range: Range<usize>) -> Vec<RenderedPart> {
        let mut parts = Vec::new();
        let mut start = text[..range.start].rfind('\n').map_or(0, |at| at + 1);
        let mut sections = Sections { text, next: start, open: None, context: Vec::new() };
        for line in text[start..].split_inclusive('\n') {
            let own = start.max(range.start)..(start + line.len()).min(range.end);
            if own == range || !own.is_empty() {
                self.trace_line(&mut sections, start, own, &mut parts);
            }
            start += line.len();
            if range.end <= start {
                break;
            }
        }
        parts
    }

    /// `line` is the offset of the line that has the range.
    fn trace_line(&self, sections: &mut Sections<'_>, line: usize, range: Range<usize>, parts: &mut Vec<RenderedPart>) {
        let text = sections.text;
        let mut found = |range: Range<usize>| {
            let range = trimmed(text, range);
            let scalar = match self.rivals(&text[range.clone()]).as_slice() {
                [] => None,
                [only] => Some(*only),
                rivals => best(rivals, &text[range.clone()], sections.context(line)),
            };
            parts.extend(scalar.map(|scalar| scalar.part(range)));
            scalar.is_some()
        };
        if found(range.clone()) {
            return;
        }
        let item = text[range.clone()].trim_start().strip_prefix("- ");
        let range = item.map_or(range.clone(), |item| range.end - item.len()..range.end);
        let colon = key_end(&text[range.clone()]).map(|at| range.start + at);
        let halves = colon.map_or(vec![range.clone()], |at| vec![range.start..at, at + 1..range.end]);
        for half in halves {
            if !found(half.clone()) {
                words(text, half).into_iter().for_each(|word| _ = found(word));
            }
        }
    }

    /// The first scalars with this text.
    fn rivals(&self, text: &str) -> Vec<&'a Scalar> {
        let sought = normalised(text);
        let lists = self.0.iter().filter(|_| !text.is_empty());
        lists.flat_map(|list| list.with_text(&sought)).take(MAX_RIVALS).map(Arc::as_ref).collect()
    }
}

/// The scalar whose names fit the words around its text best.
fn best<'a>(rivals: &[&'a Scalar], text: &str, context: &[&str]) -> Option<&'a Scalar> {
    let fit_of_name = |(depth, name): (usize, &String)| {
        let at = context.iter().position(|word| word == name && *word != text);
        // `patroni_loop_wait` is the name of `loop_wait`.
        let is_similar = || context.first().is_some_and(|key| 2 < key.len() && name.ends_with(key));
        match at {
            Some(0) if depth == 0 => 100,
            Some(0) => 20,
            Some(_) => 2,
            None => 10 * usize::from(is_similar()),
        }
    };
    rivals.iter().rev().max_by_key(|scalar| scalar.names.iter().enumerate().map(fit_of_name).sum::<usize>()).copied()
}

/// Follows the mappings of a text downwards, as far as a line's context is asked for.
struct Sections<'a> {
    text: &'a str,
    /// The offset of the first line that has not been read.
    next: usize,
    /// The keys of the mappings that are open there, each with its indentation.
    open: Option<Vec<(usize, &'a str)>>,
    /// That of the last line that was read.
    context: Vec<&'a str>,
}

impl<'a> Sections<'a> {
    /// The words of the line at an offset, its key first, and then the keys above it.
    fn context(&mut self, start: usize) -> &[&'a str] {
        const MAX_WORDS: usize = 32;
        let open = self.open.get_or_insert_with(|| open_keys(&self.text[..self.next]));
        for line in self.text[self.next..].split_inclusive('\n') {
            if start < self.next {
                break;
            }
            let own = key_of(line);
            if let Some((indentation, _)) = own {
                open.retain(|(outer, _)| *outer < indentation);
            }
            if self.next == start {
                let words = line.split(is_separator).filter(|word| !word.is_empty() && *word != "-").take(MAX_WORDS);
                self.context = words.chain(open.iter().rev().map(|(_, key)| *key)).collect();
            }
            open.extend(own);
            self.next += line.len();
        }
        &self.context
    }
}

/// The keys of the mappings that are open at the end of a text, each with its indentation.
fn open_keys(text: &str) -> Vec<(usize, &str)> {
    const MAX_LINES: usize = 500;
    let mut open: Vec<(usize, &str)> = Vec::new();
    for (indentation, key) in text.lines().rev().take(MAX_LINES).filter_map(key_of) {
        if open.last().is_none_or(|(inner, _)| indentation < *inner) {
            open.push((indentation, key));
        }
        if indentation == 0 {
            break;
        }
    }
    open.reverse();
    open
}

fn key_of(line: &str) -> Option<(usize, &str)> {
    let content = line.trim_start_matches([' ', '-']);
    let key = content[..key_end(content).filter(|_| !content.starts_with('#'))?].trim_matches(['"', '\'']);
    Some((line.len() - content.len(), key))
}

/// The colon that ends the key of a line.
fn key_end(line: &str) -> Option<usize> {
    let is_end = |at: &usize| line[at + 1..].chars().next().is_none_or(char::is_whitespace);
    line.match_indices(':').map(|(at, _)| at).find(is_end)
}

fn is_separator(character: char) -> bool {
    character.is_whitespace() || matches!(character, ':' | ',' | '"' | '\'' | '{' | '}' | '[' | ']' | '=')
}

/// The items of a list or a mapping in one line, and their words.
fn words(text: &str, range: Range<usize>) -> Vec<Range<usize>> {
    let split = |is_end: fn(char) -> bool| {
        let whole = &text[range.clone()];
        let mut start = range.start;
        let ends = whole.match_indices(is_end).map(|(at, end)| (at, end.len())).chain([(whole.len(), 0)]);
        let pieces =
            ends.map(|(at, length)| std::mem::replace(&mut start, range.start + at + length)..range.start + at);
        pieces.filter(|piece| !piece.is_empty()).collect::<Vec<_>>()
    };
    let mut all = split(|character| matches!(character, ',' | '"' | '\'' | '{' | '}' | '[' | ']'));
    all.extend(split(is_separator));
    all.sort_by_key(|word| (word.start, word.end));
    all.dedup();
    all
}

/// A range without the blanks and the quotes around it.
fn trimmed(text: &str, range: Range<usize>) -> Range<usize> {
    let whole = &text[range.clone()];
    let start = range.start + whole.len() - whole.trim_start().len();
    let bare = whole.trim();
    let is_quoted =
        2 < bare.len() && ['"', '\''].iter().any(|quote| bare.starts_with(*quote) && bare.ends_with(*quote));
    start + usize::from(is_quoted)..start + bare.len() - usize::from(is_quoted)
}

/// Filters change the case of a value, and each tool has its own words for a boolean.
fn normalised(text: &str) -> String {
    let text = text.trim().to_lowercase();
    match text.as_str() {
        "on" | "yes" => "true".to_owned(),
        "off" | "no" => "false".to_owned(),
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use patrolint_model::source_map::SourceId;
    use patrolint_model::syntax::yaml;

    /// The line of `variables` that each word of `rendered` is traced to.
    fn lines<'a>(variables: &str, rendered: &'a str) -> Vec<(&'a str, usize)> {
        let (document, mut scalars) = (yaml::parse(SourceId(0), variables).expect("valid YAML"), Vec::new());
        walk(&document, &Arc::default(), false, &mut |node, names| {
            scalars.push(Scalar::of_node("vars.yml", node, names))
        });
        let parts = Tracer(&[Scalars::shared(scalars)]).trace(rendered, 0..rendered.len());
        parts
            .into_iter()
            .map(|part| (&rendered[part.range], variables[..part.place.start].split('\n').count()))
            .collect()
    }

    #[test]
    fn the_key_decides_between_equal_values() {
        let variables = "patroni_loop_wait: 10\npatroni_retry_timeout: 10\n";
        assert_eq!(lines(variables, "retry_timeout: 10\nloop_wait: 10\n"), [("10", 2), ("10", 1)]);
    }

    #[test]
    fn an_item_of_a_list_is_named_by_its_other_values() {
        let variables = "p:\n- {option: fsync, value: on}\n- {option: jit, value: on}\n";
        assert_eq!(lines(variables, "  jit: \"True\"\n"), [("jit", 3), ("True", 3)]);
    }

    #[test]
    fn the_section_decides_between_equal_keys() {
        let variables = "restapi:\n  listen: a\npostgresql:\n  listen: a\n";
        assert_eq!(lines(variables, "postgresql:\n  listen: a\n"), [("postgresql", 3), ("listen", 4), ("a", 4)]);
    }

    #[test]
    fn the_items_of_a_line_are_traced() {
        assert_eq!(lines("h:\n- a:1\n- b:1\n", "hosts: ['a:1', 'b:1']"), [("a:1", 2), ("b:1", 3)]);
    }
}
