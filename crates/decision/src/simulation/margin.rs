//! Which losses a simulated cluster survives: at one moment, and one after another.

use crate::simulation::Simulation;
use crate::simulation::stimulus::{Stimulus, Touch};

/// So many losses are simulated for one answer.
const MAXIMUM_TRIES: usize = 150;

/// What is survived if Patroni has time to adapt after each loss.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Succession {
    /// So many hosts can be lost in any order, and clients write again after each.
    pub survived: usize,
    /// One more, in an order that stops writes; empty: only the loss of all does, or the search ended first.
    pub breaking: Vec<String>,
    /// Whether there were too many orders to try, so that `survived` is a lower bound.
    pub is_bound: bool,
}

impl Simulation {
    /// The nodes whose loss at this moment stops writes until somebody acts.
    pub fn indispensable(&self) -> Vec<usize> {
        self.alike().into_iter().filter(|nodes| !self.after_loss(nodes[0]).serves()).flatten().collect()
    }

    /// Loses hosts one after another; `None`: clients cannot write even without a loss.
    pub fn succession(mut self) -> Option<Succession> {
        self.settle();
        let running = self.nodes.iter().filter(|node| node.runs()).count();
        let mut states = vec![(self.serves().then_some(self)?, Vec::new())];
        let mut tries = 0..MAXIMUM_TRIES;
        for survived in 0..running - 1 {
            for (state, order) in std::mem::take(&mut states) {
                for nodes in state.alike() {
                    if tries.next().is_none() {
                        return Some(Succession { survived, breaking: Vec::new(), is_bound: true });
                    }
                    let (after, order) =
                        (state.after_loss(nodes[0]), [&order[..], &[state.nodes[nodes[0]].name.clone()]].concat());
                    if !after.serves() {
                        return Some(Succession { survived, breaking: order, is_bound: false });
                    }
                    if !states.iter().any(|(known, _)| after.is_like(known)) {
                        states.push((after, order));
                    }
                }
            }
        }
        Some(Succession { survived: running - 1, breaking: Vec::new(), is_bound: false })
    }

    fn after_loss(&self, node: usize) -> Self {
        let mut after = self.clone();
        after.apply(&Stimulus::On(node, Touch::LoseHost));
        after.settle();
        after
    }

    /// All that a loss depends on.
    fn likeness(&self, me: usize) -> impl PartialEq + '_ {
        let node = &self.nodes[me];
        let is_special = self.dcs_servers.all.iter().any(|server| server.members.contains(&node.name))
            || self
                .nodes
                .iter()
                .any(|other| other.tags.replicatefrom.as_ref() == Some(&node.name) || other.faults.unreached != 0)
            || self.request().is_some_and(|request| request.candidate() == Some(&node.name));
        let role = (
            self.leader() == Some(me),
            self.cluster().sync.has_vote(&node.name),
            self.is_up(me),
            is_special.then_some(me),
        );
        (
            role,
            node.postgres,
            node.patroni,
            node.release,
            &node.tags,
            &node.site,
            node.faults,
            node.watchdog,
            node.address_of == Some(me),
        )
    }

    /// The nodes on which something runs, in groups that differ by their names alone.
    fn alike(&self) -> Vec<Vec<usize>> {
        let mut groups: Vec<Vec<usize>> = Vec::new();
        for node in (0..self.nodes.len()).filter(|node| self.nodes[*node].runs() || self.nodes[*node].is_awake()) {
            match groups.iter_mut().find(|group| self.likeness(group[0]) == self.likeness(node)) {
                Some(group) => group.push(node),
                None => groups.push(vec![node]),
            }
        }
        groups
    }

    fn is_like(&self, other: &Self) -> bool {
        let (own, theirs) = (self.alike(), other.alike());
        let has_twin = |group: &Vec<usize>| {
            theirs.iter().any(|twin| twin.len() == group.len() && other.likeness(twin[0]) == self.likeness(group[0]))
        };
        own.len() == theirs.len() && own.iter().all(has_twin)
    }
}
