//! Lines that let in more than somebody meant, or passwords out.

use patrolint_model::postgresql::hba::{Connection, Method};
use patrolint_model::problem::Label;
use patrolint_model::syntax::edit::Fix;
use patrolint_model::syntax::tree::{Node, Value};

use crate::facts::Subject;
use crate::functions::Hits;
use crate::functions::operators::managed;
use crate::functions::security::hba::order::covering;
use crate::functions::security::hba::{Found, Lines, majors, rules};
use crate::functions::{Hit, documents, roles, shown};

/// Lines that let clients of other machines in without a password.
pub(crate) fn trusting_rules(subject: &Subject<'_>) -> Hits {
    Ok(each_rule(subject, |list, found| {
        let rule = &found.rule;
        // A certificate proves who the client is as well.
        let is_proven = rule.options.has("clientcert");
        (rule.method == Method::Trust && !rule.addresses.are_local() && !is_proven).then(|| {
            let everybody = rule.addresses.are_everywhere();
            let meant = rule.addresses.meant().unwrap_or_default();
            let fix = list.replaced(&rule.method_place, Method::ScramSha256.name(), false);
            let hit = Hit { fix, ..Hit::at(found.span, "") };
            let hit = hit.with("address", address(list, found)).with("everybody", everybody);
            hit.with("written_in", written_in(subject, list, found)).with("meant", meant)
        })
    }))
}

/// Lines whose mask is 0 although they name an address, by list.
pub(crate) fn masks_of_nothing(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    for (list, found) in rules(subject) {
        let is_trusted = |found: &&Found| found.rule.method == Method::Trust;
        let wrong = found.iter().filter(|found| !is_trusted(found));
        let wrong: Vec<(&Found, String)> =
            wrong.filter_map(|found| Some((found, found.rule.addresses.meant()?))).collect();
        let Some((first, meant)) = wrong.first() else { continue };
        let address = address(&list, first);
        let labels = wrong.iter().map(|(found, _)| label(&list, found)).collect();
        let narrowed = |(found, meant): &(&Found, String)| {
            list.replaced(found.rule.address_place.as_ref()?, meant, false).map(|fix| fix.edits)
        };
        let edits = wrong.iter().map(narrowed).collect::<Option<Vec<_>>>();
        let fix = edits.map(|edits| Fix { edits: edits.concat(), is_safe: false });
        let hit = Hit { labels, fix, ..Hit::default() }.with("address", address).with("meant", meant.as_str());
        hits.push(hit.with("written_in", written_in(subject, &list, first)));
    }
    Ok(hits)
}

/// Lines that let every address try passwords of every role, by list.
pub(crate) fn everybody(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    for (list, found) in rules(subject) {
        let is_open = |found: &&Found| {
            let rule = &found.rule;
            let asks = !matches!(rule.method, Method::Trust | Method::Reject | Method::Cert);
            asks && rule.addresses.are_everywhere()
                && rule.addresses.meant().is_none()
                && rule.roles.iter().any(|role| role.is_keyword("all"))
                && rule.databases.iter().any(|database| database.is_keyword("all"))
        };
        let labels: Vec<Label> = found.iter().filter(is_open).map(|found| label(&list, found)).collect();
        if !labels.is_empty() {
            hits.push(Hit { labels, ..Hit::default() });
        }
    }
    Ok(hits)
}

/// Lines for which clients send passwords as they are, over connections that need no encryption.
pub(crate) fn clear_passwords(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    for (list, all) in rules(subject) {
        for (index, Found { rule, span, .. }) in all.iter().enumerate() {
            let may_be_plain =
                matches!(rule.connection, Connection::Host | Connection::HostNoSsl | Connection::HostNoGssEnc);
            let is_reached = || covering(&all[..index], rule, Connection::HostNoSsl).is_none();
            if rule.method.sends_password() && may_be_plain && !rule.addresses.are_local() && is_reached() {
                let hit = Hit::at(list.text.span(&rule.method_place).unwrap_or(*span), "");
                hits.push(hit.with("method", rule.method.name()).with("address", address(&list, &all[index])));
            }
        }
    }
    Ok(hits)
}

/// Lines that require passwords stored for SCRAM, where `password_encryption` makes PostgreSQL store them for MD5.
///
/// Source: src/backend/libpq/crypt.c and `password_encryption`, whose default is md5 before 14.
pub(crate) fn passwords_without_scram(subject: &Subject<'_>) -> Hits {
    let sections = documents(subject);
    let setting =
        sections.iter().find_map(|document| document.at(&["postgresql", "parameters", "password_encryption"]));
    let is_md5 = match setting {
        Some(node) => matches!(shown(node).to_lowercase().as_str(), "md5" | "on" | "true"),
        // Without the node's own file a parameter may come from there.
        None => {
            subject.configuration.is_some()
                && majors(subject).iter().all(|major| *major < 14)
                && !makes_scram(&sections)
        }
    };
    if !is_md5 {
        return Ok(Vec::new());
    }
    let mut hits = Vec::new();
    for (list, found) in rules(subject) {
        let needing = found.iter().filter(|found| found.rule.method == Method::ScramSha256);
        let labels: Vec<Label> = needing
            .filter_map(|found| Some(Label { span: list.text.span(&found.rule.method_place)?, text: String::new() }))
            .collect();
        if !labels.is_empty() {
            hits.push(Hit { labels, ..Hit::default() }.with("is_set", setting.is_some()));
        }
    }
    Ok(hits)
}

/// Whether the options of `initdb` select SCRAM, which sets `password_encryption`.
fn makes_scram(documents: &[&Node]) -> bool {
    let options = documents.iter().find_map(|document| document.at(&["bootstrap", "initdb"]));
    let is_scram = |value: &Node| value.as_str() == Some("scram-sha-256");
    options.is_some_and(|options| match &options.value {
        Value::Sequence(items) => {
            items.iter().filter_map(Node::as_mapping).any(|item| item.effective().any(|entry| is_scram(&entry.value)))
        }
        Value::Mapping(options) => options.effective().any(|entry| is_scram(&entry.value)),
        _ => false,
    })
}

fn each_rule(subject: &Subject<'_>, judge: impl Fn(&Lines<'_>, &Found) -> Option<Hit>) -> Vec<Hit> {
    let judged = |(list, found): (Lines<'_>, Vec<Found>)| {
        found.iter().filter_map(|found| judge(&list, found)).collect::<Vec<_>>()
    };
    rules(subject).into_iter().flat_map(judged).collect()
}

/// Where a line is written: `file`, `dcs`, `resource`, `local`, `bootstrap.dcs` or `bootstrap.pg_hba`.
fn written_in(subject: &Subject<'_>, list: &Lines<'_>, found: &Found) -> &'static str {
    let Some(file) = subject.configuration else {
        return match (subject.access_file, managed(subject)) {
            (Some(_), _) => "file",
            (_, Some(_)) => "resource",
            _ => "dcs",
        };
    };
    let has_line = |item: &Node| {
        item.span.source == found.span.source && (item.span.start..item.span.end).contains(&found.span.start)
    };
    let list_at = |key: &'static str| file.document.as_ref()?.at(&["postgresql", key])?.as_sequence();
    match roles::variants(subject, "pg_hba").into_iter().filter_map(list_at).flatten().any(has_line) {
        true => "local",
        false if list.is_written_once => "bootstrap.pg_hba",
        false => "bootstrap.dcs",
    }
}

fn label(list: &Lines<'_>, found: &Found) -> Label {
    let place = found.rule.address_place.as_ref().and_then(|place| list.text.span(place));
    Label { span: place.unwrap_or(found.span), text: String::new() }
}

fn address<'a>(list: &Lines<'a>, found: &Found) -> &'a str {
    found.rule.address_place.as_ref().map_or("", |place| list.text.shown(place))
}
