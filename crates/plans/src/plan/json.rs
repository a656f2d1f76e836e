//! A plan for programs, and for `plan --check`; `schemas/plan.schema.json` describes it.

use serde::{Deserialize as _, Serialize};
use serde_json::Value;

use patrolint_answer::claims::writers::ClaimDocument;
use patrolint_answer::coverage::unknowns::ChecksDocument;
use patrolint_answer::document::ROLLBACK;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::prediction::simulation::seconds;
use patrolint_answer::prediction::words::seen;
use patrolint_answer::sites::json;
use patrolint_answer::sites::json::SiteDocument;
use patrolint_decision::prediction::Verdict;
use patrolint_evidence::cluster_identity::ClusterIdentity;
use patrolint_evidence::start_state::StartState;
use patrolint_lint::problems::{FindingDocument, finding_json};
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;

use crate::maintenance::runbook;
use crate::plan::action::{Action, Verb};
use crate::plan::condition::Condition;
use crate::plan::outcome::Outcome;
use crate::plan::report::Report;
use crate::plan::step::{Step, Writes};
use crate::plan::titles::{DATA_LOSS, DO, NOTE, PREPARE, RISK, THEN};
use crate::plan::{Recorded, words};
use crate::rebuild::Rebuild;
use crate::rebuild::saved::SavedSteps;
use crate::release::changes::{ReleaseChanges, ReleaseChangesDocument};
use crate::script::command::{Commands, DOWN, DRAIN, READY, WayBack};
use crate::script::deployment::Deployment;

/// Version of the form; it grows when a field changes its meaning or goes.
pub const SCHEMA_VERSION: u32 = 1;

/// No plan has more steps.
const MAXIMUM_STEPS: usize = 300;

/// A maintenance plan.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct Document<'a> {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    cluster: &'a str,
    /// What tells it from other clusters of that name. --check and the script refuse a cluster that contradicts this.
    identity: &'a ClusterIdentity,
    /// The options with which patrolint reads it, as words of a shell.
    way_in: String,
    goal: String,
    is_recovery: bool,
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["go", "no-go", "depends"])))]
    verdict: &'static str,
    summary: String,
    obstacle: Option<String>,
    /// With --check.
    progress: Option<ProgressDocument<'a>>,
    /// With --check, once every step is done.
    outcome: Option<&'a Outcome>,
    /// The cluster before the first step. --check compares it with the cluster after the last one.
    start: &'a StartState,
    /// What happens if a site is lost before the first step. Empty unless the members are spread over sites.
    sites: Vec<SiteDocument<'a>>,
    /// Errors that the cluster has now.
    errors: Vec<String>,
    /// Warnings that bear on the plan.
    warnings: Vec<String>,
    /// The errors and warnings with their help, blockers first.
    findings: Vec<FindingDocument<'a>>,
    /// What a switchover from the present leader, a restore or a major upgrade rests on. Empty if there is none.
    claims: Vec<ClaimDocument<'a>>,
    checks: ChecksDocument<'a>,
    /// Only in a plan that installs another release of Patroni.
    #[serde(skip_serializing_if = "Option::is_none")]
    release_changes: Option<ReleaseChangesDocument<'a>>,
    /// Commands that show that ssh and sudo work on the hosts.
    access: Vec<String>,
    /// Conditions of patrolint wait that hold before the first step.
    before: Vec<String>,
    /// Empty if there is an obstacle.
    steps: Vec<StepDocument<'a>>,
    /// What blocks a restore or a major upgrade.
    blockers: Vec<BlockerDocument<'a>>,
    /// What the steps of a restore or a major upgrade are made of. Only --check should read it.
    #[cfg_attr(feature = "schemas", schemars(with = "Option<serde_json::Map<String, Value>>"))]
    rebuild: Option<Value>,
    /// The number of its first step after the rehearsal. The script goes on there only with --cutover.
    cutover: Option<usize>,
    /// The number of its first step that cannot be rolled back.
    point_of_no_return: Option<usize>,
    /// The steps back to the old data, before that one.
    rollback: Vec<StepDocument<'a>>,
    /// The smallest change that removes the obstacle.
    changes: Vec<StepDocument<'a>>,
    /// Facts that the input lacks.
    depends_on: Vec<String>,
    /// What was assumed.
    assumptions: Vec<String>,
    /// What was read.
    seen: Vec<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct BlockerDocument<'a> {
    claim: &'static str,
    message: &'a str,
    help: &'a str,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ProgressDocument<'a> {
    done: usize,
    total: usize,
    /// Later steps after which the cluster would look the same.
    alike: &'a [usize],
    /// What differs from the nearest state of the plan.
    differences: Vec<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "step"))]
struct StepDocument<'a> {
    number: usize,
    /// What is done, such as stop, switchover or move-leader. Later versions can add values.
    verb: &'static str,
    subject: String,
    value: String,
    title: String,
    /// A command that has to succeed first.
    check: Option<String>,
    /// How to take the clients off the member first.
    drain: Option<String>,
    /// A command that shortens the step; the step is safe without it.
    prepare: Option<String>,
    /// Commands that keep clients away during the step, in PgBouncer or HAProxy.
    pause: Vec<String>,
    /// Commands that undo that. Run them even if the step fails.
    resume: Vec<String>,
    /// null: the step is done manually, or only waits.
    command: Option<String>,
    /// A command that returns when the step is over.
    wait: Option<String>,
    /// A command that checks the cluster afterwards.
    verify: Option<String>,
    /// What else to look at then.
    checks_afterwards: Vec<String>,
    /// Conditions of patrolint wait that hold afterwards.
    after: Vec<String>,
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["continue", "pause", "return", "stopped", "elsewhere", "unknown"])))]
    writes: &'static str,
    writes_stop_seconds: Option<i64>,
    can_lose_commits: bool,
    /// Members whose loss at some moment of the step stops writes.
    indispensable: Vec<String>,
    margin: Option<String>,
    unsafe_if: Option<String>,
    go_back: Option<String>,
    /// How long the member can stay away before WAL that it needs is gone.
    time_away: Option<&'a str>,
    /// Findings that this step brings about.
    hazards: Vec<String>,
}

/// `doubt` says why gaps in the input take the verdict away, if they do.
pub fn document<'a>(report: &'a Report, doubt: Option<&str>) -> Document<'a> {
    let deployment = &report.deployment;
    let plan = &report.plan;
    let verdict = match report.verdict() {
        _ if doubt.is_some() => "depends",
        Verdict::Accepted => "go",
        Verdict::Refused => "no-go",
        Verdict::Depends => "depends",
    };
    let obstacle = report.objection().map(|it| [vec![it.cause + "."], it.details, vec![it.remedy]].concat().join(" "));
    let steps = Vec::from_iter(plan.steps.iter().enumerate().map(|(index, it)| match &plan.rebuild {
        Some(rebuild) => step_of_rebuild(report, rebuild, it, report.number(index), Some(index)),
        None => step(report, index, it, deployment),
    }));
    let rollback = report.rollback();
    let rollback = rollback
        .iter()
        .zip(1..)
        .filter_map(|(it, number)| Some(step_of_rebuild(report, plan.rebuild.as_ref()?, it, number, None)));
    let help = |problem: &'a Problem| problem.help.as_deref().unwrap_or_default();
    let blockers = report.claims.problems(Severity::Error).map(|(claim, it)| BlockerDocument {
        claim: claim.name(),
        message: &it.message,
        help: help(it),
    });
    let warnings = report.claims.problems(Severity::Warning).map(|(_, it)| format!("{}; {}", it.message, help(it)));
    let (steps, changes) = if plan.obstacle.is_none() { (steps, Vec::new()) } else { (Vec::new(), steps) };
    let progress = report.progress.as_ref().map(|it| {
        let differences = it.differences.iter().map(|(condition, found)| words::difference(condition, found)).collect();
        ProgressDocument { done: it.done, total: it.total, alike: &it.alike, differences }
    });
    Document {
        schema_version: SCHEMA_VERSION,
        cluster: &report.scope,
        identity: &report.identity,
        way_in: report.saved_commands().live(),
        goal: words::goal(plan),
        is_recovery: plan.goal.is_rescue(),
        verdict,
        summary: doubt.map(|doubt| format!("{doubt}; from the rest: ")).unwrap_or_default() + &report.summary(),
        obstacle,
        progress,
        outcome: report.finished(),
        start: &report.start,
        sites: json::json(&report.sites),
        errors: report.hazards_after(0, &[Severity::Error]).collect(),
        warnings: report.hazards_after(0, &[Severity::Warning]).chain(warnings).collect(),
        findings: report.findings().into_iter().map(|(blocks, it)| finding_json(it, blocks)).collect(),
        claims: report.claims.json(),
        checks: ChecksDocument::of(&report.coverage),
        release_changes: report.release_changes.as_ref().map(ReleaseChanges::json),
        access: report.saved_commands().access(&plan.steps),
        before: texts(&plan.before),
        steps,
        blockers: blockers.collect(),
        rebuild: plan.rebuild.as_ref().and_then(|rebuild| match &rebuild.saved {
            Some(saved) => Some(saved.source.clone()),
            None => serde_json::to_value(rebuild).ok(),
        }),
        cutover: report.cutover(),
        point_of_no_return: report.point_of_no_return(),
        rollback: rollback.collect(),
        changes,
        depends_on: report.unknown().collect(),
        assumptions: report.assumed().collect(),
        seen: seen(&report.seen),
    }
}

fn step<'a>(report: &'a Report, index: usize, step: &Step, deployment: &Deployment) -> StepDocument<'a> {
    let (commands, action) = (report.saved_commands(), &step.action);
    let (writes, gap) = match step.writes {
        Writes::GoOn => ("continue", Some(0)),
        Writes::Pause(gap) => ("pause", Some(gap)),
        Writes::Return(gap) => ("return", Some(gap)),
        Writes::Stopped => ("stopped", None),
        Writes::Elsewhere => ("elsewhere", None),
        Writes::Unknown => ("unknown", None),
    };
    StepDocument {
        number: report.number(index),
        verb: action.verb.name(),
        subject: action.subject.clone(),
        value: action.value.clone(),
        title: runbook::title(action, deployment),
        check: commands.guard(action),
        drain: runbook::drain(step, deployment)
            .or_else(|| Some(runbook::before_joining(action, deployment).join(" ")).filter(|tasks| !tasks.is_empty())),
        prepare: commands.checkpoint(step),
        pause: [commands.set_servers(step, DRAIN), commands.pause(step)].concat(),
        resume: [
            commands.await_route(step),
            commands.resume(step),
            commands.set_servers(step, DOWN),
            commands.set_servers(step, READY),
        ]
        .concat(),
        command: commands.of(action, step),
        wait: commands.wait(&step.awaited),
        verify: commands.verify(action),
        checks_afterwards: [
            Vec::from_iter(
                commands.register(action).map(|command| format!("Run {command}, which saves the list of members.")),
            ),
            runbook::surroundings(step, deployment),
            runbook::checks_afterwards(step, deployment, Detail::Full),
        ]
        .concat(),
        after: texts(&step.after),
        writes,
        writes_stop_seconds: gap.map(seconds),
        can_lose_commits: step.loses.is_some(),
        indispensable: step.indispensable.clone(),
        margin: words::margin(step),
        unsafe_if: words::risk(step),
        go_back: commands.undo(step).map(WayBack::into_text),
        time_away: report.time_away(index),
        hazards: report.hazards_after(index + 1, &[Severity::Error, Severity::Warning]).collect(),
    }
}

/// The words of other plans assume that every member keeps its data, so they are replaced.
fn step_of_rebuild<'a>(
    report: &'a Report,
    rebuild: &Rebuild,
    own: &Step,
    number: usize,
    index: Option<usize>,
) -> StepDocument<'a> {
    let (usual, commands) = (step(report, 0, own, &report.deployment), report.saved_commands());
    let notes = |titles: &[&str]| {
        let notes =
            report.notes_of_rebuild(rebuild, own, index).into_iter().filter(|(title, _)| titles.contains(title));
        Vec::from_iter(notes.map(|(_, text)| text))
    };
    let joined = |texts: Vec<String>, gap: &str| Some(texts.join(gap)).filter(|text| !text.is_empty());
    let on_host =
        Some([commands.host_functions([own]), commands.on_host(own)].concat()).filter(|lines| !lines.is_empty());
    let on_host =
        on_host.map(|lines| format!("{} <<'END'\n{}", commands.host_shell(own), Commands::here_document(&lines)));
    StepDocument {
        number,
        drain: joined(notes(&[PREPARE, DO, NOTE]), " "),
        command: on_host.or_else(|| joined(commands.reset(own), " && ")).or(usual.command),
        checks_afterwards: notes(&[THEN]),
        can_lose_commits: index.is_some()
            && rebuild.restore().is_some()
            && (own.action.verb == Verb::Reinit || Some(number) == report.point_of_no_return()),
        unsafe_if: joined(notes(&[RISK, DATA_LOSS]), " "),
        go_back: joined(notes(&[ROLLBACK]), " "),
        ..usual
    }
}

fn texts(conditions: &[Condition]) -> Vec<String> {
    conditions.iter().map(ToString::to_string).collect()
}

/// Reads what `plan --format json` wrote; `None`: it is something else, or no plan that was a go.
pub fn read(bytes: &[u8]) -> Option<Recorded> {
    let document: Value = serde_json::from_slice(bytes).ok()?;
    let conditions =
        |list: &Value| list.as_array()?.iter().map(|text| text.as_str()?.parse().ok()).collect::<Option<Vec<_>>>();
    let step = |step: &Value| Some((Action::of_json(step)?, conditions(&step["after"])?));
    let is_plan = document["schema_version"] == SCHEMA_VERSION && document["verdict"] == "go";
    let steps = document["steps"].as_array().filter(|steps| is_plan && steps.len() <= MAXIMUM_STEPS)?;
    let mut rebuild = Option::<Rebuild>::deserialize(&document["rebuild"]).ok()?;
    if let Some(rebuild) = &mut rebuild {
        rebuild.saved = Some(SavedSteps::of(&document).filter(|saved| saved.rollback.len() <= MAXIMUM_STEPS)?);
    }
    Some(Recorded {
        scope: document["cluster"].as_str()?.to_owned(),
        identity: Option::deserialize(&document["identity"]).ok()?.unwrap_or_default(),
        way_in: document["way_in"].as_str().map(str::to_owned),
        goal: document["goal"].as_str().unwrap_or("finish the work").to_owned(),
        start: StartState::deserialize(&document["start"]).ok(),
        is_rescue: document["is_recovery"].as_bool()?,
        before: conditions(&document["before"])?,
        steps: steps.iter().map(step).collect::<Option<_>>()?,
        rebuild,
    })
}
