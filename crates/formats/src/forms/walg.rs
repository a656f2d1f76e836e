//! The output of `wal-g backup-list --json`, with or without `--detail`.

use patrolint_model::probe::Probe;
use patrolint_model::syntax::tree::Node;

use crate::backups::{Backup, Catalog, facts, integer, timeline_of_segment};
use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "the output of wal-g backup-list",
    shape: Shape::Json,
    example: (
        "backups.json",
        r#"[{"backup_name":"base_000000010000000000000002","time":"2026-01-01T00:00:00Z","wal_file_name":""}]"#,
    ),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let items = text.document()?.as_sequence()?;
    // Only the file's name can identify an empty list.
    if items.is_empty() && !["wal-g", "walg"].iter().any(|name| text.file.name.contains(name)) {
        return None;
    }
    let backups = items.iter().map(backup).collect::<Option<Vec<_>>>()?;
    let newest = items.iter().zip(&backups).max_by_key(|(_, backup)| backup.finished_at);
    let identifier = newest.and_then(|(item, _)| integer(item.get("system_identifier")?));
    let major = newest.and_then(|(item, _)| (integer(item.get("pg_version")?)? / 10_000).try_into().ok());
    let catalog =
        Catalog { system_ids: identifier.iter().map(u64::to_string).collect(), major, ..Catalog::of(backups) };
    Some(Ok(Content::Probes(vec![Probe::of_tool("walg", facts(&[catalog]))])))
}

fn backup(item: &Node) -> Option<Backup> {
    let seconds = |name: &str| {
        let time: jiff::Timestamp = item.get(name)?.as_str()?.parse().ok()?;
        u64::try_from(time.as_second()).ok()
    };
    let name = item.get("backup_name")?.as_str()?;
    Some(Backup {
        name: name.to_owned(),
        // `time` is when the file was last changed, which a copy or `backup-mark` renews.
        finished_at: seconds("finish_time").or_else(|| seconds("time"))?,
        timeline: timeline_of_segment(item.get("wal_file_name")?),
        first_segment: item.get("wal_file_name").and_then(Node::as_str).map(str::to_owned),
        start_lsn: item.get("start_lsn").and_then(integer),
        stop_lsn: item.get("finish_lsn").and_then(integer),
        // The size of a delta is only that of its changes.
        bytes: item.get("uncompressed_size").and_then(integer).filter(|_| !name.contains("_D_")),
        ..Backup::default()
    })
}
