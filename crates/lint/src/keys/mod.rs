//! Describes the configuration keys, for people and for editors.

pub mod json_schema;
pub mod page;
pub mod table;
