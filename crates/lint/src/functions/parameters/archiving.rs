//! An `archive_command` that copies WAL with `cp`.

use std::path::{Component, Path};

use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Node;

use crate::facts::Subject;
use crate::functions::Hits;
use crate::functions::parameters::{entries, parameters};
use crate::functions::{Hit, shown};

/// What a command does with a WAL file.
#[derive(Debug, PartialEq, Eq)]
struct Copying<'a> {
    /// The file or directory that `cp` writes to.
    target: &'a str,
    overwrites: bool,
}

/// The commands that end with `cp %p TARGET`, where archiving is on.
pub(crate) fn archive_copies(subject: &Subject<'_>) -> Hits {
    let files: Vec<&Node> = match subject.configuration {
        Some(file) => file.document.iter().collect(),
        None => subject.scene.documents().collect(),
    };
    let dynamic = subject.dynamic.map(|dynamic| dynamic.node);
    let mode = files.iter().copied().chain(dynamic).find_map(|node| parameters(node)?.get("archive_mode"));
    let is_on =
        |mode: &Node| python::parse_bool(&mode.value) == Some(true) || shown(mode).eq_ignore_ascii_case("always");
    if !mode.is_some_and(is_on) {
        return Ok(Vec::new());
    }
    let data_directories = || files.iter().filter_map(|file| file.at(&["postgresql", "data_dir"])?.as_str());
    let commands = entries(subject).filter(|entry| entry.key.as_str() == Some("archive_command"));
    let hits = commands.filter_map(|entry| {
        let Copying { target, overwrites } = copying(entry.value.as_str()?)?;
        let path = Path::new(target);
        // PostgreSQL runs the command in the data directory.
        let is_inside = path.components().all(|part| part != Component::ParentDir)
            && (!target.starts_with('/') || data_directories().any(|it| it.starts_with('/') && path.starts_with(it)));
        let file =
            if target.contains("%f") { target.to_owned() } else { format!("{}/%f", target.trim_end_matches('/')) };
        Some(
            Hit::at(entry.value.span, "")
                .with("target", file)
                .with("overwrites", overwrites)
                .with("is_inside", is_inside),
        )
    });
    Ok(hits.collect())
}

/// Reads `[mkdir … &&] [test … &&] cp [OPTION…] %p TARGET`. Any other command may do anything.
fn copying(command: &str) -> Option<Copying<'_>> {
    let words = |step| str::split_whitespace(step).map(|word| word.trim_matches(['"', '\''])).collect::<Vec<_>>();
    let steps: Vec<Vec<&str>> = command.split("&&").map(words).collect();
    let (last, before) = steps.split_last()?;
    let ["cp" | "/bin/cp" | "/usr/bin/cp", options @ .., "%p", target] = last.as_slice() else { return None };
    let is_path = target.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/._-%".contains(&byte));
    let is_known = before.iter().all(|step| matches!(step.first(), Some(&("test" | "[" | "mkdir"))));
    if !is_path || !is_known || target.is_empty() || target.starts_with("/dev/") {
        return None;
    }
    let is_tested = before.iter().any(|step| step.contains(&"!") && step.iter().any(|word| word.contains("%f")));
    let replaces = |option: &&str| option.strip_prefix('-').is_some_and(|it| it.chars().all(|it| "afpv".contains(it)));
    Some(Copying { target, overwrites: !is_tested && options.iter().all(replaces) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_plain_copy_is_read() {
        for (command, overwrites) in [
            ("cp %p /a/%f", Some(true)),
            ("mkdir -p /a && /bin/cp -f \"%p\" \"/a/%f\"", Some(true)),
            ("test -d /a && cp %p /a", Some(true)),
            ("test ! -f /a/%f && cp %p /a/%f", Some(false)),
            ("cp -n %p /a/%f", Some(false)),
            ("cd /a && cp %p %f", None),
            ("cp %p $ARCHIVE/%f", None),
            ("cp %p /dev/null", None),
            ("", None),
        ] {
            assert_eq!(copying(command).map(|it| it.overwrites), overwrites, "{command}");
        }
    }
}
