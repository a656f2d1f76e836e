//! Units of systemd that start Patroni.
//!
//! Source: systemd, `systemd.exec(5)` and `systemd.service(5)`, 255.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::deployment::Deployment;
use patrolint_formats::path::{directory, nearest};

use crate::Place;
use crate::daemons::interpolation::Variables;
use crate::daemons::{Daemon, Files, Mounted, Variable, interpolation};

/// The daemon of a unit; `None`: it is no unit, or that of another program.
pub(super) fn daemon(files: &Files, file: &str, deployment: &Deployment) -> Option<Daemon> {
    deployment.documents.is_empty().then_some(())?;
    let settings = || settings(&deployment.text);
    let command = settings().find(|(name, ..)| *name == "ExecStart").map(|(_, value, _)| value)?;
    command.contains("patroni").then_some(())?;
    let mut variables: BTreeMap<String, Variable> = BTreeMap::new();
    for (_, value, start) in settings().filter(|(name, ..)| *name == "Environment") {
        variables.extend(assignments(file, value, start).map(|variable| (variable.name.clone(), variable)));
    }
    for (_, value, _) in settings().filter(|(name, ..)| *name == "EnvironmentFile") {
        // It is the path on the host; in a repository the file may lie anywhere.
        let Some(path) = of_this_name(file, value.trim_start_matches('-'), files.variables.keys()) else { continue };
        let found = interpolation::variables(path, &files.variables[path], &Variables::new()).into_iter();
        variables.extend(found.map(|(name, known)| {
            let name_place = Some(known.name_place);
            (name.clone(), Variable { name, value: known.value, place: known.place, name_place })
        }));
    }
    let arguments = command.split_whitespace().skip(1);
    let mounted = arguments.filter_map(|argument| {
        let path = of_this_name(file, argument, files.configurations.iter())?;
        Some(Mounted::Path(path.to_owned(), argument.to_owned()))
    });
    let folders = files.configurations.iter().map(|path| directory(path));
    let folder = configuration_directory(file, &deployment.text, folders);
    let mounted = mounted.chain(folder.map(|folder| Mounted::Path(folder.to_owned(), String::new()))).collect();
    Some(Daemon { variables, mounted, command: command.to_owned(), ..Daemon::of_file(file) })
}

/// The one of these folders that a unit starts Patroni with, as in `ExecStart=/usr/bin/patroni /etc/patroni/conf.d`.
pub fn configuration_directory<'a>(file: &str, text: &str, folders: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let command = settings(text).find(|(name, value, _)| *name == "ExecStart" && value.contains("patroni"))?.1;
    let mut arguments = command.split_whitespace().skip_while(|word| !word.ends_with("patroni")).skip(1);
    let name = arguments.find(|word| word.starts_with('/'))?.trim_end_matches('/').rsplit('/').next()?;
    let folders: BTreeSet<&str> = folders.filter(|folder| folder.rsplit('/').next() == Some(name)).collect();
    nearest(file, folders.into_iter().map(|folder| (folder, folder)))
}

/// The nearest file with the name that a path ends with.
fn of_this_name<'a>(file: &str, path: &str, known: impl Iterator<Item = &'a String>) -> Option<&'a str> {
    let name = path.rsplit('/').next().filter(|name| !name.is_empty())?;
    let known = known.map(String::as_str).filter(|known| known.rsplit('/').next() == Some(name));
    nearest(file, known.map(|known| (known, known)))
}

/// The settings of a unit, each with its value and where that begins.
fn settings(text: &str) -> impl Iterator<Item = (&str, &str, usize)> {
    let mut start = 0;
    let lines = text.split_inclusive('\n').map(move |line| {
        start += line.len();
        (start - line.len(), line)
    });
    lines.filter(|(_, line)| !line.starts_with(['#', ';'])).filter_map(|(start, line)| {
        let (name, value) = line.split_once('=')?;
        let trimmed = value.trim_start();
        Some((name.trim(), trimmed.trim_end(), start + line.len() - trimmed.len()))
    })
}

/// `A=b "C=d e"`: assignments, each in quotes or without blanks.
fn assignments(file: &str, text: &str, start: usize) -> impl Iterator<Item = Variable> {
    let mut rest = text;
    let words = std::iter::from_fn(move || {
        rest = rest.trim_start();
        let quote = rest.chars().next().filter(|first| matches!(first, '"' | '\''));
        let from = text.len() - rest.len() + quote.map_or(0, char::len_utf8);
        let inner = &text[from..];
        let length = inner.find(|letter: char| quote.map_or(letter.is_whitespace(), |quote| letter == quote));
        let length = length.unwrap_or(inner.len());
        rest = inner[length..].strip_prefix(['"', '\'']).unwrap_or(&inner[length..]);
        (0 < length).then(|| (from, &inner[..length]))
    });
    words.filter_map(move |(from, word)| {
        let (name, value) = word.split_once('=')?;
        let end = start + from + word.len();
        let place = Place { file: file.to_owned(), start: end - value.len(), end };
        // `%H` and the like are known on the host alone.
        let value = (!value.replace("%%", "").contains('%')).then(|| value.replace("%%", "%"));
        Some(Variable { name: name.to_owned(), value, place, name_place: None })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_sets_variables_with_and_without_quotes() {
        let text = "[Service]\n#Environment=X=1\nEnvironment=A=b \"C=d e\" 'F=%H'\nEnvironment = G=\n";
        let variables = settings(text).filter(|(name, ..)| *name == "Environment");
        let variables = variables.flat_map(|(_, value, start)| assignments("a", value, start));
        let found: Vec<_> = variables
            .map(|variable| {
                let place = text[variable.place.start..variable.place.end].to_owned();
                (variable.name, variable.value, place)
            })
            .collect();
        let expect = |name: &str, value: Option<&str>, place: &str| {
            (name.to_owned(), value.map(str::to_owned), place.to_owned())
        };
        let expected = [
            expect("A", Some("b"), "b"),
            expect("C", Some("d e"), "d e"),
            expect("F", None, "%H"),
            expect("G", Some(""), ""),
        ];
        assert_eq!(found, expected);
    }
}
