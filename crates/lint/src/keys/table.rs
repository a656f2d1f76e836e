//! The documentation of every key, as Markdown.

use patrolint_model::config::schema;
use patrolint_model::config::schema::{Key, Kind, Place, Standing};

const HEAD: &str = "\
# Configuration keys

This page lists every key that any supported version of Patroni reads. `patrolint explain KEY` prints one entry, and `patrolint schema table`
generates the page.

In a key, `{a,b}` stands for either name, `*` for any name, and `[]` for a list item. If no versions are given, all versions read the key.

A key that ends in `_primary`, `_replica` or `_standby_leader` applies while a member has that role, and wins over the general key even if that is local.
patrolint checks `pg_hba` for each role, and checks a switchover candidate with the settings that it gets at its promotion.
";

/// All keys, by the configuration that they stand in.
pub fn key_table() -> String {
    let mut text = HEAD.to_owned();
    for (place, heading) in [
        (Place::Local, "Local configuration: patroni.yml and the environment"),
        (Place::Dynamic, "Dynamic configuration: /config in the DCS, and bootstrap.dcs"),
        (Place::Both, "Local or dynamic: the local value takes precedence"),
    ] {
        text.push_str(&format!("\n## {heading}\n\n| key | {} |\n", COLUMNS.join(" | ")));
        text.push_str("|---|---|---|---|---|---|---|\n");
        schema::keys().filter(|key| key.place == place).for_each(|key| text.push_str(&row(key)));
    }
    text
}

fn row(key: &Key) -> String {
    format!("| `{}` | {} |\n", braced(key.path).replace(".[]", "[]"), cells(key).join(" | "))
}

/// The titles of [`cells`].
pub(crate) const COLUMNS: [&str; 6] =
    ["description", "value", "default", "a change takes effect", "versions", "environment"];

/// What is known of a key, in Markdown.
pub(crate) fn cells(key: &Key) -> [String; 6] {
    let mut summary = key.summary.to_owned();
    match key.standing {
        Standing::Current => {}
        Standing::Renamed(to) => summary.push_str(&format!(" **Renamed** to `{}`.", braced(to))),
        Standing::Deprecated(instead) => summary.push_str(&format!(" **Deprecated**: {instead}.")),
    }
    if key.is_secret() {
        summary.push_str(" **Secret.**");
    }
    let limits = match &key.kind {
        Kind::Integer(number) => number.limits(),
        _ => String::new(),
    };
    let value = match limits.is_empty() {
        true => key.kind.expected(),
        false => format!("{}, {limits}", key.kind.expected()),
    };
    let default = if key.default.is_empty() { String::new() } else { format!("`{}`", key.default) };
    let variables: Vec<String> = key.variables().into_iter().map(|(name, _)| format!("`{name}`")).collect();
    [summary, value, default, key.apply.text().to_owned(), key.releases_text(), variables.join(" ")]
}

/// `a|b.c` as `{a,b}.c`, which a Markdown table can hold.
fn braced(path: &str) -> String {
    let segments = path.split('.').map(|segment| match segment.contains('|') {
        true => format!("{{{}}}", segment.replace('|', ",")),
        false => segment.to_owned(),
    });
    segments.collect::<Vec<_>>().join(".")
}
