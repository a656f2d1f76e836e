//! Every client of a server or a host.
//!
//! A configuration comes in, from which [`connection`] takes the addresses and credentials. [`capture`] asks the DCS, the
//! members and PostgreSQL through [`client`], and this machine through [`host`]. Out go files with their secrets masked,
//! which are then read like any others.
//!
//! It must not change a cluster or judge an answer, and only the program may depend on it.

pub mod capture;
pub mod client;
pub mod connection;
pub mod host;
