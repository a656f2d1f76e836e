//! Keys, their types and their places: the functions of the pages in `rules/schema`.

mod basebackup;
pub(crate) mod bootstrap;
mod consequences;
pub(crate) mod placement;
pub(crate) mod releases;
pub(crate) mod settings;
pub(crate) mod values;
