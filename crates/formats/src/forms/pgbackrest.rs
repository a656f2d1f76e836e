//! The output of `pgbackrest info --output=json`.
//!
//! Source: pgBackRest 2.45, src/command/info/info.c.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_model::probe::Probe;
use patrolint_model::syntax::tree::Node;

use crate::backups::{Archive, Backup, Catalog, facts, integer, timeline_of_segment};
use crate::dump::is_true;
use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::psql::lsn;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "the output of pgbackrest info",
    shape: Shape::Json,
    example: ("info.json", r#"[{"name":"demo","backup":[],"db":[],"status":{"code":1}}]"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let mut catalogs = catalogs(text.document()?)?;
    if catalogs.is_empty() {
        // A repository without stanzas is an empty list, which only the file's name can identify.
        catalogs.push(text.file.name.contains("backrest").then(Catalog::default)?);
    }
    Some(Ok(Content::Probes(vec![Probe::of_tool("pgbackrest", facts(&catalogs))])))
}

/// The stanzas in that output.
pub fn catalogs(document: &Node) -> Option<Vec<Catalog>> {
    document.as_sequence()?.iter().map(catalog).collect()
}

/// Whether a text is what `pgbackrest info` prints for people. That lacks the system identifier.
pub(super) fn is_plain_info(text: &str) -> bool {
    let second_line = text.trim_start().strip_prefix("stanza: ").and_then(|rest| rest.lines().nth(1));
    second_line.is_some_and(|line| line.starts_with("    status: "))
}

fn catalog(stanza: &Node) -> Option<Catalog> {
    let name = stanza.get("name")?.as_str()?;
    let code = integer(stanza.at(&["status", "code"])?)?;
    // After stanza-upgrade a repository lists several databases. The last one is the cluster as it is now.
    let mut current = BTreeMap::new();
    for database in stanza.get("db")?.as_sequence()? {
        let (repository, id) = key_of(database)?;
        let identifier = integer(database.get("system-id")?)?;
        let known = current.entry(repository).or_insert((id, identifier));
        *known = (id, identifier).max(*known);
    }
    let is_current = |item: &&Node| {
        let key = item.get("database").and_then(key_of);
        key.is_some_and(|(repository, id)| current.get(&repository).is_some_and(|(last, _)| *last == id))
    };
    let list = |name: &str| stanza.get(name).and_then(Node::as_sequence).unwrap_or_default();
    let backups = stanza.get("backup")?.as_sequence()?.iter().filter(is_current).filter_map(backup).collect();
    let archived = list("archive").iter().filter(is_current).filter_map(|it| timeline_of_segment(it.get("max")?));
    let archives = Vec::from_iter(list("archive").iter().filter(is_current).filter_map(archive));
    let of_repositories = list("repo").iter().filter_map(|repository| {
        let fault = fault(integer(repository.at(&["status", "code"])?)?)?;
        Some(format!("repo{}: {fault}", integer(repository.get("key")?)?))
    });
    let mut faults: Vec<String> = of_repositories.collect();
    if faults.is_empty() {
        faults.extend(fault(code).map(str::to_owned));
    }
    let empty = list("repo").iter().filter(|it| it.at(&["status", "code"]).and_then(integer) == Some(2));
    Some(Catalog {
        name: Some(name.to_owned()),
        faults,
        empty_repositories: empty.filter_map(|it| integer(it.get("key")?)).collect(),
        is_running: is_true(stanza.at(&["status", "lock", "backup", "held"])),
        system_ids: current.values().map(|(_, identifier)| identifier.to_string()).collect::<BTreeSet<_>>(),
        archive_timeline: archived.max(),
        major: archives.first().and_then(|archive| archive.id.split(['-', '.']).next()?.parse().ok()),
        archives,
        earlier: earlier_catalogs(stanza, name, &current.values().map(|(_, identifier)| *identifier).collect()),
        ..Catalog::of(backups)
    })
}

/// A catalog for each database that has backups, and none of these system identifiers.
fn earlier_catalogs(stanza: &Node, name: &str, current: &BTreeSet<u64>) -> Vec<Catalog> {
    let list = |name: &str| stanza.get(name).and_then(Node::as_sequence).unwrap_or_default();
    let catalog = |database: &Node| {
        let identifier = integer(database.get("system-id")?).filter(|it| !current.contains(it))?;
        let is_own = |item: &&Node| item.get("database").and_then(key_of) == key_of(database);
        let backups = Vec::from_iter(list("backup").iter().filter(is_own).filter_map(backup));
        (!backups.is_empty()).then(|| Catalog {
            name: Some(name.to_owned()),
            system_ids: BTreeSet::from([identifier.to_string()]),
            archive_timeline: list("archive").iter().filter(is_own).find_map(|it| timeline_of_segment(it.get("max")?)),
            major: database.get("version").and_then(Node::as_str).and_then(|it| it.split('.').next()?.parse().ok()),
            archives: list("archive").iter().filter(is_own).filter_map(archive).collect(),
            ..Catalog::of(backups)
        })
    };
    list("db").iter().filter_map(catalog).collect()
}

/// The number of a database's repository, and its own number there.
fn key_of(database: &Node) -> Option<(u64, u64)> {
    Some((database.get("repo-key").and_then(integer).unwrap_or(1), integer(database.get("id")?)?))
}

fn archive(archive: &Node) -> Option<Archive> {
    let text = |name: &str| Some(archive.get(name)?.as_str()?.to_owned());
    let (repository, _) = key_of(archive.get("database")?)?;
    Some(Archive { repository, id: text("id")?, first: text("min"), last: text("max"), listing: None })
}

fn backup(backup: &Node) -> Option<Backup> {
    let position = |end: &str| lsn(backup.at(&["lsn", end])?.as_str()?)?.try_into().ok();
    Some(Backup {
        name: backup.get("label")?.as_str()?.to_owned(),
        finished_at: integer(backup.at(&["timestamp", "stop"])?)?,
        timeline: backup.at(&["archive", "stop"]).and_then(timeline_of_segment),
        has_errors: is_true(backup.get("error")),
        repository: backup.get("database").and_then(key_of).map(|(repository, _)| repository),
        first_segment: backup.at(&["archive", "start"]).and_then(Node::as_str).map(str::to_owned),
        start_lsn: position("start"),
        stop_lsn: position("stop"),
        bytes: backup.at(&["info", "size"]).and_then(integer),
    })
}

/// What a status means. pgBackRest's own message can quote a request to the storage, so it is not kept. A missing backup (2) shows
/// in the list of backups, and repositories that differ (4) each have a status of their own.
fn fault(code: u64) -> Option<&'static str> {
    match code {
        0 | 2 | 4 => None,
        1 => Some("the stanza does not exist"),
        3 => Some("the stanza's info files are missing"),
        5 => Some("the repositories hold different databases"),
        _ => Some("the repository cannot be read"),
    }
}
