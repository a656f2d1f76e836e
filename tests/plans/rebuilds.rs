//! Restores and major upgrades. `tests/live/suites/rebuild_lab/run.py` runs their scripts, and has recorded `fixtures/rebuilds`.

use serde_json::{Value, json};

use crate::support::answer::{Answer, answer};
use crate::support::folder::folder;
use crate::support::program::{finish, program};

const SYSTEM_ID: u64 = 7_711_195_963_876_331_487;
const SEGMENT: u64 = 16 << 20;
const PROMOTION: &str = "no recovery target specified";

/// 2026-11-21 00:00 UTC.
const MIDNIGHT: u64 = 1_795_219_200;

/// Three members, and the list of their backups.
struct Site {
    timeline: u32,
    history: Value,
    config: Value,
    backups: Vec<Value>,
}

impl Site {
    fn new(timeline: u32, history: Value) -> Self {
        let parameters = json!({"archive_mode": "on", "archive_command": "pgbackrest --stanza=demo archive-push %p"});
        Self { timeline, history, config: json!({"postgresql": {"parameters": parameters}}), backups: Vec::new() }
    }

    /// Adds a backup that ends at this hour, in this segment.
    fn backup(mut self, label: &str, hour: u64, timeline: u32, segment: u64) -> Self {
        let (name, lsn) = (format!("{timeline:08X}00000000{segment:08X}"), format!("0/{:X}", segment * SEGMENT + 40));
        self.backups.push(json!({
            "label": label, "database": {"id": 1}, "timestamp": {"stop": MIDNIGHT + hour * 3600},
            "archive": {"start": name, "stop": name}, "lsn": {"start": lsn, "stop": lsn},
        }));
        self
    }

    fn run(&self, name: &str, arguments: &[&str]) -> Answer {
        let mut keys = vec![
            ("config".to_owned(), self.config.to_string()),
            ("history".to_owned(), self.history.to_string()),
            ("initialize".to_owned(), SYSTEM_ID.to_string()),
            ("leader".to_owned(), "pg1".to_owned()),
        ];
        for number in 1..=3 {
            let key = json!({
                "conn_url": format!("postgres://10.0.0.{number}:5432/postgres"), "api_url": format!("http://10.0.0.{number}:8008/patroni"),
                "state": "running", "role": if number == 1 { "primary" } else { "replica" }, "version": "4.1.5",
                "replication_state": (number != 1).then_some("streaming"), "xlog_location": 200 * SEGMENT, "timeline": self.timeline,
            });
            keys.push((format!("members/pg{number}"), key.to_string()));
        }
        let dump = String::from_iter(keys.iter().map(|(key, value)| format!("/service/demo/{key}\n{value}\n")));
        let last = format!("{:08X}00000000000000C7", self.timeline);
        let info = json!([{
            "name": "demo", "status": {"code": 0}, "db": [{"id": 1, "system-id": SYSTEM_ID}], "backup": self.backups,
            "archive": [{"database": {"id": 1}, "id": "15-1", "min": "000000010000000000000001", "max": last}],
        }]);
        let file = json!({
            "scope": "demo", "name": "pg1", "etcd3": {"hosts": "10.0.0.9:2379"},
            "restapi": {"listen": "10.0.0.1:8008", "connect_address": "10.0.0.1:8008"},
            "postgresql": {
                "listen": "10.0.0.1:5432", "connect_address": "10.0.0.1:5432",
                "data_dir": "/var/lib/postgresql/15/main", "bin_dir": "/usr/lib/postgresql/15/bin",
                "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}},
            },
        });
        let top = folder(
            "rebuilds",
            name,
            &[("dump.txt", &dump), ("info.json", &info.to_string()), ("pg1.yml", &file.to_string())],
        );
        answer(program(arguments).arg(top).args(["--now", "2026-11-22T00:00:00Z"]))
    }

    /// The backup and the timeline of a restore to this hour; a timeline is named only if it is not the backup's.
    fn choice(&self, name: &str, hour: &str) -> (String, Option<u64>) {
        let plan = self.run(name, &["plan", "restore", "--to", &format!("2026-11-21 {hour}+00")]).exits(0);
        let restore = &plan["rebuild"]["work"]["restore"];
        (restore["backup"].as_str().expect("a label").to_owned(), restore["timeline"].as_u64())
    }
}

fn at(hour: &str) -> String {
    format!("2026-11-21T{hour}:00+00:00")
}

#[test]
fn a_restore_follows_the_newest_timeline_across_failovers() {
    let site = Site::new(2, json!([[1, 50 * SEGMENT, PROMOTION, at("10:00")]]))
        .backup("early", 1, 1, 5)
        .backup("late", 12, 2, 60);
    assert_eq!(site.choice("failover", "09:59"), ("early".to_owned(), Some(2)));
    assert_eq!(site.choice("failover", "13:00"), ("late".to_owned(), None));
}

#[test]
fn a_restore_knows_what_an_earlier_one_has_left_behind() {
    // At 12:00 the cluster was restored to 05:00.
    let history = json!([[1, 20 * SEGMENT, "before 2026-11-21 05:00:00.1+00", at("12:00")]]);
    let site = Site::new(2, history).backup("early", 1, 1, 5).backup("abandoned", 8, 1, 40);
    assert_eq!(site.choice("restored", "04:00"), ("early".to_owned(), Some(2)));
    assert_eq!(site.choice("restored", "09:00"), ("abandoned".to_owned(), None));
    assert_eq!(site.choice("restored", "13:00"), ("early".to_owned(), Some(2)));
}

#[test]
fn a_restore_that_stopped_before_a_fork_rules_out_the_backups_after_it() {
    let history = json!([
        [1, 50 * SEGMENT, PROMOTION, at("10:00")],
        [2, 20 * SEGMENT, "before 2026-11-21 05:00:00+00", at("12:00")]
    ]);
    let site = Site::new(3, history).backup("early", 1, 1, 5).backup("abandoned", 8, 1, 40);
    assert_eq!(site.choice("before-fork", "13:00"), ("early".to_owned(), Some(3)));
}

#[test]
fn a_restore_shows_its_time_as_typed_and_in_utc() {
    let site = Site::new(1, json!([])).backup("only", 1, 1, 5);
    for (typed, utc) in [
        ("2026-11-21 12:00:00.000001 GMT+1", "11:00:00.000001"),
        ("2026-11-22 00:00:00.000001 Pacific/Auckland", "2026-11-21 11:00:00.000001"),
    ] {
        let plan = site.run("typed-time", &["plan", "restore", "--to", typed]).exits(0);
        assert_eq!(plan["rebuild"]["work"]["restore"]["target"]["time"], (MIDNIGHT + 11 * 3600) * 1_000_000 + 1);
        assert!(plan.lines("goal").ends_with(&format!("to {typed} ({utc} UTC)\n")), "{}", plan.lines("goal"));
    }
}

#[test]
fn an_unclear_time_is_refused_by_every_option() {
    for option in
        [&["plan", "restore", "--to"][..], &["status", "--now"], &["diagnose", "--since"], &["diagnose", "--until"]]
    {
        for (time, reason) in [("03.02.2026 12:00 UTC", "2026-03-02"), ("2026-11-21 12:00 IST", "Asia/Kolkata")] {
            let run = finish(program(option).args([time, "fixtures/status/healthy"])).exits(2);
            assert!(run.stderr.contains(reason), "{}", run.stderr);
        }
    }
}

#[test]
fn the_version_of_an_upgrade_says_whose_it_is() {
    let site = Site::new(1, json!([]));
    let plan = |version| site.run("typed-version", &["plan", "upgrade", "--to", version]);
    for (version, goal) in [
        ("18.1-1.pgdg120+1", "PostgreSQL to 18.1"),
        ("v18", "PostgreSQL to 18"),
        ("19beta1", "PostgreSQL to 19"),
        ("1:4.1.6-1.pgdg120+1", "Patroni to 4.1.6"),
    ] {
        assert!(plan(version).lines("goal").contains(goal), "{version}: {}", plan(version).lines("goal"));
    }
    assert!(plan("15").exits(1).lines("obstacle").contains("already runs PostgreSQL 15"));
    for (option, version) in [("--patroni-version", "18.1"), ("--postgres-version", "v4.1.6")] {
        let run = finish(&mut program(&["status", option, version, "fixtures/status/healthy"])).exits(2);
        assert!(run.stderr.contains(", not of "), "{}", run.stderr);
    }
}

#[test]
fn a_timeline_is_not_guessed() {
    let site = Site::new(2, json!([[1, 20 * SEGMENT, "before 2026-11-21 05:00:00+00"]])).backup("early", 1, 1, 5);
    let arguments = ["plan", "restore", "--to", "2026-11-21 09:00+00"];
    assert!(site.run("undated", &arguments).exits(3).lines("depends_on").contains("--timeline"));
    site.run("undated", &[&arguments[..], &["--timeline", "1"]].concat()).exits(0);
}

#[test]
fn a_target_outside_the_range_is_refused() {
    let site = Site::new(1, json!([])).backup("only", 1, 1, 5);
    let blockers = |target| site.run("range", &["plan", "restore", "--to", target]).exits(1).lines("blockers/message");
    assert!(blockers("2026-11-21 01:00+00").contains("2026-11-21 01:00:01+00"));
    assert!(blockers("2026-11-23 01:00+00").contains("in the future"));
    assert!(blockers("5/0").contains("ends before 5/0"));
    assert_eq!(site.run("range", &["status"])["restorable_since"], "2026-11-21T01:00:01Z");
    let naive =
        finish(&mut program(&["plan", "restore", "--to", "2026-11-21 12:00", "fixtures/status/healthy"])).exits(2);
    assert!(naive.stderr.contains("time zone is missing"), "{}", naive.stderr);
}

#[test]
fn the_old_data_stay_until_the_user_has_looked() {
    let site = Site::new(1, json!([])).backup("only", 1, 1, 5);
    let steps = |options: &[&str]| {
        let plan = site.run("order", &[&["plan", "restore", "--to", "latest"], options].concat()).exits(0);
        let step = |step: &&Value| format!("{} {}", step["verb"].as_str().unwrap(), step["subject"].as_str().unwrap());
        Vec::from_iter(plan.each("steps").iter().map(step)).join(", ")
    };
    let usual = steps(&[]);
    let middle = "stop pg3, stop pg1, lock-data pg3, lock-data pg1, promote pg2, swap-data pg2, reset-dcs , start pg2";
    assert!(usual.starts_with("check-backup pg2, archive-wal pg1, restore-backup pg2, replay pg2, check-"), "{usual}");
    assert!(usual.contains(middle) && usual.ends_with("set-aside pg1, start pg1, back-up pg2"), "{usual}");
    assert!(steps(&["--candidate", "pg1"]).contains("promote pg1, swap-data pg1"));
    assert!(steps(&["--lost", "pg1"]).contains("set-aside pg2, restore-backup pg2, replay pg2, inspect pg2"));
}

#[test]
fn a_plan_fits_one_screen_and_says_that_it_is_not_rehearsed() {
    let screen = |task: [&str; 3]| {
        let mut command = program(&["plan"]);
        command.args(task).arg("fixtures/released/1fb70d7e/capture.tar.zst").env("COLUMNS", "80");
        let text = finish(&mut command).exits(0).stdout;
        assert!(text.lines().count() <= 24, "{text}");
        text
    };
    insta::assert_snapshot!(
        screen(["restore", "--to", "2027-01-09 01:17:27+00"]) + &screen(["upgrade", "--to", "18.6"])
    );
}

#[test]
fn a_plan_that_is_no_go_has_steps_only_with_verbose() {
    let arguments = ["plan", "upgrade", "--to", "17.2", "fixtures/status/healthy"];
    assert!(!finish(&mut program(&arguments)).exits(3).stdout.contains("Stop"));
    assert!(finish(program(&arguments).arg("-v")).exits(3).stdout.contains("Stop Patroni on pg1"));
}

#[test]
fn what_no_rehearsal_shows_is_named() {
    let mut site = Site::new(1, json!([])).backup("only", 1, 1, 5);
    site.config["synchronous_mode"] = json!(true);
    site.config["synchronous_mode_strict"] = json!(true);
    let plan = site.run("strict", &["plan", "restore", "--to", "latest"]);
    assert!(plan.lines("summary").contains("commits also wait until the first replica"), "{}", plan.lines("summary"));
    let plan = site.run("locks", &["plan", "upgrade", "--to", "19"]);
    assert!(plan.lines("warnings").contains("max_locks_per_transaction"));
    assert!(!site.run("locks", &["plan", "upgrade", "--to", "18"]).lines("warnings").contains("max_locks"));
}

#[test]
fn a_backup_with_wrong_checksums_has_to_be_accepted() {
    let mut site = Site::new(1, json!([])).backup("only", 1, 1, 5);
    site.backups[0]["error"] = json!(true);
    let arguments = ["plan", "restore", "--to", "latest"];
    assert!(site.run("damaged", &arguments).exits(1).lines("blockers/help").contains("--accept PTL783"));
    let accepted = site.run("damaged", &[&arguments[..], &["--accept", "PTL783"]].concat()).exits(0);
    assert!(accepted.lines("steps/command").contains("accepts_damage=yes"));
}

#[test]
fn a_replica_method_has_to_work_with_the_new_version() {
    let mut site = Site::new(1, json!([]));
    site.config["postgresql"]["clone"] = json!({"command": "/usr/share/patroni/pg_clonecluster_patroni"});
    for (methods, is_blocked) in [(json!(["clone"]), true), (json!(["clone", "basebackup"]), false)] {
        site.config["postgresql"]["create_replica_methods"] = methods;
        let blockers = site.run("clone", &["plan", "upgrade", "--to", "18"]).lines("blockers/message");
        assert_eq!(blockers.contains("keeps using PostgreSQL 15"), is_blocked, "{blockers}");
    }
}

#[test]
fn replicas_that_come_from_a_backup_wait_for_a_new_one() {
    let mut site = Site::new(1, json!([])).backup("only", 1, 1, 5);
    site.config["postgresql"]["create_replica_methods"] = json!(["pgbackrest", "basebackup"]);
    let verbs = site.run("methods", &["plan", "restore", "--to", "latest"]).lines("steps/verb");
    assert!(verbs.find("back-up").is_some_and(|backup| Some(backup) < verbs.find("reinit")), "{verbs}");
}

#[test]
fn a_standby_cluster_is_refused() {
    let mut site = Site::new(1, json!([])).backup("only", 1, 1, 5);
    site.config["standby_cluster"] = json!({"host": "source"});
    for arguments in [["plan", "restore", "--to", "latest"], ["plan", "upgrade", "--to", "18.1"]] {
        assert!(site.run("standby", &arguments).exits(1).lines("obstacle").contains("standby cluster"));
    }
}

#[test]
fn every_planted_blocker_of_a_restore_is_named() {
    let capture = "fixtures/rebuilds/restore-blockers.tar.zst";
    let plan = answer(&mut program(&["plan", "restore", "--to", "latest", "--candidate", "pg2", capture])).exits(1);
    insta::assert_snapshot!(plan.lines("blockers/message"));
}

#[test]
fn every_planted_blocker_of_an_upgrade_is_named_for_the_versions_that_it_affects() {
    let plan = |version, mode| {
        answer(&mut program(&[
            "plan",
            "upgrade",
            "--to",
            version,
            "--mode",
            mode,
            "fixtures/rebuilds/upgrade-blockers.tar.zst",
        ]))
        .exits(1)
    };
    insta::assert_snapshot!(plan("18", "copy").lines("blockers/message"));
    let older = plan("15", "link").lines("blockers/message");
    assert!(
        ["aclitem", "adminpack", "a copy needs"].iter().all(|text| !older.contains(text)) && older.contains("regproc"),
        "{older}"
    );
}

#[test]
fn an_upgrade_without_the_catalogs_has_no_script() {
    let arguments = ["plan", "upgrade", "--to", "17.2", "fixtures/status/healthy"];
    assert!(answer(&mut program(&arguments)).exits(3).lines("depends_on").contains("initdb"));
    assert!(!finish(program(&arguments).args(["--format", "sh"])).stdout.contains("pg_upgrade"));
}

#[test]
fn saved_plans_give_their_commands_again() {
    let site = Site::new(1, json!([]));
    for file in ["fixtures/rebuilds/restore-plan.json", "fixtures/rebuilds/upgrade-plan.json"] {
        let saved: Value = serde_json::from_str(&std::fs::read_to_string(file).unwrap()).unwrap();
        let checked = site.run("saved", &["plan", "--check", file]).exits(0);
        assert_eq!(checked["rebuild"], saved["rebuild"]);
        assert_eq!(checked.each("steps").len(), saved["steps"].as_array().unwrap().len());
        let member = saved["rebuild"]["member"].as_str().unwrap();
        let data = format!("data=/srv/{member}-disk/");
        assert!(checked.lines("steps/command").contains(&data), "{checked}");
        for (step, saved) in checked.each("steps").iter().zip(saved["steps"].as_array().unwrap()) {
            let host_lines = |step: &Value| Some(step["command"].as_str()?.split_once("<<'END'")?.1.to_owned());
            assert_eq!(host_lines(step), host_lines(saved));
        }
    }
}
