//! Brings the times of all logs onto one clock.
//!
//! `reading` follows the clocks of each file. `dates` completes what the files leave out, `zones` finds the offsets that they do not state,
//! and `skew` corrects the members whose clocks contradict the changes of the leader.

pub(crate) mod dates;
pub mod reading;
pub(crate) mod skew;
pub(crate) mod zones;
