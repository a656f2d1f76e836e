//! Words of a POSIX shell. Every value in a suggested command goes through [`quoted`], because users paste these commands.

use crate::source_map::one_line;

/// A text as one word of the shell.
pub fn quoted(text: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "=._-/:,".contains(letter);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.to_owned();
    }
    format!("'{}'", one_line(text).replace('\'', "'\\''"))
}
