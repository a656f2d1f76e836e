//! The quoting rules of a POSIX shell, for every reader of commands and scripts.

/// Consumes what a quote or a backslash protects, and adds it to `word`. `rest` begins behind that `opening` character.
///
/// Returns `None` if the quote is never closed.
pub fn unquote(opening: char, mut rest: impl Iterator<Item = char>, word: &mut String) -> Option<()> {
    if opening == '\\' {
        word.extend(rest.next().filter(|next| *next != '\n'));
        return Some(());
    }
    loop {
        match rest.next()? {
            letter if letter == opening => return Some(()),
            '\\' if opening == '"' => word.push(rest.next()?),
            letter => word.push(letter),
        }
    }
}
