//! How long all rules take on a cluster of three nodes that is parsed already: figures to look at, nothing is asserted.
//!
//! `cargo bench --profile dist --bench rules`

use std::hint::black_box;
use std::time::Instant;

use patrolint::{File, Options};
use patrolint_incidents::loading;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const CAPTURE: &str = "fixtures/captured/quorum-405-3n-nc1";
const ROUNDS: usize = 201;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("{:<46} {:>5} {:>10} {:>10} {:>22}", "ms, median", "rules", "compiling", "compiled", "per 300 rules");
    for (what, path) in [
        ("DCS and three configurations", "fixtures/config/nodes-equal"),
        ("a capture: DCS, REST answers, configurations", CAPTURE),
    ] {
        let files = File::read(&[path.to_owned()])?;
        let (mut first, mut later, mut rules) = (Vec::new(), Vec::new(), 0);
        for _ in 0..ROUNDS {
            let analysis = loading::load(files.clone(), Options::default())?;
            // Conditions are compiled for the first check, and kept.
            let [one, _, three] = [(); 3].map(|()| {
                let start = Instant::now();
                black_box(analysis.check());
                start.elapsed().as_secs_f64() * 1000.0
            });
            first.push(one);
            later.push(three);
            rules = analysis.registry().rules().len();
        }
        let (first, later) = (median(first), median(later));
        println!("{what:<46} {rules:>5} {first:>10.2} {later:>10.2} {:>22.2}", later * 300.0 / rules as f64);
    }
    Ok(())
}

fn median(mut times: Vec<f64>) -> f64 {
    times.sort_by(f64::total_cmp);
    times[times.len() / 2]
}
