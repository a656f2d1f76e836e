//! When a standby counts as synchronous, in releases that want proof for each replication connection.
//!
//! A standby is admitted once it has reached a position of the leader at which commits already waited for it.
//! `synchronous_commit` is taken to stay the same while a process runs.
//!
//! Source: patroni/postgresql/sync.py, `SyncHandler`, 5.0.0.

use std::collections::BTreeMap;

use patrolint_model::cluster::SyncState;

use crate::case_insensitive_set::CaseInsensitiveSet;
use crate::quorum_state::needs_catch_up;
use crate::replica_list::Candidate;
use crate::standby_names::{FIRST_WITH_QUORUM_COMMIT, StandbyNames};
use crate::sync_step::SyncStep;
use crate::view::View;

/// What the leader's process knows about its standbys. The maps are by name in lower case.
#[derive(Clone, Debug, Default)]
pub(crate) struct Admission {
    /// The connections that are admitted.
    admitted: BTreeMap<String, u64>,
    /// What a standby has to reach; `None`: a new position has to be taken.
    targets: BTreeMap<String, Option<Target>>,
    /// Whether all this was found out in quorum mode.
    is_of_quorum_mode: bool,
    /// `synchronous_standby_names` was empty, and `/sync` does not list enough admitted standbys yet.
    is_first: bool,
    /// `synchronous_standby_names` became stricter in quorum mode, and `/sync` does not reflect that yet.
    is_catching_up: bool,
    checkpointer: Checkpointer,
}

/// The position that one connection has to reach.
#[derive(Clone, Copy, Debug)]
struct Target {
    connection: u64,
    lsn: i128,
}

/// Commits begin to wait only after the checkpointer has read a setting that is not empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Checkpointer {
    #[default]
    Unverified,
    /// Two checkpoints run in the background. They are taken to end before the next look.
    Verifying,
    Verified,
}

/// What the leader sees in one look at its standbys.
pub(crate) struct Look<'a> {
    /// The leader's view.
    pub view: &'a View<'a>,
    /// `/sync`, with what this loop has written.
    pub sync: &'a SyncState,
    /// `synchronous_standby_names`
    pub names: &'a StandbyNames,
    /// The leader's position when it first saw these names, in bytes.
    pub names_lsn: i128,
    /// `server_version_num`
    pub postgres_version: u32,
    /// The standbys that can be chosen.
    pub candidates: &'a [Candidate<'a>],
}

impl Look<'_> {
    /// Whether commits count the acknowledgements of a standby.
    fn counts(&self, candidate: &Candidate<'_>) -> bool {
        match (self.view.config.quorum_commit_mode, candidate.sync_state) {
            (false, "sync") | (true, "quorum") => true,
            (true, "sync" | "potential") => self.postgres_version < FIRST_WITH_QUORUM_COMMIT,
            _ => false,
        }
    }

    /// How many standbys of `synchronous_standby_names` a commit waits for.
    fn needed(&self) -> i128 {
        self.names.num.min(self.names.members.len() as i128)
    }

    /// Whether `/sync` promises at least what `synchronous_standby_names` requires.
    fn key_reflects_names(&self) -> bool {
        let voters: CaseInsensitiveSet = self.sync.voters().collect();
        let promised = (voters.len() as i128).saturating_sub(self.sync.quorum);
        !needs_catch_up((promised, &voters), (self.needed(), &self.names.members))
    }

    fn has_voters(&self) -> bool {
        self.sync.voters().next().is_some()
    }

    fn is_voter(&self, name: &str) -> bool {
        self.sync.try_is_standby(name).unwrap_or(false)
    }
}

impl Admission {
    /// A process that has admitted the first connection of each of `names`.
    pub fn of_steady(names: &CaseInsensitiveSet, is_of_quorum_mode: bool) -> Self {
        let admitted = names.iter().map(|name| (name.to_lowercase(), 0)).collect();
        Self { admitted, is_of_quorum_mode, is_first: names.is_empty(), ..Self::default() }
    }

    /// What is left when the node stops being a primary.
    pub fn after_demotion(&self) -> Self {
        Self { checkpointer: self.checkpointer, ..Self::default() }
    }

    /// Whether a standby is known to have all that was committed.
    pub fn has_admitted(&self, name: &str) -> bool {
        self.admitted.contains_key(&name.to_lowercase())
    }

    /// `quorum_catchup_pending`
    pub fn is_catching_up(&self) -> bool {
        self.is_catching_up
    }

    /// Commits may not have waited for anybody so far.
    pub fn begin_first(&mut self) {
        self.is_first = true;
    }

    /// The leader is about to set `synchronous_standby_names` to `names`.
    pub fn request(&mut self, names: &CaseInsensitiveSet) {
        self.is_first |= names.is_empty();
        if self.is_first {
            self.admitted.retain(|name, _| names.contains(name));
            self.targets.iter_mut().filter(|(name, _)| !names.contains(name)).for_each(|(_, target)| *target = None);
        }
    }

    /// `synchronous_standby_names` has become empty, so commits stop waiting.
    pub fn notice_empty_setting(&mut self) {
        (self.is_first, self.checkpointer) = (true, Checkpointer::Unverified);
    }

    /// `synchronous_standby_names` has changed from `old`, which is `None` if the process has not looked before.
    pub fn notice_change(&mut self, old: Option<&StandbyNames>, new: &StandbyNames, is_quorum: bool) {
        let is_stricter = old.is_none_or(|old| {
            !old.members.is_empty() && needs_catch_up((old.num, &old.members), (new.num, &new.members))
        });
        if is_quorum && is_stricter && !new.members.is_empty() {
            self.admitted.clear();
            self.is_catching_up = true;
        }
        self.admitted.retain(|name, _| new.members.contains(name));
        let is_first = self.is_first;
        self.targets.retain(|name, target| {
            let is_outdated = if is_quorum { is_stricter } else { !is_first && target.is_some() };
            new.members.contains(name) && !is_outdated
        });
    }

    /// Admits those that have caught up.
    pub fn admit(&mut self, look: &Look<'_>, steps: &mut Vec<SyncStep>) {
        let is_quorum = look.view.config.quorum_commit_mode;
        if std::mem::replace(&mut self.is_of_quorum_mode, is_quorum) != is_quorum {
            self.discard_evidence();
        }
        if self.is_first {
            return self.admit_first(look, steps);
        }
        for candidate in look.candidates {
            let Some(name) = self.waiting_name(look, candidate) else { continue };
            let is_ready = if is_quorum {
                let lsn = match self.targets.get(&name) {
                    None => look.names_lsn,
                    Some(Some(target)) if target.connection == candidate.connection => target.lsn,
                    // A new connection may lack what the old one acknowledged.
                    Some(_) => look.view.local.lsn,
                };
                self.targets.insert(name.clone(), Some(Target { connection: candidate.connection, lsn }));
                candidate.has_reached(lsn) && look.counts(candidate)
            } else {
                look.is_voter(candidate.name) || look.counts(candidate) && candidate.has_reached(look.names_lsn)
            };
            if is_ready {
                self.admitted.insert(name, candidate.connection);
            }
        }
    }

    /// Ends a look, in which the leader has chosen a confirmed standby or not.
    pub fn conclude(&mut self, look: &Look<'_>, has_confirmed: bool) {
        self.is_catching_up = if self.is_first {
            let is_unproven = !has_confirmed || look.has_voters();
            look.view.config.quorum_commit_mode && !look.names.members.is_empty() && is_unproven
        } else {
            self.is_catching_up && !look.key_reflects_names()
        };
    }

    /// After an empty setting, a standby has to reach a position that is taken while commits count it.
    ///
    /// Source: `SyncHandler._process_first_admission`.
    fn admit_first(&mut self, look: &Look<'_>, steps: &mut Vec<SyncStep>) {
        let has_names = !look.names.members.is_empty();
        let is_left_by_quorum = !self.is_of_quorum_mode && look.names.num < look.names.members.len() as i128;
        let counted: CaseInsensitiveSet =
            look.candidates.iter().filter(|it| look.counts(it)).map(|it| it.name).collect();
        for (name, target) in &mut self.targets {
            let is_established = self.admitted.contains_key(name) && look.is_voter(name) && !is_left_by_quorum;
            if !counted.contains(name) && !is_established {
                self.admitted.remove(name);
                *target = None;
            }
        }
        if has_names && !look.has_voters() && !self.verify_checkpointer(look.view, steps) {
            return self.admitted.clear();
        }
        for candidate in look.candidates {
            let Some(name) = self.waiting_name(look, candidate) else { continue };
            let connection = candidate.connection;
            let target = self.targets.entry(name.clone()).or_default();
            if counted.contains(&name) && target.is_none_or(|target| target.connection != connection) {
                *target = Some(Target { connection, lsn: look.view.local.lsn });
            }
            if target.is_some_and(|target| target.connection == connection && candidate.has_reached(target.lsn)) {
                self.admitted.insert(name, connection);
            }
        }
        let voters: CaseInsensitiveSet = look.sync.voters().collect();
        let admitted_voters = voters.iter().filter(|voter| self.has_admitted(voter)).count() as i128;
        if has_names && !is_left_by_quorum && look.key_reflects_names() && look.needed() <= admitted_voters {
            self.is_first = false;
        }
    }

    /// The name of a standby that is listed and not admitted. An admission of its former connection ends here.
    fn waiting_name(&mut self, look: &Look<'_>, candidate: &Candidate<'_>) -> Option<String> {
        let name = candidate.name.to_lowercase();
        if self.admitted.get(&name) == Some(&candidate.connection) {
            return None;
        }
        self.admitted.remove(&name);
        look.names.members.contains(&name).then_some(name)
    }

    /// Whether commits are known to wait. Source: `SyncHandler._checkpointer_applied`.
    fn verify_checkpointer(&mut self, view: &View<'_>, steps: &mut Vec<SyncStep>) -> bool {
        if !view.local.primary || view.local.timeline.unwrap_or(0) == 0 {
            return false;
        }
        if self.checkpointer == Checkpointer::Unverified {
            self.checkpointer = Checkpointer::Verifying;
            return false;
        }
        if std::mem::replace(&mut self.checkpointer, Checkpointer::Verified) == Checkpointer::Verifying {
            steps.push(SyncStep::CheckpointerVerified);
            self.discard_evidence();
        }
        true
    }

    fn discard_evidence(&mut self) {
        self.admitted.clear();
        self.targets.values_mut().for_each(|target| *target = None);
    }
}
