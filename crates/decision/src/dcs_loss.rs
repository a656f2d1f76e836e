//! What the loss of members does to the DCS, when its servers run on their hosts.

use patrolint_evidence::snapshot::dcs_servers::{DcsServers, PlacedServer};
use patrolint_model::cluster::Cluster;
use patrolint_model::config::global::GlobalConfig;
use patrolint_model::version::PatroniVersion;

/// Before this release a leader whose lease in etcd has expired writes the leader key without a look at it.
///
/// Source: patroni/dcs/etcd3.py, `Etcd3._update_leader`; PR 2693.
pub(crate) const COMPARES_THE_KEY: PatroniVersion = PatroniVersion::new(3, 0, 3);

/// Whether a majority of the servers is left, without those that are down, once the hosts of all members in `is_lost` are gone; without one nobody gets or
/// keeps the leader key. A host that a member outside `is_lost` shares is not gone. Servers that may be only some do not count.
pub fn has_majority(servers: &DcsServers, is_lost: impl Fn(&str) -> bool) -> bool {
    let is_gone = |server: &&PlacedServer| {
        server.is_down || !server.members.is_empty() && server.members.iter().all(|member| is_lost(member))
    };
    let gone = servers.all.iter().filter(is_gone).count();
    !servers.is_down && (!servers.is_complete || 2 * gone < servers.all.len())
}

/// Whether a leader that cannot reach the DCS runs on while the members in `is_lost` do not answer.
///
/// Source: patroni/ha.py, `Ha._handle_dcs_error` and `Ha.check_failsafe_topology`, 4.1.5.
pub(crate) fn leader_runs_on(
    leader: &str,
    cluster: &Cluster,
    config: &GlobalConfig,
    is_lost: impl Fn(&str) -> bool,
) -> bool {
    let names = || cluster.failsafe.iter().flatten().map(|(name, _)| name.as_str());
    // It does not query itself.
    let others = || names().filter(|name| *name != leader);
    let is_failsafe = || config.failsafe_mode && names().any(|name| name == leader) && !others().any(is_lost);
    config.paused || config.standby_cluster || is_failsafe()
}
