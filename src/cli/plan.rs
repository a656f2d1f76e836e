//! `patrolint plan`

mod targets;
mod task;
mod task_options;
pub(super) mod word_order;

use clap::Args;

use patrolint_incidents::diagnose::diagnose_logs;
use patrolint_incidents::loading;
use patrolint_lint::analysis::{Analysis, AnalysisError};
use patrolint_output::selection::covered;
use patrolint_plans::planner::{check_plan, plan_maintenance};

use crate::cli::analysis_options::{AcceptOption, AnalysisOptions};
use crate::cli::input_options::{ForceOption, InputOptions};
use crate::cli::output_options::{DetailOptions, OutputOptions, with_script};
use crate::cli::plan::task::TaskArguments;
use crate::cli::plan::task_options::TaskOptions;
#[cfg(feature = "online")]
use crate::cli::sql_options::SqlDefault;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::format::Format;
use patrolint_answer::verdict::codes::Exit;
use patrolint_evidence::snapshot::Snapshot;
use patrolint_formats::input::{files, text};
use patrolint_formats::stored::NewerFormat;
use patrolint_model::syntax::shell::quoted;
use patrolint_model::time::format_time;
use patrolint_output::report::Report;
use patrolint_plans::plan;
use patrolint_plans::plan::json;

use crate::cli::Failure;

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true, arg_required_else_help = true)]
// The options of the tasks can stand before the task, so `word_order` has to know them here.
#[command(args = TaskOptions::all().map(|option| option.hide(true).conflicts_with("check")))]
#[command(
    override_usage = "patrolint plan <COMMAND> [OPTIONS] [PATH]...\n       patrolint plan --check <PLAN> [OPTIONS] [PATH]..."
)]
pub struct Arguments {
    #[command(subcommand)]
    task: Option<TaskArguments>,

    /// Show how far a saved plan has come.
    ///
    /// PLAN is a plan that was saved as JSON, for example with -o plan.json.
    #[arg(long, value_name = "PLAN", help_heading = "Saved plan")]
    check: Option<String>,

    /// With --check, assume that this many steps are done
    #[arg(long, value_name = "STEPS", requires = "check", help_heading = "Saved plan")]
    done: Option<usize>,

    #[command(flatten)]
    options: PlanOptions,
}

/// The options of every task, and of `--check`.
#[derive(Debug, Args)]
#[command(mut_arg("format", with_script))]
struct PlanOptions {
    /// Report GO only if every PostgreSQL check ran on every member
    #[arg(long, help_heading = "Input")]
    strict: bool,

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
    force: ForceOption,
}

/// Plans, or checks a plan, and prints the report.
pub fn run(arguments: &Arguments) -> Result<Exit, Failure> {
    if let Some(task) = &arguments.task {
        let (goal, input, snapshot) = task.load()?;
        return task.options.answer(&input, snapshot, |analysis| {
            plan_maintenance(analysis, &goal).map_err(|error| input.failure(error))
        });
    }
    let input = &arguments.options.input(DcsKeys::MayBeGone).with_state();
    let Some(name) = &arguments.check else { return Err(task::unknown(input.paths.first())) };
    let files = files::read(std::slice::from_ref(name))?;
    if let Some(unread) = files.first().and_then(|file| file.unread.as_ref()) {
        return Err(Failure::new(format!("cannot read {name}: {}", unread.reason())));
    }
    let text = files.first().map(|file| text::decode(&file.bytes).text).unwrap_or_default();
    NewerFormat::check_json("a plan", text.as_bytes(), json::SCHEMA_VERSION)
        .map_err(|newer| Failure::new(format!("cannot read {name}: {newer}")).with_help(NewerFormat::HELP))?;
    let recorded = json::read(text.as_bytes()).ok_or_else(|| {
        Failure::new(format!("{name} cannot be read as a plan with the verdict GO"))
            .with_help("save one with patrolint plan TASK -o plan.json")
    })?;
    let failure = |error: AnalysisError| match (&error, &recorded.way_in) {
        (AnalysisError::OtherCluster { .. }, Some(way_in)) => Failure::from(error).with_help(format!(
            "make a new plan for this cluster, or check the planned one:\n  patrolint plan --check {} {way_in}",
            quoted(name)
        )),
        _ => input.failure(error),
    };
    arguments.options.answer(input, input.load()?, |analysis| {
        let mut report = check_plan(analysis, &recorded, arguments.done.unwrap_or(0)).map_err(failure)?;
        let began = recorded.start.as_ref().and_then(|start| start.time).filter(|_| recorded.has_measurable_downtime());
        if let Some((outcome, began)) = report.outcome.as_mut().zip(began) {
            outcome.downtime = downtime(input, began);
        }
        Ok(report)
    })
}

/// What the logs show of the downtime since then. The answer does not depend on them, so they may be missing.
fn downtime(input: &InputOptions, since: i64) -> Option<String> {
    if input.paths.iter().any(|path| path == "-") {
        return None;
    }
    let input = InputOptions { logs_since: Some(format_time(since as f64).parse().ok()?), ..input.clone() };
    let analysis = loading::analyse(input.load_with_logs().ok()?, input.choice.given().ok()?);
    diagnose_logs(analysis, None, &input.facts()).1.total_downtime()
}

impl Arguments {
    /// Where and how it is printed.
    pub fn output(&self) -> &OutputOptions {
        &self.task.as_ref().map_or(&self.options, |task| &task.options).output
    }
}

/// Whether a task is meant for a cluster whose keys have been removed from the DCS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DcsKeys {
    Expected,
    MayBeGone,
}

impl PlanOptions {
    /// The input with the defaults of a plan.
    #[cfg_attr(not(feature = "online"), expect(unused, reason = "only live clusters have defaults"))]
    fn input(&self, keys: DcsKeys) -> InputOptions {
        let mut input = self.input.clone();
        #[cfg(feature = "online")]
        {
            input.online.sql.default = SqlDefault::Measured;
            input.online.expects_empty_dcs = keys == DcsKeys::MayBeGone;
        }
        input
    }

    fn answer(
        &self,
        input: &InputOptions,
        snapshot: Snapshot,
        plan: impl FnOnce(&Analysis) -> Result<plan::report::Report, Failure>,
    ) -> Result<Exit, Failure> {
        let analysis =
            self.analysis.judge(input, input.choice.given()?)?.accepting(&self.accept.accept)?.analysis(snapshot);
        let is_runbook = self.output.writes(&[Format::Json, Format::Markdown, Format::Html, Format::Shell]);
        let analysis = analysis.with_margins(is_runbook || self.detail.detail() == Detail::Full);
        let mut report = plan(&analysis)?;
        input.describe_access(analysis.snapshot(), &mut report.deployment)?;
        if self.strict {
            report.coverage.insist(analysis.cluster()?);
            report.coverage.add_gaps(report.claims.strict_gaps());
        }
        let report = covered(&analysis, Report::Plan(Box::new(report)));
        let exit = report.assessment().exit(None).of_input(analysis.snapshot());
        self.output.deliver(&self.output.answer(&report, self.detail.detail(), exit)?)
    }
}
