//! What each source says about the role of a member, and when. The fresher source wins, and of equally fresh ones the more direct.

use patrolint_model::cluster::{MemberRole, PostgresState};
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Span};
use patrolint_model::typed_time::recorded_seconds;

use crate::snapshot::ClusterSnapshot;

/// Statements that are closer together are taken to be of one moment, because collecting them takes time.
pub(crate) const SAME_MOMENT_SECONDS: f64 = 60.0;

/// From the least to the most direct. A member key outlives its Patroni, and Patroni can be wrong about PostgreSQL.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    MemberKey,
    RestApi,
    Sql,
}

/// What one source says about one member.
#[derive(Clone, Copy, Debug)]
pub struct RoleStatement {
    source: Source,
    /// In seconds since 1970, by the member's own clock. A key has no time.
    at: Option<f64>,
    pub(crate) is_primary: bool,
    /// Where the input states it.
    pub place: Option<Span>,
}

impl RoleStatement {
    fn of_patroni(source: Source, document: &Node) -> Self {
        // The key of a leader whose Patroni was stopped keeps its role until it expires.
        let is_down = PostgresState::of(document).is_some_and(|state| state.is_down());
        Self {
            source,
            at: document.get("dcs_last_seen").and_then(|seen| python::int(&seen.value)).map(|seconds| seconds as f64),
            is_primary: MemberRole::of(document).is_some_and(|role| role.is_primary()) && !is_down,
            place: document.get("role").map(|role| role.span),
        }
    }

    fn is_older_than(self, other: Self) -> bool {
        self.at.zip(other.at).is_some_and(|(own, other)| own + SAME_MOMENT_SECONDS < other)
    }
}

impl ClusterSnapshot {
    /// The statement that counts, with the place of one that agrees with it.
    pub fn role_of(&self, member: &str) -> Option<RoleStatement> {
        let all = self.role_statements(member);
        let fresh = all.iter().filter(|it| !all.iter().any(|other| it.is_older_than(*other)));
        let winner = *fresh.max_by_key(|it| it.source)?;
        let place = all.iter().rev().filter(|it| it.is_primary == winner.is_primary).find_map(|it| it.place);
        Some(RoleStatement { place, ..winner })
    }

    /// Whether a later REST answer shows that the member has restarted, or changed its role, since its SQL output was collected.
    pub(crate) fn has_outdated_sql(&self, member: &str) -> bool {
        let Some(sql) = self.role_statements(member).pop().filter(|it| it.source == Source::Sql) else { return false };
        let started = self.rest.get(member).and_then(|it| it.own(member)?.get("postmaster_start_time")?.as_str());
        let has_restarted = started.and_then(recorded_seconds).zip(sql.at).is_some_and(|(started, at)| at < started);
        has_restarted || self.role_of(member).is_some_and(|winner| winner.is_primary != sql.is_primary)
    }

    /// The members that Patroni takes for a primary while their SQL output shows them in recovery, each with that claim.
    pub(crate) fn role_conflicts(&self) -> impl Iterator<Item = (&str, String)> {
        self.probes.sql.keys().filter_map(|name| {
            let [.., patroni, sql] = self.role_statements(name)[..] else { return None };
            // The key of a former leader keeps its role for one more loop.
            let counts = patroni.source == Source::RestApi || self.leader() == Some(name);
            let claim = || format!("it shows {name} in recovery, but {name} is a primary for Patroni");
            (counts && sql.source == Source::Sql && patroni.is_primary && !sql.is_primary)
                .then(|| (name.as_str(), claim()))
        })
    }

    /// The least direct comes first.
    fn role_statements(&self, member: &str) -> Vec<RoleStatement> {
        let key = self.dcs.as_ref().and_then(|dcs| dcs.keys.get(&format!("members/{member}"))?.json.as_deref());
        let rest = self.rest.get(member).and_then(|answer| answer.own(member));
        let sql = self.probes.sql.get(member).and_then(|probe| {
            let is_primary = !probe.field("server", "in_recovery").as_bool()?;
            Some(RoleStatement {
                source: Source::Sql,
                at: probe.field("server", "now").as_f64(),
                is_primary,
                place: None,
            })
        });
        let documents = [(Source::MemberKey, key), (Source::RestApi, rest)].into_iter();
        documents.filter_map(|(source, it)| Some(RoleStatement::of_patroni(source, it?))).chain(sql).collect()
    }
}
