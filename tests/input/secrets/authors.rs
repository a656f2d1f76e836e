//! What is shown of a log depends on who wrote the text, and is the same in a diagnosis, in `explain -` and in a capture.

use patrolint::{File, Options};
use patrolint_formats::input::RawFile;
use patrolint_incidents::loading;
use patrolint_logs::message::masking::Redaction;
use patrolint_logs::options::LogOptions;
use serde_json::{Value, json};

use super::{DOCUMENTS, assert_silent, captured_logs, diagnosed, explained};

/// Puts heads into a log: `@` is that of Patroni, and `#` that of PostgreSQL.
fn log(lines: &str) -> String {
    let line = |line: &str| match line.split_at_checked(2) {
        Some(("@ ", message)) => format!("2026-11-23 02:59:10,100 {message}\n"),
        Some(("# ", message)) => format!("2026-11-23 02:59:10.100 UTC [812] {message}\n"),
        _ => format!("{line}\n"),
    };
    ["@ INFO: no action. I am (pg1), a secondary, and following a leader (pg2)"]
        .into_iter()
        .chain(lines.lines())
        .map(line)
        .collect()
}

fn captured(log: &str) -> String {
    let (mut files, _) = captured_logs(vec![("logs/pg1.log".into(), log.into())]);
    String::from_utf8(files.remove(0).bytes).expect("it is UTF-8")
}

/// The texts of all events, from which every report quotes.
fn timeline(log: &str, redaction: Redaction) -> String {
    let logs = LogOptions { redaction, ..LogOptions::default() };
    let report = loading::diagnose([File::new("pg1.log", log)], Options::default(), logs).expect("it is a log");
    let events = report.diagnosis.material.timeline.events.iter();
    events.map(|event| format!("{} {:?} {:?}\n", event.text, event.details, event.exceptions)).collect()
}

/// A log as a container's runtime stores it.
fn in_json(log: &str) -> String {
    log.split_inclusive('\n').map(|line| format!("{}\n", json!({ "log": line, "stream": "stderr" }))).collect()
}

fn outputs(log: &str) -> [String; 5] {
    let strict = timeline(log, Redaction::Strict);
    [timeline(log, Redaction::Standard), strict, explained(log), captured(log), captured(&in_json(log))]
}

const TRACEBACK: &str = "@ ERROR: Unexpected exception\nTraceback (most recent call last):\n  File \"a\"\n";

#[test]
fn the_words_of_the_system_stay_in_every_output() {
    let logs = [
        "# FATAL:  could not load library \"/lib/citus.so\": ⟦liblz4.so.1⟧: cannot open shared object file: No such file or directory",
        "# FATAL:  could not load library \"/lib/a.so\": /lib/a.so: undefined symbol: ⟦_ZN4llvm21LoopInfo2IDE⟧",
        "# FATAL:  could not load library \"/lib/a.so\": /lib/libc.so.6: version `⟦GLIBC_2.38⟧' not found (required by /lib/a.so)",
        "/usr/bin/postgres: error while loading shared libraries: ⟦libicui18n.so.72⟧: cannot open shared object file",
        "# FATAL:  konnte nicht in Datei »pg_wal/xlogtemp.9« schreiben: ⟦Auf dem Gerät ist kein Speicherplatz mehr verfügbar⟧",
        "# PANIC:  could not fsync file \"pg_wal/a\": ⟦Eingabe-/Ausgabefehler⟧",
        "# PANIC:  could not write to file \"pg_wal/a\": ⟦デバイスに空き領域がありません⟧",
        "# FATAL:  could not create shared memory segment: ⟦Невозможно выделить память⟧",
        "# FATAL:  could not connect to the primary server: could not connect to server: ⟦Connexion refusée⟧",
        "# LOG:  server process (PID 7) was terminated by signal 11: ⟦Speicherzugriffsfehler⟧",
        "# ERROR:  could not extend file \"⟦base/5/16384\": Aucun espace disponible⟧\n# STATEMENT:  insert into t values (1)",
        "# ERROR:  could not open file \"⟦./stray.conf⟧\": Permission denied\n# STATEMENT:  BASE_BACKUP ( LABEL 'a')",
        "# ERROR:  replication slot \"⟦zebra_dr⟧\" does not exist\n# STATEMENT:  START_REPLICATION SLOT \"zebra_dr\" 0/0",
        "# ERROR:  index \"⟦zebra_pkey⟧\" contains unexpected zero page at block 7\n# STATEMENT:  select 1",
        "# ERROR:  permission denied for function ⟦pg_read_binary_file⟧\n# STATEMENT:  select 1",
        "# FATAL:  role \"⟦zebra_replicator⟧\" does not exist",
        "ERROR: [039]: HTTP request failed with 403 (Forbidden): ⟦InvalidAccessKeyId⟧",
        "ERROR: 2026/11/23 02:59:10.100000 failed to upload: ⟦ExpiredToken: The provided token has expired⟧",
        "ERROR: 2026/11/23 02:59:10.100000 ⟦SlowDown⟧",
        "2026-11-23 02:59:10.100000 E | etcdserver: ⟦bbolt freelist is inconsistent⟧",
        "sh: 1: ⟦zebra-archiver⟧: not found",
        "# LOG:  invalid authentication method \"⟦scram-sha256⟧\"",
        "# LOG:  invalid authentication method \"⟦trsut⟧\"",
        "# LOG:  invalid connection type \"⟦hots⟧\"",
        "@ ERROR: failed command: ssh db2 true: ⟦Host key verification failed⟧.",
        "@ ERROR: Can not check permissions on /data: [Errno 13] ⟦Keine Berechtigung⟧",
    ];
    let exceptions = [
        "ModuleNotFoundError: No module named '⟦ydiff⟧'",
        "ImportError: ⟦libzebra.so.5⟧: cannot open shared object file",
        "AttributeError: module 'ssl' has no attribute '⟦wrap_zebra⟧'",
        "FileNotFoundError: [Errno 2] No such file or directory: '⟦zebra-fence⟧'",
        "OSError: [Errno 28] ⟦设备上没有空间⟧",
        "RuntimeError: ⟦cannot schedule new futures after interpreter shutdown⟧",
        "urllib3.exceptions.ProtocolError: ('Connection aborted.', ConnectionResetError(104, '⟦Verbindung wurde zurückgesetzt⟧'))",
    ];
    for marked in logs.map(str::to_owned).into_iter().chain(exceptions.map(|text| TRACEBACK.to_owned() + text)) {
        let words = marked.split(['⟦', '⟧']).nth(1).expect("the words are marked");
        for output in outputs(&log(&marked.replace(['⟦', '⟧'], ""))) {
            assert!(output.replace("\\\"", "\"").contains(words), "{words} is not in\n{output}");
        }
    }
}

#[track_caller]
fn assert_hidden(lines: &str, secret: &str) {
    let log = log(&lines.replace('§', secret));
    for output in outputs(&log).into_iter().chain([diagnosed(&log), explained(&in_json(&log))]) {
        assert_silent(&output, secret, &log);
    }
}

#[test]
fn credentials_in_the_words_of_the_system_are_hidden() {
    for line in [
        "ERROR: 2026/11/23 02:59:10.100000 Put \"https://a.blob.example.org/wal/1?sv=1&sig=§\": timeout",
        "ERROR: 2026/11/23 02:59:10.100000 cannot reach s3://user:§@bucket/wal",
        "ERROR: [039]: HTTP request failed with 403 (Forbidden): repo1-s3-key-secret=§",
        "ERROR: [039]: HTTP request failed with 403 (Forbidden):\n  <Error><AWSAccessKeyId>§</AWSAccessKeyId></Error>",
        "2026-11-23 02:59:10.100000 E | etcdserver: rejected password=§ of a client",
        "@ ERROR: Retry got exception: ValueError(\"cannot use '§' here\")",
    ] {
        assert_hidden(line, "tulipafjordz");
    }
}

#[test]
fn the_password_of_a_login_is_hidden_in_every_notation() {
    for line in [
        "@ ERROR: cannot log in as app/§@db1",
        "@ ERROR: cannot use app:§@db1:5432/shop",
        "@ ERROR: bad entry db1:5432:*:app:§",
        "@ ERROR: broken line: \"app\" \"§\"",
        "@ ERROR: cannot use Host=db1;Username=app;Password=open §;Port=5432",
        "@ ERROR: cannot use jdbc:postgresql://db1/shop?user=app&password=§",
        "ERROR: [039]: cannot reach app/§@repo1",
        "*:*:*:postgres:§",
        "\"app\" \"§\"",
    ] {
        // A known word is shown unless its place marks it.
        assert_hidden(line, "wraparound");
    }
    assert_hidden("# LOG:  invalid authentication method \"§\"", "tulipafjordz");
    assert_hidden("# LOG:  invalid authentication method \"§\"", "passw0rd");
}

#[test]
fn what_a_function_raises_is_hidden_in_a_terse_log() {
    let lines = "# WARNING:  payment failed for §\n# NOTICE:  § is the new key\n# LOG:  unexpected row: (1, '§')\n# INFO:  rejected\n\t§";
    ["tulipafjordz", "73920184"].iter().for_each(|secret| assert_hidden(lines, secret));
}

#[test]
fn an_error_that_repeats_an_argument_hides_its_password() {
    use crate::support::program::{finish, program};
    for login in [
        "app/§@db1",
        "app:§@db1:5432",
        "db1:5432:*:app:§",
        "host=db1;user=app;password=§",
        "host=db1,user=app,pwd=§",
        "Server=db1;Password=open §;Database=shop",
        "jdbc:postgresql://db1/shop?user=app&password=§",
        "postgres:/app:§@db1/shop",
        "Server=db1;Password=open §",
        "host=db1;user=app;password:§",
        "host=db1 user=app password §",
    ] {
        let login = login.replace('§', "tulipafjordz");
        let option = format!("--postgres-version={login}");
        for arguments in [
            &[login.as_str()][..],
            &["status", &login],
            &["status", &login, "--format", "json"],
            &["status", &option],
            &["sql", &login],
            &["plan", &login],
            &["plan", "restore", "--to", &login, "fixtures/status/healthy"],
        ] {
            let run = finish(&mut program(arguments)).exits(2);
            assert_silent(&run.output(), "tulipafjordz", &arguments.join(" "));
        }
        let beside_input = finish(&mut program(&["status", "fixtures/status/healthy", &login, "--format", "json"]));
        assert!(beside_input.output().contains("***"), "{}", beside_input.output());
        assert_silent(&beside_input.output(), "tulipafjordz", &login);
    }
}

#[test]
fn a_secret_of_the_configuration_is_hidden_in_the_logs_of_a_capture() {
    let file = |name: &str, text: &str| RawFile { name: name.into(), bytes: text.into(), ..RawFile::default() };
    let mut picture = patrolint_live::capture::Picture::default();
    picture.remember_secrets(&[file("patroni.yml", "etcd3: {host: a, password: tulipafjordz}\n")]);
    picture.add_logs("logs", vec![file("logs/a.log", &log("ERROR: [039]: the zebra refused tulipafjordz"))]);
    let kept = String::from_utf8_lossy(&picture.files[0].bytes);
    assert!(kept.contains("the zebra refused ***") && !format!("{picture:?}").contains("tulipa"), "{kept}");
}

#[test]
fn the_arguments_of_a_command_are_hidden_even_if_they_are_known_words_or_numbers() {
    for line in [
        "ERROR: fence_ipmilan -a 10.20.8.3 -l admin -p § -o off: Connection timed out",
        "ERROR: command 'redis-cli -h cache1 -a § del primary' returned 1",
        "ERROR: command \"mysqladmin password §\" failed",
        "ERROR: mysql -uroot -p§ failed",
        "ERROR: could not run curl -u admin:§ https://lb1/drain",
        "ERROR: ipmitool -P 'a § b' power off failed",
        "@ ERROR: hook: ['ipmitool', '-P', '§', 'off'] gave up",
        "+ vault login §\nERROR: fencing failed",
        "/fence.sh: line 7:  4242 Killed                  ipmitool lan §",
        "Nov 23 02:59:10 pg1 sudo[7]: postgres : command not allowed ; USER=root ; COMMAND=/sbin/fence db2 §",
        "Nov 23 02:59:10 pg1 CRON[7]: (postgres) CMD (backup §)",
        "# LOG:  archive command failed with exit code 1\n# DETAIL:  The failed archive command was: upload § pg_wal/0",
        "# LOG:  Archivbefehl ist fehlgeschlagen mit Statuscode 1\n# DETAIL:  Der fehlgeschlagene Archivbefehl war: upload §",
        &format!("{TRACEBACK}subprocess.TimeoutExpired: Command '['fence', '§']' timed out after 5 seconds"),
        &format!("{TRACEBACK}RuntimeError: the tool redis-cli -a § has refused"),
    ] {
        ["tulipafjordz", "Calvin-2032!", "73920184", "wraparound"]
            .iter()
            .for_each(|secret| assert_hidden(line, secret));
    }
    for line in ["ERROR: /usr/local/bin/notify.sh db1 § failed", "ERROR: vault-login admin § returned 1"] {
        ["tulipafjordz", "Calvin-2032!", "73920184"].iter().for_each(|secret| assert_hidden(line, secret));
    }
}

#[test]
fn a_failed_command_keeps_its_program_its_options_and_its_reason() {
    let shown =
        timeline(&log("ERROR: fence_ipmilan -a 10.20.8.3 -p Calvin-2032 -o off: no zebra"), Redaction::Standard);
    assert!(shown.contains("fence_ipmilan -a 10.20.8.3 -p *** -o off: no zebra"), "{shown}");
}

/// Messages with the text of a client, each with its CONTEXT.
const OF_CLIENTS: [(&str, &str); 12] = [
    ("COPY from stdin failed: the row of § is wrong", ""),
    ("column \"§\" does not exist at character 38", ""),
    ("column t.§ does not exist", ""),
    ("relation \"§\" does not exist", ""),
    ("role \"§\" does not exist", ""),
    ("database \"§\" does not exist", ""),
    ("unrecognized configuration parameter \"§\"", ""),
    ("invalid value for parameter \"work_mem\": \"§\"", ""),
    ("could not open file \"/home/§.csv\" for reading: No such file or directory", ""),
    ("could not extend file \"base/5/7\": No space left on device", "COPY customer, line 5: \"§\""),
    ("role \"§\" does not exist", "PL/pgSQL function f(text) line 4 at RAISE"),
    ("replication slot \"§\" does not exist", "PL/pgSQL function f(text) line 4 at RAISE"),
];

fn jsonlog(message: &str, context: &str) -> Value {
    json!({
        "timestamp": "2026-11-23 02:59:10.100 UTC", "pid": 812, "error_severity": "ERROR", "message": message,
        "context": context, "statement": "select 73920184",
    })
}

#[test]
fn the_text_of_a_client_is_hidden_wherever_it_stands() {
    for (message, context) in OF_CLIENTS {
        let context = if context.is_empty() { String::new() } else { format!("# CONTEXT:  {context}\n") };
        for secret in ["tulipafjordz", "73920184"] {
            assert_hidden(&format!("# ERROR:  {message}\n{context}# STATEMENT:  select '§'"), secret);
        }
    }
    assert_hidden(
        "# WARNING:  role \"§\" does not exist\n# CONTEXT:  PL/pgSQL function f() line 1 at RAISE",
        "73920184",
    );
    assert_hidden(&format!("{TRACEBACK}psycopg2.errors.UndefinedColumn: column \"§\" does not exist"), "tulipafjordz");
}

#[test]
fn a_message_stays_with_its_statement_in_a_long_log() {
    let message = log("# ERROR:  role \"73920184\" does not exist\n# STATEMENT:  set role \"73920184\"");
    let mut out = Vec::new();
    let text = message.repeat(1_500);
    let mut source = std::io::BufReader::with_capacity(4_096, text.as_bytes());
    patrolint_incidents::message::annotate(&mut source, super::Look::new(false, None), &mut out)
        .expect("memory takes it");
    let shown = String::from_utf8_lossy(&out);
    assert_eq!(shown.matches("role \"***\" does not exist").count(), 1_500);
}

#[test]
fn masked_json_is_still_json() {
    let records = OF_CLIENTS.map(|(message, context)| jsonlog(message, context).to_string().replace('§', "73920184"));
    let others = [
        json!({ "asctime": "2026-11-23 02:59:10,100", "levelname": "ERROR", "message": "password=73920184", "token": 73920184 }),
        json!({ "levelname": "ERROR", "message": "Failed to execute ['/stop.sh', '73920184']", "auth": { "a": [73920184] } }),
        json!({ "levelname": "INFO", "message": "Datei »zebra« fehlt\t\u{1b}[0m \"ä\\", "pid": 7 }),
        json!({ "log": format!("{}\n", records[0]), "stream": "stderr" }),
    ];
    let lines: Vec<String> = records.into_iter().chain(others.map(|record| record.to_string())).collect();
    let text = lines.join("\n") + "\n";
    for output in [captured(&text), explained(&text)] {
        assert_silent(&output, "73920184", &text);
        // Explanations are indented.
        let shown = output.lines().filter(|line| !line.starts_with(' '));
        let shown: Vec<Value> = shown.map(|line| serde_json::from_str(line).expect(line)).collect();
        assert_eq!((shown.len(), &shown[0]["error_severity"]), (lines.len(), &json!("ERROR")), "{output}");
    }
    let export: Value = serde_json::from_str(&format!("[{}]", lines.join(","))).expect("it is JSON");
    for text in [format!("{export:#}"), export.to_string()] {
        let output = captured(&text);
        assert_silent(&output, "73920184", &text);
        assert_eq!(serde_json::from_str::<Vec<Value>>(&output).expect(&output).len(), lines.len());
    }
}

#[test]
fn a_capture_of_a_json_log_has_the_same_events() {
    for name in ["postgresql.json", "postgresql.log"] {
        let text = std::fs::read_to_string(format!("fixtures/application-logs/{name}")).expect("it exists");
        let text = if name.ends_with(".log") { in_json(&text) } else { text };
        let events = |log: &str| {
            let report = loading::diagnose([File::new("pg1.log", log)], Options::default(), Default::default())
                .expect("it is a log");
            report.diagnosis.material.timeline.events.iter().filter_map(|event| event.id).collect::<Vec<_>>()
        };
        let kept = captured(&text);
        kept.lines().for_each(|line| assert!(serde_json::from_str::<Value>(line).is_ok(), "{line}"));
        assert!(!kept.contains("77000") && 10 < events(&text).len(), "{kept}");
        assert_eq!(events(&kept), events(&text), "{kept}");
    }
}

#[test]
fn a_masked_value_of_the_dcs_is_still_json() {
    use patrolint_model::disclosure::{Origin, redact};
    let others =
        [("/service/demo/config", r#"{"password": null, "token": true, "a": {"secret": [1e5, -1.5, {"b": false}]}}"#)];
    for (path, document) in DOCUMENTS.iter().chain(&others) {
        for secret in super::SPECIAL.map(|special| json!(super::secret(special)).to_string()) {
            let text = document.replace('§', &secret).replace('¶', &secret[1..secret.len() - 1]);
            let Ok(mut tree) = patrolint_model::syntax::json::parse(patrolint_model::source_map::SourceId(0), &text)
            else {
                continue;
            };
            let masked = redact(&text, Some(&mut tree), Origin::of_key(path), &std::hash::RandomState::new());
            assert!(serde_json::from_str::<Value>(&masked).is_ok(), "{text}\n{masked}");
        }
    }
}

#[test]
fn a_sentence_after_the_longest_line_is_not_taken_for_its_rest() {
    let line = |member: &str| format!("2026-11-23 02:59:10,100 INFO: Lock owner: {member}; I am {member}\n");
    let ticket =
        [&line("zebra-a"), "Ingrid rebooted it.\n", &line("zebra-b"), "Bartholomew noticed nothing.\n"].concat();
    let shown = explained(&ticket);
    assert!(shown.contains("\nIngrid rebooted it.\n") && shown.contains("\nBartholomew noticed nothing.\n"), "{shown}");
}

#[test]
fn explain_leaves_the_sentences_of_a_ticket_alone() {
    let sentences = [
        "Hi Ingrid,",
        "Our webshop in Rotterdam stalled yesterday, see ticket OPS-4471.",
        "afterwards the archive command failed and Bartholomew rebooted the hypervisor",
        "The callback that Ingrid wrote has failed, so I ran `patronictl switchover --candidate zebra2` twice.",
        "Können Sie uns bitte helfen?",
        "数据库昨天晚上停止了",
    ];
    let masked = [
        "@ ERROR: the § hook gave up",
        "$ ipmitool lan §",
        "redis-cli auth §",
        "I tried ipmitool -P § and `vault login §` and the password=§ too.",
        "ALTER ROLE ingrid RENAME TO §;",
        "```\nmysqladmin password § now\n```",
    ];
    let lines: Vec<String> = sentences.iter().zip(masked).map(|(own, other)| format!("{own}\n{other}")).collect();
    let ticket = log(&lines.join("\n").replace('§', "tulipafjordz"));
    let shown = explained(&ticket);
    sentences.iter().for_each(|sentence| assert!(shown.lines().any(|line| line == *sentence), "{sentence}\n{shown}"));
    assert_silent(&shown, "tulipafjordz", &ticket);
    assert!(!captured(&ticket).contains("Bartholomew"));
}
