//! Who gets in: the functions of the pages in `rules/security`.

pub(crate) mod access;
pub(crate) mod allowlist;
pub(crate) mod hba;
