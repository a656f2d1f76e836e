//! Masking keeps the word that explains a failure, and hides the secrets.

use patrolint_logs::message::masking::Redaction;
use patrolint_logs::options::LogOptions;

use super::{diagnose_with, events};

#[test]
fn the_deciding_word_is_shown() {
    for (head, message) in [
        ("[7] FATAL:  ", "could not access file \"timescaledb\": No such file or directory"),
        ("[7] FATAL:  ", "invalid value for parameter \"lc_messages\": \"de_DE.UTF-8\""),
        ("[7] FATAL:  ", "role \"zebra_replicator\" does not exist"),
        ("[7] FATAL:  ", "could not receive data from WAL stream: SSL SYSCALL error: EOF detected"),
        ("[7] FATAL:  ", "could not start WAL streaming: ERROR: replication slot \"zebra_dr\" does not exist"),
        ("[7] FATAL:  ", "pg_zebra needs libquagga, which is missing"),
        ("WARNING: ", "failed to resolve host zebra-etcd: [Errno -2] Name or service not known"),
        ("ERROR: ", "the zebra hook gave up"),
    ] {
        assert_eq!(events(&[("a.log", format!("2026-05-19 10:00:00,100 {head}{message}\n"))])[0].text, message);
    }
}

#[test]
fn an_unknown_line_loses_secrets_and_in_strict_mode_every_unknown_word() {
    let configuration =
        "scope: demo\nname: pg1\netcd3: {host: a, password: tulipafjordz}\npostgresql: {data_dir: /data}\n";
    let log = "2026-05-19 10:00:00,100 ERROR: zebra refused tulipafjordz and x7Kq2mZt9 with token=abc\n";
    let shown = |redaction| {
        let options = LogOptions { redaction, ..LogOptions::default() };
        let report = diagnose_with(&[("patroni.yml", configuration), ("pg1.log", log)], options);
        report.diagnosis.material.timeline.events[0].text.clone()
    };
    assert_eq!(shown(Redaction::Standard), "zebra refused *** and *** with token=***");
    assert_eq!(shown(Redaction::Strict), "*** refused *** and *** with token=***");
}
