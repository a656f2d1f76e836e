//! `patrolint baseline`

use clap::Args;

use crate::cli::check::CheckedOptions;
use crate::cli::output_options::FileOption;
use crate::cli::{Exit, Failure};
use crate::rules::baseline::Baseline;

#[derive(Debug, Args)]
#[command(after_help = AFTER_HELP)]
pub struct Arguments {
    #[command(flatten)]
    checked: CheckedOptions,

    #[command(flatten)]
    file: FileOption,
}

const AFTER_HELP: &str = "\
A finding in the baseline stays known while its rule, its file and the values in its message are the same; lines may move.
Findings that comments or patrolint.yml allow are not part of it.

Examples:
  patrolint baseline -o patrolint-baseline.json .
  patrolint check --baseline patrolint-baseline.json .";

/// Writes the findings of the input as a baseline.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let analysis = arguments.checked.analysis(Some(Baseline::default()))?;
    let baseline = Baseline::of(&analysis.check().findings, &analysis.snapshot().sources);
    let text = format!("{:#}\n", serde_json::to_value(&baseline).expect("it is plain data"));
    arguments.file.deliver(text.as_bytes())?;
    // What cannot be read has no findings here, and would be reported later.
    Ok(Exit::Clean.of_input(analysis.snapshot()))
}
