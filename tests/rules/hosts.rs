//! The probe of a host shows what would keep a member from starting again, and nothing that is secret.
#![cfg(all(feature = "online", target_os = "linux"))]

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use patrolint_formats::input::RawFile;
use patrolint_live::capture::{host, tools};
use patrolint_live::client::deadline::Deadline;
use patrolint_live::connection;
use patrolint_model::config::effective::Section;
use patrolint_model::probe::Probe;
use serde_json::{Value, json};

use crate::support::folder::folder;

const CERTIFICATE: &str = "\
-----BEGIN CERTIFICATE-----
MIIBcTCCARegAwIBAgIUeTlF8zybCWys+Se+6lmf31XjJcUwCgYIKoZIzj0EAwIw
DjEMMAoGA1UEAwwDcGcxMB4XDTI2MTIyNjE5MDEzN1oXDTM2MTIyMzE5MDEzN1ow
DjEMMAoGA1UEAwwDcGcxMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEh+NOZRiF
1xj9Rj2pbPJoyBX5q8a53LJxK+2KPoGTEnZfC7uabjFFxC2+UGwgtSyaxORFAwsq
bl1RSPNHScrhG6NTMFEwHQYDVR0OBBYEFN4IA3vJ8sJb6tcofwn3p/iOTKMIMB8G
A1UdIwQYMBaAFN4IA3vJ8sJb6tcofwn3p/iOTKMIMA8GA1UdEwEB/wQFMAMBAf8w
CgYIKoZIzj0EAwIDSAAwRQIhAN9VnlPCh6LQxMTy6/WgR14b8g2kWh8hunhWZs8A
9beKAiB+EAQGMJeENVBIPtAXe6ItnCwttWVm5YpSbLT1+1bLBA==
-----END CERTIFICATE-----
";

const NOT_AFTER: i64 = 2_113_671_697;

#[test]
fn a_copy_of_another_machines_configuration_is_not_this_host() {
    let member = Member::new("copy", &[]);
    assert!(host::is_this_host(&member.settings("connect_address: 127.0.0.1:5432"), Deadline::default()));
    assert!(!host::is_this_host(&member.settings("connect_address: 192.0.2.1:5432"), Deadline::default()));
    fs::remove_dir_all(member.0.join("data")).unwrap();
    assert!(!host::is_this_host(&member.settings("connect_address: 127.0.0.1:5432"), Deadline::default()));
}

#[test]
fn an_intact_data_directory_has_no_problem() {
    let probe = Member::new("intact", &[]).probe("");
    assert_eq!((probe.scope.as_deref(), probe.member.as_deref()), (Some("hosts"), Some("pg1")));
    assert_eq!(problems(probe.field("files", "postgresql")), [] as [&str; 0]);
    assert_eq!(probe.field("disks", "wal")["same_as"], "data");
    assert!(probe.field("disks", "wal")["free_bytes"].is_u64());
}

#[test]
fn the_next_start_uses_includes_then_patroni_then_alter_system() {
    let member = Member::new(
        "order",
        &[
            ("data/postgresql.base.conf", "shared_buffers = 1GB\nhuge_pages = off\ninclude_dir 'conf.d'\n"),
            ("data/conf.d/a.conf", "shared_buffers = 2GB\nmax_wal_size = 2GB\nwork_mem = 4 MB\n"),
            ("data/postgresql.auto.conf", "huge_pages = 'on'\n"),
        ],
    );
    let probe = member.probe("parameters: {max_wal_size: 3GB, huge_pages: try}");
    assert_eq!(*probe.field("settings", "shared_buffers_bytes"), 2_u64 << 30);
    assert_eq!(*probe.field("settings", "max_wal_size_bytes"), 3_u64 << 30);
    assert_eq!(probe.field("settings", "huge_pages"), "on");
    assert_eq!(*probe.field("settings", "altered"), json!(["huge_pages"]));
    assert_eq!(probe.field("settings", "syntax_errors")[0]["line"], 3);
}

#[test]
fn files_that_include_each_other_come_to_an_end() {
    let base = "include 'postgresql.base.conf'\n".repeat(50);
    assert!(Member::new("circle", &[("data/postgresql.base.conf", &base)]).probe("").sections.contains_key("settings"));
}

#[test]
fn missing_paths_and_wrong_modes_are_found() {
    let member = Member::new("paths", &[("data/recovery.conf", "")]);
    fs::remove_dir_all(member.0.join("data/pg_notify")).unwrap();
    let probe = member.probe("parameters: {unix_socket_directories: 'created,/no/such/volume,@abstract'}");
    assert_eq!(
        problems(probe.field("files", "postgresql")),
        ["the directory: missing", "the socket directory: missing"]
    );
    assert_eq!(*probe.field("stray_files", "prevent_start"), json!([member.0.join("data/recovery.conf")]));

    set_mode(&member.0.join("data"), 0o755);
    assert_eq!(problems(member.probe("").field("files", "postgresql")), ["the data directory: too_open"]);
}

#[test]
fn a_log_file_is_needed_if_the_next_start_opens_it_again() {
    // Unlike a mode, a directory in the place of the file also stops root.
    let member =
        Member::new("log-file", &[("data/log/Mon.log/x", ""), ("data/current_logfiles", "stderr log/Mon.log\n")]);
    for (name, is_needed) in [("Mon.log", true), ("%a.log", true), ("%H%M%S.log", false)] {
        let probe = member.probe(&format!("parameters: {{logging_collector: 'on', log_filename: '{name}'}}"));
        let expected = Vec::from_iter(is_needed.then_some("the log file: wrong_kind"));
        assert_eq!(problems(probe.field("files", "postgresql")), expected, "{name}");
    }
}

#[test]
fn the_archive_status_directory_is_needed_for_archiving() {
    let member = Member::new("archive-status", &[("data/pg_wal/archive_status", "")]);
    for (mode, expected) in [("on", &["the archive status directory: wrong_kind"][..]), ("off", &[])] {
        let probe = member.probe(&format!("parameters: {{archive_mode: '{mode}'}}"));
        assert_eq!(problems(probe.field("files", "postgresql")), expected);
    }
}

#[test]
fn programs_and_libraries_are_read_and_not_run() {
    let files = [("bin/postgres", ""), ("bin/pg_ctl", "\0pg_ctl (PostgreSQL) 17.2\0"), ("lib/plpgsql.so", "")];
    let member = Member::new("programs", &files);
    set_mode(&member.0.join("bin/postgres"), 0o755);
    let probe = member.probe("bin_dir: TOP/bin, parameters: {shared_preload_libraries: 'plpgsql, $libdir/pg_cron'}");
    assert_eq!(*probe.field("binaries", "version"), json!({"major": 17, "text": "17.2"}));
    assert_eq!(*probe.field("binaries", "data_version"), 16);
    assert_eq!(problems(probe.field("binaries", "programs"))[..2], ["pg_ctl: denied", "pg_controldata: missing"]);
    assert_eq!(problems(&probe.sections["libraries"]), ["shared_preload_libraries: missing"]);
}

#[test]
fn scripts_are_examined_without_their_arguments() {
    let dynamic = r#"{"postgresql": {"pre_promote": "/nonexistent/fence --token hunter2"}}"#;
    let files = [("dos.sh", "#!/bin/sh\r\n"), ("good.sh", "#!/bin/sh\n"), ("data/patroni.dynamic.json", dynamic)];
    let member = Member::new("scripts", &files);
    set_mode(&member.0.join("dos.sh"), 0o755);
    set_mode(&member.0.join("good.sh"), 0o755);
    let probe = member.probe(
        "callbacks: {on_start: TOP/dos.sh, on_stop: TOP/good.sh hunter2, on_reload: hunter2}, \
         authentication: {replication: {username: r, password: hunter2}}, \
         parameters: {archive_mode: 'on', archive_command: 'KEY=hunter2 wal-g wal-push %p'}",
    );
    assert_eq!(
        problems(&probe.sections["scripts"]),
        ["postgresql.callbacks.on_start: no_interpreter", "postgresql.pre_promote: missing"]
    );
    assert!(!probe.to_lines().contains("hunter2"));
}

#[test]
fn a_certificate_has_its_end_and_a_key_must_be_private() {
    let member =
        Member::new("tls", &[("data/server.crt", CERTIFICATE), ("data/server.key", ""), ("data/ca.crt", "none")]);
    set_mode(&member.0.join("data/server.key"), 0o644);
    let probe = member.probe("parameters: {ssl: 'on', ssl_ca_file: ca.crt}");
    assert_eq!(probe.sections["tls_files"][0]["not_after"], NOT_AFTER);
    assert_eq!(problems(&probe.sections["tls_files"]), ["ssl_key_file: too_open", "ssl_ca_file: malformed"]);
}

#[test]
fn pgbackrest_needs_its_configuration_the_data_directory_and_the_stanza() {
    let member = Member::new("pgbackrest", &[("repo/archive/demo/archive.info", "")]);
    let found = |options: &str, text: &str| {
        let text = format!("[global]\nrepo1-cipher-pass=hunter2\n{text}\n");
        fs::write(member.0.join("b.conf"), text.replace("TOP", member.0.to_str().unwrap())).unwrap();
        member.archive_problems(&format!("pgbackrest --stanza=demo {options} archive-push %p"))
    };
    let (named, good) = ("--config=TOP/b.conf", "repo1-path=TOP/repo\n[demo]\npg1-path=TOP/data/");
    assert_eq!(found(named, good), [] as [&str; 0]);
    assert_eq!(found("--config TOP/gone.conf", good), ["configuration: missing"]);
    assert_eq!(found("--config=TOP/b.conf --pg1-path=TOP/repo", good), ["pg1-path: differs"]);
    assert_eq!(found(named, "repo1-path=TOP/repo\n[other]\npg1-path=TOP/data"), ["pg1-path: unset"]);
    assert_eq!(found(named, "repo1-path=TOP/gone\n[demo]\npg1-path=TOP/data"), ["repository: missing"]);
    let bucket = "repo1-type=s3\nrepo1-s3-bucket=a\nrepo1-s3-endpoint=b\nrepo1-s3-region=c";
    for elsewhere in [bucket, "repo1-host=backup"] {
        let text = format!("{elsewhere}\nrepo1-path=TOP/gone\n[demo]\npg1-path=TOP/data");
        assert_eq!(found(named, &text), [] as [&str; 0]);
    }
}

#[test]
fn pgbackrest_refuses_only_the_lines_that_archive_push_reads() {
    let member = Member::new("pgbackrest-lines", &[("stopped/demo.stop", "")]);
    for (lines, expected) in [
        ("process-max=1\nprocess-max=1", "line: repeated"),
        ("db-path=TOP/data", "line: repeated"),
        ("archive-async=true", "line: not_boolean"),
        ("process-max=", "line: empty"),
        ("compress-type=zstd", "line: invalid"),
        ("process-max=2 # hunter2", "line: invalid"),
        ("repo1-cipher-type=aes-256-cbc", "option: required"),
        ("repo1-cipher-type=aes-256-cbc\nrepo-cipher-pass=hunter2", ""),
        ("; hunter2", "line: syntax"),
        ("lock-path=TOP/stopped", "lock: stopped"),
        ("start-fast=true\nstart-fast=y", ""),
        ("process-max=1\n[global]\nprocess-max=2\nprocess-max=2", ""),
        ("[other]\narchive-async=true", ""),
    ] {
        let text = format!("[global]\nrepo1-host=backup\nlock-path=TOP\n[demo]\npg1-path=TOP/data\n{lines}\n");
        fs::write(member.0.join("b.conf"), text.replace("TOP", member.0.to_str().unwrap())).unwrap();
        let found = member.archive_problems("pgbackrest --stanza=demo --config=TOP/b.conf archive-push %p");
        assert_eq!(found.join(", "), expected, "{lines}");
    }
}

#[test]
fn the_includes_of_pgbouncer_are_followed() {
    let etc = folder("hosts", "includes", &[("pgbouncer/pgbouncer.ini", "")]);
    let part = etc.join("databases.ini");
    let include = format!("%include {}\n", part.display());
    fs::write(etc.join("pgbouncer/pgbouncer.ini"), format!("[databases]\napp = port=5432\n{include}")).unwrap();
    let facts = || tools::below(&etc)[0].sections["pgbouncer"].clone();
    assert_eq!(facts()["is_partial"], true);

    fs::write(&part, "app = host=10.0.0.1 password=hunter2\n").unwrap();
    let database = json!({"name": "app", "file": part, "line": 1, "hosts": ["10.0.0.1"], "port": 5432});
    assert_eq!(facts()["databases"], json!([database]));
    assert_eq!(facts()["is_partial"], false);

    fs::write(&part, include.repeat(3)).unwrap();
    assert_eq!(facts()["is_partial"], true);
}

#[test]
fn only_the_names_of_a_poolers_users_are_kept() {
    let etc = crate::support::program::folder("pooler-users");
    fs::create_dir_all(etc.join("pgbouncer")).unwrap();
    let list =
        crate::support::program::file(&etc, "users.txt", "\"web\" \"hunter2\"\n;\"old\" \"x\"\n\"cut hunter2\"\n");
    for (more, users) in [("", json!(["web"])), ("auth_user = web\n", json!(null))] {
        let text = format!("[databases]\nshop = port=5432\n[pgbouncer]\nauth_file = {list}\n{more}");
        fs::write(etc.join("pgbouncer/pgbouncer.ini"), text).unwrap();
        let probe = tools::pooler_access(&etc, "pg1").unwrap();
        assert_eq!(probe.sections["pooler_access"], json!({"member": "pg1", "user": users, "database": ["shop"]}));
    }
}

#[test]
fn wal_g_and_envdir_need_what_they_name() {
    let member = Member::new("wal-g", &[("env/AWS_SECRET_ACCESS_KEY", "hunter2")]);
    assert_eq!(member.archive_problems("envdir TOP/env wal-g wal-push %p"), [] as [&str; 0]);
    assert_eq!(member.archive_problems("envdir TOP/gone wal-g wal-push %p"), ["envdir: missing"]);
    assert_eq!(member.archive_problems("KEY=hunter2 wal-g --config TOP/gone wal-push %p"), ["configuration: missing"]);
    assert_eq!(member.archive_problems("WALG_FILE_PREFIX=/a wal-g --config TOP/gone wal-push %p"), [] as [&str; 0]);
}

/// A folder with the data directory of a stopped server.
struct Member(PathBuf);

impl Member {
    fn new(name: &str, more: &[(&str, &str)]) -> Self {
        let files = [
            ("data/PG_VERSION", "16\n"),
            ("data/global/pg_control", ""),
            ("data/pg_hba.conf", ""),
            ("data/postgresql.conf", "include 'postgresql.base.conf'\n"),
            ("data/postgresql.base.conf", ""),
        ];
        let top = folder("hosts", name, &[&files[..], more].concat());
        for name in
            "pg_wal pg_notify pg_replslot pg_tblspc pg_twophase pg_logical/mappings pg_logical/snapshots".split(' ')
        {
            fs::create_dir_all(top.join("data").join(name)).unwrap();
        }
        set_mode(&top.join("data"), 0o700);
        Self(top)
    }

    /// Its configuration, with further entries of the section `postgresql`, in which `TOP` is the folder.
    fn settings(&self, entries: &str) -> Section {
        let text = format!("scope: hosts\nname: pg1\npostgresql: {{data_dir: TOP/data, {entries}}}\n");
        let bytes = text.replace("TOP", self.0.to_str().unwrap()).into_bytes();
        connection::settings(&[RawFile { name: "patroni.yml".to_owned(), bytes, ..RawFile::default() }], None).unwrap()
    }

    fn probe(&self, entries: &str) -> Probe {
        let options = host::HostOptions { mark_key: None, is_thorough: false, deadline: Deadline::default() };
        host::OwnHost::read(&self.settings(entries), options).probes().0.clone()
    }

    /// What an `archive_command` lacks. A process in the data directory stands in for the server.
    fn archive_problems(&self, command: &str) -> Vec<String> {
        let data = self.0.join("data");
        let mut server = Command::new("/bin/cat").env_clear().current_dir(&data).stdin(Stdio::piped()).spawn().unwrap();
        fs::write(data.join("postmaster.pid"), server.id().to_string()).unwrap();
        let probe = self.probe(&format!("parameters: {{archive_mode: 'on', archive_command: '{command}'}}"));
        drop(server.stdin.take());
        server.wait().unwrap();
        assert!(!probe.to_lines().contains("hunter2"));
        problems(&probe.sections["archive"])
    }
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

fn problems(entries: &Value) -> Vec<String> {
    let problem = |entry: &Value| Some(format!("{}: {}", entry["what"].as_str()?, entry["problem"].as_str()?));
    entries.as_array().unwrap().iter().filter_map(problem).collect()
}
