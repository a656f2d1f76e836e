//! The sentences on a prediction. Findings, incidents and plans use the same ones.

pub mod consequence;
pub mod event;
pub mod gate;
pub mod losses;
pub mod reason;
pub mod simulation;
pub mod step;
pub mod ways;
pub mod words;
pub mod workarounds;
