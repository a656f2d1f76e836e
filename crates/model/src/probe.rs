//! Probes: facts about PostgreSQL, a host or another program, as named sections of JSON.
//!
//! A probe is stored as one line for each section, because psql prints each query's answer by itself, and one query that is
//! denied must not hide the others.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The version of the format.
pub(crate) const PROBE_VERSION: u32 = 1;

/// How every line of a probe begins.
pub const LINE_START: &str = "{\"patrolint_probe\":";

/// The section under which a failed login is stored.
const CONNECTION: &str = "connection";

/// The tool probe with the `results` of the replication logins that a `member` has tried at the others, by their names.
pub const REPLICA_LOGINS: &str = "replica_logins";

/// The tool probe with the addresses that each host name in `pg_hba.conf` matches on the host of a `member`.
pub const HBA_NAMES: &str = "hba_names";

/// The tool probe with the `names` of the members that `init` has seen to be removed.
pub const REMOVED_MEMBERS: &str = "removed_members";

/// The tool probe that says whether a `member` can use the backup repository.
pub const BACKUP_ACCESS: &str = "backup_access";

/// Why nothing at all could be read from a server.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FailedLogin {
    /// What the failure shows about the server.
    pub kind: LoginFailure,
    /// The cause, for people.
    pub reason: String,
}

/// What a failed login shows about the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum LoginFailure {
    /// It gave no answer, or nothing listens there.
    Silence,
    /// It runs, and has no free connection.
    NoRoom,
    /// It runs, and refuses every client because it is starting or shutting down.
    NotReady,
    /// It runs, and refuses the password.
    Password,
    /// It runs, and wants another role, another host, or a password that it did not get.
    Credentials,
    /// Any other failure.
    #[serde(other)]
    Other,
}

impl FailedLogin {
    /// The reason must not contain a secret.
    pub fn new(kind: LoginFailure, reason: impl Into<String>) -> Self {
        Self { kind, reason: reason.into() }
    }
}

impl LoginFailure {
    /// Whether the server has answered, and so runs.
    pub fn shows_server(self) -> bool {
        !matches!(self, Self::Silence | Self::Other)
    }

    /// Whether the server turns away every client, whatever its credentials are.
    pub fn concerns_all_clients(self) -> bool {
        matches!(self, Self::NoRoom | Self::NotReady)
    }
}

/// What a probe is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ProbeLayer {
    /// A running PostgreSQL server.
    Sql,
    /// The machine of a member.
    Host,
    /// Another program, such as a proxy or a backup tool. The name of its only section says which.
    Tool,
}

/// Facts from one source. It holds only fields that are known to be harmless.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Probe {
    /// What it is about.
    pub layer: ProbeLayer,
    /// The cluster, if the collector knew it.
    pub scope: Option<String>,
    /// The member, if the collector knew it.
    pub member: Option<String>,
    /// The sections that were read.
    pub sections: Map<String, Value>,
    /// The sections that could not be read, each with the reason.
    pub errors: BTreeMap<String, String>,
    /// The SQLSTATE of each of those errors that is the server's own, and not a lack of rights or of time.
    pub sqlstates: BTreeMap<String, String>,
    /// Why no section could be read.
    pub failed_login: Option<FailedLogin>,
}

/// Why a text is no usable probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProbeError {
    /// A line was cut, wrapped or edited.
    #[error("line {0} is cut off or damaged; send the file as psql wrote it")]
    Damaged(usize),
    /// A later patrolint wrote it.
    #[error("it has format {0}, and this patrolint reads format {PROBE_VERSION}; use a newer patrolint")]
    Newer(u32),
}

#[derive(Deserialize, Serialize)]
struct Line {
    patrolint_probe: u32,
    layer: ProbeLayer,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    scope: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    member: Option<String>,
    section: String,
    #[serde(default, skip_serializing_if = "Value::is_null")]
    value: Value,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    /// Only in the line of a failed login. Earlier releases did not write it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    failure: Option<LoginFailure>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sqlstate: Option<String>,
}

impl Probe {
    /// The record of something that patrolint got no access to. It prevents an all-clear.
    pub fn of_unread(what: &str, reason: &str) -> Self {
        Self::of_tool("unread", serde_json::json!({"what": what, "reason": reason}))
    }

    /// The same for the host of a member. A silent host has not answered in time.
    pub fn of_unread_host(member: &str, reason: &str, is_silent: bool) -> Self {
        let what = format!("the host of {member}");
        let facts = serde_json::json!({"what": what, "host_of": member, "reason": reason, "is_silent": is_silent});
        Self::of_tool("unread", facts)
    }

    /// A probe without sections.
    pub fn new(layer: ProbeLayer) -> Self {
        Self {
            layer,
            scope: None,
            member: None,
            sections: Map::new(),
            errors: BTreeMap::new(),
            sqlstates: BTreeMap::new(),
            failed_login: None,
        }
    }

    /// The probe of another program; `facts` is an object.
    pub fn of_tool(kind: &str, facts: Value) -> Self {
        let mut probe = Self::new(ProbeLayer::Tool);
        probe.add(kind, facts);
        probe
    }

    /// Adds a section. A list continues the list that the section has already.
    pub fn add(&mut self, section: &str, value: Value) {
        match (self.sections.get_mut(section), value) {
            (Some(Value::Array(known)), Value::Array(more)) => known.extend(more),
            (_, value) => _ = self.sections.insert(section.to_owned(), value),
        }
    }

    /// Notes why a section could not be read. The reason must not contain a secret.
    pub fn add_error(&mut self, section: &str, reason: impl Into<String>) {
        self.errors.insert(section.to_owned(), reason.into());
    }

    /// A field of a section; null if there is none.
    pub fn field(&self, section: &str, field: &str) -> &Value {
        self.sections.get(section).map_or(&Value::Null, |value| &value[field])
    }

    /// About how much memory it takes, in bytes.
    pub fn size(&self) -> usize {
        fn size(value: &Value) -> usize {
            size_of::<(String, Value)>()
                + match value {
                    Value::String(text) => text.len(),
                    Value::Array(items) => items.iter().map(size).sum(),
                    Value::Object(fields) => fields.values().map(size).sum(),
                    _ => 0,
                }
        }
        size_of::<Self>() + self.sections.values().map(size).sum::<usize>()
    }

    /// The probe as a file.
    pub fn to_lines(&self) -> String {
        let line = |section: &str| Line {
            patrolint_probe: PROBE_VERSION,
            layer: self.layer,
            scope: self.scope.clone(),
            member: self.member.clone(),
            section: section.to_owned(),
            value: Value::Null,
            error: None,
            failure: None,
            sqlstate: None,
        };
        let values = self.sections.iter().map(|(section, value)| Line { value: value.clone(), ..line(section) });
        let errors = self.errors.iter().map(|(section, reason)| Line {
            error: Some(reason.clone()),
            sqlstate: self.sqlstates.get(section).cloned(),
            ..line(section)
        });
        let login = self.failed_login.iter().map(|login| Line {
            error: Some(login.reason.clone()),
            failure: Some(login.kind),
            ..line(CONNECTION)
        });
        let lines = values.chain(errors).chain(login);
        lines.map(|line| serde_json::to_string(&line).expect("a tree of JSON can be written") + "\n").collect()
    }

    /// The probes in a text. Other lines, such as psql's messages, are passed over.
    ///
    /// `migrate` gives the kind of a failed login that an earlier release has stored with its reason alone.
    ///
    /// # Errors
    ///
    /// A line of a probe is damaged, or of a newer format.
    pub fn read_all(text: &str, migrate: fn(&str) -> LoginFailure) -> Result<Vec<Self>, ProbeError> {
        let mut probes: Vec<Self> = Vec::new();
        for (index, text) in text.lines().enumerate() {
            let Some(start) = text.find(LINE_START) else { continue };
            let version = text[start + LINE_START.len()..].split(',').next().and_then(|it| it.trim().parse().ok());
            if let Some(version) = version.filter(|version| PROBE_VERSION < *version) {
                return Err(ProbeError::Newer(version));
            }
            let line: Line = serde_json::from_str(&text[start..]).map_err(|_| ProbeError::Damaged(index + 1))?;
            let member = line.member.filter(|name| !name.is_empty());
            let mut probe = probes
                .pop_if(|last| (last.layer, &last.member) == (line.layer, &member) && !last.ends_before(&line.section))
                .unwrap_or_else(|| Self { scope: line.scope, member, ..Self::new(line.layer) });
            match line.error {
                Some(reason) if line.section == CONNECTION => {
                    let kind = line.failure.unwrap_or_else(|| migrate(&reason));
                    probe.failed_login = Some(FailedLogin { kind, reason });
                }
                Some(reason) => {
                    probe.sqlstates.extend(line.sqlstate.map(|state| (line.section.clone(), state)));
                    probe.add_error(&line.section, reason);
                }
                None => probe.add(&line.section, line.value),
            }
            probes.push(probe);
        }
        Ok(probes)
    }

    /// Whether this section begins another probe, as where the outputs of several members are in one file.
    fn ends_before(&self, section: &str) -> bool {
        self.layer == ProbeLayer::Tool || self.sections.get(section).is_some_and(|known| !known.is_array())
    }
}

/// The kind of probe that has asked the PostgreSQL of a member without a key.
pub const FORMER_MEMBER: &str = "former_member";
