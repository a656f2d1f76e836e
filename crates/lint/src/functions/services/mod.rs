//! The services of a repository against each other: etcd, PgBouncer, and the ports on each host.

pub(crate) mod etcd_clients;
pub(crate) mod etcd_members;
pub(crate) mod poolers;
pub(crate) mod ports;

use patrolint_model::problem::Label;
use patrolint_model::syntax::tree::Span;

use crate::functions::Hit;

/// So many places are shown for one mistake.
const MAX_LABELS: usize = 8;

fn label(span: Span, text: impl Into<String>) -> Label {
    Label { span, text: text.into() }
}

/// One hit for each key, with the places of all. Hosts share a mistake if they share a template or a copied line.
pub(super) fn merged<K: PartialEq>(hits: impl IntoIterator<Item = (K, Hit)>) -> Vec<Hit> {
    let mut all: Vec<(K, Hit)> = Vec::new();
    for (key, mut hit) in hits {
        let labels = std::mem::take(&mut hit.labels);
        let index = all.iter().position(|(known, _)| *known == key).unwrap_or_else(|| {
            all.push((key, hit));
            all.len() - 1
        });
        let known = &mut all[index].1.labels;
        for label in labels {
            if known.len() < MAX_LABELS && known.iter().all(|other| other.span != label.span) {
                known.push(label);
            }
        }
    }
    all.into_iter().map(|(_, hit)| hit).collect()
}
