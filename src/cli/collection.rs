//! One reading of a live cluster: its state, the members' hosts, and the logs. Every command comes here, so that a capture has all
//! that a live run compares and tries.

mod remarks;

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::Duration;

use patrolint_live::capture::log_excerpt::Period;
use patrolint_live::capture::log_places::Installation;
use patrolint_live::capture::logs::MemberLogs;
use patrolint_live::capture::remote::RemoteMember;
use patrolint_live::capture::remote_error::RemoteError;
use patrolint_live::capture::visit::Visit;
use patrolint_live::capture::{CaptureError, Picture, Target, local_logs, members_in_dcs, take};
use patrolint_live::client::pods;
use patrolint_live::client::settings::Dcs;
use patrolint_live::{client, connection};
use patrolint_logs::options::TimeBound;
use patrolint_model::syntax::shell::quoted;

pub(super) use crate::cli::collection::remarks::{print_sources, remote_failure, report_missing};
use crate::cli::configuration_options::ConfigurationOptions;
use crate::cli::online_options::OnlineOptions;
use crate::cli::sql_options::new_mark_key;
use crate::cli::{Failure, spinner};

/// The period of the logs if none is given.
pub const DEFAULT_SINCE: TimeBound = TimeBound::BeforeEnd(2 * 3600);

/// The most that the logs of all members may take together, in bytes.
const MAX_MEMBERS_LOG_BYTES: usize = 48 << 20;

/// The same if the answer has a deadline, because the logs are analysed after it. Their ends are kept.
const MAX_HURRIED_LOG_BYTES: usize = 6 << 20;

/// A host that became known late is visited only if so much time is left. Otherwise its silence would mean nothing.
const SHORTEST_VISIT: Duration = Duration::from_secs(2);

/// What a reading is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// An answer about the present. It fails if nothing shows the cluster.
    Answer,
    /// A capture or a diagnosis. If nothing answers, the logs are needed most, so that is only a warning.
    Ticket,
    /// One of many readings in a row. It needs no host, and prints nothing.
    Poll,
}

/// What is read, and how.
pub(super) struct Collection<'a> {
    pub online: &'a OnlineOptions,
    pub configuration: &'a ConfigurationOptions,
    pub target: &'a Target,
    /// The period of the logs and of the keys' history; `None`: they are not read.
    pub period: Option<Period>,
    pub purpose: Purpose,
}

/// What has arrived, before anything is said about it.
struct Gathered {
    picture: Picture,
    /// Why this host could not read the cluster, if no member could either.
    failure: Option<CaptureError>,
    /// The logs of each member's host, or why it gave nothing.
    hosts: Vec<(RemoteMember, Result<MemberLogs, RemoteError>)>,
    /// The logs of this host, or of the pods.
    own_logs: Vec<MemberLogs>,
}

/// The archive of each host that was visited, by the member and the host.
type Archives = BTreeMap<(String, Option<String>), Result<Vec<u8>, RemoteError>>;

impl Collection<'_> {
    /// Reads the cluster, and reports on standard error what has failed.
    ///
    /// # Errors
    ///
    /// The options lead nowhere, or nothing shows the cluster and the purpose is no ticket.
    pub fn read(&self) -> Result<Picture, Failure> {
        let gather = || self.gather();
        let Gathered { mut picture, failure, hosts, own_logs } = match self.purpose {
            Purpose::Poll => gather()?,
            _ => spinner::during(&self.online.waits, self.online.deadline, gather)?,
        };
        match (failure, self.purpose) {
            (Some(error), Purpose::Ticket) => Failure::from(error).warn(),
            (Some(error), _) => return Err(self.without_answer(error, &hosts)),
            (None, Purpose::Poll) => return Ok(picture),
            (None, _) => picture.failures().for_each(|failure| Failure::new(failure).warn()),
        }
        let mut all_logs = Vec::new();
        let room = self.online.deadline.time_left().map_or(MAX_MEMBERS_LOG_BYTES, |_| MAX_HURRIED_LOG_BYTES);
        let members = BTreeSet::from_iter(
            own_logs.iter().map(|it| it.sources.member.as_ref()).chain(hosts.iter().map(|(it, _)| Some(&it.name))),
        );
        let share = room / members.len().max(1);
        for (member, result) in hosts {
            match result {
                Ok(logs) => all_logs.push(logs),
                Err(error) => all_logs.extend(self.note_unread_host(&mut picture, &member, &error)),
            }
        }
        if self.period.is_none() {
            return Ok(picture);
        }
        // On a workstation there is nothing to collect.
        let is_needed = |own: &MemberLogs| match own.sources.member {
            Some(_) => all_logs.iter().all(|logs| logs.sources.member != own.sources.member),
            None => all_logs.is_empty(),
        };
        let own_logs = Vec::from_iter(own_logs.into_iter().filter(is_needed));
        for logs in own_logs.into_iter().chain(all_logs).map(|logs| logs.within(share)) {
            if self.purpose == Purpose::Ticket {
                if !self.online.from_site {
                    print_sources(&logs.sources);
                }
                report_missing(&mut picture, &logs.sources, self.online.hosts.ssh);
            }
            picture.add_member_logs(logs);
        }
        Ok(picture)
    }

    /// The hosts are visited while this host asks the servers, so that one that hangs is waited for only once.
    fn gather(&self) -> Result<Gathered, Failure> {
        let visit = self.visit()?;
        let (state, mut archives) = thread::scope(|scope| {
            let visits = scope.spawn(|| visit.as_ref().map(|visit| self.fetch(visit, &self.first_members())));
            (self.state(), visits.join().expect("no input causes a panic").unwrap_or_default())
        });
        let (mut picture, mut failure) = state?;
        let has_no_state = matches!(
            failure,
            None | Some(CaptureError::NoAnswer { .. } | CaptureError::NoMember { .. } | CaptureError::NoHostRead)
        );
        if has_no_state && picture.adopt_state(archives.values().flatten().map(Vec::as_slice)) {
            failure = None;
            if self.target.dcs == Dcs::OnMembers {
                picture.clear_failures();
            }
        }
        let own_logs = self.own_logs(&mut picture)?;
        let mut hosts = Vec::new();
        if let Some(visit) = &visit {
            let members = self.wanted_members(&picture, &own_logs);
            let key = |member: &RemoteMember| (member.name.clone(), member.host.clone());
            let has_time = self.online.deadline.time_left().is_none_or(|left| SHORTEST_VISIT <= left);
            let is_late = |it: &&RemoteMember| {
                !archives.contains_key(&key(it)) && (has_time || !(it.is_former || self.is_read_here(it)))
            };
            let late = Vec::from_iter(members.iter().filter(is_late).cloned());
            archives.append(&mut self.fetch(visit, &late));
            for mut member in members {
                // Without the keys, nothing shows that a member has left.
                member.is_former &= picture.has_keys();
                let Some(archive) = archives.remove(&key(&member)) else { continue };
                let logs = archive.and_then(|archive| picture.merge(&member, &archive));
                hosts.push((member, logs));
            }
            if hosts.is_empty() && picture.remote_members().is_empty() && self.purpose == Purpose::Ticket {
                let reason = "no other member is known, so there is no host for ssh to connect to";
                Failure::new(reason).with_help("name each member with --ssh-host MEMBER=HOST").warn();
                picture.add_failure(reason.to_owned());
            }
        }
        Ok(Gathered { picture, failure, hosts, own_logs })
    }

    /// What this host gets from the DCS, the servers and the clients' addresses.
    fn state(&self) -> Result<(Picture, Option<CaptureError>), Failure> {
        let (target, waits) = (self.target, &*self.online.waits);
        let taken = match target.dcs {
            Dcs::OnMembers => Err(CaptureError::NoHostRead),
            _ => client::run(take(target, waits))?,
        };
        match taken {
            Ok(mut picture) => {
                if self.period.is_some() {
                    // The logs matter more, and they are read last.
                    let deadline = self.online.deadline.earlier_by(Duration::from_millis(700));
                    let history = client::run(deadline.bound(picture.add_key_history(target)))?;
                    history.flatten().into_iter().for_each(|failure| picture.add_failure(failure));
                }
                Ok((picture, None))
            }
            Err(error @ CaptureError::OtherCluster { .. }) => Err(error.into()),
            Err(error) if self.online.hosts.ssh => {
                Ok((client::run(Picture::of_client_path(target, error.to_string(), waits))?, Some(error)))
            }
            Err(error) => Ok((Picture::without_cluster(target, error.to_string()), Some(error))),
        }
    }

    /// How the hosts are visited; `None`: they are not.
    fn visit(&self) -> Result<Option<Visit>, Failure> {
        let is_needed = self.purpose != Purpose::Poll || self.target.dcs == Dcs::OnMembers;
        if !self.online.hosts.ssh || !is_needed {
            return Ok(None);
        }
        let sql = self.target.probes.sql.as_ref();
        let mut visit = self.online.visit(self.period.as_ref())?;
        visit.basic_command += if sql.is_some() { " --sql" } else { "" };
        visit.newer_options += if self.online.sql.thorough { " --thorough" } else { "" };
        // The key also tells the member that another patrolint has started it.
        visit.newer_options += &format!(" --mark-key {}", self.online.sql.mark_key.unwrap_or_else(new_mark_key));
        // Each member tries its own replication login at the hosts that the user trusts.
        if let Some(sql) = sql.filter(|sql| !sql.trusted_hosts.is_empty()) {
            visit.newer_options += &format!(" --sql-trust {}", quoted(&sql.trusted_hosts.join(",")));
        }
        for (name, url) in &self.target.saved.apis {
            visit.newer_options += &format!(" --saved-api {}", quoted(&format!("{name}={url}")));
        }
        Ok(Some(visit))
    }

    fn fetch(&self, visit: &Visit, members: &[RemoteMember]) -> Archives {
        let keys = members.iter().map(|member| (member.name.clone(), member.host.clone()));
        keys.zip(visit.fetch_all(members, &self.online.waits)).collect()
    }

    /// The members that are known before the cluster has been read: those that `init` has saved, or else those in the DCS.
    fn first_members(&self) -> Vec<RemoteMember> {
        let mut members = Vec::new();
        if self.target.saved.hosts.is_empty() {
            members = client::run(members_in_dcs(self.target, &self.online.waits)).unwrap_or_default();
        }
        let mut members = self.with_named_members(members);
        members.retain(|member| !self.is_read_here(member));
        members
    }

    /// These members, and those of `init` and of `--ssh-host`.
    pub fn with_named_members(&self, mut members: Vec<RemoteMember>) -> Vec<RemoteMember> {
        for (name, host) in &self.target.saved.hosts {
            if members.iter().all(|member| member.name != *name) {
                let host = Some(host.clone());
                members.push(RemoteMember { host, is_former: true, ..RemoteMember::named(name, self.target) });
            }
        }
        for (name, host) in &self.online.hosts.ssh_host {
            let known = members.extract_if(.., |member| member.name == *name).next();
            let known = known.unwrap_or_else(|| RemoteMember::named(name, self.target));
            members.push(RemoteMember { host: Some(host.clone()), is_former: false, ..known });
        }
        members
    }

    /// The members whose hosts count. This host's own member is visited only if its logs could not be read here.
    fn wanted_members(&self, picture: &Picture, own_logs: &[MemberLogs]) -> Vec<RemoteMember> {
        let has_leader = picture.has_leader_key();
        let lacks_own_logs = own_logs.iter().any(|logs| !logs.sources.missing.is_empty());
        // A member without a key may have been retired long ago. Its logs matter while it is missed, and in a ticket.
        let is_missed = |member: &RemoteMember| {
            let is_recent = self.purpose == Purpose::Ticket || picture.retains_slot_of(member);
            let is_removed = self.target.saved.removed.contains(&member.name);
            !is_removed && (!has_leader || (self.period.is_some() && is_recent))
        };
        let mut members = self.with_named_members(picture.remote_members());
        members.retain(|it| (!it.is_former || is_missed(it)) && (!self.is_read_here(it) || lacks_own_logs));
        members
    }

    /// Whether this run reads the host of a member itself.
    pub fn is_read_here(&self, member: &RemoteMember) -> bool {
        let probes = &self.target.probes;
        // The members of two clusters on one host often have the same name.
        let is_own_cluster = self.target.scope == probes.own_scope;
        is_own_cluster && probes.own_host.is_some() && probes.own_member.as_ref() == Some(&member.name)
    }

    /// The masked logs of the pods, or of this host.
    fn own_logs(&self, picture: &mut Picture) -> Result<Vec<MemberLogs>, Failure> {
        let Some(period) = self.period.clone() else { return Ok(Vec::new()) };
        let (files, environment) = self.configuration.read()?;
        picture.remember_secrets(&files);
        let (deadline, _wait) = (self.online.deadline, self.online.waits.begin("the logs"));
        if let Some(pods) = pods::of(&self.target.dcs, self.target.limits) {
            return Ok(client::run(deadline.bound(picture.pod_logs(&*pods, &period)))?.unwrap_or_default());
        }
        let settings = connection::settings(&files, environment.as_ref())?;
        let path = self.configuration.path().map(str::to_owned);
        let (target, picture) = (self.target.clone(), picture.clone());
        let mut unread = MemberLogs::new(target.probes.own_member.clone(), &period);
        unread.sources.missing.push("there was no time left to read the logs".to_owned());
        let collect = move || {
            let installation = Installation::of(path.as_deref(), settings);
            // Masking takes time, too.
            let end = deadline.earlier_by(Duration::from_millis(500));
            picture.masked(local_logs::collect(&installation, &target, &picture, &period, end))
        };
        Ok(vec![deadline.bound_blocking(collect).unwrap_or(unread)])
    }

    /// Reports a host that gave nothing. Returns the record of its missing logs.
    fn note_unread_host(
        &self,
        picture: &mut Picture,
        member: &RemoteMember,
        error: &RemoteError,
    ) -> Option<MemberLogs> {
        let failure = remote_failure(member, error, &self.online.hosts);
        failure.warn();
        let is_expected = !member.is_former || (self.purpose == Purpose::Answer && !picture.has_leader_key());
        if !is_expected {
            return None;
        }
        picture.add_failure(failure.to_string());
        if self.is_read_here(member) {
            return None;
        }
        picture.add_unread_host(member, error);
        let mut logs = MemberLogs::new(Some(member.name.clone()), self.period.as_ref()?);
        logs.sources.missing.push(format!("nothing was collected over ssh: {error}"));
        Some(logs)
    }

    fn without_answer(
        &self,
        error: CaptureError,
        hosts: &[(RemoteMember, Result<MemberLogs, RemoteError>)],
    ) -> Failure {
        for (member, result) in hosts.iter().filter(|_| self.purpose != Purpose::Poll) {
            if let Err(error) = result {
                remote_failure(member, error, &self.online.hosts).warn();
            }
        }
        if error == CaptureError::NoHostRead { Failure::unjudged(error.to_string()) } else { error.into() }
    }
}

/// The period from this time until now.
///
/// # Errors
///
/// The user's: the time is in the future.
pub(super) fn period(since: TimeBound) -> Result<Period, Failure> {
    match since {
        TimeBound::BeforeEnd(seconds) => Ok(Period::last(seconds)),
        TimeBound::At(moment) => Period::since(moment).ok_or_else(|| {
            Failure::new(format!("--since {moment} is not a time in the past on this host's clock"))
                .with_help("give a duration such as 2h, or a time with its zone such as 2026-11-23T02:59:00Z")
        }),
    }
}
