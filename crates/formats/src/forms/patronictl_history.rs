//! `patronictl history -f json` and `-f yaml`.

use crate::forms::content::{Body, Content, ViewKind};
use crate::forms::patronictl_list::{has_rows, named_by_fields};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, patronictl_table};

pub(super) const FORM: Form = Form {
    name: "the output of patronictl history",
    shape: Shape::Tree,
    example: ("history.json", r#"[{"TL":1,"LSN":25623960}]"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    has_rows(text.document()?, &["TL", "LSN"]).then_some(())?;
    let Body { text, tree } = text.take_body()?;
    let tree = patronictl_table::history(&named_by_fields(tree));
    Some(Ok(Content::View(patronictl_table::view(ViewKind::History, Body { text, tree }))))
}
