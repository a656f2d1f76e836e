//! Tells the members from the paths in a command line such as `plan reboot db3 dump.json`.
//!
//! A word that names a member or its host is that member, even if a file has the same name. `db3/` and `./db3` are always paths.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use patrolint_evidence::snapshot::Snapshot;

use crate::cli::Failure;
use crate::cli::input_options::InputOptions;

/// The words of a command line, sorted by what they mean.
#[derive(Clone, Debug)]
pub(super) struct Operands {
    /// The words that stand for members, as they were typed.
    pub members: Vec<String>,
    /// The input without them.
    pub input: InputOptions,
}

/// The members of an input, by the words that can stand for them.
#[derive(Debug, Default)]
pub(super) struct MemberNames {
    /// The hosts of each member, in lower case.
    hosts: BTreeMap<String, BTreeSet<String>>,
}

/// Whether a word can only be a path.
pub(super) fn is_path(word: &str) -> bool {
    word == "-" || word.contains('/')
}

impl Operands {
    /// What the words mean as long as the cluster is unknown: those that are no files are members.
    pub fn guessed(input: &InputOptions) -> Self {
        Self::split(input, |_| false)
    }

    /// Loads the input. If a word that was taken for a path turns out to name a member, the input is loaded again without it.
    ///
    /// # Errors
    ///
    /// Those of [`InputOptions::load`], or a word is neither a member nor a file.
    pub fn load(input: &InputOptions) -> Result<(Self, Snapshot, MemberNames), Failure> {
        let saved = MemberNames::of(&Snapshot::default(), input)?;
        let mut operands = Self::split(input, |word| saved.knows(word));
        let mut snapshot = operands.snapshot()?;
        let mut names = MemberNames::of(&snapshot, input)?;
        if operands.input.paths.iter().any(|word| !is_path(word) && names.knows(word)) {
            operands = Self::split(input, |word| names.knows(word));
            snapshot = operands.snapshot()?;
            names = MemberNames::of(&snapshot, input)?;
        }
        if let Some(word) = operands.members.iter().find(|word| word.contains('.') && !names.knows(word)) {
            return Err(names
                .unknown(format!("cannot read {word}: there is no such file, and no member has this name or host")));
        }
        Ok((operands, snapshot, names))
    }

    fn split(input: &InputOptions, is_member: impl Fn(&str) -> bool) -> Self {
        let is_file = |word: &String| is_path(word) || (Path::new(word).exists() && !is_member(word));
        let (paths, lists): (Vec<String>, Vec<String>) = input.paths.iter().cloned().partition(is_file);
        // People write db2,db3 as in other options.
        let members =
            lists.iter().flat_map(|list| list.split(',')).filter(|word| !word.is_empty()).map(str::to_owned).collect();
        Self { members, input: InputOptions { paths, ..input.clone() }.with_state() }
    }

    /// Whether anything is left to read.
    pub fn has_input(&self) -> bool {
        !self.input.paths.is_empty() || self.input.is_live() || self.input.configuration.is_given()
    }

    fn snapshot(&self) -> Result<Snapshot, Failure> {
        if !self.has_input() {
            if let Some(word) = self.members.iter().find(|word| Path::new(word).exists()) {
                return Err(Failure::new(format!("{word} is a member, so no input was given"))
                    .with_help(format!("to read the file or directory of that name, write ./{word}")));
            }
            // Without an input, a word such as dump.jsn was meant to be one.
            let files = Vec::from_iter(self.members.iter().filter(|word| word.contains('.')).cloned());
            return InputOptions { paths: files, ..self.input.clone() }.load();
        }
        self.input.load()
    }
}

impl MemberNames {
    /// The members in a snapshot, and those that `init` has seen or `--ssh-host` names.
    ///
    /// # Errors
    ///
    /// The user's: `site.yml` is broken.
    pub fn of(snapshot: &Snapshot, input: &InputOptions) -> Result<Self, Failure> {
        let mut names = Self::default();
        for cluster in &snapshot.clusters {
            for name in cluster.member_names().into_iter().chain(cluster.remembered_members()) {
                let endpoints = [cluster.postgres_endpoint(name), cluster.api_endpoint(name)];
                names.add(name, endpoints.into_iter().flatten().map(|endpoint| endpoint.host));
            }
        }
        for name in snapshot.configurations.iter().filter_map(|file| file.node.as_deref()) {
            names.add(name, None);
        }
        for (name, host) in input.named_hosts()? {
            names.add(&name, Some(host));
        }
        Ok(names)
    }

    fn add(&mut self, member: &str, hosts: impl IntoIterator<Item = String>) {
        self.hosts.entry(member.to_owned()).or_default().extend(hosts.into_iter().map(|host| host.to_lowercase()));
    }

    /// Whether a word stands for a member.
    pub fn knows(&self, word: &str) -> bool {
        !self.called(word).is_empty()
    }

    /// An error that lists the members.
    pub fn unknown(&self, message: String) -> Failure {
        let members = Vec::from_iter(self.hosts.keys().map(String::as_str)).join(", ");
        let failure = Failure::new(message);
        if members.is_empty() { failure } else { failure.with_help(format!("the members are {members}")) }
    }

    /// The member of this name, or else those on this host.
    fn called(&self, word: &str) -> Vec<&str> {
        if let Some((name, _)) = self.hosts.get_key_value(word) {
            return vec![name];
        }
        let on_host = self.hosts.iter().filter(|(_, hosts)| hosts.iter().any(|host| names_host(word, host)));
        on_host.map(|(name, _)| name.as_str()).collect()
    }

    /// The name of the member that a word stands for. An unknown word stays as it is, because a member need not have a key.
    ///
    /// # Errors
    ///
    /// The user's: several members run on this host.
    pub fn resolve(&self, word: &str) -> Result<String, Failure> {
        match self.called(word).as_slice() {
            [] => Ok(word.to_owned()),
            [name] => Ok((*name).to_owned()),
            several => Err(Failure::new(format!("{word} is the host of several members"))
                .with_help(format!("name the member instead: {}", several.join(", ")))),
        }
    }

    /// The same for several words. A member that is named twice counts once.
    ///
    /// # Errors
    ///
    /// Those of [`Self::resolve`].
    pub fn resolve_all(&self, words: &[String]) -> Result<Vec<String>, Failure> {
        let mut members = Vec::new();
        for word in words {
            let name = self.resolve(word)?;
            if !members.contains(&name) {
                members.push(name);
            }
        }
        Ok(members)
    }
}

/// Whether a word is this host, or its name without the domain.
pub(super) fn names_host(word: &str, host: &str) -> bool {
    let is_name = host.starts_with(|first: char| first.is_ascii_alphabetic());
    let short_name = host.split('.').next().filter(|_| is_name);
    word.eq_ignore_ascii_case(host) || short_name.is_some_and(|name| word.eq_ignore_ascii_case(name))
}
