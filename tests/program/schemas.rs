//! The files in `schemas` are generated from the types that write the JSON. `INSTA_UPDATE=always` writes them anew.
//!
//! The doc comment of a field is its description. `patrolint.schema.json` describes an input, and is written by hand.

use std::fs;
use std::path::Path;

use patrolint_answer::envelope::Envelope;
use patrolint_answer::overview;
use patrolint_incidents::{diagnosis, status};
use patrolint_lint::findings::suppression::baseline::Baseline;
use patrolint_lint::{check, configuration};
use patrolint_output::json::AnswerJson;
use patrolint_output::{catalogue, failure, fleet, prediction, quorum};
use patrolint_plans::{diff, plan};
use schemars::generate::SchemaSettings;
use schemars::transform::{RecursiveTransform, Transform};
use schemars::{JsonSchema, Schema};
use serde_json::{Map, Value, json};

const GROWTH: &str =
    "schema_version grows when a field changes its meaning or goes away; fields may be added at any time.";

#[test]
fn the_schemas_are_those_of_the_types() {
    let report = |subject: &str| format!("{subject} {GROWTH}");
    compare::<Envelope<check::json::CheckDocument>>(
        "check",
        "patrolint check --format json",
        &report("What patrolint found."),
    );
    compare::<Envelope<diagnosis::json::Document>>(
        "diagnose",
        "patrolint diagnose --format json",
        &report("What went wrong, and why."),
    );
    compare::<Envelope<diff::json::Document>>(
        "diff",
        "patrolint diff --format json",
        &report("What a configuration change does."),
    );
    compare::<Envelope<plan::json::Document>>("plan", "patrolint plan --format json", &report("A maintenance plan."));
    compare::<Envelope<prediction::json::Document>>(
        "predict",
        "patrolint predict --format json",
        &report("What Patroni would do."),
    );
    compare::<Envelope<prediction::releases::ReleasesDocument>>(
        "predict-releases",
        "patrolint predict --patroni-version all --format json",
        &report("The same question for every release."),
    );
    compare::<Envelope<quorum::json::Document>>(
        "quorum",
        "patrolint quorum --format json",
        &report("Who counts, and what losses the cluster survives."),
    );
    compare::<Envelope<configuration::json::Document>>(
        "show-config",
        "patrolint show config --format json",
        &report("The configuration that Patroni uses."),
    );
    compare::<AnswerJson<overview::json::Document>>(
        "show-cluster",
        "patrolint show cluster --format json",
        "Every cluster in the input as patrolint reads it: of each fact the statement that counts, and those that do not.",
    );
    compare::<status::machine::Document>(
        "status",
        "patrolint status --format json",
        &report("The state of one cluster."),
    );
    compare::<catalogue::Document>("rules", "patrolint rules --format json", &report("The list of rules."));
    compare::<failure::FailureDocument>(
        "failure",
        "patrolint COMMAND --format json, without an answer",
        "What any command prints in place of its report when it fails: exit code 2, or 3 when the input lacks what the answer needs.",
    );
    compare::<fleet::SummaryDocument>(
        "fleet",
        "The summary of patrolint check, predict or quorum with --fleet --format json",
        "What was found in how many clusters.",
    );
    compare::<fleet::line::Written>(
        "fleet-line",
        "A line of patrolint check, predict or quorum with --fleet --format jsonl",
        "The answer on one cluster.",
    );
    compare::<Baseline>(
        "baseline",
        "patrolint baseline",
        "Findings that are known and not reported again. Fields may be added; schema_version grows when one changes its meaning or goes away.",
    );
}

#[track_caller]
fn compare<T: JsonSchema>(name: &str, title: &str, description: &str) {
    let mut schema = SchemaSettings::draft2020_12().for_serialize().into_generator().into_root_schema_for::<T>();
    schema.insert("title".to_owned(), title.into());
    schema.insert("description".to_owned(), description.into());
    inline_rust_names(&mut schema);
    RecursiveTransform(simplify).transform(&mut schema);
    let generated = serde_json::to_string_pretty(&schema).expect("a schema is JSON") + "\n";
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("schemas/{name}.schema.json"));
    if std::env::var_os("INSTA_UPDATE").is_some_and(|update| update == "always") {
        fs::write(&path, &generated).expect("the schema can be written");
    }
    let committed = fs::read_to_string(&path).expect("the schema can be read");
    assert!(committed == generated, "{name}.schema.json is out of date; run this test with INSTA_UPDATE=always");
}

/// Users can refer to a definition, so only the types that `schemars(rename)` gives a name in lower case get one.
fn inline_rust_names(root: &mut Schema) {
    let Some(Value::Object(definitions)) = root.remove("$defs") else { return };
    let (inlined, kept): (Map<_, _>, Map<_, _>) =
        definitions.into_iter().partition(|(name, _)| name.starts_with(char::is_uppercase));
    if !kept.is_empty() {
        root.insert("$defs".to_owned(), kept.into());
    }
    let mut inline = RecursiveTransform(|schema: &mut Schema| {
        let name = schema.get("$ref").and_then(Value::as_str).and_then(|target| target.strip_prefix("#/$defs/"));
        let Some(Value::Object(definition)) = name.and_then(|name| inlined.get(name)) else { return };
        schema.remove("$ref");
        match values_of_enum(definition) {
            Some(values) => add_missing(schema, &json!({"type": "string", "enum": values})),
            None => add_missing(schema, &definition.clone().into()),
        }
    });
    inline.transform(root);
}

/// An enum becomes the list of its values, because the doc comments of its variants are written for developers.
fn values_of_enum(definition: &Map<String, Value>) -> Option<Vec<Value>> {
    let variants = definition.get("oneOf")?.as_array()?;
    let values =
        |variant: &Value| variant["enum"].as_array().cloned().unwrap_or_else(|| vec![variant["const"].clone()]);
    Some(variants.iter().flat_map(values).collect())
}

fn add_missing(schema: &mut Schema, keywords: &Value) {
    for (keyword, value) in keywords.as_object().into_iter().flatten() {
        schema.ensure_object().entry(keyword).or_insert_with(|| value.clone());
    }
}

/// Takes out what only concerns Rust.
fn simplify(schema: &mut Schema) {
    // Strict validators refuse formats such as `uint64`.
    schema.remove("format");
    if let Some(Value::String(description)) = schema.get_mut("description") {
        *description = description.replace('\n', " ");
    }
    let required = schema.get("required").and_then(Value::as_array).cloned().unwrap_or_default();
    let fields = schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten();
    for (name, field) in fields {
        let field: &mut Schema = field.try_into().expect("a field has a schema");
        let is_optional = remove_null(field);
        // serde leaves out an `Option` that is not required, so such a field is never null.
        if is_optional && required.contains(&name.as_str().into()) {
            add_null(field);
        }
    }
}

/// Whether the schema has allowed null.
fn remove_null(schema: &mut Schema) -> bool {
    if let Some(Value::Array(alternatives)) = schema.remove("anyOf") {
        assert_eq!(alternatives[1..], [json!({"type": "null"})], "only an Option has alternatives");
        add_missing(schema, &alternatives[0]);
        return true;
    }
    let Some(Value::Array(types)) = schema.get("type") else { return false };
    assert_eq!(types[1..], ["null"], "only an Option has several types");
    schema.insert("type".to_owned(), types[0].clone());
    true
}

fn add_null(schema: &mut Schema) {
    if let Some(target) = schema.remove("$ref") {
        schema.insert("anyOf".to_owned(), json!([{"$ref": target}, {"type": "null"}]));
    }
    if let Some(name) = schema.get_mut("type") {
        *name = json!([name.take(), "null"]);
    }
    if let Some(Value::Array(values)) = schema.get_mut("enum")
        && !values.contains(&Value::Null)
    {
        values.push(Value::Null);
    }
}
