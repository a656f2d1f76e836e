//! TLS as libpq's `sslmode` defines it.

use openssl::ssl::SslVersion;
use tokio::net::TcpStream;
use tokio_openssl::SslStream;

use crate::client::postgresql::SqlError;
use crate::client::postgresql::ssl_options::{Ssl, SslMode};
use crate::client::tls;
use crate::client::tls::{CertificateFault, TlsFailure};

/// Encrypts a connection. The client certificate is shown only to a server that gets credentials.
pub(super) async fn handshake(
    stream: TcpStream,
    host: &str,
    ssl: &Ssl,
    shows_certificate: bool,
) -> Result<SslStream<TcpStream>, SqlError> {
    if ssl.tls.insecure && ssl.mode >= SslMode::VerifyCa {
        return Err(SqlError::Tls("sslmode needs sslrootcert".to_owned()));
    }
    let settings = if shows_certificate { &ssl.tls } else { &ssl.tls.without_certificate() };
    let client = tls::client(settings).map_err(|error| SqlError::Tls(error.to_string()))?.build();
    let stream = tls::connect(&client, ssl.server_name.as_deref().unwrap_or(host), stream).await;
    let stream = stream.map_err(|error| SqlError::Tls(explain(TlsFailure::find(&error))))?;
    if ssl.requires_tls_13 && stream.ssl().version2() != Some(SslVersion::TLS1_3) {
        return Err(SqlError::Tls("it does not offer TLS 1.3, which ssl_min_protocol_version requires".to_owned()));
    }
    Ok(stream)
}

/// The general advice names Patroni's settings, so most failures get libpq's names here.
fn explain(failure: Option<TlsFailure>) -> String {
    match failure {
        Some(failure @ TlsFailure::Certificate(CertificateFault::Revoked | CertificateFault::NoRevocationList, _)) => {
            failure.to_string()
        }
        Some(TlsFailure::Certificate(_, words)) => {
            format!("its certificate does not pass the check against sslrootcert ({words})")
        }
        Some(TlsFailure::Handshake(_, words)) => format!("the TLS handshake failed ({words})"),
        None => "the TLS handshake failed".to_owned(),
    }
}
