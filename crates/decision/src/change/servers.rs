//! Applies a change to what was read from the servers, so that the rules see them as they would be after Patroni has written its files.
//!
//! The sections keep the form that `probe.sql` gives them.

use serde_json::{Map, Value as Json, json};

use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_model::postgresql::hba;
use patrolint_model::postgresql::parameter::{Kind, Parameter};
use patrolint_model::postgresql::server::Server;
use patrolint_model::probe::Probe;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Value;

use crate::change::cluster::NodeChanges;
use crate::change::{Change, Effect, Order, Remark};

const PATRONIS_FILE: &str = "postgresql.conf";
pub(super) const LIBRARY_SETTINGS: [&str; 3] =
    ["archive_library", "session_preload_libraries", "shared_preload_libraries"];

/// The new value of a parameter in Patroni's file.
pub(super) struct Assignment<'a> {
    pub name: &'a str,
    pub kind: Kind,
    pub value: Option<&'a Value>,
    pub needs_restart: bool,
}

/// Applies the changes of one member. Returns the parameters that stay as they are, because `ALTER SYSTEM` overrides them.
pub fn apply(cluster: &mut ClusterSnapshot, node: &NodeChanges) -> Vec<String> {
    let mut overridden = Vec::new();
    for change in node.changes_of_server().iter().filter(|change| change.effect < Effect::Bootstrap) {
        let assignment = Assignment::of(change, server_of(cluster, node));
        let mut server = cluster.probes.sql.get_mut(&node.name);
        if let Some(server) = server.as_mut().filter(|_| change.path == ["postgresql", "pg_hba"]) {
            replace_hba(server, change.after.as_ref(), "postgresql.pg_hba");
        }
        let Some(assignment) = assignment else { continue };
        let mut is_pending = assignment.needs_restart;
        if let Some(server) = server {
            if server.field("file_settings", assignment.name)["file"] == "postgresql.auto.conf" {
                overridden.push(assignment.name.to_owned());
                continue;
            }
            is_pending &= assignment
                .running_value()
                .is_none_or(|value| server.field("settings", assignment.name)["setting"] != value);
            assignment.write(server, is_pending);
        }
        if let Some(host) = cluster.probes.hosts.get_mut(&node.name) {
            assignment.write_to_host(host);
        }
        if is_pending {
            let shrinks = change.effect == Effect::RestartPostgresql(Some(Order::PrimaryFirst));
            cluster.expected_restarts.entry(node.name.clone()).or_default().push((assignment.name.to_owned(), shrinks));
        }
    }
    overridden
}

/// What is known about the parameters of a member's PostgreSQL.
pub(super) fn server_of<'a>(cluster: &'a ClusterSnapshot, node: &NodeChanges) -> Option<Server<'a>> {
    Some(Server::new(node.postgres?, cluster.sql_probes_for(Some(&node.name))))
}

impl<'a> Assignment<'a> {
    pub(super) fn of(change: &'a Change, server: Option<Server<'_>>) -> Option<Self> {
        let [section, parameters, name] = change.path.as_slice() else { return None };
        let definition = Parameter::definitions(name).last();
        let own_kind = server.and_then(|server| Some(server.definition(name)?.kind));
        (section == "postgresql" && parameters == "parameters").then(|| Self {
            name: definition.map_or(name, |it| it.name),
            kind: own_kind.or(definition.map(|it| it.kind)).unwrap_or(Kind::Text),
            value: match &change.remark {
                Some(Remark::NewValueLeftOut) => None,
                Some(Remark::OutOfRange(limit)) => Some(limit),
                _ => change.after.as_ref(),
            },
            needs_restart: matches!(change.effect, Effect::RestartPostgresql(_)),
        })
    }

    fn file_value(&self) -> Option<String> {
        let value = self.value?;
        Some(match (self.kind, python::parse_bool(value)) {
            (Kind::Bool | Kind::Enum(_) | Kind::EnumBool(_), Some(is_on)) => {
                if is_on { "on" } else { "off" }.to_owned()
            }
            (Kind::Enum(_) | Kind::EnumBool(_), _) => python::str(value).to_lowercase(),
            _ => python::str(value),
        })
    }

    /// As `pg_settings` has it, which is without a unit.
    pub(super) fn running_value(&self) -> Option<String> {
        match self.kind {
            Kind::Integer(_, _, unit) => {
                Some(python::parse_int(self.value?, Some(unit).filter(|it| !it.is_empty()))?.to_string())
            }
            _ => self.file_value(),
        }
    }

    pub(super) fn write(&self, server: &mut Probe, is_pending: bool) {
        let text = self.file_value();
        let first_word = text.as_deref().and_then(|text| text.split_whitespace().next()?.rsplit('/').next());
        let program = first_word.filter(|_| self.name == "archive_command");
        let unit =
            if let Kind::Integer(_, _, unit) = self.kind { Some(unit).filter(|it| !it.is_empty()) } else { None };
        let entry = |setting: &String| json!({"setting": setting, "shown": text, "unit": unit, "program": program, "file": PATRONIS_FILE, "source": "configuration file"});
        replace(server, "file_settings", self.name, text.as_ref().map(entry));
        if !self.needs_restart {
            replace(server, "settings", self.name, self.running_value().as_ref().map(entry));
        } else if let Some(Json::Object(running)) = fields(server, "settings").and_then(|all| all.get_mut(self.name)) {
            running.insert("pending_restart".to_owned(), is_pending.into());
        }
        if self.name == "default_transaction_read_only" {
            replace(server, "server", "read_only", Some((text.as_deref() == Some("on")).into()));
        }
        // What was found about the old value no longer holds.
        for (section, field) in [("libraries", "setting"), ("paths", "setting"), ("file_errors", "name")] {
            rows(server, section).into_iter().for_each(|rows| rows.retain(|row| row[field] != self.name));
        }
        if self.name == "archive_command" {
            rows(server, "archive_paths").into_iter().for_each(Vec::clear);
        }
        if LIBRARY_SETTINGS.contains(&self.name) {
            self.look_up_libraries(server);
        }
    }

    fn look_up_libraries(&self, server: &mut Probe) {
        let Some(installed) = server.field("installed", "libraries").as_array().cloned() else { return };
        let Some(rows) = rows(server, "libraries") else { return };
        for name in libraries(self.value).iter().filter_map(|it| listed_name(it)) {
            let is_installed = installed.iter().any(|it| it == name);
            rows.push(json!({"setting": self.name, "name": name, "file": PATRONIS_FILE, "line": null, "is_installed": is_installed}));
        }
    }

    fn write_to_host(&self, host: &mut Probe) {
        let bytes = |unit, factor: i128| {
            i64::try_from(python::parse_int(self.value?, Some(unit))?.checked_mul(factor)?).ok().map(Json::from)
        };
        match self.name {
            "huge_pages" => {
                replace(host, "settings", "huge_pages", Some(self.file_value().as_deref().unwrap_or("try").into()))
            }
            "shared_buffers" => replace(host, "settings", "shared_buffers_bytes", bytes("8kB", 8 << 10)),
            "max_wal_size" => replace(host, "settings", "max_wal_size_bytes", bytes("MB", 1 << 20)),
            _ => {}
        }
        for section in ["libraries", "scripts", "tls_files"] {
            rows(host, section).into_iter().for_each(|rows| rows.retain(|row| row["what"] != self.name));
        }
    }
}

pub(super) fn libraries(value: Option<&Value>) -> Vec<String> {
    let text = value.map(python::str).unwrap_or_default();
    text.split(',').map(|name| name.trim().trim_matches('"').to_owned()).filter(|name| !name.is_empty()).collect()
}

/// The name under which the section `installed` would list a library. It leaves some out.
pub(super) fn listed_name(library: &str) -> Option<&str> {
    let name = library.trim_start_matches("$libdir/").trim_end_matches(".so");
    (!name.contains(['/', '*']) && !name.contains("_and_") && !name.starts_with("lib")).then_some(name)
}

/// Patroni leaves the file alone if the list is empty or gone. PostgreSQL keeps its old rules if a line is invalid, which PTL163 reports.
pub(super) fn replace_hba(server: &mut Probe, list: Option<&Value>, file: &str) {
    let lines = hba_lines(list, major(server));
    let row = |(index, line): (usize, &patrolint_model::syntax::hba::Line)| {
        let fields = Vec::from_iter(
            line.fields.iter().map(|field| Vec::from_iter(field.values.iter().map(|it| it.text.as_str()))),
        );
        let word = |at: usize| fields.get(at)?.first().copied();
        let (address, netmask, method) = match (word(0)?, word(3)?.split_once('/')) {
            ("local", _) => (None, None, word(3)?),
            (_, Some((address, length))) => (Some(address), Some(length), word(4)?),
            _ if word(4)?.contains(['.', ':']) => (word(3), word(4), word(5)?),
            _ => (word(3), None, word(4)?),
        };
        let is_known = !fields[1..3].iter().flatten().any(|name| name.starts_with('@') || name.contains("***"));
        is_known.then(|| {
            json!({
                "file": file, "line": index + 1, "type": word(0), "databases": fields[1], "users": fields[2],
                "address": address, "netmask": netmask, "method": method,
            })
        })
    };
    if !lines.is_empty() {
        let rows: Option<Json> = lines.iter().enumerate().map(row).collect();
        rows.into_iter().for_each(|rows| replace(server, "access", "lines", Some(rows)));
        replace(server, "hba", "lines", Some(lines.len().into()));
        replace(server, "hba", "invalid_lines", Some(json!([])));
    }
}

pub(super) fn hba_lines(list: Option<&Value>, major: u8) -> Vec<patrolint_model::syntax::hba::Line> {
    let Some(Value::Sequence(items)) = list else { return Vec::new() };
    let text = Vec::from_iter(items.iter().map(|item| python::str(&item.value))).join("\n");
    patrolint_model::syntax::hba::lines(&text, hba::dialect(major))
}

pub(super) fn major(server: &Probe) -> u8 {
    server.field("server", "version_num").as_u64().and_then(|it| u8::try_from(it / 10_000).ok()).unwrap_or_default()
}

fn fields<'a>(probe: &'a mut Probe, section: &str) -> Option<&'a mut Map<String, Json>> {
    probe.sections.get_mut(section)?.as_object_mut()
}

fn rows<'a>(probe: &'a mut Probe, section: &str) -> Option<&'a mut Vec<Json>> {
    probe.sections.get_mut(section)?.as_array_mut()
}

/// Sets or removes a field of a section that was read.
pub(super) fn replace(probe: &mut Probe, section: &str, name: &str, value: Option<Json>) {
    let Some(fields) = fields(probe, section) else { return };
    match value {
        Some(value) => fields.insert(name.to_owned(), value),
        None => fields.remove(name),
    };
}
