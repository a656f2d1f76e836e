//! What an answer does not show by itself.

use std::collections::{BTreeSet, HashSet};

use patrolint_evidence::snapshot::node::Origin;
use patrolint_evidence::world::{World, WorldNode};
use patrolint_model::behaviour::Behaviours;
use patrolint_model::cluster::Member;
use patrolint_model::time::{ParsedTime, parse_time};
use patrolint_model::version::PatroniVersion;

use crate::ailment::Ailment;
use crate::api::polled_seconds;
use crate::failsafe::Failsafe;
use crate::motion;
use crate::prediction::gate::Gate;
use crate::prediction::outcome::Evaluation;
use crate::prediction::question::{Question, Via};

/// Something to know beside the answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Remark {
    /// Something is wrong with this leader already.
    Ailing(String, Ailment),
    /// The leader carries out the request in `/failover` at present.
    UnderWay {
        /// The leader, which shuts down.
        leader: String,
        /// The candidate that was named.
        candidate: Option<String>,
        /// How long the REST API waits for a new leader before it reports an unknown status.
        polled_seconds: i128,
    },
    /// At the REST address of a member something else answers.
    Misled {
        /// The member.
        member: String,
        /// Its `api_url`.
        url: String,
        /// Another member that answers there; `None`: each member finds itself there.
        answered_by: Option<String>,
    },
    /// Another request is pending in `/failover`, which this one replaces.
    Replaces {
        /// Whether the other one has a time.
        is_scheduled: bool,
    },
    /// The leader key has expired, and the primary goes on in failsafe mode.
    InFailsafe(Failsafe),
    /// Several members may take over, and which one does depends on how much WAL each has received when the leader dies.
    MostReceived {
        /// The members.
        winners: Vec<String>,
        /// The leader.
        leader: String,
        /// Of equal ones, those in this site win, and not all are there.
        site: Option<String>,
        /// Of the rest, those with the highest `failover_priority` win, and not all have the same.
        by_priority: bool,
    },
    /// Patroni starts PostgreSQL on these members; they race if it runs in time.
    Starting(Vec<String>),
    /// The cluster is paused.
    Paused,
    /// The leader steps down before it turns out that no member takes over.
    WritesStop,
    /// The time of the request has no zone.
    NoTimeZone,
    /// Nodes run different releases.
    MixedReleases {
        /// The release of each node.
        nodes: Vec<(String, PatroniVersion)>,
        /// Whether these releases behave alike.
        are_alike: bool,
    },
}

/// The remarks on an answer.
pub(super) fn remarks(world: &World, question: &Question, evaluation: &Evaluation) -> Vec<Remark> {
    let mut remarks = Vec::new();
    let reading = world.read_by_leader();
    let pending = reading.cluster().ok().and_then(|cluster| cluster.failover.as_ref());
    let pending = pending.filter(|key| key.is_requested());
    let leader = world.leader().and_then(|leader| world.nodes.get_key_value(leader));
    if let (Some(pending), Some((leader, _))) = (pending, leader.filter(|(_, node)| node.is_stopping)) {
        remarks.push(Remark::UnderWay {
            leader: leader.clone(),
            candidate: pending.candidate().map(str::to_owned),
            polled_seconds: polled_seconds(reading.config().loop_wait_seconds),
        });
    }
    remarks.extend(Ailment::of(world).map(|(leader, ailment)| Remark::Ailing(leader.to_owned(), ailment)));
    remarks.extend(Failsafe::of(world).map(Remark::InFailsafe));
    remarks.extend(misleading_addresses(world));
    remarks.extend(most_received(world, question, evaluation));
    if let (Some(pending), Question::Change { .. }, None) = (pending, question, evaluation.gate) {
        remarks.push(Remark::Replaces { is_scheduled: pending.scheduled_at.is_some() });
    }
    if reading.config().paused {
        remarks.push(Remark::Paused);
    }
    if evaluation.gate == Some(Gate::Race) && matches!(question, Question::Change { .. }) && world.leader().is_some() {
        remarks.push(Remark::WritesStop);
    }
    if let Question::Change { request, via: Via::Ctl, .. } = question
        && matches!(request.scheduled_at().map(parse_time), Some(ParsedTime::Naive(_)))
    {
        remarks.push(Remark::NoTimeZone);
    }
    remarks.extend(mixed_releases(world));
    remarks
}

fn most_received(world: &World, question: &Question, evaluation: &Evaluation) -> Option<Remark> {
    let leader = motion::primary(world).filter(|_| question.is_sudden())?;
    let winners = &evaluation.winners;
    let is_moving = motion::advancing(world).any(|(name, _)| winners.iter().any(|winner| winner == name));
    let nodes = || winners.iter().filter_map(|name| world.nodes.get(name));
    let current_site = world.read_by_leader().cluster().ok()?.current_site.as_ref();
    let is_at_home = |node: &&WorldNode| current_site.is_some() && node.local.site.as_ref() == current_site;
    let site = current_site.filter(|_| nodes().any(|it| is_at_home(&it)) && !nodes().all(|it| is_at_home(&it)));
    let preferred = nodes().filter(|node| site.is_none() || is_at_home(node));
    let priorities: BTreeSet<i128> = preferred.map(|node| node.local.tags.failover_priority()).collect();
    (1 < winners.len() && is_moving).then(|| Remark::MostReceived {
        winners: winners.clone(),
        leader,
        site: site.cloned(),
        by_priority: 1 < priorities.len(),
    })
}

fn misleading_addresses(world: &World) -> Vec<Remark> {
    let reading = world.read_by_leader();
    let Ok(cluster) = reading.cluster() else { return Vec::new() };
    let remark = |member: &Member| {
        let url = member.api_url.clone()?;
        let answered_by = world.nodes.get(&member.name)?.answered_by().filter(|other| *other != member.name);
        let is_misleading = answered_by.is_some() || reading.answers().echoing_port(&member.name).is_some();
        let answered_by = answered_by.map(str::to_owned);
        is_misleading.then(|| Remark::Misled { member: member.name.clone(), url, answered_by })
    };
    cluster.members.iter().filter_map(remark).collect()
}

fn mixed_releases(world: &World) -> Option<Remark> {
    let stated = world.nodes.values().filter(|node| *node.version_origin() != Origin::Assumed);
    let distinct: BTreeSet<PatroniVersion> = stated.map(WorldNode::version).collect();
    let behaviours: HashSet<Behaviours> = distinct.iter().map(|version| Behaviours::of(*version)).collect();
    (1 < distinct.len()).then(|| Remark::MixedReleases {
        nodes: world.nodes.iter().map(|(name, node)| (name.clone(), node.version())).collect(),
        are_alike: behaviours.len() == 1,
    })
}
