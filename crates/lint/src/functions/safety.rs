//! The settings that protect data or access, and whether a mistake leaves one of them off.

use patrolint_model::config::schema;
use patrolint_model::config::schema::{Document, Kind};
use patrolint_model::postgresql::parameter::Parameter;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Entry, Node, Value};

use crate::facts::{Subject, bootstrap};

const NO_TLS: &str = "The connection is not protected by TLS as configured.";
const NO_LOGIN: &str = "Authentication is not set up as configured.";

/// What happens without a setting. `None` if it is no safety feature.
fn effect(document: Document, path: &[&str]) -> Option<&'static str> {
    Some(match (document, path) {
        (Document::Dynamic, ["synchronous_mode"]) => "Replication is asynchronous, so a failover can lose commits.",
        (Document::Dynamic, ["synchronous_mode_strict"]) => {
            "Without a synchronous standby, the primary keeps accepting commits, so a failover can lose them."
        }
        (Document::Dynamic, ["synchronous_node_count"]) => "Commits wait for only one standby.",
        (Document::Dynamic, ["synchronous_cross_site"]) => "The synchronous standbys can be in any site.",
        (Document::Dynamic, ["failsafe_mode"]) => "If the DCS is down, the primary steps down.",
        (Document::Dynamic, ["check_timeline"]) => "A replica on an old timeline can be promoted.",
        (Document::Dynamic, ["maximum_lag_on_failover"]) => {
            "The default of 1 MiB decides which replica can be promoted."
        }
        (Document::Dynamic, ["slots" | "permanent_slots"]) => "These replication slots do not survive a failover.",
        (Document::Local, ["watchdog", "mode"]) => "This node can be the leader without a working watchdog.",
        (Document::Local, ["tags", "nofailover"]) => "This node can be promoted.",
        (Document::Local, ["tags", "failover_priority"]) => "This node has the default priority in a failover.",
        (Document::Local, ["tags", "nosync"]) => "This node can become a synchronous standby.",
        (Document::Local, ["tags", "noloadbalance"]) => "Load balancers send queries to this node.",
        (Document::Local, ["restapi", "certfile"]) => "The REST API does not use TLS.",
        (Document::Local, ["restapi", "verify_client"]) => "The REST API requires no client certificate.",
        (Document::Local, ["restapi", "allowlist"]) => "The REST API accepts requests from every address.",
        (Document::Local, ["restapi", "authentication", "username" | "password"]) => {
            "The REST API is not protected by this login."
        }
        (
            Document::Local,
            ["etcd" | "etcd3" | "consul" | "zookeeper", "protocol" | "scheme" | "use_ssl" | "cacert" | "cert" | "key"],
        )
        | (Document::Local, ["postgresql", "authentication", _, "sslmode" | "sslrootcert"])
        | (_, ["postgresql", "parameters", "ssl"]) => NO_TLS,
        (Document::Local, ["etcd" | "etcd3" | "consul", "username" | "password" | "token"])
        | (Document::Local, ["postgresql", "authentication", _, "password"]) => NO_LOGIN,
        (_, ["postgresql" | "bootstrap", "pg_hba"]) => "These rules are not written to pg_hba.conf.",
        (_, ["postgresql", "parameters", "archive_mode"]) => "WAL is not archived.",
        _ => return None,
    })
}

/// What happens because `value` was meant for the setting at `path` and does not reach it; a section counts with all that is in it.
///
/// `None` if no safety feature is lost: the value asks for none, or the setting is also where Patroni reads it.
pub(crate) fn lost(subject: &Subject<'_>, document: Document, path: &[&str], value: &Node) -> Option<&'static str> {
    /// No safety feature is nested deeper.
    const MAX_DEPTH: usize = 4;
    if let (Document::Local, ["bootstrap", "dcs", rest @ ..]) = (document, path) {
        return lost(subject, Document::Dynamic, rest, value);
    }
    if effect(document, path).is_some() {
        return lost_setting(subject, document, path).filter(|_| !is_off(document, path, &value.value));
    }
    let entries = value.as_mapping().filter(|_| path.len() < MAX_DEPTH)?.effective();
    entries
        .into_iter()
        .find_map(|entry| lost(subject, document, &[path, &[entry.key.as_str()?]].concat(), &entry.value))
}

/// The same for a value that is not known.
pub(crate) fn lost_setting(subject: &Subject<'_>, document: Document, path: &[&str]) -> Option<&'static str> {
    let effect = effect(document, path).filter(|_| !is_of_patronictl(subject))?;
    let is_on = |path: &[&str]| in_place(subject, document, path).any(|node| !is_off(document, path, &node.value));
    let is_set = match path {
        [_, "pg_hba"] => {
            is_on(&["postgresql", "pg_hba"])
                || is_on(&["bootstrap", "pg_hba"])
                || is_on(&["postgresql", "parameters", "hba_file"])
        }
        _ => is_on(path),
    };
    (!is_set).then_some(effect)
}

/// Whether the same value is also where Patroni reads it.
pub(crate) fn is_redundant(subject: &Subject<'_>, document: Document, path: &[&str], value: &Node) -> bool {
    in_place(subject, document, path).any(|node| is_same(&node.value, &value.value))
}

/// Defaults of the parameters that guides often spell out; they are the same in PostgreSQL 10 to 18.
const PARAMETER_DEFAULTS: [(&str, &str); 9] = [
    ("archive_mode", "off"),
    ("autovacuum", "on"),
    ("fsync", "on"),
    ("full_page_writes", "on"),
    ("hot_standby_feedback", "off"),
    ("ssl", "off"),
    ("synchronous_commit", "on"),
    ("wal_compression", "off"),
    ("work_mem", "4MB"),
];

/// Whether a value is the default of the setting at `path`; a section is if all that is in it is.
pub(crate) fn is_default(document: Document, path: &[&str], value: &Node) -> bool {
    if let (Document::Local, ["bootstrap", "dcs", rest @ ..]) = (document, path) {
        return is_default(Document::Dynamic, rest, value);
    }
    let key = schema::find(document, path).filter(|key| !key.path.ends_with('*'));
    let default = key.map(|key| key.default).filter(|default| !default.is_empty());
    match (path, &value.value) {
        (["postgresql", "parameters", name], value) => {
            let own = PARAMETER_DEFAULTS.iter().find(|(known, _)| known == name).map(|(_, default)| *default);
            default.or(own).is_some_and(|default| Parameter::is_same(name, value, &Value::String(default.into())))
        }
        (_, Value::Mapping(mapping)) => {
            let is_one = |entry: &Entry| {
                entry.key.as_str().is_some_and(|name| is_default(document, &[path, &[name]].concat(), &entry.value))
            };
            key.is_some() && mapping.effective().all(is_one)
        }
        (_, value) => default.is_some_and(|default| {
            let unit = key.and_then(|key| if let Kind::Integer(number) = key.kind { number.base_unit } else { None });
            is_same(value, &Value::String(default.into()))
                || python::parse_int(value, unit).is_some_and(|number| number.to_string() == default)
        }),
    }
}

/// Whether a misplaced value is the default, and nothing else is set where Patroni reads it.
pub(crate) fn repeats_default(subject: &Subject<'_>, document: Document, path: &[&str], value: &Node) -> bool {
    is_default(document, path, value) && in_place(subject, document, path).all(|node| is_default(document, path, node))
}

/// Whether a value that Patroni does not understand leaves a safety feature off that it asks for.
pub(crate) fn is_switch_left_off(path: &str, value: &Node) -> bool {
    let path: Vec<&str> = path.trim_start_matches("bootstrap.dcs.").split('.').collect();
    let document = match path.as_slice() {
        ["failsafe_mode" | "synchronous_mode_strict" | "check_timeline"] => Document::Dynamic,
        ["watchdog", "mode"] | ["restapi", "verify_client" | "allowlist"] => Document::Local,
        _ => return false,
    };
    // Patroni disables the watchdog for `on` and for a misspelt `automatic`, too.
    !is_off(document, &path, &value.value)
}

/// The values at the places where Patroni reads a setting. Those below `postgresql` can be in either configuration.
fn in_place<'a>(subject: &Subject<'a>, document: Document, path: &[&str]) -> impl Iterator<Item = &'a Node> {
    let is_shared = matches!(path.first(), Some(&("postgresql" | "bootstrap")));
    let local = subject.configuration.and_then(|file| file.document.as_ref());
    let local = local.filter(|_| is_shared || document == Document::Local);
    let dynamic = subject.dynamic.or_else(|| bootstrap(subject.configuration?)).map(|dynamic| dynamic.node);
    let dynamic = dynamic.filter(|_| is_shared || document == Document::Dynamic);
    [local, dynamic].map(|root| root?.at(path)).into_iter().flatten()
}

/// Whether a value asks for no more than the default gives.
fn is_off(document: Document, path: &[&str], value: &Value) -> bool {
    const OFF: [&str; 8] = ["allow", "auto", "automatic", "disable", "disabled", "http", "none", "prefer"];
    let is = |word: &str| is_same(value, &Value::String(word.into()));
    match schema::find(document, path) {
        Some(key) if matches!(key.kind, Kind::Integer(_)) => *value == Value::Null || is(key.default),
        _ => !python::truthy(value) || python::parse_bool(value) == Some(false) || OFF.into_iter().any(is),
    }
}

fn is_same(one: &Value, other: &Value) -> bool {
    python::reads_alike(one, other)
        || python::parse_bool(one).is_some_and(|truth| python::parse_bool(other) == Some(truth))
}

/// The file of patronictl starts no server, so nothing in it protects one.
fn is_of_patronictl(subject: &Subject<'_>) -> bool {
    let name = subject.configuration.map(|file| subject.scene.snapshot.sources.get(file.source).name.as_str());
    name.and_then(|name| name.rsplit('/').next()).is_some_and(|name| name.starts_with("patronictl"))
}
