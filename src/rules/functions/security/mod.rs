//! Who gets in: the functions of the pages in `rules/security`.

pub mod access;
pub mod allowlist;
pub mod hba;
