//! Words for what happens in a simulation.

use crate::decision::simulation::chance::{Lasting, Millis};
use crate::decision::simulation::journal::{Exposure, Happening, Postgres};
use crate::decision::simulation::margin::Succession;
use crate::report::terminal::counted;

/// Its kind for programs, and its text; `nodes` are the names by their numbers.
pub fn happening(what: &Happening, nodes: &[String]) -> (&'static str, String) {
    match what {
        Happening::Logs(level, text) => ("log", format!("{}: {text}", level.name())),
        Happening::Leader(Some(name)) => ("leader", format!("/leader names {name}")),
        Happening::Leader(None) => ("leader", "/leader is gone".to_owned()),
        Happening::Sync(Some(key)) => {
            let quorum = key.quorum.map(|quorum| format!(", quorum {quorum}")).unwrap_or_default();
            (
                "sync",
                format!(
                    "/sync: leader {}, standbys {}{quorum}",
                    key.leader,
                    key.sync_standby.as_deref().unwrap_or("none")
                ),
            )
        }
        Happening::Sync(None) => ("sync", "/sync is gone".to_owned()),
        Happening::KeyExpires => ("member_key", "its member key expires".to_owned()),
        Happening::StandbyNames(text) => ("standby_names", format!("synchronous_standby_names = '{text}'")),
        Happening::Postgres(state) => ("postgresql", format!("PostgreSQL {}", postgres(*state))),
        Happening::Streams(upstream) => ("replication", format!("streams from {}", nodes[*upstream])),
        Happening::WatchdogFires => ("watchdog", "the watchdog resets the host".to_owned()),
        Happening::Refused(Some(status)) => ("refusal", format!("the request is refused with HTTP {status}")),
        Happening::Refused(None) => ("refusal", "the request is refused before it reaches a member".to_owned()),
        Happening::Raises(raised) => ("exception", format!("its HA loops end in {raised}")),
        Happening::Writes(true) => ("writes", "clients can write".to_owned()),
        Happening::Writes(false) => ("writes", "clients cannot write".to_owned()),
        Happening::Loses(why) => ("loss", format!("acknowledged commits are lost: {}", exposure(*why))),
    }
}

fn postgres(state: Postgres) -> &'static str {
    match state {
        Postgres::Empty => "has no data directory",
        Postgres::Stopped => "is stopped",
        Postgres::Crashed => "ends without a shutdown",
        Postgres::Standby => "runs as a standby",
        Postgres::Primary => "runs as a primary",
        Postgres::Stopping => "shuts down",
    }
}

/// Why commits can be lost.
pub fn exposure(why: Exposure) -> &'static str {
    match why {
        Exposure::Asynchronous => "no commit waited for the new primary",
        Exposure::Forced => "a forced promotion does not require the last commits",
        Exposure::Unsupervised => "a second primary accepts writes, and its Patroni does not demote it",
        Exposure::Switchover => "the winner of a switchover need not have received the last WAL",
        Exposure::StaleDecision => "the new leader hung between the race and its promotion",
        Exposure::ShrunkQuorum => "the quorum shrank to voters that were behind",
        Exposure::OldTimeline => "the new primary won with WAL of an older timeline",
        Exposure::EarlyStandby => "/sync named the new primary before it had caught up",
        Exposure::Unexplained => "the new primary lacks them although synchronous mode is on",
    }
}

/// The durations that the simulation takes for granted.
pub fn durations() -> String {
    let [shutdown, start, promotion, recovery, copy] =
        [Lasting::Shutdown, Lasting::Start, Lasting::Promotion, Lasting::Recovery, Lasting::Copy]
            .map(|it| seconds(it.bounds().1));
    format!(
        "a shutdown of PostgreSQL takes at most {shutdown} s, a start {start} s, a promotion {promotion} s, crash recovery {recovery} s, \
         pg_rewind or a base backup {copy} s; a large or busy database takes longer"
    )
}

/// Whole seconds, rounded up.
pub fn seconds(duration: Millis) -> i64 {
    (duration + 999) / 1000
}

/// What is survived one loss after another.
pub fn succession(Succession { survived, breaking, is_bound }: &Succession) -> String {
    let count = format!("{}{}", if *is_bound { "at least " } else { "" }, counted(*survived, "host"));
    let adapts = format!("writes survive the loss of {count} in any order, if Patroni has time to adapt after each");
    match breaking.as_slice() {
        [] => adapts,
        [first] => format!("the loss of {first} alone stops writes"),
        order => format!("{adapts}; they stop after {}", order.join(", then ")),
    }
}
