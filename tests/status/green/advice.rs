//! What patrolint changes or suggests does no harm.

use std::os::unix::fs::{MetadataExt, PermissionsExt};

use patrolint_lint::pages::registry::Registry;
use patrolint_model::syntax::shell::quoted;
use regex::Regex;

use crate::status::green::{ask, run};
use crate::support::program::{file, finish, folder, program};

const MISSPELT: &str =
    "scope: demo\nname: pg1\ntags:\n  nofailovr: true\npostgresql:\n  parameters:\n    archive_timeout: 10:00\n";

#[test]
fn a_fix_changes_the_file_in_place_and_keeps_the_value_in_use() {
    let top = folder("green-fix");
    let path = file(&top, "node/patroni.yml", MISSPELT);
    std::fs::set_permissions(&path, PermissionsExt::from_mode(0o640)).expect("it is ours");
    std::fs::hard_link(&path, top.join("link")).expect("a link can be made");
    // Only root can give a file away.
    let _ = std::os::unix::fs::chown(&path, Some(5432), Some(5432));
    let identity = || std::fs::metadata(&path).map(|it| (it.ino(), it.uid(), it.gid(), it.mode())).expect("it exists");
    let before = identity();
    finish(&mut program(&["check", "--isolated", "--fix", &path]));
    assert_eq!(identity(), before);
    let expected = MISSPELT.replace("nofailovr", "nofailover").replace("10:00", "600");
    assert_eq!(std::fs::read_to_string(top.join("link")).expect("it exists"), expected);
    assert_eq!(std::fs::read_dir(top.join("node")).expect("it exists").count(), 1, "a copy is left behind");
}

#[test]
fn a_read_only_file_is_not_fixed() {
    let path = file(&folder("green-read-only"), "patroni.yml", MISSPELT);
    std::fs::set_permissions(&path, PermissionsExt::from_mode(0o444)).expect("it is ours");
    finish(&mut program(&["check", "--isolated", "--fix", &path])).exits(2).says("read-only");
    assert_eq!(std::fs::read_to_string(&path).expect("it exists"), MISSPELT);
}

#[test]
fn a_fix_does_not_follow_a_linked_folder_out_of_the_repository() {
    let top = folder("green-linked-folder");
    let outside = file(&top, "outside/node/patroni.yml", MISSPELT);
    let inside = file(&top, "repository/.hidden/patroni.yml", MISSPELT);
    std::os::unix::fs::symlink("../outside", top.join("repository/out")).expect("a link can be made");
    std::os::unix::fs::symlink(".hidden", top.join("repository/in")).expect("a link can be made");
    let content = |path: &str| std::fs::read_to_string(path).expect("it exists");
    let fix =
        |folder: &str, path| finish(program(&["check", "--isolated", "--fix", path]).current_dir(top.join(folder)));
    for (folder, path) in [("repository", "."), ("", "repository"), ("", "./repository/"), ("outside", "../repository")]
    {
        fix(folder, path).says("out/node/patroni.yml: not fixed");
        assert_eq!(content(&outside), MISSPELT, "{path}");
    }
    assert_ne!(content(&inside), MISSPELT);
    // Whoever names the link means its target.
    fix("repository", "out");
    assert_ne!(content(&outside), MISSPELT);
}

#[test]
fn a_shell_reads_a_quoted_word_as_it_was() {
    for word in ["pg1", "", "a b", "$(id)", "`id`", "it's", "a;b|c&d", "*", "~", "#", "\\", "!x", "{a,b}"] {
        let output = std::process::Command::new("sh").arg("-c").arg(format!("printf '[%s]' {}", quoted(word))).output();
        assert_eq!(String::from_utf8_lossy(&output.expect("sh runs").stdout), format!("[{word}]"));
    }
}

#[test]
fn every_value_in_the_command_of_a_rule_is_quoted() {
    let argument = r#"\s+(?:-[-\w]+|(?:[^\s{;,"]*\{\{[^}]*\}\})+[^\s{;,"]*|[^\s{;,"]*=[^\s{;,"]*)"#;
    let command = Regex::new(&format!(r"(?:(?:patronictl|patrolint|etcdctl|kubectl) [a-z-]+|curl)(?:{argument})+"))
        .expect("a pattern");
    let value = Regex::new(r"\{\{[^}]*\}\}").expect("a pattern");
    let mut count = 0;
    for rule in Registry::builtin().rules() {
        for (_, template) in rule.page().templates() {
            for found in command.find_iter(template).flat_map(|command| value.find_iter(command.as_str())) {
                assert!(found.as_str().contains("quote"), "{}: {}", rule.code(), found.as_str());
                count += 1;
            }
        }
    }
    assert!(count > 30, "only {count} values were found");
}

#[test]
fn a_hostile_name_is_never_a_bare_word_of_a_command() {
    let command = Regex::new(r"(patronictl|etcdctl|patrolint|curl|ssh) [-a-z]+( -[-a-z]+| [\w./=-]+)* [\w./=-]*\$\(")
        .expect("a pattern");
    for capture in [
        "quorum-405-3n-nc1",
        "sync-405-3n-candidate-not-sync",
        "strict-no-standby-415",
        "paused-415",
        "scheduled-switchover-415",
    ] {
        let top = folder("green-hostile");
        let dump =
            std::fs::read_to_string(format!("fixtures/captured/{capture}/dcs/etcdctl-get.simple.txt")).expect("a dump");
        file(&top, "dump.txt", dump.replace("/demo/", "/a$(id)/").replace("pg2", "b$(id)"));
        let questions = [
            "check",
            "quorum",
            "predict crash",
            "predict dcs-outage",
            "predict switchover --candidate b$(id)",
            "show cluster",
            "diagnose",
        ];
        for question in questions {
            let output = run(&top, question).output();
            assert_eq!(command.find(&output).map(|found| found.as_str()), None, "{capture}: {question}");
        }
    }
}

#[test]
fn a_wrong_bin_dir_leads_to_no_destructive_advice() {
    let top = folder("green-bin-dir");
    let log = "2026-01-02 03:04:05,678 ERROR: Error when calling pg_controldata: FileNotFoundError(2, 'No such file or directory')\n\
               2026-01-02 03:04:05,679 INFO: data dir for the cluster is not empty, but system ID is invalid; consider doing reinitialize\n";
    file(&top, "pg1.log", log);
    let diagnosis = ask(&top, "diagnose").exits(1);
    assert_eq!(diagnosis.each("incidents/chain/code"), ["PTD353", "PTD354"]);
    assert!(!diagnosis.to_string().contains("patronictl remove"), "{diagnosis}");
    // No advice may touch the data directory.
    insta::assert_snapshot!(diagnosis.lines("incidents/ways_out"));
}
