//! Puts the simulator to the test.
//!
//! ```text
//! cargo run --release --example simulation -- random COUNT [FIRST_SEED]   random sequences of 60 steps
//! cargo run --release --example simulation -- sites COUNT [FIRST_SEED]    the same on Patroni 5 in two sites
//! cargo run --release --example simulation -- exhaust DEPTH               all sequences of so many faults, on up to four nodes
//! cargo run --release --example simulation -- run 'CLUSTER; SEED; STEP; …'  what a search has printed, with every log line
//! cargo run --release --example simulation -- speed                       a traced failover of five nodes
//! cargo run --release --example simulation -- allows FILE                 whether a recorded live run is a possible course
//! ```
//!
//! The exit code is 1 if a search finds two holders of the leader key, quorums without overlap or a loss of unknown cause, or a run is no possible course.
//! `README.md` in this folder describes what else a search prints.

mod recorded;
mod script;
mod search;

use std::process::ExitCode;
use std::time::Instant;

use patrolint_answer::prediction::simulation::happening;
use patrolint_decision::simulation::stimulus::{Stimulus, Touch};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let number = |index: usize| arguments.get(index).map_or(0, |text| text.parse::<u64>().expect("a number"));
    let started = Instant::now();
    let report = |tally: search::Tally| {
        println!("{tally}in {:.0} s", started.elapsed().as_secs_f64());
        tally.invariants_hold()
    };
    let is_good = match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["random", ..] => report(search::random(number(2)..number(2) + number(1))),
        ["sites", ..] => report(search::with_sites(number(2)..number(2) + number(1))),
        ["exhaust", _] => report(search::exhaust(number(1) as usize)),
        ["run", text] => run(text),
        ["speed"] => speed(),
        ["allows", path] => {
            let outcome = recorded::allows(&std::fs::read_to_string(path).expect("a recorded run"));
            outcome.inspect_err(|why| println!("{why}")).is_ok()
        }
        _ => panic!("see the head of {}", file!()),
    };
    ExitCode::from(u8::from(!is_good))
}

fn run(text: &str) -> bool {
    let (simulation, breach) = search::Sequence::read(text).run(true);
    let names: Vec<String> = simulation.nodes().iter().map(|node| node.name.clone()).collect();
    for moment in &simulation.journal {
        println!(
            "{:>7} {:4}{}",
            moment.at,
            moment.node.map_or("", |node| &names[node]),
            happening(&moment.what, &names).1
        );
    }
    println!("{breach:?}");
    true
}

fn speed() -> bool {
    let cluster = script::Cluster::of("4.1.5 5 quorum");
    let time = |seed| {
        let started = Instant::now();
        let mut simulation = cluster.simulation(seed);
        simulation.is_traced = true;
        simulation.apply(&Stimulus::On(0, Touch::Crash));
        assert!(simulation.settle() && simulation.serves());
        started.elapsed()
    };
    let mut times: Vec<_> = (0..1001).map(time).collect();
    times.sort();
    println!(
        "a traced failover of five nodes in quorum mode: {:.3} ms (median; target 1)",
        times[500].as_secs_f64() * 1000.0
    );
    true
}
