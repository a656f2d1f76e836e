//! PgBouncer as a service: its port, its settings, and the databases that no unknown value decides.

use std::collections::BTreeMap;

use patrolint_formats::forms::pgbouncer;

use crate::services::setting::{MASK, Setting, is_address_list};
use crate::services::texts::{Document, Texts, known};
use crate::services::{Port, ProxyFile, Service, ServiceKind};

/// The keys of a database whose values are no secret.
const HARMLESS_KEYS: [&str; 10] = [
    "auth_user",
    "dbname",
    "host",
    "max_db_connections",
    "min_pool_size",
    "pool_mode",
    "pool_size",
    "port",
    "reserve_pool",
    "user",
];

pub(super) fn service(file: &Document, texts: &mut Texts<'_>) -> Service {
    let mut service = Service::new(ServiceKind::Pgbouncer);
    let (mut section, mut unknown_lines) = ("", Vec::new());
    for (line, number) in file.text.lines().map(str::trim).zip(1_u64..) {
        if let Some(name) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            section = name;
        }
        let Some((name, value)) = line.split_once('=').filter(|_| !line.starts_with([';', '#'])) else { continue };
        let (name, value) = (name.trim(), value.trim());
        if !is_address_list(name) {
            continue;
        }
        if section == "pgbouncer" {
            service.settings.insert(name.to_owned(), texts.setting(name, known(value), &file.place(value)));
        } else if section == "databases" {
            texts.show(&file.place(name));
            let (setting, is_routed) = database(file, value, texts);
            unknown_lines.extend((!is_routed).then_some(number));
            service.settings.insert(format!("database {name}"), setting);
        }
    }
    let mut pooler = pgbouncer::facts(&file.known_lines(), &BTreeMap::new()).unwrap_or_default();
    if let Some(databases) = pooler.get_mut("databases").and_then(|it| it.as_array_mut()) {
        databases.retain(|database| database["line"].as_u64().is_some_and(|line| !unknown_lines.contains(&line)));
    }
    // An included file may replace any setting above it.
    let is_partial = pooler["has_includes"] != false || file.has_unknown_lines();
    if let Some(setting) = service.settings.get("listen_port").filter(|_| !is_partial)
        && let Some(number) = setting.text().and_then(|text| text.parse().ok())
        && let Some(addresses) = service.settings.get("listen_addr")
    {
        let addresses = addresses.text().map_or(vec![None], |list| list.split(',').map(Some).collect());
        service.ports = addresses.into_iter().map(|address| Port::new(address, number, setting.span)).collect();
        service.has_all_ports = true;
    }
    let source = texts.span(&file.place(&file.text)).source;
    let is_partial = is_partial || !unknown_lines.is_empty();
    Service { file: Some(ProxyFile { source, backends: Vec::new(), pooler, is_partial, doubt: None }), ..service }
}

/// A connection string, and whether its host and port are known.
fn database(file: &Document, connection: &str, texts: &mut Texts<'_>) -> (Setting, bool) {
    let (mut shown, mut is_routed, mut is_quoted) = (Vec::new(), true, false);
    for word in connection.split_whitespace() {
        // What follows a quote may be a part of a password.
        is_quoted |= word.contains('\'');
        let key = word.split('=').next().unwrap_or_default();
        is_routed &= known(if matches!(key, "host" | "port" | "") { word } else { key }).is_some();
        let is_harmless = !is_quoted && HARMLESS_KEYS.contains(&key) && is_address_list(word);
        if is_harmless {
            texts.show(&file.place(word));
        }
        shown.push(if is_harmless { word } else { MASK });
    }
    let (value, span) = (known(connection).map(str::to_owned), texts.span(&file.place(connection)));
    (Setting { value, shown: shown.join(" "), span }, is_routed)
}
