//! What PostgreSQL prints about damaged data, a full disk, and commits that are blocked or not safe. No answer may pass over it in silence.

use std::sync::LazyLock;

use regex::Regex;

static GRAVE: LazyLock<Regex> = LazyLock::new(|| {
    const MESSAGES: [&str; 8] = [
        "invalid page in block",
        "page verification failed",
        "incorrect resource manager data checksum",
        "could not (?:read|write) block",
        "could not (?:write to|extend|fsync) file",
        "canceling (?:the )?wait for synchronous replication",
        "database is not accepting commands",
        "database \"[^\"\\n]{1,63}\" must be vacuumed within",
    ];
    // PostgreSQL writes two blanks after the level.
    Regex::new(&format!("PANIC:  |:  (?:{})", MESSAGES.join("|")))
        .expect("the pattern is a constant that the tests compile")
});

/// The number of the first line of a text that has such a message.
pub(crate) fn first_line(text: &str) -> Option<usize> {
    GRAVE.find(text).map(|found| text[..found.start()].matches('\n').count() + 1)
}

/// Whether `name = value` gives up durability or refuses writes.
pub(crate) fn is_setting(text: &str) -> bool {
    let Some((name, value)) = text.split_once('=') else { return false };
    let value = value.trim_matches([' ', '\'', '+', '\r']).to_lowercase();
    match name.trim() {
        "synchronous_commit" | "fsync" | "full_page_writes" => {
            matches!(value.as_str(), "off" | "false" | "0" | "local")
        }
        "default_transaction_read_only" => matches!(value.as_str(), "on" | "true" | "1"),
        _ => false,
    }
}

/// Whether a row of psql shows such a setting, as `\drds` does for a role or a database.
pub(crate) fn is_setting_in_a_table(line: &str) -> bool {
    line.split('|').skip(1).any(is_setting)
}

/// The number of the first line with such a setting, if this is a configuration file of PostgreSQL.
pub(crate) fn first_altered_setting(name: &str, text: &str) -> Option<usize> {
    let is_altered = name.ends_with("postgresql.auto.conf");
    // Patroni writes its own parameters to the main file, and the rules check those.
    let is_main = name.ends_with("postgresql.conf") || name.ends_with("postgresql.base.conf");
    let counts = |line: &str| is_setting(line) && (is_altered || line.starts_with("default_transaction_read_only"));
    (is_altered || is_main).then(|| text.lines().position(counts))?.map(|index| index + 1)
}
