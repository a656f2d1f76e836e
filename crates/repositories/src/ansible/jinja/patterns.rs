//! Filters with Python's regular expressions. Look-around and backreferences in a pattern are errors.

use minijinja::{Error, Value};
use regex::{Captures, Regex, RegexBuilder};

use crate::ansible::jinja::call::Needs::Everything;
use crate::ansible::jinja::call::{BY_NAME, Call, Definition};
use crate::ansible::jinja::values::{MAX_ITEMS, check_bytes, invalid, text, too_large, tuple};

pub(super) const FILTERS: &[Definition] = &[
    ("regex_escape", Everything, escape),
    ("regex_findall", Everything, find_all),
    ("regex_replace", Everything, replace),
    ("regex_search", Everything, search),
];

pub(super) const TESTS: &[Definition] = &[
    ("match", Everything, |call| is_found(call, "match")),
    ("regex", Everything, |call| is_found(call, &call.text_or(3, "match_type", "search")?)),
    ("search", Everything, |call| is_found(call, "search")),
];

/// The size of a compiled pattern.
const MAX_PATTERN_BYTES: usize = 1 << 21;

/// The fuel that compiling a pattern costs.
const COMPILATION_STEPS: usize = 1000;

/// Compiles `pattern` for a search in `input`. The flags are the arguments at the two places.
fn compiled(call: &Call, pattern: &str, input: &str, ignorecase: usize, multiline: usize) -> Result<Regex, Error> {
    call.charge(COMPILATION_STEPS)?;
    let mut is_multiline = call.flag(multiline, "multiline");
    // Python's `$` also matches before a final line break. For one line, that is what it does in multi-line mode.
    let mut has_final_break = !is_multiline && !pattern.starts_with("(?m") && input.ends_with('\n');
    if has_final_break && input.matches('\n').count() == 1 && pattern.contains('$') {
        (is_multiline, has_final_break) = (true, false);
    }
    if has_final_break && pattern.contains('$') {
        return Err(invalid("the pattern is not supported"));
    }
    let mut builder = RegexBuilder::new(&translated(pattern, is_multiline && !call.flag(multiline, "multiline")));
    builder.case_insensitive(call.flag(ignorecase, "ignorecase")).multi_line(is_multiline);
    builder.size_limit(MAX_PATTERN_BYTES).build().map_err(|_| invalid("the pattern is not supported"))
}

/// Rewrites what Python and the regex crate spell differently. With `pins_start`, `^` is only the start of the text.
fn translated(pattern: &str, pins_start: bool) -> String {
    let mut out = String::new();
    let mut rest = pattern;
    // Where the members of the open character class begin in `out`.
    let mut class = None;
    while let Some(character) = rest.chars().next() {
        rest = &rest[character.len_utf8()..];
        match (character, class) {
            ('\\', _) => {
                let escaped = rest.chars().next().unwrap_or('\\');
                rest = rest.get(escaped.len_utf8()..).unwrap_or("");
                match escaped {
                    'Z' => out.push_str(r"\z"),
                    _ if escaped.is_ascii_alphanumeric() => out.extend(['\\', escaped]),
                    _ => out.push_str(&regex::escape(&escaped.to_string())),
                }
            }
            ('[', None) => {
                out.push('[');
                if let Some(after) = rest.strip_prefix('^') {
                    out.push('^');
                    rest = after;
                }
                class = Some(out.len());
            }
            (']', Some(start)) if out.len() > start => {
                out.push(']');
                class = None;
            }
            ('[' | ']' | '&' | '~', Some(_)) => out.extend(['\\', character]),
            ('^', None) if pins_start => out.push_str(r"\A"),
            ('{', None) => {
                let bounds = rest.split_once('}').map_or("", |(bounds, _)| bounds);
                let is_count = !bounds.is_empty() && bounds.chars().all(|it| it.is_ascii_digit() || it == ',');
                out.push_str(match (is_count, bounds.starts_with(',')) {
                    (true, true) => "{0",
                    (true, false) => "{",
                    (false, _) => r"\{",
                });
            }
            _ => out.push(character),
        }
    }
    out
}

/// All matches. Unlike the regex crate, Python finds an empty match directly after another match.
fn matches<'text>(call: &Call, regex: &Regex, input: &'text str) -> Result<Vec<Captures<'text>>, Error> {
    let mut all = Vec::new();
    let mut start = 0;
    while let Some(found) = regex.captures_at(input, start) {
        // Each search may read all the rest of the text.
        call.charge(1 + (input.len() - start) / 256)?;
        let whole = found.get_match();
        all.push(found);
        if all.len() > MAX_ITEMS {
            return Err(too_large());
        }
        start = whole.end();
        if whole.is_empty() {
            let Some(next) = input[start..].chars().next() else { break };
            start += next.len_utf8();
        }
    }
    Ok(all)
}

fn is_found(call: &Call, method: &str) -> Result<Value, Error> {
    let (input, pattern) = (call.input_text()?, call.text_or(0, "pattern", "")?);
    let pattern = match method {
        "search" | "match" => pattern,
        "fullmatch" => format!(r"(?:{pattern})\Z"),
        _ => return Err(invalid("the match type does not exist")),
    };
    let found = compiled(call, &pattern, &input, 1, 2)?.find(&input);
    Ok(found.is_some_and(|found| method == "search" || found.start() == 0).into())
}

fn search(call: &mut Call) -> Result<Value, Error> {
    let input = call.input_text()?;
    let regex = compiled(call, &call.text(0, "regex")?, &input, BY_NAME, BY_NAME)?;
    let Some(found) = regex.captures(&input) else { return Ok(Value::from(())) };
    if call.positional.len() < 2 {
        return Ok(found[0].into());
    }
    let value = |reference: &Value| {
        let reference = text(reference)?;
        let name = reference.trim_start_matches("\\g<").trim_start_matches('\\').trim_end_matches('>');
        Ok(group(&regex, &found, name)?.map_or(Value::from(()), Value::from))
    };
    call.positional[1..].iter().map(value).collect::<Result<Vec<_>, Error>>().map(Value::from)
}

/// The text of the group with this name or number, if it took part in the match.
fn group<'text>(regex: &Regex, found: &Captures<'text>, name: &str) -> Result<Option<&'text str>, Error> {
    let number = name.parse().ok().or_else(|| regex.capture_names().position(|it| it == Some(name)));
    let number = number.filter(|&number| number < found.len()).ok_or_else(|| invalid("the group does not exist"))?;
    Ok(found.get(number).map(|it| it.as_str()))
}

fn find_all(call: &mut Call) -> Result<Value, Error> {
    let input = call.input_text()?;
    let regex = compiled(call, &call.text(0, "regex")?, &input, 2, 1)?;
    check_bytes(input.len().saturating_mul(regex.captures_len()) / 8)?;
    let value = |found: Captures| {
        let mut groups = found.iter().skip(1).map(|group| Value::from(group.map_or("", |it| it.as_str())));
        if found.len() > 2 { tuple(groups) } else { groups.next().unwrap_or_else(|| found[0].into()) }
    };
    Ok(matches(call, &regex, &input)?.into_iter().map(value).collect())
}

fn replace(call: &mut Call) -> Result<Value, Error> {
    let (input, replacement) = (call.input_text()?, call.text_or(1, "replacement", "")?);
    let regex = compiled(call, &call.text_or(0, "pattern", "")?, &input, 2, 3)?;
    let count = call.limit(4, "count")?.filter(|&count| count > 0).unwrap_or(usize::MAX);
    let mut out = String::new();
    let mut copied = 0;
    for found in matches(call, &regex, &input)?.iter().take(count) {
        call.charge(replacement.len() / 16)?;
        out.push_str(&input[copied..found.get_match().start()]);
        expand(&regex, found, &replacement, &mut out)?;
        copied = found.get_match().end();
    }
    Ok((out + &input[copied..]).into())
}

/// Python's `Match.expand`.
fn expand(regex: &Regex, found: &Captures, mut template: &str, out: &mut String) -> Result<(), Error> {
    let bad_escape = || invalid("the replacement has a bad escape");
    while let Some((before, rest)) = template.split_once('\\') {
        out.push_str(before);
        let digits = rest.bytes().take(2).take_while(u8::is_ascii_digit).count();
        let escaped = rest.chars().next().ok_or_else(bad_escape)?;
        template = &rest[escaped.len_utf8()..];
        match escaped {
            '1'..='9' => {
                out.push_str(group(regex, found, &rest[..digits])?.unwrap_or(""));
                template = &rest[digits..];
            }
            'g' => {
                let (name, after) =
                    template.strip_prefix('<').and_then(|it| it.split_once('>')).ok_or_else(bad_escape)?;
                out.push_str(group(regex, found, name)?.unwrap_or(""));
                template = after;
            }
            'n' => out.push('\n'),
            'r' => out.push('\r'),
            't' => out.push('\t'),
            '\\' => out.push('\\'),
            _ if escaped.is_ascii_alphanumeric() => return Err(bad_escape()),
            _ => out.extend(['\\', escaped]),
        }
        check_bytes(out.len())?;
    }
    out.push_str(template);
    check_bytes(out.len())
}

fn escape(call: &mut Call) -> Result<Value, Error> {
    let special = match call.text_or(0, "re_type", "python")?.as_str() {
        "python" => "()[]{}?*+-|^$\\.&~# \t\n\r\x0b\x0c",
        "posix_basic" => "].[^$*\\",
        _ => return Err(invalid("the type of pattern does not exist")),
    };
    let escaped = |character| special.contains(character).then_some('\\').into_iter().chain([character]);
    Ok(call.input_text()?.chars().flat_map(escaped).collect::<String>().into())
}
