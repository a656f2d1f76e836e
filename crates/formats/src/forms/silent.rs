//! `rest/status.json` of a capture: node → path → status, which is null when there was no answer.

use patrolint_model::secrets;
use patrolint_model::syntax::tree::{Node, Value};

use crate::forms::content::{Content, SilentMember};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};
use crate::stored::captures::stands_for_withheld_certificate;

pub(super) const FORM: Form = Form {
    name: "the status of REST requests",
    shape: Shape::Json,
    example: (
        "status.json",
        r#"{"pg1":{"/patroni":{"status":200}},"pg2":{"/patroni":{"status":null,"error":"refused"}}}"#,
    ),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let mapping = text.document()?.as_mapping().filter(|mapping| !mapping.entries.is_empty())?;
    let mut silent = Vec::new();
    for entry in mapping.effective() {
        let status = entry.value.get("/patroni")?.as_mapping()?;
        if matches!(status.get("status")?.value, Value::Null) {
            let reason = status.get("error").and_then(Node::as_str).unwrap_or("no answer");
            let wants_withheld_certificate = match status.get("wants_withheld_certificate") {
                Some(stored) => matches!(stored.value, Value::Bool(true)),
                None => stands_for_withheld_certificate(reason),
            };
            let name = entry.key.as_str()?.to_owned();
            silent.push(SilentMember { name, reason: secrets::prose::mask(reason), wants_withheld_certificate });
        }
    }
    Some(Ok(Content::Silent(silent)))
}
