//! What the lines of `pg_hba.conf` and `pg_ident.conf` mean to each major of PostgreSQL, and why it refuses some.
//!
//! Source: src/backend/libpq/hba.c, `parse_hba_line`, `parse_hba_auth_opt` and `parse_ident_line`, PostgreSQL 10 to 18;
//! `tests/oracle/postgresql/compare_hba.py` compares with the servers.

mod address;
mod connection;
mod fault;
mod method;
mod options;
mod pattern;

use std::ops::Range;

use strum::VariantArray;

use crate::postgresql::version::PostgresVersion;
use crate::syntax::hba::{Dialect, Field, Line, Value};

pub use crate::postgresql::hba::address::Addresses;
pub use crate::postgresql::hba::connection::Connection;
pub use crate::postgresql::hba::fault::{Fault, Part, Refusal};
pub use crate::postgresql::hba::method::Method;
pub use crate::postgresql::hba::options::Options;

/// The majors whose files are known.
pub const MAJORS: std::ops::RangeInclusive<u8> = 10..=19;

/// The major that has every method, so that it reads the lines of any other one.
pub const MOST_LENIENT_MAJOR: u8 = 18;

/// The known major whose reading of the files counts for a version, or for an unknown one.
pub fn reading_major(version: Option<PostgresVersion>) -> u8 {
    version.map_or(MOST_LENIENT_MAJOR, |version| version.major().clamp(*MAJORS.start(), *MAJORS.end()))
}

/// The directives that name other files, and the first major that has them.
const INCLUDES: ([&str; 3], u8) = (["include", "include_dir", "include_if_exists"], 16);

/// What a line of `pg_hba.conf` is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// A rule.
    Rule(Rule),
    /// The rules of other files stand here: `include` and the like.
    Include,
}

/// A rule: the first one that matches a connection decides.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rule {
    /// The kind of connections.
    pub connection: Connection,
    /// The databases, any of which matches.
    pub databases: Vec<Value>,
    /// The roles, any of which matches.
    pub roles: Vec<Value>,
    /// Where clients connect from.
    pub addresses: Addresses,
    /// The places of the address and the mask; `None` on a socket.
    pub address_place: Option<Range<usize>>,
    /// How the client proves who it is.
    pub method: Method,
    /// The place of the method.
    pub method_place: Range<usize>,
    /// What the method is to do.
    pub options: Options,
    /// The place of the whole line.
    pub place: Range<usize>,
}

/// How a major splits its files; of one that is not known as the nearest one.
pub fn dialect(major: u8) -> Dialect {
    let max_value_bytes = match major {
        ..=10 => Some(255),
        // Since the minors of 2023.
        11..=15 => Some(10_239),
        16.. => None,
    };
    Dialect { joins_lines: 14 <= major, splits_at_return: major < 19, max_value_bytes }
}

/// Reads a line of `pg_hba.conf`.
///
/// # Errors
///
/// Whoever wrote it: PostgreSQL refuses the line, and with it the whole file.
pub fn read(line: &Line, major: u8) -> Result<Record, Refusal> {
    if let Some(place) = &line.too_long {
        return Err(Refusal::new(Fault::TooLong, place.clone()));
    }
    if is_include(line, major) {
        return Ok(Record::Include);
    }
    let mut reader = Reader { line, at: 0, major };
    let connection = reader.connection()?;
    let databases = reader.names(Part::Database)?;
    let roles = reader.names(Part::Role)?;
    let (addresses, address_place) = match connection {
        Connection::Local => (Addresses::Socket, None),
        _ => reader.addresses().map(|(addresses, place)| (addresses, Some(place)))?,
    };
    let (method, method_place) = reader.method(connection)?;
    let fields = line.fields.get(reader.at..).unwrap_or_default();
    let options = Options::read(fields, connection, method, major)?;
    options.check(method, major).map_err(|fault| Refusal::new(fault, method_place.clone()))?;
    let place = line.place.clone();
    Ok(Record::Rule(Rule {
        connection,
        databases,
        roles,
        addresses,
        address_place,
        method,
        method_place,
        options,
        place,
    }))
}

/// Reads a line of `pg_ident.conf`.
///
/// # Errors
///
/// Whoever wrote it: PostgreSQL refuses the line, and with it the whole file.
pub fn read_ident(line: &Line, major: u8) -> Result<(), Refusal> {
    if let Some(place) = &line.too_long {
        return Err(Refusal::new(Fault::TooLong, place.clone()));
    }
    if is_include(line, major) {
        return Ok(());
    }
    let mut reader = Reader { line, at: 0, major };
    reader.only(Part::Map)?;
    let system_user = reader.only(Part::SystemUser)?;
    let role = reader.only(Part::Role)?;
    let patterns = [(10, system_user), (16, role)].into_iter().filter(|(since, _)| *since <= major);
    patterns.into_iter().try_for_each(|(_, value)| check_pattern(value))
}

/// The first major with a connection type, a method, an option or a directive of this name.
pub fn introduced(name: &str) -> Option<u8> {
    let (directives, since) = INCLUDES;
    let connections = Connection::ALL.iter().map(|(known, _, since)| (*known, *since));
    let methods = Method::VARIANTS.iter().map(|method| (method.name(), method.introduced_in()));
    let mut known = directives.map(|known| (known, since)).into_iter().chain(connections).chain(methods);
    known.find(|(known, _)| *known == name).map(|(_, since)| since).or_else(|| Options::introduced(name))
}

/// Whether a line names other files.
fn is_include(line: &Line, major: u8) -> bool {
    let (directives, since) = INCLUDES;
    let first = line.fields.first().and_then(|field| field.values.first());
    since <= major && line.fields.len() == 2 && first.is_some_and(|value| directives.contains(&value.text.as_str()))
}

fn check_pattern(value: &Value) -> Result<(), Refusal> {
    let is_broken = value.text.strip_prefix('/').is_some_and(pattern::is_broken);
    if is_broken { Err(Refusal::new(Fault::Pattern, value.place.clone())) } else { Ok(()) }
}

/// Reads the fields of a line one by one.
struct Reader<'a> {
    line: &'a Line,
    at: usize,
    major: u8,
}

impl<'a> Reader<'a> {
    fn field(&mut self, part: Part) -> Result<&'a Field, Refusal> {
        let field = self.line.fields.get(self.at);
        self.at += 1;
        field.ok_or_else(|| Refusal::new(Fault::Missing(part), self.line.place.clone()))
    }

    /// The value of a field that may have one alone. That of a file is not known.
    fn only(&mut self, part: Part) -> Result<&'a Value, Refusal> {
        let field = self.field(part)?;
        match field.values.as_slice() {
            [value] => Ok(value),
            _ => Err(Refusal::new(Fault::Several(part), field.place())),
        }
    }

    fn connection(&mut self) -> Result<Connection, Refusal> {
        let value = self.only(Part::Connection)?;
        let known = Connection::ALL.iter().find(|(name, _, since)| *name == value.text && *since <= self.major);
        let refusal = || Refusal::new(Fault::Connection, value.place.clone());
        known.map(|(_, connection, _)| *connection).ok_or_else(refusal)
    }

    /// Databases or roles; since 16 they may be regular expressions.
    fn names(&mut self, part: Part) -> Result<Vec<Value>, Refusal> {
        let field = self.field(part)?;
        if 16 <= self.major {
            field.values.iter().try_for_each(check_pattern)?;
        }
        Ok(field.values.clone())
    }

    fn addresses(&mut self) -> Result<(Addresses, Range<usize>), Refusal> {
        let value = self.only(Part::Address)?;
        let refusal = |fault| Refusal::new(fault, value.place.clone());
        let is_last = self.line.fields.len() <= self.at;
        if is_last && Method::find(&value.text, self.major).is_some() {
            return Err(Refusal::new(Fault::Missing(Part::Address), self.line.place.clone()));
        }
        let (addresses, needs_mask) = Addresses::read(value).map_err(refusal)?;
        if !needs_mask {
            return Ok((addresses, value.place.clone()));
        }
        let is_method =
            |field: &Field| field.values.iter().any(|value| Method::find(&value.text, self.major).is_some());
        if self.line.fields.get(self.at).is_none_or(is_method) {
            return Err(refusal(Fault::Missing(Part::Mask)));
        }
        let mask = self.only(Part::Mask)?;
        let masked = addresses.masked(&mask.text).map_err(|fault| Refusal::new(fault, mask.place.clone()))?;
        Ok((masked, value.place.start..mask.place.end))
    }

    fn method(&mut self, connection: Connection) -> Result<(Method, Range<usize>), Refusal> {
        let value = self.only(Part::Method)?;
        let refusal = |fault| Refusal::new(fault, value.place.clone());
        let found = Method::find(&value.text, self.major).ok_or_else(|| refusal(Fault::Method))?;
        match (found, connection) {
            // On a socket they are one.
            (Method::Ident, Connection::Local) => Ok((Method::Peer, value.place.clone())),
            (Method::Gss, Connection::Local) => Err(refusal(Fault::NotOnSocket)),
            (Method::Peer, Connection::Local) => Ok((found, value.place.clone())),
            (Method::Peer, _) => Err(refusal(Fault::OnlyOnSocket)),
            (Method::Cert, connection) if connection != Connection::HostSsl => Err(refusal(Fault::OnlyWithTls)),
            _ => Ok((found, value.place.clone())),
        }
    }
}
