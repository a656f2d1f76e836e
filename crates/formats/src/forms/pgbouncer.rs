//! The configuration of PgBouncer. Of a connection string only hosts and ports are kept.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use patrolint_model::probe::Probe;

use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "a configuration of PgBouncer",
    shape: Shape::Foreign,
    example: ("pgbouncer.ini", "; pools\n[databases]\n* = port=5432\n[pgbouncer]\nlisten_port = 6432\n"),
    read,
};

/// The settings in seconds that matter in a switchover, with their defaults.
///
/// Source: PgBouncer 1.18, etc/pgbouncer.ini.
const TIMES: [(&str, f64); 3] = [("dns_max_ttl", 15.0), ("query_wait_timeout", 120.0), ("server_login_retry", 15.0)];

/// No more files are included, which also ends a circle.
const MAX_INCLUDES: usize = 32;

/// A line of the section `[databases]`.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Database {
    /// The name that clients ask for, or `*`.
    pub name: String,
    /// The included file that has it; `None` for the main file.
    pub file: Option<String>,
    /// The line of the file.
    pub line: usize,
    /// The hosts that it leads to in turn; `localhost` for a socket.
    pub hosts: Vec<String>,
    /// The port on each of them.
    pub port: u16,
}

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let facts = facts(text.text, &BTreeMap::new()).filter(|_| text.is_finished_configuration())?;
    Some(Ok(Content::Probes(vec![Probe::of_tool("pgbouncer", facts)])))
}

/// The texts of the files that a configuration includes, by their paths.
pub fn included(text: &str, read: impl Fn(&str) -> Option<String>) -> BTreeMap<String, String> {
    let paths = |text: &str| text.lines().filter_map(included_path).map(str::to_owned).collect::<Vec<_>>();
    let (mut files, mut wanted) = (BTreeMap::new(), paths(text));
    for _ in 0..MAX_INCLUDES {
        // A relative path depends on the directory in which PgBouncer was started.
        if let Some(path) = wanted.pop().filter(|path| path.starts_with('/'))
            && let Some(text) = read(&path)
        {
            wanted.extend(paths(&text));
            files.insert(path, text);
        }
    }
    files
}

fn included_path(line: &str) -> Option<&str> {
    line.trim().strip_prefix("%include").map(str::trim)
}

/// Each line with its file and number. An `%include` is replaced by the lines of its file, if that is known.
fn lines<'a>(
    text: &'a str,
    included: &'a BTreeMap<String, String>,
) -> impl Iterator<Item = (&'a str, Option<&'a str>, usize)> {
    let (mut open, mut budget) = (vec![(None, text.lines().zip(1..))], 0..MAX_INCLUDES);
    std::iter::from_fn(move || {
        loop {
            let (file, rest) = open.last_mut()?;
            let Some((line, number)) = rest.next() else {
                open.pop();
                continue;
            };
            match included_path(line).and_then(|path| included.get_key_value(path)).filter(|_| budget.next().is_some())
            {
                Some((path, text)) => open.push((Some(path.as_str()), text.lines().zip(1..))),
                None => return Some((line.trim(), *file, number)),
            }
        }
    })
}

/// The names in the `auth_file` of a configuration. `None` if that cannot be read, or if other users can log in, too.
pub fn users(
    text: &str,
    included: &BTreeMap<String, String>,
    read: impl Fn(&str) -> Option<String>,
) -> Option<BTreeSet<String>> {
    let lines =
        Vec::from_iter(lines(text, included).map(|(line, ..)| line).filter(|line| !line.starts_with([';', '#'])));
    let setting = |wanted: &str| {
        let pairs = lines.iter().filter_map(|line| line.split_once('='));
        pairs.rev().find(|(name, _)| name.trim() == wanted).map(|(_, value)| value.trim())
    };
    let admits_others = matches!(setting("auth_type"), Some("any" | "hba" | "ldap" | "pam"))
        || lines.iter().any(|line| line.contains("auth_user") || included_path(line).is_some());
    let list = read(setting("auth_file").filter(|path| path.starts_with('/') && !admits_others)?)?;
    let names = list.lines().filter_map(|line| line.trim().strip_prefix('"')?.split('"').next());
    // With a quote missing, the text would run into the password.
    Some(names.filter(|name| !name.contains(char::is_whitespace)).map(str::to_owned).collect())
}

/// What decides whether a client gets through, by its kind and name: each password in the `auth_file`, where each database leads, and
/// some settings. The member's `own` host and port are left out. The values are secret, and only for a comparison.
pub fn definitions(
    text: &str,
    included: &BTreeMap<String, String>,
    own: (&str, u16),
    read: impl Fn(&str) -> Option<String>,
) -> BTreeMap<(&'static str, String), String> {
    const DEFAULTS: [(&str, &str); 5] = [
        ("auth_query", ""),
        ("auth_user", ""),
        ("client_tls_sslmode", "disable"),
        ("ignore_startup_parameters", ""),
        ("pool_mode", "session"),
    ];
    let mut found = BTreeMap::from(DEFAULTS.map(|(name, value)| (("setting", name.to_owned()), value.to_owned())));
    found.insert(("limit", "max_client_conn".to_owned()), "100".to_owned());
    let mut section = "";
    for (line, ..) in lines(text, included).filter(|(line, ..)| !line.starts_with([';', '#'])) {
        section = line.strip_prefix('[').and_then(|rest| rest.split(']').next()).unwrap_or(section);
        match (section, line.split_once('=').map(|(name, value)| (name.trim(), value.trim()))) {
            ("databases", Some((name, value))) => {
                found.extend(
                    database(name, value, None, 0).map(|it| (("database", it.name.clone()), route(&it, value, own))),
                );
            }
            ("pgbouncer", Some(("auth_file", path))) if path.starts_with('/') => {
                let list = read(path).unwrap_or_default();
                let users = list
                    .lines()
                    .filter_map(|line| line.trim().strip_prefix('"')?.split_once('"'))
                    .filter(|(name, _)| is_name(name));
                found.extend(users.map(|(name, secret)| (("user", name.to_owned()), secret.trim().to_owned())));
            }
            ("pgbouncer", Some((name, value))) => {
                let kind = if name == "max_client_conn" { "limit" } else { "setting" };
                found.entry((kind, name.to_owned())).and_modify(|known| *known = value.replace(' ', ""));
            }
            _ => {}
        }
    }
    found
}

fn route(database: &Database, mut connection: &str, (own_host, own_port): (&str, u16)) -> String {
    let is_own = |host: &String| ["localhost", "127.0.0.1", "::1", own_host].contains(&host.as_str());
    let (hosts, port) = (
        Vec::from_iter(database.hosts.iter().filter(|host| !is_own(host))),
        Some(database.port).filter(|it| *it != own_port),
    );
    let mut others = BTreeMap::from([("dbname", database.name.clone())]);
    while let Some((key, tail)) = connection.split_once('=') {
        let value;
        (value, connection) = split_value(tail.trim_start());
        others.extend(
            ["auth_user", "dbname", "password", "user"].contains(&key.trim()).then(|| (key.trim(), value.to_string())),
        );
    }
    json!([hosts, port, others]).to_string()
}

/// The facts of a text and the files that it includes; `None` if it is anything but a configuration of PgBouncer.
pub fn facts(text: &str, included: &BTreeMap<String, String>) -> Option<Value> {
    let (mut section, mut has_main_section, mut has_includes) = (None, false, false);
    let (mut databases, mut settings) = (Vec::new(), Vec::new());
    for (line, file, number) in lines(text, included) {
        if line.is_empty() || line.starts_with([';', '#']) {
            continue;
        }
        if line.starts_with("%include") {
            has_includes = true;
        } else if let Some((name, _)) = line.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            section = Some(["databases", "peers", "pgbouncer", "users"].into_iter().find(|known| *known == name)?);
            has_main_section |= name == "pgbouncer";
        } else {
            let (name, value) = line.split_once('=')?;
            match section? {
                "databases" => databases.extend(database(name.trim(), value, file, number)),
                "pgbouncer" => settings.push((name.trim(), value.trim(), file, number)),
                _ => {}
            }
        }
    }
    // The last definition of a database counts.
    let mut names = BTreeSet::new();
    databases.reverse();
    databases.retain(|database| names.insert(database.name.clone()));
    databases.reverse();
    // An inventory of Ansible can have groups of these names, but no setting of PgBouncer.
    let is_setting = |name: &str| ["auth_", "listen_", "pool_", "unix_"].iter().any(|start| name.starts_with(start));
    let has_settings = has_main_section && settings.iter().any(|(name, ..)| is_setting(name));
    if !has_settings && databases.is_empty() {
        return None;
    }
    let setting = |wanted: &str| settings.iter().rfind(|(name, ..)| *name == wanted);
    let text_of = |name: &str| setting(name).map(|(_, value, ..)| *value).unwrap_or_default();
    let list = |name: &str| text_of(name).split(',').map(str::trim).filter(|item| is_name(item)).collect::<Vec<_>>();
    let addresses: Vec<String> = databases
        .iter()
        .flat_map(|database| database.hosts.iter().map(|host| format!("{host}:{}", database.port)))
        .collect();
    let mut facts = json!({
        "addresses": addresses,
        "databases": databases,
        "has_includes": has_includes,
        "is_partial": has_includes,
        "has_settings": has_settings,
        "listen_addresses": list("listen_addr"),
        "listen_port": text_of("listen_port").parse::<u16>().unwrap_or(6432),
        "admin_user": list("admin_users").first(),
    "pools_transactions": matches!(text_of("pool_mode"), "transaction" | "statement"),
    });
    for (name, default) in TIMES {
        let seconds = text_of(name).parse::<f64>().unwrap_or(default).ceil() as u32;
        let (file, line) = setting(name).map(|(.., file, line)| (file, line)).unzip();
        facts[name] = json!({"seconds": seconds, "file": file, "line": line});
    }
    Some(facts)
}

fn database(name: &str, connection: &str, file: Option<&str>, line: usize) -> Option<Database> {
    let name = Some(name.trim_matches('"')).filter(|name| *name == "*" || is_name(name))?;
    let mut database = Database {
        name: name.to_owned(),
        file: file.map(str::to_owned),
        line,
        hosts: vec!["localhost".to_owned()],
        port: 5432,
    };
    let mut rest = connection;
    while let Some((key, tail)) = rest.split_once('=') {
        let value;
        (value, rest) = split_value(tail.trim_start());
        match key.trim() {
            "host" if !value.starts_with(['/', '@']) => {
                database.hosts = value.split(',').map(str::trim).filter(|it| is_name(it)).map(str::to_owned).collect();
            }
            "port" => database.port = value.parse().ok()?,
            _ => {}
        }
    }
    Some(database)
}

/// The first value of a connection string, and what follows it. Inside quotes, a quote is written twice.
fn split_value(text: &str) -> (&str, &str) {
    let Some(quoted) = text.strip_prefix('\'') else {
        return text.split_once(char::is_whitespace).unwrap_or((text, ""));
    };
    let mut from = 0;
    while let Some(end) = quoted[from..].find('\'').map(|offset| from + offset) {
        if !quoted[end + 1..].starts_with('\'') {
            return (&quoted[..end], &quoted[end + 1..]);
        }
        from = end + 2;
    }
    ("", "")
}

fn is_name(text: &str) -> bool {
    (1..=253).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:".contains(&byte))
}
