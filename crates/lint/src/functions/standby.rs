//! Clusters of one input that replicate from each other.

use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node;

use crate::facts::{Subject, value};
use crate::findings::place;
use crate::functions::Hit;
use crate::functions::Hits;

/// Parameters that must not be lower on a standby than on its primary, with Patroni's defaults.
const LIMITS: [(&str, i128); 5] = [
    ("max_connections", 100),
    ("max_locks_per_transaction", 64),
    ("max_prepared_transactions", 0),
    ("max_wal_senders", 10),
    ("max_worker_processes", 8),
];

/// Standby clusters of this cluster whose members have names of this one's: PostgreSQL and Patroni recognise a standby by its name alone.
///
/// Source: patroni/postgresql/sync.py, `_ReplicaList.__init__`, 2.0.0 to 4.1.5.
pub(crate) fn standby_clusters_of_same_names(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let own: Vec<String> = scene.member_names().iter().map(|name| name.to_lowercase()).collect();
    let hits = scene.relatives(true).iter().filter_map(|&(other, config)| {
        let shared: Vec<String> =
            members(other).filter(|name| own.contains(&name.to_lowercase())).map(str::to_owned).collect();
        if shared.is_empty() || scene.cluster.is_some_and(|cluster| std::ptr::eq(cluster, other)) {
            return None;
        }
        let span = place::within(scene, config, &["standby_cluster"]);
        let hit = Hit::at(span, "").with("standby_cluster", other.name().to_owned());
        Some(hit.with("names", shared))
    });
    Ok(hits.collect())
}

/// The cluster of the input that this standby cluster replicates from: a primary cluster with the same system identifier.
pub(crate) fn source_cluster(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let [(source, config)] = *scene.relatives(false) else { return Ok(Vec::new()) };
    let hit = Hit::default().with("source", source.name()).with("source_dynamic", value(config));
    let mut lower = Vec::new();
    for (name, default) in LIMITS {
        let of = |config: &Node| python::parse_int(&config.at(&["postgresql", "parameters", name])?.value, None);
        let (own, theirs) = (scene.key_json("config").and_then(of).unwrap_or(default), of(config).unwrap_or(default));
        lower.extend((own < theirs).then(|| format!("{name}={theirs}")));
    }
    Ok(vec![hit.with("higher_there", lower)])
}

fn members(cluster: &ClusterSnapshot) -> impl Iterator<Item = &str> {
    cluster.dcs.iter().flat_map(|dcs| dcs.keys.keys()).filter_map(|key| key.strip_prefix("members/"))
}
