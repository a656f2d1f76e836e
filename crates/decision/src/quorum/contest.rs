//! The race for the leader lock after any set of members is lost, by bit masks.
//!
//! What each member means to each racing node is evaluated once, by the functions that the race itself is made of
//! (`enter`, `Comparison::meaning`); a set of lost members then only decides who still answers. `tests/decisions/quorum.rs`
//! compares this with the whole race, loss by loss.

use patrolint_evidence::world::World;
use patrolint_model::cluster::{Cluster, LocalState, Raised, Tags};
use patrolint_model::syntax::python::lower;

use crate::ha_loop::enter;
use crate::motion;
use crate::motion::Favoured;
use crate::race::{Asked, Comparison, Entry, Meaning, Requirement};
use crate::step::{Step, restore_shown_lag};
use crate::view::View;

/// A set of nodes: bit `i` is the node `i` of `Contest::names`.
pub type Nodes = u64;

/// The most nodes that fit into a set.
pub(crate) const MAXIMUM_NODES: usize = 63;

/// The races of one cluster.
#[derive(Clone, Debug)]
pub struct Contest<'a> {
    world: &'a World,
    /// The nodes in the order of the bits.
    pub(crate) names: Vec<&'a str>,
    /// The facts once the lock is free and nobody is lost.
    vacant: Vacant,
    /// Who still receives WAL while the leader lives, each with those through which it does.
    advancing: Vec<(usize, Nodes)>,
    /// Whom these can overtake: all that are not ahead of the leader.
    overtaken: Nodes,
    /// Who is on an older timeline than another standby, and has more WAL: the race takes it for being ahead.
    diverged: Nodes,
    /// The racers when nobody is lost; `None` when each loss takes a race of its own.
    racers: Option<Racers>,
}

/// The facts once the lock is free, judged twice because standbys receive more WAL until the leader dies.
#[derive(Clone, Debug)]
struct Vacant {
    /// At the reported positions.
    sampled: World,
    /// Each node as far ahead as it may be then.
    favoured: Favoured,
}

/// The nodes in a race, with the same two positions.
#[derive(Clone, Debug)]
struct Racers {
    sampled: Vec<Racer>,
    favoured: Vec<Racer>,
}

/// One node, and what others mean to it.
#[derive(Clone, Debug)]
struct Racer {
    /// Decided by itself; `None`: by the rest.
    decided: Option<bool>,
    start: i128,
    requirement: Requirement,
    /// Who stops it.
    blocks: Nodes,
    /// Who is ahead of it and ignored.
    ahead_ignored: Nodes,
    /// Who gives it a vote.
    votes: Nodes,
    /// Who stops it even if it is ahead of all: a primary that still runs.
    always_blocks: Nodes,
    /// Who would stop it with more WAL than it has.
    would_block: Nodes,
    /// Who would give it a vote with less WAL than it has.
    would_vote: Nodes,
    /// It lacks no acknowledged commit: it runs as a primary, or it is the leader of `/sync`.
    has_all: bool,
}

/// Why a node cannot take the lock, whatever others answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Obstacle<'a> {
    /// This step of its decision.
    Step(Step<'a>),
    /// Its HA loop fails.
    Raises(Raised),
}

impl Racer {
    fn decided(takes_lock: bool) -> Self {
        Self {
            decided: Some(takes_lock),
            start: 0,
            requirement: Requirement { quorum: None, was_leader: false },
            blocks: 0,
            ahead_ignored: 0,
            votes: 0,
            always_blocks: 0,
            would_block: 0,
            would_vote: 0,
            has_all: false,
        }
    }

    /// Whether it takes the lock while `alive` answer, and `ahead` of them have more WAL than it has.
    fn takes_lock(&self, alive: Nodes, ahead: Nodes) -> bool {
        let votes = self.start + i128::from((self.votes & alive & !ahead).count_ones());
        let nodes_ahead = (self.ahead_ignored & alive).count_ones() as usize;
        let blocks = self.blocks | self.would_block & ahead;
        let wins = || blocks & alive == 0 && self.requirement.is_met(votes, nodes_ahead);
        self.decided.unwrap_or_else(wins)
    }

    /// Whether it could take the lock while `alive` answer, if all of them but for those `ahead`, who do not stop it, were as
    /// far as it is, or less far.
    fn could_take_lock(&self, alive: Nodes, ahead: Nodes) -> bool {
        let votes = self.start + i128::from((self.would_vote & alive & !ahead).count_ones());
        self.decided.unwrap_or_else(|| self.always_blocks & alive == 0 && self.requirement.is_met(votes, 0))
    }
}

impl<'a> Contest<'a> {
    /// Prepares the races; `None`: there are too many nodes.
    pub fn new(world: &'a World) -> Option<Self> {
        let names: Vec<&str> = world.nodes.keys().map(String::as_str).collect();
        if MAXIMUM_NODES < names.len() {
            return None;
        }
        let failover = world.read_by_patronictl().cluster().ok().and_then(|cluster| cluster.failover.as_ref());
        let has_request = failover.is_some_and(|failover| failover.is_requested());
        let vacant = Vacant::after(world, &names, 0);
        let is_misled = names.iter().any(|name| world.led_to(name).next().is_some());
        let racers = (!has_request && !is_misled).then(|| Racers::of(world, &vacant, &names));
        let set = |is_in: &dyn Fn(&str) -> bool| (0..names.len()).filter(|index| is_in(names[*index])).fold(0, add);
        let written = motion::written(world);
        let overtaken = set(&|name| world.nodes[name].local.lsn <= written);
        let place = |name: &str| names.iter().position(|known| *known == name);
        let upstreams = |name| motion::upstreams(world, name).filter_map(|(name, _)| place(name)).fold(0, add);
        let advancing =
            motion::advancing(world).filter_map(|(name, _)| Some((place(name)?, upstreams(name)))).collect();
        let diverged = set(&|name| {
            let own = &world.nodes[name];
            let mut others = world.nodes.values().map(|other| &other.local).filter(|other| !other.primary);
            own.streaming != Some(true)
                && own.local.timeline.is_some()
                && others.any(|other| own.local.timeline < other.timeline && (1..own.local.lsn).contains(&other.lsn))
        });
        Some(Self { world, names, vacant, advancing, overtaken, diverged, racers })
    }

    /// Whether each loss takes a race of its own: a request is pending in `/failover`, or the address of a member leads to another one.
    pub(crate) fn has_single_races(&self) -> bool {
        self.racers.is_none()
    }

    /// All nodes.
    pub fn all(&self) -> Nodes {
        (1 << self.names.len()) - 1
    }

    /// The nodes among these names, whatever the case of their letters.
    pub(crate) fn nodes<'n>(&self, names: impl Iterator<Item = &'n str>) -> Nodes {
        let bit = |name: &str| self.names.iter().position(|known| lower(known) == lower(name));
        names.filter_map(bit).fold(0, |set, index| set | 1 << index)
    }

    /// The nodes with exactly these names.
    pub(crate) fn nodes_exactly<'n>(&self, names: impl Iterator<Item = &'n str>) -> Nodes {
        names.filter_map(|name| self.names.iter().position(|known| *known == name)).fold(0, add)
    }

    /// The names of a set.
    pub fn names_of(&self, set: Nodes) -> Vec<&'a str> {
        self.indices(set).map(|index| self.names[index]).collect()
    }

    /// Who may take the lock once it is free and `lost` are gone.
    pub fn winners(&self, lost: Nodes) -> Nodes {
        let alive = self.all() & !lost;
        self.with_racers(lost, |racers| {
            let wins = |index: &usize| racers.favoured[*index].takes_lock(alive, 0);
            let winners = self.indices(alive).filter(wins).fold(0, add);
            // None gets ahead of those through which it receives WAL.
            let is_free = |(index, upstreams): &&(usize, Nodes)| (*upstreams | 1 << *index) & winners == 0;
            let ahead = self.advancing.iter().filter(is_free).fold(0, |set, (index, _)| add(set, *index));
            let wins_anyway = |index: usize| {
                let is_overtaken = self.overtaken & (1 << index) != 0;
                racers.sampled[index].takes_lock(alive, if is_overtaken { ahead } else { 0 })
            };
            if self.indices(winners).any(wins_anyway) { winners } else { 0 }
        })
    }

    /// Who may take the lock without having a commit that `needed` of `acknowledging` (and of `unknown` nodes more that are
    /// gone) have acknowledged, wherever all nodes are. The nodes that acknowledged are ahead of all others on their timeline.
    pub(crate) fn winners_without_commit(
        &self,
        lost: Nodes,
        acknowledging: Nodes,
        unknown: i128,
        needed: i128,
    ) -> Nodes {
        let alive = self.all() & !lost;
        let may_lack = |racer: &Racer, index: usize| {
            if racer.has_all {
                return false;
            }
            // An acknowledging node that the racer would hear of stops it, so the commit is on others alone.
            let silent = acknowledging & !(1 << index) & !(racer.would_block & alive);
            needed <= i128::from(silent.count_ones()) + unknown || self.diverged & (1 << index) != 0
        };
        self.with_racers(lost, |Racers { favoured: racers, .. }| {
            let have_all = (0..racers.len()).filter(|index| racers[*index].has_all).fold(0, add);
            let is_one =
                |index: &usize| racers[*index].could_take_lock(alive, have_all) && may_lack(&racers[*index], *index);
            self.indices(alive).filter(is_one).fold(0, add)
        })
    }

    /// The nodes whose vote would count for a node of the leader's release that is ahead of all.
    pub(crate) fn voting(&self) -> Nodes {
        let reading = self.world.read_by_leader();
        let Ok(old_cluster) = reading.cluster() else { return 0 };
        let cluster = Cluster { leader: None, ..old_cluster.clone() };
        let local = LocalState {
            running: true,
            starting: false,
            primary: false,
            timeline: None,
            lsn: i128::MAX,
            watchdog_healthy: true,
            in_failsafe: false,
            system_identifier: String::new(),
            server_version: None,
            tags: Tags::default(),
            site: None,
            follows_source: false,
        };
        let view = View { old_cluster, ..View::of(reading, &cluster, "", &local, self.world.now) };
        let Ok(outsider) = Comparison::with_members(&view) else { return 0 };
        let voters = outsider.asked.iter().filter(|name| outsider.meaning(name, &mut Vec::new()) == Ok(Meaning::Vote));
        self.nodes_exactly(voters.map(|voter| voter.name))
    }

    /// The nodes that could win with everybody's help once `lost` are gone.
    pub fn eligible(&self, lost: Nodes) -> Nodes {
        let alive = self.all() & !lost;
        self.with_racers(lost, |Racers { sampled: racers, .. }| {
            let could_win = |index: &usize| racers[*index].could_take_lock(alive, 0);
            (0..racers.len()).filter(could_win).fold(0, add)
        })
    }

    /// Why a node cannot take the lock, whatever others answer; empty if it may.
    pub(crate) fn obstacles(&self, index: usize) -> Vec<Obstacle<'_>> {
        let Some(view) = view(self.world, &self.vacant.sampled, self.names[index]) else { return Vec::new() };
        let mut steps = Vec::new();
        match enter(&view, &mut steps) {
            Ok(Entry::Decided(false)) => {
                restore_shown_lag(&mut steps, self.world.lag_rounding_bytes);
                steps.into_iter().map(Obstacle::Step).collect()
            }
            Ok(Entry::Decided(true) | Entry::Compares(_)) => Vec::new(),
            Err(raised) => vec![Obstacle::Raises(raised)],
        }
    }

    /// What stops a node in the answers of those that `lost` leaves.
    pub fn stopped_by(&self, lost: Nodes, index: usize) -> Vec<Step<'_>> {
        let view = view(self.world, self.vacant.favoured.seen_by(self.names[index]), self.names[index]);
        let Some(Ok(Entry::Compares(comparison))) = view.map(|view| enter(&view, &mut Vec::new())) else {
            return Vec::new();
        };
        let is_left = |member: &&Asked<'_>| {
            let index = self.names.iter().position(|known| *known == member.name);
            index.is_some_and(|index| lost & (1 << index) == 0)
        };
        let stops = |member| {
            let mut steps = Vec::new();
            let is_blocked = comparison.meaning(member, &mut steps) == Ok(Meaning::Blocks);
            steps.pop().filter(|_| is_blocked)
        };
        comparison.asked.iter().filter(is_left).filter_map(stops).collect()
    }

    /// Of the nodes that nobody stops: how many votes the one gets that lacks fewest, and how many it needs; `None` if
    /// there is no such node, or it is not votes that are missing.
    pub fn missing_votes(&self, lost: Nodes) -> Option<(i128, i128)> {
        let alive = self.all() & !lost;
        self.with_racers(lost, |Racers { sampled: racers, .. }| {
            let free = self.indices(alive).map(|index| &racers[index]);
            let free = free.filter(|racer| racer.decided.is_none() && racer.blocks & alive == 0);
            let votes = |racer: &Racer| i128::from((racer.votes & alive).count_ones());
            let counts = free.filter_map(|racer| Some((votes(racer), racer.requirement.quorum? - racer.start)));
            counts.filter(|(votes, needed)| votes < needed).min_by_key(|(votes, needed)| needed - votes)
        })
    }

    /// The indices of a set.
    pub(crate) fn indices(&self, set: Nodes) -> impl Iterator<Item = usize> + use<> {
        (0..self.names.len()).filter(move |index| set & (1 << index) != 0)
    }

    fn with_racers<T>(&self, lost: Nodes, use_them: impl FnOnce(&Racers) -> T) -> T {
        match &self.racers {
            Some(racers) => use_them(racers),
            None => use_them(&Racers::of(self.world, &Vacant::after(self.world, &self.names, lost), &self.names)),
        }
    }
}

impl Vacant {
    /// The facts once `lost` are gone.
    fn after(before: &World, names: &[&str], lost: Nodes) -> Self {
        let mut sampled = vacated(before, names, lost);
        let favoured = Favoured::of(sampled.clone(), before);
        motion::lag_most(&mut sampled, before);
        Self { sampled, favoured }
    }
}

impl Racers {
    fn of(before: &World, vacant: &Vacant, names: &[&str]) -> Self {
        let sampled = racers(before, |_| &vacant.sampled, names);
        Self { sampled, favoured: racers(before, |name| vacant.favoured.seen_by(name), names) }
    }
}

fn add(set: Nodes, index: usize) -> Nodes {
    set | 1 << index
}

/// The facts once the lock is free and `lost` are gone.
fn vacated(world: &World, names: &[&str], lost: Nodes) -> World {
    let mut after = world.clone();
    for name in names.iter().enumerate().filter(|(index, _)| lost & (1 << index) != 0).map(|(_, name)| name) {
        after.suppose_lost(name);
    }
    // There is a race only if the leader is among the lost ones, or if there is none.
    after.suppose_leader_expired();
    after
}

/// The view of a node whose lock has become free; `None`: its loader fails.
fn view<'a>(before: &'a World, after: &'a World, name: &'a str) -> Option<View<'a>> {
    let node = &after.nodes[name];
    let reading = after.read_by(node);
    let (old_cluster, cluster) = (before.read_by(node).cluster().ok()?, reading.cluster().ok()?);
    Some(View { old_cluster, ..View::of(reading, cluster, name, &node.local, before.now) })
}

fn racers<'w>(before: &'w World, after: impl Fn(&str) -> &'w World, names: &[&'w str]) -> Vec<Racer> {
    let racer = |name: &&'w str| match view(before, after(name), name) {
        Some(view) => racer(names, &view),
        None => Racer::decided(false),
    };
    names.iter().map(racer).collect()
}

fn racer(names: &[&str], view: &View<'_>) -> Racer {
    let has_all = view.local.primary || view.cluster.sync.leader_matches(view.name);
    let comparison = match enter(view, &mut Vec::new()) {
        Ok(Entry::Compares(comparison)) => comparison,
        Ok(Entry::Decided(takes_lock)) => return Racer { has_all, ..Racer::decided(takes_lock) },
        Err(_) => return Racer::decided(false),
    };
    let with_meaning = |comparison: &Comparison<'_>, wanted: Meaning| {
        let means = |member: &Asked<'_>| match comparison.meaning(member, &mut Vec::new()) {
            Ok(meaning) => meaning == wanted,
            // The HA loop fails: as good as blocked.
            Err(_) => wanted == Meaning::Blocks,
        };
        let asked = comparison.asked.iter().filter(|member| means(member));
        asked.filter_map(|member| names.iter().position(|known| *known == member.name)).fold(0, add)
    };
    let behind = LocalState { lsn: i128::MIN, ..view.local.clone() };
    let ahead = LocalState { lsn: i128::MAX, ..view.local.clone() };
    Racer {
        decided: None,
        start: comparison.start(),
        requirement: comparison.requirement(),
        blocks: with_meaning(&comparison, Meaning::Blocks),
        ahead_ignored: with_meaning(&comparison, Meaning::AheadIgnored),
        votes: with_meaning(&comparison, Meaning::Vote),
        always_blocks: with_meaning(&comparison.of(View { local: &ahead, ..*view }), Meaning::Blocks),
        would_block: with_meaning(&comparison.of(View { local: &behind, ..*view }), Meaning::Blocks),
        would_vote: with_meaning(&comparison.of(View { local: &ahead, ..*view }), Meaning::Vote),
        has_all,
    }
}
