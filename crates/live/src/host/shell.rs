//! Splits a shell command into words, as far as that is possible without running a shell.

use patrolint_model::syntax::shell_quoting::unquote;

/// The environment of a command. It may contain secrets.
pub(crate) type Variables = std::collections::BTreeMap<String, String>;

/// The words of each command in a chain of `&&`, without quotes and redirections. `None` if the text has an expansion, a pipe, an
/// alternative or anything else whose effect only a shell can tell.
pub(crate) fn commands(text: &str) -> Option<Vec<Vec<String>>> {
    if text.contains(['$', '`', '\\', '\n']) {
        return None;
    }
    let mut commands = vec![Vec::new()];
    let mut rest = text.trim();
    while !rest.is_empty() {
        let unnumbered = rest.trim_start_matches(['1', '2']);
        if let Some(after) = rest.strip_prefix("&&") {
            commands.push(Vec::new());
            rest = after;
        } else if let Some(target) = [">>", ">&", ">"].iter().find_map(|operator| unnumbered.strip_prefix(operator)) {
            rest = word(target.trim_start())?.1;
        } else {
            let (word, after) = word(rest)?;
            commands.last_mut()?.push(word);
            rest = after;
        }
        rest = rest.trim_start();
    }
    Some(commands)
}

/// The name of a program without its directory.
pub(crate) fn program_name(word: &str) -> &str {
    word.rsplit('/').next().unwrap_or(word)
}

/// The first word and what follows it.
fn word(text: &str) -> Option<(String, &str)> {
    let (mut word, mut rest) = (String::new(), text.chars());
    while !rest.as_str().starts_with(|it: char| it.is_whitespace() || "&>".contains(it)) {
        match rest.next() {
            Some(quote @ ('"' | '\'')) => unquote(quote, &mut rest, &mut word)?,
            Some(';' | '|' | '<' | '(' | ')' | '{' | '*' | '?' | '~' | '#') => return None,
            Some(letter) => word.push(letter),
            None => break,
        }
    }
    (rest.as_str().len() < text.len()).then_some((word, rest.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_redirections_are_removed() {
        let found = commands("test -f a&&b --c=\"d e\" '%p' >> /log 2>&1").unwrap();
        assert_eq!(found, [["test", "-f", "a"], ["b", "--c=d e", "%p"]]);
    }

    #[test]
    fn what_takes_a_shell_is_not_split() {
        for text in ["a || true", "a; b", "a $HOME", "a ~/b", "a &", "a 'open", "a >", "a # b"] {
            assert_eq!(commands(text), None, "{text}");
        }
    }
}
