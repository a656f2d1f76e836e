//! The command line can be guessed: short help, shared options, formats from file names, search and explanations.

use std::fs;

use clap::{Command, CommandFactory};
use patrolint::CommandLine;
use regex::Regex;
use serde_json::Value;

use crate::support::program::{Run, file, finish, folder, program};

const CLUSTER: &str = "fixtures/captured/sync-415-3n";
const CONFIGURATION: &str = "fixtures/captured/sync-415-3n/config/pg1/patroni.yml";

/// Splits a command line at spaces outside single quotes.
fn words(line: &str) -> Vec<&str> {
    let parts = line.split('\'').enumerate();
    parts
        .flat_map(|(index, part)| if index % 2 == 1 { vec![part] } else { part.split_whitespace().collect() })
        .collect()
}

/// Runs a command line with the layout of a terminal of 80 columns.
fn run(line: &str) -> Run {
    finish(program(&words(line)).env("COLUMNS", "80"))
}

#[track_caller]
fn assert_prints(line: &str, expected: &[&str]) {
    let output = run(line).output();
    for text in expected {
        assert!(output.contains(text), "{line} does not print {text:?}:\n{output}");
    }
}

#[track_caller]
fn assert_same(line: &str, other: &str) {
    let (one, two) = (run(line), run(other));
    assert!(one.code != 2 && !one.stdout.is_empty(), "{line}: {}", one.stderr);
    assert_eq!((one.code, one.output()), (two.code, two.output()), "{other}");
}

#[track_caller]
fn assert_fits_80_columns(text: &str) {
    assert_eq!(text.lines().find(|line| 80 < line.chars().count()), None);
}

/// Every command and subcommand, with the words that select it.
fn commands() -> Vec<(String, Command)> {
    let mut root = CommandLine::command().disable_help_subcommand(true);
    root.build();
    let (mut all, mut pending) = (Vec::new(), vec![(String::new(), root)]);
    while let Some((name, command)) = pending.pop() {
        pending.extend(
            command.get_subcommands().map(|it| (format!("{name} {}", it.get_name()).trim().to_owned(), it.clone())),
        );
        all.push((name, command));
    }
    all
}

#[test]
fn short_help_fits_one_screen_and_begins_with_examples() {
    for (name, command) in commands() {
        let help = run(&format!("{name} -h")).exits(0).stdout;
        let lines: Vec<&str> = help.lines().collect();
        assert!(lines.len() <= 24, "{help}");
        assert_fits_80_columns(&help);
        assert_eq!(lines[1..3], ["", "Examples:"], "{help}");
        assert!(lines[3].starts_with(&format!("  patrolint {name}")), "{help}");
        assert!(command.get_subcommands().all(|below| help.contains(below.get_name())), "{help}");
    }
}

#[test]
fn long_help_manual_pages_and_completions_have_every_option() {
    let pages = folder("manual-pages");
    run(&format!("man '{}'", pages.display())).exits(0);
    let completions = run("completions bash").exits(0).stdout;
    for (name, command) in commands() {
        let mut help = run(&format!("{name} --help")).exits(0).stdout;
        assert_fits_80_columns(&help);
        // Its own page lists the tasks, and theirs have the shared options.
        if name == "plan" {
            help += &run("plan switchover --help").stdout;
        }
        let page = pages.join(format!("patrolint {name}").trim().replace(' ', "-") + ".1");
        let page = fs::read_to_string(page).expect("every command has a page").replace("\\-", "-");
        assert!(page.contains(".SH \"EXAMPLES\""), "{name}");
        assert_eq!(help.contains("Exit codes:"), page.contains("EXIT CODES"), "{name}");
        for option in command.get_arguments().filter(|it| !it.is_hide_set()).filter_map(|it| it.get_long()) {
            assert!(
                [&help, &page, &completions].iter().all(|it| it.contains(&format!("--{option}"))),
                "{name} {option}"
            );
        }
    }
}

#[test]
fn every_example_parses_and_every_featured_name_exists() {
    let commands = commands();
    let example = Regex::new(r"(?m)(?:^  |\| )(patrolint [^|#\n]*)").expect("a pattern");
    for page in include_str!("../../src/cli/help/pages.txt").split("== patrolint").skip(1) {
        let lines: Vec<&str> = page.lines().collect();
        let (name, command) = commands.iter().find(|(name, _)| name == lines[0].trim()).expect("the command exists");
        for featured in lines[1].split_whitespace() {
            let is_option =
                command.get_arguments().filter_map(|it| it.get_long()).any(|long| format!("--{long}") == featured);
            assert!(is_option || command.find_subcommand(featured).is_some(), "{name} {featured}");
        }
        let examples =
            page.split("Examples:\n").nth(1).and_then(|rest| rest.split("\n\n").next()).expect("it has examples");
        assert!(example.is_match(examples), "{name}");
        for found in example.captures_iter(examples) {
            if let Err(error) = CommandLine::command().try_get_matches_from(words(&found[1])) {
                panic!("{}: {error}", &found[1]);
            }
        }
    }
}

#[test]
fn sibling_commands_take_the_same_options() {
    const MATRIX: [(&str, &str); 5] = [
        (
            "config online dcs scope group patroni-version postgres-version assume set format json output color",
            "status,check,report,predict,plan,quorum,diagnose,diff,show",
        ),
        ("now rules quiet verbose", "status,check,report,predict,plan,quorum,diagnose,diff,show cluster"),
        ("settings isolated profile", "status,check,report,baseline,predict,plan,quorum,show cluster"),
        ("select ignore json", "check,baseline"),
        ("candidate force", "predict switchover,predict failover,plan switchover"),
    ];
    for (name, command) in commands().iter().filter(|(_, command)| !command.has_subcommands()) {
        let rows = MATRIX.iter().filter(|(_, siblings)| siblings.split(',').any(|sibling| name.starts_with(sibling)));
        for option in rows.flat_map(|(options, _)| options.split(' ')) {
            assert!(command.get_arguments().any(|it| it.get_long() == Some(option)), "{name} lacks --{option}");
        }
    }
}

#[test]
fn a_prediction_reads_settings_only_on_request() {
    let top = folder("settings-on-request");
    let settings = file(&top, "patrolint.yml", "patroni_version: 4.0.5\n");
    // A table does not show the version.
    let table = fs::read("fixtures/captured/quorum-405-3n-nc1/patronictl/list.txt").expect("a recorded table");
    let question = format!("predict switchover --candidate pg2 '{}'", file(&top, "list.txt", table));
    run(&question).exits(3);
    run(&format!("{question} --settings '{settings}'")).exits(1);
}

#[test]
fn a_baseline_records_only_the_selected_rules() {
    assert_prints(&format!("baseline {CONFIGURATION}"), &["PTL102"]);
    assert!(!run(&format!("baseline --ignore PTL102 {CONFIGURATION}")).exits(0).stdout.contains("PTL102"));
}

#[test]
fn the_candidate_of_a_prediction_can_be_an_operand() {
    for request in ["switchover", "failover"] {
        assert_same(
            &format!("predict {request} --candidate pg3 {CLUSTER}"),
            &format!("predict {request} pg3 {CLUSTER}"),
        );
        run(&format!("predict {request} pg7 {CLUSTER}")).exits(2);
        assert_prints(&format!("predict {request} demo {CLUSTER}"), &["--scope demo"]);
    }
}

#[test]
fn a_task_can_follow_options_and_be_in_any_case() {
    for other in [
        "-q --candidate pg2 SwitchOver",
        "-qo - --scope=demo switchover pg2",
        "-qo- --site a=pg1 --format TEXT -- switchover pg2",
        "switchover --candidate pg2 -q --force",
    ] {
        assert_same(&format!("plan switchover -q pg2 {CLUSTER}"), &format!("plan {other} {CLUSTER}"));
    }
    assert_same("plan pause -h", "plan --scope dcs --config-file add pause -h");
    assert_prints("plan swichover", &["did you mean switchover?"]);
    assert_prints("plan reboot --to 4.1.5", &["--to is an option of 'patrolint plan upgrade'"]);
    assert!(!run("plan reboot --help").stdout.contains("--candidate"));
}

#[test]
fn with_check_a_path_can_have_the_name_of_a_task() {
    let plan = folder("plan-check").join("plan.json").display().to_string();
    run(&format!("plan pause {CLUSTER}/dcs -o '{plan}'")).exits(0);
    for arguments in [["plan", "dcs", "--check", &plan], ["plan", "--check", &plan, "dcs"]] {
        finish(program(&arguments).current_dir(CLUSTER)).exits(0);
    }
}

#[test]
fn a_configuration_alone_goes_online_or_suggests_it() {
    for command in ["quorum", "predict crash", "plan reboot", "show cluster"] {
        let suggestion = format!(" patrolint {command} -c {CONFIGURATION} --online\n");
        assert_prints(&format!("{command} -c {CONFIGURATION}"), &["cannot read the cluster"]);
        assert_prints(&format!("{command} {CONFIGURATION}"), &[&suggestion]);
    }
    assert_prints(&format!("status {CONFIGURATION}"), &[&format!("status -c {CONFIGURATION} --online\n")]);
    assert_prints(&format!("diagnose -c {CONFIGURATION}"), &[&format!("diagnose -c {CONFIGURATION} --online\n")]);
    for (secret, code) in
        [("--set password=hunter2", 3), ("--client-dsn=password=hunter2", 2), ("--member-url me:hunter2@host", 3)]
    {
        let output = run(&format!("quorum {CONFIGURATION} {secret}")).exits(code).output();
        assert!(output.contains("add --online") && !output.contains("hunter2"), "{output}");
    }
}

#[test]
fn the_extension_chooses_the_format() {
    let top = folder("extensions");
    file(&top, "patroni.yml", fs::read(CONFIGURATION).expect("a recorded file"));
    let check = |options: &str| finish(program(&words(&format!("check patroni.yml {options}"))).current_dir(&top));
    for (options, name, format, warns) in [
        ("-o ", "a.HTML", "html", false),
        ("-o ", "a.md", "markdown", false),
        ("-o ", "a.json", "json", false),
        ("-o ", "a.sarif", "sarif", false),
        ("-o ", "a.txt", "text", false),
        ("--format text -o ", "b.json", "text", false),
        ("--json -o ", "b.md", "json", false),
        ("-o gitlab=", "c.json", "gitlab", false),
        ("-o ", "a.svg", "text", true),
        ("-o ", "json", "text", true),
    ] {
        let run = check(&format!("{options}{name}"));
        assert_eq!(run.stderr.starts_with("warning: "), warns, "{name}: {}", run.stderr);
        let written = fs::read_to_string(top.join(name)).expect("the file is written");
        let is_mark = |line: &&str| line.contains("Written by patrolint. Checksum: ");
        let unmarked: String = written.split_inclusive('\n').filter(|line| !is_mark(line)).collect();
        assert_eq!(unmarked, check(&format!("-f {format}")).stdout, "{name}");
    }
}

#[test]
fn json_is_short_for_the_format() {
    for command in ["status", "quorum", "plan pause", "show config"] {
        assert_same(&format!("{command} --format json {CLUSTER}"), &format!("{command} --json {CLUSTER}"));
    }
    assert_same("schema", "schema --json");
    run("rules --json --format text").exits(2);
}

#[test]
fn words_filter_the_rules() {
    let codes = |words: &str| -> Vec<Value> {
        let list: Value = serde_json::from_str(&run(&format!("rules --json {words}")).exits(0).stdout).expect("JSON");
        list["rules"].as_array().expect("a list").iter().map(|rule| rule["code"].clone()).collect()
    };
    assert!(codes("TTL").contains(&"PTL201".into()) && !codes("ttl").contains(&"PTL102".into()));
    assert!((1..codes("ttl").len()).contains(&codes("ttl zookeeper").len()));
    assert_eq!(codes("--select PTL201"), ["PTL201"]);
    assert_eq!(codes("list"), codes(""));
    assert!(codes("zzz").is_empty());
    assert_prints("rules zzz", &["no rule matches 'zzz'"]);
    assert_fits_80_columns(&run("rules").stdout);
}

#[test]
fn keys_and_variables_are_explained() {
    assert_prints("explain ttl", &["a whole number", "30 s", "edit-config", "next HA loop", "PTL201"]);
    assert_same("explain ttl", "explain bootstrap.dcs.ttl");
    assert_same("explain postgresql.use_pg_rewind", "explain use_pg_rewind");
    assert_same("explain etcd3.hosts", "explain PATRONI_ETCD3_HOSTS");
    assert_same("explain log.level", "explain PATRONI_LOGLEVEL");
    assert_prints("explain listen", &["restapi.listen", "postgresql.listen"]);
    assert_prints("explain shared_buffers", &["restart of PostgreSQL"]);
    assert_prints("explain tll", &["did you mean ttl?"]);
    run("explain postgresql.parameters.no_such_thing").exits(2);
}

#[test]
fn every_term_of_the_glossary_is_explained() {
    for heading in include_str!("../../docs/glossary.md").lines().filter_map(|line| line.strip_prefix("### ")) {
        for term in heading.split(", ") {
            assert_prints(&format!("explain {}", term.to_lowercase()), &[&format!("{heading}\n  ")]);
        }
    }
    assert_prints("explain glossary", &["UNDETERMINED", "split-brain"]);
    assert_prints("explain split brian", &["did you mean split-brain?"]);
}

#[test]
fn a_rule_page_shows_the_finding_and_no_test_marks() {
    assert_prints("explain PTL102", &["error[PTL102]", "The fix changes patroni.yml"]);
    assert_prints("explain PTL102 -v", &["note[PTL102]", "Not reported"]);
    assert!(!run("explain PTL102 -v").stdout.contains('^'));
    let page = run("explain PTL314").stdout;
    assert!(page.contains("[PTL314]") && !page.contains("api_url") && !page.contains("The fix changes"), "{page}");
}

#[test]
fn likely_guesses_are_pointed_to_what_works() {
    assert_prints("lint", &["use 'patrolint check'"]);
    assert_prints("patroni.yml", &["put a command before the path"]);
    assert_prints("-c patroni.yml check", &["put -c after the command"]);
    assert_prints("quorum --cluster demo", &["use --scope NAME"]);
    assert_prints("check --watch 5", &["--watch=5"]);
    assert_prints("wait leader=pg1 --timeout 5m", &["add --online"]);
    assert_prints("wait leader=pg1 --timeout 25h", &["at most 86400 seconds"]);
}
