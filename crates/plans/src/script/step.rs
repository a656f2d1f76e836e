//! One step of a script. It is written so that a run that was interrupted at any point can go on in it.

use patrolint_answer::document::ROLLBACK;
use patrolint_answer::prediction::simulation::exposure;
use patrolint_model::source_map::one_line;
use patrolint_model::syntax::shell::quoted;

use crate::maintenance::runbook;
use crate::plan::action::{Action, Verb};
use crate::plan::condition::{Aspect, Condition};
use crate::plan::rows::StepRow;
use crate::plan::step::Step;
use crate::plan::titles::DO;
use crate::script::command::{Commands, DOWN, DRAIN, READY, arguments};

const INDENT: &str = "    ";

pub(super) struct StepWriter<'a> {
    pub commands: &'a Commands<'a>,
    pub step: &'a Step,
    pub rows: &'a [StepRow],
    /// What has to hold before the step.
    pub before: &'a [Condition],
    /// A command that says which commits the whole plan discards.
    pub loss: Option<&'a str>,
}

impl StepWriter<'_> {
    pub fn lines(&self, number: usize) -> Vec<String> {
        let mut lines = vec![String::new()];
        for row in self.rows.iter().filter(|row| !row.is_command || row.title == ROLLBACK) {
            lines.push(format!("# {}: {}", row.title, one_line(&row.text)));
        }
        let warning = if self.step.loses.is_some() { " (can cause DATA LOSS)" } else { "" };
        let title = runbook::title(&self.step.action, self.commands.deployment) + warning;
        lines.push(format!("if begin {number} {}; then", quoted(&title)));
        lines.extend(indented(self.body()));
        lines.push("fi".to_owned());
        lines
    }

    fn body(&self) -> Vec<String> {
        let mut lines = Vec::new();
        let after = self.commands.observable(&self.step.after);
        lines.extend(self.undo().map(|undo| format!("release_leftovers {undo}")));
        if self.is_repeatable() {
            let unaffected = Vec::from_iter(self.before.iter().filter(|it| after.contains(it)).cloned());
            lines.push(r#"if [ -n "$interrupted" ]; then"#.to_owned());
            lines.extend(indented(vec![with_conditions("expect", &unaffected)]));
            lines.push("else".to_owned());
            lines.extend(indented(vec![with_conditions("expect", self.before)]));
            lines.push("fi".to_owned());
            lines.extend(self.action());
        } else {
            if self.shows_its_effect(&after) {
                lines.push(format!("if is_due && ! has_had_effect {}; then", arguments(&after)));
            } else {
                lines.push("if is_due; then".to_owned());
            }
            let expect = with_conditions("expect", self.before);
            lines.extend(indented([vec![expect], self.action(), vec!["record returned".to_owned()]].concat()));
            lines.push("fi".to_owned());
        }
        let awaited = self.commands.observable(&self.step.awaited);
        if !awaited.is_empty() {
            let conditions = Vec::from_iter(awaited.iter().map(ToString::to_string)).join(", ");
            lines.push(print(&format!("Waiting for {conditions}")));
        }
        if !after.is_empty() {
            lines.push(with_conditions("await", &after));
        }
        // It says itself what it could not reach, which is no failure of the step.
        lines.extend(self.commands.register(&self.step.action).map(|command| format!("{command} </dev/null || true")));
        lines.push("record ended".to_owned());
        lines
    }

    /// The checks of the step, and then its commands.
    fn action(&self) -> Vec<String> {
        let (commands, step) = (self.commands, self.step);
        let mut lines = self.statement_of_loss();
        lines.extend(self.rows.iter().filter(|row| row.title == DO).map(|row| print(&row.text)));
        if let Some(guard) = commands.guard(&step.action) {
            // The whole prediction says what would be lost now.
            let quiet = if step.loses.is_some() { "" } else { " --quiet" };
            let check = format!("{guard}{quiet} --wait-for accepted --timeout \"${{PLAN_PATIENCE:-60}}\"");
            lines.push(or_stop(&check, "the request would be refused, or is not known to be safe"));
        }
        lines.extend(commands.checkpoint(step).map(|command| format!("prepare {command}")));
        lines.push("record started".to_owned());
        let undo = self.undo();
        lines.extend(undo.as_ref().map(|undo| format!("undo={undo}")));
        for command in commands.set_servers(step, DRAIN) {
            lines.push(or_stop(
                &command,
                "HAProxy has not drained the server; the script needs socat, and a socket with level admin",
            ));
        }
        for command in commands.pause(step) {
            lines.push(or_stop(&command, "PgBouncer has refused the login or the PAUSE, or a transaction did not end"));
        }
        lines.extend(self.main_commands());
        for command in [commands.await_route(step), commands.set_servers(step, DOWN)].concat() {
            lines.push(format!("{command} || true"));
        }
        if undo.is_some() {
            lines.push(or_stop("release", "PgBouncer may still be paused, or a server of HAProxy drained"));
        }
        lines
    }

    fn main_commands(&self) -> Vec<String> {
        let (commands, step) = (self.commands, self.step);
        let action @ Action { verb, subject, value } = &step.action;
        let hook = format!("on_host {} {} {}", verb.name(), quoted(subject), quoted(value));
        let on_host = commands.on_host(step);
        if !on_host.is_empty() {
            let run =
                or_stop(&format!("{hook} with_functions {} <<'END'", commands.host_shell(step)), "a command failed");
            let notice =
                quoted(&format!("If the commands of the earlier run still work on {subject}, this waits for them."));
            return vec![
                format!("[ -z \"$interrupted\" ] || printf '%s\\n' {notice}"),
                format!("{run}\n{}", Commands::here_document(&on_host)),
            ];
        }
        let reset = commands.reset(step);
        if !reset.is_empty() {
            return reset.iter().map(|command| or_stop(command, "the command failed")).collect();
        }
        let starts_by_itself = commands.deployment.kubernetes.is_some() && matches!(verb, Verb::Start | Verb::Reboot);
        if matches!(verb, Verb::Wait | Verb::Expire) || starts_by_itself {
            return Vec::new();
        }
        let line = match commands.patronictl(action, step) {
            // Patroni refuses that one if no restart is pending any more, which is fine.
            Some(command) if *verb == Verb::RestartAgain => or_stop(&command, "the command failed"),
            Some(command) => or_stop(&format!("request {command}"), "the command failed, or Patroni has refused it"),
            None => {
                let command = commands.of(action, step).unwrap_or_else(|| "manually".to_owned());
                or_stop(&format!("{hook} {command}"), "the command failed or was not confirmed")
            }
        };
        vec![line]
    }

    /// The plan may have grown old, so the loss is stated when the step is about to run.
    fn statement_of_loss(&self) -> Vec<String> {
        let mut lines = Vec::from_iter(self.loss.map(str::to_owned));
        if let Some(why) = self.step.loses {
            lines.push("state_age".to_owned());
            lines.push(print(&format!("DATA LOSS is possible, because {}.", exposure(why))));
            if self.commands.guard(&self.step.action).is_none() {
                lines.push(format!("patrolint status {} || true", self.commands.live()));
            }
        }
        lines
    }

    /// The commands that let the clients go on, as one word for `release`. Each runs even if an earlier one fails.
    fn undo(&self) -> Option<String> {
        let commands = [self.commands.resume(self.step), self.commands.set_servers(self.step, READY)].concat();
        let each = Vec::from_iter(commands.iter().map(|command| format!("{command} || is_released=")));
        (!each.is_empty()).then(|| quoted(&each.join("; ")))
    }

    /// Whether its command does no harm if it runs again, whatever the first one has achieved. A pod would be deleted twice.
    fn is_repeatable(&self) -> bool {
        matches!(self.step.action.verb, Verb::Stop | Verb::Start) && self.commands.deployment.kubernetes.is_none()
    }

    /// Whether the state after the step cannot hold unless its command has run.
    fn shows_its_effect(&self, after: &[Condition]) -> bool {
        after.iter().any(|condition| {
            let is_new_start = condition.aspect == Aspect::StartedAfter && !self.before.contains(condition);
            is_new_start || self.before.iter().any(|earlier| earlier.excludes(condition))
        })
    }
}

fn with_conditions(function: &str, conditions: &[Condition]) -> String {
    if conditions.is_empty() { function.to_owned() } else { format!("{function} {}", arguments(conditions)) }
}

fn or_stop(command: &str, reason: &str) -> String {
    format!("{command} || stop {}", quoted(reason))
}

fn print(text: &str) -> String {
    format!("printf '%s\\n' {}", quoted(text))
}

/// Only the first line of each command moves, because a here-document has to stay as it is.
fn indented(commands: Vec<String>) -> impl Iterator<Item = String> {
    commands.into_iter().map(|command| format!("{INDENT}{command}"))
}
