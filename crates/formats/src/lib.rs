//! From a path to text, and from text to the facts in it.
//!
//! [`input`] reads files, directories, archives and standard input, and is the only part that touches the disk. [`forms`]
//! recognises each text, for example as a dump of etcd or a table of patronictl, and parses it. [`log`] splits a log into
//! messages. [`stored`] migrates the files that patrolint has stored.
//!
//! It must not drop anything in silence: a file that is not read or not understood comes out with the reason.

#![deny(clippy::disallowed_methods)]

pub mod backups;
pub mod capture_additions;
pub mod columns;
pub mod consul_health;
pub mod dcs_server;
pub mod deployment;
pub mod dump;
pub mod fleet;
pub mod forms;
pub mod haproxy;
pub mod input;
pub mod key_layout;
pub mod log;
pub mod mail;
pub mod own_output;
pub mod pasted;
pub mod pasted_report;
pub mod path;
pub mod pins;
pub mod placeholder;
pub mod postgres_layout;
pub mod purpose;
pub mod release_mentions;
pub mod sentence;
pub mod shell_commands;
pub mod stored;
pub mod substitution;
pub mod table;
pub mod template;
pub mod wrapping;

mod grave;
mod shell_text;
