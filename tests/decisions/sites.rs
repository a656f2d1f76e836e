//! Sites are a failure domain in `status`, `quorum` and `plan`.

use serde_json::{Value, json};

use crate::support::answer::{Answer, answer};
use crate::support::program::{file, folder, program};

/// A cluster of Patroni 5.0.0 in which `pg1` leads.
struct SitedCluster<'a> {
    /// The site of each member.
    sites: &'a [&'a str],
    /// `on` or `quorum`.
    mode: &'a str,
    cross_site: &'a str,
    /// `sync_standby` of `/sync`.
    standbys: &'a str,
    /// Whether etcd runs on the hosts of the first three members.
    hosts_etcd: bool,
}

/// In strict mode, only pg3 may confirm commits.
const ONE_REMOTE: SitedCluster<'static> = SitedCluster {
    sites: &["dc1", "dc1", "dc2"],
    mode: "on",
    cross_site: "remote_only",
    standbys: "pg3",
    hosts_etcd: false,
};

impl SitedCluster<'_> {
    /// Runs a command on the cluster's files, which are written to a folder named after the test.
    fn ask(&self, test: &str, command: &str) -> Answer {
        let config = json!({
            "synchronous_mode": self.mode, "synchronous_mode_strict": true, "synchronous_cross_site": self.cross_site,
        });
        let quorum = if self.mode == "quorum" { self.standbys.matches(',').count() } else { 0 };
        let mut keys = vec![
            ("config".to_owned(), config),
            ("status".to_owned(), json!({"optime": 1000, "current_site": self.sites[0]})),
            ("sync".to_owned(), json!({"leader": "pg1", "quorum": quorum, "sync_standby": self.standbys})),
        ];
        for (number, site) in (1..).zip(self.sites) {
            let mut member = json!({
                "api_url": format!("http://10.0.0.{number}:8008/patroni"),
                "conn_url": format!("postgres://10.0.0.{number}:5432/postgres"),
                "state": "running", "role": "primary", "version": "5.0.0", "site": site, "xlog_location": 1000, "timeline": 1,
            });
            if number > 1 {
                (member["role"], member["replication_state"]) = ("replica".into(), "streaming".into());
            }
            keys.push((format!("members/pg{number}"), member));
        }
        let dump: String = keys.iter().map(|(key, value)| format!("/service/demo/{key}\n{value}\n")).collect();
        let folder = folder(&format!("sites-{test}"));
        file(&folder, "dump.txt", format!("/service/demo/initialize\n1\n/service/demo/leader\npg1\n{dump}"));
        if self.hosts_etcd {
            file(&folder, "pg1.yml", CONFIGURATION);
        }
        answer(program(&Vec::from_iter(command.split(' '))).arg(folder))
    }
}

const CONFIGURATION: &str = "\
scope: demo
name: pg1
site: dc1
etcd3: {hosts: [10.0.0.1:2379, 10.0.0.2:2379, 10.0.0.3:2379]}
restapi: {listen: 10.0.0.1:8008, connect_address: 10.0.0.1:8008}
postgresql:
  listen: 10.0.0.1:5432
  connect_address: 10.0.0.1:5432
  data_dir: /var/lib/postgresql/data
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
";

/// What `quorum` says of the writes once exactly these members are lost.
fn writes_without(quorum: &Answer, members: &[&str]) -> Value {
    let losses = quorum.each("margins/losses");
    losses.into_iter().find(|loss| loss["lost"] == json!(members)).expect("every set is listed")["writes"].clone()
}

#[test]
fn status_tries_each_site_with_its_dcs_servers() {
    let status = SitedCluster { hosts_etcd: true, ..ONE_REMOTE }.ask("status", "status");
    assert_eq!(status.lines("members/site"), "dc1\ndc1\ndc2\n");
    assert_eq!(status.lines("sites/if_lost"), "no_failover\ncommits_hang\n");
    assert_eq!(status.each("sites/dcs_servers"), [2, 1]);
    assert_eq!(status.verdict(), "warning");
}

#[test]
fn the_only_site_is_no_failure_domain() {
    let cluster = SitedCluster { sites: &["dc1"; 3], cross_site: "any", ..ONE_REMOTE };
    let quorum = cluster.ask("one", "quorum --require 1").exits(0);
    assert_eq!(quorum["margins"]["sites"], json!([]));
}

#[test]
fn only_a_mode_that_excludes_the_other_standby_blocks_commits() {
    for mode in ["on", "quorum"] {
        for (cross_site, standbys, writes) in [
            ("remote_only", "pg3", "stop"),
            ("local_only", "pg2", "stop"),
            ("prefer_remote", "pg3", "after_next_loop"),
            ("prefer_local", "pg2", "after_next_loop"),
        ] {
            let quorum = SitedCluster { mode, cross_site, standbys, ..ONE_REMOTE }.ask("modes", "quorum");
            assert_eq!(writes_without(&quorum, &[standbys]), writes, "{mode}, {cross_site}");
        }
    }
}

#[test]
fn a_new_leader_chooses_standbys_by_its_own_site() {
    for (mode, standbys) in [("on", "pg3"), ("quorum", "pg3,pg4")] {
        let cluster = SitedCluster { sites: &["dc1", "dc1", "dc2", "dc2"], mode, standbys, ..ONE_REMOTE };
        let quorum = cluster.ask("failover", "quorum");
        assert_eq!(writes_without(&quorum, &["pg1"]), "after_failover", "{mode}");
        // Both members of dc2 still run, but neither is remote to the other.
        assert_eq!(writes_without(&quorum, &["pg1", "pg2"]), "stop", "{mode}");
    }
}

#[test]
fn a_requirement_covers_the_reported_sites_or_the_named_ones() {
    let cluster = SitedCluster { cross_site: "prefer_remote", ..ONE_REMOTE };
    assert_eq!(cluster.ask("require", "quorum --require 1").exits(1).lines("margins/sites/name"), "dc1\ndc2\n");
    assert_eq!(cluster.ask("require", "quorum --require 1 --site dc2").exits(0).lines("margins/sites/lost"), "pg3\n");
    cluster.ask("require", "quorum --site dc9").exits(2);
}

#[test]
fn a_reboot_of_the_only_remote_standby_needs_another_mode_first() {
    let plan = ONE_REMOTE.ask("reboot", "plan reboot pg3").exits(1);
    assert_eq!(plan.lines("changes/subject") + &plan.lines("changes/value"), "synchronous_cross_site\nprefer_remote\n");
    assert!(plan.lines("changes/go_back").contains("synchronous_cross_site=remote_only"), "{plan}");
    assert_eq!(plan.lines("sites/name"), "dc1\ndc2\n");
    ONE_REMOTE.ask("reboot", "plan reboot pg2").exits(0);
}

#[test]
fn commits_do_not_wait_for_a_base_backup() {
    ONE_REMOTE.ask("reinit", "plan reinit pg3").exits(1);
    ONE_REMOTE.ask("reinit", "plan reinit pg2").exits(0);
}

#[test]
fn a_plan_takes_the_name_of_a_site() {
    for task in ["switch-site dc2", "switchover --site dc2", "switch-site far --site far=pg3", "switch-site far=pg3"] {
        let plan = ONE_REMOTE.ask("switch", &format!("plan {task}")).exits(0);
        assert_eq!(plan.lines("steps/value"), "pg3\n", "{task}");
    }
    ONE_REMOTE.ask("switch", "plan switch-site dc9").exits(2);
    ONE_REMOTE.ask("switch", "plan switchover pg3 --site dc2").exits(2);
}

#[test]
fn a_switchover_to_the_leaders_own_site_changes_the_leader() {
    let cluster = SitedCluster { cross_site: "prefer_local", standbys: "pg2", ..ONE_REMOTE };
    assert_eq!(cluster.ask("own", "plan switchover --site dc1").exits(0).lines("steps/value"), "pg2\n");
    assert_eq!(cluster.ask("own", "plan switch-site dc1").exits(0).lines("steps/value"), "");
}
