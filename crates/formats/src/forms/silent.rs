//! `rest/status.json` of a capture: node → path → status, which is null when there was no answer.

use patrolint_model::secrets;
use patrolint_model::syntax::tree::{Node, Value};

use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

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
            silent.push((entry.key.as_str()?.to_owned(), secrets::prose::mask(reason)));
        }
    }
    Some(Ok(Content::Silent(silent)))
}
