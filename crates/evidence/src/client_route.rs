//! The way of the clients through PgBouncer and HAProxy, as far as a maintenance has to steer it.

use serde::Deserialize;
use serde_json::Value;

use patrolint_formats::forms::haproxy::asks_for_the_leader;
use patrolint_formats::haproxy::statistics::ServerState;
use patrolint_formats::haproxy::{Backend, Server};

use crate::snapshot::ClusterSnapshot;
use crate::tools::{is_loopback, is_same_host};

/// A PgBouncer in front of HAProxy. While it is paused, its clients wait for the next leader instead of failing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FrontPooler {
    /// The host of its admin console.
    pub host: String,
    /// The port of its admin console.
    pub port: u64,
    /// The user that logs in to its admin console.
    pub admin_user: String,
    /// The databases that lead to the leader. `*` stands for all.
    pub databases: Vec<String>,
    /// The configuration of that HAProxy.
    pub proxy_file: String,
}

/// A server of a running HAProxy through which clients read from a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadServer {
    /// The member that the server leads to.
    pub member: String,
    /// `BACKEND/SERVER`
    pub name: String,
    /// The path of HAProxy's socket.
    pub socket: String,
}

impl ClusterSnapshot {
    /// A server that somebody has taken out of service is left out, because a plan must not put it back.
    pub fn read_servers(&self) -> Vec<ReadServer> {
        let mut found = Vec::new();
        for (file, backend) in self.backends().filter(|(_, backend)| !asks_for_the_leader(backend)) {
            let Some((running, Some(socket))) = self.running_servers(file) else { continue };
            for state in
                running.iter().filter(|it| it.backend == backend.name && ["UP", "DOWN"].contains(&it.status.as_str()))
            {
                let server = backend.servers.iter().find(|server| server.name == state.name);
                let member = self
                    .member_names()
                    .into_iter()
                    .find(|member| server.is_some_and(|it| self.is_server_of(it, member)));
                found.extend(member.map(|member| ReadServer {
                    member: member.to_owned(),
                    name: format!("{}/{}", state.backend, state.name),
                    socket: socket.to_owned(),
                }));
            }
        }
        found
    }

    /// The servers of the HAProxy with this file, and its socket if they were read there.
    fn running_servers(&self, file: &str) -> Option<(Vec<ServerState>, Option<&str>)> {
        let state = self.probes.tools_of("haproxy_state").find(|facts| facts["file"] == file)?;
        Some((Vec::deserialize(&state["servers"]).ok()?, state["socket"].as_str()))
    }
    /// Whether the running HAProxy sends writes to this member and to no other; `None`: its state was not read.
    pub fn proxy_leads_to(&self, member: &str) -> Option<bool> {
        let each = self.write_backends().filter_map(|(file, backend)| {
            let (running, _) = self.running_servers(file)?;
            let is_up = |server: &Server| {
                running.iter().any(|it| it.backend == backend.name && it.name == server.name && it.status == "UP")
            };
            Some(backend.servers.iter().all(|server| is_up(server) == self.is_server_of(server, member)))
        });
        each.reduce(|one, other| one && other)
    }

    /// A pooler behind the proxy is none of these, because its clients cannot move to another member. In session mode, PAUSE would never end.
    pub fn front_poolers(&self) -> Vec<FrontPooler> {
        let is_read = self.leader().is_some_and(|leader| self.proxy_leads_to(leader) == Some(true));
        let poolers = self.probes.tools_of("pgbouncer").filter(|facts| is_read && facts["pools_transactions"] == true);
        poolers
            .filter_map(|facts| self.write_backends().find_map(|(file, backend)| self.in_front(facts, file, &backend)))
            .collect()
    }

    /// Whether a PgBouncer reaches this cluster through its HAProxy.
    pub(crate) fn is_behind(&self, pooler: &Value) -> bool {
        self.backends().any(|(_, backend)| !self.databases_at(pooler, &backend).is_empty())
    }

    /// The databases of a PgBouncer that lead to a port of this backend. The leader's own port on the same host is none.
    fn databases_at(&self, pooler: &Value, backend: &Backend) -> Vec<String> {
        let own_port = self.leader().and_then(|leader| self.postgres_endpoint(leader)).map_or(5432, |it| it.port);
        let leads_to_proxy = |database: &&Value| {
            let is_local = database["port"] == own_port && database["hosts"][0].as_str().is_none_or(is_loopback);
            !is_local && backend.ports.iter().any(|port| database["port"] == *port)
        };
        let databases = pooler["databases"].as_array().into_iter().flatten().filter(leads_to_proxy);
        databases.filter_map(|database| Some(database["name"].as_str()?.to_owned())).collect()
    }

    fn in_front(&self, pooler: &Value, proxy_file: &str, backend: &Backend) -> Option<FrontPooler> {
        let addresses = pooler["listen_addresses"].as_array()?.iter().filter_map(Value::as_str);
        let host = addresses.into_iter().find(|host| !["*", "0.0.0.0", "::"].contains(host)).unwrap_or("127.0.0.1");
        Some(FrontPooler {
            host: host.to_owned(),
            port: pooler["listen_port"].as_u64()?,
            admin_user: pooler["admin_user"].as_str()?.to_owned(),
            databases: Some(self.databases_at(pooler, backend)).filter(|it| !it.is_empty())?,
            proxy_file: proxy_file.to_owned(),
        })
    }

    fn write_backends(&self) -> impl Iterator<Item = (&str, Backend)> {
        self.backends().filter(|(_, backend)| asks_for_the_leader(backend))
    }

    /// The backends of this cluster, each with its file.
    fn backends(&self) -> impl Iterator<Item = (&str, Backend)> {
        let files = self
            .probes
            .tools_of("haproxy")
            .filter_map(|facts| Some((facts["file"].as_str()?, Vec::<Backend>::deserialize(&facts["backends"]).ok()?)));
        let backends = files.flat_map(|(file, backends)| backends.into_iter().map(move |backend| (file, backend)));
        backends.filter(|(_, backend)| {
            let is_ours = |server| self.member_names().into_iter().any(|member| self.is_server_of(server, member));
            backend.servers.iter().any(is_ours)
        })
    }

    fn is_server_of(&self, server: &Server, member: &str) -> bool {
        self.api_endpoint(member).is_some_and(|api| {
            server.check.port == Some(api.port)
                && server.check.host.as_deref().is_some_and(|it| is_same_host(it, &api.host))
        })
    }
}
