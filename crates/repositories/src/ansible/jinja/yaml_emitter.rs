//! `yaml.dump` as Ansible calls it: PyYAML's representer with the emitter of LibYAML 0.2.5.
//!
//! The layout matters, because a template indents the result or puts it after a key. PyYAML writes an anchor for an
//! object that occurs twice; here it is written twice.

use minijinja::value::ValueKind;
use minijinja::{Error, Value};

use patrolint_model::syntax::yaml;

use crate::ansible::jinja::values::{
    MAX_DEPTH, check_bytes, invalid, is_list, is_mapping, items, pairs, sorted, text, too_large,
};

/// The options of `yaml.dump`.
#[derive(Clone, Copy)]
pub(super) struct Layout {
    pub indent: usize,
    /// The column after which a line is folded.
    pub width: usize,
    /// `default_flow_style`. Without it, collections of scalars are written in flow style.
    pub flow_style: Option<bool>,
    /// `default_style`: the quote for all scalars.
    pub quote: Option<char>,
    pub sorts_keys: bool,
    pub has_start_marker: bool,
}

/// LibYAML writes a longer key after `?`.
const MAX_SIMPLE_KEY_BYTES: usize = 128;

pub(super) fn dump(value: &Value, layout: Layout) -> Result<String, Error> {
    let mut emitter = Emitter { layout, out: String::new(), column: 0, follows_space: true, is_indenting: true };
    if layout.has_start_marker {
        emitter.indicator("---", Space::Before);
    }
    emitter.node(value, Context { indent: None, depth: 0, role: Role::Item, is_in_flow: false })?;
    emitter.new_line(0);
    Ok(emitter.out)
}

struct Emitter {
    layout: Layout,
    out: String,
    column: usize,
    follows_space: bool,
    /// Whether the line holds only indentation and dashes so far.
    is_indenting: bool,
}

#[derive(Clone, Copy)]
struct Context {
    /// That of the collection around the node.
    indent: Option<usize>,
    depth: usize,
    role: Role,
    is_in_flow: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Item,
    Key,
    Value,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Space {
    Before,
    None,
}

impl Emitter {
    fn node(&mut self, value: &Value, context: Context) -> Result<(), Error> {
        check_bytes(self.out.len())?;
        if context.depth > MAX_DEPTH {
            return Err(too_large());
        }
        let entries: Vec<_> = if is_mapping(value) {
            self.ordered(pairs(value)?).into_iter().map(|(key, value)| (Some(key), value)).collect()
        } else if is_list(value) {
            items(value)?.into_iter().map(|item| (None, item)).collect()
        } else {
            return self.scalar(value, context);
        };
        let is_flat = self.layout.quote.is_none() && !entries.iter().any(|(_, it)| is_list(it) || is_mapping(it));
        if context.is_in_flow || entries.is_empty() || self.layout.flow_style.unwrap_or(is_flat) {
            self.flow(if is_mapping(value) { ["{", "}"] } else { ["[", "]"] }, &entries, context)
        } else {
            self.block(&entries, context)
        }
    }

    /// PyYAML leaves keys that cannot be compared in their order.
    fn ordered(&self, entries: Vec<(Value, Value)>) -> Vec<(Value, Value)> {
        if !self.layout.sorts_keys {
            return entries;
        }
        sorted(entries.iter().map(|entry| (entry.0.clone(), entry.clone())).collect(), false).unwrap_or(entries)
    }

    fn flow(&mut self, brackets: [&str; 2], entries: &[(Option<Value>, Value)], outer: Context) -> Result<(), Error> {
        let indent = outer.indent.unwrap_or(0) + self.layout.indent;
        self.indicator(brackets[0], Space::Before);
        self.follows_space = true;
        for (index, (key, value)) in entries.iter().enumerate() {
            if index > 0 {
                self.indicator(",", Space::None);
            }
            if self.column > self.layout.width {
                self.new_line(indent);
            }
            let context = Context { indent: Some(indent), depth: outer.depth + 1, role: Role::Item, is_in_flow: true };
            self.entry(key.as_ref(), value, context)?;
        }
        self.indicator(brackets[1], Space::None);
        Ok(())
    }

    fn block(&mut self, entries: &[(Option<Value>, Value)], outer: Context) -> Result<(), Error> {
        for (key, value) in entries {
            // A sequence is not indented below its key.
            let step = if key.is_none() && outer.role == Role::Value { 0 } else { self.layout.indent };
            let indent = outer.indent.map_or(0, |indent| indent + step);
            self.new_line(indent);
            if key.is_none() {
                self.indicator("-", Space::Before);
                self.is_indenting = true;
            }
            let context = Context { indent: Some(indent), depth: outer.depth + 1, role: Role::Item, is_in_flow: false };
            self.entry(key.as_ref(), value, context)?;
        }
        Ok(())
    }

    fn entry(&mut self, key: Option<&Value>, value: &Value, context: Context) -> Result<(), Error> {
        let Some(key) = key else { return self.node(value, context) };
        let name = text(key)?;
        if name.len() > MAX_SIMPLE_KEY_BYTES || name.contains('\n') || is_list(key) || is_mapping(key) {
            return Err(invalid("a complex key is not supported"));
        }
        self.scalar(key, Context { role: Role::Key, ..context })?;
        self.indicator(":", Space::None);
        self.node(value, Context { role: Role::Value, ..context })
    }

    fn scalar(&mut self, value: &Value, context: Context) -> Result<(), Error> {
        let (is_string, text) = match value.kind() {
            ValueKind::None => (false, "null".to_owned()),
            ValueKind::Bool => (false, value.is_true().to_string()),
            ValueKind::Number if value.is_integer() => (false, value.to_string()),
            ValueKind::Number => (false, float(&text(value)?)),
            _ => (true, text(value)?),
        };
        let quote = if is_string { needed_quote(&text, context.is_in_flow) } else { None };
        let quote = if quote == Some('"') { quote } else { self.layout.quote.or(quote) };
        if quote.is_some() && !is_string {
            self.indicator("!", Space::Before);
        }
        let indent = context.indent.unwrap_or(0) + self.layout.indent;
        let width = if context.role == Role::Key { usize::MAX } else { self.layout.width };
        let delimiter = quote.map(String::from).unwrap_or_default();
        self.indicator(&delimiter, Space::Before);
        self.content(&text, quote, indent, width)?;
        self.indicator(&delimiter, Space::None);
        Ok(())
    }

    /// Writes what is between the quotes, and folds it at spaces beyond `width`.
    fn content(&mut self, text: &str, quote: Option<char>, indent: usize, width: usize) -> Result<(), Error> {
        let mut previous = None;
        let mut characters = text.chars().peekable();
        while let Some(character) = characters.next() {
            let next = characters.peek().copied();
            let may_fold = character == ' ' && self.column > width && previous.is_some_and(|it| it != ' ');
            let is_double_quoted = quote == Some('"');
            if may_fold && next.is_some_and(|next| is_double_quoted || next != ' ') {
                self.new_line(indent);
                self.write(if next == Some(' ') { "\\" } else { "" });
            } else if is_double_quoted {
                self.write(&escaped(character));
            } else if character == '\n' {
                // A single line break would be read as a space.
                self.out.push_str(if previous == Some('\n') { "\n" } else { "\n\n" });
                self.column = 0;
                if next != Some('\n') {
                    self.write(&" ".repeat(indent));
                }
            } else {
                self.write(&character.to_string().repeat(if Some(character) == quote { 2 } else { 1 }));
            }
            previous = Some(character);
            check_bytes(self.out.len())?;
        }
        Ok(())
    }

    fn indicator(&mut self, indicator: &str, space: Space) {
        if space == Space::Before && !self.follows_space {
            self.write(" ");
        }
        self.write(indicator);
    }

    fn write(&mut self, text: &str) {
        self.out.push_str(text);
        self.column += text.chars().count();
        (self.follows_space, self.is_indenting) = (false, false);
    }

    /// Goes to the column, on a new line unless this one holds only indentation.
    fn new_line(&mut self, indent: usize) {
        if !self.is_indenting || self.column > indent || (self.column == indent && !self.follows_space) {
            self.out.push('\n');
            self.column = 0;
        }
        self.write(&" ".repeat(indent - self.column));
        (self.follows_space, self.is_indenting) = (true, true);
    }
}

/// YAML 1.1 needs a point in a float.
fn float(repr: &str) -> String {
    match repr {
        "inf" | "-inf" | "nan" => format!("{}.{}", &repr[..repr.len() - 3], &repr[repr.len() - 3..]),
        _ if repr.contains('.') => repr.to_owned(),
        _ => repr.replacen('e', ".0e", 1),
    }
}

fn is_printable(character: char) -> bool {
    matches!(character, '\n' | ' '..='~' | '\u{a0}'..='\u{fffd}') && !"\u{2028}\u{2029}\u{feff}".contains(character)
}

/// The quote that a string needs. Source: LibYAML, `yaml_emitter_analyze_scalar`.
fn needed_quote(text: &str, is_in_flow: bool) -> Option<char> {
    if !text.chars().all(is_printable) || text.contains(" \n") || text.contains("\n ") {
        return Some('"');
    }
    let has_indicator = text.starts_with(|first| "#,[]{}&*!|>'\"%@` ".contains(first))
        || ["---", "...", "- ", "? "].iter().any(|start| text.starts_with(start))
        || ["-", "?"].contains(&text)
        || [": ", " #", "\n"].iter().any(|part| text.contains(part))
        || text.ends_with([':', ' '])
        || (is_in_flow && text.contains([',', '?', '[', ']', '{', '}', ':']));
    (has_indicator || !yaml::resolves_to_string(text)).then_some('\'')
}

fn escaped(character: char) -> String {
    let signs = "\0\x07\x08\t\n\x0b\x0c\r\x1b\"\\\u{85}\u{2028}\u{2029}".chars().zip("0abtnvfre\"\\NLP".chars());
    match (signs.into_iter().find(|(special, _)| *special == character), u32::from(character)) {
        (Some((_, sign)), _) => format!("\\{sign}"),
        _ if is_printable(character) => character.to_string(),
        (_, code @ ..=0xff) => format!("\\x{code:02X}"),
        (_, code @ ..=0xffff) => format!("\\u{code:04X}"),
        (_, code) => format!("\\U{code:08X}"),
    }
}
