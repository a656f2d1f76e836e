//! What every answer has: its verdict, what it rests on, and its text in each format.

use std::io::Write;

use patrolint_answer::document::terminal::{Detail, Look};
use patrolint_answer::format::{Format, FormatError};
use patrolint_evidence::coverage;
use patrolint_output::frame::CoveredReport;

/// The whole of an answer, as the program prints it. [`Format::Json`] has all its details, and a schema.
#[derive(Debug)]
pub struct Report<'a>(Box<CoveredReport<'a>>);

impl<'a> Report<'a> {
    pub(crate) fn new(report: CoveredReport<'a>) -> Self {
        Self(Box::new(report))
    }

    /// The first word of the answer, such as `OK`, `NO-GO` or `UNDETERMINED`.
    pub fn verdict(&self) -> &'static str {
        self.0.assessment().word()
    }

    /// Whether the answer is an all-clear. Act on this: the other fields of an answer hold only for the files that were understood.
    pub fn is_all_clear(&self) -> bool {
        self.0.assessment().is_good()
    }

    /// What the answer rests on.
    pub fn coverage(&self) -> Coverage {
        Coverage::of(&self.0.coverage)
    }

    /// Writes the answer. `look` and `detail` change only the formats for people.
    ///
    /// # Errors
    ///
    /// This answer has no such format, or the writer fails.
    pub fn write(&self, format: Format, look: Look, detail: Detail, out: &mut impl Write) -> Result<(), FormatError> {
        self.0.write(format, look, detail, out)
    }
}

/// How much of the input was understood.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Coverage {
    /// The number of files, and parts of files, that were used.
    pub inputs_used: usize,
    /// The inputs that matter and were not understood, or only in part.
    pub gaps: Vec<Gap>,
}

/// An input that was not understood, or a check that could not be made.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Gap {
    /// The file, server or rule.
    pub input: String,
    /// What is wrong with it.
    pub reason: String,
}

impl Coverage {
    pub(super) fn of(coverage: &coverage::Coverage) -> Self {
        let gaps = coverage.gaps().iter().map(|gap| Gap { input: gap.subject.to_string(), reason: gap.reason.clone() });
        Self { inputs_used: coverage.inputs_used, gaps: gaps.collect() }
    }
}
