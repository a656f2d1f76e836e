//! Checks a server's certificate against certificate revocation lists (CRLs). rustls cannot read those of version 1, which
//! `openssl ca -gencrl` writes without `crlnumber`.

use std::fs;

use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, UnixTime};
use rustls::{CertRevocationListError, CertificateError, Error};
use x509_cert::crl::TbsCertList;
use x509_cert::der::asn1::{Any, BitString};
use x509_cert::der::oid::db::rfc5280::ID_CE_ISSUING_DISTRIBUTION_POINT;
use x509_cert::der::{Decode as _, Encode as _, Tag};
use x509_cert::ext::Extension;
use x509_cert::ext::pkix::{CrlDistributionPoints, IssuingDistributionPoint, KeyUsage};

use crate::client::OnlineError;
use crate::client::settings::Tls;
use crate::client::tls::authorities::MAX_SENT;
use crate::client::tls::chain::ChainLink;
use crate::client::tls::{chain, read, signature, unusable};

/// The field `version` of a list of version 2, in DER.
const VERSION_2: [u8; 3] = [2, 1, 1];

/// Requires a current list from every authority in the chain, as libpq does with `X509_V_FLAG_CRL_CHECK_ALL`.
#[derive(Debug)]
pub(crate) struct RevocationCheck {
    lists: Vec<RevocationList>,
    trusted: Vec<ChainLink>,
}

#[derive(Debug)]
struct RevocationList {
    fields: TbsCertList,
    signed_part: Vec<u8>,
    signature: BitString,
}

impl RevocationCheck {
    /// The check that the settings ask for, if any.
    ///
    /// # Errors
    ///
    /// The lists are missing or unusable. libpq would then connect without them.
    pub fn of(tls: &Tls, authorities: Vec<CertificateDer<'static>>) -> Result<Option<Self>, OnlineError> {
        let Some(source) = tls.revocation_file.as_ref().or(tls.revocation_directory.as_ref()) else { return Ok(None) };
        let mut lists = Vec::new();
        for name in files(tls)? {
            let pem = read(&name)?;
            for der in CertificateRevocationListDer::pem_slice_iter(&pem) {
                let list = der.ok().and_then(|der| RevocationList::parse(&der));
                lists.push(list.ok_or_else(|| unusable(&name, "it contains a malformed revocation list"))?);
            }
        }
        if lists.is_empty() {
            return Err(unusable(source, "it contains no revocation list in PEM format"));
        }
        Ok(Some(Self { lists, trusted: authorities.iter().filter_map(ChainLink::parse).collect() }))
    }

    /// # Errors
    ///
    /// A certificate of the chain is revoked, or the lists do not show that it is not.
    pub fn verify(&self, der: &CertificateDer<'_>, sent: &[CertificateDer<'_>], now: UnixTime) -> Result<(), Error> {
        const NO_LIST: Error = Error::InvalidCertRevocationList(CertRevocationListError::ParseError);
        let server = ChainLink::parse(der).ok_or(NO_LIST)?;
        let sent = Vec::from_iter(sent.iter().take(MAX_SENT).filter_map(ChainLink::parse));
        let issuers = chain::issuers(&server, &sent, &self.trusted, now).map_err(|_| NO_LIST)?;
        let links = Vec::from_iter([&server].into_iter().chain(issuers));
        for (index, link) in links.iter().enumerate() {
            // The root has issued its own certificate.
            let issuer = links.get(index + 1).unwrap_or(link);
            let lists = self.lists.iter().filter(|it| it.is_current(now) && it.covers(link) && it.is_signed_by(issuer));
            let newest = lists.max_by_key(|it| it.fields.this_update.to_unix_duration()).ok_or(NO_LIST)?;
            let mut revoked = newest.fields.revoked_certificates.iter().flatten();
            if revoked.any(|it| it.serial_number == *link.fields().serial_number()) {
                return Err(CertificateError::Revoked.into());
            }
        }
        Ok(())
    }
}

impl RevocationList {
    fn parse(der: &[u8]) -> Option<Self> {
        let [signed, _, signature] = <[Any; 3]>::try_from(Vec::<Any>::from_der(der).ok()?).ok()?;
        // A list of version 1 leaves the version out, but x509-cert requires it.
        let fields = [&VERSION_2, signed.value().strip_prefix(&VERSION_2).unwrap_or(signed.value())].concat();
        Some(Self {
            fields: Any::new(Tag::Sequence, fields).ok()?.decode_as().ok()?,
            signed_part: signed.to_der().ok()?,
            signature: signature.decode_as().ok()?,
        })
    }

    fn is_current(&self, now: UnixTime) -> bool {
        self.fields.this_update.to_unix_duration().as_secs() <= now.as_secs()
            && self.fields.next_update.is_none_or(|it| now.as_secs() <= it.to_unix_duration().as_secs())
    }

    /// Whether it would name the certificate if that were revoked. A critical extension limits a list, as in a delta CRL.
    fn covers(&self, link: &ChainLink) -> bool {
        let admits = |it: &Extension| match it.extn_id {
            ID_CE_ISSUING_DISTRIBUTION_POINT => {
                IssuingDistributionPoint::from_der(it.extn_value.as_bytes()).is_ok_and(|it| is_in_scope(link, &it))
            }
            _ => !it.critical,
        };
        self.fields.issuer == *link.fields().issuer() && self.fields.crl_extensions.iter().flatten().all(admits)
    }

    fn is_signed_by(&self, issuer: &ChainLink) -> bool {
        let (key, bytes) = (issuer.fields().subject_public_key_info(), self.signature.raw_bytes());
        let mut algorithms = signature::algorithms(&self.fields.signature);
        issuer.allows(KeyUsage::crl_sign)
            && algorithms.any(|it| signature::has_signed(key, it, &self.signed_part, bytes))
    }
}

/// Source: RFC 5280, section 6.3.3 (b).
fn is_in_scope(link: &ChainLink, scope: &IssuingDistributionPoint) -> bool {
    let is_authority = link.basic_constraints().is_some_and(|it| it.ca);
    let is_other_kind = if is_authority { scope.only_contains_user_certs } else { scope.only_contains_ca_certs };
    let is_partial = scope.only_some_reasons.is_some() || scope.indirect_crl || scope.only_contains_attribute_certs;
    let points = link.fields().get_extension::<CrlDistributionPoints>().ok().flatten();
    let is_named =
        points.is_some_and(|(_, all)| all.0.iter().any(|it| it.distribution_point == scope.distribution_point));
    !is_other_kind && !is_partial && (is_named || scope.distribution_point.is_none())
}

/// The named file, and the files of the directory that OpenSSL would look up, such as `9d66eef0.r0`.
fn files(tls: &Tls) -> Result<Vec<String>, OnlineError> {
    let mut names: Vec<String> = tls.revocation_file.iter().cloned().collect();
    let Some(directory) = &tls.revocation_directory else { return Ok(names) };
    for entry in fs::read_dir(directory).map_err(|error| unusable(directory, error.kind()))? {
        let path = entry.map_err(|error| unusable(directory, error.kind()))?.path();
        let number = path.extension().and_then(|extension| extension.to_str()?.strip_prefix('r'));
        if number.is_some_and(|number| number.parse::<u32>().is_ok()) {
            names.push(path.to_string_lossy().into_owned());
        }
    }
    Ok(names)
}
