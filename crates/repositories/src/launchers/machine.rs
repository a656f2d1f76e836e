//! Follows shell commands on one host or container, to see which copied files are replaced before they are read.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::path::{file_name, nearest};
use patrolint_formats::shell_commands::{ShellCommand, commands};

use crate::launchers::{FileUses, Reference, is_yaml};

/// So much work is done for all launchers together. A command or a short word is one step.
const MAX_STEPS: usize = 1_000_000;
pub(super) const BYTES_PER_STEP: usize = 50;
/// So deep may scripts and functions call each other.
const MAX_CALLS: usize = 6;
/// A longer value is no path.
const MAX_VALUE_BYTES: usize = 300;

/// Programs that run their arguments as a command.
const WRAPPERS: [&str; 11] =
    [".", "bash", "dumb-init", "env", "exec", "export", "readonly", "sh", "source", "sudo", "tini"];
/// Programs that do not read the content of the files that they name.
const NOT_READING: [&str; 8] = ["[", "[[", "chmod", "chown", "echo", "rm", "test", "touch"];

pub(super) struct Machine<'a> {
    scripts: &'a BTreeMap<&'a str, Vec<ShellCommand>>,
    /// The files of the repository by their paths on this machine.
    files: BTreeMap<String, Reference>,
    /// The names of scripts in the repository by their names on this machine.
    script_names: BTreeMap<String, String>,
    variables: BTreeMap<String, String>,
    /// The working directory in a container. `None` on a host, where a relative path is one in the repository.
    folder: Option<String>,
    called_scripts: BTreeSet<&'a str>,
    uses: FileUses,
    steps: usize,
}

/// Where a command stands.
#[derive(Clone, Copy)]
struct Caller<'c> {
    file: &'c str,
    /// All commands of that file, among which are its functions.
    script: &'c [ShellCommand],
    is_conditional: bool,
    depth: usize,
}

impl<'a> Machine<'a> {
    pub fn new(scripts: &'a BTreeMap<&'a str, Vec<ShellCommand>>) -> Self {
        let (files, script_names, variables, called_scripts, uses) = Default::default();
        Self { scripts, files, script_names, variables, folder: None, called_scripts, uses, steps: 0 }
    }

    /// `None` if not all commands were followed.
    pub fn into_uses(self) -> Option<FileUses> {
        (self.steps <= MAX_STEPS).then_some(self.uses)
    }

    /// Counts work, and returns whether it is within the bound.
    pub fn spend(&mut self, steps: usize) -> bool {
        self.steps = self.steps.saturating_add(steps);
        self.steps <= MAX_STEPS
    }

    /// Sets a variable.
    pub fn assign(&mut self, name: &str, value: &str) {
        let value = self.expanded(value);
        match value.len() <= MAX_VALUE_BYTES {
            true => self.variables.insert(name.to_owned(), value),
            false => self.variables.remove(name),
        };
    }

    /// Changes the working directory of a container.
    pub fn enter(&mut self, folder: &str) {
        let folder = self.absolute(&self.expanded(folder));
        self.folder = Some(folder.trim_end_matches('/').to_owned()).filter(|it| it.len() <= MAX_VALUE_BYTES);
    }

    /// Copies or mounts a file of the repository.
    pub fn place(&mut self, launcher: &str, from: &str, to: &str) {
        let mut to = self.absolute(&self.expanded(to));
        if is_yaml(from) && !is_yaml(&to) || to.ends_with('/') {
            to = format!("{}/{}", to.trim_end_matches('/'), file_name(from));
        }
        if is_yaml(from) {
            self.uses.copies.entry(file_name(&to).to_owned()).or_default().insert(file_name(from).to_owned());
            // What a mount hides is still there for other containers of the image.
            let hidden = self.files.insert(to, Reference::new(launcher, from));
            self.uses.kept.extend(hidden);
        } else {
            self.script_names.insert(file_name(&to).to_owned(), file_name(from).to_owned());
        }
    }

    /// Notes that a file of the repository is used as it is.
    pub fn keep(&mut self, launcher: &str, path: &str) {
        self.uses.kept.extend(is_yaml(path).then(|| Reference::new(launcher, path)));
    }

    /// Ends this machine, and begins an empty one. Patroni may read any file that is still in place.
    pub fn shut_down(&mut self) {
        self.uses.kept.extend(std::mem::take(&mut self.files).into_values());
        (self.script_names, self.variables, self.folder) = Default::default();
    }

    /// Runs a script on a host, unless a container or another script has run it.
    pub fn run_uncalled_script(&mut self, path: &str) {
        let Some(script) = self.scripts.get(path).filter(|_| !self.called_scripts.contains(path)) else { return };
        self.run_body(None, Caller { file: path, script, is_conditional: false, depth: 0 });
    }

    pub fn run_line(&mut self, file: &str, line: &str) {
        self.run_body(None, Caller { file, script: &commands(line), is_conditional: false, depth: 0 });
    }

    /// Runs a function, or the commands outside of functions.
    fn run_body(&mut self, function: Option<&str>, caller: Caller<'_>) {
        if MAX_CALLS < caller.depth || !self.spend(caller.script.len()) {
            return;
        }
        let functions: BTreeSet<&str> = caller.script.iter().filter_map(|it| it.function.as_deref()).collect();
        for command in caller.script.iter().filter(|command| command.function.as_deref() == function) {
            let is_conditional = caller.is_conditional || command.is_conditional;
            let caller = Caller { is_conditional, depth: caller.depth + 1, ..caller };
            match command.words.first().filter(|name| functions.contains(name.as_str())) {
                Some(name) => self.run_body(Some(name), caller),
                None => self.run(&command.words, caller),
            }
            if let Some(file) = &command.replaced_file {
                self.overwrite(&self.expanded(file), caller);
            }
        }
    }

    fn run(&mut self, words: &[String], caller: Caller<'_>) {
        if !self.spend(words.iter().map(|word| 1 + word.len() / BYTES_PER_STEP).sum()) {
            return;
        }
        let words: Vec<String> = words.iter().map(|word| self.expanded(word)).collect();
        let mut operands: Vec<&str> = words.iter().map(String::as_str).filter(|it| !it.starts_with('-')).collect();
        let is_prefix = |word: &&&str| WRAPPERS.contains(&file_name(word)) || assignment(word).is_some();
        let prefixes = operands.iter().take_while(is_prefix).count();
        for (name, value) in operands.drain(..prefixes).filter_map(assignment) {
            // After a conditional assignment the value is not known.
            self.assign(name, if caller.is_conditional { "$?" } else { value });
        }
        let Some((program, arguments)) = operands.split_first() else { return };
        match (file_name(program), arguments) {
            // The argument of `sh -c`.
            _ if program.contains(' ') && 0 < prefixes => {
                self.run_body(None, Caller { script: &commands(program), ..caller })
            }
            ("cp" | "install" | "mv", [.., from, to]) => {
                self.read(from);
                self.overwrite(to, caller);
                if is_yaml(from) {
                    self.place(caller.file, from, to);
                }
            }
            ("tee", [file, ..]) if !words.iter().any(|word| word == "-a" || word == "--append") => {
                self.overwrite(file, caller)
            }
            ("cd", [folder]) if self.folder.is_some() => self.enter(if caller.is_conditional { "$?" } else { folder }),
            ("cmp" | "diff", _) => {
                let files = arguments.iter().filter(|file| is_yaml(file));
                self.uses.compared.extend(files.map(|file| Reference::new(caller.file, file)));
            }
            (name, _) if NOT_READING.contains(&name) => {}
            (name, _) => {
                let handled = words.iter().filter(|word| word.contains(".y") && !name.starts_with("patroni"));
                self.uses.handled.extend(handled.map(|word| (word.clone(), caller.file.to_owned())));
                for argument in arguments {
                    self.read(argument);
                    self.keep(caller.file, &self.absolute(argument));
                }
                // Patroni may be started with a folder, or with a path that is not known.
                if name == "patroni" {
                    self.uses.kept.extend(std::mem::take(&mut self.files).into_values());
                }
                self.call(name, caller);
            }
        }
    }

    /// Runs the script of this name that is nearest to the caller.
    fn call(&mut self, name: &str, caller: Caller<'_>) {
        let (scripts, name) = (self.scripts, self.script_names.get(name).map_or(name, String::as_str));
        let found = scripts.iter().filter(|(path, _)| file_name(path) == name).map(|it| (*it.0, it));
        if let Some((file, script)) = nearest(caller.file, found) {
            self.called_scripts.insert(file);
            self.run_body(None, Caller { file, script, ..caller });
        }
    }

    fn read(&mut self, path: &str) {
        self.uses.kept.extend(self.files.get(&self.absolute(path)).cloned());
    }

    fn overwrite(&mut self, path: &str, caller: Caller<'_>) {
        if !caller.is_conditional
            && let Some(file) = self.files.remove(&self.absolute(path))
        {
            self.uses.overwritten.insert((file, caller.file.to_owned()));
        }
    }

    fn absolute(&self, path: &str) -> String {
        match &self.folder {
            Some(folder) if !path.starts_with(['/', '$']) => {
                format!("{folder}/{}", path.trim_start_matches("./").trim_end_matches('.'))
            }
            _ => path.to_owned(),
        }
    }

    /// The word with the variables that are known. `${NAME:-default}` gives the default if the variable is not.
    pub fn expanded(&self, word: &str) -> String {
        let mut parts = word.split('$');
        let mut expanded = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (name, rest) = match part.strip_prefix('{').and_then(|inner| inner.split_once('}')) {
                Some(found) => found,
                None => part.split_at(part.find(|letter| !is_of_name(letter)).unwrap_or(part.len())),
            };
            let (name, default) = name.split_once(":-").map_or((name, None), |(name, it)| (name, Some(it)));
            match self.variables.get(name).map(String::as_str).or(default) {
                Some(value) if expanded.len() <= MAX_VALUE_BYTES => expanded.extend([value, rest]),
                _ => expanded.extend(["$", part]),
            }
        }
        expanded
    }
}

pub(super) fn assignment(word: &str) -> Option<(&str, &str)> {
    word.split_once('=').filter(|(name, _)| !name.is_empty() && name.chars().all(is_of_name))
}

fn is_of_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}
