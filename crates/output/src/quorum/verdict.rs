//! The sentence in the headline of `quorum`, for people and for monitoring.

use patrolint_answer::coverage::words;
use patrolint_answer::phrase::{counted, listed};
use patrolint_answer::quorum;
use patrolint_answer::quorum::fault_tolerance::{Weakness, tolerated_failures, vital_sites, weakness};
use patrolint_decision::quorum::QuorumReport;
use patrolint_decision::quorum::margins::{Margins, Property};

use crate::quorum::names::{named, winners_text};

/// The sentence without its subject, the cluster.
pub(crate) fn predicate(report: &QuorumReport<'_>) -> String {
    let margins = report.margins.as_ref();
    let successor = margins.map(successor).unwrap_or_default();
    let but = |reservation: &str| tolerance(report, Some(reservation));
    let Some(weakness) = weakness(report) else { return tolerance(report, None) };
    match weakness {
        Weakness::Failsafe => "is running in failsafe mode. If any member fails, writes stop".to_owned(),
        Weakness::LeaderDown(leader) => format!("has no working leader, because {leader} is down{successor}"),
        Weakness::PostgresDown(leader) => {
            format!("accepts no writes, because PostgreSQL is down on the leader {leader}")
        }
        Weakness::NoLeader => format!("has no leader{successor}"),
        Weakness::CommitsBlocked => "is blocking all commits, because a synchronous standby is missing".to_owned(),
        Weakness::Failure(failure) => format!("has a failure: {}", words::finding(failure)),
        Weakness::MissingFact => "cannot be checked for fault tolerance, because a fact is missing".to_owned(),
        Weakness::TooLarge => {
            format!("is too large to check for fault tolerance, because it has {}", quorum::words::not_tried(None))
        }
        Weakness::LeaderHung(leader) => format!("is at risk, because Patroni on the leader {leader} may be hung"),
        Weakness::Paused => "is paused, so there is no automatic failover".to_owned(),
        Weakness::UnsafeFailover(it) => format!("cannot rely on automatic failover: {}", words::finding(it)),
        Weakness::NoTolerance => match margins.map(vital_members).unwrap_or_default().as_slice() {
            [] => "has no fault tolerance. One failed member can stop all writes".to_owned(),
            names => format!("has no fault tolerance. If {} fails, there is an outage", named(names, " or ")),
        },
        Weakness::BelowRequirement => but("that does not meet your requirement"),
        Weakness::DataLoss => but("a failover can lose data despite synchronous mode"),
        Weakness::StandbysStuck => but("the leader cannot update its synchronous standbys"),
        Weakness::Stopped(names) => but(&format!("PostgreSQL is not running on {}", listed(&names))),
        Weakness::Other(warning) => but(&format!("it has another problem ({})", warning.code)),
        Weakness::VitalSite => tolerance(report, None),
    }
}

fn tolerance(report: &QuorumReport<'_>, reservation: Option<&str>) -> String {
    let margins = report.margins.as_ref();
    let tolerates =
        format!("tolerates the failure of any {}", counted(margins.map_or(0, tolerated_failures), "member"));
    let sites = margins.map(|margins| vital_sites(report, margins)).filter(|sites| !sites.is_empty());
    let site = sites.map(|sites| format!("there is an outage if site {} fails", named(&sites, " or ")));
    match (site.as_deref(), reservation) {
        (Some(site), Some(text)) => format!("{tolerates}, but {site}, and {text}"),
        (Some(text), None) | (None, Some(text)) => format!("{tolerates}, but {text}"),
        (None, None) => tolerates,
    }
}

fn successor(margins: &Margins<'_>) -> String {
    match margins.outcome(0).winners {
        0 => ". No member can be promoted automatically".to_owned(),
        _ => format!(". Patroni can promote {}", winners_text(margins, 0)),
    }
}

/// The members whose failure alone is an outage.
fn vital_members(margins: &Margins<'_>) -> Vec<String> {
    let sets = [Property::Failover, Property::Writes].into_iter().flat_map(|it| margins.minimal_breaking(it));
    let vital = sets.filter(|set| set.count_ones() == 1).fold(0, |all, set| all | set);
    margins.names_of(vital).into_iter().map(str::to_owned).collect()
}
