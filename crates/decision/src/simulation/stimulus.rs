//! What is done to a simulated cluster: faults, repairs, and the commands of an operator.

use std::sync::Arc;

use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::cluster::Tags;
use patrolint_model::config::global::GlobalConfig;
use patrolint_model::source_map::SourceId;
use patrolint_model::syntax::yaml;
use patrolint_model::version::PatroniVersion;

use crate::api::{ApiOutcome, Kind, Request, do_post_failover};
use crate::ctl::{CtlOutcome, do_failover_or_switchover};
use crate::dcs_loss::{COMPARES_THE_KEY, has_majority};
use crate::simulation::Simulation;
use crate::simulation::chance::Lasting;
use crate::simulation::journal::{Exposure, Happening, Postgres};
use crate::simulation::node::{Daemon, Errand, Faults, Purpose, Task, Watchdog};

/// Something that is done to a cluster.
#[derive(Clone, Debug, PartialEq)]
pub enum Stimulus {
    /// To the node of this number.
    On(usize, Touch),
    /// The servers of the DCS stop.
    StopDcs,
    /// They run again, and every lease begins anew.
    StartDcs,
    /// The primary writes so many bytes at once.
    Write(i128),
    /// These settings, a mapping in YAML, replace those of the dynamic configuration.
    Set(String),
    /// A request with patronictl.
    Ctl(Kind, Request),
    /// A request to the REST API of the leader, without one of the candidate.
    Api(Kind, Request),
    /// `/failover` is written; an empty request removes it.
    Key(Request),
}

/// Something that is done to a node.
#[derive(Clone, Debug, PartialEq)]
pub enum Touch {
    /// Patroni and PostgreSQL are killed.
    Crash,
    /// The host vanishes, with a server of the DCS that runs there.
    LoseHost,
    /// Patroni is killed.
    KillPatroni,
    /// PostgreSQL is killed.
    KillPostgres,
    /// Every process hangs.
    Freeze,
    /// Patroni hangs.
    FreezePatroni,
    /// The WAL receiver hangs.
    Stall,
    /// Nothing hangs or lags any more.
    Thaw,
    /// It reaches nothing.
    Isolate,
    /// It does not reach the DCS.
    LoseDcs,
    /// It does not reach the REST API of this node.
    Cut(usize),
    /// It reaches everything.
    Mend,
    /// Its keys are removed at once.
    Expire,
    /// `systemctl stop patroni`
    Stop,
    /// The host and Patroni start.
    Start,
    /// `patronictl restart`
    Restart,
    /// `patronictl reinit`
    Reinit,
    /// `pg_ctl promote`
    Promote,
    /// It gets these tags.
    Tag(Tags),
    /// This release of Patroni is installed.
    Install(PatroniVersion),
    /// PostgreSQL of this `server_version_num` is installed.
    InstallPostgres(u32),
    /// It gets this watchdog.
    Watchdog(Watchdog),
    /// The address that it publishes leads to this node, or to none.
    Announce(Option<usize>),
}

impl Simulation {
    /// Lets it happen now; what does not apply to the present state has no effect.
    pub fn apply(&mut self, stimulus: &Stimulus) {
        match stimulus {
            Stimulus::On(node, touch) => self.touch(*node, touch),
            Stimulus::StopDcs => self.store.is_stopped = true,
            Stimulus::StartDcs => self.store.is_stopped = false,
            Stimulus::Write(bytes) => self.write(*bytes),
            _ if !self.store.is_up => self.record(None, Happening::Refused(None)),
            Stimulus::Set(settings) => self.set(settings),
            Stimulus::Ctl(kind, request) => self.request_with_patronictl(*kind, request),
            Stimulus::Api(kind, request) => match self.leader().or_else(|| self.index(request.candidate()?)) {
                Some(node) if self.serves_api(node) => self.post(node, *kind, request),
                _ => self.record(None, Happening::Refused(None)),
            },
            Stimulus::Key(request) => self.store.set_request(Some(request.key(self.clock()))),
        }
        let is_lost = |name: &str| self.index(name).is_some_and(|node| self.nodes[node].faults.host_is_lost);
        let is_up = !self.store.is_stopped && has_majority(&self.dcs_servers, is_lost);
        if !std::mem::replace(&mut self.store.is_up, is_up) && is_up {
            // etcd adds its election timeout.
            let from = self.now + self.chance.between(0, 1500);
            self.nodes.iter_mut().for_each(|node| node.key_until = node.key_until.map(|_| from + node.ttl()));
            self.store.leader = self.leader().map(|leader| (leader, from + self.nodes[leader].ttl()));
        }
        self.changed_at = self.now;
        self.reconnect();
    }

    fn touch(&mut self, me: usize, touch: &Touch) {
        let takes_requests = self.serves_api(me) && self.nodes[me].process.task.is_none();
        let node = &mut self.nodes[me];
        match touch {
            Touch::Crash | Touch::LoseHost => {
                node.faults.host_is_lost |= *touch == Touch::LoseHost;
                node.reset_at = None;
                self.touch(me, &Touch::KillPostgres);
                self.end_patroni(me);
            }
            Touch::KillPatroni => self.end_patroni(me),
            Touch::KillPostgres => {
                node.faults.postgres_hangs = false;
                match node.postgres {
                    Postgres::Primary => self.set_postgres(me, Postgres::Crashed),
                    Postgres::Standby | Postgres::Stopping => self.set_postgres(me, Postgres::Stopped),
                    Postgres::Empty | Postgres::Stopped | Postgres::Crashed => {}
                }
            }
            Touch::Freeze | Touch::FreezePatroni => {
                node.faults.patroni_hangs = true;
                node.faults.postgres_hangs |= *touch == Touch::Freeze;
                if matches!(node.process.errand, Some((_, Errand::Acquire)))
                    || matches!(node.process.task, Some((_, Task::Promote)))
                {
                    node.exposure.get_or_insert(Exposure::StaleDecision);
                }
            }
            Touch::Stall => node.faults.receiver_hangs = true,
            Touch::Thaw => {
                // It may act on what it read before it hung.
                let overwrites = node.faults.patroni_hangs
                    && node.postgres == Postgres::Primary
                    && node.release < COMPARES_THE_KEY
                    && (1..self.now).contains(&node.process.leads_until)
                    && self.chance.between(0, 9) == 0;
                node.faults =
                    Faults { patroni_hangs: false, postgres_hangs: false, receiver_hangs: false, ..node.faults };
                (node.lag_bytes, node.upkeep.pauses_replay) = (0, false);
                if overwrites && self.leader() != Some(me) && self.reaches_dcs(me) {
                    self.set_leader(Some(me));
                    self.update_lock(me);
                }
            }
            Touch::Isolate => node.faults.is_isolated = true,
            Touch::LoseDcs => node.faults.lacks_dcs = true,
            Touch::Cut(other) => node.faults.unreached |= 1 << other,
            Touch::Mend => node.faults = Faults { is_isolated: false, lacks_dcs: false, unreached: 0, ..node.faults },
            Touch::Expire => {
                node.key_until = node.key_until.map(|_| self.now);
                self.store.leader =
                    self.store.leader.map(|(leader, until)| (leader, if leader == me { self.now } else { until }));
            }
            Touch::Stop if node.config.paused || node.patroni == Daemon::Starting => self.end_patroni(me),
            Touch::Stop if node.patroni == Daemon::Running && node.is_awake() => {
                (node.patroni, node.process.errand) = (Daemon::Exiting, None);
                self.stop_gently(me, Purpose::Exit);
            }
            Touch::Start if node.patroni == Daemon::Down => {
                node.faults.host_is_lost = false;
                self.end_patroni(me);
                self.nodes[me].patroni = Daemon::Starting;
                self.nodes[me].process.next_loop = self.now + self.chance.duration(Lasting::Start);
            }
            Touch::Restart if takes_requests && node.runs() => {
                let purpose = Purpose::Restart(node.postgres);
                self.stop_gently(me, purpose);
            }
            Touch::Reinit if takes_requests => match self.source_of_copy(me) {
                Some(source) => {
                    self.set_postgres(me, Postgres::Empty);
                    self.begin(me, Lasting::Copy, Task::Copy(source));
                }
                None => self.record(Some(me), Happening::Refused(Some(503))),
            },
            Touch::Restart | Touch::Reinit => self.record(Some(me), Happening::Refused(Some(503))),
            Touch::Promote if node.postgres == Postgres::Standby => {
                node.exposure = Some(Exposure::Forced);
                self.promote(me);
            }
            Touch::Stop | Touch::Start | Touch::Promote => {}
            Touch::Tag(tags) => node.tags = tags.clone(),
            Touch::Install(release) => {
                (node.release, node.behaviours) = (*release, Behaviours::of(*release));
                node.site = node.site.take().or_else(|| node.upkeep.configured_site.clone());
                self.store.admit(node.behaviours);
            }
            Touch::InstallPostgres(version) => node.upkeep.server_version = Some(*version),
            Touch::Watchdog(watchdog) => node.watchdog = *watchdog,
            Touch::Announce(other) => node.address_of = *other,
        }
    }

    fn set(&mut self, settings: &str) {
        let tree = yaml::parse(SourceId(u32::MAX), settings).ok();
        let stored = Arc::make_mut(&mut self.store.settings);
        for entry in tree.iter().filter_map(|tree| tree.as_mapping()).flat_map(|settings| &settings.entries) {
            stored.remove(&entry.key.value);
            stored.entries.push(entry.clone());
        }
        for reading in &mut self.store.readings {
            reading.config = Arc::new(GlobalConfig::read(Some(stored), reading.behaviours));
        }
        if self.chance.is_prompt() {
            (0..self.nodes.len()).for_each(|node| self.wake(node));
        }
    }

    /// Where the REST API does not answer, patronictl writes the key itself.
    fn request_with_patronictl(&mut self, kind: Kind, request: &Request) {
        let reading = &self.store.readings[0];
        match do_failover_or_switchover(
            reading.behaviours,
            &reading.cluster,
            &reading.config,
            "",
            kind,
            request,
            self.clock(),
        ) {
            CtlOutcome::Sends { kind, request, to } => match to.and_then(|name| self.index(&name)) {
                Some(node) if self.serves_api(node) => self.post(node, kind, &request),
                _ => self.store.set_request(Some(request.key(self.clock()))),
            },
            _ => self.record(None, Happening::Refused(None)),
        }
    }

    fn post(&mut self, me: usize, kind: Kind, request: &Request) {
        match self.decide(me, &self.answers(me), |view| do_post_failover(view, kind, request).outcome) {
            ApiOutcome::Accepts | ApiOutcome::Schedules if self.reaches_dcs(me) => {
                let mut key = request.key(self.clock());
                key.site.take_if(|_| !self.nodes[me].behaviours.has(Behaviour::Sites));
                self.store.set_request(Some(key));
                self.wake(me);
            }
            outcome => self.record(Some(me), Happening::Refused(outcome.answer().map(|(status, _)| status))),
        }
    }
}
