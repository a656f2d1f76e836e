//! The backups of a cluster, and the history of its timelines.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::Value;

use patrolint_formats::backups::{Catalog, integer};
use patrolint_formats::forms::psql;
use patrolint_model::syntax::tree::Node;
use patrolint_model::typed_time::recorded_seconds;

use crate::member_states::StateKey;
use crate::snapshot::ClusterSnapshot;

/// The backups of one stanza or prefix, and where the list comes from.
pub struct ListedBackups<'a> {
    /// The backups and the archived WAL.
    pub catalog: Catalog,
    /// Whether WAL-G made the list, and not pgBackRest.
    pub is_walg: bool,
    /// The facts of its probe.
    pub source: &'a Value,
}

/// The end of one timeline.
#[derive(Clone, Debug)]
pub struct HistoryLine {
    /// The timeline.
    pub timeline: u32,
    /// Where the next one branches off.
    pub lsn: u64,
    /// Whether a restore to an earlier point made that one, and not a promotion at the end of the WAL.
    pub is_restore: bool,
    /// The time that this restore went back to, in seconds since 1970.
    pub target_time: Option<f64>,
    /// When the next one began, in seconds since 1970.
    pub ended_at: Option<f64>,
}

impl ClusterSnapshot {
    /// Its system identifier: from the DCS, or else from the data directories if they agree.
    pub fn system_id(&self) -> Option<&str> {
        let stored = self.dcs.as_ref().and_then(|dcs| Some(dcs.keys.get("initialize")?.value.0.as_str()));
        let of_hosts = self.probes.hosts.values().filter_map(|host| host.field("rebuild", "system_id").as_str());
        let of_hosts = BTreeSet::from_iter(of_hosts);
        stored.filter(|it| !it.is_empty()).or(of_hosts.first().filter(|_| of_hosts.len() == 1).copied())
    }

    /// The list of backups that fits best: one of this cluster, and then one that was read on this member's host.
    pub fn listed_backups(&self, member: Option<&str>) -> Option<ListedBackups<'_>> {
        let lists = ["pgbackrest", "walg"].into_iter().flat_map(|kind| {
            self.probes.tools_of(kind).flat_map(move |source| {
                let catalogs = Vec::<Catalog>::deserialize(&source["catalogs"]).unwrap_or_default();
                catalogs.into_iter().map(move |catalog| ListedBackups { catalog, is_walg: kind == "walg", source })
            })
        });
        lists.max_by_key(|ListedBackups { catalog, source, .. }| {
            let is_own = self.system_id().is_some_and(|id| catalog.system_ids.contains(id));
            let is_named = catalog.name.as_ref() == Some(&self.scope);
            (is_own, is_named, source["member"].as_str() == member, catalog.newest.as_ref().map(|it| it.finished_at))
        })
    }

    /// The timeline of the leader.
    pub fn leader_timeline(&self) -> Option<u32> {
        let leader = self.leader()?;
        let stated = [self.own_answer(leader), self.member_key(leader)].into_iter().flatten();
        stated.filter_map(|it| integer(it.get("timeline")?)?.try_into().ok()).next()
    }

    /// The key `/history`.
    pub fn timeline_history(&self) -> Vec<HistoryLine> {
        let lines = self.key_json(StateKey::History).and_then(Node::as_sequence).unwrap_or_default();
        lines.iter().filter_map(|line| HistoryLine::of_key(line.as_sequence()?)).collect()
    }
}

impl HistoryLine {
    /// Reads a line of a history file.
    pub fn of_file(line: &str) -> Option<Self> {
        let mut fields = line.splitn(3, '\t');
        Some(Self::new(fields.next()?.parse().ok()?, psql::lsn(fields.next()?)?.try_into().ok()?, fields.next()?, None))
    }

    fn of_key(fields: &[Node]) -> Option<Self> {
        let [timeline, lsn, reason, rest @ ..] = fields else { return None };
        let timeline = u32::try_from(integer(timeline)?).ok().filter(|it| *it < u32::MAX)?;
        Some(Self::new(timeline, integer(lsn)?, reason.as_str()?, rest.first().and_then(Node::as_str)))
    }

    /// Source: PostgreSQL, src/backend/access/transam/xlogrecovery.c, `getRecoveryStopReason`, 18.
    fn new(timeline: u32, lsn: u64, reason: &str, ended_at: Option<&str>) -> Self {
        let seconds = |text: &str| recorded_seconds(text.trim());
        Self {
            timeline,
            lsn,
            is_restore: reason.trim() != "no recovery target specified",
            target_time: reason.split_once(' ').and_then(|(_, time)| seconds(time)),
            ended_at: ended_at.and_then(seconds),
        }
    }
}
