//! What an X.509 certificate says about its lifetime and its key.

use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::PrivateKeyDer;
use x509_cert::Certificate;
use x509_cert::der::{Any, Decode, Encode, Tag, Tagged};

/// When a certificate in DER expires, in seconds since 1970; `None` if it is malformed.
pub fn not_after(der: &[u8]) -> Option<i64> {
    let certificate = Certificate::from_der(der).ok()?;
    certificate.tbs_certificate().validity().not_after.to_unix_duration().as_secs().try_into().ok()
}

/// Whether a certificate in DER was issued for this key; `None` if it is malformed or the kind of key is not supported.
pub fn is_for_key(der: &[u8], key: &PrivateKeyDer<'_>) -> Option<bool> {
    let certified = public_key(der)?;
    let key = any_supported_type(key).ok()?;
    Some(key.public_key()?.as_ref() == certified)
}

/// The `SubjectPublicKeyInfo` of a certificate in DER. The other fields are not parsed, so they may have any version or flaw.
pub fn public_key(der: &[u8]) -> Option<Vec<u8>> {
    let fields = Vec::<Any>::from_der(&signed_part(der)?).ok()?;
    // It follows the serial number, the algorithm, the issuer, the dates and the subject. Version 1 has no field before these.
    fields.iter().skip_while(|field| field.tag() != Tag::Integer).nth(5)?.to_der().ok()
}

/// The bytes of a certificate in DER that its issuer has signed.
pub fn signed_part(der: &[u8]) -> Option<Vec<u8>> {
    Vec::<Any>::from_der(der).ok()?.first()?.to_der().ok()
}
