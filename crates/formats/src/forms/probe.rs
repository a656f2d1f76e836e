//! Probes, as a capture stores them and as the script of `patrolint sql` prints them.

use patrolint_model::probe::LINE_START;

use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};
use crate::stored::captures::read_probes;

/// The probe of a server is about 20 KiB.
const MAX_PROBE_BYTES: usize = 4 << 20;

pub(super) const FORM: Form = Form {
    name: "a probe of PostgreSQL, a host or another program",
    shape: Shape::Text,
    example: ("pg1.jsonl", r#"{"patrolint_probe":1,"layer":"sql","section":"slots","value":[]}"#),
    read,
};

/// Whether a text has a line of a probe. psql's messages can stand between these, so it need not be JSON as a whole.
pub(super) fn has_mark(text: &str) -> bool {
    text.contains(LINE_START) && text.lines().any(|line| line.trim_start().starts_with(LINE_START))
}

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    has_mark(text.text).then(|| content(text.text))
}

pub(super) fn content(text: &str) -> Result<Content, Problem> {
    if MAX_PROBE_BYTES < text.len() {
        return Err(Problem::Exceeds(format!("it is larger than {} MiB", MAX_PROBE_BYTES >> 20)));
    }
    let probes = read_probes(text);
    probes.map(Content::Probes).map_err(|error| Problem::Malformed { form: FORM.name, reason: error.to_string() })
}
