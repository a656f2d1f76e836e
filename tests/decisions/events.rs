//! What befalls nodes or the DCS: who leads after it, for how long nobody can write, and what is lost.

use std::path::Path;
use std::process::Command;

use patrolint_decision::losses::{Commits, Gap};
use patrolint_decision::prediction::event::Event;
use patrolint_decision::prediction::outcome::Outcome;
use patrolint_decision::prediction::{Prediction, Question, Verdict, predict};
use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_model::version::PatroniVersion;

use crate::support::cluster::healthy;
use crate::support::schema;

/// Recorded clusters of three nodes that differ in what decides.
const CAPTURES: [&str; 6] =
    ["async-415-3n", "sync-415-3n", "quorum-415-3n-nc1", "failsafe-415-healthy", "paused-415", "strict-no-standby-415"];
const QUESTIONS: [&str; 11] = [
    "crash --what host",
    "crash --what patroni",
    "crash --what postgres",
    "crash --what freeze",
    "crash --what postgres pg2",
    "shutdown",
    "shutdown pg3",
    "restart",
    "partition",
    "dcs-outage",
    "dcs-outage --for 4s",
];

#[test]
fn every_event_states_leader_gap_and_loss() {
    let captures = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/captured");
    let mut text = String::new();
    for capture in CAPTURES {
        for question in QUESTIONS {
            let run = |format: &str| {
                let mut command = Command::new(env!("CARGO_BIN_EXE_patrolint"));
                command.arg("predict").args(question.split(' ')).arg(captures.join(capture)).args(["--format", format]);
                command.output().expect("the program runs")
            };
            let document = serde_json::from_slice(&run("json").stdout).expect("it is JSON");
            schema::assert_valid("predict.schema.json", &document);
            let output = run("text");
            assert!(output.stderr.is_empty(), "{output:?}");
            let answer = String::from_utf8(output.stdout).expect("the output is UTF-8");
            // The coverage is the same for every event.
            let told = answer.lines().take_while(|line| !line.starts_with("  Checked"));
            let told: String = told.filter(|line| !line.is_empty()).map(|line| format!("{line}\n")).collect();
            let code = output.status.code().expect("the program ends by itself");
            text.push_str(&format!("{capture}: {question} [exit {code}]\n{told}\n"));
        }
    }
    insta::assert_snapshot!(text);
}

fn answer(snapshot: &ClusterSnapshot, event: Event, nodes: &[&str], release: &str) -> Prediction {
    let release: PatroniVersion = release.parse().expect("a release");
    let question = Question::Event { event, nodes: nodes.iter().map(|node| (*node).to_owned()).collect() };
    predict(snapshot, &question, Given { patroni: Some(release), ..Given::default() })
}

#[test]
fn a_leader_outlasts_what_is_shorter_than_its_retries_wherever_its_loop_is() {
    for retry_timeout in [5, 10, 20] {
        // Retries end up to 3 s early, and the leader may notice the outage a loop_wait late.
        let (least, most) = (retry_timeout - 3, retry_timeout + 10);
        let config = format!(r#"{{"ttl":60,"loop_wait":10,"retry_timeout":{retry_timeout}}}"#);
        let snapshot = healthy(3, &config, "{}");
        for release in ["2.0.0", "3.3.11", "4.1.5"] {
            for seconds in 0..60 {
                let prediction = answer(&snapshot, Event::DcsOutage { seconds: Some(seconds) }, &[], release);
                let expected = match seconds {
                    _ if seconds <= least => Verdict::Accepted,
                    _ if seconds <= most => Verdict::Depends,
                    _ => Verdict::Refused,
                };
                assert_eq!(prediction.verdict, expected, "{release} {retry_timeout} {seconds}");
            }
        }
    }
}

#[test]
fn failsafe_mode_needs_every_member_and_a_release_that_has_it() {
    let outage = Event::DcsOutage { seconds: None };
    let steps_down = |snapshot: &ClusterSnapshot, release: &str| {
        matches!(answer(snapshot, outage, &[], release).evaluation.outcome(), Outcome::StepsDown(_))
    };
    let mut snapshot = healthy(3, r#"{"failsafe_mode":true}"#, "{}");
    assert!(steps_down(&snapshot, "4.1.5"), "/failsafe is not there yet");
    let text = r#"{"pg01":"http://10.0.0.1:8008/patroni","pg02":"http://10.0.0.2:8008/patroni"}"#;
    let keys = &mut snapshot.dcs.as_mut().expect("it has keys").keys;
    let mut key = keys["config"].clone();
    (key.json, key.value.0) =
        (patrolint_model::syntax::json::parse(key.source, text).ok().map(Into::into), text.to_owned());
    keys.insert("failsafe".to_owned(), key);
    assert!(!steps_down(&snapshot, "4.1.5"));
    assert!(steps_down(&snapshot, "2.1.7"));
    snapshot.dcs.as_mut().expect("it has keys").keys.remove("members/pg02");
    assert!(steps_down(&snapshot, "4.1.5"), "pg02 does not answer");
}

#[test]
fn a_crashed_postgresql_is_restarted_unless_failover_is_preferred() {
    let crash = |config: &str, release: &str| {
        let prediction = answer(&healthy(3, config, "{}"), Event::PostgresCrash, &[], release);
        (prediction.evaluation.outcome(), prediction.losses.expect("they are few").writes)
    };
    for release in ["2.0.0", "2.1.7", "3.0.1", "4.1.5"] {
        let (outcome, writes) = crash("{}", release);
        assert_eq!(outcome, Outcome::LeaderStays("pg01".to_owned()), "{release}");
        assert!(matches!(writes, Gap::Restart { start_timeout_seconds: 300, .. }), "{writes:?}");
        // Before 3.0.0 the setting has its older name.
        let name = if release.starts_with('2') { "master_start_timeout" } else { "primary_start_timeout" };
        let (outcome, _) = crash(&format!(r#"{{"{name}":0}}"#), release);
        assert!(matches!(outcome, Outcome::TakenOver(_)), "{release}: {outcome:?}");
    }
}

#[test]
fn two_primaries_lose_commits_only_where_enough_standbys_are_left_to_the_old_one() {
    let commits = |config: &str, sync: &str| {
        let prediction = answer(&healthy(3, config, sync), Event::PatroniCrash, &[], "4.1.5");
        prediction.losses.expect("they are few").commits
    };
    let is_discarded = |commits: Commits| matches!(commits, Commits::Discarded { .. });
    assert!(is_discarded(commits("{}", "{}")));
    let one = r#"{"leader":"pg01","sync_standby":"pg02"}"#;
    assert_eq!(commits(r#"{"synchronous_mode":true}"#, one), Commits::Kept);
    // Any of the two acknowledges; the one that has not won follows the new leader only after its next loop.
    let any = r#"{"leader":"pg01","sync_standby":"pg02,pg03","quorum":1}"#;
    assert!(is_discarded(commits(r#"{"synchronous_mode":"quorum"}"#, any)));
}
