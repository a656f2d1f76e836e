//! `patrolint wait`

use std::time::Duration;

use clap::Args;

use crate::analysis::{Analysis, File, Options};
use crate::capture::Scale;
use crate::cli::configuration_options::ConfigurationOptions;
use crate::cli::online_options::OnlineOptions;
use crate::cli::seconds::seconds;
use crate::cli::sql_options::SqlDefault;
use crate::cli::{Exit, Failure, watch};
use crate::decision::plan::condition::{Aspect, Condition};
use crate::report::words::plan::{conditions, difference};

#[derive(Debug, Args)]
#[command(after_help = format!("Conditions:\n  {}\n\n{AFTER_HELP}", conditions().replace(", ", "\n  ")))]
pub struct Arguments {
    /// What has to hold at one time, such as leader=pg2 pg1.state=up; values separated by commas are alternatives
    #[arg(value_name = "CONDITION", required = true, value_parser = condition)]
    conditions: Vec<Condition>,

    /// Wait at most this long
    #[arg(long, value_name = "SECONDS", default_value = "600", value_parser = seconds)]
    timeout: Duration,

    /// The cluster; default: that of the configuration
    #[arg(long, value_name = "NAME")]
    scope: Option<String>,

    /// Its Citus group
    #[arg(long, value_name = "NUMBER")]
    group: Option<u32>,

    #[command(flatten)]
    configuration: ConfigurationOptions,

    #[command(flatten)]
    online: OnlineOptions,
}

const AFTER_HELP: &str = "\
A member is up when it leads, or streams within maximum_lag_on_failover. /sync is steady when the leader has nothing to change in it.
For writes=yes, PostgreSQL on the leader must accept writes, too, if patrolint can log in there.

Exit codes:
  0  all conditions hold
  1  one does not hold at the end of the time
  2  wrong usage, or the cluster cannot be read at the end of the time";

fn condition(text: &str) -> Result<Condition, String> {
    text.parse().map_err(|_| format!("expected one of {}", conditions()))
}

/// Reads the cluster every second until the conditions hold.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    if !arguments.online.is_asked() {
        return Err(Failure::new("wait requires a live cluster").with_help("add --online or --dcs"));
    }
    let mut online = arguments.online.clone();
    if arguments.conditions.iter().any(|condition| condition.aspect == Aspect::Writes) {
        online.sql.default = SqlDefault::Quick;
    }
    let configuration =
        if online.dcs.is_some() { arguments.configuration.clone() } else { arguments.configuration.or_discovered()? };
    let target = online.target(&configuration, arguments.scope.as_deref(), Scale::Verdicts)?;
    let mut unchecked = None;
    let unmet = watch::repeat(arguments.timeout, Vec::is_empty, || {
        let files = OnlineOptions::read(&target)?.files.into_iter().map(File);
        let options = Options { scope: arguments.scope.clone(), group: arguments.group, ..Options::default() };
        let analysis = Analysis::of(files, options)?;
        let cluster = analysis.snapshot().clusters.first();
        unchecked = cluster.and_then(|cluster| cluster.probes.unreached.get(cluster.leader()?)).cloned();
        Ok(analysis.unmet(&arguments.conditions)?)
    })?;
    if let Some(reason) = unchecked {
        Failure::new(format!("only Patroni was asked about writes, and not PostgreSQL on the leader: {reason}")).warn();
    }
    unmet.iter().for_each(|(condition, found)| Failure::new(difference(condition, found)).print());
    Ok(if unmet.is_empty() { Exit::Clean } else { Exit::Findings })
}
