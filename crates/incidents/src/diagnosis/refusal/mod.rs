//! Asks the decision model why a request was refused, or why nobody was promoted, where no log line says so.

pub(crate) mod words;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use patrolint_decision::api::{Kind, Request, polled_seconds};
use patrolint_decision::prediction::{Gate, Question, Verdict, Via, predict};
use patrolint_decision::refusal::blocker::{Blocker, BlockerKind};
use patrolint_decision::refusal::{DecidingFact, MemberEvidence, Refusal, Response};
use patrolint_evidence::snapshot::node::{Given, Origin};
use patrolint_evidence::snapshot::{ClusterSnapshot, Snapshot};
use patrolint_logs::material::Material;
use patrolint_logs::timeline::{LogEvent, Place};
use patrolint_logs::timing::SAME_EVENT;
use patrolint_model::cluster::{MemberRole, PostgresState};
use patrolint_model::dcs_key::RawValue;
use patrolint_model::version::PatroniVersion;

use crate::diagnosis::chain::Explanation;
use crate::diagnosis::leader_change::attempt::{Attempt, Progress, REQUESTED};
use crate::diagnosis::leader_change::cause::ReasonKind::*;
use crate::diagnosis::leader_change::cause::{Cause, Reason};
use crate::diagnosis::leader_change::race::{NO_WATCHDOG, UNNAMED_MEMBER};
use crate::diagnosis::leader_change::succession::{RELEASED, STEPS_DOWN};
use crate::diagnosis::{Action, Check, Diagnosis, Incident, Open, Outcome, Possible};

/// So many different requests are explained, the latest first. The others keep what their own lines show.
const MAX_EXPLAINED: usize = 10;

/// Names for the members of a sketched cluster that the request does not name.
const SKETCHED_NAMES: [&str; 3] = ["?leader", "?replica", "?other"];

/// A refused request, as its sender or a log shows it.
#[derive(Clone, Debug)]
pub(crate) struct RefusedRequest {
    /// A line of its incident.
    place: Place,
    facts: RequestFacts,
    /// The leader, if a log shows who led at that time.
    logged_leader: Option<String>,
    /// Whether the leader or the REST API logged the reason. The model can then only add to it.
    has_logged_cause: bool,
    has_stepped_down: bool,
    /// What the log shows not to have happened.
    ruled_out: Vec<BlockerKind>,
    /// Another leader that a table shows after the request.
    new_leader: Option<String>,
}

/// What decides the explanation. People repeat a refused request, and equal ones are explained once.
#[derive(Clone, Debug, PartialEq)]
struct RequestFacts {
    kind: Kind,
    request: Request,
    via: Via,
    /// Whether a missing candidate means that the request had none.
    is_whole: bool,
    response: Response,
    /// What patronictl printed before it sent the request.
    dialogue: RawValue,
}

impl RefusedRequest {
    /// Returns `None` unless the response can come from one of Patroni's decisions.
    pub(crate) fn of(attempt: &Attempt<'_>, incident: &Incident) -> Option<Self> {
        let response = attempt.response().filter(|it| matches!(it.status(), None | Some(400 | 412 | 503)));
        let response = response.or_else(|| Some(Response::Http(incident.http_status?, incident.answer.clone()?)))?;
        if incident.outcome != Outcome::Refused && !(response.can_be_timeout() && incident.causes.is_empty()) {
            return None;
        }
        let is_logged = !attempt.lines.is_empty();
        let facts = RequestFacts {
            kind: attempt.tried.kind.unwrap_or(Kind::Switchover),
            request: attempt.tried.request.clone(),
            via: if attempt.tried.by_patronictl && !is_logged { Via::Ctl } else { Via::Api },
            is_whole: attempt.tried.has_whole_request,
            response,
            dialogue: attempt.tried.dialogue.clone(),
        };
        Some(Self {
            place: incident.evidence.first()?.place,
            facts,
            logged_leader: attempt.known_leader.clone().filter(|_| is_logged),
            has_logged_cause: is_logged && !incident.causes.is_empty(),
            has_stepped_down: Progress::SteppingDown <= attempt.progress,
            ruled_out: ruled_out(attempt),
            new_leader: attempt.new_leader().map(str::to_owned),
        })
    }

    /// Takes into account how far the log or a later table shows that the request got.
    fn narrow(&self, refusal: &mut Refusal, incident: &mut Incident) {
        refusal.candidates.retain(|it| {
            !self.ruled_out.contains(&it.kind)
                && (!self.has_stepped_down || it.kind.follows_demotion() || it.kind == BlockerKind::LeaderBusy)
        });
        let is_open = incident.outcome == Outcome::Unknown && incident.winner.is_none();
        if self.new_leader.is_some() && refusal.allows_demotion() && incident.outcome == Outcome::Refused {
            refusal.candidates.sort_by_key(|it| !it.kind.follows_demotion());
            refusal.ways.clear();
            (incident.outcome, incident.gate, incident.winner) = (Outcome::Failed, None, self.new_leader.clone());
        } else if !refusal.causes.is_empty() && refusal.is_decided() && is_open {
            (incident.outcome, incident.gate) = (Outcome::Refused, Some(refusal.gate));
        }
    }
}

/// A step that the log shows to have been quick is not what the REST API waited for.
fn ruled_out(attempt: &Attempt<'_>) -> Vec<BlockerKind> {
    let steps = [
        (BlockerKind::LeaderBusy, REQUESTED, STEPS_DOWN),
        (BlockerKind::SlowShutdown, STEPS_DOWN, RELEASED),
        (BlockerKind::LeaderKey, RELEASED, "patroni.promoted"),
    ];
    let time = |id| Some(attempt.line(id)?.time?.micros());
    let quick = steps
        .into_iter()
        .filter(|(_, from, to)| time(*from).zip(time(*to)).is_some_and(|(from, to)| to - from < SAME_EVENT));
    let promotion = (attempt.progress == Progress::Refused).then_some(BlockerKind::Promotion);
    quick.map(|(kind, ..)| kind).chain(promotion).collect()
}

/// Adds the model's explanation to refused requests, and to a cluster that has no leader now.
pub(crate) fn explain(
    diagnosis: &mut Diagnosis,
    explanations: &mut Vec<Explanation>,
    requests: &[RefusedRequest],
    snapshot: &Snapshot,
    given: Given,
) {
    let cluster = snapshot.clusters.first().filter(|_| snapshot.clusters.len() == 1);
    explain_on(diagnosis, explanations, requests, Search { cluster, mentioned: &snapshot.mentioned_releases, given });
}

/// The same for any state of the cluster.
pub(crate) fn explain_on(
    diagnosis: &mut Diagnosis,
    explanations: &mut Vec<Explanation>,
    requests: &[RefusedRequest],
    search: Search<'_>,
) {
    // The incidents at the end come from the state of the cluster, which lasts.
    explanations.resize(diagnosis.incidents.len(), Explanation { is_ongoing: true, ..Explanation::default() });
    let cluster = search.cluster;
    let by_place: BTreeMap<Place, &RefusedRequest> = requests.iter().map(|request| (request.place, request)).collect();
    let mut known: Vec<(&RequestFacts, bool, Option<Refusal>)> = Vec::new();
    // After a change of the leader, the last table no longer shows what an earlier request met.
    let mut is_current = true;
    for (incident, explanation) in diagnosis.incidents.iter_mut().zip(explanations).rev() {
        let request = incident.evidence.iter().find_map(|line| by_place.get(&line.place));
        match request {
            Some(request) => {
                let has_other_leader = request
                    .logged_leader
                    .as_deref()
                    .is_some_and(|logged| cluster.is_some_and(|cluster| cluster.leader() != Some(logged)));
                let uses_snapshot = is_current
                    && !has_other_leader
                    && (request.new_leader.is_none() || incident.gate != Some(Gate::Leader));
                let earlier = known.iter().position(|it| *it.0 == request.facts && it.1 == uses_snapshot);
                if earlier.is_none() && known.len() < MAX_EXPLAINED {
                    let refusal = search.of_request(&request.facts, uses_snapshot, incident);
                    known.push((&request.facts, uses_snapshot, refusal));
                }
                let found = known.iter().find(|it| *it.0 == request.facts && it.1 == uses_snapshot);
                let mut refusal = found.and_then(|(_, _, refusal)| refusal.clone());
                refusal.take_if(|it| request.has_logged_cause && !confirms_log(it, incident));
                // A root cause in the logs is better than a list of possible ones.
                refusal.take_if(|it| !it.is_decided() && explanation.has_root_cause());
                refusal.iter_mut().for_each(|it| request.narrow(it, incident));
                refusal.take_if(|it| it.causes.is_empty() && it.candidates.is_empty());
                let is_decided = request.has_logged_cause || refusal.as_ref().is_some_and(Refusal::is_decided);
                search.add_prediction(incident, &request.facts, uses_snapshot && is_decided && found.is_some());
                if let Some(refusal) = refusal {
                    attach(refusal, incident, explanation);
                }
            }
            None if is_current && incident.gate == Some(Gate::Race) && explanation.is_ongoing => {
                search.explain_leader_race(incident, explanation, &diagnosis.material);
            }
            None => {}
        }
        is_current &= incident.outcome != Outcome::Accepted;
    }
}

/// What the input has beside the lines of an incident.
pub(crate) struct Search<'a> {
    pub cluster: Option<&'a ClusterSnapshot>,
    pub mentioned: &'a BTreeSet<PatroniVersion>,
    pub given: Given,
}

impl Search<'_> {
    /// The cluster, if the input shows all its members.
    fn whole_cluster(&self) -> Option<&ClusterSnapshot> {
        let has_members = |cluster: &&ClusterSnapshot| {
            let dcs = cluster.dcs.as_ref().filter(|_| cluster.dcs_unreachable.is_none());
            dcs.is_some_and(|dcs| dcs.settles("members/") && dcs.settles_state()) && !cluster.member_names().is_empty()
        };
        self.cluster.filter(has_members)
    }

    /// Tries the table that was printed with the request, then the snapshot, and at last a sketch of the cluster.
    fn of_request(&self, facts: &RequestFacts, uses_snapshot: bool, incident: &Incident) -> Option<Refusal> {
        let explain = |cluster: &ClusterSnapshot, members| {
            Refusal::of_request(cluster, members, &facts.questions(cluster), &facts.response, self.given)
        };
        let printed = ClusterSnapshot::of_member_list(&facts.dialogue.0, self.cluster, self.mentioned);
        let snapshot = self.whole_cluster().filter(|_| uses_snapshot);
        // What the user has stated is part of the snapshot alone.
        let printed = printed.filter(|_| snapshot.is_none_or(|cluster| cluster.assumed.is_empty()));
        let by_table = printed.as_ref().and_then(|cluster| explain(cluster, MemberEvidence::Shown));
        if by_table.as_ref().is_some_and(Refusal::is_decided) {
            return by_table;
        }
        // A later table proves nothing against the request's own. A dump or a REST response shows more than either.
        let shows_more =
            |cluster: &&ClusterSnapshot| printed.is_none() || cluster.member_list.is_none() || !cluster.rest.is_empty();
        let by_snapshot = snapshot.filter(shows_more).and_then(|cluster| explain(cluster, MemberEvidence::Shown));
        match (by_table, by_snapshot) {
            (_, Some(refusal)) if refusal.is_decided() => Some(refusal),
            (None, None) if incident.causes.iter().all(|cause| matches!(cause, Cause::Finding { .. })) => {
                let mut refusal = explain(&self.sketch(facts, incident)?, MemberEvidence::Sketched)?;
                forget_sketched_names(&mut refusal.candidates, facts.request.candidate());
                if self.whole_cluster().is_some() {
                    // The input has a list, but of another moment. A new one would not show that of the request either.
                    refusal.deciding = Some(DecidingFact::Responses);
                }
                Some(refusal)
            }
            (by_table, by_snapshot) => by_table.or(by_snapshot),
        }
    }

    /// A healthy cluster of three members with the names in the request, and with the known configuration and release.
    fn sketch(&self, facts: &RequestFacts, incident: &Incident) -> Option<ClusterSnapshot> {
        let leader = facts.request.leader().or(incident.leader.as_deref()).unwrap_or(SKETCHED_NAMES[0]);
        let candidate = facts.request.candidate().unwrap_or(SKETCHED_NAMES[1]);
        let is_standby_cluster = self.cluster.is_some_and(ClusterSnapshot::is_standby_cluster);
        let leader_role = if is_standby_cluster { MemberRole::StandbyLeader } else { MemberRole::Leader };
        let member = |(index, name): (usize, &str)| {
            let (role, url) =
                (if index == 0 { &leader_role } else { &MemberRole::Replica }, format!("http://m{index}:8008/patroni"));
            let mut member = json!({"name": name, "role": role.to_string(), "state": PostgresState::Running.to_string(), "api_url": url, "timeline": 2, "lag": 0});
            if let Some(site) = facts.request.site.as_deref().filter(|_| name == candidate) {
                member["site"] = site.into();
            }
            member
        };
        let members: Vec<_> = [leader, candidate, SKETCHED_NAMES[2]].into_iter().enumerate().map(member).collect();
        let inferred = self.cluster.and_then(|cluster| cluster.inferred_releases.as_ref());
        let releases = inferred.map_or_else(|| self.mentioned.clone(), |it| it.possible.iter().copied().collect());
        ClusterSnapshot::of_member_list(&json!({"members": members}).to_string(), self.cluster, &releases)
    }

    /// Programs get the prediction for the same request, if the same gate refuses it.
    fn add_prediction(&self, incident: &mut Incident, facts: &RequestFacts, uses_snapshot: bool) {
        let Some(cluster) = self.cluster.filter(|_| uses_snapshot && incident.gate == Some(Gate::Leader)) else {
            return;
        };
        let [question] = &facts.questions(cluster)[..] else { return };
        let prediction = predict(cluster, question, self.given);
        if prediction.verdict == Verdict::Refused && prediction.evaluation.gate == incident.gate {
            incident.prediction = Some(Box::new(prediction));
        }
    }

    fn explain_leader_race(&self, incident: &mut Incident, explanation: &mut Explanation, material: &Material) {
        let is_unexplained = |open: &Open| matches!(open.cause, Possible::NobodyRaces | Possible::NotInSync);
        let Some(cluster) = self.whole_cluster().filter(|_| incident.action == Action::Failover) else { return };
        if let Some(leader) = cluster.leader() {
            explanation.listed_leader = Some(leader.to_owned());
            return;
        }
        // The root cause in the logs can be the reason, which is better than a list of possible ones.
        let Some(refusal) = Refusal::of_leader_race(cluster, self.given) else { return };
        if incident.is_open_race() && (refusal.is_decided() || winners_lack_watchdog(&refusal, incident, material)) {
            incident.outcome = Outcome::Failed;
        }
        let is_better = match incident.open.iter().any(is_unexplained) {
            true => refusal.is_decided() || !explanation.has_root_cause(),
            false => confirms_log(&refusal, incident),
        };
        if is_better {
            attach(refusal, incident, explanation);
        }
    }
}

impl RequestFacts {
    /// The requests that it can have been. A paste that lacks the command can be about any candidate.
    fn questions(&self, cluster: &ClusterSnapshot) -> Vec<Question> {
        let mut request = self.request.clone();
        if self.via == Via::Api && self.kind == Kind::Switchover && !self.is_whole {
            request.leader = request.leader.or_else(|| cluster.leader().map(str::to_owned));
        }
        let question = |request| Question::Change { kind: self.kind, request, via: self.via };
        if self.is_whole || request.candidate().is_some() {
            return vec![question(request)];
        }
        let replicas = cluster.member_names().into_iter().filter(|name| cluster.leader() != Some(name));
        let candidates = replicas.map(|name| Some(name.to_owned())).chain([None]);
        candidates.map(|candidate| question(Request { candidate, ..request.clone() })).collect()
    }
}

fn forget_sketched_names(blockers: &mut Vec<Blocker>, candidate: Option<&str>) {
    for mut blocker in std::mem::take(blockers) {
        blocker.member.take_if(|member| Some(member.as_str()) != candidate);
        if !blockers.contains(&blocker) {
            blockers.push(blocker);
        }
    }
}

/// The kind and the member of a reason that Patroni logged or answered, in the terms of the decision model.
pub(crate) fn stated_reason<'a>(
    cause: &'a Cause,
    incident: &'a Incident,
    material: &'a Material,
) -> Option<(&'static str, Option<&'a str>)> {
    let Reason { kind, member, .. } = cause.reason()?;
    let member = member.as_deref().filter(|name| *name != UNNAMED_MEMBER);
    let (kind, member) = match kind {
        AccessDenied => return Some(("access-denied", None)),
        DcsWriteFailed => return Some(("dcs-write-failed", None)),
        InvalidRequest => (BlockerKind::Request, None),
        OtherLeader => (BlockerKind::WrongLeader, None),
        AlreadyLeader => (BlockerKind::AlreadyLeader, member),
        Paused | PausedWithoutCandidate => (BlockerKind::Paused, None),
        NoSuchMember => (BlockerKind::NoSuchMember, member),
        NotSynchronous => (BlockerKind::NotSync, member),
        NoSynchronousStandby => (BlockerKind::NoSyncStandby, None),
        NoOtherMember => (BlockerKind::NoOtherMember, None),
        NotReachable => (BlockerKind::Unreachable, member),
        NoWatchdog => (BlockerKind::Watchdog, member),
        Nofailover => (BlockerKind::NoFailover, member),
        WrongAddress => (BlockerKind::Address, member),
        TimelineBehind => (BlockerKind::Timeline, member),
        Lag => (BlockerKind::Lag, member),
        CheckpointBug | QuorumBug => (BlockerKind::KnownBug, None),
        QuorumMissed => (BlockerKind::Quorum, None),
        SlowShutdown => (BlockerKind::SlowShutdown, member),
        OwnWatchdog => (BlockerKind::Watchdog, members_without_watchdog(incident, material).next()),
        OtherAhead => (BlockerKind::Outranked, None),
        PrimaryAlive => (BlockerKind::PrimaryAlive, member),
        NotReady => (BlockerKind::NotRunning, member),
    };
    Some((kind.name(), member))
}

/// Whether each member that the state allows to win has logged in this race that its watchdog fails. No table shows that.
fn winners_lack_watchdog(refusal: &Refusal, incident: &Incident, material: &Material) -> bool {
    let logged = Vec::from_iter(members_without_watchdog(incident, material));
    let mut winners = refusal.candidates.iter().filter(|it| it.kind == BlockerKind::Watchdog).peekable();
    winners.peek().is_some() && winners.all(|it| it.member.as_deref().is_some_and(|name| logged.contains(&name)))
}

/// The members whose lines in this incident say that their own watchdog fails.
fn members_without_watchdog<'a>(incident: &'a Incident, material: &'a Material) -> impl Iterator<Item = &'a str> {
    let is_own = |it: &&LogEvent| it.is(NO_WATCHDOG) && incident.evidence.iter().any(|line| line.place == it.place);
    material.timeline.events.iter().filter(is_own).filter_map(LogEvent::writer)
}

/// Whether the model finds the very reasons that were logged. A table can be of another moment, and then the log counts.
fn confirms_log(refusal: &Refusal, incident: &Incident) -> bool {
    let found: Vec<Cause> = refusal.causes.iter().filter_map(|it| cause_of_blocker(it, refusal, incident)).collect();
    let is_same = |logged: &Reason, found: &Reason| {
        let agrees =
            |name: &&str| logged.fields.get(name).is_none_or(|it| it.is_none() || found.fields.get(name) == Some(it));
        // Only the log has the address that was used.
        logged.kind == found.kind
            && logged.kind != WrongAddress
            && (logged.member.is_none() || logged.member == found.member)
            && ["standbys", "timeline", "cluster_timeline", "quorum", "leader", "answer"].iter().all(agrees)
    };
    let logged = Vec::from_iter(incident.causes.iter().filter_map(Cause::reason));
    let is_found = |logged: &&Reason| found.iter().filter_map(Cause::reason).any(|it| is_same(logged, it));
    refusal.is_decided() && !logged.is_empty() && logged.iter().all(is_found)
}

/// Puts the explanation in the place of the guesses.
fn attach(refusal: Refusal, incident: &mut Incident, explanation: &mut Explanation) {
    let causes: Vec<Cause> = refusal.causes.iter().filter_map(|it| cause_of_blocker(it, &refusal, incident)).collect();
    if !causes.is_empty() {
        incident.causes.retain(|cause| matches!(cause, Cause::Finding { .. }));
        incident.causes.extend(causes);
    }
    let check = match refusal.deciding {
        Some(DecidingFact::Members) => Check::List,
        Some(DecidingFact::Configuration) => Check::Configuration,
        _ => Check::Log { node: incident.leader.clone(), at: incident.time },
    };
    let possible = |blocker| cause_of_blocker(blocker, &refusal, incident).map_or(Possible::Origin, Possible::Cause);
    let mut open: Vec<Open> =
        refusal.candidates.iter().map(|blocker| Open { cause: possible(blocker), check: check.clone() }).collect();
    open.dedup();
    incident.open = open;
    explanation.refusal = Some(Box::new(refusal));
}

/// The blocker as a log would show it, so that the two can be compared and share a cause page. Some have no such cause.
fn cause_of_blocker(Blocker { kind, member }: &Blocker, refusal: &Refusal, incident: &Incident) -> Option<Cause> {
    let (world, member) = (&refusal.world, member.as_deref());
    let reading = world.read_by_leader();
    let cluster = reading.cluster().ok()?;
    Some(match kind {
        BlockerKind::NoFailover => Nofailover.of(member),
        BlockerKind::Unreachable | BlockerKind::NotRunning => NotReachable.of(member),
        BlockerKind::Watchdog => NoWatchdog.of(member),
        BlockerKind::Lag => {
            Lag.of(Some(member?)).with("limit", refusal.has_config.then_some(reading.config().maximum_lag_on_failover))
        }
        BlockerKind::Timeline => {
            let timeline = i64::try_from(world.nodes.get(member?)?.local.timeline?).ok()?;
            let newest = i64::try_from(cluster.timeline).ok().filter(|newest| timeline < *newest)?;
            TimelineBehind.of(member).with("timeline", timeline).with("cluster_timeline", newest)
        }
        BlockerKind::NotSync | BlockerKind::NoSync => NotSynchronous
            .of(member)
            .with(
                "standbys",
                (refusal.members == MemberEvidence::Shown)
                    .then(|| Vec::from_iter(cluster.sync.voters().map(str::to_owned))),
            )
            .with("failover", incident.action == Action::Failover && incident.is_requested()),
        BlockerKind::NoSyncStandby => NoSynchronousStandby.of(None),
        BlockerKind::Quorum => QuorumMissed.of(None).with("quorum", cluster.sync.quorum.to_string()),
        BlockerKind::KnownBug => QuorumBug.of(incident.candidate.as_deref()),
        BlockerKind::WrongLeader => OtherLeader.of(member).with("leader", world.leader()),
        BlockerKind::NoSuchMember => NoSuchMember.of(member),
        BlockerKind::AlreadyLeader => AlreadyLeader.of(member),
        BlockerKind::NoOtherMember => NoOtherMember.of(None),
        BlockerKind::Paused if refusal.gate == Gate::Race || member.is_some() => Paused.of(None),
        BlockerKind::Paused => PausedWithoutCandidate.of(None),
        BlockerKind::PrimaryAlive => PrimaryAlive.of(Some(member?)),
        BlockerKind::Request | BlockerKind::NoLeader => Cause::invalid_request(incident.answer.as_ref()?),
        BlockerKind::Address => {
            let node = world.nodes.get(member?).filter(|node| node.status_origin == Origin::Rest)?;
            WrongAddress
                .of(member)
                .with("url", cluster.member(member?)?.api_url.clone()?)
                .with("answered_by", node.answered_by())
        }
        BlockerKind::SlowShutdown => SlowShutdown
            .of(incident.leader.as_deref())
            .with("waited_seconds", polled_seconds(reading.config().loop_wait_seconds)),
        BlockerKind::Outranked
        | BlockerKind::NotInFailsafe
        | BlockerKind::LoopFails
        | BlockerKind::LeaderKey
        | BlockerKind::Promotion
        | BlockerKind::LeaderBusy => return None,
    })
}
