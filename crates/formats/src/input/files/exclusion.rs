//! What of a repository is not its own: what Git ignores, hidden files, and dependencies.

use std::collections::HashSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use ignore::Match;
use ignore::gitignore::{Gitignore, GitignoreBuilder};

use crate::input::files::revision;

/// Folders with the code of others.
const DEPENDENCIES: [&str; 7] =
    ["__pycache__", "bower_components", "node_modules", "site-packages", "third_party", "vendor", "venv"];

/// The hidden file that is read: Compose takes variables from it.
pub(super) const ENVIRONMENT: &str = ".env";

/// What a hidden entry is, for [`crate::input::Unread::Excluded`].
pub const HIDDEN: &str = "hidden";

/// What an entry is that Git ignores.
pub const IGNORED: &str = "excluded by .gitignore";

/// A directory as the user named it, and its real path.
type Named = (PathBuf, PathBuf);

/// What is left out of a directory; by default, hidden files alone.
#[derive(Clone, Default)]
pub(super) struct Exclusions {
    /// Of a repository: the files that list what Git ignores, from the top down, and the named directory.
    repository: Option<(Vec<Arc<Gitignore>>, Arc<Named>)>,
    tracked: Arc<TrackedFiles>,
}

/// The files that Git tracks although a pattern matches them. Git ignores only untracked files.
#[derive(Default)]
struct TrackedFiles {
    /// The top of the repository.
    root: PathBuf,
    /// The files and the folders above them. Git is asked only once a pattern has matched.
    paths: OnceLock<HashSet<PathBuf>>,
}

impl TrackedFiles {
    fn contain(&self, path: &Path) -> bool {
        self.paths.get_or_init(|| self.list()).contains(path)
    }

    fn list(&self) -> HashSet<PathBuf> {
        // The repository's own configuration could name a program as the monitor.
        let arguments = ["-c", "core.fsmonitor=", "ls-files", "-z", "--cached", "--ignored", "--exclude-standard"];
        let output = self.root.join(".git").exists().then(|| revision::run(&self.root, &arguments, "HEAD").ok());
        let output = output.flatten().unwrap_or_default();
        let names = String::from_utf8_lossy(&output);
        let paths = names.split_terminator('\0').flat_map(|name| Path::new(name).ancestors());
        paths.map(|path| self.root.join(path)).collect()
    }
}

impl Exclusions {
    /// What does not belong to the repository that a directory is, or lies in. A directory that is ignored as a whole was named all the
    /// same, so that the reasons above it do not count.
    pub fn of_repository(top: &Path) -> Self {
        let real = fs::canonicalize(top).unwrap_or_else(|_| top.to_owned());
        let root = real.ancestors().find(|above| above.join(".git").exists()).unwrap_or(&real).to_owned();
        let above = real.ancestors().skip(1).take_while(|above| above.starts_with(&root));
        let mut lists: Vec<Arc<Gitignore>> = above.filter_map(|above| list(above, ".gitignore")).collect();
        lists.extend(list(&root, ".git/info/exclude"));
        lists.reverse();
        let named = Arc::new((top.to_owned(), real.clone()));
        let tracked = Arc::new(TrackedFiles { root: root.clone(), paths: OnceLock::new() });
        let exclusions = Self { repository: Some((lists, Arc::clone(&named))), tracked };
        let is_ignored =
            real.ancestors().take_while(|above| **above != root).any(|above| exclusions.ignore(above, true));
        match is_ignored {
            true => Self { repository: Some((Vec::new(), named)), ..exclusions },
            false => exclusions,
        }
    }

    /// The same with what a directory lists itself.
    pub fn below(&self, directory: &Path) -> Self {
        let mut below = self.clone();
        if let Some((lists, named)) = &mut below.repository {
            lists.extend(list(&real(named, directory), ".gitignore"));
        }
        below
    }

    /// Whether an entry is passed over without a word.
    pub fn pass_over(&self, name: &str) -> bool {
        self.repository.is_none() && is_metadata(name)
    }

    /// What an entry is that is left out; `None`: it is read.
    pub fn exclude(&self, name: &str, path: &Path) -> Option<&'static str> {
        if name.starts_with('.') && name != ENVIRONMENT {
            return Some(HIDDEN);
        }
        let (_, named) = self.repository.as_ref()?;
        let is_directory = path.is_dir();
        if is_directory && DEPENDENCIES.contains(&name) {
            return Some("a folder of dependencies");
        }
        let path = real(named, path);
        // A folder that a pattern matches is entered for its tracked files. Its other files stay ignored.
        let is_in_ignored_folder = || {
            let mut folders = path.ancestors().skip(1).take_while(|folder| *folder != self.tracked.root);
            self.tracked.paths.get().is_some_and(|all| !all.is_empty()) && folders.any(|it| self.ignore(it, true))
        };
        let is_matched = self.ignore(&path, is_directory) || is_in_ignored_folder();
        (is_matched && !self.tracked.contain(&path)).then_some(IGNORED)
    }

    /// Whether Git ignores a path: of all lists the lowest one that matches decides.
    fn ignore(&self, path: &Path, is_directory: bool) -> bool {
        let lists = self.repository.iter().flat_map(|(lists, _)| lists.iter().rev());
        let mut matches =
            lists.filter(|list| path.starts_with(list.path())).map(|list| list.matched(path, is_directory));
        matches.find(|found| !found.is_none()).is_some_and(|found| matches!(found, Match::Ignore(_)))
    }
}

/// Whether version control, a file manager or patrolint keeps an entry of this name for itself. Any other hidden entry can be evidence.
pub fn is_metadata(name: &str) -> bool {
    // macOS adds `._NAME` to each file that it copies, and Kubernetes links the files of a volume to `..data`.
    [".git", ".hg", ".svn", ".DS_Store", ".patrolint.", "._", ".."].iter().any(|start| name.starts_with(start))
        && name != ".."
}

/// A path below the named directory, below the real path of that.
fn real((named, real): &Named, path: &Path) -> PathBuf {
    path.strip_prefix(named).map_or_else(|_| path.to_owned(), |rest| real.join(rest))
}

/// The patterns in a file of a directory; those that are none are left out.
fn list(directory: &Path, name: &str) -> Option<Arc<Gitignore>> {
    let path = directory.join(name);
    path.is_file().then_some(())?;
    let mut patterns = GitignoreBuilder::new(directory);
    patterns.add(path);
    patterns.build().ok().map(Arc::new)
}
