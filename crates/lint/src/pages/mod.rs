//! Rule pages: how they are read, checked, registered and shown.

mod authoring;
pub mod built_in;
pub mod example;
pub mod known_bugs;
pub mod page;
pub mod proof;
pub mod registry;
mod remedy;
pub mod search;
pub mod shown_examples;
