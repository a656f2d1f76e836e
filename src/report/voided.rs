//! The findings that limit an answer, for people and for programs.

use serde_json::{Value, json};

use crate::input::source_map::one_line;
use crate::model::guarantee::VoidedGuarantee;
use crate::report::document::Document;
use crate::report::terminal::counted;
use crate::report::words::coverage as words;

/// How many findings a text spells out.
const LISTED: usize = 6;

/// Adds each finding with its help.
pub fn add_warnings<'a>(voided: impl IntoIterator<Item = &'a VoidedGuarantee>, out: &mut Document<'_>) {
    let voided = words::distinct(voided);
    if !voided.is_empty() {
        out.gap();
    }
    for warning in voided.iter().take(LISTED) {
        out.field("Warning", words::consequence(warning));
        if let Some(help) = &warning.help {
            out.field("", format!("Help: {}", one_line(help)));
        }
    }
    if let Some(more @ 1..) = voided.len().checked_sub(LISTED) {
        out.field("", format!("patrolint check lists {}.", counted(more, "more finding")));
    }
}

/// The field `voided` of a JSON report.
pub fn json<'a>(voided: impl IntoIterator<Item = &'a VoidedGuarantee>) -> Value {
    let entry = |it: &VoidedGuarantee| json!({"guarantee": it.guarantee.name(), "member": it.member, "code": it.code, "message": it.message, "help": it.help});
    voided.into_iter().map(entry).collect()
}
