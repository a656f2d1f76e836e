//! Decides whether the trusted authorities vouch for a server's certificate.

use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, Error, RootCertStore};
use x509_cert::der::oid::db::rfc5280::ID_CE_NAME_CONSTRAINTS;

use crate::client::tls::chain::ChainLink;
use crate::client::tls::failure::Refusal;
use crate::client::tls::{PROVIDER, chain};

/// Further certificates from a server are ignored, because each can cost the check of a signature.
pub(super) const MAX_SENT: usize = 16;

/// The certificates that the settings or the system trust.
#[derive(Debug)]
pub(super) struct Authorities {
    pub all: Vec<CertificateDer<'static>>,
    parsed: Vec<ChainLink>,
}

impl Authorities {
    pub fn new(mut all: Vec<CertificateDer<'static>>) -> Self {
        all.retain(|der| RootCertStore::empty().add(der.clone()).is_ok());
        Self { parsed: all.iter().filter_map(ChainLink::parse).collect(), all }
    }

    pub fn from_pem(pem: &[u8]) -> Result<Self, &'static str> {
        let certificates = CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>();
        let authorities = Self::new(certificates.map_err(|_| "it contains a malformed certificate")?);
        if authorities.all.is_empty() { Err("it contains no valid certificate") } else { Ok(authorities) }
    }

    /// Verifies everything but the name.
    pub fn verify(&self, der: &CertificateDer<'_>, others: &[CertificateDer<'_>], now: UnixTime) -> Result<(), Error> {
        let others = &others[..others.len().min(MAX_SENT)];
        let Some(server) = ChainLink::parse(der) else { return self.verify_unparsed(der, others, now) };
        server.verify_as_server(now)?;
        let sent = Vec::from_iter(others.iter().filter_map(ChainLink::parse));
        let last = match chain::issuers(&server, &sent, &self.parsed, now) {
            Ok(issuers) => return verify_chain(&server, &issuers, now),
            Err(last) => last,
        };
        let has_unparsed = sent.len() < others.len() || self.parsed.len() < self.all.len();
        if has_unparsed && self.verify_unparsed(der, others, now).is_ok() {
            return Ok(());
        }
        if sent.iter().chain(&self.parsed).any(|link| link.is_unverifiable_issuer_of(last)) {
            return Err(Refusal::UnknownAlgorithm.into());
        }
        // rustls can often say what is wrong. It takes every trusted certificate for a root, so its success does not count.
        match verify_with_rustls(der, others, &self.all, now) {
            Ok(()) | Err(Error::InvalidCertificate(CertificateError::Other(_))) => Err(Refusal::NoRoot.into()),
            Err(error) => Err(error),
        }
    }

    /// Leaves the search for a chain to rustls, without the authorities that are known to be unfit.
    fn verify_unparsed(
        &self,
        der: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let (mut roots, mut intermediates) = (self.all.clone(), [others, &self.all].concat());
        roots.retain(|der| ChainLink::parse(der).is_none_or(|link| link.verify_as_root(now).is_ok()));
        intermediates.retain(|der| ChainLink::parse(der).is_none_or(|link| link.verify_as_intermediate(now).is_ok()));
        verify_with_rustls(der, &intermediates, &roots, now)
    }
}

/// rustls has to accept the chain too, unless it refuses all certificates of such a kind.
fn verify_chain(server: &ChainLink, issuers: &[&ChainLink], now: UnixTime) -> Result<(), Error> {
    chain::verify_issuers(issuers, now)?;
    let Some((root, intermediates)) = issuers.split_last() else { return Ok(()) };
    let has_critical_policies = intermediates.iter().chain([&server]).any(|link| link.critical_policies().is_some());
    if !server.is_unusual_for_server() && !has_critical_policies {
        let intermediates = Vec::from_iter(intermediates.iter().map(|link| link.der.clone()));
        return verify_with_rustls(&server.der, &intermediates, std::slice::from_ref(&root.der), now);
    }
    // Only rustls can apply name constraints.
    if issuers.iter().any(|link| link.extension(ID_CE_NAME_CONSTRAINTS).is_some()) {
        return Err(Refusal::UncheckedConstraints.into());
    }
    Ok(())
}

fn verify_with_rustls(
    der: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
    roots: &[CertificateDer<'_>],
    now: UnixTime,
) -> Result<(), Error> {
    let mut store = RootCertStore::empty();
    store.add_parsable_certificates(roots.iter().cloned());
    let algorithms = PROVIDER.signature_verification_algorithms.all;
    verify_server_cert_signed_by_trust_anchor(
        &ParsedCertificate::try_from(der)?,
        &store,
        intermediates,
        now,
        algorithms,
    )
}
