//! What was observed outranks `patrolint.yml`: its versions and its `exclude` never hide a part of a cluster's state.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::support::program::{Run, file, finish, folder, program};

/// Its members run Patroni 4.0.5, which has the bug PTL801, and PostgreSQL 15.
const CAPTURE: &str = "fixtures/captured/quorum-405-3n-nc1";
const DUMP: &str = "dcs/etcdctl-get.json";

/// It has a key that Patroni reads only since 4.0.
const CONFIGURATION: &str = "scope: shop\nname: db1\netcd3: {hosts: 192.0.2.11:2379}\n\
    restapi: {listen: 192.0.2.1:8008}\npostgresql: {listen: 192.0.2.1:5432, data_dir: /data}\n\
    bootstrap: {dcs: {member_slots_ttl: 30min}}\n";

fn recorded(name: &str) -> Vec<u8> {
    fs::read(Path::new(CAPTURE).join(name)).expect("the capture has it")
}

/// A repository with these settings, and the state of a cluster in `state`.
fn repository(name: &str, settings: &str) -> PathBuf {
    let top = folder(name);
    file(&top, "patrolint.yml", settings);
    file(&top, "state/dump.json", recorded(DUMP));
    file(&top, "state/rest/pg1.json", recorded("rest/pg1/patroni.json"));
    file(&top, "state/logs/pg1.log", recorded("logs/pg1.log"));
    top
}

fn run(top: &Path, line: &str) -> Run {
    finish(program(&Vec::from_iter(line.split(' '))).current_dir(top))
}

#[track_caller]
fn answer(top: &Path, line: &str) -> Value {
    let run = run(top, &format!("{line} --format json"));
    serde_json::from_str(&run.stdout).unwrap_or_else(|_| panic!("{}", run.output()))
}

fn codes(answer: &Value) -> Vec<&str> {
    answer["findings"].as_array().expect("a list").iter().filter_map(|finding| finding["code"].as_str()).collect()
}

/// The assumptions that name the settings.
fn notes(answer: &Value) -> Vec<&str> {
    let assumptions = answer["coverage"]["assumptions"].as_array().expect("a list").iter();
    assumptions.filter_map(Value::as_str).filter(|text| text.contains("patrolint.yml")).collect()
}

/// The files that `check` leaves out because of the settings.
fn left_out(top: &Path, path: &str) -> Vec<String> {
    let answer = answer(top, &format!("check {path}"));
    let skipped = answer["inputs"]["skipped"].as_array().expect("a list").iter();
    let excluded = skipped.filter(|it| it["reason"] == "patrolint.yml leaves it out");
    excluded.map(|it| it["file"].as_str().expect("a name").to_owned()).collect()
}

#[test]
fn the_versions_of_members_outrank_the_settings_and_an_option_outranks_both() {
    let top = repository("precedence-observed", "patroni_version: 4.0.6\npostgres_version: 17\n");
    let expected = [
        "Members run Patroni 4.0.5, as they report, although patrolint.yml says 4.0.6.",
        "Members run PostgreSQL 15, as they report, although patrolint.yml says 17.",
    ];
    for line in ["check state", "status state", "predict switchover --candidate pg2 --settings patrolint.yml state"] {
        assert_eq!(notes(&answer(&top, line)), expected, "{line}");
        run(&top, line).exits(1);
    }
    assert!(codes(&answer(&top, "check state")).contains(&"PTL801"));
    let with_options = answer(&top, "check state --patroni-version 4.0.7 --postgres-version 16");
    assert!(!codes(&with_options).contains(&"PTL801") && notes(&with_options).is_empty(), "{with_options}");

    file(&top, "patrolint.yml", "patroni_version: 4.0.5\npostgres_version: 15\n");
    assert_eq!(notes(&answer(&top, "check state")), [""; 0]);
}

#[test]
fn the_settings_apply_where_the_input_shows_no_version() {
    let top = repository("precedence-open", "patroni_version: 3.3.2\n");
    file(&top, "shop/patroni.yml", CONFIGURATION);
    let of_option = answer(&top, "check shop --isolated --patroni-version 3.3.2");
    assert_ne!(codes(&of_option), codes(&answer(&top, "check shop --isolated")));
    assert_eq!(codes(&answer(&top, "check shop")), codes(&of_option));
    let beside_cluster = answer(&top, "check .");
    assert!(codes(&of_option).iter().chain([&"PTL801"]).all(|code| codes(&beside_cluster).contains(code)));

    file(&top, "patrolint.yml", "patroni_version: 4.0.5\n");
    file(&top, "list.txt", recorded("patronictl/list.txt"));
    assert_eq!(notes(&answer(&top, "status list.txt")), ["The members run Patroni 4.0.5, as patrolint.yml says."]);
}

#[test]
fn exclude_leaves_out_a_sample_but_no_part_of_the_state() {
    let top = repository("precedence-exclude", "exclude: [samples/, '*.log', rest/, old.yml]\n");
    file(&top, "samples/dump.json", recorded(DUMP));
    file(&top, "samples/pg2.log", recorded("logs/pg2.log"));
    file(&top, "state/old.yml", CONFIGURATION);
    assert_eq!(left_out(&top, "."), ["samples/dump.json", "samples/pg2.log", "state/old.yml"]);
    assert!(run(&top, "check .").stderr.starts_with("warning: patrolint.yml excludes state/logs/pg1.log and 1 more"));
    assert_eq!(left_out(&top, "samples"), [""; 0]);
    assert_eq!(left_out(&top, "samples/dump.json"), [""; 0]);

    file(&top, "patrolint.yml", "exclude: [samples/, state/]\n");
    file(&top, "shop/patroni.yml", CONFIGURATION);
    assert_eq!(left_out(&top, ".").len(), 6);
}

#[test]
fn status_reads_the_only_dump_whatever_is_excluded() {
    let top = repository("precedence-only-dump", "");
    let expected = answer(&top, "status state");
    for pattern in ["'*.json'", "dump.json", "state/", "'state/**'"] {
        file(&top, "patrolint.yml", format!("exclude: [{pattern}]\n"));
        assert_eq!(answer(&top, "status state"), expected, "{pattern}");
        assert_eq!(answer(&top, "status ."), expected, "{pattern}");
    }
}

#[test]
fn exclude_does_not_reach_into_a_capture() {
    let top = folder("precedence-capture");
    file(&top, "tickets/down.tar.zst", fs::read("fixtures/present/leader-dead.tar.zst").expect("it is recorded"));
    file(&top, "patrolint.yml", "");
    let verdicts = || ["status tickets/down.tar.zst", "check ."].map(|it| answer(&top, it));
    let expected = verdicts();
    for patterns in ["config/", "'*.jsonl', rest/, logs/", "dcs/"] {
        file(&top, "patrolint.yml", format!("exclude: [{patterns}]\n"));
        assert!(verdicts() == expected, "{patterns}");
    }
}
