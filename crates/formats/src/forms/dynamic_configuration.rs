//! The dynamic configuration: `GET /config`, `patronictl show-config`, or the value of `/config`.

use crate::forms::content::{Content, View, ViewKind};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "a dynamic configuration",
    shape: Shape::Tree,
    example: ("config.json", r#"{"ttl":30,"postgresql":{}}"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    text.names()?.are_dynamic(&text.file).then_some(())?;
    Some(Ok(Content::View(View { kind: ViewKind::Config, body: text.take_body()?, scope: None, group: None })))
}
