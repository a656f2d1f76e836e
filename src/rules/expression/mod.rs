//! The Jinja expressions and templates of rule pages.

mod language;
mod shortcut;

use std::collections::BTreeSet;
use std::sync::OnceLock;

use minijinja::{Error, ErrorKind, Expression, Template, Value};

pub use language::{MAX_ITEMS, environment, joined};

use crate::model::version::PatroniVersion;
use crate::rules::expression::shortcut::Shortcut;
use crate::rules::page::{Affects, Text};

/// The expressions and templates of one page by the address of their text, each compiled at its first use.
#[derive(Debug, Default)]
pub struct Compiled {
    shortcuts: Memo<usize, Shortcut>,
    expressions: Memo<usize, Reused<Expression<'static, 'static>>>,
    templates: Memo<usize, Reused<Template<'static, 'static>>>,
    /// The facts that each reads.
    names: Memo<usize, BTreeSet<String>>,
    /// The releases that the page was compared with, each with whether it is affected.
    releases: Memo<PatroniVersion, bool>,
}

impl Compiled {
    /// Whether the page's `affects` includes a release.
    pub fn includes(&self, affects: &Affects, release: PatroniVersion) -> bool {
        // An input can make up any number of others.
        let is_usual = release.major <= 5 && release.minor <= 5 && release.patch <= 15;
        if is_usual { *self.releases.get(release, || affects.includes(release)) } else { affects.includes(release) }
    }

    /// The value of an expression.
    ///
    /// # Errors
    ///
    /// It reads a value that is not there or is of another type, takes too many steps, or is not written in the language of
    /// rule pages.
    pub fn value(&self, expression: &Text, values: &Value) -> Result<Value, Error> {
        let Some(value) = self.shortcut(expression).value(values) else { return self.by_jinja(expression, values) };
        self.confirm(expression, values, |other| other == *value || format!("{other:?}") == format!("{value:?}"));
        Ok(value.into_owned())
    }

    /// Whether a condition holds.
    ///
    /// # Errors
    ///
    /// Those of [`Self::value`].
    pub fn holds(&self, condition: &Text, values: &Value) -> Result<bool, Error> {
        let Some(holds) = self.shortcut(condition).holds(values) else {
            return Ok(self.by_jinja(condition, values)?.is_true());
        };
        self.confirm(condition, values, |other| other.is_true() == holds);
        Ok(holds)
    }

    fn shortcut(&self, expression: &Text) -> &Shortcut {
        self.shortcuts.get(expression.as_ptr().addr(), || Shortcut::of(expression))
    }

    fn confirm(&self, expression: &Text, values: &Value, is_same: impl FnOnce(Value) -> bool) {
        debug_assert!(
            self.by_jinja(expression, values).map_or_else(|error| error.kind() == ErrorKind::OutOfFuel, is_same),
            "the shortcut differs from Jinja: {expression}"
        );
    }

    #[cold]
    fn by_jinja(&self, expression: &Text, values: &Value) -> Result<Value, Error> {
        let compile = || match expression {
            Text::Borrowed(built_in) => environment().compile_expression(built_in),
            Text::Owned(own) => environment().compile_expression_owned(own.clone()),
        };
        let value = self.expressions.get(expression.as_ptr().addr(), Reused::new).run(compile, |it| it.eval(values))?;
        if value.is_undefined() {
            return Err(Error::new(ErrorKind::UndefinedError, "the condition is undefined"));
        }
        Ok(value)
    }

    /// The names that a condition reads and that are not there: `member.tags`.
    pub fn absent(&self, condition: &str, values: &Value) -> Vec<String> {
        let names = self.names.get(condition.as_ptr().addr(), || {
            environment().compile_expression(condition).iter().flat_map(|it| it.undeclared_variables(true)).collect()
        });
        let is_absent = |name: &&String| {
            let fact = name.split('.').try_fold(values.clone(), |fact, part| fact.get_attr(part));
            fact.is_ok_and(|fact| fact.is_undefined())
        };
        names.iter().filter(is_absent).cloned().collect()
    }

    /// The text that a template makes.
    ///
    /// # Errors
    ///
    /// Those of [`Self::value`].
    pub fn text(&self, template: &Text, values: &Value) -> Result<String, Error> {
        let Text::Borrowed(template) = template else { return environment().render_str(template, values) };
        let compile = || environment().template_from_str(template);
        self.templates.get(template.as_ptr().addr(), Reused::new).run(compile, |it| it.render(values))
    }
}

/// A few values, each made at its first use; threads read them without a lock.
#[derive(Debug)]
struct Memo<K, V>(OnceLock<Box<(K, V, Self)>>);

impl<K, V> Default for Memo<K, V> {
    fn default() -> Self {
        Self(OnceLock::new())
    }
}

impl<K: Copy + PartialEq, V> Memo<K, V> {
    fn get(&self, key: K, make: impl Fn() -> V) -> &V {
        let mut memo = self;
        loop {
            let (known, value, rest) = &**memo.0.get_or_init(|| Box::new((key, make(), Self::default())));
            if *known == key {
                return value;
            }
            memo = rest;
        }
    }
}

/// A compiled text, kept from its second use on: it takes some ten thousand bytes, and memory costs time when it is first touched.
#[derive(Debug)]
struct Reused<T> {
    used: OnceLock<()>,
    kept: OnceLock<Box<T>>,
}

impl<T> Reused<T> {
    fn new() -> Self {
        Self { used: OnceLock::new(), kept: OnceLock::new() }
    }

    fn run<R>(
        &self,
        compile: impl FnOnce() -> Result<T, Error>,
        run: impl FnOnce(&T) -> Result<R, Error>,
    ) -> Result<R, Error> {
        if let Some(kept) = self.kept.get() {
            return run(kept);
        }
        let compiled = compile()?;
        run(if self.used.set(()).is_ok() { &compiled } else { self.kept.get_or_init(|| Box::new(compiled)) })
    }
}
