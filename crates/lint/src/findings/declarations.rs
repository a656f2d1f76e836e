//! Makes the problem behind a finding from what its page declares, such as `voids` and `advises`.

use minijinja::Value;
use minijinja::value::ValueKind;

use patrolint_model::condition::HealthQuestion;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::traits::Trait;

use crate::expression::extended;
use crate::facts::Subject;
use crate::pages::registry::Rule;

/// Adds the facts to the words of a finding. `values` are those that it was written with, and `names` are its subject.
pub(crate) fn problem(
    rule: &Rule,
    subject: &Subject<'_>,
    values: &Value,
    names: Vec<String>,
    finding: Problem,
) -> Problem {
    let (page, cluster) = (rule.page(), subject.scene.cluster);
    let member = subject.node_name().map(str::to_owned);
    let mut problem = Problem {
        cluster: cluster.map(|it| (it.namespace.clone(), it.scope.clone(), it.group)),
        voids: voids(rule, subject, values, &finding, member.clone()),
        member,
        against: page.against.clone(),
        subject: names,
        is_in_file: (subject.member.is_none() && subject.configuration.is_some()) || subject.access_file.is_some(),
        is_error: finding.severity == Severity::Error,
        is_transient: page.incident.is_some(),
        instructions: page.advises.clone(),
        traits: page.traits.clone(),
        ..finding
    };
    let counts = Severity::Note < problem.severity && cluster.is_some() && !subject.scene.is_draft;
    problem.denies = denied_question(page.incident.as_deref(), &problem).filter(|_| counts);
    problem
}

fn denied_question(incident: Option<&str>, problem: &Problem) -> Option<HealthQuestion> {
    let voids_failover = problem.voids.iter().any(|(guarantee, _)| *guarantee == Guarantee::AutomaticFailover);
    Some(match incident {
        Some("outage") if problem.is_error => HealthQuestion::Dcs,
        Some("outage") => HealthQuestion::Reserve,
        Some("failover") => HealthQuestion::Primary,
        Some("write") => HealthQuestion::Writes,
        _ if problem.stops_writes() => HealthQuestion::Writes,
        Some("loop") => HealthQuestion::Changes,
        Some(_) => HealthQuestion::Members,
        None if problem.has(Trait::MissingMember) => HealthQuestion::Members,
        None if problem.has(Trait::Malfunction) && problem.is_error => HealthQuestion::Members,
        None if problem.has(Trait::Malfunction) || problem.has(Trait::FaultTolerance) => HealthQuestion::Reserve,
        None if voids_failover => HealthQuestion::Reserve,
        None => return None,
    })
}

fn voids(
    rule: &Rule,
    subject: &Subject<'_>,
    values: &Value,
    finding: &Problem,
    own: Option<String>,
) -> Vec<(Guarantee, Option<String>)> {
    if !rule.can_void || finding.severity == Severity::Note || !is_in_effect(subject, finding) {
        return Vec::new();
    }
    let (page, is_error) = (rule.page(), finding.severity == Severity::Error);
    let values = extended(values, [("severity", finding.severity.name().into())]);
    let mut found = Vec::new();
    for (guarantee, condition) in &page.voids {
        // A condition that lacks a fact cannot show that the guarantee holds.
        let value = condition.as_ref().and_then(|condition| rule.compiled().value(condition, &values).ok());
        let members = match value.unwrap_or(Value::from(true)) {
            value if !value.is_true() => Vec::new(),
            _ if !matches!(
                guarantee,
                Guarantee::Candidate
                    | Guarantee::Restart
                    | Guarantee::Absence
                    | Guarantee::Shutdown
                    | Guarantee::PatroniStart
                    | Guarantee::Boot
            ) =>
            {
                vec![None]
            }
            value => names_in(&value).unwrap_or_else(|| vec![own.clone()]),
        };
        found.extend(members.into_iter().map(|member| (*guarantee, member)));
    }
    if is_error && page.incident.is_some() {
        found.push((Guarantee::Health, own));
    }
    found
}

/// The members that an expression names; `None` if it is a plain condition.
fn names_in(value: &Value) -> Option<Vec<Option<String>>> {
    match value.kind() {
        ValueKind::String => Some(vec![Some(value.to_string())]),
        ValueKind::Seq | ValueKind::Iterable => {
            Some(value.try_iter().ok()?.map(|name| Some(name.to_string())).collect())
        }
        _ => None,
    }
}

/// Whether the finding is about a running cluster. The files of other clusters and the section `bootstrap` have no effect on it.
fn is_in_effect(subject: &Subject<'_>, finding: &Problem) -> bool {
    let scene = subject.scene;
    // A file that cannot be parsed shows no scope, but a capture keeps it in the folder of its node.
    let is_of_a_node = subject.configuration.is_some_and(|file| file.scope.is_none() && file.node.is_some());
    if scene.is_draft && !scene.is_derived || scene.cluster.is_none() && !is_of_a_node {
        return false;
    }
    let Some(place) = finding.span() else { return true };
    // Without /config in the input, bootstrap.dcs is the best guess of it.
    let is_bootstrapped = scene.key_text("config").is_some();
    let bootstrap = subject.configuration.and_then(|file| file.document.as_ref()?.get("bootstrap"));
    let is_in_bootstrap = bootstrap.is_some_and(|section| {
        section.span.source == place.source && (section.span.start..section.span.end).contains(&place.start)
    });
    !(is_bootstrapped && is_in_bootstrap)
}
