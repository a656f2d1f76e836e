//! What etcdctl, psql, patronictl and ZooKeeper's tools print, as tests/live/recorders/record_outputs.py has recorded it in fixtures/outputs.

use patrolint::{File, Options};
use patrolint_answer::document::terminal::{Detail, Look};
use patrolint_answer::format::Format;
use patrolint_answer::overview::Report as Clusters;
use patrolint_incidents::loading;
use patrolint_lint::analysis::Analysis;
use patrolint_output::frame::CoveredReport;
use patrolint_output::report::Report;
use serde_json::Value;

const ETCDCTL: [&str; 2] = ["etcdctl-3.4", "etcdctl-3.5"];

/// A command and what a terminal shows of it.
#[derive(Clone)]
struct Output {
    command: String,
    text: String,
}

impl Output {
    fn new(command: &str, text: &str) -> Self {
        Self { command: command.to_owned(), text: text.to_owned() }
    }

    /// The same in a ticket, between words.
    fn pasted(&self) -> Self {
        Self::new("ticket", &format!("Here is the output.\n\n$ {}\n{}\nCan you help?\n", self.command, self.text))
    }
}

/// The outputs of a recording whose commands contain a text, without those in which etcdctl has no such format, or panics.
fn recorded(folder: &str, situation: &str, command: &str) -> Vec<Output> {
    let text = std::fs::read_to_string(format!("fixtures/outputs/{folder}/{situation}.txt")).expect("it is recorded");
    let text = format!("\n{text}").replace("\n$ ", "\n\0");
    let outputs = text.split('\0').skip(1).filter_map(|part| part.split_once('\n'));
    let is_answer = |text: &str| !text.starts_with("Error: table not supported") && !text.starts_with("panic: ");
    let outputs = outputs.filter(|(typed, text)| typed.contains(command) && is_answer(text));
    let outputs: Vec<Output> = outputs.map(|(command, text)| Output::new(command, text)).collect();
    assert!(!outputs.is_empty(), "{folder}/{situation} has no {command}");
    outputs
}

fn first(folder: &str, situation: &str, command: &str) -> Output {
    recorded(folder, situation, command).remove(0)
}

fn keys_in_etcd() -> Output {
    first("etcdctl-3.4", "healthy", "get --prefix")
}

/// Reads outputs as files in this order, and fails if one is not understood.
fn analysis(outputs: &[&Output]) -> Analysis {
    let file = |(index, output): (usize, &&Output)| {
        let topic = if output.command.contains("alarm") { "alarms" } else { "output" };
        File::new(format!("{index}-{topic}.txt"), output.text.clone())
    };
    let analysis = loading::load(outputs.iter().enumerate().map(file), Options::default());
    analysis.unwrap_or_else(|error| panic!("{error}\n{}", describe(outputs)))
}

fn describe(outputs: &[&Output]) -> String {
    outputs.iter().map(|output| format!("$ {}\n{}", output.command, output.text)).collect()
}

fn json(report: Report<'_>) -> Value {
    let mut out = Vec::new();
    let report = CoveredReport::without_snapshot(report);
    report.write(Format::Json, Look::new(false, None), Detail::Usual, &mut out).expect("memory takes it");
    serde_json::from_slice(&out).expect("it is JSON")
}

/// The errors and warnings, each as `CODE severity: message`.
fn findings(outputs: &[&Output]) -> Vec<String> {
    let analysis = analysis(outputs);
    let report = json(Report::Findings(analysis.check()));
    assert_eq!(analysis.coverage().gaps(), [], "{}", describe(outputs));
    let findings = report["findings"].as_array().expect("a report has findings").iter();
    let line = |it: &Value| format!("{} {}: {}", it["code"], it["severity"], it["message"]).replace('"', "");
    findings.filter(|finding| finding["severity"] != "note").map(line).collect()
}

/// Asserts that there is one finding and that it begins so, or that there is none if `expected` is empty.
#[track_caller]
fn check(outputs: &[&Output], expected: &str) {
    let found = findings(outputs);
    let is_expected = match found.as_slice() {
        [] => expected.is_empty(),
        [only] => !expected.is_empty() && only.starts_with(expected),
        _ => false,
    };
    assert!(is_expected, "expected {expected:?}, found {found:#?}\n{}", describe(outputs));
}

/// Checks an output beside the keys, as a file and in a ticket.
#[track_caller]
fn check_each_way(keys: &Output, output: &Output, expected: &str) {
    check(&[keys, output], expected);
    check(&[keys, &output.pasted()], expected);
}

/// What etcdctl prints about the servers of a healthy cluster.
fn healthy_servers(folder: &str) -> Vec<Output> {
    let recordings = [
        ("healthy", "member list"),
        ("healthy", "endpoint"),
        ("healthy.one-endpoint", ""),
        ("healthy.v2", "cluster-health"),
        ("healthy.v2", "member list"),
        ("learner", ""),
        ("not-root", "endpoint"),
        ("no-user", "endpoint"),
        ("several-urls", ""),
    ];
    recordings.into_iter().flat_map(|(situation, command)| recorded(folder, situation, command)).collect()
}

/// etcdctl reports a learner and a refused user as unhealthy, and prints warnings between its rows.
#[test]
fn healthy_etcd_is_silent() {
    let keys = keys_in_etcd();
    for folder in ETCDCTL {
        for output in healthy_servers(folder) {
            check_each_way(&keys, &output, "");
        }
        for dump in recorded(folder, "healthy", "get --prefix") {
            check(&[&dump], "");
            check(&[&dump.pasted()], "");
        }
        let others = [
            ("healthy", "lease"),
            ("healthy", "alarm list"),
            ("healthy", "get /service"),
            ("healthy.v2", "ls"),
            ("healthy.v2", "json get"),
        ];
        for output in others.into_iter().flat_map(|(situation, command)| recorded(folder, situation, command)) {
            check(&[&keys, &output], "");
        }
        // API v2 prints a value without its key.
        for output in recorded(folder, "healthy.v2", "get") {
            check(&[&keys, &output.pasted()], "");
        }
    }
}

/// etcdctl prints a refused user and a failed handshake like a dead server, and `member list` prints a dead server like the others.
#[test]
fn what_etcdctl_cannot_see_is_not_checked() {
    let keys = keys_in_etcd();
    for (folder, situation, command, advice) in [
        ("etcdctl-3.4", "no-user", "endpoint health", "--user root"),
        ("etcdctl-3.5", "no-user", "endpoint", "--user root"),
        ("etcdctl-3.5", "not-root", "endpoint status", "--user root"),
        ("etcdctl-3.4", "no-certificate", "endpoint status", "--cacert"),
        ("etcdctl-3.5", "no-certificate", "endpoint", "--cacert"),
        ("etcdctl-3.4", "dead-server", "member list", "endpoint health --cluster"),
        ("etcdctl-3.5", "dead-server", "member list", "endpoint health --cluster"),
    ] {
        for output in recorded(folder, situation, command) {
            check_each_way(&keys, &output, "");
            let unknown = json(Report::Findings(analysis(&[&keys, &output]).check()))["unknown"].to_string();
            assert!(unknown.contains(advice), "{unknown}\n{}", output.text);
        }
    }
}

/// `member list` prints advertised URLs, and the other commands print the endpoints as they were typed.
#[test]
fn two_outputs_name_the_same_servers() {
    let keys = keys_in_etcd();
    let others = [
        ("healthy", "endpoint status"),
        ("healthy.one-endpoint", "health"),
        ("learner", "member list"),
        ("several-urls", "member list"),
    ];
    let others = others.map(|(situation, command)| first("etcdctl-3.5", situation, command));
    for one in healthy_servers("etcdctl-3.5") {
        for other in &others {
            check(&[&keys, &one, other], "");
        }
    }
}

/// A dead server is on standard error alone, `member list` shows no health, and etcdctl 3.4 wraps an alarm onto a second line.
#[test]
fn no_other_output_hides_a_fault_of_etcd() {
    let keys = keys_in_etcd();
    for folder in ETCDCTL {
        let mut faults = vec![
            ("dead-server", "endpoint", "PTL511 warning: 1 of 3"),
            ("dead-server.v2", "cluster-health", "PTL511 warning: 1 of 3"),
            ("no-leader", "endpoint", "PTL511 error: 3 of 3"),
            ("no-leader.v2", "cluster-health", "PTL511 error: 3 of 3"),
            ("no-leader.one-endpoint", "", "PTL511"),
            ("learner.unstarted", "", "PTL511 warning: a non-voting DCS server"),
            ("nospace", "endpoint status", "PTL510 error"),
            ("nospace", "alarm list", "PTL529 error"),
        ];
        // etcdctl 3.4 calls a full server healthy.
        faults.extend((folder != "etcdctl-3.4").then_some(("nospace", "endpoint health", "PTL510 error")));
        let others = [
            first(folder, "several-urls", "member list"),
            first(folder, "healthy", "endpoint status --cluster -w table"),
            first(folder, "healthy.one-endpoint", "health"),
        ];
        for (situation, command, expected) in faults {
            for output in recorded(folder, situation, command) {
                check_each_way(&keys, &output, expected);
                assert!(findings(&[&output]).iter().any(|it| it.starts_with(expected)), "{}", output.text);
                for other in &others {
                    check(&[&keys, &output, other], expected);
                    check(&[&keys, other, &output], expected);
                }
            }
        }
    }
}

/// docs/tickets.md has three commands write into one file, without prompts between their outputs.
#[test]
fn outputs_in_one_file_name_the_same_servers() {
    let keys = keys_in_etcd();
    for folder in ETCDCTL {
        for (situation, expected) in [
            ("healthy", ""),
            ("learner", ""),
            ("several-urls", ""),
            ("dead-server", "PTL511 warning: 1 of 3"),
            ("no-leader", "PTL511 error: 3 of 3"),
            ("nospace", "PTL510 error"),
        ] {
            let texts =
                ["member list", "endpoint status", "endpoint health"].map(|it| first(folder, situation, it).text);
            check(&[&keys, &Output::new("three commands", &texts.concat())], expected);
        }
    }
}

/// People type names or `127.0.0.1` where etcd advertises addresses. The addresses in the recording are replaced for this.
#[test]
fn a_server_may_have_several_spellings() {
    let keys = keys_in_etcd();
    let list = first("etcdctl-3.5", "healthy", "member list");
    let list = Output::new("member list", &list.text.replace("127.0.0.1", "10.0.0.1"));
    let health = |host: &str, error: &str| {
        let verdict = if error.is_empty() { "healthy: successfully committed" } else { "unhealthy: failed to commit" };
        Output::new("endpoint health", &format!("{host}:2379 is {verdict} proposal: {error}\n"))
    };
    let timeout = "context deadline exceeded";
    check(&[&keys, &health("127.0.0.1", ""), &list], "");
    check(&[&keys, &list, &health("db1", ""), &health("db2", ""), &health("db3", ""), &health("proxy", "")], "");
    let one = "PTL511 warning: 1 of 3 DCS servers reports an error: db3:2379";
    check(&[&keys, &health("db3", timeout), &health("db1", ""), &list], one);
    check(&[&keys, &list, &health("db3", timeout), &health("DB3", timeout)], "PTL511 warning: 1 of 3");
    check(&[&keys, &list, &health("db2", timeout), &health("db3", timeout)], "PTL511 error: 2 of 3");
}

/// etcdctl 3.6 prints 16 columns. No package has it, so this line is written from `makeEndpointStatusTable` in its printer.go.
#[test]
fn the_status_of_etcd_3_6_is_read() {
    let keys = keys_in_etcd();
    let status = |size: &str, quota: &str, errors: &str| {
        let start = "127.0.0.1:2379, 8e9e05c52164694d, 3.6.4, 3.6.0";
        Output::new(
            "status",
            &format!("{start}, {size}, {size}, 0%, {quota}, true, false, 2, 9, 9, {errors}, , false\n"),
        )
    };
    check(&[&keys, &status("25 kB", "2.1 GB", "")], "");
    check(&[&keys, &status("2.0 GB", "8.6 GB", "")], "");
    check(&[&keys, &status("2.0 GB", "2.1 GB", "")], "PTL513");
    let found = findings(&[&keys, &status("2.1 GB", "2.1 GB", "memberID:10276657743932975437 alarm:NOSPACE ")]);
    assert!(found.iter().any(|finding| finding.starts_with("PTL510")), "{found:?}");
}

/// psql has many layouts, and shows an empty setting as a blank line.
#[test]
fn each_layout_of_psql_shows_the_same() {
    let keys = first("psql", "keys", "");
    let recordings = [
        ("psql", "healthy", ""),
        ("psql", "healthy.replica", ""),
        ("psql", "not-superuser", ""),
        ("psql", "lost-slot", "PTL491 error"),
        ("psql", "no-standby-names", "PTL331 warning"),
        ("patronictl", "healthy", ""),
    ];
    for (folder, situation, expected) in recordings {
        for output in recorded(folder, situation, "") {
            check_each_way(&keys, &output, expected);
            if !expected.is_empty() {
                let healthy = first("psql", "healthy", if situation == "lost-slot" { "slot_name" } else { "show" });
                check(&[&keys, &healthy, &output], expected);
                check(&[&keys, &output, &healthy], expected);
            }
        }
    }
}

/// `pg_stat_replication` shows a user without privileges the names of the standbys, and NULL as their state.
#[test]
fn a_hidden_state_is_no_stopped_standby() {
    let table = first("patronictl", "healthy", "list");
    let members = |outputs: &[&Output]| {
        json(Report::Overview(Clusters(analysis(outputs).overview())))["clusters"][0]["members"].clone()
    };
    assert_eq!(members(&[&table, &first("psql", "not-superuser", "")]), members(&[&table]));
}

/// zkCli prints its next prompt right below a value, and a server without a majority answers every word with one sentence.
#[test]
fn the_tools_of_zookeeper_are_read() {
    let keys = keys_in_etcd();
    check(&[&keys, &first("zookeeper", "keys", "")], "");
    for output in recorded("zookeeper", "healthy", "") {
        check(&[&keys, &output], "");
        check(&[&keys, &output, &first("zookeeper", "no-leader", "")], "PTL511 error");
    }
    for output in recorded("zookeeper", "no-leader", "") {
        check_each_way(&keys, &output, "PTL511 error");
    }
}
