//! Words for what a diagnosis finds: the headline, the causes, what to do, and what is still unknown.

use crate::decision::prediction::Gate;
use crate::decision::prediction::measure::Measure;
use crate::decision::prediction::ways::Way;
use crate::diagnosis::cause::{Cause, UNNAMED_MEMBER};
use crate::diagnosis::chain::ClusterName;
use crate::diagnosis::chain::{Advice, ChainLink, Explanation};
use crate::diagnosis::{Action, Incident, Open, Outcome, Possible};
use crate::evidence::UNNAMED;
use crate::logs::message::Message;
use crate::model::cluster::Limitation;
use crate::model::command::with_group;
use crate::parse::shell::quoted;
use crate::words::gate as gate_words;
use crate::words::inquiry::{command, inquiry};
use crate::words::phrase::{listed, size};
use crate::words::{refusal, ways};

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
    if let Some(found) = explanation.refusal.as_deref().filter(|found| !found.is_only_invalid()) {
        // Until every member is accounted for, what blocks one of them is not the cause.
        return if found.is_decided() { refusal::causes(found) } else { Vec::new() };
    }
    let sentence_of = |cause: &Cause| match cause {
        Cause::Lags { member, .. } if can_have_wrong_address(incident, member) => Some(format!(
            "The leader rejected {member}, because the response from its REST address showed more lag than \
             maximum_lag_on_failover allows."
        )),
        _ => of(cause),
    };
    let mut causes: Vec<String> = own_causes(incident, explanation).filter_map(sentence_of).collect();
    if let Some(prediction) = incident.prediction.as_ref().filter(|it| causes.is_empty() || !it.question.is_request()) {
        let decisive = prediction.evaluation.gates.iter().find(|gate| Some(gate.gate) == prediction.evaluation.gate);
        causes.extend(decisive.map(|gate| sentence(&gate_words::because(gate, &prediction.seen))));
    }
    causes
}

/// Whether a member's logged lag can also come from an address that leads to the leader.
fn can_have_wrong_address(incident: &Incident, name: &str) -> bool {
    let mut possible = incident.open.iter().map(|open| &open.cause);
    possible.any(|it| matches!(it, Possible::Cause(Cause::AddressLeadsElsewhere { member, .. }) if member == name))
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
        let error = explanation.chain.first().and_then(repeated_error).map(str::to_owned);
        (
            error,
            outcome(incident, explanation),
            incident.gate,
            incident.answer.clone(),
            subject(incident, explanation),
            causes(incident, explanation),
            codes,
            untimed,
            explanation.cluster.clone(),
        )
    };
    read(one) == read(other)
}

pub(crate) const UNKNOWN_OUTCOME: &str = "UNDETERMINED";

/// How it ended, in a word.
pub fn outcome(incident: &Incident, explanation: &Explanation) -> &'static str {
    match incident.outcome {
        _ if explanation.listed_leader.is_some() => "FAILED",
        _ if explanation.is_ongoing => "ONGOING",
        _ if explanation.is_unconfirmed => UNKNOWN_OUTCOME,
        Outcome::Accepted if !incident.is_requested() && !explanation.is_routine => "UNPLANNED",
        Outcome::Accepted if !explanation.chain.is_empty() && !explanation.is_routine => "RECOVERED",
        Outcome::Accepted if incident.winner.is_some() => "DONE",
        Outcome::Accepted => "ACCEPTED",
        Outcome::Refused => "REFUSED",
        Outcome::Failed if incident.is_requested() => "FAILED",
        Outcome::Failed => "RECOVERED",
        Outcome::Unknown => UNKNOWN_OUTCOME,
    }
}

/// A clause with a full stop, and with a capital unless it may begin with the name of a member or a setting.
fn sentence(clause: &str) -> String {
    const OPENINGS: [&str; 19] = [
        "bring", "fail", "resume", "a", "add", "an", "check", "if", "no", "on", "remove", "run", "set", "start",
        "switch", "the", "there", "upgrade", "wait",
    ];
    let mut text = clause.to_owned();
    if clause.split_once(' ').is_some_and(|(first, _)| OPENINGS.contains(&first)) {
        text[..1].make_ascii_uppercase();
    }
    if text.ends_with(['.', '?', ';']) { text } else { text + "." }
}

/// What a refusal by Patroni means, or the refusal itself.
fn invalid_request(message: &str) -> String {
    match Message::within(message).first().and_then(|message| message.explanation()) {
        Some(known) => format!("The request was not valid. {}", sentence(&known.meaning.replace('`', ""))),
        None => format!("The request was rejected before it reached the leader: \"{message}\"."),
    }
}

fn name(name: &Option<String>) -> &str {
    name.as_deref().unwrap_or("the candidate")
}

/// `None`: a cause page has the sentence.
fn of(cause: &Cause) -> Option<String> {
    Some(sentence(&match cause {
        Cause::Request(answer) => invalid_request(answer),
        Cause::OtherLeader { named, leader } => {
            let named = named.as_deref().unwrap_or("another member");
            match leader {
                Some(leader) => format!("The request named {named} as the leader, but the leader was {leader}."),
                None => format!("The request named {named} as the leader, but that member was not the leader."),
            }
        }
        Cause::AlreadyLeader(candidate) => format!("{} was already the leader.", name(candidate)),
        Cause::PausedWithoutCandidate => {
            "The cluster was paused. In a paused cluster, a switchover needs a candidate and cannot be scheduled."
                .to_owned()
        }
        Cause::NoSuchMember(candidate) => format!("{} was not a member of the cluster at that time.", name(candidate)),
        Cause::NotSync { candidate, sync, is_failover } => not_sync(name(candidate), sync.as_ref(), *is_failover),
        Cause::NoSyncStandby => "synchronous_mode was on, but there was no synchronous standby.".to_owned(),
        Cause::NoOtherMember => "Patroni found no other member that it could query as a candidate.".to_owned(),
        Cause::Limited { member, limitation } => limited(name(member), *limitation),
        Cause::AddressLeadsElsewhere { member, url, answered_by } => format!(
            "The REST API address of {member}, {url}, leads to {} instead. Patroni took that response for {member}'s. It came \
             from a primary, which reports no replay position, so {member} seemed to lag too far behind.",
            answered_by.as_deref().unwrap_or("a primary")
        ),
        Cause::TimelineBehind { member, timeline, cluster_timeline } => format!(
            "{member} was on timeline {timeline} and the cluster on timeline {cluster_timeline}, because {member} had not \
             followed an earlier failover."
        ),
        Cause::Lags { member, allowed_bytes } => {
            let allowed = allowed_bytes.map(|bytes| format!(" ({})", size(bytes as f64))).unwrap_or_default();
            let member = if member == UNNAMED_MEMBER { "The member that wrote the log" } else { member };
            format!("{member} lags behind the leader by more than maximum_lag_on_failover{allowed}.")
        }
        Cause::CheckpointInNextSegment(release) => format!(
            "Because of a bug in Patroni {}, all replicas seemed to lag by up to 16 MiB, although they had every commit. After a \
             clean shutdown with archive_mode on, Patroni compares them with a checkpoint at the start of a new WAL segment. \
             This is fixed in 2.1.0.",
            release.map_or("before 2.1.0".to_owned(), |release| release.to_string())
        ),
        Cause::NamedCandidateInQuorumMode(candidate) => format!(
            "A bug in Patroni 4.0.5 makes the leader refuse every named candidate in quorum mode. It counts only the vote of {}, \
             which is not enough for the quorum. This is fixed in 4.0.6.",
            name(candidate)
        ),
        Cause::QuorumMissed(quorum) => format!(
            "Too few members were healthy to reach the quorum{} in the DCS key /sync.",
            quorum.as_ref().map(|quorum| format!(" ({quorum})")).unwrap_or_default()
        ),
        Cause::NotAllowed(answer) => format!("The REST API denied access, because {}.", denial(answer).0),
        Cause::DcsRefusesRequest => "Patroni could not write the request to the DCS.".to_owned(),
        Cause::SlowShutdown { leader, seconds, waited_seconds } => format!(
            "The shutdown of PostgreSQL on {} {}. The REST API waits only {waited_seconds} s for a new leader and then reports \
             that the status is unknown. That response does not mean a failure.",
            leader.as_deref().unwrap_or("the leader"),
            seconds.map_or("was slow".to_owned(), |seconds| format!("took {seconds:.0} s"))
        ),
        Cause::Paused => "The cluster was paused, so automatic failover was off.".to_owned(),
        Cause::Watchdog(reason) => format!(
            "watchdog.mode is set to required, but Patroni could not use the watchdog{}",
            reason.as_ref().map(|reason| format!(": {}", reason.trim_matches('\''))).unwrap_or_default()
        ),
        Cause::OtherAhead(member) => format!("{member} had more WAL, so a member behind it could not be promoted."),
        Cause::PrimaryAlive(member) => format!("{member} still reported itself as a primary."),
        Cause::NotReady(node) => format!(
            "{} could not join the leader race while Patroni was restarting, rewinding or reinitializing its PostgreSQL.",
            node.as_deref().unwrap_or("The node")
        ),
        Cause::Finding { code, message, .. } => format!("{message} ({code})"),
        Cause::StrictWithoutStandby => {
            "Commits block because synchronous_mode_strict is on and there is no synchronous standby.".to_owned()
        }
        _ => return None,
    }))
}

/// Why the REST API gives this response to a client, and what to do about it.
///
/// Source: patroni/api.py, `RestApiServer.check_access`, 2.0.0 to 4.1.5.
fn denial(answer: &str) -> (&'static str, &'static str) {
    match answer {
        "Access is denied" => (
            "the client's address is not in restapi.allowlist",
            "Send the request from an allowed host. Or add the client's address to restapi.allowlist on each member, and reload \
             Patroni.",
        ),
        "client certificate required" => (
            "restapi.verify_client requires a client certificate",
            "Send a certificate that restapi.cafile accepts. For patronictl, set ctl.certfile and ctl.keyfile.",
        ),
        "HTTP 403" => (
            "the client's address is not allowed, or it sent no certificate",
            "Check restapi.allowlist and restapi.verify_client on the member that got the request.",
        ),
        _ => (
            "the username and password were missing or wrong",
            "Send the username and password from restapi.authentication. patronictl sends them if they are in its own \
             configuration file, under restapi or ctl.",
        ),
    }
}

fn not_sync(candidate: &str, sync: Option<&crate::logs::moment::Sync>, is_failover: bool) -> String {
    let standbys = match sync {
        Some(sync) if sync.standbys.is_empty() => " The cluster had none.".to_owned(),
        Some(sync) => {
            let since = sync.since.map(|since| format!(" (since {since})")).unwrap_or_default();
            let were = if sync.standbys.len() == 1 { "standby was" } else { "standbys were" };
            format!(" The synchronous {were} {}{since}.", listed(&sync.standbys))
        }
        None => String::new(),
    };
    let version = if is_failover {
        " Before 3.2.0, Patroni refuses even a manual failover to an asynchronous replica."
    } else {
        ""
    };
    format!("{candidate} was not a synchronous standby at that time.{standbys}{version}")
}

fn limited(member: &str, why: Limitation) -> String {
    match why {
        Limitation::NotReachable => {
            format!("Patroni could not reach the REST API of {member}, or PostgreSQL was not running there.")
        }
        Limitation::NotWatchdogCapable => format!("The watchdog of {member} is required, but did not work."),
        Limitation::NotAllowedToPromote => {
            format!("{member} was not allowed to be promoted, because of its tag nofailover or failover_priority.")
        }
    }
}

/// What can be done, each action on one line with its command.
pub fn ways_out(
    incident: &Incident,
    explanation: &Explanation,
    scope: Option<&str>,
    group: Option<u32>,
) -> Vec<String> {
    remedies(incident, explanation, scope, group).iter().map(Advice::in_one_line).collect()
}

/// What can be done about the causes that the chain does not state.
pub fn remedies(
    incident: &Incident,
    explanation: &Explanation,
    scope: Option<&str>,
    group: Option<u32>,
) -> Vec<Advice> {
    // Nobody should be promoted once the cluster has a leader again.
    if explanation.has_leader_again {
        return Vec::new();
    }
    let scope = scope.unwrap_or(UNNAMED);
    let predicted = incident.prediction.as_ref().map_or(&[][..], |prediction| &prediction.ways);
    let (repairs, ways) = match explanation.refusal.as_deref() {
        Some(found) => (refusal::repairs(found, scope), found.ways.as_slice()),
        None => {
            let causes = own_causes(incident, explanation).filter(|it| predicted.is_empty() || !has_predicted_ways(it));
            let is_silent_race = incident.open.iter().any(|open| open.cause == Possible::NotInSync);
            let start = (is_silent_race && explanation.is_ongoing && !explanation.has_root_cause())
                .then(|| advice(refusal::START_FORMER_LEADER));
            (causes.flat_map(|cause| remedies_of(cause, incident, &quoted(scope))).chain(start).collect(), predicted)
        }
    };
    let advice_of = |way: &Way| {
        let mut sentences = vec![sentence(&ways::instruction(way))];
        if incident.is_requested() && way.measure.request().is_none() {
            sentences.push("Then try again.".to_owned());
        }
        sentences.extend(ways::risks(way).iter().map(|text| sentence(text)));
        if incident.gate == Some(Gate::Race) && !matches!(way.measure, Measure::BringBack(_)) {
            sentences.push(refusal::FENCE_FIRST.to_owned());
        }
        Advice { text: sentences.join(" "), run: ways::command(&way.measure, scope, group) }
    };
    // The ways are in the order of their risk, and a repair comes before those that lose commits.
    let (harmless, harmful) = ways.split_at(ways.partition_point(|way| way.risk() < 2));
    let pending =
        check_first(incident, explanation).map(|text| command(text, format!("patronictl list {}", quoted(scope))));
    let found =
        pending.into_iter().chain(harmless.iter().map(advice_of)).chain(repairs).chain(harmful.iter().map(advice_of));
    let aimed = |text: String| with_group(&text, scope, group);
    let found = found.map(|Advice { text, run }| Advice { text: aimed(text), run: run.map(aimed) });
    let mut known = std::collections::HashSet::new();
    found.filter(|advice| known.insert(advice.in_one_line())).collect()
}

/// Why to look at the cluster before acting, if the input leaves open who leads now.
fn check_first(incident: &Incident, explanation: &Explanation) -> Option<String> {
    if let Some(leader) = &explanation.listed_leader {
        return Some(format!(
            "Check whether the cluster has a leader now. The logs end without one, but the member list shows {leader}. If there \
             is a leader, promote nobody."
        ));
    }
    let is_pending = incident.outcome == Outcome::Unknown && incident.causes.is_empty() && incident.winner.is_none();
    let text = "Check who the leader is now, before you change anything. Patroni may still carry the request out.";
    is_pending.then(|| text.to_owned())
}

/// Whether the ways of a prediction replace the general advice on a cause.
fn has_predicted_ways(cause: &Cause) -> bool {
    let is_tag = matches!(cause, Cause::Limited { limitation: Limitation::NotAllowedToPromote, .. });
    is_tag || matches!(cause, Cause::NotSync { .. } | Cause::NamedCandidateInQuorumMode(_) | Cause::Lags { .. })
}

fn advice(text: impl Into<String>) -> Advice {
    Advice::from(text.into())
}

fn failover(scope: &str, candidate: &str) -> String {
    format!("patronictl failover {scope} --candidate {}", quoted(candidate))
}

fn edit_config(scope: &str, setting: &str) -> String {
    format!("patronictl edit-config {scope} -s {setting}")
}

/// `scope` is already quoted, here and in the functions that this one calls.
fn remedies_of(cause: &Cause, incident: &Incident, scope: &str) -> Vec<Advice> {
    let request = format!("patronictl switchover {scope}");
    match cause {
        Cause::OtherLeader { leader: Some(leader), .. } => {
            vec![command(format!("If {leader} should not stay the leader, repeat the request."), request)]
        }
        Cause::OtherLeader { .. } | Cause::NoSuchMember(_) => {
            vec![command("Check the member names, then repeat the request.", format!("patronictl list {scope}"))]
        }
        Cause::PausedWithoutCandidate => vec![
            command("Name a candidate.", format!("{request} --candidate NODE")),
            command("Or resume the cluster first, if the maintenance is over.", format!("patronictl resume {scope}")),
        ],
        Cause::NotSync { sync, is_failover, .. } => {
            let standby = sync.as_ref().and_then(|sync| sync.standbys.first()).filter(|name| *name != "*");
            let to_standby = standby.map(|it| {
                command("Switch over to the synchronous standby.", format!("{request} --candidate {}", quoted(it)))
            });
            let forced = if *is_failover {
                advice("To allow this failover, upgrade Patroni on the leader to 3.2.0 or newer.")
            } else {
                let candidate = incident.candidate.as_deref().unwrap_or("NODE");
                command(
                    "If you accept possible data loss, force a failover (Patroni 3.2.0 or newer).",
                    failover(scope, candidate),
                )
            };
            let off = "Or turn synchronous_mode off and try again. While it is off, a failover can lose commits.";
            to_standby.into_iter().chain([forced, command(off, edit_config(scope, "synchronous_mode=false"))]).collect()
        }
        Cause::NoSyncStandby if incident.causes.len() == 1 => {
            vec![advice("Start a standby, and repeat the request once it is synchronous.")]
        }
        Cause::StrictWithoutStandby => vec![
            advice("Start a standby, and wait until it streams."),
            command(
                "Or allow commits without a standby. These commits can be lost if the primary fails.",
                edit_config(scope, "synchronous_mode_strict=false"),
            ),
        ],
        Cause::CheckpointInNextSegment(_) => vec![
            command("Promote a replica manually.", failover(scope, replica(incident))),
            command(
                "Or raise the lag limit to 32 MiB, which is more than one WAL segment. A failover can then lose that much WAL.",
                edit_config(scope, "maximum_lag_on_failover=33554432"),
            ),
            advice("To fix the bug, upgrade Patroni to 2.1.0 or newer."),
        ],
        Cause::NamedCandidateInQuorumMode(_) => vec![
            command("Switch over without a candidate. Patroni then chooses the new leader.", request),
            command(
                "Or make commits wait for two standbys, and try again when the quorum in the DCS key /sync is 0.",
                edit_config(scope, "synchronous_node_count=2"),
            ),
            advice("To fix the bug, upgrade Patroni on the leader to 4.0.6 or newer."),
        ],
        Cause::SlowShutdown { .. } if incident.outcome != Outcome::Accepted => {
            vec![advice("Wait, because the switchover continues by itself. Do not change anything on the candidate.")]
        }
        Cause::Paused => {
            vec![command("Resume the cluster to turn automatic failover on.", format!("patronictl resume {scope}"))]
        }
        Cause::Finding { help, .. } => help.iter().map(advice).collect(),
        Cause::NotAllowed(answer) => vec![advice(denial(answer).1)],
        _ => remedies_on_member(cause, incident, scope),
    }
}

fn remedies_on_member(cause: &Cause, incident: &Incident, scope: &str) -> Vec<Advice> {
    match cause {
        Cause::Limited { member, limitation } => vec![match limitation {
            Limitation::NotReachable => {
                advice(format!("Check the network, the firewall and restapi.connect_address of {}.", name(member)))
            }
            Limitation::NotWatchdogCapable => advice(format!("Repair the watchdog device on {}.", name(member))),
            Limitation::NotAllowedToPromote => command(
                format!(
                    "Remove the tag nofailover (or failover_priority: 0) from {}, then reload Patroni.",
                    name(member)
                ),
                format!("patronictl reload {scope}"),
            ),
        }],
        // patronictl would send the reload to the wrong address, too.
        Cause::AddressLeadsElsewhere { member, .. } => vec![command(
            format!(
                "In patroni.yml on {member}, set restapi.connect_address to an address that only {member} has. Then reload \
                 Patroni on that host, with SIGHUP or with systemd."
            ),
            "systemctl reload patroni".to_owned(),
        )],
        // Without a leader there is nothing to rebuild from, and this member can have the last copy.
        Cause::TimelineBehind { member, .. } if incident.gate != Some(Gate::Race) => vec![
            advice(format!(
                "Wait a minute, then read PostgreSQL's log on {member}. It switches to the new timeline by itself if it can."
            )),
            command(
                format!(
                    "If {member} stays behind, rebuild it from the leader. This deletes its data directory, with any commits that \
                     only it has."
                ),
                format!("patronictl reinit {scope} {}", quoted(member)),
            ),
        ],
        Cause::Lags { member, .. } | Cause::TimelineBehind { member, .. } if incident.gate == Some(Gate::Race) => {
            let former = incident.leader.as_deref().filter(|leader| leader != member).unwrap_or("the former leader");
            // A member's log does not show whether another one is ahead of it.
            let promote = format!(
                "If {former} cannot be recovered, promote the replica with the newest timeline and the least lag in patronictl \
                 list. The commits that it has not received are lost. {}",
                refusal::FENCE_FIRST
            );
            vec![
                advice(format!("Start {former}, because it has the missing WAL.")),
                command(promote, failover(scope, "NODE")),
            ]
        }
        Cause::Lags { member, .. } if can_have_wrong_address(incident, member) => vec![command(
            format!(
                "If {member} lags, wait until it has caught up. If its lag stays at 0, set restapi.connect_address on {member} \
                 to an address that only {member} has, and reload Patroni there."
            ),
            format!("patronictl list {scope}"),
        )],
        // A working leader refuses a manual failover to a lagging member too.
        Cause::Lags { member, .. } => vec![command(
            format!("Wait until {member} has caught up, then try again. This shows its lag."),
            format!("patronictl list {scope}"),
        )],
        Cause::Watchdog(_) => vec![advice(
            "Give Patroni access to the watchdog device. Or set watchdog.mode to automatic, which allows a leader without this \
             protection against split-brain.",
        )],
        _ => Vec::new(),
    }
}

/// What keeps it from happening again, each action on one line with its command.
pub fn prevention(incident: &Incident) -> Vec<String> {
    precautions(incident).iter().map(Advice::in_one_line).collect()
}

/// What keeps it from happening again.
pub fn precautions(incident: &Incident) -> Vec<Advice> {
    if let [Cause::StrictWithoutStandby] = incident.causes.as_slice() {
        return vec![advice("Keep one more standby than synchronous_node_count.")];
    }
    if incident.causes.iter().any(|cause| matches!(cause, Cause::AddressLeadsElsewhere { .. })) {
        return vec![advice("Run patrolint check on the files of all nodes before you deploy them.")];
    }
    match incident.gate {
        Some(Gate::Leader) => {
            let request = match (incident.action, &incident.candidate) {
                (Action::Failover, candidate) => {
                    format!("failover --candidate {}", quoted(candidate.as_deref().unwrap_or("NODE")))
                }
                (_, Some(candidate)) => format!("switchover --candidate {}", quoted(candidate)),
                (_, None) => "switchover".to_owned(),
            };
            vec![command(
                "Next time, test the request first. This changes nothing.",
                format!("patrolint predict {request} --online"),
            )]
        }
        Some(Gate::Race) => vec![command(
            "Add this check to your monitoring. It fails when no replica could be promoted.",
            "patrolint quorum --online --require 1".to_owned(),
        )],
        Some(Gate::Ctl | Gate::Api) | None => Vec::new(),
    }
}

/// A replica that is concerned.
fn replica(incident: &Incident) -> &str {
    incident.nodes.iter().find(|node| Some(*node) != incident.leader.as_ref()).map_or("NODE", String::as_str)
}

/// What remains possible, each with how to find out.
pub fn open_questions(incident: &Incident, explanation: &Explanation, scope: Option<&str>) -> Vec<(String, Advice)> {
    match explanation.refusal.as_deref() {
        Some(found) => {
            let Some(command) = refusal::deciding_command(found, incident, scope) else { return Vec::new() };
            refusal::candidates(found).into_iter().map(|candidate| (candidate, command.clone())).collect()
        }
        None => incident.open.iter().map(|open| (possible(open), inquiry(&open.check, scope))).collect(),
    }
}

/// What remains possible.
pub fn possible(open: &Open) -> String {
    match &open.cause {
        Possible::Cause(Cause::AddressLeadsElsewhere { member, .. }) => {
            return format!(
                "The input does not show that {member} really lagged. The leader logs the same if the address leads to itself, \
                 as 0.0.0.0 or a virtual IP does. Its line \"Got response from {member}\" shows who responded."
            );
        }
        Possible::Cause(cause) => return of(cause).map(|cause| format!("Not confirmed: {cause}")).unwrap_or_default(),
        Possible::ShutdownHeldUp => {
            "The input does not show what delayed the shutdown. It can be a logical walsender that did not catch up, an \
             archive_command with a backlog, or the checkpoint."
        }
        Possible::Scheduled => "The request may have been accepted and scheduled for later.",
        Possible::LeaderRefuses => {
            "The input does not show why the leader refused. It checks lag, timeline, tags and the quorum, and whether it can \
             reach the candidate's REST API."
        }
        Possible::LeaderLost => {
            "The input does not show why the former leader went down. It can be its host, its network, PostgreSQL or Patroni."
        }
        Possible::NobodyRaces => {
            "The input does not show why no member was promoted. It can be lag, an old timeline, a tag, the DCS key /sync, or \
             a paused cluster."
        }
        Possible::NotInSync => {
            "There may be a reason that Patroni does not log. With synchronous_mode, the node may be missing from the DCS key \
             /sync, or lack votes. With failsafe_mode, it may be missing from /failsafe."
        }
        Possible::Origin => "The input does not show which events led to this state.",
        Possible::Unknown => "The input does not show the result.",
    }
    .to_owned()
}

/// What was tried or happened, in whole sentences that follow the word of [`outcome`].
pub fn subject(incident: &Incident, explanation: &Explanation) -> String {
    // What the user sees is the last symptom that goes on.
    let seen = explanation.chain.iter().max_by_key(|link| (link.is_ongoing, link.is_symptom));
    let is_change = incident.winner.is_some() || incident.gate.is_some() || incident.is_requested();
    match seen {
        Some(link) if !is_change && explanation.is_ongoing => state(link),
        Some(link) if !is_change && explanation.is_unconfirmed => {
            format!("{} The logs do not show whether this has ended.", state(link))
        }
        Some(link) if !is_change => format!("{} This problem has since ended.", state(link)),
        Some(link) if link.is_ongoing && !is_race_first(incident) => {
            format!("{} {}", state(link), change(incident, explanation))
        }
        _ => change(incident, explanation),
    }
}

/// A past incident with its downtime.
pub(crate) fn in_one_line(incident: &Incident, explanation: &Explanation) -> String {
    const MAX_ERROR_CHARACTERS: usize = 60;
    let what = match (explanation.chain.first(), &incident.leader, &incident.winner) {
        (_, Some(from), Some(to)) if !incident.is_requested() => format!("Failover {from} → {to}"),
        (Some(root), ..) if incident.gate.is_none() && !incident.is_requested() => match repeated_error(root) {
            Some(error) => {
                let end = if error.chars().count() > MAX_ERROR_CHARACTERS { "…" } else { "" };
                format!(
                    "{} kept logging: {error:.MAX_ERROR_CHARACTERS$}{end}",
                    root.member.as_deref().unwrap_or("A member")
                )
            }
            None => state(root),
        },
        _ => change(incident, explanation),
    };
    let downtime = explanation.writes_down.and_then(|it| {
        let longest = it.max_seconds?;
        Some(format!(
            ", {}{} of downtime",
            if it.min_seconds < longest { "up to " } else { "" },
            duration(1000 * longest)
        ))
    });
    let end = if explanation.is_unconfirmed {
        ", may not have ended"
    } else if explanation.has_split_brain {
        ", split-brain"
    } else {
        ""
    };
    format!("{}{}{end}", what.trim_end_matches('.'), downtime.unwrap_or_default())
}

/// The error that a link is about, if no page knows more than that it repeats.
fn repeated_error(link: &ChainLink) -> Option<&str> {
    link.evidence.as_ref().filter(|_| link.is_error_series).map(|line| line.text.as_str())
}

/// The title of a cause page, with the member that it is about.
fn state(link: &ChainLink) -> String {
    let Some(member) = &link.member else { return format!("{}.", link.title) };
    let predicate = ["A member ", "A replica "].iter().find_map(|subject| link.title.strip_prefix(subject));
    // The member of a link can also be the one that logged the failure of another.
    match predicate.filter(|_| link.message.starts_with(&format!("{member} "))) {
        Some(predicate) => format!("{member} {predicate}."),
        None => format!("{} ({member}).", link.title),
    }
}

fn change(incident: &Incident, explanation: &Explanation) -> String {
    let (leader, node) = (incident.leader.as_deref(), incident.nodes.first().map(String::as_str));
    match incident.action {
        Action::Switchover | Action::Failover => leader_change(incident, explanation),
        Action::Demotion => format!("{} stepped down.", leader.unwrap_or("The leader")),
        Action::Join => format!("{} could not rejoin the cluster.", node.unwrap_or("A replica")),
        Action::Loop => format!("Patroni's HA loop failed on {}.", node.unwrap_or("a member")),
        Action::Outage if incident.nodes.is_empty() => "Patroni could not reach the DCS.".to_owned(),
        Action::Outage => format!("{} could not reach the DCS.", listed(&incident.nodes)),
        Action::Write => format!("Commits were blocked on {}.", leader.unwrap_or("the primary")),
    }
}

/// `Switchover pg1 → pg2 was refused by the leader.`
fn leader_change(incident: &Incident, explanation: &Explanation) -> String {
    let kind = if incident.action == Action::Switchover { "Switchover" } else { "Failover" };
    let change = match (&incident.leader, incident.candidate.as_ref().or(incident.winner.as_ref())) {
        (Some(from), Some(to)) => format!("{kind} {from} → {to}"),
        (Some(from), None) => format!("{kind} from {from}"),
        (None, Some(to)) => format!("{kind} to {to}"),
        (None, None) => format!("A {}", action(incident.action)),
    };
    let is_scheduled = incident.evidence.iter().any(|line| line.text.starts_with("Manual scheduled "));
    let scheduled = if is_scheduled { " (scheduled)" } else { "" };
    let result = match (incident.outcome, incident.gate, &incident.winner) {
        (Outcome::Accepted, _, Some(_)) => "was completed".to_owned(),
        (Outcome::Accepted, _, None) => "was accepted".to_owned(),
        (Outcome::Unknown, _, Some(leader)) => {
            format!("was accepted, but a list further down shows {leader} as the leader")
        }
        (Outcome::Unknown, ..)
            if incident.time.is_none() && incident.http_status.is_none() && incident.answer.is_none() =>
        {
            "is in the input as a command, but without a result".to_owned()
        }
        (Outcome::Unknown, ..) => "was requested, but the input does not show the result".to_owned(),
        (_, Some(Gate::Race), None) => format!("failed, because {}", gate(Gate::Race)),
        (_, Some(Gate::Leader), _) if allows_demotion(explanation) => "was probably refused by the leader".to_owned(),
        (_, Some(by), _) if by != Gate::Race => format!("was refused {}", gate(by)),
        (Outcome::Refused, ..) => "was refused".to_owned(),
        (Outcome::Failed, _, Some(winner)) => format!("ran into problems, and {winner} became the leader"),
        (Outcome::Failed, _, None) => "failed".to_owned(),
    };
    format!("{change}{scheduled} {result}.")
}

fn allows_demotion(explanation: &Explanation) -> bool {
    explanation.refusal.as_ref().is_some_and(|found| found.allows_demotion())
}

/// What the incident cost: downtime, data loss, split-brain.
pub fn impact(incident: &Incident, explanation: &Explanation) -> Vec<String> {
    let mut impact = explanation.impact.clone();
    if incident.action == Action::Failover
        && incident.winner.is_some()
        && !explanation.is_routine
        && !explanation.states_data_loss
    {
        impact.push("patrolint cannot tell whether there was data loss.".to_owned());
    }
    if explanation.refusal.is_some() && incident.gate == Some(Gate::Race) {
        // The finding that there is no leader is the effect of the causes.
        impact
            .extend(own_causes(incident, explanation).filter(|it| matches!(it, Cause::Finding { .. })).filter_map(of));
    }
    let is_refused = incident.outcome == Outcome::Refused && incident.gate.is_some_and(|gate| gate != Gate::Race);
    if is_refused && impact.is_empty() && incident.winner.is_none() && !allows_demotion(explanation) {
        impact.push("The request itself caused no downtime and no data loss.".to_owned());
    }
    impact
}

/// What to put in place of the capital words in these commands, if they have any.
pub fn placeholders(commands: &[String]) -> Option<String> {
    const MEANINGS: [(&str, &str); 24] = [
        (UNNAMED, "the cluster name (scope in patroni.yml)"),
        ("ACCOUNT", "the service account"),
        ("BIN_DIR", "PostgreSQL's bin directory"),
        ("CA_FILE", "the path of the CA certificate"),
        ("CERT_FILE", "the path of the certificate"),
        ("DATA_DIR", "PostgreSQL's data directory"),
        ("DCS_HOST", "the address of a DCS server"),
        ("DCS_PORT", "the port of the DCS"),
        ("ETCD_HOST", "the address of an etcd server"),
        ("HOST", "the server's address"),
        ("LEADER", "the leader"),
        ("MEMBER", "the member"),
        ("NAME", "the actual name"),
        ("NAMESPACE", "the namespace"),
        ("NODE", "the member's name"),
        ("PATH", "the actual path"),
        ("PATRONI_YML", "the path of Patroni's configuration file"),
        ("POD", "the pod's name"),
        ("PORT", "the port"),
        ("PRIMARY", "the primary's address"),
        ("ROLE", "the role's name"),
        ("SIZE", "the size that you want"),
        ("USER", "the user's name"),
        ("VALUE", "the value that you want"),
    ];
    let is_used = |name: &str| {
        let mut outside_sql = commands.iter().filter(|command| !command.contains(&format!("ALTER {name}")));
        outside_sql.any(|it| it.split(|it: char| !it.is_alphanumeric() && !"_$".contains(it)).any(|word| word == name))
    };
    let used: Vec<String> = MEANINGS
        .iter()
        .filter(|(name, _)| is_used(name))
        .map(|(name, meaning)| format!("{name} with {meaning}"))
        .collect();
    (!used.is_empty()).then(|| format!("Replace {}.", listed(&used)))
}

/// Who refused.
pub fn gate(gate: Gate) -> &'static str {
    match gate {
        Gate::Ctl => "by patronictl",
        Gate::Api => "by the REST API",
        Gate::Leader => "by the leader",
        Gate::Race => "no member was promoted",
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

/// The name of one among several clusters. Logs do not state it, so the leader may have to stand for it.
pub(crate) fn cluster(name: &ClusterName) -> Option<String> {
    match (&name.scope, name.group) {
        (Some(scope), Some(group)) => Some(format!("{scope} (group {group})")),
        (Some(scope), None) => Some(scope.clone()),
        (None, _) => name.leader.as_ref().map(|leader| format!("the one last led by {leader}")),
    }
}
