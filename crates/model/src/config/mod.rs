//! Configuration as Patroni reads it.

pub mod cross_site;
pub mod edit;
pub mod effective;
pub mod global;
pub mod home;
pub mod role;
pub mod schema;
pub mod slots;
pub mod spot;
