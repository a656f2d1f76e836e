//! Values that only the deployment fills in. The merge works with letters in their place, so its result is corrected here before anybody sees it.

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};

use crate::config::effective::{Because, Content, DynamicUse, Effective, Origin, Section, Setting, Unused, identity};
use crate::source_map::SourceMap;
use crate::syntax::python;
use crate::syntax::tree::{Node, Span, Value};

/// The paths of the settings whose values are unknown.
#[derive(Debug, Default)]
pub struct UnknownSettings(BTreeSet<Vec<String>>);

impl UnknownSettings {
    /// Whether the setting at this path is one of them.
    pub fn contains(&self, path: &[String]) -> bool {
        self.0.contains(&Self::key(path))
    }

    fn insert(&mut self, path: &[String]) {
        self.0.insert(Self::key(path));
    }

    fn key(path: &[String]) -> Vec<String> {
        identity(path).into_iter().map(Cow::into_owned).collect()
    }
}

/// Whether the deployment fills in a part of the value, or decides whether its line is there.
pub fn is_unknown(setting: &Setting, sources: &SourceMap) -> bool {
    is_filled_in(setting, sources) || is_conditional(setting, sources)
}

fn is_filled_in(setting: &Setting, sources: &SourceMap) -> bool {
    let Origin::Written { span, .. } = &setting.origin else { return false };
    sources.get(span.source).is_filled_in(span.start, span.end)
}

fn is_conditional(setting: &Setting, sources: &SourceMap) -> bool {
    matches!(&setting.origin, Origin::Written { span, .. } if sources.get(span.source).condition(span.start).is_some())
}

/// The value with the origin of each unknown part in its place, such as `{{ address }}:8008`. Secrets stay masked.
pub fn with_origins(setting: &Setting, sources: &SourceMap) -> Value {
    let mut value = setting.value();
    if let Origin::Written { span, .. } = &setting.origin {
        restore(&mut value, *span, sources);
    }
    value
}

fn restore(value: &mut Value, span: Span, sources: &SourceMap) {
    let Some(unknown) = sources.unknown_value(span.source, span.start..span.end) else { return };
    let restore_node = |node: &mut Node| restore(&mut node.value, node.span, sources);
    match value {
        Value::Secret(_) => {}
        // The items that Patroni makes of one variable have no places of their own.
        Value::Sequence(items) if items.len() == 1 || items.iter().all(|item| item.span != span) => {
            items.iter_mut().for_each(restore_node)
        }
        Value::Mapping(mapping) => {
            mapping.entries.iter_mut().flat_map(|entry| [&mut entry.key, &mut entry.value]).for_each(restore_node)
        }
        _ => *value = Value::String(unknown.shown.into()),
    }
}

impl Effective {
    /// Whether Patroni may reject the dynamic configuration only for the letters in it.
    pub fn has_unknown_dynamic(&self, sources: &SourceMap) -> bool {
        let is_cause = |it: &Unused| it.because == Because::Rejected && is_filled_in(&it.setting, sources);
        matches!(self.dynamic, DynamicUse::Rejected(_)) && self.unused.iter().any(is_cause)
    }

    /// Puts origins in place of the letters, and takes back what was concluded from them. `documents` are the node's files.
    pub fn mark_unknown(&mut self, documents: &[&Node], sources: &SourceMap) -> UnknownSettings {
        let mut restorer = Restorer { sources, keys: HashMap::new(), unknown: UnknownSettings::default() };
        documents.iter().for_each(|document| restorer.collect_keys(document));
        self.take_back_defaults(&mut restorer);
        restorer.section(&mut self.settings, &[]);
        for Unused { path, setting, .. } in &mut self.unused {
            if let Some((last, key)) = path.last_mut().zip(restorer.key_of(setting)) {
                *last = key;
            }
            restorer.value(setting);
        }
        self.derive_parameters(&mut restorer.unknown, sources);
        restorer.unknown
    }

    /// Patroni uses its default for a value that it cannot read, but it never sees the letters.
    fn take_back_defaults(&mut self, restorer: &mut Restorer<'_>) {
        let has_unknown_dynamic = self.has_unknown_dynamic(restorer.sources);
        self.unused.retain(|Unused { path, setting, because }| {
            let is_unjudged = match because {
                Because::Refused(_) | Because::Unreadable(_) => is_filled_in(setting, restorer.sources),
                Because::Rejected => has_unknown_dynamic,
                _ => false,
            };
            let default = at_mut(&mut self.settings, path).filter(|it| is_unjudged && it.origin == Origin::Default);
            let Some(default) = default else { return true };
            *default = setting.clone();
            restorer.unknown.insert(path);
            false
        });
        // `postgresql` has copies of these settings.
        for name in ["ttl", "loop_wait", "retry_timeout"] {
            let of_copy = path(&format!("postgresql.{name}"));
            let timing = self.settings.get(name).filter(|_| restorer.unknown.contains(&path(name)));
            if let Some((timing, copy)) = timing.cloned().zip(at_mut(&mut self.settings, &of_copy)) {
                *copy = timing;
                restorer.unknown.insert(&of_copy);
            }
        }
    }

    /// What Patroni computes from an unknown value is unknown, too. It is shown as that value.
    fn derive_parameters(&mut self, unknown: &mut UnknownSettings, sources: &SourceMap) {
        for (name, from) in
            [("cluster_name", "scope"), ("listen_addresses", "postgresql.listen"), ("port", "postgresql.listen")]
        {
            let Some((_, given)) = self.find(from).filter(|_| unknown.contains(&path(from))) else { continue };
            let is_certain_line = !is_conditional(given, sources);
            let given = given.value();
            let text = python::str(&given);
            let address = text.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok());
            let value = match (name, address) {
                ("port", Some(_)) if is_certain_line => continue,
                ("listen_addresses", Some((host, _))) => Value::String(host.into()),
                _ => given,
            };
            let parameters = at_mut(&mut self.settings, &path("postgresql.parameters"));
            let Some(parameters) = parameters.and_then(Setting::section_mut) else { return };
            let origin = Origin::Computed(format!("set from {from}"));
            parameters.set(name, Setting { content: Content::Value(value), origin });
            unknown.insert(&path(&format!("postgresql.parameters.{name}")));
        }
    }
}

struct Restorer<'a> {
    sources: &'a SourceMap,
    /// The unknown keys, by the places of their values.
    keys: HashMap<Span, String>,
    unknown: UnknownSettings,
}

impl Restorer<'_> {
    fn collect_keys(&mut self, node: &Node) {
        for entry in node.as_mapping().into_iter().flat_map(|mapping| &mapping.entries) {
            let Span { source, start, end } = entry.key.span;
            if let Some(key) = self.sources.unknown_value(source, start..end) {
                self.keys.insert(entry.value.span, key.shown);
            }
            self.collect_keys(&entry.value);
        }
    }

    fn key_of(&self, setting: &Setting) -> Option<String> {
        let Origin::Written { span, .. } = &setting.origin else { return None };
        self.keys.get(span).cloned()
    }

    fn value(&self, setting: &mut Setting) {
        if setting.section().is_none() {
            setting.content = Content::Value(with_origins(setting, self.sources));
        }
    }

    fn section(&mut self, section: &mut Section, above: &[String]) {
        let renamed = section.iter().filter_map(|(key, setting)| Some((key.clone(), self.key_of(setting)?)));
        for (letters, name) in Vec::from_iter(renamed) {
            if let Some(setting) = section.take(&letters) {
                section.set(&name, setting);
            }
        }
        for (key, setting) in section.iter_mut() {
            let path = [above, &[python::str(key)]].concat();
            if let Some(section) = setting.section_mut() {
                self.section(section, &path);
            } else if is_unknown(setting, self.sources) || self.key_of(setting).is_some() {
                self.value(setting);
                self.unknown.insert(&path);
            }
        }
    }
}

fn path(key: &str) -> Vec<String> {
    key.split('.').map(str::to_owned).collect()
}

fn at_mut<'a>(section: &'a mut Section, path: &[String]) -> Option<&'a mut Setting> {
    let (first, rest) = path.split_first()?;
    rest.iter().try_fold(section.get_mut(first)?, |setting, name| setting.section_mut()?.get_mut(name))
}
