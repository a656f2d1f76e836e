//! The program as users meet it: help, exit codes, formats, bad inputs, secrets.

use crate::support::program::{Run, file, finish, folder, program};
use crate::support::schema;
use std::io::{Read, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;

fn patrolint(arguments: &[&str]) -> Run {
    finish(&mut program(arguments))
}

fn patrolint_with_stdin(arguments: &[&str], input: &[u8]) -> Run {
    let mut child = program(arguments).stdin(Stdio::piped()).spawn().expect("the program starts");
    child.stdin.take().expect("stdin is piped").write_all(input).expect("the program reads its input");
    let output = child.wait_with_output().expect("the program ends");
    let text = |bytes| String::from_utf8(bytes).expect("the output is UTF-8");
    let code = output.status.code().expect("the program ends by itself");
    Run { code, stdout: text(output.stdout), stderr: text(output.stderr) }
}

/// The recorded clusters.
fn captures() -> Vec<String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/captured");
    let folders =
        std::fs::read_dir(root).expect("there are captures").map(|entry| entry.expect("a folder").file_name());
    let mut names: Vec<_> =
        folders.map(|name| format!("fixtures/captured/{}", name.to_str().expect("an ASCII name"))).collect();
    names.sort();
    names
}

/// The names of the commands that the help of a command lists.
fn commands(of: &[&str]) -> Vec<String> {
    let help = patrolint(&[of, &["--help"]].concat()).exits(0).stdout;
    let Some(list) = help.split("Commands:\n").nth(1) else { return Vec::new() };
    let lines = list.lines().take_while(|line| line.starts_with("  "));
    let names = lines.filter(|line| !line.starts_with("   ")).filter_map(|line| line.split_whitespace().next());
    names.filter(|name| *name != "help").map(str::to_owned).collect()
}

/// A recorded cluster in which nothing is wrong.
const HEALTHY: &str = "fixtures/captured/quorum-415-3n-nc1";

/// A configuration that no rule has anything against.
const GOOD: &str = "\
scope: demo
namespace: /service/
name: pg1
restapi:
  listen: 0.0.0.0:8008
  connect_address: 192.0.2.1:8008
  authentication: {username: patroni, password: correct horse}
etcd3:
  hosts: [192.0.2.11:2379, 192.0.2.12:2379, 192.0.2.13:2379]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: 192.0.2.1:5432
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
  data_dir: /var/lib/postgresql/15/main
";

/// The same with a line that YAML refuses.
fn broken_yaml() -> String {
    format!("{GOOD}  bin_dir: [/usr/lib\n")
}

#[test]
fn help_is_as_reviewed() {
    fn check(command: &[&str]) {
        let name = [&["help"], command].concat().join("-");
        insta::assert_snapshot!(name, patrolint(&[command, &["--help"]].concat()).exits(0).stdout);
        for subcommand in commands(command) {
            check(&[command, &[subcommand.as_str()]].concat());
        }
    }
    check(&[]);
}

#[test]
fn version_is_that_of_the_package() {
    let version = patrolint(&["--version"]).exits(0).stdout;
    assert!(version.starts_with(&format!("patrolint {}\nPatroni 2.0.0 to ", env!("CARGO_PKG_VERSION"))), "{version}");
    assert_eq!(version.contains("+zookeeper"), cfg!(feature = "zookeeper"));
}

#[test]
fn wrong_usage_is_an_error() {
    let check = |arguments: &[&str], expected: &str| {
        let run = patrolint(arguments).exits(2);
        assert!(run.stderr.contains(expected), "{arguments:?}: {}", run.stderr);
        assert_eq!(run.stdout, "", "{arguments:?}");
    };
    check(&[], "Usage: patrolint");
    check(&["no-such-command"], "no-such-command");
    check(&["check"], "error: no input was given\nhelp: ");
    check(&["check", "--format", "xml", "x"], "possible values: text, json");
    check(
        &["check", "--patroni-version", "new", "x"],
        "'new' for '--patroni-version <VERSION>': this is not a Patroni",
    );
    check(&["check", "-q", "-v", "x"], "cannot be used with");
    check(&["check", "no-such-file.yml"], "error: cannot read no-such-file.yml: ");
    check(&["check", "-", "-"], "standard input");
}

#[test]
fn options_and_values_are_taken_as_patronictl_and_people_write_them() {
    let same = |one: &[&str], other: &[&str]| {
        let (one, other) = (patrolint(one), patrolint(other));
        assert_eq!((one.code, one.output()), (other.code, other.output()));
        assert!(!one.stdout.is_empty());
    };
    let usual = ["predict", "switchover", "--leader", "pg1", "--candidate", "pg2", HEALTHY];
    for leader in ["--master", "--primary"] {
        same(&["predict", "switchover", "--force", leader, "pg1", "--candidate", "pg2", HEALTHY], &usual);
    }
    let at = "2030-01-01T00:00:00Z";
    same(
        &["predict", "switchover", "--scheduled", at, "--format", "JSON", HEALTHY],
        &["predict", "switchover", "--at", at, "--format", "json", HEALTHY],
    );
    same(
        &["check", "--fail-on", "Note", "--color", "ALWAYS", HEALTHY],
        &["check", "--fail-on", "note", "--color", "always", HEALTHY],
    );
    same(
        &["predict", "crash", "--patroni-version", "ALL", HEALTHY],
        &["predict", "crash", "--patroni-version", "all", HEALTHY],
    );
    same(&["help", "check"], &["check", "--help"]);
}

#[test]
fn an_argument_at_the_wrong_place_is_shown_its_place() {
    let hint = |arguments: &[&str], expected: &str| {
        let run = patrolint(arguments).exits(2);
        assert!(run.stderr.contains(expected), "{arguments:?}: {}", run.stderr);
        assert_eq!(
            (run.stdout.as_str(), run.stderr.contains("a similar")),
            ("", false),
            "{arguments:?}: {}",
            run.stderr
        );
    };
    hint(&["switchover", HEALTHY], "tip: use 'patrolint predict switchover' or 'patrolint plan switchover'\n");
    hint(
        &["predict", HEALTHY],
        "tip: use one of switchover, failover, crash, shutdown, restart, partition, dcs-outage\n",
    );
    hint(&["list"], "tip: use 'patrolint status'\n");
    hint(&["zzz"], "tip: use one of status, init, check, predict, ");
    hint(
        &["check", "--candidate", "pg2", HEALTHY],
        "tip: --candidate is an option of 'patrolint predict switchover', 'patrolint predict failover', 'patrolint plan switchover' and 'patrolint plan restore'\n",
    );
    hint(
        &["quorum", "--fail-on", "error", HEALTHY],
        "tip: --fail-on is an option of 'patrolint check' and 'patrolint diff'\n",
    );
    let missing = |name: &str| format!("error: cannot read {name}: No such file or directory");
    hint(&["quorum", "pg2", HEALTHY], &missing("pg2"));
    hint(
        &["quorum", "pg2", HEALTHY],
        "help: pg2 is a member of cluster demo, but a file or directory is expected here\n",
    );
    hint(
        &["predict", "switchover", "demo", "--candidate", "pg2", HEALTHY],
        "help: demo is a cluster in the input; select it with --scope demo\n",
    );
    hint(
        &["show", "config", "--node", "pg7", HEALTHY],
        "error: no configuration of node pg7 in the input\nhelp: it contains pg1, pg2, pg3\n",
    );
    hint(&["show", "config", "--key", "ttll", HEALTHY], "error: there is no setting ttll\nhelp: did you mean ttl?\n");
    #[cfg(feature = "online")]
    {
        let run = finish(program(&["capture", "-o", "x"]).env("PATRONICTL_CONFIG_FILE", "nowhere.yml")).exits(2);
        assert!(run.stderr.contains("error: cannot read nowhere.yml"), "{}", run.stderr);
    }

    // Patroni refuses an unknown candidate, and says so of one that may not be promoted in the same words.
    let run = patrolint(&["predict", "switchover", "--candidate", "PG2", HEALTHY]).exits(1);
    assert_eq!(run.stderr, "warning: no member PG2 in the input\nhelp: it contains pg2, pg1, pg3\n");
}

#[test]
fn the_time_of_the_question_counts_in_every_command() {
    let scheduled = "fixtures/captured/scheduled-switchover-415";
    let found = |now: &str| {
        let run = patrolint(&["check", "--format", "json", "--now", now, scheduled]);
        let report: Value = serde_json::from_str(&run.stdout).unwrap_or_else(|error| panic!("{error}: {}", run.stderr));
        report["findings"].to_string()
    };
    assert_ne!(found("2020-01-01T00:00:00Z"), found("2060-01-01T00:00:00Z"));
    for command in [&["check"][..], &["quorum"], &["predict", "crash"], &["diff", "--set", "ttl=20"]] {
        let run = patrolint(&[command, &["--now", "tomorrow", HEALTHY]].concat()).exits(2);
        assert!(run.stderr.contains("'tomorrow' for '--now <TIME>': expected a time such as"), "{}", run.stderr);
    }
}

#[test]
fn exit_code_tells_what_was_found() {
    let folder = folder("exit-codes");
    let good = file(&folder, "good.yml", GOOD);
    let bad = file(&folder, "bad.yml", broken_yaml());
    patrolint(&["check", &good]).exits(0);
    patrolint(&["check", "--fail-on", "note", "--ignore", "PTL716", &good]).exits(0);
    patrolint(&["check", "--fail-on", "note", &good]).exits(1);
    patrolint(&["check", &bad]).exits(1);
    patrolint(&["check", "--fail-on", "never", &bad]).exits(0);
    patrolint(&["check", "--format", "json", &bad]).exits(1);
    patrolint(&["check", &good, &bad]).exits(1);
}

/// The keys of a cluster of Patroni 2.1.1 with three members; `tags` and `in_sync` are those of the second one.
fn keys_of_211(scope: &str, synchronous_mode: bool, tags: &Value, nofailover_elsewhere: bool) -> Vec<(String, String)> {
    let member = |host: u8, role: &str, tags: Value| {
        serde_json::json!({
            "conn_url": format!("postgres://10.0.0.{host}:5432/postgres"), "api_url": format!("http://10.0.0.{host}:8008/patroni"),
            "state": "running", "role": role, "version": "2.1.1", "xlog_location": 9, "timeline": 1, "tags": tags,
        })
        .to_string()
    };
    let keys = [
        ("config", serde_json::json!({ "synchronous_mode": synchronous_mode }).to_string()),
        ("initialize", "7656".to_owned()),
        ("leader", "pg1".to_owned()),
        ("members/pg1", member(1, "master", serde_json::json!({}))),
        ("members/pg2", member(2, "replica", tags.clone())),
        ("members/pg3", member(3, "replica", serde_json::json!({ "nofailover": nofailover_elsewhere }))),
        ("sync", serde_json::json!({ "leader": "pg1", "sync_standby": "pg2" }).to_string()),
        ("status", r#"{"optime":9}"#.to_owned()),
    ];
    keys.into_iter().map(|(key, value)| (format!("/service/{scope}/{key}"), value)).collect()
}

#[test]
fn findings_are_ordered_by_harm_and_cause_and_bugs_that_merely_apply_are_one_summary() {
    let nofailover = serde_json::json!({ "nofailover": true });
    // Nobody can take over in either cluster, but the bug is a reason in the first one alone.
    let keys = keys_of_211("demo", true, &nofailover, false);
    let keys: serde_json::Map<String, Value> = keys
        .into_iter()
        .chain(keys_of_211("other", false, &nofailover, true))
        .map(|(key, value)| (key, Value::String(value)))
        .collect();
    let dump = file(&folder("order"), "dump.json", Value::Object(keys).to_string());
    let run = patrolint(&["check", "--format", "json", &dump]).exits(1);
    let report: Value = serde_json::from_str(&run.stdout).expect("JSON");
    let findings = report["findings"].as_array().expect("a list");
    let names = ["error", "warning", "note"];
    let rank = |finding: &Value| names.iter().position(|name| finding["severity"] == *name).expect("a severity");
    assert!(findings.is_sorted_by_key(rank));
    let code_and_cause = |finding: &Value| (finding["code"].clone(), finding["caused_by"].clone());
    let found: Vec<_> = findings.iter().map(code_and_cause).collect();
    let bug = found.iter().position(|(code, _)| code == "PTL811").expect("the bug");
    assert_eq!(found[bug + 1], (Value::from("PTL405"), Value::from("PTL811")), "{found:?}");
    assert_eq!(found.iter().filter(|(_, cause)| cause == "PTL811").filter(|(code, _)| code == "PTL405").count(), 1);
    let latent: Vec<&Value> = findings.iter().filter(|finding| finding["latent_in"] == "2.1.1").collect();
    assert_eq!(latent.last().map(|last| &last["code"]), findings.last().map(|last| &last["code"]));

    let text = patrolint(&["check", "--color", "never", &dump]).exits(1).stdout;
    let codes: Vec<&str> = latent.iter().filter_map(|finding| finding["code"].as_str()).collect();
    let codes: std::collections::BTreeSet<&str> = codes.into_iter().collect();
    assert!(1 < codes.len());
    let summary = " known bugs of Patroni 2.1.1 could affect this cluster\n  Can cause data loss or split-brain:\n";
    assert!(text.contains(summary) && text.contains("  Can prevent a failover:\n"), "{text}");
    assert!(text.contains("PTB110  /sync may name a standby that is asynchronous\n"), "{text}");
    assert!(text.contains("PTL810") && !text.contains("PTB021"), "{text}");
    assert_eq!(text.matches("the nearest version that has all the fixes").count(), 1, "{text}");
    let bug = latent.iter().find(|finding| finding["code"] == "PTB021").expect("a bug with fixes on two branches");
    assert_eq!(bug["help"], "upgrade Patroni to 3.3.7");
    let text = patrolint(&["check", "--color", "never", "-v", &dump]).exits(1).stdout;
    assert!(codes.iter().all(|code| text.contains(code)), "{text}");
}

#[test]
fn standard_input_is_read() {
    let run = patrolint_with_stdin(&["check", "-"], broken_yaml().as_bytes()).exits(1);
    assert!(run.stdout.contains("╭─[-:"), "{}", run.stdout);
    patrolint_with_stdin(&["check", "-"], GOOD.as_bytes()).exits(0);
}

#[test]
fn colors_are_used_when_asked_for() {
    let file = file(&folder("colors"), "patroni.yml", broken_yaml());
    let is_colored = |command: &mut Command| {
        let run = finish(command).exits(1);
        assert!(!run.stderr.contains('\u{1b}'));
        run.stdout.contains('\u{1b}')
    };
    let check = |when: &[&str]| program(&[&["check", &file], when].concat());
    assert!(!is_colored(&mut check(&[])));
    assert!(!is_colored(&mut check(&["--color", "auto"])));
    assert!(!is_colored(&mut check(&["--color", "never"])));
    assert!(is_colored(&mut check(&["--color", "always"])));
    assert!(is_colored(check(&["--color", "always"]).env("NO_COLOR", "1")));
    assert!(!is_colored(check(&[]).env("NO_COLOR", "1")));
    assert!(!is_colored(&mut check(&["--color", "always", "--format", "json"])));
}

#[test]
fn json_follows_its_schema() {
    for capture in captures() {
        let run = patrolint(&["check", "--format", "json", "--fail-on", "never", &capture]);
        assert_eq!(run.stderr, "", "{capture}");
        let document: Value = serde_json::from_str(&run.stdout).unwrap_or_else(|error| panic!("{capture}: {error}"));
        schema::assert_valid("check.schema.json", &document);
        let count = |name: &str| document["summary"][name].as_u64().expect("a number") as usize;
        let findings = document["findings"].as_array().expect("a list");
        assert_eq!(findings.len(), count("errors") + count("warnings") + count("notes"), "{capture}");
        assert_eq!(document["unknown"].as_array().expect("a list").len(), count("unknown"), "{capture}");
    }
    let rules = serde_json::from_str(&patrolint(&["rules", "--format", "json"]).exits(0).stdout).expect("JSON");
    schema::assert_valid("rules.schema.json", &rules);
}

/// The format that an output is in.
fn format_of(output: &str) -> &'static str {
    match output.lines().next().unwrap_or_default() {
        "{" => "json",
        line if line.starts_with("PATROLINT ") => "nagios",
        line if line.starts_with("# HELP patrolint_") => "prometheus",
        line if line.starts_with("# ") => "yaml",
        _ => "text",
    }
}

#[test]
fn a_format_is_written_or_refused() {
    let monitored = ["text", "json", "nagios", "prometheus"];
    for (command, formats) in [
        (&["check", HEALTHY][..], &monitored[..]),
        (&["predict", "crash", HEALTHY], &monitored),
        (&["quorum", HEALTHY], &monitored),
        (&["diff", HEALTHY, "--set", "ttl=20"], &["text", "json"]),
        (&["diagnose", HEALTHY], &["text", "json"]),
        // For people it is YAML, too.
        (&["show", "config", HEALTHY], &["json", "yaml"]),
        (&["rules"], &["text", "json"]),
    ] {
        for format in ["text", "json", "yaml", "nagios", "prometheus"] {
            let run = patrolint(&[command, &["--format", &format.to_uppercase()]].concat());
            let expected = if command[0] == "show" && format == "text" { "yaml" } else { format };
            if formats.contains(&expected) {
                assert_eq!((format_of(&run.stdout), run.stderr.as_str()), (expected, ""), "{command:?} {format}");
            } else {
                // For Nagios a wrong command line is UNKNOWN.
                let refusal = if format == "nagios" { (3, false) } else { (2, true) };
                assert_eq!((run.code, run.stdout.is_empty()), refusal, "{command:?} {format}");
                assert!(run.stderr.contains("possible values: text, json"), "{command:?} {format}: {}", run.stderr);
            }
        }
    }
    let all = ["predict", "crash", "--patroni-version", "all", HEALTHY, "--format"];
    let refused = |format: &str| {
        let run = patrolint(&[&all[..], &[format]].concat());
        let message = format!("error: a prediction for every version cannot be written as {format}\n");
        assert!(run.stderr.starts_with(&message) && run.stderr.contains("\nhelp: "), "{}", run.stderr);
        (run.code, run.stdout.is_empty())
    };
    // A monitoring system is told of the failure, too.
    assert_eq!((refused("nagios"), refused("prometheus")), ((3, false), (2, false)));
}

#[test]
fn quiet_prints_the_answer_alone_in_every_command() {
    for command in [
        &["predict", "switchover", "--candidate", "pg2", HEALTHY][..],
        &["quorum", HEALTHY],
        &["diff", HEALTHY, "--set", "synchronous_node_count=2"],
    ] {
        let usual = patrolint(command).stdout;
        let quiet = patrolint(&[command, &["--quiet"]].concat()).stdout;
        let (answer, coverage) = quiet.split_once("  Checked: ").expect("the coverage follows the answer");
        assert_eq!(answer.lines().next(), usual.lines().next());
        assert!(answer.lines().all(|line| usual.contains(line)) && usual.ends_with(coverage), "{quiet}");
        assert!(answer.lines().count() < 5 && 5 < usual.lines().count(), "{quiet}");
    }
}

#[test]
fn same_input_gives_same_output() {
    for capture in captures() {
        for arguments in [&["check", "--verbose"][..], &["check", "--format", "json"]] {
            let run = || patrolint(&[arguments, &[&capture]].concat()).output();
            assert_eq!(run(), run(), "{capture}");
        }
    }
}

#[test]
fn report_goes_into_a_file() {
    let folder = folder("output");
    let config = file(&folder, "patroni.yml", broken_yaml());
    let report = folder.join("report.txt").to_str().expect("UTF-8").to_owned();
    let run = patrolint(&["check", "-o", &report, &config]).exits(1);
    assert_eq!(run.output(), "");
    let on_screen = patrolint(&["check", &config]).exits(1).stdout;
    let saved = std::fs::read_to_string(&report).expect("the report");
    let (above_mark, checksum) = saved.split_once("Written by patrolint. Checksum: ").expect("it has the mark");
    assert_eq!((above_mark, checksum.lines().count()), (on_screen.as_str(), 1));

    let nowhere = folder.join("no/such/folder").to_str().expect("UTF-8").to_owned();
    let run = patrolint(&["check", "-o", &nowhere, &config]).exits(2);
    assert!(run.stderr.starts_with(&format!("error: cannot write {nowhere}: ")), "{}", run.stderr);
}

#[test]
fn quiet_and_verbose_frame_the_findings() {
    let file = file(&folder("detail"), "patroni.yml", broken_yaml());
    let usual = patrolint(&["check", &file]).exits(1).stdout;
    let quiet = patrolint(&["check", "-q", &file]).exits(1).stdout;
    let verbose = patrolint(&["check", "-v", &file]).exits(1).stdout;
    let (quiet, _) = quiet.split_once("Not checked: ").expect("the coverage follows the findings");
    assert!(quiet.starts_with("error[") && usual.contains(quiet) && quiet.len() < usual.len());
    assert!(verbose.contains(quiet) && usual.len() < verbose.len());
    assert!(!quiet.contains("Ran ") && usual.contains("Ran ") && verbose.contains("Read:"));
}

#[test]
fn reader_that_goes_away_is_no_error() {
    let mut child = program(&["check", "-"]).stdin(Stdio::piped()).spawn().expect("the program starts");
    drop(child.stdout.take());
    child.stdin.take().expect("piped").write_all(broken_yaml().as_bytes()).expect("the program reads its input");
    let mut stderr = String::new();
    child.stderr.take().expect("piped").read_to_string(&mut stderr).expect("UTF-8");
    assert_eq!((child.wait().expect("it ends").code(), stderr.as_str()), (Some(1), ""));
}

#[test]
fn explains_every_rule_that_it_lists() {
    let list = patrolint(&["rules"]).exits(0).stdout;
    assert!(!list.is_empty());
    for line in list.lines() {
        let mut words = line.split_whitespace();
        let (code, slug) = (words.next().expect("a code"), words.next().expect("a slug"));
        let by_code = patrolint(&["explain", code]).exits(0);
        let by_slug = patrolint(&["explain", &slug.to_uppercase()]).exits(0);
        assert!(by_code.stdout.starts_with(&format!("{code} {slug} (")), "{code}: {}", by_code.stdout);
        assert_eq!(by_code.stdout, by_slug.stdout, "{code}");
        let colored = patrolint(&["explain", "--color", "always", code]).exits(0).stdout;
        assert!(colored.starts_with("\u{1b}[1m"), "{code}: {colored}");
    }
}

#[test]
fn a_page_of_ones_own_is_tested_without_a_build() {
    let name = "ACME001-ttl-too-short";
    let page = patrolint(&["rules", "new", name]).exits(0).stdout;
    let tested = |page: &str| {
        let folder = crate::support::folder::folder("cli", "own-pages", &[(&format!("{name}.md"), page)]);
        patrolint(&["rules", "test", &folder.to_string_lossy()])
    };
    assert_eq!(tested(&page).exits(0).stdout, "1 rule: every example holds\n");

    let line = page.lines().position(|line| line == "## Good").expect("it has one") + 1;
    let run = tested(&page.replace("{\"ttl\": 60}", "{\"ttl\": 36}")).exits(1);
    assert!(run.stdout.contains(&format!("{name}.md:{line}: ACME001: the rule fires: ttl is 36 s")), "{}", run.stdout);

    let run = patrolint(&["rules", "new", "whatever"]).exits(2);
    assert!(run.stderr.contains("for example ACME001-ttl-too-short"), "{}", run.stderr);
    let run = patrolint(&["rules", "--bugs", "4.0.5"]).exits(0);
    assert!(run.stdout.contains("PTL801") && !run.stdout.contains("PTL802"), "{}", run.stdout);
}

#[test]
fn a_message_of_patroni_is_explained() {
    let run =
        patrolint(&["explain", "WARNING: switchover: no healthy members found, switchover is not possible"]).exits(0);
    assert!(run.stdout.contains("The leader refuses") && run.stdout.contains("PTL801"), "{}", run.stdout);
    let codes = patrolint(&["rules"]).exits(0).stdout;
    for code in run.stdout.split(|letter: char| !letter.is_alphanumeric()).filter(|word| word.starts_with("PTL")) {
        assert!(codes.contains(code), "{code}");
    }
    let run = patrolint(&["explain", "what a nice day"]).exits(2);
    assert!(run.stderr.contains("not a known term, or a known message of Patroni"), "{}", run.stderr);
    let run = patrolint(&["explain", "FATAL:  password authentication failed for user \"alice\""]).exits(0);
    assert!(run.stdout.contains("postgres.password_failed"), "{}", run.stdout);
    let quoting =
        "FATAL:  could not connect to the primary server: FATAL:  password authentication failed for user \"alice\"";
    let run = patrolint(&["explain", quoting]).exits(0);
    assert!(run.stdout.contains("postgres.password_failed") && !run.stdout.contains("alice"), "{}", run.stdout);
}

#[test]
fn a_log_is_explained_line_by_line_without_its_secrets() {
    let healthy = "2026-11-23 02:59:11,597 INFO: no action. I am (pg1), the leader with the lock";
    let log = format!("{healthy}\n{healthy}\nERROR: host=h password=hunter2\n");
    let run = patrolint_with_stdin(&["explain", "-"], log.as_bytes()).exits(0);
    assert_eq!(run.stdout.matches("Nothing is wrong").count(), 1, "{}", run.stdout);
    assert_eq!(run.stdout.matches(healthy).count(), 2, "{}", run.stdout);
    assert!(!run.stdout.contains("hunter2"), "{}", run.stdout);
}

#[test]
fn unknown_rule_brings_suggestions() {
    let list = patrolint(&["rules"]).exits(0).stdout;
    let slug = list.split_whitespace().nth(1).expect("a slug");
    let run = patrolint(&["explain", &slug[..slug.len() - 1]]).exits(2);
    assert!(run.stderr.starts_with("error: there is no rule, ") && run.stderr.contains(slug), "{}", run.stderr);
    let run = patrolint(&["explain", "%%%"]).exits(2);
    assert_eq!(
        run.output(),
        "error: there is no rule, configuration key or term %%%\nhelp: `patrolint rules WORD` searches the rules\n      \
         `patrolint explain glossary` lists the terms\n"
    );
}

#[test]
fn rules_of_a_folder_are_added() {
    let folder = folder("own-rules");
    let page = "---\ncode: OWN001\nslug: name-too-plain\nseverity: warning\nconfidence: high\nneeds: [configurations]\n\
        each: configurations\nwhen: configuration.name == 'pg1'\nat: configuration.name\nmessage: a plain name\n---\n\
        # A plain name\n\nIt is plain.\n";
    file(&folder, "pages/own/OWN001-name-too-plain.md", page);
    let pages = folder.join("pages").to_str().expect("UTF-8").to_owned();
    let config = file(&folder, "patroni.yml", GOOD);
    let run = patrolint(&["check", "--rules", &pages, "--fail-on", "warning", &config]).exits(1);
    assert!(run.stdout.contains("warning[OWN001] name-too-plain: a plain name"), "{}", run.stdout);
    let list = patrolint(&["rules", "--rules", &pages]).exits(0).stdout;
    assert!(list.contains("OWN001") && list.lines().count() == 1 + patrolint(&["rules"]).stdout.lines().count());
    assert_eq!(
        patrolint(&["explain", "--rules", &pages, "OWN001"]).exits(0).stdout,
        "OWN001 name-too-plain (warning)\n\n# A plain name\n\nIt is plain.\n"
    );

    file(&folder, "pages/own/OWN001-name-too-plain.md", page.replace("high", "total"));
    let run = patrolint(&["check", "--rules", &pages, &config]).exits(2);
    assert!(run.stderr.starts_with("error: ") && run.stderr.contains("OWN001-name-too-plain.md:"), "{}", run.stderr);
    let run = patrolint(&["check", "--rules", "schemas", &config]).exits(2);
    assert_eq!(run.output(), "error: no rule page (*.md) in schemas\n");
}

#[test]
fn completions_are_printed_for_every_shell() {
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let script = patrolint(&["completions", shell]).exits(0).stdout;
        assert!(commands(&[]).iter().all(|command| script.contains(command.as_str())), "{shell}");
    }
    patrolint(&["completions", "cmd"]).exits(2);
}

#[test]
fn scope_selects_a_cluster() {
    let folder = folder("scope");
    let one = file(&folder, "one.yml", GOOD);
    let two = file(&folder, "two.yml", broken_yaml().replace("demo", "other"));
    let run = patrolint(&["check", "--scope", "nowhere", &one, &two]).exits(2);
    assert!(run.stderr.starts_with("error: no cluster nowhere in the input\nhelp: it contains demo"), "{}", run.stderr);
    patrolint(&["check", "--scope", "demo", "--format", "json", &one]).exits(0);
}

/// Asserts that standard output holds the reason of a failure in JSON, as standard error does in words.
#[track_caller]
fn assert_failure(run: &Run, name: &str) {
    let document: Value = serde_json::from_str(&run.stdout).unwrap_or_else(|error| panic!("{name}: {error}"));
    schema::assert_valid("failure.schema.json", &document);
    let message = document["error"]["message"].as_str().expect("a text");
    assert!(run.stderr.starts_with(&format!("error: {message}\n")), "{name}: {}", run.stderr);
    let help = document["error"]["help"].as_str();
    assert_eq!(
        help.map(|help| format!("help: {}\n", help.replace('\n', "\n      "))).unwrap_or_default(),
        run.stderr.split_once('\n').expect("a line").1
    );
}

#[test]
fn an_answer_that_the_input_does_not_allow_is_json_too() {
    let folder = folder("unjudged");
    let config = file(&folder, "patroni.yml", GOOD);
    let keys = r#"{"/service/demo/config": "{}", "/service/demo/initialize": "7656"}"#;
    let empty = file(&folder, "config.json", keys);
    assert_failure(&patrolint(&["quorum", "--format", "json", &config]).exits(3), "no cluster");
    let dump = "fixtures/captured/quorum-405-3n-nc1/dcs";
    for (arguments, code) in [
        (&["predict", "crash", "pg7", dump][..], 2),
        (&["show", "config", dump], 3),
        (&["quorum", &empty], 3),
        (&["check", "--rules", "schemas", &config], 2),
        (&["rules", "--rules", "schemas"], 2),
    ] {
        let run = patrolint(&[arguments, &["--format", "json"]].concat()).exits(code);
        assert_failure(&run, &arguments.join(" "));
    }
}

/// The start of a dump that breaks off in the middle.
const TRUNCATED: &str = "{\"header\":{\"revision\":29},\"kvs\":[{\"key\":\"L3NlcnZpY2UvZGVtby9zeW5j\",\"val";

#[test]
fn input_that_is_none_is_one_clear_error() {
    let folder = folder("bad-inputs");
    let check = |name: &str, content: &[u8]| {
        let path = file(&folder, name, content);
        let commands = [
            &["check"][..],
            &["check", "--verbose"],
            &["check", "--format", "json"],
            &["predict", "switchover"],
            &["predict", "crash", "--format", "json"],
            &["quorum", "--format", "json"],
            &["show", "config", "--format", "json"],
            &["diff", "--set", "ttl=20", "--format", "json"],
        ];
        for command in commands {
            let run = patrolint(&[command, &[&path]].concat()).exits(2);
            match command.contains(&"json") {
                true => assert_failure(&run, name),
                false => assert_eq!(run.stdout, "", "{name}"),
            }
            assert_eq!(run.stderr.matches("error: ").count(), 1, "{name}: {}", run.stderr);
            assert!(run.stderr.starts_with("error: ") && run.stderr.contains(&path), "{name}: {}", run.stderr);
            assert!(run.stderr.len() < 1000, "{name}: {}", run.stderr);
            assert!(!run.stderr.contains("panicked") && !run.stderr.contains('\u{1b}'), "{name}: {}", run.stderr);
        }
        let stdin = patrolint_with_stdin(&["check", "-"], content).exits(2);
        assert_eq!(stdin.stdout, "", "{name}");
        assert!(stdin.stderr.starts_with("error: ") && stdin.stderr.contains('-'), "{name}: {}", stdin.stderr);
    };
    let utf16: Vec<u8> = [0xff, 0xfe].into_iter().chain(GOOD.encode_utf16().flat_map(u16::to_le_bytes)).collect();
    check("empty.json", b"");
    check("blank.txt", b" \n\n");
    check("truncated.json", TRUNCATED.as_bytes());
    check("binary.db", &[0x7f, b'E', b'L', b'F', 0, 1, 2, 0xff, 0xfe, 0, 0]);
    check("gzip.json", &[0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3]);
    check("utf16.txt", &utf16);
    check("unrelated.json", b"{\"id\": 7, \"version\": \"1.3.0\"}");
    check("number.json", b"42");
    check("unrelated.txt", b"Dear operator,\n\nplease find the dump attached.\n");
    check("unrelated", b"services:\n  web:\n    image: nginx\n");
    check("escape.txt", b"\x1b[2J\x1b[31mhello");
}

#[test]
fn folder_without_input_is_an_error() {
    let folder = folder("bad-folders");
    let empty = folder.join("empty");
    std::fs::create_dir(&empty).expect("the folder can be made");
    let path = empty.to_str().expect("UTF-8");
    let run = patrolint(&["check", path]).exits(2);
    assert_eq!(run.stdout, "");
    assert!(run.stderr.starts_with("error: ") && run.stderr.contains(path), "{}", run.stderr);
}

/// A linter that fails in a repository without anything to lint is turned off.
#[test]
fn folder_of_other_files_is_no_error_and_said_to_be_unchecked() {
    let other = folder("other-files");
    file(&other, "README.txt", "nothing here\n");
    let path = other.to_str().expect("UTF-8");
    let run = patrolint(&["check", path]).exits(0);
    assert!(run.stdout.starts_with("SKIPPED  Nothing was checked. The input (1 file) "), "{}", run.stdout);
    patrolint(&["check", &format!("{path}/README.txt")]).exits(2);
    patrolint(&["quorum", path]).exits(2);
}

#[test]
fn broken_dump_beside_good_files_fails_and_the_rest_is_reported() {
    let folder = folder("broken-beside-good");
    file(&folder, "patroni.yml", GOOD);
    file(&folder, "dcs/etcdctl-get.json", TRUNCATED);
    let run = patrolint(&["check", folder.to_str().expect("UTF-8")]).exits(2);
    assert!(run.stderr.starts_with("error: ") && run.stderr.contains("etcdctl-get.json"), "{}", run.stderr);
    assert!(run.stdout.contains("1 configuration file"), "{}", run.stdout);
}

#[test]
fn a_file_that_cannot_be_used_hides_nothing_of_the_others() {
    let folder = folder("hides-nothing");
    let broken = file(&folder, "broken.json", TRUNCATED);
    let foreign = file(&folder, "compose.yml", "services: {}\n");
    let missing = folder.join("no-such-file.json");
    let missing = missing.to_str().expect("UTF-8");
    let capture = "fixtures/captured/quorum-415-3n-nc1";
    let commands = [
        &["predict", "switchover", "--candidate", "pg2"][..],
        &["predict", "crash", "--format", "json"],
        &["quorum"],
        &["show", "config"],
    ];
    for command in commands {
        let whole = patrolint(&[command, &[capture]].concat()).stdout;
        for (file, reason) in [
            (broken.as_str(), "cannot understand"),
            (&foreign, "it is a Compose file, which is not a supported form"),
            (missing, "cannot read"),
        ] {
            let run = patrolint(&[command, &[file, capture]].concat()).exits(2);
            // The verdict is qualified, and the coverage names the file.
            let details =
                whole.lines().skip(2).filter(|line| !line.contains("\"verdict\"") && !line.contains("\"is_complete\""));
            let details = details.filter(|line| !line.contains("\"gaps\"") && !line.starts_with("    \"state\""));
            details.for_each(|line| assert!(run.stdout.contains(line), "{command:?}: {line}\n{}", run.stdout));
            assert!(
                run.stdout.contains("Not understood") || run.stdout.contains("\"is_complete\": false"),
                "{}",
                run.stdout
            );
            assert!(run.stderr.contains(file) && run.stderr.contains(reason), "{}", run.stderr);
            assert_eq!(run.stderr.matches("error: ").count(), 1, "{}", run.stderr);
        }
    }
    let run = patrolint(&["check", "--format", "json", &broken, &foreign, missing, capture]).exits(2);
    let report: Value = serde_json::from_str(&run.stdout).expect("it is JSON");
    let problems = report["inputs"]["problems"].as_array().expect("a list");
    assert_eq!(problems.iter().map(|problem| &problem["file"]).collect::<Vec<_>>(), [&*broken, &foreign, missing]);
    assert!(0 < report["summary"]["checked"].as_u64().expect("a number"));
    let run = patrolint(&["diff", "--set", "ttl=20", folder.to_str().expect("UTF-8")]).exits(2);
    assert!(run.stderr.contains("broken.json") && !run.stderr.contains("compose.yml"), "{}", run.stderr);
    // A monitoring system has one word for it all.
    let run = patrolint(&["quorum", "--format", "nagios", &broken, capture]).exits(3);
    assert!(run.stdout.contains("UNKNOWN") && run.stdout.contains("broken.json"), "{}", run.stdout);
}

#[test]
fn files_that_are_no_input_are_counted_and_listed() {
    let folder = folder("other-files");
    file(&folder, "patroni/patroni.yml", GOOD);
    for (name, text) in [("compose.yml", "services: {}\n"), ("etcd.service", "[Unit]\n"), ("etcd.go", "package etcd\n")]
    {
        file(&folder, &format!("patroni/{name}"), text);
    }
    let path = folder.to_str().expect("UTF-8");
    let run = patrolint(&["check", path]).exits(0);
    assert!(run.stdout.contains("3 other files were not used; -v lists them."), "{}", run.stdout);
    assert_eq!(run.stderr, "");
    let verbose = patrolint(&["check", "-v", path]).exits(0).stdout;
    for line in
        ["it is a Compose file: ", "it is a unit of systemd: ", "it is source code: ", "configuration of node pg1"]
    {
        assert!(verbose.contains(line), "{line}: {verbose}");
    }
    assert!(!verbose.contains("were not used"));
}

/// What must not be seen anywhere.
const PLANTED: &str = "Zq7-planted-Secret";

#[test]
fn secrets_are_never_shown() {
    let folder = folder("secrets");
    let good =
        GOOD.replace("  authentication: {superuser: {username: postgres}, replication: {username: replicator}}\n", "");
    let config = format!(
        "{good}  authentication:
    superuser: {{username: postgres, password: {PLANTED}1}}
    replication:
      username: replicator
      password: '{PLANTED}2'
      pasword: {PLANTED}3
  parameters: {{primary_conninfo: 'host=pg1 password={PLANTED}4 user=replicator'}}
  ttl: 30
bootstrap:
  users:
    admin:
      password: {PLANTED}6
consul:
  token: {PLANTED}7
etcd:
  url: https://root:{PLANTED}8@192.0.2.11:2379
"
    );
    file(&folder, "good/patroni.yml", &config);
    file(&folder, "unclosed/patroni.yml", config.replace(&format!("'{PLANTED}2'"), &format!("'{PLANTED}2")));
    file(&folder, "tab/patroni.yml", config.replace("  ttl: 30", &format!("\tpassword: {PLANTED}9")));
    file(&folder, "twice/patroni.yml", format!("{config}  password: {PLANTED}a\n  password: {PLANTED}b\n"));
    let keys = serde_json::json!({
        "/service/demo/config": format!("{{\"ttl\": \"thirty\", \"postgresql\": {{\"authentication\": {{\"superuser\": {{\"password\": \"{PLANTED}c\"}}}}}}}}"),
        "/service/demo/members/pg1": format!("{{\"conn_url\": \"postgres://admin:{PLANTED}d@192.0.2.1:5432/postgres\", \"api_url\": \"http://user:{PLANTED}e@192.0.2.1:8008/patroni\", \"state\": \"running\", \"role\": \"primary\"}}"),
        "/service/demo/leader": "pg1",
        "/service/demo/initialize": "7656",
        "/service/demo/sync": format!("{{\"leader\": \"pg1\", \"password\": \"{PLANTED}f\""),
    });
    let dump = file(&folder, "dump.json", keys.to_string());
    let broken_dump = file(&folder, "broken.json", &keys.to_string()[..keys.to_string().len() - 9]);
    let inputs: Vec<Vec<String>> = ["good", "unclosed", "tab", "twice"]
        .iter()
        .map(|name| vec![folder.join(name).join("patroni.yml").to_str().expect("UTF-8").to_owned(), dump.clone()])
        .chain([vec![dump.clone()], vec![broken_dump], vec![folder.to_str().expect("UTF-8").to_owned()]])
        .collect();
    let commands: [&[&str]; 9] = [
        &["check", "--fail-on", "never"],
        &["check", "--verbose", "--color", "always"],
        &["check", "--quiet", "--fail-on", "note"],
        &["check", "--format", "json"],
        &["predict", "switchover", "--candidate", "pg2", "--verbose"],
        &["predict", "switchover", "--via", "api", "--format", "json"],
        &["predict", "crash", "--verbose"],
        &["quorum"],
        &["quorum", "--format", "json"],
    ];
    for input in &inputs {
        for command in commands {
            let arguments: Vec<&str> = command.iter().copied().chain(input.iter().map(String::as_str)).collect();
            let output = patrolint(&arguments).output();
            assert!(!output.is_empty());
            let shown =
                output.find("planted").map(|at| output[at.saturating_sub(200)..].chars().take(300).collect::<String>());
            assert_eq!(shown, None, "{arguments:?}");
        }
    }
}

#[test]
fn places_are_right_in_any_text() {
    let folder = folder("places");
    let lines = [
        "\u{feff}scope: démo",
        "name: pg1  # € and\ta tab in a comment",
        "restapi: {listen: \"127.0.0.1:8008\", connect_address: \"0.0.0.0:8008\"}",
        "etcd3: {hosts: [\"a:2379\", \"b:2379\", \"c:2379\"]}",
        "postgresql:",
        "  listen: 10.0.0.1:5432",
        "  connect_address: 10.0.0.1:5432",
        "  data_dir: /donn\u{e9}es",
        "  synchronous_mode: quorum",
        "  authentication:",
        "    superuser: {username: pöstgres, password: 01234}",
        "    replication: {username: rep, password: \"漢字\"}",
        "tags: {ÿ: \"漢\", nofailover: \"false\"}",
        "",
    ];
    for (name, line_break) in [("lf.yml", "\n"), ("crlf.yml", "\r\n")] {
        let path = file(&folder, name, lines.join(line_break));
        let run = patrolint(&["check", "--format", "json", &path]).exits(1);
        let report: Value = serde_json::from_str(&run.stdout).expect("the report is JSON");
        let mut places: Vec<String> = Vec::new();
        for finding in report["findings"].as_array().expect("findings") {
            let label = &finding["labels"][0];
            places.push(format!(
                "{} {}:{}-{}:{}",
                finding["code"].as_str().expect("a code"),
                label["line"],
                label["column"],
                label["end_line"],
                label["end_column"]
            ));
        }
        places.sort();
        assert_eq!(
            places,
            ["PTL006 11:47-11:52", "PTL010 13:28-13:35", "PTL102 3:54-3:68", "PTL107 9:3-9:19",],
            "{name}"
        );
    }
}

#[test]
fn many_problems_are_counted_and_come_with_their_own_help() {
    let top = folder("cli-captures-side-by-side");
    for number in 0..15 {
        let dump = format!(r#"{{"/service/demo/leader": "pg{number}", "/service/demo/config": "{{}}"}}"#);
        file(&top, &format!("{number}/dump.json"), dump);
    }
    let run = patrolint(&["check", top.to_str().expect("UTF-8")]).exits(2);
    assert_eq!(run.stderr.lines().filter(|line| line.starts_with("error:")).count(), 11, "{}", run.stderr);
    assert!(run.stderr.contains("4 more problems") && run.stderr.contains("one capture"), "{}", run.stderr);
    assert!(!run.stderr.contains("expected patroni.yml"), "{}", run.stderr);
}
