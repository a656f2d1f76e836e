//! Consul as lines of key and value: `consul kv get -recurse`, also with `-base64`.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::dump;
use crate::dump::{DcsKind, DumpedKey, KeyDump, KeyPath, Malformed, StoredValue};
use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, keys};

/// The form.
pub(super) const FORM: Form = Form {
    name: "the output of consul kv get -recurse",
    shape: Shape::Text,
    example: ("dump.txt", "service/demo/leader:pg1\nservice/demo/sync:{}\n"),
    read,
};

/// A key as the program `consul` prints it.
pub(super) struct PrintedKey<'t> {
    /// Without a slash at the start.
    pub path: &'t str,
    pub value: String,
    pub revision: Option<u64>,
    pub session: Option<&'t str>,
}

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    read_lines(text.text).map(|dump| keys(FORM.name, text.text, dump))
}

/// Reads lines of a key, a colon and its value, which may itself span lines. `None` if no key is Patroni's.
fn read_lines(text: &str) -> Option<Result<KeyDump, Malformed>> {
    let mut lines = text.lines().skip_while(|line| line.trim().is_empty()).peekable();
    let (path, value) = key(lines.peek()?)?;
    // A key outside of any folder is told from YAML, a URL and the time of a log line.
    let is_other = value.is_empty() || value.starts_with([' ', '/']) || !path.starts_with(char::is_alphabetic);
    if is_other && !path.contains('/') {
        return None;
    }
    let mut printed = Vec::new();
    while let Some((path, value)) = lines.next().and_then(key) {
        let mut value = value.to_owned();
        while let Some(line) = lines.next_if(|line| key(line).is_none()) {
            value.push('\n');
            value.push_str(line);
        }
        if is_patronis(path) {
            printed.push(PrintedKey { path, value, revision: None, session: None });
        }
    }
    dump_of(printed, dump::Form::Simple)
}

/// The key that a line begins with, and what follows it. A further line of a value in JSON is none.
pub(super) fn key(line: &str) -> Option<(&str, &str)> {
    // A scope may contain blanks and colons, which a namespace at the start of the line hardly does.
    let namespace = line.split('/').next().filter(|namespace| !namespace.contains([' ', ':']));
    let colons = line.match_indices(':').take(if namespace.is_some() { 4 } else { 0 });
    let of_patroni = colons.map(|(at, _)| (&line[..at], &line[at + 1..])).find(|(path, _)| is_patronis(path));
    let (path, value) = of_patroni.or_else(|| line.split_once(':'))?;
    let has_other_words = of_patroni.is_none() && path.contains(' ');
    let is_path = !path.starts_with('/') && !has_other_words && !path.contains(['\t', '"', '{', '}']);
    (is_path && !path.is_empty()).then_some((path, value))
}

pub(super) fn is_patronis(path: &str) -> bool {
    KeyPath::parse(&format!("/{path}")).is_some()
}

/// The dump of keys of Patroni; `None` if there are none.
pub(super) fn dump_of(printed: Vec<PrintedKey<'_>>, form: dump::Form) -> Option<Result<KeyDump, Malformed>> {
    printed.first()?;
    // Nothing in the output says that `-base64` was given. Patroni's JSON is never base64, and a name or a number
    // that happens to be decodes to no text.
    let is_encoded = printed.iter().all(|key| decoded(&key.value).is_some());
    let mut dump = KeyDump::new(DcsKind::Consul, form);
    let insert = |PrintedKey { path, value, revision, session }| {
        let text = if is_encoded { decoded(&value).unwrap_or_default() } else { value };
        let key = DumpedKey::new(StoredValue::Text(text.trim_end_matches('\n').to_owned()));
        dump.insert(path, DumpedKey { revision, lease: session.map(str::to_owned), ..key })
    };
    Some(printed.into_iter().try_for_each(insert).map(|()| dump))
}

/// The text that a value encodes in base64.
pub(super) fn decoded(value: &str) -> Option<String> {
    let text = String::from_utf8(STANDARD.decode(value.trim_end()).ok()?).ok()?;
    text.chars().all(|letter| letter.is_whitespace() || !letter.is_control()).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines() {
        let check = |text: &str, expect: &[(&str, &str)]| {
            let dump = read_lines(text).expect("recognised").expect("well-formed");
            let text = |value: &str| StoredValue::Text(value.to_owned());
            let found: Vec<_> = dump.keys.iter().map(|(path, key)| (path.as_str(), key.value.clone())).collect();
            assert_eq!(found, expect.iter().map(|(path, value)| (*path, text(value))).collect::<Vec<_>>());
        };
        check("service/demo/leader:pg1\n", &[("/service/demo/leader", "pg1")]);
        check(
            "service/demo/config:{\n \"ttl\": 30\n}\nservice/demo/failover:\n",
            &[("/service/demo/config", "{\n \"ttl\": 30\n}"), ("/service/demo/failover", "")],
        );
        check("port:80\nservice/demo/leader:node\nweb/a:b\nc\n", &[("/service/demo/leader", "node")]);
        check("service/demo/leader:cGcx\n", &[("/service/demo/leader", "pg1")]);
        for other in ["", "scope: demo\n", "/service/demo/leader\npg1\n", "http://a/members/b: c\n", "a/b:c\n"] {
            assert!(read_lines(other).is_none(), "{other}");
        }
    }
}
