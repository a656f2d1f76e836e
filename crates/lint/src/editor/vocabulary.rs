//! What may be written at a place, and what it means; from the tables that the rules use.

use strum::VariantArray;

use patrolint_evidence::snapshot::node::Given;
use patrolint_model::config::role::{general_key, holds_parameters};
use patrolint_model::config::schema;
use patrolint_model::config::schema::{Document, Key, Kind, Standing};
use patrolint_model::postgresql::hba::{MOST_LENIENT_MAJOR, Method, reading_major};
use patrolint_model::postgresql::parameter;
use patrolint_model::postgresql::parameter::{Context, KNOWN_MAJORS, Parameter};
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::version::PatroniVersion;

use crate::editor::cursor::Cursor;
use crate::keys::table;

/// The words of `pg_hba.conf` but for the methods, each with the numbers of the fields that take it.
const ACCESS: [(&str, &[usize], &str); 12] = [
    ("local", &[0], "A connection over a Unix socket."),
    ("host", &[0], "A connection over TCP, encrypted or not."),
    ("hostssl", &[0], "A connection over TCP with TLS."),
    ("hostnossl", &[0], "A connection over TCP without TLS."),
    ("hostgssenc", &[0], "A connection over TCP that GSSAPI encrypts."),
    ("hostnogssenc", &[0], "A connection over TCP that GSSAPI does not encrypt."),
    ("all", &[1, 2, 3], "Any database, user or address. As a database it does not match physical replication."),
    ("replication", &[1], "Physical replication, as between the members."),
    ("sameuser", &[1], "The database that has the name of the user."),
    ("samerole", &[1], "A database that has the name of one of the user's roles."),
    ("samehost", &[3], "Any address of the server itself."),
    ("samenet", &[3], "Any address in a network to which the server is attached."),
];

/// A kind of place.
pub(crate) enum Place<'p> {
    /// A line of `pg_hba`.
    Access,
    /// A section of a configuration.
    Section(Document, &'p [&'p str]),
}

/// What may be written.
pub(crate) struct Proposal {
    pub name: &'static str,
    pub is_key: bool,
    /// In Markdown; may be empty.
    pub description: String,
}

impl<'p> Place<'p> {
    /// Below these keys, in a file that holds this configuration.
    pub fn of(path: &'p [&'p str], file: Document) -> Self {
        match path {
            [.., list, "[]"] if general_key(list) == "pg_hba" => Self::Access,
            ["bootstrap", "dcs", rest @ ..] | ["spec", "patroni", "dynamicConfiguration", rest @ ..] => {
                Self::Section(Document::Dynamic, rest)
            }
            path => Self::Section(file, path),
        }
    }

    /// What the key or word at the cursor means, in Markdown.
    pub fn describe(&self, cursor: &Cursor<'_>) -> Option<String> {
        let Self::Section(document, section) = *self else {
            return access(cursor, None).into_iter().find(|it| it.name == cursor.word).map(|it| it.description);
        };
        let name = cursor.key.unwrap_or(cursor.word);
        let of_patroni = row(document, section, name).filter(|key| !key.path.ends_with('*')).map(key);
        let of_postgres = Parameter::definitions(name).last().filter(|_| holds_parameters(section)).map(parameter);
        let parts: Vec<String> = of_patroni.into_iter().chain(of_postgres).collect();
        (!parts.is_empty()).then(|| format!("**{name}**\n\n{}", parts.join("\n\n")))
    }

    /// The name of the setting at the cursor for `show config`, unless it is a section.
    pub fn setting(&self, cursor: &Cursor<'_>) -> Option<String> {
        let Self::Section(document, section) = *self else { return None };
        let path = [section, &[cursor.key.unwrap_or(cursor.word)]].concat();
        (!path.contains(&"[]") && path[0] != "bootstrap" && schema::names_below(document, &path).is_empty())
            .then(|| path.join("."))
    }

    /// What the given releases accept at the cursor.
    pub fn proposals(&self, cursor: &Cursor<'_>, given: Given) -> Vec<Proposal> {
        let postgres = given.postgres.unwrap_or(PostgresVersion::of_major(*KNOWN_MAJORS.end()));
        let value = |name| Proposal { name, is_key: false, description: String::new() };
        match (self, cursor.key) {
            _ if cursor.before.contains('#') => Vec::new(),
            (Self::Access, _) => access(cursor, given.postgres),
            (Self::Section(_, section), Some(name)) if holds_parameters(section) => {
                let words = match Parameter::find(name, postgres).map(|it| it.kind) {
                    Some(parameter::Kind::Bool) => vec!["on", "off"],
                    Some(parameter::Kind::Enum(words)) => words.to_vec(),
                    Some(parameter::Kind::EnumBool(words)) => words
                        .iter()
                        .copied()
                        .chain(["on", "off"].into_iter().filter(|it| !words.contains(it)))
                        .collect(),
                    _ => Vec::new(),
                };
                words.into_iter().map(value).collect()
            }
            (Self::Section(_, section), None) if holds_parameters(section) => {
                let all = Parameter::all(postgres).filter(|it| it.context != Context::Internal);
                all.map(|it| Proposal { name: it.name, is_key: true, description: parameter(it) }).collect()
            }
            (Self::Section(document, section), Some(name)) => {
                row(*document, section, name).into_iter().flat_map(|row| words(&row.kind)).map(value).collect()
            }
            (Self::Section(document, section), None) => {
                let release = given.patroni.unwrap_or_else(PatroniVersion::newest);
                let is_read =
                    |row: &&Key| row.is_in(release) && (row.standing == Standing::Current || given.patroni.is_some());
                let proposal = |name| {
                    Some(Proposal {
                        name,
                        is_key: true,
                        description: key(row(*document, section, name).filter(is_read)?),
                    })
                };
                schema::names_below(*document, section)
                    .into_iter()
                    .filter(|name| !matches!(*name, "*" | "[]"))
                    .filter_map(proposal)
                    .collect()
            }
        }
    }
}

/// Also that of a key that stands in the wrong configuration.
fn row(document: Document, section: &[&str], name: &str) -> Option<&'static Key> {
    [document, Document::Dynamic, Document::Local]
        .into_iter()
        .find_map(|it| schema::find(it, &[section, &[name]].concat()))
}

fn words(kind: &Kind) -> Vec<&'static str> {
    match kind {
        Kind::Boolean(_) => vec!["true", "false"],
        Kind::Enum { values, .. } => values.to_vec(),
        Kind::Or(kinds) => kinds.iter().flat_map(words).collect(),
        Kind::Lenient(kind, others) => words(kind).into_iter().chain(others.iter().flat_map(words)).collect(),
        _ => Vec::new(),
    }
}

fn key(key: &Key) -> String {
    let [summary, facts @ ..] = table::cells(key);
    let facts = table::COLUMNS[1..].iter().zip(facts).filter(|(_, fact)| !fact.is_empty());
    facts.fold(summary + "\n", |text, (title, fact)| format!("{text}\n- {title}: {fact}"))
}

fn parameter(it: &Parameter) -> String {
    let effect = match it.context {
        Context::Internal => "never",
        _ if it.needs_restart() => "with a restart of PostgreSQL",
        _ => "with a reload",
    };
    format!(
        "In PostgreSQL {} to {}:\n\n- value: {}\n- a change takes effect: {effect}",
        it.first,
        it.last,
        it.kind.describe()
    )
}

fn access(cursor: &Cursor<'_>, postgres: Option<PostgresVersion>) -> Vec<Proposal> {
    let fields: Vec<&str> = cursor.before.trim_start_matches(['"', '\'']).split_whitespace().collect();
    let field = fields.len() + usize::from(fields.len() == 3 && fields[0] == "local");
    let words = ACCESS
        .iter()
        .filter(|(_, fields, _)| fields.contains(&field))
        .map(|(name, _, text)| (*name, (*text).to_owned()));
    let has_method = fields.iter().skip(3).any(|name| Method::find(name, MOST_LENIENT_MAJOR).is_some());
    let exists = |name: &str| Method::find(name, reading_major(postgres)).is_some();
    let methods = Method::VARIANTS.iter().filter(|method| 4 <= field && !has_method && exists(method.name()));
    let methods = methods.map(|method| {
        let remark = match method {
            Method::Trust => " It requires nothing: every client that matches gets in.",
            Method::Reject => " It refuses every client that matches.",
            _ if method.sends_password() => " The client sends its password as it is: use it with hostssl only.",
            _ => "",
        };
        (method.name(), format!("A method of authentication.{remark}"))
    });
    words.chain(methods).map(|(name, description)| Proposal { name, is_key: false, description }).collect()
}
