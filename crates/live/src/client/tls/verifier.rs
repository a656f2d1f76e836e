//! Verifies the certificate of a server.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_name;
use rustls::crypto::verify_tls13_signature_with_raw_key;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};
use x509_cert::der::oid::db::rfc5280::ID_CE_SUBJECT_ALT_NAME;
use x509_cert::der::{Decode, Encode};
use x509_cert::spki::SubjectPublicKeyInfoOwned;

use crate::client::settings::Tls;
use crate::client::tls::authorities::Authorities;
use crate::client::tls::chain::ChainLink;
use crate::client::tls::failure::Refusal;
use crate::client::tls::revocation::RevocationCheck;
use crate::client::tls::signature::has_signed;
use crate::client::tls::{PROVIDER, read, unusable};
use crate::client::{OnlineError, certificate};

/// Checks the chain, the revocation lists and the name, as far as the settings ask for them.
#[derive(Debug)]
pub(crate) struct Verifier {
    /// `None`: every certificate is accepted.
    authorities: Option<Authorities>,
    revocation: Option<RevocationCheck>,
    any_name: bool,
}

impl Verifier {
    /// # Errors
    ///
    /// The file of authorities or a revocation list is unusable.
    pub fn of(tls: &Tls) -> Result<Self, OnlineError> {
        let authorities = match &tls.authorities {
            _ if tls.insecure => None,
            Some(name) => Some(Authorities::from_pem(&read(name)?).map_err(|reason| unusable(name, reason))?),
            // It follows SSL_CERT_FILE and SSL_CERT_DIR, like OpenSSL.
            None => Some(Authorities::new(rustls_native_certs::load_native_certs().certs)),
        };
        let trusted = authorities.iter().flat_map(|authorities| &authorities.all).cloned();
        let revocation = RevocationCheck::of(tls, trusted.collect())?;
        Ok(Self { authorities, revocation, any_name: tls.any_name })
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        der: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if let Some(authorities) = &self.authorities {
            authorities.verify(der, intermediates, now)?;
            if let Some(revocation) = &self.revocation {
                revocation.verify(der, intermediates, now)?;
            }
            if !self.any_name {
                verify_name(der, name)?;
            }
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = certificate::public_key(der).and_then(|key| SubjectPublicKeyInfoOwned::from_der(&key).ok());
        let key = key.ok_or(CertificateError::BadEncoding)?;
        let mapping = PROVIDER.signature_verification_algorithms.mapping.iter();
        let mut algorithms = mapping.filter(|(scheme, _)| *scheme == signed.scheme).flat_map(|(_, all)| all.iter());
        if algorithms.any(|algorithm| has_signed(&key, *algorithm, message, signed.signature())) {
            return Ok(HandshakeSignatureValid::assertion());
        }
        Err(CertificateError::BadSignature.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = certificate::public_key(der).ok_or(CertificateError::BadEncoding)?;
        verify_tls13_signature_with_raw_key(message, &key.into(), signed, &PROVIDER.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        PROVIDER.signature_verification_algorithms.supported_schemes()
    }
}

/// Only `subjectAltName` counts, as in urllib3 since 2.0.
fn verify_name(der: &CertificateDer<'_>, name: &ServerName<'_>) -> Result<(), Error> {
    let server = ChainLink::parse(der);
    if server.as_ref().is_some_and(|server| server.extension(ID_CE_SUBJECT_ALT_NAME).is_none()) {
        return Err(Refusal::NoAlternativeName.into());
    }
    let readable = server.as_ref().and_then(without_critical_policies);
    verify_server_name(&ParsedCertificate::try_from(readable.as_ref().unwrap_or(der))?, name)
}

/// A copy in which `certificatePolicies` is not critical, so that rustls reads its names. Its signature is no longer valid.
fn without_critical_policies(server: &ChainLink) -> Option<CertificateDer<'static>> {
    let extension = server.critical_policies()?;
    let (whole, value) = (extension.to_der().ok()?, extension.extn_value.to_der().ok()?);
    let start = memchr::memmem::find(&server.der, &whole)?;
    let mut copy = server.der.to_vec();
    // The flag is the last byte before the value.
    copy[start + whole.len() - value.len() - 1] = 0;
    Some(copy.into())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use rustls::pki_types::pem::PemObject;

    use super::*;

    /// Made by `openssl req -x509 -addext subjectAltName=DNS:pg1.example`: authorities that signed themselves.
    const OWN: &str = "\
-----BEGIN CERTIFICATE-----
MIIBizCCATGgAwIBAgIULJG1k9dhnyY4mc+xGWMmRGZriswwCgYIKoZIzj0EAwIw
DjEMMAoGA1UEAwwDcGcxMCAXDTI2MTIxODIxMjc0N1oYDzIxMDkwMjA2MjEyNzQ3
WjAOMQwwCgYDVQQDDANwZzEwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAAS/LQ5X
ckVKqtZdj4bCgzI8vnVkqr64GbaeCOD/Hjj12x2ojadPwJtljN/Xmhl7sDbDGMtY
KytZs1t/GwFtIQY9o2swaTAdBgNVHQ4EFgQUE1+5ep1Swx3NDALVpz5aMdgntNQw
HwYDVR0jBBgwFoAUE1+5ep1Swx3NDALVpz5aMdgntNQwDwYDVR0TAQH/BAUwAwEB
/zAWBgNVHREEDzANggtwZzEuZXhhbXBsZTAKBggqhkjOPQQDAgNIADBFAiA2Tegw
T6Y4ViqBJk2XWBoWoGBnP/YgUfOnNGM9Jqz6kQIhAO08btyP/2+uYOJOKQllYeG9
LRLUPa3TzMefiqSWnAL5
-----END CERTIFICATE-----
";
    const OTHER: &str = "\
-----BEGIN CERTIFICATE-----
MIIBizCCATGgAwIBAgIUE/Vy6hnS+KAkeBhpPx6+Zlv8GDswCgYIKoZIzj0EAwIw
DjEMMAoGA1UEAwwDcGcxMCAXDTI2MTIxODIxMjc0N1oYDzIxMDkwMjA2MjEyNzQ3
WjAOMQwwCgYDVQQDDANwZzEwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAAS+73gD
RfJV8RaiaiuXx6Yhplp+Xl25MQjkxhGfB4E6hG0p21oUHYRbKznRsznrxQzwRizV
JuJOPoAXkx9Zdq8Ho2swaTAdBgNVHQ4EFgQUgialcWYsUDw37Xd/3Cp9kLVA2Jgw
HwYDVR0jBBgwFoAUgialcWYsUDw37Xd/3Cp9kLVA2JgwDwYDVR0TAQH/BAUwAwEB
/zAWBgNVHREEDzANggtwZzEuZXhhbXBsZTAKBggqhkjOPQQDAgNIADBFAiEAlPaK
NGMZzro7TkPrRbCng0Bq5FY1iq3wTSeGU4B2NKsCIDAZYlXBqt3IuTzoMA/JhrBt
NAxmK1npiSkhKHHU9KZr
-----END CERTIFICATE-----
";

    #[test]
    fn a_server_may_show_one_of_the_authorities() {
        const YEAR_SECONDS: u64 = 31_556_952;
        let check = |authorities: &str, any_name: bool, name: &str, year: u64, expect: bool| {
            let authorities = Authorities::from_pem(authorities.as_bytes()).expect("they are certificates");
            let verifier = Verifier { authorities: Some(authorities), revocation: None, any_name };
            let certificate = CertificateDer::from_pem_slice(OWN.as_bytes()).expect("it is one");
            let name = ServerName::try_from(name).expect("it is a name");
            let now = UnixTime::since_unix_epoch(Duration::from_secs((year - 1970) * YEAR_SECONDS));
            let verified = verifier.verify_server_cert(&certificate, &[], &name, &[], now);
            assert_eq!(verified.is_ok(), expect, "{name:?} in {year}: {verified:?}");
        };
        check(OWN, false, "pg1.example", 2050, true);
        check(&format!("{OTHER}{OWN}"), false, "pg1.example", 2050, true);
        check(OTHER, false, "pg1.example", 2050, false);
        check(OWN, false, "pg2.example", 2050, false);
        check(OWN, true, "pg2.example", 2050, true);
        check(OWN, true, "pg1.example", 2150, false);
        check(OWN, false, "pg1.example", 2020, false);
        assert!(Authorities::from_pem(b"").is_err());
    }
}
