//! Which servers an etcd cluster has, under which address each one is reached, and how it is.

use std::net::IpAddr;
use std::pin::pin;

use futures_util::future::join_all;
use futures_util::{StreamExt as _, stream};
use serde_json::Value;
use tokio::time::{Instant, timeout_at};

use patrolint_formats::dcs_server::DcsServer;

use crate::client::FailureKind;
use crate::client::address::{Address, Voucher};
use crate::client::etcd_api::{Api, Member, ServerStatus};
use crate::client::etcd_health::Metrics;
use crate::client::settings::{Etcd, Limits};
use crate::client::{OnlineError, etcd_health, first};

/// So many addresses are tried for one server.
const MAX_ADDRESSES: usize = 8;

/// From this size of a database on, its quota is worth another request. Only etcd 3.6 and newer have it in their status.
const LARGE_DATABASE_BYTES: u64 = 1 << 30;

/// The servers that etcd itself names; those of the settings if it names none.
pub(super) async fn read(
    api: &impl Api,
    settings: &Etcd,
    mut configured: Vec<Address>,
    limits: Limits,
) -> Vec<DcsServer> {
    let list = first(&configured, limits.dcs, async |endpoint| api.members(endpoint).await).await;
    let (mut members, voucher) = list.unwrap_or_default();
    // etcd's gRPC proxy lists itself in place of the members, with the ID 0.
    let lists_proxies = !members.is_empty() && members.iter().all(|member| member.id == Some(0));
    members.truncate(if lists_proxies { 0 } else { limits.servers });
    configured.truncate(limits.servers);
    let cluster = Cluster { api, limits, configured, members, voucher };
    if settings.use_proxies || lists_proxies {
        cluster.behind_proxies().await
    } else if cluster.members.is_empty() {
        join_all(cluster.configured.iter().map(async |address| cluster.status(address).await.server)).await
    } else {
        join_all(cluster.members.iter().map(|member| cluster.server(member))).await
    }
}

/// The servers of an answer with `members`. The API v3 writes an ID in decimal digits, v2 in hexadecimal ones.
pub(super) fn listed(answer: &Value) -> Vec<Member> {
    let member = |member: &Value| {
        let urls = |name: &str| member[name].as_array().into_iter().flatten().filter_map(Value::as_str);
        let id = member["ID"].as_str().and_then(|id| id.parse().ok());
        Member {
            id: id.or_else(|| u64::from_str_radix(member["id"].as_str()?, 16).ok()),
            name: member["name"].as_str().filter(|name| !name.is_empty()).map(str::to_owned),
            client_urls: urls("clientURLs").take(MAX_ADDRESSES).map(str::to_owned).collect(),
            peer_url: urls("peerURLs").next().unwrap_or_default().to_owned(),
            is_learner: member["isLearner"] == true,
        }
    };
    answer["members"].as_array().into_iter().flatten().map(member).collect()
}

struct Cluster<'a, A> {
    api: &'a A,
    limits: Limits,
    configured: Vec<Address>,
    members: Vec<Member>,
    /// What the addresses of `members` are good for.
    voucher: Voucher,
}

impl<A: Api> Cluster<'_, A> {
    async fn server(&self, member: &Member) -> DcsServer {
        if member.client_urls.is_empty() {
            return DcsServer { error: Some("it has not started yet".to_owned()), ..self.unseen(member) };
        }
        let (mut own, shared): (Vec<Address>, Vec<Address>) =
            self.addresses(member).partition(|address| self.leads_to(address, member));
        own.sort_by_key(|address| (!self.is_configured(address), is_local(address)));
        let found = if own.is_empty() { self.search(member, &shared).await } else { self.at_any(member, &own).await };
        match found {
            Some(server) => {
                DcsServer { name: member.name.clone(), is_learner: member.is_learner || server.is_learner, ..server }
            }
            None => {
                let reason =
                    "none of its client URLs leads to it from this host; add its own address to the configuration";
                DcsServer { not_checked: Some(reason.to_owned()), ..self.unseen(member) }
            }
        }
    }

    /// The status at the first address that works, or else the failure of the first one. Patroni uses all of them, too.
    ///
    /// Source: patroni/dcs/etcd3.py, `Etcd3Client._get_members`, 4.1.5.
    async fn at_any(&self, member: &Member, addresses: &[Address]) -> Option<DcsServer> {
        let mut answers = pin!(stream::iter(addresses).map(|address| self.status(address)).buffered(MAX_ADDRESSES));
        let mut failure = None;
        while let Some(ServerStatus { id, server }) = answers.next().await {
            if id.zip(member.id).is_some_and(|(id, wanted)| id != wanted) {
                continue;
            }
            if id.is_some() || server.error.is_none() {
                return Some(server);
            }
            failure.get_or_insert(server);
        }
        failure
    }

    /// Looks for a member that advertises no address of its own. Only an answer with its ID says anything about it.
    async fn search(&self, member: &Member, shared: &[Address]) -> Option<DcsServer> {
        let id = member.id?;
        let addresses = self.configured.iter().chain(shared.iter().filter(|address| !self.is_configured(address)));
        let answers = join_all(addresses.take(MAX_ADDRESSES).map(|address| self.status(address))).await;
        let server = answers.into_iter().find(|status| status.id == Some(id))?.server;
        // The address that answered may lead to several members, and reports tell servers apart by their address.
        Some(DcsServer { endpoint: self.unseen(member).endpoint, ..server })
    }

    /// The members, and the proxies as servers without a vote. A proxy reports the status of one member, which it chooses.
    async fn behind_proxies(&self) -> Vec<DcsServer> {
        let answers = join_all(self.configured.iter().map(|address| self.status(address))).await;
        let mut servers = Vec::new();
        for member in &self.members {
            let unseen = self.unseen(member);
            let endpoint = self.addresses(member).find(|address| self.leads_to(address, member));
            let endpoint = endpoint.map_or(unseen.endpoint, |address| address.to_string());
            let server = match answers.iter().find(|status| status.id.is_some() && status.id == member.id) {
                Some(status) => status.server.clone(),
                None => {
                    let reason =
                        "it is behind a proxy (use_proxies); pass the output of etcdctl endpoint status --cluster";
                    DcsServer { not_checked: Some(reason.to_owned()), ..DcsServer::default() }
                }
            };
            servers.push(DcsServer { endpoint, name: unseen.name, is_learner: member.is_learner, ..server });
        }
        for ServerStatus { id, server } in answers {
            // `use_proxies` is also set with the servers' own addresses, to keep Patroni from using others.
            if let Some(same) = servers.iter_mut().find(|member| member.endpoint == server.endpoint) {
                *same = DcsServer { name: same.name.take(), is_learner: same.is_learner, ..server };
            } else if id.is_none() || self.members.iter().all(|member| member.id != id) {
                servers.push(DcsServer { is_learner: true, is_leader: None, ..server });
            }
        }
        servers
    }

    /// Asks the server at an address. If it does not let patrolint in, it is asked for what it tells everybody.
    async fn status(&self, address: &Address) -> ServerStatus {
        let (start, http) = (Instant::now(), self.api.http());
        let end = start + self.limits.dcs;
        let no_answer = || OnlineError::no_answer(address, self.limits.dcs);
        let server = DcsServer { endpoint: address.to_string(), ..DcsServer::default() };
        let mut status = ServerStatus { id: None, server };
        // A login takes a majority, so without one it hangs. The rest of the time is for `/health`.
        let refusal = match timeout_at(start + self.limits.dcs * 2 / 3, self.api.ask(address, &mut status)).await {
            Ok(Ok(())) => {
                let server = &mut status.server;
                if server.quota_bytes.is_none() && server.database_bytes > Some(LARGE_DATABASE_BYTES) {
                    let metrics = timeout_at(end, Metrics::read(http, address)).await;
                    server.quota_bytes = metrics.ok().and_then(|metrics| metrics.quota_bytes());
                }
                return status;
            }
            Ok(Err(error)) if is_refusal(&error) => Some(error.reason()),
            Ok(Err(error)) => {
                status.server.error = Some(error.reason());
                return status;
            }
            Err(_) => None,
        };
        let health = timeout_at(end, etcd_health::read(http, address, &mut status)).await;
        match (health, refusal) {
            (Ok(Ok(())), _) => {}
            (_, Some(refusal)) if address.gets_secrets() => {
                let advice = "allow GET /health, or pass the output of etcdctl endpoint status --cluster as root";
                status.server.not_checked = Some(format!("{refusal}; {advice}"));
            }
            (_, Some(refusal)) => status.server.not_checked = Some(refusal),
            (_, None) => status.server.error = Some(no_answer().reason()),
        }
        status
    }

    fn addresses(&self, member: &Member) -> impl Iterator<Item = Address> {
        let urls = member.client_urls.iter().take(MAX_ADDRESSES);
        urls.map(|url| Address::reported(url, self.voucher, &self.configured)).filter(|address| address.url().is_some())
    }

    /// Whether an address that a member advertises can be taken for that member, from this host.
    fn leads_to(&self, address: &Address, member: &Member) -> bool {
        let mut others = self.members.iter().filter(|other| *other != member);
        let is_shared = others.any(|other| self.addresses(other).any(|theirs| theirs == *address));
        !is_shared && (!is_local(address) || self.configured.iter().any(is_local))
    }

    fn is_configured(&self, address: &Address) -> bool {
        self.configured.iter().any(|configured| configured.host_and_port() == address.host_and_port())
    }

    /// A member without a status, under its peer URL, which no other member has.
    fn unseen(&self, member: &Member) -> DcsServer {
        let peer = Address::reported(&member.peer_url, Voucher::default(), &[]);
        let endpoint = if peer.url().is_some() { peer.to_string() } else { member.name.clone().unwrap_or_default() };
        DcsServer { endpoint, name: member.name.clone(), is_learner: member.is_learner, ..DcsServer::default() }
    }
}

/// Whether a server is there, and only keeps its status from patrolint. A learner accepts no login.
fn is_refusal(error: &OnlineError) -> bool {
    match error {
        OnlineError::Denied { .. } => true,
        OnlineError::Server { kind, .. } => matches!(
            kind,
            FailureKind::Reported("too many requests" | "rpc not supported for learner")
                | FailureKind::CertificateWithheld
        ),
        _ => false,
    }
}

/// Whether an address means another server on each host.
fn is_local(address: &Address) -> bool {
    let is_local = |ip: IpAddr| ip.is_loopback() || ip.is_unspecified();
    address.host_and_port().is_some_and(|(host, _)| host == "localhost" || host.parse().is_ok_and(is_local))
}
