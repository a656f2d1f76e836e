//! The services of a Compose file that belong to a cluster, and the files that they load.

use std::collections::BTreeSet;
use std::sync::Arc;

use memchr::memmem;

use patrolint_formats::deployment::PREFIX;
use patrolint_formats::forms::FileName;
use patrolint_formats::input::RawFile;
use patrolint_formats::path::{directory, resolved};
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::tree::{Entry, Node};
use patrolint_model::syntax::{python, yaml};

use crate::reach::{Extent, Reach, below, names_patroni};
use crate::{checked_without, obstacle, tracing};

/// The programs around Patroni. PostgreSQL is missing, because an application's own database has that name too.
const COMPANIONS: [&str; 5] = ["etcd", "consul", "zookeeper", "haproxy", "pgbouncer"];

/// The keys of a service that say what it runs.
const PROGRAM_KEYS: [&str; 5] = ["image", "build", "command", "entrypoint", "volumes"];

/// How the names of the mounted files end that patrolint would check.
const CONFIGURATIONS: [&str; 5] = [".yml", ".yaml", ".cfg", ".ini", "pg_hba.conf"];

/// The files that the containers of a cluster load, and whose content is withheld, each with the reason.
pub fn withheld_files(files: &[RawFile]) -> Vec<(String, String)> {
    let withheld = Vec::from_iter(files.iter().filter(|file| file.is_withheld()));
    let mut unusable = BTreeSet::new();
    for compose in files.iter().filter(|_| !withheld.is_empty()).filter_map(ComposeFile::of) {
        let services = compose.cluster_services(&BTreeSet::new());
        let variables = services.iter().filter(|it| runs_patroni(it)).flat_map(|it| compose.files_of_variables(it));
        let variables = Vec::from_iter(variables);
        let mounted = Vec::from_iter(services.iter().flat_map(|service| compose.mounted(service)));
        let is_configuration = |path: &str| CONFIGURATIONS.iter().any(|end| path.ends_with(end));
        let is_loaded = |file: &&&RawFile| {
            // Git may ignore a folder above the file.
            let holds = |path: &String| *path == file.name || below(path, &file.name).is_some();
            // The ignored files in a mounted folder are mostly data.
            let is_in_mounted_folder =
                || !file.is_excluded() && mounted.iter().any(|it| below(&file.name, it).is_some());
            variables.iter().any(holds)
                || mounted.iter().any(|path| holds(path) && is_configuration(path))
                || is_configuration(&file.name) && is_in_mounted_folder()
        };
        let with_reason = |file: &&RawFile| Some((file.name.clone(), checked_without(&obstacle(file)?)));
        unusable.extend(withheld.iter().filter(is_loaded).filter_map(with_reason));
    }
    unusable.into_iter().collect()
}

/// Adds the services of a cluster and their files, if this is a Compose file that has any.
pub(super) fn add_to(
    reach: &mut Reach,
    file: &RawFile,
    files: &[RawFile],
    used: &BTreeSet<&str>,
    known: &[(&str, &str)],
) {
    let Some(compose) = ComposeFile::of(file) else { return };
    // An override has only some keys of the services beside it.
    let beside = known.iter().filter(|(path, _)| directory(path) == directory(&file.name));
    let services = compose.cluster_services(&beside.map(|(_, name)| *name).collect());
    if services.is_empty() {
        return;
    }
    let route = |service: &&Entry| vec!["services".to_owned(), python::str(&service.key.value)];
    let inline = used.contains(file.name.as_str()).then(|| vec!["configs".to_owned()]);
    reach.add(&file.name, Extent::Sections(services.iter().map(route).chain(inline).collect()));
    for service in &services {
        let folders = compose.mounted(service);
        // A mount of the whole project says nothing about its files.
        let is_part = |folder: &&String| below(&file.name, folder).is_none() && !folder.is_empty();
        let is_mounted = |name: &str| folders.iter().filter(is_part).any(|it| it == name || below(name, it).is_some());
        let paths = files.iter().map(|it| it.name.clone()).filter(|name| is_mounted(name));
        for path in paths.chain(compose.files_of_variables(service)).chain(compose.dockerfile(service)) {
            reach.add(&path, Extent::Whole);
        }
    }
    if let Some(path) = resolved(&file.name, ".env") {
        let texts = services.iter().map(|service| text_of(&service.value));
        let names = texts.flat_map(|text| Vec::from_iter(text.split(|it: char| !is_of_name(it)).map(str::to_owned)));
        reach.add(&path, Extent::Variables(Arc::new(names.filter(|name| !name.is_empty()).collect())));
    }
}

struct ComposeFile<'a> {
    path: &'a str,
    tree: Node,
}

impl<'a> ComposeFile<'a> {
    fn of(file: &'a RawFile) -> Option<Self> {
        let has_services =
            || file.bytes.starts_with(b"services:") || memmem::find(&file.bytes, b"\nservices:").is_some();
        (FileName::of(&file.name, false).is_yaml() && has_services()).then_some(())?;
        Some(Self { path: &file.name, tree: yaml::parse_as_go(NOWHERE, str::from_utf8(&file.bytes).ok()?).ok()? })
    }

    /// The services that run Patroni or are `known` to be of a cluster, and their companions.
    fn cluster_services(&self, known: &BTreeSet<&str>) -> Vec<&Entry> {
        let all = || self.tree.get("services").into_iter().flat_map(Node::entries);
        let is_core =
            |service: &Entry| runs_patroni(service) || service.key.as_str().is_some_and(|it| known.contains(it));
        let is_companion = |service: &Entry| {
            let image = service.value.get("image").map(text_of).unwrap_or_default();
            COMPANIONS.iter().any(|name| image.contains(name) || text_of(&service.key).contains(name))
        };
        let has_cluster = all().any(is_core);
        all().filter(|service| has_cluster && (is_core(service) || is_companion(service))).collect()
    }

    fn files_of_variables(&self, service: &Entry) -> Vec<String> {
        let paths = items(&service.value, "env_file").iter().map(|item| item.get("path").unwrap_or(item));
        paths.filter_map(|path| resolved(self.path, path.as_str()?)).collect()
    }

    /// The files and folders of the repository that a service mounts.
    fn mounted(&self, service: &Entry) -> Vec<String> {
        let source = |item: &Node| item.get("source").unwrap_or(item).as_str()?.split(':').next().map(str::to_owned);
        let volumes = items(&service.value, "volumes").iter().filter_map(source).filter(|it| it.starts_with('.'));
        let configs = items(&service.value, "configs").iter().filter_map(source);
        let configs = configs.filter_map(|name| self.tree.at(&["configs", &name, "file"])?.as_str().map(str::to_owned));
        volumes.chain(configs).filter_map(|path| resolved(self.path, &path)).collect()
    }

    fn dockerfile(&self, service: &Entry) -> Option<String> {
        let build = service.value.get("build")?;
        let context = build.get("context").unwrap_or(build).as_str().unwrap_or(".");
        let name = build.get("dockerfile").and_then(Node::as_str).unwrap_or("Dockerfile");
        resolved(self.path, &format!("{context}/{name}"))
    }
}

fn runs_patroni(service: &Entry) -> bool {
    let parts = PROGRAM_KEYS.iter().filter_map(|key| service.value.get(key)).chain([&service.key]);
    let has_own_variable = |line: &str| line.starts_with(PREFIX) && (line.contains("_NAME") || line.contains("_SCOPE"));
    parts.map(text_of).any(|text| names_patroni(text.as_bytes()))
        || service.value.get("environment").is_some_and(|it| text_of(it).lines().any(has_own_variable))
}

fn items<'n>(node: &'n Node, key: &str) -> &'n [Node] {
    node.get(key).map_or(&[], |value| value.as_sequence().unwrap_or(std::slice::from_ref(value)))
}

/// The keys and values below a node, each on a line.
fn text_of(node: &Node) -> String {
    let mut text = String::new();
    tracing::walk(node, &Arc::default(), false, &mut |scalar, _| {
        text.extend([scalar.as_str().unwrap_or_default(), "\n"]);
    });
    text
}

fn is_of_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}
