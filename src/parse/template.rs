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
    pub conditional: Vec<Range<usize>>,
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
const MARKS: [(&str, &str, Kind); 10] = [
    ("{#", "#}", Kind::Comment),
    ("{%", "%}", Kind::Statement),
    ("{{/*", "*/}}", Kind::Comment),
    ("{{", "}}", Kind::Value),
    ("<%#", "%>", Kind::Comment),
    ("<%=", "%>", Kind::Value),
    ("<%", "%>", Kind::Statement),
    ("%{", "}", Kind::Statement),
    ("${", "}", Kind::Value),
    ("@@", "@@", Kind::Value),
];

/// What makes a file of a template that may be called `patroni.yml` itself.
const RENDERERS: [&str; 9] =
    ["confd", "dockerize", "envsubst", "gomplate", "jinja", "open(", "sed ", "templatefile(", "ytt "];

/// The YAML files that a text passes to a program that fills in templates, such as `envsubst` or Ansible's module `template`; without
/// their folders.
pub fn rendered(text: &str) -> impl Iterator<Item = &str> {
    let is_named = |text: &&str| text.contains(".yml") || text.contains(".yaml");
    let text = Some(text).filter(is_named).unwrap_or_default();
    let has_module = text.contains("template:");
    let mut is_continued = false;
    let lines = text.lines().map(move |line| {
        let is_rendered = is_continued || RENDERERS.iter().any(|program| line.contains(program));
        is_continued = is_rendered && line.ends_with('\\');
        (line, is_rendered)
    });
    let named = lines.filter(move |(line, _)| is_named(line)).flat_map(move |(line, is_rendered)| {
        let source = line
            .split_once("src")
            .filter(|_| has_module)
            .map(|(_, rest)| rest.trim_start_matches([':', '=', ' ', '"', '\'']));
        let words = if source.is_some() || is_rendered { source.unwrap_or(line) } else { "" };
        let count = if source.is_some() { 1 } else { usize::MAX };
        words.split([' ', ',', '"', '\'', '}', '(', ')', ';', '<', '>']).filter(|word| !word.is_empty()).take(count)
    });
    let names = named.filter_map(|word| word.rsplit('/').next());
    names.filter(|name| name.ends_with(".yml") || name.ends_with(".yaml"))
}

/// What a statement begins or ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Opens,
    Alternative,
    Closes,
    Other,
}

impl Step {
    fn of(mark: &str) -> Self {
        match first_word(mark) {
            "case" | "for" | "if" | "range" | "unless" | "with" => Self::Opens,
            "elif" | "else" | "elseif" | "elsif" | "when" => Self::Alternative,
            word if word.starts_with("end") => Self::Closes,
            _ => Self::Other,
        }
    }
}

fn first_word(mark: &str) -> &str {
    let mut words = mark.split(|character: char| !character.is_alphanumeric());
    words.find(|word| !word.is_empty()).unwrap_or_default()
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
            Step::Opens => opened.push(Some(mark.start).filter(|_| !matches!(first_word(inner), "for" | "range"))),
            Step::Closes => plain.conditional.extend(opened.pop().flatten().map(|start| start..mark.end)),
            _ => {}
        }
        left_out = match (left_out, step) {
            (None, Step::Alternative) => Some(0),
            (Some(open), Step::Opens) => Some(open + 1),
            (Some(0), Step::Closes) => None,
            (Some(open), Step::Closes) => Some(open - 1),
            (known, _) => known,
        };
        let is_value = kind == Kind::Value && step == Step::Other && left_out.is_none();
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
        start += text[start..].find(|letter| matches!(letter, '{' | '<' | '%' | '$' | '@' | '_' | 'A'..='Z'))?;
        let here = &text[start..];
        let mark = MARKS.iter().find(|(open, ..)| here.starts_with(open));
        let found = mark.and_then(|(open, close, kind)| {
            Some((start..start + open.len() + end(&here[open.len()..], close)?, *kind))
        });
        let is_inside_word = text[..start].ends_with(is_of_word) && here.starts_with(is_of_word);
        let word = || placeholder(here).or_else(|| variable(here));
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
        Some(name) => Some(1 + capitals(name)?.len()),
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

/// Where a mark ends; braces in it have to be closed first.
fn end(inner: &str, close: &str) -> Option<usize> {
    /// So many bytes a mark may have.
    const MAX_LENGTH: usize = 10_000;
    if close != "}" {
        let mut near = MAX_LENGTH.min(inner.len());
        while !inner.is_char_boundary(near) {
            near -= 1;
        }
        return inner[..near].find(close).map(|at| at + close.len());
    }
    let mut open = 0usize;
    for (offset, byte) in inner.bytes().enumerate().take(MAX_LENGTH) {
        match byte {
            b'{' => open += 1,
            b'}' if open == 0 => return Some(offset + 1),
            b'}' => open -= 1,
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
    fn files_that_are_filled_in() {
        let check = |text: &str, expect: &[&str]| assert_eq!(rendered(text).collect::<Vec<_>>(), expect, "{text}");
        check("envsubst < /in/patroni.yml > /etc/a.yaml\ncat b.yml", &["patroni.yml", "a.yaml"]);
        check("- template:\n    src: templates/patroni.yml\n    dest: /etc/b.yml\n", &["patroni.yml"]);
        check("- template: {src: patroni.yml.j2, dest: /etc/patroni.yml}", &[]);
        check("- copy: {src: patroni.yml, dest: /etc/patroni.yml}", &[]);
    }

    #[test]
    fn marks_without_an_end_are_text() {
        check("a: ${b\nc: {{ d", "a: ${b\nc: {{ d", &[]);
    }
}
