//! The new values that only a member itself can test. A wrong one can keep it from starting or working.

use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_model::config::schema;
use patrolint_model::config::schema::Document;
use patrolint_model::postgresql::parameter::{Kind, Parameter};
use patrolint_model::postgresql::refusal::ValueCheck;
use patrolint_model::postgresql::server::{Lookup, Server};
use patrolint_model::probe::Probe;
use patrolint_model::secrets::Content;
use patrolint_model::syntax::python;

use crate::change::cluster::NodeChanges;
use crate::change::servers::{Assignment, LIBRARY_SETTINGS, libraries, listed_name, server_of};
use crate::change::{Change, Effect, Place};

/// The parameters that work with any text. The others name something that has to exist, or have a syntax of their own.
const FREE_TEXTS: [&str; 6] =
    ["application_name", "bonjour_name", "cluster_name", "event_source", "log_line_prefix", "syslog_ident"];

/// The parameters of other types that depend on the build, the host or another parameter, each with the values that always work.
///
/// Source: the check hooks and conditional options in src/backend/utils/misc/guc_tables.c, which was guc.c before 16.
const CONDITIONAL: [(&str, &[&str]); 27] = [
    ("bonjour", &["off"]),
    ("commit_timestamp_buffers", &["0"]),
    ("debug_discard_caches", &["0"]),
    ("default_toast_compression", &["pglz"]),
    ("dynamic_shared_memory_type", &["mmap"]),
    ("file_copy_method", &["copy"]),
    ("huge_page_size", &["0"]),
    ("io_max_concurrency", &["-1"]),
    ("io_method", &["sync", "worker"]),
    ("log_statement_stats", &["off"]),
    ("logging_collector", &["off"]),
    ("max_stack_depth", &[]),
    ("multixact_member_buffers", &[]),
    ("multixact_offset_buffers", &[]),
    ("notify_buffers", &[]),
    ("serializable_buffers", &[]),
    ("shared_memory_type", &["mmap"]),
    ("ssl", &["off"]),
    ("ssl_max_protocol_version", &[""]),
    ("ssl_min_protocol_version", &[""]),
    ("ssl_sni", &["off"]),
    ("subtransaction_buffers", &["0"]),
    ("timing_clock_source", &["auto", "system"]),
    ("transaction_buffers", &["0"]),
    ("vacuum_buffer_usage_limit", &["0"]),
    ("wal_compression", &["off", "on", "pglz"]),
    ("wal_sync_method", &["fsync"]),
];

/// The parameters whose share of the shared memory no rule estimates. Up to these values, in their own units, that share is small.
const SIZES: [(&str, i64); 12] = [
    ("autovacuum_max_workers", 1_000),
    ("autovacuum_worker_slots", 1_000),
    ("max_connections", 10_000),
    ("max_pred_locks_per_transaction", 1_024),
    ("max_prepared_transactions", 10_000),
    ("max_repack_replication_slots", 1_000),
    ("max_replication_slots", 1_000),
    ("max_wal_senders", 1_000),
    ("max_worker_processes", 1_000),
    ("min_dynamic_shared_memory", 256),
    ("track_activity_query_size", 65_536),
    ("wal_buffers", 32_768),
];

/// Any of their keys can keep Patroni from reaching the DCS.
const DCS_SECTIONS: [&str; 7] = ["consul", "etcd", "etcd3", "exhibitor", "kubernetes", "raft", "zookeeper"];

/// The name of the changed setting, unless the input shows whether its new value works on this member.
pub fn untested_setting(change: &Change, cluster: &ClusterSnapshot, node: &NodeChanges) -> Option<String> {
    if Effect::Bootstrap <= change.effect || change.is_masked_by_capture() {
        return None;
    }
    let (server, probe) = (server_of(cluster, node), cluster.probes.sql.get(&node.name));
    match Assignment::of(change, server) {
        Some(assignment) => is_untested_parameter(&assignment, server, probe).then(|| assignment.name.to_owned()),
        None => is_untested_key(change).then(|| change.path.join(".")),
    }
}

fn is_untested_parameter(assignment: &Assignment<'_>, server: Option<Server<'_>>, probe: Option<&Probe>) -> bool {
    let &Assignment { name, kind, value, .. } = assignment;
    if value.is_some() && server.is_some_and(|it| it.lookup(name) == Lookup::Unknown) {
        return true;
    }
    let Some(new) = assignment.running_value() else {
        // The default of a path can be missing, too.
        return name.ends_with("_file") || name.ends_with("_path");
    };
    if probe.is_some_and(|it| it.field("settings", name)["setting"] == new) {
        return false;
    }
    if let Some((check, value)) = ValueCheck::of(name).zip(value) {
        return check.refuses(value, server).is_none();
    }
    if LIBRARY_SETTINGS.contains(&name) {
        let has_list = probe.is_some_and(|it| it.field("installed", "libraries").is_array());
        return libraries(value).iter().any(|it| !has_list || listed_name(it).is_none());
    }
    if let Some((_, most)) = SIZES.iter().find(|(known, _)| *known == name) {
        return new.parse().is_ok_and(|size: i64| *most < size);
    }
    let was_boolean = Parameter::definitions(name).iter().any(|it| it.kind == Kind::Bool);
    match kind {
        Kind::Text if was_boolean && value.and_then(python::parse_bool).is_some() => false,
        // An extension ignores an invalid value of its own parameters.
        Kind::Text => !name.contains('.') && !FREE_TEXTS.contains(&name),
        _ => CONDITIONAL.iter().any(|(known, safe)| *known == name && !safe.contains(&new.as_str())),
    }
}

/// Whether a key of Patroni names a file, an address, a program or a login.
fn is_untested_key(change: &Change) -> bool {
    let names = Vec::from_iter(change.path.iter().map(String::as_str));
    let document = if change.place == Place::Dynamic { Document::Dynamic } else { Document::Local };
    let key = (1..=names.len()).rev().find_map(|length| schema::find(document, &names[..length]));
    let is_reference = key.is_some_and(|key| {
        key.is_secret() || matches!(key.content(), Content::Path | Content::Address | Content::Command | Content::User)
    });
    // The REST API accepts any login of its own, and the steps set a new password in PostgreSQL.
    let is_free =
        matches!(names[..], ["restapi", "authentication", _] | ["postgresql", "authentication", _, "password"]);
    is_reference && !is_free
        || names.first().is_some_and(|first| DCS_SECTIONS.contains(first))
        || matches!(names[..], ["restapi", "ciphers"] | ["postgresql", "recovery_conf", _])
}
