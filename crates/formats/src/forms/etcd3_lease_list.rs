//! The numbers of etcd's leases, without what they have left: `etcdctl lease list -w json`.

use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "a list of leases of etcd",
    shape: Shape::Json,
    example: ("leases.json", r#"{"cluster_id":1,"member_id":7,"revision":9,"raft_term":2,"leases":[{"id":7}]}"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    text.document()?.get("leases").map(|_| Ok(Content::Unused(FORM.name)))
}
