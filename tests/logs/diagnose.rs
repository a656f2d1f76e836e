//! `diagnose` finds every recorded attempt in logs of any form, and prints no secret.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use patrolint::{File, Options};
use patrolint_answer::document::terminal::{Detail, Look};
use patrolint_answer::format::Format;
use patrolint_incidents::loading;
use patrolint_output::frame::CoveredReport;
use patrolint_output::report::Report;
use serde_json::{Value, json};

use crate::support::schema;

/// The incidents in these files.
fn incidents(files: &[(&str, &str)]) -> Vec<Value> {
    let files = files.iter().map(|(name, text)| File::new(*name, *text));
    let report = match loading::diagnose(files, Options::default(), Default::default()) {
        Ok(report) => CoveredReport::without_snapshot(Report::Diagnosis(Box::new(report))),
        Err(error) => panic!("{error}"),
    };
    let mut out = Vec::new();
    report.write(Format::Json, Look::new(false, None), Detail::Usual, &mut out).expect("memory takes it");
    let document: Value = serde_json::from_slice(&out).expect("it is JSON");
    schema::assert_valid("diagnose.schema.json", &document);
    document["incidents"].as_array().expect("a list").clone()
}

/// Ways in which the lines of a node reach a reader.
const FORMS: [fn(&str, &str) -> String; 7] = [
    |_, line| line.to_owned(),
    |node, line| format!("Nov 23 02:59:11 host-{node} patroni[812]: {line}"),
    |node, line| format!("2026-11-23T02:59:11+0000 host-{node} patroni[812]: {line}"),
    |node, line| format!("{node}-1  | {line}"),
    |node, line| format!("[pod/{node}/patroni] 2026-11-23T02:59:11.123456789Z {line}"),
    |node, line| json!({"_HOSTNAME": node, "MESSAGE": line}).to_string(),
    |_, line| {
        // log.type: json
        let parts = line.split_once(": ").and_then(|(head, message)| Some((head.rsplit_once(' ')?, message)));
        let record = |((time, level), message)| json!({"asctime": time, "levelname": level, "message": message});
        parts.map_or_else(|| line.to_owned(), |parts| record(parts).to_string())
    },
];

#[test]
fn every_recorded_attempt_is_found_in_logs_alone() {
    let captures = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/captured")).expect("it is there");
    let (mut judged, mut failures) = (0, Vec::new());
    for capture in captures {
        let path = capture.expect("readable").path().join("truth.json");
        let truth: Value = serde_json::from_str(&fs::read_to_string(&path).expect("readable")).expect("JSON");
        for (index, form) in FORMS.into_iter().enumerate() {
            let logs = logs(&path.with_file_name("logs"), &truth, form);
            let logs: Vec<(&str, &str)> = logs.iter().map(|(name, text)| (name.as_str(), text.as_str())).collect();
            let mut found = incidents(&logs);
            for action in truth["actions"].as_array().expect("a list").iter().filter(|action| is_logged(action)) {
                judged += 1;
                let place = found.iter().position(|incident| is_of(incident, action));
                let incident = place.map(|place| found.remove(place));
                if !incident.as_ref().is_some_and(|incident| is_right(incident, action)) {
                    failures.push(format!("{}, form {index}: {} {incident:?}", path.display(), action["request"]));
                }
            }
        }
    }
    assert!(failures.is_empty(), "{} of {judged}:\n{}", failures.len(), failures.join("\n"));
    assert!(300 < judged, "{judged}");
}

#[test]
fn every_recorded_loss_of_the_leader_is_found_with_its_outcome() {
    let captures = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/captured")).expect("it is there");
    let mut judged = 0;
    for capture in captures {
        let path = capture.expect("readable").path().join("truth.json");
        let truth: Value = serde_json::from_str(&fs::read_to_string(&path).expect("readable")).expect("JSON");
        for action in truth["actions"].as_array().expect("a list").iter().filter(|action| action["kind"] == "crash") {
            judged += 1;
            let logs = logs(&path.with_file_name("logs"), &json!({ "actions": [action] }), FORMS[0]);
            let logs: Vec<(&str, &str)> = logs.iter().map(|(name, text)| (name.as_str(), text.as_str())).collect();
            let found = incidents(&logs);
            let Some(incident) = found.last() else { panic!("{}: nothing", path.display()) };
            let winner = &action["leader_after"];
            let outcome = if winner.is_null() { "failed" } else { "accepted" };
            assert_eq!(
                (&incident["action"], &incident["outcome"]),
                (&json!("failover"), &json!(outcome)),
                "{incident:#}"
            );
            assert_eq!(&incident["winner"], winner, "{incident:#}");
        }
    }
    assert_eq!(judged, 4);
}

/// What each node logged before and while the recorded actions were tried.
fn logs(folder: &Path, truth: &Value, form: fn(&str, &str) -> String) -> Vec<(String, String)> {
    let mut logs: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for file in fs::read_dir(folder).expect("it is there") {
        let path = file.expect("readable").path();
        let node = path.file_stem().and_then(|name| name.to_str()).expect("named after a node");
        let text = fs::read_to_string(&path).expect("readable");
        logs.insert(node.to_owned(), text.lines().map(str::to_owned).collect());
    }
    for action in truth["actions"].as_array().expect("a list") {
        for (node, lines) in action["log_lines"].as_object().into_iter().flatten() {
            let log = logs.entry(node.clone()).or_default();
            // The first action may have begun before the recording ended.
            let lines = lines.as_array().into_iter().flatten().filter_map(Value::as_str);
            let lines: Vec<String> =
                lines.filter(|line| !log.iter().any(|known| known == line)).map(str::to_owned).collect();
            log.extend(lines);
        }
    }
    let written = |node: &str, lines: &[String]| lines.iter().map(|line| form(node, line) + "\n").collect();
    logs.iter().map(|(node, lines)| (format!("{node}.log"), written(node, lines))).collect()
}

/// Whether Patroni logged the request of an action at all: it does not log refused credentials, nor empty requests.
fn is_logged(action: &Value) -> bool {
    action["log_lines"].to_string().contains(" request with leader=")
}

/// Whether an incident began when the action did.
fn is_of(incident: &Value, action: &Value) -> bool {
    let second = |text: &Value| {
        let clock = text.as_str().and_then(|text| text.get(11..19)).unwrap_or_default().to_owned();
        clock.split(':').filter_map(|part| part.parse::<i64>().ok()).fold(0, |sum, part| sum * 60 + part)
    };
    let since = second(&incident["time"]) - second(&action["started"]);
    matches!(incident["action"].as_str(), Some("switchover" | "failover")) && (0..4).contains(&since)
}

/// Whether outcome, gate, status and reason are those that were recorded.
fn is_right(incident: &Value, action: &Value) -> bool {
    let response = &action["response"];
    let printed = response["stdout"].as_str().and_then(|text| text.split_once("failed, details: "));
    let details = printed.and_then(|(_, details)| details.lines().next()?.split_once(", "));
    let status = details.map_or(response["status"].as_u64(), |(status, _)| status.parse().ok()).unwrap_or(200);
    let body = details.map_or(response["body"].as_str(), |(_, body)| Some(body)).unwrap_or_default();
    let gate = match status {
        200 | 202 => return incident["outcome"] == "accepted" && incident["gate"] == Value::Null,
        503 => "leader",
        _ => "api",
    };
    let reason = incident["reason"].as_str().unwrap_or_default();
    incident["outcome"] == "refused"
        && incident["gate"] == gate
        && incident["http_status"] == status
        && (gate == "leader" || reason.contains(body))
}

const REQUEST: &str =
    "2026-01-05 08:00:00,100 INFO: received switchover request with leader=n1 candidate=n2 scheduled_at=None\n";
const REFUSAL: &str =
    "2026-01-05 08:00:00,900 WARNING: switchover: no healthy members found, switchover is not possible\n";

/// An answer of a member in the leader's log.
fn answer(member: &str, body: &str) -> String {
    format!("2026-01-05 08:00:00,200 INFO: Got response from {member} http://10.9.0.2:8008/patroni: {body}\n")
}

#[test]
fn equal_incidents_are_told_once_and_the_timeline_has_all_nodes() {
    let log = [REQUEST, REFUSAL].concat();
    let again = log.replace("08:00:00", "08:05:00");
    let files = [
        File::new("n1.log", log + &again),
        File::new("n2.log", "2026-01-05 08:01:00,100 INFO: Lock owner: n1; I am n2\n"),
    ];
    let mut report = loading::diagnose(files, Options::default(), Default::default()).expect("it has lines");
    report.has_timeline = true;
    let mut out = Vec::new();
    let report = CoveredReport::without_snapshot(Report::Diagnosis(Box::new(report)));
    report.write(Format::Text, Look::new(false, Some(80)), Detail::Usual, &mut out).expect("memory takes it");
    let out = String::from_utf8(out).expect("UTF-8");
    assert!(out.lines().all(|line| line.chars().count() <= 80), "{out}");
    insta::assert_snapshot!(out);
}

#[test]
fn the_readme_shows_the_ticket_that_it_diagnoses() {
    let read = |name: &str| fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(name)).expect("readable");
    assert!(read("docs/refused-switchover.md").contains(&read("fixtures/field/refused-switchover/ticket.txt")));
}

#[test]
fn secrets_never_come_out() {
    const SECRET: &str = "hunter2";
    let curl = |options: &str| {
        format!(
            "$ curl {options} http://n1:8008/switchover -XPOST -d '{{\"leader\": \"n1\"}}'\nleader name does not match\n"
        )
    };
    let logged = |text: &str| format!("2026-01-05 08:00:00,100 ERROR: {text}\n");
    for text in [
        curl("-u admin:hunter2"),
        curl("-uadmin:hunter2"),
        curl("--user=admin:hunter2"),
        curl("-H 'Authorization: Basic hunter2'"),
        curl("http://admin:hunter2@n1:8008/"),
        logged("Unexpected exception, DETAIL: 'connection to postgres://u:hunter2@h/db failed, password=hunter2'"),
        logged("Unexpected exception") + "Traceback (most recent call last):\n  x\nValueError: password=hunter2\n",
        logged("Failed to rewind from healthy primary: host=h password=hunter2 user=u"),
        logged("Request to server http://u:hunter2@10.0.0.9:2379 failed: ReadTimeoutError('x')"),
        logged("Request failed to n2: GET http://u:hunter2@n2:8008/patroni (x)"),
        "pg_basebackup: error: connection to server failed: password=hunter2\n".to_owned(),
        answer("n2", r#"{"state":"running","role":"replica","patroni":{"name":"n2","password":"hunter2"}}"#),
        "$ patronictl switchover --leader n1\nError: cannot connect: password=hunter2 host=h\n".to_owned(),
    ] {
        let files = [File::new("ticket.txt", text.as_str())];
        let report = Report::Diagnosis(Box::new(
            loading::diagnose(files, Options::default(), Default::default()).expect("it has lines"),
        ));
        let report = CoveredReport::without_snapshot(report);
        for format in [Format::Text, Format::Json] {
            let mut out = Vec::new();
            report.write(format, Look::new(false, None), Detail::Full, &mut out).expect("memory takes it");
            let out = String::from_utf8(out).expect("UTF-8");
            assert!(!out.contains(SECRET), "{text}\n{out}");
        }
        assert!(!format!("{report:?}").contains(SECRET), "{text}");
    }
}
