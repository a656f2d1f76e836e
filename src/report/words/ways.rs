//! Words for what can be done about a refusal.

use crate::decision::prediction::measure::Measure;
use crate::decision::prediction::ways::Way;
use crate::model::cluster::{Restriction, SyncKey};
use crate::model::config::global::SupposedSetting;
use crate::parse::citus_command::with_group;
use crate::parse::shell::quoted;
use crate::report::terminal::listed;
use crate::report::words::losses;
use crate::report::words::prediction::{outcome, setting};

/// What can be done or waited for.
pub fn what(Way { measure, awaited_sync, .. }: &Way) -> String {
    match (self::measure(measure), awaited_sync.as_ref().map(sync)) {
        (measure, None) => measure,
        (measure, Some(sync)) if measure.is_empty() => format!("wait until {sync}"),
        (measure, Some(sync)) => format!("{measure}, then wait until {sync}"),
    }
}

/// The measure alone; empty for waiting.
pub fn measure(measure: &Measure) -> String {
    match measure {
        Measure::AwaitSync => String::new(),
        Measure::AwaitWal(standby) => format!("wait until {standby} has caught up: its lag in the table is 0"),
        Measure::BringBack(node) => format!("bring {node} back (its host, then Patroni)"),
        Measure::Set(SupposedSetting::Pause(false)) => "resume the cluster first".to_owned(),
        Measure::Set(setting @ SupposedSetting::SynchronousNodeCount(count)) => {
            format!("set {} (commits then wait for {count} standbys)", self::setting(setting))
        }
        Measure::Set(setting @ (SupposedSetting::QuorumMode | SupposedSetting::SynchronousMode)) => {
            format!("set {} (commits then wait for a standby)", self::setting(setting))
        }
        Measure::Set(setting) => format!("set {}", self::setting(setting)),
        Measure::Free(member, restriction) => format!("remove {} from the tags of {member}", tag(*restriction)),
        Measure::NameLeader(leader) => format!("name the leader: \"leader\": \"{leader}\""),
        Measure::Request(kind, request) => match request.candidate() {
            Some(candidate) => format!("{} to {candidate}", kind.name()),
            None => format!("{} without a candidate", kind.name()),
        },
        Measure::FailoverAfterLoss(candidate) => format!("fail over to {candidate} manually"),
        Measure::Upgrade { leader, release, or_newer } => {
            let newer = if *or_newer { " or newer" } else { "" };
            format!("upgrade Patroni on the leader {leader} to {release}{newer}")
        }
    }
}

/// `/sync names pg2 and pg3, with quorum 1`
fn sync(key: &SyncKey) -> String {
    let names: Vec<String> = key.sync_standby.iter().flat_map(|names| names.split(',')).map(str::to_owned).collect();
    let quorum = key.quorum.map(|quorum| format!(", with quorum {quorum}")).unwrap_or_default();
    format!("/sync names {}{quorum}", listed(&names))
}

fn tag(restriction: Restriction) -> &'static str {
    match restriction {
        Restriction::NoFailover => "nofailover (or failover_priority 0)",
        Restriction::NoSync => "nosync (or sync_priority 0)",
    }
}

/// The command for it, or the one that shows when the wait is over.
pub fn command(measure: &Measure, scope: &str, group: Option<u32>) -> Option<String> {
    command_without_group(measure, scope).map(|command| with_group(&command, scope, group))
}

fn command_without_group(measure: &Measure, scope: &str) -> Option<String> {
    let scope = quoted(scope);
    match measure {
        Measure::AwaitSync | Measure::AwaitWal(_) => Some(format!("patronictl list {scope}")),
        Measure::BringBack(_) | Measure::NameLeader(_) | Measure::Upgrade { .. } => None,
        Measure::Set(SupposedSetting::Pause(false)) => Some(format!("patronictl resume {scope}")),
        Measure::Set(setting) => {
            Some(format!("patronictl edit-config {scope} -s {}", self::setting(setting).replace(": ", "=")))
        }
        Measure::Free(member, _) => {
            Some(format!("in its patroni.yml, then: patronictl reload {scope} {}", quoted(member)))
        }
        Measure::Request(..) | Measure::FailoverAfterLoss(_) => {
            let (kind, request) = measure.request()?;
            let leader = request.leader().map(|leader| format!(" --leader {}", quoted(leader))).unwrap_or_default();
            let candidate =
                request.candidate().map(|name| format!(" --candidate {}", quoted(name))).unwrap_or_default();
            Some(format!("patronictl {} {scope}{leader}{candidate}", kind.name()))
        }
    }
}

/// What then happens: who leads, whether acknowledged commits can be lost, and whether writes stop nevertheless.
pub fn way(way: &Way) -> String {
    let commits = way.losses.as_ref().map(|it| format!(". {}", losses::commits(&it.commits))).unwrap_or_default();
    let writes =
        way.losses.as_ref().filter(|_| way.stops_writes()).map(|it| format!(" {}", losses::writes(&it.writes)));
    format!("{}{commits}{}", outcome(&way.outcome), writes.unwrap_or_default())
}
