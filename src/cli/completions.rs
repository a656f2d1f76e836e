//! `patrolint completions`

use clap::{Args, CommandFactory};
use clap_complete::Shell;

use patrolint_answer::verdict::codes::Exit;

use crate::cli::output_options::FileOption;
use crate::cli::{CommandLine, Failure};

#[derive(Debug, Args)]
pub struct Arguments {
    /// The shell: bash, zsh, fish, elvish or powershell
    #[arg(value_enum)]
    shell: Shell,

    #[command(flatten)]
    file: FileOption,
}

/// Prints the script.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let mut out = Vec::new();
    clap_complete::generate(arguments.shell, &mut CommandLine::command(), "patrolint", &mut out);
    arguments.file.deliver(&out)?;
    Ok(Exit::Clean)
}
