//! A simulated course for people.

use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::picture::{Picture, Shape};
use patrolint_answer::document::{Block, Cell, Document};
use patrolint_answer::prediction::simulation;
use patrolint_decision::prediction::trace::Trace;
use patrolint_decision::simulation::chance::SECOND;
use patrolint_decision::simulation::journal::{Happening, Postgres};
use patrolint_model::source_map::one_line;

/// Adds a picture, and all that happens.
pub(crate) fn add(trace: &Trace, out: &mut Document<'_>) {
    out.gap();
    out.heading(2, &format!("Simulation of one possible sequence of events (seed {})", trace.seed));
    out.push(Block::Picture(picture(trace)));
    let rows = trace.moments.iter().map(|moment| {
        let (node, tone) = moment.node.map_or(("", Tone::Bold), |node| (&trace.nodes[node], Tone::Plain));
        let text = simulation::happening(&moment.what, &trace.nodes).1;
        [Cell::new(format!("{:>7.1}", moment.at as f64 / 1000.0)), Cell::new(node), tone.of(one_line(&text))]
    });
    out.table(["seconds", "node", "what happens"], rows);
    let end =
        if trace.comes_to_rest { "After that, nothing changes" } else { "The cluster is still changing at the end" };
    out.paragraph(2, 2, format!("{end}. The simulation assumes that {}.", simulation::durations()));
}

fn picture(trace: &Trace) -> Picture {
    let postgres = |state| match state {
        Postgres::Primary => Tone::Good.of("primary"),
        Postgres::Standby => Cell::new("standby"),
        Postgres::Stopping => Tone::Open.of("stopping"),
        Postgres::Empty | Postgres::Stopped | Postgres::Crashed => Tone::Bad.of("down"),
    };
    let writes = |can| if can { Tone::Good.of("can write") } else { Tone::Bad.of("cannot write") };
    let nodes =
        trace.nodes.iter().zip(&trace.before).map(|(name, state)| (Cell::new(name), vec![(0, postgres(*state))]));
    let (mut lanes, mut clients): (Vec<_>, _) = (nodes.collect(), vec![(0, writes(trace.was_writable))]);
    for moment in &trace.moments {
        match (&moment.what, moment.node) {
            (Happening::Postgres(state), Some(node)) => lanes[node].1.push((moment.at, postgres(*state))),
            (Happening::Writes(can), _) => clients.push((moment.at, writes(*can))),
            _ => {}
        }
    }
    lanes.push((Cell::new("clients"), clients));
    let end = trace.moments.last().map_or(0, |last| last.at) * 5 / 4 + SECOND;
    Picture { title: format!("PostgreSQL in the simulation, seed {}", trace.seed), shape: Shape::Lanes(lanes, end) }
}
