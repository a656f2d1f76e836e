//! Lays the patches of an overlay over an object, so that neither is judged without the other.
//!
//! Source: Kustomize, `patches`; RFC 6902.

use regex::Regex;

use patrolint_model::syntax::tree::{Entry, Node, Value};

use crate::charts::values;
use crate::charts::values::{merge_with, text_at};

/// The lists of Kubernetes' own objects whose items are merged by name. Other lists are replaced.
const MERGED_BY_NAME: [&str; 6] = ["containers", "env", "initContainers", "ports", "volumeMounts", "volumes"];

/// The objects that a `target` or a `select` names.
pub(super) struct Selector<'n> {
    node: &'n Node,
    name: Option<Regex>,
}

impl<'n> Selector<'n> {
    /// The node is a selector, or a patch that names its object itself.
    pub fn of(node: &'n Node) -> Self {
        let name = text_at(node, &["name"]).or_else(|| text_at(node, &["metadata", "name"]));
        Self { node, name: name.and_then(|name| Regex::new(&format!("^(?:{name})$")).ok()) }
    }

    pub fn selects(&self, object: &Node) -> bool {
        let has_pairs = |selector: &str, section: &str| {
            let selector = text_at(self.node, &[selector]).unwrap_or_default();
            matches_selector(selector, |key| text_at(object, &["metadata", section, key]))
        };
        text_at(self.node, &["kind"]).is_none_or(|kind| text_at(object, &["kind"]) == Some(kind))
            && self
                .name
                .as_ref()
                .is_none_or(|it| it.is_match(text_at(object, &["metadata", "name"]).unwrap_or_default()))
            && has_pairs("labelSelector", "labels")
            && has_pairs("annotationSelector", "annotations")
    }
}

/// Source: Kubernetes documentation, "Labels and Selectors".
fn matches_selector<'a>(selector: &str, value_of: impl Fn(&str) -> Option<&'a str>) -> bool {
    let mut is_in_set = false;
    let requirements = selector.split(|letter| {
        is_in_set = letter == '(' || is_in_set && letter != ')';
        letter == ',' && !is_in_set
    });
    requirements.map(str::trim).filter(|it| !it.is_empty()).all(|requirement| {
        let words = Vec::from_iter(requirement.split([' ', '(', ')', ',', '=', '!']).filter(|it| !it.is_empty()));
        let is_negated = requirement.contains('!');
        match words[..] {
            [key, ref value @ ..] if requirement.contains('=') => {
                (value_of(key) == Some(&*value.concat())) != is_negated
            }
            [key] => value_of(key).is_some() != is_negated,
            [key, operator @ ("in" | "notin"), ref set @ ..] => {
                value_of(key).is_some_and(|it| set.contains(&it)) == (operator == "in")
            }
            _ => false,
        }
    })
}

/// Applies a strategic merge patch or a JSON patch.
pub(super) fn apply(object: &mut Node, patch: &Node) {
    if let Some(operations) = patch.as_sequence() {
        return operations.iter().for_each(|operation| _ = operate(object, operation));
    }
    if text_at(patch, &["$patch"]) == Some("delete") {
        object.value = Value::Null;
        return;
    }
    let mut patch = patch.clone();
    // A patch with a target may have any name.
    if let Some(Value::Mapping(metadata)) = patch.get_mut("metadata").map(|metadata| &mut metadata.value) {
        metadata.remove(&Value::String("name".into()));
    }
    let group = text_at(object, &["apiVersion"]).and_then(|api| api.split_once('/')).map_or("", |(group, _)| group);
    match group.contains('.') {
        true => values::merge(object, &patch),
        false => merge_strategically(object, &patch),
    }
}

fn merge_strategically(base: &mut Node, patch: &Node) {
    let mut patch = patch.clone();
    for field in MERGED_BY_NAME {
        let Some(known) = base.get(field).and_then(Node::as_sequence) else { continue };
        let Some(Value::Sequence(items)) = patch.get_mut(field).map(|list| &mut list.value) else { continue };
        let mut merged = known.to_vec();
        for item in items.iter() {
            let same =
                merged.iter().position(|known| known.get("name").is_some() && known.get("name") == item.get("name"));
            match (same, text_at(item, &["$patch"])) {
                (Some(index), Some("delete")) => drop(merged.remove(index)),
                (Some(index), _) => merge_strategically(&mut merged[index], item),
                (None, _) => merged.push(item.clone()),
            }
        }
        *items = merged;
    }
    merge_with(base, &patch, &merge_strategically);
}

fn operate(object: &mut Node, operation: &Node) -> Option<()> {
    let (kind, path) = (text_at(operation, &["op"])?, operation.get("path")?);
    let route = path.as_str()?.split('/').skip(1).map(|step| step.replace("~1", "/").replace("~0", "~"));
    let mut route: Vec<String> = route.collect();
    let last = route.pop().filter(|_| route.len() < 32)?;
    let parent = route.iter().try_fold(object, |node, step| match node.as_sequence().is_some() {
        true => match &mut node.value {
            Value::Sequence(items) => items.get_mut(step.parse::<usize>().ok()?),
            _ => None,
        },
        false => node.get_mut(step),
    })?;
    matches!(kind, "add" | "replace" | "remove").then_some(())?;
    let value = operation.get("value").filter(|_| kind != "remove").cloned();
    match &mut parent.value {
        Value::Sequence(items) => {
            let index = if last == "-" { items.len() } else { last.parse().ok()? };
            let end = index.checked_add(usize::from(kind != "add")).filter(|end| *end <= items.len())?;
            items.splice(index..end, value);
        }
        Value::Mapping(mapping) => {
            let key = values::node(Value::String(last.into()), path.span);
            mapping.remove(&key.value);
            mapping.entries.extend(value.map(|value| Entry { key, value, merged: false }));
        }
        _ => {}
    }
    Some(())
}

/// The steps of a field path such as `spec.containers.[name=db].env.0.value`.
pub(super) fn steps(path: &str) -> Vec<String> {
    let (mut steps, mut is_enclosed, mut is_escaped) = (vec![String::new()], false, false);
    for letter in path.chars() {
        match letter {
            '[' | ']' => is_enclosed = letter == '[',
            '.' if !is_enclosed && !is_escaped => steps.push(String::new()),
            '\\' => {}
            letter => steps.last_mut().into_iter().for_each(|step| step.push(letter)),
        }
        is_escaped = letter == '\\';
    }
    steps
}

/// The children of a node that a step of a field path leads to.
pub(super) fn children<'n>(node: &'n Node, step: &str) -> Vec<&'n Node> {
    let is_meant = |(index, item): &(usize, &Node)| match step.split_once('=') {
        Some((key, value)) => text_at(item, &[key]) == Some(value),
        None => step == "*" || step.parse() == Ok(*index),
    };
    let items = node.as_sequence().unwrap_or_default().iter().enumerate().filter(is_meant).map(|(_, item)| item);
    items.chain(node.entries().filter(|entry| values::name(entry) == step).map(|entry| &entry.value)).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_selector_can_ask_for_a_set_or_for_a_key() {
        let selects = |selector| super::matches_selector(selector, |key| (key == "env").then_some("prod"));
        assert!(
            ["", "env", "!tier", "env==prod", "env in (test, prod),tier!=a", "tier notin (a)"].into_iter().all(selects)
        );
        assert!(
            !["env in (test)", "tier", "!env", "env notin (a,prod)", "env != prod", "env=prod,tier"]
                .into_iter()
                .any(selects)
        );
    }
}
