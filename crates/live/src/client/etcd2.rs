//! etcd's API v2, as Patroni's section `etcd` uses it.

use serde_json::Value;

use crate::client::address::{Address, Voucher};
use crate::client::etcd_api::{Api, Member, ServerStatus};
use crate::client::http::{Answer, Http, basic, clock_ahead};
use crate::client::settings::{Etcd, Limits};
use crate::client::{Keys, OnlineError, StoredKey, etcd_health, etcd_servers, server_words};

/// The code of etcd for a key that is not there.
const KEY_NOT_FOUND: u64 = 100;

/// Reads etcd through its v2 API.
#[derive(Debug)]
pub(crate) struct Etcd2 {
    settings: Etcd,
    http: Http,
}

impl Etcd2 {
    /// # Errors
    ///
    /// A file that the settings name is of no use.
    pub fn new(settings: &Etcd, limits: Limits) -> Result<Self, OnlineError> {
        let http = Http::new(&settings.tls, limits.of_dcs())?;
        Ok(Self { settings: settings.clone(), http })
    }

    async fn get(&self, endpoint: &Address, path: &str) -> Result<Answer, OnlineError> {
        self.http.get(&endpoint.at(path), basic(endpoint, self.settings.credentials.as_ref())).await
    }

    async fn json(&self, endpoint: &Address, path: &str) -> Result<(Value, Voucher), OnlineError> {
        let answer = self.get(endpoint, path).await?;
        let body: Option<Value> = serde_json::from_slice(&answer.body).ok();
        match (answer.status, body) {
            (200, Some(body)) => Ok((body, answer.voucher)),
            (status @ (401 | 403), _) => Err(endpoint.denies(format!("HTTP status {status} to GET {path}"))),
            _ => Err(endpoint.fails(format!("HTTP status {} to GET {path}", answer.status))),
        }
    }
}

impl Api for Etcd2 {
    type Connection<'a> = ();

    async fn keys<'a>(
        &self,
        endpoint: &'a Address,
        prefix: &str,
        agreed: bool,
    ) -> Result<(Keys, Self::Connection<'a>), OnlineError> {
        let path = format!("/v2/keys{}?recursive=true&quorum={agreed}", escaped(prefix.trim_end_matches('/')));
        let answer = self.get(endpoint, &path).await?;
        let revision = answer.headers.get("x-etcd-index").and_then(|index| index.to_str().ok()?.parse().ok());
        let mut keys = Keys { endpoint: endpoint.to_string(), revision, voucher: answer.voucher, ..Keys::default() };
        let body: Option<Value> = serde_json::from_slice(&answer.body).ok();
        let message = body.as_ref().and_then(|body| server_words::message(body["message"].as_str()?));
        match (answer.status, body) {
            (200, Some(body)) => collect(&body["node"], &mut keys.keys),
            (404, Some(body)) if body["errorCode"] == KEY_NOT_FOUND => {}
            (404, _) => {
                let reason =
                    "it has no v2 API (etcd 3.4 and 3.5 require --enable-v2, newer releases have none); is it etcd3?";
                return Err(endpoint.fails(reason));
            }
            (401 | 403, _) => return Err(endpoint.denies(message.unwrap_or("not allowed"))),
            (status, _) => {
                return Err(
                    message.map_or_else(|| endpoint.fails(format!("HTTP status {status}")), |it| endpoint.reports(it))
                );
            }
        }
        keys.keys.sort_by(|one, other| one.path.cmp(&other.path));
        Ok((keys, ()))
    }

    /// There are no leases; each key has its own time.
    async fn time_to_live(&self, (): &Self::Connection<'_>, _: &str) -> Option<i64> {
        None
    }

    async fn members(&self, endpoint: &Address) -> Result<(Vec<Member>, Voucher), OnlineError> {
        let (answer, voucher) = self.json(endpoint, "/v2/members").await?;
        Ok((etcd_servers::listed(&answer), voucher))
    }

    async fn ask(&self, endpoint: &Address, status: &mut ServerStatus) -> Result<(), OnlineError> {
        let server = &mut status.server;
        let answer = self.get(endpoint, "/version").await?;
        server.latency_ms = Some(answer.latency_ms);
        server.clock_ahead_seconds = clock_ahead(&answer);
        let version: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
        server.version = version["etcdserver"].as_str().and_then(server_words::version);
        let (stats, _) = self.json(endpoint, "/v2/stats/self").await?;
        server.is_leader = stats["state"].as_str().map(|state| state == "StateLeader");
        status.id = stats["id"].as_str().and_then(|id| u64::from_str_radix(id, 16).ok());
        // These statistics show neither a lost majority nor a learner: a leader that is left alone stays "StateLeader" in them.
        if let Err(OnlineError::Server { reason, .. }) = etcd_health::read(&self.http, endpoint, status).await {
            status.server.not_checked = Some(format!("{reason}; allow that request"));
        }
        // The quota applies only to the API v3.
        status.server.alarms.retain(|alarm| alarm != "NOSPACE");
        Ok(())
    }

    fn http(&self) -> &Http {
        &self.http
    }
}

/// The keys of a node and of those below it; directories are none.
pub fn collect(node: &Value, keys: &mut Vec<StoredKey>) {
    node["nodes"].as_array().into_iter().flatten().for_each(|node| collect(node, keys));
    if let (Some(path), Some(value)) = (node["key"].as_str(), node["value"].as_str()) {
        keys.push(StoredKey {
            path: path.to_owned(),
            value: value.as_bytes().to_vec(),
            revision: node["modifiedIndex"].as_u64(),
            lease: None,
            ttl_seconds: node["ttl"].as_i64(),
        });
    }
}

/// A path as it stands in a URL.
fn escaped(path: &str) -> String {
    let mut url = reqwest::Url::parse("http://localhost").expect("it is a URL");
    url.set_path(path);
    url.path().to_owned()
}
