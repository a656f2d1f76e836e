//! The effective configuration of nodes, for people, for YAML readers and for programs.

pub mod json;
pub mod yaml;

use std::collections::BTreeSet;

use patrolint_answer::names;
use patrolint_evidence::node_configuration::NodeConfiguration;
use patrolint_model::cluster::Raised;
use patrolint_model::config::effective::unknown::{UnknownSettings, is_unknown};
use patrolint_model::config::effective::{Because, DynamicUse, Effective, Environment, Layer, Origin, Unused};
use patrolint_model::config::schema;
use patrolint_model::config::schema::{Document, Key};
use patrolint_model::postgresql::parameter::Parameter;
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::tree::Span;

/// What `patrolint show config` reports.
#[derive(Debug)]
pub struct Report<'a> {
    /// The nodes, each with its configuration.
    pub nodes: Vec<Shown<'a>>,
    /// The setting to show alone.
    pub(crate) key: Option<&'a str>,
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
    pub node: NodeConfiguration<'a>,
    /// What its daemon uses, or why it does not start. See also [`Shown::is_unknown`].
    pub(crate) effective: Result<Effective, Raised>,
    unknown: UnknownSettings,
    /// Whether `bootstrap.dcs` may be rejected only for what stands in for its unknown values.
    has_unknown_dynamic: bool,
    /// Whether the whole configuration may be refused only for that.
    is_unevaluated: bool,
    /// Whether another program may add settings.
    is_open: bool,
}

/// Works out what the daemons of these nodes use; `key` is the setting to show alone.
pub fn shown<'a>(nodes: Vec<NodeConfiguration<'a>>, key: Option<&'a str>, sources: &'a SourceMap) -> Report<'a> {
    Report { nodes: nodes.into_iter().map(|node| Shown::new(node, sources)).collect(), key, sources }
}

impl<'a> Shown<'a> {
    fn new(node: NodeConfiguration<'a>, sources: &SourceMap) -> Self {
        let files = node.files.as_deref().unwrap_or_default();
        let documents = Vec::from_iter(files.iter().filter_map(|file| file.document.as_ref()));
        let mut texts = files.iter().map(|file| file.source).chain(node.environment.map(Environment::source));
        let mut effective = node.effective();
        let is_unevaluated = effective.is_err() && texts.any(|text| sources.get(text).is_filled_in(0, usize::MAX));
        let has_unknown_dynamic = effective.as_ref().is_ok_and(|it| it.has_unknown_dynamic(sources));
        let unknown = effective.as_mut().map(|it| it.mark_unknown(&documents, sources)).unwrap_or_default();
        let is_open = files.iter().any(|file| !sources.get(file.source).is_whole());
        Self { node, effective, unknown, has_unknown_dynamic, is_unevaluated, is_open }
    }

    /// Whether only the deployment decides the setting at this path. Its value is then what is written, such as `{{ address }}:8008`.
    pub(crate) fn is_unknown(&self, path: &[String]) -> bool {
        self.unknown.contains(path)
    }

    fn why_unused(&self, unused: &Unused, sources: &SourceMap, folder: &str) -> String {
        match unused.because {
            Because::Rejected if self.has_unknown_dynamic => "not evaluated".to_owned(),
            Because::Unparsable | Because::Refused(_) if is_unknown(&unused.setting, sources) => {
                "not evaluated".to_owned()
            }
            _ => because(&unused.because, sources, folder),
        }
    }
}

impl<'a> Report<'a> {
    /// Whether Patroni is known not to start on a node, or to reject the dynamic configuration.
    pub fn is_refused(&self) -> bool {
        self.nodes.iter().any(|shown| match &shown.effective {
            Ok(effective) => matches!(effective.dynamic, DynamicUse::Rejected(_)) && !shown.has_unknown_dynamic,
            Err(_) => !shown.is_unevaluated,
        })
    }

    /// Whether the configuration of a node could not be evaluated.
    pub fn is_unevaluated(&self) -> bool {
        self.nodes.iter().any(|shown| shown.is_unevaluated)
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
}

/// Where a value comes from, in words; files are named as seen from `folder`.
pub fn origin_below(origin: &Origin, sources: &SourceMap, folder: &str) -> String {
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
pub fn because(because: &Because, sources: &SourceMap, folder: &str) -> String {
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
fn dynamic_remark(shown: &Shown<'_>) -> Option<String> {
    match &shown.effective.as_ref().ok()?.dynamic {
        DynamicUse::Stored => None,
        DynamicUse::Bootstrap => Some(
            "the input holds no dynamic configuration of the cluster: bootstrap.dcs is taken for it, which counts only \
             until the cluster is initialized"
                .to_owned(),
        ),
        DynamicUse::Unknown => {
            Some("the input contains no dynamic configuration of the cluster: defaults are used instead".to_owned())
        }
        DynamicUse::Rejected(_) if shown.has_unknown_dynamic => Some(
            "only the deployment fills in some values of bootstrap.dcs, so it is unknown whether Patroni accepts it".to_owned(),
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
        true => format!("Patroni {}", names::release(node.version)),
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
