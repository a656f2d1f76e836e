//! Another release of Patroni, or another minor version of PostgreSQL: the steps, and what changes for this cluster.

pub(crate) mod changes;
pub(crate) mod comparison;
mod effect_words;
mod effects;
mod recipe;
