//! No output destroys a user's file, patrolint's own output is replaced, and a failed run leaves no green report behind.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use flate2::write::GzEncoder;
use serde_json::Value;

use crate::support::program::{Run, file, finish, folder, program};

const CONFIGURATION: &str = "\
scope: orders
name: db1
restapi: {listen: '127.0.0.1:1', connect_address: '127.0.0.1:1'}
etcd3: {hosts: '127.0.0.1:1'}
postgresql:
  listen: 127.0.0.1:1
  data_dir: /nonexistent/data
  authentication:
    superuser: {username: postgres, password: only-copy}
";
const LOG: &str = "2026-09-01 08:00:00,012 INFO: no action. I am (db1), the leader with the lock\n";

/// Every command with the formats that it writes.
const REPORTS: [(&str, &str); 19] = [
    ("check patroni.yml", FORMATS_OF_CHECK),
    ("check patroni.yml -q --color always", "text concise"),
    ("check CLUSTER --select PTL001", "text concise json jsonl markdown html sarif github junit checkstyle nagios"),
    ("check CLUSTER -q", "text"),
    ("check --fleet CLUSTER", "text json jsonl markdown html"),
    ("status CLUSTER", "text json markdown html nagios prometheus"),
    ("plan reboot pg1 CLUSTER", "text json markdown html sh"),
    ("plan reboot pg1 CLUSTER ./missing.json", "text sh"),
    ("predict crash --trace CLUSTER", "text json markdown svg mermaid nagios"),
    ("predict crash --fleet CLUSTER", "jsonl"),
    ("quorum CLUSTER", "text json markdown prometheus"),
    ("report CLUSTER", "text json markdown html"),
    ("diagnose logs", "text json markdown html"),
    ("diff CLUSTER -s ttl=40", "text json markdown"),
    ("show cluster CLUSTER", "text json markdown mermaid"),
    ("show config patroni.yml", "json"),
    ("rules", "text json"),
    ("rules --bugs 4.1.6 --select PTL001", "json"),
    ("check missing", "json nagios prometheus"),
];
const FORMATS_OF_CHECK: &str =
    "text concise json jsonl markdown html sarif github gitlab junit checkstyle nagios prometheus";

/// Plans a reboot, and saves it in three formats.
const PLAN: &str = "plan reboot pg1 CLUSTER -o sh=out/plan.sh -o json=out/plan.json -o markdown=out/plan.md";

/// A folder in which commands run. It has a configuration and a log, and `CLUSTER` in a command is a healthy cluster.
struct Desk(PathBuf);

impl Desk {
    fn new(name: &str) -> Self {
        let desk = Self(folder(&format!("output-files-{name}")));
        desk.write("patroni.yml", CONFIGURATION);
        desk.write("logs/db1.log", LOG);
        desk
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        file(&self.0, name, content);
    }

    fn read(&self, name: &str) -> String {
        String::from_utf8_lossy(&fs::read(self.0.join(name)).expect("the file is there")).into_owned()
    }

    fn command(&self, line: &str) -> std::process::Command {
        let cluster = fixture("status/healthy");
        let cluster = cluster.to_str().expect("the path is UTF-8");
        let words: Vec<&str> = line.split(' ').map(|word| if word == "CLUSTER" { cluster } else { word }).collect();
        let mut command = program(&words);
        command.current_dir(&self.0);
        command
    }

    fn run(&self, line: &str) -> Run {
        finish(&mut self.command(line))
    }

    /// Runs a command as `COMMAND > FILE` does.
    fn redirect(&self, line: &str, name: &str) -> Run {
        let output = fs::File::create(self.0.join(name)).expect("the folder is writable");
        finish(self.command(line).stdout(output))
    }

    /// The names in a folder, sorted.
    fn list(&self, folder: &str) -> Vec<String> {
        let entries = fs::read_dir(self.0.join(folder)).expect("the folder is there");
        let mut names = Vec::from_iter(entries.flatten().map(|entry| entry.file_name().to_string_lossy().into_owned()));
        names.sort();
        names
    }

    /// Records a state of the first step, as `out/plan.sh` does when it runs.
    fn record_progress(&self, state: &str) {
        let script = self.read("out/plan.sh");
        let checksum = script.lines().find_map(|line| line.split_once("plan. Checksum: ")).expect("it has the mark").1;
        self.write("out/plan.sh.progress", format!("{checksum} steps 1 {state} 1795219200\n"));
    }

    fn clear(&self, folder: &str) {
        let _ = fs::remove_dir_all(self.0.join(folder));
        fs::create_dir(self.0.join(folder)).expect("the folder is writable");
    }

    #[track_caller]
    fn assert_refuses(&self, line: &str, name: &str) {
        let before = self.read(name);
        let run = self.run(line).exits(2);
        assert!(run.stderr.starts_with("error: cannot write "), "{line}: {}", run.stderr);
        assert!(!run.stderr.contains("--online"), "{line}: {}", run.stderr);
        assert_eq!(self.read(name), before, "{line}");
    }

    /// Asserts that the files in a folder are all left out, so that a healthy cluster beside them stays healthy.
    #[track_caller]
    fn assert_no_evidence_in(&self, folder: &str) {
        for command in ["status", "diagnose"] {
            let coverage = |input: &str| {
                let run = self.run(&format!("{command} --json {input}")).exits(0);
                let answer: Value = serde_json::from_str(&run.stdout).expect("it is JSON");
                ["gaps", "inputs_used", "layers"].map(|field| answer["coverage"][field].clone())
            };
            assert_eq!(coverage(&format!("CLUSTER {folder}")), coverage("CLUSTER"), "{:?}", self.list(folder));
        }
    }

    #[track_caller]
    fn assert_writes(&self, line: &str) {
        let run = self.run(line);
        assert_ne!(run.code, 2, "{line}: {}", run.stderr);
    }
}

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(name)
}

fn released(name: &str) -> Vec<u8> {
    fs::read(fixture("released").join(name)).expect("the fixture is there")
}

#[test]
fn no_command_overwrites_a_configuration() {
    let desk = Desk::new("commands");
    for command in [
        "status",
        "check",
        "check --json",
        "check --format prometheus",
        "check --fleet logs",
        "predict crash",
        "plan reboot pg1",
        "diagnose",
        "diff CLUSTER -s ttl=40",
        "quorum",
        "report",
        "show cluster",
        "show config",
        "sql",
        "explain ttl",
        "rules",
        "rules new ACME001-ttl-too-short",
        "baseline",
        "schema",
        "completions bash",
        #[cfg(feature = "online")]
        "capture --dcs etcd3://127.0.0.1:1",
        #[cfg(feature = "online")]
        "status --dcs etcd3://127.0.0.1:1 --watch",
    ] {
        desk.assert_refuses(&format!("{command} -o patroni.yml"), "patroni.yml");
    }
    desk.assert_refuses("check CLUSTER -o json=patroni.yml", "patroni.yml");
    #[cfg(feature = "online")]
    desk.assert_refuses("diagnose --dcs etcd3://127.0.0.1:1 --save-capture patroni.yml", "patroni.yml");
    desk.write("man/patrolint.1", CONFIGURATION);
    desk.assert_refuses("man man", "man/patrolint.1");
}

#[test]
fn an_input_is_not_overwritten_whatever_it_holds() {
    let desk = Desk::new("inputs");
    desk.write("in/notes", "some words\n");
    for command in [
        "check in/notes",
        "check ./logs/../in/notes",
        "check in",
        "check .",
        "check -c in/notes",
        "check CLUSTER --env-file in/notes",
        "check CLUSTER --baseline in/notes",
        "check CLUSTER --settings in/notes",
        "check CLUSTER --rules in",
        "diagnose in/notes",
        "diff in/notes patroni.yml",
        "diff patroni.yml in/notes",
        "diff CLUSTER --apply in/notes",
        "plan --check in/notes CLUSTER",
    ] {
        desk.assert_refuses(&format!("{command} -o in/notes"), "in/notes");
    }
    fs::hard_link(desk.0.join("in/notes"), desk.0.join("same")).expect("the folder is writable");
    desk.assert_refuses("check in/notes -o same", "same");
    #[cfg(unix)]
    {
        let input = fs::File::open(desk.0.join("in/notes")).expect("it is there");
        finish(desk.command("explain - -o in/notes").stdin(input)).exits(2);
        assert_eq!(desk.read("in/notes"), "some words\n");
    }
    desk.write("plan.json", released("7dcedbe/plan.json"));
    desk.assert_refuses("plan --check plan.json CLUSTER -o plan.json", "plan.json");
    let plan = desk.read("plan.json");
    desk.run("plan --check=plan.json CLUSTER -o plan.json --misspelt").exits(2);
    assert_eq!(desk.read("plan.json"), plan);
}

#[test]
fn what_could_be_an_input_of_another_run_is_not_overwritten() {
    let desk = Desk::new("others");
    let mut compressed = GzEncoder::new(Vec::new(), flate2::Compression::fast());
    compressed.write_all(LOG.as_bytes()).expect("memory can be written");
    let report = desk.run("status CLUSTER").stdout;
    let shown = desk.run("show config patroni.yml").stdout;
    let page = desk.run("rules new ACME001-ttl-too-short").stdout;
    let files: [(&str, Vec<u8>); 22] = [
        ("db1.log", LOG.into()),
        ("db1.log.1.gz", compressed.finish().expect("memory can be written")),
        ("utf16.txt", format!("\u{feff}{LOG}").encode_utf16().flat_map(u16::to_le_bytes).collect()),
        ("other.log", "Sep  1 08:00:00 db1 backup[7]: done\n".into()),
        ("dump.json", fs::read(fixture("status/healthy/dcs/keys.json")).expect("it is there")),
        ("capture.tar.zst", released("7dcedbe/capture.tar.zst")),
        ("baseline.json", released("7dcedbe/baseline.json")),
        ("patrolint.yml.off", released("7dcedbe/patrolint.yml")),
        ("patroni.yml.j2", "scope: {{ cluster }}\n".into()),
        ("group_vars/all", "$ANSIBLE_VAULT;1.1;AES256\n6231\n".into()),
        ("vars", "patroni_ttl: 30\n".into()),
        ("hosts", "[db]\ndb1\n".into()),
        ("environment", "PATRONI_SCOPE=orders\n".into()),
        ("Dockerfile", "FROM postgres\n".into()),
        ("entrypoint.sh", "#!/bin/sh\n# TODO: wait\nexec patroni\n".into()),
        ("haproxy.cfg", "global\n    maxconn 100\n".into()),
        ("report-then-log.txt", format!("{report}{LOG}").into()),
        ("log-then-report.txt", format!("{LOG}{report}").into()),
        ("log-between-reports.txt", format!("{report}{LOG}{report}").into()),
        ("nagios-then-log.txt", format!("PATROLINT UNKNOWN - no answer\n{LOG}").into()),
        ("adopted.yml", shown.replace("\"***\"", "only-copy").into()),
        ("ACME001-ttl-too-short.md", page.replace("< 40", "< 50").into()),
    ];
    for (name, content) in files {
        desk.write(name, content);
        desk.assert_refuses(&format!("check patroni.yml --json -o {name}"), name);
    }
    desk.assert_refuses("show config patroni.yml -o adopted.yml", "adopted.yml");
    desk.assert_refuses("rules new ACME001-ttl-too-short -o ACME001-ttl-too-short.md", "ACME001-ttl-too-short.md");
    desk.assert_refuses("explain - -o db1.log", "db1.log");
    desk.assert_refuses("baseline patroni.yml -o capture.tar.zst", "capture.tar.zst");
}

#[test]
fn a_file_without_a_mark_survives_every_run() {
    let desk = Desk::new("unmarked");
    let saved = |format: &str| {
        desk.run(&format!("check patroni.yml -o {format}=saved"));
        desk.read("saved")
    };
    let gitlab =
        r#"[{"type": "issue", "check_name": "E501", "description": "line too long", "categories": ["Style"]}]"#;
    let files = [
        (".pgpass", "db1:5432:*:postgres:only-copy\n".to_owned()),
        ("userlist.txt", "\"app\" \"only-copy\"\n".to_owned()),
        ("notes", "Checked: the disks\nCall Anna.\n".to_owned()),
        ("empty.json", "{}\n".to_owned()),
        ("clusters.json", "{\n  \"schema_version\": 1,\n  \"clusters\": [\"orders\"]\n}\n".to_owned()),
        ("error.json", r#"{"schema_version": 1, "error": {"message": "timeout"}}"#.to_owned()),
        ("audit.json", r#"{"schema_version": 1, "findings": [{"code": "X1"}], "coverage": {"lines": 3}}"#.to_owned()),
        ("events.jsonl", "{\"type\":\"finding\"}\n{\"type\":\"summary\"}\n".to_owned()),
        ("flake8.json", gitlab.to_owned()),
        ("index.html", "<!DOCTYPE html>\n<html>\n<body>\npatrolint\n</body>\n</html>\n".to_owned()),
        ("tests.xml", "<?xml version=\"1.0\"?>\n<testsuites name=\"pytest\"/>\n".to_owned()),
        ("backup.prom", "# HELP backup_age Age.\nbackup_age 3\n".to_owned()),
        ("backup.sh", "#!/bin/sh\n# DONE: moved to the new host\npgbackrest backup\n".to_owned()),
        ("rustc.txt", "src/main.rs:1:1: error[E0308]: mismatched types\n".to_owned()),
        ("other.sarif", saved("sarif").replace("\"name\": \"patrolint\"", "\"name\": \"semgrep\"")),
        ("added.prom", saved("prometheus") + "backup_age 3\n"),
        ("added.jsonl", "{\"host\": \"db1\"}\n".to_owned() + &saved("jsonl")),
        ("above.txt", "Call Anna.\n".to_owned() + &saved("text")),
        ("below.txt", saved("text") + "Call Anna.\n"),
        ("edited.md", saved("markdown").replacen("PTL", "done: PTL", 1)),
    ];
    for (name, content) in files {
        desk.write(name, &content);
        desk.assert_refuses(&format!("status CLUSTER -o {name}"), name);
        desk.assert_refuses(&format!("check missing --json -o {name}"), name);
        desk.run(&format!("plan reboot pg1 CLUSTER -o {name} --misspelt")).exits(2);
        assert_eq!(desk.read(name), content);
    }
}

#[test]
fn every_kind_of_report_is_replaced_and_is_no_evidence() {
    let desk = Desk::new("reports");
    for (command, formats) in REPORTS {
        desk.clear("out");
        let outputs: String = formats.split(' ').map(|format| format!(" -o {format}=out/{format}")).collect();
        desk.run(&format!("{command}{outputs}"));
        assert!(formats.split(' ').all(|format| !desk.read(&format!("out/{format}")).is_empty()), "{command}");
        desk.assert_no_evidence_in("out");

        let outputs: String = formats.split(' ').map(|format| format!(" -o text=out/{format}")).collect();
        desk.run(&format!("plan pause CLUSTER out{outputs}")).exits(0);
        assert!(formats.split(' ').all(|format| desk.read(&format!("out/{format}")).starts_with("GO ")), "{command}");
    }
}

/// It has no room for a mark.
#[test]
fn a_gitlab_report_without_findings_is_replaced_and_changes_no_verdict() {
    let desk = Desk::new("gitlab");
    desk.clear("out");
    for _ in 0..2 {
        desk.run("check CLUSTER out --select PTL001 -o gitlab=out/quality.json").exits(0);
        assert_eq!(desk.read("out/quality.json"), "[]\n");
    }
    desk.run("status CLUSTER out").exits(0);
}

#[test]
fn a_report_that_came_through_a_pipe_is_no_unknown_output() {
    let desk = Desk::new("piped");
    for command in ["check patroni.yml", "check -q patroni.yml", "check CLUSTER -f markdown", "diff CLUSTER -s ttl=40"]
    {
        desk.write("out/saved.txt", desk.run(command).stdout);
        desk.run("status CLUSTER out").exits(0);
    }
}

#[test]
fn what_a_released_version_wrote_is_replaced_and_is_no_evidence() {
    let desk = Desk::new("released");
    let mut outputs = String::new();
    for entry in fs::read_dir(fixture("written/1fb70d7e")).expect("the fixture is there").flatten() {
        let name = format!("out/{}", entry.file_name().to_string_lossy().replace(".script", ".sh"));
        desk.write(&name, fs::read(entry.path()).expect("the fixture is there"));
        outputs += &format!(" -o text={name}");
    }
    desk.assert_no_evidence_in("out");
    desk.run(&format!("plan pause CLUSTER{outputs}")).exits(0);
}

#[test]
fn the_output_of_the_other_commands_is_no_evidence() {
    let desk = Desk::new("references");
    desk.clear("out");
    for (command, name) in [
        ("baseline patroni.yml", "known.json"),
        ("show config patroni.yml", "db1.yml"),
        ("explain PTL201", "rule.txt"),
        ("sql", "queries.sql"),
        ("schema", "schema.json"),
        ("schema table", "keys.md"),
        ("completions zsh", "completions"),
    ] {
        desk.redirect(command, &format!("out/{name}")).exits(0);
    }
    desk.run("plan reboot pg1 CLUSTER -o out/plan.sh").exits(0);
    desk.record_progress("started");
    desk.assert_no_evidence_in("out");
    assert!(desk.run("check out/db1.yml --json").stdout.contains("PTL"));
}

#[test]
fn a_report_that_quotes_a_log_is_no_log() {
    let desk = Desk::new("quotes");
    desk.write("incident/pg1.log", "2026-09-01 08:00:00.000 UTC [7] PANIC:  could not write to file \"pg_wal/xlogtemp.7\": No space left on device\n");
    desk.clear("out");
    desk.run("diagnose -v incident -o text=out/a.txt -o markdown=out/a.md -o json=out/a.json").exits(1);
    desk.assert_no_evidence_in("out");
    // A shell's wildcard names each file.
    desk.run("status CLUSTER out/a.txt out/a.md out/a.json").exits(0);
}

#[test]
fn a_redirected_report_has_the_mark() {
    let desk = Desk::new("redirected");
    desk.clear("out");
    for command in ["status CLUSTER out", "quorum -q CLUSTER out", "rules", "status CLUSTER out -f markdown"] {
        desk.redirect(command, "out/status.txt").exits(0);
        desk.assert_no_evidence_in("out");
        desk.run("status CLUSTER out -o out/status.txt").exits(0);
    }
    // The file is empty while the input is read, and has the name of a response.
    for command in ["status", "diagnose"] {
        desk.redirect(&format!("{command} CLUSTER out --json"), "out/status.json").exits(0);
    }
}

#[cfg(unix)]
#[test]
fn a_file_without_a_name_gets_no_mark() {
    let desk = Desk::new("unnamed");
    let path = desk.0.join("collected");
    let (output, collected) =
        (fs::File::create(&path).expect("it can be made"), fs::File::open(&path).expect("it is there"));
    fs::remove_file(path).expect("the folder is writable");
    finish(desk.command("status CLUSTER").stdout(output)).exits(0);
    assert_eq!(std::io::read_to_string(collected).expect("it is text"), desk.run("status CLUSTER").stdout);
}

#[test]
fn an_output_is_no_cluster_of_a_fleet() {
    let desk = Desk::new("fleet");
    desk.write("fleet/orders.yml", CONFIGURATION);
    let lines = desk.run("check --fleet fleet -f jsonl").stdout;
    for _ in 0..2 {
        desk.run("check --fleet fleet -o jsonl=fleet/check.jsonl -o text=fleet/check.txt");
        desk.redirect("check --fleet fleet -f jsonl", "fleet/all.jsonl");
        assert_eq!([desk.read("fleet/check.jsonl"), desk.read("fleet/all.jsonl")], [lines.as_str(); 2]);
    }
}

#[test]
fn an_earlier_report_in_the_input_does_not_change_the_verdict() {
    let desk = Desk::new("verdict");
    fs::create_dir(desk.0.join("out")).expect("the folder is writable");
    let outputs = "-o out/a.txt -o out/a.md -o out/a.json -o out/a.jsonl -o out/a.sarif -o junit=out/a.xml";
    for (input, code) in [("CLUSTER", 0), ("CLUSTER out", 0), ("missing", 2), ("CLUSTER out", 0)] {
        desk.run(&format!("check {input} {outputs}")).exits(code);
    }
}

#[test]
fn a_large_report_is_replaced() {
    let desk = Desk::new("large");
    let lines = desk.run("check --fleet CLUSTER --format jsonl").stdout;
    desk.write("logs/fleet.jsonl", lines.repeat((2 << 20) / lines.len()));
    desk.run("check --fleet CLUSTER -o logs/fleet.jsonl").exits(0);
    assert_eq!(desk.read("logs/fleet.jsonl"), lines);
}

#[test]
fn the_other_commands_replace_their_own_output() {
    let desk = Desk::new("own");
    desk.write("known.json", released("7dcedbe/baseline.json"));
    desk.assert_writes("baseline . -o known.json");
    assert!(desk.read("known.json").contains("patrolint_version"));
    for command in ["baseline . -o known.json", "show config . -o shown.yml", "man pages"] {
        desk.assert_writes(command);
        desk.assert_writes(command);
    }
    for command in [
        "sql",
        "schema",
        "schema settings",
        "schema table",
        "completions bash",
        "completions zsh",
        "completions fish",
        "completions elvish",
        "completions powershell",
        "rules new ACME001-ttl-too-short",
        "explain PTL201",
        "explain PTD100",
        "explain ttl",
        "explain watchdog",
        "explain glossary",
        "explain causes",
        "explain demoting self because DCS is not accessible and I was a leader",
        "explain -",
        "sql",
    ] {
        let log = fs::File::open(desk.0.join("logs/db1.log")).expect("it is there");
        let run = finish(desk.command(&format!("{command} -o reference.md")).stdin(log));
        assert_eq!(run.code, 0, "the output before that of {command}: {}", run.stderr);
    }
}

#[test]
fn an_empty_file_and_a_device_are_written() {
    let desk = Desk::new("neutral");
    for (name, content) in [("logs/empty.yml", ""), ("blank.html", "\n")] {
        desk.write(name, content);
        desk.assert_writes(&format!("check patroni.yml -o text={name}"));
        assert!(desk.read(name).contains("PTL"), "{name}");
    }
    #[cfg(unix)]
    {
        desk.assert_writes("check patroni.yml -o /dev/null");
        assert!(desk.run("check patroni.yml -o /dev/stdout").stdout.contains("PTL"));
        let log = fs::File::options().append(true).open(desk.0.join("logs/db1.log")).expect("it is there");
        finish(desk.command("check patroni.yml -o /dev/stdout").stdout(log));
        assert!(desk.read("logs/db1.log").strip_prefix(LOG).is_some_and(|added| added.contains("PTL")));
    }
}

#[test]
fn a_failed_run_leaves_no_go_and_no_green_report() {
    let desk = Desk::new("stale");
    let outputs = "-o sh=plan.sh -o json=plan.json --output=markdown=plan.md -o html=plan.html -otext=plan.txt";
    for failing in [
        "plan reboot pg1 missing",
        "plan switchover pg9 CLUSTER",
        "plan reboot pg1 CLUSTER --misspelt",
        "plan reboot pg1 CLUSTER -o json=patroni.yml",
        "plan reboot pg1 CLUSTER -o json=no/such/folder",
        #[cfg(feature = "online")]
        "plan reboot pg1 -c patroni.yml --online",
    ] {
        desk.run(&format!("plan reboot pg1 CLUSTER {outputs}")).exits(0);
        desk.run(&format!("{failing} {outputs}")).exits(2);
        for name in ["plan.sh", "plan.md", "plan.html", "plan.txt"] {
            assert!(desk.read(name).contains("NO REPORT") && !desk.read(name).contains("GO"), "{failing}: {name}");
        }
        let document: Value = serde_json::from_str(&desk.read("plan.json")).expect("it is JSON");
        assert!(document["error"].is_object(), "{failing}");
        #[cfg(unix)]
        finish(std::process::Command::new("sh").arg(desk.0.join("plan.sh")).arg("--execute")).exits(2);
    }
    assert_eq!(desk.read("patroni.yml"), CONFIGURATION);

    desk.run("status CLUSTER -o state.prom").exits(0);
    desk.run("status CLUSTER -o state.prom --misspelt").exits(2);
    assert!(desk.read("state.prom").lines().any(|line| line.starts_with("patrolint_state") && line.ends_with(" 3")));

    desk.write("notes", "some words\n");
    desk.run("check missing -o notes -o sarif=new.sarif").exits(2);
    assert_eq!(desk.read("notes"), "some words\n");
    assert!(!desk.0.join("new.sarif").exists());
}

#[test]
fn a_script_that_was_not_started_or_has_ended_is_replaced() {
    let desk = Desk::new("unused-script");
    desk.clear("out");
    for has_ended in [false, false, true] {
        if has_ended {
            desk.record_progress("finished");
        }
        assert_eq!(desk.run(PLAN).exits(0).stderr, "");
        assert_eq!(desk.list("out"), ["plan.json", "plan.md", "plan.sh"]);
    }
}

#[test]
fn an_unfinished_script_is_moved_aside_with_its_plan_and_its_progress() {
    let desk = Desk::new("unfinished-script");
    desk.clear("out");
    desk.run(PLAN).exits(0);
    desk.record_progress("started");
    desk.write("out/plan.earlier-1.md", "Call Anna.\n");
    let extensions = ["sh", "sh.progress", "json", "md"];
    let earlier = extensions.map(|extension| desk.read(&format!("out/plan.{extension}")));

    let run = desk.run(&PLAN.replace("pg1", "pg2")).exits(0);

    assert_eq!(extensions.map(|extension| desk.read(&format!("out/plan.earlier-2.{extension}"))), earlier);
    assert!(extensions.iter().all(|it| run.stderr.contains(&format!("out/plan.earlier-2.{it}"))), "{}", run.stderr);
    assert_eq!(desk.read("out/plan.earlier-1.md"), "Call Anna.\n");
    assert_ne!(desk.read("out/plan.sh"), earlier[0]);
    assert!(!desk.0.join("out/plan.sh.progress").exists());
}

#[test]
fn a_script_that_may_have_been_edited_is_moved_aside() {
    let desk = Desk::new("edited-script");
    let edited = desk.run("plan reboot pg1 CLUSTER -f sh").stdout.replace("systemctl", "service");
    let without_checksum = fs::read_to_string(fixture("written/1fb70d7e/plan.script")).expect("it is there");
    for script in [edited, without_checksum] {
        desk.clear("out");
        desk.write("out/plan.sh", &script);
        for other in ["status CLUSTER", "check --fleet CLUSTER -f jsonl", "sql"] {
            desk.assert_refuses(&format!("{other} -o out/plan.sh"), "out/plan.sh");
        }
        desk.run(PLAN).exits(0);
        assert_eq!(desk.read("out/plan.earlier-1.sh"), script);
    }
}

#[test]
fn a_script_without_a_successor_is_moved_aside_once() {
    let desk = Desk::new("no-successor");
    desk.write("unknown/note.txt", "replica down\n");
    for (change, code) in [("pg9", 2), ("pg1 --misspelt", 2), ("pg1 --assume dcs=down", 1), ("pg1 unknown", 3)] {
        desk.clear("out");
        desk.run(PLAN).exits(0);
        let earlier = ["sh", "json", "md"].map(|extension| desk.read(&format!("out/plan.{extension}")));
        for _ in 0..2 {
            desk.run(&PLAN.replace("pg1", change)).exits(code);
        }
        assert_eq!(["sh", "json", "md"].map(|it| desk.read(&format!("out/plan.earlier-1.{it}"))), earlier, "{change}");
        desk.run(PLAN).exits(0);
        assert_eq!(desk.list("out").len(), 6, "{change}");
    }
}

#[test]
fn a_saved_plan_is_moved_aside_if_work_may_depend_on_it() {
    let desk = Desk::new("saved-plan");
    let refused = "plan reboot pg1 CLUSTER --assume dcs=down -o out/plan.json";
    desk.clear("out");
    desk.run(PLAN).exits(0);
    let beside_script = desk.read("out/plan.json");
    desk.run(refused).exits(1);
    assert_eq!(desk.read("out/plan.earlier-1.json"), beside_script);

    desk.clear("out");
    let mut restore: Value = serde_json::from_str(&beside_script).expect("it is JSON");
    restore["rebuild"] = serde_json::json!({"work": {"restore": {}}});
    desk.write("out/plan.json", restore.to_string());
    desk.assert_refuses("status CLUSTER -o out/plan.json", "out/plan.json");
    desk.run(refused).exits(1);
    assert_eq!(desk.read("out/plan.earlier-1.json"), restore.to_string());
}

#[test]
fn a_pipeline_that_saves_only_the_plan_piles_up_no_files() {
    let desk = Desk::new("pipeline");
    desk.clear("out");
    let plan = |rest: &str| desk.run(&format!("plan reboot {rest} CLUSTER -o out/plan.json"));
    plan("pg1").exits(0);
    plan("pg1 --assume dcs=down").exits(1);
    assert_eq!(desk.list("out"), ["plan.json"]);
    for member in ["pg1", "pg2"] {
        plan(member).exits(0);
        let earlier = desk.read("out/plan.json");
        plan("pg9").exits(2);
        assert_eq!(desk.list("out"), ["plan.earlier.json", "plan.json"]);
        assert_eq!(desk.read("out/plan.earlier.json"), earlier);
    }
}

#[test]
fn a_failed_run_keeps_a_baseline() {
    let desk = Desk::new("baseline");
    desk.run("baseline patroni.yml -o known.json").exits(0);
    let before = desk.read("known.json");
    desk.write("broken/patroni.yml", format!("{CONFIGURATION}tags: [\n"));
    for failing in ["missing", "CLUSTER missing", "CLUSTER --misspelt", "broken", "broken --ignore PTL001"] {
        desk.run(&format!("baseline {failing} -o known.json")).exits(2);
        assert_eq!(desk.read("known.json"), before, "{failing}");
    }
}

#[cfg(feature = "online")]
#[test]
fn a_failed_run_keeps_a_capture() {
    let desk = Desk::new("capture");
    desk.write("old.tar.zst", released("7dcedbe/capture.tar.zst"));
    let before = desk.read("old.tar.zst");
    for failing in ["", " --since 1h", " --misspelt"] {
        let run = desk.run(&format!("capture -c patroni.yml -o old.tar.zst{failing}"));
        assert!(run.code == 2 && !run.stderr.contains("cannot write"), "{}", run.stderr);
        assert_eq!(desk.read("old.tar.zst"), before, "{failing}");
    }
    desk.run("capture -c patroni.yml --since 1h --include-logs logs -o old.tar.zst").exits(3);
    assert_ne!(desk.read("old.tar.zst"), before);

    desk.run("diagnose -c patroni.yml --online --save-capture new --json -o ./new").exits(2);
    assert!(!desk.0.join("new").exists());
}

#[cfg(unix)]
#[test]
fn a_replaced_file_keeps_its_owner_group_and_mode() {
    use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
    let desk = Desk::new("owner");
    let path = desk.0.join("report.txt");
    desk.assert_writes("check patroni.yml -o report.txt");
    // Only root can give a file away. For other users, the test covers the mode.
    let _ = chown(&path, Some(65534), Some(65533));
    fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).expect("the file is ours");
    let access = || fs::metadata(&path).map(|it| (it.uid(), it.gid(), it.mode())).expect("it is there");
    let before = access();
    for input in ["CLUSTER", "missing", "patroni.yml"] {
        let earlier = desk.read("report.txt");
        desk.run(&format!("check {input} -o report.txt"));
        assert_ne!(desk.read("report.txt"), earlier, "{input}");
        assert_eq!(access(), before, "{input}");
    }
}
