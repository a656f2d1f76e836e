//! Changes of keys that Patroni never reads. They are found by the same walk as the unknown and misplaced keys of `check`.

use patrolint_model::config::effective::Effective;
use patrolint_model::config::home::home;
use patrolint_model::config::schema::Document;
use patrolint_model::config::spot::Spot;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::tree::{Node, Span, Style};

use crate::change::{Change, Effect, Place, Reason};
use crate::sketch::mapping;

/// Takes the effect from each change that only seemed to be of a way to bootstrap or to create replicas.
pub(super) fn mark(changes: &mut [Change], before: &Effective, after: &Effective) {
    for change in
        changes.iter_mut().filter(|it| matches!(it.effect, Effect::Bootstrap | Effect::Nothing(Reason::UnknownKey)))
    {
        // A key that Patroni read before and ignores now has been removed in effect.
        let sides = [(&change.before, before), (&change.after, after)];
        let reasons = sides.into_iter().filter(|(value, _)| value.is_some()).map(|(_, side)| reason(change, side));
        if let Some(reason) = reasons.collect::<Option<Vec<Reason>>>().and_then(|mut all| all.pop()) {
            (change.effect, change.remark) = (Effect::Nothing(reason), None);
        }
    }
}

/// Why Patroni ignores the key of a change, or a key above it; `None` if it reads the key.
fn reason(change: &Change, effective: &Effective) -> Option<Reason> {
    let path = Vec::from_iter(change.path.iter().map(String::as_str));
    let span = Span::new(NOWHERE, 0, 0);
    let (document, route, root) = match path.as_slice() {
        ["bootstrap", "dcs", route @ ..] => {
            let value = effective.settings.at(&path[..2])?.value();
            (Document::Dynamic, route, Node { value, span, style: Style::Plain })
        }
        route @ [section, ..] => {
            let document = if change.place == Place::Dynamic { Document::Dynamic } else { Document::Local };
            (document, route, mapping([(*section, effective.settings.at(&path[..1])?.value())], span))
        }
        [] => return None,
    };
    let spots = Spot::all(&root, document, "");
    let ignored = spots.iter().find(|spot| spot.key.is_none() && route.starts_with(&spot.path))?;
    Some(home(document, ignored.section(), ignored.name()).map_or(Reason::UnknownKey, |_| Reason::Misplaced))
}
