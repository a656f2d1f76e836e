//! `dcs/key-history.json` and `logs/MEMBER/sources.json` of a capture, which say nothing about the present state.

use crate::capture_additions::{KEY_HISTORY_MARK, LOG_SOURCES_MARK};
use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "the earlier keys or the sources of logs in a capture",
    shape: Shape::Json,
    example: ("key-history.json", r#"{"patrolint_key_history":1,"versions":{}}"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let document = text.document()?;
    let what = match document.get(KEY_HISTORY_MARK) {
        Some(_) => "the history of the keys, which patrolint diagnose reads",
        None => document.get(LOG_SOURCES_MARK).map(|_| "the list of the collected logs")?,
    };
    Some(Ok(Content::Unused(what)))
}
