//! The answer of `GET /cluster`.

use patrolint_model::syntax::tree::Node;

use crate::forms::content::{Content, View, ViewKind};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "an answer of GET /cluster",
    shape: Shape::Json,
    example: ("cluster.json", r#"{"members":[{"name":"pg1","role":"leader"}],"scope":"demo"}"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let members = text.document()?.get("members")?.as_sequence()?;
    let is_member = |member: &Node| member.get("name").is_some() && member.get("role").is_some();
    members.iter().all(is_member).then_some(())?;
    let scope = text.document()?.get("scope").and_then(Node::as_str).map(str::to_owned);
    Some(Ok(Content::View(View { kind: ViewKind::Cluster, body: text.take_body()?, scope, group: None })))
}
