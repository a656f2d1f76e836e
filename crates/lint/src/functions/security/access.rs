//! Who may use the REST API.

use core::net::Ipv6Addr;

use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Value};
use patrolint_model::version::PatroniVersion;

use crate::facts::Subject;
use crate::functions::Hits;
use crate::functions::addresses::{host, is_loopback};
use crate::functions::{Hit, shown};

/// REST APIs that take unsafe requests from everybody who reaches the port, and settings that look as if they limited it.
///
/// Source: patroni/api.py, `RestApiServer.check_access`, `check_auth_header` and `_build_allowlist`, 2.0.0 to 4.1.5.
pub(crate) fn open_rest_apis(subject: &Subject<'_>) -> Hits {
    let document = subject.configuration.and_then(|file| file.document.as_ref());
    let Some(section) = document.and_then(|document| document.get("restapi")) else { return Ok(Vec::new()) };
    let Some(listen) = section.get("listen") else { return Ok(Vec::new()) };
    let Some(address) = listen.as_str() else { return Ok(Vec::new()) };
    let version = subject.scene.patroni.unwrap_or_else(PatroniVersion::newest);
    if is_loopback(host(address)) || host(address).parse() == Ok(Ipv6Addr::LOCALHOST) || is_limited(section, version) {
        return Ok(Vec::new());
    }
    if !subject.is_whole() {
        return Ok(Vec::new());
    }
    let is_there = |name: &&str| section.get(name).is_some_and(|node| python::truthy(&node.value));
    let names = ["username", "password", "allowlist", "verify_client", "allowlist_include_members"];
    let looks: Vec<String> = names.iter().filter(|name| is_there(name)).map(|name| format!("restapi.{name}")).collect();
    let text = "every client can restart, reconfigure and switch over";
    Ok(vec![Hit::at(listen.span, text).with("listen", shown(listen)).with("looks", looks)])
}

/// Whether something limits who may send unsafe requests.
fn is_limited(restapi: &Node, version: PatroniVersion) -> bool {
    let is_true = |name: &str| restapi.get(name).is_some_and(|node| python::truthy(&node.value));
    let has_items = restapi.get("allowlist").and_then(Node::as_sequence).is_some_and(|items| !items.is_empty());
    let has_allowlist = version.fulfils(">= 2.1.0") == Ok(true) && (has_items || is_true("allowlist_include_members"));
    let verifies = restapi.get("verify_client").and_then(Node::as_str).map(str::to_lowercase);
    let verifies = matches!(verifies.as_deref(), Some("required" | "optional")) && is_true("certfile");
    let has_password = restapi.get("authentication").is_some_and(|node| node.value != Value::Null) || is_true("auth");
    has_allowlist || verifies || has_password
}
