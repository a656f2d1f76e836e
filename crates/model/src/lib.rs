//! The types of patrolint, the reference data on Patroni and PostgreSQL, and configuration as Patroni reads it.
//!
//! Texts come in. Out go trees in which every value has its place ([`syntax`]), and from them the cluster ([`cluster`]) and
//! the effective configuration ([`config`]). [`behaviour`] says which release does what. [`disclosure`] and [`secrets`]
//! decide which values may be shown.
//!
//! It must not read a file, and it knows no command.

#![deny(clippy::disallowed_methods)]

pub mod action;
pub mod advice;
pub mod behaviour;
pub mod bounds;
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
pub mod operator_facts;
pub mod pod_owner;
pub mod postgresql;
pub mod probe;
pub mod problem;
pub mod secrets;
pub mod severity;
pub mod source_map;
pub mod syntax;
pub mod time;
pub mod traits;
pub mod truth;
pub mod typed_time;
pub mod typed_version;
pub mod unknown;
pub mod version;
