//! A cluster that is not at rest: a leader that is dead, stopped or hung behind a live key, a member that starts, a demotion.

use patrolint::prediction::{Kind, Question, Request, Verdict, Via};
use patrolint::{Detail, File, Look, Options};
use patrolint_answer::format::Format;
use patrolint_decision::ailment::Ailment;
use patrolint_decision::losses::{Commits, Gap};
use patrolint_decision::prediction::measure::Measure;
use patrolint_decision::prediction::open::{Assumption, Fact};
use patrolint_incidents::loading;
use patrolint_lint::analysis::Analysis;
use patrolint_output::frame::CoveredReport;
use patrolint_output::report::Report;
use patrolint_plans::diff::comparison::diff_of;
use patrolint_plans::planner::unmet;
use serde_json::{Value, json};

const NOW: i64 = 1_795_402_751;

/// Keys and REST answers of three members, of which pg1 leads; an answer that is `null` did not come.
struct Cluster {
    keys: Value,
    rest: Value,
    others: Vec<File>,
}

impl Cluster {
    fn healthy(release: &str) -> Self {
        let mut keys = json!({"config": {"ttl": 30}, "leader": "pg1", "initialize": "7", "status": {"optime": 1000}});
        let mut rest = json!({});
        for name in ["pg1", "pg2", "pg3"] {
            let mut facts = match name {
                "pg1" => json!({"state": "running", "timeline": 1, "role": "primary", "xlog": {"location": 1000}}),
                _ => json!({"state": "running", "timeline": 1, "role": "replica", "replication_state": "streaming",
                            "xlog": {"received_location": 1000}}),
            };
            let mut key = facts.clone();
            key["api_url"] = json!(format!("http://{name}:8008/patroni"));
            (key["version"], key["xlog_location"]) = (json!(release), json!(1000));
            keys[format!("members/{name}")] = key;
            facts["patroni"] = json!({"version": release, "scope": "demo", "name": name});
            facts["dcs_last_seen"] = json!(NOW);
            rest[name] = facts;
        }
        Self { keys, rest, others: Vec::new() }
    }

    fn analysis(&self) -> Analysis {
        let line = |(key, value): (&String, &Value)| {
            format!("/service/demo/{key}\n{}\n", value.as_str().map_or_else(|| value.to_string(), str::to_owned))
        };
        let mut files = self.others.clone();
        files.push(File::new("dump.txt", self.keys.as_object().into_iter().flatten().map(line).collect::<String>()));
        for (name, answer) in self.rest.as_object().into_iter().flatten() {
            let silence = json!({name: {"/patroni": {"status": null, "error": "refused"}}});
            files.push(File::new(
                format!("rest/{name}.json"),
                if answer.is_null() { &silence } else { answer }.to_string(),
            ));
        }
        loading::load(files, Options::default()).expect("a cluster")
    }
}

fn text(report: Report<'_>) -> String {
    let report = CoveredReport::without_snapshot(report);
    let mut out = Vec::new();
    report.write(Format::Text, Look::new(false, None), Detail::Full, &mut out).expect("memory");
    String::from_utf8_lossy(&out).split_whitespace().collect::<Vec<_>>().join(" ")
}

fn crash_of(node: &str) -> Question {
    Question::Crash { nodes: vec![node.to_owned()] }
}

#[test]
fn a_dead_leader_with_a_live_key_counts_as_lost() {
    let mut cluster = Cluster::healthy("4.1.5");
    cluster.rest["pg1"] = Value::Null;
    // While replicas stream from it, it is only out of reach.
    let analysis = cluster.analysis();
    let unreached = analysis.predict(&crash_of("pg2")).expect("a cluster");
    assert_eq!(unreached.evaluation.winners, ["pg1"]);
    assert!(unreached.assumptions.iter().any(|it| matches!(it, Assumption::LeaderRuns(_, Some(_)))));
    assert_eq!(analysis.quorum().expect("keys").tolerance().and_then(|it| it.failover), Some(2));

    for name in ["pg2", "pg3"] {
        cluster.rest[name]["replication_state"] = Value::Null;
    }
    let analysis = cluster.analysis();
    assert_eq!(analysis.predict(&crash_of("pg2")).expect("a cluster").evaluation.winners, ["pg3"]);
    let losses = analysis.predict(&Question::switchover_to("pg2")).expect("a cluster").losses.expect("pg2 wins");
    assert!(matches!(losses.commits, Commits::AtRisk { .. }), "{losses:?}");
    assert_eq!(losses.writes, Gap::Failover { least_seconds: 0, seconds: 40 });
    let quorum = analysis.quorum().expect("keys");
    assert_eq!(quorum.tolerance().and_then(|it| it.failover), Some(1));
    assert!(text(Report::Quorum(Box::new(quorum))).starts_with("CRITICAL Cluster demo has no working leader"));
}

#[test]
fn a_leader_without_postgresql_does_not_look_well() {
    let mut cluster = Cluster::healthy("4.1.5");
    assert_eq!(cluster.analysis().quorum().expect("keys").ailment, None);
    cluster.rest["pg1"]["state"] = json!("stopped");
    let down = Ailment::PostgresDown { start_timeout_seconds: Some(300) };
    let analysis = cluster.analysis();
    let quorum = analysis.quorum().expect("keys");
    assert_eq!(quorum.ailment, Some(("pg1", down)));
    let said = text(Report::Quorum(Box::new(quorum)));
    assert!(!said.contains("writes continue"), "{said}");
}

#[test]
fn a_live_response_overrules_a_key_that_waits_for_the_next_loop() {
    let mut cluster = Cluster::healthy("4.1.5");
    let capture = json!({"scope": "demo", "dcs": "etcd3", "capture_started": "2026-11-23T02:59:11Z", "nodes": {}});
    cluster.others.push(File::new("capture.json", capture.to_string()));
    let row = |name| json!({"application_name": name, "state": "streaming", "sync_state": "async"});
    cluster.rest["pg1"]["replication"] = json!([row("pg2"), row("pg3")]);
    let up = ["pg2.state=up".parse().expect("a condition")];
    assert!(unmet(&cluster.analysis(), &up).expect("keys").is_empty());

    // The leader has been restarted, and pg2 has not connected again.
    cluster.keys["members/pg1"]["pending_restart"] = json!(true);
    cluster.rest["pg1"]["replication"] = json!([row("pg3")]);
    cluster.rest["pg2"]["xlog"]["replayed_location"] = json!(1000);
    cluster.rest["pg2"].as_object_mut().expect("a response").remove("replication_state");
    assert_eq!(unmet(&cluster.analysis(), &up).expect("keys").len(), 1);
    let is_pending = |it: &Cluster| it.analysis().check().findings.iter().any(|it| it.slug == "pending-restart");
    assert!(!is_pending(&cluster));
    cluster.rest["pg1"]["pending_restart"] = json!(true);
    assert!(is_pending(&cluster));
}

#[test]
fn a_loop_that_hangs_shows_only_in_answers_of_one_moment() {
    let mut cluster = Cluster::healthy("4.1.5");
    cluster.rest["pg1"]["dcs_last_seen"] = json!(NOW - 25);
    let severity = |analysis: &Analysis| {
        analysis.check().findings.iter().find(|it| it.slug == "patroni-loop-stale").map(|it| it.severity.name())
    };
    assert_eq!(severity(&cluster.analysis()), Some("note"));
    let capture = json!({"scope": "demo", "dcs": "etcd3", "capture_started": "2026-11-23T02:59:11Z", "nodes": {}});
    cluster.others.push(File::new("capture.json", capture.to_string()));
    let analysis = cluster.analysis();
    assert_eq!(severity(&analysis), Some("error"));
    assert_eq!(analysis.quorum().expect("keys").ailment, Some(("pg1", Ailment::Stalled { seconds: 25 })));
}

#[test]
fn a_member_that_starts_may_take_over_later() {
    let mut cluster = Cluster::healthy("4.1.5");
    let starting = |name| json!({"state": "starting", "role": "replica", "patroni": {"version": "4.1.5", "scope": "demo", "name": name}});
    cluster.rest["pg2"] = starting("pg2");
    let one = cluster.analysis().predict(&Question::crash()).expect("a cluster");
    assert_eq!((one.verdict, one.evaluation.winners.join(" ")), (Verdict::Accepted, "pg2 pg3".to_owned()));
    // So does the former leader right after a switchover.
    cluster.rest["pg2"]["state"] = json!("stopped");
    assert_eq!(cluster.analysis().predict(&Question::crash()).expect("a cluster").evaluation.winners, ["pg2", "pg3"]);
    cluster.rest["pg3"] = starting("pg3");
    let both = cluster.analysis().predict(&Question::crash()).expect("a cluster");
    assert_eq!(both.verdict, Verdict::Depends);
    assert!(both.depends_on.iter().any(|it| matches!(it.missing.fact, Fact::Started(_))));
}

#[test]
fn what_no_input_can_show_is_stated_as_an_assumption() {
    let mut cluster = Cluster::healthy("4.1.5");
    cluster.keys["config"]["synchronous_mode"] = json!(true);
    cluster.keys["sync"] = json!({"leader": "pg1", "sync_standby": "pg2"});
    cluster.keys["members/pg9"] = cluster.keys["members/pg3"].clone();
    cluster
        .others
        .push(File::new("patroni.yml", "scope: demo\nname: pg2\netcd3: {host: a}\nwatchdog: {mode: required}\n"));
    let said = text(Report::Quorum(Box::new(cluster.analysis().quorum().expect("keys"))));
    for words in [
        "replication to pg2 is not stuck",
        "pg3 and pg9 are different servers",
        "gives up the leader key again, and no replica can be promoted",
    ] {
        assert!(said.contains(words), "{words}: {said}");
    }
}

#[test]
fn a_cluster_that_is_demoted_keeps_its_sync_key() {
    for (release, words) in [("4.0.5", "keep the leader key"), ("4.1.0", "releases the leader key")] {
        let mut cluster = Cluster::healthy(release);
        cluster.keys["config"]["synchronous_mode"] = json!(true);
        cluster.keys["sync"] = json!({"leader": "pg1", "sync_standby": "pg2"});
        let before = cluster.analysis();
        cluster.keys["config"]["standby_cluster"] = json!({"host": "192.0.2.1"});
        let change = diff_of(&before, &cluster.analysis(), loading::analyse).expect("one cluster");
        assert_eq!(change.cluster.transition.as_ref().map(|it| it.states.len()), Ok(1), "the leader writes nothing");
        let said = text(Report::Change(Box::new(change)));
        assert!(
            [words, "would restart PostgreSQL", "/sync stays", "use_pg_rewind is off"]
                .iter()
                .all(|words| said.contains(words)),
            "{said}"
        );
    }
}

#[test]
fn a_candidate_that_still_follows_the_former_leader_loses_commits() {
    let mut cluster = Cluster::healthy("4.1.5");
    cluster.rest["pg1"]["timeline"] = json!(2);
    cluster.rest["pg2"]["replication_state"] = Value::Null;
    cluster.keys["members/pg2"]["replication_state"] = Value::Null;
    let losses = cluster.analysis().predict(&Question::switchover_to("pg2")).expect("a cluster").losses;
    assert!(matches!(losses.map(|it| it.commits), Some(Commits::AtRisk { .. })));
}

#[test]
fn waiting_is_no_way_out_for_a_request_that_is_wrong() {
    let mut cluster = Cluster::healthy("4.1.5");
    cluster.rest["pg2"]["xlog"]["received_location"] = json!(900);
    let request = Request { candidate: Some("pg2".to_owned()), ..Request::default() };
    let question = Question::Change { kind: Kind::Switchover, request, via: Via::Api };
    let ways = cluster.analysis().predict(&question).expect("a cluster").ways;
    assert_eq!(ways.first().map(|way| &way.measure), Some(&Measure::NameLeader("pg1".to_owned())));
}

#[test]
fn that_nobody_can_follow_a_new_leader_holds_only_until_it_writes_sync() {
    for mode in [json!(true), json!("quorum")] {
        let mut cluster = Cluster::healthy("4.1.5");
        cluster.keys["config"]["synchronous_mode"] = mode;
        cluster.keys["sync"] = json!({"leader": "pg1", "sync_standby": null, "quorum": 0});
        let prediction = cluster.analysis().predict(&Question::crash()).expect("a cluster");
        assert!(
            prediction.depends_on.iter().any(|it| matches!(it.missing.fact, Fact::SyncUpdate(_))),
            "{prediction:#?}"
        );
        for name in ["members/pg2", "members/pg3"] {
            cluster.keys[name]["tags"] = json!({"nosync": true});
        }
        assert_eq!(cluster.analysis().predict(&Question::crash()).expect("a cluster").verdict, Verdict::Refused);
    }
}
