//! Ways out: what can be done about a refusal, each predicted by the same decisions.

use std::collections::HashSet;

use patrolint_evidence::world::World;
use patrolint_model::behaviour::Behaviour;
use patrolint_model::cluster::{Restriction, SyncKey, SyncState};
use patrolint_model::config::cross_site::CrossSiteMode;
use patrolint_model::config::global::SupposedSetting;
use patrolint_model::version::{KNOWN_RELEASES, PatroniVersion};

use crate::ailment::Ailment;
use crate::api::Kind;
use crate::losses::{Commits, Gap, Losses};
use crate::motion;
use crate::prediction::cost;
use crate::prediction::evaluation::evaluate;
use crate::prediction::event::Event;
use crate::prediction::gate::Gate;
use crate::prediction::known_bug::KnownBug;
use crate::prediction::measure::{Measure, immediate, lost, named_candidate, node_count_including};
use crate::prediction::outcome::{Evaluation, Outcome};
use crate::prediction::question::{MAXIMUM_TRIED, Question, Via};
use crate::prediction::workaround::{AffectedCluster, Workaround, WorkaroundKind};

/// At most so many ways are shown.
const MAXIMUM_WAYS: usize = 6;
/// Of one kind of measure, so many are shown.
const MAXIMUM_ALIKE: usize = 2;
/// With so many ways, none is offered that gives up synchronous replication for a request.
const ENOUGH: usize = 3;
/// A limit for lag is raised in whole MiB.
const MEBIBYTE: i128 = 1 << 20;

/// Something to do, and what then happens by prediction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Way {
    /// What.
    pub measure: Measure,
    /// What the leader makes of `/sync` then, which has to be waited for; `None`: it changes nothing.
    pub awaited_sync: Option<SyncKey>,
    /// What it leads to.
    pub outcome: Outcome,
    /// Who may lead then.
    pub winners: Vec<String>,
    /// What it costs; `None` if there are too many members to judge.
    pub losses: Option<Losses>,
}

impl Way {
    /// The way that a measure opens; `None` if the question is refused even so.
    pub(super) fn open(world: &World, question: &Question, measure: Measure) -> Option<Self> {
        let (outcome, winners) = (Outcome::TakenOver(Vec::new()), Vec::new());
        let mut way = Self { measure, awaited_sync: None, outcome, winners, losses: None };
        let (present, mut known) = (standbys(world), HashSet::new());
        for (world, question) in way.measure.applied(world, question) {
            way.awaited_sync = standbys(&world).filter(|key| Some(key) != present.as_ref());
            let evaluation = evaluate(&world, &question);
            if !evaluation.accepted || way.measure == Measure::AwaitSync && way.awaited_sync.is_none() {
                return None;
            }
            way.losses = cost(&world, &question, &evaluation);
            way.outcome = evaluation.outcome();
            way.winners.extend(evaluation.winners.into_iter().filter(|winner| known.insert(winner.clone())));
        }
        if let Outcome::TakenOver(winners) | Outcome::Accepted(winners) = &mut way.outcome {
            winners.clone_from(&way.winners);
        }
        Some(way)
    }

    /// Whether clients cannot write even so.
    pub fn stops_writes(&self) -> bool {
        stops_writes(self.losses.as_ref())
    }

    /// How much can be lost, from nothing on.
    pub fn risk(&self) -> u8 {
        match self.losses.as_ref().map(|losses| &losses.commits) {
            Some(Commits::AtRisk { .. }) => 2,
            Some(commits) if commits.are_exposed() => 1,
            Some(_) => 0,
            None => 1,
        }
    }
}

/// The standbys in `/sync`, if there are any and a leader to change them.
fn standbys(world: &World) -> Option<SyncKey> {
    let reading = world.read_by_leader();
    let sync = &reading.cluster().ok().filter(|_| reading.config().synchronous_mode)?.sync;
    let leader = world.leader()?.to_owned();
    let quorum = reading.config().quorum_commit_mode.then_some(sync.quorum);
    let names: Vec<&str> = sync.voters().collect();
    (!names.is_empty()).then(|| SyncKey { leader, sync_standby: Some(names.join(",")), quorum })
}

/// Whether clients cannot write until somebody does something.
fn stops_writes(losses: Option<&Losses>) -> bool {
    losses.is_some_and(|losses| matches!(losses.writes, Gap::Stop | Gap::Vacant))
}

/// The ways out where a question is refused, or writes stop; the safest first.
pub(crate) fn find(world: &World, question: &Question, evaluation: &Evaluation, losses: Option<&Losses>) -> Vec<Way> {
    if evaluation.accepted && !stops_writes(losses) {
        return Vec::new();
    }
    if KnownBug::of_candidate(world, question, evaluation).is_some() {
        // The leader may be about to lower the quorum by itself.
        let wait = advisable(world, question, Measure::AwaitSync);
        let workarounds = Workaround::all(named_candidate(question), AffectedCluster::of(world).as_ref());
        return wait.into_iter().chain(workarounds.iter().filter_map(|it| way_around(world, question, it))).collect();
    }
    let search = Search { world, question, evaluation };
    let open = |measure: Measure| {
        advisable(world, question, measure).filter(|way| !evaluation.accepted || !way.stops_writes())
    };
    let open_all = |kinds: Vec<Vec<Measure>>| {
        let ways = kinds.into_iter().flat_map(|kind| kind.into_iter().filter_map(open).take(MAXIMUM_ALIKE));
        ways.collect::<Vec<Way>>()
    };
    let mut ways = open_all(search.measures());
    ways.extend(upgrade(world, question, evaluation));
    for measures in [search.forced_failovers(), search.looser_settings()] {
        if ways.len() < ENOUGH || !question.is_request() {
            ways.extend(open_all(vec![measures]));
        }
    }
    ways.sort_by_key(|way| (way.risk(), way.stops_writes()));
    ways.truncate(MAXIMUM_WAYS);
    ways
}

/// The workarounds that work in this cluster while no candidate is named yet; none if the bug does not affect it.
pub fn workarounds_in(world: &World) -> Vec<Workaround> {
    let Some(cluster) = AffectedCluster::of(world) else { return Vec::new() };
    let mut switchovers = cluster.voters.iter().take(MAXIMUM_TRIED).map(|name| Question::switchover_to(name));
    let blocked = switchovers.find(|it| KnownBug::of_candidate(world, it, &evaluate(world, it)).is_some());
    let mut workarounds = Workaround::all(None, Some(&cluster));
    // If something else refuses every candidate as well, the model cannot tell the workarounds apart.
    if let Some(question) = blocked {
        workarounds.retain(|workaround| way_around(world, &question, workaround).is_some());
    }
    workarounds
}

/// `None` if the request is still refused after the workaround, or if it would promote an asynchronous standby.
fn way_around(world: &World, question: &Question, workaround: &Workaround) -> Option<Way> {
    let way = advisable(world, question, Measure::Workaround(Box::new(workaround.clone())))?;
    if workaround.kind != WorkaroundKind::LeaveQuorumMode {
        return Some(way);
    }
    // A failover, unlike a switchover, is also accepted if Patroni has chosen another synchronous standby.
    let standbys = way.awaited_sync.as_ref()?.sync_standby.as_deref()?;
    let is_synchronous = standbys.split(',').any(|name| Some(name) == named_candidate(question));
    is_synchronous.then_some(way)
}

/// The way that a measure opens, unless it can promote a member on an old timeline while another one has the commits of a newer one.
pub(crate) fn advisable(world: &World, question: &Question, measure: Measure) -> Option<Way> {
    let is_repair = measure.is_wait() || matches!(measure, Measure::BringBack(_));
    let way = Way::open(world, question, measure)?;
    let Ok(cluster) = world.read_by_leader().cluster() else { return Some(way) };
    let lost = lost(world, question);
    let is_left = |name: &String| !lost.contains(name) && world.dead_leader() != Some(name);
    let left = world.nodes.iter().filter(|(name, node)| node.local.running && is_left(name));
    let newest = left.filter_map(|(_, node)| node.local.timeline).map(|it| cluster.shared_timeline(it)).max();
    let is_outdated =
        |name: &String| world.nodes.get(name).and_then(|it| it.local.timeline).is_some_and(|it| Some(it) < newest);
    (is_repair || !way.winners.iter().any(is_outdated)).then_some(way)
}

struct Search<'a> {
    world: &'a World,
    question: &'a Question,
    evaluation: &'a Evaluation,
}

impl Search<'_> {
    /// What is worth a try, the least intrusive first; measures of one kind together.
    fn measures(&self) -> Vec<Vec<Measure>> {
        let paused = self.world.read_by_leader().config().paused;
        let one = |measure: Option<Measure>| measure.into_iter().collect::<Vec<_>>();
        // Whether the leader outlasts an outage depends on neither `/sync` nor positions.
        let is_outage = self.is_outage();
        // Only a working leader updates `/sync`.
        let can_update_sync = self.world.leader().is_some() && Ailment::of(self.world).is_none();
        vec![
            one((can_update_sync && !is_outage).then_some(Measure::AwaitSync)),
            if is_outage { Vec::new() } else { self.await_wal() },
            self.absent().into_iter().map(Measure::BringBack).collect(),
            lost(self.world, self.question).into_iter().map(Measure::BringBack).collect(),
            one(paused.then_some(Measure::Set(SupposedSetting::Pause(false)))),
            one(self.failsafe()),
            one(self.name_leader()),
            self.other_requests(),
            one(self.node_count().or_else(|| self.place_for_candidate())),
            one(self.other_sites()),
            self.restricted(Restriction::NoFailover),
            self.restricted(Restriction::NoSync),
        ]
    }

    fn is_outage(&self) -> bool {
        matches!(self.question, Question::Event { event: Event::DcsOutage { .. }, .. })
    }

    fn sync(&self) -> Option<&SyncState> {
        let reading = self.world.read_by_leader();
        reading.cluster().ok().filter(|_| reading.config().synchronous_mode).map(|cluster| &cluster.sync)
    }

    /// Members other than the leader, and only the named candidate if there is one.
    fn in_question(&self) -> impl Iterator<Item = &str> {
        let candidate = named_candidate(self.question);
        let names = self.world.nodes.keys().map(String::as_str);
        let leader = self.world.leader();
        names.filter(move |name| Some(*name) != leader && candidate.is_none_or(|it| it == *name)).take(MAXIMUM_TRIED)
    }

    /// Standbys that lag and still receive WAL.
    fn await_wal(&self) -> Vec<Measure> {
        let written = motion::written(self.world);
        let is_behind = |name: &&str| {
            let mut advancing = motion::advancing(self.world);
            advancing.any(|(advancing, node)| advancing == *name && node.local.lsn < written)
        };
        self.in_question().filter(is_behind).map(|name| Measure::AwaitWal(name.to_owned())).collect()
    }

    /// The nodes that could come back: those that do not run, and those that only `/sync` names; first who has every commit.
    fn absent(&self) -> Vec<String> {
        let nodes = &self.world.nodes;
        let sync = self.sync();
        let of_sync = sync.into_iter().flat_map(|sync| sync.leader().into_iter().chain(sync.voters()));
        let gone = of_sync.filter(|name| !nodes.contains_key(*name)).map(str::to_owned);
        let stopped = nodes.iter().filter(|(name, node)| !node.local.running && self.world.leader() != Some(name));
        let mut absent: Vec<String> = stopped.map(|(name, _)| name.clone()).chain(gone).collect();
        absent.sort_by_key(|name| !sync.is_some_and(|sync| sync.matches_or_leads(name)));
        absent.truncate(MAXIMUM_TRIED);
        absent
    }

    /// With failsafe mode the leader may survive an outage of the DCS.
    fn failsafe(&self) -> Option<Measure> {
        let is_off = !self.world.read_by_leader().config().failsafe_mode;
        let is_known = self.world.read_by_leader().behaviours().has(Behaviour::FailsafeRace);
        (self.is_outage() && is_off && is_known).then_some(Measure::Set(SupposedSetting::FailsafeMode))
    }

    /// The REST API wants the leader of a switchover named.
    fn name_leader(&self) -> Option<Measure> {
        let Question::Change { kind: Kind::Switchover, request, via: Via::Api } = self.question else { return None };
        let leader = self.world.leader().filter(|_| request.leader().is_none())?;
        Some(Measure::NameLeader(leader.to_owned()))
    }

    /// Without a candidate, and with another one.
    fn other_requests(&self) -> Vec<Measure> {
        let Question::Change { kind, request, .. } = self.question else { return Vec::new() };
        let leader = self.world.leader();
        let any = leader.filter(|_| request.candidate().is_some() || *kind == Kind::Failover);
        let any = any.map(|leader| (Kind::Switchover, immediate(Some(leader), None)));
        let named = leader.filter(|_| *kind == Kind::Switchover);
        let names = self.world.nodes.keys().map(String::as_str);
        let others = names.filter(|name| Some(*name) != request.candidate() && Some(*name) != leader);
        let others = others.take(MAXIMUM_TRIED).map(|name| (*kind, immediate(named, Some(name))));
        any.into_iter().chain(others).map(|(kind, request)| Measure::Request(kind, request)).collect()
    }

    /// When the quorum is what is missing: as many sync standbys as there are voters make it 0.
    fn node_count(&self) -> Option<Measure> {
        let reading = self.world.read_by_leader();
        let sync = self.sync().filter(|sync| reading.config().quorum_commit_mode && sync.quorum != 0)?;
        let lacks_votes = matches!(self.evaluation.gate, Some(Gate::Leader | Gate::Race));
        let count = sync.voters().count() as i128;
        (lacks_votes && self.world.leader().is_some() && 0 < count)
            .then_some(Measure::Set(SupposedSetting::SynchronousNodeCount(count)))
    }

    /// The mode of `synchronous_cross_site` that makes a standby in the site of the request synchronous.
    fn other_sites(&self) -> Option<Measure> {
        let Question::Change { request, .. } = self.question else { return None };
        let site_of = |name: &str| self.world.nodes.get(name)?.local.site.as_deref();
        let wanted = request.site().or_else(|| site_of(request.candidate()?))?;
        let is_local = wanted == site_of(self.world.leader()?)?;
        let mode = if is_local { CrossSiteMode::PreferLocal } else { CrossSiteMode::PreferRemote };
        let config = self.world.read_by_leader().config();
        (config.synchronous_mode && config.synchronous_cross_site != mode)
            .then_some(Measure::Set(SupposedSetting::CrossSite(mode)))
    }

    /// With more synchronous standbys, an asynchronous candidate becomes one of them.
    fn place_for_candidate(&self) -> Option<Measure> {
        let Question::Change { request, .. } = self.question else { return None };
        let count = node_count_including(self.world, request.candidate()?)?;
        let is_higher = self.world.read_by_leader().config().synchronous_node_count < count;
        is_higher.then_some(Measure::Set(SupposedSetting::SynchronousNodeCount(count)))
    }

    /// Members with a tag that keeps them from taking over.
    fn restricted(&self, restriction: Restriction) -> Vec<Measure> {
        let has_tag = |name: &&str| {
            let node = &self.world.nodes[*name];
            match restriction {
                Restriction::NoFailover => node.local.tags.nofailover(),
                Restriction::NoSync => {
                    self.sync().is_some() && node.local.tags.nosync(self.world.read_by(node).behaviours())
                }
            }
        };
        self.in_question().filter(has_tag).map(|name| Measure::Free(name.to_owned(), restriction)).collect()
    }

    /// A failover in the place of a switchover; after a loss one to the members that are left, the farthest first.
    fn forced_failovers(&self) -> Vec<Measure> {
        if let Question::Change { kind, request, .. } = self.question {
            let candidate = request.candidate().filter(|_| *kind == Kind::Switchover);
            let forced = |candidate| Measure::Request(Kind::Failover, immediate(None, Some(candidate)));
            return candidate.map(forced).into_iter().collect();
        }
        let lost = lost(self.world, self.question);
        // Another leader would be a second primary.
        let config = self.world.read_by_leader().config();
        let has_primary = matches!(self.question, Question::Event { event, .. } if event.leaves_postgres(config));
        if (lost.is_empty() || has_primary) && self.world.leader().is_some() {
            return Vec::new();
        }
        let left = self.world.nodes.iter().filter(|(name, node)| node.local.running && !lost.contains(name));
        // Naming a member that can win the race anyway gains nothing.
        let wins = |name: &String| self.evaluation.accepted && self.evaluation.winners.contains(name);
        let mut left: Vec<_> = left.filter(|(name, _)| !wins(name)).collect();
        left.sort_by_key(|(_, node)| std::cmp::Reverse(node.local.lsn));
        left.into_iter().take(MAXIMUM_TRIED).map(|(name, _)| Measure::FailoverAfterLoss(name.clone())).collect()
    }

    /// Settings that keep commits at the price of a leader.
    fn looser_settings(&self) -> Vec<Measure> {
        if self.is_outage() {
            return Vec::new();
        }
        let reading = self.world.read_by_leader();
        let (config, Ok(cluster)) = (reading.config(), reading.cluster()) else { return Vec::new() };
        let lag = |name: &str| cluster.last_lsn - self.world.nodes[name].local.lsn;
        // A replica on an old timeline lacks all that was written since then, so no limit should admit it.
        let follows = |name: &&str| {
            let local = &self.world.nodes[*name].local;
            local.running && 0 < local.lsn && local.timeline.is_none_or(|timeline| cluster.timeline <= timeline)
        };
        let least = self.in_question().filter(follows).map(lag).min();
        let least = least.filter(|lag| config.maximum_lag_on_failover < *lag);
        let limit = least.map(|lag| SupposedSetting::MaximumLag((lag / MEBIBYTE + 1) * MEBIBYTE));
        let strict = (config.synchronous_mode && config.synchronous_mode_strict).then_some(SupposedSetting::NotStrict);
        let mode = config.synchronous_mode.then_some(SupposedSetting::AsynchronousMode);
        strict.into_iter().chain(mode).chain(limit).map(Measure::Set).collect()
    }
}

/// The next release of the leader that accepts.
fn upgrade(world: &World, question: &Question, evaluation: &Evaluation) -> Option<Way> {
    let is_refused_there = matches!(evaluation.gate, Some(Gate::Leader | Gate::Race));
    if !is_refused_there || !question.is_request() {
        return None;
    }
    let leader = world.leader()?;
    let present = world.leader_version();
    let way = |release: &PatroniVersion| {
        Way::open(world, question, Measure::Upgrade { leader: leader.to_owned(), release: *release, or_newer: false })
    };
    let newer = KNOWN_RELEASES.iter().filter(|version| present < **version);
    let mut accepting = newer.map(way).skip_while(Option::is_none);
    let mut first = accepting.next()??;
    if let Measure::Upgrade { or_newer, .. } = &mut first.measure {
        *or_newer = accepting.all(|way| way.is_some());
    }
    Some(first)
}
