//! Zones, skew, daylight saving time and New Year.

use patrolint_logs::timeline::ClockNote;

use super::{diagnose, events, logged};

const LEADS: &str = "INFO: no action. I am (pg1), the leader with the lock";

fn times(files: &[(&str, &str)]) -> Vec<String> {
    events(files).iter().map(|event| event.time.map(|time| time.iso()).unwrap_or_default()).collect()
}

#[test]
fn patronis_zone_follows_from_postgresql() {
    let patroni = logged(&[(0, LEADS), (7200, "INFO: postmaster pid=4411")]);
    let postgres = "2026-05-19 10:00:00.050 UTC [4411] LOG:  starting PostgreSQL 16.4 on x86_64-pc-linux-gnu\n";
    let expected = ["2026-05-19T08:00:00.100Z", "2026-05-19T10:00:00.050Z", "2026-05-19T10:00:00.100Z"];
    assert_eq!(times(&[("a.log", &patroni), ("b.log", postgres)]), expected);
}

#[test]
fn a_skew_is_corrected_and_reported_and_agreeing_clocks_are_left_alone() {
    let old = logged(&[(0, LEADS), (10, "INFO: Leader key released"), (11, "INFO: Lock owner: pg2; I am pg1")]);
    let new = |skew: u32| {
        logged(&[
            (skew, "INFO: Lock owner: pg1; I am pg2"),
            (10 + skew, "INFO: promoted self to leader by acquiring session lock"),
        ])
    };
    let notes =
        |skew| diagnose(&[("a.log", old.clone()), ("b.log", new(skew))]).diagnosis.material.timeline.clock_notes;
    assert_eq!(notes(0), []);
    let found = notes(20);
    assert!(
        matches!(&found[..], [ClockNote::Skew { member, ahead_ms: 17_000..=21_000, .. }] if member == "pg2"),
        "{found:?}"
    );
}

#[test]
fn the_end_of_summer_time_and_new_year_keep_the_order() {
    let autumn = format!("2026-10-25 02:59:58,000 {LEADS}\n2026-10-25 02:00:03,000 INFO: Leader key released\n");
    assert_eq!(times(&[("a.log", &autumn)]), ["2026-10-25T01:59:58.000", "2026-10-25T02:00:03.000"]);
    let kernel = "Dec 31 23:59:58 pg1 kernel: Out of memory: Killed process 1033 (postgres) total-vm:8921844kB\n";
    let patroni = format!("2027-01-01 00:00:03,000 {LEADS}\n");
    assert_eq!(
        times(&[("a.log", &patroni), ("kern.log", kernel)]),
        ["2026-12-31T23:59:58.000", "2027-01-01T00:00:03.000"]
    );
}

#[test]
fn what_the_clocks_cannot_establish_is_said() {
    let ambiguous = format!("05/06/2026 10:00:00 {LEADS}\n");
    let notes = |files: &[(&str, &str)]| diagnose(files).diagnosis.material.timeline.clock_notes;
    assert!(matches!(notes(&[("a.log", &ambiguous)])[..], [ClockNote::AmbiguousDates { .. }]));
    let other = "2026-06-05 10:00:01,000 INFO: Lock owner: pg1; I am pg2\n";
    assert_eq!(times(&[("a.log", &ambiguous), ("b.log", other)])[0], "2026-06-05T10:00:00.000");
    assert!(matches!(notes(&[("a.log", &ambiguous), ("b.log", other)])[..], [ClockNote::Unlinked { .. }]));
    assert!(notes(&[("a.log", LEADS), ("b.log", other)]).contains(&ClockNote::NoTimes { log: "a.log".to_owned() }));
}
