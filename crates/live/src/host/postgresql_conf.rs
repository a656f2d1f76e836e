//! The parameters that PostgreSQL would use at its next start.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::{Map, Value, json};

use crate::host::node::{HostError, Node, SectionResult, list, read_text};

/// Source: PostgreSQL, `CONF_FILE_MAX_DEPTH`.
const MAX_DEPTH: usize = 10;

/// Files that include each other would otherwise be read exponentially often.
const MAX_FILES: usize = 200;

/// The file that `ALTER SYSTEM` writes.
const AUTO_CONF: &str = "postgresql.auto.conf";

/// The sizes that the section shows, each with its unit and its default in bytes.
const SIZES: [(&str, u64, u64); 3] =
    [("shared_buffers", 8 << 10, 128 << 20), ("max_wal_size", 1 << 20, 1 << 30), ("huge_page_size", 1 << 10, 0)];

/// PostgreSQL's configuration. Its values may contain secrets.
#[derive(Default)]
pub(crate) struct Parameters {
    /// The last value of each parameter, with the file that sets it; without a file it is Patroni's.
    values: BTreeMap<String, (String, Option<PathBuf>)>,
    /// The files that have to be readable.
    pub included: Vec<PathBuf>,
    /// Directories of `include_dir` that do not exist.
    pub missing_directories: Vec<PathBuf>,
    /// File and number of the lines that PostgreSQL cannot parse.
    syntax_errors: Vec<(PathBuf, usize)>,
}

/// A line of a configuration file.
#[derive(Debug, PartialEq, Eq)]
enum Line {
    Empty,
    Setting(String, String),
    Malformed,
}

/// The section `settings`: a fixed list of harmless parameters.
pub(crate) fn section(node: &Node) -> SectionResult {
    let parameters = Parameters::of(node)?;
    let mut section = Map::new();
    for (name, ..) in SIZES {
        if let Some(bytes) = parameters.size(name) {
            section.insert(format!("{name}_bytes"), json!(bytes));
        }
    }
    let huge_pages = match parameters.get("huge_pages") {
        Some(_) if parameters.is_on("huge_pages") => "on",
        Some(value) if !value.eq_ignore_ascii_case("try") => "off",
        _ => "try",
    };
    section.insert("huge_pages".to_owned(), json!(huge_pages));
    let is_altered = |name: &&str| {
        parameters.values.get(*name).and_then(|(_, file)| file.as_ref()).is_some_and(|it| it.ends_with(AUTO_CONF))
    };
    let altered: Vec<&str> = ["shared_buffers", "max_wal_size", "huge_pages"].into_iter().filter(is_altered).collect();
    section.insert("altered".to_owned(), json!(altered));
    let errors =
        parameters.syntax_errors.iter().map(|(file, line)| json!({"file": file.to_string_lossy(), "line": line}));
    section.insert("syntax_errors".to_owned(), errors.collect());
    Ok(Some(Value::Object(section)))
}

impl Parameters {
    /// Reads `postgresql.conf` with what it includes, then Patroni's local parameters, then `postgresql.auto.conf`.
    ///
    /// # Errors
    ///
    /// patrolint may not read one of the files, or `postgresql.conf` is missing.
    pub fn of(node: &Node) -> Result<Self, HostError> {
        let mut parameters = Self::default();
        let main = main_file(node);
        parameters.add_text(&main, &read_text(&main)?, 0)?;
        // Patroni writes postgresql.conf anew before each start, so a mistake in it does not last.
        parameters.syntax_errors.retain(|(file, _)| *file != main);
        let local = node.settings.parameters.iter().map(|(name, value)| (name.to_lowercase(), (value.clone(), None)));
        parameters.values.extend(local);
        let auto = node.data_dir.join(AUTO_CONF);
        if auto.exists() {
            parameters.add_file(&auto, 0)?;
        }
        Ok(parameters)
    }

    /// A parameter that is set and not empty.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(|(value, _)| value.as_str()).filter(|value| !value.is_empty())
    }

    /// Whether a parameter is set, even to nothing.
    pub fn is_set(&self, name: &str) -> bool {
        self.values.contains_key(name)
    }

    /// Whether a boolean parameter is set and true.
    pub fn is_on(&self, name: &str) -> bool {
        let value = self.get(name).unwrap_or("off").to_lowercase();
        ["on", "1"].contains(&value.as_str()) || "true".starts_with(&value) || "yes".starts_with(&value)
    }

    /// Whether this member archives WAL when it is the primary.
    pub fn is_archiving(&self) -> bool {
        self.is_on("archive_mode") || self.get("archive_mode") == Some("always")
    }

    /// The command that archives WAL when this member is the primary.
    pub fn archive_command(&self) -> Option<&str> {
        self.get("archive_command").filter(|_| self.is_archiving() && self.get("archive_library").is_none())
    }

    /// One of the [`SIZES`] in bytes; `None` if its value is invalid.
    pub fn size(&self, name: &str) -> Option<u64> {
        let (_, unit, default) = SIZES.into_iter().find(|(known, ..)| *known == name)?;
        self.get(name).map_or(Some(default), |text| bytes(text, unit))
    }

    /// The elements of a list with commas.
    pub fn elements(&self, name: &str) -> impl Iterator<Item = &str> {
        let elements = self.get(name).unwrap_or_default().split(',');
        elements.map(|element| element.trim().trim_matches('"')).filter(|element| !element.is_empty())
    }

    fn add_file(&mut self, path: &Path, depth: usize) -> Result<(), HostError> {
        if MAX_DEPTH < depth || MAX_FILES <= self.included.len() {
            return Ok(());
        }
        self.included.push(path.to_owned());
        match read_text(path) {
            Ok(text) => self.add_text(path, &text, depth),
            // If PostgreSQL's own user is denied, the section `files` has to go on and report it.
            Err(HostError::Denied(_)) if path.parent().is_some_and(|it| it.read_dir().is_ok()) => Ok(()),
            Err(error @ HostError::Denied(_)) => Err(error),
            Err(_) => Ok(()),
        }
    }

    fn add_text(&mut self, path: &Path, text: &str, depth: usize) -> Result<(), HostError> {
        let directory = path.parent().unwrap_or(path);
        for (index, line) in text.lines().enumerate() {
            match parse_line(line) {
                Line::Empty => {}
                Line::Malformed => self.syntax_errors.push((path.to_owned(), index + 1)),
                Line::Setting(name, value) => match name.as_str() {
                    "include_if_exists" if !directory.join(&value).exists() => {}
                    "include" | "include_if_exists" => self.add_file(&directory.join(value), depth + 1)?,
                    "include_dir" => self.add_directory(&directory.join(value), depth + 1)?,
                    _ => _ = self.values.insert(name, (value, Some(path.to_owned()))),
                },
            }
        }
        Ok(())
    }

    fn add_directory(&mut self, directory: &Path, depth: usize) -> Result<(), HostError> {
        if !directory.try_exists().unwrap_or(true) {
            self.missing_directories.push(directory.to_owned());
        }
        let is_read = |path: &PathBuf| {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            name.ends_with(".conf") && !name.starts_with('.') && !path.is_dir()
        };
        list(directory).into_iter().filter(is_read).try_for_each(|path| self.add_file(&path, depth))
    }
}

/// The path of `postgresql.conf`.
///
/// Source: patroni/postgresql/config.py, `ConfigHandler.__init__`, 4.1.5.
pub(crate) fn main_file(node: &Node) -> PathBuf {
    node.config_dir().join(format!("{}.conf", node.settings.get("postgresql.config_base_name").unwrap_or("postgresql")))
}

/// Source: PostgreSQL, src/backend/utils/misc/guc-file.l.
fn parse_line(line: &str) -> Line {
    let is_end = |rest: &str| rest.trim_start().is_empty() || rest.trim_start().starts_with('#');
    if is_end(line) {
        return Line::Empty;
    }
    let line = line.trim_start();
    let is_of_name = |it: char| it.is_ascii_alphanumeric() || !it.is_ascii() || "_.".contains(it);
    let (name, rest) = line.split_at(line.find(|it| !is_of_name(it)).unwrap_or(line.len()));
    let rest = rest.trim_start();
    let rest = rest.strip_prefix('=').unwrap_or(rest).trim_start();
    let value = match rest.strip_prefix('\'') {
        Some(quoted) => unquote(quoted),
        None => {
            let (word, rest) =
                rest.split_at(rest.find(|it| !is_of_name(it) && !"+-:/".contains(it)).unwrap_or(rest.len()));
            (!word.is_empty() && !word.starts_with('/')).then(|| (word.to_owned(), rest))
        }
    };
    match value {
        Some((value, rest)) if !name.is_empty() && is_end(rest) => Line::Setting(name.to_lowercase(), value),
        _ => Line::Malformed,
    }
}

/// The text up to the closing quote, and what follows it.
fn unquote(text: &str) -> Option<(String, &str)> {
    let mut value = String::new();
    let mut characters = text.chars();
    loop {
        match characters.next()? {
            '\'' if !characters.as_str().starts_with('\'') => return Some((value, characters.as_str())),
            '\'' | '\\' => value.push(characters.next()?),
            character => value.push(character),
        }
    }
}

/// A size such as `4GB`; a bare number counts in `unit` bytes.
fn bytes(text: &str, unit: u64) -> Option<u64> {
    let (number, suffix) = text.split_at(text.find(|it: char| it.is_ascii_alphabetic()).unwrap_or(text.len()));
    let units = [("", unit), ("B", 1), ("kB", 1 << 10), ("MB", 1 << 20), ("GB", 1 << 30), ("TB", 1 << 40)];
    let (_, factor) = units.into_iter().find(|(name, _)| *name == suffix.trim())?;
    Some((number.trim().parse::<f64>().ok()? * factor as f64) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_read_as_postgresql_reads_them() {
        let setting = |name: &str, value: &str| Line::Setting(name.to_owned(), value.to_owned());
        assert_eq!(parse_line("  # comment"), Line::Empty);
        assert_eq!(parse_line("Shared_Buffers=1GB# why"), setting("shared_buffers", "1GB"));
        assert_eq!(parse_line("include 'it''s \\'#.conf'\r"), setting("include", "it's '#.conf"));
        assert_eq!(parse_line("timezone = Etc/UTC"), setting("timezone", "Etc/UTC"));
        for line in ["work_mem = 4 MB", "a = 'open", "a =", "a = b,c", "= 1", "a = /tmp"] {
            assert_eq!(parse_line(line), Line::Malformed, "{line}");
        }
    }

    #[test]
    fn sizes_have_units() {
        assert_eq!([bytes("16", 8192), bytes("1.5 GB", 1), bytes("1gb", 1)], [Some(128 << 10), Some(3 << 29), None]);
    }
}
