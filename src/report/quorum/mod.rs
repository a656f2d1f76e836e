//! The quorums as text and JSON.

mod advice;
mod evidence;
mod failures;
pub mod json;
mod members;
pub mod names;
mod picture;
mod reasons;
pub mod text;
pub(crate) mod verdict;
mod votes;
mod workarounds;
