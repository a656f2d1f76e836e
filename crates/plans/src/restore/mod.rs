//! A point-in-time restore: its target, its backup and timeline, and its checks. `rebuild` has the steps that it shares with an upgrade.

mod checks;
pub mod recovery;
mod room;
pub mod target;
