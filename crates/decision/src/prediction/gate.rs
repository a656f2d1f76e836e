//! The gates that a request passes, and what each one decides.

use patrolint_model::cluster::{Raised, Silence};
use patrolint_model::version::PatroniVersion;

use crate::api::{Kind, Request};
use crate::ctl::CtlOutcome;
use crate::prediction::event::Endurance;
use crate::prediction::standpoint::{LogLine, Standpoint};

/// The gates in the order in which a request passes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "lowercase")]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub enum Gate {
    /// Where patronictl runs.
    Ctl,
    /// The member that gets the request.
    Api,
    /// The leader, in its next HA loop.
    Leader,
    /// Every other member, once the lock is free.
    Race,
}

/// The verdict of one gate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub enum GateVerdict {
    /// It lets the request through.
    Passes,
    /// It refuses.
    Refuses,
    /// The request cannot be sent there; patronictl goes round it.
    Bypassed,
    /// The gate does not take part here.
    NotApplicable,
}

/// One gate's verdict and how it comes about.
#[derive(Clone, Debug)]
pub struct GateReport {
    /// Which gate.
    pub gate: Gate,
    /// The node that it runs on; `None` for patronictl and for the race, which runs on many.
    pub node: Option<String>,
    /// The release that it was judged with.
    pub version: PatroniVersion,
    /// Its verdict, also if an earlier gate refuses.
    pub verdict: GateVerdict,
    /// Whether the request gets here.
    pub reached: bool,
    /// Why.
    pub why: Why,
}

/// Why a gate decides as it does.
#[derive(Clone, Debug)]
pub enum Why {
    /// What patronictl does with the request.
    Ctl(CtlOutcome),
    /// The request cannot be sent to the REST API.
    NotSent(NotSent),
    /// What the REST API of this node answers to this request.
    Api(Standpoint, Kind, Request),
    /// There is no leader: the lock is free already.
    NoLeader,
    /// The DCS is supposed to be down.
    NoDcs,
    /// This leader is dead, and its key has not expired yet.
    LeaderIsDead(String),
    /// What the leader does with the request in `/failover`.
    Leader(Standpoint),
    /// This leader is not among the nodes that crash: there is no race.
    LeaderStays(String),
    /// The leader runs on without the DCS, for this reason.
    RunsOn(String, Endurance),
    /// The leader steps down because it does not reach the DCS.
    StepsDown(String),
    /// The DCS has lost its majority with the hosts of these nodes: nobody gets the lock, and a leader does not keep it.
    NoMajority(Vec<String>),
    /// What the members do once the lock is free.
    Race {
        /// The nodes in the race.
        racers: Vec<Racer>,
        /// The former leader, if it comes back as a replica and is the only one that can take the lock.
        taken_back_by: Option<String>,
    },
    /// Patroni's code fails on malformed data, which refuses without an answer.
    Raises(Raised),
}

/// Why a request cannot be sent to the REST API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NotSent {
    /// There is neither a leader nor a candidate to send it to.
    NoMember,
    /// The DCS holds no `api_url` of this member.
    NoUrl(String),
    /// This member does not serve its REST API.
    Silent(String, Silence),
}

/// One node in the race.
#[derive(Clone, Debug)]
pub struct Racer {
    /// Its name.
    pub node: String,
    /// Its release.
    pub version: PatroniVersion,
    /// Whether it tries to take the lock.
    pub takes_lock: bool,
    /// Its reported position in bytes, if it is judged at a later one because it receives WAL until the leader dies.
    pub reported_lsn: Option<i128>,
    /// What it decides on; an exception if it cannot load the data in the DCS.
    pub standpoint: Result<Standpoint, Raised>,
}

impl GateReport {
    pub(super) fn new(gate: Gate, node: Option<&str>, version: PatroniVersion, verdict: GateVerdict, why: Why) -> Self {
        Self { gate, node: node.map(str::to_owned), version, verdict, reached: true, why }
    }

    /// The nodes in the race; none at the other gates.
    pub fn racers(&self) -> &[Racer] {
        match &self.why {
            Why::Race { racers, .. } => racers,
            _ => &[],
        }
    }

    /// What the nodes at this gate write to their logs.
    pub fn log_lines(&self) -> Vec<LogLine> {
        match &self.why {
            Why::Leader(leader) => leader.log_of_leading(),
            Why::Race { racers, .. } => {
                let standpoints = racers.iter().filter_map(|racer| racer.standpoint.as_ref().ok());
                standpoints.flat_map(|it| it.log(&it.race().steps)).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Those that take the lock.
    pub(super) fn winners(&self) -> Vec<String> {
        self.racers().iter().filter(|racer| racer.takes_lock).map(|racer| racer.node.clone()).collect()
    }
}
