//! A REST answer that a log quotes is a fact about its own moment.

use std::fs;

use crate::cli::{file, finish, folder, program};
use crate::history::{LEADS, following, line, loops};

const CAPTURE: &str = "fixtures/captured/scheduled-switchover-415";

/// What `show cluster` prints for a log and some parts of the capture, in which pg3 leads on timeline 4.
fn show(test: &str, log: &str, parts: &[&str]) -> String {
    let mut command = program(&["show", "cluster"]);
    command.args(parts.iter().map(|part| format!("{CAPTURE}/{part}")));
    finish(command.arg(file(&folder(test), "patroni.log", log))).stdout
}

fn answer_of_pg1() -> String {
    let body = r#"{"state": "running", "role": "replica", "xlog": {"received_location": 9}, "timeline": 777}"#;
    line(52, &format!("INFO: Got response from pg1 http://10.0.0.1:8008/patroni: {body}"))
}

#[test]
fn it_counts_only_where_no_other_input_shows_the_member_differently() {
    let log = loops("pg3", 0..50, LEADS) + &answer_of_pg1() + &loops("pg3", 55..70, LEADS);
    let alone = show("logged-other", &log, &[]);
    assert!(alone.contains("777"), "{alone}");
    for part in ["dcs/etcdctl-get.json", "patronictl/list.txt", "rest/pg3/patroni.json"] {
        let shown = show("logged-other", &log, &[part]);
        assert!(shown.contains("pg3") && !shown.contains("777"), "{part}: {shown}");
    }
}

#[test]
fn it_ends_with_the_race_in_which_it_was_given() {
    let race = loops("pg2", 0..50, &following("pg3")) + &answer_of_pg1();
    assert!(show("logged-race", &race, &[]).contains("777"));
    for winner in ["pg1", "pg3"] {
        let shown = show("logged-race", &(race.clone() + &loops("pg2", 55..70, &following(winner))), &[]);
        assert!(shown.contains(winner) && !shown.contains("777"), "{shown}");
    }
}

#[test]
fn its_age_is_no_stalled_loop() {
    let root = folder("logged-age");
    for part in
        ["capture.json", "dcs/etcdctl-get.json", "rest/pg1/patroni.json", "rest/pg2/patroni.json", "logs/pg2.log"]
    {
        file(&root, part, fs::read(format!("{CAPTURE}/{part}")).expect("a recorded file"));
    }
    let status = finish(program(&["status"]).arg(root)).stdout;
    assert!(status.contains("pg3") && !status.contains("CRITICAL") && !status.contains("PTL442"), "{status}");
}

#[test]
fn a_dump_does_not_hide_a_failed_watchdog() {
    for has_failed in [false, true] {
        let body = serde_json::json!({"state": "running", "role": "replica", "timeline": 1, "replication_state": "streaming",
            "xlog": {"received_location": 999_999_999}, "watchdog_failed": has_failed});
        let log = loops("pg1", 0..50, LEADS)
            + &line(52, &format!("INFO: Got response from pg3 http://10.0.0.3:8008/patroni: {body}"));
        let mut command = program(&["plan", "switchover", "--candidate", "pg3", "fixtures/status/healthy/dcs"]);
        let plan = finish(command.arg(file(&folder("logged-watchdog"), "patroni.log", log))).stdout;
        assert_eq!(plan.starts_with("GO"), !has_failed, "{plan}");
    }
}
