//! How a cluster is initialised and a replica created: options that Patroni does not pass on.

use patrolint_model::bounds::max_findings;
use patrolint_model::config::schema;
use patrolint_model::config::schema::Document;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Entry, Node, Span, Value};
use patrolint_model::version::PatroniVersion;

use crate::facts::Subject;
use crate::findings::place;
use crate::functions::Hits;
use crate::functions::schema::basebackup::unknown_options;
use crate::functions::{Hit, bounded, documents, shown};

/// Options that Patroni gives initdb itself.
///
/// Source: patroni/postgresql/bootstrap.py, `Bootstrap._initdb`, 2.0.0 to 4.1.5.
const OF_INITDB: &[&str] = &["pgdata", "nosync", "pwfile", "sync-only", "version"];

/// Options that Patroni gives pg_basebackup itself.
///
/// Source: patroni/postgresql/bootstrap.py, `Bootstrap.basebackup`, 2.0.0 to 4.1.5; `compress` depends on the version of
/// PostgreSQL since 3.3.9.
const OF_BASEBACKUP: &[&str] = &[
    "pgdata",
    "format",
    "wal-method",
    "xlog-method",
    "gzip",
    "version",
    "dbname",
    "host",
    "port",
    "username",
    "password",
];

/// Options of pg_rewind that Patroni sets itself, or does not allow.
///
/// Source: patroni/postgresql/rewind.py, `Rewind.pg_rewind`, 5.0.0.
const OF_REWIND: &[&str] = &[
    "target-pgdata",
    "source-pgdata",
    "source-server",
    "write-recovery-conf",
    "dry-run",
    "restore-target-wal",
    "config-file",
    "no-ensure-shutdown",
    "version",
    "help",
];

/// Options of initdb, pg_basebackup and pg_rewind that take no value.
///
/// Source: `long_options` in initdb.c and pg_basebackup.c, PostgreSQL 18.
const SWITCHES: &[&str] = &[
    "allow-group-access",
    "create-slot",
    "data-checksums",
    "debug",
    "no-clean",
    "no-data-checksums",
    "no-estimate-size",
    "no-instructions",
    "no-locale",
    "no-manifest",
    "no-slot",
    "no-sync",
    "no-verify-checksums",
    "progress",
    "verbose",
    "write-recovery-conf",
];

/// Options of initdb with which a new cluster cannot be initialised.
pub(crate) fn initdb_options(subject: &Subject<'_>) -> Hits {
    let options = subject.configuration.and_then(|file| file.document.as_ref()?.at(&["bootstrap", "initdb"]));
    Ok(options.map(|options| unusable(subject, options, OF_INITDB)).unwrap_or_default())
}

/// Options of pg_basebackup and pg_rewind that Patroni drops, or with which the program fails; `key` names their list.
pub(crate) fn basebackup_options(subject: &Subject<'_>) -> Hits {
    let version = subject.release().unwrap_or_else(PatroniVersion::newest);
    let reads_rewind = schema::find(Document::Local, &["postgresql", "rewind"]).is_some_and(|key| key.is_in(version));
    let mut hits = Vec::new();
    for document in documents(subject) {
        if let Some(options) = document.at(&["postgresql", "basebackup"]) {
            let found = [unusable(subject, options, OF_BASEBACKUP), unknown_options(subject, options)];
            hits.extend(found.into_iter().flatten().map(|hit| hit.with("key", "basebackup")));
        }
        if let Some(options) = document.at(&["postgresql", "rewind"]).filter(|_| reads_rewind) {
            hits.extend(unusable(subject, options, OF_REWIND).into_iter().map(|hit| hit.with("key", "rewind")));
        }
    }
    Ok(hits)
}

/// Programs that refuse unknown options, such as `--scope`.
const STRICT: &[&str] =
    &["barman", "barman-cloud-restore", "pg_basebackup", "pg_probackup", "pgbackrest", "wal-e", "wal-g"];

/// Programs that start the one that they are given.
const LAUNCHERS: &[&str] = &["env", "envdir", "ionice", "nice", "sudo", "timeout"];

/// Backup tools that Patroni calls with options of its own, which they refuse.
///
/// Source: patroni/postgresql/bootstrap.py, `Bootstrap.create_replica` and `Bootstrap._custom_bootstrap`, 2.0.0 to 4.1.5.
pub(crate) fn refused_options(subject: &Subject<'_>) -> Hits {
    // A key below `postgresql` in the node's file replaces that of the dynamic configuration.
    let documents = documents(subject);
    let holder = |path: &[&str]| documents.iter().copied().find(|document| document.at(path).is_some());
    let texts = |path: &[&str]| match &holder(path)?.at(path)?.value {
        Value::Sequence(items) => Some(items.iter().filter_map(Node::as_str).collect::<Vec<_>>()),
        Value::String(text) => Some(vec![text.as_str()]),
        _ => None,
    };
    let of_replicas = texts(&["postgresql", "create_replica_methods"])
        .or_else(|| texts(&["postgresql", "create_replica_method"]))
        .unwrap_or_default();
    let of_bootstrap = texts(&["bootstrap", "method"]).unwrap_or_default();
    let left_out = of_replicas.len().saturating_sub(max_findings(1));
    let methods = of_replicas.into_iter().take(max_findings(1)).map(|method| ("postgresql", method));
    let hits =
        methods.chain(of_bootstrap.into_iter().map(|method| ("bootstrap", method))).filter_map(|(section, method)| {
            // Without a file, a section that is missing may be in one.
            let document = holder(&[section, method]).or_else(|| subject.configuration?.document.as_ref())?;
            let options = document.at(&[section, method]);
            let option = |name: &str| options.and_then(|options| options.get(name));
            if option("no_params").is_some_and(|node| python::truthy(&node.value)) {
                return None;
            }
            // A replica method is its own command where it has none.
            let command = match option("command") {
                Some(command) => command.as_str()?,
                None if section == "postgresql" => method,
                None => return None,
            };
            let program = program(command).filter(|program| STRICT.contains(program))?;
            let span = place::within(subject.scene, document, &[section, method, "command"]);
            let hit = Hit::at(span, "").with("section", section).with("method", method);
            Some(hit.with("program", program))
        });
    Ok(bounded(hits.collect(), left_out, "methods for replicas"))
}

/// The program that a command runs, without its folder.
fn program(command: &str) -> Option<&str> {
    let mut names = command.split_whitespace().filter_map(|word| word.rsplit('/').next());
    let first = names.next()?;
    if LAUNCHERS.contains(&first) { names.find(|name| STRICT.contains(name)) } else { Some(first) }
}

/// What Patroni does with an option of pg_basebackup that it cannot use. With one of initdb the bootstrap fails.
#[derive(Clone, Copy)]
enum Outcome {
    Dropped,
    /// Patroni logs an error, and passes the option on all the same.
    Passed,
    Fails,
}

/// Source: patroni/postgresql/bootstrap.py, `Bootstrap.process_user_options`, 2.0.0 to 4.1.5.
fn unusable(subject: &Subject<'_>, options: &Node, forbidden: &[&str]) -> Vec<Hit> {
    let version = subject.release().unwrap_or_else(PatroniVersion::newest);
    let is = |ranges: &[&str]| ranges.iter().any(|range| version.fulfils(range) == Ok(true));
    let of_pair = if is(&["< 3.3.0"]) { Outcome::Passed } else { Outcome::Dropped };
    // `unquote` raises an exception on anything but a string.
    let unquotes = is(&[">= 3.0.3"]);
    let of_number = if unquotes && is(&["< 3.3.0"]) { Outcome::Fails } else { of_pair };
    let mut hits = Vec::new();
    match &options.value {
        Value::Sequence(items) => {
            for item in items {
                let entries: Vec<&Entry> = item.entries().collect();
                hits.extend(match (&item.value, entries.as_slice()) {
                    (Value::String(name), _) => {
                        forbidden.contains(&name.as_str()).then(|| reserved(item.span, name.as_str(), Outcome::Dropped))
                    }
                    (Value::Mapping(_), []) => None,
                    (_, [entry]) => of_entry(entry, forbidden, Some(of_pair), Some(of_number)),
                    (_, [_, second, ..]) => {
                        let name = python::str(&second.key.value);
                        let problem = format!("{name} is in the list item of another option");
                        let span = place::head(subject.scene, &second.key);
                        Some(hit(span, problem, "joined", &name, Outcome::Dropped))
                    }
                    _ => {
                        let problem = format!("{} is neither a string nor a mapping", shown(item));
                        Some(hit(place::head(subject.scene, item), problem, "other", "", Outcome::Dropped))
                    }
                });
            }
        }
        Value::Mapping(mapping) => {
            let checks_names = !is(&["< 3.3.9", ">= 4.0.0, < 4.0.8", "4.1.0"]);
            let (of_name, of_number) = (checks_names.then_some(Outcome::Dropped), unquotes.then_some(Outcome::Fails));
            let entries = mapping.effective().filter(|entry| python::truthy(&entry.value.value));
            hits.extend(entries.filter_map(|entry| of_entry(entry, forbidden, of_name, of_number)));
        }
        _ => {}
    }
    hits.into_iter().map(|hit| hit.with("is_list", options.as_sequence().is_some())).collect()
}

/// An option with a value. The outcomes are those of a forbidden name and of a value that is no string; `None` if Patroni accepts it.
fn of_entry(entry: &Entry, forbidden: &[&str], of_name: Option<Outcome>, of_number: Option<Outcome>) -> Option<Hit> {
    let name = python::str(&entry.key.value);
    let is_text = matches!(entry.value.value, Value::String(_) | Value::Secret(_));
    if forbidden.contains(&name.as_str()) {
        return of_name.map(|outcome| reserved(entry.key.span, &name, outcome));
    }
    let span = if entry.value.value == Value::Null { entry.key.span } else { entry.value.span };
    if SWITCHES.contains(&name.as_str()) {
        let is_dropped = !is_text && matches!(of_number, Some(Outcome::Dropped));
        let outcome = if is_dropped { Outcome::Dropped } else { Outcome::Fails };
        let kind = if python::parse_bool(&entry.value.value) == Some(false) { "switch_off" } else { "switch" };
        return Some(hit(span, format!("{name} takes no value"), kind, &name, outcome));
    }
    let outcome = of_number.filter(|_| !is_text)?;
    Some(match &entry.value.value {
        Value::Null => hit(span, format!("{name} has no value"), "empty", &name, outcome),
        _ => hit(span, format!("the value of {name} is not a string"), "unquoted", &name, outcome),
    })
}

fn reserved(span: Span, name: &str, outcome: Outcome) -> Hit {
    hit(span, format!("{name} is not allowed"), "forbidden", name, outcome)
}

fn hit(span: Span, problem: String, kind: &str, name: &str, outcome: Outcome) -> Hit {
    let outcome = match outcome {
        Outcome::Dropped => "dropped",
        Outcome::Passed => "passed",
        Outcome::Fails => "fails",
    };
    Hit::at(span, "").with("problem", problem).with("kind", kind).with("name", name).with("outcome", outcome)
}
