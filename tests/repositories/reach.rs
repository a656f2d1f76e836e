//! An error needs a file that reaches Patroni, and syntax that is not evaluated is no mistake.

use super::discovery::{CLEAN, node, outcome};
use super::{check_tree, indented, run};
use crate::support::folder::folder;

const STUB: &str = "scope: orders\nname: unset\n";
const IMAGE: &str =
    "FROM debian\nENV HOME=/etc\nWORKDIR /etc\nCOPY patroni.yml .\nCOPY start.sh /run-it\nCMD [\"/run-it\"]\n";

/// An entrypoint in which `WRITE` is replaced by a heredoc with a whole configuration.
fn entrypoint(body: &str, target: &str) -> String {
    let write = format!("cat {target} <<END\n{}END", node("$NAME", "$ADDRESS"));
    format!("#!/bin/sh\n{}\nexec patroni /etc/patroni.yml\n", body.replace("WRITE", &write))
}

#[test]
fn a_stub_counts_unless_it_is_certainly_overwritten() {
    let cases = [
        ("WRITE", "> /etc/patroni.yml", true),
        ("mkdir -p /data && WRITE", ">patroni.yml", true),
        ("FILE=${FILE:-$HOME/patroni.yml}\nWRITE", "> \"$FILE\"", true),
        ("configure() {\nWRITE\n}\nconfigure", "> /etc/patroni.yml", true),
        ("WRITE\nmv /tmp/new /etc/patroni.yml", "> /tmp/new", true),
        ("WRITE", "| tee /etc/patroni.yml", true),
        ("WRITE", "> /etc/other.yml", false),
        ("WRITE", ">> /etc/patroni.yml", false),
        ("WRITE", "| tee -a /etc/patroni.yml", false),
        ("configure() {\nWRITE\n}", "> /etc/patroni.yml", false),
        ("if [ ! -f /etc/patroni.yml ]; then\nWRITE\nfi", "> /etc/patroni.yml", false),
        ("[ -f /etc/patroni.yml ] || WRITE", "> /etc/patroni.yml", false),
        ("cp /etc/patroni.yml /tmp/base\nWRITE", "> /etc/patroni.yml", false),
    ];
    for (number, (body, target, is_overwritten)) in cases.into_iter().enumerate() {
        let files = [("Dockerfile", IMAGE), ("patroni.yml", STUB), ("start.sh", &entrypoint(body, target))];
        let (code, found) = outcome(&format!("stub-{number}"), &files);
        assert_eq!((code == 0, found.is_empty()), (is_overwritten, is_overwritten), "{body} {target}: {found:?}");
    }
}

#[test]
fn an_overwritten_stub_is_listed_and_can_be_named() {
    let script = entrypoint("WRITE", "> /etc/patroni.yml");
    let folder = folder("reach", "named", &[("Dockerfile", IMAGE), ("patroni.yml", STUB), ("start.sh", &script)]);
    assert!(run(&folder, &["check", "-v", "."]).1.contains("overwritten by start.sh before Patroni starts"));
    assert!(run(&folder, &["check", "patroni.yml", "start.sh", "Dockerfile"]).1.contains("PTL103"));
}

#[test]
fn each_compose_service_decides_for_itself() {
    let script = entrypoint("WRITE", "> /etc/patroni.yml");
    let service = "services:\n  a:\n    image: db\n    entrypoint: sh /start.sh\n    volumes: ['./patroni.yml:/etc/patroni.yml', './start.sh:/start.sh']\n";
    let files = [("compose.yml", service), ("patroni.yml", STUB), ("start.sh", &script)];
    assert_eq!(outcome("stub-mounted", &files), CLEAN);
    let direct = "services:\n  b:\n    build: .\n    command: [patroni, /etc/patroni.yml]\n";
    let files = [("compose.yml", direct), ("Dockerfile", IMAGE), ("patroni.yml", STUB), ("start.sh", &script)];
    assert_eq!(outcome("stub-bypassed", &files).0, 1);
}

#[test]
fn a_stub_that_a_program_replaces_is_no_all_clear() {
    let script = "#!/bin/sh\ngenerate > /etc/patroni.yml\nexec patroni /etc/patroni.yml\n";
    let folder = folder("reach", "generated", &[("Dockerfile", IMAGE), ("patroni.yml", STUB), ("start.sh", script)]);
    let (code, text) = run(&folder, &["check", "."]);
    assert!(1 < code && text.contains("start.sh overwrites it") && !text.contains("PTL103"), "{text}");
}

#[test]
fn files_of_tests_and_of_other_programs_are_skipped() {
    let deployed = node("pg1", "172.30.5.1");
    let compare = "#!/bin/sh\nrender > /tmp/out.yml\ndiff -u \"$HERE/small/patroni.yml\" /tmp/out.yml\n";
    let copy = deployed.replace("ttl: 30", "ttl: 20");
    let cases = [
        ("checks/expected/patroni.yml", STUB, "the expected output of a test"),
        ("tests/small/patroni.yml", STUB, "the expected output of a test"),
        (
            "app/settings.yml",
            "scope: bills\npostgresql: {host: db, parameters: {sslmode: require}}\n",
            "another program",
        ),
        ("pg1_old.yml", &copy, "an old copy of pg1.yml"),
    ];
    for (number, (path, text, reason)) in cases.into_iter().enumerate() {
        let files = [("pg1.yml", deployed.as_str()), ("tests/run.sh", compare), (path, text)];
        let folder = folder("reach", &format!("skipped-{number}"), &files);
        let (code, printed) = run(&folder, &["check", "-v", "."]);
        assert!(code == 0 && printed.contains(reason), "{path}: {printed}");
        assert!(run(&folder, &["check", path]).1.starts_with("Found "), "{path}");
    }
    // Another member is no copy, and an environment named test or a golden image is deployed.
    let other = copy.replace("pg1", "pg2").replace(".5.1:", ".5.2:");
    for (number, path) in ["pg1-backup.yml", "test/patroni.yml", "golden-image/patroni.yml"].into_iter().enumerate() {
        let (_, found) = outcome(&format!("deployed-{number}"), &[("pg1.yml", &deployed), (path, &other)]);
        assert!(found.contains(&"PTL201".to_owned()), "{path}: {found:?}");
    }
}

#[test]
fn a_pillar_that_feeds_a_template_has_its_own_keys() {
    let pillar = "patroni:\n  scope: orders\n  synchronous_mode: true\n  restapi: {port: 8008}\n  etcd3: {hosts: a}\n  postgresql: {data_dir: /a}\n";
    let template = node("{{ grains.id }}", "{{ pillar.patroni.address }}");
    let files = [("pillar/db.sls", pillar), ("salt/db/patroni.yml.jinja", &template)];
    check_tree("pillar", &files, &[("salt/db/patroni.yml.jinja", "ttl: 30", "ttl: 20", "PTL201")]);
    assert!(outcome("pillar-alone", &files[..1]).1.contains(&"PTL107".to_owned()));
}

#[test]
fn the_escapes_of_the_shell_are_no_mistakes() {
    let text = node("$NAME", "$ADDRESS").replace('"', "'");
    let split = text.replace("11:2379,", "11:2379,\\\n");
    let commands = [
        format!("echo \"\\\n{text}\" > /etc/patroni.yml"),
        format!("echo \"{split}\" > /etc/patroni.yml"),
        format!("cat > /etc/patroni.yml <<END\n{split}END"),
        format!("echo \"{}\" > /etc/patroni.yml", text.replace('\'', "\\\"")),
        format!("echo \"{}\" > /etc/patroni.yml", text.replace("$NAME", "\"$NAME\"")),
        format!("echo \"{}\" > /etc/patroni.yml", text.replace('\n', "\\n\\\n")),
        format!("printf \"{}\" \"$NAME\" > /etc/patroni.yml", text.replace("$NAME", "%s")),
        format!("cat > /etc/patroni.yml <<END\n{text}  pgpass: \"\\$HOME/pass\"\nEND"),
    ];
    for (number, command) in commands.iter().enumerate() {
        let script = format!("#!/bin/sh\n{command}\n");
        check_tree(&format!("escapes-{number}"), &[("a.sh", &script)], &[("a.sh", "ttl: 30", "ttl: 20", "PTL201")]);
    }
    // In a literal heredoc the backslash stays, and Patroni cannot read the file.
    let literal = format!("#!/bin/sh\ncat > /etc/patroni.yml <<'END'\n{split}END\n");
    assert_eq!(outcome("escapes-literal", &[("a.sh", &literal)]).1, ["PTL001"]);
}

const TEMPLATE_TASK: &str = "- template: {src: patroni.yml.j2, dest: /etc/patroni.yml}\n";

/// Checks a role that writes a configuration, with these files added or replaced.
fn check_role(name: &str, template: &str, changed: &[(&str, &str)]) -> (i32, String) {
    let usual = [
        ("site.yml", "- hosts: db\n  roles: [pg]\n"),
        ("inventory", "[db]\npg1\npg2\n"),
        ("roles/pg/tasks/main.yml", TEMPLATE_TASK),
        ("roles/pg/templates/patroni.yml.j2", template),
    ];
    run(&folder("reach", name, &[&usual, changed].concat()), &["check", "."])
}

#[test]
fn a_script_may_complete_what_ansible_renders() {
    let template = node("{{ inventory_hostname }}", "$HOST_IP");
    let script = "#!/bin/sh\nsed -i \"s/\\$HOST_IP/$1/\" /etc/patroni.yml\n";
    assert_eq!(check_role("completed", &template, &[("boot.sh", script)]).0, 0);
    assert!(check_role("not-completed", &template, &[]).1.contains("error[PTL011]"));
}

#[test]
fn a_template_that_no_task_can_name_is_left_out() {
    let template = node("{{ inventory_hostname }}", "{{ inventory_hostname }}");
    let draft = ("roles/pg/templates/draft.yml.j2", &*format!("{template}watchdg: {{mode: required}}\n"));
    assert_eq!(check_role("left-over", &template, &[draft]).0, 0);
    for source in ["draft.yml.j2", "'{{ chosen }}'"] {
        let task = format!("- template: {{src: {source}, dest: /etc/patroni.yml}}\n");
        assert_eq!(check_role("left-over-named", &template, &[draft, ("roles/pg/tasks/other.yml", &task)]).0, 1);
    }
}

/// A node whose first lines of `pg_hba` are these.
fn with_hba(name: &str, lines: &[&str]) -> String {
    let text = node(name, name);
    let (before, after) = text.split_once("pg_hba:").expect("it has a list");
    let indent = " ".repeat(before.len() - before.trim_end_matches(' ').len());
    let rest = after.lines().skip(1).skip_while(|line| line.trim_start().starts_with('-'));
    let lines = lines.iter().chain(&["host replication replicator 10.0.0.0/8 scram-sha-256"]);
    let lines = lines.map(|line| format!("{indent}- {line}")).chain(rest.map(str::to_owned));
    format!("{before}pg_hba:\n{}\n", Vec::from_iter(lines).join("\n"))
}

#[test]
fn a_line_of_pg_hba_is_cited_where_it_is_written() {
    let template =
        with_hba("{{ inventory_hostname }}", &["host all all {{ net }} trust", "host all all {{ net }} reject"]);
    let variables = ("group_vars/db.yml", "net: 2001:db8:1111:2222:3333:4444::/96\n");
    let line = template.lines().position(|line| line.ends_with("trust")).expect("it has the line") + 1;
    let printed = check_role("hba-line", &template, &[variables]).1;
    assert!(printed.contains(&format!("move it above line {line},")), "{printed}");
}

#[test]
fn two_lines_of_pg_hba_can_hide_a_third() {
    let (plain, tls, last) =
        ("hostnossl all all all reject", "hostssl all all all md5", "host all all 10.2.0.0/16 password");
    for (lines, hidden, exposed) in
        [(&[plain, tls, last][..], true, false), (&[plain, last], false, false), (&[tls, last], false, true)]
    {
        let (_, codes) = outcome("hba-pair", &[("patroni.yml", &with_hba("pg1", lines))]);
        let has = |code: &str| codes.iter().any(|it| it == code);
        assert_eq!((has("PTL164"), has("PTL705")), (hidden, exposed), "{lines:?}");
    }
}

#[test]
fn a_role_may_wrap_the_role_of_a_collection_with_the_same_name() {
    let template = node("{{ inventory_hostname }}", "{{ inventory_hostname }}");
    let tasks = format!("{TEMPLATE_TASK}- include_role: {{name: acme.db.pg}}\n");
    assert_eq!(check_role("wrapper", &template, &[("roles/pg/tasks/main.yml", &tasks)]).0, 0);
}

#[test]
fn a_file_that_nothing_refers_to_has_no_error_beside_a_deployment() {
    let spilo = "services:\n  db:\n    image: ghcr.io/zalando/spilo-17:4.0-p2\n    environment: {PATRONI_ETCD_HOSTS: \"'a:1,b:2'\"}\n";
    let config = node("${NAME}", "10.0.0.1");
    for (volume, code) in
        [("", 0), ("./conf/one.yml:/etc/a.yml", 1), ("./conf:/etc/conf", 1), ("./${DIR}/${N}.yml:/etc/a.yml", 1)]
    {
        let compose = format!("{spilo}    volumes: [\"{volume}\"]\n");
        let files = [(".gitignore", ""), ("compose.yml", &compose), ("conf/one.yml", &config)];
        assert_eq!(outcome("undeployed", &files), (code, vec!["PTL011".to_owned()]), "{volume}");
    }
}

#[test]
fn only_the_dcs_that_patroni_uses_needs_its_settings() {
    let (code, found) =
        outcome("second-dcs", &[("patroni.yml", &(node("pg1", "10.0.0.1") + "kubernetes: {namespace: db}\n"))]);
    assert!(code == 0 && !found.contains(&"PTL105".to_owned()), "{found:?}");
}

#[test]
fn a_resource_is_read_as_kubernetes_reads_it() {
    let resource = "apiVersion: acid.zalan.do/v1\nkind: postgresql\nmetadata: {name: &a orders, namespace: &a db}\nspec:\n  \
                    numberOfInstances: 1\n  postgresql: {version: '16'}\n  patroni: {synchronous_mode: true, synchronous_mode_strict: true}\n";
    assert_eq!(outcome("anchors", &[("db.yaml", resource)]).0, 1);
    let broken = resource.replace("\n  postgresql", "\n postgresql");
    let (code, printed) = run(&folder("reach", "broken-resource", &[("db.yaml", &broken)]), &["check", "."]);
    assert!(1 < code && printed.contains("not valid YAML"), "{printed}");
}

#[test]
fn an_unknown_variable_of_a_container_is_named() {
    for (value, is_named) in [("${ADDRESS}:2379", true), ("kv1:2379", false)] {
        let compose = format!(
            "services:\n  db:\n    image: db\n    volumes: [./patroni.yml:/etc/patroni.yml]\n    environment:\n      PATRONI_ETCD3_HOSTS: {value}\n"
        );
        let files = [("compose.yml", &*compose), ("patroni.yml", &node("pg1", "10.0.0.1"))];
        assert_eq!(run(&folder("reach", "unknown-variable", &files), &["check", "."]).1.contains("PTL016"), is_named);
    }
}

#[test]
fn an_unknown_value_is_shown_by_its_origin_and_is_not_rejected() {
    let template = node("{{ ansible_hostname }}", "10.0.0.1").replace("ttl: 30", "ttl: {{ lease }}");
    let (code, printed) = run(&folder("reach", "shown", &[("patroni.yml.j2", &template)]), &["show", "config", "."]);
    assert!(code == 0 && printed.contains("{{ ansible_hostname }}\" # unknown"), "{printed}");
    assert!(!printed.contains("rejects") && !printed.contains("xxx"), "{printed}");
}

const TEMPLATE: &str = "\
scope: {{ cluster }}
name: pg1
etcd3:
  hosts:
    - {{ first }}:2379
    - 10.0.0.2:2379
restapi:
  listen: 0.0.0.0:8008
bootstrap:
  dcs:
    loop_wait: 5
    synchronous_mode: {{ mode }}
    postgresql:
      parameters:
        max_connections: {{ connections }}
        {{ extra }}: 1
  initdb:
    - encoding: {{ encoding }}
postgresql:
  listen: {{ address }}:5433
  data_dir: /data
{% if is_debian %}
  bin_dir: /usr/lib/postgresql/15/bin
{% endif %}
";

/// The exit code of `show config` for a template, and its node in JSON.
fn shown_node(name: &str, template: &str) -> (i32, serde_json::Value) {
    let folder = folder("reach", name, &[("patroni.yml.j2", template)]);
    let (_, text) = run(&folder, &["show", "config", "patroni.yml.j2"]);
    let (code, json) = run(&folder, &["show", "config", "patroni.yml.j2", "--format", "json"]);
    assert!(!text.contains("xxx") && !json.contains("xxx") && !text.contains("does not start"), "{text}{json}");
    (code, serde_json::from_str::<serde_json::Value>(&json).expect("JSON")["nodes"][0].take())
}

#[test]
fn what_depends_on_an_unknown_value_is_unknown() {
    use serde_json::json;
    let (port, loop_wait) = ("postgresql.parameters.port", "loop_wait");
    let cases = [
        (("", ""), "etcd3.hosts", json!(["{{ first }}:2379", "10.0.0.2:2379"]), true),
        (("", ""), "bootstrap.initdb", json!([{"encoding": "{{ encoding }}"}]), true),
        (("", ""), "synchronous_mode", json!("{{ mode }}"), true),
        (("", ""), "postgresql.parameters.max_connections", json!("{{ connections }}"), true),
        (("", ""), "postgresql.parameters.cluster_name", json!("{{ cluster }}"), true),
        (("", ""), "postgresql.parameters.listen_addresses", json!("{{ address }}"), true),
        (("", ""), "postgresql.bin_dir", json!("/usr/lib/postgresql/15/bin"), true),
        (("", ""), "postgresql.data_dir", json!("/data"), false),
        (("", ""), port, json!("5433"), false),
        ((":5433", ""), port, json!("{{ address }}"), true),
        (("5433", "{{ port }}"), port, json!("{{ address }}:{{ port }}"), true),
        (("", ""), loop_wait, json!(5), false),
        // Patroni shortens `loop_wait` to fit into `ttl`.
        (("synchronous_mode", "ttl"), loop_wait, json!(5), true),
    ];
    for (number, ((old, new), key, value, is_unknown)) in cases.into_iter().enumerate() {
        let (code, node) = shown_node(&format!("dependent-{number}"), &TEMPLATE.replacen(old, new, 1));
        let setting = node["settings"].as_array().expect("a list").iter().find(|it| it["key"] == key).expect(key);
        assert_eq!((code, &setting["value"], &setting["is_unknown"]), (0, &value, &json!(is_unknown)), "{key}");
    }
}

#[test]
fn an_unknown_section_is_not_said_to_stop_patroni() {
    let (code, node) = shown_node("unknown-section", &format!("{TEMPLATE}  parameters: {{{{ all | to_json }}}}\n"));
    assert!(code == 3 && node["refused"].is_null() && node["is_partial"] == true, "{code} {node}");
}

#[test]
fn a_file_name_is_not_taken_for_a_member_in_a_command() {
    let unnamed = TEMPLATE.replace("pg1", "{{ host }}");
    let files = [("old.yml.j2", &*unnamed), ("new.yml.j2", &unnamed.replace(":5433", ":5434"))];
    let (_, printed) = run(&folder("reach", "unnamed", &files), &["diff", "old.yml.j2", "new.yml.j2"]);
    assert!(printed.contains("patronictl reload SCOPE NODE"), "{printed}");
}

#[test]
fn recursive_includes_are_refused() {
    let template = node("{{ inventory_hostname }}", "{{ inventory_hostname }}");
    let thrice = |task: &str| format!("{TEMPLATE_TASK}{}", task.repeat(3));
    let cases = [
        ("roles/pg/tasks/main.yml", thrice("- include_tasks: main.yml\n")),
        ("roles/pg/tasks/main.yml", thrice("- include_role: {name: pg}\n")),
        ("roles/pg/meta/main.yml", "dependencies: [pg]\n".to_owned()),
        ("site.yml", "- hosts: db\n  roles: [pg]\n- import_playbook: site.yml\n".to_owned()),
    ];
    for (number, (path, text)) in cases.iter().enumerate() {
        let (code, printed) = check_role(&format!("recursive-{number}"), &template, &[(path, text)]);
        assert!(1 < code && printed.contains(&format!("{path}: it includes itself")), "{printed}");
    }
    let retry = thrice("- {command: probe, register: result}\n- {include_tasks: main.yml, when: result.rc != 0}\n");
    assert_eq!(check_role("retry", &template, &[("roles/pg/tasks/main.yml", &retry)]).0, 0);

    let map = format!("apiVersion: v1\nkind: ConfigMap\ndata:\n  patroni.yml: |\n{}", indented(&node("a", "a"), 4));
    let files = [
        ("base/kustomization.yaml", "resources: [map.yaml, ../prod]\n"),
        ("base/map.yaml", &map),
        ("prod/kustomization.yaml", "resources: [../base]\n"),
    ];
    let (code, printed) = run(&folder("reach", "recursive-overlay", &files), &["check", "."]);
    assert!(1 < code && printed.contains("base/kustomization.yaml: it includes itself"), "{printed}");
}
