//! Words for who counts, and what a cluster survives.

use crate::decision::failsafe::Failsafe;
use crate::decision::quorum::advice::{Advice, Effect};
use crate::decision::quorum::commits::{CommitQuorum, Contradiction};
use crate::decision::quorum::contest::Obstacle;
use crate::decision::quorum::margins::{MAXIMUM_MEMBERS, MAXIMUM_MEMBERS_WITH_REQUEST, Margins, Property};
use crate::decision::quorum::outlook::{Stuck, Written};
use crate::decision::quorum::overlap::{Law, Lawless};
use crate::decision::quorum::seats::{Absence, Fact, InCommits, InElections, Role, Source};
use crate::decision::quorum::situation::{Mode, Situation};
use crate::decision::quorum::{QuorumReport, Supposition};
use crate::decision::step::Step;
use crate::decision::sync_standbys::Choice;
use crate::evidence::dcs_servers::DcsServers;
use crate::model::cluster::Silence;
use crate::report::terminal::listed;
use crate::report::words::prediction::in_failsafe;
use crate::report::words::step::{self, explain};
use crate::report::words::ways;

/// More names than this are only counted.
const MAXIMUM_NAMES: usize = 8;

/// A property that losses may break.
pub fn property(property: Property) -> &'static str {
    match property {
        Property::Failover => "automatic failover",
        Property::Commits => "acknowledged commits",
        Property::Writes => "writes",
    }
}

/// How many losses a property survives, in a few words.
pub fn survival(property: Property, survived: Option<usize>) -> String {
    let what = self::property(property);
    match survived {
        None => format!("{what}: broken now"),
        Some(count) => format!("{what}: survives the loss of any {count}"),
    }
}

/// How many members may be lost: `any 2 members`, `none`.
pub fn tolerated(number: Option<usize>, members: usize) -> String {
    match number {
        None => "not even now".to_owned(),
        Some(0) => "none".to_owned(),
        Some(number) if members <= number => "any number".to_owned(),
        Some(1) => "any 1 member".to_owned(),
        Some(number) => format!("any {number} members"),
    }
}

/// Whether the required number of losses is survived, and if not, which loss is too much.
pub fn requirement(report: &QuorumReport<'_>, required: usize) -> String {
    let members = (0 < required).then(|| tolerated(Some(required), usize::MAX));
    let sites = report.sites.iter().map(|site| site.name.clone());
    let losses: Vec<String> = members.into_iter().chain(sites).collect();
    let wanted = match losses.as_slice() {
        [] => "required: automatic failover and writes work".to_owned(),
        losses => format!("required: automatic failover and writes survive the loss of {}", losses.join(", and of ")),
    };
    let Some(margins) = &report.margins else {
        return format!("{wanted}; {}", not_tried(report.failsafe.as_ref()));
    };
    match report.breaking(margins, required) {
        None => format!("{wanted}: met"),
        Some((0, Property::Writes)) => format!("{wanted}: not met, writes wait for a synchronous standby now"),
        Some((0, _)) => format!("{wanted}: not met, no member can take over now"),
        Some((lost, property)) => {
            let names: Vec<String> = margins.names_of(lost).into_iter().map(str::to_owned).collect();
            format!("{wanted}: not met, the loss of {} stops {}", listed(&names), self::property(property))
        }
    }
}

/// Why the leader keeps its own name in `/sync`.
pub const KEEPS_OWN_STANDBY: &str = "the leader keeps its own name in /sync, because the leader of a standby cluster has the same name; \
                                     Patroni 3.3.3 and newer ignore that connection";

/// Who can take the leader key while the leader is its own standby.
pub fn own_standby(leader: &str) -> String {
    format!("only {leader} can take the leader key: /sync names it as its own standby")
}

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
        let text = || format!("{}: {}", self::property(property), tolerated(survived, members));
        (survived != margins.tolerated(property)).then(text)
    });
    let differing: Vec<String> = differing.collect();
    let what = "Servers of the DCS run on hosts of members and are lost with them";
    Some(match differing.is_empty() {
        true => format!("{what}."),
        false => {
            format!("{what}. If only PostgreSQL and Patroni stop there, more can be lost: {}.", differing.join("; "))
        }
    })
}

/// The servers of the DCS, and how many can be lost.
pub fn dcs_servers(servers: &DcsServers) -> String {
    match (servers.all.as_slice(), servers.survived_losses()) {
        ([], _) => "its servers are not in this input, so their losses were not judged".to_owned(),
        ([_], Some(survived)) => format!("1 server seen, {survived} can be lost"),
        (all, Some(survived)) => format!("{} servers seen, {survived} can be lost", all.len()),
        (all, None) => {
            let names: Vec<&str> = all.iter().map(|server| server.endpoint.as_str()).collect();
            format!("there may be other servers than {}, so their losses were not judged", names.join(", "))
        }
    }
}

/// A value that the leader writes, with where to.
pub fn written(written: &Written) -> String {
    let list = |names: &[String]| if names.is_empty() { "nobody".to_owned() } else { names.join(", ") };
    match written {
        Written::Quorum { leader, quorum, voters } => {
            format!("/sync: leader {leader}, quorum {quorum} of {}", list(voters))
        }
        Written::Key { leader, standbys } => format!("/sync: leader {leader}, sync_standby {}", list(standbys)),
        Written::Names(names) if names.is_empty() => "synchronous_standby_names: nobody".to_owned(),
        Written::Names(names) => format!("synchronous_standby_names: {names}"),
    }
}

/// Why the leader does not come to a steady state.
pub fn stuck(stuck: &Stuck) -> String {
    match stuck {
        Stuck::Raises(exception) => {
            format!("in each of its loops the leader fails with {exception}, and changes nothing")
        }
        Stuck::Restless(loops) => format!("the leader still changes something after {loops} loops"),
    }
}

/// What a write leaves weaker until the next one.
pub fn weaker(property: Property) -> &'static str {
    match property {
        Property::Failover => "until the next write an election survives fewer losses than before and after",
        Property::Commits | Property::Writes => {
            "until the next write commits survive fewer losses than before and after"
        }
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

/// What a member is to commits.
pub fn in_commits(standing: &InCommits<'_>) -> String {
    match standing {
        InCommits::Leader => "–".to_owned(),
        InCommits::MadeElsewhere => "commits are made elsewhere".to_owned(),
        InCommits::NotAwaited => "commits wait for no standby".to_owned(),
        InCommits::Acknowledges => "acknowledges".to_owned(),
        InCommits::Absent(why) => format!("named, but {}", absence(*why)),
        InCommits::Soon => "not yet: the leader is about to add it".to_owned(),
        InCommits::NotChosen(why) => choice(why),
        InCommits::NoStandby { is_forbidden: true, absence: why } => {
            format!("{}; {}", choice(&Choice::NoSync), absence(*why))
        }
        InCommits::NoStandby { is_forbidden: false, absence: why } => absence(*why),
        InCommits::Stranger => "in /sync, but not a member: never acknowledges".to_owned(),
    }
}

/// What a member is to elections.
pub fn in_elections(standing: &InElections<'_>) -> String {
    let but_now = |step: &Option<Step<'_>>| match step {
        Some(step) => format!(", but now {}", explain(step)),
        None => String::new(),
    };
    match standing {
        InElections::Leader { needs_votes: true } => "leads".to_owned(),
        InElections::Leader { needs_votes: false } => "leads; as the former leader it needs no votes".to_owned(),
        InElections::Paused => "paused: no race".to_owned(),
        InElections::FormerLeader => "former leader: needs no votes unless others are ahead".to_owned(),
        InElections::VoterWins(now) => format!("votes, can win{}", but_now(now)),
        InElections::VoterLoses(why) => format!("votes, cannot win: {}", fact(why)),
        InElections::VoterForbidden => "a voter, but never votes and never wins (nofailover)".to_owned(),
        InElections::VoterSilent(why) => format!("a voter, but cannot vote: {}", fact(why)),
        InElections::OtherWins(now) => format!("not a voter; can win with the voters' votes{}", but_now(now)),
        InElections::OtherLoses(why) => format!("not a voter; cannot win: {}", fact(why)),
        InElections::NotSync => "not in /sync: cannot win".to_owned(),
        InElections::Wins(now) => format!("may win{}", but_now(now)),
        InElections::Loses(why) => format!("cannot win: {}", fact(why)),
        InElections::StrangeLeader => "leader of /sync, but not a member".to_owned(),
        InElections::StrangeVoter => "a voter, but not a member: never votes".to_owned(),
        InElections::StrangeStandby => "in /sync, but not a member".to_owned(),
    }
}

/// Something that decides whether a member counts.
pub fn fact(fact: &Fact<'_>) -> String {
    let fixed = match fact {
        Fact::HasEveryCommit => "the leader has every commit itself",
        Fact::StandbyCluster => "a standby cluster: clients commit elsewhere",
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
        Fact::Spelled(spelled) => return format!("/sync spells it {spelled}: the names differ only in case"),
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
        Source::Others => "the answers of others".to_owned(),
    }
}

/// Why the leader chooses a standby as a synchronous one, or does not.
pub fn choice(choice: &Choice<'_>) -> String {
    match choice {
        Choice::Chosen { confirmed: true } => "synchronous".to_owned(),
        Choice::Chosen { confirmed: false } => "chosen, not synchronous yet".to_owned(),
        Choice::EnoughOthers { wanted } => format!("not needed: others come first, {wanted} wanted"),
        Choice::NoFailover => "not needed: it must not be promoted (nofailover)".to_owned(),
        Choice::Lagging { lag_bytes, allowed_bytes } => {
            format!("{lag_bytes} bytes behind; maximum_lag_on_syncnode allows {allowed_bytes}")
        }
        Choice::NotStreaming(state) => format!("not streaming: its state is {state}"),
        Choice::NoPosition => "it reports no position".to_owned(),
        Choice::NotAMember => "no member has this name".to_owned(),
        Choice::IsLeader => "it has the leader's name".to_owned(),
        Choice::NotRunning(Some(state)) => format!("its state in the DCS is {state}, not running"),
        Choice::NotRunning(None) => "its key in the DCS has no state".to_owned(),
        Choice::NoSync => "nosync, or sync_priority 0".to_owned(),
        Choice::Cascades(from) => format!("it has to replicate from {from} (replicatefrom)"),
        Choice::Superseded => "another connection has the same name".to_owned(),
    }
}

fn absence(absence: Absence<'_>) -> String {
    match absence {
        Absence::Silent(reason) => silence(reason),
        Absence::NotRunning => "its PostgreSQL is not running".to_owned(),
        Absence::NoStream => "nostream: it reads the archive".to_owned(),
        Absence::Cascades(upstream) => format!("it replicates from {upstream} (replicatefrom)"),
        Absence::NotStreaming => "it does not stream".to_owned(),
        Absence::Primary => "it runs as a primary itself".to_owned(),
        Absence::Keyless => "it has no member key".to_owned(),
        Absence::NotListed => "the leader does not list it among its standbys".to_owned(),
    }
}

/// Why a node does not answer: a whole sentence, or the error of the request.
fn silence(why: &Silence) -> String {
    match why {
        Silence::Failed(error) => format!("its REST API does not answer ({error})"),
        why => step::silence(why),
    }
}

/// Why the sets that acknowledge and those that elect do not have to overlap.
pub fn lawless(why: Lawless) -> &'static str {
    match why {
        Lawless::StandbyCluster => "a standby cluster makes no commits",
        Lawless::Asynchronous => "commits wait for no standby, so a new leader may lack some",
        Lawless::NotActive => "synchronous mode is not active yet: /sync has no leader, and any member can take over",
    }
}

/// Why they overlap.
pub fn law(law: &Law) -> String {
    match law {
        Law::OnlyLeader(leader) => {
            format!("/sync names too few for an election, so only {leader} can take the leader key")
        }
        Law::All(names) => format!("every commit is on all of {}, and only they can take over", names.join(", ")),
        Law::Numbers { names, acknowledging, electing } => {
            let count = names.len();
            let who = if count <= MAXIMUM_NAMES { names.join(", ") } else { format!("{count} names in /sync") };
            format!(
                "{acknowledging} of {who} acknowledge a commit, {electing} of them elect; \
                 {acknowledging} + {electing} > {count}: at least one is in both"
            )
        }
    }
}

/// Where `/sync`, the configuration and PostgreSQL disagree.
pub fn contradiction(contradiction: &Contradiction) -> String {
    match contradiction {
        Contradiction::FormerLeader { former, leader } => {
            format!("/sync still names the leader {former}, but {leader} is the leader")
        }
        Contradiction::Asynchronous(name) => {
            format!("/sync names {name}, but to the leader's PostgreSQL it is asynchronous")
        }
        Contradiction::NotInSync(name) => {
            format!("to the leader's PostgreSQL {name} is synchronous, but /sync lacks it")
        }
        Contradiction::Behind(names) => format!(
            "{} reported less WAL than /status shows: if the quorum has shrunk since, a failover can lose commits that a former voter \
             acknowledged (PTL335)",
            listed(names)
        ),
        Contradiction::Count { quorum, fitting, wanted } => format!(
            "quorum {quorum} in /sync fits {fitting} acknowledgements, and synchronous_node_count is {wanted}: the leader is \
             about to change them, or /sync was edited manually (check SHOW synchronous_standby_names)"
        ),
    }
}

/// `synchronous_standby_names` as it has to be for what commits wait for.
pub fn standby_names(commits: &CommitQuorum, mode: Mode) -> String {
    let names = commits.names.join(",");
    match (mode, commits.names.len()) {
        _ if commits.any_standby => "*".to_owned(),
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
                true => "its list of standbys was checked",
                false => "the input has no REST answer of it",
            };
            format!("synchronous_standby_names on {leader} is {setting} (the setting itself is in no input; {agrees})")
        }
        Supposition::Replicate { leader, members } if members.is_empty() => {
            format!("no member replicates from {leader}")
        }
        Supposition::Replicate { leader, members } => {
            format!("{} replicate from {leader}, by their own keys and answers", members.join(", "))
        }
    }
}

/// What to do, with the command for it if there is one.
pub fn advice(advice: &Advice, scope: &str, group: Option<u32>, members: usize) -> (String, Option<String>) {
    match advice {
        Advice::NoSwitchover { leader_repairs } => {
            let until = match leader_repairs {
                true => "until the leader has repaired /sync (above)",
                false => "and the leader does not repair it by itself",
            };
            (format!("do not switch over now: a new leader may lack acknowledged commits, {until}"), None)
        }
        Advice::Way(way) => {
            (format!("{}: {}", ways::what(way), ways::way(way)), ways::command(&way.measure, scope, group))
        }
        Advice::Widen { measure, effects } if effects.is_empty() => {
            (format!("{}: until then it counts as lost", ways::measure(measure)), ways::command(measure, scope, group))
        }
        Advice::Widen { measure, effects } => {
            let (better, worse): (Vec<&Effect>, Vec<&Effect>) = effects.iter().partition(|it| it.before < it.after);
            let text = |effects: Vec<&Effect>| {
                let texts: Vec<String> = effects.into_iter().map(|it| effect(it, members)).collect();
                texts.join("; ")
            };
            let price = if worse.is_empty() { String::new() } else { format!("; but {}", text(worse)) };
            (format!("{}: {}{price}", ways::measure(measure), text(better)), ways::command(measure, scope, group))
        }
    }
}

/// `automatic failover then survives the loss of any 1 member (now none)`
fn effect(Effect { property, before, after }: &Effect, members: usize) -> String {
    let survives = match property {
        Property::Failover => "automatic failover then survives",
        Property::Commits => "acknowledged commits then survive",
        Property::Writes => "writes then survive",
    };
    match (before, after, property) {
        (None, Some(_), Property::Writes) => "writes continue".to_owned(),
        (None, Some(_), Property::Failover) => "a member can take over again".to_owned(),
        (_, Some(0), _) => format!("{survives} no loss (now {})", tolerated(*before, members)),
        _ => format!("{survives} the loss of {} (now {})", tolerated(*after, members), tolerated(*before, members)),
    }
}
