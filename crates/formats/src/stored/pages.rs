//! Migrates the advice of a user's page, once, when the page is loaded. Earlier releases searched every help for commands, so a
//! page did not have to declare them.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use patrolint_model::action::ActionKind;
use patrolint_model::command::CommandLine;
use patrolint_model::syntax::pattern::compiled;

/// A word of a command in a template. Punctuation and Jinja's statements end a command.
const WORD: &str = r#"(?:\{\{.*?\}\}|'[^'\n]*'|[^\s,;`'(){}])+"#;

/// A cluster and a member can stand in a row. A third plain word belongs to the sentence.
const MAX_PLAIN_WORDS: usize = 2;

static DECLARED_OR_PROGRAM: LazyLock<Regex> =
    LazyLock::new(|| compiled(r"`[^`]*`|(?:[\w./-]*/)?\b(?:patronictl|systemctl|journalctl|etcdctl)\b"));
static DECLARED: LazyLock<Regex> = LazyLock::new(|| compiled(r"`[^`]*`"));
static NEXT_WORD: LazyLock<Regex> = LazyLock::new(|| compiled(&format!("^ +{WORD}")));
static EXPRESSION: LazyLock<Regex> = LazyLock::new(|| compiled(r"\{\{.*?\}\}"));
static MENTIONS: LazyLock<[(Regex, ActionKind); 3]> = LazyLock::new(|| {
    [
        (compiled(r"(?i)\brestart(?:s|ed|ing)?\b"), ActionKind::Restart),
        (compiled(r"(?i)\bswitch(?:es|ed|ing)?[ -]?overs?\b"), ActionKind::Switchover),
        (compiled(r"(?i)\bfail(?:s|ed|ing)?[ -]?overs?\b"), ActionKind::Failover),
    ]
});

/// The template with backticks around each command that it has not declared.
pub fn declare_commands(template: &str) -> String {
    let (mut declared, mut copied) = (String::new(), 0);
    for found in DECLARED_OR_PROGRAM.find_iter(template).filter(|found| !found.as_str().starts_with('`')) {
        if copied <= found.start()
            && let Some(end) = command_end(template, found.range())
        {
            declared += &format!("{}`{}`", &template[copied..found.start()], &template[found.start()..end]);
            copied = end;
        }
    }
    declared + &template[copied..]
}

/// The restarts, switchovers and failovers that a template mentions outside of the declared commands that patrolint understands.
pub fn undeclared_actions(template: &str) -> Vec<ActionKind> {
    let rest = DECLARED.replace_all(template, |declared: &regex::Captures<'_>| {
        let line = declared[0].trim_matches('`');
        // Each part of `patronictl pause && pg_ctl restart` counts by itself.
        line.split([';', '&', '|']).filter(|part| !is_understood(part)).collect::<Vec<_>>().join(" ")
    });
    MENTIONS.iter().filter(|(mention, _)| mention.is_match(&rest)).map(|(_, action)| *action).collect()
}

/// Where the command ends that begins with this program; `None`: the sentence only mentions the program.
fn command_end(template: &str, program: Range<usize>) -> Option<usize> {
    let (mut position, mut end) = (program.end, None);
    let (mut follows_option, mut plain_words) = (false, 0);
    while let Some(next) = NEXT_WORD.find(&template[position..]) {
        let word = next.as_str().trim_end_matches(['.', ':']);
        let word_end = position + word.len();
        let word = word.trim_start();
        // The shortest form that is understood reaches up to the subcommand, or up to the unit.
        let completes_start = end.is_none() && is_understood(&template[program.start..word_end]);
        let is_argument = word.starts_with('-') || follows_option || word.contains("{{");
        if completes_start || (end.is_some() && is_argument) {
            end = Some(word_end);
        }
        plain_words = if completes_start || is_argument { 0 } else { plain_words + 1 };
        follows_option = word.starts_with('-') && !word.contains('=');
        position += next.end();
        if MAX_PLAIN_WORDS < plain_words || word_end < position {
            break;
        }
    }
    end
}

fn is_understood(template: &str) -> bool {
    CommandLine::parse(EXPRESSION.replace_all(template, "value")).commands().next().is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_get_their_backticks() {
        for declared in [
            "run `patronictl edit-config {{ scope | quote }} -s 'a=b, c'`, and wait",
            "`patronictl --config-file /etc/a.yml switchover demo --candidate pg2`. Then wait",
            "use `patronictl resume` when it is done",
            "{% if a %}sudo `systemctl try-restart patroni`{% else %}(`/usr/bin/patronictl list`){% endif %}",
            "patronictl and the members verify it; systemctl restart haproxy",
        ] {
            assert_eq!(declare_commands(&declared.replace('`', "")), declared);
            assert_eq!(declare_commands(declared), declared);
        }
    }

    #[test]
    fn a_mention_counts_unless_its_command_is_understood() {
        let actions = |template| undeclared_actions(&declare_commands(template));
        assert_eq!(actions("run pg_ctl restart"), [ActionKind::Restart]);
        assert_eq!(actions("`patronictl pause && service patroni restart`"), [ActionKind::Restart]);
        assert_eq!(
            actions("curl -XPOST :8008/failover, or switch over"),
            [ActionKind::Switchover, ActionKind::Failover]
        );
        assert_eq!(actions("patronictl edit-config -s a=b and restart the members"), [ActionKind::Restart]);
        assert_eq!(actions("patronictl restart {{ scope }}; lower maximum_lag_on_failover"), []);
    }
}
