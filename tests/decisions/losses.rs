//! Every accepted answer names what can be lost, and `predict crash` names the same as `quorum`.

use std::fs;
use std::path::Path;

use patrolint_answer::prediction::losses as words;
use patrolint_decision::api::{Kind, Request};
use patrolint_decision::losses::{Commits, Gap, Losses};
use patrolint_decision::prediction::{Question, Verdict, Via, predict};
use patrolint_decision::quorum::report;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::{ClusterSnapshot, Snapshot};
use patrolint_evidence::world::World;
use patrolint_formats::input::files;

use crate::support::cluster::healthy;

const SYNC: &str = r#"{"leader":"pg01","sync_standby":"pg02","quorum":0}"#;
const VOTERS: &str = r#"{"leader":"pg01","sync_standby":"pg02,pg03","quorum":1}"#;

fn losses(snapshot: &ClusterSnapshot, question: &Question) -> Losses {
    let prediction = predict(snapshot, question, Given::default());
    assert_eq!(prediction.verdict, Verdict::Accepted, "{question:?}");
    prediction.losses.expect("what is accepted has losses")
}

fn change(kind: Kind, candidate: &str) -> Question {
    let leader = (kind == Kind::Switchover).then(|| "pg01".to_owned());
    let request = Request { leader, candidate: Some(candidate.to_owned()), ..Request::default() };
    Question::Change { kind, request, via: Via::Ctl }
}

fn crash(nodes: &[&str]) -> Question {
    Question::Crash { nodes: nodes.iter().map(|name| (*name).to_owned()).collect() }
}

/// Both sentences.
fn sentences(snapshot: &ClusterSnapshot, question: &Question) -> String {
    let Losses { commits, writes } = losses(snapshot, question);
    format!("{} {}", words::commits(&commits), words::writes(&writes))
}

#[test]
fn every_kind_of_change_names_its_losses() {
    let asynchronous = healthy(3, "{}", "{}");
    let synchronous = healthy(3, r#"{"synchronous_mode":true}"#, SYNC);
    let quorum = healthy(3, r#"{"synchronous_mode":"quorum"}"#, VOTERS);
    let standby = healthy(3, r#"{"standby_cluster":{"host":"10.1.0.1"}}"#, "{}");
    let mut vacant = healthy(3, "{}", "{}");
    vacant.dcs.as_mut().expect("it has keys").keys.remove("leader");
    vacant.dcs.as_mut().expect("it has keys").keys.remove("members/pg01");
    let rows = [
        ("asynchronous, switchover", sentences(&asynchronous, &change(Kind::Switchover, "pg02"))),
        ("asynchronous, crash", sentences(&asynchronous, &crash(&[]))),
        ("asynchronous, crash of a replica", sentences(&asynchronous, &crash(&["pg02"]))),
        ("synchronous, switchover to the sync standby", sentences(&synchronous, &change(Kind::Switchover, "pg02"))),
        ("synchronous, failover to another member", sentences(&synchronous, &change(Kind::Failover, "pg03"))),
        ("synchronous, crash", sentences(&synchronous, &crash(&[]))),
        ("synchronous, crash of the sync standby", sentences(&synchronous, &crash(&["pg02"]))),
        ("quorum, switchover", sentences(&quorum, &change(Kind::Switchover, "pg02"))),
        ("quorum, crash", sentences(&quorum, &crash(&[]))),
        ("standby cluster, crash", sentences(&standby, &crash(&[]))),
        ("no leader, failover", sentences(&vacant, &change(Kind::Failover, "pg02"))),
    ];
    let text: String = rows.iter().map(|(case, sentences)| format!("{case}:\n  {sentences}\n")).collect();
    insta::assert_snapshot!(text);
}

#[test]
fn a_member_that_does_not_stream_can_lack_commits() {
    let mut snapshot = healthy(2, "{}", "{}");
    let key = snapshot.dcs.as_mut().expect("it has keys").keys.get_mut("members/pg02").expect("it is a member");
    let text = key.value.0.replace("streaming", "in archive recovery").replace("1000", "900");
    (key.json, key.value.0) = (patrolint_model::syntax::json::parse(key.source, &text).ok().map(Into::into), text);
    match losses(&snapshot, &change(Kind::Switchover, "pg02")).commits {
        Commits::AtRisk { members, limit: None } => {
            assert_eq!((members[0].name.as_str(), members[0].bytes), ("pg02", 100))
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn commits_are_promised_only_if_enough_voters_have_the_leaders_position() {
    let mut snapshot = healthy(3, r#"{"synchronous_mode":"quorum"}"#, VOTERS);
    for (name, is_promised) in [("members/pg02", true), ("members/pg03", false)] {
        let key = snapshot.dcs.as_mut().expect("it has keys").keys.get_mut(name).expect("it is a member");
        let text = key.value.0.replace("1000", "900");
        (key.json, key.value.0) = (patrolint_model::syntax::json::parse(key.source, &text).ok().map(Into::into), text);
        assert_eq!(losses(&snapshot, &crash(&[])).commits == Commits::Kept, is_promised, "{name}");
    }
}

#[test]
fn a_member_that_is_ahead_on_an_old_timeline_lacks_commits() {
    let mut snapshot = healthy(3, r#"{"synchronous_mode":"quorum"}"#, SYNC);
    for (name, key) in &mut snapshot.dcs.as_mut().expect("it has keys").keys {
        let text = match name.as_str() {
            "members/pg03" => key.value.0.replace("1000", "9000").replace("streaming", "in archive recovery"),
            _ => key.value.0.replace("\"timeline\":1", "\"timeline\":2"),
        };
        (key.json, key.value.0) = (patrolint_model::syntax::json::parse(key.source, &text).ok().map(Into::into), text);
    }
    assert!(sentences(&snapshot, &crash(&[])).starts_with("Data loss is possible. pg03"));
}

#[test]
fn a_frozen_leader_of_an_old_release_can_overwrite_the_key() {
    let snapshot = healthy(3, r#"{"synchronous_mode":true}"#, SYNC);
    let freeze = Question::Event { event: patrolint::prediction::Event::Freeze, nodes: Vec::new() };
    for (release, commits) in [("3.0.2", Commits::Overwritten("pg01".to_owned())), ("3.0.3", Commits::Kept)] {
        let given = Given { patroni: release.parse().ok(), ..Given::default() };
        assert_eq!(predict(&snapshot, &freeze, given).losses.map(|it| it.commits), Some(commits));
    }
}

#[test]
fn a_crash_costs_what_quorum_names() {
    let mut compared = 0;
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/captured");
    for folder in fs::read_dir(root).expect("a folder") {
        let folder = folder.expect("an entry").path();
        let files = files::read(&[folder.to_string_lossy().into_owned()]).expect("the capture can be read");
        let snapshot = Snapshot::assemble(files).expect("it is a capture");
        let cluster = &snapshot.clusters[0];
        let prediction = predict(cluster, &crash(&[]), Given::default());
        let Some(Losses { commits, writes }) = &prediction.losses else { continue };
        let world = World::collect(cluster, Given::default());
        let report = report(cluster, &world).expect("the keys are sound");
        let margins = report.margins.as_ref().expect("they are few");
        let outcome = margins.outcome(margins.leader());
        let lacking: Vec<&str> = match commits {
            Commits::AtRisk { members, .. } => members.iter().map(|member| member.name.as_str()).collect(),
            _ => Vec::new(),
        };
        assert_eq!(lacking, margins.names_of(outcome.may_lack_commit), "{folder:?}");
        if let Gap::Failover { seconds, .. } = writes {
            let config = world.read_by_leader().config();
            assert_eq!(Some(*seconds), outcome.writes.seconds(config), "{folder:?}");
        }
        compared += 1;
    }
    assert!(10 < compared, "{compared}");
}
