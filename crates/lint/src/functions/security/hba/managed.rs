//! Whether the `pg_hba` in the resource of an operator lets the cluster's own connections in.

use patrolint_decision::access::{Access, Origin, Request, Target, access};
use patrolint_formats::deployment::operator::Layout;
use patrolint_model::postgresql::hba;
use patrolint_model::postgresql::hba::Record;

use crate::facts::Subject;
use crate::functions::Hit;
use crate::functions::Hits;
use crate::functions::operators::managed;
use crate::functions::security::hba::Lines;

/// The connections that the list refuses, each with its `purpose`.
///
/// Zalando's operator passes the list to Spilo, where it replaces all default lines. StackGres appends its own lines, so only a
/// `reject` can do harm. PGO puts its own lines first.
///
/// Source: Spilo, `deep_update` and `TEMPLATE` in configure_spilo.py; StackGres, `PatroniConfigEndpoints`.
pub(crate) fn refused_by_resource(subject: &Subject<'_>) -> Hits {
    Ok(refusals(subject).unwrap_or_default())
}

fn refusals(subject: &Subject<'_>) -> Option<Vec<Hit>> {
    let managed = managed(subject)?;
    let is_whole_list = match managed.layout {
        Layout::Zalando => true,
        Layout::StackGres { .. } => false,
        Layout::Pgo { .. } | Layout::KubeBlocks => return None,
    };
    let list = subject.dynamic?.node.get("postgresql")?.as_mapping()?.entry("pg_hba")?;
    let lines =
        Lines::of(&list.value, "pg_hba", false, &subject.scene.snapshot.sources).filter(|it| !it.text.is_open)?;
    let major = hba::reading_major(subject.postgres());
    let (mut rules, mut spans) = (Vec::new(), Vec::new());
    for line in lines.text.lines(hba::dialect(major)) {
        let Ok(Record::Rule(rule)) = hba::read(&line, major) else { return None };
        (!lines.text.is_filled_in(&line.place)).then_some(())?;
        spans.push(lines.text.span(&line.place)?);
        rules.push(rule);
    }
    let has_replicas = managed.instances.as_ref().and_then(|it| it.count).is_some_and(|count| 1 < count);
    let wanted = [
        has_replicas.then_some(("replication", Target::Replication, Origin::AnotherHost)),
        is_whole_list.then_some(("management", Target::Database("postgres"), Origin::Socket)),
    ];
    let hits = wanted.into_iter().flatten().filter_map(|(purpose, target, origin)| {
        // The operator's configuration can rename the roles.
        let hit = match access(&rules, Request { role: None, target, origin, is_tls: None }) {
            Access::Accepted | Access::Depends => return None,
            Access::Rejected(index) => Hit::at(*spans.get(index)?, "rejected here").with("is_rejected", true),
            _ => is_whole_list.then(|| Hit::at(list.key.span, "no line accepts it").with("is_rejected", false))?,
        };
        Some(hit.with("purpose", purpose))
    });
    Some(hits.collect())
}
