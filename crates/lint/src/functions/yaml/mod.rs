//! What YAML makes of a text: the functions of the pages in `rules/yaml`.

pub(crate) mod layers;
pub(crate) mod scalars;
pub(crate) mod structure;
