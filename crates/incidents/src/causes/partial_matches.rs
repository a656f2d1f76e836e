//! Finds the likely cause of a symptom in an error that no page has taken, as when a grep has removed the lines that a page asks for.

use std::collections::{BTreeMap, BTreeSet};

use crate::causes::observations::{Observations, Period};
use crate::causes::occurrence::Occurrence;
use crate::causes::page::{CausePage, FrontMatter};
use crate::causes::pages::CausePages;

/// Each page that fits in part, with its lines. It has to be the only one that explains a symptom and has an untaken error beside it.
pub(super) fn find<'p>(
    pages: &'p CausePages,
    found: &[Occurrence<'p>],
    observations: &Observations,
) -> Vec<(&'p CausePage, BTreeSet<usize>)> {
    let taken = BTreeSet::from_iter(found.iter().flat_map(|it| &it.observations));
    let mut periods_of_causes = BTreeMap::<&str, Vec<Period>>::new();
    for cause in found.iter().filter(|it| !it.front.symptom) {
        for effect in &cause.front.explains {
            periods_of_causes.entry(&effect.effect).or_default().push(cause.subject.period);
        }
    }
    let has_cause = |symptom: &Occurrence<'_>| {
        let is_near = |it: &Period| {
            it.distance(symptom.subject.period).is_none_or(|it| it <= observations.history.timing.lookback())
        };
        periods_of_causes.get(symptom.front.slug.as_str()).is_some_and(|all| all.iter().any(is_near))
    };
    let mut matches = BTreeMap::<&str, (&CausePage, BTreeSet<usize>)>::new();
    for symptom in found.iter().filter(|it| it.front.symptom && it.is_failure() && !has_cause(it)) {
        let lines_of = |page: &'p CausePage| {
            let lines = errors_beside(symptom, &page.front, observations).filter(|index| !taken.contains(index));
            Some((page, BTreeSet::from_iter(lines))).filter(|(_, lines)| !lines.is_empty())
        };
        let explains = |page: &&CausePage| {
            let front = &page.front;
            !front.symptom && !front.fallback && front.explains.iter().any(|it| it.effect == symptom.front.slug)
        };
        if let [(page, lines)] = &Vec::from_iter(pages.all().filter(explains).filter_map(lines_of))[..] {
            matches.entry(&page.front.code).or_insert((page, BTreeSet::new())).1.extend(lines);
        }
    }
    matches.into_values().collect()
}

/// The errors that the symptom's member has logged during it, and that the page names. `*` and the like name no error.
fn errors_beside<'a>(
    symptom: &'a Occurrence<'_>,
    page: &'a FrontMatter,
    observations: &'a Observations,
) -> impl Iterator<Item = usize> + 'a {
    let named = page.event.iter().filter(|id| id.contains('.') && !id.ends_with('*'));
    let near = named.flat_map(|id| observations.around(id, symptom.subject.period.first));
    near.filter_map(|(index, error)| {
        let is_beside =
            error.writer() == symptom.event.writer() && Period::of(error).distance(symptom.subject.period) == Some(0);
        (error.is_error() && is_beside).then_some(index)
    })
}
