//! Selects the objects of a deployment that are worth reading. An overlay may hold all applications of a cluster.

use patrolint_model::bounds::MAX_NEIGHBOURS;
use patrolint_model::syntax::tree::Node;

use crate::charts::texts::{Texts, mentions_patroni};
use crate::charts::values::text_at;
use crate::charts::writer::{Traced, Writer};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Relevance {
    /// It may configure Patroni.
    Configures,
    /// It may hold or read Patroni's variables.
    Supplies,
    /// It may give Patroni its rights, or lead clients to it.
    Surrounds,
}

/// The objects that may configure Patroni as one text, with those that they can refer to as far as there is room.
pub(super) fn manifests(texts: &Texts<'_>, objects: &[Node]) -> Traced {
    let written = objects.iter().filter_map(|object| {
        let kind = text_at(object, &["kind"]);
        let kind = kind.filter(|kind| !matches!(*kind, "CustomResourceDefinition" | "HelmRelease" | "Application"))?;
        let traced = Writer::document(texts, object);
        let relevance = match kind {
            "Role" | "RoleBinding" | "Service" => Relevance::Surrounds,
            _ if mentions_patroni(&traced.text) => Relevance::Configures,
            "ConfigMap" | "Secret" => Relevance::Supplies,
            _ => traced.text.contains("envFrom:").then_some(Relevance::Supplies)?,
        };
        Some((relevance, traced))
    });
    let written: Vec<(Relevance, Traced)> = written.collect();
    let count = |least: Relevance| written.iter().filter(|(relevance, _)| *relevance <= least).count();
    let mut all = Traced::default();
    if count(Relevance::Configures) == 0 {
        return all;
    }
    let least = [Relevance::Surrounds, Relevance::Supplies].into_iter().find(|least| count(*least) <= MAX_NEIGHBOURS);
    let least = least.unwrap_or(Relevance::Configures);
    written.into_iter().filter(|(relevance, _)| *relevance <= least).for_each(|(_, traced)| all.append(traced));
    all
}
