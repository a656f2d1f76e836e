//! Installing another version of Patroni, or another minor version of PostgreSQL.

use std::cmp::Ordering;

use patrolint_decision::simulation::node::Node;
use patrolint_model::postgresql::treatment::newest_supported_major;
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::version::PatroniVersion;

use crate::maintenance::recipe::Planned;
use crate::maintenance::rehearsal::Rehearsal;
use crate::plan::Plan;
use crate::plan::action::{Action, Verb};
use crate::plan::step::{Obstacle, Step};

impl Rehearsal {
    /// Installs a release of Patroni on every running member that has another one.
    pub(crate) fn install_patroni(&mut self, target: PatroniVersion) -> Planned {
        self.need_support(target)?;
        let unknown = self.in_order(|node| node.runs() && self.facts.without_release.contains(&node.name));
        if !unknown.is_empty() {
            return Err(Obstacle::UnknownRelease(unknown));
        }
        // Whichever PostgreSQL runs, the target is no worse for it than the present release, unless it supports fewer majors.
        let loses_support = |node: &Node| {
            let present = newest_supported_major(node.release.judged_as());
            node.runs() && newest_supported_major(target).is_some_and(|major| Some(major) < present)
        };
        if self.postgres_versions().is_empty() && self.usual().nodes().iter().any(loses_support) {
            return Err(Obstacle::UnknownPostgres);
        }
        let (differs, release) = (|node: &Node| node.runs() && node.release != target, target.to_string());
        let in_place = self.in_order(differs).iter().map(|name| Verb::UpgradePatroni.with(name, &release)).collect();
        self.either(|it| it.roll(differs, Verb::UpgradePatroni, &release), |it| it.while_paused(in_place))
    }

    /// Installs a minor version of PostgreSQL on every running member that has another one.
    pub(crate) fn install_postgres(&mut self, text: &str) -> Planned {
        let target: PostgresVersion = text.parse().map_err(|_| Obstacle::OtherMajor)?;
        self.need_same_major(target)?;
        if self.postgres_versions().is_empty() {
            return Err(Obstacle::UnknownPostgres);
        }
        let names = self.in_order(|node| node.runs() && self.postgres_of(node) != Some(target));
        let differs = |node: &Node| names.contains(&node.name) && node.upkeep.server_version != Some(target.number());
        self.roll(differs, Verb::UpgradePostgres, text)
    }

    /// Refuses the steps of a saved plan if the input contradicts the versions that the plan was made for.
    pub(crate) fn need_fitting_versions(&self, actions: &[Action]) -> Planned {
        actions.iter().try_for_each(|action| match action.verb {
            Verb::UpgradePatroni => action.value.parse().map_or(Ok(()), |target| self.need_support(target)),
            Verb::UpgradePostgres => action.value.parse().map_or(Ok(()), |target| self.need_same_major(target)),
            _ => Ok(()),
        })
    }

    /// The version that an action replaces, if it installs one and the present one is known.
    pub(crate) fn replaced_version(&self, action: &Action) -> Option<String> {
        let node = &self.usual().nodes()[self.usual().index(&action.subject)?];
        match action.verb {
            Verb::UpgradePatroni => Some(node.release.to_string()),
            Verb::UpgradePostgres => self.postgres_of(node)?.with_minor(),
            _ => None,
        }
    }

    fn need_support(&self, target: PatroniVersion) -> Planned {
        let Some(supported) = newest_supported_major(target) else { return Ok(()) };
        match self.postgres_versions().into_iter().max() {
            Some(running) if supported < running.major() => Err(Obstacle::UnsupportedPostgres(running)),
            _ => Ok(()),
        }
    }

    /// Streaming replication does not work between major versions.
    fn need_same_major(&self, target: PostgresVersion) -> Planned {
        let other = self.postgres_versions().into_iter().find(|it| it.major_number() != target.major_number());
        match other {
            Some(running) if target < running => Err(Obstacle::NewerMajor(running)),
            Some(_) => Err(Obstacle::OtherMajor),
            None => Ok(()),
        }
    }

    fn postgres_versions(&self) -> Vec<PostgresVersion> {
        self.usual().nodes().iter().filter_map(|node| self.postgres_of(node)).collect()
    }

    fn postgres_of(&self, node: &Node) -> Option<PostgresVersion> {
        let answered = node.upkeep.server_version.and_then(|number| PostgresVersion::of_number(number.into()));
        answered.or_else(|| self.facts.postgres.get(&node.name).copied())
    }
}

impl Plan {
    /// How the version that it installs compares with those that it replaces; `None` unless that is known and the same for all members.
    pub(crate) fn direction(&self) -> Option<Ordering> {
        if self.obstacle.is_some() {
            return None;
        }
        let installs =
            self.steps.iter().filter(|it| matches!(it.action.verb, Verb::UpgradePatroni | Verb::UpgradePostgres));
        let mut directions = installs.map(direction);
        let first = directions.next().unwrap_or(Some(Ordering::Equal));
        if directions.all(|other| other == first) { first } else { None }
    }
}

fn direction(step: &Step) -> Option<Ordering> {
    let (new, old) = (&step.action.value, step.former.as_ref()?);
    if step.action.verb == Verb::UpgradePatroni {
        Some(new.parse::<PatroniVersion>().ok()?.cmp(&old.parse().ok()?))
    } else {
        Some(new.parse::<PostgresVersion>().ok()?.cmp(&old.parse().ok()?))
    }
}
