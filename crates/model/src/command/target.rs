//! Writes a command for one cluster.
//!
//! Without `--group`, `edit-config`, `pause` and `resume` change the group of the node on which they run, `restart` and `reload` act
//! on all groups, and `switchover --force` is refused.
//!
//! Source: patroni/ctl.py, `option_citus_group` and `option_default_citus_group`, 3.0.0 to 4.1.5.

use crate::command::parse::{Words, named_members};
use crate::command::{Command, CommandLine, Program};
use crate::kubectl::{Kubectl, changes_in};
use crate::syntax::shell::quoted;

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

impl CommandTarget {
    /// A cluster of which only the name and the Citus group are known.
    pub fn of_scope(scope: &str, group: Option<u32>) -> Self {
        Self { scope: scope.to_owned(), group, ..Self::default() }
    }

    /// A command of patronictl for this cluster.
    pub fn patronictl(&self, subcommand: &str, arguments: &str) -> CommandLine {
        let command = Command {
            program: Program::Patronictl,
            verb: subcommand.to_owned(),
            members: named_members(subcommand, Words(arguments)),
            scope: Some(quoted(&self.scope)),
            has_access: false,
            arguments: if arguments.is_empty() { String::new() } else { format!(" {arguments}") },
        };
        let text = self.write(&command);
        CommandLine { commands: vec![(0..text.len(), command)], text }
    }

    /// The unit as a word of the shell.
    pub fn unit(&self) -> String {
        let unit = self.unit.as_deref().map_or("patroni", |unit| unit.trim_end_matches(".service"));
        // The @ of a template unit needs no quotes.
        Vec::from_iter(unit.split('@').map(quoted)).join("@")
    }

    pub(super) fn write(&self, command: &Command) -> String {
        let Command { verb, arguments, .. } = command;
        match command.program {
            Program::Patronictl => self.write_patronictl(command),
            Program::Etcdctl if self.endpoints.is_empty() => format!("etcdctl {verb}{arguments}"),
            Program::Etcdctl => format!("etcdctl --endpoints={} {verb}{arguments}", quoted(&self.endpoints.join(","))),
            program => format!("{} {verb} {}{arguments}", <&str>::from(program), self.unit()),
        }
    }

    fn write_patronictl(&self, command: &Command) -> String {
        let Command { verb, scope, arguments, .. } = command;
        let program = match (&self.patronictl, &self.configuration) {
            (Some(program), _) => program.clone(),
            (None, Some(path)) => format!("patronictl -c {path}"),
            (None, None) => "patronictl".to_owned(),
        };
        // A command for another cluster, such as the source of a standby cluster, shares only the DCS.
        let is_for_this_cluster = scope.as_ref().is_none_or(|scope| *scope == quoted(&self.scope));
        let scope = scope.as_ref().map(|scope| format!(" {scope}")).unwrap_or_default();
        let group = match self.group {
            Some(group) if is_for_this_cluster && !arguments.contains("--group ") => format!(" --group {group}"),
            _ => String::new(),
        };
        let written = format!("{program} {verb}{scope}{group}{arguments}");
        match &self.kubernetes {
            Some((kubectl, pod)) if is_for_this_cluster => self.write_for_kubernetes(kubectl, pod, command, written),
            _ => written,
        }
    }

    /// Runs a command of patronictl in a pod, or sends its changes to the operator that would undo them.
    fn write_for_kubernetes(&self, kubectl: &Kubectl, pod: &str, command: &Command, mut written: String) -> String {
        let Command { verb, arguments, .. } = command;
        if self.configuration.is_none() {
            // patronictl may ask for a confirmation.
            let is_interactive =
                !arguments.contains("--force") && !matches!(verb.as_str(), "list" | "show-config" | "version");
            let exec = kubectl.exec(pod).replacen(" exec ", if is_interactive { " exec -it " } else { " exec " }, 1);
            written.insert_str(0, &exec);
        }
        let (changes, behind) = changes_in(arguments);
        let is_left = |(setting, value): &(String, String)| {
            kubectl.operator.is_some_and(|operator| operator.facts().needs_patronictl(setting, value))
        };
        match kubectl.change(&self.scope, &changes).filter(|_| verb == "edit-config") {
            Some(change) if changes.iter().any(is_left) => format!("{change} && {written}"),
            Some(change) => change + behind,
            None => written,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pod_owner::Operator;

    /// Writing a line again changes nothing.
    fn written(target: &CommandTarget, text: &str) -> String {
        let mut line = CommandLine::parse(text);
        line.aim_at(target);
        let first = line.to_string();
        line.aim_at(target);
        assert_eq!(first, *line);
        first
    }

    #[test]
    fn etcdctl_gets_the_endpoints() {
        let target = CommandTarget {
            endpoints: vec!["http://a:2379".into(), "http://b:2379".into()],
            ..CommandTarget::default()
        };
        assert_eq!(
            written(&target, r#"etcdctl compact "$(etcdctl endpoint status)""#),
            r#"etcdctl --endpoints=http://a:2379,http://b:2379 compact "$(etcdctl --endpoints=http://a:2379,http://b:2379 endpoint status)""#
        );
        let own = "etcdctl endpoint health --endpoints=http://c:2379";
        assert_eq!(written(&target, own), own);
    }

    #[test]
    fn commands_get_the_real_configuration_and_unit() {
        let target = CommandTarget {
            configuration: Some("'/etc/my db.yml'".to_owned()),
            unit: Some("patroni@16-a.service".to_owned()),
            ..CommandTarget::of_scope("demo", None)
        };
        let line = written(&target, "patronictl reload demo pg1 && sudo systemctl restart patroni");
        assert_eq!(line, "patronictl -c '/etc/my db.yml' reload demo pg1 && sudo systemctl restart patroni@16-a");
        assert_eq!(written(&target, &line), line);
    }

    #[test]
    fn a_change_goes_to_the_resource_of_an_operator_that_would_undo_it() {
        let render = |operator, text| {
            let kubernetes =
                Some((Kubectl { namespace: "pg".into(), context: None, operator: Some(operator) }, "a-0".into()));
            written(&CommandTarget { kubernetes, ..CommandTarget::of_scope("a-ha", None) }, text)
        };
        assert_eq!(
            render(Operator::Percona, "patronictl edit-config a-ha -s ttl=60 --force; echo done"),
            r#"kubectl -n pg patch perconapgcluster a --type merge -p '{"spec":{"patroni":{"leaderLeaseDurationSeconds":60}}}'; echo done"#
        );
        assert_eq!(
            render(Operator::Zalando, "patronictl edit-config -p cron.host='a b'"),
            r#"kubectl -n pg patch postgresql a-ha --type merge -p '{"spec":{"postgresql":{"parameters":{"cron.host":"a b"}}}}'"#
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
    fn only_commands_for_this_cluster_get_its_group() {
        let check =
            |text: &str, expect: &str| assert_eq!(written(&CommandTarget::of_scope("demo", Some(1)), text), expect);
        check("patronictl edit-config -s ttl=30", "patronictl edit-config --group 1 -s ttl=30");
        check(
            "patronictl pause demo; patronictl restart demo w1",
            "patronictl pause demo --group 1; patronictl restart demo --group 1 w1",
        );
        for same in ["patronictl list demo2", "patronictl list demo --group 0"] {
            check(same, same);
        }
    }
}
