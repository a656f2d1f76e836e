//! What a rule lacks to judge its input.

use std::cmp::Ordering;
use std::fmt;

use patrolint_evidence::namespace;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_model::syntax::shell::quoted;

/// A fact that one rule needs. Unlike an `Unknown`, it skips only that rule, and leaves the verdict alone unless a limit was reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingFact {
    /// The fact in words, such as `no REST response`.
    pub(crate) what: String,
    /// The cluster or the members that it is about.
    pub(crate) of: Option<String>,
    pub(crate) kind: MissingKind,
}

/// Where a missing fact would come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MissingKind {
    Sql,
    DynamicConfiguration,
    PatroniVersion,
    RestApi,
    DcsKeys,
    /// It is in the input, but a comparison has stopped at its limit before it.
    BeyondLimit,
    /// No single command fetches it.
    Other,
}

impl MissingFact {
    pub(crate) fn new(kind: MissingKind, what: impl Into<String>, of: impl Into<String>) -> Self {
        Self { what: what.into(), of: Some(of.into()), kind }
    }

    /// A fact that no single command fetches.
    pub(crate) fn other(what: impl Into<String>) -> Self {
        Self { what: what.into(), of: None, kind: MissingKind::Other }
    }

    pub(crate) fn release() -> Self {
        Self::other("the Patroni version is not known")
    }

    /// A comparison of `things` has stopped at its limit.
    pub(crate) fn beyond_limit(things: &str, left_out: impl fmt::Display) -> Self {
        let what = format!("more {things} than can be compared ({left_out} left out)");
        Self { what, of: None, kind: MissingKind::BeyondLimit }
    }

    /// Facts that an expression reads and that are not there, such as `sql.settings`.
    pub(crate) fn of_names(names: &[String]) -> Self {
        let is_of_sql = |name: &String| matches!(name.split('.').next(), Some("sql" | "primary"));
        let kind = if names.first().is_some_and(is_of_sql) { MissingKind::Sql } else { MissingKind::Other };
        Self { what: format!("no {}", names.join(", ")), of: None, kind }
    }

    /// The command that fetches it, with a comment on its placeholder.
    pub(crate) fn how_to_fetch(&self, snapshot: &Snapshot) -> Option<String> {
        let only_cluster = if let [only] = snapshot.clusters.as_slice() { Some(only) } else { None };
        let command = match self.kind {
            MissingKind::Sql => "patrolint sql | psql -X  # as a superuser on each member",
            MissingKind::DynamicConfiguration => "patronictl show-config",
            MissingKind::PatroniVersion => match only_cluster.filter(|cluster| !cluster.scope.is_empty()) {
                Some(cluster) => return Some(format!("patronictl version {}", quoted(&cluster.scope))),
                None => "patronictl version SCOPE  # SCOPE is the name of the cluster",
            },
            MissingKind::RestApi => "curl -s http://MEMBER:8008/patroni  # MEMBER is the address of each member",
            // No program dumps the keys of Raft.
            MissingKind::DcsKeys if snapshot.clusters.iter().any(|it| it.is_read_through_members) => return None,
            MissingKind::DcsKeys if only_cluster.is_some_and(|only| namespace::of_pods(snapshot, only).is_some()) => {
                "kubectl get endpoints,configmaps,pods -o json"
            }
            MissingKind::DcsKeys => "etcdctl get --prefix /service/ -w json",
            MissingKind::BeyondLimit | MissingKind::Other => return None,
        };
        Some(command.to_owned())
    }

    /// The order in which they are listed.
    pub(crate) fn by_text(&self, other: &Self) -> Ordering {
        (&self.what, &self.of).cmp(&(&other.what, &other.of))
    }
}

impl fmt::Display for MissingFact {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.of {
            Some(of) => write!(out, "{} of {of}", self.what),
            None => out.write_str(&self.what),
        }
    }
}
