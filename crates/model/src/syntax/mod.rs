//! The languages that Patroni and PostgreSQL read, as trees and words in which every value has its place in the text.

pub mod dateutil;
pub mod edit;
pub mod environment;
pub mod hba;
pub mod json;
pub mod pattern;
pub mod prompt;
pub mod python;
pub mod shell;
pub mod shell_quoting;
pub mod tree;
pub mod yaml;
