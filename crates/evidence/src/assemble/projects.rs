//! What a project holds beside its deployment: the files of its tests, and logs and outputs that somebody saved.
//!
//! A project is a folder that a walk enters and that has a mark of one, such as `.git` or `pom.xml`. The folder of a support ticket has
//! none, so all of it is evidence. Only the path below a project counts, never the path above it.

use std::collections::{BTreeSet, HashSet};

use patrolint_formats::forms::content::{Content, Document, ViewKind};
use patrolint_formats::forms::problem::{DocumentError, Problem};
use patrolint_formats::forms::{FileName, is_whole_configuration};
use patrolint_formats::input::{RawFile, Unread};
use patrolint_formats::path::directory;
use patrolint_formats::purpose;

use crate::assemble::Assembly;
use crate::assemble::placement::above;
use crate::snapshot::checkout::Checkout;

/// Files that only a repository has.
const REPOSITORY_MARKS: [&str; 9] = [
    ".git",
    ".gitattributes",
    ".github",
    ".gitignore",
    ".gitlab-ci.yml",
    "COPYING",
    "LICENSE",
    "LICENSE.md",
    "LICENSE.txt",
];

/// Files that describe how a program is built.
const BUILD_FILES: [&str; 12] = [
    "CMakeLists.txt",
    "Cargo.toml",
    "Gemfile",
    "build.gradle",
    "build.gradle.kts",
    "composer.json",
    "go.mod",
    "mix.exs",
    "package.json",
    "pom.xml",
    "pyproject.toml",
    "setup.py",
];

/// How the names of files end that build or install something. Together with a README they make a project.
const TOOLING: [&str; 8] = [".j2", ".sh", ".tf", "Chart.yaml", "Dockerfile", "Makefile", "Vagrantfile", "ansible.cfg"];

/// Folders that hold nothing but the inputs and expected outputs of tests.
const FIXTURE_FOLDERS: [&str; 12] = [
    "__fixtures__",
    "__mocks__",
    "__snapshots__",
    "__tests__",
    "fixtures",
    "golden",
    "mocks",
    "test-data",
    "test-util",
    "test-utils",
    "test_data",
    "testdata",
];

/// Folders with the tests of a program, unless one of the [`ENVIRONMENTS`] lies beside them.
const TEST_FOLDERS: [&str; 6] = ["e2e", "features", "spec", "test", "testing", "tests"];

/// Folders beside which `test` is an environment that is deployed.
const ENVIRONMENTS: [&str; 7] = ["dev", "development", "preprod", "prod", "production", "stage", "staging"];

/// Folders that hold one folder for each environment.
const ENVIRONMENT_PARENTS: [&str; 8] =
    ["clusters", "env", "environments", "envs", "group_vars", "inventories", "inventory", "overlays"];

const OF_TESTS: &str = "a file of tests; name it to have it read";
pub(super) const SAVED: &str = "saved output in a project; name it to have it read";

/// The projects among the folders that were walked.
#[derive(Default)]
pub(super) struct Projects {
    /// The folders that the user named, as the names of their files begin.
    walked: HashSet<String>,
    /// Whether the tests and the saved output of a project are left out.
    only_deployed: bool,
    roots: HashSet<String>,
    /// Folders with one of the [`BUILD_FILES`].
    programs: HashSet<String>,
    /// Folders with a folder or a file for one of the [`ENVIRONMENTS`].
    with_environments: HashSet<String>,
    /// Folders that `patrolint capture` wrote.
    captures: HashSet<String>,
    /// Files that hold a whole configuration, whether or not it can be evaluated.
    whole_configurations: HashSet<String>,
}

impl Projects {
    /// Finds the projects at or below the `paths` that the user named.
    pub fn of(files: &[RawFile], paths: &[String], only_deployed: bool) -> Self {
        let as_prefix = |path: &String| match path.trim_end_matches('/') {
            "." => String::new(),
            folder => folder.strip_prefix("./").unwrap_or(folder).to_owned(),
        };
        let mut projects = Self { walked: paths.iter().map(as_prefix).collect(), only_deployed, ..Self::default() };
        let (mut described, mut with_tooling) = (HashSet::new(), HashSet::new());
        for file in files.iter().filter(|file| !file.named && !paths.is_empty()) {
            let (folder, name) = (directory(&file.name), FileName::of(&file.name, false).name);
            let own = |is_so: bool| is_so.then(|| folder.to_owned());
            projects.programs.extend(own(BUILD_FILES.contains(&name)));
            projects.roots.extend(own(is_project_mark(name)));
            projects.captures.extend(own(name == "capture.json"));
            described.extend(own(name.get(..6).is_some_and(|start| start.eq_ignore_ascii_case("readme"))));
            if TOOLING.iter().any(|end| name.ends_with(end)) {
                with_tooling.extend(projects.folders(&file.name));
            }
            let environments = above(&file.name).chain([&*file.name]).filter(|it| ENVIRONMENTS.contains(&stem(it)));
            projects.with_environments.extend(environments.map(|folder| directory(folder).to_owned()));
            projects
                .whole_configurations
                .extend((only_deployed && is_whole_configuration(&file.name, &file.bytes)).then(|| file.name.clone()));
        }
        projects.roots.extend(described.into_iter().filter(|folder| with_tooling.contains(folder.as_str())));
        projects
    }

    /// What is known of the checkout before its files are evaluated.
    pub fn checkout(&self) -> Checkout {
        let root = self.walked.iter().next().filter(|_| self.walked.len() == 1).cloned().unwrap_or_default();
        Checkout { is_project: self.roots.contains(&root), root, ..Checkout::default() }
    }

    /// Whether a file belongs to a project, and not to a capture inside it.
    pub fn is_in_project(&self, path: &str) -> bool {
        self.folders_in_project(path)
            .is_some_and(|folders| !folders.iter().any(|folder| self.captures.contains(*folder)))
    }

    /// Whether a file counts whatever it is, as in the folder of a ticket.
    pub fn is_evidence(&self, path: &str) -> bool {
        !self.is_walked(path) && !self.is_in_project(path)
    }

    /// Whether a file is of a project of which only the deployment is checked, so that saved output in it does not count.
    pub fn is_only_deployment(&self, path: &str) -> bool {
        self.only_deployed && self.is_in_project(path)
    }

    /// Whether a walk found the file at this path.
    pub fn is_walked(&self, path: &str) -> bool {
        self.only_deployed && !self.folders(path).is_empty()
    }

    /// The part of a path below the folder that the user named.
    pub fn below_named_folder<'a>(&self, path: &'a str) -> &'a str {
        let named = self.folders(path).last().map_or(0, |folder| folder.len());
        path[named..].trim_start_matches('/')
    }

    /// Empties the files of tests. If the tests alone start Patroni, their configuration is all that there is to check, and it stays.
    pub fn leave_out_tests(&self, files: &mut [RawFile]) {
        if !self.only_deployed || self.roots.is_empty() {
            return;
        }
        let kinds: Vec<Option<TestFile>> = files.iter().map(|file| self.test_file(file)).collect();
        let is_deployed = files.iter().zip(&kinds).any(|(file, kind)| kind.is_none() && configures_patroni(file));
        for (file, kind) in files.iter_mut().zip(kinds) {
            if kind == Some(TestFile::Fixture) || kind.is_some() && is_deployed {
                (file.bytes, file.unread) = (Vec::new(), Some(Unread::Excluded(OF_TESTS)));
            }
        }
    }

    /// The same, unless it is a log or an output that a project keeps. It shows a past state, which no commit can change.
    pub fn without_saved_output(&self, identified: Result<Document, DocumentError>) -> Result<Document, DocumentError> {
        let (name, is_output, is_dump) = match &identified {
            Ok(document) => (&document.name, is_output(&document.name, &document.content), is_dump(&document.content)),
            Err(error) => (&error.name, is_broken_output(error), false),
        };
        let Some(folders) = (self.only_deployed && is_output).then(|| self.folders_in_project(name)).flatten() else {
            return identified;
        };
        // A pipeline may write a dump beside the files to have them compared.
        if is_dump && folders.len() == 1 || folders.iter().any(|folder| self.captures.contains(*folder)) {
            return identified;
        }
        Err(DocumentError { name: name.clone(), problem: Problem::Unknown(SAVED), is_known_form: false })
    }

    /// The folders above a file, from the nearest one to the one that the user named; none if no walk found it.
    fn folders<'a>(&self, path: &'a str) -> Vec<&'a str> {
        let is_relative = !path.starts_with('/') && !path.starts_with("../");
        let mut folders: Vec<&str> = above(path).chain(is_relative.then_some("")).collect();
        let named = folders.iter().position(|folder| self.walked.contains(*folder));
        folders.truncate(named.filter(|_| !self.walked.contains(path)).map_or(0, |named| named + 1));
        folders
    }

    /// The same, up to the outermost project; `None`: the file is in none.
    fn folders_in_project<'a>(&self, path: &'a str) -> Option<Vec<&'a str>> {
        let mut folders = self.folders(path);
        folders.truncate(folders.iter().rposition(|folder| self.roots.contains(*folder))? + 1);
        Some(folders)
    }

    /// Whether the path of a file that a walk found calls it an example, or puts it among tests.
    fn is_sample(&self, path: &str) -> bool {
        // The name of a host can have any word.
        let path = path.split_once("host_vars/").map_or(path, |(folder, _)| &path[..folder.len() + "host_vars".len()]);
        let folders = self.folders(path);
        let mut parts = [path].into_iter().chain(folders.iter().copied()).zip(&folders);
        let is_test = parts.any(|(part, parent)| TEST_FOLDERS.contains(&stem(part)) && !self.has_environments(parent));
        self.is_walked(path) && (is_test || purpose::is_named_as_example(self.below_named_folder(path)))
    }

    /// Whether `test` is the name of an environment in this folder.
    fn has_environments(&self, folder: &str) -> bool {
        self.with_environments.contains(folder) || ENVIRONMENT_PARENTS.contains(&last_part(folder))
    }

    fn test_file(&self, file: &RawFile) -> Option<TestFile> {
        let folders = self.folders_in_project(&file.name).filter(|_| !file.named)?;
        let below_root = || folders.windows(2).map(|pair| (last_part(pair[0]), pair[1]));
        let is_fixture =
            |(name, parent)| FIXTURE_FOLDERS.contains(&name) || (last_part(parent), name) == ("src", "test");
        if below_root().any(is_fixture) {
            return Some(TestFile::Fixture);
        }
        let is_of_program = folders.iter().any(|folder| self.programs.contains(*folder));
        let is_test = below_root().any(|(name, parent)| TEST_FOLDERS.contains(&name) && !self.has_environments(parent));
        let kind = if file.name.ends_with(".json") { TestFile::Fixture } else { TestFile::Setup };
        (is_of_program && is_test).then_some(kind)
    }
}

/// What a file is to the tests of a program.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TestFile {
    /// An input, a canned answer or an expected output.
    Fixture,
    /// Any other file, which may start a real cluster.
    Setup,
}

impl Assembly {
    /// Notes the examples and the files of tests. Beside the state of a cluster, the files are those that it runs with.
    pub(super) fn note_samples(&mut self) {
        let snapshot = &self.snapshot;
        if snapshot.has_members() {
            return;
        }
        let sources = snapshot.sources.iter().map(|(_, source)| &source.name);
        let deployments = snapshot.checkout.destinations.values().map(|destination| &destination.deployment);
        let paths = BTreeSet::from_iter(sources.chain(deployments));
        let samples = paths.into_iter().filter(|path| !self.named.contains(*path) && self.projects.is_sample(path));
        self.snapshot.checkout.samples = samples.cloned().collect();
    }

    /// Once a configuration is read, the scripts and programs of a project that mention a setting are no gap in the check.
    pub(super) fn excuse_mentions(&mut self) {
        let has_configuration = self.snapshot.has_configuration();
        for error in std::mem::take(&mut self.snapshot.problems) {
            let is_mention = matches!(error.problem, Problem::NotEvaluated(_))
                && self.projects.is_walked(&error.name)
                && !self.projects.whole_configurations.contains(&error.name);
            if has_configuration && is_mention {
                self.foreign += 1;
                self.skip(error.name, "it mentions settings of Patroni, which are not checked there");
            } else {
                self.snapshot.problems.push(error);
            }
        }
    }
}

/// Whether only a project has a file of this name.
pub(super) fn is_project_mark(name: &str) -> bool {
    BUILD_FILES.contains(&name) || REPOSITORY_MARKS.contains(&name)
}

fn last_part(path: &str) -> &str {
    FileName::of(path, false).name
}

fn stem(path: &str) -> &str {
    last_part(path).split('.').next().unwrap_or_default()
}

fn configures_patroni(file: &RawFile) -> bool {
    let name = FileName::of(&file.name, false);
    let contains = |word: &str| memchr::memmem::find(&file.bytes, word.as_bytes()).is_some();
    !name.is_source_code()
        && !name.is_documentation()
        && ["loop_wait", "restapi:", "PATRONI_SCOPE"].into_iter().any(contains)
}

/// Whether it shows the state of a cluster, and not how one is set up.
fn is_output(path: &str, content: &Content) -> bool {
    match content {
        Content::Configuration(_) | Content::Part(_) | Content::Unfinished(_) | Content::Deployment(..) => false,
        Content::Unknown(_) | Content::Access(_) | Content::Unused(_) | Content::Unread(_) => false,
        Content::View(view) => view.kind != ViewKind::Config,
        // The configurations of HAProxy, PgBouncer and vip-manager are probes, too.
        Content::Probes(_) => [".json", ".log", ".out", ".txt"].iter().any(|extension| path.ends_with(extension)),
        Content::Bounded(content, _) => is_output(path, content),
        _ => true,
    }
}

fn is_dump(content: &Content) -> bool {
    matches!(content, Content::Keys(_) | Content::Leases(_) | Content::Stats(_))
}

/// Whether a file that is not understood cannot be a configuration.
fn is_broken_output(error: &DocumentError) -> bool {
    let name = FileName::of(&error.name, false);
    match error.problem {
        Problem::Unexplained(_) => true,
        Problem::NotEvaluated(_) | Problem::Unreadable(_) => false,
        _ => {
            error.is_known_form
                && [".json", ".jsonl", ".log", ".out", ".txt"].iter().any(|end| name.name.ends_with(end))
        }
    }
}
