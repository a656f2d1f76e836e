//! Makes the rule pages a part of the program: reads them as a user's own pages are read, and encodes them into one file. A page
//! that is malformed breaks the build.

#[path = "../src/input"]
#[allow(dead_code, unused_imports, reason = "pages need a part of it")]
mod input {
    pub mod bounds;
    pub mod source_map;
}
#[path = "../src/parse"]
#[allow(dead_code, reason = "pages need a part of it")]
mod parse {
    pub mod edit;
    pub mod python;
    /// The parser uses it to decide what not to quote in its advice; no page contains a secret.
    pub mod secrets {
        pub fn is_secret_key(_: &str) -> bool {
            false
        }
    }
    pub mod tree;
    pub mod yaml;
}
#[path = "../src/model"]
#[allow(dead_code, reason = "pages need a part of it")]
mod model {
    pub mod action;
    pub mod claim;
    pub mod guarantee;
    pub mod version;
}
#[path = "../src/rules"]
#[allow(dead_code, reason = "pages need a part of it")]
mod rules {
    pub mod finding;
    pub mod known_bugs;
    pub mod page;
    pub mod traits;
}

use std::path::{Path, PathBuf};
use std::{env, fs};

use rules::known_bugs;
use rules::page::{IndexEntry, Page};

/// The folder of the cause pages.
const CAUSES: &str = "rules/causes";

fn main() {
    let root = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets it"));
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    let mut pages = Vec::new();
    collect(&root.join("rules"), &root, &mut pages);
    fs::write(out.join("causes"), causes(&root.join(CAUSES))).expect("the output directory can be written");
    let bugs = read(&root.join(known_bugs::NAME));
    pages.extend(known_bugs::pages(known_bugs::NAME, &bugs).unwrap_or_else(|error| panic!("{error}")));
    pages.sort_by(|one, two| one.code.cmp(&two.code));
    let mut names: Vec<&str> = pages.iter().flat_map(|page| [page.code.as_ref(), page.slug.as_ref()]).collect();
    names.sort_unstable();
    if let Some(twice) = names.windows(2).find(|pair| pair[0] == pair[1]) {
        panic!("two rules are called {}", twice[0]);
    }
    let encoded: Vec<Vec<u8>> =
        pages.iter().map(|page| postcard::to_stdvec(page).expect("a page is plain data")).collect();
    let index: Vec<IndexEntry<'_>> =
        pages.iter().zip(&encoded).map(|(page, encoded)| index_entry(page, encoded)).collect();
    let index = postcard::to_stdvec(&index).expect("the index is plain data");
    fs::write(out.join("pages"), index).expect("the output directory can be written");
}

fn index_entry<'a>(page: &'a Page, encoded: &'a [u8]) -> IndexEntry<'a> {
    IndexEntry {
        code: &page.code,
        slug: &page.slug,
        is_about_clusters: page.is_about_clusters(),
        can_void: page.can_void(),
        keys: page.keys.iter().map(AsRef::as_ref).collect(),
        page: encoded,
    }
}

/// The cause pages in the order of their codes, each ended by a NUL.
fn causes(folder: &Path) -> String {
    println!("cargo::rerun-if-changed={}", folder.display());
    let mut paths: Vec<PathBuf> =
        fs::read_dir(folder).expect("the folder exists").flatten().map(|entry| entry.path()).collect();
    paths.sort();
    paths
        .iter()
        .filter(|path| path.extension().is_some_and(|extension| extension == "md"))
        .map(|path| {
            with_json(&read(path)).unwrap_or_else(|| panic!("{}: the front matter is not YAML", path.display())) + "\0"
        })
        .collect()
}

/// The front matter as one line of JSON, which is several times faster to read than YAML, and then the prose.
fn with_json(page: &str) -> Option<String> {
    let (front, prose) = page.strip_prefix("---")?.split_once("\n---")?;
    Some(format!("{}\n{}", serde_yaml::from_str::<serde_json::Value>(front).ok()?, prose.trim_start()))
}

/// The pages below a folder.
fn collect(folder: &Path, root: &Path, pages: &mut Vec<Page>) {
    println!("cargo::rerun-if-changed={}", folder.display());
    for entry in fs::read_dir(folder).expect("the folder with the rule pages exists").flatten() {
        let path = entry.path();
        if path == root.join(CAUSES) {
            continue;
        } else if path.is_dir() {
            collect(&path, root, pages);
        } else if path.extension().is_some_and(|extension| extension == "md") {
            let name =
                path.strip_prefix(root).expect("it was found below the root").to_string_lossy().replace('\\', "/");
            pages.push(Page::read(&name, &read(&path)).unwrap_or_else(|error| panic!("{error}")));
        }
    }
}

fn read(path: &Path) -> String {
    println!("cargo::rerun-if-changed={}", path.display());
    let text = fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    text.replace("\r\n", "\n")
}
