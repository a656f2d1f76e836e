//! What the APIs of etcd have in common: which servers to query, one after the other until one answers, and what to do without a
//! majority.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;

use futures_util::{StreamExt as _, stream};
use hickory_resolver::TokioResolver;
use hickory_resolver::proto::rr::RData;
use reqwest::header::HeaderMap;
use serde_json::Value;
use tokio::time::{Instant, timeout_at};

use patrolint_formats::dcs_server::DcsServer;

use crate::client::address::{Address, Voucher, WITHHELD};
use crate::client::etcd_api::Api;
use crate::client::http::Http;
use crate::client::settings::{Etcd, Limits, Tls};
use crate::client::{DcsReader, Keys, OnlineError, Pending, etcd_servers, first, server_words};

/// So many leases are queried at a time.
const LEASES_AT_ONCE: usize = 16;

/// Reads etcd by one of its APIs.
struct Reader<A> {
    settings: Etcd,
    limits: Limits,
    api: A,
}

/// A reader by this API.
pub(super) fn reader(settings: &Etcd, limits: Limits, api: impl Api + 'static) -> Box<dyn DcsReader> {
    Box::new(Reader { settings: settings.clone(), limits, api })
}

impl<A: Api> Reader<A> {
    /// Adds the time that the keys have left. It only completes them, so a lease that is refused or late is left out.
    async fn add_times_to_live(&self, connection: &A::Connection<'_>, keys: &mut Keys) {
        let end = Instant::now() + self.limits.dcs / 4;
        let leases: BTreeSet<String> = keys.keys.iter().filter_map(|key| key.lease.clone()).collect();
        let answers = stream::iter(leases).take(self.limits.leases);
        let answers = answers.map(async |lease| (self.api.time_to_live(connection, &lease).await, lease));
        let (mut answers, mut seconds) = (pin!(answers.buffer_unordered(LEASES_AT_ONCE)), BTreeMap::new());
        while let Ok(Some((left, lease))) = timeout_at(end, answers.next()).await {
            seconds.extend(left.map(|left| (lease, left)));
        }
        for key in &mut keys.keys {
            key.ttl_seconds = key.ttl_seconds.or_else(|| seconds.get(key.lease.as_ref()?).copied());
        }
    }

    /// Why a server was queried without the credentials of the settings, if it was.
    fn withheld(&self, endpoint: &Address) -> Option<String> {
        let has_some = self.settings.credentials.is_some() || self.settings.tls.certificate.is_some();
        let is_withheld = has_some && !endpoint.gets_secrets();
        is_withheld.then(|| format!("{endpoint} was queried without credentials; {WITHHELD}"))
    }
}

impl<A: Api> DcsReader for Reader<A> {
    fn keys<'a>(&'a self, prefix: &'a str) -> Pending<'a, Result<Keys, OnlineError>> {
        Box::pin(async move {
            let endpoints = endpoints(&self.settings, self.limits).await?;
            let ask = async |agreed| {
                let ask = async |endpoint| {
                    let (keys, connection) = self.api.keys(endpoint, prefix, agreed).await?;
                    Ok((Keys { withheld: self.withheld(endpoint), ..keys }, connection))
                };
                first(&endpoints, self.limits.dcs / 2, ask).await
            };
            match ask(true).await {
                Ok((mut keys, connection)) => {
                    self.add_times_to_live(&connection, &mut keys).await;
                    Ok(keys)
                }
                // Without a majority a server still returns its own data, if the read need not be consistent. Its leases
                // are not queried, because only a leader knows their time (etcd, v3_server.go, `leaseTimeToLive`).
                Err(error @ (OnlineError::Server { .. } | OnlineError::NoServer(_))) => match ask(false).await {
                    Ok((keys, _)) => Ok(Keys { stale: Some(error.to_string()), ..keys }),
                    Err(_) => Err(error),
                },
                Err(error) => Err(error),
            }
        })
    }

    fn servers(&self) -> Pending<'_, Vec<DcsServer>> {
        Box::pin(async {
            let configured = endpoints(&self.settings, self.limits).await.unwrap_or_default();
            etcd_servers::read(&self.api, &self.settings, configured, self.limits).await
        })
    }
}

/// The servers that the settings name: by SRV records if there are any.
///
/// Source: patroni/dcs/etcd.py, `AbstractEtcdClientWithFailover._get_machines_cache_from_config`, 4.1.5.
///
/// # Errors
///
/// They name none.
pub(super) async fn endpoints(settings: &Etcd, limits: Limits) -> Result<Vec<Address>, OnlineError> {
    let mut none = "the settings name no server of etcd".to_owned();
    if let Some(domain) = &settings.srv {
        let discovery = Discovery::new(limits)?;
        let suffix = settings.srv_suffix.as_deref();
        let ask = from_srv(domain, suffix, |name| discovery.records(name), |url| discovery.client_urls(url));
        match tokio::time::timeout(limits.dcs, ask).await {
            Ok(Ok(urls)) => {
                let addresses = urls.iter().map(|url| of_domain(url, domain, &settings.endpoints));
                return Ok(addresses.take(limits.servers).collect());
            }
            Ok(Err(reason)) => none = format!("the SRV records of {domain} name no server of etcd{reason}"),
            Err(_) => none = format!("the SRV records of {domain} cannot be looked up in time"),
        }
    }
    let mut endpoints = settings.endpoints.clone();
    endpoints.dedup();
    if endpoints.is_empty() { Err(OnlineError::Settings(none)) } else { Ok(endpoints) }
}

/// A server of SRV records. Nothing proves these, but hosts of the configured domain are as good as configured: their addresses come
/// from the name servers, too.
fn of_domain(url: &str, domain: &str, configured: &[Address]) -> Address {
    let found = Address::reported(url, Voucher::default(), configured);
    let host = found.url().and_then(reqwest::Url::host_str).unwrap_or_default();
    let domain = domain.trim_end_matches('.').to_lowercase();
    let is_of_domain = host.strip_suffix(&domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'));
    if is_of_domain { Address::configured(url) } else { found }
}

/// The servers that SRV records name: those of the first kind of record that leads to any. Records of servers, rather than
/// of clients, lead to a peer, which reports the URLs for clients.
///
/// Source: patroni/dcs/etcd.py, `AbstractEtcdClientWithFailover._get_machines_cache_from_srv`, 4.1.5.
///
/// # Errors
///
/// There are none; the text is the reason why the last look-up failed.
async fn from_srv<'a, Records, Urls>(
    domain: &str,
    suffix: Option<&str>,
    records: impl Fn(String) -> Records,
    client_urls: impl Fn(String) -> Urls,
) -> Result<Vec<String>, String>
where
    Records: Future<Output = Result<Vec<(String, u16)>, String>> + 'a,
    Urls: Future<Output = Option<Vec<String>>> + 'a,
{
    let mut reason = String::new();
    for kind in ["-client-ssl", "-client", "-ssl", "", "-server-ssl", "-server"] {
        let kind = suffix.map_or_else(|| kind.to_owned(), |suffix| format!("{kind}-{suffix}"));
        let protocol = if kind.contains("-ssl") { "https" } else { "http" };
        let mut endpoints: Vec<String> = Vec::new();
        let found = records(format!("_etcd{kind}._tcp.{domain}")).await.unwrap_or_else(|error| {
            reason = format!(": {error}");
            Vec::new()
        });
        for (host, port) in found {
            let url = format!("{protocol}://{host}:{port}");
            if !kind.contains("-server") {
                endpoints.push(url);
            } else if let Some(urls) = client_urls(format!("{url}/members")).await {
                endpoints.extend(urls.into_iter().map(|url| url.trim_end_matches('/').to_owned()));
                break;
            }
        }
        // The target "." says that there is no such service (RFC 2782), and a peer may list Unix sockets.
        endpoints.retain(|url| url.starts_with("http") && reqwest::Url::parse(url).is_ok());
        if !endpoints.is_empty() {
            endpoints.sort();
            endpoints.dedup();
            return Ok(endpoints);
        }
    }
    Err(reason)
}

/// Looks up SRV records, and queries peers.
struct Discovery {
    resolver: TokioResolver,
    http: Http,
}

impl Discovery {
    /// Queries the name servers of the system.
    fn new(limits: Limits) -> Result<Self, OnlineError> {
        let resolver = TokioResolver::builder_tokio().and_then(hickory_resolver::ResolverBuilder::build);
        let resolver = resolver.map_err(|error| {
            OnlineError::Settings(format!("no name server is usable: {}", server_words::cause(&error)))
        })?;
        // As Patroni: the peer's certificate is not verified, and it is shown none.
        let tls = Tls { insecure: true, ..Tls::default() };
        Ok(Self { resolver, http: Http::new(&tls, limits.of_dcs())? })
    }

    async fn records(&self, name: String) -> Result<Vec<(String, u16)>, String> {
        let answer = self.resolver.srv_lookup(name).await.map_err(|error| server_words::cause(&error))?;
        let records = answer.answers().iter().filter_map(|record| match &record.data {
            RData::SRV(srv) => Some((srv.target.to_ascii().trim_end_matches('.').to_owned(), srv.port)),
            _ => None,
        });
        Ok(records.collect())
    }

    async fn client_urls(&self, url: String) -> Option<Vec<String>> {
        let peer = Address::reported(&url, Voucher::default(), &[]);
        let answer = self.http.get(&peer, HeaderMap::new()).await.ok().filter(|answer| answer.status < 400)?;
        let members: Value = serde_json::from_slice(&answer.body).ok()?;
        let urls = members.as_array()?.iter().flat_map(|member| member["clientURLs"].as_array().into_iter().flatten());
        Some(urls.filter_map(|url| url.as_str().map(str::to_owned)).collect())
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    #[test]
    fn records_are_good_for_hosts_of_their_domain() {
        let check =
            |url: &str, expect: bool| assert_eq!(of_domain(url, "Example.org.", &[]).gets_secrets(), expect, "{url}");
        for url in ["http://etcd1.example.org:2379", "https://example.org:2379"] {
            check(url, true);
        }
        for url in ["http://10.0.0.1:2379", "http://notexample.org:2379", "http://example.org.evil:2379", ""] {
            check(url, false);
        }
    }

    /// The queries in order, and their result, with these records.
    fn check(suffix: Option<&str>, records: &[(&str, &str, u16)], asked: &[&str], expect: Result<&[&str], &str>) {
        let log = RefCell::new(Vec::new());
        let look_up = |name: String| {
            log.borrow_mut().push(name.clone());
            let found: Vec<(String, u16)> = records
                .iter()
                .filter(|(own, ..)| *own == name)
                .map(|(_, host, port)| ((*host).to_owned(), *port))
                .collect();
            let found = if found.is_empty() { Err("no such name".to_owned()) } else { Ok(found) };
            std::future::ready(found)
        };
        let ask = |url: String| {
            log.borrow_mut().push(url.clone());
            let is_up = url.contains("peer2");
            std::future::ready(is_up.then(|| vec!["https://e2:2379/".to_owned(), "https://e1:2379".to_owned()]))
        };
        let found = crate::client::run(from_srv("example.org", suffix, look_up, ask)).expect("it runs");
        let expect = expect.map(|urls| urls.iter().map(|url| (*url).to_owned()).collect::<Vec<_>>());
        assert_eq!(found, expect.map_err(str::to_owned));
        assert_eq!(log.into_inner(), asked);
    }

    #[test]
    fn records_are_asked_for_in_patronis_order() {
        let first = "_etcd-client-ssl._tcp.example.org";
        check(None, &[(first, "e2", 2379), (first, "e1", 2379)], &[first], Ok(&["https://e1:2379", "https://e2:2379"]));
        let all = [
            first,
            "_etcd-client._tcp.example.org",
            "_etcd-ssl._tcp.example.org",
            "_etcd._tcp.example.org",
            "_etcd-server-ssl._tcp.example.org",
            "_etcd-server._tcp.example.org",
        ];
        check(None, &[], &all, Err(": no such name"));
        check(None, &[(all[3], "e1", 4001)], &all[..4], Ok(&["http://e1:4001"]));
        check(None, &[(first, "", 0), (all[1], "e1", 2379)], &all[..2], Ok(&["http://e1:2379"]));
        let suffixed = ["_etcd-client-ssl-eu._tcp.example.org", "_etcd-client-eu._tcp.example.org"];
        check(Some("eu"), &[(suffixed[1], "e1", 2379)], &suffixed, Ok(&["http://e1:2379"]));
    }

    #[test]
    fn peers_are_asked_until_one_answers() {
        let name = "_etcd-server-ssl._tcp.example.org";
        let asked = [
            "_etcd-client-ssl._tcp.example.org",
            "_etcd-client._tcp.example.org",
            "_etcd-ssl._tcp.example.org",
            "_etcd._tcp.example.org",
            name,
            "https://peer1:2380/members",
            "https://peer2:2380/members",
        ];
        let records = [(name, "peer1", 2380), (name, "peer2", 2380), (name, "peer3", 2380)];
        check(None, &records, &asked, Ok(&["https://e1:2379", "https://e2:2379"]));
    }
}
