//! libpq's connection strings: `host=a port=5432` and `postgresql://user@a:5432,b/database?sslmode=require`.

use std::collections::BTreeMap;

/// The parameters of a connection string; several hosts and ports are separated by commas. `None`: it is malformed.
pub fn parameters(text: &str) -> Option<BTreeMap<String, String>> {
    match text.strip_prefix("postgresql://").or_else(|| text.strip_prefix("postgres://")) {
        Some(rest) => of_url(rest),
        None => of_keywords(text),
    }
}

fn of_keywords(mut text: &str) -> Option<BTreeMap<String, String>> {
    let mut found = BTreeMap::new();
    while !text.trim().is_empty() {
        let (name, rest) = text.split_once('=')?;
        let rest = rest.trim_start();
        let is_quoted = rest.starts_with('\'');
        let (mut value, mut letters) = (String::new(), rest[usize::from(is_quoted)..].chars());
        loop {
            match letters.next() {
                None if is_quoted => return None,
                Some('\\') => value.extend(letters.next()),
                Some('\'') if is_quoted => break,
                Some(letter) if is_quoted || !letter.is_whitespace() => value.push(letter),
                _ => break,
            }
        }
        found.insert(name.trim().to_owned(), value);
        text = letters.as_str();
    }
    Some(found)
}

fn of_url(rest: &str) -> Option<BTreeMap<String, String>> {
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (authority, database) = rest.split_once('/').unwrap_or((rest, ""));
    let (login, servers) = authority.rsplit_once('@').unwrap_or(("", authority));
    let (user, password) = login.split_once(':').unwrap_or((login, ""));
    let split = |server| match str::rsplit_once(server, ':').filter(|(_, port)| !port.ends_with(']')) {
        Some((host, port)) => (host.trim_matches(['[', ']']), port),
        None => (server.trim_matches(['[', ']']), ""),
    };
    let (hosts, ports): (Vec<&str>, Vec<&str>) = servers.split(',').map(split).unzip();
    let (hosts, ports) = (hosts.join(","), ports.join(","));
    let mut pairs =
        vec![("user", user), ("password", password), ("dbname", database), ("host", &hosts), ("port", &ports)];
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        pairs.push(pair.split_once('=')?);
    }
    let given = pairs.into_iter().filter(|(_, value)| !value.is_empty());
    given.map(|(name, value)| Some((name.to_owned(), percent_decoded(value)?))).collect()
}

fn percent_decoded(text: &str) -> Option<String> {
    let mut parts = text.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        bytes.push(u8::from_str_radix(part.get(..2)?, 16).ok()?);
        bytes.extend(part[2..].bytes());
    }
    String::from_utf8(bytes).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_are_read() {
        let shown = |text: &str| {
            parameters(text).map(|all| all.iter().map(|(name, value)| format!("{name}={value};")).collect::<String>())
        };
        assert_eq!(shown(r"host = a password='x \' y' port=1").as_deref(), Some("host=a;password=x ' y;port=1;"));
        assert_eq!(
            shown("postgres://u:p%40@a:1,[::1]/d?sslmode=require").as_deref(),
            Some("dbname=d;host=a,::1;password=p@;port=1,;sslmode=require;user=u;")
        );
        for malformed in ["orders", "password='open", "postgres://a/%zz", "postgres://a?b"] {
            assert_eq!(shown(malformed), None, "{malformed}");
        }
    }
}
