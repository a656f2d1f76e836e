//! What the REST API must have answered to a request that the leader never took up: its log holds the request, and no answer.
//!
//! Every state of the cluster that the lines allow is given to the decision of each release in question; what all come to is the answer.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_decision::api::{ApiOutcome, Kind, UNREADABLE_SCHEDULE, do_post_failover};
use patrolint_decision::view::View;
use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::cluster::{
    Answers, Cluster, LocalState, Member, MemberStatus, ReportedTimeline, Restriction, Silence, SyncKey, SyncState,
    Tags,
};
use patrolint_model::config::global::GlobalConfig;

use crate::diagnosis::leader_change::attempt::Attempt;
use crate::history::History;
use crate::ticket::facts::Facts;

/// Stands for a leader whose name no line shows.
const OTHER: &str = "?";

/// What the REST API can have answered: each different answer once. None: the lines contradict each other.
pub(super) fn possible_answers(attempt: &Attempt<'_>, history: &History, facts: &Facts<'_>) -> Vec<(u16, String)> {
    // The REST API does not look at the state of its own process.
    let (asked, local, mut answers, mut found) =
        (asked(attempt), LocalState::default(), Answers::default(), Vec::new());
    asked.iter().for_each(|(name, status)| answers.set(name, status.clone()));
    let now = attempt.time().map_or(0.0, |time| time.seconds());
    let site = attempt.tried.request.site.as_deref();
    let releases = facts.releases_of(attempt.leader()).into_iter().map(Behaviours::of);
    for behaviours in releases.filter(|it| site.is_none() || it.has(Behaviour::Sites)) {
        let mut states = states(attempt, history, behaviours, facts.config().map(|config| config.synchronous_mode));
        if let Some(site) = site {
            states = states.iter().flat_map(|state| with_possible_sites(state, site, &asked, facts)).collect();
        }
        for (cluster, config) in &states {
            let view = View {
                name: "",
                behaviours,
                cluster,
                config,
                old_cluster: cluster,
                local: &local,
                answers: &answers,
                now,
            };
            let decision =
                do_post_failover(&view, attempt.tried.kind.unwrap_or(Kind::Switchover), &attempt.tried.request);
            let queried = BTreeSet::from_iter(decision.asked.iter().map(|(name, _)| name));
            let answer = match decision.outcome {
                ApiOutcome::Refuses { status, body } if queried.into_iter().eq(asked.keys()) => (status, body),
                ApiOutcome::Schedules if asked.is_empty() => (202, "Switchover scheduled".to_owned()),
                _ => continue,
            };
            if !found.contains(&answer) {
                found.push(answer);
            }
        }
    }
    // Patroni logs a time that it cannot read. Source: patroni/api.py, `RestApiHandler.parse_schedule`, 4.0.5.
    found.retain(|(_, body)| body != UNREADABLE_SCHEDULE || attempt.line("patroni.scheduled_time_invalid").is_some());
    found
}

/// The members that were queried before the leader could take up the request, with what is wrong with each.
pub(super) fn asked<'a>(attempt: &Attempt<'a>) -> BTreeMap<&'a str, MemberStatus> {
    let mut asked = BTreeMap::new();
    for (line, name) in attempt.lines.iter().filter_map(|line| Some((line, line.field("member")?))) {
        if line.is("patroni.member_silent") {
            asked.insert(name, MemberStatus::Unreachable(Silence::NoAnswer));
        } else if line.is("patroni.member_answered") {
            // The paste can have cut the response short. If Patroni could not read it, it logs a failed request next.
            let (nofailover, watchdog_failed) =
                line.reported.as_ref().map_or((false, false), |it| (it.nofailover, it.watchdog_failed));
            asked.entry(name).or_insert(reachable(nofailover, watchdog_failed));
        }
    }
    asked
}

fn reachable(nofailover: bool, watchdog_failed: bool) -> MemberStatus {
    MemberStatus::Reachable {
        in_recovery: true,
        wal_position: 0,
        replayed: 0,
        timeline: ReportedTimeline::Known(1),
        tags: Ok(Tags::default().with(Restriction::NoFailover, nofailover)),
        site: None,
        watchdog_failed,
    }
}

/// All states that the lines allow. `is_by_priority` says whether the configuration has synchronous mode without a quorum.
fn states(
    attempt: &Attempt<'_>,
    history: &History,
    behaviours: Behaviours,
    is_by_priority: Option<bool>,
) -> Vec<(Cluster, GlobalConfig)> {
    let (known, request) = (attempt.known_leader.as_deref(), &attempt.tried.request);
    let logged = attempt.time().into_iter().flat_map(|time| history.loops.members_at(time.micros()));
    let certain = BTreeSet::from_iter(logged.chain(asked(attempt).into_keys()).chain(known));
    let with_candidate = certain.iter().copied().chain(request.candidate()).collect();
    // Without a line that shows the leader it may be the one in the request, or not.
    let leaders = known.map_or_else(|| request.leader().into_iter().chain([OTHER]).collect(), |leader| vec![leader]);
    let pauses = attempt.is_paused.map_or(vec![false, true], |paused| vec![paused]);
    let mut states = Vec::new();
    for members in BTreeSet::from([certain, with_candidate]) {
        for standbys in possible_standbys(attempt, history, is_by_priority, &members) {
            for (paused, leader) in
                pauses.iter().flat_map(|paused| leaders.iter().map(move |leader| (*paused, *leader)))
            {
                let mut config = GlobalConfig::read(None, behaviours);
                (config.paused, config.synchronous_mode) = (paused, standbys.is_some());
                let key = standbys.clone().map(|names| SyncKey {
                    leader: leader.to_owned(),
                    sync_standby: Some(names),
                    quorum: None,
                });
                let sync = key.map_or(SyncState::missing(behaviours), |key| SyncState::of(&key, behaviours));
                states.push((cluster(Some(leader.to_owned()), &members, sync, behaviours), config));
            }
        }
    }
    states
}

/// A state for each way in which the members can belong to the requested site. Those that were queried do, and the others all or none.
fn with_possible_sites(
    (cluster, config): &(Cluster, GlobalConfig),
    site: &str,
    asked: &BTreeMap<&str, MemberStatus>,
    facts: &Facts<'_>,
) -> [(Cluster, GlobalConfig); 3] {
    [(false, false), (true, false), (true, true)].map(|(has_leader, has_others)| {
        let placed = |member: &Member| {
            let is_leader = cluster.leader.as_ref() == Some(&member.name);
            let is_assumed_in_site = if is_leader { has_leader } else { has_others };
            let is_in_site = is_assumed_in_site || asked.contains_key(member.name.as_str());
            let site = facts.site(&member.name).or(is_in_site.then_some(site));
            Member { site: site.map(str::to_owned), ..member.clone() }
        };
        (Cluster { members: cluster.members.iter().map(placed).collect(), ..cluster.clone() }, config.clone())
    })
}

/// The values that `sync_standby` can have had. `None` stands for a mode in which the REST API does not look at it.
fn possible_standbys(
    attempt: &Attempt<'_>,
    history: &History,
    is_by_priority: Option<bool>,
    members: &BTreeSet<&str>,
) -> Vec<Option<String>> {
    match attempt.sync {
        Some((_, Some(sync))) if sync.quorum.is_some() => vec![None],
        Some((_, Some(sync))) => vec![Some(sync.standbys.join(",").replace('*', ""))],
        // A leader sets up synchronous replication in its first loops, if it does at all.
        Some((promotion, None)) if !attempt.lines[0].is_within(2 * history.timing.next_loop(), promotion) => vec![None],
        _ => {
            let standbys = members.iter().copied().filter(|name| Some(*name) != attempt.leader());
            let all = [None].into_iter().chain([""].into_iter().chain(standbys).map(|name| Some(name.to_owned())));
            all.filter(|names| is_by_priority.is_none_or(|is_on| is_on == names.is_some())).collect()
        }
    }
}

fn cluster(leader: Option<String>, members: &BTreeSet<&str>, sync: SyncState, behaviours: Behaviours) -> Cluster {
    let member = |name: &&str| Member {
        api_url: Some("http://localhost:8008/patroni".to_owned()),
        ..Member::load(name, "{}", None, behaviours)
    };
    Cluster { leader, members: members.iter().map(member).collect(), sync, timeline: 1, ..Cluster::default() }
}
