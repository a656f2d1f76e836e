//! Kubernetes objects as people print them: `kubectl get … -o yaml`, one or several documents, and `kubectl describe pod`.

use serde_json::{Map, Value, json};

use crate::input::bounds::{MAX_CONFIGURATION_BYTES, MAX_OBJECTS};
use crate::parse::forms::content::Content;
use crate::parse::forms::kubernetes::{Layout, read_objects};
use crate::parse::forms::problem::Problem;
use crate::parse::forms::{Form, NOWHERE, Shape, Text, keys};
use crate::parse::tree::Node;
use crate::parse::{json as json_text, yaml};

pub(super) const FORM: Form = Form {
    name: "Kubernetes objects in YAML",
    shape: Shape::Text,
    example: (
        "objects.yaml",
        "apiVersion: v1\nkind: Endpoints\nmetadata:\n  name: demo\n  labels: {cluster-name: demo}\n  annotations: {leader: demo-0}\n",
    ),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let is_short = text.text.len() <= MAX_CONFIGURATION_BYTES;
    let (documents, count) = match text.text {
        shown if is_short && shown.contains("apiVersion:") && shown.contains("annotations:") => {
            (of_yaml(shown), shown.split("\n---").count())
        }
        shown if shown.contains("\nAnnotations:") && shown.contains("\nLabels:") => {
            (described(shown), shown.matches("\nAnnotations:").count())
        }
        _ => return None,
    };
    let dump = read_objects(&documents, Layout::default())?.map(|mut dump| {
        dump.incomplete =
            dump.incomplete.or_else(|| (MAX_OBJECTS < count).then(|| "it has too many objects".to_owned()));
        dump
    });
    Some(keys(FORM.name, text.text, dump).map(|content| content.within(MAX_OBJECTS, count, "objects")))
}

/// The documents of a text that are sound.
fn of_yaml(text: &str) -> Vec<Node> {
    let documents = text.split("\n---").take(MAX_OBJECTS);
    documents.filter_map(|document| yaml::parse(NOWHERE, document.trim_start_matches("---")).ok()).collect()
}

/// What `kubectl describe` prints of each object, as the object that it is.
fn described(text: &str) -> Vec<Node> {
    let mut objects = Vec::new();
    let mut metadata = Map::new();
    let mut section = None;
    for line in text.lines() {
        let (name, value) = match line.split_once(':') {
            Some((name, value)) if !line.starts_with([' ', '\t']) => (name, value.trim()),
            // Labels and annotations go on below the first one.
            _ => (section.unwrap_or_default(), line.trim()),
        };
        section = match name {
            "Labels" => Some("Labels"),
            "Annotations" => Some("Annotations"),
            _ => None,
        };
        match name {
            "Name" => {
                finish(&mut metadata, &mut objects);
                metadata.insert("name".to_owned(), value.into());
            }
            "Namespace" => drop(metadata.insert("namespace".to_owned(), value.into())),
            "Labels" | "Annotations" => {
                let separator = if name == "Labels" { '=' } else { ':' };
                let Some((key, value)) = value.split_once(separator) else { continue };
                let entries = metadata.entry(name.to_lowercase()).or_insert_with(|| Map::new().into());
                if let Value::Object(entries) = entries {
                    entries.insert(key.trim().to_owned(), value.trim().into());
                }
            }
            _ => {}
        }
    }
    finish(&mut metadata, &mut objects);
    objects
}

/// Adds a pod: of other objects, `describe` shows the same, but nobody describes them.
fn finish(metadata: &mut Map<String, Value>, objects: &mut Vec<Node>) {
    let metadata = std::mem::take(metadata);
    if !metadata.contains_key("annotations") || objects.len() == MAX_OBJECTS {
        return;
    }
    let object = json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata});
    objects.extend(json_text::parse(NOWHERE, &object.to_string()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_described_pod_is_a_member() {
        let text = "Name:         demo-0\nNamespace:    db\nLabels:       application=patroni\n              cluster-name=demo\n\
                    Annotations:  status: {\"state\":\"running\",\"role\":\"master\"}\nStatus:       Running\n";
        let dump = read_objects(&described(text), Layout::default()).expect("it is a member").expect("it is sound");
        assert_eq!(dump.keys.keys().collect::<Vec<_>>(), ["/db/demo/members/demo-0"]);
    }

    #[test]
    fn several_documents_are_one_dump() {
        let (_, first) = FORM.example;
        let second = first.replace("name: demo\n", "name: demo-config\n").replace("leader: demo-0", "config: '{}'");
        let dump = read_objects(&of_yaml(&format!("---\n{first}---\n{second}")), Layout::default());
        let dump = dump.expect("Patroni wrote them").expect("they are sound");
        assert_eq!(dump.keys.keys().collect::<Vec<_>>(), ["/default/demo/config", "/default/demo/leader"]);
    }
}
