//! The value that stands for what is only known when the playbook runs: facts, lookups, secrets.

use std::fmt;
use std::sync::Arc;

use minijinja::value::{Enumerator, Object, ObjectRepr};
use minijinja::{Error, State, Value};

/// What an unknown value prints as: a private-use character.
pub(crate) const UNKNOWN: char = '\u{f8f0}';

/// A value whose attributes, items, methods and calls are unknown too. Iterating it yields nothing.
pub(crate) fn unknown() -> Value {
    Value::from_object(Unknown)
}

/// Whether the value is [`unknown`], or a string with an unknown part. A list with an unknown item is known.
pub(crate) fn is_unknown(value: &Value) -> bool {
    is_wholly_unknown(value) || value.as_str().is_some_and(|text| text.contains(UNKNOWN))
}

/// Whether not even the type of the value is known.
pub(super) fn is_wholly_unknown(value: &Value) -> bool {
    value.downcast_object_ref::<Unknown>().is_some()
}

#[derive(Debug)]
struct Unknown;

impl Object for Unknown {
    // As a sequence, it would vanish from `known + unknown` without an error.
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }

    fn get_value(self: &Arc<Self>, _: &Value) -> Option<Value> {
        Some(unknown())
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Empty
    }

    fn call(self: &Arc<Self>, _: &mut State<'_, '_>, _: &[Value]) -> Result<Value, Error> {
        Ok(unknown())
    }

    fn call_method(self: &Arc<Self>, _: &mut State<'_, '_>, _: &str, _: &[Value]) -> Result<Value, Error> {
        Ok(unknown())
    }

    fn render(self: &Arc<Self>, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{UNKNOWN}")
    }
}
