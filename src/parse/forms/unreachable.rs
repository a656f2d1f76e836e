//! `UNREACHABLE.txt` of a capture: why the DCS did not answer.

use crate::parse::dump::{self, DcsKind, KeyDump};
use crate::parse::format_version::stands_for_empty_dcs;
use crate::parse::forms::content::Content;
use crate::parse::forms::problem::Problem;
use crate::parse::forms::{Form, Shape, Text};
use crate::parse::secrets;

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
