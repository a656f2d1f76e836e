//! Takes the state of a cluster from the capture of one of its members, if this host cannot read the DCS itself.
//!
//! The user has named that member, or `init` has saved it, so it is trusted as far as the DCS is.

use patrolint_formats::input::RawFile;

use crate::capture::files::MANIFEST;
use crate::capture::remote::{log_sources, parts, unpacked};
use crate::capture::remote_error::RemoteError;
use crate::capture::{Picture, file_name};

/// How much a picture shows of its cluster, from the least to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Knowledge {
    Nothing,
    /// What some members say over their REST APIs.
    Answers,
    /// The keys, from a server of the DCS that has no majority.
    UnconfirmedKeys,
    Keys,
}

impl Picture {
    /// The cluster as a member's host has seen it, with the name of that member.
    ///
    /// # Errors
    ///
    /// The archive is not the capture of a member.
    pub fn of_member_capture(archive: &[u8]) -> Result<(Self, String), RemoteError> {
        let files = unpacked(archive)?;
        let member = log_sources(&files)?.member.ok_or(RemoteError::OtherMember)?;
        let state = files.iter().filter_map(|file| {
            let path = parts(file);
            let is_safe = path.iter().all(|part| file_name(part) == *part);
            (is_safe && is_state(&path)).then(|| RawFile {
                name: path.join("/"),
                bytes: file.bytes.clone(),
                ..RawFile::default()
            })
        });
        Ok((Self { files: state.collect(), ..Self::default() }, member))
    }

    /// The name of its cluster.
    pub fn scope(&self) -> Option<String> {
        Some(self.json(self.cluster_folders().first()?, MANIFEST)["scope"].as_str()?.to_owned())
    }

    /// Replaces the state in this picture by the best one in the members' captures, if that shows more. Returns whether it has.
    pub fn adopt_state<'a>(&mut self, archives: impl Iterator<Item = &'a [u8]>) -> bool {
        let (own, scope) = (self.knowledge(), self.scope());
        if own == Knowledge::Keys {
            return false;
        }
        let others = archives.filter_map(|archive| Some(Self::of_member_capture(archive).ok()?.0));
        let best = others.filter(|other| other.scope() == scope).max_by_key(Self::knowledge);
        let Some(best) = best.filter(|best| own < best.knowledge() || own == Knowledge::Nothing) else { return false };
        self.files.retain(|file| !is_state(&Vec::from_iter(file.name.split('/'))));
        self.files.extend(best.files);
        self.failed_logins.clear();
        true
    }

    /// Whether it has the keys of the DCS.
    pub fn has_keys(&self) -> bool {
        Knowledge::UnconfirmedKeys <= self.knowledge()
    }

    fn knowledge(&self) -> Knowledge {
        let of_folder = |folder: String| match self.json(&folder, "dcs/keys.json")["is_unconfirmed"].as_bool() {
            Some(false) => Knowledge::Keys,
            Some(true) => Knowledge::UnconfirmedKeys,
            None if self.files.iter().any(|file| file.name.ends_with("/patroni.json")) => Knowledge::Answers,
            None => Knowledge::Nothing,
        };
        self.cluster_folders().into_iter().map(of_folder).max().unwrap_or(Knowledge::Nothing)
    }
}

/// Whether a file in a capture is about the whole cluster, and not about one host.
fn is_state(path: &[&str]) -> bool {
    matches!(path, [folder, MANIFEST] | [folder, "dcs" | "rest" | "sql", ..] if *folder != "logs")
}
