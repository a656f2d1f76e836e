//! The objects of an overlay, as far as they are known without Kustomize.
//!
//! Patches and generated ConfigMaps are layers, as values files are. What `vars` and `replacements` fill in stays unknown. Names and
//! labels are not transformed.

use std::collections::BTreeSet;

use patrolint_model::bounds::MAX_OBJECTS;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Entry, Node, Span, Style, Value};

use crate::charts::kustomization::{Closure, Kustomization, Kustomizations, RESOURCES};
use crate::charts::patches::Selector;
use crate::charts::settings::signatures;
use crate::charts::values::{items, mapping, merge, nested, text_at};
use crate::charts::writer::Traced;
use crate::charts::{objects, patches, texts, values};

/// So many kustomizations are followed for one overlay, and so many patches are tried on objects.
const MAX_STEPS: usize = 100_000;
const MAX_DEPTH: usize = 16;

const PATCHES: [&str; 3] = ["patchesStrategicMerge", "patches", "patchesJson6902"];
const GENERATORS: [(&str, &str, &str); 2] =
    [("configMapGenerator", "ConfigMap", "data"), ("secretGenerator", "Secret", "stringData")];

#[derive(Default)]
pub(super) struct Overlay {
    pub manifests: Traced,
    /// The files that `manifests` replaces.
    pub inputs: BTreeSet<SourceId>,
}

struct Builder<'a> {
    all: &'a Kustomizations<'a>,
    inputs: BTreeSet<SourceId>,
    /// The values that `replacements` overwrite.
    replaced: Vec<Span>,
    steps: usize,
}

/// Whether a kustomization changes what its files state, so that they cannot be judged as they stand.
pub(super) fn changes_objects(closure: &Closure<'_>) -> bool {
    closure.kustomizations.iter().any(|Kustomization { tree, .. }| {
        let mut generators = GENERATORS.iter().flat_map(|(field, ..)| items(tree, field));
        PATCHES.iter().chain(&["vars", "replacements"]).any(|field| !items(tree, field).is_empty())
            || generators.any(|generator| generator.get("behavior").is_some())
    })
}

/// `None`: it reaches a bound.
pub(super) fn build<'a>(all: &'a Kustomizations<'a>, closure: &Closure<'a>) -> Option<Overlay> {
    let mut builder = Builder { all, inputs: BTreeSet::new(), replaced: Vec::new(), steps: 0 };
    let mut objects = Vec::new();
    builder.add(closure.kustomizations.first()?, &mut objects, 0)?;
    let mut manifests = objects::manifests(all.texts, &objects);
    builder.replaced.iter().for_each(|span| manifests.forget(*span));
    let variables = closure.kustomizations.iter().flat_map(|it| items(&it.tree, "vars"));
    for name in variables.filter_map(|variable| text_at(variable, &["name"])).take(MAX_OBJECTS) {
        manifests.forget_word(&format!("$({name})"));
    }
    Some(Overlay { manifests, inputs: builder.inputs })
}

impl<'a> Builder<'a> {
    fn add(&mut self, kustomization: &Kustomization<'a>, objects: &mut Vec<Node>, depth: usize) -> Option<()> {
        self.spend(MAX_STEPS / MAX_OBJECTS).filter(|()| depth < MAX_DEPTH)?;
        let tree = &kustomization.tree;
        for field in RESOURCES {
            // A component changes the objects before it, also the generated ones.
            if field == "components" {
                self.generate(kustomization, objects);
            }
            for path in items(tree, field).iter().filter_map(Node::as_str) {
                match self.all.at(kustomization, path) {
                    Some(component) if field == "components" => self.add(component, objects, depth + 1)?,
                    Some(base) => {
                        let mut of_base = Vec::new();
                        self.add(base, &mut of_base, depth + 1)?;
                        objects.append(&mut of_base);
                    }
                    None => objects.extend(self.documents(kustomization, path)),
                }
                (objects.len() <= MAX_OBJECTS).then_some(())?;
            }
        }
        for patch in PATCHES.iter().flat_map(|field| items(tree, field)) {
            self.patch(kustomization, patch, objects)?;
        }
        for item in items(tree, "replacements") {
            let of_file = text_at(item, &["path"]).map(|path| self.documents(kustomization, path)).unwrap_or_default();
            let listed = of_file.iter().flat_map(|it| it.as_sequence().unwrap_or(std::slice::from_ref(it)));
            for target in listed.chain([item]).flat_map(|replacement| items(replacement, "targets")) {
                self.spend(objects.len())?;
                self.replace(target, objects);
            }
        }
        Some(())
    }

    fn spend(&mut self, steps: usize) -> Option<()> {
        self.steps += steps;
        (self.steps <= MAX_STEPS).then_some(())
    }

    fn documents(&mut self, kustomization: &Kustomization<'_>, path: &str) -> Vec<Node> {
        let Some(file) = self.all.file_at(kustomization, path) else { return Vec::new() };
        let text = self.all.texts.text(file);
        // Definitions of resources are large, and configure nothing.
        let is_definition = text.contains("kind: CustomResourceDefinition") && !text.contains("\n---");
        let Some(documents) = (!is_definition).then(|| self.all.texts.documents(file)).flatten() else {
            return Vec::new();
        };
        let is_release = |it: &Node| matches!(text_at(it, &["kind"]), Some("HelmRelease" | "Application" | "List"));
        if !documents.iter().any(is_release) && texts::mentions_patroni(text) {
            self.inputs.insert(file);
        }
        documents
    }

    fn patch(&mut self, kustomization: &Kustomization<'_>, item: &Node, objects: &mut [Node]) -> Option<()> {
        let source = item.get("patch").or_else(|| item.get("path")).unwrap_or(item);
        let patches = match source.as_str() {
            Some(path) if !path.contains(['\n', '{']) => self.documents(kustomization, path),
            _ => Vec::from_iter(self.all.texts.embedded(source)),
        };
        for patch in &patches {
            self.spend(objects.len() + 10)?;
            let selector = Selector::of(item.get("target").unwrap_or(patch));
            let selected: Vec<&mut Node> = objects.iter_mut().filter(|object| selector.selects(object)).collect();
            // Its object is in a remote base, or has been renamed. The patch is then judged by itself.
            if selected.is_empty() {
                self.inputs.remove(&patch.span.source);
            }
            selected.into_iter().for_each(|object| patches::apply(object, patch));
        }
        Some(())
    }

    fn replace(&mut self, target: &Node, objects: &[Node]) {
        let Some(selector) = target.get("select").map(Selector::of) else { return };
        for object in objects.iter().filter(|object| selector.selects(object)) {
            for path in items(target, "fieldPaths").iter().filter_map(Node::as_str) {
                self.mark(object, &patches::steps(path));
            }
        }
    }

    fn mark(&mut self, node: &Node, steps: &[String]) {
        let Some((step, rest)) = steps.split_first() else { return self.replaced.push(node.span) };
        let embedded = self.all.texts.embedded(node).filter(|tree| tree.as_str().is_none());
        patches::children(embedded.as_ref().unwrap_or(node), step).into_iter().for_each(|child| self.mark(child, rest));
    }

    fn generate(&mut self, kustomization: &Kustomization<'_>, objects: &mut Vec<Node>) {
        for (field, kind, section) in GENERATORS {
            for generator in items(&kustomization.tree, field) {
                let Some(name) = generator.get("name") else { continue };
                let data = mapping(self.data(kustomization, generator), name.span);
                let is_same =
                    |it: &&mut Node| text_at(it, &["kind"]) == Some(kind) && it.at(&["metadata", "name"]) == Some(name);
                match objects.iter_mut().find(is_same).and_then(|known| known.get_mut(section)) {
                    Some(known) if text_at(generator, &["behavior"]) == Some("merge") => merge(known, &data),
                    Some(known) => *known = data,
                    None => {
                        let word = |text: &str| values::node(Value::String(text.into()), name.span);
                        let mut object = nested(&["apiVersion"], name.span, word("v1"));
                        merge(&mut object, &nested(&["kind"], name.span, word(kind)));
                        merge(&mut object, &nested(&["metadata", "name"], name.span, name.clone()));
                        merge(&mut object, &nested(&[section], name.span, data));
                        objects.push(object);
                    }
                }
            }
        }
    }

    /// The literals, variables and files of a generator.
    fn data(&mut self, kustomization: &Kustomization<'_>, generator: &Node) -> Vec<Entry> {
        let texts = self.all.texts;
        let mut data = Vec::new();
        let paths = items(generator, "envs").iter().chain(generator.get("env")).filter_map(Node::as_str);
        for file in paths.filter_map(|path| self.all.file_at(kustomization, path)) {
            let mut start = 0;
            for line in texts.text(file).split_inclusive('\n') {
                let span = Span::new(file, start, start + line.trim_end().len());
                data.extend(self.assignment(line.trim(), span).filter(|_| !line.trim_start().starts_with('#')));
                start += line.len();
            }
        }
        data.extend(items(generator, "literals").iter().filter_map(|it| self.assignment(it.as_str()?, it.span)));
        for (item, text) in items(generator, "files").iter().filter_map(|item| Some((item, item.as_str()?))) {
            let (key, path) = text.split_once('=').unwrap_or((text.rsplit('/').next().unwrap_or(text), text));
            let Some(file) = self.all.file_at(kustomization, path) else { continue };
            // Other files, and a configuration that is not YAML, are judged by themselves.
            if texts.mapping(file).is_some_and(|tree| 1 < signatures(&tree)) {
                self.inputs.insert(file);
                let content = texts.text(file).trim_start_matches(['\n', '\r']);
                let value = values::node(Value::String(content.into()), Span::new(file, 0, texts.text(file).len()));
                data.push(Entry { key: values::node(Value::String(key.into()), item.span), value, merged: false });
            }
        }
        data
    }

    /// `NAME=value`, which stands at a place.
    fn assignment(&self, text: &str, place: Span) -> Option<Entry> {
        let (name, value) = text.split_once('=')?;
        let value = value.trim_matches(['"', '\'']);
        let written = self.all.texts.slice(place);
        let node = |text: &str, at: Option<usize>| {
            let span = at.map_or(place, |at| Span::new(place.source, place.start + at, place.start + at + text.len()));
            values::node(Value::String(text.into()), span)
        };
        // Without quotes in the file, a value such as `a: b` has to be written with them.
        let value = Node { style: Style::Quoted, ..node(value, written.rfind(value)) };
        Some(Entry { key: node(name, written.find(name)), value, merged: false })
    }
}
