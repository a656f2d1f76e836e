//! Where the inputs lie in the repository that a CI service has checked out.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

/// The variables in which GitHub and GitLab name the folder of a job.
const WORKSPACES: [&str; 2] = ["GITHUB_WORKSPACE", "CI_PROJECT_DIR"];

/// A compressed file is named without these endings.
const COMPRESSED: [&str; 4] = ["gz", "zst", "xz", "bz2"];

/// The files on disk that inputs were read from.
#[derive(Clone, Debug, Default)]
pub struct Checkout {
    /// The top of the repository in a CI job, and the working directory elsewhere.
    pub root: String,
    /// By the name of the input. Standard input and a live cluster have no entry.
    pub files: HashMap<String, DiskFile>,
}

/// The file on disk that an input was read from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskFile {
    /// Relative to the root if the file lies below it, and absolute otherwise.
    pub path: String,
    /// Whether the input is packed in the file, so that their lines differ.
    pub is_packed: bool,
}

impl Checkout {
    /// Looks for the inputs of these names.
    pub fn locate<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        let root = root().unwrap_or_default();
        let mut names: Vec<&str> = names.into_iter().filter(|name| *name != "-").collect();
        names.sort_unstable();
        names.dedup();
        let located = |name: &str| Some((name.to_owned(), disk_file(name, &root)?));
        Self { files: names.into_iter().filter_map(located).collect(), root: root.to_string_lossy().into_owned() }
    }
}

/// The services resolve paths against the top of the repository, even if a job runs in a folder below it.
fn root() -> Option<PathBuf> {
    let current = Path::new(".").canonicalize().ok()?;
    let mut workspaces = WORKSPACES.iter().filter_map(|name| Path::new(&std::env::var_os(name)?).canonicalize().ok());
    let Some(workspace) = workspaces.find(|workspace| current.starts_with(workspace)) else { return Some(current) };
    // `actions/checkout` can put the repository into a folder of the workspace. In a submodule, `.git` is a file.
    let mut folders = current.ancestors().take_while(|folder| folder.starts_with(&workspace));
    Some(folders.find(|folder| folder.join(".git").is_dir()).unwrap_or(&workspace).to_owned())
}

fn disk_file(name: &str, root: &Path) -> Option<DiskFile> {
    // A member of an archive is named as if the archive were a folder.
    let candidates = Path::new(name).ancestors().take_while(|path| !path.as_os_str().is_empty() && !path.is_dir());
    let with_endings = |path: &Path| {
        let compressed = COMPRESSED.map(|ending| PathBuf::from(format!("{}.{ending}", path.display())));
        std::iter::once(path.to_owned()).chain(compressed)
    };
    let file = candidates.flat_map(with_endings).find(|path| path.is_file())?;
    // GitHub shows no code for a path that leads through a symbolic link.
    let resolved = file.canonicalize().ok()?;
    let path = resolved.strip_prefix(root).unwrap_or(&resolved).to_string_lossy().into_owned();
    Some(DiskFile { path, is_packed: file != Path::new(name) })
}
