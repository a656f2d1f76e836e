//! etcd's API v3 through its JSON gateway, as Patroni uses it.

use std::cell::RefCell;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::header::{AUTHORIZATION, HeaderMap};
use serde_json::{Value, json};

use crate::client::FailureKind;
use crate::client::address::{Address, Hidden, Voucher};
use crate::client::etcd_api::{Api, Member, NO_LEADER, ServerStatus};
use crate::client::http::{Answer, Http, clock_ahead, token};
use crate::client::server_words::WRONG_PASSWORD;
use crate::client::settings::{Etcd, Limits};
use crate::client::{Keys, OnlineError, StoredKey, etcd_servers, server_words};

/// The oldest etcd whose gateway Patroni uses.
///
/// Source: patroni/dcs/etcd3.py, `Etcd3Client._ensure_version_prefix`, 4.1.5.
const OLDEST: [u64; 3] = [3, 0, 4];

/// Reads etcd through the JSON gateway of its v3 API.
#[derive(Debug)]
pub(crate) struct Etcd3 {
    settings: Etcd,
    limits: Limits,
    http: Http,
    /// What the last server to let us in gave.
    token: RefCell<Option<Hidden>>,
}

/// Where a server's gateway begins.
pub(super) struct Gateway<'a> {
    endpoint: &'a Address,
    prefix: &'static str,
    /// The version of the server.
    version: String,
    /// The version that all servers of the cluster have.
    cluster_version: [u64; 3],
    /// Of the answer that contained it.
    latency_ms: u64,
    clock_ahead_seconds: Option<i64>,
    /// What its answers are good for.
    voucher: Voucher,
}

impl Etcd3 {
    /// # Errors
    ///
    /// A file that the settings name is of no use.
    pub fn new(settings: &Etcd, limits: Limits) -> Result<Self, OnlineError> {
        let http = Http::new(&settings.tls, limits.of_dcs())?;
        Ok(Self { settings: settings.clone(), limits, http, token: RefCell::default() })
    }

    /// Source: patroni/dcs/etcd3.py, `Etcd3Client._ensure_version_prefix`, 4.1.5.
    pub(super) async fn gateway<'a>(&self, endpoint: &'a Address) -> Result<Gateway<'a>, OnlineError> {
        let answer = self.http.get(&endpoint.at("/version"), HeaderMap::new()).await?;
        let failed = |reason: &str| endpoint.fails(reason);
        match answer.status {
            // etcd lets everybody see its version, so a proxy in front of it refuses.
            401 | 403 => return Err(endpoint.denies(format!("HTTP status {} to GET /version", answer.status))),
            404 => return Err(failed("it has no /version: is it etcd? A gRPC proxy of etcd requires --grpc")),
            _ => {}
        }
        let body: Value =
            serde_json::from_slice(&answer.body).map_err(|_| failed("its /version is not JSON: is it etcd?"))?;
        let text = |name: &str| body[name].as_str().unwrap_or_default().to_owned();
        let version = server_words::version(&text("etcdserver"));
        let version = version.ok_or_else(|| failed("its /version contains no version: is it etcd?"))?;
        let number = numbers(&version).unwrap_or_default();
        let cluster_version = numbers(&text("etcdcluster")).unwrap_or(number);
        if number < OLDEST || cluster_version < [3, 0, 0] {
            return Err(failed(&format!("etcd {version} is older than 3.0.4 and has no v3 JSON API")));
        }
        let prefix = match cluster_version {
            [3, 0..=2, _] => "/v3alpha",
            [3, 3, _] => "/v3beta",
            _ => "/v3",
        };
        let (latency_ms, clock_ahead_seconds, voucher) = (answer.latency_ms, clock_ahead(&answer), answer.voucher);
        Ok(Gateway { endpoint, prefix, version, cluster_version, latency_ms, clock_ahead_seconds, voucher })
    }

    /// A key as it was at a revision, or all keys below a path that ends with a slash.
    pub(super) async fn keys_at(
        &self,
        gateway: &Gateway<'_>,
        path: &str,
        revision: u64,
    ) -> Result<Vec<StoredKey>, OnlineError> {
        let mut body = json!({ "key": STANDARD.encode(path), "revision": revision.to_string(), "serializable": true });
        if path.ends_with('/') {
            body["range_end"] = STANDARD.encode(after(path)).into();
        }
        let answer = self.call(gateway, "/kv/range", &body).await?;
        let keys = keys(&answer).map_err(|what| gateway.endpoint.fails(format!("its answer contains {what}")))?;
        Ok(Keys { endpoint: gateway.endpoint.to_string(), keys, ..Keys::default() }.within(self.limits)?.keys)
    }

    /// Calls a method that reads; first requests a token if the settings have a user, and again if it has expired.
    async fn call(&self, gateway: &Gateway<'_>, method: &str, body: &Value) -> Result<Value, OnlineError> {
        let has_old_token = self.token.borrow().is_some();
        if !has_old_token {
            self.authenticate(gateway).await?;
        }
        match self.send(gateway, method, body).await {
            // A new token brings no more rights, and each login is an entry in etcd's Raft log.
            Err(error @ OnlineError::Denied { .. })
                if has_old_token && gateway.endpoint.gets_secrets() && !error.is_reported_as("permission denied") =>
            {
                self.token.replace(None);
                self.authenticate(gateway).await?;
                self.send(gateway, method, body).await
            }
            other => other,
        }
    }

    /// Source: patroni/dcs/etcd3.py, `Etcd3Client.authenticate`, 4.1.5: without a user, or before etcd 3.3, there is no token.
    async fn authenticate(&self, gateway: &Gateway<'_>) -> Result<(), OnlineError> {
        let Some(credentials) = &self.settings.credentials else { return Ok(()) };
        let Some(password) = gateway.endpoint.secret(&credentials.password) else { return Ok(()) };
        if gateway.cluster_version < [3, 3, 0] {
            return Ok(());
        }
        let body = json!({ "name": credentials.user, "password": password });
        match self.send(gateway, "/auth/authenticate", &body).await {
            Ok(answer) => {
                self.token.replace(answer["token"].as_str().map(Hidden::new));
                Ok(())
            }
            // Not an error to Patroni either: it goes on without a token.
            Err(error) if error.is_reported_as("authentication is not enabled") => Ok(()),
            Err(error) if error.is_reported_as(WRONG_PASSWORD) => Err(gateway
                .endpoint
                .denies(format!("{WRONG_PASSWORD} (user {})", credentials.user))
                .because(error.kind())),
            Err(error) => Err(error),
        }
    }

    async fn send(&self, gateway: &Gateway<'_>, method: &str, body: &Value) -> Result<Value, OnlineError> {
        let address = gateway.endpoint.at(&format!("{}{method}", gateway.prefix));
        let headers = token(&address, AUTHORIZATION, self.token.borrow().as_ref());
        let answer = self.http.post(&address, headers, body).await?;
        decode(gateway.endpoint, &answer)
    }
}

impl Api for Etcd3 {
    type Connection<'a> = Gateway<'a>;

    async fn keys<'a>(
        &self,
        endpoint: &'a Address,
        prefix: &str,
        agreed: bool,
    ) -> Result<(Keys, Gateway<'a>), OnlineError> {
        let gateway = self.gateway(endpoint).await?;
        let body = json!({
            "key": STANDARD.encode(prefix),
            "range_end": STANDARD.encode(after(prefix)),
            "serializable": !agreed,
        });
        let answer = self.call(&gateway, "/kv/range", &body).await?;
        let keys = keys(&answer).map_err(|what| endpoint.fails(format!("its answer contains {what}")))?;
        let revision = number(&answer["header"]["revision"]);
        let voucher = gateway.voucher;
        Ok((Keys { endpoint: endpoint.to_string(), revision, keys, voucher, ..Keys::default() }, gateway))
    }

    async fn time_to_live(&self, gateway: &Self::Connection<'_>, lease: &str) -> Option<i64> {
        let answer = self.send(gateway, lease_method(gateway), &json!({ "ID": lease })).await.ok()?;
        match answer["TTL"].as_str() {
            Some(seconds) => seconds.parse().ok(),
            // The gateway leaves out a zero.
            None => answer["grantedTTL"].is_string().then_some(0),
        }
    }

    async fn members(&self, endpoint: &Address) -> Result<(Vec<Member>, Voucher), OnlineError> {
        let gateway = self.gateway(endpoint).await?;
        let answer = self.call(&gateway, "/cluster/member/list", &json!({})).await?;
        Ok((etcd_servers::listed(&answer), gateway.voucher))
    }

    async fn ask(&self, endpoint: &Address, ServerStatus { id, server }: &mut ServerStatus) -> Result<(), OnlineError> {
        let gateway = self.gateway(endpoint).await?;
        server.version = Some(gateway.version.clone());
        server.latency_ms = Some(gateway.latency_ms);
        server.clock_ahead_seconds = gateway.clock_ahead_seconds;
        let status = self.call(&gateway, "/maintenance/status", &json!({})).await?;
        let (own, leader) = (number(&status["header"]["member_id"]), number(&status["leader"]));
        *id = own;
        server.is_learner = status["isLearner"] == true;
        server.quota_bytes = number(&status["dbSizeQuota"]);
        server.is_leader = Some(own.is_some() && own == leader);
        server.database_bytes = number(&status["dbSize"]);
        server.database_bytes_in_use = number(&status["dbSizeInUse"]);
        let errors = status["errors"].as_array().into_iter().flatten().filter_map(Value::as_str);
        server.alarms = server_words::alarms(errors);
        match leader {
            None | Some(0) => Err(endpoint.fails(NO_LEADER)),
            Some(_) => Ok(()),
        }
    }

    fn http(&self) -> &Http {
        &self.http
    }
}

/// The keys of an answer, sorted.
///
/// # Errors
///
/// The server's: what is wrong with it.
pub fn keys(answer: &Value) -> Result<Vec<StoredKey>, &'static str> {
    // etcd pages only if the request has a limit. A missing key would read as a missing leader or member.
    if answer["more"] == true {
        return Err("only a part of the keys");
    }
    let mut keys = Vec::new();
    for item in answer["kvs"].as_array().into_iter().flatten() {
        let bytes = |name: &str| match &item[name] {
            // What is empty is left out.
            Value::Null => Some(Vec::new()),
            value => STANDARD.decode(value.as_str()?).ok(),
        };
        keys.push(StoredKey {
            path: bytes("key").and_then(|key| String::from_utf8(key).ok()).ok_or("a malformed key")?,
            value: bytes("value").ok_or("a value that is not base64")?,
            revision: number(&item["mod_revision"]),
            lease: number(&item["lease"]).filter(|lease| *lease != 0).map(|lease| lease.to_string()),
            ttl_seconds: None,
        });
    }
    keys.sort_by(|one, other| one.path.cmp(&other.path));
    Ok(keys)
}

/// The answer's JSON, or the error in it.
///
/// The gateway writes errors as `{"error": …, "message": …, "code": …}`, `error` being an object in old releases, and missing in
/// new ones. What etcd refuses before the gateway sees it is plain text.
fn decode(endpoint: &Address, answer: &Answer) -> Result<Value, OnlineError> {
    let body: Option<Value> = serde_json::from_slice(&answer.body).ok();
    if answer.status < 400 {
        return body.filter(Value::is_object).ok_or_else(|| endpoint.fails("its answer is not JSON: is it etcd?"));
    }
    let body = body.unwrap_or_default();
    let texts = [&body["error"], &body["message"], &body["error"]["message"]];
    match texts.into_iter().filter_map(Value::as_str).find_map(server_words::message) {
        Some(message) if is_denial(message) => Err(endpoint.denies(message).because(FailureKind::Reported(message))),
        Some(message) => Err(endpoint.reports(message)),
        None => Err(match answer.status {
            400 if answer.body.starts_with(b"CommonName of client") => {
                endpoint.denies(server_words::COMMON_NAME).because(FailureKind::CommonName)
            }
            401 | 403 => endpoint.denies(format!("HTTP status {}", answer.status)),
            404 => endpoint.fails(server_words::NO_GATEWAY).because(FailureKind::NoGateway),
            421 => {
                endpoint.denies("it refuses this host name (HTTP status 421); add the name to etcd's --host-whitelist")
            }
            429 => endpoint.reports("too many requests"),
            status => endpoint.fails(format!("HTTP status {status}")),
        }),
    }
}

/// Whether etcd's words mean that other credentials, or more rights, are needed.
pub(super) fn is_denial(message: &str) -> bool {
    const DENIALS: [&str; 4] =
        ["permission denied", "invalid auth token", "user name is empty", "revision of auth store is old"];
    DENIALS.contains(&message)
}

/// Where `/lease/timetolive` is; before 3.4 it was below `/kv`.
fn lease_method(gateway: &Gateway<'_>) -> &'static str {
    if gateway.prefix == "/v3" { "/lease/timetolive" } else { "/kv/lease/timetolive" }
}

/// The end of the range of keys that begin with `prefix`.
///
/// Source: patroni/dcs/etcd3.py, `prefix_range_end`, 4.1.5.
fn after(prefix: &str) -> Vec<u8> {
    let mut end = prefix.as_bytes().to_vec();
    while let Some(last) = end.pop() {
        if last < u8::MAX {
            end.push(last + 1);
            return end;
        }
    }
    vec![0]
}

/// A number, which the gateway writes as a string.
fn number(value: &Value) -> Option<u64> {
    value.as_u64().or_else(|| value.as_str()?.parse().ok())
}

/// The three numbers of a version such as `3.5.9`, or `3.6.0-rc.1`.
fn numbers(version: &str) -> Option<[u64; 3]> {
    let mut parts = version.split(['.', '-', '+']).map(|part| part.parse().ok());
    Some([parts.next()??, parts.next()??, parts.next().flatten().unwrap_or(0)])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(status: u16, body: &str) -> Answer {
        let voucher = Voucher::default();
        Answer { status, headers: HeaderMap::new(), body: body.as_bytes().to_vec(), latency_ms: 0, voucher }
    }

    #[test]
    fn a_prefix_ends_before_its_successor() {
        assert_eq!(after("/service/demo/"), b"/service/demo0");
        assert_eq!(after(""), [0]);
    }

    #[test]
    fn versions_are_read_as_numbers() {
        assert_eq!(numbers("3.5.9"), Some([3, 5, 9]));
        assert_eq!(numbers("3.6.0-rc.1"), Some([3, 6, 0]));
        assert_eq!(numbers("3.4"), Some([3, 4, 0]));
        assert_eq!(numbers("not decided"), None);
    }

    #[test]
    fn errors_of_every_release_are_told_in_their_own_words() {
        fn check(status: u16, body: &str, expect: &str, is_denied: bool) {
            let endpoint = Address::configured("http://root:hunter2@etcd1:2379");
            let error = decode(&endpoint, &answer(status, body)).expect_err("it is an error");
            assert_eq!(error.to_string(), expect);
            assert_eq!(matches!(error, OnlineError::Denied { .. }), is_denied);
        }
        let denied = r#"{"error":"etcdserver: permission denied","message":"etcdserver: permission denied","code":7}"#;
        check(403, denied, "http://etcd1:2379: permission denied", true);
        let old = r#"{"error":{"grpc_code":14,"http_code":503,"message":"etcdserver: request timed out"}}"#;
        check(503, old, "http://etcd1:2379: request timed out", false);
        check(502, "<html>", "http://etcd1:2379: HTTP status 502", false);
        check(500, r#"{"error":"no root:hunter2 here"}"#, "http://etcd1:2379: HTTP status 500", false);
        check(200, "<html>", "http://etcd1:2379: its answer is not JSON: is it etcd?", false);
    }
}
