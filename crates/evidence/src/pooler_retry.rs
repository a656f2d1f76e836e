//! After a failed login at its server, PgBouncer refuses clients for `server_login_retry`, even if the server is back.
//!
//! Source: PgBouncer 1.18, `check_fast_fail` and `launch_new_connection`, observed.

use serde_json::Value;

use crate::snapshot::ClusterSnapshot;
use crate::tools::is_loopback;

/// The default of `server_login_retry`, for a pooler whose configuration is not in the input.
const USUAL_RETRY_SECONDS: f64 = 15.0;

/// Where a pooler connects to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PoolerTarget {
    /// The PostgreSQL on its own host, which it loses in a restart.
    OwnMember,
    /// Whichever member leads, so that it also loses its server in a switchover.
    Leader,
}

impl ClusterSnapshot {
    /// The longest `server_login_retry` of these poolers, in seconds. `None` if the input has none of them.
    pub fn pooler_retry_seconds(&self, target: PoolerTarget) -> Option<f64> {
        let poolers = self.probes.tools_of("pgbouncer").filter(|facts| self.target_of_pooler(facts) == Some(target));
        poolers.filter_map(|facts| facts["server_login_retry"]["seconds"].as_f64()).reduce(f64::max)
    }

    fn target_of_pooler(&self, pooler: &Value) -> Option<PoolerTarget> {
        let ports = Vec::from_iter(self.member_names().into_iter().filter_map(|name| self.postgres_endpoint(name)));
        let is_own_member = |database: &Value| {
            let mut hosts = database["hosts"].as_array().into_iter().flatten().filter_map(Value::as_str);
            ports.iter().any(|it| database["port"] == it.port) && hosts.all(|it| is_loopback(it) || it.starts_with('/'))
        };
        let databases = pooler["databases"].as_array().filter(|all| !all.is_empty())?;
        Some(if databases.iter().all(is_own_member) { PoolerTarget::OwnMember } else { PoolerTarget::Leader })
    }

    /// Sets `is_waiting` for each login that a replica's pooler has refused within its retry time after the start of that replica.
    pub(crate) fn mark_waiting_poolers(&mut self) {
        let retry_seconds = self.pooler_retry_seconds(PoolerTarget::OwnMember).unwrap_or(USUAL_RETRY_SECONDS);
        let mut restarted = Vec::new();
        for (name, probe) in self.probes.sql.iter().filter(|(name, _)| self.leader() != Some(name)) {
            let times = probe.field("server", "now").as_f64().zip(probe.field("server", "started_at").as_f64());
            if times.is_some_and(|(now, started_at)| now - started_at <= retry_seconds) {
                restarted.push(Value::from(name.as_str()));
            }
        }
        let logins = self.probes.tools.iter_mut().filter_map(|(_, probe)| probe.sections.get_mut("dsn"));
        for attempt in logins.filter_map(|login| login.get_mut("attempts")?.as_array_mut()).flatten() {
            if attempt["refusal"] == "pooler" && restarted.contains(&attempt["member"]) {
                attempt["is_waiting"] = true.into();
            }
        }
    }
}
