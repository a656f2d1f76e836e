//! The resources of operators, and the releases that a repository pins.

use std::fs::File;

use serde_json::{Value, json};

use super::{HALF, OTHER_HALF, check, check_tree};
use crate::support::folder::folder;
use crate::support::program::{finish, program};

const ZALANDO: &str = r#"apiVersion: acid.zalan.do/v1
kind: postgresql
metadata: {name: acid-orders}
spec:
  teamId: acid
  numberOfInstances: 3
  env: [{name: TOKEN, value: hunter2}]
  postgresql:
    version: "17"
    parameters:
      max_connections: "200"
      archive_mode: "on"
      wal_level: logical
  patroni:
    synchronous_mode: true
    synchronous_mode_strict: true
    synchronous_node_count: 1
    slots:
      feed: {type: logical, database: orders, plugin: pgoutput}
    pg_hba:
      - local all all trust
      - hostssl replication standby 10.0.0.0/8 scram-sha-256
"#;

const CRUNCHY: &str = r#"apiVersion: postgres-operator.crunchydata.com/v1beta1
kind: PostgresCluster
metadata: {name: bills}
spec:
  postgresVersion: 16
  instances:
    - replicas: 3
  config:
    parameters:
      work_mem: 8MB
  patroni:
    syncPeriodSeconds: 10
    dynamicConfiguration:
      ttl: 30
      synchronous_mode: true
      synchronous_mode_strict: true
"#;

const STACKGRES: &str = r#"apiVersion: stackgres.io/v1
kind: SGCluster
metadata: {name: carts}
spec:
  instances: 3
  postgres: {version: "16.4"}
  replication:
    mode: strict-sync
    syncInstances: 1
---
apiVersion: stackgres.io/v1
kind: SGPostgresConfig
metadata: {name: carts}
spec:
  postgresVersion: "16"
  postgresql.conf:
    shared_buffers: 1GB
"#;

const KUBEBLOCKS: &str = r#"apiVersion: operations.kubeblocks.io/v1alpha1
kind: OpsRequest
metadata: {name: more-clients}
spec:
  clusterName: stock
  reconfigures:
    - componentName: postgresql
      parameters:
        - {key: max_connections, value: "200"}
        - {key: ttl, value: "30"}
"#;

const VALUES: &str = "postgresVersion: 17\ninstanceReplicas: 3\npatroni:\n  dynamicConfiguration:\n    synchronous_mode: true\n    \
                      synchronous_mode_strict: true\n";

#[test]
fn mistakes_in_resources_are_found_at_their_fields() {
    let files = [
        ("zalando.yaml", ZALANDO),
        ("crunchy.yaml", CRUNCHY),
        ("stackgres.yaml", STACKGRES),
        ("kubeblocks.yaml", KUBEBLOCKS),
        ("chart/values.yaml", VALUES),
    ];
    let mistakes = [
        ("zalando.yaml", "numberOfInstances: 3", "numberOfInstances: 1", "PTL568"),
        ("zalando.yaml", "synchronous_node_count: 1", "synchronous_node_count: 3", "PTL569"),
        (
            "zalando.yaml",
            "synchronous_mode_strict",
            "synchronous_strict_mode: true\n    synchronousModeStrict",
            "PTL571",
        ),
        ("zalando.yaml", "max_connections: \"200\"", "max_connections: 200", "PTL573"),
        ("zalando.yaml", "max_connections: \"200\"", "old_snapshot_threshold: \"1h\"", "PTL140"),
        ("zalando.yaml", "wal_level: logical", "wal_level: replica", "PTL482"),
        (
            "zalando.yaml",
            "hostssl replication standby 10.0.0.0/8 scram-sha-256",
            "host replication all all reject",
            "PTL574",
        ),
        ("crunchy.yaml", "replicas: 3", "replicas: 1", "PTL568"),
        ("crunchy.yaml", "ttl: 30", "ttl: 60", "PTL572"),
        ("crunchy.yaml", "syncPeriodSeconds: 10", "syncPeriodSeconds: 20", "PTL201"),
        ("crunchy.yaml", "work_mem: 8MB", "work_mem: 8mb", "PTL141"),
        ("crunchy.yaml", "dynamicConfiguration", "dynamicConfig", "PTL571"),
        ("stackgres.yaml", "instances: 3", "instances: 1", "PTL568"),
        ("stackgres.yaml", "syncInstances: 1", "syncInstances: 3", "PTL569"),
        ("stackgres.yaml", "mode: strict-sync", "mode: sync-strict", "PTL573"),
        ("stackgres.yaml", "shared_buffers: 1GB", "promote_trigger_file: /tmp/go", "PTL140"),
        ("kubeblocks.yaml", "value: \"200\"", "value: \"12\"", "PTL111"),
        ("kubeblocks.yaml", "value: \"30\"", "value: \"25\"", "PTL201"),
        ("chart/values.yaml", "instanceReplicas: 3", "instanceReplicas: 1", "PTL568"),
    ];
    check_tree("resources", &files, &mistakes);
}

#[test]
fn a_patch_is_checked_over_its_base() {
    let patch = "apiVersion: acid.zalan.do/v1\nkind: postgresql\nmetadata: {name: acid-orders}\nspec:\n  numberOfInstances: 5\n";
    let mistakes = [("overlays/dev/patch.yaml", "numberOfInstances: 5", "numberOfInstances: 1", "PTL568")];
    check_tree("patched", &[("base/orders.yaml", ZALANDO), ("overlays/dev/patch.yaml", patch)], &mistakes);
}

#[test]
fn advice_names_the_field() {
    let text = ZALANDO.replace("\"200\"", "\"12\"");
    let (.., report) = check(&folder("repositories", "advice", &[("orders.yaml", &text)]));
    assert!(
        report.contains("spec.postgresql.parameters.max_connections") && !report.contains("edit-config"),
        "{report}"
    );
}

#[test]
fn percona_does_not_read_the_parameters_in_config() {
    let percona = CRUNCHY
        .replace("postgres-operator.crunchydata.com/v1beta1", "pgv2.percona.com/v2")
        .replace("PostgresCluster", "PerconaPGCluster")
        .replace("work_mem", "auto_explain.log_min_duration")
        .replace("8MB", "5s");
    let (_, findings, report) = check(&folder("repositories", "percona", &[("bills.yaml", &percona)]));
    let finding = findings.iter().find(|finding| finding.code == "PTL572").expect("a finding");
    assert_eq!(finding.severity, "warning");
    assert!(report.contains("spec.patroni.dynamicConfiguration.postgresql.parameters.auto_explain.log_min_duration"));
}

#[test]
fn a_field_that_an_operator_may_have_is_not_called_unknown() {
    let has_unknown_field = |name: &str, text: String| {
        let (_, findings, _) = check(&folder("repositories", name, &[("bills.yaml", &text)]));
        findings.iter().any(|finding| finding.code == "PTL571")
    };
    assert!(!has_unknown_field("postgis", CRUNCHY.replace("  instances:", "  postGISVersion: '3.4'\n  instances:")));
    assert!(!has_unknown_field("newer", CRUNCHY.replace("  patroni:", "  patroni:\n    someNewField: 1")));
    assert!(has_unknown_field("misspelt", CRUNCHY.replace("  patroni:", "  patoni:")));
}

#[test]
fn rendered_manifests_are_read_from_standard_input() {
    let statefulset = "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: pg}\nspec:\n  template:\n    spec:\n      \
                       containers:\n      - name: pg\n        env:\n        - name: PATRONI_SCOEP\n          value: pg\n";
    let resource = CRUNCHY.replace("8MB", "8mb");
    for (name, manifest) in [("piped-resource", resource.as_str()), ("piped-statefulset", statefulset)] {
        let text = format!(
            "---\n# Source: db/templates/notes.yaml\napiVersion: v1\nkind: ConfigMap\nmetadata: {{name: notes}}\ndata:\n  \
             usage: |\n    $ patronictl list\n---\n# Source: db/templates/db.yaml\n{manifest}"
        );
        let path = folder("repositories", name, &[("all.yaml", &text)]).join("all.yaml");
        let findings = |argument: &str| {
            let run = finish(program(&["check", "--format=json", argument]).stdin(File::open(&path).unwrap()));
            let report: Value = serde_json::from_str(&run.stdout).expect("a report");
            let findings = report["findings"].as_array().unwrap().iter();
            (run.code, Vec::from_iter(findings.map(|it| (it["code"].clone(), it["labels"][0]["line"].clone()))))
        };
        let piped = findings("-");
        assert!(!piped.1.is_empty(), "{name}");
        assert_eq!(piped, findings(path.to_str().unwrap()));
    }
}

/// The exit code of `diff`, what each change takes, and the steps.
fn change_of(arguments: &[&str]) -> (i32, String) {
    let run = finish(program(&["diff", "--format=json"]).args(arguments));
    let report: Value = serde_json::from_str(&run.stdout).unwrap_or_else(|_| panic!("{}", run.stderr));
    let each = |list: &str, field: &str| {
        let items = report[list].as_array().unwrap().iter();
        Vec::from_iter(items.map(|item| item[field].as_str().map(|text| format!("{text}\n")).unwrap_or_default()))
    };
    let steps = each("steps", "what").into_iter().zip(each("steps", "command"));
    let steps: String = steps.map(|(what, command)| what + &command).collect();
    (run.code, each("changes", "takes").concat() + &steps)
}

#[test]
fn a_change_of_a_running_cluster_follows_its_operator() {
    let text = include_str!("../../fixtures/outputs/kubectl/endpoints/all.json");
    let pods_with = |name: &str, labels: &[(&str, &str)]| {
        // kubectl printed a warning first.
        let mut list: Value = serde_json::from_str(&text[text.find('{').unwrap()..]).unwrap();
        for pod in list["items"].as_array_mut().unwrap().iter_mut().filter(|item| item["kind"] == "Pod") {
            labels.iter().for_each(|(name, value)| pod["metadata"]["labels"][name] = json!(value));
        }
        folder("repositories", name, &[("all.json", list.to_string().as_str())]).join("all.json")
    };
    let zalando = pods_with("zalando-pods", &[("application", "spilo"), ("team", "acid")]);
    let crunchy = pods_with("crunchy-pods", &[("postgres-operator.crunchydata.com/instance-set", "a")]);
    let mut answers = String::new();
    for (operator, pods, edit, code) in [
        ("Zalando", &zalando, "-p work_mem=8MB", 0),
        ("Zalando", &zalando, "-p log_rotation_age=1h", 0),
        ("Zalando", &zalando, "-p shared_buffers=256MB", 0),
        ("Zalando", &zalando, "-p max_connections=300", 0),
        ("Zalando", &zalando, "-s synchronous_mode=quorum", 1),
        ("Zalando", &zalando, "-s maximum_lag_on_failover=0", 0),
        ("Zalando", &zalando, "-s check_timeline=true -s ttl=60", 0),
        ("Crunchy", &crunchy, "-p log_rotation_age=1h", 0),
        ("Crunchy", &crunchy, "-p max_connections=300", 0),
        ("Crunchy", &crunchy, "-p archive_command=/bin/true", 1),
        ("Crunchy", &crunchy, "-s postgresql.use_pg_rewind=false", 1),
    ] {
        let answer = change_of(&Vec::from_iter(edit.split(' ').chain(pods.to_str())));
        assert_eq!(answer.0, code, "{operator} {edit}: {}", answer.1);
        answers += &format!("# {operator} {edit}\n{}\n", answer.1);
    }
    insta::assert_snapshot!(answers);
}

#[test]
fn a_change_of_a_resource_follows_its_operator() {
    let mut answers = String::new();
    for (name, resource, old, new) in [
        ("pods", ZALANDO, "10.0.0.0/8", "10.0.0.0/9"),
        ("removal", ZALANDO, "      archive_mode: \"on\"\n", ""),
        ("restart", CRUNCHY, "work_mem: 8MB", "max_connections: 300"),
    ] {
        let changed = resource.replace(old, new);
        let files = [("old/db.yaml", resource), ("new/db.yaml", changed.as_str())];
        let top = folder("repositories", &format!("operator-{name}"), &files);
        let [old, new] = ["old", "new"].map(|side| top.join(side).to_str().unwrap().to_owned());
        answers += &format!("# {name}\n{}\n", change_of(&[&old, &new]).1);
    }
    insta::assert_snapshot!(answers);
}

#[test]
fn a_pin_applies_to_the_nearest_configurations() {
    let quorum = format!("{HALF}{OTHER_HALF}").replace("    ttl: 30\n", "    ttl: 30\n    synchronous_mode: quorum\n");
    let other = quorum.replace("scope: orders", "scope: bills");
    let files_with_quorum = |name: &str, more: &[(&str, &str)]| -> Vec<String> {
        let files = [&[("old/patroni.yml", quorum.as_str()), ("new/patroni.yml", other.as_str())], more].concat();
        let (_, findings, _) = check(&folder("repositories", name, &files));
        let found = findings.into_iter().filter(|finding| finding.code == "PTL302");
        found.flat_map(|finding| finding.places).map(|(file, _)| file).collect()
    };
    let pin = ("old/image/requirements.txt", "patroni[etcd3]==3.3.2\n");
    assert_eq!(files_with_quorum("pin", &[pin]), ["old/patroni.yml"]);
    assert!(files_with_quorum("pin-range", &[(pin.0, "patroni>=3.0\n")]).is_empty());
    assert!(files_with_quorum("pin-conflict", &[pin, ("old/Dockerfile", "ARG PATRONI_VERSION=4.0.6\n")]).is_empty());
}
