//! What a file holds that an output is about to replace.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use ruzstd::decoding::StreamingDecoder;
use serde_json::Value;

use patrolint_formats::own_output::{OwnOutput, recognise};
use patrolint_formats::stored::scripts::is_early_stub;
use patrolint_plans::script::file::ScriptFile;

use crate::cli::rule_template::is_unedited_page;

/// No more of a file is read. Only the JSON Lines of a fleet are larger, and each of their lines has the mark.
const MAX_BYTES: u64 = 256 << 20;

/// What a file of patrolint is. The kinds differ in which commands may replace them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OutputKind {
    Capture,
    Baseline,
    /// The YAML of `show config`, which can be read as a configuration.
    Configuration,
    /// What comes with the program, such as a schema or a manual page.
    Reference,
    /// What `plan` writes. In a file, only a script with steps or the JSON of a restore or a major upgrade counts as a plan,
    /// because they cannot be made again once the work has begun.
    Plan,
    /// Any other answer, in any format.
    Report,
}

impl OutputKind {
    /// Its name in messages, with the article.
    pub fn name(self) -> &'static str {
        match self {
            Self::Capture => "a capture",
            Self::Baseline => "a baseline",
            Self::Configuration => "a configuration that show config wrote",
            Self::Reference => "the output of another command",
            Self::Plan => "a plan",
            Self::Report => "a report",
        }
    }
}

/// The JSON of a plan with the verdict GO and with steps, which `plan --check` can follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SavedPlan {
    /// A restore or a major upgrade.
    Rebuild,
    /// Any other task.
    Routine,
}

impl SavedPlan {
    pub fn of(content: &[u8]) -> Option<Self> {
        // Most reports are no plans, and a large one would take much memory as a tree.
        memchr::memmem::find(content, b"\"is_recovery\"")?;
        let plan: Value = serde_json::from_slice(content).ok()?;
        let has_steps = plan["verdict"] == "go" && plan["steps"].as_array().is_some_and(|steps| !steps.is_empty());
        has_steps.then(|| if plan["rebuild"].is_null() { Self::Routine } else { Self::Rebuild })
    }
}

/// The content of a file that exists.
pub(super) struct EarlierOutput {
    content: Vec<u8>,
}

impl EarlierOutput {
    /// Reads a regular file.
    ///
    /// # Errors
    ///
    /// The environment's: it cannot be read.
    pub fn read(path: &Path) -> io::Result<Self> {
        let mut content = Vec::new();
        if File::open(path)?.take(MAX_BYTES).read_to_end(&mut content)? as u64 == MAX_BYTES {
            content.truncate(memchr::memrchr(b'\n', &content).map_or(content.len(), |line_break| line_break + 1));
        }
        Ok(Self { content })
    }

    /// Whether nothing is lost if it is replaced. `echo > FILE` leaves a line break.
    pub fn is_empty(&self) -> bool {
        self.content.trim_ascii().is_empty()
    }

    /// What patrolint wrote there; `None` if the file is somebody else's, or if somebody has made it their own.
    pub fn kind(&self) -> Option<OutputKind> {
        if self.is_capture() {
            return Some(OutputKind::Capture);
        }
        if is_unedited_page(self.text()) {
            return Some(OutputKind::Reference);
        }
        Some(match self.form()? {
            OwnOutput::Baseline => OutputKind::Baseline,
            OwnOutput::Configuration => OutputKind::Configuration,
            OwnOutput::Reference => OutputKind::Reference,
            _ if self.script_with_steps().is_some() => OutputKind::Plan,
            _ if self.saved_plan() == Some(SavedPlan::Rebuild) => OutputKind::Plan,
            _ => OutputKind::Report,
        })
    }

    /// The form, if patrolint wrote the file and it is no capture.
    pub fn form(&self) -> Option<OwnOutput> {
        if self.script_with_steps().is_some() {
            return Some(OwnOutput::Script);
        }
        let form = recognise(&self.content)?;
        // A script that was edited beyond recognition may still have steps.
        let is_stub = || ScriptFile::parse(self.text()).is_some() || is_early_stub(self.text());
        (form != OwnOutput::Script || is_stub()).then_some(form)
    }

    pub fn script_with_steps(&self) -> Option<ScriptFile<'_>> {
        ScriptFile::parse(self.text()).filter(ScriptFile::has_steps)
    }

    pub fn saved_plan(&self) -> Option<SavedPlan> {
        SavedPlan::of(&self.content)
    }

    /// The content, or nothing if it is no text.
    fn text(&self) -> &str {
        str::from_utf8(&self.content).unwrap_or_default()
    }

    /// Whether it is an archive as `capture` writes it, which has its description among the first files.
    fn is_capture(&self) -> bool {
        let Ok(unpacked) = StreamingDecoder::new(self.content.as_slice()) else { return false };
        let mut start = Vec::new();
        // An archive that is cut off still shows what it was.
        let _ = unpacked.take(64 << 10).read_to_end(&mut start);
        memchr::memmem::find(&start, b"\"patrolint_capture\"").is_some()
    }
}

/// Whether a path is a file with an output of patrolint other than a capture.
pub(super) fn holds_answer(path: &Path) -> bool {
    // A fleet has thousands of archives, which need not be read twice.
    let mut start = Vec::new();
    let is_readable =
        path.is_file() && File::open(path).and_then(|file| file.take(512).read_to_end(&mut start)).is_ok();
    let is_text = start.utf8_chunks().count() == 1;
    is_readable && is_text && EarlierOutput::read(path).is_ok_and(|it| it.form().is_some())
}
