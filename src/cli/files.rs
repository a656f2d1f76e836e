//! Writes files: reports atomically, and corrections in place.

use std::fs::{self, File, Metadata};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Read, Seek, Write};
#[cfg(unix)]
use std::os::{fd::AsFd, unix::fs::MetadataExt, unix::fs::fchown};
use std::path::Path;

use patrolint_formats::input::RawFile;

const IS_LINK: &str = "it is a symbolic link; name the file that it leads to";

/// Writes a file atomically: a reader sees the old content or the new one. Pipes and devices are written to as they are.
///
/// The new file gets the owner, the group and the mode of the old one. If only root could do that, the old file is filled instead.
///
/// # Errors
///
/// The environment's; or the name is a link, which somebody else may have put there.
pub(super) fn replace(name: &str, content: &[u8]) -> io::Result<()> {
    replace_with(name, |file| file.write_all(content))
}

/// The same for content that is written in pieces.
pub(super) fn replace_with<T>(name: &str, write: impl FnOnce(&mut File) -> io::Result<T>) -> io::Result<T> {
    let old = fs::symlink_metadata(name).ok();
    refuse_link(name, old.as_ref())?;
    if old.as_ref().is_some_and(|old| !old.is_file()) {
        // `/dev/stdout` can lead to a log to which the shell appends.
        return write(&mut File::options().append(true).open(name)?);
    }
    let beside = name_beside(&hidden(name), "tmp");
    let mut file = File::options().read(true).write(true).create_new(true).open(&beside)?;
    let written = inherit(&file, name, old.as_ref()).and_then(|old_file| {
        let result = write(&mut file)?;
        match old_file {
            Some(mut old_file) => copy_content(&mut file, &mut old_file)?,
            None => fs::rename(&beside, name)?,
        }
        Ok(result)
    });
    // After the rename there is no such file.
    let _ = fs::remove_file(&beside);
    written
}

/// Finds the mistakes in a name that would make [`replace`] fail.
///
/// # Errors
///
/// The user's: its directory does not exist, or it is a directory or a link.
pub(super) fn check_name(name: &str) -> io::Result<()> {
    refuse_link(name, fs::symlink_metadata(name).ok().as_ref())?;
    if Path::new(name).is_dir() {
        return Err(io::Error::other("it is a directory"));
    }
    match Path::new(name).parent() {
        Some(folder) if folder != Path::new("") => fs::metadata(folder).map(drop),
        _ => Ok(()),
    }
}

fn refuse_link(name: &str, metadata: Option<&Metadata>) -> io::Result<()> {
    // `/dev/stdout` is a link, too. Nobody but the system puts links into these folders, but everybody into `/dev/shm`.
    let is_of_system = ["/dev", "/dev/fd"].iter().any(|folder| Path::new(name).parent() == Some(Path::new(folder)));
    if metadata.is_some_and(Metadata::is_symlink) && !is_of_system {
        return Err(io::Error::other(IS_LINK));
    }
    Ok(())
}

/// Copies a file to the disk with its mode and its time of modification, and with its owner if the system allows that.
///
/// # Errors
///
/// The environment's; or the new name is taken.
pub(super) fn copy_to_new_file(name: &str, new_name: &str) -> io::Result<()> {
    let mut original = File::open(name)?;
    let metadata = original.metadata()?;
    let mut copy = File::create_new(new_name)?;
    copy_owner(&copy, &metadata);
    copy.set_permissions(metadata.permissions())?;
    copy_content(&mut original, &mut copy)?;
    copy.set_modified(metadata.modified()?)?;
    copy.sync_all()
}

/// Gives a new file the owner, the group and the mode of the old one. Returns the old file if only writing to it keeps its owner.
fn inherit(file: &File, name: &str, old: Option<&Metadata>) -> io::Result<Option<File>> {
    let Some(old) = old else { return Ok(None) };
    // The owner comes first, because changing it clears bits of the mode.
    let has_owner = copy_owner(file, old);
    file.set_permissions(old.permissions())?;
    if has_owner {
        return Ok(None);
    }
    // Somebody may have put a link in its place meanwhile.
    let is_unchanged = |opened: &File| opened.metadata().is_ok_and(|now| identity(&now) == identity(old));
    Ok(File::options().write(true).open(name).ok().filter(is_unchanged))
}

/// Returns whether the system allowed it.
#[cfg(unix)]
fn copy_owner(file: &File, old: &Metadata) -> bool {
    // A member of the group may set it, even where the owner cannot be set.
    fchown(file, None, Some(old.gid())).is_ok() && fchown(file, Some(old.uid()), None).is_ok()
}

#[cfg(not(unix))]
fn copy_owner(_: &File, _: &Metadata) -> bool {
    true
}

fn copy_content(from: &mut File, to: &mut File) -> io::Result<()> {
    from.rewind()?;
    let length = io::copy(from, to)?;
    to.set_len(length)
}

/// Whether it is a regular file that is not empty.
pub(super) fn has_content(name: &str) -> bool {
    fs::symlink_metadata(name).is_ok_and(|metadata| metadata.is_file() && 0 < metadata.len())
}

/// Whether two paths lead to the same file or folder, through any kind of link.
pub(super) fn is_same_file(one: &Path, other: &Path) -> bool {
    let identity_of = |path: &Path| identity(&fs::metadata(path).ok()?);
    match (identity_of(one), identity_of(other)) {
        (Some(one), Some(other)) => one == other,
        _ => one.canonicalize().is_ok_and(|one| other.canonicalize().is_ok_and(|other| one == other)),
    }
}

/// Whether standard input is redirected from this file.
pub(super) fn is_standard_input(path: &Path) -> bool {
    is_redirected_to(stream_metadata(io::stdin()), path)
}

/// Whether standard output is redirected to this file.
pub(super) fn is_standard_output(path: &Path) -> bool {
    is_redirected_to(stream_metadata(io::stdout()), path)
}

/// Leaves out the file that `> FILE` has just emptied in an input directory. It would look like an input that lost its content.
pub(super) fn leave_out_standard_output(files: &mut Vec<RawFile>) {
    files.retain(|file| file.named || !file.bytes.is_empty() || !is_standard_output(Path::new(&file.name)));
}

/// Whether standard output is redirected to an empty file, as `> FILE` does.
pub(super) fn is_standard_output_empty_file() -> bool {
    stream_metadata(io::stdout()).is_some_and(|file| file.is_file() && file.len() == 0 && has_name(&file))
}

/// A program that runs patrolint may collect its output in a temporary file without a name, which serves as a pipe.
#[cfg(unix)]
fn has_name(file: &Metadata) -> bool {
    0 < file.nlink()
}

#[cfg(not(unix))]
fn has_name(_: &Metadata) -> bool {
    true
}

fn is_redirected_to(stream: Option<Metadata>, path: &Path) -> bool {
    stream.is_some_and(|stream| fs::metadata(path).is_ok_and(|file| identity(&file) == identity(&stream)))
}

#[cfg(unix)]
fn stream_metadata(stream: impl AsFd) -> Option<Metadata> {
    File::from(stream.as_fd().try_clone_to_owned().ok()?).metadata().ok()
}

#[cfg(not(unix))]
fn stream_metadata<T>(_: T) -> Option<Metadata> {
    None
}

/// The device and the inode, on systems that have them.
#[cfg(unix)]
fn identity(metadata: &Metadata) -> Option<(u64, u64)> {
    Some((metadata.dev(), metadata.ino()))
}

#[cfg(not(unix))]
fn identity(_: &Metadata) -> Option<(u64, u64)> {
    None
}

/// Changes the content of a file in place. Its owner, group, mode, ACL, security label and hard links stay, which a new file would lose.
///
/// A copy of the old content lies beside the file until the new content is on the disk.
///
/// # Errors
///
/// The environment's; or the file is read-only or a symbolic link.
pub(super) fn rewrite(name: &str, content: &[u8]) -> io::Result<()> {
    let metadata = fs::symlink_metadata(name)?;
    if metadata.is_symlink() {
        return Err(io::Error::other(IS_LINK));
    }
    // The system lets root write to any file.
    if metadata.permissions().readonly() {
        return Err(io::Error::other("it is read-only"));
    }
    let mut file = File::options().read(true).write(true).open(name)?;
    let mut old = Vec::new();
    file.read_to_end(&mut old)?;
    let backup = name_beside(name, "bak");
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut copy = options.write(true).create_new(true).open(&backup)?;
    let written = overwrite(&mut copy, &old).map(|()| overwrite(&mut file, content));
    if let Ok(Err(error)) = &written
        && overwrite(&mut file, &old).is_err()
    {
        return Err(io::Error::other(format!("{error}; its former content is in {backup}")));
    }
    fs::remove_file(&backup)?;
    written?
}

/// Whether a file was found below one of the paths that the user named, but a linked folder puts it outside all of them.
pub(super) fn leaves_named_folders(name: &str, paths: &[String]) -> bool {
    let Ok(file) = std::path::absolute(name) else { return true };
    let folders: Vec<_> = paths.iter().filter_map(|path| std::path::absolute(path).ok()).collect();
    if folders.contains(&file) || !folders.iter().any(|folder| file.starts_with(folder)) {
        return false;
    }
    let Some(parent) = file.parent().and_then(|parent| parent.canonicalize().ok()) else { return true };
    !folders.iter().filter_map(|folder| folder.canonicalize().ok()).any(|folder| parent.starts_with(folder))
}

fn overwrite(file: &mut File, content: &[u8]) -> io::Result<()> {
    file.rewind()?;
    file.write_all(content)?;
    file.set_len(content.len() as u64)?;
    file.sync_all()
}

/// Nobody can guess this name, and a file or link that has it is not touched.
fn name_beside(name: &str, extension: &str) -> String {
    format!("{name}.{:016x}.{extension}", RandomState::new().hash_one(name))
}

/// The same path with a dot before the file's name. A fleet is read while its output is written, and passes over hidden entries.
fn hidden(name: &str) -> String {
    let (folder, file) = name.split_at(name.rfind(std::path::is_separator).map_or(0, |separator| separator + 1));
    format!("{folder}.{file}")
}
