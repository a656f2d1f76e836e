//! Orders the occurrences of an incident, and chooses its root causes.

use std::collections::{BTreeMap, BTreeSet};

use crate::causes::incidents::Maker;
use crate::causes::linking::Graph;
use crate::causes::occurrence::Occurrence;
use crate::diagnosis::Action;
use crate::diagnosis::chain::LinkStrength;

impl<'p> Maker<'_, 'p> {
    /// The root causes, and then all other occurrences in order of time. A symptom is a root only if no cause is found.
    pub(super) fn ordered(&self, nodes: &BTreeSet<usize>) -> Vec<(&Occurrence<'p>, LinkStrength)> {
        let Graph { occurrences, causes, .. } = self.graph;
        let strength = |node: usize| {
            causes[node].iter().filter(|(cause, _)| nodes.contains(cause)).map(|(_, strength)| *strength).min()
        };
        let mut chain: Vec<(&Occurrence<'p>, LinkStrength)> =
            nodes.iter().map(|node| (&occurrences[*node], strength(*node).unwrap_or(LinkStrength::Root))).collect();
        let is_cause = |it: &Occurrence<'_>| !it.front.symptom;
        // What was done on purpose is no cause if something else took the leader away. Why nobody took over is another question.
        let is_other_root = |(it, strength): &(&Occurrence<'_>, LinkStrength)| {
            *strength == LinkStrength::Root
                && is_cause(it)
                && !it.page.is_always_harmless()
                && !(it.front.incident == Some(Action::Failover) && it.is_ongoing())
        };
        if chain.iter().any(is_other_root) {
            chain.retain(|(it, _)| !it.page.is_always_harmless());
        }
        // A general reason is the cause only if no page knows more.
        let is_general = |it: &Occurrence<'_>| it.front.last_resort && it.front.incident.is_none();
        let first_general = chain.iter().find(|(it, _)| is_general(it)).map(|(it, _)| it.subject.observation);
        let kept = first_general.filter(|_| chain.iter().all(|(it, _)| !is_cause(it) || is_general(it)));
        chain.retain(|(it, _)| !is_general(it) || Some(it.subject.observation) == kept);
        let has_root = chain.iter().any(|(it, strength)| *strength == LinkStrength::Root && is_cause(it));
        let first_cause = chain.iter().position(|(it, _)| is_cause(it)).filter(|_| !has_root);
        first_cause.into_iter().for_each(|at| chain[at].1 = LinkStrength::Root);
        if has_root || first_cause.is_some() {
            chain
                .iter_mut()
                .filter(|(it, strength)| !is_cause(it) && *strength == LinkStrength::Root)
                .for_each(|link| link.1 = LinkStrength::Likely);
        }
        // A line that names its member says more than the same failure as the other side logs it.
        chain.sort_by_key(|(it, strength)| {
            (
                *strength != LinkStrength::Root,
                *strength == LinkStrength::Root && it.page.is_always_harmless(),
                *strength == LinkStrength::Root && (it.front.fallback || it.members.is_empty()),
            )
        });
        // A line without a member adds nothing to the same fact about a known one.
        let is_named_root = |(it, strength): &&(&Occurrence<'p>, LinkStrength)| {
            *strength == LinkStrength::Root && it.subject.member.is_some() && it.is_ongoing()
        };
        let named: BTreeSet<_> = chain.iter().filter(is_named_root).filter_map(|(it, _)| self.fact(it)).collect();
        chain.retain(|(it, strength)| {
            *strength != LinkStrength::Root
                || it.subject.member.is_some()
                || self.fact(it).is_none_or(|fact| !named.contains(&fact))
        });
        // Of equal links, one is kept: the one that goes on, in the place of the first.
        let (mut kept, mut places) = (Vec::new(), BTreeMap::new());
        for (occurrence, strength) in chain {
            let place = *places.entry((&occurrence.front.code, self.message(occurrence))).or_insert(kept.len());
            match kept.get_mut(place) {
                None => kept.push((occurrence, strength)),
                Some((first, _)) if occurrence.is_ongoing() && !first.is_ongoing() => *first = occurrence,
                Some(_) => {}
            }
        }
        kept
    }

    /// The roots of a chain, and those of the `nodes` that a path of causal links leads to from one of them.
    pub(super) fn effects_of_roots(
        &self,
        chain: &[(&Occurrence<'p>, LinkStrength)],
        nodes: &BTreeSet<usize>,
    ) -> BTreeSet<usize> {
        let mut effects: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for &node in nodes {
            self.graph.causes[node]
                .keys()
                .filter(|cause| self.graph.causal.contains(&(**cause, node)))
                .for_each(|cause| effects.entry(*cause).or_default().push(node));
        }
        let roots = chain.iter().filter(|(_, strength)| *strength == LinkStrength::Root);
        let (mut found, mut waiting) = (BTreeSet::new(), Vec::from_iter(roots.map(|(it, _)| it.node)));
        while let Some(node) = waiting.pop() {
            found.insert(node);
            waiting.extend(effects.remove(&node).unwrap_or_default());
        }
        found
    }
}
