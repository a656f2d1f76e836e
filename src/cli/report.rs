//! `patrolint report`

use clap::Args;

use patrolint_incidents::diagnose::diagnose_logs;

use crate::cli::check::CheckedOptions;
#[cfg(feature = "online")]
use crate::cli::input_options::InputOptions;
use crate::cli::input_options::report_problems;
use crate::cli::output_options::{DetailOptions, OutputOptions};
#[cfg(feature = "online")]
use crate::cli::sql_options::SqlDefault;
use patrolint_answer::verdict::codes::Exit;

use crate::cli::Failure;
use crate::survey::Survey;

#[derive(Debug, Args)]
pub struct Arguments {
    #[command(flatten)]
    checked: CheckedOptions,

    #[command(flatten)]
    pub output: OutputOptions,

    #[command(flatten)]
    detail: DetailOptions,
}

/// Answers every question that needs no argument.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let judge = arguments.checked.judge(None)?;
    let input = arguments.checked.evidence(&judge);
    #[cfg(feature = "online")]
    let input = {
        let mut input = InputOptions { reads_recent_logs: true, ..input };
        if input.online.from_site {
            input.online.sql.default = SqlDefault::Watched;
        }
        input
    };
    let analysis = judge.analysis(input.load_with_logs()?);
    let (analysis, diagnosis) = diagnose_logs(analysis, judge.causes.as_ref(), &input.facts());
    let mut survey = Survey::new(analysis, diagnosis);
    survey.analysis.iter().try_for_each(|analysis| report_problems(analysis.snapshot()))?;
    let diagnosis = survey.diagnosis.take();
    let report = survey.covered_report_with(diagnosis);
    let exit = report.assessment().exit(None);
    let exit = survey.analysis.as_ref().map_or(exit, |it| exit.of_input(it.snapshot()));
    arguments.output.deliver(&arguments.output.answer(&report, arguments.detail.detail(), exit)?)
}
