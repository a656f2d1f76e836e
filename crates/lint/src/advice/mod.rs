//! Fits the advice of a finding to its cluster.

pub mod guard;
pub(crate) mod operators;
pub mod workarounds;
