//! One finding for a mistake that several files or hosts share, in the formats for programs.
//!
//! This happens after suppressions and baselines are applied, so these still match each place by itself. Findings on the state
//! of a running member stay separate, because each member needs its own action.

use std::collections::{HashMap, HashSet};

use patrolint_model::problem::Problem;
use patrolint_model::syntax::edit::Fix;
use patrolint_model::syntax::tree::Span;

use crate::check::Report;
use crate::check::grouping::{FindingGroup, grouped};
use crate::check::list::is_file;

/// The findings of a report, with one for each mistake.
#[derive(Clone, Debug)]
pub struct MergedFindings {
    /// One finding for each mistake.
    pub findings: Vec<Problem>,
    /// By the position in `findings` of those that stand for several.
    pub repetitions: HashMap<usize, Repetition>,
}

/// What a merged finding was made of.
#[derive(Clone, Debug)]
pub struct Repetition {
    /// The message at the first place. Services that track findings know it by this one.
    pub first_message: String,
    /// Where else the mistake is.
    pub other_places: Vec<Span>,
}

impl MergedFindings {
    /// `None` if no mistake is repeated.
    pub(super) fn of(report: &Report<'_>) -> Option<Self> {
        let is_in_configuration = |problem: &&Problem| {
            (problem.is_in_file || problem.cluster.is_none())
                && problem.span().is_some_and(|span| is_file(&report.snapshot.sources.get(span.source).name))
        };
        let candidates: Vec<&Problem> = report.findings.iter().filter(is_in_configuration).collect();
        if candidates.len() < 2 {
            return None;
        }
        let mut groups = grouped(candidates, report.snapshot);
        groups.retain(|group| 1 < group.findings.len());
        if groups.is_empty() {
            return None;
        }
        let mut group_of: HashMap<*const Problem, &FindingGroup<'_>> = HashMap::new();
        for group in &groups {
            group_of.extend(group.findings.iter().map(|finding| (std::ptr::from_ref(*finding), group)));
        }
        let mut merged = Self { findings: Vec::new(), repetitions: HashMap::new() };
        for finding in &report.findings {
            match group_of.get(&std::ptr::from_ref(finding)) {
                None => merged.findings.push(finding.clone()),
                Some(group) if std::ptr::eq(group.first(), finding) => merged.add(group),
                Some(_) => {}
            }
        }
        Some(merged)
    }

    fn add(&mut self, group: &FindingGroup<'_>) {
        let first = group.first();
        let mut seen: HashSet<Span> = first.span().into_iter().collect();
        let other_places = group.findings.iter().filter_map(|it| it.span()).filter(|it| seen.insert(*it)).collect();
        self.repetitions.insert(self.findings.len(), Repetition { first_message: first.message.clone(), other_places });
        let mut seen = HashSet::new();
        let labels = group.findings.iter().flat_map(|it| &it.labels).filter(|label| seen.insert(label.span));
        self.findings.push(Problem { labels: labels.cloned().collect(), fix: joint_fix(group), ..group.as_one() });
    }
}

/// The fixes of all places as one. Hosts that share a template share its fix, too.
fn joint_fix(group: &FindingGroup<'_>) -> Option<Fix> {
    let mut joint: Option<Fix> = None;
    let mut edited = HashSet::new();
    for fix in group.findings.iter().filter_map(|finding| finding.fix.as_ref()) {
        if fix.edits.iter().any(|edit| edited.contains(&edit.span)) {
            continue;
        }
        edited.extend(fix.edits.iter().map(|edit| edit.span));
        let joint = joint.get_or_insert_with(|| Fix { edits: Vec::new(), is_safe: true });
        joint.edits.extend(fix.edits.iter().cloned());
        joint.is_safe &= fix.is_safe;
    }
    joint
}
