//! `quorum` for monitoring systems.

use patrolint_answer::coverage::words::{consequence, distinct};
use patrolint_answer::monitoring::{Metric, Service, command_label};
use patrolint_answer::prediction::words::{ailment, missing};
use patrolint_answer::quorum::words;
use patrolint_answer::verdict::codes::State;
use patrolint_decision::quorum::QuorumReport;
use patrolint_decision::quorum::situation::Mode;

use crate::quorum::verdict;

/// How many failures each property tolerates.
pub fn service(report: &QuorumReport<'_>, state: State) -> Service {
    let scope = report.situation.world.scope.clone();
    let Some(tolerance) = report.tolerance() else {
        let summary = summary(report);
        return Service {
            scope,
            labels: command_label("quorum"),
            state,
            summary,
            details: Vec::new(),
            metrics: Vec::new(),
        };
    };
    let properties = [("failover", tolerance.failover), ("commits", tolerance.commits), ("writes", tolerance.writes)];
    let survived = properties.iter().map(|(property, survived)| Metric {
        name: "survived_losses",
        help: "Number of failed members that the property tolerates. If it is 0, see patrolint_holds.",
        labels: vec![("property", (*property).to_owned())],
        value: survived.unwrap_or(0) as u64,
    });
    let holds = properties.iter().map(|(property, survived)| Metric {
        name: "holds",
        help: "Whether the property holds with all present members.",
        labels: vec![("property", (*property).to_owned())],
        value: u64::from(survived.is_some()),
    });
    let required = report.required.map(|required| words::requirement(report, required));
    let missing = report.missing.iter().map(|it| format!("Missing: {}", missing(&it.missing)));
    Service {
        scope,
        labels: command_label("quorum"),
        state,
        summary: summary(report),
        details: required
            .into_iter()
            .chain(report.ailment.map(|(leader, what)| ailment(leader, what)))
            .chain(missing)
            .chain(distinct(report.warnings()).into_iter().map(consequence))
            .collect(),
        metrics: survived.chain(holds).collect(),
    }
}

pub(crate) fn summary(report: &QuorumReport<'_>) -> String {
    let situation = &report.situation;
    let is_lossy = situation.mode == Mode::Asynchronous
        && !situation.config.standby_cluster
        && report.missing.is_empty()
        && report.tolerance().is_some_and(|it| it.commits < Some(1));
    format!("the cluster {}{}", verdict::predicate(report), if is_lossy { "; a failover can lose data" } else { "" })
}
