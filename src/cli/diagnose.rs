//! `patrolint diagnose`

use std::io::BufRead;

use clap::Args;

use crate::analysis::Analysis;
use crate::cli::input_options::ClusterChoice;
use crate::cli::output_options::{DetailOptions, OutputOptions};
use crate::cli::what_if_options::SetOption;
use crate::cli::{Exit, Failure};
use crate::diagnosis::Reader;
use crate::input::source_map::one_line;
use crate::input::{RawFile, Unread, offline};
use crate::report::covered::CoveredReport;
use crate::report::format::Report;

#[derive(Debug, Args)]
#[command(after_help = AFTER_HELP)]
pub struct Arguments {
    /// Files or directories: logs of any node, pasted sessions, whole tickets, tables, configurations; - is standard input
    #[arg(value_name = "PATH", required = true)]
    paths: Vec<String>,

    /// Also list every line that counts, of all nodes, in order of time
    #[arg(long)]
    timeline: bool,

    #[command(flatten)]
    choice: ClusterChoice,

    #[command(flatten)]
    set: SetOption,

    #[command(flatten)]
    output: OutputOptions,

    #[command(flatten)]
    detail: DetailOptions,
}

const AFTER_HELP: &str = "\
Exit codes:
  0  nothing failed
  1  something failed, and its cause is found
  2  wrong usage, or an input that cannot be read or parsed
  3  undetermined: something failed, and the input does not show why; or a log has errors that nothing explains

Examples:
  patrolint diagnose ticket.txt
  patrolint diagnose pg1.log pg2.log pg3.log
  journalctl -u patroni --since '1 hour ago' | patrolint diagnose -";

/// Finds what failed and why, and prints it.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let mut reader = Reader::default();
    let mut stream = |name: &str, source: &mut dyn BufRead| reader.read(name, source).map(drop);
    let files = offline::read_with(&arguments.paths, Some(&mut stream))?;
    let refused = |file: &RawFile| match &file.unread {
        Some(Unread::Failed(reason)) => Some(Failure::new(format!("cannot read {}: {reason}", one_line(&file.name)))),
        _ => None,
    };
    let unread: Vec<Failure> = files.iter().filter_map(refused).collect();
    unread.iter().for_each(Failure::print);
    let choice = &arguments.choice;
    let options = choice.options(choice.given()?);
    let mut diagnosis = Analysis::diagnose_with(
        reader,
        files,
        options,
        &[arguments.set.facts.clone(), choice.facts()].concat(),
        choice.budget(),
    )?;
    diagnosis.has_timeline = arguments.timeline;
    diagnosis.left_out.iter().for_each(|reason| Failure::new(reason.clone()).print());
    let report = CoveredReport::without_snapshot(Report::Diagnosis(Box::new(diagnosis)));
    let exit = if unread.is_empty() { Exit::of(&report, None) } else { Exit::Failed };
    arguments.output.deliver(&arguments.output.answer(&report, arguments.detail.detail(), exit)?)
}

impl Arguments {
    /// Where and how it is printed.
    pub fn output(&self) -> &OutputOptions {
        &self.output
    }
}
