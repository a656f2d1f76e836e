//! The rules of `check`, their findings and their fixes.

pub mod advice;
pub mod clients_path;
pub mod configurations;
pub mod findings_text;
pub mod fixes;
pub mod hosts;
pub mod pages;
pub mod precedence;
pub mod settings;
