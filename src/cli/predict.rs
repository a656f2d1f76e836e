//! `patrolint predict`

#[cfg(feature = "online")]
use std::cell::Cell;

use clap::{Args, Subcommand, ValueEnum};

use crate::analysis::{Analysis, AnalysisError};
use crate::cli::fleet_options::{FleetOptions, Job};
use crate::cli::input_options::{ForceOption, InputOptions, TimeOption};
use crate::cli::output_options::Series;
use crate::cli::output_options::{Answer, DetailOptions, OutputOptions, with_monitoring};
#[cfg(feature = "online")]
use crate::cli::watch::{self, WatchOption};
use crate::cli::{Exit, Failure};
use crate::decision::api::{Kind, Request};
#[cfg(feature = "online")]
use crate::decision::prediction::Verdict;
use crate::decision::prediction::event::Event;
use crate::decision::prediction::{Prediction, Question, Via};
use crate::evidence::node::Given;
use crate::report::format::Report;
use crate::report::monitoring::prediction::labels;
use crate::report::prediction;
#[cfg(feature = "online")]
use crate::report::words::ways;

#[derive(Debug, Args)]
#[command(after_help = AFTER_HELP)]
pub struct Arguments {
    #[command(subcommand)]
    action: Action,
}

const AFTER_HELP: &str = "\
Exit codes:
  0  accepted: every gate passes; after an event a member leads
  1  refused; after an event no member leads, or the leader steps down
  2  wrong usage, or an input that cannot be read or parsed
  3  undetermined: the input lacks a required fact; the report names it
With --patroni-version all: 0 if every release accepts, 1 if one does not.

Examples:
  patrolint predict switchover --candidate pg2 dump.json
  patrolint predict failover --candidate pg3 --via api capture/
  patrolint predict crash dump.json
  patrolint predict crash --what postgres pg1 capture/
  patrolint predict shutdown pg1 capture/
  patrolint predict dcs-outage --for 9s capture/
  patrolint predict switchover --candidate pg2 --patroni-version all dump.json";

#[derive(Debug, Subcommand)]
enum Action {
    Switchover(SwitchoverArguments),
    Failover(FailoverArguments),
    Crash(CrashArguments),
    Shutdown(ShutdownArguments),
    Restart(RestartArguments),
    Partition(PartitionArguments),
    DcsOutage(DcsOutageArguments),
}

/// A planned change of leader, as by patronictl switchover
#[derive(Debug, Args)]
struct SwitchoverArguments {
    /// The leader named in the request; default: the current leader, none with --via api
    #[arg(long, aliases = ["primary", "master"], value_name = "NODE", help_heading = "Request")]
    leader: Option<String>,

    /// The member to become leader; default: any
    #[arg(long, aliases = ["to", "target"], value_name = "NODE", help_heading = "Request")]
    candidate: Option<String>,

    /// The time of the switchover, in ISO 8601 with a time zone; default: now
    #[arg(long = "at", alias = "scheduled", value_name = "TIME", help_heading = "Request")]
    scheduled_at: Option<String>,

    #[command(flatten)]
    via: ViaOption,

    #[command(flatten)]
    force: ForceOption,

    #[command(flatten)]
    common: CommonOptions,
}

/// A forced change of leader, as by patronictl failover
#[derive(Debug, Args)]
struct FailoverArguments {
    /// The leader to be named in the request, which makes it a switchover (before 4.0)
    #[arg(long, aliases = ["primary", "master"], value_name = "NODE", help_heading = "Request")]
    leader: Option<String>,

    /// The member that is to become the leader
    #[arg(long, aliases = ["to", "target"], value_name = "NODE", help_heading = "Request")]
    candidate: Option<String>,

    #[command(flatten)]
    via: ViaOption,

    #[command(flatten)]
    force: ForceOption,

    #[command(flatten)]
    common: CommonOptions,
}

/// The race for the leader lock after nodes died
#[derive(Debug, Args)]
struct CrashArguments {
    /// A node that died; may be repeated. Default: the leader
    #[arg(long = "node", value_name = "NODE", help_heading = "Request")]
    nodes: Vec<String>,

    /// What fails on it; default: Patroni and PostgreSQL, with the host or without it
    #[arg(long, value_enum, value_name = "PART", help_heading = "Request")]
    what: Option<Part>,

    #[command(flatten)]
    common: CommonOptions,
}

/// What fails on a node.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Part {
    /// The host, with everything that runs there
    Host,
    /// Patroni alone: PostgreSQL keeps running
    Patroni,
    /// PostgreSQL alone: Patroni keeps running
    Postgres,
    /// Nothing ends, but every process hangs
    Freeze,
}

/// A planned stop of Patroni, which stops PostgreSQL, as by systemctl stop or a reboot
#[derive(Debug, Args)]
struct ShutdownArguments {
    #[command(flatten)]
    on: NodeOptions,
}

/// A restart of PostgreSQL by Patroni, as by patronictl restart
#[derive(Debug, Args)]
struct RestartArguments {
    #[command(flatten)]
    on: NodeOptions,
}

/// Nodes that reach neither the DCS nor the other members
#[derive(Debug, Args)]
struct PartitionArguments {
    #[command(flatten)]
    on: NodeOptions,
}

#[derive(Debug, Args)]
struct NodeOptions {
    /// The node, among the paths or with this option; may be repeated. Default: the leader
    #[arg(long = "node", value_name = "NODE", help_heading = "Request")]
    nodes: Vec<String>,

    #[command(flatten)]
    common: CommonOptions,
}

/// A DCS that no node reaches
#[derive(Debug, Args)]
struct DcsOutageArguments {
    /// How long it lasts, for example 9s or 2m; default: longer than any timeout
    #[arg(long = "for", value_name = "TIME", value_parser = duration_seconds, help_heading = "Request")]
    seconds: Option<i128>,

    #[command(flatten)]
    common: CommonOptions,
}

/// `9`, `9s`, `2m` or `1h` in seconds.
fn duration_seconds(text: &str) -> Result<i128, String> {
    let digits = text.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
    let unit = match &text[digits.len()..] {
        "" | "s" => 1,
        "m" | "min" => 60,
        "h" => 3600,
        _ => return Err("write it like 9s, 2m or 1h".to_owned()),
    };
    let number: u32 = digits.parse().map_err(|_| "write it like 9s, 2m or 1h".to_owned())?;
    Ok(i128::from(number) * unit)
}

#[derive(Debug, Args)]
struct ViaOption {
    /// How the request is made
    #[arg(long, value_enum, value_name = "WAY", default_value_t = Way::Ctl, help_heading = "Request")]
    via: Way,
}

/// How a change of leader is requested.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Way {
    /// By patronictl
    Ctl,
    /// By a request to the REST API of the leader
    Api,
    /// By writing the key /failover
    Dcs,
}

#[derive(Debug, Args)]
#[command(mut_arg("format", with_monitoring))]
struct CommonOptions {
    /// Also simulate it: what each node does when, with its log lines. Each seed is another possible course
    #[arg(long, value_name = "SEED", num_args = 0..=1, require_equals = true, default_missing_value = "0", help_heading = "Output")]
    trace: Option<u64>,

    #[command(flatten)]
    input: InputOptions,

    #[command(flatten)]
    time: TimeOption,

    #[command(flatten)]
    output: OutputOptions,

    #[command(flatten)]
    detail: DetailOptions,

    #[command(flatten)]
    fleet: FleetOptions,

    #[cfg(feature = "online")]
    #[command(flatten)]
    watch: WatchOption,

    /// Repeat until the verdict is this one, at most for --timeout: then the exit code is 0, otherwise 1
    #[cfg(feature = "online")]
    #[arg(long, value_enum, value_name = "VERDICT", conflicts_with_all = ["watch", "fleet", "shard", "all_scopes"], help_heading = "Live cluster")]
    wait_for: Option<Awaited>,

    /// How long --wait-for waits
    #[cfg(feature = "online")]
    #[arg(long, value_name = "SECONDS", default_value = "300", requires = "wait_for", help_heading = "Live cluster",
          value_parser = crate::cli::seconds::seconds)]
    timeout: std::time::Duration,
}

/// Predicts and prints the prediction.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    let (question, common, input) = arguments.question();
    answer(question, common, &input)
}

fn change(kind: Kind, request: Request, way: Way) -> Question {
    let via = match way {
        Way::Ctl => Via::Ctl,
        Way::Api => Via::Api,
        Way::Dcs => Via::Dcs,
    };
    Question::Change { kind, request, via }
}

/// A verdict to wait for.
#[cfg(feature = "online")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Awaited {
    /// Every gate passes
    Accepted,
    /// A gate refuses
    Refused,
}

impl Arguments {
    /// Where and how it is printed.
    pub fn output(&self) -> &OutputOptions {
        &self.question().1.output
    }

    /// The series of its metrics.
    pub fn series(&self) -> Series {
        let (question, _, input) = self.question();
        input.series(labels(&question))
    }

    /// The question, its options, and the input without the names of nodes.
    fn question(&self) -> (Question, &CommonOptions, InputOptions) {
        match &self.action {
            Action::Switchover(switchover) => {
                let request = Request {
                    leader: switchover.leader.clone(),
                    candidate: switchover.candidate.clone(),
                    scheduled_at: switchover.scheduled_at.clone(),
                };
                (
                    change(Kind::Switchover, request, switchover.via.via),
                    &switchover.common,
                    switchover.common.input.clone(),
                )
            }
            Action::Failover(failover) => {
                let request = Request {
                    leader: failover.leader.clone(),
                    candidate: failover.candidate.clone(),
                    scheduled_at: None,
                };
                (change(Kind::Failover, request, failover.via.via), &failover.common, failover.common.input.clone())
            }
            Action::Crash(crash) => {
                let (nodes, input) = crash.common.input.nodes_and_paths(&crash.nodes);
                let event = crash.what.map(|what| match what {
                    Part::Host => Event::HostLoss,
                    Part::Patroni => Event::PatroniCrash,
                    Part::Postgres => Event::PostgresCrash,
                    Part::Freeze => Event::Freeze,
                });
                let question = match event {
                    Some(event) => Question::Event { event, nodes },
                    None => Question::Crash { nodes },
                };
                (question, &crash.common, input)
            }
            Action::Shutdown(ShutdownArguments { on }) => on.question(Event::Shutdown),
            Action::Restart(RestartArguments { on }) => on.question(Event::Restart),
            Action::Partition(PartitionArguments { on }) => on.question(Event::Partition),
            Action::DcsOutage(outage) => {
                let event = Event::DcsOutage { seconds: outage.seconds };
                (Question::Event { event, nodes: Vec::new() }, &outage.common, outage.common.input.clone())
            }
        }
    }
}

impl NodeOptions {
    fn question(&self, event: Event) -> (Question, &CommonOptions, InputOptions) {
        let (nodes, input) = self.common.input.nodes_and_paths(&self.nodes);
        (Question::Event { event, nodes }, &self.common, input)
    }
}

fn answer(question: Question, common: &CommonOptions, input: &InputOptions) -> Result<Exit, Failure> {
    let is_fleet = common.fleet.is_given() || input.is_of_all_scopes();
    #[cfg(feature = "online")]
    let is_fleet = is_fleet && common.watch.watch.is_none();
    if !is_fleet {
        return answer_for_one(question, common, input);
    }
    if input.choice.is_for_all_releases() {
        return Err(Failure::new("--patroni-version all works on one cluster, not on a fleet"));
    }
    let given = Given { now: common.time.now, ..input.choice.given()? };
    let job = Job {
        input,
        analysis: &|snapshot| Analysis::on(snapshot, given),
        answers: &|all| all.iter().map(|it| Ok(Report::Prediction(predicted(&question, common, it)?))).collect(),
        fail_on: None,
    };
    common.fleet.run(&job, &common.output, common.detail.detail())
}

fn predicted(
    question: &Question,
    common: &CommonOptions,
    analysis: &Analysis,
) -> Result<Box<prediction::Report>, AnalysisError> {
    let report = prediction::Report::new(analysis.predict(question)?);
    let trace = common.trace.map(|seed| analysis.trace(question, seed)).transpose()?;
    Ok(Box::new(prediction::Report { trace, ..report }))
}

#[cfg(feature = "online")]
fn answer_for_one(question: Question, common: &CommonOptions, input: &InputOptions) -> Result<Exit, Failure> {
    let Some(awaited) = common.wait_for else {
        return common
            .watch
            .run(input, &common.output, labels(&question), || answer_once(&question, common, input, |_| {}));
    };
    input.need_online("--wait-for")?;
    let is_silent = Cell::new(awaited != Awaited::Accepted);
    let once = || {
        answer_once(&question, common, input, |prediction| {
            if !is_silent.replace(true) {
                warn_of_endless_wait(prediction);
            }
        })
    };
    let exit = match awaited {
        Awaited::Accepted => Exit::Clean,
        Awaited::Refused => Exit::Findings,
    };
    watch::wait(common.timeout, &common.output, |answer| answer.verdict == exit, once)
}

#[cfg(not(feature = "online"))]
fn answer_for_one(question: Question, common: &CommonOptions, input: &InputOptions) -> Result<Exit, Failure> {
    common.output.deliver(&answer_once(&question, common, input, |_| {})?)
}

/// What is refused stays refused, unless Patroni itself is about to change what it is refused for.
#[cfg(feature = "online")]
fn warn_of_endless_wait(prediction: &Prediction) {
    if prediction.verdict != Verdict::Refused || prediction.ways.iter().any(|way| way.measure.is_wait()) {
        return;
    }
    let failure = Failure::new("Patroni does not resolve this refusal by itself; the wait may never end");
    match prediction.ways.first() {
        Some(way) => {
            let command = ways::command(&way.measure, &prediction.scope, prediction.group);
            let command = command.map(|it| format!(": {it}")).unwrap_or_default();
            failure.with_help(format!("{}{command}", ways::what(way))).warn();
        }
        None => failure.warn(),
    }
}

fn answer_once(
    question: &Question,
    common: &CommonOptions,
    input: &InputOptions,
    look: impl FnOnce(&Prediction),
) -> Result<Answer, Failure> {
    let is_for_all = input.choice.is_for_all_releases();
    let given = if is_for_all { Given::default() } else { input.choice.given()? };
    let analysis = input.analysis(Given { now: common.time.now, ..given })?;
    common.output.need_whole(analysis.snapshot())?;
    let failure = |error| input.failure(error);
    if let Question::Change { request, .. } = question {
        // Patroni refuses an unknown name by itself; why it is unknown is a matter of spelling.
        let cluster = analysis.cluster().map_err(failure)?;
        let names = request.leader.iter().chain(&request.candidate).filter(|name| !name.is_empty());
        let unknown = names.filter_map(|name| AnalysisError::need_member(cluster, name).err());
        unknown.for_each(|error| Failure::from(error).warn());
    }
    let report = match is_for_all {
        true => Report::Releases(analysis.predict_for_releases(question).map_err(failure)?),
        false => {
            let report = predicted(question, common, &analysis).map_err(failure)?;
            look(&report.prediction);
            Report::Prediction(report)
        }
    };
    let report = analysis.covered(report);
    let exit = Exit::of(&report, None).of_input(analysis.snapshot());
    common.output.answer(&report, common.detail.detail(), exit)
}
