//! The sentences of `status`.

use patrolint_answer::coverage::words::lost_guarantee;
use patrolint_answer::phrase::{any_of, counted, listed};
use patrolint_answer::prediction::reason::refusal;
use patrolint_answer::prediction::{losses, words};
use patrolint_answer::quorum::words::cluster_subject;
use patrolint_answer::sites;
use patrolint_answer::verdict::codes::State;
use patrolint_decision::losses::{Commits, Gap};
use patrolint_decision::prediction::Prediction;
use patrolint_decision::prediction::outcome::Outcome;
use patrolint_evidence::coverage::Layer;
use patrolint_lint::problems::statement;
use patrolint_model::condition::HealthQuestion;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::{Problem, VoidedGuarantee};
use patrolint_model::truth::Truth;
use patrolint_model::unknown::{About, UnknownKind};

use crate::status::{Outlook, Status};

/// What to do if the input does not show enough.
pub const COLLECT: &str = "Capture the full state on a member, and use that file as the input:";
/// The advice if a member's host could not be read.
pub const REACH_HOST: &str = "Find out why the host below could not be read, and ask again.";
/// The advice if a part of the input was not understood.
pub const READ_YOURSELF: &str =
    "Check the input that was not understood yourself. If it shows no problem, leave it out.";
/// The command that [`COLLECT`] introduces.
pub const COLLECT_COMMAND: &str = "patrolint capture --sql -o capture.tar.zst";

/// The verdict in a sentence.
pub fn summary(status: &Status) -> String {
    let predicate = match status.state() {
        State::Ok => health(status),
        State::Warning => risk(status),
        State::Critical => failure(status),
        State::Unknown if status.is_firm() && status.coverage.is_complete() => {
            "shows no problem, but a fact is missing to confirm that".to_owned()
        }
        State::Unknown if status.coverage.has(UnknownKind::Conflict) => {
            "may be broken, because the inputs contradict each other".to_owned()
        }
        State::Unknown
            if status.has_unread_evidence() && status.coverage.gaps().iter().any(|it| it.is_inconclusive()) =>
        {
            let is_of_logs = status.coverage.gaps().iter().any(|it| it.is_inconclusive() && it.subject != About::State);
            format!("may be broken, because {} inconclusive", if is_of_logs { "the logs are" } else { "the input is" })
        }
        State::Unknown if status.has_unread_evidence() => {
            "may be broken, because part of the input was not understood".to_owned()
        }
        State::Unknown => "cannot be fully checked, because facts are missing".to_owned(),
    };
    format!("{} {predicate}.", cluster_subject(&status.overview.scope))
}

/// The verdict with the problem that decides it. What would happen at the next failure is no news during this one.
pub(crate) fn headline(status: &Status, problem: &Problem) -> String {
    let predicate = if problem.stops_writes() { "cannot safely accept writes" } else { "is degraded" };
    format!("{} {predicate}. {}", cluster_subject(&status.overview.scope), statement(problem))
}

/// Whether Patroni replaces a leader that is gone, and when.
pub(crate) fn expected_course(status: &Status) -> Option<String> {
    let leader = status.overview.leader.as_ref();
    let is_gone = |name: &String| status.condition.members.get(name).is_some_and(|it| it.patroni_runs == Truth::No);
    if !status.is_firm() || !leader.is_none_or(is_gone) || status.condition.answer_to(HealthQuestion::Dcs) == Truth::No
    {
        return None;
    }
    if Outlook::of(&status.crash) != Outlook::Works {
        return Some(crash(status));
    }
    let (winners, config) = (any_of(&status.crash.eligible_winners()), &status.crash.config);
    let commits = match leader.filter(|name| !status.condition.members[*name].is_down()) {
        Some(leader) => format!("If {leader} is still a primary then, that is split-brain."),
        None => cost(status).pop().unwrap_or_default(),
    };
    Some(match leader {
        Some(leader) => {
            let seconds = status.key_seconds.map_or(config.ttl_seconds, i128::from).max(0) + config.loop_wait_seconds;
            format!("Patroni promotes {winners} when the key of {leader} expires, within {seconds} s. {commits}")
        }
        None => {
            format!("Patroni promotes {winners} in its next loop, within {} s. {commits}", config.loop_wait_seconds)
        }
    })
}

fn health(status: &Status) -> String {
    let members = status.overview.members.keys();
    let unchecked: Vec<String> = members.filter(|name| !status.versions.contains_key(*name)).cloned().collect();
    if unchecked.is_empty() && status.claims.reach().is_some() {
        "is healthy. A switchover is only partly checked".to_owned()
    } else if unchecked.is_empty() {
        "is healthy. A failover and a switchover would work".to_owned()
    } else if status.versions.is_empty() {
        "looks healthy, but PostgreSQL was not checked".to_owned()
    } else {
        format!("looks healthy, but PostgreSQL was not checked on {}", listed(&unchecked))
    }
}

fn risk(status: &Status) -> String {
    let problems = match status.not_running().as_slice() {
        names @ [_, ..] if status.problems.is_empty() => format!("has no running PostgreSQL on {}", listed(names)),
        _ => format!("has {}", counted(status.problems.len(), "problem")),
    };
    let hanging =
        sites::sole_standbys(&status.sites).map(|names| format!("would block all commits if {names} were lost"));
    let risk = match (Outlook::of(&status.crash), Outlook::of(&status.switchover)) {
        _ if !status.is_firm() => return problems,
        (Outlook::Refused, _) if !status.crash.catching_up.is_empty() => {
            "has no replica that is eligible for a failover now"
        }
        (Outlook::Refused, _) => "has no automatic failover",
        (Outlook::Unsafe, _) => "would not work after a failover",
        (_, Outlook::Refused) => "would refuse a switchover",
        (_, Outlook::Unsafe) => "is not ready for a switchover",
        _ if status.refuses_named_candidates => "would refuse a switchover to a named candidate",
        (Outlook::Unknown, _) => return format!("{problems}, and a failover is not certain to work"),
        _ => hanging.as_ref().unwrap_or(&problems),
    };
    // Keys can be stale, so only the members themselves show that the cluster is running.
    let mut layers = status.coverage.layers.iter().filter(|it| matches!(it.layer, Layer::RestApi | Layer::Postgresql));
    let is_seen = layers.any(|it| it.checked > 0 && it.checked == it.known);
    if is_seen { format!("is running, but it {risk}") } else { risk.to_owned() }
}

fn failure(status: &Status) -> String {
    match status.broken().map(|it| (it.guarantee, &it.member)) {
        _ if status.has_state && status.overview.leader.is_none() => "has no leader".to_owned(),
        Some((Guarantee::Writes, _)) => "cannot safely accept writes".to_owned(),
        Some((_, Some(member))) => format!("is degraded by a failure on {member}"),
        _ => "is degraded".to_owned(),
    }
}

/// What happens if the leader crashes, or what is about to happen if there is none.
pub(crate) fn crash(status: &Status) -> String {
    let crash = &status.crash;
    let winners = any_of(&crash.eligible_winners());
    match (Outlook::of(crash), crash.objection()) {
        (Outlook::Unknown, _) => unknown(crash),
        (Outlook::Refused, _) if !crash.catching_up.is_empty() => {
            format!("No replica is eligible now. {}", refusal(crash).join(" "))
        }
        (Outlook::Refused, _) => format!("No replica is promoted. {}", refusal(crash).join(" ")),
        (_, Some(objection)) => format!("{winners} is promoted, but {}.", reason(objection)),
        _ if matches!(crash.evaluation.outcome(), Outcome::LeaderStays(_)) => format!("{winners} remains the leader."),
        _ => [vec![format!("{winners} is promoted.")], cost(status), late_winners(crash)].concat().join(" "),
    }
}

/// The members that could be promoted only after they have caught up or started.
fn late_winners(crash: &Prediction) -> Vec<String> {
    let eligible = crash.eligible_winners();
    let late = crash.evaluation.winners.iter().filter(|name| !eligible.contains(name)).cloned();
    let (lagging, starting): (Vec<String>, Vec<String>) = late.partition(|name| crash.catching_up.contains(name));
    let late = [(lagging, "catch up"), (starting, "start")].into_iter().filter(|(names, _)| !names.is_empty());
    late.map(|(names, verb)| format!("{} would first have to {verb}.", listed(&names))).collect()
}

fn cost(status: &Status) -> Vec<String> {
    let Some(cost) = &status.crash.losses else { return Vec::new() };
    let downtime = match &cost.writes {
        Gap::Failover { least_seconds, seconds } => format!("Downtime {least_seconds} to {seconds} s."),
        gap => losses::writes(gap),
    };
    let commits = match &cost.commits {
        Commits::Elsewhere => return vec![downtime],
        _ if status.can_lose_commits() == Some(true) => "Data loss is possible.".to_owned(),
        Commits::Kept => "No data loss.".to_owned(),
        commits => losses::commits(commits),
    };
    vec![downtime, commits]
}

/// Whether a switchover without a named candidate would work.
pub(crate) fn switchover(status: &Status) -> String {
    let prefix = match Outlook::of(&status.switchover) {
        Outlook::Refused => "Would be refused. ",
        Outlook::Unsafe => "Not safe, because ",
        Outlook::Works | Outlook::Unknown => "",
    };
    format!("{prefix}{}", switchover_detail(status))
}

/// Who would be promoted, or why that would not work.
pub(crate) fn switchover_detail(status: &Status) -> String {
    let switchover = &status.switchover;
    let winners = any_of(&switchover.eligible_winners());
    match (Outlook::of(switchover), switchover.objection()) {
        (Outlook::Unknown, _) => unknown(switchover),
        (Outlook::Refused, _) => refusal(switchover).join(" "),
        (_, Some(objection)) => format!("{}.", reason(objection)),
        (Outlook::Unsafe, None) => "commits would block until a standby is back.".to_owned(),
        _ if status.refuses_named_candidates => {
            format!("Patroni would promote {winners}, but only if the request names no candidate.")
        }
        _ if status.may_refuse_named_candidates => format!(
            "Patroni would promote {winners}. If the leader runs 4.0.5, it refuses a request that names a candidate (PTL801)."
        ),
        _ => [vec![format!("Patroni would promote {winners}.")], late_winners(switchover)].concat().join(" "),
    }
}

/// The finding itself is listed below, so its consequence and its code are enough.
pub(crate) fn reason(objection: &VoidedGuarantee) -> String {
    format!("{} ({})", lost_guarantee(objection), objection.code)
}

fn unknown(answer: &Prediction) -> String {
    match answer.depends_on.first() {
        Some(first) => format!("Unknown. It depends on {}.", words::missing(&first.missing)),
        None => "Unknown.".to_owned(),
    }
}
