//! Words for data loss and downtime.

use patrolint_decision::losses::{Behind, Commits, Gap, Limit};

use crate::phrase::{any_of, exact_wal_size, listed, wal_size};

/// Whether acknowledged commits can be lost, as a sentence.
pub fn commits(commits: &Commits) -> String {
    let answer = if commits.are_exposed() { "Data loss is possible" } else { "No data loss" };
    format!("{answer}{}.", qualification(commits))
}

/// The same behind the title "Data loss".
pub fn data_loss(commits: &Commits) -> String {
    let answer = if commits.are_exposed() { "Possible" } else { "None" };
    format!("{answer}{}.", qualification(commits))
}

/// What follows "none" or "possible".
fn qualification(commits: &Commits) -> String {
    let names = |members: &[Behind]| members.iter().map(member).collect::<Vec<_>>();
    match commits {
        Commits::Elsewhere => " in this standby cluster, because clients commit in the primary cluster".to_owned(),
        Commits::Kept => String::new(),
        Commits::KeptUnlessShrunk(members) => format!(
            ", unless the quorum was reduced after {} fell behind. The leader's log shows each change of the quorum",
            listed(&names(members))
        ),
        Commits::Overwritten(leader) => format!(
            ". With etcd API v3, {leader} can overwrite the new leader's key when it wakes up (PTB172). Power off its host \
             before that happens"
        ),
        Commits::Vacant => ", as long as no replica is promoted".to_owned(),
        Commits::Discarded { leader, seconds: Some(seconds) } => format!(
            ". {leader} accepts writes for up to {seconds} s (loop_wait + retry_timeout) after it is cut off, and no other \
             member receives them"
        ),
        Commits::Discarded { leader, seconds: None } => {
            format!(". Writes that {leader} accepts after the failover are discarded when it rejoins as a replica")
        }
        Commits::KeptByShutdown { leader, members, not_awaited } => {
            let receives = format!("{} receives the remaining WAL while {leader} shuts down", successor(members));
            match not_awaited.as_slice() {
                [] => format!(", provided that {receives}"),
                names => format!(
                    ", because {} is not a synchronous standby. Recent commits are lost unless {receives}",
                    any_of(names)
                ),
            }
        }
        Commits::AtRisk { members, limit: None } => {
            format!(". {} may be missing recent commits", listed(&names(members)))
        }
        Commits::AtRisk { members, limit: Some(limit) } => {
            let lagging: Vec<String> = members.iter().filter(|it| limit.lag_bytes < it.bytes).map(member).collect();
            let loss = format!(". The new leader may be missing {}", self::limit(*limit));
            if lagging.is_empty() { loss } else { format!("{loss}. {} would have to catch up first", listed(&lagging)) }
        }
    }
}

/// How much a promoted member may lack in asynchronous mode.
pub fn limit(limit: Limit) -> String {
    format!(
        "up to {} of WAL (maximum_lag_on_failover), plus the last {} s of writes (loop_wait; ttl in the worst case)",
        exact_wal_size(limit.lag_bytes),
        limit.loop_wait_seconds
    )
}

/// How long clients cannot write, as a sentence.
pub fn writes(gap: &Gap) -> String {
    const PROMOTION: &str = "plus the time to promote";
    match gap {
        Gap::None => "Writes continue.".to_owned(),
        Gap::Elsewhere => "Writes are not affected, because they go to the primary cluster.".to_owned(),
        Gap::Shutdown { leader, loop_wait_seconds, backoff_seconds } => {
            let settings = if *backoff_seconds == 0 { "loop_wait" } else { "loop_wait, primary_race_backoff" };
            let seconds = loop_wait_seconds + backoff_seconds;
            format!("Writes stop while {leader} shuts down, then for up to {seconds} s ({settings}), {PROMOTION}.")
        }
        Gap::Promotion { loop_wait_seconds } => {
            format!("Writes are already down. They resume within {loop_wait_seconds} s (loop_wait), {PROMOTION}.")
        }
        Gap::Standby { seconds } => {
            format!("Commits block for up to {seconds} s, until the leader stops waiting for the failed standby.")
        }
        Gap::Failover { least_seconds: 0, seconds } => format!("Writes stop for up to {seconds} s, {PROMOTION}."),
        Gap::Failover { least_seconds, seconds } => {
            format!("Writes stop for {least_seconds} to {seconds} s (ttl, loop_wait), {PROMOTION}.")
        }
        Gap::Unrouted { leader, seconds } => {
            let until = match seconds {
                Some((least, most)) => format!("for {least} to {most} s (ttl, loop_wait), {PROMOTION}"),
                None => "until Patroni is running again".to_owned(),
            };
            format!(
                "Clients that are routed by Patroni's health checks cannot write {until}. Direct connections to {leader} \
                 still work."
            )
        }
        Gap::Restart { leader, notice_seconds: 0, .. } => format!("Writes stop while PostgreSQL on {leader} restarts."),
        Gap::Restart { leader, notice_seconds, .. } => format!(
            "Writes stop for up to {notice_seconds} s (3 × loop_wait), plus the time for crash recovery on {leader}."
        ),
        Gap::Outage { least_seconds, most_seconds, loop_wait_seconds, seconds } => {
            let total = seconds.map(|seconds| format!(" That is up to {seconds} s in total, without the promotion."));
            format!(
                "Writes stop {least_seconds} to {most_seconds} s after the DCS goes down (retry_timeout, loop_wait). Once it \
                 is back, they resume within {loop_wait_seconds} s (loop_wait), {PROMOTION}.{}",
                total.unwrap_or_default()
            )
        }
        Gap::Vacant => "Writes stop until the cluster has a leader again.".to_owned(),
        Gap::Stop => "Commits block until a standby is back.".to_owned(),
    }
}

/// The member that is promoted, by name if there is only one.
pub(super) fn successor(members: &[Behind]) -> String {
    match members {
        [only] => member(only),
        _ => "the new leader".to_owned(),
    }
}

/// `pg2 (now 100 bytes behind)`
fn member(Behind { name, bytes }: &Behind) -> String {
    match bytes {
        0 => name.clone(),
        bytes => format!("{name} (now {} behind)", wal_size(*bytes)),
    }
}
