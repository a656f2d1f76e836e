//! Words for what a change of the leader costs.

use crate::decision::losses::{Behind, Commits, Gap, Limit};
use crate::report::terminal::{any_of, listed};

/// Whether acknowledged commits can be lost, as a sentence.
pub fn commits(commits: &Commits) -> String {
    match commits {
        Commits::Elsewhere => "Clients commit in the primary cluster, not here.".to_owned(),
        Commits::Kept => "No acknowledged commit can be lost.".to_owned(),
        Commits::KeptUnlessShrunk(members) => format!(
            "No acknowledged commit is lost, unless the quorum has shrunk since {} fell behind /status; the leader's log shows each \
             change of the quorum.",
            listed(&members.iter().map(member).collect::<Vec<_>>())
        ),
        Commits::Overwritten(leader) => format!(
            "Acknowledged commits can be lost: with etcd's API v3, {leader} can overwrite the key of the new leader when it continues \
             (PTB172). Turn its host off first."
        ),
        Commits::Vacant => "No commit is lost while no member takes over.".to_owned(),
        Commits::Discarded { leader, seconds: Some(seconds) } => format!(
            "Acknowledged commits can be lost: {leader} accepts writes for up to {seconds} s (loop_wait + retry_timeout) after it is cut \
             off, and no other member receives them."
        ),
        Commits::Discarded { leader, seconds: None } => format!(
            "Acknowledged commits can be lost: what {leader} accepts after another member has taken over is discarded when it follows \
             that one."
        ),
        Commits::KeptByShutdown { leader, members, not_awaited } => {
            let who = match members.as_slice() {
                [only] => self::member(only),
                _ => "the new leader".to_owned(),
            };
            let receives = format!("{who} receives the rest of the WAL while {leader} shuts down");
            match not_awaited.as_slice() {
                [] => format!("No acknowledged commit is lost if {receives}."),
                names => format!(
                    "Acknowledged commits can be lost unless {receives}: /sync does not name {}, so commits did not wait for it.",
                    any_of(names)
                ),
            }
        }
        Commits::AtRisk { members, limit } => {
            let members: Vec<String> = members.iter().map(member).collect();
            let limit = limit.map(|limit| format!(", {}", self::limit(limit))).unwrap_or_default();
            format!("Acknowledged commits can be lost: {} may lack some{limit}.", listed(&members))
        }
    }
}

/// How much a member that takes over may lack in asynchronous mode.
pub fn limit(limit: Limit) -> String {
    format!(
        "at most maximum_lag_on_failover, {} bytes, and what was written since the leader last updated the DCS, which is usually \
         up to {} s (loop_wait) and at worst ttl",
        limit.lag_bytes, limit.loop_wait_seconds
    )
}

/// How long clients cannot write, as a sentence.
pub fn writes(gap: &Gap) -> String {
    match gap {
        Gap::None => "Writes continue.".to_owned(),
        Gap::Elsewhere => "Clients write to the primary cluster, not here.".to_owned(),
        Gap::Shutdown { leader, loop_wait_seconds } => format!(
            "Writes stop while {leader} shuts down, then for up to {loop_wait_seconds} s (loop_wait) and the promotion."
        ),
        Gap::Promotion { loop_wait_seconds } => {
            format!("Writes are stopped; they resume within {loop_wait_seconds} s (loop_wait) and the promotion.")
        }
        Gap::Standby { seconds } => format!("Writes wait for a lost standby, for up to {seconds} s."),
        Gap::Failover { least_seconds: 0, seconds } => format!("Writes stop for up to {seconds} s and the promotion."),
        Gap::Failover { least_seconds, seconds } => {
            format!("Writes stop for {least_seconds} to {seconds} s (ttl, loop_wait) and the promotion.")
        }
        Gap::Unrouted { leader, seconds } => {
            let until = match seconds {
                Some((least, most)) => format!("for {least} to {most} s (ttl, loop_wait) and the promotion"),
                None => "until Patroni runs again".to_owned(),
            };
            format!(
                "PostgreSQL on {leader} accepts writes; clients that find the leader through Patroni's REST API cannot write {until}."
            )
        }
        Gap::Restart { leader, notice_seconds: 0, .. } => format!("Writes stop while PostgreSQL on {leader} restarts."),
        Gap::Restart { leader, notice_seconds, .. } => format!(
            "Writes stop for up to {notice_seconds} s (3 × loop_wait) and the crash recovery of PostgreSQL on {leader}."
        ),
        Gap::Outage { least_seconds, most_seconds, loop_wait_seconds, seconds } => {
            let most = seconds.map(|seconds| format!(": up to {seconds} s in all")).unwrap_or_default();
            format!(
                "Writes stop {least_seconds} to {most_seconds} s after the outage begins (retry_timeout, loop_wait) and resume up to \
                 {loop_wait_seconds} s (loop_wait) and the promotion after it ends{most}."
            )
        }
        Gap::Vacant => "Writes stop until a member leads again.".to_owned(),
        Gap::Stop => "Writes stop until a standby is back.".to_owned(),
    }
}

/// `pg2 (now 100 bytes behind)`
fn member(Behind { name, bytes }: &Behind) -> String {
    match bytes {
        0 => name.clone(),
        bytes => format!("{name} (now {bytes} bytes behind)"),
    }
}
