//! The kustomizations of a repository, and the files that each of them uses.
//!
//! Source: Kustomize, `api/types/kustomization.go`.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::Node;

use crate::charts::texts::{Texts, joined, joined_folder, mentions_patroni};
use crate::charts::values::{items, name};

const FILE_NAMES: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

/// The fields that list objects and other kustomizations.
pub(super) const RESOURCES: [&str; 3] = ["resources", "bases", "components"];

/// The fields whose strings Kustomize never takes for a location.
const HARMLESS: [&str; 13] = [
    "apiVersion",
    "commonAnnotations",
    "commonLabels",
    "images",
    "kind",
    "labels",
    "metadata",
    "namePrefix",
    "nameSuffix",
    "namespace",
    "replicas",
    "sortOptions",
    "vars",
];

pub(super) struct Kustomization<'a> {
    pub file: SourceId,
    /// With its final slash.
    pub folder: &'a str,
    pub tree: Node,
}

/// Kustomizations by their folders.
pub(super) struct Kustomizations<'a> {
    pub texts: &'a Texts<'a>,
    by_folder: BTreeMap<&'a str, Kustomization<'a>>,
}

/// All that building a kustomization reads.
#[derive(Default)]
pub(super) struct Closure<'a> {
    pub kustomizations: Vec<&'a Kustomization<'a>>,
    pub files: BTreeSet<SourceId>,
    /// Whether it names something that is not among the files, such as a remote base, or that may load such a thing.
    pub leaves_input: bool,
}

impl<'a> Kustomizations<'a> {
    pub fn of(texts: &'a Texts<'a>) -> Self {
        let files = texts.below("").filter(|file| FILE_NAMES.contains(&texts.folder_and_name(*file).1));
        let read =
            |file| Some(Kustomization { file, folder: texts.folder_and_name(file).0, tree: texts.mapping(file)? });
        Self { texts, by_folder: files.filter_map(read).map(|it| (it.folder, it)).collect() }
    }

    /// Those that no other one includes.
    pub fn overlays(&self) -> impl Iterator<Item = &Kustomization<'a>> {
        let included = self.by_folder.values().flat_map(|it| self.included(it)).map(|it| it.file);
        let included: BTreeSet<SourceId> = included.collect();
        let is_component = |it: &Kustomization<'_>| it.tree.get("kind").and_then(Node::as_str) == Some("Component");
        self.by_folder.values().filter(move |it| !included.contains(&it.file) && !is_component(it))
    }

    /// One kustomization of each cycle of includes. Kustomize refuses to build it.
    pub fn in_cycles(&self) -> Vec<&Kustomization<'a>> {
        let (mut found, mut seen, mut open) = (BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
        for top in self.by_folder.values() {
            let mut path = Vec::from_iter(seen.insert(top.file).then(|| (top.file, self.included(top))));
            while let Some((file, included)) = path.last_mut() {
                open.insert(*file);
                match included.next() {
                    Some(next) if open.contains(&next.file) => _ = found.insert(next.file, next),
                    Some(next) => path.extend(seen.insert(next.file).then(|| (next.file, self.included(next)))),
                    None => {
                        open.remove(file);
                        path.pop();
                    }
                }
            }
        }
        found.into_values().collect()
    }

    /// The kustomization that a path in another one names.
    pub fn at(&self, from: &Kustomization<'_>, path: &str) -> Option<&Kustomization<'a>> {
        self.by_folder.get(joined_folder(from.folder, path)?.as_str())
    }

    /// The file that a path in a kustomization names.
    pub fn file_at(&self, from: &Kustomization<'_>, path: &str) -> Option<SourceId> {
        self.texts.find(&joined(from.folder, path)?)
    }

    /// The kustomizations that name the file at a path.
    pub fn listing(&self, path: &str) -> impl Iterator<Item = &Kustomization<'a>> {
        self.by_folder.values().filter(move |kustomization| {
            let mut paths = Vec::new();
            locations(&kustomization.tree, "", &mut paths);
            paths.into_iter().any(|named| joined(kustomization.folder, named).is_some_and(|it| it == path))
        })
    }

    fn included<'s>(&'s self, from: &'s Kustomization<'a>) -> impl Iterator<Item = &'s Kustomization<'a>> {
        let paths = RESOURCES.iter().flat_map(|field| items(&from.tree, field));
        paths.filter_map(move |path| self.at(from, path.as_str()?))
    }

    pub fn closure(&'a self, overlay: &'a Kustomization<'a>) -> Closure<'a> {
        let (mut closure, mut open) = (Closure::default(), vec![overlay]);
        while let Some(kustomization) = open.pop() {
            if !closure.files.insert(kustomization.file) {
                continue;
            }
            closure.kustomizations.push(kustomization);
            for entry in kustomization.tree.entries().filter(|entry| !HARMLESS.contains(&name(entry))) {
                // Kustomize matches the names of fields without regard to case.
                let field = name(entry).to_ascii_lowercase();
                let is_plugin = matches!(&*field, "generators" | "transformers" | "validators");
                let mut paths = Vec::new();
                locations(&entry.value, &field, &mut paths);
                for path in paths {
                    let (inner, file) = (self.at(kustomization, path), self.file_at(kustomization, path));
                    open.extend(inner);
                    closure.files.extend(file.filter(|file| self.texts.folder_and_name(*file).1 != FILE_NAMES[0]));
                    // The configuration of a built-in plugin names further files, which may be URLs.
                    let may_load = is_plugin && file.is_none_or(|file| self.may_load(file));
                    closure.leaves_input |= may_load || is_remote(path) || inner.is_none() && file.is_none();
                }
                closure.leaves_input |= field.starts_with("helm");
            }
        }
        closure
    }

    fn may_load(&self, file: SourceId) -> bool {
        let text = self.texts.text(file);
        text.contains(":/") || text.contains('\\')
    }
}

impl Closure<'_> {
    pub fn mentions_patroni(&self, texts: &Texts<'_>) -> bool {
        self.files.iter().any(|file| mentions_patroni(texts.text(*file)))
    }
}

/// Whether Kustomize would download it, even if a folder has this name.
fn is_remote(path: &str) -> bool {
    path.contains([':', '@', '?']) || path.to_ascii_lowercase().starts_with("github.com")
}

/// The paths and URLs below a field, whose name is in lower case.
fn locations<'n>(node: &'n Node, field: &str, found: &mut Vec<&'n str>) {
    const OTHERS: [&str; 8] =
        ["configurations", "crds", "env", "envs", "generators", "path", "transformers", "validators"];
    match (node.as_str(), field) {
        (Some(text), "files") => found.extend(text.splitn(2, '=').last()),
        (Some(text), "patchesstrategicmerge" | "patches") => found.extend((!text.contains('\n')).then_some(text)),
        (Some(text), _) => found.extend((RESOURCES.contains(&field) || OTHERS.contains(&field)).then_some(text)),
        (None, _) => {
            node.as_sequence().unwrap_or_default().iter().for_each(|item| locations(item, field, found));
            node.entries().for_each(|entry| locations(&entry.value, &name(entry).to_ascii_lowercase(), found));
        }
    }
}
