//! The own certificate and its key, loaded as Python's `SSLContext.load_cert_chain` does.

use openssl::error::ErrorStack;
use openssl::pkey::{PKey, Private};
use openssl::ssl::SslContextBuilder;

use crate::client::OnlineError;
use crate::client::address::Hidden;
use crate::client::settings::Tls;
use crate::client::tls::failure::reason_of;
use crate::client::tls::{read, unusable};

/// Why a file gives no key.
#[derive(Debug, thiserror::Error)]
pub(crate) enum KeyError {
    #[error("it contains no private key in PEM format")]
    Missing,
    #[error(
        "its key is encrypted, and no password is configured for it; set ctl.keyfile_password, zookeeper.key_password or \
         sslpassword, or for other servers use a key without a password"
    )]
    NoPassword,
    #[error("the configured password does not decrypt its key")]
    WrongPassword,
}

/// Makes the client show the chain in this file, with the key of the settings.
///
/// # Errors
///
/// A file is unusable, or the two do not belong together.
pub(super) fn configure(client: &mut SslContextBuilder, certificate_file: &str, tls: &Tls) -> Result<(), OnlineError> {
    // OpenSSL would read a pipe or a device without end.
    read(certificate_file)?;
    client.set_certificate_chain_file(certificate_file).map_err(|errors| {
        unusable(certificate_file, format!("it contains no valid certificate in PEM format ({})", reason_of(&errors)))
    })?;

    let key_file = tls.key.as_deref().unwrap_or(certificate_file);
    let key = read_key(&read(key_file)?, tls.key_password.as_ref()).map_err(|error| unusable(key_file, error))?;
    let fits = client.set_private_key(&key).and_then(|()| client.check_private_key());
    fits.map_err(|_| unusable(key_file, format!("its key does not belong to the certificate in {certificate_file}")))
}

/// The first private key in a text. OpenSSL gets the password from a callback, because it would otherwise prompt for one.
///
/// # Errors
///
/// The text has no key, or the password does not open it.
pub(crate) fn read_key(pem: &[u8], password: Option<&Hidden>) -> Result<PKey<Private>, KeyError> {
    let mut is_encrypted = false;
    let key = PKey::private_key_from_pem_callback(pem, |buffer| {
        is_encrypted = true;
        let password = password.ok_or_else(ErrorStack::get)?.for_key_file();
        buffer.get_mut(..password.len()).ok_or_else(ErrorStack::get)?.copy_from_slice(password);
        Ok(password.len())
    });
    key.map_err(|_| match (is_encrypted, password) {
        (false, _) => KeyError::Missing,
        (true, None) => KeyError::NoPassword,
        (true, Some(_)) => KeyError::WrongPassword,
    })
}
