//! What a change costs and brings, the gravest first.

use patrolint_model::config::effective::{Effective, Setting};
use patrolint_model::config::role::ServerRole;
use patrolint_model::syntax::python;
use patrolint_model::syntax::tree::Value;

use crate::change::transition::{Demotion, Transition};
use crate::quorum::margins::Property;

/// Something that is other than before once the change is in force. Ordered from grave to slight.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Consequence {
    /// The leader cannot bring the change about: it never comes to rest.
    Stuck,
    /// The cluster becomes a standby cluster, or ceases to be one.
    StandbyCluster(Turned),
    /// How it becomes one.
    Demotion(Demotion),
    /// Whether a node of such a cluster is rewound (`use_pg_rewind`) if it has WAL that the primary cluster lacks.
    Rewinds(bool),
    /// Automatic failover is paused, or resumed.
    Pause(Turned),
    /// Commits wait for standbys, or no longer; what is survived is not known.
    SynchronousMode(Turned),
    /// Writes hang, and no longer do after the leader's next loop.
    WritesContinue {
        /// `loop_wait`, seconds.
        loop_wait_seconds: i128,
    },
    /// Another number of lost members is survived.
    Margin {
        /// What survives them.
        property: Property,
        /// The number before; `None`: it does not even hold then.
        before: Option<usize>,
        /// The number after.
        after: Option<usize>,
        /// The number of members.
        members: usize,
    },
    /// A parameter of PostgreSQL without which acknowledged commits are not on disk, or may not be.
    Durability(&'static str, Turned),
    /// Writes stop when no standby is left, or no longer (`synchronous_mode_strict`).
    Strict(Turned),
    /// The leader survives the loss of the DCS while all members answer, or no longer (`failsafe_mode`).
    Failsafe(Turned),
    /// A replica may be this far behind and win, in bytes, while commits wait for nobody.
    LagAllowed {
        /// Before.
        before: i128,
        /// After.
        after: i128,
    },
    /// A failover begins at most so many seconds after the leader's last loop.
    FailoverDelay {
        /// Before.
        before: i128,
        /// After.
        after: i128,
    },
    /// These survive fewer losses on the way than before and after.
    WeakerMeanwhile(Vec<Property>),
}

/// Which way something is turned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Turned {
    /// It was off.
    On,
    /// It was on.
    Off,
}

impl Turned {
    fn of(before: bool, after: bool) -> Option<Self> {
        match (before, after) {
            (false, true) => Some(Self::On),
            (true, false) => Some(Self::Off),
            _ => None,
        }
    }
}

impl Consequence {
    /// Whether it only describes how another one comes about.
    pub fn is_detail(&self) -> bool {
        matches!(self, Self::Demotion(_) | Self::Rewinds(_))
    }

    /// Whether something is lost by it.
    pub fn is_loss(&self) -> bool {
        match self {
            Self::Stuck | Self::WeakerMeanwhile(_) | Self::StandbyCluster(_) => true,
            Self::Pause(turned) | Self::Strict(turned) => *turned == Turned::On,
            Self::SynchronousMode(turned) | Self::Durability(_, turned) | Self::Failsafe(turned) => {
                *turned == Turned::Off
            }
            Self::WritesContinue { .. } | Self::Demotion(_) | Self::Rewinds(_) => false,
            Self::Margin { before, after, .. } => after < before,
            Self::LagAllowed { before, after } | Self::FailoverDelay { before, after } => before < after,
        }
    }
}

/// What follows from a node's settings alone.
pub(super) fn of_settings(old: &Effective, new: &Effective) -> Vec<Consequence> {
    let is_on = |effective: &Effective, name: &str| {
        effective.settings.at(&[name]).is_some_and(|setting| is_true(&setting.value()))
    };
    let turned = |name: &str| Turned::of(is_on(old, name), is_on(new, name));
    let is_standby = |effective: &Effective| effective.leader_role() == ServerRole::StandbyLeader;
    let mut found = Vec::new();
    found.extend(Turned::of(is_standby(old), is_standby(new)).map(Consequence::StandbyCluster));
    if is_standby(new) && !is_standby(old) {
        found.push(Consequence::Rewinds(
            new.settings.at(&["postgresql", "use_pg_rewind"]).is_some_and(Setting::is_truthy),
        ));
    }
    found.extend(turned("pause").map(Consequence::Pause));
    found.extend(turned("synchronous_mode").map(Consequence::SynchronousMode));
    found.extend(turned("synchronous_mode_strict").map(Consequence::Strict));
    found.extend(turned("failsafe_mode").map(Consequence::Failsafe));
    for name in ["fsync", "full_page_writes", "synchronous_commit"] {
        let is_durable = |effective: &Effective| is_durable(effective.parameter(effective.leader_role(), name));
        let turned = Turned::of(is_durable(old), is_durable(new));
        found.extend(turned.map(|turned| Consequence::Durability(name, turned)));
    }
    let number = |effective: &Effective, name: &str| python::int(&effective.settings.at(&[name])?.value());
    let lag = |effective| number(effective, "maximum_lag_on_failover");
    if let (Some(before), Some(after), false) = (lag(old), lag(new), is_on(new, "synchronous_mode"))
        && before != after
    {
        found.push(Consequence::LagAllowed { before, after });
    }
    let delay = |effective| Some(number(effective, "ttl")? + number(effective, "loop_wait")?);
    if let (Some(before), Some(after)) = (delay(old), delay(new))
        && before != after
    {
        found.push(Consequence::FailoverDelay { before, after });
    }
    found
}

/// Whether a mode is on, `quorum` included.
fn is_true(value: &Value) -> bool {
    python::parse_bool(value).unwrap_or_else(|| python::str(value).to_lowercase() == "quorum")
}

/// Whether a commit is on disk when it is acknowledged, as far as one parameter decides; that is the default of each.
fn is_durable(setting: Option<&Setting>) -> bool {
    let value = setting.map(Setting::value);
    let is_off =
        |value: &Value| python::parse_bool(value) == Some(false) || python::str(value).to_lowercase() == "local";
    !value.is_some_and(|value| is_off(&value))
}

/// What follows from the settings of the nodes and from what the leader makes of them, the gravest first.
pub(super) fn consequences<'a>(
    of_settings: impl Iterator<Item = &'a Consequence>,
    transition: Option<&Transition>,
) -> Vec<Consequence> {
    let mut all: Vec<Consequence> = of_settings.cloned().collect();
    all.extend(transition.and_then(|transition| transition.demotion.clone()).map(Consequence::Demotion));
    if let Some(transition) = transition.filter(|transition| transition.is_any()) {
        all.extend(transition.stuck.as_ref().map(|_| Consequence::Stuck));
        all.extend(margins(transition, &all));
        let weaker = |property: &Property| transition.states.iter().any(|state| state.weaker.contains(property));
        let weaker: Vec<Property> = Property::ALL.into_iter().filter(weaker).collect();
        all.extend((!weaker.is_empty()).then_some(Consequence::WeakerMeanwhile(weaker)));
    }
    // The losses survived are a better answer than the switched mode.
    let is_said = |known: &Consequence| {
        matches!(known, Consequence::Margin { property: Property::Commits, .. } | Consequence::StandbyCluster(_))
    };
    let is_said = all.iter().any(is_said);
    all.retain(|known| !(is_said && matches!(known, Consequence::SynchronousMode(_))));
    all.sort();
    all.dedup();
    all
}

fn margins(transition: &Transition, known: &[Consequence]) -> Vec<Consequence> {
    let has = |kind: fn(&Consequence) -> bool| known.iter().any(kind);
    let is_other_cluster = has(|known| matches!(known, Consequence::StandbyCluster(_)));
    let (Some(old), Some(new), false) = (transition.before.tolerance, transition.after.tolerance, is_other_cluster)
    else {
        return Vec::new();
    };
    let members = transition.members;
    let margin = |property| {
        let (before, after) = (old.of_property(property), new.of_property(property));
        if (property, before, after.is_some()) == (Property::Writes, None, true) {
            return Some(Consequence::WritesContinue { loop_wait_seconds: transition.loop_wait_seconds });
        }
        (before != after).then_some(Consequence::Margin { property, before, after, members })
    };
    match has(|known| matches!(known, Consequence::Pause(_))) {
        true => margin(Property::Commits).into_iter().collect(),
        false => Property::ALL.into_iter().filter_map(margin).collect(),
    }
}
