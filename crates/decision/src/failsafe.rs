//! Failsafe mode in progress: the primary has lost the DCS and goes on, because every other member agrees.

use patrolint_evidence::world::World;

/// A primary that runs without the leader key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failsafe {
    /// Its name; `None` if the input does not show which one it is.
    pub primary: Option<String>,
    /// The members that follow it.
    pub followers: Vec<String>,
}

impl Failsafe {
    /// That of a cluster whose leader key has expired; `None` if no member reports that it follows a primary in failsafe mode.
    pub fn of(world: &World) -> Option<Self> {
        let reading = world.read_by_leader();
        if world.leader().is_some() || !reading.config().failsafe_mode {
            return None;
        }
        let followers = world.nodes.iter().filter(|(_, node)| node.local.in_failsafe && !node.local.primary);
        let followers: Vec<String> = followers.map(|(name, _)| name.clone()).collect();
        if followers.is_empty() {
            return None;
        }
        // Its member key has expired with the leader key; `/failsafe` names it.
        let listed = reading.cluster().ok().and_then(|cluster| cluster.failsafe.as_ref());
        let mut others = listed.into_iter().flatten().map(|(name, _)| name).filter(|name| !followers.contains(name));
        let primary = others.next().filter(|_| others.next().is_none()).cloned();
        Some(Self { primary, followers })
    }
}
