//! `patrolint.yml`, allowances, baselines and revisions: what a user decides about findings.

use std::path::Path;
use std::process::Command;

use patrolint_lint::settings::{Home, Settings};
use patrolint_model::source_map::SourceMap;
use serde_json::{Value, json};

use crate::support::program::{Run, file, finish, folder, program};
use crate::support::schema;

/// A file with three findings: an error (PTL702), and two warnings (PTL101, PTL201).
const PATRONI: &str = "\
scope: demo
name: pg1
etcd3:
  hosts: [192.0.2.11:2379, 192.0.2.12:2379, 192.0.2.13:2379]
restapi:
  listen: 0.0.0.0:8008
  connect_address: 192.0.2.1:8008
  authentication: {username: patroni, password: correct horse}
bootstrap:
  dcs:
    ttl: 20
    loop_wait: 10
    retry_timeout: 10
    maximum_lag_on_failver: 1048576
postgresql:
  listen: 0.0.0.0:5432
  connect_address: 192.0.2.1:5432
  data_dir: /var/lib/postgresql/15/main
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
  pg_hba:
  - host all all 0.0.0.0/0 trust
  - host replication replicator 127.0.0.1/32 scram-sha-256
  - host replication replicator 192.0.2.0/24 scram-sha-256
";

/// Runs in a folder.
fn run(folder: &Path, arguments: &[&str]) -> Run {
    finish(program(arguments).current_dir(folder))
}

/// `CODE severity` of each finding, without the note on the password of the REST API.
#[track_caller]
fn found(folder: &Path, arguments: &[&str]) -> Vec<String> {
    let document = document(folder, arguments);
    let findings = document["findings"].as_array().expect("a list").iter();
    let mut found: Vec<String> = findings
        .filter(|finding| finding["code"] != "PTL716")
        .map(|finding| [&finding["code"], &finding["severity"]].map(|it| it.as_str().expect("a string")).join(" "))
        .collect();
    found.sort();
    found
}

#[track_caller]
fn document(folder: &Path, arguments: &[&str]) -> Value {
    let run = run(folder, &[&["check", "--format", "json"], arguments].concat());
    let document = serde_json::from_str(&run.stdout).unwrap_or_else(|_| panic!("{}", run.output()));
    schema::assert_valid("check.schema.json", &document);
    document
}

const ALL: [&str; 3] = ["PTL101 warning", "PTL201 warning", "PTL702 error"];

#[test]
fn the_nearest_settings_above_the_input_apply() {
    let top = folder("settings-found");
    file(&top, "a/b/patroni.yml", PATRONI);
    assert_eq!(found(&top, &["a/b/patroni.yml"]), ALL);

    file(&top, "patrolint.yml", "severity: {PTL702: off}\n");
    assert_eq!(found(&top, &["a/b/patroni.yml"]), ALL[..2]);
    assert_eq!(found(&top.join("a"), &["b"]), ALL[..2]);
    file(&top, "a/.patrolint.yml", "severity: {unknown-key: off}\n");
    assert_eq!(found(&top, &["a/b/patroni.yml"]), ALL[1..]);
    assert_eq!(found(&top, &["--isolated", "a/b/patroni.yml"]), ALL);
    assert_eq!(found(&top, &["--settings", "patrolint.yml", "a/b/patroni.yml"]), ALL[..2]);
    // Both files lie above it, and neither is an input.
    let read = &document(&top, &["."])["inputs"];
    assert_eq!(read["skipped"], json!([{"file": "a/.patrolint.yml", "reason": "it is hidden"}]), "{read}");
    // The top of a repository ends the search.
    std::fs::create_dir(top.join("a/b/.git")).expect("a folder can be made");
    assert_eq!(found(&top, &["a/b/patroni.yml"]), ALL);
}

#[test]
fn severities_of_rules_groups_files_and_profiles() {
    let top = folder("settings-severities");
    file(&top, "staging/patroni.yml", PATRONI);
    let check = |settings: &str, options: &[&str], expected: &[&str]| {
        file(&top, "patrolint.yml", settings);
        assert_eq!(found(&top, &[options, &["."]].concat()), expected, "{settings}");
    };
    check("severity: {timing: off, security: note}\n", &[], &["PTL101 warning", "PTL702 note"]);
    check(
        "severity: {security: note, pg-hba-trust: warning, schema: error}\n",
        &[],
        &["PTL101 error", "PTL201 warning", "PTL702 warning"],
    );
    check("overrides: [{files: [staging/], severity: {timing: off}}]\n", &[], &[ALL[0], ALL[2]]);
    check("overrides: [{files: [production/], severity: {timing: off}}]\n", &[], &ALL);
    check("report: error\n", &[], &ALL[2..]);
    check(
        "profile: strict\nprofiles: {strict: {severity: {PTL201: error}}}\n",
        &[],
        &["PTL101 warning", "PTL201 error", "PTL702 error"],
    );
    check("severity: {security: off}\n", &["--profile", "audit"], &ALL);
    check("exclude: ['staging/**']\n", &[], &[]);
}

#[test]
fn exit_codes_follow_the_settings_unless_an_option_is_given() {
    let top = folder("settings-threshold");
    file(&top, "patroni.yml", PATRONI.replace("  - host all all 0.0.0.0/0 trust\n", ""));
    let check = |settings: &str, options: &[&str], code: i32| {
        file(&top, "patrolint.yml", settings);
        run(&top, &[&["check", "patroni.yml"], options].concat()).exits(code);
    };
    check("", &[], 0);
    check("fail_on: warning\n", &[], 1);
    check("fail_on: warning\n", &["--fail-on", "error"], 0);
    check("", &["--profile", "ci"], 1);
    check("fail_on: note\n", &["--profile", "support"], 0);
    check("exclude: [patroni.yml]\n", &["--fail-on", "note"], 0);
}

#[test]
fn allowances_hold_for_files_the_dcs_and_rest_answers() {
    let top = folder("settings-allow");
    file(&top, "patroni.yml", PATRONI);
    let allow = |entries: &str| file(&top, "patrolint.yml", format!("allow:\n{entries}"));

    allow("- {rule: PTL702, place: patroni.yml, reason: a test bed, owner: the team, until: 2027-03-31}\n");
    let document = document(&top, &["--now", "2027-03-31T23:00:00Z", "."]);
    let suppressed = &document["suppressed"][0];
    assert_eq!(suppressed["finding"]["code"], "PTL702");
    assert_eq!(
        [&suppressed["by"], &suppressed["reason"], &suppressed["owner"], &suppressed["until"]],
        ["settings", "a test bed", "the team", "2027-03-31"]
    );
    let later = ["--now", "2027-04-01T00:00:00Z", "."];
    assert_eq!(found(&top, &later), ["PTL101 warning", "PTL201 warning", "PTL702 error", "PTL903 warning"]);

    allow("- {rule: PTL702, place: other/, reason: a test bed}\n");
    assert_eq!(found(&top, &["."]), ["PTL101 warning", "PTL201 warning", "PTL702 error", "PTL901 warning"]);
    // It may be about files that this run does not read.
    assert_eq!(found(&top, &["patroni.yml"]), ALL);
    allow("- {rule: PTL702}\n");
    assert_eq!(found(&top, &["patroni.yml"]), ["PTL101 warning", "PTL201 warning", "PTL702 error", "PTL902 warning"]);

    let capture = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/captured/quorum-405-3n-nc1");
    let recorded = ["--settings", "patrolint.yml", capture.to_str().expect("UTF-8")];
    allow(
        "- {rule: quorum-named-candidate-refused, place: 'dcs:/service/demo/members/pg1', reason: the upgrade is planned}\n",
    );
    let after = self::document(&top, &recorded);
    assert_eq!(after["suppressed"][0]["finding"]["code"], "PTL801");
    assert!(found(&top, &recorded).iter().all(|finding| !finding.starts_with("PTL801")));
}

#[test]
fn a_place_is_a_file_a_key_or_a_member() {
    let check = |place: &str, name: &str, expected: bool| {
        let text = format!("allow: [{{rule: PTL702, place: '{place}', reason: a}}]");
        let home = Home { folder: "/srv/repository".into(), run_in: "/srv/repository/sub".into() };
        let settings = Settings::read(&mut SourceMap::default(), "patrolint.yml", &text, home, None).expect("valid");
        assert_eq!(settings.covers(&settings.allowances[0], Some(name)), expected, "{place} {name}");
    };
    check("sub/patroni.yml", "patroni.yml", true);
    check("patroni.yml", "../other/patroni.yml", true);
    check("other/", "../other/patroni.yml", true);
    check("other/", "/srv/repository/other/patroni.yml", true);
    check("/other/", "patroni.yml", false);
    check("/patroni.yml", "/etc/patroni.yml", false);
    check("dcs:/service/demo/config", "dcs:/service/demo/config", true);
    check("dcs:/service/*/config", "dcs:/service/demo/config", true);
    check("dcs:/service/demo/config", "dcs:/service/other/config", false);
    check("pg2", "dcs:/service/demo/members/pg2", true);
    check("pg2", "rest:pg2/patroni", true);
    check("rest:pg2", "rest:pg2/patroni", true);
    check("pg2", "rest:pg3/patroni", false);
}

#[test]
fn mistakes_are_named_with_what_was_meant() {
    let top = folder("settings-mistakes");
    file(&top, "patroni.yml", PATRONI);
    let check = |settings: &str, expected: &str| {
        file(&top, "patrolint.yml", settings);
        let run = run(&top, &["check", "patroni.yml"]).exits(2);
        assert_eq!(run.stderr, format!("error: {expected}\n"), "{settings}");
    };
    check("severty: {}\n", "patrolint.yml:1:1: there is no key severty\nhelp: did you mean severity?");
    check(
        "allow:\n- rule: PTL702\n  reson: x\n",
        "patrolint.yml:3:3: there is no key reson in allow[0]\nhelp: did you mean reason?",
    );
    check("severity: {PTL702: mild}\n", "patrolint.yml:1:11: severity: mild is none of error, warning, note and off");
    check(
        "severity: {pg-hba-trsut: off}\n",
        "patrolint.yml: severity: there is no rule or group pg-hba-trsut\nhelp: did you mean pg-hba-trust?",
    );
    check("profile: cii\n", "patrolint.yml:1:10: there is no profile cii\nhelp: did you mean ci?");
    check("patroni_version: four\n", "patrolint.yml:1:18: this is not a Patroni version; write it like 4.0.6");
    check(
        "allow: [{rule: a, reason: b, until: soon}]\n",
        "patrolint.yml:1:37: soon is not a date: write it like 2027-03-31",
    );
    check("fail_on: []\n", "patrolint.yml:1:10: fail_on: invalid type: sequence, expected a string");
}

#[test]
fn the_schema_has_the_keys_that_are_read() {
    let top = folder("settings-schema");
    file(&top, "patroni.yml", PATRONI);
    let schema: Value = serde_json::from_str(&run(&top, &["schema", "settings"]).exits(0).stdout).expect("it is JSON");
    let keys = |pointer: &str| -> Vec<String> {
        let mut keys: Vec<String> =
            schema.pointer(pointer).and_then(Value::as_object).expect("keys").keys().cloned().collect();
        keys.sort();
        keys
    };
    for (settings, pointer) in [
        ("$x: 1\n", "/properties"),
        ("profiles: {a: {$x: 1}}\n", "/$defs/profile/properties"),
        ("allow: [{$x: 1}]\n", "/properties/allow/items/properties"),
        ("overrides: [{$x: 1}]\n", "/properties/overrides/items/properties"),
    ] {
        let settings = settings.replace("$x", "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx");
        file(&top, "patrolint.yml", settings);
        let run = run(&top, &["check", "patroni.yml"]).exits(2);
        assert!(run.stderr.ends_with(&format!("help: write one of {}\n", keys(pointer).join(", "))), "{}", run.stderr);
    }
}

#[test]
fn a_baseline_does_not_hide_the_same_key_in_another_section() {
    let top = folder("settings-baseline-moved");
    file(&top, "patroni.yml", "scope: demo\nname: pg1\nrestapi: {zzqq: 1}\n");
    run(&top, &["baseline", "-o", "known.json", "."]).exits(0);
    let check = ["--baseline", "known.json", "--select", "PTL101", "."];
    assert_eq!(found(&top, &check), [""; 0]);
    file(&top, "patroni.yml", "scope: demo\nname: pg1\nrestapi: {}\nzzqq: 1\n");
    assert_eq!(found(&top, &check), ["PTL101 warning"]);

    // An earlier version had other words.
    let entry = r#"{"file": "patroni.yml", "code": "PTL101", "message": "Patroni has no key zzqq in restapi", "fingerprint": "0"}"#;
    file(&top, "known.json", format!(r#"{{"schema_version": 1, "findings": [{entry}]}}"#));
    assert_eq!(found(&top, &check), ["PTL101 warning"]);
    file(&top, "patroni.yml", "scope: demo\nname: pg1\nrestapi: {zzqq: 1}\n");
    assert_eq!(found(&top, &check), [""; 0]);
}

#[test]
fn a_baseline_hides_what_was_there_before() {
    let top = folder("settings-baseline");
    file(&top, "patroni.yml", PATRONI);
    run(&top, &["baseline", "-o", "known.json", "."]).exits(0);
    let text = std::fs::read_to_string(top.join("known.json")).expect("it is written");
    schema::assert_valid("baseline.schema.json", &serde_json::from_str(&text).expect("it is JSON"));

    // Lines move.
    file(&top, "patroni.yml", format!("# Node 1\n\n{PATRONI}"));
    assert_eq!(found(&top, &["--baseline", "known.json", "."]), [""; 0]);
    file(&top, "patrolint.yml", "baseline: known.json\n");
    assert_eq!(found(&top, &["."]), [""; 0]);
    file(&top, "patroni.yml", PATRONI.replace("ttl: 20", "ttl: 21").replace("_failver", "_failover"));
    assert_eq!(found(&top, &["."]), ["PTL201 warning", "PTL904 note"]);
    run(&top, &["check", "--baseline", "patroni.yml", "."]).exits(2);
}

#[test]
fn only_what_a_branch_adds_is_reported() {
    let top = folder("settings-revision");
    let git = |arguments: &[&str]| {
        let identity = ["-c", "user.name=a", "-c", "user.email=a@example.org", "-c", "init.defaultBranch=main"];
        let run = Command::new("git").current_dir(&top).args(identity).args(arguments).output().expect("git runs");
        assert!(run.status.success(), "{}", String::from_utf8_lossy(&run.stderr));
    };
    git(&["init", "--quiet"]);
    file(&top, "pg1/patroni.yml", PATRONI);
    git(&["add", "."]);
    git(&["commit", "--quiet", "-m", "one"]);
    git(&["checkout", "--quiet", "-b", "topic"]);
    let since = ["--changed-since", "main", "."];
    assert_eq!(found(&top, &since), [""; 0]);

    git(&["mv", "pg1", "node1"]);
    assert_eq!(found(&top, &since), [""; 0], "a new name is no change");
    file(&top, "node1/patroni.yml", format!("# One\n{PATRONI}").replace("loop_wait: 10", "loop_wait: 12"));
    assert_eq!(found(&top, &since), ["PTL201 warning"]);
    git(&["commit", "--quiet", "-am", "two"]);
    assert_eq!(found(&top, &since), ["PTL201 warning"]);
    // From a folder below the top, and a file that git does not track.
    file(&top, "new/patroni.yml", PATRONI.replace("demo", "other"));
    assert_eq!(found(&top.join("new"), &["--changed-since", "main", "."]), ALL);

    let run = run(&top, &["check", "--changed-since", "nowhere", "."]).exits(2);
    assert!(run.stderr.starts_with("error: cannot compare with nowhere: "), "{}", run.stderr);
}
