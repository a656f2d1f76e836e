//! One world, all gates: what happens if the facts are exactly these.

use patrolint_evidence::world::{World, WorldNode};
use patrolint_model::behaviour::Behaviour;
use patrolint_model::cluster::{LocalState, MemberStatus, ScheduledAt, Silence};
use patrolint_model::version::PatroniVersion;

use crate::api::{ApiOutcome, Kind, Polled, Request, as_read, poll_failover_result, polled_seconds};
use crate::ctl;
use crate::ctl::CtlOutcome;
use crate::leader::LeaderOutcome;
use crate::prediction::crash::{evaluate_crash, race_of_nodes};
use crate::prediction::demotion::after_demotion;
use crate::prediction::gate::{Gate, GateReport, GateVerdict, NotSent, Why};
use crate::prediction::outcome::Evaluation;
use crate::prediction::question::{Question, Via};
use crate::prediction::standpoint::Standpoint;
use crate::prediction::{incident, shutdown};

/// Judges every gate for `question`.
pub fn evaluate(world: &World, question: &Question) -> Evaluation {
    match question {
        _ if world.dcs_servers.is_down => incident::without_dcs(world, question),
        Question::Change { kind, request, via } => evaluate_change(world, *kind, request, *via),
        Question::Crash { nodes } => evaluate_crash(world, nodes),
        Question::Event { event, nodes } => incident::evaluate(world, *event, nodes),
    }
}

fn evaluate_change(world: &World, kind: Kind, request: &Request, via: Via) -> Evaluation {
    let mut gates = Vec::new();
    let (ctl_report, kind, request, api_node) = sent_request(world, kind, request, via);
    gates.push(ctl_report);
    let (api_report, answer) = api_gate(world, api_node.as_deref(), kind, &request, via);
    let falls_back = api_report.verdict == GateVerdict::Bypassed;
    gates.push(api_report);
    let reading = api_node.and_then(|name| world.nodes.get(&name)).map(|node| world.read_by(node));
    let served_by = reading.filter(|_| via != Via::Dcs && !falls_back);
    let request = served_by.map_or_else(|| request.clone(), |api| as_read(&request, api.behaviours()));
    let key = request.key(world.now);
    let due = key.scheduled_at.as_ref().and_then(ScheduledAt::seconds).unwrap_or(world.now);
    let now = world.now.max(due);
    let mut asked = world.clone();
    asked.suppose_request(key);
    if world.dead_leader().is_some() {
        // The request stays in the DCS until the leader key expires.
        asked.suppose_lock_is_free();
    }
    let mut leader_report = leader_gate(&asked, now);
    if let Some(leader) = world.dead_leader() {
        leader_report.why = Why::LeaderIsDead(leader.to_owned());
    }
    let steps_down = leader_report.verdict == GateVerdict::Passes;
    let shutdown = if steps_down { shutdown::report(&asked, now) } else { None };
    let race = race_gate(world, &asked, now);
    gates.push(leader_report);
    gates.push(race.report);

    let on_the_way = |gate: Gate| match gate {
        Gate::Ctl => via == Via::Ctl,
        Gate::Api => via != Via::Dcs && !falls_back,
        Gate::Leader | Gate::Race => true,
    };
    let refusing = gates.iter().find(|report| on_the_way(report.gate) && report.verdict == GateVerdict::Refuses);
    let gate = refusing.map(|report| report.gate);
    let kind = if answer.became_switchover { Kind::Switchover } else { kind };
    let polled = |polled: Polled<'_>| {
        let (status, body) = poll_failover_result(kind, request.candidate(), polled);
        (Some(status), body)
    };
    let nothing = match served_by.filter(|api| api.behaviours().has(Behaviour::UnknownResultIsExplained)) {
        Some(api) => Polled::NothingWithin(polled_seconds(api.config().loop_wait_seconds)),
        None => Polled::Nothing,
    };
    let (http_status, http_body) = match gate {
        Some(Gate::Ctl) => (None, None),
        _ if !on_the_way(Gate::Api) => (None, None),
        Some(Gate::Api) => (answer.status, answer.body),
        _ if answer.status == Some(202) => (answer.status, answer.body),
        Some(Gate::Leader) if world.leader().is_some() && race.leader_waits_for_ever => polled(nothing),
        Some(Gate::Leader) => polled(Polled::Fails),
        Some(Gate::Race) if race.former_leader_returns => polled(Polled::Fails),
        Some(Gate::Race) => polled(nothing),
        None => polled(Polled::Succeeds(&race.winners)),
    };
    let winners = if gate.is_none() || gate == Some(Gate::Race) { race.winners } else { Vec::new() };
    for report in &mut gates {
        let is_before = gate.is_none_or(|gate| report.gate <= gate);
        report.reached = is_before && on_the_way(report.gate);
    }
    Evaluation { accepted: gate.is_none(), gate, http_status, http_body, winners, gates, shutdown }
}

/// The first gate that refuses a request before the leader steps down, with the facts that the REST API sees and those that the
/// leader sees a moment later. It runs no leader race, so it is much cheaper than [`evaluate`].
pub(crate) fn first_refusal(at_api: &World, at_leader: &World, question: &Question) -> Option<GateReport> {
    let Question::Change { kind, request, via } = question else { return None };
    let refuses = |report: &GateReport| report.verdict == GateVerdict::Refuses;
    let (ctl_report, kind, request, api_node) = sent_request(at_api, *kind, request, *via);
    if *via == Via::Ctl && refuses(&ctl_report) {
        return Some(ctl_report);
    }
    let (api_report, _) = api_gate(at_api, api_node.as_deref(), kind, &request, *via);
    if *via != Via::Dcs && refuses(&api_report) {
        return Some(api_report);
    }
    let mut asked = at_leader.clone();
    asked.suppose_request(request.key(at_leader.now));
    Some(leader_gate(&asked, at_leader.now)).filter(refuses)
}

/// Judges the gate `ctl`, and returns the request that goes on from there with the member that gets it.
fn sent_request(world: &World, kind: Kind, request: &Request, via: Via) -> (GateReport, Kind, Request, Option<String>) {
    let (ctl_report, sent) = ctl_gate(world, kind, request);
    // Past patronictl the request is what it sends; a client of the API sends its own request.
    let (kind, request, api_node) = match (via, sent) {
        (Via::Ctl, Some((kind, request, to))) => (kind, request, to),
        _ => (kind, request.clone(), None),
    };
    let request = match (via, kind, &request.leader) {
        // A switchover that is written to the key names the leader, as patronictl does.
        (Via::Dcs, Kind::Switchover, None) => Request { leader: world.leader().map(str::to_owned), ..request },
        _ => request,
    };
    let api_node = api_node
        .or_else(|| world.leader().map(str::to_owned))
        .or_else(|| request.candidate().map(str::to_owned).filter(|name| world.nodes.contains_key(name)));
    (ctl_report, kind, request, api_node)
}

/// Judges the gate `ctl`; with what patronictl sends, and to whom.
fn ctl_gate(world: &World, kind: Kind, request: &Request) -> (GateReport, Option<(Kind, Request, Option<String>)>) {
    let reading = world.read_by_patronictl();
    let (behaviours, config) = (reading.behaviours(), reading.config());
    let outcome = match reading.cluster() {
        Ok(cluster) => {
            ctl::do_failover_or_switchover(behaviours, cluster, config, &world.scope, kind, request, world.now)
        }
        Err(raised) => CtlOutcome::Raises(raised.clone()),
    };
    let sent = match &outcome {
        CtlOutcome::Sends { kind, request, to } => Some((*kind, request.clone(), to.clone())),
        CtlOutcome::Refuses { .. } | CtlOutcome::NoSuchOption { .. } | CtlOutcome::Raises(_) => None,
    };
    let verdict = if sent.is_some() { GateVerdict::Passes } else { GateVerdict::Refuses };
    let why = match outcome {
        CtlOutcome::Raises(raised) => Why::Raises(raised),
        outcome => Why::Ctl(outcome),
    };
    (GateReport::new(Gate::Ctl, None, world.patronictl_version(), verdict, why), sent)
}

/// What the client of the REST API gets from the gate `api` alone.
#[derive(Default)]
struct ApiAnswer {
    status: Option<u16>,
    body: Option<String>,
    became_switchover: bool,
}

/// Judges the gate `api`; patronictl goes round it when the request cannot be sent there, and writes the key itself.
fn api_gate(world: &World, node: Option<&str>, kind: Kind, request: &Request, via: Via) -> (GateReport, ApiAnswer) {
    let not_sent = |node: Option<&str>, version: PatroniVersion, why: NotSent| {
        let verdict = if via == Via::Ctl { GateVerdict::Bypassed } else { GateVerdict::Refuses };
        (GateReport::new(Gate::Api, node, version, verdict, Why::NotSent(why)), ApiAnswer::default())
    };
    let Some((name, node)) = node.and_then(|name| world.nodes.get_key_value(name)) else {
        return not_sent(None, world.patronictl_version(), NotSent::NoMember);
    };
    let version = node.version();
    let report = |verdict: GateVerdict, why: Why| GateReport::new(Gate::Api, Some(name), version, verdict, why);
    let api = match Standpoint::of(world, world, name, world.now) {
        Ok(api) => api,
        Err(raised) => return (report(GateVerdict::Refuses, Why::Raises(raised)), ApiAnswer::default()),
    };
    if api.view().cluster.member(name).is_none_or(|member| member.api_url.is_none()) {
        return not_sent(Some(name), version, NotSent::NoUrl(name.clone()));
    }
    if let (MemberStatus::Unreachable(why), false) = (node.status(), node.serves_api) {
        return not_sent(Some(name), version, NotSent::Silent(name.clone(), why.clone()));
    }
    let decision = api.answer(kind, request);
    let (status, body) = decision.outcome.answer().map_or((None, None), |(status, body)| (Some(status), body));
    let answer = ApiAnswer { status, body: body.map(str::to_owned), became_switchover: decision.became_switchover };
    let verdict = match decision.outcome {
        ApiOutcome::Accepts | ApiOutcome::Schedules => GateVerdict::Passes,
        ApiOutcome::Refuses { .. } | ApiOutcome::BadRequest => GateVerdict::Refuses,
        ApiOutcome::Raises(raised) => return (report(GateVerdict::Refuses, Why::Raises(raised)), answer),
    };
    (report(verdict, Why::Api(api, kind, request.clone())), answer)
}

/// Judges the gate `leader` in a world in which `/failover` holds the request.
fn leader_gate(world: &World, now: f64) -> GateReport {
    let Some((name, node)) = world.leader().and_then(|name| world.nodes.get_key_value(name)) else {
        let newest = PatroniVersion::newest();
        return GateReport::new(Gate::Leader, None, newest, GateVerdict::NotApplicable, Why::NoLeader);
    };
    let (verdict, why) = match Standpoint::of(world, world, name, now) {
        Err(raised) => (GateVerdict::Refuses, Why::Raises(raised)),
        Ok(leader) => match leader.lead().outcome {
            LeaderOutcome::Demotes => (GateVerdict::Passes, Why::Leader(leader)),
            LeaderOutcome::Refuses | LeaderOutcome::Waits | LeaderOutcome::NothingRequested => {
                (GateVerdict::Refuses, Why::Leader(leader))
            }
            LeaderOutcome::Raises(raised) => (GateVerdict::Refuses, Why::Raises(raised)),
        },
    };
    GateReport::new(Gate::Leader, Some(name), node.version(), verdict, why)
}

/// What the gate `race` leads to.
struct Race {
    report: GateReport,
    winners: Vec<String>,
    former_leader_returns: bool,
    leader_waits_for_ever: bool,
}

/// Judges the gate `race`: `asked` is `world` with the request in `/failover`.
fn race_gate(world: &World, asked: &World, now: f64) -> Race {
    let leader = asked.leader().map(str::to_owned);
    let (mut after, _) = after_demotion(asked);
    after.suppose_lock_is_free();
    let report = race_of_nodes(|_| &after, world, &[], now, leader.as_deref());
    let mut race =
        Race { winners: report.winners(), report, former_leader_returns: false, leader_waits_for_ever: false };
    if let Some(leader) = leader {
        race.leader_waits_for_ever = world.nodes.get(&leader).is_some_and(|node| !node.local.primary);
        if race.winners.is_empty() {
            race.let_return(leader, after, world, now);
        }
    }
    if race.winners.is_empty() {
        race.report.verdict = GateVerdict::Refuses;
    }
    race
}

impl Race {
    /// Nobody takes the lock: the former leader comes back as a replica and races, too.
    fn let_return(&mut self, leader: String, mut after: World, world: &World, now: f64) {
        if let Some(node) = after.nodes.get_mut(&leader) {
            node.local = LocalState { running: true, primary: false, ..node.local.clone() };
            after.suppose_answer(&leader, returning_status(world, &leader));
        }
        let again = race_of_nodes(|_| &after, world, &[], now, None);
        if again.winners() == [leader.clone()] {
            self.former_leader_returns = true;
            if let Why::Race { taken_back_by, .. } = &mut self.report.why {
                *taken_back_by = Some(leader);
            }
        } else {
            self.winners = again.winners().into_iter().filter(|winner| *winner != leader).collect();
            self.report = again;
        }
    }
}

/// The former leader's REST answer once it is back as a replica.
fn returning_status(world: &World, leader: &str) -> MemberStatus {
    let lsn = world.nodes.get(leader).map_or(0, |node| node.local.lsn);
    match world.nodes.get(leader).map(WorldNode::status) {
        Some(MemberStatus::Reachable { timeline, tags, site, watchdog_failed, .. }) => MemberStatus::Reachable {
            in_recovery: true,
            wal_position: lsn,
            replayed: lsn,
            timeline: timeline.clone(),
            tags: tags.clone(),
            site: site.clone(),
            watchdog_failed: *watchdog_failed,
        },
        Some(unreachable @ MemberStatus::Unreachable(_)) => unreachable.clone(),
        None => MemberStatus::Unreachable(Silence::NoAnswer),
    }
}
