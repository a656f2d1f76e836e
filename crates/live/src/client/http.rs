//! HTTP as the readers need it: no redirects, no proxies, every answer bounded in time and size, credentials only for servers with the
//! right to them.

use std::cell::{Cell, OnceCell};
use std::error::Error;
use std::rc::Rc;
use std::time::Duration;

use reqwest::header::{ACCEPT, AUTHORIZATION, HeaderMap, HeaderName, HeaderValue, USER_AGENT};
use reqwest::{Client, Method, Request, Response, redirect};
use tracing::debug;

use crate::client::address::{Address, Hidden, Voucher, WITHHELD};
use crate::client::clock::Stopwatch;
use crate::client::https::{Https, RequestError};
use crate::client::settings::{Bounds, Credentials, Tls};
use crate::client::tls::TlsFailure;
use crate::client::{FailureKind, OnlineError, clock, server_words};

/// How often a request is repeated after "429 Too Many Requests".
const RETRIES: usize = 3;
/// The wait before that, if the server names none. Consul and etcd do not.
const RETRY_WAIT: Duration = Duration::from_millis(200);

/// What a server answered.
#[derive(Clone, Debug)]
pub struct Answer {
    /// HTTP status of the answer.
    pub(crate) status: u16,
    /// Headers of the answer.
    pub(crate) headers: HeaderMap,
    /// The body, whole.
    pub(crate) body: Vec<u8>,
    /// How long it took, in milliseconds.
    pub(crate) latency_ms: u64,
    /// What it is good for.
    pub(crate) voucher: Voucher,
}

/// Sends requests with the same settings. Clones share the bounds.
#[derive(Clone, Debug)]
pub(crate) struct Http {
    /// For URLs without TLS.
    plain: Client,
    /// For servers that get credentials: it shows the own certificate, if there is one. Without files in the settings it
    /// is made at its first use, because it reads all of the system's authorities.
    secure: Rc<OnceCell<Result<Https, OnlineError>>>,
    /// For all others, if that makes a difference.
    client_for_others: Option<Https>,
    tls: Tls,
    bounds: Bounds,
    taken: Rc<Taken>,
}

/// What all answers together have taken.
#[derive(Debug, Default)]
struct Taken {
    bytes: Cell<usize>,
    values: Cell<usize>,
}

impl Http {
    /// With these settings of TLS.
    ///
    /// # Errors
    ///
    /// A file that the settings name is unusable.
    pub fn new(tls: &Tls, bounds: Bounds) -> Result<Self, OnlineError> {
        let client_for_others = tls.certificate.as_ref().map(|_| Https::new(&tls.without_certificate())).transpose()?;
        let secure = match tls.authorities.is_some() || tls.certificate.is_some() {
            true => OnceCell::from(Ok(Https::new(tls)?)),
            false => OnceCell::new(),
        };
        let plain = Client::builder().redirect(redirect::Policy::none()).no_proxy().build();
        let plain = plain.map_err(|error| OnlineError::Settings(reason(&error)))?;
        Ok(Self { plain, secure: secure.into(), client_for_others, tls: tls.clone(), bounds, taken: Rc::default() })
    }

    /// A client with other settings of TLS that shares the bounds of this one.
    ///
    /// # Errors
    ///
    /// As [`Http::new`].
    pub fn with_tls(&self, tls: &Tls) -> Result<Self, OnlineError> {
        Ok(Self { taken: Rc::clone(&self.taken), ..Self::new(tls, self.bounds)? })
    }

    /// The client for an address with TLS; `None`: it has none.
    fn secure_client(&self, address: &Address) -> Result<Option<&Https>, OnlineError> {
        match &self.client_for_others {
            _ if !address.is_https() => Ok(None),
            Some(client) if !address.gets_secrets() => Ok(Some(client)),
            _ => self.secure.get_or_init(|| Https::new(&self.tls)).as_ref().map(Some).map_err(Clone::clone),
        }
    }

    /// Counts all answers from here on: what was read before is no longer held.
    pub fn start_over(&self) {
        self.taken.bytes.set(0);
        self.taken.values.set(0);
    }

    /// Whether this server is not shown the own certificate, although there is one.
    pub fn withholds_certificate(&self, address: &Address) -> bool {
        self.client_for_others.is_some() && address.is_https() && !address.gets_secrets()
    }

    /// `GET`
    ///
    /// # Errors
    ///
    /// No answer in time, or too large a one. Any status is an answer.
    pub async fn get(&self, address: &Address, headers: HeaderMap) -> Result<Answer, OnlineError> {
        self.send(Method::GET, address, headers, None).await
    }

    /// `POST` of JSON, which the readers use only where an API requires it for reading.
    ///
    /// # Errors
    ///
    /// As [`Http::get`].
    pub async fn post(
        &self,
        address: &Address,
        mut headers: HeaderMap,
        body: &serde_json::Value,
    ) -> Result<Answer, OnlineError> {
        headers.insert("content-type", HeaderValue::from_static("application/json"));
        self.send(Method::POST, address, headers, Some(body.to_string())).await
    }

    /// Asks again while the server answers 429 and its wait fits into the time limit. The last answer is returned as it is.
    async fn send(
        &self,
        method: Method,
        address: &Address,
        headers: HeaderMap,
        body: Option<String>,
    ) -> Result<Answer, OnlineError> {
        let watch = Stopwatch::start();
        let time_left = || self.bounds.time.saturating_sub(Duration::from_millis(watch.milliseconds()));
        let mut answer = self.send_once(method.clone(), address, headers.clone(), body.clone()).await?;
        for _ in 0..RETRIES {
            // The other half of the time is for the answer.
            let Some(wait) = retry_after(&answer).filter(|wait| *wait <= time_left() / 2) else { break };
            tokio::time::sleep(wait).await;
            let again = self.send_once(method.clone(), address, headers.clone(), body.clone());
            let Ok(again) = tokio::time::timeout(time_left(), again).await else { break };
            answer = again?;
        }
        Ok(answer)
    }

    async fn send_once(
        &self,
        method: Method,
        address: &Address,
        mut headers: HeaderMap,
        body: Option<String>,
    ) -> Result<Answer, OnlineError> {
        let url = address.url().ok_or_else(|| OnlineError::Settings("its address is not a URL".to_owned()))?;
        // The query is left out, because it can contain a token.
        let asked = format!("{method} {address}{}", url.path());
        debug!(target: "patrolint::input", "asking {asked}, {} credentials", if address.gets_secrets() { "trusted with" } else { "without" });
        headers.insert(ACCEPT, HeaderValue::from_static("*/*"));
        headers.insert(USER_AGENT, HeaderValue::from_static(concat!("patrolint/", env!("CARGO_PKG_VERSION"))));
        let request = self.plain.request(method, url.clone()).headers(headers);
        let request = match body {
            Some(body) => request.body(body),
            None => request,
        };
        let request = request.build().map_err(|error| address.fails(reason(&error)))?;
        let answer = tokio::time::timeout(self.bounds.time, self.exchange(address, request)).await;
        let answer = answer.unwrap_or_else(|_| Err(OnlineError::no_answer(address, self.bounds.time)));
        match &answer {
            Ok(Answer { status, body, latency_ms, .. }) => {
                debug!(target: "patrolint::input", "{asked} answered {status} with {} bytes in {latency_ms} ms", body.len());
            }
            Err(error) => debug!(target: "patrolint::input", "{asked} failed: {error}"),
        }
        answer
    }

    /// Sends a request and reads the whole answer, without a time limit.
    async fn exchange(&self, address: &Address, request: Request) -> Result<Answer, OnlineError> {
        let secure_client = self.secure_client(address)?;
        let watch = Stopwatch::start();
        let response: Result<Response, RequestError> = match secure_client {
            Some(client) => client.execute(request).await,
            None => self.plain.execute(request).await.map_err(Into::into),
        };
        let mut response = response.map_err(|error| self.failure(address, error.as_ref()))?;
        let (status, headers) = (response.status().as_u16(), response.headers().clone());
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|error| self.failure(address, &error))? {
            self.add(&mut body, &chunk, address)?;
        }
        self.count_values(&body, address)?;
        let voucher = address.voucher(address.is_https() && self.tls.proves_servers());
        Ok(Answer { status, headers, body, latency_ms: watch.milliseconds(), voucher })
    }

    fn failure(&self, address: &Address, error: &(dyn Error + 'static)) -> OnlineError {
        let is_withheld = self.withholds_certificate(address);
        let kind = match (address.is_https() && TlsFailure::may_want_certificate(error), is_withheld) {
            (true, true) => FailureKind::CertificateWithheld,
            (true, false) => FailureKind::MayWantCertificate,
            (false, _) => FailureKind::Other,
        };
        let mut reason = reason(error);
        if is_withheld {
            reason.push_str(&format!(" (queried without the client certificate; {WITHHELD})"));
        }
        address.fails(reason).because(kind)
    }

    /// Adds a part to the body of an answer, if the bounds allow it.
    fn add(&self, body: &mut Vec<u8>, chunk: &[u8], address: &Address) -> Result<(), OnlineError> {
        let Bounds { answer_bytes, all_bytes, .. } = self.bounds;
        let taken_bytes = self.taken.bytes.get() + chunk.len();
        self.taken.bytes.set(taken_bytes);
        if answer_bytes < body.len() + chunk.len() {
            return Err(address.fails(format!("its answer is larger than {} MiB", answer_bytes >> 20)));
        }
        if all_bytes < taken_bytes {
            return Err(OnlineError::Bound(format!("{} MiB for all answers", all_bytes >> 20)));
        }
        body.extend_from_slice(chunk);
        Ok(())
    }

    fn count_values(&self, body: &[u8], address: &Address) -> Result<(), OnlineError> {
        let (values, Bounds { answer_values, all_values, .. }) = (values(body), self.bounds);
        if answer_values < values {
            return Err(address.fails(format!("its answer contains more than {answer_values} values")));
        }
        if all_values < self.taken.values.get() + values {
            return Err(OnlineError::Bound(format!("{all_values} values in all answers")));
        }
        self.taken.values.set(self.taken.values.get() + values);
        Ok(())
    }
}

/// How long to wait before the next try, if the server limits the rate of requests.
fn retry_after(answer: &Answer) -> Option<Duration> {
    let seconds = answer.headers.get("retry-after").and_then(|value| value.to_str().ok()?.trim().parse().ok());
    (answer.status == 429).then(|| seconds.map_or(RETRY_WAIT, Duration::from_secs))
}

/// At least as many as there are values in a text of JSON.
fn values(text: &[u8]) -> usize {
    let (mut count, mut is_in_string, mut is_escaped) = (0, false, false);
    for byte in text {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = is_in_string,
            b'"' => is_in_string = !is_in_string,
            b',' | b'[' | b'{' if !is_in_string => count += 1,
            _ => {}
        }
    }
    count
}

/// The header of basic authentication, for a server that may receive it.
pub(crate) fn basic(address: &Address, credentials: Option<&Credentials>) -> HeaderMap {
    use base64::Engine as _;
    let Some((credentials, password)) = credentials.and_then(|it| Some((it, address.secret(&it.password)?))) else {
        return HeaderMap::new();
    };
    let pair = format!("{}:{password}", credentials.user);
    let text = format!("Basic {}", base64::engine::general_purpose::STANDARD.encode(pair));
    token(address, AUTHORIZATION, Some(&Hidden::new(text)))
}

/// A header with a secret, for a server that may receive it.
pub(crate) fn token(address: &Address, name: HeaderName, token: Option<&Hidden>) -> HeaderMap {
    let mut headers = HeaderMap::new();
    if let Some(token) = token.and_then(|token| address.secret(token)) {
        // What cannot be sent is sent as nothing.
        let mut value = HeaderValue::from_str(token).unwrap_or(HeaderValue::from_static(""));
        value.set_sensitive(true);
        headers.insert(name, value);
    }
    headers
}

/// How far the server's clock is ahead of ours, in seconds.
pub(crate) fn clock_ahead(answer: &Answer) -> Option<i64> {
    let date = answer.headers.get("date")?.to_str().ok()?;
    let theirs = jiff::fmt::rfc2822::parse(date).ok()?.timestamp().as_second();
    Some(theirs - clock::now() as i64)
}

/// Why a request failed; never the URL.
fn reason(error: &(dyn Error + 'static)) -> String {
    error.source().map_or_else(|| "the request cannot be sent".to_owned(), server_words::cause)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_counted_outside_of_texts() {
        for (text, expect) in [("", 0), ("1", 0), ("[1,2]", 2), (r#"{"a":"[,,\",{","b":[]}"#, 3), ("[[[[", 4)] {
            assert_eq!(values(text.as_bytes()), expect, "{text}");
        }
    }
}
