//! Which timeline and which backup lead to the target of a restore, and how far the archived WAL reaches from there.
//!
//! Source: PostgreSQL, src/backend/access/transam/xlogrecovery.c, `XLogFileReadAnyTLI`, 18.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use patrolint_evidence::backups::HistoryLine;
use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_formats::backups::{ArchiveListing, Backup, Catalog, SegmentName};
use patrolint_model::truth::Truth;

use crate::restore::target::RestoreTarget;

/// The timelines of a cluster and the backups on them.
pub(crate) struct Timelines<'a> {
    catalog: &'a Catalog,
    /// The one that the cluster is on.
    pub current: u32,
    forks: BTreeMap<u32, Fork>,
    /// When each began, in seconds since 1970.
    began_at: BTreeMap<u32, f64>,
}

/// Where a timeline branches off.
#[derive(Clone, Copy)]
struct Fork {
    parent: u32,
    lsn: u64,
    /// Whether a restore has made it, and has left the parent's later WAL behind.
    is_restore: bool,
    /// The time that this restore went back to.
    target_time: Option<f64>,
}

/// The first segment on the way from a backup that is not in the archive.
pub(crate) struct WalEnd {
    /// Its name.
    pub segment: String,
    /// Its first position.
    pub lsn: u64,
    /// When the segment before it was archived, in seconds since 1970.
    pub archived_at: Option<u64>,
    /// Whether the archive has later segments.
    pub is_gap: bool,
}

impl<'a> Timelines<'a> {
    /// `history` is Patroni's, and `running` the timeline of the leader.
    pub fn of(catalog: &'a Catalog, history: &[HistoryLine], running: Option<u32>) -> Self {
        let listings = || catalog.archives.iter().filter_map(|archive| archive.listing.as_ref());
        let last_written = listings().flat_map(|it| &it.runs).max_by_key(|run| (run.archived_at, &run.last));
        let last_written = last_written.and_then(|run| Some(SegmentName::of(&run.last)?.timeline));
        let of_backups = catalog.backups.iter().filter_map(|backup| backup.timeline);
        let highest = of_backups.chain(catalog.archive_timeline).chain(history.last().map(|it| it.timeline + 1)).max();
        let current = running.or(last_written).or(highest).unwrap_or(1);
        let mut timelines = Self { catalog, current, forks: BTreeMap::new(), began_at: BTreeMap::new() };
        if history.last().is_some_and(|last| last.timeline < current) {
            timelines.add(current, history);
        }
        for listing in listings() {
            for (timeline, text) in &listing.histories {
                timelines.add(*timeline, &Vec::from_iter(text.lines().filter_map(HistoryLine::of_file)));
            }
            for (timeline, archived_at) in &listing.history_files {
                timelines.began_at.entry(*timeline).or_insert(*archived_at as f64);
            }
        }
        timelines
    }

    fn add(&mut self, timeline: u32, history: &[HistoryLine]) {
        let children = history.iter().skip(1).map(|line| line.timeline).chain([timeline]);
        for (line, child) in history.iter().zip(children).filter(|(line, child)| line.timeline < *child) {
            let HistoryLine { is_restore, target_time, .. } = *line;
            self.forks.insert(child, Fork { parent: line.timeline, lsn: line.lsn, is_restore, target_time });
            self.began_at.extend(line.ended_at.map(|time| (child, time)));
        }
    }

    /// The newest timeline that passes through the cluster's state at this time; `None`: the input does not show which one does.
    ///
    /// A promotion cuts the old timeline off in the middle of a segment that only the new one archives, so the newest is the best.
    pub fn at(&self, seconds: f64) -> Option<u32> {
        let own = BTreeSet::from_iter(self.path(self.current).map(|(_, fork)| fork.parent));
        let is_abandoning = |fork: &Fork| fork.is_restore && fork.target_time.is_none_or(|target| target < seconds);
        let abandoning = self.forks.iter().filter(|(_, fork)| is_abandoning(fork));
        let has_begun = BTreeMap::from_iter(abandoning.map(|(child, _)| (*child, self.had_begun(*child, seconds))));
        // The numbers come from the input, so only so many are tried.
        for timeline in (1..=self.current).rev().take(10_000) {
            let is_aside = timeline != self.current && !own.contains(&timeline);
            if is_aside && self.was_written_after(timeline, seconds) == Truth::No {
                continue;
            }
            let begun = || self.path(timeline).filter_map(|(child, _)| has_begun.get(&child).copied());
            if begun().all(|it| it != Truth::No) {
                let is_known = begun().all(|it| it == Truth::Yes) && (!is_aside || self.forks.contains_key(&timeline));
                return is_known.then_some(timeline);
            }
        }
        None
    }

    fn had_begun(&self, timeline: u32, seconds: f64) -> Truth {
        let backups = self.catalog.backups.iter().filter_map(|it| Some((it.timeline?, it.finished_at as f64)));
        let mut moments = backups.chain(self.began_at.iter().map(|(number, time)| (*number, *time)));
        let is_shown = moments.clone().any(|(number, time)| timeline <= number && time <= seconds);
        let is_later = self.began_at.contains_key(&timeline) && !is_shown;
        Truth::of(is_shown, is_later || moments.any(|(number, time)| number < timeline && seconds < time))
    }

    fn was_written_after(&self, timeline: u32, seconds: f64) -> Truth {
        let listings = Vec::from_iter(self.catalog.archives.iter().filter_map(|archive| archive.listing.as_ref()));
        let mut runs = listings.iter().flat_map(|listing| &listing.runs);
        let is_own = |name: &str| SegmentName::of(name).is_some_and(|it| it.timeline == timeline);
        let is_shown = runs.any(|run| is_own(&run.last) && seconds < run.archived_at as f64);
        Truth::of(is_shown, !is_shown && !listings.is_empty())
    }

    /// This timeline and its ancestors, each with its fork.
    fn path(&self, timeline: u32) -> impl Iterator<Item = (u32, Fork)> {
        let with_fork = |timeline: u32| Some((timeline, *self.forks.get(&timeline)?));
        std::iter::successors(with_fork(timeline), move |(_, fork)| with_fork(fork.parent))
    }

    /// Whether recovery from this backup can follow this timeline.
    pub fn leads_to(&self, backup: &Backup, timeline: u32) -> Truth {
        let Some(own) = backup.timeline else { return Truth::Unknown };
        let oldest = self.path(timeline).last().map_or(timeline, |(_, fork)| fork.parent);
        // A restore that stops before a fork still names the later timeline as its parent, so every fork on the way counts.
        let forks = Vec::from_iter(self.path(timeline).map(|(_, fork)| fork).filter(|fork| own <= fork.parent));
        let precedes = |fork: &Fork| match (backup.stop_lsn, fork.target_time) {
            (Some(stop), _) => Some(stop <= fork.lsn),
            (None, Some(time)) => Some((backup.finished_at as f64) < time),
            (None, None) => (!fork.is_restore).then_some(true),
        };
        match forks.last() {
            _ if own == timeline => Truth::Yes,
            Some(last) if last.parent == own => Truth::of(
                forks.iter().all(|fork| precedes(fork) == Some(true)),
                forks.iter().any(|fork| precedes(fork) == Some(false)),
            ),
            _ => Truth::of(false, oldest < own),
        }
    }

    /// The backups that can lead to this timeline and whose first segment has not expired, the oldest first.
    pub fn backups_for(&self, timeline: u32) -> impl Iterator<Item = &'a Backup> {
        self.catalog.backups.iter().filter(move |backup| {
            let archive = self.catalog.archives.iter().find(|it| Some(it.repository) == backup.repository);
            let first = archive.and_then(|archive| archive.first.as_ref()).zip(backup.first_segment.as_ref());
            self.leads_to(backup, timeline) != Truth::No && first.is_none_or(|(kept, needed)| kept <= needed)
        })
    }

    /// The earliest time that the cluster can be restored to.
    pub fn earliest(&self) -> Option<RestoreTarget> {
        // A list has whole seconds, so a backup is consistent only in the next one.
        self.backups_for(self.current).next().map(|backup| RestoreTarget::at(backup.finished_at as f64 + 1.0))
    }

    /// The files in the repository of this backup, if they were listed.
    pub fn listing(&self, backup: &Backup) -> Option<&'a ArchiveListing> {
        self.catalog.archives.iter().find(|it| Some(it.repository) == backup.repository)?.listing.as_ref()
    }

    /// Follows the listed WAL from a backup along a timeline; `None`: the input does not show the way.
    pub fn wal_end(&self, backup: &Backup, timeline: u32) -> Option<WalEnd> {
        let (listing, bytes) = (self.listing(backup)?, segment_bytes(backup)?);
        if self.leads_to(backup, timeline) != Truth::Yes {
            return None;
        }
        // A segment with a fork is read from the newer timeline, which thus hides the later forks of its ancestors.
        let forks = || self.path(timeline).map(|(child, fork)| (child, fork.lsn - fork.lsn % bytes));
        let mut starts: BTreeMap<u64, u32> = BTreeMap::new();
        for (child, start) in forks() {
            if starts.first_key_value().is_none_or(|(earliest, _)| start < *earliest) {
                starts.insert(start, child);
            }
        }
        let timeline_at = |lsn: u64| starts.range(..=lsn).next_back().map(|(_, child)| *child).or(backup.timeline);
        let stops = BTreeSet::from_iter(forks().map(|(_, start)| start));
        let mut runs: BTreeMap<u32, Vec<(Range<u64>, u64)>> = BTreeMap::new();
        for run in &listing.runs {
            let Some((first, last)) = SegmentName::of(&run.first).zip(SegmentName::of(&run.last)) else { continue };
            let range = first.start(bytes)..last.start(bytes).saturating_add(bytes);
            runs.entry(first.timeline).or_default().push((range, run.archived_at));
        }
        let run_at = |lsn: u64| runs.get(&timeline_at(lsn)?)?.iter().find(|(range, _)| range.contains(&lsn));
        let (mut lsn, mut archived_at) = (SegmentName::of(backup.first_segment.as_ref()?)?.start(bytes), None);
        while let Some((range, time)) = run_at(lsn) {
            lsn = stops.range(lsn + 1..).next().map_or(range.end, |stop| range.end.min(*stop));
            archived_at = (lsn == range.end).then_some(*time);
        }
        let is_later = |own: u32, range: &Range<u64>| lsn < range.start && Some(own) == timeline_at(range.start);
        let is_gap = runs.iter().any(|(own, runs)| runs.iter().any(|(range, _)| is_later(*own, range)));
        let segment = format!("{:08X}{:08X}{:08X}", timeline_at(lsn)?, lsn >> 32, (lsn & 0xFFFF_FFFF) / bytes);
        Some(WalEnd { segment, lsn, archived_at, is_gap })
    }
}

/// The size of a segment, which the name of a backup's first one shows. The default comes first, because others can fit, too.
pub(crate) fn segment_bytes(backup: &Backup) -> Option<u64> {
    let (name, lsn) = (SegmentName::of(backup.first_segment.as_ref()?)?, backup.start_lsn?);
    [24].into_iter().chain(20..=30).map(|bits| 1 << bits).find(|bytes| name.start(*bytes) == lsn - lsn % bytes)
}

/// The earliest time that the backups of this cluster reach, in seconds since 1970.
pub fn restorable_since(cluster: &ClusterSnapshot) -> Option<f64> {
    let catalog = cluster.listed_backups(None)?.catalog;
    let is_foreign =
        cluster.system_id().is_some_and(|own| !catalog.system_ids.is_empty() && !catalog.system_ids.contains(own));
    Timelines::of(&catalog, &cluster.timeline_history(), cluster.leader_timeline())
        .earliest()
        .filter(|_| !is_foreign)?
        .seconds()
}
