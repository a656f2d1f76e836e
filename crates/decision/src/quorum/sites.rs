//! Sites as a failure domain: which members are lost together, and what comes of that.

use patrolint_evidence::snapshot::dcs_servers::PlacedServer;
use patrolint_evidence::world::World;
use patrolint_model::config::cross_site::CrossSiteMode;

use crate::dcs_loss::has_majority;
use crate::failsafe::Failsafe;
use crate::quorum::commits::commit_quorum;
use crate::quorum::contest::{Contest, Nodes};
use crate::quorum::margins::{Judge, Margins, Outcome, Writes};
use crate::quorum::situation::Situation;

/// Members that are lost together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Site {
    /// What it is called.
    pub name: String,
    /// The members. In a goal, an empty list stands for the members that report this site.
    pub members: Vec<String>,
}

/// What the loss of each site would do to a cluster. It is empty if the members are not spread over sites.
#[derive(Clone, Debug, Default)]
pub struct SiteLosses {
    /// One entry for each site, by name.
    pub losses: Vec<SiteLoss>,
    /// How many servers of the DCS are known.
    pub dcs_servers: usize,
    /// Whether all of them run on the hosts of members, so that their sites are known.
    pub is_dcs_placed: bool,
    /// Why commits can hang although other standbys stream.
    pub restriction: Option<SiteRestriction>,
}

/// The loss of one site, with the servers of the DCS on its hosts.
#[derive(Clone, Debug)]
pub struct SiteLoss {
    /// The site.
    pub site: Site,
    /// How many servers of the DCS run on its hosts.
    pub dcs_servers: usize,
    /// Whether the DCS keeps its majority without them.
    pub has_dcs_majority: bool,
    /// What clients notice.
    pub effect: SiteLossEffect,
}

/// What clients notice of the loss of a site.
#[derive(Clone, Debug, PartialEq, Eq, strum::AsRefStr, strum::VariantNames)]
#[strum(serialize_all = "snake_case")]
pub enum SiteLossEffect {
    /// The input lacks a fact that decides it.
    Unknown,
    /// The leader stays, and nothing waits.
    LeaderStays,
    /// Commits wait until the leader has chosen other standbys.
    CommitsWait {
        /// For how long at most.
        seconds: i128,
    },
    /// The leader stays, and commits wait until a standby is back.
    CommitsHang,
    /// The leader is in another site, and steps down because the DCS has no majority.
    LeaderStepsDown,
    /// The leader is lost, and no member replaces it.
    NoFailover,
    /// One of these members is promoted.
    Failover {
        /// Who may win the leader race.
        winners: Vec<String>,
        /// The longest downtime without the promotion itself; `None` in a standby cluster.
        seconds: Option<i128>,
        /// Whether a winner may lack an acknowledged commit.
        can_lose_commits: bool,
    },
    /// One of these members is promoted, and may have no standby to confirm its commits.
    FailoverThenCommitsHang(Vec<String>),
    /// A member is promoted, and the finding with this code says that it would not work.
    UnsafeFailover(String),
}

/// Strict mode together with a `synchronous_cross_site` that rules out some sites.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SiteRestriction {
    /// `local_only` or `remote_only`.
    pub mode: CrossSiteMode,
    /// The standbys that it leaves the leader.
    pub standbys: Vec<String>,
}

impl Site {
    /// The sites that the members report, by name.
    #[doc(hidden)]
    pub fn reported(world: &World) -> Vec<Self> {
        world.sites().into_iter().map(|(name, members)| Self { name: name.to_owned(), members }).collect()
    }

    /// The reported sites whose loss leaves a member. Nothing is to be learnt from the loss of the only site.
    pub(crate) fn failure_domains(world: &World) -> Vec<Self> {
        let mut sites = Self::reported(world);
        sites.retain(|site| site.members.len() < world.nodes.len());
        sites
    }

    /// Its members as a set.
    #[doc(hidden)]
    pub fn lost(&self, margins: &Margins<'_>) -> Nodes {
        self.nodes(&margins.contest)
    }

    fn nodes(&self, contest: &Contest<'_>) -> Nodes {
        contest.nodes_exactly(self.members.iter().map(String::as_str))
    }

    fn has(&self, member: &str) -> bool {
        self.members.iter().any(|name| name == member)
    }

    fn hosts(&self, server: &PlacedServer) -> bool {
        !server.members.is_empty() && server.members.iter().all(|member| self.has(member))
    }
}

impl SiteLosses {
    /// Tries the loss of each site that the members report.
    pub fn of(world: &World) -> Self {
        let sites = Site::failure_domains(world);
        if sites.is_empty() {
            return Self::default();
        }
        let (Ok(situation), Some(contest)) = (Situation::of(world), Contest::new(world)) else {
            return Self::default();
        };
        let commits = commit_quorum(&situation);
        let mut judge = Judge::new(&situation, &commits, &contest);
        let servers = &world.dcs_servers;
        let mut losses = Vec::new();
        for site in sites {
            let mut outcome = judge.outcome(site.nodes(&contest));
            if !has_majority(servers, |name| site.has(name)) {
                outcome = outcome.without_dcs(&situation, |name| site.has(name));
            }
            losses.push(SiteLoss {
                dcs_servers: servers.all.iter().filter(|server| site.hosts(server)).count(),
                has_dcs_majority: outcome.has_dcs,
                effect: effect(&situation, &contest, &site, outcome),
                site,
            });
        }
        let all = Self {
            losses,
            dcs_servers: servers.all.len(),
            is_dcs_placed: servers.are_on_member_hosts(),
            restriction: SiteRestriction::of(&situation),
        };
        // In failsafe mode the primary has no leader key, so the leader race says nothing about it.
        if Failsafe::of(world).is_some() { all.undetermined() } else { all }
    }

    /// The same sites without a prediction, for an input that lacks a deciding fact.
    pub fn undetermined(mut self) -> Self {
        self.losses.iter_mut().for_each(|loss| loss.effect = SiteLossEffect::Unknown);
        Self { restriction: None, ..self }
    }
}

impl SiteRestriction {
    /// The restriction on the present leader, if there is one.
    pub fn of(situation: &Situation<'_>) -> Option<Self> {
        let mode = situation.site_policy(situation.leader?).mode();
        if !situation.is_strict() || mode.with_fallback().is_none() {
            return None;
        }
        Some(Self { mode, standbys: situation.eligible().into_iter().map(str::to_owned).collect() })
    }
}

fn effect(situation: &Situation<'_>, contest: &Contest<'_>, site: &Site, outcome: Outcome) -> SiteLossEffect {
    let (world, config) = (situation.world, situation.config);
    let seconds = outcome.writes.seconds(config);
    if !outcome.is_race {
        return match seconds {
            _ if outcome.writes == Writes::Stop => SiteLossEffect::CommitsHang,
            Some(seconds) => SiteLossEffect::CommitsWait { seconds },
            None => SiteLossEffect::LeaderStays,
        };
    }
    if outcome.winners == 0 {
        let has_leader_elsewhere = world.dead_leader().is_none() && situation.leader.is_some_and(|it| !site.has(it));
        return if has_leader_elsewhere { SiteLossEffect::LeaderStepsDown } else { SiteLossEffect::NoFailover };
    }
    let names = contest.names_of(outcome.winners);
    if let Some(finding) = world.voided.iter().find(|voided| voided.denies_failover_to(&names)) {
        return SiteLossEffect::UnsafeFailover(finding.code.clone());
    }
    let winners = names.into_iter().map(str::to_owned).collect();
    match outcome.writes {
        Writes::Stop => SiteLossEffect::FailoverThenCommitsHang(winners),
        _ => SiteLossEffect::Failover { winners, seconds, can_lose_commits: outcome.may_lack_commit != 0 },
    }
}
