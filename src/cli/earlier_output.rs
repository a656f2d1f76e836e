//! Recognises a file that patrolint has written, also in an earlier release.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::Path;

use ruzstd::decoding::StreamingDecoder;

use crate::parse::own_output::{ReportForm, compiled, report_form};
use crate::report::glossary;

/// So much of the start of a file is looked at, and so much of its end.
const SAMPLE_BYTES: u64 = 512 << 10;

/// What a file of patrolint is. The kinds differ in which commands may replace them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OutputKind {
    Capture,
    Baseline,
    /// The YAML of `show config`, which can be read as a configuration.
    Configuration,
    /// What comes with the program, such as a schema, a manual page or an explanation.
    Reference,
    /// A report, a plan or a plan's script, in any format.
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
            Self::Report => "a report",
        }
    }
}

/// How the output of `sql`, `schema`, `completions`, `man` and `explain` begins.
const REFERENCE_STARTS: [&str; 11] = [
    r"-- Facts about one PostgreSQL server for patrolint",
    r#"\{\n  "\$schema": .*\n  "(\$id": "urn:patrolint:|title": "patrolint\.yml")"#,
    r"# Configuration keys\n\nThis page lists every key that Patroni ",
    r"(_patrolint\(\) \{|#compdef patrolint|.*\nfunction __fish_patrolint_)",
    r"\n(us.*\n)+\n.*(arg-completer\[patrolint\]|-CommandName 'patrolint')",
    r"(\..*\n)*\.TH patrolint",
    // A rule, a cause, or the list of causes
    r"[A-Z]+\d{3} ([a-z0-9-]+ \(| +[a-z0-9-]+  +(cause|symptom) )",
    r"\S+ \(configuration key\)",
    r"(.*\n)+For a definition, run: patrolint explain TERM\n\z",
    // A log message with its origin
    r"(\S.*\n){1,2}(  .*\n)*?  .*(\(patroni/|; event \S+, class|patrolint has no explanation)",
    // A log with an indented explanation below a line
    r".*\d\d:\d\d(.*\n)+    [A-Z].*(\n    .*)*\.\n",
];

/// A baseline lives in a repository, where a formatter or a merge may have changed it.
const BASELINE_START: &str =
    r#"\s*\{\s*("schema_version":\s*\d+,\s*"(patrolint_version|findings)"|"findings"(?s:.*)"patrolint_version")"#;

const CONFIGURATION_START: &str = r"# (.|\n#)*?,[\s#]+Patroni[\s#]+\d[^,]*,[\s#]+from\s";

/// A password that `show config` would have masked.
const PLAIN_PASSWORD: &str = r##"(?m)^ *password: +([^\s"#]|"[^*"{])"##;

/// The start and the end of a file, which is all of most files.
pub(super) struct Sample {
    pub bytes: Vec<u8>,
    /// The same without colours and carriage returns.
    plain: Vec<u8>,
}

impl Sample {
    /// Reads a regular file.
    ///
    /// # Errors
    ///
    /// The environment's: it cannot be read.
    pub fn of(path: &Path) -> io::Result<Self> {
        let (mut file, mut bytes) = (File::open(path)?, Vec::new());
        if 2 * SAMPLE_BYTES < file.metadata()?.len() {
            let mut lines = BufReader::new(&mut file);
            lines.by_ref().take(SAMPLE_BYTES).read_to_end(&mut bytes)?;
            // Only whole lines are joined, so that each keeps the form of its format.
            lines.by_ref().take(SAMPLE_BYTES).read_until(b'\n', &mut bytes)?;
            lines.seek(SeekFrom::End(-(SAMPLE_BYTES as i64)))?;
            lines.skip_until(b'\n')?;
            lines.take(SAMPLE_BYTES).read_to_end(&mut bytes)?;
        } else {
            file.take(2 * SAMPLE_BYTES).read_to_end(&mut bytes)?;
        }
        let plain = compiled(r"\x1b\[[0-9;]*m|\r").replace_all(&bytes, b"").into_owned();
        Ok(Self { bytes, plain })
    }

    /// What patrolint wrote there; `None` if the file is somebody else's, or if somebody has made it their own.
    pub fn kind(&self) -> Option<OutputKind> {
        if self.is_capture() {
            Some(OutputKind::Capture)
        } else if self.report_form().is_some() {
            Some(OutputKind::Report)
        } else if self.begins(&[BASELINE_START]) {
            Some(OutputKind::Baseline)
        } else if self.begins(&[CONFIGURATION_START]) && !compiled(PLAIN_PASSWORD).is_match(&self.plain) {
            Some(OutputKind::Configuration)
        } else if self.begins(&REFERENCE_STARTS) || self.is_term() || self.is_rule_template() {
            Some(OutputKind::Reference)
        } else {
            None
        }
    }

    /// The form, if the file is a report.
    pub fn report_form(&self) -> Option<ReportForm> {
        report_form(&self.plain)
    }

    /// Whether it is an archive as `capture` writes it, which has its description among the first files.
    fn is_capture(&self) -> bool {
        let Ok(unpacked) = StreamingDecoder::new(self.bytes.as_slice()) else { return false };
        let mut start = Vec::new();
        // An archive that is cut off still shows what it was.
        let _ = unpacked.take(64 << 10).read_to_end(&mut start);
        memchr::memmem::find(&start, b"\"patrolint_capture\"").is_some()
    }

    fn begins(&self, starts: &[&str]) -> bool {
        compiled(&format!(r"\A({})", starts.join("|"))).is_match(&self.plain)
    }

    /// Whether it is the glossary's definition of a term, which stands below a list of its names.
    fn is_term(&self) -> bool {
        let text = String::from_utf8_lossy(&self.plain);
        let Some((heading, _)) = text.split_once("\n  ") else { return false };
        heading.split(", ").all(|name| glossary::names().any(|known| known == name))
    }

    /// Whether it is a page of `rules new` that nobody has edited yet.
    fn is_rule_template(&self) -> bool {
        let text = String::from_utf8_lossy(&self.plain);
        let field = |name: &str| text.lines().find_map(|line| line.strip_prefix(name)).unwrap_or_default();
        text == rule_template(field("code: "), field("slug: "))
    }
}

/// The page that `rules new` writes.
pub(super) fn rule_template(code: &str, slug: &str) -> String {
    include_str!("rules/new.md").replace("CODE", code).replace("SLUG", slug)
}
