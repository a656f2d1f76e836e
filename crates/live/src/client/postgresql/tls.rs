//! TLS as libpq's `sslmode` defines it.

use std::sync::Arc;

use rustls::pki_types::ServerName;
use rustls::{CertificateError, Error, ProtocolVersion};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::client::postgresql::SqlError;
use crate::client::postgresql::ssl_options::{Ssl, SslMode};
use crate::client::tls;

/// Encrypts a connection. The client certificate is shown only to a server that gets credentials.
pub(super) async fn handshake(
    stream: TcpStream,
    host: &str,
    ssl: &Ssl,
    shows_certificate: bool,
) -> Result<TlsStream<TcpStream>, SqlError> {
    let failed = |reason: &str| SqlError::Tls(reason.to_owned());
    if ssl.tls.insecure && ssl.mode >= SslMode::VerifyCa {
        return Err(failed("sslmode needs sslrootcert"));
    }
    let config = tls::client_config(&ssl.tls, shows_certificate).map_err(|error| failed(&error.to_string()))?;
    let name = ServerName::try_from(ssl.server_name.as_deref().unwrap_or(host).to_owned())
        .map_err(|_| failed("its host name is not valid for TLS"))?;
    let stream = TlsConnector::from(Arc::new(config)).connect(name, stream).await.map_err(|error| {
        match error.get_ref().and_then(|inner| inner.downcast_ref::<Error>()) {
            Some(Error::InvalidCertificate(CertificateError::Revoked)) => failed("its certificate is revoked"),
            Some(Error::InvalidCertRevocationList(_)) => failed(
                "sslcrl and sslcrldir do not show that its certificate is still valid; each authority in its chain needs a \
                 current revocation list",
            ),
            Some(Error::InvalidCertificate(_)) => failed("its certificate does not pass the check against sslrootcert"),
            _ => failed("the TLS handshake failed"),
        }
    })?;
    if ssl.requires_tls_13 && stream.get_ref().1.protocol_version() != Some(ProtocolVersion::TLSv1_3) {
        return Err(failed("it does not offer TLS 1.3, which ssl_min_protocol_version requires"));
    }
    Ok(stream)
}
