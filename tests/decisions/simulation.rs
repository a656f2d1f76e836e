//! The simulator allows what live clusters did and nothing else, and keeps Patroni's invariants.
#![allow(dead_code, reason = "the example uses more of its modules")]

#[path = "../drivers/simulation/recorded.rs"]
mod recorded;
#[path = "../drivers/simulation/script.rs"]
mod script;
#[path = "../drivers/simulation/search.rs"]
mod search;

use std::collections::BTreeMap;

use patrolint_answer::prediction::simulation::happening;
use patrolint_decision::simulation::journal::{Exposure, Happening};
use search::{Breach, Sequence, Stall};
use serde_json::{Value, json};

const COURSES: &str = include_str!("../../fixtures/simulation/courses.jsonl");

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
fn the_invariants_hold_in_every_cross_site_mode() {
    let tally = search::with_sites(0..2000);
    assert!(2000 <= tally.sequences && tally.invariants_hold(), "{tally}");
    let of_older_releases = [Breach::Loses(Exposure::ShrunkQuorum), Breach::TwoPrimaries, Breach::Raises];
    let mut unexpected = of_older_releases.into_iter().chain([Breach::Stalls(Stall::Other)]);
    assert!(!unexpected.any(|breach| tally.breaches.contains_key(&breach)), "{tally}");
}

#[test]
fn the_sequences_of_the_findings_end_as_described() {
    let page = std::fs::read_to_string("fixtures/simulation/findings.txt").expect("the sequences");
    let lines: Vec<_> = page.lines().filter_map(|line| line.split_once("  => ")).collect();
    assert!(!lines.is_empty());
    for (sequence, expected) in lines {
        let breach: Breach = Sequence::read(sequence).run(false).1.expect(sequence);
        assert_eq!(format!("{breach:?}"), expected, "{sequence}");
    }
}

#[test]
fn findings_6_and_7_are_fixed_in_4_1_6() {
    let page = std::fs::read_to_string("fixtures/simulation/findings.txt").expect("the sequences");
    let lines = page.lines().filter_map(|line| line.split_once("  => "));
    let breaches = lines.map(|(sequence, _)| Sequence::read(&sequence.replacen("4.1.5", "4.1.6", 1)).run(false).1);
    let fixed: Vec<usize> =
        (1..).zip(breaches).filter(|(_, breach)| breach.is_none()).map(|(number, _)| number).collect();
    assert_eq!(fixed, [6, 7]);
}

#[test]
fn finding_2_is_fixed_in_5_0_0() {
    let losses = |release: &str| {
        let steps = "isolate pg3; wait 1000; crash pg2; wait 12000; lose pg1; mend pg3; wait 60000";
        let sequence = |seed| Sequence::read(&format!("{release} 3 quorum strict; {seed}; {steps}"));
        (0..50).filter(|seed| sequence(*seed).run(false).1.is_some()).count()
    };
    assert_ne!(losses("4.1.6"), 0);
    assert_eq!(losses("5.0.0"), 0);
}

#[test]
fn only_primary_race_backoff_puts_off_the_race() {
    let seconds_without_leader = |cluster: &str| {
        let mut simulation = script::Cluster::of(cluster).simulation(0);
        ["lose pg1", "rest"].iter().for_each(|step| script::perform(&mut simulation, step));
        let time = |what| simulation.journal.iter().find(|moment| moment.what == what).expect("it happens").at;
        (time(Happening::Leader(Some("pg2".to_owned()))) - time(Happening::Leader(None))) / 1000
    };
    assert!(seconds_without_leader("5.0.0 2 off") <= 2);
    assert!(seconds_without_leader("4.1.6 2 off backoff=25") <= 2);
    assert!((10..=12).contains(&seconds_without_leader("5.0.0 2 off backoff=25")));
}

#[test]
fn a_cascading_replica_returns_to_an_upstream_that_was_behind_it() {
    let cluster = script::Cluster::of("4.1.5 3 off");
    for seed in 0..50 {
        let mut simulation = cluster.simulation(seed);
        for step in ["tag pg3 {replicatefrom: pg2}", "stop pg2", "start pg2"] {
            script::perform(&mut simulation, step);
            assert!(simulation.settle() && simulation.is_up(2), "seed {seed}, after {step}");
        }
    }
}

#[test]
fn the_watchdog_fires_before_the_leader_key_expires() {
    let cluster = script::Cluster::of("4.1.5 2 off watchdog");
    for seed in 0..50 {
        let mut simulation = cluster.simulation(seed);
        script::perform(&mut simulation, "freeze-patroni pg1");
        simulation.settle();
        let time = |what| simulation.journal.iter().find(|moment| moment.what == what).expect("it happens").at;
        assert_eq!(time(Happening::Leader(None)) - time(Happening::WatchdogFires), 5000, "seed {seed}");
    }
}

/// What happens in each sequence with the usual durations. A log line is left out if it repeats the node's last one.
///
/// The snapshots show the effect of a change to the simulator. Only the recorded runs show that it agrees with Patroni.
fn traces(sequences: &[(&str, &str)]) -> String {
    let mut lines = Vec::new();
    for (cluster, steps) in sequences {
        let mut simulation = script::Cluster::of(cluster).simulation(0);
        simulation.is_traced = true;
        steps.split("; ").chain(["rest"]).for_each(|step| script::perform(&mut simulation, step));
        let names: Vec<String> = simulation.nodes().iter().map(|node| node.name.clone()).collect();
        let mut last_logged = BTreeMap::new();
        lines.push(format!("{cluster}: {steps}"));
        for moment in &simulation.journal {
            if !matches!(&moment.what, Happening::Logs(_, text) if last_logged.insert(moment.node, text) == Some(text))
            {
                let name = moment.node.map_or("", |node| &names[node]);
                lines.push(format!("{:4} s {name:3} {}", moment.at / 1000, happening(&moment.what, &names).1));
            }
        }
        lines.push(format!("{:4} s     the cluster is at rest\n", simulation.now() / 1000));
    }
    lines.join("\n")
}

#[test]
fn traces_of_failed_processes() {
    insta::assert_snapshot!(traces(&[
        ("4.1.5 3 quorum", "lose pg1; rest; start pg1"),
        ("3.0.4 2 off", "kill-postgres pg1"),
        ("3.0.3 2 off", "kill-postgres pg1"),
        ("4.1.5 2 off", "set primary_start_timeout: 0; rest; kill-postgres pg1"),
        ("4.1.5 2 on", "kill-patroni pg1; rest; start pg1"),
        ("4.1.5 2 on watchdog", "freeze-patroni pg1"),
        ("4.1.5 2 on strict", "freeze pg2; rest; thaw pg2"),
        ("4.1.5 2 off", "watchdog pg1 /nowhere"),
    ]));
}

#[test]
fn traces_of_network_failures() {
    insta::assert_snapshot!(traces(&[
        ("4.1.5 2 off", "stop-dcs; wait 25000; start-dcs"),
        ("4.1.5 2 on", "isolate pg1; wait 45000; mend pg1"),
        ("4.1.5 2 off failsafe", "lose-dcs pg1; wait 45000; cut pg1 pg2"),
    ]));
}

#[test]
fn traces_of_sites() {
    insta::assert_snapshot!(traces(&[
        ("5.0.0 3 on strict sites=a,b,a cross=remote_only", "stop pg2; rest; start pg2"),
        ("5.0.0 3 on strict sites=a,b,a cross=remote_only", "site lose pg1"),
        ("5.0.0 3 quorum sites=a,b,b", "switch-site b; rest; crash pg2"),
        ("5.0.0 2 off backoff=25", "freeze-patroni pg1; wait 45000; thaw pg1"),
    ]));
}

#[test]
fn traces_of_commands() {
    insta::assert_snapshot!(traces(&[
        ("4.1.5 2 on", "restart pg2; rest; restart pg1; rest; reinit pg2"),
        ("2.1.7 2 on strict", "stop pg1; rest; start pg1"),
        ("4.1.5 2 off", "schedule pg2 25; wait 30000"),
        ("4.1.5 2 off", "tag pg2 {nofailover: true}; rest; switchover; request pg2; rest; crash pg1"),
        ("4.1.5 2 off", "set pause: true; rest; switchover pg2; rest; kill-postgres pg2; rest; set pause: false"),
        ("4.1.5 2 off", "set pause: true; rest; promote pg2; rest; set pause: false"),
    ]));
}
