//! The quorums as text and JSON.

mod advice;
mod evidence;
mod failures;
pub mod json;
mod members;
pub mod monitoring;
pub mod names;
mod picture;
mod reasons;
pub mod text;
mod verdict;
mod votes;
mod workarounds;
