//! etcd, HAProxy and PgBouncer against the nodes, without a running cluster. The repositories are in `fixtures/repositories/services`.

use std::fs;
use std::path::Path;
use std::process::Command;

use patrolint_evidence::snapshot::Snapshot;
use patrolint_formats::input::RawFile;

use super::check;
use crate::support::folder::folder;

/// In this file, each occurrence of this text becomes that one.
type Edit = (&'static str, &'static str, &'static str);

fn files(repository: &str, edits: &[Edit]) -> Vec<(String, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/repositories/services").join(repository);
    let (mut folders, mut files) = (vec![root.clone()], Vec::new());
    while let Some(folder) = folders.pop() {
        for path in fs::read_dir(folder).expect("it is a folder").map(|entry| entry.expect("it is readable").path()) {
            let name = path.strip_prefix(&root).expect("it is below the root").to_string_lossy().into_owned();
            match fs::read_to_string(&path) {
                Ok(text) => files.push((name, text)),
                Err(_) => folders.push(path),
            }
        }
    }
    for (file, old, new) in edits {
        if files.iter().all(|(name, _)| name != file) {
            files.push(((*file).to_owned(), (*new).to_owned()));
            continue;
        }
        let (_, text) = files.iter_mut().find(|(name, text)| name == file && text.contains(old)).expect(old);
        *text = text.replace(old, new);
    }
    files
}

/// Checks a repository after each edit. Each expectation lists all errors and warnings as `severity CODE file:line`.
fn check_edits(name: &str, repository: &str, cases: &[(&[Edit], &[&str])]) {
    let mut wrong = Vec::new();
    for (number, (edits, expected)) in cases.iter().enumerate() {
        let files = files(repository, edits);
        let files: Vec<(&str, &str)> = files.iter().map(|(name, text)| (name.as_str(), text.as_str())).collect();
        let folder = folder("services", &format!("{name}-{number}"), &files);
        let (code, findings, report) = check(&folder);
        let serious = findings.iter().filter(|finding| finding.severity != "note").map(|finding| {
            let (file, line) = finding.places.first().cloned().unwrap_or_default();
            format!("{} {} {file}:{line}", finding.severity, finding.code)
        });
        let found: Vec<String> = serious.collect();
        let has_error = expected.iter().any(|finding| finding.starts_with("error"));
        if found != *expected || code != i32::from(has_error) {
            wrong.push(format!("{edits:?}: exit code {code}, {found:?}"));
        }
        let text = if expected.is_empty() { String::new() } else { run(&folder, &["check", "-v", "."]).1 };
        assert!(!report.contains("hunter2") && !text.contains("hunter2"), "{report}{text}");
    }
    assert_eq!(wrong, Vec::<String>::new(), "{name}");
}

fn run(folder: &Path, arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_patrolint"));
    let output = command.args(arguments).env_clear().current_dir(folder).output().expect("the program starts");
    (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
}

const PROXY: &str = "proxy/haproxy.cfg";

#[test]
fn proxies_in_compose() {
    let cases: &[(&[Edit], &[&str])] = &[
        (&[], &[]),
        (&[(PROXY, "port 8008", "port 8009")], &["error PTL755 proxy/haproxy.cfg:16"]),
        (&[(PROXY, "    option httpchk GET /primary\n", "")], &["error PTL752 proxy/haproxy.cfg:12"]),
        (&[(PROXY, "/primary", "/primry")], &["error PTL754 proxy/haproxy.cfg:12"]),
        (&[(PROXY, "second:5432", "second:15432")], &["error PTL763 proxy/haproxy.cfg:17"]),
        (&[(PROXY, "    server two second:5432 check port 8008\n", "")], &["error PTL750 proxy/haproxy.cfg:12"]),
        (&[(PROXY, "timeout client", "timeout clint")], &["warning PTL499 proxy/haproxy.cfg:4"]),
        (
            &[(PROXY, "second:5432 check port 8008", "second:5432 check port 8008/primary")],
            &["warning PTL499 proxy/haproxy.cfg:17"],
        ),
        (&[(PROXY, "server two", "server one")], &["warning PTL499 proxy/haproxy.cfg:17"]),
        (&[("pgbouncer.ini", "port=5000", "port=5001")], &["error PTL584 pgbouncer.ini:2"]),
        (&[("compose.yml", "15432:5432", "15431:5432")], &["error PTL578 compose.yml:45"]),
    ];
    check_edits("proxies", "compose", cases);
}

#[test]
fn etcd_in_compose() {
    let token = "ETCD_NAME: e3\n      ETCD_INITIAL_CLUSTER_TOKEN: hunter2-other";
    let cases: &[(&[Edit], &[&str])] = &[
        (&[("patroni.yml", ":2379", ":2479")], &["error PTL575 patroni.yml:6"]),
        (&[("patroni.yml", "e2:2379", "e2:2380")], &["warning PTL575 patroni.yml:6"]),
        (&[("compose.yml", "0.0.0.0:2379", "127.0.0.1:2379")], &["error PTL575 compose.yml:2"]),
        (&[("compose.yml", "=http://e2:2379", "=http://0.0.0.0:2379")], &["warning PTL575 compose.yml:20"]),
        (&[("compose.yml", "--name=e2", "--name=two")], &["error PTL576 compose.yml:19"]),
        (&[("compose.yml", "peer-urls http://e1:2380", "peer-urls http://e2:2380")], &["error PTL576 compose.yml:13"]),
        (&[("compose.yml", "ETCD_NAME: e3", token)], &["warning PTL576 compose.yml:29"]),
        (&[("patroni.yml", "etcd3:", "etcd:")], &["error PTL577 patroni.yml:5"]),
    ];
    check_edits("etcd", "compose", cases);
}

#[test]
fn logins_of_replicas() {
    let line = "host replication replicator 172.30.5.0/24 scram-sha-256";
    let cases: &[(&[Edit], &[&str])] = &[
        (&[("compose.yml", "TZ: UTC", "PGPASSWORD: hunter2-super")], &["warning PTL579 compose.yml:8"]),
        (&[("compose.yml", "TZ: UTC", "PGPASSWORD: hunter2-replica")], &[]),
        (&[("compose.yml", "TZ: UTC", "PGSSLMODE: require")], &["warning PTL579 compose.yml:8"]),
        (&[("patroni.yml", ", password: hunter2-replica", "")], &["warning PTL579 patroni.yml:18"]),
        (&[("patroni.yml", line, "hostssl replication all 172.30.5.0/24 md5")], &["warning PTL579 patroni.yml:18"]),
    ];
    check_edits("logins", "compose", cases);
}

#[test]
fn nothing_rests_on_an_unknown_value() {
    let cases: &[(&[Edit], &[&str])] = &[
        (&[(PROXY, "port 8008", "port ${API_PORT}")], &[]),
        (&[(PROXY, "two second:5432 check port 8008", "pg2 db.example.com:15432 check port 18008")], &[]),
        (&[("patroni.yml", "e2:2379", "elsewhere:2479")], &[]),
        (&[("compose.yml", "--name=e2", "--name=${NAME}")], &[]),
        (&[("compose.yml", "TZ: UTC", "PGPASSWORD: ${SECRET}")], &[]),
        (&[("patroni.yml", "etcd3:", "etcd:"), ("compose.yml", "v3.5.17", "latest")], &[]),
        (&[("old/haproxy.cfg", "", "defaults\nlisten writes\n  server a db1:5432\n  server b db2:5432\n")], &[]),
        (
            &[(PROXY, "port 8008", "port 8009"), ("start.sh", "", "sed -i s/8009/$PORT/ proxy/haproxy.cfg\n")],
            &["warning PTL755 proxy/haproxy.cfg:16"],
        ),
    ];
    check_edits("unknown", "compose", cases);
}

#[test]
fn one_variable_of_ansible_is_one_finding() {
    const ALL: &str = "group_vars/all.yml";
    let unit = "templates/patroni.service.j2";
    let cases: &[(&[Edit], &[&str])] = &[
        (&[], &[]),
        (&[(ALL, "check_port: 8008", "check_port: 8009")], &["error PTL755 group_vars/all.yml:3"]),
        (&[(ALL, "check_port: 8008", "check_port: '{{ ansible_local.port }}'")], &[]),
        (&[(ALL, "proxy_port: 5000", "proxy_port: 5432")], &["error PTL578 group_vars/all.yml:4"]),
        (&[(ALL, "pool_port: 6432", "pool_port: 6433")], &["warning PTL763 templates/haproxy.cfg.j2:17"]),
        (&[(ALL, "pool_target: 5432", "pool_target: 5433")], &["warning PTL584 templates/pgbouncer.ini.j2:2"]),
        (&[(ALL, "etcd_port: 2379", "etcd_port: 2479")], &["error PTL575 templates/patroni.yml.j2:8"]),
        (&[(unit, "TZ=UTC", "PGPASSWORD=hunter2-super")], &["warning PTL579 templates/patroni.service.j2:3"]),
    ];
    check_edits("ansible", "ansible", cases);
}

#[test]
fn files_that_lie_together() {
    let cases: &[(&[Edit], &[&str])] = &[
        (&[], &[]),
        (&[("haproxy.cfg", "port 8008", "port 8009")], &["error PTL755 haproxy.cfg:16"]),
        (&[("etcd.yml", "name: e1", "name: one")], &["error PTL576 etcd.yml:1"]),
        (&[("etcd.yml", "name: e1", "name: e1 data-dir: /kv")], &["error PTL576 etcd.yml:1"]),
        (&[("etcd.yml", ":2379", ":2479")], &["warning PTL575 pg1.yml:8"]),
    ];
    check_edits("folder", "folder", cases);
}

#[test]
fn a_compose_file_that_is_no_yaml_is_not_understood() {
    let environment = "services:\n  pg1:\n    environment:\n      PATRONI_NAME: pg1\n     PATRONI_SCOPE: shop\n";
    let beside_nodes = files("compose", &[("compose.yml", "TZ: UTC", "TZ: [UTC")]);
    for (name, files) in [("broken", beside_nodes), ("broken-alone", vec![("compose.yml".into(), environment.into())])]
    {
        let files: Vec<(&str, &str)> = files.iter().map(|(name, text)| (name.as_str(), text.as_str())).collect();
        let (code, printed) = run(&folder("services", name, &files), &["check", "."]);
        assert!(Some(1) < code && printed.contains("compose.yml: line"), "{printed}");
    }
}

#[test]
fn a_named_proxy_must_be_compared_in_full() {
    let code = |name: &str, edits: &[Edit], arguments: &[&str]| {
        let files = files("folder", edits);
        let files: Vec<(&str, &str)> = files.iter().map(|(name, text)| (name.as_str(), text.as_str())).collect();
        run(&folder("services", name, &files), arguments).0
    };
    let (named, unknown) = (["check", "pg1.yml", "pg2.yml", "haproxy.cfg"], [("haproxy.cfg", "8008", "${PORT}")]);
    assert_eq!(code("named", &[], &named), Some(0));
    assert_eq!(code("named-unknown", &unknown, &named), Some(2));
    assert_eq!(code("found-unknown", &unknown, &["check", "."]), Some(0));
}

#[test]
fn a_changed_secret_is_a_changed_setting_and_stays_masked() {
    let settings = |edits: &[Edit]| {
        let file = |(name, text): (String, String)| RawFile { name, bytes: text.into(), ..RawFile::default() };
        let files = files("compose", edits).into_iter().map(file).collect();
        Snapshot::assemble(files).expect("it has configurations").services.settings()
    };
    let before = settings(&[]);
    let after = settings(&[("pgbouncer.ini", "hunter2-shop", "hunter2-new"), (PROXY, "client 30m", "client 5m")]);
    let changed = after
        .iter()
        .filter(|it| !before.iter().any(|old| (&old.host, &old.key, &old.value) == (&it.host, &it.key, &it.value)));
    let changed: Vec<String> = changed.map(|it| format!("{} {} = {:?}", it.host, it.key, it.value)).collect();
    let expected = [
        r#"balancer defaults: timeout client = Some("5m")"#,
        r#"pool database shop = Some("host=balancer port=5000 user=shop ***")"#,
    ];
    assert_eq!(changed, expected);
    assert!(!format!("{before:?}").contains("hunter2"));
}

#[test]
fn a_backend_is_checked_although_its_servers_are_not_known_to_be_nodes() {
    const NAMES: Edit = ("haproxy.cfg", "172.30.5.", "db.example.");
    const HTTP: Edit = ("haproxy.cfg", "mode tcp", "mode http");
    const NO_ROLE: Edit = ("haproxy.cfg", "    option httpchk GET /primary\n", "");
    let cases: &[(&[Edit], &[&str])] = &[
        (&[NAMES], &[]),
        (&[NAMES, HTTP], &["warning PTL762 haproxy.cfg:12"]),
        (&[NAMES, NO_ROLE], &["warning PTL752 haproxy.cfg:12"]),
        (&[NAMES, NO_ROLE, ("haproxy.cfg", "listen writes", "listen reads")], &[]),
        (&[NAMES, NO_ROLE, HTTP, ("haproxy.cfg", ":5432", ":3000")], &[]),
        (&[NAMES, ("haproxy.cfg", "port 8008", "port 18008")], &[]),
    ];
    check_edits("presumed", "folder", cases);
}
