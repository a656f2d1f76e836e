//! `capture.json`: the description of a capture.

use patrolint_model::syntax::tree::{Mapping, Node};

use crate::dump::{DcsKind, unsigned};
use crate::forms::content::{Capture, Content};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "the description of a capture",
    shape: Shape::Json,
    example: ("capture.json", r#"{"scope":"demo","capture_started":"2026"}"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let document = text.document()?;
    if ["class", "what", "causes"].iter().all(|field| document.get(field).is_some()) {
        return Some(Ok(Content::Unused("the record of a fault that was injected on purpose")));
    }
    document.get("capture_started")?;
    let scope = document.get("scope")?.as_str()?.to_owned();
    if document.get("actions").is_some() {
        return Some(Ok(Content::Unused("the record of what was tried after a capture")));
    }
    let string = |name: &str| document.get(name).and_then(Node::as_str);
    let dcs = string("dcs").and_then(DcsKind::of_section).unwrap_or(DcsKind::Unknown);
    let nodes = document.get("nodes").and_then(Node::as_mapping);
    let nodes = nodes.into_iter().flat_map(Mapping::effective).filter_map(|entry| entry.key.as_str());
    let nodes = nodes.map(str::to_owned).collect();
    let started = string("capture_started").map(str::to_owned);
    let namespace = string("namespace").map(|namespace| namespace.trim_matches('/').to_owned());
    let group = unsigned(document.get("group")).and_then(|group| u32::try_from(group).ok());
    let is_read_through_members = matches!(string("dcs"), Some("raft" | "exhibitor"));
    Some(Ok(Content::Capture(Capture { scope, namespace, group, dcs, is_read_through_members, started, nodes })))
}
