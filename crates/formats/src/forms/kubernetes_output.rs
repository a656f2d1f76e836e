//! Finds Kubernetes objects in what kubectl prints, between its warnings.

use patrolint_model::bounds::{MAX_CONFIGURATION_BYTES, MAX_OBJECTS};
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::tree::Node;
use patrolint_model::syntax::yaml;

use crate::dump::{KeyDump, Malformed};
use crate::forms::kubernetes::{Layout, read_objects};
use crate::forms::{json_documents, kubernetes_describe};

/// The keys that Patroni wrote into the objects of a text, and how many documents it has.
pub(super) fn state(text: &str) -> Option<(Result<KeyDump, Malformed>, usize)> {
    let output = without_messages(text);
    let (documents, count) = if output.starts_with('{') {
        (json_documents::documents(output).ok()?, 1)
    } else if output.len() <= MAX_CONFIGURATION_BYTES
        && output.contains("apiVersion:")
        && output.contains("annotations:")
    {
        (of_yaml(output), output.split("\n---").count())
    } else if output.contains("\nAnnotations:") && output.contains("\nLabels:") {
        (kubernetes_describe::objects(output), output.matches("\nAnnotations:").count())
    } else {
        return None;
    };
    Some((read_objects(&documents, Layout::default())?, count))
}

/// The text without the lines that kubectl writes to its standard error before and after its output.
fn without_messages(text: &str) -> &str {
    let is_around = |line: &&str| line.trim().is_empty() || is_message(line);
    let rest = &text[text.split_inclusive('\n').take_while(is_around).map(str::len).sum()..];
    &rest[..rest.len() - rest.split_inclusive('\n').rev().take_while(is_around).map(str::len).sum::<usize>()]
}

/// Whether a line is a warning of the API, a refusal of one of several kinds, or logged by the client: `E1227 00:51:25.270363 …`.
pub(super) fn is_message(line: &str) -> bool {
    let is_logged = matches!(line.as_bytes(), [b'I' | b'W' | b'E', b'0' | b'1', _, _, _, b' ', _, _, b':', ..]);
    is_logged || line.starts_with("Warning: ") || line.starts_with("Error from server (Forbidden): ")
}

/// The documents of a text that are sound.
fn of_yaml(text: &str) -> Vec<Node> {
    let documents = text.split("\n---").take(MAX_OBJECTS);
    documents.filter_map(|document| yaml::parse(NOWHERE, document.trim_start_matches("---")).ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn several_documents_are_one_dump() {
        let first = "apiVersion: v1\nkind: Endpoints\nmetadata:\n  name: demo\n  labels: {cluster-name: demo}\n  \
                     annotations: {leader: demo-0}\n";
        let second = first.replace("name: demo\n", "name: demo-config\n").replace("leader: demo-0", "config: '{}'");
        let dump = read_objects(&of_yaml(&format!("---\n{first}---\n{second}")), Layout::default());
        let dump = dump.expect("Patroni wrote them").expect("they are sound");
        assert_eq!(dump.keys.keys().collect::<Vec<_>>(), ["/default/demo/config", "/default/demo/leader"]);
    }
}
