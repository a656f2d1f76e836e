//! What a commit waits for now.

use std::collections::HashMap;

use patrolint_evidence::lag::Lag;
use patrolint_model::syntax::python::lower;

use crate::quorum::situation::{Mode, Situation};

/// The standbys that acknowledge commits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommitQuorum {
    /// How many of them a commit waits for; 0: for none.
    pub needed: i128,
    /// How many it waits for at least, whatever `synchronous_standby_names` holds by now.
    pub least: i128,
    /// Who they are.
    pub names: Vec<String>,
    /// `*`: any standby that replicates from the leader is accepted.
    pub any_standby: bool,
    /// Strict mode has no standby to name, and waits for one that does not exist.
    pub has_placeholder: bool,
    /// Differences between `/sync` and the leader's list of standbys.
    pub contradictions: Vec<Contradiction>,
}

/// Where `/sync`, the configuration and the leader's PostgreSQL disagree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Contradiction {
    /// `/sync` is still that of a former leader.
    FormerLeader {
        /// Whom `/sync` names.
        former: String,
        /// Who leads.
        leader: String,
    },
    /// `/sync` names it, and it is asynchronous.
    Asynchronous(String),
    /// It is synchronous, and `/sync` does not name it.
    NotInSync(String),
    /// Fewer voters than a commit waits for have reported the position in `/status`; these have reported less. If the quorum has shrunk
    /// since, they can lack commits that a former voter acknowledged: Patroni does not wait for them to catch up.
    Behind(Vec<String>),
    /// The quorum does not fit `synchronous_node_count`.
    Count {
        /// `quorum` of `/sync`.
        quorum: i128,
        /// The number of acknowledgements that fits it.
        fitting: i128,
        /// `synchronous_node_count`
        wanted: i128,
    },
}

/// What `/sync` requires, corrected by the leader's list of standbys.
pub fn commit_quorum(situation: &Situation<'_>) -> CommitQuorum {
    let sync = &situation.cluster.sync;
    let mut names: Vec<String> = sync.voters().map(str::to_owned).collect();
    let minimum = i128::from(situation.config.synchronous_mode_strict && situation.mode != Mode::Asynchronous);
    let uses_placeholder = situation.needs_eligible_standby(situation.behaviours);
    if !situation.is_active {
        return CommitQuorum {
            needed: minimum,
            least: minimum,
            names,
            any_standby: 0 < minimum && !uses_placeholder,
            has_placeholder: uses_placeholder,
            contradictions: Vec::new(),
        };
    }
    let mut contradictions = Vec::new();
    let mut needed = match situation.mode {
        // What Patroni maintains: quorum + acknowledgements = number of voters.
        Mode::Quorum => (names.len() as i128 - sync.quorum).max(0),
        Mode::Synchronous | Mode::Asynchronous => names.len() as i128,
    };
    if let Some(leader) = situation.leader.filter(|leader| !sync.leader_matches(leader)) {
        // Right after a failover `/sync` is still that of the former leader, whom the new one puts into
        // synchronous_standby_names with the other voters (Ha.process_sync_replication_prepromote, 4.1.5).
        let former = sync.leader().unwrap_or_default();
        contradictions.push(Contradiction::FormerLeader { former: former.to_owned(), leader: leader.to_owned() });
        let is_voter = sync.matches(leader);
        names.retain(|name| lower(name) != lower(leader));
        names.push(former.to_owned());
        match situation.mode {
            Mode::Quorum => needed += i128::from(!is_voter),
            Mode::Synchronous | Mode::Asynchronous => (needed, names) = (0, Vec::new()),
        }
    } else if situation.rows_are_seen {
        compare(situation, &mut names, &mut contradictions);
        if situation.mode == Mode::Synchronous {
            needed = names.len() as i128;
        }
    }
    let has_placeholder = names.is_empty() && uses_placeholder;
    let any_standby = names.is_empty() && 0 < minimum && !uses_placeholder;
    let needed = needed.max(minimum);
    let wanted = situation.config.synchronous_node_count.max(minimum);
    if situation.mode == Mode::Quorum && wanted < needed {
        contradictions.push(Contradiction::Count { quorum: sync.quorum, fitting: needed, wanted });
    }
    let least = if situation.mode == Mode::Quorum { needed.min(wanted.max(0)) } else { needed };
    // For example with synchronous_commit off, a commit is acknowledged before any standby has it.
    let least = if situation.world.can_lose_commits() { 0 } else { least };
    contradictions.extend(behind(situation, least).map(Contradiction::Behind));
    CommitQuorum { needed, least, names, any_standby, has_placeholder, contradictions }
}

impl CommitQuorum {
    /// See [`Contradiction::Behind`].
    pub fn behind(&self) -> &[String] {
        let found = self.contradictions.iter().find_map(|it| match it {
            Contradiction::Behind(names) => Some(names.as_slice()),
            _ => None,
        });
        found.unwrap_or_default()
    }
}

/// Source: patroni/quorum.py, `QuorumStateResolver.__remove_gone_nodes`, 4.1.5.
fn behind(situation: &Situation<'_>, needed: i128) -> Option<Vec<String>> {
    let cluster = situation.cluster;
    let is_behind = |name: &&str| {
        let node = situation.world.nodes.get(*name).filter(|node| !node.local.primary);
        // A lag that patronictl rounds to 0 does not show that the member is behind.
        let lag = |lsn: i128| Lag::of(cluster.last_lsn - lsn, situation.world.lag_rounding_bytes);
        node.is_some_and(|node| 0 < node.local.lsn && 0 < lag(node.local.lsn).least_bytes)
    };
    let (behind, others): (Vec<&str>, Vec<&str>) = cluster.sync.voters().partition(is_behind);
    let is_open = situation.mode == Mode::Quorum && !behind.is_empty() && (others.len() as i128) < needed;
    is_open.then(|| behind.into_iter().map(str::to_owned).collect())
}

/// Takes out whom the leader calls asynchronous, and adds whom it calls synchronous though `/sync` does not.
fn compare(situation: &Situation<'_>, names: &mut Vec<String>, contradictions: &mut Vec<Contradiction>) {
    // Of each name in lower case that is listed: from which place on it counts.
    let mut listed: HashMap<String, usize> = names.iter().map(|name| (lower(name).into_owned(), 0)).collect();
    for row in &situation.replication.rows {
        let (name, folded) = (&row.application_name, lower(&row.application_name));
        let is_listed = listed.contains_key(&*folded);
        match row.sync_state.as_str() {
            "async" if is_listed => {
                contradictions.push(Contradiction::Asynchronous(name.clone()));
                listed.remove(&*folded);
            }
            "sync" | "quorum" if !is_listed && situation.bit(name) != 0 && !listed.is_empty() => {
                contradictions.push(Contradiction::NotInSync(name.clone()));
                listed.insert(folded.into_owned(), names.len());
                names.push(name.clone());
            }
            _ => {}
        }
    }
    let counts = |(place, name): &(usize, String)| listed.get(&*lower(name)).is_some_and(|from| from <= place);
    *names = std::mem::take(names).into_iter().enumerate().filter(counts).map(|(_, name)| name).collect();
}
