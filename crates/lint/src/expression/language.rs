//! Jinja with the tests and filters that rule pages use.

use std::sync::LazyLock;

use minijinja::value::ValueKind;
use minijinja::{Environment, Error, ErrorKind, UndefinedBehavior, Value};

use patrolint_model::cluster::slot_name_from_member_name;
use patrolint_model::network;
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::syntax::{python, shell, tree};
use patrolint_model::time::human_duration;
use patrolint_model::version::PatroniVersion;

use crate::expression::pattern;
use crate::expression::secret_value::{scalar, shown_scalar};
use crate::functions::addresses;

/// The language of rule pages: Jinja with strict undefined values, and
///
/// - the test `version`: `patroni is version('>= 4.0.0, < 4.0.6')`; alternatives are separated by `|`;
/// - the tests `matching` (a regular expression, anywhere in the text), `truthy` (as Python takes a value) and `boolean_like`
///   (whether Patroni's `parse_bool` understands it), which also look at secrets;
/// - the test `one_of`: whether the text is one of a list, also for secrets;
/// - the test `within`: whether an IP address is in a network, given by its address and its mask or prefix length;
/// - the filter `duration`: a number of seconds as people read it;
/// - the filter `get`: the value at a path, or none: `configuration.document | get('restapi.authentication.username')`;
/// - the filters `parse_bool` and `parse_int('s')`: a value as Patroni reads it, in that unit, or none;
/// - the filters `type` (as Python names it), `host`, `port`, `slot_name` and `major` (of PostgreSQL, in a path);
/// - the filter `quote`: a value as one word of the shell, for every value in a command;
/// - the filter `bytes`: a number of bytes as people read it;
/// - the filter `names`: the `name` of every item, joined by commas.
pub(crate) fn environment() -> &'static Environment<'static> {
    static ENVIRONMENT: LazyLock<Environment<'static>> = LazyLock::new(language);
    &ENVIRONMENT
}

fn language() -> Environment<'static> {
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    environment.set_debug(false);
    environment.set_fuel(Some(MAX_STEPS));
    environment.set_recursion_limit(MAX_RECURSION);
    environment.add_test("version", is_version);
    environment
        .add_test("newer_than_known", |version: &Value| release(version).map(PatroniVersion::is_newer_than_known));
    environment.add_test("boolean_like", |value: &Value| python::parse_bool(&scalar(value)).is_some());
    environment.add_test("truthy", Value::is_true);
    environment.add_test("matching", |value: &Value, pattern: &str| -> Result<bool, Error> {
        let pattern = pattern::compiled(pattern).map_err(|error| invalid(error.to_string()))?;
        Ok(pattern.is_match(&text_of(value)))
    });
    environment.add_test("one_of", |value: &Value, texts: &Value| -> Result<bool, Error> {
        let text = text_of(value);
        Ok(texts.try_iter()?.any(|known| known.as_str().map_or_else(|| text_of(&known) == text, |known| known == text)))
    });
    environment.add_test("within", |address: &Value, network: &Value, mask: &Value| {
        network::contains(&network.to_string(), &mask.to_string(), &address.to_string())
    });
    environment.add_filter("duration", |seconds: f64| human_duration(seconds));
    environment.add_filter("get", at_path);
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
    environment.add_filter("quote", |value: &Value| shell::quoted(&value.to_string()));
    environment.add_filter("quote_ident", |value: &Value| format!("\"{}\"", value.to_string().replace('"', "\"\"")));
    environment.add_filter("bytes", |bytes: i64| human_bytes(bytes));
    environment.add_filter("names", |items: &Value| -> Result<String, Error> {
        let mut names = Vec::new();
        for item in items.try_iter()? {
            let name = item.get_attr("name").ok().filter(|name| !name.is_undefined()).unwrap_or(item);
            names.push(name.as_str().map_or_else(|| name.to_string(), str::to_owned));
        }
        Ok(joined(&names, ", "))
    });
    environment.add_filter("join", |items: &Value, separator: Option<&str>| -> Result<String, Error> {
        let items: Vec<String> = items.try_iter()?.map(|item| item.to_string()).collect();
        Ok(joined(&items, separator.unwrap_or_default()))
    });
    environment
}

fn is_version(version: &Value, condition: &str) -> Result<bool, Error> {
    let version = release(version)?;
    for alternative in condition.split('|') {
        if version.fulfils(alternative).map_err(invalid)? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn release(version: &Value) -> Result<PatroniVersion, Error> {
    let version = version.as_str().ok_or_else(|| Error::new(ErrorKind::UndefinedError, "no release"))?;
    version.parse::<PatroniVersion>().map_err(|error| invalid(error.to_string()))
}

fn at_path(value: &Value, path: &str) -> Value {
    let step = |value: Value, part: &str| match value.kind() {
        ValueKind::Seq => value.get_item_by_index(part.parse().ok()?).ok(),
        _ => value.as_object()?.get_value_by_str(part),
    };
    let found = path.split(['.']).try_fold(value.clone(), step);
    found.filter(|value| !value.is_undefined()).unwrap_or(Value::from(()))
}

/// So many steps an expression or a template may take.
const MAX_STEPS: u64 = 1_000_000;

/// So deep may the loops, macro calls and includes of a template be nested. minijinja's default needs a large stack.
const MAX_RECURSION: usize = 40;

/// A scalar as text, for a test alone.
fn text_of(value: &Value) -> String {
    match scalar(value) {
        tree::Value::Null => String::new(),
        scalar => python::exposed(&scalar),
    }
}

/// So many items of a list are in a sentence.
pub(crate) const MAX_ITEMS: usize = 20;

/// The items of a list in a sentence; of many, the first ones and how many more there are.
pub fn joined(items: &[impl AsRef<str>], separator: &str) -> String {
    let more = items.len().saturating_sub(MAX_ITEMS);
    // One more would take no less room than its name.
    let named = if more < 2 { items } else { &items[..MAX_ITEMS] };
    let named = named.iter().map(AsRef::as_ref).collect::<Vec<_>>().join(separator);
    if more < 2 { named } else { format!("{named} and {more} more") }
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
        check("'10.0.1.7' is within('10.0.0.0', '255.255.0.0') and '10.0.1.7' is not within('10.0.0.0', 24)", "True");
        check(
            "'::1' is within('::', 0) and '::1' is not within('0.0.0.0', 0) and 'pg1' is not within('::', 0)",
            "True",
        );
        check("[23 | duration, 150 | duration, 7200 | duration]", "['23 s', '3 min', '2 h']");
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
