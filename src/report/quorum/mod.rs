//! The quorums as text and JSON.

pub mod json;
mod picture;
pub mod text;
