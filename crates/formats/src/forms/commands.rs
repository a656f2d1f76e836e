//! A list of commands that were run, each with its arguments and its exit code.

use patrolint_model::syntax::tree::Entry;

use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "a list of commands that were run",
    shape: Shape::Json,
    example: ("commands.json", r#"{"etcdctl":{"argv":["etcdctl"],"exit_code":0}}"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let mapping = text.document()?.as_mapping().filter(|mapping| !mapping.entries.is_empty())?;
    let is_command = |entry: &Entry| entry.value.get("argv").is_some() && entry.value.get("exit_code").is_some();
    mapping.entries.iter().all(is_command).then_some(Ok(Content::Unused(FORM.name)))
}
