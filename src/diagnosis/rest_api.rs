//! What the REST API must have answered to a request that the leader never took up: its log holds the request, and no answer.
//!
//! Every state of the cluster that the lines allow is given to the decision of each release in question; what all come to is the answer.

use crate::decision::api::UNREADABLE_SCHEDULE;
use crate::decision::api::{ApiOutcome, Kind, do_post_failover};
use crate::decision::view::View;
use crate::diagnosis::attempt::Attempt;
use crate::logs::sign::Sign;
use crate::model::behaviour::Behaviours;
use crate::model::cluster::{
    Answers, Cluster, LocalState, Member, MemberStatus, ReportedTimeline, Restriction, Silence, SyncKey, SyncState,
    Tags,
};
use crate::model::config::global::GlobalConfig;
use crate::model::version::PatroniVersion;

/// What the REST API can have answered: each different answer once. None: the lines contradict each other.
pub fn possible_answers(attempt: &Attempt<'_>, releases: &[PatroniVersion], known: &Known) -> Vec<(u16, String)> {
    let asked: Vec<&str> = asked(attempt).into_iter().map(|(name, _)| name).collect();
    let kind = attempt.kind.unwrap_or(Kind::Switchover);
    let now = attempt.time().map_or(0.0, |time| time.seconds());
    let mut found = Vec::new();
    for release in releases {
        for state in states(attempt, Behaviours::of(*release), known) {
            let local = LOCAL();
            let view = View {
                name: "",
                behaviours: Behaviours::of(*release),
                cluster: &state.cluster,
                config: &state.config,
                old_cluster: &state.cluster,
                local: &local,
                answers: &state.answers,
                now,
            };
            let decision = do_post_failover(&view, kind, &attempt.request);
            let mut queried: Vec<&str> = decision.asked.iter().map(|(name, _)| *name).collect();
            queried.sort_unstable();
            let answer = match decision.outcome {
                ApiOutcome::Refuses { status, body } if queried == asked => (status, body),
                ApiOutcome::Schedules if asked.is_empty() => (202, "Switchover scheduled".to_owned()),
                _ => continue,
            };
            if !found.contains(&answer) {
                found.push(answer);
            }
        }
    }
    // Patroni logs a time that it cannot read. Source: patroni/api.py, `RestApiHandler.parse_schedule`, 4.0.5.
    found.retain(|(_, body)| body != UNREADABLE_SCHEDULE || attempt.line(Sign::TimeUnreadable).is_some());
    found
}

/// What else than logs is known of the cluster.
#[derive(Clone, Debug, Default)]
pub struct Known {
    /// Whether `synchronous_mode` is on, and not `quorum`.
    pub by_priority: Option<bool>,
}

/// Stands for a leader whose name no line shows.
const OTHER: &str = "?";

/// A state of the cluster that the lines allow.
struct State {
    cluster: Cluster,
    config: GlobalConfig,
    answers: Answers,
}

/// The members that were queried before the leader could take up the request, by name, with what is wrong with each.
pub fn asked<'a>(attempt: &Attempt<'a>) -> Vec<(&'a str, MemberStatus)> {
    let mut asked: Vec<(&str, MemberStatus)> = Vec::new();
    for line in attempt.lines.iter().filter(|line| matches!(line.sign, Sign::Responded | Sign::Silent)) {
        let Some(name) = line.fields.first() else { continue };
        let status = match &line.reported {
            Some(reported) => reachable(reported.nofailover, reported.watchdog_failed),
            // The paste can have cut the response short. If Patroni could not read it, it logs a failed request next.
            None if line.sign == Sign::Responded => reachable(false, false),
            None => MemberStatus::Unreachable(Silence::NoAnswer),
        };
        match asked.iter_mut().find(|(known, _)| known == name) {
            Some((_, known)) if line.sign == Sign::Silent => *known = status,
            Some(_) => {}
            None => asked.push((name, status)),
        }
    }
    asked.sort_by_key(|(name, _)| *name);
    asked
}

fn reachable(nofailover: bool, watchdog_failed: bool) -> MemberStatus {
    MemberStatus::Reachable {
        in_recovery: true,
        wal_position: 0,
        replayed: 0,
        timeline: ReportedTimeline::Known(1),
        tags: Ok(Tags::default().with(Restriction::NoFailover, nofailover)),
        watchdog_failed,
    }
}

/// The facts of a process that the REST API does not look at.
const LOCAL: fn() -> LocalState = || LocalState {
    running: true,
    starting: false,
    primary: true,
    timeline: None,
    lsn: 0,
    watchdog_healthy: true,
    in_failsafe: false,
    system_identifier: String::new(),
    server_version: None,
    tags: Tags::default(),
};

/// All states that the lines allow.
fn states(attempt: &Attempt<'_>, behaviours: Behaviours, known: &Known) -> Vec<State> {
    let moment = &attempt.moment;
    let asked = asked(attempt);
    let candidate = attempt.request.candidate().map(str::to_owned);
    let now = attempt.time();
    let mut certain: Vec<String> = moment.members(now).cloned().chain(moment.leader.clone()).collect();
    certain.sort_unstable();
    certain.dedup();
    let mut memberships = vec![certain.clone()];
    if let Some(name) = candidate.filter(|name| !certain.contains(name)) {
        memberships.push([certain, vec![name]].concat());
    }
    // Without a line that shows the leader it may be the one in the request, or not.
    let leaders = match (&moment.leader, &attempt.request.leader) {
        (Some(leader), _) => vec![leader.clone()],
        (None, Some(leader)) => vec![leader.clone(), OTHER.to_owned()],
        (None, None) => vec![OTHER.to_owned()],
    };
    let paused = moment.paused.map_or(vec![false, true], |paused| vec![paused]);
    let mut states = Vec::new();
    for members in &memberships {
        for (by_priority, standbys) in sync_states(attempt, known, members) {
            for (paused, leader) in paused.iter().flat_map(|paused| leaders.iter().map(move |leader| (paused, leader)))
            {
                let mut config = GlobalConfig::read(None, behaviours);
                (config.paused, config.synchronous_mode) = (*paused, by_priority);
                let mut answers = Answers::default();
                for (name, status) in &asked {
                    answers.set(name, status.clone());
                }
                let sync = SyncKey { leader: leader.clone(), sync_standby: Some(standbys.join(",")), quorum: None };
                let sync = if by_priority { SyncState::of(&sync, behaviours) } else { SyncState::missing(behaviours) };
                let cluster = cluster(Some(leader.clone()), members, sync, behaviours);
                states.push(State { cluster, config, answers });
            }
        }
    }
    states
}

/// Whether synchronous mode goes by priority, and with which standbys.
fn sync_states(attempt: &Attempt<'_>, known: &Known, members: &[String]) -> Vec<(bool, Vec<String>)> {
    match &attempt.moment.sync {
        Some(sync) if sync.quorum.is_some() => vec![(false, Vec::new())],
        Some(sync) => {
            let standbys = sync.standbys.iter().filter(|name| *name != "*").cloned().collect();
            vec![(true, standbys)]
        }
        None if attempt.moment.is_asynchronous(attempt.time()) => vec![(false, Vec::new())],
        None => {
            let mut states = Vec::new();
            if known.by_priority != Some(true) {
                states.push((false, Vec::new()));
            }
            if known.by_priority != Some(false) {
                states.push((true, Vec::new()));
                let leader = attempt.leader();
                let standbys = members.iter().filter(|name| Some(name.as_str()) != leader);
                states.extend(standbys.map(|name| (true, vec![name.clone()])));
            }
            states
        }
    }
}

fn cluster(leader: Option<String>, members: &[String], sync: SyncState, behaviours: Behaviours) -> Cluster {
    let member = |name: &String| Member {
        api_url: Some("http://localhost:8008/patroni".to_owned()),
        ..Member::load(name, "{}", None, behaviours)
    };
    Cluster {
        initialize: None,
        leader,
        last_lsn: 0,
        members: members.iter().map(member).collect(),
        failover: None,
        sync,
        timeline: 1,
        switchpoints: Default::default(),
        malformed_history: None,
        failsafe: None,
    }
}
