//! A part of the crate in debug builds only: pages that were edited since the build are read from the disk.
//!
//! The tests start the program thousands of times, so the first start after an edit keeps the encoded pages for the others.

#![allow(clippy::disallowed_methods, reason = "it does the work of the build script")]

#[path = "encoding.rs"]
mod encoding;

use std::path::Path;
use std::{fs, process, thread};

/// The encoded file of this name. `None`: no page has changed since the build, or the program runs where it cannot see them.
pub fn encoded(name: &str) -> Option<&'static [u8]> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let last_change = encoding::last_change(&root.join("rules")).ok()?.to_string();
    if last_change == env!("PAGES_LAST_CHANGE") {
        return None;
    }
    let kept = Path::new(env!("OUT_DIR")).join(format!("{name}-{}-{last_change}", env!("PAGES_LAST_CHANGE")));
    if let Ok(content) = fs::read(&kept) {
        return Some(content.leak());
    }
    let (_, content) = encoding::encode(root).into_iter().find(|(encoded, _)| *encoded == name)?;
    // Other tests run meanwhile, and must not see half of the file. If it cannot be kept, the next start encodes it again.
    let draft = kept.with_extension(format!("{}-{:?}", process::id(), thread::current().id()));
    _ = fs::write(&draft, &content).and_then(|()| fs::rename(&draft, &kept));
    Some(content.leak())
}
