//! Follows the plain references of a chart's template to the values: `{{ .Values.a.b | quote }}`, also behind `if`, `with` and `range`.
//!
//! This is no implementation of Go templates. Whatever is computed or included stays unknown, and `--render` asks Helm for it.

use std::borrow::Cow;

use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::{Node, Span, Value};

use crate::charts::actions::{Action, Part, split};
use crate::charts::texts::{Texts, joined};
use crate::charts::values::{is_true, name};
use crate::charts::writer::{Traced, Writer, printed};
use crate::charts::{actions, values};

/// So many parts of a template are visited, those of loops repeatedly.
const MAX_STEPS: usize = 200_000;

/// The widest indentation that is followed.
const MAX_INDENT: usize = 200;

/// What a template refers to.
pub(super) struct Context<'a> {
    pub texts: &'a Texts<'a>,
    /// The chart's folder.
    pub folder: &'a str,
    pub values: &'a Node,
}

/// What an expression stands for.
#[derive(Clone)]
enum Referent<'a> {
    Unknown,
    /// The object that has `.Values`.
    Root,
    Value(Cow<'a, Node>),
    /// A file of the chart, and whether it is a template itself.
    File(SourceId, bool),
}

/// A referent, and how a pipeline prints it.
struct Output<'a> {
    referent: Referent<'a>,
    is_quoted: bool,
    is_yaml: bool,
    /// The number of blanks, and whether a line break comes first.
    indent: Option<(usize, bool)>,
}

struct Follower<'a> {
    context: &'a Context<'a>,
    writer: Writer<'a>,
    /// The variables, inner ones last. The dot is one of them.
    variables: Vec<(&'a str, Referent<'a>)>,
    files: Vec<SourceId>,
    steps: usize,
    is_in_file: bool,
}

/// The text that a template makes of the values, and the files of the chart that it is made of; `None`: it is malformed, or too large.
pub(super) fn follow<'a>(context: &'a Context<'a>, template: SourceId) -> Option<(Traced, Vec<SourceId>)> {
    let variables = vec![("$", Referent::Root), (".", Referent::Root)];
    let mut follower = Follower {
        context,
        writer: Writer::new(context.texts),
        variables,
        files: vec![template],
        steps: 0,
        is_in_file: false,
    };
    follower.parts(&actions::parse(template, context.texts.text(template))?);
    follower.writer.punctuation("\n");
    (!follower.is_exhausted()).then_some((follower.writer.traced, follower.files))
}

impl<'a> Follower<'a> {
    fn is_exhausted(&self) -> bool {
        MAX_STEPS < self.steps || self.writer.is_full()
    }

    fn parts(&mut self, parts: &[Part<'a>]) {
        for part in parts {
            self.steps += 1 + self.variables.len() / 16;
            match part {
                _ if self.is_exhausted() => return,
                Part::Text(span) => self.writer.copy(*span),
                Part::Action(action) => self.action(action),
                Part::Block(branches) => {
                    let outer = self.variables.len();
                    self.block(branches);
                    self.variables.truncate(outer);
                }
            }
        }
    }

    /// Takes the branch that the values select, or the first one whose condition is unknown.
    fn block(&mut self, branches: &[(Action<'a>, Vec<Part<'a>>)]) {
        for (head, body) in branches {
            let words = head.words.strip_prefix(&["else"]).unwrap_or(&head.words);
            let Some((&keyword, words)) = words.split_first() else { return self.parts(body) };
            if matches!(keyword, "define" | "block") {
                return;
            }
            let (names, words) = match words.iter().position(|word| *word == ":=") {
                Some(at) => (words[..at].iter().copied().filter(|word| *word != ",").collect(), &words[at + 1..]),
                None => (Vec::new(), words),
            };
            let referent = self.pipeline(words, head.span).map_or(Referent::Unknown, |output| output.referent);
            let start = self.writer.traced.text.len();
            match &referent {
                Referent::Value(node) if !is_true(node) => continue,
                Referent::Value(node) if keyword == "range" => return self.range(node.clone(), &names, body),
                _ => {}
            }
            let is_known = !matches!(referent, Referent::Unknown);
            let dot = (keyword != "if").then_some(".");
            self.variables.extend(names.into_iter().chain(dot).map(|name| (name, referent.clone())));
            self.parts(body);
            let traced = &mut self.writer.traced;
            traced.conditional.extend((!is_known).then_some(start..traced.text.len()));
            return;
        }
    }

    fn range(&mut self, node: Cow<'a, Node>, names: &[&'a str], body: &[Part<'a>]) {
        let Cow::Borrowed(node) = node else { return self.writer.unknown_lines() };
        let borrowed = |node| Referent::Value(Cow::Borrowed(node));
        let of_list = node.as_sequence().unwrap_or_default().iter().map(|item| (Referent::Unknown, item));
        for (key, item) in node.entries().map(|entry| (borrowed(&entry.key), &entry.value)).chain(of_list) {
            let outer = self.variables.len();
            self.variables.extend(names.iter().rev().copied().zip([borrowed(item), key]));
            self.variables.push((".", borrowed(item)));
            self.parts(body);
            self.variables.truncate(outer);
            if self.is_exhausted() {
                return;
            }
        }
    }

    fn action(&mut self, action: &Action<'a>) {
        match action.words.as_slice() {
            [name, ":=", words @ ..] => {
                let output = self.pipeline(words, action.span).filter(Output::is_bare);
                self.variables.push((name, output.map_or(Referent::Unknown, |output| output.referent)));
            }
            // The assignment may stand under an unknown condition.
            [name, "=", ..] => {
                let known = self.variables.iter_mut().rev().find(|(known, _)| known == name);
                known.into_iter().for_each(|(_, referent)| *referent = Referent::Unknown);
            }
            ["fail", ..] => {}
            words => {
                let output = self.pipeline(words, action.span);
                if output.and_then(|output| self.print(&output)).is_none() {
                    self.unknown(action);
                }
            }
        }
    }

    fn unknown(&mut self, action: &Action<'a>) {
        let after = Span { start: action.span.end, end: action.span.end + 1, ..action.span };
        let is_last = matches!(self.context.texts.slice(after), "" | "\n" | "\r");
        let is_indented = action.words.iter().any(|word| matches!(*word, "indent" | "nindent"));
        let is_trimmed = self.context.texts.slice(action.span).starts_with("{{-");
        if is_indented || is_last && (self.writer.is_at_margin() || is_trimmed) {
            return self.writer.unknown_lines();
        }
        let is_decoration = |word: &&&str| matches!(**word, "include" | "template" | "|" | "quote" | "$" | ".");
        let expression: Vec<_> = action.words.iter().filter(|word| !is_decoration(word)).collect();
        self.writer.unknown(expression, action.span);
    }

    /// `None`: the text is unknown, and nothing is written.
    fn print(&mut self, output: &Output<'a>) -> Option<()> {
        match &output.referent {
            Referent::Value(node) if output.is_yaml => self.indented(output, |it| it.writer.yaml(node)),
            Referent::Value(node) => {
                // The place of a literal is its action, which has braces of its own.
                let is_filled_in = matches!(node, Cow::Borrowed(_)) && self.writer.is_filled_in(node);
                // An empty value is one that the user has to give when installing.
                let text = printed(node).filter(|text| !text.is_empty() && !is_filled_in)?;
                match output.is_quoted {
                    true => self.writer.quote(&text, node.span),
                    false => self.indented(output, |it| it.writer.string(node, &text)),
                }
            }
            Referent::File(file, true) if !self.is_in_file => {
                let parts = actions::parse(*file, self.context.texts.text(*file))?;
                self.files.push(*file);
                self.is_in_file = true;
                self.indented(output, |it| it.parts(&parts));
                self.is_in_file = false;
            }
            Referent::File(file, false) => {
                self.files.extend(self.context.texts.is_yaml(*file).then_some(*file));
                let whole = Span::new(*file, 0, self.context.texts.text(*file).len());
                self.indented(output, |it| it.writer.copy(whole));
            }
            _ => return None,
        }
        Some(())
    }

    fn indented(&mut self, output: &Output<'a>, write: impl FnOnce(&mut Self)) {
        let (blanks, breaks_line) = output.indent.unwrap_or_default();
        self.writer.punctuation(&format!("{}{:blanks$}", if breaks_line { "\n" } else { "" }, ""));
        self.writer.margin += blanks;
        write(self);
        self.writer.margin -= blanks;
    }

    /// `None`: it calls a function that is not followed.
    fn pipeline(&self, words: &[&'a str], span: Span) -> Option<Output<'a>> {
        let mut piped = None;
        for command in split(words, Some("|")) {
            let groups = split(command, None);
            piped = Some(match groups.as_slice() {
                [only] if piped.is_none() => self.argument(only, span)?,
                [[function], arguments @ ..] => {
                    let arguments = arguments.iter().map(|argument| self.argument(argument, span));
                    self.call(function, arguments.chain(piped.map(Some)).collect::<Option<_>>()?)?
                }
                _ => return None,
            });
        }
        piped
    }

    fn call(&self, function: &str, mut arguments: Vec<Output<'a>>) -> Option<Output<'a>> {
        if let "and" | "or" = function {
            // The result is the first argument that decides, or else the last one.
            let truths: Vec<bool> = arguments.iter().map(|it| it.value().map(is_true)).collect::<Option<_>>()?;
            let deciding = truths.iter().position(|truth| *truth == (function == "or"));
            arguments.truncate(deciding.map_or(truths.len(), |index| index + 1));
            return arguments.pop();
        }
        let last = arguments.pop()?;
        Some(match (function, arguments.pop()) {
            ("int" | "int64" | "toString" | "trim", None) | ("required", Some(_)) => last,
            ("quote" | "squote", None) if last.is_bare() => Output { is_quoted: true, ..last },
            ("toYaml", None) if last.is_bare() => Output { is_yaml: true, ..last },
            ("default", Some(default)) => {
                if is_true(last.value()?) {
                    last
                } else {
                    default
                }
            }
            ("not", None) => Output::literal(Value::Bool(!is_true(last.value()?)), last.value()?.span),
            ("indent" | "nindent", Some(count)) if last.indent.is_none() && !last.is_quoted => {
                let blanks = printed(count.value()?)?.parse().ok().filter(|blanks| *blanks <= MAX_INDENT)?;
                Output { indent: Some((blanks, function == "nindent")), ..last }
            }
            ("tpl", Some(Output { referent: Referent::File(file, _), .. })) => Output::of(Referent::File(file, true)),
            ("tpl", Some(text)) => text,
            (".Files.Get" | "$.Files.Get", None) => {
                let path = joined(self.context.folder, last.value()?.as_str()?)?;
                Output::of(Referent::File(self.context.texts.find(&path)?, false))
            }
            _ => return None,
        })
    }

    fn argument(&self, words: &[&'a str], span: Span) -> Option<Output<'a>> {
        let word = match words {
            ["(", inner @ .., ")"] => return self.pipeline(inner, span),
            ["list"] => return Some(Output::literal(Value::Sequence(Vec::new()), span)),
            ["dict"] => return Some(Output::literal(values::mapping(Vec::new(), span).value, span)),
            [word] => *word,
            _ => return None,
        };
        if word.starts_with(['.', '$']) {
            return Some(Output::of(self.reference(word, span).unwrap_or(Referent::Unknown)));
        }
        let string = || serde_json::from_str::<String>(word).map(|text| Value::String(text.into()));
        let value = word.parse().map(Value::Int).or_else(|_| word.parse().map(Value::Bool)).or_else(|_| string());
        Some(Output::literal(value.ok()?, span))
    }

    /// What `.Values.a.b`, `$item.name` or `.` stands for.
    fn reference(&self, word: &str, span: Span) -> Option<Referent<'a>> {
        let (variable, route) = word.split_once('.').unwrap_or((word, ""));
        let variable = if variable.is_empty() { "." } else { variable };
        let (_, referent) = self.variables.iter().rev().find(|(name, _)| *name == variable)?;
        let route: Vec<&str> = route.split_terminator('.').collect();
        let found = match (referent, route.as_slice()) {
            (_, []) => return Some(referent.clone()),
            (Referent::Root, ["Values", route @ ..]) => self.context.values.at(route),
            (Referent::Value(Cow::Borrowed(node)), route) => node.at(route),
            _ => return None,
        };
        Some(Referent::Value(found.map_or_else(|| Cow::Owned(values::node(Value::Null, span)), Cow::Borrowed)))
    }
}

impl<'a> Output<'a> {
    fn of(referent: Referent<'a>) -> Self {
        Self { referent, is_quoted: false, is_yaml: false, indent: None }
    }

    fn literal(value: Value, span: Span) -> Self {
        Self::of(Referent::Value(Cow::Owned(values::node(value, span))))
    }

    fn is_bare(&self) -> bool {
        !self.is_quoted && !self.is_yaml && self.indent.is_none()
    }

    fn value(&self) -> Option<&Node> {
        match &self.referent {
            Referent::Value(node) if self.is_bare() => Some(node),
            _ => None,
        }
    }
}

/// The places of the keys below `patroni` that the templates read themselves, such as `patroni.enabled`, and that Patroni does not know.
pub(super) fn own_keys(values: &Node, templates: &[&str], is_setting: impl Fn(&str) -> bool) -> Vec<Span> {
    let sections = values.entries().filter(|section| name(section).to_ascii_lowercase().contains("patroni"));
    let keys = sections.flat_map(|section| section.value.entries().map(move |entry| (name(section), entry)));
    let is_read = |section: &str, key: &str| mentions(templates, &format!("{section}.{key}"));
    let own = keys.filter(|(section, entry)| !is_setting(name(entry)) && is_read(section, name(entry)));
    own.map(|(_, entry)| entry.key.span).collect()
}

/// Whether a reference in one of the templates goes through this dotted path.
pub(super) fn mentions(templates: &[&str], path: &str) -> bool {
    let reference = format!(".{path}");
    let is_end = |rest: &str| !rest.starts_with(|next: char| next.is_alphanumeric() || next == '_');
    templates.iter().any(|text| text.split(&reference).skip(1).any(is_end))
}
