//! What `etcdctl alarm list` prints: lines, fields or JSON.
//!
//! Source: etcd, etcdctl/ctlv3/command/printer_simple.go and printer_fields.go, 3.4 to 3.6.

use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node;

use crate::forms::content::{Content, Observation, Observed};
use crate::forms::etcd3_server_text::field;
use crate::forms::problem::Problem;
use crate::forms::{FileName, Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "alarms of etcd",
    shape: Shape::Text,
    example: ("alarms.txt", "memberID:13803658152347727308 alarm:NOSPACE \n"),
    read,
};

pub(super) const JSON: Form = Form {
    name: "alarms of etcd, in JSON",
    shape: Shape::Json,
    example: ("alarms.json", r#"{"alarms":[{"memberID":9996492350808201749,"alarm":1}]}"#),
    read: read_json,
};

const EMPTY: &str = "a list of etcd's alarms, of which there are none";

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    if is_empty_list(text) {
        return Some(Ok(Content::Unused(EMPTY)));
    }
    let text = text.text.trim_start();
    (text.starts_with("memberID:") || text.starts_with("\"ClusterID\"")).then_some(())?;
    let mut server = "";
    let alarms = text.lines().map(str::trim).filter_map(|line| {
        server = line.strip_prefix("\"MemberID\" : ").unwrap_or(server);
        let (server, name) = match line.strip_prefix("memberID:") {
            Some(line) => line.split_once(" alarm:")?,
            None => (server, line.strip_prefix("\"AlarmType\" : ")?),
        };
        Some(alarm(server, name.trim()))
    });
    let alarms: Vec<Observation> = alarms.collect();
    (!alarms.is_empty()).then_some(Ok(Content::Observations(alarms)))
}

/// Whether a text is empty or the header of an answer alone, in a file that is named after alarms. Only the name tells an empty list of alarms
/// from a prefix without keys, or from a dump that is cut off.
pub(super) fn is_empty_list(text: &Text<'_>) -> bool {
    let is_header = |line: &str| {
        field(line).is_some_and(|(name, _)| matches!(name, "ClusterID" | "MemberID" | "Revision" | "RaftTerm"))
    };
    is_named_after_alarms(text.file)
        && match text.document().and_then(Node::as_mapping) {
            Some(answer) => answer.entries.iter().all(|entry| entry.key.as_str() == Some("header")),
            None => text.text.trim().lines().all(is_header),
        }
}

pub(super) fn is_named_after_alarms(file: FileName<'_>) -> bool {
    file.name.contains("alarm")
}

/// Reads what `-w json` prints, where the alarms are numbers. etcdctl 3.4 prints no header.
fn read_json(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    if is_empty_list(text) {
        return Some(Ok(Content::Unused(EMPTY)));
    }
    let of = |item: &Node| {
        let name = if python::int(&item.get("alarm")?.value)? == 1 { "NOSPACE" } else { "CORRUPT" };
        Some(alarm(&python::int(&item.get("memberID")?.value)?.to_string(), name))
    };
    let alarms = text.document()?.get("alarms")?.as_sequence().filter(|alarms| !alarms.is_empty())?;
    Some(Ok(Content::Observations(alarms.iter().map(of).collect::<Option<_>>()?)))
}

fn alarm(server: &str, name: &str) -> Observation {
    Observation::of(Observed::Alarm, [("server", Some(server)), ("alarm", Some(name))])
}
