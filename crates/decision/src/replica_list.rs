//! The standbys that replicate from the leader, and what keeps some of them from being synchronous.
//!
//! Source: patroni/postgresql/sync.py, `_ReplicaList`, 3.1.0 to 5.0.0; before, it was part of the functions that choose.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};

use patrolint_model::behaviour::Behaviour;
use patrolint_model::cluster::{Member, Raised, Tags};
use patrolint_model::cluster::{PostgresState, ReplicationState};
use patrolint_model::config::cross_site::CrossSiteMode;
use patrolint_model::syntax::python::lower;

use crate::case_insensitive_set::CaseInsensitiveSet;
use crate::view::View;

/// A row of `pg_stat_replication`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplicaRow {
    /// Tells the connections of one standby apart, as `pid` does.
    pub connection: u64,
    /// `application_name`
    pub application_name: String,
    /// `state`, for example `streaming` or `catchup`.
    pub state: ReplicationState,
    /// `sync_state`: `async`, `potential`, `quorum` or `sync`.
    pub sync_state: String,
    /// `write_lsn` in bytes; `None`: null.
    pub write_lsn: Option<i128>,
    /// `flush_lsn` in bytes; `None`: null.
    pub flush_lsn: Option<i128>,
    /// `replay_lsn` in bytes; `None`: null.
    pub replay_lsn: Option<i128>,
}

/// A standby that replicates from the leader, and what comes of it.
#[derive(Clone, Debug)]
pub(crate) struct Replica<'a> {
    /// Its row in `pg_stat_replication`.
    pub row: &'a ReplicaRow,
    /// The member of this name, if there is one.
    pub member: Option<&'a Member>,
    /// Whether it is to be synchronous.
    pub choice: Choice<'a>,
}

/// Whether a standby is to be synchronous, and why not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Choice<'a> {
    /// The standby is to be synchronous.
    Chosen {
        /// It is synchronous already, and known to have all that was committed.
        confirmed: bool,
    },
    /// Enough others are preferred: `synchronous_node_count`.
    EnoughOthers {
        /// How many are wanted.
        wanted: i128,
    },
    /// In quorum mode it would only be taken if there were too few that may be promoted.
    NoFailover,
    /// `prefer_local` or `prefer_remote` finds enough standbys in the preferred sites.
    OtherSitePreferred(CrossSiteMode),
    /// This value of `synchronous_cross_site` excludes its site.
    WrongSite(CrossSiteMode),
    /// It has no site, and this value of `synchronous_cross_site` takes only standbys that have one.
    NoSite(CrossSiteMode),
    /// It is too far behind.
    Lagging {
        /// How far, in bytes.
        lag_bytes: i128,
        /// `maximum_lag_on_syncnode`
        allowed_bytes: i128,
    },
    /// It still has to catch up, or is taking a backup.
    NotStreaming(&'a ReplicationState),
    /// It reports no position.
    NoPosition,
    /// No member has this name.
    NotAMember,
    /// The member of this name is the leader.
    IsLeader,
    /// Its PostgreSQL is not running, by its member key.
    NotRunning(Option<&'a PostgresState>),
    /// The tag `nosync`, or a `sync_priority` of 0 or less, forbids it.
    NoSync,
    /// It ought to replicate from another standby, by the tag `replicatefrom`, and that one is connected.
    Cascades(&'a str),
    /// Another connection by the same name counts.
    Superseded,
}

impl Choice<'_> {
    /// Whether it can be a synchronous standby, though others may be preferred.
    pub(crate) fn is_eligible(&self) -> bool {
        matches!(self, Self::Chosen { .. } | Self::EnoughOthers { .. } | Self::NoFailover | Self::OtherSitePreferred(_))
    }
}

/// A standby that can be chosen.
pub(crate) struct Candidate<'a> {
    /// Its place in `CurrentState::replicas`.
    pub index: usize,
    /// As the release names it.
    pub name: &'a str,
    /// The site in its member key.
    pub site: Option<&'a str>,
    /// Which of its connections this is.
    pub connection: u64,
    /// `sync_state` of its row.
    pub sync_state: &'a str,
    /// The position that counts, in bytes.
    pub lsn: Option<i128>,
    /// The tags in its member key; an exception only where they are looked at one after the other.
    pub tags: Result<&'a Tags, Raised>,
}

impl Candidate<'_> {
    /// Whether it has the WAL up to this position, in bytes.
    pub fn has_reached(&self, lsn: i128) -> bool {
        self.lsn.is_some_and(|own| lsn <= own)
    }

    /// Whether it must not be promoted.
    pub fn nofailover(&self) -> bool {
        self.tags.as_ref().is_ok_and(|tags| tags.nofailover())
    }
}

/// The rows with what keeps them from being chosen, and those that nothing does, best first.
///
/// # Errors
///
/// The tags of a member are such that Patroni raises.
pub(crate) fn replica_list<'a>(
    view: &View<'a>,
    rows: &'a [ReplicaRow],
    synchronous_commit: &str,
) -> Result<(Vec<Replica<'a>>, Vec<Candidate<'a>>), Raised> {
    let position = |row: &ReplicaRow| match synchronous_commit {
        "remote_apply" => row.replay_lsn,
        "remote_write" => row.write_lsn,
        _ => row.flush_lsn,
    };
    let members = Members::of(view)?;
    let mut replicas = Vec::with_capacity(rows.len());
    for row in rows {
        let (member, choice) = members.judge(view, row, position(row))?;
        replicas.push(Replica { row, member, choice });
    }
    if members.has_cascades {
        supersede(&mut replicas);
        let connected: CaseInsensitiveSet = replicas
            .iter()
            .filter(|replica| is_open(replica))
            .filter_map(|replica| Some(&replica.member?.name))
            .collect();
        for replica in replicas.iter_mut().filter(|replica| is_open(replica)) {
            let Some(member) = replica.member else { continue };
            if let Some(from) = members.cascades_from(member, &connected)? {
                replica.choice = Choice::Cascades(from);
            }
        }
    }
    let mut candidates = Vec::new();
    for (index, replica) in replicas.iter().enumerate().filter(|(_, replica)| is_open(replica)) {
        let Some(member) = replica.member else { continue };
        let by_application = view.has(Behaviour::StandbysAreNamedByApplication);
        candidates.push(Candidate {
            index,
            name: if by_application { &replica.row.application_name } else { &member.name },
            site: member.site.as_deref(),
            connection: replica.row.connection,
            sync_state: &replica.row.sync_state,
            lsn: position(replica.row),
            tags: member.tags.as_ref().map_err(Clone::clone),
        });
    }
    let has_priority = view.has(Behaviour::SyncPriority);
    sort_by_first_rows(&mut candidates, &replicas);
    let rank = |candidate: &Candidate<'a>| {
        let priority = candidate.tags.as_ref().map_or(1, |tags| if has_priority { tags.sync_priority() } else { 1 });
        (priority, candidate.sync_state, candidate.lsn.is_none(), candidate.lsn)
    };
    candidates.sort_by(|one, two| rank(two).cmp(&rank(one)));
    Ok((replicas, candidates))
}

/// Whether nothing was found yet that keeps it from being chosen.
fn is_open(replica: &Replica<'_>) -> bool {
    matches!(replica.choice, Choice::Chosen { .. })
}

/// Of several connections by the same name the last one counts, and of several spellings the one that came up last.
fn supersede(replicas: &mut [Replica<'_>]) {
    let open: Vec<usize> = (0..replicas.len()).filter(|index| is_open(&replicas[*index])).collect();
    // Of each spelling the first row, and of each name the spelling and the row that count.
    let mut first: BTreeMap<&str, usize> = BTreeMap::new();
    let mut last: BTreeMap<Cow<'_, str>, (usize, usize)> = BTreeMap::new();
    for index in open.iter().copied() {
        let name = replicas[index].row.application_name.as_str();
        let rank = (*first.entry(name).or_insert(index), index);
        last.entry(lower(name)).and_modify(|known| *known = rank.max(*known)).or_insert(rank);
    }
    for index in open {
        if last.get(&lower(&replicas[index].row.application_name)).is_some_and(|(_, counting)| *counting != index) {
            replicas[index].choice = Choice::Superseded;
        }
    }
}

/// A row that has superseded others has the place of the first of them.
fn sort_by_first_rows(candidates: &mut [Candidate<'_>], replicas: &[Replica<'_>]) {
    let name = |index: usize| lower(&replicas[index].row.application_name);
    let superseded = (0..replicas.len()).rev().filter(|index| replicas[*index].choice == Choice::Superseded);
    let first: BTreeMap<Cow<'_, str>, usize> = superseded.map(|index| (name(index), index)).collect();
    candidates.sort_by_cached_key(|it| first.get(&name(it.index)).map_or(it.index, |first| it.index.min(*first)));
}

/// The members that a row can belong to.
struct Members<'a> {
    /// The last one of several that differ by the case of letters counts.
    by_name: HashMap<Cow<'a, str>, &'a Member>,
    has_cascades: bool,
}

impl<'a> Members<'a> {
    fn of(view: &View<'a>) -> Result<Self, Raised> {
        let has_cascades = view.has(Behaviour::CascadingStandbysAreNotSync);
        let mut by_name = HashMap::with_capacity(view.cluster.members.len());
        for member in view.cluster.members.iter() {
            if has_cascades && (!member.is_running() || nosync(view, member)?) {
                continue;
            }
            let name = lower(&member.name);
            if view.has(Behaviour::LeaderIsNoStandby) && name == lower(view.name) {
                continue;
            }
            by_name.insert(name, member);
        }
        Ok(Self { by_name, has_cascades })
    }

    fn get(&self, name: &str) -> Option<&'a Member> {
        self.by_name.get(&*lower(name)).copied()
    }

    /// The facts in a row itself.
    fn judge(
        &self,
        view: &View<'a>,
        row: &'a ReplicaRow,
        lsn: Option<i128>,
    ) -> Result<(Option<&'a Member>, Choice<'a>), Raised> {
        let Some(member) = self.get(&row.application_name) else { return self.explain_missing(view, row) };
        let choice = if row.state != ReplicationState::Streaming {
            Choice::NotStreaming(&row.state)
        } else if lsn.is_none() && view.has(Behaviour::SyncNeedsPosition) {
            Choice::NoPosition
        } else if view.has(Behaviour::SyncStandbysAreConfirmed) && !member.is_running() {
            Choice::NotRunning(member.state.as_ref())
        } else {
            match nosync(view, member) {
                Ok(true) => Choice::NoSync,
                // Until 2.0.1 the tags are looked at one after the other, and only until enough standbys are found.
                Err(raised) if view.has(Behaviour::SyncLagIsLimited) => return Err(raised),
                Ok(false) | Err(_) => Choice::Chosen { confirmed: false },
            }
        };
        Ok((Some(member), choice))
    }

    /// Why no member belongs to a row.
    fn explain_missing(
        &self,
        view: &View<'a>,
        row: &'a ReplicaRow,
    ) -> Result<(Option<&'a Member>, Choice<'a>), Raised> {
        let name = row.application_name.to_lowercase();
        let member = view.cluster.members.iter().rev().find(|member| lower(&member.name) == name);
        let choice = match member {
            None => Choice::NotAMember,
            Some(_) if name == view.name.to_lowercase() => Choice::IsLeader,
            Some(member) if !member.is_running() => Choice::NotRunning(member.state.as_ref()),
            Some(_) => Choice::NoSync,
        };
        Ok((member, choice))
    }

    /// The standby that a member has to replicate from instead of the leader.
    ///
    /// # Errors
    ///
    /// The tags `replicatefrom` go round in a circle: Patroni recurses until Python stops it.
    ///
    /// Source: patroni/postgresql/sync.py, `_ReplicaList._should_cascade`, 3.3.7 to 3.3.11, 4.0.6 to 4.1.5.
    fn cascades_from(&self, member: &'a Member, connected: &CaseInsensitiveSet) -> Result<Option<&'a str>, Raised> {
        let mut current = member;
        // A chain without a circle ends after as many steps as there are members.
        for _ in 0..=self.by_name.len() {
            let Some(from) = upstream(current)? else {
                let cascades = current.name != member.name && connected.contains(&current.name);
                return if cascades { upstream(member) } else { Ok(None) };
            };
            match self.get(from) {
                Some(upstream) => current = upstream,
                None => return Ok(None),
            }
        }
        Err(Raised::new("RecursionError", "maximum recursion depth exceeded while calling a Python object"))
    }
}

fn upstream(member: &Member) -> Result<Option<&str>, Raised> {
    member.tags.as_ref().map_err(Clone::clone)?.upstream()
}

fn nosync(view: &View<'_>, member: &Member) -> Result<bool, Raised> {
    Ok(member.tags.as_ref().map_err(Clone::clone)?.nosync(view.behaviours))
}
