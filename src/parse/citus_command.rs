//! Aims the patronictl commands in a piece of advice at a Citus group.
//!
//! Without `--group`, `edit-config`, `pause` and `resume` change the group of the node on which they run, `restart` and `reload` act
//! on all groups, and `switchover --force` is refused.
//!
//! Source: patroni/ctl.py, `option_citus_group` and `option_default_citus_group`, 3.0.0 to 4.1.5.

use crate::parse::shell::quoted;

const PROGRAM: &str = "patronictl ";

/// After these, a command is meant to be run, even if the sentence goes on behind it.
const INTRODUCTIONS: [&str; 5] = ["run ", "with ", ": ", "(", "`"];

const COMMANDS_WITH_GROUP: [&str; 14] = [
    "edit-config",
    "failover",
    "flush",
    "history",
    "list",
    "pause",
    "reinit",
    "reload",
    "remove",
    "restart",
    "resume",
    "show-config",
    "switchover",
    "topology",
];

/// The text with `--group` in each command, if there is a group. A sentence that only mentions a command stays as it is.
pub fn with_group(text: &str, scope: &str, group: Option<u32>) -> String {
    let Some(group) = group else { return text.to_owned() };
    let scope = format!(" {}", quoted(scope));
    let mut parts = text.split(PROGRAM);
    let mut aimed = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_introduced = INTRODUCTIONS.iter().any(|words| aimed.ends_with(words));
        aimed.push_str(PROGRAM);
        match end_of_cluster(part, &scope, is_introduced).filter(|_| !part.contains("--group ")) {
            Some(end) => aimed.extend([&part[..end], " --group ", &group.to_string(), &part[end..]]),
            None => aimed.push_str(part),
        }
    }
    aimed
}

/// Where the subcommand and the scope end, if the text begins with a command.
fn end_of_cluster(text: &str, scope: &str, is_introduced: bool) -> Option<usize> {
    let arguments = COMMANDS_WITH_GROUP.iter().find_map(|command| text.strip_prefix(command))?;
    let ends_word = |rest: &&str| !rest.starts_with(|letter: char| letter.is_alphanumeric() || "-_/".contains(letter));
    let is_command = is_introduced || arguments.is_empty() || arguments.starts_with(" -");
    let without_scope = Some(arguments).filter(|rest| is_command && ends_word(rest));
    Some(text.len() - arguments.strip_prefix(scope).filter(ends_word).or(without_scope)?.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_get_the_group_and_sentences_do_not() {
        let check = |text: &str, expect: &str| assert_eq!(with_group(text, "demo", Some(1)), expect);
        check("run patronictl edit-config -s ttl=30", "run patronictl edit-config --group 1 -s ttl=30");
        check("run patronictl resume when it is done", "run patronictl resume --group 1 when it is done");
        check(
            "patronictl pause demo; patronictl restart demo w1",
            "patronictl pause demo --group 1; patronictl restart demo --group 1 w1",
        );
        for same in ["patronictl restart refuses", "patronictl list demo2", "patronictl list demo --group 0"] {
            check(same, same);
        }
    }
}
