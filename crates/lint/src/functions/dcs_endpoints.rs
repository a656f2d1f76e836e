//! The lists of DCS servers in a node's configuration.

use std::collections::BTreeSet;

use patrolint_model::syntax::tree::Node;

use crate::facts::Subject;
use crate::findings::place;
use crate::functions::Hit;
use crate::functions::Hits;

/// The section, its key with the servers, and the default port.
const LISTS: [(&str, &str, &str); 4] = [
    ("etcd", "hosts", "2379"),
    ("etcd3", "hosts", "2379"),
    ("zookeeper", "hosts", "2181"),
    ("raft", "partner_addrs", ""),
];

/// The first `endpoint` that a `setting` lists again, with the number of `distinct` servers.
pub(crate) fn repeated_endpoints(subject: &Subject<'_>) -> Hits {
    let Some(document) = subject.configuration.and_then(|file| file.document.as_ref()) else { return Ok(Vec::new()) };
    let hits = LISTS.into_iter().filter_map(|(section, key, port)| {
        let list = document.at(&[section, key])?;
        let span = place::within(subject.scene, document, &[section, key]);
        // The stand-ins for unknown values look alike, and so do hidden values.
        if subject.scene.snapshot.sources.get(list.span.source).is_filled_in(list.span.start, list.span.end) {
            return None;
        }
        let servers = servers(list).filter(|server| !server.is_empty() && !server.contains('*'));
        let mut distinct = BTreeSet::new();
        let repeated: Vec<&str> = servers.filter(|server| !distinct.insert(normalized(server, port))).collect();
        let hit = Hit::at(span, "").with("setting", format!("{section}.{key}")).with("endpoint", *repeated.first()?);
        Some(hit.with("distinct", distinct.len()))
    });
    Ok(hits.collect())
}

/// The items of a list, or the parts of a text between commas.
fn servers(list: &Node) -> impl Iterator<Item = &str> {
    let items = list.as_sequence().unwrap_or_default().iter().filter_map(Node::as_str);
    items.chain(list.as_str().into_iter().flat_map(|text| text.split(','))).map(str::trim)
}

fn normalized(server: &str, default_port: &str) -> String {
    let without_port = server.strip_suffix(default_port).and_then(|rest| rest.strip_suffix(':'));
    without_port.unwrap_or(server).to_lowercase()
}
