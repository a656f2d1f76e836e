//! Words for what befalls nodes or the DCS.

use patrolint_decision::prediction::event::{Endurance, Event, patience};
use patrolint_decision::prediction::outcome::Outcome;
use patrolint_decision::prediction::{Prediction, Question, Verdict, Why};

use crate::phrase::{agreeing, any_of, listed};

/// The event as a clause after "if": `pg1 is shut down`.
pub(crate) fn condition(event: Event, nodes: &[String]) -> String {
    let (names, is) = (listed(nodes), agreeing(nodes, "is", "are"));
    match event {
        Event::HostLoss if nodes.len() == 1 => format!("the host of {names} fails"),
        Event::HostLoss => format!("the hosts of {names} fail"),
        Event::PatroniCrash => format!("only Patroni crashes on {names}"),
        Event::PostgresCrash => format!("PostgreSQL crashes on {names}"),
        Event::Freeze => format!("{names} {}", agreeing(nodes, "freezes", "freeze")),
        Event::Shutdown => format!("{names} {is} shut down"),
        Event::Restart => format!("PostgreSQL is restarted on {names}"),
        Event::Partition => format!("{names} {is} cut off from the network"),
        Event::DcsOutage { seconds: Some(seconds) } => format!("the DCS is down for {seconds} s"),
        Event::DcsOutage { seconds: None } => "the DCS goes down".to_owned(),
        _ => unreachable!("every event of this version is listed above"),
    }
}

/// Its command, and what fails on a node, where that is an option of the command.
pub fn names(event: Event) -> (&'static str, Option<&'static str>) {
    match event {
        Event::HostLoss => ("crash", Some("host")),
        Event::PatroniCrash => ("crash", Some("patroni")),
        Event::PostgresCrash => ("crash", Some("postgres")),
        Event::Freeze => ("crash", Some("freeze")),
        Event::Shutdown => ("shutdown", None),
        Event::Restart => ("restart", None),
        Event::Partition => ("partition", None),
        Event::DcsOutage { .. } => ("dcs-outage", None),
        _ => unreachable!("every event of this version is listed above"),
    }
}

/// How Patroni on the leader reacts to the event, in sentences; `None` if there is nothing to explain.
pub fn reaction(prediction: &Prediction, event: Event, leader: &str) -> Option<String> {
    let config = &prediction.config;
    Some(match (event, why(prediction)?) {
        (_, Why::RunsOn(_, Endurance::Short)) => format!(
            "{leader} retries for up to {} s (retry_timeout), and the DCS is back before then.",
            config.retry_timeout_seconds
        ),
        (_, Why::RunsOn(_, Endurance::Failsafe)) => {
            format!("failsafe_mode is on, so {leader} keeps running as long as it can reach every member in /failsafe.")
        }
        (_, Why::RunsOn(_, Endurance::Paused)) => format!("The cluster is paused, so {leader} does not demote itself."),
        (_, Why::RunsOn(_, Endurance::StandbyCluster)) => {
            format!("{leader} leads a standby cluster, so it keeps replicating.")
        }
        (Event::PostgresCrash | Event::Restart, Why::LeaderStays(_)) => {
            "Patroni keeps the leader key while it restarts PostgreSQL.".to_owned()
        }
        (_, Why::NoDcs) => return None,
        (Event::PostgresCrash, _) if config.paused => {
            "While paused, Patroni releases the leader key and does not restart PostgreSQL.".to_owned()
        }
        (Event::PostgresCrash, _) => format!(
            "primary_start_timeout is 0, so Patroni on {leader} releases the leader key instead of restarting PostgreSQL."
        ),
        (Event::Shutdown, _) if config.paused => {
            format!(
                "While paused, Patroni on {leader} exits without stopping PostgreSQL, which keeps accepting writes."
            )
        }
        (Event::Partition, _) if !config.paused => format!(
            "{leader} cannot reach the DCS, so it demotes itself within {} s (loop_wait + retry_timeout).",
            patience(config).1
        ),
        _ => return None,
    })
}

/// What else can go wrong when the event affects the leader, in sentences.
pub fn risk(prediction: &Prediction, event: Event, leader: &str) -> Option<String> {
    let config = &prediction.config;
    let fails_over = prediction.verdict == Verdict::Accepted;
    let slow_start = format!(
        "If PostgreSQL is not up within {} s (primary_start_timeout), Patroni tries to fail over.",
        config.primary_start_timeout_seconds
    );
    Some(match (event, why(prediction)?) {
        (Event::PatroniCrash, _) if fails_over => format!(
            "Split-brain. {leader} keeps accepting writes until a watchdog resets its host, Patroni is restarted, or \
             PostgreSQL is stopped."
        ),
        (Event::PatroniCrash, _) => {
            format!(
                "PostgreSQL on {leader} keeps accepting writes, so promoting another member would cause split-brain."
            )
        }
        (Event::Freeze, _) if fails_over => format!(
            "Split-brain. If {leader} wakes up, it runs as a second primary until its next HA loop, unless a watchdog has \
             reset its host."
        ),
        (Event::PostgresCrash, Why::LeaderStays(_)) => {
            format!("{slow_start} If PostgreSQL hangs instead of crashing, Patroni does not restart it.")
        }
        (Event::Restart, Why::LeaderStays(_)) if !config.paused => slow_start,
        (Event::Shutdown, _) if config.paused => format!(
            "Split-brain and data loss, if you resume the cluster while Patroni on {leader} is stopped. Another member is \
             then promoted, and later writes on {leader} are lost. Start Patroni on {leader} first."
        ),
        (_, Why::RunsOn(_, Endurance::Failsafe)) => {
            format!("If any member stops responding while the DCS is down, {leader} demotes itself and writes stop.")
        }
        _ => return None,
    })
}

/// What prevents split-brain after the event, in sentences.
pub fn precaution(prediction: &Prediction, event: Event) -> Option<String> {
    match event {
        Event::PatroniCrash => Some("Use a watchdog, or restart Patroni before its leader key expires.".to_owned()),
        Event::Freeze if prediction.verdict == Verdict::Accepted => {
            Some("Use a watchdog on every member, if you do not already.".to_owned())
        }
        _ => None,
    }
}

/// How an outage ends by itself, in sentences; `None` if it does not.
pub fn recovery(prediction: &Prediction) -> Option<String> {
    match (prediction.evaluation.outcome(), &prediction.question) {
        (Outcome::StepsDown(leader), _) => {
            let others: Vec<&String> = prediction.evaluation.winners.iter().filter(|name| **name != leader).collect();
            let otherwise = match others.as_slice() {
                [] => String::new(),
                others => {
                    format!(" If its leader key has expired by then, {} may be promoted instead.", any_of(others))
                }
            };
            Some(format!("When the DCS is back, {leader} becomes the leader again.{otherwise}"))
        }
        (Outcome::Refused(..), Question::Event { event: Event::Freeze, .. }) => {
            Some(format!("If {} wakes up, it can become the leader again.", prediction.leader.as_ref()?))
        }
        _ => None,
    }
}

/// An event has a single stage.
fn why(prediction: &Prediction) -> Option<&Why> {
    prediction.evaluation.gates.first().map(|stage| &stage.why)
}
