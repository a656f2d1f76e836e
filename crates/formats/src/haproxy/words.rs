//! The words of a line of HAProxy's configuration, and the values in them.

use patrolint_model::secrets::prose::has_random_part;

/// Splits a line at blanks, with quotes and backslashes resolved and the comment left out.
///
/// The second result is the quote that is still open at the end.
pub(super) fn words(line: &str) -> (Vec<String>, Option<char>) {
    let mut words = Vec::new();
    let (mut word, mut quote) = (None::<String>, None);
    let mut letters = line.chars();
    while let Some(letter) = letters.next() {
        match (letter, quote) {
            ('\\', None | Some('"')) => {
                let word = word.get_or_insert_default();
                match letters.next() {
                    Some(escaped @ (' ' | '#' | '\\' | '"' | '\'')) => word.push(escaped),
                    other => word.extend(['\\'].into_iter().chain(other)),
                }
            }
            ('"' | '\'', None) => {
                quote = Some(letter);
                word.get_or_insert_default();
            }
            (_, Some(open)) if letter == open => quote = None,
            ('#', None) => break,
            (' ' | '\t', None) => words.extend(word.take()),
            _ => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    (words, quote)
}

/// A time, which is in milliseconds unless it has a unit.
pub(super) fn milliseconds(word: &str) -> Option<u64> {
    let (digits, unit) = word.split_at(word.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(word.len()));
    let number = u64::from(digits.parse::<u32>().ok()?);
    Some(match unit {
        "us" => number.div_ceil(1000),
        "" | "ms" => number,
        "s" => number * 1000,
        "m" => number * 60_000,
        "h" => number * 3_600_000,
        "d" => number * 86_400_000,
        _ => return None,
    })
}

/// The word, if it is a name as HAProxy allows them.
pub(super) fn harmless_name(word: &str) -> Option<&str> {
    let is_name = word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:".contains(&byte));
    (is_name && (1..=253).contains(&word.len())).then_some(word)
}

/// The path of a URI, unless it may contain a token. The query is always left out.
pub(super) fn harmless_path(uri: &str) -> Option<String> {
    let relative = uri.split_once("://").map_or(uri, |(_, rest)| rest.find('/').map_or("/", |start| &rest[start..]));
    let path = relative.split('?').next()?;
    let is_plain = path.bytes().all(|byte| byte.is_ascii_alphabetic() || b"/-_".contains(&byte));
    (is_plain && path.len() <= 32 && !has_random_part(path)).then(|| path.to_owned())
}

/// The host and the port of an address. A socket, a variable or a relative port yields none.
pub(super) fn host_and_port(address: &str) -> (Option<String>, Option<u16>) {
    let prefixes = ["ipv4@", "ipv6@", "tcp@", "tcp4@", "tcp6@"];
    let address = prefixes.iter().find_map(|prefix| address.strip_prefix(prefix)).unwrap_or(address);
    let (host, port) = address.rsplit_once(':').filter(|(_, port)| !port.ends_with(']')).unwrap_or((address, ""));
    let port = if port.starts_with('+') { None } else { port.parse().ok() };
    (harmless_name(host.trim_matches(['[', ']'])).map(str::to_owned), port)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_split_as_haproxy_splits_them() {
        assert_eq!(words("\toption httpchk GET / HTTP/1.1\\r\\nHost:\\ a # b").0[4..], ["HTTP/1.1\\r\\nHost: a"]);
        assert_eq!(words(r#"expect string '"role": "primary"' "a # b""#).0[2..], [r#""role": "primary""#, "a # b"]);
    }

    #[test]
    fn addresses() {
        let check = |address, host: Option<&str>, port| {
            assert_eq!(host_and_port(address), (host.map(str::to_owned), port), "{address}");
        };
        check("pg1:5432", Some("pg1"), Some(5432));
        check("ipv6@[fd00::1]:5432", Some("fd00::1"), Some(5432));
        check("fd00::1:5432", Some("fd00::1"), Some(5432));
        check("10.0.0.1:+1", Some("10.0.0.1"), None);
        check("${HOST}:5432", None, Some(5432));
        check("/run/postgresql/.s.PGSQL.5432", None, None);
    }
}
