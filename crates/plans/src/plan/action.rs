//! What an operator does in one step, and what that is to a simulated cluster.

use strum::{EnumString, IntoStaticStr};

use patrolint_decision::api::{Kind, Request};
use patrolint_decision::simulation::Simulation;
use patrolint_decision::simulation::chance::SECOND;
use patrolint_decision::simulation::stimulus::{Stimulus, Touch};
use patrolint_evidence::cluster_identity::IdentityFact;
use patrolint_model::cluster::Restriction;
use patrolint_model::postgresql::version::PostgresVersion;

use crate::plan::condition::{Aspect, Condition};

/// So long the servers of a DCS take to elect another leader, in milliseconds.
const ELECTION: i64 = 2 * SECOND;

/// Before this `server_version_num`, a change of `primary_conninfo` needs a restart.
pub(crate) const RELOADS_CONNINFO: u32 = 13_00_00;

/// The value of a stop, start or resume that belongs to a stop or start of the whole cluster.
pub(crate) const WHOLE_CLUSTER: &str = "cluster";
/// The value of the start of the member that led last, in a start of the whole cluster.
pub(crate) const LAST_LEADER: &str = "last-leader";

/// The value of [`Verb::RepairDcs`] if the servers work, and the keys of the cluster are gone.
pub(crate) const LOST_KEYS: &str = "lost keys";

/// The value of [`Verb::Add`] after [`Verb::Prepare`], when only the start is left to do.
pub(crate) const PREPARED: &str = "prepared";

/// The value of a reload that applies a password, other than that of replication.
pub(crate) const PASSWORD: &str = "password";
/// The value of a reload that changes the login of the WAL receiver.
pub(crate) const REPLICATION_PASSWORD: &str = "replication-password";
/// The value of a reload that applies a certificate.
pub(crate) const CERTIFICATE: &str = "certificate";
/// The value of a reload that applies the trusted authorities.
pub(crate) const AUTHORITY: &str = "authority";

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

/// What can be done. The subject is a member, unless it is described.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
#[non_exhaustive]
pub enum Verb {
    /// Nothing: Patroni acts by itself.
    Wait,
    /// Remove what makes it lag.
    CatchUp,
    /// Find out why it does not stream.
    Examine,
    /// Stop Patroni.
    Stop,
    /// Start Patroni.
    Start,
    /// Reboot the host, on which Patroni is stopped.
    Reboot,
    /// Install the release in the value, and start or restart Patroni.
    UpgradePatroni,
    /// Install the PostgreSQL in the value, and start Patroni.
    #[strum(serialize = "upgrade-postgresql")]
    UpgradePostgres,
    /// Keep a stopped Patroni from starting again.
    Retire,
    /// Wait for the end of its member key.
    Expire,
    /// Start it under the name in the value.
    Rename,
    /// Set up the host of a new one, and tell the programs around the cluster of it.
    Prepare,
    /// Start a new one.
    Add,
    /// Restart PostgreSQL, after which no restart is pending.
    Restart,
    /// Restart PostgreSQL of a standby that may need another restart after the primary.
    RestartFirst,
    /// Restart PostgreSQL if that is still pending.
    RestartAgain,
    /// Replace its data by a new copy.
    Reinit,
    /// Switch over from it to the member in the value, or to any.
    Switchover,
    /// Fail over to it.
    Failover,
    /// Set its tag `nosync` to the value.
    #[strum(serialize = "nosync")]
    NoSync,
    /// Set its tag `nofailover` to the value.
    #[strum(serialize = "nofailover")]
    NoFailover,
    /// Cancel a scheduled switchover.
    Flush,
    /// Remove `/failover` from the DCS.
    RemoveRequest,
    /// Pause the cluster.
    Pause,
    /// Resume it.
    Resume,
    /// Give the setting in the subject the value.
    Set,
    /// Restart the server of the DCS in the subject, or each in turn.
    RestartDcs,
    /// Bring all servers of the DCS back.
    RepairDcs,
    /// Make sure that the source of a standby cluster accepts no writes.
    Fence,
    /// Make a primary cluster of a standby cluster.
    PromoteCluster,
    /// Make it a standby cluster of the host in the subject, with the port in the value.
    DemoteCluster,
    /// Set the password of the user in the value, on the leader in the subject.
    SetPassword,
    /// Give every member the password of the roles in the value.
    InstallPassword,
    /// Make every member and client trust the old and the new authority.
    TrustAuthority,
    /// Give every member its new certificates.
    InstallCertificates,
    /// Give clients new certificates, and make nobody trust the old authority.
    DropAuthority,
    /// Reload Patroni. The value says what that applies.
    ReloadPatroni,
    /// Restart Patroni in a paused cluster. The value says what that applies.
    RestartPatroni,
    /// Make sure that the DCS of the section in the value has no keys of the cluster.
    CheckNewDcs,
    /// Restart the leader's Patroni with the DCS of the section in the value.
    MoveLeader,
    /// Restart a replica's Patroni with the DCS of the section in the value.
    MoveReplica,
    /// Make sure that it can read the backup, and choose the places for its directories.
    CheckBackup,
    /// Archive its last WAL.
    ArchiveWal,
    /// Keep it from starting with its present data.
    LockData,
    /// Undo that.
    UnlockData,
    /// Restore a backup on it, beside its data or over them.
    RestoreBackup,
    /// Replay the archived WAL up to the target, without Patroni and without clients, and pause there.
    Replay,
    /// Look at its restored data.
    Inspect,
    /// Make sure that its restored copy can take the place of its data.
    CheckCutover,
    /// Make sure that its data can be set aside.
    CheckAside,
    /// Rename its data, its WAL and its tablespaces.
    SetAside,
    /// Save its data elsewhere, by hand.
    SaveData,
    /// Promote its restored server, and stop it.
    Promote,
    /// Make sure that the archive does not have the timeline of its restored data.
    CheckTimeline,
    /// Delete what the rehearsal has left on it.
    Discard,
    /// Run initdb and `pg_upgrade --check` on it.
    CheckUpgrade,
    /// Run pg_upgrade on a copy of its schema, and start the result with its configuration.
    RehearseUpgrade,
    /// Start a scratch server of the new version with its configuration.
    TryConfiguration,
    /// Repeat `pg_upgrade --check` on it.
    CheckAgain,
    /// Run pg_upgrade on it.
    UpgradeData,
    /// Put its restored or upgraded data in place.
    SwapData,
    /// Write the paths of the new version into its configuration.
    EditPaths,
    /// Undo that.
    RevertPaths,
    /// Make sure that its configuration has the paths of the new version.
    CheckPaths,
    /// Change by hand what the script does not change for the new version.
    Configure,
    /// Undo that.
    Unconfigure,
    /// Copy its data directory. Only saved plans have this and the next two.
    CopyData,
    /// Stop its restored server.
    ShutDown,
    /// Load its schema into a scratch server of the new version.
    TrySchema,
    /// Remove all keys of the cluster.
    ResetDcs,
    /// Tell pgBackRest of the new version.
    UpgradeStanza,
    /// Collect the planner's statistics on it.
    Analyze,
    /// Take a full backup of it.
    BackUp,
    /// Give up its restored data.
    RevertRestore,
    /// Put its old data directory back after an upgrade.
    RevertUpgrade,
    /// Change the operator's resource, and leave the steps to the operator.
    UseOperator,
}

impl Verb {
    /// Its name in JSON and in scripts.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Whether it takes a member to another DCS.
    pub(crate) fn changes_dcs(self) -> bool {
        matches!(self, Self::MoveLeader | Self::MoveReplica)
    }

    /// Whether Patroni ends and starts again while PostgreSQL keeps running.
    pub(crate) fn restarts_patroni(self) -> bool {
        self.changes_dcs() || self == Self::RestartPatroni
    }

    pub(crate) fn on(self, subject: &str) -> Action {
        self.with(subject, "")
    }

    pub(crate) fn with(self, subject: &str, value: impl ToString) -> Action {
        Action { verb: self, subject: subject.to_owned(), value: value.to_string() }
    }
}

impl Action {
    /// Reads a step of a saved plan.
    pub(crate) fn of_json(step: &serde_json::Value) -> Option<Self> {
        let text = |field: &str| step[field].as_str();
        Some(Self {
            verb: text("verb")?.parse().ok()?,
            subject: text("subject")?.to_owned(),
            value: text("value")?.to_owned(),
        })
    }

    /// Begins it; `wait` lets the cluster come to rest where an operator takes an unknown time. `None`: there is no such member or value.
    pub(crate) fn begin(&self, simulation: &mut Simulation, mut wait: impl FnMut(&mut Simulation)) -> Option<()> {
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
            Verb::SetPassword | Verb::ReloadPatroni | Verb::RestartPatroni | Verb::MoveLeader | Verb::MoveReplica => {
                self.reconfigure(simulation, node?);
                return Some(());
            }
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
            // The others change nothing that is simulated.
            _ => return Some(()),
        };
        simulation.apply(&last);
        Some(())
    }

    /// Lets the Patroni of a node take up its changed configuration.
    fn reconfigure(&self, simulation: &mut Simulation, node: usize) {
        if self.verb.restarts_patroni() {
            simulation.apply(&Stimulus::On(node, Touch::Stop));
            match self.verb {
                Verb::MoveLeader => simulation.change_to_empty_dcs(node),
                Verb::MoveReplica => simulation.join_new_dcs(node),
                _ => {}
            }
            simulation.apply(&Stimulus::On(node, Touch::Start));
        }
        // Unlike patronictl restart, this restart does not leave /sync first. A paused Patroni would not start a killed server.
        if self.restarts_replica(simulation) && !simulation.config().paused {
            simulation.apply(&Stimulus::On(node, Touch::KillPostgres));
        }
    }

    /// Whether it makes Patroni restart a replica's PostgreSQL, because the password file no longer has the wanted password.
    ///
    /// Source: patroni/postgresql/config.py, `check_recovery_conf` and `_check_passfile`, 4.1.5.
    pub(crate) fn restarts_replica(&self, simulation: &Simulation) -> bool {
        let replica = simulation.index(&self.subject).filter(|node| simulation.leader() != Some(*node));
        let version = replica.and_then(|node| simulation.nodes()[node].upkeep.server_version);
        matches!(self.verb, Verb::ReloadPatroni | Verb::RestartPatroni)
            && self.value == REPLICATION_PASSWORD
            && version.is_some_and(|version| version < RELOADS_CONNINFO)
    }

    /// Whether it belongs to a stop or start of the whole cluster, in which clients are not meant to write.
    pub(crate) fn is_of_whole_cluster(&self) -> bool {
        matches!(self.verb, Verb::Stop | Verb::Start | Verb::Resume)
            && [WHOLE_CLUSTER, LAST_LEADER].contains(&self.value.as_str())
    }

    /// Whether this fact about the cluster can be different once the action has begun.
    pub(crate) fn changes(&self, fact: &IdentityFact) -> bool {
        match fact {
            IdentityFact::DcsServers(_) | IdentityFact::Namespace(_) => self.verb.changes_dcs(),
            // The next leader writes the identifier of the upgraded or restored data.
            IdentityFact::SystemIdentifier(_) => self.verb == Verb::ResetDcs,
            IdentityFact::Address { .. } => false,
        }
    }

    /// What it is done for.
    pub(crate) fn aims(&self) -> Vec<Condition> {
        let (subject, value) = (self.subject.as_str(), self.value.as_str());
        let up = Aspect::State.is(subject, "up");
        match self.verb {
            Verb::Set if subject == "synchronous_mode" => vec![Aspect::Mode.is("", value)],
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
            Verb::SetPassword | Verb::ReloadPatroni | Verb::RestartPatroni | Verb::MoveReplica => vec![up],
            Verb::MoveLeader => vec![Aspect::Leader.is("", subject), up, Aspect::Pause.is("", "on")],
            _ => Vec::new(),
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
