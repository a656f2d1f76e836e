//! On what a cluster runs, as far as its configuration or its logs show that.

use patrolint_formats::log::Program;
use patrolint_logs::timeline::LogEvent;
use patrolint_model::syntax::tree::Node;

/// Each DCS with the words, in lower case, by which Patroni's lines show it.
const STORES: [(&str, &[&str]); 5] = [
    ("etcd", &["etcd", ":2379", "port=2379"]),
    ("consul", &["consul", ":8500", "port=8500"]),
    ("zookeeper", &["zookeeper", "kazoo"]),
    ("kubernetes", &["kubernetes", "k8s", "objectcache", "/api/v1/", "port=443", "port=6443"]),
    ("raft", &["on raft"]),
];

/// So many events are looked at.
const MAX_EVENTS: usize = 2_000;

/// Whether an event is of Kubernetes, or has the paths of an operator's image.
pub(super) fn is_of_kubernetes(event: &LogEvent) -> bool {
    event.program == Some(Program::Kubernetes)
        || event.frame.as_deref().is_some_and(|frame| frame.contains("kubernetes"))
        || event.id.is_some_and(|id| id.contains("kubernetes"))
        || event.text.contains("/home/postgres/pgdata")
        || event.text.contains("/pgdata/pg")
}

/// The DCS in the nodes' files, or else the first one that a log names.
pub(super) fn dcs<'d>(mut documents: impl Iterator<Item = &'d Node>, events: &[LogEvent]) -> Option<&'static str> {
    let configured = |document: &Node| {
        let names = STORES.iter().map(|(name, _)| *name);
        names.into_iter().find(|name| document.get(name).is_some()).or(document.get("etcd3").map(|_| "etcd"))
    };
    let logged = |event: &LogEvent| {
        let texts = event.exceptions.iter().chain(&event.frame).chain([&event.text]).map(String::as_str);
        let text =
            texts.chain(event.program.filter(|it| it.is_dcs()).map(Program::name)).collect::<String>().to_lowercase();
        STORES.iter().find(|(_, words)| words.iter().any(|word| text.contains(word))).map(|(name, _)| *name)
    };
    // Patroni names the modules that it cannot import, and those that it could use.
    let lists_modules = |event: &LogEvent| {
        ["patroni.dcs_module_missing", "patroni.dcs_implementations", "patroni.dcs_not_configured"]
            .iter()
            .any(|id| event.has(id))
    };
    let is_telling = |event: &&LogEvent| {
        event.program.is_none_or(|it| it == Program::Patroni || it.is_dcs()) && !lists_modules(event)
    };
    documents.find_map(configured).or_else(|| events.iter().filter(is_telling).take(MAX_EVENTS).find_map(logged))
}
