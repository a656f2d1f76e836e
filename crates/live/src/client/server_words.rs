//! What servers write is data: of their texts only what is listed here is shown, in this file's own copy.
//!
//! So a server that repeats a password, a URL or control characters in an error does not bring them into any output.

use std::collections::BTreeSet;
use std::error::Error;

use crate::client::FailureKind;
use crate::client::tls::TlsFailure;

/// Why etcd's gateway refuses a client certificate.
///
/// Source: etcd, server/embed/serve.go, `accessController.ServeHTTP`, 3.5.30.
pub(crate) const COMMON_NAME: &str = "etcd has users, so its JSON gateway refuses a client certificate with a common name (CN); use a \
                               certificate without one, or read etcd with --grpc";

/// What status 404 means for a method of etcd's API v3.
pub(crate) const NO_GATEWAY: &str = "its JSON gateway is off (HTTP status 404); set enable-grpc-gateway: true in etcd's configuration, or \
                              read etcd with --grpc";

/// What etcd answers to a login that it refuses.
pub(crate) const WRONG_PASSWORD: &str = "authentication failed, invalid user ID or password";

/// Messages by which etcd and Consul explain a failure. Of two that fit, the first one counts.
///
/// Source: etcd, api/v3rpc/rpctypes/error.go and server/etcdserver/api/v2error/error.go, 3.5; Consul, acl/errors.go and
/// agent/structs/errors.go, 1.21.
const MESSAGES: [&str; 40] = [
    WRONG_PASSWORD,
    "authentication is not enabled",
    "user name is empty",
    "permission denied",
    "invalid auth token",
    "invalid auth management",
    "revision of auth store is old",
    "request timed out, possibly due to previous leader failure",
    "request timed out, possibly due to connection lost",
    "request timed out, waiting for the applied index took too long",
    "request timed out",
    "no leader",
    "not leader",
    "leader changed",
    "unhealthy cluster",
    "corrupt cluster",
    "server stopped",
    "not capable",
    "too many requests",
    "request is too large",
    "database space exceeded",
    "required revision has been compacted",
    "rpc not supported for learner",
    "The request requires user authentication",
    "Insufficient credentials",
    "Raft Internal Error",
    "During Leader Election",
    "No cluster leader",
    "No known Consul servers",
    "No path to datacenter",
    "ACL not found",
    "ACL support disabled",
    "Permission denied",
    "Raft leader not found in server lookup mapping",
    "rpc error making call",
    "rpc error getting client",
    "Unauthorized",
    "Too Many Requests",
    "the server is currently unable to handle the request",
    "context deadline exceeded",
];

/// Alarms that etcd raises.
const ALARMS: [&str; 2] = ["NOSPACE", "CORRUPT"];

/// The part of a server's text that is a known message.
pub fn message(text: &str) -> Option<&'static str> {
    MESSAGES.into_iter().find(|message| text.contains(message))
}

/// An alarm's name: `memberID:… alarm:NOSPACE` in etcd's status, `ALARM NOSPACE` in its health. Both have other texts, too.
pub fn alarm(text: &str) -> Option<&'static str> {
    let is_alarm = text.contains("alarm:") || text.starts_with("ALARM ");
    is_alarm.then(|| ALARMS.into_iter().find(|alarm| text.contains(alarm)).unwrap_or("UNKNOWN"))
}

/// The alarms among the errors of etcd's status, each once, though every member may have raised it.
pub(crate) fn alarms<'a>(errors: impl Iterator<Item = &'a str>) -> Vec<String> {
    errors.filter_map(alarm).collect::<BTreeSet<_>>().into_iter().map(str::to_owned).collect()
}

/// What to do about a DCS that cannot be read for this reason.
pub(crate) fn advice(kind: FailureKind) -> &'static str {
    match kind {
        FailureKind::CommonName => "Patroni fails in the same way; see patrolint explain PTD320",
        FailureKind::NoGateway => "Patroni fails in the same way; see patrolint explain PTD314",
        FailureKind::Reported("permission denied" | "user name is empty" | WRONG_PASSWORD) => {
            "check the credentials in the configuration, and whether they may read the cluster's keys"
        }
        _ => "check the address, and whether this host can reach it",
    }
}

/// A server's version, such as `3.5.16` or `v1.31.2`, without what follows the numbers.
pub fn version(text: &str) -> Option<String> {
    const MAX_DIGITS: usize = 4;
    let numbers = text.strip_prefix('v').unwrap_or(text);
    let end = numbers.find(|letter: char| letter != '.' && !letter.is_ascii_digit()).unwrap_or(numbers.len());
    let parts: Vec<&str> = numbers[..end].split('.').collect();
    let is_version = (2..=4).contains(&parts.len()) && parts.iter().all(|it| (1..=MAX_DIGITS).contains(&it.len()));
    is_version.then(|| text[..text.len() - numbers.len() + end].to_owned())
}

/// A session's id, if it can be one: hexadecimal digits, in groups.
pub(crate) fn session(text: &str) -> Option<String> {
    const MAX_BYTES: usize = 36;
    let is_id = text.len() <= MAX_BYTES && text.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-');
    is_id.then(|| text.to_owned())
}

/// The innermost cause of a client's error, which is what people can act on; never the URL.
pub(crate) fn cause(error: &(dyn Error + 'static)) -> String {
    if let Some(failure) = TlsFailure::find(error) {
        return failure.to_string();
    }
    let mut innermost = error;
    while let Some(source) = innermost.source() {
        innermost = source;
    }
    let text = innermost.to_string();
    match text.rfind(" (os error ") {
        Some(end) => text[..end].to_lowercase(),
        None => plain(&text),
    }
}

/// A client's text, which may hold names of a certificate or a URL: cut short, without credentials and without what is no
/// plain letter.
fn plain(text: &str) -> String {
    const MAX_CHARACTERS: usize = 300;
    // What HTTP/2 lets a server add to its goodbye.
    let text = text.split_once("(b\"").map_or(text, |(text, _)| text.trim_end());
    let words: Vec<&str> = text.split(' ').map(|word| if word.contains('@') { "***" } else { word }).collect();
    words.join(" ").chars().filter(|letter| matches!(letter, ' '..='~')).take(MAX_CHARACTERS).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_a_servers_text_only_the_known_is_shown() {
        assert_eq!(message("etcdserver: permission denied"), Some("permission denied"));
        assert_eq!(message("rpc error: root:hunter2@e1 request timed out hunter2"), Some("request timed out"));
        assert_eq!(message("No cluster leader"), Some("No cluster leader"));
        for text in ["", "hunter2", "wrong password hunter2", "\u{1b}[31m"] {
            assert_eq!(message(text), None, "{text}");
        }
        assert_eq!(alarm("memberID:1 alarm:NOSPACE "), Some("NOSPACE"));
        assert_eq!(alarm("ALARM CORRUPT"), Some("CORRUPT"));
        assert_eq!(alarm("alarm:hunter2"), Some("UNKNOWN"));
        assert_eq!(alarm("etcdserver: no leader"), None);
    }

    #[test]
    fn the_more_precise_message_counts() {
        for (at, message) in MESSAGES.iter().enumerate() {
            assert!(!MESSAGES[..at].iter().any(|earlier| message.contains(earlier)), "{message}");
        }
    }

    #[test]
    fn a_version_is_numbers() {
        let check = |text: &str, expect: Option<&str>| assert_eq!(version(text).as_deref(), expect, "{text}");
        check("3.5.16", Some("3.5.16"));
        check("3.6.0-rc.1", Some("3.6.0"));
        check("v1.31.2+k3s1", Some("v1.31.2"));
        for odd in ["", "hunter2", "123456789", "1", "1..2", "not decided", "123456.7"] {
            check(odd, None);
        }
    }

    #[test]
    fn a_cause_is_plain_and_short() {
        let cause = |text: String| cause(&std::io::Error::other(text));
        assert_eq!(cause("a\u{202e}b\u{1b}[1m\nc".to_owned()), "ab[1mc");
        assert_eq!(cause("connection error: not a result of an error (b\"hunter2\")".to_owned()).find("hunter2"), None);
        assert_eq!(cause("proxy http://a:hunter2@b is off".to_owned()), "proxy *** is off");
        assert_eq!(cause("x".repeat(100_000)).len(), 300);
    }
}
