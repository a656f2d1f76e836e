//! What `patrolint init` has found, and what it could not reach.

use std::collections::BTreeSet;

use serde_json::Value;

use patrolint_answer::document::Document;
use patrolint_answer::document::palette::Tone;
use patrolint_answer::phrase::listed;
use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_model::probe::BACKUP_ACCESS;
use patrolint_model::source_map::one_line;
use patrolint_model::syntax::shell::quoted;

use crate::cli::init::hosts::HostGaps;

/// The parts of a site.
pub(crate) struct Setup<'a> {
    cluster: &'a ClusterSnapshot,
    /// Whether the members run on hosts, and not in pods.
    has_hosts: bool,
    /// The hosts that get passwords from now on.
    pub trusted_hosts: Vec<String>,
    /// Whether a client's password was given, and is not saved.
    pub omits_password: bool,
    /// Whether the saved options have `--ssh`.
    pub uses_ssh: bool,
    /// The command that reads a host.
    pub remote_command: String,
    /// What the hosts lack.
    pub(super) host_gaps: HostGaps,
    /// The members whose logs could not be read for lack of rights.
    pub denied_logs: Vec<String>,
    /// The members that are no longer expected.
    pub removed: Vec<String>,
}

impl<'a> Setup<'a> {
    pub fn of(cluster: &'a ClusterSnapshot, has_hosts: bool) -> Self {
        Self {
            cluster,
            has_hosts,
            trusted_hosts: Vec::new(),
            omits_password: false,
            uses_ssh: false,
            remote_command: String::new(),
            host_gaps: HostGaps::default(),
            denied_logs: Vec::new(),
            removed: Vec::new(),
        }
    }

    pub fn reads_all_hosts(&self) -> bool {
        self.has_hosts && self.members(|name| !self.cluster.probes.hosts.contains_key(name)).is_empty()
    }

    pub fn is_complete(&self) -> bool {
        self.missing().is_empty()
    }

    /// `file` is where the options were saved.
    pub fn document(&self, file: &str) -> Document<'static> {
        let (mut out, missing, scope) = (Document::default(), self.missing(), self.cluster.name());
        out.titles = (2, 12);
        match missing.is_empty() {
            true => out.verdict(Tone::Good.of("OK"), &format!("Cluster {scope} is set up.")),
            false => out.verdict(Tone::Open.of("UNDETERMINED"), &format!("Cluster {scope} is only partly set up.")),
        }
        out.gap();
        let files = |kind| self.texts(kind, |facts| facts["file"].as_str().map(str::to_owned));
        let working = |facts: &Value| {
            let login = format!("{} at {}", facts["user"].as_str()?, facts["address"].as_str()?);
            facts["error"].is_null().then_some(login)
        };
        for (title, found) in [
            ("Members", self.members(|_| true)),
            ("Hosts read", self.members(|name| self.cluster.probes.hosts.contains_key(name))),
            ("Trusted", self.trusted_hosts.clone()),
            ("HAProxy", files("haproxy")),
            ("PgBouncer", files("pgbouncer")),
            (
                "Backups",
                self.texts("pgbackrest", |facts| {
                    Some(format!("pgBackRest, stanza {}", facts["catalogs"][0]["name"].as_str()?))
                }),
            ),
            ("Clients", self.texts("dsn", working)),
        ] {
            out.field(title, &*one_line(&if found.is_empty() { "none".to_owned() } else { listed(&found) }));
        }
        if self.uses_ssh && !self.remote_command.starts_with("patrolint ") {
            out.field("Command", &*one_line(&self.remote_command));
        }
        if !self.removed.is_empty() {
            out.field(
                "Removed",
                &*one_line(&format!("{}, on which Patroni is stopped and not enabled", listed(&self.removed))),
            );
        }
        out.gap();
        for (problem, fix) in missing {
            out.field("Missing", &*one_line(&problem));
            out.field("Fix", &*one_line(&fix));
        }
        if self.omits_password {
            out.field("Note", "The password of --client-dsn was not saved. Put it into ~/.pgpass.");
        }
        out.field("Saved", format!("{file}. Now status, plan, diagnose, diff and report need no options."));
        out
    }

    /// What could not be reached, each with its fix.
    fn missing(&self) -> Vec<(String, String)> {
        let (probes, mut missing) = (&self.cluster.probes, self.missing_on_hosts());
        for (member, login) in &probes.unreached {
            missing.push((
                format!("PostgreSQL on {member} was not read."),
                format!("Run init again once this is solved: {}.", login.reason),
            ));
        }
        for facts in probes.tools_of("dsn") {
            if let Some((address, error)) = facts["address"].as_str().zip(facts["error"].as_str()) {
                missing.push((
                    format!("The login at {address} failed: {error}."),
                    "Correct that, or --client-dsn.".to_owned(),
                ));
            }
        }
        if probes.tools_of("haproxy").next().is_some()
            && probes.tools_of("haproxy_state").all(|it| it["is_from_page"] == true)
        {
            let fix = "On HAProxy's host, let your login use the stats socket, for example through its group, and run init there.";
            missing.push(("HAProxy's socket was not read.".to_owned(), fix.to_owned()));
        }
        let tried = self.texts("dsn", |facts| facts["user"].as_str().map(str::to_owned));
        let leader =
            self.cluster.leader().and_then(|leader| probes.sql.get(leader)?.sections.get("clients")?.as_array());
        let clients = leader.into_iter().flatten().filter(|client| client["is_idle_psql"] != true);
        let logins = clients.filter_map(|client| client["user"].as_str().zip(client["database"].as_str()));
        for (user, database) in BTreeSet::from_iter(logins.filter(|(user, _)| tried.iter().all(|it| it != user))) {
            let dsn = quoted(&format!("host=HOST port=PORT user={user} dbname={database}"));
            let fix = format!("Run init again with its address and its sslmode: --client-dsn {dsn}");
            missing.push((format!("The client {user} is connected, but its login was not tried."), fix));
        }
        missing
    }

    fn missing_on_hosts(&self) -> Vec<(String, String)> {
        let (probes, mut missing) = (&self.cluster.probes, Vec::new());
        let HostGaps { without_program, with_other_version, without_root } = &self.host_gaps;
        let offer = "Run init again with --send-binary, which sends this patrolint for each run and installs nothing.";
        for (members, problem) in
            [(without_program, "patrolint is not installed"), (with_other_version, "patrolint has another version")]
        {
            if !members.is_empty() {
                missing.push((
                    format!("{problem} on {}.", listed(members)),
                    format!("{offer} Or install this version there."),
                ));
            }
        }
        let is_unread = |name: &str| !probes.hosts.contains_key(name) && without_program.iter().all(|it| it != name);
        if let unread @ [_, ..] = self.members(|name| self.has_hosts && is_unread(name)).as_slice() {
            let meanwhile = if self.uses_ssh { "the saved options of ssh apply" } else { "no command uses ssh" };
            let fix = format!("Correct what the warning above names, and run init again. Until then, {meanwhile}.");
            missing.push((format!("ssh did not read {}.", listed(unread)), fix));
        }
        let has_errors = |name: &str| probes.hosts.get(name).is_some_and(|host| !host.errors.is_empty());
        let is_denied = |name: &str| has_errors(name) || self.denied_logs.iter().any(|it| it == name);
        if let denied @ [_, ..] = self.members(is_denied).as_slice() {
            let fix = match without_root.as_slice() {
                [] => "Run patrolint as root there, and status -v says what is left out.".to_owned(),
                names => {
                    format!("Let your login use sudo without a password on {}, and run init again.", listed(names))
                }
            };
            missing.push((format!("Some files or logs on {} could not be read.", listed(denied)), fix));
        }
        for access in probes.tools_of(BACKUP_ACCESS).filter(|access| access["result"] != "ok") {
            let text = |field: &str| access[field].as_str().unwrap_or_default();
            let (member, stanza) = (text("member"), quoted(text("stanza")));
            let problem = match text("result") {
                "failed" => format!("pgBackRest on {member} cannot use its repository ({}).", text("error")),
                "timed_out" => format!("pgBackRest on {member} did not answer within {} s.", access["seconds"]),
                _ => format!("pgBackRest could not be run as PostgreSQL's user on {member}."),
            };
            missing
                .push((problem, format!("To see why, run there: sudo -u postgres pgbackrest --stanza={stanza} info")));
        }
        missing
    }

    fn members(&self, is_meant: impl Fn(&str) -> bool) -> Vec<String> {
        self.cluster.member_names().into_iter().filter(|name| is_meant(name)).map(str::to_owned).collect()
    }

    /// The different texts that the probes of a program give.
    fn texts(&self, kind: &str, text: impl Fn(&Value) -> Option<String>) -> Vec<String> {
        Vec::from_iter(BTreeSet::from_iter(self.cluster.probes.tools_of(kind).filter_map(text)))
    }
}
