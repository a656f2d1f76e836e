//! etcd's API v3 as fields: `etcdctl get -w fields`.

use crate::dump;
use crate::dump::{DcsKind, DumpedKey, KeyDump, Malformed, StoredValue};
use crate::forms::content::Content;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, keys};

pub(super) const FORM: Form = Form {
    name: "the output of etcdctl -w fields",
    shape: Shape::Text,
    example: (
        "dump.txt",
        "\"ClusterID\" : 1\n\"MemberID\" : 7\n\"Revision\" : 9\n\"RaftTerm\" : 2\n\"More\" : false\n\"Count\" : 0\n",
    ),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    read_fields(text.text).map(|dump| keys(FORM.name, text.text, dump))
}

/// Reads `etcdctl get … -w fields`; `None` if the text is something else.
fn read_fields(text: &str) -> Option<Result<KeyDump, Malformed>> {
    // The lines before the first key are easily lost when somebody copies the rest.
    const FIRST: [&str; 5] = ["\"ClusterID\" :", "\"MemberID\" :", "\"Revision\" :", "\"RaftTerm\" :", "\"Key\" :"];
    let is_of_keys = FIRST.iter().any(|first| text.trim_start().starts_with(first));
    // The answers about servers, members, leases and alarms begin alike.
    let is_other =
        || ["\n\"Endpoint\" : ", "\n\"ID\" : ", "\n\"AlarmType\" : "].iter().any(|field| text.contains(field));
    (is_of_keys && !is_other()).then(|| fields(text))
}

fn fields(text: &str) -> Result<KeyDump, Malformed> {
    let mut dump = KeyDump::new(DcsKind::Etcd3, dump::Form::Fields);
    let mut current: Option<(Vec<u8>, DumpedKey)> = None;
    let mut keys_in_answer = 0_u64;
    let mut is_complete = false;
    let mut offset = 0;
    for line in text.split_inclusive('\n') {
        let malformed = |reason: &str| Malformed { reason: reason.to_owned(), offset: Some(offset) };
        let content = line.trim();
        let (name, value) = match content.split_once(" : ") {
            Some(pair) => pair,
            None if content.is_empty() => ("", ""),
            None => return Err(malformed("a line is not of the form \"Name\" : value")),
        };
        match name {
            "\"ClusterID\"" => is_complete = false,
            "\"Revision\"" => dump.revision = dump.revision.max(value.parse().ok()),
            "\"Key\"" => {
                keys_in_answer += 1;
                let path = unquote(value).ok_or_else(|| malformed("a key is not a quoted string"))?;
                finish(&mut dump, current.replace((path, DumpedKey::new(StoredValue::Missing))))?;
            }
            "\"Value\"" => {
                let bytes = unquote(value).ok_or_else(|| malformed("a value is not a quoted string"))?;
                let (_, key) = current.as_mut().ok_or_else(|| malformed("there is a value before any key"))?;
                key.value = StoredValue::from_bytes(bytes);
            }
            "\"ModRevision\"" => {
                if let Some((_, key)) = &mut current {
                    key.revision = value.parse().ok();
                }
            }
            "\"Lease\"" => {
                if let Some((_, key)) = &mut current {
                    key.lease = Some(value.to_owned()).filter(|lease| lease != "0");
                }
            }
            "\"Count\"" => {
                finish(&mut dump, current.take())?;
                if value.parse() != Ok(keys_in_answer) {
                    dump.incomplete = Some(format!("it contains {keys_in_answer} of {value} keys"));
                }
                keys_in_answer = 0;
                is_complete = true;
            }
            _ => {}
        }
        offset += line.len();
    }
    if is_complete {
        Ok(dump.without_empty_values())
    } else {
        Err(Malformed { reason: "it is cut off: the line \"Count\" is missing".to_owned(), offset: Some(text.len()) })
    }
}

fn finish(dump: &mut KeyDump, key: Option<(Vec<u8>, DumpedKey)>) -> Result<(), Malformed> {
    match key {
        Some((path, key)) => String::from_utf8(path).map_or(Ok(()), |path| dump.insert(&path, key)),
        None => Ok(()),
    }
}

/// The bytes of a string as Go's `%q` writes it.
fn unquote(text: &str) -> Option<Vec<u8>> {
    let mut rest = text.strip_prefix('"')?.strip_suffix('"')?;
    let mut bytes = Vec::with_capacity(rest.len());
    while let Some(at) = rest.find('\\') {
        bytes.extend_from_slice(&rest.as_bytes()[..at]);
        let escape = *rest.as_bytes().get(at + 1)?;
        rest = rest.get(at + 2..)?;
        let digits = match escape {
            b'x' => 2,
            b'u' => 4,
            b'U' => 8,
            _ => 0,
        };
        if digits == 0 {
            bytes.push(match escape {
                b'n' => b'\n',
                b't' => b'\t',
                b'r' => b'\r',
                b'a' => 7,
                b'b' => 8,
                b'f' => 12,
                b'v' => 11,
                b'\\' | b'"' | b'\'' => escape,
                _ => return None,
            });
            continue;
        }
        let code = u32::from_str_radix(rest.get(..digits)?, 16).ok()?;
        rest = &rest[digits..];
        match escape {
            b'x' => bytes.push(u8::try_from(code).ok()?),
            _ => bytes.extend_from_slice(char::from_u32(code)?.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }
    bytes.extend_from_slice(rest.as_bytes());
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::forms::testing::{keys, text};

    #[test]
    fn fields() {
        let dump = "\"ClusterID\" : 1\n\"Revision\" : 40\n\"Key\" : \"/service/demo/leader\"\n\"ModRevision\" : 9\n\
                    \"Value\" : \"p\\x67\\u0031\\n\\\"\"\n\"Lease\" : 17\n\"Key\" : \"/service/demo/sync\"\n\
                    \"ModRevision\" : 10\n\"Value\" : \"{}\"\n\"Lease\" : 0\n\"More\" : false\n\"Count\" : 2\n";
        let read = read_fields(dump).expect("recognised").expect("well-formed");
        assert_eq!((read.revision, read.incomplete.as_deref()), (Some(40), None));
        let leader = &read.keys["/service/demo/leader"];
        assert_eq!((leader.revision, leader.lease.as_deref()), (Some(9), Some("17")));
        let expect = vec![text("/service/demo/leader", "pg1\n\""), text("/service/demo/sync", "{}")];
        assert_eq!(keys(read_fields(dump)), Some(Ok(expect)));
        assert_eq!(read.keys["/service/demo/sync"].lease, None);
        let cut = keys(read_fields(dump.strip_suffix("\"Count\" : 2\n").expect("it ends so")));
        assert_eq!(cut, Some(Err("it is cut off: the line \"Count\" is missing".to_owned())));
        let headless = &dump[dump.find("\"Key\"").expect("it is there")..];
        let headless = read_fields(headless).expect("recognised").expect("well-formed");
        assert_eq!((headless.keys.len(), headless.revision, headless.incomplete), (2, None, None));
        let broken = keys(read_fields(&dump.replace("\"{}\"", "\"{}")));
        assert_eq!(broken, Some(Err("a value is not a quoted string".to_owned())));
        assert_eq!(keys(read_fields("scope: demo")), None);
    }
}
