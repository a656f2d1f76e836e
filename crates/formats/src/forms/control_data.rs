//! What `pg_controldata` prints.
//!
//! Source: PostgreSQL, src/bin/pg_controldata/pg_controldata.c, 10 to 18.

use crate::forms::content::{Content, Observation, Observed};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "the output of pg_controldata",
    shape: Shape::Text,
    example: ("control.txt", "pg_control version number: 1300\nDatabase system identifier: 7512030447128812034\n"),
    read,
};

/// The fields that are used, each with the beginning of its line.
const FIELDS: [(&str, &str); 3] = [
    ("system_identifier", "Database system identifier:"),
    ("wal_log_hints", "wal_log_hints setting:"),
    ("checksum_version", "Data page checksum version:"),
];

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    begins(text.text.trim_start()).then_some(())?;
    let value = |label| text.text.lines().find_map(|line| line.trim().strip_prefix(label)).map(str::trim);
    let observation = Observation::of(Observed::Control, FIELDS.map(|(name, label)| (name, value(label))));
    Some(Ok(Content::Observations(vec![observation])))
}

/// Whether a text begins as the whole output does, or as what grep leaves of it.
pub(super) fn begins(text: &str) -> bool {
    text.starts_with("pg_control version number:") || FIELDS.iter().any(|(_, label)| text.starts_with(label))
}
