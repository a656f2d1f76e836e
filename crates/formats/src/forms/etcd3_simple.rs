//! etcd's API v3 as lines: `etcdctl get -w simple`, which is the default.

use crate::dump;
use crate::dump::{DcsKind, DumpedKey, KeyDump, KeyPath, Malformed, StoredValue};
use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, keys};

pub(super) const FORM: Form = Form {
    name: "the output of etcdctl -w simple",
    shape: Shape::Text,
    example: ("dump.txt", "/service/demo/leader\npg1\n"),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    read_simple(text.text).map(|dump| keys(FORM.name, text.text, dump))
}

/// Reads `etcdctl get … -w simple`: a line with the key, then its value, which may itself span lines.
///
/// A line that looks like a key ends the value before it. `None` if no key is one of Patroni's.
fn read_simple(text: &str) -> Option<Result<KeyDump, Malformed>> {
    let is_key = |line: &str| {
        // A scope and the name of a member may contain blanks.
        let path = line.split("/members/").next().unwrap_or(line);
        let has_other_words = path.contains(' ') && (path.contains(" /") || KeyPath::parse(line).is_none());
        line.starts_with('/') && !has_other_words && !line.contains(['\t', '"', '{', '}'])
    };
    let mut lines = text.lines().skip_while(|line| line.is_empty()).peekable();
    lines.next_if(|line| !is_key(line)).is_none().then_some(())?;
    // `etcdctl ls --recursive` of API v2 prints one key after the other.
    let is_listing = 1 < text.trim().lines().count() && text.trim().lines().all(is_key);
    let mut items: Vec<(&str, Option<String>)> = Vec::new();
    for line in lines {
        match items.last_mut() {
            _ if is_listing => items.extend((!line.is_empty()).then(|| (line, Some(String::new())))),
            Some((_, value @ None)) => *value = Some(line.to_owned()),
            Some((_, Some(value))) if !is_key(line) => {
                value.push('\n');
                value.push_str(line);
            }
            _ => items.push((line, None)),
        }
    }
    items.iter().any(|(path, _)| KeyPath::parse(path).is_some()).then(|| simple(items))
}

/// Whether a command prints all keys of a cluster. What a pipe or a narrow prefix left out would be taken for absent.
pub(super) fn prints_cluster(command: &str) -> bool {
    let is_narrow = |word: &str| word.contains("/members") || KeyPath::parse(word.trim_matches(['"', '\''])).is_some();
    let has = |part: &str| command.contains(part);
    has("etcdctl ")
        && has(" get ")
        && has("--prefix")
        && !has("|")
        && !has("--limit")
        && !command.split(' ').any(is_narrow)
}

/// The length of the output that a part of a session begins with: Patroni writes each value on one line.
pub(super) fn length(text: &str) -> usize {
    let lines =
        text.split_inclusive('\n').enumerate().take_while(|(index, line)| index % 2 == 1 || line.starts_with('/'));
    lines.map(|(_, line)| line.len()).sum()
}

fn simple(items: Vec<(&str, Option<String>)>) -> Result<KeyDump, Malformed> {
    let mut dump = KeyDump::new(DcsKind::Etcd3, dump::Form::Simple);
    for (path, value) in items {
        let value = value.ok_or_else(|| Malformed::new(format!("it is cut off: the value of {path} is missing")))?;
        // The blank line at the end of a file is no part of the last value.
        let value = if value.trim().is_empty() { String::new() } else { value.trim_end_matches('\n').to_owned() };
        let is_object = value.starts_with('{') || value.starts_with('[');
        if is_object && !value.trim_end().ends_with(['}', ']']) {
            return Err(Malformed::new(format!("the value of {path} is cut off")));
        }
        dump.insert(path, DumpedKey::new(StoredValue::Text(value)))?;
    }
    Ok(dump.without_empty_values())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::forms::testing::{keys, text};

    #[test]
    fn lines() {
        let check = |dump: &str, expect: Option<Result<Vec<(String, StoredValue)>, String>>| {
            assert_eq!(keys(read_simple(dump)), expect, "{dump:?}");
        };
        let leader = || text("/service/demo/leader", "pg1");
        check("/service/demo/leader\npg1\n", Some(Ok(vec![leader()])));
        check("/service/demo/leader\r\npg1\r\n\r\n", Some(Ok(vec![leader()])));
        check(
            "/service/demo/config\n{\n \"ttl\": 30\n}\n/service/demo/leader\npg1\n",
            Some(Ok(vec![text("/service/demo/config", "{\n \"ttl\": 30\n}"), leader()])),
        );
        check(
            "/service/demo/failover\n\n/service/demo/leader\npg1\n",
            Some(Ok(vec![text("/service/demo/failover", ""), leader()])),
        );
        let names = vec![("/service/demo/leader".to_owned(), StoredValue::Missing)];
        check("/service/demo/leader\n\n", Some(Ok(names)));
        let cut = "it is cut off: the value of /service/demo/leader is missing".to_owned();
        check("/service/demo/leader\n", Some(Err(cut)));
        check(
            "/service/demo/sync\n{\"leader\": \"pg",
            Some(Err("the value of /service/demo/sync is cut off".to_owned())),
        );
        check("/etc/passwd\n/etc/group\n", None);
        check("scope: demo\n", None);
        check("", None);
    }
}
