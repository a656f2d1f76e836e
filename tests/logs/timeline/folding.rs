//! Repetitions become runs, and nothing that decides is dropped.

use patrolint_logs::options::LogOptions;

use super::{diagnose_with, events, logged};

const LEADS: &str = "INFO: no action. I am (pg1), the leader with the lock";
const FAILS: &str = "ERROR: Error communicating with DCS";

fn runs(lines: &[(u32, &str)]) -> Vec<(&'static str, usize)> {
    events(&[("pg1.log", logged(lines))]).iter().map(|event| (event.id.expect("it is named"), event.count)).collect()
}

#[test]
fn a_loop_that_fails_for_hours_is_a_few_runs() {
    let pids: Vec<String> = (0..4000).map(|pid| format!("INFO: postmaster pid={pid}")).collect();
    let lines: Vec<_> = (0..)
        .step_by(10)
        .zip(&pids)
        .flat_map(|(at, pid)| [(at, pid.as_str()), (at + 1, "INFO: failed to start postgres")])
        .collect();
    assert_eq!(runs(&lines), [("patroni.postmaster_started", 4000), ("patroni.start_failed", 4000)]);
}

#[test]
fn a_recovery_and_a_stall_stay_visible() {
    let expected = [("patroni.leads", 2), ("patroni.dcs_silent", 2), ("patroni.leads", 2)];
    assert_eq!(runs(&[(0, LEADS), (5, LEADS), (6, FAILS), (8, FAILS), (10, LEADS), (15, LEADS)]), expected);
    assert_eq!(
        runs(&[(0, LEADS), (10, LEADS), (50, LEADS), (60, LEADS)]),
        [("patroni.leads", 2), ("patroni.leads", 2)]
    );
}

#[test]
fn a_line_in_two_files_counts_once() {
    let log = logged(&[(0, LEADS), (5, FAILS), (8, FAILS), (9, "INFO: Leader key released")]);
    let journal: String =
        log.lines().map(|line| format!("May 19 {} db1 patroni[8]: {line}\n", &line[11..19])).collect();
    let counts: Vec<usize> =
        events(&[("patroni.log", log), ("journal.txt", journal)]).iter().map(|event| event.count).collect();
    assert_eq!(counts, [1, 2, 1]);
}

#[test]
fn a_window_selects_lines_and_an_empty_one_is_no_all_clear() {
    let files = [(
        "pg1.log",
        logged(&[(0, LEADS), (60, FAILS), (120, FAILS), (180, FAILS), (3600, "INFO: Leader key released")]),
    )];
    let within = |since: &str, until: &str| {
        let mut options = LogOptions::default();
        (options.since, options.until) = (since.parse().ok(), until.parse().ok());
        let report = diagnose_with(&files, options);
        let events = report.diagnosis.material.timeline.events.iter();
        (
            events.map(|event| (event.member.clone().expect("pg1 names itself"), event.count)).collect::<Vec<_>>(),
            report.coverage.is_complete(),
        )
    };
    assert_eq!(within("2026-05-19 10:01:30", "2026-05-19 10:30").0, [("pg1".to_owned(), 2)]);
    assert_eq!(within("5m", "").0, [("pg1".to_owned(), 1)]);
    assert_eq!(within("2027-01-01", ""), (Vec::new(), false));
}
