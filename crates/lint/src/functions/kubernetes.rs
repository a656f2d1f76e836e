//! What Kubernetes does around a daemon.

use patrolint_repositories::daemons::pod::PodFact;

use crate::facts::Subject;
use crate::functions::Hit;
use crate::functions::Hits;

/// Each fact about the pod of a node; `fact` names its kind.
pub(crate) fn pod_facts(subject: &Subject<'_>) -> Hits {
    let hits = subject.configuration.into_iter().flat_map(|file| &file.pod).map(|(span, fact)| {
        let hit = |kind: &str| Hit::at(*span, "").with("fact", kind);
        match fact.clone() {
            PodFact::Liveness { path, seconds } => hit("liveness").with("path", path).with("seconds", seconds),
            PodFact::Rights(granted) => hit("rights").with("granted", granted),
            PodFact::Selector(label, value) => hit("selector").with("label", label).with("value", value),
            PodFact::Ports(names) => hit("ports").with("ports", names),
            PodFact::Replicas(count) => hit("replicas").with("count", count),
        }
    });
    Ok(hits.collect())
}
