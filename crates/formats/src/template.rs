//! Templates, as the text that they would make, with everything at its place: a mark becomes letters or blanks of the same length.
//!
//! Nothing is evaluated: what a mark fills in is unknown, and of several alternatives the first one stands.

use std::ops::Range;

/// A text without marks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plain {
    /// As long as the template, in bytes and lines.
    pub text: String,
    /// What is unknown: the places of the marks, and of keys whose values are marks on lines of their own.
    pub filled_in: Vec<Range<usize>>,
    /// What stands under a condition, from its mark to the one that ends it; inner ones come first.
    pub(crate) conditional: Vec<Range<usize>>,
}

/// What a mark does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// It is replaced by a text.
    Value,
    /// It controls what stands around it.
    Statement,
    /// It disappears.
    Comment,
}

/// How marks begin and end; those that begin alike, the longest first. Jinja and Go, ERB, Terraform and shells.
const MARKS: [(&str, &str, Kind); 11] = [
    ("{#", "#}", Kind::Comment),
    ("{%", "%}", Kind::Statement),
    ("{{/*", "*/}}", Kind::Comment),
    ("{{", "}}", Kind::Value),
    ("<%#", "%>", Kind::Comment),
    ("<%=", "%>", Kind::Value),
    ("<%", "%>", Kind::Statement),
    ("%{", "}", Kind::Statement),
    ("${", "}", Kind::Value),
    ("$(", ")", Kind::Value),
    ("@@", "@@", Kind::Value),
];

/// What a statement begins or ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Opens,
    /// It begins a macro, which renders to nothing where it stands.
    Defines,
    Alternative,
    Closes,
    Other,
}

impl Step {
    fn of(mark: &str) -> Self {
        match first_word(mark) {
            // These are a shell's or Terraform's, and have no statements.
            _ if mark.starts_with(['$', '`']) => Self::Other,
            "case" | "for" | "if" | "range" | "unless" | "with" => Self::Opens,
            "macro" => Self::Defines,
            "set" if mark.starts_with("{%") && !mark.contains('=') => Self::Defines,
            "elif" | "else" | "elseif" | "elsif" | "when" => Self::Alternative,
            "end" | "endfor" | "endif" | "endmacro" | "endset" | "endwith" => Self::Closes,
            // A loop of ERB.
            _ if mark.starts_with("<%") && mark.contains(" do") && mark.contains(".each") => Self::Opens,
            _ => Self::Other,
        }
    }
}

fn is_loop(mark: &str) -> bool {
    matches!(first_word(mark), "for" | "range") || mark.contains(".each")
}

fn first_word(mark: &str) -> &str {
    mark.split(|letter| !is_of_word(letter)).find(|word| !word.is_empty()).unwrap_or_default()
}

/// Takes the marks out of a template.
pub fn plain(template: &str) -> Plain {
    let text = String::with_capacity(template.len());
    let mut plain = Plain { text, filled_in: Vec::new(), conditional: Vec::new() };
    let mut opened = Vec::new();
    // So many statements are open within an alternative that is left out.
    let mut left_out: Option<usize> = None;
    let (mut rest, mut lines) = (0, Lines::default());
    while let Some((mark, kind)) = next_mark(template, rest) {
        plain.keep(&template[rest..mark.start], left_out.is_none());
        let inner = &template[mark.clone()];
        let step = if kind == Kind::Comment { Step::Other } else { Step::of(inner) };
        match step {
            // What is repeated is there, as a rule.
            Step::Opens => opened.push((!is_loop(inner)).then_some(mark.start)),
            Step::Defines => opened.push(None),
            Step::Closes => plain.conditional.extend(opened.pop().flatten().map(|start| start..mark.end)),
            _ => {}
        }
        left_out = match (left_out, step) {
            (None, Step::Alternative | Step::Defines) => Some(0),
            (Some(open), Step::Opens | Step::Defines) => Some(open + 1),
            (Some(0), Step::Closes) => None,
            (Some(open), Step::Closes) => Some(open - 1),
            (known, _) => known,
        };
        // Terraform has only conditions and loops in `%{ }`, so that anything else is a value of Hiera.
        let is_value = (kind == Kind::Value || inner.starts_with("%{")) && step == Step::Other && left_out.is_none();
        lines.read(&plain.text);
        plain.fill_in(template, mark.clone(), is_value, &lines);
        rest = mark.end;
    }
    plain.keep(&template[rest..], left_out.is_none());
    plain
}

/// Where the last lines of a growing text begin.
#[derive(Default)]
struct Lines {
    end: usize,
    last: usize,
    last_with_text: Option<usize>,
}

impl Lines {
    fn read(&mut self, text: &str) {
        for line in text[self.end..].split_inclusive('\n') {
            self.end += line.len();
            if !line.trim().is_empty() {
                self.last_with_text = Some(self.last);
            }
            if line.ends_with('\n') {
                self.last = self.end;
            }
        }
    }
}

impl Plain {
    fn keep(&mut self, text: &str, is_kept: bool) {
        match is_kept {
            true => self.text.push_str(text),
            false => self.text.extend(text.chars().flat_map(blanks)),
        }
    }

    fn fill_in(&mut self, template: &str, mark: Range<usize>, is_value: bool, lines: &Lines) {
        let mut after = template[mark.end..].chars().take_while(|character| *character != '\n');
        let is_alone = lines.last_with_text != Some(lines.last) && after.all(char::is_whitespace);
        // Alone, it may be any text, such as what belongs to the key above.
        let start = if is_value && is_alone { lines.last_with_text.unwrap_or(0) } else { mark.start };
        self.filled_in.push(start..mark.end);
        let mut is_first_line = is_value && !is_alone;
        for character in template[mark].chars() {
            is_first_line &= !matches!(character, '\n' | '\r');
            match is_first_line {
                true => self.text.extend(std::iter::repeat_n('x', character.len_utf8())),
                false => self.text.extend(blanks(character)),
            }
        }
    }
}

/// Blanks in place of a character; line breaks stay.
fn blanks(character: char) -> impl Iterator<Item = char> {
    let (blank, count) = if matches!(character, '\n' | '\r') { (character, 1) } else { (' ', character.len_utf8()) };
    std::iter::repeat_n(blank, count)
}

/// The first mark from `from` on that has an end.
fn next_mark(text: &str, from: usize) -> Option<(Range<usize>, Kind)> {
    let mut start = from;
    loop {
        start +=
            text[start..].find(|letter| matches!(letter, '$' | '`' | '_' | 'A'..='Z') || SIGNS.contains(letter))?;
        let here = &text[start..];
        let mark = MARKS.iter().find(|(open, ..)| here.starts_with(open));
        let found = mark.and_then(|(open, close, kind)| {
            Some((start..start + open.len() + end(&here[open.len()..], close)?, *kind))
        });
        let is_inside_word = text[..start].ends_with(is_of_word) && here.starts_with(is_of_word);
        let word =
            || placeholder(here).or_else(|| variable(here)).or_else(|| enclosed(here)).or_else(|| mirrored(here));
        let found = found.or_else(|| Some((start..start + (!is_inside_word).then(word)??, Kind::Value)));
        if found.is_some() {
            return found;
        }
        start += 1;
    }
}

fn is_of_word(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}

/// The word in capitals that a text begins with, unless it is a key or the name of a variable that is set there.
fn capitals(text: &str) -> Option<&str> {
    let (word, rest) = text.split_at(text.find(|letter| !is_of_word(letter)).unwrap_or(text.len()));
    let is_set =
        rest.starts_with('=') || rest.strip_prefix(':').is_some_and(|rest| rest.starts_with(char::is_whitespace));
    let is_capital = word.contains(|letter: char| letter.is_ascii_uppercase()) && !word.contains(char::is_lowercase);
    (is_capital && !is_set).then_some(word)
}

/// The length of the `$HOSTNAME` or `NODE_NAME` that a text begins with. Only in a template are these certainly marks.
fn variable(text: &str) -> Option<usize> {
    const ENDS: [&str; 7] = ["_ADDR", "_ADDRESS", "_HOST", "_HOSTS", "_NAME", "_PASSWORD", "_PORT"];
    match text.strip_prefix('$') {
        Some(name) => {
            Some(1 + name.find(|letter| !is_of_word(letter)).unwrap_or(name.len())).filter(|length| 1 < *length)
        }
        None => capitals(text)
            .filter(|word| !word.starts_with("PATRONI_") && ENDS.iter().any(|end| word.ends_with(end)))
            .map(str::len),
    }
}

/// The length of the `<name of a value>`, `__NAME__` or `NODE_IP` that a text begins with.
pub fn placeholder(text: &str) -> Option<usize> {
    let Some(inner) = text.strip_prefix('<') else {
        let word = capitals(text).filter(|word| !word.starts_with("PATRONI_"))?;
        let is_mark =
            word.starts_with("__") && word.ends_with("__") || word.ends_with("_IP") || word.contains("PLACEHOLDER");
        return is_mark.then_some(word.len());
    };
    let length = inner.find(|letter: char| !letter.is_ascii_alphanumeric() && !matches!(letter, '_' | '-' | ' '))?;
    let is_name = inner[length..].starts_with('>') && inner.starts_with(|first: char| first.is_ascii_alphabetic());
    is_name.then_some(length + 2)
}

/// The length of the `{NAME}` or `%NAME%` that a text begins with, or of a command between backquotes.
fn enclosed(text: &str) -> Option<usize> {
    /// So many bytes a command may have.
    const MAX_LENGTH: usize = 200;
    if let Some(command) = text.strip_prefix('`') {
        let mut line = command.bytes().take(MAX_LENGTH).take_while(|byte| *byte != b'\n');
        return line.position(|byte| byte == b'`').map(|length| length + 2);
    }
    let (inner, close) = text.strip_prefix('{').zip(Some('}')).or_else(|| text.strip_prefix('%').zip(Some('%')))?;
    let word = capitals(inner).filter(|word| 1 < word.len())?;
    inner[word.len()..].starts_with(close).then_some(word.len() + 2)
}

/// The signs with which the placeholders of other tools begin.
const SIGNS: &str = "<{[(%@~";

/// Whether a text has a placeholder of a tool that patrolint does not know.
pub(crate) fn has_foreign_placeholder(text: &str) -> bool {
    let mut marks = std::iter::successors(next_mark(text, 0), |(mark, _)| next_mark(text, mark.end));
    marks.any(|(mark, _)| !text[mark.clone()].starts_with("{{") && mirrored(&text[mark.clone()]) == Some(mark.len()))
}

/// The length of a name between signs and their mirror image, such as `<{ name }>`, `[[name]]` or `@NAME@`, that a text begins with.
fn mirrored(text: &str) -> Option<usize> {
    const MAX_SIGNS: usize = 3;
    let count = text.chars().take(MAX_SIGNS).take_while(|letter| SIGNS.contains(*letter)).count();
    let (signs, inner) = text.split_at(count);
    let inner = inner.trim_start_matches(' ');
    let (name, rest) = inner.split_at(inner.find(|letter| !is_of_word(letter) && !matches!(letter, '.' | '-'))?);
    // One sign alone is also the syntax of YAML, of an address or of a format.
    let is_marked = 1 < count || matches!(signs, "@" | "%") && 1 < name.len() && !name.contains(char::is_lowercase);
    (is_marked && name.starts_with(|first: char| first.is_ascii_alphabetic() || first == '.')).then_some(())?;
    let mirror = |sign| "<{[(".find(sign).map_or(sign, |index| ['>', '}', ']', ')'][index]);
    let rest = rest.trim_start_matches(' ').strip_prefix(&String::from_iter(signs.chars().rev().map(mirror)))?;
    Some(text.len() - rest.len())
}

/// Where a mark ends; brackets in it have to be closed first.
fn end(inner: &str, close: &str) -> Option<usize> {
    /// So many bytes a mark may have.
    const MAX_LENGTH: usize = 10_000;
    if close != "}" && close != ")" {
        let mut near = MAX_LENGTH.min(inner.len());
        while !inner.is_char_boundary(near) {
            near -= 1;
        }
        return inner[..near].find(close).map(|at| at + close.len());
    }
    let (opening, closing) = if close == "}" { (b'{', b'}') } else { (b'(', b')') };
    let mut open = 0usize;
    for (offset, byte) in inner.bytes().enumerate().take(MAX_LENGTH) {
        match byte {
            _ if byte == opening => open += 1,
            _ if byte == closing && open == 0 => return Some(offset + 1),
            _ if byte == closing => open -= 1,
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(template: &str, expect: &str, unknown: &[&str]) {
        let plain = plain(template);
        assert_eq!(plain.text, expect, "{template}");
        assert_eq!(plain.text.len(), template.len());
        let found: Vec<&str> = plain.filled_in.into_iter().map(|range| &template[range]).collect();
        assert_eq!(found, unknown);
    }

    #[test]
    fn values_become_letters() {
        check("ttl: {{ t }} # s", "ttl: xxxxxxx # s", &["{{ t }}"]);
        check("a: ${b}:80\nc: <%= d %>", "a: xxxx:80\nc: xxxxxxxx", &["${b}", "<%= d %>"]);
        check("a: ${f({b = \"é\"})}", "a: xxxxxxxxxxxxxxxx", &["${f({b = \"é\"})}"]);
        check("a: <node ip>:80\nb: @@c@@ @ <", "a: xxxxxxxxx:80\nb: xxxxx @ <", &["<node ip>", "@@c@@"]);
        check("a: {b: {c: 1}}\nd: 5 < 6 %", "a: {b: {c: 1}}\nd: 5 < 6 %", &[]);
    }

    #[test]
    fn statements_disappear_and_of_alternatives_the_first_stands() {
        check("{% if a %}\nb: 1\n{% endif %}\n", "          \nb: 1\n           \n", &["{% if a %}", "{% endif %}"]);
        let of_two = "{{- if a }}\nb: 1\n{{- else }}\nb: 2\n{{- end }}\nc: 3\n";
        assert_eq!(plain(of_two).text.split_whitespace().collect::<Vec<_>>(), ["b:", "1", "c:", "3"]);
    }

    #[test]
    fn what_stands_under_a_condition_is_known() {
        let template = "{% if a %}b{% for c in d %}{% if e %}f{% endif %}{% endfor %}{% endif %}g";
        let conditional = plain(template).conditional.into_iter().map(|part| &template[part]);
        assert_eq!(conditional.collect::<Vec<_>>(), ["{% if e %}f{% endif %}", &template[..template.len() - 1]]);
    }

    #[test]
    fn a_value_on_a_line_of_its_own_may_belong_to_the_key_above() {
        check("a:\n  {{ b | to_yaml }}\nc: 1", "a:\n                   \nc: 1", &["a:\n  {{ b | to_yaml }}"]);
    }

    #[test]
    fn shells_and_sed_have_marks_of_their_own() {
        check("a: $(f $(g)):1\nb: $ip `h`", "a: xxxxxxxxx:1\nb: xxx xxx", &["$(f $(g))", "$ip", "`h`"]);
        check("a: {NODE}:1 %IP_1% %m", "a: xxxxxx:1 xxxxxx %m", &["{NODE}", "%IP_1%"]);
        check("a: ${endpoint} {{ if_name }}", "a: xxxxxxxxxxx xxxxxxxxxxxxx", &["${endpoint}", "{{ if_name }}"]);
    }

    #[test]
    fn a_definition_renders_to_nothing() {
        let template = "{% macro m() %}{% if a %}b{% else %}c{% endif %}: {{ d }}{% endmacro %}\ne: 1";
        assert_eq!(plain(template).text.trim(), "e: 1");
    }

    #[test]
    fn marks_without_an_end_are_text() {
        check("a: ${b\nc: {{ d", "a: ${b\nc: {{ d", &[]);
    }
}
