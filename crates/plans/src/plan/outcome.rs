//! What came of a plan whose steps are all done.

use std::collections::BTreeSet;

use serde::Serialize;

use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::start_state::StartState;
use patrolint_model::time::format_time;

use crate::plan::Recorded;
use crate::plan::action::Verb;
use crate::plan::condition::Aspect;
use crate::plan::titles::THEN;

/// What came of a finished plan, in sentences.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct Outcome {
    #[serde(skip)]
    goal: String,
    #[serde(skip)]
    takes_writes: bool,
    /// null: the logs do not show any.
    pub downtime: Option<String>,
    /// What differs from the time at which the plan was made.
    pub(crate) changed: Vec<String>,
    /// What still has to be done or undone.
    pub(crate) left_to_do: Vec<String>,
}

impl Outcome {
    pub(crate) fn of(recorded: &Recorded, cluster: &ClusterSnapshot) -> Self {
        let last = recorded.steps.last().map_or(&recorded.before, |(_, after)| after);
        let mut outcome = Self {
            goal: recorded.goal.clone(),
            takes_writes: last.contains(&Aspect::Writes.is("", "yes")),
            downtime: None,
            changed: Vec::new(),
            left_to_do: Vec::new(),
        };
        if let Some(start) = &recorded.start {
            let now = StartState::of(cluster);
            outcome.add_boots(recorded, start, cluster);
            outcome.add_differences(start, &now);
            outcome.add_archiving(cluster, start.leader != now.leader);
        }
        let last_step = recorded.rebuild.as_ref().and_then(|rebuild| rebuild.saved.as_ref()?.forward.last());
        let tasks = last_step.into_iter().flat_map(|step| &step.notes).filter(|(title, _)| *title == THEN);
        outcome.left_to_do.extend(tasks.map(|(_, text)| text.clone()));
        outcome
    }

    pub(crate) fn headline(&self) -> String {
        let works = if self.takes_writes { ", and the cluster works" } else { "" };
        let downtime = self.downtime.as_ref().map(|it| format!(" {it}")).unwrap_or_default();
        format!("The plan to {} is finished{works}.{downtime}", self.goal)
    }

    fn add_boots(&mut self, recorded: &Recorded, start: &StartState, cluster: &ClusterSnapshot) {
        for name in start.members.keys() {
            let is_planned =
                recorded.steps.iter().any(|(action, _)| action.verb == Verb::Reboot && action.subject == *name);
            match cluster.booted_at(name).zip(start.time) {
                Some((booted, began)) if began < booted => {
                    self.changed.push(format!("{name} was rebooted at {}.", format_time(booted as f64)))
                }
                Some(_) if is_planned => {
                    self.left_to_do.push(format!("PostgreSQL runs on {name}, but its host has not been rebooted."))
                }
                _ => {}
            }
        }
    }

    fn add_differences(&mut self, start: &StartState, now: &StartState) {
        let mut compare = |what: &str, old: Option<&String>, new: Option<&String>| {
            let [old, new] = [old, new].map(|value| value.map_or("none", String::as_str));
            self.changed.extend((old != new).then(|| format!("{what} is {new} (was {old}).")));
        };
        compare("The leader", start.leader.as_ref(), now.leader.as_ref());
        for (name, new) in &now.members {
            let Some(old) = start.members.get(name) else { continue };
            for (program, old, new) in
                [("Patroni", &old.patroni, &new.patroni), ("PostgreSQL", &old.postgres, &new.postgres)]
            {
                if old.is_some() && new.is_some() {
                    compare(&format!("{program} on {name}"), old.as_ref(), new.as_ref());
                }
            }
            let tags = new.tags.iter().filter(|tag| !old.tags.contains(tag));
            self.left_to_do.extend(tags.map(|tag| format!("{name} still has the tag {tag}.")));
        }
        for name in BTreeSet::from_iter(start.settings.keys().chain(now.settings.keys())) {
            compare(name, start.settings.get(name), now.settings.get(name));
        }
        for (one, other, verb) in [(now, start, "joined"), (start, now, "left")] {
            // The keys of a stopped cluster expire.
            let names = one.members.keys().filter(|name| now.leader.is_some() && !other.members.contains_key(*name));
            self.changed.extend(names.map(|name| format!("{name} has {verb} the cluster.")));
        }
    }

    /// A promotion writes a history file, so a new leader has something to archive at once.
    fn add_archiving(&mut self, cluster: &ClusterSnapshot, has_new_leader: bool) {
        let Some((leader, probe)) = cluster.leader().and_then(|leader| cluster.probes.sql.get_key_value(leader)) else {
            return;
        };
        let is_failing = probe.field("archiver", "is_failing") == true;
        let backlog = probe.field("archive_backlog", "ready").as_u64();
        if is_failing {
            self.left_to_do.push(format!("Archiving fails on {leader}. Read its PostgreSQL log."));
        } else if has_new_leader && backlog == Some(0) && probe.field("archiver", "archived").as_u64() > Some(0) {
            self.changed.push(format!("{leader} archives now."));
        }
    }
}
