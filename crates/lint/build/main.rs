//! Makes the rule pages and the cause pages a part of the program.

#[path = "../src/pages"]
#[allow(dead_code, reason = "encoding needs a part of it")]
mod pages {
    pub mod known_bugs;
    pub mod page;
}

mod encoding;

use std::path::PathBuf;
use std::{env, fs};

fn main() {
    // `rules` in this crate is a link to the folder at the top of the repository. `cargo package` copies the pages through it.
    let root = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets it"));
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    let last_change = encoding::last_change(&root.join("rules")).expect("the pages can be read");
    for (name, content) in encoding::encode(&root) {
        fs::write(out.join(name), content).expect("the output directory can be written");
    }
    println!("cargo::rustc-check-cfg=cfg(reads_edited_pages)");
    if env::var_os("CARGO_CFG_DEBUG_ASSERTIONS").is_some() {
        // Running this script again would compile five crates again, so `edited_pages.rs` follows the edits instead.
        println!("cargo::rerun-if-changed=build");
        println!("cargo::rustc-cfg=reads_edited_pages");
        println!("cargo::rustc-env=PAGES_LAST_CHANGE={last_change}");
    } else {
        println!("cargo::rerun-if-changed=rules");
    }
}
