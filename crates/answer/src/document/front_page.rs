//! The first page of a report, before it is laid out.

use crate::document::{Cell, Document};
use crate::verdict::Assessment;

/// What someone reads who reads nothing else.
#[derive(Clone, Debug)]
pub struct FrontPage {
    /// The cluster.
    pub title: String,
    /// The time that the input speaks of.
    pub time: String,
    /// The one verdict of the report.
    pub assessment: Assessment,
    /// The verdict as a sentence.
    pub verdict: String,
    /// The main reason for the verdict.
    pub reason: String,
    /// Which layers were checked.
    pub coverage: String,
    /// Failover, switchover, data loss and downtime.
    pub tiles: Vec<SummaryTile>,
    /// What a switchover rests on, each with its standing.
    pub claims: Vec<(Cell, String)>,
    /// The most urgent first.
    pub actions: Vec<ActionItem>,
    /// What to say below the actions, or in their place.
    pub after_actions: String,
    /// Each member comes after the one that it replicates from.
    pub members: Vec<MemberCard>,
    /// The sentence on the total downtime; empty if the input shows none.
    pub downtime: String,
    /// The whole period of the logs. Its markers are the incidents.
    pub period: Option<Lanes>,
    /// In order of time.
    pub incidents: Vec<IncidentCard>,
    /// If there are too many incidents for a card each, a sentence on each kind.
    pub kinds: Vec<String>,
}

/// The short answer to one question.
#[derive(Clone, Debug)]
pub struct SummaryTile {
    /// The question, in a word or two.
    pub title: &'static str,
    /// The answer, in a word or two.
    pub value: Cell,
    /// The answer in sentences.
    pub detail: String,
    /// The title of the chapter with the evidence.
    pub chapter: &'static str,
}

/// A problem, and what to do about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActionItem {
    /// How urgent it is.
    pub label: Cell,
    /// What is wrong.
    pub problem: String,
    /// Sentences, each with the command that belongs to it.
    pub steps: Vec<(String, Option<String>)>,
    /// The number of the incident that it is about.
    pub incident: Option<usize>,
    /// The title of the chapter with the evidence.
    pub chapter: &'static str,
}

/// A member in the topology.
#[derive(Clone, Debug)]
pub struct MemberCard {
    /// The index of the member that it is meant to replicate from.
    pub upstream: Option<usize>,
    /// Its name.
    pub name: String,
    /// Its role, state and lag.
    pub state: Cell,
    /// Its host and versions.
    pub facts: String,
    /// What findings say about it.
    pub problem: Option<String>,
}

/// An incident with all that is known of it.
#[derive(Clone, Debug)]
pub struct IncidentCard {
    /// Its place among all incidents in order of time, from 1.
    pub number: usize,
    /// Whether its details are unfolded.
    pub is_open: bool,
    /// How it ended, in a word.
    pub outcome: Cell,
    /// What happened.
    pub title: String,
    /// When it happened, what it cost and why, each with its title.
    pub facts: Vec<(&'static str, String)>,
    /// The time around it. Its markers are the links of the chain.
    pub picture: Option<Lanes>,
    /// The root cause, and then its effects: a caption and a sentence for each.
    pub chain: Vec<(String, String)>,
    /// Sentences on what to do, each with its command.
    pub steps: Vec<(String, Option<String>)>,
    /// The lines that show it.
    pub evidence: Vec<String>,
}

/// What the cluster did in some time.
#[derive(Clone, Debug)]
pub struct Lanes {
    /// The writes, the members and the DCS.
    pub lanes: Vec<Lane>,
    /// The times at the start, in the middle and at the end.
    pub axis: Vec<String>,
    /// A sentence on their time zone.
    pub zone: String,
}

/// The states of one thing. Positions are percentages of the time that is shown.
#[derive(Clone, Debug)]
pub struct Lane {
    /// What it is about.
    pub name: String,
    /// The start and the end of each state.
    pub periods: Vec<(f64, f64, Cell)>,
    /// Numbers, each at its position.
    pub markers: Vec<(f64, usize)>,
}

impl FrontPage {
    /// The same for text and Markdown. The pictures are left out, because the chapters state their facts.
    pub(super) fn without_pictures(&self) -> Document<'static> {
        let mut out = Document::default();
        out.verdict(self.assessment.cell(), format!("{} {}", self.verdict, self.reason).trim_end());
        out.paragraph(2, 2, format!("{} {}", self.time, self.downtime).trim_end());
        out.gap();
        for tile in &self.tiles {
            out.field(tile.title, [tile.value.clone(), Cell::new(format!(". {}", tile.detail))]);
        }
        out.claims(&self.claims);
        for action in &self.actions {
            out.gap();
            out.field(action.label.text(), &action.problem);
            for (index, (text, command)) in action.steps.iter().enumerate() {
                out.field(if index == 0 { "What to do" } else { "" }, text);
                command.iter().for_each(|command| out.command("", command));
            }
        }
        if !self.after_actions.is_empty() {
            out.gap();
            out.paragraph(2, 2, &self.after_actions);
        }
        out
    }
}
