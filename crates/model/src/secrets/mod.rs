//! What may be shown of a value: only what is known to be harmless at its place.
//!
//! The schema states what a key holds ([`Content`]); [`hidden`] returns the parts of a text of this kind that no output shows.
//! What does not have the expected form is hidden as a whole. [`prose`] is for texts without a place, such as logs.

mod access;
mod address;
mod command;
mod conninfo;
pub mod invocation;
mod login;
mod masked;
pub mod prose;
mod quoted;
mod unparsed;

use std::ops::Range;

pub use crate::secrets::access::is_like_hba_keyword;
pub use crate::secrets::masked::{Kept, without_hashes};
pub(crate) use crate::secrets::masked::{comments, masked, redacted};
pub use crate::secrets::prose::{is_secret_key, json};
pub(crate) use crate::secrets::unparsed::unparsed;

/// What the value at a place is, which decides what is shown of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// A secret, or anything: nothing is shown.
    Hidden,
    /// A number, a size, a time span, a boolean, or one of some words.
    Word,
    /// The name of something, or a format: shown, unless it contains credentials.
    Name,
    /// The name of a user, behind which people write the password.
    User,
    /// Paths.
    Path,
    /// Hosts, ports and URLs, without user, password and parameters.
    Address,
    /// A command of a shell.
    Command,
    /// An option's value or an argument of a command.
    Argument,
    /// A connection string of libpq.
    Conninfo,
    /// A line of `pg_hba.conf`.
    Access,
}

impl Content {
    /// What the items are where such a value is written as a list.
    pub(crate) fn of_item(self) -> Self {
        if self == Self::Command { Self::Argument } else { self }
    }
}

/// The parts of a text that are not shown, in order and without overlaps. It takes linear time.
pub fn hidden(content: Content, text: &str) -> Vec<Range<usize>> {
    let all = || vec![0..text.len()];
    let found = match content {
        Content::Hidden => all(),
        Content::Word if is_word(text) => Vec::new(),
        Content::Word => all(),
        Content::Name if prose::is_one_word(text) => return Vec::new(),
        Content::Name if has_credentials(text) => address::hidden(text, address::Path::Shown),
        Content::Name => prose::ranges(text),
        Content::User if is_template(text) => Vec::new(),
        Content::User if text.contains('@') && !text.contains([':', '=', ' ', '\t', '\n']) => login::passwords(text),
        Content::User => Vec::from_iter(text.find([':', '=', ' ', '\t', '\n']).map(|end| end + 1..text.len())),
        Content::Path if is_path_list(text) => prose::ranges(text),
        Content::Path => all(),
        Content::Address => address::hidden(text, address::Path::Shown),
        Content::Command => command::hidden(text),
        Content::Argument => command::hidden_argument(text),
        Content::Conninfo if is_postgres_url(text) => address::hidden(text, address::Path::Shown),
        Content::Conninfo => conninfo::hidden(text),
        Content::Access => access::hidden(text),
    };
    merged(found)
}

/// The parameters of the URLs in a text. Those of a request to an object store include its signature.
pub fn url_parameters(text: &str) -> Vec<Range<usize>> {
    let is_end = |letter: char| letter.is_whitespace() || "\"'<>".contains(letter);
    let (mut found, mut at) = (Vec::new(), 0);
    for word in text.split_inclusive(is_end) {
        if let Some(query) = word.find('?').filter(|query| word[..*query].contains('/') && word[*query..].contains('='))
        {
            found.push(at + query + 1..at + word.trim_end_matches(is_end).len());
        }
        at += word.len();
    }
    found
}

/// Whether libpq reads a connection string as a URL.
fn is_postgres_url(text: &str) -> bool {
    ["postgres://", "postgresql://"].iter().any(|scheme| text.trim_start().starts_with(scheme))
}

/// Whether a name can be a URL, or a user with a password before a host.
fn has_credentials(text: &str) -> bool {
    text.contains("://") || text.rsplit_once('@').is_some_and(|(before, _)| before.contains(':'))
}

/// Whether a URL's password may go on in the comment behind it.
pub(crate) fn is_cut(value: &str, comment: &str) -> bool {
    value.contains("://") && comment.contains('@')
}

/// The text as people see it: `***` in place of each hidden part.
pub fn shown(text: &str, hidden: &[Range<usize>]) -> String {
    let mut shown = String::with_capacity(text.len());
    let mut at = 0;
    for range in hidden {
        shown.push_str(&text[at..range.start]);
        shown.push_str("***");
        at = range.end;
    }
    shown.push_str(&text[at..]);
    shown
}

/// The text as people see it.
pub fn text_of(content: Content, text: &str) -> String {
    shown(text, &hidden(content, text))
}

/// The longest number that is shown where numbers are only probably harmless, in digits.
const MAX_NUMBER_DIGITS: usize = 5;

/// A number with a unit: `10`, `-1`, `0.9`, `16MB`, `100%`.
fn is_quantity(text: &str, max_digits: usize) -> bool {
    let number = text.trim_start_matches(['+', '-']);
    let unit = number.trim_start_matches(|letter: char| letter.is_ascii_digit() || matches!(letter, '.' | '_'));
    let digits = number.len() - unit.len();
    number.starts_with(|first: char| first.is_ascii_digit())
        && digits <= max_digits
        && text.len() - number.len() <= 1
        && (unit == "%" || unit.len() <= 3 && unit.bytes().all(|letter| letter.is_ascii_alphabetic()))
}

/// Whether a text can only be a switch, or a size or a time with its unit: `on`, `16MB`, `30s`.
pub fn is_switch_or_measure(text: &str) -> bool {
    const UNITS: [&str; 11] = ["B", "kB", "MB", "GB", "TB", "us", "ms", "s", "min", "h", "d"];
    let unit = text.trim_start_matches(|digit: char| digit.is_ascii_digit());
    ["on", "off", "true", "false", "yes", "no"].iter().any(|word| word.eq_ignore_ascii_case(text))
        || UNITS.contains(&unit) && is_quantity(text, MAX_NUMBER_DIGITS)
}

/// What settings accept as words although they contain digits; in lower case.
const WORDS_WITH_DIGITS: [&str; 14] = [
    "base64",
    "debug1",
    "debug2",
    "debug3",
    "debug4",
    "debug5",
    "iso_8601",
    "lz4",
    "md5",
    "scram-sha-256",
    "tlsv1",
    "tlsv1.1",
    "tlsv1.2",
    "tlsv1.3",
];

/// A quantity, a template's mark, or a word of a few letters.
fn is_word(text: &str) -> bool {
    const MAX_WORD_LETTERS: usize = 20;
    const MAX_DIGITS: usize = 20;
    let text = text.trim();
    let is_letters = text.len() <= MAX_WORD_LETTERS
        && text.bytes().all(|letter| letter.is_ascii_alphabetic() || matches!(letter, b'-' | b'_' | b' '))
        && !text.rsplit(' ').skip(1).any(is_secret_key);
    let is_unit = |text: &str| text.len() <= 3 && text.bytes().all(|letter| letter.is_ascii_alphabetic());
    let is_times = || {
        text.len() <= MAX_WORD_LETTERS
            && text.split([' ', ':']).all(|part| is_quantity(part, MAX_DIGITS) || is_unit(part))
    };
    let is_listed = || WORDS_WITH_DIGITS.iter().any(|word| word.eq_ignore_ascii_case(text));
    // The letters that stand in for a mark are as many as the mark has bytes.
    let is_stand_in = || text.bytes().all(|letter| letter == b'x');
    let is_spelt_out = || {
        const UNITS: [&str; 9] = ["meg", "gig", "kilo", "byte", "sec", "milli", "min", "hour", "day"];
        let unit = text.trim_start_matches(|letter: char| letter.is_ascii_digit()).trim_start().to_ascii_lowercase();
        text.len() <= MAX_WORD_LETTERS
            && unit.bytes().all(|letter| letter.is_ascii_lowercase())
            && UNITS.iter().any(|start| unit.starts_with(start))
    };
    let is_amount = || is_quantity(text, MAX_DIGITS) || is_spelt_out() || is_times();
    is_letters || is_stand_in() || is_listed() || is_amount() || is_template(text)
}

/// A mark that a template engine replaces: `{{ name }}`, `${NAME}`, `$(NAME)`.
pub(crate) fn is_template(text: &str) -> bool {
    let inner = [("{{", "}}"), ("${", "}"), ("$(", ")")]
        .into_iter()
        .find_map(|(open, close)| text.strip_prefix(open)?.strip_suffix(close));
    inner.is_some_and(|inner| inner.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_. |-".contains(&byte)))
}

/// Whether a text can only be paths, separated by commas.
fn is_path_list(text: &str) -> bool {
    !text.contains("://")
        && text.chars().all(|letter| letter.is_alphanumeric() || "/._-, ~%${}()+:\\".contains(letter))
        && !prose::has_random_part(text)
}

/// The same places without overlaps, in order.
pub fn merged(mut ranges: Vec<Range<usize>>) -> Vec<Range<usize>> {
    ranges.retain(|range| !range.is_empty());
    ranges.sort_by_key(|range| range.start);
    let mut merged: Vec<Range<usize>> = Vec::new();
    for range in ranges {
        match merged.last_mut() {
            Some(last) if range.start <= last.end => last.end = last.end.max(range.end),
            _ => merged.push(range),
        }
    }
    merged
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(content: Content, text: &str, expect: &str) {
        assert_eq!(text_of(content, text), expect, "{content:?} {text}");
    }

    #[test]
    fn words_and_numbers() {
        for text in [
            "10",
            "-1",
            "16MB",
            "0.9",
            "on",
            "verify-full",
            "30 s",
            "scram-sha-256",
            "{{ ttl }}",
            "${TTL}",
            "10:30",
            "",
        ] {
            check(Content::Word, text, text);
        }
        for text in ["hunter2", "a,b", "p@ss", "${A:-hunter2}"] {
            check(Content::Word, text, "***");
        }
    }

    #[test]
    fn a_password_that_has_slipped_into_a_name_or_a_path() {
        check(Content::User, "admin@example.org", "admin@example.org");
        check(Content::User, "{{ user }}", "{{ user }}");
        check(Content::User, "admin:sesame", "admin:***");
        check(Content::User, "admin/sesame@db1", "admin/***@db1");
        check(Content::Name, "admin/sesame@db1", "admin/***@db1");
        check(Content::User, "admin pasword sesame", "admin ***");
        check(Content::Path, "/tmp/pgpass password:sesame", "/tmp/pgpass password:***");
    }

    #[test]
    fn addresses() {
        for text in [
            "10.0.0.1:2379",
            "*:5432",
            "0.0.0.0,::1:5432",
            "[::1]:8008",
            "10.0.0.0/8",
            "http://10.0.0.1:8008/patroni",
            "http://a:1,https://b:2",
            "postgres://h:5432/postgres",
            "postgres://h:5432/db?sslmode=require&application_name=a",
            "{{ host }}:5432",
            "${POD_IP}:5432",
            "'10.0.0.1:2379','10.0.0.2:2379'",
        ] {
            check(Content::Address, text, text);
        }
        check(Content::Address, "postgres://u:a@c@h/db", "postgres://u:***@h/db");
        check(Content::Address, "postgresql://u:12/x@h:5432/db", "postgresql://***");
        check(Content::Address, "https://token@h/", "https://***@h/");
        check(Content::Address, "user:secret@10.0.0.1:2379", "***@10.0.0.1:2379");
        check(Content::Address, "http://h:hunter2/x", "http://***");
        check(Content::Address, "http://h/x?sig=abc&password=x", "http://h/x?sig=***&password=***");
        check(Content::Address, "http://h/services/T00000000/B0000000000000000000000000000", "http://h/***");
    }

    #[test]
    fn commands() {
        for text in [
            "cp %p /archive/%f",
            "test ! -f /archive/%f && cp %p /archive/%f",
            "pgbackrest archive-get %f \"%p\"",
            "wal-g wal-push %p",
            "/bin/true",
            "cd .",
            "'bash' '-ceu' '--' 'pgbackrest restore --stanza=db --repo=1 --type=standby'",
            "pgbackrest --stanza=pg-test archive-push %p",
            "envdir /etc/wal-g.d/env wal-g wal-fetch \"%f\" \"%p\"",
            "sh -c 'cp %p /archive/%f; exit 0'",
            "timeout 30 psql -h 10.0.0.1 -p 5432",
            "$PGBIN/pg_archivecleanup -d /archive %r",
        ] {
            check(Content::Command, text, text);
        }
        let check = |text, expect| check(Content::Command, text, expect);
        check("env AZURE_STORAGE_KEY=one wal-g wal-push %p", "env AZURE_STORAGE_KEY=*** wal-g wal-push %p");
        check(
            "pgbackrest --repo1-azure-key=two archive-get %f %p",
            "pgbackrest --repo1-azure-key=*** archive-get %f %p",
        );
        check("curl -u user:three https://h/", "curl -u *** https://h/");
        check("sshpass -p four ssh h true", "sshpass -p *** ssh *** true");
        check("sshpass -pfour5 ssh h true", "sshpass -p*** ssh *** true");
        check("curl https://five@h/hook", "curl https://***@h/***");
        check("curl https://h/hook?sig=six", "curl https://h/***?sig=***");
        check("etcdctl --user 12345 get /a", "etcdctl --user *** get /a");
        check("a --password \"never closed", "a --password ***");
        check("run 'PGPASSWORD=a b' %p # c d", "run *** %p #***");
        check("sudo sshpass -p postgres ssh", "sudo sshpass -p *** ssh");
        check("vault login - <<END\nsesame\nEND", "vault *** - <<***");
        check("a --password \\\n 1234", "a --password \\\n ***");
        check("PGPASSWORD='a b' psql", "PGPASSWORD=*** psql");
        check("sh -c \"PGPASSWORD=a psql -c 'select 1'\"", "sh -c \"PGPASSWORD=*** psql -c 'select 1'\"");
    }

    #[test]
    fn connection_strings() {
        let check = |text, expect| check(Content::Conninfo, text, expect);
        check("host=h port=5432 user=u sslmode=require", "host=h port=5432 user=u sslmode=require");
        check("host = h password='a \\' b' user=u", "host = h password=*** user=u");
        check("host=h password=it's me", "***");
        check("host=h passwrod=x", "host=h passwrod=***");
        check("host=h password='a", "***");
        check("postgres://u:p@h/db?password=x", "postgres://u:***@h/db?password=***");
    }

    #[test]
    fn lines_of_pg_hba() {
        let check = |text, expect| check(Content::Access, text, expect);
        for text in [
            "host all all 10.0.0.0/8 md5",
            "local all \"my user\" peer map=m",
            "hots all all ::/0 trust",
            "host all all {{ net }} md5",
        ] {
            check(text, text);
        }
        check(
            "host all all 0.0.0.0/0 radius radiusservers=\"s1,s2\" radiussecrets=\"\"\"one\"\",\"\"two\"\"\"",
            "host all all 0.0.0.0/0 radius radiusservers=\"s1,s2\" radiussecrets=***",
        );
        check("host all all all ldap ldapbindpasswd=a b", "host all all all ldap ldapbindpasswd=***");
        check("host all all all md5 # old: hunter2", "host all all all md5 ***");
        check("host all all all ldpa ldapbindpasswd\u{a0}a", "host all all all ldpa ldapbindpasswd***");
        check("password: hunter2", "***");
    }

    #[test]
    fn masking_at_most_doubles_a_text() {
        for part in
            ["password='a ", "a://b:c@d ", "PASSWORD=x ", "--password x ", "sh -c \"", "a@", "'", "{x: [", "$(", "://"]
        {
            let text = part.repeat(1000);
            for content in [
                Content::Word,
                Content::Name,
                Content::Path,
                Content::Address,
                Content::Command,
                Content::Conninfo,
                Content::Access,
            ] {
                assert!(text_of(content, &text).len() <= text.len() * 2);
            }
        }
    }
}
