//! `patrolint report`

use clap::Args;

use crate::analysis::Analysis;
use crate::cli::check::CheckedOptions;
use crate::cli::output_options::{DetailOptions, OutputOptions};
use crate::cli::{Exit, Failure};
use crate::evidence::WholeLogs;
use crate::input::offline::Entries;
use crate::rules::causes::pages::CausePages;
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
    let mut input = arguments.checked.selected(&judge, None);
    // A `.gitignore` usually excludes logs, which the diagnosis needs.
    input.selection.entries = Entries::All;
    let mut files = input.files()?;
    let diagnosis = Analysis::diagnose_with(
        WholeLogs::default(),
        &CausePages::builtin(),
        files.clone(),
        input.choice.options(judge.given),
        &input.facts(),
        input.choice.budget(),
    );
    diagnosis.iter().for_each(|it| Survey::excuse_logs(&mut files, it));
    let analysis = input.snapshot_of(files, None).map(|(snapshot, _)| judge.analysis(snapshot));
    let survey = Survey::new(analysis, diagnosis.ok())?;
    let report = survey.covered_report();
    let exit = report.assessment().exit(None);
    let exit = survey.analysis.as_ref().map_or(exit, |it| exit.of_input(it.snapshot()));
    arguments.output.deliver(&arguments.output.answer(&report, arguments.detail.detail(), exit)?)
}
