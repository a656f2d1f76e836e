//! What an operator does in one step, and what that is to a simulated cluster.

use crate::decision::api::{Kind, Request};
use crate::decision::plan::condition::{Aspect, Condition};
use crate::decision::plan::operation::{LAST_LEADER, Operation};
use crate::decision::simulation::Simulation;
use crate::decision::simulation::chance::SECOND;
use crate::decision::simulation::stimulus::{Stimulus, Touch};
use crate::model::cluster::Restriction;
use crate::model::postgresql::version::PostgresVersion;

/// So long the servers of a DCS take to elect another leader, in milliseconds.
const ELECTION: i64 = 2 * SECOND;

/// One thing to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Action {
    /// What is done.
    pub verb: Verb,
    /// To which member, setting or server; may be empty.
    pub subject: String,
    /// What the verb needs besides; may be empty.
    pub value: String,
}

macro_rules! verbs {
    ($($(#[$doc:meta])* $verb:ident $name:literal,)*) => {
        /// What can be done. The subject is a member, unless it is described.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Verb { $($(#[$doc])* $verb,)* }

        impl Verb {
            /// Its name for programs.
            pub fn name(self) -> &'static str {
                match self { $(Self::$verb => $name,)* }
            }

            /// The verb of this name.
            pub fn named(name: &str) -> Option<Self> {
                match name { $($name => Some(Self::$verb),)* _ => None }
            }
        }
    };
}

verbs! {
    /// Nothing: Patroni acts by itself.
    Wait "wait",
    /// Remove what makes it lag.
    CatchUp "catch-up",
    /// Find out why it does not stream. With a value, it is another step, which [`Action::name`] names.
    Examine "examine",
    /// Stop Patroni.
    Stop "stop",
    /// Start Patroni.
    Start "start",
    /// Reboot the host, on which Patroni is stopped.
    Reboot "reboot",
    /// Install the release in the value, and start or restart Patroni.
    UpgradePatroni "upgrade-patroni",
    /// Install the PostgreSQL in the value, and start Patroni.
    UpgradePostgres "upgrade-postgresql",
    /// Keep a stopped Patroni from starting again.
    Retire "retire",
    /// Wait for the end of its member key.
    Expire "expire",
    /// Start it under the name in the value.
    Rename "rename",
    /// Start a new one.
    Add "add",
    /// Restart PostgreSQL, after which no restart is pending.
    Restart "restart",
    /// Restart PostgreSQL of a standby that may need another restart after the primary.
    RestartFirst "restart-first",
    /// Restart PostgreSQL if that is still pending.
    RestartAgain "restart-again",
    /// Replace its data by a new copy.
    Reinit "reinit",
    /// Switch over from it to the member in the value, or to any.
    Switchover "switchover",
    /// Fail over to it.
    Failover "failover",
    /// Set its tag `nosync` to the value.
    NoSync "nosync",
    /// Set its tag `nofailover` to the value.
    NoFailover "nofailover",
    /// Cancel a scheduled switchover.
    Flush "flush",
    /// Remove `/failover` from the DCS.
    RemoveRequest "remove-request",
    /// Pause the cluster.
    Pause "pause",
    /// Resume it.
    Resume "resume",
    /// Give the setting in the subject the value.
    Set "set",
    /// Restart the server of the DCS in the subject, or each in turn.
    RestartDcs "restart-dcs",
    /// Bring all servers of the DCS back.
    RepairDcs "repair-dcs",
    /// Make sure that the source of a standby cluster accepts no writes.
    Fence "fence",
    /// Make a primary cluster of a standby cluster.
    PromoteCluster "promote-cluster",
    /// Make it a standby cluster of the host in the subject, with the port in the value.
    DemoteCluster "demote-cluster",
}

impl Verb {
    pub(super) fn on(self, subject: &str) -> Action {
        self.with(subject, "")
    }

    pub(super) fn with(self, subject: &str, value: impl ToString) -> Action {
        Action { verb: self, subject: subject.to_owned(), value: value.to_string() }
    }
}

impl Action {
    /// Begins it; `wait` lets the cluster come to rest where an operator takes an unknown time. `None`: there is no such member or value.
    pub(super) fn begin(&self, simulation: &mut Simulation, mut wait: impl FnMut(&mut Simulation)) -> Option<()> {
        if let Some(operation) = self.operation() {
            return self.begin_operation(operation, simulation);
        }
        let (subject, value) = (self.subject.as_str(), self.value.as_str());
        let node = simulation.index(subject);
        let on = |touch: Touch| Some(Stimulus::On(node?, touch));
        let set = |text: &str| Stimulus::Set(text.to_owned());
        let request = |kind, name: &str| {
            Stimulus::Ctl(
                kind,
                Request { candidate: Some(name.to_owned()).filter(|it| !it.is_empty()), ..Request::default() },
            )
        };
        let tag = |simulation: &Simulation, tag| {
            on(Touch::Tag(simulation.nodes()[node?].tags.clone().with(tag, value == "true")))
        };
        let last = match self.verb {
            Verb::Wait | Verb::Examine | Verb::Retire | Verb::Expire | Verb::Fence | Verb::RepairDcs => return Some(()),
            Verb::CatchUp => on(Touch::Thaw)?,
            Verb::Stop => on(Touch::Stop)?,
            Verb::Start if value == LAST_LEADER => {
                simulation.suppose_last_leader(node?);
                on(Touch::Start)?
            }
            Verb::Start => on(Touch::Start)?,
            Verb::Reboot => {
                simulation.apply(&on(Touch::LoseHost)?);
                wait(simulation);
                on(Touch::Start)?
            }
            Verb::UpgradePatroni => {
                simulation.apply(&on(Touch::Stop)?);
                simulation.apply(&on(Touch::Install(value.parse().ok()?))?);
                on(Touch::Start)?
            }
            Verb::UpgradePostgres => {
                simulation.apply(&on(Touch::InstallPostgres(value.parse::<PostgresVersion>().ok()?.number()))?);
                on(Touch::Start)?
            }
            Verb::Rename => Stimulus::On(simulation.add(value, node)?, Touch::Start),
            Verb::Add => Stimulus::On(node.or_else(|| simulation.add(subject, None))?, Touch::Start),
            Verb::Restart | Verb::RestartFirst | Verb::RestartAgain => on(Touch::Restart)?,
            Verb::Reinit => on(Touch::Reinit)?,
            Verb::Switchover => request(Kind::Switchover, value),
            Verb::Failover => request(Kind::Failover, subject),
            Verb::NoSync => tag(simulation, Restriction::NoSync)?,
            Verb::NoFailover => tag(simulation, Restriction::NoFailover)?,
            Verb::Flush | Verb::RemoveRequest => Stimulus::Key(Request::default()),
            Verb::Pause => set("pause: true"),
            Verb::Resume => set("pause: false"),
            Verb::Set => set(&format!("{subject}: {value}")),
            Verb::PromoteCluster => set("standby_cluster: null"),
            Verb::DemoteCluster => set("standby_cluster: {port: 5432}"),
            Verb::RestartDcs => {
                simulation.apply(&Stimulus::StopDcs);
                match simulation.dcs_servers().all.len() {
                    ..3 => wait(simulation),
                    _ => simulation.run_for(ELECTION),
                }
                Stimulus::StartDcs
            }
        };
        simulation.apply(&last);
        Some(())
    }

    /// What it is done for.
    pub(super) fn aims(&self) -> Vec<Condition> {
        let (subject, value) = (self.subject.as_str(), self.value.as_str());
        let up = Aspect::State.is(subject, "up");
        match self.verb {
            Verb::Set if subject == "synchronous_mode" => vec![Aspect::Mode.is("", value)],
            Verb::Examine if self.operation() == Some(Operation::MoveLeader) => {
                vec![Aspect::Leader.is("", subject), up, Aspect::Pause.is("", "on")]
            }
            Verb::Examine if self.operation().is_some() && !subject.is_empty() => vec![up],
            Verb::Wait | Verb::Examine | Verb::Fence | Verb::Set => Vec::new(),
            Verb::Stop => vec![Aspect::State.is(subject, "down")],
            Verb::Retire | Verb::Expire => vec![Aspect::Key.is(subject, "gone")],
            Verb::Start => vec![Aspect::Key.is(subject, "present")],
            Verb::CatchUp | Verb::Reboot | Verb::Add | Verb::RestartFirst | Verb::Reinit | Verb::Switchover => vec![up],
            Verb::UpgradePatroni => vec![up, Aspect::Release.is(subject, value)],
            Verb::UpgradePostgres => {
                vec![up, Aspect::Postgres.is(subject, value.parse().map_or(0, PostgresVersion::number))]
            }
            Verb::Rename => vec![Aspect::State.is(value, "up")],
            Verb::Restart | Verb::RestartAgain => vec![up, Aspect::PendingRestart.is(subject, "no")],
            Verb::Failover => vec![Aspect::Leader.is("", subject), up],
            Verb::NoSync => vec![Aspect::NoSync.is(subject, value)],
            Verb::NoFailover => vec![Aspect::NoFailover.is(subject, value)],
            Verb::Flush | Verb::RemoveRequest => vec![Aspect::Request.is("", "none")],
            Verb::Pause => vec![Aspect::Pause.is("", "on")],
            Verb::Resume => vec![Aspect::Pause.is("", "off")],
            Verb::RestartDcs | Verb::RepairDcs => vec![Aspect::Dcs.is("", "healthy")],
            Verb::PromoteCluster => vec![Aspect::Role.is("", "primary"), Aspect::Writes.is("", "yes")],
            Verb::DemoteCluster => vec![Aspect::Role.is("", "standby")],
        }
    }

    /// The member that it names as the next leader.
    pub(crate) fn candidate(&self) -> Option<&str> {
        match self.verb {
            Verb::Switchover if !self.value.is_empty() => Some(&self.value),
            Verb::Failover => Some(&self.subject),
            _ => None,
        }
    }
}
