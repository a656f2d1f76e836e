//! Filters that convert to numbers and booleans, and that calculate.

use minijinja::{Error, Value};

use patrolint_model::syntax::python;

use crate::ansible::jinja::call::Needs::{Everything, Outline};
use crate::ansible::jinja::call::{Call, Definition};
use crate::ansible::jinja::values::{MAX_ITEMS, as_float, as_integer, invalid, too_large};

pub(super) const FILTERS: &[Definition] = &[
    ("abs", Outline, |call| minijinja::filters::abs(call.input.clone())),
    ("bool", Outline, |call| Ok(to_bool(&call.input).into())),
    ("float", Outline, |call| {
        Ok(parsed_float(&call.input).map(Value::from).or(call.get(0, "default")).unwrap_or(Value::from(0.0)))
    }),
    ("human_readable", Everything, human_readable),
    ("human_to_bytes", Everything, human_to_bytes),
    ("int", Outline, int),
    ("log", Everything, log),
    ("pow", Everything, |call| finite(number(&call.input)?.powf(number(&call.required(0, "y")?)?))),
    ("root", Everything, |call| {
        let base = call.get(0, "base").map_or(Ok(2.0), |base| number(&base))?;
        finite(if base == 2.0 { number(&call.input)?.sqrt() } else { number(&call.input)?.powf(1.0 / base) })
    }),
    ("round", Everything, round),
];

/// The prefixes of sizes. Each is 1024 times the one before it.
const PREFIXES: &str = "BKMGTPEZY";

/// An integer in the smallest representation, which is the one that minijinja can use as an index.
pub(super) fn integer(number: i128) -> Value {
    i64::try_from(number).map_or_else(|_| Value::from(number), Value::from)
}

/// The function `range`.
pub(super) fn range(call: &mut Call) -> Result<Value, Error> {
    let bounds: Option<Vec<_>> = call.positional.iter().map(as_integer).collect();
    let (start, end, step) = match bounds.as_deref() {
        Some(&[end]) => (0, end, 1),
        Some(&[start, end]) => (start, end, 1),
        Some(&[start, end, step]) if step != 0 => (start, end, step),
        _ => return Err(invalid("the range is not valid")),
    };
    let numbers = std::iter::successors(Some(start), |number| number.checked_add(step));
    let numbers = numbers.take_while(|&number| if step > 0 { number < end } else { number > end });
    let numbers: Vec<_> = numbers.take(MAX_ITEMS + 1).map(integer).collect();
    call.charge(numbers.len())?;
    if numbers.len() > MAX_ITEMS { Err(too_large()) } else { Ok(numbers.into()) }
}

fn number(value: &Value) -> Result<f64, Error> {
    as_float(value).ok_or_else(|| invalid("the value is not a number"))
}

fn finite(number: f64) -> Result<Value, Error> {
    if number.is_finite() { Ok(number.into()) } else { Err(invalid("the result is not a number")) }
}

fn truncated(number: f64) -> Result<Value, Error> {
    if number.abs() < 1e38 { Ok(integer(number as i128)) } else { Err(too_large()) }
}

fn parsed_float(value: &Value) -> Option<f64> {
    value.as_str().map_or_else(|| as_float(value), python::float_text)
}

fn to_bool(value: &Value) -> bool {
    match value.as_str() {
        Some(text) => ["yes", "on", "true", "1"].iter().any(|word| text.eq_ignore_ascii_case(word)),
        None => as_float(value) == Some(1.0),
    }
}

fn int(call: &mut Call) -> Result<Value, Error> {
    let base = u32::try_from(call.integer_or(1, "base", 10)?).ok().filter(|base| [2, 8, 10, 16].contains(base));
    let base = base.ok_or_else(|| invalid("the base is not supported"))?;
    let exact = call.input.as_str().map_or_else(|| as_integer(&call.input), |text| python::int_text(text, base));
    match (exact, parsed_float(&call.input)) {
        (Some(number), _) => Ok(integer(number)),
        (None, Some(number)) if number.is_finite() => truncated(number),
        _ => Ok(call.get(0, "default").unwrap_or(Value::from(0))),
    }
}

fn log(call: &mut Call) -> Result<Value, Error> {
    let input = number(&call.input)?;
    let base = call.get(0, "base").map_or(Ok(std::f64::consts::E), |base| number(&base))?;
    finite(if base == 10.0 { input.log10() } else { input.ln() / base.ln() })
}

fn round(call: &mut Call) -> Result<Value, Error> {
    let input = number(&call.input)?;
    let precision = call.integer_or(0, "precision", 0)?.clamp(-30, 30) as i32;
    let scale = 10f64.powi(precision);
    match (call.text_or(1, "method", "common")?.as_str(), as_integer(&call.input)) {
        ("ceil", _) => finite((input * scale).ceil() / scale),
        ("floor", _) => finite((input * scale).floor() / scale),
        ("common", Some(whole)) if precision >= 0 => Ok(integer(whole)),
        ("common", whole) if precision < 0 => {
            let step = 10f64.powi(-precision);
            let rounded = (input / step).round_ties_even() * step;
            if whole.is_some() { truncated(rounded) } else { finite(rounded) }
        }
        // Python rounds the exact decimal expansion, as formatting does: 2.675 is a little less than it looks.
        ("common", _) => finite(format!("{input:.*}", precision as usize).parse().unwrap_or(f64::NAN)),
        _ => Err(invalid("the method must be common, ceil or floor")),
    }
}

/// Source: ansible/module_utils/common/text/formatters.py, `human_to_bytes`.
fn human_to_bytes(call: &mut Call) -> Result<Value, Error> {
    let text = call.input_text()?;
    let text = text.trim_end();
    let digits = text.find(|it: char| !it.is_ascii_digit() && it != '.').unwrap_or(text.len());
    let amount: f64 = text[..digits].parse().map_err(|_| invalid("the size has no number"))?;
    let unit = match text[digits..].trim_start() {
        "" => call.text_or(0, "default_unit", "B")?,
        unit => unit.to_owned(),
    };
    let mut letters = unit.chars();
    let power = letters.next().and_then(|prefix| PREFIXES.find(prefix.to_ascii_uppercase()));
    let (letter, word) = if call.flag(1, "isbits") { ("b", "bit") } else { ("B", "byte") };
    let name = |power: usize| ["", "kilo", "mega", "giga", "tera", "peta", "exa", "zetta", "yotta"][power];
    let is_valid = |&power: &usize| {
        let rest = letters.as_str();
        rest.is_empty() || (rest == letter && power > 0) || unit.to_lowercase() == format!("{}{word}", name(power))
    };
    let power = power.filter(is_valid).ok_or_else(|| invalid("the size has no valid unit"))?;
    truncated((amount * 1024f64.powi(power as i32)).round_ties_even())
}

/// Source: ansible/module_utils/common/text/formatters.py, `bytes_to_human`.
fn human_readable(call: &mut Call) -> Result<Value, Error> {
    let size = number(&call.input)?;
    let unit = call.text_or(1, "unit", "")?.to_uppercase();
    let fits = |&power: &usize| match unit.chars().next() {
        Some(prefix) => PREFIXES[power..].starts_with(prefix),
        None => size >= 1024f64.powi(power as i32),
    };
    let power = (0..PREFIXES.len()).rev().find(fits).unwrap_or(0);
    let base = if call.flag(0, "isbits") { "bits" } else { "Bytes" };
    let suffix = if power == 0 { base.to_owned() } else { format!("{}{}", &PREFIXES[power..=power], &base[..1]) };
    Ok(format!("{:.2} {suffix}", size / 1024f64.powi(power as i32)).into())
}
