//! `patrolint show`

use clap::{Args, Subcommand};

use crate::analysis::AnalysisError;
use crate::cli::input_options::InputOptions;
use crate::cli::output_options::{DetailOptions, OutputOptions, with_pictures, with_yaml};
use crate::cli::{Exit, Failure};
use crate::evidence::Snapshot;
use crate::evidence::node::Given;
use crate::evidence::node_configuration::{NodeConfiguration, nodes};
use crate::report::configuration::{self, UnknownKey};
use crate::report::covered::CoveredReport;
use crate::report::format::Report;
use crate::report::overview;
use crate::report::terminal::Detail;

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

/// Show the cluster on one screen, as patrolint reads it from all inputs together
#[derive(Debug, Args)]
#[command(after_help = CLUSTER_HELP, mut_arg("format", with_pictures))]
struct ClusterArguments {
    #[command(flatten)]
    input: InputOptions,

    #[command(flatten)]
    output: OutputOptions,

    #[command(flatten)]
    detail: DetailOptions,
}

const CLUSTER_HELP: &str = "\
What no input contains is marked with ?, and the command that shows it is printed below.
--verbose lists every statement with its place: the one that counts, then those that do not.

Exit codes:
  0  the cluster is printed
  2  wrong usage, or an input that cannot be read or parsed

Examples:
  patrolint show cluster ticket.txt
  patrolint show cluster --verbose patronictl-list.txt logs/ rest/";

/// Show the configuration that a node's Patroni uses, and where each value comes from
#[derive(Debug, Args)]
#[command(after_help = AFTER_HELP, mut_arg("format", with_yaml))]
struct ConfigArguments {
    #[command(flatten)]
    input: InputOptions,

    /// The node to show, if the input contains several
    #[arg(long, value_name = "NAME", help_heading = "Input")]
    node: Option<String>,

    /// Show this setting alone, and all that is written for it, for example postgresql.parameters.max_connections
    #[arg(long, value_name = "KEY", help_heading = "Output")]
    key: Option<String>,

    #[command(flatten)]
    output: OutputOptions,
}

const AFTER_HELP: &str = "\
Directories:
  What -c names is read as Patroni reads its argument: all *.yml and *.yaml files of a directory,
  in the order of their names, make the configuration of one node.
  A directory among the PATHs holds files of any kind: each patroni.yml in it is a node of its own.
  But several *.yml files beside each other are parts of one configuration, as with -c, when they
  hold settings of Patroni alone, at most one of them a name, and at most one a scope.

Dynamic configuration:
  It is taken from a dump of the DCS or an answer of GET /config among the PATHs. Without one,
  bootstrap.dcs stands in for it.

Environment files:
  Lines of KEY=value; export is allowed; quotes and backslashes as in EnvironmentFile= of systemd.

Exit codes:
  0  the configuration is printed
  1  Patroni does not start with it, or rejects the dynamic configuration
  2  wrong usage, or an input that cannot be read or parsed
  3  the input contains no configuration file

Examples:
  patrolint show config /etc/patroni.yml
  patrolint show config -c /etc/patroni.d --env-file /etc/default/patroni dump.json
  patrolint show config --node pg2 --key postgresql.parameters.max_connections capture/";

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
    let analysis = arguments.input.analysis(arguments.input.choice.given()?)?;
    let clusters = analysis.overview();
    if clusters.is_empty() {
        return Err(arguments.input.failure(AnalysisError::NoCluster));
    }
    let report = analysis.covered(Report::Overview(overview::Report(clusters)));
    let exit = Exit::of(&report, None).of_input(analysis.snapshot());
    arguments.output.deliver(&arguments.output.answer(&report, arguments.detail.detail(), exit)?)
}

fn show_config(arguments: &ConfigArguments) -> Result<Exit, Failure> {
    let given = arguments.input.choice.given()?;
    let (snapshot, _) = arguments.input.load_named(arguments.node.as_deref())?;
    let nodes = arguments.nodes(&snapshot, given)?;
    if nodes.is_empty() {
        return Err(Failure::unjudged("the input contains no configuration file of Patroni"));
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
    let exit = Exit::of(&report, None).of_input(&snapshot);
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
