//! Why a command could not answer, for programs. The contract is `schemas/failure.schema.json`.

use serde::Serialize;

use patrolint_answer::document::terminal::printable;

/// Version of the contract: grows when a field changes its meaning or goes away, not when one is added.
pub(crate) const SCHEMA_VERSION: u32 = 1;

pub(crate) fn document(message: &str, help: Option<&str>) -> FailureDocument {
    let error =
        ErrorObject { message: printable(message).into_owned(), help: help.map(|it| printable(it).into_owned()) };
    FailureDocument { schema_version: SCHEMA_VERSION, error }
}

/// What any command prints in place of its report when it fails.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct FailureDocument {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    error: ErrorObject,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ErrorObject {
    /// The reason, as standard error has it.
    message: String,
    /// What to do about it.
    help: Option<String>,
}
