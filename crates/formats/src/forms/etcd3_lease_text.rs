//! Leases of etcd as lines and fields: `etcdctl lease timetolive` and `lease list`.
//!
//! Source: etcd, etcdctl/ctlv3/command/printer_simple.go and printer_fields.go, 3.4 to 3.6.

use crate::forms::content::{Content, Lease};
use crate::forms::etcd3_server_text::field;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, etcd3_lease_list};

pub(super) const FORM: Form = Form {
    name: "leases of etcd, as text",
    shape: Shape::Text,
    example: ("lease.txt", "lease 3bb5a2b4faa4db05 granted with TTL(30s), remaining(28s)\n"),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let lines = || text.text.lines().map(str::trim).filter(|line| !line.is_empty());
    let first = lines().next()?;
    let list = Content::Unused(etcd3_lease_list::FORM.name);
    if first.starts_with("found ") && first.ends_with(" leases") {
        return Some(Ok(list));
    }
    if !first.starts_with("\"ClusterID\"") {
        return lines().map(of_line).collect::<Option<_>>().map(|leases| Ok(Content::Leases(leases)));
    }
    let (mut leases, mut id) = (Vec::new(), None);
    for line in lines() {
        match field(line)? {
            ("ID", value) => id = Some(value),
            ("TTL", value) => leases.push(Lease { id: id?.to_owned(), ttl_seconds: value.parse().ok()? }),
            ("ClusterID" | "MemberID" | "Revision" | "RaftTerm" | "GrantedTTL" | "Key", _) => {}
            _ => return None,
        }
    }
    id.map(|_| Ok(if leases.is_empty() { list } else { Content::Leases(leases) }))
}

/// The lease on a line. Its ID is hexadecimal here, and decimal beside a key.
pub(super) fn of_line(line: &str) -> Option<Lease> {
    let (id, rest) = line.strip_prefix("lease ")?.split_once(' ')?;
    let ttl_seconds = match rest.trim_end() {
        "already expired" => -1,
        rest => rest.split_once("remaining(")?.1.split_once("s)")?.0.parse().ok()?,
    };
    Some(Lease { id: i64::from_str_radix(id, 16).ok()?.to_string(), ttl_seconds })
}
