//! What libpq's parameters demand of a connection. A demand that patrolint cannot meet prevents the connection.

use std::collections::BTreeMap;

use crate::client::OnlineError;
use crate::client::address::Hidden;
use crate::client::settings::Tls;

/// The value of `sslrootcert` that stands for the system's authorities, since libpq 16.
const SYSTEM: &str = "system";

/// libpq's parameters by name.
type Parameters = BTreeMap<String, String>;

#[derive(Clone, Debug)]
pub(super) struct Ssl {
    /// The name that the certificate needs, if that is not the host that is connected to.
    pub server_name: Option<String>,
    pub mode: SslMode,
    /// How the server is verified, and the client certificate.
    pub tls: Tls,
    pub requires_channel_binding: bool,
    pub requires_tls_13: bool,
    /// Why no connection may be made with these parameters.
    pub unmet_demand: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SslMode {
    Disable,
    Allow,
    Prefer,
    Require,
    VerifyCa,
    VerifyFull,
}

impl Ssl {
    /// Source: PostgreSQL 17, `fe-connect.c` and `initialize_SSL` in `fe-secure-openssl.c`.
    ///
    /// # Errors
    ///
    /// The user's: `sslmode` is not one of libpq's.
    pub fn of(parameters: &Parameters) -> Result<Self, OnlineError> {
        let text = |name: &str| get(parameters, name).map(str::to_owned);
        let mode = mode(parameters)?;
        let root = text("sslrootcert");
        let authorities = root.clone().filter(|name| name != SYSTEM);
        // libpq reads revocation lists only together with a file of authorities.
        let revocation = |name: &str| authorities.as_ref().and(text(name));
        let tls = Tls {
            // With authorities, libpq verifies the certificate in every mode.
            insecure: root.is_none(),
            any_name: mode != SslMode::VerifyFull,
            needs_root: true,
            revocation_file: revocation("sslcrl"),
            revocation_directory: revocation("sslcrldir"),
            authorities,
            certificate: text("sslcert").filter(|_| get(parameters, "sslcertmode") != Some("disable")),
            key: text("sslkey"),
            key_password: text("sslpassword").map(Hidden::new),
            ..Tls::default()
        };
        let minimum_version = get(parameters, "ssl_min_protocol_version");
        Ok(Self {
            server_name: None,
            mode,
            tls,
            requires_channel_binding: get(parameters, "channel_binding") == Some("require"),
            requires_tls_13: minimum_version.is_some_and(|version| version.eq_ignore_ascii_case("TLSv1.3")),
            unmet_demand: unmet_demand(parameters, mode),
        })
    }
}

/// To libpq, an empty value is none.
fn get<'a>(parameters: &'a Parameters, name: &str) -> Option<&'a str> {
    parameters.get(name).map(String::as_str).filter(|value| !value.is_empty())
}

fn mode(parameters: &Parameters) -> Result<SslMode, OnlineError> {
    Ok(match get(parameters, "sslmode") {
        None if get(parameters, "sslrootcert") == Some(SYSTEM) => SslMode::VerifyFull,
        // These are the old spelling of `sslmode=require`, and that of JDBC.
        None if get(parameters, "requiressl") == Some("1") || get(parameters, "ssl") == Some("true") => {
            SslMode::Require
        }
        None | Some("prefer") => SslMode::Prefer,
        Some("disable") => SslMode::Disable,
        Some("allow") => SslMode::Allow,
        Some("require") => SslMode::Require,
        Some("verify-ca") => SslMode::VerifyCa,
        Some("verify-full") => SslMode::VerifyFull,
        Some(_) => return Err(OnlineError::Settings("sslmode is not one of libpq's six modes".to_owned())),
    })
}

fn unmet_demand(parameters: &Parameters, mode: SslMode) -> Option<String> {
    if get(parameters, "sslrootcert") == Some(SYSTEM) && mode != SslMode::VerifyFull {
        return Some("sslrootcert=system requires sslmode=verify-full".to_owned());
    }
    let (name, _) = parameters.iter().find(|(name, value)| !is_met(name, value, mode))?;
    Some(format!("no connection was tried, because patrolint cannot enforce this setting of {name}"))
}

/// Whether a connection in this mode is at least as well protected as the parameter demands.
fn is_met(name: &str, value: &str, mode: SslMode) -> bool {
    match name {
        _ if value.is_empty() => true,
        "sslmode" | "sslrootcert" | "sslcrl" | "sslcrldir" | "sslcert" | "sslkey" | "sslpassword" => true,
        // These add no protection.
        "sslsni" | "sslcompression" | "sslkeylogfile" | "ssl_max_protocol_version" => true,
        "channel_binding" => matches!(value, "disable" | "prefer" | "require"),
        "gssencmode" => matches!(value, "disable" | "prefer"),
        "sslcertmode" => matches!(value, "disable" | "allow"),
        "sslnegotiation" => value == "postgres" || (value == "direct" && mode >= SslMode::Require),
        "ssl" | "requiressl" => value == "0" || mode >= SslMode::Require,
        "ssl_min_protocol_version" => {
            ["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"].iter().any(|version| version.eq_ignore_ascii_case(value))
        }
        // libpq refuses a service that names another service.
        "require_auth" | "requirepeer" | "service" => false,
        _ => !name.to_ascii_lowercase().starts_with("ssl"),
    }
}
