//! The effective configuration of nodes, for people, for YAML readers and for programs.

pub mod json;
pub mod yaml;

use std::collections::BTreeSet;
use std::io::{self, Write};

use crate::evidence::node_configuration::NodeConfiguration;
use crate::input::source_map::SourceMap;
use crate::model::cluster::Raised;
use crate::model::config::effective::{Because, DynamicUse, Effective, Layer, Origin, Setting};
use crate::model::config::schema::{self, Document, Key};
use crate::model::postgresql::parameter::Parameter;
use crate::parse::tree::{Span, Value};
use crate::report::terminal::Look;
use crate::words;

/// What `patrolint show config` reports.
#[derive(Debug)]
pub struct Report<'a> {
    /// The nodes, each with its configuration.
    pub nodes: Vec<Shown<'a>>,
    /// The setting to show alone.
    pub key: Option<&'a str>,
    /// The texts that values come from.
    pub(crate) sources: &'a SourceMap,
}

/// A setting that neither exists nor is written anywhere.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownKey<'a> {
    /// What was asked for.
    pub key: &'a str,
    /// The existing setting that is most alike.
    pub nearest: Option<String>,
}

/// One node to be shown.
#[derive(Debug)]
pub struct Shown<'a> {
    /// What its configuration is made of.
    pub(crate) node: NodeConfiguration<'a>,
    /// What its daemon uses, or why it does not start.
    pub effective: Result<Effective, Raised>,
}

/// Works out what the daemons of these nodes use; `key` is the setting to show alone.
pub fn shown<'a>(nodes: Vec<NodeConfiguration<'a>>, key: Option<&'a str>, sources: &'a SourceMap) -> Report<'a> {
    let nodes = nodes.into_iter().map(|node| Shown { effective: node.effective(), node }).collect();
    Report { nodes, key, sources }
}

impl Shown<'_> {
    /// Whether `bootstrap.dcs` may be rejected only for what stands in for its unknown values.
    fn has_unknown_dynamic(&self, sources: &SourceMap) -> bool {
        let mut unused = self.effective.iter().flat_map(|effective| &effective.unused);
        unused.any(|it| it.because == Because::Rejected && unknown_value(&it.setting, sources).is_some())
    }
}

/// The origin of a text that only the deployment fills in, such as `{{ address }}:8008`.
fn unknown_value(setting: &Setting, sources: &SourceMap) -> Option<Value> {
    let (Origin::Written { span, .. }, Value::String(_)) = (&setting.origin, setting.value()) else { return None };
    Some(Value::String(sources.unknown_value(span.source, span.start..span.end)?.shown.as_str().into()))
}

impl<'a> Report<'a> {
    /// Whether Patroni starts on every node, and uses the dynamic configuration.
    pub fn is_sound(&self) -> bool {
        let is_sound = |shown: &Shown<'_>| {
            shown.has_unknown_dynamic(self.sources)
                || shown.effective.as_ref().is_ok_and(|effective| !matches!(effective.dynamic, DynamicUse::Rejected(_)))
        };
        self.nodes.iter().all(is_sound)
    }

    /// The setting to show, if Patroni has none of this name and no node has it written.
    pub fn unknown_key(&self) -> Option<UnknownKey<'a>> {
        let key = self.key?;
        let path: Vec<String> = key.split('.').map(str::to_owned).collect();
        let is_written = |effective: &Effective| {
            effective.find(key).is_some() || effective.unused.iter().any(|unused| unused.path.starts_with(&path))
        };
        if self.nodes.iter().flat_map(|shown| &shown.effective).any(is_written) {
            return None;
        }
        let nearest = nearest(key);
        let path: Vec<&str> = key.split('.').collect();
        let exists =
            [Document::Local, Document::Dynamic].iter().any(|document| schema::find(*document, &path).is_some());
        (nearest.is_some() || !exists).then_some(UnknownKey { key, nearest })
    }

    /// Writes it as YAML, the origin of every value in a comment.
    ///
    /// # Errors
    ///
    /// The writer fails.
    pub fn write_yaml(&self, look: Look, out: &mut impl Write) -> io::Result<()> {
        match self.key {
            Some(key) => yaml::write_key(&self.nodes, key, self.sources, look, out),
            None => yaml::write(&self.nodes, self.sources, look, out),
        }
    }
}

/// Where a value comes from, in words; files by their whole name.
fn origin(origin: &Origin, sources: &SourceMap) -> String {
    origin_below(origin, sources, "")
}

/// The same, files named as seen from `folder`.
pub(in crate::report) fn origin_below(origin: &Origin, sources: &SourceMap, folder: &str) -> String {
    let place = |span| place(span, sources, folder);
    match origin {
        Origin::Default => "default".to_owned(),
        Origin::Computed(reason) => reason.clone(),
        Origin::Written { layer, span } => match layer {
            Layer::Environment(variable) => format!("{variable} in {}", place(*span)),
            Layer::Bootstrap => format!("bootstrap.dcs in {}", place(*span)),
            Layer::File | Layer::ConfigurationVariable | Layer::Dynamic => place(*span),
        },
    }
}

/// The name of the text, and the line where it has several.
fn place(span: Span, sources: &SourceMap, folder: &str) -> String {
    let span = span.editable(sources);
    let source = sources.get(span.source);
    let name = source.name.strip_prefix(folder).unwrap_or(&source.name);
    match source.has_lines {
        true => format!("{name}:{}", source.line_of(span.start)),
        false => name.to_owned(),
    }
}

/// Why a value is not used, in words that follow it.
pub(in crate::report) fn because(because: &Because, sources: &SourceMap, folder: &str) -> String {
    let origin = |by| origin_below(by, sources, folder);
    match because {
        Because::Overridden(Origin::Computed(reason)) => format!("overridden, {reason}"),
        Because::Overridden(by) => format!("overridden by {}", origin(by)),
        Because::Repeated(by) => format!("the same as in {}", origin(by)),
        Because::Removed(by) => format!("removed by the null in {}", origin(by)),
        Because::DynamicOnly => "not used: only the dynamic configuration can set it".to_owned(),
        Because::LocalOnly => "not used: only the local configuration can set it".to_owned(),
        Because::Unread => "not used: Patroni does not read it from the dynamic configuration".to_owned(),
        Because::Refused(wants) => format!("not used: {wants}"),
        Because::Unreadable(default) => {
            format!("not used: Patroni cannot read it and uses the default, {default}")
        }
        Because::StandbyCluster => "not used: a standby cluster has no synchronous mode".to_owned(),
        Because::Adjusted(rule) => format!("adjusted: {rule}"),
        Because::SetFrom(setting) => format!("not used: Patroni sets it from {setting}"),
        Because::Rejected => "not used: Patroni rejects the whole dynamic configuration".to_owned(),
        Because::Initialized => {
            "not used: the cluster is initialized, and only its dynamic configuration counts".to_owned()
        }
        Because::NoConnectionParameter => {
            "not used: this Patroni version does not use it as a connection parameter".to_owned()
        }
        Because::OldAuthentication => {
            "not used: without postgresql.authentication Patroni decides by postgresql.pg_rewind".to_owned()
        }
        Because::FileGiven => "not used: there is a configuration file".to_owned(),
        Because::VariableGiven => "not used: PATRONI_CONFIGURATION is the whole configuration".to_owned(),
        Because::UnknownVariable => "not used: this Patroni version reads no variable of this name".to_owned(),
        Because::RenamedVariable(name) => format!("not used: {name} is set as well"),
        Because::Unparsable => "not used: Patroni cannot parse this text".to_owned(),
    }
}

/// Which dynamic configuration counts, in words; `None` where that is plain.
fn dynamic_remark(shown: &Shown<'_>, sources: &SourceMap) -> Option<String> {
    let dynamic = match &shown.effective {
        Ok(effective) => &effective.dynamic,
        Err(_) => return None,
    };
    match dynamic {
        DynamicUse::Stored => None,
        DynamicUse::Bootstrap => Some(
            "the input holds no dynamic configuration of the cluster: bootstrap.dcs is taken for it, which counts only \
             until the cluster is initialized"
                .to_owned(),
        ),
        DynamicUse::Unknown => {
            Some("the input contains no dynamic configuration of the cluster: defaults are used instead".to_owned())
        }
        DynamicUse::Rejected(_) if shown.has_unknown_dynamic(sources) => Some(
            "only the deployment fills in some values of bootstrap.dcs, so the defaults are shown for all of it".to_owned(),
        ),
        DynamicUse::Rejected(raised) => Some(format!(
            "Patroni rejects the dynamic configuration ({raised}): it goes on with what it used before, after a restart \
             with the defaults that are shown"
        )),
    }
}

/// The name of a node's release.
fn release(node: &NodeConfiguration<'_>) -> String {
    match node.is_version_told {
        true => format!("Patroni {}", words::release(node.version)),
        false => format!("Patroni {} (assumed)", node.version),
    }
}

/// A route as users write it.
fn key(path: &[String]) -> String {
    path.join(".")
}

/// The setting whose name is most alike to one that neither is set nor exists.
fn nearest(asked: &str) -> Option<String> {
    let path: Vec<&str> = asked.split('.').collect();
    let exists = |document| schema::find(document, &path).is_some_and(|key| !key.path.ends_with('*'));
    if exists(Document::Local) || exists(Document::Dynamic) {
        return None;
    }
    let mut known: BTreeSet<String> = BTreeSet::new();
    for document in [Document::Local, Document::Dynamic] {
        known.extend(schema::keys_of(document).flat_map(Key::expansions).map(|path| path.join(".")));
    }
    let parameters = match path.as_slice() {
        ["postgresql", "parameters", name] => Parameter::nearest(name, None),
        _ => None,
    };
    known.extend(parameters.map(|name| format!("postgresql.parameters.{name}")));
    let is_name = |name: &&String| !name.contains('*') && !name.contains('[');
    let alike = known.iter().filter(is_name).map(|name| (strsim::damerau_levenshtein(asked, name), name));
    let alike =
        alike.filter(|(distance, name)| *distance <= 2 && 2 * distance < name.len()).min().map(|(_, name)| name);
    // The name alone, without the section that it stands in.
    let ending = || {
        let mut ending = known.iter().filter(is_name).filter(|name| name.rsplit('.').next() == Some(asked));
        ending.next().filter(|_| ending.next().is_none())
    };
    alike.or_else(ending).cloned()
}
