//! The value of `-o`: a file, and the format that its prefix or its extension asks for.

use std::ffi::OsStr;
use std::path::Path;

use clap::builder::{StringValueParser, TypedValueParser};
use clap::{Arg, Command};

use patrolint_answer::format::Format;

use crate::cli::Failure;

/// `.xml` is missing because it could be JUnit or Checkstyle.
const EXTENSIONS: [(&[&str], Format); 10] = [
    (&["html", "htm"], Format::Html),
    (&["md", "markdown"], Format::Markdown),
    (&["json"], Format::Json),
    (&["jsonl", "ndjson"], Format::JsonLines),
    (&["yaml", "yml"], Format::Yaml),
    (&["sarif"], Format::Sarif),
    (&["svg"], Format::Svg),
    (&["mmd"], Format::Mermaid),
    (&["prom"], Format::Prometheus),
    (&["sh"], Format::Shell),
];

/// Other extensions under which nobody expects plain text.
const MISLEADING_EXTENSIONS: [&str; 4] = ["xml", "pdf", "csv", "png"];

/// Where a report goes, and in which format.
#[derive(Clone, Debug)]
pub(super) struct Destination {
    /// The format of `FORMAT=FILE`, which overrides `--format`.
    pub format: Option<Format>,
    /// The format of the extension, if the command has it. `--format` overrides it.
    pub implied_format: Option<Format>,
    pub file: String,
}

impl Destination {
    pub const STDOUT: &str = "-";

    /// Splits `[FORMAT=]FILE`.
    pub fn split(text: &str) -> (Option<Format>, &str) {
        if let Some((name, file)) = text.split_once('=')
            && let Ok(format) = name.parse()
        {
            return (Some(format), file);
        }
        (None, text)
    }

    pub fn is_stdout(&self) -> bool {
        self.file == Self::STDOUT
    }

    /// A warning if the user probably meant something else.
    pub fn warning(&self, explicit_format: Option<Format>) -> Option<Failure> {
        let file = &self.file;
        if self.format.is_some() || self.implied_format.is_some() {
            return None;
        }
        if file.parse::<Format>().is_ok() {
            let warning = Failure::new(format!("-o takes a file name, so the output goes to the file ./{file}"));
            return Some(warning.with_help(format!("to choose the format, use --format {file}")));
        }
        let extension = extension(file)?;
        let is_misleading = format_of(&extension).is_some() || MISLEADING_EXTENSIONS.contains(&extension.as_str());
        (is_misleading && explicit_format.is_none()).then(|| {
            Failure::new(format!(
                "{file} is written as plain text, because .{extension} selects no format of this command"
            ))
            .with_help("choose a format with --format; -h lists the formats")
        })
    }
}

/// Parses a [`Destination`] with the formats that `--format` offers in the same command.
#[derive(Clone)]
pub(super) struct DestinationParser;

impl TypedValueParser for DestinationParser {
    type Value = Destination;

    fn parse_ref(&self, command: &Command, argument: Option<&Arg>, value: &OsStr) -> Result<Destination, clap::Error> {
        let text = StringValueParser::new().parse_ref(command, argument, value)?;
        if let (format @ Some(_), file) = Destination::split(&text) {
            return Ok(Destination { format, implied_format: None, file: file.to_owned() });
        }
        let mut offered =
            command.get_arguments().filter(|it| it.get_id() == "format").flat_map(Arg::get_possible_values);
        let implied = extension(&text).as_deref().and_then(format_of);
        let implied = implied.filter(|format| offered.any(|value| value.get_name() == format.name()));
        Ok(Destination { format: None, implied_format: implied, file: text })
    }
}

fn extension(file: &str) -> Option<String> {
    Some(Path::new(file).extension()?.to_str()?.to_ascii_lowercase())
}

fn format_of(extension: &str) -> Option<Format> {
    EXTENSIONS.iter().find(|(extensions, _)| extensions.contains(&extension)).map(|(_, format)| *format)
}
