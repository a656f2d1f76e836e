//! What Consul reports about the health of one server, live or in a ticket, in our words.

/// Why a server is down, by its status in the gossip pool; `None` if it is alive.
///
/// Source: hashicorp/serf, `MemberStatus.String`.
pub fn gossip_problem(status: &str) -> Option<String> {
    match status {
        "alive" => None,
        "failed" => Some("it does not answer the other agents (status failed)".to_owned()),
        "leaving" | "left" => Some("it has left the cluster".to_owned()),
        _ => Some("the other agents do not know it".to_owned()),
    }
}

/// Why a server is of no use, by its entry in `/v1/operator/autopilot/health`.
///
/// Source: Consul, agent/consul/autopilot/structs.go, `ServerHealth.IsHealthy`, 1.8.
pub fn autopilot_problem(status: &str, is_healthy: bool) -> Option<String> {
    const UNHEALTHY: &str =
        "autopilot reports it as unhealthy, so it does not answer the leader in time or lags behind";
    if is_healthy { None } else { gossip_problem(status).or_else(|| Some(UNHEALTHY.to_owned())) }
}
