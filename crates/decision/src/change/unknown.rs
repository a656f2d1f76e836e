//! Changes of values that only the deployment fills in. Their stand-ins all look alike, so their origins are compared instead.

use std::collections::BTreeSet;

use patrolint_model::config::effective::unknown::with_origins;
use patrolint_model::config::effective::{Origin, Setting};
use patrolint_model::source_map::{SourceMap, UnknownValue};
use patrolint_model::syntax::tree::Value;

use crate::change::{
    Change, Configured, effect, has_left_bootstrap, ignored_keys, is_of_bootstrap, place_of, settings, sort,
};

/// A node's configuration with the texts that it points into.
pub(super) type Side<'a> = (Configured<'a>, &'a SourceMap);

/// Corrects the changes of settings that are unknown on either side, and returns the paths of those that change.
pub(super) fn compare_origins(changes: &mut Vec<Change>, before: Side<'_>, after: Side<'_>) -> BTreeSet<Vec<String>> {
    let (old, new) = (settings(before.0.effective), settings(after.0.effective));
    let mut changed = BTreeSet::new();
    for path in BTreeSet::from_iter(old.keys().chain(new.keys())) {
        let (mut old, new) = (old.get(path), new.get(path));
        let mut unknown = [(old, before.1), (new, after.1)].map(|(setting, sources)| unknown_value(setting?, sources));
        if unknown[0] == unknown[1] && has_left_bootstrap(old, new) {
            (old, unknown[0]) = (None, None);
        }
        if unknown[0] == unknown[1] || is_of_bootstrap(old, new) {
            continue;
        }
        let place = place_of(old, new);
        // Without a version of PostgreSQL no value is validated, so any two different ones give the effect of the setting.
        let unvalidated = Configured { postgres: None, ..after.0 };
        let [one, other] = ["one", "other"].map(|text| Value::String(text.into()));
        let (effect, remark) = effect(path, old.and(Some(&one)), new.and(Some(&other)), place, &unvalidated);
        let [from, to] = [old, new].map(|setting| setting.map(|setting| setting.origin.clone()));
        let [before, after] =
            [(old, before.1), (new, after.1)].map(|(setting, sources)| Some(with_origins(setting?, sources)));
        changes.retain(|change| change.path != *path);
        changes.push(Change { path: path.clone(), before, after, from, to, place, effect, remark });
        changed.insert(path.clone());
    }
    ignored_keys::mark(changes, before.0.effective, after.0.effective);
    sort(changes);
    changed
}

fn unknown_value(setting: &Setting, sources: &SourceMap) -> Option<UnknownValue> {
    let Origin::Written { span, .. } = &setting.origin else { return None };
    sources.unknown_value(span.source, span.start..span.end)
}
