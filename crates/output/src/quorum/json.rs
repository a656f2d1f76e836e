//! The quorums for programs; `schemas/quorum.schema.json` describes it.

use serde::{Serialize, Serializer};

use patrolint_answer::prediction::consequence;
use patrolint_answer::prediction::words::{ailment, assumption, how_to_tell, missing, otherwise, seen};
use patrolint_answer::quorum::advice::suggestion;
use patrolint_answer::quorum::words;
use patrolint_decision::prediction::{Prediction, Question, Verdict};
use patrolint_decision::quorum::advice::Advice;
use patrolint_decision::quorum::contest::Nodes;
use patrolint_decision::quorum::margins::{Margins, Property, Writes};
use patrolint_decision::quorum::outlook::SyncPair;
use patrolint_decision::quorum::overlap::Overlap;
use patrolint_decision::quorum::seats::{Reason, Seat, Standing};
use patrolint_decision::quorum::situation::Situation;
use patrolint_decision::quorum::{QuorumReport, Tolerance};
use patrolint_evidence::lag::Lag;
use patrolint_lint::known_bug::BugRule;
use patrolint_lint::problems::{VoidedDocument, voided_json};
use patrolint_plans::diff::json::StepDocument;

use crate::quorum::members::MAXIMUM_CANDIDATES;

/// Version of the form; it grows when a field changes its meaning or goes.
const SCHEMA_VERSION: u32 = 1;

/// With more members than this not every set of losses is listed.
const MAXIMUM_MEMBERS_LISTED: usize = 16;

/// Who counts, and what losses the cluster survives.
#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
pub struct Document<'a> {
    #[cfg_attr(feature = "schemas", schemars(extend("const" = SCHEMA_VERSION)))]
    schema_version: u32,
    cluster: &'a str,
    leader: Option<&'a str>,
    /// The leader's release.
    patroni_version: String,
    paused: bool,
    standby_cluster: bool,
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["off", "on", "quorum"])))]
    synchronous_mode: &'static str,
    /// Whether /sync names a leader.
    synchronous_mode_active: bool,
    synchronous_mode_strict: bool,
    synchronous_node_count: i128,
    /// The value that the leader follows. It is any if the leader has no site.
    synchronous_cross_site: &'static str,
    failsafe_mode: bool,
    /// Something is broken now, or a finding denies the failover that the votes allow. The exit code is then 1.
    is_unsafe: bool,
    /// The findings that bear on this answer.
    voided: Vec<VoidedDocument<'a>>,
    /// What is wrong with the leader already; one that is dead is part of every loss.
    #[serde(skip_serializing_if = "Option::is_none")]
    leader_trouble: Option<String>,
    loop_wait_seconds: i128,
    ttl_seconds: i128,
    commit: CommitDocument<'a>,
    election: ElectionDocument,
    dcs: DcsDocument<'a>,
    members: Vec<MemberDocument<'a>>,
    /// What a manual switchover would do, without a candidate and to each of the first 8 replicas. Empty without a leader.
    switchovers: Vec<SwitchoverDocument>,
    overlap: OverlapDocument<'a>,
    steady_state: SteadyDocument,
    margins: MarginsDocument<'a>,
    /// Losses one after another, with time to adapt between them.
    over_time: Option<OverTimeDocument<'a>>,
    /// What --require demands; null without it.
    requirement: Option<RequirementDocument>,
    advice: Vec<StepDocument>,
    /// The required facts that the input lacks; then the exit code is 3.
    missing: Vec<MissingDocument>,
    assumptions: Vec<AssumptionDocument>,
    seen: Vec<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct SwitchoverDocument {
    candidate: Option<String>,
    verdict: Verdict,
    /// Why it is refused, or the facts that it depends on.
    reasons: Vec<String>,
    /// The rule on the bug that refuses it, in the leader's release or in a possible one.
    known_bug: Option<String>,
}

impl SwitchoverDocument {
    fn of(prediction: &Prediction) -> Self {
        let candidate = match &prediction.question {
            Question::Change { request, .. } => request.candidate.clone(),
            Question::Crash { .. } | Question::Event { .. } => None,
            _ => unreachable!("every question of this version is listed above"),
        };
        let reasons = match prediction.verdict {
            Verdict::Accepted => Vec::new(),
            Verdict::Refused => consequence::reasons(prediction),
            Verdict::Depends => prediction.depends_on.iter().map(|it| missing(&it.missing)).collect(),
        };
        let known_bug = prediction.known_bug.as_ref().and_then(BugRule::on).map(|rule| rule.code);
        Self { candidate, verdict: prediction.verdict, reasons, known_bug }
    }
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct CommitDocument<'a> {
    /// How many standbys a commit waits for; null: none.
    acknowledgements: Option<i128>,
    /// The standbys that may acknowledge.
    of: &'a [String],
    /// synchronous_standby_names is *: any standby may acknowledge.
    any_standby: bool,
    /// The setting as it has to be for this; no input holds the setting itself.
    synchronous_standby_names: String,
    /// Where that is written.
    from: String,
    /// Differences between /sync and the leader's list of standbys.
    contradictions: Vec<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ElectionDocument {
    /// Votes that a candidate needs besides its own; null outside quorum mode.
    votes_needed: Option<i128>,
    from: String,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct DcsDocument<'a> {
    /// The servers of the DCS that the input shows.
    servers: Vec<&'a str>,
    /// How many of them may be lost; null: none was seen, or there may be others.
    survives_any_loss_of: Option<usize>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct MemberDocument<'a> {
    name: &'a str,
    role: &'static str,
    /// The site that it reports.
    site: Option<String>,
    commit: StandingDocument,
    election: StandingDocument,
    /// Whether a server of the DCS is known to run on its host.
    dcs: StandingDocument,
    /// /sync names it.
    has_seat: bool,
    /// Its vote counts for others.
    votes: bool,
    /// It may take the lock if others do not stop it.
    may_win: bool,
    /// Behind the position in /status, to the nearest MiB if the input is a table; null: unknown, or it leads.
    lag_bytes: Option<i128>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "standing"))]
struct StandingDocument {
    counts: bool,
    because: String,
    reasons: Vec<ReasonDocument>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ReasonDocument {
    text: String,
    /// Where it is written: a key of the DCS or a member's REST answer.
    from: String,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct OverlapDocument<'a> {
    /// Whether every set that can acknowledge a commit has a member in common with every set that can elect; null: there is no such law in
    /// this mode.
    holds: Option<bool>,
    because: Option<String>,
    /// When broken: these alone can acknowledge a commit.
    acknowledging: Option<&'a [String]>,
    /// When broken: these alone can elect a leader.
    electing: Option<&'a [String]>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct SteadyDocument {
    /// null: nothing to keep, or no leader.
    reached: Option<bool>,
    /// Why the leader does not get there.
    stuck: Option<String>,
    now: Option<PairDocument>,
    /// What the leader writes, in order.
    writes: Vec<WriteDocument>,
    then: Option<PairDocument>,
    survives_any_loss_of: Option<ToleranceDocument>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "pair"))]
struct PairDocument {
    acknowledgements: i128,
    synchronous_standby_names: Vec<String>,
    quorum: i128,
    voters: Vec<String>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct WriteDocument {
    in_loop: usize,
    what: String,
    after: PairDocument,
    /// Why the state after this write is weaker than both ends.
    weaker: Option<&'static str>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct ToleranceDocument {
    failover: Option<usize>,
    commits: Option<usize>,
    writes: Option<usize>,
}

#[derive(Default, Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct MarginsDocument<'a> {
    tried: bool,
    not_tried_because: Option<String>,
    /// Largest number of members whose loss, whichever they are, leaves a leader or an automatic failover; null: not tried, or not even
    /// now.
    failover_survives_any_loss_of: Option<usize>,
    /// The same for: nobody can take over who may lack an acknowledged commit.
    commits_survive_any_loss_of: Option<usize>,
    /// The same for: clients can write, at the latest after a failover or some loops of the leader.
    writes_survive_any_loss_of: Option<usize>,
    /// Every set of members whose loss leaves nobody to take over, while that of no part of it does.
    fatal_for_failover: Vec<Vec<&'a str>>,
    fatal_for_commits: Vec<Vec<&'a str>>,
    fatal_for_writes: Vec<Vec<&'a str>>,
    /// The member, or equivalent members, whose single loss has the worst consequence.
    hurts_most: Vec<&'a str>,
    /// Servers of the DCS run on hosts of members, and are counted as lost with them. This is what is survived if only PostgreSQL and
    /// Patroni stop there; null: the same.
    if_hosts_stay_up: Option<ToleranceDocument>,
    /// Every set of losses, small ones first; null: not tried, or more than 16 members.
    #[cfg_attr(feature = "schemas", schemars(with = "Option<Vec<LossDocument<'a>>>"))]
    losses: Option<Losses<'a>>,
    /// What comes of the loss of each site that the members report, or that --site names.
    sites: Vec<LossDocument<'a>>,
}

/// Every set of losses, small ones first.
struct Losses<'a>(&'a QuorumReport<'a>, &'a Margins<'a>);

impl Serialize for Losses<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self(report, margins) = self;
        let mut sets: Vec<Nodes> = (0..=margins.contest.all()).collect();
        if report.situation.leader.is_some() {
            sets.remove(0);
        }
        sets.sort_by_key(|lost| lost.count_ones());
        serializer.collect_seq(sets.into_iter().map(|lost| loss(report, margins, lost)))
    }
}

fn loss<'a>(report: &QuorumReport<'_>, margins: &Margins<'a>, lost: Nodes) -> LossDocument<'a> {
    let (outcome, config) = (margins.outcome(lost), report.situation.config);
    LossDocument {
        name: None,
        lost: margins.names_of(lost),
        dcs_has_majority: outcome.has_dcs,
        winners: outcome.is_race.then(|| margins.names_of(outcome.winners)),
        may_lack_commit: margins.names_of(outcome.may_lack_commit),
        writes: match outcome.writes {
            Writes::GoOn => "go_on",
            Writes::Elsewhere => "elsewhere",
            Writes::AfterFailover(_) => "after_failover",
            Writes::AfterLoops(_) => "after_next_loop",
            Writes::Stop => "stop",
        },
        writes_wait_seconds: outcome.writes.seconds(config),
    }
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema), schemars(rename = "loss"))]
struct LossDocument<'a> {
    /// The site.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<&'a str>,
    lost: Vec<&'a str>,
    /// Whether the DCS keeps a majority of its servers without those on the hosts of the lost members.
    dcs_has_majority: bool,
    /// Who may take over; null when the leader stays.
    winners: Option<Vec<&'a str>>,
    /// The winners that may lack an acknowledged commit.
    may_lack_commit: Vec<&'a str>,
    #[cfg_attr(feature = "schemas", schemars(extend("enum" = ["go_on", "elsewhere", "after_failover", "after_next_loop", "stop"])))]
    writes: &'static str,
    /// How long clients wait at most, without the promotion itself; null: not at all, or for ever.
    writes_wait_seconds: Option<i128>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct OverTimeDocument<'a> {
    /// So many are survived in every order.
    survived: usize,
    is_lower_bound: bool,
    /// Members whose loss in this order is not survived.
    breaking_order: &'a [String],
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct RequirementDocument {
    /// Automatic failover and writes have to survive the loss of any so many members.
    losses: usize,
    /// null if undetermined.
    met: Option<bool>,
    because: String,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct MissingDocument {
    fact: String,
    how_to_tell: String,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schemas", derive(schemars::JsonSchema))]
struct AssumptionDocument {
    text: String,
    otherwise: Option<String>,
}

/// The report for programs.
pub fn document<'a>(report: &'a QuorumReport<'a>) -> Document<'a> {
    let situation = &report.situation;
    let config = &situation.config;
    let commits = &report.commits;
    let servers = &situation.world.dcs_servers;
    Document {
        schema_version: SCHEMA_VERSION,
        cluster: &situation.world.scope,
        leader: situation.leader,
        patroni_version: situation.version.to_string(),
        paused: config.paused,
        standby_cluster: config.standby_cluster,
        synchronous_mode: situation.mode.name(),
        synchronous_mode_active: situation.is_active,
        synchronous_mode_strict: config.synchronous_mode_strict,
        synchronous_node_count: config.synchronous_node_count,
        synchronous_cross_site: situation.site_policy(situation.leader.unwrap_or_default()).mode().name(),
        failsafe_mode: config.failsafe_mode,
        is_unsafe: report.is_unsafe(),
        voided: voided_json(report.warnings()),
        leader_trouble: report.ailment.map(|(leader, what)| ailment(leader, what)),
        loop_wait_seconds: config.loop_wait_seconds,
        ttl_seconds: config.ttl_seconds,
        commit: CommitDocument {
            acknowledgements: (situation.is_active || 0 < commits.needed).then_some(commits.needed),
            of: &commits.names,
            any_standby: commits.any_standby,
            synchronous_standby_names: words::standby_names(commits, situation.mode),
            from: situation.key(if situation.is_active { "sync" } else { "config" }),
            contradictions: commits.contradictions.iter().map(words::contradiction).collect(),
        },
        election: ElectionDocument {
            votes_needed: report.votes_needed,
            from: situation.key(if situation.is_active { "sync" } else { "config" }),
        },
        dcs: DcsDocument {
            servers: servers.all.iter().map(|server| server.endpoint.as_str()).collect(),
            survives_any_loss_of: servers.survived_losses(),
        },
        members: report.seats().iter().map(|seat| member(report, seat)).collect(),
        switchovers: report.switchovers(MAXIMUM_CANDIDATES).map(|it| SwitchoverDocument::of(&it)).collect(),
        overlap: overlap(&report.overlap),
        steady_state: steady(report),
        margins: margins(report),
        over_time: report.succession.as_ref().map(|it| OverTimeDocument {
            survived: it.survived,
            is_lower_bound: it.is_bound,
            breaking_order: &it.breaking,
        }),
        requirement: report.required.map(|losses| RequirementDocument {
            losses,
            met: report.is_too_weak().map(|is_too_weak| !is_too_weak),
            because: words::requirement(report, losses),
        }),
        advice: report.advice().iter().map(|advice| self::advice(advice, situation)).collect(),
        missing: report
            .missing
            .iter()
            .map(|it| MissingDocument { fact: missing(&it.missing), how_to_tell: how_to_tell(&it.missing) })
            .collect(),
        assumptions: assumptions(report),
        seen: seen(&report.seen),
    }
}

fn advice(advice: &Advice, situation: &Situation<'_>) -> StepDocument {
    let world = &situation.world;
    let suggestion = suggestion(advice, &world.target, world.nodes.len());
    StepDocument { what: suggestion.text(), command: suggestion.command }
}

fn assumptions(report: &QuorumReport<'_>) -> Vec<AssumptionDocument> {
    let of_race = report.assumptions.iter();
    let of_race = of_race.map(|it| AssumptionDocument { text: assumption(it), otherwise: otherwise(it) });
    let supposed = report.supposed.iter().map(|it| words::supposition(it, report));
    of_race.chain(supposed.map(|text| AssumptionDocument { text, otherwise: None })).collect()
}

fn member<'a>(report: &QuorumReport<'_>, seat: &Seat<'a>) -> MemberDocument<'a> {
    let servers = report.situation.world.dcs_servers.on_host_of(seat.name);
    let rounding_bytes = report.seen.lag_rounding_bytes();
    MemberDocument {
        name: seat.name,
        role: words::role(seat.role),
        site: report.situation.site_of(seat.name).map(str::to_owned),
        commit: standing(report, &seat.commit, words::in_commits),
        election: standing(report, &seat.election, words::in_elections),
        dcs: StandingDocument {
            counts: !servers.is_empty(),
            because: match servers.as_slice() {
                [] => "no DCS server is known to run on this host".to_owned(),
                servers => format!("its host runs {}", servers.join(", ")),
            },
            reasons: Vec::new(),
        },
        has_seat: seat.has_seat,
        votes: seat.votes,
        may_win: seat.may_win,
        lag_bytes: seat.lag_bytes.and_then(|lag| Lag::of(lag, rounding_bytes).shown_bytes()),
    }
}

fn standing<Summary>(
    report: &QuorumReport<'_>,
    standing: &Standing<'_, Summary>,
    because: impl Fn(&Summary) -> String,
) -> StandingDocument {
    let reason = |Reason { fact, from }: &Reason<'_>| ReasonDocument {
        text: words::fact(fact),
        from: words::source(*from, &report.situation),
    };
    StandingDocument {
        counts: standing.counts,
        because: because(&standing.because),
        reasons: standing.reasons.iter().map(reason).collect(),
    }
}

fn overlap(overlap: &Overlap) -> OverlapDocument<'_> {
    match overlap {
        Overlap::NotAsked(why) => {
            let because = Some(words::lawless(*why).to_owned());
            OverlapDocument { holds: None, because, acknowledging: None, electing: None }
        }
        Overlap::Holds(why) => {
            OverlapDocument { holds: Some(true), because: Some(words::law(why)), acknowledging: None, electing: None }
        }
        Overlap::Broken { acknowledging, electing } => OverlapDocument {
            holds: Some(false),
            because: None,
            acknowledging: Some(acknowledging),
            electing: Some(electing),
        },
    }
}

fn pair(pair: &SyncPair) -> PairDocument {
    let list = |names: Vec<&str>| names.into_iter().map(str::to_owned).collect();
    PairDocument {
        acknowledgements: pair.needed,
        synchronous_standby_names: list(pair.names.sorted()),
        quorum: pair.quorum,
        voters: list(pair.voters.sorted()),
    }
}

fn steady(report: &QuorumReport<'_>) -> SteadyDocument {
    let outlook = &report.outlook;
    let write = |write: &patrolint_decision::quorum::outlook::Write| WriteDocument {
        in_loop: write.in_loop,
        what: words::written(&write.what),
        after: pair(&write.after),
        weaker: write.weaker.map(words::weaker),
    };
    SteadyDocument {
        reached: outlook.now.as_ref().map(|_| outlook.writes.is_empty() && outlook.stuck.is_none()),
        stuck: outlook.stuck.as_ref().map(words::stuck),
        now: outlook.now.as_ref().map(pair),
        writes: outlook.writes.iter().map(write).collect(),
        then: outlook.steady().map(pair),
        survives_any_loss_of: report.steady.map(tolerance),
    }
}

fn tolerance(tolerance: Tolerance) -> ToleranceDocument {
    ToleranceDocument { failover: tolerance.failover, commits: tolerance.commits, writes: tolerance.writes }
}

fn margins<'a>(report: &'a QuorumReport<'a>) -> MarginsDocument<'a> {
    let Some(margins) = &report.margins else {
        let reason = words::not_tried(report.failsafe.as_ref());
        return MarginsDocument { not_tried_because: Some(reason), ..MarginsDocument::default() };
    };
    let fatal = |property| margins.minimal_breaking(property).into_iter().map(|set| margins.names_of(set)).collect();
    let worst = margins.worst_alone().into_iter().next().unwrap_or_default();
    MarginsDocument {
        tried: true,
        not_tried_because: None,
        failover_survives_any_loss_of: margins.tolerated(Property::Failover),
        commits_survive_any_loss_of: margins.tolerated(Property::Commits),
        writes_survive_any_loss_of: margins.tolerated(Property::Writes),
        fatal_for_failover: fatal(Property::Failover),
        fatal_for_commits: fatal(Property::Commits),
        fatal_for_writes: fatal(Property::Writes),
        hurts_most: worst.into_iter().map(|index| margins.names()[index]).collect(),
        if_hosts_stay_up: margins.with_hosts_up.map(tolerance),
        losses: (margins.names().len() <= MAXIMUM_MEMBERS_LISTED).then_some(Losses(report, margins)),
        sites: report
            .sites
            .iter()
            .map(|site| LossDocument { name: Some(&site.name), ..loss(report, margins, site.lost(margins)) })
            .collect(),
    }
}
