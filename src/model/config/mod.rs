//! Configuration as Patroni reads it.

#[cfg(feature = "online")]
pub mod connection;
#[cfg(feature = "online")]
pub mod consul_variables;
pub mod cross_site;
pub mod edit;
pub mod effective;
pub mod global;
pub mod home;
#[cfg(feature = "online")]
pub mod postgres_access;
pub mod role;
pub mod schema;
pub mod slots;
pub mod spot;
