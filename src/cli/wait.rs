//! `patrolint wait`

use std::time::Duration;

use clap::Args;

use patrolint_answer::verdict::codes::Exit;
use patrolint_evidence::cluster_identity::IdentityFact;
use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_incidents::loading;
use patrolint_lint::analysis::{AnalysisError, File, Options};
use patrolint_live::capture::Scale;
use patrolint_live::capture::probes::ProbeTarget;
use patrolint_live::capture::proxy::Proxy;
use patrolint_plans::plan::condition::{Aspect, Condition};
use patrolint_plans::plan::words::{conditions, unmet_condition};
use patrolint_plans::planner::{need_identity, unmet};

use crate::cli::collection::{Collection, Purpose};
use crate::cli::configuration_options::ConfigurationOptions;
use crate::cli::online_hint::OnlineHint;
use crate::cli::online_options::OnlineOptions;
use crate::cli::seconds::seconds;
use crate::cli::sql_options::SqlDefault;
use crate::cli::{Failure, watch};
use patrolint_live::client::deadline::Deadline;

/// If the cluster is read on its members' hosts, one that is rebooting delays each reading by at most this time.
const HOSTS_TIME: Duration = Duration::from_secs(8);

#[derive(Debug, Args)]
pub struct Arguments {
    /// What to wait for, such as leader=pg2 pg1.state=up.
    ///
    /// All conditions must be true at the same time. Separate alternative values with commas. A condition on what identifies
    /// the cluster, such as system_identifier=NUMBER, fails at once on another cluster.
    #[arg(value_name = "CONDITION", required = true, value_parser = condition)]
    conditions: Vec<WaitCondition>,

    /// Give up after this time, such as 90 or 5m
    #[arg(long, value_name = "SECONDS", default_value = "600", value_parser = seconds)]
    timeout: Duration,

    /// Also wait until the HAProxy with this configuration sends writes only to the leader
    #[arg(long, value_name = "FILE")]
    proxy: Option<String>,

    /// The cluster (default: the configured one)
    #[arg(long, value_name = "NAME")]
    scope: Option<String>,

    /// The Citus group
    #[arg(long, value_name = "NUMBER")]
    group: Option<u32>,

    #[command(flatten)]
    configuration: ConfigurationOptions,

    #[command(flatten)]
    online: OnlineOptions,
}

#[derive(Clone, Debug)]
enum WaitCondition {
    State(Condition),
    Identity(IdentityFact),
}

/// What one reading of the cluster has shown.
struct Reading {
    /// The conditions that do not hold, in words.
    unmet: Vec<String>,
    /// Why PostgreSQL on the leader was not read.
    unread_leader: Option<String>,
    /// The error if it is another cluster, which no wait would change.
    other_cluster: Option<AnalysisError>,
    is_dcs_empty: bool,
}

fn condition(text: &str) -> Result<WaitCondition, String> {
    let state = text.parse().ok().map(WaitCondition::State);
    let identity = || text.parse().ok().map(WaitCondition::Identity);
    state.or_else(identity).ok_or_else(|| format!("expected one of\n  {}", conditions().replace(", ", "\n  ")))
}

/// Reads the cluster every second until the conditions hold.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    if !arguments.online.is_asked() && arguments.configuration.path().is_none() {
        return Err(Failure::new("wait requires a live cluster").suggesting(OnlineHint::default()));
    }
    let (mut states, mut identity) = (Vec::new(), Vec::new());
    for condition in arguments.conditions.iter().cloned() {
        match condition {
            WaitCondition::State(state) => states.push(state),
            WaitCondition::Identity(fact) => identity.push(fact),
        }
    }
    let mut online = arguments.online.clone();
    online.expects_empty_dcs = true;
    if states.iter().any(|condition| condition.aspect == Aspect::Writes) {
        online.sql.default = SqlDefault::Quick;
    }
    let configuration =
        if online.has_address() { arguments.configuration.clone() } else { arguments.configuration.or_discovered()? };
    let mut target = online.target(&configuration, arguments.scope.as_deref(), Scale::Verdicts)?;
    if let Some(path) = &arguments.proxy {
        let proxy = Proxy::of_file(path)
            .ok_or_else(|| Failure::new(format!("{path} cannot be read as a configuration of HAProxy")))?;
        // A paused pooler would hold up the logins of clients.
        target.probes = ProbeTarget {
            of_site: vec![proxy.configuration()],
            proxies: vec![proxy],
            clients: Vec::new(),
            ..target.probes
        };
    }
    let is_over = |reading: &Reading| reading.unmet.is_empty() || reading.other_cluster.is_some();
    let (mut obstacle, mut reported) = (String::new(), String::new());
    let last = watch::repeat(arguments.timeout, is_over, || {
        // The reason for the last reading comes as the error, so each one is reported before the next attempt.
        if obstacle != reported {
            Failure::new(&obstacle).print_as("waiting");
            reported.clone_from(&obstacle);
        }
        let mut online = online.clone();
        if online.through_members {
            online.deadline = Deadline::after(HOSTS_TIME);
        }
        let collection = Collection {
            online: &online,
            configuration: &configuration,
            target: &target,
            period: None,
            purpose: Purpose::Poll,
        };
        let reading = read(arguments, &collection, &states, &identity);
        obstacle = reading.as_ref().map_or_else(ToString::to_string, |reading| reading.unmet.join("; "));
        reading
    })?;
    if let Some(error) = last.other_cluster {
        return Err(error.into());
    }
    // Without facts that identify the cluster, its name may be mistyped.
    if last.is_dcs_empty && identity.is_empty() {
        Failure::new(format!("the DCS has no keys of {}", target.scope.unwrap_or_default())).warn();
    }
    if let Some(reason) = last.unread_leader {
        Failure::new(format!("only Patroni was asked about writes, and not PostgreSQL on the leader: {reason}")).warn();
    }
    last.unmet.iter().for_each(|difference| Failure::new(difference).print());
    Ok(if last.unmet.is_empty() { Exit::Clean } else { Exit::Findings })
}

fn read(
    arguments: &Arguments,
    collection: &Collection<'_>,
    states: &[Condition],
    identity: &[IdentityFact],
) -> Result<Reading, Failure> {
    let files = collection.read()?.files.into_iter().map(File);
    let scope = arguments.online.kubernetes.scope().or_else(|| arguments.scope.clone());
    let analysis = loading::load(files, Options { scope, group: arguments.group, ..Options::default() })?;
    let cluster = analysis.snapshot().clusters.first();
    let mut reading = Reading {
        unmet: Vec::new(),
        unread_leader: cluster
            .and_then(|cluster| cluster.probes.unreached.get(cluster.leader()?))
            .map(|login| login.reason.clone()),
        other_cluster: need_identity(&analysis, identity).err(),
        is_dcs_empty: cluster.is_some_and(ClusterSnapshot::is_dcs_empty),
    };
    if reading.other_cluster.is_some() {
        return Ok(reading);
    }
    reading.unmet.extend(unmet(&analysis, states)?.iter().map(|(condition, found)| unmet_condition(condition, found)));
    if arguments.proxy.is_some() {
        match cluster.and_then(|cluster| cluster.proxy_leads_to(cluster.leader()?)) {
            Some(true) => {}
            Some(false) => reading.unmet.push("HAProxy does not send writes only to the leader".to_owned()),
            None => reading.unmet.push("there is no leader, or the state of HAProxy cannot be read".to_owned()),
        }
    }
    Ok(reading)
}
