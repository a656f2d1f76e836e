//! The questions that the input leaves open: tried with every answer that they can have.

use std::collections::BTreeMap;

use patrolint_evidence::snapshot::node::Origin;
use patrolint_evidence::snapshot::{ClusterSnapshot, Dcs, RestAnswer};
use patrolint_evidence::world::{ConfigKey, World, WorldNode};
use patrolint_model::behaviour::Behaviours;
use patrolint_model::bounds::MAX_COMPARISONS;
use patrolint_model::cluster::PostgresState;
use patrolint_model::cluster::{MemberStatus, Silence, SyncKey};
use patrolint_model::command::CommandTarget;
use patrolint_model::config::global::{GlobalConfig, SupposedSetting};
use patrolint_model::version::PatroniVersion;

use crate::prediction::demotion::after_demotion;
use crate::prediction::evaluation::evaluate;
use crate::prediction::event::Event;
use crate::prediction::gate::Gate;
use crate::prediction::outcome::{Evaluation, Outcome};
use crate::prediction::question::{MAXIMUM_TRIED, Question};
use crate::prediction::reach::{MAXIMUM_IN_SETS, Unasked};
use crate::prediction::{event, reach};
use crate::quorum::outlook;
use crate::{dcs_loss, motion};
use std::sync::Arc;

/// At most so many combinations of open questions are tried together.
const MAXIMUM_COMBINATIONS: usize = 4096;

/// A missing fact that decides, with what comes of each of its values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dependency {
    /// The fact that is missing.
    pub missing: Missing,
    /// Values of the fact that lead to the same → what comes of them, several outcomes when other open facts matter, too;
    /// empty if undetermined.
    pub outcomes: Vec<(Vec<Value>, Vec<Outcome>)>,
    /// Whether it can have other values, too, of which nothing is known.
    pub has_others: bool,
}

impl Dependency {
    /// The dynamic configuration is missing, and no answer is given without it.
    pub fn on_configuration(cluster: &ClusterSnapshot) -> Self {
        let (namespace, target) = (cluster.namespace.clone(), cluster.command_target(None).into());
        let missing = Missing { namespace, target, fact: Fact::Config { is_unusable: false } };
        Self { missing, outcomes: Vec::new(), has_others: false }
    }

    /// Who can take over, if this is about the release and somebody does with every one.
    fn winners_in_any_release(&self) -> Option<Vec<String>> {
        if !matches!(self.missing.fact, Fact::Releases(_)) || self.outcomes.is_empty() {
            return None;
        }
        let mut all = Vec::new();
        for outcome in self.outcomes.iter().flat_map(|(_, outcomes)| outcomes) {
            let (Outcome::Accepted(winners) | Outcome::TakenOver(winners)) = outcome else { return None };
            all.extend(winners.iter().cloned());
        }
        Some(all)
    }
}

/// A fact about a cluster that the input lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Missing {
    /// `namespace` of the cluster, without slashes at the ends.
    pub namespace: String,
    /// How a command reaches the cluster.
    pub target: Arc<CommandTarget>,
    /// Which fact.
    pub fact: Fact,
}

/// What the input may lack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fact {
    /// All keys in the DCS; with the reason if it was queried and did not answer.
    Keys(Option<String>),
    /// The keys of all members.
    MemberKeys,
    /// Some keys, by the dump's own account.
    SomeKeys {
        /// What shows that keys are missing.
        reason: String,
        /// The usual keys that are not there.
        absent: Vec<&'static str>,
    },
    /// The releases of these nodes.
    Releases(Vec<String>),
    /// `/config`
    Config {
        /// There is one, and Patroni cannot use it.
        is_unusable: bool,
    },
    /// `/leader`, while this node reports that it runs as a primary.
    Leader(String),
    /// `/sync`, while synchronous mode is on.
    Sync,
    /// Whether this leader, which has just taken over, writes its standbys to `/sync` in time.
    SyncUpdate(String),
    /// `/status`
    Status,
    /// Whether `/leader` names somebody: none of the members that are shown leads.
    UnseenLeader,
    /// How far these members lag, which is rounded, so that they may lag too much or not.
    ExactLag(Vec<String>),
    /// Whether the hosts of the nodes that crash are lost as well, and with them the majority of the DCS.
    Hosts {
        /// The nodes.
        nodes: Vec<String>,
        /// The servers of the DCS on their hosts.
        servers: Vec<String>,
    },
    /// How much WAL these standbys have received when this leader dies or steps down: too little by what they have reported.
    Received {
        /// The standbys.
        standbys: Vec<String>,
        /// The leader.
        leader: String,
    },
    /// When an outage of the DCS begins, right after an HA loop of this leader or before the next one.
    OutageBegins {
        /// The leader.
        leader: String,
        /// An outage of so many seconds makes it step down in no case.
        survived_seconds: i128,
    },
    /// Whether these standbys, which start, run by the time of the race and have enough WAL.
    Started(Vec<String>),
    /// Whether the other members reach these, which the reader of the input did not.
    Reach(Vec<Unasked>),
}

/// A value that a missing fact may have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// One of these releases, which behave alike.
    Releases(Vec<PatroniVersion>),
    /// These settings in `/config`, and no others.
    Config(&'static [SupposedSetting]),
    /// There is no such key.
    Absent(Fact),
    /// This leader.
    Leader(String),
    /// These sync standbys, and `quorum` in quorum mode.
    Sync(Vec<String>, Option<i128>),
    /// The leader has updated `/sync`, after these members have started; `None`: not yet.
    SyncUpdated(Option<Vec<String>>),
    /// The position in the leader's own key, bytes.
    Position(i128),
    /// The hosts of the nodes that crash are lost, or stay up.
    HostsAreLost(bool),
    /// These standbys have received the WAL that the leader has written, up to this position in bytes; `None`: no more than
    /// they have reported.
    Received(Vec<String>, Option<i128>),
    /// The retries of the leader last until the DCS is back.
    RetriesSuffice(bool),
    /// Of the members that were not reached these answer the others.
    Answering {
        /// Those that answer.
        who: Vec<String>,
        /// All that were not reached.
        of: Vec<String>,
    },
    /// These standbys have started and caught up; none: all still start.
    Started(Vec<String>),
    /// Members lag less by so many bytes than rounding allows at most.
    LessLag(i128),
}

impl Value {
    /// Supposes it.
    pub(crate) fn apply(&self, world: &mut World) {
        match self {
            Self::Releases(releases) => {
                let version = *releases.last().expect("a group has at least one release");
                world.suppose_release(version, |_, node| *node.version_origin() == Origin::Assumed);
                if *world.patronictl_origin() == Origin::Assumed {
                    world.suppose_patronictl(version);
                }
            }
            Self::Config(settings) => world.suppose_config(settings),
            Self::Absent(_) => {}
            Self::Leader(name) => world.suppose_leader(name),
            Self::Sync(standbys, quorum) => {
                let leader = world.leader().unwrap_or_default().to_owned();
                let sync_standby = Some(standbys.join(","));
                world.suppose_sync(Some(SyncKey { leader, sync_standby, quorum: Some(quorum.unwrap_or(0)) }));
            }
            Self::Position(bytes) => world.suppose_position(*bytes),
            Self::LessLag(bytes) => {
                // More than rounding explains stands for the members without a position. The others keep the lag that they show.
                let rounding = 2 * world.lag_rounding_bytes;
                if rounding < *bytes {
                    let unlocated =
                        world.nodes.iter().filter(|(_, node)| lacks_position(node)).map(|(name, _)| name.clone());
                    let written = motion::written(world);
                    unlocated.collect::<Vec<_>>().iter().for_each(|name| world.suppose_received(name, written));
                }
                world.suppose_less_lag(rounding.min(*bytes));
            }
            Self::HostsAreLost(are_lost) => world.loses_hosts = *are_lost,
            Self::RetriesSuffice(suffice) => world.retries_suffice = *suffice,
            Self::Received(standbys, bytes) => {
                standbys.iter().for_each(|name| world.suppose_received(name, bytes.unwrap_or(0)));
                world.receives_enough = bytes.is_some();
            }
            Self::Started(names) => names.iter().for_each(|name| world.suppose_returned(name, motion::written(world))),
            Self::SyncUpdated(None) => {}
            Self::SyncUpdated(Some(names)) => {
                Self::Started(names.clone()).apply(world);
                outlook::settle(world);
            }
            Self::Answering { who, of } => reach::suppose(world, who, of),
        }
    }
}

/// Something taken for granted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Assumption {
    /// The user stated it, as `FACT=VALUE`.
    Stated(String),
    /// A fact that the input lacks does not matter.
    Indifferent(Missing),
    /// These nodes answer their REST APIs as their keys in the DCS indicate; with what happens if the only one does not.
    Answers(Vec<String>, Option<Outcome>),
    /// So many nodes answer their REST APIs as their keys indicate; what happens if one does not was not tried.
    Untried(usize),
    /// The other members reach these, which the reader of the input did not; with what happens if they do not.
    Reached(Vec<Unasked>, Option<Outcome>),
    /// One of these standbys at least lags no more than allowed when the leader dies.
    KeepsUp {
        /// The standbys.
        standbys: Vec<String>,
        /// The leader.
        leader: String,
        /// `maximum_lag_on_failover`
        allowed_bytes: i128,
    },
    /// Watchdogs work where they are required.
    Watchdogs,
    /// The required watchdogs of these winners can be activated, which shows only at the promotion; with what happens if not.
    WatchdogsActivate(Vec<String>, Outcome),
    /// This leader, which the reader of the input did not reach, runs; with what happens if it is dead, where that differs.
    LeaderRuns(String, Option<Outcome>),
    /// These standbys still start at the time of the race; with what happens if they have caught up by then.
    StillStart(Vec<String>, Outcome),
    /// These members are different servers, although they publish the same address.
    Distinct(Vec<String>),
    /// These synchronous standbys acknowledge commits: no input shows a WAL receiver that hangs.
    Acknowledge(Vec<String>),
    /// Standbys receive all WAL of the leader while it shuts down.
    CatchUp {
        /// The standbys.
        standbys: Vec<String>,
        /// The leader.
        leader: String,
    },
    /// patronictl is of the leader's release.
    Patronictl(PatroniVersion),
}

/// A required fact that the input lacks.
struct Open {
    fact: Fact,
    values: Vec<Value>,
    /// Whether it cannot have any other value; if it can, no acceptance is certain.
    exhaustive: bool,
}

/// Tries the open questions. Returns the smallest set of missing facts that decides (empty if none does), and what was
/// assumed.
pub(crate) fn examine(
    snapshot: &ClusterSnapshot,
    world: &World,
    question: &Question,
    base: &Evaluation,
) -> (Vec<Dependency>, Vec<Assumption>) {
    let (depends_on, indifferent) = undecided(snapshot, world, question, base);
    let mut assumptions = assumptions(snapshot, world, question, base);
    assumptions.extend(indifferent);
    (depends_on, assumptions)
}

/// The missing facts that decide, and those that do not.
pub fn undecided(
    snapshot: &ClusterSnapshot,
    world: &World,
    question: &Question,
    base: &Evaluation,
) -> (Vec<Dependency>, Vec<Assumption>) {
    if let Some(fact) = unknowable(snapshot) {
        return (vec![undetermined(world, fact)], Vec::new());
    }
    let mut open = missing(snapshot, world);
    let untried = take_untried(&mut open, world.nodes.len());
    open.extend(receiving(snapshot, world, question, base, &open));
    if let Some((names, _)) = started(world, question).filter(|(_, later)| later.accepted != base.accepted) {
        let values = vec![Value::Started(Vec::new()), Value::Started(names.clone())];
        open.push(Open { fact: Fact::Started(names), values, exhaustive: true });
    }
    open.extend(sync_update(world, question, base));
    open.extend(lost_hosts(world, question));
    open.extend(begin_of_outage(world, question, base));
    let deciding = deciding(world, question, &open);
    let is_deciding = |index: usize| deciding.iter().any(|(known, _)| *known == index);
    let indifferent = open.iter().enumerate().filter(|(index, _)| !is_deciding(*index) && untried.is_empty());
    let indifferent = indifferent.map(|(_, open)| Assumption::Indifferent(lacking(world, open.fact.clone())));
    let mut indifferent: Vec<Assumption> = indifferent.collect();
    let mut depends_on: Vec<Dependency> = deciding.into_iter().map(|(_, dependency)| dependency).collect();
    depends_on.extend(untried.into_iter().map(|fact| undetermined(world, fact)));
    let (reach, reached) = reachability(world, question, base);
    depends_on.extend(reach);
    indifferent.extend(reached);
    if depends_on.is_empty() {
        depends_on.extend(left_out(snapshot).or_else(|| unlisted(snapshot)).map(|fact| undetermined(world, fact)));
    }
    (depends_on, indifferent)
}

/// An open release that changes only who takes over does not make the answer uncertain. Removes it, and returns all possible winners.
pub(crate) fn settle_winners(depends_on: &mut Vec<Dependency>, base: &Evaluation) -> Vec<String> {
    let [only] = depends_on.as_slice() else { return Vec::new() };
    let Some(winners) = only.winners_in_any_release().filter(|_| base.accepted) else { return Vec::new() };
    depends_on.clear();
    winners
}

/// Takes out the facts with the most values, until the races for the others are within [`MAX_COMPARISONS`].
fn take_untried(open: &mut Vec<Open>, members: usize) -> Vec<Fact> {
    let races = |open: &[Open]| open.iter().fold(1, |count, it| MAXIMUM_COMBINATIONS.min(count * it.values.len()));
    let mut untried = Vec::new();
    while MAX_COMPARISONS < races(open) * members * members
        && let Some(largest) = (0..open.len()).max_by_key(|index| open[*index].values.len())
    {
        untried.push(open.remove(largest).fact);
    }
    untried
}

fn lacking(world: &World, fact: Fact) -> Missing {
    Missing { namespace: world.namespace.clone(), target: Arc::clone(&world.target), fact }
}

fn undetermined(world: &World, fact: Fact) -> Dependency {
    Dependency { missing: lacking(world, fact), outcomes: Vec::new(), has_others: false }
}

/// A fact that is missing so thoroughly that no list of its values can be tried.
fn unknowable(snapshot: &ClusterSnapshot) -> Option<Fact> {
    let is_supposed = snapshot.assumed.iter().any(|assumed| assumed.stops_dcs());
    match snapshot.dcs.as_ref().filter(|_| snapshot.dcs_unreachable.is_none() || is_supposed) {
        None => Some(Fact::Keys(snapshot.dcs_unreachable.clone())),
        Some(dcs) => (!dcs.keys.keys().any(|key| key.starts_with("members/"))).then_some(Fact::MemberKeys),
    }
}

/// A dump that lacks keys by its own count: a missing key may still exist.
fn left_out(snapshot: &ClusterSnapshot) -> Option<Fact> {
    const USUAL: [&str; 6] = ["config", "history", "initialize", "leader", "status", "sync"];
    let reason = snapshot.dcs.as_ref()?.incomplete.as_ref()?.to_string();
    let absent = USUAL.into_iter().filter(|key| !has_key(snapshot, key)).collect();
    Some(Fact::SomeKeys { reason, absent })
}

/// A member that runs renews its key: if there is none, the input lacks it, unless it has just expired.
fn unlisted(snapshot: &ClusterSnapshot) -> Option<Fact> {
    let dcs = snapshot.dcs.as_ref().filter(|dcs| dcs.revision.is_none() && !is_stated(snapshot, "members/"))?;
    let runs = |(name, answer): (&String, &RestAnswer)| {
        answer.own(name).is_some_and(PostgresState::runs) && !dcs.keys.contains_key(&format!("members/{name}"))
    };
    snapshot.rest.iter().any(runs).then_some(Fact::MemberKeys)
}

/// Facts that are missing and have a list of values to try.
fn missing(snapshot: &ClusterSnapshot, world: &World) -> Vec<Open> {
    let mut open = Vec::new();
    let releases = release_groups(snapshot, world);
    if !releases.is_empty() {
        let fact = Fact::Releases(world.with_assumed_version().map(str::to_owned).collect());
        open.push(Open { fact, values: releases, exhaustive: true });
    }
    if world.config_key != ConfigKey::Usable && !snapshot.assumes_default_settings() {
        let settings: [&'static [SupposedSetting]; 4] =
            [&[], &[SupposedSetting::SynchronousMode], &[SupposedSetting::QuorumMode], &[SupposedSetting::Pause(true)]];
        let is_open = |setting: &SupposedSetting| !world.shows_setting(setting.entry().0);
        let settings = settings.into_iter().filter(|settings| settings.iter().all(is_open));
        open.push(Open {
            fact: Fact::Config { is_unusable: world.config_key == ConfigKey::Unusable },
            values: settings.map(Value::Config).collect(),
            exhaustive: false,
        });
    }
    let reading = world.nodes.values().next().map_or_else(|| world.read_by_patronictl(), |node| world.read_by(node));
    let config = reading.config();
    let is_primary = |node: &WorldNode| node.local.running && node.local.primary;
    if world.leader().is_none() && !config.paused && !settles(snapshot, "leader") {
        // A primary that runs without the leader key either lost it a moment ago, or the dump lacks the key.
        let primaries: Vec<&String> =
            world.nodes.iter().filter(|(_, node)| is_primary(node)).map(|(name, _)| name).collect();
        if let [primary] = primaries[..] {
            let fact = Fact::Leader(primary.clone());
            let values = vec![Value::Absent(fact.clone()), Value::Leader(primary.clone())];
            open.push(Open { fact, values, exhaustive: true });
        }
    }
    if (config.synchronous_mode || config.quorum_commit_mode) && !settles(snapshot, "sync") {
        open.extend(missing_sync(snapshot, world, config));
    }
    open.extend(missing_status(snapshot, world));
    open.extend(unseen_leader(snapshot, world));
    open.extend(rounded_lag(snapshot, world));
    open
}

/// One value for each group of possible releases that behave alike; none if the input shows the release of every member.
pub(crate) fn release_groups(snapshot: &ClusterSnapshot, world: &World) -> Vec<Value> {
    if world.with_assumed_version().next().is_none() {
        return Vec::new();
    }
    let mut groups: Vec<(Behaviours, Vec<PatroniVersion>)> = Vec::new();
    for version in snapshot.possible_releases() {
        let behaviours = Behaviours::of(version);
        match groups.iter_mut().find(|(known, _)| *known == behaviours) {
            Some((_, releases)) => releases.push(version),
            None => groups.push((behaviours, vec![version])),
        }
    }
    groups.into_iter().map(|(_, releases)| Value::Releases(releases)).collect()
}

fn missing_sync(snapshot: &ClusterSnapshot, world: &World, config: &GlobalConfig) -> Option<Open> {
    let by_quorum = config.quorum_commit_mode;
    // A cluster that becomes a standby cluster keeps its /sync, and the roles stop showing it.
    let is_hidden = config.standby_cluster && !has_key(snapshot, "sync");
    let shows_roles_alone = !is_hidden && snapshot.dcs.as_ref().is_some_and(Dcs::shows_roles_alone);
    let Some(leader) = world.leader() else {
        // The roles do not show who led before.
        let open = || Open { fact: Fact::Sync, values: vec![Value::Absent(Fact::Sync)], exhaustive: false };
        return shows_roles_alone.then(open);
    };
    if shows_roles_alone {
        return missing_key(world, by_quorum);
    }
    let standbys: Vec<String> = world.nodes.keys().filter(|name| *name != leader).cloned().collect();
    let exhaustive = standbys.len() <= MAXIMUM_IN_SETS;
    let sets: Vec<Vec<String>> = if exhaustive {
        let members = |bits: usize| (0..standbys.len()).filter(move |index| bits & (1 << index) != 0);
        (0..1 << standbys.len()).map(|bits| members(bits).map(|index| standbys[index].clone()).collect()).collect()
    } else {
        let single = standbys.iter().take(MAXIMUM_TRIED).map(|name| vec![name.clone()]);
        std::iter::once(Vec::new()).chain(single).chain(std::iter::once(standbys.clone())).collect()
    };
    let mut values = vec![Value::Absent(Fact::Sync)];
    for set in sets {
        if by_quorum {
            values.extend(
                (0..set.len().clamp(1, MAXIMUM_TRIED)).map(|quorum| Value::Sync(set.clone(), Some(quorum as i128))),
            );
        } else {
            values.push(Value::Sync(set, None));
        }
    }
    Some(Open { fact: Fact::Sync, values, exhaustive })
}

/// The members' roles show the standbys in `/sync`, from which its `quorum` is derived. Without any, there may be no such key.
fn missing_key(world: &World, by_quorum: bool) -> Option<Open> {
    let has_standbys = world.read_by_leader().cluster().ok()?.sync.voters().next().is_some();
    let values = vec![Value::Absent(Fact::Sync), Value::Sync(Vec::new(), by_quorum.then_some(0))];
    (!has_standbys).then_some(Open { fact: Fact::Sync, values, exhaustive: true })
}

/// The leader's last position decides who lags too much; without it nobody does.
fn missing_status(snapshot: &ClusterSnapshot, world: &World) -> Option<Open> {
    if snapshot.dcs.is_none() || settles(snapshot, "status") || has_key(snapshot, "optime/leader") {
        return None;
    }
    let leader = world.leader().and_then(|leader| world.nodes.get(leader))?;
    let values = vec![Value::Absent(Fact::Status), Value::Position(leader.local.lsn)];
    Some(Open { fact: Fact::Status, values, exhaustive: true })
}

/// By what the standbys have reported nobody takes over, and somebody may if they receive more. A REST answer is what the leader
/// would get for a request now; a member key is older.
fn receiving(
    snapshot: &ClusterSnapshot,
    world: &World,
    question: &Question,
    base: &Evaluation,
    others: &[Open],
) -> Option<Open> {
    let leader = motion::primary(world).filter(|_| !base.accepted)?;
    let is_later = |node: &WorldNode| question.is_sudden() || node.status_origin != Origin::Rest;
    let standbys = motion::advancing(world).filter(|(_, node)| is_later(node)).map(|(name, _)| name.to_owned());
    let standbys: Vec<String> = standbys.filter(|name| !is_stated(snapshot, &format!("members/{name}"))).collect();
    (!standbys.is_empty()).then_some(())?;
    let enough = Value::Received(standbys.clone(), Some(motion::written(world)));
    // It may matter only together with another value of another fact.
    let helps = |other: Option<&Value>| {
        let mut later = world.clone();
        other.into_iter().chain([&enough]).for_each(|value| value.apply(&mut later));
        let Evaluation { accepted, winners, .. } = evaluate(&later, question);
        // If only members that lag too much would win, the answer for the recorded moment is certain. Waiting is a way out.
        let is_limit_known = world.config_key == ConfigKey::Usable || snapshot.assumes_default_settings();
        let is_late = |name: &String| is_limit_known && world.is_lagging(name);
        accepted && !winners.iter().all(is_late)
    };
    (helps(None) || others.iter().flat_map(|open| &open.values).map(Some).any(helps)).then_some(())?;
    let values = vec![Value::Received(standbys.clone(), None), enough];
    Some(Open { fact: Fact::Received { standbys, leader }, values, exhaustive: true })
}

/// The standbys that start, and what happens once they have. A request is judged at once; a race is repeated until somebody wins.
fn started(world: &World, question: &Question) -> Option<(Vec<String>, Evaluation)> {
    // A Patroni that answers starts its PostgreSQL again, as that of a former leader does.
    let is_paused = world.read_by_leader().config().paused;
    let starts = |(name, node): &(&String, &WorldNode)| {
        let is_tended = node.serves_api && node.status_origin == Origin::Rest && !is_paused;
        world.leader() != Some(name) && if node.local.running { node.local.starting } else { is_tended }
    };
    let names: Vec<String> =
        world.nodes.iter().filter(starts).take(MAXIMUM_TRIED).map(|(name, _)| name.clone()).collect();
    if names.is_empty() || question.is_request() {
        return None;
    }
    let mut later = world.clone();
    Value::Started(names.clone()).apply(&mut later);
    Some((names, evaluate(&later, question)))
}

/// A member that is promoted empties `/sync` and fills it in its next loops (`process_sync_replication_prepromote`, patroni/ha.py).
/// That nobody could take over from it holds for those seconds only.
fn sync_update(world: &World, question: &Question, base: &Evaluation) -> Option<Open> {
    let leader = world.leader().filter(|_| question.is_sudden() && !base.accepted)?;
    let reading = world.read_by_leader();
    let sync = &reading.cluster().ok().filter(|_| reading.config().synchronous_mode)?.sync;
    let is_new = sync.voters().next().is_none() || sync.leader() != Some(leader);
    world.nodes.get(leader).filter(|node| is_new && node.serves_api && node.status_origin == Origin::Rest)?;
    let updated = Value::SyncUpdated(Some(started(world, question).map(|(names, _)| names).unwrap_or_default()));
    let mut later = world.clone();
    updated.apply(&mut later);
    let open = Open {
        fact: Fact::SyncUpdate(leader.to_owned()),
        values: vec![Value::SyncUpdated(None), updated],
        exhaustive: true,
    };
    evaluate(&later, question).accepted.then_some(open)
}

/// Tries which of the unreached members answer the others. It decides if the question then goes through in one case and not in
/// another; who wins may differ anyway.
fn reachability(world: &World, question: &Question, base: &Evaluation) -> (Option<Dependency>, Option<Assumption>) {
    let members = reach::unasked(world, question);
    if members.is_empty() {
        return (None, None);
    }
    let names: Vec<String> = members.iter().map(|member| member.name.clone()).collect();
    let has_others = MAXIMUM_IN_SETS < names.len();
    let missing = lacking(world, Fact::Reach(members.clone()));
    let mut dependency = Dependency { missing, outcomes: Vec::new(), has_others };
    let mut decides = false;
    for answering in reach::sets(&names) {
        let value = Value::Answering { who: answering, of: names.clone() };
        let mut supposed = world.clone();
        value.apply(&mut supposed);
        let evaluation = evaluate(&supposed, question);
        decides |= evaluation.accepted != base.accepted;
        let outcome = vec![evaluation.outcome()];
        match dependency.outcomes.iter_mut().find(|(_, known)| *known == outcome) {
            Some((values, _)) => values.push(value),
            None => dependency.outcomes.push((vec![value], outcome)),
        }
    }
    if decides {
        return (Some(dependency), None);
    }
    let otherwise = dependency.outcomes.into_iter().skip(1).last().and_then(|(_, mut outcomes)| outcomes.pop());
    (None, Some(Assumption::Reached(members, otherwise)))
}

/// A view shows who leads by the roles of the members: a leader without a member key is not there.
fn unseen_leader(snapshot: &ClusterSnapshot, world: &World) -> Option<Open> {
    let is_view = snapshot.dcs.as_ref().is_some_and(Dcs::is_list_of_members);
    (is_view && world.leader().is_none() && !is_stated(snapshot, "leader")).then_some(())?;
    let values = vec![Value::Absent(Fact::UnseenLeader), Value::Leader("another member".to_owned())];
    Some(Open { fact: Fact::UnseenLeader, values, exhaustive: true })
}

/// The standbys whose positions no input shows.
pub(crate) fn unlocated<'w>(snapshot: &ClusterSnapshot, world: &'w World) -> impl Iterator<Item = &'w str> {
    let is_rounded = snapshot.dcs.as_ref().is_some_and(|dcs| 0 < dcs.lag_rounding_bytes);
    let standbys = world.nodes.iter().filter(move |(name, _)| is_rounded && world.leader() != Some(name));
    standbys.filter(|(_, node)| lacks_position(node)).map(|(name, _)| name.as_str())
}

/// A member that is starting has no position yet, so none is missing. [`Fact::Started`] is about where it will be.
fn lacks_position(node: &WorldNode) -> bool {
    node.local.lsn == 0 && !node.local.starting
}

/// The members that lag too much at one end of what rounding allows, and not at the other.
fn rounded_lag(snapshot: &ClusterSnapshot, world: &World) -> Option<Open> {
    let rounding = 2 * snapshot.dcs.as_ref().map(|dcs| dcs.lag_rounding_bytes).filter(|bytes| 0 < *bytes)?;
    let reading = world.read_by_leader();
    let (cluster, limit) = (reading.cluster().ok()?, reading.config().maximum_lag_on_failover);
    let lag = |name: &String| cluster.last_lsn - world.nodes[name].local.lsn;
    let is_unknown = |name: &String| lacks_position(&world.nodes[name]);
    let is_between = |name: &&String| {
        let is_near = lag(name) - rounding <= limit || is_unknown(name);
        Some(name.as_str()) != world.leader()
            && limit < lag(name)
            && is_near
            && world.nodes[*name].local.running
            && !is_stated(snapshot, &format!("members/{name}"))
    };
    let members: Vec<String> = world.nodes.keys().filter(is_between).cloned().collect();
    let less = if members.iter().any(is_unknown) { cluster.last_lsn } else { rounding };
    let values = vec![Value::LessLag(0), Value::LessLag(less)];
    (!members.is_empty()).then_some(Open { fact: Fact::ExactLag(members), values, exhaustive: true })
}

/// A crash may be that of a process or that of its host, which matters if the DCS loses its majority with the hosts.
fn lost_hosts(world: &World, question: &Question) -> Option<Open> {
    let Question::Crash { nodes } = question else { return None };
    let leader = || world.leader().map(str::to_owned).into_iter().collect();
    let nodes: Vec<String> = if nodes.is_empty() { leader() } else { nodes.clone() };
    if dcs_loss::has_majority(&world.dcs_servers, |name| nodes.iter().any(|node| node == name)) {
        return None;
    }
    let servers = nodes.iter().flat_map(|node| world.dcs_servers.on_host_of(node)).map(str::to_owned).collect();
    let values = vec![Value::HostsAreLost(false), Value::HostsAreLost(true)];
    Some(Open { fact: Fact::Hosts { nodes, servers }, values, exhaustive: true })
}

/// The leader looks at the DCS once in `loop_wait`, so that it may notice only the end of an outage.
fn begin_of_outage(world: &World, question: &Question, base: &Evaluation) -> Option<Open> {
    let Question::Event { event: Event::DcsOutage { seconds: Some(seconds) }, .. } = question else { return None };
    let (config, leader) = (world.read_by_leader().config(), world.leader()?.to_owned());
    let is_open = !base.accepted && event::outlasts(config, *seconds).is_none();
    let fact = Fact::OutageBegins { leader, survived_seconds: event::patience(config).0 };
    let values = vec![Value::RetriesSuffice(true), Value::RetriesSuffice(false)];
    is_open.then_some(Open { fact, values, exhaustive: true })
}

/// Whether the input shows the key, or that there is none: a dump of the store itself, with its revision, is complete.
fn settles(snapshot: &ClusterSnapshot, key: &str) -> bool {
    let is_vague = key == "sync" && snapshot.dcs.as_ref().is_some_and(Dcs::shows_roles_alone);
    has_key(snapshot, key) && !is_vague
        || is_stated(snapshot, key)
        || snapshot.dcs.as_ref().is_some_and(|dcs| dcs.revision.is_some() && dcs.settles(key))
}

fn is_stated(snapshot: &ClusterSnapshot, key: &str) -> bool {
    snapshot.dcs.as_ref().is_some_and(|dcs| dcs.stated.contains(key))
}

fn has_key(snapshot: &ClusterSnapshot, key: &str) -> bool {
    snapshot.dcs.as_ref().is_some_and(|dcs| dcs.keys.contains_key(key))
}

/// The smallest set of open facts that decides, with their indices; empty when every combination gives the same answer.
fn deciding(world: &World, question: &Question, open: &[Open]) -> Vec<(usize, Dependency)> {
    if open.is_empty() {
        return Vec::new();
    }
    let combinations = combinations(open);
    let mut some_accepted = false;
    let outcomes: BTreeMap<&Vec<usize>, Outcome> = combinations
        .iter()
        .map(|choice| {
            let mut world = world.clone();
            open.iter().zip(choice).for_each(|(open, index)| open.values[*index].apply(&mut world));
            let evaluation = evaluate(&world, question);
            some_accepted |= evaluation.accepted;
            (choice, evaluation.outcome())
        })
        .collect();
    let distinct = |chosen: &[usize]| -> bool {
        // Whether the answers to the chosen questions alone fix the outcome.
        let mut by_answer: BTreeMap<Vec<usize>, &Outcome> = BTreeMap::new();
        outcomes.iter().all(|(choice, outcome)| {
            let key: Vec<usize> = chosen.iter().map(|index| choice[*index]).collect();
            *by_answer.entry(key).or_insert(outcome) == outcome
        })
    };
    let mut subsets: Vec<Vec<usize>> = (0u32..1 << open.len())
        .map(|bits| (0..open.len()).filter(|index| bits & (1 << index) != 0).collect())
        .collect();
    subsets.sort_by_key(Vec::len);
    let mut smallest = subsets.into_iter().find(|subset| distinct(subset)).unwrap_or_else(|| (0..open.len()).collect());
    if some_accepted {
        let untold = (0..open.len()).filter(|index| !open[*index].exhaustive);
        let added: Vec<usize> = untold.filter(|index| !smallest.contains(index)).collect();
        smallest.extend(added);
    }
    let dependency = |index: usize| Dependency {
        missing: lacking(world, open[index].fact.clone()),
        outcomes: outcomes_of(&open[index], index, &outcomes),
        has_others: !open[index].exhaustive,
    };
    smallest.into_iter().map(|index| (index, dependency(index))).collect()
}

/// What comes of each value of one open fact, values that lead to the same together.
fn outcomes_of(
    open: &Open,
    index: usize,
    outcomes: &BTreeMap<&Vec<usize>, Outcome>,
) -> Vec<(Vec<Value>, Vec<Outcome>)> {
    let mut rows: Vec<(Vec<Value>, Vec<Outcome>)> = Vec::new();
    for (position, value) in open.values.iter().enumerate() {
        let mut results: Vec<Outcome> = Vec::new();
        for outcome in outcomes.iter().filter(|(choice, _)| choice[index] == position).map(|(_, outcome)| outcome) {
            if !results.contains(outcome) {
                results.push(outcome.clone());
            }
        }
        match rows.iter_mut().find(|(_, known)| *known == results) {
            Some((values, _)) => values.push(value.clone()),
            None => rows.push((vec![value.clone()], results)),
        }
    }
    rows
}

/// Every combination of answers, or, if these are too many, each question varied on its own.
fn combinations(open: &[Open]) -> Vec<Vec<usize>> {
    let count = open.iter().try_fold(1usize, |count, open| count.checked_mul(open.values.len()));
    if count.is_none_or(|count| MAXIMUM_COMBINATIONS < count) {
        let base = vec![0; open.len()];
        let varied = open.iter().enumerate().flat_map(|(index, open)| {
            let base = base.clone();
            (0..open.values.len()).map(move |answer| {
                let mut choice = base.clone();
                choice[index] = answer;
                choice
            })
        });
        return varied.collect();
    }
    open.iter().fold(vec![Vec::new()], |choices, open| {
        choices
            .iter()
            .flat_map(|choice| {
                (0..open.values.len()).map(move |answer| {
                    let mut longer = choice.clone();
                    longer.push(answer);
                    longer
                })
            })
            .collect()
    })
}

/// What was taken for granted, with what happens otherwise.
fn assumptions(snapshot: &ClusterSnapshot, world: &World, question: &Question, base: &Evaluation) -> Vec<Assumption> {
    if snapshot.dcs.is_none() {
        return Vec::new();
    }
    let mut assumptions: Vec<Assumption> =
        snapshot.assumed.iter().map(|it| Assumption::Stated(it.to_string())).collect();
    let is_assumed = |node: &WorldNode| node.status_origin == Origin::Assumed;
    let is_unasked = |node: &WorldNode| is_assumed(node) && node.unreached.is_none();
    let answers = |node: &WorldNode| is_unasked(node) && matches!(node.status(), MemberStatus::Reachable { .. });
    let mut indifferent = Vec::new();
    let count = world.nodes.values().filter(|node| answers(node)).count();
    if MAXIMUM_TRIED < count {
        assumptions.push(Assumption::Untried(count));
    }
    for (name, _) in world.nodes.iter().filter(|(_, node)| count <= MAXIMUM_TRIED && answers(node)) {
        let mut silent = world.clone();
        silent.suppose_silent(name, Silence::NoAnswer);
        let otherwise = evaluate(&silent, question).outcome();
        if otherwise == base.outcome() {
            indifferent.push(name.clone());
        } else {
            assumptions.push(Assumption::Answers(vec![name.clone()], Some(otherwise)));
        }
    }
    if !indifferent.is_empty() {
        assumptions.push(Assumption::Answers(indifferent, None));
    }
    if world.nodes.values().any(is_assumed) {
        assumptions.push(Assumption::Watchdogs);
    }
    let later =
        started(world, question).filter(|(_, later)| later.accepted == base.accepted && later.winners != base.winners);
    assumptions.extend(later.map(|(names, later)| Assumption::StillStart(names, later.outcome())));
    assumptions.extend(leader_runs(world, question, base));
    assumptions.extend(watchdogs_activate(snapshot, world, question, base));
    assumptions.extend(distinct(world));
    assumptions.extend(acknowledging(world).filter(|_| base.accepted && !question.is_request()));
    assumptions.extend(catching_up(world, question, base));
    assumptions.extend(keeping_up(world, question, base));
    if *world.patronictl_origin() == Origin::Assumed && matches!(question, Question::Change { .. }) {
        assumptions.push(Assumption::Patronictl(world.patronictl_version()));
    }
    assumptions
}

/// A leader that died a moment ago has a key as fresh as that of one behind a firewall.
fn leader_runs(world: &World, question: &Question, base: &Evaluation) -> Option<Assumption> {
    let leader =
        world.leader().filter(|leader| world.nodes.get(*leader).is_some_and(|node| node.unreached.is_some()))?;
    let mut without = world.clone();
    without.suppose_lost(leader);
    let otherwise = Some(evaluate(&without, question).outcome()).filter(|otherwise| *otherwise != base.outcome());
    Some(Assumption::LeaderRuns(leader.to_owned(), otherwise))
}

/// A winner that cannot activate its watchdog gives the leader key back.
///
/// Source: patroni/ha.py, `Ha.enforce_primary_role`, 2.0.0 to 4.1.5.
fn watchdogs_activate(
    snapshot: &ClusterSnapshot,
    world: &World,
    question: &Question,
    base: &Evaluation,
) -> Option<Assumption> {
    let is_watched = |name: &&String| snapshot.watched.contains(*name) && world.leader() != Some(name);
    let names: Vec<String> = base.winners.iter().filter(is_watched).cloned().collect();
    (base.accepted && !names.is_empty()).then_some(())?;
    let mut failing = world.clone();
    for name in &names {
        failing.nodes.get_mut(name)?.local.watchdog_healthy = false;
    }
    Some(Assumption::WatchdogsActivate(names, evaluate(&failing, question).outcome()))
}

/// The key of a member that was renamed lives on beside its new one.
fn distinct(world: &World) -> Option<Assumption> {
    let mut by_address: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for member in world.read_by_leader().cluster().ok()?.members.iter() {
        if let Some(url) = &member.api_url {
            by_address.entry(url).or_default().push(member.name.clone());
        }
    }
    let names: Vec<String> = by_address.into_values().filter(|names| 1 < names.len()).flatten().collect();
    (!names.is_empty()).then_some(Assumption::Distinct(names))
}

fn acknowledging(world: &World) -> Option<Assumption> {
    let reading = world.read_by_leader();
    let sync = &reading.cluster().ok().filter(|_| reading.config().synchronous_mode)?.sync;
    let names = motion::advancing(world).map(|(name, _)| name).filter(|name| sync.matches(name));
    let names: Vec<String> = names.map(str::to_owned).collect();
    (!names.is_empty()).then_some(Assumption::Acknowledge(names))
}

/// Standbys that are behind in the snapshot and count as level once the leader has shut down.
fn catching_up(world: &World, question: &Question, base: &Evaluation) -> Option<Assumption> {
    let is_planned = matches!(question, Question::Change { .. } | Question::Event { event: Event::Shutdown, .. });
    let has_race = is_planned && matches!(base.gate, None | Some(Gate::Race));
    let leader = world.leader().filter(|_| has_race)?;
    let (after, _) = after_demotion(world);
    let is_raised = |name: &&String| world.nodes[*name].local.lsn < after.nodes[*name].local.lsn;
    let standbys: Vec<String> = world.nodes.keys().filter(is_raised).cloned().collect();
    (!standbys.is_empty()).then(|| Assumption::CatchUp { standbys, leader: leader.to_owned() })
}

/// Standbys that can take over after a crash, and may lag too much by then.
fn keeping_up(world: &World, question: &Question, base: &Evaluation) -> Option<Assumption> {
    let leader = motion::primary(world).filter(|_| question.is_sudden())?;
    let reading = world.read_by_leader();
    reading.cluster().ok().filter(|cluster| 0 < cluster.last_lsn)?;
    let winners = motion::advancing(world).map(|(name, _)| name.to_owned()).filter(|name| base.winners.contains(name));
    let standbys: Vec<String> = winners.collect();
    let allowed_bytes = reading.config().maximum_lag_on_failover;
    (!standbys.is_empty()).then_some(Assumption::KeepsUp { standbys, leader, allowed_bytes })
}
