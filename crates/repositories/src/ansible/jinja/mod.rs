//! Ansible's dialect of Jinja on minijinja: its settings, filters, tests and Python's methods.
//!
//! The reference is ansible-core 2.19 with Jinja2 3.1. Nothing here reads a file or depends on the host. A result that
//! depends on an [`unknown`] value is unknown, and a filter that is not implemented is absent, so it fails.

mod call;
mod choices;
mod documents;
mod lists;
mod mappings;
mod methods;
mod mutable;
mod numbers;
mod patterns;
mod predicates;
mod strings;
#[cfg(test)]
mod tests;
mod unknown;
mod values;
mod yaml_emitter;

use std::sync::LazyLock;

use minijinja::syntax::SyntaxConfig;
use minijinja::value::{Rest, ValueOrKwargs};
use minijinja::{AutoEscape, Environment, Error, State, UndefinedBehavior, Value};

use crate::ansible::jinja::call::{Call, Definition, Needs};
pub(super) use crate::ansible::jinja::mutable::{has_namespace, locked, mutable};
pub(super) use crate::ansible::jinja::unknown::{UNKNOWN, is_unknown, unknown};
pub(super) use crate::ansible::jinja::values::{dict, python_str};

const FILTERS: [&[Definition]; 7] = [
    choices::FILTERS,
    documents::FILTERS,
    lists::FILTERS,
    mappings::FILTERS,
    numbers::FILTERS,
    patterns::FILTERS,
    strings::FILTERS,
];

/// The steps that one template or expression may take.
const FUEL: u64 = 2_000_000;

/// The depth of scopes, macro calls and includes, as minijinja counts it.
const MAX_RECURSION: usize = 100;

/// The environment of Ansible's `template` module. Clones share the filters and tests.
///
/// An undefined value is chainable. Printing it, or giving it to a filter other than `default`, is an error. minijinja
/// has no way to make `if`, `for`, `==` and `~` fail on it too.
pub(super) fn environment() -> Environment<'static> {
    static ENVIRONMENT: LazyLock<Environment<'static>> = LazyLock::new(dialect);
    ENVIRONMENT.clone()
}

fn dialect() -> Environment<'static> {
    let mut environment = Environment::new();
    let syntax = SyntaxConfig::builder().trim_blocks(true).keep_trailing_newline(true).build();
    environment.set_syntax(syntax.expect("the delimiters are the default ones"));
    environment.set_undefined_behavior(UndefinedBehavior::Chainable);
    environment.set_auto_escape_callback(|_| AutoEscape::None);
    environment.set_debug(false);
    environment.set_fuel(Some(FUEL));
    environment.set_recursion_limit(MAX_RECURSION);
    environment.set_formatter(|out, _, value| {
        // Ansible prints `None` as nothing, but not inside of a list or after `~`.
        let text = if value.is_none() { String::new() } else { values::text(value)? };
        out.write_str(&text).map_err(Error::from)
    });
    // These would skip the checks for unknown values, or differ from Jinja's.
    for absent in ["attr", "chain", "lines", "pprint", "slice"] {
        environment.remove_filter(absent);
    }
    environment.remove_global("debug");
    for filters in FILTERS {
        call::add_filters(&mut environment, filters);
    }
    call::add_tests(&mut environment, patterns::TESTS);
    call::add_tests(&mut environment, predicates::TESTS);
    environment.set_unknown_method_callback(methods::call);
    environment.add_function("dict", |state: &mut State<'_, '_>, arguments: Rest<ValueOrKwargs>| {
        let call = Call::of_method(state, Value::from(()), &arguments.into_values())?;
        if call.positional.iter().any(is_unknown) { Ok(unknown()) } else { call.entries().map(dict) }
    });
    environment.add_function("range", |state: &mut State<'_, '_>, arguments: Rest<ValueOrKwargs>| {
        Call::of_method(state, Value::from(()), &arguments.into_values())?.run(Needs::Everything, numbers::range)
    });
    environment
}
