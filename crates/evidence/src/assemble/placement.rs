//! Which cluster a file belongs to, by its folder and by the names in it.

use std::collections::BTreeSet;

use patrolint_formats::path::directory;

use crate::assemble::{Assembly, ClusterId};
use crate::snapshot::{ClusterSnapshot, Dcs};

impl Assembly {
    /// The clusters that the files in the nearest directory speak of.
    pub(super) fn nearest(&self, name: &str) -> Vec<usize> {
        for above in above(name) {
            // All places that start with `above/` lie between it and `above0`, for `0` is next to `/`.
            let here = (above.to_owned(), 0)..=(above.to_owned(), usize::MAX);
            let below = (format!("{above}/"), 0)..(format!("{above}0"), 0);
            let found: BTreeSet<usize> =
                self.places.range(here).chain(self.places.range(below)).map(|(_, cluster)| *cluster).collect();
            if !found.is_empty() {
                return found.into_iter().collect();
            }
        }
        (0..self.snapshot.clusters.len()).collect()
    }

    /// The clusters of a scope, those of the nearest directory if there are any.
    pub(super) fn of_scope(&self, scope: &str, name: &str) -> Vec<usize> {
        let all = self.scopes.get(scope).map(Vec::as_slice).unwrap_or_default();
        if all.len() < 2 {
            return all.to_vec();
        }
        let nearest = self.nearest(name);
        let near: Vec<usize> = all.iter().copied().filter(|index| nearest.binary_search(index).is_ok()).collect();
        if near.is_empty() { all.to_vec() } else { near }
    }

    /// The scope of the capture that a file is a part of, so many levels below its folder.
    pub(super) fn scope_of_capture(&self, file: &str, depth: usize) -> Option<&str> {
        let folder = (0..depth).fold(file, |path, _| directory(path));
        let mut own = self.captures.iter().filter(|(name, _)| directory(name) == folder);
        own.next().map(|(_, capture)| capture.scope.as_str())
    }

    /// An answer in a capture belongs to the address that was asked, even if a member of another cluster gave it.
    pub(super) fn keep_answers_in_their_captures(&mut self) {
        let mut members = std::mem::take(&mut self.members);
        for (file, answer) in members.iter_mut().filter(|(file, _)| directory(directory(file)).ends_with("rest")) {
            answer.scope = self.scope_of_capture(file, 3).map(str::to_owned).or(answer.scope.take());
        }
        self.members = members;
    }

    /// The one of several clusters (of Citus, for example) that has a member of this name.
    pub(super) fn with_member(&self, clusters: &[usize], member: &str) -> Option<usize> {
        let has_member = |index: &&usize| {
            let cluster = &self.snapshot.clusters[**index];
            let views = self.views.iter().map(|(_, view)| view).filter(|view| view.group.is_some());
            let mut views =
                views.filter(|view| view.group == cluster.group && view.scope.as_ref() == Some(&cluster.scope));
            cluster.rest.contains_key(member)
                || has_key(cluster, &format!("members/{member}"))
                || views.any(|view| view.member_names().any(|name| name == member))
        };
        match clusters {
            [only] => Some(*only),
            _ => match clusters.iter().filter(has_member).collect::<Vec<_>>().as_slice() {
                [only] => Some(**only),
                _ => None,
            },
        }
    }

    pub(super) fn add_cluster(&mut self, (namespace, scope, group): ClusterId, dcs: Option<Dcs>) -> usize {
        let index = self.snapshot.clusters.len();
        self.scopes.entry(scope.clone()).or_default().push(index);
        self.snapshot.clusters.push(ClusterSnapshot { namespace, scope, group, dcs, ..ClusterSnapshot::default() });
        index
    }

    pub(super) fn place(&mut self, name: &str, cluster: usize) {
        self.places.insert((directory(name).to_owned(), cluster));
    }
}

pub(super) fn is_id(cluster: &ClusterSnapshot, (namespace, scope, group): &ClusterId) -> bool {
    cluster.namespace == *namespace && cluster.scope == *scope && cluster.group == *group
}

pub(super) fn has_key(cluster: &ClusterSnapshot, key: &str) -> bool {
    cluster.dcs.as_ref().is_some_and(|dcs| dcs.keys.contains_key(key))
}

/// The directories above a path, the nearest one first, without the root.
pub(super) fn above(path: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(directory(path)), |above| Some(directory(above))).take_while(|above| !above.is_empty())
}
