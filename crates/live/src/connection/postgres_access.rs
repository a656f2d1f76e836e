//! How a node's configuration reaches PostgreSQL: its own addresses, and its three roles.

use patrolint_model::config::effective::{Section, Setting};

use crate::client::address::Address;
use crate::client::postgresql::Server;
use crate::client::postgresql::login::Parameters;
use crate::connection::{is_true, server, split_host_port, text};

/// The parameters of a role in `postgresql.authentication` that are used, beside `username`.
const PARAMETERS: [&str; 11] = [
    "password",
    "sslmode",
    "sslrootcert",
    "sslcrl",
    "sslcrldir",
    "sslcert",
    "sslkey",
    "sslpassword",
    "sslnegotiation",
    "gssencmode",
    "channel_binding",
];

/// Where libpq's usual builds look for the socket.
const SOCKET_DIRECTORIES: [&str; 2] = ["/var/run/postgresql", "/tmp"];

/// What a configuration contains about PostgreSQL.
#[derive(Clone, Default)]
pub struct PostgresAccess {
    /// The name of the node.
    pub(crate) member: Option<String>,
    /// The address that it publishes.
    pub published: Option<Address>,
    /// The addresses that Patroni itself connects to, on the node.
    pub(crate) local: Vec<Server>,
    /// The role with which Patroni manages PostgreSQL.
    pub(crate) superuser: Option<Parameters>,
    /// The role of the standbys.
    pub(crate) replication: Option<Parameters>,
    /// The role of pg_rewind, if it is not the superuser.
    pub(crate) rewind: Option<Parameters>,
}

impl PostgresAccess {
    /// Reads the merged configuration.
    pub fn of(settings: &Section) -> Self {
        let Some(section) = settings.get("postgresql").and_then(Setting::section) else { return Self::default() };
        let role = |name: &str| {
            let role = section.at(&["authentication", name]).or_else(|| section.get(name))?.section()?;
            let user = text(role, "username").map(|user| ("user".to_owned(), user));
            let database = text(section, "database").map(|database| ("dbname".to_owned(), database));
            let others = PARAMETERS.iter().filter_map(|name| Some(((*name).to_owned(), text(role, name)?)));
            Some(Parameters(others.chain(user).chain(database).collect()))
        };
        let listen = text(section, "listen").and_then(|listen| split_host_port(&listen));
        let local =
            listen.map(|(hosts, port)| local_servers(section, &hosts, port.unwrap_or(5432))).unwrap_or_default();
        let published = text(section, "connect_address").and_then(|address| split_host_port(&address));
        Self {
            member: text(settings, "name"),
            published: published.map(|(host, port)| server("postgres", &host, port.unwrap_or(5432))),
            local,
            superuser: role("superuser"),
            replication: role("replication"),
            rewind: role("rewind"),
        }
    }
}

/// Source: patroni/postgresql/config.py, `ConfigHandler.resolve_connection_addresses`, 4.1.5.
fn local_servers(section: &Section, hosts: &str, port: u16) -> Vec<Server> {
    let hosts: Vec<&str> = hosts.split(',').map(str::trim).collect();
    let has_localhost = hosts.iter().any(|host| ["*", "0.0.0.0", "127.0.0.1", "localhost", "::"].contains(host));
    let host = hosts.first().copied().filter(|_| !has_localhost).unwrap_or("localhost");
    let configured = section.get("parameters").and_then(Setting::section);
    let directories: Vec<String> = match configured.and_then(|it| text(it, "unix_socket_directories")) {
        _ if !is_true(section, "use_unix_socket") => Vec::new(),
        Some(list) => list.split(',').map(str::trim).filter(|it| it.starts_with('/')).map(str::to_owned).collect(),
        None => SOCKET_DIRECTORIES.map(str::to_owned).to_vec(),
    };
    let socket =
        |directory| Server { address: server("postgres", "localhost", port), socket_directory: Some(directory) };
    let tcp = Server { address: server("postgres", host, port), socket_directory: None };
    directories.into_iter().map(socket).chain([tcp]).collect()
}
