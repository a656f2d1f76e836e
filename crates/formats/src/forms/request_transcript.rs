//! Requests of curl in a session whose output means something only together with the command: a status code, an error, a part of an
//! answer that jq has cut out.

use serde_json::Value;

use crate::forms::content::{Observation, Observed};

/// The paths of health checks that only the leader passes.
///
/// Source: patroni/api.py, `RestApiHandler.do_GET`, 2.0.0 to 4.1.5.
const OF_LEADER: [&str; 4] = ["leader", "master", "primary", "read-write"];

/// Other paths of the REST API.
const OTHERS: [&str; 9] =
    ["cluster", "config", "health", "liveness", "metrics", "patroni", "read-only", "readiness", "replica"];

/// What a command and its output show; `own` is the host in the prompt.
pub(super) fn read(command: &str, output: &[&str], own: Option<&str>) -> Vec<Observation> {
    let (Some((_, path)), Some(host)) = (target(command), asked_host(command, own)) else { return Vec::new() };
    let found = match silence(output).or_else(|| health(path, output)) {
        Some(only) => vec![only],
        None => fragments(command, path, output).unwrap_or_default(),
    };
    found.into_iter().map(|observation| Observation { host: Some(host.to_owned()), ..observation }).collect()
}

/// The host that a command asks; `own` is the host in the prompt.
pub(super) fn asked_host<'t>(command: &'t str, own: Option<&'t str>) -> Option<&'t str> {
    let without_path = || command.split_once("://")?.1.split([' ', '/', '"', '\'']).next()?.rsplit('@').next();
    let host = target(command).map(|(host, _)| host).or_else(without_path)?;
    let is_local = host.starts_with("localhost") || host.starts_with("127.");
    Some(own.filter(|_| is_local).unwrap_or(host))
}

/// Host with port, and path, of a request to the REST API. A query changes what a status means.
fn target(command: &str) -> Option<(&str, &str)> {
    let words = command.split_once("curl ")?.1.split('|').next()?.split_whitespace();
    words.map(|word| word.trim_matches(['"', '\''])).find_map(|word| {
        let (server, path) = word.rsplit_once('/')?;
        let host = server.rsplit(['@', '/']).next().filter(|host| host.contains(':'))?;
        (OF_LEADER.contains(&path) || OTHERS.contains(&path)).then_some((host, path))
    })
}

fn silence(output: &[&str]) -> Option<Observation> {
    let reason = output.iter().find_map(|line| match line.strip_prefix("curl: (")?.split_once(')')?.0 {
        "7" => Some("curl could not connect"),
        "28" => Some("curl timed out"),
        _ => None,
    });
    Some(Observation::of(Observed::Silence, [("reason", Some(reason?))]))
}

/// The status as `-i`, `-I` and `-v` print it, or `-w '%{http_code}'`.
fn health(path: &str, output: &[&str]) -> Option<Observation> {
    (OF_LEADER.contains(&path) || matches!(path, "health" | "replica")).then_some(())?;
    let mut statuses = output.iter().filter_map(|line| match line.trim_start_matches("< ").strip_prefix("HTTP/") {
        Some(line) => line.split(' ').nth(1),
        None => Some(line),
    });
    let status = statuses.find(|status| matches!(*status, "200" | "503"))?;
    Some(Observation::of(Observed::Health, [("path", Some(path)), ("status", Some(status))]))
}

/// The scalars that `jq .tags` or `jq -r .state` printed. Of texts only states and releases are kept: any other may be a secret.
fn fragments(command: &str, path: &str, output: &[&str]) -> Option<Vec<Observation>> {
    matches!(path, "patroni" | "config").then_some(())?;
    let words: Vec<&str> =
        command.split_once("jq ")?.1.split_whitespace().filter(|word| !word.starts_with('-')).collect();
    let [filter] = words[..] else { return None };
    let is_route = |route: &&str| {
        !route.is_empty() && route.bytes().all(|byte| byte.is_ascii_lowercase() || b"._".contains(&byte))
    };
    let route = filter.trim_matches(['"', '\'']).strip_prefix('.').filter(is_route)?;
    let text = output.join("\n");
    let scalars = match serde_json::Deserializer::from_str(&text).into_iter().next()? {
        Ok(Value::Object(fields)) => {
            fields.into_iter().map(|(name, value)| (format!("{route}.{name}"), value)).collect()
        }
        Ok(value) => vec![(route.to_owned(), value)],
        Err(_) => vec![(route.to_owned(), Value::from(*output.first()?))],
    };
    let fragment = |(field, value): (String, Value)| {
        let is_word = ["state", "version", "mode"].iter().any(|end| field.ends_with(end));
        let value = match value {
            Value::String(text) if is_word => text,
            Value::Bool(_) | Value::Number(_) => value.to_string(),
            _ => return None,
        };
        Some(Observation::of(
            Observed::Fragment,
            [("path", Some(path)), ("field", Some(&field)), ("value", Some(&value))],
        ))
    };
    Some(scalars.into_iter().filter_map(fragment).collect())
}
