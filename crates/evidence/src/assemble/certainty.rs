//! Decides which configurations a command fills in, and which are not certain to reach Patroni as they are.
//!
//! A file that the user names is certain. So is one that only Patroni and the commands that patrolint follows get to see.

use std::collections::{BTreeSet, HashMap, HashSet};

use patrolint_formats::forms::{FileName, completed};
use patrolint_formats::path::{file_name, nearest};
use patrolint_formats::template;
use patrolint_repositories::launchers::substitutions::Substitution;
use patrolint_repositories::rendering::Rendering;

use crate::assemble::Assembly;
use crate::snapshot::checkout::FileAssumption;
use crate::snapshot::node_files::NodeFiles;

/// So many names are kept of each text, and so many copies of each file.
const MAX_NAMES: usize = 256;

/// So many times a file may be copied or mounted under another name before it is filled in.
const MAX_COPIES: usize = 3;

/// The YAML files that the texts of an input name. A file's path on a host is not its path in the repository, so only names count.
#[derive(Default)]
pub(super) struct FileMentions {
    /// Of a computed name, this has the part behind its last variable.
    endings: HashSet<String>,
    /// For each name, the texts that have it on a line that does not start Patroni.
    handlers: HashMap<String, BTreeSet<String>>,
}

impl FileMentions {
    /// Adds the names in a text. Unless it `may_handle` files, it cannot hand them to a program.
    pub fn add(&mut self, path: &str, text: &str, may_handle: bool) {
        if !text.contains(".yml") && !text.contains(".yaml") {
            return;
        }
        let lines = || text.lines().filter(|line| line.contains(".y"));
        for name in lines().flat_map(names).filter(is_of_yaml).take(MAX_NAMES) {
            let ending = name.rsplit(['$', '*']).next().unwrap_or(name);
            self.endings.insert(ending.trim_start_matches(|letter: char| letter.is_ascii_uppercase()).to_owned());
        }
        let commands = lines().filter(|line| may_handle && !line.trim_start().starts_with('#'));
        let before_patroni = |line| names(line).take_while(|name| !matches!(*name, "patroni" | "patronictl"));
        for name in commands.flat_map(before_patroni).filter(is_of_yaml).take(MAX_NAMES) {
            self.handlers.entry(name.to_owned()).or_default().insert(path.to_owned());
        }
    }

    /// Whether any text may name the file at this path.
    pub fn may_name(&self, path: &str) -> bool {
        let name = file_name(path);
        name.char_indices().any(|(start, _)| self.endings.contains(&name[start..]))
    }
}

impl Assembly {
    /// Reads the configurations that are templates, or that a command fills in, without their placeholders.
    pub(super) fn complete_templates(&mut self) {
        let mut patterns: HashMap<String, Vec<String>> = HashMap::new();
        for substitution in &self.launchers.substitutions {
            for path in self.targets(substitution) {
                patterns.entry(path.to_owned()).or_default().extend(substitution.patterns.iter().cloned());
            }
        }
        for file in self.configurations.iter_mut().filter(|file| file.content.filled_in.is_none()) {
            let is_walked = self.projects.is_walked(&file.name);
            let patterns = patterns.get(&file.name).map(Vec::as_slice);
            if let Some(template) = completed(&file.name, &file.content.text, patterns, is_walked) {
                file.content = template;
            }
        }
    }

    /// The patterns that `sed` replaces in a rendered file on the host. A manifest has the names of the files in it.
    pub(super) fn patterns_for(&self, rendering: &Rendering) -> Vec<String> {
        let is_applied = |it: &&Substitution| {
            let name = file_name(&it.file.tail);
            match &rendering.destination {
                // A start script copies `patroni.yml.tmpl` to `patroni.yml` before it edits the copy.
                Some(path) if FileName::declares_template(path) => {
                    !name.is_empty() && file_name(path).starts_with(name)
                }
                Some(path) => name == file_name(path),
                None => name == rendering.file_name || !name.is_empty() && rendering.text.contains(name),
            }
        };
        self.launchers.substitutions.iter().filter(is_applied).flat_map(|it| it.patterns.iter().cloned()).collect()
    }

    /// Notes what the findings in the files of these nodes take for granted.
    pub(super) fn note_assumptions(&mut self, nodes: &[NodeFiles]) {
        if !nodes.iter().any(|node| self.is_found(node.name())) {
            return;
        }
        let handlers = self.handlers();
        let mut uncertain = Vec::new();
        for node in nodes {
            if self.is_doubtful(node) {
                uncertain.push((node.name().to_owned(), FileAssumption::OfPatroni));
                continue;
            }
            for file in node.0.iter().filter(|file| file.content.filled_in.is_none() && self.is_found(&file.name)) {
                let Some(handler) = handlers.get(file_name(&file.name)) else { continue };
                let marks = template::plain(&file.content.text).filled_in;
                let assumption = FileAssumption::NotFilledIn { handler: (*handler).to_owned(), marks };
                uncertain.push((file.name.clone(), assumption));
            }
        }
        self.snapshot.checkout.uncertain.extend(uncertain);
    }

    /// For each name of a file, a text that hands the file or a copy of it to a program that is not followed.
    fn handlers(&self) -> HashMap<&str, &str> {
        let handled = self.launchers.file_uses().handled.iter();
        let of_launchers = handled.flat_map(|(argument, path)| names(argument).map(move |name| (name, path.as_str())));
        let mentions = self.file_mentions.handlers.iter();
        let of_others = mentions.filter_map(|(name, paths)| Some((name.as_str(), paths.first()?.as_str())));
        // Sorted, so that the same text is named in every run.
        let all: BTreeSet<(&str, &str)> = of_launchers.chain(of_others).collect();
        all.into_iter().flat_map(|(name, path)| self.originals(name).into_iter().map(move |it| (it, path))).collect()
    }

    /// The configurations that a command is applied to.
    fn targets(&self, substitution: &Substitution) -> Vec<&str> {
        let paths = self.configurations.iter().map(|file| file.name.as_str());
        let named: Vec<&str> = paths.clone().filter(|path| substitution.file.is(path)).collect();
        if !named.is_empty() && substitution.file.tail.contains('/') {
            return named;
        }
        // The path is one on a host. Of several files that may be there, the command means the one beside it.
        let mut targets = Vec::new();
        for name in self.originals(file_name(&substitution.file.tail)) {
            let candidates = paths.clone().filter(|path| file_name(path) == name);
            match nearest(&substitution.script, candidates.clone().map(|path| (path, path))) {
                Some(path) => targets.push(path),
                None => targets.extend(candidates),
            }
        }
        targets
    }

    /// A name on a host, and the names of the files that are copied or mounted under it.
    fn originals<'a>(&'a self, name: &'a str) -> BTreeSet<&'a str> {
        let copies = &self.launchers.file_uses().copies;
        let mut names = BTreeSet::from([name]);
        for _ in 0..MAX_COPIES {
            let sources = names.iter().filter_map(|name| copies.get(*name)).flatten();
            let sources: Vec<&str> = sources.take(MAX_NAMES).map(String::as_str).collect();
            names.extend(sources);
        }
        names
    }
}

/// The words of a line in any language, each without the folders of a path.
fn names(line: &str) -> impl Iterator<Item = &str> {
    line.split([' ', '\t', ',', '"', '\'', '}', '(', ')', '[', ']', ';', '<', '>', ':', '=']).map(file_name)
}

fn is_of_yaml(name: &&str) -> bool {
    name.contains(".yml") || name.contains(".yaml")
}
