//! The variables `CONSUL_HTTP_*`, which Patroni's Consul library reads wherever the configuration is silent.
//!
//! Source: patroni/dcs/consul.py, `Consul.__init__` and `HTTPClient.__getattr__`, 4.1.5; py-consul, consul/base.py,
//! `Consul.__init__`, 1.8.0. The library ignores the other variables of the program `consul`, such as `CONSUL_CACERT`.

use patrolint_model::config::effective::{Section, Setting};
use patrolint_model::syntax::python;

use crate::client::address::Hidden;
use crate::client::settings::Consul;
use crate::connection::{ConnectionError, server, split_host_port, text};

/// Completes the settings of Consul. `configuration` is `None` if a URL on the command line replaces its section.
///
/// # Errors
///
/// `CONSUL_HTTP_ADDR` applies, and is not an address with a port.
pub fn apply(
    consul: &mut Consul,
    configuration: Option<&Section>,
    variable: impl Fn(&str) -> Option<String>,
) -> Result<(), ConnectionError> {
    let variable = |name: &str| variable(name).filter(|value| !value.is_empty());
    let is_true = |name: &str| variable(name).map(|value| value.eq_ignore_ascii_case("true"));
    let section = configuration.and_then(|it| it.get("consul")).and_then(Setting::section);
    let setting = |name: &str| section.and_then(|section| text(section, name));

    consul.token = consul.token.take().or_else(|| variable("CONSUL_HTTP_TOKEN").map(Hidden::new));
    let verify = section.and_then(|section| python::parse_bool(&section.get("verify")?.value()));
    if verify.is_none() && consul.tls.authorities.is_none() && is_true("CONSUL_HTTP_SSL_VERIFY") == Some(false) {
        consul.tls.insecure = true;
    }
    if setting("url").is_some() {
        return Ok(());
    }

    let Some((host, port)) = consul.endpoint.host_and_port() else { return Ok(()) };
    let (mut scheme, mut host, mut port) = (setting("scheme"), host.to_owned(), port);
    let uses_tls = is_true("CONSUL_HTTP_SSL");
    let has_address = section.is_none() || setting("host").is_some() || setting("port").is_some();
    if !has_address && let Some(address) = variable("CONSUL_HTTP_ADDR") {
        let odd = || ConnectionError::Odd { setting: "CONSUL_HTTP_ADDR".to_owned(), expected: "host:port" };
        let (own_scheme, rest) = address.split_once("://").unwrap_or(("", &address));
        (host, port) = host_and_port(rest).ok_or_else(odd)?;
        if uses_tls.is_none() && !own_scheme.is_empty() {
            scheme = Some(own_scheme.to_lowercase());
        }
    }
    let scheme = scheme.as_deref().unwrap_or(if uses_tls == Some(true) { "https" } else { "http" });
    consul.endpoint = server(scheme, &host, port);
    Ok(())
}

/// Of a URL without its scheme.
fn host_and_port(url: &str) -> Option<(String, u16)> {
    let authority = url.split(['/', '?', '#']).next()?;
    let (host, port) = split_host_port(authority.rsplit('@').next()?)?;
    (!host.is_empty()).then_some((host, port?))
}
