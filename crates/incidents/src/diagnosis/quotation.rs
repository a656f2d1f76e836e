//! Lines of logs as a report quotes them.

/// So much of a log line is shown, in characters: its beginning, and its end, where the reason often stands.
const MAX_BEGINNING: usize = 100;
const MAX_END: usize = 60;

/// A line without its middle, if it is long.
pub(super) fn cut(text: &str) -> String {
    let count = text.chars().count();
    if count <= MAX_BEGINNING + MAX_END {
        return text.to_owned();
    }
    let start: String = text.chars().take(MAX_BEGINNING).collect();
    let end: String = text.chars().skip(count - MAX_END).collect();
    format!("{start} … {end}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lines_keep_beginning_and_end() {
        assert_eq!(cut("Request failed"), "Request failed");
        let text = cut(&format!("Request {}: refused é", "é".repeat(300)));
        assert!(text.starts_with("Request é") && text.ends_with("é: refused é"), "{text}");
        assert_eq!(text.chars().count(), MAX_BEGINNING + MAX_END + 3);
    }
}
