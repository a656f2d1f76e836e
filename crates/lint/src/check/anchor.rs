//! The file to which a CI service attaches a finding.
//!
//! The services require a path for every finding, but a finding can be in a key of the DCS, in an archive, or nowhere.

use patrolint_formats::input::files::checkout::DiskFile;
use patrolint_model::source_map::{Position, Source};
use patrolint_model::syntax::tree::Span;

use crate::check::Report;
use crate::check::list::{Entry, file_name, is_file};

/// The folder of the paths that are made up for inputs that are no files of the repository.
const PLACEHOLDERS: &str = "not-in-repository";

/// A place in a file.
#[derive(Clone, Debug)]
pub(crate) struct Anchor {
    /// The file.
    pub file: AnchorFile,
    /// Where it begins.
    pub begin: Position,
    /// One past the last character.
    pub end: Position,
    /// Whether it is the very place of the finding. Otherwise it is only the file that the finding was read from.
    pub is_exact: bool,
}

/// The file of an [`Anchor`].
#[derive(Clone, Debug)]
pub(crate) enum AnchorFile {
    /// A path relative to the top of the repository.
    Inside(String),
    /// An absolute path.
    Outside(String),
    /// There is no file. The name is that of the input, and may be empty.
    Absent(String),
}

impl Anchor {
    /// The anchor of a finding, or of an input that cannot be read.
    pub fn of(report: &Report<'_>, entry: &Entry<'_>) -> Self {
        match entry.span {
            Some(span) => Self::of_span(report, span),
            None if entry.file.is_empty() => Self::of_cluster(report),
            None => Self::of_input(report, &entry.file),
        }
    }

    /// The anchor of a place in any text.
    pub fn of_span(report: &Report<'_>, span: Span) -> Self {
        let source = report.snapshot.sources.get(span.source);
        match disk_file(report, &source.name) {
            Some(file) if !file.is_packed => Self {
                file: AnchorFile::of(file),
                begin: source.position(span.start),
                end: source.position(span.end.max(span.start)),
                is_exact: true,
            },
            _ => Self::of_source(report, source),
        }
    }

    /// The anchor of a whole input, or of a passage in one.
    pub fn of_input(report: &Report<'_>, name: &str) -> Self {
        let (file, line) = report.snapshot.sources.file_of(name);
        match disk_file(report, file) {
            Some(found) => {
                let (is_exact, line) = if found.is_packed { (false, 1) } else { (true, line) };
                Self { is_exact, ..Self::at(AnchorFile::of(found), line) }
            }
            None => Self::at(AnchorFile::Absent(name.to_owned()), 1),
        }
    }

    fn of_source(report: &Report<'_>, source: &Source) -> Self {
        match Self::of_input(report, source.read_from().unwrap_or(&source.name)) {
            Self { file: AnchorFile::Absent(_), .. } => Self::at(AnchorFile::Absent(source.name.clone()), 1),
            anchor => Self { is_exact: false, ..anchor },
        }
    }

    /// A finding without a place is about the cluster. Of several clusters, it is not known which file shows that one.
    fn of_cluster(report: &Report<'_>) -> Self {
        let snapshot = report.snapshot;
        let of_state = snapshot.sources.iter().find_map(|(_, source)| source.read_from());
        let name = of_state.or_else(|| Some(snapshot.read.first()?.name.as_str()));
        let has_one_subject = snapshot.clusters.len() == 1 || snapshot.read.len() == 1;
        match name.filter(|_| has_one_subject).map(|name| Self::of_input(report, name)) {
            None | Some(Self { file: AnchorFile::Absent(_), .. }) => Self::at(AnchorFile::Absent(String::new()), 1),
            Some(anchor) => Self { is_exact: false, ..anchor },
        }
    }

    fn at(file: AnchorFile, line: usize) -> Self {
        let place = Position { line, column: 1 };
        Self { file, begin: place, end: place, is_exact: false }
    }

    /// Whether the service shows the finding's own line.
    pub fn is_line_of_repository(&self) -> bool {
        self.is_exact && matches!(self.file, AnchorFile::Inside(_))
    }

    /// A relative path, which is made up if the repository has no such file.
    pub fn relative_path(&self) -> String {
        let name = match &self.file {
            AnchorFile::Inside(path) => return path.clone(),
            AnchorFile::Absent(name) if name.is_empty() => "cluster",
            AnchorFile::Absent(name) if name == "-" => "standard-input",
            AnchorFile::Outside(name) | AnchorFile::Absent(name) => name,
        };
        let parts = name.split(['/', ':']).filter(|part| !["", ".", ".."].contains(part));
        std::iter::once(PLACEHOLDERS).chain(parts).collect::<Vec<_>>().join("/")
    }

    /// The path for the programs that also take an absolute one.
    pub fn path(&self) -> String {
        match &self.file {
            AnchorFile::Outside(path) => path.clone(),
            _ => self.relative_path(),
        }
    }
}

impl AnchorFile {
    fn of(DiskFile { path, .. }: DiskFile) -> Self {
        if path.starts_with('/') { Self::Outside(path) } else { Self::Inside(path) }
    }
}

/// The message of an entry with its real place, for a service that shows it somewhere else.
pub(crate) fn message_with_place(entry: &Entry<'_>) -> String {
    match entry.file.as_ref() {
        "" => entry.message.clone(),
        "-" => format!("standard input, line {}: {}", entry.begin.line, entry.message),
        name if is_file(name) && entry.span.is_some() => format!("{name}:{}: {}", entry.begin.line, entry.message),
        name => format!("{name}: {}", entry.message),
    }
}

fn disk_file(report: &Report<'_>, name: &str) -> Option<DiskFile> {
    if !is_file(name) || name == "-" {
        return None;
    }
    match &report.checkout {
        Some(checkout) => checkout.files.get(file_name(name).as_ref()).cloned(),
        // The library opens no file, so it takes the names that it was given for paths.
        None => Some(DiskFile { path: file_name(name).into_owned(), is_packed: false }),
    }
}
