//! Tells the logs of several clusters apart. A log does not name its cluster, but the members of one name each other.

use std::collections::BTreeSet;

use smol_str::SmolStr;

use crate::namesakes;
use crate::source::Source;

/// Groups the sources by cluster. `known` are members of one cluster, whose group comes first.
///
/// It takes two members that name each other to prove a cluster, because a leader's own log can name nobody else.
/// Every other source goes to the clusters whose paths are most like its own. `joined` gets the folders that only their members' names join.
pub fn grouped<'s>(sources: &[&'s Source], known: &BTreeSet<&str>, joined: &mut Vec<String>) -> Vec<Vec<&'s Source>> {
    let mut clusters: Vec<BTreeSet<&str>> = Vec::from_iter((!known.is_empty()).then(|| known.clone()));
    for source in sources.iter().filter(|source| source.members.len() > 1) {
        let mut members: BTreeSet<&str> = source.members.iter().map(SmolStr::as_str).collect();
        let linked: Vec<_> = clusters.extract_if(.., |other| !other.is_disjoint(&members)).collect();
        for mut other in linked {
            if members.len() < other.len() {
                std::mem::swap(&mut members, &mut other);
            }
            members.extend(other);
        }
        clusters.push(members);
    }
    clusters.sort_by_key(|members| (members.is_disjoint(known), members.first().copied()));
    let (mut groups, mut others) = (vec![Vec::new(); clusters.len()], Vec::new());
    for &source in sources {
        match source.members.first().and_then(|name| clusters.iter().position(|it| it.contains(name.as_str()))) {
            Some(index) => groups[index].push(source),
            None => others.push(source),
        }
    }
    groups.retain(|group| !group.is_empty());
    // Logs in which nobody names another member can still contradict each other.
    let loners = namesakes::separate(others);
    joined.extend(loners.joined);
    let (mut others, mut of_loners) = (loners.others, loners.clusters);
    if of_loners.len() < 2 {
        others.extend(of_loners.drain(..).flatten());
    }
    for namesakes in std::mem::take(&mut groups).into_iter().map(namesakes::separate) {
        groups.extend(namesakes.clusters);
        others.extend(namesakes.others);
        joined.extend(namesakes.joined);
    }
    groups.extend(of_loners);
    if groups.len() < 2 {
        return vec![sources.to_vec()];
    }
    let anchors = groups.clone();
    for source in others {
        let shared =
            |other: &&Source| source.label.bytes().zip(other.label.bytes()).take_while(|(a, b)| a == b).count();
        let likeness = Vec::from_iter(anchors.iter().map(|group| group.iter().map(shared).max()));
        let best = likeness.iter().max();
        groups.iter_mut().zip(&likeness).filter(|(_, it)| Some(*it) == best).for_each(|(group, _)| group.push(source));
    }
    groups
}
