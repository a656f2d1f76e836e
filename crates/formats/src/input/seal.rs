//! Recognises files whose content a tool keeps from its readers: git-crypt, SOPS and Git LFS.

use memchr::memmem;

use patrolint_model::bounds::MAX_CONFIGURATION_BYTES;

use crate::input::{RawFile, Unread};

/// Empties a file that only stands in for its content, so that no reader takes it for that content.
pub fn withhold_if_sealed(file: &mut RawFile) {
    let may_be_sealed = matches!(file.unread, None | Some(Unread::Binary));
    if let Some(reason) = may_be_sealed.then(|| seal(&file.bytes)).flatten() {
        (file.bytes, file.unread) = (Vec::new(), Some(Unread::Withheld(reason)));
    }
}

fn seal(bytes: &[u8]) -> Option<&'static str> {
    if bytes.starts_with(b"\0GITCRYPT\0") {
        Some("it is encrypted by git-crypt (run git-crypt unlock)")
    } else if bytes.starts_with(b"version https://git-lfs.github.com/spec/") {
        Some("it is a pointer of Git LFS (run git lfs pull)")
    } else {
        is_of_sops(bytes).then_some("it is encrypted by SOPS (decrypt it with sops)")
    }
}

fn is_of_sops(bytes: &[u8]) -> bool {
    /// How the checksum begins in YAML, in JSON, in a file of variables and in an INI file.
    const CHECKSUMS: [&str; 4] = ["  mac: ENC[", "\"mac\": \"ENC[", "sops_mac=ENC[", " = ENC["];
    let has = |word: &str| memmem::find(bytes, word.as_bytes()).is_some();
    if MAX_CONFIGURATION_BYTES < bytes.len() || !has("ENC[AES256_GCM,") {
        return false;
    }
    // The keys of a Secret stay readable. They show whether it holds more than passwords.
    let has_only_passwords = has("kind: Secret") && !has("patroni.y") && !has("_CONFIGURATION");
    has("sops") && CHECKSUMS.into_iter().any(has) && !has_only_passwords
}
