//! Lines of `pg_hba.conf`: type, database, role, address and method are shown, and the options that hold no secret.

use std::ops::Range;

use crate::secrets::{address, is_path_list, is_secret_key, is_word};

const TYPES: [&str; 9] = [
    "host",
    "hostgssenc",
    "hostnogssenc",
    "hostnossl",
    "hostssl",
    "include",
    "include_dir",
    "include_if_exists",
    "local",
];

/// Options whose values are harmless.
const HARMLESS: [&str; 20] = [
    "clientcert",
    "clientname",
    "compat_realm",
    "include_realm",
    "krb_realm",
    "ldapport",
    "ldapscheme",
    "ldapserver",
    "ldaptls",
    "map",
    "pam_use_hostname",
    "pamservice",
    "radiusidentifiers",
    "radiusports",
    "radiusservers",
    "scope",
    "issuer",
    "delegate_ident_mapping",
    "upn_username",
    "validator",
];

/// Methods that use a password.
const ASKING: [&str; 6] = ["ldap", "md5", "pam", "password", "radius", "scram-sha-256"];

/// The other methods.
const NOT_ASKING: [&str; 9] = ["bsd", "cert", "gss", "ident", "oauth", "peer", "reject", "sspi", "trust"];

/// Whether a word is a type, a method or an option, or a slip for one. Any other word in its place can be a password.
pub fn is_like_hba_keyword(word: &str) -> bool {
    const MAX_BYTES: usize = 30;
    const MIN_PART_BYTES: usize = 3;
    if MAX_BYTES < word.len() {
        return false;
    }
    let bare = |text: &str| text.to_ascii_lowercase().replace(['-', '_'], "");
    let word = bare(word);
    let is_like = |keyword: &&str| {
        let keyword = bare(keyword);
        // `passw0rd` and `password1` are passwords.
        if keyword == "password" && !word.bytes().all(|byte| byte.is_ascii_lowercase()) {
            return false;
        }
        let max_slips = 1 + keyword.len() / 5;
        let is_part = MIN_PART_BYTES <= word.len() && keyword.contains(&word);
        is_part || strsim::damerau_levenshtein(&word, &keyword) <= max_slips.min(3)
    };
    ASKING.iter().chain(&NOT_ASKING).chain(&TYPES).chain(&HARMLESS).any(is_like)
}

/// The parts of lines that are not shown: comments, unknown options, and lines of no known type.
pub(crate) fn hidden(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut at = 0;
    for line in text.split_inclusive('\n') {
        let bare = line.trim_end();
        let indent = bare.len() - bare.trim_start().len();
        hidden_of_line(&bare[indent..], at + indent, &mut found);
        at += line.len();
    }
    found
}

fn hidden_of_line(line: &str, start: usize, found: &mut Vec<Range<usize>>) {
    let kind = line.split_whitespace().next().unwrap_or_default();
    let is_type = |known: &&str| strsim::damerau_levenshtein(kind, known) <= 1;
    if kind.len() > 20 || !TYPES.iter().any(is_type) {
        found.push(start + usize::from(line.starts_with('#'))..start + line.len());
        return;
    }
    let mut at = 0;
    let mut may_be_password = false;
    let mut field = 0;
    while at < line.len() {
        field += 1;
        let blanks = line[at..].len() - line[at..].trim_start().len();
        at += blanks;
        let length = token(&line[at..]);
        let text = &line[at..at + length];
        let is_shown = match text.split_once('=') {
            _ if text.starts_with('#') => {
                found.push(start + at..start + line.len());
                return;
            }
            Some((name, value)) if HARMLESS.contains(&name) => {
                let value = value.trim_matches('"');
                is_word(value) || is_path_list(value) || address::hidden(value, address::Path::Hidden).is_empty()
            }
            Some((name, _)) => {
                let is_name = name.len() <= 30 && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
                // A password that is not in quotes may go on behind a blank.
                found.push(start + at + if is_name { name.len() + 1 } else { 0 }..start + line.len());
                return;
            }
            // An option without its `=`, behind a method that may be misspelt.
            None if METHOD_FIELD < field && names_secret(text) => {
                found.push(start + at + text.find(':').map_or(length, |colon| colon + 1)..start + line.len());
                return;
            }
            None if may_be_password => false,
            // A regular expression for names.
            None if text.trim_start_matches('"').starts_with('/') => true,
            None => text.chars().all(|letter| letter.is_alphanumeric() || "_-./:,+*\"${}%<> ".contains(letter)),
        };
        if !is_shown {
            found.push(start + at..start + at + length);
        }
        // Somebody may have written the password itself behind the method.
        // A database or a role can have the name of a method, too.
        may_be_password |= ASKING.contains(&text) && (METHOD_FIELD <= field || kind == "local" && field == 3);
        at += length;
    }
}

/// The method is the fourth field at the earliest.
const METHOD_FIELD: usize = 4;

/// Whether a word is, or begins with, the name of an option for a secret.
fn names_secret(word: &str) -> bool {
    let name = word.split(':').next().unwrap_or(word);
    (name.starts_with("ldap") || name.starts_with("radius"))
        && name.bytes().all(|it| it.is_ascii_lowercase())
        && is_secret_key(name)
}

/// The length of a word, blanks in double quotes included; a quote that is never closed takes the rest.
fn token(text: &str) -> usize {
    let mut is_quoted = false;
    for (at, letter) in text.char_indices() {
        match letter {
            '"' => is_quoted = !is_quoted,
            letter if letter.is_whitespace() && !is_quoted => return at,
            _ => {}
        }
    }
    text.len()
}
