//! Words for who counts, and what a cluster survives.

use patrolint_decision::failsafe::Failsafe;
use patrolint_decision::quorum::commits::{CommitQuorum, Contradiction};
use patrolint_decision::quorum::contest::Obstacle;
use patrolint_decision::quorum::margins::{MAXIMUM_MEMBERS, MAXIMUM_MEMBERS_WITH_REQUEST, Margins, Property};
use patrolint_decision::quorum::outlook::{Stuck, Written};
use patrolint_decision::quorum::overlap::{Law, Lawless};
use patrolint_decision::quorum::seats::{Absence, Fact, InCommits, InElections, Role, Source};
use patrolint_decision::quorum::situation::{Mode, Situation};
use patrolint_decision::quorum::{QuorumReport, Supposition};
use patrolint_decision::replica_list::Choice;
use patrolint_decision::step::Step;
use patrolint_evidence::snapshot::UNNAMED;
use patrolint_evidence::snapshot::dcs_servers::DcsServers;
use patrolint_model::cluster::Silence;

use crate::phrase::{counted, exact_wal_size, listed, wal_size};
use crate::prediction::step;
use crate::prediction::step::explain;
use crate::prediction::words::in_failsafe;

/// More names than this are only counted.
const MAXIMUM_NAMES: usize = 8;

/// A property that losses may break.
pub fn property(property: Property) -> &'static str {
    match property {
        Property::Failover => "automatic failover",
        Property::Commits => "no data loss",
        Property::Writes => "writes",
    }
}

/// The cluster at the start of a sentence.
pub fn cluster_subject(scope: &str) -> String {
    if scope == UNNAMED { "The cluster".to_owned() } else { format!("Cluster {scope}") }
}

/// `1 vote`, `2 votes`.
pub fn votes(number: i128) -> String {
    format!("{number} {}", if number == 1 { "vote" } else { "votes" })
}

/// A lag with its unit; one that is rounded or unknown stays as it is.
pub fn lag(shown: &str) -> String {
    shown.parse().ok().filter(|bytes| *bytes != 0).map_or_else(|| shown.to_owned(), wal_size)
}

/// How many members may be lost: `any 2 members`, `none`.
pub fn tolerated(number: Option<usize>, members: usize) -> String {
    match number {
        None => "already broken".to_owned(),
        Some(0) => "none".to_owned(),
        Some(number) if members <= number => "any number".to_owned(),
        Some(1) => "any 1 member".to_owned(),
        Some(number) => format!("any {number} members"),
    }
}

/// Whether the required number of losses is survived, and if not, which loss is too much.
pub fn requirement(report: &QuorumReport<'_>, required: usize) -> String {
    let members = (0 < required).then(|| tolerated(Some(required), usize::MAX));
    let sites = report.sites.iter().map(|site| format!("site {}", site.name));
    let failures: Vec<String> = members.into_iter().chain(sites).collect();
    let wanted = match failures.as_slice() {
        [] => "The requirement to have a leader that accepts writes".to_owned(),
        failures => format!("The requirement to tolerate the failure of {}", failures.join(" or ")),
    };
    let Some(margins) = &report.margins else {
        return match (&report.failsafe, report.is_too_weak()) {
            (Some(_), Some(true)) => format!("{wanted} is not met in failsafe mode."),
            (Some(_), Some(false)) => format!("{wanted} is met, but only by failsafe mode."),
            _ => format!("{wanted} could not be checked."),
        };
    };
    match report.breaking(margins, required) {
        _ if !report.missing.is_empty() => format!("{wanted} could not be checked."),
        None if report.is_too_weak() == Some(true) => format!("{wanted} is not met, because of a finding."),
        None => format!("{wanted} is met."),
        Some((0, Property::Writes)) => format!("{wanted} is not met. Commits are already blocked."),
        Some((0, _)) => format!("{wanted} is not met. No member can be promoted."),
        Some((lost, property)) => {
            let names: Vec<String> = margins.names_of(lost).into_iter().map(str::to_owned).collect();
            format!("{wanted} is not met. A failure of {} would stop {}.", listed(&names), self::property(property))
        }
    }
}

/// Why the leader keeps its own name in `/sync`.
pub const KEEPS_OWN_STANDBY: &str = "The leader lists itself as a standby in /sync, because the leader of a standby cluster has the same \
                                     name. Patroni 3.3.3 and newer ignore that connection.";

/// Why not every set of losses was tried.
pub fn not_tried(failsafe: Option<&Failsafe>) -> String {
    match failsafe {
        Some(failsafe) => in_failsafe(failsafe),
        None => format!(
            "more than {MAXIMUM_MEMBERS} members, or more than {MAXIMUM_MEMBERS_WITH_REQUEST} and a request in /failover"
        ),
    }
}

/// What is survived if only the members are lost and not their hosts, where that makes a difference.
pub fn with_hosts_up(margins: &Margins<'_>) -> Option<String> {
    let with_hosts_up = margins.with_hosts_up?;
    let members = margins.names().len();
    let differing = Property::ALL.into_iter().filter_map(|property| {
        let survived = with_hosts_up.of_property(property);
        let text = || format!("{} for {}", tolerated(survived, members), self::property(property));
        (survived != margins.tolerated(property)).then(text)
    });
    let differing: Vec<String> = differing.collect();
    let what = "DCS servers run on the members' hosts, so they fail together";
    Some(match differing.is_empty() {
        true => format!("{what}."),
        false => {
            format!("{what}. If only PostgreSQL and Patroni fail, the tolerance is {}.", listed(&differing))
        }
    })
}

/// The servers of the DCS, and how many can be lost.
pub fn dcs_servers(servers: &DcsServers) -> String {
    match (servers.all.as_slice(), servers.survived_losses()) {
        ([], _) => "The input lists no DCS servers, so their failure was not checked.".to_owned(),
        (all, Some(survived)) => format!(
            "The DCS has {} and tolerates {}.",
            counted(all.len(), "known server"),
            counted(survived, "failure")
        ),
        (all, None) => {
            let names: Vec<&str> = all.iter().map(|server| server.endpoint.as_str()).collect();
            format!("The DCS may have more servers than {}, so their failure was not checked.", names.join(", "))
        }
    }
}

/// A value that the leader writes, with where to.
pub fn written(written: &Written) -> String {
    let list = |names: &[String]| if names.is_empty() { "none".to_owned() } else { names.join(", ") };
    match written {
        Written::Quorum { leader, quorum, voters } => {
            format!("/sync is set to leader {leader}, quorum {quorum}, voters {}", list(voters))
        }
        Written::Key { leader, standbys } => {
            format!("/sync is set to leader {leader}, sync_standby {}", list(standbys))
        }
        Written::Names(names) if names.is_empty() => "synchronous_standby_names is cleared".to_owned(),
        Written::Names(names) => format!("synchronous_standby_names is set to {names}"),
    }
}

/// Why the leader does not come to a steady state.
pub fn stuck(stuck: &Stuck) -> String {
    match stuck {
        Stuck::Raises(exception) => {
            format!("The leader is stuck, because every HA loop fails with {exception}.")
        }
        Stuck::Restless(loops) => {
            format!("The leader is still changing its synchronous standbys after {loops} HA loops.")
        }
    }
}

/// What a write leaves weaker until the next one.
pub fn weaker(property: Property) -> &'static str {
    match property {
        Property::Failover => "Until the next change, automatic failover tolerates fewer failures.",
        Property::Commits | Property::Writes => "Until the next change, commits tolerate fewer failures.",
    }
}

/// What a name is in the cluster.
pub fn role(role: Role) -> &'static str {
    match role {
        Role::Leader => "leader",
        Role::StandbyLeader => "standby leader",
        Role::Primary => "primary",
        Role::Replica => "replica",
        Role::Keyless => "no member key",
        Role::Stranger => "not a member",
    }
}

/// What a member is to commits, as a sentence without the member's name.
pub fn in_commits(standing: &InCommits<'_>) -> String {
    match standing {
        InCommits::Leader => "–".to_owned(),
        InCommits::MadeElsewhere => "follows the primary cluster".to_owned(),
        InCommits::NotAwaited => "is asynchronous".to_owned(),
        InCommits::Acknowledges => "acknowledges commits".to_owned(),
        InCommits::Absent(why) => format!("is listed as synchronous, but {}", absence(*why)),
        InCommits::Soon => "is about to become synchronous".to_owned(),
        InCommits::NotChosen(why) => format!("is not synchronous: {}", choice(why)),
        InCommits::NoStandby { is_forbidden: true, absence: why } => {
            format!("is not synchronous: {}, and {}", choice(&Choice::NoSync), absence(*why))
        }
        InCommits::NoStandby { is_forbidden: false, absence: why } => format!("is not synchronous: {}", absence(*why)),
        InCommits::Stranger => "is in /sync but is not a member, so it cannot acknowledge commits".to_owned(),
    }
}

/// What a member is to the leader race, as a sentence without the member's name.
pub fn in_elections(standing: &InElections<'_>) -> String {
    let but_now = |step: &Option<Step<'_>>| match step {
        Some(step) => format!(", but not at present: {}", explain(step)),
        None => String::new(),
    };
    match standing {
        InElections::Leader { needs_votes: true } => "is the leader".to_owned(),
        InElections::Leader { needs_votes: false } => "is the leader and needs no votes".to_owned(),
        InElections::Paused => "is not promoted while the cluster is paused".to_owned(),
        InElections::FormerLeader => "was the leader, so it needs no votes unless others are ahead".to_owned(),
        InElections::VoterWins(now) => format!("votes and is eligible{}", but_now(now)),
        InElections::VoterLoses(why) => format!("votes, but cannot be promoted: {}", fact(why)),
        InElections::VoterForbidden => "is a voter, but can neither vote nor be promoted (nofailover)".to_owned(),
        InElections::VoterSilent(why) => format!("is a voter, but cannot vote: {}", fact(why)),
        InElections::OtherWins(now) => format!("does not vote, and is eligible with enough votes{}", but_now(now)),
        InElections::OtherLoses(why) => format!("does not vote and cannot be promoted: {}", fact(why)),
        InElections::NotSync => "cannot be promoted: it is not a synchronous standby".to_owned(),
        InElections::Wins(now) => format!("can be promoted{}", but_now(now)),
        InElections::Loses(why) => format!("cannot be promoted: {}", fact(why)),
        InElections::StrangeLeader => "is the leader in /sync, but is down or has left the cluster".to_owned(),
        InElections::StrangeVoter => "is a voter in /sync, but is down or has left the cluster".to_owned(),
        InElections::StrangeStandby => "is a standby in /sync, but is down or has left the cluster".to_owned(),
    }
}

/// Something that decides whether a member counts.
pub fn fact(fact: &Fact<'_>) -> String {
    let fixed = match fact {
        Fact::HasEveryCommit => "the leader has every commit itself",
        Fact::StandbyCluster => "this is a standby cluster, so clients commit elsewhere",
        Fact::Asynchronous => "synchronous_mode is off",
        Fact::AnyStandby => "any standby can acknowledge (*)",
        Fact::LeadsSync => "it is the leader of /sync",
        Fact::InSync => "/sync names it",
        Fact::NotInSync => "/sync does not name it",
        Fact::NotInSyncYet => "it is not in /sync yet",
        Fact::Stranger => "/sync names it, but no member has this name",
        Fact::Streams => "it streams from the leader",
        Fact::TooFewVotes => "there are too few votes",
        Fact::Limited(limitation) => step::limitation(*limitation),
        Fact::Spelled(spelled) => return format!("/sync spells it {spelled}, which differs only in case"),
        Fact::Choice(why) => return choice(why),
        Fact::Absent(why) => return absence(*why),
        Fact::Silent(reason) => return silence(reason),
        Fact::Obstacle(Obstacle::Step(step)) => return explain(step),
        Fact::Obstacle(Obstacle::Raises(raised)) => return format!("its HA loop fails with {raised}"),
    };
    fixed.to_owned()
}

/// Where a fact is written: `dcs:/service/demo/sync`, `rest:pg2`.
pub fn source(source: Source<'_>, situation: &Situation<'_>) -> String {
    match source {
        Source::Key(key) => situation.key(key),
        Source::Member(name) => situation.key(&format!("members/{name}")),
        Source::Rest(name) => format!("rest:{name}"),
        Source::Others => "the responses of other members".to_owned(),
    }
}

/// Why the leader chooses a standby as a synchronous one, or does not.
pub(crate) fn choice(choice: &Choice<'_>) -> String {
    match choice {
        Choice::Chosen { confirmed: true } => "it is synchronous".to_owned(),
        Choice::Chosen { confirmed: false } => "it was chosen, but is not confirmed yet".to_owned(),
        Choice::EnoughOthers { wanted } => format!("the leader needs only {wanted} and prefers others"),
        Choice::NoFailover => "it has the tag nofailover, so others come first".to_owned(),
        Choice::OtherSitePreferred(mode) => format!("synchronous_cross_site is {}, so others come first", mode.name()),
        Choice::WrongSite(mode) => format!("synchronous_cross_site is {}, which excludes its site", mode.name()),
        Choice::NoSite(mode) => format!("it has no site, and synchronous_cross_site is {}", mode.name()),
        Choice::Lagging { lag_bytes, allowed_bytes } => {
            format!(
                "its lag of {} exceeds maximum_lag_on_syncnode ({})",
                exact_wal_size(*lag_bytes),
                exact_wal_size(*allowed_bytes)
            )
        }
        Choice::NotStreaming(state) => format!("its state is {state}, not streaming"),
        Choice::NoPosition => "it reports no WAL position".to_owned(),
        Choice::NotAMember => "no member has this name".to_owned(),
        Choice::IsLeader => "it has the leader's name".to_owned(),
        Choice::NotRunning(Some(state)) => format!("its state in the DCS is {state}, not running"),
        Choice::NotRunning(None) => "its key in the DCS has no state".to_owned(),
        Choice::NoSync => "it has the tag nosync or sync_priority 0".to_owned(),
        Choice::Cascades(from) => format!("it has to replicate from {from} (replicatefrom)"),
        Choice::Superseded => "another connection has the same name".to_owned(),
    }
}

fn absence(absence: Absence<'_>) -> String {
    match absence {
        Absence::Silent(reason) => silence(reason),
        Absence::NotRunning => "its PostgreSQL is not running".to_owned(),
        Absence::NoStream => "it replays from the WAL archive (nostream)".to_owned(),
        Absence::Cascades(upstream) => format!("it replicates from {upstream} (replicatefrom)"),
        Absence::NotStreaming => "it is not streaming".to_owned(),
        Absence::Primary => "it runs as a primary itself".to_owned(),
        Absence::Keyless => "it has no member key".to_owned(),
        Absence::NotListed => "the leader does not list it among its standbys".to_owned(),
    }
}

/// Why a node does not answer: a whole sentence, or the error of the request.
fn silence(why: &Silence) -> String {
    match why {
        Silence::Failed(error) => format!("its REST API does not respond ({error})"),
        why => step::silence(why),
    }
}

/// Why the sets that acknowledge and those that elect do not have to overlap.
pub fn lawless(why: Lawless) -> &'static str {
    match why {
        Lawless::StandbyCluster => "A standby cluster accepts no writes, so it needs no quorum.",
        Lawless::Asynchronous => "Replication is asynchronous, so a failover can lose recent commits.",
        Lawless::NotActive => "Synchronous mode is not active yet, so any member can be promoted.",
    }
}

/// Why they overlap.
pub fn law(law: &Law) -> String {
    match law {
        Law::OnlyLeader(leader) => {
            format!("/sync names too few standbys for a failover, so only {leader} can be the leader.")
        }
        Law::All(names) => format!("Every commit is on {}, and no other replica can be promoted.", listed(names)),
        Law::Numbers { names, acknowledging, electing } => {
            let count = names.len();
            let who = if count <= MAXIMUM_NAMES { names.join(", ") } else { format!("the {count} standbys in /sync") };
            format!(
                "A commit reaches {acknowledging} of {who}, and a promotion involves {electing} of them. \
                 Because {acknowledging} + {electing} > {count}, at least one member is in both groups."
            )
        }
    }
}

/// Who can acknowledge a commit, and who can elect a leader that lacks it.
pub fn broken_intersection(situation: &Situation<'_>, acknowledging: &[String], electing: &[String]) -> String {
    let commit = match acknowledging {
        [] if situation.world.can_lose_commits() => "No standby is certain to have every commit".to_owned(),
        [] => "A commit may exist only on the leader".to_owned(),
        names => format!("A commit may have reached only {}", listed(names)),
    };
    format!("Quorum intersection is broken. {commit}, yet {} alone can elect a new leader.", listed(electing))
}

/// Where `/sync`, the configuration and PostgreSQL disagree.
pub fn contradiction(contradiction: &Contradiction) -> String {
    match contradiction {
        Contradiction::FormerLeader { former, leader } => {
            format!("/sync still names {former} as the leader, but the leader is {leader}.")
        }
        Contradiction::Asynchronous(name) => {
            format!("/sync names {name} as synchronous, but PostgreSQL on the leader treats it as asynchronous.")
        }
        Contradiction::NotInSync(name) => {
            format!("PostgreSQL on the leader treats {name} as synchronous, but /sync does not name it.")
        }
        Contradiction::Behind(names) => format!(
            "{} reported less WAL than /status shows. If the quorum has shrunk since, a failover can lose commits that a former voter \
             acknowledged (PTL335).",
            listed(names)
        ),
        Contradiction::Count { quorum, fitting, wanted } => format!(
            "The quorum of {quorum} in /sync implies synchronous_node_count {fitting}, but that is {wanted}. Either the leader is \
             about to update /sync, or it was edited manually. Check SHOW synchronous_standby_names on the leader."
        ),
    }
}

/// `synchronous_standby_names` as it has to be for what commits wait for.
pub fn standby_names(commits: &CommitQuorum, mode: Mode) -> String {
    let names = commits.names.join(",");
    match (mode, commits.names.len()) {
        _ if commits.any_standby => "*".to_owned(),
        _ if commits.has_placeholder => "a placeholder that matches no standby".to_owned(),
        (_, 0) => "empty".to_owned(),
        (Mode::Quorum, _) => format!("ANY {} ({names})", commits.needed),
        (_, 1) => names,
        _ => format!("{} ({names})", commits.needed),
    }
}

/// What was taken for granted about replication.
pub fn supposition(supposition: &Supposition, report: &QuorumReport<'_>) -> String {
    match supposition {
        Supposition::StandbyNames(leader) => {
            let setting = standby_names(&report.commits, report.situation.mode);
            let agrees = match report.situation.rows_are_seen {
                true => "and was compared with the leader's list of standbys",
                false => "because the input has no REST response from the leader",
            };
            format!("synchronous_standby_names on {leader} is {setting}. This is derived from /sync, {agrees}.")
        }
        Supposition::Replicate { leader, members } if members.is_empty() => {
            format!("No member replicates from {leader}.")
        }
        Supposition::Replicate { leader, members } => {
            format!("Replication from {leader} to {} works, as the replicas report.", listed(members))
        }
    }
}
