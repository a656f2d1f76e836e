//! Lets hosts compare secret values without sending them. The key is new in each run, and a saved capture has neither it nor a mark.

use sha2::{Digest as _, Sha256};

/// A number that is equal on two hosts if the value and the key are. Without the key, it says nothing about the value.
pub(crate) fn mark(key: u128, name: &str, value: &str) -> u16 {
    let digest = Sha256::digest(format!("{key} {name} {value}"));
    u16::from_be_bytes([digest[0], digest[1]])
}
