//! Fixes remove what they are for, and change nothing else.

use std::collections::BTreeSet;

use patrolint_evidence::snapshot::Snapshot;
use patrolint_lint::findings::{Outcome, check};
use patrolint_lint::pages::example::{Example, examples};
use patrolint_lint::pages::registry::Registry;
use patrolint_model::problem::Problem;
use patrolint_model::syntax::edit;

use crate::support::program::{file, finish, folder, program};

/// Rules whose findings have a fix, at least: misspelt, misplaced and renamed keys, quotes, types, words, timing, lines of `pg_hba`.
const FIXED: [&str; 17] = [
    "PTL004", "PTL005", "PTL007", "PTL008", "PTL009", "PTL010", "PTL101", "PTL107", "PTL120", "PTL121", "PTL123",
    "PTL137", "PTL163", "PTL201", "PTL702", "PTL704", "PTL705",
];

fn findings(registry: &Registry, example: &Example) -> (Snapshot, Vec<Problem>) {
    let snapshot = example.snapshot();
    let judgements = check(registry, &snapshot, example.given);
    let findings = judgements.into_iter().flat_map(|(_, _, outcome)| match outcome {
        Outcome::Checked(findings) => findings,
        Outcome::NotApplicable | Outcome::Unknown { .. } => Vec::new(),
    });
    (snapshot, findings.collect())
}

#[test]
fn a_fix_removes_its_finding_in_every_example() {
    let registry = Registry::builtin();
    let (mut fixed, mut wrong) = (BTreeSet::new(), Vec::new());
    for rule in registry.rules() {
        for example in examples(rule.markdown()).into_iter().filter(|example| example.is_bad) {
            let (snapshot, found) = findings(&registry, &example);
            for finding in found {
                let Some(fix) = &finding.fix else { continue };
                let id = fix.edits[0].span.source;
                let source = snapshot.sources.get(id);
                let is_input = |(name, _): &(String, String)| name.split(' ').next() == Some(&source.name);
                let Some(input) = example.inputs.iter().position(is_input) else { continue };
                let place = format!("{} in '{}' of {}", finding.code, example.heading, rule.code());
                let Some(rewritten) = edit::apply(&snapshot.sources, id, &[fix]) else {
                    wrong.push(format!("{place}: {fix:?} cannot be applied"));
                    continue;
                };
                let after = rewritten.of_file(source.expose().as_bytes()).expect("it is the same text");
                let after = String::from_utf8(after.to_vec()).expect("it is UTF-8");
                let mut again = example.clone();
                let suffix = if source.name.ends_with(".yml") { " whole" } else { "" };
                again.inputs[input] = (format!("{}{suffix}", source.name), after.clone());
                let (_, remaining) = findings(&registry, &again);
                if remaining.iter().any(|other| (&other.code, &other.message) == (&finding.code, &finding.message)) {
                    wrong.push(format!("{place}: {} remains in\n{after}", finding.message));
                }
                fixed.insert(finding.code.clone());
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let missing: Vec<&str> = FIXED.into_iter().filter(|code| !fixed.contains(*code)).collect();
    assert!(missing.is_empty(), "no example of {missing:?} has a fix");
}

/// A file with a mistake of each kind.
const BEFORE: &str = "\
# Node 1
scope: demo
name: pg1
nofailover: false  # may lead

etcd3:
  hosts: [192.0.2.11:2379, 192.0.2.12:2379, 192.0.2.13:2379]
restapi:
  listen: 0.0.0.0:8008
  conect_address: 192.0.2.1:8008
  authentication: {username: patroni, password: correct horse}  # from the vault
log:
  level: INFOO
  max_queue_size: \"1000\"
bootstrap:
  dcs:
    ttl: 10            # seconds
    loop_wait: 5
    retry_timeout: 3
    maximum_lag_on_failver: 1048576
postgresql:
  listen: 0.0.0.0:5432
  connect_address: 192.0.2.1:5432
  data_dir: /var/lib/postgresql/15/main
  # Memory
  shared_buffers: 4GB
  authentication: {superuser: {username: postgres, password: hunter2}, replication: {username: replicator}}
  pg_hba:
  - host all all 192.0.2.0/24 scram-sha256
  - host replication replicator 192.0.2.0/24 scram-sha-256
  - host replication replicator 127.0.0.1/32 scram-sha-256
  - host all postgres 127.0.0.1/32 scram-sha-256
";

/// The same without them.
const AFTER: &str = "\
# Node 1
scope: demo
name: pg1
tags:
  nofailover: false  # may lead

etcd3:
  hosts: [192.0.2.11:2379, 192.0.2.12:2379, 192.0.2.13:2379]
restapi:
  listen: 0.0.0.0:8008
  connect_address: 192.0.2.1:8008
  authentication: {username: patroni, password: correct horse}  # from the vault
log:
  level: INFO
  max_queue_size: 1000
bootstrap:
  dcs:
    ttl: 20            # seconds
    loop_wait: 5
    retry_timeout: 3
    maximum_lag_on_failover: 1048576
postgresql:
  listen: 0.0.0.0:5432
  connect_address: 192.0.2.1:5432
  data_dir: /var/lib/postgresql/15/main
  # Memory
  parameters:
    shared_buffers: 4GB
  authentication: {superuser: {username: postgres, password: hunter2}, replication: {username: replicator}}
  pg_hba:
  - host all all 192.0.2.0/24 scram-sha-256
  - host replication replicator 192.0.2.0/24 scram-sha-256
  - host replication replicator 127.0.0.1/32 scram-sha-256
  - host all postgres 127.0.0.1/32 scram-sha-256
";

#[test]
fn a_file_is_corrected_and_keeps_comments_order_and_style() {
    for newline in ["\n", "\r\n"] {
        let top = folder("fixes-file");
        let path = file(&top, "patroni.yml", BEFORE.replace('\n', newline));
        let run = |options: &[&str]| finish(program(&[&["check"], options].concat()).current_dir(&top));
        let text = || std::fs::read_to_string(&path).expect("the file is there");

        let diff = run(&["--diff", "patroni.yml"]).exits(1);
        assert!(
            diff.stdout.contains("\n-  level: INFOO") && diff.stdout.contains("\n+  level: INFO"),
            "{}",
            diff.stdout
        );
        assert!(!diff.output().contains("horse") && !diff.output().contains("hunter2"), "{}", diff.stdout);
        assert_eq!(text(), BEFORE.replace('\n', newline), "--diff changes nothing");

        let fixed = run(&["--fix", "--fail-on", "warning", "patroni.yml"]).exits(0);
        assert_eq!(text(), AFTER.replace('\n', newline));
        assert_eq!(fixed.stderr, "patroni.yml: 8 findings fixed\n");
        assert_eq!(run(&["--diff", "patroni.yml"]).exits(0).output(), "");
    }
}

#[test]
fn a_choice_requires_unsafe_fixes() {
    let top = folder("fixes-unsafe");
    let text = AFTER.replace("retry_timeout: 3", "retry_timeout: 10").replace("0/24 scram-sha-256", "0/24 password");
    let path = file(&top, "patroni.yml", &text);
    let run = |options: &[&str]| finish(program(&[&["check", "patroni.yml"], options].concat()).current_dir(&top));
    run(&["--fix"]).exits(0);
    assert_eq!(std::fs::read_to_string(&path).expect("the file is there"), text);
    run(&["--fix", "--unsafe-fixes"]).exits(0);
    let expected = text.replace("ttl: 20", "ttl: 25").replace("24 password", "24 scram-sha-256");
    assert_eq!(std::fs::read_to_string(&path).expect("the file is there"), expected);
}

#[test]
fn a_configuration_inside_a_manifest_is_corrected_in_its_place() {
    let top = folder("fixes-embedded");
    let manifest = |text: &str| {
        let lines = text.lines().map(|line| if line.is_empty() { "\n".to_owned() } else { format!("    {line}\n") });
        let head = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  patroni.yml: |\n";
        head.to_owned() + &lines.collect::<String>()
    };
    let path = file(&top, "configmap.yml", manifest(BEFORE));
    finish(program(&["check", "--fix", "."]).current_dir(&top)).exits(0);
    assert_eq!(std::fs::read_to_string(path).expect("the file is there"), manifest(AFTER));
}
