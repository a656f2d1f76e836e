//! Finds the saved reports, plans and baselines of patrolint in a text. They are no evidence, but what stands around them can be.

use std::ops::Range;

use serde::de::IgnoredAny;

/// The lines that patrolint has not written.
pub fn other_lines(text: &str) -> Vec<&str> {
    if is_own_json(text) {
        return Vec::new();
    }
    let lines: Vec<&str> = text.lines().collect();
    let (mut kept, mut from) = (Vec::new(), 0);
    for report in reports(&lines) {
        kept.extend(&lines[from..report.start]);
        from = report.end;
    }
    kept.extend(&lines[from..]);
    kept.retain(|line: &&str| !is_own_metric(line));
    kept
}

/// The indexes of the lines of each report, from its headline to its last sentence.
pub fn reports(lines: &[&str]) -> Vec<Range<usize>> {
    let (mut found, mut start) = (Vec::<Range<usize>>::new(), None);
    for (index, line) in lines.iter().enumerate() {
        if is_headline(line) && found.last().is_none_or(|last| last.end <= index) {
            let has_title =
                matches!(&lines[..index], [.., title, ""] if title.starts_with("## ") && line.starts_with("**"));
            start.get_or_insert(if has_title { index - 2 } else { index });
        }
        let bare = line.trim_start_matches([' ', '#']);
        let is_last = ["Checked: the ", "Not checked: the ", "<footer>Written by patrolint "]
            .iter()
            .any(|words| bare.starts_with(words));
        if let Some(start) = start.take_if(|_| is_last) {
            let is_wrapped =
                |pair: &&[&str]| !pair[0].ends_with('.') && pair[1].starts_with("  ") || pair[1].starts_with("</");
            found.push(start..index + 1 + lines[index..].windows(2).take_while(is_wrapped).count());
        }
    }
    found
}

fn is_headline(line: &str) -> bool {
    let is_verdict = |word: &str| word.len() > 1 && word.chars().all(|it| it.is_ascii_uppercase() || " -".contains(it));
    let verdict = line.split_once("  ").or_else(|| line.trim_start_matches(['#', ' ', '*']).split_once(':'));
    verdict.is_some_and(|(word, rest)| is_verdict(word) && !rest.contains("  ") && rest.contains(char::is_lowercase))
        || ["## Patroni ", "<!DOCTYPE html>", "Cluster ", "error[PTL", "warning[PTL"]
            .iter()
            .any(|it| line.starts_with(it))
}

fn is_own_metric(line: &str) -> bool {
    line.trim_start_matches("# HELP ").trim_start_matches("# TYPE ").starts_with("patrolint_")
}

fn is_own_json(text: &str) -> bool {
    text.starts_with('{')
        && text.contains("\"schema_version\"")
        && ["\"coverage\"", "\"findings\"", "\"steps\""].iter().any(|name| text.contains(name))
        && serde_json::from_str::<IgnoredAny>(text).is_ok()
}
