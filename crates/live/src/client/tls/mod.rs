//! TLS for every client, from OpenSSL, which Patroni and libpq use, too. This folder only passes on the settings and explains failures.

mod failure;
mod identity;
mod trust;

use std::io;
use std::net::IpAddr;
use std::pin::Pin;

use openssl::error::ErrorStack;
use openssl::ssl::{ConnectConfiguration, SslConnector, SslConnectorBuilder, SslContextBuilder, SslMethod, SslVersion};
use openssl::x509::verify::X509CheckFlags;
use tokio::net::TcpStream;
use tokio_openssl::SslStream;

use patrolint_formats::input::files;

use crate::client::OnlineError;
use crate::client::settings::Tls;
use crate::client::tls::failure::HandshakeError;
pub(crate) use crate::client::tls::failure::{CertificateFault, TlsFailure};
pub(crate) use crate::client::tls::identity::read_key;
#[cfg(feature = "kubernetes")]
pub(crate) use crate::client::tls::trust::authorities_in_der;

/// The largest file of certificates or keys, and the largest kubeconfig, in bytes.
const MAX_FILE_BYTES: u64 = 4 << 20;

/// A client with these settings.
///
/// # Errors
///
/// A file that the settings name is unusable.
pub(crate) fn client(tls: &Tls) -> Result<SslConnectorBuilder, OnlineError> {
    let mut client = SslConnector::builder(SslMethod::tls_client())?;
    configure(&mut client, tls)?;
    Ok(client)
}

/// Applies the settings to a client that another library has made.
///
/// # Errors
///
/// A file that the settings name is unusable.
pub(crate) fn configure(client: &mut SslContextBuilder, tls: &Tls) -> Result<(), OnlineError> {
    // Python and libpq have the same minimum.
    client.set_min_proto_version(Some(SslVersion::TLS1_2))?;
    trust::configure(client, tls)?;
    match &tls.certificate {
        Some(certificate_file) => identity::configure(client, certificate_file, tls),
        None => Ok(()),
    }
}

/// Encrypts a connection to the server with this name or IP address.
///
/// # Errors
///
/// The handshake fails. [`TlsFailure::find`] tells why.
pub(crate) async fn connect(client: &SslConnector, host: &str, stream: TcpStream) -> io::Result<SslStream<TcpStream>> {
    let mut connection = client.configure()?;
    expect_server(&mut connection, host)?;
    let mut stream = SslStream::new(connection.into_ssl(host)?, stream)?;
    match Pin::new(&mut stream).connect().await {
        Ok(()) => Ok(stream),
        Err(error) => Err(io::Error::other(HandshakeError { error, verification: stream.ssl().verify_result() })),
    }
}

/// Sets the name that the server's certificate must have. The default does not know the brackets of an IPv6 address in a URL.
///
/// # Errors
///
/// The host is not a valid name.
pub(crate) fn expect_server(connection: &mut ConnectConfiguration, host: &str) -> Result<(), ErrorStack> {
    connection.set_verify_hostname(false);
    // libpq and OpenSSL 3 fall back on the common name. OpenSSL 4 does that only if it is asked to.
    connection.param_mut().set_hostflags(X509CheckFlags::NO_PARTIAL_WILDCARDS | X509CheckFlags::ALWAYS_CHECK_SUBJECT);
    match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(address) => {
            connection.set_use_server_name_indication(false);
            connection.param_mut().set_ip(address)
        }
        Err(_) => connection.param_mut().set_host(host.trim_end_matches('.')),
    }
}

/// A file that the settings name.
///
/// # Errors
///
/// It cannot be read, is not a regular file, or is too large.
pub(crate) fn read(name: &str) -> Result<Vec<u8>, OnlineError> {
    files::read_regular(name, MAX_FILE_BYTES).map_err(|error| {
        let is_systems = error.raw_os_error().is_some();
        unusable(name, if is_systems { error.kind().to_string() } else { error.to_string() })
    })
}

fn unusable(name: &str, reason: impl ToString) -> OnlineError {
    OnlineError::File { name: name.to_owned(), reason: reason.to_string() }
}

impl From<ErrorStack> for OnlineError {
    fn from(errors: ErrorStack) -> Self {
        Self::Settings(format!("OpenSSL cannot use the TLS settings ({})", failure::reason_of(&errors)))
    }
}

#[cfg(test)]
mod tests {
    #[cfg(unix)]
    #[test]
    fn a_device_is_no_certificate() {
        let error = super::read("/dev/zero").expect_err("it has no end");
        assert_eq!(error.to_string(), "cannot use /dev/zero: it is not a regular file");
    }
}
