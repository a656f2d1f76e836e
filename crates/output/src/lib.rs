//! Joins the areas: any answer, with its coverage and its verdict, in any format.
//!
//! A [`report`] comes in. [`selection`] adds the unknowns that count for its question, and [`mod@write`] chooses the writer.
//! Bytes go out. The writers that need several areas are here, too: the [`summary`] of `patrolint report`, a [`fleet`], and
//! a [`prediction`] or a [`quorum`] with the findings that bear on it.
//!
//! It must not open a file, or decide anything that an area decides.

#![deny(clippy::disallowed_methods)]

pub mod catalogue;
pub mod failure;
pub mod fleet;
pub mod frame;
pub mod json;
pub mod prediction;
pub mod quorum;
pub mod report;
pub mod selection;
pub mod summary;
pub mod write;
