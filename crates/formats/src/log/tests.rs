//! Each form of a log gives the same messages.

use super::*;

fn lines(text: &str) -> Vec<Line> {
    let mut lines = Vec::new();
    read_text(text, &mut |line| lines.push(line));
    lines
}

/// Each message as `time|host|level|text`.
fn read(text: &str) -> Vec<String> {
    let shown = |line: Line| {
        let time = line.time.map(|time| time.to_string()).unwrap_or_default();
        let host = line.host.map(|host| host.name).unwrap_or_default();
        format!("{time}|{host}|{}|{}", line.level.map_or("", LogLevel::name), line.text)
    };
    lines(text).into_iter().filter(Line::is_logged).map(shown).collect()
}

const TIME: &str = "2026-11-23 02:59:11";
const MESSAGE: &str = "no action. I am (pg1), the leader with the lock";
const LINE: &str = "2026-11-23 02:59:11,597 INFO: no action. I am (pg1), the leader with the lock";

#[test]
fn any_format_of_patroni_is_split_off() {
    for head in [
        "2026-11-23 02:59:11,597 INFO: ",
        "INFO 2026-11-23 02:59:11,597 ",
        "[2026-11-23 02:59:11,597] [INFO] [patroni.ha] ",
        "2026-11-23 02:59:11,597 - patroni.ha - INFO - ",
        "2026-11-23T02:59:11+0100 patroni.ha [1234] INFO: ",
        "23.11.2026 02:59:11 | INFO     | ha.py:123 | MainThread | ",
        "Mon Nov 23 02:59:11 2026 INFO:patroni.ha:",
        "> > 2026-11-23 02:59:11,597 INFO: ",
        "{noformat}2026-11-23 02:59:11,597 INFO: ",
    ] {
        assert_eq!(read(&format!("{head}{MESSAGE}\n")), [format!("{TIME}||info|{MESSAGE}")], "{head}");
    }
    assert_eq!(read(&format!("INFO: {MESSAGE}")), [format!("||info|{MESSAGE}")]);
    assert_eq!(
        read(&format!("Nov 23 02:59:11 pg1 patroni[812]: {MESSAGE}")),
        [format!("Nov 23 02:59:11|pg1||{MESSAGE}")]
    );
}

#[test]
fn envelopes_are_peeled_in_layers() {
    let docker = serde_json::json!({"log": format!("{LINE}\n"), "time": "2026-11-23T02:59:12.5Z"});
    for text in [
        format!("Nov 23 02:59:12 pg1 patroni[812]: {LINE}"),
        format!("мая 23 02:59:12 pg1 patroni[812]: {LINE}"),
        format!("kvě 23 02:59:12 pg1 patroni[812]: {LINE}"),
        format!("<30>2026-11-23T02:59:12.123456+00:00 pg1 patroni: {LINE}"),
        format!("<30>1 2026-11-23T02:59:12Z pg1 patroni 812 - - {LINE}"),
        format!("\u{1b}[36mpg1  |\u{1b}[0m {LINE}"),
        format!("[pod/pg1/patroni] 2026-11-23T02:59:12.1Z {LINE}"),
        format!("pg1 patroni {LINE}"),
        format!("pg1: {LINE}"),
        format!("pg1: 2026-11-23T02:59:12.1Z stderr F {LINE}"),
        format!("Nov 23 02:59:12 pg1 dockerd[3]: {docker}"),
        format!(r#"{{"time": "2026-11-23T02:59:11Z", "level": "info", "msg": "{MESSAGE}", "node": "pg1"}}"#),
        format!("__REALTIME_TIMESTAMP=1795402751597000\nMESSAGE={LINE}\n_HOSTNAME=pg1\n_PID=1\n\n"),
        format!("\"2026-11-23T02:59:12Z\",\"pg1\",\"{LINE}\"\n"),
        format!("_time,_raw,host\n2026-11-23T02:59:12Z,\"{LINE}\",pg1\n"),
        format!(
            r#"{{"data": {{"result": [{{"stream": {{"pod": "pg1"}}, "values": [["1795402751597000000", "{LINE}"]]}}]}}}}"#
        ),
        format!(
            r#"{{"results": [[{{"field": "@message", "value": "{LINE}"}}, {{"field": "@logStream", "value": "pg1"}}]]}}"#
        ),
        format!(r#"{{"preview": false, "result": {{"_raw": "{LINE}", "host": "pg1"}}}}"#),
    ] {
        assert_eq!(read(&text), [format!("{TIME}|pg1|info|{MESSAGE}")], "{text}");
    }
}

#[test]
fn no_word_of_log_line_prefix_is_a_host() {
    for prefix in [
        "2026-11-23 02:59:11 UTC [4415]: [3-1] user=,db=,app=,client= ",
        "2026-11-23 02:59:11 UTC:10.0.0.1(5):u@db:[4415]:",
        "pg2@postgres 4415 2026-11-23 02:59:11 UTC ",
        "2026-11-23 02:59:11 UTC [4415] PostgreSQL JDBC Driver idle 2026-11-23 01:00:00 UTC ",
    ] {
        let text = format!("{prefix}FATAL:  too much\n{prefix}DETAIL:  one\n\ttwo\n{prefix}STATEMENT:  SELECT\n\t1\n");
        assert_eq!(read(&text), [format!("{TIME}||fatal|too much")], "{prefix}");
        let line = &lines(&text)[0];
        assert_eq!(
            (line.pid, line.has_statement, line.details.as_slice()),
            (Some(4415), true, &["one two".to_owned()][..])
        );
    }
}

#[test]
fn a_traceback_is_one_message() {
    let text = "2026-11-23 02:59:11,597 ERROR: Unexpected exception\nTraceback (most recent call last):\n  \
                File \"/lib/patroni/ha.py\", line 1, in follow\n  File \"/lib/urllib3/a.py\", line 1, in b\nKeyError: 'a'\n\n\
                During handling of the above exception, another exception occurred:\n\nTraceback (most recent call last):\n  File \"x\"\n\
                psycopg2.OperationalError: failed: FATAL:  no\n2026-11-23 02:59:12,597 INFO: next\n";
    let prefixed = |prefix: &str| text.lines().map(|line| format!("{prefix}{line}\n")).collect::<String>();
    let unindented = text.lines().map(|line| format!("{}\n", line.trim())).collect();
    for text in
        [prefixed(""), prefixed("pg1  | "), prefixed("pg1: "), prefixed("Nov 23 02:59:12 pg1 patroni[8]: "), unindented]
    {
        let [error, _] = &lines(&text)[..] else { panic!("{:#?}", lines(&text)) };
        assert_eq!(error.exceptions, ["KeyError: 'a'", "psycopg2.OperationalError: failed: FATAL:  no"]);
        assert_eq!(error.frame.as_deref(), Some("ha.py follow"));
    }
}

#[test]
fn broken_lines_are_joined() {
    let long =
        "2026-11-23 02:59:11,597 INFO: no action. I am (pg-replica-1), a secondary, and following a leader (pg-0)";
    assert_eq!(read(&format!("{}\n{}\n", &long[..80], &long[80..])), read(long));
    assert_eq!(read(&long.replace("secondary, ", "secondary,\n")), read(long));
    assert_eq!(read(&format!("{long}\nserver promoting\n{long}\nWhat is wrong?\n")).len(), 2);
    assert_eq!(lines(&format!("{long}\nWhat is wrong?\n")).len(), 2);
}

#[test]
fn messages_are_left_alone() {
    for text in [
        "We tried it at noon: no luck",
        "Awaiting switchover at 2026-11-23T06:00:33+00:00 (in 10 seconds)",
        "An ERROR is logged",
    ] {
        assert_eq!((read(text).len(), lines(text)[0].text.as_str()), (0, text));
        assert_eq!(read(&format!("2026-11-23 02:59:11,597 INFO: {text}\n")), [format!("{TIME}||info|{text}")]);
    }
}

#[test]
fn a_line_without_end_is_cut() {
    let text = format!("{}\n{LINE}\n", "x".repeat(3 << 20));
    let mut numbers = Vec::new();
    let obstacles = read_stream(text.as_bytes(), &mut |line| numbers.push(line.number)).expect("memory is readable");
    assert_eq!((numbers, obstacles.cut_lines, read_text(&text, &mut drop).cut_lines), (vec![1, 2], 1, 1));
}

#[test]
fn the_end_of_a_log_begins_with_a_line() {
    for (bytes, expect) in [(0, ""), (2, ""), (3, "é\n"), (4, "é\n"), (5, "a\né\n"), (9, "a\né\n")] {
        assert_eq!(end_of("a\né\n", bytes), expect, "{bytes}");
    }
}

#[test]
fn interleaved_errors_of_pg_basebackup_are_both_its_own() {
    let (wal, data) = ("could not open write-ahead log file \"5\"", "could not write to file \"base/5/2658\"");
    for (text, is_of_tool) in [
        (format!("pg_basebackup: error: pg_basebackup: error: {wal}\n{data}\n"), true),
        (format!("pg_basebackup: error: pg_basebackup:{wal}\n error: {data}\n"), true),
        (format!("pg_basebackup: error: {wal}\n{data}\n"), false),
        (format!("pg_basebackup: error: pg_basebackup: error: {wal}\n{LINE}\n"), false),
    ] {
        let last = lines(&text).pop().expect("a line");
        assert_eq!(last.process.as_deref() == Some("pg_basebackup"), is_of_tool, "{text}");
    }
}

#[test]
fn a_message_in_the_middle_of_a_step_of_initdb_is_read() {
    for step in ["selecting default time zone ...", "running bootstrap script ...", "syncing data to disk ..."] {
        for prefix in ["", "pg1  | ", "Nov 23 02:59:11 pg1 patroni[812]: "] {
            let found = lines(&format!("{prefix}{step} {LINE}\n"));
            let found = Vec::from_iter(found.iter().map(|line| (line.level, line.text.as_str())));
            assert_eq!(found, [(None, step), (Some(LogLevel::Info), MESSAGE)], "{prefix}");
        }
    }
}
