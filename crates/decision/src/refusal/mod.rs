//! Why Patroni refused a request, or promoted nobody, where no log says so.
//!
//! A prediction goes from facts to an answer. This goes the other way: it tries the values of the missing facts, and keeps those with
//! which Patroni's decisions give the observed answer. What blocks in all of them is a cause. What blocks in some remains possible.

pub mod blocker;
mod faults;
mod response;
mod scenarios;

use std::collections::BTreeSet;

use patrolint_evidence::snapshot::ClusterSnapshot;
use patrolint_evidence::snapshot::node::Given;
use patrolint_evidence::world::World;
use patrolint_model::config::global::SupposedSetting;

use crate::api::Kind;
use crate::prediction::evaluation::{evaluate, first_refusal};
use crate::prediction::measure::Measure;
use crate::prediction::ways::Way;
use crate::prediction::{Gate, Question, ways};
use crate::refusal::blocker::{Blocker, BlockerKind};
use crate::refusal::scenarios::{FORMER_LEADER, Scenario, UNLISTED_VOTERS};

pub use crate::refusal::response::Response;

/// The search gives up if scenarios × requests × members² exceeds this, which takes about a second.
const MAX_WORK: usize = 50_000;

/// How much is known about the members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberEvidence {
    /// The input shows them.
    Shown,
    /// Only names from the request are known. Roles, tags and positions are made up, so no cause can be certain.
    Sketched,
}

/// The reasons for a refusal, or for a leader race without a winner.
#[derive(Clone, Debug)]
pub struct Refusal {
    /// The gate that refused.
    pub gate: Gate,
    /// What blocks whatever the missing facts are.
    pub causes: Vec<Blocker>,
    /// What remains possible, the likeliest first. It is empty if the causes explain the answer.
    pub candidates: Vec<Blocker>,
    /// The candidates that the input itself shows, and that suffice under Patroni's default settings.
    pub likely: Vec<Blocker>,
    /// The missing fact that tells the candidates apart best; `None` if there are none.
    pub deciding: Option<DecidingFact>,
    /// The ways out, the safest first.
    pub ways: Vec<Way>,
    /// Whether ending the pause helps with the likeliest facts. It is among the ways only if it helps with all.
    pub may_resume: bool,
    /// The site that the request names.
    pub site: Option<String>,
    /// The likeliest facts, for the details of a report.
    pub world: World,
    /// Whether the input shows the dynamic configuration.
    pub has_config: bool,
    /// How much the input shows of the members.
    pub members: MemberEvidence,
}

/// What to look up next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecidingFact {
    /// The leader's release.
    Release,
    /// The list of members.
    Members,
    /// The dynamic configuration.
    Configuration,
    /// The voters in `/sync`.
    Voters,
    /// What the refusing members got from the others. Their logs have it.
    Responses,
}

/// One set of facts that gives the observed answer.
#[derive(Debug)]
struct Hypothesis {
    blockers: Vec<Blocker>,
    /// The index of its scenario.
    scenario: usize,
    /// The index of its request.
    question: usize,
    /// Whether it needs a fault that the input does not show.
    has_hidden_fault: bool,
}

impl Refusal {
    /// Explains the response to a request. `requests` has several entries if the input does not show which one was made.
    ///
    /// Returns `None` if no facts that fit the input give this response, or if the cluster is too large.
    pub fn of_request(
        cluster: &ClusterSnapshot,
        members: MemberEvidence,
        requests: &[Question],
        response: &Response,
        given: Given,
    ) -> Option<Self> {
        let scenarios = scenarios::with_leader(cluster, members, given, MAX_WORK / requests.len().max(1))?;
        let (mut hypotheses, mut gate) = (Vec::new(), None);
        for (scenario, Scenario { world, .. }) in scenarios.iter().enumerate() {
            for (question, request) in requests.iter().enumerate() {
                let mut blockers_if = |at_api: &World, at_leader: &World| {
                    let report = first_refusal(at_api, at_leader, request).filter(|it| response.is_from(it))?;
                    gate = Some(report.gate);
                    let world = if report.gate == Gate::Leader { at_leader } else { at_api };
                    Some(blocker::of_request(world, request, &report))
                };
                let found = blockers_if(world, world);
                let has_hidden_fault = found.is_none();
                let found = match found {
                    Some(blockers) => vec![blockers],
                    None => {
                        let refused = faults::of_request(world, request, members, response, &mut blockers_if);
                        [refused, faults::after_acceptance(world, request, response)].concat()
                    }
                };
                let hypothesis = |blockers| Hypothesis { blockers, scenario, question, has_hidden_fault };
                hypotheses.extend(found.into_iter().map(hypothesis));
            }
        }
        Self::conclude(gate.unwrap_or(Gate::Leader), hypotheses, &scenarios, requests, members)
    }

    /// Explains why a cluster without a leader promotes nobody. Returns `None` if the cluster is too large.
    pub fn of_leader_race(cluster: &ClusterSnapshot, given: Given) -> Option<Self> {
        let scenarios = scenarios::without_leader(cluster, given, MAX_WORK)?;
        let mut hypotheses = Vec::new();
        for (scenario, Scenario { world, has_config, .. }) in scenarios.iter().enumerate() {
            let evaluation = evaluate(world, &Question::crash());
            let has_hidden_fault = evaluation.accepted;
            let found = match has_hidden_fault {
                true => faults::of_leader_race(world, &evaluation, *has_config),
                false => vec![blocker::of_leader_race(world, &evaluation)],
            };
            let hypothesis = |blockers| Hypothesis { blockers, scenario, question: 0, has_hidden_fault };
            hypotheses.extend(found.into_iter().map(hypothesis));
        }
        Self::conclude(Gate::Race, hypotheses, &scenarios, &[Question::crash()], MemberEvidence::Shown)
    }

    /// Whether the causes explain the answer.
    pub fn is_decided(&self) -> bool {
        self.candidates.is_empty()
    }

    /// Whether the leader can have stepped down although the response reports no success.
    pub fn allows_demotion(&self) -> bool {
        self.candidates.iter().any(|it| it.kind.follows_demotion())
    }

    /// Whether the request is not valid in any cluster, so that Patroni's own message says it all.
    pub fn is_only_invalid(&self) -> bool {
        self.is_decided() && self.causes.iter().all(|cause| cause.kind == BlockerKind::Request)
    }

    fn conclude(
        gate: Gate,
        mut hypotheses: Vec<Hypothesis>,
        scenarios: &[Scenario],
        questions: &[Question],
        members: MemberEvidence,
    ) -> Option<Self> {
        // A refusal for a reason that has no name here must not make the named ones look certain.
        if hypotheses.iter().any(|hypothesis| hypothesis.blockers.is_empty()) {
            return None;
        }
        hypotheses.sort_by_key(|it| (!scenarios[it.scenario].is_likely, it.has_hidden_fault));
        let likeliest = hypotheses.first()?;
        let (causes, candidates) = common_and_other_blockers(gate, &hypotheses, members);
        let Scenario { world, has_config, .. } = &scenarios[likeliest.scenario];
        let release = |it: &Hypothesis| scenarios[it.scenario].world.leader_version();
        let fitting: BTreeSet<_> =
            hypotheses.iter().filter(|it| it.blockers == likeliest.blockers).map(release).collect();
        let is_release_open = world.leader().is_some() && hypotheses.iter().any(|it| !fitting.contains(&release(it)));
        let deciding = if candidates.is_empty() {
            None
        } else if members == MemberEvidence::Sketched {
            Some(DecidingFact::Members)
        } else if likeliest.has_hidden_fault {
            Some(DecidingFact::Responses)
        } else if is_release_open {
            Some(DecidingFact::Release)
        } else if !has_config {
            Some(DecidingFact::Configuration)
        } else if gate == Gate::Race && candidates[0].kind == BlockerKind::Quorum {
            Some(DecidingFact::Voters)
        } else {
            Some(DecidingFact::Responses)
        };
        let mut ways = Vec::new();
        // Whom to promote in a cluster without a leader follows from its leader race, and not from the request.
        if members == MemberEvidence::Shown && causes.iter().all(|it| it.kind != BlockerKind::NoLeader) {
            ways = ways_out(&hypotheses, scenarios, questions);
        }
        // Without the cause, only waiting or another switchover is certain to do no harm.
        let is_harmless =
            |measure: &Measure| measure.is_wait() || matches!(measure, Measure::Request(Kind::Switchover, _));
        ways.retain(|way| candidates.is_empty() || is_harmless(&way.measure));
        let mut likely: Vec<Blocker> =
            likeliest.blockers.iter().filter(|it| candidates.contains(it)).cloned().collect();
        let is_shown = |blocker: &Blocker| match (blocker.kind, &blocker.member) {
            (BlockerKind::Lag, Some(name)) => world.is_lagging(name),
            (kind, _) => kind == BlockerKind::KnownBug && !is_release_open,
        };
        if members == MemberEvidence::Sketched || likeliest.has_hidden_fault || !likely.iter().all(is_shown) {
            likely.clear();
        }
        let resume = Measure::Set(SupposedSetting::Pause(false));
        let may_resume = ways::advisable(world, &questions[likeliest.question], resume).is_some();
        let site = match &questions[likeliest.question] {
            Question::Change { request, .. } => request.site().map(str::to_owned),
            Question::Crash { .. } | Question::Event { .. } => None,
        };
        Some(Self {
            may_resume,
            site,
            gate,
            causes,
            candidates,
            likely,
            deciding,
            ways,
            world: world.clone(),
            has_config: *has_config,
            members,
        })
    }
}

/// The blockers of every hypothesis, and those of some. A hypothesis that contains another one explains nothing more.
fn common_and_other_blockers(
    gate: Gate,
    hypotheses: &[Hypothesis],
    members: MemberEvidence,
) -> (Vec<Blocker>, Vec<Blocker>) {
    let mut distinct: Vec<&[Blocker]> = Vec::new();
    for hypothesis in hypotheses {
        if !distinct.contains(&hypothesis.blockers.as_slice()) {
            distinct.push(&hypothesis.blockers);
        }
    }
    let contains = |all: &[Blocker], part: &[Blocker]| part.len() < all.len() && part.iter().all(|it| all.contains(it));
    let minimal: Vec<&[Blocker]> =
        distinct.iter().copied().filter(|one| !distinct.iter().any(|other| contains(one, other))).collect();
    let (mut common, mut others) = (Vec::<Blocker>::new(), Vec::<Blocker>::new());
    for blocker in minimal.iter().copied().flatten() {
        // What happens after the gates is not modelled in full, so it is never certain.
        let is_common = members == MemberEvidence::Shown
            && !blocker.kind.follows_demotion()
            && minimal.iter().all(|set| set.contains(blocker));
        let list = if is_common { &mut common } else { &mut others };
        if !list.contains(blocker) {
            list.push(blocker.clone());
        }
    }
    // In a race, every member has a reason of its own. While the cause is open, none of those is ruled out.
    // Nor is a stopped member, which only some releases consider for a request.
    if !others.is_empty() {
        let is_open = |blocker: &&Blocker| gate == Gate::Race || blocker.kind == BlockerKind::NotRunning;
        for blocker in distinct.iter().copied().flatten().filter(is_open) {
            if !common.contains(blocker) && !others.contains(blocker) {
                others.push(blocker.clone());
            }
        }
    }
    let named: Vec<BlockerKind> = others.iter().filter(|it| it.member.is_some()).map(|it| it.kind).collect();
    others.retain(|it| it.member.is_some() || !it.kind.follows_demotion() || !named.contains(&it.kind));
    // What keeps a running member from being promoted is the news. That a stopped one cannot be is not.
    common.sort_by_key(|blocker| blocker.kind == BlockerKind::NotRunning);
    (common, others)
}

/// The ways out of the likeliest hypothesis that also work in the others that need no hidden fault.
fn ways_out(hypotheses: &[Hypothesis], scenarios: &[Scenario], questions: &[Question]) -> Vec<Way> {
    let plain = hypotheses.iter().filter(|it| !it.has_hidden_fault && scenarios[it.scenario].is_likely);
    let mut plain: Vec<_> = plain.map(|it| (&scenarios[it.scenario].world, &questions[it.question])).collect();
    if plain.is_empty() {
        // The response itself can show an unusual state, such as synchronous mode without a standby.
        let first = hypotheses.first().filter(|it| !it.has_hidden_fault);
        plain.extend(first.map(|it| (&scenarios[it.scenario].world, &questions[it.question])));
    }
    let Some(((world, question), others)) = plain.split_first() else { return Vec::new() };
    let mut ways = ways::find(world, question, &evaluate(world, question), None);
    // The name of a member that is no longer listed is made up, so no command can use it.
    ways.retain(|way| !matches!(&way.measure, Measure::BringBack(name) if name == FORMER_LEADER || UNLISTED_VOTERS.contains(&name.as_str())));
    ways.retain(|way| others.iter().all(|(world, question)| way.measure.succeeds(world, question)));
    ways
}
