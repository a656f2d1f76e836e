//! Typed facts with their origin: the cluster and the configuration as Patroni reads them.

#![deny(clippy::disallowed_methods)]

pub mod action;
pub mod behaviour;
pub mod claim;
pub mod cluster;
pub mod command;
pub mod condition;
pub mod config;
pub mod dcs_key;
pub mod disclosure;
pub mod guarantee;
pub mod kubectl;
pub mod network;
pub mod postgresql;
pub mod problem;
pub mod restore_target;
pub mod severity;
pub mod time;
pub mod traits;
pub mod truth;
pub mod typed_time;
pub mod typed_version;
pub mod unknown;
pub mod version;
