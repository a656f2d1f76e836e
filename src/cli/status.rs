//! `patrolint status`

#[cfg(feature = "online")]
use std::time::Duration;

use clap::Args;

use patrolint_incidents::status::questions::status_of;

use crate::cli::check::CheckedOptions;
use crate::cli::output_options::{Answer, DetailOptions, OutputOptions, Series, with_status};
#[cfg(feature = "online")]
use crate::cli::sql_options::SqlDefault;
use patrolint_plans::restore::recovery::restorable_since;

#[cfg(feature = "online")]
use crate::cli::watch::WatchOption;
#[cfg(feature = "online")]
use patrolint_answer::format::Format;
use patrolint_answer::monitoring::command_label;
use patrolint_answer::verdict::codes::Exit;
use patrolint_output::frame::CoveredReport;
use patrolint_output::report::Report;

use crate::cli::Failure;

/// The answer comes within ten seconds, of which the last is for the rules.
#[cfg(feature = "online")]
const READING_TIME: Duration = Duration::from_secs(9);

#[derive(Debug, Args)]
#[command(mut_arg("format", with_status))]
pub struct Arguments {
    #[command(flatten)]
    checked: CheckedOptions,

    /// Report OK only if every PostgreSQL check ran on every member
    #[arg(long, help_heading = "Input")]
    strict: bool,

    #[cfg(feature = "online")]
    #[command(flatten)]
    watch: WatchOption,

    #[command(flatten)]
    pub output: OutputOptions,

    #[command(flatten)]
    detail: DetailOptions,
}

/// Prints the status once, or with --watch whenever it changes.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let checked = arguments.checked();
    #[cfg(feature = "online")]
    return arguments
        .watch
        .run(&checked.input, &arguments.output, command_label("status"), || arguments.answer(&checked));
    #[cfg(not(feature = "online"))]
    return arguments.output.deliver(&arguments.answer(&checked)?);
}

impl Arguments {
    /// The series of its metrics.
    pub fn series(&self) -> Series {
        self.checked().input.series(command_label("status"))
    }

    /// The options with the defaults of this command.
    fn checked(&self) -> CheckedOptions {
        #[cfg_attr(not(feature = "online"), expect(unused_mut, reason = "only live clusters have defaults"))]
        let mut checked = self.checked.clone();
        #[cfg(feature = "online")]
        {
            checked.input.online.online |= checked.input.paths.is_empty();
            checked.input.take_cluster_name();

            (checked.input.reads_recent_logs, checked.input.time_limit) = (true, Some(READING_TIME));
            checked.input.online.sql.default = SqlDefault::Watched;
            if self.output.writes(&[Format::Nagios, Format::Prometheus]) {
                checked.input.online.hosts.use_for_monitoring();
            }
        }
        checked
    }

    fn answer(&self, checked: &CheckedOptions) -> Result<Answer, Failure> {
        let judge = checked.judge(None)?;
        let analysis = judge.analysis(checked.evidence(&judge).load()?);
        self.output.need_whole(analysis.snapshot())?;
        let mut status = status_of(&analysis, &analysis.check()).map_err(|error| checked.input.failure(error))?;
        status.restorable_since = restorable_since(analysis.cluster()?);
        checked.input.warn_if_only_configuration(analysis.snapshot());
        if self.strict {
            status.coverage.insist(analysis.cluster()?);
        }
        let report = CoveredReport::without_snapshot(Report::Status(Box::new(status)));
        let exit = report.assessment().exit(None);
        self.output.answer(&report, self.detail.detail(), exit.of_input(analysis.snapshot()))
    }
}
