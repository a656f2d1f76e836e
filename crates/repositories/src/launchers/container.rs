//! Takes a machine through the instructions of a Dockerfile, and through the start of a Compose service.

use std::collections::BTreeMap;

use patrolint_formats::path::resolved;
use patrolint_formats::shell_commands::commands;
use patrolint_model::source_map::NOWHERE;
use patrolint_model::syntax::shell::quoted;
use patrolint_model::syntax::tree::Node;
use patrolint_model::syntax::yaml;

use crate::launchers::machine::{BYTES_PER_STEP, Machine};

/// What a container starts with, each as a line of the shell.
#[derive(Default)]
pub(super) struct StartCommand {
    entrypoint: String,
    command: String,
}

impl StartCommand {
    /// An entrypoint usually ends by running the command.
    pub fn command_line(&self) -> String {
        let is_shell =
            self.entrypoint.ends_with(" -c") || self.entrypoint.ends_with("sh") && !self.entrypoint.contains('.');
        [self.entrypoint.as_str(), &self.command].join(if is_shell { " " } else { "\n" })
    }
}

/// Copies the files of an image and runs its build steps.
pub(super) fn build_image(machine: &mut Machine<'_>, path: &str, text: &str) -> StartCommand {
    let mut start = StartCommand::default();
    machine.enter("/");
    if !machine.spend(text.len() / BYTES_PER_STEP) {
        return start;
    }
    let text = text.replace("\\\n", " ");
    let lines = text.lines().filter_map(|line| line.trim().split_once([' ', '\t']));
    for (instruction, rest) in lines {
        let list: Option<Vec<String>> = serde_json::from_str(rest).ok();
        let line = list.as_ref().map_or_else(|| rest.to_owned(), |words| joined(words.iter().map(String::as_str)));
        let words = || commands(&line).into_iter().next().unwrap_or_default().words;
        match instruction {
            "COPY" | "ADD" if !rest.contains("--from") => {
                let words = words();
                let Some((to, sources)) = words.split_last() else { continue };
                sources.iter().filter(|it| !it.starts_with("--")).for_each(|from| machine.place(path, from, to));
            }
            "ENV" | "ARG" => match words().as_slice() {
                [name, value] if !name.contains('=') => machine.assign(name, value),
                pairs => {
                    pairs.iter().filter_map(|it| it.split_once('=')).for_each(|(name, it)| machine.assign(name, it))
                }
            },
            "WORKDIR" => machine.enter(rest.trim()),
            "RUN" => machine.run_line(path, &line),
            "ENTRYPOINT" => start.entrypoint = line,
            "CMD" => start.command = line,
            _ => {}
        }
    }
    start
}

/// Starts each service of a Compose file on a machine of its own.
pub(super) fn run_services(machine: &mut Machine<'_>, path: &str, text: &str, dockerfiles: &BTreeMap<String, String>) {
    let Ok(tree) = yaml::parse_as_go(NOWHERE, text) else { return };
    let services = tree.get("services").and_then(Node::as_mapping);
    for service in services.into_iter().flat_map(|services| services.effective()).map(|entry| &entry.value) {
        if !machine.spend(service.size()) {
            return;
        }
        machine.enter("/");
        let image = dockerfile_of(path, service).and_then(|name| dockerfiles.get_key_value(&name));
        let mut start = image.map(|(name, text)| build_image(machine, name, text)).unwrap_or_default();
        for volume in service.get("volumes").and_then(Node::as_sequence).unwrap_or_default() {
            mount(machine, path, volume);
        }
        if let Some(folder) = service.get("working_dir").and_then(Node::as_str) {
            machine.enter(folder);
        }
        if let Some(entrypoint) = service.get("entrypoint") {
            start = StartCommand { entrypoint: line_of(entrypoint), command: String::new() };
        }
        if let Some(command) = service.get("command") {
            start.command = line_of(command);
        }
        machine.run_line(path, &start.command_line());
        machine.shut_down();
    }
}

fn dockerfile_of(path: &str, service: &Node) -> Option<String> {
    let build = service.get("build")?;
    let context = build.get("context").unwrap_or(build).as_str().unwrap_or(".");
    let name = build.get("dockerfile").and_then(Node::as_str).unwrap_or("Dockerfile");
    resolved(path, &format!("{context}/{name}"))
}

fn mount(machine: &mut Machine<'_>, path: &str, volume: &Node) {
    let mut parts = volume.as_str().unwrap_or_default().split(':');
    let field = |name: &str| volume.get(name).and_then(Node::as_str);
    let (Some(from), Some(to)) = (field("source").or(parts.next()), field("target").or(parts.next())) else { return };
    machine.place(path, from, to);
    if parts.next().is_some_and(|options| options.split(',').any(|it| it == "ro")) || volume.get("read_only").is_some()
    {
        machine.keep(path, from);
    }
}

fn line_of(command: &Node) -> String {
    let line = match command.as_sequence() {
        Some(words) => joined(words.iter().filter_map(Node::as_str)),
        None => command.as_str().unwrap_or_default().to_owned(),
    };
    line.replace("$$", "$")
}

/// The words as one line of the shell. A word may be a script of several lines.
fn joined<'w>(words: impl Iterator<Item = &'w str>) -> String {
    let word = |word: &str| match word.contains('\n') {
        true => format!("'{}'", word.replace('\'', "'\\''")),
        false => quoted(word),
    };
    words.map(word).collect::<Vec<_>>().join(" ")
}
