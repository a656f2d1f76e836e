//! The settings of a member when its logs end: the changes that are in force, and those that still wait for a restart.
//!
//! Patroni and PostgreSQL both name every such setting again at each reload, so a reload without that line ends the wait, too.
//! Source: patroni/postgresql/config.py, `reload_config` and `effective_configuration`, 4.0.5.

use std::collections::{BTreeMap, BTreeSet};

use patrolint_formats::log::stamp::SECOND;
use patrolint_logs::timeline::LogEvent;
use patrolint_logs::timing::SAME_STEP;

/// The last line that names each setting, as its time and its event.
type Waiting<'e> = BTreeMap<&'e str, (i64, usize)>;

#[derive(Default)]
struct Member<'e> {
    by_patroni: Waiting<'e>,
    by_postgres: Waiting<'e>,
    /// Patroni started the member with the primary's higher value.
    kept_at_start: Waiting<'e>,
    last_postgres_reload: Option<i64>,
}

/// The last change of each setting on each member.
pub(crate) fn in_force(events: &[LogEvent]) -> BTreeSet<usize> {
    let mut changes =
        Vec::from_iter(events.iter().zip(0..).filter(|(it, _)| it.id == Some("postgres.parameter_changed")));
    changes.sort_by_key(|(it, _)| it.last_micros());
    let last =
        BTreeMap::from_iter(changes.into_iter().map(|(it, index)| ((it.writer(), it.field("parameter")), index)));
    last.into_values().collect()
}

/// One event for each member and setting that waits.
pub(crate) fn pending(events: &[LogEvent]) -> BTreeSet<usize> {
    let mut in_order =
        Vec::from_iter(events.iter().zip(0..).map(|(it, index)| (it.span().map_or(0, |it| it.1), index)));
    in_order.sort_unstable();
    let mut members: BTreeMap<Option<&str>, Member<'_>> = BTreeMap::new();
    for (time, index) in in_order {
        members.entry(events[index].writer()).or_default().take(&events[index], (time, index));
    }
    // The order of the restarts matters for these, so only the line that shows this counts.
    let kept: BTreeSet<&str> = members.values().flat_map(|it| it.kept_at_start.keys().copied()).collect();
    let mut found = BTreeSet::new();
    for Member { mut by_patroni, mut by_postgres, kept_at_start, last_postgres_reload } in members.into_values() {
        // Patroni cannot know whether postgresql.auto.conf overrides the new value, but its line has both values.
        by_patroni.retain(|name, (time, _)| by_postgres.contains_key(name) || last_postgres_reload < Some(*time));
        by_postgres.append(&mut by_patroni);
        by_postgres.retain(|name, _| !kept.contains(name));
        found.extend(by_postgres.into_values().chain(kept_at_start.into_values()).map(|(_, index)| index));
    }
    found
}

impl<'e> Member<'e> {
    fn take(&mut self, event: &'e LogEvent, line @ (time, _): (i64, usize)) {
        let end_earlier = |waiting: &mut Waiting<'e>| waiting.retain(|_, (since, _)| time - *since <= SAME_STEP);
        match (event.id.unwrap_or_default(), event.field("parameter")) {
            ("patroni.parameter_needs_restart", Some(name)) => _ = self.by_patroni.insert(name, line),
            // Patroni removes these from the file of a promoted standby, where they have no effect. It restarts a standby by itself.
            ("postgres.restart_needed", Some(name)) if name.starts_with("recovery_target") => {}
            ("postgres.restart_needed", Some(name)) => _ = self.by_postgres.insert(name, line),
            ("patroni.parameter_from_controldata", Some(name)) => _ = self.kept_at_start.insert(name, line),
            // It was set back to the running value.
            ("patroni.parameter_changed", Some(name)) => {
                self.by_patroni.remove(name);
                self.kept_at_start.remove(name);
            }
            ("patroni.reloading_postgres" | "patroni.parameters_unchanged", _) => {
                end_earlier(&mut self.by_patroni);
                self.kept_at_start.retain(|name, _| self.by_patroni.contains_key(name));
            }
            ("postgres.reloading", _) => {
                self.by_postgres.retain(|_, (since, _)| time - *since < SECOND);
                self.last_postgres_reload = Some(time);
            }
            (
                id @ ("patroni.postmaster_started"
                | "postgres.starting"
                | "postgres.ready_read_only"
                | "postgres.shutdown_requested"),
                _,
            ) => {
                self.by_patroni.clear();
                self.by_postgres.clear();
                if id == "patroni.postmaster_started" {
                    end_earlier(&mut self.kept_at_start);
                }
            }
            _ => {}
        }
    }
}
