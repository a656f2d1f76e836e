//! Trees of values, and how Helm lays one over another.
//!
//! Source: Helm, `CoalesceValues` and `MergeMaps`.

use std::collections::HashMap;

use patrolint_model::syntax::tree::{Entry, Mapping, Node, Span, Style, Value};

/// Lays values over others. Mappings are merged, null removes a key, and anything else replaces what was there.
pub(super) fn merge(base: &mut Node, layer: &Node) {
    merge_with(base, layer, &merge);
}

/// The same, where `below` merges the values of a key that both mappings have.
pub(super) fn merge_with(base: &mut Node, layer: &Node, below: &dyn Fn(&mut Node, &Node)) {
    let (Value::Mapping(mapping), Some(layer_mapping)) = (&mut base.value, layer.as_mapping()) else {
        return base.clone_from(layer);
    };
    let mut merged: Vec<Option<Entry>> = mapping.effective().cloned().map(Some).collect();
    let names = mapping.effective().enumerate().filter_map(|(index, entry)| Some((entry.key.as_str()?, index)));
    let indexes: HashMap<&str, usize> = names.collect();
    for entry in layer_mapping.effective() {
        let known = entry.key.as_str().and_then(|name| merged.get_mut(*indexes.get(name)?));
        match (known, &entry.value.value) {
            (Some(slot), Value::Null) => *slot = None,
            (Some(Some(known)), _) => {
                known.key = entry.key.clone();
                below(&mut known.value, &entry.value);
            }
            (_, Value::Null) => {}
            _ => merged.push(Some(entry.clone())),
        }
    }
    mapping.entries = merged.into_iter().flatten().collect();
}

/// Whether a condition of a template holds for a value.
pub(super) fn is_true(node: &Node) -> bool {
    match &node.value {
        Value::Null | Value::Bool(false) | Value::Int(0) => false,
        Value::String(text) => !text.is_empty(),
        Value::Sequence(items) => !items.is_empty(),
        Value::Mapping(mapping) => !mapping.entries.is_empty(),
        _ => true,
    }
}

/// The items of the list below a key.
pub(super) fn items<'n>(node: &'n Node, key: &str) -> &'n [Node] {
    node.get(key).and_then(Node::as_sequence).unwrap_or_default()
}

pub(super) fn text_at<'n>(node: &'n Node, route: &[&str]) -> Option<&'n str> {
    node.at(route)?.as_str()
}

pub(super) fn name(entry: &Entry) -> &str {
    entry.key.as_str().unwrap_or_default()
}

pub(super) fn node(value: Value, span: Span) -> Node {
    Node { value, span, style: Style::Plain }
}

pub(super) fn mapping(entries: Vec<Entry>, span: Span) -> Node {
    node(Value::Mapping(Mapping { entries }), span)
}

/// A value below a route of keys, which all stand at one place.
pub(super) fn nested(route: &[&str], span: Span, value: Node) -> Node {
    route.iter().rev().fold(value, |value, name| {
        mapping(vec![Entry { key: node(Value::String((*name).into()), span), value, merged: false }], span)
    })
}
