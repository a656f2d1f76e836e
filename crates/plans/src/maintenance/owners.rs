//! Keeps a plan from working against a StatefulSet or an operator, which the simulation does not know.

use std::collections::BTreeMap;

use patrolint_model::pod_owner::{Operator, PodOwner};

use crate::plan::Plan;
use crate::plan::action::{Action, Verb};
use crate::plan::condition::Aspect;
use crate::plan::step::{Mishap, Obstacle, Step};

impl Plan {
    /// Refuses the plan if one of its steps is impossible under these owners of the members' pods.
    pub(crate) fn respect_owners(&mut self, owners: &BTreeMap<String, PodOwner>) {
        let fails = |step: &Step| {
            Some(Obstacle::Fails { action: Box::new(step.action.clone()), mishap: mishap(step, owners)? })
        };
        if let Some(obstacle) = self.steps.iter().find_map(fails) {
            self.obstacle.get_or_insert(obstacle);
            self.steps.clear();
        }
    }
}

impl Action {
    /// Whether the operator undoes it if it is done with patronictl.
    pub(crate) fn is_undone_by(&self, operator: Operator) -> bool {
        match self.verb {
            Verb::Set => true,
            Verb::Pause | Verb::Resume | Verb::PromoteCluster | Verb::DemoteCluster => {
                operator.facts().whole_configuration.is_some()
            }
            _ => false,
        }
    }
}

fn mishap(Step { action, after, .. }: &Step, owners: &BTreeMap<String, PodOwner>) -> Option<Mishap> {
    if action.verb == Verb::Set {
        let mut operators = owners.values().filter_map(|owner| owner.operator);
        let is_refused = operators.any(|operator| operator.facts().refuses(&action.subject, &action.value));
        return is_refused.then_some(Mishap::OperatorResetsMode);
    }
    let own = owners.get(&action.subject).filter(|own| action.verb == Verb::Retire && own.set.is_some())?;
    let mut pods = owners.iter().filter(|(_, owner)| owner.set == own.set).map(|(pod, _)| pod);
    if matches!(own.operator, Some(Operator::Crunchy | Operator::Percona)) {
        // Its function podsToKeep spares only the primary.
        let other = pods.find(|pod| **pod != action.subject && !after.contains(&Aspect::Leader.is("", pod)))?;
        return Some(Mishap::MayRemoveOtherPod(other.clone()));
    }
    let last = pods.max_by_key(|pod| pod.rsplit('-').next()?.parse::<u32>().ok())?;
    (*last != action.subject).then(|| Mishap::RemovesOtherPod(last.clone()))
}
