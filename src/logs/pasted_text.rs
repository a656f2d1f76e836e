//! Sorts the lines without a head that stand among logged ones.
//!
//! Only commands, tables and documents are left to other readers. Every other line is at least counted, so that none is lost silently.

use crate::parse::columns;
use crate::parse::wrapping::typed_command;

/// What a line without a head is for the reader of logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TextRole {
    /// Layout, or the input of another reader.
    Foreign,
    /// It looks like a heading or a sentence.
    Remark,
    /// It can be a damaged line of the log.
    Unknown,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Form {
    #[default]
    Blank,
    Logged,
    /// A known message without a head.
    Message,
    /// An ellipsis, or a line that journalctl, grep or tail adds.
    Separator,
    Fence,
    Command,
    TableRule,
    TableHeader,
    TableRow,
    /// A line of YAML or JSON.
    Document,
    Rule,
    Title,
    Other,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Block {
    #[default]
    Log,
    Prose,
    Output,
}

/// Follows the lines of one file.
#[derive(Debug, Default)]
pub(super) struct PastedText {
    is_named_log: bool,
    is_ticket: bool,
    is_fenced: bool,
    /// Whether the last message has no head and ends in a colon, so that one indented line completes it.
    awaits_rest: bool,
    block: Block,
    previous: Form,
    /// The first line of the present output that has no known form, and how many there are.
    output: Option<(usize, usize)>,
}

impl PastedText {
    pub(super) fn of_file(name: &str) -> Self {
        Self { is_named_log: name.contains(".log"), ..Self::default() }
    }

    /// Takes a message. Output that goes on with it was a log, so its first line and its length are returned.
    pub(super) fn take_message(&mut self, text: &str, has_head: bool) -> Option<(usize, usize)> {
        self.awaits_rest = !has_head && text.ends_with(':');
        (self.block, self.previous) = (Block::Log, if has_head { Form::Logged } else { Form::Message });
        self.output.take()
    }

    pub(super) fn take(&mut self, number: usize, line: &str) -> TextRole {
        let form = self.form(line);
        let previous = std::mem::replace(&mut self.previous, form);
        let is_rest = form != Form::Blank && std::mem::take(&mut self.awaits_rest) && is_indented(line);
        match form {
            _ if is_rest => TextRole::Foreign,
            Form::Blank | Form::TableRow | Form::Document => TextRole::Foreign,
            Form::Fence | Form::Command | Form::TableHeader => {
                self.is_fenced ^= form == Form::Fence;
                self.block = if form == Form::Fence && !self.is_fenced { Block::Prose } else { Block::Output };
                self.is_ticket |= !self.is_named_log && form == Form::Fence;
                self.output = None;
                if form == previous { TextRole::Remark } else { TextRole::Foreign }
            }
            Form::Separator | Form::TableRule if form != previous => TextRole::Foreign,
            _ if self.block == Block::Output => {
                self.output.get_or_insert((number, 0)).1 += 1;
                TextRole::Foreign
            }
            Form::Rule if form != previous => TextRole::Remark,
            _ if form == Form::Title || previous == Form::Blank && !self.is_named_log && begins_with_word(line) => {
                (self.block, self.is_ticket) = (Block::Prose, !self.is_named_log);
                TextRole::Remark
            }
            _ if previous == Form::Message && is_indented(line) => {
                self.previous = previous;
                TextRole::Remark
            }
            _ if self.is_ticket || self.block == Block::Prose || form == Form::Separator => TextRole::Remark,
            _ => TextRole::Unknown,
        }
    }

    fn form(&self, line: &str) -> Form {
        let text = line.trim();
        let is_between = |start, end| text.starts_with(start) && text.ends_with(end);
        match text {
            "" => Form::Blank,
            _ if self.is_document(line) => Form::Document,
            _ if text == "--" || is_between("-- ", " --") || is_between("==> ", " <==") || is_ellipsis(text) => {
                Form::Separator
            }
            _ if text.starts_with("```") => Form::Fence,
            _ if typed_command(text).is_some() => Form::Command,
            _ if is_between("+", "+") => Form::TableRule,
            _ if is_between("|", "|") && matches!(self.previous, Form::TableRule | Form::TableRow) => Form::TableRow,
            _ if columns::is_header(text) => Form::TableHeader,
            _ if !is_marked(text) && !text.starts_with("--") && !text.ends_with(['$', '#']) => Form::Other,
            _ if text.split(|it: char| !it.is_alphanumeric()).any(begins_with_word) => Form::Title,
            _ if text.contains(char::is_alphanumeric) => Form::Other,
            _ => Form::Rule,
        }
    }

    fn is_document(&self, line: &str) -> bool {
        let key = line.split(' ').next().and_then(|word| word.strip_suffix(':')).unwrap_or_default();
        let has_key = begins_with_word(key) && key.chars().all(|it| it.is_lowercase() || it.is_numeric() || it == '_');
        match self.previous {
            Form::Document => has_key || is_indented(line) || line.starts_with("- ") || line == "}",
            Form::Logged | Form::Message | Form::Other => line == "{",
            _ => line == "{" || has_key && (self.block != Block::Log || !self.is_named_log),
        }
    }
}

pub(super) fn is_ellipsis(text: &str) -> bool {
    text.len() < 12 && (text.contains("...") || text.contains('…'))
}

/// Whether a line is a command, a heading or a part of a table.
pub(super) fn is_marked(text: &str) -> bool {
    text.starts_with(['`', '$', '#', '|', '+', '='])
        || text.ends_with([':', '{'])
        || text.contains("$ ")
        || text.contains("# ")
        || columns::is_header(text)
}

fn is_indented(line: &str) -> bool {
    line.starts_with([' ', '\t'])
}

/// Whether it begins with a letter, apart from Markdown's marks, and is no mere repetition of that letter.
fn begins_with_word(text: &str) -> bool {
    let mut letters = text.trim_start_matches(['*', '_', '>', '-', '[', '<', '(', '"', '@', ' ']).chars();
    letters.next().is_some_and(|first| first.is_alphabetic() && letters.any(|it| it != first && it != ' '))
}
