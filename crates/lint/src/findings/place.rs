//! Routes like `dynamic.ttl` become places in texts, as late as possible.

use std::borrow::Cow;

use patrolint_evidence::snapshot::RestAnswer;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Entry, Mapping, Node, Span, Value};

use crate::expression;
use crate::facts::{Scene, Subject};

/// The place that a route names; a part that does not exist is replaced by its nearest existing parent.
///
/// Roots: `dynamic`, `configuration`, `member` and `rest` (of the subject), and the keys of the DCS by name. `@key` at
/// the end names the key instead of its value.
///
/// A part may be an expression: `dynamic.slots[item]`, `members/[item].tags`.
///
/// The truth value is whether the place is the one named, not a parent.
pub(crate) fn resolve(subject: &Subject<'_>, route: &str, values: &minijinja::Value) -> Option<(Span, bool)> {
    let (route, wants_key) = match route.strip_suffix("@key") {
        Some(route) => (route, true),
        None => (route, false),
    };
    let parts = parts(route, values)?;
    let mut path = parts.iter().map(AsRef::as_ref);
    let root = path.next()?;
    let path: Vec<&str> = path.collect();
    let scene = subject.scene;
    match root {
        "dynamic" => match subject.dynamic {
            Some(dynamic) => Some(walk(scene, dynamic.node, &path, wants_key)),
            None => place_in_key(scene, "config", &path, wants_key).or_else(|| {
                let entry = scene.cluster?.dcs.as_ref()?.settings.entry(path.first()?)?;
                Some((entry.value.span, true))
            }),
        },
        "configuration" => match &subject.configuration?.document {
            Some(document) => Some(walk(scene, document, &path, wants_key)),
            None => Some((whole(scene, subject.configuration?.source), true)),
        },
        "member" => place_in_key(scene, &format!("members/{}", subject.member?), &path, wants_key),
        "rest" => match scene.rest(subject.member?)? {
            RestAnswer::Answered { json: Some(json), .. } => Some(walk(scene, json, &path, wants_key)),
            RestAnswer::Answered { source, .. } => Some((whole(scene, *source), path.is_empty())),
            RestAnswer::Unreachable { .. } => None,
        },
        name => place_in_key(scene, name, &path, wants_key),
    }
}

/// The parts of a route, its expressions evaluated; `None` if one has no value.
fn parts<'a>(route: &'a str, values: &minijinja::Value) -> Option<Vec<Cow<'a, str>>> {
    let mut parts = Vec::new();
    let mut rest = route;
    while !rest.is_empty() {
        let (fixed, after) = rest.split_at(rest.find(['.', '[']).unwrap_or(rest.len()));
        let Some((expression, after)) = after.strip_prefix('[').and_then(|after| after.split_once(']')) else {
            parts.push(Cow::Borrowed(fixed));
            rest = after.strip_prefix('.').unwrap_or_default();
            continue;
        };
        let value = expression::environment().compile_expression(expression).ok()?.eval(values).ok()?;
        match fixed {
            "" => {}
            key if key.ends_with('/') => {
                parts.push(Cow::Owned(format!("{key}{value}")));
                rest = after.strip_prefix('.').unwrap_or(after);
                continue;
            }
            fixed => parts.push(Cow::Borrowed(fixed)),
        }
        parts.push(Cow::Owned(value.to_string()));
        rest = after.strip_prefix('.').unwrap_or(after);
    }
    Some(parts)
}

/// The expressions in a route.
pub(crate) fn expressions(route: &str) -> impl Iterator<Item = &str> {
    route.split('[').skip(1).filter_map(|part| Some(part.split_once(']')?.0))
}

/// A place in a key of the DCS; `None` if the key does not exist.
pub(crate) fn key(scene: &Scene<'_>, name: &str, path: &[&str]) -> Option<Span> {
    place_in_key(scene, name, path, false).map(|(span, _)| span)
}

/// A place in a document, or of its nearest existing parent.
pub(crate) fn within(scene: &Scene<'_>, document: &Node, path: &[&str]) -> Span {
    walk(scene, document, path, false).0
}

fn place_in_key(scene: &Scene<'_>, name: &str, path: &[&str], wants_key: bool) -> Option<(Span, bool)> {
    match scene.key_json(name) {
        Some(json) if !path.is_empty() => Some(walk(scene, json, path, wants_key)),
        // A view holds the key among others.
        Some(json) if 0 < json.span.start => Some((head(scene, json), true)),
        _ => Some((whole(scene, scene.key_source(name)?), path.is_empty())),
    }
}

/// The place of a node: of a collection below a key, that key, so that what is underlined fits on a line.
fn walk(scene: &Scene<'_>, root: &Node, path: &[&str], wants_key: bool) -> (Span, bool) {
    let mut place = None;
    let mut node = root;
    let or_root = |place: Option<Span>| place.unwrap_or_else(|| head(scene, root));
    for (index, part) in path.iter().enumerate() {
        let is_last = index + 1 == path.len();
        match &node.value {
            Value::Mapping(mapping) => match mapping.entry(part) {
                Some(entry) => {
                    let shows_key = is_last && wants_key || is_long(scene, &entry.value) || is_empty(&entry.value);
                    place = Some(if shows_key { entry.key.span } else { entry.value.span });
                    node = &entry.value;
                }
                None => return (or_root(place), false),
            },
            Value::Sequence(items) => match part.parse::<usize>().ok().and_then(|index| items.get(index)) {
                Some(item) => {
                    place = Some(head(scene, item));
                    node = item;
                }
                None => return (or_root(place), false),
            },
            _ => return (or_root(place), false),
        }
    }
    (or_root(place), true)
}

/// A part of an entry's value, by its beginning: of a collection or of nothing at all the key.
pub(crate) fn beginning(scene: &Scene<'_>, node: &Node, entry: &Entry) -> Span {
    let is_whole = std::ptr::eq(node, &entry.value);
    if is_empty(node) || is_whole && is_long(scene, node) { entry.key.span } else { head(scene, node) }
}

/// A node that may span lines, by its beginning.
pub(crate) fn head(scene: &Scene<'_>, node: &Node) -> Span {
    let text = scene.snapshot.sources.get(node.span.source).slice(node.span.start, node.span.end);
    if !text.trim_end().contains('\n') {
        return Span { end: node.span.start + text.trim_end().len(), ..node.span };
    }
    match &node.value {
        Value::Mapping(Mapping { entries }) => entries.first().map_or(node.span, |entry| entry.key.span),
        Value::Sequence(items) => items.first().map_or(node.span, |item| head(scene, item)),
        _ => {
            let line = text.find('\n').unwrap_or(text.len());
            Span { end: node.span.start + line, ..node.span }
        }
    }
}

/// Whether a node would underline too much: a mapping, or a list over several lines.
fn is_long(scene: &Scene<'_>, node: &Node) -> bool {
    match node.value {
        Value::Mapping(_) => true,
        Value::Sequence(_) => {
            scene.snapshot.sources.get(node.span.source).slice(node.span.start, node.span.end).contains('\n')
        }
        _ => false,
    }
}

fn is_empty(node: &Node) -> bool {
    node.span.start == node.span.end
}

/// The whole of a text, or its first line.
pub(crate) fn whole(scene: &Scene<'_>, source: SourceId) -> Span {
    let text = &scene.snapshot.sources.get(source).text;
    let line = text.trim_end().find('\n').unwrap_or(text.trim_end().len());
    Span::new(source, 0, line)
}
