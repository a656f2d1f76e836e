//! The effective configuration for programs; `schemas/show-config.schema.json` describes it.

use serde::Serialize;
use serde_json::{Map, Value as Json, json};

use patrolint_model::config::effective::unknown::is_unknown;
use patrolint_model::config::effective::{DynamicUse, Effective, Layer, Origin, Setting, Unused, UnusedByPath};
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Value;

use crate::configuration::{Report, Shown, key, origin_below};

/// Version of the form; it grows when a field changes its meaning or goes.
const SCHEMA_VERSION: u32 = 1;

/// The configuration of nodes, or the part of it that one key names.
pub fn document<'a>(report: &'a Report<'_>) -> Document<'a> {
    let nodes = report.nodes.iter().map(|shown| node(shown, report.key, report.sources)).collect();
    Document { schema_version: SCHEMA_VERSION, nodes }
}

/// The configuration that Patroni uses.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct Document<'a> {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    nodes: Vec<NodeDocument<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "node"))]
struct NodeDocument<'a> {
    name: Option<&'a str>,
    patroni_version: String,
    /// Whether no input contains the release.
    patroni_version_assumed: bool,
    /// The configuration files in the order in which Patroni reads them.
    files: Vec<&'a str>,
    /// The file of environment variables.
    environment: Option<&'a str>,
    /// Which dynamic configuration counts: that in the DCS, bootstrap.dcs or the defaults; null if Patroni does not start, or if the
    /// configuration cannot be evaluated.
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["config", "bootstrap.dcs", "defaults", null])))]
    dynamic: Option<&'static str>,
    /// The exception for which Patroni rejects the dynamic configuration.
    dynamic_rejected: Option<String>,
    /// The exception with which Patroni does not start.
    refused: Option<String>,
    /// Whether settings may be missing, because the deployment adds some, or because unknown values prevent the evaluation.
    is_partial: bool,
    /// Every setting that is no section, or an empty one.
    settings: Vec<SettingDocument>,
    /// Values that are written somewhere and not used, in the order in which they were overridden.
    unused: Vec<UnusedDocument>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "setting"))]
struct SettingDocument {
    key: String,
    path: Vec<String>,
    /// Any JSON; a secret is ***.
    value: Json,
    /// Whether only the deployment decides it. The value is then what is written, such as {{ address }}:8008.
    is_unknown: bool,
    origin: OriginDocument,
    /// The values that it overrode, the innermost first.
    overrode: Vec<UnusedDocument>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "origin"))]
struct OriginDocument {
    /// patroni: Patroni computes it.
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["file", "environment", "dynamic", "bootstrap", "default", "patroni"])))]
    kind: &'static str,
    /// In words.
    text: String,
    /// The file or the key in the DCS.
    source: Option<String>,
    line: Option<usize>,
    column: Option<usize>,
    /// The environment variable.
    variable: Option<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "unused"))]
struct UnusedDocument {
    key: String,
    path: Vec<String>,
    /// Any JSON; a secret is ***.
    value: Json,
    /// Whether only the deployment decides it. The value is then what is written, such as {{ address }}:8008.
    is_unknown: bool,
    origin: OriginDocument,
    because: String,
}

fn node<'a>(shown: &'a Shown<'_>, asked: Option<&str>, sources: &'a SourceMap) -> NodeDocument<'a> {
    let effective = shown.effective.as_ref().ok();
    let (dynamic, rejected) = match effective.map(|effective| &effective.dynamic) {
        None => (None, None),
        Some(DynamicUse::Stored) => (Some("config"), None),
        Some(DynamicUse::Bootstrap) => (Some("bootstrap.dcs"), None),
        Some(DynamicUse::Unknown) => (Some("defaults"), None),
        Some(DynamicUse::Rejected(_)) if shown.has_unknown_dynamic => (Some("bootstrap.dcs"), None),
        Some(DynamicUse::Rejected(raised)) => (Some("defaults"), Some(raised.to_string())),
    };
    let route: Option<Vec<String>> = asked.map(|asked| {
        let found = effective.and_then(|effective| effective.find(asked)).map(|(path, _)| path);
        found.unwrap_or_else(|| asked.split('.').map(str::to_owned).collect())
    });
    let is_asked = |path: &[String]| {
        route.as_ref().is_none_or(|route| {
            route.len() <= path.len()
                && route.iter().zip(path).all(|(one, two)| one.to_lowercase() == two.to_lowercase())
        })
    };
    let mut found = effective.map(|effective| effective.settings.leaves()).unwrap_or_default();
    found.retain(|(path, _)| is_asked(path));
    let unused = effective.map(|effective| effective.unused.as_slice()).unwrap_or_default();
    let unused_by_path = effective.map(Effective::unused_by_path).unwrap_or_default();
    let files = shown.node.files.iter().flatten();
    NodeDocument {
        name: shown.node.name.as_deref(),
        patroni_version: shown.node.version.to_string(),
        patroni_version_assumed: !shown.node.is_version_told,
        files: files.map(|file| sources.get(file.source).name.as_str()).collect(),
        environment: shown.node.environment.map(|environment| sources.get(environment.source()).name.as_str()),
        dynamic,
        dynamic_rejected: rejected,
        refused: shown.effective.as_ref().err().filter(|_| !shown.is_unevaluated).map(ToString::to_string),
        is_partial: shown.is_open || shown.is_unevaluated || shown.has_unknown_dynamic,
        settings: found
            .iter()
            .map(|(path, setting)| setting_document(path, setting, &unused_by_path, shown, sources))
            .collect(),
        unused: unused
            .iter()
            .filter(|unused| is_asked(&unused.path))
            .map(|unused| unused_document(unused, shown, sources))
            .collect(),
    }
}

fn setting_document(
    path: &[String],
    setting: &Setting,
    unused: &UnusedByPath<'_>,
    shown: &Shown<'_>,
    sources: &SourceMap,
) -> SettingDocument {
    SettingDocument {
        key: key(path),
        value: value(&setting.value()),
        is_unknown: shown.is_unknown(path),
        origin: origin_document(&setting.origin, sources),
        overrode: unused.at(path).iter().map(|unused| unused_document(unused, shown, sources)).collect(),
        path: path.to_vec(),
    }
}

fn unused_document(unused: &Unused, shown: &Shown<'_>, sources: &SourceMap) -> UnusedDocument {
    UnusedDocument {
        key: key(&unused.path),
        path: unused.path.clone(),
        value: value(&unused.setting.value()),
        is_unknown: is_unknown(&unused.setting, sources),
        origin: origin_document(&unused.setting.origin, sources),
        because: shown.why_unused(unused, sources, ""),
    }
}

fn origin_document(from: &Origin, sources: &SourceMap) -> OriginDocument {
    let text = origin_below(from, sources, "");
    let (kind, span, variable) = match from {
        Origin::Default => ("default", None, None),
        Origin::Computed(_) => ("patroni", None, None),
        Origin::Written { layer, span } => match layer {
            Layer::File => ("file", Some(span), None),
            Layer::Environment(variable) => ("environment", Some(span), Some(variable.clone())),
            Layer::ConfigurationVariable => ("environment", Some(span), Some("PATRONI_CONFIGURATION".to_owned())),
            Layer::Dynamic => ("dynamic", Some(span), None),
            Layer::Bootstrap => ("bootstrap", Some(span), None),
        },
    };
    let span = span.map(|span| span.editable(sources));
    let source = span.map(|span| sources.get(span.source));
    let position = span.zip(source).map(|(span, source)| source.position(span.start));
    OriginDocument {
        kind,
        text,
        source: source.map(|source| source.name.clone()),
        line: position.map(|position| position.line),
        column: position.map(|position| position.column),
        variable,
    }
}

/// A value in JSON; what JSON does not support is written as Python prints it, secrets as asterisks.
pub fn value(given: &Value) -> Json {
    match given {
        Value::Null => Json::Null,
        Value::Bool(truth) => json!(truth),
        Value::Int(number) => i64::try_from(*number).map_or_else(|_| json!(number.to_string()), |number| json!(number)),
        Value::Float(number) if number.is_finite() => json!(number),
        Value::String(text) => json!(text.as_str()),
        Value::Sequence(items) => items.iter().map(|item| value(&item.value)).collect(),
        Value::Mapping(mapping) => {
            let entries = mapping.effective();
            Json::Object(
                entries.map(|entry| (python::str(&entry.key.value), value(&entry.value.value))).collect::<Map<_, _>>(),
            )
        }
        Value::Secret(_) => json!("***"),
        Value::Float(_) | Value::Timestamp(_) | Value::Binary(_) => json!(python::str(given)),
    }
}
