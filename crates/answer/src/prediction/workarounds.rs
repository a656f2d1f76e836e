//! Words for the workarounds of the bug that refuses named candidates.

use patrolint_decision::prediction::workaround::{Workaround, WorkaroundKind};
use patrolint_model::advice::Advice;
use patrolint_model::command::{CommandLine, CommandTarget};

use crate::phrase::{listed, sentence};

/// What to do and what to wait for, as a clause.
pub(super) fn action(workaround: &Workaround) -> String {
    let (cluster, candidate) = (workaround.cluster.as_ref(), candidate(workaround));
    match workaround.kind {
        WorkaroundKind::OmitCandidate => "switch over without naming a candidate".to_owned(),
        WorkaroundKind::RaiseNodeCount => {
            let count = cluster.map_or("the number of standbys in /sync".to_owned(), |it| it.voters.len().to_string());
            format!("set synchronous_node_count to {count}, and wait until the quorum in /sync is 0")
        }
        WorkaroundKind::ExcludeOthers => format!(
            "add the tag nosync: true to {}, reload Patroni there, and wait until /sync lists only {candidate}",
            other_standbys(workaround)
        ),
        WorkaroundKind::LeaveQuorumMode => {
            format!("set synchronous_mode to on, and wait until {candidate} has the role Sync Standby")
        }
        WorkaroundKind::Upgrade => {
            let leader = cluster.map(|it| format!(" {}", it.leader)).unwrap_or_default();
            format!("upgrade Patroni on the leader{leader} to {} or newer", workaround.fixed_in)
        }
    }
}

/// The command for it, if one command does it and all its values are known.
pub(super) fn command(workaround: &Workaround, target: &CommandTarget) -> Option<CommandLine> {
    match workaround.kind {
        WorkaroundKind::OmitCandidate => Some(target.patronictl("switchover", "")),
        WorkaroundKind::RaiseNodeCount => {
            let count = workaround.cluster.as_ref()?.voters.len();
            Some(target.patronictl("edit-config", &format!("-s synchronous_node_count={count}")))
        }
        WorkaroundKind::LeaveQuorumMode => Some(target.patronictl("edit-config", "-s synchronous_mode=on")),
        WorkaroundKind::ExcludeOthers | WorkaroundKind::Upgrade => None,
    }
}

/// What it costs, in sentences.
pub(super) fn risk(workaround: &Workaround) -> String {
    match workaround.kind {
        WorkaroundKind::OmitCandidate => "Patroni chooses the new leader.".to_owned(),
        WorkaroundKind::RaiseNodeCount => "Commits then wait for every standby in /sync.".to_owned(),
        WorkaroundKind::ExcludeOthers => format!("Only {} then acknowledges commits.", candidate(workaround)),
        WorkaroundKind::LeaveQuorumMode => {
            "If the leader crashes before its next HA loop has rewritten /sync, commits can \
             be lost (PTB176). If Patroni chooses another standby, tag that one with nosync: true."
                .to_owned()
        }
        WorkaroundKind::Upgrade => {
            "Stopping Patroni also stops PostgreSQL, so pause the cluster first and resume it afterwards.".to_owned()
        }
    }
}

/// How to get back to the former state, in a sentence.
pub(super) fn rollback(workaround: &Workaround) -> String {
    match workaround.kind {
        WorkaroundKind::OmitCandidate => "None is needed, because no setting changes.".to_owned(),
        WorkaroundKind::RaiseNodeCount => {
            let count = workaround.cluster.as_ref().map_or("its old value".to_owned(), |it| it.node_count.to_string());
            format!("After the switchover, set synchronous_node_count back to {count}.")
        }
        WorkaroundKind::ExcludeOthers => "After the switchover, remove the tag and reload Patroni.".to_owned(),
        WorkaroundKind::LeaveQuorumMode => {
            "After the switchover, set synchronous_mode back to quorum, and remove any tag that you added.".to_owned()
        }
        WorkaroundKind::Upgrade => "Install the old version in the same way.".to_owned(),
    }
}

/// One workaround as a step of a numbered list.
pub fn advice(workaround: &Workaround, target: &CommandTarget) -> Advice {
    let text = format!("{} {} Rollback: {}", sentence(&action(workaround)), risk(workaround), rollback(workaround));
    Advice::new(text, command(workaround, target))
}

fn candidate(workaround: &Workaround) -> &str {
    workaround.candidate.as_deref().unwrap_or("the candidate")
}

fn other_standbys(workaround: &Workaround) -> String {
    match (&workaround.cluster, &workaround.candidate) {
        (Some(cluster), Some(named)) => {
            listed(&cluster.voters.iter().filter(|name| *name != named).cloned().collect::<Vec<_>>())
        }
        _ => format!("every standby except {}", candidate(workaround)),
    }
}
