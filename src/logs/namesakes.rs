//! Tells clusters apart whose members have the same names. A member cannot have written two different logs at once.

use std::collections::{BTreeMap, BTreeSet};

use crate::logs::source::Source;

/// Each log is compared with so many later ones of its member.
const MAX_COMPARED: usize = 8;

/// Each place is compared with all others.
const MAX_PLACES: usize = 64;

/// Two places that have logs of the same member. A place is a folder or a file, given as the start of its sources' labels.
/// If one lies inside the other, the outer one stands for the rest of its files.
type Places<'s> = [&'s str; 2];

/// What the logs in two places show about each other.
#[derive(Clone, Copy, Default)]
struct Comparison {
    shared_lines: usize,
    overlaps: bool,
    contradicts: bool,
    /// Whether one of the places is a folder with the logs of several members.
    has_cluster_folder: bool,
    are_folders: bool,
}

impl Comparison {
    /// One line with the same time can be chance.
    fn is_copy(self) -> bool {
        1 < self.shared_lines
    }

    /// Healthy loops at the same time are not enough for single logs, because a file and the journal can both have them.
    fn proves_two_clusters(self) -> bool {
        !self.is_copy() && (self.contradicts || self.overlaps && self.has_cluster_folder)
    }

    /// Files that follow each other in one folder are a rotated log.
    fn allows_two_clusters(self) -> bool {
        !self.is_copy() && (self.overlaps || self.has_cluster_folder || self.are_folders)
    }
}

/// The logs of one set of names, by cluster.
#[derive(Default)]
pub(super) struct Namesakes<'s> {
    pub clusters: Vec<Vec<&'s Source>>,
    /// The sources that lie in no cluster's place.
    pub others: Vec<&'s Source>,
    /// The places that are taken for one cluster without proof.
    pub joined: Vec<String>,
}

pub(super) fn separate(sources: Vec<&Source>) -> Namesakes<'_> {
    let comparisons = compare(&sources);
    let clusters = places_by_cluster(&comparisons);
    let cluster_of = |label: &str| {
        let places = clusters.iter().enumerate().flat_map(|(index, own)| own.iter().map(move |place| (index, place)));
        places.filter(|(_, place)| label.starts_with(**place)).max_by_key(|(_, place)| place.len()).map(|it| it.0)
    };
    let doubtful = comparisons
        .iter()
        .filter(|([one, other], it)| it.allows_two_clusters() && cluster_of(one) == cluster_of(other));
    let joined = BTreeSet::from_iter(doubtful.flat_map(|(places, _)| places.map(shown)));
    let mut found = Namesakes { joined: joined.into_iter().map(str::to_owned).collect(), ..Namesakes::default() };
    if clusters.len() < 2 {
        return Namesakes { clusters: vec![sources], ..found };
    }
    found.clusters = vec![Vec::new(); clusters.len()];
    for source in sources {
        cluster_of(&source.label).map_or(&mut found.others, |index| &mut found.clusters[index]).push(source);
    }
    found.clusters.retain(|cluster| !cluster.is_empty());
    found
}

fn shown(place: &str) -> &str {
    if place.is_empty() { "." } else { place.trim_end_matches('/') }
}

/// Compares the logs of each member, and adds up the results by the places in which they lie.
fn compare<'s>(sources: &[&'s Source]) -> BTreeMap<Places<'s>, Comparison> {
    let mut logs = Vec::from_iter(sources.iter().copied().filter(|it| it.own_log.member.is_some()));
    logs.sort_by_cached_key(|&it| (&it.own_log.member, it.own_log.start()));
    let cluster_folders = folders_with_several_members(&logs);
    let mut found = BTreeMap::<Places<'s>, Comparison>::new();
    for (index, &one) in logs.iter().enumerate() {
        let later = logs[index + 1..].iter().take(MAX_COMPARED);
        for &other in later.take_while(|it| it.own_log.member == one.own_log.member) {
            let common = common_folder([one, other].into_iter().map(|it| it.path.as_str()));
            let folders = [one, other].map(|it| folder_below(common, &it.path));
            let is_cluster = folders.map(|it| it.is_some_and(|folder| cluster_folders.contains(folder)));
            let has_cluster_folder = is_cluster.contains(&true);
            let mut places = [(one, 0), (other, 1)].map(|(log, side)| match folders[side] {
                _ if has_cluster_folder && !is_cluster[side] => common,
                Some(folder) => folder,
                None => log.label.as_str(),
            });
            places.sort_unstable();
            let sum = found.entry(places).or_default();
            (sum.has_cluster_folder, sum.are_folders) = (has_cluster_folder, !folders.contains(&None));
            if !sum.is_copy() {
                let (one, other) = (&one.own_log, &other.own_log);
                sum.shared_lines += one.shared_lines(other);
                sum.overlaps |= one.overlaps(other);
                sum.contradicts |= one.interrupts(other) || other.interrupts(one);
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

/// Gives each place to a cluster that does not contradict it: one that has a copy of it, or else the one with the most similar paths.
fn places_by_cluster<'s>(comparisons: &BTreeMap<Places<'s>, Comparison>) -> Vec<Vec<&'s str>> {
    let proofs = comparisons.iter().filter(|(_, it)| it.proves_two_clusters()).map(|(places, _)| *places);
    let mut proofs = Vec::from_iter(proofs.take(MAX_PLACES * MAX_COMPARED));
    // If `pg1/orders.log` and `pg1/billing.log` are of two clusters, so are the files with these names of pg2.
    let difference = |[one, other]: Places<'s>| &words(one) ^ &words(other);
    let differences = BTreeSet::from_iter(proofs.iter().copied().map(difference));
    let alike = comparisons.iter().filter(|(places, it)| {
        it.overlaps && !it.is_copy() && !it.proves_two_clusters() && differences.contains(&difference(**places))
    });
    proofs.extend(alike.map(|(places, _)| *places).take(MAX_PLACES));
    let proven = BTreeSet::from_iter(proofs.iter().flatten().copied());
    let related = comparisons.iter().filter(|(places, it)| {
        (it.is_copy() || it.allows_two_clusters()) && places.iter().any(|place| proven.contains(place))
    });
    let related = BTreeSet::from_iter(related.flat_map(|(places, _)| *places));
    let mut clusters: Vec<Vec<&str>> = Vec::new();
    for &place in proven.iter().chain(related.difference(&proven)).take(MAX_PLACES) {
        let is_apart = |other: &&str| proofs.iter().any(|it| parts(*it, [place, other]) || parts(*it, [other, place]));
        let likeness = |other: &&str| {
            let comparison = comparisons.get(&[place.min(other), place.max(other)]);
            (comparison.is_some_and(|it| it.is_copy()), words(place).intersection(&words(other)).count())
        };
        let possible = clusters.iter_mut().filter(|cluster| !cluster.iter().any(is_apart));
        match possible.max_by_key(|cluster| cluster.iter().map(likeness).max()) {
            Some(cluster) => cluster.push(place),
            None => clusters.push(vec![place]),
        }
    }
    clusters
}

/// Whether each of two paths lies in its place of a pair, and not in the other one.
fn parts([outer, inner]: Places<'_>, [one, other]: [&str; 2]) -> bool {
    one.starts_with(outer) && !one.starts_with(inner) && other.starts_with(inner)
}

fn words(path: &str) -> BTreeSet<&str> {
    path.split(|letter: char| !letter.is_alphanumeric()).collect()
}

/// The innermost folder that has all these files, with its slash.
pub(crate) fn common_folder<'p>(mut paths: impl Iterator<Item = &'p str>) -> &'p str {
    let folder = |path: &'p str| &path[..path.rfind('/').map_or(0, |at| at + 1)];
    let mut common = folder(paths.next().unwrap_or_default());
    for path in paths {
        while !path.starts_with(common) {
            common = folder(&common[..common.len() - 1]);
        }
    }
    common
}
