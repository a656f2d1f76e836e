//! The files of a repository as they were at an earlier revision, by git itself.

use std::collections::HashMap;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use patrolint_model::bounds::MAX_FILE_BYTES;

use crate::input::RawFile;

/// Why the files of a revision cannot be read; the user or the environment is to blame.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, miette::Diagnostic)]
pub enum RevisionError {
    /// There is no git.
    #[error("cannot run git: {0}")]
    NoGit(String),
    /// git refuses.
    #[error("cannot compare with {revision}: {reason}")]
    #[diagnostic(help("in a pipeline, fetch the whole history: fetch-depth: 0 on GitHub, GIT_DEPTH: 0 on GitLab"))]
    Refused {
        /// As the user named it.
        revision: String,
        /// The last line that git prints.
        reason: String,
    },
}

/// What has changed since a revision. Of a branch it is the commit that it has in common with the present one.
#[derive(Clone, Debug, Default)]
pub struct Past {
    /// Files that differ, with their old content; `None`: they did not exist.
    changed: HashMap<PathBuf, Option<Vec<u8>>>,
}

impl Past {
    /// Reads what has changed in the repository of this folder, whether it is committed or not.
    ///
    /// # Errors
    ///
    /// There is no git, the folder is in no repository, or it has no such revision.
    pub fn read(folder: &Path, revision: &str) -> Result<Self, RevisionError> {
        let git = |arguments: &[&str]| run(folder, arguments, revision);
        let line = |output: Vec<u8>| String::from_utf8_lossy(&output).trim_end().to_owned();
        let top = PathBuf::from(line(git(&["rev-parse", "--show-toplevel"])?));
        let base = line(git(&["merge-base", "--end-of-options", revision, "HEAD"])?);
        let options =
            ["diff", "--name-status", "--no-ext-diff", "--no-textconv", "--no-relative", "--find-renames", "-z"];
        let changes = git(&[&options[..], &[&base]].concat())?;
        let mut changed = HashMap::new();
        let mut words = changes.split(|byte| *byte == 0).map(|word| String::from_utf8_lossy(word).into_owned());
        let old = |name: &str| {
            let content = git(&["cat-file", "blob", &format!("{base}:{name}")])?;
            Ok(Some(content).filter(|content| content.len() as u64 <= MAX_FILE_BYTES))
        };
        while let (Some(status), Some(name)) = (words.next(), words.next()) {
            match status.chars().next() {
                Some('A') => changed.insert(top.join(name), None),
                // The old content counts under the new name.
                Some('R' | 'C') => {
                    let newer = words.next().unwrap_or_default();
                    changed.insert(top.join(newer), old(&name)?)
                }
                Some('M' | 'T') => changed.insert(top.join(&name), old(&name)?),
                _ => None,
            };
        }
        let untracked = run(&top, &["ls-files", "--others", "--directory", "-z"], revision)?;
        let untracked = untracked.split(|byte| *byte == 0).filter(|name| !name.is_empty());
        changed.extend(untracked.map(|name| (top.join(&*String::from_utf8_lossy(name)), None)));
        Ok(Self { changed })
    }

    /// These files as they were; names are relative to `run_in`.
    pub fn of(&self, files: Vec<RawFile>, run_in: &Path) -> Vec<RawFile> {
        let old = |file: RawFile| {
            let path: PathBuf = run_in.join(&file.name).components().collect();
            // A folder that git does not track stands for all that is in it, and an archive for its members.
            match path.ancestors().find_map(|above| Some((above == path, self.changed.get(above)?))) {
                None => Some(file),
                Some((true, Some(content))) => Some(RawFile { bytes: content.clone(), ..file }),
                Some(_) => None,
            }
        };
        files.into_iter().filter_map(old).collect()
    }
}

pub(super) fn run(folder: &Path, arguments: &[&str], revision: &str) -> Result<Vec<u8>, RevisionError> {
    let mut command = Command::new("git");
    command
        .arg("-C")
        .arg(folder)
        .args(arguments)
        .env("LC_ALL", "C")
        .env("GIT_OPTIONAL_LOCKS", "0")
        .stdin(Stdio::null());
    let output = command.output().map_err(|error: io::Error| RevisionError::NoGit(super::reason(&error)))?;
    if output.status.success() {
        return Ok(output.stdout);
    }
    let text = String::from_utf8_lossy(&output.stderr);
    let reason =
        text.lines().next_back().unwrap_or("git found no common commit").trim_start_matches("fatal: ").to_owned();
    Err(RevisionError::Refused { revision: revision.to_owned(), reason })
}
