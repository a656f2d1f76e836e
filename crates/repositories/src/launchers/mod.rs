//! What Dockerfiles, Compose services and scripts do with the YAML files of a repository before Patroni starts.
//!
//! Nothing is run. A file counts as overwritten only if that is certain wherever it is copied or mounted.

mod container;
mod machine;
pub mod substitutions;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::deployment::spilo;
use patrolint_formats::path::{directory, file_name};
use patrolint_formats::purpose;
use patrolint_formats::shell_commands::{ShellCommand, commands};

use crate::launchers::machine::Machine;
use crate::launchers::substitutions::Substitution;

/// With more Dockerfiles, Compose files and scripts than this, no file counts as overwritten.
const MAX_LAUNCHERS: usize = 500;

/// The files that copy, mount or write YAML files, by their paths.
#[derive(Default)]
pub struct Launchers {
    dockerfiles: BTreeMap<String, String>,
    compose_files: BTreeMap<String, String>,
    scripts: BTreeMap<String, String>,
    is_incomplete: bool,
    /// The commands that fill in a YAML file.
    pub substitutions: Vec<Substitution>,
    uses: OnceCell<FileUses>,
}

/// What becomes of the files of a repository. Each is known by the end of its path, as a launcher spells it.
#[derive(Default)]
pub struct FileUses {
    /// Each with the launcher that overwrites it.
    overwritten: BTreeSet<(Reference, String)>,
    /// Those that some launcher reads, or leaves in place.
    kept: BTreeSet<Reference>,
    /// Those that a script passes to `diff` or `cmp`.
    compared: BTreeSet<Reference>,
    /// For a name on a machine, the names of the files that are copied or mounted there.
    pub copies: BTreeMap<String, BTreeSet<String>>,
    /// The arguments with a YAML file that other programs than Patroni get, each with the launcher that passes it.
    pub handled: BTreeSet<(String, String)>,
}

/// A file as a launcher names it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reference {
    /// The folder of the launcher.
    folder: String,
    /// The end of the path, behind any variable or `..`.
    pub tail: String,
}

impl Launchers {
    /// Keeps the file if it is one.
    pub fn add(&mut self, path: &str, text: &str) {
        substitutions::find(path, text, &mut self.substitutions);
        let name = file_name(path);
        let count = self.dockerfiles.len() + self.compose_files.len() + self.scripts.len();
        let kind = if ["Dockerfile", "dockerfile", "Containerfile"].iter().any(|word| name.contains(word)) {
            &mut self.dockerfiles
        } else if is_yaml(name) && purpose::is_compose(name) {
            &mut self.compose_files
        } else if name.ends_with(".sh")
            || text.starts_with("#!") && text.lines().next().is_some_and(|it| it.contains("sh"))
        {
            &mut self.scripts
        } else {
            return;
        };
        if [".yml", ".yaml", "atroni", "spilo"].iter().any(|word| text.contains(word)) {
            match count < MAX_LAUNCHERS {
                true => _ = kind.insert(path.to_owned(), text.to_owned()),
                false => self.is_incomplete = true,
            }
        }
    }

    /// Whether a line names this file together with Patroni.
    pub fn pass_to_patroni(&self, path: &str) -> bool {
        let name = file_name(path);
        let texts = self.dockerfiles.values().chain(self.compose_files.values()).chain(self.scripts.values());
        let mut lines = texts.filter(|text| text.contains(name)).flat_map(|text| text.lines());
        lines.any(|line| line.contains(name) && line.contains("atroni"))
    }

    /// Whether one of them may copy or mount a folder that has this file.
    pub fn may_take_folder_of(&self, path: &str) -> bool {
        let texts = self.dockerfiles.values().chain(self.compose_files.values()).chain(self.scripts.values());
        let is_taken = |line: &str| {
            let copies =
                line.contains(":/") || ["ADD ", "COPY ", "cp ", "rsync ", "source:"].iter().any(|it| line.contains(it));
            let mut last_parts =
                line.split([' ', ':', '"', '\'']).map(|word| file_name(word.trim_end_matches(['/', '*'])));
            copies
                && last_parts
                    .any(|part| part == "." || !part.is_empty() && path.rsplit('/').skip(1).any(|it| it == part))
        };
        self.is_incomplete || texts.flat_map(|text| text.lines()).any(is_taken)
    }

    /// Whether a Compose file runs Spilo, which writes Patroni's configuration itself.
    pub fn run_spilo(&self) -> bool {
        self.compose_files.values().flat_map(|text| text.split_whitespace()).any(spilo::is_image)
    }

    /// Whether all that this file does with other files is among the [`FileUses`].
    pub fn is_container_file(&self, path: &str) -> bool {
        self.dockerfiles.contains_key(path) || self.compose_files.contains_key(path)
    }

    /// Follows each of them. Call this once all files are added.
    pub fn file_uses(&self) -> &FileUses {
        self.uses.get_or_init(|| self.follow())
    }

    fn follow(&self) -> FileUses {
        let scripts: BTreeMap<&str, Vec<ShellCommand>> =
            self.scripts.iter().map(|(path, text)| (path.as_str(), commands(text))).collect();
        let mut machine = Machine::new(&scripts);
        for (path, text) in &self.dockerfiles {
            let start = container::build_image(&mut machine, path, text);
            machine.run_line(path, &start.command_line());
            machine.shut_down();
        }
        for (path, text) in &self.compose_files {
            container::run_services(&mut machine, path, text, &self.dockerfiles);
        }
        for path in scripts.keys() {
            machine.run_uncalled_script(path);
            machine.shut_down();
        }
        machine.into_uses().filter(|_| !self.is_incomplete).unwrap_or_default()
    }
}

impl FileUses {
    /// The file that replaces this one before anything reads it.
    pub fn overwriter(&self, path: &str) -> Option<&str> {
        let (_, by) = self.overwritten.iter().find(|(reference, _)| reference.is(path))?;
        (!self.is_kept(path)).then_some(by)
    }

    /// Whether scripts only compare other files with this one.
    pub fn is_only_compared(&self, path: &str) -> bool {
        self.compared.iter().any(|reference| reference.is(path)) && !self.is_kept(path)
    }

    fn is_kept(&self, path: &str) -> bool {
        self.kept.iter().any(|reference| reference.is(path))
    }
}

impl Reference {
    fn new(launcher: &str, written: &str) -> Self {
        let is_plain = |part: &&str| *part != ".." && !part.contains(['$', ')', '`']);
        let mut parts: Vec<&str> = written.rsplit('/').filter(|part| *part != ".").take_while(is_plain).collect();
        parts.reverse();
        Self { folder: directory(launcher).to_owned(), tail: parts.join("/") }
    }

    /// The working directory or the build context is taken to be the launcher's folder, or one above it.
    pub fn is(&self, path: &str) -> bool {
        let Some(base) = path.strip_suffix(&self.tail) else { return false };
        let is_above =
            |base: &str| self.folder.strip_prefix(base).is_some_and(|it| it.is_empty() || it.starts_with('/'));
        base.is_empty() || base.strip_suffix('/').is_some_and(is_above)
    }
}

fn is_yaml(path: &str) -> bool {
    path.ends_with(".yml") || path.ends_with(".yaml")
}
