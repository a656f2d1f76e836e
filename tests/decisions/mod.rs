//! Patroni's decisions, and `predict` and `quorum`, which are built on them.

pub mod dcs_hosts;
pub mod edges;
pub mod events;
pub mod lab;
pub mod losses;
pub mod motion;
pub mod predict;
pub mod prediction_text;
pub mod quorum;
pub mod resolver;
pub mod simulation;
pub mod sites;
pub mod verdicts;
pub mod ways;
