//! Changes of the leader that follow from Patroni's own logic: requests, lost leaders and races.

pub(crate) mod attempt;
pub mod cause;
pub(crate) mod leadership;
pub(crate) mod outcome;
pub(crate) mod race;
mod rest_api;
pub(crate) mod succession;
