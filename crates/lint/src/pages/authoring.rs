//! What is wrong with a user's rule page although its front matter can be read: a page that names nothing that exists would
//! never fire, and never show why.

use std::collections::HashSet;

use patrolint_model::config::schema;
use patrolint_model::config::schema::Document;

use crate::facts::probes;
use crate::findings::place;
use crate::functions::keys::nearest;
use crate::pages::page::{Each, Page};
use crate::{expression, facts};

/// Names that exist on whatever a page is evaluated.
const EVERYWHERE: [&str; 35] = [
    "answers",
    "citus_group",
    "configurations",
    "dcs_doubts",
    "dcs_error",
    "dcs_kind",
    "dcs_servers",
    "dump_lacks",
    "eligible_standbys",
    "excluded_by_site",
    "failover",
    "failsafe",
    "former_leaders",
    "removed_slots",
    "running_patronis",
    "history",
    "initialize",
    "is_dcs_empty",
    "is_paused",
    "is_read_at_once",
    "lag_rounding_bytes",
    "leader",
    "leader_timeline",
    "members",
    "members_by_name",
    "observed",
    "patroni",
    "postgres",
    "replicas_down",
    "scope",
    "services",
    "status",
    "sync",
    // The dynamic configuration exists for every subject whose cluster has one.
    "dynamic",
    "dynamic_origin",
];

/// Names that hold a fixed set of facts, with those facts.
const WITH_FIELDS: [(&str, &[&str]); 5] = [
    ("member", &facts::MEMBER),
    ("effective", &facts::EFFECTIVE),
    ("requested", &["ttl", "loop_wait", "retry_timeout"]),
    ("sync", &["known", "unknown", "active", "leader", "standbys", "quorum", "is_derived"]),
    (
        "configuration",
        &["file", "has_unknown_variables", "is_finished", "is_rendered", "is_template", "is_whole", "name", "document"],
    ),
];

/// Functions of the Jinja language.
const FUNCTIONS: [&str; 4] = ["range", "dict", "namespace", "debug"];

/// Keys of the DCS that a place can begin with.
const KEYS: [&str; 9] =
    ["config", "leader", "status", "optime/leader", "history", "failover", "failsafe", "initialize", "sync"];

/// What Patroni writes into a member's key.
///
/// Source: patroni/ha.py, `Ha.touch_member`, 2.0.0 to 4.1.5.
const MEMBER_KEY: [&str; 18] = [
    "api_url",
    "checkpoint_after_promote",
    "conn_url",
    "pause",
    "pending_restart",
    "pending_restart_reason",
    "proxy_url",
    "receive_lsn",
    "replay_lsn",
    "replication_state",
    "role",
    "scheduled_restart",
    "slots",
    "state",
    "tags",
    "timeline",
    "version",
    "xlog_location",
];

/// What is wrong, each with the key of the front matter that holds it.
pub(super) fn mistakes(page: &Page) -> Vec<(&'static str, String)> {
    let environment = expression::environment();
    let mut found = Vec::new();
    for (key, condition) in page.conditions() {
        match environment.compile_expression(condition) {
            Ok(expression) => {
                let mut names = expression.undeclared_variables(true);
                if key == "voids" {
                    names.remove("severity");
                }
                found.extend(unknown_names(page, names).map(|problem| (key, problem)));
            }
            Err(error) => found.push((key, error.to_string())),
        }
    }
    for (key, text) in page.templates() {
        match environment.template_from_named_str(key, text) {
            Ok(template) => {
                found.extend(unknown_names(page, template.undeclared_variables(true)).map(|problem| (key, problem)));
            }
            Err(error) => found.push((key, error.to_string())),
        }
    }
    for at in page.at.iter() {
        found.extend(unknown_route(page, &at.route).map(|problem| ("at", problem)));
        for expression in place::expressions(&at.route) {
            match environment.compile_expression(expression) {
                Ok(expression) => {
                    found.extend(
                        unknown_names(page, expression.undeclared_variables(true)).map(|problem| ("at", problem)),
                    );
                }
                Err(error) => found.push(("at", error.to_string())),
            }
        }
    }
    for key in &page.keys {
        let root = key.split('.').next().unwrap_or_default();
        let known = [Document::Local, Document::Dynamic].map(|document| schema::names_below(document, &[])).concat();
        found.extend(misspelt(root, &known, "the setting").map(|problem| ("keys", problem)));
    }
    found.sort();
    found.dedup();
    found
}

/// The line of a key of a rule's front matter, or of its entry in a table, from 1.
pub(super) fn line(text: &str, code: &str, key: &str) -> usize {
    let is_key =
        |line: &str| line.trim_start().strip_prefix(key).is_some_and(|rest| rest.trim_start().starts_with(':'));
    let is_start =
        |line: &str| line.split_once(':').is_some_and(|(name, value)| name.ends_with("code") && value.trim() == code);
    let start = text.lines().position(is_start).unwrap_or(0);
    text.lines().skip(start).position(is_key).map_or(start + 1, |index| start + index + 1)
}

/// What is wrong with the names that an expression uses: `member.nofailover`.
fn unknown_names(page: &Page, names: HashSet<String>) -> impl Iterator<Item = String> {
    names.into_iter().filter_map(|name| unknown_name(page, &name))
}

fn unknown_name(page: &Page, name: &str) -> Option<String> {
    // A function brings names of its own, and a known bug its members.
    if page.function.is_some()
        || page.affects.is_some() && matches!(name, "affected" | "affected_releases" | "fixed_in" | "workarounds")
    {
        return None;
    }
    let mut parts = name.split('.');
    let (root, field) = (parts.next()?, parts.next());
    match (root, field) {
        ("item" | "index", _) if page.items.is_some() => return None,
        ("tool", _) if page.each.contains(&Each::Tools) => return None,
        _ if probes::NAMES.contains(&root) => return None,
        ("member", _)
            if !page
                .each
                .iter()
                .any(|each| matches!(each, Each::Members | Each::Sql | Each::Promoted | Each::Hosts)) =>
        {
            return Some("member exists with each: members only".to_owned());
        }
        ("configuration", _) if !page.each.contains(&Each::Configurations) && !page.each.contains(&Each::Dynamics) => {
            return Some("configuration exists with each: configurations only".to_owned());
        }
        // Any key may stand there; a slip of a known one is none.
        ("dynamic", Some(field)) => return misspelt(field, &schema::names_below(Document::Dynamic, &[]), "dynamic"),
        _ => {}
    }
    if let (Some((_, fields)), Some(field)) = (WITH_FIELDS.iter().find(|(known, _)| *known == root), field) {
        let is_known = fields.contains(&field);
        return (!is_known).then(|| missing(&format!("{root}.{field}"), field, fields));
    }
    let roots: Vec<&'static str> =
        EVERYWHERE.iter().copied().chain(WITH_FIELDS.iter().map(|(name, _)| *name)).chain(["member"]).collect();
    let is_known = roots.contains(&root) || FUNCTIONS.contains(&root);
    (!is_known).then(|| missing(root, root, &roots))
}

fn missing(shown: &str, name: &str, known: &[&'static str]) -> String {
    match nearest(name, known) {
        Some(nearest) => format!("there is no {shown}; did you mean {nearest}?"),
        None => format!("there is no {shown}"),
    }
}

/// That a name is a slip of a known one.
fn misspelt(name: &str, known: &[&'static str], section: &str) -> Option<String> {
    let nearest = nearest(name, known).filter(|_| !known.contains(&name))?;
    Some(format!("Patroni has no {section}.{name}; did you mean {nearest}?"))
}

/// What is wrong with a place: `dynamic.ttl`, `member.tags.nofailover`, `sync`.
fn unknown_route(page: &Page, route: &str) -> Option<String> {
    let route = route.strip_suffix("@key").unwrap_or(route);
    let (root, rest) = match route.find('.').filter(|dot| route.find('[').is_none_or(|bracket| dot < &bracket)) {
        Some(dot) => (&route[..dot], Some(&route[dot + 1..])),
        None if route.starts_with("members/") => (route, None),
        None => (route.split('[').next().unwrap_or_default(), None),
    };
    let field = rest.and_then(|rest| rest.split(['.', '[']).next());
    match (root, field) {
        ("member" | "rest", _) if !page.each.contains(&Each::Members) => {
            Some(format!("a place in {root} exists with each: members only"))
        }
        ("configuration", _) if !page.each.contains(&Each::Configurations) => {
            Some("a place in configuration exists with each: configurations only".to_owned())
        }
        ("dynamic" | "config", Some(field)) => misspelt(field, &schema::names_below(Document::Dynamic, &[]), root),
        ("configuration", Some(field)) => misspelt(field, &schema::names_below(Document::Local, &[]), root),
        ("member", Some(field)) => misspelt(field, &MEMBER_KEY, root),
        ("member" | "rest" | "dynamic" | "configuration", _) => None,
        (root, _) if KEYS.contains(&root) || root.starts_with("members/") => None,
        (root, _) => {
            let roots: Vec<&'static str> =
                KEYS.into_iter().chain(["dynamic", "configuration", "member", "rest"]).collect();
            Some(missing(&format!("place {root}"), root, &roots))
        }
    }
}
