//! The configuration of vip-manager, as YAML or as a file of environment variables.
//!
//! Source: vip-manager, vipconfig/config.go, 0.6 to 5.0.

use std::net::IpAddr;

use serde_json::{Value, json};

use patrolint_model::probe::Probe;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::tree::Node;
use patrolint_model::syntax::{environment, python, tree, yaml};

use crate::forms::content::Content;
use crate::forms::names::at_margin;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "a configuration of vip-manager",
    shape: Shape::Foreign,
    example: ("vip-manager.yml", "ip: 10.0.0.9\ntrigger-key: /service/demo/leader\ntrigger-value: pg1\n"),
    read,
};

/// No configuration of vip-manager is larger.
const MAX_BYTES: usize = 1 << 16;

/// The names of each setting, the current one first.
const KEY: &[&str] = &["trigger-key", "key"];
const VALUE: &[&str] = &["trigger-value", "nodename", "host"];
const DCS_TYPE: &[&str] = &["dcs-type", "endpoint-type", "type"];
const ENDPOINTS: &[&str] = &["dcs-endpoints", "endpoints", "endpoint"];
const MANDATORY: [&[&str]; 3] = [&["ip"], &["netmask", "mask"], &["interface", "iface"]];

/// A setting under its name in YAML. The items of a list are joined by commas.
struct Setting {
    name: String,
    value: String,
    offset: usize,
}

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let facts = facts(text.text).filter(|_| text.is_finished_configuration())?;
    Some(Ok(Content::Probes(vec![Probe::of_tool("vip_manager", facts)])))
}

/// The facts of a text; `None` if it is anything but a configuration of vip-manager.
pub fn facts(text: &str) -> Option<Value> {
    if MAX_BYTES < text.len() {
        return None;
    }
    let settings = of_yaml(text).or_else(|| of_variables(text))?;
    let find = |names: &[&str]| {
        names.iter().find_map(|name| settings.iter().rfind(|it| it.name == *name && !it.value.is_empty()))
    };
    let value = |names: &[&str]| find(names).map(|setting| setting.value.as_str());
    let line = |names: &[&str]| Some(text.get(..find(names)?.offset)?.matches('\n').count() + 1);
    let dcs_type = value(DCS_TYPE).unwrap_or("etcd");
    let asks_patroni = dcs_type == "patroni";
    let key = value(KEY).or(asks_patroni.then_some("/leader"))?;
    let trigger_value = value(VALUE).or(asks_patroni.then_some("200"));
    // Variables and the marks of templates are filled in by another program.
    if ![Some(key), Some(dcs_type), trigger_value].into_iter().flatten().all(is_plain) {
        return None;
    }
    let endpoints = value(ENDPOINTS).unwrap_or_default().split(',').filter_map(without_credentials);
    let missing = MANDATORY.into_iter().filter(|names| find(names).is_none()).map(|names| names[0]);
    let is_in_force = |setting: &&Setting| find(&[&setting.name]).is_some_and(|last| last.offset == setting.offset);
    let invalid = settings.iter().filter(|setting| !is_valid(setting)).find(is_in_force);
    Some(json!({
        "doubt": invalid.map(|setting| json!({"file": null, "line": line(&[&setting.name]), "reason": "value"})),
        "is_partial": invalid.is_some(),
        "ip": value(&["ip"]).filter(|ip| is_plain(ip)),
        "key": key,
        "key_line": line(KEY),
        "value": trigger_value,
        "value_line": line(VALUE),
        "dcs_type": dcs_type,
        "endpoints": endpoints.collect::<Vec<_>>(),
        "missing": missing.collect::<Vec<_>>(),
        "interval_ms": value(&["interval"]).and_then(|time| time.parse::<u32>().ok()).unwrap_or(1000),
        "has_old_names": find(KEY).is_some_and(|setting| setting.name == "key"),
    }))
}

/// Whether vip-manager 1.0.2 can start with this value. It ignores a setting that it does not know.
fn is_valid(Setting { name, value, .. }: &Setting) -> bool {
    let has_valid_port = |url: &str| {
        let address = url.split_once("://").and_then(|(_, rest)| rest.rsplit(['@', ']']).next()?.split('/').next());
        address.and_then(|it| it.split_once(':')).is_none_or(|(_, port)| port.trim().parse::<u16>().is_ok())
    };
    match name.as_str() {
        _ if value.contains(['$', '{']) => true,
        "ip" => value.parse::<IpAddr>().is_ok(),
        "interval" | "mask" | "netmask" | "retry-after" | "retry-num" => value.parse::<i64>().is_ok(),
        name if ENDPOINTS.contains(&name) => value.split(',').all(has_valid_port),
        _ => true,
    }
}

fn of_yaml(text: &str) -> Option<Vec<Setting>> {
    let has = |wanted: &str| at_margin(text).any(|name| name == wanted);
    let is_likely = has("trigger-key") || has("ip") && (has("dcs-type") || has("key") && has("iface"));
    if !is_likely || has("scope") {
        return None;
    }
    let document = yaml::parse(NOWHERE, text).ok()?;
    let settings = document.as_mapping()?.effective().filter_map(|entry| {
        let name = entry.key.as_str()?.replace('_', "-");
        Some(Setting { name, value: text_of(&entry.value), offset: entry.key.span.start })
    });
    Some(settings.collect())
}

fn text_of(node: &Node) -> String {
    match &node.value {
        tree::Value::Sequence(items) => items.iter().filter_map(Node::as_str).collect::<Vec<_>>().join(","),
        value @ (tree::Value::String(_) | tree::Value::Int(_)) => python::str(value),
        _ => String::new(),
    }
}

fn of_variables(text: &str) -> Option<Vec<Setting>> {
    let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    // Variables of Patroni make it the environment of a member.
    if !lines.all(environment::is_assignment) || text.contains("PATRONI_") {
        return None;
    }
    let settings = environment::read(text).assignments.into_iter().filter_map(|assignment| {
        let name = assignment.name.strip_prefix("VIP_")?.to_ascii_lowercase().replace('_', "-");
        Some(Setting { name, value: assignment.value, offset: assignment.name_range.start })
    });
    let settings: Vec<Setting> = settings.collect();
    settings.iter().any(|setting| setting.name == "ip").then_some(settings)
}

/// The scheme, host and port of a URL.
fn without_credentials(url: &str) -> Option<String> {
    let (scheme, rest) = url.trim().split_once("://").unwrap_or(("http", url.trim()));
    let address = rest.rsplit('@').next()?.split(['/', '?']).next()?;
    let has_port = address.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    (matches!(scheme, "http" | "https") && has_port && is_plain(address)).then(|| format!("{scheme}://{address}"))
}

fn is_plain(text: &str) -> bool {
    text.len() <= 253 && text.chars().all(|letter| letter.is_alphanumeric() || "-_./:[] ".contains(letter))
}
