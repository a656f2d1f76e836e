//! Structured records: the JSON of programs and log services, logfmt, journald's fields, and rows of CSV with a header.

use serde_json::{Map, Value};

use crate::log::{Host, Line, LogLevel, Program, Stamp};

/// The names and values of one record.
pub(super) type Record = Map<String, Value>;

/// Under these names a program writes its own message.
const OWN_MESSAGES: [&str; 4] = ["message", "msg", "@message", "Message"];

/// Under these names a service stores a line of a program.
pub(super) const STORED_LINES: [&str; 10] =
    ["MESSAGE", "log", "textPayload", "line", "Line", "_raw", "event", "text", "body", "LogMessage"];

const TIMES: [&str; 16] = [
    "asctime",
    "log_time",
    "time",
    "timestamp",
    "@timestamp",
    "ts",
    "_time",
    "__REALTIME_TIMESTAMP",
    "tsNs",
    "Time",
    "TimeGenerated",
    "lastTimestamp",
    "eventTime",
    "receiveTimestamp",
    "date",
    "datetime",
];

const LEVELS: [&str; 7] = ["levelname", "error_severity", "level", "@level", "severity", "log.level", "loglevel"];

/// A pod comes before the machine that it runs on.
const HOSTS: [&str; 11] = [
    "pod_name",
    "pod",
    "PodName",
    "logging_pod",
    "node",
    "_HOSTNAME",
    "hostname",
    "host",
    "Host",
    "instance",
    "container_name",
];

/// These name a stream of lines, which need not be that of one host.
const STREAMS: [&str; 5] = ["logStreamName", "@logStream", "container", "filename", "source"];

const TRACEBACKS: [&str; 3] = ["exc_info", "exception", "traceback"];

/// Objects inside of a record that are searched, too.
const INNER: [&str; 9] =
    ["jsonPayload", "kubernetes", "resource", "labels", "_source", "fields", "result", "attributes", "stream"];

/// The names under which documents have their records.
pub(super) const CONTAINERS: [&str; 11] =
    ["data", "result", "results", "events", "hits", "items", "entries", "logs", "values", "streams", "records"];

/// The other fields of jsonlog, journald, etcd, Consul and Kubernetes.
const OTHER_NAMES: &str = "record detail hint context statement query internal_query pid process_id user dbname remote_host \
    remote_port session_id line_num ps session_start vxid txid state_code backend_type query_id application_name cursor_position \
    SYSLOG_IDENTIFIER _COMM _PID caller logger @module involvedObject reason kind type field value";

/// The names of the fields that are read of a record. A masked record has to keep them.
pub fn field_names() -> impl Iterator<Item = &'static str> {
    let lists: [&[&str]; 9] =
        [&OWN_MESSAGES, &STORED_LINES, &TIMES, &LEVELS, &HOSTS, &STREAMS, &TRACEBACKS, &INNER, &CONTAINERS];
    lists.into_iter().flatten().copied().chain(OTHER_NAMES.split_whitespace())
}

/// Whether a record with these names can hold a message itself.
pub(super) fn is_message_name(name: &str) -> bool {
    OWN_MESSAGES.contains(&name) || STORED_LINES.contains(&name) || matches!(name, "jsonPayload" | "_source" | "result")
}

pub(super) fn parse_json(text: &str) -> Option<Record> {
    /// Some captures have a mask without quotes in place of a value.
    const BARE_MASK: &str = "\":***";
    text.starts_with('{').then_some(())?;
    let unmasked =
        || text.contains(BARE_MASK).then(|| serde_json::from_str(&text.replace(BARE_MASK, "\":null")).ok())?;
    serde_json::from_str(text).ok().or_else(unmasked)
}

/// Reads `time="…" level=error msg="…"`.
pub(super) fn parse_logfmt(text: &str) -> Option<Record> {
    (["time=", "ts=", "level=", "t="].iter().any(|start| text.starts_with(start)) && text.contains(" msg="))
        .then_some(())?;
    let (mut record, mut rest) = (Record::new(), text);
    while let Some((name, after)) = rest.trim_start().split_once('=') {
        let mut quoted = serde_json::Deserializer::from_str(after).into_iter::<String>();
        let (value, length) = match quoted.next() {
            Some(Ok(value)) => (value, quoted.byte_offset()),
            _ => after.split(' ').next().map(|word| (word.to_owned(), word.len()))?,
        };
        record.insert(name.to_owned(), value.into());
        rest = &after[length..];
    }
    Some(record)
}

/// Moves what a record says about its message into `line`, and returns the message, which may have several lines.
pub(super) fn unwrap(record: &Record, line: &mut Line) -> Option<String> {
    // CloudNativePG wraps the fields of csvlog.
    let inner = record.get("record").and_then(Value::as_object);
    let own = inner.unwrap_or(record);
    let own_message = text(own, &OWN_MESSAGES);
    let is_own = own_message.is_some();
    let mut message = own_message.or_else(|| text(record, &STORED_LINES))?;
    for source in [record, own] {
        if let Some(time) = time(source) {
            line.set_time(time);
        }
    }
    set_host(record, line);
    if let Some(identifier) = text(record, &["SYSLOG_IDENTIFIER", "_COMM"]) {
        line.set_service(None, &identifier, text(record, &["_PID"]).and_then(|pid| pid.parse().ok()));
    }
    if let Some((reason, object)) = text(record, &["reason"]).zip(record.get("involvedObject")) {
        line.host = object["name"].as_str().filter(|_| object["kind"] == "Pod").map(Host::named);
        line.program = Some(Program::Kubernetes);
        line.level = Some(if record.get("type").is_some_and(|kind| kind == "Warning") {
            LogLevel::Warning
        } else {
            LogLevel::Info
        });
        return Some(format!("{reason}: {message}"));
    }
    // A service guesses the level of a stored line, often from the stream alone.
    if is_own {
        line.level = text(own, &LEVELS).and_then(|level| LogLevel::named(&level));
        set_program(own, line);
    }
    if let Some(traceback) = text(record, &TRACEBACKS) {
        let heading = if traceback.starts_with("Traceback") { "" } else { "Traceback (most recent call last):\n" };
        message = format!("{message}\n{heading}{traceback}");
    }
    Some(message)
}

pub(super) fn set_host(record: &Record, line: &mut Line) {
    let named = text(record, &HOSTS).map(|name| Host::named(name.trim_start_matches('/')));
    if let Some(host) = named.or_else(|| text(record, &STREAMS).map(|name| Host::guessed(&name))) {
        line.host = Some(host);
    }
}

fn set_program(record: &Record, line: &mut Line) {
    let mut add_details = |names: &[&str]| line.details.extend(names.iter().filter_map(|name| text(record, &[name])));
    if record.contains_key("error_severity") {
        add_details(&["detail", "hint", "context"]);
        line.program = Some(Program::Postgres);
        if let Some(statement) = text(record, &["statement", "query"]) {
            line.set_statement(&statement);
        }
        line.pid = text(record, &["pid", "process_id"]).and_then(|pid| pid.parse().ok());
    } else if record.contains_key("@module") {
        add_details(&["error"]);
        line.program = Some(Program::Consul);
    } else if record.contains_key("levelname") {
        line.has_patroni_format = true;
    } else {
        add_details(&["error"]);
        const OF_ETCD: [&str; 12] = [
            "etcd",
            "rafthttp/",
            "embed/",
            "mvcc/",
            "wal/",
            "v3",
            "membership/",
            "traceutil/",
            "auth/",
            "raft",
            "snap/",
            "txn/",
        ];
        if text(record, &["caller"]).is_some_and(|caller| OF_ETCD.iter().any(|start| caller.starts_with(start))) {
            line.program = Some(Program::Etcd);
        }
    }
}

fn time(record: &Record) -> Option<Stamp> {
    let read = |name: &&str| {
        let written = text(record, &[name])?;
        Stamp::read(&written).or_else(|| Stamp::read_epoch(&written)).map(|(time, _)| time)
    };
    TIMES.iter().find_map(read)
}

/// The text under the first of these names that is there, in a record or in one inside of it.
fn text(record: &Record, names: &[&str]) -> Option<String> {
    names.iter().find_map(|name| value(record, name))
}

fn value(record: &Record, name: &str) -> Option<String> {
    let own = record.get(name).and_then(|value| match value {
        Value::String(text) => (!text.is_empty() || is_message_name(name)).then(|| text.clone()),
        Value::Number(number) => Some(number.to_string()),
        // journald writes what is no UTF-8, or has line breaks, as bytes.
        Value::Array(bytes) => {
            let bytes: Option<Vec<u8>> = bytes.iter().map(|byte| byte.as_u64()?.try_into().ok()).collect();
            Some(String::from_utf8_lossy(&bytes?).into_owned())
        }
        // Elastic Common Schema has `host.name` and `pod.name`.
        Value::Object(object) => object.get("name")?.as_str().map(str::to_owned),
        _ => None,
    });
    let inner = record.iter().filter(|(key, _)| INNER.contains(&key.as_str()));
    own.or_else(|| inner.filter_map(|(_, inner)| inner.as_object()).find_map(|inner| value(inner, name)))
}
