//! Migrates the parts of a capture that earlier releases stored in another way.

use serde_json::{Value, json};

use patrolint_model::probe::{LoginFailure, Probe, ProbeError};

use crate::forms::content::Capture;

/// How the reason of a failed login began in the releases that stored no kind. The first match counts.
const LOGIN_REASONS: [(&str, LoginFailure); 9] = [
    ("no answer within", LoginFailure::Silence),
    ("cannot connect", LoginFailure::Silence),
    ("it has no free connection", LoginFailure::NoRoom),
    ("it is starting or shutting down", LoginFailure::NotReady),
    ("it refuses the password", LoginFailure::Password),
    ("it refuses", LoginFailure::Credentials),
    ("it asks for", LoginFailure::Credentials),
    ("the address is not trusted", LoginFailure::Credentials),
    ("pg_hba.conf", LoginFailure::Credentials),
];

/// The probes in a text. Each failed login has its kind and each unread host its member, whichever release wrote it.
///
/// # Errors
///
/// A line of a probe is damaged, or of a newer format.
pub fn read_probes(text: &str) -> Result<Vec<Probe>, ProbeError> {
    let mut probes = Probe::read_all(text, login_failure)?;
    let logins = probes.iter_mut().filter_map(|probe| probe.sections.get_mut("dsn")?.get_mut("attempts"));
    for attempt in logins.filter_map(Value::as_array_mut).flatten().filter_map(Value::as_object_mut) {
        if let Some(kind) = attempt.get("error").and_then(Value::as_str).map(login_failure) {
            attempt.entry("failure").or_insert_with(|| json!(kind));
        }
    }
    for unread in probes.iter_mut().filter_map(|probe| probe.sections.get_mut("unread")?.as_object_mut()) {
        if let Some(member) = unread.get("what").and_then(|what| what.as_str()?.strip_prefix("the host of ")) {
            unread.insert("host_of".to_owned(), json!(member));
        }
    }
    Ok(probes)
}

/// The kind of a failed login of which only the reason was stored.
pub fn login_failure(reason: &str) -> LoginFailure {
    let known = LOGIN_REASONS.iter().find(|(start, _)| reason.starts_with(start));
    known.map_or(LoginFailure::Other, |(_, kind)| *kind)
}

/// Whether a stored doubt says that one server gave the keys without a majority. Now `keys.json` has the field `is_unconfirmed`.
pub(crate) fn stands_for_unconfirmed_keys(doubt: &str) -> bool {
    doubt.starts_with("no majority of its servers confirmed it")
}

/// Whether a stored reason says that a member refused a request that came without the client certificate. Now `rest/status.json`
/// has the field `wants_withheld_certificate`.
pub fn stands_for_withheld_certificate(reason: &str) -> bool {
    const REFUSALS: [&str; 6] = ["alert", "reset", "broken pipe", "closed", "close_notify", "eof"];
    let Some((cause, _)) = reason.split_once("(queried without the client certificate") else { return false };
    REFUSALS.iter().any(|refusal| cause.contains(refusal))
}

/// Migrates the reason in a capture's `UNREACHABLE.txt`. Earlier releases stored a DCS without keys of the cluster as one that did not answer.
pub(crate) fn stands_for_empty_dcs(reason: &str) -> bool {
    reason.starts_with("the DCS contains no cluster ")
}

/// Migrates the description of a capture to the scope and the group of its keys.
///
/// Earlier releases described the scope `db-13.4` as group 4 of `db-13`, and `15/main` as `15`. The keys were right.
pub fn restore_scope(capture: &mut Capture, scope: &str, group: Option<u32>) {
    if scope != capture.scope && scope.starts_with(&capture.scope) {
        (capture.scope, capture.group) = (scope.to_owned(), group);
    }
}
