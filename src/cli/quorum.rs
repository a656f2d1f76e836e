//! `patrolint quorum`

use clap::Args;

use crate::analysis::{Analysis, AnalysisError};
use crate::cli::fleet_options::{FleetOptions, Job};
use crate::cli::input_options::{InputOptions, TimeOption};
use crate::cli::output_options::{Answer, DetailOptions, OutputOptions, Series, with_monitoring};
#[cfg(feature = "online")]
use crate::cli::watch::WatchOption;
use crate::cli::{Exit, Failure};
use crate::decision::quorum::Site;
use crate::evidence::node::Given;
use crate::report::format::Report;
use crate::report::monitoring::command_label;

#[derive(Debug, Args)]
#[command(after_help = AFTER_HELP, mut_arg("format", with_monitoring))]
pub struct Arguments {
    /// Exit with 1 unless automatic failover and writes survive the loss of any so many members
    #[arg(long, value_name = "NUMBER", help_heading = "Requirement")]
    require: Option<usize>,

    /// Members that are lost together, as NAME=NODE,NODE; may be repeated. With --require their loss has to be survived, too
    #[arg(long = "site", value_name = "SITE", value_parser = site, help_heading = "Requirement")]
    sites: Vec<Site>,

    #[command(flatten)]
    input: InputOptions,

    #[command(flatten)]
    time: TimeOption,

    #[command(flatten)]
    output: OutputOptions,

    #[command(flatten)]
    detail: DetailOptions,

    #[command(flatten)]
    fleet: FleetOptions,

    #[cfg(feature = "online")]
    #[command(flatten)]
    watch: WatchOption,
}

impl Arguments {
    /// The series of its metrics.
    pub fn series(&self) -> Series {
        self.input.series(command_label("quorum"))
    }

    /// Where and how it is printed.
    pub fn output(&self) -> &OutputOptions {
        &self.output
    }
}

const AFTER_HELP: &str = "\
Exit codes:
  0  printed, and the input contains every required fact
  1  something is broken now, a finding denies the failover, or fewer losses are survived than --require demands
  2  wrong usage, or an input that cannot be read or parsed
  3  undetermined: the input lacks a required fact, or was not understood; the report names it";

/// `dc1=pg1,pg2`
pub(super) fn site(text: &str) -> Result<Site, String> {
    let (name, members) = text.split_once('=').ok_or("write it like dc1=pg1,pg2")?;
    let members: Vec<String> = members.split(',').map(|member| member.trim().to_owned()).collect();
    match members.iter().any(String::is_empty) || name.is_empty() {
        true => Err("write it like dc1=pg1,pg2".to_owned()),
        false => Ok(Site { name: name.to_owned(), members }),
    }
}

/// Makes the table and prints it.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let (input, given) = (&arguments.input, Given { now: arguments.time.now, ..arguments.input.choice.given()? });
    let is_fleet = arguments.fleet.is_given() || input.is_of_all_scopes();
    #[cfg(feature = "online")]
    let is_fleet = is_fleet && arguments.watch.watch.is_none();
    if is_fleet {
        let job = Job {
            input,
            analysis: &|snapshot| Analysis::on(snapshot, given),
            answers: &|all| all.iter().map(|it| report(arguments, it)).collect(),
            fail_on: None,
        };
        return arguments.fleet.run(&job, &arguments.output, arguments.detail.detail());
    }
    #[cfg(feature = "online")]
    return arguments
        .watch
        .run(&arguments.input, &arguments.output, command_label("quorum"), || answer(arguments, given));
    #[cfg(not(feature = "online"))]
    return arguments.output.deliver(&answer(arguments, given)?);
}

fn answer(arguments: &Arguments, given: Given) -> Result<Answer, Failure> {
    let analysis = arguments.input.analysis(given)?;
    arguments.output.need_whole(analysis.snapshot())?;
    let report = analysis.covered(report(arguments, &analysis)?);
    let exit = Exit::of(&report, None).of_input(analysis.snapshot());
    arguments.output.answer(&report, arguments.detail.detail(), exit)
}

fn report<'a>(arguments: &Arguments, analysis: &'a Analysis) -> Result<Report<'a>, Failure> {
    let mut quorum = analysis.quorum().map_err(|error| arguments.input.failure(error))?;
    let cluster = analysis.cluster().map_err(|error| arguments.input.failure(error))?;
    let mut members = arguments.sites.iter().flat_map(|site| &site.members);
    members
        .try_for_each(|member| AnalysisError::need_member(cluster, member))
        .map_err(|error| arguments.input.failure(error))?;
    (quorum.required, quorum.sites) = (arguments.require, arguments.sites.clone());
    Ok(Report::Quorum(Box::new(quorum)))
}
