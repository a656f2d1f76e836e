//! `diff` of two checkouts: a copy changes nothing, and a value that reaches a service is never "NO CHANGES".

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use crate::support::program::{file, finish, folder, program};
use crate::support::schema::assert_valid;

const PLAYBOOK: &str = "- hosts: db\n  tasks:\n    - template: {src: patroni.yml.j2, dest: /etc/patroni.yml}\n";
const TEMPLATE: &str = "scope: orders
name: {{ inventory_hostname }}
restapi: {listen: '0.0.0.0:8008', connect_address: '{{ inventory_hostname }}:8008'}
etcd3: {hosts: 'kv1:2379,kv2:2379,kv3:2379'}
postgresql:
  listen: 0.0.0.0:5432
  connect_address: {{ address }}:5432
  data_dir: /srv/16/orders
  authentication: {superuser: {username: postgres}, replication: {username: copier, password: {{ secret }} }}
  parameters:
    shared_buffers: {{ buffers }}
";
const VARIABLES: &str = "buffers: 1GB\naddress: \"{{ ansible_eth0.ipv4.address }}\"\nsecret: Kq83hZp0vLw2\n";

/// An Ansible project with two inventories that use the same scope and the same names.
fn project(root: &Path) {
    file(root, "site.yml", PLAYBOOK);
    file(root, "templates/patroni.yml.j2", TEMPLATE);
    for inventory in ["prod", "stage"] {
        file(root, &format!("{inventory}/hosts.ini"), "[db]\nash\nelm\n");
        file(root, &format!("{inventory}/group_vars/db.yml"), VARIABLES);
    }
}

fn edit(path: &Path, old: &str, new: &str) {
    let text = fs::read_to_string(path).expect("a text");
    assert!(text.contains(old), "{old}");
    fs::write(path, text.replace(old, new)).expect("it is writable");
}

/// The headline and the JSON report of `diff` in a folder.
#[track_caller]
fn diff(top: &Path, arguments: &[&str]) -> (String, Value) {
    let run = |format| finish(program(&["diff", format]).args(arguments).current_dir(top));
    let report = run("--json");
    (run("-q").stdout, serde_json::from_str(&report.stdout).unwrap_or_else(|_| panic!("{}", report.output())))
}

/// The result of one edit of the project.
#[track_caller]
fn edited(test: &str, name: &str, old: &str, new: &str) -> (String, Value) {
    let top = folder(test);
    ["old", "new"].iter().for_each(|side| project(&top.join(side)));
    edit(&top.join("new").join(name), old, new);
    let answer = diff(&top, &["old", "new"]);
    assert_valid("diff.schema.json", &answer.1);
    answer
}

#[test]
fn a_change_belongs_to_its_inventory() {
    let (headline, report) = edited("checkouts-inventory", "stage/group_vars/db.yml", "1GB", "2GB");
    assert!(headline.starts_with("1 CHANGE"), "{headline}");
    let change = &report["changes"][0];
    assert_eq!((&change["takes"], &change["nodes"]), (&json!("restart-postgresql"), &json!(["ash", "elm"])));
    assert_eq!(change["cluster"], json!({"scope": "orders", "file": "stage/hosts.ini"}));
    assert_eq!(report["other_files"], json!([]));
}

#[test]
fn a_keyword_beside_a_role_does_not_hide_a_variable_of_that_name() {
    let top = folder("checkouts-role-keyword");
    for (side, port) in [("old", 5432), ("new", 5433)] {
        let root = top.join(side);
        file(&root, "site.yml", "- hosts: db\n  roles:\n    - {role: patroni, port: 2222}\n");
        file(&root, "roles/patroni/tasks/main.yml", "- template: {src: patroni.yml.j2, dest: /etc/patroni.yml}\n");
        file(&root, "roles/patroni/templates/patroni.yml.j2", TEMPLATE.replace("5432", "{{ port }}"));
        file(&root, "hosts.ini", "[db]\nash\nelm\n");
        file(&root, "group_vars/db.yml", format!("{VARIABLES}port: {port}\n"));
    }
    let changes = diff(&top, &["old", "new"]).1["changes"].to_string();
    assert!(changes.contains("0.0.0.0:5433") && !changes.contains("2222"), "{changes}");
}

#[test]
fn a_dependency_sees_the_variable_of_a_role_instead_of_that_of_its_entry() {
    let top = folder("checkouts-role-dependency");
    for (side, size) in [("old", "2GB"), ("new", "3GB")] {
        let root = top.join(side);
        project(&root);
        let roles = "  roles:\n    - {role: tuning, vars: {size: 9GB}}\n  tasks:";
        file(&root, "site.yml", PLAYBOOK.replace("  tasks:", roles));
        file(&root, "roles/tuning/meta/main.yml", "dependencies: [base]\n");
        file(&root, "roles/tuning/vars/main.yml", format!("size: {size}\n"));
        file(&root, "roles/base/tasks/main.yml", "- set_fact: {buffers: '{{ size }}'}\n");
    }
    let changes = diff(&top, &["old", "new"]).1["changes"].to_string();
    assert!(changes.contains("3GB") && !changes.contains("9GB"), "{changes}");
}

#[test]
fn an_unknown_value_changes_with_its_origin() {
    let (_, report) = edited("checkouts-unknown", "prod/group_vars/db.yml", "eth0", "eth1");
    assert_eq!(report["changes"][0]["key"], "postgresql.connect_address");
    assert!(report["changes"][0]["after"].as_str().is_some_and(|text| text.contains("ansible_eth1")), "{report}");
    let (_, report) = edited("checkouts-unknown", "prod/group_vars/db.yml", "1GB", "\"{{ lookup('env', 'SIZE') }}\"");
    assert_eq!(report["changes"][0]["takes"], "restart-postgresql");
}

#[test]
fn quotes_around_an_unknown_value_change_no_setting() {
    let top = folder("checkouts-quotes");
    for (side, password) in [("old", "${SECRET}"), ("new", "\"${SECRET}\"")] {
        let configuration = format!(
            "scope: orders\nname: ash\nrestapi:\n  listen: 0.0.0.0:8008\netcd3:\n  host: kv1:2379\npostgresql:\n  listen: 0.0.0.0:5432\n  \
             data_dir: /srv/16\n  authentication:\n    superuser:\n      password: {password}\n"
        );
        file(&top.join(side), "start.sh", format!("#!/bin/sh\ncat > /etc/patroni.yml <<END\n{configuration}END\n"));
    }
    let (_, report) = diff(&top, &["old", "new"]);
    assert_eq!((&report["nodes"][0]["compared"], &report["changes"]), (&json!("all"), &json!([])));
}

#[test]
fn a_changed_password_is_not_shown() {
    let (headline, report) = edited("checkouts-secret", "prod/group_vars/db.yml", "Kq83hZp0vLw2", "Xw51mTr7bNc9");
    assert!(headline.starts_with("1 CHANGE") && !report.to_string().contains("Xw51"), "{report}");
}

#[test]
fn a_removed_host_is_a_change() {
    let (_, report) = edited("checkouts-removed", "prod/hosts.ini", "elm\n", "");
    let expected =
        json!([{"place": "cluster orders in prod/hosts.ini", "key": "nodes", "before": "ash, elm", "after": "ash"}]);
    assert_eq!(report["state_changes"], expected);
}

#[test]
fn a_task_that_is_not_evaluated_is_named_and_a_comment_is_not() {
    let task = "tasks:\n    - lineinfile: {path: /etc/patroni.yml, line: 'namespace: /other'}\n";
    let (headline, report) = edited("checkouts-task", "site.yml", "tasks:\n", task);
    assert!(headline.starts_with("1 FILE CHANGED"), "{headline}");
    assert_eq!(report["other_files"], json!(["site.yml"]));
    let (headline, _) = edited("checkouts-task", "site.yml", "tasks:\n", "tasks:\n    # Patroni\n");
    assert!(headline.starts_with("NO CHANGES"), "{headline}");
}

#[test]
fn a_changed_file_counts_only_if_the_evaluation_reaches_it() {
    for (name, counts) in [
        ("roles/postgresql/tasks/main.yml", true),
        ("roles/web/tasks/main.yml", false),
        ("files/users.txt", false),
        (".site.env", true),
        (".editorconfig", false),
        ("shop/Cart.java", false),
        ("docs/guide.md", false),
    ] {
        let top = folder("checkouts-relevance");
        for side in ["old", "new"] {
            project(&top.join(side));
            file(&top.join(side), "start.sh", ". ./.site.env\nexec patroni /etc/patroni.yml\n");
            file(&top.join(side), name, format!("- value: {side}\n"));
        }
        let (headline, report) = diff(&top, &["old", "new"]);
        assert_eq!(report["other_files"], json!(Vec::from_iter(counts.then_some(name))), "{name}");
        assert_eq!(headline.starts_with("NO CHANGES"), !counts, "{name}: {headline}");
    }
}

#[test]
fn a_template_that_no_longer_yields_a_configuration_is_no_all_clear() {
    for text in ["", "{{ whole_file }}\n"] {
        let (headline, _) = edited("checkouts-emptied", "templates/patroni.yml.j2", TEMPLATE, text);
        assert!(headline.starts_with("UNDETERMINED"), "{headline}");
    }
}

#[test]
fn a_line_break_that_a_program_sees_is_a_change() {
    for (old, new, counts) in [
        ("{% endfor %}\nb: 1\n", "{% endfor %}\n\nb: 1\n", true),
        ("a: 1", "a: 1\n", true),
        ("a: 1\nb: 1\n", "a: 1\n\nb: 1\n\n", false),
    ] {
        let top = folder("checkouts-line-break");
        for (side, text) in [("old", old), ("new", new)] {
            project(&top.join(side));
            file(&top.join(side), "templates/patroni-tags.j2", text);
        }
        assert_eq!(diff(&top, &["old", "new"]).0.starts_with("NO CHANGES"), !counts, "{new}");
    }
}

#[test]
fn an_unknown_value_is_shown_once_with_its_known_part() {
    let (_, report) = edited("checkouts-origin", "prod/group_vars/db.yml", "\"{{ ansible_eth0", "\"db-{{ ansible_eth0");
    assert_eq!(report["changes"][0]["after"], "db-{{ ansible_eth0.ipv4.address }}:5432");
}

#[test]
fn a_step_names_no_member_whose_name_is_unknown() {
    let top = folder("checkouts-unnamed");
    for side in ["old", "new"] {
        project(&top.join(side));
        edit(
            &top.join(side).join("templates/patroni.yml.j2"),
            "name: {{ inventory_hostname }}",
            "name: {{ ansible_hostname }}",
        );
    }
    edit(&top.join("new/prod/group_vars/db.yml"), "1GB", "2GB");
    let steps = diff(&top, &["old", "new"]).1["steps"].to_string();
    assert!(steps.contains("\"patronictl reload orders\""), "{steps}");
}

/// The report on two versions of one node's file.
fn two_files(test: &str, old: &str, new: &str) -> Value {
    let top = folder(test);
    let usual = "scope: orders\nname: ash\netcd3: {host: 'kv1:2379'}\npostgresql:\n  listen: 0.0.0.0:5432\n  data_dir: /srv/16\n";
    for (side, text) in [("old", old), ("new", new)] {
        file(&top.join(side), "patroni.yml", format!("{usual}{text}"));
    }
    diff(&top, &["old", "new"]).1
}

#[test]
fn a_value_that_moves_from_bootstrap_to_the_node_reaches_running_members() {
    let old = "bootstrap: {dcs: {postgresql: {parameters: {work_mem: 8MB}}}}\nrestapi: {listen: ':8008'}\n";
    let report = two_files("checkouts-moved", old, "  parameters: {work_mem: 8MB}\nrestapi: {listen: ':8008'}\n");
    assert_eq!(
        (&report["changes"][0]["key"], &report["changes"][0]["takes"]),
        (&json!("postgresql.parameters.work_mem"), &json!("reload"))
    );
}

#[test]
fn what_is_left_of_a_finding_is_not_new() {
    let text = |address| {
        format!("  connect_address: {address}:5432\nrestapi: {{listen: ':8008', connect_address: '${{HOST}}:8008'}}\n")
    };
    let report = two_files("checkouts-shrunk", &text("${HOST}"), &text("10.0.0.1"));
    assert_eq!(report["changes"][0]["key"], "postgresql.connect_address");
    assert!(!report.to_string().contains("PTL011"), "{report}");
}

#[test]
fn a_revision_is_compared_with_the_checkout() {
    let top = folder("checkouts-revision");
    project(&top);
    let git = |arguments: &str| {
        let mut command = Command::new("git");
        command.args(["-c", "user.name=test", "-c", "user.email=test@example.com"]).args(arguments.split(' '));
        assert!(command.current_dir(&top).output().expect("git").status.success(), "{arguments}");
    };
    ["init -q", "add .", "commit -qm first"].into_iter().for_each(git);
    assert!(diff(&top, &["HEAD"]).0.starts_with("NO CHANGES"));
    edit(&top.join("prod/group_vars/db.yml"), "1GB", "2GB");
    ["rm -qr stage", "commit -qam second"].into_iter().for_each(git);
    for (folder, arguments) in [(top.clone(), &["HEAD~1"][..]), (top.join("prod"), &["HEAD~1", ".."])] {
        let (_, report) = diff(&folder, arguments);
        assert_eq!(report["changes"][0]["after"], "2GB");
        assert_eq!(
            (&report["state_changes"][0]["before"], &report["state_changes"][0]["after"]),
            (&json!("ash, elm"), &Value::Null)
        );
    }
    finish(program(&["diff", "no-such-branch", "."]).current_dir(&top)).exits(2);
}

#[test]
fn an_operator_applies_its_resource_itself() {
    let top = folder("checkouts-operator");
    for (name, size, replicas) in [("old.yaml", "1GB", 3), ("new.yaml", "2GB", 2)] {
        let resource = format!(
            "apiVersion: acid.zalan.do/v1\nkind: postgresql\nmetadata:\n  name: orders\nspec:\n  numberOfInstances: {replicas}\n  \
             postgresql:\n    version: '16'\n    parameters:\n      shared_buffers: {size}\n"
        );
        file(&top, name, resource);
    }
    let (_, report) = diff(&top, &["old.yaml", "new.yaml"]);
    assert_eq!(
        (&report["changes"][0]["takes"], &report["state_changes"][0]["key"]),
        (&json!("restart-postgresql"), &json!("instances"))
    );
    assert!(!report["steps"].to_string().contains("patronictl"), "{report}");
}

#[test]
fn a_setting_of_a_proxy_is_a_change() {
    let top = folder("checkouts-proxy");
    for (side, port) in [("old", 8008), ("new", 8010)] {
        let root = top.join(side);
        project(&root);
        file(
            &root,
            "site.yml",
            format!("{PLAYBOOK}    - template: {{src: haproxy.cfg.j2, dest: /etc/haproxy/haproxy.cfg}}\n"),
        );
        let proxy = format!(
            "listen writes\n  bind *:5000\n  option httpchk GET /primary\n  server ash ash:5432 check port {port}\n"
        );
        file(&root, "templates/haproxy.cfg.j2", proxy);
    }
    let (_, report) = diff(&top, &["old", "new"]);
    assert!(report["state_changes"][0]["after"].as_str().is_some_and(|text| text.contains("8010")), "{report}");
}

fn files_below(folder: &Path) -> Vec<PathBuf> {
    let mut entries =
        Vec::from_iter(fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path()));
    entries.sort();
    entries.into_iter().flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

/// Each fixture with configurations is copied. Then one number in each of its first files is changed.
#[test]
fn on_every_fixture_a_copy_is_empty_and_a_changed_value_is_not() {
    const MAX_EDITS: usize = 3;
    let (mut copies, mut edits) = (0, 0);
    let fixtures = ["config", "repositories/vendors"]
        .into_iter()
        .flat_map(|kind| fs::read_dir(format!("fixtures/{kind}")).expect("fixtures"));
    for fixture in fixtures.map(|entry| entry.expect("an entry").path()).filter(|path| path.is_dir()) {
        let top = folder("checkouts-fixture");
        let mut files = files_below(&fixture);
        files.retain(|path| !path.ends_with("expected.txt"));
        let names = Vec::from_iter(
            files.iter().map(|path| path.strip_prefix(&fixture).expect("below").to_str().expect("a name")),
        );
        for (path, name) in files.iter().zip(&names) {
            let bytes = fs::read(path).expect("a file");
            ["old", "new"].iter().for_each(|side| _ = file(&top.join(side), name, &bytes));
        }
        let shown = || finish(program(&["show", "config", "."]).current_dir(top.join("new"))).stdout;
        let run = || finish(program(&["diff", "-q", "old", "new"]).current_dir(&top));
        let (copy, before) = (run(), shown());
        // A dump without members, or a file that does not load, is no repository.
        if copy.stdout.is_empty() {
            continue;
        }
        assert!(
            copy.stdout.starts_with("NO CHANGES") || copy.stdout.starts_with("UNDETERMINED") && before.is_empty(),
            "{fixture:?}: {}",
            copy.output()
        );
        copies += 1;
        for path in names.iter().take(MAX_EDITS).map(|name| top.join("new").join(name)) {
            let Ok(text) = fs::read_to_string(&path) else { continue };
            let Some(digit) = text.rfind(|letter: char| matches!(letter, '1'..='8')) else { continue };
            fs::write(&path, format!("{}9{}", &text[..digit], &text[digit + 1..])).expect("it is writable");
            if shown() != before {
                assert!(!run().stdout.starts_with("NO CHANGES"), "{path:?} of {fixture:?}");
                edits += 1;
            }
            fs::write(&path, text).expect("it is writable");
        }
    }
    assert!(copies > 30 && edits > 30, "{copies} copies, {edits} edits");
}

#[test]
fn a_node_that_does_not_parse_keeps_its_name_and_its_findings() {
    let top = folder("checkouts-unparsed-node");
    for (side, name) in [("good", "pg1"), ("good", "pg2"), ("broken", "pg1"), ("broken", "pg2")] {
        let text = super::discovery::node(name, &name.replace("pg", "172.30.5.")).replace("loop_wait:", "loop_wiat:");
        let end = match (side, name) {
            ("broken", "pg1") => "tags: [\n",
            ("broken", _) => "tags: {nofailovr: true}\n",
            _ => "",
        };
        file(&top, &format!("{side}/{name}.yml"), text + end);
    }
    let codes = |list: &Value| Vec::from_iter(list.as_array().expect("a list").iter().map(|it| it["code"].clone()));
    for (sides, own, other) in [(["good", "broken"], "appear", "vanish"), (["broken", "good"], "vanish", "appear")] {
        let report = diff(&top, &sides).1;
        assert_eq!(codes(&report["findings"][own]), ["PTL001", "PTL101"], "{report}");
        assert_eq!(report["findings"][other], json!([]));
        assert_eq!([0, 1].map(|index| report["nodes"][index]["name"].as_str()), ["pg1", "pg2"].map(Some));
        assert!(report["remarks"].to_string().contains("pg1.yml cannot be parsed"), "{report}");
    }
}

#[test]
fn nothing_changes_with_variables_that_do_not_parse() {
    let top = folder("checkouts-unparsed-variables");
    ["old", "new"].iter().for_each(|side| project(&top.join(side)));
    edit(&top.join("new/prod/group_vars/db.yml"), "buffers: 1GB", "buffers: [");
    for sides in [["old", "new"], ["new", "old"]] {
        let (headline, report) = diff(&top, &sides);
        assert!(headline.starts_with("UNDETERMINED"), "{headline}");
        for list in ["/changes", "/nodes", "/findings/appear", "/findings/vanish"] {
            assert_eq!(report.pointer(list), Some(&json!([])), "{report}");
        }
    }
}

/// The text of `diff` for two checkouts, each made of the project and of these files.
fn text_of(test: &str, old: &[(&str, &str)], new: &[(&str, &str)]) -> String {
    let top = folder(test);
    for (side, files) in [("old", old), ("new", new)] {
        project(&top.join(side));
        files.iter().for_each(|(name, text)| _ = file(&top.join(side), name, text));
    }
    finish(program(&["diff", "old", "new"]).current_dir(top)).stdout.split_whitespace().collect::<Vec<_>>().join(" ")
}

const UNRELATED: &str = "NO CHANGES Nothing that patrolint reads for a cluster has changed.";

#[test]
fn a_shared_file_counts_only_where_the_cluster_reads_it() {
    let text = |test, name, old, new| text_of(test, &[(name, old)], &[(name, new)]);
    let variables = "prod/group_vars/all.yml";
    assert_eq!(text("checkouts-other-variable", variables, "web_port: 80\n", "web_port: 81\n"), UNRELATED);
    let [old, new] = ["31", "32"]
        .map(|text| VARIABLES.replace("Kq83hZp0vLw2", &format!("!vault |\n  $ANSIBLE_VAULT;1.1\n  {text}")));
    let answer = text("checkouts-vault", "prod/group_vars/db.yml", &old, &new);
    assert!(answer.starts_with("1 ") && answer.contains("prod/group_vars/db.yml"), "{answer}");
    let compose =
        "services:\n  db: {image: patroni, restart: always}\n  web: {image: shop, environment: {DB: patroni}}\n";
    let [of_web, of_db] = [compose.replace("shop", "mall"), compose.replace("always", "'no'")];
    assert_eq!(text("checkouts-other-service", "compose.yml", compose, &of_web), UNRELATED);
    assert!(text("checkouts-own-service", "compose.yml", compose, &of_db).contains("compose.yml"));
}

#[test]
fn one_edit_is_one_change() {
    let (headline, report) = edited("checkouts-one-edit", "templates/patroni.yml.j2", "}}:8008", "}}:8009");
    assert!(headline.starts_with("1 CHANGE "), "{headline}");
    assert_eq!(report["changes"].as_array().map(Vec::len), Some(4));
}

#[test]
fn a_new_mistake_leads_unless_the_settings_allow_it() {
    let template = format!("{TEMPLATE}bootstrap: {{dcs: {{synchronous_mode: qourum}}}}\n");
    let mistake = ("templates/patroni.yml.j2", template.as_str());
    let answer = text_of("checkouts-leads", &[], &[mistake]);
    assert!(answer.starts_with("1 CHANGE This adds 1 error: synchronous_mode is qourum"), "{answer}");
    let answer = text_of("checkouts-allowed", &[], &[mistake, ("patrolint.yml", "severity: {PTL301: off}\n")]);
    assert!(answer.starts_with("1 CHANGE") && !answer.contains("PTL301"), "{answer}");
    let variables = VARIABLES.replace("1GB", "2GB");
    let excluded = [("stage/group_vars/db.yml", variables.as_str()), ("patrolint.yml", "exclude: [/stage/]\n")];
    assert_eq!(text_of("checkouts-excluded", &[], &excluded), UNRELATED);
}

#[test]
fn a_key_that_patroni_ignores_takes_no_effect() {
    let usual = "restapi: {listen: ':8008'}\n";
    for (added, takes) in [
        ("  max_wal_size: 6GB\n", "nothing"),
        ("  paramters: {work_mem: 8MB}\n", "nothing"),
        ("  restore: {command: /bin/restore}\n", "bootstrap"),
    ] {
        let report = two_files("checkouts-ignored", usual, &format!("{added}{usual}"));
        assert_eq!(report["changes"][0]["takes"], takes, "{added}");
    }
}

#[test]
fn a_chart_of_patroni_counts_although_none_of_its_settings_is_found() {
    let chart = |values| {
        [
            ("chart/Chart.yaml", "apiVersion: v2\nname: patroni\nversion: 1.0.0\n"),
            (
                "chart/templates/pods.yaml",
                "kind: Pod\nspec: {containers: [{name: patroni, image: {{ .Values.image }} }]}\n",
            ),
            ("chart/values.yaml", values),
        ]
    };
    let answer = text_of("checkouts-bare-chart", &chart("image: db:1\n"), &chart("image: db:2\n"));
    assert!(answer.starts_with("1 FILE CHANGED") && answer.contains("chart/values.yaml"), "{answer}");
}

#[test]
fn what_a_template_computes_is_shown_as_unknown() {
    let resource = |count: &str| {
        let head = "apiVersion: acid.zalan.do/v1\nkind: postgresql\nmetadata:\n  name: {{ include \"name\" . }}\n";
        format!("{head}spec:\n  numberOfInstances: {count}\n  patroni: {{ttl: 30}}\n")
    };
    let [old, new] = ["3", "{{ .Values.replicas }}"].map(resource);
    let answer = text_of("checkouts-computed", &[("db.yaml", &old)], &[("db.yaml", &new)]);
    assert!(answer.contains("Changes (the cluster in db.yaml) instances 3 → unknown"), "{answer}");
    assert!(!answer.contains("xxx") && !answer.contains("Other changed files"), "{answer}");
}

#[test]
fn a_setting_of_bootstrap_dcs_has_one_row() {
    let [old, new] = [(30, 10), (20, 8)].map(|(ttl, loop_wait)| {
        format!("{TEMPLATE}bootstrap:\n  dcs:\n    ttl: {ttl}\n    loop_wait: {loop_wait}\n    retry_timeout: 7\n")
    });
    let template = "templates/patroni.yml.j2";
    let answer = text_of("checkouts-one-row", &[(template, &old)], &[(template, &new)]);
    assert!(answer.starts_with("2 CHANGES") && !answer.contains("Has no effect"), "{answer}");
}

#[test]
fn plain_folders_with_several_scopes_are_several_clusters() {
    let top = folder("checkouts-plain");
    for (side, value) in [("old", "4MB"), ("new", "8MB")] {
        for scope in ["orders", "shop"] {
            let text = format!("scope: {scope}\nname: pg1\npostgresql: {{parameters: {{work_mem: {value}}}}}\n");
            file(&top.join(side), &format!("{scope}/patroni.yml"), &text);
        }
    }
    let answer = finish(program(&["diff", "old", "new"]).current_dir(top)).stdout;
    assert!(["reload orders pg1\n", "reload shop pg1\n"].iter().all(|step| answer.contains(step)), "{answer}");
}
