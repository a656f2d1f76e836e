//! Where a cursor stands in YAML or JSON, by indentation and brackets alone: a text that is being typed does not parse.

/// A place in a text.
pub(crate) struct Cursor<'t> {
    /// The keys above it, with `[]` for an item of a list; in a text within a text, as in a ConfigMap, only the inner ones.
    pub path: Vec<&'t str>,
    /// The key in whose value it stands.
    pub key: Option<&'t str>,
    /// The word around it.
    pub word: &'t str,
    /// The part of that before it.
    pub typed: &'t str,
    /// What stands before the word in its line, without indentation and dash.
    pub before: &'t str,
    /// Whether a colon or a quote follows the word.
    pub is_closed: bool,
}

impl<'t> Cursor<'t> {
    /// At a byte offset in a line below these lines.
    pub fn at(above: &'t [String], line: &'t str, offset: usize) -> Self {
        let is_letter = |letter: char| letter.is_alphanumeric() || "_.-".contains(letter);
        let (head, tail) = (line[..offset].trim_end_matches(is_letter), line[offset..].trim_start_matches(is_letter));
        let mut open = Vec::new();
        for line in
            above.iter().filter(|line| !["#", "{%", "{{"].iter().any(|mark| line.trim_start().starts_with(mark)))
        {
            if !line.trim().is_empty() {
                let rest = enter(&mut open, line);
                let entry = rest
                    .split_once(':')
                    .map(|(key, value)| (!value.trim_start().starts_with('|')).then(|| unquoted(key)));
                open.extend(entry.map(|key| (line.len() - rest.len(), key)));
            }
        }
        let before = enter(&mut open, head);
        let mut path: Vec<&str> = open.iter().rev().map_while(|(_, key)| *key).collect();
        path.reverse();
        let key = follow_brackets(&mut path, before);
        let (word, typed) = (&line[head.len()..line.len() - tail.len()], &line[head.len()..offset]);
        Self { path, key, word, typed, before, is_closed: tail.starts_with([':', '"', '\'']) }
    }
}

/// Closes the keys, each with its column, that a line is not below; returns the line from its own key on.
fn enter<'t>(open: &mut Vec<(usize, Option<&'t str>)>, line: &'t str) -> &'t str {
    let rest = line.trim_start();
    let item = rest.strip_prefix("- ").map(str::trim_start);
    // A dash may stand in the column of its key.
    let column = line.len() - rest.len() + usize::from(item.is_some());
    while open.pop_if(|(known, _)| column <= *known).is_some() {}
    open.extend(item.map(|_| (column, Some("[]"))));
    item.unwrap_or(rest)
}

/// Adds the keys whose brackets are open at the end of a text; returns the key whose value has begun.
fn follow_brackets<'t>(path: &mut Vec<&'t str>, text: &'t str) -> Option<&'t str> {
    let (mut key, mut depths) = (None, Vec::new());
    for part in text.split_inclusive([':', ',', '{', '}', '[', ']']) {
        match part.chars().next_back() {
            Some(':') => key = key.or(Some(unquoted(&part[..part.len() - 1]))),
            Some(',') if !depths.is_empty() => key = None,
            Some(bracket @ ('{' | '[')) => {
                depths.push(path.len());
                path.extend(key.take().into_iter().chain((bracket == '[').then_some("[]")));
            }
            Some('}' | ']') => path.truncate(depths.pop().unwrap_or(usize::MAX)),
            _ => {}
        }
    }
    key
}

fn unquoted(key: &str) -> &str {
    key.trim().trim_matches(['"', '\''])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_found_in_unfinished_texts() {
        for (text, path, key) in [
            ("a:\n  b: 1\n  c:\n\n# d:\n    e", "a.c", None),
            ("a:\n  b:\n    c: 1\n  d: h:1, ", "a", Some("d")),
            ("a:\n- b: 1\n- c: 2\n  d", "a.[]", None),
            ("a:\n  - b: 1\nc", "", None),
            ("a: {b: {c: 1}, d: {e: [1], f: ", "a.d", Some("f")),
            ("data:\n  patroni.yml: |\n    a:\n      ", "a", None),
            ("{\n  \"a\": {\n    \"b\": 1,\n    \"c", "a", None),
        ] {
            let mut lines: Vec<String> = text.split('\n').map(str::to_owned).collect();
            let last = lines.pop().expect("a line");
            let cursor = Cursor::at(&lines, &last, last.len());
            assert_eq!((cursor.path.join(".").as_str(), cursor.key), (path, key), "{text}");
        }
    }
}
