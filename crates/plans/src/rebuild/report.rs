//! What the report of a restore or a major upgrade has beyond that of other plans.

use patrolint_answer::document::ROLLBACK;
use patrolint_model::syntax::shell::quoted;
use patrolint_model::time::human_duration;

use crate::plan::action::Verb;
use crate::plan::report::Report;
use crate::plan::step::Step;
use crate::plan::titles::{DO, NOTE, THEN};
use crate::rebuild::saved::Note;
use crate::rebuild::{Rebuild, commands, words};
use crate::restore::target::RestoreTarget;
use crate::script::command::Commands;

/// The titles of the commands that run on a member's host.
pub(crate) const AS_POSTGRES: &str = "As postgres";
pub(crate) const AS_ROOT: &str = "As root";

impl Report {
    /// The restore or the major upgrade, unless an operator carries it out.
    pub(crate) fn own_rebuild(&self) -> Option<&Rebuild> {
        self.plan.rebuild.as_ref().filter(|_| self.deployment.operator.is_none())
    }

    /// The steps of the rollback, while one is possible.
    pub(crate) fn rollback(&self) -> Vec<Step> {
        let is_possible =
            !self.plan.steps.is_empty() && self.point_of_no_return().is_some_and(|last| self.number(0) <= last);
        self.own_rebuild().filter(|_| is_possible).map(|rebuild| rebuild.rollback().steps).unwrap_or_default()
    }

    /// The number of the first step that cannot be rolled back.
    pub(crate) fn point_of_no_return(&self) -> Option<usize> {
        Some(self.own_rebuild()?.point_of_no_return()? + 1)
    }

    /// The number of the first step that the script runs only with `--cutover`.
    pub(crate) fn cutover(&self) -> Option<usize> {
        Some(self.own_rebuild()?.cutover() + 1)
    }

    /// The end of the headline of a go.
    pub(crate) fn cost_of_rebuild(&self, rebuild: &Rebuild) -> String {
        let mut sentences = Vec::new();
        match self.cutover() {
            _ if self.progress.is_some() => {
                let last = self.point_of_no_return().filter(|number| self.number(0) <= *number);
                sentences.extend(last.map(|number| format!("Step {number} is the point of no return.")));
            }
            None => sentences.extend(self.discarded_commits(rebuild)),
            Some(1) => {
                sentences.push("This cannot be rehearsed, so clients are down for the whole restore.".to_owned())
            }
            Some(_) => sentences.push("This has not been rehearsed yet.".to_owned()),
        }
        if rebuild.is_strict && self.progress.is_none() {
            sentences.push("In strict mode, commits also wait until the first replica has been rebuilt.".to_owned());
        }
        sentences.iter().fold(".".to_owned(), |text, sentence| format!("{text} {sentence}"))
    }

    /// The sentence on what a restore of the whole cluster loses.
    pub(crate) fn discarded_commits(&self, rebuild: &Rebuild) -> Option<String> {
        let target = &rebuild.restore()?.target;
        let span = target.seconds().zip(self.start.time).map(|(target, now)| now as f64 - target);
        Some(match span.filter(|span| 0.0 < *span && rebuild.is_running) {
            _ if *target == RestoreTarget::Latest => {
                "This discards the commits that are not in the archive.".to_owned()
            }
            Some(span) => format!("This discards the last {} of commits.", human_duration(span)),
            None => "This discards all later commits.".to_owned(),
        })
    }

    /// What to know at a step. `index` is `None` in the rollback.
    pub(crate) fn notes_of_rebuild(&self, rebuild: &Rebuild, step: &Step, index: Option<usize>) -> Vec<Note> {
        if let Some(operator) = self.deployment.operator {
            return vec![(DO, words::operators_way(operator, rebuild))];
        }
        let mut notes = match &rebuild.saved {
            Some(saved) => saved.find(&step.action).map(|step| step.notes.clone()).unwrap_or_default(),
            None => words::notes(rebuild, &step.action),
        };
        let Some(index) = index else {
            // The stop in a rollback is not the one that begins the downtime.
            notes.retain(|(title, _)| *title == DO && step.action.verb != Verb::Stop);
            return notes;
        };
        if Some(self.number(index)) == self.point_of_no_return() {
            let text = "Not possible once this step has begun, because clients can write. Until then, run the script with --execute --rollback; -v shows those steps.";
            notes.insert(0, (ROLLBACK, text.to_owned()));
        }
        if rebuild.saved.is_none() && Some(self.number(index)) == self.cutover() {
            notes.insert(0, (NOTE, "The cutover begins here. The script needs --cutover for it.".to_owned()));
        }
        if rebuild.saved.is_none() && index + 1 == self.plan.steps.len() {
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

    /// The shell functions that the lines of these steps call.
    pub(crate) fn host_functions<'a>(&self, steps: impl IntoIterator<Item = &'a Step>) -> Vec<String> {
        let lines = Vec::from_iter(steps.into_iter().flat_map(|step| self.on_host(step)));
        self.rebuild.map(|rebuild| commands::functions(rebuild, &lines)).unwrap_or_default()
    }

    /// Whether those lines need root, and not postgres.
    pub(crate) fn needs_root(&self, step: &Step) -> bool {
        self.rebuild.is_some_and(|rebuild| commands::needs_root(rebuild, &step.action))
    }

    /// The command that runs such lines from its standard input.
    ///
    /// They can outlive a script that is killed, so the lock makes the next run wait for them. With `-o`, a server that they start does not hold it.
    pub(crate) fn host_shell(&self, step: &Step) -> String {
        let user = if self.needs_root(step) { "root" } else { "postgres" };
        format!("{} sudo -iu {user} flock -o .patrolint.lock sh -e", self.ssh(step))
    }

    /// Those lines as a here-document. No program in them may read the rest of it.
    pub(crate) fn here_document(lines: &[String]) -> String {
        format!("{} </dev/null\nEND", lines.join("\n"))
    }

    /// The command that runs a program of PostgreSQL on the restored copy. The shell on the host expands the path of its socket.
    pub(crate) fn on_copy(&self, rebuild: &Rebuild, program: &str) -> String {
        let layout = rebuild.members.get(&rebuild.member).cloned().unwrap_or_default();
        let ssh = self.deployment.way_in.ssh(&rebuild.member, layout.host.as_deref());
        format!("{ssh} sudo -iu postgres {}", words::on_copy(rebuild, program))
    }

    /// The commands that save the dynamic configuration and remove the keys. patronictl asks for more if there is a leader, and fails.
    pub(crate) fn reset(&self, step: &Step) -> Vec<String> {
        let Some(rebuild) = self.rebuild.filter(|_| step.action.verb == Verb::ResetDcs) else { return Vec::new() };
        let patronictl = |command| self.patronictl_near(Some(&rebuild.member), command, "");
        let file = format!("~/{}", quoted(&format!("dynamic-{}.yml", rebuild.tag)));
        let save = format!("[ -s {file} ] || (umask 077; {} >{file})", patronictl("show-config"));
        let remove =
            format!("printf '%s\\n' {} 'Yes I am aware' | {} >/dev/null", quoted(self.scope), patronictl("remove"));
        rebuild.has_configuration.then_some(save).into_iter().chain([remove]).collect()
    }
}
