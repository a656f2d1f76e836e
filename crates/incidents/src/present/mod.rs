//! Joins the history in the logs to the observed present: a "yes" ends the incidents on its subject, a "no" confirms them, and those
//! that go on become problems.

pub(crate) mod state;
pub(crate) mod text;

use patrolint_answer::condition::Condition;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::{ClusterSnapshot, Snapshot};
use patrolint_evidence::world::World;
use patrolint_formats::log::Stamp;
use patrolint_logs::timeline::LogEvent;
use patrolint_model::condition::HealthQuestion;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::{Problem, VoidedGuarantee};
use patrolint_model::severity::Severity;
use patrolint_model::traits::Trait;
use patrolint_model::truth::Truth;

use crate::diagnosis::chain::Explanation;
use crate::diagnosis::words::subject;
use crate::diagnosis::{Action, Diagnosis, Incident};
use crate::history::background::{is_refused_login, is_run_of_client_errors};
use crate::present::state::failed_action;

/// What stands in for the code of a problem that no page describes.
const IN_THE_LOGS: &str = "in the logs";
/// A capture reads the logs after the state, and waits this long for them over ssh.
const COLLECTION_SECONDS: f64 = 180.0;
/// No time zone is further ahead of UTC.
const ZONE_SECONDS: f64 = 14.0 * 3600.0;

/// Ends every incident whose subject was seen to work.
///
/// Returns whether the present of the only cluster was observed: at once, and after everything else that the input tells of.
pub(crate) fn end_incidents(
    snapshot: &Snapshot,
    given: Given,
    diagnosis: &Diagnosis,
    explanations: &mut [Explanation],
    problems: &[Problem],
) -> bool {
    let [cluster] = snapshot.clusters.as_slice() else { return false };
    let Some(taken_at) = cluster.taken_at.filter(|_| cluster.is_read_at_once) else { return false };
    let end = diagnosis.material.timeline.last_stamp();
    let is_earlier = |end: Stamp| {
        let margin = if end.offset_seconds().is_some() { COLLECTION_SECONDS } else { ZONE_SECONDS };
        end.seconds() <= taken_at + margin
    };
    // Logs that the capture did not collect may be later, or those of another cluster.
    let has_other_logs = !snapshot.has_collected_logs && !diagnosis.material.timeline.events.is_empty();
    let has_pasted_request = diagnosis.incidents.iter().any(|it| it.is_requested() && it.time.is_none());
    if has_other_logs || !end.is_none_or(is_earlier) || diagnosis.material.window.until.is_some() || has_pasted_request
    {
        return false;
    }
    let world = World::collect(cluster, given);
    let condition = Condition::of(cluster, &world, problems);
    let config = world.read_by_leader().config();
    let longest_loop = (config.loop_wait_seconds + config.retry_timeout_seconds) as f64;
    let now = diagnosis.material.timeline.time_of_reading(taken_at);
    for (incident, explanation) in diagnosis.incidents.iter().zip(explanations) {
        let last_seen = last_logged(incident, explanation).map(Stamp::seconds);
        if last_seen.is_some_and(|it| has_ended(&condition, cluster, incident, explanation, now - it <= longest_loop)) {
            mark_ended(incident, explanation);
        }
    }
    condition.is_decided()
}

/// Ends the times without a leader if a table below all the logs shows a leader, and every member at work.
///
/// A pasted table has no clock, but it is later than the lines above it. It says nothing about writes, archiving or a second primary.
pub(crate) fn end_by_later_table(
    snapshot: &Snapshot,
    diagnosis: &Diagnosis,
    explanations: &mut [Explanation],
    problems: &[Problem],
) {
    let [cluster] = snapshot.clusters.as_slice() else { return };
    let (Some(list), Some(leader)) = (&cluster.member_list, cluster.leader()) else { return };
    let (states, logs) = (cluster.member_states(), &diagnosis.material);
    let is_last = list.lines_around(logs).0.len() == logs.timeline.events.len();
    let all_work = states.iter().all(|(name, it)| it.is_running() && (*name == leader || it.streams() == Some(true)));
    if !is_last || !all_work || problems.iter().any(|it| failed_action(it).is_some()) {
        return;
    }
    for (incident, explanation) in diagnosis.incidents.iter().zip(explanations) {
        let is_of_leader = matches!(question_of(incident.action), HealthQuestion::Dcs | HealthQuestion::Primary);
        let is_listed = incident.leader.iter().chain(&incident.nodes).all(|name| states.contains_key(name.as_str()));
        let is_open = explanation.is_ongoing || explanation.is_unconfirmed;
        if is_open
            && is_of_leader
            && is_listed
            && incident.time.is_some()
            && !explanation.has_split_brain
            && !explanation.is_advisory()
        {
            mark_ended(incident, explanation);
            explanation.fixes.clear();
        }
    }
}

fn mark_ended(incident: &Incident, explanation: &mut Explanation) {
    (explanation.is_ongoing, explanation.is_unconfirmed, explanation.is_promoting) = (false, false, false);
    explanation.has_leader_again |= incident.is_open_race();
    explanation.chain.iter_mut().for_each(|link| link.is_ongoing = false);
}

/// If the logs end in a failure and do not show whether it lasts, the same kind of failure in the state shows that it does.
pub(crate) fn confirm_incidents(incidents: &[Incident], explanations: &mut [Explanation], problems: &[Problem]) {
    for (incident, explanation) in incidents.iter().zip(explanations) {
        let is_same = |it: &Problem| match failed_action(it).filter(|_| it.is_broken_now()) {
            Some(Action::Write) if explanation.lacks_primary => true,
            Some(Action::Join) if !it.names().any(|name| incident.nodes.contains(name)) => false,
            action => action == Some(incident.action),
        };
        if explanation.is_unconfirmed && explanation.is_latest && incident.is_failing() && problems.iter().any(is_same)
        {
            (explanation.is_ongoing, explanation.is_unconfirmed) = (true, false);
        }
    }
}

/// The time of the last line that belongs to an incident.
fn last_logged(incident: &Incident, explanation: &Explanation) -> Option<Stamp> {
    let times = explanation.chain.iter().flat_map(|link| link.until.or(link.time));
    times.chain(incident.until).chain(incident.time).max_by_key(|it| it.micros())
}

/// Whether a line was logged after this moment of the reading. Without a zone, it can be compared only with the end of the logs.
fn is_logged_since(line: Stamp, since: f64, diagnosis: &Diagnosis) -> bool {
    /// The usual time from the start of a watch until the logs are read.
    const WATCH_SECONDS: f64 = 2.0;
    match line.offset_seconds() {
        Some(_) => since <= line.seconds(),
        None => diagnosis.material.timeline.time_of_reading(since) - WATCH_SECONDS <= line.seconds(),
    }
}

fn has_ended(
    condition: &Condition,
    cluster: &ClusterSnapshot,
    incident: &Incident,
    explanation: &Explanation,
    is_still_logged: bool,
) -> bool {
    // Errors that keep coming can be those of an application. They count only while no writing transaction commits.
    let is_series = explanation.chain.iter().any(|link| link.is_error_series);
    let commits = cluster.leader().map_or(Truth::Unknown, |leader| cluster.probes.has_commits(leader));
    // None of the six questions is about these, so only their silence tells.
    if explanation.is_advisory() {
        let is_quiet = !is_still_logged || (is_series && commits == Truth::Yes);
        return is_quiet && !explanation.chain.iter().any(|link| link.blocks_start && link.is_ongoing);
    }
    let members = explanation.chain.iter().flat_map(|link| &link.member).chain(&incident.nodes);
    let mut members = members.filter(|name| condition.members.contains_key(*name));
    let is_yes = |question| condition.answer_to(question) == Truth::Yes;
    match if is_series { HealthQuestion::Writes } else { question_of(incident.action) } {
        HealthQuestion::Writes => {
            let is_denied = condition.answer_to(HealthQuestion::Writes) == Truth::No;
            // The clients' own login shows that refused logins are somebody else's. It shows nothing about writes.
            let is_of_others =
                cluster.takes_client_writes && explanation.chain.iter().all(|link| link.is_refused_login);
            // Any other failure to write is one that the state would show.
            let is_refuted = !is_series && is_yes(HealthQuestion::Writes);
            let has_ended = commits == Truth::Yes || is_of_others || is_refuted || !is_still_logged;
            !is_denied && is_yes(HealthQuestion::Primary) && has_ended
        }
        HealthQuestion::Members | HealthQuestion::Changes => match members.next() {
            Some(first) => condition.works(first) && members.all(|name| condition.works(name)),
            None => is_yes(HealthQuestion::Members),
        },
        question => is_yes(question) && is_yes(HealthQuestion::Primary),
    }
}

fn question_of(action: Action) -> HealthQuestion {
    match action {
        Action::Outage => HealthQuestion::Dcs,
        Action::Switchover | Action::Failover | Action::Demotion => HealthQuestion::Primary,
        Action::Write => HealthQuestion::Writes,
        Action::Join => HealthQuestion::Members,
        Action::Loop => HealthQuestion::Changes,
    }
}

/// An incident in the logs that goes on. The rules report what the state alone shows.
pub(crate) fn logged_problem(
    cluster: &ClusterSnapshot,
    diagnosis: &Diagnosis,
    incident: &Incident,
    explanation: &Explanation,
) -> Option<Problem> {
    let is_logged = incident.time.is_some() || explanation.chain.iter().any(|link| link.evidence.is_some());
    if !is_logged || !explanation.is_ongoing {
        return None;
    }
    let is_series = explanation.chain.iter().any(|link| link.is_error_series);
    let idle_leader = cluster.leader().filter(|leader| is_series && cluster.probes.has_commits(leader) == Truth::No);
    // A client that writes rarely shows no commit in a short watch either. So its error has to come again during that watch.
    let has_failed_in_watch = idle_leader
        .and_then(|leader| cluster.probes.writes_watched_since(leader))
        .map(|since| last_logged(incident, explanation).is_some_and(|it| is_logged_since(it, since, diagnosis)));
    let is_harming = explanation.is_harming() && has_failed_in_watch != Some(false);
    let (root, fix) = (explanation.chain.first(), explanation.fixes.first());
    let member = root.and_then(|link| link.member.clone());
    let guarantee = if incident.action == Action::Write { Guarantee::Writes } else { Guarantee::Health };
    let message = root.map_or_else(|| subject(incident, explanation), |link| link.message.clone());
    let mut command_lines = Vec::from_iter(fix.and_then(|fix| fix.run.clone()));
    command_lines.iter_mut().for_each(|line| line.keep_members(|name| cluster.has_member(name)));
    Some(Problem {
        command_lines,
        code: root.map_or(IN_THE_LOGS, |link| &link.code).to_owned(),
        slug: root.map(|link| link.slug.clone()).unwrap_or_default(),
        severity: if is_harming { Severity::Error } else { Severity::Warning },
        message: message.trim_end_matches('.').to_owned(),
        help: fix.map(|fix| fix.text.clone()),
        subject: explanation.chain.iter().filter_map(|link| link.member.clone()).collect(),
        voids: Vec::from_iter(is_harming.then(|| (guarantee, member.clone()))),
        member,
        denies: if has_failed_in_watch == Some(true) {
            Some(HealthQuestion::Writes)
        } else {
            is_harming.then(|| question_of(incident.action))
        },
        is_error: is_harming,
        is_transient: true,
        is_logged: true,
        traits: Vec::from_iter((!explanation.has_root_cause()).then_some(Trait::Symptom)),
        ..Problem::default()
    })
}

/// An error that clients got again while no transaction committed. The logs need not show its beginning, as after a long outage.
pub(crate) fn lasting_client_error(cluster: &ClusterSnapshot, diagnosis: &Diagnosis) -> Option<Problem> {
    let leader = cluster.leader().filter(|leader| cluster.probes.has_commits(leader) == Truth::No)?;
    let since = cluster.probes.writes_watched_since(leader)?;
    // The clients' own login shows that refused logins are somebody else's.
    let is_of_others = |run: &LogEvent| cluster.takes_client_writes && is_refused_login(run);
    let is_current = |run: &LogEvent| run.until.is_some_and(|last| is_logged_since(last, since, diagnosis));
    let mut runs = diagnosis.material.timeline.events.iter().filter(|run| is_run_of_client_errors(run));
    let run = runs.rfind(|run| is_current(run) && !is_of_others(run))?;
    let member = run.writer().unwrap_or(leader);
    Some(Problem {
        code: IN_THE_LOGS.to_owned(),
        severity: Severity::Warning,
        message: format!("no transaction commits on {leader}, and {member} keeps logging an error: {}", run.text),
        help: Some(format!(
            "ask the owner of the application whether it can write, and read PostgreSQL's log on {member}"
        )),
        subject: vec![member.to_owned()],
        member: Some(member.to_owned()),
        denies: Some(HealthQuestion::Writes),
        is_transient: true,
        is_logged: true,
        ..Problem::default()
    })
}

/// What the incidents void that still do harm, and that no finding shows. The answers take a finding into account already, and an
/// unknown would only block the plan that repairs it.
pub(crate) fn beside_state(logged: &[Problem], voided: &[VoidedGuarantee]) -> Vec<VoidedGuarantee> {
    let is_shown = |incident: &Problem, it: &VoidedGuarantee| match incident.subject.as_slice() {
        // An incident of the DCS names no member, and the rules report it as the loss of automatic failover.
        [] => it.is_broken_now() || it.is_error && it.guarantee == Guarantee::AutomaticFailover,
        members => it.is_broken_now() && it.member.as_ref().is_none_or(|member| members.contains(member)),
    };
    let help = Some("for the fix, run patrolint diagnose on the same input".to_owned());
    let unshown = logged.iter().filter(|incident| !voided.iter().any(|it| is_shown(incident, it)));
    let mut ongoing = Vec::from_iter(unshown.flat_map(|it| Problem { help: help.clone(), ..it.clone() }.voided()));
    ongoing.dedup();
    ongoing
}
