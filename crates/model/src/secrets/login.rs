//! Logins in which only its position marks the password: `user/password@host`, and the lines of password files.

use std::net::Ipv6Addr;
use std::ops::Range;

use crate::secrets::is_secret_key;

const QUOTES: [char; 3] = ['"', '\'', '`'];

/// The passwords in `user:password@host`, `user/password@host` and the lines of a `.pgpass`.
pub(super) fn passwords(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    if !may_have_password(text) {
        return found;
    }
    let mut at = 0;
    for line in text.split_inclusive('\n') {
        let (start, end) = (at + line.len() - line.trim_start().len(), at + line.trim_end().len());
        for word in line.split_inclusive(char::is_whitespace) {
            let bare = word.trim_end();
            found.extend(before_host(bare).map(|password| at + password.start..at + password.end));
            if let Some(password) = in_pgpass_entry(bare) {
                // A password can contain blanks. Only a line that is nothing but the entry shows where it ends.
                found.push(at + password..if at == start { end } else { at + bare.len() });
            }
            at += word.len();
        }
    }
    found
}

/// Nearly every line of a log comes here, and few have an `@`, or a port or `*` between colons.
fn may_have_password(text: &str) -> bool {
    let is_port = |colon: usize| text[colon + 1..].split_once(':').is_some_and(|(field, _)| is_port(field));
    text.contains('@') || memchr::memchr_iter(b':', text.as_bytes()).any(is_port)
}

/// What stands between a user's `:` or `/` and the last `@` of a word. A password can contain all three.
fn before_host(word: &str) -> Option<Range<usize>> {
    let (login, host) = word.rsplit_once('@')?;
    if login.contains("://") || !is_host(host) {
        return None;
    }
    let follows_user = |(separator, sign): &(usize, &str)| {
        let before = login[..*separator].trim_end_matches(is_of_name);
        let is_in_path = *sign == "/" && before.ends_with('/');
        login[before.len()..].starts_with(|first: char| first.is_alphabetic() || first == '_') && !is_in_path
    };
    let (separator, _) = login.match_indices([':', '/']).find(follows_user)?;
    Some(separator + 1..login.len())
}

/// Whether what follows an `@` can be a host. Images, systemd's units and PostgreSQL's `log_line_prefix` have one, too.
fn is_host(text: &str) -> bool {
    let (name, rest) = text.split_at(text.find(|letter| !is_of_name(letter)).unwrap_or(text.len()));
    let is_digest = name == "sha256" && rest.starts_with(':');
    let is_unit = name.trim_end_matches('.').trim_end_matches(".d").ends_with(".service");
    let is_prefix_of_log = rest.starts_with(":[");
    !text.is_empty() && !is_digest && !is_unit && !is_prefix_of_log
}

/// Where the password begins in `host:port:database:user:password`. grep puts a file name and a number before it.
fn in_pgpass_entry(word: &str) -> Option<usize> {
    let fields: Vec<&str> = word.split(':').collect();
    let is_name = |field: &str| {
        field == "*" || field.starts_with(char::is_alphabetic) && field.chars().all(|it| is_of_name(it) || it == '@')
    };
    let is_entry = |five: &[&str]| !five[0].is_empty() && is_port(five[1]) && is_name(five[2]) && is_name(five[3]);
    let host = fields.windows(5).position(is_entry)?;
    let start: usize = fields[..host + 4].iter().map(|field| field.len() + 1).sum();
    // A `log_line_prefix` can have the process, the user and the database between colons, and the level behind them.
    let is_level = word[start..].strip_suffix(':').is_some_and(|it| it.bytes().all(|byte| byte.is_ascii_uppercase()));
    let is_address =
        word.split(|it: char| !it.is_ascii_hexdigit() && it != ':').any(|it| it.parse::<Ipv6Addr>().is_ok());
    (start < word.len() && !is_level && !is_address).then_some(start)
}

/// The passwords in the lines of PgBouncer's `userlist.txt`, `"user" "password"`, alone or at the end of a message.
pub(super) fn in_userlist(text: &str) -> Vec<Range<usize>> {
    let (mut found, mut at) = (Vec::new(), 0);
    for line in text.split_inclusive('\n') {
        found.extend(in_userlist_entry(line.trim_end()).map(|password| at + password.start..at + password.end));
        at += line.len();
    }
    found
}

fn in_userlist_entry(line: &str) -> Option<Range<usize>> {
    let mut closing_quotes = line.match_indices('"').map(|(at, _)| at);
    closing_quotes.find_map(|closing| {
        let rest = &line[closing + 1..];
        let password = rest.strip_prefix([' ', '\t'])?.trim_start().strip_prefix('"')?;
        let before_name = line[..closing].trim_end_matches(|it| is_of_name(it) || it == '@');
        let lead =
            before_name.strip_suffix('"').filter(|_| line[before_name.len()..].starts_with(char::is_alphabetic))?;
        // Anywhere else, two quoted words are arguments of a command or fields of an access log.
        let lead = lead.trim_end_matches(['#', ';', ' ', '\t']);
        let begins_entry = lead.is_empty() || lead.ends_with([':', '=', '\'', '`']) || lead.ends_with(" line");
        let start = line.len() - password.len();
        begins_entry.then(|| start..start + password.trim_end_matches(QUOTES).len())
    })
}

/// The passwords in connection strings that a message repeats, however they are mistyped: `host=db1;password:open sesame`.
///
/// Nothing shows where such a password ends, so it reaches to the end of its clause.
pub(super) fn in_connection_strings(text: &str) -> Vec<Range<usize>> {
    const SEPARATORS: [char; 4] = [';', ',', ' ', '&'];
    let (mut found, mut clause_start) = (Vec::new(), 0);
    for clause in text.split_inclusive('\n').flat_map(|line| line.split_inclusive(": ")) {
        let bare = clause.strip_suffix(": ").unwrap_or(clause).trim_end();
        let (mut at, mut follows_setting) = (0, false);
        for field in bare.split_inclusive(SEPARATORS) {
            let name = &field[..field.find(|letter| !is_of_name(letter)).unwrap_or(field.len())];
            let value = bare[at + name.len()..].trim_start_matches(['=', ':', ' ']);
            if follows_setting && is_secret_key(name) && !value.starts_with("***") {
                found.push(clause_start + bare.len() - value.len()..clause_start + bare.len());
                break;
            }
            // Two separators in a row leave an empty field.
            follows_setting = field.contains('=') || follows_setting && field.len() == 1;
            at += field.len();
        }
        clause_start += clause.len();
    }
    found
}

fn is_port(field: &str) -> bool {
    field == "*" || matches!(field.len(), 4 | 5) && field.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_of_name(letter: char) -> bool {
    letter.is_alphanumeric() || matches!(letter, '_' | '-' | '.' | '$')
}

#[cfg(test)]
mod tests {
    use crate::secrets::prose::mask_marked;

    #[test]
    fn the_password_of_a_login_is_masked() {
        for (text, expected) in [
            ("cannot log in as app/sesame@db1: refused", "cannot log in as app/***@db1: refused"),
            ("dsn='app:open@se/same@db1:5432/shop'", "dsn='app:***@db1:5432/shop'"),
            ("app:sesame@tcp(db1:5432)/shop", "app:***@tcp(db1:5432)/shop"),
            ("app/sesame@//db1:1521/shop", "app/***@//db1:1521/shop"),
            ("jdbc:oracle:thin:app/sesame@db1", "jdbc:***@db1"),
            ("db1:5432:*:app:open sesame", "db1:5432:*:app:***"),
            ("bad entry *:*:shop:app:se\\:same in line 3", "bad entry *:*:shop:app:*** in line 3"),
            (".pgpass:3:10.0.0.1:5432:replication:app:1234", ".pgpass:3:10.0.0.1:5432:replication:app:***"),
            ("\"app\" \"open sesame\"", "\"app\" \"***\""),
            ("broken line: '\"app\" \"sesame\"'", "broken line: '\"app\" \"***\"'"),
            ("Host=db1;Password=open sesame;Port=5432", "Host=db1;Password=***"),
            ("host=db1,pasword=sesame", "host=db1,pasword=***"),
        ] {
            assert_eq!(mask_marked(text), expected);
        }
    }

    #[test]
    fn what_only_looks_like_a_login_is_shown() {
        for text in [
            "postgres@db1:/var/lib/postgresql",
            "/var/backups/db@2026/base",
            "system.slice/postgresql@16-main.service",
            "ghcr.io/zalando/spilo-17:4.0@sha256:0123",
            "2026-11-22 12:00:00 UTC:10.0.0.1(5000):app@shop:[12]:LOG:  text",
            "2026-11-22 12:00:00 UTC:4711:app:shop:LOG:  text",
            "[fd00:1234:abcd:ef01:1:2:3:4]:5432",
            "\"GET /health HTTP/1.1\" 200 \"-\" \"curl\"",
        ] {
            assert_eq!(mask_marked(text), text);
        }
    }
}
