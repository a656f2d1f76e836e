//! `patrolint sql`

use clap::Args;

use patrolint_answer::verdict::codes::Exit;
use patrolint_model::postgresql::queries;

use crate::cli::Failure;
use crate::cli::output_options::FileOption;

#[derive(Debug, Args)]
pub struct Arguments {
    #[command(flatten)]
    file: FileOption,
}

/// Prints the script.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    arguments.file.deliver(queries::script().as_bytes())?;
    Ok(Exit::Clean)
}
