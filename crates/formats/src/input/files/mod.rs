//! Files, directories, archives and standard input; bounded in depth, number and size.
//!
//! `archive` unpacks, `room` decides what stays in memory, and `stream` reads the rest when a reader asks for it.

pub mod archive;
pub mod checkout;
pub mod container;
pub mod earlier;
pub mod exclusion;
pub mod fleet;
pub mod revision;
pub mod room;
pub mod stream;

use std::collections::{HashSet, VecDeque};
use std::fs::{self, File};
use std::io::{self, Cursor, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use patrolint_model::bounds::{MAX_DEPTH, MAX_FILE_BYTES, MAX_FILES};

use crate::input::files::container::{Container, DeferredFile, Location};
use crate::input::files::exclusion::Exclusions;
use crate::input::files::room::Room;
use crate::input::{RawFile, Unread, may_matter};

/// Why an input cannot be read; the user or the environment is to blame.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, miette::Diagnostic)]
#[non_exhaustive]
pub enum InputError {
    /// The operating system refuses.
    #[error("cannot read {name}: {reason}")]
    Unreadable {
        /// As the user named it.
        name: String,
        /// The message of the operating system.
        reason: String,
    },
    /// `-` is given more than once.
    #[error("cannot read -: standard input can be read only once")]
    StandardInputTwice,
}

/// What is read of a directory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Entries {
    /// Everything that is not hidden.
    #[default]
    All,
    /// What belongs to a repository: not what `.gitignore` excludes, and no dependencies. What is left out is named.
    OfRepository,
}

/// Reads what the user named: each path a file, a directory with everything below it, or `-` for standard input.
///
/// The files of a directory come sorted by name. Hidden ones (a leading dot) other than `.env` are only named. Links inside the input are followed, and
/// each directory is entered once, unless it holds Ansible's variables. What cannot be read, or exceeds a limit of this module, is returned
/// with the reason in [`RawFile::unread`], so that it is never passed over in silence and hides nothing of the rest.
///
/// # Errors
///
/// `-` is given twice.
pub fn read(paths: &[String]) -> Result<Vec<RawFile>, InputError> {
    Reader::default().read(paths)
}

/// Like [`read`], where directories are read as selected.
///
/// # Errors
///
/// Those of [`read`].
pub fn read_entries(paths: &[String], entries: Entries) -> Result<Vec<RawFile>, InputError> {
    Reader { entries, ..Reader::default() }.read(paths)
}

/// Reads the hidden files among those of a directory, so that they can be compared. Hidden folders stay unread.
pub fn with_hidden_files(mut files: Vec<RawFile>) -> Vec<RawFile> {
    for file in files.iter_mut().filter(|file| file.unread == Some(Unread::Excluded(exclusion::HIDDEN))) {
        // A link may lead out of the input.
        let is_plain = fs::symlink_metadata(&file.name).is_ok_and(|it| it.is_file() && it.len() <= MAX_FILE_BYTES);
        let is_of_git = file.name.rsplit('/').next() == Some(".git");
        if let Some(Ok(bytes)) = (is_plain && !is_of_git).then(|| fs::read(&file.name)) {
            (file.bytes, file.unread) = (bytes, None);
        }
    }
    files
}

/// Undoes [`with_hidden_files`].
pub fn without_hidden_files(mut files: Vec<RawFile>) -> Vec<RawFile> {
    for file in files.iter_mut().filter(|file| file.unread.is_none() && !file.named) {
        let name = file.name.rsplit('/').next().unwrap_or_default();
        if name.starts_with('.') && name != exclusion::ENVIRONMENT {
            (file.bytes, file.unread) = (Vec::new(), Some(Unread::Excluded(exclusion::HIDDEN)));
        }
    }
    files
}

/// The files in a file: those of an archive, or the file itself.
pub fn unpacked(file: RawFile, room: &mut Room) -> Vec<RawFile> {
    match container_of(&file) {
        Some(container) => archive::collect(&container, file.named, None, room),
        None => vec![file],
    }
}

/// The start of the text in a file, if that is a single compressed one.
pub fn compressed_text(file: &RawFile) -> Option<String> {
    archive::compressed_text(&*container_of(file)?)
}

/// `None` if the file is no archive.
fn container_of(file: &RawFile) -> Option<Arc<Container>> {
    match &file.unread {
        Some(Unread::Packed(container)) => Some(Arc::clone(container)),
        None if archive::is_archive(&file.bytes) => Some(Container::in_memory(&file.name, file.bytes.clone())),
        _ => None,
    }
}

/// Like [`read`], where every path has to be readable and to fit into memory.
///
/// # Errors
///
/// Those of [`read_available`], and a file that is too large.
pub fn read_all(paths: &[String]) -> Result<Vec<RawFile>, InputError> {
    let files = read_available(paths)?;
    refuse(files, |unread| matches!(unread, Unread::Deferred(DeferredFile { may_matter: true, .. })))
}

/// Like [`read`], where every path has to be readable.
///
/// # Errors
///
/// Those of [`read`], and a path or a file below it that cannot be read.
pub fn read_available(paths: &[String]) -> Result<Vec<RawFile>, InputError> {
    refuse(read(paths)?, |unread| matches!(unread, Unread::Failed(_) | Unread::Exceeds(_)))
}

fn refuse(files: Vec<RawFile>, is_error: fn(&Unread) -> bool) -> Result<Vec<RawFile>, InputError> {
    let refused = |file: &RawFile| {
        let unread = file.unread.as_ref().filter(|unread| is_error(unread))?;
        Some(InputError::Unreadable { name: file.name.clone(), reason: unread.reason() })
    };
    files.iter().find_map(refused).map_or(Ok(files), Err)
}

/// Reads a configuration as `patroni PATH` does: a file, or of a directory the files named `*.yml` and `*.yaml` that lie
/// directly in it, hidden ones too, sorted by name.
///
/// # Errors
///
/// The path or one of the files cannot be read, or a limit of this module is exceeded.
pub fn read_configuration(path: &str) -> Result<Vec<RawFile>, InputError> {
    let unreadable =
        |name: &str, error: io::Error| InputError::Unreadable { name: name.to_owned(), reason: reason(&error) };
    if path == "-" || !fs::metadata(path).map_err(|error| unreadable(path, error))?.is_dir() {
        return read_all(std::slice::from_ref(&path.to_owned()));
    }
    let mut names = Vec::new();
    for entry in fs::read_dir(path).map_err(|error| unreadable(path, error))?.take(MAX_FILES + 1) {
        let entry = entry.map_err(|error| unreadable(path, error))?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if (name.ends_with(".yml") || name.ends_with(".yaml")) && entry.path().is_file() {
            names.push(name);
        }
    }
    if MAX_FILES < names.len() {
        return Err(InputError::Unreadable { name: path.to_owned(), reason: too_many_files() });
    }
    names.sort();
    let prefix = prefix(path);
    let paths: Vec<String> = names.into_iter().map(|name| format!("{prefix}{name}")).collect();
    read_all(&paths)
}

/// What the names of a directory's files begin with.
pub fn prefix(directory: &str) -> String {
    match directory.trim_end_matches('/') {
        "." => String::new(),
        folder => format!("{}/", folder.strip_prefix("./").unwrap_or(folder)),
    }
}

#[derive(Default)]
struct Reader {
    entries: Entries,
    listed: Vec<ListedFile>,
    room: Room,
    paths: Vec<String>,
    /// The real paths below which links are followed: those that the user named, or their repositories.
    roots: Vec<PathBuf>,
}

/// A file whose content has not been looked at yet.
struct ListedFile {
    file: RawFile,
    /// Where it is on disk, with its size in bytes; `None` for standard input, and for a file that is not read.
    on_disk: Option<(PathBuf, u64)>,
}

/// A directory that is to be entered.
struct Directory {
    /// How the names of its files begin.
    prefix: String,
    path: PathBuf,
    /// How many directories lie above it, up to the named one.
    depth: usize,
    /// What is left out in it.
    exclusions: Exclusions,
}

impl Reader {
    fn read(mut self, paths: &[String]) -> Result<Vec<RawFile>, InputError> {
        if 1 < paths.iter().filter(|path| *path == "-").count() {
            return Err(InputError::StandardInputTwice);
        }
        self.paths = paths.to_vec();
        paths.iter().for_each(|path| self.list(path));
        // The smallest files come first, so that data files cannot take the room of a configuration.
        let mut listed = Vec::from_iter(std::mem::take(&mut self.listed).into_iter().enumerate());
        listed.sort_by_key(|(_, listed)| listed.on_disk.as_ref().map(|(_, size)| *size));
        let mut read = Vec::from_iter(listed.into_iter().map(|(index, listed)| (index, self.content(listed))));
        read.sort_by_key(|(index, _)| *index);
        // An entry that the user has named is read, although the walk of its directory has left it out.
        let named: HashSet<String> = paths.iter().map(|path| prefix(path)).collect();
        let files = read.into_iter().flat_map(|(_, files)| files);
        Ok(files.filter(|file| !file.is_excluded() || !named.contains(&prefix(&file.name))).collect())
    }

    fn list(&mut self, name: &str) {
        let file = RawFile { name: name.to_owned(), named: true, ..RawFile::default() };
        if name == "-" {
            return self.listed.push(ListedFile { file, on_disk: None });
        }
        match fs::metadata(name) {
            Ok(metadata) if metadata.is_dir() => self.directory(name),
            Ok(metadata) => self.listed.push(ListedFile { file, on_disk: Some((name.into(), metadata.len())) }),
            Err(error) => self.leave_out(name.to_owned(), true, Unread::Failed(reason(&error))),
        }
    }

    fn leave_out(&mut self, name: String, named: bool, unread: Unread) {
        let file = RawFile { name, named, unread: Some(unread), ..RawFile::default() };
        self.listed.push(ListedFile { file, on_disk: None });
    }

    /// A file with its content, or the files in it if it is an archive.
    fn content(&mut self, ListedFile { file, on_disk }: ListedFile) -> Vec<RawFile> {
        let read = match on_disk {
            _ if file.unread.is_some() => return vec![file],
            Some((path, size)) => self.file_on_disk(file.clone(), path, size),
            None => self.standard_input(file.clone()),
        };
        read.unwrap_or_else(|error| vec![RawFile { unread: Some(Unread::Failed(reason(&error))), ..file }])
    }

    fn file_on_disk(&mut self, file: RawFile, path: PathBuf, size: u64) -> io::Result<Vec<RawFile>> {
        let (head, mut source) = archive::peek(open_regular(&path, PIPES)?)?;
        let container = Container::on_disk(&file.name, path);
        if !archive::is_archive(&head) {
            return Ok(vec![self.room.admit(file, &mut source, Some(size), Location { container, index: 0 })?]);
        }
        if file.named || archive::is_capture(&container) {
            return Ok(archive::collect(&container, file.named, None, &mut self.room));
        }
        // An archive in a directory can be a release or a backup, which only the files beside it show.
        Ok(vec![room::digest(file, source, Unread::Packed(container))?])
    }

    fn standard_input(&mut self, file: RawFile) -> io::Result<Vec<RawFile>> {
        let mut bytes = Vec::new();
        room::read_beyond(io::stdin().lock(), MAX_FILE_BYTES, &mut bytes)?;
        if bytes.len() as u64 <= MAX_FILE_BYTES {
            return Ok(archive::collect(&Container::in_memory(&file.name, bytes), true, None, &mut self.room));
        }
        // A pipe cannot be read again for the large files in an archive.
        let unread = if archive::has_entries(&bytes) {
            Unread::Exceeds(format!("{}; save the archive to a file, and name that", too_large()))
        } else {
            let container = Container::of_pipe(&file.name, Cursor::new(bytes).chain(io::stdin()));
            let location = Location { container, index: 0 };
            Unread::Deferred(DeferredFile { location, may_matter: true, is_too_large: true })
        };
        Ok(vec![RawFile { unread: Some(unread), ..file }])
    }

    /// Lists everything below a directory. Links to directories come last, so that a file has its own path if it can.
    fn directory(&mut self, top: &str) {
        let first = self.listed.len();
        let mut entered = HashSet::new();
        let exclusions = match self.entries {
            Entries::All => Exclusions::default(),
            Entries::OfRepository => Exclusions::of_repository(Path::new(top)),
        };
        let mut directories = vec![Directory { prefix: prefix(top), path: PathBuf::from(top), depth: 0, exclusions }];
        let mut links = VecDeque::new();
        while let Some(directory) = directories.pop().or_else(|| links.pop_front()) {
            if MAX_FILES < entered.len().max(self.listed.len() - first) {
                self.leave_out(top.to_owned(), true, Unread::Exceeds(too_many_files()));
                break;
            }
            let (entries, exclusions) = match directory.enter(&mut entered) {
                Ok(entries) => (entries, directory.exclusions.below(&directory.path)),
                Err(unread) => {
                    let name = if directory.depth == 0 { top } else { directory.prefix.trim_end_matches('/') };
                    self.leave_out(name.to_owned(), directory.depth == 0, unread);
                    continue;
                }
            };
            for (entry_name, path) in entries {
                let name = format!("{}{entry_name}", directory.prefix);
                if let Some(what) = exclusions.exclude(&entry_name, &path) {
                    self.leave_out(name, false, Unread::Excluded(what));
                    continue;
                }
                let size = match fs::metadata(&path) {
                    Ok(metadata) if path.is_symlink() && !self.contains(&path) => {
                        let matters = metadata.is_dir()
                            || FILES_THAT_MATTER.iter().any(|end| name.ends_with(end))
                            || start_of(&path).is_ok_and(|start| may_matter(&start));
                        Err(if matters {
                            Unread::Exceeds(OUTSIDE.to_owned())
                        } else {
                            Unread::Skipped(OUTSIDE.to_owned())
                        })
                    }
                    Ok(metadata) if metadata.is_dir() => {
                        let is_link = path.is_symlink();
                        let exclusions = exclusions.clone();
                        let below =
                            Directory { prefix: format!("{name}/"), path, depth: directory.depth + 1, exclusions };
                        if is_link {
                            links.push_back(below)
                        } else {
                            directories.push(below)
                        }
                        continue;
                    }
                    Ok(metadata) if !metadata.is_file() => Err(Unread::Skipped(NOT_REGULAR.to_owned())),
                    Ok(metadata) => Ok(metadata.len()),
                    Err(error) if error.kind() == io::ErrorKind::NotFound && self.entries == Entries::OfRepository => {
                        Err(Unread::Withheld("it is a link to a file that does not exist"))
                    }
                    Err(error) => Err(Unread::Failed(reason(&error))),
                };
                match size {
                    Ok(size) => {
                        let file = RawFile { name, ..RawFile::default() };
                        self.listed.push(ListedFile { file, on_disk: Some((path, size)) });
                    }
                    Err(unread) => self.leave_out(name, false, unread),
                }
            }
        }
        self.listed[first..].sort_by(|one, other| one.file.name.split('/').cmp(other.file.name.split('/')));
    }

    /// Whether a link leads to a path that the user named, or into the git repository of one.
    fn contains(&mut self, link: &Path) -> bool {
        if self.roots.is_empty() {
            let repository =
                |path: PathBuf| path.ancestors().find(|it| it.join(".git").exists()).unwrap_or(&path).to_owned();
            self.roots = self.paths.iter().flat_map(fs::canonicalize).map(repository).collect();
        }
        fs::canonicalize(link).is_ok_and(|target| self.roots.iter().any(|root| target.starts_with(root)))
    }
}

impl Directory {
    /// Its entries; none if it was entered before.
    fn enter(&self, entered: &mut HashSet<(PathBuf, String)>) -> Result<Vec<(String, PathBuf)>, Unread> {
        let failed = |error: io::Error| Unread::Failed(reason(&error));
        let visit = (fs::canonicalize(&self.path).map_err(failed)?, self.variables_owner().to_owned());
        if entered.contains(&visit) {
            return Ok(Vec::new());
        }
        if MAX_DEPTH < self.depth {
            return Err(Unread::Exceeds(format!("it is more than {MAX_DEPTH} directories deep")));
        }
        let entries = sorted_entries(&self.path, &self.exclusions).map_err(failed)?;
        entered.insert(visit);
        Ok(entries)
    }

    /// The path up to the group or host whose Ansible variables it holds, or else nothing. The path decides who gets the variables,
    /// so such a directory is read under each name that links give it.
    fn variables_owner(&self) -> &str {
        let mut folders = self.prefix.split_inclusive('/');
        let count = folders.position(|name| matches!(name, "group_vars/" | "host_vars/")).map_or(0, |index| index + 2);
        &self.prefix[..self.prefix.split_inclusive('/').take(count).map(str::len).sum()]
    }
}

/// Why pipes and devices are not read unless they are standard input: they may wait, or have no end.
const NOT_REGULAR: &str = "it is not a regular file";

const OUTSIDE: &str = "it is a link that leaves the directory; name its target to have it read";
const FILES_THAT_MATTER: [&str; 5] = [".cfg", ".conf", ".json", ".yaml", ".yml"];

fn start_of(path: &Path) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    open_regular(path, "")?.take(64 << 10).read_to_end(&mut start)?;
    Ok(start)
}

fn too_large() -> String {
    format!("it is larger than {} MiB", MAX_FILE_BYTES >> 20)
}

fn too_many_files() -> String {
    format!("it contains more than {MAX_FILES} files or directories")
}

/// How to pass one as an input all the same.
const PIPES: &str = "; pass the content of a pipe as standard input, with -";

/// Opens a file that is neither a directory, a pipe nor a device; `advice` ends the error if it is one.
fn open_regular(path: &Path, advice: &str) -> io::Result<File> {
    match fs::metadata(path)?.is_file() {
        true => File::open(path),
        false => Err(io::Error::other(format!("{NOT_REGULAR}{advice}"))),
    }
}

/// Reads a small file that a configuration names: a certificate, a key, a token.
///
/// # Errors
///
/// It cannot be read, is no regular file, or is larger than this.
pub fn read_regular(name: &str, max_bytes: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    open_regular(Path::new(name), "")?.take(max_bytes + 1).read_to_end(&mut bytes)?;
    match bytes.len() as u64 <= max_bytes {
        true => Ok(bytes),
        false => Err(io::Error::other(format!("it is larger than {} MiB", max_bytes >> 20))),
    }
}

/// The file of one of these names in a folder or the nearest above it, up to the top of a repository. Of several in one folder
/// it is the first of the names.
pub fn find_above(folder: &Path, names: &[&str]) -> Option<PathBuf> {
    for folder in folder.ancestors() {
        if let Some(file) = names.iter().map(|name| folder.join(name)).find(|file| file.is_file()) {
            return Some(file);
        }
        if folder.join(".git").exists() {
            break;
        }
    }
    None
}

/// Name and path of every entry of a directory that is not passed over, sorted by name.
fn sorted_entries(directory: &Path, exclusions: &Exclusions) -> io::Result<Vec<(String, PathBuf)>> {
    let mut entries = Vec::new();
    for entry in fs::read_dir(directory)?.take(MAX_FILES + 1) {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if !exclusions.pass_over(&name) {
            entries.push((name, entry.path()));
        }
    }
    entries.sort();
    Ok(entries)
}

/// Everything, or `None` if it is larger than [`MAX_FILE_BYTES`].
fn read_bounded(source: impl Read) -> io::Result<Option<Vec<u8>>> {
    let mut bytes = Vec::new();
    room::read_beyond(source, MAX_FILE_BYTES, &mut bytes)?;
    Ok(Some(bytes).filter(|bytes| bytes.len() as u64 <= MAX_FILE_BYTES))
}

/// The message of the operating system, without the error number.
pub fn reason(error: &io::Error) -> String {
    let text = error.to_string();
    match text.rfind(" (os error ") {
        Some(end) => text[..end].to_owned(),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// A directory of this test alone, removed at the end.
    struct Scratch(PathBuf);

    impl Scratch {
        fn new(name: &str) -> Self {
            let path = std::env::temp_dir().join(format!("patrolint-offline-{}-{name}", std::process::id()));
            fs::create_dir_all(&path).expect("the temporary directory is writable");
            Self(path)
        }

        fn write(&self, name: &str, content: &[u8]) {
            let path = self.0.join(name);
            fs::create_dir_all(path.parent().expect("a file has a directory")).expect("writable");
            fs::write(path, content).expect("writable");
        }

        fn name(&self) -> String {
            self.0.to_str().expect("UTF-8").to_owned()
        }
    }

    impl Drop for Scratch {
        fn drop(&mut self) {
            let _ = fs::remove_dir_all(&self.0);
        }
    }

    fn names(scratch: &Scratch, files: &[RawFile]) -> Vec<String> {
        let prefix = format!("{}/", scratch.name());
        files.iter().map(|file| file.name.trim_start_matches(&prefix).to_owned()).collect()
    }

    #[test]
    fn a_directory_is_read_sorted_and_without_hidden_files() {
        let scratch = Scratch::new("sorted");
        for name in ["b/2.yml", "b/1.yml", "a.json", ".git/config", "c"] {
            scratch.write(name, name.as_bytes());
        }
        let files = read(&[format!("{}/", scratch.name())]).expect("readable");
        assert_eq!(names(&scratch, &files), ["a.json", "b/1.yml", "b/2.yml", "c"]);
        assert!(files.iter().all(|file| !file.named && file.unread.is_none()));
        assert_eq!(files[1].bytes, b"b/1.yml");
    }

    #[test]
    fn a_configuration_is_read_as_patroni_reads_it() {
        let scratch = Scratch::new("configuration");
        for name in ["b.yml", "a.yaml", ".c.yml", "d.conf", "below/e.yml"] {
            scratch.write(name, name.as_bytes());
        }
        let files = read_configuration(&scratch.name()).expect("readable");
        assert_eq!(names(&scratch, &files), [".c.yml", "a.yaml", "b.yml"]);
        let one = read_configuration(&format!("{}/d.conf", scratch.name())).expect("readable");
        assert_eq!(one[0].bytes, b"d.conf");
    }

    #[test]
    fn a_missing_file_is_named() {
        let path = ["no/such/patroni.yml".to_owned()];
        let files = read(&path).expect("the reason is in the file");
        assert!(files[0].named);
        assert_eq!(files[0].unread, Some(Unread::Failed("No such file or directory".to_owned())));
        let error = read_all(&path).expect_err("there is none");
        assert_eq!(error.to_string(), "cannot read no/such/patroni.yml: No such file or directory");
    }

    #[test]
    fn a_named_file_is_marked_as_such() {
        let scratch = Scratch::new("named");
        scratch.write("patroni.yml", b"scope: demo");
        let files = read(&[format!("{}/patroni.yml", scratch.name())]).expect("readable");
        assert!(files[0].named);
        assert_eq!(files[0].bytes, b"scope: demo");
    }

    #[cfg(unix)]
    #[test]
    fn links_are_followed_but_not_in_circles() {
        let scratch = Scratch::new("links");
        scratch.write("real/patroni.yml", b"scope: demo");
        std::os::unix::fs::symlink(scratch.0.join("real"), scratch.0.join("link")).expect("writable");
        std::os::unix::fs::symlink(&scratch.0, scratch.0.join("real/up")).expect("writable");
        std::os::unix::fs::symlink("nowhere", scratch.0.join("broken.yml")).expect("writable");
        let files = read(&[scratch.name()]).expect("readable");
        assert_eq!(names(&scratch, &files), ["broken.yml", "real/patroni.yml"]);
        assert_eq!(files[0].unread, Some(Unread::Failed("No such file or directory".to_owned())));
    }

    #[cfg(unix)]
    #[test]
    fn directories_that_link_to_each_other_are_read_once() {
        let scratch = Scratch::new("web");
        for (one, other) in (0..12).flat_map(|one| (0..12).map(move |other| (one, other))) {
            scratch.write(&format!("d{one}/patroni.yml"), b"");
            std::os::unix::fs::symlink(format!("../d{other}"), scratch.0.join(format!("d{one}/l{other}")))
                .expect("writable");
        }
        let files = read(&[scratch.name()]).expect("readable");
        let expect: BTreeSet<String> = (0..12).map(|index| format!("d{index}/patroni.yml")).collect();
        assert_eq!(names(&scratch, &files), Vec::from_iter(expect));
    }

    #[cfg(unix)]
    #[test]
    fn a_device_is_refused() {
        let files = read(&["/dev/zero".to_owned()]).expect("the reason is in the file");
        let Some(Unread::Failed(reason)) = &files[0].unread else { panic!("{files:?}") };
        assert!(reason.starts_with(NOT_REGULAR), "{reason}");
    }

    #[test]
    fn what_lies_too_deep_is_told() {
        let scratch = Scratch::new("deep");
        scratch.write(&format!("{}x", "d/".repeat(MAX_DEPTH)), b"");
        scratch.write(&format!("{}x", "d/".repeat(MAX_DEPTH + 3)), b"");
        let files = read(&[scratch.name()]).expect("readable");
        assert_eq!(files.len(), 2);
        assert_eq!(files[0].unread, Some(Unread::Exceeds("it is more than 16 directories deep".to_owned())));
    }

    #[test]
    fn a_file_that_is_too_large_is_skipped_in_a_directory_and_an_error_when_named() {
        let scratch = Scratch::new("large");
        scratch.write("large.json", b"");
        let file = File::options().write(true).open(scratch.0.join("large.json")).expect("writable");
        file.set_len(MAX_FILE_BYTES + 1).expect("sparse files are possible");
        let files = read(&[scratch.name()]).expect("readable");
        let Some(Unread::Deferred(deferred)) = &files[0].unread else { panic!("{files:?}") };
        assert_eq!(deferred.refusal(), Unread::Skipped("it is larger than 64 MiB".to_owned()));
        let name = format!("{}/large.json", scratch.name());
        let error = read_all(std::slice::from_ref(&name)).expect_err("too large");
        assert_eq!(error, InputError::Unreadable { name, reason: "it is larger than 64 MiB".to_owned() });
    }
}
