//! The subcommands of `plan`, and the goal that each one stands for.

use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches, Subcommand};
use strum::VariantNames;

use patrolint_decision::quorum::Site;
use patrolint_decision::quorum::situation::Mode;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_lint::settings::hint;
use patrolint_model::cluster::slot_name_from_member_name;
use patrolint_plans::plan::goal::{DcsSection, Goal};

use crate::cli::input_options::InputOptions;
use crate::cli::operands::{MemberNames, Operands};
use crate::cli::plan::targets::{restore, upgrade};
use crate::cli::plan::task_options::{TaskOptions, values};
use crate::cli::plan::{DcsKeys, PlanOptions};
use crate::cli::quorum::{site, site_with_members};
use crate::cli::{Failure, in_any_case};

/// A subcommand of `plan`.
#[derive(Debug)]
pub(super) struct Task {
    pub name: &'static str,
    about: &'static str,
    operands: TaskOperands,
    /// The long names of its own options among [`TaskOptions`].
    options: &'static [&'static str],
    goal: GoalBuilder,
}

/// Makes a goal of the operands. clap has checked that the required ones are there.
type GoalBuilder = fn(&[String], &TaskOptions) -> Result<Goal, Failure>;

/// What stands between the task and the paths.
#[derive(Debug)]
enum TaskOperands {
    /// These words, each with its name and its help.
    Required(&'static [(&'static str, &'static str)]),
    /// Optional members, written like this in the usage. clap cannot tell them from paths.
    Members(&'static str),
}

const TARGET_HELP: &str = "A time with its zone, an LSN, name:POINT, or latest";
const SITE_HELP: &str = "The site to switch over to, as NAME or NAME=NODE,NODE";

/// The tasks that move the leader of a working cluster.
#[cfg(feature = "online")]
const CHOOSING_A_CANDIDATE: [&str; 6] = ["switchover", "reboot", "restart", "rename", "remove", "switch-site"];

static TASKS: [Task; 22] = [
    Task::new("switchover", "Plan a switchover to a given or the best member", switchover)
        .members("[NODE]")
        .options(&["candidate", "site"]),
    Task::new("reinit", "Plan rebuilding a replica from a base backup", |words, _| Ok(Goal::Reinit(words[0].clone())))
        .requires(&[("NODE", "The replica to rebuild")]),
    Task::new("reboot", "Plan rebooting hosts (default: all)", |nodes, _| Ok(Goal::Reboot(nodes.to_vec())))
        .members("[NODE]...")
        .options(&["node"]),
    Task::new("restart", "Plan restarting PostgreSQL (default: if pending)", |nodes, _| {
        Ok(Goal::Restart(nodes.to_vec()))
    })
    .members("[NODE]...")
    .options(&["node"]),
    Task::new("upgrade", "Plan an upgrade of Patroni or PostgreSQL", upgrade)
        .options(&["to", "mode", "bin-dir", "lost"]),
    Task::new("restore", "Plan a restore from backups to a point in time", restore).options(&[
        "to",
        "backup",
        "timeline",
        "candidate",
        "leader",
        "node",
        "lost",
    ]),
    Task::new("rename", "Plan renaming a member", |words, _| Ok(Goal::Rename(words[0].clone(), words[1].clone())))
        .requires(&[("NODE", "The member to rename"), ("NAME", "Its new name")]),
    Task::new("remove", "Plan removing a member permanently", |words, _| Ok(Goal::Remove(words[0].clone())))
        .requires(&[("NODE", "The member to remove")]),
    Task::new("add", "Plan adding a member", |words, _| Ok(Goal::Add(words[0].clone())))
        .requires(&[("NODE", "The name of the new member")]),
    Task::new("dcs", "Plan restarting every DCS server", |_, _| Ok(Goal::Dcs)),
    Task::new("switch-site", "Plan moving the leader to another site", switch_site)
        .requires(&[("SITE", "The target: the name of a site, or NAME=NODE,NODE")])
        .options(&["site"]),
    Task::new("promote-standby-cluster", "Plan promoting a standby cluster", |_, _| Ok(Goal::PromoteStandbyCluster)),
    Task::new("demote-to-standby-cluster", "Plan turning the cluster into a standby cluster", demote)
        .requires(&[("SOURCE", "The server to replicate from, as HOST or HOST:PORT")]),
    Task::new("change-mode", "Plan changing synchronous_mode", change_mode)
        .requires(&[("MODE", "The new mode: off, on or quorum")]),
    Task::new("pause", "Plan a pause, which turns automatic failover off", |_, _| Ok(Goal::Pause)),
    Task::new("resume", "Plan resuming after a pause", |_, _| Ok(Goal::Resume)),
    Task::new("recover", "Plan the recovery of a broken cluster", |_, options| Ok(Goal::Recover(options.lost.clone())))
        .options(&["lost"]),
    Task::new("stop", "Plan stopping the cluster, without a failover", |_, _| Ok(Goal::StopCluster)),
    Task::new("start", "Plan starting a stopped cluster", |nodes, options| {
        Ok(Goal::StartCluster { leader: options.leader.clone(), members: nodes.to_vec() })
    })
    .members("[NODE]...")
    .options(&["node", "leader"]),
    Task::new("change-password", "Plan a new password for a role of Patroni", change_password)
        .requires(&[("ROLE", "The role: superuser, replication or rewind")]),
    Task::new("renew-certificates", "Plan new certificates for PostgreSQL and Patroni", |_, options| {
        Ok(if options.has_new_authority { Goal::ChangeAuthority } else { Goal::RenewCertificates })
    })
    .options(&["new-authority"]),
    Task::new("move-dcs", "Plan moving to another DCS, or to etcd v3", move_dcs)
        .requires(&[("SECTION", "The new DCS: etcd3, etcd, consul, zookeeper or exhibitor")]),
];

impl Task {
    const fn new(name: &'static str, about: &'static str, goal: GoalBuilder) -> Self {
        Self { name, about, operands: TaskOperands::Required(&[]), options: &[], goal }
    }

    const fn requires(self, operands: &'static [(&'static str, &'static str)]) -> Self {
        Self { operands: TaskOperands::Required(operands), ..self }
    }

    const fn members(self, usage: &'static str) -> Self {
        Self { operands: TaskOperands::Members(usage), ..self }
    }

    const fn options(self, options: &'static [&'static str]) -> Self {
        Self { options, ..self }
    }

    /// The task of this name, in any case.
    pub fn named(name: &str) -> Option<&'static Self> {
        TASKS.iter().find(|task| task.name.eq_ignore_ascii_case(name))
    }

    fn add_arguments(&self, command: Command) -> Command {
        let command = match self.operands {
            TaskOperands::Required(operands) => command.args(
                operands.iter().map(|(name, help)| Arg::new(*name).help(*help).required(true).value_parser(operand)),
            ),
            TaskOperands::Members(usage) => {
                command.override_usage(format!("patrolint plan {} [OPTIONS] {usage} [PATH]...", self.name))
            }
        };
        let options = TaskOptions::all().filter_map(|option| {
            match (option.get_id().as_str(), self.options.contains(&option.get_id().as_str())) {
                ("to", true) if self.name == "restore" => {
                    Some(option.required(true).value_name("TARGET").help(TARGET_HELP))
                }
                ("to", true) => Some(option.required(true)),
                ("site", true) if self.name == "switchover" => Some(option.help(SITE_HELP)),
                ("site", true) => Some(option.value_parser(site_with_members)),
                (_, true) => Some(option),
                // Scripts can pass the same sites to every task.
                ("site", false) => Some(option.value_parser(site_with_members).hide(true)),
                (_, false) => None,
            }
        });
        in_any_case(PlanOptions::augment_args(command.args(options)).about(self.about).long_about(None))
    }
}

/// A task with its operands and options.
#[derive(Debug)]
pub(super) struct TaskArguments {
    task: &'static Task,
    operands: Vec<String>,
    own_options: TaskOptions,
    pub options: PlanOptions,
}

impl TaskArguments {
    /// Reads the input. Returns the goal, the input without the names of members, and what was read.
    pub fn load(&self) -> Result<(Goal, InputOptions, Snapshot), Failure> {
        let may_be_down = ["start", "restore"].contains(&self.task.name);
        #[cfg_attr(not(feature = "online"), expect(unused_mut, reason = "only live clusters have defaults"))]
        let mut input = self.options.input(if may_be_down { DcsKeys::MayBeGone } else { DcsKeys::Expected });
        // Only the logs show some kinds of damage on a candidate.
        #[cfg(feature = "online")]
        {
            input.reads_recent_logs = CHOOSING_A_CANDIDATE.contains(&self.task.name);
        }
        let (operands, input, snapshot, names) = match self.task.operands {
            TaskOperands::Members(_) => {
                let (Operands { members, input }, snapshot, names) = Operands::load(&input)?;
                let members = names.resolve_all(&[self.own_options.members.clone(), members].concat())?;
                (members, input, snapshot, names)
            }
            TaskOperands::Required(described) => {
                let input = self.input_for_goal(input)?;
                let snapshot = input.load()?;
                let names = MemberNames::of(&snapshot, &input)?;
                let mut operands = self.operands.clone();
                if described.first().is_some_and(|(name, _)| *name == "NODE") && self.task.name != "add" {
                    operands[0] = names.resolve(&operands[0])?;
                }
                (operands, input, snapshot, names)
            }
        };
        let mut goal = (self.task.goal)(&operands, &self.own_options.resolved(&names)?)?;
        self.need_known_members(&names, &input)?;
        add_saved_members(&mut goal, &input, &snapshot)?;
        Ok((goal, input, snapshot))
    }

    /// Refuses a mistake in the task's own arguments before any server is asked, and says how much has to be read.
    #[cfg_attr(not(feature = "online"), expect(unused, reason = "only a live cluster is read thoroughly"))]
    fn input_for_goal(&self, mut input: InputOptions) -> Result<InputOptions, Failure> {
        let goal = (self.task.goal)(&self.operands, &self.own_options)?;
        #[cfg(feature = "online")]
        {
            input.online.sql.thorough |=
                matches!(goal, Goal::Restore(_) | Goal::UpgradeMajor(_) | Goal::UpgradePostgres(_));
        }
        Ok(input.with_state())
    }

    /// A mistyped `--lost` would leave the lost member in the plan. A mistyped `--leader` would add a member, unless `init` has seen all.
    fn need_known_members(&self, names: &MemberNames, input: &InputOptions) -> Result<(), Failure> {
        let TaskOptions { members, lost, leader, .. } = &self.own_options;
        let has_all_members = !input.saved_hosts()?.is_empty();
        let lost = lost.iter().map(|word| ("--lost", word));
        let leader = leader.iter().filter(|_| has_all_members).map(|word| ("--leader", word));
        for (option, word) in lost.chain(leader) {
            // The DCS keeps the slot of a member for a while after its key has expired.
            let is_known = names.knows(word) || names.knows(&slot_name_from_member_name(word));
            let is_added =
                members.contains(word) || (option == "--lost" && self.own_options.leader.as_ref() == Some(word));
            if !is_known && !is_added {
                return Err(names.unknown(format!("{option} names {word}, but the input has no such member")));
            }
        }
        Ok(())
    }
}

/// The keys of a stopped cluster expire. Unless the user names its members, they are those that `init` has seen.
fn add_saved_members(goal: &mut Goal, input: &InputOptions, snapshot: &Snapshot) -> Result<(), Failure> {
    let is_down = snapshot.clusters.iter().all(|cluster| cluster.leader().is_none());
    let members = match goal {
        Goal::StartCluster { members, .. } => members,
        Goal::Restore(request) if is_down => &mut request.members,
        _ => return Ok(()),
    };
    if members.is_empty() {
        members.extend(input.saved_hosts()?.into_keys());
    }
    Ok(())
}

impl Subcommand for TaskArguments {
    fn augment_subcommands(plan: Command) -> Command {
        // Only the selected task gets its options, which keeps the start fast.
        plan.subcommands(TASKS.iter().map(|task| {
            Command::new(task.name).about(task.about).defer(|command| {
                Task::named(command.get_name()).expect("the command is named after its task").add_arguments(command)
            })
        }))
    }

    fn augment_subcommands_for_update(plan: Command) -> Command {
        Self::augment_subcommands(plan)
    }

    fn has_subcommand(name: &str) -> bool {
        Task::named(name).is_some()
    }
}

impl FromArgMatches for TaskArguments {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let found = matches.subcommand().and_then(|(name, matches)| Some((Task::named(name)?, matches)));
        let (task, matches) = found.ok_or_else(|| clap::Error::new(ErrorKind::MissingSubcommand))?;
        let operands = match task.operands {
            TaskOperands::Required(operands) => {
                operands.iter().flat_map(|(name, _)| values::<String>(matches, name)).collect()
            }
            TaskOperands::Members(_) => Vec::new(),
        };
        Ok(Self {
            task,
            operands,
            own_options: TaskOptions::of(matches),
            options: PlanOptions::from_arg_matches(matches)?,
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|task| *self = task)
    }
}

/// The error for a command line that has this word, or nothing, in place of a task.
pub(super) fn unknown(word: Option<&String>) -> Failure {
    let failure = match word {
        Some(word) => Failure::new(format!("plan needs a task first, and {word} is not one")),
        None => Failure::new("plan needs a task"),
    };
    if word.is_some_and(|word| word == "failover") {
        return failure.with_help("use plan switchover if the leader is running, or plan recover if it is down");
    }
    Failure { help: hint(word.map_or("", String::as_str), TASKS.iter().map(|task| task.name)), ..failure }
}

fn operand(text: &str) -> Result<String, &'static str> {
    if text.contains('/') { Err("this is a path, and paths come last") } else { Ok(text.to_owned()) }
}

fn switchover(members: &[String], options: &TaskOptions) -> Result<Goal, Failure> {
    if 1 < members.len() {
        return Err(Failure::new(format!("a switchover has one candidate, but you named {}", members.join(" and ")))
            .with_help("name only the member to promote"));
    }
    // A site with its members may be only a definition, because scripts can pass the same ones to every task.
    let named = Vec::from_iter(options.sites.iter().filter(|site| site.members.is_empty()));
    match (members.first(), named.as_slice(), options.sites.as_slice()) {
        (None, [], [only]) => Ok(Goal::SwitchoverToSite(only.clone())),
        (candidate, [], _) => Ok(Goal::Switchover(candidate.cloned())),
        (None, [target], _) => Ok(Goal::SwitchoverToSite(defined(target, options))),
        (None, ..) => Err(Failure::new("a switchover has one target, but you named several sites")
            .with_help("name only the site to switch over to")),
        (Some(_), ..) => Err(Failure::new("a switchover goes to a candidate or to a site, not to both")
            .with_help("leave out the candidate or --site")),
    }
}

fn switch_site(operands: &[String], options: &TaskOptions) -> Result<Goal, Failure> {
    let target = site(&operands[0]).map_err(|help| Failure::new("the site is not valid").with_help(help))?;
    Ok(Goal::SwitchSite(defined(&target, options)))
}

/// The site with the members that `--site` gives it, if it has none itself.
fn defined(target: &Site, options: &TaskOptions) -> Site {
    let mut alike = std::iter::once(target).chain(options.sites.iter().filter(|site| site.name == target.name));
    alike.find(|site| !site.members.is_empty()).unwrap_or(target).clone()
}

fn demote(operands: &[String], _: &TaskOptions) -> Result<Goal, Failure> {
    let source = operands[0].as_str();
    let (host, port) = source
        .rsplit_once(':')
        .filter(|(host, _)| !host.contains(':') || host.ends_with(']'))
        .unwrap_or((source, "5432"));
    let port = port
        .parse()
        .map_err(|_| Failure::new("the port of the source is not valid").with_help("write it like 10.0.1.1:5432"))?;
    Ok(Goal::DemoteToStandbyCluster(host.trim_matches(['[', ']']).to_owned(), port))
}

/// The error does not repeat the operand, which may be the password itself.
fn change_password(operands: &[String], _: &TaskOptions) -> Result<Goal, Failure> {
    operands[0].parse().map(Goal::ChangePassword).map_err(|_| {
        Failure::new("Patroni has no such role")
            .with_help("use superuser, replication or rewind, and not the user name")
    })
}

fn move_dcs(operands: &[String], _: &TaskOptions) -> Result<Goal, Failure> {
    operands[0].parse().map(Goal::MoveDcs).map_err(|_| {
        Failure::new(format!("{} is not a DCS that a running cluster can move to", operands[0]))
            .with_help(format!("name its section in Patroni's configuration: {}", DcsSection::VARIANTS.join(", ")))
    })
}

fn change_mode(operands: &[String], _: &TaskOptions) -> Result<Goal, Failure> {
    let (name, modes) = (&operands[0], [Mode::Asynchronous, Mode::Synchronous, Mode::Quorum]);
    let found = modes.into_iter().find(|mode| mode.name().eq_ignore_ascii_case(name));
    found.map(Goal::ChangeMode).ok_or_else(|| {
        Failure::new(format!("{name} is not a value of synchronous_mode")).with_help("use off, on or quorum")
    })
}
