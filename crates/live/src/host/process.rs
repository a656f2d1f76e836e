//! The processes of Patroni and PostgreSQL, as `/proc` shows them.

use std::fs;
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::host::shell::program_name;

/// A process of this machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Process(pub u32);

/// A running Patroni.
#[derive(Clone, Debug)]
pub(crate) struct PatroniProcess {
    /// The process.
    pub process: Process,
    /// How it was started.
    pub command: PatroniCommand,
}

/// A command line that starts the Patroni daemon.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PatroniCommand {
    /// The script or program; `None` with `python -m patroni`.
    pub program: Option<String>,
    /// The configuration file or directory, as it is written.
    pub configuration: Option<String>,
}

impl Process {
    /// The path of one of its entries in `/proc`.
    pub fn path(self, entry: &str) -> PathBuf {
        PathBuf::from(format!("/proc/{}/{entry}", self.0))
    }

    /// The text of one of its entries in `/proc`.
    pub fn read(self, entry: &str) -> Option<String> {
        fs::read(self.path(entry)).ok().map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
    }

    /// The name of its program.
    pub fn name(self) -> Option<String> {
        Some(self.read("comm")?.trim_end().to_owned())
    }

    /// Every process that `/proc` shows.
    pub fn all() -> impl Iterator<Item = Self> {
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).map(Self)
    }

    /// Its effective user.
    pub fn uid(self) -> Option<u32> {
        let status = self.read("status")?;
        status.lines().find_map(|line| line.strip_prefix("Uid:"))?.split_whitespace().nth(1)?.parse().ok()
    }

    /// Its groups.
    pub fn groups(self) -> Vec<u32> {
        let status = self.read("status").unwrap_or_default();
        let lists =
            status.lines().filter_map(|line| line.strip_prefix("Gid:").or_else(|| line.strip_prefix("Groups:")));
        lists.flat_map(str::split_whitespace).filter_map(|gid| gid.parse().ok()).collect()
    }

    /// Its working directory, which only its user and root can read.
    pub fn directory(self) -> Option<PathBuf> {
        fs::read_link(self.path("cwd")).ok()
    }

    /// The variables that it was started with, which only its user and root can read.
    pub fn variables(self) -> Option<Vec<(String, String)>> {
        let text = self.read("environ")?;
        let pairs = text.split('\0').filter_map(|entry| entry.split_once('='));
        Some(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
    }

    /// One of these variables.
    pub fn variable(self, name: &str) -> Option<String> {
        self.variables()?.into_iter().find(|(known, _)| known == name).map(|(_, value)| value)
    }

    /// Whether it has another root directory or network than patrolint, so that its paths and addresses mean other things here.
    pub fn is_in_container(self) -> bool {
        let identity = |path: &Path| fs::metadata(path).ok().map(|it| (it.dev(), it.ino()));
        ["root", "ns/net"].iter().any(|entry| {
            let both = identity(&self.path(entry)).zip(identity(&Path::new("/proc/self").join(entry)));
            both.is_some_and(|(its, own)| its != own)
        })
    }

    /// A database server has thousands of processes, so this takes one short read, which never waits for the process.
    fn may_be_patroni(self) -> bool {
        let mut name = [0; 16];
        let length = fs::File::open(self.path("comm")).and_then(|mut file| file.read(&mut name)).unwrap_or(0);
        ["patroni", "python", "platform-python", "pypy"].iter().any(|it| name[..length].starts_with(it.as_bytes()))
    }
}

impl PatroniProcess {
    /// Every Patroni that runs on this machine, by process number.
    pub fn all() -> Vec<Self> {
        let mut found: Vec<Self> = Process::all().filter(|it| it.may_be_patroni()).filter_map(Self::of).collect();
        found.sort_by_key(|patroni| patroni.process);
        found
    }

    fn of(process: Process) -> Option<Self> {
        let line = process.read("cmdline")?;
        Some(Self { process, command: PatroniCommand::parse(&line.split_terminator('\0').collect::<Vec<_>>())? })
    }

    /// The absolute path of a file that it names; `None` if that takes its working directory, which cannot be read.
    pub fn resolve(&self, path: &str) -> Option<PathBuf> {
        let path = Path::new(path);
        let path = if path.is_absolute() { path.to_owned() } else { self.process.directory()?.join(path) };
        Some(path.components().collect())
    }
}

impl PatroniCommand {
    /// Reads the words of a command; `None` if it is another program, or a Patroni that only validates or prints something.
    pub fn parse(words: &[&str]) -> Option<Self> {
        let mut words = words.iter().copied();
        let mut program = words.next()?;
        let mut is_module = false;
        if program_name(program).contains("python") || program_name(program).starts_with("pypy") {
            program = loop {
                match words.next()? {
                    "-c" => return None,
                    "-m" => is_module = true,
                    "-W" | "-X" => _ = words.next(),
                    word if word.starts_with('-') => {}
                    word => break word,
                }
            };
        }
        let is_patroni = matches!(program_name(program), "patroni" | "patroni.py" | "patroni.__main__")
            || program.ends_with("patroni/__main__.py");
        let arguments: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        // The daemon has no options.
        if !is_patroni || arguments.iter().any(|word| word.starts_with('-')) {
            return None;
        }
        let configuration = arguments.first().map(|word| (*word).to_owned());
        Some(Self { program: (!is_module).then(|| program.to_owned()), configuration })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configuration(line: &str) -> Option<Option<String>> {
        PatroniCommand::parse(&line.split(' ').collect::<Vec<_>>()).map(|command| command.configuration)
    }

    #[test]
    fn the_daemon_is_recognised_however_it_is_started() {
        for program in ["patroni", "/usr/bin/python3 -Es /usr/bin/patroni", "python3.12 -X dev -m patroni"] {
            assert_eq!(configuration(&format!("{program} a.yml")), Some(Some("a.yml".to_owned())));
            assert_eq!(configuration(program), Some(None));
        }
    }

    #[test]
    fn other_programs_are_not_the_daemon() {
        for line in
            ["python3 /usr/bin/patronictl list", "patroni --validate-config a", "python3 -c patroni", "vi patroni"]
        {
            assert_eq!(configuration(line), None, "{line}");
        }
    }
}
