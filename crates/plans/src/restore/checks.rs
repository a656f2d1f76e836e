//! Chooses the member, the timeline and the backup of a restore, and checks them.

use patrolint_answer::claims::Claims;
use patrolint_answer::phrase::size;
use patrolint_evidence::backups::ListedBackups;
use patrolint_evidence::procedure_facts::last_leader;
use patrolint_formats::backups::{Backup, Catalog, SegmentName, integer};
use patrolint_model::claim::Claim;
use patrolint_model::severity::Severity;
use patrolint_model::time::human_duration;
use patrolint_model::truth::Truth;

use crate::rebuild::checks::{RebuildContext, texts};
use crate::rebuild::facts::Archiver;
use crate::rebuild::request::RestoreRequest;
use crate::rebuild::{Rebuild, RebuildWork, Restore, RestorePlace};
use crate::restore::recovery::{Timelines, segment_bytes};
use crate::restore::room::NoPlace;
use crate::restore::target::RestoreTarget;
use patrolint_model::claim::Claim::{Members, Programs, Repository, Space, Wal};

/// The rule that reports the backups of another cluster. Accepting it allows a restore from them.
const OTHER_CLUSTER: &str = "PTL785";

/// The rule that reports a backup with wrong page checksums, which pgBackRest 2.60 restores only if it is told to.
const DAMAGED_BACKUP: &str = "PTL783";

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
    /// The plan with the fewest blockers. It prefers a member that can hold a copy, and then a replica.
    pub(crate) fn restore(&self, request: &RestoreRequest) -> Option<(Rebuild, Claims)> {
        let leader = request.leader.as_deref().or_else(|| last_leader(self.cluster()));
        let leader = leader.filter(|name| self.members().any(|member| member == name));
        let candidates = self.members().filter(|name| request.candidate.as_ref().is_none_or(|it| it == *name));
        let mut plans = Vec::from_iter(candidates.map(|member| self.restore_on(member, leader, request)));
        plans.sort_by_key(|(rebuild, checks)| {
            let blockers = checks.problems(Severity::Error).count();
            let overwrites = !rebuild.restore().is_some_and(Restore::is_beside);
            (blockers, overwrites, Some(rebuild.member.as_str()) == leader, checks.unread_checks().len())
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

        let mut listed = cluster.listed_backups(Some(member));
        let later_major = listed.as_mut().and_then(|listed| go_back_to_earlier_version(&mut listed.catalog, request));
        let archiver = self.facts.archiver(member, listed.as_ref());
        let has_data = |name: &&str| is_running || self.facts.host(name, "rebuild", "system_id").is_string();
        let keeper = leader.filter(has_data);
        let mut restore = Restore {
            target: request.target.clone(),
            backup: "LABEL".to_owned(),
            copies_data: keeper.is_none_or(|keeper| keeper == member),
            archives_first: matches!(archiver, Archiver::PgBackRest(_)) && keeper.is_some() && !is_failing && !is_off,
            followers: self.followers(),
            present_timeline: cluster.leader_timeline().filter(|_| is_running),
            is_of_earlier_version: later_major.is_some(),
            patroni_roles: self.patroni_roles(member),
            is_subscriber: probe.is_some_and(|it| it.field("subscriptions", "enabled").as_u64() > Some(0)),
            ..Restore::default()
        };
        match &listed {
            Some(listed) if listed.catalog.newest.is_none() || !listed.catalog.backups.is_empty() => {
                check.check_list(listed, later_major, &mut restore);
            }
            _ => check.lack_backups(),
        }
        check.choose_places(&mut restore, keeper, is_running, archiver == Archiver::WalG);
        check.check_cluster(&restore, is_running && !is_archiving);
        let mut checks = check.checks;
        (self.rebuild(member, leader, archiver, RebuildWork::Restore(restore), &mut checks), checks)
    }

    fn patroni_roles(&self, member: &str) -> Vec<String> {
        let name_of = |role| self.facts.configured(member, &["authentication", role, "username"]);
        ["superuser", "replication", "rewind"].into_iter().filter_map(name_of).map(str::to_owned).collect()
    }
}

/// Replaces the catalog with that of a version before a major upgrade, if only that one has the requested backup.
/// Returns the major version of the later one.
fn go_back_to_earlier_version(catalog: &mut Catalog, request: &RestoreRequest) -> Option<u8> {
    let fits = |backup: &Backup| match (&request.backup, request.target.seconds()) {
        (Some(name), _) => *name == backup.name,
        (None, Some(seconds)) => (backup.finished_at as f64) < seconds,
        (None, None) => false,
    };
    if catalog.backups.iter().any(fits) {
        return None;
    }
    let index = catalog.earlier.iter().rposition(|earlier| earlier.backups.iter().any(fits))?;
    let major = catalog.major?;
    *catalog = catalog.earlier.swap_remove(index);
    Some(major)
}

impl RestoreCheck<'_> {
    fn lack_backups(&mut self) {
        self.checks.lack(Repository, "the list of backups".to_owned(), LIST_BACKUPS);
        self.leave_open(&[Claim::Backup, Wal, Programs, Space]);
    }

    fn leave_open(&mut self, claims: &[Claim]) {
        claims.iter().for_each(|claim| self.checks.unread(*claim, "no backup is chosen"));
    }

    /// `keeper` is the former leader, if it has the present data.
    fn choose_places(&mut self, restore: &mut Restore, keeper: Option<&str>, is_running: bool, is_walg: bool) {
        let (context, member) = (self.context, self.member);
        let no_copy = context.lacks_place_for_copy(member, restore.bytes, is_walg);
        restore.place = match no_copy {
            _ if !is_running => RestorePlace::ClusterIsDown,
            None => RestorePlace::Beside,
            Some(NoPlace { reason, help }) => {
                self.checks.warn(Space, format!("there is no place for a copy, because {reason}"), help);
                RestorePlace::NoPlaceForCopy
            }
        };
        let has_data = context.volumes(member).is_some_and(|all| all.values().any(|(used, _)| 0.0 < *used));
        let must_set_aside = restore.copies_data && !restore.is_beside() && has_data;
        if must_set_aside
            && let Some(NoPlace { reason, help }) = context.lacks_place_for_old_data(member, restore.bytes)
        {
            let message = format!(
                "{member} may have the only copy of the present data, and cannot set them aside, because {reason}"
            );
            self.checks.block(
                Space,
                message,
                format!("restore on a replica, and name the last leader with --leader; or {help}"),
            );
        }
        restore.leader_has_room =
            keeper.is_some_and(|name| context.lacks_place_for_old_data(name, restore.bytes).is_none());
    }

    fn check_cluster(&mut self, restore: &Restore, has_stopped_archiving: bool) {
        let cluster = self.context.cluster();
        if restore.is_subscriber {
            let message = "the cluster is a subscriber. After a cutover, it misses for good the changes that it has received since the target".to_owned();
            self.checks.warn(Claim::Backup, message, "copy the subscribed tables again afterwards");
        }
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

    /// `later_major` is the version of the stanza, if the list is that of an earlier one.
    fn check_list(&mut self, listed: &ListedBackups<'_>, later_major: Option<u8>, restore: &mut Restore) {
        let cluster = self.context.cluster();
        let installed = self.context.facts.host(self.member, "binaries", "version")["major"].as_u64();
        restore.major = listed.catalog.major.or_else(|| installed?.try_into().ok());
        if restore.major.is_none() {
            let fact = "the version of PostgreSQL in the backup".to_owned();
            self.checks.lack(Programs, fact, "use --ssh, or add the output of wal-g backup-list --json --detail");
        }
        self.check_programs(listed.catalog.major, later_major);
        // pg_upgrade makes a new system identifier, and begins the timelines again.
        let timelines = if later_major.is_some() {
            self.is_archiving = false;
            Timelines::of(&listed.catalog, &[], None)
        } else {
            self.check_repository(listed);
            Timelines::of(&listed.catalog, &cluster.timeline_history(), cluster.leader_timeline())
        };
        let timeline = self.choose_timeline(&timelines);
        let Some(backup) = self.choose_backup(listed, &timelines, timeline) else {
            return self.leave_open(&[Wal, Space]);
        };
        (restore.backup, restore.repository) = (backup.name.clone(), backup.repository);
        restore.timeline = Some(timeline).filter(|it| Some(*it) != backup.timeline);
        (restore.last_timeline, restore.bytes) = (Some(timeline), backup.bytes);
        restore.accepts_damage = backup.has_errors;
        self.check_wal(listed, &timelines, backup, timeline);
        self.check_space(backup);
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
            if self.context.accepted.iter().any(|code| code == DAMAGED_BACKUP) {
                self.checks.warn(claim, message, "check the restored data with pg_amcheck");
            } else {
                let help =
                    format!("choose another one with --backup, or pass --accept {DAMAGED_BACKUP} to restore it anyway");
                self.checks.block(claim, message, help);
            }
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

    fn check_programs(&mut self, major: Option<u8>, later_major: Option<u8>) {
        for name in self.context.members() {
            let installed = self.context.facts.host(name, "binaries", "version")["major"].as_u64();
            match (installed.or(later_major.map(u64::from)), major) {
                (None, _) => self.checks.unread_host(Programs, name),
                (_, None) => self.checks.unread(Programs, "the list does not show the version of PostgreSQL"),
                (Some(own), Some(major)) if own != u64::from(major) => self.checks.block(
                    Programs,
                    format!("the backup is of PostgreSQL {major}, but {name} has the programs of {own}"),
                    format!(
                        "stop the cluster, set postgresql.bin_dir on {name} to PostgreSQL {major}, and plan with --ssh"
                    ),
                ),
                _ => {}
            }
        }
    }

    /// Every member gets the restored data in place of its own.
    fn check_space(&mut self, backup: &Backup) {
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
        }
    }
}
