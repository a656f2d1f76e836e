//! Who counts: for acknowledging commits, for electing a leader, and what losses the cluster survives.

pub mod advice;
pub mod choices;
pub mod commits;
pub mod contest;
pub mod margins;
pub mod outlook;
pub mod overlap;
pub mod seats;
pub mod sites;
pub mod situation;

use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::VoidedGuarantee;

use crate::quorum::commits::commit_quorum;
use crate::quorum::margins::margins_of;
use crate::quorum::overlap::overlap_of;
use std::sync::Arc;

use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::world::World;
use patrolint_model::cluster::Raised;

use crate::ailment::Ailment;
use crate::failsafe::Failsafe;
use crate::prediction::evaluation::evaluate;
use crate::prediction::open::{Assumption, Dependency, examine, settle_winners};
use crate::prediction::seen::Seen;
use crate::prediction::ways::Way;
use crate::prediction::{Prediction, Question, predict_without_ways, ways};
use crate::quorum::choices::{Choice, choices};
use crate::quorum::commits::CommitQuorum;
use crate::quorum::contest::{Contest, Nodes};
use crate::quorum::margins::{Margins, Property};
use crate::quorum::outlook::Outlook;
use crate::quorum::overlap::Overlap;
use crate::quorum::seats::Seat;
use crate::quorum::situation::{Mode, Situation};
use crate::simulation::margin::Succession;

pub use crate::quorum::sites::Site;

/// Everything that `patrolint quorum` reports.
#[derive(Debug)]
pub struct QuorumReport<'a> {
    /// What is known.
    pub situation: Situation<'a>,
    /// The input, for questions that are asked only if the report needs them.
    pub snapshot: &'a ClusterSnapshot,
    /// What a commit waits for.
    pub commits: CommitQuorum,
    /// `quorum` of `/sync`: the votes that a candidate needs besides its own; `None` when it needs none.
    pub votes_needed: Option<i128>,
    /// The races; `None`: there are too many members for them.
    pub(crate) contest: Option<Contest<'a>>,
    /// The leader, if something is wrong with it already; one that is dead is part of every loss.
    pub ailment: Option<(&'a str, Ailment)>,
    /// The primary that goes on without the leader key, if one does.
    pub failsafe: Option<Failsafe>,
    /// What is survived; `None`: there are too many members to try all sets, or the primary is in failsafe mode and steps down with
    /// any loss.
    pub margins: Option<Margins<'a>>,
    /// Whether every set that can acknowledge a commit overlaps with every set that can elect.
    pub overlap: Overlap,
    /// The leader's next changes to `/sync` and `synchronous_standby_names`.
    pub outlook: Outlook,
    /// What would be survived in the steady state, if that is another one than the present.
    pub steady: Option<Tolerance>,
    /// What is survived one loss after another; `None`: it was not simulated, or clients cannot write even now.
    pub succession: Option<Succession>,
    /// Other values of `synchronous_node_count` with what would be survived.
    pub choices: Vec<Choice>,
    /// Facts that are missing and without which the rest is a guess.
    pub missing: Vec<Dependency>,
    /// What was taken for granted in the race.
    pub assumptions: Vec<Assumption>,
    /// Ways to a leader, if there is none and nobody takes over.
    pub ways: Vec<Way>,
    /// How many losses of members, whichever they are, have to leave automatic failover and writes; `None`: nothing is required.
    pub required: Option<usize>,
    /// The sites whose loss is tried. It has to leave both, too, if something is required.
    pub sites: Vec<Site>,
    /// What was taken for granted about replication.
    pub supposed: Vec<Supposition>,
    /// What was looked at.
    pub seen: Seen,
}

/// The largest number of members whose loss, whichever they are, leaves each property; `None`: it does not even hold now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tolerance {
    /// Somebody leads or takes over.
    pub failover: Option<usize>,
    /// No acknowledged commit is lost by a failover.
    pub commits: Option<usize>,
    /// Clients can write.
    pub writes: Option<usize>,
}

impl Tolerance {
    /// The numbers of these margins.
    pub fn of(margins: &Margins<'_>) -> Self {
        Self {
            failover: margins.tolerated(Property::Failover),
            commits: margins.tolerated(Property::Commits),
            writes: margins.tolerated(Property::Writes),
        }
    }

    /// The number for one property.
    pub fn of_property(self, property: Property) -> Option<usize> {
        match property {
            Property::Failover => self.failover,
            Property::Commits => self.commits,
            Property::Writes => self.writes,
        }
    }
}

/// Makes the report.
///
/// # Errors
///
/// The data in the DCS is such that Patroni's own loader fails.
pub fn report<'a>(snapshot: &'a ClusterSnapshot, world: &'a World) -> Result<QuorumReport<'a>, Raised> {
    let situation = Situation::of(world)?;
    let commits = commit_quorum(&situation);
    let failsafe = Failsafe::of(world);
    let margins = if failsafe.is_none() { margins_of(&situation, &commits) } else { None };
    let outlook = Outlook::of(&situation, &commits);
    // The margins cover what is lost with the hosts.
    let mut hosts_up = world.clone();
    hosts_up.dcs_servers = Arc::default();
    let crash = Question::Crash { nodes: Vec::new() };
    let evaluation = evaluate(&hosts_up, &crash);
    let (mut missing, assumptions) = examine(snapshot, &hosts_up, &crash, &evaluation);
    settle_winners(&mut missing, &evaluation);
    Ok(QuorumReport {
        votes_needed: (situation.mode == Mode::Quorum && situation.is_active).then_some(situation.cluster.sync.quorum),
        contest: Contest::new(world),
        overlap: overlap_of(&situation, &commits),
        steady: steady(world, &outlook),
        choices: margins.as_ref().map_or_else(Vec::new, |it| choices(world, &situation, it.contest.names.len())),
        ailment: Ailment::of(world),
        failsafe,
        margins,
        outlook,
        missing,
        assumptions,
        ways: if world.leader() == world.dead_leader() {
            ways::find(&hosts_up, &crash, &evaluation, None)
        } else {
            Vec::new()
        },
        succession: None,
        required: None,
        sites: Site::failure_domains(world),
        supposed: supposed(&situation, &commits),
        seen: Seen::of(snapshot),
        commits,
        situation,
        snapshot,
    })
}

/// What would be survived once `/sync` is as it is going to be.
fn steady(world: &World, outlook: &Outlook) -> Option<Tolerance> {
    let key = outlook.steady_key()?;
    let mut settled = world.clone();
    settled.suppose_sync(Some(key));
    // The leader's list of standbys is that of the present.
    settled.nodes.values_mut().for_each(|node| node.primary = None);
    let situation = Situation::of(&settled).ok()?;
    let margins = margins_of(&situation, &commit_quorum(&situation))?;
    Some(Tolerance::of(&margins))
}

impl QuorumReport<'_> {
    /// One entry a member, and one for every name in `/sync` that is none.
    pub fn seats(&self) -> Vec<Seat<'_>> {
        seats::seats(&self.situation, &self.commits, self.contest.as_ref())
    }

    /// What a manual switchover would do: first without a candidate, then to each of the first `limit` replicas.
    /// Each prediction has its own copy of the cluster, so they are made one at a time.
    pub fn switchovers(&self, limit: usize) -> impl Iterator<Item = Prediction> {
        let world = self.situation.world;
        let leader = world.leader();
        let any = Question::switchover(None);
        let named = world
            .nodes
            .keys()
            .filter(move |name| leader.is_some_and(|it| it != *name))
            .take(limit)
            .map(|it| Question::switchover_to(it));
        let predict = |question| predict_without_ways(self.snapshot, world.clone(), &question).0;
        leader.map(|_| any).into_iter().chain(named).map(predict)
    }

    /// The findings that bear on this report, the gravest first.
    pub fn warnings(&self) -> impl Iterator<Item = &VoidedGuarantee> {
        const OF_RESTARTS: [Guarantee; 5] =
            [Guarantee::Shutdown, Guarantee::Restart, Guarantee::PatroniStart, Guarantee::Boot, Guarantee::DcsRestart];
        self.situation.world.voided.iter().filter(|voided| !OF_RESTARTS.contains(&voided.guarantee))
    }

    /// The finding that shows something broken now, or a failover that would not work although the votes suffice.
    pub fn objection(&self) -> Option<&VoidedGuarantee> {
        let broken = self.warnings().find(|voided| voided.is_broken_now());
        broken.or_else(|| self.margins.as_ref()?.objection(&self.situation))
    }

    /// Whether something is broken now, or a finding denies the failover that the votes allow.
    pub fn is_unsafe(&self) -> bool {
        let writes_stop = self.tolerance().is_some_and(|tolerance| tolerance.writes.is_none());
        let is_down = self.ailment.is_some() || self.situation.leader.is_none() || writes_stop;
        self.missing.is_empty() && is_down
            || self.warnings().any(VoidedGuarantee::is_broken_now)
            || self.missing.is_empty() && self.objection().is_some()
    }

    /// Whether fewer losses are survived than required; `None`: it is not known, or nothing is required.
    pub fn is_too_weak(&self) -> Option<bool> {
        let required = self.required.filter(|_| self.missing.is_empty())?;
        match (&self.margins, &self.failsafe) {
            (Some(margins), _) => {
                let is_denied = required > 0
                    && [margins::Property::Failover, margins::Property::Writes]
                        .into_iter()
                        .any(|it| margins.is_denied(&self.situation, it));
                Some(is_denied || self.breaking(margins, required).is_some())
            }
            // The primary steps down with any loss.
            (None, Some(_)) => Some(0 < required || !self.sites.is_empty()),
            (None, None) => None,
        }
    }

    /// The smallest loss that should leave automatic failover and writes, and does not, with what it breaks.
    pub fn breaking(&self, margins: &Margins<'_>, required: usize) -> Option<(Nodes, Property)> {
        let properties = [Property::Failover, Property::Writes];
        let smallest = properties.into_iter().filter_map(|property| {
            let lost = margins.minimal_breaking(property).into_iter().next()?;
            (lost.count_ones() as usize <= required).then_some((lost, property))
        });
        let sites = self.sites.iter().flat_map(|site| {
            let lost = site.lost(margins);
            properties
                .into_iter()
                .filter(move |property| !margins.outcome(lost).holds(*property))
                .map(move |it| (lost, it))
        });
        smallest.chain(sites).min_by_key(|(lost, _)| lost.count_ones())
    }

    /// What is survived now; `None` when the sets of losses were not tried.
    pub fn tolerance(&self) -> Option<Tolerance> {
        self.margins.as_ref().map(Tolerance::of)
    }
}

/// Something about replication that no input contains.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Supposition {
    /// `synchronous_standby_names` on this leader is as `/sync` requires.
    StandbyNames(String),
    /// These members replicate from the leader, by their own keys and answers.
    Replicate {
        /// The leader.
        leader: String,
        /// Who.
        members: Vec<String>,
    },
}

/// What this report takes for granted beyond what the race does.
fn supposed(situation: &Situation<'_>, commits: &CommitQuorum) -> Vec<Supposition> {
    let mut supposed = Vec::new();
    let Some(leader) = situation.leader.filter(|_| situation.mode != Mode::Asynchronous) else { return supposed };
    if situation.is_active && !commits.names.is_empty() {
        supposed.push(Supposition::StandbyNames(leader.to_owned()));
    }
    if !situation.rows_are_seen {
        let members = situation.streaming().map(str::to_owned).collect();
        supposed.push(Supposition::Replicate { leader: leader.to_owned(), members });
    }
    supposed
}
