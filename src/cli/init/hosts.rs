//! How `init` finds the way to each member's host, and the command that reads it as root.

use patrolint_live::capture::remote::RemoteMember;
use patrolint_live::capture::survey::{HostSurvey, RootRights, survey_all};
use patrolint_live::capture::{Picture, SavedMembers};
use patrolint_model::syntax::shell::quoted;

use crate::cli::collection::remote_failure;
use crate::cli::online_options::OnlineOptions;
use crate::cli::{Failure, spinner};

/// The members whose hosts lack something that `init` cannot make up for.
#[derive(Debug, Default)]
pub(super) struct HostGaps {
    /// patrolint is not installed there.
    pub without_program: Vec<String>,
    /// Another version is.
    pub with_other_version: Vec<String>,
    /// The login cannot become root there.
    pub without_root: Vec<String>,
}

/// The member that the user has named, with the cluster as it sees it.
pub(super) struct FirstMember {
    pub name: String,
    /// Its host, as the user has typed it.
    pub host: String,
    pub scope: String,
}

/// Asks one member's host for its cluster. From then on, `online` reads the cluster on its members.
///
/// # Errors
///
/// That host cannot be read, or it runs no member.
pub(super) fn ask_first_member(online: &mut OnlineOptions, host: &str) -> Result<FirstMember, Failure> {
    let member =
        RemoteMember { name: host.to_owned(), host: Some(host.to_owned()), is_former: false, folder: String::new() };
    let failure = |error| remote_failure(&RemoteMember { host: None, ..member.clone() }, &error, &online.hosts);
    let surveys = spinner::during(&online.waits, online.deadline, || {
        survey_all(&online.ssh(), &[vec![host.to_owned()]], &online.waits)
    });
    let survey = surveys.into_iter().next().expect("each host has a result").map_err(failure)?;
    let mut first = online.clone();
    let gaps = choose_command(&mut first, &[(host.to_owned(), survey)]);
    if !gaps.without_program.is_empty() || !gaps.with_other_version.is_empty() {
        let what = if gaps.without_program.is_empty() { "another version of patrolint" } else { "no patrolint" };
        return Err(Failure::new(format!("{host} has {what}")).with_help(
            "add --send-binary, which sends this one for each run and installs nothing; or install it on every member",
        ));
    }
    let mut visit = first.visit(None)?;
    visit.newer_options += " --no-sql";
    let archives = spinner::during(&online.waits, online.deadline, || {
        visit.fetch_all(std::slice::from_ref(&member), &online.waits)
    });
    let archive = archives.into_iter().next().expect("each host has a result");
    let (picture, name) = archive.and_then(|archive| Picture::of_member_capture(&archive)).map_err(failure)?;
    let hosts =
        picture.remote_members().into_iter().filter(|it| !it.is_former).filter_map(|it| Some((it.name, it.host?)));
    let mut members = SavedMembers { hosts: hosts.collect(), apis: picture.api_urls(), removed: Vec::new() };
    members.hosts.entry(name.clone()).or_insert_with(|| host.to_owned());
    (online.through_members, online.found_members) = (true, Some(members));
    Ok(FirstMember { name, host: host.to_owned(), scope: picture.scope().unwrap_or_default() })
}

/// Surveys the hosts of these members, and puts what works into the options of ssh.
pub(super) fn prepare(online: &mut OnlineOptions, members: &[RemoteMember], first: Option<&FirstMember>) -> HostGaps {
    // The keys of known hosts and the entries of ~/.ssh/config are often filed under the members' names.
    let possible_hosts = |member: &RemoteMember| {
        let mut hosts = Vec::from_iter(member.host.clone());
        if online.hosts.uses_published_host(&member.name) {
            hosts.extend(first.filter(|first| first.name == member.name).map(|first| first.host.clone()));
            hosts.push(member.name.clone());
        }
        hosts.dedup();
        hosts
    };
    let hosts = Vec::from_iter(members.iter().map(possible_hosts));
    let surveys = spinner::during(&online.waits, online.deadline, || survey_all(&online.ssh(), &hosts, &online.waits));
    let mut reached = Vec::new();
    for (member, survey) in members.iter().zip(surveys) {
        // The reading that follows says why a host cannot be reached.
        let Ok(survey) = survey else { continue };
        if member.host.as_ref() != Some(&survey.host) {
            online.hosts.ssh_host.push((member.name.clone(), survey.host.clone()));
        }
        reached.push((member.name.clone(), survey));
    }
    choose_command(online, &reached)
}

/// Sets the remote command, unless the user has. One command serves all hosts, so it uses sudo only if all allow that.
fn choose_command(online: &mut OnlineOptions, surveys: &[(String, HostSurvey)]) -> HostGaps {
    let options = &mut online.hosts;
    let members = |is_meant: &dyn Fn(&HostSurvey) -> bool| {
        Vec::from_iter(surveys.iter().filter(|(_, survey)| is_meant(survey)).map(|(name, _)| name.clone()))
    };
    let sends_binary = options.send_binary;
    let lacks_root = |survey: &HostSurvey| match survey.rights {
        RootRights::Own | RootRights::Sudo => false,
        RootRights::SudoForPatrolint => sends_binary,
        RootRights::None => true,
    };
    let mut gaps = HostGaps { without_root: members(&lacks_root), ..HostGaps::default() };
    // A command with a path of its own runs another program than the one that the survey has found.
    if !sends_binary && options.remote_command.split_whitespace().any(|word| word == "patrolint") {
        gaps.without_program = members(&|survey| survey.installed.is_none());
        gaps.with_other_version = members(&|survey| survey.installed.as_ref().is_some_and(|it| !it.is_same_version));
    }
    let needs_sudo = surveys.iter().any(|(_, survey)| survey.rights != RootRights::Own);
    if options.has_usual_command() && needs_sudo && gaps.without_root.is_empty() {
        let mut paths = surveys.iter().filter_map(|(_, survey)| survey.installed.as_ref()?.path_for_sudo.as_deref());
        let program = paths.next().filter(|_| !sends_binary).map_or_else(|| "patrolint".to_owned(), quoted);
        options.remote_command = format!("sudo -n {program} capture");
    }
    gaps
}
