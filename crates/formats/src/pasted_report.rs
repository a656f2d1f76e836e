//! Finds the reports of patrolint that somebody has pasted into a text, or saved through a pipe. They have no mark.
//!
//! This only keeps them from counting as unknown output. It never allows a file to be replaced.

use std::ops::Range;

use crate::own_output;
use crate::own_output::{is_coverage, is_mark_line, is_own_metric};

/// The lines that patrolint has not written.
pub fn other_lines(text: &str) -> Vec<&str> {
    if own_output::recognise(text.as_bytes()).is_some() {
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
        let is_last = is_coverage(bare) || bare.starts_with("<footer>Written by patrolint ");
        if let Some(start) = start.take_if(|_| is_last) {
            let continues = |pair: &&[&str]| {
                let is_wrapped = !pair[0].ends_with('.') && pair[1].starts_with("  ");
                is_wrapped || pair[1].starts_with("</") || is_mark_line(pair[1])
            };
            found.push(start..index + 1 + lines[index..].windows(2).take_while(continues).count());
        }
    }
    found
}

fn is_headline(line: &str) -> bool {
    const STARTS: [&str; 8] = [
        "## Patroni ",
        "### patrolint: ",
        "<!DOCTYPE html>",
        "Cluster ",
        "Optional (-v ",
        "error[PTL",
        "warning[PTL",
        "note[PTL",
    ];
    let is_verdict = |word: &str| word.len() > 1 && word.chars().all(|it| it.is_ascii_uppercase() || " -".contains(it));
    // `diff` counts the changes before its verdict, and `check -q` has only its counts.
    let is_counted = |word: &str| word.trim_start_matches(|it: char| it.is_ascii_digit()).starts_with(" CHANGE");
    let is_count = line.strip_prefix("Found ").is_some_and(|rest| rest.starts_with(|it: char| it.is_ascii_digit()));
    let verdict = line.split_once("  ").or_else(|| line.trim_start_matches(['#', ' ', '*']).split_once(':'));
    let has_verdict = verdict.is_some_and(|(word, rest)| {
        (is_verdict(word) || is_counted(word)) && !rest.contains("  ") && rest.contains(char::is_lowercase)
    });
    has_verdict || is_count || STARTS.iter().any(|start| line.starts_with(start))
}
