//! Whether each claim of a plan is shown, refuted or not shown. A finding speaks against a claim, but only a test that passed shows one.

mod rebuild;
pub mod writers;

use std::collections::BTreeMap;

use serde_json::{Value, json};

use patrolint_decision::prediction::Verdict;
use patrolint_evidence::snapshot::hooks::Hook;
use patrolint_evidence::snapshot::{ClusterSnapshot, RestAnswer};
use patrolint_evidence::tools::{is_loopback, is_other_host};
use patrolint_formats::dump::DcsKind;
use patrolint_logs::terms::FailedPromotion;
use patrolint_model::claim::Claim;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::probe::{BACKUP_ACCESS, FailedLogin, Probe};
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;

/// From the best to the worst.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Standing {
    NotApplicable,
    Shown,
    /// A test was not tried, which limits a GO.
    NotTried(MissingTest),
    /// These rules warn, but do not block.
    Doubted(Vec<String>),
    /// A test was tried and gave no result, which prevents a GO.
    Failed(FailedTest),
    /// These rules block. There is none if Patroni itself refuses, or if a check of the plan blocks.
    Refuted(Vec<String>),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MissingTest {
    /// A fact that Patroni's decision or a step depends on.
    Fact,
    /// A login at the clients' address for the candidate.
    ClientLogin,
    /// The same, if this address was given and leads only to the present leader.
    Route {
        address: String,
        has_proxy_file: bool,
    },
    /// What an unknown keyword on the line of this server of HAProxy does.
    ServerKeyword(String),
    /// A run of the user's script.
    Hook(Hook),
    /// The member's configuration file, which can name such a script.
    Configuration(String, Hook),
    /// The state of a running HAProxy.
    ProxyState,
    /// The same from its socket, because its statistics page does not show a replica in DRAIN.
    ProxySocket,
    /// A login as this role, which is connected now.
    Role(String),
    /// A connection from the candidate to the servers that the leader connects to.
    Outgoing,
    /// The replication login of this member at the candidate, from its own host.
    ReplicationLogin(String),
    /// Watching whether the WAL consumers advance.
    Progress,
    /// A run of `archive_command` on this member, which is a script or not understood.
    ArchiveCommand(String),
    /// A request to the backup repository from this member's host.
    Repository(String),
    /// A look at the configuration of the repository's host, which has to know this member.
    RepositoryHost(String),
    /// A login to each database of this member.
    Databases(String),
    /// The lookup of this host name in the candidate's `pg_hba.conf`, on its own host.
    HostName(String),
    /// Another login at the pooler at this address, which has just lost its server.
    PoolerRetry(String),
    /// A look at this member's firewall, which clients reach from hosts on which no login was tried.
    Firewall(String),
    /// A comparison of secret values between the hosts, which captures do not allow.
    Comparison,
    Host(String),
    /// A test that needs patrolint in a member's pod.
    InPod,
    /// Some of the queries on this member.
    Queries(String),
    Postgresql(String),
    /// A check of a restore or a major upgrade, with the reason why it was not made.
    Check(String),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FailedTest {
    ClientLogin {
        address: String,
        reason: String,
    },
    ReplicationLogin {
        member: String,
    },
    RestApi {
        member: String,
    },
    /// The logs show that the member's last promotion did not make it the primary.
    Promotion {
        member: String,
        failure: FailedPromotion,
    },
    /// `other_host` is the host that the member publishes for PostgreSQL, if its REST API is on another one.
    Postgresql {
        member: String,
        login: FailedLogin,
        other_host: Option<String>,
    },
}

/// The claims of one switchover, restore or major upgrade. With several possible candidates, each claim has the worst standing.
#[derive(Clone, Debug, Default)]
pub struct Claims {
    pub(crate) leader: String,
    pub(crate) candidates: Vec<String>,
    pub(crate) standings: Vec<(Claim, Standing)>,
    /// What the checks of a plan have found, each with the claim that it speaks against. An error blocks the plan.
    problems: Vec<(Claim, Problem)>,
    /// The checks that were not made, each with the reason.
    unread: Vec<(Claim, String)>,
    /// The facts that the steps need, each with how to get it.
    missing_facts: Vec<(Claim, String, String)>,
}

impl Claims {
    /// `request` is what Patroni would do. Without a leader or a candidate there are no claims.
    pub fn of(cluster: &ClusterSnapshot, problems: &[Problem], candidates: &[String], request: Verdict) -> Self {
        let Some(leader) = cluster.leader() else { return Self::default() };
        let candidates = Vec::from_iter(candidates.iter().filter(|name| *name != leader).cloned());
        let worst = |claim| {
            let each = candidates.iter().map(|candidate| Switchover { cluster, problems, leader, candidate, request });
            Some((claim, each.map(|switchover| switchover.standing(claim)).max()?))
        };
        Self {
            leader: leader.to_owned(),
            standings: Claim::OF_SWITCHOVER.into_iter().filter_map(worst).collect(),
            candidates,
            ..Self::default()
        }
    }
}

/// For each member, how many problems and how many notes speak against it as the next leader.
pub fn flaws(cluster: &ClusterSnapshot, problems: &[Problem]) -> BTreeMap<String, (usize, usize)> {
    let is_unread = |name: &&str| cluster.probes.unreached.contains_key(*name) || is_silent(cluster, name);
    let unread = cluster.member_names().into_iter().filter(is_unread);
    let mut flaws = BTreeMap::from_iter(unread.map(|name| (name.to_owned(), (usize::MAX, 0))));
    flaws.extend(cluster.failed_promotions.keys().map(|name| (name.clone(), (usize::MAX, 0))));
    for problem in problems.iter().filter(|problem| !problem.against.is_empty()) {
        let Some(member) = &problem.member else { continue };
        let (serious, notes) = flaws.entry(member.clone()).or_default();
        let count = if problem.severity == Severity::Note { notes } else { serious };
        *count = count.saturating_add(1);
    }
    flaws
}

/// Whether a member's REST API was asked in vain, and the user has stated nothing about that member instead.
fn is_silent(cluster: &ClusterSnapshot, member: &str) -> bool {
    matches!(cluster.rest.get(member), Some(RestAnswer::Unreachable { .. }))
        && !cluster.assumed.iter().any(|fact| fact.members().iter().any(|name| *name == member))
}

struct Switchover<'a> {
    cluster: &'a ClusterSnapshot,
    problems: &'a [Problem],
    leader: &'a str,
    candidate: &'a str,
    request: Verdict,
}

/// A test has passed, or this is the standing of its claim instead.
type Tested<T = ()> = Result<T, Standing>;

impl Switchover<'_> {
    fn standing(&self, claim: Claim) -> Standing {
        let (mut blocking, mut doubting) = (Vec::new(), Vec::new());
        for problem in self.problems.iter().filter(|problem| Severity::Warning <= problem.severity) {
            let mut voided = problem.voided().into_iter().filter(|it| match it.guarantee {
                Guarantee::Candidate | Guarantee::Writes => {
                    it.denies(it.guarantee, self.candidate)
                        && claim == problem.against.first().copied().unwrap_or(Claim::Writes)
                }
                Guarantee::Shutdown => claim == Claim::Shutdown && it.denies(it.guarantee, self.leader),
                Guarantee::Restart => claim == Claim::Restart && it.denies(it.guarantee, self.leader),
                _ => false,
            });
            let is_near = problem.member.as_deref().is_none_or(|name| name == self.leader || name == self.candidate);
            // The user can have accepted a blocker, and a warning on a restart is none.
            let is_in_force =
                self.cluster.voided.iter().any(|it| it.code == problem.code && it.guarantee != Guarantee::NoDataLoss);
            let codes = match voided.next() {
                // That the leader takes no writes does not prove that the candidate will not.
                Some(it)
                    if it.guarantee == Guarantee::Writes
                        && problem.against.is_empty()
                        && problem.member.as_deref() == Some(self.leader) =>
                {
                    &mut doubting
                }
                Some(it) if is_in_force && (it.is_error || it.guarantee != Guarantee::Restart) => &mut blocking,
                Some(_) => &mut doubting,
                None if is_near && problem.voids.is_empty() && problem.against.contains(&claim) => &mut doubting,
                None => continue,
            };
            codes.extend((!codes.contains(&problem.code)).then(|| problem.code.clone()));
        }
        let has_pods = self.cluster.dcs.as_ref().is_some_and(|dcs| dcs.kind == DcsKind::Kubernetes);
        let tested = match self.test(claim) {
            Ok(()) => Standing::Shown,
            Err(Standing::NotTried(
                MissingTest::Host(_) | MissingTest::Configuration(..) | MissingTest::ReplicationLogin(_),
            )) if has_pods => Standing::NotTried(MissingTest::InPod),
            Err(standing) => standing,
        };
        match (blocking.is_empty(), doubting.is_empty()) {
            (false, _) => Standing::Refuted(blocking),
            (true, false) => tested.max(Standing::Doubted(doubting)),
            (true, true) => tested,
        }
    }

    fn test(&self, claim: Claim) -> Tested {
        match claim {
            Claim::Request => match self.request {
                Verdict::Accepted if is_silent(self.cluster, self.candidate) => {
                    Err(Standing::Failed(FailedTest::RestApi { member: self.candidate.to_owned() }))
                }
                Verdict::Accepted => Ok(()),
                Verdict::Refused => Err(Standing::Refuted(Vec::new())),
                Verdict::Depends => Err(Standing::NotTried(MissingTest::Fact)),
            },
            Claim::Shutdown => {
                let leader = self.sql(self.leader, &["senders", "archive_backlog"])?;
                // A probe that does not ask for `written` has watched only the logical senders.
                // A short watch leaves out the receivers that report only every few seconds.
                let left_out = leader.field("progress", "left_out").as_array();
                let is_watched = |sender: &Value| {
                    leader.sections.contains_key("progress")
                        && left_out.is_none_or(|pids| !pids.contains(&sender["pid"]))
                        && (sender["is_logical"] == true || sender.get("written").is_some())
                };
                let mut senders = leader.sections["senders"].as_array().into_iter().flatten();
                need(senders.all(|sender| sender["lag_bytes"] == 0 || is_watched(sender)), MissingTest::Progress)?;
                self.has_no(Hook::BeforeStop, self.leader)
            }
            Claim::Writes if self.cluster.failed_promotions.contains_key(self.candidate) => {
                let failure = self.cluster.failed_promotions[self.candidate];
                Err(Standing::Failed(FailedTest::Promotion { member: self.candidate.to_owned(), failure }))
            }
            Claim::Writes => {
                // Only a probe that has `clients` is new enough for a comparison of all settings.
                self.sql(self.candidate, &["settings", "file_settings", "recovery", "clients"])?;
                let leader = self.sql(self.leader, &["settings", "file_settings", "extensions"])?;
                let mut servers =
                    leader.sections.get("foreign_servers").and_then(Value::as_array).into_iter().flatten();
                let is_remote = |server: &Value| {
                    server["host"].as_str().is_some_and(|host| !is_loopback(host) && !host.starts_with('/'))
                };
                need(
                    !servers.any(is_remote) && leader.field("subscriptions", "enabled").as_u64().unwrap_or(0) == 0,
                    MissingTest::Outgoing,
                )?;
                self.has_no(Hook::PrePromote, self.candidate)?;
                self.databases()
            }
            Claim::Clients => {
                let by_hba = self.sql(self.candidate, &["access"]).and(self.sql(self.leader, &["clients", "access"]));
                let logins = self.client_logins().err();
                let others = [self.connected_clients().err(), self.host_names().err()].into_iter().flatten().max();
                by_hba.err().max(logins).max(others).map_or(Ok(()), Err)
            }
            Claim::Replicas => {
                let candidate = self.sql(self.candidate, &[])?;
                let members = self.cluster.member_names();
                let replicas = members.iter().copied().filter(|name| *name != self.candidate);
                let mut logins =
                    replicas.map(|name| (name, self.cluster.probes.replication_login(name, self.candidate)));
                let is_admitted = logins.clone().all(|(_, result)| result == Some("ok"));
                if !is_admitted && candidate.field("logins", "replication")["result"] == "other" {
                    return Err(Standing::Failed(FailedTest::ReplicationLogin { member: self.candidate.to_owned() }));
                }
                self.sql(self.candidate, &["slots", "hba"]).and(self.sql(self.leader, &["slots"]))?;
                logins.try_for_each(|(name, result)| {
                    need(result == Some("ok"), MissingTest::ReplicationLogin(name.to_owned()))
                })
            }
            Claim::Archiving => {
                if self.sql(self.leader, &["settings"])?.field("settings", "archive_mode")["setting"] == "off" {
                    return Err(Standing::NotApplicable);
                }
                self.sql(self.candidate, &["settings"])?;
                self.host(self.candidate).and(self.host(self.leader))?;
                let is_marked = |member: &&str| {
                    let scripts = self
                        .cluster
                        .probes
                        .hosts
                        .get(*member)
                        .and_then(|host| host.sections.get("scripts")?.as_array());
                    scripts.into_iter().flatten().any(|entry| entry["what"] == "mark")
                };
                let has_command = self.sql(self.leader, &[])?.field("settings", "archive_command")["setting"] != "";
                need(!has_command || [self.leader, self.candidate].iter().all(is_marked), MissingTest::Comparison)?;
                let host = &self.cluster.probes.hosts[self.candidate].sections;
                let mut scripts = host.get("scripts").and_then(Value::as_array).into_iter().flatten();
                let is_copy = scripts.any(|entry| entry["what"] == "archive_command" && entry["need"] == "create");
                need(
                    !has_command || is_copy || host.contains_key("archive"),
                    MissingTest::ArchiveCommand(self.candidate.to_owned()),
                )?;
                self.repository()
            }
            Claim::Restart => {
                self.sql(self.leader, &["file_errors", "hba"])?;
                self.host(self.leader)
            }
            _ => Err(Standing::NotApplicable),
        }
    }

    /// The probe of a member, if it has these sections whole.
    fn sql(&self, member: &str, sections: &[&str]) -> Tested<&Probe> {
        let (probes, name) = (&self.cluster.probes, || member.to_owned());
        if let Some(login) = probes.unreached.get(member) {
            let endpoints = self.cluster.postgres_endpoint(member).zip(self.cluster.api_endpoint(member));
            let other_host =
                endpoints.filter(|(own, api)| is_other_host(&own.host, &api.host)).map(|(own, _)| own.host);
            return Err(Standing::Failed(FailedTest::Postgresql { member: name(), login: login.clone(), other_host }));
        }
        let probe = probes.sql.get(member).ok_or_else(|| Standing::NotTried(MissingTest::Postgresql(name())))?;
        let is_whole = |section: &&str| probe.sections.contains_key(*section) && !probe.errors.contains_key(*section);
        need(sections.iter().all(is_whole), MissingTest::Queries(name())).map(|()| probe)
    }

    /// A standby has the leader's catalogs, but a database can need a locale, a library or a file that only the leader has.
    fn databases(&self) -> Tested {
        let probe = self.sql(self.candidate, &[])?;
        let names = |section, field| probe.field(section, field).as_array().map_or(&[][..], Vec::as_slice);
        // The probe itself has logged in to one of them.
        let (all, opened) = (names("server", "databases"), names("database_logins", "opened"));
        let is_tried = all.len() <= 1 || all.iter().all(|name| opened.contains(name));
        need(is_tried, MissingTest::Databases(self.candidate.to_owned()))
    }

    /// Whether the candidate's host has resolved every name in the lines of `pg_hba.conf` that can admit a client.
    fn host_names(&self) -> Tested {
        let lines = self.sql(self.candidate, &[])?.field("access", "lines").as_array().into_iter().flatten();
        let is_open = |line: &&Value| {
            line["netmask"].is_null() && line["resolved"].is_null() && line["databases"] != json!(["replication"])
        };
        let mut names = lines.filter(is_open).filter_map(|line| line["address"].as_str());
        match names.find(|name| !["all", "samehost", "samenet"].contains(name)) {
            Some(name) => need(false, MissingTest::HostName(name.to_owned())),
            None => Ok(()),
        }
    }

    /// The files of a repository on another host or in a bucket do not show that the candidate gets there.
    fn repository(&self) -> Tested {
        let (probes, candidate) = (&self.cluster.probes, || self.candidate.to_owned());
        let entries = probes.hosts.get(self.candidate).and_then(|host| host.sections.get("archive")?.as_array());
        let has = |field: &str| entries.into_iter().flatten().any(|entry| !entry[field].is_null());
        if !has("stanza") || (has("repository") && !has("has_repository_host")) {
            return Ok(());
        }
        let access = probes.tools_of(BACKUP_ACCESS).find(|facts| facts["member"] == self.candidate);
        let access = access.unwrap_or(&Value::Null);
        need(access["result"] == "ok", MissingTest::Repository(candidate()))?;
        let is_known = !has("has_repository_host") || access["repository_host"]["knows_member"] == true;
        need(is_known, MissingTest::RepositoryHost(candidate()))
    }

    fn has_no(&self, hook: Hook, member: &str) -> Tested {
        match self.cluster.has_hook(member, hook) {
            Some(has_hook) => need(!has_hook, MissingTest::Hook(hook)),
            None => need(false, MissingTest::Configuration(member.to_owned(), hook)),
        }
    }

    fn host(&self, member: &str) -> Tested {
        let is_read = self.cluster.probes.hosts.get(member).is_some_and(|probe| probe.errors.is_empty());
        need(is_read, MissingTest::Host(member.to_owned()))
    }

    /// Only a login shows that a connected role still has a valid password. A client without a proxy may try every member that runs,
    /// and gives up at one that refuses it.
    fn connected_clients(&self) -> Tested {
        let (cluster, clients) = (self.cluster, &self.sql(self.leader, &["clients"])?.sections["clients"]);
        let clients = clients.as_array().into_iter().flatten().filter(|client| client["is_idle_psql"] != true);
        let mut direct =
            clients.clone().filter_map(|client| client["address"].as_str()).filter(|it| cluster.is_direct_client(it));
        if direct.clone().next().is_some() {
            for member in cluster.probes.unreached.keys().filter(|member| cluster.started_at(member).is_some()) {
                self.sql(member, &[])?;
            }
        }
        let tried = Vec::from_iter(cluster.probes.tools_of("dsn").filter_map(|dsn| dsn["user"].as_str()));
        let untried = clients
            .filter_map(|client| client["user"].as_str())
            .find(|role| !tried.is_empty() && !tried.contains(role));
        untried.map_or(Ok(()), |role| need(false, MissingTest::Role(role.to_owned())))?;
        let has_firewall =
            cluster.probes.hosts.get(self.candidate).is_some_and(|it| it.sections.contains_key("firewall"));
        let is_tried = |address: &str| cluster.probes.tools_of("dsn").any(|dsn| dsn["seen_as"] == address);
        need(has_firewall || direct.all(is_tried), MissingTest::Firewall(self.candidate.to_owned()))
    }

    /// One login does not show that a pooler at this address has room for all clients.
    fn pooler(&self, address: &str) -> Tested {
        if self.cluster.postgres_endpoint(self.candidate).is_none_or(|own| address.ends_with(&format!(":{}", own.port)))
        {
            return Ok(());
        }
        self.host(self.candidate)?;
        let has = |kind, member: &str| self.cluster.probes.tools_of(kind).any(|facts| facts["member"] == member);
        let is_compared = has("pooler_marks", self.leader) && has("pooler_marks", self.candidate);
        need(is_compared || !has("pooler_access", self.candidate), MissingTest::Comparison)
    }

    /// Several hosts can have tried one login, and only the proxy's host follows it to the candidate.
    fn client_logins(&self) -> Tested {
        let mut best = BTreeMap::new();
        for dsn in self.cluster.probes.tools_of("dsn") {
            let own = self.client_login(dsn).err().unwrap_or(Standing::Shown);
            let known = best.entry((dsn["address"].as_str(), dsn["user"].as_str())).or_insert(own.clone());
            let has_failed = [&own, &*known].iter().any(|it| matches!(it, Standing::Failed(_)));
            *known = if has_failed { own.max(known.clone()) } else { own.min(known.clone()) };
        }
        match best.into_values().max().unwrap_or(Standing::NotTried(MissingTest::ClientLogin)) {
            Standing::Shown => Ok(()),
            standing => Err(standing),
        }
    }

    /// Whether the clients' login has reached the candidate by one of their addresses.
    fn client_login(&self, dsn: &Value) -> Tested {
        let probes = &self.cluster.probes;
        let attempts = || dsn["attempts"].as_array().into_iter().flatten();
        if let Some(reached) = attempts().find(|attempt| attempt["reached"] == self.candidate) {
            let (mut states, is_direct) = (probes.tools_of("haproxy_state").peekable(), reached["backend"].is_null());
            need(is_direct || states.peek().is_some(), MissingTest::ProxyState)?;
            need(is_direct || states.all(|state| state["is_from_page"] != true), MissingTest::ProxySocket)?;
            let backends = probes.tools_of("haproxy").filter_map(|facts| facts["backends"].as_array()).flatten();
            let servers =
                backends.filter(|it| it["name"] == reached["backend"]).filter_map(|it| it["servers"].as_array());
            if let Some(server) = servers.flatten().find(|server| server["has_unknown_keyword"] == true) {
                return need(false, MissingTest::ServerKeyword(server["name"].as_str().unwrap_or_default().to_owned()));
            }
            return self.pooler(reached["address"].as_str().unwrap_or_default());
        }
        let mut own = attempts().filter(|attempt| attempt["member"].as_str().is_none_or(|name| name == self.candidate));
        if let Some(attempt) = own.clone().find(|attempt| attempt["is_waiting"] == true) {
            return need(false, MissingTest::PoolerRetry(attempt["address"].as_str().unwrap_or_default().to_owned()));
        }
        let failure = own.find_map(|attempt| {
            let (address, reason) = (attempt["address"].as_str()?.to_owned(), attempt["error"].as_str()?.to_owned());
            Some(FailedTest::ClientLogin { address, reason })
        });
        let has_proxy_file = probes.tools_of("haproxy").next().is_some();
        let route = |address: &str| MissingTest::Route { address: address.to_owned(), has_proxy_file };
        let missing = dsn["address"].as_str().map_or(MissingTest::ClientLogin, route);
        Err(failure.map_or(Standing::NotTried(missing), Standing::Failed))
    }
}

fn need(is_tested: bool, missing: MissingTest) -> Tested {
    if is_tested { Ok(()) } else { Err(Standing::NotTried(missing)) }
}
