//! Tells what a person wrote from what a program wrote or reads.

/// Whether a line is mostly words. Chinese and Japanese have no blanks between theirs.
pub fn is_sentence(line: &str) -> bool {
    const MIN_WORDS: usize = 4;
    let is_word = |word: &&str| {
        word.trim_matches(['.', ',', '?', '!', ':', '`'])
            .chars()
            .all(|it| it.is_alphabetic() || matches!(it, '_' | '\''))
    };
    let (words, all) = (line.split_whitespace().filter(is_word).count(), line.split_whitespace().count());
    let ideographs = line.chars().filter(|letter| ('\u{3040}'..='\u{9fff}').contains(letter)).count();
    let is_python_warning =
        line.split(' ').next().is_some_and(|place| place.contains(".py:")) && line.contains("Warning: ");
    !line.starts_with([' ', '\t'])
        && !is_python_warning
        && (MIN_WORDS <= words && 3 * all <= 4 * words || 2 * MIN_WORDS <= ideographs)
}
