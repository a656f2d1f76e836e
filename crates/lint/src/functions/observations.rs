//! What other programs printed, for conditions to compare with the DCS.

use minijinja::Value;

use patrolint_evidence::snapshot::observations::Sighting;
use patrolint_model::problem::Label;

use crate::facts::Subject;
use crate::functions::Hit;
use crate::functions::Hits;

/// Every observation as `item`: its `kind`, its `member` or an empty text, and its fields.
pub(crate) fn observations(subject: &Subject<'_>) -> Hits {
    let hit = |Sighting { observation, member, span }: &Sighting| {
        let own = [("kind", observation.kind.name()), ("member", member.as_deref().unwrap_or_default())];
        let fields = observation.fields.iter().map(|(name, value)| (*name, value.as_str()));
        let labels = vec![Label { span: *span, text: String::new() }];
        Hit { labels, ..Hit::default() }.with("item", Value::from_pairs(fields.chain(own)))
    };
    Ok(subject.scene.cluster.iter().flat_map(|cluster| &cluster.sightings).map(hit).collect())
}
