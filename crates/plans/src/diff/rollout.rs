//! Whether a change can be made, and the steps that make it. Every restart comes from the planner, unless an operator makes it.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_answer::document::terminal::Detail;
use patrolint_answer::phrase::listed;
use patrolint_decision::change::cluster::NodeChanges;
use patrolint_decision::change::operator::{OperatorAction, OperatorVeto};
use patrolint_decision::change::steps::Step;
use patrolint_decision::change::{Change, Effect, Place, Reason};
use patrolint_decision::prediction::Verdict;
use patrolint_evidence::snapshot::UNNAMED;
use patrolint_model::command::CommandTarget;
use patrolint_model::config::effective::Because;
use patrolint_model::problem::VoidedGuarantee;
use patrolint_model::syntax::shell::quoted;
use patrolint_model::unknown::{Unknown, UnknownKind};
use patrolint_model::version::PatroniVersion;

use crate::diff::{Report, identity};
use crate::maintenance::runbook;
use crate::plan;
use crate::plan::condition::Aspect;
use crate::plan::obstacle::Objection;
use crate::plan::rows;
use crate::plan::rows::StepRow;
use crate::plan::titles::{DATA_LOSS, DOWNTIME, RISK};
use crate::script::command::Commands;
use crate::script::deployment::Deployment;

/// What the state of the cluster says about a change. Without that state it is empty.
#[derive(Debug, Default)]
pub struct Rollout {
    /// The arguments of `patronictl edit-config`, if they are known.
    pub(crate) edit: Option<String>,
    /// What the change would break.
    pub(crate) blockers: Vec<VoidedGuarantee>,
    /// The parameters that `ALTER SYSTEM` overrides, each with those members.
    pub(crate) overridden: BTreeMap<String, Vec<String>>,
    /// The settings whose new values only the members can test.
    pub(crate) untested: BTreeSet<String>,
    /// The members on which a restart of PostgreSQL becomes pending.
    pub(crate) pending: Vec<String>,
    pub(crate) plan: Option<plan::report::Report>,
    /// What the commands need to know about the surroundings. `None` without the state of the cluster.
    pub deployment: Option<Deployment>,
    /// What a verdict on the restarts lacks.
    pub(crate) gaps: Vec<Unknown>,
}

/// A step in words, with its command if it has one.
pub(super) type WordedStep = (String, Option<String>);

impl Rollout {
    /// Why the planner refuses the restarts.
    pub(super) fn objection(&self) -> Option<Objection> {
        self.plan.as_ref().filter(|plan| plan.verdict() == Verdict::Refused)?.objection()
    }
}

/// What the operator does to these nodes by itself, as a sentence.
pub(super) fn operator_action<'a>(nodes: impl IntoIterator<Item = &'a NodeChanges>) -> Option<&'static str> {
    Some(match nodes.into_iter().filter_map(NodeChanges::operator_action).min()? {
        OperatorAction::ReplacesPods => "The operator replaces every pod by itself, which causes a switchover.",
        OperatorAction::RestartsPostgresql => {
            "The operator restarts PostgreSQL by itself, and the primary without a switchover."
        }
        OperatorAction::MayRestartPostgresql => {
            "If a restart becomes pending, the operator restarts PostgreSQL by itself."
        }
    })
}

impl Report<'_> {
    /// Whether the change must not be made as it is.
    pub(super) fn is_no_go(&self) -> bool {
        !self.rollout.blockers.is_empty()
            || self.operator_veto().is_some()
            || self.rollout.objection().is_some()
            || !identity::hazards(&self.cluster).is_empty()
    }

    /// Why the operator of a running cluster would not apply the change, and what to do instead. In a resource, findings say that.
    pub(super) fn operator_veto(&self) -> Option<(String, String)> {
        self.cluster.state?;
        let (setting, reason) = match self.cluster.nodes.iter().find_map(NodeChanges::operator_veto)? {
            OperatorVeto::Overwrites { setting, value: Some(value) } => {
                (setting, format!("it always sets it to {value}"))
            }
            OperatorVeto::Overwrites { setting, value: None } => (setting, "it always writes its own value".to_owned()),
            OperatorVeto::NeedsBoolean { setting } => (setting, "its resource allows only true and false".to_owned()),
        };
        let name = setting.trim_start_matches("postgresql.parameters.");
        Some((
            format!("The operator would not apply this value of {name}, because {reason}."),
            format!(
                "Leave {name} out of the change, then run diff again. The operator would also undo patronictl edit-config."
            ),
        ))
    }

    /// Whether the operator makes all restarts that the change needs. It does not restart Patroni for a node's own configuration.
    pub(super) fn is_restarted_by_operator(&self) -> bool {
        operator_action(&self.cluster.nodes).is_some()
            && !self.changes().any(|change| change.effect == Effect::RestartPatroni && change.place == Place::Local)
    }

    /// What keeps the answer from being a GO, apart from gaps in the input.
    pub fn gaps(&self) -> Vec<Unknown> {
        let why = "only the members can test that, and a wrong value can keep them from starting or working";
        let untested = self.untested().map(|what| Unknown::new(what, UnknownKind::NotChecked, why.to_owned()));
        let changes = self.cluster.nodes.iter().flat_map(|node| &node.changes);
        let new_keys: BTreeMap<String, PatroniVersion> =
            changes.filter_map(|change| Some((change.path.join("."), self.release_that_may_read(change)?))).collect();
        let new_keys = new_keys.into_iter().map(|(key, release)| {
            let why = format!("look up in the documentation of Patroni {release} whether it reads this key");
            Unknown::new(format!("the effect of {key}"), UnknownKind::NotChecked, why)
        });
        self.rollout.gaps.iter().cloned().chain(untested).chain(new_keys).collect()
    }

    /// A release of a node that is too new to tell whether it reads the changed key, which the known releases do not.
    pub(super) fn release_that_may_read(&self, change: &Change) -> Option<PatroniVersion> {
        let Effect::Nothing(Reason::UnknownKey | Reason::OtherReleases(_) | Reason::Unused(Because::Unread)) =
            change.effect
        else {
            return None;
        };
        self.cluster.nodes.iter().map(|node| node.version).find(|release| release.is_newer_than_known())
    }

    /// The values that could not be tested, in words. They do not matter if the change must not be made anyway.
    pub(super) fn untested(&self) -> Option<String> {
        let names = Vec::from_iter(self.rollout.untested.iter().cloned());
        let values = if names.len() == 1 { "value" } else { "values" };
        (!names.is_empty() && !self.is_no_go()).then(|| format!("the new {values} of {}", listed(&names)))
    }

    /// The steps in words, each with its command if there is one. For a change that must not be made, they say what to do instead.
    pub(crate) fn worded_steps(&self) -> Vec<(String, Option<String>)> {
        if self.is_no_go() {
            return self.advice().into_iter().map(|text| (text, None)).collect();
        }
        let test = self.untested().map(|what| format!("Try {what} on a test server that is set up like the members."));
        let mut steps = [Vec::from_iter(test.map(|text| (text, None))), self.passwords()].concat();
        if self.after.is_checkout {
            return [steps, self.deployment_steps()].concat();
        }
        // The first command starts the restarts, so there is no later chance to check or to stop.
        let warning = operator_action(&self.cluster.nodes)
            .map(|action| format!("Choose a time at which clients may be disconnected. {action}"));
        steps.extend(warning.map(|text| (text, None)));
        steps.extend(self.steps.iter().filter_map(|step| self.installation(step)));
        match (&self.rollout.plan, &self.rollout.deployment) {
            _ if self.is_restarted_by_operator() => {}
            (Some(plan), Some(deployment)) if self.rollout.gaps.is_empty() => {
                steps.extend(self.restarts(plan, deployment))
            }
            (None, Some(_)) if self.rollout.gaps.is_empty() => {}
            _ => steps.extend(self.unplanned_restarts()),
        }
        let is_of_postgresql =
            self.changes().any(|change| change.path.first().is_some_and(|first| first == "postgresql"));
        let verify = self.rollout.deployment.as_ref().filter(|_| is_of_postgresql || self.untested().is_some());
        let undo = self.untested().map_or("", |_| " If this or an earlier step fails, undo the change at once.");
        let when =
            if self.is_restarted_by_operator() { "when the operator has finished" } else { "after the next HA loop" };
        steps.extend(verify.map(|it| {
            (format!("Check the result {when}.{undo}"), Some(format!("patrolint status {}", self.commands(it).live())))
        }));
        steps
    }

    /// The changes that take effect on running members.
    pub(super) fn changes(&self) -> impl Iterator<Item = &Change> {
        self.cluster.nodes.iter().flat_map(|node| &node.changes).filter(|change| change.effect < Effect::Bootstrap)
    }

    fn advice(&self) -> Vec<String> {
        let hazards = identity::hazards(&self.cluster);
        if !hazards.is_empty() {
            let first = "Do not apply this with a plain restart. Undo the risky change, then run diff again for the steps of any other changes.";
            return [first.to_owned()].into_iter().chain(hazards.into_iter().map(|it| it.advice)).collect();
        }
        if let Some((_, advice)) = self.operator_veto() {
            return vec![advice];
        }
        let first = "Do not apply this change yet. Remove the blocker, then run diff again.".to_owned();
        let objection = self.rollout.objection().filter(|_| self.rollout.blockers.is_empty());
        [first]
            .into_iter()
            .chain(objection.into_iter().flat_map(|it| it.details.into_iter().chain([it.remedy])))
            .collect()
    }

    fn scope(&self) -> &str {
        self.cluster.scope.as_deref().filter(|scope| !scope.is_empty()).unwrap_or(UNNAMED)
    }

    /// The names of nodes as arguments. A node whose name is unknown goes by its file, which no command accepts.
    fn members(&self, nodes: &[String]) -> Vec<String> {
        let is_unnamed =
            |name: &String| self.cluster.nodes.iter().any(|node| node.name == *name && !node.is_name_known);
        nodes.iter().map(|name| if is_unnamed(name) { "NODE".to_owned() } else { quoted(name).to_string() }).collect()
    }

    fn commands<'c>(&'c self, deployment: &'c Deployment) -> Commands<'c> {
        Commands::new(self.scope(), self.before.only_group(), deployment)
    }

    /// Patroni sets the passwords of its roles only when it creates the cluster.
    fn passwords(&self) -> Vec<WordedStep> {
        let roles = self.changes().filter_map(|change| match change.path.as_slice() {
            [_, section, role, key] if section == "authentication" && key == "password" => Some(role.clone()),
            _ => None,
        });
        let is_unknown = |path: &Vec<String>| path.last().is_some_and(|key| key == "password");
        let is_certain = !self.cluster.nodes.iter().flat_map(|node| &node.unknown).any(is_unknown)
            && !self.changes().any(|change| is_unknown(&change.path) && change.is_masked_by_capture());
        let step = |role: String| {
            let lead = if is_certain { "Change" } else { "If its value is new, change" };
            format!(
                "{lead} the {role} password by the steps of patrolint plan change-password {role}. Patroni does not run ALTER ROLE, \
                 and the wrong order can lock it out."
            )
        };
        BTreeSet::from_iter(roles).into_iter().map(|role| (step(role), None)).collect()
    }

    /// A step that puts the new configuration in place.
    fn installation(&self, step: &Step) -> Option<WordedStep> {
        let plain = CommandTarget::of_scope(self.scope(), self.before.only_group());
        let mut target = self.cluster.state.map_or(plain, |index| self.before.clusters[index].command_target(None));
        // The change has to go to the DCS that was read, and not to the configured one.
        if let Some(deployment) = self.rollout.deployment.as_ref().filter(|it| it.way_in.dcs_url.is_some()) {
            target.patronictl = self.commands(deployment).target_on_this_host().patronictl;
        }
        let on_members = self.rollout.deployment.as_ref().filter(|it| !it.way_in.patronictl_on_members.is_empty());
        let patronictl = |command: &str, arguments: &str| match on_members {
            Some(deployment) => self.commands(deployment).patronictl_near(None, command, arguments),
            None => target.patronictl(command, arguments).into(),
        };
        match step {
            Step::EditDynamic => {
                let command = patronictl("edit-config", self.rollout.edit.as_deref().unwrap_or_default());
                let masked = if command.contains("***") { " Replace *** with the real value." } else { "" };
                let has_parameter =
                    self.changes().any(|change| change.path.get(1).is_some_and(|it| it == "parameters"));
                let operator = self.cluster.nodes.iter().find_map(|node| node.operator).filter(|_| has_parameter);
                let overriding = operator.and_then(|operator| operator.facts().overriding_parameters).map(|field| {
                    format!(" If the resource has the parameter in spec.{field}, change it there instead, because that value wins.")
                });
                Some((
                    format!("Change the dynamic configuration.{masked}{}", overriding.unwrap_or_default()),
                    Some(command),
                ))
            }
            Step::Reload(nodes) => Some((
                format!("Install the new configuration on {}, then reload Patroni.", nodes.join(", ")),
                Some(patronictl("reload", &self.members(nodes).join(" "))),
            )),
            Step::RestartPatroni { of_files, of_environment, .. } => {
                let news = [("configuration", of_files), ("environment", of_environment)]
                    .into_iter()
                    .filter(|(_, nodes)| !nodes.is_empty());
                let sentences = Vec::from_iter(
                    news.map(|(what, nodes)| format!("Install the new {what} on {}.", nodes.join(", "))),
                );
                (!sentences.is_empty()).then(|| (sentences.join(" "), None))
            }
            Step::RestartPostgresql => None,
        }
    }

    fn restarts(&self, plan: &plan::report::Report, deployment: &Deployment) -> Vec<WordedStep> {
        let (commands, mut steps) = (self.commands(deployment), Vec::new());
        let pending = Vec::from_iter(self.rollout.pending.iter().map(|name| Aspect::PendingRestart.is(name, "yes")));
        if let Some(wait) = commands.wait(&pending) {
            let unless = "If it never does, PostgreSQL has the value already or refuses it, so go to the last step.";
            steps.push((format!("Wait until the restart is pending. {unless}"), Some(format!("{wait} --timeout 60"))));
            let text =
                "Check the files that Patroni has written. Unless this says GO, undo the change and restart nothing.";
            steps.push((text.to_owned(), Some(format!("patrolint plan restart -q {}", commands.live()))));
        }
        for (index, step) in plan.plan.steps.iter().enumerate() {
            let rows = rows::of(plan, index, deployment, Detail::Usual);
            let risks = rows.iter().filter(|row| [DATA_LOSS, DOWNTIME, RISK].contains(&row.title));
            let sentence = |row: &StepRow| match row.title {
                RISK => format!(" {}", row.text),
                title => format!(" {title}: {}", row.text),
            };
            let risks: String = risks.map(sentence).collect();
            let chain = [commands.guard(&step.action), commands.of(&step.action, step), commands.wait(&step.awaited)];
            let command = Some(Vec::from_iter(chain.into_iter().flatten()).join(" && ")).filter(|it| !it.is_empty());
            steps.push((format!("{}.{risks}", runbook::title(&step.action, deployment)), command));
        }
        steps
    }

    /// Only the state of the cluster shows whether a restart is safe, and in which order.
    fn unplanned_restarts(&self) -> Vec<WordedStep> {
        let of_patroni = self
            .steps
            .iter()
            .find_map(|step| if let Step::RestartPatroni { nodes, .. } = step { Some(nodes) } else { None });
        let of_patroni = of_patroni.map(|nodes| {
            let text = format!(
                "Restart Patroni on {}. Follow this plan, but start Patroni again instead of each reboot.",
                listed(nodes)
            );
            (text, format!("reboot --node {}", self.members(nodes).join(" --node ")))
        });
        let needs_restart = self.steps.contains(&Step::RestartPostgresql);
        let text = "When the restart is pending, restart PostgreSQL by the steps of this plan.";
        let of_postgresql = needs_restart.then(|| (text.to_owned(), "restart".to_owned()));
        let way = self.rollout.deployment.as_ref().map_or_else(|| "--online".to_owned(), |it| self.commands(it).live());
        of_patroni
            .into_iter()
            .chain(of_postgresql)
            .map(|(text, task)| (text, Some(format!("patrolint plan {task} {way}"))))
            .collect()
    }
}
