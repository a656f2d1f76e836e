//! The servers behind a Consul agent, and their health as far as the token may see it.
//!
//! `/v1/status/peers` and `/v1/status/leader` need no token, but the list of peers is Raft's configuration and includes dead
//! servers. Their health is known to autopilot (`operator:read`), and less exactly to the gossip pool (`node:read`).

use std::net::SocketAddr;

use futures_util::future::join3;
use serde_json::Value;

use patrolint_formats::consul_health::{autopilot_problem, gossip_problem};
use patrolint_formats::dcs_server::DcsServer;

use crate::client::FailureKind;
use crate::client::consul::Consul;
use crate::client::{OnlineError, server_words};

const NO_LEADER: &str = "Consul has no leader";
const DENIED: &str = "the token may not read the health of Consul's servers; grant it operator = \"read\"";
const UNANSWERED: &str = "Consul did not report the health of this server; run consul members";

/// What the agent answered; an answer that is missing is `Null`.
struct Reports {
    /// The address of the leader; empty if there is none.
    leader: Value,
    autopilot: Value,
    is_autopilot_denied: bool,
    /// The gossip pool of the agent's own datacenter.
    members: Value,
}

impl Consul {
    pub(super) async fn list_servers(&self) -> Vec<DcsServer> {
        let autopilot_then_leader = async {
            // Consul holds the first request during an election, so that a short one is over before the second.
            let autopilot = self.request("/v1/operator/autopilot/health", &[]).await.ok();
            (autopilot, self.json("/v1/status/leader").await)
        };
        let (peers, members, (autopilot, leader)) =
            join3(self.json("/v1/status/peers"), self.json("/v1/agent/members"), autopilot_then_leader).await;
        let peers = match peers {
            Ok(peers) => peers,
            Err(OnlineError::Server { endpoint, kind: FailureKind::Reported("No known Consul servers"), .. }) => {
                let error = Some("this agent reaches no Consul server".to_owned());
                return vec![DcsServer { endpoint, error, ..DcsServer::default() }];
            }
            // The agent is all that is known, and it may be no server.
            Err(OnlineError::Server { endpoint, reason, .. } | OnlineError::Denied { endpoint, reason, .. }) => {
                let not_checked = Some(format!("the agent did not list Consul's servers ({reason})"));
                return vec![DcsServer { endpoint, not_checked, ..DcsServer::default() }];
            }
            Err(_) => return Vec::new(),
        };
        let reports = Reports {
            leader: leader.unwrap_or_default(),
            is_autopilot_denied: autopilot.as_ref().is_some_and(|answer| matches!(answer.status, 401 | 403)),
            // The status is 429 if a server is unhealthy.
            autopilot: autopilot.and_then(|answer| serde_json::from_slice(&answer.body).ok()).unwrap_or_default(),
            members: members.unwrap_or_default(),
        };
        items(&peers).filter_map(address).take(self.limits.servers).map(|peer| reports.server(peer)).collect()
    }

    async fn json(&self, path: &str) -> Result<Value, OnlineError> {
        Ok(serde_json::from_slice(&self.get(path, &[]).await?.body).unwrap_or_default())
    }
}

impl Reports {
    fn server(&self, peer: SocketAddr) -> DcsServer {
        let is_leader = self.leader.is_string().then(|| address(&self.leader) == Some(peer));
        let mut server = DcsServer { endpoint: peer.to_string(), is_leader, ..DcsServer::default() };
        let health = items(&self.autopilot["Servers"]).find(|health| address(&health["Address"]) == Some(peer));
        if let Some(health) = health {
            server.version = health["Version"].as_str().and_then(server_words::version);
            server.is_learner = health["Voter"] == false;
            let status = health["SerfStatus"].as_str().unwrap_or_default();
            server.error = autopilot_problem(status, health["Healthy"] == true);
        } else if let Some(member) = items(&self.members).find(|member| raft_address(member) == Some(peer)) {
            let tags = &member["Tags"];
            server.version = tags["build"].as_str().and_then(server_words::version);
            server.is_learner = tags["nonvoter"] == "1" || tags["read_replica"] == "1";
            server.error = gossip_problem(gossip_status(member));
        } else if is_leader != Some(true) {
            server.not_checked = Some(if self.is_autopilot_denied { DENIED } else { UNANSWERED }.to_owned());
        }
        // Without a leader no server is of use, whichever of them still run.
        if self.leader == "" {
            server.error.get_or_insert_with(|| NO_LEADER.to_owned());
            server.not_checked = None;
        }
        server
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn address(text: &Value) -> Option<SocketAddr> {
    text.as_str()?.parse().ok()
}

/// `Port` of a member is that of the gossip; only a server has the tag `port`.
fn raft_address(member: &Value) -> Option<SocketAddr> {
    Some(SocketAddr::new(member["Addr"].as_str()?.parse().ok()?, member["Tags"]["port"].as_str()?.parse().ok()?))
}

/// Source: hashicorp/serf, `MemberStatus`.
fn gossip_status(member: &Value) -> &'static str {
    match member["Status"].as_u64() {
        Some(1) => "alive",
        Some(2) => "leaving",
        Some(3) => "left",
        Some(4) => "failed",
        _ => "none",
    }
}
