//! The track of the synchronous standbys, as the leaders have set them.

use patrolint_formats::log::Stamp;
use patrolint_model::syntax::python;

use crate::message::shown::Step;
use crate::timeline::LogEvent;

/// The synchronous standbys.
#[derive(Clone, Debug, PartialEq)]
pub struct Sync {
    /// Their names; `*` stands for any.
    pub standbys: Vec<String>,
    /// `quorum` in `/sync`, in quorum mode.
    pub quorum: Option<i128>,
    /// Since when they have been the same.
    pub since: Option<Stamp>,
}

/// The index of each line that sets the standbys, with them. A new leader has none yet.
pub fn changes(events: &[LogEvent]) -> Vec<(usize, Option<Sync>)> {
    let mut found = Vec::<(usize, Option<Sync>)>::new();
    for (index, event) in events.iter().enumerate() {
        match event.id.unwrap_or_default() {
            "patroni.sync_assigning" | "patroni.sync_assigned" | "patroni.sync_reduced" | "patroni.quorum_set" => {
                let standbys = names(event.field("standbys"));
                let same = found.last().and_then(|(_, sync)| sync.as_ref()).filter(|it| it.standbys == standbys);
                let since = same.map_or(event.time, |it| it.since);
                found.push((
                    index,
                    Some(Sync { standbys, quorum: event.field("quorum").and_then(python::decimal), since }),
                ));
            }
            id if id == "patroni.initialized" || event.is_step(Step::Promotes) => found.push((index, None)),
            _ => {}
        }
    }
    found
}

/// Reads `['pg2', 'pg3']` or `pg2, pg3`.
pub fn names(list: Option<&str>) -> Vec<String> {
    let names = list.unwrap_or_default().split(',').map(|name| name.trim_matches(['[', ']', '\'', ' ', '"', '{', '}']));
    names.filter(|name| !matches!(*name, "" | "None")).map(str::to_owned).collect()
}
