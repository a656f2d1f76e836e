//! The whole HA loop of every node, in the oracle's words.

use patrolint_decision::ha_loop::{begin, process_unhealthy_cluster};
use patrolint_decision::loop_failure::LoopFailure;
use patrolint_decision::step::Step;
use patrolint_decision::view::View;
use patrolint_model::cluster::{Cluster, LocalState};

use super::json::Json;
use super::scenario::Scenario;

/// `loops`
pub fn write(scenario: &Scenario<'_>, out: &mut Json) {
    let Ok(led) = &scenario.world.cluster else { return };
    let unlocked = Cluster { leader: None, ..led.clone() };
    let answers = scenario.answers(None);
    out.begin('{');
    for (phase, cluster) in [("led", led), ("unlocked", &unlocked)] {
        out.key(phase);
        out.begin('{');
        for (name, facts) in &scenario.nodes {
            let local = LocalState { primary: cluster.leader_name() == Some(name), ..facts.clone() };
            let view = View {
                name,
                behaviours: scenario.behaviours,
                cluster,
                config: &scenario.world.config,
                old_cluster: led,
                local: &local,
                answers: &answers,
                now: scenario.now,
            };
            out.key(name);
            node(&view, out);
        }
        out.end('}');
    }
    out.end('}');
}

fn node(view: &View<'_>, out: &mut Json) {
    let (failure, takes_lock) = match view.cluster.leader_name() {
        Some(_) => (begin(view).err(), false),
        None => {
            let decision = process_unhealthy_cluster(view);
            let failure = decision.steps.into_iter().find_map(|step| match step {
                Step::LoopFails(failure) => Some(failure),
                _ => None,
            });
            (failure, decision.takes_lock == Ok(true))
        }
    };
    out.begin('{');
    if let Some(raised) = failure.as_ref().map(LoopFailure::raised) {
        out.text_field("exception", &raised.to_string());
    }
    out.bool_field("takes_lock", takes_lock);
    out.end('}');
}
