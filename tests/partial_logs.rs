//! No part of the logs of a switchover that failed says that it went well.

use std::fs;

use crate::cli::{file, finish, folder, program};

/// Each recording with its former leader, its candidate, and the member that took over instead.
const FAILED: [(&str, [&str; 3]); 3] = [
    ("fixtures/tickets/pre-promote", ["pg1", "pg2", "pg3"]),
    ("fixtures/tickets/pre-promote-after-success", ["pg1", "pg2", "pg3"]),
    ("fixtures/tickets/watchdog", ["pg2", "pg1", "pg3"]),
];

#[test]
fn no_set_of_logs_shows_the_candidate_as_the_new_leader() {
    for (recording, [former, candidate, winner]) in FAILED {
        for members in [&[former][..], &[candidate], &[former, candidate], &[former, winner], &[candidate, winner]] {
            let logs = Vec::from_iter(members.iter().map(|member| format!("{recording}/{member}.log")));
            let answer = finish(program(&["diagnose", "-v"]).args(&logs)).stdout;
            let words = Vec::from_iter(answer.split_whitespace()).join(" ");
            for claim in [format!("→ {candidate} was completed"), format!("{candidate} became the leader")] {
                assert!(!words.contains(&claim), "{logs:?}: {answer}");
            }
            assert!(words.contains("Switchover") && !answer.starts_with("OK"), "{logs:?}: {answer}");
        }
    }
}

#[test]
fn the_log_of_the_former_leader_prevents_a_go_for_the_same_candidate() {
    for (recording, [former, candidate, _]) in FAILED {
        let ticket = fs::read_to_string(format!("{recording}/ticket.txt")).expect("a ticket");
        let list = ticket.find("patroni.yml list").and_then(|at| ticket[..at].rfind('$')).expect("a list");
        let table = file(&folder("partial-logs-table"), "ticket.txt", &ticket[list..]);
        let log = format!("{recording}/{former}.log");
        let plan = finish(&mut program(&["plan", "switchover", "--candidate", candidate, &table, &log])).stdout;
        assert!(plan.starts_with("UNDETERMINED"), "{recording}: {plan}");
    }
}

#[test]
fn no_cut_after_the_candidate_took_the_key_is_an_all_clear() {
    for (recording, [_, candidate, _]) in FAILED {
        let log = fs::read_to_string(format!("{recording}/{candidate}.log")).expect("a log");
        let lines = Vec::from_iter(log.split_inclusive('\n'));
        let taken = lines.iter().position(|line| line.contains("after acquiring leader lock")).expect("a leader race");
        for last in taken..taken + 8 {
            let part = file(&folder("partial-logs-cut"), &format!("{candidate}.log"), lines[..=last].concat());
            let answer = finish(&mut program(&["diagnose", &part])).stdout;
            assert!(!answer.starts_with("OK"), "{recording}, up to {}{answer}", lines[last]);
        }
    }
}

#[test]
fn a_failover_goes_to_the_member_that_takes_over_after_a_cancelled_promotion() {
    let (recording, _) = FAILED[0];
    // Without the lines on the request, these are the logs of a failover.
    let lines = |member: &str| {
        let log = fs::read_to_string(format!("{recording}/{member}.log")).expect("a log");
        let is_of_request = |line: &str| line.contains("failover key") || line.contains("switchover");
        Vec::from_iter(log.split_inclusive('\n').filter(|line| !is_of_request(line)).map(str::to_owned))
    };
    let root = folder("partial-logs-failover");
    let [second, third] = ["pg2", "pg3"].map(|member| file(&root, &format!("{member}.log"), lines(member).concat()));
    for logs in [&[&second][..], &[&second, &third]] {
        let answer = finish(program(&["diagnose", "-v"]).args(logs)).stdout;
        assert!(answer.contains("Failover pg1 → pg3 was completed") && answer.contains("PTD451"), "{answer}");
        assert!(answer.contains("Found 1 incident"), "{answer}");
    }
}
