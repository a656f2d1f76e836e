//! Checks a signature with the algorithms of rustls, also for a certificate that rustls does not read.

use rustls::pki_types::SignatureVerificationAlgorithm;
use x509_cert::Certificate;
use x509_cert::der::Encode;
use x509_cert::spki::{AlgorithmIdentifierOwned, SubjectPublicKeyInfoOwned};

use crate::client::certificate;
use crate::client::tls::PROVIDER;

pub(super) fn has_signed_certificate(key: &SubjectPublicKeyInfoOwned, certificate: &Certificate, der: &[u8]) -> bool {
    let (Some(message), Some(signature)) = (certificate::signed_part(der), certificate.signature().as_bytes()) else {
        return false;
    };
    algorithms(certificate.tbs_certificate().signature())
        .any(|algorithm| has_signed(key, algorithm, &message, signature))
}

pub(super) fn is_supported(key: &SubjectPublicKeyInfoOwned, certificate: &Certificate) -> bool {
    algorithms(certificate.tbs_certificate().signature())
        .any(|algorithm| is_same(&key.algorithm, &algorithm.public_key_alg_id()))
}

/// The algorithms that can check a signature of this type, one for each kind of key.
pub(super) fn algorithms(
    kind: &AlgorithmIdentifierOwned,
) -> impl Iterator<Item = &'static dyn SignatureVerificationAlgorithm> {
    let all = PROVIDER.signature_verification_algorithms.all.iter().copied();
    all.filter(|algorithm| is_same(kind, &algorithm.signature_alg_id()))
}

pub(super) fn has_signed(
    key: &SubjectPublicKeyInfoOwned,
    algorithm: &dyn SignatureVerificationAlgorithm,
    message: &[u8],
    signature: &[u8],
) -> bool {
    let Some(bytes) = key.subject_public_key.as_bytes() else { return false };
    is_same(&key.algorithm, &algorithm.public_key_alg_id())
        && algorithm.verify_signature(bytes, message, signature).is_ok()
}

/// rustls keeps the identifier of an algorithm without the header of its sequence.
fn is_same(identifier: &AlgorithmIdentifierOwned, of_rustls: &[u8]) -> bool {
    match (identifier.oid.to_der(), identifier.parameters.to_der()) {
        (Ok(oid), Ok(parameters)) => [oid, parameters].concat() == of_rustls,
        _ => false,
    }
}
