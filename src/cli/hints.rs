//! Where an argument belongs that a command does not take, found in the definition of the commands.

use std::ffi::OsString;

use clap::Command;
use clap::builder::StyledStr;
use clap::error::{ContextKind, ContextValue, Error, ErrorKind};

/// So many commands that take an option are named.
const MAXIMUM_NAMED: usize = 3;

/// Adds to a usage error which command takes an unknown subcommand or option, or what could stand in its place.
pub fn with_hint(mut error: Error, mut root: Command, arguments: &[OsString]) -> Error {
    root.build();
    let text = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => Some(text.clone()),
        _ => None,
    };
    let hint = match error.kind() {
        ErrorKind::InvalidSubcommand => {
            let asked = text(ContextKind::InvalidSubcommand).unwrap_or_default();
            let places = places(&root, &|command| command.get_name() == asked);
            match (places.as_slice(), error.get(ContextKind::SuggestedSubcommand)) {
                // patronictl's `list` is spelt like `lsp`.
                ([], Some(_)) if asked != "list" => None,
                ([], _) => Some(format!("use one of {}", names(reached(&root, arguments)).join(", "))),
                (places, _) => Some(format!("use {}", places.join(" or "))),
            }
        }
        ErrorKind::UnknownArgument => {
            let asked = text(ContextKind::InvalidArg).unwrap_or_default();
            let name = asked.strip_prefix("--").unwrap_or(&asked);
            let mut places = places(&root, &|command| command.get_arguments().any(|it| it.get_long() == Some(name)));
            places.truncate(MAXIMUM_NAMED);
            (!places.is_empty()).then(|| format!("{asked} is an option of {}", places.join(" and ")))
        }
        _ => None,
    };
    if let Some(hint) = hint {
        // What is spelt alike is not what was meant.
        error.remove(ContextKind::SuggestedSubcommand);
        error.remove(ContextKind::SuggestedArg);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![StyledStr::from(hint)]));
    }
    error
}

/// The commands at any depth that `is_meant` holds for, as they are typed.
fn places(command: &Command, is_meant: &dyn Fn(&Command) -> bool) -> Vec<String> {
    let mut found = Vec::new();
    for below in subcommands(command) {
        if is_meant(below) {
            found.push(format!("'{}'", below.get_bin_name().unwrap_or(below.get_name())));
        }
        found.extend(places(below, is_meant));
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
fn subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|below| below.get_name() != "help")
}
