//! The Rust API as a program sees it: every answer agrees with the program's.

use patrolint::plan::{Goal, Verb};
use patrolint::prediction::{Question, Verdict};
use patrolint::{Analysis, AnalysisError, Detail, File, LogOptions, Look, Options, Report, Severity};
use patrolint_answer::format::Format;
use serde_json::Value;

use crate::support::program::{finish, program};

const HEALTHY: &str = "fixtures/captured/sync-415-3n";
const BUG: &str = "fixtures/captured/quorum-405-3n-nc1";
const FAULT: &str = "fixtures/faults/postmaster-killed";

fn files(path: &str) -> Vec<File> {
    File::read(&[path.to_owned()]).expect("the fixture is there")
}

fn analysis(path: &str) -> Analysis {
    Analysis::of(files(path), Options::default()).expect("it is of Patroni")
}

fn bytes(report: &Report<'_>) -> Vec<u8> {
    let mut out = Vec::new();
    report.write(Format::Json, Look::new(false, None), Detail::Usual, &mut out).expect("every answer has JSON");
    out
}

/// Returns the JSON of the report, which is that of the program with these arguments.
#[track_caller]
fn agrees(report: &Report<'_>, arguments: &[&str]) -> Value {
    let run = finish(program(arguments).args(["--format", "json"]));
    let written: Value = serde_json::from_slice(&bytes(report)).expect("JSON");
    assert_eq!(written, serde_json::from_str::<Value>(&run.stdout).expect("JSON"));
    written
}

#[test]
fn reports_are_those_of_the_program() {
    let analysis = analysis(BUG);
    let question = Question::switchover_to("pg2");
    let prediction = analysis.predict(&question).expect("a cluster");
    agrees(&prediction.report, &["predict", "switchover", "--candidate", "pg2", BUG]);
    assert_eq!((prediction.verdict, prediction.report.is_all_clear()), (Verdict::Refused, false));

    let releases = analysis.predict_for_releases(&question).expect("a cluster").verdicts;
    let with = |release: &str| releases[&release.parse().expect("a release")];
    assert_eq!((with("4.0.5"), with("4.1.5")), (Verdict::Refused, Verdict::Accepted));

    let quorum = analysis.quorum().expect("a cluster");
    let margins = &agrees(&quorum.report, &["quorum", BUG])["margins"];
    assert_eq!((quorum.failover, &margins["failover_survives_any_loss_of"]), (Some(1), &1.into()));
    assert_eq!((quorum.commits, &margins["commits_survive_any_loss_of"]), (Some(3), &3.into()));

    let overview = analysis.overview();
    agrees(&overview.report, &["show", "cluster", BUG]);
    assert_eq!(overview.clusters[0].members["pg2"].state.as_deref(), Some("streaming"));

    agrees(&analysis.show().report, &["show", "config", BUG]);
}

#[test]
fn a_finding_has_its_place() {
    let text = "scope: demo\nname: pg1\netcd3: {host: 192.0.2.11}\nbootstrap:\n  dcs:\n    ttl: 20\n";
    let analysis = Analysis::of([File::new("patroni.yml", text)], Options::default()).expect("a configuration");
    let finding = analysis.check().findings.into_iter().find(|it| it.code == "PTL201").expect("ttl is too short");
    assert_eq!(finding.place, Some(("patroni.yml".to_owned(), 6)));
    assert!(Severity::Warning <= finding.severity);
}

#[test]
fn a_file_that_is_not_understood_prevents_an_all_clear() {
    assert!(analysis(HEALTHY).predict(&Question::crash()).expect("a cluster").report.is_all_clear());

    let cut_off = File::new("etcd.json", r#"{"header": {"revision": 7}, "kvs": [{"key": "L3NlcnZpY2Uv"#);
    let analysis = Analysis::of(files(HEALTHY).into_iter().chain([cut_off]), Options::default()).expect("a cluster");
    let prediction = analysis.predict(&Question::crash()).expect("a cluster");
    assert_eq!((prediction.verdict, prediction.report.verdict()), (Verdict::Accepted, "UNDETERMINED"));
    assert_eq!(prediction.report.coverage().gaps[0].input, "etcd.json");
}

#[test]
fn a_plan_is_followed_by_its_conditions_and_its_json() {
    let analysis = analysis(HEALTHY);
    let reboot = analysis.plan(&Goal::Reboot(vec!["pg1".to_owned()])).expect("a cluster");
    agrees(&reboot.report, &["plan", "reboot", "pg1", HEALTHY]);
    let stop = reboot.plan.steps.iter().find(|step| step.action.verb == Verb::Stop).expect("pg1 is stopped");
    let unmet = analysis.unmet(&stop.awaited).expect("the conditions of a plan");
    assert!(unmet.iter().any(|it| (it.condition.as_str(), it.found.as_str()) == ("pg1.state=down", "up")), "{unmet:?}");

    assert_eq!(analysis.check_plan(&bytes(&reboot.report), 0).expect("a GO").plan, reboot.plan);
    assert!(matches!(analysis.check_plan(b"{}", 0), Err(AnalysisError::Invalid { .. })));
    assert!(matches!(analysis.unmet(&["soon"]), Err(AnalysisError::Invalid { .. })));
}

#[test]
fn a_change_names_its_settings() {
    let with = |size: u32| {
        let text = format!("scope: demo\nname: pg1\netcd3: {{host: 192.0.2.11}}\nlog: {{max_queue_size: {size}}}\n");
        Analysis::of([File::new("patroni.yml", text)], Options::default()).expect("a configuration")
    };
    assert_eq!(with(10).diff(&with(20)).expect("one node").settings["pg1"], ["log.max_queue_size"]);
}

#[test]
fn incidents_are_those_of_the_program() {
    let found = Analysis::diagnose(files(FAULT), Options::default()).expect("logs");
    let json = agrees(&found.report, &["diagnose", FAULT]);
    assert_eq!(json["incidents"][0]["chain"][0]["code"], found.diagnosis.incidents[0].chain[0]);

    let mut logs = LogOptions::default();
    logs.since = Some("soon".to_owned());
    let refused = Analysis::diagnose_logs(files(FAULT), Options::default(), logs);
    assert!(matches!(refused, Err(AnalysisError::Invalid { .. })));
}
