//! Which hosts a pasted session shows to be primaries at the same time.

use std::collections::BTreeSet;

use patrolint_formats::forms::host_in_prompt;

const MAX_HOSTS: usize = 100;

/// Answers before and after a line with one of these words do not describe the same moment.
const CHANGES: [&str; 10] =
    ["kill", "stop", "start", "reboot", "shutdown", "poweroff", "crash", "promot", "switchover", "failover"];

/// The hosts on which `pg_is_in_recovery()` last returned false. The host is taken from the shell prompt.
pub(crate) fn in_session(lines: &[&str]) -> BTreeSet<String> {
    let is_name = |host: &&str| host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte));
    let mut hosts = BTreeSet::new();
    for (at, line) in lines.iter().enumerate() {
        let lowercase = line.to_ascii_lowercase();
        if !lowercase.contains("select pg_is_in_recovery()") {
            if CHANGES.iter().any(|word| lowercase.contains(word)) {
                hosts.clear();
            }
            continue;
        }
        let Some(host) = host_in_prompt(line).filter(is_name) else { continue };
        match first_value(&lines[at + 1..]) {
            Some("f") if hosts.len() < MAX_HOSTS => _ = hosts.insert(host.to_owned()),
            _ => _ = hosts.remove(host),
        }
    }
    hosts
}

/// The value that psql printed, with or without the header.
fn first_value<'t>(output: &[&'t str]) -> Option<&'t str> {
    let is_header = |line: &&str| *line == "pg_is_in_recovery" || line.starts_with("---");
    output.iter().map(|line| line.trim()).find(|line| !is_header(line))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hosts(text: &str) -> Vec<String> {
        in_session(&text.lines().collect::<Vec<_>>()).into_iter().collect()
    }

    fn asked(host: &str, answer: &str) -> String {
        format!("postgres@{host}:~$ psql -Atc \"select pg_is_in_recovery()\"\n{answer}\n")
    }

    #[test]
    fn the_last_answer_of_each_host_counts() {
        let both = asked("pg1", "f") + &asked("pg2", " pg_is_in_recovery\n-------\n f\n(1 row)");
        assert_eq!(hosts(&both), ["pg1", "pg2"]);
        assert_eq!(hosts(&(both + &asked("pg1", "t"))), ["pg2"]);
    }

    #[test]
    fn an_answer_before_a_change_does_not_count() {
        assert_eq!(hosts(&(asked("pg1", "f") + "root@pg1:~# reboot\n" + &asked("pg2", "f"))), ["pg2"]);
    }
}
