//! Who can be a synchronous standby, and who is chosen, as the leader sees it.

use std::collections::HashMap;

use patrolint_model::behaviour::Behaviour;
use patrolint_model::cluster::{Raised, SyncState};
use patrolint_model::syntax::python::lower;

use crate::case_insensitive_set::CaseInsensitiveSet;
use crate::replica_list::{Candidate, Choice, Replica, ReplicaRow, replica_list};
use crate::standby_names::{
    FIRST_WITH_MULTIPLE_SYNC, FIRST_WITH_QUORUM_COMMIT, STRICT_PLACEHOLDER, StandbyNames, SyncKind,
};
use crate::sync_admission::{Admission, Look};
use crate::sync_sites::{SiteFit, SitePolicy, SitedStandby};
use crate::sync_step::SyncStep;
use crate::view::View;

/// What the leader's PostgreSQL reports about replication.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Replication {
    /// `pg_stat_replication`
    pub rows: Vec<ReplicaRow>,
    /// `synchronous_standby_names`
    pub synchronous_standby_names: String,
    /// `synchronous_commit`; decides which position counts.
    pub synchronous_commit: String,
    /// `server_version_num`, for example 160001.
    pub postgres_version: u32,
    /// `synchronous_standby_names` of Patroni's own configuration, which comes into force once synchronous mode is off.
    pub configured_standby_names: Option<String>,
}

/// The state of synchronous replication, and the standbys that it ought to have.
///
/// Source: patroni/postgresql/sync.py, `_SyncState`, 5.0.0.
#[derive(Clone, Debug)]
pub struct CurrentState<'a> {
    /// Which of the standbys in `synchronous_standby_names` a commit waits for.
    pub(crate) kind: SyncKind,
    /// Whether the standbys still have to catch up with a stricter `synchronous_standby_names`, in quorum mode.
    pub(crate) is_catching_up: bool,
    /// How many standbys a commit waits for by `synchronous_standby_names`.
    pub(crate) numsync: i128,
    /// Who is in `synchronous_standby_names`. `*` is nobody, or the placeholder in releases that replace it by that.
    pub(crate) sync: CaseInsensitiveSet,
    /// Who is synchronous and known to have all that was committed, in the order of preference.
    pub(crate) confirmed: Vec<String>,
    /// Who is to be synchronous, in the order of preference.
    pub(crate) active: Vec<String>,
    /// Every row of `pg_stat_replication` with what comes of it, in the order of the rows.
    pub(crate) replicas: Vec<Replica<'a>>,
}

/// Who is synchronous and who is to be, as a process sees it that looks for the first time.
///
/// # Errors
///
/// The tags of a member are such that Patroni raises, and in every loop.
pub(crate) fn current_state<'a>(view: &View<'a>, replication: &'a Replication) -> Result<CurrentState<'a>, Raised> {
    let mut handler = SyncHandler::default();
    handler.current_state(
        view,
        &view.cluster.sync,
        replication,
        &replication.synchronous_standby_names,
        &mut Vec::new(),
    )
}

/// What the leader's process keeps in mind between two looks.
///
/// Source: patroni/postgresql/sync.py, `SyncHandler`, 3.0.0 to 5.0.0; before, it kept nothing.
#[derive(Clone, Debug, Default)]
pub(crate) struct SyncHandler {
    /// `synchronous_standby_names` when it last looked; `None` before its first look.
    text: Option<String>,
    names: StandbyNames,
    /// The leader's position when it first saw these names: who has not come that far may lack commits.
    primary_flush_lsn: i128,
    /// Who has come that far.
    ready: CaseInsensitiveSet,
    /// What takes the place of `ready` in releases that admit each connection.
    admission: Admission,
    /// It has warned that strict mode has no standby, and has not found one since.
    pub(crate) has_warned_of_strict_mode: bool,
}

impl SyncHandler {
    /// Who is synchronous and who is to be. `sync` and `setting`: `/sync` and `synchronous_standby_names` now.
    ///
    /// # Errors
    ///
    /// The tags of a member or the names in `/sync` are such that Patroni raises, and in every loop.
    ///
    /// Source: patroni/postgresql/sync.py, `SyncHandler.current_state`, 3.0.0 to 5.0.0; before, patroni/postgresql/
    /// __init__.py, `Postgresql.pick_synchronous_standby`.
    pub fn current_state<'a>(
        &mut self,
        view: &View<'a>,
        sync: &SyncState,
        replication: &'a Replication,
        setting: &str,
        steps: &mut Vec<SyncStep>,
    ) -> Result<CurrentState<'a>, Raised> {
        // Without synchronous mode it does not query PostgreSQL; in a standby cluster quorum mode does so anyway.
        let (setting, rows) = match view.config.synchronous_mode {
            true => (setting, &replication.rows[..]),
            false => ("", &[][..]),
        };
        let admits = view.has(Behaviour::StandbysAreAdmitted);
        if admits && sync.try_voters()?.next().is_none() && self.text.is_none() {
            self.admission.begin_first();
        }
        self.handle_change(view, setting, steps);
        let postgres_version = replication.postgres_version;
        let (mut replicas, mut candidates) = replica_list(view, rows, &replication.synchronous_commit)?;
        if !admits {
            candidates.iter().try_for_each(|candidate| self.mark_ready(view, postgres_version, candidate))?;
        }
        if view.has(Behaviour::NofailoverComesLast) {
            candidates.sort_by_key(Candidate::nofailover);
        }
        let (names, names_lsn) = (&self.names, self.primary_flush_lsn);
        let look = Look { view, sync, names, names_lsn, postgres_version, candidates: &candidates };
        if admits {
            self.admission.admit(&look, steps);
        }
        let mut selection = Selection::new(view, postgres_version, &candidates)?;
        for candidate in selection.shortlist(&candidates, &mut replicas)? {
            let is_ready = match admits {
                true => self.admission.has_admitted(candidate.name),
                false => !view.has(Behaviour::SyncStandbysAreConfirmed) || self.ready.contains(candidate.name),
            };
            replicas[candidate.index].choice = selection.consider(candidate, is_ready)?;
        }
        if admits {
            self.admission.conclude(&look, !selection.confirmed.list.is_empty());
        }
        let replaces_star = view.has(Behaviour::StrictModeKeepsStandbys);
        Ok(CurrentState {
            kind: names.kind,
            is_catching_up: self.admission.is_catching_up(),
            numsync: names.num,
            sync: match names.has_star {
                true => replaces_star.then_some(STRICT_PLACEHOLDER).into_iter().collect(),
                false => names.members.clone(),
            },
            confirmed: selection.confirmed.list,
            active: selection.active.list,
            replicas,
        })
    }

    /// The names that were set last take effect when the primary is at this position, in bytes.
    pub(crate) fn take_effect_at(&mut self, lsn: i128) {
        self.primary_flush_lsn = lsn;
    }

    /// Takes everybody in this value of `synchronous_standby_names` for confirmed.
    pub(crate) fn confirm(&mut self, setting: &str, is_quorum: bool) {
        (self.text, self.names) = (Some(setting.to_owned()), StandbyNames::parse(setting).unwrap_or_default());
        self.ready = self.names.listed();
        if self.names.is_placeholder() {
            self.names.members = CaseInsensitiveSet::default();
        }
        self.admission = Admission::of_steady(&self.ready, is_quorum);
    }

    /// Forgets what it knew as a primary.
    ///
    /// Source: patroni/postgresql/sync.py, `SyncHandler.reset_state`, 5.0.0.
    pub(crate) fn reset(&mut self) {
        let (admission, has_warned_of_strict_mode) = (self.admission.after_demotion(), self.has_warned_of_strict_mode);
        *self = Self { admission, has_warned_of_strict_mode, ..Self::default() };
    }

    /// The leader is about to put these standbys into `synchronous_standby_names`.
    pub(crate) fn request(&mut self, names: &[String]) {
        self.admission.request(&names.iter().collect());
    }

    /// `SyncHandler._handle_synchronous_standby_names_change`
    pub(crate) fn handle_change(&mut self, view: &View<'_>, setting: &str, steps: &mut Vec<SyncStep>) {
        if !view.has(Behaviour::SyncStandbysAreConfirmed) || self.text.as_deref() == Some(setting) {
            return;
        }
        let has_looked = self.text.replace(setting.to_owned()).is_some();
        let mut names = StandbyNames::parse(setting).unwrap_or_else(|error| {
            steps.push(SyncStep::Unparsable(error.text(view.behaviours)));
            StandbyNames::default()
        });
        if view.has(Behaviour::StrictModeKeepsStandbys) && names.is_placeholder() {
            names.members = CaseInsensitiveSet::default();
        }
        if view.has(Behaviour::StandbysAreAdmitted) {
            if setting.is_empty() {
                self.admission.notice_empty_setting();
            }
            self.admission.notice_change(has_looked.then_some(&self.names), &names, view.config.quorum_commit_mode);
        }
        self.ready = names.members.intersection(&self.ready);
        (self.names, self.primary_flush_lsn) = (names, view.local.lsn);
    }

    /// `SyncHandler._process_replica_readiness`
    fn mark_ready(&mut self, view: &View<'_>, postgres_version: u32, candidate: &Candidate<'_>) -> Result<(), Raised> {
        if self.ready.contains(candidate.name) || !self.names.members.contains(candidate.name) {
            return Ok(());
        }
        let has_caught_up = candidate.has_reached(self.primary_flush_lsn);
        let is_ready = if view.config.quorum_commit_mode {
            let is_sync = match candidate.sync_state {
                "quorum" => true,
                "sync" | "potential" => postgres_version < FIRST_WITH_QUORUM_COMMIT,
                _ => false,
            };
            has_caught_up && is_sync
        } else {
            view.cluster.sync.try_is_standby(candidate.name)? || candidate.sync_state == "sync" && has_caught_up
        };
        if is_ready {
            self.ready.add(candidate.name);
        }
        Ok(())
    }
}

/// Who is chosen while the candidates are gone through, the best first.
struct Selection<'a> {
    view: View<'a>,
    wanted: i128,
    lag_limit: LagLimit,
    active: Names,
    confirmed: Names,
    /// Whether nobody else is looked at.
    is_complete: bool,
}

impl<'a> Selection<'a> {
    fn new(view: &View<'a>, postgres_version: u32, candidates: &[Candidate<'a>]) -> Result<Self, Raised> {
        let has_multiple_sync = FIRST_WITH_MULTIPLE_SYNC <= postgres_version;
        Ok(Self {
            view: *view,
            wanted: if has_multiple_sync { view.config.synchronous_node_count } else { 1 },
            lag_limit: LagLimit::of(view, candidates)?,
            active: Names::default(),
            confirmed: Names::default(),
            is_complete: false,
        })
    }

    /// The candidates that `synchronous_cross_site` leaves, in its order. The others get their reason in `replicas`.
    fn shortlist<'c>(
        &self,
        candidates: &'c [Candidate<'a>],
        replicas: &mut [Replica<'a>],
    ) -> Result<Vec<&'c Candidate<'a>>, Raised> {
        if !self.view.has(Behaviour::CrossSiteSync) {
            return Ok(candidates.iter().collect());
        }
        let policy = SitePolicy::of(&self.view);
        let mut current = Vec::new();
        for candidate in candidates {
            let lagging = self.lag_limit.exceeded_by(candidate.lsn)?;
            if lagging.is_none() {
                current.push(candidate);
            }
            // A candidate on the shortlist gets its choice later.
            replicas[candidate.index].choice = match (policy.fit(candidate.site), lagging) {
                (SiteFit::Excluded, _) if candidate.site.is_none_or(str::is_empty) => Choice::NoSite(policy.mode()),
                (SiteFit::Excluded, _) => Choice::WrongSite(policy.mode()),
                (_, lagging) => lagging.unwrap_or(Choice::OtherSitePreferred(policy.mode())),
            };
        }
        let sited: Vec<SitedStandby<'_>> =
            current.iter().map(|it| SitedStandby { site: it.site, nofailover: it.nofailover() }).collect();
        Ok(policy.shortlist(&sited, self.wanted).into_iter().map(|place| current[place]).collect())
    }

    /// What comes of a candidate. `is_ready`: it is known to have all that was committed before it was to be synchronous.
    fn consider(&mut self, candidate: &Candidate<'a>, is_ready: bool) -> Result<Choice<'a>, Raised> {
        let wanted = self.wanted;
        if self.is_complete {
            return Ok(Choice::EnoughOthers { wanted });
        }
        let tags = candidate.tags.as_ref().map_err(Clone::clone)?;
        let is_quorum = self.view.config.quorum_commit_mode;
        let choice = match self.lag_limit.exceeded_by(candidate.lsn)? {
            Some(lagging) => lagging,
            None if is_quorum && tags.nofailover() && wanted <= self.active.list.len() as i128 => Choice::NoFailover,
            None => self.choose(candidate, is_ready && (is_quorum || candidate.sync_state == "sync")),
        };
        // Before 4.0.0 a lagging standby, too, ends the search if none is wanted.
        let may_end = !matches!(choice, Choice::Lagging { .. }) || !self.view.has(Behaviour::QuorumCommit);
        self.is_complete = may_end && !is_quorum && wanted <= self.active.list.len() as i128;
        Ok(choice)
    }

    fn choose(&mut self, candidate: &Candidate<'a>, confirmed: bool) -> Choice<'a> {
        self.active.add(&self.view, candidate.name);
        match (confirmed, self.view.config.quorum_commit_mode) {
            // In quorum mode connections are counted, not names.
            (true, true) => self.confirmed.list.push(candidate.name.to_owned()),
            (true, false) => self.confirmed.add(&self.view, candidate.name),
            (false, _) => {}
        }
        Choice::Chosen { confirmed }
    }
}

/// How far a standby may be behind.
struct LagLimit {
    /// `maximum_lag_on_syncnode`; 0 or less: any distance.
    allowed_bytes: i128,
    /// The position of the best standby, or the leader's if there is one standby only.
    max_lsn: i128,
}

impl LagLimit {
    /// # Errors
    ///
    /// A position is null, in releases that do not leave such a standby out.
    fn of(view: &View<'_>, candidates: &[Candidate<'_>]) -> Result<Self, Raised> {
        if !view.has(Behaviour::SyncLagIsLimited) {
            return Ok(Self { allowed_bytes: 0, max_lsn: 0 });
        }
        let allowed_bytes = view.config.maximum_lag_on_syncnode;
        let mut positions = candidates.iter().map(|candidate| candidate.lsn);
        let mut best = positions.next().flatten();
        if candidates.len() <= 1 {
            best = Some(view.local.lsn);
        }
        for lsn in positions {
            let (Some(one), Some(two)) = (lsn, best) else {
                let (one, two) = (type_name(lsn), type_name(best));
                return Err(Raised::new(
                    "TypeError",
                    format!("'>' not supported between instances of '{one}' and '{two}'"),
                ));
            };
            best = Some(one.max(two));
        }
        Ok(Self { allowed_bytes, max_lsn: best.unwrap_or(view.local.lsn) })
    }

    fn exceeded_by(&self, lsn: Option<i128>) -> Result<Option<Choice<'static>>, Raised> {
        let allowed_bytes = self.allowed_bytes;
        if allowed_bytes <= 0 {
            return Ok(None);
        }
        let Some(lsn) = lsn else {
            return Err(Raised::new("TypeError", "unsupported operand type(s) for -: 'int' and 'NoneType'"));
        };
        let lag_bytes = self.max_lsn.saturating_sub(lsn);
        Ok((allowed_bytes < lag_bytes).then_some(Choice::Lagging { lag_bytes, allowed_bytes }))
    }
}

/// Python's name for the type of a position.
fn type_name(lsn: Option<i128>) -> &'static str {
    if lsn.is_some() { "int" } else { "NoneType" }
}

/// Names in the order in which they were chosen.
#[derive(Default)]
struct Names {
    list: Vec<String>,
    /// By the name in lower case.
    places: HashMap<String, usize>,
}

impl Names {
    /// Adds a name as the release does: to a list, or since 3.0.3 to a set that ignores the case of letters.
    fn add(&mut self, view: &View<'_>, name: &str) {
        let end = self.list.len();
        let is_set = view.has(Behaviour::SyncNamesIgnoreCase);
        let place = if is_set { *self.places.entry(lower(name).into_owned()).or_insert(end) } else { end };
        match self.list.get_mut(place) {
            Some(known) => name.clone_into(known),
            None => self.list.push(name.to_owned()),
        }
    }
}
