//! Gives each reason for a decision of Patroni its cause page. Rust finds the reason, and the page has the sentence and the advice.

use minijinja::{Error, Value};

use patrolint_answer::phrase::size;
use patrolint_answer::prediction::workarounds;
use patrolint_decision::prediction::Gate;
use patrolint_decision::prediction::workaround::Workaround;
use patrolint_evidence::snapshot::UNNAMED;
use patrolint_lint::expression::mapping;
use patrolint_model::advice::Advice;
use patrolint_model::command::CommandTarget;

use crate::causes::page::{AdviceTemplate, CausePage, DECISION_PREFIX};
use crate::causes::pages::CausePages;
use crate::diagnosis::chain::DescribedCause;
use crate::diagnosis::leader_change::cause::{Cause, Reason, ReasonKind};
use crate::diagnosis::{Incident, Outcome, Possible};

/// Describes the proved and the possible reasons of an incident. An error has the code of a page that cannot be evaluated, and why.
pub(crate) fn describe(
    incident: &Incident,
    scope: Option<&str>,
    pages: &CausePages,
) -> Vec<Result<DescribedCause, (String, String)>> {
    let possible = incident.open.iter().filter_map(|open| match &open.cause {
        Possible::Cause(cause) => Some(cause),
        _ => None,
    });
    let described = incident.causes.iter().chain(possible).filter_map(|cause| {
        let reason = cause.reason()?;
        let (name, member) = (<&str>::from(reason.kind), reason.member.as_deref());
        let names = mapping([
            ("event", fields(reason, incident)),
            ("member", member.into()),
            ("who", member.unwrap_or("the candidate").into()),
            ("leader", incident.leader.as_deref().into()),
            ("scope", scope.unwrap_or(UNNAMED).into()),
        ]);
        // A user's page has a higher code than the built-in one.
        let mut own = pages
            .all()
            .rev()
            .filter(|page| page.front.event.iter().any(|id| id.strip_prefix(DECISION_PREFIX) == Some(name)));
        let mut described = own.find_map(|page| {
            filled_in(page, cause, &names).map_err(|error| (page.front.code.clone(), error.to_string())).transpose()
        })?;
        if let Ok(described) = &mut described
            && reason.kind == ReasonKind::QuorumBug
        {
            let target = CommandTarget::of_scope(scope.unwrap_or(UNNAMED), None);
            described.fixes.extend(Workaround::in_general(member).iter().map(|it| workarounds::advice(it, &target)));
        }
        Some(described)
    });
    described.collect()
}

/// `None` if the condition of the page does not hold.
fn filled_in(page: &CausePage, cause: &Cause, names: &Value) -> Result<Option<DescribedCause>, Error> {
    let holds = |when: &Option<String>| {
        when.as_ref().map_or(Ok(true), |it| page.compiled.value(it, names).map(|it| it.is_true()))
    };
    let text = |template: &String| page.compiled.text(template, names).map(|text| text.trim().to_owned());
    let advice = |templates: &[AdviceTemplate]| -> Result<Vec<Advice>, Error> {
        let mut found = Vec::new();
        for template in templates {
            if holds(&template.when)? {
                found.push(template.advice(text(&template.text)?, template.run.as_ref().map(text).transpose()?));
            }
        }
        Ok(found)
    };
    let front = &page.front;
    if !holds(&front.when)? {
        return Ok(None);
    }
    let (message, fixes, prevention) = (text(&front.message)?, advice(&front.fix)?, advice(&front.prevent)?);
    Ok(Some(DescribedCause { cause: cause.clone(), code: front.code.clone(), message, fixes, prevention }))
}

/// The fields of a reason, with those of its incident. One that the reason lacks is none.
fn fields(reason: &Reason, incident: &Incident) -> Value {
    const NAMES: [&str; 6] = ["answered_by", "can_be_address", "failover", "seconds", "since", "standbys"];
    let limit = reason.fields.get("limit").and_then(Value::as_i64).map(|bytes| size(bytes as f64));
    let of_incident = [
        ("limit", limit.into()),
        ("in_race", (incident.gate == Some(Gate::Race)).into()),
        ("accepted", (incident.outcome == Outcome::Accepted).into()),
        ("only_cause", (incident.causes.len() == 1).into()),
    ];
    mapping(NAMES.map(|name| (name, Value::from(()))).into_iter().chain(reason.fields.clone()).chain(of_incident))
}
