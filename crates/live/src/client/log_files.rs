//! Log files on this host, and the processes that write them.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use patrolint_formats::input::files::archive;
use patrolint_model::bounds::MAX_FILES;

use crate::host::process::Process;

/// A regular file that may be a log.
#[derive(Clone, Debug)]
pub(crate) struct LogFile {
    /// Its path, with links resolved.
    pub path: PathBuf,
    /// Its size when it was listed.
    pub bytes: u64,
    /// When it was last written, in seconds since 1970.
    pub modified: i64,
}

/// A running process, as `/proc` shows it.
#[derive(Clone, Debug)]
pub(crate) struct LogWriter {
    /// Its command line, which can contain secrets.
    pub arguments: Vec<String>,
    /// The process.
    pub process: Process,
}

/// Where the standard output or the standard error of a process goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Destination {
    /// A file.
    File(PathBuf),
    /// The journal, under this unit.
    Unit(String),
    /// A pipe or a terminal, which cannot be read afterwards.
    Elsewhere,
    /// This user may not look.
    Denied,
}

impl LogFile {
    /// The regular files in a directory whose names begin like this, the newest first.
    ///
    /// # Errors
    ///
    /// The directory is missing, or may not be read.
    pub fn list(directory: &Path, prefix: &str) -> io::Result<Vec<Self>> {
        let entries = fs::read_dir(directory)?.take(MAX_FILES).flatten();
        let named = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(prefix));
        let mut files: Vec<Self> = named.filter_map(|entry| Self::at(&entry.path())).collect();
        files.sort_by(|one, other| other.modified.cmp(&one.modified).then_with(|| one.path.cmp(&other.path)));
        Ok(files)
    }

    fn at(path: &Path) -> Option<Self> {
        let metadata = fs::metadata(path).ok().filter(fs::Metadata::is_file)?;
        let modified = metadata.modified().ok()?.duration_since(UNIX_EPOCH).ok()?.as_secs().try_into().ok()?;
        // A deleted file has no other path than its link in /proc.
        let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
        Some(Self { path, bytes: metadata.len(), modified })
    }

    /// Its content, and whether that had to be decompressed.
    ///
    /// # Errors
    ///
    /// It may not be read.
    pub fn open(&self) -> io::Result<(Box<dyn Read>, bool)> {
        let mut source = BufReader::new(File::open(&self.path)?);
        let head = source.fill_buf()?.to_vec();
        Ok(archive::decompressed(&head, source))
    }

    /// Its bytes from the first line that begins at or after an offset, up to its size when it was listed.
    ///
    /// # Errors
    ///
    /// It may not be read.
    pub fn open_at(&self, offset: u64) -> io::Result<impl Read + use<>> {
        const MAX_SKIPPED_BYTES: u64 = 1 << 20;
        let (mut file, start) = (File::open(&self.path)?, offset.saturating_sub(1));
        file.seek(SeekFrom::Start(start))?;
        let mut source = BufReader::new(file.take(self.bytes.saturating_sub(start)));
        if 0 < offset {
            source.by_ref().take(MAX_SKIPPED_BYTES).skip_until(b'\n')?;
        }
        Ok(source)
    }
}

impl LogWriter {
    /// The processes of a program, also where an interpreter runs it. There are none on a system without `/proc`.
    pub fn of_program(name: &str) -> Vec<Self> {
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten().take(MAX_FILES);
        let processes = entries.filter_map(|entry| Self::of_pid(entry.file_name().to_str()?.parse().ok()?));
        processes.filter(|process| process.arguments_of(name).is_some()).collect()
    }

    /// The process with this id, if it runs.
    pub fn of_pid(pid: u32) -> Option<Self> {
        let process = Process(pid);
        let arguments = process.read("cmdline")?.split_terminator('\0').map(str::to_owned).collect();
        Some(Self { arguments, process })
    }

    /// The arguments after the name of a program; `None`: it runs another one.
    pub fn arguments_of(&self, program: &str) -> Option<&[String]> {
        let name = |argument: &String| argument.rsplit('/').next().unwrap_or_default().to_owned();
        let is_python = name(self.arguments.first()?).contains("python");
        let at = self.arguments.iter().skip(usize::from(is_python)).position(|it| !it.starts_with('-'))?;
        let (own, rest) = self.arguments[at + usize::from(is_python)..].split_first()?;
        (name(own).trim_end_matches(".py") == program).then_some(rest)
    }

    /// Its working directory, if this user may see it.
    pub fn directory(&self) -> Option<PathBuf> {
        self.process.directory()
    }

    /// Where its standard output and its standard error go.
    pub fn destinations(&self) -> [Destination; 2] {
        ["fd/1", "fd/2"].map(|descriptor| {
            let link = self.process.path(descriptor);
            match fs::read_link(&link) {
                Ok(target) if link.is_file() => Destination::File(if target.is_file() { target } else { link }),
                Ok(target) if target.to_string_lossy().starts_with("socket:") => {
                    self.unit().map_or(Destination::Elsewhere, Destination::Unit)
                }
                Ok(_) => Destination::Elsewhere,
                // Everybody can see the unit, and a member of the group systemd-journal can read its messages.
                Err(_) => self.unit().map_or(Destination::Denied, Destination::Unit),
            }
        })
    }

    fn unit(&self) -> Option<String> {
        let groups = self.process.read("cgroup")?;
        groups.lines().filter_map(|line| line.rsplit('/').next()).find(|it| it.ends_with(".service")).map(str::to_owned)
    }
}

/// Whether two paths lead to the same file or directory.
pub(crate) fn is_same_path(one: &Path, other: &Path) -> bool {
    one == other || fs::canonicalize(one).is_ok_and(|one| fs::canonicalize(other).is_ok_and(|other| one == other))
}

/// Whether there is something at a path, even if this user may not look at it.
pub(crate) fn exists(path: &Path) -> bool {
    !matches!(path.try_exists(), Ok(false))
}
