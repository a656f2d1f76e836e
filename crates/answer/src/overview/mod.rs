//! A cluster at a glance, as text and JSON.

pub mod json;
pub mod text;
pub mod topology;

use patrolint_evidence::overview::{Known, Overview, Topic};
use patrolint_model::syntax::shell::quoted;

/// What `patrolint show cluster` reports: the clusters in the input.
#[derive(Clone, Debug)]
pub struct Report(pub Vec<Overview>);

/// The facts that no input shows, each with the member that it is about.
fn gaps(cluster: &Overview) -> impl Iterator<Item = (Option<&str>, Topic)> {
    let of_cluster = cluster.facts.iter().map(|known| (None, known));
    let of_members =
        cluster.members.iter().flat_map(|(name, facts)| facts.iter().map(move |it| (Some(name.as_str()), it)));
    let is_expected = |member: Option<&str>, known: &Known| match known.topic {
        // A leader lags behind nobody; a tool shows these two seldom, and nothing depends on them.
        Topic::Lag => member != cluster.leader.as_deref(),
        Topic::DcsServers | Topic::Postgresql => false,
        _ => true,
    };
    let missing = of_cluster
        .chain(of_members)
        .filter(move |(member, known)| known.counts.is_none() && is_expected(*member, known));
    missing.map(|(member, known)| (member, known.topic))
}

/// The name of a topic.
fn name(topic: Topic) -> &'static str {
    <Topic as strum::VariantNames>::VARIANTS[topic as usize]
}

/// The command that shows what the input lacks.
fn command(cluster: &Overview, member: Option<&str>, topic: Topic) -> String {
    let Overview { scope, namespace, target, .. } = cluster;
    let key = |name: &str| quoted(&format!("/{namespace}/{scope}/{name}"));
    match (topic, member) {
        (Topic::SynchronousMode | Topic::Pause, _) => String::from(target.patronictl("show-config", "")),
        (Topic::Sync, _) => format!("etcdctl get {}", key("sync")),
        (Topic::Request, _) => format!("etcdctl get {}", key("failover")),
        (Topic::Patroni | Topic::Postgresql, _) => String::from(target.patronictl("version", "")),
        _ => String::from(target.patronictl("list", "-e")),
    }
}
