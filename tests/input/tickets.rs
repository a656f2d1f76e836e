//! What a ticket holds is evidence, whatever printed it: `show cluster` and predictions change with it, and never contradict it.

use patrolint::prediction::{Question, Verdict};
use patrolint::{File, Options};
use patrolint_answer::document::terminal::{Detail, Look};
use patrolint_answer::format::Format;
use patrolint_answer::overview::Report as Clusters;
use patrolint_decision::prediction::open::Assumption;
use patrolint_incidents::loading;
use patrolint_lint::analysis::Analysis;
use patrolint_output::frame::CoveredReport;
use patrolint_output::report::Report;
use patrolint_output::selection::covered;
use serde_json::Value;

use crate::support::schema;

const TABLE: &str = "\
$ patronictl list
+ Cluster: demo (7711195963344859100) ------+-----------+----+-----------+
| Member | Host     | Role           | State     | TL | Lag in MB |
+--------+----------+----------------+-----------+----+-----------+
| pg1    | 10.0.0.1 | Leader         | running   |  1 |           |
| pg2    | 10.0.0.2 | Quorum Standby | streaming |  1 |         0 |
| pg3    | 10.0.0.3 | Quorum Standby | streaming |  1 |        22 |
+--------+----------+----------------+-----------+----+-----------+
";

const LOG: &str = "\
2026-11-23 02:58:57,537 INFO: Setting leader to pg1, quorum to 1 of 2 (pg2, pg3)
2026-11-23 02:59:05,349 INFO: Lock owner: pg1; I am pg1
2026-11-23 02:59:05,349 INFO: no action. I am (pg1), the leader with the lock
";

const CONFIG: &str = "$ patronictl show-config demo\nloop_wait: 10\nsynchronous_mode: quorum\nttl: 30\n";

fn analysis(files: &[(&str, &str)]) -> Analysis {
    let files = files.iter().map(|(name, text)| File::new(*name, *text));
    loading::load(files, Options::default()).expect("it shows a cluster")
}

/// The only cluster in these files, as programs get it.
fn cluster(files: &[(&str, &str)]) -> Value {
    let mut out = Vec::new();
    let analysis = analysis(files);
    let report = covered(&analysis, Report::Overview(Clusters(analysis.overview())));
    report.write(Format::Json, Look::new(false, None), Detail::Usual, &mut out).expect("memory takes it");
    let document: Value = serde_json::from_slice(&out).expect("it is JSON");
    schema::assert_valid("show-cluster.schema.json", &document);
    assert_eq!(document["clusters"].as_array().map(Vec::len), Some(1), "{document:#}");
    document["clusters"][0].clone()
}

/// The value of a fact of the cluster, or of a member.
fn fact<'a>(cluster: &'a Value, member: &str, name: &str) -> &'a Value {
    let facts = if member.is_empty() { &cluster["facts"] } else { &cluster["members"][member] };
    &facts[name]["value"]
}

#[test]
fn a_log_shows_the_cluster_as_far_as_its_lines_do() {
    let of_log = cluster(&[("pg1.log", LOG)]);
    assert_eq!(of_log["leader"], "pg1");
    assert_eq!(fact(&of_log, "", "sync"), "pg2, pg3; quorum 1");
    assert_eq!(fact(&of_log, "", "pause"), "no");
    assert_eq!(fact(&of_log, "pg1", "role"), "leader");
    assert!(fact(&of_log, "pg2", "lag").is_null() && fact(&of_log, "pg2", "patroni").is_null());
    let missing = of_log["missing"].as_array().expect("a list");
    assert!(missing.iter().any(|it| it["fact"] == "patroni" && it["command"] == "patronictl version SCOPE"));
    // How far pg2 lags, and whether there are other members, no line shows.
    let prediction =
        analysis(&[("pg1.log", LOG)]).predict(&Question::switchover_to("pg2")).expect("it has that member");
    assert_eq!(prediction.verdict, Verdict::Depends);
}

#[test]
fn the_quorum_in_a_log_replaces_the_one_derived_from_a_table() {
    let version = "$ patronictl version demo\npatronictl version 4.0.5\n\npg1: Patroni 4.0.5\npg2: Patroni 4.0.5\npg3: Patroni 4.0.5\n";
    let ticket = format!("{TABLE}\n{version}");
    let question = Question::switchover_to("pg2");
    let verdict = |files: &[(&str, &str)]| analysis(files).predict(&question).expect("it has that member").verdict;
    // The roles and the default of synchronous_node_count imply a quorum of 1, with which 4.0.5 refuses.
    assert_eq!(verdict(&[("ticket.txt", &ticket)]), Verdict::Refused);
    let log = LOG.replace("1 of 2", "0 of 2");
    assert_eq!(verdict(&[("ticket.txt", &ticket), ("pg1.log", &log)]), Verdict::Accepted);
    // The same in one text.
    assert_eq!(verdict(&[("ticket.txt", &format!("{ticket}\n{log}"))]), Verdict::Accepted);
    // A log of other standbys is older than the table.
    let older = log.replace("(pg2, pg3)", "(pg2, pg4)");
    assert_eq!(verdict(&[("ticket.txt", &ticket), ("pg1.log", &older)]), Verdict::Refused);
}

#[test]
fn a_log_that_ends_in_an_outage_of_the_dcs_settles_nothing() {
    let silent = format!("{LOG}2026-11-23 02:59:20,349 ERROR: Error communicating with DCS\n");
    let prediction = analysis(&[("pg1.log", &silent)]).predict(&Question::crash()).expect("there is a cluster");
    assert_eq!(prediction.verdict, Verdict::Depends);
}

#[test]
fn other_outputs_fill_the_gaps_of_a_table() {
    let table = cluster(&[("ticket.txt", TABLE)]);
    assert_eq!(fact(&table, "pg2", "lag"), "~0 MiB");
    assert_eq!(fact(&table, "pg3", "lag"), "~22 MiB");
    assert!(fact(&table, "pg1", "patroni").is_null() && fact(&table, "", "dcs_servers").is_null());
    let check = |output: &str, member: &str, name: &str, expect: &str| {
        let files = [("ticket.txt", TABLE), ("output.txt", output)];
        assert_eq!(fact(&cluster(&files), member, name), expect, "{output}");
        let whole = format!("{TABLE}\nand then:\n\n```\n{output}```\n");
        assert_eq!(fact(&cluster(&[("ticket.txt", &whole)]), member, name), expect, "{whole}");
    };
    let replication = "\
 application_name |   state   | sent_lsn  | write_lsn
------------------+-----------+-----------+-----------
 pg2              | streaming | 0/3000060 | 0/3000060
 pg3              | streaming | 0/3000060 | 0/3000000
(2 rows)
";
    check(replication, "pg3", "lag", "96");
    let receiver = |name: &str, written: &str| {
        format!(
            "-[ RECORD 1 ]--+---\nstatus         | streaming\nwritten_lsn    | {written}\nlatest_end_lsn | 0/3000060\n\
             conninfo       | user=replicator host=10.0.0.1 port=5432 application_name={name}\n"
        )
    };
    let (second, third) = (receiver("pg2", "0/3000060"), receiver("pg3", "0/3000000"));
    let files = [("ticket.txt", TABLE), ("pg2.txt", &second), ("pg3.txt", &third)];
    assert_eq!(fact(&cluster(&files), "pg3", "lag"), "96");
    assert_eq!(fact(&cluster(&files[..2]), "pg3", "lag"), "~22 MiB");
    let answer = "HTTP/1.0 200 OK\nServer: BaseHTTP/0.6 Python/3.11.2\n\n{\"state\": \"running\", \"role\": \"primary\", \
                  \"xlog\": {\"location\": 50331744}, \"patroni\": {\"version\": \"4.0.5\", \"scope\": \"demo\", \"name\": \"pg1\"}}\n";
    check(answer, "pg1", "patroni", "4.0.5");
    let health = "http://10.0.0.9:2379 is healthy: successfully committed proposal: took = 2.1ms\n";
    check(health, "", "dcs_servers", "http://10.0.0.9:2379");
    let metrics = "# HELP patroni_version Patroni semver\npatroni_version{scope=\"demo\",name=\"pg1\"} 040005\n";
    let files = [("ticket.txt", TABLE), ("metrics.txt", metrics)];
    assert_eq!(fact(&cluster(&files), "pg1", "patroni"), "4.0.5");
}

#[test]
fn texts_of_windows_are_read() {
    let utf16: Vec<u8> = [0xff, 0xfe].into_iter().chain(TABLE.encode_utf16().flat_map(u16::to_le_bytes)).collect();
    let mut latin1 = b"Gr\xfc\xdfe aus M\xfcnchen\n\n".to_vec();
    latin1.extend(TABLE.as_bytes());
    for bytes in [utf16, latin1] {
        let analysis = loading::load([File::new("ticket.txt", bytes)], Options::default()).expect("it is a table");
        assert_eq!(analysis.overview()[0].leader.as_deref(), Some("pg1"));
    }
}

/// What somebody typed below a table is none of its rows, with or without pipes.
#[test]
fn a_table_ends_where_a_command_begins() {
    let pasted = format!("{}$ ps aux | grep patroni\n$ ps aux | sort | head\n", TABLE.trim_end().to_owned() + "\n");
    let members =
        |text: &str| analysis(&[("ticket.txt", text)]).overview()[0].members.keys().cloned().collect::<Vec<_>>();
    assert_eq!(members(&pasted), members(TABLE));
}

/// A lag that no input shows is no lag of terabytes: neither as a reason to refuse, nor in what to do.
#[test]
fn a_position_that_no_input_shows_is_not_made_up() {
    let unknown = TABLE.replace("|         0 |", "|   unknown |").replace("|        22 |", "|   unknown |");
    let logs = File::read(&[format!("{}/fixtures/captured/quorum-405-3n-nc1/logs", env!("CARGO_MANIFEST_DIR"))]);
    let recorded = loading::load(logs.expect("they can be read"), Options::default()).expect("they show a cluster");
    for input in [recorded, analysis(&[("pg1.log", LOG)]), analysis(&[("ticket.txt", unknown.as_str())])] {
        for question in [Question::switchover_to("pg2"), Question::failover_to("pg2"), Question::crash()] {
            let prediction = input.predict(&question).expect("there is a cluster");
            assert_ne!(prediction.verdict, Verdict::Refused, "{question:?}");
            let mut out = Vec::new();
            let report =
                covered(&input, Report::Prediction(Box::new(patrolint_output::prediction::Report::new(prediction))));
            report.write(Format::Text, Look::new(false, None), Detail::Usual, &mut out).expect("memory takes it");
            let text = String::from_utf8(out).expect("it is a text");
            let number = text.split(|letter: char| !letter.is_ascii_digit()).find(|number| 9 < number.len());
            assert_eq!(number, None, "{text}");
        }
    }
}

/// Releases before 3.2.0 do not name themselves in their answers.
#[test]
fn an_answer_of_the_leader_at_a_replicas_address_is_the_leaders() {
    let member = |port: u16, role: &str| {
        format!(
            r#"{{"conn_url":"postgres://10.0.0.1/postgres","api_url":"http://10.0.0.1:{port}/patroni","state":"running","role":"{role}","version":"2.1.7","xlog_location":67109000,"timeline":1}}"#
        )
    };
    let (pg1, pg2, pg3) = (member(8003, "replica"), member(8002, "replica"), member(8003, "master"));
    let keys = format!(
        "/service/demo/config\n{{\"ttl\":30}}\n/service/demo/initialize\n7\n/service/demo/leader\npg3\n/service/demo/members/pg1\n{pg1}\n\
         /service/demo/members/pg2\n{pg2}\n/service/demo/members/pg3\n{pg3}\n/service/demo/status\n{{\"optime\":67109000}}\n"
    );
    let answer = |role: &str, position: &str| {
        format!(
            r#"{{"state":"running","role":"{role}","server_version":150018,"xlog":{{{position}}},"timeline":1,"patroni":{{"version":"2.1.7","scope":"demo"}}}}"#
        )
    };
    let primary = answer("master", r#""location":67109000"#);
    let replica = answer("replica", r#""received_location":67109000,"replayed_location":67109000,"paused":false"#);
    let files = [
        ("keys.txt", keys.as_str()),
        ("rest/pg1/patroni.json", &primary),
        ("rest/pg2/patroni.json", &replica),
        ("rest/pg3/patroni.json", &primary),
    ];
    let prediction = analysis(&files).predict(&Question::crash()).expect("there is a cluster");
    assert_eq!(prediction.evaluation.winners, ["pg1", "pg2"]);
}

/// The verdict on a switchover to a member, with these facts stated.
fn verdict(text: &str, candidate: &str, facts: &[&str]) -> Verdict {
    let facts: Vec<_> = facts.iter().map(|fact| fact.parse().expect("it is a fact")).collect();
    let analysis = analysis(&[("ticket.txt", text)]).assuming(&facts).expect("they name members");
    let prediction = analysis.predict(&Question::switchover_to(candidate)).expect("a cluster");
    assert_eq!(prediction.assumptions.iter().filter(|it| matches!(it, Assumption::Stated(_))).count(), facts.len());
    prediction.verdict
}

#[test]
fn what_is_open_can_be_stated() {
    use Verdict::{Accepted, Depends, Refused};
    let table = TABLE.replace("Quorum Standby", "Replica       ").replace("22 |", " 1 |");
    for (candidate, facts, expected) in [
        ("pg2", &[][..], Accepted),
        ("pg2", &["config=defaults"], Accepted),
        ("pg2", &["config=defaults", "pg2.nofailover=yes"], Refused),
        ("pg2", &["config=defaults", "pg2.reachable=no"], Refused),
        ("pg2", &["config=defaults", "pg2.state=down"], Refused),
        ("pg2", &["config=defaults", "leader=pg2"], Refused),
        ("pg2", &["config.synchronous_mode=true", "sync=pg3"], Refused),
        ("pg2", &["config.synchronous_mode=true", "sync=pg2"], Accepted),
        // 1 MB in a table lies on both sides of the limit.
        ("pg3", &["config=defaults"], Depends),
        ("pg3", &["config=defaults", "pg3.lag=1MB"], Accepted),
        ("pg3", &["config=defaults", "pg3.lag=1048577"], Refused),
    ] {
        let facts = [facts, &["pg1.release=4.1.5", "pg2.release=4.1.5", "pg3.release=4.1.5"]].concat();
        assert_eq!(verdict(&table, candidate, &facts), expected, "{candidate} {facts:?}");
    }
    let ticket = format!("{TABLE}{CONFIG}");
    let of_405 = |more: &[&str]| {
        verdict(&ticket, "pg2", &[&["pg1.release=4.0.5", "pg2.release=4.0.5", "pg3.release=4.0.5"], more].concat())
    };
    assert_eq!([of_405(&[]), of_405(&["quorum=1"]), of_405(&["quorum=0"])], [Refused, Refused, Accepted]);
    let stranger = ["pg7.lag=0".parse().expect("it is a fact")];
    assert!(analysis(&[("ticket.txt", TABLE)]).assuming(&stranger).is_err());
    let secret: patrolint::Assumed =
        "config.standby_cluster.restore_command=fetch hunter2".parse().expect("it is a fact");
    assert!(!format!("{secret} {secret:?}").contains("hunter2"));
}

#[test]
fn what_other_programs_print_is_evidence() {
    for (output, slug) in [
        (
            "$ curl -s http://10.0.0.1:8008/patroni | jq .tags\n{\n  \"nofailover\": true,\n  \"pin_mode\": \"hunter2\"\n}\n",
            "leader-tagged-nofailover",
        ),
        ("root@pg2:~# curl -s localhost:8008/patroni | jq -r .state\nstopped\n", "member-state-not-running"),
        ("$ curl -s pg1:8008/config | jq .pause\ntrue\n", "cluster-paused"),
        ("$ curl http://me:hunter2@10.0.0.2:8008/patroni\ncurl: (7) Failed to connect\n", "member-api-unreachable"),
        ("$ curl -I http://10.0.0.2:8008/primary\nHTTP/1.0 200 OK\n", "health-check-contradicts-role"),
        (
            "$ etcdctl alarm list -w json\n{\"header\":{\"cluster_id\":1},\"alarms\":[{\"memberID\":7,\"alarm\":1}]}\n",
            "etcd-alarm-listed",
        ),
        ("$ patronictl query -c 'TABLE pg_replication_slots'\nslot_name\twal_status\npg3\tlost\n", "slot-has-lost-wal"),
        ("$ psql -A\nname|setting\nprimary_conninfo|hunter2\nsynchronous_commit|off\n", "running-setting-defeats-sync"),
        (
            "$ pg_controldata\npg_control version number: 1300\nDatabase system identifier: 7\n",
            "data-of-another-cluster",
        ),
    ] {
        let has = |analysis: &Analysis| analysis.check().findings.iter().any(|finding| finding.slug == slug);
        let with = analysis(&[("ticket.txt", &format!("{TABLE}{output}"))]);
        assert!(has(&with) && !has(&analysis(&[("ticket.txt", TABLE)])), "{slug}");
        assert!(!format!("{:?}", with.check()).contains("hunter2"), "{slug}");
    }
}

#[test]
fn facts_that_decide_only_together_leave_the_answer_open() {
    // pg3 wins only if its rounded lag is within the limit, and if there is no key /sync that excludes it.
    let facts = ["pg2.nofailover=yes", "pg1.release=4.1.5", "pg2.release=4.1.5", "pg3.release=4.1.5"];
    let facts = facts.map(|fact| fact.parse().expect("it is a fact"));
    let ticket =
        TABLE.replace("Quorum Standby", "Replica       ").replace("22 |", " 1 |") + &CONFIG.replace("quorum", "true");
    let analysis = analysis(&[("ticket.txt", &ticket)]).assuming(&facts).expect("they name members");
    assert_eq!(analysis.predict(&Question::crash()).expect("a cluster").verdict, Verdict::Depends);
}

#[test]
fn a_log_that_ends_with_another_leader_than_the_table_is_a_doubt() {
    let doubts = |log: &str| cluster(&[("ticket.txt", TABLE), ("patroni.log", log)])["doubts"].to_string();
    let other = "2026-11-23 02:59:05,349 INFO: no action. I am (pg2), the leader with the lock\n";
    assert!(doubts(other).contains("the end of the log pg2"), "{}", doubts(other));
    assert!(!doubts(LOG).contains("the end of the log"));
}

#[test]
fn a_log_is_found_late_in_that_of_a_machine() {
    let others = "Nov 23 02:00:00 pg1 systemd[1]: Started a service.\n".repeat(500);
    let own: String = LOG.lines().map(|line| format!("Nov 23 02:59:05 pg1 patroni[812]: {line}\n")).collect();
    assert_eq!(cluster(&[("messages", &format!("{others}{own}"))])["leader"], "pg1");
}

#[test]
fn a_log_that_powershell_saved_gets_the_same_diagnosis() {
    let log =
        format!("{LOG}2026-11-23 02:59:25,349 INFO: demoted self because DCS is not accessible and I was a leader\n");
    let diagnosed = |bytes: Vec<u8>| {
        let diagnosis = loading::diagnose([File::new("pg1.log", bytes)], Options::default(), Default::default())
            .expect("it is a log");
        let (report, mut out) = (CoveredReport::without_snapshot(Report::Diagnosis(Box::new(diagnosis))), Vec::new());
        report.write(Format::Json, Look::new(false, None), Detail::Usual, &mut out).expect("memory takes it");
        serde_json::from_slice::<Value>(&out).expect("it is JSON")
    };
    let wide = diagnosed(format!("\u{feff}{log}").encode_utf16().flat_map(u16::to_le_bytes).collect());
    assert_eq!(wide["incidents"].as_array().map(Vec::len), Some(1), "{wide}");
    assert_eq!(wide, diagnosed(log.into_bytes()));
}

#[test]
fn a_diagnosis_of_configuration_alone_is_undetermined() {
    use crate::support::program::{finish, program};

    for name in ["config/pg1/patroni.yml", "patronictl/show-config.yml"] {
        let path = format!("fixtures/captured/quorum-415-3n-nc1/{name}");
        let run = finish(&mut program(&["diagnose", "--format", "json", &path])).exits(3);
        let answer: serde_json::Value = serde_json::from_str(&run.stdout).expect("it is JSON");
        assert_eq!(answer["coverage"]["gaps"][0]["kind"], "not_checked", "{name}");
        finish(&mut program(&["report", &path])).exits(0);
    }
}
