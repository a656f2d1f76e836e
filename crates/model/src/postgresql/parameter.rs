//! PostgreSQL's own definitions of its parameters.

mod server_table;

use std::ops::RangeInclusive;
use std::sync::LazyLock;

use crate::postgresql::parameter::server_table::{NEWEST_MAJOR, PARAMETERS};
use crate::postgresql::version::PostgresVersion;
use crate::syntax::python;
use crate::syntax::tree::Value;

/// The majors that the tables cover.
pub const KNOWN_MAJORS: RangeInclusive<u8> = 10..=NEWEST_MAJOR;

/// The parameters that a user can set, indexed by the length of their names.
static BY_NAME_LENGTH: LazyLock<Vec<Vec<&Parameter>>> = LazyLock::new(|| {
    let mut by_length = Vec::new();
    for parameter in PARAMETERS.iter().filter(|parameter| parameter.context != Context::Internal) {
        by_length.resize(by_length.len().max(parameter.name.len() + 1), Vec::new());
        by_length[parameter.name.len()].push(parameter);
    }
    by_length
});

/// A parameter (GUC) as some majors of PostgreSQL define it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Parameter {
    /// Its name as PostgreSQL writes it; names match in any case of letters.
    pub name: &'static str,
    /// The first major with this definition, 10 standing for itself and all before.
    pub first: u8,
    /// The last major with it.
    pub last: u8,
    /// When it can be changed.
    pub context: Context,
    /// Whether `postgres --describe-config` lists it; the developers' and the preset ones are left out there.
    pub(crate) is_described: bool,
    /// What values it takes.
    pub kind: Kind,
}

/// When a parameter can be changed, `context` of `pg_settings`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::EnumString)]
#[strum(serialize_all = "kebab-case")]
pub enum Context {
    /// The parameter can never be changed.
    Internal,
    /// With a restart of PostgreSQL.
    Postmaster,
    /// With a reload.
    Sighup,
    /// With a reload for new sessions, or by a superuser as a session starts.
    SuperuserBackend,
    /// With a reload for new sessions, or as a session starts.
    Backend,
    /// With a reload, or by a superuser.
    Superuser,
    /// With a reload, or by anybody for their session.
    User,
}

/// What values a parameter takes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    /// `on`, `off` and the like.
    Bool,
    /// A whole number: least, greatest, and unit if it has one (`8kB`, `ms`).
    Integer(i64, i64, &'static str),
    /// A number: least, greatest, and unit if it has one.
    Real(f64, f64, &'static str),
    /// One of these words, in any case of letters.
    Enum(&'static [&'static str]),
    /// One of these words or a boolean.
    EnumBool(&'static [&'static str]),
    /// Any string.
    Text,
}

/// How a value fits a [`Kind`].
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fit {
    /// It is one of the values.
    Fits,
    /// It is a number below or above the limits; the nearest limit.
    Outside(f64),
    /// It cannot be read as such a value.
    Unreadable,
}

impl Parameter {
    pub(super) const fn new(
        name: &'static str,
        first: u8,
        last: u8,
        context: Context,
        is_described: bool,
        kind: Kind,
    ) -> Self {
        Self { name, first, last, context, is_described, kind }
    }

    /// All definitions of a name, oldest major first; none if no major from 10 on has it.
    pub fn definitions(name: &str) -> &'static [Self] {
        let lower = |name: &'static str| name.bytes().map(|letter| letter.to_ascii_lowercase());
        let sought = || name.bytes().map(|letter| letter.to_ascii_lowercase());
        let start = PARAMETERS.partition_point(|parameter| lower(parameter.name).lt(sought()));
        let rest = &PARAMETERS[start..];
        &rest[..rest.iter().take_while(|parameter| parameter.name.eq_ignore_ascii_case(name)).count()]
    }

    /// Whether any major has a parameter whose name begins with this text.
    pub fn has_name_beginning_with(prefix: &str) -> bool {
        PARAMETERS.iter().any(|it| it.name.get(..prefix.len()).is_some_and(|start| start.eq_ignore_ascii_case(prefix)))
    }

    /// The parameter in the known major that is nearest to a version. For a statement about that version, ask
    /// [`Server`](crate::postgresql::server::Server).
    pub fn find(name: &str, version: PostgresVersion) -> Option<&'static Self> {
        let major = known_major(version);
        Self::definitions(name).iter().find(|parameter| (parameter.first..=parameter.last).contains(&major))
    }

    /// All parameters of a version.
    pub fn all(version: PostgresVersion) -> impl Iterator<Item = &'static Self> {
        PARAMETERS.iter().filter(move |parameter| (parameter.first..=parameter.last).contains(&known_major(version)))
    }

    /// The parameter of a version whose name is most alike, if one is alike: at most two letters differ.
    pub fn nearest(name: &str, version: Option<PostgresVersion>) -> Option<&'static str> {
        let name = name.to_ascii_lowercase();
        let (oldest, newest) = match version.map(known_major) {
            Some(major) => (major, major),
            None => KNOWN_MAJORS.into_inner(),
        };
        let is_there = |parameter: &&Self| parameter.first <= newest && oldest <= parameter.last;
        let of_similar_length = BY_NAME_LENGTH.iter().take(name.len() + 3).skip(name.len().saturating_sub(2));
        let candidates = of_similar_length.flatten().copied().filter(is_there);
        // Each letter that a parameter lacks is a difference, and these are faster to count.
        let lacks = |parameter: &Self, letter: &u8| !parameter.name.bytes().any(|it| it.eq_ignore_ascii_case(letter));
        let foreign = |parameter: &Self| name.bytes().filter(|it| it.is_ascii() && lacks(parameter, it)).nth(2);
        let distances = candidates.filter(|parameter| foreign(parameter).is_none()).map(|parameter| {
            (strsim::damerau_levenshtein(&name, &parameter.name.to_ascii_lowercase()), parameter.name)
        });
        distances.filter(|(distance, name)| *distance <= 2 && 3 * distance < name.len()).min().map(|(_, name)| name)
    }

    /// Whether PostgreSQL takes two values of a parameter for the same: other spellings of a boolean, other units, another
    /// name of the same word. Of a parameter that no major version has, only equal texts are.
    ///
    /// Source: src/backend/utils/misc/guc_tables.c, PostgreSQL 18.
    pub fn is_same(name: &str, one: &Value, other: &Value) -> bool {
        if python::reads_alike(one, other) {
            return true;
        }
        let word = |value: &Value| {
            let text = python::exposed(value).trim().to_lowercase();
            let truth = boolean(&text).map(|truth| if truth { "on" } else { "off" }.to_owned());
            let text = truth.unwrap_or(text);
            let alias = ALIASES.iter().find(|(known, alias, _)| known.eq_ignore_ascii_case(name) && *alias == text);
            alias.map_or(text, |(_, _, word)| (*word).to_owned())
        };
        let is_equal = |definition: &Self| match definition.kind {
            Kind::Integer(_, _, base) => {
                let unit = Some(base).filter(|unit| !unit.is_empty());
                let number = python::parse_int(one, unit);
                number.is_some() && number == python::parse_int(other, unit)
            }
            Kind::Real(_, _, base) => {
                let unit = Some(base).filter(|unit| !unit.is_empty());
                let number = python::parse_real(one, unit);
                number.is_some() && number == python::parse_real(other, unit)
            }
            Kind::Bool | Kind::Enum(_) | Kind::EnumBool(_) => word(one) == word(other),
            Kind::Text => false,
        };
        Self::definitions(name).iter().rfind(|it| it.kind != Kind::Text).is_some_and(is_equal)
    }

    /// Whether a change takes effect with a restart of PostgreSQL alone.
    pub fn needs_restart(&self) -> bool {
        self.context == Context::Postmaster
    }
}

/// Words that PostgreSQL takes for another word, by parameter.
const ALIASES: [(&str, &str, &str); 6] = [
    ("wal_level", "archive", "replica"),
    ("wal_level", "hot_standby", "replica"),
    ("wal_compression", "on", "pglz"),
    ("client_min_messages", "debug", "debug2"),
    ("log_min_messages", "debug", "debug2"),
    ("log_min_error_statement", "debug", "debug2"),
];

/// A boolean as PostgreSQL reads it: any beginning of a word that is the beginning of no other.
///
/// Source: src/backend/utils/adt/bool.c, `parse_bool_with_len`, PostgreSQL 18.
pub(super) fn boolean(text: &str) -> Option<bool> {
    let begins = |word: &str| !text.is_empty() && word.starts_with(text);
    match text {
        "1" => Some(true),
        "0" => Some(false),
        "o" => None,
        "on" => Some(true),
        _ if begins("true") || begins("yes") => Some(true),
        _ if begins("off") || begins("false") || begins("no") => Some(false),
        _ => None,
    }
}

/// The major whose parameters a version is taken to have.
fn known_major(version: PostgresVersion) -> u8 {
    version.major().clamp(*KNOWN_MAJORS.start(), *KNOWN_MAJORS.end())
}

impl Kind {
    /// How a value fits, as Patroni reads it.
    ///
    /// Source: patroni/postgresql/validator.py, `Bool.transform`, `Number.transform`, `Enum.transform` and
    /// `EnumBool.transform`, 4.1.5.
    pub fn fit(&self, value: &Value) -> Fit {
        let readable = |is_readable| if is_readable { Fit::Fits } else { Fit::Unreadable };
        let is_word = |words: &[&str]| words.contains(&python::exposed(value).to_lowercase().as_str());
        let within = |number: Option<f64>, least: f64, greatest: f64| match number {
            None => Fit::Unreadable,
            Some(number) if number < least => Fit::Outside(least),
            Some(number) if greatest < number => Fit::Outside(greatest),
            Some(_) => Fit::Fits,
        };
        let unit = |unit: &'static str| Some(unit).filter(|unit| !unit.is_empty());
        match *self {
            Self::Bool => readable(python::parse_bool(value).is_some()),
            Self::Integer(least, greatest, base) => {
                let number = python::parse_int(value, unit(base)).map(|number| number as f64);
                within(number, least as f64, greatest as f64)
            }
            Self::Real(least, greatest, base) => within(python::parse_real(value, unit(base)), least, greatest),
            Self::Enum(words) => readable(is_word(words)),
            Self::EnumBool(words) => readable(python::parse_bool(value).is_some() || is_word(words)),
            Self::Text => Fit::Fits,
        }
    }

    /// What it takes, in words: `a boolean`, `a whole number from 64 to 2147483647 (unit kB)`.
    pub fn describe(&self) -> String {
        let range = |least: &dyn std::fmt::Display, greatest: &dyn std::fmt::Display, unit: &str| {
            let unit = if unit.is_empty() { String::new() } else { format!(", in units of {unit}") };
            format!("from {least} to {greatest}{unit}")
        };
        match *self {
            Self::Bool => "a boolean".to_owned(),
            Self::Integer(least, greatest, unit) => format!("a whole number {}", range(&least, &greatest, unit)),
            Self::Real(least, greatest, unit) => format!("a number {}", range(&least, &greatest, unit)),
            Self::Enum(words) => format!("one of {}", words.join(", ")),
            Self::EnumBool(words) => format!("a boolean or one of {}", words.join(", ")),
            Self::Text => "a string".to_owned(),
        }
    }
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "the test compares with recorded output")]
mod tests {
    use std::collections::BTreeMap;
    use std::fs;

    use super::*;

    #[test]
    fn the_table_is_sorted_and_its_majors_are_disjoint() {
        for pair in PARAMETERS.windows(2) {
            let (one, two) = (pair[0].name.to_ascii_lowercase(), pair[1].name.to_ascii_lowercase());
            assert!(one < two || one == two && pair[0].last < pair[1].first, "{one}");
        }
    }

    /// Every line of `postgres --describe-config` of every major is in the table, and the table contains no more.
    #[test]
    fn the_table_equals_what_servers_describe() {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../fixtures/oracle/postgresql/describe-config");
        for major in KNOWN_MAJORS {
            let text = fs::read_to_string(format!("{folder}/{major}.tsv")).expect("the recording is readable");
            let lines = text.lines().map(|line| line.split('\t').collect::<Vec<_>>());
            let recorded: BTreeMap<&str, Vec<&str>> = lines.map(|fields| (fields[0], fields[1..].to_vec())).collect();
            let version = PostgresVersion::of_major(major);
            for (name, facts) in &recorded {
                let parameter = Parameter::find(name, version).unwrap_or_else(|| panic!("{major}: no {name}"));
                assert!(parameter.is_described, "{major}: {name}");
                assert_eq!(facts[0], format!("{:?}", parameter.context).to_lowercase().replace("userb", "user-b"));
                let (kind, limits) = match parameter.kind {
                    Kind::Bool => ("BOOLEAN", None),
                    Kind::Integer(least, greatest, _) => ("INTEGER", Some((least as f64, greatest as f64))),
                    Kind::Real(least, greatest, _) => ("REAL", Some((least, greatest))),
                    Kind::Enum(_) | Kind::EnumBool(_) => ("ENUM", None),
                    Kind::Text => ("STRING", None),
                };
                assert_eq!(facts[1], kind, "{major}: {name}");
                let close = |text: &str, number: f64| {
                    let told: f64 = text.parse().expect("a limit is a number");
                    (told - number).abs() <= 1e-5 * number.abs()
                };
                let same = limits.is_none_or(|(least, greatest)| close(facts[2], least) && close(facts[3], greatest));
                assert!(same, "{major}: {name} {limits:?} {facts:?}");
            }
            let told = PARAMETERS.iter().filter(|row| row.is_described && (row.first..=row.last).contains(&major));
            assert_eq!(told.count(), recorded.len(), "{major}");
        }
    }

    #[test]
    fn values_in_other_spellings_are_the_same() {
        let text = |text: &str| Value::String(text.into());
        let check = |name: &str, one: &Value, other: &Value, expected: bool| {
            assert_eq!(Parameter::is_same(name, one, other), expected, "{name} {one:?} {other:?}");
        };
        check("wal_level", &text("hot_standby"), &text("Replica"), true);
        check("wal_level", &text("hot_standby"), &text("logical"), false);
        for spelling in ["on", "ON", "true", "t", "yes", "y", "1"] {
            check("hot_standby", &text(spelling), &Value::Bool(true), true);
            check("hot_standby", &text(spelling), &Value::Bool(false), false);
        }
        check("wal_log_hints", &Value::Int(1), &text("on"), true);
        check("synchronous_commit", &Value::Bool(false), &text("off"), true);
        check("synchronous_commit", &text("remote_write"), &text("on"), false);
        check("max_connections", &text("100"), &Value::Int(100), true);
        check("max_connections", &text("0x64"), &Value::Int(100), true);
        check("max_connections", &text("many"), &text("several"), false);
        check("wal_keep_size", &text("1GB"), &text("1024MB"), true);
        check("wal_keep_size", &Value::Int(128), &text("128MB"), true);
        check("wal_keep_size", &Value::Int(128), &text("128kB"), false);
        check("checkpoint_completion_target", &text("0.90"), &Value::Float(0.9), true);
        check("search_path", &text("public"), &text("Public"), false);
        check("app.setting", &text("on"), &Value::Bool(true), false);
    }

    #[test]
    fn finds_names() {
        let check = |name: &str, major: u8, expected: Option<&str>| {
            let found = Parameter::find(name, PostgresVersion::of_major(major));
            assert_eq!(found.map(|parameter| parameter.name), expected, "{name}");
        };
        check("datestyle", 16, Some("DateStyle"));
        check("wal_keep_segments", 12, Some("wal_keep_segments"));
        check("wal_keep_segments", 13, None);
        check("io_method", 19, Some("io_method"));
        let nearest = |name: &str, expected: Option<&str>| {
            assert_eq!(Parameter::nearest(name, Some(PostgresVersion::of_major(16))), expected, "{name}");
        };
        nearest("max_connection", Some("max_connections"));
        nearest("shared_bufers", Some("shared_buffers"));
        nearest("io_metod", None);
        nearest("something_else", None);
    }
}
