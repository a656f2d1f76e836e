//! Inputs as users have them, each a kind of mistake that patrolint once made: `fixtures/field` holds the files.

use std::collections::BTreeSet;
use std::process::{Command, Stdio};

use patrolint_model::version::PatroniVersion;
use serde_json::{Value, json};

/// What came of one run in the folder of a case.
struct Run {
    code: i32,
    text: String,
    /// The findings of `check` as `severity message; notes; help; file:line …`, in the order of the report.
    findings: Vec<String>,
    document: Value,
}

impl Run {
    /// Whether a finding has all of these parts.
    fn finds(&self, parts: &[&str]) -> bool {
        self.findings.iter().any(|finding| parts.iter().all(|part| finding.contains(part)))
    }

    /// The findings that are more than notes.
    fn serious(&self) -> Vec<&String> {
        self.findings.iter().filter(|finding| !finding.starts_with("note ")).collect()
    }
}

/// Runs the program in a folder of `fixtures/field`, as text and as JSON.
fn patrolint(folder: &str, arguments: &[&str]) -> Run {
    let run = |more: &[&str]| {
        let folder = format!("{}/fixtures/field/{folder}", env!("CARGO_MANIFEST_DIR"));
        let mut command = Command::new(env!("CARGO_BIN_EXE_patrolint"));
        command.args(arguments).args(more).env_clear().current_dir(folder).stdin(Stdio::null());
        let output = command.output().expect("the program starts");
        let text = |bytes| String::from_utf8(bytes).expect("the output is UTF-8");
        (output.status.code().expect("the program ends by itself"), text(output.stdout), text(output.stderr))
    };
    let (code, stdout, stderr) = run(&[]);
    let (code_of_json, json, _) = run(&["--format", "json"]);
    assert_eq!(code, code_of_json, "{stdout}{stderr}");
    let document: Value = serde_json::from_str(&json).unwrap_or_default();
    let findings = document["findings"].as_array().into_iter().flatten().map(finding).collect();
    // Lines are broken where the width ends.
    let text = format!("{stdout}{stderr}").split_whitespace().collect::<Vec<_>>().join(" ");
    Run { code, text, findings, document }
}

fn finding(finding: &Value) -> String {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let labels = finding["labels"].as_array().into_iter().flatten();
    let places = labels.map(|label| format!("{}:{}", text(&label["file"]), label["line"]));
    let notes = finding["notes"].as_array().into_iter().flatten().map(text);
    let parts = [text(&finding["code"]), text(&finding["message"]), text(&finding["help"])];
    let parts: Vec<String> = parts.into_iter().chain(notes).chain(places).collect();
    format!("{} {}", text(&finding["severity"]), parts.join("; "))
}

#[test]
fn alternatives_of_one_node_are_judged_each_alone() {
    let run = patrolint("alternatives-in-one-folder", &["check", "examples"]);
    assert!(run.finds(&["3 files use the member name pg1"]), "{:#?}", run.findings);
    assert!(run.finds(&["raft", "deprecated", "examples/raft.yml"]), "{:#?}", run.findings);
    let files = |finding: &&String| {
        let files: BTreeSet<&str> = finding.split("; ").filter_map(|part| part.strip_prefix("examples/")).collect();
        let names: BTreeSet<&str> = files.iter().filter_map(|place| place.split(':').next()).collect();
        1 < names.len()
    };
    assert_eq!(run.findings.iter().filter(files).count(), 1, "{:#?}", run.findings);
}

#[test]
fn a_key_that_newer_releases_ignore_is_a_warning_with_the_release() {
    for version in [&[][..], &["--patroni-version", "4.1.5"]] {
        let run = patrolint("bootstrap-users-ignored", &[&["check", "patroni.yml"], version].concat());
        assert!(run.finds(&["warning", "bootstrap.users", "post_bootstrap", "patroni.yml:11"]), "{}", run.text);
        assert!(!run.text.contains("upgrade Patroni"), "{}", run.text);
    }
    let run = patrolint("bootstrap-users-ignored", &["check", "patroni.yml", "--patroni-version", "3.3.9"]);
    assert!(run.serious().is_empty() && run.finds(&["bootstrap.users", "4.0.0"]), "{:#?}", run.findings);
}

#[test]
fn a_value_that_another_key_replaces_is_no_error() {
    let run = patrolint("consul-url-beside-host", &["check", "patroni.yml"]);
    assert!(run.serious().is_empty(), "{:#?}", run.findings);
    let run = patrolint("consul-url-beside-host", &["check", "host-only.yml"]);
    assert!(run.finds(&["error", "consul.host", "host-only.yml:8"]), "{:#?}", run.findings);
}

#[test]
fn a_setting_without_effect_matters_only_where_its_value_differs() {
    let run = patrolint("controlled-same-value", &["check", "patroni.yml"]);
    assert!(run.serious().is_empty() && !run.text.contains("edit-config"), "{}", run.text);
    let run = patrolint("controlled-same-value", &["check", "differs.yml"]);
    assert!(run.finds(&["warning", "wal_level", "differs.yml:20"]), "{:#?}", run.findings);
}

#[test]
fn the_beginning_of_a_variables_name_is_a_slip() {
    let arguments = ["check", "-c", "patroni.yml", "--env-file", "pg1.env"];
    let run = patrolint("environment-variable-cut-short", &arguments);
    for name in ["PATRONI_RESTAPI_CONNECT", "PATRONI_POSTGRESQL_CONNECT"] {
        assert!(run.finds(&["warning", name, &format!("did you mean {name}_ADDRESS?")]), "{:#?}", run.findings);
    }
    assert!(run.finds(&["note", "PATRONI_PORT"]) && run.finds(&["0.0.0.0:8008"]), "{:#?}", run.findings);
}

#[test]
fn errors_come_first_and_causes_before_their_consequences() {
    let run = patrolint("order-of-findings", &["check", "dump.txt"]);
    let place = |code: &str| run.findings.iter().position(|finding| finding.contains(code));
    assert!(place("PTL811").is_some() && place("PTL811") < place("PTL405"), "{:#?}", run.findings);
    let run = patrolint("order-of-findings", &["check", "pg1.yml", "pg2.yml"]);
    let severity = |finding: &String| ["error", "warning", "note"].iter().position(|name| finding.starts_with(name));
    assert!(run.findings.iter().map(severity).is_sorted(), "{:#?}", run.findings);
    assert!(run.finds(&["error", "PTL102"]) && run.finds(&["PTL701"]), "{:#?}", run.findings);
}

#[test]
fn a_repository_is_one_configuration_and_files_that_are_not_used() {
    let top = "repo-folder-named-patroni";
    let runs = [(top.to_owned(), "."), (format!("{top}/deploy"), "patroni"), (format!("{top}/deploy/patroni"), ".")];
    for (folder, path) in runs {
        let run = patrolint(&folder, &["check", path]);
        assert_eq!((run.code, run.serious().len()), (0, 0), "{}", run.text);
        assert!(run.text.contains("in 1 configuration file and 1 deployment file, for pg1."), "{}", run.text);
    }
    let folder = format!("{top}/deploy/patroni");
    for file in ["Chart.yaml", "kustomization.yaml", "dashboard.json", "server.json"] {
        let run = patrolint(&folder, &["check", file]);
        assert!(run.code == 2 && run.findings.is_empty() && !run.text.contains("Z29zc2lw"), "{}", run.text);
    }
    let run = patrolint("repo-with-etcd-files", &["check", "."]);
    assert_eq!((run.code, run.serious().len()), (0, 0), "{}", run.text);
    assert!(run.text.contains("10 other files were not used; -v lists them."), "{}", run.text);
    let run = patrolint("repo-with-etcd-files", &["check", "-v", "."]);
    assert!(run.text.contains("etcd.service") && run.text.contains("client.go"), "{}", run.text);
}

#[test]
fn what_the_rest_api_shows_of_a_cluster_is_evidence() {
    let both = ["cluster.json", "config.json"];
    for files in [&both[..1], &both] {
        let run = patrolint("rest-cluster", &[&["check"], files].concat());
        assert!(run.finds(&["pg2 is 64 MiB behind pg1"]), "{:#?}", run.findings);
    }
    let winners = |nodes: &[&str]| {
        let nodes = nodes.iter().flat_map(|node| ["--node", node]);
        let arguments: Vec<&str> = ["predict", "crash"].into_iter().chain(nodes).chain(both).collect();
        patrolint("rest-cluster", &arguments).document["winners"].clone()
    };
    assert_eq!(winners(&["pg1"]), serde_json::json!(["pg3"]));
    assert_eq!(winners(&["pg1", "pg2", "pg3"]), serde_json::json!([]));
    assert!(patrolint("rest-cluster", &["check", "scoped"]).finds(&["error", "demo has no leader"]));
}

#[test]
fn a_cluster_that_no_input_names_has_a_placeholder() {
    let requests: [&[&str]; 6] = [
        &["check", "-v"],
        &["check"],
        &["quorum"],
        &["predict", "crash"],
        &["predict", "switchover"],
        &["predict", "failover", "--candidate", "pg2"],
    ];
    for request in requests {
        for files in [&["cluster.json"][..], &["cluster.json", "config.json"]] {
            let run = patrolint("rest-cluster", &[request, files].concat());
            for empty in ["cluster )", "Cluster :", "/service//", " of )", " of (", "patronictl version ;", "  --"] {
                assert!(!run.text.contains(empty), "{request:?}: {empty:?} in {}", run.text);
            }
        }
    }
    let run = patrolint("rest-cluster", &["predict", "failover", "--candidate", "pg2", "cluster.json", "config.json"]);
    assert!(run.text.contains("cluster SCOPE, which the input does not name"), "{}", run.text);
    assert!(run.text.contains("patronictl failover SCOPE --candidate pg3"), "{}", run.text);
}

#[test]
fn a_name_alone_makes_no_secret() {
    let run = patrolint("secret-by-key-name-only", &["check", "patroni.yml"]);
    assert!(run.code == 0 && run.finds(&["warning", "databases"]), "{:#?}", run.findings);
    assert!(!run.text.contains("did you mean database?"), "{}", run.text);
}

#[test]
fn a_dynamic_configuration_is_judged_in_every_form() {
    let inputs: [&[&str]; 4] =
        [&["show-config.yml"], &["config.json"], &["show-config.yml", "patroni.yml"], &["paths.json"]];
    for files in inputs {
        let run = patrolint("show-config", &[&["check"], files].concat());
        let expected: [&[&str]; 6] = [
            &["archive_mode"],
            &["max_conections", "max_connections"],
            &["synchronous_standby_names"],
            &["did you mean synchronous_mode?"],
            &["synchronous_mode_strict"],
            &["ttl", "retry_timeout"],
        ];
        for parts in expected {
            assert!(run.finds(parts), "{files:?} {parts:?}: {:#?}", run.findings);
        }
    }
}

#[test]
fn a_switchover_in_progress_is_no_broken_leader() {
    let run = patrolint("switchover-in-progress", &["check", "."]);
    assert!(run.code == 0 && run.finds(&["pg1", "switchover", "shutting down", "archive_command"]), "{}", run.text);
    assert!(!run.text.contains("PTL403"), "{}", run.text);
    let arguments = ["predict", "switchover", "--leader", "pg1", "--candidate", "pg2", "."];
    let run = patrolint("switchover-in-progress", &arguments);
    let api = run.document["gates"].as_array().expect("there are gates").iter().find(|gate| gate["gate"] == "api");
    assert_eq!(api.map(|gate| &gate["verdict"]), Some(&serde_json::json!("passes")), "{}", run.text);
}

#[test]
fn a_value_that_patroni_does_not_take_is_reported_with_its_consequence() {
    let run = patrolint("settings-without-effect", &["check", "patroni.yml"]);
    let expected: [&[&str]; 4] = [
        &["warning", "PTL102", "publishes 0.0.0.0:8008", "patroni.yml:4"],
        &["error", "allowlist", "refuses no address", "patroni.yml:5"],
        &["error", "mandatory", "disables the watchdog", "patroni.yml:9"],
        &["warning", "authentication.replication", "KeyError", "patroni.yml:14"],
    ];
    for parts in expected {
        assert!(run.finds(parts), "{parts:?}: {:#?}", run.findings);
    }
    let run = patrolint("settings-without-effect", &["check", "config.json"]);
    assert!(run.finds(&["error", "primary_slot_name", "AttributeError in every HA loop"]), "{:#?}", run.findings);
    assert!(run.finds(&["warning", "quorumm", "synchronous_mode=quorum"]), "{:#?}", run.findings);
}

#[test]
fn a_release_that_is_not_supported_is_named_once_in_every_command() {
    let commands: [&[&str]; 12] = [
        &["check", "dump.txt"],
        &["check", "dump.txt", "--quiet"],
        &["check", "patroni.yml"],
        &["status", "dump.txt"],
        &["predict", "crash", "dump.txt"],
        &["predict", "switchover", "--candidate", "db2", "dump.txt"],
        &["quorum", "dump.txt"],
        &["plan", "restart", "dump.txt"],
        &["diff", "--set", "ttl=40", "dump.txt"],
        &["diagnose", "dump.txt"],
        &["report", "dump.txt"],
        &["show", "config", "dump.txt", "patroni.yml"],
    ];
    let newest = PatroniVersion::newest().to_string();
    for command in commands {
        let reported = command.contains(&"dump.txt").then_some((&[][..], "99.1.0", newest.as_str()));
        for (options, release, judged_as) in
            reported.into_iter().chain([(&["--patroni-version", "4.0.99"][..], "4.0.99", "4.0.11")])
        {
            let run = patrolint("newer-release", &[command, options].concat());
            let count = |text: &str| run.text.matches(text).count();
            // Other commands can print a finding that names the version several times.
            let said = match command[0] {
                "status" | "diagnose" => count(judged_as),
                _ => count(&format!("treated as {judged_as}")) + count(&format!("behaves like {judged_as}")),
            };
            assert!(run.text.contains(release) && said == 1, "{command:?} {options:?}: {}", run.text);
        }
    }
}

#[test]
fn findings_do_not_pass_an_older_release_off_as_an_unknown_one() {
    for release in ["3.3.99", "4.0.99", "4.1.99", "4.99.0", "99.0.0"] {
        let options = ["--patroni-version", release, "--postgres-version", "99", "--env-file", "new.env"];
        let run = patrolint("newer-release", &[&["check", "dump.txt", "new-keys.yml"][..], &options].concat());
        let findings = run.document["findings"].as_array().expect("there are findings");
        for finding in findings.iter().filter(|finding| finding["code"] != "PTL605") {
            let is_about_it = |field: &str| finding[field].as_str().is_some_and(|text| text.contains(release));
            assert!(!is_about_it("message") && !is_about_it("latent_in") && finding["code"] != "PTL608", "{finding}");
        }
        assert!(run.finds(&["note PTL101", "drain_timeout"]), "{:#?}", run.findings);
        assert!(run.finds(&["note PTL127", "PATRONI_WATCHDOG_MODE"]), "{:#?}", run.findings);
    }
}

#[test]
fn the_effect_of_a_key_that_may_be_new_is_left_open() {
    let diff = |release| {
        patrolint("newer-release", &["diff", "--set", "race_delay=5", "dump.txt", "--patroni-version", release])
    };
    assert_eq!(diff("4.1.6").document["coverage"]["gaps"], json!([]));
    let run = diff("99.1.0");
    assert_eq!((run.code, &run.document["coverage"]["gaps"][0]["kind"]), (3, &json!("not_checked")), "{}", run.text);
}

#[test]
fn a_member_that_is_ahead_on_an_old_timeline_blocks_the_race_only_before_4_1_6() {
    let predict =
        |release| patrolint("diverged-member", &["predict", "crash", "ldg2", ".", "--patroni-version", release]);
    let (before, after) = (predict("4.1.5"), predict("4.1.6"));
    assert_eq!(before.document["winners"], json!([]), "{}", before.document);
    assert_eq!(after.document["winners"], json!(["ldg3"]), "{}", after.document);
}

#[test]
fn a_standby_whose_upstream_is_stopped_replicates_from_the_leader() {
    let run = patrolint("stopped-postgresql", &["check", "dump.txt"]);
    assert!(run.finds(&["error", "db2 is not running"]), "{:#?}", run.findings);
    assert!(!run.finds(&["PTL305"]) && !run.finds(&["PTL306"]), "{:#?}", run.findings);
    assert!(!run.finds(&["PTL408"]) && !run.finds(&["warning", "REST API"]), "{:#?}", run.findings);
}

#[test]
fn a_leader_that_is_its_own_standby_is_no_steady_state() {
    let files = ["dump.txt", "db1.json"];
    let run = patrolint("own-standby", &[&["check"], &files[..]].concat());
    assert!(run.finds(&["error", "/sync", "db1", "198.51.100.7", "3.3.3"]), "{:#?}", run.findings);
    let run = patrolint("own-standby", &[&["quorum"], &files[..]].concat());
    assert!(run.text.contains("3.3.3") && !run.text.starts_with("OK"), "{}", run.text);
}

/// Captures of live clusters: what they hold moves, and was read from one place.
#[test]
fn who_takes_over_under_load_is_whoever_has_most_wal_by_then() {
    let run = patrolint("live", &["predict", "crash", "-v", "under-load.tar.zst"]);
    assert_eq!((run.code, &run.document["winners"]), (0, &serde_json::json!(["pg2", "pg3"])), "{}", run.text);
    assert!(run.text.contains("whichever has received more WAL when pg1 fails"), "{}", run.text);
    assert!(run.text.contains("Assumes") && !run.text.contains(" behind)"), "{}", run.text);
}

#[test]
fn a_member_that_was_not_reached_from_here_is_not_dead() {
    let run = patrolint("live", &["predict", "crash", "unreached.tar.zst"]);
    assert_eq!((run.code, &run.document["verdict"]), (3, &serde_json::json!("depends")), "{}", run.text);
    for part in [
        "pg2 and pg3 are reachable → pg2 or pg3 is promoted",
        "none is reachable → no replica can be promoted",
        "curl -s",
    ] {
        assert!(run.text.contains(part), "{part}: {}", run.text);
    }
    let run = patrolint("live", &["quorum", "unreached.tar.zst"]);
    assert!(
        run.code == 3 && run.text.starts_with("UNDETERMINED") && !run.text.contains("no fault tolerance"),
        "{}",
        run.text
    );
    let run = patrolint("live", &["check", "-v", "unreached.tar.zst"]);
    assert!(!run.finds(&["PTL405"]) && !run.finds(&["PTL310"]), "{:#?}", run.findings);
    assert!(run.text.contains("whether the other members can reach the REST API of pg2 and pg3"), "{}", run.text);
    let run = patrolint("live", &["diff", "unreached.tar.zst", "--set", "synchronous_node_count=2"]);
    assert!(run.text.contains("The REST API of pg2, pg3 was unreachable"), "{}", run.text);
}

#[test]
fn a_primary_in_failsafe_mode_goes_on() {
    let run = patrolint("live", &["predict", "failover", "--candidate", "pg2", "failsafe.tar.zst"]);
    assert_eq!((run.code, &run.document["http_status"]), (1, &serde_json::json!(503)), "{}", run.text);
    let run = patrolint("live", &["predict", "crash", "failsafe.tar.zst"]);
    assert!(run.code == 0 && run.text.contains("If pg1 (the primary, in failsafe mode) crashes"), "{}", run.text);
    let run = patrolint("live", &["quorum", "failsafe.tar.zst"]);
    assert!(
        run.text.starts_with("CRITICAL") && run.text.contains("the primary pg1 cannot reach the DCS"),
        "{}",
        run.text
    );
    let run = patrolint("live", &["check", "failsafe.tar.zst"]);
    assert!(run.finds(&["error", "PTL501", "the primary pg1 cannot reach the DCS"]), "{:#?}", run.findings);
}

#[test]
fn strict_mode_that_ends_frees_the_writes_that_hang() {
    let run = patrolint("live", &["diff", "strict.tar.zst", "--set", "synchronous_mode_strict=false"]);
    assert!(run.text.contains("writes resume within 3 s"), "{}", run.text);
    let run = patrolint("live", &["quorum", "strict.tar.zst"]);
    assert!(run.text.contains("patronictl edit-config demo -s synchronous_mode_strict=false"), "{}", run.text);
}

#[test]
fn a_standby_cluster_without_its_source_is_promoted() {
    let run = patrolint("live", &["diff", "standby-cluster.tar.zst", "--set", "standby_cluster=null"]);
    assert!(
        run.text.contains("The standby leader would be promoted in its next HA loop, on a new timeline"),
        "{}",
        run.text
    );
}

#[test]
fn a_pasted_table_shows_pause_timelines_lag_and_who_may_take_over() {
    let run = patrolint("pasted-table", &["check", "list.txt"]);
    assert!(run.finds(&["PTL409", "paused", "list.txt:9"]), "{}", run.text);
    assert!(run.finds(&["PTL412", "pg3 is on timeline 3", "list.txt:7"]), "{}", run.text);
    assert!(run.finds(&["PTL407", "pg3 is 27.3 GiB", "rounds it to MiB", "list.txt:7"]), "{}", run.text);
    assert!(run.finds(&["PTL417", "pg1", "list.txt:6"]), "{}", run.text);
    assert!(patrolint("pasted-table", &["check", "topology.txt"]).finds(&[
        "PTL323",
        "replicatefrom",
        "topology.txt:5"
    ]));
    assert!(patrolint("pasted-table", &["check", "list.json"]).finds(&["PTL407", "pg1 is 27.3 GiB"]));
    let refused = patrolint("pasted-table", &["predict", "switchover", "--candidate", "pg3", "list.txt"]);
    assert_eq!((refused.code, &refused.document["gate"]), (1, &Value::from("ctl")), "{}", refused.text);
    let open = patrolint("pasted-table", &["predict", "switchover", "--candidate", "pg1", "list.txt"]);
    assert_eq!(open.code, 3, "{}", open.text);
    assert!(open.text.contains("patronictl show-config"), "{}", open.text);
}

#[test]
fn a_pasted_session_is_read_part_by_part() {
    let run = patrolint("pasted-session", &["check", "ticket.md"]);
    assert!(run.finds(&["PTL412", "pg3 is on timeline 5", "ticket.md:12"]), "{}", run.text);
    assert!(run.finds(&["PTL801", "ticket.md:11"]), "{}", run.text);
    assert!(run.text.contains("Assumed: The quorum in /sync is 1"), "an assumption is stated: {}", run.text);
    let refused = patrolint("pasted-session", &["predict", "switchover", "--candidate", "pg2", "ticket.md"]);
    assert_eq!((refused.code, &refused.document["gate"]), (1, &Value::from("leader")), "{}", refused.text);
    assert!(refused.text.contains("Assumed: The quorum in /sync is 1"), "{}", refused.text);
    for arguments in [&["check", "-v"][..], &["quorum"], &["predict", "crash"], &["show", "config"]] {
        let run = patrolint("pasted-session", &[arguments, &["ticket.md"]].concat());
        assert!(!run.text.contains("hunter") && !run.document.to_string().contains("hunter"), "{}", run.text);
    }
}

#[test]
fn a_cluster_without_a_leader_has_ways_out() {
    let run = patrolint("no-leader", &["predict", "crash", "dump.txt", "pg4.json", "pg5.json"]);
    assert_eq!((run.code, &run.document["winners"]), (1, &serde_json::json!([])), "{}", run.text);
    let ways =
        ["Bring pg1 back", "Bring pg3 back", "patronictl failover demo --candidate pg4", "-s synchronous_mode=false"];
    ways.iter().for_each(|way| assert!(run.text.contains(way), "{way}: {}", run.text));
    assert!(!run.text.contains("patrolint predict crash"), "{}", run.text);
    let quorum = patrolint("no-leader", &["quorum", "--require", "0", "dump.txt", "pg4.json", "pg5.json"]);
    assert_eq!((quorum.code, &quorum.document["requirement"]["met"]), (1, &Value::from(false)), "{}", quorum.text);
    ways.iter().for_each(|way| assert!(quorum.text.contains(way), "{way}: {}", quorum.text));
    // 2.0.0 requires a sync standby for a failover, too.
    let run = patrolint("no-leader", &["predict", "failover", "--candidate", "pg2", "nosync"]);
    assert_eq!((run.code, &run.document["gate"]), (1, &Value::from("leader")), "{}", run.text);
    let ways = ["pg2 is not a synchronous standby (/sync lists none)", "Remove nosync", "to 3.2.0 or newer"];
    ways.iter().for_each(|way| assert!(run.text.contains(way), "{way}: {}", run.text));
}

#[test]
fn a_capture_of_a_healthy_cluster_reads_back_whole() {
    // One has Patroni's standard output. The other has a kernel's complaints at boot, and a bare mask in etcd's JSON.
    for capture in ["standard-output.tar.zst", "boot-and-etcd.tar.zst"] {
        for command in ["status", "diagnose"] {
            let run = patrolint("own-capture", &[command, capture]);
            assert_eq!((run.code, &run.document["coverage"]["is_complete"]), (0, &Value::Bool(true)), "{}", run.text);
        }
    }
}

#[test]
fn the_output_of_initdb_is_no_ticket() {
    let run = patrolint("initdb-output", &["diagnose", "."]);
    assert_eq!((run.code, &run.document["incidents"]), (0, &Value::Array(Vec::new())), "{}", run.text);
}
