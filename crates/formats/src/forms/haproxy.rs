//! The configuration of HAProxy.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use patrolint_model::probe::Probe;

use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};
use crate::haproxy;
use crate::haproxy::{Backend, CheckKind};

pub(super) const FORM: Form = Form {
    name: "a configuration of HAProxy",
    shape: Shape::Foreign,
    example: ("haproxy.cfg", "listen primary\n  server pg1 10.0.0.1:5432 check port 8008\n"),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let keywords = haproxy::section_keywords(text.text).filter(|_| text.is_finished_configuration())?;
    let backends = haproxy::backends(&[(text.file.name, text.text)]);
    let has_servers = backends.iter().any(|backend| backend.has_unknown_servers || !backend.servers.is_empty());
    if !(has_servers || text.file.is_named && keywords.contains(&"global") && keywords.contains(&"defaults")) {
        return None;
    }
    let mut facts = facts(&backends);
    facts["is_named"] = text.file.is_named.into();
    Some(Ok(Content::Probes(vec![Probe::of_tool("haproxy", facts)])))
}

/// The facts of a configuration with these backends.
pub fn facts(backends: &[Backend]) -> Value {
    let servers = || backends.iter().flat_map(|backend| &backend.servers);
    let addresses: BTreeSet<String> =
        servers().filter_map(|server| Some(format!("{}:{}", server.host.as_ref()?, server.port?))).collect();
    let for_leader =
        backends.iter().filter(|backend| asks_for_the_leader(backend)).flat_map(|backend| &backend.servers);
    // A web server is checked on the port on which it serves.
    let checked = for_leader.filter(|server| server.check.is_enabled && server.check.port != server.port);
    let detection_seconds = checked.map(|server| server.check.detection_ms.div_ceil(1000)).max();
    let doubt = backends.first().and_then(|backend| backend.doubt.as_ref());
    json!({
        "addresses": addresses,
        "detection_seconds": detection_seconds,
        "backends": backends,
        "doubt": doubt,
        "is_partial": doubt.is_some(),
    })
}

/// Whether only the leader passes the health check of a backend.
pub fn asks_for_the_leader(backend: &Backend) -> bool {
    let is_of_leader = |path: &str| {
        path == "/" || ["leader", "master", "primary", "read-write"].iter().any(|word| path.contains(word))
    };
    backend.check.kind == CheckKind::Http
        && !backend.is_disabled
        && backend.check.path.as_deref().is_some_and(is_of_leader)
}
