//! One mistake is one finding, and what does not matter for the input is left out but accounted for.

use std::fs;
use std::path::PathBuf;

use serde_json::Value;

use super::discovery::{CLEAN, node, outcome};
use super::{check, run};
use crate::support::folder::folder;

/// The files of three nodes, each changed by `edit` with its number.
fn cluster(name: &str, edit: impl Fn(usize, String) -> String) -> PathBuf {
    let file =
        |number| (format!("pg{number}.yml"), edit(number, node(&format!("pg{number}"), &format!("172.30.5.{number}"))));
    let files = [1, 2, 3].map(file);
    folder("noise", name, &files.each_ref().map(|(name, text)| (name.as_str(), text.as_str())))
}

fn with_typo(_: usize, text: String) -> String {
    text.replace("loop_wait:", "loop_wiat:")
}

#[test]
fn a_shared_mistake_is_one_finding_in_every_format() {
    let folder = cluster("shared", with_typo);
    let printed = |format| run(&folder, &["check", "--format", format, "."]).1;
    let json = |format| serde_json::from_str::<Value>(&printed(format)).expect("it is JSON");
    let report = json("json");
    let finding = &report["findings"][0];
    assert_eq!((&report["summary"]["warnings"], &finding["code"]), (&1.into(), &"PTL101".into()));
    for list in [&finding["labels"], &finding["fix"]["edits"]] {
        let files: Vec<_> = list.as_array().expect("a list").iter().map(|it| it["file"].as_str()).collect();
        assert_eq!(files, ["pg1.yml", "pg2.yml", "pg3.yml"].map(Some));
    }
    assert_eq!(json("sarif")["runs"][0]["results"][0]["relatedLocations"].as_array().map(Vec::len), Some(2));
    for format in ["checkstyle", "concise", "github", "gitlab", "jsonl", "sarif"] {
        let text = printed(format);
        assert_eq!(text.matches("unknown key loop_wiat").count(), 1, "{text}");
        assert!(text.contains("pg2.yml") && text.contains("pg3.yml"), "{text}");
    }
    assert!(printed("nagios").contains("warnings: 1,"));
    run(&folder, &["check", "--fix", "."]);
    assert!(!printed("concise").contains("loop_wiat"));
}

#[test]
fn variants_of_one_member_have_findings_of_their_own() {
    let folder =
        cluster("variants", |number, text| with_typo(number, text).replace(&format!("name: pg{number}"), "name: pg"));
    assert_eq!(check(&folder).1.iter().filter(|it| it.code == "PTL101").count(), 3);
}

#[test]
fn baselines_and_comments_match_each_place() {
    let places = |folder: &PathBuf| {
        let (_, text) = run(folder, &["check", "--format", "concise", "--baseline", "../known.json", "."]);
        ["pg1.yml", "pg2.yml", "pg3.yml"]
            .map(|file| text.split("loop_wiat").count() == 2 && text.contains(&format!("{file}:")))
    };
    let before = cluster("known", |number, text| if number == 1 { with_typo(number, text) } else { text });
    fs::write(before.join("../known.json"), run(&before, &["baseline", "."]).1).expect("the folder is writable");
    let allowed = |number, text| match number {
        2 => with_typo(number, text).replace("wiat: 10", "wiat: 10 # patrolint: allow[PTL101] on purpose"),
        _ => with_typo(number, text),
    };
    assert_eq!(places(&cluster("known", with_typo)), [false, true, true]);
    assert_eq!(places(&cluster("known", allowed)), [false, false, true]);
}

/// Sets a parameter in `bootstrap.dcs`, and another value in the node's own section.
fn with_parameter(text: &str, dynamic: &str, local: Option<&str>) -> String {
    let text = text.replace("        wal_log_hints", &format!("        {dynamic}\n        wal_log_hints"));
    text + &local.map(|local| format!("  parameters:\n    {local}\n")).unwrap_or_default()
}

#[test]
fn a_dynamic_value_is_reported_unless_every_node_overrides_it() {
    let all = cluster("overridden", |_, text| with_parameter(&text, "fsync: 'off'", Some("fsync: 'on'")));
    let (code, text) = run(&all, &["check", "-v", "."]);
    assert!(code == 0 && text.contains("PTL113 unsafe-durability-guc: every node overrides"), "{text}");
    let some =
        cluster("partly", |number, text| with_parameter(&text, "fsync: 'off'", (number < 3).then_some("fsync: 'on'")));
    let wrong = cluster("wrongly", |_, text| with_parameter(&text, "fsync: 'off'", Some("fsync: false")));
    for folder in [some, wrong] {
        assert!(check(&folder).1.iter().any(|it| it.code == "PTL113" && it.severity == "error"));
    }
    // Patroni takes this parameter only from the dynamic configuration.
    let controlled =
        cluster("controlled", |_, text| with_parameter(&text, "max_connections: 10", Some("max_connections: 200")));
    assert!(check(&controlled).1.iter().any(|it| it.code == "PTL111"));
}

#[test]
fn a_comment_for_an_overridden_value_is_not_unused() {
    let dynamic = "fsync: 'off' # patrolint: allow[PTL113] the nodes turn it on";
    let folder = cluster("comment", |_, text| with_parameter(&text, dynamic, Some("fsync: 'on'")));
    assert!(check(&folder).1.iter().all(|it| it.code != "PTL901"));
}

#[test]
fn a_rule_for_maintenance_has_to_be_selected() {
    let standby = "    synchronous_mode: true\n    standby_cluster: {host: 10.1.0.1, port: 5432}\n    ttl: 30";
    let folder = cluster("maintenance", |_, text| text.replace("    ttl: 30", standby));
    let printed = |options: &[&str]| run(&folder, &[&["check", "--patroni-version", "3.1.2", "."], options].concat()).1;
    assert!(!printed(&[]).contains("PTL324") && printed(&[]).contains("Left out 1 finding"));
    assert!(printed(&["-v"]).contains("it matters only before maintenance"));
    assert!(printed(&["--select", "PTL324"]).contains("warning[PTL324]"));
}

#[test]
fn a_demo_password_is_a_note_in_a_file_that_compose_mounts() {
    let text = node("pg1", "172.30.5.1").replace("Kd3-otter-Wp88", "postgres");
    let compose = "services:\n  pg1:\n    image: patroni\n    environment: {PATRONI_NAME: pg1}\n    volumes: ['./patroni.yml:/patroni.yml']\n";
    assert_eq!(outcome("password-mounted", &[("patroni.yml", &text), ("compose.yml", compose)]), CLEAN);
    assert_eq!(outcome("password-alone", &[("patroni.yml", &text)]).1, ["PTL711"]);
}

#[test]
fn bootstrap_users_matters_only_for_roles_that_patroni_does_not_create() {
    let with = |role: &str| {
        node("pg1", "172.30.5.1")
            .replace("  initdb:", &format!("  users:\n    {role}: {{options: [replication]}}\n  initdb:"))
    };
    assert_eq!(outcome("users-own", &[("patroni.yml", &with("replicator"))]), CLEAN);
    assert_eq!(outcome("users-sample", &[("patroni.yml", &with("admin"))]), CLEAN);
    assert_eq!(outcome("users-other", &[("patroni.yml", &with("barman"))]).1, ["PTL122"]);
}

#[test]
fn a_baseline_matches_from_any_working_directory() {
    let top = cluster("anywhere", with_typo);
    let (above, below) = (top.parent().expect("it has a parent").to_owned(), top.join("ci"));
    fs::create_dir_all(&below).expect("the folder is writable");
    let absolute = top.to_str().expect("it is text");
    let name = top.file_name().and_then(|name| name.to_str()).expect("it has a name");
    let spellings = [(&top, "."), (&top, absolute), (&above, name), (&below, "..")];
    let assert_matches = |file: &str| {
        for (folder, path) in spellings {
            let (code, text) = run(folder, &["check", "--fail-on", "warning", "--baseline", file, path]);
            assert_eq!(code, 0, "{file} for {path}: {text}");
        }
    };
    for file in [format!("{absolute}/known.json"), format!("{absolute}/ci/known.json")] {
        for (folder, path) in spellings {
            run(folder, &["baseline", "-o", &file, path]);
            assert_matches(&file);
        }
        // Like one of an earlier version, this does not say where its names start.
        fs::write(&file, run(&top, &["baseline", "."]).1).expect("the folder is writable");
        assert_matches(&file);
    }
}

#[test]
fn a_baseline_moves_with_its_checkout_and_covers_no_namesake() {
    let text = with_typo(1, node("pg1", "172.30.5.1"));
    let top =
        folder("noise", "moved", &[("one/pg1.yml", &text), ("pg1.yml", &text.replace("scope: ", "scope: other-"))]);
    run(&top, &["baseline", "-o", "one/known.json", top.join("one").to_str().expect("it is text")]);
    let _ = fs::remove_dir_all(top.join("two"));
    fs::rename(top.join("one"), top.join("two")).expect("the folder is writable");
    let (_, report) = run(&top, &["check", "--json", "--baseline", "two/known.json", "."]);
    let report: Value = serde_json::from_str(&report).expect("it is JSON");
    let typos = report["findings"].as_array().expect("a list").iter().filter(|it| it["code"] == "PTL101");
    let labels = typos.flat_map(|it| it["labels"].as_array().expect("a list"));
    assert_eq!(Vec::from_iter(labels.map(|label| label["file"].as_str())), [Some("pg1.yml")]);
}

#[test]
fn a_note_that_most_repositories_get_is_only_named() {
    let folder = cluster("usual", |_, text| text.replace("all all 172.30.5.0/24", "all all 0.0.0.0/0"));
    let printed = |options: &[&str]| run(&folder, &[&["check", "."], options].concat()).1;
    assert!(check(&folder).1.iter().all(|it| it.code != "PTL706") && printed(&[]).contains("(PTL706"));
    assert!(printed(&["--select", "PTL706"]).contains("note[PTL706]"));
    assert!(printed(&["--profile", "audit"]).contains("error[PTL706]"));
}

#[test]
fn several_nodes_without_pg_hba_get_a_warning() {
    let without_lines = |_, text: String| {
        let is_rule =
            |line: &&str| ["pg_hba:", "- host ", "- local "].iter().any(|start| line.trim().starts_with(start));
        text.split_inclusive('\n').filter(|line| !is_rule(line)).collect()
    };
    let findings = check(&cluster("no-lines", without_lines)).1;
    assert!(findings.iter().any(|it| it.code == "PTL715" && it.severity == "warning"));
}
