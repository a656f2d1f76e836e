//! Writes fixes into the files that were checked, or shows what they would change.

use std::collections::BTreeMap;

use clap::Args;
use similar::{DiffTag, TextDiff};

use patrolint_formats::input::{files, text};
use patrolint_lint::analysis::Analysis;
use patrolint_model::bounds::MAX_FILE_BYTES;
use patrolint_model::problem::Problem;
use patrolint_model::source_map::{SourceId, one_line};
use patrolint_model::syntax::edit;
use patrolint_model::syntax::edit::{Fix, Rewritten};

use crate::cli::Failure;
use crate::cli::files::{leaves_named_folders, rewrite};

/// The lines around a change, as in `diff -u`.
const CONTEXT_LINES: usize = 3;

/// Options that correct files.
#[derive(Clone, Copy, Debug, Args)]
#[command(next_help_heading = "Fixes")]
pub struct FixOptions {
    /// Apply the unambiguous fixes, then report the rest
    #[arg(long)]
    pub fix: bool,

    /// With --fix or --diff, include fixes that choose a value or can have side effects
    #[arg(long)]
    unsafe_fixes: bool,

    /// Print what --fix would change.
    ///
    /// No file is written. The exit code is 1 if there is something to fix.
    #[arg(long, conflicts_with = "fix")]
    pub diff: bool,
}

/// The changes of one file.
pub struct Change {
    /// The file as the user named it.
    pub name: String,
    /// How many findings they remove.
    pub count: usize,
    /// Whether the file was reached through a link that leaves the checked folders. It is then not changed.
    pub is_outside: bool,
    rewritten: Rewritten,
    content: Vec<u8>,
}

impl FixOptions {
    /// The changes that remove these findings, by file. A configuration inside a manifest is changed in its place; a member of an archive
    /// and a key of the DCS are not.
    pub fn changes(self, analysis: &Analysis, findings: &[Problem], paths: &[String]) -> Vec<Change> {
        let sources = &analysis.snapshot().sources;
        let fixes = findings.iter().filter_map(|finding| finding.fix.as_ref());
        let fixes = edit::compatible(fixes.filter(|fix| fix.is_safe || self.unsafe_fixes));
        let mut by_source: BTreeMap<SourceId, Vec<&Fix>> = BTreeMap::new();
        for fix in fixes {
            if let Some(edit) = fix.edits.first() {
                by_source.entry(edit.span.source).or_default().push(fix);
            }
        }
        let change = |(id, fixes): (SourceId, Vec<&Fix>)| {
            let name = sources.get(id).name.clone();
            let rewritten = edit::apply(sources, id, &fixes)?;
            let before = files::read_regular(&name, MAX_FILE_BYTES).ok()?;
            // A byte order mark is no part of the text, and stays.
            let (mark, text) = text::split_mark(&before);
            let with_mark = || Some([mark, rewritten.of_file(text)?].concat());
            let content = rewritten.of_file(&before).map(<[u8]>::to_vec).or_else(with_mark)?;
            Some(Change {
                is_outside: leaves_named_folders(&name, paths),
                name,
                count: fixes.len(),
                rewritten,
                content,
            })
        };
        by_source.into_iter().filter_map(change).collect()
    }
}

impl Change {
    /// Writes the file.
    ///
    /// # Errors
    ///
    /// The environment's: it cannot be written.
    pub fn write(&self) -> Result<(), Failure> {
        rewrite(&self.name, &self.content)
            .map_err(|error| Failure::new(format!("cannot write {}: {error}", one_line(&self.name))))
    }

    /// The changes as `diff -u` prints them, with secrets hidden.
    pub fn diff(&self) -> String {
        let (before, after) = self.rewritten.shown();
        let name = one_line(&self.name);
        let (diff, masked) = (TextDiff::from_lines(before, after), self.rewritten.masked_lines());
        // A patch with a masked line does not apply, so the context ends before such a line.
        let is_plain = |radius: &usize| {
            let context = diff.grouped_ops(*radius).into_iter().flatten().filter(|part| part.tag() == DiffTag::Equal);
            !context.flat_map(|part| part.old_range()).any(|line| masked.get(line) == Some(&true))
        };
        let radius = (1..=CONTEXT_LINES).rev().find(is_plain).unwrap_or(0);
        diff.unified_diff().context_radius(radius).header(&name, &name).to_string()
    }
}
