//! Gate `race`: whether a node would try to take the leader lock once it is free.

use std::cell::OnceCell;
use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

use patrolint_model::behaviour::Behaviour;
use patrolint_model::cluster::{FailoverKey, Limitation, Member, MemberStatus, Raised, Tags};

use crate::candidates::{Occasion, history_unreadable, is_failover_possible};
use crate::divergence::Divergence;
use crate::site_preference::{SitePreference, SiteRank};
use crate::step::Step;
use crate::view::{View, nofailover};

/// What a node does when there is no leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RaceDecision<'a> {
    /// Whether it tries to take the lock; others may, too, and the first one has it. An exception: its HA loop fails.
    pub takes_lock: Result<bool, Raised>,
    /// How it came about.
    pub steps: Vec<Step<'a>>,
}

/// How far a node gets in the race by itself, before it queries others.
#[derive(Clone, Debug)]
pub(crate) enum Entry<'a> {
    /// Whether it takes the lock is decided, whatever others answer.
    Decided(bool),
    /// It depends on what others answer.
    Compares(Comparison<'a>),
}

/// The comparison of a racing node with others, which ends the race.
#[derive(Clone, Debug)]
pub(crate) struct Comparison<'a> {
    view: View<'a>,
    /// The members that it queries, in this order.
    pub asked: Vec<Asked<'a>>,
    former_leader: Option<&'a str>,
}

/// What the comparison has to end with for the node to take the lock, when nobody blocks it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Requirement {
    /// `quorum` of `/sync`; `None`: no votes are needed.
    pub quorum: Option<i128>,
    /// The node is the leader of `/sync`: unless others are ahead it needs no votes.
    pub was_leader: bool,
}

impl Requirement {
    /// Whether so many votes, and so many nodes ahead that are ignored, are enough.
    pub fn is_met(self, votes: i128, nodes_ahead: usize) -> bool {
        self.quorum.is_none_or(|quorum| quorum <= votes) || self.was_leader && nodes_ahead == 0
    }
}

/// What the answer of one other member means to a racing node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Meaning {
    /// Nothing: no answer, a limitation, or simply no vote.
    Nothing,
    /// The node gives up: the other one is ahead, runs as a primary, or is as good and has precedence by its site or priority.
    Blocks,
    /// It is the former leader and ahead, which synchronous mode ignores.
    AheadIgnored,
    /// The rival gives a vote: it is not ahead, or only with WAL that the cluster has abandoned.
    Vote,
}

/// The rivals in a race. They are the same for all nodes that have read the same, so these may share them.
#[derive(Default)]
pub struct Field<'a> {
    is_condensed: bool,
    /// An exception: `/sync` is malformed.
    automatic: OnceCell<Result<Rivals<'a>, Raised>>,
    requested: OnceCell<Result<Rivals<'a>, Raised>>,
    failsafe: OnceCell<HashSet<&'a str>>,
}

impl<'a> Field<'a> {
    /// A field in which a node compares itself with a few rivals, however many there are. The same nodes take the lock, but the steps
    /// and the exception of the others are not Patroni's.
    pub fn condensed() -> Self {
        Self { is_condensed: true, ..Self::default() }
    }

    fn rivals(&self, view: &View<'a>, mut all: Vec<Rival<'a>>) -> Rivals<'a> {
        if !self.is_condensed {
            return Rivals::All(all);
        }
        all.sort_by_cached_key(|rival| match view.answers.of(rival.asked.name) {
            MemberStatus::Reachable { wal_position, tags, .. } => {
                Reverse(Some((*wal_position, tags.as_ref().ok().map(Tags::failover_priority))))
            }
            MemberStatus::Unreachable(_) => Reverse(None),
        });
        let (mut kinds, mut places) = (Vec::new(), HashMap::new());
        for rival in all {
            let place = *places.entry(Kind::of(view, &rival)).or_insert(kinds.len());
            kinds.resize_with(kinds.len().max(place + 1), Alike::default);
            kinds[place].add(view.answers.echoing_port(rival.asked.name), rival);
        }
        Rivals::ByKind(kinds)
    }
}

enum Rivals<'a> {
    All(Vec<Rival<'a>>),
    ByKind(Vec<Alike<'a>>),
}

/// The rivals of one [`Kind`]. Unless the strongest of them blocks a node, none does, and each gives a vote if it does.
#[derive(Default)]
struct Alike<'a> {
    /// Those whose addresses lead the same nodes back to themselves, usually none; the strongest first, in each group and among them.
    groups: Vec<Vec<Rival<'a>>>,
    by_echoing_port: HashMap<Option<u16>, usize>,
    by_name: HashMap<&'a str, usize>,
}

impl<'a> Alike<'a> {
    /// Adds one that is no stronger than the others.
    fn add(&mut self, echoing_port: Option<u16>, rival: Rival<'a>) {
        let place = *self.by_echoing_port.entry(echoing_port).or_insert(self.groups.len());
        self.groups.resize_with(self.groups.len().max(place + 1), Vec::new);
        self.by_name.insert(rival.asked.name, place);
        self.groups[place].push(rival);
    }

    /// At most three that stand for all but the node of this name and port.
    fn strongest(&self, name: &str, port: Option<u16>) -> impl Iterator<Item = Rival<'a>> {
        let (own, echo) =
            (self.by_name.get(name).copied(), port.and_then(|_| self.by_echoing_port.get(&port).copied()));
        let echoing = echo.map_or(0, |place| self.groups[place].len() - usize::from(own == echo));
        let mut rest = self.by_name.len() - usize::from(own.is_some()) - echoing;
        // The node itself may head the first group.
        let others = (0..self.groups.len()).filter(move |place| Some(*place) != echo).take(2);
        others.chain(echo).filter_map(move |place| {
            let rival = self.groups[place].iter().find(|rival| rival.asked.name != name)?;
            let count = if Some(place) == echo { echoing } else { std::mem::take(&mut rest) };
            Some(Rival { asked: Asked { count, ..rival.asked }, ..rival.clone() })
        })
    }
}

/// All that [`Comparison`] reads of a rival, but for its position, its priority and its address.
#[derive(PartialEq, Eq, Hash)]
struct Kind<'a> {
    /// Of one that is like no other: a former leader, one that some node does not reach, or one without a known switchpoint.
    name: Option<&'a str>,
    is_voter: bool,
    has_api_url: bool,
    /// `None`: an exception.
    nofailover: Option<bool>,
    is_limited: Option<bool>,
    /// Whether it is in recovery, has a position, and has tags that can be read.
    answer: Option<[bool; 3]>,
    divergence: Option<Divergence>,
    site_rank: SiteRank,
}

impl<'a> Kind<'a> {
    fn of(view: &View<'a>, rival: &Rival<'a>) -> Self {
        let (name, status) = (rival.asked.name, view.answers.of(rival.asked.name));
        let has_led = view.old_cluster.leader_name() == Some(name) || view.cluster.sync.leader_matches(name);
        let divergence = Divergence::of(view, status).ok();
        // Without a switchpoint, what a rival means does not follow from what a stronger one means.
        let is_ordered = matches!(divergence, Some(Divergence::None | Divergence::PastSwitchpoint));
        Self {
            name: (has_led || view.answers.is_cut_off(name) || !is_ordered).then_some(name),
            divergence,
            site_rank: SitePreference::of(view).rank(status.site()),
            is_voter: rival.asked.is_voter,
            has_api_url: rival.has_api_url,
            nofailover: rival.nofailover.as_ref().ok().copied(),
            is_limited: status.limitation().ok().map(|limitation| limitation.is_some()),
            answer: match status {
                MemberStatus::Reachable { in_recovery, wal_position, tags, .. } => {
                    Some([*in_recovery, 0 < *wal_position, tags.is_ok()])
                }
                MemberStatus::Unreachable(_) => None,
            },
        }
    }
}

/// Somebody to compare with in the race: a member, or a node known from `/failsafe` alone.
#[derive(Clone)]
struct Rival<'a> {
    asked: Asked<'a>,
    has_api_url: bool,
    /// Looked at only in a comparison: until then malformed tags do no harm.
    nofailover: Result<bool, Raised>,
}

impl<'a> Rival<'a> {
    fn member(view: &View<'a>, member: &'a Member) -> Self {
        let asked = Asked::of(view, &member.name);
        Self { asked, has_api_url: member.api_url.is_some(), nofailover: nofailover(member) }
    }
}

/// A rival with the same WAL position as the racing node.
struct Equal<'a> {
    name: &'a str,
    is_voter: bool,
    priority: i128,
    site_rank: SiteRank,
}

/// Somebody whom a racing node queries.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Asked<'a> {
    /// Its name.
    pub name: &'a str,
    is_voter: bool,
    /// `None`: it depends on who asks.
    answer: Option<&'a MemberStatus>,
    /// For how many it stands.
    count: usize,
}

impl<'a> Asked<'a> {
    fn of(view: &View<'a>, name: &'a str) -> Self {
        Self { name, is_voter: is_voter(view, name), answer: view.answers.read_by_all(name), count: 1 }
    }
}

fn is_voter(view: &View<'_>, name: &str) -> bool {
    view.sync_quorum_is_active() && view.cluster.sync.has_vote(name)
}

/// Decides whether this node is healthy enough to take the lock.
///
/// Source: patroni/ha.py, `Ha.is_healthiest_node`, 2.0.0 to 5.0.0.
pub fn is_healthiest_node<'a>(view: &View<'a>, field: &Field<'a>) -> RaceDecision<'a> {
    let mut steps = Vec::new();
    let takes_lock = decide(view, field, &mut steps);
    RaceDecision { takes_lock, steps }
}

fn decide<'a>(view: &View<'a>, field: &Field<'a>, steps: &mut Vec<Step<'a>>) -> Result<bool, Raised> {
    match enter(view, field, steps)? {
        Entry::Decided(takes_lock) => Ok(takes_lock),
        Entry::Compares(comparison) => comparison.run(steps),
    }
}

/// Everything in the race that comes before the node queries others, but for the candidate of a request.
///
/// # Errors
///
/// The node's HA loop fails.
pub(crate) fn enter<'a>(view: &View<'a>, field: &Field<'a>, steps: &mut Vec<Step<'a>>) -> Result<Entry<'a>, Raised> {
    if !view.local.running {
        steps.push(Step::NotRunning);
        return Ok(Entry::Decided(false));
    }
    let failover = view.failover();
    if view.config.paused
        && !view.local.tags.nofailover()
        && let Some(failover) = failover.filter(|failover| failover.scheduled_at.is_none())
        && let Some(entry) = manual_failover_process_no_leader(view, field, failover, steps)?
    {
        return Ok(entry);
    }
    if view.local.starting && view.has(Behaviour::StartingDisqualifies) {
        steps.push(Step::Starting);
        return Ok(Entry::Decided(false));
    }
    if view.local.primary {
        return primary_may_keep_leading(view, steps).map(Entry::Decided);
    }
    if view.config.paused {
        let returns = was_standby_leader(view);
        steps.push(if returns { Step::IsStandbyLeader } else { Step::Paused });
        return Ok(Entry::Decided(returns));
    }
    if view.local.tags.nofailover() {
        steps.push(Step::NoFailover);
        return Ok(Entry::Decided(false));
    }
    if let Some(failover) = failover {
        if switchover_race_excludes(view, failover)? {
            steps.push(Step::NotSync);
            return Ok(Entry::Decided(false));
        }
        let entry = manual_failover_process_no_leader(view, field, failover, steps)?;
        return Ok(entry.unwrap_or(Entry::Decided(false)));
    }
    if !view.local.watchdog_healthy {
        steps.push(Step::WatchdogUnusable(view.has(Behaviour::WatchdogIsLogged)));
        return Ok(Entry::Decided(false));
    }
    automatic_race(view, field, steps)
}

/// Whether synchronous mode keeps this node from racing for the lock after a switchover.
fn switchover_race_excludes(view: &View<'_>, failover: &FailoverKey) -> Result<bool, Raised> {
    let restricts = match view.has(Behaviour::ManualRaceAmongSync) {
        true => true,
        false => view.has(Behaviour::SwitchoverRaceAmongSync) && failover.candidate().is_some(),
    };
    Ok(restricts
        && failover.leader().is_some()
        && synchronous_mode_restricts(view)
        && !view.cluster.sync.try_matches_or_leads(view.name)?)
}

/// Whether synchronous mode restricts who may race for the lock after a request.
fn synchronous_mode_restricts(view: &View<'_>) -> bool {
    match view.has(Behaviour::EmptySyncRestrictsNobody) {
        true => view.sync_mode_is_active(),
        false => view.config.synchronous_mode,
    }
}

/// Whether this node may take the lock of a paused standby cluster, because that changes nothing in its PostgreSQL.
fn was_standby_leader(view: &View<'_>) -> bool {
    view.has(Behaviour::PausedStandbyLeaderReturns)
        && view.config.standby_cluster
        && view.local.follows_source
        && !view.local.tags.nostream
        && has_system_of_cluster(view)
}

/// Whether `/initialize` is empty, or has the system identifier of this node.
fn has_system_of_cluster(view: &View<'_>) -> bool {
    let initialize = view.cluster.initialize.as_deref().unwrap_or_default();
    initialize.is_empty() || view.local.system_identifier == initialize
}

/// A node that runs as a primary without the lock.
fn primary_may_keep_leading<'a>(view: &View<'a>, steps: &mut Vec<Step<'a>>) -> Result<bool, Raised> {
    if view.config.paused {
        let is_ours = has_system_of_cluster(view) || !view.has(Behaviour::PausedPrimaryChecksSystem);
        steps.push(if is_ours { Step::IsPrimary } else { Step::PausedForeignSystem });
        return Ok(is_ours);
    }
    let timeline = view.local.timeline.unwrap_or(0);
    let cluster_timeline = view.cluster.timeline;
    if view.has(Behaviour::PrimaryChecksTimeline) {
        steps.extend(history_unreadable(view));
    }
    let is_behind = timeline < cluster_timeline && view.has(Behaviour::PrimaryChecksTimeline);
    steps.push(if is_behind { Step::PrimaryTimelineBehind { timeline, cluster_timeline } } else { Step::IsPrimary });
    Ok(!is_behind)
}

/// The race after the leader was lost without a request.
fn automatic_race<'a>(view: &View<'a>, field: &Field<'a>, steps: &mut Vec<Step<'a>>) -> Result<Entry<'a>, Raised> {
    let names = |listed: &'a [(String, _)]| {
        field.failsafe.get_or_init(|| listed.iter().map(|(name, _)| name.as_str()).collect())
    };
    if failsafe(view).is_some_and(|listed| !names(listed).contains(view.name)) {
        steps.push(Step::NotInFailsafe);
        return Ok(Entry::Decided(false));
    }
    let is_sync_only = view.sync_mode_is_active() && !view.config.quorum_commit_mode;
    if is_sync_only && !view.cluster.sync.try_matches_or_leads(view.name)? {
        steps.push(Step::NotSync);
        return Ok(Entry::Decided(false));
    }
    let rivals = field.automatic.get_or_init(|| Ok(field.rivals(view, automatic_rivals(view)?)));
    let rivals = rivals.as_ref().map_err(Clone::clone)?;
    compare_with_others(view, rivals, true, view.old_cluster.leader_name(), steps)
}

/// `/failsafe`, if it counts in the race.
fn failsafe<'a>(view: &View<'a>) -> Option<&'a [(String, Option<String>)]> {
    let is_used = view.config.failsafe_mode && view.has(Behaviour::FailsafeRace);
    view.cluster.failsafe.as_deref().filter(|failsafe| is_used && !failsafe.is_empty())
}

/// The members now and under the last leader, and those in `/failsafe`. Of one name the first has the place, and the last counts.
fn automatic_rivals<'a>(view: &View<'a>) -> Result<Vec<Rival<'a>>, Raised> {
    let (first, last) = match view.has(Behaviour::FailsafeRace) {
        true => (view.old_cluster, view.cluster),
        false => (view.cluster, view.old_cluster),
    };
    let member = |member: &'a Member| (member.name.as_str(), member.api_url.is_some(), nofailover(member));
    let listed = failsafe(view).into_iter().flatten();
    let listed = listed.map(|(name, url)| (name.as_str(), url.as_deref().is_some_and(|it| !it.is_empty()), Ok(false)));
    let mut rivals: Vec<Rival<'a>> = Vec::with_capacity(last.members.len());
    let mut places: HashMap<&str, Option<usize>> = HashMap::with_capacity(last.members.len());
    for (name, has_api_url, nofailover) in
        first.members.iter().map(member).chain(listed).chain(last.members.iter().map(member))
    {
        match places.get(name) {
            Some(Some(place)) => rivals[*place] = Rival { asked: rivals[*place].asked, has_api_url, nofailover },
            Some(None) => {}
            None => {
                let counts = !view.sync_mode_is_active() || view.cluster.sync.try_matches_or_leads(name)?;
                places.insert(name, counts.then_some(rivals.len()));
                rivals.extend(counts.then(|| Rival { asked: Asked::of(view, name), has_api_url, nofailover }));
            }
        }
    }
    Ok(rivals)
}

/// A requested switchover or failover whose leader has stepped down. `None`: the node removed a request that cannot
/// be fulfilled and goes on as if there were none.
///
/// Source: patroni/ha.py, `Ha.manual_failover_process_no_leader`, 2.0.0 to 5.0.0.
fn manual_failover_process_no_leader<'a>(
    view: &View<'a>,
    field: &Field<'a>,
    failover: &'a FailoverKey,
    steps: &mut Vec<Step<'a>>,
) -> Result<Option<Entry<'a>>, Raised> {
    let action = view.action();
    if let Some(candidate) = failover.candidate() {
        if candidate == view.name {
            steps.push(Step::IAmCandidate);
            return Ok(Some(Entry::Decided(true)));
        }
        if view.config.paused {
            if view.cluster.member(candidate).is_none() && view.local.primary {
                steps.push(Step::CandidateGone(action));
                return Ok(None);
            }
            steps.push(Step::Paused);
            return Ok(Some(Entry::Decided(false)));
        }
        if is_no_substitute(view)? {
            steps.push(Step::NotSync);
            return Ok(Some(Entry::Decided(false)));
        }
        if let Some(member) = view.cluster.member(candidate) {
            if let Some(raised) = &member.shapeless {
                return Err(raised.clone());
            }
            // Without an API URL nobody can query it.
            let limitation = match member.api_url {
                Some(_) => view.answer_of(&member.name).limitation()?,
                None => Some(Limitation::NotReachable),
            };
            match limitation {
                None => {
                    steps.push(Step::LeftToCandidate { action, candidate, me: view.name });
                    return Ok(Some(Entry::Decided(false)));
                }
                Some(limitation) => steps.push(Step::CandidateUnfit { action, candidate, limitation }),
            }
        }
    } else if view.config.paused {
        steps.push(Step::Paused);
        return Ok(Some(Entry::Decided(false)));
    } else if failover.site.is_some() && is_no_substitute(view)? {
        steps.push(Step::NotSync);
        return Ok(Some(Entry::Decided(false)));
    }
    if failover.leader() == Some(view.name) {
        let occasion = Occasion::Return { excludes_candidate: failover.candidate().is_some() };
        let others = is_failover_possible(view, occasion, steps)?;
        steps.push(if others { Step::LeftToOthers } else { Step::OnlyMeLeft });
        return Ok(Some(Entry::Decided(!others)));
    }
    let rivals = field.requested.get_or_init(|| Ok(field.rivals(view, requested_rivals(view, failover)?)));
    let rivals = rivals.as_ref().map_err(Clone::clone)?;
    compare_with_others(view, rivals, false, None, steps).map(Some)
}

/// Whether plain synchronous mode keeps this node out of the race for a request that names another member, or a site.
fn is_no_substitute(view: &View<'_>) -> Result<bool, Raised> {
    let is_synchronous = match view.has(Behaviour::EmptySyncRestrictsNoSubstitute) {
        true => view.sync_mode_is_active(),
        false => view.config.synchronous_mode && view.has(Behaviour::ManualRaceAmongSync),
    };
    Ok(is_synchronous && !view.config.quorum_commit_mode && !view.cluster.sync.try_matches_or_leads(view.name)?)
}

/// The members but for the leader that has stepped down.
fn requested_rivals<'a>(view: &View<'a>, failover: &FailoverKey) -> Result<Vec<Rival<'a>>, Raised> {
    let among_sync = view.has(Behaviour::ManualRaceAmongSyncStandbys) && view.sync_mode_is_active();
    let mut rivals = Vec::new();
    for member in view.cluster.members.iter() {
        let was_leader = failover.leader.as_deref() == Some(&member.name);
        if !was_leader && (!among_sync || view.cluster.sync.try_matches(&member.name)?) {
            rivals.push(Rival::member(view, member));
        }
    }
    Ok(rivals)
}

/// Whom this node has to compare itself with; decided already if it is too far behind.
///
/// Source: patroni/ha.py, `Ha._is_healthiest_node`, 2.0.0 to 5.0.0, up to the answers of others.
fn compare_with_others<'a>(
    view: &View<'a>,
    rivals: &Rivals<'a>,
    check_replication_lag: bool,
    former_leader: Option<&'a str>,
    steps: &mut Vec<Step<'a>>,
) -> Result<Entry<'a>, Raised> {
    let reads_timeline_first = view.has(Behaviour::RaceReadsTimelineFirst);
    steps.extend(history_unreadable(view).filter(|_| reads_timeline_first));
    if let Some(lag_bytes) = view.excessive_lag(view.local.lsn).filter(|_| check_replication_lag) {
        steps.push(Step::IAmLagging { lag_bytes, allowed_bytes: view.config.maximum_lag_on_failover });
        return Ok(Entry::Decided(false));
    }
    if !view.config.standby_cluster && view.config.check_timeline {
        steps.extend(history_unreadable(view).filter(|_| !reads_timeline_first));
        let Some(timeline) = view.local.timeline else {
            if !view.has(Behaviour::UnknownTimelineDisqualifies) {
                return Err(Raised::new("TypeError", "'<' not supported between instances of 'NoneType' and 'int'"));
            }
            steps.push(Step::MyTimelineUnknown);
            return Ok(Entry::Decided(false));
        };
        let cluster_timeline = view.cluster.timeline;
        if timeline < cluster_timeline {
            steps.push(Step::MyTimelineBehind { timeline, cluster_timeline });
            return Ok(Entry::Decided(false));
        }
    }
    let former_leader = if view.sync_mode_is_active() { view.cluster.sync.leader() } else { former_leader };
    if view.sync_quorum_is_active() {
        view.cluster.sync.try_members()?;
    }
    let comparison = match rivals {
        Rivals::All(all) => Comparison::with(view, all, former_leader),
        Rivals::ByKind(kinds) => {
            let port = view.answers.port(view.name);
            let strongest: Vec<_> = kinds.iter().flat_map(|alike| alike.strongest(view.name, port)).collect();
            Comparison::with(view, &strongest, former_leader)
        }
    };
    comparison.map(Entry::Compares)
}

impl<'a> Comparison<'a> {
    /// Whether this node is at least as good as everybody else, and has the votes that it needs.
    fn run(&self, steps: &mut Vec<Step<'a>>) -> Result<bool, Raised> {
        let start = self.start();
        let mut votes = start;
        let mut nodes_ahead = 0;
        let mut equals = Vec::new();
        for asked in &self.asked {
            let (meaning, equal) = self.by_position(asked, steps)?;
            // Since Patroni has sites, it hears all answers before it looks at those who are as good.
            if self.view.has(Behaviour::Sites) {
                equals.extend(equal);
            } else if equal.is_some_and(|equal| self.has_precedence(&equal, steps)) {
                return Ok(false);
            }
            match meaning {
                Meaning::Nothing => {}
                Meaning::Blocks => return Ok(false),
                Meaning::AheadIgnored => nodes_ahead += 1,
                Meaning::Vote => {
                    votes += asked.count as i128;
                    steps.push(Step::Vote { member: asked.name, votes });
                }
            }
        }
        if self.gives_way(&equals, steps) {
            return Ok(false);
        }
        let requirement = self.requirement();
        let is_met = requirement.is_met(votes, nodes_ahead);
        if let Some(quorum) = requirement.quorum {
            steps.push(Step::Votes { start, votes, quorum, applies: true });
            if votes < quorum && is_met {
                steps.push(Step::FormerLeaderNeedsNoVotes);
            }
        }
        Ok(is_met)
    }

    /// The comparison with all members by a node that enters no race.
    ///
    /// # Errors
    ///
    /// The tags of a member are malformed.
    pub fn with_members(view: &View<'a>) -> Result<Self, Raised> {
        let rivals: Vec<Rival<'a>> = view.cluster.members.iter().map(|member| Rival::member(view, member)).collect();
        Self::with(view, &rivals, None)
    }

    /// The comparison with those of the queried rivals.
    fn with(view: &View<'a>, rivals: &[Rival<'a>], former_leader: Option<&'a str>) -> Result<Self, Raised> {
        let mut comparison = Self { view: *view, asked: Vec::with_capacity(rivals.len()), former_leader };
        for rival in rivals {
            // Before 4.0.0 the tags of a member without an API URL were looked at, too.
            let is_looked_at = rival.has_api_url || !view.has(Behaviour::QuorumCommit);
            if rival.asked.name != view.name && is_looked_at {
                let is_excluded = rival.nofailover.clone()? && !rival.asked.is_voter;
                if rival.has_api_url && !is_excluded {
                    comparison.asked.push(rival.asked);
                }
            }
        }
        Ok(comparison)
    }

    /// The same comparison by a node in another position.
    pub fn of(&self, view: View<'a>) -> Self {
        Self { view, ..self.clone() }
    }

    /// What it takes to win.
    pub fn requirement(&self) -> Requirement {
        let sync = &self.view.cluster.sync;
        let quorum = self.view.sync_quorum_is_active().then_some(sync.quorum);
        Requirement { quorum, was_leader: sync.leader() == Some(self.view.name) }
    }

    /// The votes before any member is queried: the quorum does not count a candidate that is a voter, and any other one has
    /// to make up for that.
    pub fn start(&self) -> i128 {
        if is_voter(&self.view, self.view.name) { 0 } else { -1 }
    }

    /// What the answer of one of [`Self::asked`] means.
    ///
    /// # Errors
    ///
    /// Its tags are malformed: the node's HA loop fails.
    ///
    /// Source: patroni/ha.py, `Ha._is_healthiest_node`, 2.0.0 to 5.0.0, the loops over answers.
    pub fn meaning(&self, asked: &Asked<'a>, steps: &mut Vec<Step<'a>>) -> Result<Meaning, Raised> {
        let (meaning, equal) = self.by_position(asked, steps)?;
        let is_outranked = equal.is_some_and(|equal| self.has_precedence(&equal, steps));
        Ok(if is_outranked { Meaning::Blocks } else { meaning })
    }

    /// What an answer means by its WAL position alone, and the rival if that is this node's.
    // What else this comes to read of a rival belongs in `Kind`, too.
    fn by_position(
        &self,
        asked: &Asked<'a>,
        steps: &mut Vec<Step<'a>>,
    ) -> Result<(Meaning, Option<Equal<'a>>), Raised> {
        let view = &self.view;
        let sync = &view.cluster.sync;
        let member = asked.name;
        let status = asked.answer.unwrap_or_else(|| view.answer_of(member));
        if let Some(limitation) = status.limitation()? {
            if asked.is_voter {
                steps.push(Step::NoVote { member, limitation });
            }
            return Ok((Meaning::Nothing, None));
        }
        let MemberStatus::Reachable { in_recovery, wal_position, timeline, tags, .. } = status else {
            return Ok((Meaning::Nothing, None));
        };
        if !in_recovery {
            let word = if view.has(Behaviour::SaysPrimary) { "Primary" } else { "Master" };
            steps.push(Step::PrimaryAlive { member, word });
            return Ok((Meaning::Blocks, None));
        }
        let mine = view.local.lsn;
        let has_diverged = Divergence::of(view, status)?.holds_for(mine);
        if mine < *wal_position && has_diverged {
            steps.push(Step::DivergedAheadIgnored { member, timeline, cluster_timeline: view.cluster.timeline });
            // The member cannot have acknowledged a commit past the switchpoint, so its vote is valid.
            let has_switchpoint = timeline.as_key()?.is_some_and(|key| view.cluster.switchpoints.contains_key(&key));
            return Ok((if has_switchpoint && asked.is_voter { Meaning::Vote } else { Meaning::Nothing }, None));
        }
        if mine < *wal_position {
            steps.push(Step::Ahead { member, bytes: wal_position.saturating_sub(mine) });
            if !view.config.synchronous_mode || !sync.try_leader_matches(member)? {
                return Ok((Meaning::Blocks, None));
            }
            steps.push(Step::FormerLeaderAheadIgnored);
            return Ok((Meaning::AheadIgnored, None));
        }
        // From 4.0.0 on only nodes whose PostgreSQL is up count, as rivals by priority and as voters.
        if view.has(Behaviour::QuorumCommit) && *wal_position <= 0 {
            return Ok((Meaning::Nothing, None));
        }
        let priority = tags.as_ref().map_err(Clone::clone)?.failover_priority();
        let equal = (mine == *wal_position && !has_diverged).then(|| Equal {
            name: member,
            is_voter: asked.is_voter,
            priority,
            site_rank: SitePreference::of(view).rank(status.site()),
        });
        Ok((if asked.is_voter { Meaning::Vote } else { Meaning::Nothing }, equal))
    }

    /// Whether one of the rivals with this node's WAL position has precedence. Sites come first.
    fn gives_way(&self, equals: &[Equal<'a>], steps: &mut Vec<Step<'a>>) -> bool {
        let sites = SitePreference::of(&self.view);
        let best = equals.iter().min_by_key(|equal| Reverse(equal.site_rank));
        if let Some(step) = best.and_then(|best| sites.give_way(&self.view, best.name, best.site_rank)) {
            steps.push(step);
            return true;
        }
        steps.extend(sites.crossing(&self.view));
        equals.iter().any(|equal| self.has_precedence(equal, steps))
    }

    /// Whether a rival with this node's WAL position is in a preferred site, or in an equal one with a higher priority.
    fn has_precedence(&self, equal: &Equal<'a>, steps: &mut Vec<Step<'a>>) -> bool {
        let (view, member) = (&self.view, equal.name);
        let sites = SitePreference::of(view);
        if let Some(step) = sites.give_way(view, member, equal.site_rank) {
            steps.push(step);
            return true;
        }
        let (mine, theirs) = (view.local.tags.failover_priority(), equal.priority);
        let is_in_equal_site = equal.site_rank == sites.rank(view.local.site.as_deref());
        if !is_in_equal_site || theirs <= mine || !view.has(Behaviour::FailoverPriority) {
            return false;
        }
        let is_former = self.former_leader.is_some_and(|leader| !leader.is_empty() && leader == member);
        if is_former && view.has(Behaviour::FormerLeaderPriorityIgnored) {
            steps.push(Step::FormerLeaderPriorityIgnored { member, theirs, mine });
            return false;
        }
        let mode_counts_priority = match view.has(Behaviour::PriorityInSyncMode) {
            true => !view.sync_quorum_is_active(),
            false => !view.sync_mode_is_active(),
        };
        let counts = mode_counts_priority || equal.is_voter;
        steps.extend(counts.then_some(Step::HigherPriority { member, theirs, mine }));
        counts
    }
}
