//! Reads the logs of all members and programs into one timeline. `parse::log` has split them into lines.
//!
//! `message` recognises a line. `file` reads each file into runs, with `folding` and `floods`. `merging` makes the `timeline` of all runs, with `attribution`, `clocks` and `copies`.
//! `material` holds it with `terms`, the track of the leader key. `sync` is the track of the synchronous standbys.

#![deny(clippy::disallowed_methods)]

pub(crate) mod answers;
pub mod attribution;
pub(crate) mod clocks;
pub(crate) mod clusters;
mod copies;
pub(crate) mod extents;
pub mod file;
mod floods;
mod folding;
pub mod material;
pub mod merging;
pub mod message;

pub(crate) mod namesakes;
pub mod options;
pub(crate) mod parallel;
mod pasted_text;
pub(crate) mod reported;
pub(crate) mod run;
pub(crate) mod source;
mod standard_output;
pub mod sync;
pub mod terms;
pub mod timeline;
pub mod timing;
mod undated;
pub mod unexplained;
pub(crate) mod unknown_lines;
