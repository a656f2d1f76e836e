//! What the CONTEXT of a PostgreSQL message, or its absence, shows about the database function that was running.

use patrolint_formats::log::{Line, LogLevel, Program};

/// Whether a function in a procedural language was running. The CONTEXT names the language in every translation.
pub(crate) fn is_in_function(line: &Line) -> bool {
    line.level <= Some(LogLevel::Error) && line.details.iter().any(|detail| names_language(detail))
}

/// Whether a function wrote the message itself, even if it has the wording of one of PostgreSQL's.
/// Of PL/pgSQL's statements, only these two write a message, and their names are not translated.
pub(crate) fn is_raised_by_function(line: &Line) -> bool {
    let raises =
        |detail: &String| !detail.contains("PL/pgSQL") || detail.contains("RAISE") || detail.contains("ASSERT");
    is_in_function(line) && line.details.iter().filter(|detail| names_language(detail)).any(raises)
}

/// Whether a message that no catalogue knows can be a function's warning or notice. With `log_error_verbosity = terse`, these have
/// no CONTEXT, and no other detail.
pub(crate) fn may_be_raised_in_terse_log(line: &Line) -> bool {
    let is_of_server = line.program == Some(Program::Postgres) && line.process.is_none();
    is_of_server && line.details.is_empty() && line.level.is_some_and(|level| level <= LogLevel::Warning)
}

/// Whether a text has `PL/pgSQL`, `PL/Python` or the like, and not just a path such as `/APPL/data`.
fn names_language(text: &str) -> bool {
    let is_of_path = |letter: char| letter.is_ascii_alphanumeric() || letter == '/';
    text.match_indices("PL/").any(|(at, _)| !text[..at].ends_with(is_of_path))
}
