//! An OK has read what the deployment loads, an example fails nothing, and a value that nothing reads is reported.

use std::fs;
use std::process::Command;

use super::discovery::{CLEAN, node, outcome};
use super::{check, indented, run};
use crate::support::folder::folder;
use crate::support::program::{finish, program};

const SEALS: [&str; 3] = [
    "\0GITCRYPT\0\x01\x02",
    "version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 12\n",
    "ttl: ENC[AES256_GCM,data:aa,type:int]\nsops:\n    mac: ENC[AES256_GCM,data:aa,type:str]\n",
];

type Files = Vec<(&'static str, String)>;

fn files(all: &[(&'static str, &str)]) -> Files {
    all.iter().map(|(name, text)| (*name, (*text).to_owned())).chain([("LICENSE", String::new())]).collect()
}

/// The files with these in place of their namesakes.
fn with<'a>(files: &'a Files, others: &[(&'a str, &'a str)]) -> Vec<(&'a str, &'a str)> {
    let kept = files.iter().filter(|(name, _)| others.iter().all(|(other, _)| other != name));
    kept.map(|(name, text)| (*name, text.as_str())).chain(others.iter().copied()).collect()
}

fn ansible() -> Files {
    let template = node("{{ inventory_hostname }}", "{{ ansible_host }}").replace("ttl: 30", "ttl: {{ cluster_ttl }}");
    files(&[
        ("site.yml", "- hosts: db\n  roles: [patroni]\n"),
        ("prod/hosts.ini", "[db]\nash ansible_host=172.30.5.1\nelm ansible_host=172.30.5.2\n"),
        ("prod/host_vars/elm.yml", "cluster_ttl: 30\n"),
        ("roles/patroni/defaults/main.yml", "cluster_ttl: 30\n"),
        ("roles/patroni/tasks/main.yml", "- template: {src: patroni.yml.j2, dest: /etc/patroni.yml}\n"),
        ("roles/patroni/templates/patroni.yml.j2", &template),
    ])
}

fn compose() -> Files {
    files(&[
        (
            "compose.yml",
            "services:\n  ash: {image: patroni, env_file: db.env, volumes: [./ash.yml:/etc/patroni.yml]}\n",
        ),
        ("ash.yml", &node("ash", "172.30.5.1")),
        ("db.env", "PATRONI_LOG_LEVEL=INFO\n"),
    ])
}

fn chart() -> Files {
    let configuration = node("ash", "172.30.5.1").replace("ttl: 30", "ttl: {{ .Values.cluster.leaseSeconds }}");
    files(&[
        ("chart/Chart.yaml", "name: orders\n"),
        ("chart/values.yaml", "cluster: {leaseSeconds: 30}\n"),
        ("chart/values-prod.yaml", "cluster: {leaseSeconds: 40}\n"),
        (
            "chart/templates/map.yaml",
            &format!("apiVersion: v1\nkind: ConfigMap\ndata:\n  patroni.yml: |\n{}", indented(&configuration, 4)),
        ),
    ])
}

fn overlay() -> Files {
    files(&[
        (
            "kustomization.yaml",
            "configMapGenerator: [{name: db, files: [patroni.yml]}]\npatches: [{path: patch.yaml}]\n",
        ),
        ("patroni.yml", &node("ash", "172.30.5.1")),
        ("patch.yaml", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: db}\ndata: {a: b}\n"),
    ])
}

#[test]
fn a_loaded_file_without_its_content_prevents_an_ok() {
    let cases = [
        (ansible(), &["prod/host_vars/elm.yml", "prod/hosts.ini", "roles/patroni/templates/patroni.yml.j2"][..]),
        (compose(), &["ash.yml", "db.env"]),
        (chart(), &["chart/values-prod.yaml"]),
        (overlay(), &["patch.yaml"]),
    ];
    for (files, loaded) in cases {
        assert_eq!(outcome("withheld", &with(&files, &[])), CLEAN, "{loaded:?}");
        for name in loaded {
            for change in SEALS.map(|seal| (*name, seal)).into_iter().chain([(".gitignore", *name)]) {
                let (code, text) = run(&folder("unread", "withheld", &with(&files, &[change])), &["check", "."]);
                assert!(code == 3 && text.contains(name), "{change:?}: {text}");
            }
        }
    }
}

#[test]
fn a_file_that_nothing_loads_fails_nothing() {
    let files = ansible();
    let others = [("web/a.yml", SEALS[0]), ("web/b.yml", SEALS[1]), ("web/c.yml", SEALS[2])];
    let top = folder("unread", "unloaded", &with(&files, &others));
    std::os::unix::fs::symlink("nowhere", top.join("web/d.yml")).expect("it is writable");
    let (code, text) = run(&top, &["check", "."]);
    assert!(code == 0 && text.starts_with("OK") && text.contains("for ash and elm."), "{text}");
    fs::remove_file(top.join("prod/host_vars/elm.yml")).expect("it is there");
    std::os::unix::fs::symlink("nowhere", top.join("prod/host_vars/elm.yml")).expect("it is writable");
    assert_eq!(run(&top, &["check", "."]).0, 3);
}

#[test]
fn a_tracked_file_is_read_although_a_pattern_matches_it() {
    let files = ansible();
    let changes = [(".gitignore", "host_vars/\n"), ("prod/host_vars/elm.yml", "cluster_ttl: soon\n")];
    let top = folder("unread", "tracked", &with(&files, &changes));
    let git = |arguments: &[&str]| {
        assert!(Command::new("git").args(arguments).current_dir(&top).status().expect("git").success())
    };
    let code = || finish(program(&["check", "."]).current_dir(&top)).code;
    git(&["init", "-q"]);
    assert_eq!(code(), 3);
    git(&["add", "-f", "prod/host_vars/elm.yml"]);
    assert_eq!(code(), 1);
}

#[test]
fn a_unit_is_no_configuration() {
    let unit =
        ("patroni.service", "[Service]\nEnvironment=PATRONI_LOG_LEVEL=INFO\nExecStart=/bin/patroni /etc/db.yml\n");
    let (code, text) = run(&folder("unread", "unit", &[unit]), &["check", "."]);
    assert!(code == 0 && text.contains("Nothing was checked") && !text.starts_with("OK"), "{text}");
    let files = ansible();
    let template = ("roles/patroni/templates/patroni.yml.j2", "{{ {'restapi': api} | to_nice_yaml }}\n");
    let (code, text) = run(&folder("unread", "unit", &with(&files, &[unit, template])), &["check", "."]);
    assert!(code == 3 && text.contains(template.0), "{text}");
}

#[test]
fn a_value_of_an_example_or_a_test_is_no_error() {
    let files = ansible();
    let severities = |inventory: &str, variables: &str| {
        let names = ["hosts.ini", "group_vars/db.yml"].map(|name| format!("{inventory}/{name}"));
        let others = [(&*names[0], "[db]\noak ansible_host=172.30.5.3\n"), (&*names[1], variables)];
        let (_, findings, _) = check(&folder("unread", "sample", &with(&files, &others)));
        Vec::from_iter(findings.into_iter().filter(|it| it.code == "PTL203").map(|it| it.severity))
    };
    assert_eq!(severities("example", "cluster_ttl:\n"), ["note"]);
    assert_eq!(severities("example", "cluster_ttl: soon\n"), ["warning"]);
    assert_eq!(severities("roles-check/tests", "cluster_ttl: soon\n"), ["warning"]);
    // Beside `prod`, it is an environment.
    assert_eq!(severities("test", "cluster_ttl: soon\n"), ["error"]);
}

#[test]
fn a_named_file_is_taken_as_it_is() {
    for (name, value) in [("examples/patroni.yml", "soon"), ("patroni.yml", "<{ ttl }>"), ("patroni.yml", "((ttl))")] {
        let text = node("ash", "172.30.5.1").replace("ttl: 30", &format!("ttl: {value}"));
        let top = folder("unread", "named", &[(name, &text)]);
        assert_eq!([".", name].map(|path| run(&top, &["check", path]).0), [0, 1], "{name} {value}");
    }
}

#[test]
fn a_value_that_nothing_reads_is_reported_if_a_similar_name_is_unset() {
    let (of_ansible, of_chart) = ("prod/host_vars/elm.yml", "chart/values-prod.yaml");
    let cases = [
        (ansible(), of_ansible, "clustr_ttl: 40\n", true),
        (ansible(), of_ansible, "clustr_ttl: 40\ncluster_ttl: 30\n", false),
        (ansible(), of_ansible, "clustr_ttl: 40\nother: '{{ clustr_ttl }}'\n", false),
        (ansible(), of_ansible, "web_port: 40\n", false),
        (ansible(), "prod/hosts.ini", "[db]\nash ansible_host=172.30.5.1\n[db:vars]\nclustr_ttl=40\n", true),
        (chart(), of_chart, "cluster: {leaseSecond: 40}\n", true),
        (chart(), of_chart, "cluster: {timing: {leaseSeconds: 40}}\n", true),
        (chart(), of_chart, "cluster: {owner: shop}\n", false),
    ];
    for (files, name, text, is_reported) in cases {
        let (_, found) = outcome("unread-value", &with(&files, &[(name, text)]));
        assert_eq!(found, Vec::from_iter(is_reported.then_some("PTL017")), "{text}");
    }
}

#[test]
fn many_warnings_of_a_project_are_listed_by_rule() {
    let text = node("ash", "172.30.5.1") + "alpha: 1\nbravo: 1\ncharlie: 1\ndelta: 1\n";
    let top = folder("unread", "digest", &[("patroni.yml", &text), ("LICENSE", "")]);
    let (listed, full) = (run(&top, &["check", "."]).1, run(&top, &["check", "-v", "."]).1);
    assert!(listed.contains("3 more like it") && !listed.contains("delta"), "{listed}");
    assert!(full.contains("unknown key delta"), "{full}");
}
