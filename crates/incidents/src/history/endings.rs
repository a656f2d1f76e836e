//! What the end of the logs leaves in doubt, although no line reports a failure.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::log::Program;
use patrolint_logs::material::Material;
use patrolint_logs::run::UNKNOWN_INFO;
use patrolint_logs::timeline::LogEvent;
use patrolint_model::unknown::Unknown;

use crate::history::History;
use crate::history::background::{doubtful_flood, is_failed_statement, sporadic_fatal};
use crate::history::doubt::{Doubt, named};
use crate::history::presence::unseen;
use crate::history::tracks::Tracks;

const UNLISTED: &str = ", because it is not in the list of members";

const OMITTED_LOOPS: &str = "they omit Patroni's healthy HA loops, so they do not show whether it ran all the time; \
                             check log.level and log.deduplicate_heartbeat_logs, and do not filter the logs";

/// The first doubt of each kind.
#[derive(Debug, Default)]
pub(crate) struct Doubts {
    /// No later state shows what became of it.
    pub open: Option<Unknown>,
    /// A later state lacks the member. A finding can tell of that already.
    pub departure: Option<Unknown>,
    /// It is open, a line shows it, and the cluster was healthy between the last incident and that line.
    pub newest: Option<Unknown>,
    /// It is open whether the cluster has a primary, whatever the incidents are.
    pub primary: Option<Unknown>,
    /// It is over, but may have been an incident. That leaves the history open, and not the present.
    pub past: Option<Unknown>,
}

/// What the input shows of the cluster beside its logs.
#[derive(Debug, Default)]
pub(crate) struct ListedState {
    /// The members in a table or a dump.
    pub members: BTreeSet<String>,
    /// Those of them that stream, if it is known when they were listed.
    pub streaming: BTreeSet<String>,
    /// When they were listed. A pasted table has the time of the last line above it.
    pub taken_at: Option<i64>,
    /// When each member answered an SQL probe.
    pub sessions: BTreeMap<String, i64>,
}

impl ListedState {
    /// Whether the members are known to have been listed after this time.
    pub(crate) fn is_newer_than(&self, time: Option<i64>) -> bool {
        !self.members.is_empty() && time.is_some() && time <= self.taken_at
    }

    /// Whether this member streams. For an unknown member, all but the leader have to.
    pub(crate) fn streams(&self, member: Option<&str>) -> bool {
        match member {
            Some(member) => self.streaming.contains(member),
            None => !self.streaming.is_empty() && self.streaming.len() + 1 == self.members.len(),
        }
    }

    pub(crate) fn has_session_after(&self, member: &str, time: i64) -> bool {
        self.sessions.get(member).is_some_and(|at| time < *at)
    }
}

/// Finds the doubts that the state does not end.
///
/// `unended` are the members and events of the failures without an end that no incident tells of.
/// If the logs end in an incident that is no success, that incident tells what became of the leader. `last_incident` is when any such was last seen.
pub(crate) fn doubts<'h>(
    history: &'h History,
    material: &'h Material,
    state: &ListedState,
    unended: &'h [(String, usize)],
    ends_in_incident: bool,
    last_incident: Option<i64>,
) -> Doubts {
    let (events, window) = (&material.timeline.events, &material.window);
    let (unreadable_ends, unreadable_past) = unreadable(history, material);
    // Lines with a time cannot end what lines without one show, because their order is not known.
    let undated = Tracks::without_times(&material.timeline);
    let unseen = unseen(material, history.timing.silence());
    let repeated = doubtful_flood(events, history).or_else(|| sporadic_fatal(events, history));
    let tracks = || history.tracks.iter().chain(undated.iter());
    let logged = (stopped_leader(history).filter(|_| !ends_in_incident).into_iter())
        .chain(tracks().filter_map(|(member, own)| Some(open_shutdown(member, &events[own.shutdown?.event]))))
        .chain(open_starts(history, events))
        // What is too brief or too vague for an incident still rules out an all-clear.
        .chain(tracks().filter_map(|(member, own)| Some(Doubt::of_absent(member, &events[own.unfinished(events)?]))))
        .chain(unseen.failing)
        .chain(open_handovers(history, events).filter(|_| !ends_in_incident))
        .chain(repeated.filter(|it| !is_failed_statement(it) || !window.begins_after(it.until)).map(repeated_error))
        .chain(unended.iter().map(|(member, event)| {
            let reason = format!("they show a failure of {}, but not its end; add its later log", named(member));
            Doubt::new(member, events[*event].last_micros(), reason)
        }));
    // If a log has no loop because it is unreadable, that says more.
    let unlogged = (unseen.stale.into_iter())
        .chain(unreadable_ends.into_iter().map(|line| unreadable_lines(line, material)))
        .chain(unseen.without_loop)
        .chain(unlisted_members(history, state));
    let past = unreadable_past.last().map(|line| unreadable_lines(line, material).reason);
    let past = past.or_else(|| history.loops.are_omitted.then(|| OMITTED_LOOPS.to_owned())).map(Unknown::of_logs);
    let mut found = Doubts { past, primary: unknown_primary(history, events, state), ..Doubts::default() };
    // A missing or damaged log can be why the proof is missing, so this doubt comes last.
    let unproven = unproven_leader(history).map(|it| (it, true));
    for (doubt, is_logged) in logged.map(|it| (it, true)).chain(unlogged.map(|it| (it, false))).chain(unproven) {
        let Doubt { member, time, began, needs_session, reason } = doubt;
        // A name without healthy loops can be that of a host.
        let is_unlisted =
            !state.members.is_empty() && !state.members.contains(member) && history.loops.was_healthy(member);
        let is_ended = match needs_session && !is_unlisted {
            true => time.is_some_and(|time| state.has_session_after(member, time)),
            false => state.is_newer_than(time),
        };
        let (first, suffix) = match (is_ended, is_unlisted) {
            (true, false) => continue,
            (true, true) => (&mut found.departure, UNLISTED),
            (false, true) => (&mut found.open, UNLISTED),
            (false, false) if needs_session || state.members.is_empty() => (&mut found.open, ""),
            (false, false) => (&mut found.open, ", because the list of members can be older"),
        };
        let gap = Unknown::of_logs(reason + suffix);
        first.get_or_insert_with(|| gap.clone());
        let is_newer =
            last_incident.zip(began.or(time)).is_some_and(|(last, time)| history.loops.is_calm_between(last, time));
        if is_logged && is_newer && !is_ended {
            found.newest.get_or_insert(gap);
        }
    }
    found
}

/// Why no member is known as the primary after the last change of the leader, if none is.
fn unknown_primary(history: &History, events: &[LogEvent], state: &ListedState) -> Option<Unknown> {
    let unfinished = open_handovers(history, events)
        .filter(|it| !it.time.is_some_and(|time| history.terms.has_new_primary_since(time)));
    let mut doubts = stopped_leader(history).into_iter().chain(unproven_leader(history)).chain(unfinished);
    let doubt = doubts.find(|it| !state.is_newer_than(it.time))?;
    Some(Unknown::of_logs(doubt.reason))
}

fn stopped_leader(history: &History) -> Option<Doubt<'_>> {
    let last = history.outages.all.last().filter(|it| it.resumed.is_none() && it.stopped.is_some())?;
    let leader = if last.former.is_empty() { "the leader" } else { &last.former };
    let reason = format!("they end after {leader} stopped, and show no new leader; add the later logs of all members");
    Some(Doubt::new("", last.stopped, reason))
}

fn open_handovers<'h>(history: &'h History, events: &'h [LogEvent]) -> impl Iterator<Item = Doubt<'h>> {
    history.handovers.iter().filter(|it| it.is_open).map(|handover| {
        let first = &events[handover.event];
        let (member, text) = (named(first.writer().unwrap_or_default()), &first.text);
        let reason = format!(
            "{member} logged \"{text}\", and they show no steady leader since; add the later logs of all members"
        );
        Doubt::new("", handover.span.map(|(_, last)| last), reason)
    })
}

/// Members follow the holder of the leader key for as long as its `pre_promote` script hangs, so no time counts as proof.
fn unproven_leader<'h>(history: &History) -> Option<Doubt<'h>> {
    let (member, term) = history.terms.last_unconfirmed()?;
    let (leader, (began, time)) = (&term.holder, term.span().unzip());
    let reason = format!("{member} follows {leader}, but no line shows its promotion; add the Patroni log of {leader}");
    Some(Doubt { began, ..Doubt::new("", time, reason) })
}

/// A list that is known to be older can be from before a member joined.
fn unlisted_members<'h>(history: &'h History, state: &ListedState) -> impl Iterator<Item = Doubt<'h>> {
    let is_missing = |(member, last): &(&str, i64)| {
        !state.members.is_empty() && !state.members.contains(*member) && state.taken_at.is_none_or(|it| *last <= it)
    };
    let doubt = |(member, last)| Doubt::new(member, Some(last), format!("{member} may have failed since they end"));
    history.loops.last_healthy().filter(is_missing).map(doubt)
}

fn open_shutdown<'h>(member: &'h str, first: &LogEvent) -> Doubt<'h> {
    let server = if member.is_empty() { "PostgreSQL".to_owned() } else { format!("PostgreSQL on {member}") };
    let reason =
        format!("{server} was shutting down, and no line shows that it stopped or started again; add its later log");
    Doubt { needs_session: true, ..Doubt::new(member, Some(first.span().map_or(0, |(time, _)| time)), reason) }
}

/// Patroni has no session while PostgreSQL starts, so the two logs contradict each other.
fn open_starts<'h>(history: &'h History, events: &'h [LogEvent]) -> impl Iterator<Item = Doubt<'h>> {
    const IDS: [&str; 3] = ["postgres.still_starting", "postgres.ready", "postgres.ready_read_only"];
    let mut latest: BTreeMap<&str, &LogEvent> = BTreeMap::new();
    for event in events.iter().filter(|event| event.id.is_some_and(|id| IDS.contains(&id)) && !event.is_time_borrowed) {
        latest.extend(event.writer().map(|member| (member, event)));
    }
    latest.into_iter().filter_map(|(member, event)| {
        let (first, last) = event.span().filter(|_| event.id == Some(IDS[0]))?;
        let reason = format!(
            "PostgreSQL on {member} is starting up while its Patroni logs healthy loops; check that both logs are of one member"
        );
        history.loops.is_healthy_between(member, first, last).then(|| Doubt::new(member, Some(last), reason))
    })
}

/// The unknown messages in Patroni's format that do not stand among healthy loops, and so can be its steps or their results.
/// Those after the last healthy loop of their member come first, and the earlier ones second.
fn unreadable<'m>(history: &History, material: &'m Material) -> (Vec<&'m LogEvent>, Vec<&'m LogEvent>) {
    let events = &material.timeline.events;
    let logs = BTreeSet::from_iter(events.iter().filter_map(|it| it.program.and(Some(it.place.file))));
    let is_unknown = |it: &&LogEvent| {
        it.kind == UNKNOWN_INFO && (it.writer().is_some() || logs.contains(&it.place.file))
            || it.program == Some(Program::Patroni) && !it.is_known && !it.is_error() && it.exceptions.is_empty()
    };
    let unknown = events.iter().filter(is_unknown).filter(|it| !history.loops.is_among_loops(it));
    let last_healthy = BTreeMap::from_iter(history.loops.last_healthy());
    let is_at_end = |it: &&LogEvent| it.writer().and_then(|name| last_healthy.get(name).copied()) <= it.last_micros();
    let (ends, mut past): (Vec<_>, Vec<_>) = unknown.partition(is_at_end);
    past.retain(|it| !material.window.begins_after(it.until));
    (ends, past)
}

fn unreadable_lines<'m>(event: &'m LogEvent, material: &Material) -> Doubt<'m> {
    let (file, line) = (&material.files[event.place.file], event.place.line);
    let reason = format!(
        "{file}:{line} is damaged or unknown, and could hide what Patroni did then; check that part of the log"
    );
    Doubt::of_line(event, reason)
}

fn repeated_error(event: &LogEvent) -> Doubt<'_> {
    let (member, text) = (event.writer().unwrap_or("a member"), &event.text);
    Doubt::of_line(event, format!("{member} has repeatedly logged the error \"{text}\"; check whether that is usual"))
}
