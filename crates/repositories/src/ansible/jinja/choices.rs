//! Filters that choose between values, and those whose result only a real run can know.

use minijinja::value::ValueKind;
use minijinja::{Error, Value};

use crate::ansible::jinja::call::Needs::{Nothing, Outline};
use crate::ansible::jinja::call::{Call, Definition};
use crate::ansible::jinja::unknown::{UNKNOWN, is_unknown, is_wholly_unknown, unknown};
use crate::ansible::jinja::values::{check_defined, contains_any, invalid};

pub(super) const FILTERS: &[Definition] = &[
    ("d default", Nothing, default),
    ("mandatory", Nothing, |call| {
        if call.input.is_undefined() {
            Err(invalid("a mandatory variable is undefined"))
        } else {
            Ok(call.input.clone())
        }
    }),
    ("ternary", Nothing, ternary),
    ("type_debug", Outline, |call| Ok(type_name(&call.input).into())),
    // These depend on chance, the clock, the control node or a key.
    ("random shuffle random_mac password_hash vault unvault strftime", Nothing, |_| Ok(unknown())),
    ("realpath relpath expanduser expandvars fileglob", Nothing, |_| Ok(unknown())),
];

/// Python's `bool(value)`, unless it depends on an unknown value.
pub(super) fn truth(value: &Value) -> Option<bool> {
    let may_be_empty = value.as_str().is_some_and(|text| !text.is_empty() && text.chars().all(|it| it == UNKNOWN));
    if may_be_empty || is_wholly_unknown(value) { None } else { Some(value.is_true()) }
}

fn default(call: &mut Call) -> Result<Value, Error> {
    let is_replaced = call.input.is_undefined() || (call.flag(1, "boolean") && truth(&call.input) == Some(false));
    Ok(if is_replaced { call.get(0, "default_value").unwrap_or("".into()) } else { call.input.clone() })
}

fn ternary(call: &mut Call) -> Result<Value, Error> {
    check_defined(&call.input)?;
    let (if_true, if_false) = (call.required(0, "true_val")?, call.required(1, "false_val")?);
    let if_none = call.optional(2, "none_val");
    Ok(match (truth(&call.input), if_none) {
        (_, Some(if_none)) if call.input.is_none() => if_none,
        (Some(true), _) => if_true,
        (Some(false), _) => if_false,
        (None, None) if !contains_any(&if_true, &is_unknown) && if_true == if_false => if_true,
        (None, _) => unknown(),
    })
}

fn type_name(value: &Value) -> &'static str {
    match value.kind() {
        ValueKind::None => "NoneType",
        ValueKind::Bool => "bool",
        ValueKind::Number if value.is_integer() => "int",
        ValueKind::Number => "float",
        ValueKind::String => "str",
        ValueKind::Map => "dict",
        _ if value.is_tuple() => "tuple",
        _ => "list",
    }
}
