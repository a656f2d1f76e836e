//! Plans for maintenance, and what a change of the configuration does: the answers of `plan` and `diff`.
//!
//! An analysis and a goal come in at [`planner`]. Out goes a [`plan`], with its words, its writers and its [`script`].
//!
//! | Module | Subject |
//! |---|---|
//! | `maintenance` | work on a running cluster, where each step is tried in the simulation |
//! | `release` | another release of Patroni, or a minor version of PostgreSQL |
//! | [`restore`], `major_upgrade` | the checks of each; [`rebuild`] has the steps and commands that both share |
//! | [`diff`] | a change of the configuration, with the plan for its restarts |
//!
//! It must not carry out a step, or choose a verdict word.

#![deny(clippy::disallowed_methods)]

pub mod diff;
pub mod plan;
pub mod planner;
pub mod rebuild;
pub mod restore;
pub mod script;

mod maintenance;
mod major_upgrade;
mod release;
