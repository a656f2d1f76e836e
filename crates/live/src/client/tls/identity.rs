//! The own certificate and its key, from the files that Python's `SSLContext.load_cert_chain` accepts.

use base64::Engine as _;
use cbc::cipher::block_padding::Pkcs7;
use cbc::cipher::{BlockCipherDecrypt, BlockModeDecrypt as _, KeyInit, KeyIvInit as _};
use md5::{Digest as _, Md5};
use pkcs8::EncryptedPrivateKeyInfoRef;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;

use crate::client::address::Hidden;
use crate::client::settings::Tls;
use crate::client::tls::{PROVIDER, read, unusable};
use crate::client::{OnlineError, certificate};

/// Why a file gives no key.
#[derive(Debug, thiserror::Error)]
enum KeyError {
    #[error("it contains no private key in PEM format")]
    Missing,
    #[error(
        "its key is encrypted, and no password is configured for it; set ctl.keyfile_password, zookeeper.key_password or \
         sslpassword, or for other servers use a key without a password"
    )]
    NoPassword,
    #[error("the configured password does not decrypt its key")]
    WrongPassword,
    #[error("its key is encrypted with an unsupported cipher; convert it with `openssl pkcs8 -topk8 -v2 aes256`")]
    Cipher,
    #[error("its kind of key is not supported; use RSA with 2048 to 4096 bits, P-256, P-384, P-521 or Ed25519")]
    Kind,
}

/// The chain in this file, with the key of the settings.
///
/// # Errors
///
/// A file is unusable, or the two do not belong together.
pub(crate) fn load(certificate_file: &str, tls: &Tls) -> Result<CertifiedKey, OnlineError> {
    let certificates = read(certificate_file)?;
    let certificates = String::from_utf8_lossy(&certificates);
    // Block by block, because the parser rejects the headers of an encrypted key in the same file.
    let chain = blocks(&certificates).filter(|block| block.label == "CERTIFICATE");
    let chain: Option<Vec<_>> = chain.map(|block| block.der().map(CertificateDer::from)).collect();
    let chain = chain.unwrap_or_default();
    let Some(certified) = chain.first().and_then(|own| certificate::public_key(own)) else {
        return Err(unusable(certificate_file, "it contains no valid certificate in PEM format"));
    };

    let key_file = tls.key.as_deref().unwrap_or(certificate_file);
    let key = private_key(&String::from_utf8_lossy(&read(key_file)?), tls.key_password.as_ref())
        .and_then(|der| PROVIDER.key_provider.load_private_key(der).map_err(|_| KeyError::Kind))
        .map_err(|error| unusable(key_file, error))?;
    // rustls would compare them itself, but it cannot read X.509 version 1.
    if key.public_key().is_some_and(|public| public.as_ref() != certified) {
        return Err(unusable(key_file, format!("its key does not belong to the certificate in {certificate_file}")));
    }
    Ok(CertifiedKey::new(chain, key))
}

fn private_key(pem: &str, password: Option<&Hidden>) -> Result<PrivateKeyDer<'static>, KeyError> {
    let block = blocks(pem).find(|block| block.label.ends_with("PRIVATE KEY")).ok_or(KeyError::Missing)?;
    let der = block.der().ok_or(KeyError::Missing)?;
    let password = password.map(Hidden::for_key_file).ok_or(KeyError::NoPassword);
    let der = if block.label == "ENCRYPTED PRIVATE KEY" {
        let password = password?;
        let encrypted = EncryptedPrivateKeyInfoRef::try_from(der.as_slice()).map_err(|_| KeyError::Cipher)?;
        encrypted.decrypt(password).map_err(|_| KeyError::WrongPassword)?.as_bytes().to_vec()
    } else if let Some(header) = block.body.lines().find_map(|line| line.strip_prefix("DEK-Info:")) {
        decrypt_traditional(header.trim(), password?, der)?
    } else {
        return PrivateKeyDer::try_from(der).map_err(|_| KeyError::Kind);
    };
    PrivateKeyDer::try_from(der).map_err(|_| KeyError::WrongPassword)
}

/// Decrypts what `openssl genrsa -aes256` writes up to OpenSSL 1.1.1. The header is the cipher and its IV, such as `AES-256-CBC,0F…`.
fn decrypt_traditional(header: &str, password: &[u8], data: Vec<u8>) -> Result<Vec<u8>, KeyError> {
    let (cipher, iv) = header.split_once(',').ok_or(KeyError::Cipher)?;
    let iv = (0..iv.len()).step_by(2).map(|at| u8::from_str_radix(iv.get(at..at + 2)?, 16).ok());
    let iv: Vec<u8> = iv.collect::<Option<_>>().ok_or(KeyError::Cipher)?;
    match cipher {
        "AES-128-CBC" => decrypt_cbc::<aes::Aes128>(password, &iv, data),
        "AES-192-CBC" => decrypt_cbc::<aes::Aes192>(password, &iv, data),
        "AES-256-CBC" => decrypt_cbc::<aes::Aes256>(password, &iv, data),
        "DES-EDE3-CBC" => decrypt_cbc::<des::TdesEde3>(password, &iv, data),
        _ => Err(KeyError::Cipher),
    }
}

/// Source: OpenSSL, `PEM_do_header`: the key is `EVP_BytesToKey` with MD5, one round, and the start of the IV as the salt.
fn decrypt_cbc<C: BlockCipherDecrypt + KeyInit>(
    password: &[u8],
    iv: &[u8],
    mut data: Vec<u8>,
) -> Result<Vec<u8>, KeyError> {
    let salt = iv.get(..8).ok_or(KeyError::Cipher)?;
    let first = Md5::new().chain_update(password).chain_update(salt).finalize();
    let second = Md5::new().chain_update(first).chain_update(password).chain_update(salt).finalize();
    let key: Vec<u8> = first.into_iter().chain(second).take(C::key_size()).collect();
    let decryptor = cbc::Decryptor::<C>::new_from_slices(&key, iv).map_err(|_| KeyError::Cipher)?;
    Ok(decryptor.decrypt_padded::<Pkcs7>(&mut data).map_err(|_| KeyError::WrongPassword)?.to_vec())
}

/// What stands between `-----BEGIN label-----` and `-----END`.
struct PemBlock<'a> {
    label: &'a str,
    body: &'a str,
}

impl PemBlock<'_> {
    fn der(&self) -> Option<Vec<u8>> {
        let lines = self.body.lines().filter(|line| !line.contains(':'));
        base64::engine::general_purpose::STANDARD.decode(lines.flat_map(str::split_whitespace).collect::<String>()).ok()
    }
}

fn blocks(pem: &str) -> impl Iterator<Item = PemBlock<'_>> {
    pem.split("-----BEGIN ").skip(1).filter_map(|block| {
        let (label, rest) = block.split_once("-----")?;
        Some(PemBlock { label, body: rest.split_once("-----END ")?.0 })
    })
}
