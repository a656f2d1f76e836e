//! What the winner of a leader race does with `/sync` and `synchronous_standby_names` before it promotes.

use patrolint_model::behaviour::Behaviour;
use patrolint_model::cluster::SyncKey;

use crate::case_insensitive_set::CaseInsensitiveSet;
use crate::standby_names::{FIRST_WITH_MULTIPLE_SYNC, value_of};
use crate::view::View;

/// The state of synchronous replication in which a new leader is promoted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BeforePromotion {
    /// What it writes to `/sync`. In quorum mode that waits until after the promotion.
    pub key: Option<SyncKey>,
    /// What it then sets `synchronous_standby_names` to; `None`: nothing.
    pub standby_names: Option<String>,
}

impl BeforePromotion {
    /// What the node with this view sets; `None` without synchronous mode, where it removes `/sync`.
    ///
    /// Source: patroni/ha.py, `Ha.process_sync_replication_prepromote`, 4.0.0 to 5.0.0; `Ha.enforce_primary_role` before.
    pub fn of(view: &View<'_>, postgres_version: u32) -> Option<Self> {
        let (config, sync) = (view.config, &view.cluster.sync);
        let has_multiple_sync = FIRST_WITH_MULTIPLE_SYNC <= postgres_version;
        let is_quorum = config.quorum_commit_mode && has_multiple_sync;
        if !is_quorum && !config.synchronous_mode {
            return None;
        }
        let minimum = i128::from(config.synchronous_mode_strict);
        let keeps_standbys = config.synchronous_mode_strict && view.has(Behaviour::StrictModeKeepsStandbys);
        let listed: CaseInsensitiveSet = sync.leader().into_iter().chain(sync.voters()).collect();
        let others = listed.difference(&[view.name].into_iter().collect());
        let mut names: Vec<String> = others.iter().filter(|_| is_quorum || keeps_standbys).map(str::to_owned).collect();
        if !has_multiple_sync && 1 < names.len() {
            let former_leader = sync.leader().filter(|name| others.contains(name)).map(str::to_owned);
            names = vec![former_leader.unwrap_or_else(|| names.swap_remove(0))];
        }
        let by_quorum = (names.len() as i128).saturating_sub(sync.quorum);
        let num = match is_quorum && !sync.is_empty() {
            true if view.has(Behaviour::StrictModeKeepsStandbys) => Some(by_quorum.max(minimum)),
            true => Some(by_quorum),
            false => names.is_empty().then_some(minimum),
        };
        // Releases before 3.0.3 need the star to be named. Later ones also derive it, or the placeholder, from the number.
        let star = ["*".to_owned()];
        let awaited = if names.is_empty() && num.is_some_and(|num| 0 < num) { &star[..] } else { &names[..] };
        let standby_names = value_of(view.behaviours, postgres_version, config.quorum_commit_mode, awaited, num);
        names.sort_unstable();
        let key = (!is_quorum).then(|| SyncKey {
            leader: view.name.to_owned(),
            sync_standby: (!names.is_empty()).then(|| names.join(",")),
            quorum: view.has(Behaviour::QuorumCommit).then_some(0),
        });
        Some(Self { key, standby_names })
    }
}
