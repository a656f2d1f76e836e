//! Rewrites the examples of a rule page for readers. On the page they are tests, with carets and bare diffs.

use patrolint_answer::document::terminal::{Detail, Look};
use patrolint_answer::document::text;

use crate::check;
use crate::check::summary::Placement;
use crate::pages::example::{Example, examples};
use crate::pages::registry::{Registry, Rule};

/// A page indents its code blocks by this many columns.
const CODE_INDENT: usize = 4;

/// The Markdown of a page, with the finding for its first bad example. [`Detail::Full`] has all examples and all their inputs.
pub fn page_for_readers(registry: &Registry, rule: &Rule, look: Look, detail: Detail) -> String {
    let mut page = String::new();
    let (mut shown, mut hidden) = (0, 0);
    for section in sections(rule.markdown()) {
        match examples(&section).first() {
            None => page.push_str(&section),
            Some(example) if detail == Detail::Full || example.is_bad && shown == 0 => {
                shown += 1;
                let finding = if example.is_bad { printed_finding(registry, rule, example, look) } else { None };
                page.push_str(&example_section(&section, example, finding, detail));
            }
            Some(_) => hidden += 1,
        }
    }
    if 0 < hidden {
        page = format!("{}\n\nFor all examples, run `patrolint explain {} -v`.\n", page.trim_end(), rule.code());
    }
    page
}

/// Splits a page before each heading that is not in a code block.
fn sections(markdown: &str) -> Vec<String> {
    let (mut sections, mut current, mut is_code) = (Vec::new(), String::new(), false);
    for line in markdown.split_inclusive('\n') {
        is_code ^= line.starts_with("```");
        if !is_code && (line.starts_with("## ") || line.starts_with("### ")) {
            sections.push(std::mem::take(&mut current));
        }
        current.push_str(line);
    }
    sections.push(current);
    sections
}

fn example_section(section: &str, example: &Example, finding: Option<String>, detail: Detail) -> String {
    let (word, title) = if example.is_bad { ("Bad", "Example") } else { ("Good", "Not reported") };
    let mut parts = vec![format!("## {}", example.heading.replacen(word, title, 1))];
    let body = section.split_once('\n').map_or("", |(_, body)| body);
    parts.extend(body.split("```").step_by(2).map(str::trim).filter(|prose| !prose.is_empty()).map(str::to_owned));
    for (name, text) in &example.inputs {
        if detail == Detail::Full || finding.is_none() || is_editable(name) {
            let language = if name.contains(".yml") || name.contains(".yaml") { "yaml" } else { "text" };
            parts.push(format!("```{language} {}\n{text}```", label(name)));
        }
    }
    parts.extend(finding.map(|finding| format!("`patrolint check` reports:\n\n```text\n{finding}\n```")));
    // A diff of DCS keys shows what Patroni writes after the fix. Nobody should apply it by hand.
    for (name, diff) in example.diffs.iter().filter(|(name, _)| is_editable(name)) {
        let diff = diff.replace("\n@@\n", "\n ...\n");
        parts.push(format!("The fix changes {} like this:\n\n```diff\n{diff}\n```", label(name)));
    }
    parts.join("\n\n") + "\n\n"
}

/// Whether an input is a file that people edit, and not recorded state.
fn is_editable(name: &str) -> bool {
    name.starts_with("file:") || !name.contains(':') && !["servers", "session.txt"].contains(&name)
}

fn label(name: &str) -> String {
    match name.split_once(':') {
        Some(("dcs", prefix)) => format!("DCS keys in {prefix}"),
        Some(("rest", member)) => format!("REST API of {member}"),
        Some(("sql", member)) => format!("PostgreSQL on {member}"),
        Some(("host", member)) => format!("host of {member}"),
        Some((_, name)) => name.to_owned(),
        None => name.trim_end_matches(" whole").trim_end_matches(" part").to_owned(),
    }
}

/// The rule's first finding on the example, as `check` prints it.
fn printed_finding(registry: &Registry, rule: &Rule, example: &Example, look: Look) -> Option<String> {
    let mut snapshot = example.snapshot();
    let settings = example.settings(&mut snapshot).ok()?;
    let mut report = check::judged(&snapshot, registry, example.given, &settings);
    let mut finding = report.findings.drain(..).find(|finding| finding.code == rule.code())?;
    // Otherwise a known bug or a note would get only one line.
    report.shows_notes = true;
    finding.latent_in = None;
    report.findings.push(finding);
    let look = Look::new(false, look.width.map(|width| width.saturating_sub(CODE_INDENT)));
    let mut printed = Vec::new();
    text::write(&check::text::document(Placement::Alone, &report, Detail::Brief), look, &mut printed).ok()?;
    let (printed, link_to_this_page) =
        (String::from_utf8(printed).ok()?, format!("more: patrolint explain {}", rule.code()));
    Some(printed.trim_end().trim_end_matches(&link_to_this_page).trim_end().to_owned())
}
