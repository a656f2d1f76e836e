//! The files in `fixtures/released` open, whole; a file of a newer format is refused; JSON of version 1 is still offered.

use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use crate::support::program::{Run, file, finish, folder, program};

const RELEASED: &str = "fixtures/released/7dcedbe";
const CAPTURES: [&str; 2] = ["capture.tar.zst", "../25f0f03/capture.tar.zst"];
const FULL_CAPTURE: &str = "../c272fe6/capture.tar.zst";
const SSH_CAPTURE: &str = "../29c62585/capture.tar.zst";
const THOROUGH_CAPTURE: &str = "../1fb70d7e/capture.tar.zst";

/// The file that `init` was given in the recordings. It is absent, so a run that uses it ends before any connection.
const CONFIGURATION_OF_INIT: &str = "/var/lib/postgresql/demo.yml";

/// Runs a command in the folder of the released files.
fn run(arguments: &[&str]) -> Run {
    finish(program(arguments).current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(RELEASED)))
}

fn json_of(arguments: &[&str]) -> Value {
    let run = run(&[arguments, &["--format", "json"]].concat());
    serde_json::from_str(&run.stdout).unwrap_or_else(|_| panic!("{}", run.output()))
}

fn each(list: &Value, part: impl Fn(&Value) -> Value) -> Value {
    list.as_array().expect("a list").iter().map(part).collect()
}

#[test]
fn every_released_file_opens() {
    let mut paths = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/released")];
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            let entries = fs::read_dir(path).expect("the folder can be listed");
            paths.extend(entries.map(|entry| entry.expect("the entry can be read").path()));
        } else if !path.ends_with("released/README.md") {
            assert_opens(&path);
        }
    }
}

/// Gives a file to the command that reads its kind. The tests below check what is understood of it.
fn assert_opens(path: &Path) {
    let folder = path.parent().expect("a file is in a folder");
    let name = path.file_name().and_then(|name| name.to_str()).expect("the name is UTF-8");
    // A baseline names the files as they are seen from its own folder.
    let field = |arguments: &[&str], pointer: &str| {
        let run = finish(program(&[arguments, &["--json"]].concat()).current_dir(folder));
        let report: Value = serde_json::from_str(&run.stdout).unwrap_or_default();
        report.pointer(pointer).cloned().unwrap_or_else(|| panic!("{}: {}", path.display(), run.output()))
    };
    let opens = match name {
        _ if name.ends_with(".tar.zst") || name == "patroni.yml" => {
            field(&["check", "--isolated", name], "/inputs/problems") == json!([])
        }
        _ if folder.ends_with("causes") => {
            let chain = field(&["diagnose", "--rules", name, "../capture.tar.zst"], "/incidents/0/chain");
            chain.to_string().contains(name.split('-').next().expect("the name begins with the code"))
        }
        _ if folder.ends_with("rules") => finish(program(&["rules", "test", name]).current_dir(folder)).code == 0,
        _ if name.ends_with("plan.json") => {
            field(&["plan", "--check", name, "capture.tar.zst"], "/progress/differences") == json!([])
        }
        _ if name.ends_with("plan.sh") => !cfg!(feature = "online") || script_reaches_configuration(folder, name),
        "baseline.json" => {
            let input = if folder.join("patroni.yml").exists() { "patroni.yml" } else { "capture.tar.zst" };
            field(&["check", "--isolated", "--baseline", name, input], "/suppressed") != json!([])
        }
        "patrolint.yml" => {
            let suppressed = field(&["check", "patroni.yml"], "/suppressed");
            suppressed.as_array().expect("a list").iter().any(|it| it["by"] == "settings")
        }
        "site.yml" if folder.ends_with("29c62585/patrolint") => !cfg!(feature = "online") || opens_site(folder),
        "site.yml" => !cfg!(feature = "online") || uses_init_key(folder),
        _ => panic!("no test opens {}", path.display()),
    };
    assert!(opens, "{} does not open", path.display());
}

/// A key that is not known would be an error with its line. The proxy's file is absent, so the run ends before any connection.
fn opens_site(folder: &Path) -> bool {
    let dcs = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let url = format!("etcd3://{}", dcs.local_addr().expect("it is bound"));
    let mut command = program(&["status", "--dcs", &url, "--scope", "demo"]);
    let run = finish(command.env("XDG_CONFIG_HOME", folder.parent().expect("it is below a home"))).exits(2);
    run.stderr.starts_with("error: /opt/haproxy/haproxy.cfg in site.yml ")
}

/// Only the key `init` tells a bare command where the configuration is.
fn uses_init_key(folder: &Path) -> bool {
    let run = finish(program(&["status"]).env("XDG_CONFIG_HOME", folder.parent().expect("it is below a home")));
    run.exits(2).stderr.contains(CONFIGURATION_OF_INIT)
}

/// The script's first call of patrolint has to be understood, and to find the cluster in `site.yml`.
fn script_reaches_configuration(folder: &Path, name: &str) -> bool {
    let programs = Path::new(env!("CARGO_BIN_EXE_patrolint")).parent().expect("the program is in a folder");
    let mut script = Command::new("/bin/sh");
    script.args([name, "--execute"]).current_dir(folder).env_clear();
    // The hook replaces ssh, and the PATH has no other program that a step needs.
    script.env("PLAN_HOOK", "true").env("PATH", programs).env("XDG_CONFIG_HOME", folder);
    let stderr = finish(&mut script).exits(1).stderr;
    stderr.contains(CONFIGURATION_OF_INIT) && stderr.contains("STOPPED at step 1:")
}

#[test]
fn captures_open_whole() {
    for capture in CAPTURES {
        let inputs = &json_of(&["check", "--isolated", capture])["inputs"];
        assert_eq!(inputs["problems"], json!([]), "{capture}");
        assert_eq!(inputs["clusters"][0]["dcs_keys"], 8);
        assert_eq!(inputs["clusters"][0]["rest_answered"], json!(["pg1", "pg2", "pg3"]));
        assert_eq!(inputs["configurations"][0]["node"], "pg1");
        // Of its 23 files, only the members' copies of what the DCS holds may go unused.
        let skipped = inputs["skipped"].as_array().expect("a list");
        for file in skipped.iter().filter_map(|skipped| skipped["file"].as_str()) {
            assert!(["cluster.json", "config.json", "history.json"].iter().any(|copy| file.ends_with(copy)), "{file}");
        }
        assert_eq!(inputs["read"].as_array().expect("a list").len() + skipped.len(), 23);

        let crash = json_of(&["predict", "crash", capture]);
        assert_eq!((&crash["verdict"], &crash["winners"]), (&json!("accepted"), &json!(["pg2", "pg3"])));
    }
}

#[test]
fn a_plan_opens_whole() {
    let recorded: Value = serde_json::from_str(&read("plan.json")).expect("it is JSON");
    let checked = json_of(&["plan", "--check", "plan.json", "capture.tar.zst"]);
    let actions = |plan: &Value| each(&plan["steps"], |step| json!([step["verb"], step["subject"], step["value"]]));
    assert_eq!(checked["verdict"], "go");
    assert_eq!(actions(&checked), actions(&recorded));
}

#[test]
fn settings_a_baseline_and_a_rule_page_open_whole() {
    let report = json_of(&["check", "patroni.yml"]);
    let findings = report["findings"].as_array().expect("a list");
    let unknown_key =
        findings.iter().find(|finding| finding["code"] == "PTL101").expect("it is newer than the baseline");
    assert_eq!(unknown_key["severity"], "error", "the profile raises it");
    let suppressed =
        each(&report["suppressed"], |it| json!([it["finding"]["code"], it["by"], it["owner"], it["until"]]));
    for expected in [
        json!(["ACME001", "settings", "database team", "2099-12-31"]),
        json!(["PTL201", "baseline", null, null]),
        json!(["PTL514", "baseline", null, null]),
        json!(["PTL701", "baseline", null, null]),
    ] {
        assert!(suppressed.as_array().expect("a list").contains(&expected), "{expected} is not in {suppressed}");
    }
    run(&["rules", "test", "rules"]).exits(0);
}

#[track_caller]
fn assert_has(list: &Value, expected: Value) {
    assert!(list.as_array().expect("a list").contains(&expected), "{expected} is not in {list}");
}

#[test]
fn sql_results_and_host_facts_of_a_capture_are_used() {
    let report = json_of(&["check", "--isolated", FULL_CAPTURE]);
    let inputs = &report["inputs"];
    assert_eq!(inputs["problems"], json!([]));
    assert_eq!(inputs["clusters"][0]["dcs_keys"], 8);
    assert_eq!(inputs["clusters"][0]["rest_answered"], json!(["pg1", "pg2", "pg3"]));
    assert_eq!(inputs["configurations"][0]["node"], "pg3");
    let files = each(&inputs["read"], |read| read["file"].clone());
    for name in ["sql/pg1.jsonl", "sql/pg2.jsonl", "sql/pg3.jsonl", "host/pg3.jsonl", "dcs/servers.json"] {
        assert_has(&files, json!(format!("{FULL_CAPTURE}/demo/{name}")));
    }
    // Only SQL shows the unlogged table, and only the host shows the unreadable file.
    let codes = each(&report["findings"], |finding| finding["code"].clone());
    assert_has(&codes, json!("PTL664"));
    assert_has(&codes, json!("PTL678"));
}

#[test]
fn logs_and_key_history_of_a_capture_are_used_and_a_cause_page_fires() {
    let report = json_of(&["diagnose", "--rules", "../c272fe6/causes", FULL_CAPTURE]);
    let incident = &report["incidents"][0];
    assert_eq!(incident["ongoing"], false);
    let chain = each(&incident["chain"], |cause| json!([cause["code"], cause["member"], cause["evidence"]["line"]]));
    assert_has(&chain, json!(["PTD901", "pg3", 60]));
    assert_has(&chain, json!(["PTD100", "pg3", 65]));
    let changes = each(&report["key_changes"], |change| json!([change["setting"], change["former"], change["value"]]));
    assert_has(&changes, json!(["ttl", "20", "30"]));
}

#[test]
fn a_plan_for_a_capture_with_sql_opens_whole() {
    let checked = json_of(&["plan", "--check", "../c272fe6/plan.json", FULL_CAPTURE]);
    assert_eq!(checked["verdict"], "go");
    let actions = each(&checked["steps"], |step| json!([step["verb"], step["subject"]]));
    assert_eq!(actions, json!([["stop", "pg2"], ["reboot", "pg2"]]));
}

#[test]
fn a_baseline_of_a_capture_suppresses_its_findings() {
    // The baseline names the files as they are seen from its own folder.
    let arguments = ["check", "--isolated", "--baseline", "baseline.json", "capture.tar.zst", "--format", "json"];
    let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/released/c272fe6");
    let report: Value =
        serde_json::from_str(&finish(program(&arguments).current_dir(released)).stdout).expect("it is JSON");
    let suppressed = each(&report["suppressed"], |it| json!([it["finding"]["code"], it["by"]]));
    for code in ["PTL106", "PTL210", "PTL664", "PTL678", "PTL706", "PTB002"] {
        assert_has(&suppressed, json!([code, "baseline"]));
    }
}

#[test]
fn a_capture_of_all_hosts_opens_whole() {
    let report = json_of(&["check", "--isolated", SSH_CAPTURE]);
    let inputs = &report["inputs"];
    assert_eq!(inputs["problems"], json!([]));
    assert_eq!(inputs["clusters"][0]["dcs_keys"], 8);
    assert_eq!(inputs["clusters"][0]["rest_answered"], json!(["pg1", "pg2", "pg3"]));
    assert_eq!(each(&inputs["configurations"], |it| it["node"].clone()), json!(["pg1", "pg2", "pg3"]));
    // Of its 47 files, only the copies of what the DCS holds, the histories and the lists of logs may go unused.
    let skipped = inputs["skipped"].as_array().expect("a list");
    for file in skipped.iter().filter_map(|skipped| skipped["file"].as_str()) {
        let unused = ["cluster.json", "config.json", "history.json", "sources.json"];
        assert!(unused.iter().any(|name| file.ends_with(name)), "{file}");
    }
    assert_eq!(inputs["read"].as_array().expect("a list").len() + skipped.len(), 47);
    let layers = each(&report["coverage"]["layers"], |layer| json!([layer["layer"], layer["checked"]]));
    for expected in [json!(["postgresql", 3]), json!(["hosts", 3]), json!(["client_path", 1])] {
        assert_has(&layers, expected);
    }
}

#[test]
fn a_plan_for_a_capture_of_all_hosts_opens_whole() {
    let checked = json_of(&["plan", "--check", "../29c62585/plan.json", SSH_CAPTURE]);
    let actions = each(&checked["steps"], |step| json!([step["verb"], step["subject"]]));
    assert_eq!(actions, json!([["switchover", "pg1"], ["stop", "pg1"], ["reboot", "pg1"]]));
}

#[test]
fn a_baseline_of_a_capture_of_all_hosts_suppresses_its_findings() {
    let arguments = ["check", "--isolated", "--baseline", "baseline.json", "capture.tar.zst", "--format", "json"];
    let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/released/29c62585");
    let report: Value =
        serde_json::from_str(&finish(program(&arguments).current_dir(released)).stdout).expect("it is JSON");
    let suppressed = each(&report["suppressed"], |it| json!([it["finding"]["code"], it["by"]]));
    for code in ["PTL210", "PTL472", "PTL514", "PTL664", "PTL701", "PTL769", "PTB002"] {
        assert_has(&suppressed, json!([code, "baseline"]));
    }
}

#[test]
fn a_thorough_capture_opens_whole() {
    let inputs = &json_of(&["check", "--isolated", THOROUGH_CAPTURE])["inputs"];
    assert_eq!(inputs["problems"], json!([]));
    // Of its 41 files, only the copies of what the DCS holds, the histories and the lists of logs may go unused.
    let skipped = inputs["skipped"].as_array().expect("a list");
    for file in skipped.iter().filter_map(|skipped| skipped["file"].as_str()) {
        let unused = ["cluster.json", "config.json", "history.json", "sources.json"];
        assert!(unused.iter().any(|name| file.ends_with(name)), "{file}");
    }
    assert_eq!(inputs["read"].as_array().expect("a list").len() + skipped.len(), 41);

    // Only the facts that --thorough adds show every claim of these tasks.
    for task in [["restore", "--to", "2027-01-09 01:17:27.072155+00"], ["upgrade", "--to", "18.6"]] {
        let plan = json_of(&[&["plan"], &task[..], &[THOROUGH_CAPTURE]].concat());
        assert_eq!(plan["verdict"], "go", "{task:?}");
        let claims = plan["claims"].as_array().expect("a list");
        assert!(claims.len() >= 7, "{task:?}");
        assert!(claims.iter().all(|claim| claim["standing"] == "shown"), "{claims:?}");
    }
}

#[test]
fn plans_of_a_reboot_a_restore_and_an_upgrade_open_whole() {
    let actions = |steps: &Value| each(steps, |step| json!([step["verb"], step["subject"], step["value"]]));
    for task in ["reboot", "restore", "upgrade"] {
        let name = format!("../1fb70d7e/{task}-plan.json");
        let recorded: Value = serde_json::from_str(&read(&name)).expect("it is JSON");
        let checked = json_of(&["plan", "--check", &name, THOROUGH_CAPTURE]);
        assert_eq!(checked["verdict"], "go", "{task}");
        assert_eq!(actions(&checked["steps"]), actions(&recorded["steps"]), "{task}");
        assert_eq!(actions(&checked["rollback"]), actions(&recorded["rollback"]), "{task}");
        assert_eq!(checked["point_of_no_return"], recorded["point_of_no_return"], "{task}");
        assert_contains_fields(&checked["rebuild"]["work"], &recorded["rebuild"]["work"]);
    }
}

/// A later version may add fields to an object, but must keep the recorded ones.
fn assert_contains_fields(found: &Value, recorded: &Value) {
    match recorded.as_object() {
        Some(fields) => fields.iter().for_each(|(name, value)| assert_contains_fields(&found[name], value)),
        None => assert_eq!(found, recorded),
    }
}

#[test]
fn a_baseline_of_a_thorough_capture_suppresses_its_findings() {
    let arguments = ["check", "--isolated", "--baseline", "baseline.json", "capture.tar.zst", "--format", "json"];
    let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/released/1fb70d7e");
    let report: Value =
        serde_json::from_str(&finish(program(&arguments).current_dir(released)).stdout).expect("it is JSON");
    let suppressed = each(&report["suppressed"], |it| json!([it["finding"]["code"], it["by"]]));
    for code in ["PTL210", "PTL514", "PTL546", "PTL664", "PTL701", "PTL706", "PTB174", "PTB177"] {
        assert_has(&suppressed, json!([code, "baseline"]));
    }
}

#[test]
fn a_newer_capture_is_refused_as_a_whole() {
    let keys = r#"{"patrolint_keys": 1, "keys": {"/service/demo/leader": {"value": "pg1"}, "/service/demo/members/pg1": {"value": "{}"}}}"#;
    let (whole, part) = (folder("newer-capture"), folder("newer-keys"));
    // Nothing but the mark of a newer description can be relied on.
    file(&whole, "demo/capture.json", r#"{"patrolint_capture": 2, "cluster": {"name": "demo"}}"#);
    file(&whole, "demo/dcs/keys.json", keys);
    file(&part, "keys.json", keys.replace(": 1,", ": 2,"));
    for input in [&whole, &part].map(|folder| folder.to_str().expect("the path is UTF-8")) {
        for command in
            ["check --isolated", "quorum", "predict crash", "plan restart", "show cluster", "diagnose", "report"]
        {
            let arguments: Vec<&str> = command.split(' ').chain([input]).collect();
            let run = run(&arguments).exits(2);
            assert_names_both_versions(&run);
            assert_eq!(run.stdout, "", "{command}");
        }
    }
}

#[test]
fn a_newer_plan_or_baseline_is_refused() {
    let newer = file(&folder("newer-plan"), "newer.json", r#"{"schema_version": 2, "findings": {}, "steps": 1}"#);
    assert_names_both_versions(&run(&["plan", "--check", &newer, "capture.tar.zst"]).exits(2));
    assert_names_both_versions(&run(&["check", "--isolated", "--baseline", &newer, "patroni.yml"]).exits(2));
}

#[test]
fn a_schema_version_that_does_not_exist_is_refused() {
    for command in
        [&["check", "--isolated", "capture.tar.zst"][..], &["diff", "capture.tar.zst", "--set", "ttl=600"], &["rules"]]
    {
        assert_eq!(json_of(&[command, &["--schema-version", "2"]].concat())["schema_version"], 2);
        let refused = run(&[command, &["--format", "json", "--schema-version", "1"]].concat()).exits(2);
        assert!(refused.stderr.contains("its version is 2"), "{}", refused.stderr);
    }
    run(&["quorum", "capture.tar.zst", "--format", "json", "--schema-version", "1"]).exits(0);
    let refused = run(&["quorum", "capture.tar.zst", "--format", "json", "--schema-version", "2"]).exits(2);
    assert!(refused.stderr.contains("has no schema version 2"), "{}", refused.stderr);
}

#[track_caller]
fn assert_names_both_versions(run: &Run) {
    assert!(run.stderr.contains("format version 2, and this patrolint reads only up to version 1"), "{}", run.stderr);
}

fn read(name: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(RELEASED).join(name)).expect("the fixture is there")
}
