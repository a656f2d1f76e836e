//! A step that was tried, or what stands in its way.

use crate::decision::plan::action::{Action, Verb};
use crate::decision::plan::condition::{Aspect, Condition};
use crate::decision::simulation::chance::Millis;
use crate::decision::simulation::journal::Exposure;
use crate::model::cluster::Raised;
use crate::model::version::PatroniVersion;

/// An action, with what came of it in every simulated course.
#[derive(Clone, Debug)]
pub struct Step {
    /// What is done.
    pub action: Action,
    /// The host of the member that it is done to, if an input shows it.
    pub host: Option<String>,
    /// Whether a server of the DCS runs there.
    pub hosts_dcs: bool,
    /// The oldest release of Patroni that a member runs before the step, if that is known.
    pub(crate) oldest_release: Option<PatroniVersion>,
    /// The value of the setting before, in YAML, if one is changed; or the version that the step replaces, if that is known.
    pub former: Option<String>,
    /// What to wait for.
    pub awaited: Vec<Condition>,
    /// All that holds then, and has to hold before the next step.
    pub after: Vec<Condition>,
    /// What clients notice.
    pub writes: Writes,
    /// Why acknowledged commits can be lost, if they can.
    pub loses: Option<Exposure>,
    /// The members whose loss at some moment of the step stops writes until somebody acts.
    pub indispensable: Vec<String>,
}

impl Step {
    /// Whether it is the last step of a stop of the whole cluster.
    pub(crate) fn stops_cluster(&self) -> bool {
        self.action.verb == Verb::Stop
            && self.action.is_of_whole_cluster()
            && self.after.contains(&Aspect::Leader.is("", "none"))
    }

    /// Whether its member is the leader after it.
    pub(crate) fn leaves_subject_leading(&self) -> bool {
        self.after.contains(&Aspect::Leader.is("", &self.action.subject))
    }

    /// The members that the plan has stopped up to here.
    pub(crate) fn stopped_members(&self) -> impl Iterator<Item = &str> {
        let down = self.after.iter().filter(|it| it.aspect == Aspect::State && it.values == "down");
        down.map(|it| it.member.as_str())
    }
}

/// What clients notice of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writes {
    /// Nothing.
    GoOn,
    /// They cannot write for so many milliseconds at most.
    Pause(Millis),
    /// They can write again, after so many milliseconds at most.
    Return(Millis),
    /// They cannot write after it.
    Stopped,
    /// This is a standby cluster after it.
    Elsewhere,
    /// It could not be simulated.
    Unknown,
}

/// Why there is no safe order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// The cluster is not as maintenance requires: the condition, and the value instead.
    Unready(Condition, String),
    /// There is no leader, clients cannot write, or another member is about to take over.
    Trouble,
    /// This member lags by so many bytes: a shutdown of the leader waits for it. 0: its replay is paused.
    Lags(String, i128),
    /// The first member runs on the host of the second, which is to be rebooted.
    SharedHost(String, String),
    /// A name contains what commands cannot carry, or is taken.
    UnusableName(String),
    /// This member's release has no quorum mode.
    NoQuorumMode(String),
    /// This is no minor release of the major that runs.
    OtherMajor,
    /// No member can take over from this leader.
    NoCandidate(String),
    /// No step leads to a cluster that accepts writes.
    NoWayOut,
    /// An action goes wrong.
    Fails(Box<Action>, Mishap),
}

/// How an action goes wrong.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mishap {
    /// It is refused, with this HTTP status; without one by patronictl.
    Refused(Option<u16>),
    /// Clients cannot write until somebody acts.
    StopsWrites,
    /// Acknowledged commits are lost.
    Loses(Exposure),
    /// The HA loops of this member end in an exception.
    Raises(String, Raised),
    /// A condition does not come about: it has this value instead.
    Misses(Condition, String),
    /// The cluster does not come to rest.
    Restless,
}
