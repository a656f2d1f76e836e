//! `UNREACHABLE.txt` of a capture: why the DCS did not answer.

use patrolint_model::secrets;

use crate::dump;
use crate::dump::{DcsKind, KeyDump};
use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};
use crate::stored::captures::stands_for_empty_dcs;

pub(super) const FORM: Form = Form {
    name: "the reason why the DCS did not answer",
    shape: Shape::Text,
    example: ("UNREACHABLE.txt", "it was stopped\n"),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    if text.file.name != "UNREACHABLE.txt" {
        return None;
    }
    let reason = text.text.trim();
    if stands_for_empty_dcs(reason) {
        return Some(Ok(Content::Keys(KeyDump::new(DcsKind::Unknown, dump::Form::Native))));
    }
    Some(Ok(Content::DcsUnreachable(secrets::prose::mask(reason))))
}
