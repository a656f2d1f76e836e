//! What scripts, Dockerfiles and tasks do to a configuration before Patroni reads it: which files they render, and what they replace.
//!
//! Nothing is run. A file is known by its own name, because its path on the host is not its path in the repository.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

/// Programs that fill in every mark of a file.
const RENDERERS: [&str; 9] =
    ["confd", "dockerize", "envsubst", "gomplate", "j2 ", "jinja", "render", "templatefile(", "ytt "];

/// Programs that replace what they are told to.
const EDITORS: [&str; 4] = ["awk ", "open(", "perl ", "sed "];

/// Words in the name of a file that is a template, or a model to be copied and completed.
const TEMPLATE_WORDS: [&str; 6] = ["dist", "example", "sample", "template", "tmpl", "tpl"];

/// So many replaced words are looked for in each configuration.
const MAX_WORDS: usize = 256;

/// So many times a file may be copied or mounted under another name before it is rendered.
const MAX_COPIES: usize = 3;

/// The pattern of `s/pattern/…/`, the first argument of `replace("pattern", …)`, or the `regexp` of an Ansible task.
static PATTERN: LazyLock<Regex> = LazyLock::new(|| {
    let sed =
        ['/', '|', '#', '@', '~', ',', '!'].map(|sign| format!(r"[{sign}]([^{sign}\n]{{2,80}})[{sign}]")).join("|");
    let pattern = format!(r#"["' ;]s(?:{sed})|(?:[rR]eplace[( ]|regexp[:=]) ?["']([^"'\n]{{2,80}})["']"#);
    Regex::new(&pattern).expect("the pattern is a constant that the tests compile")
});

/// All substitutions that the files of an input make.
#[derive(Debug, Default)]
pub struct Substitutions {
    /// The names of the files whose marks are filled in.
    rendered: HashSet<String>,
    /// The names of all YAML files that a text mentions. That of a computed name is the part behind its last variable.
    mentioned: HashSet<String>,
    /// The names under which each file is copied or mounted.
    copies: HashMap<String, BTreeSet<String>>,
    /// Placeholders that are replaced, such as `{IP}`.
    words: BTreeSet<String>,
    /// The keys whose lines are rewritten, by the name of the file.
    keys: HashMap<String, BTreeSet<String>>,
}

impl Substitutions {
    /// Adds those that a text makes.
    pub fn add(&mut self, text: &str) {
        if !text.contains(".yml") && !text.contains(".yaml") {
            return;
        }
        let names = text.lines().flat_map(yaml_names).map(|name| name.rsplit(['$', '*']).next().unwrap_or(name));
        let ends = names.map(|name| name.trim_start_matches(|it: char| it.is_ascii_uppercase()));
        self.mentioned.extend(ends.take(MAX_WORDS).map(str::to_owned));
        self.rendered.extend(rendered(text).into_iter().map(str::to_owned));
        for line in text.lines().filter(|line| line.contains(".y")) {
            if let Some((from, to)) = copy(line) {
                self.copies.entry(from.to_owned()).or_default().insert(to.to_owned());
            }
        }
        if !text.contains("atroni") || !["sed ", "perl ", "eplace"].iter().any(|word| text.contains(word)) {
            return;
        }
        if !may_have_pattern(text) {
            return;
        }
        let files: BTreeSet<&str> = text.lines().flat_map(yaml_names).take(MAX_WORDS).collect();
        let patterns = PATTERN.captures_iter(text).filter_map(|found| found.iter().skip(1).flatten().next());
        for pattern in patterns.take(MAX_WORDS).map(|pattern| pattern.as_str().replace('\\', "")) {
            if let Some(key) = rewritten_key(&pattern) {
                for file in &files {
                    self.keys.entry((*file).to_owned()).or_default().insert(key.to_owned());
                }
            } else if is_placeholder(&pattern) && self.words.len() < MAX_WORDS {
                self.words.insert(pattern);
            }
        }
    }

    /// Whether the marks in the file at this path are filled in before Patroni reads it.
    pub fn renders(&self, path: &str) -> bool {
        let mut parts = path.rsplit('/');
        let name = parts.next().unwrap_or(path);
        let is_named_so = name.split(['.', '-', '_']).any(|word| TEMPLATE_WORDS.contains(&word));
        let is_in_folder = matches!(parts.next(), Some("template" | "templates"));
        is_named_so || is_in_folder || self.names_of(name).iter().any(|name| self.rendered.contains(*name))
    }

    /// Whether any text may name the file at this path.
    pub fn may_name(&self, path: &str) -> bool {
        let name = path.rsplit('/').next().unwrap_or(path);
        name.char_indices().any(|(start, _)| self.mentioned.contains(&name[start..]))
    }

    /// Where a text has placeholders that are replaced.
    pub fn replaced_words(&self, text: &str) -> Vec<Range<usize>> {
        let is_in_word = |letter: char| letter.is_ascii_alphanumeric();
        let is_whole = |place: &Range<usize>| {
            let word = &text[place.clone()];
            let continues_word = word.starts_with(is_in_word) && text[..place.start].ends_with(is_in_word);
            let is_continued = word.ends_with(is_in_word) && text[place.end..].starts_with(is_in_word);
            !continues_word && !is_continued
        };
        let mut places = Vec::new();
        for (start, line) in lines(text).filter(|(_, line)| !line.trim_start().starts_with('#')) {
            let found = self.words.iter().flat_map(|word| line.match_indices(word.as_str()));
            places.extend(found.map(|(at, word)| start + at..start + at + word.len()).filter(is_whole));
        }
        places
    }

    /// Where the file at this path has values that a script overwrites.
    pub fn rewritten_values(&self, path: &str, text: &str) -> Vec<Range<usize>> {
        let names = self.names_of(path.rsplit('/').next().unwrap_or(path));
        let keys: Vec<&BTreeSet<String>> = names.into_iter().filter_map(|name| self.keys.get(name)).collect();
        let value = |(start, line): (usize, &str)| {
            let (key, value) = line.trim_end().split_once(':')?;
            let is_rewritten = keys.iter().any(|keys| keys.contains(key.trim_start()));
            is_rewritten.then(|| start + key.len() + 1..start + key.len() + 1 + value.len())
        };
        if keys.is_empty() { Vec::new() } else { lines(text).filter_map(value).collect() }
    }

    /// A file's name, and those of its copies.
    fn names_of<'a>(&'a self, name: &'a str) -> BTreeSet<&'a str> {
        let mut names = BTreeSet::from([name]);
        for _ in 0..MAX_COPIES {
            let copies = names.iter().filter_map(|name| self.copies.get(*name)).flatten();
            names.extend(copies.take(MAX_WORDS).map(String::as_str).collect::<Vec<_>>());
        }
        names
    }
}

/// A plain search that spares most texts, such as logs, the cost of compiling [`PATTERN`].
fn may_have_pattern(text: &str) -> bool {
    let begins_sed_command =
        |bytes: &[u8]| b"\"' ;".contains(&bytes[0]) && bytes[1] == b's' && b"/|#@~,!".contains(&bytes[2]);
    ["eplace(", "eplace '", "eplace \"", "eplace  ", "regexp"].iter().any(|word| text.contains(word))
        || text.as_bytes().windows(3).any(begins_sed_command)
}

fn lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut end = 0;
    text.split_inclusive('\n').map(move |line| {
        end += line.len();
        (end - line.len(), line)
    })
}

/// The YAML files that a text passes to a program that fills in templates, such as `envsubst` or Ansible's module `template`.
fn rendered(text: &str) -> Vec<&str> {
    let has_module = text.contains("template:");
    let (mut names, mut is_continued, mut has_unnamed_input) = (Vec::new(), false, false);
    for line in text.lines().filter(|line| !line.trim_start().starts_with('#')) {
        let is_rendered = is_continued || RENDERERS.iter().chain(&EDITORS).any(|program| line.contains(program));
        is_continued = is_rendered && line.ends_with('\\');
        match line.split_once("src").filter(|_| has_module) {
            Some((_, source)) => names.extend(words(source).next().and_then(yaml_name)),
            None if is_rendered => names.extend(yaml_names(line)),
            None => {}
        }
        has_unnamed_input |= line.contains("envsubst") && line.contains('$') && yaml_names(line).count() < 2;
        let is_opened_to_write = line.contains("open(") && (line.contains("'w'") || line.contains("\"w\""));
        has_unnamed_input |= is_opened_to_write && yaml_names(line).next().is_none();
    }
    // `envsubst < "$TEMPLATE"` or `open(path, 'w')`: the name stands elsewhere in the script.
    if has_unnamed_input {
        names.extend(text.lines().flat_map(yaml_names));
    }
    names
}

fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split([' ', '\t', ',', '"', '\'', '}', '(', ')', '[', ']', ';', '<', '>', ':', '='])
        .filter(|word| !word.is_empty())
}

fn yaml_names(line: &str) -> impl Iterator<Item = &str> {
    words(if line.contains(".y") { line } else { "" }).filter_map(yaml_name)
}

/// The last part of a path such as `/etc/patroni.yml` or `patroni.yml.in`.
fn yaml_name(path: &str) -> Option<&str> {
    path.rsplit('/').next().filter(|name| name.contains(".yml") || name.contains(".yaml"))
}

/// The two names in `COPY a.yml /etc/b.yml`, `cp a.yml b.yml` or a volume `- ./a.yml:/etc/b.yml`, if they differ.
fn copy(line: &str) -> Option<(&str, &str)> {
    let is_copy = line.contains(":/") || words(line).any(|word| ["ADD", "COPY", "cp", "mv", "scp"].contains(&word));
    let mut names = yaml_names(line).filter(|_| is_copy);
    Some((names.next()?, names.next()?)).filter(|(from, to)| from != to)
}

/// The key in a pattern that matches a whole line, such as `^name:.*`.
fn rewritten_key(pattern: &str) -> Option<&str> {
    let (before, after) = pattern.rsplit_once(':')?;
    let key = before.rsplit(|letter: char| !letter.is_ascii_lowercase() && letter != '_').next()?;
    (after.contains(".*") && !key.is_empty()).then_some(key)
}

/// Whether a pattern is a word that nobody would write as a value: one in capitals, or between signs.
fn is_placeholder(pattern: &str) -> bool {
    const SIGNS: &str = "{}<>%@$[]_";
    let is_word =
        pattern.chars().all(|letter| letter.is_ascii_alphanumeric() || SIGNS.contains(letter) || letter == '-');
    let is_between_signs = pattern.starts_with(|first| SIGNS.contains(first) && first != '[');
    let names_address =
        ["_ip", "_address", "_hostname"].iter().any(|end| pattern.ends_with(end)) && pattern != "connect_address";
    is_word
        && pattern.contains(char::is_alphabetic)
        && (is_between_signs || names_address || !pattern.contains(char::is_lowercase))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(text: &str) -> Substitutions {
        let mut substitutions = Substitutions::default();
        substitutions.add(text);
        substitutions
    }

    #[test]
    fn files_that_are_filled_in() {
        let check = |text: &str, expect: &[&str]| assert_eq!(rendered(text), expect, "{text}");
        check("envsubst < /in/patroni.yml > /etc/a.yaml\ncat b.yml", &["patroni.yml", "a.yaml"]);
        check("IN=/in/patroni.yml\nenvsubst < \"$IN\"", &["patroni.yml"]);
        check("- template:\n    src: templates/patroni.yml\n    dest: /etc/b.yml\n", &["patroni.yml"]);
        check("- copy: {src: patroni.yml, dest: /etc/patroni.yml}", &[]);
    }

    #[test]
    fn a_file_is_followed_through_its_copies() {
        let substitutions = of("- ./node.yml:/etc/in.yml:ro\nenvsubst < /etc/in.yml\n");
        assert!(substitutions.renders("db/node.yml") && !substitutions.renders("db/other.yml"));
    }

    #[test]
    fn words_and_lines_that_sed_replaces() {
        let substitutions = of("F=/etc/patroni.yml\nsed -i -e \"s/{ip}/$1/\" -e 's|^name:.*|name: a|' -e s/on/off/ $F");
        let text = "# {ip}\nname: pg1\nlisten: {ip}:80\nssl: on\n";
        let texts = |places: Vec<Range<usize>>| places.into_iter().map(|place| &text[place]).collect::<Vec<_>>();
        assert_eq!(texts(substitutions.replaced_words(text)), ["{ip}"]);
        assert_eq!(texts(substitutions.rewritten_values("a/patroni.yml", text)), [" pg1"]);
    }
}
