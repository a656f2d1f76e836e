//! Python's view of minijinja's values, and the bounds on their size.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use minijinja::value::{Enumerator, Object, Tuple, ValueKind};
use minijinja::{Environment, Error, ErrorKind, UndefinedBehavior, Value};

use patrolint_model::syntax::{python, tree};

use crate::ansible::jinja::unknown::{UNKNOWN, is_unknown, is_wholly_unknown};

/// The longest text that a filter or method makes.
pub(super) const MAX_BYTES: usize = 1 << 20;

/// The most items that a filter or method reads or makes.
pub(super) const MAX_ITEMS: usize = 20_000;

/// The deepest nesting that is followed.
pub(super) const MAX_DEPTH: usize = 48;

/// A mapping that keeps the order of insertion. Of equal keys, the first place and the last value count.
pub(crate) fn dict(pairs: impl IntoIterator<Item = (Value, Value)>) -> Value {
    Value::from_object(pairs.into_iter().collect::<Dict>())
}

/// Python's `str(value)`. What is undefined or too large prints as [`UNKNOWN`].
pub(crate) fn python_str(value: &Value) -> String {
    text(value).unwrap_or_else(|_| UNKNOWN.to_string())
}

/// The entries of a Python dictionary.
#[derive(Clone, Debug, Default)]
pub(super) struct Dict {
    entries: Vec<(Value, Value)>,
    places: BTreeMap<Value, usize>,
}

impl Dict {
    pub(super) fn entries(&self) -> &[(Value, Value)] {
        &self.entries
    }

    pub(super) fn get(&self, key: &Value) -> Option<Value> {
        self.places.get(key).map(|&place| self.entries[place].1.clone())
    }

    pub(super) fn insert(&mut self, key: Value, value: Value) {
        if let Some(&place) = self.places.get(&key) {
            self.entries[place].1 = value;
        } else {
            self.places.insert(key.clone(), self.entries.len());
            self.entries.push((key, value));
        }
    }

    pub(super) fn remove(&mut self, key: &Value) -> Option<Value> {
        let removed = self.places.remove(key)?;
        self.places.values_mut().filter(|place| **place > removed).for_each(|place| *place -= 1);
        Some(self.entries.remove(removed).1)
    }
}

impl FromIterator<(Value, Value)> for Dict {
    fn from_iter<T: IntoIterator<Item = (Value, Value)>>(pairs: T) -> Self {
        let mut dict = Self::default();
        pairs.into_iter().for_each(|(key, value)| dict.insert(key, value));
        dict
    }
}

impl Object for Dict {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        self.get(key)
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.entries.iter().map(|(key, _)| key.clone()).collect())
    }

    fn enumerator_len(self: &Arc<Self>) -> Option<usize> {
        Some(self.entries.len())
    }
}

/// An error where Python raises one, or where the result cannot be computed here. It never quotes a value.
pub(super) fn invalid(reason: &'static str) -> Error {
    Error::new(ErrorKind::InvalidOperation, reason)
}

pub(super) fn too_large() -> Error {
    invalid("the value is too large")
}

/// Refuses to make a text of this size.
pub(super) fn check_bytes(bytes: usize) -> Result<(), Error> {
    if bytes > MAX_BYTES { Err(too_large()) } else { Ok(()) }
}

/// Refuses an undefined value. The result of `a if false` passes, because Jinja prints it as nothing.
pub(super) fn check_defined(value: &Value) -> Result<(), Error> {
    // Only a strict environment tells the two kinds apart.
    static STRICT: LazyLock<Environment<'static>> = LazyLock::new(|| {
        let mut environment = Environment::empty();
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        environment
    });
    if value.is_undefined() {
        STRICT.empty_state().format(value.clone())?;
    }
    Ok(())
}

pub(super) fn is_list(value: &Value) -> bool {
    matches!(value.kind(), ValueKind::Seq | ValueKind::Iterable)
}

pub(super) fn is_mapping(value: &Value) -> bool {
    value.kind() == ValueKind::Map
}

pub(super) fn tuple(items: impl IntoIterator<Item = Value>) -> Value {
    Value::from(Tuple::from(items.into_iter().collect::<Vec<_>>()))
}

/// Python's `list(value)`.
pub(super) fn items(value: &Value) -> Result<Vec<Value>, Error> {
    check_defined(value)?;
    if value.is_none() || is_unknown(value) {
        return Err(invalid("the value is not iterable"));
    }
    let items: Vec<_> = value.try_iter()?.take(MAX_ITEMS + 1).collect();
    if items.len() > MAX_ITEMS { Err(too_large()) } else { Ok(items) }
}

/// Python's `value.items()`.
pub(super) fn pairs(value: &Value) -> Result<Vec<(Value, Value)>, Error> {
    if !is_mapping(value) {
        return Err(invalid("the value is not a dictionary"));
    }
    let keys = items(value)?;
    // The variables of another host can be read one by one, but not listed.
    if keys.is_empty() && value.is_true() {
        return Err(invalid("the keys of the dictionary are unknown"));
    }
    keys.into_iter().map(|key| value.get_item(&key).map(|item| (key, item))).collect()
}

/// Whether the value or anything in it is `wanted`. A value that is too large to search counts as a match.
pub(super) fn contains_any(value: &Value, wanted: &dyn Fn(&Value) -> bool) -> bool {
    search(value, &|value, _| wanted(value))
}

/// [`contains_any`] for a condition that also gets the depth of each value.
pub(super) fn search(value: &Value, wanted: &dyn Fn(&Value, usize) -> bool) -> bool {
    let mut waiting = vec![(value.clone(), 0)];
    let mut seen = 0;
    while let Some((value, depth)) = waiting.pop() {
        if wanted(&value, depth) {
            return true;
        }
        let inner = if is_mapping(&value) {
            let entry = |key: Value| [value.get_item(&key).unwrap_or_default(), key];
            items(&value).map(|keys| keys.into_iter().flat_map(entry).collect())
        } else if is_list(&value) {
            items(&value)
        } else {
            continue;
        };
        let Ok(inner) = inner else { return true };
        seen += inner.len();
        if seen > MAX_ITEMS || depth > MAX_DEPTH {
            return true;
        }
        waiting.extend(inner.into_iter().map(|item| (item, depth + 1)));
    }
    false
}

/// The value of an integer or a boolean.
pub(super) fn as_integer(value: &Value) -> Option<i128> {
    match value.kind() {
        ValueKind::Bool => Some(value.is_true().into()),
        _ if value.is_integer() => i128::try_from(value.clone()).ok(),
        _ => None,
    }
}

/// The value of any number.
pub(super) fn as_float(value: &Value) -> Option<f64> {
    match as_integer(value) {
        Some(integer) => Some(integer as f64),
        None if value.is_number() => f64::try_from(value.clone()).ok(),
        None => None,
    }
}

/// Python's order, which exists only between numbers, between strings and between lists.
pub(super) fn compare(one: &Value, other: &Value) -> Result<Ordering, Error> {
    let order = if let (Some(one), Some(other)) = (as_integer(one), as_integer(other)) {
        Some(one.cmp(&other))
    } else if let (Some(one), Some(other)) = (as_float(one), as_float(other)) {
        one.partial_cmp(&other)
    } else if (is_list(one) && is_list(other)) || (one.as_str().is_some() && other.as_str().is_some()) {
        Some(one.cmp(other))
    } else {
        None
    };
    order.ok_or_else(|| invalid("the values cannot be compared"))
}

/// Python's `sorted`, on pairs of a sort key and an item.
pub(super) fn sorted<T>(mut keyed: Vec<(Value, T)>, is_reversed: bool) -> Result<Vec<T>, Error> {
    for neighbours in keyed.windows(2) {
        compare(&neighbours[0].0, &neighbours[1].0)?;
    }
    keyed.sort_by(|(one, _), (other, _)| if is_reversed { other.cmp(one) } else { one.cmp(other) });
    Ok(keyed.into_iter().map(|(_, item)| item).collect())
}

/// Python's `str(value)`.
pub(super) fn text(value: &Value) -> Result<String, Error> {
    match value.as_str() {
        Some(text) => Ok(text.to_owned()),
        None => repr(value),
    }
}

/// Python's `repr(value)`.
pub(super) fn repr(value: &Value) -> Result<String, Error> {
    let mut out = String::new();
    write_repr(value, 0, &mut out)?;
    Ok(out)
}

pub(super) fn float_repr(number: f64) -> String {
    python::str(&tree::Value::Float(number))
}

fn write_repr(value: &Value, depth: usize, out: &mut String) -> Result<(), Error> {
    check_defined(value)?;
    check_bytes(out.len())?;
    if depth > MAX_DEPTH {
        return Err(too_large());
    }
    if let Some(text) = value.as_str() {
        let escaped = format!("\\u{:04x}", u32::from(UNKNOWN));
        out.push_str(&python::quoted(text).replace(&escaped, &UNKNOWN.to_string()));
    } else if is_mapping(value) {
        out.push('{');
        for (index, (key, item)) in pairs(value)?.iter().enumerate() {
            out.push_str(if index > 0 { ", " } else { "" });
            write_repr(key, depth + 1, out)?;
            out.push_str(": ");
            write_repr(item, depth + 1, out)?;
        }
        out.push('}');
    } else if is_list(value) {
        // Since 2.19, Ansible prints a tuple as a list too.
        out.push('[');
        for (index, item) in items(value)?.iter().enumerate() {
            out.push_str(if index > 0 { ", " } else { "" });
            write_repr(item, depth + 1, out)?;
        }
        out.push(']');
    } else if let (Some(number), None) = (as_float(value), as_integer(value)) {
        out.push_str(&float_repr(number));
    } else if matches!(value.kind(), ValueKind::Plain | ValueKind::Invalid) && !is_wholly_unknown(value) {
        return Err(invalid("the value cannot be printed"));
    } else {
        out.push_str(&value.to_string());
    }
    Ok(())
}
