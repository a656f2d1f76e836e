//! What `etcdctl alarm list` prints: lines, or fields.
//!
//! Source: etcd, etcdctl/ctlv3/command/printer_simple.go and printer_fields.go, 3.4 to 3.6.

use crate::parse::forms::content::{Content, Observation, Observed};
use crate::parse::forms::problem::Problem;
use crate::parse::forms::{Form, Shape, Text};
use crate::parse::python;
use crate::parse::tree::Node;

pub(super) const FORM: Form = Form {
    name: "alarms of etcd",
    shape: Shape::Text,
    example: ("alarms.txt", "memberID:13803658152347727308 alarm:NOSPACE\n"),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let text = text.text.trim_start();
    (text.starts_with("memberID:") || text.starts_with("\"ClusterID\"")).then_some(())?;
    let mut server = "";
    let alarms = text.lines().map(str::trim).filter_map(|line| {
        server = line.strip_prefix("\"MemberID\" : ").unwrap_or(server);
        let (server, name) = match line.strip_prefix("memberID:") {
            Some(line) => line.split_once(" alarm:")?,
            None => (server, line.strip_prefix("\"AlarmType\" : ")?),
        };
        Some(alarm(server, name))
    });
    let alarms: Vec<Observation> = alarms.collect();
    (!alarms.is_empty()).then_some(Ok(Content::Observations(alarms)))
}

/// The alarms in what `-w json` prints, where they are numbers.
pub(super) fn of_json(document: &Node) -> Option<Vec<Observation>> {
    let of = |item: &Node| {
        let name = if python::int(&item.get("alarm")?.value)? == 1 { "NOSPACE" } else { "CORRUPT" };
        Some(alarm(&python::int(&item.get("memberID")?.value)?.to_string(), name))
    };
    document.get("header").and(document.get("alarms"))?.as_sequence()?.iter().map(of).collect()
}

fn alarm(server: &str, name: &str) -> Observation {
    Observation::of(Observed::Alarm, [("server", Some(server)), ("alarm", Some(name))])
}
