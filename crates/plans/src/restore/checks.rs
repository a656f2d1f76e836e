//! Chooses the member, the timeline and the backup of a restore, and checks them.

use patrolint_answer::claims::Claims;
use patrolint_answer::phrase::size;
use patrolint_evidence::backups::ListedBackups;
use patrolint_evidence::procedure_facts::last_leader;
use patrolint_formats::backups::{Backup, SegmentName, integer};
use patrolint_model::claim::Claim;
use patrolint_model::severity::Severity;
use patrolint_model::time::human_duration;
use patrolint_model::truth::Truth;

use crate::rebuild::checks::{RebuildContext, texts};
use crate::rebuild::facts::Archiver;
use crate::rebuild::request::RestoreRequest;
use crate::rebuild::{Rebuild, RebuildWork, Restore};
use crate::restore::recovery::{Timelines, segment_bytes};
use crate::restore::target::RestoreTarget;
use patrolint_model::claim::Claim::{Members, Programs, Repository, Space, Wal};

/// The rule that reports the backups of another cluster. Accepting it allows a restore from them.
const OTHER_CLUSTER: &str = "PTL785";

const LIST_BACKUPS: &str = "plan on a member's host or with --ssh, or add the output of pgbackrest info --output=json \
                            or wal-g backup-list --json --detail";

/// One way to carry out a request.
struct RestoreCheck<'a> {
    context: &'a RebuildContext<'a>,
    request: &'a RestoreRequest,
    member: &'a str,
    /// Whether the leader runs, and its archiver does not fail.
    is_archiving: bool,
    checks: Claims,
}

impl RebuildContext<'_> {
    /// The plan with the fewest blockers. It overwrites a replica if it can, so that the leader's data stay as they are.
    pub(crate) fn restore(&self, request: &RestoreRequest) -> Option<(Rebuild, Claims)> {
        let leader = request.leader.as_deref().or_else(|| last_leader(self.cluster()));
        let leader = leader.filter(|name| self.members().any(|member| member == name));
        let candidates = self.members().filter(|name| request.candidate.as_ref().is_none_or(|it| it == *name));
        let mut plans = Vec::from_iter(candidates.map(|member| self.restore_on(member, leader, request)));
        plans.sort_by_key(|(rebuild, checks)| {
            let blockers = checks.problems(Severity::Error).count();
            (blockers, Some(rebuild.member.as_str()) == leader, checks.unread_checks().len())
        });
        let mut plans = plans.into_iter();
        let (rebuild, mut checks) = plans.next()?;
        // A member that cannot read the repository cannot archive to it after a failover, either.
        for (_, other) in plans {
            for (_, blocker) in other.problems(Severity::Error).filter(|(claim, _)| *claim == Repository) {
                if !checks.problems(Severity::Error).any(|(_, known)| known == blocker) {
                    checks.warn(Repository, blocker.message.clone(), blocker.help.clone().unwrap_or_default());
                }
            }
        }
        Some((rebuild, checks))
    }

    fn restore_on(&self, member: &str, leader: Option<&str>, request: &RestoreRequest) -> (Rebuild, Claims) {
        let cluster = self.cluster();
        let is_running = leader.is_some_and(|it| cluster.leader() == Some(it) && self.is_running(it));
        let probe = leader.and_then(|leader| cluster.probes.sql.get(leader));
        let is_failing = probe.is_some_and(|it| it.field("archiver", "is_failing") == true);
        let is_off = leader.is_some_and(|leader| self.facts.running(leader, "archive_mode") == Some("off"));
        let mut checks = Claims::default();
        checks.require(&[Repository, Claim::Backup, Wal, Programs, Space, Members]);
        let is_archiving = is_running && !is_failing && !is_off;
        let mut check = RestoreCheck { context: self, request, member, is_archiving, checks };

        let listed = cluster.listed_backups(Some(member));
        let archiver = self.facts.archiver(member, listed.as_ref());
        let has_data = |name: &&str| is_running || self.facts.host(name, "rebuild", "system_id").is_string();
        let keeper = leader.filter(has_data);
        let mut restore = Restore {
            target: request.target.clone(),
            backup: "LABEL".to_owned(),
            copies_data: keeper.is_none_or(|keeper| keeper == member),
            archives_first: matches!(archiver, Archiver::PgBackRest(_)) && keeper.is_some() && !is_failing && !is_off,
            followers: self.followers(),
            ..Restore::default()
        };
        match &listed {
            Some(listed) if listed.catalog.newest.is_none() || !listed.catalog.backups.is_empty() => {
                check.check_list(listed, &mut restore);
            }
            _ => check.lack_backups(),
        }
        check.check_cluster(is_running && !is_archiving);
        let mut checks = check.checks;
        (self.rebuild(member, leader, archiver, RebuildWork::Restore(restore), &mut checks), checks)
    }
}

impl RestoreCheck<'_> {
    fn lack_backups(&mut self) {
        self.checks.lack(Repository, "the list of backups".to_owned(), LIST_BACKUPS);
        self.leave_open(&[Claim::Backup, Wal, Programs, Space]);
    }

    fn leave_open(&mut self, claims: &[Claim]) {
        claims.iter().for_each(|claim| self.checks.unread(*claim, "no backup is chosen"));
    }

    fn check_cluster(&mut self, has_stopped_archiving: bool) {
        let cluster = self.context.cluster();
        let is_paused = cluster.global_config().is_some_and(|config| config.paused);
        if is_paused && self.context.members().any(|name| self.context.is_running(name)) {
            let message = "the cluster is paused, so PostgreSQL would keep running when Patroni stops".to_owned();
            self.checks.block(Members, message, "resume the cluster first, with the steps of patrolint plan resume");
        }
        for tables in self.context.of_leader("unlogged") {
            let (names, database) =
                (Vec::from_iter(texts(&tables["tables"])).join(", "), tables["database"].as_str().unwrap_or_default());
            let message =
                format!("unlogged tables are empty after a restore, such as {names} (in the database {database})");
            self.checks.warn(Claim::Backup, message, "dump them first if you need their rows");
        }
        if has_stopped_archiving {
            let message =
                "the leader does not archive its WAL, so its newest commits are not in the archive".to_owned();
            self.checks.warn(
                Wal,
                message,
                "repair archiving first, or copy the leader's data directory before it is rebuilt",
            );
        }
    }

    fn check_list(&mut self, listed: &ListedBackups<'_>, restore: &mut Restore) {
        let cluster = self.context.cluster();
        self.check_repository(listed);
        restore.major = listed.catalog.major;
        self.check_programs(listed.catalog.major);
        let timelines = Timelines::of(&listed.catalog, &cluster.timeline_history(), cluster.leader_timeline());
        let timeline = self.choose_timeline(&timelines);
        let Some(backup) = self.choose_backup(listed, &timelines, timeline) else {
            return self.leave_open(&[Wal, Space]);
        };
        (restore.backup, restore.repository) = (backup.name.clone(), backup.repository);
        restore.timeline = Some(timeline).filter(|it| Some(*it) != backup.timeline);
        self.check_wal(listed, &timelines, backup, timeline);
        self.check_space(backup, restore.copies_data);
    }

    fn check_repository(&mut self, ListedBackups { catalog, source, .. }: &ListedBackups<'_>) {
        let severity = if catalog.backups.is_empty() { Severity::Error } else { Severity::Warning };
        for fault in &catalog.faults {
            let message = format!("pgBackRest reports an error: {fault}");
            self.checks.add(Repository, severity, message, "run pgbackrest info for the reason");
        }
        match self.context.cluster().system_id().zip(catalog.system_ids.first()) {
            None => self.checks.unread(Repository, "the system identifiers could not be compared"),
            Some((own, other)) if !catalog.system_ids.contains(own) => {
                let message = format!("the backups have the system identifier {other}, but the cluster has {own}");
                let help = format!(
                    "use this cluster's repository; if the cluster was created anew and you want the old one back, pass --accept {OTHER_CLUSTER}"
                );
                let is_accepted = self.context.accepted.iter().any(|code| code == OTHER_CLUSTER);
                self.checks.add(
                    Repository,
                    if is_accepted { Severity::Warning } else { Severity::Error },
                    message,
                    help,
                );
            }
            Some(_) => {}
        }
        let member = self.member;
        let was_asked = self.context.facts.host(member, "rebuild", "data_dir").is_string();
        if was_asked && source["member"].as_str().is_some_and(|other| other != member) {
            let message = format!("pgbackrest info on {member} does not show the backups that another member sees");
            self.checks.block(
                Repository,
                message,
                format!("install and configure pgBackRest on {member}, and give it access to the repository"),
            );
        }
    }

    fn choose_timeline(&mut self, timelines: &Timelines<'_>) -> u32 {
        let by_time = self.request.target.seconds().map_or(Some(timelines.current), |seconds| timelines.at(seconds));
        self.request.timeline.or(by_time).unwrap_or_else(|| {
            let fact =
                "the timeline that the cluster was on at that time, because it has been restored before".to_owned();
            self.checks.lack(Claim::Backup, fact, "plan on a member's host, or name it with --timeline");
            timelines.current
        })
    }

    /// The newest backup that ends before the target. No list shows where a restore point is, so that gets the oldest.
    fn choose_backup<'a>(
        &mut self,
        listed: &ListedBackups<'_>,
        timelines: &Timelines<'a>,
        timeline: u32,
    ) -> Option<&'a Backup> {
        let (claim, target) = (Claim::Backup, &self.request.target);
        let ends_before = |backup: &&Backup| match target {
            RestoreTarget::Lsn(lsn) => backup.stop_lsn.or(backup.start_lsn).is_none_or(|stop| stop <= *lsn),
            _ => target.seconds().is_none_or(|seconds| backup.finished_at as f64 + 1.0 <= seconds),
        };
        let is_named = |backup: &&Backup| self.request.backup.as_ref().is_none_or(|name| *name == backup.name);
        let mut fitting = Vec::from_iter(timelines.backups_for(timeline).filter(is_named).filter(ends_before));
        if matches!(target, RestoreTarget::Name(_)) {
            fitting.reverse();
        }
        let has_gap = |backup: &Backup| {
            timelines.wal_end(backup, timeline).is_some_and(|end| end.is_gap && !self.passes(end.lsn, end.archived_at))
        };
        let best = fitting
            .into_iter()
            .max_by_key(|it| (!has_gap(it), timelines.leads_to(it, timeline) == Truth::Yes, !it.has_errors));
        let Some(backup) = best else {
            let message = match (&self.request.backup, timelines.earliest()) {
                _ if listed.catalog.backups.is_empty() => "the repository has no backup".to_owned(),
                (Some(name), _) => {
                    format!("there is no backup {name} that ends before the target and leads to timeline {timeline}")
                }
                (None, Some(earliest)) => format!(
                    "no backup ends before the target and leads to it. The earliest possible time is {earliest}"
                ),
                (None, None) => format!("no backup leads to timeline {timeline} with the WAL that it needs"),
            };
            self.checks.block(claim, message, "choose another target, or another repository");
            return None;
        };
        if timelines.leads_to(backup, timeline) != Truth::Yes {
            self.checks.unread(claim, format!("the history of timeline {timeline} was not read"));
        }
        match target {
            RestoreTarget::Name(_) => {
                self.checks.unread(claim, "only the recovery shows whether the restore point exists")
            }
            RestoreTarget::Lsn(_) if backup.stop_lsn.is_none() => {
                self.checks.unread(claim, "the list has no WAL positions")
            }
            _ => {}
        }
        if backup.has_errors {
            let message = format!("the backup {} has pages that failed their checksums", backup.name);
            self.checks.warn(claim, message, "check the restored data with pg_amcheck");
        }
        Some(backup)
    }

    /// Whether the target comes before a position, whose last segment was archived at this time.
    fn passes(&self, lsn: u64, archived_at: Option<u64>) -> bool {
        match &self.request.target {
            RestoreTarget::Lsn(target) => *target < lsn,
            target => target.seconds().zip(archived_at).is_some_and(|(target, time)| target < time as f64 + 1.0),
        }
    }

    fn check_wal(&mut self, listed: &ListedBackups<'_>, timelines: &Timelines<'_>, backup: &Backup, timeline: u32) {
        let (target, cluster) = (&self.request.target, self.context.cluster());
        // The first steps archive what the leader has written since the list was made.
        let can_grow = self.is_archiving && timeline == timelines.current;
        let end = timelines.wal_end(backup, timeline);
        if let Some(ahead) = target.seconds().zip(self.context.now()).map(|(it, now)| it - now).filter(|it| 1.0 < *it) {
            let message = format!("the target is {} in the future", human_duration(ahead));
            return self.checks.block(Wal, message, "check the time and its zone, or use --to latest");
        }
        if let (RestoreTarget::Lsn(lsn), Some(bytes)) = (target, segment_bytes(backup)) {
            let written = cluster.leader().and_then(|it| integer(cluster.member_key(it)?.get("xlog_location")?));
            let lasts = listed.catalog.archives.iter().filter_map(|it| SegmentName::of(it.last.as_ref()?));
            let newest = lasts.map(|it| it.start(bytes)).chain(written.filter(|_| can_grow)).max();
            // A member key is as old as one HA loop, and a restore can have left later positions behind.
            if timeline == timelines.current && newest.is_some_and(|it| it.saturating_add(bytes) <= *lsn) {
                return self.checks.block(
                    Wal,
                    format!("the WAL ends before {target}"),
                    "check the position, or use --to latest",
                );
            }
        }
        if backup.timeline.is_some_and(|own| own < timeline)
            && timelines.listing(backup).is_some_and(|it| !it.history_files.contains_key(&timeline))
        {
            let file = format!("{timeline:08X}.history");
            let help = format!("archive pg_wal/{file} of a member with pgbackrest archive-push");
            self.checks.block(
                Wal,
                format!("the archive lacks {file}, so recovery cannot follow timeline {timeline}"),
                help,
            );
        }
        let Some(end) = end else {
            let reason = if listed.is_walg {
                "check it with wal-g wal-verify integrity"
            } else {
                "plan on a member's host to list the WAL"
            };
            return self.checks.unread(Wal, reason);
        };
        let reach = end
            .archived_at
            .map(|time| format!(", which follows the WAL archived up to {}", RestoreTarget::at(time as f64)));
        let message = format!("the archive lacks the segment {}{}", end.segment, reach.unwrap_or_default());
        let help = "archive it from the pg_wal of a member that has it, or choose an earlier target";
        let has_start = backup.stop_lsn.is_none_or(|stop| stop <= end.lsn);
        match target {
            _ if has_start && self.passes(end.lsn, end.archived_at) => {}
            RestoreTarget::Name(_) if end.is_gap && has_start => self.checks.warn(Wal, message, help),
            _ if end.is_gap || !has_start => self.checks.block(Wal, message, help),
            RestoreTarget::Name(_) | RestoreTarget::Latest => {}
            _ if can_grow => {}
            _ => self.checks.block(
                Wal,
                format!("{message}, and nothing later"),
                "use --to latest, or choose an earlier target",
            ),
        }
    }

    fn check_programs(&mut self, major: Option<u8>) {
        for name in self.context.members() {
            match (self.context.facts.host(name, "binaries", "version")["major"].as_u64(), major) {
                (None, _) => self.checks.unread_host(Programs, name),
                (_, None) => self.checks.unread(Programs, "the list does not show the version of PostgreSQL"),
                (Some(own), Some(major)) if own != u64::from(major) => self.checks.block(
                    Programs,
                    format!("the backup is of PostgreSQL {major}, but {name} has the programs of {own}"),
                    format!("install PostgreSQL {major} on {name}, and set postgresql.bin_dir"),
                ),
                _ => {}
            }
        }
    }

    /// Every member gets the restored data in place of its own.
    fn check_space(&mut self, backup: &Backup, copies_data: bool) {
        let Some(needed) = backup.bytes.map(|bytes| bytes as f64) else {
            return self.checks.unread(Space, "the list does not show the size of the backup");
        };
        for name in self.context.members() {
            let Some(volumes) = self.context.volumes(name) else {
                self.checks.unread_host(Space, name);
                continue;
            };
            let (used, free) = volumes.values().fold((0.0, 0.0), |sum, it| (sum.0 + it.0, sum.1 + it.1));
            if used + free < needed {
                let message =
                    format!("the backup has {}, but {name} has space for only {}", size(needed), size(used + free));
                self.checks.block(Space, message, format!("enlarge the data volume of {name}"));
            }
            let beside = self.context.facts.host(name, "rebuild", "beside");
            let has_room = beside["is_writable"] == true && beside["free_bytes"].as_f64() >= Some(used);
            if copies_data && name == self.member && 0.0 < used && !has_room {
                let message = format!(
                    "{name} may have the only copy of the present data, and cannot write a copy of {} beside them",
                    size(used)
                );
                self.checks.block(
                    Space,
                    message,
                    "restore on a replica, and name the last leader with --leader; or make room for the copy",
                );
            }
        }
    }
}
