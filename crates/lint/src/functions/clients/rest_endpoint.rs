//! Which members answer a health check of Patroni's REST API with the status 200.

use serde::Serialize;

use patrolint_model::version::PatroniVersion;

/// The members that pass a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Passes {
    /// The leader, unless the cluster is a standby cluster.
    Primary,
    /// The leader of either kind of cluster.
    Leader,
    /// The leader of a standby cluster.
    StandbyLeader,
    /// Replicas, or some of them.
    Replicas,
    /// The leader and replicas alike.
    Everybody,
    /// Nobody: Patroni answers 503 for a path that it does not know.
    Nobody,
    /// Nobody: Patroni answers 501 for a method that it does not have.
    BadMethod,
}

impl Passes {
    /// Patroni looks for words anywhere in the path, in this order.
    ///
    /// Source: patroni/api.py, `RestApiHandler.parse_request`, `do_GET`, `do_HEAD` and `do_OPTIONS`, 2.0.0 to 4.1.5.
    pub(super) fn of(method: &str, path: &str, release: PatroniVersion) -> Self {
        let since = |major, minor, patch| PatroniVersion::new(major, minor, patch) <= release;
        if !(matches!(method, "GET" | "OPTIONS") || method == "HEAD" && since(2, 1, 5)) {
            return Self::BadMethod;
        }
        let has_own_handler = match path.trim_start_matches('/').split('/').next() {
            Some("cluster" | "config" | "history" | "liveness" | "patroni" | "readiness") => true,
            Some("metrics") => since(2, 1, 0),
            _ => false,
        };
        let has = |words: &[&str]| words.iter().any(|word| path.contains(word));
        let is_special_read_only = has(&["sync"]) && since(2, 1, 5) || has(&["quorum"]) && since(4, 0, 0);
        match path {
            _ if has_own_handler && method == "GET" => Self::Everybody,
            _ if has(&["standby_leader", "standby-leader"]) => Self::StandbyLeader,
            _ if has(&["leader"]) && since(2, 1, 0) => Self::Leader,
            _ if path == "/" || has(&["leader", "master", "primary", "read-write"]) => Self::Primary,
            _ if has(&["replica"]) => Self::Replicas,
            _ if has(&["read-only"]) && !is_special_read_only || has(&["health"]) => Self::Everybody,
            "/sync" | "/synchronous" | "/async" | "/asynchronous" => Self::Replicas,
            "/quorum" if since(4, 0, 0) => Self::Replicas,
            "/read-only-sync" | "/read-only-synchronous" | "/read-only-quorum" => Self::Everybody,
            _ => Self::Nobody,
        }
    }

    /// Whether at most one member passes, and that one leads.
    pub(super) fn is_leader(self) -> bool {
        matches!(self, Self::Primary | Self::Leader | Self::StandbyLeader)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoints_by_release() {
        let (old, new) = (PatroniVersion::new(2, 0, 2), PatroniVersion::new(4, 1, 5));
        for (method, path, in_old, in_new) in [
            ("OPTIONS", "/", Passes::Primary, Passes::Primary),
            ("GET", "/master", Passes::Primary, Passes::Primary),
            ("HEAD", "/primary", Passes::BadMethod, Passes::Primary),
            ("GET", "/leader", Passes::Primary, Passes::Leader),
            ("GET", "/quorum", Passes::Nobody, Passes::Replicas),
            ("GET", "/liveness", Passes::Everybody, Passes::Everybody),
            ("OPTIONS", "/liveness", Passes::Nobody, Passes::Nobody),
            ("GET", "/standby", Passes::Nobody, Passes::Nobody),
        ] {
            assert_eq!((Passes::of(method, path, old), Passes::of(method, path, new)), (in_old, in_new), "{path}");
        }
    }
}
