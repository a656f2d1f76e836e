//! What `kubectl get events` prints. It shows no state of a cluster; a diagnosis reads it as a log.

use crate::parse::forms::content::Content;
use crate::parse::forms::problem::Problem;
use crate::parse::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "a list of events of Kubernetes, which patrolint diagnose reads",
    shape: Shape::Text,
    example: (
        "events.txt",
        "LAST SEEN   TYPE      REASON    OBJECT    MESSAGE\n5m   Warning   Evicted   pod/pg1   Low on memory.\n",
    ),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let header = text.text.trim_start().lines().next()?;
    ["LAST SEEN", "REASON", "OBJECT"]
        .iter()
        .all(|column| header.contains(column))
        .then_some(Ok(Content::Unused(FORM.name)))
}
