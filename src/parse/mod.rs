//! Text to trees with places: YAML as PyYAML reads it, JSON as Python's `json.loads` reads it, times as
//! python-dateutil reads them, DCS dumps.

#![deny(clippy::disallowed_methods)]

pub mod backups;
pub mod capture_additions;
pub mod columns;
#[cfg(feature = "online")]
pub mod connection_string;
pub mod dateutil;
pub mod deployment;
pub mod dump;
pub mod edit;
pub mod environment;
pub mod fleet;
pub mod format_version;
pub mod forms;
pub mod grave;
pub mod haproxy;
pub mod hba;
pub mod json;
pub mod key_layout;
pub mod log;
pub mod mail;
pub mod own_output;
pub mod pasted;
pub mod pasted_report;
pub mod path;
pub mod pattern;
pub mod pins;
pub mod placeholder;
pub mod pod_owner;
pub mod probe;
pub mod prompt;
pub mod purpose;
pub mod python;
pub mod release_mentions;
pub mod secrets;
pub mod sentence;
pub mod shell;
pub mod shell_commands;
pub mod shell_text;
pub mod substitution;
pub mod table;
pub mod template;
pub mod tree;
pub mod wrapping;
pub mod yaml;
