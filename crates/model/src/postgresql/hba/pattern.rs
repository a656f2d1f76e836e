//! Regular expressions, as far as it is certain that PostgreSQL refuses them.

/// Whether parentheses or brackets are not closed, a backslash is the last character, or there is nothing to repeat.
///
/// Source: src/backend/regex/regcomp.c and regc_lex.c, `REG_ADVANCED`.
pub(crate) fn is_broken(pattern: &str) -> bool {
    // Literal strings and embedded options have rules of their own.
    if ["***", "(?"].iter().any(|start| pattern.starts_with(start)) {
        return false;
    }
    let mut open = 0usize;
    let mut may_repeat = false;
    let mut characters = pattern.chars().peekable();
    while let Some(character) = characters.next() {
        match character {
            '\\' if characters.next().is_none() => return true,
            '[' => {
                // A bracket right behind the opening one is a member of the set.
                characters.next_if_eq(&'^');
                characters.next_if_eq(&']');
                if !characters.by_ref().any(|inner| inner == ']') {
                    return true;
                }
            }
            '(' => open += 1,
            ')' if open == 0 => return true,
            ')' => open -= 1,
            '*' | '+' | '?' if !may_repeat => return true,
            _ => {}
        }
        may_repeat = !matches!(character, '(' | '|' | '^');
    }
    0 < open
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_surely_broken() {
        for (pattern, expected) in [
            ("^db_[0-9]+$", false),
            ("", false),
            ("a(b|c)*", false),
            ("[]a]", false),
            ("\\(", false),
            ("***(", false),
            ("a(", true),
            ("a)", true),
            ("[a", true),
            ("*a", true),
            ("a\\", true),
        ] {
            assert_eq!(is_broken(pattern), expected, "{pattern}");
        }
    }
}
