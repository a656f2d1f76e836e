//! The debug log: what a maintainer needs when a user reports a wrong answer. `PATROLINT_LOG` turns it on.
//!
//! Each event names its target, such as `patrolint::rules`, because the manual lists these and they must outlast a move of the code.

use std::io::{self, Write};

use tracing::Level;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::{Layer, filter};

use patrolint_answer::document::terminal::printable;
use patrolint_model::secrets::prose;

use crate::cli::Failure;

const VARIABLE: &str = "PATROLINT_LOG";

/// Sends the log to standard error, if the variable asks for it.
pub fn start() {
    let Some(value) = std::env::var_os(VARIABLE).filter(|value| !value.is_empty()) else { return };
    let Some(targets) = value.to_str().and_then(targets) else {
        return Failure::new(format!("{VARIABLE} is ignored because its value is not a log level"))
            .with_help("set it to debug or trace, or to a module and a level such as patrolint::rules=trace")
            .warn();
    };
    // The client libraries log whole requests, with their credentials.
    let is_own = filter::filter_fn(|event| event.target().starts_with("patrolint"));
    let lines = tracing_subscriber::fmt::layer().without_time().with_writer(|| MaskedStderr);
    let subscriber = tracing_subscriber::registry().with(lines.with_filter(targets).with_filter(is_own));
    // A program that calls `patrolint::run` may have a subscriber of its own, which then stays.
    let _ = tracing::subscriber::set_global_default(subscriber);
}

/// Reads a level, or a list of `module=level`.
fn targets(value: &str) -> Option<Targets> {
    if value == "1" {
        return Some(Targets::new().with_default(Level::DEBUG));
    }
    // Any word would pass as the name of a module, and a misspelt level would silently log nothing.
    let is_valid = |part: &str| part.starts_with("patrolint") || part.parse::<LevelFilter>().is_ok();
    if value.split(',').all(is_valid) { value.parse().ok() } else { None }
}

/// Masks each event. Events name only what reports show, so this is a second line of defence.
struct MaskedStderr;

impl Write for MaskedStderr {
    /// The subscriber writes an event in one call.
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let masked = prose::mask_marked(String::from_utf8_lossy(event).trim_end());
        // A log that cannot be written must not change the answer.
        let _ = writeln!(io::stderr().lock(), "{}", printable(&masked).replace('\n', " "));
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
