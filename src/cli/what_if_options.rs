//! Facts that the user states or supposes. Each option is a short form of `--assume`.

use clap::Args;

use patrolint_evidence::assumed::Assumed;

/// Options of every command that reads a cluster.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "What if")]
pub struct WhatIfOptions {
    /// Assume that this member is down
    #[arg(long, hide = true, value_name = "NODE", value_parser = |node: &str| format!("{node}.state=down").parse::<Assumed>())]
    down: Vec<Assumed>,

    /// Assume that a member has a tag, such as pg2.nofailover=true
    #[arg(long, hide = true, value_name = "NODE.TAG=VALUE")]
    tag: Vec<Assumed>,

    /// Assume that a member lags, such as pg2=16MB
    #[arg(long, hide = true, value_name = "NODE=SIZE", value_parser = |text: &str| of_member(text, "lag"))]
    lag: Vec<Assumed>,

    /// Assume that a switchover to this member has finished
    #[arg(long, hide = true, value_name = "NODE", value_parser = |node: &str| format!("promoted={node}").parse::<Assumed>())]
    promote: Option<Assumed>,

    /// Assume that no member can reach the DCS
    #[arg(long, hide = true)]
    without_dcs: bool,

    /// Assume that member A cannot reach the REST API of member B; also written A→B
    #[arg(long, hide = true, value_name = "A:B", value_parser = |pair: &str| format!("unreachable={pair}").parse::<Assumed>())]
    unreachable: Vec<Assumed>,

    /// Supply a missing fact, or try another value; can be repeated.
    ///
    /// Facts about the cluster: config=defaults, config.KEY=VALUE, keys=complete, leader=NODE, sync=NODE,NODE,
    /// quorum=NUMBER, promoted=NODE (a switchover has finished), dcs=down, unreachable=A:B (A cannot reach the REST API of B).
    ///
    /// Facts about a member: NODE.lag=SIZE, NODE.reachable=no, NODE.release=VERSION,
    /// NODE.state=streaming|running|starting|stopped|down, NODE.nofailover=yes (and Patroni's other tags).
    #[arg(long, value_name = "FACT=VALUE")]
    assume: Vec<Assumed>,
}

/// Option of every command that reads a cluster, but for `diff`, where it is the change.
#[derive(Clone, Debug, Default, Args)]
pub struct SetOption {
    /// Assume this value in the dynamic configuration.
    ///
    /// For example, synchronous_mode=quorum. Can be repeated.
    #[arg(id = "set", long, value_name = "KEY=VALUE", help_heading = "What if", value_parser = |text: &str| format!("config.{text}").parse::<Assumed>())]
    pub facts: Vec<Assumed>,
}

impl WhatIfOptions {
    /// All facts, in the order in which they are applied.
    pub fn facts(&self) -> impl Iterator<Item = Assumed> {
        let lists = [&self.assume[..], self.promote.as_slice(), &self.tag, &self.lag, &self.down, &self.unreachable];
        lists.into_iter().flatten().cloned().chain("dcs=down".parse().ok().filter(|_| self.without_dcs))
    }
}

/// `pg2=16MB` as a fact of this name.
pub fn of_member(text: &str, fact: &str) -> Result<Assumed, String> {
    let (node, value) = text.split_once('=').ok_or("expected a member, = and a value")?;
    format!("{node}.{fact}={value}").parse()
}
