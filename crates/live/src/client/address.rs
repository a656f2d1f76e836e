//! Which servers get credentials: those that the configuration names, and those whose address such a server gave over a
//! connection that proved which server it is. All others are queried without.
//!
//! There is no request without an [`Address`], and no way from a `Hidden` text to the wire but `Address::secret`.

use std::fmt;

use reqwest::Url;

use crate::client::{FailureKind, OnlineError};

/// Why a server was queried without credentials, and what to do.
pub(crate) const WITHHELD: &str = "credentials go only to addresses that the configuration contains, or that a server reports over verified \
                            TLS: use https with cacert for the DCS, or add the address to the configuration";

/// A URL as the user gave it, without the user and the password in it.
pub fn without_login(url: &str) -> String {
    let (scheme, rest) = url.split_at(url.find("://").map_or(0, |start| start + "://".len()));
    format!("{scheme}{}", rest.rsplit_once('@').map_or(rest, |(_, place)| place))
}

/// A text that no output shows, and that only a server with the right to it receives.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Hidden(String);

impl Hidden {
    /// Hides a text.
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// The password of a key file, which is used on this host and never sent.
    pub(super) fn for_key_file(&self) -> &[u8] {
        self.0.as_bytes()
    }
}

impl fmt::Debug for Hidden {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("***")
    }
}

/// A server that can be queried, and whether it gets credentials. Printed without user, password, path and query.
#[derive(Clone, PartialEq, Eq)]
pub struct Address {
    /// `None`: it is not a URL.
    url: Option<Url>,
    gets_secrets: bool,
}

/// The right of a server's answers to name further servers that get credentials; by default there is none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Voucher(bool);

impl Address {
    /// A URL in the configuration, or on the command line.
    pub(crate) fn configured(url: &str) -> Self {
        Self::new(url, true)
    }

    /// A URL in the answer of a server; where a known one leads to the same server, that one decides.
    pub(crate) fn reported(url: &str, voucher: Voucher, known: &[Self]) -> Self {
        let address = Self::new(url, voucher.0);
        let same = known.iter().find(|known| known.url.is_some() && known.origin() == address.origin());
        Self { gets_secrets: same.map_or(voucher.0, |same| same.gets_secrets), ..address }
    }

    /// What stands before the host has no effect for Patroni either.
    fn new(url: &str, gets_secrets: bool) -> Self {
        let mut url = Url::parse(url).ok().filter(Url::has_host);
        if let Some(url) = &mut url {
            // They fail where there is neither.
            let _ = url.set_username("");
            let _ = url.set_password(None);
        }
        Self { url, gets_secrets }
    }

    /// The same server with the right to credentials, because the user has named its host for that.
    pub(crate) fn named_by_user(&self) -> Self {
        Self { gets_secrets: true, ..self.clone() }
    }

    /// The host, without brackets, and the port; `None`: it is not a URL with both.
    pub fn host_and_port(&self) -> Option<(&str, u16)> {
        let (_, host, port) = self.origin()?;
        Some((host.trim_matches(['[', ']']), port?))
    }

    /// Scheme, host and port.
    fn origin(&self) -> Option<(&str, &str, Option<u16>)> {
        let url = self.url.as_ref()?;
        Some((url.scheme(), url.host_str()?, url.port_or_known_default()))
    }

    /// The same server at another path, with its query.
    pub(crate) fn at(&self, path: &str) -> Self {
        let mut address = self.clone();
        if let Some(url) = &mut address.url {
            let (path, query) = path.split_once('?').map_or((path, None), |(path, query)| (path, Some(query)));
            url.set_path(path);
            url.set_query(query);
        }
        address
    }

    /// Adds parameters to the query.
    pub(crate) fn add_query<'a>(&mut self, parameters: impl Iterator<Item = (&'a str, &'a str)>) {
        if let Some(url) = &mut self.url {
            url.query_pairs_mut().extend_pairs(parameters);
        }
    }

    /// Where to connect; `None`: it is not a URL.
    pub(crate) fn url(&self) -> Option<&Url> {
        self.url.as_ref()
    }

    /// Whether the server may receive credentials.
    pub(crate) fn gets_secrets(&self) -> bool {
        self.gets_secrets
    }

    /// The text, for the wire alone; `None`: this server must not receive it.
    pub(crate) fn secret<'a>(&self, secret: &'a Hidden) -> Option<&'a str> {
        self.gets_secrets.then_some(secret.0.as_str())
    }

    /// What the server's answers are good for, if the connection proves which server it is.
    pub(crate) fn voucher(&self, is_proven: bool) -> Voucher {
        Voucher(self.gets_secrets && is_proven)
    }

    /// The error that this server does not answer as it should.
    pub(crate) fn fails(&self, reason: impl Into<String>) -> OnlineError {
        OnlineError::of_server(self.to_string(), reason.into())
    }

    /// The error that this server has answered with one of its known messages.
    pub(crate) fn reports(&self, message: &'static str) -> OnlineError {
        self.fails(message).because(FailureKind::Reported(message))
    }

    /// The error that this server requires other credentials.
    pub(crate) fn denies(&self, reason: impl Into<String>) -> OnlineError {
        let missing =
            if self.gets_secrets { String::new() } else { format!(" (queried without credentials; {WITHHELD})") };
        OnlineError::Denied { endpoint: self.to_string(), reason: reason.into() + &missing, kind: FailureKind::Other }
    }

    /// Whether requests are encrypted.
    pub(crate) fn is_https(&self) -> bool {
        self.url.as_ref().is_some_and(|url| url.scheme() == "https")
    }
}

impl fmt::Display for Address {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some((url, host)) = self.url.as_ref().and_then(|url| Some((url, url.host_str()?))) else {
            return formatter.write_str("an address that is not a URL");
        };
        write!(formatter, "{}://{host}", url.scheme())?;
        url.port().map_or(Ok(()), |port| write!(formatter, ":{port}"))
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Address({self}, gets secrets: {})", self.gets_secrets)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_shows_no_secret() {
        fn check(url: &str, expect: &str) {
            assert_eq!(Address::configured(url).to_string(), expect);
            assert!(!format!("{:?}", Address::configured(url)).contains("hunter2"), "{url}");
        }
        check("https://root:hunter2@etcd1:2379/v3/kv/range?token=x", "https://etcd1:2379");
        check("http://[::1]:2379", "http://[::1]:2379");
        check("http://etcd1", "http://etcd1");
        check("zookeeper://zk1:2181", "zookeeper://zk1:2181");
        for odd in ["root:hunter2@etcd1", "hunter2", "", "/patroni"] {
            check(odd, "an address that is not a URL");
        }
    }

    #[test]
    fn secrets_follow_the_configuration_and_verified_connections() {
        let secret = Hidden::new("hunter2");
        let (plain, safe) = (Address::configured("http://e1:2379"), Address::configured("https://e1:2379"));
        let check = |by: &Address, is_proven: bool, url: &str, expect: bool| {
            let address = Address::reported(url, by.voucher(is_proven), std::slice::from_ref(by));
            assert_eq!(address.secret(&secret).is_some(), expect, "{by}: {url}");
            assert_eq!(address.at("/x").secret(&secret).is_some(), expect, "{by}: {url}");
            address
        };
        let heard = check(&plain, false, "http://e2:2379", false);
        check(&safe, true, "https://e2:2379", true);
        check(&safe, false, "https://e2:2379", false);
        // One that has no right to them cannot give it, however it is connected.
        check(&heard, true, "https://e3:2379", false);
        // The configured server again, in other letters; not on another port, and not without its TLS.
        check(&plain, false, "http://root:x@E1:2379/", true);
        check(&plain, false, "http://e1:2380", false);
        check(&safe, false, "http://e1:2379", false);
        check(&plain, false, "http://e1:2379@evil:2379", false);
    }
}
