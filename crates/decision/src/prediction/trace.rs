//! A question as a course of events.

use crate::api::{Kind, Request};
use crate::prediction::event::Event;
use crate::prediction::question::{Question, Via};
use crate::simulation::Simulation;
use crate::simulation::chance::SECOND;
use crate::simulation::journal::{Happening, Moment, Postgres};
use crate::simulation::stimulus::{Stimulus, Touch};

/// An outage, or the wait for a scheduled switchover, is simulated for an hour at most.
const LONGEST: i64 = 3600 * SECOND;

/// One possible course of events.
#[derive(Clone, Debug)]
pub struct Trace {
    /// What decided durations and who came first.
    pub seed: u64,
    /// The names of the nodes by their numbers.
    pub nodes: Vec<String>,
    /// The state of PostgreSQL on each before the event.
    pub before: Vec<Postgres>,
    /// Whether clients could write then.
    pub was_writable: bool,
    /// What happens, from the event or the request on. A log line is not repeated while nothing changes.
    pub moments: Vec<Moment>,
    /// Whether nothing changes after the last one.
    pub comes_to_rest: bool,
}

impl Trace {
    /// Lets it happen in a simulation of this seed.
    pub fn of(mut simulation: Simulation, question: &Question, seed: u64) -> Self {
        let before = simulation.nodes().iter().map(|node| node.postgres).collect();
        let was_writable = simulation.serves() && !simulation.config().standby_cluster;
        simulation.is_traced = true;
        stimuli(&simulation, question).iter().for_each(|stimulus| simulation.apply(stimulus));
        if let Question::Event { event: Event::DcsOutage { seconds: Some(seconds) }, .. } = question {
            simulation.run_for(seconds.saturating_mul(SECOND.into()).clamp(0, LONGEST.into()) as i64);
            simulation.apply(&Stimulus::StartDcs);
        }
        if let Some(at) = simulation.scheduled_at().filter(|at| question.is_request() && (0..=LONGEST).contains(at)) {
            simulation.run_for(at);
        }
        let comes_to_rest = simulation.settle();
        let nodes = simulation.nodes().iter().map(|node| node.name.clone()).collect();
        let (mut moments, mut logged) = (simulation.journal, Vec::new());
        moments.retain(|Moment { node, what, .. }| {
            match what {
                Happening::Logs(_, text) => {
                    // `Awaiting switchover at … (in 20 seconds)`
                    let line = (*node, text.split(" (in ").next().map(str::to_owned));
                    return !logged.contains(&line) && {
                        logged.push(line);
                        true
                    };
                }
                Happening::Leader(_) => logged.clear(),
                Happening::Postgres(_) => logged.retain(|(writer, _)| writer != node),
                _ => {}
            }
            true
        });
        Self { seed, nodes, before, was_writable, moments, comes_to_rest }
    }
}

fn stimuli(simulation: &Simulation, question: &Question) -> Vec<Stimulus> {
    let touch = match question.clone() {
        Question::Change { kind, request, via: Via::Ctl } => return vec![Stimulus::Ctl(kind, request)],
        Question::Change { kind, request, via: Via::Api } => return vec![Stimulus::Api(kind, request)],
        Question::Change { kind, request, via: Via::Dcs } => {
            let leader = request.leader.or(simulation.cluster().leader.clone().filter(|_| kind == Kind::Switchover));
            return vec![Stimulus::Key(Request { leader, ..request })];
        }
        Question::Crash { .. } => Touch::Crash,
        Question::Event { event, .. } => match event {
            Event::DcsOutage { .. } => return vec![Stimulus::StopDcs],
            Event::HostLoss => Touch::LoseHost,
            Event::PatroniCrash => Touch::KillPatroni,
            Event::PostgresCrash => Touch::KillPostgres,
            Event::Freeze => Touch::Freeze,
            Event::Shutdown => Touch::Stop,
            Event::Restart => Touch::Restart,
            Event::Partition => Touch::Isolate,
        },
    };
    let primary = simulation.leader().or(simulation.nodes().iter().position(|node| node.postgres == Postgres::Primary));
    let named = question.nodes().iter().filter_map(|name| simulation.index(name));
    named.chain(primary.filter(|_| question.nodes().is_empty())).map(|node| Stimulus::On(node, touch.clone())).collect()
}
