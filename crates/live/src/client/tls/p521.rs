//! Keys and signatures on the curve P-521, which ring lacks: the crate `p521` behind the traits of rustls.

use std::sync::{Arc, LazyLock};

use p521::ecdsa::signature::Signer as _;
use p521::ecdsa::signature::hazmat::PrehashVerifier as _;
use p521::ecdsa::{Signature, VerifyingKey};
use rustls::crypto::{CryptoProvider, KeyProvider, WebPkiSupportedAlgorithms};
use rustls::pki_types::{
    AlgorithmIdentifier, InvalidSignature, PrivateKeyDer, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer,
    alg_id,
};
use rustls::sign::{Signer, SigningKey, public_key_to_spki};
use rustls::{Error, SignatureAlgorithm, SignatureScheme};
use sha2::{Digest as _, Sha256, Sha384, Sha512};

use crate::client::tls::RING;

type Algorithms = Vec<&'static dyn SignatureVerificationAlgorithm>;

/// TLS 1.3 ties each hash to one curve, but TLS 1.2 and certificates do not.
static VERIFICATIONS: [(SignatureScheme, Verification); 3] = [
    (SignatureScheme::ECDSA_NISTP256_SHA256, Verification::Sha256),
    (SignatureScheme::ECDSA_NISTP384_SHA384, Verification::Sha384),
    (SignatureScheme::ECDSA_NISTP521_SHA512, Verification::Sha512),
];

static ALL: LazyLock<Algorithms> = LazyLock::new(|| {
    let mut all = RING.signature_verification_algorithms.all.to_vec();
    for (_, verification) in &VERIFICATIONS {
        all.push(verification);
    }
    all
});

/// The new scheme comes last, so that a TLS 1.2 server on another curve does not choose SHA-512.
static BY_SCHEME: LazyLock<Vec<(SignatureScheme, Algorithms)>> = LazyLock::new(|| {
    let of_ring = RING.signature_verification_algorithms.mapping;
    let mut mapping: Vec<_> = of_ring.iter().map(|(scheme, algorithms)| (*scheme, algorithms.to_vec())).collect();
    for (scheme, verification) in &VERIFICATIONS {
        match mapping.iter_mut().find(|(known, _)| known == scheme) {
            Some((_, algorithms)) => algorithms.push(verification),
            None => mapping.push((*scheme, vec![verification])),
        }
    }
    mapping
});

static MAPPING: LazyLock<Vec<(SignatureScheme, &[&dyn SignatureVerificationAlgorithm])>> =
    LazyLock::new(|| BY_SCHEME.iter().map(|(scheme, algorithms)| (*scheme, algorithms.as_slice())).collect());

/// The provider of ring with this curve.
pub(crate) fn add_to(ring: CryptoProvider) -> CryptoProvider {
    let signature_verification_algorithms = WebPkiSupportedAlgorithms { all: &ALL, mapping: &MAPPING };
    CryptoProvider { signature_verification_algorithms, key_provider: &Keys, ..ring }
}

#[derive(Debug)]
enum Verification {
    Sha256,
    Sha384,
    Sha512,
}

impl SignatureVerificationAlgorithm for Verification {
    fn verify_signature(&self, public_key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let key = VerifyingKey::from_sec1_bytes(public_key).map_err(|_| InvalidSignature)?;
        let signature = Signature::from_der(signature).map_err(|_| InvalidSignature)?;
        let hash = match self {
            Self::Sha256 => Sha256::digest(message).to_vec(),
            Self::Sha384 => Sha384::digest(message).to_vec(),
            Self::Sha512 => Sha512::digest(message).to_vec(),
        };
        key.verify_prehash(&hash, &signature).map_err(|_| InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        alg_id::ECDSA_P521
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        match self {
            Self::Sha256 => alg_id::ECDSA_SHA256,
            Self::Sha384 => alg_id::ECDSA_SHA384,
            Self::Sha512 => alg_id::ECDSA_SHA512,
        }
    }
}

#[derive(Debug)]
struct Keys;

impl KeyProvider for Keys {
    fn load_private_key(&self, der: PrivateKeyDer<'static>) -> Result<Arc<dyn SigningKey>, Error> {
        rustls::crypto::ring::sign::any_supported_type(&der).or_else(|error| {
            match p521::SecretKey::from_der(der.secret_der()) {
                Ok(key) => Ok(Arc::new(Key(key.into()))),
                Err(_) => Err(error),
            }
        })
    }
}

#[derive(Clone, Debug)]
struct Key(p521::ecdsa::SigningKey);

impl SigningKey for Key {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        if offered.contains(&self.scheme()) { Some(Box::new(self.clone())) } else { None }
    }

    fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'_>> {
        Some(public_key_to_spki(&alg_id::ECDSA_P521, self.0.verifying_key().to_sec1_point(false)))
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::ECDSA
    }
}

impl Signer for Key {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, Error> {
        let signature: Signature = self.0.try_sign(message).map_err(|error| Error::General(error.to_string()))?;
        Ok(signature.to_der().as_bytes().to_vec())
    }

    fn scheme(&self) -> SignatureScheme {
        SignatureScheme::ECDSA_NISTP521_SHA512
    }
}
