//! What a usage error says: where an argument belongs that a command does not take, and no password.

use std::ffi::OsString;

use clap::Command;
use clap::builder::StyledStr;
use clap::error::{ContextKind, ContextValue, Error, ErrorKind};

use patrolint_answer::document::terminal::printable;
use patrolint_answer::phrase::listed;
use patrolint_model::secrets::prose;

use crate::cli::output_options::stderr_look;

/// At most this many commands are named in a hint.
const MAXIMUM_NAMED: usize = 4;

/// Commands of patronictl and other likely guesses, with what to run instead.
const GUESSED_COMMANDS: [(&[&str], &str); 10] = [
    (&["list", "ls", "topology", "members", "health", "doctor", "info"], "status"),
    (&["lint", "validate", "verify", "audit", "scan"], "check"),
    (&["fix"], "check --fix"),
    (&["watch", "monitor"], "status --watch"),
    (&["history", "logs", "why", "analyze", "analyse"], "diagnose"),
    (&["edit-config", "reload", "compare"], "diff"),
    (&["show-config"], "show config"),
    (&["simulate"], "predict"),
    (&["dump", "snapshot", "collect"], "capture"),
    (&["version"], "--version"),
];

/// Options that other programs have, with what to use instead.
const GUESSED_OPTIONS: [(&[&str], &str); 9] = [
    (&["--cluster", "--cluster-name"], "--scope NAME"),
    (&["--live"], "--online"),
    (&["--host", "--url", "--etcd", "--endpoints"], "--dcs etcd3://HOST:2379"),
    (&["--html"], "--format html"),
    (&["--markdown", "--md"], "--format markdown"),
    (&["--no-color"], "--color never"),
    (&["--dry-run"], "--diff"),
    (&["--exclude", "--skip", "--disable"], "--ignore RULES"),
    (&["-w", "-W", "--interval"], "--watch"),
];

/// Adds to a usage error which command takes an unknown subcommand or option, or what could stand in its place.
pub fn with_hint(mut error: Error, mut root: Command, arguments: &[OsString]) -> Error {
    root.build();
    let text = |kind| error.get(kind).map(ToString::to_string).unwrap_or_default();
    let current = reached(&root, arguments);
    let hint = match error.kind() {
        ErrorKind::InvalidSubcommand => {
            command_hint(&root, current, &text(ContextKind::InvalidSubcommand)).or_else(|| {
                let has_suggestion = error.get(ContextKind::SuggestedSubcommand).is_some();
                (!has_suggestion).then(|| format!("use one of {}", names(current).join(", ")))
            })
        }
        ErrorKind::UnknownArgument => option_hint(&root, current, &text(ContextKind::InvalidArg)),
        _ => None,
    };
    if let Some(hint) = hint {
        // What is spelt alike is not what was meant.
        error.remove(ContextKind::SuggestedSubcommand);
        error.remove(ContextKind::SuggestedArg);
        error.insert(ContextKind::Usage, ContextValue::StyledStr(current.clone().render_usage()));
        let hint = stderr_look().wrap("       ", "       ", &printable(&hint)).trim().to_owned();
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![StyledStr::from(hint)]));
    }
    error
}

/// Masks the passwords in the arguments that a usage error repeats.
pub fn without_passwords(error: Error, arguments: &[OsString]) -> Error {
    let rendered = error.render().to_string();
    let mut text = rendered.clone();
    for argument in arguments.iter().map(|argument| argument.to_string_lossy()) {
        let value = argument.strip_prefix("--").and_then(|it| it.split_once('=')).map_or(&*argument, |(_, it)| it);
        // Only here is it known where the value ends, and a password can contain blanks.
        let secrets = prose::mask_marked(&prose::mask_logins(value));
        if let Some((harmless, _)) = secrets.split_once("***").filter(|_| secrets != value) {
            text = text.replace(value, &format!("{harmless}***"));
        }
    }
    // The reason can repeat a part of a value.
    let text = prose::mask_logins(&text);
    if text == rendered { error } else { Error::raw(error.kind(), text.trim_start_matches("error: ")) }
}

fn command_hint(root: &Command, current: &Command, asked: &str) -> Option<String> {
    if current.get_name() == "predict" && ["reboot", "stop"].contains(&asked) {
        return Some("use 'patrolint predict shutdown'".to_owned());
    }
    if current.get_name() == root.get_name() && asked.contains(['.', '/']) {
        return Some("put a command before the path, such as check, status or diagnose".to_owned());
    }
    let places = places(root, &|command| command.get_name().eq_ignore_ascii_case(asked));
    if !places.is_empty() {
        return Some(format!("use {}", places.join(" or ")));
    }
    let (_, meant) = GUESSED_COMMANDS.iter().find(|(guesses, _)| guesses.contains(&asked))?;
    Some(format!("use 'patrolint {meant}'"))
}

fn option_hint(root: &Command, current: &Command, asked: &str) -> Option<String> {
    if let Some((_, meant)) = GUESSED_OPTIONS.iter().find(|(guesses, _)| guesses.contains(&asked))
        && meant.split(' ').next().is_some_and(|option| takes(current, option))
    {
        return Some(format!("use {meant}"));
    }
    if !places(current, &|command| takes(command, asked)).is_empty() {
        let name = current.get_bin_name().unwrap_or(current.get_name());
        return Some(format!("put {asked} after the command: '{name} COMMAND {asked}'"));
    }
    let mut places = places(root, &|command| takes(command, asked));
    if MAXIMUM_NAMED < places.len() {
        places.splice(MAXIMUM_NAMED - 1.., ["others".to_owned()]);
    }
    (!places.is_empty()).then(|| format!("{asked} is an option of {}", listed(&places)))
}

/// Whether the command documents this option, written as `--name` or `-n`.
fn takes(command: &Command, option: &str) -> bool {
    command.get_arguments().filter(|argument| !argument.is_hide_set()).any(|argument| match option.strip_prefix("--") {
        Some(name) => argument.get_long() == Some(name),
        None => argument.get_short().is_some_and(|short| option == format!("-{short}")),
    })
}

/// The commands at any depth that `is_meant` holds for, as they are typed. A parent stands for all of its subcommands.
fn places(command: &Command, is_meant: &dyn Fn(&Command) -> bool) -> Vec<String> {
    let mut found = Vec::new();
    for below in subcommands(command) {
        if is_meant(below) || below.has_subcommands() && subcommands(below).all(is_meant) {
            found.push(format!("'{}'", below.get_bin_name().unwrap_or(below.get_name())));
        } else {
            found.extend(places(below, is_meant));
        }
    }
    found
}

/// The command that the arguments lead to.
fn reached<'a>(root: &'a Command, arguments: &[OsString]) -> &'a Command {
    let mut command = root;
    for argument in arguments.iter().skip(1) {
        match command.find_subcommand(argument) {
            Some(below) => command = below,
            None => break,
        }
    }
    command
}

fn names(command: &Command) -> Vec<&str> {
    subcommands(command).map(Command::get_name).collect()
}

/// The subcommands that do something; `help` repeats their names.
pub(super) fn subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|below| below.get_name() != "help")
}
