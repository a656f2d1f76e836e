//! The settings below `postgresql` that apply in one role, as they are written.

use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::config::effective::Controlled;
use patrolint_model::config::role::ServerRole;
use patrolint_model::postgresql::parameter::Parameter;
use patrolint_model::syntax::tree::{Entry, Mapping, Node, Value};

use crate::facts::Subject;
use crate::functions::Hits;
use crate::functions::{Hit, documents};

/// The roles that can have settings of their own in the subject's release.
fn roles(subject: &Subject<'_>) -> &'static [ServerRole] {
    let version = subject.release().unwrap_or_else(|| subject.scene.version());
    if Behaviours::of(version).has(Behaviour::RoleSettings) { &ServerRole::ALL } else { &[] }
}

/// A general key such as `pg_hba`, and those of its variants that the subject's release reads.
pub(super) fn variants(subject: &Subject<'_>, general: &'static str) -> Vec<&'static str> {
    [general].into_iter().chain(roles(subject).iter().map(|role| role.key(general))).collect()
}

/// The keys from which the leader takes a setting, the one that wins first.
pub(super) fn keys_of_leader(subject: &Subject<'_>, general: &'static str) -> Vec<&'static str> {
    let role = ServerRole::of_leader(subject.global.as_ref().is_some_and(|global| global.standby_cluster));
    let own = roles(subject).contains(&role).then(|| role.key(general));
    own.into_iter().chain([general]).collect()
}

/// The sections from which the leader takes its parameters, the one that wins first.
pub(super) fn parameters_of_leader<'a>(subject: &Subject<'a>) -> Vec<&'a Mapping> {
    let local = subject.configuration.and_then(|file| file.document.as_ref());
    let mut sections = Vec::new();
    for key in keys_of_leader(subject, "parameters") {
        let documents = local.into_iter().chain(subject.dynamic.map(|dynamic| dynamic.node));
        let found = documents.filter_map(|document| document.at(&["postgresql", key])?.as_mapping());
        // A node's section for a role replaces the dynamic one as a whole, but the general sections are merged.
        sections.extend(found.take(if key == "parameters" { 2 } else { 1 }));
    }
    sections
}

/// Whether a parameter of the section `key` counts on the leader, and is not overridden for its role.
pub(super) fn reaches_leader(subject: &Subject<'_>, key: &str, name: &str) -> bool {
    let of_leader = keys_of_leader(subject, "parameters");
    let local = subject.configuration.and_then(|file| file.document.as_ref());
    let documents = || local.into_iter().chain(subject.dynamic.map(|dynamic| dynamic.node));
    let sets_it = |key: &&str| {
        let section = documents().find_map(|document| document.at(&["postgresql", *key]));
        section.is_some_and(|section| section.get(name).is_some())
    };
    of_leader.contains(&key) && !of_leader.iter().take_while(|earlier| **earlier != key).any(sets_it)
}

/// Parameters for a role that a change of the role does not put into effect.
///
/// Source: patroni/config.py, `Config.build_effective_postgresql_configuration`; patroni/\_\_main\_\_.py,
/// `Patroni._run_cycle`; 5.0.0.
pub(crate) fn unapplied_role_parameters(subject: &Subject<'_>) -> Hits {
    let mut hits = Vec::new();
    for document in documents(subject) {
        for role in roles(subject) {
            let section = document.at(&["postgresql", role.key("parameters")]).and_then(Node::as_mapping);
            let entries = section.into_iter().flat_map(Mapping::effective);
            hits.extend(entries.filter_map(|entry| unapplied(subject, document, *role, entry)));
        }
    }
    Ok(hits)
}

fn unapplied(subject: &Subject<'_>, document: &Node, role: ServerRole, entry: &Entry) -> Option<Hit> {
    let name = entry.key.as_str().filter(|_| entry.value.value != Value::Null)?;
    let is_controlled = Controlled::is_known(name);
    let needs_restart = match subject.server() {
        Some(server) => server.definition(name).is_some_and(|definition| definition.needs_restart()),
        None => Parameter::definitions(name).last().is_some_and(Parameter::needs_restart),
    };
    let former_role = if role == ServerRole::Replica { ServerRole::Primary } else { ServerRole::Replica };
    let keys = [former_role.key("parameters"), "parameters"];
    let former = keys.into_iter().find_map(|key| document.at(&["postgresql", key, name]));
    let differs = former.is_none_or(|other| !Parameter::is_same(name, &other.value, &entry.value.value));
    let hit = Hit::at(entry.key.span, "").with("name", name).with("key", role.key("parameters"));
    (is_controlled || (needs_restart && differs)).then(|| hit.with("is_controlled", is_controlled))
}
