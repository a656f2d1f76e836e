//! The tests of Jinja and Ansible, as in `value is version('16', '>=')`.

use std::cmp::Ordering;

use minijinja::value::ValueKind;
use minijinja::{Error, Value};

use crate::ansible::jinja::call::Needs::{Everything, Nothing, Outline};
use crate::ansible::jinja::call::{Call, Definition};
use crate::ansible::jinja::choices::truth;
use crate::ansible::jinja::unknown::{is_unknown, unknown};
use crate::ansible::jinja::values::{
    as_float, as_integer, check_defined, compare, contains_any, invalid, is_list, is_mapping, items,
};

pub(super) const TESTS: &[Definition] = &[
    ("!= ne", Everything, |call| Ok((call.input != call.required(0, "")?).into())),
    ("< lt lessthan", Everything, |call| is_ordered(call, Ordering::is_lt)),
    ("<= le", Everything, |call| is_ordered(call, Ordering::is_le)),
    ("== eq equalto", Everything, |call| Ok((call.input == call.required(0, "")?).into())),
    ("> gt greaterthan", Everything, |call| is_ordered(call, Ordering::is_gt)),
    (">= ge", Everything, |call| is_ordered(call, Ordering::is_ge)),
    ("abs is_abs", Everything, |call| Ok(call.input_str()?.starts_with('/').into())),
    ("all", Everything, |call| Ok(call.input_items()?.iter().all(Value::is_true).into())),
    ("any", Everything, |call| Ok(call.input_items()?.iter().any(Value::is_true).into())),
    ("boolean", Nothing, |call| has_type(call, |value| value.kind() == ValueKind::Bool)),
    ("contains", Outline, |call| contains(&call.input, &call.required(0, "value")?)),
    ("divisibleby", Everything, |call| has_remainder(call, call.integer_or(0, "num", 0)?, 0)),
    ("even", Everything, |call| has_remainder(call, 2, 0)),
    ("false", Nothing, |call| has_type(call, |value| value.kind() == ValueKind::Bool && !value.is_true())),
    ("falsy", Nothing, |call| Ok(truthy(call)?.map_or_else(unknown, |is_true| (!is_true).into()))),
    ("float", Nothing, |call| has_type(call, |value| value.is_number() && !value.is_integer())),
    ("in", Outline, |call| contains(&call.required(0, "seq")?, &call.input)),
    ("integer", Nothing, |call| has_type(call, Value::is_integer)),
    ("iterable sequence", Nothing, |call| has_type(call, |it| is_list(it) || is_mapping(it) || it.as_str().is_some())),
    ("lower", Everything, |call| Ok(is_lower(&call.input_text()?).into())),
    ("mapping", Nothing, |call| has_type(call, is_mapping)),
    ("none", Nothing, |call| has_type(call, Value::is_none)),
    ("number", Nothing, |call| has_type(call, |value| as_float(value).is_some())),
    ("odd", Everything, |call| has_remainder(call, 2, 1)),
    ("sameas", Everything, |call| {
        let other = call.required(0, "other")?;
        Ok((call.input.kind() == other.kind() && call.input == other).into())
    }),
    ("string", Nothing, |call| has_type(call, |value| value.as_str().is_some())),
    ("subset issubset", Everything, |call| is_subset(call, &call.input, &call.required(0, "b")?)),
    ("superset issuperset", Everything, |call| is_subset(call, &call.required(0, "b")?, &call.input)),
    ("true", Nothing, |call| has_type(call, |value| value.kind() == ValueKind::Bool && value.is_true())),
    ("truthy", Nothing, |call| Ok(truthy(call)?.map_or_else(unknown, Value::from))),
    ("upper", Everything, |call| Ok(is_upper(&call.input_text()?).into())),
    ("version version_compare", Everything, version),
];

pub(super) fn is_lower(text: &str) -> bool {
    text.chars().any(char::is_lowercase) && !text.chars().any(char::is_uppercase)
}

pub(super) fn is_upper(text: &str) -> bool {
    text.chars().any(char::is_uppercase) && !text.chars().any(char::is_lowercase)
}

/// A variable that is only a template may have any type, so text around the unknown part is needed to make it a string.
fn has_type(call: &Call, is_of_type: fn(&Value) -> bool) -> Result<Value, Error> {
    Ok(if truth(&call.input).is_none() { unknown() } else { is_of_type(&call.input).into() })
}

fn is_ordered(call: &Call, is_wanted: fn(Ordering) -> bool) -> Result<Value, Error> {
    Ok(is_wanted(compare(&call.input, &call.required(0, "")?)?).into())
}

fn has_remainder(call: &Call, divisor: i128, remainder: i128) -> Result<Value, Error> {
    let found = as_integer(&call.input).and_then(|number| number.checked_rem_euclid(divisor));
    Ok((found.ok_or_else(|| invalid("the value cannot be divided"))? == remainder).into())
}

fn contains(container: &Value, wanted: &Value) -> Result<Value, Error> {
    if let (Some(text), Some(part)) = (container.as_str(), wanted.as_str()) {
        return Ok(text.contains(part).into());
    }
    if contains_any(wanted, &is_unknown) {
        return Ok(unknown());
    }
    let items = items(container)?;
    let is_key = is_mapping(container) && !container.get_item(wanted)?.is_undefined();
    let is_found = is_key || items.contains(wanted);
    Ok(if !is_found && items.iter().any(|item| contains_any(item, &is_unknown)) { unknown() } else { is_found.into() })
}

fn is_subset(call: &Call, part: &Value, whole: &Value) -> Result<Value, Error> {
    let (part, whole) = (items(part)?, items(whole)?);
    call.charge(part.len() * whole.len())?;
    Ok(part.iter().all(|item| whole.contains(item)).into())
}

fn truthy(call: &Call) -> Result<Option<bool>, Error> {
    check_defined(&call.input)?;
    let Some(text) = call.input.as_str().filter(|_| call.flag(0, "convert_bool")) else {
        return Ok(truth(&call.input));
    };
    let is_false = ["", "n", "no", "off", "0", "false", "f"].contains(&text.trim().to_lowercase().as_str());
    Ok((!is_unknown(&call.input)).then_some(!is_false))
}

/// A part of a version, as Python's `LooseVersion` splits it.
#[derive(PartialEq, Eq)]
enum VersionPart {
    Number(u128),
    Word(String),
}

/// Source: ansible/plugins/test/core.py, `version_compare`.
fn version(call: &mut Call) -> Result<Value, Error> {
    let is_loose = !call.flag(2, "strict") && call.text_or(3, "version_type", "loose")? == "loose";
    let one = version_parts(&call.input_text()?, is_loose)?;
    let other = version_parts(&call.text(0, "version")?, is_loose)?;
    let order = match one.iter().zip(&other).find(|(one, other)| one != other) {
        Some((VersionPart::Number(one), VersionPart::Number(other))) => one.cmp(other),
        Some((VersionPart::Word(one), VersionPart::Word(other))) => one.cmp(other),
        Some(_) => return Err(invalid("the versions cannot be compared")),
        None => one.len().cmp(&other.len()),
    };
    Ok(Value::from(match call.text_or(1, "operator", "eq")?.as_str() {
        "==" | "=" | "eq" => order.is_eq(),
        "!=" | "<>" | "ne" => order.is_ne(),
        "<" | "lt" => order.is_lt(),
        "<=" | "le" => order.is_le(),
        ">" | "gt" => order.is_gt(),
        ">=" | "ge" => order.is_ge(),
        _ => return Err(invalid("the operator does not exist")),
    }))
}

/// The other types of version are supported as long as they consist of numbers. For them, 1.2 equals 1.2.0.
fn version_parts(version: &str, is_loose: bool) -> Result<Vec<VersionPart>, Error> {
    let class = |character: &char| (character.is_ascii_digit(), character.is_ascii_lowercase(), *character == '.');
    let characters: Vec<_> = version.chars().collect();
    let runs = characters.chunk_by(|one, other| class(one) == class(other)).filter(|run| run[0] != '.');
    let part = |run: String| run.parse().map_or(VersionPart::Word(run), VersionPart::Number);
    let mut parts: Vec<_> = runs.map(|run| part(run.iter().collect())).collect();
    if parts.is_empty() || (!is_loose && parts.iter().any(|part| matches!(part, VersionPart::Word(_)))) {
        return Err(invalid("the version is not supported"));
    }
    while !is_loose && parts.last() == Some(&VersionPart::Number(0)) {
        parts.pop();
    }
    Ok(parts)
}
