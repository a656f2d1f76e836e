//! Every member with whether it counts in each quorum, and why.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap, HashSet};

use patrolint_evidence::snapshot::node::Origin;
use patrolint_evidence::world::WorldNode;
use patrolint_model::cluster::{Limitation, MemberStatus, Silence};
use patrolint_model::syntax::python::lower;

use crate::quorum::commits::CommitQuorum;
use crate::quorum::contest::{Contest, MAXIMUM_NODES, Nodes, Obstacle};
use crate::quorum::situation::{Mode, Situation};
use crate::replica_list::Choice;
use crate::step::Step;

/// One member's place in the quorums.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seat<'a> {
    /// Its name.
    pub name: &'a str,
    /// What it is in the cluster.
    pub role: Role,
    /// Whether it acknowledges commits.
    pub commit: Standing<'a, InCommits<'a>>,
    /// Whether its vote counts, or, where there are no votes, whether it may win.
    pub election: Standing<'a, InElections<'a>>,
    /// Whether `/sync` names it.
    pub has_seat: bool,
    /// Whether it gives votes to others.
    pub votes: bool,
    /// Whether it may take the lock if others do not stop it.
    pub may_win: bool,
    /// How far it is behind the leader's position in `/status`, in bytes; `None` when that is unknown or it leads.
    pub lag_bytes: Option<i128>,
}

/// What a name is in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It has the leader key.
    Leader,
    /// It has the leader key of a standby cluster.
    StandbyLeader,
    /// It runs as a primary without the leader key.
    Primary,
    /// A standby.
    Replica,
    /// A node without a member key.
    Keyless,
    /// Only `/sync` names it.
    Stranger,
}

/// Whether a member counts, and why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Standing<'a, Summary> {
    /// Whether.
    pub counts: bool,
    /// What it comes to.
    pub because: Summary,
    /// Every reason, with where it is written.
    pub reasons: Vec<Reason<'a>>,
}

/// What a member is to commits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InCommits<'a> {
    /// The leader: it has every commit itself.
    Leader,
    /// Clients commit in another cluster.
    MadeElsewhere,
    /// Commits wait for no standby.
    NotAwaited,
    /// It acknowledges.
    Acknowledges,
    /// Commits may wait for it, and it does not replicate from the leader.
    Absent(Absence<'a>),
    /// The leader is about to add it.
    Soon,
    /// The leader does not choose it.
    NotChosen(Choice<'a>),
    /// It does not replicate from the leader.
    NoStandby {
        /// Its tags forbid that it is synchronous, too.
        is_forbidden: bool,
        /// Why it does not replicate.
        absence: Absence<'a>,
    },
    /// `/sync` names it, and it is no member.
    Stranger,
}

/// What a member is to elections.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InElections<'a> {
    /// The leader.
    Leader {
        /// With a quorum: as the former leader it needs no votes.
        needs_votes: bool,
    },
    /// There is no race in pause.
    Paused,
    /// The former leader, which needs no votes.
    FormerLeader,
    /// A voter that can win, unless this step of its decision stops it now.
    VoterWins(Option<Step<'a>>),
    /// A voter that cannot win.
    VoterLoses(Fact<'a>),
    /// A voter whose tags forbid a promotion: it never votes.
    VoterForbidden,
    /// A voter that cannot vote.
    VoterSilent(Fact<'a>),
    /// It is no voter and can win by the votes of others, unless this step of its decision stops it now.
    OtherWins(Option<Step<'a>>),
    /// It is no voter and cannot win.
    OtherLoses(Fact<'a>),
    /// Only sync standbys can win, and it is none.
    NotSync,
    /// There are no votes, and it can win, unless this step of its decision stops it now.
    Wins(Option<Step<'a>>),
    /// There are no votes, and it cannot win.
    Loses(Fact<'a>),
    /// The leader of `/sync`, and no member.
    StrangeLeader,
    /// A voter, and no member.
    StrangeVoter,
    /// A sync standby, and no member.
    StrangeStandby,
}

/// A reason and its origin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reason<'a> {
    /// What.
    pub fact: Fact<'a>,
    /// Where it is written.
    pub from: Source<'a>,
}

/// Where a reason is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source<'a> {
    /// This key of the cluster in the DCS.
    Key(&'static str),
    /// The member key of this node.
    Member(&'a str),
    /// The REST API of this node.
    Rest(&'a str),
    /// The REST APIs of the other members.
    Others,
}

/// Something that decides whether a member counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fact<'a> {
    /// The leader has every commit itself.
    HasEveryCommit,
    /// Clients commit in another cluster.
    StandbyCluster,
    /// `synchronous_mode` is off.
    Asynchronous,
    /// `synchronous_standby_names` is `*`.
    AnyStandby,
    /// `/sync` names it as its leader.
    LeadsSync,
    /// `/sync` names it.
    InSync,
    /// `/sync` does not name it.
    NotInSync,
    /// `/sync` does not name it yet.
    NotInSyncYet,
    /// `/sync` writes its name with other cases of letters: so.
    Spelled(&'a str),
    /// `/sync` names it, and no member has this name.
    Stranger,
    /// It streams from the leader.
    Streams,
    /// What the leader decides about it.
    Choice(Choice<'a>),
    /// It does not replicate from the leader.
    Absent(Absence<'a>),
    /// It does not answer, for this reason.
    Silent(&'a Silence),
    /// It must not be promoted.
    Limited(Limitation),
    /// It does not take a free leader key.
    Obstacle(Obstacle<'a>),
    /// There are too few votes.
    TooFewVotes,
}

/// Why a member has no row in the leader's `pg_stat_replication`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Absence<'a> {
    /// It does not answer, for this reason.
    Silent(&'a Silence),
    /// Its PostgreSQL is not running.
    NotRunning,
    /// The tag `nostream`.
    NoStream,
    /// It replicates from this member.
    Cascades(&'a str),
    /// It does not stream.
    NotStreaming,
    /// It runs as a primary.
    Primary,
    /// It has no member key.
    Keyless,
    /// The leader does not list it.
    NotListed,
}

impl<'a, Summary> Standing<'a, Summary> {
    fn new(counts: bool, because: Summary, reasons: Vec<Reason<'a>>) -> Self {
        Self { counts, because, reasons }
    }
}

/// What is found out once for all seats.
struct Prospects<'a> {
    /// What the leader decides about its standbys, by their names in lower case.
    choices: BTreeMap<String, Choice<'a>>,
    /// For whom commits wait, and who streams from the leader, in lower case.
    named: HashSet<String>,
    streaming: HashSet<Cow<'a, str>>,
    /// How `/sync` writes its names, by these in lower case.
    spellings: HashMap<Cow<'a, str>, Vec<&'a str>>,
    /// Whose vote would count; none if there are too many members for a set.
    voting: Nodes,
    /// Who could win with everybody's help.
    eligible: Nodes,
}

impl<'a> Prospects<'a> {
    fn of(situation: &'a Situation<'_>, commits: &CommitQuorum, contest: Option<&Contest<'_>>) -> Self {
        let mut choices = BTreeMap::new();
        let state = situation.current_state().and_then(Result::ok);
        for replica in state.into_iter().flat_map(|state| state.replicas) {
            choices.entry(lower(&replica.row.application_name).into_owned()).or_insert(replica.choice);
        }
        let lost = situation.leader.map_or(0, |leader| situation.bit(leader));
        let mut spellings: HashMap<_, Vec<_>> = HashMap::new();
        situation.cluster.sync.voters().for_each(|voter| spellings.entry(lower(voter)).or_default().push(voter));
        Self {
            choices,
            spellings,
            named: commits.names.iter().map(|name| name.to_lowercase()).collect(),
            streaming: situation.streaming().map(lower).collect(),
            voting: contest.map_or(0, Contest::voting),
            eligible: contest.map_or(0, |contest| contest.eligible(lost)),
        }
    }
}

/// Whether a set has the node with this index.
fn has(set: Nodes, index: usize) -> bool {
    index <= MAXIMUM_NODES && set & (1 << index) != 0
}

/// The seats of all members, then those of names in `/sync` that are none.
pub fn seats<'a>(
    situation: &'a Situation<'_>,
    commits: &CommitQuorum,
    contest: Option<&'a Contest<'_>>,
) -> Vec<Seat<'a>> {
    let prospects = Prospects::of(situation, commits, contest);
    let nodes = situation.world.nodes.iter().enumerate();
    let mut seats: Vec<Seat<'a>> =
        nodes.map(|(index, (name, node))| seat(situation, commits, &prospects, contest, index, name, node)).collect();
    let sync = &situation.cluster.sync;
    let mut known: HashSet<Cow<'_, str>> = situation.world.nodes.keys().map(|name| lower(name)).collect();
    let is_stranger = |name: &&'a str| situation.mode != Mode::Asynchronous && known.insert(lower(name));
    seats.extend(sync.voters().chain(sync.leader()).filter(is_stranger).map(|name| {
        let reason = || vec![Reason { fact: Fact::Stranger, from: Source::Key("sync") }];
        let election = match (sync.leader_matches(name), situation.mode) {
            (true, _) => InElections::StrangeLeader,
            (false, Mode::Quorum) => InElections::StrangeVoter,
            (false, _) => InElections::StrangeStandby,
        };
        Seat {
            name,
            role: Role::Stranger,
            commit: Standing::new(false, InCommits::Stranger, reason()),
            election: Standing::new(false, election, reason()),
            has_seat: true,
            votes: false,
            may_win: false,
            lag_bytes: None,
        }
    }));
    seats
}

fn seat<'a>(
    situation: &'a Situation<'_>,
    commits: &CommitQuorum,
    prospects: &Prospects<'a>,
    contest: Option<&'a Contest<'_>>,
    index: usize,
    name: &'a str,
    node: &'a WorldNode,
) -> Seat<'a> {
    let is_leader = situation.leader == Some(name);
    let cluster = &situation.cluster;
    let has_key = cluster.member(name).is_some();
    let is_answering = matches!(node.status(), MemberStatus::Reachable { .. });
    let is_voting = has(prospects.voting, index);
    let may_win = has(prospects.eligible, index) && !is_leader;
    let lag_is_known = !is_leader && cluster.last_lsn != 0 && is_answering;
    Seat {
        name,
        role: match (is_leader, has_key, node.local.primary && node.local.running) {
            (true, ..) if situation.config.standby_cluster => Role::StandbyLeader,
            (true, ..) => Role::Leader,
            (false, true, true) => Role::Primary,
            (false, true, false) => Role::Replica,
            (false, false, _) => Role::Keyless,
        },
        commit: commit(situation, commits, prospects, name, node, has_key),
        election: election(situation, prospects, contest, index, name, node, may_win),
        has_seat: situation.is_active && cluster.sync.has_vote(name),
        votes: is_voting,
        may_win,
        lag_bytes: lag_is_known.then(|| (cluster.last_lsn - node.local.lsn).max(0)),
    }
}

fn commit<'a>(
    situation: &'a Situation<'_>,
    commits: &CommitQuorum,
    prospects: &Prospects<'a>,
    name: &'a str,
    node: &'a WorldNode,
    has_key: bool,
) -> Standing<'a, InCommits<'a>> {
    let own = if node.status_origin == Origin::Rest { Source::Rest(name) } else { Source::Member(name) };
    let reason = |fact: Fact<'a>, from: Source<'a>| vec![Reason { fact, from }];
    let (sync, config) = (Source::Key("sync"), Source::Key("config"));
    if situation.leader == Some(name) {
        return Standing::new(false, InCommits::Leader, reason(Fact::HasEveryCommit, Source::Key("leader")));
    }
    if situation.config.standby_cluster {
        return Standing::new(false, InCommits::MadeElsewhere, reason(Fact::StandbyCluster, config));
    }
    if situation.mode == Mode::Asynchronous {
        return Standing::new(false, InCommits::NotAwaited, reason(Fact::Asynchronous, config));
    }
    let is_named = prospects.named.contains(&*lower(name));
    let rows_from = match (situation.rows_are_seen, situation.leader) {
        (true, Some(leader)) => Source::Rest(leader),
        _ => own,
    };
    let streams = prospects.streaming.contains(&*lower(name));
    if is_named || commits.any_standby && streams {
        let mut reasons = reason(if commits.any_standby { Fact::AnyStandby } else { Fact::InSync }, sync);
        if streams {
            reasons.extend(reason(Fact::Streams, rows_from));
            return Standing::new(true, InCommits::Acknowledges, reasons);
        }
        let absence = absence(node, has_key);
        reasons.extend(reason(Fact::Absent(absence), rows_from));
        return Standing::new(false, InCommits::Absent(absence), reasons);
    }
    match prospects.choices.get(&*lower(name)).cloned() {
        Some(Choice::Chosen { .. }) => Standing::new(false, InCommits::Soon, reason(Fact::NotInSyncYet, sync)),
        Some(choice) => {
            let from = match choice {
                Choice::EnoughOthers { .. } | Choice::NoFailover => config,
                Choice::OtherSitePreferred(_) | Choice::WrongSite(_) | Choice::NoSite(_) => config,
                Choice::NoSync | Choice::NotRunning(_) | Choice::Cascades(_) => Source::Member(name),
                _ => rows_from,
            };
            Standing::new(false, InCommits::NotChosen(choice.clone()), reason(Fact::Choice(choice), from))
        }
        None => {
            let absence = absence(node, has_key);
            let is_forbidden = node.local.tags.nosync(situation.behaviours);
            let mut reasons = if is_forbidden { reason(Fact::Choice(Choice::NoSync), own) } else { Vec::new() };
            reasons.extend(reason(Fact::Absent(absence), own));
            Standing::new(false, InCommits::NoStandby { is_forbidden, absence }, reasons)
        }
    }
}

fn absence(node: &WorldNode, has_key: bool) -> Absence<'_> {
    let tags = &node.local.tags;
    if !node.local.running {
        match node.status() {
            MemberStatus::Unreachable(why) => Absence::Silent(why),
            MemberStatus::Reachable { .. } => Absence::NotRunning,
        }
    } else if tags.nostream {
        Absence::NoStream
    } else if let Some(upstream) = &tags.replicatefrom {
        Absence::Cascades(upstream)
    } else if node.streaming == Some(false) {
        Absence::NotStreaming
    } else if node.local.primary {
        Absence::Primary
    } else if !has_key {
        Absence::Keyless
    } else {
        Absence::NotListed
    }
}

fn election<'a>(
    situation: &'a Situation<'_>,
    prospects: &Prospects<'a>,
    contest: Option<&'a Contest<'_>>,
    index: usize,
    name: &'a str,
    node: &'a WorldNode,
    may_win: bool,
) -> Standing<'a, InElections<'a>> {
    let (sync, is_voting) = (&situation.cluster.sync, has(prospects.voting, index));
    let from_node = match node.status_origin {
        Origin::Rest => Source::Rest(name),
        _ => Source::Member(name),
    };
    let by_quorum = situation.mode == Mode::Quorum && situation.is_active;
    let by_list = situation.mode == Mode::Synchronous && situation.is_active;
    let is_named = sync.matches(name);
    let mut reasons = Vec::new();
    if by_quorum || by_list {
        let fact = match (is_named, sync.leader_matches(name)) {
            (_, true) => Fact::LeadsSync,
            (true, false) => Fact::InSync,
            (false, false) => Fact::NotInSync,
        };
        reasons.push(Reason { fact, from: Source::Key("sync") });
        let spelled = prospects.spellings.get(&*lower(name)).into_iter().flatten().find(|voter| **voter != name);
        reasons.extend(spelled.map(|spelled| Reason { fact: Fact::Spelled(spelled), from: Source::Key("sync") }));
    }
    if situation.leader == Some(name) {
        return Standing::new(false, InElections::Leader { needs_votes: !by_quorum }, reasons);
    }
    let own = contest.map(|contest| contest.obstacles(index)).unwrap_or_default();
    let own_facts = own.iter().cloned().map(Fact::Obstacle);
    reasons.extend(own_facts.clone().map(|fact| Reason { fact, from: from_node }));
    let limitation = node.status().limitation().ok().flatten();
    let limited = limitation.map(|limitation| match node.status() {
        MemberStatus::Unreachable(why) => Fact::Silent(why),
        MemberStatus::Reachable { .. } => Fact::Limited(limitation),
    });
    // The node refuses for the same tags for which others refuse it.
    let is_forbidden = own.contains(&Obstacle::Step(Step::NoFailover));
    let is_news = |fact: &Fact<'_>| !(is_forbidden && *fact == Fact::Limited(Limitation::NotAllowedToPromote));
    reasons.extend(limited.clone().filter(is_news).map(|fact| Reason { fact, from: from_node }));
    let leader = situation.leader.map_or(0, |leader| situation.bit(leader));
    let stopped = contest.map(|contest| contest.stopped_by(leader, index)).unwrap_or_default();
    let stopped_facts = stopped.iter().cloned().map(|step| Fact::Obstacle(Obstacle::Step(step)));
    reasons.extend(stopped_facts.clone().map(|fact| Reason { fact, from: Source::Others }));
    let why = || limited.into_iter().chain(own_facts).chain(stopped_facts).next().unwrap_or(Fact::TooFewVotes);
    let now = stopped.first().cloned();
    let is_tagged = node.local.tags.nofailover();
    let former = sync.leader_matches(name);
    let (counts, because) = match (by_quorum, by_list) {
        _ if situation.config.paused && !may_win => (false, InElections::Paused),
        (true, _) if former && may_win => (true, InElections::FormerLeader),
        (true, _) if is_named && is_voting && may_win => (true, InElections::VoterWins(now)),
        (true, _) if is_named && is_voting => (true, InElections::VoterLoses(why())),
        (true, _) if is_named && is_tagged => (false, InElections::VoterForbidden),
        (true, _) if is_named => (false, InElections::VoterSilent(why())),
        (true, _) if may_win => (false, InElections::OtherWins(now)),
        (true, _) => (false, InElections::OtherLoses(why())),
        (_, true) if !is_named && !former => (false, InElections::NotSync),
        _ if may_win => (true, InElections::Wins(now)),
        _ => (false, InElections::Loses(why())),
    };
    Standing::new(counts, because, reasons)
}
