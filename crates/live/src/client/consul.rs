//! Consul's HTTP API, as Patroni's section `consul` uses it.

mod hidden_keys;
mod servers;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::header::HeaderName;
use serde_json::Value;

use patrolint_formats::dcs_server::DcsServer;

use crate::client::FailureKind;
use crate::client::http::{Answer, Http, token};
use crate::client::settings::{Bounds, Consul as Settings, Limits};
use crate::client::{DcsReader, Keys, OnlineError, Pending, StoredKey, server_words};

/// Reads Consul through its HTTP API.
#[derive(Debug)]
pub(crate) struct Consul {
    settings: Settings,
    limits: Limits,
    http: Http,
}

/// A variable of this process, such as `CONSUL_HTTP_TOKEN`.
pub fn shell_variable(name: &str) -> Option<String> {
    std::env::var(name).ok()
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

    /// Any status is an answer.
    async fn request(&self, path: &str, query: &[&str]) -> Result<Answer, OnlineError> {
        let mut address = self.settings.endpoint.at(path);
        let datacenter = self.settings.datacenter.as_ref().map(|datacenter| ("dc", datacenter.as_str()));
        address.add_query(query.iter().map(|flag| (*flag, "")).chain(datacenter));
        let headers = token(&address, HeaderName::from_static("x-consul-token"), self.settings.token.as_ref());
        self.http.get(&address, headers).await
    }

    async fn get(&self, path: &str, query: &[&str]) -> Result<Answer, OnlineError> {
        let answer = self.request(path, query).await?;
        let message = std::str::from_utf8(&answer.body).ok().and_then(server_words::message);
        let agent = &self.settings.endpoint;
        match (answer.status, message) {
            (200 | 404, _) => Ok(answer),
            (401 | 403, Some("ACL not found")) => {
                Err(agent
                    .denies("Consul does not know the token (ACL not found); check consul.token or CONSUL_HTTP_TOKEN"))
            }
            (401 | 403, _) => Err(agent.denies(
                "Permission denied; the token needs the policy read for the cluster's key_prefix, or list if \
                 acl.enable_key_list_policy is on",
            )),
            (status, Some(message)) => {
                Err(agent.fails(format!("HTTP status {status}: {message}")).because(FailureKind::Reported(message)))
            }
            (status, None) => Err(agent.fails(format!("HTTP status {status}"))),
        }
    }

    async fn keys_in(&self, prefix: &str, consistency: &str) -> Result<Keys, OnlineError> {
        let answer = self.get(&key_path(prefix), &["recurse", consistency]).await?;
        let revision = answer.headers.get("x-consul-index").and_then(|index| index.to_str().ok()?.parse().ok());
        let (endpoint, voucher) = (self.settings.endpoint.to_string(), answer.voucher);
        let mut keys = Keys { endpoint, revision, voucher, ..Keys::default() };
        // Without a single key it is 404, with nothing in it.
        if answer.status != 404 || !answer.body.is_empty() {
            let malformed = || self.settings.endpoint.fails("its answer is not a list of keys: is it Consul?");
            let body: Value = serde_json::from_slice(&answer.body).map_err(|_| malformed())?;
            keys.keys = stored(&body).ok_or_else(malformed)?;
        }
        let keys = keys.within(self.limits)?;
        match self.hidden_keys(prefix, &keys.keys, &answer).await {
            // This is no proof that the cluster does not exist.
            Some(reason) if keys.keys.is_empty() => Err(self.settings.endpoint.denies(reason)),
            incomplete => Ok(Keys { incomplete, ..keys }),
        }
    }
}

/// The path of a key in the API. A scope or a member's name may contain what ends a path.
fn key_path(key: &str) -> String {
    format!("/v1/kv{}", key.replace('%', "%25").replace('?', "%3F").replace('\\', "%5C"))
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
            // patronictl ignores `consul.consistency`, too.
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
        Box::pin(self.list_servers())
    }
}
