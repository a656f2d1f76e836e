//! The answer of `GET /history`.

use patrolint_model::syntax::tree::{Node, Value};

use crate::forms::content::{Content, View, ViewKind};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "an answer of GET /history",
    shape: Shape::Json,
    example: ("history.json", r#"[[1,25623960,"no recovery target specified"]]"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let lines = text.document()?.as_sequence()?;
    if lines.is_empty() {
        return text.file.name.starts_with("history").then_some(Ok(Content::Unused("an empty history")));
    }
    let is_line = |line: &Node| {
        line.as_sequence().and_then(|line| line.first()).is_some_and(|it| matches!(it.value, Value::Int(_)))
    };
    lines.iter().all(is_line).then_some(())?;
    Some(Ok(Content::View(View { kind: ViewKind::History, body: text.take_body()?, scope: None, group: None })))
}
