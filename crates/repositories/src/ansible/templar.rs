//! Renders templates with minijinja, where some variables cannot be known.
//!
//! An expression that fails or depends on such a variable is unknown, and the rest of the template is still rendered.

use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, OnceLock};

use foldhash::{HashMap, HashSet};
use minijinja::syntax::SyntaxConfig;
use minijinja::value::{Object, ObjectRepr, ValueKind};
use minijinja::{Environment, Error, ErrorKind, OutputSpan, State, Value};
use tracing::debug;

use patrolint_model::bounds::{MAX_CONFIGURATION_BYTES, MAX_EXPRESSIONS};

use crate::ansible::instrument::{Expression, Instrumented, PROBE, Purpose, TemplateKind};
use crate::ansible::jinja;
use crate::ansible::jinja::unknown;
use crate::ansible::jinja::{is_unknown, locked};
use crate::tracing::{Scalar, Scalars};

/// So many variables may be defined in terms of each other. Each level takes a large frame of the stack.
const MAX_NESTING: usize = 24;

/// So many expressions of a template may fail. Each one costs another rendering.
const MAX_FAILURES: usize = 200;

/// The variables and files that a template sees.
pub(super) trait Context: Send + Sync {
    /// The value of a variable; `None` if it is undefined.
    fn variable(self: Arc<Self>, name: &str) -> Option<Value>;
    /// The path and the text of a template that another one includes.
    fn template(&self, name: &str) -> Option<(String, Arc<str>)>;
    /// Which branches of unknown conditions are taken: 0 takes each `if`, 1 each first `elif` or the `else`, and so on.
    fn branch(&self) -> usize;
    /// Whether an empty value only waits for one that the user supplies.
    fn is_empty_unknown(&self) -> bool;
}

/// What a value was made of.
#[derive(Clone, Default)]
pub(super) struct Reads {
    /// The scalars of each variable that was read and has any, in the order of reading.
    pub scalars: Vec<Arc<Scalars>>,
    pub has_unknown: bool,
    pub has_undefined: bool,
    /// Whether a lookup has read a file, which then supplies the text instead of the variables.
    pub has_file: bool,
    /// Whether it is only one of several values that are possible.
    pub is_guess: bool,
}

/// A compiled template.
pub(super) struct Template {
    /// Its path; `None` for the value of a variable.
    pub path: Option<String>,
    pub text: Arc<str>,
    /// Where the text begins behind a `#jinja2:` line.
    pub start: usize,
    pub instrumented: Instrumented,
    /// `trim_blocks` and `lstrip_blocks`.
    white_space: (bool, bool),
}

/// The number of a template, and that of an expression in it.
pub(super) type ExpressionId = (usize, usize);

/// What came of a template.
pub(super) struct Rendered {
    pub text: String,
    pub spans: Vec<OutputSpan>,
    pub record: Record,
}

/// What the probe saw during one rendering.
#[derive(Default)]
pub(super) struct Record {
    /// What each expression read, in all of its evaluations.
    pub reads: HashMap<ExpressionId, Reads>,
    /// The statements whose condition is unknown, each with its template.
    pub guessed: HashSet<(usize, Range<usize>)>,
    /// Whether a loop went over unknown items, or such items were added to a list.
    pub has_unknown_items: bool,
    /// Whether an unknown condition has a branch behind the one that was taken.
    pub has_more_branches: bool,
    /// The last value that was printed.
    pub printed: Option<Value>,
    /// What the names of `set` and `for` were made of.
    locals: HashMap<String, Reads>,
    /// The expressions that have begun and not ended, and whether each is skipped.
    open: Vec<(ExpressionId, bool)>,
    last: Option<ExpressionId>,
    /// The open expressions that have called a macro with an unknown condition.
    guessed_calls: HashSet<ExpressionId>,
}

/// The templates of a project.
#[derive(Default)]
pub(super) struct Templar {
    templates: Arc<Mutex<Templates>>,
    /// One for each way to treat white space.
    environments: [OnceLock<Environment<'static>>; 4],
    /// What the evaluations that are under way have read, the innermost last.
    reading: Mutex<Vec<Reads>>,
    nesting: AtomicUsize,
    evaluated: AtomicUsize,
    /// The expressions that [`Templar::aside`] has evaluated.
    evaluated_aside: AtomicUsize,
}

#[derive(Default)]
struct Templates {
    all: Vec<Arc<Template>>,
    /// By path, or by text for the value of a variable.
    numbers: HashMap<(bool, String), usize>,
}

impl Reads {
    pub fn add(&mut self, other: &Self) {
        const MAX_VARIABLES: usize = 256;
        for scalars in other.scalars.iter().filter(|scalars| !scalars.all().is_empty()) {
            if self.scalars.len() < MAX_VARIABLES && !self.scalars.iter().any(|known| Arc::ptr_eq(known, scalars)) {
                self.scalars.push(Arc::clone(scalars));
            }
        }
        self.has_unknown |= other.has_unknown;
        self.has_undefined |= other.has_undefined;
        self.has_file |= other.has_file;
        self.is_guess |= other.is_guess;
    }

    pub fn all(&self) -> impl Iterator<Item = &Arc<Scalar>> {
        self.scalars.iter().flat_map(|scalars| scalars.all())
    }
}

impl Templar {
    /// The number of a template, which is compiled at its first use.
    pub fn number(&self, path: Option<&str>, text: &str) -> usize {
        let key = (path.is_some(), path.unwrap_or(text).to_owned());
        let mut templates = locked(&self.templates);
        if let Some(number) = templates.numbers.get(&key) {
            return *number;
        }
        let number = templates.all.len();
        let header = text.split_inclusive('\n').next().filter(|line| line.starts_with("#jinja2:")).unwrap_or_default();
        let options = header.to_ascii_lowercase().replace([' ', '"', '\''], "");
        let white_space = (!options.contains("trim_blocks:false"), options.contains("lstrip_blocks:true"));
        let kind = if path.is_some() { TemplateKind::File } else { TemplateKind::Value };
        let environment = self.environment(white_space);
        let is_valid = |expression: &str| environment.compile_expression(&format!("({expression})")).is_ok();
        let instrumented = Instrumented::new(number, text, header.len(), kind, &is_valid);
        let path = path.map(str::to_owned);
        templates.all.push(Arc::new(Template {
            path,
            text: text.into(),
            start: header.len(),
            instrumented,
            white_space,
        }));
        templates.numbers.insert(key, number);
        number
    }

    pub fn template(&self, number: usize) -> Arc<Template> {
        Arc::clone(&locked(&self.templates).all[number])
    }

    /// Renders a template; `None` if it is no Jinja, or a bound is reached.
    pub fn render(self: &Arc<Self>, number: usize, context: &Arc<dyn Context>) -> Option<Rendered> {
        let is_too_deep = MAX_NESTING <= self.nesting.fetch_add(1, Relaxed);
        let rendered = if is_too_deep { None } else { self.render_around_failures(number, context) };
        self.nesting.fetch_sub(1, Relaxed);
        rendered
    }

    fn render_around_failures(self: &Arc<Self>, number: usize, context: &Arc<dyn Context>) -> Option<Rendered> {
        let template = self.environment(self.template(number).white_space).get_template(&number.to_string()).ok()?;
        let depth = locked(&self.reading).len();
        let mut failing = HashSet::default();
        while failing.len() < MAX_FAILURES && !self.is_spent() {
            let (templar, context) = (Arc::clone(self), Arc::clone(context));
            let probe = Arc::new(Probe { templar, context, failing: failing.clone(), record: Mutex::default() });
            let result = template.render_with_spans(Value::from_object(Root(Arc::clone(&probe))));
            locked(&self.reading).truncate(depth);
            let record = std::mem::take(&mut *locked(&probe.record));
            match result {
                Ok((text, spans)) => {
                    return (text.len() <= MAX_CONFIGURATION_BYTES).then_some(Rendered { text, spans, record });
                }
                Err(error) => {
                    // Outside of an expression, it is the loop or the include that failed on the last value.
                    let culprit = record.open.last().map(|(id, _)| *id).or(record.last)?;
                    debug!(target: "patrolint::deployment", "an expression of an Ansible template is unknown: {:?}", error.kind());
                    if error.kind() == ErrorKind::OutOfFuel || !failing.insert(culprit) {
                        return None;
                    }
                }
            }
        }
        None
    }

    /// Runs an evaluation, and returns what it read without passing that on to the evaluation around it.
    pub fn recording<T>(&self, evaluate: impl FnOnce() -> T) -> (T, Reads) {
        locked(&self.reading).push(Reads::default());
        let result = evaluate();
        (result, locked(&self.reading).pop().unwrap_or_default())
    }

    /// Adds to what the present evaluation has read.
    pub fn note(&self, reads: &Reads) {
        if let Some(present) = locked(&self.reading).last_mut() {
            present.add(reads);
        }
    }

    /// Counts a step of the evaluation that is no expression, such as a task.
    pub fn count_step(&self) {
        self.evaluated.fetch_add(1, Relaxed);
    }

    /// Evaluates something on a budget of its own, so that it cannot crowd out Patroni's files.
    pub fn aside<T>(&self, evaluate: impl FnOnce() -> Option<T>) -> Option<T> {
        let own = self.evaluated.swap(self.evaluated_aside.load(Relaxed), Relaxed);
        let result = if self.is_spent() { None } else { evaluate() }.filter(|_| !self.is_spent());
        self.evaluated_aside.store(self.evaluated.swap(own, Relaxed), Relaxed);
        result
    }

    /// Whether so much was evaluated that the rest is left out.
    pub fn is_spent(&self) -> bool {
        MAX_EXPRESSIONS < self.evaluated.load(Relaxed)
    }

    fn environment(&self, (trim_blocks, lstrip_blocks): (bool, bool)) -> &Environment<'static> {
        self.environments[2 * usize::from(trim_blocks) + usize::from(lstrip_blocks)].get_or_init(|| {
            let mut environment = jinja::environment();
            let mut syntax = SyntaxConfig::builder();
            syntax.trim_blocks(trim_blocks).lstrip_blocks(lstrip_blocks).keep_trailing_newline(true);
            environment.set_syntax(syntax.build().expect("the delimiters are the default ones"));
            let templates = Arc::clone(&self.templates);
            environment.set_loader(move |name| {
                let template =
                    name.parse::<usize>().ok().and_then(|number| locked(&templates).all.get(number).cloned());
                Ok(template.map(|template| template.instrumented.source.clone()))
            });
            environment
        })
    }
}

/// What the expressions of one rendering report to.
struct Probe {
    templar: Arc<Templar>,
    context: Arc<dyn Context>,
    failing: HashSet<ExpressionId>,
    record: Mutex<Record>,
}

impl Probe {
    fn begin(&self, id: ExpressionId, is_skipped: bool) -> Value {
        self.templar.count_step();
        locked(&self.templar.reading).push(Reads::default());
        locked(&self.record).open.push((id, is_skipped));
        Value::from(!is_skipped)
    }

    fn end(&self, value: &Value) -> Option<Value> {
        let mut record = locked(&self.record);
        let (id, is_skipped) = record.open.pop()?;
        let mut reads = locked(&self.templar.reading).pop()?;
        let template = locked(&self.templar.templates).all.get(id.0).cloned()?;
        let expression = template.instrumented.expressions.get(id.1)?;
        expression.names.iter().filter_map(|name| record.locals.get(name)).for_each(|local| reads.add(local));
        let is_partly_known = value.as_str().is_some() && is_unknown(value);
        let is_doubtful = reads.has_unknown && expression.has_operator && !is_partly_known
            || reads.has_undefined && !expression.handles_undefined;
        record.has_unknown_items |= is_skipped && expression.adds_items;
        // Several lines from a guessed branch are still worth checking, but a single value says nothing.
        let is_guessed_call = record.guessed_calls.remove(&id);
        reads.is_guess |= is_guessed_call;
        let is_guessed_value = is_guessed_call && value.as_str().is_none_or(|text| !text.trim().contains('\n'));
        let value = if is_skipped || is_doubtful || is_guessed_value { unknown() } else { value.clone() };
        let value = self.used(id, expression, value, &reads, &mut record);
        // From here on the value itself shows whether it is unknown.
        (reads.has_unknown, reads.has_undefined) = (false, false);
        self.templar.note(&reads);
        record.reads.entry(id).or_default().add(&reads);
        record.last = Some(id);
        Some(value)
    }

    /// What the statement gets in place of the value of its expression.
    fn used(
        &self,
        id: ExpressionId,
        expression: &Expression,
        value: Value,
        reads: &Reads,
        record: &mut Record,
    ) -> Value {
        let is_known = !is_unknown(&value) && !value.is_undefined();
        let mut bind = |names: &[String]| {
            let local = Reads { has_unknown: is_unknown(&value), has_undefined: false, ..reads.clone() };
            record.locals.extend(names.iter().map(|name| (name.clone(), local.clone())));
        };
        match &expression.purpose {
            Purpose::Print => {
                let is_empty = value.is_none() || value.as_str() == Some("");
                let is_missing = value.is_undefined() && !expression.names.contains("if")
                    || is_empty && !expression.has_operator && self.context.is_empty_unknown();
                let value = if is_missing {
                    unknown()
                } else if value.is_undefined() {
                    Value::from("")
                } else {
                    value
                };
                record.printed = Some(value.clone());
                value
            }
            Purpose::Condition { branch, block } => {
                if !is_known || reads.is_guess {
                    record.guessed.insert((id.0, block.clone()));
                    record.guessed_calls.extend(record.open.last().map(|(call, _)| *call));
                }
                let is_taken = if is_known { value.is_true() } else { self.context.branch() <= *branch };
                record.has_more_branches |= !is_known && is_taken;
                Value::from(is_taken)
            }
            Purpose::Items(names) => {
                bind(names);
                record.has_unknown_items |= !is_known;
                // One unknown item keeps the text in its shape: `hosts: {% for … %}` is not empty.
                match (is_known, names.len()) {
                    (true, _) => value,
                    (false, 1) => Value::from(vec![unknown()]),
                    (false, count) => Value::from(vec![Value::from(vec![unknown(); count])]),
                }
            }
            Purpose::Assignment(names) => {
                bind(names);
                match names.len() {
                    count if 1 < count && !is_known => Value::from(vec![unknown(); count]),
                    // Only the call that makes a namespace may yield one, so that none comes to contain itself.
                    _ if jinja::has_namespace(&value) && !is_new_namespace(expression, &value) => unknown(),
                    _ => jinja::mutable(value),
                }
            }
            Purpose::Template => {
                let number = match value.as_str().and_then(|name| self.context.template(name)) {
                    Some((path, text)) => self.templar.number(Some(&path), &text),
                    None => self.templar.number(None, &format!("{}\n", jinja::UNKNOWN)),
                };
                Value::from(number.to_string())
            }
            Purpose::Effect => value,
        }
    }
}

fn is_new_namespace(expression: &Expression, value: &Value) -> bool {
    let mut attributes = value.try_iter().into_iter().flatten().filter_map(|name| value.get_item(&name).ok());
    expression.is_namespace_call && !attributes.any(|attribute| jinja::has_namespace(&attribute))
}

impl std::fmt::Debug for Probe {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("Probe")
    }
}

impl Object for Probe {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }

    fn call_method(self: &Arc<Self>, _: &mut State<'_, '_>, method: &str, args: &[Value]) -> Result<Value, Error> {
        let id = || Some((args.first()?.as_usize()?, args.get(1)?.as_usize()?));
        let result = match method {
            _ if self.templar.is_spent() => return Err(ErrorKind::OutOfFuel.into()),
            "begin" => id().map(|id| self.begin(id, self.failing.contains(&id))),
            "fail" => id().map(|id| self.begin(id, true)),
            "end" => args.first().and_then(|value| self.end(value)),
            _ => None,
        };
        result.ok_or_else(|| ErrorKind::UnknownMethod.into())
    }
}

/// The names at the top of a template.
#[derive(Debug)]
struct Root(Arc<Probe>);

impl Object for Root {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        /// minijinja asks the context before it takes one of its own functions.
        const FUNCTIONS: [&str; 6] = ["range", "dict", "namespace", "cycler", "joiner", "caller"];
        let Self(probe) = &**self;
        let name = key.as_str()?;
        if name == PROBE {
            return Some(Value::from_dyn_object(Arc::clone(probe)));
        }
        let value = Arc::clone(&probe.context).variable(name);
        let has_undefined = value.as_ref().is_none_or(|value| value.kind() == ValueKind::Undefined);
        probe.templar.note(&Reads { has_undefined: has_undefined && !FUNCTIONS.contains(&name), ..Reads::default() });
        value
    }
}
