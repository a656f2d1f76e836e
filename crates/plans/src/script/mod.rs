//! A plan as a script for a POSIX shell. patrolint never runs it.
//!
//! `script.sh` has the options and the functions of every script. This module adds the cluster and the steps.

pub(crate) mod command;
pub mod deployment;
pub mod file;
mod rehearsal;
mod step;
pub mod way_in;

use patrolint_answer::document::terminal::Detail;
use patrolint_answer::prediction::words::assumption;
use patrolint_decision::prediction::Verdict;
use patrolint_decision::prediction::open::Assumption;
use patrolint_model::source_map::one_line;
use patrolint_model::syntax::shell::quoted;

use crate::plan::action::Verb;
use crate::plan::report::Report;
use crate::plan::rows;
use crate::plan::step::Step;
use crate::plan::titles::THEN;
use crate::plan::words::restore_target;
use crate::rebuild::steps::Rollback;
use crate::rebuild::{Rebuild, RebuildWork};
use crate::restore::target::RestoreTarget;
use crate::script::command::Commands;
use crate::script::file::{CHECKSUM_VARIABLE, sealed};
use crate::script::step::StepWriter;

const HEAD: &str = include_str!("script.sh");

/// The function with which the script of a restore says which commits are lost.
const STATE_LOSS: &str = "state_loss";

/// The script of a plan; unless the plan is a go, it prints why and fails. `comments` are its last lines.
pub fn text(report: &Report, comments: &str) -> String {
    let headline = format!("{}: {}", report.assessment().word(), report.summary());
    let is_go = report.verdict() == Verdict::Accepted;
    if !is_go || report.plan.steps.is_empty() {
        return without_steps(&headline, u8::from(!is_go), comments);
    }
    let mut script = ScriptWriter { report, commands: report.script_commands(), lines: Vec::new() };
    for stated in report.assumptions.iter().filter(|it| matches!(it, Assumption::Stated(_))) {
        script.add(format!("# Assumes: {}", one_line(&assumption(stated))));
    }
    script.add(HEAD.trim_end());
    script.add_variables();
    script.add_look();
    script.add_host_functions();
    script.add_way_in();
    script.add_rollback();
    script.add_steps();
    sealed(&headline, &format!("{}\n{comments}", script.lines.join("\n")))
}

/// A script that only prints its headline, and ends with this exit code.
pub fn without_steps(headline: &str, exit_code: u8, comments: &str) -> String {
    sealed(headline, &format!("{comments}printf '%s\\n' {} >&2\nexit {exit_code}\n", quoted(headline)))
}

struct ScriptWriter<'a> {
    report: &'a Report,
    commands: Commands<'a>,
    lines: Vec<String>,
}

impl ScriptWriter<'_> {
    fn add(&mut self, line: impl Into<String>) {
        self.lines.push(line.into());
    }

    fn add_variables(&mut self) {
        let report = self.report;
        self.add(CHECKSUM_VARIABLE);
        if let Some(time) = report.start.time {
            self.add(format!("planned_at={time}"));
        }
        if let Some(number) = report.point_of_no_return() {
            self.add(format!("way_back={number}"));
        }
        if let Some(number) = report.cutover() {
            self.add(format!("cutover_step={number}"));
        }
        // The schema and the configuration can have changed since the rehearsal of an upgrade.
        if report.own_rebuild().is_some_and(|rebuild| rebuild.restore().is_none()) && report.progress.is_none() {
            self.add("repeats_rehearsal=yes");
        }
        if let Some(index) = report.plan.steps.iter().position(Step::stops_cluster) {
            self.add(format!("downtime_step={}", report.number(index)));
        }
    }

    /// The function through which the script sees the cluster. Every call checks that it is the planned one.
    fn add_look(&mut self) {
        let report = self.report;
        self.add("\n# look SECONDS [CONDITION...]: waits for the conditions, and fails at once on another cluster.\nlook() {");
        self.add("    seconds=$1\n    shift");
        let mut lasting = Vec::new();
        for fact in report.identity.facts() {
            let word = quoted(&fact.to_string());
            match report.plan.steps.iter().position(|step| step.action.changes(&fact)) {
                Some(index) => {
                    let still_holds = format!("[ -z \"$rollback\" ] && [ \"$step\" -lt {} ]", report.number(index));
                    self.add(format!("    if {still_holds}; then set -- {word} \"$@\"; fi"));
                }
                None => lasting.push(word),
            }
        }
        if !lasting.is_empty() {
            self.add(format!("    set -- {} \"$@\"", lasting.join(" ")));
        }
        self.add(format!(
            "    [ $# -eq 0 ] || patrolint wait {} --timeout \"$seconds\" \"$@\"\n}}\n",
            self.commands.live()
        ));
    }

    /// The function that gives a member's host the functions that the steps call there.
    fn add_host_functions(&mut self) {
        let report = self.report;
        if report.own_rebuild().is_none() {
            return;
        }
        let lines = self.commands.host_functions(report.plan.steps.iter().chain(&report.rollback()));
        self.add("# with_functions COMMAND...: puts the functions for a member's host before the standard input.\nwith_functions() {");
        self.add(format!("    {{ cat <<'END' && cat; }} | \"$@\"\n{}\nEND\n}}\n", lines.join("\n")));
    }

    fn add_way_in(&mut self) {
        let way_in = &self.report.deployment.way_in;
        self.add("open_progress");
        self.add(format!("use_configuration {}", quoted(way_in.configuration_path().unwrap_or_default())));
        if !way_in.uses_daemon_environment {
            self.add("forget_addresses");
        }
        if let Some(path) = &way_in.env_file {
            self.add(format!("load_environment {}", quoted(path)));
        }
        if let Some(directory) = &way_in.directory {
            self.add(
                "# Relative paths in the options of ssh and in the configuration begin here. Another host may lack it.",
            );
            self.add(format!("cd {} 2>/dev/null || true", quoted(directory)));
        }
    }

    fn add_rollback(&mut self) {
        let report = self.report;
        self.add("\nif [ -n \"$rollback\" ]; then");
        let Some(rebuild) = report.plan.rebuild.as_ref().filter(|_| !report.rollback().is_empty()) else {
            return self.add("    refuse 'This plan has no script for a rollback. Its steps say how to go back.'\nfi");
        };
        self.add("    if [ \"${reached:-0}\" -gt \"$way_back\" ]; then");
        self.add("        refuse \"A rollback is no longer possible, because clients can write since step $way_back.\"\n    fi\nfi");

        // The rest of a saved plan does not know of the steps before it.
        if report.progress.is_none() {
            self.add("\n# If no member has stopped, or no data have changed, there is less to undo.");
            for (index, rollback) in rebuild.early_rollbacks() {
                self.add(format!(
                    "if [ -n \"$rollback\" ] && [ -n \"$reached\" ] && [ \"$reached\" -lt {} ]; then",
                    index + 1
                ));
                self.add_way_back(rebuild, rollback);
            }
        }
        self.add("\nif [ -n \"$rollback\" ]; then");
        self.add_way_back(rebuild, rebuild.rollback());
    }

    /// The steps of a rollback, and the end of the `if` around them.
    fn add_way_back(&mut self, rebuild: &Rebuild, Rollback { mut before, steps }: Rollback) {
        self.add(format!("choose_first_step 1 {}", steps.len()));
        for (step, number) in steps.iter().zip(1..) {
            let rows = rows::of_rebuild(self.report, rebuild, step, None);
            let writer = StepWriter { commands: &self.commands, step, rows: &rows, before: &before, loss: None };
            self.lines.extend(writer.lines(number));
            before = self.commands.observable(&step.after);
        }
        self.add("\nfinish\nexit\nfi");
    }

    fn add_steps(&mut self) {
        let report = self.report;
        let steps = &report.plan.steps;
        self.add(format!("\nchoose_first_step {} {}", report.number(0), report.number(steps.len() - 1)));
        self.add("check_cutover_option");
        for command in self.commands.access(steps) {
            self.add(format!("reach {command}"));
        }
        let lost_commits = self.lost_commits();
        if let Some(words) = &lost_commits {
            self.add(format!("\n{STATE_LOSS}() {{\n    state_age\n    printf '%s\\n' {words}\n}}"));
            self.add(format!("[ -z \"$cutover\" ] || [ \"$from\" -eq \"$cutover_step\" ] || [ \"$from\" -gt \"$way_back\" ] || {STATE_LOSS}"));
        }
        let mut before = report.plan.before.clone();
        for (index, step) in steps.iter().enumerate() {
            if let Some(rebuild) = report.own_rebuild().filter(|_| Some(report.number(index)) == report.cutover()) {
                self.lines.extend(rehearsal::end(&self.commands, rebuild));
            }
            let rows = rows::of(report, index, &report.deployment, Detail::Full);
            // A rehearsal can take hours. At the inspection, the user confirms the restored data, and can still go back.
            let states_loss = Some(report.number(index)) == report.cutover() || step.action.verb == Verb::Inspect;
            let loss = (lost_commits.is_some() && states_loss).then_some(STATE_LOSS);
            let writer = StepWriter { commands: &self.commands, step, rows: &rows, before: &before, loss };
            self.lines.extend(writer.lines(report.number(index)));
            before = self.commands.observable(&step.after);
        }
        if steps.iter().any(|step| matches!(step.action.verb, Verb::Switchover | Verb::Failover)) {
            // The steps are done, so what it finds is information.
            self.add(format!("\n[ -z \"$execute\" ] || patrolint status {} || true", self.commands.live()));
        }
        self.add("\nfinish");
        if let Some((rebuild, last)) = report.own_rebuild().zip(steps.last()) {
            let notes = report.notes_of_rebuild(rebuild, last, Some(steps.len() - 1));
            for (_, task) in notes.iter().filter(|(title, _)| *title == THEN) {
                self.add(format!("[ -z \"$execute\" ] || printf 'Left to do: %s\\n' {}", quoted(task)));
            }
        }
    }

    /// What a restore discards, as one word of the shell. The loss grows for as long as the cluster runs, so the script measures it.
    fn lost_commits(&self) -> Option<String> {
        let rebuild = self.report.plan.rebuild.as_ref().filter(|_| self.report.point_of_no_return().is_some())?;
        let RebuildWork::Restore(restore) = &rebuild.work else { return None };
        if restore.target == RestoreTarget::Latest {
            return Some(quoted("DATA LOSS: Commits that are not in the archive are lost."));
        }
        let statement = quoted(&format!("DATA LOSS: All commits after {} are lost.", restore_target(&restore.target)));
        let amount = match (restore.target.seconds(), self.report.start.time) {
            _ if !rebuild.is_running => String::new(),
            (Some(target), _) => format!("\" By now, that is $(lost_since {}) of work.\"", target as i64),
            (None, Some(planned)) => format!("\" That includes the $(lost_since {planned}) of work since the plan.\""),
            (None, None) => String::new(),
        };
        Some(statement + &amount)
    }
}
