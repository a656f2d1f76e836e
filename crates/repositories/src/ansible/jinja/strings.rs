//! Filters on strings and paths.

use std::net::Ipv6Addr;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use minijinja::formatting::{self, FormatStyle};
use minijinja::{Error, Value};

use crate::ansible::jinja::call::Needs::{Arguments, Everything, Outline};
use crate::ansible::jinja::call::{BY_NAME, Call, Definition};
use crate::ansible::jinja::unknown::{is_unknown, is_wholly_unknown, unknown};
use crate::ansible::jinja::values::{
    MAX_BYTES, MAX_ITEMS, as_float, check_bytes, dict, invalid, is_list, is_mapping, pairs, text, too_large, tuple,
};

pub(super) const FILTERS: &[Definition] = &[
    ("b64decode", Everything, |call| {
        let encoded: String = utf8_input(call)?.split_whitespace().collect();
        let decoded = STANDARD.decode(encoded).ok().and_then(|bytes| String::from_utf8(bytes).ok());
        decoded.map(Value::from).ok_or_else(|| invalid("the value is not Base64 of a text"))
    }),
    ("b64encode", Everything, |call| Ok(STANDARD.encode(utf8_input(call)?).into())),
    ("basename", Everything, |call| Ok(split_path(call.input_str()?).1.into())),
    ("capitalize", Everything, |call| Ok(capitalized(&call.input_text()?).into())),
    ("comment", Arguments, comment),
    ("dirname", Everything, |call| Ok(split_path(call.input_str()?).0.into())),
    ("e escape forceescape", Everything, |call| {
        let entities = [("&", "&amp;"), ("<", "&lt;"), (">", "&gt;"), ("'", "&#39;"), ("\"", "&#34;")];
        Ok(entities.iter().fold(call.input_text()?, |text, (sign, entity)| text.replace(sign, entity)).into())
    }),
    ("format", Everything, |call| formatted(FormatStyle::Printf, call)),
    ("indent", Arguments, indent),
    ("ipwrap", Outline, |call| {
        Ok(if is_list(&call.input) { call.input_items()?.iter().map(ipwrap).collect() } else { ipwrap(&call.input) })
    }),
    ("lower", Everything, |call| Ok(call.input_text()?.to_lowercase().into())),
    ("path_join", Outline, path_join),
    ("quote", Everything, quote),
    ("replace", Everything, replace),
    ("safe string", Arguments, |call| keeping_unknown(call, |text| text)),
    ("split", Everything, |call| split(call, Side::Left)),
    ("splitext", Everything, splitext),
    ("title", Everything, |call| {
        let text = call.input_text()?;
        let words = text.split_inclusive(|it: char| it.is_whitespace() || "-({[<".contains(it));
        Ok(words.map(capitalized).collect::<String>().into())
    }),
    ("trim", Arguments, |call| {
        let characters = call.optional(0, "chars").map(|it| text(&it)).transpose()?;
        keeping_unknown(call, |text| text.trim_matches(stripped(characters.as_deref())).to_owned())
    }),
    ("upper", Everything, |call| Ok(call.input_text()?.to_uppercase().into())),
    ("urlencode", Everything, urlencode),
];

/// The end of a string from which a method works.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Left,
    Right,
}

/// Changes the text of the input in a way that leaves its unknown parts where they are.
fn keeping_unknown(call: &Call, change: impl FnOnce(String) -> String) -> Result<Value, Error> {
    Ok(if is_wholly_unknown(&call.input) { unknown() } else { change(call.input_text()?).into() })
}

fn utf8_input(call: &Call) -> Result<String, Error> {
    let is_utf8 = call.text_or(0, "encoding", "utf-8")? == "utf-8" && !call.flag(1, "urlsafe");
    if is_utf8 { call.input_text() } else { Err(invalid("the encoding is not supported")) }
}

pub(super) fn capitalized(text: &str) -> String {
    let mut characters = text.chars();
    characters
        .next()
        .into_iter()
        .flat_map(char::to_uppercase)
        .chain(characters.as_str().to_lowercase().chars())
        .collect()
}

/// What `str.strip(characters)` removes.
pub(super) fn stripped(characters: Option<&str>) -> impl Fn(char) -> bool + Copy {
    move |character| characters.map_or(character.is_whitespace(), |all| all.contains(character))
}

/// `str.replace`.
pub(super) fn replace(call: &mut Call) -> Result<Value, Error> {
    let (input, old, new) = (call.input_text()?, call.text(0, "old")?, call.text(1, "new")?);
    let count = input.matches(&old).count().min(call.limit(2, "count")?.unwrap_or(usize::MAX));
    check_bytes(count.saturating_mul(new.len()))?;
    Ok(input.replacen(&old, &new, count).into())
}

/// `str.split` and `str.rsplit`.
pub(super) fn split(call: &mut Call, side: Side) -> Result<Value, Error> {
    let separator = call.optional(0, "sep").map(|it| text(&it)).transpose()?;
    let count = call.limit(1, "maxsplit")?.unwrap_or(MAX_ITEMS).min(MAX_ITEMS) + 1;
    let input = call.input_str()?;
    let mut parts: Vec<&str> = match (separator.as_deref(), side) {
        (Some(""), _) => return Err(invalid("the separator is empty")),
        (Some(separator), Side::Left) => input.splitn(count, separator).collect(),
        (Some(separator), Side::Right) => input.rsplitn(count, separator).collect(),
        (None, _) => words(input, count, side),
    };
    if parts.len() > MAX_ITEMS {
        return Err(too_large());
    }
    if side == Side::Right {
        parts.reverse();
    }
    Ok(parts.into_iter().map(Value::from).collect())
}

/// At most `count` words, beginning at `side`. The last one is all the rest.
fn words(mut rest: &str, count: usize, side: Side) -> Vec<&str> {
    let mut words = Vec::new();
    loop {
        rest = if side == Side::Left { rest.trim_start() } else { rest.trim_end() };
        let next = match side {
            Side::Left => rest.split_once(char::is_whitespace),
            Side::Right => rest.rsplit_once(char::is_whitespace).map(|(rest, word)| (word, rest)),
        };
        let Some((word, after)) = next.filter(|_| words.len() + 1 < count) else { break };
        words.push(word);
        rest = after;
    }
    words.extend(Some(rest).filter(|rest| !rest.is_empty()));
    words
}

/// `input % arguments` or `input.format(arguments)`.
pub(super) fn formatted(style: FormatStyle, call: &mut Call) -> Result<Value, Error> {
    let template = call.input_text()?;
    let printable = |value: &Value| match as_float(value) {
        Some(_) => Ok(value.clone()),
        None => text(value).map(Value::from),
    };
    let mut arguments = call.positional.iter().map(printable).collect::<Result<Vec<_>, _>>()?;
    let keywords = call.keywords.iter().map(|(key, value)| Ok((key.to_string(), printable(value)?)));
    let keywords = keywords.collect::<Result<Vec<_>, Error>>()?;

    // Any number in the template may be a width, and every field may repeat the longest argument.
    let numbers = template.split(|it: char| !it.is_ascii_digit()).filter(|digits| !digits.is_empty());
    let widest = numbers.map(|digits| digits.parse().unwrap_or(usize::MAX)).max().unwrap_or(0);
    let values = arguments.iter().chain(keywords.iter().map(|(_, value)| value));
    let longest = values.filter_map(Value::as_str).map(str::len).max().unwrap_or(0);
    check_bytes(template.matches(['%', '{']).count().saturating_mul(widest.max(longest)))?;

    if !keywords.is_empty() {
        arguments.push(match style {
            FormatStyle::Printf => dict(keywords.into_iter().map(|(key, value)| (key.into(), value))),
            FormatStyle::StrFormat => keywords.into_iter().collect::<minijinja::value::Kwargs>().into(),
        });
    }
    formatting::format(style, &template, &arguments).map(Value::from).map_err(|_| invalid("the format is not valid"))
}

fn indent(call: &mut Call) -> Result<Value, Error> {
    let indentation = match call.get(0, "width").as_ref().and_then(Value::as_str) {
        Some(indentation) => indentation.to_owned(),
        None => " ".repeat(call.integer_or(0, "width", 4)?.clamp(0, MAX_BYTES as i128) as usize),
    };
    let (indents_first, indents_blank) = (call.flag(1, "first"), call.flag(2, "blank"));
    let input = if is_wholly_unknown(&call.input) { call.input_text()? } else { call.input_str()?.to_owned() };
    let mut out = String::new();
    for (index, line) in input.split('\n').enumerate() {
        let line = line.strip_suffix('\r').unwrap_or(line);
        let is_indented = if index == 0 { indents_first } else { indents_blank || !line.is_empty() };
        out.extend([if index == 0 { "" } else { "\n" }, if is_indented { &indentation } else { "" }, line]);
        check_bytes(out.len())?;
    }
    Ok(out.into())
}

/// Source: ansible/plugins/filter/core.py, `comment`.
fn comment(call: &mut Call) -> Result<Value, Error> {
    let (beginning, decoration, end) = match call.text_or(0, "style", "plain")?.as_str() {
        "plain" => ("", "# ", ""),
        "erlang" => ("", "% ", ""),
        "c" => ("", "// ", ""),
        "cblock" => ("/*", " * ", " */"),
        "xml" => ("<!--", " - ", "-->"),
        _ => return Err(invalid("the style of comment does not exist")),
    };
    let decoration = call.text_or(BY_NAME, "decoration", decoration)?;
    let mut out = String::new();
    let mut add = |line: &str, count: i128| {
        (0..count).try_for_each(|_| {
            out.extend([line, "\n"]);
            check_bytes(out.len())
        })
    };
    let beginning = call.text_or(BY_NAME, "beginning", beginning)?;
    add(&beginning, (!beginning.is_empty()).into())?;
    let prefix = call.text_or(BY_NAME, "prefix", decoration.trim_end())?;
    if !prefix.is_empty() {
        add(if prefix == "\n" { "" } else { &prefix }, call.integer_or(BY_NAME, "prefix_count", 1)?)?;
    }
    let input = call.input_text()?;
    let mut lines = input.split('\n').peekable();
    while let Some(line) = lines.next() {
        let is_trimmed = line.is_empty() && lines.peek().is_some();
        add(&format!("{}{line}", if is_trimmed { decoration.trim_end() } else { &decoration }), 1)?;
    }
    add(&call.text_or(BY_NAME, "postfix", decoration.trim_end())?, call.integer_or(BY_NAME, "postfix_count", 1)?)?;
    let end = call.text_or(BY_NAME, "end", end)?;
    add(&end, (!end.is_empty()).into())?;
    out.pop();
    Ok(out.into())
}

/// `shlex.quote`.
fn quote(call: &mut Call) -> Result<Value, Error> {
    let word = if call.input.is_none() { String::new() } else { call.input_text()? };
    let is_safe = !word.is_empty() && word.chars().all(|it| it.is_ascii_alphanumeric() || "_@%+=:,./-".contains(it));
    Ok(if is_safe { word } else { format!("'{}'", word.replace('\'', r#"'"'"'"#)) }.into())
}

fn urlencode(call: &mut Call) -> Result<Value, Error> {
    fn encoded(text: &str, is_query: bool) -> String {
        let byte = |byte: u8| match byte {
            b' ' if is_query => "+".to_owned(),
            b'/' if !is_query => "/".to_owned(),
            _ if byte.is_ascii_alphanumeric() || b"_.-~".contains(&byte) => char::from(byte).to_string(),
            _ => format!("%{byte:02X}"),
        };
        text.bytes().map(byte).collect()
    }
    if is_list(&call.input) {
        return Err(invalid("a list of pairs is not supported"));
    }
    if !is_mapping(&call.input) {
        return Ok(encoded(&call.input_text()?, false).into());
    }
    let mut query = String::new();
    for (key, value) in pairs(&call.input)? {
        let separator = if query.is_empty() { "" } else { "&" };
        query.extend([separator, &encoded(&text(&key)?, true), "=", &encoded(&text(&value)?, true)]);
        check_bytes(query.len())?;
    }
    Ok(query.into())
}

/// Puts an IPv6 address into brackets.
fn ipwrap(value: &Value) -> Value {
    let Some(text) = value.as_str() else { return value.clone() };
    let (address, prefix) = text.split_at(text.find('/').unwrap_or(text.len()));
    if address.parse::<Ipv6Addr>().is_ok() { format!("[{address}]{prefix}").into() } else { value.clone() }
}

/// `os.path.split`.
fn split_path(path: &str) -> (&str, &str) {
    let (head, tail) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
    let trimmed = head.trim_end_matches('/');
    (if trimmed.is_empty() { head } else { trimmed }, tail)
}

fn splitext(call: &mut Call) -> Result<Value, Error> {
    let path = call.input_str()?;
    let name = split_path(path).1.trim_start_matches('.');
    let extension = name.rfind('.').map_or("", |dot| &name[dot..]);
    Ok(tuple([path[..path.len() - extension.len()].into(), extension.into()]))
}

fn path_join(call: &mut Call) -> Result<Value, Error> {
    let parts = if is_list(&call.input) { call.input_items()? } else { vec![call.input.clone()] };
    let mut path = String::new();
    for part in parts {
        if is_unknown(&part) {
            return Ok(unknown());
        }
        let part = part.as_str().ok_or_else(|| invalid("a part of the path is not a string"))?;
        if part.starts_with('/') {
            path.clear();
        } else if !path.is_empty() && !path.ends_with('/') {
            path.push('/');
        }
        path.push_str(part);
        check_bytes(path.len())?;
    }
    Ok(path.into())
}
