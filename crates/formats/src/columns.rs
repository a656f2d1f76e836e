//! Recognises a table that a program has printed in aligned columns, as `df`, `free` and `kubectl get` do.

const MIN_COLUMNS: usize = 3;

/// Whether a line has the names of columns and no value.
pub fn is_header(line: &str) -> bool {
    let line = line.trim_start_matches([' ', '>']);
    line.starts_with(char::is_alphabetic)
        && has_columns(line)
        && !line.contains([':', '"', ',', '|'])
        && !line.split_whitespace().any(is_figure)
}

/// Whether these are the header and the first row of a table of figures.
pub fn begins_table(header: &str, row: &str) -> bool {
    // Two rows of a configuration such as pg_hba.conf or fstab have words in common, and a header has none of its row.
    is_header(header)
        && has_columns(row)
        && !row.trim_start().starts_with('#')
        && row.split_whitespace().any(is_figure)
        && row
            .split_whitespace()
            .filter(|word| word.len() > 1)
            .all(|word| header.split_whitespace().all(|it| it != word))
}

fn has_columns(line: &str) -> bool {
    const MAX_WIDTH: usize = 1_000;
    line.len() <= MAX_WIDTH
        && (line.trim().contains("  ") || line.trim().contains('\t'))
        && !line.contains('=')
        && MIN_COLUMNS <= line.split_whitespace().count()
}

/// A number, which can have a short unit.
fn is_figure(word: &str) -> bool {
    word.starts_with(|first: char| first.is_ascii_digit()) && word.chars().filter(|it| it.is_alphabetic()).count() <= 3
}
