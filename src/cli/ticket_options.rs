//! Reading the members' hosts, and collecting a ticket: a capture with the logs of a period, from this host or from all members.

use std::io::{self, Write};

use patrolint_answer::document::terminal::printable;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_formats::capture_additions::{LogSource, LogSources};
use patrolint_formats::input::RawFile;
use patrolint_live::capture::log_excerpt::Period;
use patrolint_live::capture::log_places::Installation;
use patrolint_live::capture::logs::MemberLogs;
use patrolint_live::capture::remote::{MAX_ARCHIVE_BYTES, RemoteError, RemoteMember};
use patrolint_live::capture::{Picture, Scale, Target, file_name, local_logs, redacted_configuration};
use patrolint_live::client::ssh::Ssh;
use patrolint_live::client::{pods, ssh};
use patrolint_live::connection::ConnectionError;
use patrolint_live::{client, connection};
use patrolint_logs::options::TimeBound;
use patrolint_model::syntax::shell::quoted;

use crate::cli::Failure;
use crate::cli::configuration_options::ConfigurationOptions;
use crate::cli::online_options::OnlineOptions;
use crate::cli::sql_options::new_mark_key;
use crate::cli::ssh_options::SshOptions;

/// The period if none is given.
pub const DEFAULT_SINCE: TimeBound = TimeBound::BeforeEnd(2 * 3600);

/// The most that the logs of all members may take together, in bytes.
const MAX_MEMBERS_LOG_BYTES: usize = 48 << 20;

/// The way to a cluster.
pub struct Access<'a> {
    pub online: &'a OnlineOptions,
    pub configuration: &'a ConfigurationOptions,
    pub scope: Option<&'a str>,
}

impl SshOptions {
    /// Takes a capture. With `since` or `--ssh` it has the logs of the period and the earlier values of the keys.
    /// What was found, and what failed, is reported on standard error.
    ///
    /// # Errors
    ///
    /// The options lead nowhere, or no server answers and no logs are wanted.
    pub fn collect(&self, access: &Access<'_>, since: Option<TimeBound>) -> Result<Picture, Failure> {
        let (mut online, scope) = (access.online.clone(), access.scope);
        if self.ssh {
            online.sql.mark_key.get_or_insert_with(new_mark_key);
        }
        let online = &online;
        let configuration =
            &if online.has_address() { access.configuration.clone() } else { access.configuration.or_discovered()? };
        let Some(since) = since.or(self.ssh.then_some(DEFAULT_SINCE)) else {
            let mut picture = online.take(configuration, scope, Scale::Everything)?;
            picture.files.extend(configuration_file(configuration, &picture)?);
            picture.remember_secrets(&configuration.read()?.0);
            return Ok(picture);
        };
        if online.all_scopes {
            return Err(
                Failure::new("logs are collected for one cluster at a time").with_help("leave out --all-scopes")
            );
        }
        let (period, (files, environment)) = (period(since)?, configuration.read()?);
        if let Err(error @ ConnectionError::Unreadable { .. }) = connection::settings(&files, environment.as_ref()) {
            return of_broken_member(&Access { configuration, ..*access }, &period, error.into());
        }
        let target = online.target(configuration, scope, Scale::Everything)?;
        let mut picture = OnlineOptions::read_or_note_failure(&target)?;
        picture.files.extend(configuration_file(configuration, &picture)?);
        picture.remember_secrets(&configuration.read()?.0);
        if let Some(failure) = client::run(picture.add_key_history(&target))? {
            fail(&mut picture, Failure::new(failure));
        }
        let all = logs(&mut picture, online, configuration, &target, &period)?;
        for logs in all {
            if !online.from_site {
                print_sources(&logs.sources);
            }
            report_missing(&mut picture, &logs.sources, self.ssh);
            picture.add_member_logs(logs);
        }
        // The capture of one member keeps its marks, because the run that asked for it compares them.
        if self.ssh {
            picture.number_marks();
        }
        Ok(picture)
    }

    /// The logs of all members. This host's own member is visited only if something of it could not be read here.
    fn visit(
        &self,
        picture: &mut Picture,
        online: &OnlineOptions,
        target: &Target,
        period: &Period,
        local: MemberLogs,
    ) -> Vec<MemberLogs> {
        let mut members = self.members(picture, target);
        let share = MAX_MEMBERS_LOG_BYTES / members.len().max(1);
        let is_local = |member: &RemoteMember| local.sources.member.as_ref() == Some(&member.name);
        if members.iter().all(is_local) && picture.remote_members().is_empty() {
            let failure = Failure::new("no other member is known, so there is no host for ssh to connect to");
            fail(picture, failure.with_help("name each member with --ssh-host MEMBER=HOST"));
        }
        let has_all_logs = |member: &RemoteMember| is_local(member) && local.sources.missing.is_empty();
        members.retain(|member| !is_probed_here(member, target) || !has_all_logs(member));
        let mut all = Vec::new();
        for (member, result) in members.iter().zip(self.capture_on(&members, picture, online, target, period, share)) {
            let error = match result {
                Ok(logs) => {
                    all.push(logs);
                    continue;
                }
                Err(error) => error,
            };
            let failure = remote_failure(member, &error);
            if member.is_former {
                failure.warn();
                continue;
            }
            fail(picture, failure);
            if !is_probed_here(member, target) {
                picture.add_unread_host(member, &error);
            }
            if !is_local(member) {
                let mut logs = MemberLogs::new(Some(member.name.clone()), period);
                logs.sources.missing.push(format!("nothing was collected over ssh: {error}"));
                all.push(logs);
            }
        }
        let is_replaced = all.iter().any(|logs| logs.sources.member == local.sources.member);
        // On a workstation there is nothing to collect.
        if !is_replaced && (local.sources.member.is_some() || all.is_empty()) {
            all.insert(0, local.within(share));
        }
        all
    }

    /// Adds what the other members' hosts show now, without their logs. A host that gives nothing is a gap in the input.
    pub(super) fn add_hosts(&self, picture: &mut Picture, online: &OnlineOptions, target: &Target) {
        let mut members = self.members(picture, target);
        members.retain(|member| !is_probed_here(member, target));
        let results = self.capture_on(&members, picture, online, target, &Period::last(1), 0);
        for (member, result) in members.iter().zip(results) {
            let Err(error) = result else { continue };
            remote_failure(member, &error).warn();
            picture.add_unread_host(member, &error);
        }
    }

    /// Takes a capture on the host of each member, merges it, and returns its logs in at most `max_log_bytes`.
    ///
    /// Live commands and `capture` both come here, so that a capture has all that a live run compares and tries.
    fn capture_on(
        &self,
        members: &[RemoteMember],
        picture: &mut Picture,
        online: &OnlineOptions,
        target: &Target,
        period: &Period,
        max_log_bytes: usize,
    ) -> Vec<Result<MemberLogs, RemoteError>> {
        let ssh = Ssh { command: self.ssh_command.clone(), limit: self.ssh_timeout, max_bytes: MAX_ARCHIVE_BYTES };
        let basic_command = self.basic_command(picture, online, period);
        let command = format!("{basic_command}{}", newer_options(online, target));
        let mut results = picture.visit(&ssh, &command, members, max_log_bytes);
        // An older patrolint does not know the options, and a rule of sudo may not allow them.
        let refused = results.iter_mut().zip(members);
        let refused = refused.filter(|(result, _)| matches!(result, Err(RemoteError::Failed { code: 1 | 2, .. })));
        let (refused, again): (Vec<_>, Vec<_>) = refused.map(|(result, member)| (result, member.clone())).unzip();
        for (result, second) in refused.into_iter().zip(picture.visit(&ssh, &basic_command, &again, max_log_bytes)) {
            *result = second;
        }
        results
    }

    /// The command that prints a member's capture, with the options that every version of patrolint takes.
    fn basic_command(&self, picture: &Picture, online: &OnlineOptions, period: &Period) -> String {
        // A duration means the same on a host whose clock or time zone differs.
        let mut command = format!("{} --output - --since {}s", self.remote_command, period.seconds().max(1));
        let has_sql = picture.files.iter().any(|file| file.name.split('/').nth(1) == Some("sql"));
        let options = [(has_sql, " --sql"), (online.insecure, " --insecure")];
        command.extend(options.iter().filter(|it| it.0).map(|it| it.1));
        command
    }

    /// The members in the capture, and those of `--ssh-host`. While the cluster is down, those that `init` has seen count, too.
    fn members(&self, picture: &Picture, target: &Target) -> Vec<RemoteMember> {
        let mut members = picture.remote_members();
        let usual_folder = file_name(target.scope.as_deref().unwrap_or_default());
        for (name, host) in target.saved_hosts.iter().filter(|_| !picture.has_leader_key()) {
            if members.iter().all(|member| member.name != *name) {
                let (name, host) = (name.clone(), Some(host.clone()));
                members.push(RemoteMember { name, host, is_former: true, folder: usual_folder.clone() });
            }
        }
        for (name, host) in &self.ssh_host {
            let known = members.extract_if(.., |member| member.name == *name).next();
            let folder = known.map_or_else(|| usual_folder.clone(), |it| it.folder);
            members.push(RemoteMember { name: name.clone(), host: Some(host.clone()), is_former: false, folder });
        }
        members
    }
}

/// The further options of the remote command, each with a blank before it.
fn newer_options(online: &OnlineOptions, target: &Target) -> String {
    let mut options = if online.sql.thorough { " --thorough".to_owned() } else { String::new() };
    // The key also tells the member that another patrolint has started it.
    options += &format!(" --mark-key {}", online.sql.mark_key.unwrap_or_else(new_mark_key));
    // Each member tries its own replication login at the hosts that the user trusts.
    if let Some(sql) = target.probes.sql.as_ref().filter(|sql| !sql.trusted_hosts.is_empty()) {
        options += &format!(" --sql-trust {}", quoted(&sql.trusted_hosts.join(",")));
    }
    options
}

/// Whether this run has read the host of a member itself.
fn is_probed_here(member: &RemoteMember, target: &Target) -> bool {
    // The members of two clusters on one host often have the same name.
    let is_own_cluster = target.scope == target.probes.own_scope;
    is_own_cluster && target.probes.local.iter().any(|probe| probe.member.as_ref() == Some(&member.name))
}

/// The configuration and the logs of a member whose configuration is no YAML. No server is asked.
fn of_broken_member(access: &Access<'_>, period: &Period, failure: Failure) -> Result<Picture, Failure> {
    let readable = access.configuration.readable_part();
    let Ok(target) = access.online.target(&readable, access.scope, Scale::Everything) else { return Err(failure) };
    failure.warn();
    let mut picture = Picture::without_cluster(&target, failure.to_string());
    let (files, environment) = readable.read()?;
    picture.remember_secrets(&files);
    if let (Some(file), [broken]) =
        (configuration_file(&readable, &picture)?, access.configuration.read()?.0.as_slice())
    {
        picture.files.push(RawFile { bytes: redacted_configuration(&broken.bytes).into_bytes(), ..file });
    }
    let installation = Installation::of(readable.path(), connection::settings(&files, environment.as_ref())?);
    let logs = picture.masked(local_logs::collect(&installation, &target, &picture, period));
    print_sources(&logs.sources);
    report_missing(&mut picture, &logs.sources, false);
    picture.add_member_logs(logs);
    Ok(picture)
}

/// Adds the logs of a period, as far as they can be read. The answer does not depend on them, so nothing is reported.
pub(super) fn add_recent_logs(
    picture: &mut Picture,
    access: &Access<'_>,
    target: &Target,
    since: TimeBound,
) -> Result<(), Failure> {
    picture.remember_secrets(&access.configuration.read()?.0);
    let all = logs(picture, access.online, access.configuration, target, &period(since)?)?;
    all.into_iter().for_each(|logs| picture.add_member_logs(logs));
    Ok(())
}

/// The masked logs of the pods, of all hosts, or of this one.
fn logs(
    picture: &mut Picture,
    online: &OnlineOptions,
    configuration: &ConfigurationOptions,
    target: &Target,
    period: &Period,
) -> Result<Vec<MemberLogs>, Failure> {
    if let Some(pods) = pods::of(&target.dcs, target.limits) {
        let all = client::run(picture.pod_logs(&*pods, period))?;
        let share = MAX_MEMBERS_LOG_BYTES / all.len().max(1);
        return Ok(all.into_iter().map(|logs| logs.within(share)).collect());
    }
    let (files, environment) = configuration.read()?;
    let installation = Installation::of(configuration.path(), connection::settings(&files, environment.as_ref())?);
    let local = picture.masked(local_logs::collect(&installation, target, picture, period));
    Ok(if online.hosts.ssh { online.hosts.visit(picture, online, target, period, local) } else { vec![local] })
}

fn period(since: TimeBound) -> Result<Period, Failure> {
    match since {
        TimeBound::BeforeEnd(seconds) => Ok(Period::last(seconds)),
        TimeBound::At(moment) => Period::since(moment).ok_or_else(|| {
            Failure::new(format!("--since {moment} is not a time in the past on this host's clock"))
                .with_help("give a duration such as 2h, or a time with its zone such as 2026-11-23T02:59:00Z")
        }),
    }
}

fn remote_failure(member: &RemoteMember, error: &RemoteError) -> Failure {
    let place = member.host.as_ref().filter(|host| ssh::is_host(host)).map(|host| format!(" on {host}"));
    let former = if member.is_former { ", which is no longer in the DCS," } else { "" };
    let detail = match error {
        RemoteError::Failed { message, reason: Some(reason), .. } if message.trim_end_matches('.') == *reason => {
            String::new()
        }
        RemoteError::Failed { message, .. } if !message.is_empty() => format!(" ({message})"),
        _ => String::new(),
    };
    let (name, place) = (&member.name, place.unwrap_or_default());
    let failure = Failure::new(format!("{name}{former} was not collected{place}: {error}{detail}"));
    failure.with_help(match error {
        RemoteError::Failed { code: 255, .. } => {
            "check that ssh logs in there without a prompt; --ssh-command sets the user, the port or the key"
        }
        RemoteError::Failed { code: 126 | 127, .. } => "install patrolint there, or give its path with --remote-command",
        RemoteError::Failed { .. } | RemoteError::OtherMember | RemoteError::NoCapture => {
            "name the configuration there, as in --remote-command 'sudo -n patrolint capture -c /etc/patroni/{member}.yml'"
        }
        RemoteError::Ssh(ssh::SshError::TimedOut(_)) => "raise --ssh-timeout, or shorten the period with --since",
        RemoteError::NoHost | RemoteError::Ssh(ssh::SshError::NotAHost) => "give its host with --ssh-host MEMBER=HOST",
        _ => "run patrolint capture --since there, and pass both captures to patrolint diagnose",
    })
}

fn fail(picture: &mut Picture, failure: Failure) {
    failure.warn();
    picture.add_failure(failure.to_string());
}

/// Prints a line for each program: where its log was found, or else where it was looked for.
fn print_sources(logs: &LogSources) {
    const MAX_SOURCES: usize = 300;
    let member = logs.member.as_deref().unwrap_or("this host");
    let sources = &logs.sources[..logs.sources.len().min(MAX_SOURCES)];
    for group in sources.chunk_by(|one, other| one.program == other.program) {
        let is_found = group.iter().any(|source| source.lines.is_some());
        let is_worth_telling = |source: &&LogSource| !is_found || source.problem.as_deref() != Some("not found");
        let places: Vec<String> = group.iter().filter(is_worth_telling).map(describe).collect();
        let verdict = if is_found { "" } else { "nothing in " };
        let line = format!("{member}, {}: {verdict}{}", group[0].program, places.join(", "));
        let _ = writeln!(io::stderr(), "{}", printable(&line));
    }
}

fn report_missing(picture: &mut Picture, logs: &LogSources, has_ssh: bool) {
    let (member, sources) = (logs.member.as_deref().unwrap_or("this host"), &logs.sources);
    // A member that ssh did not reach has been reported already.
    if logs.missing.is_empty() || sources.is_empty() && has_ssh {
        return;
    }
    let has = |words: &str| sources.iter().any(|it| it.problem.as_ref().is_some_and(|problem| problem.contains(words)));
    let help = if sources.iter().all(|source| source.program != "Patroni") {
        "run this on a member's host, or add --ssh"
    } else if has("permission denied") {
        "run patrolint as root; with --ssh, add --remote-command 'sudo -n patrolint capture'"
    } else if has("lack of room") || has("stopped after") {
        "shorten the period with --since"
    } else {
        "save the log in a directory, and add that with capture --include-logs, or pass it to diagnose"
    };
    fail(picture, Failure::new(format!("{member}: {}", logs.missing.join("; "))).with_help(help));
}

fn describe(source: &LogSource) -> String {
    let lines = source.lines.map(|lines| format!("{lines} {}", if lines == 1 { "line" } else { "lines" }));
    let facts: Vec<String> = lines.into_iter().chain(source.problem.clone()).collect();
    format!("{} ({})", source.from, facts.join("; "))
}

/// The configuration of the node, secrets hidden, in the folder of its cluster. Several files and the environment become one file.
fn configuration_file(options: &ConfigurationOptions, picture: &Picture) -> Result<Option<RawFile>, Failure> {
    let (files, environment) = options.read()?;
    let has_variables = environment.as_ref().is_some_and(|environment| environment.variables().next().is_some());
    let file = match files.as_slice() {
        [only] if !has_variables => only.clone(),
        _ => RawFile { bytes: connection::one_document(&files, environment.as_ref())?.into(), ..RawFile::default() },
    };
    let bytes = redacted_configuration(&file.bytes).into_bytes();
    let read = Snapshot::default().read_configuration(file);
    if read.document.as_ref().is_none_or(|document| document.get("postgresql").is_none()) {
        return Ok(None);
    }
    let folder = picture.folder_of(read.scope.as_deref(), read.node.as_deref()).unwrap_or_default();
    let node = file_name(read.node.as_deref().unwrap_or("node"));
    Ok(Some(RawFile { name: format!("{folder}/config/{node}/patroni.yml"), bytes, ..RawFile::default() }))
}
