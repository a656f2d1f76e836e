//! The commands with which a user finds out what a diagnosis leaves open.

use patrolint_formats::log::Stamp;
use patrolint_model::advice::Advice;
use patrolint_model::command::{CommandLine, CommandTarget};
use patrolint_model::syntax::shell::quoted;

use crate::diagnosis::Check;

/// How to find out whether something is so.
pub(crate) fn inquiry(check: &Check, target: &CommandTarget) -> Advice {
    let unit = target.unit();
    let on = |node: &Option<String>| node.as_ref().map(|node| format!(" on {node}")).unwrap_or_default();
    match check {
        Check::Ask { url, from } => {
            command(format!("Test this address{}.", on(from)), CommandLine::plain(format!("curl -s {}", quoted(url))))
        }
        Check::Log { node, at } => command(
            format!("Read Patroni's log{}.", on(node)),
            CommandLine::plain(format!("journalctl -u {unit}{}", around(*at))),
        ),
        Check::PostgresqlLog(node) => command(
            format!("Read the newest file in PostgreSQL's log_directory{}, and Patroni's log.", on(node)),
            CommandLine::plain(format!("journalctl -u {unit} -n 200")),
        ),
        Check::Archiver(node) => command(
            format!("Read PostgreSQL's log{} for that time, and check the archiver.", on(node)),
            CommandLine::plain("psql -c 'SELECT * FROM pg_stat_archiver'"),
        ),
        Check::ControlData(node) => {
            command(format!("Read the control data{}.", on(node)), CommandLine::plain("pg_controldata DATA_DIR"))
        }
        Check::Configuration => command("Check the dynamic configuration.", target.patronictl("show-config", "")),
        Check::List => {
            command("Check the response to the request, and the state of the members.", target.patronictl("list", "-e"))
        }
    }
}

/// Options of journalctl for what led to something at a time.
fn around(at: Option<Stamp>) -> String {
    const SECONDS_BEFORE: i64 = 120;
    at.and_then(|at| at.before(SECONDS_BEFORE)).map(|since| format!(" --since '{since}'")).unwrap_or_default()
}

pub(super) fn command(text: impl Into<String>, run: CommandLine) -> Advice {
    Advice::new(text, Some(run))
}
