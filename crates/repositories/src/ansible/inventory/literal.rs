//! The values of INI inventories, which Ansible gives to Python's `ast.literal_eval`.

use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Entry, Mapping, Node, Span, Style, Value};

const MAX_DEPTH: usize = 32;

/// The Python literal in `text`, or else `text` as a string. Tuples and sets become lists. Spans are offsets in `text`.
pub(super) fn parse(text: &str) -> Node {
    LiteralParser { text, at: 0 }.whole().unwrap_or_else(|| Node {
        value: Value::String(text.into()),
        span: Span::new(SourceId(0), 0, text.len()),
        style: Style::Plain,
    })
}

struct LiteralParser<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> LiteralParser<'a> {
    /// A value, or a tuple without parentheses, up to the end or a comment.
    fn whole(&mut self) -> Option<Node> {
        let mut items = vec![self.value(0)?];
        let mut is_tuple = false;
        while !self.is_at_end() {
            self.eat(',').then_some(())?;
            is_tuple = true;
            if !self.is_at_end() {
                items.push(self.value(0)?);
            }
        }
        let span = Span::new(SourceId(0), items.first()?.span.start, items.last()?.span.end);
        if is_tuple { Some(Node { value: Value::Sequence(items), span, style: Style::Plain }) } else { items.pop() }
    }

    fn value(&mut self, depth: usize) -> Option<Node> {
        if MAX_DEPTH < depth {
            return None;
        }
        self.at = self.text.len() - self.rest().len();
        let start = self.at;
        let value = if self.eat('[') {
            Value::Sequence(self.items(Vec::new(), ']', depth)?)
        } else if self.eat('(') {
            self.parentheses(depth)?
        } else if self.eat('{') {
            self.braces(depth)?
        } else if self.is_at_string() {
            self.strings()?
        } else {
            self.word()?
        };
        let style = if matches!(value, Value::String(_)) { Style::Quoted } else { Style::Plain };
        Some(Node { value, span: Span::new(SourceId(0), start, self.at), style })
    }

    /// Continues a list of which `items` have been read.
    fn items(&mut self, mut items: Vec<Node>, close: char, depth: usize) -> Option<Vec<Node>> {
        while self.has_more(items.is_empty(), close)? {
            items.push(self.value(depth + 1)?);
        }
        Some(items)
    }

    /// Steps over the comma before the next item, or over the closing bracket.
    fn has_more(&mut self, is_first: bool, close: char) -> Option<bool> {
        let is_separated = is_first || self.eat(',');
        if self.eat(close) { Some(false) } else { is_separated.then_some(true) }
    }

    fn parentheses(&mut self, depth: usize) -> Option<Value> {
        if self.eat(')') {
            return Some(Value::Sequence(Vec::new()));
        }
        let first = self.value(depth + 1)?;
        if self.eat(')') { Some(first.value) } else { self.items(vec![first], ')', depth).map(Value::Sequence) }
    }

    fn braces(&mut self, depth: usize) -> Option<Value> {
        let mut entries = Vec::new();
        while self.has_more(entries.is_empty(), '}')? {
            let key = self.value(depth + 1)?;
            // This also keeps `{{ 1 }}` a template.
            if matches!(key.value, Value::Sequence(_) | Value::Mapping(_)) {
                return None;
            }
            if !self.eat(':') {
                return if entries.is_empty() { self.items(vec![key], '}', depth).map(Value::Sequence) } else { None };
            }
            entries.push(Entry { key, value: self.value(depth + 1)?, merged: false });
        }
        Some(Value::Mapping(Mapping { entries }))
    }

    /// Python joins strings that follow each other.
    fn strings(&mut self) -> Option<Value> {
        let mut joined = String::new();
        while self.is_at_string() {
            let is_raw = self.rest().starts_with(['r', 'R']);
            let quoted = self.rest().trim_start_matches(char::is_alphabetic);
            let quote = ["'''", "\"\"\"", "'", "\""].into_iter().find(|quote| quoted.starts_with(quote))?;
            let mut characters = quoted[quote.len()..].chars();
            while !characters.as_str().starts_with(quote) {
                match characters.next()? {
                    '\\' if is_raw => joined.extend(['\\', characters.next()?]),
                    '\\' => joined.push(escape(&mut characters)?),
                    character => joined.push(character),
                }
            }
            self.at = self.text.len() - characters.as_str().len() + quote.len();
        }
        Some(Value::String(joined.into()))
    }

    /// A number, `True`, `False` or `None`.
    fn word(&mut self) -> Option<Value> {
        let word = self.rest().split([' ', '\t', ',', ':', ']', ')', '}', '#']).next()?;
        self.at += word.len();
        let unsigned = word.strip_prefix(['-', '+']).unwrap_or(word);
        match word {
            "True" => Some(Value::Bool(true)),
            "False" => Some(Value::Bool(false)),
            "None" => Some(Value::Null),
            _ if !unsigned.starts_with(|first: char| first.is_ascii_digit() || first == '.') => None,
            _ => number(word, unsigned),
        }
    }

    /// What follows, without the spaces before it.
    fn rest(&self) -> &'a str {
        self.text[self.at..].trim_start_matches([' ', '\t'])
    }

    fn is_at_end(&self) -> bool {
        self.rest().is_empty() || self.rest().starts_with('#')
    }

    fn is_at_string(&self) -> bool {
        self.rest().strip_prefix(['r', 'R', 'u', 'U', 'b', 'B']).unwrap_or(self.rest()).starts_with(['\'', '"'])
    }

    fn eat(&mut self, sign: char) -> bool {
        let Some(after) = self.rest().strip_prefix(sign) else { return false };
        self.at = self.text.len() - after.len();
        true
    }
}

/// A number in Python's syntax, in which `0644` is none.
fn number(word: &str, unsigned: &str) -> Option<Value> {
    let base = match unsigned.get(..2) {
        Some("0x" | "0X") => 16,
        Some("0o" | "0O") => 8,
        Some("0b" | "0B") => 2,
        _ if word.contains(['.', 'e', 'E']) => return python::float_text(word).map(Value::Float),
        _ if unsigned.starts_with('0') && unsigned.contains(|digit| !matches!(digit, '0' | '_')) => return None,
        _ => 10,
    };
    python::int_text(word, base).map(Value::Int)
}

/// The character that the escape after a backslash stands for. An unknown escape keeps its backslash.
fn escape(characters: &mut std::str::Chars<'_>) -> Option<char> {
    let rest = characters.as_str();
    let code = |digits: Option<&str>, radix| char::from_u32(u32::from_str_radix(digits?, radix).ok()?);
    let (character, length) = match rest.chars().next()? {
        same @ ('\\' | '\'' | '"') => (same, 1),
        'a' => ('\x07', 1),
        'b' => ('\x08', 1),
        'f' => ('\x0c', 1),
        'n' => ('\n', 1),
        'r' => ('\r', 1),
        't' => ('\t', 1),
        'v' => ('\x0b', 1),
        'x' => (code(rest.get(1..3), 16)?, 3),
        'u' => (code(rest.get(1..5), 16)?, 5),
        'U' => (code(rest.get(1..9), 16)?, 9),
        '0'..='7' => {
            let length = rest.chars().take(3).take_while(|digit| digit.is_digit(8)).count();
            (code(rest.get(..length), 8)?, length)
        }
        _ => ('\\', 0),
    };
    *characters = rest[length..].chars();
    Some(character)
}
