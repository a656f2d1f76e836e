//! A few named values for expressions. Most of what conditions do is to look names up, which is faster in a short list than in a tree.

use std::sync::Arc;

use minijinja::Value;
use minijinja::value::{Enumerator, Object};

/// With more names than this a tree is faster.
const FEW: usize = 48;

/// A mapping from distinct names to values.
#[derive(Clone, Debug, Default)]
pub(super) struct Record {
    /// Each name with its [`mark`].
    fields: Vec<(usize, Value, Value)>,
    /// Where other names are looked up.
    outer: Option<Value>,
}

impl Record {
    /// Any mapping as a value.
    pub(super) fn value<K: Into<Value>>(pairs: impl IntoIterator<Item = (K, Value)>) -> Value {
        let mut record = Self::default();
        record.extend(pairs);
        match record.fields.len() <= FEW && record.fields.iter().all(|(_, name, _)| name.as_str().is_some()) {
            true => Value::from_object(record),
            false => Value::from_pairs(record.fields.into_iter().map(|(_, name, value)| (name, value))),
        }
    }

    /// The names of `outer` and some more.
    pub(super) fn within(outer: &Value, pairs: impl IntoIterator<Item = (&'static str, Value)>) -> Value {
        let mut record = Self { outer: Some(outer.clone()), ..Self::default() };
        record.extend(pairs);
        Value::from_object(record)
    }

    pub(super) fn get(&self, name: &str) -> Option<Value> {
        let sought = mark(name);
        let own = self.fields.iter().rev().find(|(mark, known, _)| *mark == sought && known.as_str() == Some(name));
        own.map(|(.., value)| value.clone()).or_else(|| self.outer.as_ref()?.as_object()?.get_value_by_str(name))
    }
}

impl<K: Into<Value>> Extend<(K, Value)> for Record {
    fn extend<T: IntoIterator<Item = (K, Value)>>(&mut self, pairs: T) {
        let pairs = pairs.into_iter().map(|(name, value)| (name.into(), value));
        self.fields.extend(pairs.map(|(name, value)| (name.as_str().map_or(0, mark), name, value)));
    }
}

impl Object for Record {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        self.get(key.as_str()?)
    }

    fn get_value_by_str(self: &Arc<Self>, key: &str) -> Option<Value> {
        self.get(key)
    }

    /// Sorted, as those of a tree are.
    fn enumerate(self: &Arc<Self>) -> Enumerator {
        let mut names: Vec<Value> = self.fields.iter().map(|(_, name, _)| name.clone()).collect();
        names.sort();
        Enumerator::Values(names)
    }

    fn enumerator_len(self: &Arc<Self>) -> Option<usize> {
        Some(self.fields.len())
    }
}

/// A number in which most names differ.
fn mark(name: &str) -> usize {
    name.len() << 8 | name.bytes().next().map_or(0, usize::from)
}
