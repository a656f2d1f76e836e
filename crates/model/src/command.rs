//! A command as a value: read once from the advice of a page or built by code, and written for one cluster.
//!
//! Without `--group`, `edit-config`, `pause` and `resume` change the group of the node on which they run, `restart` and `reload` act
//! on all groups, and `switchover --force` is refused.
//!
//! Source: patroni/ctl.py, `option_citus_group` and `option_default_citus_group`, 3.0.0 to 4.1.5.

use std::ops::Range;

use strum::VariantArray;

use crate::action::ActionKind;
use crate::kubectl::{Kubectl, changes_in};
use crate::syntax::shell::quoted;

/// After these, a command is meant to be run, even if the sentence goes on behind it.
const INTRODUCTIONS: [&str; 5] = ["run ", "with ", ": ", "(", "`"];

const SUBCOMMANDS: [&str; 14] = [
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

/// The subcommands of etcdctl that are about all of its servers. `defrag` is meant for one at a time.
const ETCD_SUBCOMMANDS: [&str; 4] = ["alarm", "compact", "endpoint", "member"];

/// The programs whose commands depend on the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr, VariantArray)]
#[strum(serialize_all = "lowercase")]
enum Program {
    Patronictl,
    Systemctl,
    Journalctl,
    Etcdctl,
}

/// A command of patronictl or etcdctl, or one for Patroni's unit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command {
    program: Program,
    /// Its subcommand.
    pub verb: String,
    /// The members that it names. For a switchover or a failover, that is the candidate. If it is empty, any member can be concerned.
    pub members: Vec<String>,
    names_scope: bool,
    /// Whether it says already how to reach the cluster.
    has_access: bool,
    /// What follows the subcommand and the scope or the unit. In a piece of advice, it goes on up to the next command.
    rest: String,
}

/// What a command needs to reach a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommandTarget {
    /// The path for `-c`, as a word of the shell.
    pub configuration: Option<String>,
    /// patronictl with all options that lead to the cluster. It takes the place of `configuration`.
    pub patronictl: Option<String>,
    /// The name of the cluster.
    pub scope: String,
    /// Its Citus group.
    pub group: Option<u32>,
    /// The systemd unit of the member concerned.
    pub unit: Option<String>,
    /// The servers of its etcd.
    pub endpoints: Vec<String>,
    /// Its place in Kubernetes, and a pod in which patronictl can run.
    pub kubernetes: Option<(Kubectl, String)>,
}

impl Command {
    /// What it does, if that can do harm.
    pub fn kind(&self) -> Option<ActionKind> {
        ActionKind::named(&self.verb)
    }

    /// The command with which `text` begins, and the length of all but its rest. `None`: the sentence only mentions the program.
    fn at_start(program: Program, before: &str, text: &str, scope: &str) -> Option<(Self, usize)> {
        let mut arguments = text.strip_prefix(<&str>::from(program))?.strip_prefix(' ')?;
        let mut has_access = before.ends_with(" -- ");
        let (verb, names_scope, rest) = match program {
            Program::Patronictl => {
                if let Some((_, behind)) = arguments.strip_prefix("-c ").and_then(|it| it.split_once(' ')) {
                    (arguments, has_access) = (behind, true);
                }
                split_subcommand(before, arguments, scope)?
            }
            Program::Systemctl | Program::Journalctl => {
                let (verb, unit) = arguments.split_once(' ')?;
                (bare(unit.split_whitespace().next()?) == "patroni").then_some(())?;
                (verb, false, unit.strip_prefix("patroni")?)
            }
            Program::Etcdctl => {
                let verb = ETCD_SUBCOMMANDS.into_iter().find(|name| arguments.starts_with(name))?;
                (verb, false, &arguments[verb.len()..])
            }
        };
        let (verb, members) = (verb.to_owned(), Vec::new());
        Some((Self { program, verb, members, names_scope, has_access, rest: String::new() }, text.len() - rest.len()))
    }

    fn named_members(&self, is_member: &dyn Fn(&str) -> bool) -> Vec<String> {
        let mut arguments = self.rest.split([',', ';', '\n']).next().unwrap_or_default();
        if matches!(self.verb.as_str(), "switchover" | "failover") {
            arguments = arguments.split_once("--candidate").map_or("", |(_, candidate)| candidate);
        } else if let Some(behind_option) = arguments.strip_prefix(" --group ") {
            arguments = behind_option.trim_start_matches(|letter: char| letter.is_ascii_digit());
        }
        let names = arguments.split_whitespace().map(bare).take_while(|name| is_member(name));
        names.filter(|_| self.program == Program::Patronictl).map(str::to_owned).collect()
    }
}

impl CommandTarget {
    /// A cluster of which only the name and the Citus group are known.
    pub fn of_scope(scope: &str, group: Option<u32>) -> Self {
        Self { scope: scope.to_owned(), group, ..Self::default() }
    }

    /// A command of patronictl for this cluster.
    pub fn patronictl(&self, subcommand: &str, arguments: &str) -> String {
        self.write(&Command {
            program: Program::Patronictl,
            verb: subcommand.to_owned(),
            members: Vec::new(),
            names_scope: true,
            has_access: false,
            rest: if arguments.is_empty() { String::new() } else { format!(" {arguments}") },
        })
    }

    /// The unit as a word of the shell.
    pub fn unit(&self) -> String {
        let unit = self.unit.as_deref().map_or("patroni", |unit| unit.trim_end_matches(".service"));
        // The @ of a template unit needs no quotes.
        Vec::from_iter(unit.split('@').map(quoted)).join("@")
    }

    /// Writes each command in a piece of advice for this cluster, and returns them all.
    pub fn complete(&self, advice: &mut String, is_member: &dyn Fn(&str) -> bool) -> Vec<Command> {
        let commands = read(advice, &self.scope, is_member);
        for (place, command) in commands.iter().rev().filter(|(_, command)| !command.has_access) {
            advice.replace_range(place.clone(), &self.write(command));
        }
        commands.into_iter().map(|(_, command)| command).collect()
    }

    fn write(&self, command: &Command) -> String {
        let Command { verb, rest, .. } = command;
        match command.program {
            Program::Patronictl => self.write_patronictl(command),
            Program::Etcdctl if self.endpoints.is_empty() || rest.contains("--endpoints") => {
                format!("etcdctl {verb}{rest}")
            }
            Program::Etcdctl => format!("etcdctl --endpoints={} {verb}{rest}", quoted(&self.endpoints.join(","))),
            program => format!("{} {verb} {}{rest}", <&str>::from(program), self.unit()),
        }
    }

    fn write_patronictl(&self, Command { verb, names_scope, rest, .. }: &Command) -> String {
        let program = match (&self.patronictl, &self.configuration) {
            (Some(program), _) => program.clone(),
            (None, Some(path)) => format!("patronictl -c {path}"),
            (None, None) => "patronictl".to_owned(),
        };
        let scope = if *names_scope { format!(" {}", quoted(&self.scope)) } else { String::new() };
        let group = self.group.filter(|_| !rest.contains("--group "));
        let group = group.map(|group| format!(" --group {group}")).unwrap_or_default();
        let mut command = format!("{program} {verb}{scope}{group}{rest}");
        let Some((kubectl, pod)) = &self.kubernetes else { return command };
        if self.configuration.is_none() {
            // patronictl may ask for a confirmation.
            let is_interactive =
                !rest.contains("--force") && !matches!(verb.as_str(), "list" | "show-config" | "version");
            command.insert_str(
                0,
                &kubectl.exec(pod).replacen(" exec ", if is_interactive { " exec -it " } else { " exec " }, 1),
            );
        }
        let (changes, behind) = changes_in(rest);
        let is_left = |(setting, value): &(String, String)| {
            kubectl.operator.is_some_and(|operator| operator.facts().needs_patronictl(setting, value))
        };
        match kubectl.change(&self.scope, &changes).filter(|_| verb == "edit-config") {
            Some(change) if changes.iter().any(is_left) => format!("{change} && {command}"),
            Some(change) => change + behind,
            None => command,
        }
    }
}

/// The commands in a piece of advice.
pub fn commands_in(advice: &str, scope: &str, is_member: &dyn Fn(&str) -> bool) -> Vec<Command> {
    read(advice, scope, is_member).into_iter().map(|(_, command)| command).collect()
}

/// The same with the place of each.
fn read(advice: &str, scope: &str, is_member: &dyn Fn(&str) -> bool) -> Vec<(Range<usize>, Command)> {
    let names =
        Program::VARIANTS.iter().flat_map(|it| advice.match_indices(<&str>::from(it)).map(move |(at, _)| (at, *it)));
    let mut starts = Vec::from_iter(names);
    starts.sort_by_key(|(at, _)| *at);
    let (mut found, mut end) = (Vec::new(), advice.len());
    for (at, program) in starts.into_iter().rev() {
        let Some((mut command, length)) = Command::at_start(program, &advice[..at], &advice[at..end], scope) else {
            continue;
        };
        advice[at + length..end].clone_into(&mut command.rest);
        command.members = command.named_members(is_member);
        found.insert(0, (at..end, command));
        end = at;
    }
    found
}

/// Whether a text names one of the two programs and then a restart, in any spelling.
pub fn mentions_restart(advice: &str) -> bool {
    let is_program = |word: &str| matches!(word.rsplit('/').next(), Some("patronictl" | "systemctl"));
    let mut clauses = advice.split([',', ';', '\n']).map(|clause| clause.split_whitespace().map(bare));
    clauses.any(|mut words| words.any(is_program) && words.any(|word| word == "restart"))
}

fn bare(word: &str) -> &str {
    word.trim_matches(['`', '\'', '(', ')', ',', ';', '.'])
}

/// The subcommand, whether the scope follows it, and the rest, if the text behind the program's name is a command.
fn split_subcommand<'t>(before: &str, text: &'t str, scope: &str) -> Option<(&'static str, bool, &'t str)> {
    let (subcommand, arguments) = SUBCOMMANDS.into_iter().find_map(|name| Some((name, text.strip_prefix(name)?)))?;
    let ends_word = |rest: &&str| !rest.starts_with(|letter: char| letter.is_alphanumeric() || "-_/".contains(letter));
    if let Some(rest) = arguments.strip_prefix(&format!(" {}", quoted(scope))).filter(ends_word) {
        return Some((subcommand, true, rest));
    }
    let is_introduced = INTRODUCTIONS.iter().any(|words| before.ends_with(words));
    let is_command = is_introduced || arguments.is_empty() || arguments.starts_with(" -");
    (is_command && ends_word(&arguments)).then_some((subcommand, false, arguments))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pod_owner::Operator;

    fn completed(target: &CommandTarget, advice: &str) -> String {
        let mut advice = advice.to_owned();
        target.complete(&mut advice, &|_| false);
        advice
    }

    #[test]
    fn etcdctl_gets_the_endpoints() {
        let target = CommandTarget {
            endpoints: vec!["http://a:2379".into(), "http://b:2379".into()],
            ..CommandTarget::default()
        };
        assert_eq!(
            completed(&target, "run etcdctl alarm disarm"),
            "run etcdctl --endpoints=http://a:2379,http://b:2379 alarm disarm"
        );
        let own = "etcdctl endpoint health --endpoints=http://c:2379";
        assert_eq!(completed(&target, own), own);
    }

    #[test]
    fn commands_get_the_real_configuration_and_unit() {
        let target = CommandTarget {
            configuration: Some("'/etc/my db.yml'".to_owned()),
            unit: Some("patroni@16-a.service".to_owned()),
            ..CommandTarget::of_scope("demo", None)
        };
        let rendered = completed(&target, "run patronictl reload demo pg1, then `systemctl restart patroni`");
        assert_eq!(
            rendered,
            "run patronictl -c '/etc/my db.yml' reload demo pg1, then `systemctl restart patroni@16-a`"
        );
        assert_eq!(completed(&target, &rendered), rendered);
    }

    #[test]
    fn a_change_goes_to_the_resource_of_an_operator_that_would_undo_it() {
        let render = |operator, text| {
            let kubernetes =
                Some((Kubectl { namespace: "pg".into(), context: None, operator: Some(operator) }, "a-0".into()));
            completed(&CommandTarget { kubernetes, ..CommandTarget::of_scope("a-ha", None) }, text)
        };
        assert_eq!(
            render(Operator::Percona, "run patronictl edit-config a-ha -s ttl=60 --force, and wait"),
            r#"run kubectl -n pg patch perconapgcluster a --type merge -p '{"spec":{"patroni":{"leaderLeaseDurationSeconds":60}}}', and wait"#
        );
        assert_eq!(
            render(Operator::Zalando, "patronictl edit-config -p cron.host='a b'."),
            r#"kubectl -n pg patch postgresql a-ha --type merge -p '{"spec":{"postgresql":{"parameters":{"cron.host":"a b"}}}}'."#
        );
        assert_eq!(render(Operator::Crunchy, "patronictl edit-config"), "kubectl -n pg edit postgrescluster a");
        let overwritten = render(Operator::Crunchy, "patronictl edit-config -p wal_level=replica");
        assert_eq!(overwritten, "kubectl -n pg edit postgrescluster a");
        let refused = render(Operator::Zalando, "patronictl edit-config -s synchronous_mode=quorum");
        assert_eq!(refused, "kubectl -n pg edit postgresql a-ha");
        let kept = "patronictl edit-config -s check_timeline=true";
        assert_eq!(render(Operator::Zalando, kept), format!("kubectl -n pg exec -it a-0 -- {kept}"));
    }

    #[test]
    fn a_command_names_its_action_and_members() {
        let actions = |text| {
            let found = commands_in(text, "demo", &|name| name.starts_with("pg"));
            Vec::from_iter(found.iter().filter_map(|it| Some(format!("{:?} {}", it.kind()?, it.members.join(" ")))))
        };
        assert_eq!(
            actions("patronictl restart demo --role replica, then patronictl reinit demo pg2"),
            ["Restart ", "Reinit pg2"]
        );
        assert_eq!(actions("patronictl -c a.yml switchover demo --leader pg1 --candidate pg2"), ["Switchover pg2"]);
        assert_eq!(actions("patronictl reinit demo --group 12 pg2"), ["Reinit pg2"]);
        assert_eq!(actions("sudo systemctl stop patroni"), ["Stop "]);
        assert!(actions("patronictl flush demo pg1 restart; systemctl restart haproxy").is_empty());
    }

    #[test]
    fn commands_get_the_group_and_sentences_do_not() {
        let check =
            |text: &str, expect: &str| assert_eq!(completed(&CommandTarget::of_scope("demo", Some(1)), text), expect);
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
