//! Reads the logs of all members and programs into one timeline.
//!
//! Messages come in, as `patrolint_formats::log` has split them. [`message`] recognises and masks each one, and [`mod@file`]
//! folds them into runs. [`merging`] finds the member of each run, corrects the clocks, and makes the [`timeline`].
//! [`material`] holds it with [`terms`], the track of the leader key. [`sync`] is the track of the synchronous standbys.
//!
//! It must not judge: what is an incident is decided in `patrolint_incidents`.

#![deny(clippy::disallowed_methods)]

pub mod answers;
pub mod attribution;
pub mod clocks;
pub mod clusters;
pub mod extents;
pub mod file;
pub mod material;
pub mod merging;
pub mod message;
pub mod namesakes;
pub mod options;
pub mod parallel;
pub mod reported;
pub mod run;
pub mod source;
pub mod sync;
pub mod terms;
pub mod timeline;
pub mod timing;
pub mod unexplained;
pub mod unknown_lines;

mod copies;
mod floods;
mod folding;
mod pasted_text;
mod standard_output;
mod undated;
