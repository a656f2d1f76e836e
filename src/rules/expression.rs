//! The Jinja expressions and templates of rule pages.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

use minijinja::value::ValueKind;
use minijinja::{Environment, Error, ErrorKind, Expression, Template, UndefinedBehavior, Value};
use regex_lite::Regex;

use crate::model::cluster::slot_name_from_member_name;
use crate::model::postgresql::version::PostgresVersion;
use crate::model::version::PatroniVersion;
use crate::parse::python;
use crate::parse::tree;
use crate::rules::functions::addresses;
use crate::rules::page::{Affects, Text};
use crate::rules::secret_value::{scalar, shown_scalar};

/// The language of rule pages: Jinja with strict undefined values, and
///
/// - the test `version`: `patroni is version('>= 4.0.0, < 4.0.6')`; alternatives are separated by `|`;
/// - the tests `matching` (a regular expression, anywhere in the text), `truthy` (as Python takes a value) and `boolean_like`
///   (whether Patroni's `parse_bool` understands it), which also look at secrets;
/// - the test `one_of`: whether the text is one of a list, also for secrets;
/// - the filter `get`: the value at a path, or none: `configuration.document | get('restapi.authentication.username')`;
/// - the filters `parse_bool` and `parse_int('s')`: a value as Patroni reads it, in that unit, or none;
/// - the filters `type` (as Python names it), `host`, `port`, `slot_name` and `major` (of PostgreSQL, in a path);
/// - the filter `bytes`: a number of bytes as people read it;
/// - the filter `names`: the `name` of every item, joined by commas.
pub fn environment() -> &'static Environment<'static> {
    static ENVIRONMENT: LazyLock<Environment<'static>> = LazyLock::new(language);
    &ENVIRONMENT
}

fn language() -> Environment<'static> {
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    environment.set_debug(false);
    environment.set_fuel(Some(MAX_STEPS));
    environment.add_test("version", |version: &Value, condition: &str| {
        let undefined = || Error::new(ErrorKind::UndefinedError, "no release");
        let version = version.as_str().ok_or_else(undefined)?;
        let version = version.parse::<PatroniVersion>().map_err(|error| invalid(error.to_string()))?;
        for alternative in condition.split('|') {
            if version.fulfils(alternative).map_err(invalid)? {
                return Ok(true);
            }
        }
        Ok::<bool, Error>(false)
    });
    environment.add_test("boolean_like", |value: &Value| python::parse_bool(&scalar(value)).is_some());
    environment.add_test("truthy", Value::is_true);
    environment.add_test("matching", |value: &Value, pattern: &str| Ok(pattern_of(pattern)?.is_match(&text_of(value))));
    environment.add_test("one_of", |value: &Value, texts: &Value| -> Result<bool, Error> {
        let text = text_of(value);
        Ok(texts.try_iter()?.any(|known| known.as_str().map_or_else(|| text_of(&known) == text, |known| known == text)))
    });
    environment.add_filter("get", |value: &Value, path: &str| {
        let step = |value: Value, part: &str| match value.kind() {
            ValueKind::Seq => value.get_item_by_index(part.parse().ok()?).ok(),
            _ => value.as_object()?.get_value_by_str(part),
        };
        let found = path.split(['.']).try_fold(value.clone(), step);
        found.filter(|value| !value.is_undefined()).unwrap_or(Value::from(()))
    });
    environment.add_filter("parse_bool", |value: &Value| python::parse_bool(&shown_scalar(value)));
    environment
        .add_filter("parse_int", |value: &Value, unit: Option<&str>| python::parse_int(&shown_scalar(value), unit));
    environment.add_filter("type", |value: &Value| match value.kind() {
        ValueKind::Seq | ValueKind::Iterable => "list",
        ValueKind::Map => "dict",
        _ => python::type_name(&scalar(value)),
    });
    environment.add_filter("host", |address: &str| addresses::host(address).to_owned());
    environment
        .add_filter("port", |address: &str| address.rsplit_once(':').and_then(|(_, port)| port.parse::<u16>().ok()));
    environment.add_filter("major", |path: &str| PostgresVersion::of_path(path).map(|version| version.to_string()));
    environment.add_filter("slot_name", |name: &str| slot_name_from_member_name(name));
    environment.add_filter("bytes", |bytes: i64| human_bytes(bytes));
    environment.add_filter("names", |items: &Value| -> Result<String, Error> {
        let mut names = Vec::new();
        for item in items.try_iter()? {
            let name = item.get_attr("name").ok().filter(|name| !name.is_undefined()).unwrap_or(item);
            names.push(name.to_string());
        }
        Ok(joined(&names, ", "))
    });
    environment.add_filter("join", |items: &Value, separator: Option<&str>| -> Result<String, Error> {
        let items: Vec<String> = items.try_iter()?.map(|item| item.to_string()).collect();
        Ok(joined(&items, separator.unwrap_or_default()))
    });
    environment
}

/// So many steps an expression or a template may take.
const MAX_STEPS: u64 = 1_000_000;

/// So many compiled regular expressions are kept.
const MAX_PATTERNS: usize = 500;

/// A regular expression, compiled at its first use.
fn pattern_of(pattern: &str) -> Result<Arc<Regex>, Error> {
    static PATTERNS: LazyLock<Mutex<HashMap<String, Arc<Regex>>>> = LazyLock::new(Mutex::default);
    let known = || PATTERNS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = known().get(pattern) {
        return Ok(known.clone());
    }
    let compiled = Arc::new(Regex::new(pattern).map_err(|error| invalid(error.to_string()))?);
    // Those that contain a name of the input have no end.
    let mut known = known();
    if known.len() < MAX_PATTERNS {
        known.insert(pattern.to_owned(), compiled.clone());
    }
    Ok(compiled)
}

/// A scalar as text, for a test alone.
fn text_of(value: &Value) -> String {
    match scalar(value) {
        tree::Value::Null => String::new(),
        scalar => python::exposed(&scalar),
    }
}

/// So many items of a list are in a sentence.
pub const MAX_ITEMS: usize = 20;

/// The items of a list in a sentence; of many, the first ones and how many more there are.
pub fn joined(items: &[impl AsRef<str>], separator: &str) -> String {
    let more = items.len().saturating_sub(MAX_ITEMS);
    // One more would take no less room than its name.
    let named = if more < 2 { items } else { &items[..MAX_ITEMS] };
    let named = named.iter().map(AsRef::as_ref).collect::<Vec<_>>().join(separator);
    if more < 2 { named } else { format!("{named} and {more} more") }
}

/// What is compiled of a page, between the inputs that it judges.
///
/// A compiled text takes some ten thousand bytes, and memory costs time when it is first touched. Most runs judge one input: then nothing
/// is kept, and the next rule uses the same memory.
#[derive(Debug, Default)]
pub struct Kept(Mutex<Option<Vec<Compiled>>>);

impl Kept {
    /// What one thread judges with.
    pub fn take(&self) -> Compiled {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).as_mut().and_then(Vec::pop).unwrap_or_default()
    }

    /// Keeps it, unless this was the first input.
    pub fn give_back(&self, compiled: Compiled) {
        match &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner) {
            Some(kept) => kept.push(compiled),
            first => *first = Some(Vec::new()),
        }
    }
}

/// The expressions and templates of one page by the address of their text, each compiled at its first use.
#[derive(Debug, Default)]
pub struct Compiled {
    expressions: RefCell<Vec<(usize, Expression<'static, 'static>)>>,
    templates: RefCell<Vec<(usize, Template<'static, 'static>)>>,
    /// The releases that the page was compared with, each with whether it is affected.
    releases: RefCell<Vec<(PatroniVersion, bool)>>,
}

impl Compiled {
    /// Whether the page's `affects` includes a release.
    pub fn includes(&self, affects: &Affects, release: PatroniVersion) -> bool {
        let mut releases = self.releases.borrow_mut();
        releases.iter().find(|(known, _)| *known == release).map(|(_, includes)| *includes).unwrap_or_else(|| {
            let includes = affects.includes(release);
            releases.extend(release.is_known().then_some((release, includes)));
            includes
        })
    }

    /// Whether a condition holds.
    ///
    /// # Errors
    ///
    /// Those of [`Self::value`].
    pub fn holds(&self, condition: &Text, values: &Value) -> Result<bool, Error> {
        Ok(self.value(condition, values)?.is_true())
    }

    /// The value of an expression.
    ///
    /// # Errors
    ///
    /// It reads a value that is not there or is of another type, takes too many steps, or is not written in the language of
    /// rule pages.
    pub fn value(&self, expression: &Text, values: &Value) -> Result<Value, Error> {
        let compile = || match expression {
            Text::Borrowed(built_in) => environment().compile_expression(built_in),
            Text::Owned(own) => environment().compile_expression_owned(own.clone()),
        };
        let value = compiled(&mut self.expressions.borrow_mut(), expression, compile)?.eval(values)?;
        if value.is_undefined() {
            return Err(Error::new(ErrorKind::UndefinedError, "the condition is undefined"));
        }
        Ok(value)
    }

    /// The text that a template makes.
    ///
    /// # Errors
    ///
    /// Those of [`Self::value`].
    pub fn text(&self, template: &Text, values: &Value) -> Result<String, Error> {
        let Text::Borrowed(template) = template else { return environment().render_str(template, values) };
        let compile = || environment().template_from_str(template);
        compiled(&mut self.templates.borrow_mut(), template, compile)?.render(values)
    }
}

fn compiled<'k, T>(
    known: &'k mut Vec<(usize, T)>,
    text: &str,
    compile: impl FnOnce() -> Result<T, Error>,
) -> Result<&'k T, Error> {
    let text = text.as_ptr().addr();
    let index = known.iter().position(|(known, _)| *known == text).unwrap_or(known.len());
    if index == known.len() {
        known.push((text, compile()?));
    }
    Ok(&known[index].1)
}

/// The names that a condition reads and that are not there: `member.tags`.
pub fn absent(condition: &str, values: &Value) -> Vec<String> {
    let Ok(expression) = environment().compile_expression(condition) else { return Vec::new() };
    let is_absent = |name: &String| {
        let fact = name.split('.').try_fold(values.clone(), |fact, part| fact.get_attr(part));
        fact.is_ok_and(|fact| fact.is_undefined())
    };
    let mut absent: Vec<String> = expression.undeclared_variables(true).into_iter().filter(is_absent).collect();
    absent.sort();
    absent
}

/// Bytes as people read them, with the exact number when it was rounded: `22.0 MiB (23068672 bytes)`.
fn human_bytes(bytes: i64) -> String {
    const UNITS: [(&str, i64); 3] = [("GiB", 1 << 30), ("MiB", 1 << 20), ("kiB", 1 << 10)];
    match UNITS.iter().find(|(_, size)| *size <= bytes) {
        Some((unit, size)) if bytes % size == 0 => format!("{} {unit}", bytes / size),
        Some((unit, size)) => format!("{:.1} {unit} ({bytes} bytes)", bytes as f64 / *size as f64),
        None => format!("{bytes} bytes"),
    }
}

fn invalid(message: String) -> Error {
    Error::new(ErrorKind::InvalidOperation, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lists_are_shortened() {
        let names = |count: usize| (1..=count).map(|number| format!("pg{number}")).collect::<Vec<_>>();
        assert_eq!(joined(&names(3), " and "), "pg1 and pg2 and pg3");
        assert!(joined(&names(MAX_ITEMS + 1), ", ").ends_with(", pg21"));
        assert!(joined(&names(MAX_ITEMS + 5), ", ").ends_with(", pg20 and 5 more"));
    }

    #[test]
    fn templates_end() {
        let endless = "{% for a in range(100000) %}{% for b in range(100000) %}{{ a }}{% endfor %}{% endfor %}";
        let error = environment().render_str(endless, Value::from(())).expect_err("it takes too many steps");
        assert_eq!(error.kind(), ErrorKind::OutOfFuel);
    }

    #[test]
    fn values_are_read_as_patroni_reads_them() {
        let check = |expression: &str, expected: &str| {
            let value = environment().compile_expression(expression).and_then(|compiled| compiled.eval(()));
            assert_eq!(value.expect(expression).to_string(), expected, "{expression}");
        };
        check("'30s' | parse_int('s')", "30");
        check("'1min' | parse_int('s')", "60");
        check("'soon' | parse_int('s')", "None");
        check("'Off' | parse_bool", "False");
        check("{'a': {'b': [4, 5]}} | get('a.b.1')", "5");
        check("{'a': 1} | get('a.b')", "None");
        check("'[::1]:8008' | host", "::1");
        check("'pg1:8008' | port", "8008");
        check("'pg-1' | slot_name", "pg_1");
        check("[1.5 | type, {} | type, 'a' | type]", "['float', 'dict', 'str']");
        check("'a' is one_of(['b', 'a']) and 'a' is not one_of([none])", "True");
        check("'on' is matching('^o') and '' is not truthy and 'maybe' is not boolean_like", "True");
    }

    #[test]
    fn bytes_read_well() {
        let check = |bytes: i64, expected: &str| assert_eq!(human_bytes(bytes), expected);
        check(0, "0 bytes");
        check(1_048_576, "1 MiB");
        check(22_931_984, "21.9 MiB (22931984 bytes)");
        check(1500, "1.5 kiB (1500 bytes)");
    }
}
