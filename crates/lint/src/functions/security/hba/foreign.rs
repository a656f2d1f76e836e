//! What an editor, a template or another operating system left in the lines.

use patrolint_model::postgresql::hba;
use patrolint_model::postgresql::hba::Method;
use patrolint_model::syntax::hba::Line;
use patrolint_model::syntax::tree::Span;

use crate::facts::Subject;
use crate::functions::Hit;
use crate::functions::Hits;
use crate::functions::security::hba::{lists, major, rules};
use crate::functions::yaml::scalars::template_mark;

const BYTE_ORDER_MARK: char = '\u{feff}';

/// The first line of a file that begins with a byte order mark, which PostgreSQL reads as a part of the first word.
///
/// Source: src/backend/libpq/hba.c, `next_token`, PostgreSQL 10 to 18.
pub(crate) fn byte_order_marks(subject: &Subject<'_>) -> Hits {
    let hit = subject.access_file.and_then(|file| {
        let (source, start) = (subject.scene.snapshot.sources.get(file.source), BYTE_ORDER_MARK.len_utf8());
        source.reads(&(0..start), &BYTE_ORDER_MARK.to_string()).then_some(())?;
        let (offset, line) = source.line(source.line_of(0))?;
        let hit = Hit::at(
            Span::new(file.source, start, start.max(offset + line.len())),
            "this line starts with an invisible byte order mark",
        );
        Some(
            hit.with("is_ident", file.is_ident)
                .with("file", subject.scene.snapshot.sources.get(file.source).name.clone()),
        )
    });
    Ok(Vec::from_iter(hit))
}

/// Whether [`byte_order_marks`] reports the line.
pub(super) fn has_byte_order_mark(subject: &Subject<'_>, line: &Line) -> bool {
    let first = line.fields.first().and_then(|field| field.values.first());
    subject.access_file.is_some()
        && line.place.start == 0
        && first.is_some_and(|it| it.text.starts_with(BYTE_ORDER_MARK))
}

/// Lines with a placeholder of a template, in PostgreSQL's files and in the DCS. Those in a node's file are found with its other values.
pub(crate) fn unrendered_lines(subject: &Subject<'_>) -> Hits {
    if subject.configuration.is_some() {
        return Ok(Vec::new());
    }
    let (major, mut hits) = (major(subject), Vec::new());
    for list in lists(subject).into_iter().filter(|list| list.name == "pg_hba") {
        let lines = list.text.lines(hba::dialect(major));
        for line in lines.iter().filter(|line| has_placeholder(line) && !list.text.is_filled_in(&line.place)) {
            let hit = list.text.span(&line.place).map(|span| Hit::at(span, ""));
            let hit = hit.map(|hit| hit.with("is_refused", hba::read(line, major).is_err()));
            hits.extend(hit.map(|hit| hit.with("is_file", subject.access_file.is_some())));
        }
    }
    Ok(hits)
}

/// A password can contain any characters, so the options with one do not count.
fn has_placeholder(line: &Line) -> bool {
    let words = line.fields.iter().flat_map(|field| &field.values).map(|value| value.text.as_str());
    let is_secret = |word: &&str| word.starts_with("ldapbindpasswd=") || word.starts_with("radiussecret");
    template_mark(&words.filter(|word| !is_secret(word)).collect::<Vec<_>>().join(" ")).is_some()
}

/// Lines with a `method` that only one operating system has. `is_unix`: the paths of the nodes show that they do not run Windows.
///
/// Source: src/backend/libpq/hba.c, `parse_hba_line`, PostgreSQL 10 to 18.
pub(crate) fn methods_of_other_platforms(subject: &Subject<'_>) -> Hits {
    let paths = || subject.scene.documents().filter_map(|document| document.at(&["postgresql", "data_dir"])?.as_str());
    let mut hits = Vec::new();
    for (list, found) in rules(subject) {
        for found in found.iter().filter(|found| matches!(found.rule.method, Method::Sspi | Method::Bsd)) {
            if found.rule.method == Method::Sspi && paths().any(is_of_windows) {
                continue;
            }
            let hit = Hit::at(list.text.span(&found.rule.method_place).unwrap_or(found.span), "");
            let is_unix = paths().any(|path| path.starts_with('/'));
            hits.push(hit.with("method", found.rule.method.name()).with("is_unix", is_unix));
        }
    }
    Ok(hits)
}

fn is_of_windows(path: &str) -> bool {
    path.contains('\\') || matches!(path.as_bytes(), [drive, b':', ..] if drive.is_ascii_alphabetic())
}
