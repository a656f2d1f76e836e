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

/// How the reason of a client's failed login began in the releases that did not store who had refused it.
const REFUSALS: [(&str, &str); 5] = [
    ("it refuses the password", "password"),
    ("it refuses the role", "role"),
    ("it refuses the login, as PgBouncer", "pooler"),
    ("it answers with SQLSTATE 08P01", "pooler"),
    ("it answers with SQLSTATE", "database"),
];

/// The errors that only show a lack of rights or of time. The script of `patrolint sql` stores them like any other.
const SQLSTATES_OF_READER: [&str; 3] = ["42501", "55P03", "57014"];

/// The probes in a text. Each failed login has its kind, each failed query its SQLSTATE and each unread host its member,
/// whichever release wrote it.
///
/// # Errors
///
/// A line of a probe is damaged, or of a newer format.
pub fn read_probes(text: &str) -> Result<Vec<Probe>, ProbeError> {
    let mut probes = Probe::read_all(text, login_failure)?;
    probes.iter_mut().for_each(add_sqlstates);
    for login in probes.iter_mut().filter_map(|probe| probe.sections.get_mut("dsn")) {
        add_kind_of_failure(login);
        for list in ["attempts", "refused"] {
            login.get_mut(list).and_then(Value::as_array_mut).into_iter().flatten().for_each(add_kind_of_failure);
        }
    }
    for unread in probes.iter_mut().filter_map(|probe| probe.sections.get_mut("unread")?.as_object_mut()) {
        if let Some(member) = unread.get("what").and_then(|what| what.as_str()?.strip_prefix("the host of ")) {
            unread.insert("host_of".to_owned(), json!(member));
        }
    }
    Ok(probes)
}

fn add_sqlstates(probe: &mut Probe) {
    for (section, reason) in &probe.errors {
        let state = reason.split_once("SQLSTATE ").map(|(_, state)| state);
        if let Some(state) = state.filter(|state| state.len() == 5 && !SQLSTATES_OF_READER.contains(state)) {
            probe.sqlstates.entry(section.clone()).or_insert_with(|| state.to_owned());
        }
    }
}

fn add_kind_of_failure(login: &mut Value) {
    let Some(login) = login.as_object_mut() else { return };
    let Some(reason) = login.get("error").and_then(Value::as_str) else { return };
    let refusal = REFUSALS.iter().find(|(start, _)| reason.starts_with(start)).map(|(_, refusal)| *refusal);
    let failure = login_failure(reason);
    login.entry("failure").or_insert_with(|| json!(failure));
    login.entry("refusal").or_insert_with(|| json!(refusal));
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
