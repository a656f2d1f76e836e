//! The one place that decides whether a command may write to a file that exists.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use clap::{ArgMatches, Command};

use patrolint_formats::input::files;

use crate::cli::Failure;
use crate::cli::destination::Destination;
use crate::cli::earlier_output::{EarlierOutput, OutputKind};
use crate::cli::files::{check_name, is_same_file, is_standard_input};

/// What the help calls the value of an argument that is a path.
const PATH_VALUE_NAMES: [&str; 6] = ["PATH", "FILE", "DIR", "PLAN", "BEFORE", "AFTER"];

/// The files that a command line reads and writes.
#[derive(Debug, Default)]
pub(super) struct RunFiles {
    inputs: Vec<PathBuf>,
    outputs: Vec<(String, OutputKind)>,
}

impl RunFiles {
    /// Collects the files from the parsed arguments, so that no command and no option can be forgotten.
    pub fn of(command: &Command, matches: &ArgMatches) -> Self {
        Self::of_subcommand(command, matches, matches.subcommand_name().unwrap_or_default())
    }

    /// `top_name` is the first word of the command, such as `plan` in `plan reboot`.
    fn of_subcommand(command: &Command, matches: &ArgMatches, top_name: &str) -> Self {
        if let Some((name, below)) = matches.subcommand() {
            let subcommand = command.find_subcommand(name).expect("it has been parsed");
            return Self::of_subcommand(subcommand, below, top_name);
        }
        let kind = match command.get_name() {
            _ if top_name == "plan" => OutputKind::Plan,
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
        let is_plan = arguments.get(1).is_some_and(|command| command == "plan");
        let kind = if is_plan { OutputKind::Plan } else { OutputKind::Report };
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
            files.outputs.push((Destination::split(&value).1.to_owned(), kind));
        }
        files
    }

    /// Checks all outputs. Nothing has been read or written yet.
    ///
    /// # Errors
    ///
    /// The user's: an output would destroy a file, or cannot be written.
    pub fn check(&self) -> Result<(), Failure> {
        for (file, kind) in &self.outputs {
            // If this showed only when the file is written, the outputs before it would be replaced already.
            check_name(file)
                .map_err(|error| Failure::new(format!("cannot write {file}: {}", files::reason(&error))))?;
            self.check_file(file, *kind)?;
        }
        Ok(())
    }

    /// The outputs to which a report may be written.
    pub fn report_files(&self) -> Vec<&str> {
        let is_report =
            |kind: &OutputKind| matches!(kind, OutputKind::Report | OutputKind::Plan | OutputKind::Configuration);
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
        let help = if self.is_input(Path::new(file)) {
            "choose another name for the output; patrolint has not changed this file"
        } else {
            "choose another name for the output, or delete the file if you no longer need it"
        };
        Err(Failure::new(format!("cannot write {file}: {reason}")).with_help(help))
    }

    /// Why the file must stay as it is.
    fn obstacle(&self, path: &Path, kind: OutputKind) -> Option<String> {
        if kind != OutputKind::Capture && self.saves_capture_to(path) {
            return Some("this command also saves its capture there".to_owned());
        }
        // A new file, a device and a pipe hold nothing that could be lost.
        let metadata = fs::metadata(path).ok().filter(fs::Metadata::is_file)?;
        if self.is_input(path) {
            return Some("it is an input of this command".to_owned());
        }
        // The writer refuses a link, or appends if it is the system's, such as /dev/stdout.
        if metadata.len() == 0 || path.is_symlink() {
            return None;
        }
        let earlier = match EarlierOutput::read(path) {
            Ok(earlier) => earlier,
            Err(error) => return Some(format!("it exists and cannot be read ({})", files::reason(&error))),
        };
        match earlier.kind() {
            // A report can be made again, so any command may replace it.
            Some(earlier) if earlier == kind || earlier == OutputKind::Report => None,
            Some(earlier) => Some(format!("it holds {}", earlier.name())),
            None if earlier.is_empty() => None,
            None => Some("patrolint did not write it, or it was changed since".to_owned()),
        }
    }

    fn is_input(&self, path: &Path) -> bool {
        self.inputs.iter().any(|input| is_same_file(input, path)) || is_standard_input(path)
    }

    fn saves_capture_to(&self, path: &Path) -> bool {
        let absolute = |path: &Path| std::path::absolute(path).ok();
        let mut captures = self.outputs.iter().filter(|(_, kind)| *kind == OutputKind::Capture);
        let is_device = fs::metadata(path).is_ok_and(|metadata| !metadata.is_file());
        !is_device && captures.any(|(file, _)| absolute(Path::new(file)) == absolute(path))
    }
}
