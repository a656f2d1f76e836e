//! Maintenance of a running cluster: the order of steps for each goal, and its rehearsal in the simulation.

pub(crate) mod estimates;
mod guarantees;
mod owners;
mod procedure_recipes;
pub(crate) mod procedure_words;
pub(crate) mod recipe;
pub(crate) mod rehearsal;
pub(crate) mod reliance;
pub(crate) mod runbook;
