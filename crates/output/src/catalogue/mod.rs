//! The list of rules.

pub mod page;

use std::io::{self, Write};

use serde::Serialize;
use unicode_width::UnicodeWidthStr;

use patrolint_answer::document::palette::Tone;
use patrolint_answer::document::terminal::Look;
use patrolint_incidents::causes::page::CausePage;
use patrolint_lint::check::json::SCHEMA_VERSION;
use patrolint_lint::pages::registry::Rule;
use patrolint_model::severity::Severity;

/// One rule of the list.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct CatalogueEntry {
    /// For example `PTL107`.
    pub code: String,
    /// For example `key-in-wrong-section`.
    pub slug: String,
    /// For example `schema`.
    pub group: String,
    /// One, or several joined by or when it depends on the input.
    pub severity: String,
    /// What it finds.
    pub title: String,
}

impl CatalogueEntry {
    /// What the list shows of a rule.
    #[doc(hidden)]
    pub fn of(rule: &Rule) -> Self {
        Self {
            code: rule.code().to_owned(),
            slug: rule.slug().to_owned(),
            group: rule.group().to_owned(),
            severity: rule.severity_text(),
            title: rule.title().to_owned(),
        }
    }

    /// The same of a cause page.
    #[doc(hidden)]
    pub fn of_cause(CausePage { front, title, .. }: &CausePage) -> Self {
        let severity = if front.symptom { "symptom" } else { "cause" }.to_owned();
        Self {
            code: front.code.clone(),
            slug: front.slug.clone(),
            group: "causes".to_owned(),
            severity,
            title: title.clone(),
        }
    }
}

/// Writes one line per rule in aligned columns. If the terminal is too narrow for that, the name goes below the title.
///
/// # Errors
///
/// The writer fails.
pub fn write_text(entries: &[CatalogueEntry], look: Look, out: &mut impl Write) -> io::Result<()> {
    let width_of =
        |text: fn(&CatalogueEntry) -> &str| entries.iter().map(|entry| text(entry).width()).max().unwrap_or(0);
    let code_width = width_of(|entry| &entry.code);
    let slug_width = width_of(|entry| &entry.slug);
    let severity_width = width_of(|entry| &entry.severity);
    let table_width = code_width + slug_width + severity_width + width_of(|entry| &entry.title) + 6;
    if look.width.is_some_and(|width| width < table_width) {
        return write_narrow(entries, code_width, look, out);
    }
    for entry in entries {
        let padded = format!("{:severity_width$}", entry.severity);
        let severity = match Severity::named(&entry.severity) {
            Some(severity) => look.palette.tone(Tone::Severity(severity), &padded),
            None => padded,
        };
        let code = look.palette.bold(&format!("{:code_width$}", entry.code));
        writeln!(out, "{code}  {:slug_width$}  {severity}  {}", entry.slug, entry.title)?;
    }
    Ok(())
}

fn write_narrow(entries: &[CatalogueEntry], code_width: usize, look: Look, out: &mut impl Write) -> io::Result<()> {
    let indent = " ".repeat(code_width + 2);
    for entry in entries {
        let code = look.palette.bold(&format!("{:code_width$}  ", entry.code));
        let name = look.palette.faint(&format!("{} ({})", entry.slug, entry.severity));
        write!(out, "{}{}", look.wrap(&code, &indent, &entry.title), look.wrap(&indent, &indent, &name))?;
    }
    match entries.first() {
        Some(first) => writeln!(out, "\nFor details, run for example: patrolint explain {}", first.code),
        None => Ok(()),
    }
}

/// The list of rules.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct Document {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    /// Sorted by code.
    rules: Vec<CatalogueEntry>,
}

pub(crate) fn json(entries: &[CatalogueEntry]) -> Document {
    Document { schema_version: SCHEMA_VERSION, rules: entries.to_vec() }
}
