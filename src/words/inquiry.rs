//! The commands with which a user finds out what a diagnosis leaves open.

use crate::diagnosis::Check;
use crate::diagnosis::chain::Advice;
use crate::evidence::UNNAMED;
use crate::parse::log::Stamp;
use crate::parse::shell::quoted;

/// How to find out whether something is so.
pub fn inquiry(check: &Check, scope: Option<&str>) -> Advice {
    let scope = quoted(scope.unwrap_or(UNNAMED));
    let on = |node: &Option<String>| node.as_ref().map(|node| format!(" on {node}")).unwrap_or_default();
    match check {
        Check::Ask { url, from } => {
            command(format!("Test this address{}.", on(from)), format!("curl -s {}", quoted(url)))
        }
        Check::Log { node, at } => {
            command(format!("Read Patroni's log{}.", on(node)), format!("journalctl -u patroni{}", around(*at)))
        }
        Check::PostgresqlLog(node) => command(
            format!("Read the newest file in PostgreSQL's log_directory{}, and Patroni's log.", on(node)),
            "journalctl -u patroni -n 200".to_owned(),
        ),
        Check::Archiver(node) => command(
            format!("Read PostgreSQL's log{} for that time, and check the archiver.", on(node)),
            "psql -c 'SELECT * FROM pg_stat_archiver'".to_owned(),
        ),
        Check::ControlData(node) => {
            command(format!("Read the control data{}.", on(node)), "pg_controldata DATA_DIR".to_owned())
        }
        Check::Configuration => command("Check the dynamic configuration.", format!("patronictl show-config {scope}")),
        Check::List => command(
            "Check the response to the request, and the state of the members.",
            format!("patronictl list {scope} -e"),
        ),
    }
}

/// Options of journalctl for what led to something at a time.
fn around(at: Option<Stamp>) -> String {
    const SECONDS_BEFORE: i64 = 120;
    at.and_then(|at| at.before(SECONDS_BEFORE)).map(|since| format!(" --since '{since}'")).unwrap_or_default()
}

pub(super) fn command(text: impl Into<String>, run: String) -> Advice {
    Advice { text: text.into(), run: Some(run) }
}
