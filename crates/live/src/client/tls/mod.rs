//! TLS as Patroni's clients have it: the authorities of the settings, and the own certificate for servers that may see it.
//!
//! Patroni uses OpenSSL, which accepts more certificates and keys than rustls. The modules here close the gaps that can be closed
//! without verifying less, and `explain` names the others. They also refuse the chains that only rustls would accept.

mod authorities;
mod chain;
mod failure;
mod identity;
mod p521;
mod revocation;
mod signature;
mod verifier;

use std::sync::{Arc, LazyLock};

use reqwest::ClientBuilder;
use rustls::ClientConfig;
use rustls::crypto::CryptoProvider;
use rustls::sign::SingleCertAndKey;

use patrolint_formats::input::files;

use crate::client::OnlineError;
use crate::client::settings::Tls;
pub(crate) use crate::client::tls::failure::{explain, may_want_certificate};
use crate::client::tls::verifier::Verifier;

/// The largest file of certificates or keys, and the largest kubeconfig, in bytes.
const MAX_FILE_BYTES: u64 = 4 << 20;

/// The cryptography of ring.
#[expect(deprecated, reason = "ring has no post-quantum key exchange, which only a server that offers no other needs")]
pub(crate) static RING: LazyLock<CryptoProvider> = LazyLock::new(rustls::crypto::ring::default_provider);

/// The same with the curve that it lacks.
static PROVIDER: LazyLock<CryptoProvider> = LazyLock::new(|| p521::add_to(RING.clone()));

/// Makes ring the cryptography of TLS, for every client.
pub fn use_ring() {
    // The only error is that there is one already.
    let _ = PROVIDER.clone().install_default();
}

/// A file that the settings name.
///
/// # Errors
///
/// It cannot be read, is not a regular file, or is too large.
pub(crate) fn read(name: &str) -> Result<Vec<u8>, OnlineError> {
    files::read_regular(name, MAX_FILE_BYTES).map_err(|error| {
        let is_systems = error.raw_os_error().is_some();
        let reason = if is_systems { error.kind().to_string() } else { error.to_string() };
        OnlineError::File { name: name.to_owned(), reason }
    })
}

/// Adds the settings to a client; the own certificate only if the servers may see it.
///
/// # Errors
///
/// A file that the settings name is unusable.
pub(crate) fn add(tls: &Tls, shows_certificate: bool, client: ClientBuilder) -> Result<ClientBuilder, OnlineError> {
    Ok(client.tls_backend_preconfigured(client_config(tls, shows_certificate)?))
}

/// A client with these settings, and with the own certificate if the server may see it.
///
/// # Errors
///
/// A file that the settings name is unusable.
pub(crate) fn client_config(tls: &Tls, shows_certificate: bool) -> Result<ClientConfig, OnlineError> {
    let config = ClientConfig::builder_with_provider(Arc::new(PROVIDER.clone()))
        .with_safe_default_protocol_versions()
        .expect("ring has ciphers for TLS 1.2 and 1.3")
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Verifier::of(tls)?));
    let Some(certificate) = tls.certificate.as_deref().filter(|_| shows_certificate) else {
        return Ok(config.with_no_client_auth());
    };
    Ok(config.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity::load(certificate, tls)?))))
}

fn unusable(name: &str, reason: impl ToString) -> OnlineError {
    OnlineError::File { name: name.to_owned(), reason: reason.to_string() }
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
