//! The law that keeps acknowledged commits: who acknowledges one and who elects a leader have a member in common.

use std::collections::BTreeSet;

use patrolint_model::syntax::python::lower;

use crate::quorum::commits::CommitQuorum;
use crate::quorum::situation::{Mode, Situation};

/// Whether every set of nodes that can acknowledge a commit has a node in common with every set that can elect a leader,
/// the leader itself left out of both.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Overlap {
    /// There is no such law, and why.
    NotAsked(Lawless),
    /// It holds, because.
    Holds(Law),
    /// It does not: the two sets that have no node in common.
    Broken {
        /// These alone can acknowledge a commit; nobody: the leader needs no standby for it.
        acknowledging: Vec<String>,
        /// These alone can elect one of them.
        electing: Vec<String>,
    },
}

/// Why nothing has to overlap.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lawless {
    /// Clients commit in another cluster.
    StandbyCluster,
    /// Commits wait for no standby.
    Asynchronous,
    /// Synchronous mode is requested and not active yet.
    NotActive,
}

/// Why the sets overlap.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Law {
    /// There are too few voters for an election: only this leader of `/sync` can take the leader key.
    OnlyLeader(String),
    /// Every commit is on all of these, and only they can take over.
    All(Vec<String>),
    /// Too many of these acknowledge a commit, and too many elect, to be different ones.
    Numbers {
        /// Who can do either.
        names: Vec<String>,
        /// How many acknowledge a commit.
        acknowledging: i128,
        /// How many elect.
        electing: usize,
    },
}

/// Looks for two sets without a node in common.
pub fn overlap_of(situation: &Situation<'_>, commits: &CommitQuorum) -> Overlap {
    if situation.mode == Mode::Asynchronous {
        return Overlap::NotAsked(match situation.config.standby_cluster {
            true => Lawless::StandbyCluster,
            false => Lawless::Asynchronous,
        });
    }
    if !situation.is_active {
        return Overlap::NotAsked(Lawless::NotActive);
    }
    // The leader has every commit itself, so a set with it has the commit; the leader of /sync votes, too.
    let sync = &situation.cluster.sync;
    let is_leader = |name: &&str| situation.leader.is_some_and(|leader| lower(leader) == lower(name));
    let former = sync.leader().filter(|_| situation.leader.is_some_and(|leader| !sync.leader_matches(leader)));
    let voters: Vec<&str> = sync.voters().chain(former).filter(|name| !is_leader(name)).collect();
    let acknowledging: BTreeSet<_> = commits.names.iter().map(|name| lower(name)).collect();
    let quorum = match situation.mode {
        // The candidate is one of the voters that elect.
        Mode::Quorum => situation.cluster.sync.quorum.max(0),
        Mode::Synchronous | Mode::Asynchronous => 0,
    };
    let size = usize::try_from(quorum).unwrap_or(usize::MAX).saturating_add(1);
    if voters.len() < size {
        return Overlap::Holds(Law::OnlyLeader(sync.leader().unwrap_or_default().to_owned()));
    }
    let mut electing = voters.clone();
    electing.sort_by_key(|name| acknowledging.contains(&lower(name)));
    electing.truncate(size);
    let owned = |names: Vec<&str>| names.into_iter().map(str::to_owned).collect::<Vec<_>>();
    let [elects, votes] =
        [&electing, &voters].map(|names| names.iter().map(|name| lower(name)).collect::<BTreeSet<_>>());
    let electing = owned(electing);
    let others: Vec<String> = commits.names.iter().filter(|name| !elects.contains(&lower(name))).cloned().collect();
    let needed = usize::try_from(commits.least.max(0)).unwrap_or(usize::MAX);
    if needed <= others.len() {
        return Overlap::Broken { acknowledging: others.into_iter().take(needed).collect(), electing };
    }
    if situation.mode != Mode::Quorum {
        return Overlap::Holds(Law::All(owned(voters)));
    }
    let stranger = |name: &&str| !votes.contains(&lower(name));
    let names = voters.iter().copied().chain(commits.names.iter().map(String::as_str).filter(stranger)).collect();
    Overlap::Holds(Law::Numbers { names: owned(names), acknowledging: commits.least, electing: size })
}
