//! A cluster at a glance, on one screen; with every detail, each statement and where it stands.

use std::collections::BTreeMap;

use patrolint_evidence::overview::{Known, Overview, Topic};
use patrolint_model::time::format_time;

use crate::document::palette::Tone;
use crate::document::terminal::Detail;
use crate::document::{Block, Cell, Document, Role};
use crate::overview::{Report, command, gaps, name, topology};
use crate::phrase::listed;
use crate::quorum::words::lag;

/// Stands for what no input shows.
const GAP: &str = "?";

/// The clusters one after the other.
pub fn document(report: &Report, detail: Detail) -> Document<'static> {
    let mut out = Document::of_lines();
    out.titles = (2, 18);
    for (index, cluster) in report.0.iter().enumerate() {
        if 0 < index {
            out.gap();
        }
        write_cluster(cluster, detail, &mut out);
    }
    out
}

fn write_cluster(cluster: &Overview, detail: Detail, out: &mut Document<'_>) {
    let at = cluster.taken_at.map(|at| format!(", {}", format_time(at))).unwrap_or_default();
    out.line(Role::Heading, 0, Tone::Bold.of(format!("Cluster {}", cluster.scope)), None, at);
    out.push(Block::Picture(topology::picture(cluster)));
    out.gap();
    let rows: Vec<[Cell; 8]> = cluster.members.iter().map(|(member, facts)| row(cluster, member, facts)).collect();
    let heading = ["member", "role", "state", "TL", "lag", "Patroni", "PostgreSQL", "tags"];
    out.table(heading, rows);
    out.gap();
    for known in &cluster.facts {
        if known.topic == Topic::DcsServers && known.counts.is_none() {
            continue;
        }
        let value = match known.counts.as_ref().map(|it| it.value.as_str()) {
            None => Tone::Open.of(GAP),
            Some("no such key" | "no standby") if known.topic == Topic::Sync => Cell::new("none"),
            Some(value) => Cell::new(value),
        };
        out.field(title(known.topic), value);
    }
    for doubt in &cluster.doubts {
        out.field("Incomplete", doubt);
    }
    if detail != Detail::Brief {
        write_gaps(cluster, out);
    }
    if detail == Detail::Full { write_statements(cluster, out) } else { write_contradictions(cluster, out) }
}

fn row(cluster: &Overview, member: &str, facts: &[Known]) -> [Cell; 8] {
    let cell = |topic: Topic| {
        let known = facts.iter().find(|known| known.topic == topic);
        let is_leader = cluster.leader.as_deref() == Some(member);
        match known.and_then(|known| known.counts.as_ref()) {
            Some(counts) if topic == Topic::Tags && counts.value == "none" => Cell::new(""),
            Some(counts) if topic == Topic::Lag => Cell::new(lag(&counts.value)),
            Some(counts) => Cell::new(&counts.value),
            None if topic == Topic::Lag && is_leader => Cell::new("–"),
            None => Tone::Open.of(GAP),
        }
    };
    [
        Cell::new(member),
        cell(Topic::Role),
        cell(Topic::State),
        cell(Topic::Timeline),
        cell(Topic::Lag),
        cell(Topic::Patroni),
        cell(Topic::Postgresql),
        cell(Topic::Tags),
    ]
}

/// Each command with what it shows.
fn write_gaps(cluster: &Overview, out: &mut Document<'_>) {
    let mut by_command: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (member, topic) in gaps(cluster) {
        let topics = by_command.entry(command(cluster, member, topic)).or_default();
        let topic = match topic {
            Topic::Patroni => title(topic).to_owned(),
            Topic::Pause => "pause state".to_owned(),
            _ => title(topic).to_lowercase(),
        };
        if !topics.contains(&topic) {
            topics.push(topic);
        }
    }
    if !by_command.is_empty() {
        out.gap();
    }
    for (command, topics) in by_command {
        out.field("Missing (?)", format!("For the {}, add the output of:", listed(&topics)));
        out.command("", &command);
    }
}

/// All facts, with the name of the member that each is about.
fn all(cluster: &Overview) -> impl Iterator<Item = (&str, &Known)> {
    let of_members = cluster.members.iter().flat_map(|(name, facts)| facts.iter().map(move |it| (name.as_str(), it)));
    cluster.facts.iter().map(|known| ("", known)).chain(of_members)
}

fn subject(member: &str, topic: Topic) -> String {
    format!("{member} {}", name(topic)).trim().to_owned()
}

/// The statements that differ from the one that counts.
fn write_contradictions(cluster: &Overview, out: &mut Document<'_>) {
    // The role of a key is that of a process, and "running" is a state of PostgreSQL, not of its replication.
    let is_other = |known: &Known| !matches!(known.topic, Topic::Role | Topic::State) && known.is_contradicted();
    let contradicted: Vec<_> = all(cluster).filter(|(_, known)| is_other(known)).collect();
    if !contradicted.is_empty() {
        out.gap();
    }
    for (member, known) in contradicted {
        let text = format!("{}: {}. The first value is used.", subject(member, known.topic), voices(known));
        out.field("Sources differ", text);
    }
}

fn write_statements(cluster: &Overview, out: &mut Document<'_>) {
    out.gap();
    out.heading(0, "Sources (patrolint uses the first value in each row)");
    for (member, known) in all(cluster).filter(|(_, known)| known.counts.is_some()) {
        let title = format!("{:<23} ", subject(member, known.topic));
        out.line(Role::Field, 2, title, Some(26), voices(known));
    }
}

fn voices(known: &Known) -> String {
    let voices = known.counts.iter().chain(&known.others).map(|voice| match voice.place.as_str() {
        "" => voice.value.clone(),
        place => format!("{} ({place})", voice.value),
    });
    voices.collect::<Vec<_>>().join("; ")
}

fn title(topic: Topic) -> &'static str {
    match topic {
        Topic::Leader => "Leader",
        Topic::Role => "Role",
        Topic::State => "State",
        Topic::Timeline => "Timeline",
        Topic::Lag => "Lag",
        Topic::Patroni => "Patroni version",
        Topic::Postgresql => "PostgreSQL version",
        Topic::Tags => "Tags",
        Topic::SynchronousMode => "Synchronous mode",
        Topic::Sync => "Sync standbys",
        Topic::Pause => "Paused",
        Topic::Request => "Pending request",
        Topic::DcsServers => "DCS servers",
        Topic::Sites => "Sites",
    }
}
