//! Lists and dictionaries that a template can change, as in `{% set _ = hosts.append(host) %}`.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use minijinja::value::{Enumerator, Object, ObjectRepr};
use minijinja::{Error, ErrorKind, State, Value};

use crate::ansible::jinja::call::Call;
use crate::ansible::jinja::unknown::{UNKNOWN, is_unknown, unknown};
use crate::ansible::jinja::values::{
    Dict, MAX_DEPTH, MAX_ITEMS, as_integer, contains_any, invalid, is_list, is_mapping, items, pairs, search, sorted,
    too_large,
};

/// A copy of a list or dictionary, and of those in it, that methods can change. Other values are returned as they are.
///
/// A value that is too large or too deep becomes unknown, because minijinja compares and drops values by recursion.
pub(crate) fn mutable(value: Value) -> Value {
    placed(value, 0).unwrap_or_else(|_| unknown())
}

/// Whether the value is or contains a namespace. Assigned to an attribute, it could make a namespace contain itself.
pub(crate) fn has_namespace(value: &Value) -> bool {
    contains_any(value, &|value| value.as_object().is_some_and(|object| object.type_name().ends_with("::Namespace")))
}

/// The mutable copy of a value that is put below `base` other lists and dictionaries.
fn placed(value: Value, base: usize) -> Result<Value, Error> {
    let value = copied(value, base, &mut { MAX_ITEMS });
    let is_too_deep = |value: &Value, depth: usize| {
        let of_list = value.downcast_object_ref::<MutableList>().map(|list| &list.depth);
        if let Some(known) = of_list.or(value.downcast_object_ref::<MutableDict>().map(|dict| &dict.depth)) {
            known.fetch_max(base + depth, Relaxed);
        }
        base + depth > MAX_DEPTH
    };
    if search(&value, &is_too_deep) { Err(too_large()) } else { Ok(value) }
}

fn copied(value: Value, depth: usize, items_left: &mut usize) -> Value {
    // Other mappings are namespaces, macros or lazy views such as `hostvars`.
    let is_dict = value.downcast_object_ref::<Dict>().is_some()
        || value.downcast_object_ref::<BTreeMap<Value, Value>>().is_some();
    let is_fixed_list = is_list(&value) && !value.is_tuple() && value.downcast_object_ref::<MutableList>().is_none();
    if !(is_dict || is_fixed_list) || depth > MAX_DEPTH {
        return value;
    }
    let Some(keys) = items(&value).ok().filter(|keys| keys.len() <= *items_left) else { return value };
    *items_left -= keys.len();
    let mut copy = |item| copied(item, depth + 1, items_left);
    if is_dict {
        let entries = pairs(&value).unwrap_or_default().into_iter().map(|(key, item)| (key, copy(item)));
        Value::from_object(MutableDict { content: Mutex::new(entries.collect()), depth: depth.into() })
    } else {
        Value::from_object(MutableList {
            content: Mutex::new(keys.into_iter().map(copy).collect()),
            depth: depth.into(),
        })
    }
}

#[derive(Debug)]
struct Mutable<T> {
    content: Mutex<T>,
    /// The most lists and dictionaries that it has been inside of.
    depth: AtomicUsize,
}

type MutableList = Mutable<Vec<Value>>;
type MutableDict = Mutable<Dict>;

pub(crate) fn locked<T>(content: &Mutex<T>) -> MutexGuard<'_, T> {
    content.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Makes `item` fit to be put into `container`, which must not come to contain itself.
fn adopted<T: 'static>(container: &Arc<Mutable<T>>, item: Value) -> Result<Value, Error> {
    let is_container =
        |value: &Value| value.downcast_object_ref::<Mutable<T>>().is_some_and(|it| std::ptr::eq(it, &**container));
    if contains_any(&item, &is_container) || has_namespace(&item) {
        return Err(invalid("the value is too large or would contain itself"));
    }
    placed(item, container.depth.load(Relaxed) + 1)
}

impl Object for MutableList {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Seq
    }

    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        locked(&self.content).get(key.as_usize()?).cloned()
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Seq(locked(&self.content).len())
    }

    fn call_method(self: &Arc<Self>, state: &mut State<'_, '_>, name: &str, values: &[Value]) -> Result<Value, Error> {
        let call = Call::of_method(state, Value::UNDEFINED, values)?;
        match name {
            "append" => self.insert(usize::MAX, vec![call.required(0, "")?]),
            // An unknown item marks the place of the unknown items.
            "extend" if call.has_unknown_argument() => self.insert(usize::MAX, vec![unknown()]),
            "extend" => self.insert(usize::MAX, items(&call.required(0, "")?)?),
            "insert" => self.insert(self.place(&call.required(0, "")?)?, vec![call.required(1, "")?]),
            "pop" => self.remove(self.place(&call.get(0, "").unwrap_or_else(|| Value::from(-1)))?),
            "remove" => {
                let (wanted, all) = (call.required(0, "")?, locked(&self.content).clone());
                call.charge(all.len())?;
                self.remove(all.iter().position(|item| *item == wanted).unwrap_or(usize::MAX)).map(|_| Value::from(()))
            }
            "sort" | "reverse" | "clear" => {
                let all = locked(&self.content).clone();
                call.charge(all.len())?;
                let all = match name {
                    "sort" => sorted(all.into_iter().map(|it| (it.clone(), it)).collect(), call.flag(0, "reverse"))?,
                    "reverse" => all.into_iter().rev().collect(),
                    _ => Vec::new(),
                };
                *locked(&self.content) = all;
                Ok(Value::from(()))
            }
            _ => Err(ErrorKind::UnknownMethod.into()),
        }
    }
}

impl MutableList {
    /// The place that an index means; a negative one counts from the end.
    fn place(&self, index: &Value) -> Result<usize, Error> {
        let index = as_integer(index).ok_or_else(|| invalid("the index is not an integer"))?;
        let distance = usize::try_from(index.unsigned_abs()).unwrap_or(usize::MAX);
        Ok(if index < 0 { locked(&self.content).len().saturating_sub(distance) } else { distance })
    }

    fn insert(self: &Arc<Self>, place: usize, new: Vec<Value>) -> Result<Value, Error> {
        let new = new.into_iter().map(|item| adopted(self, item)).collect::<Result<Vec<_>, _>>()?;
        let mut all = locked(&self.content);
        if all.len() + new.len() > MAX_ITEMS {
            return Err(too_large());
        }
        let place = place.min(all.len());
        all.splice(place..place, new);
        Ok(Value::from(()))
    }

    fn remove(&self, place: usize) -> Result<Value, Error> {
        let mut all = locked(&self.content);
        if place < all.len() { Ok(all.remove(place)) } else { Err(invalid("the item is not in the list")) }
    }
}

impl Object for MutableDict {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        // Comparing a list or dictionary with the keys could take this lock again.
        if is_mapping(key) || is_list(key) { None } else { locked(&self.content).get(key) }
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(locked(&self.content).entries().iter().map(|(key, _)| key.clone()).collect())
    }

    fn enumerator_len(self: &Arc<Self>) -> Option<usize> {
        Some(locked(&self.content).entries().len())
    }

    fn call_method(self: &Arc<Self>, state: &mut State<'_, '_>, name: &str, values: &[Value]) -> Result<Value, Error> {
        let call = Call::of_method(state, Value::UNDEFINED, values)?;
        match name {
            // An unknown entry marks the place of the unknown entries.
            "update" if call.positional.iter().any(is_unknown) => self.insert(UNKNOWN.into(), unknown())?,
            "update" => call.entries()?.into_iter().try_for_each(|(key, item)| self.insert(key, item))?,
            "__setitem__" => self.insert(call.required(0, "")?, call.required(1, "")?)?,
            "setdefault" => {
                let key = call.required(0, "")?;
                if self.get_value(&key).is_none() {
                    self.insert(key.clone(), call.get(1, "").unwrap_or_else(|| Value::from(())))?;
                }
                return Ok(self.get_value(&key).unwrap_or_default());
            }
            "pop" => {
                let key = scalar_key(call.required(0, "")?)?;
                if is_unknown(&key) {
                    return Err(invalid("the key is unknown"));
                }
                let removed = locked(&self.content).remove(&key);
                return removed.or_else(|| call.get(1, "")).ok_or_else(|| invalid("the key is not in the dictionary"));
            }
            "clear" => *locked(&self.content) = Dict::default(),
            _ => return Err(ErrorKind::UnknownMethod.into()),
        }
        Ok(Value::from(()))
    }
}

impl MutableDict {
    fn insert(self: &Arc<Self>, key: Value, item: Value) -> Result<(), Error> {
        let (key, item) = (scalar_key(key)?, adopted(self, item)?);
        let mut all = locked(&self.content);
        if all.entries().len() >= MAX_ITEMS {
            return Err(too_large());
        }
        all.insert(key, item);
        Ok(())
    }
}

fn scalar_key(key: Value) -> Result<Value, Error> {
    if is_mapping(&key) || is_list(&key) { Err(invalid("the key is not a scalar")) } else { Ok(key) }
}
