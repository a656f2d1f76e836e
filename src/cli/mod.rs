//! The command line: arguments in, exit code out, one file per subcommand. No analysis here.

mod analysis_options;
mod baseline;
#[cfg(feature = "online")]
mod capture;
mod check;
#[cfg(feature = "online")]
mod collection;
mod completions;
mod configuration_options;
mod debug_log;
mod destination;
mod diagnose;
mod diff;
mod earlier_output;
mod earlier_plan;
mod explain;
mod files;
mod fix_options;
mod fleet_options;
mod help;
mod hints;
#[cfg(feature = "online")]
mod init;
mod input_options;
#[cfg(target_os = "linux")]
mod interrupt;
mod judge;
#[cfg(feature = "online")]
mod kubernetes_options;
mod lsp;
mod lsp_transport;
mod man;
mod online_hint;
#[cfg(feature = "online")]
mod online_options;
mod operands;
mod output_options;
mod overwrite;
mod plan;
#[cfg(feature = "online")]
mod precedence;
mod predict;
mod quorum;
mod report;
mod rule_options;
mod rule_template;
mod rules;
mod schema;
#[cfg(feature = "online")]
mod seconds;
mod selection;
mod settings_options;
mod show;
#[cfg(feature = "online")]
mod site;
#[cfg(feature = "online")]
mod spinner;
mod sql;
#[cfg(feature = "online")]
mod sql_options;
#[cfg(feature = "online")]
mod ssh_options;
mod status;
#[cfg(feature = "online")]
mod ticket_options;
#[cfg(feature = "online")]
mod wait;
#[cfg(feature = "online")]
mod watch;
mod way_in;
mod what_if_options;

use std::ffi::OsString;
use std::io::{self, Write};
use std::sync::LazyLock;

use clap::error::ErrorKind;
use clap::{ArgMatches, Args, CommandFactory, FromArgMatches, Parser, Subcommand};

use patrolint_answer::document::terminal::printable;
use patrolint_answer::verdict::codes::Exit;
use patrolint_model::postgresql::parameter::KNOWN_MAJORS;
use patrolint_model::secrets::prose;
use patrolint_model::version::{KNOWN_RELEASES, PatroniVersion};

use crate::cli::online_hint::OnlineHint;
use crate::cli::output_options::{OutputOptions, Series, stderr_look};
use crate::cli::overwrite::RunFiles;

/// Runs the command line and returns how it went. Errors are printed to standard error.
pub fn run(arguments: impl IntoIterator<Item = OsString>) -> Exit {
    let given = plan::word_order::with_task_first(arguments.into_iter().collect());
    let (arguments, files, site_failure) = match parse(&given) {
        Ok(parsed) => parsed,
        Err(error) => {
            let error = match error.kind() {
                ErrorKind::DisplayVersion => error,
                ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
                    help::requested_by(&given).unwrap_or(error)
                }
                _ => hints::without_passwords(hints::with_hint(error, CommandLine::command(), &given), &given),
            };
            // There is no place to report that help or a usage error cannot be printed.
            let _ = error.print();
            return if error.use_stderr() { output_options::fail_usage(&given, &error) } else { Exit::Clean };
        }
    };
    debug_log::start();
    #[cfg(target_os = "linux")]
    interrupt::end_children_on_signal();
    let command = arguments.command;
    let outcome = files.check().and_then(|()| {
        if let Some(output) = command.output() {
            output.warn_about_file_names();
        }
        site_failure.map_or_else(|| command.run(), Err)
    });
    outcome.unwrap_or_else(|failure| {
        failure.print();
        command.output().map_or(failure.exit, |output| output.fail(&failure, &command.series(), &files))
    })
}

/// The command line with the options that `init` has saved. If those cannot be chosen, the reason comes with it, for the command's output.
fn parse(given: &[OsString]) -> Result<(CommandLine, RunFiles, Option<Failure>), clap::Error> {
    let mut definition = CommandLine::command();
    let strict = definition.try_get_matches_from_mut(given);
    #[cfg(feature = "online")]
    let saved = match &strict {
        Ok(matches) => precedence::saved_options(&definition, matches),
        // An option such as --ssh-timeout can need one that is saved.
        Err(error) if error.kind() == ErrorKind::MissingRequiredArgument => {
            let matches = CommandLine::command().ignore_errors(true).try_get_matches_from(given)?;
            precedence::saved_options(&definition, &matches)
        }
        Err(_) => Ok(Vec::new()),
    };
    #[cfg(feature = "online")]
    let (matches, site_failure) = match saved {
        Ok(saved) if saved.is_empty() => (strict?, None),
        Ok(saved) => {
            let (options, rest) = given.split_at(given.iter().position(|word| word == "--").unwrap_or(given.len()));
            (definition.try_get_matches_from_mut([options, &saved, rest].concat())?, None)
        }
        Err(failure) => (strict?, Some(failure)),
    };
    #[cfg(not(feature = "online"))]
    let (matches, site_failure) = (strict?, None);
    let arguments = CommandLine::from_arg_matches(&matches).map_err(|error| error.format(&mut definition))?;
    Ok((arguments, RunFiles::of(&definition, &matches), site_failure))
}

/// Check Patroni clusters, predict failovers and explain incidents
#[derive(Debug, Parser)]
#[command(name = "patrolint", version, long_version = long_version(), arg_required_else_help = true)]
pub struct CommandLine {
    #[command(subcommand)]
    command: Command,
}

/// The version, the releases that are judged, and what this build can read.
fn long_version() -> &'static str {
    static TEXT: LazyLock<String> = LazyLock::new(|| {
        let features = [
            ("online", cfg!(feature = "online")),
            ("etcd-grpc", cfg!(feature = "etcd-grpc")),
            ("kubernetes", cfg!(feature = "kubernetes")),
            ("zookeeper", cfg!(feature = "zookeeper")),
        ];
        let features = features.map(|(name, is_on)| format!("{}{name}", if is_on { '+' } else { '-' })).join(" ");
        let ((oldest, newest), (first, last)) =
            ((KNOWN_RELEASES[0], PatroniVersion::newest()), KNOWN_MAJORS.into_inner());
        format!(
            "{}\nPatroni {oldest} to {newest}, PostgreSQL {first} to {last}\nfeatures: {features}",
            env!("CARGO_PKG_VERSION")
        )
    });
    &TEXT
}

/// The subcommands. Their options are described to clap when they are the selected ones: to describe all takes a
/// good part of a cold start.
macro_rules! commands {
    ($(#[doc = $about:literal] $(#[cfg($condition:meta)])? $name:literal $variant:ident($module:ident),)*) => {
        #[derive(Debug)]
        enum Command {
            $(#[doc = $about] $(#[cfg($condition)])? $variant(Box<$module::Arguments>),)*
        }

        impl Command {
            fn run(&self) -> Result<Exit, Failure> {
                match self {
                    $($(#[cfg($condition)])? Self::$variant(arguments) => $module::run(arguments),)*
                }
            }
        }

        impl FromArgMatches for Command {
            fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
                match matches.subcommand() {
                    $($(#[cfg($condition)])? Some(($name, matches)) => {
                        $module::Arguments::from_arg_matches(matches).map(Box::new).map(Self::$variant)
                    })*
                    _ => Err(clap::Error::new(ErrorKind::MissingSubcommand)),
                }
            }

            fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
                Self::from_arg_matches(matches).map(|command| *self = command)
            }
        }

        impl Subcommand for Command {
            fn augment_subcommands(parent: clap::Command) -> clap::Command {
                $($(#[cfg($condition)])?
                let parent = {
                    let command = clap::Command::new($name).about($about.trim_start());
                    // The doc comments of groups of options are not what the command is about.
                    parent.subcommand(command.defer(|command| {
                        in_any_case($module::Arguments::augment_args(command).about($about.trim_start()).long_about(None))
                    }))
                };)*
                parent
            }

            fn augment_subcommands_for_update(parent: clap::Command) -> clap::Command {
                Self::augment_subcommands(parent)
            }

            fn has_subcommand(name: &str) -> bool {
                Self::augment_subcommands(clap::Command::default()).find_subcommand(name).is_some()
            }
        }
    };
}

/// Lets every option take its values in upper and lower case.
fn in_any_case(command: clap::Command) -> clap::Command {
    let with_any_case = |argument: clap::Arg| {
        let takes_values = argument.get_action().takes_values();
        argument.ignore_case(takes_values)
    };
    command.mut_args(with_any_case).mut_subcommands(in_any_case)
}

commands! {
    /// Show whether a cluster is healthy and could fail over
    "status" Status(status),
    /// Set up a cluster once, so that the other commands need no options
    #[cfg(feature = "online")]
    "init" Init(init),
    /// Find problems in configuration files and in the cluster state
    "check" Check(check),
    /// Predict what Patroni would do on a switchover or a failure
    "predict" Predict(predict),
    /// Plan maintenance, with a go or no-go and the steps in order
    "plan" Plan(plan),
    /// Wait until a live cluster reaches a given state
    #[cfg(feature = "online")]
    "wait" Wait(wait),
    /// Find the root cause of an incident in logs or a support ticket
    "diagnose" Diagnose(diagnose),
    /// Show what a configuration change would do
    "diff" Diff(diff),
    /// Show how many members can fail without downtime or data loss
    "quorum" Quorum(quorum),
    /// Write a full cluster report (HTML, Markdown or text)
    "report" Report(report),
    /// Show the cluster or a node's effective configuration
    "show" Show(show),
    /// Save the state of a live cluster in one file, without secrets
    #[cfg(feature = "online")]
    "capture" Capture(capture),
    /// Print a read-only psql script that collects facts about PostgreSQL
    "sql" Sql(sql),
    /// Explain a rule, a configuration key, a term or a log message
    "explain" Explain(explain),
    /// List or search the rules
    "rules" Rules(rules),
    /// Record the current findings, so that check reports only new ones
    "baseline" Baseline(baseline),
    /// Print a JSON Schema of Patroni's configuration, for editors
    "schema" Schema(schema),
    /// Print a completion script for a shell
    "completions" Completions(completions),
    /// Write the manual pages
    "man" Man(man),
    /// Run the language server, which shows findings in your editor
    "lsp" Lsp(lsp),
}

impl Command {
    /// The series under which a failure goes to a monitoring system.
    fn series(&self) -> Series {
        match self {
            Self::Check(arguments) => arguments.series(),
            Self::Predict(arguments) => arguments.series(),
            Self::Quorum(arguments) => arguments.series(),
            Self::Status(arguments) => arguments.series(),
            _ => Series::default(),
        }
    }

    /// The options of a command that prints a report, which gets a failure in its place; the others fail on standard error alone.
    fn output(&self) -> Option<&OutputOptions> {
        match self {
            Self::Check(arguments) => Some(&arguments.output),
            Self::Predict(arguments) => Some(arguments.output()),
            Self::Plan(arguments) => Some(arguments.output()),
            Self::Quorum(arguments) => Some(&arguments.output),
            Self::Diagnose(arguments) => Some(&arguments.output),
            Self::Diff(arguments) => Some(&arguments.output),
            Self::Show(arguments) => Some(arguments.output()),
            Self::Rules(arguments) => Some(&arguments.output),
            Self::Report(arguments) => Some(&arguments.output),
            Self::Status(arguments) => Some(&arguments.output),
            Self::Man(_)
            | Self::Lsp(_)
            | Self::Baseline(_)
            | Self::Explain(_)
            | Self::Schema(_)
            | Self::Sql(_)
            | Self::Completions(_) => None,
            #[cfg(feature = "online")]
            Self::Capture(_) | Self::Init(_) | Self::Wait(_) => None,
        }
    }
}

/// Why a command cannot do its work: wrong usage, or an input or output that does not work.
#[derive(Debug)]
pub struct Failure {
    message: String,
    help: Option<String>,
    exit: Exit,
}

impl Failure {
    /// A message in lower case without a final period, which names the thing that does not work.
    ///
    /// It can repeat an argument, so the password of a login in it is masked.
    pub fn new(message: impl Into<String>) -> Self {
        Self { message: prose::mask_logins(&message.into()), help: None, exit: Exit::Failed }
    }

    /// Like [`Self::new`], where the command works and the input lacks what the answer needs: exit code 3.
    pub fn unjudged(message: impl Into<String>) -> Self {
        Self { exit: Exit::Unjudged, ..Self::new(message) }
    }

    /// Adds what to do.
    pub fn with_help(self, help: impl Into<String>) -> Self {
        Self { help: Some(help.into()), ..self }
    }

    /// Suggests the user's command with `--online`, before any other help.
    fn suggesting(self, hint: OnlineHint) -> Self {
        if !cfg!(feature = "online") {
            return self;
        }
        let lines: Vec<String> = [hint.text()].into_iter().chain(self.help).collect();
        Self { help: Some(lines.join("\n")), ..self }
    }

    /// Prints `error: …` and, if there is one, `help: …` to standard error.
    pub fn print(&self) {
        self.print_as("error");
    }

    /// Prints `warning: …` for what does not stop the work.
    pub fn warn(&self) {
        self.print_as("warning");
    }

    fn print_as(&self, kind: &str) {
        let look = stderr_look();
        let mut text = String::new();
        for line in format!("{kind}: {}", printable(&self.message)).lines() {
            text.push_str(&look.wrap("", &" ".repeat(kind.len() + 2), line));
        }
        for (index, line) in printable(self.help.as_deref().unwrap_or_default()).lines().enumerate() {
            let lead = if index == 0 { "help: " } else { "      " };
            // An indented line is a command, which must stay in one piece.
            if line.starts_with(' ') {
                text.push_str(&format!("{lead}{line}\n"));
            } else {
                text.push_str(&look.wrap(lead, "      ", line));
            }
        }
        // There is no place to report that standard error cannot be written.
        let _ = io::stderr().write_all(text.as_bytes());
    }
}

impl std::fmt::Display for Failure {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(&self.message)
    }
}

impl<E: miette::Diagnostic> From<E> for Failure {
    fn from(error: E) -> Self {
        Self { help: error.help().map(|help| help.to_string()), ..Self::new(error.to_string()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_and_option_is_documented() {
        fn check(command: &clap::Command) {
            assert!(command.get_about().is_some(), "{} has no description", command.get_name());
            for argument in command.get_arguments() {
                let name = format!("{} {}", command.get_name(), argument.get_id());
                let help = argument.get_help().unwrap_or_else(|| panic!("{name} has no help")).to_string();
                assert!(help.chars().next().is_some_and(char::is_uppercase), "{name}: {help}");
                assert!(!help.ends_with('.'), "{name}: {help}");
            }
            command.get_subcommands().for_each(check);
        }
        let mut command = CommandLine::command();
        command.build();
        command.clone().debug_assert();
        check(&command);
    }
}
