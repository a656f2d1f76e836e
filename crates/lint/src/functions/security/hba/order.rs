//! Lines that decide nothing: they match no connection, or an earlier one matches all that they match.

use patrolint_model::postgresql::hba::{Connection, Method, Rule};
use patrolint_model::problem::Label;
use patrolint_model::syntax::hba::Value;
use patrolint_model::syntax::tree::Span;

use crate::facts::Subject;
use crate::functions::Hits;
use crate::functions::security::hba::{Found, is_off, rules};
use crate::functions::{Hit, bounded, documents, roles};

/// So many lines of a list are compared with one another.
const MAX_LINES: usize = 500;

/// Lines that never decide, each with the earlier line that does, if there is one.
///
/// Source: src/backend/libpq/hba.c, `check_hba`, PostgreSQL 10 to 18: the first line that matches decides.
pub(crate) fn lines_without_effect(subject: &Subject<'_>) -> Hits {
    let (mut hits, mut left_out) = (Vec::new(), 0);
    let ssl = |key: &'static str| documents(subject).into_iter().find_map(|it| it.at(&["postgresql", key, "ssl"]));
    let mut of_any_role = roles::variants(subject, "parameters").into_iter().filter_map(ssl);
    let is_without_tls = ssl("parameters").is_some() && of_any_role.all(|ssl| is_off(&ssl.value));
    for (_, found) in rules(subject) {
        left_out += found.len().saturating_sub(MAX_LINES);
        for (index, later) in found.iter().enumerate().take(MAX_LINES) {
            if let Some(effect) = mismatch(&later.rule, is_without_tls) {
                hits.push(Hit::at(later.span, "").with("effect", effect));
                continue;
            }
            let Some(earlier) = first_match(&found[..index], &later.rule) else { continue };
            let labels = vec![
                Label { span: later.span, text: "never decides".to_owned() },
                Label { span: earlier.span, text: "matches first".to_owned() },
            ];
            let hit = Hit { labels, ..Hit::default() }.with("effect", effect(&earlier.rule, &later.rule));
            hits.push(
                hit.with("line", Some(line(subject, earlier)).filter(|it| *it != line(subject, later)))
                    .with("earlier", earlier.rule.method.name())
                    .with("later", later.rule.method.name()),
            );
        }
    }
    Ok(bounded(hits, left_out, "lines of pg_hba"))
}

/// The line that takes the connections of a later one. If two lines share them, it is the one for connections without TLS.
fn first_match<'a>(earlier: &'a [Found], later: &Rule) -> Option<&'a Found> {
    covering(earlier, later, later.connection).or_else(|| {
        covering(earlier, later, Connection::HostSsl).filter(|_| later.connection == Connection::Host)?;
        covering(earlier, later, Connection::HostNoSsl)
    })
}

/// The first of the earlier lines that matches all connections of this kind that the later one matches.
pub(super) fn covering<'a>(earlier: &'a [Found], later: &Rule, kind: Connection) -> Option<&'a Found> {
    earlier.iter().take(MAX_LINES).find(|it| covers_connection(it.rule.connection, kind) && covers(&it.rule, later))
}

fn line(subject: &Subject<'_>, found: &Found) -> usize {
    // Most of a rendered line can come from a variable, but its first word is where the line is written.
    let span = Span { end: found.span.start + 1, ..found.span }.editable(&subject.scene.snapshot.sources);
    subject.scene.snapshot.sources.get(span.source).line_of(span.start)
}

/// What differs from what the later line means: `none`, `method`, or who gets in.
fn effect(earlier: &Rule, later: &Rule) -> &'static str {
    match (earlier.method, later.method) {
        (earlier, later) if earlier == later => "none",
        (_, Method::Reject) => "accepted",
        (Method::Reject, _) => "refused",
        (Method::Trust, _) => "trusted",
        _ => "method",
    }
}

/// Why a line matches no connection, whatever stands above it.
fn mismatch(rule: &Rule, is_without_tls: bool) -> Option<&'static str> {
    // In quotes it is a name, which nobody gives to a database or a role.
    let is_name = |names: &[Value]| names.iter().all(|name| name.is_quoted && name.text == "all");
    if is_name(&rule.databases) || is_name(&rule.roles) {
        return Some("quoted");
    }
    (is_without_tls && rule.connection == Connection::HostSsl).then_some("unencrypted")
}

/// Whether the earlier line matches every address, database and role that the later one matches.
fn covers(earlier: &Rule, later: &Rule) -> bool {
    // A mask of 0 behind an address is a mistake of its own.
    earlier.addresses.meant().is_none()
        && earlier.addresses.cover(&later.addresses)
        && later.databases.iter().all(|database| covers_database(&earlier.databases, database))
        && later.roles.iter().all(|role| covers_role(&earlier.roles, role))
}

fn covers_connection(earlier: Connection, later: Connection) -> bool {
    earlier == later || earlier == Connection::Host && later != Connection::Local
}

fn covers_database(earlier: &[Value], later: &Value) -> bool {
    let is_all = |known: &Value| known.is_keyword("all") && !later.is_keyword("replication") && later.file().is_none();
    earlier.iter().any(|known| is_all(known) || is_same(known, later))
}

fn covers_role(earlier: &[Value], later: &Value) -> bool {
    earlier.iter().any(|known| known.is_keyword("all") || is_same(known, later))
}

fn is_same(one: &Value, other: &Value) -> bool {
    one.text == other.text && one.is_quoted == other.is_quoted
}
