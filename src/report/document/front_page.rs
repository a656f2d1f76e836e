//! The first page of a report, before it is laid out.

use crate::assessment::Assessment;
use crate::report::document::{Cell, Document};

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
    /// The most important first.
    pub incidents: Vec<IncidentCard>,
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

/// An incident as a picture.
#[derive(Clone, Debug)]
pub struct IncidentCard {
    /// How it ended, in a word.
    pub outcome: Cell,
    /// What happened.
    pub title: String,
    /// When it happened, what it cost and why, each with its title.
    pub facts: Vec<(&'static str, String)>,
    /// One for each member; none if the input has no times.
    pub lanes: Vec<MemberLane>,
    /// The times at the start, in the middle and at the end of the lanes.
    pub axis: Vec<String>,
    /// The root cause, and then its effects: a caption and a sentence for each.
    pub chain: Vec<(String, String)>,
}

/// The roles of a member. Positions are percentages of the time that is shown.
#[derive(Clone, Debug)]
pub struct MemberLane {
    /// The member.
    pub name: String,
    /// The start and the end of each role.
    pub periods: Vec<(f64, f64, Cell)>,
    /// The numbers of the links of the chain, each at its position.
    pub markers: Vec<(f64, String)>,
}

impl FrontPage {
    /// The same for text and Markdown. The pictures are left out, because the chapters state their facts.
    pub(super) fn without_pictures(&self) -> Document<'static> {
        let mut out = Document::default();
        out.verdict(self.assessment.cell(), format!("{} {}", self.verdict, self.reason).trim_end());
        out.paragraph(2, 2, &self.time);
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
