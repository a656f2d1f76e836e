//! Probes of the members' PostgreSQL servers: one session for each member, all at once.

use std::io::ErrorKind;
use std::sync::OnceLock;
use std::time::Duration;

use futures_util::future::join;
use futures_util::{StreamExt as _, stream};
use serde_json::{Map, Value, json};
use tokio::time::{Instant, sleep, sleep_until};

use patrolint_model::postgresql::queries;
use patrolint_model::postgresql::queries::Query;
use patrolint_model::probe::{FORMER_MEMBER, FailedLogin, LoginFailure, Probe, ProbeLayer};

use crate::capture::members::MemberId;
use crate::capture::progress::{Patience, Watch};
use crate::client::OnlineError;
use crate::client::address::Address;
use crate::client::deadline::TimeLimit;
use crate::client::pods::Pods;
use crate::client::postgresql::login::{Login, Parameters};
use crate::client::postgresql::psql::Psql;
use crate::client::postgresql::{Database, Purpose, Server, Session, SqlError};
use crate::connection::postgres_access::PostgresAccess;

/// So many of a member's other databases are read at a time.
const DATABASES_AT_ONCE: usize = 4;

/// A database that is dropped or closed while it is listed gives these errors: `invalid_catalog_name` and
/// `object_not_in_prerequisite_state`.
const SQLSTATES_OF_CLOSED_DATABASE: [&str; 2] = ["3D000", "55000"];

/// The members of the cluster that a server belongs to.
#[derive(Clone, Copy)]
pub(super) struct Peers<'a> {
    pub leader: Option<&'a str>,
    pub names: &'a [String],
}

/// How PostgreSQL is read.
#[derive(Clone, Debug)]
pub struct SqlTarget {
    reader: Login,
    /// The member of the configuration, if the reader is its superuser with its password.
    configured_for: Option<String>,
    /// Patroni's other roles, whose logins are tried.
    replication: Option<Login>,
    rewind: Option<Login>,
    /// The address in the node's own configuration.
    pub(crate) published: Option<Address>,
    /// The member on whose host patrolint runs, with its local addresses.
    pub(crate) own: Option<(String, Vec<Server>)>,
    /// The hosts that the user trusts with the credentials; `all` stands for every member.
    pub trusted_hosts: Vec<String>,
    /// The longest wait for a login or a query.
    pub(crate) limit: TimeLimit,
    /// For how long writes and replication are watched; `None`: they are not.
    pub patience: Option<Patience>,
    /// The time between the two samples; `None`: there is one.
    pub interval: Option<Duration>,
    /// Whether the queries for a major upgrade run, too.
    pub is_thorough: bool,
    /// Set once a member has asked for a password that it is not trusted with.
    withheld: OnceLock<()>,
}

impl SqlTarget {
    /// With `PGUSER`, libpq's variables say who reads. Otherwise Patroni's superuser does.
    ///
    /// # Errors
    ///
    /// The user's: a role has an invalid `sslmode`.
    pub fn new(access: PostgresAccess, is_on_member: bool, limit: TimeLimit) -> Result<Self, OnlineError> {
        let environment = Parameters::default().with_defaults()?;
        let superuser = access.superuser.unwrap_or_default();
        let is_patronis = superuser.get("password").is_some()
            && environment.get("user").is_none_or(|user| Some(user) == superuser.get("user"));
        let reader = match environment.get("user") {
            Some(user) if Some(user) != superuser.get("user") => {
                environment.or(&superuser.without(&["password", "sslcert", "sslkey", "sslpassword"]))
            }
            _ => superuser.or(&environment),
        };
        // These logins are a test of what Patroni has, so no other credentials may stand in.
        let shared = environment.without(&["user", "password", "passfile", "sslcert", "sslkey"]);
        let role = |role: Option<Parameters>| {
            role.filter(|role| role.get("user").is_some()).map(|role| Login::of(&role.or(&shared))).transpose()
        };
        Ok(Self {
            reader: Login::of(&reader)?,
            configured_for: access.member.clone().filter(|_| is_patronis),
            replication: role(access.replication)?,
            rewind: role(access.rewind)?,
            published: access.published,
            own: access.member.filter(|_| is_on_member).map(|member| (member, access.local)),
            trusted_hosts: Vec::new(),
            is_thorough: false,
            limit,
            patience: None,
            interval: None,
            withheld: OnceLock::new(),
        })
    }

    /// The same for another cluster than that of the configuration, whose roles Patroni does not use there.
    pub(crate) fn away_from_members(&self) -> Self {
        Self { own: None, configured_for: None, replication: None, rewind: None, ..self.clone() }
    }

    /// The same with the names of the replication role and the rewind role, whose rights are then read.
    pub fn with_roles(self, roles: &[Option<String>; 2]) -> Self {
        let [replication, rewind] =
            roles.clone().map(|role| Login::of(&Parameters([("user".to_owned(), role?)].into())).ok());
        Self { replication, rewind, ..self }
    }

    /// Whether a member was not read because its address is not trusted.
    pub fn has_withheld(&self) -> bool {
        self.withheld.get().is_some()
    }

    /// Reads one member, whose key publishes `address`.
    pub(super) async fn probe(&self, id: &MemberId, address: Option<&Address>, peers: Peers<'_>) -> Probe {
        let mut probe = Probe { member: Some(id.name.clone()), ..Probe::new(ProbeLayer::Sql) };
        let published = address.map(|address| self.server(address));
        let own = self.own.iter().filter(|(name, _)| *name == id.name).flat_map(|(_, local)| local);
        let mut servers: Vec<&Server> = own.chain(&published).collect();
        // With peer authentication, the socket refuses every user but Patroni's, and the server logs that.
        servers.sort_by_key(|server| self.configured_for.is_some() && server.is_socket_of_another_user());
        let (read, logins) = join(self.read(&servers, peers, &mut probe), self.logins(published.as_ref())).await;
        // Only a login from another member shows whether replicas can follow, so it is kept for a session over ssh.
        if read.is_ok() || self.own.is_some() {
            logins.into_iter().for_each(|(section, value)| probe.add(section, value));
        }
        match read {
            Ok(()) => {}
            Err(SqlError::Withheld) => {
                self.withheld.get_or_init(|| ());
                let host = address.and_then(Address::host_and_port).map_or("HOST", |(host, _)| host);
                let reason = format!("{}; add --sql-trust {host}, or --sql-trust all", SqlError::Withheld);
                probe.failed_login = Some(FailedLogin::new(LoginFailure::Credentials, reason));
            }
            Err(error) => probe.failed_login = Some(FailedLogin::new(error.kind(), error.to_string())),
        }
        probe
    }

    /// Whether the PostgreSQL of a member without a key runs, and in which role. Its address may be another server's by now.
    pub(super) async fn probe_former_member(&self, name: &str, address: Option<&Address>, scope: &str) -> Probe {
        const QUERY: &str = "SELECT json_build_object('in_recovery', pg_is_in_recovery(), 'cluster_name', current_setting('cluster_name'))";
        let published = address.map(|address| self.server(address));
        let own = self.own.iter().filter(|(own, _)| own == name).flat_map(|(_, local)| local);
        let answer = async { self.connect(&Vec::from_iter(own.chain(&published))).await?.1.json(QUERY).await };
        let (runs, in_recovery) = match answer.await {
            Ok(answer) if answer["cluster_name"] == scope => (Some(true), answer["in_recovery"].as_bool()),
            Err(SqlError::Unreachable(ErrorKind::ConnectionRefused)) => (Some(false), None),
            _ => (None, None),
        };
        Probe::of_tool(FORMER_MEMBER, json!({"member": name, "runs": runs, "in_recovery": in_recovery}))
    }

    /// Reads one member with psql in its pod.
    pub(super) async fn probe_pod(&self, pods: &dyn Pods, id: &MemberId, ip: Option<&str>, peers: Peers<'_>) -> Probe {
        let mut probe = Probe { member: Some(id.name.clone()), ..Probe::new(ProbeLayer::Sql) };
        let first =
            Psql { pods, pod: &id.name, user: &self.reader.user, database: &self.reader.database, limit: self.limit };
        if let Err(error) = self.read_sections(&first, Route::Pod(&first), peers, &mut probe).await {
            probe.failed_login = Some(FailedLogin::new(error.kind(), error.to_string()));
        }
        // A session on the socket does not see the address by which pg_hba.conf on the other members knows this one.
        if let Some(Value::Object(server)) = probe.sections.get_mut("server") {
            server.insert("address".to_owned(), ip.into());
        }
        probe
    }

    /// If the configured member has refused Patroni's own password: whether it does so at the address that Patroni uses.
    pub(super) async fn refused_superuser(&self, probe: &Probe) -> Option<Probe> {
        let member = self.configured_for.as_ref().filter(|member| probe.member.as_ref() == Some(member))?;
        probe.failed_login.as_ref().filter(|login| login.kind == LoginFailure::Password)?;
        // With a socket, Patroni's login can depend on its user in the operating system.
        let local = self.own.as_ref().and_then(|(_, local)| local.first()).filter(|it| it.socket_directory.is_none());
        let mut is_local = false;
        if let Some(server) = local {
            let login = Session::open(server, &self.reader, Purpose::Database(&self.reader.database), self.limit).await;
            is_local = login.err() == Some(SqlError::Password);
        }
        let facts = json!({"member": member, "user": self.reader.user, "result": "password", "is_local": is_local});
        Some(Probe::of_tool("superuser_login", facts))
    }

    fn server(&self, address: &Address) -> Server {
        let host = address.host_and_port().map_or("", |(host, _)| host);
        let is_trusted = self.trusted_hosts.iter().any(|it| it == "all" || it.eq_ignore_ascii_case(host));
        Server { address: if is_trusted { address.named_by_user() } else { address.clone() }, socket_directory: None }
    }

    /// The first of a member's addresses that lets the reader in.
    async fn connect<'a>(&self, servers: &[&'a Server]) -> Result<(&'a Server, Session), SqlError> {
        let mut failure = SqlError::NoAddress;
        for server in servers {
            // Only the socket may do without the password.
            if failure == SqlError::Password && server.socket_directory.is_none() {
                continue;
            }
            match Session::open(server, &self.reader, Purpose::Database(&self.reader.database), self.limit).await {
                Ok(session) => return Ok((server, session)),
                // The other addresses lead to the same server.
                Err(error @ SqlError::Timeout(_)) => return Err(error),
                Err(error) if failure != SqlError::Password => failure = error,
                Err(_) => {}
            }
        }
        Err(failure)
    }

    async fn read(&self, servers: &[&Server], peers: Peers<'_>, probe: &mut Probe) -> Result<(), SqlError> {
        let (server, session) = self.connect(servers).await?;
        self.read_sections(&session, Route::Server(server), peers, probe).await?;
        session.certificate.into_iter().for_each(|facts| probe.add("tls", facts));
        Ok(())
    }

    async fn read_sections(
        &self,
        session: &dyn Database,
        route: Route<'_>,
        peers: Peers<'_>,
        probe: &mut Probe,
    ) -> Result<(), SqlError> {
        let mut all = queries::all();
        let first = all.next().expect("probe.sql has sections");
        probe.add(first.section, session.answer(first.text().to_string()).await?);
        let version = probe.field("server", "version_num").as_u64().ok_or(SqlError::Protocol)?;
        let mut permitted = Vec::new();
        for query in all.filter(|it| it.versions().contains(&version) && (self.is_thorough || !it.is_thorough())) {
            match query.privilege().filter(|privilege| probe.field("server", privilege.field()) != true) {
                Some(privilege) => probe.add_error(query.section, privilege.lack()),
                None => permitted.push(query),
            }
        }
        // A standby has the same catalogues as its leader.
        let leads = probe.member.as_deref() == peers.leader || probe.field("server", "in_recovery") == false;
        permitted.retain(|query| leads || !query.is_per_database());
        let started = Instant::now();
        add_answers(probe, self.ask(session, permitted.iter()).await);
        let (names, queries) =
            (self.other_databases(probe), Vec::from_iter(permitted.iter().filter(|it| it.is_per_database())));
        let watch = async {
            if let Some(interval) = self.interval {
                sleep_until(started + self.limit.deadline.cap(interval)).await;
                add_answers(probe, self.ask(session, permitted.iter().filter(|query| query.is_repeated())).await);
            }
            if let Some(patience) = self.patience {
                let (members, deadline) = (peers.names, self.limit.deadline);
                Watch { database: session, queries: &permitted, members, started, patience, deadline }
                    .add_to(probe)
                    .await;
            }
        };
        let (visits, ()) = join(self.visit_databases(route, &names, &queries), watch).await;
        self.add_visits(probe, &names, &queries, visits);
        Ok(())
    }

    async fn ask(&self, session: &dyn Database, queries: impl Iterator<Item = &Query>) -> Answers {
        let literal = |login: &Option<Login>| {
            let name = login.as_ref().map_or("", |login| &login.user);
            format!("E'{}'", name.replace('\\', "\\\\").replace('\'', "''"))
        };
        let (replication, rewind) = (literal(&self.replication), literal(&self.rewind));
        let complete = |query: &Query| {
            // One pass, so that a role's name is never taken for a variable.
            let text = query.text();
            let parts = text.split(":'replication_user'").map(|part| part.replace(":'rewind_user'", &rewind));
            (query.section, parts.collect::<Vec<_>>().join(&replication))
        };
        let (sections, texts): (Vec<_>, Vec<_>) = queries.map(complete).unzip();
        sections.into_iter().zip(session.answers(&texts).await).collect()
    }

    /// The databases besides that of the first session.
    fn other_databases(&self, probe: &Probe) -> Vec<String> {
        let lists = [probe.field("server", "databases"), probe.field("upgrade", "templates")];
        let listed = lists.into_iter().filter_map(Value::as_array).flatten().filter_map(Value::as_str);
        listed.filter(|name| *name != self.reader.database).map(str::to_owned).collect()
    }

    /// Logs in to each database, also on a standby, and asks there what is asked in each. The last ones can be left out for lack of time.
    async fn visit_databases(
        &self,
        route: Route<'_>,
        names: &[String],
        queries: &[&Query],
    ) -> Vec<Result<Answers, SqlError>> {
        let visits = stream::iter(names).map(async |name| self.visit_database(route, name, queries).await);
        visits.buffered(DATABASES_AT_ONCE).take_until(sleep(self.limit.now())).collect().await
    }

    fn add_visits(
        &self,
        probe: &mut Probe,
        names: &[String],
        queries: &[&Query],
        visits: Vec<Result<Answers, SqlError>>,
    ) {
        let (mut opened, mut failed, unread) =
            (vec![self.reader.database.clone()], Vec::new(), names.len() - visits.len());
        for (name, visit) in names.iter().zip(visits) {
            match visit {
                Ok(answers) => {
                    opened.push(name.clone());
                    add_answers(probe, answers);
                }
                Err(SqlError::State(state)) if SQLSTATES_OF_CLOSED_DATABASE.contains(&state.as_str()) => {}
                Err(error @ SqlError::State(_)) => {
                    failed.push(json!({"database": name, "error": error.to_string()}));
                    queries.iter().for_each(|it| probe.add_error(it.section, "a database refuses the login"));
                }
                Err(error) => queries.iter().for_each(|it| probe.add_error(it.section, error.to_string())),
            }
        }
        for query in queries.iter().filter(|_| 0 < unread) {
            probe.add_error(query.section, format!("{unread} of the databases were not read; raise --sql-timeout"));
        }
        probe.add("database_logins", json!({"opened": opened, "failed": failed}));
    }

    async fn visit_database(&self, route: Route<'_>, name: &str, queries: &[&Query]) -> Result<Answers, SqlError> {
        match route {
            Route::Pod(first) if queries.is_empty() => {
                Psql { database: name, ..*first }.answer("SELECT to_json(true)".to_owned()).await?;
                Ok(Vec::new())
            }
            Route::Pod(first) => Ok(self.ask(&Psql { database: name, ..*first }, queries.iter().copied()).await),
            Route::Server(server) => {
                let session = Session::open(server, &self.reader, Purpose::Database(name), self.limit).await?;
                Ok(self.ask(&session, queries.iter().copied()).await)
            }
        }
    }

    /// Tries the logins of Patroni's other roles at the published address, where the other members use them.
    async fn logins(&self, server: Option<&Server>) -> Vec<(&'static str, Value)> {
        let Some(server) = server else { return Vec::new() };
        let attempt = async |login: &Option<Login>, is_replication: bool| {
            let login = login.as_ref()?;
            let purpose = if is_replication { Purpose::Replication } else { Purpose::Database(&login.database) };
            let session = Session::open(server, login, purpose, self.limit).await;
            let result = match &session {
                Ok(_) => "ok",
                Err(SqlError::Withheld | SqlError::NoPassword) => return None,
                // The refusal can be due to a client certificate that was withheld.
                Err(_) if !server.address.gets_secrets() => return None,
                Err(SqlError::Password) => "password",
                Err(SqlError::Hba) => "hba",
                Err(SqlError::Role) => "role",
                Err(SqlError::TooMany) => "too_many",
                Err(_) => "other",
            };
            Some((json!({"user": login.user, "result": result}), session.ok().and_then(|it| it.certificate)))
        };
        let (replication, rewind) = join(attempt(&self.replication, true), attempt(&self.rewind, false)).await;
        let tls = replication.iter().chain(&rewind).find_map(|(_, facts)| Some(("tls", facts.clone()?)));
        let tried = [("replication", replication), ("rewind", rewind)].into_iter();
        let mut logins: Map<String, Value> = tried.filter_map(|(role, it)| Some((role.to_owned(), it?.0))).collect();
        logins.insert("from_member".to_owned(), self.own.as_ref().map(|(name, _)| name.as_str()).into());
        [("logins", Value::Object(logins))].into_iter().chain(tls).collect()
    }
}

/// The way to a member's other databases.
#[derive(Clone, Copy)]
enum Route<'a> {
    Server(&'a Server),
    Pod(&'a Psql<'a>),
}

type Answers = Vec<(&'static str, Result<Value, SqlError>)>;

fn add_answers(probe: &mut Probe, answers: Answers) {
    for (section, answer) in answers {
        match answer {
            Ok(value) => probe.add(section, value),
            Err(error) => {
                probe.add_error(section, error.to_string());
                if let SqlError::State(state) = error {
                    probe.sqlstates.insert(section.to_owned(), state);
                }
            }
        }
    }
}
