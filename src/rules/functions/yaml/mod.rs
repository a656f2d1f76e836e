//! What YAML makes of a text: the functions of the pages in `rules/yaml`.

pub mod layers;
pub mod scalars;
pub mod structure;
