//! Claims in words and in JSON, for `status`, plans and the report.

use std::collections::BTreeSet;

use serde::Serialize;

use patrolint_logs::terms::FailedPromotion;
use patrolint_model::claim::Claim;
use patrolint_model::probe::FailedLogin;
use patrolint_model::source_map::one_line;
use patrolint_model::unknown::{Unknown, UnknownKind};

use crate::claims::{Claims, FailedTest, MissingTest, Standing};
use crate::document::Cell;
use crate::document::palette::Tone;
use crate::phrase::listed;

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
#[expect(missing_docs, reason = "a comment would become a part of the published schema")]
pub struct ClaimDocument<'a> {
    /// Of a switchover: request, shutdown, writes, clients, replicas, archiving or restart. Of a restore or a major upgrade:
    /// repository, backup, wal, programs, extensions, patroni, configuration, databases, space, members or archiving.
    pub claim: &'static str,
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["shown", "refuted", "not_shown", "not_applicable"])))]
    pub standing: &'static str,
    pub statement: String,
    pub evidence: Option<String>,
    /// The rules that speak against it.
    pub codes: &'a [String],
}

/// Why a server was not read. Leaving it out is offered only if the failure says nothing about the server's clients.
pub fn unread_server(FailedLogin { kind, reason }: &FailedLogin) -> String {
    if kind.concerns_all_clients() { reason.clone() } else { format!("{reason}. To check only Patroni, use --no-sql") }
}

impl Claims {
    /// The standing of each claim, and its sentence. There are none if nothing but Patroni was read.
    pub fn rows(&self) -> Vec<(Cell, String)> {
        let row = |(claim, standing): &(Claim, Standing)| {
            let word = match standing {
                Standing::NotApplicable => return None,
                Standing::Shown => Tone::Good.of("yes"),
                Standing::Refuted(_) => Tone::Bad.of("NO"),
                _ => Tone::Open.of("not shown"),
            };
            let evidence = evidence(*claim, standing).map(|text| format!(" ({text})")).unwrap_or_default();
            Some((word, one_line(&format!("{}{evidence}", self.statement(*claim))).into_owned()))
        };
        if self.is_only_of_patroni() { Vec::new() } else { self.standings.iter().filter_map(row).collect() }
    }

    /// The field `claims` of a JSON report.
    pub fn json(&self) -> Vec<ClaimDocument<'_>> {
        let documents = self.standings.iter().map(|(claim, standing)| {
            let (name, codes) = match standing {
                Standing::NotApplicable => ("not_applicable", &[][..]),
                Standing::Shown => ("shown", &[][..]),
                Standing::NotTried(_) | Standing::Failed(_) => ("not_shown", &[][..]),
                Standing::Doubted(codes) => ("not_shown", &codes[..]),
                Standing::Refuted(codes) => ("refuted", &codes[..]),
            };
            let blocker = self.first_blocker(*claim).map(|problem| problem.message.clone());
            let (statement, evidence) = (self.statement(*claim), blocker.or_else(|| evidence(*claim, standing)));
            ClaimDocument { claim: claim.name(), standing: name, statement, evidence, codes }
        });
        documents.collect()
    }

    /// The sentence on how many claims are shown, unless nothing but Patroni was read.
    pub fn tally(&self) -> Option<String> {
        let rows = self.rows();
        match (rows.iter().filter(|(standing, _)| standing.tone() == Tone::Good).count(), rows.len()) {
            (_, 0) => None,
            (shown, all) if shown == all => Some(format!("All {all} checks passed.")),
            (shown, all) => Some(format!("{shown} of {all} checks passed; -v shows the others.")),
        }
    }

    /// The sentence on how far a GO reaches, unless every claim is shown.
    pub fn reach(&self) -> Option<String> {
        let open = self.standings.iter().filter(|(_, standing)| Standing::Shown < *standing);
        let topics = Vec::from_iter(open.map(|(claim, _)| topic(*claim).to_owned()));
        match topics.as_slice() {
            [] => None,
            _ if self.is_only_of_patroni() => Some("PostgreSQL and its clients were not checked.".to_owned()),
            topics => Some(format!("This does not cover {}.", listed(topics))),
        }
    }

    /// The tests that were tried and gave no result. Each takes an all-clear away.
    pub fn gaps(&self) -> Vec<Unknown> {
        let failed =
            self.standings.iter().filter_map(|(_, it)| if let Standing::Failed(test) = it { Some(test) } else { None });
        let gap = |test: &FailedTest| {
            let (input, reason) = match test {
                FailedTest::Postgresql { member, login: FailedLogin { reason, .. }, other_host: Some(host) } => (
                    format!("PostgreSQL on {member}"),
                    format!(
                        "{reason}. Replicas would connect to {host}, too, which is not the host of its REST API. \
                         Check postgresql.connect_address on {member}"
                    ),
                ),
                FailedTest::Postgresql { member, login, .. } => {
                    (format!("PostgreSQL on {member}"), unread_server(login))
                }
                FailedTest::ReplicationLogin { member } => (
                    format!("the replication login at {member}"),
                    "it failed; check the firewall, and the TLS settings of that role".to_owned(),
                ),
                FailedTest::RestApi { member } => (
                    format!("the REST API of {member}"),
                    "it did not answer, and Patroni promotes only a member that does".to_owned(),
                ),
                FailedTest::Promotion { member, failure: FailedPromotion::Unexplained } => (
                    format!("the last promotion of {member}"),
                    "the logs do not show that it became the primary. Add the whole log, or test its pre_promote script"
                        .to_owned(),
                ),
                FailedTest::Promotion { member, failure: FailedPromotion::Cancelled } => (
                    format!("the pre_promote script of {member}"),
                    "it cancelled the last promotion in the logs. Once you have repaired it, leave these logs out"
                        .to_owned(),
                ),
                FailedTest::ClientLogin { address, reason } => {
                    (format!("the clients' login at {address}"), reason.clone())
                }
            };
            Unknown::new(input, UnknownKind::NotChecked, reason)
        };
        BTreeSet::from_iter(failed).into_iter().map(gap).collect()
    }

    /// The checks that were not made, which `--strict` does not let pass.
    pub fn strict_gaps(&self) -> impl Iterator<Item = Unknown> {
        self.unread_checks().iter().map(|(claim, reason)| {
            Unknown::new(format!("the check \"{}\"", self.statement(*claim)), UnknownKind::NotChecked, reason)
        })
    }

    fn is_only_of_patroni(&self) -> bool {
        let mut others = self.standings.iter().filter(|(claim, _)| *claim != Claim::Request);
        others.all(|(_, standing)| matches!(standing, Standing::NotTried(MissingTest::Postgresql(_))))
    }

    fn statement(&self, claim: Claim) -> String {
        match claim {
            Claim::Request => "Patroni accepts the request".to_owned(),
            Claim::Shutdown => format!("{} stops promptly", self.leader),
            Claim::Writes => match self.candidates.as_slice() {
                [candidate] => format!("{candidate} takes writes"),
                _ => "Each candidate takes writes".to_owned(),
            },
            Claim::Clients => "Today's clients get in".to_owned(),
            Claim::Replicas => "Replicas follow".to_owned(),
            Claim::Archiving => "Archiving continues".to_owned(),
            Claim::Restart => format!("{} comes back", self.leader),
            Claim::Repository => "The repository is this cluster's".to_owned(),
            Claim::Backup => "A backup leads to the target".to_owned(),
            Claim::Wal => "The archive lists the WAL".to_owned(),
            Claim::Programs => "Every member has the programs".to_owned(),
            Claim::Extensions => "Every member has the extensions".to_owned(),
            Claim::Patroni => "Patroni supports the new version".to_owned(),
            Claim::Configuration => "The configuration suits the new version".to_owned(),
            Claim::Databases => "pg_upgrade accepts the databases".to_owned(),
            Claim::Space => "There is room for the data".to_owned(),
            Claim::Members => "Every member stops and starts again".to_owned(),
        }
    }
}

fn topic(claim: Claim) -> &'static str {
    match claim {
        Claim::Request => "Patroni's decision",
        Claim::Shutdown => "the leader's shutdown",
        Claim::Writes => "writes on the candidate",
        Claim::Clients => "the clients",
        Claim::Replicas => "replication",
        Claim::Archiving => "archiving",
        Claim::Restart => "the leader's restart",
        Claim::Repository => "the repository",
        Claim::Backup => "the backup",
        Claim::Wal => "the archived WAL",
        Claim::Programs => "the programs",
        Claim::Extensions => "the extensions",
        Claim::Patroni => "Patroni's release",
        Claim::Configuration => "the configuration",
        Claim::Databases => "the databases",
        Claim::Space => "disk space",
        Claim::Members => "the members' restart",
    }
}

fn evidence(claim: Claim, standing: &Standing) -> Option<String> {
    Some(match standing {
        Standing::NotApplicable => "the leader does not archive".to_owned(),
        Standing::Shown => proof(claim)?.to_owned(),
        Standing::Refuted(codes) if codes.is_empty() => return None,
        Standing::Refuted(codes) | Standing::Doubted(codes) => format!("see {}", codes.join(", ")),
        Standing::Failed(FailedTest::Postgresql { member, .. }) => format!("{member} could not be read"),
        Standing::Failed(FailedTest::ReplicationLogin { .. }) => "the replication login failed".to_owned(),
        Standing::Failed(FailedTest::ClientLogin { address, .. }) => format!("the login at {address} failed"),
        Standing::Failed(FailedTest::RestApi { member }) => format!("the REST API of {member} did not answer"),
        Standing::Failed(FailedTest::Promotion { member, failure }) => match failure {
            FailedPromotion::Cancelled => format!("the last promotion of {member} failed"),
            FailedPromotion::Unexplained => format!("the last promotion of {member} may have failed"),
        },
        Standing::NotTried(missing) => match missing {
            MissingTest::Check(reason) => reason.clone(),
            MissingTest::Fact => "a fact is missing".to_owned(),
            MissingTest::ClientLogin => "needs --client-dsn, with haproxy.cfg or all hosts".to_owned(),
            MissingTest::Route { address, has_proxy_file: true } => {
                format!("the login at {address} was not tried at the servers behind HAProxy")
            }
            MissingTest::Route { address, .. } => {
                format!("where {address} will lead is unknown; add haproxy.cfg, if any")
            }
            MissingTest::ServerKeyword(server) => format!("HAProxy's server {server} has an unknown keyword"),
            MissingTest::Hook(hook) => format!("patrolint does not run {}; test it yourself", hook.name()),
            MissingTest::Configuration(member, hook) => {
                format!("add --ssh to see if {member} has a {} script", hook.name())
            }
            MissingTest::ProxyState => "HAProxy's running state was not read".to_owned(),
            MissingTest::ProxySocket => "only HAProxy's socket shows a replica in DRAIN".to_owned(),
            MissingTest::Role(role) => format!("add a --client-dsn for {role}"),
            MissingTest::Outgoing => "check that foreign servers and publishers admit it".to_owned(),
            MissingTest::ReplicationLogin(member) => format!("add --ssh to try the login from {member}"),
            MissingTest::ArchiveCommand(member) => {
                format!("patrolint cannot follow archive_command; test it on {member}")
            }
            MissingTest::Firewall(member) => {
                format!("some connect directly, and only root can read the firewall of {member}")
            }
            MissingTest::Repository(member) => format!("pgbackrest info gave no answer on {member}; try it there"),
            MissingTest::RepositoryHost(member) => format!("check that the repository's host knows {member}"),
            MissingTest::Databases(member) => format!("not every database on {member} was logged in to"),
            MissingTest::HostName(name) => format!("the name {name} in pg_hba.conf was not resolved there"),
            MissingTest::PoolerRetry(address) => format!("the pooler at {address} has just lost its server; try again"),
            MissingTest::InPod => "needs a capture from inside each pod".to_owned(),
            MissingTest::Comparison => "only a live run with --ssh compares the hosts".to_owned(),
            MissingTest::Progress => "add --sql-sample 1 to watch its WAL receivers".to_owned(),
            MissingTest::Host(member) => format!("add --ssh to read the host of {member}"),
            MissingTest::Queries(member) => format!("not all queries ran on {member}"),
            MissingTest::Postgresql(member) => format!("PostgreSQL on {member} was not read"),
        },
    })
}

fn proof(claim: Claim) -> Option<&'static str> {
    Some(match claim {
        Claim::Shutdown => "no archiver or WAL receiver is stuck",
        Claim::Writes => "no setting that matters differs",
        Claim::Clients => "pg_hba admits them; a login works",
        Claim::Replicas => "each can log in from its own host",
        Claim::Archiving => "its settings and files are in place",
        Claim::Restart => "its files and libraries are in place",
        _ => return None,
    })
}
