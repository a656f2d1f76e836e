//! Servers of etcd: `etcdctl endpoint status`, `endpoint health` and `member list`, with `-w json`.

use crate::parse::dump::{DcsServer, unsigned};
use crate::parse::forms::content::Content;
use crate::parse::forms::problem::Problem;
use crate::parse::forms::{Form, Shape, Text, etcd3_alarms};
use crate::parse::tree::{Node, Value};

pub(super) const FORM: Form = Form {
    name: "servers of etcd",
    shape: Shape::Json,
    example: ("status.json", r#"[{"Endpoint":"http://a:2379","Status":{}}]"#),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let document = text.document()?;
    let alarms = || etcd3_alarms::of_json(document).map(Content::Observations);
    read_servers(document).map(Content::Servers).or_else(alarms).map(Ok)
}

/// Reads one of the three; `None` if the document is something else.
fn read_servers(document: &Node) -> Option<Vec<DcsServer>> {
    if let Some(members) = document.get("members").filter(|_| document.at(&["header", "cluster_id"]).is_some()) {
        let server = |member: &Node| {
            let url = member.get("clientURLs").and_then(Node::as_sequence).and_then(|urls| urls.first());
            let endpoint = url.or_else(|| member.get("name"))?.as_str()?.to_owned();
            let name = member.get("name").and_then(Node::as_str).map(str::to_owned);
            Some(DcsServer { endpoint, name, ..DcsServer::default() })
        };
        return members.as_sequence()?.iter().map(server).collect();
    }
    let server = |item: &Node| {
        if let Some(health) = item.get("health") {
            let error = item.get("error").and_then(Node::as_str).unwrap_or("unhealthy");
            let error = (health.value != Value::Bool(true)).then(|| error.to_owned());
            return Some(DcsServer {
                endpoint: item.get("endpoint")?.as_str()?.to_owned(),
                error,
                ..DcsServer::default()
            });
        }
        let status = item.get("Status")?;
        let (own, leader) = (unsigned(status.at(&["header", "member_id"])), unsigned(status.get("leader")));
        let errors = status.get("errors").and_then(Node::as_sequence).unwrap_or_default();
        Some(DcsServer {
            endpoint: item.get("Endpoint")?.as_str()?.to_owned(),
            version: status.get("version").and_then(Node::as_str).map(str::to_owned),
            is_leader: own.and(leader).map(|leader| own == Some(leader)),
            database_bytes: unsigned(status.get("dbSize")),
            database_bytes_in_use: unsigned(status.get("dbSizeInUse")),
            alarms: errors.iter().filter_map(Node::as_str).map(|error| alarm(error).to_owned()).collect(),
            ..DcsServer::default()
        })
    };
    document.as_sequence().filter(|items| !items.is_empty())?.iter().map(server).collect()
}

/// An alarm's name out of what etcd writes of it, such as `memberID:77 alarm:NOSPACE`.
fn alarm(text: &str) -> &str {
    text.split_once("alarm:").map_or(text, |(_, name)| name.trim())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::source_map::SourceId;
    use crate::parse::json;

    fn tree(text: &str) -> Node {
        json::parse(SourceId(0), text).expect("valid JSON")
    }

    #[test]
    fn servers() {
        let status = tree(r#"[{"Endpoint":"http://a:2379","Status":{"version":"3.4.23"}}]"#);
        let server = |server| Some(vec![DcsServer { endpoint: "http://a:2379".to_owned(), ..server }]);
        let version = Some("3.4.23".to_owned());
        assert_eq!(read_servers(&status), server(DcsServer { version: version.clone(), ..DcsServer::default() }));
        let status = tree(
            r#"[{"Endpoint":"http://a:2379","Status":{"header":{"member_id":7},"version":"3.4.23","dbSize":36864,"leader":7,
                "errors":["memberID:7 alarm:NOSPACE"]}}]"#,
        );
        let (is_leader, alarms) = (Some(true), vec!["NOSPACE".to_owned()]);
        let told = DcsServer { version, is_leader, database_bytes: Some(36864), alarms, ..DcsServer::default() };
        assert_eq!(read_servers(&status), server(told));
        let members =
            tree(r#"{"header":{"cluster_id":1},"members":[{"ID":1,"name":"e1","clientURLs":["http://a:2379"]}]}"#);
        let name = Some("e1".to_owned());
        assert_eq!(read_servers(&members), server(DcsServer { name, ..DcsServer::default() }));
        assert_eq!(read_servers(&tree("[]")), None);
    }
}
