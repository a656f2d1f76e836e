//! Why a cluster is weak or broken, and what it risks.

use patrolint_answer::coverage::unknowns;
use patrolint_answer::phrase::{any_of, listed, wal_size};
use patrolint_answer::prediction::words::{ailment, in_failsafe};
use patrolint_answer::quorum::words;
use patrolint_answer::sites;
use patrolint_decision::losses::{Behind, Limit};
use patrolint_decision::quorum::QuorumReport;
use patrolint_decision::quorum::commits::Contradiction;
use patrolint_decision::quorum::margins::{Margins, Property, Writes};
use patrolint_decision::quorum::overlap::Overlap;
use patrolint_decision::quorum::seats::Seat;
use patrolint_decision::quorum::sites::SiteRestriction;
use patrolint_decision::quorum::situation::Mode;
use patrolint_model::guarantee::Guarantee;

/// What is wrong with the leader itself.
pub(crate) fn leader_trouble(report: &QuorumReport<'_>) -> Option<String> {
    let failsafe = report.failsafe.as_ref().map(|it| format!("The leader key has expired, but {}.", in_failsafe(it)));
    failsafe.or_else(|| report.ailment.map(|(leader, what)| format!("{}.", ailment(leader, what))))
}

/// The reasons for a verdict other than OK, apart from the findings.
pub(crate) fn causes(report: &QuorumReport<'_>) -> Vec<String> {
    let situation = &report.situation;
    let mut causes = Vec::from_iter(leader_trouble(report));
    if situation.cluster.sync.names_its_leader() && report.outlook.now.is_some() && report.outlook.writes.is_empty() {
        causes.push(words::KEEPS_OWN_STANDBY.to_owned());
    }
    causes.extend(report.outlook.stuck.as_ref().map(words::stuck));
    if let Overlap::Broken { acknowledging, electing } = &report.overlap {
        causes.push(words::broken_intersection(situation, acknowledging, electing));
    }
    if situation.mode != Mode::Asynchronous && !situation.is_active {
        causes.push("Synchronous mode is configured but not active, because /sync names no leader.".to_owned());
    }
    if let Some(margins) = &report.margins {
        causes.extend(blocked_commits(report, margins));
        // While commits are blocked, the next failure is a side issue.
        if margins.outcome(0).is_race || margins.outcome(0).writes != Writes::Stop {
            causes.extend(no_promotion(report, margins));
        }
        let hosts = (0..margins.names().len()).filter(|index| !margins.outcome(1 << index).has_dcs);
        let hosts: Vec<&str> = hosts.map(|index| margins.names()[index]).collect();
        if !hosts.is_empty() {
            causes.push(format!("The DCS has no majority without its server on the host of {}.", any_of(&hosts)));
        }
    }
    causes
}

/// Why commits block now, or would block after the failure of one member or one site.
fn blocked_commits(report: &QuorumReport<'_>, margins: &Margins<'_>) -> Vec<String> {
    let members = (0..margins.names().len()).map(|index| 1 << index);
    let sites = report.sites.iter().map(|site| site.lost(margins));
    let mut outcomes = members.chain(sites).chain([0]).map(|set| margins.outcome(set));
    if !outcomes.any(|it| it.writes == Writes::Stop && it.holds(Property::Failover)) {
        return Vec::new();
    }
    let rule = if report.situation.config.synchronous_mode_strict {
        "synchronous_mode_strict is on, so commits block whenever no synchronous standby is available."
    } else {
        "Commits block until enough synchronous standbys acknowledge them."
    };
    vec![SiteRestriction::of(&report.situation).map_or_else(|| rule.to_owned(), |it| sites::restriction(&it))]
}

/// Why no member would replace the leader.
fn no_promotion(report: &QuorumReport<'_>, margins: &Margins<'_>) -> Vec<String> {
    let outcome = margins.outcome(margins.leader());
    if outcome.winners != 0 || !outcome.has_dcs {
        return Vec::new();
    }
    if report.situation.config.paused {
        return vec!["Patroni promotes no replica while pause is set (maintenance mode).".to_owned()];
    }
    // The table of the members says why.
    let mut causes = vec![match replicas(report).next() {
        Some(_) => "No replica is eligible for promotion now.".to_owned(),
        None => "The cluster has no replica to promote.".to_owned(),
    }];
    if let Some((votes, needed)) = margins.contest.missing_votes(margins.leader()) {
        causes.push(format!("A candidate needs {} from other members, and would get {votes}.", words::votes(needed)));
    }
    causes
}

fn replicas<'a>(report: &'a QuorumReport<'_>) -> impl Iterator<Item = Seat<'a>> {
    let leader: Option<&'a str> = report.situation.leader;
    report.seats().into_iter().filter(move |seat| Some(seat.name) != leader)
}

/// Whether a failover can lose acknowledged commits; `None`: that is not known, or nobody commits here.
pub(crate) fn data_loss(report: &QuorumReport<'_>) -> Option<String> {
    let situation = &report.situation;
    let config = situation.config;
    let margins = report.margins.as_ref().filter(|_| !config.standby_cluster)?;
    let lacking = margins.names_of(margins.outcomes().fold(0, |all, (_, it)| all | it.may_lack_commit));
    let furthest =
        Behind::of(situation, lacking.clone()).into_iter().filter(|it| it.bytes > 0).max_by_key(|it| it.bytes);
    let lag = furthest.map(|it| format!(" {} is {} behind.", it.name, wal_size(it.bytes))).unwrap_or_default();
    Some(if let Some(finding) = report.warnings().find(|it| it.guarantee == Guarantee::NoDataLoss) {
        format!("Possible, because of {}.{lag}", finding.code)
    } else if situation.mode == Mode::Asynchronous {
        let limit = Limit::of(config);
        format!(
            "Possible, because replication is asynchronous: up to {} of WAL, plus the last {} s of writes (at worst {} s).{lag}",
            wal_size(limit.lag_bytes),
            limit.loop_wait_seconds,
            config.ttl_seconds
        )
    } else if !lacking.is_empty() {
        format!("Possible, because {} could be promoted without the latest commits.{lag}", any_of(&lacking))
    } else if !report.commits.behind().is_empty() {
        format!("None, unless the quorum has shrunk since {} fell behind (PTL335).", listed(report.commits.behind()))
    } else if margins.outcome(margins.leader()).winners == 0 {
        "None, if failed members come back with their disks. A forced failover can lose commits.".to_owned()
    } else {
        "None, if failed members come back with their disks.".to_owned()
    })
}

/// What the table of failed members does not show.
pub(crate) fn risks(report: &QuorumReport<'_>) -> Vec<String> {
    let situation = &report.situation;
    let request = situation.cluster.failover.as_ref().filter(|it| it.is_requested()).map(|it| match it.candidate() {
        Some(name) => format!("A request in /failover names {name}, so it can be promoted even if others are ahead."),
        None => "A request is pending in /failover, so the leader race follows the rules of a switchover.".to_owned(),
    });
    // `data_loss` reports a voter that is behind.
    let contradictions = report.commits.contradictions.iter().filter(|it| !matches!(it, Contradiction::Behind(_)));
    let servers = &situation.world.dcs_servers;
    let has_failsafe =
        situation.config.failsafe_mode && situation.cluster.failsafe.as_ref().is_some_and(|it| !it.is_empty());
    let dcs = (servers.survived_losses() == Some(0)).then(|| {
        let server = if servers.all.len() == 1 { "the only known DCS server" } else { "one DCS server" };
        let effect = if has_failsafe { "no failover is possible" } else { "there is an outage" };
        format!("If {server} fails, {effect}.")
    });
    let unplaced =
        (!report.sites.is_empty() && !servers.are_on_member_hosts()).then(|| sites::DCS_NOT_PLACED.to_owned());
    let sync = contradictions.map(words::contradiction).chain(coming_weakness(report));
    unknowns::doubts(&report.seen).chain(request).chain(sync).chain(dcs).chain(unplaced).collect()
}

fn coming_weakness(report: &QuorumReport<'_>) -> Option<String> {
    let is_lasting = report.steady.zip(report.tolerance()).is_some_and(|(then, now)| {
        Property::ALL.into_iter().any(|property| then.of_property(property) < now.of_property(property))
    });
    let lowers = if is_lasting { "lowers" } else { "briefly lowers" };
    (is_lasting || report.outlook.writes.iter().any(|write| write.weaker.is_some()))
        .then(|| format!("The leader is about to update /sync, which {lowers} the fault tolerance."))
}
