//! The options that pg_basebackup has.

use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Entry, Node, Span, Value};

use crate::facts::Subject;
use crate::functions::{Hit, documents};

/// The long options, by the first major that has them.
///
/// Source: `long_options` in pg_basebackup.c, PostgreSQL 9.6 to 18.
const OPTIONS: [(u8, &str); 7] = [
    (
        0,
        "checkpoint compress dbname format gzip help host label max-rate no-password password pgdata port progress slot",
    ),
    (0, "status-interval tablespace-mapping username verbose version write-recovery-conf no-clean no-slot no-sync"),
    (0, "wal-method waldir"),
    (11, "create-slot no-verify-checksums"),
    (13, "manifest-checksums manifest-force-encode no-estimate-size no-manifest"),
    (15, "target"),
    (17, "incremental sync-method"),
];

/// The options that Patroni passes on, and that pg_basebackup refuses.
pub(super) fn unknown_options(subject: &Subject<'_>, options: &Node) -> Vec<Hit> {
    let documents = documents(subject);
    let setting = |path: &[&str]| documents.iter().find_map(|document| document.at(path));
    let methods = setting(&["postgresql", "create_replica_methods"]).and_then(Node::as_sequence);
    let is_unused = methods.is_some_and(|methods| methods.iter().all(|method| method.as_str() != Some("basebackup")));
    // A fork, or a wrapper, may have more options.
    if is_unused || setting(&["postgresql", "bin_name", "pg_basebackup"]).is_some() {
        return Vec::new();
    }
    let major = subject.postgres().map(|version| version.major());
    let hit = |(name, span): (&str, Span)| {
        let problem = match (since(name), major) {
            // Patroni leaves out `xlog-method` itself, and PostgreSQL 9 has the options of that family.
            _ if name.starts_with("xlog") || name.contains('*') => return None,
            (None, _) => format!("pg_basebackup has no option --{name}"),
            (Some(since), Some(major)) if major < since => {
                format!("pg_basebackup has --{name} only since PostgreSQL {since}, and this is {major}")
            }
            _ => return None,
        };
        let hit = Hit::at(span, "").with("problem", problem).with("kind", "unknown").with("name", name);
        Some(hit.with("outcome", "fails"))
    };
    names(options).into_iter().filter_map(hit).collect()
}

/// The first major that has an option. Its name may be abbreviated.
fn since(name: &str) -> Option<u8> {
    let has = |names: &str| names.split(' ').any(|known| known.starts_with(name));
    OPTIONS.into_iter().find(|(_, names)| has(names)).map(|(major, _)| major)
}

/// The names of the options with a text as their value, or without a value. The other ones are reported for their type.
fn names(options: &Node) -> Vec<(&str, Span)> {
    let of_item = |item| match Node::as_mapping(item).map(|mapping| mapping.entries.as_slice()) {
        Some([entry]) => name_of(entry),
        Some(_) => None,
        None => Some((item.as_str()?.split('=').next()?, item.span)),
    };
    match &options.value {
        Value::Sequence(items) => items.iter().filter_map(of_item).collect(),
        Value::Mapping(mapping) => mapping.effective().filter_map(name_of).collect(),
        _ => Vec::new(),
    }
}

fn name_of(entry: &Entry) -> Option<(&str, Span)> {
    let is_text =
        matches!(entry.value.value, Value::String(_) | Value::Secret(_)) && python::truthy(&entry.value.value);
    Some((entry.key.as_str().filter(|_| is_text)?, entry.key.span))
}
