//! What ZooKeeper keeps of its nodes besides their values: path → stat.

use std::collections::BTreeMap;

use patrolint_model::syntax::tree::Node;

use crate::dump::{integer, unsigned};
use crate::forms::content::{Content, Stat};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, paths_of};

pub(super) const FORM: Form = Form {
    name: "stats of ZooKeeper",
    shape: Shape::Json,
    example: ("stat.json", r#"{"/service/demo/leader":{"mzxid":1,"ephemeralOwner":2}}"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    read_stats(text.document()?).map(|stats| Ok(Content::Stats(stats)))
}

/// Reads path → stat of ZooKeeper; `None` if the document is something else.
pub(crate) fn read_stats(document: &Node) -> Option<BTreeMap<String, Stat>> {
    let stat = |value: &Node| {
        let session = value.get("ephemeralOwner").and_then(integer).filter(|owner| *owner != 0);
        let revision = unsigned(Some(value.get("mzxid")?));
        Some(Stat { revision, session: session.map(|owner| owner.to_string()) })
    };
    paths_of(document)?
        .entries
        .iter()
        .map(|entry| Some((entry.key.as_str()?.to_owned(), stat(&entry.value)?)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::forms::testing::tree;

    #[test]
    fn stats() {
        let stats = read_stats(&tree(
            r#"{"/s/demo/leader": {"czxid": 41, "mzxid": 42, "ephemeralOwner": 72057704510259203},
                "/s/demo/sync": {"mzxid": 43, "ephemeralOwner": 0}}"#,
        ));
        let stats = stats.expect("recognised");
        let stat =
            |revision, session: Option<&str>| Stat { revision: Some(revision), session: session.map(str::to_owned) };
        assert_eq!(stats["/s/demo/leader"], stat(42, Some("72057704510259203")));
        assert_eq!(stats["/s/demo/sync"], stat(43, None));
        assert_eq!(read_stats(&tree(r#"{"/s/demo/leader": "pg1"}"#)), None);
    }
}
