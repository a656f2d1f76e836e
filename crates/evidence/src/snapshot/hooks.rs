//! The users' scripts that Patroni waits for during a switchover. patrolint never runs them, so their result is unknown.

use std::collections::BTreeSet;

use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node;

use crate::snapshot::ClusterSnapshot;

/// A script in the section `postgresql`.
///
/// Source: patroni/postgresql/__init__.py, `_pre_promote` and `_before_stop`, 4.1.5.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::VariantNames)]
#[strum(serialize_all = "snake_case")]
pub enum Hook {
    /// If it fails, the member gives up the leader key instead of promoting PostgreSQL.
    PrePromote,
    /// PostgreSQL is stopped only when it has ended.
    BeforeStop,
}

impl Hook {
    /// The name of its setting.
    pub fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }

    /// Those that a local or a dynamic configuration sets.
    pub(crate) fn all_in(document: &Node) -> BTreeSet<Self> {
        [Self::PrePromote, Self::BeforeStop].into_iter().filter(|hook| hook.is_in(document)).collect()
    }

    fn is_in(self, document: &Node) -> bool {
        document.at(&["postgresql", self.name()]).is_some_and(|command| python::truthy(&command.value))
    }
}

impl ClusterSnapshot {
    /// Whether a member has this hook. Only its own configuration can show that it has none.
    pub fn has_hook(&self, member: &str, hook: Hook) -> Option<bool> {
        let dynamic = self.written_config();
        if dynamic.is_some_and(|dynamic| hook.is_in(dynamic)) {
            return Some(true);
        }
        self.hooks.get(member).map(|own| own.contains(&hook))
    }
}
