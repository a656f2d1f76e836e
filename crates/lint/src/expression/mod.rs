//! The Jinja expressions and templates of rule pages.

mod language;
mod pattern;
pub(crate) mod secret_value;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use minijinja::{Environment, Error, ErrorKind, Expression, Value};

pub use crate::expression::language::joined;
pub(crate) use crate::expression::language::{MAX_ITEMS, environment};

use crate::pages::page::{Page, Text};

/// The expressions and templates of one page, each compiled at its first use.
#[derive(Debug)]
pub struct Compiled {
    conditions: BTreeMap<Text, Condition>,
    /// An environment owns its templates, so each has one of its own.
    templates: BTreeMap<Text, OnceLock<Environment<'static>>>,
}

#[derive(Debug, Default)]
struct Condition {
    expression: OnceLock<Expression<'static, 'static>>,
    /// The facts that it reads.
    names: OnceLock<BTreeSet<String>>,
}

/// The name of the only template of an environment. Without an extension, nothing is escaped.
const TEMPLATE: &str = "text";

impl Compiled {
    /// Prepares the expressions and templates of a page.
    pub(crate) fn of(page: &Page) -> Self {
        Self::of_texts(page.conditions().map(|(_, text)| text.clone()), page.templates().map(|(_, text)| text.clone()))
    }

    /// Prepares these expressions and templates.
    pub fn of_texts(conditions: impl Iterator<Item = Text>, templates: impl Iterator<Item = Text>) -> Self {
        Self {
            conditions: conditions.map(|text| (text, Condition::default())).collect(),
            templates: templates.map(|text| (text, OnceLock::new())).collect(),
        }
    }

    /// What does not compile, each with the reason.
    pub fn syntax_errors(&self) -> impl Iterator<Item = String> {
        let conditions =
            self.conditions.keys().map(|text| (text, environment().compile_expression_owned(text.to_string()).err()));
        let templates = self.templates.keys().map(|text| (text, environment().template_from_str(text).err()));
        conditions.chain(templates).filter_map(|(text, error)| Some(format!("{}: {text}", error?)))
    }

    /// The value of one of the page's expressions.
    ///
    /// # Errors
    ///
    /// It reads a value that is not there or is of another type, takes too many steps, or is not written in the language of
    /// rule pages.
    pub fn value(&self, source: &str, values: &Value) -> Result<Value, Error> {
        let condition = self.conditions.get(source).expect("the expression is one of this page");
        let expression =
            compiled_once(&condition.expression, || environment().compile_expression_owned(source.to_owned()))?;
        let value = expression.eval(values)?;
        if value.is_undefined() {
            return Err(Error::new(ErrorKind::UndefinedError, "the condition is undefined"));
        }
        Ok(value)
    }

    /// The names that a condition reads and that are not there: `member.tags`.
    pub(crate) fn absent(&self, source: &str, values: &Value) -> Vec<String> {
        let Some(condition) = self.conditions.get(source) else { return Vec::new() };
        let names = condition
            .names
            .get_or_init(|| condition.expression.get().iter().flat_map(|it| it.undeclared_variables(true)).collect());
        let is_absent = |name: &&String| {
            let fact = name.split('.').try_fold(values.clone(), |fact, part| fact.get_attr(part));
            fact.is_ok_and(|fact| fact.is_undefined())
        };
        names.iter().filter(is_absent).cloned().collect()
    }

    /// The names that one of the page's templates reads, such as `event.path`.
    pub fn names_in_template(&self, source: &str) -> BTreeSet<String> {
        let template = self.template(source).and_then(|environment| environment.get_template(TEMPLATE));
        template.iter().flat_map(|template| template.undeclared_variables(true)).collect()
    }

    /// The text that one of the page's templates makes.
    ///
    /// # Errors
    ///
    /// Those of [`Self::value`].
    pub fn text(&self, source: &str, values: &Value) -> Result<String, Error> {
        let mut text = self.template(source)?.get_template(TEMPLATE)?.render(values)?;
        text.shrink_to_fit();
        Ok(text)
    }

    fn template(&self, source: &str) -> Result<&Environment<'static>, Error> {
        compiled_once(self.templates.get(source).expect("the template is one of this page"), || {
            let mut environment = environment().clone();
            environment.add_template_owned(TEMPLATE, source.to_owned())?;
            Ok(environment)
        })
    }
}

/// The names of `outer` together with some more, which take precedence.
pub(crate) fn extended(outer: &Value, names: impl IntoIterator<Item = (&'static str, Value)>) -> Value {
    let mut all = outer.downcast_object_ref::<BTreeMap<&str, Value>>().cloned().unwrap_or_default();
    all.extend(names);
    Value::from_object(all)
}

/// A mapping with fixed names, as expressions see it.
pub fn mapping(names: impl IntoIterator<Item = (&'static str, Value)>) -> Value {
    Value::from_object(names.into_iter().collect::<BTreeMap<_, _>>())
}

fn compiled_once<T>(cell: &OnceLock<T>, compile: impl FnOnce() -> Result<T, Error>) -> Result<&T, Error> {
    if let Some(compiled) = cell.get() {
        return Ok(compiled);
    }
    let compiled = compile()?;
    Ok(cell.get_or_init(|| compiled))
}
