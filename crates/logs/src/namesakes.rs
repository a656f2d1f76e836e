//! Tells clusters apart whose members have the same names. A member cannot have written two different logs at once.

use std::collections::{BTreeMap, BTreeSet};

use crate::source::Source;

/// Each log is compared with so many later ones of its member.
const MAX_COMPARED: usize = 8;

/// So many pairs of logs decide which cluster each belongs to.
const MAX_RIVALS: usize = 64;

/// What the logs of the same members in two places show about each other. A place is a folder or a file.
#[derive(Default)]
struct Comparison<'s> {
    shared_lines: usize,
    /// The pairs of logs that cover the same time.
    rivals: Vec<[&'s Source; 2]>,
    /// Healthy loops at the same time are no proof for single logs, because a file and the journal can both have them.
    proves_two_clusters: bool,
}

/// The logs of one set of names, by cluster.
pub(crate) struct Namesakes<'s> {
    pub clusters: Vec<Vec<&'s Source>>,
    /// The sources that have no namesake.
    pub others: Vec<&'s Source>,
    /// The places that are taken for one cluster without proof.
    pub joined: Vec<String>,
}

pub(crate) fn separate(mut sources: Vec<&Source>) -> Namesakes<'_> {
    let mut comparisons = compare(&sources);
    // One line with the same time can be chance. More show a copy.
    comparisons.retain(|_, it| it.shared_lines <= 1);
    if !comparisons.values().any(|it| it.proves_two_clusters) {
        // Files that follow each other in one folder are a rotated log.
        comparisons.retain(|places, it| !it.rivals.is_empty() || places.iter().all(|place| place.ends_with('/')));
        let joined = BTreeSet::from_iter(comparisons.keys().flatten().map(|it| it.trim_end_matches('/').to_owned()));
        return Namesakes { clusters: vec![sources], others: Vec::new(), joined: Vec::from_iter(joined) };
    }
    let rivals = Vec::from_iter(comparisons.into_values().flat_map(|it| it.rivals).take(MAX_RIVALS));
    let are_rivals = |one: &Source, other: &Source| {
        rivals.iter().any(|pair| [one, other].iter().all(|log| pair.iter().any(|it| it.label == log.label)))
    };
    let mut clusters: Vec<Vec<&Source>> = Vec::new();
    for log in rivals.iter().flatten() {
        let Some(log) = sources.extract_if(.., |it| it.label == log.label).next() else { continue };
        let distance = |other: &&Source| words(&log.label).symmetric_difference(&words(&other.label)).count();
        let possible = clusters.iter_mut().filter(|cluster| !cluster.iter().any(|other| are_rivals(log, other)));
        match possible.min_by_key(|cluster| cluster.iter().map(distance).min()) {
            Some(cluster) => cluster.push(log),
            None => clusters.push(vec![log]),
        }
    }
    clusters.sort_by_key(|cluster| cluster.iter().map(|it| &it.label).min());
    Namesakes { clusters, others: sources, joined: Vec::new() }
}

/// Compares the logs of each member, and adds up the results by the places in which they lie.
fn compare<'s>(sources: &[&'s Source]) -> BTreeMap<[&'s str; 2], Comparison<'s>> {
    let mut logs = Vec::from_iter(sources.iter().copied().filter(|it| it.own_log.member.is_some()));
    logs.sort_by_cached_key(|&it| (&it.own_log.member, it.own_log.start()));
    let cluster_folders = folders_with_several_members(&logs);
    let mut found = BTreeMap::<_, Comparison<'s>>::new();
    for (index, &one) in logs.iter().enumerate() {
        let later = logs[index + 1..].iter().take(MAX_COMPARED);
        for &other in later.take_while(|it| it.own_log.member == one.own_log.member) {
            let common = common_folder([one, other].into_iter().map(|it| it.path.as_str()));
            let mut places = [one, other].map(|it| folder_below(common, &it.path).unwrap_or(&it.path));
            places.sort_unstable();
            let (sum, own, others) = (found.entry(places).or_default(), &one.own_log, &other.own_log);
            sum.shared_lines += own.shared_lines(others);
            if own.overlaps(others) {
                sum.rivals.push([one, other]);
                sum.proves_two_clusters |= own.interrupts(others)
                    || others.interrupts(own)
                    || places.iter().any(|place| cluster_folders.contains(place));
            }
        }
    }
    found
}

fn folders_with_several_members<'s>(logs: &[&'s Source]) -> BTreeSet<&'s str> {
    let (mut first_members, mut found) = (BTreeMap::new(), BTreeSet::new());
    for log in logs {
        for folder in log.path.match_indices('/').map(|(at, _)| &log.path[..=at]) {
            if *first_members.entry(folder).or_insert(&log.own_log.member) != &log.own_log.member {
                found.insert(folder);
            }
        }
    }
    found
}

/// The folder directly below `common` in which a file lies.
fn folder_below<'p>(common: &str, path: &'p str) -> Option<&'p str> {
    Some(&path[..=common.len() + path[common.len()..].find('/')?])
}

fn words(path: &str) -> BTreeSet<&str> {
    path.split(|letter: char| !letter.is_alphanumeric()).collect()
}

/// The innermost folder that has all these files, with its slash.
pub fn common_folder<'p>(mut paths: impl Iterator<Item = &'p str>) -> &'p str {
    let folder = |path: &'p str| &path[..path.rfind('/').map_or(0, |at| at + 1)];
    let mut common = folder(paths.next().unwrap_or_default());
    for path in paths {
        while !path.starts_with(common) {
            common = folder(&common[..common.len() - 1]);
        }
    }
    common
}
