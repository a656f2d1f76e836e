//! Finds the bad news in one source that the state of the cluster does not reflect, and that time does not explain.
//!
//! Either source can be the newer one, so a contradiction is a gap in the coverage and no failure.

use std::collections::BTreeMap;

use patrolint_model::cluster::{MemberRole, PostgresState};
use patrolint_model::config::global::GlobalConfig;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node;
use patrolint_model::unknown::{Unknown, UnknownKind};

use crate::member_states::{MemberState, StandbyList, text};
use crate::roles::{SAME_MOMENT_SECONDS, Source};
use crate::snapshot::ClusterSnapshot;

impl ClusterSnapshot {
    /// One gap for each source that contradicts the others.
    pub(crate) fn contradictions(&self) -> Vec<Unknown> {
        if self.rest.is_empty() && self.probes.sql.is_empty() {
            return Vec::new();
        }
        let of_failsafe = self
            .replica_in_failsafe_mode()
            .map(|name| gap(Source::RestApi, name, "it shows failsafe mode, but the input about the leader does not"));
        if !self.dcs.as_ref().is_some_and(|dcs| dcs.settles_state()) {
            return Vec::from_iter(of_failsafe);
        }
        let config = self.global_config();
        let comparison = Comparison { cluster: self, states: self.member_states(), config };
        let of_answers = self.rest.keys().filter_map(|name| {
            let claim = comparison.in_answer(name, self.own_answer(name)?)?;
            Some(gap(Source::RestApi, name, &claim))
        });
        let of_roles = self.role_conflicts().map(|(name, claim)| gap(Source::Sql, name, &claim));
        let of_lists = self.standby_lists().into_iter().filter_map(|list| {
            let claim = comparison.states.keys().find_map(|name| comparison.in_list(name, &list))?;
            Some(gap(list.source, self.leader()?, &claim))
        });
        let mut gaps = Vec::from_iter(of_answers);
        gaps.extend(of_failsafe.filter(|_| gaps.is_empty()));
        gaps.into_iter().chain(of_roles).chain(of_lists).collect()
    }
}

fn gap(source: Source, member: &str, claim: &str) -> Unknown {
    let kind = if source == Source::Sql { "SQL output" } else { "REST response" };
    Unknown::new(format!("the {kind} of {member}"), UnknownKind::Conflict, format!("{claim}; collect both again"))
}

struct Comparison<'c> {
    cluster: &'c ClusterSnapshot,
    states: BTreeMap<&'c str, MemberState>,
    /// `None` if the input lacks the dynamic configuration.
    config: Option<GlobalConfig>,
}

impl Comparison<'_> {
    /// What a member's REST response says against the DCS.
    fn in_answer(&self, name: &str, answer: &Node) -> Option<String> {
        let cluster = self.cluster;
        let scope = answer.at(&["patroni", "scope"]).and_then(Node::as_str);
        if scope.is_some_and(|scope| scope != cluster.scope) && cluster.is_read_at_once {
            return Some(format!("it is from another cluster than {}, so check the address of {name}", cluster.name()));
        }
        // Patroni's query also fails if PostgreSQL hangs or has just crashed, and the key does not show that yet.
        let runs = self.states.get(name).is_some_and(|own| own.is_running());
        if runs && text(answer, "state") == Some("unknown") && !cluster.has_newer_sql(name) {
            return Some(format!("it shows the state unknown, but {name} is running by its key in the DCS"));
        }
        // Without a confirmed leader key, the rules already report what the members see.
        let is_confirmed = !cluster.is_read_through_members && !cluster.dcs.as_ref()?.is_unconfirmed;
        let leader = cluster.leader().filter(|_| is_confirmed)?;
        let is_set = |field: &str| answer.get(field).is_some_and(|flag| python::truthy(&flag.value));
        if is_set("pause") && self.config.as_ref().is_some_and(|config| !config.paused) {
            return Some("it shows a paused cluster, but the DCS does not".to_owned());
        }
        // A replica stays in failsafe mode for up to `ttl` after the DCS is back.
        if is_set("cluster_unlocked") || name == leader && is_set("failsafe_mode_is_active") {
            return Some(format!("it shows that {name} sees no leader key, but {leader} has that key in the DCS"));
        }
        if cluster.has_newer_sql(name) {
            return None;
        }
        let (own, leading) = (self.states.get(name)?, self.states.get(leader)?);
        let answered = PostgresState::of(answer).filter(|state| *state != PostgresState::Running);
        if let Some(state) = answered.filter(|_| name == leader && own.is_running()) {
            return Some(format!("it shows the state {state}, but {name} is running by its key in the DCS"));
        }
        let is_primary = |document: &Node| MemberRole::of(document).is_some_and(|role| role.is_primary());
        if name == leader
            && MemberRole::of(answer) == Some(MemberRole::Replica)
            && is_primary(cluster.member_key(name)?)
        {
            return Some(format!("it shows {name} as a replica, but {name} is the primary in the DCS"));
        }
        let is_ahead = own.streams() == Some(true) && leading.timeline? < own.timeline?;
        is_ahead.then(|| format!("it shows a newer timeline than that of the leader {leader}"))
    }

    /// What the leader's list says against a member that counts as streaming.
    fn in_list(&self, name: &str, list: &StandbyList<'_>) -> Option<String> {
        let own = self.states.get(name)?;
        let streams = own.is_running() && own.streams() != Some(false);
        if !streams || !self.cluster.is_direct_standby(name) {
            return None;
        }
        let Some(row) = list.rows.get(&name.to_lowercase()) else {
            return own.streams().map(|_| format!("it lacks the standby {name}, but {name} says that it streams"));
        };
        if row.sync_state == "async" && self.is_in_sync_key(name) {
            return Some(format!("it shows {name} as asynchronous, but the DCS key /sync lists {name}"));
        }
        let is_hidden = self.has_hidden_lag(name, row.lag_bytes?)?;
        is_hidden.then(|| format!("it shows that {name} lags far behind, but the DCS does not"))
    }

    fn is_in_sync_key(&self, name: &str) -> bool {
        let key = self.cluster.dcs.as_ref().and_then(|dcs| dcs.keys.get("sync")?.json.as_deref());
        let key = key.filter(|key| text(key, "leader") == self.cluster.leader());
        let mut names = key.and_then(|key| text(key, "sync_standby")).unwrap_or_default().split(',');
        self.config.as_ref().is_none_or(|config| config.synchronous_mode)
            && names.any(|listed| listed.trim().eq_ignore_ascii_case(name))
    }

    /// Whether the positions in the DCS allow a promotion, and the leader cannot have written this lag since they were read.
    fn has_hidden_lag(&self, name: &str, lag_bytes: f64) -> Option<bool> {
        let (leader, allowed) = (self.cluster.leader()?, self.config.as_ref()?.maximum_lag_on_failover);
        let published = self.position_in_key(leader)? - self.position_in_key(name)?;
        let written = self.cluster.probes.rates(leader).map_or(0.0, |it| it.wal_bytes_per_second * SAME_MOMENT_SECONDS);
        Some(0 < allowed && published <= allowed && allowed as f64 + written < lag_bytes)
    }

    fn position_in_key(&self, name: &str) -> Option<i128> {
        python::int(&self.cluster.member_key(name)?.get("xlog_location")?.value)
    }
}
