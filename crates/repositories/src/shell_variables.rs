//! The values of shell variables in a configuration, such as `ttl: ${TTL}`, where a script or a file of variables leaves no doubt.
//!
//! Nothing is run, so every assignment counts wherever it stands, and a variable with two values is unknown. Only numbers and switches
//! are looked up: names, addresses and passwords differ between hosts, and what a repository holds of them is often a stand-in.

use std::cell::OnceCell;
use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use patrolint_formats::path::directory;

/// The words that settings take as values.
const WORDS: [&str; 17] = [
    "always",
    "automatic",
    "false",
    "local",
    "logical",
    "minimal",
    "no",
    "off",
    "on",
    "quorum",
    "remote_apply",
    "remote_write",
    "replica",
    "required",
    "true",
    "try",
    "yes",
];

/// Folders whose variables also apply to the folders beside them.
const SHARED_FOLDERS: [&str; 7] = ["conf", "config", "configs", "env", "etc", "lib", "scripts"];

/// A variable that is set more often is unknown.
const MAX_ASSIGNMENTS: usize = 256;

/// `NAME=value` anywhere on a line, `NAME: value` as in a Compose file, and `${NAME:-value}`.
static ASSIGNMENT: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r#"\$\{(\w+):?[-=]([^}]*)\}|\b(\w+)=|^\s+([A-Z][A-Z0-9_]*): +"#;
    Regex::new(pattern).expect("the pattern is a constant that the tests compile")
});

/// The files that may set variables.
#[derive(Default)]
pub struct ShellVariables {
    texts: BTreeMap<String, String>,
    /// Most inputs have no variable to look up, so the texts are searched on first use.
    by_name: OnceCell<HashMap<String, Vec<Assignment>>>,
}

/// A place that gives a variable a value.
#[derive(Clone, Debug)]
pub struct Assignment {
    /// The path of the file.
    pub file: String,
    /// Where the name stands.
    pub name: Range<usize>,
    /// Where the value stands, without quotes; `None`: it is computed, or it is neither a number nor a switch.
    pub value: Option<Range<usize>>,
    /// Whether it counts only if nothing else sets the variable.
    is_default: bool,
}

impl ShellVariables {
    /// Keeps a text if it may set variables.
    pub fn add(&mut self, path: &str, text: &str) {
        let name = path.rsplit('/').next().unwrap_or(path);
        let is_of_variables = [".sh", ".conf", ".config"].iter().any(|end| name.ends_with(end))
            || ["env", "Dockerfile", "compose", "stack"].iter().any(|word| name.contains(word));
        let is_prose = name.ends_with(".md");
        if !is_prose
            && (is_of_variables || text.starts_with("#!") || text.contains('$') && text.contains("postgresql:"))
        {
            self.texts.insert(path.to_owned(), text.to_owned());
        }
    }

    /// The text of a file in which an assignment stands.
    pub fn text(&self, path: &str) -> &str {
        self.texts.get(path).map_or("", String::as_str)
    }

    /// The assignment that decides a reference such as `${TTL:-30}` in the file at `path`; `None`: there is none, or there is doubt.
    pub fn look_up(&self, path: &str, reference: &str) -> Option<&Assignment> {
        let all = self.by_name.get_or_init(|| self.index()).get(variable_name(reference)?)?;
        (all.len() <= MAX_ASSIGNMENTS).then_some(())?;
        // An assignment outranks a default, and the file itself outranks the others.
        let rank = |assignment: &Assignment| (!assignment.is_default, assignment.file == path);
        let near = || all.iter().filter(|assignment| applies_to(&assignment.file, path));
        let best = near().map(rank).max()?;
        let mut deciding = near().filter(|assignment| rank(assignment) == best);
        let first = deciding.next()?;
        let value = |assignment: &Assignment| self.text(&assignment.file).get(assignment.value.clone()?);
        (value(first).is_some() && deciding.all(|other| value(other) == value(first))).then_some(first)
    }

    fn index(&self) -> HashMap<String, Vec<Assignment>> {
        let mut by_name: HashMap<String, Vec<Assignment>> = HashMap::new();
        for (path, text) in &self.texts {
            let mut start = 0;
            for line in text.split_inclusive('\n') {
                let found = ASSIGNMENT.captures_iter(if line.trim_start().starts_with('#') { "" } else { line });
                for assignment in found.filter_map(|found| assignment(path, line, start, &found)) {
                    let known = by_name.entry(text[assignment.name.clone()].to_owned()).or_default();
                    known.extend((known.len() <= MAX_ASSIGNMENTS).then_some(assignment));
                }
                start += line.len();
            }
        }
        by_name
    }
}

/// What a match on the line that begins at `start` assigns; `None`: it passes the variable on, as `TTL=${TTL:-30}` does.
fn assignment(path: &str, line: &str, start: usize, found: &regex::Captures<'_>) -> Option<Assignment> {
    let name = found.get(1).or_else(|| found.get(3)).or_else(|| found.get(4))?;
    let from = found.get(2).map_or(found.get(0)?.end(), |default| default.start());
    let rest = line[from..].trim_start_matches(['"', '\'']);
    let length = rest.find(|letter: char| letter.is_whitespace() || "\"';}".contains(letter)).unwrap_or(rest.len());
    let (at, word) = (start + line.len() - rest.len(), &rest[..length]);
    let referred = word.strip_prefix('$').map(|word| leading_name(word.trim_start_matches('{')));
    if referred == Some(name.as_str()) || found.get(2).is_some() && word.is_empty() {
        return None;
    }
    let value = is_setting_value(word).then_some(at..at + length);
    let name = start + name.start()..start + name.end();
    Some(Assignment { file: path.to_owned(), name, value, is_default: found.get(2).is_some() })
}

/// The variable in `$NAME`, `${NAME}` or `${NAME:-default}`, if that is all of the text.
fn variable_name(reference: &str) -> Option<&str> {
    let inner = reference.strip_prefix('$')?;
    let inner = inner.strip_prefix('{').map_or(Some(inner), |inner| inner.strip_suffix('}'))?;
    let name = leading_name(inner);
    let rest = inner[name.len()..].trim_start_matches(':');
    (rest.is_empty() || reference.ends_with('}') && rest.starts_with(['-', '=', '?']) && !rest.contains('}'))
        .then_some(name)
}

fn leading_name(text: &str) -> &str {
    &text[..text.find(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_').unwrap_or(text.len())]
}

/// Whether a word is a switch, or a number with at most a unit.
fn is_setting_value(word: &str) -> bool {
    let number = word.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
    let is_number = word.len() - number.len() <= 3 && number.len() <= 12 && number.parse::<f64>().is_ok();
    is_number || WORDS.iter().any(|known| known.eq_ignore_ascii_case(word))
}

/// Whether the variables of one file may reach another: it lies beside it, above it, or in a shared folder of one above it.
fn applies_to(file: &str, other: &str) -> bool {
    let folder = directory(file);
    let is_shared = folder.rsplit('/').next().is_some_and(|name| SHARED_FOLDERS.contains(&name));
    let top = if is_shared { directory(folder) } else { folder };
    top.is_empty() || other.strip_prefix(top).is_some_and(|rest| rest.starts_with('/'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(files: &[(&str, &str)], reference: &str, expect: Option<&str>) {
        let mut variables = ShellVariables::default();
        files.iter().for_each(|(path, text)| variables.add(path, text));
        let found = variables.look_up("a/setup.sh", reference);
        let value = found.and_then(|found| variables.text(&found.file).get(found.value.clone()?));
        assert_eq!(value, expect, "{files:?}");
    }

    #[test]
    fn an_assignment_outranks_a_default() {
        let script = ("a/setup.sh", "TTL=\"${TTL:-30}\"\n");
        check(&[script], "$TTL", Some("30"));
        check(&[script, (".env", "TTL=16\n")], "${TTL}", Some("16"));
        check(&[script, ("b/.env", "TTL=16\n")], "${TTL}", Some("30"));
    }

    #[test]
    fn doubt_leaves_a_variable_unknown() {
        check(&[("a/setup.sh", "TTL=30\n[ $1 ] && TTL=60\n")], "$TTL", None);
        check(&[("a/setup.sh", "TTL=$((2 * WAIT))\n")], "$TTL", None);
        check(&[("a/setup.sh", "TTL=30\n")], "${TTL}0", None);
        check(&[("a/setup.sh", "NAME=hunter2\n")], "$NAME", None);
    }
}
