//! `status`, and plans that rest on PostgreSQL itself, on recordings of a real cluster. `tests/live/suites/hazard_lab` does it live.

use std::fs;

use serde_json::{Value, json};

use crate::support::answer::{Answer, answer};
use crate::support::program::{Run, file, finish, folder, program};

const HEALTHY: &str = "fixtures/status/healthy";
/// pg1 leads and has a missing library in `shared_preload_libraries`. The synchronous standby pg3 is read-only.
const HAZARDS: &str = "fixtures/status/hazards";

fn run(words: &str) -> Run {
    finish(&mut program(&words.split_whitespace().collect::<Vec<_>>()))
}

fn json(words: &str, code: i32) -> Answer {
    answer(&mut program(&words.split_whitespace().collect::<Vec<_>>())).exits(code)
}

fn codes(report: &Answer) -> Vec<&Value> {
    report.each("findings/code")
}

/// A recording without its SQL evidence.
fn patroni_alone(recording: &str) -> String {
    format!("{recording}/capture.json {recording}/dcs {recording}/rest")
}

/// The probe of a member of the healthy recording, in which `change` has had each line.
fn changed_probe(name: &str, member: &str, change: impl Fn(&mut Value)) -> String {
    let text = fs::read_to_string(format!("{HEALTHY}/sql/{member}.jsonl")).expect("the recording");
    let line = |text: &str| {
        let mut line: Value = serde_json::from_str(text).expect("a line is JSON");
        change(&mut line);
        format!("{line}\n")
    };
    file(&folder(&format!("status-{name}")), &format!("{member}.jsonl"), text.lines().map(line).collect::<String>())
}

/// Makes the second sample follow the first by 1 s and by so many bytes, with this backlog.
fn moving(written: i64, backlog: i64) -> impl Fn(&mut Value) {
    move |line| {
        if line["section"] == "sample" {
            let sample = |at: i64| {
                let position = (1 << 40) + at * written;
                let replayed = line["value"][0]["replayed"].as_i64().map(|_| position - backlog);
                json!({"at": line["value"][0]["at"].as_f64().expect("a time") + at as f64, "written": position, "replayed": replayed})
            };
            line["value"] = json!([sample(0), sample(1)]);
        }
    }
}

#[test]
fn a_healthy_cluster_fits_on_one_screen() {
    let run = finish(program(&["status", HEALTHY]).env("COLUMNS", "80")).exits(0);
    assert!(run.stdout.lines().count() <= 24, "{}", run.stdout);
    insta::assert_snapshot!(run.stdout);
    let status = json(&format!("status --strict {HEALTHY}"), 0);
    assert!(status.verdict() == "ok" && status.checked("postgresql") == 3, "{status}");
    assert_eq!(
        (&status["failover"]["winners"], &status["failover"]["can_lose_commits"]),
        (&json!(["pg3"]), &json!(false))
    );
    assert_eq!(codes(&json(&format!("plan switchover --strict {HEALTHY}"), 0)), [""; 0]);
}

#[test]
fn what_only_postgresql_knows_stops_a_switchover() {
    assert_eq!(json(&format!("plan switchover {}", patroni_alone(HAZARDS)), 0)["verdict"], "go");
    let plan = json(&format!("plan switchover {HAZARDS}"), 1);
    assert_eq!(codes(&plan), ["PTL639", "PTL620"]);
    assert_eq!(plan["findings"][0]["is_blocker"], true);
    assert_eq!(json(&format!("status {HAZARDS}"), 1)["failover"]["outlook"], "unsafe");
    insta::assert_snapshot!(
        run(&format!("status {HAZARDS}")).stdout + &run(&format!("plan switchover {HAZARDS}")).stdout
    );
}

#[test]
fn no_restart_is_advised_while_a_member_would_not_start() {
    let keys = fs::read_to_string(format!("{HAZARDS}/dcs/keys.json")).expect("the recording");
    let pending = keys.replace(r#"\"state\":"#, r#"\"pending_restart\":true,\"state\":"#);
    let keys = file(&folder("status-pending"), "keys.json", pending);
    let advice = |more: &str| run(&format!("check {keys} {more}")).stdout.contains("patronictl restart");
    assert!(advice(""));
    assert!(!advice(&format!("{HAZARDS}/sql")));
}

#[test]
fn the_output_of_psql_gives_the_same_findings_without_naming_the_members() {
    let status = json(&format!("status {} fixtures/status/psql", patroni_alone(HAZARDS)), 1);
    assert_eq!(status["findings"], json(&format!("status {HAZARDS}"), 1)["findings"]);
    let all =
        ["a", "b", "c"].map(|name| fs::read_to_string(format!("fixtures/status/psql/{name}.txt")).expect("a file"));
    let joined = file(&folder("status-joined"), "all.txt", all.join("psql:probe.sql:9: WARNING:  something\n"));
    assert_eq!(json(&format!("status {} {joined}", patroni_alone(HAZARDS)), 1)["findings"], status["findings"]);
}

#[test]
fn what_was_not_checked_is_said_and_fails_only_with_strict() {
    let line =
        r#"{"patrolint_probe":1,"layer":"sql","member":"pg2","section":"connection","error":"no answer within 3 s"}"#;
    let silent = file(&folder("status-silent"), "pg2.jsonl", line);
    let input = format!("{} {HEALTHY}/sql/pg1.jsonl {HEALTHY}/sql/pg3.jsonl {silent}", patroni_alone(HEALTHY));
    let status = json(&format!("status {input}"), 0);
    assert_eq!(status.checked("postgresql"), 2);
    assert_eq!(status.each("checks/unread/reason"), ["no answer within 3 s"]);
    assert!(status.lines("summary").contains("pg2"), "{status}");
    assert!(
        run(&format!("plan switchover {input}")).exits(0).stdout.contains("PostgreSQL on pg2: no answer within 3 s")
    );
    assert_eq!(json(&format!("plan switchover --strict {input}"), 3)["verdict"], "depends");
    assert_eq!(json(&format!("status --strict {input}"), 3)["verdict"], "undetermined");
    run(&format!("plan switchover --strict {}", patroni_alone(HEALTHY))).exits(3);
}

#[test]
fn a_damaged_or_newer_probe_is_an_error() {
    let whole = fs::read_to_string(format!("{HEALTHY}/sql/pg1.jsonl")).expect("the recording");
    let newer = whole.replace(r#"{"patrolint_probe":1"#, r#"{"patrolint_probe":2"#);
    let reasons = [&whole[..whole.len() - 9], &newer].map(|text| {
        let probe = file(&folder("status-damaged"), "pg1.jsonl", text);
        let command = format!("status {} {probe}", patroni_alone(HEALTHY));
        let status = json(&command, 2);
        assert_eq!(status.verdict(), "undetermined");
        assert_eq!(status.each("coverage/gaps/kind"), ["broken"]);
        let reason = status.lines("coverage/gaps/reason");
        assert!(run(&command).exits(2).stderr.contains(&reason), "{reason}");
        reason
    });
    insta::assert_snapshot!(reasons.concat());
}

/// Asserts that this input gives neither OK nor GO, and returns the reasons of its gaps.
fn assert_undetermined(input: &str) -> String {
    assert_eq!(json(&format!("status {input}"), 3)["verdict"], "undetermined");
    let plan = json(&format!("plan switchover {input}"), 3);
    assert_eq!(plan["verdict"], "depends");
    plan["coverage"].to_string()
}

#[test]
fn a_probe_that_lacks_a_line_is_a_gap() {
    let whole = fs::read_to_string(format!("{HEALTHY}/sql/pg1.jsonl")).expect("the recording");
    for section in ["server", "sample", "libraries", "collation_versions", "extensions", "subscriptions"] {
        let others = whole.lines().filter(|line| !line.contains(&format!(r#""section":"{section}""#)));
        let probe = file(&folder("status-lacking"), "pg1.jsonl", others.collect::<Vec<_>>().join("\n"));
        let gaps = assert_undetermined(&format!("{} {probe}", patroni_alone(HEALTHY)));
        assert!(gaps.contains(&format!("its section {section} is missing")), "{gaps}");
    }
    // The recording is older than this section, which only a probe that states a later revision must have.
    let newer = changed_probe("revision", "pg1", |line| {
        if line["section"] == "server" {
            line["value"]["revision"] = json!(2);
        }
    });
    assert!(assert_undetermined(&format!("{} {newer}", patroni_alone(HEALTHY))).contains("foreign_servers is missing"));
}

#[test]
fn a_garbled_value_is_a_gap() {
    let cases = [
        ("server", "/value/in_recovery", json!("x")),
        ("slots", "/value/0/is_lost", json!("x")),
        ("libraries", "/value", json!("x")),
        ("file_errors", "/value", json!(null)),
        ("settings", "/value", json!({})),
        ("sample", "/value", json!([])),
    ];
    for (section, pointer, value) in cases {
        let probe = changed_probe("garbled", "pg1", |line| {
            if line["section"] == section {
                *line.pointer_mut(pointer).expect("the recording has it") = value.clone();
            }
        });
        let gaps = assert_undetermined(&format!("{} {probe}", patroni_alone(HEALTHY)));
        assert!(gaps.contains(&format!("its section {section} is damaged")), "{gaps}");
    }
}

#[test]
fn a_file_without_its_probe_is_a_gap() {
    let host = r#"{"patrolint_probe":1,"layer":"host","member":"pg1","section":"system","value":{"now":1,"lacks":[]}}"#;
    let cases = [("pg1.sql.txt", ""), ("pg2.sql.txt", "psql: error: no\n"), ("host.jsonl", host)];
    for (name, text) in cases {
        let directory = folder(&format!("status-lost-{name}"));
        let path = file(&directory, name, text);
        let directory = path.strip_suffix(name).expect("the path ends with the name");
        assert!(assert_undetermined(&format!("{} {directory}", patroni_alone(HEALTHY))).contains(name));
    }
}

#[test]
fn a_recorded_error_is_no_gap_and_shows_in_a_brief_answer() {
    let denied = changed_probe("denied", "pg1", |line| {
        if line["section"] == "libraries" {
            line["error"] = json!("it needs a superuser");
        }
    });
    let input = format!("{} {denied}", patroni_alone(HEALTHY));
    let screens = ["status", "plan switchover"].map(|command| {
        let answer = json(&format!("{command} {input}"), 0);
        assert_eq!(answer["coverage"]["gaps"], json!([]));
        assert_eq!(answer.each("checks/unread/reason"), ["it needs a superuser"]);
        run(&format!("{command} -q {input}")).exits(0).stdout
    });
    insta::assert_snapshot!(screens.concat());
}

#[test]
fn measured_rates_give_the_downtime_and_the_time_away() {
    let downtime = |plan: Answer| plan["steps"][0]["writes_stop_seconds"].as_i64().expect("a time");
    let slow = changed_probe("slow", "pg3", moving(1 << 20, 8 << 20));
    let plan = json(&format!("plan switchover {} {slow}", patroni_alone(HEALTHY)), 0);
    assert_eq!(downtime(plan), downtime(json(&format!("plan switchover {HEALTHY}"), 0)) + 8);
    let busy = changed_probe("busy", "pg1", moving(4 << 20, 0));
    let plan = json(&format!("plan reboot pg2 {} {busy}", patroni_alone(HEALTHY)), 0);
    let time_away = plan["steps"][1]["time_away"].as_str().expect("a sentence");
    assert!(time_away.ends_with("At the measured 4 MiB/s of WAL, pg2 can be down for about 30 min"), "{time_away}");
    assert_eq!(codes(&plan), [""; 0]);
    let plan = json(&format!("plan reboot pg2 {} {busy} --set member_slots_ttl=0", patroni_alone(HEALTHY)), 0);
    assert!(plan["warnings"].to_string().contains("pg2 can be down for about 20 s"), "{plan}");
}

#[test]
fn a_switchover_has_steps_before_and_after_it() {
    let step = &json(&format!("plan switchover {HEALTHY}"), 0)["steps"][0];
    assert!(
        step["prepare"].as_str().is_some_and(|it| it.starts_with("ssh pg1 ") && it.ends_with("CHECKPOINT")),
        "{step}"
    );
    assert!(step["drain"].is_string() && step["verify"].is_string(), "{step}");
    let to_async = json(&format!("plan switchover pg2 {HEALTHY}"), 0);
    assert_eq!(to_async["goal"], "switch over to pg2");
    assert_eq!(json(&format!("plan switchover --candidate pg2 {HEALTHY}"), 0)["steps"], to_async["steps"]);
    assert_eq!(json("plan switchover fixtures/captured/quorum-405-3n-nc1", 0)["steps"][0]["value"], "");
    run(&format!("plan switchover pg9 {HEALTHY}")).exits(2);
}

#[test]
fn ssh_is_tried_before_the_first_step_and_the_balancer_after_a_reboot() {
    let plan = json(&format!("plan reboot pg2 {HEALTHY}"), 0);
    assert_eq!(plan["access"], json!(["ssh pg2 sudo -l systemctl"]));
    assert!(plan["steps"][1]["verify"].as_str().is_some_and(|it| it.ends_with("/read-only")), "{plan}");
}

#[test]
fn a_proxy_is_not_checked_without_its_cluster() {
    let run = run("check fixtures/clients/haproxy/any-member.cfg").exits(2);
    assert!(run.stderr.contains("add --online or a dump"), "{}", run.output());
}

#[test]
fn only_a_replica_is_reinitialized() {
    let plan = json(&format!("plan reinit pg2 {HEALTHY}"), 0);
    assert_eq!((&plan["goal"], &plan["steps"][0]["verb"]), (&json!("reinitialize pg2"), &json!("reinit")));
    assert!(run(&format!("plan reinit pg2 {HEALTHY}")).stdout.contains("pg2 is streaming"));
    assert!(run(&format!("plan reinit pg1 {HEALTHY}")).exits(1).stdout.contains("only a replica"));
    run(&format!("plan reinit pg9 {HEALTHY}")).exits(2);
}

#[test]
fn in_kubernetes_the_steps_use_kubectl() {
    let text = run("plan reboot pg1 -v fixtures/outputs/kubectl/endpoints/all.json").exits(0).stdout;
    for command in ["exec pg1 -- psql", "delete pod pg1"] {
        assert!(text.contains(&format!("kubectl -n pg {command}")), "{text}");
    }
    assert!(text.contains(" -- patronictl switchover demo"), "{text}");
    assert!(!text.contains("ssh ") && !text.contains("systemctl") && !text.contains("state=down"), "{text}");
}

#[test]
fn no_recorded_cluster_in_trouble_is_ok() {
    let cases = [
        ("async-415-3n", "ok"),
        ("quorum-415-3n-nc1", "ok"),
        ("quorum-405-3n-nc1", "warning"),
        ("all-replicas-nofailover-415", "warning"),
        ("paused-415", "warning"),
        ("receive-lag-415", "warning"),
        ("strict-no-standby-415", "critical"),
    ];
    for (capture, verdict) in cases {
        let status = json(&format!("status fixtures/captured/{capture}"), i32::from(verdict != "ok"));
        assert_eq!(status["verdict"], verdict, "{capture}");
    }
    assert_ne!(run("status fixtures/captured/failsafe-415-etcd-down").code, 0);
    assert_eq!(json(&format!("status {HEALTHY}/sql"), 3)["verdict"], "undetermined");
}

#[test]
fn monitoring_systems_get_the_same_verdict() {
    assert!(run(&format!("status --format nagios {HAZARDS}")).exits(1).stdout.starts_with("PATROLINT WARNING demo - "));
    run("status --format nagios fixtures/captured/strict-no-standby-415").exits(2);
    let metrics = run(&format!("status --format prometheus {HAZARDS}")).stdout;
    assert!(metrics.lines().any(|it| it.starts_with("patrolint_switchover_ready{") && it.ends_with(" 0")), "{metrics}");
}

/// Every word that may stand before a parenthesis in the script: keywords, aliases, and functions that change nothing.
const HARMLESS_CALLS: &str = "\
    age and any array array_agg as btrim clock_timestamp coalesce concat concat_ws count current_database current_setting \
    exists extract filter from greatest has_database_privilege has_function_privilege host in inet_merge \
    inet_server_addr inet_server_port isfinite jsonb_agg jsonb_build_array jsonb_build_object jsonb_object_agg \
    jsonb_strip_nulls lateral left lower masklen max min not nullif on over pattern pg_available_extensions \
    pg_backend_pid pg_blocking_pids pg_collation_actual_version pg_current_wal_lsn pg_database_collation_actual_version \
    pg_has_role pg_is_in_recovery pg_is_wal_replay_paused pg_last_wal_receive_lsn pg_last_wal_replay_lsn \
    pg_ls_archive_statusdir pg_ls_dir pg_options_to_table pg_postmaster_start_time pg_read_file pg_sleep \
    pg_stat_file pg_tablespace_location quote_ident regexp_matches regexp_replace replace round row_number \
    split_part string_to_array substr substring sum to_json to_jsonb unnest using v values wanted where \
    array_positions bit bool_or cardinality select bool_and groups least now pg_get_userbyid pg_stat_get_live_tuples \
    containers found n pg_encoding_to_char position to_regnamespace types \
    generate_series pg_current_wal_flush_lsn then txid_current_snapshot txid_snapshot_xmax txid_status";

/// The parts of a script that are not known to only read. A read-only transaction still allows `pg_terminate_backend` and the like.
fn possible_writes(script: &str) -> Vec<String> {
    const COMMANDS: [&str; 7] = ["set", "timing", "pset", "if", "else", "endif", "gset"];
    const STATEMENTS: [&str; 6] =
        ["select ", "with ", "begin read only", "rollback", "set local ", "set application_name "];
    let regex = |pattern| regex::Regex::new(pattern).expect("a valid pattern");
    // One pass, because a comment can hold a quote and a string can hold two dashes.
    let code = regex(r"'[^']*'|--.*").replace_all(script, " ").to_lowercase();
    let unknown = |pattern, known: &[&str]| -> Vec<String> {
        regex(pattern).captures_iter(&code).map(|it| it[1].to_owned()).filter(|it| !known.contains(&&**it)).collect()
    };
    let mut found = unknown(r"\\(\S*)", &COMMANDS);
    found.extend(unknown(r"(\w+)\s*\(", &HARMLESS_CALLS.split(' ').collect::<Vec<_>>()));
    // These write or lock inside of a SELECT, run a shell, or hide a name from the patterns above.
    found.extend(unknown(r#"(\b(?:insert|update|delete|merge|into|share|write)\b|[`"$]|/\*)"#, &[]));
    let sql = regex(r"\\.*").replace_all(&code.replace("\\gset", ";"), "").into_owned();
    let statements = sql.split(';').map(|it| it.split_whitespace().collect::<Vec<_>>().join(" "));
    found.extend(statements.filter(|it| !it.is_empty() && !STATEMENTS.iter().any(|start| it.starts_with(start))));
    found
}

#[test]
fn the_script_only_reads() {
    let script = run("sql").exits(0).stdout;
    assert_eq!(possible_writes(&script), [""; 0]);
    let writes = [
        "  truncate t;",
        "SELECT 1; VACUUM;",
        "WITH gone AS (DELETE FROM t) SELECT 1;",
        "SELECT 1 INTO t;",
        "SELECT pg_catalog.pg_terminate_backend (1);",
        "SELECT \"pg_promote\"();",
        "SELECT 'DROP TABLE t' \\gexec",
        "BEGIN READ ONLY, READ WRITE;",
    ];
    for statement in writes {
        assert!(!possible_writes(&format!("{script}{statement}\n")).is_empty(), "{statement}");
    }
    assert_eq!(script.matches("BEGIN READ ONLY").count(), script.matches("\nROLLBACK;").count());
    assert!(20 < script.matches("BEGIN READ ONLY").count());
}

#[cfg(feature = "online")]
#[test]
fn options_for_a_live_cluster_are_not_ignored() {
    for option in ["--sql", "--client-dsn=host=db"] {
        assert!(
            run(&format!("plan switchover {option} {HEALTHY}")).exits(2).stderr.contains("requires a live cluster")
        );
    }
    let run = run("status --dcs etcd3://127.0.0.1:1 --scope demo --client-dsn password='hunter2").exits(2);
    assert!(run.stderr.contains("--client-dsn needs") && !run.output().contains("hunter2"), "{}", run.output());
}

#[test]
fn keys_alone_do_not_show_that_a_cluster_is_running() {
    let summary = |input: &str| json(&format!("status fixtures/captured/{input}"), 1).lines("summary");
    let (whole, keys) = (summary("paused-415"), summary("paused-415/dcs"));
    assert_ne!(whole, keys);
    insta::assert_snapshot!(format!("With REST responses: {whole}Keys alone: {keys}"));
}

#[test]
fn a_fix_comes_with_its_risk_in_every_command() {
    let notes = json(&format!("check --select PTL639 {HAZARDS}"), 1).lines("findings/notes");
    let risk = notes.lines().find(|note| note.contains("RESET")).expect("a note explains the command");
    for command in ["status", "check", "plan reboot pg1", "predict restart", "report -q"] {
        let text = run(&format!("{command} {HAZARDS}")).stdout.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains("RESET shared_preload_libraries;") && text.contains(risk), "{text}");
    }
}

#[test]
fn logs_lead_to_diagnose() {
    assert!(run("status fixtures/faults/etcd-stopped/pg1-patroni.log").stdout.contains("patrolint diagnose"));
}

#[test]
fn a_task_without_its_operand_gives_a_failure_document() {
    assert!(json(&format!("plan upgrade {HEALTHY}"), 2)["error"].is_object());
}

#[test]
fn a_plan_gives_one_order_of_restarts() {
    let keys = fs::read_to_string(format!("{HEALTHY}/dcs/keys.json")).expect("the recording");
    let pending = keys.replace(r#"\"state\":"#, r#"\"pending_restart\":true,\"state\":"#);
    let text = run(&format!("plan restart {}", file(&folder("status-order"), "keys.json", pending))).stdout;
    assert!(text.contains("PTL423") && !text.contains("patronictl restart"), "{text}");
}

#[test]
fn a_leader_in_a_smart_shutdown_is_an_outage() {
    // Earlier releases stored only the reason.
    for stored in [r#""error":"it is starting or shutting down""#, r#""error":"other words","failure":"not_ready""#] {
        let line = format!(
            r#"{{"patrolint_probe":1,"layer":"sql","scope":"demo","member":"pg1","section":"connection",{stored}}}"#
        );
        let probe = file(&folder("status-smart-shutdown"), "pg1.jsonl", line + "\n");
        let command = format!("status {} {probe}", patroni_alone(HEALTHY));
        let text = run(&command).exits(1).stdout.clone();
        assert!(text.starts_with("CRITICAL") && text.contains("PTL478") && !text.contains("--no-sql"), "{text}");
    }
}
