//! What another release of Patroni changes for a cluster, and what an unknown release leaves open.

use patrolint_model::version::PatroniVersion;
use serde_json::{Value, json};

use crate::support::answer::{Answer, answer};
use crate::support::folder::folder;
use crate::support::program::{finish, program};

/// Three members that stream. pg2 is the synchronous standby if the settings ask for one.
fn dump(release: impl ToString, config: &Value, fields: &Value) -> String {
    let mut text = format!("/service/demo/config\n{config}\n/service/demo/initialize\n7\n/service/demo/leader\npg1\n");
    for number in 1..=3 {
        let mut key = json!({
            "conn_url": format!("postgres://192.0.2.{number}:5432/postgres"),
            "api_url": format!("http://192.0.2.{number}:8008/patroni"),
            "state": "running", "role": "primary", "version": release.to_string(), "xlog_location": 9000, "timeline": 1,
        });
        if number != 1 {
            (key["role"], key["replication_state"]) = (json!("replica"), json!("streaming"));
        }
        if number == 3 {
            key.as_object_mut().expect("an object").extend(fields.as_object().cloned().unwrap_or_default());
        }
        text += &format!("/service/demo/members/pg{number}\n{key}\n");
    }
    text += "/service/demo/status\n{\"optime\":9000}\n";
    if config["synchronous_mode"] == true {
        text += "/service/demo/sync\n{\"leader\":\"pg1\",\"quorum\":0,\"sync_standby\":\"pg2\"}\n";
    }
    text
}

/// Runs a command on a dump, and on a file for each text, which pg1, pg2 and so on get in this order.
fn run(name: &str, command: &str, dump: &str, settings: &[&str]) -> Answer {
    let file = |(own, number): (&&str, usize)| {
        let dcs = if own.contains("zookeeper") { "" } else { "etcd3: {hosts: 192.0.2.9:2379}\n" };
        let text = format!(
            "scope: demo\nname: pg{number}\n{dcs}{own}\n\
             restapi: {{listen: '192.0.2.{number}:8008', connect_address: '192.0.2.{number}:8008'}}\n\
             postgresql:\n  listen: 192.0.2.{number}:5432\n  connect_address: 192.0.2.{number}:5432\n  data_dir: /data\n  \
             authentication: {{superuser: {{username: postgres}}, replication: {{username: replicator}}}}\n"
        );
        (format!("pg{number}.yml"), text)
    };
    let mut files = Vec::from_iter(settings.iter().zip(1..).map(file));
    files.push(("dump.txt".to_owned(), dump.to_owned()));
    let files = Vec::from_iter(files.iter().map(|(name, text)| (name.as_str(), text.as_str())));
    answer(program(&Vec::from_iter(command.split(' '))).arg(folder("releases", name, &files)))
}

fn next_major() -> PatroniVersion {
    PatroniVersion::new(PatroniVersion::newest().major + 1, 0, 0)
}

fn next_patch() -> PatroniVersion {
    let newest = PatroniVersion::newest();
    PatroniVersion { patch: newest.patch + 1, ..newest }
}

#[test]
fn an_unknown_setting_of_an_unknown_release_leaves_every_answer_open() {
    let dump = dump(next_patch(), &json!({"ttl": 30, "placement": "remote"}), &json!({}));
    for command in ["plan reboot pg2", "predict crash", "predict switchover", "quorum", "status", "check"] {
        let open = run("setting", command, &dump, &[]).exits(3);
        assert_eq!(open.lines("coverage/gaps/kind"), "unknown_release\n", "{command}");
        assert!(open.lines("coverage/gaps/reason").contains("the setting placement"), "{open}");
    }
    run("setting", &format!("plan reboot pg2 --patroni-version {}", PatroniVersion::newest()), &dump, &[]).exits(0);
}

#[test]
fn only_what_an_unknown_release_can_act_on_is_named() {
    let next_minor = PatroniVersion::new(PatroniVersion::newest().major, PatroniVersion::newest().minor + 1, 0);
    let none = || json!({});
    for (release, config, fields, file, named) in [
        (next_patch(), json!({"synchronous_mode": "witness"}), none(), "", Some("the value of synchronous_mode")),
        (next_patch(), none(), json!({"role": "witness"}), "", Some("the role witness")),
        (next_patch(), none(), none(), "rack: a", Some("the setting rack")),
        (next_minor, none(), json!({"tags": {"rack": "a"}}), "", Some("the tag rack")),
        (next_minor, none(), json!({"rack": "a"}), "", Some("the field rack")),
        (next_patch(), none(), json!({"tags": {"rack": "a"}}), "", None),
        (next_patch(), none(), none(), "log: {colour: true}\nloop_wait: 10", None),
        (PatroniVersion::newest(), json!({"placement": "remote"}), none(), "", None),
    ] {
        let prediction = run("parts", "predict crash", &dump(release, &config, &fields), &[file]);
        let reasons = prediction.lines("coverage/gaps/reason");
        assert!(named.map_or(reasons.is_empty(), |part| reasons.contains(part)), "{named:?}: {reasons}");
    }
}

#[test]
fn a_table_with_an_unknown_column_is_of_an_unknown_release() {
    let table = "\
+ Cluster: demo (7) -+---------+-----------+----+-----------+--------+
| Member | Host      | Role    | State     | TL | Lag in MB | Weight |
+--------+-----------+---------+-----------+----+-----------+--------+
| pg1    | 192.0.2.1 | Leader  | running   |  1 |           | 1      |
| pg2    | 192.0.2.2 | Replica | streaming |  1 |         0 | 2      |
+--------+-----------+---------+-----------+----+-----------+--------+
";
    let open = run("column", "predict crash", table, &[]).exits(3);
    assert!(open.lines("coverage/gaps/reason").contains("Weight"), "{open}");
    let stated = run("column", "predict crash --patroni-version 4.0.6", table, &[]);
    assert_eq!(stated["coverage"]["gaps"], json!([]));
}

#[test]
fn a_plan_on_an_unknown_major_release_waits_for_the_user() {
    let plain = |release: PatroniVersion| dump(release, &json!({"ttl": 30}), &json!({}));
    run("major", "plan reboot pg2", &plain(next_patch()), &[]).exits(0);
    run("major", "predict crash", &plain(next_major()), &[]).exits(0);
    let open = run("major", "plan reboot pg2", &plain(next_major()), &[]).exits(3);
    assert!(open.lines("coverage/gaps/reason").contains("--patroni-version"), "{open}");
    run("major", &format!("plan reboot pg2 --patroni-version {}", next_major()), &plain(next_major()), &[]).exits(0);
    run("major", &format!("plan upgrade --to {}", next_major()), &plain(PatroniVersion::newest()), &[]).exits(3);
}

#[test]
fn an_upgrade_names_the_answers_and_the_bugs_that_change() {
    let plan = answer(&mut program(&["plan", "upgrade", "--to", "4.0.6", "fixtures/captured/quorum-405-3n-nc1"]));
    assert_eq!(plan.lines("release_changes/answers/question"), "switchover_to_candidate\nfailover_to_candidate\n");
    assert_eq!(plan["release_changes"]["answers"][0]["members"], json!(["pg2", "pg3"]));
    assert!(plan.lines("release_changes/fixed_bugs/code").contains("PTL801"), "{plan}");
    assert_eq!(plan["release_changes"]["breaking_changes"], json!([]));
}

#[test]
fn sites_in_the_files_take_effect_with_the_upgrade() {
    let config =
        json!({"synchronous_mode": true, "synchronous_mode_strict": true, "synchronous_cross_site": "remote_only"});
    let sites = ["site: a", "site: a", "site: b"];
    let plan = run("sites", "plan upgrade --to 5.0.0", &dump("4.1.6", &config, &json!({})), &sites);
    let after = |question: &str| {
        let change = plan.each("release_changes/answers").into_iter().find(|it| it["question"] == question);
        change.unwrap_or_else(|| panic!("no {question} in {plan}"))["after"].clone()
    };
    assert_eq!(after("leader_crash"), "pg3 is promoted");
    assert_eq!(after("synchronous_standbys"), "commits wait for pg3");
    assert_eq!(after("standby_loss"), "commits hang");
    assert_eq!(plan.lines("release_changes/keys_newly_read"), "site\nsynchronous_cross_site\n");
    assert_eq!(
        plan.lines("release_changes/breaking_changes/name"),
        "site-before-upgrade\nstrict-mode-without-wildcard\n"
    );
    assert!(!plan.to_string().contains("PTL343"), "the upgraded members have sites: {plan}");
}

#[test]
fn a_standby_with_nosync_confirms_commits_only_before_5_0_0() {
    let config = json!({"synchronous_mode": true, "synchronous_mode_strict": true});
    let plan = run("star", "plan upgrade --to 5.0.0", &dump("4.1.6", &config, &json!({"tags": {"nosync": true}})), &[]);
    assert!(plan.lines("release_changes/answers/before").contains("even one with nosync"), "{plan}");
    assert!(plan.lines("release_changes/answers/after").contains("commits hang"), "{plan}");
}

#[test]
fn an_unknown_key_in_the_files_of_an_unknown_release_is_not_green() {
    let check = |name: &str, release: PatroniVersion, own: &str| {
        let text = format!(
            "scope: demo\nname: pg1\n{own}\netcd3: {{hosts: 192.0.2.9:2379}}\n\
             restapi: {{listen: '192.0.2.1:8008', connect_address: '192.0.2.1:8008'}}\n\
             postgresql:\n  listen: 192.0.2.1:5432\n  connect_address: 192.0.2.1:5432\n  data_dir: /data\n  \
             authentication: {{superuser: {{username: postgres}}, replication: {{username: replicator}}}}\n"
        );
        let pin = format!("patroni=={release}\n");
        let files = [("patroni.yml", text.as_str()), ("requirements.txt", pin.as_str())];
        answer(program(&["check"]).arg(folder("releases", name, &files)))
    };
    let open = check("pinned", next_major(), "zone: a\nbootstrap: {dcs: {failover_policy: near}}").exits(3);
    assert!(open.lines("coverage/gaps/reason").contains("the setting failover_policy and the setting zone"), "{open}");
    check("pinned", next_major(), "").exits(0);
    check("pinned", PatroniVersion::newest(), "zone: a").exits(0);
}

#[test]
fn a_breaking_change_counts_only_if_its_condition_holds() {
    let dump = dump("4.1.6", &json!({"ttl": 30}), &json!({}));
    let plan = |principal: &str| {
        let zookeeper = format!(
            "zookeeper: {{hosts: ['192.0.2.9:2281'], use_ssl: true, cert: /c, key: /k, set_acls: {{'{principal}': [ALL]}}}}"
        );
        run("acls", "plan upgrade --to 5.0.0", &dump, &[zookeeper.as_str(); 3])
    };
    assert_eq!(plan("CN=db:1").exits(1).lines("release_changes/breaking_changes/name"), "zookeeper-x509-prefix\n");
    for principal in ["CN=db", "x509:CN=db:1"] {
        assert_eq!(plan(principal).exits(0)["release_changes"]["breaking_changes"], json!([]));
    }
    assert!(plan("***1").lines("release_changes/unchecked_breaking_changes/name").contains("zookeeper-x509-prefix"));
    let without_files = run("acls", "plan upgrade --to 5.0.0", &dump, &[]).exits(0);
    assert!(without_files.lines("release_changes/unchecked_breaking_changes/name").contains("site-before-upgrade"));
}

#[test]
fn a_downgrade_names_the_keys_that_are_no_longer_read() {
    let dump = dump("5.0.0", &json!({"primary_race_backoff": 20}), &json!({}));
    let plan = run("downgrade", "plan upgrade --to 4.1.6", &dump, &[]);
    assert_eq!(plan.lines("release_changes/keys_no_longer_read"), "primary_race_backoff\n");
}

#[test]
fn a_major_version_of_patroni_alone_is_refused_with_a_release_of_it() {
    let newest = PatroniVersion::newest();
    let arguments = ["plan", "upgrade", "--to", &newest.major.to_string(), "fixtures/status/healthy"];
    let refusal = finish(&mut program(&arguments)).exits(2);
    assert!(refusal.stderr.contains(&newest.to_string()), "{}", refusal.stderr);
}
