//! Many clusters: a line for each, and a summary whose size does not depend on their number.

pub mod line;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::Serialize;

use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::document::{Cell, Document};
use patrolint_answer::phrase::counted;

use crate::fleet::line::{Harm, Line, SCHEMA_VERSION, Topic};

/// So many clusters are named for each topic.
const EXAMPLES: usize = 3;

/// What was found in how many clusters of a fleet.
#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// The number of clusters by the worst in each.
    clusters: BTreeMap<Harm, usize>,
    topics: BTreeMap<Topic, (usize, Vec<String>)>,
}

impl Summary {
    /// Counts a cluster.
    pub fn add(&mut self, line: Line) {
        *self.clusters.entry(line.harm).or_default() += 1;
        for topic in line.topics {
            let (count, examples) = self.topics.entry(topic).or_default();
            *count += 1;
            examples.extend((*count <= EXAMPLES).then(|| line.name.clone()));
        }
    }

    /// How many clusters there are.
    pub fn count(&self) -> usize {
        self.clusters.values().sum()
    }

    /// The worst first, and of those the most common.
    fn ranked(&self) -> Vec<(&Topic, usize, &[String])> {
        let mut ranked: Vec<_> =
            self.topics.iter().map(|(topic, (count, names))| (topic, *count, names.as_slice())).collect();
        ranked.sort_by_key(|(topic, count, _)| (topic.harm, Reverse(*count)));
        ranked
    }

    pub(crate) fn document(&self, detail: Detail) -> Document<'static> {
        let mut out = Document::default();
        let tone = self.clusters.keys().next().map_or(Tone::Open, |worst| worst.tone());
        let counts: Vec<String> =
            self.clusters.iter().map(|(harm, count)| format!("{count} {}", harm.phrase())).collect();
        out.verdict(tone.of(counted(self.count(), "cluster").to_uppercase()), &counts.join(", "));
        if detail == Detail::Brief || self.topics.is_empty() {
            return out;
        }
        let rows = self.ranked().into_iter().map(|(Topic { harm, code, text }, count, examples)| {
            let shown = if detail == Detail::Full { examples } else { &examples[..1] };
            let what = Cell::new(format!("{code} {text}").trim());
            let severity = if *harm == Harm::Unknown { harm.phrase() } else { harm.name() };
            [harm.tone().of(severity), Cell::new(format!("{count:>8}")), what, Cell::new(shown.join(", "))]
        });
        out.gap();
        out.table(["severity", "clusters", "finding", "example"], rows);
        out.gap();
        out.paragraph(
            2,
            2,
            "For the details of one cluster, run the command on its path or with its --scope, without --fleet. To list every cluster, add --format jsonl.",
        );
        out
    }

    pub(crate) fn json(&self) -> SummaryDocument<'_> {
        let topics = self.ranked().into_iter().map(|(Topic { harm, code, text }, clusters, examples)| {
            let code = Some(code.as_str()).filter(|code| !code.is_empty());
            TopicDocument { harm: harm.name(), code, text, clusters, examples }
        });
        SummaryDocument {
            schema_version: SCHEMA_VERSION,
            clusters: self.count(),
            by_harm: self.clusters.iter().map(|(harm, count)| (harm.name(), *count)).collect(),
            topics: topics.collect(),
        }
    }
}

/// What was found in how many clusters.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(deny_unknown_fields))]
pub struct SummaryDocument<'a> {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    /// The number of clusters, and of entries that could not be read.
    clusters: usize,
    /// The same by the worst in each.
    by_harm: BTreeMap<&'static str, usize>,
    /// What was found: the worst first, and of that the most common.
    topics: Vec<TopicDocument<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(deny_unknown_fields))]
struct TopicDocument<'a> {
    #[cfg_attr(feature = "schemas", schemars(with = "Harm"))]
    harm: &'static str,
    /// Of a rule.
    code: Option<&'a str>,
    text: &'a str,
    clusters: usize,
    /// The first of these clusters.
    examples: &'a [String],
}
