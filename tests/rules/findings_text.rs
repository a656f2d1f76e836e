//! The texts of `check` and `diagnose`: the answer comes first, a healthy one is short, and one cause is one finding.

use std::path::PathBuf;

use crate::support::program::{file, finish, folder, program};

fn text(arguments: &[&str]) -> String {
    finish(program(arguments).env("COLUMNS", "80").current_dir(env!("CARGO_MANIFEST_DIR"))).stdout
}

/// Three nodes whose `bootstrap.pg_hba` refuses replication.
fn nodes(name: &str) -> PathBuf {
    let top = folder(name);
    for number in 1..=3 {
        let node = format!(
            "scope: demo\nname: pg{number}\nbootstrap:\n  pg_hba: [host all all 10.0.0.0/24 md5]\npostgresql:\n  \
             listen: '*:5432'\n  connect_address: 10.0.0.{number}:5432\n  authentication: {{replication: {{username: repl}}}}\n"
        );
        file(&top, &format!("pg{number}/patroni.yml"), node);
    }
    top
}

#[test]
fn members_are_checked_against_a_pg_hba_conf() {
    for (path, line, count) in [
        ("pg_hba.conf", "nobody 203.0.113.9/32", 3),
        ("pg_hba.conf", "nobody 10.0.0.0/24", 3),
        ("pg_hba.conf", "repl 10.0.0.2/31", 1),
        ("pg_hba.conf", "repl 10.0.0.0/24", 0),
        // The file of one node says nothing about the others.
        ("pg1/pg_hba.conf", "repl 10.0.0.0/24", 3),
    ] {
        let top = nodes("text-hba");
        file(&top, path, format!("host all,replication all 127.0.0.1/32 md5\nhost replication {line} md5\n"));
        let found = text(&["check", "--isolated", "--select", "PTL437", "--format", "github", &top.to_string_lossy()]);
        assert!(found.lines().all(|line| !line.starts_with("::") || line.starts_with("::warning ")), "{found}");
        assert_eq!(found.matches("refuses replication from").count(), count, "{path}, {line}: {found}");
    }
}

#[test]
fn one_cause_on_three_nodes_is_one_finding_with_the_help_for_each() {
    let top = nodes("text-grouped").to_string_lossy().into_owned();
    let check = |format| text(&["check", "--isolated", "--select", "PTL437", "--format", format, &top]);
    for found in [check("text"), check("markdown")] {
        assert!(found.lines().next().is_some_and(|line| line.contains("1 warning")), "{found}");
        assert!((1..=3).all(|number| found.contains(&format!("repl 10.0.0.{number}/32"))), "{found}");
    }
    let json = check("json");
    assert_eq!(json.matches(r#""code": "PTL437""#).count(), 1);
    assert!((1..=3).all(|number| json.contains(&format!("repl 10.0.0.{number}/32"))), "{json}");
}

#[test]
fn a_healthy_answer_has_at_most_15_rows() {
    for input in ["fixtures/status/healthy", "fixtures/healthy/consul", "fixtures/repositories/vendors/autobase"] {
        let found = text(&["check", input]);
        assert!(found.starts_with("OK  No ") && found.lines().count() <= 15, "{input}: {found}");
    }
    let diagnosis = text(&["diagnose", "fixtures/status/healthy"]);
    assert!(diagnosis.lines().count() <= 15, "{diagnosis}");
    insta::assert_snapshot!(diagnosis);
}

#[test]
fn notes_are_shown_in_full_on_request() {
    let check = |options: &[&str]| text(&[&["check", "fixtures/repositories/vendors/autobase"], options].concat());
    let usual = check(&[]);
    assert!(usual.contains("\nOptional") && !usual.contains("note["), "{usual}");
    for options in [&["-v"][..], &["--fail-on", "note"], &["--select", "PTL"]] {
        assert!(check(options).contains("\nnote["), "{options:?}");
    }
}

#[test]
fn a_check_that_runs_no_rule_is_not_ok() {
    let found = text(&["check", "--select", "PTL413", "fixtures/repositories/vendors/autobase"]);
    assert!(found.starts_with("SKIPPED  Nothing was checked"), "{found}");
}

#[test]
fn raw_json_is_shown_only_with_verbose() {
    let input = "fixtures/field/order-of-findings";
    let usual = text(&["check", input]);
    assert!(usual.contains("from: DCS key /") && !usual.contains("[dcs:"), "{usual}");
    assert!(text(&["check", "-v", input]).contains("[dcs:"));
}

#[test]
fn a_diagnosis_explains_placeholders_and_shortens_paths() {
    let log = "2026-01-05 08:00:00,000 INFO: received switchover request with leader=n1 candidate=n2 scheduled_at=None\n\
               2026-01-05 08:00:00,100 INFO: Lock owner: n1; I am n1\n\
               2026-01-05 08:00:00,200 INFO: Member n2 exceeds maximum replication lag\n\
               2026-01-05 08:00:00,300 WARNING: switchover: no healthy members found, switchover is not possible\n";
    let found = text(&["diagnose", &file(&folder("text-diagnosis"), "logs/n1.log", log)]);
    assert!(found.contains(" n1.log:3: "), "{found}");
    insta::assert_snapshot!(found);
}
