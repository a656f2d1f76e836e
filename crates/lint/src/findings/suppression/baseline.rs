//! The findings that a project had when it began to use patrolint, or before a change: they are not reported again.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Component, Path, PathBuf};

use serde::{Deserialize, Serialize};

use patrolint_formats::stored::NewerFormat;
use patrolint_model::problem::Problem;
use patrolint_model::source_map::SourceMap;

use crate::findings::identity;
use crate::findings::suppression::fingerprint::{Fingerprints, file_name};

/// Version of the file: grows when a field changes its meaning or goes away, not when one is added.
const SCHEMA_VERSION: u32 = 1;

/// Known findings. The file is `schemas/baseline.schema.json`.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct Baseline {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    /// The version that wrote the file. Early versions did not record this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    patrolint_version: Option<String>,
    /// The directory where the names of the files start, as seen from the baseline's own. It is absent if the two are the same, or if that
    /// is not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    directory: Option<String>,
    /// By file.
    findings: Vec<Known>,
    /// The file, where it was read from one: then findings that no longer exist are reported.
    #[serde(skip)]
    pub(crate) name: Option<String>,
    /// The absolute path of the folder of that file.
    #[serde(skip)]
    pub folder: Option<PathBuf>,
}

/// Where the inputs of a run are, however the user has spelt their paths.
#[derive(Clone, Debug, Default)]
pub struct InputFolders {
    /// The working directory.
    pub run_in: PathBuf,
    /// The folder of each input as it was typed, and as an absolute path without symbolic links.
    pub folders: Vec<(PathBuf, PathBuf)>,
}

/// What a baseline calls the texts of a run. A text that is not listed keeps its name.
#[derive(Default)]
pub(super) struct RecordedNames<'a>(HashMap<&'a str, String>);

/// A finding, by what it is recognised by.
#[derive(Clone, Debug, Deserialize, Serialize, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub(crate) struct Known {
    /// What the finding points into; empty if it has no place.
    pub file: String,
    /// The rule's code.
    pub code: String,
    /// What was wrong, for people who read the file.
    pub(super) message: String,
    /// The same as in the SARIF and GitLab reports, if these name the file in the same way.
    pub fingerprint: String,
    /// Finds the problem again if its message has changed. Early versions did not record this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) identity: Option<String>,
}

impl Default for Baseline {
    fn default() -> Self {
        Self {
            schema_version: SCHEMA_VERSION,
            patrolint_version: Some(env!("CARGO_PKG_VERSION").to_owned()),
            directory: None,
            findings: Vec::new(),
            name: None,
            folder: None,
        }
    }
}

impl Baseline {
    /// The baseline of a run, by file.
    pub fn of<'a>(findings: impl IntoIterator<Item = &'a Problem>, sources: &SourceMap) -> Self {
        Self::with_names(findings, sources, &RecordedNames::default())
    }

    /// The baseline of a run as a file in `folder`, or on standard output. Its names hold in any other checkout of the repository.
    pub fn to_store(findings: &[Problem], sources: &SourceMap, inputs: &InputFolders, folder: Option<&Path>) -> Self {
        let root = inputs.root(folder);
        let below_root = |name: &str| {
            let path = inputs.absolute(name);
            Some(path.strip_prefix(root).ok()?.to_string_lossy().into_owned())
        };
        let is_elsewhere = |name: &&str| {
            let is_file = !name.starts_with("dcs:") && !name.starts_with("rest:");
            is_file && (root != inputs.run_in || Path::new(name).is_absolute())
        };
        let renamed = source_names(sources).filter(is_elsewhere).filter_map(|name| Some((name, below_root(name)?)));
        let directory = folder.filter(|folder| *folder != root).map(|folder| relative_path(folder, root));
        Self { directory, ..Self::with_names(findings, sources, &RecordedNames(renamed.collect())) }
    }

    fn with_names<'a>(
        findings: impl IntoIterator<Item = &'a Problem>,
        sources: &SourceMap,
        names: &RecordedNames<'_>,
    ) -> Self {
        let mut fingerprints = Fingerprints::default();
        let known = findings.into_iter().map(|finding| {
            let file = names.of(place(finding, sources));
            let fingerprint = fingerprints.next(&finding.code, file, &finding.message);
            let (code, message) = (finding.code.clone(), finding.message.clone());
            Known {
                file: file.to_owned(),
                code,
                message,
                fingerprint,
                identity: Some(names.identity(finding, sources)),
            }
        });
        let known: BTreeSet<Known> = known.collect();
        Self { findings: known.into_iter().collect(), ..Self::default() }
    }

    /// Reads the file of this name.
    ///
    /// # Errors
    ///
    /// The user's: it is no baseline, or one of a newer patrolint; in words.
    pub fn read(name: &str, text: &str) -> Result<Self, String> {
        NewerFormat::check_json("a baseline", text.as_bytes(), SCHEMA_VERSION)
            .map_err(|newer| format!("cannot read {name}: {newer}; {}", NewerFormat::HELP))?;
        let read: Self = serde_json::from_str(text).map_err(|_| format!("{name} is not a baseline"))?;
        match read.schema_version {
            SCHEMA_VERSION => Ok(Self { name: Some(name.to_owned()), ..read }),
            version => Err(format!("{name} has version {version}; this patrolint reads version {SCHEMA_VERSION}")),
        }
    }

    /// Whether this version wrote it. Then a message that fits its template has not been reworded.
    pub(super) fn is_of_this_version(&self) -> bool {
        self.patrolint_version.as_deref() == Some(env!("CARGO_PKG_VERSION"))
    }

    /// Finds the recorded files among the texts of a run.
    ///
    /// A baseline does not say where its names start if it was printed, or if an earlier version wrote it. It may also belong to another
    /// checkout. So the names start in the likely folder from which most of them lead to a file that was read.
    pub(super) fn names_of<'a>(&self, sources: &'a SourceMap, inputs: &InputFolders) -> RecordedNames<'a> {
        let Some(folder) = &self.folder else { return RecordedNames::default() };
        let recorded: BTreeSet<&str> = self.findings.iter().map(|known| known.file.as_str()).collect();
        let read: Vec<(&str, PathBuf)> = source_names(sources).map(|name| (name, inputs.absolute(name))).collect();
        let matches_from = |root: &Path| -> HashMap<&'a str, String> {
            let by_path: HashMap<PathBuf, &str> =
                recorded.iter().map(|file| (without_dots(&root.join(file)), *file)).collect();
            read.iter().filter_map(|(name, path)| Some((*name, (*by_path.get(path)?).to_owned()))).collect()
        };
        let stated = folder.join(self.directory.as_deref().unwrap_or_default());
        let roots = [stated.as_path(), inputs.run_in.as_path()].into_iter().chain(folder.ancestors());
        let mut names = roots.map(matches_from).min_by_key(|names| Reverse(names.len())).unwrap_or_default();
        // A file must not pass for its namesake in another folder.
        let taken: HashSet<String> = names.values().cloned().collect();
        for (name, path) in read.iter().filter(|(name, _)| taken.contains(file_name(name))) {
            names.entry(name).or_insert_with(|| path.to_string_lossy().into_owned());
        }
        RecordedNames(names)
    }

    /// The known findings.
    pub(crate) fn findings(&self) -> &[Known] {
        &self.findings
    }
}

/// What a finding points into, or nothing.
pub(crate) fn place<'a>(finding: &Problem, sources: &'a SourceMap) -> &'a str {
    finding.span().map_or("", |span| &sources.get(span.source).name)
}

impl InputFolders {
    fn absolute(&self, name: &str) -> PathBuf {
        let resolved = |(typed, real): &(PathBuf, PathBuf)| Some(real.join(Path::new(name).strip_prefix(typed).ok()?));
        without_dots(&self.folders.iter().find_map(resolved).unwrap_or_else(|| self.run_in.join(name)))
    }

    /// The baseline's folder or the working directory, whichever encloses the inputs more closely.
    fn root<'a>(&'a self, folder: Option<&'a Path>) -> &'a Path {
        let has_inputs =
            |root: &&Path| !self.folders.is_empty() && self.folders.iter().all(|(_, real)| real.starts_with(root));
        let roots = folder.into_iter().chain([self.run_in.as_path()]).filter(has_inputs);
        roots.max_by_key(|root| root.components().count()).unwrap_or(&self.run_in)
    }
}

impl RecordedNames<'_> {
    /// The name of a text as the baseline has it.
    pub(super) fn of<'a>(&'a self, name: &'a str) -> &'a str {
        file_name(self.0.get(name).map_or(name, String::as_str))
    }

    /// The hash of the rule, the file and the identity of a problem.
    pub(super) fn identity(&self, finding: &Problem, sources: &SourceMap) -> String {
        // A subject can be the name of a file.
        let subject = finding.subject.iter().map(|word| self.0.get(word.as_str()).unwrap_or(word).clone()).collect();
        let identity = identity::identity(&Problem { subject, ..finding.clone() }, sources);
        Fingerprints::default().next(&finding.code, self.of(place(finding, sources)), &identity)
    }
}

fn source_names(sources: &SourceMap) -> impl Iterator<Item = &str> {
    sources.iter().map(|(_, source)| source.name.as_str())
}

/// A path without `.` and `..`, regardless of symbolic links.
pub(crate) fn without_dots(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir => _ = plain.pop(),
            Component::CurDir => {}
            part => plain.push(part),
        }
    }
    plain
}

/// The way from one absolute path to another.
fn relative_path(from: &Path, to: &Path) -> String {
    let shared = from.components().zip(to.components()).take_while(|(one, other)| one == other).count();
    let up = from.iter().skip(shared).map(|_| "..".into());
    let parts: Vec<_> = up.chain(to.iter().skip(shared).map(|part| part.to_string_lossy())).collect();
    parts.join("/")
}
