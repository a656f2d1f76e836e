//! Gives each reason for a decision of Patroni its cause page. Rust finds the reason, and the page has the sentence and the advice.

use minijinja::{Error, Value};

use crate::decision::prediction::Gate;
use crate::diagnosis::cause::{Cause, UNNAMED_MEMBER};
use crate::diagnosis::chain::{Advice, DescribedCause};
use crate::diagnosis::{Incident, Outcome, Possible};
use crate::evidence::UNNAMED;
use crate::logs::message::Message;
use crate::model::cluster::Limitation;
use crate::rules::causes::page::{AdviceTemplate, CausePage, DECISION_PREFIX};
use crate::rules::causes::pages::CausePages;
use crate::rules::expression::mapping;
use crate::words::phrase::size;

type Fields = Vec<(&'static str, Value)>;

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
        let (name, member, fields) = event(cause, incident)?;
        let names = mapping([
            ("event", mapping(fields.into_iter().chain(fields_of_incident(incident)))),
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
        own.find_map(|page| {
            filled_in(page, cause, &names).map_err(|error| (page.front.code.clone(), error.to_string())).transpose()
        })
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
                found.push(Advice { text: text(&template.text)?, run: template.run.as_ref().map(text).transpose()? });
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

fn fields_of_incident(incident: &Incident) -> Fields {
    vec![
        ("in_race", (incident.gate == Some(Gate::Race)).into()),
        ("accepted", (incident.outcome == Outcome::Accepted).into()),
        ("only_cause", (incident.causes.len() == 1).into()),
    ]
}

/// The name, the member and the fields of a reason. `None` if it is no decision, so that a page on a log line describes it.
fn event<'i>(cause: &'i Cause, incident: &'i Incident) -> Option<(&'static str, Option<&'i str>, Fields)> {
    Some(match cause {
        Cause::Request(answer) => {
            let meaning =
                Message::within(answer).first().and_then(|it| it.explanation()).map(|it| it.meaning.replace('`', ""));
            ("invalid_request", None, vec![("answer", answer.as_str().into()), ("meaning", meaning.into())])
        }
        Cause::OtherLeader { named, leader } => {
            ("other_leader", named.as_deref(), vec![("leader", leader.as_deref().into())])
        }
        Cause::AlreadyLeader(candidate) => ("already_leader", candidate.as_deref(), vec![]),
        Cause::PausedWithoutCandidate => ("paused_without_candidate", None, vec![]),
        Cause::NoSuchMember(candidate) => ("no_such_member", candidate.as_deref(), vec![]),
        Cause::NotSync { candidate, sync, is_failover } => {
            let fields = vec![
                ("standbys", sync.as_ref().map(|it| it.standbys.clone()).into()),
                ("since", sync.as_ref().and_then(|it| Some(it.since?.to_string())).into()),
                ("failover", (*is_failover).into()),
            ];
            ("not_synchronous", candidate.as_deref(), fields)
        }
        Cause::NoSyncStandby => ("no_synchronous_standby", None, vec![]),
        Cause::NoOtherMember => ("no_other_member", None, vec![]),
        Cause::Limited { member, limitation } => {
            let name = match limitation {
                Limitation::NotReachable => "not_reachable",
                Limitation::NotWatchdogCapable => "no_watchdog",
                Limitation::NotAllowedToPromote => "nofailover",
            };
            (name, member.as_deref(), vec![])
        }
        Cause::AddressLeadsElsewhere { member, url, answered_by } => (
            "wrong_address",
            Some(member),
            vec![("url", url.as_str().into()), ("answered_by", answered_by.as_deref().into())],
        ),
        Cause::TimelineBehind { member, timeline, cluster_timeline } => (
            "timeline_behind",
            Some(member),
            vec![("timeline", (*timeline).into()), ("cluster_timeline", (*cluster_timeline).into())],
        ),
        Cause::Lags { member, allowed_bytes } => {
            let mut possible = incident.open.iter().map(|open| &open.cause);
            let can_be_address = possible.any(
                |it| matches!(it, Possible::Cause(Cause::AddressLeadsElsewhere { member: own, .. }) if own == member),
            );
            let fields = vec![
                ("limit", allowed_bytes.map(|bytes| size(bytes as f64)).into()),
                ("can_be_address", can_be_address.into()),
            ];
            ("lag", Some(member.as_str()).filter(|name| *name != UNNAMED_MEMBER), fields)
        }
        Cause::CheckpointInNextSegment(release) => {
            let replica = incident.nodes.iter().find(|node| Some(*node) != incident.leader.as_ref());
            ("checkpoint_bug", replica.map(String::as_str), vec![("release", release.map(|it| it.to_string()).into())])
        }
        Cause::NamedCandidateInQuorumMode(candidate) => ("quorum_bug", candidate.as_deref(), vec![]),
        Cause::QuorumMissed(quorum) => ("quorum_missed", None, vec![("quorum", quorum.as_deref().into())]),
        Cause::NotAllowed(answer) => ("access_denied", None, vec![("answer", answer.as_str().into())]),
        Cause::DcsRefusesRequest => ("dcs_write_failed", None, vec![]),
        Cause::SlowShutdown { leader, seconds, waited_seconds } => {
            let fields = vec![
                ("seconds", seconds.map(|it| it.round() as i64).into()),
                ("waited_seconds", (*waited_seconds).into()),
            ];
            ("slow_shutdown", leader.as_deref(), fields)
        }
        Cause::Paused => ("paused", None, vec![]),
        Cause::Watchdog(reason) => {
            ("own_watchdog", None, vec![("reason", reason.as_ref().map(|it| it.trim_matches(['\'', '.'])).into())])
        }
        Cause::OtherAhead(member) => ("other_ahead", Some(member), vec![]),
        Cause::PrimaryAlive(member) => ("primary_alive", Some(member), vec![]),
        Cause::NotReady(member) => ("not_ready", member.as_deref(), vec![]),
        _ => return None,
    })
}
