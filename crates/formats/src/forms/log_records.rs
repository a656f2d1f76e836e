//! A log of Patroni as JSON, one record a line: its own, or that of a service that collects logs.

use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, log};

pub(super) const FORM: Form = Form {
    name: "a log of Patroni in JSON",
    shape: Shape::Json,
    example: (
        "pg1.json",
        r#"{"asctime":"2026-11-23 02:59:11","levelname":"INFO","message":"Lock owner: pg1; I am pg1"}"#,
    ),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let records = || (1 < text.documents.len()).then(|| log::records_in(text.text, FORM.name)).flatten();
    log::lines_in(text.text, FORM.name).or_else(records).map(|lines| Ok(log::whole(lines)))
}
