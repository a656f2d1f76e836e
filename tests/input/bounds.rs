//! Inputs beyond what is sensible: a clear statement which bound they exceed, the rest judged, and names that stay data.
//!
//! `benches/bounds/run.py` prints what inputs of the largest sizes take, and how the work grows.

use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::process::Command;

use serde_json::{Map, Value, json};

use crate::support::answer::{Answer, answer};
use crate::support::folder::folder;
use crate::support::program::program;

/// Exit code and everything printed.
fn run(arguments: &[&str], path: &Path) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_patrolint"));
    let output = command.args(arguments).arg(path).env_clear().output().expect("the program starts");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("the output is UTF-8");
    (output.status.code().expect("the program ends by itself"), text)
}

/// The diagnosis of an input that exceeds one limit. The reason for that gap has to state these numbers.
#[track_caller]
fn diagnose_beyond_limit(path: &Path, numbers: &[usize]) -> Answer {
    let diagnosis = answer(program(&["diagnose"]).arg(path));
    assert_ne!(diagnosis.code, 0);
    let gaps = diagnosis.each("coverage/gaps");
    let limits = Vec::from_iter(gaps.iter().filter(|gap| gap["kind"] == "limit_reached"));
    assert_eq!(limits.len(), 1, "{gaps:?}");
    let reason = limits[0]["reason"].to_string();
    let stated =
        Vec::from_iter(reason.split(|it: char| !it.is_ascii_digit()).filter_map(|it| it.parse::<usize>().ok()));
    assert!(numbers.iter().all(|number| stated.contains(number)), "{reason}");
    diagnosis
}

/// The keys of a cluster whose first member leads.
fn keys(names: &[&str], config: &Value) -> Map<String, Value> {
    let sync = json!({ "leader": names[0], "sync_standby": names[1..].join(","), "quorum": names.len() - 2 });
    let mut keys = Map::new();
    for (key, value) in [("config", config.to_string()), ("leader", names[0].to_owned()), ("sync", sync.to_string())] {
        keys.insert(format!("/service/demo/{key}"), value.into());
    }
    for (index, name) in names.iter().enumerate() {
        let member = json!({
            "conn_url": format!("postgres://10.0.0.{index}:5432/postgres"),
            "api_url": format!("http://10.0.0.{index}:8008/patroni"),
            "state": "running",
            "role": if index == 0 { "primary" } else { "replica" },
            "replication_state": (0 < index).then_some("streaming"),
            "version": "4.1.5",
            "xlog_location": 67_108_864,
            "timeline": 1,
        });
        keys.insert(format!("/service/demo/members/{name}"), member.to_string().into());
    }
    keys
}

fn dump(name: &str, keys: &Map<String, Value>) -> std::path::PathBuf {
    folder("bounds", name, &[("dump.json", &Value::Object(keys.clone()).to_string())]).join("dump.json")
}

#[test]
fn a_cluster_of_many_members_is_judged_and_what_is_not_tried_is_named() {
    let names: Vec<String> = (0..100).map(|index| format!("pg{index}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let path = dump("members", &keys(&names, &json!({ "synchronous_mode": "quorum" })));
    for command in [&["predict", "switchover"][..], &["predict", "crash"], &["quorum"], &["check"]] {
        let (code, text) = run(command, &path);
        assert!((0..=3).contains(&code), "{command:?}: {text}");
        let words: Vec<&str> = text.split_whitespace().collect();
        assert!(command == ["check"] || words.join(" ").contains("more than 20"), "{command:?}: {text}");
    }
}

fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_key_that_is_left_out_is_not_taken_for_absent() {
    let config = json!({ "pause": true, "x": vec![1; 30_000] });
    let (code, text) = run(&["predict", "crash"], &dump("dense", &keys(&["pg1", "pg2", "pg3"], &config)));
    assert!(code == 3 && text.contains("UNDETERMINED"), "{text}");
}

#[test]
fn clusters_beyond_the_memory_are_named_and_can_be_reached() {
    let one = keys(&["pg1", "pg2", "pg3"], &json!({ "synchronous_mode": "quorum" }));
    let renamed =
        |index| one.iter().map(move |(path, value)| (path.replace("demo", &format!("c{index}")), value.clone()));
    let path = dump("memory", &(100..200).flat_map(renamed).collect());
    let (code, text) = run(&["check", "--fail-on", "never", "--max-memory", "39", "-v"], &path);
    assert!(code == 3 && words(&text).contains("of its clusters are not used") && text.contains("c100"), "{text}");
    for way in [&["--max-memory", "60"][..], &["--max-memory", "39", "--scope", "c199"]] {
        let (code, text) = run(&[&["check", "--fail-on", "never"], way].concat(), &path);
        assert!(code == 0 && !text.contains("--max-memory"), "{text}");
    }
    assert_eq!(run(&["check", "--max-memory", "1"], &path).0, 2);
}

#[test]
fn a_finding_quotes_the_state_of_a_member_up_to_a_length() {
    for (words, is_quoted) in [(2, true), (40, false)] {
        let state = vec!["stopped"; words].join(" ");
        let mut keys = keys(&["pg1", "pg2", "pg3"], &json!({}));
        let member = &mut keys["/service/demo/members/pg2"];
        *member = member.as_str().expect("a text").replace("running", &state).into();
        let (_, text) = run(&["check", "--json"], &dump("state", &keys));
        assert_eq!(text.contains("too long to show"), !is_quoted, "{text}");
    }
}

#[test]
fn a_file_beyond_the_memory_hides_nothing_of_the_next() {
    let node = |name| format!("scope: demo\nname: {name}\netcd3: {{host: a}}\npostgresql:\n  parameters:\n");
    let large = node("pg1") + &(0..2000).map(|index| format!("    mine.p{index}: 1\n")).collect::<String>();
    let path = folder("bounds", "files", &[("a.yml", &large), ("b.yml", &node("pg2"))]);
    let (code, text) = run(&["check", "--max-memory", "39"], &path);
    assert!(code == 1 && words(&text).contains("a.yml exceeds a limit") && text.contains("b.yml:"), "{text}");
}

#[test]
fn no_verdict_is_given_on_a_part_of_the_members() {
    let names: Vec<String> = (0..1501).map(|index| format!("pg{index}")).collect();
    let path = dump("crowd", &keys(&names.iter().map(String::as_str).collect::<Vec<_>>(), &json!({})));
    for command in [&["check"][..], &["quorum"], &["predict", "crash"]] {
        let (code, text) = run(command, &path);
        assert!(2 <= code && words(&text).contains("more than 1500 members"), "{command:?}: {text}");
    }
    assert!(2 <= diagnose_beyond_limit(&path, &[1500]).code);
}

#[test]
fn a_long_cascade_is_a_bound() {
    let chain = |count: usize| {
        let names: Vec<String> = (0..count).map(|index| format!("pg{index}")).collect();
        let mut keys = keys(&names.iter().map(String::as_str).collect::<Vec<_>>(), &json!({}));
        for pair in names.windows(2) {
            let key = &mut keys[&format!("/service/demo/members/{}", pair[1])];
            let tags = format!(r#"{{"tags":{{"replicatefrom":"{}"}},"#, pair[0]);
            *key = key.as_str().expect("it is a text").replacen('{', &tags, 1).into();
        }
        run(&["predict", "crash"], &dump(&format!("cascade-{count}"), &keys))
    };
    let (code, text) = chain(200);
    assert!(code == 2 && words(&text).contains("more than 75 of its 200 members have the tag replicatefrom"), "{text}");
    assert_ne!(chain(30).0, 2);
}

#[test]
fn many_releases_and_a_long_failsafe_are_bounds() {
    let names: Vec<String> = (0..200).map(|index| format!("pg{index}")).collect();
    let mut many = keys(&names.iter().map(String::as_str).collect::<Vec<_>>(), &json!({}));
    for (index, key) in many.values_mut().enumerate() {
        *key = key.as_str().expect("it is a text").replace("4.1.5", &format!("5.{index}.0")).into();
    }
    let mut long = keys(&["pg1", "pg2"], &json!({}));
    let failsafe: Map<String, Value> =
        (0..1501).map(|index| (format!("pg{index}"), json!("http://a:8008/patroni"))).collect();
    long.insert("/service/demo/failsafe".to_owned(), Value::Object(failsafe).to_string().into());
    for (keys, expect) in [(many, "its 200 members run more than 75 releases"), (long, "names in /sync or /failsafe")] {
        let (code, text) = run(&["predict", "crash"], &dump("viewed", &keys));
        assert!(code == 2 && words(&text).contains(expect), "{code} {text}");
    }
}

#[test]
fn a_diagnosis_names_the_findings_that_it_leaves_out() {
    let names: Vec<String> = (0..110).map(|index| format!("pg{index}")).collect();
    let mut keys = keys(&names.iter().map(String::as_str).collect::<Vec<_>>(), &json!({}));
    for name in &names[1..] {
        let key = &mut keys[&format!("/service/demo/members/{name}")];
        *key = key.as_str().expect("it is a text").replace("running", "start failed").into();
    }
    assert_eq!(diagnose_beyond_limit(&dump("symptoms", &keys), &[100, 109]).each("incidents").len(), 100);
}

#[test]
fn a_missing_fact_with_too_many_values_leaves_the_verdict_open() {
    let names: Vec<String> = (0..400).map(|index| format!("pg{index}")).collect();
    let mut keys = keys(&names.iter().map(String::as_str).collect::<Vec<_>>(), &json!({}));
    keys.values_mut().for_each(|key| *key = key.as_str().expect("it is a text").replace("version", "x").into());
    let (code, text) = run(&["predict", "crash"], &dump("untried", &keys));
    assert!(code == 3 && text.starts_with("UNDETERMINED") && text.contains("--patroni-version"), "{text}");
}

#[test]
fn what_is_not_read_of_a_file_is_named() {
    let repeated =
        |count: usize, part: &str| (0..count).map(|it| part.replace('§', &it.to_string())).collect::<String>();
    let node = "scope: demo\nname: pg1\n";
    let table = "+ Cluster: demo (7) +--------+---------+\n| Member | Host | Role   | State   |\n+--------+------+--------+---------+\n\
                 | pg1    | a    | Leader | running |\n+--------+------+--------+---------+\n";
    let pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: p§}\nspec: {containers: [{env: [{name: PATRONI_SCOPE, value: a}]}]}\n---\n";
    let answer =
        format!("$ curl a:8008/patroni\n{{\"state\": \"running\", \"x\": \"{}\"}}\n\n{table}", "x".repeat(1 << 20));
    let request = "$ patronictl switchover\nSwitchover failed, details: 503, Switchover failed\n";
    for (command, name, text, expect) in [
        ("check", "pods.yml", repeated(1001, pod), "only 1000 of its 1002 documents are used"),
        (
            "check",
            "slots.txt",
            format!(" slot_name | active\n-----------+-------\n{}", repeated(10_000, " s§ | t\n")),
            "only 10000 of its 10002 lines",
        ),
        (
            "check",
            "slots.txt",
            format!(" slot_name | active\n-----------+-------\n{}", repeated(1002, " s§ | t\n")),
            "the last 2 rows and answers are not used",
        ),
        (
            "check",
            "history.txt",
            format!(
                "| TL | LSN | Reason |\n+----+-----+--------+\n{}",
                repeated(10_003, "| § | 67108864 | no recovery target |\n")
            ),
            "only 10000 of its 10003 rows are used",
        ),
        (
            "check",
            "compose.yml",
            "services:\n  pg: {image: patroni, extends: pg, environment: {PATRONI_SCOPE: a}}\n".to_owned(),
            "more than 8 services extend one another",
        ),
        ("check", "pods.yml", repeated(201, &pod.replace("{env", "{image: a, env")), "has more than 200 objects"),
        (
            "check",
            "status.txt",
            format!("| ENDPOINT | ID | VERSION |\n{}", repeated(101, "| 10.0.0.§:2379 | § | 3.5.9 |\n")),
            "it lists more than 100 servers",
        ),
        (
            "check",
            "citus.txt",
            format!(
                "| Group | Member | Host | Role | State |\n{}",
                repeated(1000, "| § | pg§ | a | Leader | running |\n")
            ),
            "of its Citus groups are not used",
        ),
        ("check", "ticket.txt", answer, "the part on line 2 is not used"),
    ] {
        let path = folder("bounds", "unread", &[(name, &text), ("patroni.yml", node)]);
        let (code, text) = run(&[command], &path.join(name));
        assert!(
            code != 0 && words(&text).contains(expect),
            "{name}: {code} {}",
            &text[..text.floor_char_boundary(2000)]
        );
    }
    let path = folder("bounds", "unread", &[("ticket.txt", &repeated(1003, request))]);
    diagnose_beyond_limit(&path.join("ticket.txt"), &[3, 1000]);
}

#[test]
fn what_many_nodes_share_is_counted_for_each() {
    let lines = |count: usize, line: &str| (0..count).map(|it| line.replace('§', &it.to_string())).collect::<String>();
    let services = "services:\n".to_owned() + &lines(300, "  pg§: {image: patroni, env_file: a.env}\n");
    let path = folder("bounds", "variables", &[("compose.yml", &services), ("a.env", &lines(300, "PATRONI_K§=1\n"))]);
    let (code, text) = run(&["check"], &path);
    assert!(2 <= code && words(&text).contains("compose.yml exceeds a limit: its daemons"), "{text}");

    let parameters: Map<String, Value> = (0..1000).map(|index| (format!("mine.p{index}"), json!(1))).collect();
    let path = dump("merged", &keys(&["pg1", "pg2"], &json!({ "postgresql": { "parameters": parameters } })));
    for index in 0..10 {
        let node = format!("scope: demo\nname: pg{index}\netcd3: {{host: a}}\n");
        fs::write(path.with_file_name(format!("{index}.yml")), node).expect("the folder is writable");
    }
    let (code, text) = run(&["check", "--fail-on", "never", "--max-memory", "45"], &path.with_file_name(""));
    assert!(code == 3 && words(&text).contains("nodes are not used: the run would take more than 45 MiB"), "{text}");
}

#[test]
fn a_large_manifest_of_other_software_is_no_bound() {
    let role = "apiVersion: v1\nkind: Role\nrules: [{verbs: [get]}]\ndescription: |\n  text\n---\n".repeat(1500);
    let path = folder("bounds", "foreign", &[("roles.yml", &role), ("patroni.yml", "scope: demo\nname: pg1\n")]);
    let (code, text) = run(&["check", "--fail-on", "never"], &path);
    assert!(code == 0 && !text.contains("exceeds a limit"), "{text}");
}

#[test]
fn a_rule_that_compares_only_a_part_is_not_judged() {
    let lines: String = (0..501).map(|index| format!("hostssl d{index} u{index} 10.0.0.0/8 scram-sha-256\n")).collect();
    let (_, text) = run(&["check", "--format", "json"], &folder("bounds", "compared", &[("pg_hba.conf", &lines)]));
    assert!(text.contains("more lines of pg_hba than can be compared (1 left out)"), "{text}");
}

#[test]
fn a_rule_that_compares_only_a_part_says_so_beside_its_findings() {
    let line = |index: usize| {
        format!("hostssl d{} u 10.0.0.0/8 {}\n", index.max(1), ["reject", "scram-sha-256"][index.min(1)])
    };
    let lines: String = (0..501).map(line).collect();
    let (_, text) = run(&["check", "--format", "json"], &folder("bounds", "found", &[("pg_hba.conf", &lines)]));
    let (_, of_few) =
        run(&["check", "--format", "json"], &folder("bounds", "few", &[("pg_hba.conf", &(line(0) + &line(1)))]));
    let codes = |text: &str| {
        let report: Value = serde_json::from_str(text).expect("it is JSON");
        report["findings"].as_array().expect("it is a list").iter().map(|it| it["code"].clone()).collect::<Vec<_>>()
    };
    assert!(!codes(&of_few).is_empty() && codes(&of_few) == codes(&text), "{text}");
    assert!(text.contains("more lines of pg_hba than can be compared (1 left out)"), "{text}");
}

#[test]
fn manifests_in_other_folders_hide_no_neighbour_of_a_pod() {
    let pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: demo-0}\nspec:\n  containers:\n  - image: patroni\n    env:\n    \
               - {name: PATRONI_SCOPE, value: demo}\n    - {name: PATRONI_KUBERNETES_NAMESPACE, value: default}\n    \
               - {name: PATRONI_KUBERNETES_USE_ENDPOINTS, value: 'true'}\n    \
               - {name: PATRONI_KUBERNETES_PORTS, value: '[{name: postgresql, port: 5432}]'}\n";
    let service = "apiVersion: v1\nkind: Service\nmetadata: {name: demo}\nspec: {ports: [{port: 5432}]}\n";
    let role = "apiVersion: v1\nkind: Role\nrules: [{verbs: [get]}]\n";
    let names: Vec<String> = (0..250).map(|index| format!("other/{index}.yml")).collect();
    let others = names.iter().map(|name| (name.as_str(), role));
    let files: Vec<(&str, &str)> = others.chain([("pod.yml", pod), ("service.yml", service)]).collect();
    let (code, text) = run(&["check", "--fail-on", "never"], &folder("bounds", "neighbours", &files));
    assert!(code == 0 && text.contains("PTL567") && !text.contains("exceeds a limit"), "{text}");
}

#[test]
fn a_page_that_compares_each_node_with_all_stops_and_keeps_what_it_has_found() {
    let check = |count: usize| {
        let node = |index: usize| {
            let kubernetes = format!("kubernetes: {{use_endpoints: {}}}", index == 1);
            (format!("{index:03}.yml"), format!("scope: demo\nname: pg{index}\n{kubernetes}\n"))
        };
        let files: Vec<(String, String)> = (0..count).map(node).collect();
        let files: Vec<(&str, &str)> = files.iter().map(|(name, text)| (name.as_str(), text.as_str())).collect();
        run(&["check", "--format", "json"], &folder("bounds", &format!("endpoints-{count}"), &files)).1
    };
    let (of_few, of_many) = (check(120), check(400));
    let (found, stopped) = ("pg0 does not set use_endpoints to true as other nodes do", "(the later ones left out)");
    assert!(of_few.contains(found) && !of_few.contains(stopped), "{of_few}");
    assert!(of_many.contains(found) && of_many.contains(stopped), "{of_many}");
}

#[test]
fn of_a_log_with_too_many_different_lines_the_last_and_the_first_failure_are_kept() {
    let line = |index| format!("2026-01-01 00:00:01,000 INFO: Lock owner: {index}{}; I am pg1\n", "n".repeat(15_000));
    let first = "2026-01-01 00:00:00,000 ERROR: Error communicating with DCS\n".to_owned();
    let log =
        first + &(0..1500).map(line).collect::<String>() + "2026-01-01 00:00:02,000 ERROR: failed to start postgres\n";
    let diagnosis = diagnose_beyond_limit(&folder("bounds", "long-lines", &[("patroni.log", &log)]), &[]);
    assert_eq!(diagnosis.each("incidents/reason"), ["Error communicating with DCS", "failed to start postgres"]);
}

#[test]
fn of_very_many_incidents_the_last_are_shown() {
    let lines = "2026-01-01 00:00:00,000 INFO: received switchover request with leader=pg1 candidate=pg@ scheduled_at=None\n\
                 2026-01-01 00:00:00,000 WARNING: switchover: no healthy members found, switchover is not possible\n";
    let log: String = (0..10_003).map(|index| lines.replace('@', &index.to_string())).collect();
    let diagnosis = diagnose_beyond_limit(&folder("bounds", "incidents", &[("patroni.log", &log)]), &[3, 10_000]);
    let candidates = diagnosis.each("incidents/candidate");
    assert_eq!((candidates.len(), candidates.last()), (10_000, Some(&&json!("pg10002"))));
}

#[test]
fn long_members_count_several_times_in_a_cascade() {
    let names: Vec<String> = (0..30).map(|index| format!("pg{index}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let reasons = ["more than 10 of its 30 members have the tag replicatefrom", "its members take more than 4 MiB"];
    for (bytes, expected) in [(10, [false, false]), (50_000, [true, false]), (150_000, [false, true])] {
        let mut keys = keys(&names, &json!({}));
        for pair in names.windows(2) {
            let member = json!({ "state": "s".repeat(bytes), "tags": { "replicatefrom": pair[0] } });
            keys.insert(format!("/service/demo/members/{}", pair[1]), member.to_string().into());
        }
        let (_, text) = run(&["check"], &dump("long-members", &keys));
        assert_eq!(reasons.map(|reason| words(&text).contains(reason)), expected, "{text:.2000}");
    }
}

#[test]
fn the_strongest_of_many_members_wins_and_every_vote_counts() {
    let names: Vec<String> = (0..60).map(|index| format!("pg{index}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    // With the quorum of 58 the winner needs the vote of each other standby.
    for (stopped, expected) in [(None, json!(["pg37"])), (Some("pg12"), json!([]))] {
        let mut keys = keys(&names, &json!({ "synchronous_mode": "quorum" }));
        keys.remove("/service/demo/leader");
        keys.remove("/service/demo/members/pg0");
        for (index, name) in names.iter().enumerate().skip(1) {
            let key = &mut keys[&format!("/service/demo/members/{name}")];
            let mut member: Value = serde_json::from_str(key.as_str().expect("it is a text")).expect("it is JSON");
            member["xlog_location"] = (67_108_864 + index % 5).into();
            member["tags"] = json!({ "failover_priority": 100 - index.abs_diff(37) });
            if *name == "pg37" {
                member["xlog_location"] = (67_108_864 + 4).into();
            }
            *key = member.to_string().into();
        }
        let mut arguments = vec!["predict", "crash", "--format", "json"];
        arguments.extend(stopped.into_iter().flat_map(|name| ["--node", name]));
        let (_, text) = run(&arguments, &dump("strongest", &keys));
        let report: Value = serde_json::from_str(&text).unwrap_or_else(|_| panic!("{text}"));
        assert_eq!(report["winners"], expected, "{text}");
    }
}

#[test]
fn what_is_no_regular_file_in_an_archive_is_named() {
    const NODE: &[u8] = b"scope: demo\nname: pg1\n";
    let mut tar = tar::Builder::new(Vec::new());
    for (name, kind) in [
        ("patroni.yml", tar::EntryType::Regular),
        ("disk.yml", tar::EntryType::Block),
        ("holes.yml", tar::EntryType::Regular),
    ] {
        if name == "holes.yml" {
            tar.append_pax_extensions([("GNU.sparse.major", &b"1"[..])]).expect("it is in memory");
        }
        let mut header = tar::Header::new_ustar();
        header.set_entry_type(kind);
        header.set_size(NODE.len() as u64);
        tar.append_data(&mut header, name, NODE).expect("it is in memory");
    }
    let mut zip = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    zip.start_file("patroni.yml", zip::write::SimpleFileOptions::default()).expect("it is in memory");
    zip.write_all(NODE).expect("it is in memory");
    zip.add_symlink("link.yml", "/etc/passwd", zip::write::SimpleFileOptions::default()).expect("it is in memory");
    let path = folder("bounds", "irregular", &[]);
    fs::write(path.join("a.tar"), tar.into_inner().expect("it is in memory")).expect("the folder is writable");
    fs::write(path.join("b.zip"), zip.finish().expect("it is in memory").into_inner()).expect("the folder is writable");
    let text = words(&["a.tar", "b.zip"].map(|name| run(&["check", "--format", "json"], &path.join(name)).1).concat());
    for (name, reason) in
        [("disk.yml", "regular file"), ("holes.yml", "sparse file"), ("link.yml", "a link in an archive")]
    {
        let said = text.split_once(name).and_then(|(_, rest)| rest.split('}').next());
        assert!(said.is_some_and(|said| said.contains(reason)), "{name}: {text}");
    }
}

#[test]
fn a_key_with_too_many_values_hides_nothing_of_the_others() {
    let config = json!({ "ttl": 30, "x": vec![1; 300_000] });
    let path = dump("values", &keys(&["pg1", "pg2", "pg3"], &config));
    let reason = "/service/demo/config is not used: the keys of this cluster contain too many values";
    for command in ["check", "quorum"] {
        let (code, text) = run(&[command, "-v"], &path);
        let words: Vec<&str> = text.split_whitespace().collect();
        assert!((0..=3).contains(&code) && words.join(" ").contains(reason), "{command}: {text}");
        assert!(text.contains("pg2"), "{command}: {text}");
    }
}

#[test]
fn names_are_data() {
    let long = "x".repeat(100_000);
    for (number, odd) in
        ["..", "a\nFORGED", "a\u{1b}[31m", "a\u{202e}b", "a\0b", "a/b", " ", &long].into_iter().enumerate()
    {
        let path = dump(&format!("names-{number}"), &keys(&["pg1", odd, "pg3"], &json!({})));
        for command in [
            &["check"][..],
            &["quorum"],
            &["predict", "crash"],
            &["predict", "switchover", "--candidate", &odd.replace('\0', "").chars().take(99).collect::<String>()],
            &["quorum", "--format", "nagios"],
            &["quorum", "--format", "prometheus"],
        ] {
            let (code, text) = run(command, &path);
            assert!((0..=3).contains(&code), "{command:?} {odd:?}: {text}");
            assert!(!text.contains(['\u{1b}', '\u{202e}', '\0']), "{command:?} {odd:?}: {text}");
            assert!(!text.lines().any(|line| line.starts_with("FORGED")), "{command:?} {odd:?}: {text}");
        }
    }
}

#[test]
fn a_name_decides_nothing() {
    let verdict = |number: usize, name: &str| {
        let names = ["pg1", name];
        let mut keys = keys(&names, &json!({ "synchronous_mode": true, "failsafe_mode": true }));
        let urls = names.iter().map(|name| ((*name).to_owned(), json!("http://10.0.0.1:8008/patroni")));
        keys.insert("/service/demo/failsafe".to_owned(), Value::Object(urls.collect()).to_string().into());
        keys.insert("/service/demo/status".to_owned(), r#"{"optime": 67108864}"#.into());
        let path = dump(&format!("name-{number}"), &keys);
        ["crash", "switchover"].map(|question| run(&["predict", question], &path).0)
    };
    let expect = verdict(0, "pg2");
    assert_eq!(expect, [0, 0]);
    for (index, name) in
        ["a b", "a\"b", "pg:2", "p\u{fc}", "x9Fk2LmQ8vTzR4wN", "100%", "a=b", "'a'"].into_iter().enumerate()
    {
        assert_eq!(verdict(index + 1, name), expect, "{name}");
    }
}

#[cfg(unix)]
#[test]
fn an_output_replaces_a_file_and_never_follows_a_link() {
    let folder = folder("bounds", "output", &[("patroni.yml", "name: pg1\nscope: demo\n"), ("precious", "kept")]);
    std::os::unix::fs::symlink("precious", folder.join("link")).expect("the folder is writable");
    let write = |name: &str| {
        let out = folder.join(name);
        run(&["check", "-o", out.to_str().expect("the path is UTF-8")], &folder.join("patroni.yml"))
    };
    let (code, text) = write("link");
    assert!(code == 2 && text.contains("it is a symbolic link"), "{code} {text}");
    // Not everything below `/dev` belongs to the system.
    assert_eq!(write(&format!("/dev/..{}/link", folder.display())).0, 2);
    assert_eq!(fs::read_to_string(folder.join("precious")).expect("it is there"), "kept");
    assert_eq!(write("precious").0, 2);
    fs::write(folder.join("precious"), "").expect("the folder is writable");
    assert_eq!(write("precious").0, 1);
    assert!(fs::read_to_string(folder.join("precious")).expect("it is there").contains("PTL"));
    let left = fs::read_dir(&folder).expect("it is there").count();
    assert_eq!(left, 3, "no other file is left");
}

#[test]
fn a_saved_plan_beyond_the_limit_is_refused_for_its_size() {
    let plan = format!("{{}}{}", " ".repeat(65 << 20));
    let folder = folder("bounds", "saved-plan", &[("plan.json", &plan), ("patroni.yml", "name: pg1\nscope: demo\n")]);
    let plan = folder.join("plan.json");
    let (code, text) =
        run(&["plan", "--check", plan.to_str().expect("the path is UTF-8")], &folder.join("patroni.yml"));
    assert!(code == 2 && text.contains("64 MiB") && !text.contains("verdict"), "{code} {text}");
}
