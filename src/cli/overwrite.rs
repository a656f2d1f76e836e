//! The one place that decides whether a command may write to a file that exists.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use clap::{ArgMatches, Command};

use crate::cli::Failure;
use crate::cli::destination::Destination;
use crate::cli::earlier_output::{OutputKind, Sample};
use crate::cli::files::{is_same_file, is_standard_input};
use crate::input::offline;
use crate::input::{RawFile, has_timed_lines};
use crate::logs::file::FileLog;
use crate::logs::options::LogOptions;
use crate::model::config::schema::{COMMON_NAMES, Document, names_below};
use crate::parse::forms::problem::Problem;
use crate::parse::forms::{FileName, Vocabulary, identify, may_be_output};

/// What the help calls the value of an argument that is a path.
const PATH_VALUE_NAMES: [&str; 6] = ["PATH", "FILE", "DIR", "PLAN", "BEFORE", "AFTER"];

/// What `identify` calls the content in which it finds nothing of a configuration, a dump or a log.
const NEUTRAL_CONTENTS: [&str; 5] = ["text", "JSON", "an HTML page", "XML", "the error message of a command"];

/// The files that a command line reads and writes.
#[derive(Debug, Default)]
pub(super) struct RunFiles {
    inputs: Vec<PathBuf>,
    outputs: Vec<(String, OutputKind)>,
}

impl RunFiles {
    /// Collects the files from the parsed arguments, so that no command and no option can be forgotten.
    pub fn of(command: &Command, matches: &ArgMatches) -> Self {
        if let Some((name, below)) = matches.subcommand() {
            return Self::of(command.find_subcommand(name).expect("it has been parsed"), below);
        }
        let kind = match command.get_name() {
            "capture" => OutputKind::Capture,
            "baseline" => OutputKind::Baseline,
            "config" => OutputKind::Configuration,
            _ if matches.try_contains_id("outputs").is_ok_and(|is_given| is_given) => OutputKind::Report,
            _ => OutputKind::Reference,
        };
        let mut files = Self::default();
        for argument in command.get_arguments() {
            let id = argument.get_id().as_str();
            let values = matches.get_raw(id).into_iter().flatten().map(|value| value.to_string_lossy().into_owned());
            let value_name = argument.get_value_names().and_then(<[_]>::first).map_or("", |name| name.as_str());
            match id {
                "outputs" => {
                    let destinations = matches.get_many::<Destination>(id).into_iter().flatten();
                    files.outputs.extend(destinations.map(|destination| (destination.file.clone(), kind)));
                }
                "output" => files.outputs.extend(values.map(|file| (file, kind))),
                "save_capture" => files.outputs.extend(values.map(|file| (file, OutputKind::Capture))),
                _ if PATH_VALUE_NAMES.contains(&value_name) => files.inputs.extend(values.map(PathBuf::from)),
                _ => {}
            }
        }
        files.outputs.retain(|(file, _)| file != Destination::STDOUT);
        files
    }

    /// The same for a command line that cannot be parsed. Every word that `-o` does not take may be an input.
    pub fn of_words(arguments: &[OsString]) -> Self {
        let mut files = Self::default();
        // The first two words are the program and the command.
        let mut words = arguments.iter().skip(2).map(|word| word.to_string_lossy().into_owned());
        while let Some(word) = words.next() {
            let value = match word.strip_prefix("--output").or_else(|| word.strip_prefix("-o")) {
                Some("") => words.next().unwrap_or_default(),
                Some(joined) => joined.trim_start_matches('=').to_owned(),
                None => {
                    files.inputs.push(word.split_once('=').map_or(word.as_str(), |(_, value)| value).into());
                    continue;
                }
            };
            files.outputs.push((Destination::split(&value).1.to_owned(), OutputKind::Report));
        }
        files
    }

    /// Checks all outputs. Nothing has been read or written yet.
    ///
    /// # Errors
    ///
    /// The user's: an output would destroy a file.
    pub fn check(&self) -> Result<(), Failure> {
        self.outputs.iter().try_for_each(|(file, kind)| self.check_file(file, *kind))
    }

    /// The outputs to which a report may be written.
    pub fn report_files(&self) -> Vec<&str> {
        let is_report = |kind: &OutputKind| matches!(kind, OutputKind::Report | OutputKind::Configuration);
        let allowed =
            self.outputs.iter().filter(|(file, kind)| is_report(kind) && self.check_file(file, *kind).is_ok());
        allowed.map(|(file, _)| file.as_str()).collect()
    }

    /// Checks that output of this kind may be written to a file.
    ///
    /// # Errors
    ///
    /// The user's: it would destroy the file.
    pub fn check_file(&self, file: &str, kind: OutputKind) -> Result<(), Failure> {
        let Some(reason) = self.obstacle(Path::new(file), kind) else { return Ok(()) };
        Err(Failure::new(format!("cannot write {file}: {reason}"))
            .with_help("choose another name for the output; patrolint has not changed this file"))
    }

    /// Why the file must stay as it is.
    fn obstacle(&self, path: &Path, kind: OutputKind) -> Option<String> {
        if kind != OutputKind::Capture && self.saves_capture_to(path) {
            return Some("this command also saves its capture there".to_owned());
        }
        // A new file, a device and a pipe hold nothing that could be lost.
        let metadata = fs::metadata(path).ok().filter(fs::Metadata::is_file)?;
        if self.inputs.iter().any(|input| is_same_file(input, path)) || is_standard_input(&metadata) {
            return Some("it is an input of this command".to_owned());
        }
        // The writer refuses a link, or appends if it is the system's, such as /dev/stdout.
        if metadata.len() == 0 || path.is_symlink() {
            return None;
        }
        let sample = match Sample::of(path) {
            Ok(sample) => sample,
            Err(error) => return Some(format!("it exists and cannot be read ({})", offline::reason(&error))),
        };
        match sample.kind() {
            // A report can be made again, so any command may replace it.
            Some(earlier) if earlier == kind || earlier == OutputKind::Report => None,
            Some(earlier) => Some(format!("it holds {}", earlier.name())),
            None => {
                let is_input = self.is_in_input_folder(path);
                let content = user_content(path, sample).map(|content| format!("it is {content}"));
                content.or_else(|| is_input.then(|| "it is in a directory that this command reads".to_owned()))
            }
        }
    }

    fn saves_capture_to(&self, path: &Path) -> bool {
        let absolute = |path: &Path| std::path::absolute(path).ok();
        let mut captures = self.outputs.iter().filter(|(_, kind)| *kind == OutputKind::Capture);
        let is_device = fs::metadata(path).is_ok_and(|metadata| !metadata.is_file());
        !is_device && captures.any(|(file, _)| absolute(Path::new(file)) == absolute(path))
    }

    fn is_in_input_folder(&self, path: &Path) -> bool {
        let Ok(path) = path.canonicalize() else { return false };
        path.ancestors().any(|folder| self.inputs.iter().any(|input| is_same_file(input, folder)))
    }
}

/// What a file is, unless it is plain text, JSON or markup that no reader of patrolint would take.
///
/// Only what is known to be neutral counts as replaceable, because many inputs cannot be recognised outside their repository.
fn user_content(path: &Path, sample: Sample) -> Option<String> {
    const MAY_BE_INPUT: &str = "not an output of patrolint, and may be a configuration, a dump or a log";
    let name = path.to_string_lossy().into_owned();
    let is_of_ansible =
        path.canonicalize().is_ok_and(|path| path.iter().any(|it| it == "group_vars" || it == "host_vars"));
    let may_be_input = is_of_ansible || !may_be_output(FileName::of(&name, true)) || has_timed_lines(&sample.bytes);
    if FileLog::of_bytes(&name, &sample.bytes, LogOptions::default()).is_only_log() {
        return Some("a log".to_owned());
    }
    let [local, dynamic] = [Document::Local, Document::Dynamic].map(|document| names_below(document, &[]));
    let vocabulary = Vocabulary { local: &local, dynamic: &dynamic, common: &COMMON_NAMES };
    let file = RawFile { name, bytes: sample.bytes, named: true, ..RawFile::default() };
    let error = match identify(&file, vocabulary) {
        Ok(document) => return Some(document.form.into_owned()),
        Err(error) => error,
    };
    let is_neutral = match error.problem {
        Problem::Empty => return None,
        Problem::Unknown(content) => NEUTRAL_CONTENTS.contains(&content) && !error.is_known_form,
        _ => false,
    };
    (may_be_input || !is_neutral).then(|| MAY_BE_INPUT.to_owned())
}
