//! Reads Raft and Exhibitor through the members: `GET /cluster` takes the place of the keys.
//!
//! The keys that are made of it only lead to the members and show whether the leader changes meanwhile. A capture contains the
//! answers themselves.

use futures_util::future::join;
use serde_json::{Value, json};

use patrolint_formats::dcs_server::DcsServer;
use patrolint_formats::key_layout::ClusterName;
use patrolint_model::cluster::MemberRole;

use crate::capture::Target;
use crate::capture::members::{Asked, STATUS, VIEWS};
use crate::client::address::{Address, Voucher};
use crate::client::http::Answer;
use crate::client::rest_api::Members;
use crate::client::settings::{Dcs, Limits};
use crate::client::{DcsReader, Keys, OnlineError, Pending, StoredKey, raft};

/// The most hosts of Raft's servers on which a member is looked for.
const MAX_PARTNERS: usize = 4;

pub(crate) struct ClusterView {
    members: Members,
    cluster: ClusterName,
    own: Address,
    raft_servers: Vec<Address>,
    limits: Limits,
}

impl ClusterView {
    /// # Errors
    ///
    /// The target names no member or no cluster, or a file that is unusable.
    pub fn new(target: &Target, limits: Limits) -> Result<Self, OnlineError> {
        let refusal =
            |what| OnlineError::Settings(format!("Raft and Exhibitor are read through a member's REST API, {what}"));
        let scope = target.scope.as_deref();
        let scope = scope.ok_or_else(|| refusal("which shows only its own cluster; leave out --all-scopes"))?;
        let own = target.own_api_url.clone();
        Ok(Self {
            members: Members::new(&target.rest_api, limits)?,
            cluster: ClusterName::new(&target.namespace, scope, target.group),
            own: own.ok_or_else(|| refusal("and the configuration names none; add --member-url http://HOST:8008"))?,
            raft_servers: if let Dcs::Raft(servers) = &target.dcs { servers.clone() } else { Vec::new() },
            limits,
        })
    }

    /// Where other members usually listen: on the hosts of Raft's servers, at the port of the own REST API.
    fn partners(&self) -> Vec<Address> {
        let mut partners = Vec::new();
        // All groups of Citus share one Raft and one scope, and no answer of a member names its group.
        if self.cluster.group.is_some() {
            return partners;
        }
        for server in &self.raft_servers {
            let Some(mut url) = self.own.url().cloned() else { break };
            let is_set = url.set_host(server.url().and_then(|url| url.host_str())).is_ok();
            let partner = Address::reported(url.as_str(), Voucher::default(), &[]);
            if is_set && partner.url() != self.own.url() && !partners.contains(&partner) {
                partners.push(partner);
            }
        }
        partners.truncate(MAX_PARTNERS);
        partners
    }

    async fn keys_from(&self, member: &Address) -> Result<Keys, OnlineError> {
        // Before 3.2.0 only `/patroni` names the scope.
        let get = |path| self.members.get(member, Some(path));
        let (view, status) = join(get("/cluster"), get(STATUS)).await;
        let status = tree(&status?);
        let scope =
            status["patroni"]["scope"].as_str().ok_or_else(|| member.fails("its answer is not from Patroni"))?;
        if scope != self.cluster.scope {
            return Err(OnlineError::Settings(format!(
                "the member at {member} does not belong to cluster {}; name one that does with --member-url",
                self.cluster.scope
            )));
        }
        // Patroni closes the connection, or answers late, if it cannot read the DCS.
        let unread = || member.fails("Patroni runs there, but it cannot show its cluster");
        let answer = view.map_err(|_| unread())?;
        let keys = keys_of_view(&self.cluster.base(), &tree(&answer));
        if keys.is_empty() {
            return Err(unread());
        }
        Ok(Keys { endpoint: member.to_string(), keys, voucher: answer.voucher, ..Keys::default() })
    }
}

impl DcsReader for ClusterView {
    fn keys<'a>(&'a self, _: &'a str) -> Pending<'a, Result<Keys, OnlineError>> {
        Box::pin(async {
            self.members.http().start_over();
            let own = self.keys_from(&self.own).await;
            if matches!(own, Err(OnlineError::Server { .. })) {
                for partner in self.partners() {
                    if let Ok(keys) = self.keys_from(&partner).await {
                        return Ok(keys);
                    }
                }
            }
            own
        })
    }

    fn servers(&self) -> Pending<'_, Vec<DcsServer>> {
        Box::pin(raft::servers(&self.raft_servers, self.limits))
    }
}

/// Keeps the views of one member, so that they show one state. With Raft each member answers from its own copy, which is old if
/// the member is cut off. The copy of the primary on the highest timeline is the most recent.
pub(crate) fn keep_one_view(asked: &mut [Asked]) {
    let rank = |asked: &Asked| {
        let status = asked.answer(STATUS).map(tree).unwrap_or_default();
        let leads = status["role"].as_str().is_some_and(|role| MemberRole::named(role).leads());
        let answered = VIEWS.map(|path| asked.answer(path).is_some());
        (answered, status["timeline"].as_u64(), leads)
    };
    let best = (0..asked.len()).rev().max_by_key(|index| rank(&asked[*index]));
    for (_, other) in asked.iter_mut().enumerate().filter(|(index, _)| Some(*index) != best) {
        other.answers.retain(|(path, _)| !VIEWS.contains(path));
    }
}

fn tree(answer: &Answer) -> Value {
    serde_json::from_slice(&answer.body).unwrap_or_default()
}

/// Source: patroni/utils.py, `cluster_as_json`, 2.0.0 to 4.1.5.
fn keys_of_view(base: &str, view: &Value) -> Vec<StoredKey> {
    let key = |name: &str, value: String| StoredKey {
        path: format!("{base}/{name}"),
        value: value.into_bytes(),
        revision: None,
        lease: None,
        ttl_seconds: None,
    };
    let (mut keys, mut standbys) = (Vec::new(), Vec::new());
    for member in view["members"].as_array().into_iter().flatten() {
        let Some(name) = member["name"].as_str() else { continue };
        let conn_url = member["host"].as_str().map(|host| {
            let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
            format!("postgres://{host}:{}/postgres", member["port"].as_u64().unwrap_or(5432))
        });
        let urls = json!({ "api_url": member["api_url"], "conn_url": conn_url });
        keys.push(key(&format!("members/{name}"), urls.to_string()));
        match member["role"].as_str().map(MemberRole::named) {
            Some(role) if role.is_listed_as_leader() => keys.push(key("leader", name.to_owned())),
            Some(role) if role.is_listed_in_sync() => standbys.push(name),
            _ => {}
        }
    }
    keys.extend((!standbys.is_empty()).then(|| key("sync", standbys.join(","))));
    keys.extend(view.get("scheduled_switchover").map(|request| key("failover", request.to_string())));
    keys.sort_by(|one, other| one.path.cmp(&other.path));
    keys
}
