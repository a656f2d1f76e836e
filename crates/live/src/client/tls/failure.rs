//! Why a TLS connection fails, and what to do about it.
//!
//! OpenSSL's words are kept in parentheses, because people search for them. Nothing that the server sent is repeated.

use std::error::Error;
use std::{fmt, io};

use openssl::error::ErrorStack;
use openssl::ssl;
use openssl::x509::X509VerifyResult;

/// A failure for which TLS is to blame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum TlsFailure {
    /// The server's certificate is refused. The text is OpenSSL's.
    Certificate(CertificateFault, String),
    /// The handshake fails for another reason. The text is OpenSSL's.
    Handshake(HandshakeFault, &'static str),
}

/// What is wrong with the certificate of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CertificateFault {
    Untrusted,
    WrongName,
    Expired,
    NotValidYet,
    InvalidAuthority,
    Revoked,
    NoRevocationList,
    Other,
}

/// Why the two sides do not agree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HandshakeFault {
    CertificateRequired,
    CertificateRejected,
    /// A server with TLS 1.2 also answers like this if it gets no client certificate.
    NothingInCommon,
    OldVersion,
    NoTls,
    Other,
}

/// A failed handshake. It reads like the error of hyper-openssl, so that both are understood in the same way.
#[derive(Debug, thiserror::Error)]
#[error("{error}: {verification}")]
pub(super) struct HandshakeError {
    #[source]
    pub error: ssl::Error,
    pub verification: X509VerifyResult,
}

impl TlsFailure {
    /// The failure of TLS among the causes of a client's error.
    pub fn find(error: &(dyn Error + 'static)) -> Option<Self> {
        let causes: Vec<_> = causes(error).collect();
        let position = causes.iter().position(|cause| cause.is::<ssl::Error>())?;
        let failed: &ssl::Error = causes[position].downcast_ref()?;
        let reason = reason_of(failed.ssl_error()?);
        if reason != "certificate verify failed" {
            return Some(Self::Handshake(HandshakeFault::of(reason), reason));
        }
        // The type of hyper-openssl's error is private, so the result of the verification is only in its text.
        let wrapper = causes[..position].last().map(ToString::to_string).unwrap_or_default();
        let verification = wrapper.strip_prefix(&format!("{failed}: ")).unwrap_or(reason);
        Some(Self::Certificate(CertificateFault::of(verification), verification.to_owned()))
    }

    /// Whether a client's error can mean that the server misses a client certificate.
    ///
    /// With TLS 1.3 the server closes the connection while the request is on its way, so its alert can be lost.
    pub fn may_want_certificate(error: &(dyn Error + 'static)) -> bool {
        use HandshakeFault::{CertificateRejected, CertificateRequired, NothingInCommon};
        match Self::find(error) {
            Some(Self::Handshake(CertificateRequired | CertificateRejected | NothingInCommon, _)) => true,
            Some(Self::Handshake(HandshakeFault::Other, reason)) => reason == "unexpected eof while reading",
            Some(_) => false,
            None => causes(error).any(is_hang_up),
        }
    }
}

impl CertificateFault {
    /// Source: OpenSSL 4.1, `X509_verify_cert_error_string`.
    fn of(verification: &str) -> Self {
        match verification {
            "unable to get local issuer certificate"
            | "unable to get issuer certificate"
            | "unable to verify the first certificate"
            | "self-signed certificate"
            | "self-signed certificate in certificate chain" => Self::Untrusted,
            // The last one is the refusal of a common name beside DNS names.
            "hostname mismatch" | "IP address mismatch" | "application verification failure" => Self::WrongName,
            "certificate has expired" => Self::Expired,
            "invalid CA certificate" => Self::InvalidAuthority,
            "certificate revoked" => Self::Revoked,
            _ if verification.starts_with("certificate is not yet valid") => Self::NotValidYet,
            _ if verification.contains("CRL") => Self::NoRevocationList,
            _ => Self::Other,
        }
    }
}

impl HandshakeFault {
    /// The reason of an alert begins with the version of TLS that introduced it.
    fn of(reason: &str) -> Self {
        match reason.split_once(" alert ").map_or(reason, |(_, alert)| alert) {
            "certificate required" => Self::CertificateRequired,
            "bad certificate"
            | "unknown ca"
            | "certificate unknown"
            | "certificate expired"
            | "unsupported certificate" => Self::CertificateRejected,
            "handshake failure" | "insufficient security" => Self::NothingInCommon,
            "protocol version" | "unsupported protocol" => Self::OldVersion,
            "wrong version number" | "packet length too long" | "record layer failure" => Self::NoTls,
            _ => Self::Other,
        }
    }
}

impl fmt::Display for TlsFailure {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ((cause, action), words) = match self {
            Self::Certificate(fault, words) => (explain_certificate(*fault), words.as_str()),
            Self::Handshake(fault, words) => (explain_handshake(*fault), *words),
        };
        write!(out, "{cause} ({words}); {action}")
    }
}

/// The cause and the action.
fn explain_certificate(fault: CertificateFault) -> (&'static str, &'static str) {
    match fault {
        CertificateFault::Untrusted => (
            "its certificate is not from a trusted authority",
            "set cacert in the section of the DCS, or ctl.cacert for a REST API, to the authority that signed it",
        ),
        CertificateFault::WrongName => (
            "its certificate is not valid for this name",
            "use an address that is in its subjectAltName, or reissue the certificate",
        ),
        CertificateFault::Expired => ("its certificate or that of an authority has expired", "renew it"),
        CertificateFault::NotValidYet => ("its certificate is not valid yet", "check the clock of this host"),
        CertificateFault::InvalidAuthority => {
            ("an authority in its chain may not sign certificates", "put a valid authority into cacert")
        }
        CertificateFault::Revoked => ("its certificate is revoked", "reissue it"),
        CertificateFault::NoRevocationList => (
            "sslcrl and sslcrldir do not show that its certificate is still valid",
            "each authority in its chain needs a current revocation list",
        ),
        CertificateFault::Other => ("its certificate is not valid", "check it with openssl verify"),
    }
}

/// The cause and the action.
fn explain_handshake(fault: HandshakeFault) -> (&'static str, &'static str) {
    match fault {
        HandshakeFault::CertificateRequired => (
            "it requires a client certificate",
            "set ctl.certfile and ctl.keyfile for a REST API, or cert and key for the DCS",
        ),
        HandshakeFault::CertificateRejected => (
            "it rejects the client certificate, or requires one",
            "configure a valid client certificate from an authority that the server trusts",
        ),
        HandshakeFault::NothingInCommon => {
            ("it requires a client certificate, or offers only weak ciphers", "check it with openssl s_client")
        }
        HandshakeFault::OldVersion => ("its version of TLS is too old", "enable TLS 1.2 or 1.3 on the server"),
        HandshakeFault::NoTls => ("it does not answer with TLS", "check the protocol and the port"),
        HandshakeFault::Other => ("the TLS connection fails", "check it with openssl s_client"),
    }
}

/// OpenSSL's words for the last of its errors, which is the one of the outermost call.
pub(super) fn reason_of(errors: &ErrorStack) -> &'static str {
    errors.errors().iter().rev().find_map(openssl::error::Error::reason).unwrap_or("unknown error")
}

fn is_hang_up(cause: &(dyn Error + 'static)) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
    if let Some(error) = cause.downcast_ref::<hyper::Error>() {
        return error.is_incomplete_message() || error.is_canceled();
    }
    cause
        .downcast_ref::<io::Error>()
        .is_some_and(|it| matches!(it.kind(), BrokenPipe | ConnectionReset | UnexpectedEof))
}

/// An error and its causes, the innermost one last.
fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| match error.downcast_ref::<io::Error>() {
        // `source` of an I/O error skips the error that it wraps.
        Some(wrapper) => Some(wrapper.get_ref()? as &(dyn Error + 'static)),
        None => error.source(),
    })
}
