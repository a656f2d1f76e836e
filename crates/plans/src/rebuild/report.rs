//! What the report of a restore or a major upgrade has beyond that of other plans.

use patrolint_answer::document::ROLLBACK;
use patrolint_model::syntax::shell::quoted;
use patrolint_model::time::human_duration;

use crate::plan::action::Verb;
use crate::plan::report::Report;
use crate::plan::step::Step;
use crate::plan::titles::{DO, THEN};
use crate::rebuild::words::Note;
use crate::rebuild::{Rebuild, RebuildWork, commands, words};
use crate::restore::target::RestoreTarget;
use crate::script::command::Commands;

/// The title of the commands that run on a member's host.
pub(crate) const ON_HOST: &str = "As postgres";

impl Report {
    /// The steps of the rollback, while one is possible.
    pub(crate) fn rollback(&self) -> Vec<Step> {
        let is_possible = |rebuild: &&Rebuild| {
            self.deployment.operator.is_none()
                && !self.plan.steps.is_empty()
                && self.number(0) <= rebuild.point_of_no_return() + 1
        };
        self.plan.rebuild.as_ref().filter(is_possible).map(Rebuild::rollback).unwrap_or_default()
    }

    /// The number of the first step that cannot be rolled back.
    pub(crate) fn point_of_no_return(&self) -> Option<usize> {
        self.plan.rebuild.as_ref().filter(|_| self.deployment.operator.is_none()).map(|it| it.point_of_no_return() + 1)
    }

    /// The end of the headline of a go.
    pub(crate) fn cost_of_rebuild(&self, rebuild: &Rebuild) -> String {
        let count =
            if self.plan.steps.len() > 1 { format!(" in {} steps", self.plan.steps.len()) } else { String::new() };
        let loss = match &rebuild.work {
            _ if self.progress.is_some() => String::new(),
            RebuildWork::Restore(restore) if restore.target == RestoreTarget::Latest => {
                " Commits that are not in the archive are LOST.".to_owned()
            }
            RebuildWork::Restore(restore) => {
                let span = restore.target.seconds().zip(self.start.time).map(|(target, now)| now as f64 - target);
                let span = span.filter(|it| 0.0 < *it).map(|it| format!(" (the last {})", human_duration(it)));
                format!(" All later commits are LOST{}.", span.unwrap_or_default())
            }
            RebuildWork::Upgrade(_) => String::new(),
        };
        let downtime = self.point_of_no_return().filter(|number| self.number(0) <= *number).map(|number| {
            let stop = rebuild.steps().iter().rposition(|step| step.action.verb == Verb::Stop).map_or(1, |index| index + 1);
            let since = if rebuild.is_running { format!(" from step {stop}") } else { String::new() };
            format!(" Clients are down{since} until step {number}, which is the point of no return. How long that takes is not known.")
        });
        format!("{count}.{loss}{}", downtime.unwrap_or_default())
    }

    /// What to know at a step. `index` is `None` in the rollback.
    pub(crate) fn notes_of_rebuild(&self, rebuild: &Rebuild, step: &Step, index: Option<usize>) -> Vec<Note> {
        if let Some(operator) = self.deployment.operator {
            return vec![(DO, words::operators_way(operator, rebuild))];
        }
        let mut notes = words::notes(rebuild, &step.action);
        let Some(index) = index else {
            return notes.into_iter().filter(|(title, _)| *title == DO).collect();
        };
        if Some(self.number(index)) == self.point_of_no_return() {
            let text = "Not possible once this step has begun, because clients can write. Until then, run the script with --execute --rollback; -v shows those steps.";
            notes.insert(0, (ROLLBACK, text.to_owned()));
        }
        if index + 1 == self.plan.steps.len() {
            notes.extend(words::afterwards(rebuild).into_iter().map(|text| (THEN, text)));
        }
        notes
    }
}

impl Commands<'_> {
    /// The lines that a step runs on its member's host.
    pub(crate) fn on_host(&self, step: &Step) -> Vec<String> {
        let rebuild = self.rebuild.filter(|_| self.deployment.operator.is_none());
        rebuild.map(|rebuild| commands::of(rebuild, &step.action)).unwrap_or_default()
    }

    /// The command that runs such lines from its standard input.
    ///
    /// They can outlive a script that is killed, so the lock makes the next run wait for them. With `-o`, a server that they start does not hold it.
    pub(crate) fn host_shell(&self, step: &Step) -> String {
        format!("{} sudo -iu postgres flock -o .patrolint.lock sh -e", self.ssh(step))
    }

    /// Those lines as a here-document. No program in them may read the rest of it.
    pub(crate) fn here_document(lines: &[String]) -> String {
        format!("{} </dev/null\nEND", lines.join("\n"))
    }

    /// The commands that save the dynamic configuration and remove the keys. patronictl asks for more if there is a leader, and fails.
    pub(crate) fn reset(&self, step: &Step) -> Vec<String> {
        let Some(rebuild) = self.rebuild.filter(|_| step.action.verb == Verb::ResetDcs) else { return Vec::new() };
        let target = self.target_on_this_host();
        let file = format!("~/{}", quoted(&format!("dynamic-{}.yml", rebuild.tag)));
        let save = format!("[ -s {file} ] || (umask 077; {} >{file})", target.patronictl("show-config", ""));
        let remove =
            format!("printf '%s\\n' {} 'Yes I am aware' | {}", quoted(self.scope), target.patronictl("remove", ""));
        rebuild.has_configuration.then_some(save).into_iter().chain([remove]).collect()
    }
}
