//! Texts that do not parse: their lines are shown with keys and punctuation, values only of known harmless keys.

use std::ops::Range;

use crate::secrets::{Content, Kept, hidden, is_cut, is_secret_key};

/// What is known of the parts of a text that is no YAML or JSON; `content` is that of a key anywhere, by its name.
pub(crate) fn unparsed(text: &str, content: &dyn Fn(&str) -> Option<Content>) -> Kept {
    let mut reader = Reader { text, content, kept: Kept::default(), secret: None, items: (0, Content::Hidden) };
    let mut at = 0;
    for line in text.split_inclusive(['\n', '\r']) {
        let bare = line.trim_end();
        reader.line(at..at + bare.len());
        at += line.len();
    }
    reader.kept
}

struct Reader<'a> {
    text: &'a str,
    content: &'a dyn Fn(&str) -> Option<Content>,
    kept: Kept,
    /// The indentation of the last key that names a secret: all deeper lines belong to it.
    secret: Option<usize>,
    /// The indentation of the last key, and what the lines below it hold.
    items: (usize, Content),
}

impl Reader<'_> {
    fn line(&mut self, line: Range<usize>) {
        let text = &self.text[line.clone()];
        let indent = text.len() - text.trim_start().len();
        let start = line.start + text.len() - text.trim_start_matches([' ', '\t', '-', '\u{feff}']).len();
        if text.trim_start().starts_with('#') || start == line.end {
            return;
        }
        if self.secret.is_some_and(|secret| secret < indent) {
            self.kept.hidden.push(line.start + indent..line.end);
            return;
        }
        self.secret = None;
        let is_flow = |start: usize| self.text[start..line.end].starts_with(['{', '[']);
        let Some(key) = self.key(start..line.end).filter(|_| !is_flow(start)) else {
            return match is_flow(start) || text.trim_start().starts_with(['"', '}', ']']) {
                true => self.flow(start..line.end, Content::Hidden),
                false if self.items.0 <= indent => self.value(start..line.end, self.items.1),
                false => self.kept.hidden.push(start..line.end),
            };
        };
        let content = self.see_key(&key.name);
        if is_secret_key(&self.text[key.name.clone()]) {
            self.secret = Some(indent);
        }
        let value = key.value..line.end;
        let is_empty = self.text[value.clone()].trim().is_empty();
        // Lines below a value go on with it.
        self.items = (indent, if is_empty { content.of_item() } else { Content::Hidden });
        match is_empty {
            true => {}
            false if is_flow(value.start) => self.flow(value, content.of_item()),
            false => self.value(value, content),
        }
    }

    /// Shows a key if it is known or can only be one; gives back what it holds.
    fn see_key(&mut self, name: &Range<usize>) -> Content {
        let text = &self.text[name.clone()];
        let content = (self.content)(text);
        if content.is_some()
            || text.bytes().all(|byte| byte.is_ascii_alphabetic() || matches!(byte, b'_' | b'-' | b'.'))
        {
            self.kept.visible.push(name.clone());
        }
        content.unwrap_or(Content::Hidden)
    }

    fn value(&mut self, range: Range<usize>, content: Content) {
        let text = &self.text[range.clone()];
        let comment = text.find(" #").unwrap_or(text.len());
        let value = text[..comment].trim_end();
        let is_punctuation = value.len() <= 2 && value.bytes().all(|byte| b"[]{}|>-\"',&*!%@`?".contains(&byte));
        let quote = value.chars().next().filter(|first| matches!(first, '"' | '\''));
        let inner = quote.and_then(|quote| value.strip_prefix(quote)?.strip_suffix(quote));
        let is_harmless = !is_cut(value, &text[comment..])
            && match inner {
                Some(inner) => !inner.contains(['"', '\'', '\\']) && hidden(content, inner).is_empty(),
                None => quote.is_none() && hidden(content, value).is_empty(),
            };
        let part = range.start..range.start + value.len();
        match is_punctuation || is_harmless {
            true => self.kept.visible.push(part),
            false => self.kept.hidden.push(part),
        }
    }

    /// Entries in brackets, each between commas.
    fn flow(&mut self, range: Range<usize>, outer: Content) {
        let mut at = range.start;
        for part in self.text[range.clone()].split_inclusive([',', '{', '}', '[', ']']) {
            let end = at + part.len();
            let bare = part.trim_end_matches([',', '{', '}', '[', ']']);
            let start = at + bare.len() - bare.trim_start().len();
            let part_end = at + bare.trim_end().len();
            at = end;
            if part_end <= start {
                continue;
            }
            match self.key(start..part_end) {
                Some(key) => {
                    let content = self.see_key(&key.name);
                    if key.value < part_end {
                        self.value(key.value..part_end, content);
                    }
                }
                None => self.value(start..part_end, outer),
            }
        }
    }

    /// The key that a part of the text begins with.
    fn key(&self, range: Range<usize>) -> Option<Key> {
        const MAX_KEY_BYTES: usize = 64;
        let text = &self.text[range.clone()];
        let quotes = text.len() - text.trim_start_matches(['"', '\'']).len();
        let name =
            text[quotes..].bytes().take_while(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(byte)).count();
        let after = text[quotes + name..].trim_start_matches(['"', '\'']).trim_start_matches([' ', '\t']);
        let after = after.strip_prefix(':')?;
        let is_key =
            0 < name && name <= MAX_KEY_BYTES && (0 < quotes || after.is_empty() || after.starts_with([' ', '\t']));
        let value = range.end - after.trim_start().len();
        let start = range.start + quotes;
        is_key.then_some(Key { name: start..start + name, value })
    }
}

/// A key, and where its value starts.
struct Key {
    name: Range<usize>,
    value: usize,
}
