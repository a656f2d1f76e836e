//! Lets options stand before the task of `plan`, and the task be written in any case. clap allows neither for a subcommand.

use std::ffi::OsString;

use clap::{Arg, Args, Command};

use crate::cli::plan::Arguments;
use crate::cli::plan::task::Task;

/// The index of the first word after `patrolint plan`.
const START: usize = 2;

/// Moves the task, or `--check`, directly behind `plan`. Other commands are left as they are.
pub fn with_task_first(mut words: Vec<OsString>) -> Vec<OsString> {
    if words.get(START - 1).is_none_or(|command| command != "plan") {
        return words;
    }
    let mut options = words.iter().map(|word| word.to_string_lossy()).take_while(|word| word != "--");
    if let Some(index) = options.position(|word| word == "--check" || word.starts_with("--check=")) {
        // With --check there is no task, so `dcs` is a path. clap reads it as one if an option precedes it.
        let length = if words[index] == "--check" { 2 } else { 1 };
        if let Some(moved) = words.get_mut(START..index + length) {
            moved.rotate_right(length);
        }
    } else if let Some(index) = first_operand(&words)
        && let Some(task) = words[index].to_str().and_then(Task::named)
    {
        words.remove(index);
        words.insert(START, task.name.into());
    }
    words
}

/// The index of the first word that is neither an option nor an option's value.
fn first_operand(words: &[OsString]) -> Option<usize> {
    let (mut index, mut plan) = (START, None);
    loop {
        let word = words.get(index)?.to_string_lossy();
        if word == "--" {
            return (index + 1 < words.len()).then_some(index + 1);
        }
        if word == "-" || !word.starts_with('-') {
            return Some(index);
        }
        let plan = plan.get_or_insert_with(|| Arguments::augment_args(Command::new("plan")));
        index += if takes_next_word(plan, &word) { 2 } else { 1 };
    }
}

fn takes_next_word(plan: &Command, option: &str) -> bool {
    let with_value = || plan.get_arguments().filter(|argument| argument.get_action().takes_values());
    if let Some(name) = option.strip_prefix("--") {
        return with_value()
            .any(|it| it.get_long() == Some(name) || it.get_all_aliases().unwrap_or_default().contains(&name));
    }
    // In `-vc FILE` the value is the next word, and in `-vcFILE` it is not.
    let letters: Vec<char> = with_value().filter_map(Arg::get_short).collect();
    option.find(letters.as_slice()) == Some(option.len() - 1)
}
