//! Repositories of all kinds in which Patroni is deployed: `check .` finds nothing in a good one, and each planted mistake at its line.

mod ansible;
mod certainty;
mod charts;
mod checkouts;
mod derived;
mod discovery;
mod findings;
mod noise;
mod operators;
mod pipelines;
mod reach;
mod services;
mod unread;

use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;

use crate::support::folder::folder;

/// A configuration without what the environment supplies.
const HALF: &str = r#"scope: orders
restapi:
  listen: 0.0.0.0:8008
bootstrap:
  dcs:
    ttl: 30
    loop_wait: 10
    retry_timeout: 10
    postgresql:
      use_pg_rewind: true
      parameters:
        wal_log_hints: "on"
  initdb:
    - encoding: UTF8
    - data-checksums
postgresql:
  listen: 0.0.0.0:5432
  data_dir: /var/lib/postgresql/16/orders
  bin_dir: /usr/lib/postgresql/16/bin
  pg_hba:
    - local all all peer
    - host all all 127.0.0.1/32 scram-sha-256
    - host replication replicator 172.30.5.0/24 scram-sha-256
    - host all all 172.30.5.0/24 scram-sha-256
"#;

/// What makes a configuration of it that lacks nothing.
const OTHER_HALF: &str = r#"name: NAME
etcd3:
  hosts: 10.0.0.11:2379,10.0.0.12:2379,10.0.0.13:2379
"#;

/// The variables of a container that supply the rest, without name and addresses.
const VARIABLES: &str = r#"PATRONI_ETCD3_HOSTS: etcd1:2379,etcd2:2379,etcd3:2379
PATRONI_SUPERUSER_USERNAME: postgres
PATRONI_SUPERUSER_PASSWORD: ${SUPERUSER_PASSWORD:?required}
PATRONI_REPLICATION_USERNAME: replicator
PATRONI_REPLICATION_PASSWORD: ${REPLICATION_PASSWORD:?required}
PATRONI_RESTAPI_USERNAME: steward
PATRONI_RESTAPI_PASSWORD: ${RESTAPI_PASSWORD:?required}
"#;

/// Files that are there in any repository.
const OTHERS: &[(&str, &str)] = &[
    (".github/workflows/checks.yml", "on: push\njobs: {}\n"),
    ("README.md", "# Orders\n\n```yaml\nscope: orders\npostgresql: {listne: 1}\n```\n"),
    ("haproxy.cfg", "listen primary\n  bind *:5000\n"),
    ("node_modules/patroni/patroni.yml", "scope: [\n"),
];

/// A mistake: in this file, this text becomes that one, which a rule finds there.
type Mistake = (&'static str, &'static str, &'static str, &'static str);

struct Finding {
    severity: String,
    code: String,
    text: String,
    places: Vec<(String, u64)>,
}

fn check(folder: &Path) -> (i32, Vec<Finding>, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_patrolint"));
    command.args(["check", "--format", "json", "."]).env_clear().current_dir(folder).stdin(Stdio::null());
    let output = command.output().expect("the program starts");
    let text = String::from_utf8(output.stdout).expect("the output is UTF-8");
    let report: Value = serde_json::from_str(&text).expect("the output is JSON");
    let findings = report["findings"].as_array().into_iter().flatten().map(|finding| {
        let word = |name: &str| finding[name].as_str().unwrap_or_default().to_owned();
        let labels = finding["labels"].as_array().into_iter().flatten();
        let places = labels.map(|label| {
            (label["file"].as_str().unwrap_or_default().to_owned(), label["line"].as_u64().unwrap_or_default())
        });
        let text = format!("{}: {}", word("code"), word("message"));
        Finding { severity: word("severity"), code: word("code"), text, places: places.collect() }
    });
    (output.status.code().expect("the program ends by itself"), findings.collect(), text)
}

/// The exit code, and all that is printed with every run of white space as one blank.
fn run(folder: &Path, arguments: &[&str]) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_patrolint"));
    let output = command.args(arguments).env_clear().current_dir(folder).output().expect("the program starts");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("the output is UTF-8");
    (output.status.code().expect("the program ends by itself"), text.split_whitespace().collect::<Vec<_>>().join(" "))
}

/// Checks a good repository, and the same with each of the mistakes.
fn check_tree(name: &str, files: &[(&str, &str)], mistakes: &[Mistake]) {
    let with = |name: &str, changed: Option<(&str, &str)>| {
        let of_tree = files.iter().map(|(path, text)| match changed {
            Some((file, new)) if file == *path => (*path, new),
            _ => (*path, *text),
        });
        let all: Vec<_> = of_tree.chain(OTHERS.iter().copied()).collect();
        check(&folder("repositories", name, &all))
    };
    let serious = |findings: &[Finding]| -> Vec<String> {
        let serious = findings.iter().filter(|finding| finding.severity != "note");
        serious.map(|finding| format!("{} {:?}", finding.text, finding.places)).collect()
    };
    let (code, findings, report) = with(name, None);
    assert_eq!((code, serious(&findings)), (0, Vec::new()), "{name}");
    assert!(!report.contains("hunter2"), "{name}: {report}");
    for (number, (file, old, new, rule)) in mistakes.iter().enumerate() {
        let text = files.iter().find(|(path, _)| path == file).expect("the file is in the tree").1;
        assert!(text.contains(old), "{name}: {old} is in {file}");
        let text = text.replacen(old, new, 1);
        let start = text.find(new).expect("it has just been written");
        let first = text[..start].matches('\n').count() as u64 + 1;
        let lines = first..=first + new.trim_end().matches('\n').count() as u64;
        let (_, findings, _) = with(&format!("{name}-{number}"), Some((file, &text)));
        let is_it = |finding: &Finding| {
            finding.code == *rule
                && finding.severity != "note"
                && finding.places.iter().any(|(path, line)| path == file && lines.contains(line))
        };
        assert!(findings.iter().any(is_it), "{name}: no {rule} at {file}:{lines:?}; {:?}", serious(&findings));
    }
}

fn indented(text: &str, blanks: usize) -> String {
    text.lines().map(|line| format!("{}{line}\n", " ".repeat(blanks))).collect()
}

#[test]
fn compose_with_a_mounted_configuration() {
    let service = |number: usize| {
        format!(
            "  patroni{number}:\n    image: patroni\n    command: [patroni, /etc/patroni.yml]\n    environment:\n      <<: *shared\n      \
             PATRONI_NAME: ${{NODE{number}:-pg{number}}}\n      PATRONI_RESTAPI_CONNECT_ADDRESS: patroni{number}:8008\n      \
             PATRONI_POSTGRESQL_CONNECT_ADDRESS: patroni{number}:${{PORT:-5432}}\n    \
             volumes: [\"./config/patroni.yml:/etc/patroni.yml:ro\"]\n"
        )
    };
    let services: String = (1..=3).map(service).collect();
    let compose = format!("x-shared: &shared\n{}services:\n{services}", indented(VARIABLES, 2));
    let environment =
        "SUPERUSER_PASSWORD=hunter2\nREPLICATION_PASSWORD=hunter2b\nRESTAPI_PASSWORD=hunter2c\nNODE3=pg3\n";
    let files = [("docker-compose.yml", compose.as_str()), (".env", environment), ("config/patroni.yml", HALF)];
    let mistakes = [
        (".env", "NODE3=pg3", "NODE3=pg1", "PTL424"),
        ("docker-compose.yml", "PATRONI_NAME: ${NODE3:-pg3}", "PATRONI_NAM: ${NODE3:-pg3}", "PTL127"),
        ("docker-compose.yml", "CONNECT_ADDRESS: patroni2:8008", "CONNECT_ADDRESS: 0.0.0.0:8008", "PTL102"),
        ("config/patroni.yml", "ttl: 30", "ttl: 20", "PTL201"),
    ];
    check_tree("compose", &files, &mistakes);
}

#[test]
fn compose_of_spilo_with_a_file_of_variables() {
    let compose = format!(
        "services:\n  db:\n    image: spilo:16\n    env_file: env/db.env\n    environment:\n      - PATRONI_NAME=db\n      - \
         PATRONI_RESTAPI_CONNECT_ADDRESS=db:8008\n  db2:\n    image: spilo:16\n    env_file: [env/db.env]\n    environment:\n      \
         PATRONI_NAME: db2\n      SPILO_CONFIGURATION: |\n{}",
        indented(
            "bootstrap:\n  initdb:\n    - auth-host: scram-sha-256\n  dcs:\n    ttl: 30\n    loop_wait: 10\n    retry_timeout: 10\n",
            8
        ),
    );
    let variables = "# shared\nPATRONI_SCOPE=orders\nPATRONI_SUPERUSER_PASSWORD=hunter2\nPATRONI_ETCD3_HOSTS=a:2379,b:2379,c:2379\n";
    let mistakes = [
        ("env/db.env", "PATRONI_ETCD3_HOSTS", "PATRONI_ETCD3_HOST_S", "PTL127"),
        ("compose.yml", "ttl: 30", "ttl: 20", "PTL201"),
    ];
    check_tree("spilo", &[("compose.yml", &compose), ("env/db.env", variables)], &mistakes);
}

#[test]
fn a_stack_of_swarm() {
    let stack = format!(
        "services:\n  patroni:\n    image: patroni\n    configs: [{{source: patroni, target: /patroni.yml}}]\n    deploy: {{replicas: 3}}\n    \
         environment:\n      PATRONI_NAME: \"pg{{{{.Task.Slot}}}}\"\n      \
         PATRONI_RESTAPI_CONNECT_ADDRESS: \"{{{{.Node.Hostname}}}}:8008\"\n{}configs:\n  patroni:\n    file: ./patroni.yml\n",
        indented(VARIABLES, 6)
    );
    let mistakes = [
        ("stack.yml", "PATRONI_SUPERUSER_USERNAME", "PATRONI_SUPERUSR_USERNAME", "PTL127"),
        ("patroni.yml", "listen: 0.0.0.0:5432", "listne: 0.0.0.0:5432", "PTL101"),
    ];
    check_tree("swarm", &[("stack.yml", &stack), ("patroni.yml", HALF)], &mistakes);
}

const STATEFUL_SET: &str = r#"apiVersion: apps/v1
kind: StatefulSet
metadata: {name: orders}
spec:
  replicas: 3
  template:
    spec:
      containers:
        - name: patroni
          image: patroni
          args: [/etc/patroni/patroni.yml]
          envFrom:
            - configMapRef: {name: orders-env}
          env:
            - name: PATRONI_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: PATRONI_RESTAPI_CONNECT_ADDRESS
              value: $(POD_IP):8008
            - name: PATRONI_POSTGRESQL_CONNECT_ADDRESS
              value: $(POD_IP):5432
            - name: PATRONI_SUPERUSER_PASSWORD
              valueFrom: {secretKeyRef: {name: orders, key: superuser}}
          volumeMounts:
            - {name: config, mountPath: /etc/patroni}
      volumes:
        - name: config
          configMap: {name: orders-patroni}
"#;

#[test]
fn kubernetes_manifests() {
    let map = format!(
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: orders-patroni}}\ndata:\n  patroni.yml: |\n{}---\napiVersion: v1\n\
         kind: ConfigMap\nmetadata: {{name: orders-env}}\ndata:\n  PATRONI_KUBERNETES_USE_ENDPOINTS: \"true\"\n  \
         PATRONI_KUBERNETES_LABELS: \"{{application: patroni}}\"\n  PATRONI_LOG_LEVEL: INFO\n---\napiVersion: v1\nkind: Secret\n\
         metadata: {{name: orders}}\nstringData: {{superuser: hunter2}}\n",
        indented(HALF, 4)
    );
    let mistakes = [
        ("k8s/maps.yaml", "ttl: 30", "ttl: 20", "PTL201"),
        ("k8s/maps.yaml", "PATRONI_LOG_LEVEL", "PATRONI_LOG_LEVL", "PTL127"),
        ("k8s/statefulset.yaml", "value: $(POD_IP):8008", "value: 0.0.0.0:8008", "PTL102"),
    ];
    check_tree("kubernetes", &[("k8s/maps.yaml", &map), ("k8s/statefulset.yaml", STATEFUL_SET)], &mistakes);
}

#[test]
fn kustomize_with_generators() {
    let kustomization = "resources: [statefulset.yaml]\nconfigMapGenerator:\n  - name: orders-patroni\n    files: [patroni.yml]\n  \
                         - name: orders-env\n    envs: [patroni.env]\n";
    let overlay = "resources: [../../base]\nconfigMapGenerator:\n  - name: orders-env\n    behavior: merge\n    \
                   literals: [PATRONI_LOG_LEVEL=WARNING]\n";
    let files = [
        ("base/kustomization.yaml", kustomization),
        ("base/patroni.yml", HALF),
        ("base/patroni.env", "PATRONI_KUBERNETES_USE_ENDPOINTS=true\nPATRONI_RESTAPI_LISTEN=0.0.0.0:8008\n"),
        ("base/statefulset.yaml", STATEFUL_SET),
        ("overlays/production/kustomization.yaml", overlay),
    ];
    let mistakes = [
        ("base/patroni.env", "PATRONI_RESTAPI_LISTEN", "PATRONI_RESTAPI_LISTE", "PTL127"),
        ("base/patroni.yml", "    - data-checksums", "    - data-checksums\n  dsc: {}", "PTL101"),
    ];
    check_tree("kustomize", &files, &mistakes);
}

#[test]
fn a_chart_of_helm() {
    let configuration = HALF.replace("scope: orders", "scope: {{ include \"orders.name\" . }}");
    let map = format!(
        "{{{{- if .Values.patroni.enabled }}}}\napiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {{{{ include \"orders.name\" . }}}}\n\
         data:\n  patroni.yml: |\n{}{{{{- end }}}}\n",
        indented(&configuration, 4)
    );
    let chart = "apiVersion: v2\nname: orders\nversion: 0.1.0\n";
    let files = [
        ("Chart.yaml", chart),
        ("values.yaml", "patroni:\n  enabled: true\n"),
        ("templates/configmap.yaml", map.as_str()),
    ];
    let mistakes = [("templates/configmap.yaml", "retry_timeout: 10", "retry_timeuot: 10", "PTL101")];
    check_tree("helm", &files, &mistakes);
}

#[test]
fn objects_of_operators() {
    let zalando = "apiVersion: acid.zalan.do/v1\nkind: postgresql\nmetadata: {name: acid-orders}\nspec:\n  teamId: acid\n  \
                   numberOfInstances: 2\n  postgresql:\n    version: \"17\"\n    parameters:\n      shared_buffers: 32MB\n  \
                   patroni:\n    initdb: {encoding: UTF8}\n    ttl: 30\n    loop_wait: 10\n    retry_timeout: 10\n";
    let crunchy = "apiVersion: postgres-operator.crunchydata.com/v1beta1\nkind: PostgresCluster\nmetadata: {name: bills}\nspec:\n  \
                   postgresVersion: 17\n  patroni:\n    leaderLeaseDurationSeconds: 30\n    dynamicConfiguration:\n      \
                   synchronous_mode: true\n      retry_timeout: 10\n";
    let stackgres = "apiVersion: stackgres.io/v1\nkind: SGCluster\nmetadata: {name: carts}\nspec:\n  instances: 3\n  configurations:\n    \
                     patroni:\n      dynamicConfig:\n        ttl: 30\n        loop_wait: 10\n        retry_timeout: 10\n";
    let files = [("orders.yaml", zalando), ("bills.yaml", crunchy), ("carts.yaml", stackgres)];
    let mistakes = [
        ("orders.yaml", "ttl: 30", "ttl: 20", "PTL201"),
        ("orders.yaml", "shared_buffers: 32MB", "shared_buffers: 32mb", "PTL141"),
        ("bills.yaml", "synchronous_mode: true", "synchronous_mod: true", "PTL101"),
        ("carts.yaml", "loop_wait: 10", "loop_wiat: 10", "PTL101"),
    ];
    check_tree("operators", &files, &mistakes);
}

#[test]
fn units_of_systemd() {
    let unit = "[Unit]\nDescription=Patroni\n\n[Service]\nUser=postgres\nEnvironment=PATRONI_LOG_LEVEL=INFO\n\
                EnvironmentFile=-/etc/default/patroni.env\nExecStart=/usr/bin/patroni /etc/patroni/patroni.yml\n";
    let variables = "PATRONI_NAME=pg1\nPATRONI_ETCD3_HOSTS=10.0.0.11:2379,10.0.0.12:2379,10.0.0.13:2379\n\
                     PATRONI_RESTAPI_CONNECT_ADDRESS=10.0.0.1:8008\nPATRONI_POSTGRESQL_CONNECT_ADDRESS=10.0.0.1:5432\n\
                     PATRONI_SUPERUSER_PASSWORD=hunter2\n";
    let files = [("systemd/patroni.service", unit), ("files/patroni.env", variables), ("files/patroni.yml", HALF)];
    let mistakes = [
        ("files/patroni.env", "CONNECT_ADDRESS=10.0.0.1:8008", "CONNECT_ADDRESS=0.0.0.0:8008", "PTL102"),
        ("files/patroni.env", "PATRONI_NAME", "PATRONI_NMAE", "PTL127"),
        ("files/patroni.yml", "ttl: 30", "ttl: 20", "PTL201"),
    ];
    check_tree("systemd", &files, &mistakes);
}

#[test]
fn cloud_init_and_terraform() {
    let whole = format!("{}{HALF}", OTHER_HALF.replace("NAME", "${name}"));
    let cloud = format!(
        "#cloud-config\npackages: [patroni]\nwrite_files:\n  - path: /etc/patroni/patroni.yml\n    content: |\n{}runcmd: []\n",
        indented(&whole, 6)
    );
    let terraform =
        format!("resource \"local_file\" \"patroni\" {{\n  content = <<-EOT\n{}  EOT\n}}\n", indented(&whole, 4));
    let mistakes = [
        ("node.yaml.tftpl", "bootstrap:", "boostrap:", "PTL101"),
        ("main.tf", "retry_timeout: 10", "retry_timeout: 20", "PTL201"),
    ];
    check_tree("terraform", &[("node.yaml.tftpl", &cloud), ("main.tf", &terraform)], &mistakes);
}

#[test]
fn a_role_of_ansible() {
    let section = "{% if dcs == 'etcd' %}\netcd3:\n  {% if tls %}\n  hosts: {{ tls_hosts }}\n  {% endif %}\n  {% if not tls %}\n  \
                   hosts: {{ hosts }}\n  {% endif %}\n{% endif %}\n{% if dcs == 'consul' %}\nconsul:\n  host: {{ consul }}\n{% endif %}\n";
    let methods = "  create_replica_methods:\n{% for method in methods %}\n    - {{ method }}\n{% endfor %}\n  pgbackrest:\n\
                   {% for one in options %}\n    {{ one.option }}: {{ one.value }}\n{% endfor %}\n";
    let template = format!("name: {{{{ inventory_hostname }}}}\n{section}{HALF}{methods}");
    let tasks =
        "- name: configure\n  ansible.builtin.template: {src: patroni.yml.j2, dest: /etc/patroni/patroni.yml}\n";
    let files = [
        ("roles/patroni/templates/patroni.yml.j2", template.as_str()),
        (
            "roles/patroni/templates/pg_hba.conf",
            "{% for line in rules %}\n{{ line }}\n{% endfor %}\nlocal all all peer\n",
        ),
        ("roles/patroni/tasks/main.yml", tasks),
        ("roles/patroni/defaults/main.yml", "patroni_ttl: 30\n"),
    ];
    let mistakes = [
        ("roles/patroni/templates/patroni.yml.j2", "data_dir:", "datadir:", "PTL101"),
        ("roles/patroni/templates/patroni.yml.j2", "172.30.5.0/24 scram", "172.30.5.0/0 scram", "PTL704"),
    ];
    check_tree("ansible", &files, &mistakes);
}

#[test]
fn a_folder_for_each_host() {
    let host = |number: usize| {
        let addresses = format!(
            "  listen: 0.0.0.0:8008\n  connect_address: 10.0.0.{number}:8008\n  authentication: {{username: a, password: hunter2}}\n"
        );
        let connect = format!(
            "  listen: 0.0.0.0:5432\n  connect_address: 10.0.0.{number}:5432\n  authentication:\n    \
             superuser: {{username: postgres, password: hunter2}}\n    replication: {{username: replicator, password: hunter2}}\n"
        );
        let half = HALF
            .replace("172.30.5.0", "10.0.0.0")
            .replace("  listen: 0.0.0.0:8008\n", &addresses)
            .replace("  listen: 0.0.0.0:5432\n", &connect);
        format!("{}{half}", OTHER_HALF.replace("NAME", &format!("pg{number}")))
    };
    let hosts: Vec<String> = (1..=3).map(host).collect();
    let files =
        [("pg1/patroni.yml", hosts[0].as_str()), ("pg2/patroni.yml", &hosts[1]), ("pg3/patroni.yml", &hosts[2])];
    check_tree("hosts", &files, &[("pg2/patroni.yml", "name: pg2", "name: pg1", "PTL424")]);
}

#[test]
fn what_git_ignores_and_dependencies_are_left_out_and_named() {
    let broken = "scope: [\npostgresql: 1\n";
    let files = [
        ("patroni.yml", HALF),
        (".gitignore", "/build/\n*.bak.yml\n!keep.bak.yml\n"),
        ("build/patroni.yml", broken),
        ("patroni.bak.yml", broken),
        ("below/.gitignore", "patroni.yml\n"),
        ("below/patroni.yml", broken),
        ("vendor/patroni.yml", broken),
    ];
    let folder = folder("repositories", "ignored", &files);
    let (code, findings, report) = check(&folder);
    assert!(code == 0 && findings.iter().all(|finding| finding.severity == "note"), "{report}");
    for name in ["build", "patroni.bak.yml", "below/patroni.yml", "vendor"] {
        assert!(report.contains(&format!("\"{name}\"")), "{name}: {report}");
    }
    // What is named is read, whatever Git ignores.
    assert_eq!(check(&folder.join("build")).0, 1);
}

#[test]
fn compose_that_builds_its_image() {
    let service = |name: &str| {
        format!(
            "  {name}:\n    build: {{context: ./image}}\n    environment:\n      PATRONI_NAME: {name}\n{}",
            indented(VARIABLES, 6)
        )
    };
    let compose = format!("services:\n{}{}", service("pg1"), service("pg2"));
    let configuration = format!("name: any\n{}", HALF.replace(":8008\n", ":8008\n  connect_address: 127.0.0.1:8008\n"));
    let files = [
        ("compose.yml", compose.as_str()),
        (
            "image/Dockerfile",
            "FROM postgres:16\nCOPY --chown=postgres patroni.yml /etc/\nCOPY start /start\nCMD [\"/start\"]\n",
        ),
        (
            "image/start",
            "#!/bin/sh\nexport PATRONI_RESTAPI_CONNECT_ADDRESS=\"$(hostname -i):8008\"\nexport PATRONI_REWIND_PASSWORD=hunter2\nexec patroni /etc/patroni.yml\n",
        ),
        ("image/patroni.yml", configuration.as_str()),
        (
            "image/README.md",
            "2026-11-23 02:59:11,597 INFO: Lock owner: None; I am pg7\n2026-11-23 02:59:12,597 ERROR: DCS is not accessible\n",
        ),
        ("patronictl.yaml", "scope: orders\netcd3:\n  hosts: etcd1:2379,etcd2:2379,etcd3:2379\n"),
    ];
    let mistakes = [
        ("compose.yml", "PATRONI_NAME: pg2", "PATRONI_NAME: 'pg1'", "PTL424"),
        ("image/patroni.yml", "ttl: 30", "ttl: 20", "PTL201"),
    ];
    check_tree("built", &files, &mistakes);
}

#[test]
fn variables_of_roles_and_charts() {
    let variables = "patroni_cluster_name: orders\npatroni_superuser_password: hunter2\npatroni_ttl: 30\npatroni_loop_wait: '{{ wait }}'\n\
                     synchronous_mode: true\npostgresql_parameters:\n  - {option: max_connections, value: \"200\"}\n  \
                     - {option: work_mem, value: \"{{ memory }}MB\"}\n";
    let files = [
        ("group_vars/all.yml", variables),
        (
            "host_vars/db.yml",
            "patroni_bootstrap_dcs_ttl: 30\npatroni_bootstrap_dcs_standby_cluster:\n  - {option: host, value: ''}\n",
        ),
        ("chart/values.yaml", "image: patroni\npatroni:\n  bootstrap:\n    dcs:\n      retry_timeout: 10\n"),
    ];
    let mistakes = [
        ("group_vars/all.yml", "synchronous_mode: true", "synchronous_mode: quorumm", "PTL301"),
        ("group_vars/all.yml", "option: max_connections", "option: max_conections", "PTL140"),
        ("host_vars/db.yml", "ttl: 30", "ttl: 20", "PTL201"),
        ("chart/values.yaml", "retry_timeout: 10", "retry_timout: 10", "PTL101"),
    ];
    check_tree("variables", &files, &mistakes);
}

#[test]
fn words_that_a_script_replaces_and_branches_of_a_template() {
    let words = format!("name: __NODE__\netcd3:\n  hosts: $ETCD\n{}", HALF.replace("0.0.0.0:8008", "NODE_IP:API_PORT"));
    let branches = "scope: other\netcd3:\n{% if url %}\n  url: {{ url }}\n{% endif %}\n{% if user %}\n  username: {{ user }}\n{% endif %}\n\
                    bootstrap:\n{% if a %}\n  post_init: /a\n{% endif %}\n{% if b %}\n  post_bootstrap: /b\n{% endif %}\n";
    let files = [
        ("one/patroni.yml", words.as_str()),
        ("one/install", "#!/bin/sh\nsed -i \\\n  -e \"s/NODE_IP/$1/\" \\\n  /etc/patroni.yml\n"),
        ("two/patroni.yml.j2", branches),
    ];
    check_tree("words", &files, &[("one/patroni.yml", "ttl: 30", "ttl: 20", "PTL201")]);
    let (code, findings, _) = check(&folder("repositories", "words-left", &files[..1]));
    assert!(code == 1 && findings.iter().any(|finding| finding.code == "PTL011"));
}
