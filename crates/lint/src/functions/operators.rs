//! The resources of operators: their instances, and the fields that do not work as they are written.

use patrolint_evidence::snapshot::operators::Managed;
use patrolint_formats::deployment::operator::{FaultKind, FieldFault, Layout};
use patrolint_model::config::schema::{Document, names_below};
use patrolint_model::syntax::edit::Fix;
use patrolint_model::syntax::tree::Span;

use crate::facts::Subject;
use crate::functions::Hit;
use crate::functions::Hits;

/// Fields and settings without which a failover can lose data, or a client gets in that should not.
const SAFETY_FIELDS: [&str; 8] = [
    "authentication",
    "failsafe_mode",
    "mode",
    "pg_hba",
    "replication",
    "synchronous_mode",
    "synchronous_mode_strict",
    "synchronous_node_count",
];

/// The number of instances of a cluster that is no standby cluster, as `instances`, with its `field`.
pub(crate) fn operator_instances(subject: &Subject<'_>) -> Hits {
    let hit = managed(subject).filter(|managed| !managed.is_standby).and_then(|managed| {
        let instances = managed.instances.as_ref()?;
        // No instance at all is how a cluster is shut down.
        let count = instances.count.filter(|count| 0 < *count)?;
        let hit = Hit::at(instances.span, "").with("instances", count).with("field", instances.field.clone());
        Some(hit.with("is_stackgres", matches!(managed.layout, Layout::StackGres { .. })))
    });
    Ok(Vec::from_iter(hit))
}

/// The fields that are misspelt or misplaced. Any other unknown name may be a field of a newer operator.
pub(crate) fn unknown_fields(subject: &Subject<'_>) -> Hits {
    let Some(managed) = managed(subject) else { return Ok(Vec::new()) };
    let hits = managed.faults.iter().filter_map(|FieldFault { span, section, kind }| {
        let FaultKind::Unknown { known, is_closed } = kind else { return None };
        let name = shown(subject, *span)?;
        let setting = setting(name);
        let nearest = nearest(name, known, *is_closed)
            .or_else(|| similar(name, known).filter(|_| *is_closed && setting.is_none()));
        // Newer operators have more fields, and a short name such as `pause` can be a field as well as a setting.
        let is_misplaced = setting.is_some() && (name.contains('_') || ["parameters", "slots", "ttl"].contains(&name));
        let is_safety = SAFETY_FIELDS.contains(&nearest.unwrap_or(name));
        (nearest.is_some() || is_misplaced || *is_closed && (setting.is_some() || is_safety)).then_some(())?;
        let place = setting.as_deref().and_then(|setting| managed.layout.field(setting));
        let fix = nearest.and_then(|nearest| Fix::replace(&subject.scene.snapshot.sources, *span, nearest, false));
        let hit = Hit { fix, ..Hit::at(*span, "") }.with("name", name).with("section", section.clone());
        let hit = hit.with("nearest", nearest.unwrap_or_default()).with("place", place.unwrap_or_default());
        Some(hit.with("is_setting", setting.is_some()).with("is_safety", is_safety))
    });
    Ok(hits.collect())
}

/// The settings in whose place the operator uses another value.
pub(crate) fn overridden_fields(subject: &Subject<'_>) -> Hits {
    let Some(managed) = managed(subject) else { return Ok(Vec::new()) };
    let hits = managed.faults.iter().filter_map(|FieldFault { span, section, kind }| {
        let FaultKind::Overridden { setting, used } = kind else { return None };
        let last = setting.rsplit('.').next().unwrap_or_default();
        let name = setting.strip_prefix("postgresql.parameters.").unwrap_or(last);
        let hit = Hit::at(*span, "has no effect").with("name", name).with("section", section.clone());
        let hit = hit.with("place", managed.layout.field(setting).unwrap_or_default());
        Some(hit.with("used", used.clone().unwrap_or_default()))
    });
    Ok(hits.collect())
}

/// The values for which the resource is refused.
pub(crate) fn refused_fields(subject: &Subject<'_>) -> Hits {
    let faults = managed(subject).into_iter().flat_map(|managed| &managed.faults);
    let hits = faults.filter_map(|FieldFault { span, section, kind }| {
        let FaultKind::Refused { key, reason, remedy } = kind else { return None };
        let hit = Hit::at(*span, "").with("name", shown(subject, *key).unwrap_or("a field"));
        Some(hit.with("section", section.clone()).with("reason", *reason).with("remedy", *remedy))
    });
    Ok(hits.collect())
}

pub(super) fn managed<'a>(subject: &Subject<'a>) -> Option<&'a Managed> {
    subject.scene.cluster?.managed.as_deref()
}

/// The name at a place, unless it is masked.
fn shown<'a>(subject: &Subject<'a>, span: Span) -> Option<&'a str> {
    let source = subject.scene.snapshot.sources.get(span.source);
    source.is_shown(span.start, span.end).then(|| source.slice(span.start, span.end).trim_matches(['"', '\'']))
}

/// The known field that a name is a misspelling of, in any case and with or without underscores.
fn nearest(name: &str, known: &[&'static str], is_closed: bool) -> Option<&'static str> {
    let folded = |name: &str| name.to_ascii_lowercase().replace(['_', '-'], "");
    let name = folded(name);
    let distances = known.iter().map(|known| (strsim::damerau_levenshtein(&name, &folded(known)), *known));
    // Among the fields that are not read, `postGISVersion` is only two letters away from `postgresVersion`.
    let most = if is_closed && 10 <= name.len() { 2 } else { 1 };
    distances.min().filter(|(distance, _)| *distance <= most).map(|(_, known)| known)
}

/// The known field that is most like a name which is shortened, or has its words in another order.
fn similar(name: &str, known: &[&'static str]) -> Option<&'static str> {
    let scores = known.iter().map(|known| (strsim::sorensen_dice(name, known), *known));
    scores.max_by(|one, two| one.0.total_cmp(&two.0)).filter(|(score, _)| 0.75 <= *score).map(|(_, known)| known)
}

/// The path of the setting that a misplaced field is meant to be.
fn setting(name: &str) -> Option<String> {
    let is_below = |path: &[&str]| names_below(Document::Dynamic, path).contains(&name);
    let in_postgresql = || is_below(&["postgresql"]).then(|| format!("postgresql.{name}"));
    is_below(&[]).then(|| name.to_owned()).or_else(in_postgresql)
}
