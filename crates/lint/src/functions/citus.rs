//! The databases of a Citus cluster.

use std::collections::BTreeSet;

use patrolint_model::syntax::tree::Node;

use crate::facts::Subject;
use crate::functions::Hit;
use crate::functions::Hits;

/// A node's databases, unless more nodes agree with it than differ from it.
pub(crate) fn different_citus_databases(subject: &Subject<'_>) -> Hits {
    let document = subject.configuration.and_then(|file| file.document.as_ref());
    let Some((key, setting, own)) = document.and_then(databases) else { return Ok(Vec::new()) };
    let all = subject.scene.documents().filter_map(databases).map(|(_, _, names)| names);
    let (same, others): (Vec<_>, Vec<_>) = all.partition(|names| *names == own);
    if others.len() < same.len() || others.is_empty() {
        return Ok(Vec::new());
    }
    let listed = |names: &BTreeSet<&str>| Vec::from_iter(names.iter().copied()).join(", ");
    let others = Vec::from_iter(BTreeSet::from_iter(others.iter().map(listed)));
    Ok(vec![Hit::at(setting.span, "").with("key", key).with("own", listed(&own)).with("others", others)])
}

/// The key that names a node's databases, its value, and their names.
fn databases(document: &Node) -> Option<(&'static str, &Node, BTreeSet<&str>)> {
    if let Some(one) = document.at(&["citus", "database"]) {
        return Some(("database", one, BTreeSet::from([one.as_str()?])));
    }
    let several = document.at(&["citus", "databases"])?;
    Some(("databases", several, several.as_sequence()?.iter().filter_map(Node::as_str).collect()))
}
