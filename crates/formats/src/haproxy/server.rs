//! The options of `server` and `default-server`.

use serde::{Deserialize, Serialize};

use crate::haproxy::grammar;
use crate::haproxy::words::{harmless_name, host_and_port, milliseconds};

/// A server of a backend.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct Server {
    /// Its name, which need not be that of a member.
    pub name: String,
    /// The line of the file.
    pub(crate) line: usize,
    /// Where sessions go; `None` for a socket or a variable.
    pub host: Option<String>,
    /// `None` if it depends on the port that the client used.
    pub port: Option<u16>,
    /// Where and how often it is checked.
    pub check: ServerCheck,
    /// Whether it is `disabled`.
    pub is_disabled: bool,
    /// Whether it has `weight 0`, and so gets no sessions.
    pub is_drained: bool,
    /// Whether it has `on-marked-down shutdown-sessions`.
    pub(crate) closes_sessions: bool,
    /// Whether sessions begin with a header of the PROXY protocol.
    pub sends_proxy_header: bool,
    /// `maxconn`; `None` means no limit.
    pub max_sessions: Option<u32>,
    /// Whether sessions begin with a TLS handshake that does not name PostgreSQL's protocol, which every PostgreSQL refuses.
    #[serde(default)]
    wraps_in_tls: bool,
    /// Whether its line has a keyword that may change where clients go.
    #[serde(default)]
    pub(crate) has_unknown_keyword: bool,
    #[serde(skip)]
    pub(super) health_check: Option<String>,
    #[serde(skip)]
    uses_tls: bool,
    #[serde(skip)]
    has_postgres_alpn: bool,
    #[serde(skip)]
    has_authority: bool,
    #[serde(skip)]
    verifies: Option<bool>,
    #[serde(skip)]
    pub(super) has_agent: bool,
    #[serde(skip)]
    pub(super) track: Option<String>,
}

/// The part of a health check that each server sets for itself.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct ServerCheck {
    /// Whether the server has `check`.
    pub is_enabled: bool,
    /// The host that is asked.
    pub host: Option<String>,
    /// The port that is asked.
    pub port: Option<u16>,
    /// Whether the check uses TLS.
    pub uses_tls: bool,
    /// Whether it can present a certificate (`crt`).
    pub has_certificate: bool,
    /// Whether it begins with a header of the PROXY protocol.
    pub sends_proxy_header: bool,
    /// `inter`
    pub(crate) interval_ms: u64,
    /// The longest time until a change of state is noticed, in either direction.
    pub(crate) detection_ms: u64,
    #[serde(skip)]
    fast_interval_ms: Option<u64>,
    #[serde(skip)]
    down_interval_ms: Option<u64>,
    #[serde(skip)]
    fall: u16,
    #[serde(skip)]
    rise: u16,
    #[serde(skip)]
    has_address: bool,
}

/// The arguments of `http-check connect`.
#[derive(Clone, Debug, Default)]
pub(super) struct CheckConnection {
    pub host: Option<String>,
    pub port: Option<u16>,
    pub uses_tls: bool,
    pub sends_proxy_header: bool,
    /// Without `default`, the server's options for TLS and the PROXY protocol do not apply.
    pub uses_server_options: bool,
}

impl Default for ServerCheck {
    fn default() -> Self {
        Self {
            is_enabled: false,
            host: None,
            port: None,
            uses_tls: false,
            has_certificate: false,
            sends_proxy_header: false,
            interval_ms: 2000,
            detection_ms: 0,
            fast_interval_ms: None,
            down_interval_ms: None,
            fall: 3,
            rise: 2,
            has_address: false,
        }
    }
}

impl Server {
    /// The server of a line, with these as its defaults.
    pub(super) fn with(&self, name: &str, address: &str, options: &[&str], line: usize) -> Self {
        let (host, port) = host_and_port(address);
        let mut server = Self { name: harmless_name(name).unwrap_or("?").to_owned(), line, host, port, ..self.clone() };
        server.set(options);
        server
    }

    pub(super) fn set(&mut self, options: &[&str]) {
        self.has_unknown_keyword |= grammar::has_unknown_server_keyword(options);
        let mut options = options.iter().copied();
        while let Some(option) = options.next() {
            let mut value = || options.next().unwrap_or_default();
            let (is_on, check) = (!option.starts_with("no-"), &mut self.check);
            match option.strip_prefix("no-").unwrap_or(option) {
                "addr" => (check.host, check.has_address) = (host_and_port(&format!("{}:", value())).0, true),
                "agent-check" => self.has_agent = is_on,
                "alpn" => self.has_postgres_alpn = value().split(',').any(|name| name == "postgresql"),
                "ca-file" => self.has_authority = !value().is_empty(),
                "check" => check.is_enabled = is_on,
                "check-send-proxy" => check.sends_proxy_header = is_on,
                "check-ssl" => check.uses_tls = is_on,
                "crt" => check.has_certificate = !value().is_empty(),
                "disabled" | "enabled" => self.is_disabled = option == "disabled",
                "downinter" => check.down_interval_ms = milliseconds(value()),
                "fall" => check.fall = value().parse().unwrap_or(check.fall),
                "fastinter" => check.fast_interval_ms = milliseconds(value()),
                "healthcheck" => self.health_check = Some(value().to_owned()),
                "inter" => check.interval_ms = milliseconds(value()).unwrap_or(check.interval_ms),
                "maxconn" => self.max_sessions = value().parse().ok().filter(|limit| 0 < *limit),
                "on-marked-down" => self.closes_sessions = value() == "shutdown-sessions",
                "port" => (check.port, check.has_address) = (value().parse().ok(), true),
                "rise" => check.rise = value().parse().unwrap_or(check.rise),
                "ssl" => self.uses_tls = is_on,
                "track" => self.track = Some(value().to_owned()),
                "verify" => self.verifies = Some(value() != "none"),
                "weight" => self.is_drained = value() == "0",
                // Their values are free text, which could be mistaken for an option.
                "agent-send" | "cookie" | "resolvers" => _ = value(),
                name if name.starts_with("send-proxy") => self.sends_proxy_header = is_on,
                _ => {}
            }
        }
    }

    /// Whether it has to verify certificates without a `ca-file`.
    pub(super) fn lacks_authority(&self, verifies_by_default: bool) -> bool {
        (self.uses_tls || self.check.is_enabled && self.check.uses_tls)
            && !self.has_authority
            && self.verifies.unwrap_or(verifies_by_default)
    }

    /// Fills in what the check takes from the server's own address and from `http-check connect`.
    pub(super) fn finish(&mut self, connection: Option<&CheckConnection>) {
        self.wraps_in_tls = self.uses_tls && !self.has_postgres_alpn;
        let check = &mut self.check;
        if !check.has_address {
            check.uses_tls |= self.uses_tls;
            check.sends_proxy_header |= self.sends_proxy_header;
            check.port = self.port;
        } else if check.host.is_some() {
            check.port = check.port.or(self.port);
        }
        check.host = check.host.take().or_else(|| self.host.clone());
        if let Some(connection) = connection {
            check.host = connection.host.clone().or(check.host.take());
            check.port = connection.port.or(check.port);
            check.uses_tls = connection.uses_tls || connection.uses_server_options && check.uses_tls;
            check.sends_proxy_header =
                connection.sends_proxy_header || connection.uses_server_options && check.sends_proxy_header;
        }
        let fast_ms = check.fast_interval_ms.unwrap_or(check.interval_ms);
        let after = |first_ms: u64, checks: u16| {
            first_ms.saturating_add(fast_ms.saturating_mul(checks.saturating_sub(1).into()))
        };
        let until_up_ms = after(check.down_interval_ms.unwrap_or(check.interval_ms), check.rise);
        check.detection_ms = after(check.interval_ms, check.fall).max(until_up_ms);
    }
}
