//! The terms of `docs/glossary.md`, for `patrolint explain`.
//!
//! The page has `## Group` headings. Below them, each `### term, synonym` is followed by plain paragraphs.

use patrolint_answer::document::terminal::Look;

const GLOSSARY: &str = include_str!("../../../docs/glossary.md");

/// The definition of a term. Case, hyphens and a plural `s` make no difference.
pub fn explain(asked: &str, look: Look) -> Option<String> {
    let asked = normalised(asked);
    let mut terms = groups().flat_map(|(_, text)| terms(text));
    let (heading, text) = terms.find(|(heading, _)| heading.split(", ").any(|name| normalised(name) == asked))?;
    let paragraphs: Vec<String> =
        text.trim().split("\n\n").map(|paragraph| look.wrap("  ", "  ", &paragraph.replace('\n', " "))).collect();
    Some(look.wrap("", "", &look.palette.bold(heading)) + &paragraphs.join("\n"))
}

/// All terms by group, without synonyms.
pub fn index(look: Look) -> String {
    let mut out = String::new();
    for (title, text) in groups() {
        let names: Vec<&str> = terms(text).filter_map(|(heading, _)| heading.split(", ").next()).collect();
        out.push_str(&format!("{}\n{}\n", look.palette.bold(title), look.wrap("  ", "  ", &names.join(", "))));
    }
    out + "For a definition, run: patrolint explain TERM\n"
}

/// All terms and their synonyms.
pub fn names() -> impl Iterator<Item = &'static str> {
    groups().flat_map(|(_, text)| terms(text)).flat_map(|(heading, _)| heading.split(", "))
}

fn groups() -> impl Iterator<Item = (&'static str, &'static str)> {
    GLOSSARY.split("\n## ").skip(1).filter_map(|group| group.split_once('\n'))
}

fn terms(group: &str) -> impl Iterator<Item = (&str, &str)> {
    group.split("### ").skip(1).filter_map(|term| term.split_once('\n'))
}

fn normalised(name: &str) -> String {
    let name = name.to_lowercase().replace([' ', '-', '_'], "");
    name.strip_suffix('s').unwrap_or(&name).to_owned()
}
