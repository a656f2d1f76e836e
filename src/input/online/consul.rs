//! Consul's HTTP API, as Patroni's section `consul` uses it.

use std::net::SocketAddr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::header::HeaderName;
use serde_json::Value;

use crate::input::dcs_server::DcsServer;
use crate::input::online::http::{Answer, Http, clock_ahead, token};
use crate::input::online::settings::{Bounds, Consul as Settings, Limits};
use crate::input::online::{DcsReader, Keys, OnlineError, Pending, StoredKey, server_words};

/// Reads Consul through its HTTP API.
#[derive(Debug)]
pub struct Consul {
    settings: Settings,
    limits: Limits,
    http: Http,
}

impl Consul {
    /// # Errors
    ///
    /// A file that the settings name is of no use.
    pub fn new(settings: &Settings, limits: Limits) -> Result<Self, OnlineError> {
        // Half of the time for the consistent read, half for the agent's own data if there is no majority.
        let http = Http::new(&settings.tls, Bounds { time: limits.dcs / 2, ..limits.of_dcs() })?;
        Ok(Self { settings: settings.clone(), limits, http })
    }

    async fn get(&self, path: &str, query: &[&str]) -> Result<Answer, OnlineError> {
        let mut address = self.settings.endpoint.at(path);
        let datacenter = self.settings.datacenter.as_ref().map(|datacenter| ("dc", datacenter.as_str()));
        address.add_query(query.iter().map(|flag| (*flag, "")).chain(datacenter));
        let headers = token(&address, HeaderName::from_static("x-consul-token"), self.settings.token.as_ref());
        let answer = self.http.get(&address, headers).await?;
        let message = || std::str::from_utf8(&answer.body).ok().and_then(server_words::message);
        match answer.status {
            200 | 404 => Ok(answer),
            401 | 403 => {
                let reason = message().unwrap_or("Permission denied");
                Err(address.denies(format!("{reason}: the token needs key:read for the keys of the cluster")))
            }
            status => Err(address.fails(match message() {
                Some(message) => format!("HTTP status {status}: {message}"),
                None => format!("HTTP status {status}"),
            })),
        }
    }

    async fn keys_in(&self, prefix: &str, consistency: &str) -> Result<Keys, OnlineError> {
        let answer = self.get(&format!("/v1/kv{prefix}"), &["recurse", consistency]).await?;
        let revision = answer.headers.get("x-consul-index").and_then(|index| index.to_str().ok()?.parse().ok());
        let (endpoint, voucher) = (self.settings.endpoint.to_string(), answer.voucher);
        let mut keys = Keys { endpoint, revision, voucher, ..Keys::default() };
        // Without a single key it is 404, with nothing in it.
        if answer.status == 404 && answer.body.is_empty() {
            return Ok(keys);
        }
        let malformed = || self.settings.endpoint.fails("its answer is not a list of keys: is it Consul?");
        let body: Value = serde_json::from_slice(&answer.body).map_err(|_| malformed())?;
        keys.keys = stored(&body).ok_or_else(malformed)?;
        Ok(keys)
    }
}

/// The keys of an answer, sorted; `None`: it is no list of keys.
pub fn stored(answer: &Value) -> Option<Vec<StoredKey>> {
    let mut keys = Vec::new();
    for item in answer.as_array()? {
        let path = item["Key"].as_str()?;
        if path.ends_with('/') {
            continue;
        }
        keys.push(StoredKey {
            path: format!("/{path}"),
            value: match &item["Value"] {
                Value::Null => Vec::new(),
                value => STANDARD.decode(value.as_str()?).ok()?,
            },
            revision: item["ModifyIndex"].as_u64(),
            lease: item["Session"].as_str().and_then(server_words::session),
            ttl_seconds: None,
        });
    }
    keys.sort_by(|one, other| one.path.cmp(&other.path));
    Some(keys)
}

impl DcsReader for Consul {
    fn keys<'a>(&'a self, prefix: &'a str) -> Pending<'a, Result<Keys, OnlineError>> {
        Box::pin(async move {
            // patronictl always makes sure.
            match self.keys_in(prefix, "consistent").await {
                Err(error @ OnlineError::Server { .. }) => match self.keys_in(prefix, "stale").await {
                    Ok(keys) => Ok(Keys { stale: Some(error.to_string()), ..keys }),
                    Err(_) => Err(error),
                },
                other => other,
            }
        })
    }

    fn servers(&self) -> Pending<'_, Vec<DcsServer>> {
        Box::pin(async move {
            let peers = match self.get("/v1/status/peers", &[]).await {
                Ok(peers) => peers,
                Err(error) => {
                    let (OnlineError::Server { reason, .. } | OnlineError::Denied { reason, .. }) = error else {
                        return Vec::new();
                    };
                    let endpoint = self.settings.endpoint.to_string();
                    return vec![DcsServer { endpoint, error: Some(reason), ..DcsServer::default() }];
                }
            };
            let leader = self.get("/v1/status/leader", &[]).await.ok();
            let leader = leader.and_then(|answer| serde_json::from_slice::<SocketAddr>(&answer.body).ok());
            let own = self.get("/v1/agent/self", &[]).await.ok();
            let own: Value = own.and_then(|answer| serde_json::from_slice(&answer.body).ok()).unwrap_or_default();
            let server = |peer: SocketAddr| DcsServer {
                is_leader: leader.map(|leader| leader == peer),
                endpoint: peer.to_string(),
                version: own["Config"]["Version"].as_str().and_then(server_words::version),
                latency_ms: Some(peers.latency_ms),
                clock_ahead_seconds: clock_ahead(&peers),
                ..DcsServer::default()
            };
            let addresses: Vec<SocketAddr> = serde_json::from_slice(&peers.body).unwrap_or_default();
            addresses.into_iter().take(self.limits.servers).map(server).collect()
        })
    }
}
