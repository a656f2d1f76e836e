//! Where a member's `api_url` leads.

/// The address in an `api_url`, as far as it matters who gets there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ApiAddress {
    /// It is a loopback or wildcard address: whoever connects stays on its own host.
    pub is_local: bool,
    /// The port.
    pub port: u16,
}

impl ApiAddress {
    /// Reads a URL; `None` if it has no host.
    pub fn of(url: &str) -> Option<Self> {
        let (scheme, rest) = url.split_once("://")?;
        let authority = rest.split(['/', '?', '#']).next().filter(|authority| !authority.is_empty())?;
        let (host, port) = match authority.rsplit_once(':') {
            Some((host, port)) if !port.contains(']') => (host, port.parse().ok()?),
            _ => (authority, if scheme == "https" { 443 } else { 80 }),
        };
        let host = host.trim_start_matches('[').trim_end_matches(']');
        let is_local = host.eq_ignore_ascii_case("localhost")
            || host.parse::<std::net::IpAddr>().is_ok_and(|address| address.is_loopback() || address.is_unspecified());
        Some(Self { is_local, port })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_and_wildcard_addresses_are_local() {
        let check = |url: &str, expected: Option<(bool, u16)>| {
            assert_eq!(ApiAddress::of(url).map(|address| (address.is_local, address.port)), expected, "{url}");
        };
        check("http://127.0.0.1:8008/patroni", Some((true, 8008)));
        check("https://localhost/patroni", Some((true, 443)));
        check("http://0.0.0.0:8008/patroni", Some((true, 8008)));
        check("http://[::1]:8008/patroni", Some((true, 8008)));
        check("http://[::]/patroni", Some((true, 80)));
        check("http://10.0.0.1:8009", Some((false, 8009)));
        check("http://[fd00::1]/", Some((false, 80)));
        check("http:///patroni", None);
        check("pg1", None);
    }
}
