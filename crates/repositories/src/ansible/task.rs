//! The module of a task, and its arguments.

use patrolint_model::syntax::tree::{Entry, Node, Style, Value};

/// The modules that set variables, include other tasks, or write a file. All others do not matter here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::EnumString)]
#[strum(serialize_all = "snake_case")]
pub(super) enum Module {
    SetFact,
    IncludeVars,
    #[strum(serialize = "include_tasks", serialize = "include")]
    IncludeTasks,
    ImportTasks,
    IncludeRole,
    ImportRole,
    Template,
    /// `copy` with `content`, or `blockinfile`.
    #[strum(serialize = "copy", serialize = "blockinfile")]
    Content,
    Meta,
}

/// The name of the argument that is given without one, as in `include_tasks: setup.yml`.
pub(super) const FREE_FORM: &str = "_raw_params";

/// A task whose module matters.
pub(super) struct Task<'a> {
    pub module: Module,
    pub node: &'a Node,
    pub arguments: Vec<Entry>,
}

impl<'a> Task<'a> {
    pub fn of(node: &'a Node) -> Option<Self> {
        let of_entry = |entry: &'a Entry| Some((module(entry.key.as_str()?)?, &entry.value));
        let (module, given) = node.as_mapping()?.entries.iter().find_map(of_entry)?;
        let arguments = node.get("args").into_iter().chain([given]).flat_map(arguments).collect();
        Some(Self { module, node, arguments })
    }

    /// The argument with the first of these names that is given.
    pub fn argument(&self, names: &[&str]) -> Option<&Entry> {
        names.iter().find_map(|name| self.arguments.iter().rfind(|entry| entry.key.as_str() == Some(name)))
    }

    /// The entry that makes it a loop, such as `with_items`.
    pub fn repetition(&self) -> Option<&'a Entry> {
        let is_loop = |entry: &&Entry| entry.key.as_str().is_some_and(|key| key == "loop" || key.starts_with("with_"));
        self.node.as_mapping()?.entries.iter().find(is_loop)
    }
}

fn module(key: &str) -> Option<Module> {
    let name = key.strip_prefix("ansible.builtin.").or_else(|| key.strip_prefix("ansible.legacy.")).unwrap_or(key);
    name.parse().ok()
}

/// The arguments in a mapping, or in a text such as `src=a.j2 dest="{{ b }}"`.
fn arguments(given: &Node) -> Vec<Entry> {
    let Value::String(text) = &given.value else {
        return given.as_mapping().into_iter().flat_map(|mapping| mapping.effective().cloned()).collect();
    };
    let node = |text: &str| Node { value: Value::String(text.into()), span: given.span, style: Style::Plain };
    let entry = |word: &str| {
        let is_name = |name: &str| name.chars().all(|letter| letter.is_alphanumeric() || letter == '_');
        let (name, value) = word.split_once('=').filter(|(name, _)| is_name(name)).unwrap_or((FREE_FORM, word));
        let bare = ['"', '\''].iter().find_map(|quote| value.strip_prefix(*quote)?.strip_suffix(*quote));
        Entry { key: node(name), value: node(bare.unwrap_or(value)), merged: false }
    };
    words(text.expose()).into_iter().map(entry).collect()
}

/// Splits a text at the blanks outside of quotes and of Jinja's braces.
fn words(text: &str) -> Vec<&str> {
    let (mut quote, mut open) = (None, 0usize);
    let words = text.split(|letter: char| {
        match letter {
            '{' => open += 1,
            '}' => open = open.saturating_sub(1),
            '"' | '\'' if open == 0 && quote.is_none() => quote = Some(letter),
            _ if open == 0 && quote == Some(letter) => quote = None,
            _ => {}
        }
        letter.is_whitespace() && quote.is_none() && open == 0
    });
    words.filter(|word| !word.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blanks_in_quotes_and_braces_belong_to_the_word() {
        assert_eq!(words("src={{ a | d('b c') }} dest=\"d e\"  f"), ["src={{ a | d('b c') }}", "dest=\"d e\"", "f"]);
    }
}
