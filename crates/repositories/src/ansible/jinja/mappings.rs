//! Filters on dictionaries.

use minijinja::{Error, Value};

use crate::ansible::jinja::call::Needs::{Nothing, Outline};
use crate::ansible::jinja::call::{BY_NAME, Call, Definition};
use crate::ansible::jinja::lists::sort_key;
use crate::ansible::jinja::unknown::{is_unknown, is_wholly_unknown, unknown};
use crate::ansible::jinja::values::{
    Dict, MAX_DEPTH, check_defined, contains_any, dict, invalid, is_list, is_mapping, items, pairs, sorted, too_large,
    tuple,
};

pub(super) const FILTERS: &[Definition] = &[
    ("combine", Outline, combine),
    ("dict", Outline, |call| {
        call.positional = vec![call.input.clone()];
        call.entries().map(dict)
    }),
    ("dict2items", Outline, |call| {
        let (key_name, value_name) = field_names(call);
        let item = |(key, value)| dict([(key_name.clone(), key), (value_name.clone(), value)]);
        Ok(pairs(&call.input)?.into_iter().map(item).collect())
    }),
    ("dict_kv", Outline, |call| Ok(dict([(call.required(0, "key")?, call.input.clone())]))),
    ("dictsort", Outline, dictsort),
    ("extract", Outline, extract),
    ("items", Nothing, |call| match &call.input {
        input if input.is_undefined() => Ok(Vec::<Value>::new().into()),
        input if is_unknown(input) => Ok(unknown()),
        input => as_items(input),
    }),
    ("items2dict", Outline, items2dict),
    ("subelements", Outline, subelements),
];

/// `mapping.items()`.
pub(super) fn as_items(mapping: &Value) -> Result<Value, Error> {
    Ok(pairs(mapping)?.into_iter().map(|(key, value)| tuple([key, value])).collect())
}

fn field_names(call: &Call) -> (Value, Value) {
    (call.get(0, "key_name").unwrap_or("key".into()), call.get(1, "value_name").unwrap_or("value".into()))
}

fn items2dict(call: &mut Call) -> Result<Value, Error> {
    let (key_name, value_name) = field_names(call);
    let mut entries = Vec::new();
    for item in call.input_items()? {
        let (key, value) = (item.get_item(&key_name)?, item.get_item(&value_name)?);
        check_defined(&key).and(check_defined(&value))?;
        if contains_any(&key, &is_unknown) {
            return Ok(unknown());
        }
        entries.push((key, value));
    }
    Ok(dict(entries))
}

fn dictsort(call: &mut Call) -> Result<Value, Error> {
    let is_by_value = call.text_or(1, "by", "key")? == "value";
    let mut keyed = Vec::new();
    for (key, value) in pairs(&call.input)? {
        let order = sort_key(if is_by_value { value.clone() } else { key.clone() }, call.flag(0, "case_sensitive"));
        if contains_any(&order, &is_unknown) {
            return Ok(unknown());
        }
        keyed.push((order, tuple([key, value])));
    }
    sorted(keyed, call.flag(2, "reverse")).map(Value::from)
}

fn extract(call: &mut Call) -> Result<Value, Error> {
    let mut keys = vec![call.input.clone()];
    match call.optional(1, "morekeys") {
        Some(more) if is_list(&more) => keys.extend(items(&more)?),
        more => keys.extend(more),
    }
    let step = |value: Value, key| if is_unknown(key) { unknown() } else { value.get_item(key).unwrap_or_default() };
    Ok(keys.iter().fold(call.required(0, "container")?, step))
}

fn subelements(call: &mut Call) -> Result<Value, Error> {
    let path = call.text(0, "subelements")?;
    let mut results = Vec::new();
    for item in call.input_items()? {
        let inner = path.split('.').fold(item.clone(), |value, key| value.get_attr(key).unwrap_or_default());
        if is_unknown(&inner) {
            return Ok(unknown());
        }
        if !(inner.is_undefined() && call.flag(1, "skip_missing")) {
            let inner = items(&inner)?;
            call.charge(inner.len())?;
            results.extend(inner.into_iter().map(|element| tuple([item.clone(), element])));
        }
    }
    Ok(results.into())
}

/// Source: ansible/plugins/filter/core.py, `combine`.
fn combine(call: &mut Call) -> Result<Value, Error> {
    let mut layers = Vec::new();
    for term in [&call.input].into_iter().chain(&call.positional) {
        layers.extend(if is_list(term) { items(term)? } else { vec![term.clone()] });
    }
    if layers.iter().any(is_unknown) {
        return Ok(unknown());
    }
    let mut layers = layers.into_iter().filter(|layer| !layer.is_none()).rev();
    let highest = layers.next().unwrap_or_else(|| dict([]));
    layers.try_fold(highest, |high, low| merged(call, &low, &high, 0))
}

/// Source: ansible/utils/vars.py, `merge_hash`.
fn merged(call: &Call, low: &Value, high: &Value, depth: usize) -> Result<Value, Error> {
    if depth > MAX_DEPTH {
        return Err(too_large());
    }
    let (is_recursive, list_merge) = (call.flag(BY_NAME, "recursive"), call.text_or(BY_NAME, "list_merge", "replace")?);
    let mut result: Dict = pairs(low)?.into_iter().collect();
    call.charge(result.entries().len())?;
    for (key, new) in pairs(high)? {
        call.charge(1)?;
        let is_merged = (is_recursive && is_mapping(&new)) || (list_merge != "replace" && is_list(&new));
        let value = match result.get(&key) {
            Some(old) if is_merged && is_wholly_unknown(&old) => unknown(),
            Some(old) if is_merged && is_mapping(&old) && is_mapping(&new) => merged(call, &old, &new, depth + 1)?,
            Some(old) if is_merged && is_list(&old) && is_list(&new) => merged_lists(call, &list_merge, &old, &new)?,
            _ => new,
        };
        result.insert(key, value);
    }
    Ok(Value::from_object(result))
}

fn merged_lists(call: &Call, list_merge: &str, old: &Value, new: &Value) -> Result<Value, Error> {
    let (mut old, new) = (items(old)?, items(new)?);
    call.charge(old.len() + new.len())?;
    if list_merge.ends_with("_rp") {
        call.charge(old.len() * new.len())?;
        old.retain(|item| contains_any(item, &is_unknown) || !new.contains(item));
    }
    match list_merge {
        "keep" => Ok(old.into()),
        "append" | "append_rp" => Ok([old, new].concat().into()),
        "prepend" | "prepend_rp" => Ok([new, old].concat().into()),
        _ => Err(invalid("the way to merge lists does not exist")),
    }
}
