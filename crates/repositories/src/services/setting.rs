//! One value of a service, which is known or unknown, and is shown only if it is harmless.

use patrolint_model::secrets::{is_switch_or_measure, prose};
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Span, Value};

/// The settings that hold only names, addresses or a word.
const HARMLESS: [&str; 29] = [
    "PGSSLMODE",
    "admin_users",
    "advertise-client-urls",
    "auth_dbname",
    "auth_file",
    "auth_hba_file",
    "auth_type",
    "auth_user",
    "auto-compaction-mode",
    "client_tls_sslmode",
    "data-dir",
    "enable-v2",
    "ignore_startup_parameters",
    "image",
    "initial-advertise-peer-urls",
    "initial-cluster",
    "initial-cluster-state",
    "listen-client-urls",
    "listen-peer-urls",
    "listen_addr",
    "listen_port",
    "logfile",
    "name",
    "pidfile",
    "pool_mode",
    "server_tls_sslmode",
    "stats_users",
    "track_extra_parameters",
    "unix_socket_dir",
];

/// What stands for a value that is not shown.
pub const MASK: &str = "***";

/// A value with its place. It may be a secret, and `Debug` shows none.
#[derive(Clone)]
pub struct Setting {
    /// `None` if it is unknown.
    pub(super) value: Option<String>,
    /// The value as people may see it.
    pub(super) shown: String,
    /// Where it is set.
    pub span: Span,
}

impl Setting {
    /// The value, if it is known and may be shown.
    pub fn text(&self) -> Option<&str> {
        self.value.as_deref().filter(|value| *value == self.shown)
    }

    /// Whether it is known to be empty.
    pub fn is_empty(&self) -> bool {
        self.value.as_deref() == Some("")
    }

    /// Whether both are known, and differ.
    pub fn differs_from(&self, other: &Self) -> bool {
        self.value.as_ref().zip(other.value.as_ref()).is_some_and(|(own, other)| own != other)
    }

    /// Whether it is known, and differs from a value of Patroni's configuration, which may be a secret.
    pub fn differs_from_value(&self, other: &Value) -> bool {
        let other = match other {
            Value::Secret(secret) => secret.expose(),
            other => other,
        };
        let other = match other {
            Value::String(text) => text.expose().to_owned(),
            other => python::str(other),
        };
        self.value.as_ref().is_some_and(|own| *own != other)
    }
}

impl std::fmt::Debug for Setting {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "Setting({:?})", self.value.as_ref().map(|_| &self.shown))
    }
}

/// Whether the value of a setting may be shown.
pub(super) fn is_harmless(name: &str, value: &str) -> bool {
    if HARMLESS.contains(&name) {
        return is_address_list(&value.replace(", ", ","));
    }
    if name == "server_reset_query" {
        return ["", "DEALLOCATE ALL", "DISCARD ALL", "RESET ALL"].contains(&value.trim_end_matches(';'));
    }
    // A variable in capitals may be anything, so a number there stays hidden.
    let is_number = value.parse::<u16>().is_ok() && name.bytes().any(|byte| byte.is_ascii_lowercase());
    let name = name.to_ascii_lowercase();
    let may_be_secret =
        prose::is_secret_key(&name) || ["key", "pass", "pw", "token"].iter().any(|it| name.contains(it));
    !may_be_secret && (is_number || is_switch_or_measure(value))
}

/// Whether a text has only what names, paths and URLs without credentials are made of.
pub(super) fn is_address_list(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:/,=[]*".contains(&byte))
}
