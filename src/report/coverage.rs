//! The coverage of an answer, for programs.

use serde_json::{Value, json};

use crate::evidence::coverage::Coverage;
use crate::input::source_map::one_line;

/// The field `coverage` of a JSON report.
pub fn coverage_json(coverage: &Coverage) -> Value {
    let gaps = coverage
        .gaps
        .iter()
        .map(|gap| json!({"input": one_line(&gap.input), "kind": gap.kind.name(), "reason": gap.reason}));
    let layers =
        coverage.layers.iter().map(|it| json!({"layer": it.layer.name(), "checked": it.checked, "known": it.known}));
    json!({
        "is_complete": coverage.is_complete(),
        "inputs_used": coverage.inputs_used,
        "inputs_ignored": coverage.inputs_ignored,
        "gaps": gaps.collect::<Value>(),
        "layers": layers.collect::<Value>(),
    })
}
