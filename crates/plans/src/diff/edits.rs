//! The edits behind the changes. One edited variable can change several settings on many nodes, and counts once.

use std::collections::BTreeSet;

use patrolint_decision::change::Change;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_model::config::effective::Origin;
use patrolint_model::syntax::tree::Span;

use crate::diff::Report;

/// A line of a checkout that somebody has changed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Edit {
    /// The path below the root.
    pub file: String,
    /// From 1; `None` if only the file is known.
    pub line: Option<usize>,
}

impl Edit {
    /// The line that supplies what differs between two values. Each is given with its checkout, and is missing if it is not set.
    pub(crate) fn between(old: (&Snapshot, Option<Span>), new: (&Snapshot, Option<Span>)) -> Option<Self> {
        let [old, new] = [old, new].map(|(snapshot, span)| span.map(|span| parts(snapshot, span)).unwrap_or_default());
        let only_in = |own: &[(Self, &str)], other: &[(Self, &str)]| {
            let is_shared = |edit: &Self, text| other.iter().any(|it| it.0.file == edit.file && it.1 == text);
            own.iter().find(|(edit, text)| !is_shared(edit, *text)).map(|(edit, _)| edit.clone())
        };
        // A secret looks the same on both sides.
        only_in(&new, &old).or_else(|| only_in(&old, &new)).or_else(|| Some(new.first()?.0.clone()))
    }
}

/// The lines that a value was put together from, each with the text that it supplied.
fn parts(snapshot: &Snapshot, span: Span) -> Vec<(Edit, &str)> {
    let edit = |source, offset| Edit {
        file: snapshot.file_of(source).to_owned(),
        line: Some(snapshot.sources.get(source).line_of(offset)),
    };
    let source = snapshot.sources.get(span.source);
    let Some(origins) = source.origins() else {
        return vec![(edit(span.source, span.start), source.slice(span.start, span.end))];
    };
    let parts = origins.touching(&(span.start..span.end)).iter().map(|origin| {
        let (start, end) = (origin.rendered.start.max(span.start), origin.rendered.end.min(span.end));
        let skipped = if origin.is_verbatim { start - origin.rendered.start } else { 0 };
        (edit(origin.source, origin.written.start + skipped), source.slice(start, end.max(start)))
    });
    parts.collect()
}

impl Report<'_> {
    /// The edit behind the change of a setting.
    pub(super) fn edit(&self, change: &Change) -> Option<Edit> {
        let [old, new] = [&change.from, &change.to].map(|origin| match origin {
            Some(Origin::Written { span, .. }) => Some(*span),
            _ => None,
        });
        Edit::between((self.before, old), (&self.after.snapshot, new))
    }

    /// How many changes the headline names. Between two checkouts, those that one edit has made are one.
    pub(super) fn change_count(&self) -> usize {
        let rows = self.rows_by_cluster();
        if !self.after.is_checkout {
            return rows.len() + self.state_changes.len();
        }
        let of_settings =
            rows.iter().map(|(cluster, row)| (format!("{cluster:?} {:?}", row.change.path), self.edit(row.change)));
        let others = self.state_changes.iter().zip(&self.edits);
        let others = others.map(|(it, edit)| (format!("{:?}", (&it.key, &it.before, &it.after)), edit.clone()));
        let (mut settings, mut edits) = (BTreeSet::new(), BTreeSet::new());
        let is_new = |(setting, edit): &(String, Option<Edit>)| {
            settings.insert(setting.clone()) & edit.clone().is_none_or(|edit| edits.insert(edit))
        };
        of_settings.chain(others).filter(is_new).count()
    }
}
