//! Sends the requests of reqwest over OpenSSL.
//!
//! reqwest can use OpenSSL only through native-tls. That replaces it with another library on macOS, hides the settings that
//! Patroni needs, and reads all authorities of the system even for a URL without TLS.

use std::error::Error;

use hyper_openssl::client::legacy::HttpsConnector;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use reqwest::{Body, Request, Response};

use crate::client::settings::Tls;
use crate::client::{OnlineError, tls};

/// Why a request has no answer.
pub(super) type RequestError = Box<dyn Error + Send + Sync>;

/// A client that keeps its connections open, and uses neither proxies nor redirects.
#[derive(Clone, Debug)]
pub(super) struct Https(Client<HttpsConnector<HttpConnector>, Body>);

impl Https {
    /// # Errors
    ///
    /// A file that the settings name is unusable.
    pub fn new(settings: &Tls) -> Result<Self, OnlineError> {
        let mut tcp = HttpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        let mut connector = HttpsConnector::with_connector(tcp, tls::client(settings)?)?;
        connector.set_callback(|connection, url| tls::expect_server(connection, url.host().unwrap_or_default()));
        Ok(Self(Client::builder(TokioExecutor::new()).build(connector)))
    }

    /// # Errors
    ///
    /// The connection or the handshake fails.
    pub async fn execute(&self, request: Request) -> Result<Response, RequestError> {
        let response = self.0.request(request.try_into()?).await?;
        Ok(response.map(Body::wrap).into())
    }
}
