//! TLS as libpq's `sslmode` defines it.

use std::sync::Arc;

use rustls::Error;
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::input::online::postgresql::SqlError;
use crate::input::online::postgresql::login::{Ssl, SslMode};
use crate::input::online::settings::Tls;
use crate::input::online::tls;

/// Encrypts a connection. The client certificate is shown only to a server that gets credentials.
pub(super) async fn handshake(
    stream: TcpStream,
    host: &str,
    ssl: &Ssl,
    shows_certificate: bool,
) -> Result<TlsStream<TcpStream>, SqlError> {
    let failed = |reason: &str| SqlError::Tls(reason.to_owned());
    // With a file of authorities, libpq verifies the certificate in every mode.
    let insecure = ssl.files.authorities.is_none();
    if insecure && matches!(ssl.mode, SslMode::VerifyCa | SslMode::VerifyFull) {
        return Err(failed("sslmode needs sslrootcert"));
    }
    let settings = Tls { insecure, any_name: ssl.mode != SslMode::VerifyFull, ..ssl.files.clone() };
    let config = tls::client_config(&settings, shows_certificate).map_err(|error| failed(&error.to_string()))?;
    let name = ServerName::try_from(host.to_owned()).map_err(|_| failed("its host name is not valid for TLS"))?;
    TlsConnector::from(Arc::new(config)).connect(name, stream).await.map_err(|error| {
        match error.get_ref().and_then(|inner| inner.downcast_ref::<Error>()) {
            Some(Error::InvalidCertificate(_)) => failed("its certificate does not pass the check against sslrootcert"),
            _ => failed("the TLS handshake failed"),
        }
    })
}
