//! `patrolint predict`

#[cfg(feature = "online")]
use std::cell::Cell;

use clap::{Args, Subcommand, ValueEnum};

use patrolint_lint::analysis::{Analysis, AnalysisError};
use patrolint_output::selection::covered;

use crate::cli::analysis_options::{AcceptOption, AnalysisOptions};
use crate::cli::fleet_options::{FleetOptions, Job};
use crate::cli::input_options::{ForceOption, InputOptions};
use crate::cli::operands::Operands;
use crate::cli::output_options::{Answer, DetailOptions, OutputOptions, Series, with_monitoring};
#[cfg(feature = "online")]
use crate::cli::watch;
#[cfg(feature = "online")]
use crate::cli::watch::WatchOption;
use patrolint_answer::verdict::codes::Exit;
use patrolint_decision::api::{Kind, Request};

use crate::cli::Failure;
#[cfg(feature = "online")]
use patrolint_answer::prediction::ways;
#[cfg(feature = "online")]
use patrolint_decision::prediction::Verdict;
use patrolint_decision::prediction::event::Event;
use patrolint_decision::prediction::{Prediction, Question, Via};
use patrolint_evidence::snapshot::Snapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_output::prediction;
use patrolint_output::prediction::monitoring::labels;
use patrolint_output::prediction::releases::predict_for_releases;
use patrolint_output::report::Report;

#[derive(Debug, Args)]
pub struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    Switchover(SwitchoverArguments),
    Failover(FailoverArguments),
    Crash(CrashArguments),
    /// Predict what happens if Patroni is stopped, as in a reboot
    Shutdown(NodeOptions),
    /// Predict what happens during patronictl restart
    Restart(NodeOptions),
    /// Predict what happens if members are cut off from the network
    Partition(NodeOptions),
    DcsOutage(DcsOutageArguments),
}

/// Predict whether patronictl switchover would work
#[derive(Debug, Args)]
struct SwitchoverArguments {
    /// The leader to name in the request.
    ///
    /// The default is the current leader, or none with --via api.
    #[arg(long, aliases = ["primary", "master"], value_name = "NODE", help_heading = "Request")]
    leader: Option<String>,

    /// The member to promote (default: any)
    #[arg(long, value_name = "NODE", help_heading = "Request")]
    candidate: Option<String>,

    /// Promote a member of this site (since Patroni 5.0)
    #[arg(long, value_name = "SITE", conflicts_with = "candidate", help_heading = "Request")]
    site: Option<String>,

    /// Schedule it, such as 2026-02-28T17:00:00Z
    #[arg(long = "at", alias = "scheduled", value_name = "TIME", help_heading = "Request")]
    scheduled_at: Option<String>,

    #[command(flatten)]
    via: ViaOption,

    #[command(flatten)]
    force: ForceOption,

    #[command(flatten)]
    common: CommonOptions,
}

/// Predict whether patronictl failover would work
#[derive(Debug, Args)]
struct FailoverArguments {
    /// The leader to name in the request, which makes it a switchover (before Patroni 4.0)
    #[arg(long, aliases = ["primary", "master"], value_name = "NODE", help_heading = "Request")]
    leader: Option<String>,

    /// The member to promote
    #[arg(long, value_name = "NODE", help_heading = "Request")]
    candidate: Option<String>,

    #[command(flatten)]
    via: ViaOption,

    #[command(flatten)]
    force: ForceOption,

    #[command(flatten)]
    common: CommonOptions,
}

/// Predict what happens if members crash
#[derive(Debug, Args)]
struct CrashArguments {
    /// The member that crashes (default: the leader).
    ///
    /// Can be repeated. You can also name members before the paths.
    #[arg(long = "node", value_name = "NODE", help_heading = "Request")]
    nodes: Vec<String>,

    /// What fails: host, patroni, postgres or freeze.
    ///
    /// By default, Patroni and PostgreSQL both crash, with or without the host.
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
    /// Only Patroni; PostgreSQL keeps running
    Patroni,
    /// Only PostgreSQL; Patroni keeps running
    Postgres,
    /// Every process hangs
    Freeze,
}

#[derive(Debug, Args)]
struct NodeOptions {
    /// The affected member (default: the leader).
    ///
    /// Can be repeated. You can also name members before the paths.
    #[arg(long = "node", value_name = "NODE", help_heading = "Request")]
    nodes: Vec<String>,

    #[command(flatten)]
    common: CommonOptions,
}

/// Predict what happens if no member can reach the DCS
#[derive(Debug, Args)]
struct DcsOutageArguments {
    /// How long the outage lasts, such as 9s or 2m.
    ///
    /// By default, it lasts longer than every timeout.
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
    /// With patronictl
    Ctl,
    /// With a request to the leader's REST API
    Api,
    /// By writing the key /failover
    Dcs,
}

#[derive(Debug, Args)]
#[command(mut_arg("format", with_monitoring))]
struct CommonOptions {
    /// Also simulate what each member does and logs.
    ///
    /// Each seed gives another possible order of events.
    #[arg(long, value_name = "SEED", num_args = 0..=1, require_equals = true, default_missing_value = "0", help_heading = "Output")]
    trace: Option<u64>,

    #[command(flatten)]
    input: InputOptions,

    #[command(flatten)]
    analysis: AnalysisOptions,

    #[command(flatten)]
    accept: AcceptOption,

    #[command(flatten)]
    output: OutputOptions,

    #[command(flatten)]
    detail: DetailOptions,

    #[command(flatten)]
    fleet: FleetOptions,

    #[cfg(feature = "online")]
    #[command(flatten)]
    watch: WatchOption,

    /// Repeat the prediction until it has this verdict.
    ///
    /// The exit code is 0 if that happens within --timeout, and 1 otherwise.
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
    let (common, (question, input)) = (arguments.common(), arguments.guessed());
    let is_fleet = common.is_of_fleet();
    #[cfg(feature = "online")]
    let is_fleet = is_fleet && common.watch.watch.is_none();
    if is_fleet { answer_for_fleet(&question, common, &input) } else { answer_for_one(arguments) }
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
    /// Patroni would accept the request, or there would be a leader after the event
    Accepted,
    /// Patroni would refuse the request, or the event would cause an outage
    Refused,
}

impl Arguments {
    /// Where and how it is printed.
    pub fn output(&self) -> &OutputOptions {
        &self.common().output
    }

    /// The series of its metrics.
    pub fn series(&self) -> Series {
        let (question, input) = self.guessed();
        input.series(labels(&question))
    }

    fn common(&self) -> &CommonOptions {
        match &self.action {
            Action::Switchover(switchover) => &switchover.common,
            Action::Failover(failover) => &failover.common,
            Action::Crash(crash) => &crash.common,
            Action::Shutdown(on) | Action::Restart(on) | Action::Partition(on) => &on.common,
            Action::DcsOutage(outage) => &outage.common,
        }
    }

    /// Whether a word among the paths can name a member.
    fn takes_members(&self) -> bool {
        match &self.action {
            Action::Switchover(switchover) => switchover.candidate.is_none() && !self.common().is_of_fleet(),
            Action::Failover(failover) => failover.candidate.is_none() && !self.common().is_of_fleet(),
            Action::DcsOutage(_) => false,
            _ => true,
        }
    }

    /// The question and the input, as far as the command line alone shows them.
    fn guessed(&self) -> (Question, InputOptions) {
        if !self.takes_members() {
            return (self.question(&[]), self.common().input.with_state());
        }
        let Operands { members, input } = Operands::guessed(&self.common().input);
        (self.question(&members), input)
    }

    /// Reads the input. Returns the members among the paths, the input without them, and what was read.
    fn load(&self) -> Result<(Vec<String>, InputOptions, Snapshot), Failure> {
        if !self.takes_members() {
            let input = self.common().input.with_state();
            let snapshot = input.load()?;
            return Ok((Vec::new(), input, snapshot));
        }
        let (Operands { members, input }, snapshot, names) = Operands::load(&self.common().input)?;
        Ok((names.resolve_all(&members)?, input, snapshot))
    }

    /// The question. `members` are those among the paths.
    fn question(&self, members: &[String]) -> Question {
        let candidate = |option: &Option<String>| option.as_ref().or(members.first()).cloned();
        let event = |event, on: &NodeOptions| Question::Event { event, nodes: [&on.nodes, members].concat() };
        match &self.action {
            Action::Switchover(switchover) => {
                let request = Request {
                    leader: switchover.leader.clone(),
                    candidate: candidate(&switchover.candidate),
                    site: switchover.site.clone(),
                    scheduled_at: switchover.scheduled_at.clone(),
                };
                change(Kind::Switchover, request, switchover.via.via)
            }
            Action::Failover(failover) => {
                let request = Request {
                    leader: failover.leader.clone(),
                    candidate: candidate(&failover.candidate),
                    site: None,
                    scheduled_at: None,
                };
                change(Kind::Failover, request, failover.via.via)
            }
            Action::Crash(crash) => {
                let nodes = [&crash.nodes, members].concat();
                let event = crash.what.map(|what| match what {
                    Part::Host => Event::HostLoss,
                    Part::Patroni => Event::PatroniCrash,
                    Part::Postgres => Event::PostgresCrash,
                    Part::Freeze => Event::Freeze,
                });
                match event {
                    Some(event) => Question::Event { event, nodes },
                    None => Question::Crash { nodes },
                }
            }
            Action::Shutdown(on) => event(Event::Shutdown, on),
            Action::Restart(on) => event(Event::Restart, on),
            Action::Partition(on) => event(Event::Partition, on),
            Action::DcsOutage(outage) => {
                Question::Event { event: Event::DcsOutage { seconds: outage.seconds }, nodes: Vec::new() }
            }
        }
    }
}

impl CommonOptions {
    fn is_of_fleet(&self) -> bool {
        self.fleet.is_given() || self.input.is_of_all_scopes()
    }
}

fn answer_for_fleet(question: &Question, common: &CommonOptions, input: &InputOptions) -> Result<Exit, Failure> {
    if input.choice.is_for_all_releases() {
        return Err(Failure::new("--patroni-version all works on one cluster, not on a fleet"));
    }
    let judge = common.analysis.judge(input, input.choice.given()?)?.accepting(&common.accept.accept)?;
    let job = Job {
        input,
        analysis: &|snapshot| judge.analysis(snapshot),
        answers: &|all| all.iter().map(|it| Ok(Report::Prediction(predicted(question, common, it)?))).collect(),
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
fn answer_for_one(arguments: &Arguments) -> Result<Exit, Failure> {
    let (common, (question, input)) = (arguments.common(), arguments.guessed());
    let Some(awaited) = common.wait_for else {
        return common.watch.run(&input, &common.output, labels(&question), || answer_once(arguments, |_| {}));
    };
    input.need_online("--wait-for")?;
    let is_silent = Cell::new(awaited != Awaited::Accepted);
    let once = || {
        answer_once(arguments, |prediction| {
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
fn answer_for_one(arguments: &Arguments) -> Result<Exit, Failure> {
    arguments.output().deliver(&answer_once(arguments, |_| {})?)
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
            let command = ways::command(&way.measure, &prediction.target);
            let command = command.map(|it| format!("\n  {it}")).unwrap_or_default();
            failure.with_help(format!("{}{command}", ways::what(way))).warn();
        }
        None => failure.warn(),
    }
}

fn answer_once(arguments: &Arguments, look: impl FnOnce(&Prediction)) -> Result<Answer, Failure> {
    let (members, input, snapshot) = arguments.load()?;
    let (common, question, input) = (arguments.common(), &arguments.question(&members), &input);
    let is_for_all = input.choice.is_for_all_releases();
    let given = if is_for_all { Given::default() } else { input.choice.given()? };
    let analysis = common.analysis.judge(input, given)?.accepting(&common.accept.accept)?.analysis(snapshot);
    common.output.need_whole(analysis.snapshot())?;
    let failure = |error| input.failure(error);
    if let Question::Change { request, .. } = question {
        // Patroni refuses an unknown name by itself; why it is unknown is a matter of spelling.
        let cluster = analysis.cluster().map_err(failure)?;
        // A bare word may be a mistyped path or the cluster's name, and must not turn into a refusal.
        for word in &members {
            AnalysisError::need_member(cluster, word).map_err(|error| {
                if *word == cluster.scope {
                    Failure::from(error)
                        .with_help(format!("{word} is a cluster in the input; select it with --scope {word}"))
                } else {
                    error.into()
                }
            })?;
        }
        if 1 < members.len() {
            return Err(Failure::new(format!("there is one candidate, but you named {}", members.join(" and ")))
                .with_help("name only the member to promote"));
        }
        let names = request.leader.iter().chain(&request.candidate).filter(|name| !name.is_empty());
        let unknown = names.filter_map(|name| AnalysisError::need_member(cluster, name).err());
        unknown.for_each(|error| Failure::from(error).warn());
    }
    let report = match is_for_all {
        true => Report::Releases(predict_for_releases(&analysis, question).map_err(failure)?),
        false => {
            let report = predicted(question, common, &analysis).map_err(failure)?;
            look(&report.prediction);
            Report::Prediction(report)
        }
    };
    input.warn_if_only_configuration(analysis.snapshot());
    let report = covered(&analysis, report);
    let exit = report.assessment().exit(None).of_input(analysis.snapshot());
    common.output.answer(&report, common.detail.detail(), exit)
}
