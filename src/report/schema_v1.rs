//! Version 1 of the JSON of `check`, `diff` and `rules`, for programs that were written against it.
//!
//! Version 2 calls the lowest severity `note` instead of `info`, and lists the worst findings first. Fields that were added since
//! stay, because both versions allow new fields.

use serde_json::Value;

/// Rewrites a document of version 2 as version 1.
pub fn downgrade(document: &mut Value) {
    document["schema_version"] = 1.into();
    for list in ["/findings", "/findings/appear", "/findings/vanish", "/rules"] {
        items(document, list).iter_mut().for_each(rename_severity);
    }
    for suppressed in items(document, "/suppressed") {
        rename_severity(&mut suppressed["finding"]);
    }
    items(document, "/findings").sort_by_cached_key(place_and_code);
}

fn items<'a>(document: &'a mut Value, pointer: &str) -> &'a mut [Value] {
    document.pointer_mut(pointer).and_then(Value::as_array_mut).map_or(&mut [], Vec::as_mut_slice)
}

/// In the list of rules a severity can be `warning or note`.
fn rename_severity(item: &mut Value) {
    if let Some(Value::String(severity)) = item.get_mut("severity") {
        *severity = severity.replace("note", "info");
    }
}

/// The order of version 1. Findings without a place come first.
fn place_and_code(finding: &Value) -> impl Ord + use<> {
    let label = &finding["labels"][0];
    let text = |value: &Value| value.as_str().map(str::to_owned);
    let source = ["file", "dcs_key", "rest"].into_iter().find_map(|field| text(&label[field]));
    (source, label["line"].as_u64(), label["column"].as_u64(), text(&finding["code"]))
}
