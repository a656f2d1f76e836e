//! Describes a configuration key, an environment variable or a PostgreSQL parameter, for `patrolint explain`.

use patrolint_answer::document::terminal::{Detail, Look, printable};
use patrolint_model::config::schema;
use patrolint_model::config::schema::{Document, Key, Kind, OLDER_VARIABLES, Place, Standing};
use patrolint_model::postgresql::parameter::{Context, Parameter};

use crate::pages::registry::Registry;
use crate::pages::search;

const PARAMETERS: &str = "postgresql.parameters.";
const MAX_RULES: usize = 5;
const TITLE_WIDTH: usize = 14;

/// The page of a key, or a list if several keys end with `asked`.
pub fn explain(asked: &str, registry: &Registry, look: Look, detail: Detail) -> Option<String> {
    let path = path_of(asked);
    let mut page = KeyPage { look, text: String::new() };
    let keys = find(&path);
    let name = match keys.as_slice() {
        [] => page.parameter(path.strip_prefix(PARAMETERS).unwrap_or(&path))?,
        [(first, _), others @ ..] if others.iter().all(|(other, _)| other == first) => {
            keys.iter().for_each(|(path, key)| page.key(path, key));
            shortest_name(first)
        }
        _ => {
            page.choices(&path, &keys);
            return Some(page.text);
        }
    };
    page.rules(name, registry, detail);
    Some(page.text)
}

/// The paths of all keys, and the names of all variables.
pub fn names() -> impl Iterator<Item = String> {
    all_keys().map(|(path, _)| path).chain(schema::variables().iter().map(|(name, ..)| name.clone()))
}

fn all_keys() -> impl Iterator<Item = (String, &'static Key)> {
    schema::keys().flat_map(|key| key.expansions().into_iter().map(move |path| (path.join("."), key)))
}

/// The path that a variable sets, or that a key below `bootstrap.dcs` has in the dynamic configuration.
fn path_of(asked: &str) -> String {
    let variable = asked.to_uppercase();
    let current = OLDER_VARIABLES.iter().find(|(old, _)| *old == variable).map_or(variable.as_str(), |(_, new)| new);
    match schema::path_of_variable(current) {
        Some((_, path)) => path.join("."),
        None => asked.to_lowercase().trim_start_matches("bootstrap.dcs.").trim_end_matches(':').to_owned(),
    }
}

/// The keys with this path, or else those that end with it, or else the one that matches it through `*`.
fn find(path: &str) -> Vec<(String, &'static Key)> {
    let mut found: Vec<_> = all_keys().filter(|(known, _)| known == path).collect();
    if found.is_empty() {
        let ending = format!(".{path}");
        found.extend(all_keys().filter(|(known, _)| known.ends_with(&ending)));
    }
    if found.is_empty() {
        let segments: Vec<&str> = path.split('.').collect();
        let key = schema::find(Document::Dynamic, &segments).or_else(|| schema::find(Document::Local, &segments));
        // A final `*` would also match every typo.
        found.extend(key.filter(|key| !key.path.ends_with('*')).map(|key| (path.to_owned(), key)));
    }
    found
}

/// The last part of a path if no other key has it, because rule pages often leave out the section.
fn shortest_name(path: &str) -> &str {
    let last = path.rsplit('.').next().unwrap_or(path);
    if find(last).iter().all(|(other, _)| other == path) { last } else { path }
}

struct KeyPage {
    look: Look,
    text: String,
}

impl KeyPage {
    fn key(&mut self, path: &str, key: &Key) {
        self.heading(path, "configuration key", key.summary);
        match key.standing {
            Standing::Current => {}
            Standing::Renamed(name) => self.field("Renamed to", name),
            Standing::Deprecated(instead) => self.field("Deprecated", instead),
        }
        self.field("Type", &key.kind.expected());
        let mut unit = "";
        if let Kind::Integer(number) = key.kind {
            self.field("Range", &number.limits());
            if key.default.parse::<u64>().is_ok() {
                unit = number.unit;
            }
        }
        self.field("Default", format!("{} {unit}", key.default).trim());
        self.field("Set in", location(key.place));
        let prefix = format!("{path}.");
        let mut below: Vec<String> =
            all_keys().filter_map(|(known, _)| Some(known.strip_prefix(&prefix)?.to_owned())).collect();
        below.retain(|name| !name.contains(['.', '*', '[']));
        // The keys of a section take effect in different ways.
        if below.is_empty() {
            self.field("Takes effect", key.apply.text());
        }
        self.field("Keys", &below.join(", "));
        self.field("Patroni", &key.releases_text());
        for (variable, _) in key.variables().iter().filter(|(_, segments)| segments.join(".") == path) {
            let versions = key.environment_releases.map(|_| format!(" ({})", key.variable_releases_text()));
            self.field("Environment", &format!("{variable}{}", versions.unwrap_or_default()));
        }
    }

    /// Describes the newest definition of a parameter, and returns its name.
    fn parameter(&mut self, name: &str) -> Option<&'static str> {
        let parameter = Parameter::definitions(name).last()?;
        let summary = format!("As defined in PostgreSQL {}, whose manual has its meaning and default.", parameter.last);
        self.heading(parameter.name, "PostgreSQL parameter", &summary);
        self.field("Type", &parameter.kind.describe());
        let effect = match parameter.context {
            Context::Internal => "never, because it is read-only",
            Context::Postmaster => "with a restart of PostgreSQL",
            Context::Backend | Context::SuperuserBackend => "with a reload, for new sessions",
            Context::Sighup | Context::Superuser | Context::User => "with a reload",
        };
        self.field("Takes effect", effect);
        Some(parameter.name)
    }

    fn choices(&mut self, ending: &str, keys: &[(String, &Key)]) {
        self.text.push_str(&format!("{} configuration keys end with {ending}:\n\n", keys.len()));
        for (path, key) in keys {
            self.text.push_str(&format!(
                "  {}\n{}",
                self.look.palette.bold(path),
                self.look.wrap("    ", "    ", key.summary)
            ));
        }
        self.text.push_str("\nFor details, run patrolint explain with the full name.\n");
    }

    fn rules(&mut self, name: &str, registry: &Registry, detail: Detail) {
        let rules = search::about_key(registry.rules(), name);
        let limit = if detail == Detail::Full { rules.len() } else { MAX_RULES };
        if !rules.is_empty() {
            self.text.push_str(&format!("\n{}\n", self.look.palette.bold("Related rules")));
        }
        for rule in rules.iter().take(limit) {
            let code = format!("  {}  ", rule.code());
            self.text.push_str(&printable(&self.look.wrap(&code, &" ".repeat(code.len()), rule.title())));
        }
        if limit < rules.len() {
            self.text.push_str(&format!("  -v lists {} more.\n", rules.len() - limit));
        }
    }

    fn heading(&mut self, name: &str, kind: &str, summary: &str) {
        let gap = if self.text.is_empty() { "" } else { "\n" };
        let name = self.look.palette.bold(&printable(name));
        self.text.push_str(&format!("{gap}{name} ({kind})\n{}\n", self.look.wrap("  ", "  ", summary)));
    }

    /// Adds a titled line, unless the value is empty.
    fn field(&mut self, title: &str, value: &str) {
        if !value.is_empty() {
            self.text.push_str(&self.look.wrap(
                &format!("  {title:TITLE_WIDTH$}"),
                &" ".repeat(TITLE_WIDTH + 2),
                value,
            ));
        }
    }
}

fn location(place: Place) -> &'static str {
    match place {
        Place::Local => "patroni.yml, on each node",
        Place::Dynamic => "the dynamic configuration (patronictl edit-config)",
        Place::Both => "the dynamic configuration (patronictl edit-config), or patroni.yml, which takes precedence",
    }
}
