//! Values of the configuration, each with its origin, in dictionaries that keep Python's order.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use crate::source_map::{NOWHERE, SourceId};
use crate::syntax::python;
use crate::syntax::tree::{Entry, Mapping, Node, Span, Style, Value};

/// A value and where it comes from.
#[derive(Clone, Debug)]
pub struct Setting {
    /// What it is.
    pub(crate) content: Content,
    /// Where it comes from; of a section, where it was first mentioned.
    pub origin: Origin,
}

/// What a setting holds.
#[derive(Clone, Debug)]
pub(crate) enum Content {
    /// A scalar or a list, which is taken or replaced as a whole.
    Value(Value),
    /// A dictionary: every entry has an origin of its own.
    Section(Section),
}

/// Where a value comes from.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Origin {
    /// Somebody wrote it.
    Written {
        /// The source that contains it.
        layer: Layer,
        /// Where it stands.
        span: Span,
    },
    /// Patroni's own default.
    Default,
    /// Patroni computes it, from what this text names.
    Computed(String),
}

impl Origin {
    const ADJUSTED: &str = "adjusted: ";

    /// Patroni has changed a written value for this reason.
    pub(super) fn adjustment(reason: &str) -> Self {
        Self::Computed([Self::ADJUSTED, reason].concat())
    }

    /// Whether Patroni has changed the value to make it fit the other settings.
    pub fn is_adjustment(&self) -> bool {
        matches!(self, Self::Computed(text) if text.starts_with(Self::ADJUSTED))
    }
}

/// What a value is written in.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Layer {
    /// A configuration file.
    File,
    /// The environment variable of this name.
    Environment(String),
    /// The document in the environment variable `PATRONI_CONFIGURATION`.
    ConfigurationVariable,
    /// The key `/config` in the DCS.
    Dynamic,
    /// `bootstrap.dcs` of the local configuration, which becomes `/config` when the cluster is initialized.
    Bootstrap,
}

/// A dictionary with an origin for every entry, in the order of first assignment. A copy shares its entries until one of the
/// two changes.
#[derive(Clone, Debug, Default)]
pub struct Section {
    table: Arc<Table>,
    ignores_case: bool,
}

#[derive(Clone, Debug, Default)]
struct Table {
    /// `None`: it was taken out.
    entries: Vec<Option<(Value, Setting)>>,
    /// The places of the entries by the identity of their keys; empty while there are [`FEW`].
    index: BTreeMap<String, usize>,
}

/// So many entries are searched one by one, which is faster than to keep an index.
const FEW: usize = 32;

impl Setting {
    /// Patroni's default `value`.
    pub(crate) fn default_value(value: Value) -> Self {
        Self { content: Content::Value(value), origin: Origin::Default }
    }

    /// An empty section.
    pub(crate) fn empty_section(origin: Origin) -> Self {
        Self { content: Content::Section(Section::default()), origin }
    }

    /// What is written in a tree.
    pub(crate) fn read(node: &Node, layer: &Layer) -> Self {
        let content = match &node.value {
            Value::Mapping(mapping) => Content::Section(Section::read(mapping, layer)),
            value => Content::Value(value.clone()),
        };
        Self { content, origin: Origin::Written { layer: layer.clone(), span: node.span } }
    }

    /// The value without origins.
    pub fn value(&self) -> Value {
        match &self.content {
            Content::Value(value) => value.clone(),
            Content::Section(section) => section.value(),
        }
    }

    /// The scalar or list, if it is one.
    pub fn content_value(&self) -> Option<&Value> {
        match &self.content {
            Content::Value(value) => Some(value),
            Content::Section(_) => None,
        }
    }

    /// The section, if it is one.
    pub fn section(&self) -> Option<&Section> {
        match &self.content {
            Content::Section(section) => Some(section),
            Content::Value(_) => None,
        }
    }

    /// The section to change, if it is one.
    pub(crate) fn section_mut(&mut self) -> Option<&mut Section> {
        match &mut self.content {
            Content::Section(section) => Some(section),
            Content::Value(_) => None,
        }
    }

    /// The settings in it, each with its route behind `path`, in order; itself if it is no section, or an empty one.
    pub(crate) fn leaves(&self, path: &[String]) -> Vec<(Vec<String>, &Self)> {
        match self.section().filter(|section| !section.is_empty()) {
            Some(section) => section.leaves_below(path),
            None => vec![(path.to_vec(), self)],
        }
    }

    /// `bool(value)`
    pub fn is_truthy(&self) -> bool {
        match &self.content {
            Content::Value(value) => python::truthy(value),
            Content::Section(section) => !section.is_empty(),
        }
    }

    /// Whether it is `None`.
    pub fn is_null(&self) -> bool {
        matches!(self.content, Content::Value(Value::Null))
    }

    /// The string, if it is one.
    pub fn as_str(&self) -> Option<&str> {
        match &self.content {
            Content::Value(Value::String(text)) => Some(text),
            _ => None,
        }
    }
}

impl Section {
    /// A dictionary whose keys compare without regard to case, like `CaseInsensitiveDict`.
    pub(crate) fn ignoring_case() -> Self {
        Self { ignores_case: true, ..Self::default() }
    }

    /// What is written in a mapping.
    pub(crate) fn read(mapping: &Mapping, layer: &Layer) -> Self {
        let table = Table { entries: Vec::with_capacity(mapping.entries.len()), index: BTreeMap::new() };
        let mut section = Self { table: Arc::new(table), ignores_case: false };
        for entry in mapping.effective() {
            section.insert(entry.key.value.clone(), Setting::read(&entry.value, layer));
        }
        section
    }

    /// Whether nothing is in it.
    pub fn is_empty(&self) -> bool {
        self.iter().next().is_none()
    }

    /// The entries in order.
    pub fn iter(&self) -> impl Iterator<Item = (&Value, &Setting)> {
        self.table.entries.iter().flatten().map(|(key, setting)| (key, setting))
    }

    /// Every setting in it that is no section, or an empty one, with its route, in order.
    pub fn leaves(&self) -> Vec<(Vec<String>, &Setting)> {
        self.leaves_below(&[])
    }

    fn leaves_below(&self, path: &[String]) -> Vec<(Vec<String>, &Setting)> {
        self.iter().flat_map(|(key, setting)| setting.leaves(&[path, &[python::str(key)]].concat())).collect()
    }

    /// The entries in order, to change.
    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (&Value, &mut Setting)> {
        Arc::make_mut(&mut self.table).entries.iter_mut().flatten().map(|(key, setting)| (&*key, setting))
    }

    /// The entries in order, for good.
    pub(crate) fn into_entries(self) -> impl Iterator<Item = (Value, Setting)> {
        Arc::unwrap_or_clone(self.table).entries.into_iter().flatten()
    }

    /// The entry of a string key.
    pub fn get(&self, name: &str) -> Option<&Setting> {
        let at = self.position(&self.identity_of_name(name))?;
        self.table.entries[at].as_ref().map(|(_, setting)| setting)
    }

    /// The key as it is kept, and the entry, of a string key.
    pub fn entry(&self, name: &str) -> Option<(&Value, &Setting)> {
        let at = self.position(&self.identity_of_name(name))?;
        self.table.entries[at].as_ref().map(|(key, setting)| (key, setting))
    }

    /// The entry of a string key, to change.
    pub(crate) fn get_mut(&mut self, name: &str) -> Option<&mut Setting> {
        let at = self.position(&self.identity_of_name(name))?;
        Arc::make_mut(&mut self.table).entries[at].as_mut().map(|(_, setting)| setting)
    }

    /// The entry of a key.
    pub(crate) fn find(&self, key: &Value) -> Option<&Setting> {
        let at = self.position(&self.identity(key))?;
        self.table.entries[at].as_ref().map(|(_, setting)| setting)
    }

    /// The entry of a key, to change.
    pub(crate) fn find_mut(&mut self, key: &Value) -> Option<&mut Setting> {
        let at = self.position(&self.identity(key))?;
        Arc::make_mut(&mut self.table).entries[at].as_mut().map(|(_, setting)| setting)
    }

    /// The entry at a route of string keys.
    pub fn at(&self, route: &[&str]) -> Option<&Setting> {
        let (first, rest) = route.split_first()?;
        rest.iter().try_fold(self.get(first)?, |setting, name| setting.section()?.get(name))
    }

    /// Sets a string key; gives back what it replaced.
    pub(crate) fn set(&mut self, name: &str, setting: Setting) -> Option<Setting> {
        self.insert(Value::String(name.into()), setting)
    }

    /// Sets a key; gives back what it replaced.
    pub(crate) fn insert(&mut self, key: Value, setting: Setting) -> Option<Setting> {
        let Some(at) = self.position(&self.identity(&key)) else {
            self.push(key, setting);
            return None;
        };
        let table = Arc::make_mut(&mut self.table);
        let (known, old) = table.entries[at].take()?;
        // A plain dictionary keeps the key that it has; one that ignores case takes the new spelling.
        table.entries[at] = Some((if self.ignores_case { key } else { known }, setting));
        Some(old)
    }

    /// Takes a string key out.
    pub(crate) fn remove(&mut self, name: &str) -> Option<Setting> {
        self.take(&Value::String(name.into()))
    }

    /// Takes a key out.
    pub(crate) fn take(&mut self, key: &Value) -> Option<Setting> {
        let identity = self.identity(key);
        let at = self.position(&identity)?;
        let table = Arc::make_mut(&mut self.table);
        table.index.remove(&*identity);
        table.entries[at].take().map(|(_, setting)| setting)
    }

    /// The entry of a string key; `default` is put there if it has none.
    pub(crate) fn or_insert(&mut self, name: &str, default: impl FnOnce() -> Setting) -> &mut Setting {
        if self.get(name).is_none() {
            self.set(name, default());
        }
        self.get_mut(name).expect("it was put there if it was not")
    }

    /// The origins of sections that stand at several places, as aliases make them.
    pub(crate) fn repeated_sections(&self) -> HashSet<Origin> {
        let (mut seen, mut repeated) = (HashSet::new(), HashSet::new());
        self.each_section(&mut |setting| {
            if matches!(setting.origin, Origin::Written { .. }) && !seen.insert(setting.origin.clone()) {
                repeated.insert(setting.origin.clone());
            }
        });
        repeated
    }

    fn each_section(&self, visit: &mut impl FnMut(&Setting)) {
        for (_, setting) in self.iter() {
            if let Some(section) = setting.section() {
                visit(setting);
                section.each_section(visit);
            }
        }
    }

    /// The routes of all sections in it.
    pub(crate) fn section_paths(&self) -> Vec<Vec<String>> {
        let mut paths = Vec::new();
        for (key, setting) in self.iter() {
            let Some(section) = setting.section() else { continue };
            let key = python::str(key);
            paths.extend(section.section_paths().into_iter().map(|mut path| {
                path.insert(0, key.clone());
                path
            }));
            paths.push(vec![key]);
        }
        paths
    }

    /// Puts a section to every place that has its origin.
    pub(crate) fn replace_alike(&mut self, new: &Setting) {
        for (_, setting) in self.iter_mut() {
            if setting.section().is_some() && setting.origin == new.origin {
                *setting = new.clone();
            } else if let Some(section) = setting.section_mut() {
                section.replace_alike(new);
            }
        }
    }

    /// Makes everything in it count as written in `layer`; what Patroni computes stays as it is.
    pub(crate) fn change_layer(&mut self, layer: &Layer) {
        for (_, setting) in self.iter_mut() {
            if let Origin::Written { layer: old, .. } = &mut setting.origin {
                *old = layer.clone();
            }
            if let Some(section) = setting.section_mut() {
                section.change_layer(layer);
            }
        }
    }

    /// The dictionary as a tree, its keys where their values are written; `source` is where it is of itself.
    pub(crate) fn tree(&self, source: SourceId) -> Node {
        let node = |value: Value, span: Span| Node { value, span, style: Style::Block };
        let entries = self.iter().map(|(key, setting)| {
            let span = match &setting.origin {
                Origin::Written { span, .. } => *span,
                Origin::Default | Origin::Computed(_) => Span::new(source, 0, 0),
            };
            let value = match &setting.content {
                Content::Section(section) => Node { span, ..section.tree(source) },
                Content::Value(value) => node(value.clone(), span),
            };
            Entry { key: node(key.clone(), span), value, merged: false }
        });
        node(Value::Mapping(Mapping { entries: entries.collect() }), Span::new(source, 0, 0))
    }

    /// The dictionary without origins.
    pub fn value(&self) -> Value {
        let nowhere = Span::new(NOWHERE, 0, 0);
        let node = |value: Value| Node { value, span: nowhere, style: Style::Plain };
        let entries = self.iter().map(|(key, setting)| Entry {
            key: node(key.clone()),
            value: node(setting.value()),
            merged: false,
        });
        Value::Mapping(Mapping { entries: entries.collect() })
    }

    /// Adds a key that it does not have.
    fn push(&mut self, key: Value, setting: Setting) {
        let at = self.table.entries.len();
        Arc::make_mut(&mut self.table).entries.push(Some((key, setting)));
        if FEW <= at {
            let new = self.table.entries.iter().enumerate().skip(if at == FEW { 0 } else { at });
            let new = new.filter_map(|(at, entry)| Some((self.identity(&entry.as_ref()?.0).into_owned(), at)));
            let new: Vec<_> = new.collect();
            Arc::make_mut(&mut self.table).index.extend(new);
        }
    }

    fn position(&self, identity: &str) -> Option<usize> {
        if FEW < self.table.entries.len() {
            return self.table.index.get(identity).copied();
        }
        let is_name = !identity.starts_with('#');
        self.table.entries.iter().position(|entry| match entry {
            Some((Value::String(name), _)) if is_name && !self.ignores_case => name.as_str() == identity,
            Some((Value::String(name), _)) if is_name && name.is_ascii() => name.eq_ignore_ascii_case(identity),
            Some((key, _)) => self.identity(key) == identity,
            None => false,
        })
    }

    fn identity<'k>(&self, key: &'k Value) -> Cow<'k, str> {
        Cow::Owned(match key {
            Value::Null => "#none".to_owned(),
            Value::Bool(value) => format!("#{}", i128::from(*value)),
            Value::Int(value) => format!("#{value}"),
            Value::Float(value) if *value as i128 as f64 == *value => format!("#{}", *value as i128),
            Value::Float(value) => format!("#f{}", value.to_bits()),
            Value::String(text) => return self.identity_of_name(text),
            Value::Secret(secret) => return self.identity(secret.expose()),
            other => format!("#{}{}", python::type_name(other), python::exposed(other)),
        })
    }

    /// Nearly every name is its own identity; those of other keys begin with a single `#`.
    fn identity_of_name<'k>(&self, name: &'k str) -> Cow<'k, str> {
        let is_folded = !self.ignores_case || name.bytes().all(|byte| byte.is_ascii() && !byte.is_ascii_uppercase());
        let name = if is_folded { Cow::Borrowed(name) } else { Cow::Owned(name.to_lowercase()) };
        if name.starts_with('#') { Cow::Owned(format!("#{name}")) } else { name }
    }
}
