//! Connection strings of libpq: the values of known harmless keywords are shown.

use std::ops::Range;

use crate::secrets::{is_path_list, is_word};

/// Keywords whose values are harmless; sorted.
const HARMLESS: [&str; 41] = [
    "application_name",
    "channel_binding",
    "client_encoding",
    "connect_timeout",
    "dbname",
    "fallback_application_name",
    "gssdelegation",
    "gssencmode",
    "gsslib",
    "host",
    "hostaddr",
    "keepalives",
    "keepalives_count",
    "keepalives_idle",
    "keepalives_interval",
    "krbsrvname",
    "load_balance_hosts",
    "passfile",
    "port",
    "replication",
    "require_auth",
    "requirepeer",
    "service",
    "sslcert",
    "sslcertmode",
    "sslcompression",
    "sslcrl",
    "sslcrldir",
    "sslkey",
    "ssl_max_protocol_version",
    "ssl_min_protocol_version",
    "sslmode",
    "sslnegotiation",
    "sslrootcert",
    "sslsni",
    "target_session_attrs",
    "tcp_user_timeout",
    "user",
    "username",
    "usename",
    "wal_sender_timeout",
];

/// Whether a keyword's value may be shown.
pub(crate) fn is_harmless(keyword: &str, value: &str) -> bool {
    // `user:password` is neither a host nor a path.
    let is_ip6 = || value.bytes().all(|byte| byte.is_ascii_hexdigit() || b":.,".contains(&byte));
    let is_plain = || !value.contains(':') || value.get(1..).is_some_and(|path| path.starts_with(":\\")) || is_ip6();
    HARMLESS.contains(&keyword) && (is_path_list(value) && is_plain() || is_word(value) || value == "*")
}

/// The parts of a connection string that are not shown; all of it if libpq does not accept it.
///
/// Source: PostgreSQL, src/interfaces/libpq/fe-connect.c, `conninfo_parse`, 18.
pub(crate) fn hidden(text: &str) -> Vec<Range<usize>> {
    parsed(text).unwrap_or_else(|| vec![0..text.len()])
}

fn parsed(text: &str) -> Option<Vec<Range<usize>>> {
    let mut found = Vec::new();
    let bytes = text.as_bytes();
    let skipped = |at: usize| at + bytes[at..].iter().take_while(|byte| byte.is_ascii_whitespace()).count();
    let mut at = skipped(0);
    let mut is_open = false;
    while at < bytes.len() {
        let length = bytes[at..].iter().position(|byte| *byte == b'=' || byte.is_ascii_whitespace())?;
        let keyword = &text[at..at + length];
        if keyword.is_empty() || !keyword.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
            return None;
        }
        // A password with a blank in it goes on as a keyword.
        if is_open && !HARMLESS.contains(&keyword) {
            found.push(at..at + length);
        }
        at = skipped(at + length);
        if bytes.get(at) != Some(&b'=') {
            return None;
        }
        at = skipped(at + 1);
        let start = at;
        let is_quoted = bytes.get(at) == Some(&b'\'');
        at += usize::from(is_quoted);
        loop {
            match bytes.get(at) {
                Some(b'\\') => at += 2,
                Some(b'\'') if is_quoted => break,
                Some(byte) if !is_quoted && byte.is_ascii_whitespace() => break,
                None if !is_quoted => break,
                None => return None,
                Some(_) => at += 1,
            }
        }
        at = (at + usize::from(is_quoted)).min(bytes.len());
        let is_hidden = !is_harmless(keyword, text.get(start..at)?.trim_matches('\''));
        found.extend(is_hidden.then_some(start..at));
        is_open = is_hidden && !is_quoted;
        at = skipped(at);
    }
    Some(found)
}
