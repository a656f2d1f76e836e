//! What comes of a question.

use crate::prediction::gate::{Gate, GateReport, GateVerdict, Why};
use crate::prediction::shutdown::ShutdownReport;

/// What comes of a question in one world.
#[derive(Clone, Debug)]
pub struct Evaluation {
    /// Whether it goes through.
    pub accepted: bool,
    /// The first gate on the way that refuses.
    pub gate: Option<Gate>,
    /// HTTP status that the client of the REST API gets; `None` when no request gets there or nothing is answered.
    pub http_status: Option<u16>,
    /// Body of that answer; `None` when it depends on who wins.
    pub http_body: Option<String>,
    /// Who may take the lock; more than one when they are equally good.
    pub winners: Vec<String>,
    /// Every gate, judged on its own.
    pub gates: Vec<GateReport>,
    /// When the leader gives the lock away, if it steps down for a request.
    pub shutdown: Option<ShutdownReport>,
}

/// What a world leads to, as far as worlds are compared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The request goes through; these may take the lock.
    Accepted(Vec<String>),
    /// The request is accepted for a later time.
    Scheduled,
    /// This gate refuses; with the HTTP status that the client gets.
    Refused(Gate, Option<u16>),
    /// After a crash these may take the lock.
    TakenOver(Vec<String>),
    /// This leader goes on.
    LeaderStays(String),
    /// This leader steps down until the DCS is back.
    StepsDown(String),
}

impl Evaluation {
    /// What comes of something that happens, where one gate is all there is.
    pub(super) fn alone(report: GateReport, winners: Vec<String>) -> Self {
        let gate = (report.verdict == GateVerdict::Refuses).then_some(report.gate);
        Self {
            accepted: gate.is_none(),
            gate,
            http_status: None,
            http_body: None,
            winners,
            gates: vec![report],
            shutdown: None,
        }
    }

    /// What it leads to.
    pub fn outcome(&self) -> Outcome {
        match (self.gate, self.gates.as_slice()) {
            (_, [GateReport { why: Why::StepsDown(leader), .. }]) => Outcome::StepsDown(leader.clone()),
            (_, [GateReport { why: Why::RunsOn(leader, _), .. }]) => Outcome::LeaderStays(leader.clone()),
            (Some(gate), _) => Outcome::Refused(gate, self.http_status),
            (None, [GateReport { why: Why::LeaderStays(leader), .. }]) => Outcome::LeaderStays(leader.clone()),
            (None, [GateReport { gate: Gate::Race, .. }]) => Outcome::TakenOver(self.winners.clone()),
            _ if self.http_status == Some(202) => Outcome::Scheduled,
            _ => Outcome::Accepted(self.winners.clone()),
        }
    }

    /// The shutdown of the leader, if the request gets that far now.
    pub fn reached_shutdown(&self) -> Option<&ShutdownReport> {
        let goes_on = matches!(self.gate, None | Some(Gate::Race)) && self.http_status != Some(202);
        self.shutdown.as_ref().filter(|_| goes_on)
    }
}
