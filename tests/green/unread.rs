//! Input that matters and was not understood is named, and the exit code is 3.

use serde_json::json;

use crate::cli::{file, finish, folder, program};
use crate::green::{Cluster, run};

const TABLE: &str = "\
$ patronictl show-config
ttl: 30
loop_wait: 10
$ patronictl list
+ Cluster: demo (7) ---+---------+-----------+----+-----------+------------------+
| Member | Host        | Role    | State     | TL | Lag in MB | Tags             |
+--------+-------------+---------+-----------+----+-----------+------------------+
| pg1    | 10.0.0.1    | Leader  | running   |  1 |           |                  |
+--------+-------------+---------+-----------+----+-----------+------------------+
| pg2    | 10.0.0.2    | Replica | streaming |  1 |         0 |                  |
+--------+-------------+---------+-----------+----+-----------+------------------+
| pg3    | 10.0.0.3    | Replica | streaming |  1 |         0 | nofailover: true |
+--------+-------------+---------+-----------+----+-----------+------------------+
";

fn on_text(name: &str, text: &str, command: &str) -> crate::cli::Run {
    let top = folder(&format!("green-{name}"));
    file(&top, "ticket.txt", text);
    run(&top, command)
}

#[test]
fn an_error_that_nothing_explains() {
    let log = "2026-01-02 03:04:05.678 UTC [41] LOG:  checkpoint starting: time\n\
               2026-01-02 03:04:06.678 UTC [41] PANIC:  could not fsync file \"base/5/1259\": Input/output error\n";
    on_text("panic", log, "diagnose").exits(3).says("ticket.txt").never_says("No incident found");
}

#[test]
fn an_error_of_psql_beside_a_healthy_table() {
    let ticket = format!(
        "{TABLE}$ psql -c 'insert into t values (1)'\nERROR:  cannot execute INSERT in a read-only transaction\n"
    );
    on_text("psql", &ticket, "check").exits(3).says("line 15 shows trouble in PostgreSQL");
}

#[test]
fn a_log_of_damaged_data_beside_a_healthy_dump() {
    let cluster = Cluster::new("corrupt", json!({"ttl": 30}));
    let line = |message: &str| format!("2026-01-02 03:04:06.678 UTC [41] {message}\n");
    file(&cluster.folder, "postgresql.log", line("LOG:  checkpoint starting: time"));
    cluster.run("predict switchover").exits(0);
    for message in [
        "WARNING:  page verification failed, calculated checksum 1 but expected 2",
        "WARNING:  canceling wait for synchronous replication due to user request",
    ] {
        file(&cluster.folder, "postgresql.log", line(message));
        cluster.run("predict switchover").exits(3).says("postgresql.log: line 1");
        cluster.run("diagnose").exits(3).says("postgresql.log");
    }
}

#[test]
fn two_nodes_that_lead_at_once() {
    let top = folder("green-two-leaders");
    let log = |name: &str, minutes: std::ops::Range<u32>| {
        let line = |minute| {
            format!("2026-01-02 03:{minute:02}:05,678 INFO: no action. I am ({name}), the leader with the lock\n")
        };
        file(&top, &format!("{name}.log"), minutes.map(line).collect::<String>());
    };
    log("pg1", 0..5);
    log("pg2", 5..9);
    run(&top, "diagnose").never_says("split-brain");
    log("pg2", 2..9);
    assert_ne!(run(&top, "diagnose").says("pg1 and pg2 both hold the leader key").code, 0);
}

#[test]
fn settings_in_a_language_that_is_not_evaluated() {
    let top = folder("green-repository");
    file(&top, "flake.nix", "{ services.nginx.enable = true; }\n");
    run(&top, "check").exits(0);
    file(&top, "db.nix", "{ services.patroni.settings.bootstrap.dcs.synchronous_mode = \"quorom\"; }\n");
    run(&top, "check").exits(3).says("db.nix");
    for format in ["json", "jsonl", "markdown", "html", "sarif", "github", "gitlab", "junit", "checkstyle", "nagios"] {
        run(&top, &format!("check --format {format}")).exits(3).says("db.nix");
    }
    run(&top, "check --format prometheus").exits(3).says("command=\"check\"} 3");
    file(&top, "patrolint.yml", "exclude: [db.nix]\n");
    run(&top, "check").exits(0);
}

#[test]
fn a_damaged_table_gives_no_firm_verdict() {
    on_text("table", TABLE, "predict crash").exits(0).says("nofailover");
    let narrow: Vec<&str> = TABLE.lines().map(|line| &line[..line.len().min(66)]).collect();
    let short: Vec<&str> = TABLE.lines().take(10).collect();
    let garbled = TABLE.replace("| pg3    | 10.0.0.3 ", "[…]\n| pg3    | 10.0.0.3 ");
    for text in [narrow.join("\n"), short.join("\n"), garbled] {
        for question in ["predict crash", "quorum", "check", "plan reboot pg2"] {
            on_text("table", &text, question).exits(3).says("Not understood");
        }
    }
}

#[test]
fn dashes_and_cells_of_several_lines_lose_nothing() {
    on_text("dashes", &TABLE.replace("--", "–"), "show cluster").exits(0).says("pg2 replica").says("pg3 replica");
    let tsv = "Cluster\tMember\tHost\tRole\tState\tTL\tLag in MB\tTags\n\
               demo\tpg1\t10.0.0.1\tLeader\trunning\t1\t\t\n\
               demo\tpg2\t10.0.0.2\tReplica\tstreaming\t1\t0\tclonefrom: true\nnofailover: true\n\
               demo\tpg3\t10.0.0.3\tReplica\tstreaming\t1\t0\t\n";
    on_text("dashes", tsv, "show cluster").says("nofailover").says("pg3 replica");
}

#[test]
fn a_later_partial_table_does_not_replace_a_whole_one() {
    let later: Vec<&str> = TABLE.lines().skip(3).take(5).collect();
    on_text("later", &format!("{TABLE}{}\n", later.join("\n")), "show cluster")
        .says("pg3 replica")
        .says("Not understood");
}

#[test]
fn a_limit_that_hides_something_is_named() {
    let manifest = format!(
        "kind: ConfigMap\napiVersion: v1\ndata:\n  patroni.yml: |\n    scope: demo\n{}",
        "# padding\n".repeat(500_000)
    );
    let top = folder("green-limits");
    file(&top, "all.yaml", manifest);
    file(&top, "pg_hba.conf", "local all all peer\n");
    run(&top, "check").exits(3).says("all.yaml");

    let healthy = "2026-01-02 03:04:05,678 INFO: no action. I am (pg1), the leader with the lock\n";
    on_text("long-log", &healthy.repeat(60_000), "show cluster").exits(3).says("only its last 4 MiB");
    on_text("long-line", &format!("{healthy}{}\n{healthy}", "x".repeat(2 << 20)), "diagnose").exits(3).says("too long");
    let fragments = "$ curl pg2:8008/patroni\n{\"state\": \"running\", …\n".repeat(40);
    on_text("brackets", &format!("{TABLE}{fragments}{}", healthy.repeat(200)), "check")
        .exits(3)
        .says("unclosed brackets");

    let mut cluster = Cluster::new("crowd", json!({"ttl": 30}));
    for number in 4..=21 {
        let member = cluster.member("pg2").to_string().replace("10.0.0.2", &format!("10.0.0.{number}"));
        *cluster.member(&format!("pg{number}")) = member.into();
    }
    cluster.run("quorum").exits(3).says("losses were not tried");
}

#[test]
fn a_failed_run_replaces_the_metrics_and_commands_share_a_directory() {
    let cluster = Cluster::new("metrics", json!({"ttl": 30}));
    let commands = ["check", "quorum", "predict crash", "predict switchover", "predict switchover --candidate pg2"];
    let output = folder("green-metrics-output").join("run.prom");
    let series = |output: &std::path::Path| {
        let text = std::fs::read_to_string(output).expect("it is written");
        text.lines().filter(|line| !line.starts_with('#')).map(str::to_owned).collect::<Vec<_>>()
    };
    let mut names = Vec::new();
    for command in commands {
        let command = format!("{command} --scope demo --format prometheus -o {}", output.display());
        cluster.run(&command).exits(0);
        let good = series(&output);
        names.extend(good.iter().map(|line| line.rsplit_once(' ').expect("a value").0.to_owned()));

        let arguments: Vec<&str> = command.split(' ').chain(["./missing.json"]).collect();
        finish(&mut program(&arguments)).exits(2);
        let [state, timestamp] = series(&output).try_into().expect("two series");
        assert_eq!(state, format!("{} 3", good[0].rsplit_once(' ').expect("a value").0));
        assert!(timestamp.starts_with("patrolint_timestamp_seconds{"), "{timestamp}");
    }
    let count = names.len();
    names.sort();
    names.dedup();
    assert_eq!(names.len(), count, "two runs write the same series");
}
