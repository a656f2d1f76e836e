//! Words for plans.

use crate::plan::Progress;
use crate::plan::action::{Action, LOST_KEYS, PREPARED, Verb};
use std::cmp::Ordering;

use patrolint_answer::phrase::{any_of, listed, size};
use patrolint_answer::prediction::simulation::seconds;
use patrolint_decision::simulation::DEMOTES_CLEANLY;
use patrolint_evidence::cluster_identity::IdentityFact;
use patrolint_evidence::snapshot::UNNAMED;
use patrolint_evidence::wal_retention::{SlotLifetime, WalRetention};
use patrolint_model::time::human_duration;

use crate::maintenance::estimates::TimeAway;
use crate::maintenance::procedure_words;
use crate::plan::Plan;
use crate::plan::condition::{ASPECTS, Condition};
use crate::plan::goal::Goal;
use crate::plan::step::{Step, Writes};
use crate::rebuild::request::RestoreRequest;
use crate::restore::target::RestoreTarget;

/// What is to be done.
pub(crate) fn goal(plan: &Plan) -> String {
    match &plan.goal {
        Goal::Switchover(None) => "switch over".to_owned(),
        Goal::Switchover(Some(candidate)) => format!("switch over to {candidate}"),
        Goal::Reinit(name) => format!("reinitialize {name}"),
        Goal::Reboot(names) if names.is_empty() => "reboot every member".to_owned(),
        Goal::Reboot(names) => format!("reboot {}", listed(names)),
        Goal::Restart(names) if names.is_empty() => "restart PostgreSQL where a restart is pending".to_owned(),
        Goal::Restart(names) => format!("restart PostgreSQL on {}", listed(names)),
        Goal::UpgradePatroni(release) => installation(plan, "Patroni", &patrolint_answer::names::release(*release)),
        Goal::UpgradePostgres(version) => installation(plan, "PostgreSQL", version),
        Goal::UpgradeMajor(request) => {
            format!(
                "upgrade PostgreSQL to {}",
                request.version.with_minor().unwrap_or_else(|| request.version.to_string())
            )
        }
        Goal::Rename(old, new) => format!("rename {old} to {new}"),
        Goal::Remove(name) => format!("remove {name}"),
        Goal::Add(name) => format!("add {name}"),
        Goal::Dcs => "restart the DCS servers".to_owned(),
        Goal::SwitchSite(site) => format!("move the leader to site {}", site.name),
        Goal::SwitchoverToSite(site) => format!("switch over to site {}", site.name),
        Goal::PromoteStandbyCluster => "promote the standby cluster".to_owned(),
        Goal::DemoteToStandbyCluster(host, port) => format!("demote to a standby cluster of {host}:{port}"),
        Goal::ChangeMode(mode) => format!("change synchronous_mode to {}", mode.name()),
        Goal::Pause => "pause".to_owned(),
        Goal::Resume => "resume".to_owned(),
        Goal::Recover(lost) if lost.is_empty() => "recover".to_owned(),
        Goal::Recover(lost) => format!("recover without {}", listed(lost)),
        Goal::StopCluster
        | Goal::Restore(_)
        | Goal::StartCluster { .. }
        | Goal::ChangePassword(_)
        | Goal::RenewCertificates
        | Goal::ChangeAuthority
        | Goal::MoveDcs(_) => task(plan, UNNAMED),
        Goal::Continue { .. } => "the rest of the plan".to_owned(),
    }
}

/// Calls the installation of a version an upgrade or a downgrade only if it is known to be one.
fn installation(plan: &Plan, program: &str, version: &str) -> String {
    match plan.direction() {
        Some(Ordering::Less) => format!("downgrade {program} to {version}"),
        Some(_) => format!("upgrade {program} to {version}"),
        None => format!("install {program} {version}"),
    }
}

/// The goal with its cluster, to follow "You can".
pub(crate) fn task(plan: &Plan, scope: &str) -> String {
    let cluster = if scope == UNNAMED { "the cluster".to_owned() } else { format!("cluster {scope}") };
    match &plan.goal {
        Goal::Pause | Goal::Resume => format!("{} {cluster}", goal(plan)),
        Goal::Recover(lost) if lost.is_empty() => format!("recover {cluster}"),
        Goal::Recover(lost) => format!("recover {cluster} without {}", listed(lost)),
        Goal::PromoteStandbyCluster => format!("promote {cluster}"),
        Goal::DemoteToStandbyCluster(host, port) => format!("make {cluster} a standby cluster of {host}:{port}"),
        Goal::Restart(names) if names.is_empty() => format!("apply pending restarts in {cluster}"),
        Goal::Switchover(None) => format!("switch over {cluster}"),
        Goal::Switchover(Some(candidate)) => format!("switch {cluster} over to {candidate}"),
        Goal::SwitchoverToSite(site) => format!("switch {cluster} over to site {}", site.name),
        Goal::Add(name) => format!("add {name} to {cluster}"),
        Goal::Remove(name) => format!("remove {name} from {cluster}"),
        Goal::Restore(request) => format!("restore {cluster} to {}", requested_target(request)),
        Goal::StopCluster => format!("stop {cluster}"),
        Goal::StartCluster { .. } => format!("start {cluster}"),
        Goal::ChangePassword(role) => format!("change the {} password of {cluster}", <&str>::from(role)),
        Goal::RenewCertificates => format!("renew the certificates of {cluster}"),
        Goal::ChangeAuthority => format!("move {cluster} to a new certificate authority"),
        Goal::MoveDcs(section) => format!("move {cluster} to a new DCS ({})", <&str>::from(section)),
        Goal::Continue { .. } => format!("finish the plan for {cluster}"),
        _ => format!("{} in {cluster}", goal(plan)),
    }
}

/// The target of a restore as the user wrote it, and a time also in UTC.
fn requested_target(request: &RestoreRequest) -> String {
    let (RestoreTarget::Time(microseconds), Some(typed)) = (&request.target, &request.typed_target) else {
        return restore_target(&request.target);
    };
    let time = jiff::Timestamp::from_microsecond(*microseconds).unwrap_or_default();
    let has_same_date = typed.starts_with(&time.strftime("%F").to_string());
    if has_same_date && typed.ends_with(&time.strftime("%T%.f UTC").to_string()) {
        return typed.clone();
    }
    format!("{typed} ({} UTC)", time.strftime(if has_same_date { "%T%.f" } else { "%F %T%.f" }))
}

/// The target of a restore, to follow "to".
pub(crate) fn restore_target(target: &RestoreTarget) -> String {
    match target {
        RestoreTarget::Lsn(_) => format!("the LSN {target}"),
        RestoreTarget::Name(name) => format!("the restore point {name}"),
        _ => target.to_string(),
    }
}

/// What to do, as an imperative.
pub(crate) fn action(action: &Action) -> String {
    action_in_unit(action, "patroni")
}

/// The same for a member that runs in this systemd unit.
pub(crate) fn action_in_unit(action: &Action, unit: &str) -> String {
    let Action { verb, subject, value } = action;
    match verb {
        Verb::Wait => "Wait for Patroni to act on its own".to_owned(),
        Verb::CatchUp => {
            format!("Let {subject} catch up. Resume WAL replay if it is paused, and check the disk and network")
        }
        Verb::Examine => format!(
            "Check the PostgreSQL log on {subject} to see why it is not streaming. Continue only if its WAL has diverged or is missing"
        ),
        Verb::Stop => format!("Stop Patroni on {subject}"),
        Verb::Start => format!("Start Patroni on {subject}"),
        Verb::Reboot => format!("Reboot {subject} (Patroni must be enabled to start at boot)"),
        Verb::UpgradePatroni => {
            format!("Install Patroni {value} on {subject}, then run systemctl restart {unit} there")
        }
        Verb::UpgradePostgres => {
            format!("Install PostgreSQL {value} on {subject}, then run systemctl start {unit} there")
        }
        Verb::Retire => format!("Disable the Patroni service on {subject}"),
        Verb::Expire => format!("Wait until the member key of {subject} has expired"),
        Verb::Rename => {
            format!("Set name: {value} in the configuration of {subject}, then run systemctl start {unit} there")
        }
        Verb::Prepare => format!("Set up the host of {subject}, but do not run Patroni there yet"),
        Verb::Add if value == PREPARED => format!("Enable and start Patroni on {subject}"),
        Verb::Add => {
            format!("Configure Patroni on a new host with name: {subject} and an empty data directory, then start it")
        }
        Verb::Restart | Verb::RestartFirst => format!("Restart PostgreSQL on {subject}"),
        Verb::RestartAgain => format!("Restart PostgreSQL on {subject} again if a restart is still pending"),
        Verb::Reinit => format!("Reinitialize {subject} from a new base backup"),
        Verb::Switchover if value.is_empty() => format!("Switch over from {subject} without naming a candidate"),
        Verb::Switchover => format!("Switch over from {subject} to {value}"),
        Verb::Failover => format!("Fail over to {subject}"),
        Verb::NoSync | Verb::NoFailover => format!(
            "Set the tag {}: {value} in the configuration of {subject}, then run systemctl reload {unit} there",
            verb.name()
        ),
        Verb::Flush => "Cancel the scheduled switchover".to_owned(),
        Verb::RemoveRequest => {
            "Delete the cluster's /failover key from the DCS, for example with etcdctl del".to_owned()
        }
        Verb::Pause => "Pause the cluster".to_owned(),
        Verb::Resume => "Resume the cluster".to_owned(),
        Verb::Set => format!("Set {subject} to {value}"),
        Verb::RestartDcs if subject.is_empty() => "Restart the DCS servers one at a time".to_owned(),
        Verb::RestartDcs => format!("Restart the DCS server {subject}"),
        Verb::RepairDcs if value == LOST_KEYS => format!(
            "On the member with the highest timeline and WAL position in pg_controldata, run systemctl restart {unit}. Once it leads, do the same on the others"
        ),
        Verb::RepairDcs => "Bring all DCS servers back and clear their alarms".to_owned(),
        Verb::Fence => {
            "Stop all writes on the source cluster, and check that the standby leader has received all of its WAL"
                .to_owned()
        }
        Verb::PromoteCluster => "Promote the standby cluster".to_owned(),
        Verb::DemoteCluster => format!("Make the cluster a standby cluster of {subject}:{value}"),
        Verb::SetPassword if value.is_empty() => {
            format!("Set the role's new password on {subject}, with \\password and its user name in psql")
        }
        Verb::SetPassword => {
            format!("Set the new password on {subject}, with \\password \"{}\" in psql", value.replace('"', "\"\""))
        }
        Verb::InstallPassword => {
            let keys: Vec<String> =
                value.split(',').map(|role| format!("postgresql.authentication.{role}.password")).collect();
            format!("Put the new password into {} on every member, but do not reload yet", listed(&keys))
        }
        Verb::TrustAuthority => "Make every member and client trust both the old and the new authority".to_owned(),
        Verb::InstallCertificates => {
            "Install the new certificates and keys on every member, under the names of the old files".to_owned()
        }
        Verb::DropAuthority => "Remove the old authority from every member and client".to_owned(),
        Verb::ReloadPatroni => format!("Reload Patroni on {subject}"),
        Verb::RestartPatroni => format!("Restart Patroni on {subject}, while PostgreSQL keeps running"),
        Verb::CheckNewDcs => {
            format!("Check that every member can reach the new DCS ({value}), and that it has no keys of this cluster")
        }
        Verb::MoveLeader => format!(
            "Replace the DCS section with the new {value} section on {subject} and in the file that these commands read, then run systemctl restart {unit} on {subject}"
        ),
        Verb::MoveReplica => {
            format!(
                "Replace the DCS section with the new {value} section on {subject}, then run systemctl restart {unit} on {subject}"
            )
        }
        Verb::CheckBackup => format!("Check that {subject} can read the backup"),
        Verb::ArchiveWal => format!("Archive the newest WAL of {subject}"),
        Verb::LockData => format!("Rename pg_control on {subject}, so that its old data cannot start"),
        Verb::UnlockData => format!("Rename pg_control on {subject} back"),
        Verb::CopyData => format!("Copy the present data of {subject}"),
        Verb::RestoreBackup => format!("Restore the backup {value} on {subject}"),
        Verb::Replay => format!("Replay the WAL on {subject} up to the target"),
        Verb::Inspect => format!("Check the restored data on {subject}"),
        Verb::CheckCutover => format!("Check that renames can put the copy in place on {subject}"),
        Verb::CheckAside => format!("Check that renames can set the data of {subject} aside"),
        Verb::SetAside => format!("Set the old data of {subject} aside"),
        Verb::SaveData => format!("Save what you need of the old data of {subject}"),
        Verb::Promote => format!("Promote the restored server on {subject}, and stop it"),
        Verb::CheckTimeline => format!("Check that the new timeline of {subject} is still unused"),
        Verb::Discard => format!("Delete what the plan has created on {subject}"),
        Verb::RehearseUpgrade => format!("Run pg_upgrade on a copy of the schema on {subject}, and start the result"),
        Verb::TryConfiguration => format!("Start the new version with the configuration of {subject}"),
        Verb::EditPaths => format!("Write the new paths into the configuration of {subject}"),
        Verb::RevertPaths => format!("Write the old paths into the configuration of {subject}"),
        Verb::CheckPaths => format!("Check the paths in the configuration of {subject}"),
        Verb::ShutDown => format!("Stop the restored server on {subject}"),
        Verb::CheckUpgrade => format!("Create the new data directory on {subject}, and run pg_upgrade's checks"),
        Verb::CheckAgain => format!("Repeat pg_upgrade's checks on {subject}"),
        Verb::UpgradeData => format!("Run pg_upgrade on {subject}"),
        Verb::SwapData => format!("Put the new data of {subject} in place"),
        Verb::Configure => "Change the remaining paths by hand".to_owned(),
        Verb::Unconfigure => "Undo the changes that you have made by hand".to_owned(),
        Verb::ResetDcs => "Remove the cluster's keys from the DCS".to_owned(),
        Verb::UpgradeStanza => format!("Upgrade the stanza of pgBackRest on {subject}"),
        Verb::Analyze => format!("Collect statistics on {subject}"),
        Verb::BackUp => format!("Take a full backup of {subject}"),
        Verb::RevertRestore => format!("Give up the restored data of {subject}"),
        Verb::RevertUpgrade => format!("Put the old data directory of {subject} back"),
        Verb::TrySchema => format!("Load the schema into a scratch server of the new version on {subject}"),
        Verb::UseOperator => "Let the operator do it".to_owned(),
    }
}

/// What is gained and lost by a new `synchronous_mode`.
pub(crate) fn effect(Step { action, former, .. }: &Step) -> Option<&'static str> {
    let was_synchronous = former.as_deref().is_some_and(|it| it != "false");
    (action.verb == Verb::Set && action.subject == "synchronous_mode").then_some(match (action.value.as_str(), was_synchronous) {
        ("off" | "false", _) => "Commits no longer wait for a standby, and any replica without much lag can be promoted.",
        (_, false) => "An automatic failover then loses no commit. But each commit waits for a standby, and there is no failover while no synchronous standby is left.",
        ("quorum", true) => "Commits then wait for the fastest standbys, so a slow one no longer delays them. But a failover needs more standbys to be reachable.",
        (_, true) => "A failover then needs only one synchronous standby. But commits wait for the chosen standbys, even if others are faster.",
    })
}

/// What would make a step unsafe, beyond what its conditions check.
pub(crate) fn risk(step: &Step) -> Option<String> {
    let subject = &step.action.subject;
    if step.action.is_of_whole_cluster() {
        return procedure_words::risk(step);
    }
    Some(match step.action.verb {
        Verb::Wait | Verb::CatchUp | Verb::Examine | Verb::Expire | Verb::Fence | Verb::RepairDcs | Verb::Prepare => return None,
        Verb::Stop => format!("Clients of {subject} are disconnected. If it has become the leader in the meantime, this causes a failover."),
        Verb::Start => format!("If {subject} has lost its data or cannot start, run patrolint plan recover --lost {subject} instead."),
        Verb::Reboot if step.hosts_dcs => "This host runs a DCS server. Check that the others have a majority without it.".to_owned(),
        Verb::Reboot | Verb::UpgradePostgres => format!("If {subject} is down for too long, it needs a reinit."),
        Verb::UpgradePatroni => format!("The new version may reject the configuration. Run patrolint check --patroni-version {} on it first.", step.action.value),
        Verb::Retire | Verb::Rename => format!("A replicatefrom tag, a permanent slot or a load balancer may still refer to {subject}."),
        Verb::Add => "This fails if pg_hba rejects the new host, or if no WAL sender or slot is free. Run patrolint check with the new configuration first.".to_owned(),
        Verb::Restart | Verb::RestartFirst | Verb::RestartAgain => "PostgreSQL may fail to start with the new parameters.".to_owned(),
        Verb::Reinit => format!("This deletes the data directory of {subject}, including any commits that exist only there."),
        Verb::Switchover => "Heavy load, replay lag or stuck archiving adds downtime.".to_owned(),
        Verb::Failover => format!("If the old primary is still running, this causes split-brain. Power off its host first. If patronictl list shows no timeline for {subject}, check that no standby has a higher one. Ask each from another member, as the replication user: psql -h HOST -U USER replication=1 -c IDENTIFY_SYSTEM"),
        Verb::NoSync | Verb::NoFailover if step.action.value == "true" => format!("While {subject} has this tag, the cluster may tolerate fewer failures."),
        Verb::NoSync | Verb::NoFailover => "If the tag predates this plan, it may have been set on purpose, for example for a remote site or a delayed replica.".to_owned(),
        Verb::Flush | Verb::RemoveRequest => "Someone else may be relying on this request.".to_owned(),
        Verb::Pause => "While paused, Patroni does not fail over or start PostgreSQL, so someone must watch the cluster.".to_owned(),
        Verb::Resume => "If PostgreSQL was promoted or stopped manually, Patroni demotes or starts it immediately.".to_owned(),
        Verb::Set if matches!(step.action.value.as_str(), "off" | "false") => "Commits may then exist only on the primary, so data loss is possible if it fails. This lasts until you undo the change.".to_owned(),
        Verb::Set if subject == "synchronous_cross_site" => "Commits may then be confirmed in a site that the present mode rules out. This lasts until you undo the change.".to_owned(),
        Verb::Set if effect(step).is_some() => return None,
        Verb::Set => "This can change commit latency and the number of standbys that have each commit.".to_owned(),
        Verb::RestartDcs => "The DCS can become unavailable if another server is down, or if this one loses its data.".to_owned(),
        Verb::PromoteCluster => "If the source cluster still accepts writes, this causes split-brain.".to_owned(),
        Verb::DemoteCluster => format!("Commits that have not reached {subject} are discarded. Before Patroni {DEMOTES_CLEANLY}, the primary stops without sending its last WAL."),
        _ => return procedure_words::risk(step),
    })
}

/// The rollback where no single command does it; `None`: the step changes nothing that lasts.
pub(crate) fn way_back(verb: Verb) -> Option<&'static str> {
    Some(match verb {
        Verb::UpgradePatroni | Verb::UpgradePostgres => "Install the previous version and restart Patroni.",
        Verb::Restart | Verb::RestartFirst | Verb::RestartAgain => {
            "Restore the previous parameters and plan another restart."
        }
        Verb::Reboot => "If the host stays down, stop here. The cluster runs without it.",
        Verb::Flush | Verb::RemoveRequest => "Submit the request again.",
        Verb::Reinit => "Not possible. Back up the data directory first.",
        Verb::Failover => "Not possible. Back up the old primary's data directory before it rejoins.",
        Verb::PromoteCluster => {
            "Use patrolint plan demote-to-standby-cluster. That discards everything written here since the promotion."
        }
        Verb::Fence => "Let clients write to the source cluster again.",
        Verb::SetPassword => "Set the old password in the same way.",
        Verb::InstallPassword | Verb::InstallCertificates | Verb::DropAuthority => {
            "Restore the old files, and apply them on each member that has the new ones in use."
        }
        Verb::MoveLeader | Verb::MoveReplica => {
            "Restore the old section on each member that has moved, and restart Patroni there, the leader first. Do not resume until all members are in one DCS."
        }
        _ => return None,
    })
}

/// The downtime of a step, as a sentence without its period.
pub(crate) fn downtime(writes: Writes) -> String {
    match writes {
        Writes::GoOn => "None".to_owned(),
        Writes::Pause(gap) => format!("Up to {} s", seconds(gap)),
        Writes::Return(gap) => format!("Writes resume within {} s", seconds(gap)),
        Writes::Stopped => "Writes are still down after this step".to_owned(),
        Writes::Elsewhere => "Clients must write to the source cluster, because this is a standby cluster".to_owned(),
        Writes::Unknown => "It cannot be predicted until the DCS is back".to_owned(),
    }
}

/// How long a stopped member can stay away before the leader has removed WAL that it needs.
pub(crate) fn time_away(member: &str, retention: WalRetention) -> String {
    let mebibytes = |bytes: i128| format!("{} MiB", bytes >> 20);
    let limit =
        retention.slot_limit_bytes.map(|bytes| format!(", up to {} of WAL (max_slot_wal_keep_size)", mebibytes(bytes)));
    let limit = limit.unwrap_or_default();
    let kept = format!("only the last {} of WAL is kept (wal_keep_size)", mebibytes(retention.kept_bytes));
    let duration =
        |seconds: i128| if seconds % 60 == 0 { format!("{} min", seconds / 60) } else { format!("{seconds} s") };
    let way_back = if retention.restores { "the WAL archive (restore_command)" } else { "a reinit" };
    let slot = match retention.slot {
        SlotLifetime::NoSlot => format!("{member} has no replication slot, because use_slots is off. So {kept}"),
        SlotLifetime::WithKey(ttl) => {
            format!("The slot of {member} is dropped {} (ttl) after it stops. After that, {kept}", duration(ttl))
        }
        SlotLifetime::Retained(ttl) => {
            return format!(
                "{member} has to be back within {} (member_slots_ttl){limit}, or it may need {way_back}",
                duration(ttl)
            );
        }
        SlotLifetime::Permanent if limit.is_empty() => {
            return format!("The permanent slot of {member} keeps WAL until the leader's disk is full");
        }
        SlotLifetime::Permanent => format!("The permanent slot of {member} is kept{limit}"),
    };

    format!("{slot}. If {member} misses more, it needs {way_back}")
}

/// What the measured rate of WAL means for a stopped member, as a sentence without its period.
pub(crate) fn measured_time_away(member: &str, time: TimeAway) -> Option<String> {
    let rate = format!("At the measured {}/s of WAL", size(time.wal_bytes_per_second));
    match (time.disk_seconds, time.kept_seconds) {
        (Some(disk), _) => {
            Some(format!("{rate}, the slot of {member} fills the WAL disk in about {}", human_duration(disk)))
        }
        (None, kept) => Some(format!("{rate}, {member} can be down for about {}", human_duration(kept?))),
    }
}

/// What else may fail during a step.
pub(crate) fn margin(step: &Step) -> Option<String> {
    match step.indispensable.as_slice() {
        _ if matches!(step.writes, Writes::Stopped | Writes::Unknown) => None,
        [] => Some("The cluster tolerates one more failure during this step.".to_owned()),
        names => Some(format!("If {} fails mid-step, you may have to recover manually.", any_of(names))),
    }
}

/// A condition that does not hold.
pub(crate) fn difference(condition: &Condition, found: &str) -> String {
    format!("expected {condition}, found {found}")
}

/// The same as a statement about the present, for somebody who waits.
pub fn unmet_condition(condition: &Condition, found: &str) -> String {
    use crate::plan::condition::Aspect;

    let text = condition.to_string();
    let fact = text.split_once('=').map_or(text.as_str(), |(fact, _)| fact);
    match condition.aspect {
        Aspect::StartedAfter => format!("PostgreSQL on {} has not been restarted", condition.member),
        _ => format!("{fact} is {found}, not {}", condition.values.replace(',', " or ")),
    }
}

/// Where the work stands.
pub(crate) fn progress(Progress { total, done, alike, .. }: &Progress) -> String {
    let place = match done {
        0 => format!("Step 1 of {total} is next."),
        done => format!("Step {done} of {total} is done."),
    };
    let alike: Vec<String> = alike.iter().map(ToString::to_string).collect();
    let Some(last) = alike.last() else { return place };
    format!(
        "{place} The cluster would look the same after step {}. If you have finished step {last}, add --done {last}.",
        any_of(&alike)
    )
}

/// How conditions are written.
pub fn conditions() -> String {
    let written = ASPECTS.map(|(_, name, is_of_member, values)| {
        format!(
            "{}{name}={}",
            if is_of_member { "NODE." } else { "" },
            if values.is_empty() { "VALUE".to_owned() } else { values.join("|") }
        )
    });
    [written.join(", "), IdentityFact::FORMS.join(", ")].join(", ")
}
