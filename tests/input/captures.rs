//! The captures of real clusters under `fixtures/captured`, read as a user would give them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use patrolint_evidence::assemble::SnapshotError;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::{ClusterSnapshot, RestAnswer, Snapshot};
use patrolint_formats::dump::DcsKind;
use patrolint_formats::input::{RawFile, files};
use patrolint_lint::findings::Outcome;
use patrolint_lint::pages::registry::Registry;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use proptest::prelude::*;
use serde_json::Value;

fn captures() -> Vec<PathBuf> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/captured");
    let mut captures: Vec<PathBuf> =
        fs::read_dir(directory).expect("fixtures are there").map(|entry| entry.expect("readable").path()).collect();
    captures.sort();
    assert_eq!(captures.len(), 29);
    captures
}

fn json(path: &Path) -> Option<Value> {
    Some(serde_json::from_slice(&fs::read(path).ok()?).expect("fixtures are valid JSON"))
}

fn assemble(paths: &[PathBuf]) -> Result<Snapshot, SnapshotError> {
    let paths: Vec<String> = paths.iter().map(|path| path.to_str().expect("UTF-8").to_owned()).collect();
    Snapshot::assemble(files::read(&paths).expect("fixtures are readable"))
}

fn only(snapshot: &Snapshot) -> &ClusterSnapshot {
    assert_eq!(snapshot.clusters.len(), 1, "{:?}", snapshot.clusters);
    &snapshot.clusters[0]
}

fn keys(cluster: &ClusterSnapshot) -> BTreeMap<String, String> {
    let dcs = cluster.dcs.as_ref().expect("there is a dump");
    dcs.keys.iter().map(|(name, key)| (name.clone(), key.value.0.clone())).collect()
}

/// What `capture.json` calls the cluster.
fn scope(capture: &Path) -> String {
    let described = json(&capture.join("capture.json")).expect("every capture is described");
    described["scope"].as_str().expect("a string").to_owned()
}

fn below_scope(capture: &Path, items: impl Iterator<Item = (String, String)>) -> BTreeMap<String, String> {
    let base = format!("/service/{}/", scope(capture));
    items.filter_map(|(path, value)| Some((path.strip_prefix(&base)?.to_owned(), value))).collect()
}

fn from_base64(value: &Value) -> String {
    String::from_utf8(STANDARD.decode(value.as_str().expect("a string")).expect("base64")).expect("UTF-8")
}

/// Decodes the dump of a capture with nothing of patrolint.
fn expected_keys(capture: &Path) -> Option<BTreeMap<String, String>> {
    let string = |value: &Value| value.as_str().expect("a string").to_owned();
    if let Some(dump) = json(&capture.join("dcs/etcdctl-get.json")) {
        let items = dump["kvs"].as_array().expect("a list").clone();
        return Some(below_scope(
            capture,
            items.iter().map(|item| (from_base64(&item["key"]), from_base64(&item["value"]))),
        ));
    }
    if let Some(dump) = json(&capture.join("dcs/zookeeper-dump.json")) {
        let items = dump.as_object().expect("an object").iter();
        let items = items.filter(|(path, _)| *path != "/service/demo/members");
        return Some(below_scope(capture, items.map(|(path, value)| (path.clone(), string(value)))));
    }
    let dump = json(&capture.join("dcs/etcd-v2-keys.json"))?;
    let mut nodes = vec![dump["node"].clone()];
    let mut keys = Vec::new();
    while let Some(node) = nodes.pop() {
        nodes.extend(node["nodes"].as_array().cloned().unwrap_or_default());
        if node["dir"] != true {
            keys.push((string(&node["key"]), string(&node["value"])));
        }
    }
    Some(below_scope(capture, keys.into_iter()))
}

#[test]
fn every_capture_is_read_whole() {
    for path in captures() {
        let snapshot = assemble(std::slice::from_ref(&path)).expect("captures are sound");
        let cluster = only(&snapshot);
        let described = json(&path.join("capture.json")).expect("every capture is described");
        let nodes: BTreeSet<&str> =
            described["nodes"].as_object().expect("an object").keys().map(String::as_str).collect();
        assert_eq!(snapshot.problems, [], "{path:?}");
        assert_eq!((cluster.namespace.as_str(), &cluster.scope, cluster.group), ("service", &scope(&path), None));

        let expected = expected_keys(&path);
        assert_eq!(cluster.dcs.is_some(), expected.is_some(), "{path:?}");
        assert_eq!(cluster.dcs_unreachable.is_some(), expected.is_none(), "{path:?}");
        if let Some(expected) = expected {
            assert!(6 <= expected.len(), "{path:?}");
            assert_eq!(keys(cluster), expected, "{path:?}");
            let dcs = cluster.dcs.as_ref().expect("as just seen");
            let kind = match described["dcs"].as_str().expect("a string") {
                "etcd3" => DcsKind::Etcd3,
                "etcd" => DcsKind::Etcd2,
                _ => DcsKind::ZooKeeper,
            };
            assert_eq!(dcs.kind, kind);
            assert_eq!(dcs.servers.len(), usize::from(kind == DcsKind::Etcd3));
            assert!(dcs.keys.values().all(|key| key.revision.is_some()), "{path:?}");
            let version = fs::read_to_string(path.join("patronictl/version.txt")).expect("it is there");
            let version = version.split_whitespace().nth(2).expect("it follows 'patronictl version'").to_owned();
            assert_eq!(cluster.patronictl_version, Some(version));
        }

        let status = json(&path.join("rest/status.json")).expect("every capture has one");
        let status = status.as_object().expect("an object");
        assert_eq!(cluster.rest.keys().map(String::as_str).collect::<BTreeSet<_>>(), nodes, "{path:?}");
        for (node, answer) in &cluster.rest {
            match answer {
                RestAnswer::Answered { source, json: tree } => {
                    assert!(status[node]["/patroni"]["status"].is_u64());
                    let name = tree.as_ref().and_then(|tree| tree.at(&["patroni", "name"]));
                    assert_eq!(name.and_then(|name| name.as_str()), Some(node.as_str()));
                    assert_eq!(snapshot.sources.get(*source).name, format!("rest:{node}/patroni"));
                }
                RestAnswer::Unreachable { reason, .. } => {
                    assert_eq!(status[node]["/patroni"]["error"], reason.as_str());
                }
            }
        }

        let configured: BTreeSet<&str> =
            snapshot.configurations.iter().filter_map(|configuration| configuration.node.as_deref()).collect();
        assert_eq!(configured, nodes, "{path:?}");
        assert!(snapshot.configurations.iter().all(|configuration| configuration.error.is_none()));
        let taken_at = cluster.taken_at.expect("capture.json tells it");
        assert!((1_795_000_000.0..1_800_000_000.0).contains(&taken_at), "{taken_at}");
    }
}

#[test]
fn keys_become_sources_and_trees() {
    for path in captures() {
        let snapshot = assemble(std::slice::from_ref(&path)).expect("captures are sound");
        let Some(dcs) = &only(&snapshot).dcs else { continue };
        for (name, key) in &dcs.keys {
            let source = snapshot.sources.get(key.source);
            assert_eq!(source.name, format!("dcs:/service/{}/{name}", scope(&path)));
            assert_eq!(source.text.len(), key.value.0.len());
            let is_json = serde_json::from_str::<Value>(&key.value.0).is_ok();
            assert_eq!(key.json.is_some(), is_json, "{name}");
            if let Some(json) = &key.json {
                assert_eq!((json.span.source, json.span.start, json.span.end), (key.source, 0, source.text.len()));
            }
        }
        for configuration in &snapshot.configurations {
            let source = snapshot.sources.get(configuration.source);
            let document = configuration.document.as_ref().expect("it is valid");
            let span = document.get("scope").expect("it is there").span;
            assert_eq!(span.source, configuration.source);
            assert_eq!(source.slice(span.start, span.end), scope(&path));
            assert!(!source.text.contains("fake-superuser-password"), "{}", source.name);
        }
        assert!(!format!("{snapshot:?}").contains("fake-superuser-password"));
    }
}

#[test]
fn all_forms_of_an_etcd_dump_say_the_same() {
    for path in captures().into_iter().filter(|path| path.join("dcs/etcdctl-get.json").exists()) {
        let dump = |name: &str| keys(only(&assemble(&[path.join(name)]).expect("it is sound")));
        let (native, fields, simple) =
            (dump("dcs/etcdctl-get.json"), dump("dcs/etcdctl-get.fields.txt"), dump("dcs/etcdctl-get.simple.txt"));
        assert!(native.keys().eq(fields.keys()) && native.keys().eq(simple.keys()), "{path:?}");
        // The forms of this one were read one after another while the cluster went on.
        if !path.ends_with("sync-415-3n") {
            assert_eq!((&native, &native), (&fields, &simple), "{path:?}");
        }
    }
}

#[test]
fn of_several_forms_the_richest_is_used_and_the_others_are_skipped() {
    let path = captures().into_iter().find(|path| path.ends_with("sync-415-3n")).expect("it is there");
    let snapshot = assemble(&[path]).expect("it is sound");
    assert_eq!(only(&snapshot).dcs.as_ref().and_then(|dcs| dcs.revision), Some(32));
    let skipped: Vec<&str> = snapshot
        .skipped
        .iter()
        .filter(|skipped| skipped.reason.starts_with("it is another form of "))
        .map(|skipped| skipped.name.rsplit('/').next().expect("a name"))
        .collect();
    assert_eq!(skipped, ["etcdctl-get.fields.txt", "etcdctl-get.simple.txt"]);
}

#[test]
fn leases_sessions_and_times_of_expiry_are_kept() {
    let check = |capture: &str, lease: Option<&str>, ttl_seconds: Option<i64>| {
        let path = captures().into_iter().find(|path| path.ends_with(capture)).expect("it is there");
        let snapshot = assemble(&[path]).expect("it is sound");
        let dcs = only(&snapshot).dcs.as_ref().expect("there is a dump");
        let (leader, config) = (&dcs.keys["leader"], &dcs.keys["config"]);
        assert_eq!((leader.lease.as_deref(), leader.ttl_seconds), (lease, ttl_seconds), "{capture}");
        assert_eq!((config.lease.as_deref(), config.ttl_seconds), (None, None), "{capture}");
    };
    check("strict-no-standby-415", Some("8431761075644005643"), Some(17));
    check("sync-3311-etcd2", None, Some(20));
    check("zookeeper-415-quorum", Some("72057704510259203"), None);
}

#[test]
fn the_time_is_told_by_what_there_is() {
    let path = captures().into_iter().find(|path| path.ends_with("sync-3311-etcd2")).expect("it is there");
    let check = |names: &[&str], expect: f64| {
        let paths: Vec<PathBuf> = names.iter().map(|name| path.join(name)).collect();
        let taken_at = only(&assemble(&paths).expect("it is sound")).taken_at.expect("it is told");
        assert!((taken_at - expect).abs() < 0.01, "{names:?}: {taken_at}");
    };
    let described = json(&path.join("capture.json")).expect("it is there");
    let started: jiff::Timestamp = described["capture_started"].as_str().expect("a string").parse().expect("a time");
    check(&["."], started.as_millisecond() as f64 / 1e3);
    let last_seen = json(&path.join("rest/pg1/patroni.json")).expect("it is there")["dcs_last_seen"].clone();
    check(&["rest/pg1/patroni.json"], last_seen.as_f64().expect("a number"));
    // 2026-11-23T03:07:56.21008202Z less 20 s
    check(&["dcs/etcd-v2-keys.json"], 1_795_403_256.210);
}

#[test]
fn what_was_true_before_each_action_is_a_snapshot() {
    let mut actions_seen = 0;
    for path in captures() {
        let truth = json(&path.join("truth.json")).expect("every capture has one");
        for action in truth["actions"].as_array().expect("a list") {
            let before = &action["before"];
            let Some(dcs) = before["dcs"].as_object().filter(|dcs| !dcs.is_empty()) else { continue };
            let mut files = vec![RawFile {
                name: "dcs.json".to_owned(),
                bytes: before["dcs"].to_string().into_bytes(),
                named: true,
                unread: None,
            }];
            let members = before["members"].as_object().expect("an object");
            for (member, answer) in members.iter().filter(|(_, answer)| !answer["body"].is_null()) {
                let bytes = answer["body"].to_string().into_bytes();
                files.push(RawFile { name: format!("{member}.json"), bytes, named: true, unread: None });
            }
            let snapshot = Snapshot::assemble(files).expect("it is sound");
            let cluster = only(&snapshot);
            let string = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            let is_key = |path: &&String| !path.ends_with("/members");
            let expected = dcs.keys().filter(is_key).map(|path| (path.clone(), string(&dcs[path])));
            assert_eq!(keys(cluster), below_scope(&path, expected), "{path:?}");
            let answered = members.values().filter(|answer| !answer["body"].is_null()).count();
            assert_eq!(cluster.rest.len(), answered, "{path:?}");
            actions_seen += 1;
        }
    }
    assert!(100 < actions_seen, "{actions_seen}");
}

#[test]
fn two_captures_of_one_scope_contradict() {
    let paths: Vec<PathBuf> = captures().into_iter().take(2).collect();
    let snapshot = assemble(&[paths[0].join("dcs"), paths[1].join("dcs")]).expect("what differs is a problem");
    let [problem] = snapshot.problems.as_slice() else { panic!("{:?}", snapshot.problems) };
    for path in &paths {
        assert!(problem.to_string().contains(path.to_str().expect("UTF-8")), "{problem}");
    }
    let dcs = only(&snapshot).dcs.as_ref().expect("there are two");
    assert!(dcs.incomplete.is_some() && !dcs.keys.contains_key("initialize"));
    // The same one twice does not.
    let snapshot = assemble(&[paths[0].clone(), paths[0].clone()]).expect("they are the same");
    assert_eq!(only(&snapshot).rest.len(), 3);
}

/// What people have of a dump: without its header, or cut out of it with jq.
#[test]
fn parts_of_a_dump_are_read_and_may_lack_keys() {
    let path = captures().into_iter().find(|path| path.ends_with("quorum-415-3n-nc1")).expect("it is there");
    let whole = json(&path.join("dcs/etcdctl-get.json")).expect("it is there");
    let expect = keys(only(&assemble(&[path.join("dcs/etcdctl-get.json")]).expect("it is sound")));
    let items = whole["kvs"].as_array().expect("a list").clone();
    let lines: Vec<String> = items.iter().map(Value::to_string).collect();
    let pairs: Vec<Value> = items
        .iter()
        .map(|item| serde_json::json!({"key": from_base64(&item["key"]), "value": from_base64(&item["value"])}))
        .collect();
    let check = |text: String, is_complete: bool| {
        let file = RawFile { name: "dump".to_owned(), bytes: text.clone().into_bytes(), named: true, unread: None };
        let snapshot = Snapshot::assemble(vec![file]).expect("it is a dump");
        assert_eq!(snapshot.problems, [], "{text}");
        let cluster = only(&snapshot);
        assert_eq!(keys(cluster), expect, "{text}");
        let dcs = cluster.dcs.as_ref().expect("there is a dump");
        assert_eq!(dcs.incomplete.is_none(), is_complete, "{text}");
    };
    check(serde_json::json!({"kvs": whole["kvs"], "count": whole["count"]}).to_string(), true);
    check(serde_json::json!({"kvs": whole["kvs"]}).to_string(), false);
    check(whole["kvs"].to_string(), false);
    check(lines.join("\n"), false);
    check(Value::from(pairs).to_string(), false);
}

/// The files as they are found in a folder.
fn found(files: &[(&str, &str)]) -> Snapshot {
    let file = |(name, text): &(&str, &str)| RawFile {
        name: (*name).to_owned(),
        bytes: text.as_bytes().to_vec(),
        ..RawFile::default()
    };
    Snapshot::assemble(files.iter().map(file).collect()).expect("files that are found are no error")
}

/// The findings above a note, as `CODE FILE:LINE`.
fn findings(snapshot: &Snapshot) -> Vec<String> {
    let outcomes = patrolint_lint::findings::check(&Registry::builtin(), snapshot, Given::default());
    let findings = outcomes.into_iter().filter_map(|(_, _, outcome)| match outcome {
        Outcome::Checked(findings) => Some(findings),
        _ => None,
    });
    let place = |finding: &Problem| {
        let span = finding.labels.first().expect("it has a place").span;
        let source = snapshot.sources.get(span.source);
        format!("{} {}:{}", finding.code, source.name, source.line_of(span.start))
    };
    findings.flatten().filter(|finding| Severity::Note < finding.severity).map(|finding| place(&finding)).collect()
}

/// `text` as a block below `head`.
fn below(head: &str, indent: usize, text: &str) -> String {
    let lines = text.lines().map(|line| format!("{}{line}\n", " ".repeat(indent)));
    format!("{head}\n{}", lines.collect::<String>())
}

/// A configuration that another program makes is judged at its lines; what that program fills in is unknown.
#[test]
fn unfinished_configurations_are_judged_by_what_they_hold() {
    const TEMPLATE: &str = "\
# {{ managed }}
scope: {{ scope }}
name: {{ inventory_hostname }}
etcd3:
  hosts:
{% for host in groups['etcd'] %}
    - {{ host }}:2379
{% endfor %}
restapi: {listen: '0.0.0.0:8008', connect_address: '{{ address }}:8008', authentication: {username: a, password: '{{ b }}'}}
bootstrap:
  dcs:
    ttl: {{ ttl }}
    loop_wait: 10
{% if strict %}
    synchronous_mode: quorum
{% else %}
    synchronous_mode: off
{% endif %}
postgresql:
  listen: 0.0.0.0:5432
  connect_adress: {{ address }}:5432
  data_dir: /data
  authentication: {replication: {username: r, password: {{ c }}}, superuser: {username: s, password: {{ d }}}}
  parameters:
    {{ parameters | to_nice_yaml | indent(4) }}
";
    let snapshot = found(&[("roles/patroni/templates/patroni.yml.j2", TEMPLATE)]);
    assert_eq!(findings(&snapshot), ["PTL101 roles/patroni/templates/patroni.yml.j2:21"]);
    assert_eq!(snapshot.clusters.len(), 0, "the scope is unknown");

    const PART: &str = "\
scope: demo
kubernetes: {use_endpoints: true, labels: {application: patroni}}
restapi: {listen: '0.0.0.0:8008'}
bootstrap: {dcs: {ttl: 30, loop_wait: 10, retry_timeout: 10}}
postgresql:
  listen: 0.0.0.0:5432
  synchronous_mode: on
";
    let manifest = below("apiVersion: v1\nkind: ConfigMap\ndata:\n  patroni.yml: |", 4, PART) + "---\nkind: Service\n";
    assert_eq!(findings(&found(&[("base/map.yaml", &manifest)])), ["PTL107 base/map.yaml:11"]);
    let cloud = below("#cloud-config\nwrite_files:\n  - path: /etc/patroni.yml\n    content: |", 6, PART);
    assert_eq!(findings(&found(&[("node.yaml.tftpl", &cloud)])), ["PTL107 node.yaml.tftpl:11"]);
    let heredoc = below("resource \"x\" \"y\" {\n  user_data = <<-EOT", 4, &cloud) + "  EOT\n}\n";
    assert_eq!(findings(&found(&[("main.tf", &heredoc)])), ["PTL107 main.tf:13"]);
    assert!(found(&[("README.md", &heredoc)]).has_nothing(), "examples in documentation are no configuration");
    let table = "| Cluster | Member | Host     | Role   | State   | TL | Lag in MB |\n| demo    | pg1    | 10.0.0.1 | Leader | running |  1 |           |\n";
    assert!(
        found(&[("README.md", "# Demo\n"), ("docs/failover.md", table)]).has_nothing(),
        "nor are its tables a cluster"
    );
    assert!(!found(&[("failover.md", table)]).has_nothing(), "a ticket by itself is one");
}

/// A dynamic configuration is judged wherever it lies, and never taken for that of a node.
#[test]
fn each_dynamic_configuration_is_judged() {
    const MISSPELT: &str = "{\"ttl\": 30, \"synchronous_mod\": true}";
    const DUMP: &str =
        r#"{"/service/demo/leader": "pg1", "/service/demo/members/pg1": "{}", "/service/demo/config": "{\"ttl\":30}"}"#;
    let misspelt = |files: &[(&str, &str)]| {
        let found = findings(&found(files));
        found.into_iter().filter(|finding| finding.starts_with("PTL101")).collect::<Vec<_>>()
    };
    assert_eq!(misspelt(&[("a.json", MISSPELT)]), ["PTL101 a.json:1"]);
    assert_eq!(misspelt(&[("a.json", "{\"ttl\": 30}"), ("b.json", MISSPELT)]), ["PTL101 b.json:1"]);
    assert_eq!(misspelt(&[("a.json", MISSPELT), ("dump.json", DUMP)]), ["PTL101 a.json:1"]);
    assert_eq!(misspelt(&[("a.json", MISSPELT), ("b.json", MISSPELT)]), ["PTL101 a.json:1"]);
    let snapshot = found(&[("a.json", MISSPELT), ("dump.json", DUMP)]);
    assert_eq!((snapshot.clusters.len(), snapshot.drafts.len()), (1, 1));
}

#[test]
fn a_folder_without_anything_of_patroni_is_no_error() {
    let snapshot = found(&[("main.go", "package main\n"), ("a/values.yaml", "image: x\n")]);
    assert!(snapshot.has_nothing() && snapshot.skipped.len() == 2);
    assert!(Snapshot::assemble(Vec::new()).is_err());
}

/// Files of other tools, as repositories hold them.
#[test]
fn files_of_other_tools_change_nothing_wherever_they_lie() {
    let others = [
        ("patroni/Chart.yaml", "apiVersion: v2\nname: demo\nversion: 1.0.0\n"),
        (
            "patroni/kustomization.yaml",
            "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nnamespace: pg\n",
        ),
        ("patroni/values.yaml", "etcd: {}\npostgresql: {}\nimage: x\nport: 1\nrbac: {}\n"),
        ("patroni/log.yml", "log: {}\nname: x\n"),
        ("patroni/dashboard.json", r#"{"title":"PostgreSQL","tags":["patroni"],"panels":[]}"#),
        ("consul/server.json", r#"{"server":true,"bootstrap":true,"datacenter":"dc1","encrypt":"hunter2"}"#),
        ("consul/consul.hcl", "datacenter = \"dc1\"\n"),
        ("rest/package.json", "{\"name\": \"x\", // a comment\n}"),
        ("dcs/data.json", "{\"a\": ["),
        ("docker-compose-patroni.yml", "services:\n  pg1: {image: x}\n"),
        ("etcd.conf.yml", "name: e1\ndata-dir: /var/lib/etcd\n"),
        ("etcd.env", "ETCD_NAME=e1\n"),
        ("etcd.service", "[Unit]\nDescription=etcd\n"),
        ("certs/etcd.key", "-----BEGIN PRIVATE KEY-----\n"),
        ("docs/etcd.md", "# etcd\n"),
        ("pkg/etcd/client.go", "package etcd\n"),
        ("templates/etcd.yml.j2", "data-dir: {{ data }}\n"),
        ("tasks/patroni.yml", "- name: install\n  apt: {name: patroni}\n"),
        (".github/patroni.yml", "on: push\njobs: {}\n"),
    ];
    for above in ["", "patroni/", "etcd/dcs/", "rest/patroni/"] {
        let ours = [("patroni.yml", "scope: demo\nname: pg1\nrestapi: {}\n"), ("pg2.yml", "scope: demo\nname: pg2\n")];
        let files = ours.iter().chain(&others).map(|(name, text)| RawFile {
            name: format!("{above}{name}"),
            bytes: text.as_bytes().to_vec(),
            ..RawFile::default()
        });
        let snapshot = Snapshot::assemble(files.collect()).expect("it holds configurations");
        assert_eq!(snapshot.problems, [], "{above}");
        assert_eq!((snapshot.configurations.len(), snapshot.skipped.len()), (ours.len(), others.len()), "{above}");
    }
}

/// Files that must not go unnoticed when something is wrong with them.
fn known_files() -> Vec<(String, Vec<u8>)> {
    let names = [
        ("quorum-415-3n-nc1", "dcs/etcdctl-get.json"),
        ("quorum-415-3n-nc1", "dcs/etcdctl-get.fields.txt"),
        ("quorum-415-3n-nc1", "dcs/etcdctl-leases.jsonl"),
        ("quorum-415-3n-nc1", "dcs/etcdctl-endpoint-status.json"),
        ("quorum-415-3n-nc1", "rest/pg1/patroni.json"),
        ("quorum-415-3n-nc1", "rest/status.json"),
        ("quorum-415-3n-nc1", "capture.json"),
        ("sync-3311-etcd2", "dcs/etcd-v2-keys.json"),
        ("zookeeper-415-quorum", "dcs/zookeeper-dump.json"),
        ("zookeeper-415-quorum", "dcs/zookeeper-stat.json"),
    ];
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/captured");
    let read = |(capture, name): (&str, &str)| {
        (name.to_owned(), fs::read(directory.join(capture).join(name)).expect("fixtures are there"))
    };
    names.into_iter().map(read).collect()
}

#[test]
fn a_known_file_that_is_cut_off_is_a_problem() {
    for (name, bytes) in known_files() {
        let text_end = bytes.trim_ascii_end().len();
        // Of leases, one to a line, whole lines remain; fields are complete from their last line on.
        for end in
            (0..text_end).step_by(5).filter(|end| !name.ends_with(".jsonl") || bytes[..*end].last() != Some(&b'}'))
        {
            let file = RawFile { name: name.clone(), bytes: bytes[..end].to_vec(), named: false, unread: None };
            match Snapshot::assemble(vec![file]) {
                Ok(snapshot) => assert_eq!(snapshot.problems.len(), 1, "{name} cut at {end}"),
                Err(error) if name.ends_with(".jsonl") => assert!(!error.to_string().is_empty(), "{end}"),
                Err(error) => panic!("{name} cut at {end}: {error}"),
            }
        }
    }
}

proptest! {
    #[test]
    fn arbitrary_bytes_do_not_panic(bytes in prop::collection::vec(any::<u8>(), 0..2000), named: bool, yaml: bool) {
        let name = if yaml { "patroni.yml" } else { "dcs/etcd.json" };
        let _ = Snapshot::assemble(vec![RawFile { name: name.to_owned(), bytes, named, unread: None }]);
    }

    #[test]
    fn arbitrary_text_does_not_panic(text in "[{\\[\"/]?([a-z]{1,8}|[:/{}\\[\\]\",\\\\ \n]|\"key\"|/service/demo/sync){0,60}") {
        for named in [false, true] {
            let bytes = text.clone().into_bytes();
            let _ = Snapshot::assemble(vec![RawFile { name: "-".to_owned(), bytes, named, unread: None }]);
        }
    }

    #[test]
    fn damaged_dumps_do_not_panic(
        index in 0_usize..10,
        flips in prop::collection::vec((any::<prop::sample::Index>(), 0_u32..8), 0..4),
        cut in any::<prop::sample::Index>(),
        is_cut: bool,
    ) {
        let mut files = known_files();
        let (_, bytes) = &mut files[index];
        for (at, bit) in flips {
            let at = at.index(bytes.len());
            bytes[at] ^= 1 << bit;
        }
        if is_cut {
            let end = cut.index(bytes.len());
            bytes.truncate(end);
        }
        let raw = |(name, bytes): (String, Vec<u8>)| RawFile { name, bytes, named: false, unread: None };
        let (damaged, alone) = (files[index].clone(), files.into_iter().map(raw).collect());
        let _ = Snapshot::assemble(alone);
        let _ = Snapshot::assemble(vec![RawFile { named: true, ..raw(damaged) }]);
    }
}

#[cfg(feature = "online")]
#[test]
fn every_section_of_a_host_is_expected() {
    use std::collections::BTreeSet;

    let read = patrolint_live::host::section_names().map(|name| (name, true));
    let expected = patrolint_evidence::probe_validation::expected_host_sections();
    assert_eq!(BTreeSet::from_iter(expected), BTreeSet::from_iter(read));
}
