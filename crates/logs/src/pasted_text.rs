//! Sorts the lines without a head that stand among logged ones.
//!
//! Only commands, tables and documents are left to other readers. Every other line is counted, so that none is lost silently.

use patrolint_formats::columns;
use patrolint_model::syntax::prompt::typed_command;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Form {
    #[default]
    Blank,
    /// An ellipsis, the rule of a table, or a line that journalctl, grep or tail adds.
    Separator,
    Fence,
    /// A command or the header of a table, which output follows.
    Opening,
    TableRow,
    /// A line of YAML or JSON.
    Document,
    Other,
}

/// Follows the lines of one file.
#[derive(Debug, Default)]
pub(crate) struct PastedText {
    is_named_log: bool,
    is_fenced: bool,
    is_in_output: bool,
    /// Whether the last message has no head and ends in a colon, so that one indented line completes it.
    awaits_rest: bool,
    previous: Form,
    /// The first line of the present output that has no known form, and how many there are.
    output: Option<(usize, usize)>,
}

impl PastedText {
    pub(crate) fn of_file(name: &str) -> Self {
        Self { is_named_log: name.contains(".log"), ..Self::default() }
    }

    /// Takes a message. Output that goes on with it was a log, so its first line and its length are returned.
    pub(crate) fn take_message(&mut self, text: &str, has_head: bool) -> Option<(usize, usize)> {
        self.awaits_rest = !has_head && text.ends_with(':');
        (self.is_in_output, self.previous) = (false, Form::Other);
        self.output.take()
    }

    /// Takes a line without a head, and returns whether it is neither layout nor the input of another reader.
    pub(crate) fn is_unknown(&mut self, number: usize, line: &str) -> bool {
        let form = self.form(line);
        let previous = std::mem::replace(&mut self.previous, form);
        let is_rest = form != Form::Blank && std::mem::take(&mut self.awaits_rest) && is_indented(line);
        match form {
            _ if is_rest => false,
            Form::Blank | Form::TableRow | Form::Document => false,
            Form::Fence | Form::Opening => {
                self.is_fenced ^= form == Form::Fence;
                (self.is_in_output, self.output) = (form != Form::Fence || self.is_fenced, None);
                form == previous && !columns::is_header(line.trim())
            }
            Form::Separator if form != previous => false,
            _ if self.is_in_output => {
                self.output.get_or_insert((number, 0)).1 += 1;
                false
            }
            _ => true,
        }
    }

    fn form(&self, line: &str) -> Form {
        let text = line.trim();
        let is_between = |start, end| text.starts_with(start) && text.ends_with(end);
        match text {
            "" => Form::Blank,
            _ if self.is_document(line) => Form::Document,
            _ if text == "--" || is_between("-- ", " --") || is_between("==> ", " <==") => Form::Separator,
            _ if is_ellipsis(text) || is_between("+", "+") => Form::Separator,
            _ if text.starts_with("```") => Form::Fence,
            _ if is_between("|", "|") && matches!(self.previous, Form::Separator | Form::TableRow) => Form::TableRow,
            _ if typed_command(text).is_some() || columns::is_header(text) => Form::Opening,
            _ => Form::Other,
        }
    }

    fn is_document(&self, line: &str) -> bool {
        let key = line.split(' ').next().and_then(|word| word.strip_suffix(':')).unwrap_or_default();
        let has_key = key.starts_with(char::is_lowercase)
            && key.chars().all(|it| it.is_lowercase() || it.is_numeric() || it == '_');
        match self.previous {
            Form::Document => has_key || is_indented(line) || line.starts_with("- ") || line == "}",
            Form::Other => line == "{",
            _ => line == "{" || has_key && (self.is_in_output || !self.is_named_log),
        }
    }
}

pub(crate) fn is_ellipsis(text: &str) -> bool {
    text.len() < 12 && (text.contains("...") || text.contains('…'))
}

/// Whether a line is a command, a heading or a part of a table.
pub(crate) fn is_marked(text: &str) -> bool {
    text.starts_with(['`', '$', '#', '|', '+', '='])
        || text.ends_with([':', '{'])
        || text.contains("$ ")
        || text.contains("# ")
        || columns::is_header(text)
}

fn is_indented(line: &str) -> bool {
    line.starts_with([' ', '\t'])
}
