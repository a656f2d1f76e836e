//! JSON inside a line of text. Its strings are masked one by one, so that it is still JSON afterwards.

use std::ops::Range;

use crate::secrets::{is_secret_key, login, prose};

/// JSON is followed into the strings of other JSON up to this depth.
const MAX_DEPTH: usize = 4;

/// A string, a number or a word such as `true`.
struct Token {
    range: Range<usize>,
    /// The content of a string.
    text: Option<String>,
    /// Whether it stands below a key that names a secret.
    is_secret: bool,
}

/// Applies `mask` to each string of the JSON in a text, and to what stands around it. Without JSON, `mask` gets the whole text.
pub fn masked(text: &str, mask: &dyn Fn(&str) -> String) -> String {
    masked_at(text, mask, 0)
}

fn masked_at(text: &str, mask: &dyn Fn(&str) -> String, depth: usize) -> String {
    let start = start_of_json(text).filter(|_| depth < MAX_DEPTH);
    let Some((start, (tokens, end))) = start.and_then(|start| Some((start, tokens(text, start)?))) else {
        return mask(text);
    };
    if 0 < start && is_hidden_by_context(text, start) {
        return mask(text);
    }
    let (mut result, mut at) = (mask(&text[..start]), start);
    for Token { range, text: content, is_secret } in tokens {
        let shown = match content {
            _ if is_secret => Some("***".to_owned()),
            Some(content) => Some(masked_at(&content, mask, depth + 1)).filter(|shown| *shown != content),
            None => None,
        };
        if let Some(shown) = shown {
            result += &text[at..range.start];
            result += &serde_json::Value::String(shown).to_string();
            at = range.end;
        }
    }
    result + &text[at..end] + &masked_at(&text[end..], mask, depth + 1)
}

/// Where the values without quotes begin, in order, if a text is a JSON object or array.
pub(crate) fn unquoted_values(text: &str) -> Vec<usize> {
    let is_json =
        text.trim_start().starts_with(['{', '[']) && serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok();
    let (tokens, _) = is_json.then(|| tokens(text, 0)).flatten().unwrap_or_default();
    tokens.iter().filter(|token| token.text.is_none()).map(|token| token.range.start).collect()
}

/// Where an object or an array begins, or a line of an indented document.
fn start_of_json(text: &str) -> Option<usize> {
    let bare = text.trim_start();
    let is_opened = bare.strip_prefix(['[', '{']).is_some_and(|rest| rest.trim_start().starts_with(['"', '[', '{']));
    if is_opened || bare.starts_with('"') && login::in_userlist(bare).is_empty() {
        return Some(text.len() - bare.len());
    }
    text.match_indices('{').map(|(at, _)| at).find(|at| text[at + 1..].trim_start_matches(' ').starts_with('"'))
}

/// Whether the JSON is itself a secret, a part of a statement or the value of an option.
fn is_hidden_by_context(text: &str, start: usize) -> bool {
    let word_before = text[..start].trim_end_matches(['\'', ' ']).rsplit(' ').next().unwrap_or_default();
    let is_option = word_before.starts_with('-') && word_before.contains(char::is_alphabetic);
    is_option || prose::marked(text).iter().any(|range| range.contains(&start))
}

/// The tokens from `start` on, and where the JSON ends. `None`: it is not JSON.
fn tokens(text: &str, start: usize) -> Option<(Vec<Token>, usize)> {
    // A line of an indented document can leave brackets open.
    let is_fragment = text[start..].starts_with('"');
    let (mut tokens, mut at, mut depth) = (Vec::new(), start, 0);
    // The depth of the secret's key whose value is being read.
    let mut secret_depth = None;
    while let Some(&byte) = text.as_bytes().get(at) {
        match byte {
            b'{' | b'[' => depth += 1,
            b'}' | b']' if depth == 1 && !is_fragment => return Some((tokens, at + 1)),
            b'}' | b']' => {
                secret_depth.take_if(|of_key| *of_key == depth);
                depth -= 1;
            }
            b',' => drop(secret_depth.take_if(|of_key| *of_key == depth)),
            b':' | b' ' | b'\t' | b'\r' | b'\n' => {}
            _ => {
                let (content, length) = scalar(&text[at..])?;
                let is_key = text[at + length..].trim_start().starts_with(':');
                let is_secret = secret_depth.is_some() && !is_key;
                if is_key && content.as_deref().is_some_and(is_secret_key) {
                    secret_depth.get_or_insert(depth);
                }
                tokens.push(Token { range: at..at + length, text: content, is_secret });
                at += length - 1;
            }
        }
        at += 1;
    }
    is_fragment.then_some((tokens, at))
}

/// The content of the string that a text begins with, if it is a string, and the length of the string or other value.
fn scalar(text: &str) -> Option<(Option<String>, usize)> {
    let mut values = serde_json::Deserializer::from_str(text).into_iter();
    let content = match values.next()?.ok()? {
        serde_json::Value::String(content) => Some(content),
        _ => None,
    };
    Some((content, values.byte_offset()))
}
