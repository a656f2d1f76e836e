//! What `kubectl get events` prints. It shows no state of a cluster, and is read as a log.

use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, log};

pub(super) const FORM: Form = Form {
    name: "a list of events of Kubernetes",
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
        .then(|| Ok(log::whole(log::passage(text.text, FORM.name))))
}
