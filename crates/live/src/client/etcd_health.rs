//! The status of an etcd server from `/health` and `/metrics`, which require no login.
//!
//! etcd 3.4.42 to at least 3.4.45, 3.5.28 to 3.5.31 and 3.6.0 to 3.6.11 answer `maintenance/status` only to the role root.
//!
//! Source: etcd, server/etcdserver/api/etcdhttp/health.go and server/etcdserver/metrics.go, 3.5.30.

use futures_util::future::join;
use reqwest::header::HeaderMap;
use serde_json::Value;

use crate::client::address::Address;
use crate::client::etcd_api::{NO_LEADER, ServerStatus};
use crate::client::http::Http;
use crate::client::{OnlineError, server_words};

/// Adds what a server tells everybody. If it is unhealthy, that is the error in `status`.
///
/// # Errors
///
/// It does not tell its health.
pub(super) async fn read(http: &Http, endpoint: &Address, status: &mut ServerStatus) -> Result<(), OnlineError> {
    let (answer, metrics) = join(health(http, endpoint, "/health"), Metrics::read(http, endpoint)).await;
    metrics.add_to(status);
    let mut answer = answer?;
    let server = &mut status.server;
    if let Health::Failing(reason) = &answer {
        let named = server_words::alarm(reason);
        // NOSPACE hides every other fault, and etcd 3.4 gives no reason at all.
        if reason.is_empty() || named == Some("NOSPACE") {
            answer = health(http, endpoint, "/health?exclude=NOSPACE").await?;
            server.alarms.extend(named.or((answer == Health::Good).then_some("NOSPACE")).map(str::to_owned));
        }
    }
    let Health::Failing(reason) = answer else { return Ok(()) };
    let alarm = server_words::alarm(&reason);
    server.alarms.extend(alarm.map(str::to_owned));
    server.alarms.dedup();
    if reason.contains("NO LEADER") || metrics.value("etcd_server_has_leader") == Some(0) {
        server.error = Some(NO_LEADER.to_owned());
    } else if alarm.is_none() {
        let cause = server_words::message(&reason).map(|message| format!(" ({message})")).unwrap_or_default();
        server.error = Some(format!("it reports that it is unhealthy{cause}"));
    }
    Ok(())
}

#[derive(PartialEq, Eq)]
enum Health {
    Good,
    /// With the server's own text, which must not be shown.
    Failing(String),
}

async fn health(http: &Http, endpoint: &Address, path: &str) -> Result<Health, OnlineError> {
    let answer = http.get(&endpoint.at(path), HeaderMap::new()).await?;
    let body: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
    match body["health"].as_str() {
        Some("true") => Ok(Health::Good),
        Some("false") => Ok(Health::Failing(body["reason"].as_str().unwrap_or_default().to_owned())),
        _ => Err(endpoint.fails(format!("HTTP status {} to GET /health", answer.status))),
    }
}

/// The answer to `GET /metrics`; empty if there is none.
pub(super) struct Metrics(String);

impl Metrics {
    pub(super) async fn read(http: &Http, endpoint: &Address) -> Self {
        let answer = http.get(&endpoint.at("/metrics"), HeaderMap::new()).await.ok();
        Self(answer.and_then(|answer| String::from_utf8(answer.body).ok()).unwrap_or_default())
    }

    pub(super) fn quota_bytes(&self) -> Option<u64> {
        self.value("etcd_server_quota_backend_bytes").filter(|bytes| *bytes > 0)
    }

    fn add_to(&self, status: &mut ServerStatus) {
        let id = self.after("etcd_server_id{server_id=\"").and_then(|rest| rest.split('"').next());
        status.id = status.id.or(id.and_then(|id| u64::from_str_radix(id, 16).ok()));
        let server = &mut status.server;
        let version = self.after("etcd_server_version{server_version=\"").and_then(server_words::version);
        server.version = server.version.take().or(version);
        server.is_leader = self.value("etcd_server_is_leader").map(|value| value == 1).or(server.is_leader);
        server.is_learner |= self.value("etcd_server_is_learner") == Some(1);
        server.database_bytes = self.value("etcd_mvcc_db_total_size_in_bytes");
        server.database_bytes_in_use = self.value("etcd_mvcc_db_total_size_in_use_in_bytes");
        server.quota_bytes = self.quota_bytes();
    }

    /// A metric without labels. Large numbers are written with an exponent.
    fn value(&self, name: &str) -> Option<u64> {
        let number: f64 = self.after(&format!("{name} "))?.trim().parse().ok()?;
        number.is_finite().then_some(number as u64)
    }

    fn after(&self, start: &str) -> Option<&str> {
        self.0.lines().find_map(|line| line.strip_prefix(start))
    }
}
