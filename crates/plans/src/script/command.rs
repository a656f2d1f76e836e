//! The commands of a plan, for a POSIX shell.

use std::collections::BTreeSet;

use patrolint_evidence::client_route::{FrontPooler, ReadServer};
use patrolint_model::command::CommandTarget;
use patrolint_model::kubectl::Kubectl;
use patrolint_model::syntax::shell::quoted;

use crate::maintenance::runbook;
use crate::plan::action::{Action, LAST_LEADER, PREPARED, Verb};
use crate::plan::condition::{Aspect, Condition};
use crate::plan::step::Step;
use crate::plan::words;
use crate::rebuild::Rebuild;
use crate::script::deployment::Deployment;

/// The longest that open transactions may delay the pause of a pooler, and that its clients then wait for HAProxy.
const PAUSE_SECONDS: u32 = 5;
const ROUTE_SECONDS: u32 = 30;

/// The settings of a server of HAProxy before its member stops, and afterwards. Without `DOWN` it would get sessions until its checks fail.
pub(crate) const DRAIN: &str = "state drain";
pub(crate) const DOWN: &str = "health down";
pub(crate) const READY: &str = "state ready";

/// What has a meaning in an address of socat.
const SOCAT_SPECIALS: &str = r#"\:,!"'()[]{}"#;

/// How commands reach the cluster.
pub(crate) struct Commands<'a> {
    /// The option `-c` with Patroni's configuration, as words of the shell.
    pub configuration_option: Option<String>,
    /// Whether patrolint finds the cluster through `site.yml`, so that it needs only the scope.
    pub relies_on_site: bool,
    /// The cluster.
    pub scope: &'a str,
    /// Its Citus group.
    pub group: Option<u32>,
    /// Where it runs.
    pub deployment: &'a Deployment,
    /// What the steps are made of, in a restore or a major upgrade.
    pub rebuild: Option<&'a Rebuild>,
}

/// How to go back after a step.
pub(crate) enum WayBack {
    Command(String),
    Instruction(String),
}

impl WayBack {
    pub fn into_text(self) -> String {
        match self {
            Self::Command(text) | Self::Instruction(text) => text,
        }
    }
}

impl<'a> Commands<'a> {
    pub fn new(scope: &'a str, group: Option<u32>, deployment: &'a Deployment) -> Self {
        let way_in = &deployment.way_in;
        let (configuration_option, relies_on_site) = (way_in.configuration_option(), way_in.is_of_site);
        Self { configuration_option, relies_on_site, scope, group, deployment, rebuild: None }
    }

    /// The command of an action in this step; `None`: it is done manually, or there is nothing to do.
    pub fn of(&self, action: &Action, step: &Step) -> Option<String> {
        if let Some(kubectl) = self.kubectl() {
            let pod = quoted(&action.subject);
            return match action.verb {
                Verb::Stop => Some(format!("kubectl {} delete pod {pod}", kubectl.options())),
                Verb::Set if kubectl.operator.is_some() => {
                    kubectl.change(self.scope, &[(action.subject.clone(), action.value.clone())])
                }
                _ => self.patronictl(action, step),
            };
        }
        match self.systemctl_arguments(action) {
            Some(arguments) => Some(format!("{} sudo systemctl {arguments}", self.ssh(step))),
            None => self.patronictl(action, step),
        }
    }

    /// `None` if systemd does not carry out this action.
    fn systemctl_arguments(&self, action: &Action) -> Option<String> {
        // ssh hands the command to a second shell.
        let unit = quoted(&self.deployment.unit(&action.subject));
        match action.verb {
            _ if self.deployment.kubernetes.is_some() => None,
            Verb::Stop => Some(format!("stop {unit}")),
            Verb::Start => Some(format!("start {unit}")),
            Verb::Add if action.value == PREPARED => Some(format!("enable --now {unit}")),
            Verb::Reboot => Some("reboot".to_owned()),
            Verb::Retire => Some(format!("disable {unit}")),
            Verb::ReloadPatroni => Some(format!("reload {unit}")),
            Verb::RestartPatroni => Some(format!("restart {unit}")),
            _ => None,
        }
    }

    /// The command that logs in on the host of the step's member.
    pub(crate) fn ssh(&self, step: &Step) -> String {
        self.deployment.way_in.ssh(&step.action.subject, step.host.as_deref())
    }

    /// The command that writes the dirty buffers while the primary still serves, which shortens its shutdown.
    pub fn checkpoint(&self, step: &Step) -> Option<String> {
        let subject = &step.action.subject;
        let port = self.deployment.ports.get(subject).filter(|port| **port != 5432);
        let psql = format!("psql -X{} -c CHECKPOINT", port.map(|port| format!(" -p {port}")).unwrap_or_default());
        (step.stops_primary() || step.stops_cluster() && self.rebuild.is_none()).then(|| match self.kubectl() {
            Some(kubectl) => format!("{}{psql} -U postgres", kubectl.exec(subject)),
            None => format!("{} sudo -iu postgres {psql}", self.ssh(step)),
        })
    }

    /// The commands that hold the clients while a step stops the primary. An open transaction could delay them for good.
    pub fn pause(&self, step: &Step) -> Vec<String> {
        self.tell_poolers(step, "PAUSE").iter().map(|command| format!("timeout {PAUSE_SECONDS} {command}")).collect()
    }

    /// The commands that return as soon as those clients would reach the next primary.
    pub fn await_route(&self, step: &Step) -> Vec<String> {
        let files = BTreeSet::from_iter(self.poolers(step).map(|pooler| quoted(&pooler.proxy_file)));
        let leader = arguments(&Vec::from_iter(step.after.iter().filter(|it| it.aspect == Aspect::Leader).cloned()));
        files
            .iter()
            .map(|file| format!("patrolint wait {} {leader} --proxy {file} --timeout {ROUTE_SECONDS}", self.live()))
            .collect()
    }

    /// The commands that let them go on.
    pub fn resume(&self, step: &Step) -> Vec<String> {
        self.tell_poolers(step, "RESUME")
    }

    /// The commands that give a setting to the servers for reads of the member that a step stops.
    pub fn set_servers(&self, step: &Step, setting: &str) -> Vec<String> {
        let is_stopped = |server: &&ReadServer| step.action.verb == Verb::Stop && server.member == step.action.subject;
        let command = |ReadServer { name, socket, .. }: &ReadServer| {
            let request = quoted(&format!("set server {name} {setting}"));
            let address = quoted(&format!("UNIX-CONNECT:{}", escaped(socket, SOCAT_SPECIALS)));
            // HAProxy answers with an empty line, or with the reason why it refuses. socat exits with 0 in both cases.
            format!("! (echo {request} | socat - {address} || echo 'socat has failed.') | grep .")
        };
        self.deployment.read_servers.iter().filter(is_stopped).map(command).collect()
    }

    fn poolers(&self, step: &Step) -> impl Iterator<Item = &FrontPooler> {
        self.deployment.front_poolers.iter().filter(|_| step.stops_primary())
    }

    /// Each database has its own command, because the exit code of psql is that of its last statement.
    fn tell_poolers(&self, step: &Step, verb: &str) -> Vec<String> {
        let mut commands = Vec::new();
        for FrontPooler { host, port, admin_user, databases, .. } in self.poolers(step) {
            let statements = if databases.iter().any(|name| name == "*") {
                vec![verb.to_owned()]
            } else {
                databases.iter().map(|name| format!("{verb} {}", identifier(name))).collect()
            };
            let psql = format!("psql -Xqw -h {} -p {port} -U {} pgbouncer", quoted(host), quoted(admin_user));
            commands.extend(statements.iter().map(|statement| format!("{psql} -c {}", quoted(statement))));
        }
        commands
    }

    /// The command that shows after a change of the leader that it accepts writes and that the replicas follow. For a
    /// member that was away, it asks what a load balancer asks, which fails while the tag `noloadbalance` is set.
    pub fn verify(&self, action: &Action) -> Option<String> {
        if matches!(action.verb, Verb::Switchover | Verb::Failover) {
            return Some(format!("patrolint status {}", self.live()));
        }
        let is_back = self.deployment.kubernetes.is_none() && (action.ends_absence() || action.verb == Verb::Reinit);
        let api = self.deployment.apis.get(&action.subject).filter(|_| is_back)?;
        let host = if api.host.contains(':') { format!("[{}]", api.host) } else { api.host.clone() };
        let scheme = if api.scheme == "https" { "https" } else { "http" };
        Some(format!("curl -fsS -o /dev/null {}", quoted(&format!("{scheme}://{host}:{}/read-only", api.port))))
    }

    /// For each host on which a step runs a command, one that shows beforehand that ssh and sudo work there.
    pub fn access(&self, steps: &[Step]) -> Vec<String> {
        // The host of a new member may not exist yet.
        let uses_ssh = |step: &&Step| step.action.verb != Verb::Add && self.systemctl_arguments(&step.action).is_some();
        let logins: BTreeSet<String> = steps.iter().filter(uses_ssh).map(|step| self.ssh(step)).collect();
        let mut commands = Vec::from_iter(logins.iter().map(|ssh| format!("{ssh} sudo -l systemctl")));
        if self.rebuild.is_some() {
            commands.extend(logins.iter().map(|ssh| format!("{ssh} sudo -iu postgres flock --version")));
            let as_root = steps.iter().filter(|step| self.needs_root(step));
            commands.extend(as_root.map(|step| format!("{} sudo -iu root flock --version", self.ssh(step))));
        }
        commands
    }

    /// The conditions that can be waited for. A deleted pod can be back before anybody has seen it down.
    pub fn observable(&self, conditions: &[Condition]) -> Vec<Condition> {
        let is_down = |it: &Condition| it.aspect == Aspect::State && it.values == "down";
        conditions.iter().filter(|it| self.deployment.kubernetes.is_none() || !is_down(it)).cloned().collect()
    }

    fn kubectl(&self) -> Option<Kubectl> {
        let Deployment { kubernetes, kubernetes_context, operator, .. } = self.deployment;
        Some(Kubectl { namespace: kubernetes.clone()?, context: kubernetes_context.clone(), operator: *operator })
    }

    /// The same if patronictl does it.
    pub fn patronictl(&self, action: &Action, step: &Step) -> Option<String> {
        if self.deployment.operator.is_some_and(|operator| action.is_undone_by(operator)) {
            return None;
        }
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
        // The pod of the next leader is sure to run, and its environment names Patroni's configuration.
        let leaders = step.after.iter().filter(|it| it.aspect == Aspect::Leader).flat_map(|it| it.values.split(','));
        let pod = leaders.chain(self.deployment.ports.keys().map(String::as_str)).find(|name| *name != "none");
        let Some(kubernetes) = self.kubectl().zip(pod.map(str::to_owned)) else {
            return Some(self.patronictl_near(pod, command, &rest));
        };
        let target = CommandTarget { kubernetes: Some(kubernetes), ..CommandTarget::of_scope(self.scope, self.group) };
        Some(target.patronictl(command, &rest).into())
    }

    /// A command of patronictl on this host. If only the members have its configuration, it runs on one of them, if possible on this one.
    pub fn patronictl_near(&self, member: Option<&str>, command: &str, arguments: &str) -> String {
        let way_in = &self.deployment.way_in;
        let on_members = &way_in.patronictl_on_members;
        let mut choices =
            member.into_iter().chain(self.deployment.ports.keys().chain(on_members.keys()).map(String::as_str));
        let Some((member, patronictl)) = choices.find_map(|name| on_members.get_key_value(name)) else {
            return self.target_on_this_host().patronictl(command, arguments).into();
        };
        let target =
            CommandTarget { patronictl: Some(patronictl.clone()), ..CommandTarget::of_scope(self.scope, self.group) };
        // ssh hands the command to a second shell.
        format!("{} {}", way_in.ssh(member, None), quoted(&target.patronictl(command, arguments)))
    }

    /// The command that saves the new list of members after a step that changes it.
    pub fn register(&self, action: &Action) -> Option<String> {
        let changes_members = action.verb == Verb::Retire || (action.verb == Verb::Add && action.value == PREPARED);
        let is_saved = self.deployment.way_in.is_of_site && self.deployment.kubernetes.is_none();
        (changes_members && is_saved).then(|| format!("patrolint init --scope {}", quoted(self.scope)))
    }

    /// How patronictl reaches the cluster from the host on which the commands run.
    pub fn target_on_this_host(&self) -> CommandTarget {
        let patronictl = self.deployment.way_in.patronictl(self.configuration_option.as_deref());
        CommandTarget { patronictl: Some(patronictl), ..CommandTarget::of_scope(self.scope, self.group) }
    }

    /// The command that succeeds if Patroni is going to accept the request of a step.
    pub fn guard(&self, action: &Action) -> Option<String> {
        let named = match action.verb {
            Verb::Switchover => &action.value,
            Verb::Failover => &action.subject,
            _ => return None,
        };
        let sql = if self.deployment.has_sql { " --sql" } else { "" };
        let accepted: String =
            self.deployment.accepted.iter().map(|code| format!(" --accept {}", quoted(code))).collect();
        Some(format!("patrolint predict {} {}{}{sql}{accepted}", action.verb.name(), candidate(named), self.live()))
    }

    /// The command that waits for conditions, if there are any.
    pub fn wait(&self, conditions: &[Condition]) -> Option<String> {
        let conditions = self.observable(conditions);
        (!conditions.is_empty()).then(|| format!("patrolint wait {} {}", self.live(), arguments(&conditions)))
    }

    /// How to go back after a step.
    pub fn undo(&self, step: &Step) -> Option<WayBack> {
        let Action { verb, subject, value } = &step.action;
        let plan = |task: &str| Some(WayBack::Command(format!("patrolint plan {task} {}", self.live())));
        if step.stops_cluster() {
            // The member keys expire, so this command remembers the names.
            let replicas = step.stopped_members().filter(|name| name != subject);
            let replicas: String = replicas.map(|name| format!(" --node {}", quoted(name))).collect();
            return plan(&format!("start --leader {}{replicas}", quoted(subject)));
        }
        let (verb, value) = match verb {
            Verb::Start if value == LAST_LEADER => return plan("stop"),
            Verb::Stop | Verb::Expire | Verb::Retire => (Verb::Start, ""),
            Verb::Start | Verb::Add => (Verb::Stop, ""),
            Verb::Pause => (Verb::Resume, ""),
            Verb::Resume => (Verb::Pause, ""),
            Verb::Set => (Verb::Set, step.former.as_deref()?),
            Verb::NoSync | Verb::NoFailover => (*verb, if value == "true" { "false" } else { "true" }),
            // What was safe one way need not be accepted the other way.
            Verb::Switchover => return plan(&format!("switchover --candidate {}", quoted(subject))),
            Verb::Rename => return plan(&format!("rename {} {}", quoted(value), quoted(subject))),
            Verb::DemoteCluster => return plan("promote-standby-cluster"),
            other => return words::way_back(*other).map(|text| WayBack::Instruction(text.to_owned())),
        };
        let back = Action { verb, subject: subject.clone(), value: value.to_owned() };
        let instruction = || WayBack::Instruction(runbook::title(&back, self.deployment) + ".");
        Some(self.of(&back, step).map_or_else(instruction, WayBack::Command))
    }

    /// The options with which patrolint reads the cluster.
    pub fn live(&self) -> String {
        let way_in = &self.deployment.way_in;
        let selection = format!("--scope {}{}", self.cluster(), way_in.sql_options);
        if self.relies_on_site {
            return selection;
        }
        let location = match self.kubectl().filter(|_| !way_in.has_configuration()) {
            Some(kubectl) => kubectl.options(),
            None => way_in.patrolint_options(self.configuration_option.as_deref()),
        };
        let access: String = way_in.access_options.iter().map(|word| format!(" {}", quoted(word))).collect();
        format!("{location} {selection}{access}")
    }

    fn cluster(&self) -> String {
        quoted(self.scope) + &self.group.map(|group| format!(" --group {group}")).unwrap_or_default()
    }
}

/// A text with a backslash before each of these characters.
pub(crate) fn escaped(text: &str, specials: &str) -> String {
    let mut result = String::new();
    for letter in text.chars() {
        if specials.contains(letter) {
            result.push('\\');
        }
        result.push(letter);
    }
    result
}

/// A name as SQL and PgBouncer's console take it.
pub(crate) fn identifier(name: &str) -> String {
    let is_plain = name.starts_with(|first: char| !first.is_ascii_digit())
        && name.chars().all(|letter| matches!(letter, 'a'..='z' | '0'..='9' | '_'));
    if is_plain { name.to_owned() } else { format!("\"{}\"", name.replace('"', "\"\"")) }
}

fn candidate(name: &str) -> String {
    if name.is_empty() { String::new() } else { format!("--candidate {} ", quoted(name)) }
}

/// Conditions as words of the shell.
pub(crate) fn arguments(conditions: &[Condition]) -> String {
    conditions.iter().map(|condition| quoted(&condition.to_string())).collect::<Vec<_>>().join(" ")
}
