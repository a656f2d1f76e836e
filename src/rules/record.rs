//! A few named values for expressions. Most of what conditions do is to look names up, which is faster in a short list than in a tree.

use std::sync::Arc;

use minijinja::Value;
use minijinja::value::{Enumerator, Object};
use smol_str::SmolStr;

/// With more names than this a tree is faster.
pub(super) const FEW: usize = 48;

const MARKS: usize = 64;

/// A name with its [`mark`].
#[derive(Clone, Debug)]
pub(super) struct Name(u8, SmolStr);

impl From<&str> for Name {
    fn from(name: &str) -> Self {
        Self(mark(name), name.into())
    }
}

/// A mapping from at most [`FEW`] distinct names to values.
#[derive(Clone, Debug)]
pub(super) struct Record {
    fields: Vec<(Name, Value)>,
    /// For each mark, where the fields that have it end.
    ends: [u8; MARKS],
    /// Where other names are looked up.
    outer: Option<Arc<Self>>,
}

impl Record {
    /// The mapping as a value.
    pub(super) fn value<'n>(pairs: impl IntoIterator<Item = (&'n str, Value)>) -> Value {
        Self::within(&Value::UNDEFINED, pairs)
    }

    /// The names of `outer`, which is a record, and some more.
    pub(super) fn within<'n>(outer: &Value, pairs: impl IntoIterator<Item = (&'n str, Value)>) -> Value {
        let pairs = pairs.into_iter();
        let (mut fields, mut ends) = (Vec::with_capacity(pairs.size_hint().1.unwrap_or_default()), [0; MARKS]);
        for (name, value) in pairs {
            fields.push((name.into(), value));
            ends[usize::from(mark(name)) % MARKS] = u8::try_from(fields.len()).expect("a record has few names");
        }
        Value::from_object(Self { fields, ends, outer: outer.downcast_object() })
    }

    #[inline]
    pub(super) fn find(&self, Name(mark, name): &Name) -> Option<&Value> {
        self.get(*mark, |it| it == name)
    }

    #[inline]
    fn get(&self, mark: u8, is_sought: impl Fn(&SmolStr) -> bool) -> Option<&Value> {
        let mut record = self;
        loop {
            let fields = &record.fields[..record.ends[usize::from(mark) % MARKS].into()];
            match fields.iter().rev().find(|(it, _)| it.0 == mark && is_sought(&it.1)) {
                Some((_, value)) => return Some(value),
                None => record = record.outer.as_deref()?,
            }
        }
    }
}

impl Object for Record {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        self.get_value_by_str(key.as_str()?)
    }

    fn get_value_by_str(self: &Arc<Self>, key: &str) -> Option<Value> {
        self.get(mark(key), |it| it == key).cloned()
    }

    /// Sorted, as those of a tree are.
    fn enumerate(self: &Arc<Self>) -> Enumerator {
        let mut names: Vec<&str> = self.fields.iter().map(|(name, _)| name.1.as_str()).collect();
        names.sort_unstable();
        Enumerator::Values(names.into_iter().map(Value::from).collect())
    }

    fn enumerator_len(self: &Arc<Self>) -> Option<usize> {
        Some(self.fields.len())
    }
}

/// A number in which most names differ.
fn mark(name: &str) -> u8 {
    (name.len() as u8).wrapping_mul(13).wrapping_add(name.bytes().next().unwrap_or_default())
}
