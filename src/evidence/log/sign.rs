//! The messages that a diagnosis goes by.

use std::collections::HashMap;
use std::sync::LazyLock;

use aho_corasick::{AhoCorasick, AhoCorasickKind, MatchKind};

use crate::evidence::log::sign::Sign::*;
use crate::model::message::BLANK;
use crate::parse::log::{Level, Line};

/// What a message of Patroni is a sign of; in brackets what it fills in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Sign {
    /// The REST API got a request (action, leader, candidate, time).
    Requested,
    /// The time in a request cannot be read (action, time).
    TimeUnreadable,
    /// A request was answered; only at the level DEBUG (client, request and status, time taken).
    Served,
    /// A member answered at its URL (member, URL, body).
    Responded,
    /// A member did not answer (member, URL, reason).
    Silent,
    /// A member did not answer the leader in failsafe mode (member, URL, reason).
    FailsafeSilent,
    /// A member cannot take over: it did not answer (member).
    NotReachable,
    /// A member cannot take over: it must not (member).
    NotAllowed,
    /// A member cannot take over: its watchdog does not work (member).
    NoWatchdog,
    /// A member is too far behind (member).
    Lags,
    /// A member is on an old timeline (its timeline, member, timeline of the cluster).
    TimelineBehind,
    /// The candidate is no synchronous standby (action, candidate, standbys).
    NotSync,
    /// There is nobody to take over (action).
    NoCandidates,
    /// Too few members are healthy (quorum).
    QuorumMissed,
    /// The leader refuses: nobody can take over (action, action).
    NobodyHealthy,
    /// The leader refuses: it is the candidate itself (action, action).
    AlreadyLeader,
    /// The leader refuses: the request names another leader (action, named, leader).
    OtherLeader,
    /// The leader refuses: while paused, a request has to name a candidate (action).
    PausedWithoutCandidate,
    /// The leader removes a request.
    Dropped,
    /// A scheduled action has begun (action, time).
    Due,
    /// A scheduled action came too late (action, time).
    Stale,
    /// The leader steps down for a request (action).
    StepsDown,
    /// The leader steps down (how).
    Demotes,
    /// The leader has given up its key.
    Released,
    /// A new leader has removed the request that it came from.
    Fulfilled,
    /// This node has become the leader.
    Promoted,
    /// A new cluster was made, and this node leads it.
    Initialized,
    /// Who has the leader key (owner, this node).
    Owner,
    /// All is well: this node leads (this node).
    Leads,
    /// All is well: this node follows (this node, leader).
    Follows,
    /// There is no leader, and the cluster is paused (this node).
    Leaderless,
    /// This node does not race: it is too far behind.
    MyLag,
    /// This node does not race: it is on an old timeline (its timeline, timeline of the cluster).
    MyTimeline,
    /// This node does not race: another one has more WAL (member).
    OtherAhead,
    /// This node does not race: a primary runs (member).
    PrimaryAlive,
    /// This node does not race: its watchdog does not work.
    MyWatchdog,
    /// This node does not race: it must not.
    MyTag,
    /// This node does not race, for a reason before.
    NotHealthiest,
    /// Synchronous replication was set up (standbys).
    SyncAssigned,
    /// Synchronous replication is in force (standbys).
    SyncInForce,
    /// Standbys are taken out of synchronous replication (before, after).
    SyncReduced,
    /// Quorum replication: `/sync` was written (leader, quorum, number, standbys).
    QuorumSet,
    /// Synchronous replication has no standby.
    NoStandbys,
    /// Quorum replication has too few standbys (wanted, available).
    TooFewStandbys,
    /// The DCS did not answer.
    DcsSilent,
    /// A node waits at its start until the DCS answers.
    DcsAwaited,
    /// The leader stepped down because the DCS did not answer.
    DemotedByDcs,
    /// The leader goes on without the DCS, in failsafe mode.
    Failsafe,
    /// The leader could not renew its key.
    KeyNotRenewed,
    /// Another node has the leader key of this primary.
    KeyLost,
    /// PostgreSQL of the leader has crashed.
    Crashed,
    /// In a pause the leader gives its key up, because its PostgreSQL runs as a replica.
    RunsAsReplica,
    /// The leader has no data any more (what is wrong with them).
    DataLost,
    /// The loop took longer than it may.
    Slow,
    /// The watchdog is required and does not work.
    WatchdogRequired,
    /// The watchdog does not work (device, reason).
    WatchdogFails,
    /// A node with other data (node, identifier of the cluster, its own).
    OtherSystem,
    /// The same, without the numbers.
    InvalidSystem,
    /// Another node of this name runs (name).
    NameTaken,
    /// A replica started before the cluster has a leader.
    NoInitialize,
    /// PostgreSQL does not start.
    NotStarted,
    /// PostgreSQL ends at its start.
    StartRefused,
    /// PostgreSQL does not accept connections yet.
    Starting,
    /// This node does not race: Patroni restarts, rewinds or copies its PostgreSQL.
    NotReady,
    /// The watch on the DCS reports another owner of the leader key; only at the level DEBUG (path, before, after).
    LeaderChanged,
    /// The database of etcd has reached its quota.
    DcsFull,
    /// etcd does not serve the API v2.
    DcsWithoutV2,
    /// Kubernetes ends a pod, or cannot start it.
    PodEvent,
    /// A replica could not be created (from where, or exit code).
    NotCloned,
    /// pg_rewind failed.
    NotRewound,
    /// The HA loop ended with an exception.
    Raised,
    /// A node without data waits for a leader to copy it from.
    LeaderAwaited,
    /// The primary does not accept the connection of a replica (from where, user).
    NotAdmitted,
    /// A replica asks for WAL that is gone (segment).
    WalRemoved,
    /// A replica has a lower setting than the primary (parameter, its value, value on the primary).
    SettingTooLow,
    /// A replica has WAL that its primary never had (timelines).
    TimelineForked,
    /// The disk is full (what could not be written).
    DiskFull,
    /// pg_rewind or pg_basebackup ends with an error (its message).
    ToolFailed,
}

impl Sign {
    /// Whether a loop without events writes it.
    pub fn is_quiet(self) -> bool {
        matches!(self, Owner | Leads | Follows | Leaderless)
    }

    /// How many of its first fields are names, addresses or numbers; the others may be any text.
    pub fn names(self) -> usize {
        match self {
            Owner | Leads | Follows | Leaderless | LeaderChanged | NameTaken | OtherSystem | Requested
            | OtherLeader | NotSync | NotReachable | NotAllowed | NoWatchdog | Lags | TimelineBehind | OtherAhead
            | PrimaryAlive | SyncAssigned | SyncInForce | SyncReduced | QuorumSet | NotRewound => usize::MAX,
            Responded | Silent | FailsafeSilent => 2,
            DcsWithoutV2 => 1,
            _ => 0,
        }
    }
}

/// The messages, `{}` for what is filled in; several where releases differ.
const MESSAGES: &[(Sign, &str)] = &[
    (Requested, "received {} request with leader={} candidate={} scheduled_at={}"),
    (TimeUnreadable, "Invalid scheduled {} time: {}"),
    (Served, "API thread: {} - - {} latency: {} ms"),
    (Responded, "Got response from {} {}: {}"),
    (Silent, "Request failed to {}: GET {} ({})"),
    (FailsafeSilent, "Request failed to {}: POST {} ({})"),
    (NotReachable, "Member {} is not reachable"),
    (NotAllowed, "Member {} is not allowed to promote"),
    (NoWatchdog, "Member {} is not watchdog capable"),
    (Lags, "Member {} exceeds maximum replication lag"),
    (TimelineBehind, "Timeline {} of member {} is behind the cluster timeline {}"),
    (NotSync, "{} candidate={} does not match with sync_standbys={}"),
    (NoCandidates, "{}: candidates list is empty"),
    (NoCandidates, "{}: members list is empty"),
    (QuorumMissed, "Quorum requirement {} can not be reached"),
    (NobodyHealthy, "{}: no healthy members found, {} is not possible"),
    (AlreadyLeader, "{}: I am already the leader, no need to {}"),
    (OtherLeader, "{}: leader name does not match: {} != {}"),
    (PausedWithoutCandidate, "{} is possible only to a specific candidate in a paused state"),
    (Dropped, "Cleaning up failover key"),
    (Due, "Manual scheduled {} at {}"),
    (Stale, "Found a stale {} value, cleaning up: {}"),
    (StepsDown, "{}: demoting myself"),
    (Demotes, "Demoting self ({})"),
    (Released, "Leader key released"),
    (DataLost, "released leader key voluntarily as data dir {} and currently leader"),
    (Fulfilled, "Cleaning up failover key after acquiring leader lock..."),
    (Fulfilled, "Updating failover key after acquiring leader lock..."),
    (Promoted, "promoted self to leader by acquiring session lock"),
    (Promoted, "promoted self to a standby leader by acquiring session lock"),
    (Promoted, "promoted self to leader because I had the session lock"),
    (Promoted, "promoted self to leader because i had the session lock"),
    (Promoted, "promoted self to a standby leader because i had the session lock"),
    (Initialized, "initialized a new cluster"),
    (Owner, "Lock owner: {}; I am {}"),
    (Leads, "I am ({}), the leader with the lock"),
    (Leads, "I am ({}) the leader with the lock"),
    (Leads, "I am ({}), the standby leader with the lock"),
    (Leads, "I am ({}) the standby leader with the lock"),
    (Leads, "i am the leader with the lock"),
    (Leads, "i am the standby leader with the lock"),
    (Follows, "I am ({}), a secondary, and following a leader ({})"),
    (Follows, "I am ({}), a secondary, and following a standby leader ({})"),
    (Follows, "I am a secondary ({}) and following a leader ({})"),
    (Follows, "I am a secondary ({}) and following a standby leader ({})"),
    (Follows, "i am a secondary and i am following a leader"),
    (Leaderless, "no action. I am ({})"),
    (MyLag, "My wal position exceeds maximum replication lag"),
    (MyTimeline, "My timeline {} is behind last known cluster timeline {}"),
    (OtherAhead, "Wal position of {} is ahead of my wal position"),
    (PrimaryAlive, "Primary ({}) is still alive"),
    (PrimaryAlive, "Master ({}) is still alive"),
    (MyWatchdog, "Not promoting self because watchdog could not be activated"),
    (MyWatchdog, "Watchdog device is not usable"),
    (MyTag, "following a different leader because I am not allowed to promote"),
    (NotHealthiest, "following a different leader because i am not the healthiest node"),
    (SyncAssigned, "Assigning synchronous standby status to {}"),
    (SyncInForce, "Synchronous standby status assigned to {}"),
    (SyncReduced, "Updating synchronous privilege temporarily from {} to {}"),
    (QuorumSet, "Setting leader to {}, quorum to {} of {} ({})"),
    (NoStandbys, "No standbys available!"),
    (
        TooFewStandbys,
        "Replication factor {} requested, but {} synchronous standbys available. Commits will be delayed.",
    ),
    (DcsSilent, "Error communicating with DCS"),
    (DcsSilent, "DCS is not accessible"),
    (DcsAwaited, "Can not get cluster from dcs"),
    (DemotedByDcs, "demoted self because DCS is not accessible and I was a leader"),
    (DemotedByDcs, "demoted self because DCS is not accessible and i was a leader"),
    (DemotedByDcs, "demoting self because DCS is not accessible and I was a leader"),
    (Failsafe, "continue to run as a leader because failsafe mode is enabled and all members are accessible"),
    (KeyNotRenewed, "demoted self because failed to update leader lock in DCS"),
    (KeyLost, "demoting self because I do not have the lock and I was a leader"),
    (KeyLost, "demoting self because i do not have the lock and i was a leader"),
    (Crashed, "Primary crashed. Failing over."),
    (Crashed, "Master crashed. Failing over."),
    (Crashed, "starting primary after failure"),
    (Crashed, "removed leader lock because postgres is not running"),
    (RunsAsReplica, "removed leader lock because postgres is not running as primary"),
    (RunsAsReplica, "removed leader lock because postgres is not running as master"),
    (Slow, "Loop time exceeded, rescheduling immediately."),
    (WatchdogRequired, "Configuration requires watchdog, but watchdog could not be activated"),
    (WatchdogRequired, "Configuration requires watchdog, but watchdog could not be configured."),
    (WatchdogRequired, "Configuration requires a watchdog, but watchdog is not supported on this platform."),
    (
        WatchdogRequired,
        "Configuration requires watchdog, but a safe watchdog timeout {} could not be configured. Watchdog timeout is {}.",
    ),
    (WatchdogRequired, "Demoting self because watchdog could not be activated"),
    (WatchdogFails, "Could not activate {}: {}"),
    (OtherSystem, "system ID mismatch, node {} belongs to a different cluster: {} != {}"),
    (InvalidSystem, "data dir for the cluster is not empty, but system ID is invalid; consider doing reinitialize"),
    (NameTaken, "Can't start; there is already a node named '{}' running"),
    (NoInitialize, "No initialize key in DCS and PostgreSQL is running as replica, aborting start"),
    (NotStarted, "failed to start postgres"),
    (NotStarted, "postmaster is not running"),
    (Starting, "Still starting up as a standby."),
    (Starting, "PostgreSQL is still starting up, {} seconds until timeout"),
    (Starting, "restarting after failure in progress"),
    (Starting, "starting after demotion in progress"),
    (Starting, "changing primary_conninfo and restarting in progress"),
    (Starting, "doing crash recovery in a single user mode in progress"),
    (NotReady, "not healthy enough for leader race"),
    (LeaderChanged, "{}/leader changed from {} to {}"),
    (DcsAwaited, "waiting on etcd"),
    (DcsAwaited, "waiting on consul"),
    (DcsAwaited, "waiting on raft"),
    (DcsWithoutV2, "Failed to get list of machines from {}/v2: {}404 page not found"),
    (NotCloned, "failed to bootstrap {}"),
    (NotCloned, "Error when fetching backup: pg_basebackup exited with code={}"),
    (NotRewound, "Failed to rewind from healthy primary: {}"),
    (NotRewound, "Failed to rewind from healty primary: {}"),
    (NotRewound, "Failed to rewind from healty master: {}"),
    (LeaderAwaited, "waiting for {}leader to bootstrap"),
    (Raised, "Unexpected exception"),
];

/// What PostgreSQL writes where it decides.
///
/// Source: PostgreSQL 10 to 18, `walreceiver.c`, `libpqwalreceiver.c`, `walsender.c`, `xlogrecovery.c`, `timeline.c`.
const OF_POSTGRESQL: &[(Sign, &str)] = &[
    (NotAdmitted, "no pg_hba.conf entry for replication connection from host {}, user \"{}\""),
    (NotAdmitted, "could not connect to the primary server: {}password authentication failed for user \"{}\""),
    (WalRemoved, "requested WAL segment {} has already been removed"),
    (SettingTooLow, "{} = {} is a lower setting than on the primary server, where its value was {}"),
    (
        SettingTooLow,
        "hot standby is not possible because {} = {} is a lower setting than on the master server (its value was {})",
    ),
    (TimelineForked, "highest timeline {} of the primary is behind recovery timeline"),
    (TimelineForked, "could not start WAL streaming: {}requested starting point {} is not in this server's history"),
    (TimelineForked, "requested timeline {} is not a child of this server's history"),
    (TimelineForked, "new timeline {} forked off current database system timeline {} before current recovery point"),
    (TimelineForked, "could not receive data from WAL stream: {}is ahead of the WAL flush position of this server"),
    (DiskFull, "could not {}: No space left on device"),
    (ToolFailed, "pg_rewind: error: {}"),
    (ToolFailed, "pg_rewind: fatal: {}"),
    (ToolFailed, "pg_basebackup: error: {}"),
    (ToolFailed, "pg_basebackup: could not {}"),
];

/// What a server that cannot start writes at the level FATAL or PANIC, and no session does.
///
/// Source: PostgreSQL 10 to 18, `postmaster.c`, `miscinit.c`, `sysv_shmem.c`, `xlogrecovery.c`, `guc.c`, `be-secure-openssl.c`.
const OF_START: [&str; 11] = [
    "configuration file \"",
    "could not create any TCP/IP sockets",
    "could not create lock file",
    "could not load ",
    "could not locate ",
    "could not map anonymous shared memory",
    "data directory \"",
    "database files are incompatible with server",
    "lock file \"",
    "pre-existing shared memory block",
    "private key file \"",
];

/// The sign that a line holds, with what is filled in.
pub fn of_line(line: &Line) -> Option<(Sign, Vec<&str>)> {
    let text = line.text.as_str();
    let mut reported = line.exception.as_deref().into_iter().chain([text]);
    match line.level {
        Some(Level::Event) => Some((PodEvent, Vec::new())),
        Some(Level::Error) if reported.any(|text| text.contains("mvcc: database space exceeded")) => {
            Some((DcsFull, Vec::new()))
        }
        Some(Level::Fatal) if OF_START.iter().any(|start| text.starts_with(start)) => {
            find(text).or(Some((StartRefused, Vec::new())))
        }
        // A pager marks a line that is wider than the terminal.
        _ => match text.strip_suffix(['>', '…']).filter(|_| !text.contains('<')) {
            Some(rest) => find_cut(rest),
            None => find(text),
        },
    }
}

/// Whether a message at the level FATAL ends a session or a WAL receiver, and not the server.
pub fn is_of_session(text: &str) -> bool {
    const PARTS: [&str; 7] = [
        "the database system is",
        "terminating",
        "authentication",
        "pg_hba.conf entry",
        "connect",
        "WAL stream",
        "does not exist",
    ];
    PARTS.iter().any(|part| text.contains(part))
}

/// The only sign that a text without its end can hold. The last field may be lost, and is empty then.
fn find_cut(text: &str) -> Option<(Sign, Vec<&str>)> {
    let mut fitting = MESSAGES.iter().filter_map(|(sign, message)| Some((*sign, filled_in_cut(message, text)?)));
    let first = fitting.next()?;
    fitting.all(|(sign, _)| sign == first.0).then_some(first)
}

fn filled_in_cut<'t>(message: &str, text: &'t str) -> Option<Vec<&'t str>> {
    /// So many bytes of a message's own words have to be there.
    const MIN_BYTES: usize = 18;
    let mut parts = message.split(BLANK);
    let first = parts.next()?;
    let Some(mut rest) = text.strip_prefix(first) else {
        return (first == message && MIN_BYTES <= text.len() && message.starts_with(text)).then(Vec::new);
    };
    let (mut found, mut known) = (Vec::new(), first.len());
    for part in parts {
        let begun = || (2..part.len()).rev().find(|length| part.get(..*length).is_some_and(|it| rest.ends_with(it)));
        let whole = rest.find(part).filter(|_| !part.is_empty()).map(|at| (at, part.len()));
        let Some((at, length)) = whole.or_else(|| begun().map(|length| (rest.len() - length, length))) else { break };
        found.push(rest[..at].trim());
        (rest, known) = (&rest[at + length..], known + length);
    }
    let blanks = message.matches(BLANK).count();
    // Only what follows a name can be done without: a time, an answer, a reason.
    if 2 < blanks || message.starts_with(BLANK) && found.len() == 1 {
        found.extend((found.len() + 1 == blanks).then_some(""));
    }
    (MIN_BYTES <= known && found.len() == blanks).then_some(found)
}

/// The messages by the longest part of each.
type ByPart = HashMap<&'static str, Vec<(Sign, &'static str)>>;

/// Finds the longest parts, all in one pass.
static BY_PART: LazyLock<(AhoCorasick, ByPart)> = LazyLock::new(|| {
    let mut by_part = ByPart::new();
    for (sign, message) in MESSAGES.iter().chain(OF_POSTGRESQL) {
        let longest = message.split(BLANK).max_by_key(|part| part.len()).unwrap_or_default();
        by_part.entry(longest).or_default().push((*sign, message));
    }
    // Of two that begin at the same place the longer one counts.
    let mut builder = AhoCorasick::builder();
    builder.match_kind(MatchKind::LeftmostLongest).kind(Some(AhoCorasickKind::ContiguousNFA)).prefilter(false);
    (builder.build(by_part.keys()).expect("a few hundred short texts are within its limits"), by_part)
});

/// The sign that a text holds, with what is filled in. Of several messages that fit, the longest one counts.
fn find(text: &str) -> Option<(Sign, Vec<&str>)> {
    let (pattern, by_part) = &*BY_PART;
    let fitting = pattern.find_iter(text).flat_map(|found| &by_part[&text[found.range()]]);
    let fitting = fitting.filter_map(|(sign, message)| Some((message.len(), *sign, filled_in(message, text)?)));
    fitting.max_by_key(|(length, ..)| *length).map(|(_, sign, fields)| (sign, fields))
}

/// What a text has in the place of each blank of a message; `None`: it does not hold the message.
fn filled_in<'t>(message: &str, text: &'t str) -> Option<Vec<&'t str>> {
    let mut parts = message.split(BLANK);
    let first = parts.next().unwrap_or_default();
    let mut rest = &text[text.find(first)? + first.len()..];
    let mut found = Vec::new();
    for part in parts {
        let end = if part.is_empty() { rest.len() } else { rest.find(part)? };
        found.push(rest[..end].trim());
        rest = &rest[end + part.len()..];
    }
    Some(found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::message::Message;

    #[test]
    fn every_sign_is_a_message_of_patroni() {
        for (sign, message) in MESSAGES {
            let line = message.replace(BLANK, "x");
            let found = Message::find(&line);
            assert!(
                found.iter().any(|found| found.is_whole || message.starts_with(['I', 'i', '{'])),
                "{message}: {found:?}"
            );
            assert_eq!(find(&line).map(|(sign, _)| sign), Some(*sign), "{message}");
        }
    }

    #[test]
    fn what_is_filled_in_is_found() {
        let check = |text: &str, sign: Sign, fields: &[&str]| assert_eq!(find(text), Some((sign, fields.to_vec())));
        check(
            "received switchover request with leader=pg1 candidate=pg2 scheduled_at=None",
            Requested,
            &["switchover", "pg1", "pg2", "None"],
        );
        check("PAUSE: no action. I am (pg1), a secondary, and following a leader (pg2)", Follows, &["pg1", "pg2"]);
        check("PAUSE: no action. I am (pg1)", Leaderless, &["pg1"]);
        check("no action.  i am the leader with the lock", Leads, &[]);
        check(
            "Got response from a http://b:1/patroni: {\"c\": \"d: e\"}",
            Responded,
            &["a", "http://b:1/patroni", "{\"c\": \"d: e\"}"],
        );
        check("Cleaning up failover key after acquiring leader lock...", Fulfilled, &[]);
        assert_eq!(find("pg2 is the sync standby, and exceeds maximum replication lag is not true"), None);
    }
}
