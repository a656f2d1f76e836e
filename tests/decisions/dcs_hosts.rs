//! Servers of the DCS that run on the hosts of members are lost with them.

use patrolint_answer::document::terminal::{Detail, Look};
use patrolint_answer::prediction::words;
use patrolint_decision::losses::Gap;
use patrolint_decision::prediction::{Question, Verdict, predict};
use patrolint_decision::quorum::{Tolerance, report};
use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::world::World;
use patrolint_formats::input::RawFile;
use patrolint_output::quorum::{json, text};

use crate::support::schema;

/// A cluster of `pg1`, which leads, and replicas, whose keys name these hosts, with other files beside the dump.
fn snapshot(hosts: &[&str], config: &str, files: &[(&str, &str)]) -> Snapshot {
    let keys = [("config", config), ("initialize", "1"), ("leader", "pg1"), ("status", r#"{"optime":1000}"#)];
    let mut dump: String = keys.iter().map(|(key, value)| format!("/service/demo/{key}\n{value}\n")).collect();
    let members: Vec<String> = (1..=hosts.len()).map(|index| format!("\"pg{index}\":\"\"")).collect();
    dump.push_str(&format!("/service/demo/failsafe\n{{{}}}\n", members.join(",")));
    for (index, host) in hosts.iter().enumerate() {
        let role = if index == 0 { "primary" } else { "replica" };
        dump.push_str(&format!(
            "/service/demo/members/pg{}\n{{\"api_url\":\"http://{host}:8008/patroni\",\"conn_url\":\"postgres://{host}:5432/postgres\",\
             \"state\":\"running\",\"role\":\"{role}\",\"version\":\"4.1.5\",\"xlog_location\":1000,\"timeline\":1}}\n",
            index + 1
        ));
    }
    let file = |name: &str, text: &str| RawFile {
        name: name.to_owned(),
        bytes: text.as_bytes().to_vec(),
        named: true,
        unread: None,
    };
    let files = files.iter().map(|(name, text)| file(name, text));
    Snapshot::assemble(files.chain([file("dump.txt", &dump)]).collect()).expect("the files hold a cluster")
}

/// The configuration of a member with this section of a DCS.
fn configured(member: &str, addresses: &str, dcs: &str) -> String {
    format!("scope: demo\nname: {member}\n{addresses}\n{dcs}\n")
}

/// How many losses a failover survives, and how many if the hosts stay up; `None`: the same.
fn survived(snapshot: &Snapshot) -> (Option<usize>, Option<Option<usize>>) {
    let world = World::collect(&snapshot.clusters[0], Given::default());
    let report = report(&snapshot.clusters[0], &world).expect("the keys are sound");
    let margins = report.margins.expect("they are few");
    (Tolerance::of(&margins).failover, margins.with_hosts_up.map(|tolerance| tolerance.failover))
}

const HOSTS: [&str; 3] = ["10.0.0.1", "10.0.0.2", "10.0.0.3"];

#[test]
fn every_way_to_name_the_servers_counts() {
    let check = |hosts: &[&str], files: &[(&str, &str)], expected: (usize, Option<usize>)| {
        let (survived, with_hosts_up) = survived(&snapshot(hosts, "{}", files));
        assert_eq!((survived, with_hosts_up), (Some(expected.0), expected.1.map(Some)), "{files:?}");
    };
    let one = |dcs: &str, expected| check(&HOSTS, &[("pg1.yml", &configured("pg1", "", dcs))], expected);
    // All but one may go, unless the DCS loses its majority with two.
    let (lost, apart) = ((1, Some(2)), (2, None));
    one("etcd3: {hosts: '10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379'}", lost);
    one("etcd: {hosts: [10.0.0.1:2379, 10.0.0.2:2379, 10.0.0.3:2379]}", lost);
    one("etcd3: {hosts: [pg1:2379, PG2:2379, pg3:2379]}", lost);
    one("zookeeper: {hosts: [10.0.0.1:2181, 10.0.0.2:2181, 10.0.0.3:2181]}", lost);
    one("raft: {self_addr: 10.0.0.1:5010, partner_addrs: [10.0.0.2:5010, 10.0.0.3:5010]}", lost);
    // With two of three servers on members' hosts the loss of both is fatal, with one of them nothing is.
    one("etcd3: {hosts: [10.0.0.1:2379, 10.0.0.2:2379, 10.0.0.9:2379]}", lost);
    one("etcd3: {hosts: [10.0.0.1:2379, 10.0.0.8:2379, 10.0.0.9:2379]}", apart);
    one("etcd3: {hosts: [10.0.0.7:2379, 10.0.0.8:2379, 10.0.0.9:2379]}", apart);
    // A proxy or an agent is no server; a single server may be one of several.
    one("etcd3: {use_proxies: true, hosts: [10.0.0.1:2379, 10.0.0.2:2379, 10.0.0.3:2379]}", apart);
    one("consul: {host: 10.0.0.1:8500}", apart);
    one("etcd3: {host: 127.0.0.1:2379}", apart);

    // The names of hosts in the DCS' section are in the configurations of the members alone.
    let names = "etcd3: {hosts: [a.example:2379, b.example:2379, c.example:2379]}";
    let own = |member: &str, address: &str| configured(member, address, names);
    let files = [
        own("pg1", "postgresql: {connect_address: 'A.example:5432'}"),
        own("pg2", "restapi: {connect_address: 'b.example:8008'}"),
        own("pg3", "postgresql: {listen: 'c.example,localhost:5432'}"),
    ];
    check(&HOSTS, &[("1.yml", &files[0]), ("2.yml", &files[1]), ("3.yml", &files[2])], lost);
    check(&HOSTS, &[("1.yml", &files[0])], apart);

    // Each member names the server on its own host; of one the file is missing.
    let local = ["pg1", "pg2", "pg3"].map(|member| configured(member, "", "etcd3: {host: 'localhost:2379'}"));
    check(&HOSTS, &[("1.yml", &local[0]), ("2.yml", &local[1]), ("3.yml", &local[2])], lost);
    check(&HOSTS, &[("1.yml", &local[0]), ("2.yml", &local[1])], apart);
    // On one machine nothing shows where what is local would run.
    check(&["127.0.0.1"; 3], &[("1.yml", &local[0]), ("2.yml", &local[1]), ("3.yml", &local[2])], apart);
}

#[test]
fn the_servers_list_themselves() {
    let status = |hosts: [&str; 3]| {
        let server =
            |host| serde_json::json!({"Endpoint": format!("http://{host}:2379"), "Status": {"version": "3.5.16"}});
        serde_json::Value::from(hosts.map(server).to_vec()).to_string()
    };
    let of = |hosts| survived(&snapshot(&HOSTS, "{}", &[("status.json", &status(hosts))]));
    assert_eq!(of(HOSTS), (Some(1), Some(Some(2))));
    assert_eq!(of(["10.0.0.7", "10.0.0.8", "10.0.0.9"]), (Some(2), None));
}

#[test]
fn an_address_in_a_configuration_shows_no_password() {
    let dcs = configured("pg1", "", "etcd: {url: 'http://root:hunter2@[FD00::1]:2379'}");
    let snapshot = snapshot(&["[fd00::1]", "10.0.0.2"], "{}", &[("pg1.yml", &dcs)]);
    let servers = World::collect(&snapshot.clusters[0], Given::default()).dcs_servers;
    assert_eq!(servers.on_host_of("pg1"), ["[fd00::1]:2379"]);
}

#[test]
fn a_leader_without_the_dcs_runs_on_in_pause_and_while_all_members_answer() {
    let dcs = configured("pg1", "", "etcd3: {hosts: [10.0.0.1:2379, 10.0.0.2:2379, 10.0.0.3:2379]}");
    let of = |config| {
        let snapshot = snapshot(&HOSTS, config, &[("pg1.yml", &dcs)]);
        let world = World::collect(&snapshot.clusters[0], Given::default());
        let report = report(&snapshot.clusters[0], &world).expect("the keys are sound");
        let margins = report.margins.expect("they are few");
        // Without pg2 and pg3.
        let outcome = margins.outcome(0b110);
        (outcome.has_dcs, outcome.is_race)
    };
    assert_eq!(of("{}"), (false, true));
    assert_eq!(of(r#"{"pause":true}"#), (false, false));
    // Those that are lost do not answer.
    assert_eq!(of(r#"{"failsafe_mode":true}"#), (false, true));
}

#[test]
fn the_report_names_both_losses() {
    let dcs = configured("pg1", "", "etcd3: {hosts: [10.0.0.1:2379, 10.0.0.2:2379, 10.0.0.3:2379]}");
    let snapshot = snapshot(&HOSTS, "{}", &[("pg1.yml", &dcs)]);
    let cluster = &snapshot.clusters[0];
    let world = World::collect(cluster, Given::default());
    let report = report(cluster, &world).expect("the keys are sound");
    let mut out = Vec::new();
    patrolint_answer::document::text::write(
        &text::document(&report, Detail::Usual),
        Look::new(false, Some(140)),
        &mut out,
    )
    .expect("memory");
    let out = String::from_utf8(out).expect("text");
    insta::assert_snapshot!("dcs-hosts", out);
    let document = serde_json::to_value(json::document(&report)).expect("it is JSON");
    schema::assert_valid("quorum.schema.json", &document);
    assert_eq!(document["margins"]["if_hosts_stay_up"]["failover"], 2);
    assert_eq!(document["margins"]["failover_survives_any_loss_of"], 1);
}

#[test]
fn a_crash_may_take_the_hosts_with_it() {
    let dcs = configured("pg1", "", "etcd3: {hosts: [10.0.0.1:2379, 10.0.0.2:2379, 10.0.0.3:2379]}");
    let predicted = |config: &str, nodes: &[&str]| {
        let snapshot = snapshot(&HOSTS, config, &[("pg1.yml", &dcs)]);
        let nodes = nodes.iter().map(|name| (*name).to_owned()).collect();
        predict(&snapshot.clusters[0], &Question::Crash { nodes }, Given::default())
    };
    // One of three servers may go.
    let one = predicted("{}", &[]);
    assert_eq!((one.verdict, one.evaluation.winners.len()), (Verdict::Accepted, 2));
    assert!(one.losses.is_some_and(|losses| matches!(losses.writes, Gap::Failover { .. })));
    let outcomes = |nodes: &[&str]| {
        let prediction = predicted("{}", nodes);
        assert_eq!(prediction.verdict, Verdict::Depends);
        assert!(prediction.losses.is_none());
        prediction.depends_on.iter().flat_map(words::outcomes).map(|(_, outcome)| outcome).collect::<Vec<_>>()
    };
    assert_eq!(outcomes(&["pg1", "pg2"]), ["pg3 is promoted", "no replica can be promoted"]);
    assert_eq!(outcomes(&["pg2", "pg3"]), ["pg1 remains the leader", "no replica can be promoted"]);
    // In pause the leader runs on without the DCS.
    assert_eq!(predicted(r#"{"pause":true}"#, &["pg2", "pg3"]).verdict, Verdict::Accepted);
}
