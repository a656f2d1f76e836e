//! What is not known to be harmless appears in no output: secrets planted at every place, under right, misspelt and unknown
//! names, in every form of writing, with characters that mean something to a parser.
//!
//! `cargo test` tries a part of the combinations. `PATROLINT_LEAKS=all` tries all of them, which takes a long time, and
//! `PATROLINT_LEAKS=5000` so many.

use std::path::PathBuf;
use std::process::Command;

use base64::Engine as _;
use patrolint::{File, Options};
use patrolint_answer::document::terminal::{Detail, Look};
use patrolint_answer::format;
use patrolint_evidence::node_configuration::nodes;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_formats::input::RawFile;
use patrolint_incidents::{loading, message};
use patrolint_lint::check::judged;
use patrolint_lint::configuration;
use patrolint_lint::pages::registry::Registry;
use patrolint_lint::settings::Settings;
use patrolint_model::config::effective::Environment;
use patrolint_model::config::schema::keys;
use patrolint_model::secrets::prose;
use patrolint_model::source_map::SourceMap;
use patrolint_model::version::PatroniVersion;
use patrolint_output::frame::CoveredReport;
use patrolint_output::report;
use rayon::prelude::*;

#[cfg(feature = "online")]
mod authors;

/// How many combinations `cargo test` tries.
const TRIED: usize = 600;

/// What a secret may contain in its middle.
const SPECIAL: [&str; 26] = [
    "", ":", ": ", "#", " #", "'", "\"", "\\", "/", "@", "%", " ", "{", "]", ",", "&", "*", "!", "|", "$", "=",
    "\u{e9}", "?", ";", "`", "\n",
];

/// A secret with something special in its middle. None of its parts of six characters occurs anywhere else.
fn secret(special: &str) -> String {
    format!("Qx7vKj{special}Zt9mWp4")
}

/// The same of plain letters, which no look at the secret itself can distinguish from a word.
fn plain_secret(special: &str) -> String {
    format!("tulipa{special}fjordz")
}

/// The texts that would give a secret away: its parts of six characters, as they are and as programs write them.
fn traces(secret: &str) -> Vec<String> {
    const LENGTH: usize = 6;
    let letters: Vec<char> = secret.chars().collect();
    let parts = letters.windows(LENGTH).map(|part| part.iter().collect::<String>());
    let mut traces: Vec<String> = parts.filter(|part| !part.contains('\n')).collect();
    let escaped: Vec<String> =
        traces.iter().map(|part| serde_json::json!(part).to_string().trim_matches('"').to_owned()).collect();
    let encoded = traces.iter().map(|part| {
        part.bytes()
            .map(
                |byte| if byte.is_ascii_alphanumeric() { char::from(byte).to_string() } else { format!("%{byte:02X}") },
            )
            .collect::<String>()
    });
    let encoded: Vec<String> = encoded.collect();
    // Of three ways to begin in base64 one fits; the ends depend on what stands around.
    for start in 0..3 {
        let text = base64::engine::general_purpose::STANDARD.encode(format!("{}{secret}", "a".repeat(start)));
        traces.push(text[4..text.len() - 4].to_owned());
    }
    traces.extend(escaped);
    traces.extend(encoded);
    traces
}

#[track_caller]
fn assert_silent(output: &str, secret: &str, input: &str) {
    let searcher = aho_corasick::AhoCorasick::new(traces(secret)).expect("the traces are few");
    let found = searcher.find(output).map(|found| &output[found.range()]);
    if let Some(trace) = found {
        let line = output.lines().find(|line| line.contains(trace)).unwrap_or_default();
        panic!("of\n{input}\nthis is shown: {line}\n({trace:?})");
    }
}

/// How people misspell a name: a letter left out, doubled, two swapped, another one, an ending, another separator.
fn misspelt(name: &str) -> Vec<String> {
    let middle = name.len() / 2;
    let (start, end) = name.split_at(middle);
    let mut letters: Vec<char> = name.chars().collect();
    letters.swap(middle, middle - 1);
    vec![
        name.to_owned(),
        format!("{start}{}", &end[1..]),
        format!("{start}{}{end}", &end[..1]),
        letters.into_iter().collect(),
        format!("{start}x{}", &end[1..]),
        format!("{name}s"),
        format!("my_{name}"),
        name.to_uppercase(),
        name.replace('_', "-"),
        "settings".to_owned(),
    ]
}

/// Where a value can stand: the path of a key, or a text with `§` in it.
enum Place {
    Key(Vec<String>),
    Text(&'static str),
}

/// Lines of a configuration with a secret inside of a text, or outside of any value.
const TEXTS: &[&str] = &[
    "etcd:\n  url: https://user:§@10.0.0.1:2379",
    "etcd:\n  url: https://§@10.0.0.1:2379",
    "etcd:\n  proxy: user:§@10.0.0.1:2379",
    "etcd3:\n  hosts: 'http://u:§@10.0.0.1:2379,10.0.0.2:2379'",
    "consul:\n  url: http://10.0.0.1:8500/?token=§",
    "postgresql:\n  connect_address: u:§@10.0.0.1:5432",
    "postgresql:\n  pg_hba:\n  - host all all all ldap ldapbindpasswd=§",
    "postgresql:\n  pg_hba:\n  - host all all all ldap \"ldapbindpasswd=§\"",
    "postgresql:\n  pg_hba:\n  - 'host all all all radius radiussecrets=\"\"\"§\"\",\"\"b\"\"\"'",
    "postgresql:\n  pg_hba:\n  - 'host all all all md5 # §'",
    "postgresql:\n  recovery_conf:\n    primary_conninfo: host=h password=§",
    "postgresql:\n  recovery_conf:\n    primary_conninfo: host=h pasword='§'",
    "postgresql:\n  parameters:\n    primary_conninfo: postgresql://u:§@h:5432/db",
    "postgresql:\n  parameters:\n    primary_conninfo: postgresql://h:5432/db?password=§",
    "postgresql:\n  parameters:\n    archive_command: env AZURE_STORAGE_KEY=§ wal-g wal-push %p",
    "postgresql:\n  parameters:\n    archive_command: env FOO=§ wal-g wal-push %p",
    "postgresql:\n  parameters:\n    restore_command: pgbackrest --repo1-azure-key=§ archive-get %f %p",
    "postgresql:\n  parameters:\n    archive_cleanup_command: curl -u user:§ https://h/",
    "postgresql:\n  parameters:\n    recovery_end_command: sshpass -p § ssh h true",
    "postgresql:\n  parameters:\n    archive_command: mysql -p§ x",
    "postgresql:\n  parameters:\n    archive_command: echo § | sudo -S cp %p /a",
    "postgresql:\n  parameters:\n    archive_command: sh -c \"PGPASSWORD=§ psql\"",
    "postgresql:\n  parameters:\n    app.key: §",
    "postgresql:\n  parameters:\n    primary_conninf: host=h password=§",
    "postgresql:\n  callbacks:\n    on_start: run --password §",
    "postgresql:\n  callbacks:\n    on_stop: curl https://h/hook?sig=§",
    "postgresql:\n  callbacks:\n    on_reload: curl https://hooks.example.com/services/§",
    "postgresql:\n  callbacks:\n    on_restart: 'curl -H \"Authorization: Bearer §\" https://h/'",
    "postgresql:\n  create_replica_methods: [mine]\n  mine:\n    command: /run --key §",
    "postgresql:\n  create_replica_methods: [mine]\n  mine:\n    command: /run\n    repo_key: §",
    "bootstrap:\n  post_init: psql postgresql://user:§@h/db",
    "bootstrap:\n  method: mine\n  mine:\n    command: /run --key=§ %p",
    "bootstrap:\n  dcs:\n    standby_cluster:\n      host: u:§@h",
    "bootstrap:\n  dcs:\n    standby_cluster:\n      restore_command: get --secret § %f %p",
    "bootstrap:\n  users:\n    admin: §",
    "restapi:\n  http_extra_headers: {Authorization: Basic §}",
    "restapi:\n  http_extra_headers: {X-Key: §}",
    "restapi:\n  authentication: admin:§",
    "restapi:\n  authentication: {admin: §}",
    "postgresql:\n  authentication:\n    superuser: [admin, §]",
    "postgresql:\n  authentication:\n    superuser: {username: a, hash: §}",
    "# restapi.authentication.password: §",
    "restapi: {listen: 'a:1'} # was §",
    "tags: # §\n  nosync: true",
    "restapi:\n  authentication:\n    username: admin:§",
    "restapi:\n  key: §",
    "postgresql:\n  basebackup:\n  - foo: §",
    "postgresql:\n  callbacks:\n    on_start: [run, -p, §]",
    "postgresql:\n  callbacks:\n    on_start: >\n      run --key\n      §",
    "postgresql:\n  callbacks:\n    on_start: |\n      run <<END\n      §\n      END",
    "postgresql:\n  pg_hba:\n  - host all all all ldpa ldapbindpasswd §",
    "postgresql:\n  create_replica_methods:\n  - mine\n  foo: |\n    §",
    "foo: §",
    "foo:\n  bar: [1, {baz: §}]",
    "<<: {foo: §}",
    "ttl: §\nloop_wait: 10",
    "bootstrap:\n  dcs:\n    ttl: §",
];

fn places() -> Vec<Place> {
    let mut places: Vec<Place> = TEXTS.iter().copied().map(Place::Text).collect();
    for key in keys().filter(|key| key.is_secret()) {
        for path in key.expansions() {
            let mut path: Vec<String> = path.into_iter().map(|name| any_name(name).to_owned()).collect();
            let name = path.pop().unwrap_or_default();
            for name in misspelt(&name) {
                places.push(Place::Key([path.as_slice(), &[name]].concat()));
            }
            // In the wrong section, and in none.
            for section in [&["tags"][..], &["bootstrap", "dcs"], &["postgresql", "parameters"], &["log"], &[]] {
                let section: Vec<String> = section.iter().map(|name| (*name).to_owned()).collect();
                places.push(Place::Key([section.as_slice(), std::slice::from_ref(&name)].concat()));
            }
        }
    }
    places
}

fn any_name(name: &str) -> &str {
    if name == "*" { "mine" } else { name }
}

/// How a value can be written; what does not parse is one of the forms.
const FORMS: [&str; 12] = [
    "§",
    "'§'",
    "\"§\"",
    "[a, §]",
    "{a: §, b: {c: ['§']}}",
    "{\"§\": 1}",
    "!!binary §==",
    "&anchor §",
    "&§ x",
    "*§",
    "|\n        §\n        §",
    "§ # §",
];

/// A file with the secret at a place in a form; `tail` may break its syntax.
fn file(place: &Place, form: &str, secret: &str, tail: &str) -> String {
    let quoted = match form.chars().next() {
        Some('\'') => secret.replace('\'', "''"),
        Some('"') => secret.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"),
        _ => secret.to_owned(),
    };
    let lines = match place {
        // A line break inside of a line ends the value.
        Place::Text(text) => text.replace('§', &secret.replace('\n', "")),
        Place::Key(path) => {
            let mut lines = String::new();
            for (depth, name) in path.iter().enumerate() {
                let value = if depth + 1 == path.len() { form.replace('§', &quoted) } else { String::new() };
                lines.push_str(&format!("{}{name}: {value}\n", "  ".repeat(depth)));
            }
            lines
        }
    };
    format!("name: pg1\nscope: demo\n{lines}\n{tail}")
}

/// Everything that the library can write about a file.
fn outputs(registry: &Registry, name: &str, input: &str) -> String {
    let raw = RawFile { name: name.to_owned(), bytes: input.as_bytes().to_vec(), named: true, unread: None };
    let snapshot = match Snapshot::assemble(vec![raw]) {
        Ok(snapshot) => snapshot,
        Err(error) => return format!("{error} {error:?}"),
    };
    let mut seen = format!("{snapshot:?}");
    seen.extend(snapshot.sources.iter().map(|(_, source)| &*source.text));
    #[cfg(feature = "online")]
    seen.push_str(&patrolint_live::capture::redacted_configuration(input.as_bytes()));
    let judged = judged(&snapshot, registry, Given::default(), &Settings::default());
    seen.push_str(&format!("{judged:?}"));
    let mut out = Vec::new();
    let reports = [
        report::Report::Findings(judged),
        report::Report::Configuration(configuration::shown(
            nodes(&snapshot, Given::default()),
            None,
            &snapshot.sources,
        )),
    ];
    for report in reports {
        write(report, &mut out);
    }
    seen + &String::from_utf8_lossy(&out)
}

/// Writes a report in every format that it has.
fn write(report: report::Report<'_>, out: &mut Vec<u8>) {
    let report = CoveredReport::without_snapshot(report);
    for &format in format::Format::ALL {
        match report.write(format, Look::new(false, None), Detail::Full, out) {
            Ok(()) | Err(format::FormatError::Unsupported { .. } | format::FormatError::NoPicture) => {}
            Err(error) => panic!("writing to memory does not fail: {error}"),
        }
    }
}

/// The numbers of the combinations to try, of so many.
fn tried(count: usize) -> impl Iterator<Item = usize> {
    let wanted = match std::env::var("PATROLINT_LEAKS").ok().as_deref() {
        Some("all") => count,
        Some(number) => number.parse().expect("PATROLINT_LEAKS is a number or all"),
        None => TRIED,
    };
    // Steps of a prime meet each number once before one comes again.
    const STEP: usize = 1_000_003;
    (0..wanted.min(count)).map(move |index| index * STEP % count)
}

#[test]
fn no_secret_in_a_configuration_appears_in_any_output() {
    const TAILS: [&str; 2] = ["", "broken: [\n\t}\n"];
    let registry = Registry::builtin();
    let places = places();
    // A text has its own form.
    let forms = |place: &Place| if matches!(place, Place::Text(_)) { &FORMS[..1] } else { &FORMS[..] };
    let places: Vec<(&Place, &str)> =
        places.iter().flat_map(|it| forms(it).iter().map(move |form| (it, *form))).collect();
    let count = places.len() * SPECIAL.len() * TAILS.len();
    println!("{} of {count} combinations", tried(count).count());
    assert!(100_000 < count, "{count}");
    tried(count).par_bridge().for_each(|number| {
        let (number, (place, form)) = (number / places.len(), places[number % places.len()]);
        let (number, special) = (number / SPECIAL.len(), SPECIAL[number % SPECIAL.len()]);
        let secret = secret(special);
        let input = file(place, form, &secret, TAILS[number % TAILS.len()]);
        assert_silent(&outputs(&registry, "patroni.yml", &input), &secret, &input);
    });
}

#[test]
fn no_secret_inside_of_a_text_appears_in_any_output() {
    let registry = Registry::builtin();
    tried(TEXTS.len() * SPECIAL.len()).par_bridge().for_each(|number| {
        let secret = secret(SPECIAL[number / TEXTS.len()]);
        let input = file(&Place::Text(TEXTS[number % TEXTS.len()]), "§", &secret, "");
        assert_silent(&outputs(&registry, "patroni.yml", &input), &secret, &input);
    });
}

#[test]
fn a_secret_that_looks_like_a_word_is_masked_by_its_place() {
    let (registry, secret) = (Registry::builtin(), plain_secret(""));
    // Where Patroni expects a word, a word is shown: it may be a misspelt one.
    for place in places().iter().filter(|place| !matches!(place, Place::Text(text) if text.contains("ttl: §"))) {
        for tail in ["", "broken: [\n\t}\n"] {
            let input = file(place, "§", &secret, tail);
            assert_silent(&outputs(&registry, "patroni.yml", &input), &secret, &input);
        }
    }
}

/// Values in the DCS and in answers, where `§` is a string in JSON.
const DOCUMENTS: &[(&str, &str)] = &[
    ("/service/demo/config", r#"{"postgresql": {"authentication": {"superuser": {"password": §}}}}"#),
    ("/service/demo/config", r#"{"postgresql": {"parameters": {"archive_command": "sshpass -p ¶ scp %p h:/a"}}}"#),
    ("/service/demo/config", r#"{"postgresql": {"paramters": {"primary_conninfo": §}}}"#),
    ("/service/demo/config", r#"{"postgresql": {"pg_hba": ["host all all all ldap ldapbindpasswd=¶"]}}"#),
    ("/service/demo/config", r#"{"standby_cluster": {"host": "u:¶@h"}, "foo": [{"bar": §}]}"#),
    ("/service/demo/config", r#"{"ttl": §, "loop_wait": 10}"#),
    ("/service/demo/config", r#"{"slots": {"a": {"type": "physical", "pasword": §}}}"#),
    ("/service/demo/config", r#"{"password": §, "#),
    ("/service/demo/backup", "¶"),
    ("/service/demo/sync", r#"{"leader": "pg1", "sync_standby": "pg9", "foo": §}"#),
    ("/service/demo/members/pg1", r#"{"state": "stopped", "role": "primary", "foo": {"bar": §}}"#),
    (
        "/service/demo/members/pg1",
        r#"{"conn_url": "postgres://u:¶@10.0.0.1:5432/db", "state": "running", "role": "primary"}"#,
    ),
    (
        "/service/demo/members/pg1",
        r#"{"api_url": "http://¶@10.0.0.1:8008/patroni", "state": "running", "role": "primary"}"#,
    ),
    ("/service/demo/members/pg1", r#"{"state": "running", "role": "primary", "auth": {"token": §}}"#),
    (
        "/service/demo/members/pg1",
        r#"{"state": "running", "role": "primary", "pending_restart": true, "pending_restart_reason": {"archive_command": {"old_value": "x --key ¶", "new_value": "x -p '¶'"}}}"#,
    ),
];

#[test]
fn no_secret_in_the_dcs_appears_in_any_output() {
    let registry = Registry::builtin();
    for (special, (path, document)) in SPECIAL.iter().flat_map(|special| DOCUMENTS.iter().map(move |it| (special, it)))
    {
        let secret = secret(special);
        let string = serde_json::json!(secret).to_string();
        let value = document.replace('§', &string).replace('¶', string.trim_matches('"'));
        let dump = serde_json::json!({ "/service/demo/leader": "pg1", *path: value }).to_string();
        assert_silent(&outputs(&registry, "dump.json", &dump), &secret, &dump);
    }
}

#[test]
fn no_secret_in_an_environment_file_is_shown() {
    const LINES: [&str; 9] = ["§=¶", "§='¶'", "§=\"¶\"", "export §=¶", "§: ¶", "§: ¶=", "- §=¶", "# §=¶", "§ ¶"];
    let variables = keys().filter(|key| key.is_secret()).flat_map(|key| key.variables()).map(|(name, _)| name);
    let mut names: Vec<String> = variables.flat_map(|name| misspelt(&name)).collect();
    names.extend(["PATRONI_FOO".to_owned(), "KEY".to_owned()]);
    for number in tried(names.len() * LINES.len() * SPECIAL.len()) {
        let (number, name) = (number / names.len(), &names[number % names.len()]);
        let (line, secret) = (LINES[number % LINES.len()], secret(SPECIAL[number / LINES.len()]));
        let text = format!("PATRONI_NAME=pg1\n{}\n", line.replace('§', name).replace('¶', &secret));
        let mut sources = SourceMap::default();
        let environment = Environment::read(&mut sources, "node.env", &text);
        let mut seen: String = sources.iter().map(|(_, source)| &*source.text).collect();
        seen.push_str(&format!("{environment:?} {:?}", environment.tree(PatroniVersion::newest())));
        assert_silent(&seen, &secret, &text);
    }
}

#[test]
fn no_secret_in_a_log_is_kept() {
    for special in SPECIAL.iter().filter(|special| !special.contains([' ', '\n', ';', '"', '\''])) {
        let secret = secret(special);
        for line in [
            "ERROR: cannot connect: host=h user=u password=§ dbname=a",
            "INFO: GET http://u:§@10.0.0.1:8008/patroni",
            "DEBUG: PGPASSWORD=§ psql",
            "ERROR: invalid token: §",
        ] {
            let line = line.replace('§', &secret);
            assert_silent(&prose::mask(&line), &secret, &line);
        }
    }
}

/// Messages that quote a secret; `§` needs no quotes.
const QUOTING: [&str; 8] = [
    "ERROR: post_init script /init.sh § failed",
    "ERROR: Failed to execute ['/stop.sh', '§']",
    "ERROR: Bad value for slot 'a' in permanent_slots: {'x': '§'}",
    "INFO: Changed archive_command from 'true' to 'upload -k §'",
    "INFO: Got response from pg2 http://a:8008/patroni: {\"foo\":\"§\"}",
    "DETAIL:  The failed archive command was: upload -k § pg_wal/0",
    "STATEMENT:  SELECT decrypt(a, '§')",
    "ERROR: Unexpected exception\nTraceback (most recent call last):\n  File \"a\"\nCalledProcessError: Command '['a', '§']' returned non-zero",
];

/// Texts in which nothing marks the secret.
const UNMARKED: [&str; 8] = [
    "§",
    "ValueError: invalid literal for int() with base 10: '§'",
    "ValueError: Port could not be cast to integer value as '§'",
    "KeyError: '§'",
    "LocationParseError: Failed to parse: root:§",
    "could not translate host name \"§@db1\" to address",
    "invalid integer value \"§\" for connection option \"port\"",
    "GET http://etcd1:2379/§ failed",
];

/// Where a log or a ticket has a text of another program.
const FOREIGN: [&str; 12] = [
    "@ ERROR: Unexpected exception\nTraceback (most recent call last):\n  File \"a\"\nRuntimeError: ¶",
    "@ ERROR: Error communicating with DCS\nTraceback (most recent call last):\n  File \"a\"\nRuntimeError: ¶",
    "@ INFO: Unexpected exception raised, please report it as a BUG DETAIL: '¶'",
    "@ WARNING: Request failed to pg2: GET http://pg2:8008/patroni (¶)\n@ INFO: Member pg2 is not reachable",
    "@ INFO: Lock owner: pg1; I am pg1\n@ ERROR: Error communicating with DCS ¶",
    "@ WARNING: Could not activate Linux watchdog device: ¶\n@ ERROR: Configuration requires watchdog, but watchdog could not be activated",
    "@ ERROR: failed to bootstrap ¶",
    "@ ERROR: Failed to get list of machines from http://etcd1:2379/v3: ¶",
    "@ INFO: running pg_rewind from pg2\npg_rewind: error: ¶",
    "@ FATAL:  could not load ¶\n@ ERROR: postmaster is not running",
    "$ patronictl switchover --leader pg1\nError: ¶",
    "I had ¶ there, and ran `patronictl switchover`\nSwitchover failed, details: 503, ¶",
];

/// All that `diagnose`, `check` and `explain` write about a log or a ticket.
fn told_of(text: &str) -> String {
    diagnosed(text) + &explained(text)
}

fn explained(text: &str) -> String {
    let mut out = Vec::new();
    message::annotate(&mut text.as_bytes(), Look::new(false, None), &mut out).expect("memory takes it");
    String::from_utf8_lossy(&out).into_owned()
}

fn diagnosed(text: &str) -> String {
    let mut out = Vec::new();
    if let Ok(diagnosis) = loading::diagnose([File::new("ticket.txt", text)], Options::default(), Default::default()) {
        write(report::Report::Diagnosis(Box::new(diagnosis)), &mut out);
    }
    if let Ok(analysis) = loading::load([File::new("ticket.txt", text)], Options::default()) {
        write(report::Report::Findings(analysis.check()), &mut out);
    }
    String::from_utf8_lossy(&out).into_owned()
}

#[test]
fn a_secret_that_nothing_marks_is_in_no_quoted_line() {
    for (place, foreign) in FOREIGN.iter().flat_map(|place| UNMARKED.map(|foreign| (place, foreign))) {
        for secret in ["", "-", "!"].map(plain_secret) {
            let text = place.replace('@', "2026-11-23 02:59:10,100").replace('¶', &foreign.replace('§', &secret));
            // `explain -` repeats the user's own sentence, which is the first line of this ticket.
            let own_sentences = usize::from(place.starts_with("I had"));
            let log: String = text.split_inclusive('\n').skip(own_sentences).collect();
            assert_silent(&(diagnosed(&text) + &explained(&log)), &secret, &text);
        }
    }
}

#[test]
fn quoted_lines_keep_names_hosts_and_the_words_of_errors() {
    for error in [
        "ValueError: invalid literal for int() with base 10: '***'",
        "AttributeError: 'NoneType' object has no attribute 'get'",
        "OperationalError: connection to server at \"zebra-db.example.org\" (10.0.0.1), port 5432 failed: Connection refused",
        "MaxRetryError: HTTPSConnectionPool(host='zebra-etcd', port=2379): Max retries exceeded with url: /v3/kv/range",
        "SSLError: [SSL: CERTIFICATE_VERIFY_FAILED] certificate verify failed: self-signed certificate in certificate chain",
        "gaierror: [Errno -2] Name or service not known",
        "KeyError: 'zebra-7'",
        "urllib3.exceptions.ReadTimeoutError: Read timed out. (read timeout=3.33)",
        "patroni.dcs.etcd3.Etcd3Error: Etcd is not responding properly",
        "kazoo.exceptions.ConnectionLoss",
        "psycopg2.OperationalError: server closed the connection unexpectedly",
    ] {
        let text = format!(
            "2026-11-23 02:59:09,100 INFO: Lock owner: zebra-7; I am zebra-7\n2026-11-23 02:59:10,100 ERROR: Unexpected exception\n\
             Traceback (most recent call last):\n  File \"a\"\n{error}\n"
        );
        assert!(told_of(&text).contains(&format!("the HA loop ends with an exception: {error}")), "{}", told_of(&text));
    }
}

/// Commands that request a switchover.
const REQUESTS: [&str; 7] = [
    "sshpass -p § ssh pg1 patronictl switchover --leader pg1",
    "KEY=§ patronictl switchover",
    "echo § | sudo -S patronictl switchover",
    "patronictl -d root:§@etcd1:2379 switchover",
    "curl -su admin:§ -XPOST pg1:8008/switchover -d '{\"leader\":\"pg1\"}'",
    "curl --oauth2-bearer § pg1:8008/switchover",
    "wget --post-data '{\"key\":\"§\"}' pg1:8008/switchover",
];

#[test]
fn a_secret_that_looks_like_a_word_is_in_no_diagnosis() {
    const TIME: &str = "2026-11-23 02:59:10,100";
    let refusal = format!("{TIME} WARNING: switchover: no healthy members found, switchover is not possible");
    let logs = QUOTING.map(|line| format!("{TIME} {line}\n{refusal}\n"));
    let sessions = REQUESTS.map(|line| format!("$ {line}\nSwitchover failed, details: 503, Switchover failed\n"));
    for (special, text) in
        ["", "-", "_", ".", "%"].iter().flat_map(|it| logs.iter().chain(&sessions).map(move |text| (it, text)))
    {
        let (secret, mut out) = (plain_secret(special), Vec::new());
        let text = text.replace('§', &secret);
        let diagnosis =
            loading::diagnose([File::new("ticket.txt", text.as_str())], Options::default(), Default::default());
        write(report::Report::Diagnosis(Box::new(diagnosis.expect("it shows an incident"))), &mut out);
        assert_silent(&String::from_utf8_lossy(&out), &secret, &text);
    }
}

/// The files that a capture keeps of these, and what it leaves out.
#[cfg(feature = "online")]
fn captured_logs(files: Vec<(String, Vec<u8>)>) -> (Vec<RawFile>, Vec<String>) {
    let files = files.into_iter().map(|(name, bytes)| RawFile { name, bytes, ..RawFile::default() });
    let mut picture = patrolint_live::capture::Picture::default();
    let left_out = picture.add_logs("logs", files.collect());
    (picture.files, left_out)
}

#[cfg(feature = "online")]
#[test]
fn no_secret_is_in_the_logs_of_a_capture() {
    use std::io::Write as _;
    let lines =
        QUOTING.into_iter().chain(["INFO: §", "ERROR: cannot open §: no such file", "INFO: done\n§", "INFO: a=§"]);
    for (line, special) in lines.flat_map(|line| SPECIAL.map(|special| (line, special))) {
        for secret in [secret(special), plain_secret(special)] {
            let text = format!("2026-11-23 02:59:10,100 {}\n", line.replace('§', &secret));
            let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
            packed.write_all(text.as_bytes()).expect("memory takes it");
            let (files, left_out) = captured_logs(vec![
                ("logs/a.log".into(), text.clone().into_bytes()),
                ("logs/b.log".into(), format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()),
                ("logs/c.log.gz".into(), packed.finish().expect("memory takes it")),
                ("logs/d.json".into(), serde_json::json!({ "message": text }).to_string().into_bytes()),
                ("logs/pgpass".into(), b"*:5432:*:postgres:postgres\n".to_vec()),
            ]);
            assert_eq!(left_out, ["pgpass is left out: it is not a log"]);
            for file in files {
                assert_silent(std::str::from_utf8(&file.bytes).expect("it is UTF-8"), &secret, &text);
            }
        }
    }
}

#[cfg(feature = "online")]
#[test]
fn a_capture_keeps_the_end_of_a_long_log() {
    let line = format!("2026-11-23 02:59:10,100 INFO: {}\n", "1".repeat(16_353));
    let text = line.repeat(1030) + "2026-11-23 02:59:11,100 INFO: done\n";
    let (files, left_out) = captured_logs(vec![("logs/a.log".into(), text.into_bytes())]);
    assert_eq!(
        left_out,
        ["the first 7 lines of a.log are left out: logs may take 32 MiB, and one of them half of that"]
    );
    assert!(files[0].bytes.len() <= 16 << 20 && files[0].bytes.ends_with(b"INFO: done\n"));
}

#[cfg(feature = "online")]
#[test]
fn the_logs_of_a_capture_show_the_same_incidents() {
    let incidents = |files: Vec<File>| {
        let report = loading::diagnose(files, Options::default(), Default::default()).ok()?;
        let mut out = Vec::new();
        let report = CoveredReport::without_snapshot(report::Report::Diagnosis(Box::new(report)));
        report.write(format::Format::Json, Look::new(false, None), Detail::Full, &mut out).expect("memory takes it");
        let report: serde_json::Value = serde_json::from_slice(&out).expect("it is JSON");
        let fields =
            ["time", "action", "leader", "candidate", "outcome", "gate", "http_status", "cause", "nodes", "known_bug"];
        Some(report["incidents"].as_array()?.iter().map(|it| fields.map(|name| it[name].clone())).collect::<Vec<_>>())
    };
    let mut count = 0;
    for capture in
        std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/captured")).expect("it is there").flatten()
    {
        let logs = std::fs::read_dir(capture.path().join("logs")).into_iter().flatten().flatten();
        let read = |log: std::fs::DirEntry| {
            (format!("logs/{}", log.file_name().display()), std::fs::read(log.path()).expect("it is there"))
        };
        let logs: Vec<_> = logs.map(read).collect();
        let expect = incidents(logs.iter().map(|(name, bytes)| File::new(name, bytes.clone())).collect());
        let kept = captured_logs(logs).0.into_iter().map(|file| File::new(file.name, file.bytes));
        count += expect.as_ref().map_or(0, Vec::len);
        assert_eq!(incidents(kept.collect()), expect, "{}", capture.path().display());
    }
    assert!(20 < count, "{count}");
}

/// Files around a configuration, and what a ticket holds.
const MATERIAL: &[(&str, &str)] = &[
    (
        "compose.yml",
        "services:\n  pg1:\n    command: patroni §\n    environment:\n      PATRONI_RESTAPI_CONECT: a\n      PATRONI_SUPERUSER_PASSWRD: §\n      FOO: §\n",
    ),
    (
        "compose.yml",
        "services:\n  pg1:\n    environment:\n      - PATRONI_RESTAPI_CONECT=a\n      - PATRONI_FOO=§\n      - \"DATABASE_URL=postgres://u:§@h/db\"\n",
    ),
    ("compose.yml", "services:\n  pg1:\n    environment: {FOO: '§', PATRONI_SCOPE: a, PATRONI_RESTAPI_CONECT: a}\n"),
    ("patroni.service", "[Service]\nEnvironment='KEY=§' PATRONI_RESTAPI_CONECT=a\nExecStart=/usr/bin/patroni\n"),
    (
        "secret.yml",
        "apiVersion: v1\nkind: Secret\nmetadata: {name: patroni}\nstringData:\n  PATRONI_SUPERUSER_PASWORD: §\n  foo: §\n",
    ),
    (
        "set.yml",
        "apiVersion: apps/v1\nkind: StatefulSet\nspec:\n  template:\n    spec:\n      containers:\n      - args: [--password, '§']\n        env:\n        - {name: PATRONI_RESTAPI_CONECT, value: '§'}\n",
    ),
    (
        "pg_hba.conf",
        "host all all 0.0.0.0/0 ldap ldapbindpasswd=§ ldapserver=a\nhost all all all radius radiussecrets=§\n# §\n",
    ),
    (
        "pg1.log",
        "2026-11-23 02:59:10,100 ERROR: Retry got exception: §\n2026-11-23 02:59:11,100 INFO: demoted self because failed to update leader lock in DCS §\n",
    ),
    (
        "pg1.log",
        "2026-11-23 02:59:10,100 ERROR: Failed to get list of machines from http://root:§@10.0.0.1:2379/v3: §\n2026-11-23 02:59:11,100 INFO: demoted self because DCS is not accessible and I was a leader\n",
    ),
    (
        "pg1.log",
        "2026-11-23 02:59:10,100 INFO: Got response from pg2 http://u:§@10.0.0.1:8008/patroni: {\"state\":\"running\",\"password\":\"§\",\"foo\":\"§\"}\n2026-11-23 02:59:13,100 WARNING: switchover: no healthy members found, switchover is not possible\n",
    ),
    (
        "ticket.txt",
        "$ curl -u admin:§ http://10.0.0.1:8008/patroni\n$ patronictl -k § switchover --leader pg1 --candidate pg2\nError: § is wrong\nSwitchover failed, details: 412, §\n",
    ),
    (
        "ticket.txt",
        "PGPASSWORD=§ psql\nthe key is §\n$ patronictl switchover --leader pg1 --candidate pg2\nSwitchover failed, details: 503, Switchover failed §\n",
    ),
];

#[test]
fn no_secret_in_a_ticket_appears_in_any_output() {
    for (special, (name, text)) in SPECIAL.iter().flat_map(|special| MATERIAL.iter().map(move |it| (special, it))) {
        let secret = secret(special);
        let text = text.replace('§', &secret.replace('\n', ""));
        let mut out = Vec::new();
        if let Ok(diagnosis) =
            loading::diagnose([File::new(*name, text.as_str())], Options::default(), Default::default())
        {
            write(report::Report::Diagnosis(Box::new(diagnosis)), &mut out);
        }
        if let Ok(analysis) = loading::load([File::new(*name, text.as_str())], Options::default()) {
            write(report::Report::Findings(analysis.check()), &mut out);
        }
        assert!(!out.is_empty(), "{text}");
        assert_silent(&String::from_utf8_lossy(&out), &secret, &text);
    }
}

/// Some configurations of one file each, for the program.
fn planted() -> Vec<String> {
    let places = places();
    let forms = FORMS.iter().enumerate();
    forms
        .flat_map(|(index, form)| {
            places.iter().skip(index).step_by(67).map(|place| file(place, form, &secret("/"), ""))
        })
        .collect()
}

#[test]
fn no_command_shows_a_secret() {
    let secret = secret("/");
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("planted-secrets");
    let _ = std::fs::remove_dir_all(&folder);
    for (index, text) in planted().into_iter().enumerate() {
        let node = folder.join(format!("pg{index}"));
        std::fs::create_dir_all(&node).expect("the folder can be made");
        std::fs::write(node.join("patroni.yml"), text.replace("name: pg1", &format!("name: pg{index}")))
            .expect("it can be written");
    }
    let config = format!(
        "{{\"ttl\": 30, \"postgresql\": {{\"authentication\": {{\"superuser\": {{\"password\": \"{secret}\"}}}}}}}}"
    );
    let member = format!(
        "{{\"conn_url\": \"postgres://u:{secret}@10.0.0.1/db\", \"api_url\": \"http://10.0.0.1:8008/patroni\", \"state\": \"running\", \"role\": \"primary\"}}"
    );
    let keys = serde_json::json!({
        "/service/demo/config": config, "/service/demo/leader": "pg0", "/service/demo/members/pg0": member,
    });
    std::fs::write(folder.join("dump.json"), keys.to_string()).expect("it can be written");
    let input = folder.to_str().expect("UTF-8");
    let other = folder.with_file_name("planted-other-secrets");
    let _ = std::fs::remove_dir_all(&other);
    for entry in std::fs::read_dir(&folder).expect("it has just been made").flatten().filter(|it| it.path().is_dir()) {
        let node = other.join(entry.file_name());
        std::fs::create_dir_all(&node).expect("the folder can be made");
        let text = std::fs::read_to_string(entry.path().join("patroni.yml")).expect("it has just been written");
        let changed = text.replace(&secret, &format!("{secret}-2"));
        std::fs::write(node.join("patroni.yml"), changed).expect("it can be written");
    }
    let other = other.to_str().expect("UTF-8");
    let setting = format!("postgresql.authentication.superuser.password={secret}");
    for arguments in [
        &["check"][..],
        &["check", "--format", "json"],
        &["check", "--verbose"],
        &["predict", "switchover"],
        &["predict", "switchover", "--format", "json"],
        &["predict", "crash", "pg0"],
        &["show", "config"],
        &["show", "config", "--format", "json"],
        &["show", "config", "--format", "yaml"],
        &["quorum"],
        &["quorum", "--format", "json"],
        &["diagnose", "--timeline"],
        &["diff", other],
        &["diff", other, "--format", "json"],
        &["diff", "--set", &setting],
        &["diff", "--set", &setting, "--format", "json"],
        &["diff", "--set", "ttl=20", "--pg", &format!("primary_conninfo=host=h password={secret}")],
    ] {
        let input_at = if arguments[0] == "diff" { 1 } else { arguments.len() };
        let output = Command::new(env!("CARGO_BIN_EXE_patrolint"))
            .args(&arguments[..input_at])
            .arg(input)
            .args(&arguments[input_at..])
            .env_clear()
            .output()
            .expect("it starts");
        let told = [output.stdout, output.stderr].concat();
        assert!(!told.is_empty(), "{arguments:?}");
        assert_silent(&String::from_utf8_lossy(&told), &secret, &format!("{arguments:?}"));
    }
}
