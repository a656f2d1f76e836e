//! `logs/LEFT-OUT.txt` of a capture: the files that `--include-logs` did not take.

use crate::capture_additions;
use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "the list of the files that a capture leaves out",
    shape: Shape::Text,
    example: ("LEFT-OUT.txt", "notes.txt is left out: it is not a log\n"),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    capture_additions::left_out(text.file.name, text.text).map(|_| Ok(Content::Unused(FORM.name)))
}
