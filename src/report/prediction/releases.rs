//! The same question for every release, as text and JSON; `schemas/predict-releases.schema.json` describes the latter.

use std::io::{self, Write};

use serde::Serialize;
use unicode_width::UnicodeWidthStr;

use crate::decision::prediction::Question;
use crate::decision::prediction::releases::{ReleaseChange, ReleaseGroup, across_releases};
use crate::evidence::ClusterSnapshot;
use crate::evidence::node::Given;
use crate::report::document::{Cell, Document, Role};
use crate::report::palette::Tone;
use crate::report::words::prediction::{outcome, ranges};

/// Version of the JSON form; it grows when a field changes its meaning or goes.
const SCHEMA_VERSION: u32 = 1;

/// What `patrolint predict --patroni-version all` reports.
#[derive(Clone, Debug)]
pub struct Report {
    /// `scope` of the cluster.
    pub scope: String,
    /// Releases that answer alike.
    pub groups: Vec<ReleaseGroup>,
    /// What changed between them.
    pub changes: Vec<ReleaseChange>,
}

impl Report {
    /// Answers `question` as if every node and patronictl were of each known release.
    pub(crate) fn of(cluster: &ClusterSnapshot, question: &Question, given: Given) -> Self {
        let (groups, changes) = across_releases(cluster, question, given);
        Self { scope: cluster.name().to_owned(), groups, changes }
    }

    /// Whether every release accepts.
    pub fn is_accepted(&self) -> bool {
        self.groups.iter().all(|group| group.evaluation.accepted)
    }
}

/// One row per group of releases that answer alike, then what changed between them.
pub fn document(Report { scope, groups, changes }: &Report) -> Document<'static> {
    let mut out = Document::of_lines();
    out.heading(0, &format!("Cluster {scope}, as if every node and patronictl were of one release"));
    out.gap();
    let width = groups.iter().map(|group| outcome(&group.outcome).width()).max().unwrap_or(0);
    for group in groups {
        let (outcome, tone) = (outcome(&group.outcome), if group.evaluation.accepted { Tone::Good } else { Tone::Bad });
        let lead = [tone.of(&outcome), Cell::new(" ".repeat(width + 3 - outcome.width()))];
        out.line(Role::Verdict, 2, lead, Some(width + 5), ranges(&group.releases));
    }
    if !changes.is_empty() {
        out.gap();
        out.heading(2, "The changes behind the different answers");
    }
    for change in changes {
        let lead = format!("{} → {}: ", change.before, change.after);
        if change.behaviours.is_empty() {
            out.line(Role::Field, 2, &lead, Some(6), "how the data is read");
        }
        for (index, row) in change.behaviours.iter().enumerate() {
            let pull = row.pull_request.map(|number| format!(" (PR {number})")).unwrap_or_default();
            let lead = if index == 0 { lead.clone() } else { " ".repeat(lead.width()) };
            let gained = if row.holds_in(change.after) { "" } else { "no longer: " };
            out.line(Role::Field, 2, lead, Some(6), format!("{}{pull}: {gained}{}", row.name, row.summary));
        }
    }
    out
}

/// Writes the same as one JSON object.
///
/// # Errors
///
/// The writer fails.
pub fn write_json(report: &Report, out: &mut impl Write) -> io::Result<()> {
    let Report { scope, groups, changes } = report;
    let document = ReleasesDocument {
        schema_version: SCHEMA_VERSION,
        cluster: scope,
        groups: groups.iter().map(group).collect(),
        changes: changes.iter().map(change).collect(),
    };
    serde_json::to_writer_pretty(&mut *out, &document)?;
    out.write_all(b"\n")
}

#[derive(Serialize)]
struct ReleasesDocument<'a> {
    schema_version: u32,
    cluster: &'a str,
    groups: Vec<GroupDocument<'a>>,
    changes: Vec<ChangeDocument>,
}

#[derive(Serialize)]
struct GroupDocument<'a> {
    releases: Vec<String>,
    verdict: &'static str,
    outcome: String,
    gate: Option<&'static str>,
    http_status: Option<u16>,
    winners: &'a [String],
}

#[derive(Serialize)]
struct ChangeDocument {
    before: String,
    after: String,
    behaviours: Vec<BehaviourDocument>,
}

#[derive(Serialize)]
struct BehaviourDocument {
    name: &'static str,
    summary: &'static str,
    source: &'static str,
    pull_request: Option<&'static str>,
    holds_after: bool,
}

fn group(group: &ReleaseGroup) -> GroupDocument<'_> {
    GroupDocument {
        releases: group.releases.iter().map(ToString::to_string).collect(),
        verdict: if group.evaluation.accepted { "accepted" } else { "refused" },
        outcome: outcome(&group.outcome),
        gate: group.evaluation.gate.map(|gate| gate.name()),
        http_status: group.evaluation.http_status,
        winners: &group.evaluation.winners,
    }
}

fn change(change: &ReleaseChange) -> ChangeDocument {
    let behaviours = change.behaviours.iter().map(|row| BehaviourDocument {
        name: row.name,
        summary: row.summary,
        source: row.source,
        pull_request: row.pull_request,
        holds_after: row.holds_in(change.after),
    });
    ChangeDocument {
        before: change.before.to_string(),
        after: change.after.to_string(),
        behaviours: behaviours.collect(),
    }
}
