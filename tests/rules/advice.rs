//! Advice removes the problem, names the safe option first, and states nothing that the input does not show.

use crate::support::program::{file, finish, folder, program};

const LEADER: &str = "Leader | running | 7 |";
const SYNC: &str = "Sync Standby | streaming | 7 | 0";
const NODE: &str = "scope: demo\nname: db1\netcd3: {host: e}\npostgresql: {data_dir: /data}\n";

fn pasted([first, second, third]: [&str; 3], settings: &str) -> String {
    format!(
        "$ patronictl list\n+ Cluster: demo (7312345678901234567) --+---+\n\
         | Member | Host | Role | State | TL | Lag in MB |\n+---+---+---+---+---+---+\n\
         | db1 | 10.0.0.1 | {first} |\n| db2 | 10.0.0.2 | {second} |\n| db3 | 10.0.0.3 | {third} |\n\
         +---+---+---+---+---+---+\n$ patronictl show-config\nloop_wait: 10\nretry_timeout: 10\nttl: 30\n{settings}\n"
    )
}

fn healthy() -> String {
    pasted([LEADER, SYNC, "Replica | streaming | 7 | 0"], "synchronous_mode: true")
}

fn strict() -> String {
    pasted(
        [LEADER, SYNC, "Replica | start failed | | unknown"],
        "synchronous_mode: true\nsynchronous_mode_strict: true",
    )
}

/// The output on one line. The folder is named after the command, so no two tests may share one.
fn answer(command: &str, inputs: &[(&str, &str)]) -> String {
    let folder = folder(&format!("advice {command}"));
    for (name, text) in inputs {
        file(&folder, name, text);
    }
    let run = finish(program(&command.split(' ').collect::<Vec<_>>()).current_dir(folder));
    run.output().split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn assert_says(text: &str, present: &[&str], absent: &[&str]) {
    present.iter().for_each(|it| assert!(text.contains(it), "{it:?} is missing in {text}"));
    absent.iter().for_each(|it| assert!(!text.contains(it), "{it:?} is in {text}"));
}

#[test]
fn options_for_blocked_commits_unblock_them() {
    let text = answer("predict crash db1 in.txt", &[("in.txt", &strict())]);
    let present = ["once commits block, set synchronous_mode_strict to false", "fix what stops PostgreSQL"];
    assert_says(&text, &present, &["patronictl failover"]);
}

#[test]
fn a_manual_failover_to_the_last_member_leaves_commits_blocked_in_strict_mode() {
    let input = strict().replace("start failed | | unknown", "streaming | 7 | 0");
    let text = answer("predict crash db1 db2 in.txt", &[("in.txt", &input)]);
    assert_says(text.split_once("--candidate db3").expect(&text).1, &["Commits block"], &[]);
}

#[test]
fn evidence_from_a_table_invents_nothing() {
    let text = answer("predict crash -v in.txt", &[("in.txt", &strict())]);
    assert_says(&text, &[", assumed) can be promoted"], &["100/"]);
    let text = answer("quorum -v in.txt", &[("in.txt", &strict())]);
    assert_says(&text, &["(assumed)", "db2 (outage: commits block"], &["writes survive"]);
}

#[test]
fn a_new_identity_is_not_a_routine_restart() {
    let diff = |old: &str, new: &str| answer("diff a.yml b.yml", &[("a.yml", old), ("b.yml", new)]);
    let pod = NODE.replace("etcd3: {host: e}", "kubernetes: {namespace: one, labels: {app: two}}");
    for (old, from, to, headline) in [
        (NODE, "demo", "other", "scope would take db1 out of the cluster"),
        (NODE, "scope", "namespace: /other\nscope", "namespace would take"),
        (NODE, "scope", "citus: {group: 1, database: c}\nscope", "citus.group would take"),
        (NODE, "etcd3", "etcd", "the DCS from etcd3 to etcd would take"),
        (NODE, "db1", "db9", "name would"),
        (NODE, "/data", "/other", "postgresql.data_dir can"),
        (&pod, "one", "other", "kubernetes.namespace would take"),
        (&pod, "two", "other", "kubernetes.labels.app would take"),
    ] {
        let text = diff(old, &old.replace(from, to));
        assert_says(&text, &[&format!("Changing {headline}"), " Risk "], &["systemctl restart"]);
    }
    for (from, to) in [("/data", "/data/"), ("scope", "namespace: /service/\nscope"), ("host: e", "hosts: f")] {
        assert_says(&diff(NODE, &NODE.replace(from, to)), &["CHANGE"], &["Changing"]);
    }
}

#[test]
fn the_headline_names_a_site_whose_failure_is_an_outage() {
    let text = answer("quorum in.txt --site fra=db1,db2 --site ams=db3", &[("in.txt", &healthy())]);
    assert_says(&text, &["WARNING", "but there is an outage if site fra fails."], &[]);
}

#[test]
fn a_lossy_recovery_names_the_safer_option_first() {
    let members = ["Replica | stopped | | unknown", "Replica | running | 7 | 0", "Replica | running | 7 | 16"];
    let input = pasted(members, "pause: true");
    let text = answer("plan recover in.txt", &[("in.txt", &input)]);
    assert_says(&text, &["DATA LOSS. What to do First try to start PostgreSQL on db1,"], &[]);
    assert_says(&answer("plan recover in.txt --lost db1", &[("in.txt", &input)]), &["DATA LOSS"], &["try to start"]);
}

#[test]
fn a_new_warning_is_fixed_before_the_change_is_applied() {
    let text = answer("diff in.txt --set retry_timeout=20", &[("in.txt", &healthy())]);
    assert_says(text.split_once("How to apply it").expect(&text).0, &["What to do Fix the new warnings"], &[]);
}

#[test]
fn a_replica_that_only_runs_is_no_spare_standby() {
    let settings = "synchronous_mode: true\nsynchronous_mode_strict: true";
    let table = pasted([LEADER, SYNC, "Replica | running | 5 | 48211"], settings);
    let text = answer("quorum stale.txt --require 1", &[("stale.txt", &table)]);
    assert_says(&text, &["CRITICAL", "PTL413", "is not met", "it is not streaming"], &[]);
}

#[test]
fn nothing_depends_on_the_lag_of_a_stopped_member() {
    let table = pasted([LEADER, "Replica | streaming | 7 | 340", "Replica | stopped | | unknown"], "");
    let path = file(&folder("advice-stopped-member"), "lag.txt", table);
    let status = crate::support::answer::answer(&mut program(&["status", &path])).exits(1);
    assert_eq!([&status["failover"]["outlook"], &status["switchover"]["outlook"]], ["refused", "refused"]);
    assert_eq!(status.lines("failover/winners"), "");
    // Only db2 can catch up.
    insta::assert_snapshot!(status.lines("failover/summary"));
}

#[test]
fn rounding_is_not_reported_as_lag() {
    let text = answer("predict crash pause.txt", &[("pause.txt", &(healthy() + "pause: true\n"))]);
    assert_says(&text, &["db3 may be missing recent commits"], &["512 KiB"]);
}

/// What `check` prints for a user's page with this help. db3 cannot be promoted, and no member would start again.
fn guarded(case: &str, help: &str) -> String {
    let page = format!(
        "---\ncode: ACME001\nslug: own-advice\nseverity: warning\nneeds: dcs\nwhen: leader == 'db1'\nmessage: db1 leads\n\
         help: {help}\n---\n\n# Own advice\n"
    );
    let input = pasted(
        [LEADER, SYNC, "Replica | start failed | | unknown"],
        "postgresql:\n  pg_hba:\n  - host all all 10.0.0.0/99 md5",
    );
    let (rules, name) = (format!("rules-{case}"), "ACME001-own-advice.md");
    answer(&format!("check -v --rules {rules} in.txt"), &[("in.txt", &input), (&format!("{rules}/{name}"), &page)])
}

#[test]
fn a_users_command_is_withheld_however_it_is_written() {
    let commands = [
        ("patronictl switchover demo --candidate db3", "do not switch over yet"),
        ("patronictl --config-file /etc/a.yml switchover demo --candidate db3", "do not switch over yet"),
        ("`patronictl -c /etc/a.yml switchover {{ scope | quote }} --candidate=db3`", "do not switch over yet"),
        ("patronictl failover demo --candidate db3", "do not fail over yet"),
        ("systemctl try-restart patroni", "do not restart yet"),
    ];
    for (case, (command, guard)) in commands.into_iter().enumerate() {
        let text = guarded(&case.to_string(), &format!("to repair it, run {command}"));
        assert_says(&text, &["ACME001", guard], &["to repair it"]);
    }
}

#[test]
fn a_mention_that_is_no_known_command_gets_a_condition() {
    let text = guarded("mention", "run service patroni restart");
    assert_says(&text, &["before you restart, fix PTL", "run service patroni restart"], &[]);
}
