//! Python's methods of strings, lists and dictionaries that do not change them.

use minijinja::formatting::FormatStyle;
use minijinja::{Error, ErrorKind, State, Value};

use crate::ansible::jinja::call::Needs::{Everything, Nothing, Outline};
use crate::ansible::jinja::call::{Call, Definition};
use crate::ansible::jinja::lists::joined;
use crate::ansible::jinja::mappings::as_items;
use crate::ansible::jinja::predicates::{is_lower, is_upper};
use crate::ansible::jinja::strings::{Side, capitalized, formatted, replace, split, stripped};
use crate::ansible::jinja::unknown::{is_unknown, unknown};
use crate::ansible::jinja::values::{
    check_bytes, check_defined, dict, invalid, is_list, is_mapping, items, pairs, text, tuple,
};

const OF_STRINGS: &[Definition] = &[
    ("capitalize", Everything, |call| Ok(capitalized(call.input_str()?).into())),
    ("count", Everything, |call| Ok(call.input_str()?.matches(&only_argument(call)?).count().into())),
    ("endswith", Everything, |call| has_affix(call, |text, affix| text.ends_with(affix))),
    ("find", Everything, |call| Ok(find(call, Side::Left)?.map_or(Value::from(-1), Value::from))),
    ("format", Everything, |call| formatted(FormatStyle::StrFormat, call)),
    ("index", Everything, |call| found(find(call, Side::Left)?)),
    ("isalnum", Everything, |call| consists_of(call, char::is_alphanumeric)),
    ("isalpha", Everything, |call| consists_of(call, char::is_alphabetic)),
    ("isdigit isdecimal isnumeric", Everything, |call| consists_of(call, char::is_numeric)),
    ("islower", Everything, |call| Ok(is_lower(call.input_str()?).into())),
    ("isspace", Everything, |call| consists_of(call, char::is_whitespace)),
    ("isupper", Everything, |call| Ok(is_upper(call.input_str()?).into())),
    ("join", Outline, |call| joined(call.input_str()?, items(&call.required(0, "")?)?)),
    ("ljust", Everything, |call| Ok(format!("{}{}", call.input_str()?, padding(call, " ")?).into())),
    ("lower casefold", Everything, |call| Ok(call.input_str()?.to_lowercase().into())),
    ("lstrip", Everything, |call| strip(call, &[Side::Left])),
    ("partition", Everything, |call| partition(call, Side::Left)),
    ("removeprefix", Everything, |call| {
        Ok(call.input_str()?.strip_prefix(&only_argument(call)?).map_or(call.input.clone(), Value::from))
    }),
    ("removesuffix", Everything, |call| {
        Ok(call.input_str()?.strip_suffix(&only_argument(call)?).map_or(call.input.clone(), Value::from))
    }),
    ("replace", Everything, replace),
    ("rfind", Everything, |call| Ok(find(call, Side::Right)?.map_or(Value::from(-1), Value::from))),
    ("rjust", Everything, |call| Ok((padding(call, " ")? + call.input_str()?).into())),
    ("rpartition", Everything, |call| partition(call, Side::Right)),
    ("rsplit", Everything, |call| split(call, Side::Right)),
    ("rstrip", Everything, |call| strip(call, &[Side::Right])),
    ("split", Everything, |call| split(call, Side::Left)),
    ("splitlines", Everything, |call| {
        let input = call.input_str()?;
        let keeps_ends = call.flag(0, "keepends");
        Ok(if keeps_ends { input.split_inclusive('\n').collect() } else { input.lines().collect() })
    }),
    ("startswith", Everything, |call| has_affix(call, |text, affix| text.starts_with(affix))),
    ("strip", Everything, |call| strip(call, &[Side::Left, Side::Right])),
    ("title", Everything, |call| {
        Ok(call
            .input_str()?
            .split_inclusive(|it: char| !it.is_alphabetic())
            .map(capitalized)
            .collect::<String>()
            .into())
    }),
    ("upper", Everything, |call| Ok(call.input_str()?.to_uppercase().into())),
    ("zfill", Everything, |call| {
        let input = call.input_str()?;
        let (sign, digits) = input.split_at(input.starts_with(['+', '-']).into());
        Ok(format!("{sign}{}{digits}", padding(call, "0")?).into())
    }),
];

const OF_LISTS: &[Definition] = &[
    ("copy", Outline, |call| call.input_items().map(Value::from)),
    ("count", Everything, |call| {
        let wanted = call.required(0, "")?;
        Ok(call.input_items()?.iter().filter(|item| **item == wanted).count().into())
    }),
    ("index", Everything, |call| {
        let wanted = call.required(0, "")?;
        found(call.input_items()?.iter().position(|item| *item == wanted))
    }),
];

const OF_DICTIONARIES: &[Definition] = &[
    ("copy", Outline, |call| pairs(&call.input).map(dict)),
    ("get", Nothing, get),
    ("items", Outline, |call| as_items(&call.input)),
    ("keys", Outline, |call| call.input_items().map(Value::from)),
    ("values", Outline, |call| Ok(pairs(&call.input)?.into_iter().map(|(_, value)| value).collect())),
];

/// Calls a method that the value does not have itself.
pub(super) fn call(state: &mut State, value: &Value, name: &str, arguments: &[Value]) -> Result<Value, Error> {
    check_defined(value)?;
    let methods = match value {
        _ if value.as_str().is_some() => OF_STRINGS,
        _ if is_list(value) => OF_LISTS,
        _ if is_mapping(value) => OF_DICTIONARIES,
        _ => &[],
    };
    let method = methods.iter().find(|(names, ..)| names.split(' ').any(|it| it == name));
    let &(_, needs, function) = method.ok_or(ErrorKind::UnknownMethod)?;
    Call::of_method(state, value.clone(), arguments)?.run(needs, function)
}

fn get(call: &mut Call) -> Result<Value, Error> {
    let key = call.required(0, "")?;
    check_defined(&key)?;
    if is_unknown(&key) {
        return Ok(unknown());
    }
    let value = call.input.get_item(&key)?;
    Ok(if value.is_undefined() { call.get(1, "default").unwrap_or(Value::from(())) } else { value })
}

/// The argument of a method whose optional `start` and `end` are not supported.
fn only_argument(call: &Call) -> Result<String, Error> {
    if call.positional.len() == 1 { call.text(0, "") } else { Err(ErrorKind::TooManyArguments.into()) }
}

fn found(index: Option<usize>) -> Result<Value, Error> {
    index.map(Value::from).ok_or_else(|| invalid("the value was not found"))
}

fn find(call: &Call, side: Side) -> Result<Option<usize>, Error> {
    let (input, wanted) = (call.input_str()?, only_argument(call)?);
    let offset = if side == Side::Left { input.find(&wanted) } else { input.rfind(&wanted) };
    Ok(offset.map(|offset| input[..offset].chars().count()))
}

fn has_affix(call: &Call, has: fn(&str, &str) -> bool) -> Result<Value, Error> {
    let (input, argument) = (call.input_str()?, call.required(0, "")?);
    let affixes = if is_list(&argument) { items(&argument)? } else { vec![only_argument(call)?.into()] };
    Ok(affixes.iter().filter_map(Value::as_str).any(|affix| has(input, affix)).into())
}

fn consists_of(call: &Call, is_allowed: fn(char) -> bool) -> Result<Value, Error> {
    let input = call.input_str()?;
    Ok((!input.is_empty() && input.chars().all(is_allowed)).into())
}

fn padding(call: &Call, default: &str) -> Result<String, Error> {
    let missing = call.limit(0, "")?.unwrap_or(0).saturating_sub(call.input_str()?.chars().count());
    let filler = call.text_or(1, "", default)?;
    check_bytes(missing.saturating_mul(filler.len()))?;
    Ok(filler.repeat(missing))
}

fn strip(call: &Call, sides: &[Side]) -> Result<Value, Error> {
    let characters = call.optional(0, "").map(|it| text(&it)).transpose()?;
    let is_stripped = stripped(characters.as_deref());
    let rest = sides.iter().fold(call.input_str()?, |rest, side| match side {
        Side::Left => rest.trim_start_matches(is_stripped),
        Side::Right => rest.trim_end_matches(is_stripped),
    });
    Ok(rest.into())
}

fn partition(call: &Call, side: Side) -> Result<Value, Error> {
    let (input, separator) = (call.input_str()?, only_argument(call)?);
    let halves = if side == Side::Left { input.split_once(&separator) } else { input.rsplit_once(&separator) };
    let parts = match (halves, side) {
        (Some((before, after)), _) => [before, &separator, after],
        (None, Side::Left) => [input, "", ""],
        (None, Side::Right) => ["", "", input],
    };
    Ok(tuple(parts.map(Value::from)))
}
