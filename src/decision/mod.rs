//! What Patroni would do: pure functions, each naming the Patroni function that it mirrors.

#![deny(clippy::disallowed_methods)]

pub mod access;
pub mod ailment;
pub mod api;
mod candidates;
pub mod case_insensitive_set;
pub mod change;
pub mod ctl;
pub mod dcs_loss;
mod divergence;
pub mod failsafe;
pub mod ha_loop;
pub mod leader;
pub mod loop_failure;
pub mod losses;
pub mod motion;
pub mod plan;
pub mod prediction;
pub mod quorum;
pub mod quorum_state;
pub mod race;
pub mod refusal;
mod replica_list;
pub mod shutdown;
pub mod simulation;
mod site_preference;
pub(crate) mod sketch;
pub mod standby_names;
pub mod step;
mod sync_admission;
pub mod sync_promotion;
pub mod sync_replication;
pub mod sync_sites;
pub mod sync_standbys;
pub mod sync_step;
pub mod sync_strict;
pub(crate) mod upgrade_effects;
pub mod view;
