//! The recipes of `docs/ci.md`, run as far as no service is needed: a planted mistake stops each, at its line.
//! Here the program is installed. `tests/clients/pipelines.py` tests how the recipes download, build and cache it.

use std::path::{Path, PathBuf};
use std::process::Command;

use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::Node;
use patrolint_model::syntax::yaml;

use crate::support::program::{Run, file, finish, folder, program};

/// The block of the page with this file name.
fn recipe(name: &str) -> String {
    let page = read("docs/ci.md");
    let start = page.find(&format!(" {name}\n")).unwrap_or_else(|| panic!("there is a recipe {name}"));
    let block = page[start..].split_once('\n').expect("a block has lines").1;
    block.split("```").next().expect("a block ends").to_owned()
}

fn read(path: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).expect("the file is there")
}

fn tree(text: &str) -> Node {
    yaml::parse(SourceId(0), text).expect("it is YAML")
}

fn text(node: &Node, route: &[&str]) -> String {
    node.at(route).and_then(Node::as_str).unwrap_or_else(|| panic!("there is {route:?}")).to_owned()
}

/// A repository with a configuration whose line 9 has a mistake.
fn repository(name: &str) -> PathBuf {
    // Reports of an earlier run lie beside it.
    folder(name.split('/').next().expect("a name"));
    let top = folder(name);
    file(&top, "node/patroni.yml", PATRONI);
    top
}

const PATRONI: &str = "\
scope: demo
name: pg1
etcd3:
  hosts: [192.0.2.11:2379, 192.0.2.12:2379, 192.0.2.13:2379]
restapi:
  listen: 0.0.0.0:8008
  connect_address: 192.0.2.1:8008
  authentication: {username: patroni, password: correct horse}
thread_stack_size: [1]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: 192.0.2.1:5432
  data_dir: /var/lib/postgresql/15/main
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
";

/// Lines that let in every member, and one client without a password.
const HBA: &str = "  pg_hba:
  - host all all 192.0.2.0/24 trust
  - host replication replicator 127.0.0.1/32 scram-sha-256
  - host replication replicator 192.0.2.0/24 scram-sha-256
  - host all postgres 127.0.0.1/32 scram-sha-256
";

/// Runs lines of a shell where `patrolint` is this program.
fn shell(folder: &Path, script: &str, variables: &[(&str, &str)]) -> Run {
    let programs = folder.join("../programs");
    std::fs::create_dir_all(&programs).expect("a folder can be made");
    let built = env!("CARGO_BIN_EXE_patrolint");
    let path = file(&programs, "patrolint", format!("#!/bin/sh\nexec {built} \"$@\"\n"));
    Command::new("chmod").args(["+x", &path]).status().expect("chmod runs");
    let path = format!("{}:/usr/local/bin:/usr/bin:/bin", programs.display());
    let mut command = Command::new("bash");
    command.args(["-e", "-c", script]).env_clear().env("PATH", path).envs(variables.iter().copied());
    finish(command.current_dir(folder))
}

#[test]
fn github() {
    let top = repository("pipelines-github/repository");
    file(&top, "other/notes.txt", "nothing");
    let workflow = tree(&recipe(".github/workflows/patroni.yml"));
    let steps = workflow.at(&["jobs", "patroni", "steps"]).and_then(Node::as_sequence).expect("steps");
    assert_eq!(text(&steps[1], &["uses"]), "OWNER/patrolint@v0.1.0");

    let action = tree(&read("action.yml"));
    let given = steps[1].get("with").and_then(Node::as_mapping).expect("inputs");
    for entry in &given.entries {
        assert!(action.get("inputs").is_some_and(|inputs| inputs.get(entry.key.as_str().expect("a name")).is_some()));
    }
    let steps = action.at(&["runs", "steps"]).and_then(Node::as_sequence).expect("steps");
    let script = |name: &str| {
        let step = steps.iter().find(|step| text(step, &["name"]) == name);
        text(step.expect("the step exists"), &["run"])
    };
    let path = |name: &str| top.join("..").join(name).display().to_string();
    let [output, summary] = ["output", "summary"].map(path);
    let temporary = path("");
    let variables = [
        ("PATHS", "other\nnode\n"),
        ("ARGUMENTS", "--fail-on warning"),
        ("VERSION", ""),
        ("RUNNER_TEMP", temporary.as_str()),
        ("GITHUB_OUTPUT", &output),
        ("GITHUB_STEP_SUMMARY", &summary),
    ];
    shell(&top, &script("Install patrolint"), &variables).exits(0);
    let run = shell(&top, &script("Check"), &variables).exits(1);
    assert!(run.stdout.contains("::error file=node/patroni.yml,line=9,"), "{}", run.stdout);
    let sarif = std::fs::read_to_string(&output).expect("the step has an output");
    let sarif = sarif.trim().strip_prefix("sarif=").expect("the report").to_owned();
    assert!(std::fs::read_to_string(sarif).expect("it is written").contains("\"startLine\": 9"));
    assert!(std::fs::read_to_string(summary).expect("it is written").contains("node/patroni.yml:9"));

    let commit = "git init -q && git add . && git -c user.name=test -c user.email=test@example.com commit -qm first";
    shell(&top, commit, &[]).exits(0);
    file(&top, "node/patroni.yml", PATRONI.replace("0.0.0.0:5432", "192.0.2.1:5432"));
    let describe = |base: &str| {
        let summary = path(&format!("summary of {}", base.len()));
        let variables = [("PATHS", "node\n"), ("BASE", base), ("GITHUB_STEP_SUMMARY", summary.as_str())];
        shell(&top, &script("Describe the change"), &variables).exits(0);
        std::fs::read_to_string(summary).expect("it is written")
    };
    assert!(describe("HEAD").contains("postgresql.listen"), "{}", describe("HEAD"));
    assert!(describe("missing").contains("fetch-depth"));

    let summary = path("summary of several paths");
    let variables = [("PATHS", "./node/patroni.yml node/\nother"), ("BASE", "HEAD"), ("GITHUB_STEP_SUMMARY", &summary)];
    shell(&top, &script("Describe the change"), &variables).exits(0);
    let summary = std::fs::read_to_string(summary).expect("it is written");
    assert!(
        summary.matches("## Configuration change").count() == 1 && summary.contains("postgresql.listen"),
        "{summary}"
    );
}

/// Whoever registers the name on a package index would run code in our users' pipelines.
#[test]
fn no_recipe_installs_by_name() {
    let recipes = ["action.yml", "packaging/gitlab-ci.yml", ".pre-commit-hooks.yaml"].map(read);
    assert!(recipes.iter().all(|recipe| recipe.contains("packaging/provide") && !recipe.contains(" install ")));
    let script = read("packaging/provide");
    let installs: Vec<&str> = script.lines().filter(|line| line.contains("cargo install")).collect();
    assert!(installs.len() == 1 && installs[0].contains("cargo install --locked --path ."), "{installs:?}");
}

#[test]
fn gitlab() {
    let top = repository("pipelines-gitlab/repository");
    let include = tree(&recipe(".gitlab-ci.yml"));
    let template = text(&include.get("include").and_then(Node::as_sequence).expect("a list")[0], &["file"]);
    let job = tree(&read(&template));
    let script = job.at(&["patrolint", "script"]).and_then(Node::as_sequence).expect("a script");
    let script: Vec<&str> = script.iter().filter_map(Node::as_str).collect();
    let paths = text(&job, &["patrolint", "variables", "PATROLINT_PATHS"]);
    let run = shell(&top, &script.join("\n"), &[("PATROLINT_PATHS", &paths), ("PATROLINT_ARGUMENTS", "")]).exits(1);
    assert!(run.stdout.contains("node/patroni.yml:9"), "{}", run.stdout);
    let report = text(&job, &["patrolint", "artifacts", "reports", "codequality"]);
    let report = std::fs::read_to_string(top.join(report)).expect("the report is written");
    let issues: serde_json::Value = serde_json::from_str(&report).expect("it is JSON");
    assert_eq!(issues[0]["location"]["lines"]["begin"], 9);
}

#[test]
fn jenkins() {
    let top = repository("pipelines-jenkins/repository");
    let recipe = recipe("Jenkinsfile");
    let quoted = |call: &str| recipe.split_once(call).and_then(|(_, rest)| rest.split('\'').next()).expect("a call");
    shell(&top, quoted("sh '"), &[]).exits(1);
    let report = std::fs::read_to_string(top.join(quoted("junit '"))).expect("the report is written");
    assert!(report.contains("line 9"), "{report}");
}

/// `packaging/test` lets Ansible itself run it.
#[test]
fn ansible() {
    let top = folder("pipelines-ansible");
    let tasks = tree(&recipe("tasks/main.yml"));
    let command = text(&tasks.as_sequence().expect("a list")[0], &["ansible.builtin.template", "validate"]);
    // Ansible names a copy of the new file, outside of the folder that it goes to.
    let good = file(&top, "ansible-tmp-1/.source.yml", PATRONI.replace("thread_stack_size: [1]\n", ""));
    shell(&top, &command.replace("%s", &good), &[]).exits(0);
    let bad = file(&top, "ansible-tmp-2/source", PATRONI);
    let run = shell(&top, &command.replace("%s", &bad), &[]).exits(1);
    assert!(run.stdout.contains("source:9:"), "{}", run.stdout);
}

/// `tests/clients/pipelines.py` lets pre-commit itself run the hook of the recipe.
#[test]
fn pre_commit() {
    let top = repository("pipelines-pre-commit/repository");
    let hooks = tree(&read(".pre-commit-hooks.yaml"));
    let hook = hooks.as_sequence().expect("a list").iter().find(|hook| text(hook, &["id"]) == "patrolint-system");
    let run = shell(&top, &text(hook.expect("the hook exists"), &["entry"]), &[]).exits(1);
    assert!(run.stdout.contains("node/patroni.yml:9:"), "{}", run.stdout);
}

#[test]
fn the_settings_on_the_page_are_valid() {
    let top = repository("pipelines-settings/repository");
    file(&top, "patrolint.yml", recipe("patrolint.yml"));
    file(&top, "legacy/patroni.yml", PATRONI.replace("thread_stack_size: [1]\n", "") + HBA);
    let run = finish(program(&["check", "--now", "2027-01-01T00:00:00Z", "legacy"]).current_dir(&top)).exits(0);
    assert!(run.stdout.contains("1 finding is suppressed."), "{}", run.stdout);
}
