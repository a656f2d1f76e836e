//! What a step waits for. One function judges a condition on the simulated cluster and on the live one.

use std::fmt;
use std::str::FromStr;

use patrolint_decision::quorum::situation::Mode;
use patrolint_decision::simulation::Simulation;
use patrolint_decision::simulation::journal::Postgres;
use patrolint_decision::simulation::node::Daemon;

/// A fact about a cluster, and the values that it may have: `leader=pg2,pg3`, `pg1.state=up`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Condition {
    /// The member that it is about; empty: the cluster.
    pub(crate) member: String,
    /// The fact.
    pub aspect: Aspect,
    /// Any of these, separated by commas.
    pub(crate) values: String,
}

/// A fact that can be waited for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aspect {
    /// The holder of the leader key, or `none`.
    Leader,
    /// Whether the leader has something left to change in `/sync`.
    Sync,
    /// `synchronous_mode`
    Mode,
    /// Whether the cluster is paused.
    Pause,
    /// Whether it is a standby cluster.
    Role,
    /// Whether `/failover` holds a request.
    Request,
    /// Whether every server of the DCS answers.
    Dcs,
    /// Whether clients can commit.
    Writes,
    /// Of a member: it leads or streams without lag; nothing of it runs; or neither.
    State,
    /// Whether it has a member key.
    Key,
    /// Whether `/sync` names it as a standby.
    InSync,
    /// Its tag.
    NoSync,
    /// Its tag.
    NoFailover,
    /// Whether a restart is pending.
    PendingRestart,
    /// Its release of Patroni.
    Release,
    /// Its `server_version_num`. A condition can also name a major version.
    Postgres,
    /// A time before the start of its PostgreSQL, in seconds since 1970.
    StartedAfter,
}

/// Each aspect in the order of the enum: its name, whether it is one of a member, and its values unless it can have any.
pub(crate) const ASPECTS: [(Aspect, &str, bool, &[&str]); 17] = [
    (Aspect::Leader, "leader", false, &[]),
    (Aspect::Sync, "sync", false, &["steady", "changing"]),
    (Aspect::Mode, "mode", false, &["off", "on", "quorum"]),
    (Aspect::Pause, "pause", false, &["on", "off"]),
    (Aspect::Role, "role", false, &["standby", "primary"]),
    (Aspect::Request, "request", false, &["none", "pending"]),
    (Aspect::Dcs, "dcs", false, &["healthy", "failing"]),
    (Aspect::Writes, "writes", false, &["yes", "no"]),
    (Aspect::State, "state", true, &["up", "down", "unready"]),
    (Aspect::Key, "key", true, &["gone", "present"]),
    (Aspect::InSync, "in_sync", true, &["yes", "no"]),
    (Aspect::NoSync, "nosync", true, &["true", "false"]),
    (Aspect::NoFailover, "nofailover", true, &["true", "false"]),
    (Aspect::PendingRestart, "pending_restart", true, &["yes", "no"]),
    (Aspect::Release, "release", true, &[]),
    (Aspect::Postgres, "server_version", true, &[]),
    (Aspect::StartedAfter, "started_after", true, &[]),
];

/// A text is no condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NoCondition;

impl Aspect {
    /// Its value now.
    pub(crate) fn of(self, simulation: &Simulation, member: &str) -> String {
        let either = |is_first: bool| ASPECTS[self as usize].3[usize::from(!is_first)].to_owned();
        let or_unknown = |value: Option<String>| value.unwrap_or_else(|| "unknown".to_owned());
        let (cluster, config, index) = (simulation.cluster(), simulation.config(), simulation.index(member));
        let node = index.map(|index| &simulation.nodes()[index]);
        let tags = cluster.member(member).and_then(|member| member.tags.as_ref().ok());
        match self {
            Self::Leader => cluster.leader_name().unwrap_or("none").to_owned(),
            Self::Sync => either(simulation.is_steady()),
            Self::Mode => Mode::of(config).name().to_owned(),
            Self::Pause => either(config.paused),
            Self::Role => {
                either(config.standby_cluster && simulation.nodes().iter().all(|it| it.postgres != Postgres::Primary))
            }
            Self::Request => either(simulation.request().is_none()),
            Self::Dcs => either(!simulation.dcs_servers().has_error),
            Self::Writes => either(simulation.serves() && !config.standby_cluster),
            Self::State if index.is_some_and(|index| simulation.is_up(index)) => "up".to_owned(),
            Self::State if node.is_none_or(|node| node.patroni == Daemon::Down && !node.runs()) => "down".to_owned(),
            Self::State => "unready".to_owned(),
            Self::Key => either(cluster.member(member).is_none()),
            Self::InSync => either(cluster.sync.is_standby(member)),
            Self::NoSync => or_unknown(tags.zip(node).map(|(tags, node)| either(tags.nosync(node.behaviours)))),
            Self::NoFailover => or_unknown(tags.map(|tags| either(tags.nofailover()))),
            Self::PendingRestart => or_unknown(node.map(|node| either(node.upkeep.pending_restart.is_some()))),
            Self::Release => or_unknown(node.map(|node| node.release.to_string())),
            Self::Postgres => or_unknown(node.and_then(|node| Some(node.upkeep.server_version?.to_string()))),
            Self::StartedAfter => or_unknown(node.and_then(|node| Some(node.upkeep.started_at?.to_string()))),
        }
    }

    /// That it has this value; `member` is empty for the cluster.
    pub(crate) fn is(self, member: &str, values: impl ToString) -> Condition {
        Condition { member: member.to_owned(), aspect: self, values: values.to_string() }
    }
}

impl Condition {
    /// The value that it has instead; `None`: it holds.
    pub(crate) fn unmet(&self, simulation: &Simulation) -> Option<String> {
        let found = self.aspect.of(simulation, &self.member);
        let holds = match self.aspect {
            Aspect::StartedAfter => self.values.parse::<i64>().is_ok_and(|time| Some(time) < found.parse().ok()),
            Aspect::Postgres if self.values.len() == 2 => found.len() == 6 && found.starts_with(&self.values),
            _ => self.values.split(',').any(|value| value == found),
        };
        (!holds).then_some(found)
    }

    /// Whether the two cannot hold at the same time.
    pub(crate) fn excludes(&self, other: &Self) -> bool {
        let is_same_fact = self.member == other.member && self.aspect == other.aspect;
        let shares_value = self.values.split(',').any(|value| other.values.split(',').any(|it| it == value));
        is_same_fact && !shares_value && self.aspect != Aspect::StartedAfter
    }
}

impl FromStr for Condition {
    type Err = NoCondition;

    fn from_str(text: &str) -> Result<Self, NoCondition> {
        let (fact, values) = text.split_once('=').ok_or(NoCondition)?;
        let (member, fact) = fact.rsplit_once('.').unwrap_or(("", fact));
        let found = ASPECTS.iter().find(|(_, name, is_of_member, known)| {
            *name == fact
                && *is_of_member != member.is_empty()
                && (known.is_empty() || values.split(',').all(|it| known.contains(&it)))
        });
        found.map(|(aspect, ..)| aspect.is(member, values)).ok_or(NoCondition)
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let dot = if self.member.is_empty() { "" } else { "." };
        write!(out, "{}{dot}{}={}", self.member, ASPECTS[self.aspect as usize].1, self.values)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditions_are_read_as_they_are_written() {
        for (index, (aspect, _, is_of_member, values)) in ASPECTS.into_iter().enumerate() {
            let condition = aspect.is(if is_of_member { "db.example" } else { "" }, values.first().unwrap_or(&"1"));
            assert_eq!((aspect as usize, condition.to_string().parse()), (index, Ok(condition)));
        }
        for wrong in ["state=up", "pg1.state=streaming", "pg1.leader=pg1", "leader"] {
            assert_eq!(wrong.parse::<Condition>(), Err(NoCondition));
        }
    }
}
