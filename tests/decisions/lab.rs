//! Every action that was really tried on a captured cluster: the prediction must equal what happened.
//!
//! The captures are the folders under `fixtures/captured/`; each holds a `truth.json` with the actions, the state right
//! before each of them, and what came of it.

use std::fs;
use std::path::{Path, PathBuf};

use patrolint_answer::prediction::gate::message;
use patrolint_decision::api::{Kind, Request};
use patrolint_decision::prediction::event::Event;
use patrolint_decision::prediction::open::Assumption;
use patrolint_decision::prediction::outcome::Outcome;
use patrolint_decision::prediction::{Gate, GateReport, Prediction, Question, Verdict, Via, predict};
use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_formats::input::RawFile;
use patrolint_model::time::{ParsedTime, parse_time};
use serde_json::{Value, json};

/// Actions that no snapshot can tell: capture, number of the action, why.
const UNPREDICTABLE: &[(&str, u64, &str)] = &[
    ("failsafe-415-etcd-down", 1, "the DCS is stopped: the state right before the request is empty"),
    ("restapi-auth-415", 1, "401: the request came without credentials, which is no part of the question"),
];

/// Kinds of actions that are no request for another leader and no crash.
const OTHER_KINDS: &[&str] = &["reload", "resume", "dcs-stop", "dcs-start", "psql"];

#[test]
fn predictions_equal_what_happened() {
    let captures = captures();
    assert!(!captures.is_empty(), "there are no captures under fixtures/captured");
    let mut failures = Vec::new();
    let mut judged = 0;
    let mut unused: Vec<_> = UNPREDICTABLE.to_vec();
    for capture in &captures {
        let name = capture.file_name().expect("a folder has a name").to_string_lossy().into_owned();
        let truth = read_json(&capture.join("truth.json"));
        for action in truth["actions"].as_array().expect("truth.json lists actions") {
            let number = action["n"].as_u64().expect("actions are numbered");
            let kind = action["kind"].as_str().expect("an action has a kind");
            if OTHER_KINDS.contains(&kind) || action["request"]["method"] == "DELETE" {
                continue;
            }
            if let Some(index) = unused.iter().position(|(capture, n, _)| *capture == name && *n == number) {
                unused.remove(index);
                continue;
            }
            judged += 1;
            for failure in compare(&truth, action) {
                failures.push(format!("{name}, action {number}: {failure}"));
            }
        }
    }
    assert!(failures.is_empty(), "{} of {judged} actions differ:\n{}", failures.len(), failures.join("\n"));
    assert!(unused.is_empty(), "listed as unpredictable, but not there: {unused:?}");
    assert!(captures.len() <= judged, "only {judged} actions in {} captures", captures.len());
}

fn captures() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/captured");
    let entries = fs::read_dir(&root).expect("fixtures/captured is a folder");
    let mut folders: Vec<PathBuf> = entries
        .map(|entry| entry.expect("the folder can be listed").path())
        .filter(|path| path.join("truth.json").exists())
        .collect();
    folders.sort();
    folders
}

fn read_json(path: &Path) -> Value {
    let text = fs::read_to_string(path).expect("the file can be read");
    serde_json::from_str(&text).expect("the file is JSON")
}

/// The differences between the prediction for an action and what was recorded.
fn compare(truth: &Value, action: &Value) -> Vec<String> {
    let question = question(action);
    let prediction = predict_from(truth, action, &question, &|_| Look::Taken);
    let response = &action["response"];
    let mut failures = Vec::new();
    let mut expect = |what: &str, predicted: Value, recorded: Value| {
        if predicted != recorded {
            failures.push(format!("{what}: predicted {predicted}, recorded {recorded}"));
        }
    };
    let evaluation = &prediction.evaluation;
    let gate = evaluation.gate;
    let leader_after = action["leader_after"].as_str();
    let has_moved = leader_after.is_some() && leader_after != action["leader_before"].as_str();
    match action["kind"].as_str().expect("an action has a kind") {
        "crash" => {
            expect("somebody takes over", json!(evaluation.accepted), json!(leader_after.is_some()));
        }
        "patronictl" => {
            let output = format!("{}{}", text(response, "stdout"), text(response, "stderr"));
            let refused_by_ctl = response["exit_code"] == 1;
            expect("refused by patronictl", json!(gate == Some(Gate::Ctl)), json!(refused_by_ctl));
            if refused_by_ctl {
                let message = message(&evaluation.gates[0]).unwrap_or_default();
                expect(
                    "patronictl's message is printed",
                    json!(output.contains(&format!("Error: {message}"))),
                    json!(true),
                );
            } else if let Some((_, details)) = output.split_once(" failed, details: ") {
                let details = details.lines().next().unwrap_or_default();
                let (status, body) = details.split_once(", ").expect("details are status and body");
                expect("status", json!(evaluation.http_status), json!(status.parse::<u16>().ok()));
                expect("body", json!(evaluation.http_body), json!(body));
            } else {
                expect("accepted", json!(evaluation.accepted), json!(true));
            }
        }
        _ => {
            let body = text(response, "body");
            expect("status", json!(evaluation.http_status), response["status"].clone());
            // The body of an answer to an empty request is an HTML page of Python's; which of several winners is
            // first, nobody can tell.
            if !body.starts_with("<!DOCTYPE") && evaluation.winners.len() < 2 {
                expect("body", json!(evaluation.http_body), json!(body));
            }
            let recorded_gate = match response["status"].as_u64() {
                Some(400..=422) => Some("api"),
                Some(503) => Some("leader"),
                _ => None,
            };
            expect("gate", json!(gate), json!(recorded_gate));
        }
    }
    let is_scheduled = evaluation.http_status == Some(202);
    if !is_scheduled {
        let is_crash = matches!(question, Question::Crash { .. });
        expect("the leader changes", json!(evaluation.accepted), json!(has_moved || is_crash && evaluation.accepted));
    }
    if let Some(winner) = leader_after.filter(|_| has_moved) {
        let is_predicted = evaluation.winners.iter().any(|name| name == winner);
        expect(&format!("{winner} is among the winners {:?}", evaluation.winners), json!(is_predicted), json!(true));
    }
    let verdict = if evaluation.accepted { Verdict::Accepted } else { Verdict::Refused };
    if prediction.verdict != verdict {
        failures.push(format!("the verdict depends on {:?}", prediction.depends_on));
    }
    if evaluation.gate == Some(Gate::Leader) {
        failures.extend(missing_log_lines(&prediction, action));
    }
    failures
}

/// The predicted log lines that the leader did not write.
fn missing_log_lines(prediction: &Prediction, action: &Value) -> Vec<String> {
    let leader = prediction.leader.as_deref().expect("a leader refused");
    let recorded: Vec<&str> =
        action["log_lines"][leader].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    let predicted = prediction.evaluation.gates.iter().filter(|report| report.gate == Gate::Leader);
    predicted
        .flat_map(GateReport::log_lines)
        .map(|line| format!("{}: {}", line.level.name(), line.text))
        .filter(|line| !recorded.iter().any(|recorded| recorded.ends_with(line.as_str())))
        .map(|line| format!("{leader} did not log {line:?}"))
        .collect()
}

fn text<'a>(value: &'a Value, field: &str) -> &'a str {
    value[field].as_str().unwrap_or_default()
}

/// The question that an action answers.
fn question(action: &Value) -> Question {
    let field = |value: &Value| value.as_str().map(str::to_owned);
    match action["kind"].as_str().expect("an action has a kind") {
        "crash" => {
            let leader = action["leader_before"].as_str().expect("a leader crashed");
            Question::Crash { nodes: vec![leader.to_owned()] }
        }
        "patronictl" => {
            let argv: Vec<&str> =
                action["argv"].as_array().expect("a command line").iter().filter_map(Value::as_str).collect();
            let option = |name: &str| {
                let index = argv.iter().position(|argument| *argument == name)?;
                argv.get(index + 1).map(|value| (*value).to_owned())
            };
            let kind = if argv.contains(&"switchover") { Kind::Switchover } else { Kind::Failover };
            let request = Request {
                leader: option("--leader"),
                candidate: option("--candidate"),
                site: option("--site"),
                scheduled_at: option("--scheduled"),
            };
            Question::Change { kind, request, via: Via::Ctl }
        }
        "rest" => {
            let body = &action["request"]["body"];
            let kind = if action["request"]["path"] == "/switchover" { Kind::Switchover } else { Kind::Failover };
            let request = Request {
                leader: field(&body["leader"]),
                candidate: field(&body["candidate"]),
                site: field(&body["site"]),
                scheduled_at: field(&body["scheduled_at"]),
            };
            Question::Change { kind, request, via: Via::Api }
        }
        other => panic!("unknown kind of action: {other}"),
    }
}

/// What becomes of a member's recorded REST answer.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Look {
    /// It is in the input.
    Taken,
    /// Nobody asked.
    NotTaken,
    /// The reader of the input did not reach the member.
    Failed,
}

#[test]
fn a_look_that_failed_or_was_not_taken_hides_nothing() {
    let mut compared = 0;
    for capture in captures() {
        let truth = read_json(&capture.join("truth.json"));
        for action in truth["actions"].as_array().expect("truth.json lists actions") {
            if action["before"]["dcs"].as_object().is_none_or(serde_json::Map::is_empty) {
                continue;
            }
            // All kinds of questions in the first state of each recording are enough.
            let is_first = action["n"] == 1;
            let questions = if is_first { questions(&truth, action) } else { vec![Question::crash()] };
            for question in questions {
                let whole = predict_from(&truth, action, &question, &|_| Look::Taken);
                for members in subsets(action) {
                    let part = |look: Look| {
                        let look = |name: &str| if members.contains(&name) { look } else { Look::Taken };
                        predict_from(&truth, action, &question, &look)
                    };
                    let (not_taken, failed) = (part(Look::NotTaken), part(Look::Failed));
                    let n = &action["n"];
                    let state = format!("{}, action {n}, {question:?}, without {members:?}", capture.display());
                    assert_covers(&not_taken, &whole, &format!("{state}, not asked"));
                    assert_covers(&failed, &whole, &format!("{state}, not reached"));
                    assert_covers(&failed, &not_taken, &format!("{state}, not reached and not asked"));
                    compared += 1;
                }
            }
        }
    }
    assert!(1500 < compared, "{compared}");
}

#[test]
fn what_happened_is_possible_whoever_was_not_asked_or_not_reached() {
    let mut judged = 0;
    for capture in captures() {
        let name = capture.file_name().expect("a folder has a name").to_string_lossy().into_owned();
        let truth = read_json(&capture.join("truth.json"));
        for action in truth["actions"].as_array().expect("truth.json lists actions") {
            let kind = action["kind"].as_str().expect("an action has a kind");
            let is_known = UNPREDICTABLE.iter().any(|(capture, n, _)| *capture == name && action["n"] == *n);
            let is_scheduled = action["response"]["status"] == 202;
            if OTHER_KINDS.contains(&kind) || action["request"]["method"] == "DELETE" || is_known || is_scheduled {
                continue;
            }
            let (before, after) = (action["leader_before"].as_str(), action["leader_after"].as_str());
            let has_moved = after.is_some() && after != before;
            for (members, look) in
                subsets(action).into_iter().flat_map(|set| [(set.clone(), Look::NotTaken), (set, Look::Failed)])
            {
                let look_at = |name: &str| if members.contains(&name) { look } else { Look::Taken };
                let prediction = predict_from(&truth, action, &question(action), &look_at);
                let Some(outcomes) = possible(&prediction) else { continue };
                let happened = |(is_led, winners): &(bool, Vec<String>)| {
                    *is_led == has_moved && (!has_moved || winners.iter().any(|winner| Some(winner.as_str()) == after))
                };
                let state = format!("{name}, action {}, {look:?} for {members:?}", action["n"]);
                assert!(outcomes.iter().any(happened), "{state}: {before:?} → {after:?} is not among {outcomes:?}");
                judged += 1;
            }
        }
    }
    assert!(500 < judged, "{judged}");
}

/// The sets of members that answered before an action, without the empty one.
fn subsets(action: &Value) -> Vec<Vec<&str>> {
    let answers = action["before"]["members"].as_object().into_iter().flatten();
    let running: Vec<&str> = answers.filter(|(_, answer)| answer["status"] == 200).map(|it| it.0.as_str()).collect();
    let is_in = |set: u32, at: usize| set >> at & 1 != 0;
    let set = |set: u32| (0..running.len()).filter(|at| is_in(set, *at)).map(|at| running[at]).collect();
    (1u32..1 << running.len()).map(set).collect()
}

/// One of each kind about the state before an action.
fn questions(truth: &Value, action: &Value) -> Vec<Question> {
    let events = [
        Event::HostLoss,
        Event::PatroniCrash,
        Event::PostgresCrash,
        Event::Shutdown,
        Event::Partition,
        Event::DcsOutage { seconds: Some(60) },
    ];
    let events = events.into_iter().map(|event| Question::Event { event, nodes: Vec::new() });
    let world = predict_from(truth, action, &Question::crash(), &|_| Look::Taken);
    let members = action["before"]["members"].as_object().into_iter().flatten().map(|(name, _)| name);
    let others = members.filter(|name| Some(name.as_str()) != world.leader.as_deref());
    let requests = others.flat_map(|name| {
        let request = Request { leader: world.leader.clone(), candidate: Some(name.clone()), ..Request::default() };
        let switchover = Question::Change { kind: Kind::Switchover, request, via: Via::Api };
        [switchover, Question::failover_to(name)]
    });
    std::iter::once(Question::crash()).chain(events).chain(requests).collect()
}

#[test]
fn a_missing_fact_never_turns_an_answer_round() {
    let (mut failures, mut compared) = (Vec::new(), 0);
    for capture in captures() {
        let truth = read_json(&capture.join("truth.json"));
        for action in truth["actions"].as_array().expect("truth.json lists actions") {
            let keys = action["before"]["dcs"].as_object().cloned().unwrap_or_default();
            let is_question = !OTHER_KINDS.contains(&action["kind"].as_str().unwrap_or_default());
            if keys.is_empty() || !is_question || action["request"]["method"] == "DELETE" {
                continue;
            }
            let question = question(action);
            let whole = predict_from(&truth, action, &question, &|_| Look::Taken).verdict;
            let mut compare = |part: &Prediction, what: &str| {
                compared += 1;
                if part.verdict != whole && part.verdict != Verdict::Depends && whole != Verdict::Depends {
                    let name = capture.file_name().expect("a folder has a name").to_string_lossy();
                    failures.push(format!("{name}, action {}, without {what}: {:?}", action["n"], part.verdict));
                }
            };
            // While a cluster is paused, a primary runs on without the leader key: that there is none is possible.
            let is_possible = |key: &str| capture.ends_with("paused-415") && key.ends_with("/leader");
            for key in keys.keys().filter(|key| !is_possible(key)) {
                let mut action = action.clone();
                action["before"]["dcs"].as_object_mut().expect("it has keys").remove(key);
                compare(&predict_from(&truth, &action, &question, &|_| Look::Taken), key);
            }
            for member in action["before"]["members"].as_object().expect("the members' answers are recorded").keys() {
                let look = |name: &str| if name == member { Look::NotTaken } else { Look::Taken };
                compare(&predict_from(&truth, action, &question, &look), &format!("the answer of {member}"));
            }
        }
    }
    assert!(failures.is_empty(), "{} of {compared}:\n{}", failures.len(), failures.join("\n"));
    assert!(500 < compared, "{compared}");
}

/// The folders of a capture that a ticket may hold, alone or in any two.
const PARTS: [&str; 3] = ["logs", "patronictl", "rest"];

#[test]
fn a_part_of_a_capture_never_leads_to_the_opposite() {
    let (mut failures, mut decided, mut asked) = (Vec::new(), 0, 0);
    for capture in captures() {
        let name = capture.file_name().expect("a folder has a name").to_string_lossy().into_owned();
        let truth = read_json(&capture.join("truth.json"));
        let leader = &truth["leader_at_capture"];
        // What was done before has changed the cluster.
        let actions = truth["actions"].as_array().expect("truth.json lists actions").iter();
        let actions = actions.take_while(|action| !OTHER_KINDS.contains(&action["kind"].as_str().unwrap_or_default()));
        let actions = actions.take_while(|action| action["leader_before"] == *leader);
        let is_predictable = |action: &&Value| {
            let is_listed = |(of, number, _): &(&str, u64, &str)| *of == name && action["n"] == *number;
            action["request"]["method"] != "DELETE" && !UNPREDICTABLE.iter().any(is_listed)
        };
        let actions: Vec<&Value> = actions.filter(is_predictable).collect();
        for parts in (1u32..1 << PARTS.len()).map(|bits| (0..PARTS.len()).filter(move |part| bits >> part & 1 != 0)) {
            let parts: Vec<&str> = parts.map(|part| PARTS[part]).collect();
            let paths: Vec<String> = parts
                .iter()
                .map(|part| capture.join(part))
                .filter(|path| path.exists())
                .map(|path| path.to_string_lossy().into_owned())
                .collect();
            if paths.is_empty() {
                continue;
            }
            let files = patrolint_formats::input::files::read(&paths).expect("the capture can be read");
            let snapshot = Snapshot::assemble(files).expect("it shows a cluster");
            assert_eq!(snapshot.clusters.len(), 1, "{name}, {parts:?}");
            for action in &actions {
                let now = match parse_time(action["before"]["at"].as_str().expect("the time is recorded")) {
                    ParsedTime::Zoned { seconds, .. } => seconds,
                    other => panic!("{other:?}"),
                };
                let given = Given { now: Some(now), ..Given::default() };
                let prediction = predict(&snapshot.clusters[0], &question(action), given);
                asked += 1;
                decided += usize::from(prediction.verdict != Verdict::Depends);
                let opposite = if was_accepted(action) { Verdict::Refused } else { Verdict::Accepted };
                if prediction.verdict == opposite {
                    failures.push(format!("{name}, action {}, from {parts:?}: {opposite:?}", action["n"]));
                }
            }
        }
    }
    assert!(failures.is_empty(), "{} of {asked}:\n{}", failures.len(), failures.join("\n"));
    assert!(asked < 3 * decided, "only {decided} of {asked} are decided");
}

/// Whether a request for another leader was accepted, or somebody took over after a crash.
fn was_accepted(action: &Value) -> bool {
    let response = &action["response"];
    match action["kind"].as_str().expect("an action has a kind") {
        "crash" => action["leader_after"].as_str().is_some(),
        "patronictl" => response["exit_code"] == 0 && !text(response, "stdout").contains("failed, details"),
        _ => response["status"].as_u64().is_some_and(|status| status < 300),
    }
}

/// What may come of a question by a prediction: whether somebody leads, and who; `None`: it lacks too much.
fn possible(prediction: &Prediction) -> Option<Vec<(bool, Vec<String>)>> {
    let of_assumption = |assumption: &Assumption| match assumption {
        Assumption::Answers(_, otherwise) | Assumption::Reached(_, otherwise) => otherwise.clone(),
        _ => None,
    };
    let mut outcomes: Vec<Outcome> = prediction.assumptions.iter().filter_map(of_assumption).collect();
    match prediction.depends_on.as_slice() {
        [] => outcomes.push(prediction.evaluation.outcome()),
        facts if facts.iter().any(|fact| fact.outcomes.is_empty()) => return None,
        facts => {
            outcomes.extend(facts.iter().flat_map(|fact| &fact.outcomes).flat_map(|(_, outcomes)| outcomes.clone()))
        }
    }
    let outcome = |outcome: Outcome| match outcome {
        Outcome::TakenOver(winners) | Outcome::Accepted(winners) => (true, winners),
        Outcome::LeaderStays(leader) => (true, vec![leader]),
        Outcome::Scheduled | Outcome::Refused(..) | Outcome::StepsDown(_) => (false, Vec::new()),
    };
    Some(outcomes.into_iter().map(outcome).collect())
}

/// Whatever is possible by `whole` is possible by `part`, which knows less.
fn assert_covers(part: &Prediction, whole: &Prediction, state: &str) {
    let (Some(part), Some(whole)) = (possible(part), possible(whole)) else { return };
    for (is_led, winners) in &whole {
        let alike: Vec<&String> = part.iter().filter(|(it, _)| it == is_led).flat_map(|(_, winners)| winners).collect();
        let is_possible = part.iter().any(|(it, _)| it == is_led) && winners.iter().all(|it| alike.contains(&it));
        assert!(is_possible, "{state}: {is_led} {winners:?} is not among {part:?}");
    }
}

/// The prediction from the state that was recorded right before the action, read as any other input is.
fn predict_from(truth: &Value, action: &Value, question: &Question, look: &dyn Fn(&str) -> Look) -> Prediction {
    let before = &action["before"];
    let file = |name: &str, content: &Value| RawFile {
        name: name.to_owned(),
        bytes: content.to_string().into_bytes(),
        ..RawFile::default()
    };
    let mut files = vec![file("before.json", &before["dcs"])];
    let mut status = serde_json::Map::new();
    for (name, answer) in before["members"].as_object().expect("the members' answers are recorded") {
        let look = look(name);
        if look == Look::NotTaken {
            continue;
        }
        if answer["body"].is_object() && look == Look::Taken {
            files.push(file(&format!("rest/{name}/patroni.json"), &answer["body"]));
        }
        let state = match look {
            Look::Failed => json!({"status": null, "error": "timed out"}),
            _ => json!({"status": answer["status"], "error": answer.get("error")}),
        };
        status.insert(name.clone(), json!({"/patroni": state}));
    }
    files.push(file("rest/status.json", &Value::Object(status)));
    let snapshot = Snapshot::assemble(files).expect("the recorded state can be read");
    let scope = truth["scope"].as_str().expect("the scope is recorded");
    let cluster = snapshot.clusters.iter().find(|cluster| cluster.scope == scope).expect("the cluster is there");
    let now = match parse_time(before["at"].as_str().expect("the time is recorded")) {
        ParsedTime::Zoned { seconds, .. } => seconds,
        other => panic!("{other:?}"),
    };
    predict(cluster, question, Given { now: Some(now), ..Given::default() })
}
