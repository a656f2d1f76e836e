//! What is known about replication in a cluster now, as its leader sees it.

use std::collections::HashMap;

use patrolint_evidence::world::{ReplicationRow, World};
use patrolint_model::behaviour::{Behaviour, Behaviours};
use patrolint_model::cluster::ReplicationState;
use patrolint_model::cluster::{Answers, Cluster, Raised};
use patrolint_model::config::cross_site::CrossSiteMode;
use patrolint_model::config::global::GlobalConfig;
use patrolint_model::syntax::python::lower;
use patrolint_model::version::PatroniVersion;

use crate::quorum::contest::{MAXIMUM_NODES, Nodes};
use crate::replica_list::{Choice, ReplicaRow};
use crate::standby_names::value_of;
use crate::sync_sites::{SiteFit, SitePolicy};
use crate::sync_standbys::{CurrentState, Replication, current_state};
use crate::view::View;

/// PostgreSQL's version if no input contains it, as `server_version_num`.
const ASSUMED_POSTGRES: u32 = 16_00_00;

/// How replication is configured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Mode {
    /// `synchronous_mode` is off, or ignored.
    #[strum(serialize = "off")]
    Asynchronous,
    /// `synchronous_mode: on`: a list of standbys by priority.
    #[strum(serialize = "on")]
    Synchronous,
    /// `synchronous_mode: quorum`
    Quorum,
}

impl Mode {
    /// That of a dynamic configuration.
    #[doc(hidden)]
    pub fn of(config: &GlobalConfig) -> Self {
        match (config.synchronous_mode, config.quorum_commit_mode) {
            (false, _) => Self::Asynchronous,
            (true, false) => Self::Synchronous,
            (true, true) => Self::Quorum,
        }
    }

    /// As in the configuration.
    pub fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }
}

/// The facts as the leader reads them; without a leader, as patronictl does.
#[derive(Debug)]
pub struct Situation<'a> {
    /// Everything that is known.
    pub world: &'a World,
    /// The present leader.
    pub leader: Option<&'a str>,
    /// The leader's release.
    pub version: PatroniVersion,
    /// What it does.
    pub(crate) behaviours: Behaviours,
    /// The cluster.
    pub cluster: &'a Cluster,
    /// The dynamic configuration.
    pub config: &'a GlobalConfig,
    /// How replication is configured.
    pub mode: Mode,
    /// Whether `/sync` has a leader; without one synchronous mode is requested but not active yet.
    pub is_active: bool,
    /// What the leader's PostgreSQL reports, or would report.
    pub replication: Replication,
    /// Whether the leader's REST API lists its standbys; otherwise the members report it themselves.
    pub rows_are_seen: bool,
    answers: &'a Answers,
}

impl<'a> Situation<'a> {
    /// Puts it together.
    ///
    /// # Errors
    ///
    /// The data in the DCS is such that Patroni's own loader fails.
    pub fn of(world: &'a World) -> Result<Self, Raised> {
        let leader = world.leader();
        let version = world.leader_version();
        let reading = world.read_by_leader();
        let (cluster, config) = (reading.cluster().map_err(Clone::clone)?, reading.config());
        let mode = Mode::of(config);
        let is_active = mode != Mode::Asynchronous && !cluster.sync.is_empty();
        let mut situation = Self {
            world,
            leader,
            version,
            behaviours: Behaviours::of(version),
            cluster,
            config,
            mode,
            is_active,
            replication: Replication::default(),
            rows_are_seen: false,
            answers: reading.answers(),
        };
        situation.read_replication();
        Ok(situation)
    }

    /// Who replicates from the leader and could acknowledge a commit.
    pub(crate) fn streaming(&self) -> impl Iterator<Item = &str> {
        let rows = self.replication.rows.iter().filter(|row| row.state == ReplicationState::Streaming);
        rows.map(|row| row.application_name.as_str())
    }

    /// What the leader makes of the standbys; `None` without a leader.
    pub fn current_state(&self) -> Option<Result<CurrentState<'_>, Raised>> {
        Some(current_state(&self.view()?, &self.replication))
    }

    /// Who can be a synchronous standby, and is wanted or could step in. Without a leader: who may be one by its tags.
    pub fn eligible(&self) -> Vec<&str> {
        let mut standbys = self.standbys_in_any_site();
        match self.leader {
            Some(leader) => standbys.retain(|name| self.admits(leader, name)),
            None => standbys.retain(|name| !self.world.nodes[*name].local.tags.nofailover()),
        }
        standbys
    }

    /// Who could be a synchronous standby if `synchronous_cross_site` did not rule out its site.
    pub fn excluded_by_site(&self) -> Vec<&str> {
        let mut standbys = self.standbys_in_any_site();
        standbys.retain(|name| self.leader.is_some_and(|leader| !self.admits(leader, name)));
        standbys
    }

    /// Who can be a synchronous standby by all but its site.
    pub(crate) fn standbys_in_any_site(&self) -> Vec<&str> {
        if self.leader.is_none() {
            let is_allowed =
                |name: &&str| self.world.nodes.get(*name).is_some_and(|node| !node.local.tags.nosync(self.behaviours));
            return self.streaming().filter(is_allowed).collect();
        }
        let Some(Ok(state)) = self.current_state() else { return Vec::new() };
        let is_fit =
            |choice: &Choice<'_>| choice.is_eligible() || matches!(choice, Choice::WrongSite(_) | Choice::NoSite(_));
        let fit = state.replicas.iter().filter(|replica| is_fit(&replica.choice));
        fit.map(|replica| replica.row.application_name.as_str()).collect()
    }

    /// How a member chooses its standbys by site when it leads. That depends on its own release and site.
    pub fn site_policy(&self, leader: &str) -> SitePolicy<'a> {
        match self.world.nodes.get(leader) {
            Some(node) => {
                SitePolicy::new(self.world.read_by(node).config().synchronous_cross_site, node.local.site.as_deref())
            }
            None => SitePolicy::new(CrossSiteMode::Any, None),
        }
    }

    /// Whether the site of `standby` allows it to be synchronous while `leader` leads.
    pub(crate) fn admits(&self, leader: &str, standby: &str) -> bool {
        self.site_policy(leader).fit(self.site_of(standby)) != SiteFit::Excluded
    }

    /// The site of a member, whose name may be in another case of letters.
    pub fn site_of(&self, name: &str) -> Option<&'a str> {
        let nodes = &self.world.nodes;
        let in_other_case = || nodes.iter().find(|(known, _)| lower(known) == lower(name)).map(|(_, node)| node);
        nodes.get(name).or_else(in_other_case)?.local.site.as_deref()
    }

    /// Whether strict mode is in force.
    pub(crate) fn is_strict(&self) -> bool {
        self.mode != Mode::Asynchronous && self.config.synchronous_mode_strict
    }

    /// Whether a leader with these behaviours blocks commits until an eligible standby is back. Older ones accept any standby.
    pub(crate) fn needs_eligible_standby(&self, behaviours: Behaviours) -> bool {
        self.is_strict() && behaviours.has(Behaviour::StrictModeKeepsStandbys)
    }

    /// The leader's view; `None` without a leader.
    pub fn view(&self) -> Option<View<'_>> {
        let leader = self.leader?;
        Some(View {
            name: leader,
            behaviours: self.behaviours,
            cluster: self.cluster,
            config: self.config,
            old_cluster: self.cluster,
            local: &self.world.nodes.get(leader)?.local,
            answers: self.answers,
            now: self.world.now,
        })
    }

    /// A node as a set; empty for a name that is none.
    pub(crate) fn bit(&self, name: &str) -> Nodes {
        self.world
            .nodes
            .keys()
            .take(MAXIMUM_NODES)
            .position(|known| lower(known) == lower(name))
            .map_or(0, |index| 1 << index)
    }

    /// The key of the DCS as reports name it.
    pub fn key(&self, key: &str) -> String {
        format!("dcs:/{}/{}/{key}", self.world.namespace, self.world.scope)
    }

    /// Rebuilds what the leader's PostgreSQL reports.
    fn read_replication(&mut self) {
        let answer = self.leader.and_then(|leader| self.world.nodes.get(leader)?.primary.as_ref());
        let version = answer.and_then(|answer| answer.server_version).unwrap_or(ASSUMED_POSTGRES);
        self.rows_are_seen = answer.is_some();
        let mut rows: Vec<ReplicaRow> = match answer {
            // A leader without standbys leaves the list out.
            Some(answer) => answer.replication.iter().flatten().map(seen_row).collect(),
            None => self.supposed_rows(),
        };
        // Of several spellings of a name the first one counts.
        let nodes = self.world.nodes.iter().rev();
        let positions: HashMap<String, i128> =
            nodes.map(|(name, it)| (name.to_ascii_lowercase(), it.local.lsn)).collect();
        for row in &mut rows {
            let position = positions.get(&row.application_name.to_ascii_lowercase()).copied();
            (row.write_lsn, row.flush_lsn, row.replay_lsn) = (position, position, position);
        }
        let names: Vec<String> = self.cluster.sync.voters().map(|name| format!("\"{name}\"")).collect();
        let number = match self.mode {
            Mode::Quorum => names.len() as i128 - self.cluster.sync.quorum,
            Mode::Synchronous | Mode::Asynchronous => names.len() as i128,
        };
        let any = if self.mode == Mode::Quorum { "ANY " } else { "" };
        let setting = match (self.is_active, names.is_empty()) {
            (true, false) => format!("{any}{} ({})", number.max(0), names.join(",")),
            (true, true) if self.needs_eligible_standby(self.behaviours) => {
                value_of(self.behaviours, version, self.config.quorum_commit_mode, &[], Some(1)).unwrap_or_default()
            }
            _ => String::new(),
        };
        self.replication = Replication {
            rows,
            synchronous_standby_names: setting,
            synchronous_commit: "on".to_owned(),
            postgres_version: version,
            configured_standby_names: None,
        };
    }

    /// The rows that the members' own keys and answers let expect.
    fn supposed_rows(&self) -> Vec<ReplicaRow> {
        let streams = |name: &str| {
            let node = &self.world.nodes[name];
            let upstream = node.local.tags.replicatefrom.as_deref();
            // One that streams although its upstream is down has found the leader.
            let can_feed = |upstream: &str| {
                let upstream = self.world.nodes.get(upstream).filter(|_| upstream != name);
                upstream.is_some_and(|upstream| upstream.local.running || node.streaming != Some(true))
            };
            let cascades = upstream.is_some_and(can_feed);
            // Without a leader nobody streams now, and all will once there is one.
            let is_cut_off = match self.leader {
                Some(_) => node.streaming == Some(false),
                None => node.local.primary,
            };
            node.local.running && !node.local.tags.nostream && !is_cut_off && !cascades
        };
        let names = self.world.nodes.keys().map(String::as_str);
        let names = names.filter(|name| Some(*name) != self.leader && streams(name));
        let sync_state = |name: &str| match (self.cluster.sync.matches(name), self.mode) {
            (true, Mode::Quorum) => "quorum",
            (true, Mode::Synchronous) => "sync",
            _ => "async",
        };
        let row = |name: &str| ReplicaRow {
            application_name: name.to_owned(),
            state: ReplicationState::Streaming,
            sync_state: sync_state(name).to_owned(),
            ..ReplicaRow::default()
        };
        names.map(row).collect()
    }
}

/// A row of `replication` in the leader's answer.
fn seen_row(row: &ReplicationRow) -> ReplicaRow {
    let ReplicationRow { application_name, state, sync_state } = row.clone();
    ReplicaRow { application_name, state, sync_state, ..ReplicaRow::default() }
}
