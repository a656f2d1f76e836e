//! Tells clusters apart whose members have the same names. Each has a folder, and a member cannot have written two different logs at once.

use std::collections::{BTreeMap, BTreeSet};

use crate::logs::source::{OwnLog, Source};

/// A folder with the logs of several members.
struct Folder<'s> {
    path: &'s str,
    sources: Vec<&'s Source>,
}

impl Folder<'_> {
    /// The logs of each member that is in both folders.
    fn pairs<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = (&'a OwnLog, &'a OwnLog)> {
        let logs = |folder: &'a Self| folder.sources.iter().map(|it| &it.own_log).filter(|it| it.member.is_some());
        logs(self).flat_map(move |one| logs(other).filter(|it| it.member == one.member).map(move |it| (one, it)))
    }

    /// One line with the same time can be chance.
    fn is_copy_of(&self, other: &Self) -> bool {
        1 < self.pairs(other).map(|(one, other)| one.shared_lines(other)).sum::<usize>()
    }

    fn contradicts(&self, other: &Self) -> bool {
        self.pairs(other).any(|(one, other)| one.overlaps(other)) && !self.is_copy_of(other)
    }

    /// Whether they can be two clusters, even if they do not contradict each other.
    fn may_differ_from(&self, other: &Self) -> bool {
        self.pairs(other).next().is_some() && !self.is_copy_of(other)
    }
}

/// The logs of one set of names, by cluster.
#[derive(Default)]
pub(super) struct Namesakes<'s> {
    pub clusters: Vec<Vec<&'s Source>>,
    /// The sources that lie in no cluster's folder.
    pub others: Vec<&'s Source>,
    /// The folders that are taken for one cluster without proof.
    pub joined: Vec<String>,
}

/// Two hosts with one member's name are a fault of one cluster, so only a folder with several members can be a cluster of its own.
pub(super) fn separate(sources: Vec<&Source>) -> Namesakes<'_> {
    let mut clusters: Vec<Vec<Folder<'_>>> = Vec::new();
    for folder in folders(&sources) {
        match clusters.iter_mut().find(|cluster| !cluster.iter().any(|it| it.contradicts(&folder))) {
            Some(cluster) => cluster.push(folder),
            None => clusters.push(vec![folder]),
        }
    }
    let mut found = Namesakes::default();
    for cluster in &clusters {
        let is_doubtful = |one: &&Folder<'_>| cluster.iter().any(|it| it.path != one.path && it.may_differ_from(one));
        found.joined.extend(cluster.iter().filter(is_doubtful).map(|it| it.path.to_owned()));
    }
    if clusters.len() < 2 {
        return Namesakes { clusters: vec![sources], ..found };
    }
    let is_placed = |source: &Source| clusters.iter().flatten().any(|it| source.path.starts_with(it.path));
    found.others.extend(sources.into_iter().filter(|it| !is_placed(it)));
    found.clusters.extend(clusters.into_iter().map(|it| it.into_iter().flat_map(|it| it.sources).collect()));
    found
}

/// The folders at which the paths of the members' logs part, if they have several members.
fn folders<'s>(sources: &[&'s Source]) -> Vec<Folder<'s>> {
    /// Each folder is compared with all others.
    const MAX_FOLDERS: usize = 20;
    let paths = sources.iter().filter(|it| it.own_log.member.is_some()).map(|it| it.path.as_str());
    let common = common_folder(paths);
    let mut by_path = BTreeMap::<&str, Vec<&Source>>::new();
    for &source in sources {
        if let Some(length) = source.path.strip_prefix(common).and_then(|rest| rest.find('/')) {
            by_path.entry(&source.path[..=common.len() + length]).or_default().push(source);
        }
    }
    by_path.retain(|_, sources| 1 < BTreeSet::from_iter(sources.iter().flat_map(|it| &it.own_log.member)).len());
    by_path.into_iter().take(MAX_FOLDERS).map(|(path, sources)| Folder { path, sources }).collect()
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
