//! `patrolint show`

use clap::{Args, Subcommand};

use patrolint_answer::document::terminal::Detail;
use patrolint_answer::overview;
use patrolint_answer::verdict::codes::Exit;
use patrolint_evidence::node_configuration::{NodeConfiguration, nodes};
use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_lint::analysis::AnalysisError;
use patrolint_lint::configuration;
use patrolint_lint::configuration::UnknownKey;
use patrolint_output::frame::CoveredReport;
use patrolint_output::report::Report;
use patrolint_output::selection::covered;

use crate::cli::Failure;
use crate::cli::analysis_options::AnalysisOptions;
use crate::cli::input_options::{InputOptions, PostgresOption};
use crate::cli::output_options::{DetailOptions, OutputOptions, with_pictures, with_yaml};

#[derive(Debug, Args)]
pub struct Arguments {
    #[command(subcommand)]
    what: What,
}

#[derive(Debug, Subcommand)]
enum What {
    Cluster(ClusterArguments),
    Config(ConfigArguments),
}

/// Show the members and the state of the cluster
#[derive(Debug, Args)]
#[command(mut_arg("format", with_pictures))]
struct ClusterArguments {
    #[command(flatten)]
    input: InputOptions,

    #[command(flatten)]
    analysis: AnalysisOptions,

    #[command(flatten)]
    output: OutputOptions,

    #[command(flatten)]
    detail: DetailOptions,
}

/// Show a node's effective configuration, with each value's source
#[derive(Debug, Args)]
#[command(mut_arg("format", with_yaml))]
struct ConfigArguments {
    #[command(flatten)]
    input: InputOptions,

    #[command(flatten)]
    postgres: PostgresOption,

    /// The node to show, if the input contains several
    #[arg(long, value_name = "NAME", help_heading = "Input")]
    node: Option<String>,

    /// Show only this key, and every place that sets it
    #[arg(long, value_name = "KEY", help_heading = "Output")]
    key: Option<String>,

    #[command(flatten)]
    output: OutputOptions,
}

impl Arguments {
    /// Where and how it is printed.
    pub fn output(&self) -> &OutputOptions {
        match &self.what {
            What::Cluster(arguments) => &arguments.output,
            What::Config(arguments) => &arguments.output,
        }
    }
}

/// Prints the cluster or the configuration and returns the exit code.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    match &arguments.what {
        What::Cluster(arguments) => show_cluster(arguments),
        What::Config(arguments) => show_config(arguments),
    }
}

fn show_cluster(arguments: &ClusterArguments) -> Result<Exit, Failure> {
    let input = &arguments.input.with_state();
    let analysis = arguments.analysis.judge(input, input.choice.given()?)?.analysis(input.load()?);
    let clusters = analysis.overview();
    if clusters.is_empty() {
        return Err(arguments.input.failure(AnalysisError::NoCluster));
    }
    input.warn_if_only_configuration(analysis.snapshot());
    let report = covered(&analysis, Report::Overview(overview::Report(clusters)));
    let exit = report.assessment().exit(None).of_input(analysis.snapshot());
    arguments.output.deliver(&arguments.output.answer(&report, arguments.detail.detail(), exit)?)
}

fn show_config(arguments: &ConfigArguments) -> Result<Exit, Failure> {
    let given = Given { postgres: arguments.postgres.postgres_version, ..arguments.input.choice.given()? };
    let (snapshot, _) = arguments.input.load_named(arguments.node.as_deref())?;
    let nodes = arguments.nodes(&snapshot, given)?;
    if nodes.is_empty() {
        return Err(
            Failure::unjudged("the input contains no Patroni configuration file").with_help("name patroni.yml with -c")
        );
    }
    let (key, sources) = (arguments.key.as_deref(), &snapshot.sources);
    let report = configuration::shown(nodes, key, sources);
    if let Some(UnknownKey { key, nearest }) = report.unknown_key() {
        let help = match nearest {
            Some(nearest) => format!("did you mean {nearest}?"),
            None => "patrolint schema table lists every setting".to_owned(),
        };
        return Err(Failure::new(format!("there is no setting {key}")).with_help(help));
    }
    let report = CoveredReport::new(Report::Configuration(report), &snapshot, &[]);
    let exit = report.assessment().exit(None).of_input(&snapshot);
    arguments.output.deliver(&arguments.output.answer(&report, Detail::Usual, exit)?)
}

impl ConfigArguments {
    fn nodes<'a>(&self, snapshot: &'a Snapshot, given: Given) -> Result<Vec<NodeConfiguration<'a>>, Failure> {
        let mut found = nodes(snapshot, given);
        if self.input.configuration.names_one() {
            found = found.pop().into_iter().collect();
        }
        if let Some(name) = &self.node {
            let known: Vec<String> = found.iter().filter_map(|node| node.name.clone()).collect();
            found.retain(|node| node.name.as_ref() == Some(name));
            if found.is_empty() {
                return Err(AnalysisError::unknown("configuration of node", name, known.into_iter()).into());
            }
        }
        Ok(found)
    }
}
