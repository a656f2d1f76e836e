//! `patronictl version`, with the releases of the members if a cluster is named.
//!
//! Source: patroni/ctl.py, `version`, 2.0.0 to 4.1.5.

use std::collections::BTreeMap;

use crate::forms::content::{Content, Releases};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "the output of patronictl version",
    shape: Shape::Text,
    example: ("version.txt", "patronictl version 4.1.5\n\npg1: Patroni 4.1.5 PostgreSQL 17.2\n"),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let mut lines = text.text.trim_start().lines();
    let patronictl = lines.next()?.strip_prefix("patronictl version ")?.split_whitespace().next();
    let member = |line: &str| {
        let (name, releases) = line.split_once(": Patroni ")?;
        let (patroni, postgres) = releases.split_once(" PostgreSQL ").unwrap_or((releases, ""));
        let release = |text: &str| text.split_whitespace().next().map(str::to_owned);
        Some((name.trim().to_owned(), Releases { patroni: release(patroni), postgres: release(postgres) }))
    };
    let members: BTreeMap<String, Releases> = lines.filter_map(member).collect();
    Some(Ok(Content::PatronictlVersion(patronictl.unwrap_or_default().to_owned(), members)))
}
