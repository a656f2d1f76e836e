//! What to do about the margins, each with the margins that it leads to.

use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::cluster::Restriction;
use patrolint_model::config::global::SupposedSetting;

use crate::prediction::measure::Measure;
use crate::prediction::ways::Way;
use crate::quorum::commits::commit_quorum;
use crate::quorum::margins::{Property, Writes, margins_of};
use crate::quorum::overlap::Overlap;
use crate::quorum::sites::SiteRestriction;
use crate::quorum::situation::{Mode, Situation};
use crate::quorum::{QuorumReport, Tolerance};

/// In a cluster of more members the effect of a measure is not worked out.
pub(crate) const MAXIMUM_MEMBERS_ADVISED: usize = 12;
/// At most so many measures of one kind are worked out.
const MAXIMUM_ALIKE: usize = 4;

/// Something to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Advice {
    /// No switchover now: a new leader may lack acknowledged commits.
    NoSwitchover {
        /// Whether the leader repairs `/sync` by itself.
        leader_repairs: bool,
    },
    /// Without a leader, and with nobody who takes over: a way to one.
    Way(Box<Way>),
    /// A measure that widens a margin.
    Widen {
        /// What.
        measure: Measure,
        /// What it changes.
        effects: Vec<Effect>,
    },
}

/// How many losses leave a property, before and after a measure; `None`: it does not even hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Effect {
    /// Which.
    pub property: Property,
    /// Now.
    pub before: Option<usize>,
    /// Then.
    pub after: Option<usize>,
}

impl QuorumReport<'_> {
    /// What would widen the margins, the most urgent first.
    pub fn advice(&self) -> Vec<Advice> {
        let mut advice = Vec::new();
        if matches!(self.overlap, Overlap::Broken { .. }) {
            let leader_repairs = !self.outlook.writes.is_empty() && self.outlook.stuck.is_none();
            advice.push(Advice::NoSwitchover { leader_repairs });
        }
        advice.extend(self.ways.iter().cloned().map(|way| Advice::Way(Box::new(way))));
        let Some(before) = self.steady.or_else(|| self.tolerance()) else { return advice };
        if self.situation.leader.is_some() && self.situation.world.nodes.len() <= MAXIMUM_MEMBERS_ADVISED {
            advice.extend(self.measures().into_iter().filter_map(|measure| self.widen(measure, before)));
        }
        advice
    }

    /// The measure with its effects, if it widens a margin or brings a member back, and breaks nothing.
    fn widen(&self, measure: Measure, before: Tolerance) -> Option<Advice> {
        let after = measure.taken(self.situation.world);
        let situation = Situation::of(&after).ok()?;
        let after = Tolerance::of(&margins_of(&situation, &commit_quorum(&situation))?);
        let effect = |property: Property| Effect {
            property,
            before: before.of_property(property),
            after: after.of_property(property),
        };
        let effects: Vec<Effect> = [Property::Writes, Property::Failover, Property::Commits].map(effect).to_vec();
        let changed: Vec<Effect> = effects.into_iter().filter(|effect| effect.before != effect.after).collect();
        let widens = changed.iter().any(|effect| effect.before < effect.after);
        let breaks = changed.iter().any(|effect| effect.after.is_none());
        let returns = matches!(measure, Measure::BringBack(_));
        ((widens || returns) && !breaks).then_some(Advice::Widen { measure, effects: changed })
    }

    fn measures(&self) -> Vec<Measure> {
        let situation = &self.situation;
        let nodes = || situation.world.nodes.iter().filter(|(name, _)| situation.leader != Some(name));
        let writes_stop = self.margins.as_ref().is_some_and(|margins| margins.outcome(0).writes == Writes::Stop);
        let set = |condition: bool, setting: SupposedSetting| condition.then_some(Measure::Set(setting));
        let stopped = nodes().filter(|(_, node)| !node.local.running).take(MAXIMUM_ALIKE);
        let tagged = nodes().filter(|(_, node)| node.local.running && node.local.tags.nofailover()).take(MAXIMUM_ALIKE);
        let free = |name: &String| Measure::Free(name.clone(), Restriction::NoFailover);
        let present = self.steady.or_else(|| self.tolerance()).and_then(|tolerance| tolerance.failover);
        let choice = self.choices.iter().find(|choice| present < choice.tolerance.failover);
        let count = choice.map(|choice| Measure::Set(SupposedSetting::SynchronousNodeCount(choice.node_count)));
        let is_asynchronous = situation.mode == Mode::Asynchronous && !situation.config.standby_cluster;
        // An older release reads `synchronous_mode: quorum` as off.
        let mut possible = self.snapshot.inferred_releases.iter().flat_map(|inferred| &inferred.possible);
        let can_be_older = situation.world.with_assumed_version().next().is_some()
            && possible.any(|release| !Behaviours::of(*release).has(Behaviour::QuorumCommit));
        let mode = match situation.behaviours.has(Behaviour::QuorumCommit) && !can_be_older {
            true => SupposedSetting::QuorumMode,
            false => SupposedSetting::SynchronousMode,
        };
        let fallback = SiteRestriction::of(situation).and_then(|restriction| restriction.mode.with_fallback());
        set(situation.config.paused, SupposedSetting::Pause(false))
            .into_iter()
            .chain(stopped.map(|(name, _)| Measure::BringBack(name.clone())))
            .chain(fallback.map(|mode| Measure::Set(SupposedSetting::CrossSite(mode))))
            .chain(set(writes_stop && situation.config.synchronous_mode_strict, SupposedSetting::NotStrict))
            .chain(tagged.map(|(name, _)| free(name)))
            .chain(count)
            .chain(set(is_asynchronous, mode))
            .collect()
    }
}
