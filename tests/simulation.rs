//! The simulator allows what live clusters did and nothing else, and keeps Patroni's invariants.
#![allow(dead_code, reason = "the example uses more of its modules")]

#[path = "../examples/simulation/recorded.rs"]
mod recorded;
#[path = "../examples/simulation/script.rs"]
mod script;
#[path = "../examples/simulation/search.rs"]
mod search;

use search::{Breach, Sequence};
use serde_json::{Value, json};

const COURSES: &str = include_str!("../fixtures/courses.jsonl");

#[test]
fn recorded_runs_are_possible_courses() {
    assert!(20 <= COURSES.lines().count());
    for run in COURSES.lines() {
        assert_eq!(recorded::allows(run), Ok(()), "{run}");
    }
}

#[test]
fn a_run_without_its_causes_or_its_effects_is_not() {
    for field in ["done", "seen"] {
        let run = COURSES.lines().find(|run| run.contains("two crashes, quorum")).expect("a run");
        let mut run: Value = serde_json::from_str(run).expect("JSON");
        run[field] = json!([]);
        assert!(recorded::allows(&run.to_string()).is_err(), "{field}");
    }
}

#[test]
fn one_member_holds_the_key_and_quorums_overlap() {
    for tally in [search::random(0..2000), search::exhaust(2)] {
        assert!(2000 <= tally.sequences && tally.invariants_hold(), "{tally}");
    }
}

#[test]
fn the_sequences_of_the_findings_end_as_described() {
    let page = std::fs::read_to_string("fixtures/findings.txt").expect("the sequences");
    let lines: Vec<_> = page.lines().filter_map(|line| line.split_once("  => ")).collect();
    assert!(!lines.is_empty());
    for (sequence, expected) in lines {
        let breach: Breach = Sequence::read(sequence).run(false).1.expect(sequence);
        assert_eq!(format!("{breach:?}"), expected, "{sequence}");
    }
}
