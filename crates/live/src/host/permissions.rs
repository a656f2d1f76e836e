//! Whether Patroni's user can use a file, whoever runs patrolint.

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde_json::{Value, json};

use crate::host::accounts::Account;

/// What is done with a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Need {
    /// A file is read.
    Read,
    /// A file is written.
    Write,
    /// A program is run.
    Execute,
    /// Files are created in a directory.
    Create,
}

/// Why a path cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Problem {
    Missing,
    /// It is a file where a directory is needed, or the reverse.
    WrongKind,
    Denied,
    ReadOnly,
    Immutable,
    WrongOwner,
    /// PostgreSQL refuses it because other users have access.
    TooOpen,
    /// The first line of a script names no interpreter that exists.
    NoInterpreter,
}

/// The result of examining a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Usability {
    Usable,
    /// The path is the one to repair, which may be a directory on the way.
    Unusable(Problem, PathBuf),
    /// patrolint may not look, or an access control list decides.
    Unknown,
}

impl Usability {
    /// This result if it is not `Usable`, or else that of a further test.
    pub fn and_then(self, next: impl FnOnce() -> Self) -> Self {
        if self == Self::Usable { next() } else { self }
    }

    /// Whether nothing is at the path.
    pub fn is_missing(&self) -> bool {
        matches!(self, Self::Unusable(Problem::Missing, _))
    }

    /// An entry of a section. Without a field `problem`, rules report it as not checked.
    pub fn entry(&self, account: &Account, what: &str, path: &Path, need: Need) -> Value {
        let mut entry = json!({"what": what, "path": path.to_string_lossy(), "need": need, "user": account.name});
        match self {
            Self::Usable => entry["problem"] = Value::Null,
            Self::Unknown => {}
            Self::Unusable(problem, at) => {
                entry["problem"] = json!(problem);
                entry["at"] = json!(at.to_string_lossy());
                if let Ok(metadata) = fs::metadata(at) {
                    entry["owner"] = json!(Account::of(metadata.uid()).name);
                    entry["mode"] = json!(format!("{:04o}", metadata.mode() & 0o7777));
                }
            }
        }
        entry
    }
}

/// Examines a path and the directories on the way to it.
pub(crate) fn examine(account: &Account, path: &Path, need: Need) -> Usability {
    let target = fs::canonicalize(path).ok().filter(|target| target != path);
    for path in [Some(path), target.as_deref()].into_iter().flatten() {
        let above: Vec<&Path> = path.ancestors().skip(1).collect();
        for directory in above.into_iter().rev() {
            match fs::metadata(directory).map(|metadata| allows(account, directory, &metadata, 0o1)) {
                Ok(Usability::Usable) => {}
                Ok(other) => return other,
                Err(error) => return of_error(path, &error),
            }
        }
    }
    let metadata = match fs::metadata(path) {
        Ok(metadata) => metadata,
        Err(error) => return of_error(path, &error),
    };
    if metadata.is_dir() != (need == Need::Create) {
        return Usability::Unusable(Problem::WrongKind, path.to_owned());
    }
    match need {
        Need::Read => allows(account, path, &metadata, 0o4),
        Need::Execute => allows(account, path, &metadata, 0o1),
        Need::Write => allows(account, path, &metadata, 0o2).and_then(|| changeable(path, &metadata)),
        Need::Create => allows(account, path, &metadata, 0o3).and_then(|| changeable(path, &metadata)),
    }
}

/// Examines a directory whose files are read.
pub(crate) fn examine_listing(account: &Account, path: &Path) -> Usability {
    match (examine(account, path, Need::Read), fs::metadata(path)) {
        (Usability::Unusable(Problem::WrongKind, _), Ok(metadata)) => allows(account, path, &metadata, 0o5),
        (Usability::Usable, _) => Usability::Unusable(Problem::WrongKind, path.to_owned()),
        (found, _) => found,
    }
}

/// Examines a path that is created if it is missing, in a directory that has to exist.
pub(crate) fn examine_or_parent(account: &Account, path: &Path, need: Need) -> Usability {
    match (examine(account, path, need), path.parent()) {
        // A link whose target is gone is not replaced.
        (found, Some(parent)) if found.is_missing() && !(need == Need::Create && path.is_symlink()) => {
            match examine(account, parent, Need::Create) {
                // The cure is to create the directory, not to open one such as /var/log.
                Usability::Unusable(..) if need == Need::Create => found,
                of_parent => of_parent,
            }
        }
        (found, _) => found,
    }
}

/// Whether owner and mode give the user these rights, which are the three bits of one digit of a mode.
pub(crate) fn allows(account: &Account, path: &Path, metadata: &Metadata, rights: u32) -> Usability {
    let grants = |shift: u32| (metadata.mode() >> shift) & rights == rights;
    let is_allowed = if account.uid == 0 {
        rights != 0o1 || metadata.is_dir() || metadata.mode() & 0o111 != 0
    } else if account.uid == metadata.uid() {
        grants(6)
    } else {
        match &account.groups {
            Some(groups) if groups.contains(&metadata.gid()) => grants(3),
            None if grants(3) && !grants(0) => return Usability::Unknown,
            _ => grants(0),
        }
    };
    if is_allowed {
        Usability::Usable
    } else if account.uid != metadata.uid() && has_access_list(path) {
        Usability::Unknown
    } else {
        Usability::Unusable(Problem::Denied, path.to_owned())
    }
}

/// Whether the file system at a path is mounted read-only.
pub(crate) fn is_read_only(path: &Path) -> bool {
    rustix::fs::statvfs(path).is_ok_and(|volume| volume.f_flag.contains(rustix::fs::StatVfsMountFlags::RDONLY))
}

fn of_error(path: &Path, error: &io::Error) -> Usability {
    match error.kind() {
        io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => {
            Usability::Unusable(Problem::Missing, path.to_owned())
        }
        _ => Usability::Unknown,
    }
}

fn changeable(path: &Path, metadata: &Metadata) -> Usability {
    if (metadata.is_file() || metadata.is_dir()) && is_read_only(path) {
        Usability::Unusable(Problem::ReadOnly, path.to_owned())
    } else if is_immutable(path) {
        Usability::Unusable(Problem::Immutable, path.to_owned())
    } else {
        Usability::Usable
    }
}

fn has_access_list(path: &Path) -> bool {
    rustix::fs::getxattr(path, "system.posix_acl_access", &mut [0_u8; 0][..]).is_ok()
}

#[cfg(target_os = "linux")]
fn is_immutable(path: &Path) -> bool {
    use rustix::fs::{AtFlags, CWD, StatxAttributes, StatxFlags, statx};
    let status = statx(CWD, path, AtFlags::empty(), StatxFlags::empty());
    status.is_ok_and(|status| status.stx_attributes.contains(StatxAttributes::IMMUTABLE))
}

#[cfg(not(target_os = "linux"))]
fn is_immutable(_: &Path) -> bool {
    false
}
