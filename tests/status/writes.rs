//! An application's error counts against the writes only while it keeps coming and no transaction commits.

use std::fs;
use std::path::Path;

use serde_json::json;

use crate::support::program::{file, finish, folder, program};

const CAPTURE: &str = "fixtures/status/healthy";
/// The minute in which it was taken. The leader is watched from second 18 to second 19.
const MINUTE: (&str, f64) = ("2026-12-26 19:02", 1_798_311_720.0);

/// The first word of `status` and of `diagnose` if the leader has logged an error each second until this one.
/// The error is new if the log begins earlier.
fn verdicts(last_error: u32, commits: u64, is_new: bool) -> [String; 2] {
    let root = folder(&format!("writes-{last_error}-{commits}-{is_new}"));
    let recorded = Path::new(env!("CARGO_MANIFEST_DIR")).join(CAPTURE);
    let read = |name: &str| fs::read_to_string(recorded.join(name)).expect("the capture has it");
    for name in ["capture.json", "dcs/keys.json", "dcs/servers.json", "rest/status.json"] {
        file(&root, &format!("demo/{name}"), read(name));
    }
    for member in ["pg1", "pg2", "pg3"] {
        for name in [format!("rest/{member}/patroni.json"), format!("sql/{member}.jsonl")] {
            file(&root, &format!("demo/{name}"), read(&name));
        }
    }
    let sample =
        |second: f64, id: u64| json!({"at": MINUTE.1 + second, "flushed": 100, "waiting": [], "last_commit": id});
    let samples = [sample(18.0, 700), sample(19.0, 700 + commits)];
    let writes = json!({"patrolint_probe": 1, "layer": "sql", "member": "pg1", "section": "writes", "value": samples});
    file(&root, "demo/sql/pg1.jsonl", format!("{}{writes}\n", read("sql/pg1.jsonl")));

    let healthy = (0..14).map(|it| {
        format!("2026-12-26 19:0{}:{}0,000 INFO: no action. I am (pg1), the leader with the lock\n", it / 6, it % 6)
    });
    file(&root, "logs/pg1/patroni.log", healthy.collect::<String>());
    let mut log =
        String::from(if is_new { "2026-12-26 19:00:00.000 UTC [100] LOG:  checkpoint starting: time\n" } else { "" });
    for second in 0..=last_error {
        log += &format!(
            "{}:{second:02}.500 UTC [200] ERROR:  cannot execute INSERT in a read-only transaction\n",
            MINUTE.0
        );
    }
    file(&root, "logs/pg1/postgresql.log", log);
    let sources = json!({"patrolint_log_sources": 1, "member": "pg1", "since": "2026-12-26T17:02:18Z", "missing": [], "sources": []});
    file(&root, "logs/pg1/sources.json", sources.to_string());
    ["status", "diagnose"].map(|command| {
        let run = finish(program(&[command]).arg(&root));
        run.stdout.split(' ').next().unwrap_or_default().to_owned()
    })
}

#[test]
fn an_error_that_comes_while_nothing_commits_is_an_outage() {
    assert_eq!(verdicts(18, 0, true), ["CRITICAL"; 2]);
}

#[test]
fn commits_show_that_the_error_is_that_of_one_application() {
    assert_eq!(verdicts(18, 1, true), ["OK"; 2]);
    assert_eq!(verdicts(18, 1, false), ["OK"; 2]);
}

#[test]
fn a_watch_in_which_nothing_was_tried_shows_no_outage() {
    assert_eq!(verdicts(15, 0, true), ["WARNING"; 2]);
}

#[test]
fn an_error_that_is_as_old_as_the_log_still_prevents_an_all_clear() {
    assert_eq!(verdicts(18, 0, false), ["WARNING"; 2]);
}
