//! Where the report goes and how it looks.

use std::ffi::OsString;
use std::io::{self, IsTerminal, Write};
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Arg, Args, ValueEnum};

use patrolint_answer::document::terminal::{Detail, Look};
use patrolint_answer::format::Format;
use patrolint_answer::monitoring;
use patrolint_answer::monitoring::{Labels, Service};
use patrolint_answer::verdict::codes::{Exit, State};
use patrolint_evidence::snapshot::Snapshot;
use patrolint_formats::own_output::{MarkStyle, NO_REPORT, OwnOutput};
use patrolint_output::frame::CoveredReport;
use patrolint_output::quorum;
use patrolint_output::report::Report;
use patrolint_output::write::write_failure;
use patrolint_plans::script;

use crate::cli::Failure;
use crate::cli::destination::{Destination, DestinationParser};
use crate::cli::earlier_output::EarlierOutput;
use crate::cli::earlier_plan::EarlierPlan;
use crate::cli::files::{has_content, is_standard_output_empty_file, replace, replace_with};
use crate::cli::overwrite::RunFiles;

/// Options of every command that prints a report.
#[derive(Debug, Args)]
#[command(next_help_heading = "Output")]
pub struct OutputOptions {
    /// Output format.
    ///
    /// The default is the format that the extension of -o implies, or else text.
    #[arg(short, long, value_name = "FORMAT", value_parser = one_of(&[Format::Text, Format::Json, Format::Markdown, Format::Html]))]
    format: Option<Format>,

    /// Print JSON; short for --format json
    #[arg(long, conflicts_with = "format")]
    json: bool,

    /// Write to a file; its extension sets the format.
    ///
    /// The extensions are .html, .md, .json, .jsonl, .yaml, .yml, .sarif, .svg, .mmd, .prom and .sh, if the command has
    /// that format. --format overrides the extension. FORMAT=FILE writes an additional report, and can be repeated. The
    /// file - is standard output. Only an empty file or an earlier output of patrolint is replaced.
    #[arg(short, long = "output", value_name = "[FORMAT=]FILE", value_parser = DestinationParser)]
    outputs: Vec<Destination>,

    /// Fail unless the JSON has this version of its schema.
    ///
    /// The commands check, diff, report and rules have version 2. The others have version 1.
    #[arg(long, hide = true, value_name = "NUMBER")]
    schema_version: Option<u32>,

    #[command(flatten)]
    color: ColorOption,
}

/// How much of a report people want to read.
#[derive(Clone, Copy, Debug, Args)]
#[command(next_help_heading = "Output")]
pub struct DetailOptions {
    /// Print only the result
    #[arg(short, long, conflicts_with = "verbose")]
    quiet: bool,

    /// Also print the evidence and the details
    #[arg(short, long)]
    verbose: bool,
}

/// Where output goes.
#[derive(Debug, Args)]
#[command(next_help_heading = "Output")]
pub struct FileOption {
    /// Write to this file instead of standard output
    #[arg(short, long, value_name = "FILE")]
    pub(super) output: Option<String>,
}

/// When colours are used.
#[derive(Clone, Copy, Debug, Args)]
#[command(next_help_heading = "Output")]
pub struct ColorOption {
    /// When to use colours
    #[arg(long = "color", value_enum, value_name = "WHEN", default_value_t = Color::Auto)]
    when: Color,
}

/// When colours are used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Color {
    /// On a terminal, unless NO_COLOR is set
    Auto,
    /// Also in files and pipes
    Always,
    /// Never
    Never,
}

/// The formats of a list of findings: an attribute for `mut_arg`.
pub fn with_all_but_yaml(format: Arg) -> Arg {
    format.value_parser(one_of(&[
        Format::Text,
        Format::Json,
        Format::Concise,
        Format::JsonLines,
        Format::Markdown,
        Format::Html,
        Format::Sarif,
        Format::Github,
        Format::Gitlab,
        Format::Junit,
        Format::Checkstyle,
        Format::Nagios,
        Format::Prometheus,
    ]))
}

/// The formats of a command whose answer monitoring systems take, too: an attribute for `mut_arg`.
pub fn with_monitoring(format: Arg) -> Arg {
    format.value_parser(one_of(&[
        Format::Text,
        Format::Json,
        Format::JsonLines,
        Format::Markdown,
        Format::Html,
        Format::Svg,
        Format::Mermaid,
        Format::Nagios,
        Format::Prometheus,
    ]))
}

/// The formats of a cluster at a glance: an attribute for `mut_arg`.
pub fn with_pictures(format: Arg) -> Arg {
    format.value_parser(one_of(&[
        Format::Text,
        Format::Json,
        Format::Markdown,
        Format::Html,
        Format::Svg,
        Format::Mermaid,
    ]))
}

/// The formats of the status: an attribute for `mut_arg`.
pub fn with_status(format: Arg) -> Arg {
    use Format::{Html, Json, Markdown, Nagios, Prometheus, Text};
    format.value_parser(one_of(&[Text, Json, Markdown, Html, Nagios, Prometheus]))
}

/// The formats of a plain list: an attribute for `mut_arg`.
pub fn with_text_and_json(format: Arg) -> Arg {
    format.value_parser(one_of(&[Format::Text, Format::Json]))
}

/// The formats of a plan: an attribute for `mut_arg`.
pub fn with_script(format: Arg) -> Arg {
    format.value_parser(one_of(&[Format::Text, Format::Json, Format::Markdown, Format::Html, Format::Shell]))
}

/// The formats of a command that prints YAML: an attribute for `mut_arg`.
pub fn with_yaml(format: Arg) -> Arg {
    format.value_parser(one_of(&[Format::Text, Format::Json, Format::Yaml]))
}

fn one_of(formats: &'static [Format]) -> impl TypedValueParser<Value = Format> {
    PossibleValuesParser::new(formats.iter().map(possible_value)).try_map(|text| text.parse::<Format>())
}

fn possible_value(format: &Format) -> PossibleValue {
    PossibleValue::new(format.name()).help(match format {
        Format::Text => "Plain text",
        Format::Json => "JSON with a versioned schema",
        Format::Concise => "One line for each finding",
        Format::JsonLines => "One line of JSON per finding, or per cluster with --fleet",
        Format::Yaml => "One YAML document per node",
        Format::Markdown => "For a ticket, a comment, or a CI job summary",
        Format::Html => "One self-contained page",
        Format::Svg => "Only the diagrams",
        Format::Mermaid => "The diagrams as Mermaid source",
        Format::Sarif => "SARIF 2.1.0, for code scanning services and editors",
        Format::Github => "Annotations of a GitHub workflow",
        Format::Gitlab => "GitLab's code quality report",
        Format::Junit => "JUnit XML, for CI test reports",
        Format::Checkstyle => "Checkstyle's XML",
        Format::Shell => "A script that checks before each step; it changes nothing without --execute",
        Format::Nagios => "The output and the exit code of a Nagios plugin",
        Format::Prometheus => "Metrics for the textfile collector of Prometheus' node exporter",
        _ => unreachable!("every format of this version is listed above"),
    })
}

/// What tells the metrics of a run from those of other runs.
#[derive(Clone, Debug, Default)]
pub struct Series {
    /// The cluster, as far as the options name it.
    pub scope: String,
    /// The command and its question.
    pub labels: Labels,
}

/// The output of a command.
pub struct Answer {
    /// What standard output gets.
    pub out: Vec<u8>,
    /// What each file gets.
    files: Vec<(String, Vec<u8>)>,
    /// The exit code.
    pub exit: Exit,
    /// The exit code that a report for people would have.
    pub verdict: Exit,
    /// The answer without what changes all the time, such as positions.
    pub essence: String,
}

impl Answer {
    /// Writes the files, after it has moved aside an earlier plan that may still be needed.
    ///
    /// # Errors
    ///
    /// The environment's: one cannot be written.
    pub fn write_files(&self) -> Result<(), Failure> {
        EarlierPlan::in_files(&self.files)?.make_room()?;
        self.files.iter().try_for_each(|(name, bytes)| write_file(name, bytes))
    }
}

impl OutputOptions {
    /// The format that decides about exit codes and headings.
    pub fn format(&self) -> Format {
        let implied = || self.outputs.iter().find_map(|output| output.implied_format);
        self.explicit_format().or_else(implied).unwrap_or(Format::Text)
    }

    fn explicit_format(&self) -> Option<Format> {
        self.format.or(self.json.then_some(Format::Json))
    }

    /// Warns about each file of `-o` that will probably not contain what the user expects.
    pub fn warn_about_file_names(&self) {
        for output in &self.outputs {
            if let Some(warning) = output.warning(self.explicit_format()) {
                warning.warn();
            }
        }
    }

    /// Whether any output has one of these formats.
    pub fn writes(&self, formats: &[Format]) -> bool {
        self.destinations().any(|(format, _)| formats.contains(&format))
    }

    /// Writes a report into memory, in each format that an option names.
    ///
    /// # Errors
    ///
    /// The user's: there is no such format of this report, or several are to go to standard output.
    pub fn answer(&self, report: &CoveredReport<'_>, detail: Detail, verdict: Exit) -> Result<Answer, Failure> {
        let written = self.each(|format, file, bytes| self.write(report, format, file, detail, bytes))?;
        let exit = match self.format() {
            Format::Nagios => Exit::of_state(report.assessment().state()),
            _ => verdict,
        };
        Ok(Answer { exit, verdict, essence: essence(report, verdict), ..written })
    }

    /// Runs what writes JSON Lines while it works, if these are wanted, and then writes its summary in the other formats.
    ///
    /// # Errors
    ///
    /// Those of [`Self::answer`] and [`Self::deliver`].
    pub fn stream(
        &self,
        detail: Detail,
        run: impl FnOnce(Option<&mut dyn Write>) -> io::Result<(Report<'static>, Exit)>,
    ) -> Result<Exit, Failure> {
        let summary = |report: Report<'_>| {
            let report = &CoveredReport::without_snapshot(report);
            self.each(|format, file, bytes| {
                if format == Format::JsonLines { Ok(()) } else { self.write(report, format, file, detail, bytes) }
            })
        };
        // A wrong format shows before the work.
        summary(Report::Fleet(Default::default()))?;
        let lines: Vec<&str> =
            self.destinations().filter(|(format, _)| *format == Format::JsonLines).map(|(_, file)| file).collect();
        let ran = match lines[..] {
            [] => run(None),
            [Destination::STDOUT] => run(Some(&mut io::stdout().lock())),
            [file] => replace_with(file, |file| run(Some(file))),
            _ => return Err(Failure::new("with --fleet, jsonl can be written to only one destination")),
        };
        match ran {
            Ok((report, exit)) => {
                let mut answer = Answer { exit, ..summary(report)? };
                answer.files.retain(|(_, bytes)| !bytes.is_empty());
                self.deliver(&answer)
            }
            // The rest of the fleet is not judged.
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(Exit::Unjudged),
            Err(error) => Err(Failure::new(format!("cannot write {}: {error}", lines.concat()))),
        }
    }

    /// Writes a report in one format.
    fn write(
        &self,
        report: &CoveredReport<'_>,
        format: Format,
        file: &str,
        detail: Detail,
        bytes: &mut Vec<u8>,
    ) -> Result<(), Failure> {
        if format == Format::Concise && !matches!(report.report, Report::Findings(_)) {
            return Err(not_concise());
        }
        if let (Some(wanted), Format::Json) = (self.schema_version, format)
            && wanted != report.schema_version()
        {
            return Err(Failure::new(format!("the JSON of this command has no schema version {wanted}")).with_help(
                format!("its version is {}; the changelog says what has changed", report.schema_version()),
            ));
        }
        report.write(format, self.color.look(file == Destination::STDOUT), detail, bytes)?;
        if let Some(style) = mark_style(&report.report, format)
            && is_saved(file)
        {
            style.append_to(bytes);
        }
        if self.schema_version.is_some() && format == Format::JsonLines {
            return Err(Failure::new("--schema-version does not apply to the format jsonl")
                .with_help("use --format json, or leave out --schema-version"));
        }
        Ok(())
    }

    /// Each format with its file.
    fn destinations(&self) -> impl Iterator<Item = (Format, &str)> {
        let is_elsewhere = self.outputs.iter().any(|output| output.format.is_none() || output.is_stdout());
        let explicit = self.explicit_format();
        let named = self.outputs.iter().map(move |output| {
            (output.format.or(explicit).or(output.implied_format).unwrap_or(Format::Text), output.file.as_str())
        });
        named.chain((!is_elsewhere).then_some((explicit.unwrap_or(Format::Text), Destination::STDOUT)))
    }

    /// Lets every output be written, and gathers what goes where.
    fn each(&self, write: impl Fn(Format, &str, &mut Vec<u8>) -> Result<(), Failure>) -> Result<Answer, Failure> {
        let mut answer = Answer {
            out: Vec::new(),
            files: Vec::new(),
            exit: Exit::Clean,
            verdict: Exit::Clean,
            essence: String::new(),
        };
        if 1 < self.outputs.iter().filter(|output| output.is_stdout()).count() {
            return Err(Failure::new("two reports cannot go to standard output")
                .with_help("name a file for all but one, such as --output sarif=patrolint.sarif"));
        }
        for (format, file) in self.destinations() {
            let mut bytes = Vec::new();
            write(format, file, &mut bytes)?;
            match file {
                Destination::STDOUT => answer.out = bytes,
                _ => answer.files.push((file.to_owned(), bytes)),
            }
        }
        Ok(answer)
    }

    /// Refuses a verdict for a monitoring system, which has one word for it, on what is left of an input.
    ///
    /// # Errors
    ///
    /// A problem of the input.
    pub fn need_whole(&self, snapshot: &Snapshot) -> Result<(), Failure> {
        match snapshot.problems.iter().find(|problem| !problem.is_partial()) {
            Some(problem) if self.format().is_monitoring() => Err(problem.clone().into()),
            _ => Ok(()),
        }
    }

    /// Writes the report and gives the exit code.
    ///
    /// # Errors
    ///
    /// The environment's: a file or standard output cannot be written. A reader that went away is none.
    pub fn deliver(&self, answer: &Answer) -> Result<Exit, Failure> {
        answer.write_files()?;
        print(&answer.out)?;
        Ok(answer.exit)
    }

    /// What the programs that read the reports get in place of one. No earlier report stays.
    pub fn failure_answer(&self, failure: &Failure, series: &Series) -> Option<Answer> {
        let written = self.each(|format, _, bytes| {
            *bytes = failure_in(format, failure, series);
            Ok(())
        });
        let mut answer = written.ok()?;
        for (file, bytes) in answer.files.iter_mut().filter(|(_, bytes)| bytes.is_empty()) {
            *bytes = in_place_of_report(file, failure, series).unwrap_or_default();
        }
        // An empty file would read as "nothing found".
        answer.files.retain(|(_, bytes)| !bytes.is_empty());
        Some(answer)
    }

    /// Reports a failure to the programs that read the reports, and gives the exit code.
    pub fn fail(&self, failure: &Failure, series: &Series, files: &RunFiles) -> Exit {
        if let Some(mut answer) = self.failure_answer(failure, series) {
            // The failure may be that one of the files must not be written.
            let allowed = files.report_files();
            answer.files.retain(|(file, _)| allowed.contains(&file.as_str()));
            leave_notices(&answer.files);
            let _ = print(&answer.out);
        }
        match self.format() {
            Format::Nagios => Exit::of_state(State::Unknown),
            _ => failure.exit,
        }
    }
}

impl DetailOptions {
    /// How much is printed.
    pub fn detail(self) -> Detail {
        match (self.quiet, self.verbose) {
            (true, _) => Detail::Brief,
            (false, false) => Detail::Usual,
            (false, true) => Detail::Full,
        }
    }
}

impl FileOption {
    /// Writes the whole output.
    ///
    /// # Errors
    ///
    /// The environment's: the file or standard output cannot be written. A reader that went away is none.
    pub fn deliver(&self, output: &[u8]) -> Result<(), Failure> {
        match self.output.as_deref() {
            None | Some(Destination::STDOUT) => print(output),
            Some(name) => {
                if name.parse::<Format>().is_ok() {
                    Failure::new(format!("-o takes a file name, so the output goes to the file ./{name}")).warn();
                }
                write_file(name, output)
            }
        }
    }

    /// Writes a text for people, which gets its mark if it is saved.
    ///
    /// # Errors
    ///
    /// Those of [`Self::deliver`].
    pub fn deliver_text(&self, mut text: Vec<u8>) -> Result<(), Failure> {
        if is_saved(self.output.as_deref().unwrap_or(Destination::STDOUT)) {
            MarkStyle::Text.append_to(&mut text);
        }
        self.deliver(&text)
    }

    /// The file, if it has content already.
    pub fn existing(&self) -> Option<&str> {
        self.output.as_deref().filter(|file| !self.is_stdout() && has_content(file))
    }

    /// Whether it goes to standard output.
    pub fn is_stdout(&self) -> bool {
        self.output.as_deref().is_none_or(|name| name == Destination::STDOUT)
    }
}

/// Answers a wrong command line, and gives the exit code.
///
/// For Nagios the usual 2 would mean that the cluster is critical. Source: the plugin development guidelines, return codes.
pub fn fail_usage(arguments: &[OsString], error: &clap::Error) -> Exit {
    // The details stay out of the reason, because they quote arguments, which may hold a password.
    let reason = format!("wrong command line: {}", error.kind().as_str().unwrap_or("run it in a shell to see why"));
    let failure = Failure::new(reason);
    let with_notice = |file: &str| Some((file.to_owned(), in_place_of_report(file, &failure, &Series::default())?));
    leave_notices(&Vec::from_iter(RunFiles::of_words(arguments).report_files().into_iter().filter_map(with_notice)));
    let options = arguments.iter().map(|it| it.to_string_lossy().to_ascii_lowercase()).take_while(|it| it != "--");
    let options: Vec<String> = options.collect();
    let asks_for = |name: &str| {
        options.iter().any(|option| matches!(option.strip_suffix(name), Some("--format=" | "-f" | "-f=")))
            || options.windows(2).any(|pair| pair == ["--format", name] || pair == ["-f", name])
    };
    let (format, exit) = if asks_for("nagios") {
        (Format::Nagios, Exit::of_state(State::Unknown))
    } else if asks_for("json") && options.get(1).is_some_and(|command| command == "plan") {
        // Programs rely on a failure document if a task lacks its operand.
        (Format::Json, Exit::Failed)
    } else {
        return Exit::Failed;
    };
    // Nagios shows only standard output.
    let _ = print(&failure_in(format, &failure, &Series::default()));
    exit
}

/// Writes what a failed run leaves in place of its reports. If an earlier plan cannot be moved aside, all files stay.
fn leave_notices(files: &[(String, Vec<u8>)]) {
    if let Err(failure) = EarlierPlan::in_files(files).and_then(|earlier| earlier.make_room_for_failure()) {
        return failure.warn();
    }
    for (file, notice) in files {
        // Standard error has the reason already when the notice cannot be written either.
        let _ = replace(file, notice);
    }
}

/// A failure in this format. It is empty if the format has no way to express one.
fn failure_in(format: Format, failure: &Failure, series: &Series) -> Vec<u8> {
    let mut bytes = Vec::new();
    let written = if format == Format::Prometheus {
        let mut service = Service::failed(series.scope.clone(), series.labels.clone(), &failure.message);
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        service.metrics.push(monitoring::timestamp(now.as_secs()));
        monitoring::write_prometheus(&service, &mut bytes)
    } else {
        write_failure(&failure.message, failure.help.as_deref(), format, &mut bytes)
    };
    written.expect("writing to memory does not fail");
    bytes
}

/// What replaces the earlier report in a file after a failure; `None` if the file holds no report.
///
/// The file is not removed, because the next report is to get its owner and its mode.
fn in_place_of_report(file: &str, failure: &Failure, series: &Series) -> Option<Vec<u8>> {
    if !has_content(file) {
        return None;
    }
    Some(match EarlierOutput::read(Path::new(file)).ok()?.form()? {
        OwnOutput::Script => script::without_steps(NO_REPORT, 2, "").into_bytes(),
        OwnOutput::Json => failure_in(Format::Json, failure, series),
        OwnOutput::Nagios => failure_in(Format::Nagios, failure, series),
        OwnOutput::Prometheus => failure_in(Format::Prometheus, failure, series),
        OwnOutput::Report | OwnOutput::EmptyList => format!("{NO_REPORT}\n").into_bytes(),
        OwnOutput::Baseline | OwnOutput::Configuration | OwnOutput::Reference => return None,
    })
}

/// The mark that a format for people needs to be recognised later. The formats for programs have theirs anyway.
fn mark_style(report: &Report<'_>, format: Format) -> Option<MarkStyle> {
    match (format, report) {
        (Format::Text | Format::Yaml, Report::Configuration(_)) => Some(MarkStyle::Yaml),
        (Format::Text, _) => Some(MarkStyle::Text),
        (Format::Markdown, _) => Some(MarkStyle::Markdown),
        _ => None,
    }
}

/// Whether an output becomes the whole of a regular file, by `-o FILE` or by `> FILE`. A screen or a pipe needs no mark.
fn is_saved(file: &str) -> bool {
    if file == Destination::STDOUT {
        return is_standard_output_empty_file();
    }
    std::fs::symlink_metadata(file).map_or(true, |metadata| metadata.is_file())
}

fn not_concise() -> Failure {
    Failure::new("this report cannot be written as concise")
        .with_help("only check has this format, and not with --fleet")
}

fn write_file(name: &str, bytes: &[u8]) -> Result<(), Failure> {
    replace(name, bytes).map_err(|error| Failure::new(format!("cannot write {name}: {error}")))
}

impl ColorOption {
    /// How text is laid out where it goes.
    pub fn look(self, is_stdout: bool) -> Look {
        let is_terminal = is_stdout && io::stdout().is_terminal();
        let is_set = |name: &str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        let is_dumb = std::env::var_os("TERM").is_some_and(|term| term == "dumb");
        let color = match self.when {
            Color::Auto => is_terminal && !is_set("NO_COLOR") && !is_dumb,
            Color::Always => true,
            Color::Never => false,
        };
        let width = is_terminal.then(terminal_size::terminal_size).flatten().map(|(width, _)| usize::from(width.0));
        Look::new(color, width.or_else(columns_variable))
    }
}

/// How errors and warnings are laid out.
pub(super) fn stderr_look() -> Look {
    let width = terminal_size::terminal_size_of(io::stderr()).map(|(width, _)| usize::from(width.0));
    Look::new(false, width.or_else(columns_variable))
}

fn columns_variable() -> Option<usize> {
    std::env::var("COLUMNS").ok()?.parse().ok().filter(|columns| *columns > 0)
}

/// Writes to standard output. A reader that went away, as `head` does, has read what it wanted.
///
/// # Errors
///
/// The environment's: standard output cannot be written.
pub(super) fn print(bytes: &[u8]) -> Result<(), Failure> {
    let mut stdout = io::stdout().lock();
    match stdout.write_all(bytes).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(Failure::new(format!("cannot write to standard output: {error}")))
        }
        _ => Ok(()),
    }
}

/// An answer without what changes all the time, such as positions.
fn essence(answer: &CoveredReport<'_>, verdict: Exit) -> String {
    let of_report = match &answer.report {
        Report::Status(status) => return status.essence(),
        Report::Findings(report) => {
            report.findings.iter().map(|finding| format!("{} {}\n", finding.code, finding.message)).collect()
        }
        Report::Prediction(report) => {
            let evaluation = &report.prediction.evaluation;
            let because: Vec<_> = evaluation.gates.iter().map(|gate| (gate.verdict, gate.reached)).collect();
            format!("{:?} {:?} {because:?}", report.prediction.verdict, evaluation.winners)
        }
        Report::Releases(report) => {
            format!("{:?}", report.groups.iter().map(|group| &group.outcome).collect::<Vec<_>>())
        }
        Report::Quorum(report) => {
            let service = quorum::monitoring::service(report, State::Unknown);
            format!("{:?} {} {:?}", report.situation.leader, service.summary, service.details)
        }
        // They are read once.
        Report::Change(_)
        | Report::Configuration(_)
        | Report::Diagnosis(_)
        | Report::Plan(_)
        | Report::Overview(_)
        | Report::Fleet(_)
        | Report::Chapters(_)
        | Report::Rules(_) => String::new(),
    };
    format!("{verdict:?} {} {of_report}", answer.coverage.gaps().len())
}
