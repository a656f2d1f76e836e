//! `patrolint plan`

use clap::{Args, ValueEnum};

use crate::analysis::Analysis;
use crate::cli::input_options::{InputOptions, TimeOption};
use crate::cli::output_options::{DetailOptions, OutputOptions, with_script};
use crate::cli::quorum::site;
#[cfg(feature = "online")]
use crate::cli::sql_options::SqlDefault;
use crate::cli::{Exit, Failure};
use crate::decision::plan::goal::Goal;
use crate::decision::quorum::Site;
use crate::decision::quorum::situation::Mode;
use crate::evidence::node::Given;
use crate::input::offline;
use crate::model::postgresql::version::PostgresVersion;
use crate::parse::format_version::NewerFormat;
use crate::report::format::Report;
use crate::report::plan::{self, json};

#[derive(Debug, Args)]
#[command(after_help = after_help(), mut_arg("format", with_script))]
#[command(
    override_usage = "patrolint plan [OPTIONS] TASK [PATH]...\n       patrolint plan [OPTIONS] --check PLAN [PATH]..."
)]
pub struct Arguments {
    /// For switchover: the member that is to lead; default: the best one
    #[arg(long, value_name = "NODE", help_heading = "Task")]
    candidate: Option<String>,

    /// Give no GO unless PostgreSQL was checked on every member, with all checks
    #[arg(long, help_heading = "Task")]
    strict: bool,

    /// A member for reboot or restart, if its name looks like a path; may be repeated
    #[arg(long = "node", value_name = "NODE", help_heading = "Task")]
    nodes: Vec<String>,

    /// For upgrade: a release of Patroni, such as 4.1.5, or a minor release of PostgreSQL, such as 16.4
    #[arg(long, value_name = "VERSION", value_parser = upgrade, help_heading = "Task")]
    to: Option<Goal>,

    /// For switch-site: the members of a site, as NAME=NODE,NODE; may be repeated
    #[arg(long = "site", value_name = "SITE", value_parser = site, help_heading = "Task")]
    sites: Vec<Site>,

    /// For recover: a member that cannot come back; may be repeated
    #[arg(long, value_name = "NODE", help_heading = "Task")]
    lost: Vec<String>,

    /// During the work: at which step of this plan, written with --format json, the cluster stands, and whether the rest still holds
    #[arg(long, value_name = "PLAN", conflicts_with_all = ["candidate", "nodes", "to", "sites", "lost"], help_heading = "Task")]
    check: Option<String>,

    /// With --check: at least so many steps are done
    #[arg(long, value_name = "STEPS", requires = "check", help_heading = "Task")]
    done: Option<usize>,

    #[command(flatten)]
    input: InputOptions,

    #[command(flatten)]
    time: TimeOption,

    #[command(flatten)]
    output: OutputOptions,

    #[command(flatten)]
    detail: DetailOptions,
}

/// The help of each begins with its operands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Task {
    #[value(help = "[NODE]; move the leader to this member, or to the best one")]
    Switchover,
    #[value(help = "NODE; replace the data of a replica by a new copy")]
    Reinit,
    #[value(help = "[NODE...]; reboot hosts, by default all")]
    Reboot,
    #[value(help = "[NODE...]; restart PostgreSQL, by default where a restart is pending")]
    Restart,
    #[value(help = "--to VERSION; Patroni, or a minor release of PostgreSQL")]
    Upgrade,
    #[value(help = "NODE NAME; give a member another name")]
    Rename,
    #[value(help = "NODE; take a member out for good")]
    Remove,
    #[value(help = "NODE; add a member")]
    Add,
    #[value(help = "; restart every server of the DCS")]
    Dcs,
    #[value(help = "SITE; move the leader to NAME=NODE,NODE, or to a site of --site")]
    SwitchSite,
    #[value(help = "; let a standby cluster accept writes")]
    PromoteStandbyCluster,
    #[value(help = "HOST[:PORT]; replicate from there")]
    DemoteToStandbyCluster,
    #[value(help = "off|on|quorum; change synchronous_mode")]
    ChangeMode,
    #[value(help = "; turn automatic failover off")]
    Pause,
    #[value(help = "; turn it on again")]
    Resume,
    #[value(help = "[--lost NODE]; get out of the present trouble")]
    Recover,
}

impl Task {
    /// How it is written, and what it does.
    fn usage(self) -> (String, String) {
        let value = self.to_possible_value().expect("no task is skipped");
        let help = value.get_help().map(ToString::to_string).unwrap_or_default();
        let (operands, about) = help.split_once("; ").unwrap_or_default();
        (format!("{} {operands}", value.get_name()).trim_end().to_owned(), about.to_owned())
    }
}

fn after_help() -> String {
    let tasks =
        Task::value_variants().iter().map(|task| task.usage()).map(|(usage, about)| format!("  {usage:39}{about}\n"));
    format!("Tasks:\n{}\n{AFTER_HELP}", tasks.collect::<String>())
}

const AFTER_HELP: &str = "\
Exit codes:
  0  go
  1  no-go; the report names the smallest change that makes a safe order
  2  wrong usage, or an input that cannot be read or parsed
  3  undetermined: the input lacks a required fact, or was not understood; the report names it

Examples:
  patrolint plan switchover --online
  patrolint plan reboot pg1 capture/
  patrolint plan upgrade --to 4.1.5 --online -c patroni.yml -o json=plan.json -o sh=plan.sh
  patrolint plan --check plan.json --online -c patroni.yml";

/// The releases of Patroni end far below those of PostgreSQL.
fn upgrade(text: &str) -> Result<Goal, String> {
    match (text.parse::<PostgresVersion>(), text.parse()) {
        (Ok(version), _) if version.to_string() != text => Ok(Goal::UpgradePostgres(text.to_owned())),
        (Err(_), Ok(release)) => Ok(Goal::UpgradePatroni(release)),
        _ => {
            Err("expected a release of Patroni, such as 4.1.5, or a minor release of PostgreSQL, such as 16.4"
                .to_owned())
        }
    }
}

/// Plans, or checks a plan, and prints the report.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let Some(name) = &arguments.check else {
        let (goal, input) = arguments.goal()?;
        return arguments.answer(&input, |analysis| analysis.plan(&goal).map_err(|error| input.failure(error)));
    };
    let files = offline::read(std::slice::from_ref(name))?;
    if let Some(file) = files.first() {
        NewerFormat::check_json("a plan", &file.bytes, json::SCHEMA_VERSION)
            .map_err(|newer| Failure::new(format!("cannot read {name}: {newer}")).with_help(NewerFormat::HELP))?;
    }
    let recorded = files.first().and_then(|file| json::read(&file.bytes)).ok_or_else(|| {
        Failure::new(format!("{name} cannot be read as a plan with the verdict go"))
            .with_help("write one with patrolint plan TASK --format json")
    })?;
    let input = &arguments.input;
    arguments.answer(input, |analysis| {
        analysis.check_plan(&recorded, arguments.done.unwrap_or(0)).map_err(|error| input.failure(error))
    })
}

impl Arguments {
    /// Where and how it is printed.
    pub fn output(&self) -> &OutputOptions {
        &self.output
    }

    fn answer(
        &self,
        input: &InputOptions,
        plan: impl FnOnce(&Analysis) -> Result<plan::Report, Failure>,
    ) -> Result<Exit, Failure> {
        #[cfg(feature = "online")]
        let input = &{
            let mut input = input.clone();
            input.online.sql.default = SqlDefault::Measured;
            input
        };
        let analysis = input.analysis(Given { now: self.time.now, ..input.choice.given()? })?;
        let mut report = plan(&analysis)?;
        if let Some(path) = input.node_configuration()?.path() {
            path.clone_into(&mut report.configuration);
        }
        let mut report = analysis.covered(Report::Plan(Box::new(report)));
        #[cfg(feature = "online")]
        {
            report.deployment.options = input.online.sql.repeated();
        }
        #[cfg(feature = "kubernetes")]
        if input.online.is_asked() && report.deployment.kubernetes.is_some() {
            report.deployment.kubernetes_context = input.online.kubernetes_context(input.node_configuration()?)?;
        }
        if self.strict {
            report.coverage.add_gaps(report.readiness.strict_gaps(analysis.cluster()?));
        }
        let exit = Exit::of(&report, None).of_input(analysis.snapshot());
        self.output.deliver(&self.output.answer(&report, self.detail.detail(), exit)?)
    }

    /// The task and its operands stand before the paths.
    fn goal(&self) -> Result<(Goal, InputOptions), Failure> {
        let mut words = self.input.paths.iter().cloned();
        let task = words.next().and_then(|word| Task::from_str(&word, true).ok()).ok_or_else(|| {
            let tasks: Vec<String> = Task::value_variants().iter().map(|task| task.usage().0).collect();
            Failure::new("the first argument has to be a task").with_help(tasks.join(", "))
        })?;
        let usage = || Failure::new(format!("expected: patrolint plan {} [PATH]...", task.usage().0));
        let is_misplaced = self.to.is_some() && task != Task::Upgrade
            || self.candidate.is_some() && task != Task::Switchover
            || !self.lost.is_empty() && task != Task::Recover
            || !self.nodes.is_empty() && !matches!(task, Task::Reboot | Task::Restart);
        let mut operand = || words.next().filter(|word| !word.contains('/')).ok_or_else(usage);
        let goal = match task {
            _ if is_misplaced => return Err(usage()),
            Task::Reboot | Task::Restart => {
                let (nodes, input) = self.input.with_paths(words.collect()).nodes_and_paths(&self.nodes);
                return Ok((if task == Task::Reboot { Goal::Reboot(nodes) } else { Goal::Restart(nodes) }, input));
            }
            Task::Switchover => {
                let (nodes, input) = self.input.with_paths(words.collect()).nodes_and_paths(self.candidate.as_slice());
                if 1 < nodes.len() {
                    return Err(usage());
                }
                return Ok((Goal::switchover(nodes.first().map(String::as_str)), input));
            }
            Task::Reinit => Goal::reinit(&operand()?),
            Task::Upgrade => self.to.clone().ok_or_else(usage)?,
            Task::Rename => Goal::Rename(operand()?, operand()?),
            Task::Remove => Goal::Remove(operand()?),
            Task::Add => Goal::Add(operand()?),
            Task::Dcs => Goal::Dcs,
            Task::SwitchSite => {
                let name = operand()?;
                let found = self.sites.iter().find(|site| site.name == name).cloned().or_else(|| site(&name).ok());
                Goal::SwitchSite(found.ok_or_else(|| usage().with_help(format!("name its members: {name}=pg3,pg4")))?)
            }
            Task::PromoteStandbyCluster => Goal::PromoteStandbyCluster,
            Task::DemoteToStandbyCluster => {
                let source = operand()?;
                let (host, port) = source
                    .rsplit_once(':')
                    .filter(|(host, _)| !host.contains(':') || host.ends_with(']'))
                    .unwrap_or((&source, "5432"));
                Goal::DemoteToStandbyCluster(
                    host.trim_matches(['[', ']']).to_owned(),
                    port.parse().map_err(|_| usage())?,
                )
            }
            Task::ChangeMode => {
                let (name, modes) = (operand()?, [Mode::Asynchronous, Mode::Synchronous, Mode::Quorum]);
                Goal::ChangeMode(modes.into_iter().find(|mode| mode.name() == name).ok_or_else(usage)?)
            }
            Task::Pause => Goal::Pause,
            Task::Resume => Goal::Resume,
            Task::Recover => Goal::Recover(self.lost.clone()),
        };
        Ok((goal, self.input.with_paths(words.collect())))
    }
}
