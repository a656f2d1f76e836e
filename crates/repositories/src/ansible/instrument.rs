//! Rewrites a template so that each of its expressions reports to a probe.
//!
//! `{{ a }}` becomes `{{ __probe.end((a) if __probe.begin(7, 0) else none) }}`. The probe thus learns which variables an
//! expression reads, can replace its result, and can skip an expression that is known to fail.

use std::collections::BTreeSet;
use std::ops::Range;

/// The name of the probe in templates.
pub(super) const PROBE: &str = "__probe";

/// Where a template comes from. In the value of a variable, Ansible reads a backslash in a string as itself.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TemplateKind {
    File,
    Value,
}

/// A template with its expressions wrapped.
pub(super) struct Instrumented {
    pub source: String,
    pub expressions: Vec<Expression>,
}

/// An expression of a template.
pub(super) struct Expression {
    pub purpose: Purpose,
    /// Its tag in the template, with the braces.
    pub tag: Range<usize>,
    /// The expression itself in the template.
    written: Range<usize>,
    /// What replaces it in the instrumented source.
    wrapped: Range<usize>,
    /// The names in it that may be variables.
    pub names: BTreeSet<String>,
    /// Whether it has an operator that turns an unknown operand into a result that looks known.
    pub has_operator: bool,
    /// Whether it expects that a variable may be undefined.
    pub handles_undefined: bool,
    /// Whether it adds to a list or a dictionary.
    pub adds_items: bool,
    /// Whether it is `namespace(…)` and nothing else.
    pub is_namespace_call: bool,
}

/// What the value of an expression is used for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    Print,
    /// The condition of an `if` (branch 0), of an `elif`, or of a loop. `block` reaches to the end of the statement.
    Condition {
        branch: usize,
        block: Range<usize>,
    },
    /// The items of a loop, which it binds to these names.
    Items(Vec<String>),
    /// The value of `set`, which it binds to these names.
    Assignment(Vec<String>),
    /// The name of another template.
    Template,
    /// `do`, which only has an effect.
    Effect,
}

impl Instrumented {
    /// Wraps the expressions of a template from `start` on. Those that `is_valid` refuses are left out.
    pub fn new(id: usize, text: &str, start: usize, kind: TemplateKind, is_valid: &dyn Fn(&str) -> bool) -> Self {
        let mut instrumented = Self { source: String::with_capacity(2 * text.len()), expressions: Vec::new() };
        let mut at = start;
        for (tag, written, purpose) in expressions(text, start) {
            instrumented.source.push_str(&text[at..written.start]);
            let expression = with_escapes(&text[written.clone()], kind);
            let (number, from) = (instrumented.expressions.len(), instrumented.source.len());
            instrumented.source.push_str(&match is_valid(&expression) {
                true => format!(" {PROBE}.end(({expression}) if {PROBE}.begin({id}, {number}) else none) "),
                false => format!(" {PROBE}.end({PROBE}.fail({id}, {number})) "),
            });
            let wrapped = from..instrumented.source.len();
            instrumented.expressions.push(Expression::new(text, purpose, tag, written.clone(), wrapped));
            at = written.end;
        }
        instrumented.source.push_str(&text[at..]);
        instrumented
    }

    /// The number of the expression at an offset of the instrumented source.
    pub fn expression_at(&self, offset: usize) -> Option<usize> {
        let number = self.expressions.partition_point(|expression| expression.wrapped.end <= offset);
        self.expressions.get(number).filter(|expression| expression.wrapped.contains(&offset)).map(|_| number)
    }

    /// The offset in the template of one outside of the expressions. `start` is where the instrumented part began.
    pub fn written_offset(&self, offset: usize, start: usize) -> usize {
        let before = self.expressions.partition_point(|expression| expression.wrapped.end <= offset);
        match before.checked_sub(1).map(|number| &self.expressions[number]) {
            Some(expression) => expression.written.end + offset - expression.wrapped.end,
            None => start + offset,
        }
    }
}

impl Expression {
    fn new(text: &str, purpose: Purpose, tag: Range<usize>, written: Range<usize>, wrapped: Range<usize>) -> Self {
        const OPERATORS: [&str; 10] = ["and", "or", "not", "if", "in", "is", "==", "!", "<", ">"];
        let expression = &text[written.clone()];
        let words: Vec<&str> = tokens(expression).map(|token| &expression[token.range]).collect();
        let is_subscript = |pair: &[&str]| pair[0] == "[" && pair[1].starts_with(is_of_name);
        let names = words.iter().enumerate().filter(|(at, word)| {
            word.starts_with(is_of_name) && !at.checked_sub(1).is_some_and(|at| matches!(words[at], "." | "|"))
        });
        Self {
            names: names.map(|(_, word)| (*word).to_owned()).collect(),
            has_operator: words.iter().any(|word| OPERATORS.contains(word)) || words.windows(2).any(is_subscript),
            handles_undefined: words.iter().any(|word| matches!(*word, "d" | "default" | "defined" | "undefined")),
            is_namespace_call: tokens(expression)
                .filter(|token| token.depth == 0)
                .map(|token| &expression[token.range])
                .eq(["namespace", "("]),
            adds_items: words.iter().any(|word| matches!(*word, "append" | "extend" | "insert" | "update")),
            purpose,
            tag,
            written,
            wrapped,
        }
    }
}

/// A tag, an expression in it, and what that is for.
type Found = (Range<usize>, Range<usize>, Purpose);

fn expressions(text: &str, start: usize) -> Vec<Found> {
    let mut found: Vec<Found> = Vec::new();
    // For each open `if`, its conditions in `found`.
    let mut chains: Vec<Vec<usize>> = Vec::new();
    let mut at = start;
    while let Some((tag, inner)) = next_tag(text, at) {
        at = tag.end;
        if text[tag.clone()].starts_with("{{") {
            found.push((tag, inner, Purpose::Print));
            continue;
        }
        let statement = Statement::new(text, inner);
        let condition = |branch| Purpose::Condition { branch, block: tag.clone() };
        match statement.keyword() {
            "raw" => at = text[at..].find("endraw").map_or(text.len(), |end| at + end),
            keyword @ ("if" | "elif") => {
                if keyword == "if" {
                    chains.push(Vec::new());
                }
                let Some(chain) = chains.last_mut() else { continue };
                chain.push(found.len());
                found.push((tag.clone(), statement.between(0, None), condition(chain.len() - 1)));
            }
            "endif" => {
                for number in chains.pop().unwrap_or_default() {
                    if let Purpose::Condition { block, .. } = &mut found[number].2 {
                        block.end = tag.end;
                    }
                }
            }
            "for" => {
                let Some(from) = statement.find(0, &["in"]) else { continue };
                let to = statement.find(from, &["if", "recursive"]);
                found.push((tag.clone(), statement.between(from, to), Purpose::Items(statement.names_before(from))));
                if let Some(filter) = statement.find(from, &["if"]) {
                    found.push((
                        tag.clone(),
                        statement.between(filter, statement.find(filter, &["recursive"])),
                        condition(0),
                    ));
                }
            }
            "set" => {
                let Some(sign) = statement.find(0, &["="]) else { continue };
                found.push((tag, statement.between(sign, None), Purpose::Assignment(statement.names_before(sign))));
            }
            "include" | "import" | "from" | "extends" => {
                let end = statement.find(0, &["as", "ignore", "import", "with", "without"]);
                found.push((tag, statement.between(0, end), Purpose::Template));
            }
            "do" => found.push((tag, statement.between(0, None), Purpose::Effect)),
            _ => {}
        }
    }
    found
}

/// The next `{{ }}` or `{% %}`, and what is in it without the signs that control white space.
fn next_tag(text: &str, mut from: usize) -> Option<(Range<usize>, Range<usize>)> {
    loop {
        let start = from + text[from..].find('{')?;
        let close = match text.as_bytes().get(start + 1) {
            Some(b'{') => "}}",
            Some(b'%') => "%}",
            Some(b'#') => {
                from = start + 2 + text[start + 2..].find("#}")?;
                continue;
            }
            _ => {
                from = start + 1;
                continue;
            }
        };
        let open = start + 2 + usize::from(text[start + 2..].starts_with(['-', '+']));
        let is_end = |token: &Token| token.depth == 0 && text[open + token.range.start..].starts_with(close);
        let end = open + tokens(&text[open..]).find(is_end)?.range.start;
        let inner_end = end - usize::from(text[open..end].ends_with(['-', '+']));
        return Some((start..end + 2, open..inner_end));
    }
}

/// The tokens of a statement that are outside of brackets.
struct Statement<'a> {
    text: &'a str,
    tokens: Vec<Range<usize>>,
    /// All of its tokens.
    all: Vec<Range<usize>>,
    end: usize,
}

impl<'a> Statement<'a> {
    fn new(text: &'a str, inner: Range<usize>) -> Self {
        let moved = |token: Token| inner.start + token.range.start..inner.start + token.range.end;
        let outermost = tokens(&text[inner.clone()]).filter(|token| token.depth == 0).map(moved).collect();
        Self { text, tokens: outermost, all: tokens(&text[inner.clone()]).map(moved).collect(), end: inner.end }
    }

    fn word(&self, number: usize) -> &'a str {
        self.tokens.get(number).map_or("", |token| &self.text[token.clone()])
    }

    fn keyword(&self) -> &'a str {
        self.word(0)
    }

    /// The number of the first of these words behind a token.
    fn find(&self, behind: usize, words: &[&str]) -> Option<usize> {
        (behind + 1..self.tokens.len()).find(|at| words.contains(&self.word(*at)) && self.word(at - 1) != ".")
    }

    fn between(&self, from: usize, to: Option<usize>) -> Range<usize> {
        self.tokens[from].end..to.map_or(self.end, |to| self.tokens[to].start)
    }

    /// The names between the keyword and a token, without attributes.
    fn names_before(&self, token: usize) -> Vec<String> {
        let before = self.all.iter().skip(1).take_while(|word| word.start < self.tokens[token].start);
        let words = before.map(|word| &self.text[word.clone()]).take_while(|word| *word != ".");
        words.filter(|word| word.starts_with(is_of_name)).map(str::to_owned).collect()
    }
}

/// A name, a number, a string, `==` or another sign.
struct Token {
    range: Range<usize>,
    /// How many brackets are open before it.
    depth: usize,
}

fn tokens(text: &str) -> impl Iterator<Item = Token> {
    let (mut at, mut open) = (0, 0usize);
    std::iter::from_fn(move || {
        let start = text.len() - text[at..].trim_start().len();
        let rest = &text[start..];
        let first = rest.chars().next()?;
        let length = match first {
            '"' | '\'' => string_length(rest, first),
            _ if first.is_alphanumeric() || first == '_' => {
                rest.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(rest.len())
            }
            _ if rest.starts_with("==") => 2,
            _ => first.len_utf8(),
        };
        let depth = open;
        match first {
            '(' | '[' | '{' => open += 1,
            ')' | ']' | '}' => open = open.saturating_sub(1),
            _ => {}
        }
        at = start + length;
        Some(Token { range: start..at, depth })
    })
}

fn string_length(text: &str, quote: char) -> usize {
    let mut is_escaped = true;
    let end = text.find(|letter| {
        let is_end = letter == quote && !is_escaped;
        is_escaped = letter == '\\' && !is_escaped;
        is_end
    });
    end.map_or(text.len(), |end| end + 1)
}

fn is_of_name(first: char) -> bool {
    first.is_alphabetic() || first == '_'
}

/// Doubles the backslashes that Python keeps, as in `'\d+'`, because minijinja refuses escapes that it does not know.
fn with_escapes(expression: &str, kind: TemplateKind) -> String {
    let escapes = if kind == TemplateKind::File { "\\'\"nrtux" } else { "'\"" };
    let mut escaped = String::with_capacity(expression.len());
    let mut letters = expression.chars().peekable();
    while let Some(letter) = letters.next() {
        // Jinja takes a no-break space for a blank.
        escaped.push(if letter == '\u{a0}' { ' ' } else { letter });
        if letter == '\\' {
            escaped.push(letters.next_if(|next| escapes.contains(*next)).unwrap_or('\\'));
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(text: &str) -> Vec<(&str, Purpose)> {
        expressions(text, 0).into_iter().map(|(_, written, purpose)| (text[written].trim(), purpose)).collect()
    }

    #[test]
    fn braces_in_strings_and_literals_do_not_end_a_tag() {
        assert_eq!(found("{{- {'a': {'b': '}}'}} -}}"), [("{'a': {'b': '}}'}}", Purpose::Print)]);
    }

    #[test]
    fn comments_and_raw_text_have_no_expressions() {
        assert_eq!(found("{# {{ a }} #}{% raw %}{{ b }}{% endraw %}{{ c }}"), [("c", Purpose::Print)]);
    }

    #[test]
    fn statements_are_taken_apart() {
        let names = vec!["k".to_owned(), "v".to_owned()];
        let filter = Purpose::Condition { branch: 0, block: 0..34 };
        assert_eq!(found("{% for (k, v) in a.items() if v %}"), [("a.items()", Purpose::Items(names)), ("v", filter)]);
        assert_eq!(found("{% set ns.a = b == 1 %}"), [("b == 1", Purpose::Assignment(vec!["ns".to_owned()]))]);
        let branches = found("{% if a %}{% elif b %}{% endif %}");
        assert_eq!(branches[1], ("b", Purpose::Condition { branch: 1, block: 10..33 }));
    }
}
