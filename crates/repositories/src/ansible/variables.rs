//! The variables of one host at one task. Each is evaluated when it is first read, as in Ansible.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

use foldhash::HashMap;
use minijinja::Value;
use minijinja::value::{Enumerator, Object, Rest, ValueKind, ValueOrKwargs};

use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Entry, Node};
use patrolint_model::syntax::{python, tree, yaml};

use crate::Place;
use crate::ansible::definition::{Definition, Layer, Traced, is_template};
use crate::ansible::hosts::Hosts;
use crate::ansible::jinja;
use crate::ansible::jinja::unknown;
use crate::ansible::jinja::{UNKNOWN, is_unknown, locked, python_str};
use crate::ansible::repository::Repository;
use crate::ansible::templar::{Context, Reads, Rendered, Templar};
use crate::tracing::{Scalar, Scalars, Tracer};

/// Of a value that is made of other variables, so many scalars can be traced.
const MAX_SCALARS: usize = 10_000;

/// What a template or a task of one host sees.
pub(super) struct Scope {
    pub repository: Arc<Repository>,
    pub templar: Arc<Templar>,
    pub hosts: Arc<Hosts>,
    /// In ascending precedence.
    pub layers: Vec<Layer>,
    /// The folders in which templates are looked for.
    pub folders: Arc<[String]>,
    /// See [`Context::branch`].
    pub branch: usize,
    pub evaluated: Evaluated,
}

/// What a scope has evaluated so far.
#[derive(Default)]
pub(super) struct Evaluated {
    /// `None` while the variable is being evaluated.
    values: Mutex<HashMap<String, Option<Traced>>>,
    /// Whether a variable has another possible value than the one that was taken.
    pub has_alternative: AtomicBool,
}

impl Scope {
    /// The value of a variable; `None` if it is undefined.
    pub fn get(self: &Arc<Self>, name: &str) -> Option<Traced> {
        let Some(definition) = self.definition(name) else { return self.built_in(name).map(Traced::from) };
        if let Some(known) = locked(&self.evaluated.values).get(name) {
            // A variable that is defined by itself has no value.
            return Some(known.clone().unwrap_or_else(|| unknown().into()));
        }
        locked(&self.evaluated.values).insert(name.to_owned(), None);
        let traced = self.evaluate(definition);
        locked(&self.evaluated.values).insert(name.to_owned(), Some(traced.clone()));
        Some(traced)
    }

    pub fn definition(&self, name: &str) -> Option<&Definition> {
        self.layers.iter().rev().find_map(|layer| layer.get(name))
    }

    /// The value of an entry of a file, with its templates filled in.
    pub fn entry(self: &Arc<Self>, file: &str, entry: &Entry) -> Traced {
        let mut values = HashMap::default();
        let (mut scalars, mut is_guess) = (Vec::new(), false);
        crate::tracing::walk(
            &entry.value,
            &Arc::from([python::exposed(&entry.key.value)]),
            false,
            &mut |node, names| {
                let own = Scalar::of_node(file, node, names);
                scalars.extend(self.lines_of(&own));
                if node.as_str().is_none() || !is_template(&own.text) {
                    return scalars.push(own);
                }
                let (value, reads) = self.templar.recording(|| self.text(&own.text));
                scalars.extend(reads.all().filter(|_| own.text.trim_end().contains('\n')).take(MAX_SCALARS).cloned());
                scalars.extend(scalars_of(&value, &own, &reads));
                is_guess |= reads.is_guess;
                values.insert(std::ptr::from_ref(node), value);
            },
        );
        let value = value_of(&entry.value, &|node| values.get(&std::ptr::from_ref(node)).cloned());
        Traced { value, scalars: Scalars::shared(scalars), is_guess }
    }

    /// The lines of a scalar that has several, such as a whole configuration, so that each one can be traced.
    fn lines_of(&self, scalar: &Scalar) -> Vec<Arc<Scalar>> {
        let has_lines = scalar.text.trim_end().contains('\n');
        let Some(text) = self.repository.text(&scalar.place.file).filter(|_| has_lines) else { return Vec::new() };
        let mut at = scalar.place.start;
        let of_line = |line: &str| {
            let start = at + line.len() - line.trim_start().len();
            at += line.len();
            let place = Place { file: scalar.place.file.clone(), start, end: start + line.trim().len() };
            Scalar::new(line.trim().to_owned(), place, Arc::clone(&scalar.names), scalar.is_secret)
        };
        text.get(scalar.place.start..scalar.place.end).unwrap_or_default().split_inclusive('\n').map(of_line).collect()
    }

    /// The value of a text that may be a template. One expression alone keeps its type.
    pub fn text(self: &Arc<Self>, text: &str) -> Value {
        if !is_template(text) {
            return Value::from(text);
        }
        let Some(Rendered { text: output, spans, record }) = self.render(self.templar.number(None, text)) else {
            return unknown();
        };
        if record.has_more_branches || record.has_unknown_items {
            return unknown();
        }
        let printed = spans.iter().filter(|span| !output[span.output_range()].trim().is_empty()).count();
        let is_alone = |value: &Value| match value.kind() {
            ValueKind::Map | ValueKind::Seq | ValueKind::Iterable => printed == 1 && output.trim() == python_str(value),
            ValueKind::None => output.is_empty(),
            _ => output == python_str(value),
        };
        // Ansible before 2.19 reads a text that looks like a list or a dictionary as one.
        let literal = || {
            let text = output.trim();
            let is_collection =
                text.starts_with("['") || text.starts_with("[\"") || text.starts_with("[{") || text.starts_with('{');
            let node = yaml::parse(SourceId(0), is_collection.then_some(text)?).ok()?;
            Some(value_of(&node, &|_| None))
        };
        record.printed.filter(is_alone).or_else(literal).unwrap_or_else(|| Value::from(output.as_str()))
    }

    /// Whether the condition of a task holds; `None` if that is unknown.
    pub fn holds(self: &Arc<Self>, condition: &Node) -> Option<bool> {
        let text = match &condition.value {
            tree::Value::String(text) => text.expose(),
            tree::Value::Sequence(all) => {
                let mut result = Some(true);
                for condition in all {
                    match self.holds(condition) {
                        Some(false) => return Some(false),
                        holds => result = result.and(holds),
                    }
                }
                return result;
            }
            tree::Value::Null => return Some(true),
            value => return Some(python::truthy(value)),
        };
        let expression = if is_template(text) { text.to_owned() } else { format!("{{{{ {text} }}}}") };
        let (value, reads) = self.templar.recording(|| self.text(&expression));
        let is_open = value.as_str().is_some() && is_template(text);
        (!is_unknown(&value) && !reads.is_guess && !is_open).then(|| value.is_true())
    }

    pub fn render(self: &Arc<Self>, template: usize) -> Option<Rendered> {
        self.templar.render(template, &(Arc::clone(self) as Arc<dyn Context>))
    }

    fn evaluate(self: &Arc<Self>, definition: &Definition) -> Traced {
        match definition {
            Definition::Written(written) => {
                let evaluate = || self.entry(&written.file, &written.entry);
                let constant = written.constant.get_or_init(|| (!has_template(&written.entry.value)).then(evaluate));
                constant.clone().unwrap_or_else(evaluate)
            }
            Definition::Evaluated(traced) => traced.clone(),
            Definition::Either(both) => {
                let [new, old] = [&both[0], &both[1]].map(|definition| self.evaluate(definition));
                if new.value == old.value && !is_unknown(&new.value) {
                    return old;
                }
                self.evaluated.has_alternative.store(true, Relaxed);
                Traced { is_guess: true, ..if self.branch == 0 { new } else { old } }
            }
        }
    }

    /// What Ansible provides under a name that no file sets.
    fn built_in(self: &Arc<Self>, name: &str) -> Option<Value> {
        const UNKNOWABLE: [&str; 8] =
            ["environment", "inventory_file", "now", "omit", "template_host", "template_path", "template_uid", "vars"];
        // The scope keeps values, so no value may keep the scope.
        let (scope, gives_list) = (Arc::downgrade(self), name != "lookup");
        match name {
            "hostvars" if !self.hosts.is_symbolic => {
                Some(Value::from_object(HostVariables(self.of_layers(Vec::new()))))
            }
            "lookup" | "query" | "q" => Some(Value::from_function(move |plugin: &str, terms: Rest<ValueOrKwargs>| {
                let terms = terms.into_values();
                if let ("file" | "ansible.builtin.file", [path]) = (plugin, terms.as_slice())
                    && let Some(text) = scope.upgrade().and_then(|scope| scope.file(path.as_str()?))
                {
                    return if gives_list { Value::from(vec![text]) } else { text };
                }
                if plugin.ends_with("env") {
                    // As with a variable that no file defines, a `default` behind it applies, and otherwise it is unknown.
                    scope.upgrade().inspect(|it| it.templar.note(&Reads { has_undefined: true, ..Reads::default() }));
                    return Value::UNDEFINED;
                }
                let term = terms.first().and_then(Value::as_str).filter(|_| plugin.ends_with("vars"));
                let default = || {
                    terms.last().filter(|it| it.is_kwargs())?.get_attr("default").ok().filter(|it| !it.is_undefined())
                };
                let name = term.filter(|name| !name.contains(UNKNOWN));
                let value = name.zip(scope.upgrade()).and_then(|(name, scope)| scope.variable(name).or_else(default));
                value.unwrap_or_else(|| {
                    scope
                        .upgrade()
                        .inspect(|scope| scope.templar.note(&Reads { has_unknown: true, ..Reads::default() }));
                    unknown()
                })
            })),
            _ if name.starts_with("ansible_") || name == "hostvars" || UNKNOWABLE.contains(&name) => Some(unknown()),
            _ => None,
        }
    }

    /// What `lookup('file', name)` returns, if the repository has that file in plain text.
    fn file(&self, name: &str) -> Option<Value> {
        let path = self
            .repository
            .find(&self.folders, "files", name)
            .into_iter()
            .next()
            .filter(|_| !name.contains(UNKNOWN))?;
        let text = self.repository.text(&path).filter(|text| !text.starts_with("$ANSIBLE_VAULT"))?;
        self.templar.note(&Reads { has_file: true, ..Reads::default() });
        Some(Value::from(text.trim_end()))
    }

    /// The same project and hosts with other variables.
    fn of_layers(&self, layers: Vec<Layer>) -> Arc<Self> {
        Arc::new(Self {
            repository: Arc::clone(&self.repository),
            templar: Arc::clone(&self.templar),
            hosts: Arc::clone(&self.hosts),
            folders: Arc::clone(&self.folders),
            evaluated: Evaluated::default(),
            branch: self.branch,
            layers,
        })
    }

    /// The same variables, where other branches of unknown conditions are taken.
    pub fn with_branch(&self, branch: usize) -> Arc<Self> {
        let mut scope = self.of_layers(self.layers.clone());
        Arc::get_mut(&mut scope).expect("nobody else has the new scope yet").branch = branch;
        scope
    }
}

impl Context for Scope {
    fn variable(self: Arc<Self>, name: &str) -> Option<Value> {
        let Traced { value, scalars, is_guess } = self.get(name)?;
        self.templar.note(&Reads {
            scalars: vec![scalars],
            has_unknown: is_unknown(&value),
            has_undefined: false,
            has_file: false,
            is_guess,
        });
        Some(value)
    }

    fn template(&self, name: &str) -> Option<(String, Arc<str>)> {
        let path = self.repository.find(&self.folders, "templates", name).into_iter().next()?;
        self.repository.text(&path).map(|text| (path, text))
    }

    fn branch(&self) -> usize {
        self.branch
    }

    fn is_empty_unknown(&self) -> bool {
        self.hosts.is_symbolic
    }
}

/// The scalars of a value that a template made. A value that was only passed on keeps the place where it was written.
fn scalars_of(value: &Value, own: &Scalar, reads: &Reads) -> Vec<Arc<Scalar>> {
    if matches!(value.kind(), ValueKind::Map | ValueKind::Seq | ValueKind::Iterable) && !is_unknown(value) {
        return reads.all().take(MAX_SCALARS).cloned().collect();
    }
    let text = python_str(value);
    let parts = Tracer(&reads.scalars).trace(&text, 0..text.len());
    let is_secret = own.is_secret || reads.all().any(|scalar| scalar.is_secret && text.contains(&scalar.text));
    let passed_on = parts.into_iter().find(|part| part.range == (0..text.len()));
    let place = passed_on.map_or_else(|| own.place.clone(), |part| part.place);
    vec![Scalar::new(text, place, Arc::clone(&own.names), is_secret)]
}

/// Whether a key or a value below a node is a template.
fn has_template(node: &Node) -> bool {
    node.as_str().is_some_and(|_| is_template(&python::exposed(&node.value)))
        || node.as_sequence().unwrap_or_default().iter().any(has_template)
        || node.entries().any(|entry| has_template(&entry.key) || has_template(&entry.value))
}

/// A tree as templates see it; `filled_in` has the values of the scalars that are templates.
fn value_of(node: &Node, filled_in: &dyn Fn(&Node) -> Option<Value>) -> Value {
    match &node.value {
        tree::Value::Null => Value::from(()),
        tree::Value::Bool(value) => Value::from(*value),
        tree::Value::Int(value) => i64::try_from(*value).map_or_else(|_| Value::from(*value), Value::from),
        tree::Value::Float(value) => Value::from(*value),
        tree::Value::String(text) if text.expose().starts_with("$ANSIBLE_VAULT") => unknown(),
        tree::Value::String(text) => filled_in(node).unwrap_or_else(|| Value::from(text.expose())),
        tree::Value::Timestamp(text) => Value::from(text.as_str()),
        tree::Value::Sequence(items) => items.iter().map(|item| value_of(item, filled_in)).collect(),
        tree::Value::Mapping(mapping) => {
            let pair = |entry: &Entry| (value_of(&entry.key, filled_in), value_of(&entry.value, filled_in));
            jinja::dict(mapping.effective().map(pair))
        }
        tree::Value::Binary(_) | tree::Value::Secret(_) => unknown(),
    }
}

/// `hostvars`
struct HostVariables(Arc<Scope>);

/// `hostvars[name]`
struct VariablesOfHost(Arc<Scope>);

impl Object for HostVariables {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        let Some(name) = key.as_str().filter(|name| !name.contains(UNKNOWN)) else { return Some(unknown()) };
        let host = self.0.hosts.all.iter().find(|host| host.name == name)?;
        let layers = host.inventory.iter().chain([&host.included, &host.facts]).cloned().collect();
        Some(Value::from_object(VariablesOfHost(self.0.of_layers(layers))))
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.0.hosts.all.iter().map(|host| Value::from(host.name.as_str())).collect())
    }
}

impl Object for VariablesOfHost {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        let Some(name) = key.as_str().filter(|name| !name.contains(UNKNOWN)) else { return Some(unknown()) };
        Arc::clone(&self.0).variable(name)
    }

    fn is_true(self: &Arc<Self>) -> bool {
        true
    }
}

impl std::fmt::Debug for HostVariables {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{UNKNOWN}")
    }
}

impl std::fmt::Debug for VariablesOfHost {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{UNKNOWN}")
    }
}
