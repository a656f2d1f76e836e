//! A step that was tried, or what stands in its way.

use patrolint_decision::simulation::chance::Millis;
use patrolint_decision::simulation::journal::Exposure;
use patrolint_model::cluster::Raised;
use patrolint_model::postgresql::version::PostgresVersion;
use patrolint_model::version::PatroniVersion;

use crate::plan::action::{Action, Verb};
use crate::plan::condition::{Aspect, Condition};

/// An action, with what came of it in every simulated course.
#[derive(Clone, Debug)]
pub struct Step {
    /// What is done.
    pub action: Action,
    /// The host of the member that it is done to, if an input shows it.
    pub(crate) host: Option<String>,
    /// Whether a server of the DCS runs there.
    pub(crate) hosts_dcs: bool,
    /// How much of its downtime is the wait of a pooler that has lost its server, in seconds.
    pub(crate) pooler_retry_seconds: Option<f64>,
    /// The oldest release of Patroni that a member runs before the step, if that is known.
    pub(crate) oldest_release: Option<PatroniVersion>,
    /// The `server_version_num` of its member before the step, if that is known.
    pub(crate) server_version: Option<u32>,
    /// The value of the setting before, in YAML, if one is changed; or the version that the step replaces, if that is known.
    pub(crate) former: Option<String>,
    /// What to wait for.
    pub awaited: Vec<Condition>,
    /// All that holds then, and has to hold before the next step.
    pub(crate) after: Vec<Condition>,
    /// What clients notice.
    pub(crate) writes: Writes,
    /// Why acknowledged commits can be lost, if they can.
    pub(crate) loses: Option<Exposure>,
    /// The members whose loss at some moment of the step stops writes until somebody acts.
    pub(crate) indispensable: Vec<String>,
}

impl Step {
    /// A step that was not simulated.
    pub(crate) fn of(action: Action) -> Self {
        Self {
            awaited: action.aims(),
            after: action.aims(),
            action,
            host: None,
            hosts_dcs: false,
            pooler_retry_seconds: None,
            oldest_release: None,
            server_version: None,
            former: None,
            writes: Writes::Unknown,
            loses: None,
            indispensable: Vec::new(),
        }
    }

    /// Whether it is the last step of a stop of the whole cluster.
    pub(crate) fn stops_cluster(&self) -> bool {
        self.action.verb == Verb::Stop
            && self.action.is_of_whole_cluster()
            && self.after.contains(&Aspect::Leader.is("", "none"))
    }

    /// Whether it stops a running primary.
    pub(crate) fn stops_primary(&self) -> bool {
        let is_restart = matches!(self.action.verb, Verb::Restart | Verb::RestartFirst | Verb::RestartAgain);
        matches!(self.writes, Writes::Pause(_))
            && (self.action.verb == Verb::Switchover || is_restart && self.leaves_subject_leading())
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
pub(crate) enum Writes {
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
    /// A server of the DCS is down, or has an alarm.
    FailingDcs,
    /// The DCS answers, and has lost all keys of the cluster.
    EmptyDcs,
    /// `/failover` holds a request.
    PendingRequest,
    /// A restart of this member is scheduled.
    ScheduledRestart(String),
    /// The cluster is paused.
    Paused,
    /// A restart is pending everywhere, and this replica should try the new parameters first.
    UntriedParameters(String),
    /// This standby is left out of a restart, but needs a raised parameter before the primary has it.
    StandbyLeftOut(String),
    /// A rule has found something that the simulation does not know.
    Finding {
        /// What it means for the plan.
        harm: FindingHarm,
        /// The code of the rule.
        code: String,
        /// The message of the finding.
        message: String,
    },
    /// There is no leader, clients cannot write, or another member is about to take over.
    Trouble,
    /// In strict mode, no other member can confirm commits while this one gets a new copy.
    OnlyStandby(String),
    /// This member's replay is paused.
    ReplayPaused(String),
    /// A member lags, and a shutdown of the leader waits for it.
    Lags {
        /// The member.
        member: String,
        /// Its lag.
        bytes: i128,
    },
    /// Two members run on one host.
    SharedHost {
        /// The member whose host is to be rebooted.
        rebooted: String,
        /// The member that would go down with it.
        other: String,
    },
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
    Fails {
        /// The action.
        action: Box<Action>,
        /// How it goes wrong.
        mishap: Mishap,
    },
    /// The members are pods, and the procedure is for hosts.
    Kubernetes,
    /// The other Citus groups depend on this one.
    Citus,
    /// It is a standby cluster, whose roles belong to its source.
    ReadOnlyRoles,
    /// It is a standby cluster, whose leader does not take a free leader key while paused.
    StandbyLeader,
    /// This member would miss the change.
    Absent(String),
    /// This member would get a new password late.
    LatePassword(String),
    /// systemd stops this member's PostgreSQL together with Patroni.
    KillMode(String),
    /// No configuration has a role for pg_rewind.
    NoRewindRole,
    /// No input shows who led last.
    UnknownLeader,
    /// This member led last, and the user named another one.
    OtherLeader(String),
    /// No input shows the Patroni version of these members.
    UnknownRelease(Vec<String>),
    /// No input shows the version of PostgreSQL.
    UnknownPostgres,
    /// A breaking change of the new Patroni would keep the cluster from working.
    BreakingChange {
        /// Why, as a clause.
        cause: &'static str,
        /// What to do first.
        remedy: &'static str,
    },
    /// The new Patroni does not support this PostgreSQL, which is running.
    UnsupportedPostgres(PostgresVersion),
    /// This PostgreSQL, which is running, has a newer major than the one to install.
    NewerMajor(PostgresVersion),
    /// The target of pg_upgrade is this major, which runs already.
    SameMajor(u8),
    /// This major runs, and the target of pg_upgrade is an earlier one.
    NoNewerMajor(u8),
    /// It is a standby cluster, whose data are those of its source.
    FollowsSource,
    /// Its DCS is read through the members, so it cannot be seen while they are stopped.
    DcsInMembers,
    /// The checks of a restore or a major upgrade have found so many blockers.
    Blockers(usize),
}

impl Obstacle {
    /// Whether it leaves the verdict open instead of refusing the plan.
    pub(crate) fn is_missing_version(&self) -> bool {
        matches!(self, Self::UnknownRelease(_) | Self::UnknownPostgres)
    }

    /// Whether it follows from the versions alone, so that no change of the cluster removes it.
    pub(super) fn is_about_versions(&self) -> bool {
        self.is_missing_version()
            || matches!(
                self,
                Self::OtherMajor | Self::NoQuorumMode(_) | Self::UnsupportedPostgres(_) | Self::NewerMajor(_)
            )
    }
}

/// What a finding means for a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FindingHarm {
    /// This member would not work as the leader.
    BadLeader(String),
    /// This member would not come back from a restart.
    NoRestart(String),
    /// Commits would block while this member is stopped.
    CommitsBlock(String),
    /// The shutdown of this member would hang.
    ShutdownHangs(String),
    /// The base backup for this member would fail.
    NoCopy(String),
    /// systemd would restart Patroni together with the DCS.
    RestartsPatroni,
    /// The cluster has a failure already.
    Broken,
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
    /// The HA loops of a member end in an exception.
    Raises {
        /// The member.
        member: String,
        /// The exception.
        raised: Raised,
    },
    /// A condition does not come about.
    Misses {
        /// The condition.
        condition: Condition,
        /// The value instead.
        found: String,
    },
    /// The StatefulSet removes this pod instead of the intended one.
    RemovesOtherPod(String),
    /// The operator may remove this pod instead of the intended one.
    MayRemoveOtherPod(String),
    /// The operator's resource cannot hold quorum mode.
    OperatorResetsMode,
    /// The cluster does not come to rest.
    Restless,
}
