//! `quorum` for monitoring systems.

use crate::decision::quorum::QuorumReport;
use crate::decision::quorum::margins::Property;
use crate::report::monitoring::{Metric, Service, State, command_label};
use crate::report::words::coverage::{consequence, distinct};
use crate::report::words::prediction::{ailment, missing};
use crate::report::words::quorum as words;

/// What is required decides, if something is. Otherwise critical if automatic failover or writes do not even work now, a warning if the
/// next loss may stop one of them.
pub fn service(report: &QuorumReport<'_>) -> Service {
    let scope = report.situation.world.scope.clone();
    let Some(tolerance) = report.tolerance() else {
        // In failsafe mode the next loss stops writes.
        let state = match (report.is_too_weak(), &report.failsafe) {
            (Some(true), _) => State::Critical,
            _ if report.is_unsafe() => State::Critical,
            (_, Some(_)) => State::Warning,
            (_, None) => State::Unknown,
        };
        let summary = words::not_tried(report.failsafe.as_ref());
        return Service {
            scope,
            labels: command_label("quorum"),
            state,
            summary,
            details: Vec::new(),
            metrics: Vec::new(),
        };
    };
    let properties = [
        ("failover", Property::Failover, tolerance.failover),
        ("commits", Property::Commits, tolerance.commits),
        ("writes", Property::Writes, tolerance.writes),
    ];
    let survivals = properties.map(|(_, property, survived)| words::survival(property, survived));
    let state = match (tolerance.failover, tolerance.writes) {
        _ if !report.missing.is_empty() => State::Unknown,
        _ if report.is_unsafe() => State::Critical,
        _ if report.required.is_some() => {
            if report.is_too_weak() == Some(false) {
                State::Ok
            } else {
                State::Critical
            }
        }
        (None, _) | (_, None) => State::Critical,
        (Some(0), _) | (_, Some(0)) => State::Warning,
        _ => State::Ok,
    };
    let survived = properties.iter().map(|(property, _, survived)| Metric {
        name: "survived_losses",
        help: "Number of members, whichever they are, that can be lost without breaking the property; see patrolint_holds for 0.",
        labels: vec![("property", (*property).to_owned())],
        value: survived.unwrap_or(0) as u64,
    });
    let holds = properties.iter().map(|(property, _, survived)| Metric {
        name: "holds",
        help: "Whether the property holds with all present members.",
        labels: vec![("property", (*property).to_owned())],
        value: u64::from(survived.is_some()),
    });
    let required = report.required.map(|required| words::requirement(report, required));
    let missing = report.missing.iter().map(|it| format!("missing: {}", missing(&it.missing)));
    Service {
        scope,
        labels: command_label("quorum"),
        state,
        summary: report.ailment.map_or_else(|| survivals.join(", "), |(leader, what)| ailment(leader, what)),
        details: required
            .into_iter()
            .chain(missing)
            .chain(distinct(report.warnings()).into_iter().map(consequence))
            .collect(),
        metrics: survived.chain(holds).collect(),
    }
}
