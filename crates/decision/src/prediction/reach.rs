//! Members that the reader of the input did not reach: the other members may reach them, or not.

use patrolint_evidence::world::World;
use patrolint_model::cluster::Silence;

use crate::prediction::question::{MAXIMUM_TRIED, Question, Via};

/// Of more members than this only each one, all of them and none are tried, and not every set.
pub(super) const MAXIMUM_IN_SETS: usize = 4;

/// A member that the reader of the input did not reach.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unasked {
    /// Its name.
    pub name: String,
    /// It is the leader, to which a request is sent.
    pub is_leader: bool,
    /// Its `api_url`.
    pub url: Option<String>,
    /// The error of the reader.
    pub reason: String,
}

/// The unreached members that others ask: all but those that crash. Only who sends a request asks the leader.
pub(super) fn unasked(world: &World, question: &Question) -> Vec<Unasked> {
    let crashes = |name: &str| question.nodes().iter().any(|node| node == name);
    let cluster = world.read_by_leader().cluster().ok();
    let url = |name: &str| cluster?.member(name)?.api_url.clone();
    let is_leader = |name: &str| world.leader() == Some(name);
    let is_sent = matches!(question, Question::Change { via: Via::Api | Via::Ctl, .. });
    let unreached = world.nodes.iter().filter(|(name, _)| (is_sent || !is_leader(name)) && !crashes(name));
    let unasked = unreached.filter_map(|(name, node)| {
        let reason = node.unreached.as_ref()?.reason.clone();
        Some(Unasked { name: name.clone(), is_leader: is_leader(name), url: url(name), reason })
    });
    unasked.collect()
}

/// Who of them answers the others: all, then every other set, or with many members each of the first ones alone, then none.
pub(super) fn sets(names: &[String]) -> Vec<Vec<String>> {
    if MAXIMUM_IN_SETS < names.len() {
        let each = names.iter().take(MAXIMUM_TRIED).map(|name| vec![name.clone()]);
        return std::iter::once(names.to_vec()).chain(each).chain([Vec::new()]).collect();
    }
    let set = |bits: usize| (0..names.len()).filter(move |index| bits & (1 << index) != 0);
    (0..1 << names.len()).rev().map(|bits| set(bits).map(|index| names[index].clone()).collect()).collect()
}

/// Supposes that of the unreached members `of` only `who` answer the others.
pub(super) fn suppose(world: &mut World, who: &[String], of: &[String]) {
    for name in of.iter().filter(|name| !who.contains(name)) {
        let Some(unreached) = world.nodes.get_mut(name).and_then(|node| node.unreached.take()) else { continue };
        world.suppose_silent(name, Silence::Failed(unreached.reason));
        if let Some(node) = world.nodes.get_mut(name) {
            node.local.running &= unreached.runs;
        }
    }
}
