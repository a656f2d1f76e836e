//! The answer of `GET /patroni`.

use patrolint_model::syntax::tree::Node;

use crate::forms::content::{Content, MemberAnswer};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "an answer of GET /patroni",
    shape: Shape::Json,
    example: ("pg1.json", r#"{"state":"running","patroni":{"version":"2.1.0","scope":"demo"}}"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let patroni = text.document()?.get("patroni")?;
    patroni.get("version").or_else(|| patroni.get("scope"))?;
    let string = |name: &str| patroni.get(name).and_then(Node::as_str).map(str::to_owned);
    let (scope, name) = (string("scope"), string("name"));
    Some(Ok(Content::Member(MemberAnswer { body: text.take_body()?, scope, name, host: None })))
}
