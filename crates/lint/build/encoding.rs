//! Reads the pages in `rules` as a user's own pages are read, and encodes them. A malformed page causes a panic that names it.

use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;
use std::{fs, io};

use crate::pages::known_bugs;
use crate::pages::page::{IndexEntry, Page};

/// The folder of the cause pages.
const CAUSES: &str = "rules/causes";

/// The name and the content of each encoded file. `root` is the folder that has `rules`.
pub fn encode(root: &Path) -> [(&'static str, Vec<u8>); 2] {
    [("causes", causes(&root.join(CAUSES)).into_bytes()), ("pages", rules(root))]
}

/// When a folder or anything in it was last changed, in nanoseconds since 1970.
pub fn last_change(path: &Path) -> io::Result<u128> {
    let metadata = fs::metadata(path)?;
    let mut last = metadata.modified()?.duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos();
    if metadata.is_dir() {
        for entry in fs::read_dir(path)? {
            last = last.max(last_change(&entry?.path())?);
        }
    }
    Ok(last)
}

/// The index of the rule pages, sorted by code.
fn rules(root: &Path) -> Vec<u8> {
    let mut pages = Vec::new();
    collect(&root.join("rules"), root, &mut pages);
    let bugs = read(&root.join(known_bugs::NAME));
    pages.extend(known_bugs::pages(known_bugs::NAME, &bugs).unwrap_or_else(|error| panic!("{error}")));
    pages.sort_by(|one, two| one.code.cmp(&two.code));
    let mut names: Vec<&str> = pages.iter().flat_map(|page| [page.code.as_ref(), page.slug.as_ref()]).collect();
    names.sort_unstable();
    if let Some(twice) = names.windows(2).find(|pair| pair[0] == pair[1]) {
        panic!("two rules are called {}", twice[0]);
    }
    let encoded: Vec<Vec<u8>> =
        pages.iter().map(|page| postcard::to_vec(page).expect("a page is plain data")).collect();
    let index: Vec<IndexEntry<'_>> =
        pages.iter().zip(&encoded).map(|(page, encoded)| index_entry(page, encoded)).collect();
    postcard::to_vec(&index).expect("the index is plain data")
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
    let text = fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    text.replace("\r\n", "\n")
}
