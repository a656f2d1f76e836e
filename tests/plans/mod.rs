//! `plan` and `wait`.

pub mod claims;
pub mod maintenance;
pub mod rebuilds;
pub mod releases;
pub mod scripts;
pub mod short_answers;
pub mod steps;
pub mod tasks;
pub mod unrepaired;
