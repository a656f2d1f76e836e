//! A known bug needs only what decides it: the files of a repository, or the words of a ticket.

use std::path::Path;

use crate::support::answer::{Answer, answer};
use crate::support::folder::folder;
use crate::support::program::{finish, program};

const QUORUM: &str = "synchronous_mode: quorum";

/// A cluster whose leader runs 4.0.5 with a quorum of 1.
const CAPTURE: &str = "fixtures/captured/quorum-405-3n-nc1";

/// The configuration of the node with this number. `own` is a line of further settings.
fn node(number: usize, dynamic: &str, own: &str) -> String {
    format!(
        "scope: shop\nname: db{number}\netcd3: {{hosts: '10.1.0.1:2379,10.1.0.2:2379,10.1.0.3:2379'}}\n\
         restapi: {{listen: '10.1.0.{number}:8008', connect_address: '10.1.0.{number}:8008'}}\n\
         postgresql: {{listen: '10.1.0.{number}:5432', connect_address: '10.1.0.{number}:5432', data_dir: /data}}\n\
         bootstrap: {{dcs: {{{dynamic}}}}}\n{own}\n"
    )
}

fn ask(command: &str, name: &str, files: &[(String, String)]) -> Answer {
    let files: Vec<(&str, &str)> = files.iter().map(|(path, text)| (path.as_str(), text.as_str())).collect();
    let top = folder("derived", name, &files);
    answer(program(&[command, "."]).current_dir(Path::new(&top)))
}

/// Checks a node for each of the `own` settings beside a requirement.
fn check(name: &str, requirement: &str, dynamic: &str, own: &[&str]) -> Answer {
    let nodes = (1..).zip(own).map(|(number, own)| (format!("db{number}.yml"), node(number, dynamic, own)));
    let files: Vec<_> = nodes.chain([("requirements.txt".to_owned(), format!("{requirement}\n"))]).collect();
    ask("check", name, &files)
}

fn severities<'a>(answer: &'a Answer, code: &str) -> Vec<&'a str> {
    let findings = answer.each("findings").into_iter().filter(|finding| finding["code"] == code);
    findings.filter_map(|finding| finding["severity"].as_str()).collect()
}

#[test]
fn the_quorum_comes_from_the_members_their_tags_and_the_settings() {
    let nosync = "tags: {nosync: true, nofailover: true}";
    let cases: [(&str, &str, &[&str], bool); 8] = [
        ("patroni==4.0.5", QUORUM, &["", "", ""], true),
        ("patroni==4.0.5", QUORUM, &["", ""], false),
        ("patroni==4.0.6", QUORUM, &["", "", ""], false),
        ("patroni>=4.0.5", QUORUM, &["", "", ""], false),
        ("patroni==4.0.5", QUORUM, &["", "", nosync], false),
        // With db1 or db2 as the leader, there is only one voter.
        ("patroni==4.0.5", QUORUM, &["", "", "tags: {nosync: true}"], false),
        ("patroni==4.0.5", "synchronous_mode: quorum, synchronous_node_count: 2", &["", "", ""], false),
        ("patroni==4.0.5", "synchronous_mode: quorum, synchronous_node_count: 2", &["", "", "", ""], true),
    ];
    for (requirement, dynamic, own, is_affected) in cases {
        let found = check("quorum", requirement, dynamic, own);
        let expected = Vec::from_iter(is_affected.then_some("warning"));
        assert_eq!(severities(&found, "PTL801"), expected, "{requirement}, {dynamic}, {own:?}");
    }
}

#[test]
fn a_rule_on_failover_needs_no_release_and_gives_no_error() {
    let found = check("nofailover", "patroni", "ttl: 30", &["tags: {nofailover: true}"; 2]);
    assert_eq!(severities(&found, "PTL406"), ["warning"]);
    let alone = check("alone", "patroni", "synchronous_mode: true", &[""]);
    assert_eq!(severities(&alone, "PTL306"), [""; 0]);
}

#[test]
fn a_mistake_that_a_rule_on_the_files_reports_is_not_repeated() {
    let found = check("repeated", "patroni==3.1.1", "postgresql: {parameters: {wal_keep_size: 1GB}}", &["", ""]);
    assert!(severities(&found, "PTL111").contains(&"error"), "{found}");
    assert_eq!(severities(&found, "PTB109"), [""; 0]);
    let resource = "apiVersion: postgres-operator.crunchydata.com/v1beta1\nkind: PostgresCluster\nmetadata: {name: shop}\nspec:\n  \
                    instances: [{name: a, replicas: 2}]\n  \
                    patroni: {dynamicConfiguration: {synchronous_mode: true, synchronous_node_count: 2}}\n";
    let found = ask("check", "resource", &[("db.yaml".to_owned(), resource.to_owned())]);
    assert_eq!((severities(&found, "PTL569"), severities(&found, "PTL305")), (vec!["warning"], vec![]));
}

#[test]
fn members_have_the_sites_of_their_files() {
    let strict = "synchronous_mode: true, synchronous_mode_strict: true, synchronous_cross_site: local_only";
    let found = check("sites", "patroni==5.0.0", strict, &["site: east", "site: east", "site: west"]);
    assert_eq!(severities(&found, "PTL343"), [""; 0]);
    let found = check("sites", "patroni==5.0.0", strict, &["site: east", "site: east", ""]);
    assert_eq!(severities(&found, "PTL343"), ["warning"]);
}

#[test]
fn a_chart_has_as_many_members_as_replicas() {
    let manifest = |replicas: &str| {
        let configuration = node(1, QUORUM, "").replace("name: db1\n", "").replace('\n', "\n    ");
        format!(
            "apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: shop}}\ndata:\n  patroni.yml: |\n    {configuration}\n---\n\
             apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {{name: shop}}\nspec:\n  replicas: {replicas}\n  template:\n    \
             spec:\n      volumes: [{{name: settings, configMap: {{name: shop}}}}]\n      containers:\n      \
             - name: patroni\n        image: patroni:4.0.5\n        volumeMounts: [{{name: settings, mountPath: /etc/patroni}}]\n        \
             env: [{{name: PATRONI_NAME, valueFrom: {{fieldRef: {{fieldPath: metadata.name}}}}}}]\n"
        )
    };
    for (replicas, expected) in [(3, vec!["warning"]), (2, vec![])] {
        let files = [
            ("Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\n".to_owned()),
            ("values.yaml", format!("replicaCount: {replicas}\n")),
            ("templates/db.yaml", manifest("{{ .Values.replicaCount }}")),
            ("patrolint.yml", "patroni_version: 4.0.5\n".to_owned()),
        ];
        let found = ask("check", "workload", &files.map(|(path, text)| (path.to_owned(), text)));
        assert_eq!(severities(&found, "PTL801"), expected, "{found}");
    }
}

#[test]
fn a_ticket_without_output_gets_the_bugs_whose_conditions_it_names() {
    let cases = [
        ("We run Patroni 4.0.5 with synchronous_mode: quorum, and patronictl switchover fails.", Some("PTL801")),
        ("With synchronous_mode: on all is well. In quorum mode Patroni 4.0.5 refuses to switch over.", Some("PTL801")),
        ("Our Patroni 2.0.2 has archive_mode set to on, and there is no failover after a stop.", Some("PTL815")),
        ("We run Patroni 4.0.5 on two nodes with synchronous_mode: quorum, and switchover fails.", None),
        ("We run Patroni 4.0.6 with synchronous_mode: quorum, and patronictl switchover fails.", None),
    ];
    for (ticket, expected) in cases {
        let found = ask("diagnose", "ticket", &[("ticket.txt".to_owned(), format!("{ticket}\n"))]);
        assert_ne!(found.verdict(), "ok");
        let bugs = found["possible_bugs"].as_array().into_iter().flatten();
        let codes: Vec<&str> = bugs.filter_map(|bug| bug["code"].as_str()).collect();
        assert!(expected.map_or(!codes.contains(&"PTL801"), |code| codes.contains(&code)), "{ticket}: {codes:?}");
        assert!(found.each("coverage/gaps/kind").iter().all(|kind| *kind == "unexplained"), "{found}");
    }
}

#[test]
fn every_command_offers_the_same_workarounds_in_one_order_and_with_their_rollbacks() {
    const IN_ORDER: [&str; 10] = [
        "Switch over without naming a candidate",
        "Rollback: None is needed",
        "Set synchronous_node_count to 2",
        "set synchronous_node_count back to 1",
        "Add the tag nosync: true to",
        "remove the tag and reload Patroni",
        "Set synchronous_mode to on",
        "set synchronous_mode back to quorum",
        "Upgrade Patroni on the leader pg1 to 4.0.6 or newer",
        "Install the old version",
    ];
    let questions = [
        "check",
        "status",
        "quorum",
        "report",
        "predict switchover --candidate pg3",
        "plan switchover -v --candidate pg3",
    ];
    for line in questions.map(|question| format!("{question} {CAPTURE}")).iter().chain([&"explain PTL801".to_owned()]) {
        let printed = finish(&mut program(&Vec::from_iter(line.split(' ')))).stdout;
        let mut text = Vec::from_iter(printed.split_whitespace()).join(" ");
        if line.starts_with("explain") {
            // The example of the page has one more standby.
            text = text.replace("count to 3", "count to 2").replace("back to 2", "back to 1");
        }
        let mut rest = text.as_str();
        for part in IN_ORDER {
            rest = rest.split_once(part).unwrap_or_else(|| panic!("{line} lacks {part}:\n{printed}")).1;
        }
    }
}

#[test]
fn a_certain_outage_is_an_error_only_if_the_cluster_can_have_no_other_member() {
    for (etcd, expected) in [("", "warning"), ("  etcd: {image: quay.io/coreos/etcd:v3.5.17}\n", "error")] {
        let service =
            |number| format!("  db{number}: {{image: patroni, volumes: [./db{number}.yml:/etc/patroni.yml]}}\n");
        let compose = ("compose.yml".to_owned(), format!("services:\n{}{}{etcd}", service(1), service(2)));
        for (dynamic, own, code) in [
            ("ttl: 30", "tags: {nofailover: true}", "PTL406"),
            ("synchronous_mode: true, synchronous_mode_strict: true", "tags: {nostream: true}", "PTL306"),
        ] {
            let nodes = [1, 2].map(|number| (format!("db{number}.yml"), node(number, dynamic, own)));
            let found = ask("check", "outage", &[&nodes[..], std::slice::from_ref(&compose)].concat());
            assert_eq!(severities(&found, code), [expected], "{code}");
        }
    }
}

#[test]
fn a_node_with_another_scope_and_a_proxy_without_a_node_are_reported() {
    let found = |scope: &str, network: &str| {
        let mut files = Vec::from_iter((1..=3).map(|number| (format!("db{number}.yml"), node(number, "ttl: 30", ""))));
        files[1].1 = files[1].1.replace("scope: shop", &format!("scope: {scope}"));
        let servers = (1..=3).map(|number| format!("  server db{number} {network}.{number}:5432 check port 8008\n"));
        let proxy = format!(
            "global\nlisten writes\n  bind :5000\n  option httpchk GET /primary\n{}",
            String::from_iter(servers)
        );
        files.push(("haproxy.cfg".to_owned(), proxy));
        let found = ask("check", "whole-cluster", &files);
        ["PTL506", "PTL764"].map(|code| severities(&found, code).len())
    };
    assert_eq!([found("shop", "10.1.0"), found("orders", "10.1.0"), found("shop", "10.9.0")], [[0, 0], [1, 0], [0, 1]]);
}
