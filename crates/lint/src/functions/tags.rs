//! The tags of members, from the member keys and from the nodes' files.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_evidence::snapshot::checkout::member_name;
use patrolint_model::config::schema;
use patrolint_model::config::schema::Document;
use patrolint_model::problem::Label;
use patrolint_model::syntax::tree::{Mapping, Node};

use crate::facts::{Scene, Subject};
use crate::functions::Hits;
use crate::functions::{Hit, keys};

/// Tags in a member's key that are nearly one of Patroni's. Those that the node's file has too are reported there.
pub(crate) fn misspelt_member_tags(subject: &Subject<'_>) -> Hits {
    let Some(member) = subject.member else { return Ok(Vec::new()) };
    let Some(tags) = published_tags(subject.scene, member).and_then(Node::as_mapping) else { return Ok(Vec::new()) };
    let known = schema::names_below(Document::Local, &["tags"]);
    let is_in_file = |tag: &str| {
        let mut files = subject.scene.configurations.iter().filter(|file| file.node.as_deref() == Some(member));
        files.any(|file| file.document.as_ref().is_some_and(|document| document.at(&["tags", tag]).is_some()))
    };
    let hits = Mapping::effective(tags).filter_map(|entry| {
        let tag = entry.key.as_str().filter(|tag| !known.contains(tag))?;
        let meant = keys::nearest(tag, &known).filter(|_| !is_in_file(tag))?;
        Some(Hit::at(entry.key.span, "").with("tag", tag).with("meant", meant))
    });
    Ok(hits.collect())
}

/// Loops of `replicatefrom` that the nodes' files form, alone or with the keys of the other members. A loop that the keys alone show is the
/// subject of `replication_circles`.
///
/// Source: patroni/ha.py, `Ha._get_node_to_follow`, 2.0.0 to 4.1.5.
pub(crate) fn configured_replication_loops(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let published = |name: &str| published_tags(scene, name)?.get("replicatefrom")?.as_str();
    let mut upstream: BTreeMap<&str, Option<&str>> =
        scene.member_names().into_iter().map(|name| (name, published(name))).collect();
    let mut places = BTreeMap::new();
    for file in &scene.configurations {
        let Some((name, document)) = file.node.as_deref().zip(file.document.as_ref()) else { continue };
        let is_known =
            |tag: &&Node| !scene.snapshot.sources.get(tag.span.source).is_filled_in(tag.span.start, tag.span.end);
        let tag = document.at(&["tags", "replicatefrom"]).filter(is_known);
        upstream.insert(name, tag.and_then(Node::as_str));
        places.extend(tag.map(|tag| (name, tag.span)));
    }
    let is_published = |name: &&str| upstream.get(name).is_some_and(|next| *next == published(name));
    let hits = loops(&upstream).into_iter().filter(|names| !names.iter().all(is_published)).map(|names| {
        let spans = names.iter().filter_map(|name| places.get(name));
        let labels = spans.map(|span| Label { span: *span, text: String::new() }).collect();
        let hit = Hit { labels, ..Hit::default() }.with("has_others", names.len() < upstream.len());
        hit.with("names", names.into_iter().map(str::to_owned).collect::<Vec<_>>())
    });
    Ok(hits.collect())
}

/// Each `replicatefrom` in the files of a cluster that names none of its nodes, as `upstream`, with the `names` of these.
pub(crate) fn unknown_upstreams(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    // A single file shows nothing about the other nodes, and a running cluster has its own rule.
    if scene.configurations.len() < 2 || !scene.member_names().is_empty() {
        return Ok(Vec::new());
    }
    let names = scene.configurations.iter().map(|file| member_name(scene.snapshot, file));
    let Some(names) = names.collect::<Option<BTreeSet<String>>>() else { return Ok(Vec::new()) };
    let hits = scene.configurations.iter().filter_map(|file| {
        let tag = file.document.as_ref()?.at(&["tags", "replicatefrom"])?;
        let is_known = !scene.snapshot.sources.get(tag.span.source).is_filled_in(tag.span.start, tag.span.end);
        let upstream = tag.as_str().filter(|name| is_known && !name.is_empty() && !names.contains(*name))?;
        Some(Hit::at(tag.span, "").with("upstream", upstream).with("names", Vec::from_iter(names.iter().cloned())))
    });
    Ok(hits.collect())
}

fn published_tags<'a>(scene: &Scene<'a>, member: &str) -> Option<&'a Node> {
    scene.key_json(&format!("members/{member}"))?.get("tags")
}

/// Each loop once, in the order in which its members follow one another.
fn loops<'a>(upstream: &BTreeMap<&'a str, Option<&'a str>>) -> Vec<Vec<&'a str>> {
    let (mut seen, mut loops) = (BTreeSet::new(), Vec::new());
    for start in upstream.keys() {
        let (mut path, mut next) = (Vec::new(), Some(*start));
        while let Some(name) = next.filter(|name| seen.insert(*name)) {
            path.push(name);
            next = upstream.get(name).copied().flatten();
        }
        let begin = next.and_then(|next| path.iter().position(|name| *name == next));
        loops.extend(begin.map(|begin| path.split_off(begin)));
    }
    loops
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loop_is_found_once_and_without_its_followers() {
        let upstream =
            [("a", Some("b")), ("b", Some("c")), ("c", Some("b")), ("d", Some("d")), ("e", Some("x")), ("f", None)];
        assert_eq!(loops(&upstream.into()), [vec!["b", "c"], vec!["d"]]);
    }
}
