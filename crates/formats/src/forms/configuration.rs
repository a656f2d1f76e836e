//! A node's own configuration, or a part of one: `patroni.yml`.

use crate::forms::content::{Body, Configuration, Content};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "a configuration of Patroni",
    shape: Shape::Tree,
    example: ("patroni.yml", "scope: demo\nname: pg1\n"),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let names = text.names().filter(|names| !names.are_dynamic(&text.file))?;
    let content = match names.are_local(&text.file) {
        true => Content::Configuration,
        false if text.file.is_yaml() && names.are_all_local() => Content::Part,
        false => return None,
    };
    let Body { text, tree } = text.take_body()?;
    Some(Ok(content(Configuration::whole(text, Ok(tree)))))
}
