//! Moves a finding from a rendered text to the lines that people can edit.

use patrolint_model::problem::{Label, Problem};
use patrolint_model::source_map::SourceMap;
use patrolint_model::syntax::edit::{Edit, Piece};
use patrolint_model::syntax::tree::Span;

/// Gives the labels and the fix of a finding their places in the files of the repository.
pub(crate) fn relocate(finding: &mut Problem, sources: &SourceMap) {
    if finding.labels.iter().all(|label| sources.get(label.span.source).origins().is_none()) {
        return;
    }
    let (mut labels, mut others): (Vec<Label>, Vec<Label>) = (Vec::new(), Vec::new());
    for Label { span, text } in std::mem::take(&mut finding.labels) {
        let mut places = span.origins(sources).into_iter();
        labels.push(Label { span: places.next().unwrap_or(span), text });
        others.extend(places.map(|span| Label { span, text: String::new() }));
    }
    for label in labels.into_iter().chain(others) {
        if finding.labels.iter().all(|known| known.span != label.span) {
            finding.labels.push(label);
        }
    }
    finding.fix = finding.fix.take().and_then(|mut fix| {
        fix.edits = fix.edits.iter().map(|edit| relocated(edit, sources)).collect::<Option<_>>()?;
        Some(fix)
    });
}

/// The same edit in the file that has the very text. `None` if it adds lines, because the file may be laid out differently.
fn relocated(edit: &Edit, sources: &SourceMap) -> Option<Edit> {
    let Some(origins) = sources.get(edit.span.source).origins() else { return Some(edit.clone()) };
    let (source, written) = origins.verbatim(&(edit.span.start..edit.span.end))?;
    let is_word = |piece: &Piece| matches!(piece, Piece::Text(text) if !text.contains(['\n', '"', '\'']));
    let span = Span::new(source, written.start, written.end);
    (!written.is_empty() && edit.pieces.iter().all(is_word)).then(|| Edit { span, pieces: edit.pieces.clone() })
}
