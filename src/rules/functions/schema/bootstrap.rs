//! How a cluster is initialised and a replica created: options that Patroni does not pass on.

use crate::input::bounds::max_findings;
use crate::parse::python;
use crate::parse::tree::{Entry, Mapping, Node, Span, Value};
use crate::rules::facts::Subject;
use crate::rules::functions::bounded;
use crate::rules::functions::{Hit, shown};
use crate::rules::place;

type Found = Result<Vec<Hit>, Vec<String>>;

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

/// Options of initdb on which Patroni raises an exception.
pub fn initdb_options(subject: &Subject<'_>) -> Found {
    Ok(unusable(subject, &["bootstrap", "initdb"], OF_INITDB))
}

/// Options of pg_basebackup that Patroni drops; before 3.3.9, 4.0.8 and 4.1.1 it passes all of a mapping on.
pub fn basebackup_options(subject: &Subject<'_>) -> Found {
    let document = subject.configuration.and_then(|file| file.document.as_ref());
    let is_mapping = document.and_then(|document| document.at(&["postgresql", "basebackup"])?.as_mapping()).is_some();
    let checks = ["< 3.3.9", ">= 4.0.0, < 4.0.8", "4.1.0"]
        .iter()
        .all(|releases| subject.release().is_none_or(|release| release.fulfils(releases) == Ok(false)));
    if is_mapping && !checks {
        return Ok(Vec::new());
    }
    Ok(unusable(subject, &["postgresql", "basebackup"], OF_BASEBACKUP))
}

/// Programs that refuse unknown options, such as `--scope`.
const STRICT: &[&str] =
    &["barman", "barman-cloud-restore", "pg_basebackup", "pg_probackup", "pgbackrest", "wal-e", "wal-g"];

/// Programs that start the one that they are given.
const LAUNCHERS: &[&str] = &["env", "envdir", "ionice", "nice", "sudo", "timeout"];

/// Backup tools that Patroni calls with options of its own, which they refuse.
///
/// Source: patroni/postgresql/bootstrap.py, `Bootstrap.create_replica` and `Bootstrap._custom_bootstrap`, 2.0.0 to 4.1.5.
pub fn refused_options(subject: &Subject<'_>) -> Found {
    let Some(document) = subject.configuration.and_then(|file| file.document.as_ref()) else { return Ok(Vec::new()) };
    let texts = |path: &[&str]| match &document.at(path)?.value {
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

/// Source: patroni/postgresql/bootstrap.py, `Bootstrap.process_user_options`, 2.0.0 to 4.1.5.
fn unusable(subject: &Subject<'_>, path: &[&str], forbidden: &[&str]) -> Vec<Hit> {
    let document = subject.configuration.and_then(|file| file.document.as_ref());
    let Some(options) = document.and_then(|document| document.at(path)) else { return Vec::new() };
    let forbids = |name: &str| forbidden.contains(&name);
    let reserved = |span, name: &str| hit(span, format!("{name} is not allowed"), name, "").with("is_forbidden", true);
    let mut hits = Vec::new();
    match &options.value {
        Value::Sequence(items) => {
            for item in items {
                match &item.value {
                    Value::String(name) if forbids(name) => hits.push(reserved(item.span, name)),
                    Value::String(_) => {}
                    Value::Mapping(mapping) => hits.extend(of_item(subject, mapping, forbids, reserved)),
                    _ => {
                        let problem = format!("{} is neither a string nor a mapping", shown(item));
                        hits.push(hit(place::head(subject.scene, item), problem, "option", &shown(item)));
                    }
                }
            }
        }
        Value::Mapping(mapping) => {
            for entry in mapping.effective() {
                let name = python::str(&entry.key.value);
                if forbids(&name) && python::truthy(&entry.value.value) {
                    hits.push(reserved(entry.key.span, &name));
                } else if python::truthy(&entry.value.value) {
                    hits.extend(no_text(entry, &name));
                }
            }
        }
        _ => {}
    }
    hits
}

fn of_item(
    subject: &Subject<'_>,
    mapping: &Mapping,
    forbids: impl Fn(&str) -> bool,
    reserved: impl Fn(Span, &str) -> Hit,
) -> Option<Hit> {
    let entries: Vec<&Entry> = mapping.effective().collect();
    match entries.as_slice() {
        [entry] => {
            let name = python::str(&entry.key.value);
            if entry.value.as_str().is_some() && forbids(&name) {
                return Some(reserved(entry.key.span, &name));
            }
            no_text(entry, &name)
        }
        [_, second, ..] => {
            let name = python::str(&second.key.value);
            let span = place::head(subject.scene, &second.key);
            Some(hit(span, format!("{name} is in the item of another option"), &name, &shown(&second.value)))
        }
        [] => None,
    }
}

/// The finding that the value of an option is not a string.
fn no_text(entry: &Entry, name: &str) -> Option<Hit> {
    let value = |node: &Node| hit(node.span, format!("the value of {name} is not a string"), name, &shown(node));
    match &entry.value.value {
        Value::String(_) | Value::Secret(_) => None,
        Value::Null => Some(hit(entry.key.span, format!("{name} has no value"), name, "")),
        _ => Some(value(&entry.value)),
    }
}

fn hit(span: Span, problem: String, name: &str, value: &str) -> Hit {
    let hit = Hit::at(span, "").with("problem", problem).with("name", name).with("value", value);
    hit.with("is_forbidden", false)
}
