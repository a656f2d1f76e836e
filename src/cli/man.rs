//! `patrolint man`

use std::path::{Path, PathBuf};

use clap::{Args, Command, CommandFactory};
use clap_mangen::Man;

use patrolint_answer::verdict::codes::Exit;

use crate::cli::earlier_output::OutputKind;
use crate::cli::files::replace;
use crate::cli::output_options::print;
use crate::cli::overwrite::RunFiles;
use crate::cli::{CommandLine, Failure, help};

#[derive(Debug, Args)]
pub struct Arguments {
    /// Write a page for each command to this directory.
    ///
    /// Without it, the main page is printed.
    #[arg(value_name = "DIR")]
    folder: Option<PathBuf>,
}

/// Writes the pages.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let mut command = CommandLine::command().disable_help_subcommand(true);
    command.build();
    match &arguments.folder {
        None => print(&page(&command).1)?,
        Some(folder) => write(&command, folder)?,
    }
    Ok(Exit::Clean)
}

fn write(command: &Command, folder: &Path) -> Result<(), Failure> {
    let (name, text) = page(command);
    let file = folder.join(name).to_string_lossy().into_owned();
    RunFiles::default().check_file(&file, OutputKind::Reference)?;
    std::fs::create_dir_all(folder)
        .and_then(|()| replace(&file, &text))
        .map_err(|error| Failure::new(format!("cannot write to {}: {error}", folder.display())))?;
    command.get_subcommands().try_for_each(|below| write(below, folder))
}

/// Its file name and its text.
fn page(command: &Command) -> (String, Vec<u8>) {
    let (page, mut text) =
        (Man::new(command.clone()).source(concat!("patrolint ", env!("CARGO_PKG_VERSION"))), Vec::new());
    page.render(&mut text).expect("memory can be written");
    text.extend(help::manual_sections(command).into_bytes());
    (page.get_filename(), text)
}
