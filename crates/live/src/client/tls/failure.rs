//! Why a TLS connection fails, and what to do about it.

use std::io;
use std::sync::Arc;

use rustls::{AlertDescription as Alert, CertificateError, Error, OtherError};

const WANTS_CERTIFICATE: &str = "it requires a client certificate";

/// Why a certificate is refused, where rustls has no word for it.
#[derive(Debug, thiserror::Error)]
pub(super) enum Refusal {
    #[error(
        "its certificate has no subjectAltName, and a name in the common name does not count; reissue the certificate with a \
         subjectAltName for this address"
    )]
    NoAlternativeName,
    #[error(
        "its chain of certificates has no trusted authority as its root; add the authority at the root to cacert, together with \
         the intermediate ones"
    )]
    NoRoot,
    #[error(
        "an intermediate authority in its chain has expired, is not valid yet, or may not sign certificates; reissue that \
         authority with CA:TRUE and keyCertSign"
    )]
    InvalidIntermediate,
    #[error(
        "its chain has more intermediate authorities than the pathlen of an authority allows; reissue that authority"
    )]
    ChainTooLong,
    #[error(
        "a certificate in its chain is not meant for TLS servers (InvalidPurpose); reissue it with a keyUsage, extendedKeyUsage \
         and nsCertType that allow this"
    )]
    NotForServers,
    #[error(
        "a certificate in its chain has a critical extension that patrolint does not support; reissue it without marking that \
         extension as critical"
    )]
    CriticalExtension,
    #[error(
        "an authority in its chain has name constraints, which patrolint cannot apply to this kind of certificate; reissue the \
         server's certificate as X.509 version 3 with CA:FALSE, in a chain without critical certificatePolicies"
    )]
    UncheckedConstraints,
    #[error(
        "a certificate in its chain is signed with an algorithm that patrolint cannot verify, such as SHA-1, SHA-512 with P-256 \
         or P-384, or RSA-PSS with a salt that is not as long as the hash; reissue the certificate with SHA-256 or SHA-384, and \
         for RSA-PSS with rsa_pss_saltlen:digest"
    )]
    UnknownAlgorithm,
    #[error(
        "the root of its chain of certificates has expired, is not valid yet, or is not marked as an authority; \
         put a valid authority into cacert"
    )]
    InvalidAuthority,
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        CertificateError::Other(OtherError(Arc::new(refusal))).into()
    }
}

/// The cause and the action, if TLS is to blame for a client's error.
///
/// The words of rustls are kept in parentheses, because people search for them. Nothing that the server sent is repeated.
pub(crate) fn explain(error: &(dyn std::error::Error + 'static)) -> Option<String> {
    let error = of_rustls(error)?;
    let (cause, action) = match error {
        Error::InvalidCertificate(error) => return of_certificate(error),
        Error::AlertReceived(Alert::CertificateRequired) => {
            (WANTS_CERTIFICATE, "set ctl.certfile and ctl.keyfile for a REST API, or cert and key for the DCS")
        }
        Error::AlertReceived(
            Alert::BadCertificate
            | Alert::UnknownCA
            | Alert::CertificateUnknown
            | Alert::CertificateExpired
            | Alert::UnsupportedCertificate,
        ) => (
            "it rejects the client certificate, or requires one",
            "configure a valid client certificate from an authority that the server trusts",
        ),
        Error::AlertReceived(Alert::HandshakeFailure | Alert::ProtocolVersion | Alert::InsufficientSecurity) => (
            "it requires a client certificate, or uses a key or cipher that patrolint does not support",
            "the server needs TLS 1.2 or 1.3, ECDHE with AES-GCM or ChaCha20, and an RSA, P-256, P-384 or Ed25519 key; P-521 needs TLS 1.3",
        ),
        Error::InvalidMessage(_) => ("it does not answer with TLS", "check the protocol and the port"),
        _ => return None,
    };
    Some(format!("{cause} ({error}); {action}"))
}

/// Whether a failure with this reason can mean that the server misses a client certificate.
///
/// With TLS 1.3 the server closes the connection while the request is on its way, so its alert can be lost.
pub(crate) fn may_want_certificate(reason: &str) -> bool {
    [WANTS_CERTIFICATE, "connection reset", "broken pipe", "connection closed"].iter().any(|text| reason.contains(text))
}

fn of_certificate(error: &CertificateError) -> Option<String> {
    let text = match error {
        CertificateError::Other(other) if other.0.is::<Refusal>() => return Some(other.0.to_string()),
        // rustls has no variant for it.
        CertificateError::Other(other) if other.0.to_string() == "NameConstraintViolation" => {
            "its certificate violates the name constraints of an authority, or they restrict directory names, which patrolint cannot \
             check (NameConstraintViolation); use a certificate from an authority without such constraints"
        }
        CertificateError::Other(other) => {
            return Some(format!(
                "patrolint cannot verify its certificate ({}); check it with openssl verify",
                other.0
            ));
        }
        CertificateError::Expired => "its certificate has expired; renew it",
        CertificateError::NotValidYet => "its certificate is not valid yet; check the clock of this host",
        CertificateError::UnknownIssuer => {
            "its certificate is not from a trusted authority (UnknownIssuer); set cacert in the section of the DCS, or ctl.cacert for \
             a REST API, to the authority that signed it"
        }
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            return Some(Refusal::UnknownAlgorithm.to_string());
        }
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            "its certificate is not valid for this name; use an address that is in its subjectAltName, or reissue the certificate"
        }
        _ => return None,
    };
    Some(text.to_owned())
}

fn of_rustls<'a>(mut error: &'a (dyn std::error::Error + 'static)) -> Option<&'a Error> {
    loop {
        if let Some(found) = error.downcast_ref() {
            return Some(found);
        }
        // `source` of an I/O error skips the error that it wraps.
        error = match error.downcast_ref::<io::Error>() {
            Some(wrapper) => wrapper.get_ref()?,
            None => error.source()?,
        };
    }
}
