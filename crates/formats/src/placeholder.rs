//! Words that people write in place of a value that is still to be filled in.

/// Words that ask for a value, without separators. `patroni --generate-sample-config` writes `#FIXME`.
const REQUESTS: [&str; 12] = [
    "CHANGEIT",
    "CHANGEME",
    "CHANGETHIS",
    "EDITME",
    "FILLIN",
    "FILLME",
    "FIXME",
    "PLACEHOLDER",
    "REPLACEME",
    "REPLACETHIS",
    "TBD",
    "TODO",
];

/// What follows `your` in a placeholder.
const THINGS: [&str; 12] =
    ["address", "cluster", "db", "etcd", "host", "hostname", "ip", "node", "password", "secure", "server", "strong"];

/// The first placeholder in a value: `CHANGE_ME`, `#FIXME`, `your_password`, `xxx.xxx.xxx.xxx`, `$NODE_IP` or `<address>`.
pub fn find(text: &str) -> Option<&str> {
    let mut words = text.split(|letter: char| letter.is_whitespace() || matches!(letter, ':' | ',' | '/' | '='));
    in_angle_brackets(text).or_else(|| words.find(|word| is_request(word) || is_yours(word) || is_blank_address(word)))
}

/// Whether a whole password is a placeholder. A part of a random password may look like one.
pub fn is_password(text: &str) -> bool {
    is_request(text) || is_yours(text) || in_angle_brackets(text) == Some(text)
}

/// The first `<name of a value>`.
pub fn in_angle_brackets(text: &str) -> Option<&str> {
    let start = text.find('<')?;
    let length = text[start..].find('>')?;
    let name = &text[start + 1..start + length];
    let is_name = name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "_-. ".contains(letter));
    is_name.then(|| &text[start..=start + length])
}

/// Only capitals count: `todo` can be the name of a cluster, and `changeme` is a weak password that works.
fn is_request(word: &str) -> bool {
    let word = word.trim_start_matches('#').trim_matches('_');
    let mut parts = word.split(['_', '-']);
    let (first, second) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
    let is_pair = |request: &&str| request.strip_prefix(first) == Some(second);
    let is_variable = word.strip_prefix('$').is_some_and(|name| {
        name.starts_with(|first: char| first.is_ascii_uppercase())
            && name.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'_')
    });
    is_variable
        || REQUESTS.iter().any(is_pair)
        || matches!(first, "CHANGEME" | "FIXME")
        || (first, second) == ("REPLACE", "WITH")
}

fn is_yours(word: &str) -> bool {
    let mut parts = word.split(['_', '-', '.']);
    parts.next().is_some_and(|first| first.eq_ignore_ascii_case("your"))
        && parts.any(|part| THINGS.iter().any(|thing| thing.eq_ignore_ascii_case(part)))
}

/// `10.0.x.x`
fn is_blank_address(word: &str) -> bool {
    let is_blank = |part: &str| part.bytes().any(|byte| byte.eq_ignore_ascii_case(&b'x'));
    let is_octet = |part: &str| {
        (1..=3).contains(&part.len())
            && part.bytes().all(|byte| byte.is_ascii_digit() || byte.eq_ignore_ascii_case(&b'x'))
    };
    word.split('.').count() == 4 && word.split('.').all(is_octet) && word.split('.').any(is_blank)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_common_styles() {
        for word in
            ["CHANGE_ME", "CHANGEME", "#FIXME", "TODO", "xxx.xxx.xxx.xxx", "10.0.X.X", "<your ip>", "your-host", "$IP"]
        {
            assert_eq!(find(&format!("10.0.0.1:2379,{word}:2379")), Some(word));
        }
        for text in ["todo", "TODO-APP", "changeme", "x.example.org:1", "yourself", "a < b > c", "$libdir/a", "", "-"] {
            assert_eq!(find(text), None, "{text}");
        }
        assert!(is_password("CHANGE_ME_PLEASE") && !is_password("k3<ab>9"));
    }
}
