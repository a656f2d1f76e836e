//! Tells OpenSSL which servers to accept: the authorities, the revocation lists, and whether the name counts.

use std::path::Path;

use openssl::ssl::{NameType, SslContextBuilder, SslVerifyMode};
use openssl::x509::store::X509StoreBuilder;
use openssl::x509::verify::X509VerifyFlags;
use openssl::x509::{GeneralNameRef, X509Crl, X509StoreContext, X509StoreContextRef, X509VerifyResult};
use openssl_sys::{X509_V_ERR_HOSTNAME_MISMATCH, X509_V_ERR_IP_ADDRESS_MISMATCH};

use crate::client::OnlineError;
use crate::client::settings::Tls;
use crate::client::tls::{read, unusable};

const NO_CERTIFICATE: &str = "it contains no valid certificate";

/// # Errors
///
/// The file of authorities or a revocation list is unusable.
pub(super) fn configure(client: &mut SslContextBuilder, tls: &Tls) -> Result<(), OnlineError> {
    if tls.insecure {
        client.set_verify(SslVerifyMode::NONE);
        return Ok(());
    }
    // A new client trusts what SSL_CERT_FILE names, but the authorities of the settings replace that.
    client.set_cert_store(X509StoreBuilder::new()?.build());
    match &tls.authorities {
        Some(name) => {
            // OpenSSL would read a pipe or a device without end.
            read(name)?;
            client.set_ca_file(name).map_err(|_| unusable(name, NO_CERTIFICATE))?;
        }
        None => trust_system(client),
    }
    if !tls.needs_root {
        client.cert_store_mut().set_flags(X509VerifyFlags::PARTIAL_CHAIN)?;
    }
    client.set_verify_callback(SslVerifyMode::PEER, if tls.any_name { accept_any_name } else { prefer_dns_names });
    require_revocation_lists(client, tls)
}

/// OpenSSL is built into the program, so it does not know where this system keeps its authorities.
fn trust_system(client: &mut SslContextBuilder) {
    let system = openssl_probe::probe();
    let file = system.cert_file.as_deref().map(|file| (Some(file), None));
    let directories = system.cert_dir.iter().map(|directory| (None, Some(directory.as_path())));
    for (file, directory) in file.into_iter().chain(directories) {
        // If none can be loaded, the handshake says that the authority is not trusted.
        let _ = client.load_verify_locations(file, directory);
    }
}

/// The mismatch stays in the result of the verification, so a caller can still see it.
fn accept_any_name(is_valid: bool, verification: &mut X509StoreContextRef) -> bool {
    is_valid || [X509_V_ERR_HOSTNAME_MISMATCH, X509_V_ERR_IP_ADDRESS_MISMATCH].contains(&verification.error().as_raw())
}

/// The common name counts only in a certificate without DNS names, as for libpq and OpenSSL 3. OpenSSL 4 has no flag for that.
fn prefer_dns_names(is_valid: bool, verification: &mut X509StoreContextRef) -> bool {
    let is_refused = is_valid && verification.error_depth() == 0 && has_only_other_names(verification) == Some(true);
    if is_refused {
        verification.set_error(X509VerifyResult::APPLICATION_VERIFICATION);
    }
    is_valid && !is_refused
}

/// `None`: the server was asked by its IP address, or its certificate has no DNS names.
fn has_only_other_names(verification: &X509StoreContextRef) -> Option<bool> {
    let connection = verification.ex_data(X509StoreContext::ssl_idx().ok()?)?;
    let host = connection.servername(NameType::HOST_NAME)?.trim_end_matches('.');
    let wildcard = host.split_once('.').map_or_else(|| host.to_owned(), |(_, domain)| format!("*.{domain}"));
    let names = verification.current_cert()?.subject_alt_names()?;
    let mut names = names.iter().filter_map(GeneralNameRef::dnsname).peekable();
    names.peek()?;
    Some(!names.any(|name| name.eq_ignore_ascii_case(host) || name.eq_ignore_ascii_case(&wildcard)))
}

/// Requires a current list from every authority in the chain. libpq would ignore a file that it cannot load, and patrolint does not.
///
/// Source: PostgreSQL 17, `initialize_SSL` in `fe-secure-openssl.c`.
fn require_revocation_lists(client: &mut SslContextBuilder, tls: &Tls) -> Result<(), OnlineError> {
    const NO_LIST: &str = "it contains no revocation list in PEM format";
    let (file, directory) = (tls.revocation_file.as_deref(), tls.revocation_directory.as_deref());
    let Some(source) = file.or(directory) else { return Ok(()) };
    if let Some(file) = file {
        X509Crl::from_pem(&read(file)?).map_err(|_| unusable(file, NO_LIST))?;
    }
    client
        .load_verify_locations(file.map(Path::new), directory.map(Path::new))
        .map_err(|_| unusable(source, NO_LIST))?;
    Ok(client.cert_store_mut().set_flags(X509VerifyFlags::CRL_CHECK | X509VerifyFlags::CRL_CHECK_ALL)?)
}

/// The certificates in this file, or else those of the system, for a client that takes only a list.
///
/// # Errors
///
/// The file is unusable.
#[cfg(feature = "kubernetes")]
pub(crate) fn authorities_in_der(file: Option<&Path>) -> Result<Vec<Vec<u8>>, OnlineError> {
    let Some(file) = file.map(Path::to_owned).or_else(|| openssl_probe::probe().cert_file) else {
        return Ok(Vec::new());
    };
    let name = file.to_string_lossy();
    let authorities =
        openssl::x509::X509::stack_from_pem(&read(&name)?).map_err(|_| unusable(&name, NO_CERTIFICATE))?;
    Ok(authorities.iter().map(|authority| authority.to_der()).collect::<Result<_, _>>()?)
}
