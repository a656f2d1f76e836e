//! The chain from a server's certificate to a trusted root, and what OpenSSL requires of each certificate in it.
//!
//! Source: `openssl verify -purpose sslserver`, 3.0, as compared in tests/live/suites/chains.py.

use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::{CertificateError, Error};
use x509_cert::der::Decode;
use x509_cert::der::asn1::BitString;
use x509_cert::der::oid::db::rfc5280 as oid;
use x509_cert::ext::Extension;
use x509_cert::ext::pkix::{BasicConstraints, ExtendedKeyUsage, KeyUsage};
use x509_cert::spki::ObjectIdentifier;
use x509_cert::{Certificate, TbsCertificate, Version};

use crate::client::tls::failure::Refusal;
use crate::client::tls::signature;

/// The most certificates in a chain, as in rustls.
const MAX_LENGTH: usize = 8;

const NETSCAPE_TYPE: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.113730.1.1");
const NETSCAPE_SERVER_BIT: usize = 1;

/// The extensions that may be critical. Patroni and libpq ask for no policy, so any policy will do.
const UNDERSTOOD: [ObjectIdentifier; 7] = [
    oid::ID_CE_BASIC_CONSTRAINTS,
    oid::ID_CE_CERTIFICATE_POLICIES,
    oid::ID_CE_CRL_DISTRIBUTION_POINTS,
    oid::ID_CE_EXT_KEY_USAGE,
    oid::ID_CE_KEY_USAGE,
    oid::ID_CE_NAME_CONSTRAINTS,
    oid::ID_CE_SUBJECT_ALT_NAME,
];

/// A certificate that may become a part of a chain.
#[derive(Debug)]
pub(super) struct ChainLink {
    pub der: CertificateDer<'static>,
    parsed: Certificate,
}

/// The authorities above a certificate, each signed by the next. The last is a trusted root; there are none if it is one itself.
///
/// The error is the certificate at which the chain breaks off.
pub(super) fn issuers<'a>(
    server: &'a ChainLink,
    sent: &'a [ChainLink],
    trusted: &'a [ChainLink],
    now: UnixTime,
) -> Result<Vec<&'a ChainLink>, &'a ChainLink> {
    let mut issuers: Vec<&ChainLink> = Vec::new();
    while issuers.len() < MAX_LENGTH {
        let last = issuers.last().copied().unwrap_or(server);
        let is_trusted = trusted.iter().any(|link| link.der == last.der);
        if is_trusted && last.is_self_issued() {
            return Ok(issuers);
        }
        let best_of = |links: &'a [ChainLink]| {
            let signers = links.iter().filter(|link| link.der != last.der && link.has_issued(last));
            // A renewed or cross-signed authority has several certificates for one key.
            signers.min_by_key(|link| (link.verify_dates(now).is_err(), !link.is_self_issued()))
        };
        // Above a trusted authority, OpenSSL no longer looks at what the server has sent.
        let sent = if is_trusted && !issuers.is_empty() { &[] } else { sent };
        issuers.push(best_of(trusted).or_else(|| best_of(sent)).ok_or(last)?);
    }
    Err(server)
}

/// Verifies the result of [`issuers`], except for name constraints.
pub(super) fn verify_issuers(issuers: &[&ChainLink], now: UnixTime) -> Result<(), Refusal> {
    let Some((root, intermediates)) = issuers.split_last() else { return Ok(()) };
    root.verify_as_root(now)?;
    intermediates.iter().try_for_each(|link| link.verify_as_intermediate(now))?;
    for (count_below, link) in issuers.iter().enumerate() {
        let limit = link.basic_constraints().and_then(|constraints| constraints.path_len_constraint);
        if limit.is_some_and(|limit| count_below > usize::from(limit)) {
            return Err(Refusal::ChainTooLong);
        }
    }
    Ok(())
}

impl ChainLink {
    /// `None` if it is malformed, or has a date before 1970 or a very long serial number, which rustls can still read.
    pub fn parse(der: &CertificateDer<'_>) -> Option<Self> {
        Some(Self { parsed: Certificate::from_der(der).ok()?, der: der.clone().into_owned() })
    }

    pub fn verify_as_server(&self, now: UnixTime) -> Result<(), Error> {
        self.verify_dates(now)?;
        self.verify_extensions()?;
        let is_other_type = self.extension(NETSCAPE_TYPE).is_some_and(|extension| {
            let types = BitString::from_der(extension.extn_value.as_bytes());
            !types.is_ok_and(|types| types.bits().nth(NETSCAPE_SERVER_BIT) == Some(true))
        });
        if is_other_type || !self.allows(|it| it.digital_signature() || it.key_encipherment() || it.key_agreement()) {
            return Err(Refusal::NotForServers.into());
        }
        Ok(())
    }

    pub fn verify_as_intermediate(&self, now: UnixTime) -> Result<(), Refusal> {
        if !self.basic_constraints().is_some_and(|constraints| constraints.ca) || !self.may_sign(now) {
            return Err(Refusal::InvalidIntermediate);
        }
        self.verify_extensions()
    }

    /// Source: OpenSSL, crypto/x509/v3_purp.c, `check_ca`, 3.0.
    pub fn verify_as_root(&self, now: UnixTime) -> Result<(), Refusal> {
        let is_authority = match self.fields().get_extension::<BasicConstraints>() {
            Ok(Some((_, constraints))) => constraints.ca,
            Ok(None) => self.is_version_1() || self.extension(oid::ID_CE_KEY_USAGE).is_some(),
            Err(_) => false,
        };
        if !is_authority || !self.is_self_issued() || !self.may_sign(now) {
            return Err(Refusal::InvalidAuthority);
        }
        self.verify_extensions()
    }

    /// Whether it is of a kind that rustls refuses for a server, although `openssl x509 -req` or `openssl req -x509` makes it.
    pub fn is_unusual_for_server(&self) -> bool {
        self.is_version_1() || self.basic_constraints().is_some_and(|constraints| constraints.ca)
    }

    pub fn critical_policies(&self) -> Option<&Extension> {
        self.extension(oid::ID_CE_CERTIFICATE_POLICIES).filter(|extension| extension.critical)
    }

    pub fn extension(&self, id: ObjectIdentifier) -> Option<&Extension> {
        self.fields().extensions()?.iter().find(|extension| extension.extn_id == id)
    }

    /// Whether it is named as the other's issuer, but no algorithm can check that.
    pub fn is_unverifiable_issuer_of(&self, other: &Self) -> bool {
        let is_named = self.der != other.der && self.fields().subject() == other.fields().issuer();
        is_named && !signature::is_supported(self.fields().subject_public_key_info(), &other.parsed)
    }

    fn verify_dates(&self, now: UnixTime) -> Result<(), CertificateError> {
        let validity = self.fields().validity();
        if now.as_secs() < validity.not_before.to_unix_duration().as_secs() {
            return Err(CertificateError::NotValidYet);
        }
        if now.as_secs() > validity.not_after.to_unix_duration().as_secs() {
            return Err(CertificateError::Expired);
        }
        Ok(())
    }

    fn verify_extensions(&self) -> Result<(), Refusal> {
        let mut extensions = self.fields().extensions().into_iter().flatten();
        if extensions.any(|extension| extension.critical && !UNDERSTOOD.contains(&extension.extn_id)) {
            return Err(Refusal::CriticalExtension);
        }
        match self.fields().get_extension::<ExtendedKeyUsage>() {
            Ok(None) => Ok(()),
            Ok(Some((_, purposes))) if purposes.0.contains(&oid::ID_KP_SERVER_AUTH) => Ok(()),
            _ => Err(Refusal::NotForServers),
        }
    }

    fn may_sign(&self, now: UnixTime) -> bool {
        self.allows(KeyUsage::key_cert_sign) && self.verify_dates(now).is_ok()
    }

    /// Without `keyUsage`, a key may be used for anything.
    pub fn allows(&self, usage: fn(&KeyUsage) -> bool) -> bool {
        self.fields().get_extension::<KeyUsage>().is_ok_and(|found| found.is_none_or(|(_, allowed)| usage(&allowed)))
    }

    fn has_issued(&self, other: &Self) -> bool {
        self.fields().subject() == other.fields().issuer()
            && signature::has_signed_certificate(self.fields().subject_public_key_info(), &other.parsed, &other.der)
    }

    fn is_self_issued(&self) -> bool {
        self.fields().subject() == self.fields().issuer()
    }

    fn is_version_1(&self) -> bool {
        self.fields().version() == Version::V1 && self.fields().extensions().is_none()
    }

    pub fn basic_constraints(&self) -> Option<BasicConstraints> {
        self.fields().get_extension().ok()?.map(|(_, constraints)| constraints)
    }

    pub fn fields(&self) -> &TbsCertificate {
        self.parsed.tbs_certificate()
    }
}
