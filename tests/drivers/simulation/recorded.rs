//! Whether what a live cluster did is a course that the simulator allows.
//!
//! A recorded run holds the `keys` at its beginning, what was `done` and what was `seen`, each with its time in milliseconds, and its `end`.
//! Many courses are simulated side by side; those that leave the run are replaced by copies of the others, with new seeds.

use patrolint_decision::simulation::Simulation;
use patrolint_decision::simulation::chance::{Chance, Millis};
use patrolint_decision::simulation::journal::{Happening, Moment};
use serde_json::Value;

use super::script::{Cluster, perform};

/// By so much the simulated time of each value may differ from the real one.
const TOLERANCE: Millis = 2000;

/// How often courses are compared with the run.
const INTERVAL: Millis = 1000;

/// A course, and how many of the values of the keys and of the refusals it has had.
#[derive(Clone)]
struct Course(Simulation, [usize; 2]);

/// `Err`: what no course did.
pub fn allows(text: &str) -> Result<(), String> {
    let run: Value = serde_json::from_str(text).expect("JSON");
    follow(&run, 40).or_else(|_| follow(&run, 300)).or_else(|_| follow(&run, 2500))
}

fn follow(run: &Value, count: usize) -> Result<(), String> {
    let timed =
        |field: &str| serde_json::from_value::<Vec<(Millis, String)>>(run[field].clone()).expect("times and words");
    let (refusals, values): (Vec<_>, Vec<_>) =
        timed("seen").into_iter().partition(|(_, words)| words.starts_with("refused"));
    let (done, seen, end) = (timed("done"), [values, refusals], run["end"].as_i64().expect("a time"));
    let (cluster, mut seeds) = (Cluster::of_keys(&run["keys"]), 3..);
    let mut courses: Vec<Course> =
        seeds.by_ref().take(count).map(|seed| Course(cluster.simulation(seed), [0; 2])).collect();
    for from in (0..end + TOLERANCE + INTERVAL).step_by(INTERVAL as usize) {
        let mut reasons = Vec::new();
        courses.retain_mut(|course| {
            for (at, words) in done.iter().filter(|(at, _)| (from..from + INTERVAL).contains(at)) {
                course.0.run_for(at - course.0.now());
                perform(&mut course.0, words);
            }
            course.0.run_for(from + INTERVAL - course.0.now());
            course.compare(&seen, end).map_err(|why| reasons.push(why)).is_ok()
        });
        if courses.is_empty() {
            return Err(format!("at {from} ms: {}", reasons[0]));
        }
        for (index, seed) in (0..count - courses.len()).zip(&mut seeds) {
            let mut copy = courses[index].clone();
            copy.0.chance = Chance::new(seed);
            courses.push(copy);
        }
    }
    Ok(())
}

impl Course {
    fn compare(&mut self, seen: &[Vec<(Millis, String)>; 2], end: Millis) -> Result<(), String> {
        for Moment { at, what, .. } in std::mem::take(&mut self.0.journal) {
            let (kind, words) = match what {
                Happening::Leader(name) => (0, format!("leader {}", name.as_deref().unwrap_or("none"))),
                Happening::Sync(None) => (0, "sync none".to_owned()),
                Happening::Sync(Some(key)) => (
                    0,
                    format!(
                        "sync {} {} {}",
                        key.leader,
                        key.sync_standby.as_deref().unwrap_or("none"),
                        key.quorum.unwrap_or(0)
                    ),
                ),
                Happening::Refused(status) => (1, format!("refused {}", status.unwrap_or(0))),
                _ => continue,
            };
            match seen[kind].get(self.1[kind]) {
                Some((real, same)) if *same == words && (real - at).abs() <= TOLERANCE => self.1[kind] += 1,
                None if end < at => {}
                real => return Err(format!("simulated {words} at {at}, real {real:?}")),
            }
        }
        let mut next = (0..2).filter_map(|kind| seen[kind].get(self.1[kind]));
        next.find(|(at, _)| at + TOLERANCE < self.0.now()).map_or(Ok(()), |real| Err(format!("no course has {real:?}")))
    }
}
