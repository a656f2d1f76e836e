//! What is known about the parameters of one server. Only this file decides whether the built-in table speaks for a version.

use serde_json::{Map, Value as Json};

use crate::postgresql::parameter::{Context, KNOWN_MAJORS, Kind, Parameter};
use crate::postgresql::version::PostgresVersion;
use crate::probe::Probe;

/// The units that `pg_settings` has in a build with the usual block sizes.
const UNITS: [&str; 8] = ["", "B", "kB", "8kB", "MB", "ms", "s", "min"];

/// A PostgreSQL server, as far as its parameters are concerned.
#[derive(Clone, Copy, Debug)]
pub struct Server<'a> {
    /// Its version.
    pub version: PostgresVersion,
    /// The section `parameters` of its probe, which comes from `pg_settings`.
    reported: Option<&'a Map<String, Json>>,
}

/// How a server defines a parameter.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Definition {
    /// When it can be changed.
    pub context: Context,
    /// What values it takes.
    pub kind: Kind,
    /// See [`Parameter::is_described`].
    pub(crate) is_described: bool,
}

/// Whether a server has a parameter.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Lookup {
    /// It has it.
    Found(Definition),
    /// It does not have it.
    Absent,
    /// Neither the server nor the built-in table says.
    Unknown,
}

impl<'a> Server<'a> {
    /// A server of which only the version is known.
    pub fn of_version(version: PostgresVersion) -> Self {
        Self { version, reported: None }
    }

    /// Takes the parameters from the first probe that lists them. A probe of another major does not count, because the user can
    /// ask about the next version.
    pub fn new(version: PostgresVersion, probes: impl IntoIterator<Item = &'a Probe>) -> Self {
        let has_major = |probe: &&Probe| probed_version(probe).is_some_and(|it| it.major() == version.major());
        let mut probes = probes.into_iter().filter(has_major);
        Self { version, reported: probes.find_map(|probe| probe.sections.get("parameters")?.as_object()) }
    }

    /// Whether it is newer than every major that patrolint knows.
    pub fn has_unknown_major(self) -> bool {
        *KNOWN_MAJORS.end() < self.version.major()
    }

    /// Whether the server itself or the built-in table tells which parameters it has.
    pub fn has_known_parameters(self) -> bool {
        self.reported.is_some() || !self.has_unknown_major()
    }

    /// Looks up a parameter, in any case of letters.
    pub fn lookup(self, name: &str) -> Lookup {
        let recorded = Parameter::find(name, self.version).map(Definition::of);
        match self.reported.map(|reported| reported.get(&name.to_ascii_lowercase())) {
            Some(Some(row)) => Definition::of_row(row, recorded).map_or(Lookup::Unknown, Lookup::Found),
            Some(None) => Lookup::Absent,
            None if self.has_unknown_major() => Lookup::Unknown,
            None => recorded.map_or(Lookup::Absent, Lookup::Found),
        }
    }

    /// The definition of a parameter that the server is known to have.
    pub fn definition(self, name: &str) -> Option<Definition> {
        match self.lookup(name) {
            Lookup::Found(definition) => Some(definition),
            Lookup::Absent | Lookup::Unknown => None,
        }
    }
}

impl Definition {
    /// The definition in a row of the built-in table.
    pub fn of(parameter: &Parameter) -> Self {
        Self { context: parameter.context, kind: parameter.kind, is_described: parameter.is_described }
    }

    /// Reads `context,vartype,min_val,max_val,unit`. What a probe lacks comes from the built-in table.
    fn of_row(row: &Json, recorded: Option<Self>) -> Option<Self> {
        let mut columns = row.as_str()?.split(',');
        let mut next = || columns.next().unwrap_or_default();
        let (context, vartype, least, greatest, unit) = (next(), next(), next(), next(), next());
        let unit = UNITS.into_iter().find(|known| *known == unit);
        let kind = match vartype {
            "bool" => Kind::Bool,
            "integer" => Kind::Integer(least.parse().ok()?, greatest.parse().ok()?, unit?),
            "real" => Kind::Real(least.parse().ok()?, greatest.parse().ok()?, unit?),
            // PostgreSQL takes more words than pg_settings lists, so no value is judged by them.
            "enum" => Kind::Enum(&[]),
            "string" => Kind::Text,
            _ => return None,
        };
        let context: Context = context.parse().ok()?;
        let is_described = recorded.map_or(context != Context::Internal, |it| it.is_described);
        Some(Self { context, kind, is_described })
    }

    /// Whether a change takes effect with a restart of PostgreSQL alone.
    pub fn needs_restart(&self) -> bool {
        self.context == Context::Postmaster
    }
}

/// The version of the server that an SQL probe was read from.
pub fn probed_version(probe: &Probe) -> Option<PostgresVersion> {
    PostgresVersion::of_number(probe.field("server", "version_num").as_u64()?.into())
}
