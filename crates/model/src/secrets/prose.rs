//! Finds secrets in texts without a place, such as logs and messages, by the words around them; in doubt it hides too much.

pub mod json;

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use crate::secrets::{login, merged, quoted, shown};
use crate::syntax::pattern::compiled;
use crate::syntax::tree::character_start;

/// The text with `***` in place of everything that looks like a secret, by the words around it or by itself.
pub fn mask(text: &str) -> String {
    json::masked(text, &|text| shown(text, &merged([marked(text), random_words(text)].concat())))
}

/// The same for a person's sentences, in which the words of a message do not mark a quotation.
pub fn mask_sentences(text: &str) -> String {
    shown(text, &merged([ranges(text), login::in_userlist(text), random_words(text)].concat()))
}

/// The text with `***` in place of what the words around it call a secret, and in the commands, settings and SQL that it quotes.
pub fn mask_marked(text: &str) -> String {
    json::masked(text, &|text| shown(text, &merged(marked(text))))
}

fn marked(text: &str) -> Vec<Range<usize>> {
    let mut ranges = [ranges(text), login::in_userlist(text)].concat();
    let mut at = 0;
    for line in text.split_inclusive('\n') {
        ranges.extend(quoted::hidden(line.trim_end()).into_iter().map(|part| at + part.start..at + part.end));
        at += line.len();
    }
    ranges
}

/// The text with `***` in place of what the words around it call a secret. For texts that are names, which may look random.
pub fn mask_named(text: &str) -> String {
    shown(text, &merged(ranges(text)))
}

/// The text with `***` in place of the passwords of logins. For patrolint's own sentences, in which `password:` marks nothing.
pub fn mask_logins(text: &str) -> String {
    let marked = [assigned_secrets(text, &[Sign::Equals]), url_credentials(text)];
    let logins = [login::passwords(text), login::in_userlist(text), login::in_connection_strings(text)];
    shown(text, &merged([marked.concat(), logins.concat()].concat()))
}

/// Whether a part of a text can only be a key, a token or a password that a program made up.
pub fn has_random_part(text: &str) -> bool {
    text.split(|letter: char| !letter.is_ascii_alphanumeric()).any(is_random)
}

/// Whether letters and digits, small and capital, alternate as in no word, number or name: `x7Kq2m`, not `srv01db02`,
/// `HTTPConnectionPool` or `sha256`.
fn is_random(word: &str) -> bool {
    const MIN_BYTES: usize = 6;
    const LONG_BYTES: usize = 16;
    const MIN_EACH: usize = 3;
    const MANY_PARTS: usize = 5;
    let bytes = word.as_bytes();
    if bytes.len() < MIN_BYTES {
        return false;
    }
    let digits = bytes.iter().filter(|byte| byte.is_ascii_digit()).count();
    let is_long = LONG_BYTES <= bytes.len() && MIN_EACH <= digits && MIN_EACH <= bytes.len() - digits;
    // A capital letter begins a word, or belongs to an abbreviation.
    let begins = |pair: &[u8]| match (pair[0], pair[1]) {
        (b'A'..=b'Z', b'a'..=b'z') => false,
        (before, after) => {
            (before.is_ascii_digit(), before.is_ascii_uppercase())
                != (after.is_ascii_digit(), after.is_ascii_uppercase())
        }
    };
    let parts = 1 + bytes.windows(2).filter(|pair| begins(pair)).count();
    let has_all = 0 < digits && word.contains(char::is_lowercase) && word.contains(char::is_uppercase);
    is_long || bytes.len() < 2 * parts || has_all && MANY_PARTS <= parts
}

/// The words that look random, with all that is attached to them; WAL positions and the names of WAL files,
/// libraries and C++ symbols are none.
fn random_words(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut at = 0;
    for word in
        text.split(|letter: char| letter.is_whitespace() || matches!(letter, '"' | '\'' | '`' | ',' | ';' | '(' | ')'))
    {
        let start = at;
        at += word.len() + text[at + word.len()..].chars().next().map_or(0, char::len_utf8);
        if word.starts_with("_Z") || word.contains("lib") && word.contains(".so") {
            continue;
        }
        let mut part_at = 0;
        for part in word.split(|letter: char| !letter.is_ascii_alphanumeric()) {
            let is_hexadecimal = part.strip_prefix("0x").unwrap_or(part).bytes().all(|byte| byte.is_ascii_hexdigit());
            let is_wal =
                is_hexadecimal && (part.len() == 24 || word.contains('/') && part.len() <= 8 || part.starts_with("0x"));
            if is_random(part) && !is_wal {
                // What stands before a sign that separates it belongs to an address or a name.
                let before = word[..part_at].rfind(['/', '=', '?', '&', '{', '[']).map_or(0, |sign| sign + 1);
                found.push(start + before..start + word.len());
                break;
            }
            part_at += part.len() + word[part_at + part.len()..].chars().next().map_or(0, char::len_utf8);
        }
    }
    found
}

/// Whether the value below a key of this name is a secret: passwords, tokens and the like, not paths to files that hold
/// them, nor settings about them.
pub fn is_secret_key(key: &str) -> bool {
    const PARTS: [&str; 12] = [
        "password",
        "passwd",
        "passphrase",
        "secret",
        "token",
        "credential",
        "apikey",
        "accesskey",
        "privatekey",
        "encryptionkey",
        "authorization",
        "authdata",
    ];
    const ENDS: [&str; 3] = ["pass", "pwd", "passw"];
    const WHOLE: [&str; 4] = ["pw", "auth", "auths", "encrypt"];
    const HARMLESS: [&str; 6] =
        ["servertokens", "passwordencryption", "commandsupportsreload", "pgpass", "bypass", "secretname"];
    const PATHS: [&str; 3] = ["file", "path", "dir"];
    const WORD: &str = "password";
    // Every key of every input comes here, and few have all the letters of any of these words.
    const NEEDED: [u32; 8] = [
        letters("pas"),
        letters("pw"),
        letters("secret"),
        letters("token"),
        letters("credential"),
        letters("key"),
        letters("auth"),
        letters("encrypt"),
    ];
    let absent = !letters(key);
    if NEEDED.iter().all(|needed| needed & absent != 0) && 2 < (const { letters(WORD) } & absent).count_ones() {
        return false;
    }
    let mut name = key.to_ascii_lowercase();
    name.retain(char::is_alphanumeric);
    let ends_with = |ends: &[&str]| ends.iter().any(|end| name.ends_with(end));
    // `pasword`, `passwrod`: a slip of the finger must not show what it hides.
    // More than two letters that the word has not are more than two slips.
    let strange = || name.bytes().filter(|letter| !WORD.as_bytes().contains(letter)).count();
    let is_slip =
        || name.len().abs_diff(WORD.len()) <= 2 && strange() <= 2 && strsim::damerau_levenshtein(&name, WORD) <= 2;
    // `contains` is slow on short texts.
    let has = |part: &[u8]| name.as_bytes().windows(part.len()).any(|it| it[..4] == part[..4] && it == part);
    let names_secret = PARTS.iter().any(|part| has(part.as_bytes()))
        || ends_with(&ENDS)
        || WHOLE.contains(&name.as_str())
        || is_slip();
    names_secret && !ends_with(&HARMLESS) && !ends_with(&PATHS)
}

/// A bit for each letter of a text, in either case; other bytes set some bit, too.
const fn letters(text: &str) -> u32 {
    let (mut bits, mut rest) = (0, text.as_bytes());
    while let [first, others @ ..] = rest {
        (bits, rest) = (bits | 1 << (*first % 32), others);
    }
    bits
}

static SQL: LazyLock<Regex> = LazyLock::new(|| {
    compiled(r"(?s)\b(?i-u:password)\s+(?P<password>(?:[Ee]|[Uu]&)?'(?:[^'\\]|\\.|'')*'?|\$(\w*)\$.*?(?:\$\w*\$|\z))")
});

static PRIVATE_KEY: LazyLock<Regex> =
    LazyLock::new(|| compiled(r"(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----(?P<key>.*?)(?:-----END|\z)"));

/// The parts of a text that look like secrets, in no order; they may overlap.
///
/// A pattern takes longer to compile than most configurations to read, so it runs only where it may match.
pub fn ranges(text: &str) -> Vec<Range<usize>> {
    let mut ranges = login::passwords(text);
    if text.is_ascii() && !has_trace(text.as_bytes()) {
        return ranges;
    }
    let folded = text.to_ascii_lowercase();
    ranges.extend(assigned_secrets(text, &[Sign::Equals, Sign::Colon, Sign::Blank]));
    ranges.extend(inline_credentials(text));
    ranges.extend(url_credentials(text));
    ranges.extend(secret_elements(text));
    let is_before_blank = |(at, word): (usize, &str)| folded[at + word.len()..].starts_with(char::is_whitespace);
    if folded.match_indices("password").any(is_before_blank) {
        let passwords = SQL.captures_iter(text).filter_map(|captures| captures.name("password"));
        ranges.extend(passwords.map(|found| found.range()));
    }
    if text.contains("-----BEGIN") {
        let keys = PRIVATE_KEY.captures_iter(text).filter_map(|captures| captures.name("key"));
        ranges.extend(keys.map(|found| found.range()));
    }
    ranges.retain(|range| !range.is_empty());
    ranges
}

/// The values that follow the name of a secret and one of these signs.
fn assigned_secrets(text: &str, signs: &[Sign]) -> Vec<Range<usize>> {
    let mut ranges = Vec::new();
    let mut at = 0;
    while let Some(Assignment { name, end, is_option, sign }) = next_assignment(text, at) {
        at = name.end;
        let is_option = is_option && !text[name.clone()].starts_with("no-");
        let key = &text[name.clone()];
        let is_secret = is_secret_key(key);
        let is_cipher_key = sign == Sign::Equals && 4 < key.len() && key.to_ascii_lowercase().ends_with("key");
        if !is_secret && !is_cipher_key || sign == Sign::Blank && !is_option || !signs.contains(&sign) {
            continue;
        }
        if sign == Sign::Colon && is_error_code(key, &text[end..]) {
            continue;
        }
        let range = value_range(text, name.start, end, sign == Sign::Colon);
        // A path to the key is none.
        if !is_secret && text[range.clone()].contains('/') {
            at = at.max(range.end);
            continue;
        }
        if sign == Sign::Blank && text[range.clone()].starts_with('-') {
            continue;
        }
        at = at.max(range.end);
        ranges.push(range);
    }
    ranges
}

/// Whether a name and the text after it are an error and its explanation: `ExpiredToken: The provided token has expired`.
fn is_error_code(name: &str, rest: &str) -> bool {
    const MIN_WORDS: usize = 3;
    let name = name.rsplit('.').next().unwrap_or(name);
    let names_error = ["Expired", "Invalid", "Missing", "No"].iter().any(|start| name.starts_with(start))
        || ["Error", "Exception", "Failed", "Failure", "Malformed", "Mismatch"].iter().any(|end| name.ends_with(end));
    let mut words = rest.split(|letter: char| !letter.is_alphabetic());
    names_error && (0..MIN_WORDS).all(|_| words.next().is_some_and(|word| !word.is_empty()))
}

/// Whether a text has neither sign nor blank, one of which precedes every secret that [`ranges`] finds.
pub(super) fn is_one_word(text: &str) -> bool {
    !text.bytes().any(|byte| matches!(byte, 0..=b' ' | b':' | b'=' | b'@' | 0x80..))
}

/// What stands in a URL before its last `@`: passwords contain every character but blanks.
fn url_credentials(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    if !text.contains("://") || !text.contains('@') {
        return found;
    }
    let mut at = 0;
    for word in text.split_inclusive(char::is_whitespace) {
        if let Some(start) = word.find("://").map(|start| start + 3)
            && let Some(end) = word[start..].rfind('@')
        {
            found.push(at + start..at + start + end);
        }
        at += word.len();
    }
    found
}

/// The contents of XML elements such as `<AWSAccessKeyId>`, with which an object store repeats the credentials that it refuses.
fn secret_elements(text: &str) -> impl Iterator<Item = Range<usize>> {
    let mut end = 0;
    text.split_inclusive('<').filter_map(move |element| {
        end += element.len();
        let (name, content) = element.strip_suffix('<')?.split_once('>')?;
        let is_closed = text[end..].strip_prefix('/').is_some_and(|closing| closing.starts_with(name));
        (is_closed && is_secret_key(name)).then(|| end - 1 - content.len()..end - 1)
    })
}

/// What every secret that [`ranges`] finds by a word has nearby, in lower case; most texts have none of it.
const TRACES: [&str; 13] = [
    "pass",
    "sword",
    "pw",
    "secret",
    "token",
    "credential",
    "key",
    "auth",
    "encrypt",
    "superuser",
    "rewind",
    "://",
    "-----begin",
];

fn has_trace(text: &[u8]) -> bool {
    (0..text.len()).any(|at| begins_with_any(&text[at..], &TRACES))
}

/// Whether a text begins with one of `words`, which are in lower case, in any case.
fn begins_with_any(text: &[u8], words: &[&str]) -> bool {
    let Some(first) = text.first().map(u8::to_ascii_lowercase) else { return false };
    words
        .iter()
        .map(|word| word.as_bytes())
        .any(|word| word[0] == first && text.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word)))
}

/// What the names of secrets contain, also `pasword`.
const NAMES: [&str; 9] = ["pass", "sword", "pw", "secret", "token", "credential", "key", "auth", "encrypt"];

/// A name with `=` or `:` behind it, in any quotes; or an option of a command.
#[derive(Debug, PartialEq, Eq)]
struct Assignment {
    name: Range<usize>,
    /// Where the value may start.
    end: usize,
    /// Whether `--` stands before the name.
    is_option: bool,
    sign: Sign,
}

/// What stands between a name and its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sign {
    Colon,
    /// `=`, `:=` or `=>`.
    Equals,
    Blank,
}

/// The first assignment from a byte on, whose name contains one of [`NAMES`] in any case.
fn next_assignment(text: &str, from: usize) -> Option<Assignment> {
    let bytes = text.as_bytes();
    let is_word = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_';
    let is_of_name = |byte: &u8| is_word(*byte) || matches!(byte, b'-' | b'.');
    let mut from = from;
    loop {
        let start = from + bytes.get(from..)?.iter().position(is_of_name)?;
        let end = bytes[start..].iter().position(|byte| !is_of_name(byte)).map_or(bytes.len(), |length| start + length);
        let begins = |at: &usize| is_word(bytes[*at]) != (0 < *at && is_word(bytes[*at - 1]));
        let last = (start..end).rev().find(|at| begins_with_any(&bytes[*at..end], &NAMES));
        let name = last.and_then(|last| (start..=last).find(begins));
        if let (Some((value, sign)), Some(name)) = (sign_at(text, end), name) {
            let is_option = from + 2 <= name && &bytes[name - 2..name] == b"--";
            return Some(Assignment { name: name..end, end: value, is_option, sign });
        }
        from = end;
    }
}

/// What follows a name that ends there, and where it ends: a quote and a sign with blanks around it, or blanks.
fn sign_at(text: &str, at: usize) -> Option<(usize, Sign)> {
    let rest = &text[at..];
    let bare = rest.trim_start_matches('\\').strip_prefix(['"', '\'']).unwrap_or(rest);
    let signed = bare.trim_start_matches([' ', '\t']);
    let signs = [("=>", Sign::Equals), (":=", Sign::Equals), ("=", Sign::Equals), (":", Sign::Colon)];
    let (after, sign) = match signs.into_iter().find_map(|(text, sign)| Some((signed.strip_prefix(text)?, sign))) {
        Some((after, sign)) => (after.trim_start_matches([' ', '\t']), sign),
        None if signed.len() < bare.len() => (signed, Sign::Blank),
        None => return None,
    };
    Some((text.len() - after.len(), sign))
}

/// The values of sections of credentials that stand on the section's own line, also in comments.
fn inline_credentials(text: &str) -> impl Iterator<Item = Range<usize>> {
    let mut end = 0;
    text.split_inclusive('\n').filter_map(move |line| {
        end += line.len();
        let unquoted = |text: &'_ str| text.strip_prefix(['"', '\'']).map_or(0, |_| 1);
        let blanks = |text: &'_ str| text.len() - text.trim_start_matches([' ', '\t']).len();
        let name = line.trim_start_matches([' ', '\t', '#', '-']);
        let name = &name[unquoted(name)..];
        let sections = ["authentication", "superuser", "rewind"];
        let rest = sections.into_iter().find_map(|section| name.strip_prefix(section))?;
        let rest = &rest[unquoted(rest)..];
        let rest = rest[blanks(rest)..].strip_prefix(':')?;
        let value = Some(&rest[blanks(rest)..]).filter(|value| value.len() < rest.len())?;
        value.chars().next().filter(|first| !first.is_whitespace() && !matches!(first, '{' | '[' | '&' | '*' | '#'))?;
        let start = end - value.len();
        Some(start..start + value.find(['\r', '\n']).unwrap_or(value.len()))
    })
}

/// How far a line is followed to its start; what stands further right is not indented but inside of braces.
const MAX_INDENT_BYTES: usize = 200;

/// The value that starts at `start`, of a name that starts at `name_start`.
fn value_range(text: &str, name_start: usize, start: usize, is_colon: bool) -> Range<usize> {
    let rest = &text[start..];
    let backslashes = rest.bytes().take_while(|byte| *byte == b'\\').count();
    if let Some(quote @ ('"' | '\'')) = rest[backslashes..].chars().next()
        && let Some(length) = quoted_length(rest, backslashes, quote)
    {
        return start..start + length;
    }
    // Only looked for where the whole line belongs to the value, so that one line of many values takes linear time.
    let line_length = || rest.find(['\n', '\r']).unwrap_or(rest.len());
    if !is_colon {
        // Between the semicolons of an ODBC or .NET connection string, a value needs no quotes for its blanks.
        let is_after_semicolon = text[..name_start].ends_with(';');
        let near = &rest[..rest.floor_char_boundary(MAX_INDENT_BYTES)];
        let field = near.find([';', '\n', '\r']).filter(|end| is_after_semicolon && near[*end..].starts_with(';'));
        let (skipped, rest) = rest.split_at(field.unwrap_or(0));
        let length = rest
            .find(|character: char| character.is_whitespace() || matches!(character, '"' | '\''))
            .unwrap_or(rest.len());
        return start..start + if length == 0 { line_length() } else { skipped.len() + length };
    }
    let window = character_start(text, name_start.saturating_sub(MAX_INDENT_BYTES));
    let line_start = text[window..name_start].rfind(['\n', '\r']).map(|before| window + before + 1);
    let before = &text[line_start.unwrap_or(window)..name_start];
    let is_in_braces = before.contains(['{', ',']) || line_start.is_none() && 0 < window;
    if is_in_braces && !rest.starts_with(['[', '{']) {
        let length = rest.find([',', '}', ']', '\n', '\r']).unwrap_or(rest.len());
        return start..start + length;
    }
    // A YAML value: the line, and those below that are indented deeper than the key.
    let is_key = before.chars().all(|character| matches!(character, ' ' | '\t' | '-' | '"' | '\''));
    let column = before.trim_end_matches(['"', '\'']).len();
    let mut end = start + line_length();
    loop {
        let next = end + text[end..].chars().take_while(|character| matches!(character, '\n' | '\r')).count();
        let line = text[next..].split(['\n', '\r']).next().unwrap_or_default();
        let indent = line.len() - line.trim_start_matches([' ', '\t']).len();
        let is_blank = indent == line.len() && !line.is_empty();
        if !is_key || next == end || indent <= column && !is_blank {
            return start..end;
        }
        end = next + line.len();
    }
}

/// The length of a quoted text up to and with its closing quote, which has as many backslashes before it as the first.
fn quoted_length(text: &str, backslashes: usize, quote: char) -> Option<usize> {
    let bytes = text.as_bytes();
    let mut at = backslashes + 1;
    loop {
        at += text[at..].find(quote)?;
        let before = bytes[..at].iter().rev().take_while(|byte| **byte == b'\\').count();
        let is_escaped = if backslashes == 0 { quote == '"' && before % 2 == 1 } else { before != backslashes };
        let is_doubled = quote == '\'' && bytes.get(at + 1) == Some(&b'\'');
        if !is_escaped && !is_doubled {
            return Some(at + 1);
        }
        at += if is_doubled { 2 } else { 1 };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check_mask(text: &str, expect: &str) {
        assert_eq!(mask(text), expect, "{text:?}");
    }

    #[test]
    fn key_names() {
        for key in [
            "password",
            "PGPASSWORD",
            "PATRONI_REPLICATION_PASSWORD",
            "keyfile_password",
            "sslpassword",
            "passwd",
            "ldapbindpasswd",
            "pwd",
            "pass",
            "dbPass",
            "token",
            "consul_token",
            "secret",
            "AWS_SECRET_ACCESS_KEY",
            "ssl_passphrase_command",
            "auth_data",
            "Authorization",
            "api-key",
            "credentials",
            "pasword",
            "passwrod",
        ] {
            assert!(is_secret_key(key), "{key}");
        }
        for key in [
            "pgpass",
            "PATRONI_POSTGRESQL_PGPASS",
            "passfile",
            "server_tokens",
            "password_encryption",
            "username",
            "keyfile",
            "key",
            "password_file",
            "bypass_api_service",
            "ssl_passphrase_command_supports_reload",
            "bypass",
            "compassion",
            "authentication",
            "scope",
            "krb_server_keyfile",
            "pw_reset_dir",
        ] {
            assert!(!is_secret_key(key), "{key}");
        }
    }

    #[test]
    fn words_that_look_random() {
        for word in ["x7Kq2m", "Zt9mWp4", "7d9f8b6c5", "YWRtaW46c2VjcmV0", "6ba7b810", "wJalrXUtnFEMI7K"] {
            assert!(is_random(word), "{word}");
        }
        for word in
            ["srv01db02", "fra1pg02", "HTTPConnectionPool", "sha256", "base64", "pgBackRest", "PostgreSQL", "16777216"]
        {
            assert!(!is_random(word), "{word}");
        }
        check_mask("switchover failed: Qx7vKj:a\\b, retry", "switchover failed: ***, retry");
        check_mask("at 0/5A3F28E0 of 00000002000000000000000A", "at 0/5A3F28E0 of 00000002000000000000000A");
        check_mask("GET http://10.0.0.1:8008/x/Qx7vKj9/y 200", "GET http://10.0.0.1:8008/x/*** 200");
        assert_eq!(mask_named("7d9f8b6c5"), "7d9f8b6c5");
    }

    #[test]
    fn secrets_in_any_text() {
        check_mask("nothing here: 1\n", "nothing here: 1\n");
        check_mask("# password: old one\r\nx: 1", "# password: ***\r\nx: 1");
        check_mask("\tpassword: x: y\n\tb: 1", "\tpassword: ***\n\tb: 1");
        check_mask("{\"a\": {\"password\":\"x\",\"b\":1", "{\"a\": {\"password\":***,\"b\":1");
        check_mask(r#"{"value": "{\"password\":\"x\",\"b\":1}"}"#, r#"{"value": "{\"password\":\"***\",\"b\":1}"}"#);
        check_mask("PGPASSWORD=x psql -h a", "PGPASSWORD=*** psql -h a");
        check_mask("export TOKEN='a b'; c", "export TOKEN=***; c");
        check_mask("ALTER USER a PASSWORD 'it''s' VALID", "ALTER USER a PASSWORD *** VALID");
        check_mask("host all all ::/0 password\n", "host all all ::/0 password\n");
        check_mask("pg_dump --no-password -h a --password\n", "pg_dump --no-password -h a --password\n");
        check_mask("cannot reach etcd://a:b@c: refused", "cannot reach etcd://***@c: refused");
        check_mask("postgres://u:a/b@h@i", "postgres://***@i");
        check_mask("http://h:8008/x?y=a", "http://h:8008/x?y=a");
        check_mask(
            "-----BEGIN PRIVATE KEY-----\nabc\n-----END PRIVATE KEY-----",
            "-----BEGIN PRIVATE KEY-----***-----END PRIVATE KEY-----",
        );
        check_mask("env AZURE_STORAGE_KEY=a sslkey=/a/b x", "env AZURE_STORAGE_KEY=*** sslkey=/a/b x");
        check_mask("Authorization: Basic YTpi\nHost: a", "Authorization: ***\nHost: a");
        check_mask("password: \"never closed\nb: 1", "password: ***\nb: 1");
        check_mask("  - password: a\n    user: b\n", "  - password: ***\n    user: b\n");
        check_mask("# authentication: admin:hunter2\n\t{", "# authentication: ***\n\t{");
    }

    /// The two that run on almost every text, as patterns.
    fn by_pattern(text: &str) -> (Vec<Assignment>, Vec<Range<usize>>) {
        let assignment = compiled(
            r#"(?i-u)(?P<option>--)?(?P<name>\b[\w.-]*(?:pass|pwd|pw|secret|token|credential|key|auth)[\w.-]*)(?:\\*["'])?(?:[ \t]*(?P<sign>=>|:=|=|:)[ \t]*|(?P<blank>[ \t]+))"#,
        );
        let credential = compiled(
            r#"(?m)^[ \t#-]*["']?(?:authentication|superuser|rewind)["']?[ \t]*:[ \t]+(?P<value>[^\s{\[&*#][^\r\n]*)"#,
        );
        let (mut assignments, mut at) = (Vec::new(), 0);
        while let Some(captures) = assignment.captures_at(text, at) {
            let name = captures.name("name").expect("the group is not optional").range();
            let sign = match captures.name("sign").map(|sign| sign.as_str()) {
                None => Sign::Blank,
                Some(":") => Sign::Colon,
                Some(_) => Sign::Equals,
            };
            let end = captures.get(0).expect("all of it").end();
            at = name.end;
            assignments.push(Assignment { name, end, is_option: captures.name("option").is_some(), sign });
        }
        let credentials = credential.captures_iter(text).filter_map(|captures| captures.name("value"));
        (assignments, credentials.map(|found| found.range()).collect())
    }

    proptest::proptest! {
        #[test]
        fn assignments_and_credentials_are_those_of_the_patterns(
            parts in proptest::collection::vec(
                proptest::sample::select(vec![
                    "--", "-", ".", "_", "9", "x", "pass", "Word", "TOKEN", "key", "auth", "no-", " ", "\t", "=", ":", "=>",
                    ":=", "\\", "\"", "'", "\n", "\r", "\u{e9}", "#", "{", "&", "*", "authentication", "superuser", "rewind",
                ]),
                0..14,
            ),
        ) {
            let text = parts.concat();
            let (mut assignments, mut at) = (Vec::new(), 0);
            while let Some(found) = next_assignment(&text, at) {
                at = found.name.end;
                assignments.push(found);
            }
            let found = (assignments, inline_credentials(&text).collect::<Vec<_>>());
            proptest::prop_assert_eq!(found, by_pattern(&text), "{:?}", text);
        }
    }
}
