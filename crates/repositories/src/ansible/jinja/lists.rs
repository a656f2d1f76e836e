//! Filters on lists.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use minijinja::value::Kwargs;
use minijinja::{Error, Value};

use crate::ansible::jinja::call::Needs::{Everything, Outline};
use crate::ansible::jinja::call::{BY_NAME, Call, Definition, is_undecided};
use crate::ansible::jinja::numbers::integer;
use crate::ansible::jinja::unknown::{is_unknown, is_wholly_unknown, unknown};
use crate::ansible::jinja::values::{
    MAX_DEPTH, MAX_ITEMS, as_float, as_integer, check_bytes, check_defined, compare, contains_any, invalid, is_list,
    items, sorted, text, too_large, tuple,
};

pub(super) const FILTERS: &[Definition] = &[
    ("batch", Outline, |call| {
        let size = call.limit(0, "linecount")?.filter(|&size| size > 0 && call.optional(1, "fill_with").is_none());
        let size = size.ok_or_else(|| invalid("the arguments are not supported"))?;
        Ok(call.input_items()?.chunks(size).map(|chunk| Value::from(chunk.to_vec())).collect())
    }),
    ("count length", Outline, |call| {
        call.input.len().map(Value::from).ok_or_else(|| invalid("the value has no length"))
    }),
    ("difference", Everything, |call| set_operation(call, |is_left, is_right| is_left && !is_right)),
    ("first", Outline, |call| Ok(call.input_items()?.first().cloned().unwrap_or_default())),
    ("flatten", Outline, |call| {
        let mut flat = Vec::new();
        let levels = call.limit(0, "levels")?.unwrap_or(MAX_DEPTH).min(MAX_DEPTH);
        flatten(call, &call.input, levels, &mut flat)?;
        Ok(flat.into())
    }),
    ("groupby", Outline, groupby),
    ("intersect", Everything, |call| set_operation(call, |is_left, is_right| is_left && is_right)),
    ("join", Outline, |call| {
        let items = call.input_items()?.iter().map(|item| attribute(item, call.optional(1, "attribute"))).collect();
        joined(&call.text_or(0, "d", "")?, items)
    }),
    ("last", Outline, |call| Ok(call.input_items()?.pop().unwrap_or_default())),
    ("list", Outline, |call| call.input_items().map(Value::from)),
    ("map", Outline, map),
    ("max", Outline, |call| extreme(call, Ordering::Greater)),
    ("min", Outline, |call| extreme(call, Ordering::Less)),
    ("product", Outline, product),
    ("reject", Outline, |call| select(call, 0, |passes| !passes)),
    ("rejectattr", Outline, |call| select(call, 1, |passes| !passes)),
    ("reverse", Outline, |call| match call.input.as_str() {
        Some(text) => Ok(text.chars().rev().collect::<String>().into()),
        None => Ok(call.input_items()?.into_iter().rev().collect()),
    }),
    ("select", Outline, |call| select(call, 0, |passes| passes)),
    ("selectattr", Outline, |call| select(call, 1, |passes| passes)),
    ("sort", Outline, |call| {
        let Some(keyed) = keyed(call, 1, 2)? else { return Ok(unknown()) };
        sorted(keyed, call.flag(0, "reverse")).map(Value::from)
    }),
    ("sum", Outline, sum),
    ("symmetric_difference", Everything, |call| set_operation(call, |is_left, is_right| is_left != is_right)),
    ("union", Outline, |call| set_operation(call, |_, _| true)),
    ("unique", Outline, unique),
    ("zip", Outline, |call| zip(call, |lengths| lengths.iter().min())),
    ("zip_longest", Outline, |call| zip(call, |lengths| lengths.iter().max())),
];

/// `separator.join(map(str, items))`.
pub(super) fn joined(separator: &str, items: Vec<Value>) -> Result<Value, Error> {
    let mut out = String::new();
    for (index, item) in items.iter().enumerate() {
        out.extend([if index > 0 { separator } else { "" }, &text(item)?]);
        check_bytes(out.len())?;
    }
    Ok(out.into())
}

/// The value at a path such as `address.0`, or the item itself if there is no path.
fn attribute(item: &Value, path: Option<Value>) -> Value {
    let Some(path) = path else { return item.clone() };
    let Some(path) = path.as_str() else { return item.get_item(&path).unwrap_or_default() };
    path.split('.').fold(item.clone(), |value, part| {
        value.get_item(&part.parse::<i64>().map_or_else(|_| part.into(), Value::from)).unwrap_or_default()
    })
}

/// What Jinja compares instead of a value.
pub(super) fn sort_key(value: Value, is_case_sensitive: bool) -> Value {
    match value.as_str() {
        Some(text) if !is_case_sensitive => text.to_lowercase().into(),
        _ => value,
    }
}

/// The items with their sort keys, or nothing if a key is unknown. The options are the arguments at the two places.
fn keyed(call: &Call, case_sensitive: usize, path: usize) -> Result<Option<Vec<(Value, Value)>>, Error> {
    let is_case_sensitive = call.flag(case_sensitive, "case_sensitive");
    let path = call.optional(path, "attribute");
    let paths: Vec<_> = path.as_ref().and_then(Value::as_str).into_iter().flat_map(|it| it.split(',')).collect();
    let mut keyed = Vec::new();
    for item in call.input_items()? {
        let key = |path| sort_key(attribute(&item, path), is_case_sensitive);
        let key =
            if paths.len() > 1 { paths.iter().map(|&it| key(Some(it.into()))).collect() } else { key(path.clone()) };
        check_defined(&key)?;
        call.charge(key.len().unwrap_or(0) / 16 + paths.len())?;
        if contains_any(&key, &is_unknown) {
            return Ok(None);
        }
        keyed.push((key, item));
    }
    Ok(Some(keyed))
}

fn extreme(call: &mut Call, better: Ordering) -> Result<Value, Error> {
    let Some(keyed) = keyed(call, 0, 1)? else { return Ok(unknown()) };
    let mut keyed = keyed.into_iter();
    let Some(mut best) = keyed.next() else { return Ok(Value::UNDEFINED) };
    for next in keyed {
        if compare(&next.0, &best.0)? == better {
            best = next;
        }
    }
    Ok(best.1)
}

/// An item with an unknown part stays, because the rest of it is still worth checking.
fn unique(call: &mut Call) -> Result<Value, Error> {
    let mut seen = BTreeSet::new();
    let mut kept = Vec::new();
    for item in call.input_items()? {
        let key = sort_key(attribute(&item, call.optional(1, "attribute")), call.flag(0, "case_sensitive"));
        check_defined(&key)?;
        call.charge(key.len().unwrap_or(0) / 16)?;
        if contains_any(&key, &is_unknown) || seen.insert(key) {
            kept.push(item);
        }
    }
    Ok(kept.into())
}

fn groupby(call: &mut Call) -> Result<Value, Error> {
    let Some(keyed) = keyed(call, 2, 0)? else { return Ok(unknown()) };
    let keyed = sorted(keyed.into_iter().map(|(key, item)| (key.clone(), (key, item))).collect(), false)?;
    let group = |members: &[(Value, Value)]| {
        let grouper = attribute(&members[0].1, call.optional(0, "attribute"));
        tuple([grouper, members.iter().map(|(_, item)| item.clone()).collect()])
    };
    Ok(keyed.chunk_by(|one, other| one.0 == other.0).map(group).collect())
}

/// Ansible returns these in the arbitrary order of a Python set. Here they keep the order of the input.
fn set_operation(call: &mut Call, is_kept: fn(bool, bool) -> bool) -> Result<Value, Error> {
    let (left, right) = (call.input_items()?, items(&call.required(0, "b")?)?);
    call.charge(right.len())?;
    let is_known = |item: &&Value| !contains_any(item, &is_unknown);
    let in_left: BTreeSet<_> = left.iter().filter(is_known).collect();
    let in_right: BTreeSet<_> = right.iter().filter(is_known).collect();
    let mut seen = BTreeSet::new();
    let kept = left.iter().chain(&right).filter(|item| {
        !is_known(item) || is_kept(in_left.contains(item), in_right.contains(item)) && seen.insert(*item)
    });
    Ok(kept.cloned().collect())
}

fn flatten(call: &Call, list: &Value, levels: usize, flat: &mut Vec<Value>) -> Result<(), Error> {
    let skips_nulls = call.flag_or(1, "skip_nulls", true);
    for item in items(list)? {
        call.charge(1)?;
        if is_list(&item) && levels > 0 {
            flatten(call, &item, levels - 1, flat)?;
        } else if !(skips_nulls && (item.is_none() || matches!(item.as_str(), Some("None" | "null")))) {
            flat.push(item);
        }
    }
    if flat.len() > MAX_ITEMS { Err(too_large()) } else { Ok(()) }
}

/// The item, and then the arguments from `first` on, for the filter or test that is applied to each item.
fn forwarded(call: &Call, item: Value, first: usize) -> Vec<Value> {
    let keywords = call.keywords.iter().map(|(key, value)| (key.to_string(), value.clone()));
    let keywords = (!call.keywords.is_empty()).then(|| Value::from(keywords.collect::<Kwargs>()));
    [item].into_iter().chain(call.positional.iter().skip(first).cloned()).chain(keywords).collect()
}

fn map(call: &mut Call) -> Result<Value, Error> {
    let mut results = Vec::new();
    for item in call.input_items()? {
        let result = if call.positional.is_empty() {
            let found = attribute(&item, Some(call.required(BY_NAME, "attribute")?));
            call.optional(BY_NAME, "default").filter(|_| found.is_undefined()).unwrap_or(found)
        } else {
            let (filter, arguments) = (call.text(0, "")?, forwarded(call, item, 1));
            call.state.apply_filter(&filter, &arguments)?
        };
        call.charge(result.as_str().map_or(0, str::len) / 16)?;
        results.push(result);
    }
    Ok(results.into())
}

/// `select` and its relatives. The name of the test is the argument at the place `test`, after the attribute if any.
fn select(call: &mut Call, test: usize, is_kept: fn(bool) -> bool) -> Result<Value, Error> {
    let path = if test > 0 { Some(call.required(0, "")?) } else { None };
    let name = call.positional.get(test).map(text).transpose()?;
    let mut kept = Vec::new();
    for item in call.input_items()? {
        let tested = attribute(&item, path.clone());
        if is_wholly_unknown(&tested) {
            return Ok(unknown());
        }
        let passes = match &name {
            Some(name) => {
                let arguments = forwarded(call, tested, test + 1);
                match call.state.perform_test(name, &arguments) {
                    Err(error) if is_undecided(&error) => return Ok(unknown()),
                    result => result?,
                }
            }
            None if is_unknown(&tested) => return Ok(unknown()),
            None => check_defined(&tested).map(|()| tested.is_true())?,
        };
        if is_kept(passes) {
            kept.push(item);
        }
    }
    Ok(kept.into())
}

fn sum(call: &mut Call) -> Result<Value, Error> {
    let mut total = call.get(1, "start").unwrap_or(Value::from(0));
    for item in call.input_items()? {
        let item = attribute(&item, call.optional(0, "attribute"));
        if is_unknown(&item) {
            return Ok(unknown());
        }
        total = if let (Some(total), Some(item)) = (as_integer(&total), as_integer(&item)) {
            integer(total.checked_add(item).ok_or_else(too_large)?)
        } else if let (Some(total), Some(item)) = (as_float(&total), as_float(&item)) {
            Value::from(total + item)
        } else if is_list(&total) && is_list(&item) {
            let both = [items(&total)?, items(&item)?].concat();
            call.charge(both.len())?;
            both.into()
        } else {
            return Err(invalid("the values cannot be added"));
        };
    }
    Ok(total)
}

/// The items of the input and of each argument.
fn all_lists(call: &Call) -> Result<Vec<Vec<Value>>, Error> {
    let list = |value| items(value).and_then(|items| call.charge(items.len()).map(|()| items));
    [&call.input].into_iter().chain(&call.positional).map(list).collect()
}

fn zip(call: &mut Call, length: fn(&[usize]) -> Option<&usize>) -> Result<Value, Error> {
    let lists = all_lists(call)?;
    let length = length(&lists.iter().map(Vec::len).collect::<Vec<_>>()).copied().unwrap_or(0);
    call.charge(length * lists.len())?;
    let filler = call.get(BY_NAME, "fillvalue").unwrap_or(Value::from(()));
    let row = |index| lists.iter().map(|list| list.get(index).unwrap_or(&filler)).cloned().collect::<Value>();
    Ok((0..length).map(row).collect())
}

fn product(call: &mut Call) -> Result<Value, Error> {
    let lists = all_lists(call)?;
    let repeat = call.limit(BY_NAME, "repeat")?.unwrap_or(1);
    let mut rows = vec![Vec::new()];
    for (column, list) in lists.iter().cycle().take(lists.len().saturating_mul(repeat)).enumerate() {
        if (rows.len() * list.len()).max(1) * (column + 1) > MAX_ITEMS {
            return Err(too_large());
        }
        let longer = |row: &Vec<Value>| list.iter().map(|item| [row, std::slice::from_ref(item)].concat()).collect();
        rows = rows.iter().flat_map::<Vec<_>, _>(longer).collect();
        call.charge(rows.len() * (column + 1))?;
    }
    Ok(rows.into_iter().map(Value::from).collect())
}
