//! `patrolint quorum`

use clap::Args;

use patrolint_lint::analysis::{Analysis, AnalysisError};
use patrolint_output::selection::covered;

use crate::cli::analysis_options::AnalysisOptions;
use crate::cli::fleet_options::{FleetOptions, Job};
use crate::cli::input_options::InputOptions;
use crate::cli::judge::Judge;
use crate::cli::output_options::{Answer, DetailOptions, OutputOptions, Series, with_monitoring};
#[cfg(feature = "online")]
use crate::cli::watch::WatchOption;
use patrolint_answer::monitoring::command_label;
use patrolint_answer::verdict::codes::Exit;
use patrolint_decision::quorum::Site;
use patrolint_output::report::Report;

use crate::cli::Failure;

#[derive(Debug, Args)]
#[command(mut_arg("format", with_monitoring))]
pub struct Arguments {
    /// Exit with 1 unless this many members can fail.
    ///
    /// Automatic failover and writes must both keep working, whichever members fail.
    #[arg(long, value_name = "NUMBER", help_heading = "Requirement")]
    require: Option<usize>,

    /// A site to test, such as dc1 or dc1=pg1,pg2.
    ///
    /// Can be repeated. The default is every site that the members report. With --require, the cluster must also tolerate the
    /// failure of each of these sites.
    #[arg(long = "site", value_name = "SITE", value_parser = site, help_heading = "Requirement")]
    sites: Vec<Site>,

    #[command(flatten)]
    input: InputOptions,

    #[command(flatten)]
    analysis: AnalysisOptions,

    #[command(flatten)]
    pub output: OutputOptions,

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
}

/// `dc1=pg1,pg2`, or only `dc1` for the members that report this site.
pub(super) fn site(text: &str) -> Result<Site, String> {
    if text.is_empty() || text.contains('=') {
        return site_with_members(text);
    }
    Ok(Site { name: text.to_owned(), members: Vec::new() })
}

/// `dc1=pg1,pg2`
pub(super) fn site_with_members(text: &str) -> Result<Site, String> {
    let (name, members) = text.split_once('=').ok_or("write it like dc1=pg1,pg2")?;
    let members: Vec<String> = members.split(',').map(|member| member.trim().to_owned()).collect();
    match members.iter().any(String::is_empty) || name.is_empty() {
        true => Err("write it like dc1=pg1,pg2".to_owned()),
        false => Ok(Site { name: name.to_owned(), members }),
    }
}

/// Makes the table and prints it.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let input = &arguments.input.with_state();
    let judge = arguments.analysis.judge(input, input.choice.given()?)?;
    let is_fleet = arguments.fleet.is_given() || input.is_of_all_scopes();
    #[cfg(feature = "online")]
    let is_fleet = is_fleet && arguments.watch.watch.is_none();
    if is_fleet {
        let job = Job {
            input,
            analysis: &|snapshot| judge.analysis(snapshot),
            answers: &|all| all.iter().map(|it| report(arguments, it)).collect(),
            fail_on: None,
        };
        return arguments.fleet.run(&job, &arguments.output, arguments.detail.detail());
    }
    #[cfg(feature = "online")]
    return arguments.watch.run(input, &arguments.output, command_label("quorum"), || answer(arguments, input, &judge));
    #[cfg(not(feature = "online"))]
    return arguments.output.deliver(&answer(arguments, input, &judge)?);
}

fn answer(arguments: &Arguments, input: &InputOptions, judge: &Judge) -> Result<Answer, Failure> {
    let analysis = judge.analysis(input.load()?);
    arguments.output.need_whole(analysis.snapshot())?;
    let report = covered(&analysis, report(arguments, &analysis)?);
    let exit = report.assessment().exit(None).of_input(analysis.snapshot());
    arguments.output.answer(&report, arguments.detail.detail(), exit)
}

fn report<'a>(arguments: &Arguments, analysis: &'a Analysis) -> Result<Report<'a>, Failure> {
    let mut quorum = analysis.quorum().map_err(|error| arguments.input.failure(error))?;
    let cluster = analysis.cluster().map_err(|error| arguments.input.failure(error))?;
    let mut members = arguments.sites.iter().flat_map(|site| &site.members);
    members
        .try_for_each(|member| AnalysisError::need_member(cluster, member))
        .map_err(|error| arguments.input.failure(error))?;
    quorum.required = arguments.require;
    if !arguments.sites.is_empty() {
        let sites = arguments.sites.iter().map(|site| analysis.site(site));
        quorum.sites = sites.collect::<Result<_, _>>().map_err(|error| arguments.input.failure(error))?;
    }
    Ok(Report::Quorum(Box::new(quorum)))
}
