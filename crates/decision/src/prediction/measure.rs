//! What can be done about a refusal, or waited for: each a change of the world, or another question.

use patrolint_evidence::snapshot::node::Origin;
use patrolint_evidence::world::World;
use patrolint_model::cluster::Restriction;
use patrolint_model::config::global::SupposedSetting;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::json;
use patrolint_model::version::PatroniVersion;

use crate::api::{Kind, Request};
use crate::motion;
use crate::prediction::crash::after_loss;
use crate::prediction::evaluation::evaluate;
use crate::prediction::event::Event;
use crate::prediction::question::{MAXIMUM_TRIED, Question, Via};
use crate::prediction::workaround::{Workaround, WorkaroundKind};
use crate::quorum::outlook::settle;

/// Something that can be done or waited for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Measure {
    /// Wait for what the leader is about to write to `/sync`.
    AwaitSync,
    /// Wait until this standby has received the leader's WAL.
    AwaitWal(String),
    /// Bring this node back.
    BringBack(String),
    /// Change this setting of the dynamic configuration.
    Set(SupposedSetting),
    /// Remove this tag of this member.
    Free(String, Restriction),
    /// Name this leader in the request to the REST API.
    NameLeader(String),
    /// Make this request with patronictl instead.
    Request(Kind, Request),
    /// Fail over to this member with patronictl, once the nodes in question are lost.
    FailoverAfterLoss(String),
    /// Get around the bug that refuses named candidates.
    Workaround(Box<Workaround>),
    /// Upgrade Patroni on the leader.
    Upgrade {
        /// The leader.
        leader: String,
        /// The first release that accepts.
        release: PatroniVersion,
        /// Whether every newer one does, too.
        or_newer: bool,
    },
}

impl Measure {
    /// The request to patronictl that it consists of, if it is one.
    pub fn request(&self) -> Option<(Kind, Request)> {
        match self {
            Self::Request(kind, request) => Some((*kind, request.clone())),
            Self::FailoverAfterLoss(candidate) => Some((Kind::Failover, immediate(None, Some(candidate)))),
            Self::Workaround(workaround) if workaround.kind == WorkaroundKind::OmitCandidate => {
                let leader = workaround.cluster.as_ref().map(|cluster| cluster.leader.as_str());
                Some((Kind::Switchover, immediate(leader, None)))
            }
            _ => None,
        }
    }

    /// Whether it takes time alone, and no action.
    pub fn is_wait(&self) -> bool {
        matches!(self, Self::AwaitSync | Self::AwaitWal(_))
    }

    /// Whether the question goes through once it is done.
    pub(crate) fn succeeds(&self, world: &World, question: &Question) -> bool {
        self.applied(world, question).iter().all(|(world, question)| evaluate(world, question).accepted)
    }

    /// The world once it is done while the leader stays, and the leader has adapted `/sync` to it.
    pub(crate) fn taken(&self, world: &World) -> World {
        let mut after = self.applied(world, &Question::Crash { nodes: Vec::new() });
        after.swap_remove(0).0
    }

    /// The world and the question once it is done, and the leader has adapted `/sync` to it. Several if the input leaves open how
    /// far a node is that comes back: then all of them have to lead to the same.
    pub(super) fn applied(&self, world: &World, question: &Question) -> Vec<(World, Question)> {
        let changed = |change: &dyn Fn(&mut World)| {
            let mut changed = world.clone();
            change(&mut changed);
            settle(&mut changed);
            vec![(changed, question.clone())]
        };
        match self {
            Self::AwaitSync => changed(&|_| {}),
            Self::AwaitWal(standby) => changed(&|world| world.suppose_received(standby, motion::written(world))),
            Self::BringBack(node) => brought_back(world, question, node),
            Self::Set(SupposedSetting::SynchronousNodeCount(count)) => changed(&|world| set_node_count(world, *count)),
            Self::Set(setting) => changed(&|world| world.suppose_settings(&[*setting])),
            Self::Free(member, restriction) => changed(&|world| {
                world.suppose_freed(member, *restriction);
                // The leader keeps its synchronous standbys, so a candidate also needs a place beside them.
                let is_candidate =
                    matches!(question, Question::Change { request, .. } if request.candidate() == Some(member));
                if *restriction == Restriction::NoSync
                    && is_candidate
                    && let Some(count) = node_count_including(world, member)
                {
                    set_node_count(world, count);
                }
            }),
            Self::NameLeader(leader) => vec![(world.clone(), with_leader(question, leader))],
            Self::Request(kind, request) => {
                vec![(world.clone(), Question::Change { kind: *kind, request: request.clone(), via: Via::Ctl })]
            }
            Self::FailoverAfterLoss(candidate) => {
                vec![(after_loss(world, &lost(world, question)), Question::failover_to(candidate))]
            }
            Self::Workaround(workaround) => worked_around(world, question, workaround),
            Self::Upgrade { leader, release, .. } => {
                let mut upgraded = world.clone();
                upgraded.suppose_release(*release, |name, _| name == leader);
                if *world.patronictl_origin() == Origin::Assumed {
                    upgraded.suppose_patronictl(*release);
                }
                vec![(upgraded, question.clone())]
            }
        }
    }
}

/// Each workaround is one of the other measures, after a preparation if it needs one.
fn worked_around(world: &World, question: &Question, workaround: &Workaround) -> Vec<(World, Question)> {
    let mut world = world.clone();
    let leader = world.leader().unwrap_or_default().to_owned();
    let candidate = named_candidate(question).unwrap_or_default();
    let measure = match workaround.kind {
        WorkaroundKind::OmitCandidate => Measure::Request(Kind::Switchover, immediate(Some(&leader), None)),
        WorkaroundKind::RaiseNodeCount => {
            let voters = workaround.cluster.as_ref().map_or(0, |cluster| cluster.voters.len());
            Measure::Set(SupposedSetting::SynchronousNodeCount(voters as i128))
        }
        WorkaroundKind::ExcludeOthers => {
            let tags = json::parse(NOWHERE, r#"{"nosync": true}"#).expect("the text is a constant");
            let others = world.nodes.keys().filter(|name| **name != leader && *name != candidate);
            for name in others.cloned().collect::<Vec<_>>() {
                world.suppose_tags(&name, &tags.value);
            }
            Measure::AwaitSync
        }
        WorkaroundKind::LeaveQuorumMode => {
            // Among equal standbys Patroni's choice is open. The user waits until it falls on the candidate.
            let ahead_of_all = motion::written(&world) + 1;
            world.suppose_received(candidate, ahead_of_all);
            Measure::Set(SupposedSetting::SynchronousMode)
        }
        WorkaroundKind::Upgrade => Measure::Upgrade { leader, release: workaround.fixed_in, or_newer: true },
    };
    measure.applied(&world, question)
}

/// The candidate that a request names.
pub(super) fn named_candidate(question: &Question) -> Option<&str> {
    match question {
        Question::Change { request, .. } => request.candidate(),
        Question::Crash { .. } | Question::Event { .. } => None,
    }
}

/// The smallest `synchronous_node_count` with which the leader makes a member a synchronous standby. Quorum mode needs none.
pub(super) fn node_count_including(world: &World, member: &str) -> Option<i128> {
    let config = world.read_by_leader().config();
    if !config.synchronous_mode || config.quorum_commit_mode {
        return None;
    }
    (config.synchronous_node_count..world.nodes.len().min(MAXIMUM_TRIED) as i128).find(|count| {
        let mut raised = world.clone();
        set_node_count(&mut raised, *count);
        settle(&mut raised);
        raised.read_by_leader().cluster().is_ok_and(|cluster| cluster.sync.matches(member))
    })
}

/// The leader adds a standby to `/sync` once it has reached the leader's position of that moment. One that keeps up soon has.
fn set_node_count(world: &mut World, count: i128) {
    let written = motion::written(world);
    let keeping_up = motion::advancing(world).map(|(name, _)| name).filter(|name| !world.is_lagging(name));
    for name in keeping_up.map(str::to_owned).collect::<Vec<_>>() {
        world.suppose_received(&name, written);
    }
    world.suppose_settings(&[SupposedSetting::SynchronousNodeCount(count)]);
}

/// A request for now.
pub(super) fn immediate(leader: Option<&str>, candidate: Option<&str>) -> Request {
    Request { leader: leader.map(str::to_owned), candidate: candidate.map(str::to_owned), ..Request::default() }
}

/// The nodes that a question takes away, if the leader is among them.
pub(super) fn lost(world: &World, question: &Question) -> Vec<String> {
    let lost = match question {
        Question::Change { .. } | Question::Event { event: Event::DcsOutage { .. }, .. } => Vec::new(),
        Question::Crash { nodes } | Question::Event { nodes, .. } if nodes.is_empty() => {
            motion::primary(world).into_iter().collect()
        }
        Question::Crash { nodes } | Question::Event { nodes, .. } => nodes.clone(),
    };
    let stays = world.leader().is_some_and(|leader| lost.iter().all(|name| name != leader));
    if stays { Vec::new() } else { lost }
}

fn with_leader(question: &Question, leader: &str) -> Question {
    match question {
        Question::Change { kind, request, via } => {
            let request = Request { leader: Some(leader.to_owned()), ..request.clone() };
            Question::Change { kind: *kind, request, via: *via }
        }
        Question::Crash { .. } | Question::Event { .. } => question.clone(),
    }
}

/// A node that is lost now comes back before the rest happens, one that the question takes away comes back after it.
fn brought_back(world: &World, question: &Question, name: &str) -> Vec<(World, Question)> {
    let lost = lost(world, question);
    let returns_later = lost.iter().any(|lost| lost == name);
    let (before, question) = match returns_later {
        true => (after_loss(world, &lost), Question::crash()),
        false => (world.clone(), question.clone()),
    };
    let written = motion::written(world);
    let known = world.nodes.get(name).map_or(0, |node| node.local.lsn);
    // With a leader it catches up; the former leader has all WAL, and a standby in the mode `on` has every commit.
    let reading = world.read_by_leader();
    let has_all = reading.cluster().is_ok_and(|cluster| {
        cluster.sync.leader_matches(name) || !reading.config().quorum_commit_mode && cluster.sync.matches(name)
    });
    let is_certain = before.leader().is_some() || world.leader() == Some(name) || has_all;
    let positions = if is_certain { vec![written] } else { vec![known, written] };
    let returned = |bytes: i128| {
        let mut after = before.clone();
        after.suppose_returned(name, bytes);
        settle(&mut after);
        (after, question.clone())
    };
    positions.into_iter().map(returned).collect()
}
