//! The order of findings, the same in every report: the worst first, causes before what follows from them, then by place.

use std::cmp::Reverse;
use std::collections::HashMap;

use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::tree::Span;

/// So many steps are followed from a finding to the cause of its cause.
const MAX_STEPS: usize = 8;

/// Puts findings in order: by severity, the worst first; of one severity, known bugs of which the input shows nothing come
/// last, and what follows from another finding comes directly behind it; then by place, those without one first.
pub(crate) fn order(mut findings: Vec<Problem>) -> Vec<Problem> {
    let keys: Vec<Key<'_>> = {
        let index = Index::new(&findings);
        findings.iter().map(|finding| index.key(finding)).collect()
    };
    let mut sequence: Vec<usize> = (0..findings.len()).collect();
    sequence.sort_by(|one, two| keys[*one].cmp(&keys[*two]));
    drop(keys);
    // Findings are large, so each cycle of the permutation is rotated in place.
    for start in 0..sequence.len() {
        let mut at = start;
        while sequence[at] != start {
            let from = std::mem::replace(&mut sequence[at], at);
            findings.swap(at, from);
            at = from;
        }
        sequence[at] = at;
    }
    findings
}

/// Severity, whether it is latent, and the places from the first cause to the finding itself.
type Key<'a> = (Reverse<Severity>, bool, Vec<Place<'a>>);

/// Where a finding stands among those of its severity.
type Place<'a> = (Option<(SourceId, usize)>, &'a str, &'a str);

/// The findings by what a cause is named with.
struct Index<'a>(HashMap<(Severity, &'a str, Option<Span>), &'a Problem>);

impl<'a> Index<'a> {
    fn new(findings: &'a [Problem]) -> Self {
        let findings = findings.iter();
        let mut index = HashMap::new();
        let has_causes = findings.clone().any(|finding| finding.caused_by.is_some());
        for finding in findings.filter(|_| has_causes) {
            index.entry((finding.severity, finding.code.as_str(), finding.span())).or_insert(finding);
        }
        Self(index)
    }

    fn key(&self, finding: &'a Problem) -> Key<'a> {
        let mut places = vec![place(finding)];
        let mut effect = finding;
        while let Some(cause) = self.cause(effect).filter(|_| places.len() <= MAX_STEPS) {
            places.push(place(cause));
            effect = cause;
        }
        places.reverse();
        (Reverse(finding.severity), finding.latent_in.is_some(), places)
    }

    /// The cause, if it is as bad as the finding.
    fn cause(&self, finding: &Problem) -> Option<&'a Problem> {
        let cause = finding.caused_by.as_ref()?;
        self.0.get(&(finding.severity, cause.code.as_str(), cause.span)).copied()
    }
}

fn place(finding: &Problem) -> Place<'_> {
    (finding.span().map(|span| (span.source, span.start)), &finding.code, &finding.message)
}

#[cfg(test)]
mod tests {
    use super::*;
    use patrolint_model::problem::{Cause, Label};
    use patrolint_model::severity::Confidence;

    /// `CODE source:offset`, with `< CODE source:offset` for the cause.
    fn finding(severity: Severity, text: &str) -> Problem {
        let (own, cause) = text.split_once(" < ").map_or((text, None), |(own, cause)| (own, Some(cause)));
        let read = |text: &str| {
            let (code, place) = text.split_once(' ').unwrap_or((text, ""));
            let span = place.split_once(':').map(|(source, start)| {
                let start = start.parse().expect("a number");
                Span::new(SourceId(source.parse().expect("a number")), start, start + 1)
            });
            (code.to_owned(), span)
        };
        let (code, span) = read(own);
        Problem {
            code,
            slug: "slug".to_owned(),
            severity,
            confidence: Confidence::High,
            message: String::new(),
            labels: span.map(|span| Label { span, text: String::new() }).into_iter().collect(),
            notes: Vec::new(),
            help: None,
            fix: None,
            caused_by: cause.map(read).map(|(code, span)| Cause { code, span }),
            ..Problem::default()
        }
    }

    fn codes(findings: Vec<Problem>) -> String {
        order(findings).iter().map(|finding| finding.code.as_str()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn by_severity_then_place() {
        let latent =
            Problem { latent_in: Some(vec!["2.1.1".parse().expect("a release")]), ..finding(Severity::Note, "L 0:0") };
        let findings = vec![
            latent,
            finding(Severity::Note, "N 0:4"),
            finding(Severity::Error, "E2 1:0"),
            finding(Severity::Error, "E1 0:40"),
            finding(Severity::Error, "E0 0:5"),
            finding(Severity::Warning, "W 0:0"),
            finding(Severity::Error, "E"),
        ];
        assert_eq!(codes(findings), "E E0 E1 E2 W N L");
    }

    #[test]
    fn what_follows_comes_directly_behind_its_cause() {
        let findings = vec![
            finding(Severity::Error, "C 0:0 < B 1:1"),
            finding(Severity::Error, "B 1:1 < A 2:2"),
            finding(Severity::Error, "X 0:9"),
            finding(Severity::Error, "Y 2:3"),
            finding(Severity::Error, "A 2:2"),
            finding(Severity::Error, "A 3:3"),
            finding(Severity::Warning, "D 0:0 < A 2:2"),
            finding(Severity::Warning, "W 0:1"),
        ];
        assert_eq!(codes(findings), "X A B C Y A D W");
    }

    #[test]
    fn a_circle_of_causes_ends() {
        let findings = vec![
            finding(Severity::Note, "A 0:0 < B 0:1"),
            finding(Severity::Note, "B 0:1 < A 0:0"),
            finding(Severity::Note, "C 0:2 < C 0:2"),
        ];
        assert_eq!(order(findings).len(), 3);
    }
}
