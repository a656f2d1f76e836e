//! Fits the advice of a finding to its cluster.

pub(crate) mod commands;
pub mod guard;
pub(crate) mod operators;
pub mod workarounds;
