//! The rows of one step, for the text and for the comments of the script.

use patrolint_answer::document::ROLLBACK;
use patrolint_answer::document::terminal::Detail;
use patrolint_answer::prediction::simulation::exposure;
use patrolint_model::severity::Severity;

use crate::maintenance::runbook;
use crate::plan::action::Verb;
use crate::plan::report::Report;
use crate::plan::step::{Step, Writes};
use crate::plan::titles::{BEFORE, DATA_LOSS, DO, DOWNTIME, PREPARE, RISK, THEN};
use crate::plan::words;
use crate::rebuild::Rebuild;
use crate::rebuild::report::{AS_POSTGRES, AS_ROOT};
use crate::script::command::{DOWN, DRAIN, READY, WayBack};
use crate::script::deployment::Deployment;

/// The shell function that runs patrolint with the options for the cluster.
const FUNCTION: &str = "pl";

/// A sentence or a command behind a title.
pub(crate) struct StepRow {
    pub title: &'static str,
    pub text: String,
    /// Whether it says nothing that is particular to this plan, so that a short answer can do without it.
    pub is_routine: bool,
    pub is_command: bool,
}

/// The rows of a step, as they are collected.
#[derive(Default)]
struct StepRows(Vec<StepRow>);

impl StepRows {
    fn sentences(&mut self, title: &'static str, is_routine: bool, texts: impl IntoIterator<Item = String>) {
        self.0.extend(texts.into_iter().map(|text| StepRow { title, text, is_routine, is_command: false }));
    }

    fn commands(&mut self, title: &'static str, is_routine: bool, texts: impl IntoIterator<Item = String>) {
        self.0.extend(texts.into_iter().map(|text| StepRow { title, text, is_routine, is_command: true }));
    }
}

/// The rows of the step with this index. What can go wrong comes before the commands.
pub(crate) fn of(report: &Report, index: usize, deployment: &Deployment, detail: Detail) -> Vec<StepRow> {
    let (step, commands) = (&report.plan.steps[index], report.commands(deployment));
    if let Some(rebuild) = &report.plan.rebuild {
        return of_rebuild(report, rebuild, step, Some(index));
    }
    let mut rows = StepRows::default();
    let is_usual = matches!(
        step.action.verb,
        Verb::Switchover
            | Verb::Reboot
            | Verb::UpgradePostgres
            | Verb::Restart
            | Verb::RestartFirst
            | Verb::RestartAgain
    ) || step.action.verb == Verb::Stop && !step.action.is_of_whole_cluster();
    rows.sentences(DATA_LOSS, false, step.loses.map(|why| format!("Possible, because {}.", exposure(why))));
    rows.sentences(DOWNTIME, is_usual, downtime(report, step, deployment, detail));
    rows.sentences("Effect", false, words::effect(step).map(str::to_owned));
    rows.sentences(RISK, is_usual, words::risk(step));
    rows.sentences(RISK, true, runbook::archive_trial(step, deployment));
    if detail == Detail::Full || !step.indispensable.is_empty() {
        rows.sentences(RISK, true, words::margin(step));
    }
    let hazards = report.hazards_after(index + 1, &[Severity::Error, Severity::Warning]);
    rows.sentences(RISK, false, hazards.map(|hazard| format!("After this step: {hazard}.")));
    rows.sentences("Time limit", false, report.time_away(index).map(|text| format!("{text}.")));
    if index == 0 {
        rows.sentences(BEFORE, false, prerequisites(deployment));
        rows.commands(BEFORE, true, commands.access(&report.plan.steps));
        rows.commands(BEFORE, true, commands.wait(&report.plan.before));
    }
    rows.commands("Check", true, commands.guard(&step.action));
    rows.sentences(PREPARE, is_usual, runbook::drain(step, deployment));
    rows.sentences(DO, false, runbook::before_joining(&step.action, deployment));
    rows.commands(PREPARE, true, commands.checkpoint(step));
    rows.commands(PREPARE, true, commands.set_servers(step, DRAIN));
    rows.commands("Run", false, commands.pause(step));
    rows.commands("Run", false, commands.of(&step.action, step));
    rows.commands("Run", false, commands.await_route(step));
    rows.commands("Run", false, commands.resume(step));
    rows.commands("Run", true, [DOWN, READY].map(|setting| commands.set_servers(step, setting)).concat());
    rows.commands("Wait", false, commands.wait(&step.awaited));
    rows.commands(THEN, false, commands.register(&step.action));
    rows.sentences(THEN, false, runbook::surroundings(step, deployment));
    rows.commands("Verify", true, commands.verify(&step.action));
    let is_usual_check = is_usual && step.action.verb != Verb::UpgradePostgres;
    rows.sentences("Verify", is_usual_check, runbook::checks_afterwards(step, deployment, detail));
    // The way back from a stop has the names of the members, which the DCS forgets.
    match commands.undo(step) {
        Some(WayBack::Command(command)) => rows.commands(ROLLBACK, !step.stops_cluster(), [command]),
        Some(WayBack::Instruction(text)) => rows.sentences(ROLLBACK, !step.stops_cluster(), [text]),
        None => {}
    }
    rows.0
}

/// The rows of a step of a restore or a major upgrade. `index` is `None` in the rollback.
pub(crate) fn of_rebuild(report: &Report, rebuild: &Rebuild, step: &Step, index: Option<usize>) -> Vec<StepRow> {
    let (commands, mut rows) = (report.commands(&report.deployment), StepRows::default());
    let (later, notes): (Vec<_>, Vec<_>) =
        report.notes_of_rebuild(rebuild, step, index).into_iter().partition(|(title, _)| *title == THEN);
    for (title, text) in notes {
        rows.sentences(title, false, [text]);
    }
    if index == Some(0) {
        rows.sentences(BEFORE, false, prerequisites(&report.deployment));
        rows.commands(BEFORE, true, commands.access(&report.plan.steps));
    }
    rows.commands(if commands.needs_root(step) { AS_ROOT } else { AS_POSTGRES }, true, commands.on_host(step));
    rows.commands("Run", false, commands.of(&step.action, step));
    rows.commands("Run", false, commands.reset(step));
    rows.commands("Wait", false, commands.wait(&step.awaited));
    rows.sentences(THEN, false, later.into_iter().map(|(_, text)| text));
    rows.0
}

/// What the commands need, and do not bring along.
fn prerequisites(deployment: &Deployment) -> Vec<String> {
    let mut sentences = Vec::new();
    if deployment.omits_password {
        sentences
            .push("Put the password of --client-dsn into ~/.pgpass, because these commands leave it out.".to_owned());
    }
    if let Some(path) = deployment.way_in.env_file.as_ref().filter(|_| deployment.kubernetes.is_none()) {
        sentences.push(format!("patronictl needs the variables in {path}. The script exports them."));
    }
    sentences
}

/// Moves the `options` that several commands of patrolint repeat into a shell function, which the first step defines.
pub(crate) fn share_options(steps: &mut [Vec<StepRow>], options: &str) {
    let shortened = |row: &StepRow| {
        let (before, after) = row.text.strip_prefix("patrolint ")?.split_once(&format!(" {options}"))?;
        Some(format!("{FUNCTION} {before}{after}"))
    };
    if steps.iter().flatten().filter_map(shortened).count() < 2 {
        return;
    }
    for row in steps.iter_mut().flatten() {
        row.text = shortened(row).unwrap_or_else(|| std::mem::take(&mut row.text));
    }
    let first = &mut steps[0];
    let at = first.iter().position(|row| row.title == BEFORE || row.is_command).unwrap_or(first.len());
    let text = format!("{FUNCTION}() {{ patrolint \"$@\" {options}; }}");
    first.insert(at, StepRow { title: BEFORE, text, is_routine: false, is_command: true });
}

fn downtime(report: &Report, step: &Step, deployment: &Deployment, detail: Detail) -> Option<String> {
    if step.writes == Writes::Stopped && step.action.verb == Verb::Stop && step.action.is_of_whole_cluster() {
        return Some("Clients cannot write until the cluster is started again.".to_owned());
    }
    let measured = runbook::measured(step, deployment).map(|text| format!(", {text}"));
    let is_news = match step.writes {
        Writes::GoOn | Writes::Elsewhere => false,
        // The headline of a go has the downtime of a single step.
        Writes::Pause(_) => report.plan.steps.len() > 1 || report.objection().is_some() || measured.is_some(),
        _ => true,
    };
    (is_news || detail == Detail::Full)
        .then(|| format!("{}{}.", words::downtime(step.writes), measured.unwrap_or_default()))
}
