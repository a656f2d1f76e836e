//! The commands of a plan, for a POSIX shell.

use crate::decision::plan::action::{Action, Verb};
use crate::decision::plan::condition::Condition;
use crate::decision::plan::step::Step;
use crate::parse::shell::quoted;
use crate::report::words::plan as words;

/// How commands reach the cluster.
pub struct Commands<'a> {
    /// Patroni's configuration, as a word of the shell.
    pub config: String,
    /// The cluster.
    pub scope: &'a str,
    /// Its Citus group.
    pub group: Option<u32>,
}

impl Commands<'_> {
    /// The command of an action; `None`: it is done manually, or there is nothing to do.
    pub fn of(&self, action: &Action, host: Option<&str>) -> Option<String> {
        let host = quoted(host.filter(|host| !host.starts_with('-')).unwrap_or(&action.subject));
        let unit = match action.verb {
            Verb::Stop => "stop patroni",
            Verb::Start => "start patroni",
            Verb::Reboot => "reboot",
            Verb::Retire => "disable patroni",
            _ => return self.patronictl(action),
        };
        Some(format!("ssh {host} sudo systemctl {unit}"))
    }

    /// The same if patronictl does it.
    pub fn patronictl(&self, action: &Action) -> Option<String> {
        let (subject, value) = (quoted(&action.subject), quoted(&action.value));
        let (command, rest) = match action.verb {
            Verb::Restart | Verb::RestartFirst => ("restart", format!("{subject} --force")),
            Verb::RestartAgain => ("restart", format!("{subject} --pending --force")),
            Verb::Reinit => ("reinit", format!("{subject} --force")),
            Verb::Switchover => ("switchover", format!("{}--force", candidate(&action.value))),
            Verb::Failover => ("failover", format!("--candidate {subject} --force")),
            Verb::Flush => ("flush", "switchover --force".to_owned()),
            Verb::Pause | Verb::Resume => (action.verb.name(), "--wait".to_owned()),
            Verb::Set => ("edit-config", format!("-s {subject}={value} --force")),
            Verb::PromoteCluster => ("edit-config", "-s standby_cluster=null --force".to_owned()),
            Verb::DemoteCluster => {
                ("edit-config", format!("-s standby_cluster.host={subject} -s standby_cluster.port={value} --force"))
            }
            _ => return None,
        };
        Some(format!("patronictl -c {} {command} {} {rest}", self.config, self.cluster()))
    }

    /// The command that succeeds if Patroni is going to accept the request of a step.
    pub fn guard(&self, action: &Action) -> Option<String> {
        let named = match action.verb {
            Verb::Switchover => &action.value,
            Verb::Failover => &action.subject,
            _ => return None,
        };
        Some(format!("patrolint predict {} {}{}", action.verb.name(), candidate(named), self.live()))
    }

    /// The command that waits for conditions, if there are any.
    pub fn wait(&self, conditions: &[Condition]) -> Option<String> {
        (!conditions.is_empty()).then(|| format!("patrolint wait {} {}", self.live(), arguments(conditions)))
    }

    /// How to go back after a step: a command, or an instruction.
    pub fn undo(&self, step: &Step) -> Option<String> {
        let Action { verb, subject, value } = &step.action;
        let (verb, value) = match verb {
            Verb::Stop | Verb::Expire | Verb::Retire => (Verb::Start, ""),
            Verb::Start | Verb::Add => (Verb::Stop, ""),
            Verb::Pause => (Verb::Resume, ""),
            Verb::Resume => (Verb::Pause, ""),
            Verb::Set => (Verb::Set, step.former.as_deref()?),
            Verb::NoSync | Verb::NoFailover => (*verb, if value == "true" { "false" } else { "true" }),
            // What was safe one way need not be accepted the other way.
            Verb::Switchover => {
                return Some(format!(
                    "patrolint plan switch-site {} {}",
                    quoted(&format!("back={subject}")),
                    self.live()
                ));
            }
            Verb::Rename => {
                return Some(format!("patrolint plan rename {} {} {}", quoted(value), quoted(subject), self.live()));
            }
            Verb::DemoteCluster => return Some(format!("patrolint plan promote-standby-cluster {}", self.live())),
            other => return words::way_back(*other).map(str::to_owned),
        };
        let back = Action { verb, subject: subject.clone(), value: value.to_owned() };
        self.of(&back, step.host.as_deref()).or_else(|| Some(words::action(&back)))
    }

    /// The options with which patrolint reads the cluster.
    pub fn live(&self) -> String {
        format!("--online -c {} --scope {}", self.config, self.cluster())
    }

    fn cluster(&self) -> String {
        quoted(self.scope) + &self.group.map(|group| format!(" --group {group}")).unwrap_or_default()
    }
}

fn candidate(name: &str) -> String {
    if name.is_empty() { String::new() } else { format!("--candidate {} ", quoted(name)) }
}

/// Conditions as words of the shell.
pub fn arguments(conditions: &[Condition]) -> String {
    conditions.iter().map(|condition| quoted(&condition.to_string())).collect::<Vec<_>>().join(" ")
}
