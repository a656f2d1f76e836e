//! Where the output of `consul kv get` ends in a session or a ticket.

use crate::forms::{consul_details, consul_lines};

/// Whether a command prints keys with their names. What a pipe or a narrow prefix left out would be taken for absent.
pub(super) fn prints_keys(command: &str) -> bool {
    let Some((_, arguments)) = command.split_once("consul kv get ") else { return false };
    let has = |option: &str| arguments.contains(option);
    match has("-recurse") {
        true => !has("|") && !has("/members") && !arguments.split_whitespace().any(consul_lines::is_patronis),
        false => has("-detailed"),
    }
}

/// The length of the output that a text begins with. An empty line ends it, unless another key follows.
pub(super) fn output_length(text: &str, is_end: impl Fn(&str) -> bool) -> usize {
    let (mut length, mut at, mut follows_gap) = (0, 0, false);
    for line in text.split_inclusive('\n').take_while(|line| !is_end(line)) {
        at += line.len();
        if line.trim().is_empty() {
            follows_gap = true;
            continue;
        }
        let is_key = consul_lines::key(line).is_some_and(|(path, _)| path.contains('/'));
        if follows_gap && !is_key && !consul_details::begins_record(line) {
            break;
        }
        (length, follows_gap) = (at, false);
    }
    length
}
