//! A template from which another program makes a node's configuration: Jinja, Go, ERB, Terraform.

use crate::forms::content::Content;
use crate::forms::names::Names;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, unfinished};

pub(super) const FORM: Form = Form {
    name: "a template of a configuration of Patroni",
    shape: Shape::Text,
    example: ("patroni.yml.j2", "scope: {{ scope }}\nname: pg1\n"),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let at_margin = || Names::of_lines(text.text, text.vocabulary);
    // A file such as patroni.yml.sample is copied to its place, and perhaps completed, before Patroni reads it.
    let is_found_template = || match text.file.is_yaml() {
        true => has_statements(text.text) && at_margin().were_local(&text.file),
        false => {
            !text.file.is_old_copy() && text.text.contains("postgresql:") && at_margin().are_a_whole_configuration()
        }
    };
    (text.file.is_template() || !text.file.is_named && is_found_template()).then_some(())?;
    let configuration = unfinished::template(text.text)?;
    let is_ours = match &configuration.tree {
        Ok(tree) => {
            let names = Names::of(tree.as_mapping()?, text.vocabulary);
            names.are_local(&text.file) && !names.are_dynamic(&text.file)
        }
        Err(_) => text.file.name.contains(".y") && at_margin().are_a_whole_configuration(),
    };
    is_ours.then_some(Ok(Content::Unfinished(vec![configuration])))
}

/// Whether a text has conditions, loops or macros of Jinja, ERB or Go outside its comments.
pub(super) fn has_statements(text: &str) -> bool {
    const MARKS: [&str; 6] = ["{%", "<%", "{{-", "{{ if ", "{{ range ", "%{ "];
    let has_mark = |text: &str| MARKS.iter().any(|mark| text.contains(mark));
    has_mark(text) && text.lines().any(|line| !line.trim_start().starts_with('#') && has_mark(line))
}
