//! The files of a repository as Ansible finds them: roles, playbooks, templates and files of variables.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, OnceLock};

use patrolint_formats::input::RawFile;
use patrolint_formats::path::{directory, resolved};
use patrolint_model::bounds::MAX_CONFIGURATION_BYTES;
use patrolint_model::syntax::tree::Node;

use crate::ansible::definition::{Layer, layer};
use crate::ansible::jinja::UNKNOWN;
use crate::ansible::variable_file;
use crate::obstacle;

/// What `role_path` and `playbook_dir` begin with, so that a path made of them can be told from a relative one.
pub(super) const ROOT: &str = "/ansible/";

/// The endings that Ansible tries for a file of variables or tasks.
const EXTENSIONS: [&str; 4] = [".yml", ".yaml", ".json", ""];

/// The text files of a repository.
pub(super) struct Repository {
    files: BTreeMap<String, File>,
    /// The folders of the roles.
    roles: BTreeSet<String>,
    /// The names of files of variables that were asked for and not found.
    absent: Mutex<BTreeSet<String>>,
    /// Whether a playbook names a role that is not among the files.
    has_foreign_role: AtomicBool,
}

struct File {
    /// It is empty if the file was not read.
    text: Arc<str>,
    /// Why Ansible, or patrolint, cannot load it as YAML, apart from its syntax.
    obstacle: Option<String>,
    /// Whether any run has asked for it.
    is_needed: AtomicBool,
    tree: OnceLock<Option<Node>>,
    variables: OnceLock<Layer>,
    is_read_as_variables: AtomicBool,
    is_recursive: AtomicBool,
    /// Whether it writes a file of the cluster, or is the template of one.
    is_writer: AtomicBool,
    /// Whether it was to yield Patroni's configuration, and could not be rendered.
    has_failed: AtomicBool,
}

impl File {
    /// `None` if Ansible has no use for the file.
    fn of(file: &RawFile) -> Option<Self> {
        let obstacle = obstacle(file);
        let is_read = file.unread.is_none() && file.bytes.len() <= MAX_CONFIGURATION_BYTES;
        // A file that was not read still hides the defaults that it overrides.
        let may_hide_defaults = obstacle.is_some() && is_of_variables(&file.name);
        if !is_read && !may_hide_defaults && !file.is_withheld() {
            return None;
        }
        Some(Self {
            text: if is_read { String::from_utf8_lossy(&file.bytes).into() } else { Arc::default() },
            obstacle,
            is_needed: AtomicBool::new(false),
            tree: OnceLock::new(),
            variables: OnceLock::new(),
            is_read_as_variables: AtomicBool::new(false),
            is_recursive: AtomicBool::new(false),
            is_writer: AtomicBool::new(false),
            has_failed: AtomicBool::new(false),
        })
    }

    /// Whether Ansible loads it, and not only patrolint while it looks for playbooks.
    fn is_loaded(&self, path: &str) -> bool {
        let is_known_folder = |name| matches!(name, "group_vars" | "host_vars" | "defaults" | "vars" | "tasks");
        let is_playbook = || {
            self.text.lines().any(|line| line.starts_with("- hosts:") || line.starts_with("- name:"))
                && !path.contains("templates/")
        };
        let looks_loaded = || path.rsplit('/').skip(1).take(2).any(is_known_folder) || is_playbook();
        self.is_needed.load(Relaxed) || self.tree.get().is_some() && looks_loaded()
    }
}

impl Repository {
    pub fn new<'a>(files: impl Iterator<Item = &'a RawFile>) -> Self {
        let files: BTreeMap<String, File> =
            files.filter_map(|file| Some((file.name.clone(), File::of(file)?))).collect();
        let roles = files.keys().filter_map(|path| role_of(path)).map(str::to_owned).collect();
        Self { files, roles, absent: Mutex::default(), has_foreign_role: AtomicBool::new(false) }
    }

    /// All paths with their texts, in order.
    pub fn files(&self) -> impl Iterator<Item = (&str, &str)> {
        self.files.iter().map(|(path, file)| (path.as_str(), &*file.text))
    }

    pub fn text(&self, path: &str) -> Option<Arc<str>> {
        self.files.get(path).map(|file| Arc::clone(&file.text))
    }

    pub fn tree(&self, path: &str) -> Option<&Node> {
        let file = self.files.get(path)?;
        file.tree.get_or_init(|| variable_file::parse(&file.text)).as_ref()
    }

    /// The variables in a file.
    pub fn variables(&self, path: &str) -> Option<Layer> {
        let file = self.files.get(path)?;
        file.is_needed.store(true, Relaxed);
        let mapping = self.tree(path)?.as_mapping()?;
        file.is_read_as_variables.store(true, Relaxed);
        Some(Arc::clone(file.variables.get_or_init(|| layer(path, mapping.effective()))))
    }

    /// The files of variables, tasks and plays that were needed and cannot be loaded, each with the reason.
    pub fn broken_files(&self) -> impl Iterator<Item = (&str, &str)> {
        self.loaded_files().filter(|(_, file)| !variable_file::is_encrypted(&file.text)).filter_map(|(path, file)| {
            let syntax = matches!(file.tree.get(), Some(None)).then_some("it is not valid YAML");
            Some((path, file.obstacle.as_deref().or(syntax)?))
        })
    }

    /// The files that were needed, and that Ansible Vault has encrypted as a whole.
    pub fn encrypted_files(&self) -> impl Iterator<Item = &str> {
        self.loaded_files().filter(|(_, file)| variable_file::is_encrypted(&file.text)).map(|(path, _)| path)
    }

    fn loaded_files(&self) -> impl Iterator<Item = (&str, &File)> {
        self.files.iter().filter(|(path, file)| file.is_loaded(path)).map(|(path, file)| (path.as_str(), file))
    }

    /// Notes that Ansible loads a path. Returns whether patrolint cannot, because it was denied the file or a folder above it.
    pub fn note_needed(&self, path: &str) -> bool {
        let paths = std::iter::successors(Some(path), |path| path.rsplit_once('/').map(|(folder, _)| folder));
        let unread =
            paths.filter_map(|path| self.files.get(path)).find(|it| it.obstacle.is_some() && it.text.is_empty());
        unread.inspect(|file| file.is_needed.store(true, Relaxed)).is_some()
    }

    /// Notes that a file of tasks writes a file of the cluster, or that a template yields one.
    pub fn note_writer(&self, path: &str) {
        self.files.get(path).inspect(|file| file.is_writer.store(true, Relaxed));
    }

    pub fn writers(&self) -> impl Iterator<Item = &str> {
        self.files.iter().filter(|(_, file)| file.is_writer.load(Relaxed)).map(|(path, _)| path.as_str())
    }

    /// Notes that a file was to yield Patroni's configuration, and could not be rendered.
    pub fn note_failure(&self, path: &str) {
        self.files.get(path).inspect(|file| file.has_failed.store(true, Relaxed));
    }

    pub fn failed_files(&self) -> impl Iterator<Item = &str> {
        self.files.iter().filter(|(_, file)| file.has_failed.load(Relaxed)).map(|(path, _)| path.as_str())
    }

    /// Whether a role that is not among the files may read any variable.
    pub fn has_foreign_role(&self) -> bool {
        self.has_foreign_role.load(Relaxed)
    }

    /// Notes that a file includes itself without end.
    pub fn note_recursion(&self, path: &str) {
        self.files.get(path).inspect(|file| file.is_recursive.store(true, Relaxed));
    }

    pub fn is_recursive(&self, path: &str) -> bool {
        self.files.get(path).is_some_and(|file| file.is_recursive.load(Relaxed))
    }

    /// The files of variables that were read since the last call.
    pub fn take_files_of_variables(&self) -> Vec<&str> {
        let read = self.files.iter().filter(|(_, file)| file.is_read_as_variables.swap(false, Relaxed));
        read.map(|(path, _)| path.as_str()).collect()
    }

    /// Notes that these folders have no file of variables with this name, unless a part of the name is unknown.
    pub fn note_absent(&self, folders: &[String], name: &str) {
        if let Ok(mut absent) = self.absent.lock()
            && !name.contains(UNKNOWN)
            && !Self::candidates(folders, ".", name).iter().any(|path| self.note_needed(path))
        {
            absent.insert(name.strip_prefix(ROOT).unwrap_or(name).to_owned());
        }
    }

    /// The names that were noted as absent since the last call.
    pub fn take_absent(&self) -> BTreeSet<String> {
        self.absent.lock().map(|mut absent| std::mem::take(&mut *absent)).unwrap_or_default()
    }

    /// The variables of `folder/kind/name`, which is a file with any of the usual endings, or a folder.
    pub fn variables_of(&self, folder: &str, kind: &str, name: &str) -> Vec<Layer> {
        let Some(path) = joined(folder, &format!("{kind}/{name}")) else { return Vec::new() };
        self.note_needed(&path);
        let mut paths: Vec<&str> = self.below(&path).filter(|path| is_of_variables(path)).collect();
        if paths.is_empty() {
            paths.extend(self.with_extension(&path));
        }
        paths.into_iter().filter_map(|path| self.variables(path)).collect()
    }

    /// The file at a path with one of the usual endings.
    pub fn with_extension(&self, path: &str) -> Option<&str> {
        EXTENSIONS
            .iter()
            .find_map(|end| self.files.get_key_value(&format!("{path}{end}")))
            .map(|(path, _)| path.as_str())
    }

    /// The paths of all files below a folder.
    pub fn below(&self, folder: &str) -> impl Iterator<Item = &str> + use<'_> {
        let start = if folder.is_empty() { String::new() } else { format!("{folder}/") };
        let from = self.files.range::<str, _>((Bound::Included(start.as_str()), Bound::Unbounded));
        from.map(|(path, _)| path.as_str()).take_while(move |path| path.starts_with(&start))
    }

    /// The file that a task names, in `kind` or at the top of the first folder that has it. A name with unknown parts fits several.
    pub fn find(&self, folders: &[String], kind: &str, name: &str) -> Vec<String> {
        let mut found = Self::candidates(folders, kind, name).into_iter().map(|path| match path.split_once(UNKNOWN) {
            None => Vec::from_iter(self.files.contains_key(&path).then_some(path)),
            Some((start, _)) => {
                let fitting = self.below(directory(start)).filter(|other| fits(&path, other));
                fitting.filter(|other| !other.ends_with("/main.yml")).map(str::to_owned).collect()
            }
        });
        found.find(|paths| !paths.is_empty()).unwrap_or_default()
    }

    /// The paths that Ansible tries for a name.
    pub fn candidates(folders: &[String], kind: &str, name: &str) -> Vec<String> {
        if let Some(path) = name.strip_prefix(ROOT) {
            let root = if path.starts_with('/') { "/" } else { "" };
            return Vec::from_iter(joined("", path.trim_start_matches('/')).map(|path| format!("{root}{path}")));
        }
        // Only a folder of that kind is a safe place to look for a name that is not known at all.
        let is_unknown = !name.contains(|letter: char| letter != UNKNOWN && letter != '.');
        let of_folder =
            |folder: &String| [joined(folder, &format!("{kind}/{name}")), joined(folder, name).filter(|_| !is_unknown)];
        folders.iter().filter(|_| !name.starts_with('/')).flat_map(of_folder).flatten().collect()
    }

    /// The folder of the role that a file names. Of several with that name, the nearest one counts.
    pub fn role(&self, from: &str, name: &str) -> Option<&str> {
        let name = name.strip_prefix(ROOT).unwrap_or(name).trim_start_matches(['.', '/']).trim_end_matches('/');
        // A role of a collection is `namespace.collection.role`, and one of Galaxy `author.role`.
        let short = name.rsplit(['.', '/']).next().unwrap_or(name);
        // A local role often wraps the role of a collection that has the same name.
        let wrapper = self.role_around(from).filter(|_| name.contains('.') && !self.has_collection());
        let found = [name, short].into_iter().find_map(|name| {
            let has_name = |role: &&String| {
                wrapper != Some(role.as_str())
                    && role.strip_suffix(name).is_some_and(|rest| rest.is_empty() || rest.ends_with('/'))
            };
            self.roles.iter().filter(has_name).rev().max_by_key(|role| shared_depth(from, role)).map(String::as_str)
        });
        self.has_foreign_role.fetch_or(found.is_none(), Relaxed);
        found
    }

    /// Whether its own roles can have the names of a collection.
    fn has_collection(&self) -> bool {
        let manifest = |role: &String| joined(directory(directory(role)), "galaxy.yml");
        self.roles.iter().filter_map(manifest).any(|path| self.files.contains_key(&path))
    }

    /// The folder of the role that a file belongs to.
    pub fn role_around(&self, path: &str) -> Option<&str> {
        let folders = ["/templates/", "/files/", "/tasks/", "/defaults/", "/vars/", "/handlers/", "/meta/"];
        let path = format!("/{path}");
        let mut above =
            folders.iter().filter_map(|folder| path.rfind(folder)).map(|end| path.get(1..end).unwrap_or_default());
        above.find_map(|folder| self.roles.get(folder)).map(String::as_str)
    }
}

/// A path seen from a folder; `None` if it leads out of the input.
pub(super) fn joined(folder: &str, path: &str) -> Option<String> {
    resolved(&if folder.is_empty() { String::new() } else { format!("{folder}/") }, path)
}

/// How many folders two paths have in common.
pub(super) fn shared_depth(one: &str, other: &str) -> usize {
    directory(one)
        .split('/')
        .zip(directory(other).split('/'))
        .take_while(|(one, other)| one == other && !one.is_empty())
        .count()
}

/// The folder of the role whose tasks, variables or dependencies a file holds.
fn role_of(path: &str) -> Option<&str> {
    let folder =
        path.ends_with(".yml").then(|| directory(path)).or_else(|| path.strip_suffix(".yaml").map(directory))?;
    let folder = folder.strip_suffix("/main").unwrap_or(folder);
    let mut names = folder.rsplit('/');
    let is_of_role = match names.next() {
        Some("tasks" | "defaults") => true,
        // A playbook and a collection have such folders, too.
        Some("vars" | "meta") => names.nth(1) == Some("roles"),
        _ => false,
    };
    is_of_role.then(|| directory(folder))
}

pub(super) fn is_of_variables(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    !name.contains('.') || EXTENSIONS.iter().any(|end| !end.is_empty() && name.ends_with(end))
}

/// Whether a path fits one with unknown parts. These stand for anything but a slash.
fn fits(pattern: &str, path: &str) -> bool {
    let mut parts = pattern.split(UNKNOWN);
    let (start, end) = (parts.next().unwrap_or_default(), parts.next_back().unwrap_or_default());
    let middle = path.strip_prefix(start).and_then(|rest| rest.strip_suffix(end));
    let is_as_deep = pattern.matches('/').count() == path.matches('/').count();
    is_as_deep
        && middle.and_then(|middle| parts.try_fold(middle, |rest, part| Some(rest.split_once(part)?.1))).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_empty_files(paths: &[&str]) -> Repository {
        let files = Vec::from_iter(paths.iter().map(|path| RawFile { name: (*path).to_owned(), ..RawFile::default() }));
        Repository::new(files.iter())
    }

    #[test]
    fn a_name_with_an_unknown_part_fits_each_file_that_it_may_be() {
        let paths = ["r/vars/Debian.yml", "r/vars/RedHat.yml", "r/vars/main.yml", "r/tasks/main.yml"];
        let repository = of_empty_files(&paths);
        let find = |name: &str| repository.find(&["r".to_owned()], "vars", name);
        assert_eq!(find(&format!("{UNKNOWN}.yml")), paths[..2]);
        assert_eq!(find("main.yml"), [paths[2]]);
        assert_eq!(find(&format!("{ROOT}r/tasks/../vars/Debian.yml")), [paths[0]]);
        assert!(find("/etc/main.yml").is_empty());
    }

    #[test]
    fn the_nearest_role_of_a_name_counts() {
        let paths = ["a/roles/db/tasks/main.yml", "b/roles/db/tasks/main.yml"];
        let repository = of_empty_files(&paths);
        assert_eq!(repository.role("b/site.yml", "acme.infra.db"), Some("b/roles/db"));
        assert_eq!(repository.role_around("a/roles/db/templates/x.j2"), Some("a/roles/db"));
    }
}
