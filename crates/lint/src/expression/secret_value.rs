//! A secret in an expression: conditions can look at it, and whatever is written shows asterisks.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use minijinja::Value;
use minijinja::value::{DynObject, Object, ObjectRepr};

use patrolint_model::syntax::tree::Secret;
use patrolint_model::syntax::{python, tree};

/// A value that expressions pass on and compare, without a way to write it.
#[derive(Debug)]
struct Concealed(Secret);

impl Object for Concealed {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }

    fn is_true(self: &Arc<Self>) -> bool {
        python::truthy(self.0.expose())
    }

    fn custom_cmp(self: &Arc<Self>, other: &DynObject) -> Option<Ordering> {
        let other = other.downcast_ref::<Self>()?;
        // Without an order the asterisks would be compared.
        Some(python::exposed(self.0.expose()).cmp(&python::exposed(other.0.expose())))
    }

    fn render(self: &Arc<Self>, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("***")
    }
}

/// A secret for expressions.
pub(crate) fn conceal(secret: &Secret) -> Value {
    Value::from_object(Concealed(secret.clone()))
}

/// A scalar for a filter, whose result a message may contain: of a secret nothing.
pub(super) fn shown_scalar(value: &Value) -> tree::Value {
    if value.downcast_object_ref::<Concealed>().is_some() { tree::Value::Null } else { scalar(value) }
}

/// A scalar for a test, also a concealed one: only whether something holds may leave it.
pub(super) fn scalar(value: &Value) -> tree::Value {
    if let Some(Concealed(secret)) = value.downcast_object_ref() {
        return secret.expose().clone();
    }
    match value.as_str() {
        Some(text) => tree::Value::String(text.into()),
        None if value.is_none() || value.is_undefined() => tree::Value::Null,
        None if value.is_integer() => i128::try_from(value.clone()).map_or(tree::Value::Null, tree::Value::Int),
        None if value.is_number() => f64::try_from(value.clone()).map_or(tree::Value::Null, tree::Value::Float),
        None => match bool::try_from(value.clone()) {
            Ok(truth) => tree::Value::Bool(truth),
            Err(_) => tree::Value::String(value.to_string().into()),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_asterisks_and_compares() {
        let secret = |text: &str| conceal(&Secret::new(tree::Value::String(text.into())));
        assert_eq!(secret("hunter2").to_string(), "***");
        assert!(!format!("{:?}", secret("hunter2")).contains("hunter2"));
        assert!(secret("hunter2") == secret("hunter2") && secret("hunter2") != secret("hunter3"));
        assert!(secret("a").is_true() && !secret("").is_true());
        assert_eq!(python::exposed(&scalar(&secret("hunter2"))), "hunter2");
        assert_eq!(shown_scalar(&secret("123456")), tree::Value::Null);
    }
}
