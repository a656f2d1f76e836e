//! What Patroni does with a value that it cannot use.

use patrolint_model::config::schema::Document;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::{Node, Value};
use patrolint_model::version::PatroniVersion;

/// How a value is written.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Written {
    /// In any wrong way.
    Anyhow,
    /// As a string, where Patroni expects a list.
    Text,
    /// As nothing.
    Empty,
    /// As anything but a string, also as nothing.
    NoText,
    /// As anything but a string that is not taken for unset.
    SetToNoText,
}

/// What comes of a wrong value, by its key.
struct Row {
    document: Document,
    /// The key's place; `a|b` is either of two names.
    path: &'static str,
    written: Written,
    /// The releases that this is about, as a condition on versions.
    releases: &'static str,
    text: &'static str,
    /// Whether the node does not work with it.
    is_fatal: bool,
}

const fn local(path: &'static str, written: Written, text: &'static str) -> Row {
    Row { document: Document::Local, path, written, releases: "", text, is_fatal: false }
}

const fn dynamic(path: &'static str, written: Written, text: &'static str) -> Row {
    Row { document: Document::Dynamic, ..local(path, written, text) }
}

impl Row {
    const fn releases(self, releases: &'static str) -> Self {
        Self { releases, ..self }
    }

    const fn fatal(self) -> Self {
        Self { is_fatal: true, ..self }
    }
}

/// The first row that fits counts.
///
/// Source: patroni/watchdog/base.py, `parse_mode`; patroni/api.py, `RestApiServer._build_allowlist`, `check_access` and
/// `__initialize`; patroni/config.py, `Config._build_effective_configuration`; patroni/dcs/__init__.py, `AbstractDCS.__init__`; patroni/log.py, `PatroniLogger.reload_config`; patroni/postgresql/bootstrap.py, `create_replica`;
/// patroni/postgresql/config.py, `append_pg_hba` and `build_recovery_params`; 2.0.0 to 4.1.5.
const ROWS: [Row; 31] = [
    local("name|scope", Written::Empty, "Patroni does not start, because it treats an empty value as missing").fatal(),
    local("namespace|scope", Written::Text, "Patroni does not start, because it cannot build its path in the DCS")
        .fatal(),
    local("restapi", Written::Empty, "Patroni does not start, because it has no address to listen on").fatal(),
    local("restapi.listen", Written::NoText, "Patroni does not start, because it refuses the address").fatal(),
    local("restapi|postgresql.connect_address", Written::SetToNoText, NOT_SPLIT).fatal(),
    local("restapi.certfile", Written::SetToNoText, NO_PATH).fatal(),
    local("postgresql.listen", Written::NoText, NOT_SPLIT).fatal(),
    local("postgresql.proxy_address", Written::SetToNoText, NOT_SPLIT).fatal(),
    local("postgresql.data_dir", Written::NoText, NO_PATH).fatal(),
    local("postgresql.bin_dir|pgpass", Written::SetToNoText, NO_PATH).fatal(),
    local(
        "watchdog.mode",
        Written::NoText,
        "Patroni does not start, because it calls lower() on a value that is not a string",
    )
    .releases("< 3.0.1")
    .fatal(),
    local(
        "watchdog.mode",
        Written::Anyhow,
        "Patroni disables the watchdog, so nothing resets this node if Patroni hangs",
    ),
    local("restapi.allowlist", Written::Text, ALLOWS_ALL),
    local("restapi.allowlist", Written::Empty, ALLOWS_ALL),
    local("restapi.verify_client", Written::Anyhow, "Patroni requires no client certificate"),
    local("restapi.server_tokens", Written::Anyhow, "Patroni treats it as original"),
    local("log.level", Written::Anyhow, "Patroni does not start, because Python's logging refuses the level").fatal(),
    local("citus.databases", Written::Anyhow, "Patroni ignores the section citus, and runs the node without Citus")
        .fatal(),
    dynamic("synchronous_cross_site", Written::Anyhow, "Patroni chooses synchronous standbys from any site"),
    local("log.type", Written::Anyhow, "Patroni writes a plain log"),
    local("log.dir", Written::NoText, NO_PATH).fatal(),
    local(
        "log.format",
        Written::Text,
        "Patroni does not start, because Python's logging refuses a format without a field",
    )
    .fatal(),
    local("log.format", Written::SetToNoText, "Patroni does not start, because it expects a string")
        .releases("< 3.3.0")
        .fatal(),
    local(
        "log.traceback_level",
        Written::NoText,
        "Patroni does not start, because it calls lower() on a value that is not a string",
    )
    .fatal(),
    local("log.traceback_level", Written::Anyhow, "Patroni treats it as ERROR"),
    local("bootstrap.pg_hba", Written::Text, "Patroni writes one character per line, so PostgreSQL does not start"),
    local("bootstrap.pg_hba", Written::Empty, "the bootstrap fails").fatal(),
    local("postgresql.create_replica_methods|create_replica_method", Written::Text, METHOD_PER_LETTER),
    dynamic("postgresql.create_replica_methods|create_replica_method", Written::Text, METHOD_PER_LETTER),
    dynamic("standby_cluster.create_replica_methods", Written::Text, METHOD_PER_LETTER),
    dynamic(
        "standby_cluster.primary_slot_name",
        Written::Empty,
        "before Patroni 4.1.6, the standby leader raises AttributeError in every HA loop; without the key it streams without a slot",
    )
    .releases("< 4.1.6")
    .fatal(),
];

const NO_PATH: &str = "Patroni does not start, because it expects a path";
const NOT_SPLIT: &str = "Patroni does not start, because it cannot separate host and port";
const ALLOWS_ALL: &str = "Patroni treats it as an empty list, so it refuses no address";
const METHOD_PER_LETTER: &str = "Patroni treats each character as a method, and creates no replica with it";

/// What Patroni makes of the wrong value of a key, and whether the node does not work with it.
pub(crate) fn consequence(
    root: &Node,
    document: Document,
    path: &[&str],
    value: &Value,
    version: PatroniVersion,
) -> Option<(&'static str, bool)> {
    let is_written = |written: Written| match (written, value) {
        (Written::Anyhow, _) => true,
        (Written::Text, Value::String(_)) | (Written::Empty, Value::Null) => true,
        (Written::NoText, value) => !matches!(value, Value::String(_)),
        (Written::SetToNoText, value) => !matches!(value, Value::String(_)) && python::truthy(value),
        _ => false,
    };
    let fits = |row: &&Row| {
        let mut names = path.iter();
        let is_path =
            row.path.split('.').all(|one| names.next().is_some_and(|name| one.split('|').any(|one| one == *name)));
        row.document == document
            && is_path
            && names.next().is_none()
            && is_written(row.written)
            && (row.releases.is_empty() || version.fulfils(row.releases) == Ok(true))
    };
    let row = ROWS.iter().find(fits)?;
    // The validator refuses these words, and Patroni takes them for those that it accepts.
    let is_word = |word: &str| matches!(value, Value::String(text) if *text == *word);
    let is_understood = ["require", "auto", "disable", "disabled"].into_iter().any(is_word);
    if path == ["watchdog", "mode"] && is_understood {
        return None;
    }
    let is_true = |path: &[&str]| root.at(path).is_some_and(|node| python::truthy(&node.value));
    if row.text == ALLOWS_ALL && is_true(&["restapi", "allowlist_include_members"]) {
        return Some((
            "Patroni treats it as an empty list, so it refuses all addresses but those of the members",
            false,
        ));
    }
    // A standby leader that replays from an archive alone, or a cluster without slots, does not look at the name.
    let streams = || is_true(&["standby_cluster", "host"]) || is_true(&["standby_cluster", "port"]);
    let uses_slots =
        || root.at(&["postgresql", "use_slots"]).is_none_or(|node| python::parse_bool(&node.value) != Some(false));
    let needs_slot = path.last() == Some(&"primary_slot_name");
    (!needs_slot || streams() && uses_slots()).then_some((row.text, row.is_fatal))
}

#[cfg(test)]
mod tests {
    use super::*;
    use patrolint_model::config::schema;

    #[test]
    fn every_row_is_about_a_key_of_the_schema() {
        for row in &ROWS {
            let path: Vec<&str> = row.path.split('.').map(|one| one.split('|').next().unwrap_or(one)).collect();
            assert!(schema::find(row.document, &path).is_some(), "{}", row.path);
        }
    }
}
