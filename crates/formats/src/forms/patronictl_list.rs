//! `patronictl list -f json` and `-f yaml`.

use patrolint_model::syntax::tree::{Entry, Mapping, Node, Span, Style, Value};

use crate::forms::content::{Body, Content, ViewKind};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, patronictl_table, table_damage};

pub(super) const FORM: Form = Form {
    name: "the output of patronictl list",
    shape: Shape::Tree,
    example: ("list.json", r#"[{"Cluster":"demo","Member":"pg1","Role":"Leader"}]"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    has_rows(text.document()?, &["Member", "Role"]).then_some(())?;
    let Body { text, tree } = text.take_body()?;
    let place = Span { end: tree.span.start, ..tree.span };
    let key = Node { value: Value::String("members".into()), span: place, style: Style::Plain };
    let span = tree.span;
    let headings = tree.as_sequence()?.first()?.entries().map(|column| column.key.clone());
    let unknown_columns = patronictl_table::unknown_columns(headings);
    let has_site_column = tree.as_sequence()?.iter().any(|row| row.get("Site").is_some());
    let rows = named_by_fields(tree);
    let damage = table_damage::of_site_filter(&rows, has_site_column, false);
    let members = Entry { key, value: rows, merged: false };
    let omits_sites = damage.map(|_| patronictl_table::omits_sites(span.start));
    let entries = [members].into_iter().chain(unknown_columns).chain(omits_sites).collect();
    let tree = Node { value: Value::Mapping(Mapping { entries }), span, style: Style::Plain };
    let content = Content::View(patronictl_table::view(ViewKind::List, Body { text, tree }));
    Some(Ok(match damage {
        Some(reason) => Content::CutShort(Box::new(content), reason),
        None => content,
    }))
}

/// Whether it is a list of rows that have these columns.
pub(super) fn has_rows(document: &Node, columns: &[&str]) -> bool {
    let is_row = |row: &Node| columns.iter().all(|column| row.get(column).is_some());
    document.as_sequence().is_some_and(|rows| !rows.is_empty() && rows.iter().all(is_row))
}

/// The rows, each value under the name of the field that its column shows.
pub(super) fn named_by_fields(mut rows: Node) -> Node {
    let Value::Sequence(items) = &mut rows.value else { return rows };
    for row in items {
        let Value::Mapping(mapping) = &mut row.value else { continue };
        for entry in &mut mapping.entries {
            if let Some(field) = entry.key.as_str().map(patronictl_table::field_of) {
                entry.key.value = Value::String(field.into());
            }
        }
    }
    rows
}
