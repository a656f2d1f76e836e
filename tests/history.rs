//! `diagnose` keeps faults apart that a healthy stretch separates, and says less from fewer logs.

use std::ops::Range;

use serde_json::{Value, json};

use crate::cli::{file, finish, folder, program};

const LEADS: &str = "the leader with the lock";

fn line(second: u32, message: &str) -> String {
    format!("2026-05-19 10:{:02}:{:02},000 {message}\n", second / 60, second % 60)
}

fn loops(member: &str, seconds: Range<u32>, role: &str) -> String {
    seconds.step_by(10).map(|second| line(second, &format!("INFO: no action. I am ({member}), {role}"))).collect()
}

fn following(leader: &str) -> String {
    format!("a secondary, and following a leader ({leader})")
}

fn incidents(test: &str, lines: &[String]) -> Vec<Value> {
    let log = file(&folder(test), "pg1.log", lines.concat());
    let report: Value =
        serde_json::from_str(&finish(&mut program(&["diagnose", "--json", &log])).stdout).expect("JSON");
    report["incidents"].as_array().expect("a list").clone()
}

#[test]
fn an_outage_ends_when_the_former_leader_follows_another() {
    let lines = [
        loops("pg1", 0..40, LEADS),
        line(45, "INFO: demoted self because DCS is not accessible and I was a leader"),
        loops("pg1", 70..200, &following("pg2")),
        line(205, "INFO: promoted self to leader by acquiring session lock"),
        loops("pg1", 210..250, LEADS),
    ];
    let found = incidents("history-former-leader", &lines);
    assert_eq!(found[0]["writes_down"], json!({"min_seconds": 0, "max_seconds": 40}));
    assert_eq!((&found[1]["leader"], &found[1]["winner"]), (&json!("pg2"), &json!("pg1")));
    assert!(found.iter().all(|incident| incident["ongoing"] == false));
}

#[test]
fn an_error_before_a_healthy_stretch_is_not_the_cause_of_a_later_fault() {
    let refused = |second| {
        line(
            second,
            "ERROR: Request to server http://10.0.0.3:2379 failed: MaxRetryError('[Errno 111] Connection refused')",
        )
    };
    let lines = [
        loops("pg1", 0..30, LEADS),
        refused(25),
        loops("pg1", 30..100, LEADS),
        refused(100),
        line(105, "ERROR: Error communicating with DCS"),
        line(106, "INFO: demoted self because DCS is not accessible and I was a leader"),
    ];
    let found = incidents("history-repaired-cause", &lines);
    let root = &found.last().expect("the demotion")["chain"][0];
    assert!(root["code"] == "PTD310" && root["time"].to_string().contains("10:01:40"), "{root}");
}
