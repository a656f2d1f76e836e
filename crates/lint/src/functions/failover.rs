//! What the decisions show about the cluster in its current state.

use std::collections::HashMap;

use patrolint_answer::prediction::gate::racer as reasons_of;
use patrolint_answer::prediction::step::loop_failure;
use patrolint_answer::prediction::words::missing;
use patrolint_decision::api::polled_seconds;
use patrolint_decision::failsafe::Failsafe;
use patrolint_decision::ha_loop::{FailingLoop, outlook};
use patrolint_decision::loop_failure::LoopFailure;
use patrolint_decision::prediction::evaluation::evaluate;
use patrolint_decision::prediction::open::{Fact, Missing, undecided};
use patrolint_decision::prediction::outcome::Evaluation;
use patrolint_decision::prediction::{GateReport, Question, catching_up};
use patrolint_decision::quorum::commits::commit_quorum;
use patrolint_decision::quorum::outlook::{Outlook, Stuck};
use patrolint_decision::quorum::situation::Situation;
use patrolint_decision::standby_names::{FIRST_WITH_QUORUM_COMMIT, StandbyNames, value_of};
use patrolint_evidence::snapshot::node::Origin;
use patrolint_evidence::world::World;
use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::cluster::{FailoverKey, ScheduledAt, ScheduledMoment};
use patrolint_model::problem::Label;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Value};
use patrolint_model::truth::Truth;

use crate::facts::missing::MissingFact;
use crate::facts::{Scene, Subject};
use crate::findings::place;
use crate::functions::Hit;
use crate::functions::Hits;

/// `loop_wait` where no input holds the dynamic configuration.
const DEFAULT_LOOP_WAIT_SECONDS: i128 = 10;

/// Whether another member has the same name but for upper and lower case.
pub(crate) fn name_in_other_case(subject: &Subject<'_>) -> Hits {
    let Some(name) = subject.member else { return Ok(Vec::new()) };
    let namesakes = subject.scene.namesakes.get_or_init(|| {
        let mut counts = HashMap::new();
        subject.scene.releases().iter().for_each(|(name, _)| *counts.entry(python::lower(name)).or_default() += 1);
        counts
    });
    let has_namesake = namesakes.get(&*python::lower(name)).is_some_and(|count| 1 < *count);
    Ok(Vec::from_iter(has_namesake.then(Hit::default)))
}

/// No member would take the leader key if the leader failed now; returns each member's reasons, and whether the quorum is
/// the only one.
pub(crate) fn failover_chance(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let (Some(cluster), Some(leader)) = (scene.cluster, scene.leader()) else { return Ok(Vec::new()) };
    let replicas: Vec<&str> = scene.member_names().into_iter().filter(|name| *name != leader).collect();
    if replicas.is_empty() {
        return Ok(Vec::new());
    }
    let question = Question::Crash { nodes: vec![leader.to_owned()] };
    let Some(world) = scene.world() else { return Ok(Vec::new()) };
    let evaluation = evaluate(world, &question);
    let (undecided, _) = undecided(cluster, world, &question, &evaluation);
    // A replica that is starting or far behind may recover, but cannot be promoted as it is now.
    let may_recover = |fact: &Fact| match fact {
        Fact::Started(_) => true,
        Fact::Received { standbys, .. } => standbys.iter().all(|name| is_far_behind(world, name)),
        _ => false,
    };
    if !undecided.iter().all(|dependency| may_recover(&dependency.missing.fact)) {
        return Err(undecided.iter().map(|dependency| MissingFact::other(missing(&dependency.missing))).collect());
    }
    if !evaluation.winners.is_empty() {
        return Ok(Vec::new());
    }
    let late = catching_up(world, &question, &evaluation);
    if !late.iter().all(|name| is_far_behind(world, name)) {
        let (namespace, target) = (cluster.namespace.clone(), world.target.clone());
        let fact = Fact::Received { standbys: late, leader: leader.to_owned() };
        return Err(vec![MissingFact::other(missing(&Missing { namespace, target, fact }))]);
    }
    let quorum = scene.model().map_or(0, |model| model.sync.quorum);
    let lacks_votes = 0 < quorum && !evaluate(&without_quorum(world.clone()), &question).winners.is_empty();
    // A member key can be one loop older than /status, so only a REST response proves a lag.
    let may_be_stale = |names: &[String]| names.iter().any(|name| scene.rest_json(name).is_none());
    let is_passing = may_be_stale(&late)
        || undecided.iter().any(|dependency| match &dependency.missing.fact {
            Fact::Received { standbys, .. } => may_be_stale(standbys),
            Fact::Started(names) => names.iter().any(|name| !has_failed(scene, name)),
            _ => false,
        });
    Ok(vec![
        Hit::default()
            .with("reasons", reasons(&evaluation))
            .with("is_passing", is_passing)
            .with("lacks_votes", lacks_votes)
            .with("replicas", replicas.into_iter().map(str::to_owned).collect::<Vec<_>>()),
    ])
}

/// Whether a standby exceeds `maximum_lag_on_failover` by more than the WAL that is usually on its way.
fn is_far_behind(world: &World, name: &str) -> bool {
    const SEGMENT_BYTES: i128 = 16 << 20;
    let reading = world.read_by_leader();
    let limit = reading.config().maximum_lag_on_failover.saturating_add(SEGMENT_BYTES);
    let lsn = world.nodes.get(name).map(|node| node.local.lsn).filter(|lsn| 0 < *lsn);
    reading.cluster().ok().zip(lsn).is_some_and(|(cluster, lsn)| limit < cluster.last_lsn.saturating_sub(lsn))
}

/// Whether a member reports that the last start of its PostgreSQL failed.
fn has_failed(scene: &Scene<'_>, name: &str) -> bool {
    let reports = [scene.rest_json(name), scene.key_json(&format!("members/{name}"))];
    reports.into_iter().filter_map(|report| report?.get("state")?.as_str()).any(|state| state.contains("failed"))
}

/// Members whose HA loops end in an exception, now or once there is no leader. Circles are the subject of
/// `replication_circles`.
pub(crate) fn failing_loops(subject: &Subject<'_>) -> Hits {
    let Some(led) = subject.scene.world() else { return Ok(Vec::new()) };
    let mut unlocked = led.clone();
    unlocked.suppose_leader_expired();
    let mut hits: Vec<(String, Hit, Vec<String>)> = Vec::new();
    for name in led.nodes.keys() {
        let Some(FailingLoop { failure, is_now }) = outlook(led, &unlocked, name) else { continue };
        if matches!(failure, LoopFailure::Circle { .. }) {
            continue;
        }
        let (why, span) = (loop_failure(&failure), place::key(subject.scene, &format!("members/{name}"), &[]));
        let labels = span.map(|span| Label { span, text: String::new() });
        if let Some((_, hit, names)) = hits.iter_mut().find(|(known, ..)| *known == why) {
            hit.labels.extend(labels);
            names.push(name.clone());
            continue;
        }
        let fixed = failure.fixed_in().map(|release| release.to_string()).unwrap_or_default();
        let hit = Hit { labels: labels.into_iter().collect(), ..Hit::default() };
        let (tagged, setting) = match &failure {
            LoopFailure::NoLeader { downstream: member }
            | LoopFailure::Circle { through: member, .. }
            | LoopFailure::Tags { member, .. }
            | LoopFailure::Upstream { member, .. } => ((*member).to_owned(), String::new()),
            LoopFailure::Setting(wrong) => (String::new(), wrong.setting.to_string()),
        };
        let hit = hit.with("tagged", tagged).with("setting", setting);
        let hit = hit.with("why", why.clone()).with("is_now", is_now).with("fixed", fixed);
        hits.push((why, hit.with("exception", failure.raised().class), vec![name.clone()]));
    }
    Ok(hits.into_iter().map(|(_, hit, names)| hit.with("names", names)).collect())
}

/// Members whose REST address leads others back to themselves.
pub(crate) fn echoing_addresses(subject: &Subject<'_>) -> Hits {
    let Some(world) = subject.scene.world() else { return Ok(Vec::new()) };
    let answers = world.read_by_leader().answers();
    let echoing = world.nodes.keys().filter(|name| answers.echoing_port(name).is_some());
    let hit = |name: &String| {
        let span = place::key(subject.scene, &format!("members/{name}"), &["api_url"])?;
        Some(Hit::at(span, "").with("name", name.clone()))
    };
    Ok(echoing.filter_map(hit).collect())
}

/// A member whose name Patroni writes to `synchronous_standby_names` in a form that it cannot read back.
pub(crate) fn unreadable_standby_name(subject: &Subject<'_>) -> Hits {
    let Some(name) = subject.member else { return Ok(Vec::new()) };
    let behaviours = Behaviours::of(subject.scene.version());
    let written = value_of(behaviours, FIRST_WITH_QUORUM_COMMIT, false, &[name.to_owned()], None).unwrap_or_default();
    match StandbyNames::parse(&written) {
        Ok(_) => Ok(Vec::new()),
        Err(error) => Ok(vec![Hit::default().with("problem", error.text(behaviours))]),
    }
}

/// The same facts with `quorum` 0 in `/sync`.
fn without_quorum(mut world: World) -> World {
    world.suppose_quorum(0);
    world
}

fn reasons(evaluation: &Evaluation) -> Vec<String> {
    let racers = evaluation.gates.iter().flat_map(GateReport::racers);
    racers.filter_map(|racer| Some(format!("{}: {}", racer.node, reasons_of(racer, false).last()?))).collect()
}

/// More than one member reports that it is a primary.
pub(crate) fn multiple_primaries(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let (mut hit, mut primaries) = (Hit::default(), Vec::new());
    for (name, _) in scene.records().iter().filter(|(_, record)| record.is_primary == Truth::Yes) {
        primaries.push((*name).to_owned());
        let place = scene.cluster.and_then(|cluster| cluster.role_of(name)?.place);
        hit.labels.extend(place.map(|span| Label { span, text: String::new() }));
    }
    Ok(if primaries.len() < 2 { Vec::new() } else { vec![hit.with("primaries", primaries)] })
}

/// The members that report failsafe mode.
pub(crate) fn failsafe_members(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let mut hit = Hit::default();
    let mut names = Vec::new();
    for name in scene.cluster.into_iter().flat_map(|cluster| cluster.rest.keys()) {
        let report = scene.rest_json(name).and_then(|json| json.get("failsafe_mode_is_active"));
        if let Some(node) = report.filter(|node| python::truthy(&node.value)) {
            hit.labels.push(Label { span: node.span, text: String::new() });
            names.push(name.clone());
        }
    }
    let is_primary = |name: &&String| scene.rest_json(name).is_some_and(|it| it.at(&["xlog", "location"]).is_some());
    let primary = scene.world().and_then(|world| Failsafe::of(world)?.primary);
    let primary = primary.or_else(|| names.iter().find(is_primary).cloned()).unwrap_or_default();
    let has_ended = scene.cluster.is_some_and(|cluster| cluster.has_leader_in_dcs());
    let hit = hit.with("primary", primary).with("has_ended", has_ended);
    let hit = hit.with("shows_dcs", scene.cluster.is_some_and(|cluster| cluster.shows_dcs()));
    Ok(if names.is_empty() { Vec::new() } else { vec![hit.with("names", names)] })
}

/// The request in `/failover`, as Patroni reads it.
pub(crate) fn pending_switchover(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let Some(text) = scene.key_text("failover") else { return Ok(Vec::new()) };
    let request = match FailoverKey::load(text, scene.key_json("failover"), Behaviours::of(scene.version())) {
        Ok(request) if request.is_requested() => request,
        _ => return Ok(Vec::new()),
    };
    let candidate = request.candidate().unwrap_or_default();
    let loop_wait_seconds = subject.global.as_ref().map_or(DEFAULT_LOOP_WAIT_SECONDS, |it| it.loop_wait_seconds);
    let now = scene.given.now.or_else(|| scene.cluster?.taken_at);
    let scheduled_seconds = request.scheduled_at.as_ref().and_then(ScheduledAt::seconds);
    let until_seconds = scheduled_seconds.zip(now).map(|(at, now)| at - now);
    let is_due = until_seconds.is_none_or(|until| until <= loop_wait_seconds as f64);
    // Ha.should_run_scheduled_action, 4.1.5
    let is_past = until_seconds.is_some_and(|until| until < -((loop_wait_seconds * 3 / 2) as f64));
    let is_sync = scene.model().is_some_and(|model| model.sync.matches(candidate));
    Ok(vec![
        Hit::default()
            .with("candidate", candidate)
            .with("is_switchover", request.leader().is_some())
            .with("requested_leader", request.leader().unwrap_or_default())
            .with("is_scheduled", request.scheduled_at.is_some())
            .with("is_naive", request.scheduled_at.as_ref().is_some_and(|time| time.at == ScheduledMoment::Naive))
            .with("scheduled_at", request.scheduled_at.as_ref().map(|time| time.text.clone()).unwrap_or_default())
            .with("is_due", is_due)
            .with("is_past", is_past)
            .with("asks_members", Behaviours::of(scene.version()).has(Behaviour::ShutdownAsksMembers))
            .with("polled_seconds", polled_seconds(loop_wait_seconds).to_string())
            .with("is_member", scene.member_names().contains(&candidate))
            .with("is_sync_standby", is_sync),
    ])
}

/// `/config` that Patroni takes for an empty one.
pub(crate) fn config_key_shape(subject: &Subject<'_>) -> Hits {
    let Some(text) = subject.scene.key_text("config") else { return Ok(Vec::new()) };
    let kind = match subject.scene.key_json("config").map(|node| &node.value) {
        Some(Value::Mapping(_)) => return Ok(Vec::new()),
        None if text.trim().is_empty() => "empty",
        None => "no JSON",
        Some(Value::Sequence(_)) => "a list",
        Some(_) => "a single value",
    };
    Ok(vec![Hit::default().with("kind", kind)])
}

/// The voters that may lack commits of a former quorum: `name`. A member key is up to one loop older than `/status`, so its position counts
/// only if the member is not known to stream.
pub(crate) fn voters_behind(subject: &Subject<'_>) -> Hits {
    let Some(situation) = subject.scene.world().and_then(|world| Situation::of(world).ok()) else {
        return Ok(Vec::new());
    };
    let is_certain = |name: &String| {
        let node = &situation.world.nodes[name];
        node.status_origin == Origin::Rest || node.unreached.is_some() || node.streaming != Some(true)
    };
    let quorum = commit_quorum(&situation);
    let behind = Some(quorum.behind()).filter(|names| names.iter().all(is_certain)).unwrap_or_default();
    Ok(behind.iter().map(|name| Hit::default().with("name", name.as_str())).collect())
}

/// The leader raises in each loop instead of adapting the quorum: `exception` is the class.
pub(crate) fn stuck_quorum(subject: &Subject<'_>) -> Hits {
    let situation = subject.scene.world().and_then(|world| Situation::of(world).ok());
    let resolves = |situation: &Situation<'_>| matches!(situation.current_state(), Some(Ok(_)));
    Ok(match situation.filter(resolves).and_then(|it| Outlook::of(&it, &commit_quorum(&it)).stuck) {
        Some(Stuck::Raises(text)) => vec![Hit::default().with("exception", text.split(':').next().unwrap_or_default())],
        _ => Vec::new(),
    })
}

/// `/sync` that Patroni cannot read as it was meant.
///
/// Source: patroni/dcs/__init__.py, `SyncState.from_node`, 4.1.5.
pub(crate) fn sync_key_shape(subject: &Subject<'_>) -> Hits {
    let scene = subject.scene;
    let Some(text) = scene.key_text("sync") else { return Ok(Vec::new()) };
    let hit = |path: &[&str], problem: String, fails: bool| {
        let span = place::key(scene, "sync", path);
        let labels = span.map(|span| Label { span, text: String::new() }).into_iter().collect();
        vec![Hit { labels, ..Hit::default() }.with("problem", problem).with("fails", fails)]
    };
    let Some(Node { value: Value::Mapping(sync), .. }) = scene.key_json("sync") else {
        let is_empty = text.is_empty() || scene.key_json("sync").is_some_and(|node| node.value == Value::Null);
        return Ok(if is_empty { Vec::new() } else { hit(&[], "/sync is not a JSON object".to_owned(), false) });
    };
    for field in ["leader", "sync_standby"] {
        match sync.get(field).map(|node| &node.value) {
            None | Some(Value::Null | Value::String(_)) => {}
            Some(other) if !python::truthy(other) => {}
            Some(other) => {
                let problem = format!("{field} of /sync is a {}; Patroni expects a string", python::type_name(other));
                return Ok(hit(&[field], problem, true));
            }
        }
    }
    match sync.get("quorum").map(|node| &node.value) {
        Some(value) if python::truthy(value) && python::int(value).is_none() => {
            let problem = format!("quorum of /sync is a {}; Patroni expects a whole number", python::type_name(value));
            Ok(hit(&["quorum"], problem, false))
        }
        _ => Ok(Vec::new()),
    }
}
