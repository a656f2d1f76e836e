//! The text that a shell makes of a heredoc or a quoted word, with everything at its place.
//!
//! What the shell removes becomes blanks where that changes nothing in YAML. Anything else becomes letters, and is unknown.

use std::ops::Range;

/// How a text stands in a script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ShellQuoting {
    /// A heredoc whose word has no quotes.
    Heredoc,
    /// A word that begins with `quote`. With `is_format`, it is the first argument of `printf`.
    Word {
        /// `"` or `'`.
        quote: char,
        /// Whether `%s` and `%d` are filled in.
        is_format: bool,
    },
}

/// The length of a quoted word up to its last quote. `text` begins behind the first one.
pub(crate) fn quoted_length(text: &str, quote: char) -> Option<usize> {
    let mut from = 0;
    loop {
        let at = from + text[from..].find(quote)?;
        from = at + 1;
        if !text[..at].ends_with('\\') {
            match interruption(&text[at..], quote) {
                Some(length) => from = at + length,
                None => return Some(at),
            }
        }
    }
}

/// A text of the same length without the shell's escapes, and the parts of it that are unknown.
pub(crate) fn unescaped(text: &str, quoting: ShellQuoting) -> (String, Vec<Range<usize>>) {
    let (quote, is_format) = match quoting {
        ShellQuoting::Heredoc => (None, false),
        ShellQuoting::Word { quote, is_format } => (Some(quote), is_format),
    };
    let has_escapes = quote != Some('\'');
    let (mut plain, mut unknown) = (String::with_capacity(text.len()), Vec::new());
    let mut is_in_string = false;
    while let Some(first) = text[plain.len()..].chars().next() {
        let (start, rest) = (plain.len(), &text[plain.len()..]);
        let mut unknown_length = 0;
        if quote.is_some() && rest.starts_with("\\n\\\n") {
            // This is how a Dockerfile writes several lines.
            plain.push_str("   \n");
        } else if has_escapes && rest.starts_with("\\\n") {
            let indent = plain.len() - plain.trim_end_matches(' ').len();
            if indent == start || plain[..start - indent].ends_with('\n') {
                // The indentation so far counts for the next line.
                plain.insert_str(start - indent, " \n");
            } else if rest[2..].trim_start_matches(' ').is_empty() {
                plain.push_str(" \n");
            } else {
                unknown_length = 2;
            }
        } else if quote == Some('"') && rest.starts_with("\\\"") {
            plain.push_str(if is_in_string { "\" " } else { " \"" });
            is_in_string = !is_in_string;
        } else if has_escapes && rest.starts_with("\\\\") {
            plain.push_str("\\\\");
        } else if has_escapes && (rest.starts_with("\\$") || rest.starts_with("\\`")) {
            unknown_length = 1;
        } else if is_format && (rest.starts_with("%s") || rest.starts_with("%d")) {
            unknown_length = 2;
        } else if let Some(length) = quote.filter(|it| *it == first).and_then(|quote| interruption(rest, quote)) {
            unknown_length = length;
        } else {
            plain.push(first);
        }
        if 0 < unknown_length {
            plain.extend(std::iter::repeat_n('x', unknown_length));
            unknown.push(start..start + unknown_length);
        }
    }
    (plain, unknown)
}

/// The length of `"$NAME"` in `"name: "$NAME"…`, where the quotes close and open again within one word.
fn interruption(text: &str, quote: char) -> Option<usize> {
    /// So many bytes may stand between the quotes.
    const MAX_BYTES: usize = 200;
    let inner = text.strip_prefix(quote).filter(|inner| !inner.starts_with([' ', '\t', ')']))?;
    let ends_it = |letter: char| letter == quote || "\n>|;&".contains(letter);
    let (length, end) = inner.char_indices().take(MAX_BYTES).find(|(_, letter)| ends_it(*letter))?;
    (end == quote).then_some(length + 2)
}
