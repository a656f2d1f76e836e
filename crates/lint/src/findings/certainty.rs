//! An error needs a value that is certain to reach Patroni. For all rules, any other finding is at most a warning.

use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::snapshot::checkout::FileAssumption;
use patrolint_model::problem::{Label, Problem};
use patrolint_model::severity::Severity;
use patrolint_model::traits::Trait;

/// Lowers a finding that rests on an assumption, and adds a note that names the assumption.
///
/// Call this while the labels still point into rendered texts, because only these know their conditions.
pub(crate) fn lower_if_uncertain(finding: &mut Problem, snapshot: &Snapshot) {
    if finding.severity < Severity::Warning {
        return;
    }
    let sample = finding.labels.iter().filter_map(|label| SampleValue::at(label, snapshot)).min();
    if let Some(SampleValue { is_given, file }) =
        sample.filter(|it| !it.is_given || finding.severity == Severity::Error)
    {
        finding.severity = if is_given { Severity::Warning } else { Severity::Note };
        finding.notes.push(match is_given {
            true => format!("This assumes that you deploy {file}, which looks like an example or a test."),
            false => format!("The value is blank for {file}, which looks like an example or a test."),
        });
    } else if let Some(note) = finding.labels.iter().find_map(|label| assumption(finding, label, snapshot)) {
        finding.severity = Severity::Warning;
        finding.notes.push(note);
    }
}

/// A value that comes from an example or a test, wherever a report shows it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SampleValue<'a> {
    /// Whether the sample has a value at all, and does not leave that to its reader.
    is_given: bool,
    file: &'a str,
}

impl<'a> SampleValue<'a> {
    /// The whole line counts, because a finding on a value often points at its key.
    fn at(label: &Label, snapshot: &'a Snapshot) -> Option<Self> {
        let sample = |name: &str| snapshot.checkout.samples.get(name).map(String::as_str);
        let source = snapshot.sources.get(label.span.source);
        let Some(origins) = source.origins() else { return Some(Self { is_given: true, file: sample(&source.name)? }) };
        let (start, text) = source.line(source.line_of(label.span.start))?;
        let line = start..label.span.end.max(start + text.len() + 1);
        let deployment = snapshot.checkout.destinations.get(&label.span.source).and_then(|it| sample(&it.deployment));
        if let Some(file) = deployment.filter(|_| origins.has_empty_value(&(start..start + text.len() + 1))) {
            return Some(Self { is_given: false, file });
        }
        let file =
            origins.touching(&line).iter().find_map(|origin| sample(&snapshot.sources.get(origin.source).name))?;
        Some(Self { is_given: true, file })
    }
}

/// What a finding takes for granted at one of its labels.
fn assumption(finding: &Problem, label: &Label, snapshot: &Snapshot) -> Option<String> {
    let of_file = |label: &Label| snapshot.checkout.uncertain.get(&snapshot.sources.get(label.span.source).name);
    let source = snapshot.sources.get(label.span.source);
    let is_error = finding.severity == Severity::Error;
    // A warning about several files still holds for the others, but an error may need each of them.
    let is_decisive = is_error || finding.labels.iter().all(|label| of_file(label).is_some());
    match of_file(label) {
        Some(FileAssumption::InUse) if is_decisive => {
            Some("This assumes that the file is in use, although nothing in the repository refers to it.".to_owned())
        }
        Some(FileAssumption::OfPatroni) if is_decisive => Some(
            "This assumes that the file is a configuration of Patroni. If it is, name it in the command.".to_owned(),
        ),
        Some(FileAssumption::NotFilledIn { handler, marks }) => {
            let (start, line) = source.line(source.line_of(label.span.start))?;
            let end = label.span.end.max(start + line.len());
            let is_at_placeholder =
                finding.has(Trait::Placeholder) || marks.iter().any(|mark| mark.start < end && start < mark.end);
            is_at_placeholder.then(|| format!("This assumes that {handler} does not fill in the placeholder."))
        }
        _ if is_error && source.condition(label.span.start).is_some() => {
            Some("This assumes that a condition holds which patrolint cannot evaluate.".to_owned())
        }
        _ => None,
    }
}
