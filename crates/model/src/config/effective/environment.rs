//! The environment of the daemon: variables from a file, and the configuration that Patroni makes of them.

use std::collections::{HashMap, HashSet};

use crate::behaviour::{Behaviour, Behaviours};
use crate::cluster::Raised;
use crate::config::effective::merge::Merger;
use crate::config::effective::section::{Layer, Origin, Section, Setting};
use crate::config::effective::{Because, Unused};
use crate::config::schema;
use crate::config::schema::{Document, Environment as Name, Key, VariableKind};
use crate::disclosure;
use crate::secrets::masked;
use crate::secrets::{Kept, hidden, prose};
use crate::source_map::{SourceId, SourceMap};
use crate::syntax::environment::{Assignment, Variables, read};
use crate::syntax::tree::{Node, Span, Style, Value};
use crate::syntax::yaml::YamlError;
use crate::syntax::{python, yaml};
use crate::version::PatroniVersion;

/// What every variable of Patroni begins with.
const PREFIX: &str = "PATRONI_";

/// The variable that holds a whole configuration.
const CONFIGURATION: &str = "PATRONI_CONFIGURATION";

/// The environment that a node's Patroni runs in.
#[derive(Clone)]
pub struct Environment {
    /// The text of the variables.
    source: SourceId,
    /// The variables by name, in the order in which they were first set.
    variables: Vec<Variable>,
    /// Names on lines that set nothing.
    strays: Vec<Span>,
    index: HashMap<String, usize>,
    /// The document in `PATRONI_CONFIGURATION`, if it is not empty.
    document: Option<Result<Node, YamlError>>,
    /// Whether there are no other variables: what starts a container may add some.
    is_whole: bool,
}

/// An environment variable.
#[derive(Clone)]
pub struct Variable {
    /// Name of the variable.
    pub name: String,
    /// As it is, secrets included.
    value: String,
    /// Where the value stands.
    pub span: Span,
}

impl Variable {
    /// Whether its value is empty.
    pub fn is_empty(&self) -> bool {
        self.value.is_empty()
    }
}

impl std::fmt::Debug for Environment {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_list().entries(self.variables().map(|variable| &variable.name)).finish()
    }
}

impl Environment {
    /// Reads the variables of a file (`KEY=value` lines, as `EnvironmentFile=` of systemd and `--env-file` of Docker take
    /// them) and adds its text to `sources`, secrets masked.
    pub fn read(sources: &mut SourceMap, name: &str, content: &str) -> Self {
        let source = sources.add(name, content);
        let Variables { assignments, strays } = read(content);
        let strays = strays.into_iter().filter(|range| content[range.clone()].starts_with(PREFIX));
        let strays = strays.map(|range| Span::new(source, range.start, range.end)).collect();
        let mut environment = Self { strays, is_whole: true, ..Self::empty(source) };
        let mut kept = Kept::default();
        for Assignment { name, name_range, value, range } in assignments {
            let span = Span::new(source, range.start, range.end);
            if name.bytes().all(|byte| !byte.is_ascii_lowercase()) && !prose::has_random_part(&name) {
                kept.visible.push(name_range);
            }
            match hidden(disclosure::content_of_variable(&name), &value).is_empty() {
                true => kept.visible.push(range),
                false => kept.hidden.push(range),
            }
            environment.set(Variable { name, value, span });
        }
        // Where the `=` is missing, the value may follow the name.
        let name_end =
            |span: &Span| content[span.start..span.end].find(char::is_lowercase).map_or(span.end, |at| span.start + at);
        kept.visible.extend(environment.strays.iter().map(|span| span.start..name_end(span)));
        sources.show(source, masked(content, &kept));
        environment.read_document(sources);
        environment
    }

    /// The variables that other files set for a daemon, each with its name, its value and the place of that in those files; more may be
    /// set elsewhere. `source` is the file that starts the daemon.
    pub fn of_daemon(source: SourceId, variables: impl Iterator<Item = (String, String, Span)>) -> Self {
        let mut environment = Self::empty(source);
        variables.for_each(|(name, value, span)| environment.set(Variable { name, value, span }));
        environment
    }

    /// Whether a variable that is not in it is not set.
    pub fn is_whole(&self) -> bool {
        self.is_whole
    }

    fn empty(source: SourceId) -> Self {
        let (variables, strays, index) = (Vec::new(), Vec::new(), HashMap::new());
        Self { source, variables, strays, index, document: None, is_whole: false }
    }

    fn set(&mut self, variable: Variable) {
        match self.index.get(&variable.name) {
            Some(at) => self.variables[*at] = variable,
            None => {
                self.index.insert(variable.name.clone(), self.variables.len());
                self.variables.push(variable);
            }
        }
    }

    fn read_document(&mut self, sources: &mut SourceMap) {
        let Some(text) = self.find(CONFIGURATION).map(|variable| variable.value.clone()) else { return };
        if text.is_empty() {
            return;
        }
        let source = sources.add(CONFIGURATION, text.as_str());
        let mut document = yaml::parse(source, &text);
        sources.show(source, disclosure::show(&text, document.as_mut().ok(), disclosure::Origin::Local));
        self.document = Some(document);
    }

    /// The text of the variables.
    pub fn source(&self) -> SourceId {
        self.source
    }

    /// Adds this number to the ids of its sources.
    pub fn renumber(&mut self, by: u32) {
        self.source = self.source.renumbered(by);
        self.variables.iter_mut().for_each(|variable| variable.span.renumber(by));
        self.strays.iter_mut().for_each(|span| span.renumber(by));
        match &mut self.document {
            Some(Ok(document)) => document.renumber(by),
            Some(Err(error)) => error.span.renumber(by),
            None => {}
        }
    }

    /// The configuration that a release makes of the variables, as a tree: what it reads from variables that it supports,
    /// every value and its keys at the place of the variable's value.
    ///
    /// # Errors
    ///
    /// Patroni raises an exception, and does not start.
    pub fn tree(&self, version: PatroniVersion) -> Result<Node, Raised> {
        let mut merger = Merger::new(version, Behaviours::of(version));
        let mut tree = self.configuration(&mut merger)?.tree(self.source);
        keep_known(&mut tree, &mut Vec::new());
        Ok(tree)
    }

    /// The document in `PATRONI_CONFIGURATION`, or why PyYAML refuses it.
    pub fn document(&self) -> Option<&Result<Node, YamlError>> {
        self.document.as_ref()
    }

    /// The variables that are Patroni's by their name.
    pub fn variables(&self) -> impl Iterator<Item = &Variable> {
        self.variables.iter().filter(|variable| variable.name.starts_with(PREFIX))
    }

    /// One of those.
    pub fn find(&self, name: &str) -> Option<&Variable> {
        self.index.get(name).filter(|_| name.starts_with(PREFIX)).map(|at| &self.variables[*at])
    }

    /// The value of any variable, for the connection to a server. It may be a secret.
    pub fn value_of(&self, name: &str) -> Option<&str> {
        self.index.get(name).map(|at| self.variables[*at].value.as_str())
    }

    /// The configuration that Patroni makes of the variables.
    ///
    /// Source: patroni/config.py, `Config._build_environment_configuration`, 2.0.0 to 4.1.5.
    ///
    /// # Errors
    ///
    /// Patroni raises an exception, and does not start.
    pub(super) fn configuration(&self, merger: &mut Merger) -> Result<Section, Raised> {
        let mut reader = Reader {
            environment: self,
            merger,
            taken: HashSet::new(),
            older: HashMap::new(),
            config: Section::default(),
        };
        reader.take_older_names();
        reader.take_named(|key| matches!(key.environment, Name::Path(_) | Name::Prefixed(_)))?;
        reader.take_suffixed()?;
        reader.take_named(|key| key.environment == Name::Beside)?;
        reader.take_bootstrap_users()?;
        reader.leave_the_rest();
        Ok(reader.config)
    }
}

/// Takes out of a tree what no release reads there, such as the section that a misspelt variable makes, and sections that
/// hold nothing else.
fn keep_known(node: &mut Node, path: &mut Vec<String>) {
    let Value::Mapping(mapping) = &mut node.value else { return };
    mapping.entries.retain_mut(|entry| {
        path.push(python::str(&entry.key.value));
        let names: Vec<&str> = path.iter().map(String::as_str).collect();
        let known = schema::find(Document::Local, &names).filter(|key| !key.path.ends_with(".*"));
        let is_user = matches!(names.as_slice(), ["bootstrap", "users", ..]);
        if known.is_some_and(|key| key.kind == schema::Kind::Section) && !is_user {
            keep_known(&mut entry.value, path);
        }
        path.pop();
        let is_empty = entry.value.as_mapping().is_some_and(|mapping| mapping.entries.is_empty());
        known.is_some() && !is_empty || is_user
    });
}

struct Reader<'a, 'b> {
    environment: &'a Environment,
    merger: &'b mut Merger,
    /// The variables that Patroni has removed from its environment.
    taken: HashSet<&'a str>,
    /// Variables under their older names, by the newer ones.
    older: HashMap<&'static str, &'a Variable>,
    config: Section,
}

impl<'a> Reader<'a, '_> {
    /// The variable, which counts as taken, if it is not empty.
    fn pop(&mut self, name: &str) -> Option<&'a Variable> {
        let variable = self.environment.find(name).filter(|variable| !self.taken.contains(variable.name.as_str()));
        let variable = variable.or_else(|| self.older.remove(name))?;
        self.taken.insert(&variable.name);
        Some(variable).filter(|variable| !variable.value.is_empty())
    }

    fn setting(&self, value: Value, variable: &Variable) -> Setting {
        let mut node = Node { value, span: variable.span, style: Style::Block };
        disclosure::conceal(&mut node, &variable.name);
        Setting::read(&node, &Layer::Environment(variable.name.clone()))
    }

    /// The dictionary of a section, which is created.
    fn section(&mut self, path: &[&str], variable: &Variable) -> Result<&mut Section, Raised> {
        let origin = Origin::Written { layer: Layer::Environment(variable.name.clone()), span: variable.span };
        path.iter().try_fold(&mut self.config, |section, name| {
            let setting = section.or_insert(name, || Setting::empty_section(origin.clone()));
            let class = python::type_name(&setting.value()).to_owned();
            setting
                .section_mut()
                .ok_or_else(|| Raised::new("TypeError", format!("'{class}' object does not support item assignment")))
        })
    }

    fn put(&mut self, section: &[&str], key: &str, value: Value, variable: &Variable) -> Result<(), Raised> {
        let setting = self.setting(value, variable);
        self.section(section, variable)?.set(key, setting);
        Ok(())
    }

    fn take_older_names(&mut self) {
        for (older, name) in schema::OLDER_VARIABLES {
            if let Some(variable) = self.pop(older) {
                if self.environment.find(name).is_none() {
                    self.older.insert(name, variable);
                } else {
                    self.leave(variable, Because::RenamedVariable(name.to_owned()));
                }
            }
        }
    }

    /// Takes the variables that have the name of their key.
    fn take_named(&mut self, is_taken: impl Fn(&Key) -> bool) -> Result<(), Raised> {
        let version = self.merger.version;
        for key in schema::keys().filter(|key| is_taken(key) && key.variable_is_in(version)) {
            for (name, path) in key.variables() {
                let Some((last, section)) = path.split_last() else { continue };
                let has_no_company = key.environment == Name::Beside && self.config.at(section).is_none();
                if has_no_company {
                    continue;
                }
                let Some(variable) = self.pop(&name) else { continue };
                let kind = key.variable_kind(version);
                // The section exists even if the value turns out to be of no use.
                self.section(section, variable)?;
                let value = self.read(kind, variable);
                let is_list_or_null = matches!(kind, VariableKind::List)
                    && self.merger.behaviours.has(Behaviour::EnvironmentListMayBeNull);
                let is_used = match (&value, kind) {
                    (Some(value), VariableKind::List | VariableKind::Mapping) => python::truthy(value),
                    (value, _) => value.is_some(),
                };
                if is_used || is_list_or_null {
                    self.put(section, last, value.unwrap_or(Value::Null), variable)?;
                } else {
                    self.leave(variable, Because::Unparsable);
                }
            }
        }
        Ok(())
    }

    /// Takes `PATRONI_<section>_<key>` for the keys that count in a section of any name.
    fn take_suffixed(&mut self) -> Result<(), Raised> {
        let has_citus = self.merger.behaviours.has(Behaviour::CitusExists);
        for variable in &self.environment.variables {
            let Some(rest) = variable.name.strip_prefix(PREFIX) else { continue };
            let Some((section, suffix)) = rest.split_once('_') else { continue };
            let known = schema::key_of_any_section(suffix, self.merger.version).or_else(|| self.credential(suffix));
            let Some(known) = known.filter(|_| !section.is_empty() && !self.taken.contains(variable.name.as_str()))
            else {
                continue;
            };
            self.taken.insert(&variable.name);
            let is_of_citus = known.path.starts_with("citus.");
            let kind = match section == "CITUS" && has_citus {
                true if !is_of_citus => {
                    self.leave(variable, Because::UnknownVariable);
                    continue;
                }
                false if is_of_citus => VariableKind::Text,
                _ => known.variable_kind(self.merger.version),
            };
            let is_empty_text = variable.value.is_empty()
                && section != "CITUS"
                && matches!(kind, VariableKind::Int | VariableKind::List);
            let value = match is_empty_text {
                true => Some(Value::String(String::new().into())),
                false => self.read(kind, variable),
            };
            let counts_empty = self.merger.behaviours.has(Behaviour::EmptyVariableCounts);
            match value.filter(|value| counts_empty && *value != Value::Null || python::truthy(value)) {
                Some(value) => self.put(&[&section.to_lowercase()], &suffix.to_lowercase(), value, variable)?,
                None => self.leave(variable, Because::Unparsable),
            }
        }
        Ok(())
    }

    /// The key of `USERNAME` or `PASSWORD`, if the release takes these for a section of any name.
    fn credential(&self, suffix: &str) -> Option<&'static Key> {
        if !self.merger.behaviours.has(Behaviour::CredentialVariablesStandAlone) {
            return None;
        }
        schema::key_of_variable(&format!("{PREFIX}ETCD_{suffix}")).filter(|key| key.environment == Name::Beside)
    }

    fn take_bootstrap_users(&mut self) -> Result<(), Raised> {
        if !self.merger.behaviours.has(Behaviour::EnvironmentMakesUsers) {
            return Ok(());
        }
        let mut users: Option<Setting> = None;
        for variable in &self.environment.variables {
            let name = variable.name.strip_prefix(PREFIX).and_then(|rest| rest.strip_suffix("_PASSWORD"));
            let Some(name) = name.filter(|name| !name.is_empty() && !self.taken.contains(variable.name.as_str()))
            else {
                continue;
            };
            self.taken.insert(&variable.name);
            if variable.value.is_empty() {
                continue;
            }
            let password = self.setting(Value::String(variable.value.clone().into()), variable);
            let mut user = Setting::empty_section(password.origin.clone());
            let fields = user.section_mut().expect("it is one");
            fields.set("password", password);
            if let Some(options) = self.pop(&format!("{PREFIX}{name}_OPTIONS"))
                && let Some(list) = self.read(VariableKind::List, options).filter(python::truthy)
            {
                fields.set("options", self.setting(list, options));
            }
            let users = users.get_or_insert_with(|| Setting::empty_section(user.origin.clone()));
            users.section_mut().expect("it is one").set(name, user);
        }
        if let Some(users) = users {
            let origin = users.origin.clone();
            let bootstrap = self.config.or_insert("bootstrap", || Setting::empty_section(origin));
            bootstrap.section_mut().expect("variables set sections only").set("users", users);
        }
        Ok(())
    }

    fn leave_the_rest(&mut self) {
        for variable in &self.environment.variables {
            let is_patronis = variable.name.starts_with(PREFIX) && variable.name != CONFIGURATION;
            if is_patronis && !self.taken.contains(variable.name.as_str()) {
                self.leave(variable, Because::UnknownVariable);
            }
        }
    }

    fn leave(&mut self, variable: &Variable, because: Because) {
        let setting = self.setting(Value::String(variable.value.clone().into()), variable);
        self.merger.unused.push(Unused { path: vec![variable.name.clone()], setting, because });
    }

    /// What a text becomes; `None` where Patroni gives up on it.
    fn read(&self, kind: VariableKind, variable: &Variable) -> Option<Value> {
        let text = variable.value.as_str();
        let as_text = || Value::String(text.into());
        let parse = |text: &str| {
            let mut tree = yaml::parse(variable.span.source, text).ok()?;
            tree.place(variable.span);
            Some(tree.value)
        };
        let list = || {
            let is_list = python::strip(text).starts_with('-') || text.contains('[');
            if is_list { parse(text) } else { parse(&format!("[{text}]")) }
        };
        match kind {
            VariableKind::Text => Some(as_text()),
            VariableKind::Bool => python::parse_bool(&as_text()).map(Value::Bool),
            VariableKind::Int => python::parse_int(&as_text(), None).map(Value::Int),
            VariableKind::Real => python::parse_real(&as_text(), None).map(Value::Float),
            VariableKind::List => list(),
            VariableKind::Mapping if python::strip(text).starts_with('{') => parse(text),
            VariableKind::Mapping => parse(&format!("{{{text}}}")),
            VariableKind::Format if has_field(text) => Some(as_text()),
            VariableKind::Format => Some(list().filter(python::truthy).unwrap_or_else(as_text)),
        }
    }
}

/// Whether `%(name)` stands in a text.
fn has_field(text: &str) -> bool {
    text.split("%(").skip(1).any(|tail| {
        let name = tail.split(')').next().unwrap_or_default();
        tail.contains(')') && !name.is_empty() && name.chars().all(|letter| letter.is_alphanumeric() || letter == '_')
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tree_holds_what_is_read_and_no_section_of_a_misspelt_variable() {
        let text = "PATRONI_RESTAPI_HTTP_EXTRA_HEADERS='X-Frame-Options: deny'\nPATRONI_ECTD3_HOSTS=a:1\nPATRONI_LOG_MODE=0600\n\
                    PATRONI_POSTGRESQL_HOST=b\n";
        let environment = Environment::read(&mut SourceMap::default(), "node.env", text);
        let tree = environment.tree(PatroniVersion::newest()).expect("Patroni takes it");
        assert_eq!(
            format!("{tree:?}"),
            r#"{"log": {"mode": 384}, "restapi": {"http_extra_headers": {"X-Frame-Options": "***"}}}"#
        );
    }
}
