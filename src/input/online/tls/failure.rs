//! Why a TLS connection fails, and what to do about it.

use std::io;

use rustls::{AlertDescription as Alert, CertificateError, Error};

use crate::input::online::tls::verifier::Refusal;

const WANTS_CERTIFICATE: &str = "it requires a client certificate";

/// The cause and the action, if TLS is to blame for a client's error.
///
/// The words of rustls are kept in parentheses, because people search for them. Nothing that the server sent is repeated.
pub fn explain(error: &(dyn std::error::Error + 'static)) -> Option<String> {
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
pub fn may_want_certificate(reason: &str) -> bool {
    [WANTS_CERTIFICATE, "connection reset", "broken pipe", "connection closed"].iter().any(|text| reason.contains(text))
}

fn of_certificate(error: &CertificateError) -> Option<String> {
    let text = match error {
        CertificateError::Other(other) => return other.0.downcast_ref::<Refusal>().map(ToString::to_string),
        CertificateError::UnknownIssuer => {
            "its certificate is not from a trusted authority (UnknownIssuer); set cacert in the section of the DCS, or ctl.cacert for \
             a REST API, to the authority that signed it"
        }
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "its certificate is signed with an algorithm that patrolint cannot verify, such as SHA-1, or SHA-512 with P-256 or P-384; \
             reissue the certificate with SHA-256 or SHA-384"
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
