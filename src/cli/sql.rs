//! `patrolint sql`

use clap::Args;

use crate::cli::output_options::FileOption;
use crate::cli::{Exit, Failure};
use crate::model::postgresql::queries;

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
