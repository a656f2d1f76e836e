//! Words for what would raise the fault tolerance of a cluster.

use patrolint_decision::prediction::measure::Measure;
use patrolint_decision::quorum::advice::{Advice, Effect};
use patrolint_decision::quorum::margins::Property;
use patrolint_model::command::CommandTarget;
use patrolint_model::config::global::SupposedSetting;

use crate::phrase::{counted, listed, sentence};
use crate::prediction::ways;
use crate::prediction::words::outcome;
use crate::sites;

const RESUME_RISK: &str =
    "Risk: Patroni then starts any stopped PostgreSQL, and demotes a primary that is not the leader.";

/// An action in the parts that stand on separate lines.
#[derive(Debug)]
pub struct Suggestion {
    /// What to do, and what for.
    pub action: String,
    /// The command that does it.
    pub command: Option<String>,
    /// Its result, cost or risk.
    pub effects: Vec<String>,
}

impl Suggestion {
    /// A suggestion without a command, whose effect is not predicted.
    pub fn plain(action: impl Into<String>) -> Self {
        Self { action: action.into(), command: None, effects: Vec::new() }
    }

    /// All of its sentences.
    pub fn text(&self) -> String {
        [std::slice::from_ref(&self.action), &self.effects].concat().join(" ")
    }
}

/// The advice for a cluster of so many members.
pub fn suggestion(advice: &Advice, target: &CommandTarget, members: usize) -> Suggestion {
    match advice {
        Advice::NoSwitchover { leader_repairs: true } => Suggestion::plain(
            "Do not switch over until the leader has updated /sync, because the new leader could lack commits.",
        ),
        Advice::NoSwitchover { leader_repairs: false } => Suggestion::plain(
            "Do not switch over, because the new leader could lack commits. Patroni will not repair this by itself. \
             Run patrolint check on the same input for the fix.",
        ),
        Advice::Way(way) => Suggestion {
            action: sentence(&ways::instruction(way)),
            command: ways::command(&way.measure, target).map(String::from),
            effects: [format!("Result: {}.", outcome(&way.outcome))]
                .into_iter()
                .chain(ways::risks(way).iter().map(|risk| format!("Risk: {risk}")))
                .collect(),
        },
        Advice::Widen { measure, effects } => {
            let (gains, losses): (Vec<Effect>, Vec<Effect>) =
                merged(effects).into_iter().partition(|it| it.before < it.after);
            let is_whole = |it: &Effect| has_twin(it, effects);
            let gains: Vec<String> = gains.iter().map(|it| gain(it, is_whole(it), members)).collect();
            let is_resume = *measure == Measure::Set(SupposedSetting::Pause(false));
            let purpose = match measure {
                _ if is_resume || gains.is_empty() => String::new(),
                Measure::Free(..) => String::new(),
                _ => format!(" to {}", listed(&gains)),
            };
            let result =
                matches!(measure, Measure::Free(..)).then(|| format!("Result: the cluster can {}.", listed(&gains)));
            let risk = is_resume.then(|| RESUME_RISK.to_owned());
            let costs: Vec<String> =
                cost(measure).into_iter().chain(losses.iter().map(|it| loss(it, is_whole(it)))).collect();
            Suggestion {
                action: format!("{}{purpose}.", action(measure)),
                command: ways::command(measure, target).map(String::from),
                effects: result
                    .into_iter()
                    .chain(risk)
                    .chain((!costs.is_empty()).then(|| format!("Cost: {}.", costs.join(", and "))))
                    .collect(),
            }
        }
    }
}

/// Failover and writes usually change together, which is said once.
fn merged(effects: &[Effect]) -> Vec<Effect> {
    effects.iter().filter(|it| it.property != Property::Writes || !has_twin(it, effects)).copied().collect()
}

fn has_twin(effect: &Effect, effects: &[Effect]) -> bool {
    [Property::Failover, Property::Writes].into_iter().all(|property| effects.contains(&Effect { property, ..*effect }))
}

fn action(measure: &Measure) -> String {
    match measure {
        Measure::BringBack(name) => format!("Bring {name} back ({})", ways::HOW_TO_BRING_BACK),
        Measure::Free(name, _) => {
            format!(
                "If {name} may become the leader, remove nofailover (or failover_priority 0) from its tags in patroni.yml and reload"
            )
        }
        Measure::Set(SupposedSetting::Pause(false)) => "When maintenance is over, resume the cluster".to_owned(),
        Measure::Set(SupposedSetting::NotStrict) => "Turn off synchronous_mode_strict".to_owned(),
        Measure::Set(SupposedSetting::SynchronousNodeCount(count)) => format!("Set synchronous_node_count={count}"),
        Measure::Set(SupposedSetting::CrossSite(mode)) => format!("Set synchronous_cross_site={}", mode.name()),
        Measure::Set(SupposedSetting::QuorumMode | SupposedSetting::SynchronousMode) => {
            "Turn on synchronous mode".to_owned()
        }
        other => ways::measure(other),
    }
}

fn cost(measure: &Measure) -> Option<String> {
    let Measure::Set(setting) = measure else { return None };
    Some(match setting {
        SupposedSetting::QuorumMode | SupposedSetting::SynchronousMode | SupposedSetting::SynchronousNodeCount(1) => {
            "every commit waits for a standby".to_owned()
        }
        SupposedSetting::SynchronousNodeCount(count) => format!("every commit waits for {count} standbys"),
        SupposedSetting::NotStrict => {
            "until a standby is back, new commits exist only on the leader, so data loss is possible".to_owned()
        }
        SupposedSetting::CrossSite(mode) => sites::cost_of(*mode)?.to_owned(),
        _ => return None,
    })
}

fn gain(effect: &Effect, is_whole: bool, members: usize) -> String {
    let failed = counted(effect.after.unwrap_or(0), "failed member");
    match (effect.property, effect.before) {
        (Property::Commits, _) if effect.after >= Some(members) => "prevent data loss on failover".to_owned(),
        (Property::Commits, _) => format!("prevent data loss with up to {failed}"),
        (Property::Writes, None) => "unblock commits".to_owned(),
        (Property::Failover, None) => "get a leader again".to_owned(),
        _ if is_whole => format!("tolerate {failed}"),
        (Property::Failover, _) => format!("keep automatic failover with {failed}"),
        (Property::Writes, _) => format!("keep writing with {failed}"),
    }
}

fn loss(effect: &Effect, is_whole: bool) -> String {
    let (before, after) = (effect.before.unwrap_or(0), effect.after.unwrap_or(0));
    let subject = match effect.property {
        Property::Commits if after == 0 => return "a failover can lose recent commits".to_owned(),
        Property::Commits => return format!("data loss is possible with {}", counted(after + 1, "failed member")),
        _ if is_whole => "the cluster tolerates",
        Property::Failover => "automatic failover tolerates",
        Property::Writes => "writes tolerate",
    };
    format!("{subject} {} instead of {before}", counted(after, "failed member"))
}
