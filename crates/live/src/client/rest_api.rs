//! The members' REST APIs.

use std::cell::OnceCell;

use reqwest::header::HeaderMap;

use crate::client::OnlineError;
use crate::client::address::Address;
use crate::client::http::{Answer, Http};
use crate::client::settings::{Limits, Tls};

/// The first release that does not use `restapi.certfile` as a client certificate.
const WITHOUT_FALLBACK: [u32; 2] = [3, 1];

/// Queries members.
#[derive(Clone, Debug)]
pub(crate) struct Members {
    http: Http,
    tls: Tls,
    /// The client with the fallback certificate. It is made at its first use, because most users may not read that key.
    fallback: OnceCell<Result<Http, OnlineError>>,
}

impl Members {
    /// # Errors
    ///
    /// A file that the settings name is unusable.
    pub fn new(tls: &Tls, limits: Limits) -> Result<Self, OnlineError> {
        Ok(Self { http: Http::new(tls, limits.of_members())?, tls: tls.clone(), fallback: OnceCell::new() })
    }

    /// The client, whose bounds are those of all members together.
    pub fn http(&self) -> &Http {
        &self.http
    }

    /// `GET` of a path such as `/config` at the place that `api_url` of a member names; `None`: of that very URL.
    ///
    /// Without user and password: no release requires them for these paths. `verify_client: required` applies to all, hence
    /// the own certificate. A redirection is not followed, and is no answer: neither is it to Patroni.
    ///
    /// Source: patroni/api.py, `RestApiHandler.do_GET_patroni` and others without `check_access`; patroni/ha.py,
    /// `Ha.fetch_node_status`, 2.0.0 to 4.1.5.
    ///
    /// # Errors
    ///
    /// No answer in time, too large a one, or a redirection.
    pub async fn get(&self, api_url: &Address, path: Option<&str>) -> Result<Answer, OnlineError> {
        let address = path.map_or_else(|| api_url.clone(), |path| api_url.at(path));
        let answer = match self.http.get(&address, HeaderMap::new()).await {
            Err(error) if error.kind().may_want_certificate() => self.get_with_fallback(&address, error).await?,
            answer => answer?,
        };
        match answer.status {
            300..=399 => {
                Err(address.fails(format!("it redirects (HTTP {}), which Patroni does not follow", answer.status)))
            }
            _ => Ok(answer),
        }
    }

    /// Repeats a request that was refused, with `restapi.certfile` as the client certificate.
    ///
    /// Only the answer tells the release. That of a later one does not count, because the members and patronictl cannot get it.
    ///
    /// Source: patroni/request.py, `PatroniRequest._get_cfg_value`, 2.0.0 to 3.0.4.
    async fn get_with_fallback(&self, address: &Address, refusal: OnlineError) -> Result<Answer, OnlineError> {
        let Some(certificate) = &self.tls.fallback_certificate else { return Err(refusal) };
        let make = || self.http.with_tls(&Tls { certificate: Some(certificate.clone()), ..self.tls.clone() });
        let http = match self.fallback.get_or_init(make) {
            Ok(http) => http,
            Err(error) => {
                return Err(
                    address.fails(format!("it requires a client certificate, and ctl.certfile is not set; {error}"))
                );
            }
        };
        let answer = http.get(address, HeaderMap::new()).await?;
        if release(&answer).is_some_and(|release| release >= WITHOUT_FALLBACK) {
            return Err(address.fails(
                "it requires a client certificate, and since 3.1.0 Patroni does not use restapi.certfile for that; \
                 set ctl.certfile and ctl.keyfile",
            ));
        }
        Ok(answer)
    }
}

/// The first two numbers of Patroni's version, in an answer to `GET /patroni`.
fn release(answer: &Answer) -> Option<[u32; 2]> {
    let status: serde_json::Value = serde_json::from_slice(&answer.body).ok()?;
    let mut numbers = status.pointer("/patroni/version")?.as_str()?.split('.');
    Some([numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?])
}
