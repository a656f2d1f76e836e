//! Words for the answers that another release of Patroni changes.

use patrolint_answer::phrase::{any_of, listed};
use patrolint_answer::prediction::words::outcome;

use crate::release::effects::{ChangedAnswer, ReleaseAnswer, UpgradeQuestion};

/// `If the leader crashes, pg3 is promoted. Today, pg2 is promoted.`
pub(crate) fn changed_answer(change: &ChangedAnswer) -> String {
    let members = any_of(&change.members);
    let situation = match change.question {
        UpgradeQuestion::LeaderCrash => "If the leader crashes".to_owned(),
        UpgradeQuestion::Switchover => "In a switchover without a candidate".to_owned(),
        UpgradeQuestion::SwitchoverToCandidate => format!("In a switchover to {members}"),
        UpgradeQuestion::FailoverToCandidate => format!("In a manual failover to {members}"),
        UpgradeQuestion::SynchronousStandbys => "In normal operation".to_owned(),
        UpgradeQuestion::StandbyLoss => format!("If {members} is down"),
        UpgradeQuestion::Timing => "In the HA loop".to_owned(),
    };
    format!("{situation}, {}. Today, {}.", answer(&change.after), answer(&change.before))
}

/// What one release does, as a clause.
pub(crate) fn answer(answer: &ReleaseAnswer) -> String {
    match answer {
        ReleaseAnswer::Leadership(result) => outcome(result),
        ReleaseAnswer::CandidateLeads => "the candidate becomes the leader".to_owned(),
        ReleaseAnswer::WaitsForAll(standbys) => format!("commits wait for {}", listed(standbys)),
        ReleaseAnswer::WaitsForQuorum(standbys) => format!("commits wait for a quorum of {}", listed(standbys)),
        ReleaseAnswer::WaitsForOthers => "another standby confirms commits".to_owned(),
        ReleaseAnswer::WaitsForAny => "any standby that streams confirms commits, even one with nosync".to_owned(),
        ReleaseAnswer::WaitsForNobody => "commits wait for no standby".to_owned(),
        ReleaseAnswer::CommitsHang => "commits hang".to_owned(),
        ReleaseAnswer::Timing([ttl, loop_wait, retry_timeout]) => {
            format!("ttl is {ttl} s, loop_wait is {loop_wait} s and retry_timeout is {retry_timeout} s")
        }
    }
}
