//! An HAProxy whose configuration the user has named, or that runs on this host: where it sends clients, and its running state.

use std::path::Path;

use serde_json::json;

use patrolint_formats::forms;
use patrolint_formats::haproxy::statistics::StatisticsSource;
use patrolint_formats::haproxy::{Backend, backends, section_keywords, statistics, statistics_sources};
use patrolint_model::probe::Probe;

use crate::capture::tools;
use crate::client::address::{Address, Voucher};
use crate::client::haproxy;
use crate::client::settings::Limits;

/// No more sockets and pages of one configuration are tried.
const MAX_SOURCES: usize = 4;

/// The configuration of one HAProxy.
#[derive(Clone, Debug)]
pub struct Proxy {
    pub(super) file: String,
    pub(super) backends: Vec<Backend>,
    sources: Vec<StatisticsSource>,
}

impl Proxy {
    /// `None` if there is no configuration of HAProxy at this path.
    pub fn of_file(path: &str) -> Option<Self> {
        Self::of_parts(&[tools::read(path.to_owned()).filter(|(_, text)| section_keywords(text).is_some())?])
    }

    /// The one at the usual paths.
    pub fn of_this_host() -> Option<Self> {
        Self::of_parts(&tools::haproxy_files(Path::new("/etc")))
    }

    fn of_parts(parts: &[(String, String)]) -> Option<Self> {
        let parts = Vec::from_iter(parts.iter().map(|(file, text)| (file.as_str(), text.as_str())));
        let proxy =
            Self { file: parts.first()?.0.to_owned(), backends: backends(&parts), sources: statistics_sources(&parts) };
        proxy.backends.iter().any(|backend| !backend.servers.is_empty()).then_some(proxy)
    }

    /// The probe of its file.
    pub fn configuration(&self) -> Probe {
        let mut facts = forms::haproxy::facts(&self.backends);
        (facts["file"], facts["is_named"]) = (self.file.as_str().into(), true.into());
        Probe::of_tool("haproxy", facts)
    }

    /// The state of its servers, from its socket on this host, or from its statistics page on the host that clients use.
    pub(super) async fn state(&self, host_of_clients: Option<&str>, limits: Limits) -> Option<Probe> {
        for source in self.sources.iter().take(MAX_SOURCES) {
            let text = match (source, host_of_clients) {
                (StatisticsSource::Socket(path), _) => haproxy::from_socket(path, limits.rest_api).await,
                (StatisticsSource::Page { port, uri }, Some(host)) => {
                    let url = format!("http://{}{uri};csv", authority(host, *port));
                    haproxy::from_page(&Address::reported(&url, Voucher::default(), &[]), limits).await
                }
                (StatisticsSource::Page { .. }, None) => None,
            };
            let mut servers = text.as_deref().map(statistics::servers).unwrap_or_default();
            // The file can be a copy from another host, while this one runs another HAProxy.
            servers.retain(|server| self.backends.iter().any(|backend| backend.name == server.backend));
            if !servers.is_empty() {
                let closed = text.as_deref().map(statistics::closed);
                let socket = if let StatisticsSource::Socket(path) = source { Some(path) } else { None };
                let is_from_page = socket.is_none();
                return Some(Probe::of_tool(
                    "haproxy_state",
                    json!({"file": self.file, "servers": servers, "closed": closed, "socket": socket, "is_from_page": is_from_page}),
                ));
            }
        }
        None
    }
}

/// A host and a port as they stand in a URL.
pub(super) fn authority(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}
