//! Keys, their types and their places: the functions of the pages in `rules/schema`.

mod basebackup;
pub mod bootstrap;
mod consequences;
pub mod placement;
pub mod releases;
pub mod settings;
pub mod values;
