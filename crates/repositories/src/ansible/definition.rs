//! What variables are set to, before they are evaluated.

use std::sync::{Arc, OnceLock};

use foldhash::HashMap;
use minijinja::Value;

use patrolint_model::syntax::tree::Entry;

use crate::tracing::Scalars;

/// The variables of one source, such as a file.
pub(super) type Layer = Arc<HashMap<String, Definition>>;

/// What a variable is set to.
#[derive(Clone)]
pub(super) enum Definition {
    Written(Arc<Written>),
    Evaluated(Traced),
    /// The first definition if a task ran whose condition is unknown, and the second one otherwise.
    Either(Arc<[Definition; 2]>),
}

/// An entry of a file, which may hold templates.
pub(super) struct Written {
    pub file: Arc<str>,
    pub entry: Entry,
    /// Its value if it holds none, which is then the same for every host and task.
    pub constant: OnceLock<Option<Traced>>,
}

/// A value, and the scalars that it was made of.
#[derive(Clone)]
pub(super) struct Traced {
    pub value: Value,
    pub scalars: Arc<Scalars>,
    /// Whether it is only one of several values that are possible.
    pub is_guess: bool,
}

/// The entries of a mapping in a file, as variables.
pub(super) fn layer<'a>(file: &str, entries: impl IntoIterator<Item = &'a Entry>) -> Layer {
    let file: Arc<str> = file.into();
    let written = |entry: &Entry| {
        Definition::Written(Arc::new(Written {
            file: Arc::clone(&file),
            entry: entry.clone(),
            constant: OnceLock::new(),
        }))
    };
    Arc::new(entries.into_iter().filter_map(|entry| Some((entry.key.as_str()?.to_owned(), written(entry)))).collect())
}

/// Variables that Ansible sets itself.
pub(super) fn layer_of_values<'a>(values: impl IntoIterator<Item = (&'a str, Traced)>) -> Layer {
    Arc::new(values.into_iter().map(|(name, value)| (name.to_owned(), Definition::Evaluated(value))).collect())
}

pub(super) fn is_template(text: &str) -> bool {
    text.contains("{{") || text.contains("{%")
}

impl From<Value> for Traced {
    fn from(value: Value) -> Self {
        Self { value, scalars: Arc::default(), is_guess: false }
    }
}

impl Definition {
    /// What a variable is after a task that may have run. Of the earlier possibilities only the first one is kept.
    pub fn or(self, earlier: Option<&Self>) -> Self {
        match earlier {
            None => self,
            Some(Self::Either(both)) => Self::Either(Arc::new([self, both[1].clone()])),
            Some(earlier) => Self::Either(Arc::new([self, earlier.clone()])),
        }
    }
}
