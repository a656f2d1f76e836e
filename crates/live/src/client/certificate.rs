//! What an X.509 certificate says about its lifetime and its key.

use std::net::IpAddr;

use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::PrivateKeyDer;
use x509_cert::Certificate;
use x509_cert::der::{Any, Decode, Encode, Tag, Tagged};
use x509_cert::ext::pkix::SubjectAltName;
use x509_cert::ext::pkix::name::GeneralName;

/// When a certificate in DER expires, in seconds since 1970; `None` if it is malformed.
pub(crate) fn not_after(der: &[u8]) -> Option<i64> {
    let certificate = Certificate::from_der(der).ok()?;
    certificate.tbs_certificate().validity().not_after.to_unix_duration().as_secs().try_into().ok()
}

/// The host names and IP addresses for which a certificate in DER is valid.
pub(crate) fn names(der: &[u8]) -> Vec<String> {
    let extension =
        Certificate::from_der(der).ok().and_then(|it| it.tbs_certificate().get_extension::<SubjectAltName>().ok()?);
    let text = |name| match name {
        GeneralName::DnsName(name) => Some(name.to_string().to_lowercase()),
        GeneralName::IpAddress(address) => {
            let bytes = address.as_bytes();
            <[u8; 4]>::try_from(bytes)
                .map(IpAddr::from)
                .or(<[u8; 16]>::try_from(bytes).map(IpAddr::from))
                .ok()
                .map(|it| it.to_string())
        }
        _ => None,
    };
    extension.into_iter().flat_map(|(_, names)| names.0).filter_map(text).collect()
}

/// Whether a certificate in DER was issued for this key; `None` if it is malformed or the kind of key is not supported.
pub(crate) fn is_for_key(der: &[u8], key: &PrivateKeyDer<'_>) -> Option<bool> {
    let certified = public_key(der)?;
    let key = any_supported_type(key).ok()?;
    Some(key.public_key()?.as_ref() == certified)
}

/// The `SubjectPublicKeyInfo` of a certificate in DER. The other fields are not parsed, so they may have any version or flaw.
pub(crate) fn public_key(der: &[u8]) -> Option<Vec<u8>> {
    let fields = Vec::<Any>::from_der(&signed_part(der)?).ok()?;
    // It follows the serial number, the algorithm, the issuer, the dates and the subject. Version 1 has no field before these.
    fields.iter().skip_while(|field| field.tag() != Tag::Integer).nth(5)?.to_der().ok()
}

/// The bytes of a certificate in DER that its issuer has signed.
pub(crate) fn signed_part(der: &[u8]) -> Option<Vec<u8>> {
    Vec::<Any>::from_der(der).ok()?.first()?.to_der().ok()
}
