//! The sentences on fault tolerance, and its gravest weakness.

pub mod advice;
pub mod fault_tolerance;
pub mod words;
