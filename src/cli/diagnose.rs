//! `patrolint diagnose`

#[cfg(feature = "online")]
mod live;

use clap::{Args, ValueEnum};

#[cfg(feature = "online")]
use crate::cli::diagnose::live::LiveOptions;
use patrolint_answer::phrase::counted;
use patrolint_answer::verdict::codes::Exit;
use patrolint_evidence::snapshot::node::Given;
use patrolint_formats::input::{RawFile, Unread, files};
use patrolint_incidents::diagnose::diagnose_logs;
use patrolint_incidents::loading;
use patrolint_logs::message::masking::Redaction;
use patrolint_logs::options::{LogOptions, TimeBound};
use patrolint_model::source_map::one_line;
use patrolint_output::frame::CoveredReport;
use patrolint_output::report::Report;

use crate::cli::Failure;
use crate::cli::files::leave_out_standard_output;
use crate::cli::input_options::{ClusterChoice, PostgresOption, TimeOption};
use crate::cli::judge::Judge;
use crate::cli::online_hint::OnlineHint;
use crate::cli::output_options::{DetailOptions, OutputOptions};
use crate::cli::rule_options::RuleOptions;
use crate::cli::settings_options::{Found, SettingsOptions};
use crate::cli::what_if_options::SetOption;

#[derive(Debug, Args)]
pub struct Arguments {
    /// Logs, tickets, captures, or directories.
    ///
    /// Pasted terminal sessions, patronictl tables and configuration files work too. The path - is standard input.
    #[arg(value_name = "PATH")]
    paths: Vec<String>,

    /// Also list the events of all members in order
    #[arg(long)]
    timeline: bool,

    /// Show only the incident with this number, in full
    #[arg(long, value_name = "N")]
    incident: Option<usize>,

    /// Start at this time: '2026-11-23 02:59', or 2h.
    ///
    /// An earlier failure is still shown if it had not ended by then. A duration counts back from the last log line. With --online, it counts back from now, and the default is 2h.
    #[arg(long, value_name = "TIME")]
    since: Option<TimeBound>,

    /// Ignore events after this time
    #[arg(long, value_name = "TIME")]
    until: Option<TimeBound>,

    /// How much to mask in lines that match no known message
    #[arg(long, value_name = "HOW", default_value = "standard")]
    redact: RedactOption,

    #[command(flatten)]
    choice: ClusterChoice,

    #[command(flatten)]
    set: SetOption,

    #[command(flatten)]
    postgres: PostgresOption,

    #[command(flatten)]
    time: TimeOption,

    #[cfg(feature = "online")]
    #[command(flatten)]
    live: LiveOptions,

    #[command(flatten)]
    rules: RuleOptions,

    #[command(flatten)]
    pub output: OutputOptions,

    #[command(flatten)]
    detail: DetailOptions,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum RedactOption {
    /// Anything that looks like a secret, and the secrets in the configuration
    Standard,
    /// Every unknown word, as in a capture
    Strict,
}

/// Finds what failed and why, and prints it.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    #[cfg(feature = "online")]
    let captured = arguments.live.capture(arguments.choice.scope.as_deref(), arguments.since)?;
    #[cfg(not(feature = "online"))]
    let captured: Option<Vec<RawFile>> = None;
    if captured.is_none() && arguments.paths.is_empty() {
        return Err(Failure::new("no logs were given")
            .with_help("to read files, name logs, a ticket, a capture, a directory, or - for standard input")
            .suggesting(OnlineHint::default()));
    }
    // The verdict on a running cluster is that of `status`, which follows the settings.
    let settings = match captured {
        Some(_) => SettingsOptions::default().find(&[], arguments.time.now)?,
        None => Found::default(),
    };
    // A capture is cut to the period already, by the clock of each host.
    let since = arguments.since.filter(|_| captured.is_none());
    let redaction = match arguments.redact {
        RedactOption::Standard => Redaction::Standard,
        RedactOption::Strict => Redaction::Strict,
    };
    let logs = LogOptions { since, until: arguments.until, redaction };
    let mut files = files::read(&arguments.paths)?;
    leave_out_standard_output(&mut files);
    #[cfg(feature = "online")]
    if let (None, Some(path)) = (&captured, arguments.live.configuration.path()) {
        files.extend(files::read_configuration(path)?);
    }
    #[cfg(feature = "online")]
    let live_configuration =
        arguments.live.configuration.path().filter(|_| captured.is_some()).map(patrolint_model::syntax::shell::quoted);
    #[cfg(not(feature = "online"))]
    let (live_configuration, context) = (None, None);
    #[cfg(feature = "online")]
    let context = arguments.live.online.kubernetes.context();
    files.extend(captured.into_iter().flatten());
    let refused = |file: &RawFile| match &file.unread {
        Some(Unread::Failed(reason)) => Some(Failure::new(format!("cannot read {}: {reason}", one_line(&file.name)))),
        _ => None,
    };
    let unread: Vec<Failure> = files.iter().filter_map(refused).collect();
    unread.iter().for_each(Failure::print);
    let choice = &arguments.choice;
    let given = Given { postgres: arguments.postgres.postgres_version, now: arguments.time.now, ..choice.given()? };
    let options = choice.options(given);
    #[cfg(feature = "online")]
    let options = crate::Options { scope: arguments.live.online.kubernetes.scope().or(options.scope), ..options };
    let judge = Judge::new(settings, &arguments.rules, given)?;
    let facts = [arguments.set.facts.clone(), choice.facts()].concat();
    let analysis = judge
        .before_diagnosis(loading::load_with_logs(files, logs, &options, choice.budget())?)
        .with_live_configuration(live_configuration, context)
        .assuming(&facts)?;
    let (_, mut diagnosis) = diagnose_logs(analysis, judge.causes.as_ref(), &facts);
    let count = diagnosis.diagnosis.incidents.len();
    if let Some(number) = arguments.incident.filter(|number| !(1..=count).contains(number)) {
        return Err(Failure::new(format!("there is no incident {number}"))
            .with_help(format!("the input has {}", counted(count, "incident"))));
    }
    diagnosis.opened = arguments.incident;
    diagnosis.has_timeline = arguments.timeline;
    diagnosis.left_out.iter().for_each(|reason| Failure::new(reason.clone()).print());
    let report = CoveredReport::without_snapshot(Report::Diagnosis(Box::new(diagnosis)));
    let exit = if unread.is_empty() { report.assessment().exit(None) } else { Exit::Failed };
    arguments.output.deliver(&arguments.output.answer(&report, arguments.detail.detail(), exit)?)
}
