//! Hosts, ports and URLs: shown without users, passwords and parameters.

use std::ops::Range;

use crate::secrets::conninfo;

/// Whether the path of a URL is shown; that of a hook is often its secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Path {
    /// It is.
    Shown,
    /// It is not.
    Hidden,
}

/// The parts of a URL, of a host with its port, or of a list of either that are not shown.
///
/// All up to the last `@` is taken for credentials; a port that is no number may be the beginning of a password.
pub(crate) fn hidden(text: &str, path: Path) -> Vec<Range<usize>> {
    let scheme = text.bytes().position(|byte| !is_of_scheme(byte)).filter(|end| text[*end..].starts_with("://"));
    let start = scheme.map_or(0, |end| end + 3);
    let mut found = Vec::new();
    let mut at = start;
    if let Some(last) = text[start..].rfind('@').map(|last| start + last) {
        // libpq and Python take the text up to the slash for the host; people meant a password.
        if text[start..last].contains(['/', '?', '#']) {
            return vec![start..text.len()];
        }
        found.push(start + user(&text[..start], &text[start..last])..last);
        at = last;
    }
    let rest = &text[at..];
    let parameters = rest.find(['?', '#']).unwrap_or(rest.len());
    let hosts = path_start(&rest[..parameters], scheme.is_some());
    match unreadable(&rest[..hosts]) {
        // What the rest is cannot be known.
        Some(odd) => {
            found.push(at + odd..text.len());
            return found;
        }
        None if path == Path::Hidden || !is_plain_path(&rest[hosts..parameters]) => {
            found.push(at + hosts + usize::from(hosts < parameters)..at + parameters);
        }
        None => {}
    }
    found.extend(hidden_parameters(text, at + parameters));
    found
}

fn is_of_scheme(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'.' | b'-' | b'\'' | b'"' | b'[' | b' ')
}

/// How much of the credentials is a user's name that may be shown, with its colon: only PostgreSQL's, for elsewhere tokens
/// stand there.
fn user(scheme: &str, credentials: &str) -> usize {
    let name = credentials.split(':').next().unwrap_or_default();
    let is_name = name.len() < credentials.len()
        && name.chars().all(|letter| letter.is_alphanumeric() || matches!(letter, '_' | '-' | '.'));
    if scheme.starts_with("postgres") && is_name { name.len() + 1 } else { 0 }
}

/// Where the hosts end: at a slash, but not at one inside of a list of URLs or before a network's prefix.
fn path_start(text: &str, is_url: bool) -> usize {
    match is_url && !text.contains("://") {
        true => text.find('/').unwrap_or(text.len()),
        false => text.len(),
    }
}

/// Where a list of hosts, ports, networks and URLs begins to be something else.
fn unreadable(text: &str) -> Option<usize> {
    let mut at = 0;
    for item in text.split_inclusive([',', ' ', '\t', '\n', ';']) {
        let bare = item.trim_end_matches([',', ' ', '\t', '\n', ';']);
        if !is_host(bare) {
            return Some(at + usize::from(at == 0 && bare.starts_with('@')));
        }
        at += item.len();
    }
    None
}

fn is_host(item: &str) -> bool {
    let item = item.trim_matches(['"', '\'', '[', ']', '@', '-', '/']);
    let item = item.split_once("://").map_or(item, |(_, host)| host);
    let is_name = |text: &str| {
        text.len() <= 253 && text.chars().all(|letter| letter.is_alphanumeric() || "._-*$%{}()|<>".contains(letter))
    };
    let is_port = |text: &str| text.len() <= 5 && text.bytes().all(|digit| digit.is_ascii_digit()) || is_mark(text);
    let is_ip6 = |text: &str| text.bytes().all(|byte| byte.is_ascii_hexdigit() || b":.[]%".contains(&byte));
    let (host, prefix) = item.split_once('/').unwrap_or((item, ""));
    let is_readable = match host.rsplit_once(':') {
        Some((name, port)) => {
            is_name(name.trim_matches(['"', '\''])) && is_port(port.trim_matches(['"', '\''])) || is_ip6(host)
        }
        None => is_name(host),
    };
    is_readable && is_name(prefix) && prefix.len() <= 24
}

/// What a template replaces.
fn is_mark(text: &str) -> bool {
    text.starts_with(['$', '{', '%', '<'])
        && text.chars().all(|letter| letter.is_alphanumeric() || "_.${}()|%<>".contains(letter))
}

fn is_plain_path(path: &str) -> bool {
    path.split('/').all(|part| {
        part.len() <= 24 && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.${}%".contains(&byte))
    })
}

/// The values of the parameters that start at `start` with a `?`, unless libpq's documentation makes them harmless.
fn hidden_parameters(text: &str, start: usize) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut at = start;
    for parameter in text[start..].split_inclusive(['?', '&', '#']) {
        let bare = parameter.trim_end_matches(['?', '&', '#']);
        match bare.split_once('=') {
            Some((name, value)) if conninfo::is_harmless(name, value) => {}
            Some((name, _)) if is_parameter_name(name) => found.push(at + name.len() + 1..at + bare.len()),
            _ => found.push(at..at + bare.len()),
        }
        at += parameter.len();
    }
    found
}

fn is_parameter_name(name: &str) -> bool {
    name.len() <= 30 && name.bytes().all(|byte| byte.is_ascii_lowercase() || matches!(byte, b'_' | b'-'))
}
