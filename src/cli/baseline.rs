//! `patrolint baseline`

use clap::Args;

use patrolint_answer::verdict::codes::Exit;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_lint::findings::suppression::baseline::Baseline;

use crate::cli::Failure;
use crate::cli::check::CheckedOptions;
use crate::cli::output_options::FileOption;
use crate::cli::rule_options::SelectOptions;
use crate::cli::settings_options::real_folder;

#[derive(Debug, Args)]
pub struct Arguments {
    #[command(flatten)]
    checked: CheckedOptions,

    #[command(flatten)]
    select: SelectOptions,

    /// Print JSON, which is the default
    #[arg(long, help_heading = "Output")]
    json: bool,

    #[command(flatten)]
    file: FileOption,
}

/// Writes the findings of the input as a baseline.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let judge = arguments.checked.judge(Some(Baseline::default()))?.selecting(&arguments.select)?;
    let inputs = judge.found.settings.inputs.clone();
    let analysis = judge.analysis(arguments.checked.selected(&judge, None).load()?);
    // What cannot be read has no findings here, and would be reported later.
    let exit = Exit::Clean.of_input(analysis.snapshot());
    if let Some(file) = arguments.file.existing()
        && let Some(reason) = unreadable_part(analysis.snapshot(), exit)
    {
        return Err(Failure::new(format!("{file} was not replaced, because {reason}"))
            .with_help("correct or leave out that input, and run the command again"));
    }
    let folder = arguments.file.output.as_deref().filter(|_| !arguments.file.is_stdout()).and_then(real_folder);
    let baseline =
        Baseline::to_store(&analysis.check().findings, &analysis.snapshot().sources, &inputs, folder.as_deref());
    let text = format!("{:#}\n", serde_json::to_value(&baseline).expect("it is plain data"));
    arguments.file.deliver(text.as_bytes())?;
    Ok(exit)
}

/// Why a new baseline would lack findings that the earlier one may have accepted.
fn unreadable_part(snapshot: &Snapshot, exit: Exit) -> Option<String> {
    if exit == Exit::Failed {
        return Some("part of the input cannot be read".to_owned());
    }
    // A syntax error is a finding, and hides all other findings of its file.
    let error = snapshot.configurations.iter().find_map(|configuration| configuration.error.as_ref())?;
    Some(format!("{} has a syntax error", snapshot.sources.get(error.span.source).name))
}
