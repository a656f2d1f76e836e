//! One call of a filter, test or method: Python's arguments, and how unknown values pass through it.

use minijinja::value::{Rest, ValueOrKwargs};
use minijinja::{Environment, Error, ErrorKind, State, Value};

use crate::ansible::jinja::unknown::{is_unknown, unknown};
use crate::ansible::jinja::values::{
    as_integer, check_bytes, check_defined, contains_any, invalid, is_mapping, items, pairs, text,
};

/// The collections under whose name a filter or test can also be called.
const PREFIXES: [&str; 5] = ["", "ansible.builtin.", "ansible.utils.", "ansible.netcommon.", "community.general."];

/// The place of an argument that can only be given by name.
pub(super) const BY_NAME: usize = usize::MAX;

pub(super) type Function = fn(&mut Call<'_, '_, '_>) -> Result<Value, Error>;

/// What has to be known for a function to run. Otherwise its result is unknown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Needs {
    /// The input and the arguments, with all that is in them.
    Everything,
    /// The input and the arguments, but not the items of lists and dictionaries.
    Outline,
    /// The arguments. The function keeps the unknown parts of its input visible.
    Arguments,
    /// The function handles unknown and undefined values itself.
    Nothing,
}

/// A function with its names, which are separated by spaces.
pub(super) type Definition = (&'static str, Needs, Function);

pub(super) struct Call<'call, 'template, 'environment> {
    pub state: &'call mut State<'template, 'environment>,
    /// What is filtered or tested, or whose method is called.
    pub input: Value,
    pub positional: Vec<Value>,
    pub keywords: Vec<(Value, Value)>,
}

pub(super) fn add_filters(environment: &mut Environment<'static>, definitions: &[Definition]) {
    for &(names, needs, function) in definitions {
        for name in with_prefixes(names) {
            environment.add_filter(name, move |state: &mut State<'_, '_>, values: Rest<ValueOrKwargs>| {
                Call::of_filter(state, &values.into_values())?.run(needs, function)
            });
        }
    }
}

/// minijinja turns the result of a test into a boolean, so an unknown result is the error [`is_undecided`].
pub(super) fn add_tests(environment: &mut Environment<'static>, definitions: &[Definition]) {
    for &(names, needs, function) in definitions {
        for name in with_prefixes(names) {
            environment.add_test(name, move |state: &mut State<'_, '_>, values: Rest<ValueOrKwargs>| {
                let result = Call::of_filter(state, &values.into_values())?.run(needs, function)?;
                if is_unknown(&result) { Err(invalid(UNDECIDED)) } else { Ok(result.is_true()) }
            });
        }
    }
}

const UNDECIDED: &str = "the tested value is unknown";

/// Whether a test failed because its result depends on an unknown value.
pub(super) fn is_undecided(error: &Error) -> bool {
    error.detail() == Some(UNDECIDED)
}

fn with_prefixes(names: &'static str) -> impl Iterator<Item = String> {
    names.split(' ').flat_map(|name| PREFIXES.map(|prefix| format!("{prefix}{name}")))
}

impl<'call, 'template, 'environment> Call<'call, 'template, 'environment> {
    fn of_filter(state: &'call mut State<'template, 'environment>, values: &[Value]) -> Result<Self, Error> {
        let (input, arguments) = values.split_first().ok_or(ErrorKind::MissingArgument)?;
        Self::of_method(state, input.clone(), arguments)
    }

    pub fn of_method(
        state: &'call mut State<'template, 'environment>,
        input: Value,
        arguments: &[Value],
    ) -> Result<Self, Error> {
        let (positional, keywords) = match arguments.split_last() {
            Some((last, others)) if last.is_kwargs() => (others, pairs(last)?),
            _ => (arguments, Vec::new()),
        };
        Ok(Self { state, input, positional: positional.to_vec(), keywords })
    }

    pub fn run(mut self, needs: Needs, function: Function) -> Result<Value, Error> {
        if needs != Needs::Nothing {
            self.arguments().chain([&self.input]).try_for_each(check_defined)?;
        }
        let is_missing = |value: &Value| is_unknown(value) || value.is_undefined() && check_defined(value).is_err();
        let is_undetermined = match needs {
            Needs::Everything => self.arguments().chain([&self.input]).any(|value| contains_any(value, &is_missing)),
            Needs::Outline => is_unknown(&self.input) || self.has_unknown_argument(),
            Needs::Arguments => self.has_unknown_argument(),
            Needs::Nothing => false,
        };
        if is_undetermined {
            return Ok(unknown());
        }
        if self.input.as_object().is_some() {
            self.charge(self.input.len().unwrap_or(0))?;
        }
        let result = function(&mut self)?;
        check_bytes(result.as_str().map_or(0, str::len))?;
        Ok(result)
    }

    /// Counts work against the fuel of the template.
    pub fn charge(&self, steps: usize) -> Result<(), Error> {
        self.state.consume_fuel(steps as u64)
    }

    fn arguments(&self) -> impl Iterator<Item = &Value> {
        self.positional.iter().chain(self.keywords.iter().map(|(_, value)| value))
    }

    pub fn has_unknown_argument(&self) -> bool {
        self.arguments().any(is_unknown)
    }

    /// The argument at this place or with this name.
    pub fn get(&self, place: usize, name: &str) -> Option<Value> {
        let named = || self.keywords.iter().find(|(key, _)| key.as_str() == Some(name)).map(|(_, value)| value);
        self.positional.get(place).or_else(named).cloned()
    }

    /// An argument for which `None` means the default.
    pub fn optional(&self, place: usize, name: &str) -> Option<Value> {
        self.get(place, name).filter(|value| !value.is_none())
    }

    pub fn required(&self, place: usize, name: &str) -> Result<Value, Error> {
        self.get(place, name).ok_or_else(|| ErrorKind::MissingArgument.into())
    }

    pub fn flag(&self, place: usize, name: &str) -> bool {
        self.flag_or(place, name, false)
    }

    pub fn flag_or(&self, place: usize, name: &str, default: bool) -> bool {
        self.get(place, name).map_or(default, |value| value.is_true())
    }

    pub fn text(&self, place: usize, name: &str) -> Result<String, Error> {
        text(&self.required(place, name)?)
    }

    pub fn text_or(&self, place: usize, name: &str, default: &str) -> Result<String, Error> {
        self.optional(place, name).map_or_else(|| Ok(default.to_owned()), |value| text(&value))
    }

    pub fn integer_or(&self, place: usize, name: &str, default: i128) -> Result<i128, Error> {
        let integer = self.optional(place, name).map_or(Some(default), |value| as_integer(&value));
        integer.ok_or_else(|| invalid("the argument is not an integer"))
    }

    /// A count or width. A negative one means no limit in Python, and so does a missing one here.
    pub fn limit(&self, place: usize, name: &str) -> Result<Option<usize>, Error> {
        Ok(usize::try_from(self.integer_or(place, name, -1)?).ok())
    }

    /// `str(input)`.
    pub fn input_text(&self) -> Result<String, Error> {
        text(&self.input)
    }

    /// The input of a function that accepts only strings.
    pub fn input_str(&self) -> Result<&str, Error> {
        self.input.as_str().ok_or_else(|| invalid("the value is not a string"))
    }

    pub fn input_items(&self) -> Result<Vec<Value>, Error> {
        items(&self.input)
    }

    /// The arguments as `dict()` and `dict.update()` read them.
    pub fn entries(&self) -> Result<Vec<(Value, Value)>, Error> {
        let pair = |item: Value| {
            let pair = <[Value; 2]>::try_from(items(&item)?).map_err(|_| invalid("the item is not a pair"))?;
            Ok(pair.into())
        };
        let mut entries = match self.positional.first() {
            Some(first) if is_mapping(first) => pairs(first)?,
            Some(first) => items(first)?.into_iter().map(pair).collect::<Result<_, Error>>()?,
            None => Vec::new(),
        };
        entries.extend(self.keywords.iter().cloned());
        Ok(entries)
    }
}
