//! The configuration of a member in each of its roles.
//!
//! Source: patroni/config.py, `Config.build_effective_postgresql_configuration`, 5.0.0.

use crate::behaviour::{Behaviour, Behaviours};
use crate::config::effective::merge::Merger;
use crate::config::effective::parameters::Controlled;
use crate::config::effective::section::{Section, Setting};
use crate::config::effective::{Because, Effective};
use crate::config::global::names_source;
use crate::config::role::ServerRole;
use crate::syntax::python;
use crate::syntax::tree::Value;

impl Effective {
    /// The configuration while the member has this role.
    pub fn for_role(&self, role: ServerRole) -> Self {
        let mut effective = self.clone();
        if self.has_role_settings {
            apply(&mut effective.settings, role);
        }
        effective
    }

    /// The role that the member has as the leader.
    pub fn leader_role(&self) -> ServerRole {
        let is_set = |name: &str| self.settings.at(&["standby_cluster", name]).is_some_and(Setting::is_truthy);
        ServerRole::of_leader(names_source(is_set))
    }

    /// The key from which a member in this role takes a list such as `pg_hba`.
    pub fn list_key(&self, role: ServerRole, general: &'static str) -> &'static str {
        let own = role.key(general);
        if self.has_role_settings && self.settings.at(&["postgresql", own]).is_some() { own } else { general }
    }

    /// The parameters that only this role sets.
    pub fn role_parameters(&self, role: ServerRole) -> impl Iterator<Item = (&Value, &Setting)> {
        let own = self.settings.at(&["postgresql", role.key("parameters")]).filter(|_| self.has_role_settings);
        own.and_then(Setting::section).into_iter().flat_map(Section::iter)
    }

    /// A parameter of PostgreSQL while the member has this role.
    pub fn parameter(&self, role: ServerRole, name: &str) -> Option<&Setting> {
        let own = self.role_parameters(role).filter(|(key, _)| python::str(key).eq_ignore_ascii_case(name)).last();
        own.map(|(_, setting)| setting).or_else(|| self.settings.at(&["postgresql", "parameters", name]))
    }
}

/// A merged configuration with the settings of a role in the place of the general ones, for comparing with Patroni.
pub fn with_role(merged: &Section, role: ServerRole, behaviours: Behaviours) -> Section {
    let mut settings = merged.clone();
    if behaviours.has(Behaviour::RoleSettings) {
        apply(&mut settings, role);
    }
    settings
}

/// A role's parameters are laid over the general ones, and its lists replace them.
fn apply(settings: &mut Section, role: ServerRole) {
    let Some(postgresql) = settings.get_mut("postgresql").and_then(Setting::section_mut) else { return };
    for (general, own) in role.keys() {
        let Some(given) = postgresql.get(own).cloned() else { continue };
        if general != "parameters" {
            postgresql.set(general, given);
        } else if let Some(parameters) = postgresql.get_mut(general).and_then(Setting::section_mut) {
            for (name, setting) in given.section().into_iter().flat_map(Section::iter) {
                if !Controlled::is_known(&python::str(name)) {
                    parameters.insert(name.clone(), setting.clone());
                }
            }
        }
    }
}

/// Whether the release reads settings for roles, and the configuration has some.
pub(super) fn are_set(settings: &Section, behaviours: Behaviours) -> bool {
    let mut keys = ServerRole::ALL.into_iter().flat_map(ServerRole::keys);
    behaviours.has(Behaviour::RoleSettings) && keys.any(|(_, own)| settings.at(&["postgresql", own]).is_some())
}

/// Takes the parameters that Patroni controls out of the roles' sections, where it ignores them.
pub(super) fn leave_controlled(merger: &mut Merger, settings: &mut Section) {
    if !are_set(settings, merger.behaviours) {
        return;
    }
    let Some(postgresql) = settings.get_mut("postgresql").and_then(Setting::section_mut) else { return };
    for key in ServerRole::ALL.map(|role| role.key("parameters")) {
        let Some(parameters) = postgresql.get_mut(key).and_then(Setting::section_mut) else { continue };
        let names = Vec::from_iter(parameters.iter().map(|(name, _)| python::str(name)));
        for name in names.iter().filter(|name| Controlled::is_known(name)) {
            let Some(setting) = parameters.remove(name) else { continue };
            let because = Because::Refused("it has to be the same for all roles".to_owned());
            merger.leave(&["postgresql", key, name], &setting, because);
        }
    }
}
