//! `patronictl query --format json` and `--format yaml`. Its other formats are those of psql.

use std::borrow::Cow;

use patrolint_model::bounds::MAX_ROWS;
use patrolint_model::syntax::tree::{Node, Value};

use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::psql_table::Row;
use crate::forms::{Form, Shape, Text, psql};

pub(super) const FORM: Form = Form {
    name: "the output of patronictl query",
    shape: Shape::Tree,
    example: (
        "slots.json",
        r#"[{"slot_name": "pg2", "slot_type": "physical", "active": true, "wal_status": "reserved"}]"#,
    ),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let items = text.document()?.as_sequence()?;
    // Lists of slots and of settings are also found in the variables of Ansible; these columns are not.
    let first = items.first()?;
    ["wal_status", "restart_lsn", "sync_state", "sent_lsn", "latest_end_lsn"]
        .iter()
        .find_map(|name| first.get(name))?;
    let rows: Vec<Row<'_>> = items.iter().take(MAX_ROWS).map(row).collect::<Option<_>>()?;
    Some(Ok(psql::content(&rows)?.within(MAX_ROWS, items.len(), "rows")))
}

fn row(item: &Node) -> Option<Row<'_>> {
    let cells = item.as_mapping()?.entries.iter().filter_map(|entry| {
        let cell = match entry.value.value {
            Value::Bool(true) => "t",
            Value::Bool(false) => "f",
            _ => entry.value.as_str().unwrap_or_default(),
        };
        Some((entry.key.as_str()?, Cow::Borrowed(cell)))
    });
    Some(cells.collect())
}
