//! Words for what happens in a simulation.

use patrolint_decision::simulation::chance::{Lasting, Millis};
use patrolint_decision::simulation::journal::{Exposure, Happening, Postgres};
use patrolint_decision::simulation::margin::Succession;

use crate::phrase::counted;

/// Its kind for programs, and its text; `nodes` are the names by their numbers.
pub fn happening(what: &Happening, nodes: &[String]) -> (&'static str, String) {
    match what {
        Happening::Logs(level, text) => ("log", format!("{}: {text}", level.name())),
        Happening::Leader(Some(name)) => ("leader", format!("{name} holds the leader key")),
        Happening::Leader(None) => ("leader", "the leader key is gone".to_owned()),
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
        Happening::Raises(raised) => ("exception", format!("its HA loop fails with {raised}")),
        Happening::Writes(true) => ("writes", "clients can write".to_owned()),
        Happening::Writes(false) => ("writes", "clients cannot write".to_owned()),
        Happening::Loses(why) => ("loss", format!("data loss, because {}", exposure(*why))),
    }
}

fn postgres(state: Postgres) -> &'static str {
    match state {
        Postgres::Empty => "has no data directory",
        Postgres::Stopped => "is stopped",
        Postgres::Crashed => "crashes",
        Postgres::Standby => "runs as a standby",
        Postgres::Primary => "runs as a primary",
        Postgres::Stopping => "shuts down",
    }
}

/// Why commits can be lost.
pub fn exposure(why: Exposure) -> &'static str {
    match why {
        Exposure::Asynchronous => "replication to the new primary was asynchronous",
        Exposure::Forced => "a manual failover can promote a replica that lacks recent commits",
        Exposure::Unsupervised => "a second primary accepts writes and is not demoted (split-brain)",
        Exposure::Switchover => "a switchover can promote a replica that has not received the last WAL",
        Exposure::StaleDecision => "the new leader hung between the leader race and its promotion",
        Exposure::ShrunkQuorum => "the quorum was reduced to voters that were behind",
        Exposure::OldTimeline => "the new primary was promoted with WAL from an older timeline",
        Exposure::EarlyStandby => "/sync listed the new primary before it had caught up",
        Exposure::Unexplained => "the new primary lacks commits although synchronous mode is on",
    }
}

/// The durations that the simulation takes for granted.
pub fn durations() -> String {
    let [shutdown, start, promotion, recovery, copy] =
        [Lasting::Shutdown, Lasting::Start, Lasting::Promotion, Lasting::Recovery, Lasting::Copy]
            .map(|it| seconds(it.bounds().1));
    format!(
        "a PostgreSQL shutdown takes at most {shutdown} s, a start {start} s, a promotion {promotion} s, crash recovery {recovery} s, \
         and pg_rewind or a base backup {copy} s (a large or busy database takes longer)"
    )
}

/// Whole seconds, rounded up.
pub fn seconds(duration: Millis) -> i64 {
    (duration + 999) / 1000
}

/// What is survived one loss after another.
pub fn succession(Succession { survived, breaking, is_bound }: &Succession) -> String {
    let count = format!("{}{}", if *is_bound { "at least " } else { "" }, counted(*survived, "host"));
    let adapts = format!("writes survive the failure of {count} in any order, if Patroni has time to adapt after each");
    match breaking.as_slice() {
        [] => adapts,
        [first] => format!("writes stop if {first} alone fails"),
        order => format!("{adapts}. They stop after the failure of {}", order.join(", then ")),
    }
}
