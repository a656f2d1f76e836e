//! What the cluster survives: every set of lost members, tried. With a member its host is lost, and what runs there of the DCS.

use std::collections::HashMap;

use patrolint_model::config::global::GlobalConfig;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::VoidedGuarantee;

use crate::case_insensitive_set::CaseInsensitiveSet;
use crate::dcs_loss;
use crate::quorum::Tolerance;
use crate::quorum::commits::CommitQuorum;
use crate::quorum::contest::{Contest, Nodes};
use crate::quorum::situation::{Mode, Situation};
use crate::quorum_state::QuorumState;

/// With more members than this, sets of them are not tried.
pub const MAXIMUM_MEMBERS: usize = 20;

/// The same while a request is pending in `/failover`: then what a node does before it queries others also depends on others,
/// and each set takes a race of its own.
pub const MAXIMUM_MEMBERS_WITH_REQUEST: usize = 12;

/// What comes of losing each set of members at once. Lost is what neither runs nor answers; it may come back later.
#[derive(Clone, Debug)]
pub struct Margins<'a> {
    /// The races.
    pub contest: Contest<'a>,
    /// What is survived if the hosts of lost members stay up; `None`: the same, for the DCS loses no majority with them.
    pub with_hosts_up: Option<Tolerance>,
    /// By the set of lost nodes.
    outcomes: Vec<Outcome>,
    leader: Nodes,
    /// By property: the size of the smallest set that breaks it.
    smallest: [Option<usize>; 3],
    /// The same for the sets with each member.
    smallest_with: [Vec<Option<usize>>; 3],
}

/// What comes of losing one set of members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// Whether the lock is free then.
    pub is_race: bool,
    /// Whether the DCS still has a majority of its servers.
    pub has_dcs: bool,
    /// Who may take it.
    pub winners: Nodes,
    /// Those of them that may lack a commit that clients have been acknowledged.
    pub may_lack_commit: Nodes,
    /// Whether clients can go on writing.
    pub writes: Writes,
}

/// Whether clients can go on writing after a loss. Ordered from good to bad.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Writes {
    /// At once.
    GoOn,
    /// This is a standby cluster: nobody writes here.
    Elsewhere,
    /// Commits wait until the leader's loop has run so many times.
    AfterLoops(u8),
    /// Once another member has taken over, and its loop has run so many times.
    AfterFailover(u8),
    /// Not before a member comes back.
    Stop,
}

impl Writes {
    /// For how long clients may have to wait, in seconds, at most and without the time that PostgreSQL takes to promote;
    /// `None`: not at all, or for ever.
    pub fn seconds(self, config: &GlobalConfig) -> Option<i128> {
        let (ttl_seconds, loop_wait_seconds) = (config.ttl_seconds, config.loop_wait_seconds);
        let until_race_seconds = ttl_seconds + config.race_delay_seconds().1;
        match self {
            Self::GoOn | Self::Elsewhere | Self::Stop => None,
            // A host that vanishes leaves its connection and its key behind; the key is gone after ttl.
            Self::AfterLoops(loops) => Some(ttl_seconds + i128::from(loops) * loop_wait_seconds),
            Self::AfterFailover(0) => Some(until_race_seconds + loop_wait_seconds),
            // A new leader leaves /sync alone for one loop_wait.
            Self::AfterFailover(loops) => Some(until_race_seconds + (2 + i128::from(loops)) * loop_wait_seconds),
        }
    }
}

/// A property that losses may break.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "lowercase")]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub enum Property {
    /// Nobody can take over who may lack an acknowledged commit.
    Commits,
    /// There is a leader, or somebody takes over by itself.
    Failover,
    /// Clients can write, at the latest after a failover or some loops.
    Writes,
}

impl Property {
    /// Every property, the one whose loss is worst first.
    pub const ALL: [Self; 3] = [Self::Commits, Self::Failover, Self::Writes];
}

impl Outcome {
    /// Whether a property holds.
    pub fn holds(&self, property: Property) -> bool {
        match property {
            Property::Failover => !self.is_race || self.winners != 0,
            Property::Commits => self.may_lack_commit == 0,
            Property::Writes => self.writes != Writes::Stop,
        }
    }

    /// What comes of the same loss if the DCS loses its majority with the hosts of the members in `is_lost`.
    pub(super) fn without_dcs(self, situation: &Situation<'_>, is_lost: impl Fn(&str) -> bool) -> Self {
        let runs_on = |leader| dcs_loss::leader_runs_on(leader, situation.cluster, situation.config, &is_lost);
        if !self.is_race && situation.leader.is_some_and(runs_on) {
            return Self { has_dcs: false, ..self };
        }
        Self { is_race: true, has_dcs: false, winners: 0, may_lack_commit: 0, writes: Writes::Stop }
    }
}

/// Tries every set; `None`: there are too many members.
pub fn margins_of<'a>(situation: &Situation<'a>, commits: &CommitQuorum) -> Option<Margins<'a>> {
    let contest = Contest::new(situation.world)?;
    let maximum = if contest.has_single_races() { MAXIMUM_MEMBERS_WITH_REQUEST } else { MAXIMUM_MEMBERS };
    if maximum < contest.names.len() {
        return None;
    }
    let mut judge = Judge::new(situation, commits, &contest);
    let outcomes: Vec<Outcome> = (0..=contest.all()).map(|lost| judge.outcome(lost)).collect();
    let leader = judge.leader;
    let none = vec![None; contest.names.len()];
    let smallest_with = [none.clone(), none.clone(), none];
    let mut margins = Margins { contest, with_hosts_up: None, outcomes, leader, smallest: [None; 3], smallest_with };
    margins.find_smallest();
    let with_hosts_up = Tolerance::of(&margins);
    if margins.lose_hosts(situation) {
        margins.find_smallest();
        margins.with_hosts_up = Some(with_hosts_up);
    }
    // What a finding denies does not survive a single loss.
    for property in [Property::Failover, Property::Commits, Property::Writes] {
        if !margins.is_denied(situation, property) {
            continue;
        }
        let smallest = &mut margins.smallest[property as usize];
        *smallest = Some(smallest.map_or(1, |size| size.min(1)));
    }
    Some(margins)
}

impl<'a> Margins<'a> {
    /// The nodes by the numbers of their bits.
    pub fn names(&self) -> &[&'a str] {
        &self.contest.names
    }

    /// The nodes of a set.
    pub fn names_of(&self, set: Nodes) -> Vec<&'a str> {
        self.contest.names_of(set)
    }

    /// Whether a finding denies that the property survives the loss of any one member.
    pub fn is_denied(&self, situation: &Situation<'a>, property: Property) -> bool {
        match property {
            Property::Failover => self.objection(situation).is_some(),
            Property::Commits => situation.world.can_lose_commits(),
            Property::Writes => situation.world.voided.iter().any(|voided| voided.guarantee == Guarantee::Absence),
        }
    }

    /// The finding by which the cluster does not work after the loss of its leader, although a member wins the race.
    pub(crate) fn objection(&self, situation: &Situation<'a>) -> Option<&'a VoidedGuarantee> {
        let winners = self.names_of(self.outcome(self.leader).winners);
        situation.world.voided.iter().find(|voided| voided.denies_failover_to(&winners))
    }

    /// Takes the servers of the DCS away with the members' hosts; whether that ever costs it the majority.
    fn lose_hosts(&mut self, situation: &Situation<'_>) -> bool {
        let servers = &situation.world.dcs_servers;
        let hosting = servers.all.iter().flat_map(|server| &server.members).map(String::as_str);
        let hosting = self.contest.nodes_exactly(hosting);
        let names = &self.contest.names;
        let is_in =
            |lost: Nodes, name: &str| names.iter().position(|it| *it == name).is_some_and(|it| lost >> it & 1 != 0);
        let mut known: HashMap<Nodes, bool> = HashMap::new();
        let mut is_any = false;
        for (lost, outcome) in (0..).zip(&mut self.outcomes) {
            let hosts = lost & hosting;
            if *known.entry(hosts).or_insert_with(|| dcs_loss::has_majority(servers, |name| is_in(hosts, name))) {
                continue;
            }
            is_any = true;
            *outcome = outcome.without_dcs(situation, |name| is_in(lost, name));
        }
        is_any
    }

    fn find_smallest(&mut self) {
        let lower = |known: &mut Option<usize>, size: usize| *known = Some(known.map_or(size, |known| known.min(size)));
        self.smallest = [None; 3];
        self.smallest_with.iter_mut().for_each(|known| known.fill(None));
        for (lost, outcome) in (0..).zip(&self.outcomes) {
            for property in Property::ALL {
                if outcome.holds(property) {
                    continue;
                }
                let size = Nodes::count_ones(lost) as usize;
                lower(&mut self.smallest[property as usize], size);
                let members = self.smallest_with[property as usize].iter_mut().enumerate();
                members.filter(|(index, _)| lost & (1 << index) != 0).for_each(|(_, known)| lower(known, size));
            }
        }
    }

    /// What comes of losing a set.
    pub fn outcome(&self, lost: Nodes) -> &Outcome {
        &self.outcomes[lost as usize]
    }

    /// Every set with what comes of it.
    pub fn outcomes(&self) -> impl Iterator<Item = (Nodes, &Outcome)> {
        (0..).zip(&self.outcomes)
    }

    /// The leader, as a set.
    pub fn leader(&self) -> Nodes {
        self.leader
    }

    /// The largest number of members whose loss, whichever they are, leaves a property; `None`: it does not even hold now.
    pub fn tolerated(&self, property: Property) -> Option<usize> {
        match self.smallest[property as usize] {
            None => Some(self.contest.names.len()),
            Some(size) => size.checked_sub(1),
        }
    }

    /// The size of the smallest set with a member that breaks a property.
    pub fn smallest_breaking_with(&self, property: Property, index: usize) -> Option<usize> {
        self.smallest_with[property as usize][index]
    }

    /// Every set that breaks a property while no smaller part of it does, small ones first.
    pub fn minimal_breaking(&self, property: Property) -> Vec<Nodes> {
        self.minimal(|outcome| !outcome.holds(property))
    }

    /// Every set that makes commits wait though the leader stays, while no smaller part of it does, small ones first.
    pub fn minimal_waiting(&self) -> Vec<Nodes> {
        self.minimal(|outcome| !outcome.is_race && !matches!(outcome.writes, Writes::GoOn | Writes::Elsewhere))
    }

    fn minimal(&self, is_wanted: impl Fn(&Outcome) -> bool) -> Vec<Nodes> {
        let mut within = vec![false; self.outcomes.len()];
        let mut minimal = Vec::new();
        for (lost, outcome) in self.outcomes() {
            let has_part = self.contest.indices(lost).any(|index| within[(lost & !(1 << index)) as usize]);
            let is_wanted = is_wanted(outcome);
            within[lost as usize] = has_part || is_wanted;
            if is_wanted && !has_part {
                minimal.push(lost);
            }
        }
        // Sets of one size in the order of their names.
        minimal.sort_by_key(|lost| (lost.count_ones(), std::cmp::Reverse(lost.reverse_bits())));
        minimal
    }

    /// The members by the consequence of their single loss, the worst first, equivalent ones together.
    pub fn worst_alone(&self) -> Vec<Vec<usize>> {
        let hurt = |index: usize| {
            let lost = 1 << index;
            let outcome = self.outcome(lost);
            let broken = [Property::Failover, Property::Commits, Property::Writes].map(|it| !outcome.holds(it));
            let reserve = |property| self.smallest_breaking_with(property, index).unwrap_or(usize::MAX);
            let reserves = (reserve(Property::Failover), reserve(Property::Writes), reserve(Property::Commits));
            (std::cmp::Reverse((broken, outcome.writes)), reserves)
        };
        let mut members: Vec<usize> = (0..self.contest.names.len()).collect();
        members.sort_by_key(|index| hurt(*index));
        let mut groups: Vec<Vec<usize>> = Vec::new();
        for index in members {
            match groups.last_mut() {
                Some(group) if hurt(group[0]) == hurt(index) => group.push(index),
                _ => groups.push(vec![index]),
            }
        }
        groups
    }
}

/// Sets that are alike: so many of each class of members that can stand in for each other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Alike {
    /// Classes of members with how many of each are meant; a class of which all are meant comes with its size.
    pub parts: Vec<(usize, Vec<usize>)>,
    /// How many sets these are.
    pub count: usize,
}

/// Puts sets together that differ only by members that can stand in for each other in `sets`.
pub fn collapse(count: usize, sets: &[Nodes]) -> Vec<Alike> {
    let mut is_in = vec![false; 1 << count];
    sets.iter().for_each(|set| is_in[*set as usize] = true);
    let swapped = |set: Nodes, one: usize, two: usize| {
        let differs = (set >> one ^ set >> two) & 1;
        set ^ (differs << one | differs << two)
    };
    let are_alike = |one: usize, two: usize| sets.iter().all(|set| is_in[swapped(*set, one, two) as usize]);
    let mut classes: Vec<Vec<usize>> = Vec::new();
    for index in 0..count {
        match classes.iter_mut().find(|class| are_alike(class[0], index)) {
            Some(class) => class.push(index),
            None => classes.push(vec![index]),
        }
    }
    let mut groups: Vec<Alike> = Vec::new();
    for set in sets {
        let taken = |class: &Vec<usize>| class.iter().filter(|index| set & (1 << **index) != 0).count();
        let parts = classes.iter().map(|class| (taken(class), class.clone())).filter(|(taken, _)| 0 < *taken);
        let parts: Vec<_> = parts.collect();
        match groups.iter_mut().find(|group| group.parts == parts) {
            Some(group) => group.count += 1,
            None => groups.push(Alike { parts, count: 1 }),
        }
    }
    groups
}

/// Decides what comes of losing one set of members after another, while their hosts stay up.
pub(crate) struct Judge<'a, 'b> {
    contest: &'b Contest<'a>,
    leader: Nodes,
    /// The leader, if it is lost already.
    dead: Nodes,
    writing: Writing<'a, 'b>,
}

impl<'a, 'b> Judge<'a, 'b> {
    /// Prepares it.
    pub fn new(situation: &'b Situation<'a>, commits: &'b CommitQuorum, contest: &'b Contest<'a>) -> Self {
        let leader = contest.nodes(situation.leader.into_iter());
        let dead = contest.nodes(situation.world.dead_leader().into_iter());
        Self { contest, leader, dead, writing: Writing::new(situation, commits, contest) }
    }

    /// What comes of losing a set.
    pub fn outcome(&mut self, lost: Nodes) -> Outcome {
        let Self { contest, leader, dead, writing } = self;
        let lost = lost | *dead;
        let is_race = *leader == 0 || lost & *leader != 0;
        if !is_race {
            let writes = writing.while_leading(lost);
            return Outcome { is_race, has_dcs: true, winners: 0, may_lack_commit: 0, writes };
        }
        let winners = contest.winners(lost);
        let (acknowledging, unknown, needed) = (writing.names, writing.unknown, writing.commits.least);
        let may_lack_commit = contest.winners_without_commit(lost, acknowledging, unknown, needed);
        let writes = contest.indices(winners).map(|winner| writing.after_failover(lost, winner)).max();
        Outcome { is_race, has_dcs: true, winners, may_lack_commit, writes: writes.unwrap_or(Writes::Stop) }
    }
}

/// What decides whether commits go on.
struct Writing<'a, 'b> {
    situation: &'b Situation<'a>,
    commits: &'b CommitQuorum,
    /// Who is in `synchronous_standby_names`.
    listed: Nodes,
    /// Who may acknowledge: those, or any standby.
    names: Nodes,
    /// How many more names may have acknowledged commits but are no members now.
    unknown: i128,
    voters: Nodes,
    unknown_voters: i128,
    /// The leader of `/sync`.
    former_leader: Nodes,
    /// Who may become a synchronous standby.
    active: Nodes,
    /// Who receives WAL, and so acknowledges when any standby may.
    streaming: Nodes,
    /// Whom the leader may keep in `synchronous_standby_names`, by their sites.
    admitted: Nodes,
    /// What each node would have as the leader.
    successors: Vec<Successor>,
    known: HashMap<Shape, Option<u8>>,
}

/// What decides whether commits go on once a node has taken over.
#[derive(Clone, Copy)]
struct Successor {
    /// Who may become its synchronous standby.
    standbys: Nodes,
    /// See [`Situation::needs_eligible_standby`].
    needs_eligible_standby: bool,
}

/// A state of quorum commit but for the names, of which the resolver uses only their order.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Shape {
    /// How many nodes are voters (bit 1), in `synchronous_standby_names` (bit 2) and active (bit 4), by combination; without
    /// the former leader and the new one.
    counts: [u8; 8],
    quorum: i128,
    numsync: i128,
    confirmed: i128,
    takeover: Takeover,
    /// Whether the leader uses `*`, and there is any standby at all.
    any_streams: bool,
}

/// Who leads in comparison with `/sync`.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Takeover {
    /// Its leader.
    None,
    /// Another node.
    By {
        /// Whether that is one of its voters.
        voter: bool,
        /// Whether its leader is back as a standby.
        former_leader_is_active: bool,
    },
}

impl<'a, 'b> Writing<'a, 'b> {
    fn new(situation: &'b Situation<'a>, commits: &'b CommitQuorum, contest: &Contest<'a>) -> Self {
        let listed = contest.nodes(commits.names.iter().map(String::as_str));
        let sync = &situation.cluster.sync;
        let voters = contest.nodes(sync.voters());
        let streaming = contest.nodes(situation.streaming());
        let admitted_by = |leader: &str| {
            contest.nodes_exactly(contest.names.iter().copied().filter(|it| situation.admits(leader, it)))
        };
        let standbys = contest.nodes(situation.standbys_in_any_site().into_iter());
        let successor = |(name, node): (&String, _)| Successor {
            standbys: standbys & admitted_by(name),
            needs_eligible_standby: situation.needs_eligible_standby(situation.world.read_by(node).behaviours()),
        };
        Self {
            situation,
            commits,
            listed,
            names: if commits.any_standby { streaming } else { listed },
            unknown: commits.names.len() as i128 - i128::from(listed.count_ones()),
            voters,
            unknown_voters: sync.voters().count() as i128 - i128::from(voters.count_ones()),
            former_leader: situation.bit(sync.leader().unwrap_or_default()),
            active: contest.nodes(situation.eligible().into_iter()),
            streaming,
            admitted: situation.leader.map_or(contest.all(), admitted_by),
            successors: situation.world.nodes.iter().map(successor).collect(),
            known: HashMap::new(),
        }
    }

    /// After a loss that leaves the leader.
    fn while_leading(&mut self, lost: Nodes) -> Writes {
        let situation = self.situation;
        if situation.config.standby_cluster {
            return Writes::Elsewhere;
        }
        let active = self.active & !lost;
        let needs_eligible_standby = situation.needs_eligible_standby(situation.behaviours);
        let is_blocked = needs_eligible_standby && active == 0;
        // Without an eligible standby, strict mode keeps the last ones, except those in the wrong site.
        let kept = if is_blocked { self.names & self.admitted } else { self.names };
        let acknowledging = kept & self.streaming & !lost;
        if self.commits.needed <= i128::from(acknowledging.count_ones()) {
            return Writes::GoOn;
        }
        if is_blocked {
            return Writes::Stop;
        }
        let any_streams = !needs_eligible_standby && self.streaming & !lost != 0;
        let loops = match situation.mode {
            Mode::Quorum => self.loops_until_commits(Shape {
                counts: self.counts(self.voters, self.listed, active),
                quorum: situation.cluster.sync.quorum,
                numsync: self.commits.needed,
                confirmed: i128::from((self.listed & active).count_ones()),
                takeover: Takeover::None,
                any_streams,
            }),
            // The leader uses the standbys that exist, even if there are none; strict mode then requires one.
            _ if !situation.config.synchronous_mode_strict || needs_eligible_standby || any_streams => Some(1),
            _ => None,
        };
        loops.map_or(Writes::Stop, Writes::AfterLoops)
    }

    /// After `winner` has taken over.
    ///
    /// Source: patroni/ha.py, `Ha.process_sync_replication_prepromote`, 4.1.5 and 5.0.0.
    fn after_failover(&mut self, lost: Nodes, winner: usize) -> Writes {
        let situation = self.situation;
        if situation.config.standby_cluster {
            return Writes::Elsewhere;
        }
        let Successor { standbys, needs_eligible_standby } = self.successors[winner];
        let winner: Nodes = 1 << winner;
        let left = !lost & !winner;
        if needs_eligible_standby && standbys & left == 0 {
            return Writes::Stop;
        }
        let any_streams = !needs_eligible_standby && self.streaming & left != 0;
        let loops = match (situation.mode, situation.is_active) {
            (Mode::Quorum, true) => {
                let others = !(winner | self.former_leader);
                let takeover = match winner == self.former_leader {
                    true => Takeover::None,
                    false => Takeover::By {
                        voter: self.voters & winner != 0,
                        former_leader_is_active: self.former_leader & self.streaming & left != 0,
                    },
                };
                let is_member = !matches!(takeover, Takeover::By { voter: false, .. });
                let members = 1 + i128::from((self.voters & !self.former_leader).count_ones()) + self.unknown_voters;
                let voters = self.voters & others;
                self.loops_until_commits(Shape {
                    counts: self.counts(voters, voters, standbys & left & others),
                    quorum: situation.cluster.sync.quorum,
                    numsync: members - situation.cluster.sync.quorum - i128::from(is_member),
                    confirmed: 0,
                    takeover,
                    any_streams,
                })
            }
            (Mode::Asynchronous, _) => Some(0),
            // The new leader waits for the former one, too, until it chooses its own standbys.
            _ if needs_eligible_standby => Some(1),
            _ if !situation.config.synchronous_mode_strict || any_streams => Some(0),
            _ => None,
        };
        loops.map_or(Writes::Stop, Writes::AfterFailover)
    }

    /// The sizes of a shape's combinations. Voters that are no members are in `synchronous_standby_names`, too, and gone.
    fn counts(&self, voters: Nodes, names: Nodes, active: Nodes) -> [u8; 8] {
        let mut counts = [0; 8];
        for index in 0..self.situation.world.nodes.len() {
            let has = |set: Nodes| usize::from(set & (1 << index) != 0);
            counts[has(voters) | has(names) << 1 | has(active) << 2] += 1;
        }
        counts[0] = 0;
        counts[3] += self.unknown_voters.clamp(0, (u8::MAX / 2).into()) as u8;
        counts
    }

    /// How many runs of the resolver it takes until as many standbys are left as commits wait for; `None`: it never comes
    /// to that.
    fn loops_until_commits(&mut self, shape: Shape) -> Option<u8> {
        let situation = self.situation;
        *self.known.entry(shape).or_insert_with(|| shape.loops_until_commits(situation))
    }
}

impl Shape {
    fn loops_until_commits(self, situation: &Situation<'_>) -> Option<u8> {
        const FORMER: &str = "former leader";
        const NEW: &str = "new leader";
        let mut state = QuorumState {
            leader: FORMER.to_owned(),
            quorum: self.quorum,
            voters: self.names(1),
            numsync: self.numsync,
            sync: self.names(2),
            numsync_confirmed: self.confirmed,
            active: self.names(4),
            sync_wanted: situation.config.synchronous_node_count,
            leader_wanted: FORMER.to_owned(),
            is_catching_up: false,
        };
        if let Takeover::By { voter, former_leader_is_active } = self.takeover {
            state.leader_wanted = NEW.to_owned();
            state.sync = state.sync.with(FORMER);
            if voter {
                state.voters = state.voters.with(NEW);
            }
            if former_leader_is_active {
                state.active = state.active.with(FORMER);
            }
        }
        let minimum = i128::from(situation.config.synchronous_mode_strict);
        let goes_on = |state: &QuorumState| {
            let acknowledging = match state.sync.is_empty() {
                true => i128::from(self.any_streams),
                false => state.sync.intersection(&state.active).len() as i128,
            };
            state.numsync.max(minimum) <= acknowledging
        };
        if goes_on(&state) {
            return Some(0);
        }
        let settlement = state.settle(situation.behaviours);
        let run = settlement.runs.iter().position(|run| goes_on(&run.end))?;
        u8::try_from(run + 1).ok()
    }

    /// Made-up names for the nodes that have `bit`.
    fn names(&self, bit: usize) -> CaseInsensitiveSet {
        let combinations = (0..8).filter(|combination| combination & bit != 0);
        let of = |combination: usize| (0..self.counts[combination]).map(move |index| format!("{combination}-{index}"));
        combinations.flat_map(of).collect()
    }
}
