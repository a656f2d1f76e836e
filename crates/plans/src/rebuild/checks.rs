//! The checks of a restore and of a major upgrade. They depend on a target, which a rule page does not have.
//!
//! Facts and findings in; the choices of the plan, and all that speaks against it, out. No check stops another one.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use patrolint_answer::claims::Claims;
use patrolint_answer::phrase::listed;
use patrolint_evidence::member_states::StateKey;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::snapshot::{ClusterSnapshot, RestAnswer};
use patrolint_model::claim::Claim;
use patrolint_model::cluster::slot_name_from_member_name as slot_name;
use patrolint_model::config::effective::Setting;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::Problem;
use patrolint_model::severity::Severity;
use patrolint_model::syntax::python;

use crate::rebuild::facts::{Archiver, MemberLayout, RebuildFacts};
use crate::rebuild::{Rebuild, RebuildWork};

/// What the checks look at.
pub(crate) struct RebuildContext<'a> {
    pub facts: RebuildFacts<'a>,
    pub given: Given,
    /// The findings that the user has not accepted.
    pub findings: Vec<&'a Problem>,
    /// The codes that the user has accepted.
    pub accepted: &'a [String],
    /// Members whose hosts are gone.
    pub lost: &'a [String],
}

impl RebuildContext<'_> {
    pub(crate) fn cluster(&self) -> &ClusterSnapshot {
        self.facts.cluster
    }

    /// The members that take part.
    pub(crate) fn members(&self) -> impl Iterator<Item = &String> {
        self.facts.layouts.keys().filter(|name| !self.lost.contains(name))
    }

    /// The time of the question in seconds since 1970.
    pub(crate) fn now(&self) -> Option<f64> {
        self.given.now.or(self.cluster().taken_at).or(self.cluster().probes.read_at())
    }

    pub(crate) fn is_running(&self, member: &str) -> bool {
        let runs = self.cluster().member_states().get(member).is_some_and(|it| it.is_running());
        runs && !matches!(self.cluster().rest.get(member), Some(RestAnswer::Unreachable { .. }))
    }

    /// The plan for this work, and the checks that both kinds share.
    pub(crate) fn rebuild(
        &self,
        member: &str,
        former_leader: Option<&str>,
        archiver: Archiver,
        work: RebuildWork,
        checks: &mut Claims,
    ) -> Rebuild {
        let standbys = self.cluster().key_json(StateKey::Sync).and_then(|sync| sync.get("sync_standby")?.as_str());
        let is_standby = |name: &str| standbys.is_some_and(|all| all.split(',').any(|it| it.trim() == name));
        let mut order = Vec::from_iter(self.members().cloned());
        order.sort_by_key(|name| (Some(name.as_str()) == former_leader, is_standby(name)));
        let time = self.now().and_then(|now| jiff::Timestamp::from_second(now as i64).ok());
        let position =
            self.cluster().key_json(StateKey::Status).and_then(|status| python::int(&status.get("optime")?.value));
        let rebuild = Rebuild {
            member: member.to_owned(),
            former_leader: former_leader.map(str::to_owned),
            is_running: former_leader.is_some_and(|it| self.cluster().leader() == Some(it) && self.is_running(it)),
            has_configuration: self.cluster().written_config().is_some(),
            members: self.layouts(checks),
            order,
            tag: time
                .map_or_else(|| format!("{:X}", position.unwrap_or(0)), |it| it.strftime("%Y%m%d-%H%M%S").to_string()),
            archiver,
            copies_from_backup: self
                .members()
                .any(|name| self.facts.replica_methods(name).first().is_some_and(|it| *it != "basebackup")),
            is_strict: self
                .cluster()
                .global_config()
                .is_some_and(|it| it.synchronous_mode && it.synchronous_mode_strict),
            other_repositories: self.other_repositories(member),
            work,
            saved: None,
        };
        self.check_members(&rebuild, checks);
        rebuild.others().for_each(|name| self.check_replica_methods(name, checks));
        self.check_wal_directories(&rebuild, checks);
        if rebuild.archiver != Archiver::None {
            self.check_archiving(member, checks);
        }
        rebuild
    }

    /// Without `--repo`, pgBackRest takes a backup only in the repository with the lowest number.
    fn other_repositories(&self, member: &str) -> Vec<u64> {
        let catalog = self.cluster().listed_backups(Some(member)).map(|listed| listed.catalog).unwrap_or_default();
        let numbers = BTreeSet::from_iter(catalog.archives.iter().map(|archive| archive.repository));
        numbers.into_iter().skip(1).collect()
    }

    /// A member of which no path is known gets those of another one.
    fn layouts(&self, checks: &mut Claims) -> BTreeMap<String, MemberLayout> {
        let is_whole = |layout: &&MemberLayout| layout.directories.is_some() && layout.bin_dir.is_some();
        let model = self.facts.layouts.values().find(is_whole);
        if model.is_none() && self.cluster().operator().is_none() {
            let (fact, help) =
                ("the paths data_dir and bin_dir of the members", "add their configuration files, or use --ssh");
            checks.lack(Claim::Members, fact.to_owned(), help);
        }
        let complete = |name: &String| {
            let mut layout = self.facts.layouts[name].clone();
            if let Some(model) = model {
                layout.directories = layout.directories.or_else(|| model.directories.clone());
                layout.bin_dir = layout.bin_dir.or_else(|| model.bin_dir.clone());
            }
            (name.clone(), layout)
        };
        self.members().map(complete).collect()
    }

    /// Each member has to stop and to start again, and the next leader has to take the key.
    fn check_members(&self, rebuild: &Rebuild, checks: &mut Claims) {
        for name in self.members() {
            for voided in self.cluster().voided.iter().filter(|it| it.denies(it.guarantee, name) && !it.is_logged) {
                let blocks = match voided.guarantee {
                    Guarantee::Restart => {
                        voided.is_error && !voided.is_transient && !is_restored(rebuild, name, voided)
                    }
                    Guarantee::PatroniStart | Guarantee::Shutdown => true,
                    // The missing backup is a claim of its own, and the plan takes a new one.
                    Guarantee::Copy => *name != rebuild.member && voided.member.is_some(),
                    _ => false,
                };
                if blocks {
                    checks.add_finding(Claim::Members, Severity::Error, voided);
                }
            }
            if !self.cluster().probes.hosts.contains_key(name) {
                checks.unread_host(Claim::Members, name);
            }
        }
        let member = rebuild.member.as_str();
        if self.has_nofailover(member) {
            let message = format!("{member} has the tag nofailover, so it would not take the leader key");
            checks.block(Claim::Members, message, format!("remove the tag from {member}"));
        }
        if !self.lost.is_empty() {
            let message = format!("{} would take the leader key or rejoin with the old data", listed(self.lost));
            checks.warn(Claim::Members, message, "keep it off until you have emptied its data directory");
        }
    }

    fn check_replica_methods(&self, member: &str, checks: &mut Claims) {
        let is_broken = |method: &&str| {
            let setting = format!("postgresql.{method}.command");
            self.of_host(member, "scripts").any(|it| it["what"] == setting && it["problem"].is_string())
        };
        let methods = self.facts.replica_methods(member);
        if !methods.is_empty() && methods.iter().all(is_broken) {
            let message =
                format!("{member} cannot be rebuilt, because the command of {} cannot run there", methods.join(", "));
            checks.block(Claim::Members, message, "install it, or add basebackup to create_replica_methods");
        }
    }

    /// An upgrade can wait for the fix if the WAL would change its volume. A restore is urgent, and may end before the cutover.
    fn check_wal_directories(&self, rebuild: &Rebuild, checks: &mut Claims) {
        for (path, names) in rebuild.unkept_wal_dirs() {
            let has_own_volume = names.iter().any(|name| self.facts.host(name, "disks", "wal")["same_as"] != "data");
            let severity =
                if has_own_volume && rebuild.restore().is_none() { Severity::Error } else { Severity::Warning };
            let message =
                format!("once rebuilt, {} would keep the WAL in the data directory instead of {path}", listed(&names));
            checks.add(
                Claim::Members,
                severity,
                message,
                format!("add waldir: {path} to postgresql.basebackup there, and plan again"),
            );
        }
    }

    fn check_archiving(&self, member: &str, checks: &mut Claims) {
        let claim = Claim::Archiving;
        checks.require(&[claim]);
        for finding in self.findings.iter().filter(|it| it.against.contains(&Claim::Archiving) && it.member.is_some()) {
            let is_own = finding.member.as_deref() == Some(member);
            checks.add_finding(claim, if is_own { Severity::Error } else { Severity::Warning }, finding);
        }
        // The rules look only at members that can be promoted.
        let unjudged = self.of_host(member, "archive").filter(|_| self.has_nofailover(member));
        for entry in unjudged.filter(|entry| entry["problem"].is_string()) {
            let [what, path] = ["what", "path"].map(|field| entry[field].as_str().unwrap_or_default());
            let message = format!("archiving would fail on {member} because of its {what} {path}");
            checks.block(claim, message, format!("run pgbackrest check on {member} for the reason"));
        }
        if !self.cluster().probes.hosts.contains_key(member) {
            checks.unread_host(claim, member);
        } else if self.of_host(member, "archive").next().is_none() {
            checks.unread(claim, format!("patrolint cannot follow archive_command on {member}"));
        }
    }

    /// Source: patroni/tags.py, `Tags.nofailover`, 4.1.5.
    fn has_nofailover(&self, member: &str) -> bool {
        let tag = |name: &str| {
            let configured = self.facts.settings[member].at(&["tags", name]).and_then(Setting::content_value);
            configured.or_else(|| Some(&self.cluster().member_key(member)?.at(&["tags", name])?.value))
        };
        let by_priority = || tag("failover_priority").and_then(python::int).is_some_and(|priority| priority <= 0);
        tag("nofailover").map_or_else(by_priority, python::truthy)
    }

    /// The items of a section of a member's host.
    pub(crate) fn of_host(&self, member: &str, section: &str) -> impl Iterator<Item = &Value> {
        self.cluster()
            .probes
            .hosts
            .get(member)
            .and_then(|host| host.sections.get(section)?.as_array())
            .into_iter()
            .flatten()
    }

    /// The items of a section of the leader's SQL probe.
    pub(crate) fn of_leader(&self, section: &str) -> impl Iterator<Item = &Value> + Clone {
        let probe = self.cluster().leader().and_then(|leader| self.cluster().probes.sql.get(leader));
        probe.and_then(|probe| probe.sections.get(section)?.as_array()).into_iter().flatten()
    }

    /// The names of what reads the leader's WAL and is not a member: senders, their slots, and Patroni's permanent slots.
    pub(crate) fn followers(&self) -> Vec<String> {
        let senders = self.of_leader("senders").filter(|it| it["slot"].is_null() && it["state"] != "backup");
        let running = senders.chain(self.of_leader("slots")).filter_map(|it| it["name"].as_str());
        let slots = self.cluster().global_config().and_then(|config| config.slots);
        let permanent = slots.iter().flat_map(|slots| &slots.permanent).map(String::as_str);
        let is_other = |name: &&str| self.facts.layouts.keys().all(|member| slot_name(member) != slot_name(name));
        let names = BTreeSet::from_iter(running.chain(permanent).filter(is_other));
        names.into_iter().map(str::to_owned).collect()
    }

    /// The size and the free space of each volume with a member's data, by the first directory on it.
    pub(crate) fn volumes(&self, member: &str) -> Option<BTreeMap<String, (f64, f64)>> {
        let mut volumes = BTreeMap::new();
        for (name, bytes) in self.facts.host(member, "rebuild", "bytes").as_object()? {
            let disk = self.facts.host(member, "disks", name);
            let Some(free) = disk["free_bytes"].as_f64() else { continue };
            let volume = disk["same_as"].as_str().unwrap_or(name).to_owned();
            volumes.entry(volume).or_insert((0.0, free)).0 += bytes.as_f64()?;
        }
        Some(volumes).filter(|all| !all.is_empty())
    }
}

/// Whether a finding is about a file that a restore replaces. The member keeps only its configuration and its certificates.
fn is_restored(rebuild: &Rebuild, member: &str, finding: &Problem) -> bool {
    let Some(directories) = rebuild.members[member].directories.as_ref() else { return false };
    let is_replaced = |name: &String| {
        let is_kept = [".conf", ".crt", ".key", ".pem", ".crl"].iter().any(|ending| name.ends_with(ending));
        name.starts_with(&format!("{}/", directories.data_dir)) && !is_kept
    };
    matches!(rebuild.work, RebuildWork::Restore(_)) && finding.subject.iter().any(is_replaced)
}

/// The texts in a list of a probe.
pub(crate) fn texts(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}
