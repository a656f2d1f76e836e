//! Words for what a diagnosis finds: causes, ways out, and what settles the rest.

use crate::decision::prediction::Gate;
use crate::diagnosis::cause::Cause;
use crate::diagnosis::chain::Explanation;
use crate::diagnosis::{Action, Check, Incident, Open, Outcome, Possible};
use crate::evidence::UNNAMED;
use crate::model::cluster::Limitation;
use crate::model::message::Message;
use crate::parse::citus_command::with_group;
use crate::parse::log::Stamp;
use crate::parse::shell::quoted;
use crate::report::terminal::listed;
use crate::report::words::gate as gate_words;
use crate::report::words::step::limitation;
use crate::report::words::ways;

/// The causes of an incident that its chain does not state.
fn own_causes<'i>(incident: &'i Incident, explanation: &'i Explanation) -> impl Iterator<Item = &'i Cause> {
    let is_in_chain = |cause: &&Cause| {
        !explanation.chain.is_empty() && matches!(cause, Cause::Finding { .. } | Cause::StrictWithoutStandby)
            || explanation.has_root_cause() && matches!(cause, Cause::Request(_) | Cause::NoSyncStandby)
    };
    incident.causes.iter().filter(move |cause| !is_in_chain(cause))
}

/// `34 s`, `5 min` or `3 h`.
pub fn duration(milliseconds: i64) -> String {
    match (milliseconds + 500) / 1000 {
        0 => "less than 1 s".to_owned(),
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ ..7200 => format!("{} min", (seconds + 30) / 60),
        seconds => format!("{} h", (seconds + 1800) / 3600),
    }
}

/// Why it failed beside its chain, a sentence each.
pub fn causes(incident: &Incident, explanation: &Explanation) -> Vec<String> {
    let mut causes: Vec<String> = own_causes(incident, explanation).filter_map(of).collect();
    if let Some(prediction) = incident.prediction.as_ref().filter(|it| causes.is_empty() || !it.question.is_request()) {
        let decisive = prediction.evaluation.gates.iter().find(|gate| Some(gate.gate) == prediction.evaluation.gate);
        causes.extend(decisive.map(|gate| gate_words::because(gate, &prediction.seen)));
    }
    causes
}

/// Whether the reason why nobody took over comes before the chain, which then shows only how the leader was lost.
pub fn is_race_first(incident: &Incident) -> bool {
    let is_obstacle = |cause: &Cause| {
        matches!(
            cause,
            Cause::Lags { .. }
                | Cause::CheckpointInNextSegment(_)
                | Cause::TimelineBehind { .. }
                | Cause::Watchdog(_)
                | Cause::Limited { .. }
                | Cause::Paused
        )
    };
    incident.gate == Some(Gate::Race) && incident.causes.iter().any(is_obstacle)
}

/// Whether two incidents read the same but for their time.
pub fn is_same(one: (&Incident, &Explanation), other: (&Incident, &Explanation)) -> bool {
    let read = |(incident, explanation): (&Incident, &Explanation)| {
        let codes: Vec<String> = explanation.chain.iter().map(|link| link.code.clone()).collect();
        // Without a time it is no repetition, but another setting or member.
        let untimed = explanation.chain.first().filter(|_| incident.time.is_none()).map(|link| link.message.clone());
        (
            outcome(incident, explanation),
            incident.gate,
            incident.answer.clone(),
            subject(incident, explanation),
            causes(incident, explanation),
            codes,
            untimed,
        )
    };
    read(one) == read(other)
}

/// How it ended, in a word.
pub fn outcome(incident: &Incident, explanation: &Explanation) -> &'static str {
    match incident.outcome {
        _ if explanation.is_ongoing => "ONGOING",
        Outcome::Accepted if !incident.is_requested() && !explanation.is_routine => "UNPLANNED",
        Outcome::Accepted if !explanation.chain.is_empty() && !explanation.is_routine => "RECOVERED",
        Outcome::Accepted if incident.winner.is_some() => "DONE",
        Outcome::Accepted => "ACCEPTED",
        Outcome::Refused => "REFUSED",
        Outcome::Failed if incident.is_requested() => "FAILED",
        Outcome::Failed => "RECOVERED",
        Outcome::Unknown => "UNKNOWN",
    }
}

/// What a refusal by Patroni means, or the refusal itself.
fn refusal(message: &str) -> String {
    let known = Message::within(message).first().and_then(|message| message.explanation());
    let meaning = known.map_or_else(|| format!("\"{message}\""), |known| known.meaning.replace('`', ""));
    format!("the request is wrong by itself: {}", meaning.trim_end_matches('.'))
}

fn name(name: &Option<String>) -> &str {
    name.as_deref().unwrap_or("the candidate")
}

/// `None`: a cause page has the sentence.
fn of(cause: &Cause) -> Option<String> {
    Some(match cause {
        Cause::Request(answer) => refusal(answer),
        Cause::OtherLeader { named, leader } => {
            let named = named.as_deref().unwrap_or("another member");
            match leader {
                Some(leader) => format!("the request names {named} as the leader, but {leader} is"),
                None => format!("the request names {named} as the leader, which it is not"),
            }
        }
        Cause::AlreadyLeader(candidate) => format!("{} is already the leader", name(candidate)),
        Cause::PausedWithoutCandidate => {
            "the cluster is paused: a switchover then requires a candidate, and cannot be scheduled".to_owned()
        }
        Cause::NoSuchMember(candidate) => format!("{} is no member of the cluster at that moment", name(candidate)),
        Cause::NotSync { candidate, sync, is_failover } => not_sync(name(candidate), sync.as_ref(), *is_failover),
        Cause::NoSyncStandby => "synchronous_mode is on, and there is no synchronous standby".to_owned(),
        Cause::NoOtherMember => "no other member can be queried".to_owned(),
        Cause::Limited { member, limitation } => limited(name(member), *limitation),
        Cause::AddressLeadsElsewhere { member, url, answered_by } => match answered_by {
            Some(other) => format!(
                "the address of {member}, {url}, leads to {other}: its answer was taken for that of {member}, and a primary counts as \
                 being infinitely far behind"
            ),
            None => format!(
                "the address of {member}, {url}, leads to a primary, which {member} is not: a primary counts as being infinitely far \
                 behind"
            ),
        },
        Cause::TimelineBehind { member, timeline, cluster_timeline } => format!(
            "{member} is on timeline {timeline}, the cluster on timeline {cluster_timeline}: {member} has not followed a former \
             failover"
        ),
        Cause::Lags { member, allowed_bytes } => {
            let allowed = allowed_bytes.map(|bytes| format!(" ({bytes} bytes)")).unwrap_or_default();
            format!("{member} lags behind the leader by more than maximum_lag_on_failover{allowed}")
        }
        Cause::CheckpointInNextSegment(release) => format!(
            "after a clean stop with archive_mode on, {} compares replicas with a checkpoint at the start of a new WAL segment: all \
             seem to lag by up to 16 MiB, although none lacks a commit; fixed in 2.1.0",
            release.map_or("a release before 2.1.0".to_owned(), |release| format!("Patroni {release}"))
        ),
        Cause::NamedCandidateInQuorumMode(candidate) => format!(
            "a leader with Patroni 4.0.5 refuses every named candidate in quorum mode: it counts the votes of {} alone and compares \
             them with the quorum; fixed in 4.0.6",
            name(candidate)
        ),
        Cause::QuorumMissed(quorum) => format!(
            "fewer members are healthy than the quorum in /sync requires{}",
            quorum.as_ref().map(|quorum| format!(" ({quorum})")).unwrap_or_default()
        ),
        Cause::NotAllowed(answer) => format!("the REST API does not accept the client: \"{answer}\""),
        Cause::DcsRefusesRequest => "the request could not be written to the DCS".to_owned(),
        Cause::SlowShutdown { leader, seconds, waited_seconds } => {
            let took = seconds.map(|seconds| format!(" took {seconds:.0} s")).unwrap_or(" takes long".to_owned());
            format!(
                "the shutdown of PostgreSQL on {}{took}; the REST API waits {waited_seconds} s for a new leader, then reports that the \
                 status is unknown, which is no failure",
                leader.as_deref().unwrap_or("the leader")
            )
        }
        Cause::Paused => "the cluster is paused: no member takes over".to_owned(),
        Cause::Watchdog(reason) => format!(
            "the watchdog is required (watchdog.mode: required) and cannot be used{}",
            reason.as_ref().map(|reason| format!(": {}", reason.trim_matches('\''))).unwrap_or_default()
        ),
        Cause::OtherAhead(member) => format!("{member} has more WAL"),
        Cause::PrimaryAlive(member) => format!("{member} still runs as a primary"),
        Cause::NotReady(node) => format!(
            "{} does not take part in the race while Patroni restarts, rewinds or copies its PostgreSQL",
            node.as_deref().unwrap_or("the node")
        ),
        Cause::Finding { code, message, .. } => format!("{message} ({code})"),
        Cause::StrictWithoutStandby => {
            "synchronous_mode_strict is on and there is no synchronous standby: every commit waits for one".to_owned()
        }
        _ => return None,
    })
}

fn not_sync(candidate: &str, sync: Option<&crate::evidence::log::moment::Sync>, is_failover: bool) -> String {
    let standbys = match sync {
        Some(sync) if sync.standbys.is_empty() => ": there was none".to_owned(),
        Some(sync) => {
            let since = sync.since.map(|since| format!(" (since {since})")).unwrap_or_default();
            format!(": that was {}{since}", listed(&sync.standbys))
        }
        None => String::new(),
    };
    let release = if is_failover { "; releases before 3.2.0 refuse a failover to any other member, too" } else { "" };
    format!("{candidate} was not a synchronous standby at that moment{standbys}{release}")
}

fn limited(member: &str, why: Limitation) -> String {
    match why {
        Limitation::NotReachable => format!("the leader could not reach the REST API of {member}"),
        Limitation::NotWatchdogCapable => format!("the watchdog of {member} is required and does not work"),
        Limitation::NotAllowedToPromote => format!("{member}: {}", limitation(why)),
    }
}

/// What can be done, one sentence each.
pub fn ways_out(
    incident: &Incident,
    explanation: &Explanation,
    scope: Option<&str>,
    group: Option<u32>,
) -> Vec<String> {
    let scope = scope.unwrap_or(UNNAMED);
    let mut found: Vec<String> =
        own_causes(incident, explanation).flat_map(|cause| ways_after(cause, incident, scope)).collect();
    for way in incident.prediction.iter().flat_map(|prediction| &prediction.ways) {
        let command = ways::command(&way.measure, scope, group).map(|it| format!(": {it}")).unwrap_or_default();
        found.push(format!("{}{command}", ways::what(way)));
    }
    let mut known = std::collections::HashSet::new();
    found.iter().map(|way| with_group(way, scope, group)).filter(|way| known.insert(way.clone())).collect()
}

fn ways_after(cause: &Cause, incident: &Incident, scope: &str) -> Vec<String> {
    let (scope, leader) = (quoted(scope), quoted(incident.leader.as_deref().unwrap_or("LEADER")));
    let switchover = format!("patronictl switchover {scope} --leader {leader}");
    match cause {
        Cause::OtherLeader { leader: Some(leader), .. } => {
            vec![format!("name the present leader: patronictl switchover {scope} --leader {}", quoted(leader))]
        }
        Cause::OtherLeader { .. } | Cause::NoSuchMember(_) => vec![format!("check the names: patronictl list {scope}")],
        Cause::PausedWithoutCandidate => {
            vec![format!("name a candidate: {switchover} --candidate NODE"), format!("patronictl resume {scope}")]
        }
        Cause::NotSync { sync, is_failover, .. } => {
            let standby = sync.as_ref().and_then(|sync| sync.standbys.first()).filter(|name| *name != "*");
            let to_standby = standby
                .map(|it| format!("switch over to the synchronous standby: {switchover} --candidate {}", quoted(it)));
            let failover = match is_failover {
                true => "upgrade Patroni on the leader to 3.2.0 or newer, which allows the failover".to_owned(),
                false => format!(
                    "from 3.2.0 on, accept the possible loss of commits: patronictl failover {scope} --candidate {}",
                    quoted(incident.candidate.as_deref().unwrap_or("NODE"))
                ),
            };
            let off =
                format!("turn synchronous_mode off first: patronictl edit-config {scope} -s synchronous_mode=false");
            to_standby.into_iter().chain([failover, off]).collect()
        }
        Cause::NoSyncStandby if incident.causes.len() == 1 => {
            vec!["start a standby, and repeat the request once it is synchronous".to_owned()]
        }
        Cause::StrictWithoutStandby => vec![
            "start a standby, and wait until it streams".to_owned(),
            format!(
                "let commits continue without one: patronictl edit-config {scope} -s synchronous_mode_strict=false"
            ),
        ],
        Cause::Limited { member, limitation } => vec![match limitation {
            Limitation::NotReachable => {
                format!("check network, firewall and restapi.connect_address of {}", name(member))
            }
            Limitation::NotWatchdogCapable => format!("repair the watchdog device on {}", name(member)),
            Limitation::NotAllowedToPromote => {
                format!(
                    "remove the tag nofailover, or failover_priority 0, of {}; then patronictl reload {scope}",
                    name(member)
                )
            }
        }],
        Cause::AddressLeadsElsewhere { member, .. } => vec![format!(
            "set restapi.connect_address in patroni.yml of {member} to an address that only {member} has, then patronictl reload \
             {scope} {}",
            quoted(member)
        )],
        Cause::TimelineBehind { member, .. } => vec![
            format!(
                "wait for one minute, and read PostgreSQL's log on {member}: it follows the new timeline by itself if it can"
            ),
            reinit("if it stays behind", &scope, member),
        ],
        Cause::Lags { member, .. } if incident.gate == Some(Gate::Race) => vec![
            format!(
                "start {}: it has the WAL that {member} lacks",
                incident.leader.as_deref().filter(|leader| leader != member).unwrap_or("the former leader")
            ),
            format!(
                "if that node is lost, accept the loss of those commits: patronictl failover {scope} --candidate {}",
                quoted(member)
            ),
        ],
        Cause::Lags { member, .. } => vec![
            format!("wait until {member} has caught up: patronictl list {scope}"),
            format!(
                "if no other member can lead, accept the loss of the commits that it lacks: patronictl failover {scope} --candidate {}",
                quoted(member)
            ),
        ],
        Cause::CheckpointInNextSegment(_) => vec![
            format!("patronictl failover {scope} --candidate {}", quoted(replica(incident))),
            format!(
                "a limit above one WAL segment: patronictl edit-config {scope} -s maximum_lag_on_failover=33554432"
            ),
            "upgrade Patroni to 2.1.0 or newer".to_owned(),
        ],
        Cause::NamedCandidateInQuorumMode(_) => vec![
            format!("switch over without a candidate: {switchover}"),
            format!(
                "patronictl edit-config {scope} -s synchronous_node_count=2, and wait until the quorum in /sync is 0"
            ),
            "upgrade Patroni on the leader to 4.0.6 or newer".to_owned(),
        ],
        Cause::SlowShutdown { .. } if incident.outcome != Outcome::Accepted => {
            vec!["wait: the switchover continues by itself; change nothing on the candidate".to_owned()]
        }
        Cause::Paused => vec![format!("patronictl resume {scope}")],
        Cause::Watchdog(_) => {
            vec!["give Patroni access to the watchdog device, or set watchdog.mode to automatic".to_owned()]
        }
        Cause::Finding { help, .. } => help.iter().cloned().collect(),
        Cause::NotAllowed(_) => vec![
            "send the user and password of restapi.authentication. patronictl does that if its own file has them, under restapi or ctl"
                .to_owned(),
        ],
        _ => Vec::new(),
    }
}

/// The last resort for a replica. `scope` is already quoted.
fn reinit(condition: &str, scope: &str, member: &str) -> String {
    format!(
        "{condition}: patronictl reinit {scope} {} deletes its data directory, with any commits that only it has, and copies the leader's",
        quoted(member)
    )
}

/// What keeps it from happening again, one sentence each.
pub fn prevention(incident: &Incident) -> Vec<String> {
    let of_cause = |cause: &Cause| match cause {
        Cause::StrictWithoutStandby if incident.causes.len() == 1 => {
            Some("keep one more standby than synchronous_node_count")
        }
        Cause::AddressLeadsElsewhere { .. } => {
            Some("run patrolint check on the files of all nodes before they are deployed")
        }
        _ => None,
    };
    let of_gate = || match incident.gate? {
        Gate::Leader => Some("before the next attempt run patrolint predict with --online"),
        Gate::Race => Some("monitor patrolint quorum --online --require 1, which fails while no member can take over"),
        Gate::Ctl | Gate::Api => None,
    };
    let found: std::collections::BTreeSet<&str> = incident.causes.iter().filter_map(of_cause).collect();
    found.is_empty().then(of_gate).flatten().into_iter().chain(found).map(str::to_owned).collect()
}

/// A replica that is concerned.
fn replica(incident: &Incident) -> &str {
    incident.nodes.iter().find(|node| Some(*node) != incident.leader.as_ref()).map_or("NODE", String::as_str)
}

/// What remains possible.
pub fn possible(open: &Open) -> String {
    match &open.cause {
        Possible::Cause(cause) => of(cause).unwrap_or_default(),
        Possible::ShutdownHeldUp => {
            "what delayed the shutdown: a logical walsender that did not catch up, an archive_command with a backlog, or the checkpoint"
                .to_owned()
        }
        Possible::Scheduled => "it was accepted, and is scheduled".to_owned(),
        Possible::LeaderRefuses => {
            "what the leader found wrong: lag, timeline, an unreachable REST API, a tag, or the quorum".to_owned()
        }
        Possible::LeaderLost => {
            "why the former leader was lost: its host, its network, PostgreSQL, or Patroni itself".to_owned()
        }
        Possible::NobodyRaces => "why no member takes the leader key: lag, timeline, a tag, /sync, or a pause".to_owned(),
        Possible::NotInSync => {
            "a reason that Patroni does not log: with synchronous_mode the node is not in /sync or lacks votes, with failsafe_mode it is not \
             in /failsafe".to_owned()
        }
        Possible::Origin => "how it came about".to_owned(),
        Possible::Unknown => "what came of it".to_owned(),
    }
}

/// The command that shows whether something is so.
pub fn check(check: &Check, scope: Option<&str>) -> String {
    let scope = quoted(scope.unwrap_or(UNNAMED));
    let on = |node: &Option<String>| node.as_ref().map(|node| format!("on {node}: ")).unwrap_or_default();
    match check {
        Check::Ask { url, from } => format!("{}curl -s {}", on(from), quoted(url)),
        Check::Log { node, at } => format!("{}journalctl -u patroni{}", on(node), around(*at)),
        Check::PostgresqlLog(node) => {
            format!("{}journalctl -u patroni -n 200, and the newest file in PostgreSQL's log_directory", on(node))
        }
        Check::Archiver(node) => {
            format!("{}psql -c 'SELECT * FROM pg_stat_archiver', and PostgreSQL's log at that time", on(node))
        }
        Check::ControlData(node) => format!("{}pg_controldata DATA_DIRECTORY", on(node)),
        Check::Configuration => format!("patronictl show-config {scope}"),
        Check::List => format!("patronictl list {scope} -e, and the answer that the caller got"),
    }
}

/// Options of journalctl for what led to something at a time.
fn around(at: Option<Stamp>) -> String {
    const SECONDS_BEFORE: i64 = 120;
    at.and_then(|at| at.before(SECONDS_BEFORE)).map(|since| format!(" --since '{since}'")).unwrap_or_default()
}

/// What was tried or happened, in a few words: `switchover pg1 → pg2`.
pub fn subject(incident: &Incident, explanation: &Explanation) -> String {
    // What the user sees is the last symptom that goes on.
    let seen = explanation.chain.iter().max_by_key(|link| (link.is_ongoing, link.is_symptom));
    let state = seen.map(|link| {
        format!("{}{}", link.member.as_ref().map(|member| format!("{member}: ")).unwrap_or_default(), link.title)
    });
    let is_change = incident.winner.is_some() || incident.gate.is_some() || incident.is_requested();
    match state {
        Some(state) if !is_change => state,
        Some(state) if seen.is_some_and(|link| link.is_ongoing) && !is_race_first(incident) => {
            format!("{}; {state}", change(incident))
        }
        _ => change(incident),
    }
}

fn change(incident: &Incident) -> String {
    let leader = incident.leader.as_deref();
    let to = incident.candidate.as_deref().or(incident.winner.as_deref());
    let node = incident.nodes.first().map(|node| format!(" of {node}")).unwrap_or_default();
    match incident.action {
        Action::Switchover | Action::Failover => {
            let target = to.map(|to| format!(" → {to}")).unwrap_or_default();
            let source = leader.map(|name| format!(" {name}")).unwrap_or_default();
            let is_scheduled = incident.evidence.iter().any(|line| line.text.starts_with("Manual scheduled "));
            let reason = if is_scheduled { ", which was scheduled for this time" } else { "" };
            format!("{}{source}{target}{reason}", action(incident.action))
        }
        Action::Demotion => format!("demotion{}", leader.map(|name| format!(" of {name}")).unwrap_or_default()),
        Action::Join if node.is_empty() => "return of a replica to the cluster".to_owned(),
        Action::Join => format!("return{node} to the cluster"),
        Action::Loop => format!("HA loop{node}"),
        Action::Outage if incident.nodes.is_empty() => "connection to the DCS".to_owned(),
        Action::Outage => format!("connection of {} to the DCS", listed(&incident.nodes)),
        Action::Write => format!("commits{}", leader.map(|name| format!(" on {name}")).unwrap_or_default()),
    }
}

/// Who refused.
pub fn gate(gate: Gate) -> &'static str {
    match gate {
        Gate::Ctl => "by patronictl",
        Gate::Api => "by the REST API",
        Gate::Leader => "by the leader",
        Gate::Race => "no member took over",
    }
}

/// The name of an action for programs.
pub fn action(action: Action) -> &'static str {
    match action {
        Action::Switchover => "switchover",
        Action::Failover => "failover",
        Action::Demotion => "demotion",
        Action::Join => "join",
        Action::Loop => "loop",
        Action::Outage => "outage",
        Action::Write => "write",
    }
}
