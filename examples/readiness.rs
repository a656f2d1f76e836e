//! Prints which members a switchover can go to: `cargo run --example readiness fixtures/captured/sync-415-3n`

use patrolint::prediction::Question;
use patrolint::{Analysis, File, Options};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let paths: Vec<String> = std::env::args().skip(1).collect();
    let analysis = Analysis::of(File::read(&paths)?, Options::default())?;
    for cluster in analysis.overview() {
        for member in cluster.members.keys().filter(|name| cluster.leader.as_ref() != Some(name)) {
            println!("{member}: {:?}", analysis.predict(&Question::switchover_to(member))?.verdict);
        }
    }
    for finding in analysis.check().findings {
        println!("{} {}: {}", finding.severity.name(), finding.code, finding.message);
    }
    Ok(())
}
